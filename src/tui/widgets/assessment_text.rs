//! Describes the errors and failures in an `Assessment`, the state of a run at one moment. Every
//! view uses these words. An *error* is a wrong state inside the system, and a *failure* is one
//! that clients can see.
//!
//! Details come in several lengths, longest first, so that a view can choose one that fits.

use faultlab_lab::assessment::{
    AssessedFault, Assessment, Error, ErrorKind, Failure, FailureKind, FaultEffect, Outage,
    Requests, properties,
};
use faultlab_lab::incidents;
use faultlab_lab::session::fault_log::Noticed;
use faultlab_lab::session::request_log::Counts;
use faultlab_lab::text::durations::instant;
use faultlab_lab::text::fault_descriptions::names;
use faultlab_lab::text::findings;
use faultlab_protocols::oracles::display_names::{self, FailureClass};
use faultlab_protocols::oracles::failures::durable;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_protocols::protocols::facts::Sign;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Address, Instant, Role, Span};
use faultlab_support::english;

/// What is appended to an error or failure that has ended.
pub(crate) const OVER: &str = "now over";
/// A longer list of nodes is replaced by their number.
const NAMES_MAX: usize = 2;

/// The description of an error or failure.
#[derive(Clone, Debug)]
pub(crate) struct Description {
    /// The standard name, such as "stale leader" or "timing failure".
    pub name: String,
    /// The name with the node or key that it is about, if there is one: "stale leader: n1".
    pub title: String,
    /// Alternative wordings, longest first.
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
    let incident = incidents::of(run.session.scenario());
    incident.map_or_else(|| instant(at), |incident| format!("{} UTC", incident.time_of_day(at)))
}

/// Describes an error. If it is over, its details say so.
pub(crate) fn error(run: &Assessment<'_>, error: &Error<'_>) -> Description {
    let mut text = match &error.kind {
        ErrorKind::Found { finding, ended } => {
            return describe_finding(run, finding, *ended, error.is_over);
        }
        ErrorKind::Outage(outage) => describe_outage(run, outage),
        ErrorKind::Backlog { node, queued } => {
            Description::new(display_names::BACKLOG, [format!("{queued} messages at {node}")])
        }
        ErrorKind::LostState(nodes, _) => {
            Description::new("lost disk state", [format!("at {}", names(nodes, NAMES_MAX))])
        }
        ErrorKind::Direct(effect, nodes, _) => describe_effect(run, *effect, nodes),
        ErrorKind::TwoCopies(nodes, _) => {
            Description::new("two copies of a node", [names(nodes, NAMES_MAX)])
        }
        ErrorKind::Unidentified => Description::new("not identified", []),
    };
    if error.is_over {
        text.details = vec![OVER.to_owned()];
    }
    text
}

/// Describes an error that an oracle, the checker of one property, has found.
fn describe_finding(
    run: &Assessment<'_>,
    finding: &Finding,
    ended: Option<Instant>,
    is_over: bool,
) -> Description {
    let at = when(run, finding.at);
    let age = run.ago(finding.at);
    let detail = match ended {
        Some(end) => format!("for {}, {OVER}", format_duration(end.since(finding.at))),
        None if is_over => format!("at {at}, {OVER}"),
        // A breach of a safety invariant is given a time, and other findings a duration.
        None if finding.grade == Severity::Breach => format!("at {at}"),
        None if age < Span::millis(1) => "just began".to_owned(),
        None => format!("for {} so far", format_duration(age)),
    };
    let mut details = vec![detail];
    if is_over {
        details.push(OVER.to_owned());
    }
    let labels = findings::labels(finding);
    Description { name: labels.short, title: labels.long, details }
}

/// Says how many voters are running and how many are needed, if the protocol has a quorum.
pub(crate) fn voters(run: &Assessment<'_>) -> Vec<String> {
    let Some(voting) = &run.cluster.voting else { return Vec::new() };
    let running = voting.running;
    let needed = voting.needed;
    vec![
        format!("{running} of {} running, {needed} needed", voting.voters.len()),
        format!("{running} running, {needed} needed"),
    ]
}

fn describe_outage(run: &Assessment<'_>, outage: &Outage) -> Description {
    let running = [format!("{} of {} running", run.cluster.running, run.cluster.desired)];
    match outage {
        Outage::Total => Description::new("all nodes down", running),
        Outage::QuorumLost => Description::new("quorum lost", voters(run)),
        Outage::Service(name) => Description::new("service down", [name.clone()]),
        Outage::Coordinator(node) => {
            let terminology = &run.session.scenario().protocol.entry().terminology;
            let role = terminology.role(Role::Coordinator);
            Description::new(format!("{role} down"), [node.to_string()])
        }
        Outage::Required(nodes) => {
            let noun = english::noun(nodes.len(), "required node");
            Description::new(format!("{noun} down"), voters(run))
        }
        Outage::FailedRounds => Description::new("timed-out rounds", running),
        Outage::ReducedRedundancy => Description::new("reduced redundancy", running),
        Outage::Nodes(nodes) => {
            let noun = english::noun(nodes.len(), "node");
            Description::new(format!("{noun} down"), running)
        }
    }
}

/// Describes the error that is a fault's direct effect on some nodes.
fn describe_effect(run: &Assessment<'_>, effect: FaultEffect, nodes: &[Address]) -> Description {
    let (name, preposition) = match effect {
        FaultEffect::NodesDown => ("crashed process", "on"),
        FaultEffect::Paused => ("unprocessed messages", "at"),
        FaultEffect::LostOutbound => ("lost messages", "sent by"),
        FaultEffect::LostInbound => ("lost messages", "sent to"),
        FaultEffect::LostBothWays => ("lost messages", "to and from"),
        FaultEffect::DelayedMessages => (display_names::DELAYED_MESSAGE, "from"),
        FaultEffect::WrongClock => (display_names::CLOCK_SKEW, "on"),
        FaultEffect::PendingWrites => (display_names::BLOCKED_ON_DISK, "on"),
        FaultEffect::UnsyncedWrites => ("writes not durable", "on"),
        // `flow` is set if the scenario is a graph of services.
        FaultEffect::DroppedRequests if run.flow.is_some() => ("failed requests", "at"),
        FaultEffect::DroppedRequests => ("dropped attempts", "at"),
        FaultEffect::DelayedRequests => (display_names::SLOW_PROCESSING, "at"),
        FaultEffect::StaleData => ("stale responses", "from"),
        FaultEffect::CorruptData => (display_names::CORRUPTION, "on"),
        FaultEffect::ConflictingMessages => (display_names::CONFLICTING_MESSAGES, "from"),
        FaultEffect::FalseMessages => ("false messages", "from"),
        FaultEffect::ReplayedMessages => ("replayed messages", "from"),
        FaultEffect::WrongSettings => ("wrong settings in use", "on"),
        FaultEffect::ExtraLoad => {
            let open = english::count(run.current.requests.open, "request");
            return Description::new("excess load", [format!("{open} open")]);
        }
    };
    let affected =
        if nodes.is_empty() { "the clients".to_owned() } else { names(nodes, NAMES_MAX) };
    Description::new(name, [format!("{preposition} {affected}")])
}

/// Says what became of the failed requests: "timed out", "rejected" or, if they differ, "failed".
pub(crate) const fn failure_word(counts: Counts) -> &'static str {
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
    let details = match failure.kind {
        FailureKind::Stall(ref finding) => {
            let labels = findings::labels(finding);
            vec![labels.long, labels.short]
        }
        FailureKind::Violation(finding) => violation_details(run, finding, requests.counts),
        FailureKind::ForgedReads => Vec::from_iter(bad_reads(requests.counts)),
        FailureKind::Failed => failed_request_details(requests.counts),
        FailureKind::Slow => slow_request_details(requests),
        FailureKind::Degraded(FailureClass::Timing) => vec!["requests slow or stuck".to_owned()],
        FailureKind::Degraded(_) => vec!["partial responses".to_owned()],
        FailureKind::MissedSlo(_) => vec!["the SLO is missed".to_owned()],
    };
    Description::new(class_title(failure.class()), details)
}

/// Words a violated guarantee. For incorrect reads it counts them, and otherwise it names the
/// violation: with its time, without it, and in short.
fn violation_details(run: &Assessment<'_>, finding: &Finding, counts: Counts) -> Vec<String> {
    if properties::is_bad_read(finding)
        && let Some(reads) = bad_reads(counts)
    {
        return vec![reads, english::count(counts.stale_reads + counts.wrong_reads, "wrong read")];
    }

    let findings::ViolationLabels { long: mut full, short } = findings::labels(finding);
    if properties::is(finding, &[&durable::KIND]) {
        "acknowledged write lost".clone_into(&mut full);
    }
    vec![format!("{full} at {}", when(run, finding.at)), full, short]
}

fn failed_request_details(counts: Counts) -> Vec<String> {
    let outcome = failure_word(counts);
    let failed = english::thousands(counts.failed());
    let slow = match counts.slow {
        0 => String::new(),
        count => format!(", {} slow", english::thousands(count)),
    };
    vec![
        format!("{failed} of {} {outcome}{slow}", english::count(counts.total(), "request")),
        format!("{} {outcome}{slow}", english::count(counts.failed(), "request")),
        format!("{failed} {outcome}{slow}"),
        format!("{failed} {outcome}"),
    ]
}

/// Counts the requests that took longer than the SLO, and those that are overdue and still waiting.
fn slow_request_details(requests: &Requests) -> Vec<String> {
    let slow = requests.counts.slow;
    let overdue = requests.overdue;
    let slo = requests.slo.map_or_default(format_exact);
    if slow == 0 {
        vec![
            format!("{} waiting for over {slo}", english::count(overdue, "request")),
            format!("{overdue} waiting over {slo}"),
        ]
    } else if overdue > 0 {
        vec![
            format!("{slow} took over {slo}, {overdue} still waiting"),
            format!("{slow} slow, {overdue} still waiting"),
            format!("{slow} slow, {overdue} waiting"),
        ]
    } else {
        let slow_requests = english::count(slow, "request");
        vec![
            format!("{slow_requests} over the {slo} SLO"),
            format!("{slow_requests} over {slo}"),
            format!("{slow} over {slo}"),
        ]
    }
}

/// Names a failure class. `None` is a liveness failure.
pub(crate) fn class_title(class: Option<FailureClass>) -> &'static str {
    class.map_or("liveness failure", FailureClass::title)
}

/// Counts the incorrect reads, if there are any: `3 stale reads, 1 corrupt read`.
pub(crate) fn bad_reads(counts: Counts) -> Option<String> {
    let mut parts = Vec::new();
    if counts.stale_reads > 0 {
        parts.push(english::count(counts.stale_reads, "stale read"));
    }
    if counts.wrong_reads > 0 {
        parts.push(english::count(counts.wrong_reads, "corrupt read"));
    }
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// Says what was noticed, as a phrase that follows the observer's name: `suspects n1`.
pub(crate) fn observation(noticed: &Noticed) -> String {
    let suspect = noticed.of.map_or_else(|| "a node".to_owned(), |node| node.to_string());
    match noticed.sign {
        None => format!("reports {suspect} unhealthy"),
        Some(Sign::Suspects) => format!("suspects {suspect}"),
        Some(Sign::DeclaresDead) => format!("declares {suspect} dead"),
        Some(Sign::HoldsEvidence) => format!("has proof against {suspect}"),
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
    format_duration(noticed.at.since(fault.onset))
}
