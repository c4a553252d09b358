//! Describes the errors, failures and notices of an assessment. Every view uses these words.
//!
//! Each text comes in several lengths, longest first, so that a view can choose one that fits.

use crate::english;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::assessment::{
    AssessedFault, Assessment, Error, ErrorKind, Failure, FailureKind, FaultEffect, Noticed,
    Outage, Requests, Sign, properties,
};
use crate::lab::session::request_log::Counts;
use crate::lab::text::durations::{instant, span};
use crate::lab::text::fault_descriptions::names;
use crate::lab::text::findings;
use crate::oracles::display_names::{self, FailureClass};
use crate::oracles::failures::durable;
use crate::oracles::finding::format_exact;
use crate::oracles::{Finding, Severity};
use crate::sim::{Address, Instant, Role, Span};

/// What is appended to an error or failure that has ended.
pub(crate) const OVER: &str = "now over";

/// The description of an error or failure.
#[derive(Clone, Debug)]
pub(crate) struct Description {
    /// The standard name, such as "stale leader" or "timing failure".
    pub name: String,
    /// The name with its subject, if it has one: "stale leader: n1".
    pub title: String,
    pub details: Vec<String>,
}

impl Description {
    fn new(name: impl Into<String>, details: impl IntoIterator<Item = String>) -> Description {
        let name = name.into();
        Description { title: name.clone(), name, details: details.into_iter().collect() }
    }
}

/// Formats a simulated time. A replay of a real incident uses the time of day: `16:30 UTC`.
pub(crate) fn when(run: &Assessment<'_>, at: Instant) -> String {
    let incident = Incident::of(run.session.scenario());
    incident.map_or_else(|| instant(at), |incident| format!("{} UTC", incident.clock(at)))
}

/// Describes an error. If it is over, its details say so.
pub(crate) fn error(run: &Assessment<'_>, error: &Error<'_>) -> Description {
    let mut text = match &error.kind {
        ErrorKind::Found { finding, ended } => return found(run, finding, *ended, error.is_over),
        ErrorKind::Outage(outage) => self::outage(run, outage),
        ErrorKind::Backlog { node, queued } => {
            Description::new(display_names::BACKLOG, [format!("{queued} messages at {node}")])
        }
        ErrorKind::LostState(nodes, _) => {
            Description::new("lost disk state", [format!("at {}", names(nodes, 2))])
        }
        ErrorKind::Direct(effect, nodes, _) => {
            let (name, detail) = direct(run, *effect, nodes);
            Description::new(name, [detail])
        }
        ErrorKind::TwoCopies(nodes, _) => {
            Description::new("two copies of a node", [names(nodes, 2)])
        }
        ErrorKind::Unidentified => Description::new("not identified", []),
    };
    if error.is_over {
        text.details = vec![OVER.to_owned()];
    }
    text
}

fn found(
    run: &Assessment<'_>,
    finding: &Finding,
    ended: Option<Instant>,
    is_over: bool,
) -> Description {
    let (at, age) = (when(run, finding.at), run.ago(finding.at));
    let detail = match ended {
        Some(end) => format!("for {}, {OVER}", span(end.since(finding.at))),
        None if is_over => format!("at {at}, {OVER}"),
        None if finding.grade == Severity::Breach => format!("at {at}"),
        None if age < Span::millis(1) => "just began".to_owned(),
        None => format!("for {} so far", span(age)),
    };
    let [title, name] = findings::labels(finding);
    let details = std::iter::once(detail).chain(is_over.then(|| OVER.to_owned()));
    Description { name, title, details: details.collect() }
}

/// Says how many voters are running and how many are needed, if the protocol has a quorum.
pub(crate) fn voters(run: &Assessment<'_>) -> Vec<String> {
    let counts = run.cluster.voting.iter().flat_map(|voting| {
        let (running, all, needed) = (voting.running, voting.voters.len(), voting.needed);
        [
            format!("{running} of {all} running, {needed} needed"),
            format!("{running} running, {needed} needed"),
        ]
    });
    counts.collect()
}

fn outage(run: &Assessment<'_>, outage: &Outage) -> Description {
    let running = [format!("{} of {} running", run.cluster.running, run.cluster.desired)];
    let plural =
        |noun: &str, nodes: &[Address]| format!("{} down", english::noun(nodes.len(), noun));
    let role = |role| run.session.scenario().protocol.entry().words.role(role);
    match outage {
        Outage::Total => Description::new("all nodes down", running),
        Outage::QuorumLost => Description::new("quorum lost", voters(run)),
        Outage::Service(name) => Description::new("service down", [name.clone()]),
        Outage::Coordinator(node) => {
            Description::new(format!("{} down", role(Role::Coordinator)), [node.to_string()])
        }
        Outage::Required(nodes) => Description::new(plural("required node", nodes), voters(run)),
        Outage::FailedRounds => Description::new("timed-out rounds", running),
        Outage::ReducedRedundancy => Description::new("reduced redundancy", running),
        Outage::Nodes(nodes) => Description::new(plural("node", nodes), running),
    }
}

fn direct(run: &Assessment<'_>, effect: FaultEffect, nodes: &[Address]) -> (&'static str, String) {
    use display_names as errors;
    let (name, preposition) = match effect {
        FaultEffect::NodesDown => ("crashed process", "on"),
        FaultEffect::Paused => ("unprocessed messages", "at"),
        FaultEffect::LostOutbound => ("lost messages", "sent by"),
        FaultEffect::LostInbound => ("lost messages", "sent to"),
        FaultEffect::LostBothWays => ("lost messages", "to and from"),
        FaultEffect::DelayedMessages => (errors::DELAYED_MESSAGE, "from"),
        FaultEffect::WrongClock => (errors::CLOCK_SKEW, "on"),
        FaultEffect::PendingWrites => (errors::BLOCKED_ON_DISK, "on"),
        FaultEffect::UnsyncedWrites => ("writes not durable", "on"),
        FaultEffect::DroppedRequests if run.flow.is_some() => ("failed requests", "at"),
        FaultEffect::DroppedRequests => ("dropped attempts", "at"),
        FaultEffect::DelayedRequests => (errors::SLOW_PROCESSING, "at"),
        FaultEffect::StaleData => ("stale responses", "from"),
        FaultEffect::CorruptData => (errors::CORRUPTION, "on"),
        FaultEffect::ConflictingMessages => (errors::CONFLICTING_MESSAGES, "from"),
        FaultEffect::FalseMessages => ("false messages", "from"),
        FaultEffect::ReplayedMessages => ("replayed messages", "from"),
        FaultEffect::WrongSettings => ("wrong settings in use", "on"),
        FaultEffect::ExtraLoad => {
            let open = english::count(run.current.requests.open, "request");
            return ("excess load", format!("{open} open"));
        }
    };
    let who = if nodes.is_empty() { "the clients".to_owned() } else { names(nodes, 2) };
    (name, format!("{preposition} {who}"))
}

/// Says what became of the failed requests: "timed out", "rejected" or, if they differ, "failed".
pub(crate) const fn fate(counts: Counts) -> &'static str {
    match counts.failed() {
        all if all == counts.timed_out && all > 0 => "timed out",
        all if all == counts.rejected && all > 0 => "rejected",
        _ => "failed",
    }
}

/// Describes a failure of the period whose requests are `requests`.
pub(crate) fn failure(
    run: &Assessment<'_>,
    failure: &Failure<'_>,
    requests: &Requests,
) -> Description {
    let (counts, overdue) = (requests.counts, requests.overdue);
    let slo = requests.slo.map(format_exact).unwrap_or_default();
    let details = match failure.kind {
        FailureKind::Stall(ref finding) => findings::labels(finding).into(),
        FailureKind::Violation(finding) => {
            let [mut full, short] = findings::labels(finding);
            if properties::is(finding, &[&durable::KIND]) {
                "acknowledged write lost".clone_into(&mut full);
            }
            let reads = bad_reads(counts).filter(|_| properties::is_bad_read(finding));
            match reads {
                Some(reads) => {
                    vec![
                        reads,
                        english::count(counts.stale_reads + counts.wrong_reads, "wrong read"),
                    ]
                }
                None => vec![format!("{full} at {}", when(run, finding.at)), full, short],
            }
        }
        FailureKind::ForgedReads => Vec::from_iter(bad_reads(counts)),
        FailureKind::Failed => {
            let (failed, fate) = (counts.failed(), fate(counts));
            let slow = if counts.slow > 0 {
                format!(", {} slow", english::thousands(counts.slow))
            } else {
                String::new()
            };
            let number = english::thousands(failed);
            vec![
                format!("{number} of {} {fate}{slow}", english::count(counts.total(), "request")),
                format!("{} {fate}{slow}", english::count(failed, "request")),
                format!("{number} {fate}{slow}"),
                format!("{number} {fate}"),
            ]
        }
        FailureKind::Slow if counts.slow == 0 => vec![
            format!("{} waiting for over {slo}", english::count(overdue, "request")),
            format!("{overdue} waiting over {slo}"),
        ],
        FailureKind::Slow if overdue > 0 => vec![
            format!("{} took over {slo}, {overdue} still waiting", counts.slow),
            format!("{} slow, {overdue} still waiting", counts.slow),
            format!("{} slow, {overdue} waiting", counts.slow),
        ],
        FailureKind::Slow => {
            let slow = english::count(counts.slow, "request");
            vec![
                format!("{slow} over the {slo} SLO"),
                format!("{slow} over {slo}"),
                format!("{} over {slo}", counts.slow),
            ]
        }
        FailureKind::Degraded(FailureClass::Timing) => vec!["requests slow or stuck".to_owned()],
        FailureKind::Degraded(_) => vec!["partial responses".to_owned()],
        FailureKind::MissedSlo(_) => vec!["the SLO is missed".to_owned()],
    };
    Description::new(class_title(failure.class()), details)
}

/// Names a failure class. `None` is a liveness failure.
pub(crate) fn class_title(class: Option<FailureClass>) -> &'static str {
    class.map_or("liveness failure", FailureClass::title)
}

/// Counts the incorrect reads, if there are any: `3 stale reads, 1 corrupt read`.
pub(crate) fn bad_reads(counts: Counts) -> Option<String> {
    let kinds = [(counts.stale_reads, "stale read"), (counts.wrong_reads, "corrupt read")];
    let kinds = kinds.into_iter().filter(|(count, _)| *count > 0);
    let kinds: Vec<String> = kinds.map(|(count, noun)| english::count(count, noun)).collect();
    (!kinds.is_empty()).then(|| kinds.join(", "))
}

/// Says what was noticed, as a phrase that follows the observer's name: `suspects n1`.
pub(crate) fn observation(noticed: &Noticed) -> String {
    let of = noticed.of.map_or_else(|| "a node".to_owned(), |of| of.to_string());
    match noticed.sign {
        None => format!("reports {of} unhealthy"),
        Some(Sign::Suspects) => format!("suspects {of}"),
        Some(Sign::DeclaresDead) => format!("declares {of} dead"),
        Some(Sign::HoldsEvidence) => format!("has proof against {of}"),
        Some(Sign::RoundTimedOut) => "times out a round".to_owned(),
        Some(Sign::ViewTimedOut) => "times out a view".to_owned(),
        Some(Sign::LeaseExpired) => "expires the lease".to_owned(),
        Some(Sign::LostQuorum) => "loses its quorum".to_owned(),
        Some(Sign::InDoubt) => "is in doubt".to_owned(),
        Some(Sign::MissingReply) => "misses a reply".to_owned(),
        Some(Sign::RejectsMessage) => "rejects a message".to_owned(),
        Some(Sign::SeesConflict) => "sees a conflict".to_owned(),
        Some(Sign::DetectsCorruption) => "sees a bad checksum".to_owned(),
    }
}

/// Formats how long after the fault took effect it was noticed.
pub(crate) fn delay(fault: &AssessedFault, noticed: &Noticed) -> String {
    span(noticed.at.since(fault.onset))
}
