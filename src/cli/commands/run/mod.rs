//! `faultlab run`: runs one scenario without the terminal UI and reports the result.
//!
//! The exit code says whether the run met its file's expectations, SLOs and what-ifs. A *what-if*
//! is an expectation about a rerun with some settings changed.
//!
//! The command resolves its argument to a scenario or a replay, and applies `--set`. With
//! `--seeds`, it then prints a summary of many runs (`many_seeds`). Otherwise it simulates one run
//! (`simulation`), and prints it as `json` or as `text`.

mod json;
mod many_seeds;
mod simulation;
mod text;
mod what_ifs;

use std::path::PathBuf;
use std::process::ExitCode;

use self::json::print_json;
use self::many_seeds::run_with_seeds;
pub(super) use self::simulation::{FinishedRun, run_to_end};
use faultlab_lab::incidents::Incident;
use faultlab_lab::run_source::SEED;
use faultlab_lab::scenario::Expectation;
use faultlab_lab::scenario::expectations::Spellings;
use faultlab_lab::scenario::ineffective_settings::warnings;
use faultlab_lab::service_levels::ObjectiveResult;
use faultlab_lab::{RunSource, Session, read_scenario};
use faultlab_sim::Instant;

use self::text::{print_incident, print_report};
use crate::cli::output::trace_json;
use crate::cli::protect_files::{Output, require_distinct};
use crate::cli::protective_defaults::{self, ProtectiveDefault};
use crate::cli::report::{CheckedWhatIf, Source};
use crate::cli::resolve_run_argument::{self, Resolved, apply_settings};
use crate::cli::{Result, exit_code, idle_lines, print_error};

/// The largest value of `--seeds`.
const SEEDS_MAX: u64 = 10_000;

/// Approximate fixed cost of cause analysis, in reruns. Each fault adds one more rerun.
const RERUNS_MIN: u64 = 30;

/// The arguments of `run`.
#[derive(Debug, clap::Args)]
#[expect(clippy::doc_markdown, reason = "the help shows these lines as they stand")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct Args {
    /// A built-in scenario (see `faultlab scenarios`), a scenario or incident file, or a replay
    /// token
    #[arg(value_name = "SCENARIO.ron|TOKEN")]
    what: String,
    /// The random seed [default: 1, or an incident's or saved scenario's own]; not allowed with a
    /// replay token
    #[arg(long)]
    seed: Option<u64>,
    /// Judge the SLOs and expectations with this many consecutive seeds, starting at --seed
    #[arg(
        long,
        value_name = "N",
        value_parser = clap::value_parser!(u64).range(1..=SEEDS_MAX),
        conflicts_with_all = ["trace", "history", "share"]
    )]
    seeds: Option<u64>,
    /// Stop at this simulated time, such as 60s, or at an incident's UTC time, such as 20:50
    #[arg(long, value_name = "TIME", value_parser = resolve_run_argument::Until::parse)]
    until: Option<resolve_run_argument::Until>,
    /// Override a setting, such as "api.db.pool=20"; can be repeated
    ///
    /// Settings are named after the fields of the scenario file:
    ///   protocol, network, workload  FIELD: "heartbeat=20ms", "loss=1%", "nodes=7"
    ///   fault                        ID.FIELD: "slow.by=300ms"
    ///   service                      SERVICE.FIELD: "api.replicas=8"
    ///   dependency of a service      SERVICE.DEPENDENCY.FIELD: "api.db.pool=20"
    ///   mechanism                    SWITCH: "retry_budget=true"
    #[arg(long, value_name = "SETTING=VALUE", verbatim_doc_comment)]
    set: Vec<String>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    /// Print the whole report after the short explanation: times, counts, fixes and checks
    #[arg(long)]
    full: bool,
    /// Print the verdicts only, without the reruns that find causes and fixes
    #[arg(long)]
    no_explain: bool,
    /// Print the replay token even if it is long; it is always printed to a pipe or file
    #[arg(long)]
    share: bool,
    /// Write every event of the run to a file, as JSON Lines
    ///
    ///   id       the event's number, from 0
    ///   at_us    simulated microseconds since the start of the run
    ///   who      "n1" for a node, "c1" for a client, "m1" for a monitor,
    ///            or null for a global event
    ///   because  its causes: {"of": ID}, or {"lack_of": ID} if event ID
    ///            records that something did not happen
    ///   what     the kind of event, which determines the other fields;
    ///            for example, "sent" has "to", "message" and "values"
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    trace: Option<PathBuf>,
    /// Write the history of client requests to a file, as JSON Lines
    ///
    ///   at_us      simulated microseconds since the start of the run
    ///   client     "c3" for a client, or "m1" for a monitor, which uses
    ///              its own keys
    ///   process    the request's id, such as "c3#17"; each process makes
    ///              exactly one request
    ///   operation  "read" or "write"
    ///   key        the key that is read or written
    ///   value      the value written or read; null if absent or not yet known
    ///   type       "invoke" when the request starts, then one of:
    ///     "ok"     the write took effect, or the read returned this value
    ///     "fail"   the request was rejected and will have no effect
    ///     "info"   the client gave up, and the outcome is unknown
    ///
    /// A request still in flight at the end of the run has no second line.
    /// Treat it as "info". A delete is a write of 0, after which a read
    /// returns null.
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    pub(crate) history: Option<PathBuf>,
}

/// Runs the scenario and prints the result.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let trace = Output::of("--trace", args.trace.as_deref());
    let history = Output::of("--history", args.history.as_deref());
    require_distinct(Some(&args.what), trace.into_iter().chain(history))?;

    let Resolved { source, incident, seed } = resolve_run_argument::resolve(&args.what, args.seed)?;
    let mut run_source = apply_settings(source, &args.set)?;
    let inapplicable = if args.set.is_empty() {
        Vec::new()
    } else {
        what_ifs::apply_to_changed_scenario(&mut run_source)
    };
    print_warnings(&args.what, &args.set, &run_source);
    idle_lines::warn_of_source(&args.what, &run_source, seed);
    let until = args.until.as_ref().map(|until| until.resolve(incident)).transpose()?;

    match args.seeds {
        Some(count) => {
            run_with_seeds(args, run_source, &inapplicable, seed.unwrap_or(SEED), count, until)
        }
        None => run_once(args, run_source, inapplicable, seed, incident, until),
    }
}

/// Runs a scenario or replay with one seed, and prints the result. `inapplicable` has the what-ifs
/// that `--set` has left without a run.
fn run_once(
    args: &Args,
    run_source: RunSource,
    inapplicable: Vec<CheckedWhatIf>,
    seed: Option<u64>,
    incident: Option<&'static Incident>,
    until: Option<Instant>,
) -> Result<ExitCode> {
    let is_replay = matches!(run_source, RunSource::Replay(_));
    let FinishedRun { name, session, divergence, what_if } = run_to_end(run_source, seed, until)?;
    if args.trace.is_some() || args.history.is_some() {
        trace_json::write(&session, args.trace.as_deref(), args.history.as_deref())?;
    }

    let checked = what_if.into_iter().map(|what_if| what_ifs::check(what_if, session.seed()));
    let what_if_results: Vec<CheckedWhatIf> = checked.chain(inapplicable).collect();
    // Collect the inputs of the report. The printing functions add the causes and fixes.
    let source = Source {
        name: &name,
        session: &session,
        chains: &[],
        remedies: None,
        what_if: &what_if_results,
        spellings: &read_written_expectations(&args.what),
        is_replay,
    };
    // An incident, which is the model of a real outage, has its own text report. That report needs
    // every service that the incident measures, and `--set` may have removed one.
    let incident = incident.filter(|incident| incident.can_measure(session.scenario()));
    if args.json {
        print_json(args, &source, divergence, incident)?;
    } else if let Some(incident) = incident {
        print_incident(incident, &source, args.share)?;
    } else {
        print_report(args, &source)?;
    }

    let is_as_expected = unmet_expectations(&session).is_empty()
        && what_if_results.iter().all(|checked| checked.is_met)
        && unmet_objectives(&session).is_empty();
    Ok(exit_code(is_as_expected))
}

/// Reads the expectations as the scenario's file writes them, so that a report can quote them.
fn read_written_expectations(argument: &str) -> Spellings {
    Spellings::read(&resolve_run_argument::scenario_text(argument).unwrap_or_default())
}

fn unmet_expectations(session: &Session) -> Vec<&Expectation> {
    let expectations = session.scenario().expect.iter();
    expectations
        .filter(|expectation| !expectation.judge(session.oracles(), session.clock()).is_met())
        .collect()
}

fn unmet_objectives(session: &Session) -> Vec<ObjectiveResult> {
    session.objectives().into_iter().filter(|objective| !objective.is_met()).collect()
}

/// Estimates the number of events that cause analysis simulates.
pub(super) fn explanation_events(session: &Session) -> u64 {
    session.position().steps * (session.faults().len() as u64 + RERUNS_MIN)
}

/// Finds the default settings of a service graph that limited the harm in this run.
fn find_protective_defaults(args: &Args, source: &Source) -> Vec<ProtectiveDefault> {
    // A replay may contain the user's own actions, which a rerun of its scenario would lack.
    if args.no_explain || source.is_replay {
        return Vec::new();
    }
    protective_defaults::find(source.session)
}

/// Prints validation warnings for the scenario with the `--set` overrides applied. A warning shows
/// its place in the file, unless an override caused it.
pub(super) fn print_warnings(argument: &str, settings: &[String], run_source: &RunSource) {
    let RunSource::Scenario(_, overridden) = run_source else { return };
    let text = resolve_run_argument::scenario_text(argument).unwrap_or_default();
    let file_warnings =
        read_scenario(argument, &text).map_or_default(|written| warnings(&written, &text));

    // `warnings` reports an ineffective `idempotency: true` only if it appears in the text that it
    // is given. A value from `--set` is not in the scenario file. In that case, pass the overridden
    // scenario serialised as RON, which includes every field.
    let sets_idempotency = settings.iter().any(|setting| setting.contains("idempotency"));
    let explicit_text = if sets_idempotency { &overridden.scenario.to_ron() } else { &text };
    for problem in warnings(&overridden.scenario, explicit_text) {
        if file_warnings.contains(&problem) {
            print_error(&problem.warning(argument, &text));
        } else {
            print_error(&format_args!("warning: {}\n", problem.message));
        }
    }
}
