//! The register client's use of its circuit breaker.
//!
//! A request holds at most one permit. It returns it with the result of the transmission, or else
//! as abandoned when it is sent again or closed.

use super::RegisterClient;
use crate::mechanisms::circuit_breaker::Ending;
use crate::sim::client::breaker_state::Circuit;
use crate::sim::{Address, CallId, ClientOutbox, ClientReport};
use crate::workloads::endpoint_selection::next_node;

impl RegisterClient {
    /// Returns the first node, starting at `wanted`, that the circuit breaker allows. An attempt
    /// that is broadcast to all nodes bypasses the breaker.
    pub(super) fn acquire_permit(
        &mut self,
        wanted: Address,
        tried: u16,
        call: CallId,
        out: &mut ClientOutbox,
    ) -> Option<Address> {
        self.return_permit(call.serial, Ending::Abandoned, out);
        if self.is_broadcast(tried) {
            return Some(wanted);
        }
        let open = self.open.get_mut(&call.serial)?;
        let mut to = wanted;
        for _ in 0..self.node_count.max(1) {
            open.permit = self.breaker.admit(to, out.now());
            let Some(permit) = open.permit else {
                to = next_node(to, self.node_count);
                continue;
            };
            if to != wanted {
                out.note(ClientReport::Avoided { call, node: wanted, by: "circuit breaker" });
            }
            if permit.is_trial {
                self.note_circuit(to, call, Circuit::HalfOpen, out);
            }
            return Some(to);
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
        let Some(open) = self.open.get(&call.serial) else { return };
        let circuit = self.breaker.circuit(node);
        let is_awaited = open.transmission == call.attempt
            && open.permit.is_some_and(|permit| self.breaker.circuit(permit.node) == circuit);
        if is_awaited {
            self.return_permit(call.serial, ending, out);
        } else if let Some(state) = self.breaker.record_late(node, ending, out.now()) {
            self.note_circuit(node, call, state, out);
        }
    }

    /// Returns a request's permit to the breaker, if it has one.
    pub(super) fn return_permit(&mut self, serial: u32, ending: Ending, out: &mut ClientOutbox) {
        let Some(open) = self.open.get_mut(&serial) else { return };
        let Some(permit) = open.permit.take() else { return };
        let call = CallId { client: self.me, serial, attempt: open.transmission };
        if let Some(state) = self.breaker.finish(permit, ending, out.now()) {
            self.note_circuit(permit.node, call, state, out);
        }
    }

    fn note_circuit(&self, node: Address, call: CallId, state: Circuit, out: &mut ClientOutbox) {
        out.note(ClientReport::Circuit { call, node: self.breaker.circuit(node), state });
    }
}
