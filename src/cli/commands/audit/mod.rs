//! `faultlab audit`: tries every single fault on every service of a service graph.
//!
//! It first ranks the faults by their harm, with one run and one report row for each. It then
//! searches for changes of settings that meet the SLO despite each fault.
//!
//! A *service graph* is a scenario of services that call each other. The *baseline* is its run
//! without a fault. [`run`] prints the report, whereas [`start`] serves `--open`, which shows the
//! run of one row in the lab.

mod findings_text;
mod json;
mod text;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use faultlab_analysis::experiments::audit::{
    Audit, AuditError, DURATION_MAX, Fault, FaultResult, Severity, Verdict,
};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_lab::{RunSource, run_source};
use faultlab_sim::{Rate, Span};
use faultlab_support::english;

use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::paragraph;
use crate::cli::{
    CliError, Result, core_count, exit_code, launch_tui, print, print_error, print_json_line,
    resolve_run_argument,
};
use crate::tui::screen::startup_options::StartScreen;

/// If an audit is expected to take longer than this, it first prints an estimate.
const QUIET_SECONDS_MAX: f64 = 20.0;
/// The typical number of runs for each fault, including the search for a fix. Ranking takes one.
const RUNS_PER_FAULT: f64 = 20.0;

/// The arguments of `audit`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A service graph: a scenario file, or a built-in scenario such as mesh-pool
    #[arg(value_name = "SCENARIO.ron")]
    what: String,
    /// Inject faults only into this service; can be repeated
    #[arg(long, value_name = "NAME")]
    service: Vec<String>,
    /// Override a setting, such as "api.db.pool=20"; see `faultlab run --help`
    #[arg(long, value_name = "SETTING=VALUE")]
    set: Vec<String>,
    /// The random seed [default: 1, or an incident's or saved scenario's own]
    #[arg(long)]
    seed: Option<u64>,
    /// How long each fault lasts [default: to suit the graph's timeouts, checks and rates]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    duration: Option<Span>,
    /// The delay of a slowdown [default: 500ms, or the service time if that is longer]
    #[arg(long, value_name = "TIME", value_parser = parse_slowdown)]
    slowdown: Option<Span>,
    /// The share of requests that fail with an error [default: 15%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_error_rate)]
    error_rate: Option<Rate>,
    /// Rank the faults, but do not search for fixes
    #[arg(long)]
    no_fixes: bool,
    /// Print the result as JSON, with a replay token for each row
    #[arg(long)]
    json: bool,
    /// Open a row in the lab, by its number or as SERVICE:FAULT, such as db:hang
    #[arg(long, value_name = "ROW", conflicts_with = "json")]
    pub(crate) open: Option<String>,
    #[command(flatten)]
    pub(crate) display: launch_tui::DisplayOptions,
}

fn parse_duration(text: &str) -> std::result::Result<Span, String> {
    parse_span_within(text, Span::secs(1), DURATION_MAX)
}

fn parse_slowdown(text: &str) -> std::result::Result<Span, String> {
    parse_span_within(text, Span::millis(1), Span::secs(60))
}

fn parse_span_within(text: &str, min: Span, max: Span) -> std::result::Result<Span, String> {
    let span = Span::parse(text)?;
    if !(min..=max).contains(&span) {
        return Err(format!("expected a duration from {min} to {max}"));
    }
    Ok(span)
}

/// Parses a percentage such as `25%`, or a fraction such as `0.25`.
fn parse_error_rate(text: &str) -> std::result::Result<Rate, String> {
    let share = match text.strip_suffix('%') {
        Some(percent) => percent.parse::<f64>().map(|percent| percent / 100.0),
        None => text.parse(),
    };
    let rate = share.ok().and_then(|share| Rate::from_share(share).ok());
    // A bare `1` is the fraction 100%, but the user may have meant 1%.
    if rate == Some(Rate::ALWAYS) && !text.ends_with('%') {
        print_error(&format_args!(
            "warning: `--error-rate {text}` means 100%; write `1%` for one request in a hundred\n"
        ));
    }
    let expected = "expected a share above 0 and up to 100%, such as 25% or 0.25";
    rate.filter(|rate| *rate > Rate::NEVER).ok_or_else(|| expected.to_owned())
}

/// An audit that has run its baseline, and is ready to inject faults.
struct PreparedAudit {
    scenario_name: String,
    audit: Audit,
    faults: Vec<Fault>,
}

/// Injects each single fault into the service graph, searches for fixes and prints the report.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let began = Instant::now();
    let PreparedAudit { scenario_name, audit, faults } = prepare(args)?;
    let searches_fixes = !args.no_fixes;
    print_estimate_if_slow(began.elapsed(), faults.len(), searches_fixes);

    let mut rows = rank(args, &audit, &faults)?;
    // Print the ranking now, because the search for fixes takes much longer.
    if !args.json {
        print(text::ranking(&audit, &rows))?;
    }
    if searches_fixes {
        set_task("Searching for fixes");
        audit.find_fixes(&mut rows, core_count());
    }

    let is_met = audit.verdict(&rows) == Verdict::Met;
    if args.json {
        print_json_line(&json::report(&scenario_name, &audit, &rows, is_met))?;
    } else {
        print(text::conclusions(&audit, &rows))?;
    }
    Ok(exit_code(is_met))
}

/// Says how long a long audit will take. `baseline` is the time that the run without a fault took.
fn print_estimate_if_slow(baseline: Duration, fault_count: usize, searches_fixes: bool) {
    // Assume that each fault's run takes as long as the baseline, with one run per core at a time.
    let ranking_seconds = baseline.as_secs_f64() * fault_count.div_ceil(core_count()) as f64;
    let total_seconds =
        if searches_fixes { ranking_seconds * RUNS_PER_FAULT } else { ranking_seconds };
    if total_seconds <= QUIET_SECONDS_MAX {
        return;
    }

    let ranking = format_estimate(ranking_seconds.max(1.0));
    let fixes = if searches_fixes {
        let search = format_estimate(total_seconds - ranking_seconds);
        format!(", and the search for fixes roughly {search}; --no-fixes skips that")
    } else {
        String::new()
    };
    print_error(&paragraph(&format!("note: the faults will take about {ranking}{fixes}")));
}

fn format_estimate(seconds: f64) -> String {
    if seconds < 120.0 { format!("{seconds:.0} s") } else { format!("{:.0} min", seconds / 60.0) }
}

/// Builds the run that `--open` selects: the graph with the fault of one report row. If `row` is a
/// number, all faults are run first, because rows are numbered by harm.
pub(crate) fn start(args: &Args, row: &str) -> Result<StartScreen> {
    let PreparedAudit { scenario_name, audit, faults } = prepare(args)?;
    let fault = match row.parse::<usize>() {
        Ok(number) if (1..=faults.len()).contains(&number) => {
            rank(args, &audit, &faults)?[number - 1].fault
        }
        Ok(_) => {
            let message = format!("--open: there is no row {row}; expected 1 to {}", faults.len());
            return Err(CliError::from(message));
        }
        Err(_) => find_fault_by_id(&audit, &faults, row)?,
    };
    Ok(StartScreen::lab(audit.with_fault(&audit.scenario, fault), audit.seed, scenario_name))
}

fn find_fault_by_id(audit: &Audit, faults: &[Fault], wanted: &str) -> Result<Fault> {
    let ids: Vec<String> = faults.iter().map(|fault| fault_id(audit, *fault)).collect();
    if let Some(index) = ids.iter().position(|id| id == wanted) {
        return Ok(faults[index]);
    }
    let expected = format!("a row number, or SERVICE:FAULT such as `{}`", ids[0]);
    let known: Vec<&str> = ids.iter().map(String::as_str).collect();
    Err(CliError::from(name_lookup::unknown("row", wanted, &expected, &known)))
}

/// Reads the service graph, runs it once without faults as a baseline, and lists the faults to
/// inject.
fn prepare(args: &Args) -> Result<PreparedAudit> {
    let resolved = resolve_run_argument::resolve(&args.what, args.seed)?;
    let seed = resolved.seed.unwrap_or(run_source::SEED);
    let source = resolve_run_argument::apply_settings(resolved.source, &args.set)?;
    super::run::print_warnings(&args.what, &args.set, &source);
    let RunSource::Scenario(scenario_name, file) = source else {
        return Err(CliError::from("expected a service graph, found a replay".to_owned()));
    };

    set_task("Running without a fault");
    let audit = Audit::new(&file.scenario, seed, args.duration)
        .map_err(|error| to_cli_error(args, error))?;
    let faults = select_faults(args, &audit)?;
    Ok(PreparedAudit { scenario_name, audit, faults })
}

/// Lists the faults of the services that `--service` names, or else of all. There is at least one.
fn select_faults(args: &Args, audit: &Audit) -> Result<Vec<Fault>> {
    let severity = Severity { slowdown: args.slowdown, error_rate: args.error_rate };
    let mut faults = Fault::all(&audit.service_graph, severity);

    let mut services: Vec<&str> = faults.iter().map(|fault| service_name(audit, *fault)).collect();
    services.dedup();
    if let Some(unknown) = args.service.iter().find(|name| !services.contains(&name.as_str())) {
        let expected = english::list(&services, "or");
        return Err(CliError::from(name_lookup::unknown("service", unknown, &expected, &services)));
    }

    if !args.service.is_empty() {
        faults.retain(|fault| args.service.iter().any(|name| name == service_name(audit, *fault)));
    }
    if faults.is_empty() {
        return Err(format!("`{}` has no service to inject faults into", args.what).into());
    }
    Ok(faults)
}

/// Runs each fault, and returns the results with the most harmful first.
fn rank(args: &Args, audit: &Audit, faults: &[Fault]) -> Result<Vec<FaultResult>> {
    set_task(&format!("Trying {}", english::count(faults.len(), "fault")));
    audit.rank(faults, core_count()).map_err(|error| to_cli_error(args, error))
}

fn to_cli_error(args: &Args, error: AuditError) -> CliError {
    let problem = match error {
        AuditError::NotServiceGraph => {
            "is not a service graph; expected a scenario with `protocol: Mesh({…})`\n\
             help: `faultlab new mesh` creates one, and `faultlab matrix` tests the other protocols"
                .to_owned()
        }
        AuditError::NoTraffic => {
            "has no requests to measure; expected a traffic source with a `rate`".to_owned()
        }
        AuditError::RunTooLong(events) => {
            too_heavy("one run", events, REPLAY_STEPS_MAX, "use a shorter --duration")
        }
        AuditError::TooManyEvents { events, limit } => {
            too_heavy("the audit", events, limit, "select services with --service")
        }
    };
    CliError::from(format!("`{}` {problem}", args.what))
}

fn too_heavy(work: &str, events: u64, limit: u64, advice: &str) -> String {
    let events = english::thousands(events);
    let limit = english::thousands(limit);
    format!(
        "is too heavy: {work} would take about {events} events (messages and timers), and the \
         limit is {limit}; {advice}, or lower the request rates with --set"
    )
}

fn service_name(audit: &Audit, fault: Fault) -> &str {
    &audit.service_graph.services[fault.service].name
}

/// Returns the ID by which `--open` selects a fault, such as `db:hang`.
fn fault_id(audit: &Audit, fault: Fault) -> String {
    format!("{}:{}", service_name(audit, fault), fault.kind.id())
}
