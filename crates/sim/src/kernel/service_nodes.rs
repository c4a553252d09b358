//! Kernel support for nodes that are services, which have their own workers and depend on each
//! other.
//!
//! A slow replica processes events one at a time, each more slowly. A slow service still accepts
//! everything, and only its work takes longer.
//!
//! The cause of a timeout often lies not in the called service but in one of its dependencies. A
//! timeout therefore lists every stopped, slow or saturated service on the dependency path, and a
//! rerun without the fault determines which of them mattered.

use super::Kernel;
use super::host::TimerKey;
use super::schedule::pending_event::{Envelope, PendingEvent};
use crate::MessageClass;
use crate::address::Address;
use crate::client::{ClientReport, Outcome};
use crate::event_and_timer_text::DISCONNECTED;
use crate::model::node_runtime_state::ArmedTimer;
use crate::protocol::service_events::{CallEvent, InstanceEvent};
use crate::protocol::trace_events::ProtocolEvent;
use crate::rng::{Identity, mix};
use crate::time::{Instant, Span};
use crate::trace::{CausalParent, Causes, EventId, EventKind, TraceSink};

/// Maximum number of dropped messages that the trace lists as possible causes of one event. The
/// most recent are kept. The same limit applies separately to stopped or degraded services.
const MISSING_CAUSES_MAX: usize = 8;

/// Maximum number of degradations tracked per service. The oldest are kept.
const DEGRADATIONS_MAX: usize = 8;

/// A way in which a running service is degraded, such as a full queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Degradation {
    /// A queue or connection pool is exhausted.
    Saturated,
    /// An impairment that the service reports itself.
    Impaired(&'static str),
    /// The instance is starting.
    Starting,
    /// The service suspects that this dependency has failed, and has stopped calling it.
    DependencySuspected(Address),
}

/// The start or end of a degradation.
struct DegradationChange {
    degradation: Degradation,
    begins: bool,
}

impl Degradation {
    /// Returns the degradation that a protocol event reports, and whether it begins or ends.
    const fn from_event(note: &ProtocolEvent) -> Option<DegradationChange> {
        Some(match note {
            ProtocolEvent::Overloaded { .. } | ProtocolEvent::PoolExhausted { .. } => {
                DegradationChange { degradation: Degradation::Saturated, begins: true }
            }
            ProtocolEvent::OverloadCleared => {
                DegradationChange { degradation: Degradation::Saturated, begins: false }
            }
            ProtocolEvent::Impaired { by } => {
                DegradationChange { degradation: Degradation::Impaired(by), begins: true }
            }
            ProtocolEvent::Recovered { by } => {
                DegradationChange { degradation: Degradation::Impaired(by), begins: false }
            }
            ProtocolEvent::Instance(InstanceEvent::Starting) => {
                DegradationChange { degradation: Degradation::Starting, begins: true }
            }
            ProtocolEvent::Instance(InstanceEvent::Started | InstanceEvent::Standby) => {
                DegradationChange { degradation: Degradation::Starting, begins: false }
            }
            ProtocolEvent::Suspects(target) => DegradationChange {
                degradation: Degradation::DependencySuspected(*target),
                begins: true,
            },
            ProtocolEvent::Trusts(target) => DegradationChange {
                degradation: Degradation::DependencySuspected(*target),
                begins: false,
            },
            _ => return None,
        })
    }
}

/// A service's current degradations (such as a full queue), oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Degradations(Vec<ActiveDegradation>);

#[derive(Clone, Debug)]
struct ActiveDegradation {
    kind: Degradation,
    since: Instant,
    began: EventId,
}

impl Degradations {
    /// Returns the time and the trace event at which the service's oldest degradation began.
    pub(crate) fn oldest(&self) -> Option<(Instant, EventId)> {
        self.0.first().map(|active| (active.since, active.began))
    }

    /// Returns the event that took the service's network links down, if they are down.
    fn disconnected(&self) -> Option<EventId> {
        let active =
            self.0.iter().find(|active| active.kind == Degradation::Impaired(DISCONNECTED))?;
        Some(active.began)
    }

    /// Iterates over the trace events at which the service's current degradations began.
    pub(crate) fn start_events(&self) -> impl Iterator<Item = EventId> {
        self.0.iter().map(|active| active.began)
    }
}

impl Kernel {
    /// Applies slowdown faults to a service's timer of duration `wait`. Only a timer that models
    /// the processing of a request is lengthened. Returns the resulting duration and the fault
    /// event responsible, if any.
    pub(super) fn extend_work_timer(
        &self,
        me: Address,
        timer: TimerKey,
        wait: Span,
    ) -> (Span, Option<EventId>) {
        let faults = &self.nodes[me.index()].faults;
        match faults.slowdowns.last() {
            Some(slow) if self.is_service_graph && self.program.is_work_timer(timer) => {
                (faults.processing_time(wait), Some(slow.applied))
            }
            _ => (wait, None),
        }
    }

    /// If `note` reports that service `me` has become degraded, returns the possible causes: a
    /// crash or slowdown of `me` itself, and any dependency that is stopped, slow or degraded.
    /// Returns no causes for other events, or if the trace level omits messages.
    pub(super) fn degradation_causes(
        &self,
        me: Address,
        note: &ProtocolEvent,
        sink: &TraceSink,
    ) -> Causes {
        let mut causes = Causes::new();
        let begins = self.is_service_graph
            && Degradation::from_event(note).is_some_and(|change| change.begins);
        if begins && super::causality::keeps_messages(sink) {
            causes.extend(self.nodes[me.index()].impaired_by().map(CausalParent::Of));
            self.blame_dependencies(me, me, &mut causes);
        }
        causes
    }

    /// Records an event in the life of a call between services.
    pub(super) fn trace_call(
        &mut self,
        me: Address,
        event: CallEvent,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let because = || Causes::from_slice(&[CausalParent::Of(cause)]);
        self.emit(sink, Some(me), because, EventKind::Call(event));
    }

    /// Mixes the outcome of a request into the run's hash. Without this, the hash would reflect
    /// only the timing of events, and could not tell an error from a success that took equally
    /// long.
    pub(super) fn hash_outcome(&mut self, report: &ClientReport, identity: Identity) {
        // A read is hashed as its value. These numbers stand for the outcomes that have none.
        const GAVE_UP: u64 = 1;
        const READ_NOTHING: u64 = 2;

        let outcome = match *report {
            ClientReport::Abandoned { .. } => GAVE_UP,
            ClientReport::Returned { outcome: Outcome::Read(value), .. } => {
                value.unwrap_or(READ_NOTHING)
            }
            _ => return,
        };
        self.outcome_digest = mix(self.outcome_digest ^ identity.child(outcome).0);
    }

    /// Tracks the start or end of a degradation, so that callers' timeouts can be attributed to it.
    pub(super) fn track_degradation(&mut self, me: Address, note: &ProtocolEvent, id: EventId) {
        let Some(DegradationChange { degradation, begins }) = Degradation::from_event(note) else {
            return;
        };
        let node = &mut self.nodes[me.index()];
        // `impaired_since` mirrors the oldest degradation, unless an injected crash, pause or
        // slowdown has set it. Such a fault takes precedence, and must not be overwritten below.
        let is_impaired_by_fault = node.impaired_since != node.degradations.oldest();

        node.degradations.0.retain(|active| active.kind != degradation);
        let has_room = node.degradations.0.len() < DEGRADATIONS_MAX;
        // A disconnection is tracked even beyond the limit, because `link_down` needs it to drop
        // messages.
        if begins && (has_room || degradation == Degradation::Impaired(DISCONNECTED)) {
            node.degradations.0.push(ActiveDegradation {
                kind: degradation,
                since: self.now,
                began: id,
            });
        }

        if !is_impaired_by_fault {
            node.impaired_since = node.degradations.oldest();
        }
        self.refresh_impaired();
    }

    /// If the sender or receiver of a message has taken its network links down, returns the trace
    /// event that reported this. The caller must then drop the message. Returns `None` for an
    /// operator's command, which is typed at the console and so does not need the network.
    pub(super) fn link_down(&self, envelope: &Envelope) -> Option<EventId> {
        let mut ends = [envelope.from, envelope.to].into_iter().filter(|end| end.is_node());
        let since = ends.find_map(|end| self.nodes[end.index()].degradations.disconnected())?;
        (self.describe(envelope.payload).kind.nature != MessageClass::Control).then_some(since)
    }

    /// Simulates a repair by the operators: schedules all active faults to heal right after the
    /// current event. Software bugs are left active, because a repair does not fix them.
    pub(super) fn queue_repairs(&mut self) {
        let bugs: Vec<_> =
            self.node_addresses().filter_map(|node| self.bug(node)).map(|bug| bug.fault).collect();
        for fault in self.faults.keys().filter(|fault| !bugs.contains(fault)) {
            self.queue.push(self.now, PendingEvent::Heal { fault: *fault });
        }
    }

    /// Adds the causes of a service's response timeout to `causes`.
    pub(super) fn service_timeout_causes(
        &self,
        me: Address,
        timer: TimerKey,
        armed: &ArmedTimer,
        causes: &mut Causes,
    ) {
        // If the timer waits for no particular service, suspect all dependencies of `me`.
        let target = self.program.awaited(me.index(), timer).unwrap_or(me);
        let is_on_path = |who: Address| who == target || self.program.depends_on(target, who);

        // Look for lost messages that may explain the timeout. Check `me`, the service that it
        // awaits, and that service's dependencies. From each, take the latest loss since the timer
        // was armed.
        let mut losses: Vec<EventId> = Vec::new();
        for node in self.node_addresses().filter(|node| *node == me || is_on_path(*node)) {
            let missed = self.nodes[node.index()].missed_messages.iter().rev();
            let mut since_armed = missed.take_while(|loss| loss.at >= armed.armed_at);
            if let Some(loss) = since_armed.find(|loss| is_on_path(loss.peer)) {
                losses.push(loss.id);
            }
        }
        losses.sort_by_key(|id| std::cmp::Reverse(*id));
        losses.dedup();
        causes.extend(losses.into_iter().take(MISSING_CAUSES_MAX).map(CausalParent::LackOf));

        self.blame_dependencies(me, target, causes);
    }

    /// Adds to `causes` the events that stopped, slowed or saturated `target` and its dependencies.
    fn blame_dependencies(&self, me: Address, target: Address, causes: &mut Causes) {
        let is_on_path = |who: Address| who == target || self.program.depends_on(target, who);
        let suspects = self.impaired_nodes.iter().filter(|peer| **peer != me && is_on_path(**peer));
        let impairments = suspects.filter_map(|peer| self.nodes[peer.index()].impaired_by());
        causes.extend(impairments.take(MISSING_CAUSES_MAX).map(CausalParent::LackOf));
    }
}
