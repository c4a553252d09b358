//! The text of the dashboard: alerts, log lines and probe results.
//!
//! "The page" is the first alert, which called the learner. Times are counted from it.

use faultlab_course::oncall::System;
use faultlab_course::oncall::case::number::{CaseNumber, Level};
use faultlab_course::oncall::investigation::{Dashboard, ProbeResult, STEPS};
use faultlab_course::oncall::mitigation::{Action, SHEDDING_TIME, TimedAction};
use faultlab_course::oncall::observe::probe::{
    Comparison, Difference, MESSAGES, PeerPings, Pings, Reading, Responses,
};
use faultlab_course::oncall::observe::telemetry::{
    Alert, Logged, Source, Tally, Telemetry, Traffic,
};
use faultlab_course::oncall::system::{NEW_VERSION, OLD_VERSION};
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::{CallFailure, Instant};
use faultlab_support::english;
use itertools::Itertools;

use super::{action, latency, names};

/// Returns the titles of a case, longest first.
pub(crate) fn titles(number: CaseNumber, is_exam: bool) -> [String; 4] {
    let (long, short) = match number.system() {
        System::Store => ("a key-value store on five Raft nodes", "Raft store"),
        System::Services => ("users call web, which calls api, which calls db", "web → api → db"),
    };
    // The exam's titles omit the case number, because `faultlab oncall --answer` could use it to
    // solve the case.
    if is_exam {
        return [long, short, "", ""].map(str::to_owned);
    }
    let faults = if number.level() == Level::Three { " (two faults)" } else { "" };
    let case = format!("case {number}, level {}{faults}", number.level() as u8);
    [format!("{case}: {long}"), format!("{case}: {short}"), case, format!("case {number}")]
}

/// Describes alerts in one clause.
pub(crate) fn alerts(system: System, alerts: &[Alert]) -> String {
    alerts.iter().map(|alert| alert_clause(system, alert)).join("; ")
}

fn alert_clause(system: System, alert: &Alert) -> String {
    match alert {
        Alert::BadRequests(traffic) => bad_requests(*traffic),
        Alert::HealthChecks(nodes) => {
            let verb = english::agree(nodes.len(), "fails", "fail");
            format!("{} {verb} health checks", names(system, nodes))
        }
        Alert::ReplicationLag(nodes) => {
            let verb = english::agree(nodes.len(), "lags", "lag");
            format!("{} {verb} behind", names(system, nodes))
        }
        Alert::Load(rate) => format!("high load, {rate} requests/s"),
    }
}

fn bad_requests(traffic: Traffic) -> String {
    let percent = traffic.bad() * 100 / traffic.ended();
    let counts = [(traffic.slow, "slow"), (traffic.failed, "failed"), (traffic.wrong, "wrong")];
    let kinds = counts.into_iter().filter(|(count, _)| *count > 0).map(|(_, kind)| kind);
    format!("{percent}% of requests {}", english::list(kinds, "or"))
}

/// Says when and why the learner was paged.
pub(in crate::tui::oncall) fn paged(dashboard: &Dashboard) -> String {
    let Telemetry { system, page, now, paged_at, .. } = &dashboard.telemetry;
    format!("{} s ago: {}.", now.since(*paged_at).0 / 1_000_000, alerts(*system, page))
}

/// Returns the paragraphs of the banner: the page, the current alerts and the task. Without space
/// for all three, the task is shown at first, and the current alerts once time has passed.
pub(in crate::tui::oncall) fn banner(dashboard: &Dashboard, has_space: bool) -> Vec<String> {
    let Telemetry { system, firing, .. } = &dashboard.telemetry;
    let page = paged(dashboard);
    let current_alerts = if firing.is_empty() {
        "Last 2 s: no alert.".to_owned()
    } else {
        format!("Last 2 s: {}.", alerts(*system, firing))
    };
    let task = if dashboard.is_exam {
        "Name the faulty node and its class. Time passes only when you probe."
    } else {
        "Diagnose it and restore service. Time passes only when you probe or act."
    };

    if has_space {
        vec![page, current_alerts, task.to_owned()]
    } else if dashboard.steps_left == STEPS {
        vec![page, task.to_owned()]
    } else {
        vec![format!("{page} {current_alerts}")]
    }
}

/// Formats a time in seconds since the page, padded to a column.
pub(in crate::tui::oncall) fn time(telemetry: &Telemetry, at: Instant) -> String {
    let tenths = (at.0 as i64 - telemetry.paged_at.0 as i64) / 100_000;
    format!("{:+5.1} ", tenths as f64 / 10.0)
}

pub(in crate::tui::oncall) const fn source(system: System, source: Source) -> &'static str {
    match source {
        Source::Node(node) => system.name(node),
        Source::Clients => "client",
        Source::Monitor => "monitor",
    }
}

pub(in crate::tui::oncall) const fn is_warning(event: Logged) -> bool {
    matches!(
        event,
        Logged::SuspectsLeader(_)
            | Logged::Truncated
            | Logged::DiskFull
            | Logged::QueueFull
            | Logged::Ejected(_)
            | Logged::CallFailed(..)
            | Logged::CheckMissed(_)
    )
}

pub(in crate::tui::oncall) fn log_message(system: System, event: Logged) -> String {
    match event {
        Logged::Started => "process started".to_owned(),
        Logged::Deployed => format!("deploy: now running version {NEW_VERSION}"),
        Logged::RolledBack => format!("rollback: now running version {OLD_VERSION}"),
        Logged::Elected { term } => format!("became leader in term {term}"),
        Logged::Campaigns => "asking for votes".to_owned(),
        Logged::Follows { term } => format!("became follower in term {term}"),
        Logged::SuspectsLeader(node) => format!("no heartbeat from {}", system.name(node)),
        Logged::Truncated => "discarded uncommitted log entries".to_owned(),
        Logged::Applied(index) => format!("applied the log up to index {index}"),
        Logged::Received(count) => format!("{count} requests since start"),
        Logged::DiskFull => "no space left on device; exiting".to_owned(),
        Logged::QueueFull => "request queue is full".to_owned(),
        Logged::QueueDrained => "request queue has drained".to_owned(),
        Logged::Ejected(node) => format!("took {} out of rotation", system.name(node)),
        Logged::Readmitted(node) => format!("put {} back in rotation", system.name(node)),
        Logged::CallFailed(None, _) => "no healthy instance to call".to_owned(),
        Logged::CallFailed(Some(node), failure) => {
            let result = match failure {
                CallFailure::Timeout => "timed out",
                CallFailure::Refused => "failed: connection refused",
                CallFailure::Overloaded => "was rejected: overloaded",
                _ => "returned an error",
            };
            format!("call to {} {result}", system.name(node))
        }
        Logged::CheckMissed(node) => format!("health check of {} timed out", system.name(node)),
    }
}

/// A probe or an action of the learner's.
pub(in crate::tui::oncall) struct Step {
    pub at: Instant,
    /// What was done.
    pub title: String,
    result: String,
}

impl Step {
    pub(crate) fn text(&self) -> String {
        format!("{}: {}", self.title, self.result)
    }
}

/// Lists the learner's probes and actions, oldest first.
pub(in crate::tui::oncall) fn steps(dashboard: &Dashboard) -> Vec<Step> {
    let telemetry = &dashboard.telemetry;
    let mut steps = Vec::new();
    for probe in &dashboard.probe_results {
        steps.push(probe_step(telemetry.system, probe));
    }
    for &TimedAction { at, action: taken } in &dashboard.actions {
        let title = action(telemetry.system, taken);
        steps.push(Step { at, title, result: action_status(telemetry, taken, at) });
    }
    steps.sort_by_key(|step| step.at);
    steps
}

fn probe_step(system: System, probe: &ProbeResult) -> Step {
    let (title, result) = match &probe.reading {
        Reading::Ping(node, result) => (format!("ping {}", system.name(*node)), pings(*result)),
        Reading::Peers(node, result) => {
            (format!("ping {} from its peers", system.name(*node)), peer_pings(system, result))
        }
        Reading::Requests(node, result) => {
            (format!("{MESSAGES} real requests to {}", system.name(*node)), responses(*result))
        }
        Reading::Compare(result) => ("compare replicas".to_owned(), comparison(system, result)),
    };
    Step { at: probe.at, title, result }
}

/// Says how long an action still takes, or else what it has done.
fn action_status(telemetry: &Telemetry, action: Action, began: Instant) -> String {
    let ends = began + action.duration();
    if ends > telemetry.now {
        return format!("{} to go", format_exact(ends.since(telemetry.now)));
    }
    match action {
        Action::RollBack => "old version restored".to_owned(),
        Action::Escalate => "the other team has done what it can".to_owned(),
        Action::Shed => {
            let duration = format_exact(SHEDDING_TIME);
            match telemetry.system {
                System::Store => format!("retries limited for {duration}"),
                System::Services => format!("web rejects half of all requests for {duration}"),
            }
        }
        Action::Remove(_) => "stopped".to_owned(),
        Action::Restart(_) | Action::Return(_) | Action::Replace(_) => {
            "start command sent".to_owned()
        }
    }
}

fn pings(pings: Pings) -> String {
    let Tally { passed, total } = pings.answered;
    match pings.median {
        Some(median) => format!("{passed} of {total} answered, median {}", latency(median)),
        None => format!("{passed} of {total} answered"),
    }
}

/// Formats the pings that each peer got answered: "n1:20/20, n3:0/20 answered".
fn peer_pings(system: System, results: &[PeerPings]) -> String {
    let counts = results
        .iter()
        .map(|result| match result.answered {
            Some(Tally { passed, total }) => {
                format!("{}:{passed}/{total}", system.name(result.peer))
            }
            None => format!("{}:?", system.name(result.peer)),
        })
        .join(", ");
    if results.iter().all(|result| result.answered.is_some()) {
        format!("{counts} answered")
    } else {
        format!("{counts} answered (?: you cannot reach that peer)")
    }
}

/// Formats the results of test requests: "12 ok, 8 timed out, median 9 ms if served".
pub(super) fn responses(responses: Responses) -> String {
    let counts = [
        (responses.ok, "ok"),
        (responses.slow, "slow"),
        (responses.wrong, "differed from the latest write"),
        (responses.errors, "failed with an error"),
        (responses.refused, "had the connection refused"),
        (responses.timed_out, "timed out"),
        (responses.redirected, "redirected (it is not the leader)"),
    ];
    let mut parts: Vec<String> = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, result)| format!("{count} {result}"))
        .collect();
    if let Some(median) = responses.median {
        let unserved = responses.failed() + responses.redirected;
        let qualifier = if unserved > 0 { " if served" } else { "" };
        parts.push(format!("median {}{qualifier}", latency(median)));
    }
    parts.join(", ")
}

/// Says which replicas differ or else which agree, and then which did not answer.
fn comparison(system: System, comparison: &Comparison) -> String {
    let mut parts = Vec::new();
    for &Difference { node, entries } in &comparison.differing {
        let noun = english::agree(entries, "entry", "entries");
        let name = system.name(node);
        parts.push(format!("{name} differs from the others in {entries} log {noun}"));
    }
    let reached = system.nodes_except(&comparison.unreachable);
    if parts.is_empty() && reached.len() > 1 {
        parts.push(format!("{} agree", names(system, &reached)));
    }
    if !comparison.unreachable.is_empty() {
        parts.push(format!("no answer from {}", names(system, &comparison.unreachable)));
    }
    parts.join("; ")
}
