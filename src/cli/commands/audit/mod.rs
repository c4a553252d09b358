//! `faultlab audit`: tries every single fault on every service of a service graph.

mod findings_text;
mod json;
mod text;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use crate::cli::output::progress_line::set_task;
use crate::cli::output::text_layout::paragraph;
use crate::cli::resolve_run_argument::RunSource;
use crate::cli::{
    CliError, NOT_AS_EXPECTED, Result, launch_tui, print, print_json_line, resolve_run_argument,
};
use crate::english;
use crate::experiments::audit::{
    Audit, AuditError, DURATION_MAX, Fault, FaultResult, Severity, Verdict,
};
use crate::lab::parse::name_lookup;
use crate::lab::replay::MOVES_MAX;
use crate::sim::{Rate, Span};
use crate::tui::screen_context::startup_options::Start;

/// An audit that is expected to take longer than this says so.
const QUIET_SECONDS_MAX: f64 = 20.0;
/// How many times as long as its ranking an audit typically takes with its fixes.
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
    pub open: Option<String>,
    #[command(flatten)]
    pub look: launch_tui::DisplayOptions,
}

fn parse_duration(text: &str) -> std::result::Result<Span, String> {
    parse_span_within(text, Span::secs(1), DURATION_MAX)
}

fn parse_slowdown(text: &str) -> std::result::Result<Span, String> {
    parse_span_within(text, Span::millis(1), Span::secs(60))
}

fn parse_span_within(text: &str, min: Span, max: Span) -> std::result::Result<Span, String> {
    let span = Some(Span::parse(text)?).filter(|span| (min..=max).contains(span));
    span.ok_or_else(|| format!("expected a duration from {min} to {max}"))
}

fn parse_error_rate(text: &str) -> std::result::Result<Rate, String> {
    let (number, whole) = text.strip_suffix('%').map_or((text, 1.0), |percent| (percent, 100.0));
    let rate = number.parse().ok().and_then(|number: f64| Rate::from_share(number / whole).ok());
    if rate == Some(Rate::ALWAYS) && !text.ends_with('%') {
        crate::cli::print_error(&format_args!(
            "warning: `--error-rate {text}` means 100%; write `1%` for one request in a hundred\n"
        ));
    }
    let expected = "expected a share above 0 and up to 100%, such as 25% or 0.25";
    rate.filter(|rate| *rate > Rate::NEVER).ok_or_else(|| expected.to_owned())
}

/// Injects each single fault into the service graph, searches for fixes and prints the report.
pub fn run(args: &Args) -> Result<ExitCode> {
    let began = Instant::now();
    let (name, audit, faults) = prepare(args)?;
    announce(began.elapsed(), faults.len(), !args.no_fixes);
    let mut rows = rank(args, &audit, &faults)?;
    if !args.json {
        print(text::ranking(&audit, &rows))?;
    }
    if !args.no_fixes {
        set_task("Searching for fixes");
        audit.find_fixes(&mut rows, threads());
    }
    let is_met = audit.verdict(&rows) == Verdict::Met;
    if args.json {
        print_json_line(&json::report(&name, &audit, &rows, is_met))?;
    } else {
        print(text::conclusions(&audit, &rows))?;
    }
    Ok(if is_met { ExitCode::SUCCESS } else { ExitCode::from(NOT_AS_EXPECTED) })
}

/// Says how long a long audit will take. `run` is the time that the run without a fault took.
fn announce(run: Duration, faults: usize, has_fixes: bool) {
    let ranking = run.as_secs_f64() * faults.div_ceil(threads()) as f64;
    let all = ranking * if has_fixes { RUNS_PER_FAULT } else { 1.0 };
    if all > QUIET_SECONDS_MAX {
        let time = |seconds: f64| {
            if seconds < 120.0 {
                format!("{seconds:.0} s")
            } else {
                format!("{:.0} min", seconds / 60.0)
            }
        };
        let fixes = format!(
            ", and the search for fixes roughly {}; --no-fixes skips that",
            time(all - ranking)
        );
        let note = format!(
            "note: the faults will take about {}{}",
            time(ranking.max(1.0)),
            if has_fixes { &fixes } else { "" }
        );
        crate::cli::print_error(&paragraph(&note));
    }
}

/// Builds the run that `--open` selects: the graph with the fault of one report row. If `row` is a
/// number, all faults are run first, because rows are numbered by harm.
pub fn start(args: &Args, row: &str) -> Result<Start> {
    let (name, audit, faults) = prepare(args)?;
    let fault = match row.parse::<usize>() {
        Ok(number @ 1..) if number <= faults.len() => {
            rank(args, &audit, &faults)?[number - 1].fault
        }
        Ok(_) => {
            let message = format!("there is no row {row}; expected 1 to {}", faults.len());
            return Err(CliError::from(format!("--open: {message}")));
        }
        Err(_) => {
            let ids: Vec<String> = faults.iter().map(|fault| fault_id(&audit, *fault)).collect();
            let expected = format!("a row number, or SERVICE:FAULT such as `{}`", ids[0]);
            let known: Vec<&str> = ids.iter().map(String::as_str).collect();
            let unknown = || name_lookup::unknown("row", row, &expected, &known);
            faults[known.iter().position(|id| *id == row).ok_or_else(unknown)?]
        }
    };
    Ok(Start::lab(audit.with_fault(&audit.scenario, fault), audit.seed, name))
}

/// Reads the service graph, runs it once without faults as a baseline, and lists the faults to
/// inject into the selected services.
fn prepare(args: &Args) -> Result<(String, Audit, Vec<Fault>)> {
    let run = resolve_run_argument::resolve(&args.what, args.seed)?;
    let seed = run.seed.unwrap_or(resolve_run_argument::SEED);
    let source = run.source.set(&args.set)?;
    super::run::print_warnings(&args.what, &args.set, &source);
    let RunSource::Scenario(name, file) = source else {
        return Err(CliError::from("expected a service graph, found a replay".to_owned()));
    };
    set_task("Running without a fault");
    let audit = Audit::new(&file.scenario, seed, args.duration)
        .map_err(|error| to_cli_error(args, error))?;
    let severity = Severity { slowdown: args.slowdown, error_rate: args.error_rate };
    let mut faults = Fault::all(&audit.layout, severity);
    let mut known: Vec<&str> = faults.iter().map(|fault| service(&audit, *fault)).collect();
    known.dedup();
    if let Some(wrong) = args.service.iter().find(|name| !known.contains(&name.as_str())) {
        let expected = english::list(&known, "or");
        return Err(CliError::from(name_lookup::unknown("service", wrong, &expected, &known)));
    }
    if !args.service.is_empty() {
        faults.retain(|fault| args.service.iter().any(|name| name == service(&audit, *fault)));
    }
    if faults.is_empty() {
        return Err(CliError::from(format!(
            "`{}` has no service to inject faults into",
            args.what
        )));
    }
    Ok((name, audit, faults))
}

fn rank(args: &Args, audit: &Audit, faults: &[Fault]) -> Result<Vec<FaultResult>> {
    set_task(&format!("Trying {}", english::count(faults.len(), "fault")));
    audit.rank(faults, threads()).map_err(|error| to_cli_error(args, error))
}

fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn to_cli_error(args: &Args, error: AuditError) -> CliError {
    let too_many = |subject: &str, events: u64, limit: u64, advice: &str| {
        let (events, limit) = (english::thousands(events), english::thousands(limit));
        format!(
            "is too heavy: {subject} would take about {events} events (messages and timers), and \
             the limit is {limit}; {advice}, or lower the request rates with --set"
        )
    };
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
            too_many("one run", events, MOVES_MAX, "use a shorter --duration")
        }
        AuditError::TooManyEvents { events, limit } => {
            too_many("the audit", events, limit, "select services with --service")
        }
    };
    CliError::from(format!("`{}` {problem}", args.what))
}

fn service(audit: &Audit, fault: Fault) -> &str {
    &audit.layout.parts[fault.service].name
}

/// Returns the ID by which `--open` selects a fault, such as `db:hang`.
fn fault_id(audit: &Audit, fault: Fault) -> String {
    format!("{}:{}", service(audit, fault), fault.kind.id())
}
