//! `faultlab sweep`: runs a scenario over a range of values of one setting, and finds the tipping
//! point, or *cliff*: the two neighbouring values between which the success rate changes most.
//!
//! Each value is run with several seeds, and its results form one [`Point`]. The report has a table
//! row for each point, then the cliff, and then the values that violated no guarantee.

use std::process::ExitCode;

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::parameter_sweep::{Point, Sweep, SweepResults};
use faultlab_lab::RunSource;
use faultlab_lab::run_source::SEED;
use faultlab_protocols::oracles::display_names;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::Span;
use faultlab_support::english;
use itertools::Itertools;
use serde_json::json;

use crate::cli::count_events::PlannedRun;
use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::paragraph;
use crate::cli::resolve_run_argument::{self, Resolved};
use crate::cli::run_within_event_limit::require_all_within_limit;
use crate::cli::{CliError, Result, core_count, idle_lines, print, print_error, print_json_line};

/// Width in columns of the success rate bar at 100%.
const BAR_WIDTH: usize = 20;
/// Width in columns of the success rate: the percentage, a gap and the bar.
const RATE_WIDTH: usize = 7 + 2 + BAR_WIDTH;

/// The arguments of `sweep`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A built-in scenario (see `faultlab scenarios`) or a scenario file
    #[arg(value_name = "SCENARIO.ron")]
    what: String,
    /// The setting and its values: "api.db.pool=5..40", "slow.by=100ms..500ms step 50ms", "a=1,2,4"
    ///
    /// Repeat the flag with a single value to override another setting in all runs. See
    /// `faultlab run --help` for the names of settings.
    #[arg(long, value_name = "SETTING=VALUES", required = true)]
    set: Vec<String>,
    /// Number of seeds per value
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    seeds: u64,
    /// The first seed [default: 1, or a saved scenario's own]
    #[arg(long)]
    seed: Option<u64>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the scenario with each value and prints the results.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let Resolved { source, seed: saved_seed, .. } = resolve_run_argument::read(&args.what)?;
    let seed = args.seed.or(saved_seed).unwrap_or(SEED);
    let RunSource::Scenario(name, file) = source else {
        return Err(CliError::from("expected a scenario, found a replay".to_owned()));
    };
    let sweep = Sweep::new(&file.scenario, &args.set)
        .map_err(|error| CliError::from(format!("--set: {error}")))?;

    // Refuse a run that would exceed the event limit, and warn of script lines without effect.
    let scenarios = sweep.scenarios().collect_vec();
    let mut runs =
        scenarios.iter().map(|scenario| PlannedRun::of(&name, scenario, seed)).collect_vec();
    // The first or the last value usually has the most events, so test those two first.
    runs.rotate_right(1);
    require_all_within_limit(&runs)?;
    idle_lines::warn_of_scenarios(&args.what, scenarios, seed);
    let results = sweep.run(&Trials { count: args.seeds, seed, threads: core_count() });

    if args.json {
        let SweepResults { setting, seeds, points, cliff } = &results;
        print_json_line(&json!({
            "scenario": name, "setting": setting, "seed": seed, "seeds": seeds,
            "points": points, "cliff": cliff,
        }))?;
    } else {
        print(as_text(&file.scenario.title, &results))?;
        if !file.scenario.slo.is_empty() {
            print(paragraph(
                "A sweep does not judge the file's SLO, and counts no partial or stale response as a \
                 success. To test a value against the SLO, use `faultlab run` with --set.",
            ))?;
        }
    }
    // The text report has said this of the SLO.
    let has_unreported_slo = args.json && !file.scenario.slo.is_empty();
    if has_unreported_slo || !file.scenario.expect.is_empty() || !file.what_if.is_empty() {
        print_error(
            &"note: a sweep only measures, and judges no `expect`, `what_if` or `slo`. To judge \
              one value, use `faultlab run` with --set.",
        );
    }
    Ok(ExitCode::SUCCESS)
}

fn as_text(title: &str, results: &SweepResults) -> String {
    let points = &results.points;
    let conclusion = match &results.cliff {
        Some([before, after]) => {
            format!("\nThe success rate changes most between {before} and {after}.")
        }
        // No run had any requests, so there is no success rate to comment on.
        None if points.iter().all(|point| point.good_percent.is_nan()) => String::new(),
        None => "\nThe success rate hardly depends on this setting.".to_owned(),
    };
    let safe_values = paragraph(&describe_safe_values(points));
    format!("{}\n{}{conclusion}\n{safe_values}", paragraph(title), table(results))
}

/// Lays out one row for each value, with a dashed rule at the cliff.
fn table(results: &SweepResults) -> String {
    let SweepResults { setting, seeds, points, cliff } = results;
    let headings = [setting.as_str(), "success rate", "p99 latency", "violated"];
    let mut rows = vec![headings.map(str::to_owned)];
    for point in points {
        let rate = format_success_rate(point.good_percent);
        rows.push([
            point.value.clone(),
            rate,
            format_p99(point.slowest_ms),
            violations(point, *seeds),
        ]);
        if cliff.as_ref().is_some_and(|[before, _]| *before == point.value) {
            let rule = "─ ".repeat(RATE_WIDTH / 2);
            rows.push([String::new(), rule, String::new(), String::new()]);
        }
    }
    Table::new(&[Align::Right, Align::Left, Align::Right, Align::Wrapped]).text(&rows)
}

/// Formats a percentage and its bar. The percentage is NaN if there were no requests.
fn format_success_rate(percent: f64) -> String {
    if percent.is_nan() {
        return format!("{:>7}  {:BAR_WIDTH$}", "-", "no requests");
    }
    let number = format!("{percent:.1}%");
    format!("{number:>7}  {:BAR_WIDTH$}", bar(percent))
}

/// Draws a percentage as a bar, with a resolution of one eighth of a column.
fn bar(percent: f64) -> String {
    let eighths = libm::round(percent / 100.0 * (BAR_WIDTH * 8) as f64) as usize;
    let partial_block = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8];
    format!("{}{partial_block}", "█".repeat(eighths / 8))
}

/// A p99 of zero means that no request got a response, so it is printed as a dash.
fn format_p99(millis: f64) -> String {
    if millis > 0.0 {
        format_exact(Span::millis(libm::round(millis) as u64))
    } else {
        "-".to_owned()
    }
}

/// Lists the guarantees that were violated with one value, and how often if not with every seed.
fn violations(point: &Point, seeds: u64) -> String {
    let mut names = point.fails.iter().map(|(property, runs)| {
        let name = display_names::for_property(property).guarantee;
        if *runs == seeds { name.to_owned() } else { format!("{name} ({runs} of {seeds} runs)") }
    });
    names.join(", ")
}

/// Describes the values of the swept setting for which no run violated a guarantee.
fn describe_safe_values(points: &[Point]) -> String {
    let safe_ranges: Vec<String> = points
        .split(|point| !point.fails.is_empty())
        .filter(|range| !range.is_empty())
        .map(describe_range)
        .collect();
    if safe_ranges.is_empty() {
        return "Every value violated a guarantee in at least one run.".to_owned();
    }
    format!("No run violated a guarantee with {}.", english::list(safe_ranges, "or"))
}

/// Describes consecutive values: `5 to 20` if they are numbers, or else as a list.
fn describe_range(points: &[Point]) -> String {
    match points {
        [first, .., last] if first.value.starts_with(|c: char| c.is_ascii_digit()) => {
            format!("{} to {}", first.value, last.value)
        }
        _ => points.iter().map(|point| &point.value).join(", "),
    }
}
