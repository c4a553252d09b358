//! The text of the debrief's evidence: a clause for each observation from a probe or the dashboard.

use faultlab_course::oncall::System;
use faultlab_course::oncall::evidence::Clue;
use faultlab_course::oncall::observe::probe::MESSAGES;
use faultlab_course::oncall::system::{NEW_VERSION, USUAL_RATE};
use faultlab_support::english;

use super::{latency, names, symptoms};

#[expect(clippy::too_many_lines, reason = "it is a table with one sentence for each clue")]
pub(super) fn clue(system: System, clue: &Clue) -> String {
    let name = |node: &_| system.name(*node);
    match clue {
        Clue::HighLoad { rate, node, queue } => format!(
            "clients send {rate} requests/s instead of {USUAL_RATE}, and the queue of {} holds {queue}",
            name(node)
        ),
        Clue::Restarted { node, count: 1 } => format!("{} stopped and started again", name(node)),
        Clue::Restarted { node, count } => format!("{} has restarted {count} times", name(node)),
        Clue::SlowDisk { node, fsync } => {
            format!("a disk write takes {} on {}", latency(*fsync), name(node))
        }
        Clue::Silent { node } => {
            format!("{} answers none of {MESSAGES} pings, and has not restarted", name(node))
        }
        Clue::LosesPings { node, pings } => {
            format!("{} answers only {} of {MESSAGES} pings", name(node), pings.answered.passed)
        }
        Clue::SlowPings { node, pings } => {
            let median = latency(pings.median.unwrap_or_default());
            format!("{} answers pings, but only after {median}", name(node))
        }
        Clue::HarmlessLoad { rate } => format!(
            "clients send {rate} requests/s instead of {USUAL_RATE}, and are served in time"
        ),
        Clue::FailsOnlyChecks { node, checks, pings } => format!(
            "{} fails {} of {} health checks, but answers {} of {MESSAGES} pings from a client",
            name(node),
            checks.missed(),
            checks.total,
            pings.answered.passed
        ),
        Clue::SharedCause { nodes, zone } => {
            let shared = match zone {
                Some(zone) => format!("they make up zone {zone}"),
                None => format!("only they run version {NEW_VERSION}"),
            };
            format!("{} nodes fail in the same way, and {shared}", nodes.len())
        }
        Clue::Partitioned { node, other_side } => {
            format!(
                "no ping from {} reaches {}, although all of them are running",
                names(system, other_side),
                name(node)
            )
        }
        Clue::ReplicasDiffer { node, entries } => {
            format!(
                "{entries} of the entries that {} has committed differ from its peers' copies",
                name(node)
            )
        }
        Clue::WrongReadsOnly { node, count: reads } => format!(
            "{} passes its checks and stores the right data, but served {} in 4 s",
            name(node),
            english::count(*reads, "stale read")
        ),
        Clue::FailsRequests { node, responses } => format!(
            "{} answers pings, but fails {} of {MESSAGES} real requests",
            name(node),
            responses.failed()
        ),
        Clue::SlowRequests { node, responses } => {
            let responses = symptoms::responses(*responses);
            format!("real requests to {} are slow ({responses})", name(node))
        }
        Clue::Running { node } => {
            format!("{} answers pings, and has not restarted", name(node))
        }
        Clue::Reachable { node, pings } => {
            format!(
                "{} answers {} of {} pings from its peers",
                name(node),
                pings.passed,
                pings.total
            )
        }
        Clue::Fast { node, ping, request: None } => {
            format!("pings to {} take {}", name(node), latency(*ping))
        }
        Clue::Fast { node, ping, request: Some(request) } => format!(
            "pings to {} take {}, and the requests that it serves {}",
            name(node),
            latency(*ping),
            latency(*request)
        ),
        Clue::FailsChecks { node, checks } => {
            format!("{} fails {} of {} health checks", name(node), checks.missed(), checks.total)
        }
        Clue::NormalLoad { rate } => {
            format!("the load is {rate} requests/s; {USUAL_RATE} is usual")
        }
        Clue::ReplicasAgree => "the replicas that answer agree on every committed entry".to_owned(),
        Clue::Alone { node } => {
            format!("no other node of its zone or version fails as {} does", name(node))
        }
    }
}
