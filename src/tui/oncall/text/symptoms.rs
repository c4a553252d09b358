//! The text of the dashboard: alerts, log lines and probe results.

use super::{action, latency, names};
use crate::english;
use crate::oncall::case::number::{CaseNumber, Level};
use crate::oncall::investigation::{Dashboard, STEPS};
use crate::oncall::mitigation::{Action, SHEDDING_TIME};
use crate::oncall::observe::probe::{Comparison, Links, MESSAGES, Pings, Reading, Responses};
use crate::oncall::observe::telemetry::{Alert, Logged, Source, Tally, Telemetry};
use crate::oncall::system::VERSIONS;
use crate::oncall::{Node, System};
use crate::oracles::finding::format_exact;
use crate::sim::collections::Sort;
use crate::sim::{CallFailure, Instant};

/// Returns the titles of a case, longest first.
pub(crate) fn titles(number: CaseNumber, is_exam: bool) -> [String; 4] {
    let (long, short) = match number.system() {
        System::Store => ("a key-value store on five Raft nodes", "Raft store"),
        System::Services => ("users call web, which calls api, which calls db", "web → api → db"),
    };
    // The number would let `faultlab oncall --answer` solve the case.
    if is_exam {
        return [long, short, "", ""].map(str::to_owned);
    }
    let faults = if number.level() == Level::Three { " (two faults)" } else { "" };
    let case = format!("case {number}, level {}{faults}", number.level() as u8);
    [format!("{case}: {long}"), format!("{case}: {short}"), case, format!("case {number}")]
}

/// Describes alerts in one clause.
pub(crate) fn alerts(system: System, alerts: &[Alert]) -> String {
    let plural = |nodes: &[Node], one, many| if nodes.len() == 1 { one } else { many };
    let alert = |alert: &Alert| match alert {
        Alert::BadRequests(traffic) => {
            let kinds =
                [(traffic.slow, "slow"), (traffic.failed, "failed"), (traffic.wrong, "wrong")];
            let kinds = kinds.into_iter().filter(|(count, _)| *count > 0).map(|(_, kind)| kind);
            format!(
                "{}% of requests {}",
                traffic.bad() * 100 / traffic.ended(),
                english::list(kinds, "or")
            )
        }
        Alert::HealthChecks(nodes) => {
            format!("{} {} health checks", names(system, nodes), plural(nodes, "fails", "fail"))
        }
        Alert::ReplicationLag(nodes) => {
            format!("{} {} behind", names(system, nodes), plural(nodes, "lags", "lag"))
        }
        Alert::Load(rate) => format!("high load, {rate} requests/s"),
    };
    alerts.iter().map(alert).collect::<Vec<_>>().join("; ")
}

/// Says when and why the learner was paged.
pub(in crate::tui::oncall) fn paged(seen: &Dashboard) -> String {
    let Telemetry { system, page, now, paged_at, .. } = &seen.telemetry;
    format!("{} s ago: {}.", now.since(*paged_at).0 / 1_000_000, alerts(*system, page))
}

/// Returns the paragraphs beside the banner: the page, the current alerts and the task.
pub(in crate::tui::oncall) fn page(seen: &Dashboard, has_room: bool) -> Vec<String> {
    let Telemetry { system, firing, .. } = &seen.telemetry;
    let now = if firing.is_empty() { "no alert".into() } else { alerts(*system, firing) };
    let (page, now) = (paged(seen), format!("Last 2 s: {now}."));
    let aim = if seen.is_exam {
        "Name the faulty node and its class"
    } else {
        "Diagnose it and restore service"
    };
    let task = format!(
        "{aim}. Time passes only when you {}.",
        if seen.is_exam { "probe" } else { "probe or act" }
    );
    match (has_room, seen.steps_left) {
        (true, _) => vec![page, now, task],
        (false, STEPS) => vec![page, task],
        (false, _) => vec![format!("{page} {now}")],
    }
}

/// Formats a time in seconds since the page, padded to a column.
pub(in crate::tui::oncall) fn time(seen: &Telemetry, at: Instant) -> String {
    let tenths = (at.0 as i64 - seen.paged_at.0 as i64) / 100_000;
    format!("{:+5.1} ", tenths as f64 / 10.0)
}

pub(in crate::tui::oncall) const fn source(system: System, source: Source) -> &'static str {
    match source {
        Source::Node(node) => system.name(node),
        Source::Clients => "client",
        Source::Monitor => "monitor",
    }
}

/// Returns whether a log line is a warning, and its message.
pub(in crate::tui::oncall) fn logged(system: System, event: Logged) -> (bool, String) {
    let name = |node| system.name(node);
    let (info, warning) =
        (|text: &str| (false, text.to_owned()), |text: &str| (true, text.to_owned()));
    match event {
        Logged::Started => info("process started"),
        Logged::Deployed => info(&format!("deploy: now running version {}", VERSIONS[1])),
        Logged::RolledBack => info(&format!("rollback: now running version {}", VERSIONS[0])),
        Logged::Elected { term } => info(&format!("became leader in term {term}")),
        Logged::Campaigns => info("asking for votes"),
        Logged::Follows { term } => info(&format!("became follower in term {term}")),
        Logged::MissesLeader(node) => warning(&format!("no heartbeat from {}", name(node))),
        Logged::Truncated => warning("discarded uncommitted log entries"),
        Logged::Applied(index) => info(&format!("applied the log up to index {index}")),
        Logged::Received(count) => info(&format!("{count} requests since start")),
        Logged::DiskFull => warning("no space left on device; exiting"),
        Logged::QueueFull => warning("request queue is full"),
        Logged::QueueDrained => info("request queue has drained"),
        Logged::Ejected(node) => warning(&format!("took {} out of rotation", name(node))),
        Logged::Readmitted(node) => info(&format!("put {} back in rotation", name(node))),
        Logged::CallFailed(None, _) => warning("no healthy instance to call"),
        Logged::CallFailed(Some(node), why) => {
            let how = match why {
                CallFailure::Timeout => "timed out",
                CallFailure::Refused => "failed: connection refused",
                CallFailure::Overloaded => "was rejected: overloaded",
                _ => "returned an error",
            };
            warning(&format!("call to {} {how}", name(node)))
        }
        Logged::CheckMissed(node) => warning(&format!("health check of {} timed out", name(node))),
    }
}

/// Lists the learner's probes and actions, oldest first, as (time, what was done, result).
pub(in crate::tui::oncall) fn steps(seen: &Dashboard) -> Vec<(Instant, String, String)> {
    let system = seen.telemetry.system;
    let probes = seen.readings.iter().map(|(at, reading)| {
        let name = |node: &Node| system.name(*node);
        let (title, result) = match reading {
            Reading::Ping(node, result) => (format!("ping {}", name(node)), pings(*result)),
            Reading::Peers(node, result) => {
                (format!("ping {} from its peers", name(node)), links(system, result))
            }
            Reading::Requests(node, result) => {
                (format!("{MESSAGES} real requests to {}", name(node)), responses(*result))
            }
            Reading::Compare(result) => ("compare replicas".to_owned(), comparison(system, result)),
        };
        (*at, title, result)
    });
    let actions = seen.actions.iter().map(|(at, done)| {
        let (left, lasts) = (
            (*at + done.takes()).max(seen.telemetry.now).since(seen.telemetry.now),
            format_exact(SHEDDING_TIME),
        );
        let result = match (done, system) {
            _ if left.0 > 0 => format!("{} to go", format_exact(left)),
            (Action::RollBack, _) => "old version restored".to_owned(),
            (Action::Escalate, _) => "the other team has done what it can".to_owned(),
            (Action::Shed, System::Store) => format!("retries limited for {lasts}"),
            (Action::Shed, System::Services) => {
                format!("web rejects half of all requests for {lasts}")
            }
            (Action::Remove(_), _) => "stopped".to_owned(),
            (Action::Restart(_) | Action::Return(_) | Action::Replace(_), _) => {
                "start command sent".to_owned()
            }
        };
        (*at, action(system, *done), result)
    });
    let mut steps: Vec<_> = probes.chain(actions).collect();
    steps.order_by_key(|(at, ..)| *at);
    steps
}

fn pings(pings: Pings) -> String {
    let median = pings.median.map(|median| format!(", median {}", latency(median)));
    format!(
        "{} of {} answered{}",
        pings.answered.passed,
        pings.answered.of,
        median.unwrap_or_default()
    )
}

fn links(system: System, links: &Links) -> String {
    let link = |(peer, pings): &(Node, Option<_>)| match pings {
        Some(Tally { passed, of }) => {
            format!("{}:{passed}/{of}", system.name(*peer))
        }
        None => format!("{}:?", system.name(*peer)),
    };
    let text = links.iter().map(link).collect::<Vec<_>>().join(", ");
    let is_complete = links.iter().all(|(_, pings)| pings.is_some());
    format!("{text} answered{}", if is_complete { "" } else { " (?: you cannot reach that peer)" })
}

pub(super) fn responses(all: Responses) -> String {
    let parts = [
        (all.ok, "ok"),
        (all.slow, "slow"),
        (all.wrong, "differed from the latest write"),
        (all.errors, "failed with an error"),
        (all.refused, "had the connection refused"),
        (all.timed_out, "timed out"),
        (all.redirected, "redirected (it is not the leader)"),
    ];
    let parts = parts.iter().filter(|(count, _)| *count > 0);
    let mut parts: Vec<String> = parts.map(|(count, what)| format!("{count} {what}")).collect();
    let whose = if all.failed() + all.redirected > 0 { " if served" } else { "" };
    parts.extend(all.median.map(|median| format!("median {}{whose}", latency(median))));
    parts.join(", ")
}

fn comparison(system: System, result: &Comparison) -> String {
    let differing = result.differing.iter().map(|(node, count)| {
        let entries = english::agree(*count, "entry", "entries");
        format!("{} differs from the others in {count} log {entries}", system.name(*node))
    });
    let mut parts: Vec<String> = differing.collect();
    let reached = system.nodes_except(&result.unreachable);
    if parts.is_empty() && reached.len() > 1 {
        parts.push(format!("{} agree", names(system, &reached)));
    }
    if !result.unreachable.is_empty() {
        parts.push(format!("no answer from {}", names(system, &result.unreachable)));
    }
    parts.join("; ")
}
