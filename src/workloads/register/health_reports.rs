//! The register client's interaction with monitors: it reports attempts and avoids unhealthy nodes.

use super::RegisterClient;
use crate::sim::{
    Address, CallId, ClientOutbox, ClientReport, HealthMessage, Instant, Outcome, Sample,
};

/// Maximum number of unresponsive nodes reported for a request that was sent to all nodes.
const UNRESPONSIVE_MAX: usize = 64;

impl RegisterClient {
    /// Makes the client record the outcome of each attempt and send it to `monitors`. If `ejects`
    /// is set, the client avoids nodes reported as unhealthy.
    #[must_use]
    pub fn watched(mut self, monitors: Vec<Address>, ejects: bool) -> RegisterClient {
        self.monitors = Some(monitors);
        self.rotation.set_ejects(ejects);
        self
    }

    /// Selects a node for the request, and records in the trace any node that was skipped for being
    /// unhealthy.
    pub(super) fn select_node(&mut self, call: CallId, out: &mut ClientOutbox) -> Address {
        let (asked, avoided) = self.rotation.choose(out.now());
        if let Some(node) = avoided {
            out.note(ClientReport::Avoided { call, node, by: "ejection" });
        }
        asked
    }

    /// Sends the outcome and latency of an attempt at `node` to the monitors, if monitoring is
    /// enabled.
    pub(super) fn report_attempt(
        &self,
        node: Address,
        sent_at: Instant,
        answered: bool,
        out: &mut ClientOutbox,
    ) {
        let Some(monitors) = &self.monitors else { return };
        let sample = Sample { node, took: out.now().since(sent_at), answered };
        out.note(ClientReport::Saw(sample));
        for monitor in monitors {
            out.say(*monitor, HealthMessage::Saw(sample));
        }
    }

    /// Reports a node's response to the monitors. A late response to an earlier attempt of the
    /// request is not reported.
    pub(super) fn report_response(
        &self,
        from: Address,
        (call, outcome): (CallId, Outcome),
        out: &mut ClientOutbox,
    ) {
        let open = self.open.get(&call.serial);
        if let Some(open) =
            open.filter(|open| open.awaits_response && open.transmission == call.attempt)
        {
            self.report_attempt(from, open.sent_at, outcome != Outcome::Busy, out);
        }
    }

    /// Reports to the monitors which nodes did not respond to an attempt within its timeout.
    pub(super) fn report_unresponsive_nodes(&self, serial: u32, out: &mut ClientOutbox) {
        let Some(open) = self.open.get(&serial).filter(|_| self.monitors.is_some()) else { return };
        if !open.awaits_response || out.now().since(open.sent_at) < self.timeout {
            return;
        }
        if !self.is_broadcast(open.attempts_started) {
            return self.report_attempt(open.target, open.sent_at, false, out);
        }
        let responses = self.responses.get(&serial);
        let nodes = (1..=self.node_count).map(Address::Node);
        let silent =
            nodes.filter(|node| responses.is_none_or(|responses| !responses.contains_key(node)));
        for node in silent.take(UNRESPONSIVE_MAX) {
            self.report_attempt(node, open.sent_at, false, out);
        }
    }
}
