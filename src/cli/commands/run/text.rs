//! The result of one run as text.
//!
//! Unless `--no-explain` is set, it includes the *cause chains*, which lead from faults to
//! failures, and the *remedies*, which prevent those failures. Both are found by reruns.

use std::fmt::Write;
use std::io::{self, IsTerminal};

use faultlab_lab::incidents::{self, Incident};
use faultlab_lab::scenario::overrides;
use faultlab_lab::text::service_levels;
use faultlab_lab::{Replay, Session};
use itertools::Itertools;

use super::{
    Args, explanation_events, find_protective_defaults, unmet_expectations, unmet_objectives,
};
use crate::cli::output::incident_report;
use crate::cli::output::service_metrics::Internals;
use crate::cli::report::{Report, Source};
use crate::cli::{Result, defences, explain_run, print};

/// The longest replay token that is printed to a terminal without `--share`.
const TOKEN_CHARS_MAX: usize = 200;
/// If cause analysis is estimated to simulate more events than this, it will be slow, so the
/// verdict is printed before it starts.
const QUICK_EVENTS_MAX: u64 = 4_000_000;

/// Prints the text report. If cause analysis will be slow, prints the verdict first, without its
/// cause.
pub(super) fn print_report(args: &Args, unexplained: &Source) -> Result<()> {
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

/// Prints the report of an incident, the model of a real outage.
pub(super) fn print_incident(
    incident: &'static Incident,
    source: &Source,
    share: bool,
) -> Result<()> {
    let session = source.session;
    let report = incident_report::report(incident, session);

    let mut unmet = String::new();
    for expectation in unmet_expectations(session) {
        let _ = writeln!(unmet, "Expectation not met: {}", expectation.standard_form());
    }
    for objective in unmet_objectives(session) {
        let _ = writeln!(unmet, "SLO not met: {}", service_levels::describe_objective(&objective));
    }

    for checked in source.what_if.iter().filter(|checked| !checked.is_met) {
        let _ = writeln!(unmet, "What-if not met: {}", checked.quote(source.spellings));
    }

    // A built-in incident is recognised from the scenario in a token, but a user's incident is not.
    let is_builtin = incidents::of(session.scenario()).is_some();
    let note = if is_builtin {
        ""
    } else {
        "A replay token holds only the service graph. Share the file for the map and the cascade.\n"
    };
    let token = format_replay_token(session, share);
    print(format_args!("{report}{unmet}\n{note}{token}\n"))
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
