//! Decides which causes of a trace record the backward search follows, and which are indirect.
//!
//! A *direct* cause is something that happened or was prevented, such as a dropped message. An
//! *indirect* cause only set the conditions, such as what started a timer or delayed a message.
//!
//! A record lists its causes in `because`. The first is the event that it continues: the send of a
//! delivered or dropped message, or the event that started a timer. The others influenced it.
//!
//! In the trace, `Fired` is a timer's expiry, `Saved` a disk write, `Noted` an event that a
//! protocol reports, and `StateChanged` a crash, pause, restart or resumption.

use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::{
    Address, CausalParent, DiskFault, DropReason, EventId, EventKind, FaultPrimitive, Instant,
    ProcessState, ProtocolEvent, Record, Span,
};
use smallvec::SmallVec;

use super::index::{Index, Memory, applied_primitive, first_cause};

/// A link from a record to one of its causes.
#[derive(Clone, Copy)]
pub(super) struct Edge {
    pub cause: EventId,
    pub is_indirect: bool,
}

impl Edge {
    pub(crate) const fn direct(cause: EventId) -> Edge {
        Edge { cause, is_indirect: false }
    }

    pub(crate) const fn indirect(cause: EventId) -> Edge {
        Edge { cause, is_indirect: true }
    }
}

pub(super) type Edges = SmallVec<Edge, 8>;

/// The records of a trace, with their index.
#[derive(Clone, Copy)]
pub(super) struct CausalGraph<'a> {
    pub memory: &'a dyn Memory,
    pub index: &'a Index,
}

impl<'a> CausalGraph<'a> {
    pub(crate) fn record(self, id: EventId) -> Option<&'a Record> {
        self.memory.record(id)
    }

    /// Returns whether a delay or an interruption is long enough to be blamed on a fault.
    pub(crate) fn exceeds_normal_latency(self, duration: Span) -> bool {
        duration > self.index.normal_latency_max
    }

    /// Returns the edges that the search follows from `record`.
    pub(crate) fn causes_of(self, record: &Record) -> Edges {
        let mut edges = Edges::new();
        match &record.what {
            EventKind::Fired { timer } => self.add_timer_causes(record, timer, &mut edges),
            EventKind::Delivered { .. } => self.add_delivery_causes(record, &mut edges),
            EventKind::Dropped { why: reason, .. } => {
                self.add_drop_causes(record, *reason, &mut edges);
            }
            EventKind::Saved { .. } => match self.event_before_disk_write(record) {
                Some(event) => edges.push(Edge::direct(event)),
                None => edges.extend(recorded_causes(record).map(Edge::direct)),
            },
            EventKind::Sent { .. } | EventKind::Noted(_) => {
                self.add_action_causes(record, &mut edges);
            }
            _ => edges.extend(recorded_causes(record).map(Edge::direct)),
        }
        if let Some(pause) = self.intervening_pause(record) {
            edges.push(Edge::direct(pause));
        }
        edges
    }

    /// Adds the send as a direct cause. If the message was late, also adds what delayed it as
    /// indirect causes, except for a pause that was too brief to matter.
    fn add_delivery_causes(self, delivery: &Record, edges: &mut Edges) {
        let Some(send) = first_cause(delivery) else { return };
        edges.push(Edge::direct(send));
        if !self.index.is_late(self.memory, delivery) {
            return;
        }
        for cause in recorded_causes(delivery).skip(1) {
            let is_brief_pause = self
                .process_state_change(cause)
                .is_some_and(|pause| !self.exceeds_normal_latency(delivery.at.since(pause.at)));
            if !is_brief_pause {
                edges.push(Edge::indirect(cause));
            }
        }
    }

    /// Adds the send as an indirect cause, and whatever dropped the message.
    fn add_drop_causes(self, drop: &Record, reason: DropReason, edges: &mut Edges) {
        let Some(send) = first_cause(drop) else { return };
        edges.push(Edge::indirect(send));
        // Whatever made the message drop is a direct cause. The exception is a process pause that
        // made the recipient's inbox overflow, which counts as indirect.
        for cause in recorded_causes(drop).skip(1) {
            let is_indirect =
                reason == DropReason::Overflow && self.process_state_change(cause).is_some();
            edges.push(Edge { cause, is_indirect });
        }
    }

    /// Returns the protocol event that a node reported immediately before a disk write, in the same
    /// step. That event is treated as the write's only cause.
    fn event_before_disk_write(self, write: &Record) -> Option<EventId> {
        let previous = self.record(EventId(write.id.0.checked_sub(1)?))?;
        let is_protocol_event = matches!(previous.what, EventKind::Noted(ProtocolEvent::Other(..)));
        let is_same_step =
            previous.who == write.who && previous.because.first() == write.because.first();
        (is_protocol_event && is_same_step).then_some(previous.id)
    }

    /// Adds the causes of a send or a protocol event.
    fn add_action_causes(self, action: &Record, edges: &mut Edges) {
        // If the node learned of a suspicion from another node, treat the original suspicion as the
        // direct cause, and the message that carried it as indirect.
        let original_suspicion = self.original_suspicion(action);
        if let Some(suspicion) = original_suspicion {
            edges.push(Edge::direct(suspicion));
        }
        if let Some(cause) = first_cause(action) {
            edges.push(Edge { cause, is_indirect: original_suspicion.is_some() });
        }

        // Of the record's remaining causes, follow only two kinds. One is a fault, which may have
        // made the node send early. The other is a dependency's report that it is impaired, which
        // explains why this node is impaired too.
        for id in recorded_causes(action).skip(1) {
            let Some(cause) = self.record(id) else { continue };
            if applied_primitive(cause).is_some() || reports_impairment(cause) {
                edges.push(Edge::direct(id));
            }
        }

        // The node's latest role change or suspicion, and its latest restart, set the conditions.
        let Some(node) = action.who else { return };
        for table in [&self.index.role_changes_and_suspicions, &self.index.restarts] {
            if let Some(latest) = Index::last_before(table, node, action.id) {
                edges.push(Edge::indirect(latest));
            }
        }
    }

    /// If a node learned of a suspicion from others, returns the record of the original suspicion.
    fn original_suspicion(self, suspicion: &Record) -> Option<EventId> {
        let EventKind::Noted(ProtocolEvent::Suspects(_)) = suspicion.what else { return None };
        let delivery = self.record(first_cause(suspicion)?)?;
        let EventKind::Delivered { from: sender, .. } = delivery.what else { return None };
        let send = first_cause(delivery)?;

        // Find the sender's own suspicion of the same node, which it may in turn have learned.
        let table = &self.index.role_changes_and_suspicions;
        let ids = Index::recent(table, sender, self.memory, (Instant::ZERO, send));
        let at_sender =
            ids.filter_map(|id| self.record(id)).find(|record| record.what == suspicion.what)?;
        Some(self.original_suspicion(at_sender).unwrap_or(at_sender.id))
    }

    /// Returns the record of a process pause between `record` (a send or disk sync) and its cause.
    /// After such a pause, the node acts on stale information.
    fn intervening_pause(self, record: &Record) -> Option<EventId> {
        if !matches!(record.what, EventKind::Synced { .. } | EventKind::Sent { .. }) {
            return None;
        }
        let cause = self.record(first_cause(record)?)?;
        if !self.exceeds_normal_latency(record.at.since(cause.at)) {
            return None;
        }
        let node = record.who?;
        let table = &self.index.process_state_changes;
        let mut changes = Index::recent(table, node, self.memory, (cause.at, record.id));
        changes.find(|id| {
            self.record(*id).is_some_and(|change| {
                matches!(change.what, EventKind::StateChanged(ProcessState::Paused))
            })
        })
    }

    /// Adds the causes of a timer's expiry: the event that started the timer, and the dropped
    /// messages or stopped nodes that let it expire.
    fn add_timer_causes(self, expiry: &Record, timer: &str, edges: &mut Edges) {
        // The event that started the timer is an indirect cause. A retry timer is the exception: it
        // was started by the failed attempt, which is a direct cause.
        let Some(start_id) = first_cause(expiry) else { return };
        let is_retry = TimerPurpose::of(timer) == Some(TimerPurpose::Retry);
        edges.push(Edge { cause: start_id, is_indirect: !is_retry });

        let start = self.record(start_id);
        let wait = start.map_or(Span::ZERO, |start| expiry.at.since(start.at));
        let stopped_recipient = start.and_then(|start| self.stopped_recipient(start, expiry));
        for parent in expiry.because.iter().skip(1) {
            let Some(cause) = self.record(parent.id()) else { continue };
            if self.is_impairment_after_loss(cause, expiry) {
                continue;
            }
            // `Of` is something that moved the timer. `LackOf` may have kept away a message that
            // would have prevented the timeout.
            let edge = match parent {
                CausalParent::Of(_) => self.timer_shift_edge(cause, expiry),
                CausalParent::LackOf(_) => self.missing_message_edge(cause, expiry, wait),
            };
            let Some(edge) = edge else { continue };
            // If a client timed out on n1 while n1 was down, a crash of n2 is not a direct cause.
            let is_unrelated_stop = stopped_recipient
                .is_some_and(|recipient| is_state_change_of_other_node(cause, recipient));
            edges.push(if is_unrelated_stop { Edge::indirect(edge.cause) } else { edge });
        }
    }

    /// Returns the node that a timed-out client had contacted, if that node was paused or down.
    /// `start` is the event that started the timer.
    fn stopped_recipient(self, start: &Record, expiry: &Record) -> Option<Address> {
        let Some(client @ Address::Client(_)) = expiry.who else { return None };
        // The records of one handler follow it directly, so scan on from `start` for the send.
        let mut effects_of_start =
            (start.id.0 + 1..).map_while(|id| self.record(EventId(id))).take_while(|record| {
                record.who == Some(client) && first_cause(record) == Some(start.id)
            });
        let recipient = effects_of_start.find_map(|record| match record.what {
            EventKind::Sent { to, .. } => Some(to),
            _ => None,
        })?;
        let is_stopped = self.index.stopped(self.memory, recipient, expiry.at).is_some();
        is_stopped.then_some(recipient)
    }

    /// Returns whether `cause` is a node's impairment that began after a message to that node was
    /// lost. The lost message already explains the missing reply, so the impairment is not blamed
    /// for the timeout.
    fn is_impairment_after_loss(self, cause: &Record, expiry: &Record) -> bool {
        reports_impairment(cause)
            && recorded_causes(expiry).skip(1).filter_map(|id| self.record(id)).any(|other| {
                matches!(other.what, EventKind::Dropped { .. })
                    && other.who == cause.who
                    && other.id < cause.id
            })
    }

    /// Classifies a pause, slowdown or clock skew that shifted a timer. Returns `None` if it is
    /// irrelevant.
    fn timer_shift_edge(self, cause: &Record, expiry: &Record) -> Option<Edge> {
        // A load surge is a direct cause, because it generated the request that this timer belongs
        // to.
        if let Some(FaultPrimitive::Surge { .. }) = applied_primitive(cause) {
            return Some(Edge::direct(cause.id));
        }
        let is_brief_pause = matches!(cause.what, EventKind::StateChanged(_))
            && !self.exceeds_normal_latency(expiry.at.since(cause.at));
        (!is_brief_pause).then_some(Edge::indirect(cause.id))
    }

    /// Classifies a cause that may have kept an awaited message from arriving. `wait` is how long
    /// the timer ran. Returns `None` if the cause is irrelevant.
    fn missing_message_edge(self, cause: &Record, expiry: &Record, wait: Span) -> Option<Edge> {
        let is_indirect = match cause.what {
            EventKind::Dropped { .. } => false,
            EventKind::StateChanged(process_state) => {
                let downtime = expiry.at.since(cause.at).min(wait);
                if process_state == ProcessState::Paused && !self.exceeds_normal_latency(downtime) {
                    return None;
                }
                // A stopped node is a direct cause if it missed at least half of the wait.
                downtime.0 * 2 < wait.0
            }
            // A fault that only slows things down is indirect, and anything else is direct.
            _ => applied_primitive(cause).is_some_and(is_slowdown),
        };
        Some(Edge { cause: cause.id, is_indirect })
    }

    /// Returns record `id` if it is a crash, pause, restart or resumption.
    fn process_state_change(self, id: EventId) -> Option<&'a Record> {
        self.record(id).filter(|record| matches!(record.what, EventKind::StateChanged(_)))
    }
}

fn recorded_causes(record: &Record) -> impl Iterator<Item = EventId> {
    record.because.iter().map(|cause| cause.id())
}

const fn reports_impairment(record: &Record) -> bool {
    matches!(record.what, EventKind::Noted(ProtocolEvent::Impaired { .. }))
}

fn is_state_change_of_other_node(record: &Record, node: Address) -> bool {
    matches!(record.what, EventKind::StateChanged(_))
        && record.who.is_some_and(|other| other != node)
}

const fn is_slowdown(primitive: &FaultPrimitive) -> bool {
    matches!(
        primitive,
        FaultPrimitive::Service { .. }
            | FaultPrimitive::Link { .. }
            | FaultPrimitive::Write { fault: DiskFault::Slow(_), .. }
    )
}
