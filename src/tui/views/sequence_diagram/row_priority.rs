//! Row priorities, which decide which rows of the sequence diagram are collapsed first when space
//! is short.
//!
//! `message_priority` ranks a message by its purpose, which each protocol declares.
//! `local_event_priority` ranks an event at one node or client, such as a timeout or a crash.
//! `select_rows` then fills the screen, roughly from the highest priority down.

use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_protocols::protocols::message_facts::Purpose;
use faultlab_sim::client::{CALL, JUDGEMENT, PING, PONG, REPORT};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, CausalParent, ClientReport, EventId, EventKind, Instant, Outcome, ProtocolEvent,
    Record, Role, Span,
};

use super::build_rows::Message;
use super::trace_window::TraceWindow;

/// Repeated failure detector reports about one node within this interval are shown only once.
const DEDUP_WINDOW: Span = Span::secs(1);

/// The display priority of a row in the sequence diagram, lowest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// Hidden, unless the row is the selected one.
    #[default]
    Minor,
    /// Periodic traffic, such as heartbeats and pings.
    Routine,
    /// Normal work: client requests and the messages that they cause.
    Normal,
    /// A sign that a node or client has detected a problem, such as a timeout or a suspicion.
    Warning,
    /// A major state change: a fault, an election or a failure.
    Major,
}

/// Remembers which consensus decisions and failure detector reports the diagram already shows, so
/// that repeats can be hidden.
#[derive(Debug, Default)]
pub(super) struct SeenReports {
    /// The highest log index that any node has been seen to decide (commit) so far.
    highest_decided: u64,
    /// When each node was last reported as suspected, dead or trusted, keyed by (kind of report,
    /// node).
    reports: SmallMap<(&'static str, Address), Instant>,
}

impl SeenReports {
    /// Records a failure detector report about a node. Returns `priority` if it is the first of its
    /// kind about that node within `DEDUP_WINDOW`, and `Priority::Minor` if it is a repeat.
    fn record_report(
        &mut self,
        kind: &'static str,
        node: Address,
        now: Instant,
        priority: Priority,
    ) -> Priority {
        let previous = self.reports.insert((kind, node), now);
        let is_repeat = previous.is_some_and(|previous| now.since(previous) <= DEDUP_WINDOW);
        if is_repeat { Priority::Minor } else { priority }
    }
}

/// Returns the priority of a message.
pub(super) fn message_priority(message: &Message<'_>) -> Priority {
    let kind = message.detail.kind;
    let is_redirect = matches!(message.detail.answers(), Some(Outcome::Redirect(_)));
    // Hide redirects, and the traffic of health monitors: probes, reports and verdicts.
    if is_redirect || [&PING, &PONG, &REPORT, &JUDGEMENT].contains(&kind) {
        return Priority::Minor;
    }
    let is_client_request = *kind == CALL;
    if is_client_request && message.is_lost() {
        return Priority::Warning;
    }
    match message.purpose {
        Purpose::Background => Priority::Minor,
        Purpose::Heartbeat | Purpose::Ping | Purpose::Upkeep => Priority::Routine,
        Purpose::Work | Purpose::Acknowledgement => Priority::Normal,
        Purpose::Recovery => Priority::Warning,
    }
}

/// Returns the priority of a local event. Call this in trace order, because it updates `seen`.
pub(super) fn local_event_priority(
    record: &Record,
    window: &TraceWindow<'_>,
    history: &StateHistory,
    seen: &mut SeenReports,
) -> Priority {
    match &record.what {
        // A process changed its state, or a mechanism was switched on or off.
        EventKind::StateChanged(_) | EventKind::Switched { .. } => Priority::Major,
        // A fault corrupted or erased a node's state.
        EventKind::Corrupted { .. } | EventKind::Forgot { .. } => Priority::Major,
        // Show a timer only if its expiry had an effect, which is then the next record.
        EventKind::Fired { timer }
            if !is_monitor(record) && causes_next_record(record.id, window) =>
        {
            timer_priority(timer)
        }
        EventKind::Noted(event) => protocol_event_priority(event, record, window, history, seen),
        EventKind::Client(ClientReport::Abandoned { .. } | ClientReport::HealthChanged { .. }) => {
            Priority::Warning
        }
        EventKind::Client(ClientReport::Avoided { .. } | ClientReport::Circuit { .. }) => {
            Priority::Normal
        }
        _ => Priority::Minor,
    }
}

/// Returns whether a trace record comes from a health monitor. The diagram hides a monitor's probe
/// timeouts and shows its health reports instead.
const fn is_monitor(record: &Record) -> bool {
    matches!(record.who, Some(Address::Monitor(_)))
}

/// Returns the display priority of the row that shows the expiry of the timer named `timer`.
fn timer_priority(timer: &str) -> Priority {
    use faultlab_protocols::protocols::facts::TimerPurpose as P;
    match TimerPurpose::of(timer) {
        // Timers that expire in the course of normal work.
        Some(P::Step | P::PingTimeout | P::Attempt) => Priority::Normal,
        // Timers whose expiry means that an expected message, or the renewal of a lease, did not
        // come.
        Some(
            P::Election | P::Silence | P::View | P::Votes | P::Call | P::Lease | P::GrantedLease,
        ) => Priority::Warning,
        Some(P::Resend) => Priority::Routine,
        // The timers of a user's own protocol have no declared purpose.
        None if timer.ends_with("timeout") => Priority::Warning,
        Some(P::ProbePeriod | P::Heartbeat | P::Retry | P::Arrival) | None => Priority::Minor,
    }
}

/// Returns whether the trace record `id` directly caused the next record in the trace.
fn causes_next_record(id: EventId, window: &TraceWindow<'_>) -> bool {
    let next = window.index_of(id).and_then(|index| window.records.get(index + 1));
    next.is_some_and(|next| next.because.first() == Some(&CausalParent::Of(id)))
}

fn protocol_event_priority(
    event: &ProtocolEvent,
    record: &Record,
    window: &TraceWindow<'_>,
    history: &StateHistory,
    seen: &mut SeenReports,
) -> Priority {
    match event {
        ProtocolEvent::Role { role, .. } => role_change_priority(*role, record, history),
        ProtocolEvent::Suspects(node) => {
            // If a timeout caused this suspicion, hide the suspicion: the diagram already has a row
            // for the timeout.
            let follows_timeout = window.cause_of(record).is_some_and(is_warning_timeout);
            let priority = if follows_timeout { Priority::Minor } else { Priority::Warning };
            seen.record_report("suspects", *node, record.at, priority)
        }
        // The failure detector declares the node dead.
        ProtocolEvent::DeclaredDead(node) => {
            seen.record_report("buries", *node, record.at, Priority::Major)
        }
        ProtocolEvent::Trusts(node) => {
            seen.record_report("trusts", *node, record.at, Priority::Warning)
        }
        // Every node decides each log index (`slot`). Consider only the first that does.
        ProtocolEvent::Decided { slot, .. } if *slot > seen.highest_decided => {
            seen.highest_decided = *slot;
            // Give the decision its own row only if a broadcast caused it. A broadcast is drawn
            // when it is sent, too early to show the decision. A unicast is drawn on arrival, so
            // its row already shows it.
            let send = window.cause_of(record).and_then(|delivery| window.cause_of(delivery));
            let follows_broadcast = send.is_some_and(|send| is_broadcast(send, window));
            if follows_broadcast { Priority::Normal } else { Priority::Minor }
        }
        // Proof that a node is Byzantine, a change of service instances, a repair, and the start or
        // end of an overload, an exhausted connection pool or a degradation.
        ProtocolEvent::Accuses { .. }
        | ProtocolEvent::Overloaded { .. }
        | ProtocolEvent::PoolExhausted { .. }
        | ProtocolEvent::Instance(_)
        | ProtocolEvent::OverloadCleared
        | ProtocolEvent::Impaired { .. }
        | ProtocolEvent::Recovered { .. }
        | ProtocolEvent::Repairs => Priority::Major,
        _ => Priority::Minor,
    }
}

/// Returns the priority of a node's change to `role`. Only gaining or losing leadership matters.
fn role_change_priority(role: Role, record: &Record, history: &StateHistory) -> Priority {
    let was_leader =
        record.who.is_some_and(|node| history.before(node, record.id).leader_since.is_some());
    let is_leader = role.is_leader_or_primary();
    if is_leader == was_leader {
        Priority::Minor
    } else if is_leader && record.at == Instant::ZERO {
        // A node that is leader from time zero was configured as such. No election took place, so
        // do not treat it as a major event.
        Priority::Normal
    } else {
        Priority::Major
    }
}

/// Returns whether a record is the expiry of a timer whose row is a warning.
fn is_warning_timeout(record: &Record) -> bool {
    matches!(record.what, EventKind::Fired { timer } if timer_priority(timer) == Priority::Warning)
}

/// Returns whether the sender sent the same kind of message to another receiver at the same
/// instant.
fn is_broadcast(send: &Record, window: &TraceWindow<'_>) -> bool {
    let EventKind::Sent { detail: message, .. } = &send.what else { return false };
    // A broadcast's sends are consecutive in the trace, so check only the adjacent records.
    let neighbours = [send.id.0.wrapping_sub(1), send.id.0 + 1].map(EventId);
    neighbours.into_iter().filter_map(|id| window.record(id)).any(|other| {
        let is_same_kind =
            matches!(&other.what, EventKind::Sent { detail, .. } if detail.kind == message.kind);
        is_same_kind && other.who == send.who && other.at == send.at
    })
}
