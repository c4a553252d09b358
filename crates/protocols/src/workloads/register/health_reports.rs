//! The register client's interaction with monitors: it reports attempts and avoids unhealthy nodes.
//!
//! Each report is a `Sample`: the node, the latency, and whether the node served the attempt.
//! Monitors use these to detect anomalies.

use faultlab_sim::{Address, CallId, ClientOutbox, ClientReport, HealthMessage, Outcome, Sample};

use super::RegisterClient;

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
        let (chosen, avoided) = self.rotation.choose(out.now());
        if let Some(node) = avoided {
            out.note(ClientReport::Avoided { call, node, by: "ejection" });
        }
        chosen
    }

    /// Sends the outcome and latency of an attempt to the monitors, if monitoring is enabled.
    fn report_attempt(&self, sample: Sample, out: &mut ClientOutbox) {
        let Some(monitors) = &self.monitors else { return };
        out.note(ClientReport::Saw(sample));
        for monitor in monitors {
            out.send_health_report(*monitor, HealthMessage::Saw(sample));
        }
    }

    /// Reports a node's response to the monitors. A late response to an earlier attempt of the
    /// request is not reported.
    pub(super) fn report_response(
        &self,
        from: Address,
        call: CallId,
        outcome: Outcome,
        out: &mut ClientOutbox,
    ) {
        if let Some(request) = self.open.get(&call.serial)
            && request.awaits_response_to(call)
        {
            let took = out.now().since(request.sent_at);
            // A rejection because of overload counts as a failure. Any other response counts as a
            // success.
            let answered = outcome != Outcome::Busy;
            self.report_attempt(Sample { node: from, took, answered }, out);
        }
    }

    /// Reports to the monitors which nodes did not respond to an attempt within its timeout.
    pub(super) fn report_unresponsive_nodes(&self, serial: u32, out: &mut ClientOutbox) {
        if self.monitors.is_none() {
            return;
        }
        let Some(request) = self.open.get(&serial) else { return };
        let took = out.now().since(request.sent_at);
        // This also runs when the whole request's deadline expires. Blame no node if the request
        // was waiting to retry, or if the attempt has not had its full timeout.
        if !request.awaits_response || took < self.timeout {
            return;
        }
        if !self.is_broadcast(request.attempts_started) {
            return self
                .report_attempt(Sample { node: request.target, took, answered: false }, out);
        }

        // The attempt went to all nodes, so report each one that has no recorded response.
        let responses = self.responses.get(&serial);
        let unresponsive = (1..=self.node_count)
            .map(Address::Node)
            .filter(|node| responses.is_none_or(|responses| !responses.contains_key(node)));
        for node in unresponsive.take(UNRESPONSIVE_MAX) {
            self.report_attempt(Sample { node, took, answered: false }, out);
        }
    }
}
