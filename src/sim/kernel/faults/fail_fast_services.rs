//! Services that fail fast: error responses, killed processes and restarts of hung ones.
//!
//! A lost machine is silent, so its callers time out. If only the process dies, its host resets the
//! open connections and refuses new ones, so its callers fail within a round trip.

use super::active_on_node::{ActiveProcessFault, ActiveRejection};
use crate::sim::address::Address;
use crate::sim::client::Outcome;
use crate::sim::kernel::Kernel;
use crate::sim::kernel::host::HostEvent;
use crate::sim::kernel::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::sim::model::node_runtime_state::ProcessState;
use crate::sim::protocol::service_events::{Exit, Rejection};
use crate::sim::rng::{Identity, Purpose, mix};
use crate::sim::trace::{CausalParent, Causes, DropReason, EventId, TraceSink};

impl Kernel {
    /// If an active fault makes the receiver respond to this request with an error, returns the
    /// trace event that applied that fault.
    pub(crate) fn error_fault(&self, envelope: &Envelope) -> Option<EventId> {
        let holds = &self.nodes[envelope.to.index()].faults;
        let hits = |active: &&ActiveRejection| {
            let purpose = Purpose::Fault(active.fault.0);
            active.kind == Rejection::Error
                && self.rng.hits(envelope.identity.child(9), purpose, active.rate)
        };
        holds
            .rejections
            .iter()
            .find(hits)
            .filter(|_| self.is_request(envelope))
            .map(|it| it.applied)
    }

    /// Returns whether a message is a request, either from a client or from one service to another.
    pub(crate) fn is_request(&self, envelope: &Envelope) -> bool {
        match envelope.payload {
            Payload::Request(..) => true,
            Payload::Peer(handle) => self.is_service_graph && self.program.is_request(handle),
            Payload::Response(..) | Payload::Health(_) => false,
        }
    }

    /// For a node that is down, returns whether its host is still up and so refuses connections.
    /// Returns `false` if any active fault has taken the whole machine down.
    fn refuses_connections(&self, who: Address) -> bool {
        let holds = &self.nodes[who.index()].faults;
        let refuses = |down: &ActiveProcessFault| {
            holds
                .rejections
                .iter()
                .any(|it| it.fault == down.fault && it.kind == Rejection::Refused)
        };
        !holds.rejections.is_empty()
            && holds.process_faults.iter().filter(|it| it.state == ProcessState::Down).all(refuses)
    }

    /// Drops a message addressed to a node that is down. If only the process was killed and its
    /// host is still up, the sender gets a "connection refused" response.
    pub(crate) fn drop_at_down_node(
        &mut self,
        envelope: &Envelope,
        stop: Option<EventId>,
        sink: &mut TraceSink,
    ) {
        let refuses = self.refuses_connections(envelope.to);
        let response =
            refuses.then(|| self.rejection_response(envelope, Rejection::Refused)).flatten();
        let dropped = self.drop_at_receiver(envelope, DropReason::Down, stop, sink);
        if let Some(response) = response {
            self.respond(envelope, response, &[dropped], sink);
        }
    }

    /// Creates the error or "connection refused" response to a message. Returns `None` if the
    /// message is not a request.
    pub(crate) fn rejection_response(
        &mut self,
        envelope: &Envelope,
        how: Rejection,
    ) -> Option<Payload> {
        match (envelope.payload, how) {
            (Payload::Request(call, _), Rejection::Error) => {
                Some(Payload::Response(call, Outcome::Refused))
            }
            (Payload::Request(call, _), Rejection::Refused) => {
                Some(Payload::Response(call, Outcome::CONNECTION_REFUSED))
            }
            (Payload::Peer(handle), _) => self.program.rejection(handle, how).map(Payload::Peer),
            (Payload::Response(..) | Payload::Health(_), _) => None,
        }
    }

    /// Responds to a request without involving the protocol.
    pub(crate) fn respond(
        &mut self,
        request: &Envelope,
        response: Payload,
        because: &[EventId],
        sink: &mut TraceSink,
    ) {
        let envelope = Envelope::new(request.to, request.from, response, request.identity.child(0));
        let because = || because.iter().copied().map(CausalParent::Of).collect::<Causes>();
        self.transmit(envelope, &because, sink);
    }

    /// Simulates the machine that hosts a service when the service's process changes state. If the
    /// process was killed, resets its connections. If it hangs, schedules its restart.
    pub(super) fn supervise(
        &mut self,
        who: Address,
        change: (ProcessState, ProcessState),
        event: EventId,
        sink: &mut TraceSink,
    ) {
        match change {
            (ProcessState::Up | ProcessState::Paused, ProcessState::Down)
                if self.refuses_connections(who) =>
            {
                self.reset_connections(who, Exit::Killed, event, sink);
            }
            (_, ProcessState::Paused) => {
                if let Some(limit) = self.program.hang_limit(self.public_address(who)) {
                    self.queue
                        .push(self.now + limit, PendingEvent::KillHung { node: who, since: event });
                }
            }
            _ => {}
        }
    }

    fn reset_connections(&mut self, who: Address, why: Exit, cause: EventId, sink: &mut TraceSink) {
        let identity = Identity(mix(self.now.0)).child(who.index() as u64);
        self.step_node(who, &HostEvent::Exit(why), (cause, identity), None, sink);
        let unread = self.nodes[who.index()].inbox.iter().filter_map(|pending| match pending {
            PendingEvent::Deliver(envelope) => Some(envelope.clone()),
            _ => None,
        });
        for envelope in unread.collect::<Vec<_>>() {
            if let Some(response) = self.rejection_response(&envelope, Rejection::Refused) {
                self.respond(&envelope, response, &[envelope.sent, cause], sink);
            }
        }
    }

    /// Restarts a hung service instance, which ends the hang. `since` is the trace event at which
    /// the hang began. Does nothing if that hang has already ended.
    pub(crate) fn kill_hung(&mut self, who: Address, since: EventId, sink: &mut TraceSink) {
        let node = &self.nodes[who.index()];
        let still_hangs = node.process_state == ProcessState::Paused
            && node.impaired_since.is_some_and(|(_, id)| id == since);
        let Some(active) = node.faults.process_faults.first().copied().filter(|_| still_hangs)
        else {
            return;
        };
        self.count_event(active.fault.into());
        self.reset_connections(who, Exit::Hung, since, sink);
        let down = ActiveProcessFault { state: ProcessState::Down, ..active };
        self.nodes[who.index()].faults.process_faults = vec![down];
        self.update_process_state(who, since, sink);
        self.nodes[who.index()].faults.process_faults.clear();
        self.update_process_state(who, since, sink);
        self.refresh_impaired();
    }
}
