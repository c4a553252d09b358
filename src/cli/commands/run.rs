//! `faultlab run`: runs one scenario without the terminal UI and reports the result.
//!
//! The exit code says whether the run met its file's expectations, SLOs and what-ifs. A *what-if*
//! is an expectation about a rerun with some settings changed.
//!
//! The command resolves its argument to a scenario or a replay, applies `--set`, and then takes one
//! of two paths. With `--seeds`, `run_with_seeds` prints a summary of many runs. Otherwise
//! `run_once` simulates one run, and prints JSON, a text report, or the special report of an
//! *incident*, which is the model of a real outage.
//!
//! Unless `--no-explain` is set, more reruns explain the result. They find:
//!
//! - *cause chains*, which lead from faults to failures, and *remedies*, which prevent failures;
//! - *defences*, the fault-tolerance mechanisms that acted in the run;
//! - *protective defaults*, the default settings of a service graph that limited the harm.

use std::fmt::Write;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::process::ExitCode;

use itertools::Itertools;
use serde::Serialize;

use crate::cli::output::multi_seed_summary::Summary;
use crate::cli::output::run_json::Outcome;
use crate::cli::output::service_metrics::Internals;
use crate::cli::output::service_metrics::service_levels_json::Levels;
use crate::cli::output::{incident_report, trace_json};
use crate::cli::protective_defaults::{self, ProtectiveDefault};
use crate::cli::report::{CheckedWhatIf, Report, Source};
use crate::cli::resolve_run_argument::{Resolved, RunSource, SEED};
use crate::cli::{
    CliError, Result, defences, exit_code, explain_run, idle_lines, print, print_error,
    print_json_line, resolve_run_argument, run_seeds, run_within_event_limit,
};
use crate::incidents::{self, Incident};
use crate::lab::replay::MOVES_MAX;
use crate::lab::scenario::expectations::Spellings;
use crate::lab::scenario::ineffective_settings::warnings;
use crate::lab::scenario::{Expectation, overrides};
use crate::lab::service_levels::ObjectiveResult;
use crate::lab::text::service_levels;
use crate::lab::{
    Names, Reopened, Replay, ReplayDivergence, ScenarioFile, Seek, Session, WhatIf, read_scenario,
};
use crate::sim::collections::SmallMap;
use crate::sim::{Instant, Span};

/// The longest replay token that is printed to a terminal without `--share`.
const TOKEN_CHARS_MAX: usize = 200;

/// The largest value of `--seeds`.
const SEEDS_MAX: u64 = 10_000;

/// Approximate fixed cost of cause analysis, in reruns. Each fault adds one more rerun.
const RERUNS_MIN: u64 = 30;
/// If cause analysis is estimated to simulate more events than this, it will be slow, so the
/// verdict is printed before it starts.
const QUICK_EVENTS_MAX: u64 = 4_000_000;

/// The arguments of `run`.
#[derive(Debug, clap::Args)]
#[expect(clippy::doc_markdown, reason = "the help shows these lines as they stand")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct Args {
    /// A built-in scenario (see `faultlab scenarios`), a scenario or incident file, or a replay
    /// token
    #[arg(value_name = "SCENARIO.ron|TOKEN")]
    what: String,
    /// The random seed [default: 1, or an incident's or saved scenario's own]; not allowed with a replay token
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
    pub history: Option<PathBuf>,
}

/// Runs the scenario and prints the result.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let Resolved { source, incident, seed } = resolve_run_argument::resolve(&args.what, args.seed)?;
    let run_source = source.set(&args.set)?;
    print_warnings(&args.what, &args.set, &run_source);
    idle_lines::warn_of_source(&args.what, &run_source, seed);
    let until = args.until.as_ref().map(|until| until.resolve(incident)).transpose()?;

    match args.seeds {
        Some(count) => run_with_seeds(args, run_source, seed.unwrap_or(SEED), count, until),
        None => run_once(args, run_source, seed, incident, until),
    }
}

/// Runs a scenario or replay with one seed, and prints the result.
fn run_once(
    args: &Args,
    run_source: RunSource,
    seed: Option<u64>,
    incident: Option<&'static Incident>,
    until: Option<Instant>,
) -> Result<ExitCode> {
    // The scenario's what-ifs describe a complete run, so skip them if `--until` sets another end.
    let checks_what_ifs = until.is_none();
    if checks_what_ifs && let RunSource::Scenario(name, file) = &run_source {
        run_within_event_limit::require_what_ifs_fit(name, file, seed.unwrap_or(SEED))?;
    }

    let is_replay = matches!(run_source, RunSource::Replay(_));
    let FinishedRun { name, session, divergence, what_if, limit_error } =
        run_to_end(run_source, seed, until)?;
    // A run that hit the event limit is an error, but a text report of what it did is printed
    // first.
    if let Some(message) = limit_error {
        if !args.json {
            print_unfinished(&name, &session)?;
        }
        return Err(CliError::from(message));
    }
    if args.trace.is_some() || args.history.is_some() {
        trace_json::write(&session, args.trace.as_deref(), args.history.as_deref())?;
    }

    // An incident has its own text report, if `--set` has left every service that it measures.
    let incident = incident.filter(|incident| incident.can_measure(session.scenario()));
    if let Some(incident) = incident
        && !args.json
    {
        return print_incident(incident, &session, args.share);
    }

    let what_if_results =
        if checks_what_ifs { check_what_ifs(what_if, session.seed()) } else { Vec::new() };
    // Collect the inputs of the report. The printing functions find the chains and remedies.
    let source = Source {
        name: &name,
        session: &session,
        chains: &[],
        remedies: None,
        what_if: &what_if_results,
        spellings: &read_spellings(&args.what),
        is_replay,
    };
    if args.json {
        print_json(args, &source, divergence, incident)?;
    } else {
        print_report(args, &source)?;
    }

    let is_as_expected = unmet_expectations(&session).is_empty()
        && what_if_results.iter().all(|checked| checked.is_met)
        && unmet_objectives(&session).is_empty();
    Ok(exit_code(is_as_expected))
}

/// Runs each what-if, and pairs it with whether it is met.
fn check_what_ifs(what_ifs: Vec<WhatIf>, seed: u64) -> Vec<CheckedWhatIf> {
    let mut results = Vec::new();
    for what_if in what_ifs {
        let is_met = what_if.is_met(seed);
        results.push(CheckedWhatIf { what_if, is_met });
    }
    results
}

/// Reads how the scenario's file spells its expectations, so that a report can quote them.
fn read_spellings(argument: &str) -> Spellings {
    Spellings::read(&resolve_run_argument::scenario_text(argument).unwrap_or_default())
}

fn unmet_expectations(session: &Session) -> Vec<&Expectation> {
    let expectations = session.scenario().expect.iter();
    expectations
        .filter(|expectation| !expectation.judge(session.panel(), session.clock()).is_met())
        .collect()
}

fn unmet_objectives(session: &Session) -> Vec<ObjectiveResult> {
    session.objectives().into_iter().filter(|objective| !objective.is_met()).collect()
}

/// Runs the scenario with `count` consecutive seeds starting at `first`, and prints how often each
/// SLO and expectation was met.
fn run_with_seeds(
    args: &Args,
    run_source: RunSource,
    first: u64,
    count: u64,
    until: Option<Instant>,
) -> Result<ExitCode> {
    let RunSource::Scenario(name, mut file) = run_source else {
        let message = "--seeds cannot be used with a replay, which has its own seed".to_owned();
        return Err(CliError::from(message));
    };
    let last = first.checked_add(count - 1).ok_or_else(|| {
        CliError::from(format!("--seeds {count} from --seed {first} passes the largest seed"))
    })?;
    // The what-ifs describe a complete run.
    if until.is_some() {
        file.what_if.clear();
    }

    let end = until.unwrap_or(Instant(file.scenario.until.0));
    run_within_event_limit::require_fit(&name, &file.scenario, first, Span(end.0))?;
    run_within_event_limit::require_what_ifs_fit(&name, &file, first)?;
    let results = run_seeds::run(&file, &(first..=last), end)?;

    let summary = Summary {
        name: &name,
        command: rerun_command(args, until),
        expectations: quote_expectations(&file, &read_spellings(&args.what)),
        results: &results,
    };
    if args.json {
        print_json_line(&summary.to_json())?;
    } else {
        print(&summary)?;
    }
    Ok(exit_code(results.iter().all(run_seeds::SeedResult::is_met)))
}

/// Quotes a file's `expect` entries, and then its `what_if` entries.
fn quote_expectations(file: &ScenarioFile, spellings: &Spellings) -> Vec<String> {
    let mut quotes = Vec::new();
    for (index, expectation) in file.scenario.expect.iter().enumerate() {
        quotes.push(spellings.quote_expectation(index, expectation));
    }
    for what_if in &file.what_if {
        quotes.push(spellings.quote_what_if(what_if));
    }
    quotes
}

/// Returns the shell command that runs the same scenario again, without its seed.
fn rerun_command(args: &Args, until: Option<Instant>) -> String {
    let mut command = format!("faultlab run {}", shell_quote(&args.what));
    for setting in &args.set {
        let _ = write!(command, " --set {}", shell_quote(setting));
    }
    if let Some(until) = until {
        let _ = write!(command, " --until {}", Span(until.0));
    }
    command
}

/// Quotes an argument if a shell would otherwise split or expand it.
fn shell_quote(text: &str) -> String {
    if text.chars().all(|c| c.is_alphanumeric() || "-_./=:%,".contains(c)) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Explains the run, and prints it as a [`ClusterJson`] or a [`ServiceGraphJson`].
fn print_json(
    args: &Args,
    source: &Source,
    divergence: Option<ReplayDivergence>,
    incident: Option<&'static Incident>,
) -> Result<()> {
    let session = source.session;
    let mut chains = if args.no_explain { Vec::new() } else { explain_run::chains(session) };
    let remedies = explain_run::remedies(session, &chains);
    explain_run::add_probabilities(session, &mut chains);
    let outcome = Outcome::of(source.name, session, divergence, &chains, remedies.as_ref())
        .with_what_ifs(source.what_if);

    let slo = &session.scenario().slo;
    // Only a service graph records its service levels as it runs.
    let Some(recorder) = session.service_levels() else {
        let levels = session.slo_levels().map(|levels| Levels::of(&levels, slo));
        return print_json_line(&ClusterJson { outcome: &outcome, levels });
    };
    let names = Names::of(session.scenario());
    print_json_line(&ServiceGraphJson {
        outcome: &outcome.with_names(&names),
        names: names.iter().map(|(node, name)| (node.to_string(), name.to_owned())).collect(),
        internals: Internals::of(session),
        protective_defaults: find_protective_defaults(args, source)
            .iter()
            .map(ProtectiveDefault::to_json)
            .collect(),
        levels: Levels::of(&recorder.levels(session.clock()), slo),
        incident: incident.map(|incident| incident_report::Json::of(incident, session)),
    })
}

/// Estimates the number of events that cause analysis simulates.
pub(super) fn explanation_events(session: &Session) -> u64 {
    session.position().moves * (session.faults().len() as u64 + RERUNS_MIN)
}

/// Prints the text report. If cause analysis will be slow, prints the verdict first, without its
/// cause.
fn print_report(args: &Args, unexplained: &Source) -> Result<()> {
    let session = unexplained.session;
    let is_slow = !args.no_explain && explanation_events(session) > QUICK_EVENTS_MAX;
    if is_slow {
        print(Report::new(unexplained).verdict())?;
    }

    let chains = if args.no_explain { Vec::new() } else { explain_run::chains(session) };
    let remedies = explain_run::remedies(session, &chains);
    let report =
        Report::new(&Source { chains: &chains, remedies: remedies.as_ref(), ..*unexplained });

    // Assemble the sections. The verdict is omitted if it was printed above. A run without a short
    // explanation gets the full report even without `--full`.
    let verdict = if is_slow { String::new() } else { report.verdict() };
    let short_explanation = report.short_explanation();
    let is_full = args.full || short_explanation.is_none();
    let explanation = short_explanation.unwrap_or_default();
    let defaults = find_protective_defaults(args, unexplained).iter().join("");
    let defences = defence_lines(args, unexplained, &report, is_full);
    let details =
        if is_full { format!("{report}{}", Internals::of(session)) } else { report.short_ending() };
    let totals = report.totals(is_full);
    let token = format_replay_token(session, args.share);
    print(format_args!("{verdict}{explanation}{totals}{defences}{defaults}{details}\n{token}\n"))
}

/// Describes what the run's defences, its fault-tolerance mechanisms, did and whether it mattered.
fn defence_lines(args: &Args, source: &Source, report: &Report, is_full: bool) -> String {
    if args.no_explain {
        return String::new();
    }
    let overridden_paths: Vec<&str> = args
        .set
        .iter()
        .flat_map(|flag| overrides::settings(flag))
        .filter_map(|setting| overrides::parts(setting).ok())
        .map(|(path, _value)| path)
        .collect();
    // A service graph has its own analysis of defences, which is not used for a replay.
    if source.session.scenario().services().is_some() && !source.is_replay {
        return defences::services::find(source.session, &overridden_paths).iter().join("");
    }

    // Leave out a defence whose fix is already the report's first suggestion.
    defences::find(source.session, &overridden_paths, is_full)
        .iter()
        .filter(|defence| defence.fix().is_none_or(|fix| !report.suggests_first(&fix)))
        .join("")
}

fn find_protective_defaults(args: &Args, source: &Source) -> Vec<ProtectiveDefault> {
    // A replay may contain the user's own actions, which a rerun of its scenario would lack.
    if args.no_explain || source.is_replay {
        return Vec::new();
    }
    protective_defaults::find(source.session)
}

fn print_incident(incident: &'static Incident, session: &Session, share: bool) -> Result<ExitCode> {
    let report = incident_report::report(incident, session);

    let mut unmet = String::new();
    for expectation in unmet_expectations(session) {
        let _ = writeln!(unmet, "Expectation not met: {}", expectation.standard_form());
    }
    for objective in unmet_objectives(session) {
        let _ = writeln!(unmet, "SLO not met: {}", service_levels::describe_objective(&objective));
    }

    // A built-in incident is recognised from the scenario in a token, but a user's incident is not.
    let is_builtin = incidents::of(session.scenario()).is_some();
    let note = if is_builtin {
        ""
    } else {
        "A replay token holds only the service graph. Share the file for the map and the cascade.\n"
    };
    let token = format_replay_token(session, share);
    print(format_args!("{report}{unmet}\n{note}{token}\n"))?;
    Ok(exit_code(unmet.is_empty()))
}

/// Prints the report of a run that stopped early, without cause analysis.
fn print_unfinished(name: &str, session: &Session) -> Result<()> {
    let source = Source {
        name,
        session,
        chains: &[],
        remedies: None,
        what_if: &[],
        spellings: &Spellings::read(""),
        is_replay: false,
    };
    let report = Report::new(&source);
    let is_full = true;
    print(format_args!("{}{}{report}\n", report.verdict(), report.totals(is_full)))
}

/// Prints validation warnings for the scenario with the `--set` overrides applied. A warning shows
/// its place in the file, unless an override caused it.
pub(super) fn print_warnings(argument: &str, settings: &[String], run_source: &RunSource) {
    let RunSource::Scenario(_, overridden) = run_source else { return };
    let text = resolve_run_argument::scenario_text(argument).unwrap_or_default();
    let file_warnings =
        read_scenario(argument, &text).map(|written| warnings(&written, &text)).unwrap_or_default();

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

/// Formats the run's replay token for the report. On a terminal, a long token is replaced by a hint
/// unless `share` is set.
fn format_replay_token(session: &Session, share: bool) -> String {
    let token = Replay::of(session).to_token();
    if token.len() > TOKEN_CHARS_MAX && !share && io::stdout().is_terminal() {
        return "Add --share to print the replay token.".to_owned();
    }
    format!("Replay token, for `faultlab replay`:\n{token}")
}

/// JSON output for a run that is not a service graph. It has service levels only if its scenario
/// has an SLO.
#[derive(Serialize)]
struct ClusterJson<'a> {
    #[serde(flatten)]
    outcome: &'a Outcome,
    #[serde(flatten)]
    levels: Option<Levels>,
}

/// JSON output for a service graph: the outcome, the service names and the measurements.
#[derive(Serialize)]
struct ServiceGraphJson<'a> {
    #[serde(flatten)]
    outcome: &'a Outcome,
    names: SmallMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    protective_defaults: Vec<serde_json::Value>,
    #[serde(flatten)]
    internals: Internals,
    #[serde(flatten)]
    levels: Levels,
    #[serde(skip_serializing_if = "Option::is_none")]
    incident: Option<incident_report::Json>,
}

/// A completed run, with the `what_if` expectations from its file.
pub(crate) struct FinishedRun {
    pub name: String,
    pub session: Session,
    /// The point at which a replay diverged from the recorded run, if it did.
    pub divergence: Option<ReplayDivergence>,
    pub what_if: Vec<WhatIf>,
    /// An error message, if the run stopped at the event limit.
    pub limit_error: Option<String>,
}

/// Runs a scenario or replay to its end, or to `until`.
pub(super) fn run_to_end(
    run_source: RunSource,
    seed: Option<u64>,
    until: Option<Instant>,
) -> Result<FinishedRun> {
    match run_source {
        RunSource::Scenario(name, file) => {
            let ScenarioFile { scenario, what_if } = *file;
            let until = until.unwrap_or(Instant(scenario.until.0));
            let mut session = Session::new(scenario, seed.unwrap_or(SEED));
            let limit_error = run_within_event_limit::advance(&mut session, &name, until)?;
            Ok(FinishedRun { name, session, divergence: None, what_if, limit_error })
        }
        RunSource::Replay(_) if seed.is_some() => {
            let message = "--seed cannot be used with a replay, which has its own seed".to_owned();
            Err(CliError::from(message))
        }
        RunSource::Replay(replay) => {
            let name = replay.name().unwrap_or("replay").to_owned();
            let Reopened { session, parted: divergence } = replay.reopen()?;
            let session = finish_replay(&replay, session, until)?;
            // A replay that diverges from the recorded run is still usable, so print a note and
            // continue.
            if let Some(divergence) = divergence {
                print_error(&format_args!("note: {divergence}"));
            }
            Ok(FinishedRun { name, session, divergence, what_if: Vec::new(), limit_error: None })
        }
    }
}

/// Plays a reopened replay to its recorded end, or to `until`.
fn finish_replay(replay: &Replay, mut session: Session, until: Option<Instant>) -> Result<Session> {
    if let Some(until) = until {
        return Ok(replay.play_to(until)?);
    }
    // A replay token saved at time zero, such as the one printed for a remedy, stands for the whole
    // run, so play it to the scenario's end.
    if replay.reached == 0 {
        let end = Instant(session.scenario().until.0);
        return Ok(replay.play_to(end)?);
    }

    let saved_time = session.clock();
    session.seek(Seek::End);
    // The replay's end may fall between two events with the same timestamp. Process the rest of
    // them.
    session.advance_to(session.clock().max(saved_time), MOVES_MAX);
    Ok(session)
}
