//! Services that fail fast: error responses, killed processes and restarts of hung ones.
//!
//! A lost machine is silent, so its callers time out. If only the process dies, its host resets the
//! open connections and refuses new ones, so its callers fail within a round trip.

use super::active_on_node::{ActiveProcessFault, ActiveRejection};
use crate::address::Address;
use crate::client::Outcome;
use crate::kernel::host::HostEvent;
use crate::kernel::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::kernel::{HandledEvent, Kernel, draws};
use crate::model::node_runtime_state::ProcessState;
use crate::protocol::service_events::{Exit, Rejection};
use crate::rng::{Identity, Purpose, mix};
use crate::trace::{CausalParent, Causes, DropReason, EventId, TraceSink};

impl Kernel {
    /// Responds to a request with an error, if an active fault of its receiver hits it. Returns
    /// whether it did.
    pub(crate) fn respond_with_error(
        &mut self,
        request: &Envelope,
        delivered: EventId,
        sink: &mut TraceSink,
    ) -> bool {
        let Some(applied) = self.error_fault(request) else { return false };
        let Some(response) = self.rejection_response(request, Rejection::Error) else {
            return false;
        };
        self.respond(request, response, &[delivered, applied], sink);
        true
    }

    /// If an active fault makes the receiver respond to this request with an error, returns the
    /// trace event that applied that fault.
    fn error_fault(&self, envelope: &Envelope) -> Option<EventId> {
        let hits = |active: &&ActiveRejection| {
            let key = envelope.identity.child(draws::RESPONDS_WITH_ERROR);
            active.kind == Rejection::Error
                && self.rng.hits(key, Purpose::Fault(active.fault.0), active.rate)
        };
        let active = self.nodes[envelope.to.index()].faults.rejections.iter().find(hits)?;
        self.is_request(envelope).then_some(active.applied)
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
        let faults = &self.nodes[who.index()].faults;
        if faults.rejections.is_empty() {
            return false;
        }
        // A fault that kills only the process both crashes the node and refuses its connections.
        let spares_host = |crash: &ActiveProcessFault| {
            let mut rejections = faults.rejections.iter();
            rejections
                .any(|active| active.fault == crash.fault && active.kind == Rejection::Refused)
        };
        let mut crashes =
            faults.process_faults.iter().filter(|active| active.state == ProcessState::Down);
        crashes.all(spares_host)
    }

    /// Drops a message addressed to a node that is down. If only the process was killed and its
    /// host is still up, the sender gets a "connection refused" response.
    pub(crate) fn drop_at_down_node(
        &mut self,
        envelope: &Envelope,
        crashed_by: Option<EventId>,
        sink: &mut TraceSink,
    ) {
        let response = if self.refuses_connections(envelope.to) {
            self.rejection_response(envelope, Rejection::Refused)
        } else {
            None
        };
        let dropped = self.drop_at_receiver(envelope, DropReason::Down, crashed_by, sink);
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
        let identity = request.identity.child(draws::RESPONSE);
        let envelope = Envelope::new(request.to, request.from, response, identity);
        let because = || because.iter().copied().map(CausalParent::Of).collect::<Causes>();
        self.transmit(envelope, &because, sink);
    }

    /// Simulates the machine that hosts a service when the service's process changes state. If the
    /// process was killed, resets its connections. If it hangs, schedules its restart.
    pub(super) fn supervise(
        &mut self,
        who: Address,
        before: ProcessState,
        after: ProcessState,
        event: EventId,
        sink: &mut TraceSink,
    ) {
        match (before, after) {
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

    /// Fails the requests that a dying process has accepted. The protocol handles the exit for
    /// those in progress, and the kernel refuses those that are still unread in the inbox.
    fn reset_connections(&mut self, who: Address, why: Exit, cause: EventId, sink: &mut TraceSink) {
        let identity = Identity(mix(self.now.0)).child(who.index() as u64);
        self.step_node(
            who,
            &HostEvent::Exit(why),
            HandledEvent { record: cause, identity },
            None,
            sink,
        );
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
        let still_hangs =
            node.process_state == ProcessState::Paused && node.impaired_by() == Some(since);
        if !still_hangs {
            return;
        }
        let Some(active) = node.faults.process_faults.first().copied() else { return };

        self.count_event(active.fault.into());
        self.reset_connections(who, Exit::Hung, since, sink);

        // Take the process down, and at once up again.
        let down = ActiveProcessFault { state: ProcessState::Down, ..active };
        self.nodes[who.index()].faults.process_faults = vec![down];
        self.update_process_state(who, since, sink);
        self.nodes[who.index()].faults.process_faults.clear();
        self.update_process_state(who, since, sink);
        self.refresh_impaired();
    }
}
