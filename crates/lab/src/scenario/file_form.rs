//! The serialized form of a scenario.
//!
//! Reading one drops the retired switches, and gives a scripted scenario its default network.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::workloads::{MonitorSpec, WorkloadSpec};
use faultlab_sim::Span;
use serde::{Deserialize, Serialize};

use super::{
    BoundsSpec, CapacitySpec, CellSpec, DiskSpec, Expectation, LatencySpec, Mechanism, NetworkSpec,
    PlannedFault, PlannedSwitch, Scenario, TopologySpec, VersionsSpec, default_duration,
    default_mechanisms, deserialize_node_count, retired_switches, slo,
};
use crate::scenario::script::PlannedLine;

/// The latency of a scripted scenario that omits `network`. It is fixed, so that the script's
/// messages arrive in the order in which they were sent.
const SCRIPT_LATENCY: LatencySpec = LatencySpec::Fixed(Span::millis(5));

/// A scenario as a file has it. The fields are documented on `Scenario`.
#[derive(Serialize, Deserialize)]
#[serde(rename = "Scenario", deny_unknown_fields, expecting = "struct Scenario")]
pub(super) struct Written {
    title: String,
    #[serde(default)]
    cell: Option<CellSpec>,
    protocol: ProtocolSpec,
    #[serde(default, deserialize_with = "deserialize_node_count")]
    nodes: u16,
    #[serde(default)]
    topology: TopologySpec,
    #[serde(default)]
    versions: Option<VersionsSpec>,
    #[serde(default, with = "optional_network")]
    network: Option<NetworkSpec>,
    #[serde(default)]
    disk: DiskSpec,
    #[serde(default)]
    service: Option<CapacitySpec>,
    #[serde(default)]
    workload: WorkloadSpec,
    #[serde(default)]
    monitors: Vec<MonitorSpec>,
    #[serde(default = "default_mechanisms")]
    mechanisms: Vec<Mechanism>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    switches: Vec<PlannedSwitch>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    script: Vec<PlannedLine>,
    #[serde(default)]
    faults: Vec<PlannedFault>,
    #[serde(default)]
    expect: Vec<Expectation>,
    #[serde(default, skip_serializing_if = "slo::Slo::is_empty")]
    slo: slo::Slo,
    #[serde(default)]
    bounds: BoundsSpec,
    #[serde(default = "default_duration")]
    until: Span,
}

/// Reads an omitted `network` as `None`, without making the field an `Option` in the file.
mod optional_network {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::NetworkSpec;

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub(crate) fn serialize<S: Serializer>(
        value: &Option<NetworkSpec>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        value.clone().unwrap_or_default().serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<NetworkSpec>, D::Error> {
        NetworkSpec::deserialize(deserializer).map(Some)
    }
}

impl From<Written> for Scenario {
    fn from(mut written: Written) -> Scenario {
        let retired_switches = retired_switches::take(&mut written.switches);
        let has_network = written.network.is_some();
        let mut scenario = Scenario {
            title: written.title,
            cell: written.cell,
            protocol: written.protocol,
            nodes: written.nodes,
            topology: written.topology,
            versions: written.versions,
            network: written.network.unwrap_or_default(),
            disk: written.disk,
            service: written.service,
            workload: written.workload,
            monitors: written.monitors,
            mechanisms: written.mechanisms,
            switches: written.switches,
            script: written.script,
            retired_switches,
            faults: written.faults,
            expect: written.expect,
            slo: written.slo,
            bounds: written.bounds,
            until: written.until,
        };
        if scenario.is_scripted() && !has_network {
            scenario.network.latency = SCRIPT_LATENCY;
        }
        scenario
    }
}

impl From<Scenario> for Written {
    fn from(scenario: Scenario) -> Written {
        Written {
            script: scenario.script,
            title: scenario.title,
            cell: scenario.cell,
            protocol: scenario.protocol,
            nodes: scenario.nodes,
            topology: scenario.topology,
            versions: scenario.versions,
            network: Some(scenario.network),
            disk: scenario.disk,
            service: scenario.service,
            workload: scenario.workload,
            monitors: scenario.monitors,
            mechanisms: scenario.mechanisms,
            switches: scenario.switches,
            faults: scenario.faults,
            expect: scenario.expect,
            slo: scenario.slo,
            bounds: scenario.bounds,
            until: scenario.until,
        }
    }
}
