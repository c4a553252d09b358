//! The register client's use of its circuit breaker.
//!
//! Each *transmission* of a request (its first send, a retry or a followed redirect) needs a permit
//! from the breaker. A request holds at most one. It returns the permit with the transmission's
//! result, or else as abandoned when the request is sent again or closed.

use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::{Address, CallId, ClientOutbox, ClientReport, Instant};

use super::RegisterClient;
use crate::mechanisms::circuit_breaker::{Ending, Permit};
use crate::workloads::endpoint_selection::next_node;

impl RegisterClient {
    /// Gets a permit for transmission `call`, and stores it in the request. Returns the node to
    /// send to: the first, starting at `preferred`, that the circuit breaker allows. An attempt
    /// that is broadcast to all nodes bypasses the breaker. `attempts` is the number started so
    /// far.
    pub(super) fn acquire_permit(
        &mut self,
        preferred: Address,
        attempts: u16,
        call: CallId,
        out: &mut ClientOutbox,
    ) -> Option<Address> {
        // Give up the previous transmission's permit, if it is still held.
        self.return_permit(call.serial, Ending::Abandoned, out);
        if self.is_broadcast(attempts) {
            return Some(preferred);
        }

        let permit = self.first_permit(preferred, out.now())?;
        self.open.get_mut(&call.serial)?.permit = Some(permit);
        if permit.node != preferred {
            self.rotation.divert(preferred, permit.node);
            out.note(ClientReport::Avoided { call, node: preferred, by: "circuit breaker" });
        }
        if permit.is_trial {
            self.note_circuit(permit.node, call, Circuit::HalfOpen, out);
        }
        Some(permit.node)
    }

    /// Asks the breaker for each node in turn, starting at `node`, until it grants a permit.
    fn first_permit(&mut self, mut node: Address, now: Instant) -> Option<Permit> {
        for _ in 0..self.node_count.max(1) {
            if let Some(permit) = self.breaker.admit(node, now) {
                return Some(permit);
            }
            node = next_node(node, self.node_count);
        }
        None
    }

    /// Reports the result of transmission `call` at `node`, which may not be the latest one.
    pub(super) fn report_to_breaker(
        &mut self,
        node: Address,
        call: CallId,
        ending: Ending,
        out: &mut ClientOutbox,
    ) {
        let Some(request) = self.open.get(&call.serial) else { return };
        // The request's permit covers this result only if it is for the same transmission and the
        // same circuit. Any other result is late, such as a response that arrives after a retry was
        // sent. The breaker ignores late results.
        let circuit = self.breaker.circuit(node);
        let is_awaited = request.transmission == call.attempt
            && request.permit.is_some_and(|permit| self.breaker.circuit(permit.node) == circuit);
        if is_awaited {
            self.return_permit(call.serial, ending, out);
        }
    }

    /// Returns a request's permit to the breaker, if it has one.
    pub(super) fn return_permit(&mut self, serial: u32, ending: Ending, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&serial) else { return };
        let Some(permit) = request.permit.take() else { return };
        let call = CallId { client: self.me, serial, attempt: request.transmission };
        if let Some(state) = self.breaker.finish(permit, ending, out.now()) {
            self.note_circuit(permit.node, call, state, out);
        }
    }

    /// Records in the trace that the circuit for `node` has changed state.
    fn note_circuit(&self, node: Address, call: CallId, state: Circuit, out: &mut ClientOutbox) {
        out.note(ClientReport::Circuit { call, node: self.breaker.circuit(node), state });
    }
}
