//! `faultlab sweep`: runs a scenario over a range of values of one setting, and finds the tipping
//! point.

use std::fmt::Write;
use std::process::ExitCode;

use serde_json::json;
use unicode_width::UnicodeWidthStr;

use crate::cli::output::text_layout::{paragraph, wrap_hanging};
use crate::cli::resolve_run_argument::RunSource;
use crate::cli::run_within_event_limit::require_fit;
use crate::cli::{CliError, Result, idle_lines, print, print_json_line, resolve_run_argument};
use crate::english;
use crate::experiments::Trials;
use crate::experiments::parameter_sweep::{Point, Sweep, SweepResults};
use crate::oracles::display_names;
use crate::oracles::finding::format_exact;
use crate::sim::Span;

/// Width in columns of the success rate bar at 100%.
const BAR_WIDTH: usize = 20;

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
pub fn run(args: &Args) -> Result<ExitCode> {
    let (source, own_seed) = resolve_run_argument::given_with_seed(&args.what)?;
    let seed = args.seed.unwrap_or(own_seed);
    let RunSource::Scenario(name, described) = source else {
        return Err(CliError::from("expected a scenario, found a replay".to_owned()));
    };
    let sweep = resolve_run_argument::current_or_former(&name, &described.scenario, |it| {
        Sweep::new(it, &args.set)
    });
    let sweep = sweep.map_err(|wrong| CliError::from(format!("--set: {wrong}")))?;
    sweep.scenarios().try_for_each(|it| require_fit(&name, &it, seed, it.until))?;
    idle_lines::warn_of_runs(&args.what, sweep.scenarios().map(|it| (it, seed)));
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let swept = sweep.run(&Trials { count: args.seeds, seed, threads });
    if args.json {
        let SweepResults { setting, seeds, points, cliff } = &swept;
        print_json_line(&json!({
            "scenario": name, "setting": setting, "seed": seed, "seeds": seeds,
            "points": points, "cliff": cliff,
        }))?;
    } else {
        print(as_text(&described.scenario.title, &swept))?;
        if !described.scenario.slo.is_empty() {
            print(paragraph(
                "A sweep does not judge the file's SLO, and counts no partial or stale response as a \
                 success. To test a value against the SLO, use `faultlab run` with --set.",
            ))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn as_text(title: &str, SweepResults { setting, seeds, points, cliff }: &SweepResults) -> String {
    let widths = points.iter().map(|point| point.value.width());
    let wide = widths.max().unwrap_or(0).max(setting.width());
    let right = |cell: &str| " ".repeat(wide - cell.width()) + cell;
    let mut text = format!("{}\n{}  ", paragraph(title), right(setting));
    let _ = writeln!(text, "{:1$}  p99 latency  violated", "success rate", BAR_WIDTH + 9);
    for Point { value, good_percent, slowest_ms, fails } in points {
        let bar = bar(*good_percent);
        // A p99 of zero means that no request got a response, so print a dash instead.
        let slowest = if *slowest_ms > 0.0 {
            format_exact(Span::millis(libm::round(*slowest_ms) as u64))
        } else {
            "-".to_owned()
        };
        let fails = fails.iter().map(|(property, runs)| {
            match display_names::for_property(property).guarantee {
                name if runs == seeds => name.to_owned(),
                name => format!("{name} ({runs} of {seeds} runs)"),
            }
        });
        let fails = fails.collect::<Vec<_>>().join(", ");
        let cell = right(value);
        let (rate, bar) = if good_percent.is_nan() {
            ("-".to_owned(), "no requests".to_owned())
        } else {
            (format!("{good_percent:.1}%"), bar)
        };
        let line = format!("{cell}  {rate:>7}  {bar:<BAR_WIDTH$}  {slowest:>11}  ");
        text += &wrap_hanging(&line, &fails);
        if cliff.as_ref().is_some_and(|[before, _]| before == value) {
            let _ = writeln!(text, "{:>wide$}  {}", "", "─ ".repeat(BAR_WIDTH / 2 + 4).trim_end());
        }
    }
    let _ = match cliff {
        Some([before, after]) => {
            writeln!(text, "\nThe success rate changes most between {before} and {after}.")
        }
        None if points.iter().all(|it| it.good_percent.is_nan()) => writeln!(text),
        None => writeln!(text, "\nThe success rate hardly depends on this setting."),
    };
    text + &paragraph(&safe_values(points))
}

/// Describes the values of the swept setting for which no run violated a guarantee.
fn safe_values(points: &[Point]) -> String {
    let stretches = points.split(|point| !point.fails.is_empty());
    let stretches = stretches.filter_map(|stretch| match stretch {
        [] => None,
        [first, .., last] if first.value.starts_with(|c: char| c.is_ascii_digit()) => {
            Some(format!("{} to {}", first.value, last.value))
        }
        _ => Some(stretch.iter().map(|point| &*point.value).collect::<Vec<_>>().join(", ")),
    });
    match &stretches.collect::<Vec<_>>()[..] {
        [] => "Every value violated a guarantee in at least one run.".to_owned(),
        stretches => {
            format!("No run violated a guarantee with {}.", english::list(stretches, "or"))
        }
    }
}

/// Draws a percentage as a bar, with a resolution of one eighth of a column.
fn bar(percent: f64) -> String {
    let eighths = libm::round(percent / 100.0 * (BAR_WIDTH * 8) as f64) as usize;
    let rest = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8];
    format!("{}{rest}", "█".repeat(eighths / 8))
}
