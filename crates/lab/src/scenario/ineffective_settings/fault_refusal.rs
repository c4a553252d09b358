//! The reasons for which the lab refuses to inject a fault.
//!
//! A fault is refused if there is nothing for it to act on. A fault that can take effect later,
//! such as a lost fsync before the next crash, is injected as a latent fault.
//!
//! `refusal` checks a fault before it is injected, and considers the current state of the run.
//! `missing_effect` explains in a report why an injected fault did nothing, from the scenario
//! alone. A protocol's `Facts` are its fixed traits, such as whether it uses a disk.

use faultlab_protocols::faults::{self, Change, Effect, FaultSpec, Target};
use faultlab_protocols::protocols::facts::Facts;
use faultlab_protocols::workloads::Probe;
use faultlab_sim::{LieKind, NodeSnapshot, WorldSnapshot};

use super::service_graph;
use crate::scenario::{Scenario, build_simulation, resolve_service_graph};

impl Scenario {
    /// Explains why `fault` can have no effect in any run of this scenario, if that is so.
    pub fn missing_effect(&self, fault: &FaultSpec) -> Option<String> {
        let resolved = resolve_service_graph::resolve_targets(self, fault);
        let fault = resolved.inner();
        if let Some(graph) = self.service_graph() {
            let advice = service_graph::fault_warning(&graph, fault)?;
            return Some(format!("In this model, {}.", advice.reason));
        }
        let reason =
            self.client_refusal(fault).or(missing_in_protocol(fault, self.protocol.facts()));
        reason.map(str::to_owned)
    }

    /// Returns why `fault` cannot act in a run that is in the state `snapshot`, as a sentence for
    /// the user. `is_custom` says that a custom protocol runs instead of the scenario's.
    pub(crate) fn refusal(
        &self,
        fault: &FaultSpec,
        snapshot: &WorldSnapshot,
        is_custom: bool,
    ) -> Option<String> {
        if let Some(reason) = self.topology_refusal(fault).or_else(|| already_down(fault, snapshot))
        {
            return Some(reason);
        }
        if let Err(error) = faults::check(fault, self.nodes) {
            return Some(format!("{}; expected {}", error.message, error.expected));
        }
        if let Some(graph) = self.service_graph() {
            let fault = resolve_service_graph::resolve_targets(self, fault);
            let advice = service_graph::fault_warning(&graph, &fault)?;
            return Some(format!("This fault would have no effect, because {}.", advice.reason));
        }
        if let Some(reason) = self.client_refusal(fault) {
            return Some(reason.to_owned());
        }
        // The remaining checks describe the scenario's protocol, which is not the one that runs.
        if is_custom {
            return None;
        }
        protocol_refusal(fault, self.protocol.facts(), snapshot).map(str::to_owned)
    }

    fn topology_refusal(&self, fault: &FaultSpec) -> Option<String> {
        let FaultSpec::Correlated { domain, effect: Effect::CutOff, .. } = fault else {
            return None;
        };
        self.is_one(*domain).then(|| {
            let domain = domain.name();
            format!("All nodes are in one {domain}, so there is nothing to partition it from.")
        })
    }

    /// Returns why a fault that acts on client requests has no effect, if the run has no clients.
    fn client_refusal(&self, fault: &FaultSpec) -> Option<&'static str> {
        if self.clients() > 0 {
            return None;
        }
        // Unlike a ping, these probes take the path of a client request.
        let sends_requests = |probe| matches!(probe, Probe::Deep | Probe::Synthetic);
        let is_probed = self.monitors.iter().any(|monitor| sends_requests(monitor.probe));
        match fault {
            FaultSpec::Surge { .. } | FaultSpec::Burst { .. } => {
                Some("This run has no clients, so there is no load to increase.")
            }
            FaultSpec::Gray { .. } | FaultSpec::GrayContent { .. } if is_probed => None,
            FaultSpec::Gray { .. } | FaultSpec::GrayContent { .. } | FaultSpec::GrayLink { .. } => {
                Some("This fault affects only client requests, and this run has no clients.")
            }
            _ => None,
        }
    }
}

fn already_down(fault: &FaultSpec, snapshot: &WorldSnapshot) -> Option<String> {
    let (FaultSpec::CrashStop { node: Target::Node(node) }
    | FaultSpec::CrashRecovery { node: Target::Node(node), .. }
    | FaultSpec::Pause { node: Target::Node(node), .. }
    | FaultSpec::Kill { node: Target::Node(node), .. }) = fault
    else {
        return None;
    };
    let is_down = snapshot.nodes.iter().any(|state| state.address == *node && state.is_crashed());
    is_down.then(|| format!("{node} has already crashed. Choose another node with the arrow keys."))
}

/// Returns why the protocol, in its current state, gives `fault` nothing to act on.
fn protocol_refusal(
    fault: &FaultSpec,
    facts: &Facts,
    snapshot: &WorldSnapshot,
) -> Option<&'static str> {
    let has_decided = |node: &NodeSnapshot| node.is_running() && node.status.decided > 0;
    match fault {
        // A protocol that decides only one value goes silent once all nodes know that value. These
        // faults affect only messages between nodes.
        FaultSpec::Partition { .. }
        | FaultSpec::ChannelOmission { .. }
        | FaultSpec::SlowLink { .. }
        | FaultSpec::Withhold { .. }
        | FaultSpec::Config { change: Change::DropPeers, .. }
            if facts.decides_once && snapshot.nodes.iter().all(has_decided) =>
        {
            Some("All nodes know the chosen value and send each other nothing. Rewind first.")
        }
        FaultSpec::DivergentSetting { .. }
            if build_simulation::own_switches_in(snapshot).is_empty() =>
        {
            Some("This protocol has no on/off setting that could differ between nodes.")
        }
        _ => missing_in_protocol(fault, facts),
    }
}

/// Returns why the protocol never gives `fault` anything to act on.
fn missing_in_protocol(fault: &FaultSpec, facts: &Facts) -> Option<&'static str> {
    match fault {
        FaultSpec::ClockStep { .. } if !facts.reads_clock => {
            Some("This protocol never reads the time of day, and a clock jump moves no timer.")
        }
        FaultSpec::Lie { kind: LieKind::Opposite, .. } if !facts.has_invertible_messages => {
            Some("This protocol has no votes or acks to invert.")
        }
        _ => None,
    }
}
