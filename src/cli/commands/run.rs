//! `faultlab run`: runs one scenario without the terminal UI and reports the result.

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::process::ExitCode;

use serde::Serialize;

use crate::cli::output::multi_seed_summary::Summary;
use crate::cli::output::run_json::Outcome;
use crate::cli::output::service_metrics::Internals;
use crate::cli::output::service_metrics::service_levels_json::Levels;
use crate::cli::output::trace_json;
use crate::cli::protective_defaults::{self, ProtectiveDefault};
use crate::cli::report::{Report, Source};
use crate::cli::resolve_run_argument::RunSource;
use crate::cli::{
    CliError, NOT_AS_EXPECTED, Result, defences, explain_run, idle_lines, print, print_error,
    print_json_line, resolve_run_argument, run_seeds, run_within_event_limit,
};
use crate::incidents::Incident;
use crate::lab::replay::MOVES_MAX;
use crate::lab::scenario::expectations::Spellings;
use crate::lab::scenario::ineffective_settings::warnings;
use crate::lab::scenario::overrides;
use crate::lab::service_levels::ObjectiveResult;
use crate::lab::text::service_levels;
use crate::lab::{
    Names, Reopened, Replay, ReplayDivergence, ScenarioFile, Seek, Session, WhatIf, read_scenario,
};
use crate::sim::collections::SmallMap;
use crate::sim::{Instant, Span};

/// The longest replay token that is printed to a terminal without `--share`.
const TOKEN_CHARS_MAX: usize = 200;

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
    let resolve_run_argument::Resolved { source, incident, seed } =
        resolve_run_argument::resolve(&args.what, args.seed)?;
    let run_source = source.set(&args.set)?;
    print_warnings(&args.what, &args.set, &run_source);
    idle_lines::warn_of_source(&args.what, &run_source, seed);
    let until = args.until.as_ref().map(|until| until.resolve(incident)).transpose()?;
    if let Some(count) = args.seeds {
        return run_with_seeds(
            args,
            run_source,
            (seed.unwrap_or(resolve_run_argument::SEED), count),
            until,
        );
    }
    if let (RunSource::Scenario(name, file), None) = (&run_source, until) {
        run_within_event_limit::require_what_ifs_fit(
            name,
            file,
            seed.unwrap_or(resolve_run_argument::SEED),
        )?;
    }
    let is_replay = matches!(run_source, RunSource::Replay(_));
    let FinishedRun { name, session, divergence, what_if, limit_error } =
        run_to_end(run_source, seed, until)?;
    if let Some(message) = limit_error {
        if !args.json {
            print_unfinished(&name, &session)?;
        }
        return Err(CliError::from(message));
    }
    let incident = incident.filter(|incident| incident.can_measure(session.scenario()));
    if args.trace.is_some() || args.history.is_some() {
        trace_json::write(&session, args.trace.as_deref(), args.history.as_deref())?;
    }
    if let Some(incident) = incident.filter(|_| !args.json) {
        return print_incident(incident, &session, args.share);
    }
    // The scenario's `what_if` expectations describe a complete run, so skip them if `--until` sets
    // another end time.
    let what_if = what_if.into_iter().filter(|_| args.until.is_none()).map(|one| {
        let met = one.is_met(session.seed());
        (one, met)
    });
    let what_if: Vec<(WhatIf, bool)> = what_if.collect();
    let spellings =
        Spellings::read(&resolve_run_argument::scenario_text(&args.what).unwrap_or_default());
    let (chains, remedies) = (&[], None);
    let source = Source {
        name: &name,
        session: &session,
        chains,
        remedies,
        what_if: &what_if,
        spellings: &spellings,
        is_replay,
    };
    if args.json {
        print_json(args, &source, divergence, incident)?;
    } else {
        print_report(args, &source)?;
    }

    let as_expected = session
        .scenario()
        .expect
        .iter()
        .all(|one| one.judge(session.panel(), session.clock()).is_met())
        && what_if.iter().all(|(_, met)| *met)
        && unmet_slo(&session).is_empty();
    Ok(exit_code(as_expected))
}

fn exit_code(as_expected: bool) -> ExitCode {
    if as_expected { ExitCode::SUCCESS } else { ExitCode::from(NOT_AS_EXPECTED) }
}

fn unmet_slo(session: &Session) -> Vec<ObjectiveResult> {
    session.objectives().into_iter().filter(|judgement| !judgement.is_met()).collect()
}

/// Runs the scenario with `count` consecutive seeds starting at `first`, and prints how often each
/// SLO and expectation was met.
fn run_with_seeds(
    args: &Args,
    run_source: RunSource,
    (first, count): (u64, u64),
    until: Option<Instant>,
) -> Result<ExitCode> {
    let RunSource::Scenario(name, mut file) = run_source else {
        let message = "--seeds cannot be used with a replay, which has its own seed".to_owned();
        return Err(CliError::from(message));
    };
    let last = first.checked_add(count - 1).ok_or_else(|| {
        CliError::from(format!("--seeds {count} from --seed {first} passes the largest seed"))
    })?;
    let mut command = format!("faultlab run {}", shell_quote(&args.what));
    command
        .extend(args.set.iter().flat_map(|setting| [" --set ".to_owned(), shell_quote(setting)]));
    if let Some(until) = until {
        command.extend([" --until ".to_owned(), Span(until.0).to_string()]);
        file.what_if.clear();
    }
    let end = until.unwrap_or(Instant(file.scenario.until.0));
    run_within_event_limit::require_fit(&name, &file.scenario, first, Span(end.0))?;
    run_within_event_limit::require_what_ifs_fit(&name, &file, first)?;
    let results = run_seeds::run(&file, &(first..=last), end)?;
    let spellings =
        Spellings::read(&resolve_run_argument::scenario_text(&args.what).unwrap_or_default());
    let expect =
        file.scenario.expect.iter().enumerate().map(|(k, one)| spellings.quote_expectation(k, one));
    let expectations =
        expect.chain(file.what_if.iter().map(|one| spellings.quote_what_if(one))).collect();
    let summary = Summary { name: &name, command, expectations, results: &results };
    if args.json { print_json_line(&summary.to_json()) } else { print(&summary) }?;
    Ok(exit_code(results.iter().all(run_seeds::SeedResult::is_met)))
}

/// Quotes an argument if a shell would otherwise split or expand it.
fn shell_quote(text: &str) -> String {
    if text.chars().all(|c| c.is_alphanumeric() || "-_./=:%,".contains(c)) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

fn print_json(
    args: &Args,
    source @ Source { name, session, what_if, .. }: &Source,
    parted: Option<ReplayDivergence>,
    incident: Option<&'static Incident>,
) -> Result<()> {
    let mut chains = if args.no_explain { Vec::new() } else { explain_run::chains(session) };
    let remedies = explain_run::remedies(session, &chains);
    explain_run::decide(session, &mut chains);
    let outcome =
        Outcome::of(name, session, parted, (&chains, remedies.as_ref())).with_what_ifs(what_if);
    let Some(recorder) = session.service_levels() else {
        let levels = session.slo_levels().map(|it| Levels::of(&it, &session.scenario().slo));
        return print_json_line(&RegisterJson { outcome: &outcome, levels });
    };
    let names = Names::of(session.scenario());
    print_json_line(&ServiceGraphJson {
        outcome: &outcome.with_names(&names),
        names: names.iter().map(|(who, name)| (who.to_string(), name.to_owned())).collect(),
        internals: Internals::of(session),
        protective_defaults: defaults(args, source)
            .iter()
            .map(ProtectiveDefault::to_json)
            .collect(),
        levels: Levels::of(&recorder.levels(session.clock()), &session.scenario().slo),
        incident: incident.map(|it| crate::cli::output::incident_report::Json::of(it, session)),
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
    let verdict = if is_slow { String::new() } else { report.verdict() };
    let short = report.short_explanation();
    let is_full = args.full || short.is_none();
    let defaults: String = defaults(args, unexplained).iter().map(ToString::to_string).collect();
    let defences = defence_lines(args, unexplained, &report, is_full);
    let rest =
        if is_full { format!("{report}{}", Internals::of(session)) } else { report.short_ending() };
    let (short, totals) = (short.unwrap_or_default(), report.totals(is_full));
    print(format_args!(
        "{verdict}{short}{totals}{defences}{defaults}{rest}\n{}\n",
        format_replay_token(session, args.share)
    ))
}

fn defence_lines(args: &Args, source: &Source, report: &Report, is_full: bool) -> String {
    if args.no_explain {
        return String::new();
    }
    let settings = args.set.iter().flat_map(|it| overrides::settings(it));
    let named: Vec<_> = settings.filter_map(|it| Some(overrides::parts(it).ok()?.0)).collect();
    if source.session.scenario().services().is_some() && !source.is_replay {
        return defences::services::find(source.session, &named)
            .iter()
            .map(ToString::to_string)
            .collect();
    }
    let mut found = defences::find(source.session, &named, is_full);
    found.retain(|it| it.fix().is_none_or(|fix| !report.suggests_first(&fix)));
    found.iter().map(ToString::to_string).collect()
}

/// A replay may contain the user's own actions, which a rerun of its scenario would lack.
fn defaults(args: &Args, source: &Source) -> Vec<ProtectiveDefault> {
    if args.no_explain || source.is_replay {
        Vec::new()
    } else {
        protective_defaults::find(source.session)
    }
}

fn print_incident(incident: &'static Incident, session: &Session, share: bool) -> Result<ExitCode> {
    let report = crate::cli::output::incident_report::report(incident, session);

    let unmet = session
        .scenario()
        .expect
        .iter()
        .filter(|one| !one.judge(session.panel(), session.clock()).is_met());
    let unmet = unmet.map(|one| format!("Expectation not met: {}\n", one.standard_form()));
    let missed = |one: ObjectiveResult| {
        format!("SLO not met: {}\n", service_levels::describe_objective(&one))
    };
    let unmet: Vec<String> = unmet.chain(unmet_slo(session).into_iter().map(missed)).collect();
    let note = if crate::incidents::of(session.scenario()).is_some() {
        ""
    } else {
        "A replay token holds only the service graph. Share the file for the map and the cascade.\n"
    };
    print(format_args!(
        "{report}{}\n{note}{}\n",
        unmet.concat(),
        format_replay_token(session, share)
    ))?;
    Ok(exit_code(unmet.is_empty()))
}

/// Prints the report of a run that stopped early, without cause analysis.
fn print_unfinished(name: &str, session: &Session) -> Result<()> {
    let (chains, spellings) = (&[], &Spellings::read(""));
    let source =
        Source { name, session, chains, remedies: None, what_if: &[], spellings, is_replay: false };
    let report = Report::new(&source);
    print(format_args!("{}{}{report}\n", report.verdict(), report.totals(true)))
}

/// Prints validation warnings for the scenario with the `--set` overrides applied.
pub(super) fn print_warnings(what: &str, settings: &[String], run_source: &RunSource) {
    let RunSource::Scenario(_, overridden) = run_source else { return };
    let text = resolve_run_argument::scenario_text(what).unwrap_or_default();
    let in_file =
        read_scenario(what, &text).map(|written| warnings(&written, &text)).unwrap_or_default();
    // `warnings` reports an ineffective `idempotency: true` only if it appears in the text that it
    // is given. A value from `--set` is not in the scenario file. In that case, pass the overridden
    // scenario serialised as RON, which includes every field.
    let sets_idempotency = settings.iter().any(|setting| setting.contains("idempotency"));
    let explicit = if sets_idempotency { &overridden.scenario.to_ron() } else { &text };
    for problem in warnings(&overridden.scenario, explicit) {
        if in_file.contains(&problem) {
            print_error(&problem.warning(what, &text));
        } else {
            print_error(&format_args!(
                "warning: {}
",
                problem.message
            ));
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

/// The JSON of any other run. It has service levels only if its scenario has an SLO.
#[derive(Serialize)]
struct RegisterJson<'a> {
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
    incident: Option<crate::cli::output::incident_report::Json>,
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
        RunSource::Scenario(name, described) => {
            let ScenarioFile { scenario, what_if } = *described;
            let until = until.unwrap_or(Instant(scenario.until.0));
            let mut session = Session::new(scenario, seed.unwrap_or(resolve_run_argument::SEED));
            let limit_error = run_within_event_limit::advance(&mut session, &name, until)?;
            Ok(FinishedRun { name, session, divergence: None, what_if, limit_error })
        }
        RunSource::Replay(replay) => {
            if seed.is_some() {
                let message =
                    "--seed cannot be used with a replay, which has its own seed".to_owned();
                return Err(CliError::from(message));
            }
            let name = replay.name().unwrap_or("replay").to_owned();
            let (session, divergence) = run_replay(&replay, until)?;
            if let Some(divergence) = divergence {
                // A replay that diverges from the recorded run is still usable, so print a note and
                // continue.
                print_error(&format_args!("note: {divergence}"));
            }
            Ok(FinishedRun { name, session, divergence, what_if: Vec::new(), limit_error: None })
        }
    }
}

/// Replays a saved run to its recorded position, or to `until`.
fn run_replay(
    replay: &Replay,
    until: Option<Instant>,
) -> Result<(Session, Option<ReplayDivergence>)> {
    let Reopened { mut session, parted } = replay.reopen()?;
    // A replay token saved at time zero, such as the one printed for a remedy, stands for the whole
    // run, so play it to the scenario's end.
    let whole = (replay.reached == 0).then(|| Instant(session.scenario().until.0));
    if let Some(until) = until.or(whole) {
        return Ok((replay.play_to(until)?, parted));
    }
    let clock = session.clock();
    session.seek(Seek::End);
    // The replay's end may fall between two events with the same timestamp. Process the rest of
    // them.
    session.advance_to(session.clock().max(clock), MOVES_MAX);
    Ok((session, parted))
}
