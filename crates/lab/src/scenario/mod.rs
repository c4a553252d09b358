//! The scenario file format, which defines everything about a run except its seed.
//!
//! A scenario names a protocol, or a *service graph*: a set of services that call each other. It
//! sets up the nodes, the network and the clients, and schedules faults. *Oracles* check properties
//! of the run, such as agreement, and `expect` lists the verdicts that they should reach.
//!
//! `read_scenario` parses and validates a file, and `build_simulation` turns the result into a run.

pub mod build_simulation;
pub mod builtin;
pub(crate) mod custom_protocol;
mod default_bound;
pub mod expectations;
mod file_form;
pub(crate) mod file_with_what_ifs;
pub(crate) mod headless_run;
pub(crate) mod ids;
pub mod ineffective_settings;
pub mod mitigations;
pub mod overrides;
pub mod resolve_service_graph;
mod retired_switches;
pub mod revisions;
pub mod script;
pub mod setting_path;
pub mod slo;
pub mod suggested_overrides;
pub mod switch_overrides;
pub mod validate;
mod validate_topology;
mod voting_members;

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::Severity;
use faultlab_protocols::oracles::client_harm::HarmLog;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::common::fault_bounds::{self, Bound};
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::Characteristics;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_protocols::workloads::{MonitorSpec, WorkloadSpec};
use faultlab_sim::{Address, CrashDurability, Rate, Span, SpanRange};
use serde::{Deserialize, Deserializer, Serialize, de};
use validate::NODES_MAX;

use super::parse;
use super::parse::{Problem, Report};

/// The definition of a run. The same scenario, seed and inputs always give a byte-identical run.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "file_form::Written", into = "file_form::Written")]
pub struct Scenario {
    /// One-line description.
    pub title: String,
    /// The scenario's cell in the `faultlab matrix` table (protocols by failure class), if it has
    /// one.
    pub cell: Option<CellSpec>,
    /// The protocol and its settings.
    pub protocol: ProtocolSpec,
    /// Number of nodes, 1 to 1,000. For a service graph it is the total number of instances, and
    /// the file may omit it.
    pub nodes: u16,
    /// Placement of the nodes in regions, zones and racks.
    pub topology: TopologySpec,
    /// Software versions of the nodes. Defaults to those in `topology`.
    pub versions: Option<VersionsSpec>,
    /// Network latency and reliability.
    pub network: NetworkSpec,
    /// Disk latency and durability.
    pub disk: DiskSpec,
    /// Service times and queue capacity of the nodes. If omitted, processing takes no time.
    pub service: Option<CapacitySpec>,
    /// The clients and their requests.
    pub workload: WorkloadSpec,
    /// External monitors that check the nodes' health.
    pub monitors: Vec<MonitorSpec>,
    /// The fault-tolerance mechanisms that are enabled. Any that are not listed are disabled.
    pub mechanisms: Vec<Mechanism>,
    /// Scheduled feature toggle changes: `[(at: "5s", switch: "retry", on: false)]`.
    pub switches: Vec<PlannedSwitch>,
    /// Lines that control the run step by step: `["n1 times out", "drop RequestVote n1 -> n2"]`.
    pub script: Vec<script::PlannedLine>,
    /// The switches that the file named, but that no longer exist. They are never written back.
    #[doc(hidden)]
    pub retired_switches: Vec<retired_switches::RetiredSwitch>,
    /// Scheduled faults.
    pub faults: Vec<PlannedFault>,
    /// The verdicts that the checked properties are expected to have at the end of the run.
    pub expect: Vec<Expectation>,
    /// Service level objectives of a service graph: `{"checkout": (success: 99.9%, p99: "1s")}`.
    pub slo: slo::Slo,
    /// Time limits that the oracles check.
    pub bounds: BoundsSpec,
    /// How much time to simulate when the scenario runs non-interactively.
    pub until: Span,
}

impl Scenario {
    /// Creates a fault-free scenario with default settings.
    pub fn plain(title: &str, protocol: ProtocolSpec, nodes: u16) -> Scenario {
        let mut scenario = Scenario {
            title: title.to_owned(),
            cell: None,
            protocol,
            nodes,
            topology: TopologySpec::default(),
            versions: None,
            network: NetworkSpec::default(),
            disk: DiskSpec::default(),
            service: None,
            workload: WorkloadSpec::default(),
            monitors: Vec::new(),
            mechanisms: default_mechanisms(),
            switches: Vec::new(),
            script: Vec::new(),
            retired_switches: Vec::new(),
            faults: Vec::new(),
            expect: Vec::new(),
            slo: slo::Slo::default(),
            bounds: BoundsSpec::default(),
            until: default_duration(),
        };
        scenario.bounds.progress_within = default_bound::progress_within(&scenario);
        scenario
    }

    /// Returns whether the scenario turns the switch `name` off at some time.
    pub fn is_switched_off(&self, name: &str) -> bool {
        self.switches.iter().any(|change| change.switch == name && !change.on)
    }
}

/// A scenario's cell in the `faultlab matrix` table, which has a row for each protocol and a column
/// for each failure class. The scenario's protocol determines the row.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CellSpec {
    /// An id that is unique among the protocol's scenarios: `S1`, `S2`, … if the protocol must
    /// survive the faults; `V1`, `V2`, … if it must violate a property or stall.
    pub id: String,
    /// The failure class, by its name in the taxonomy, such as `crash-recovery`.
    pub class: String,
    /// Number of random faults of this failure class, 0 to 20, that are added to the scheduled
    /// faults when the scenario is run with many seeds.
    #[serde(default)]
    pub storm: u32,
}

/// Placement of the nodes in failure domains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum TopologySpec {
    /// All nodes in one rack.
    #[default]
    Together,
    /// Nodes are assigned to zones round-robin: `Spread(zones: ["a", "b", "c"])`.
    Spread {
        /// Names of the availability zones to assign nodes to.
        zones: Vec<String>,
    },
    /// Nodes fill one zone before the next, with one rack per zone: `Packed(zones: ["a", "b"],
    /// per_zone: 3)`.
    Packed {
        /// Names of the availability zones, in the order in which they are filled.
        zones: Vec<String>,
        /// Nodes per zone; the last zone takes the rest. Defaults to a majority.
        #[serde(default)]
        per_zone: Option<u16>,
    },
    /// An explicit location for each node, in order: `Places([(region: "eu", zone: "a", rack:
    /// "1")])`.
    Places(Vec<PlaceSpec>),
}

/// Assignment of software versions to nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum VersionsSpec {
    /// All nodes run the same version: `Same("1.0")`.
    Same(String),
    /// Versions are assigned to nodes round-robin, which can keep any one version from running on a
    /// majority. Example: `RoundRobin(["1.0", "1.1", "2.0"])`.
    #[serde(alias = "InTurn")]
    RoundRobin(Vec<String>),
    /// A partial rollout, in which the first nodes run the new version.
    Staggered {
        /// The version being replaced.
        old: String,
        /// The version being rolled out.
        new: String,
        /// Number of nodes that run the new version.
        updated: u16,
    },
}

/// The location and software version of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PlaceSpec {
    pub region: String,
    pub zone: String,
    pub rack: String,
    /// Software version.
    pub version: String,
}

/// A latency distribution.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum LatencySpec {
    /// A constant latency: `Fixed("500us")`.
    Fixed(Span),
    /// Uniformly distributed in a range: `Uniform("1ms..10ms")`.
    Uniform(SpanRange),
    /// A minimum plus an exponential tail: `Exponential(min: "1ms", tail: "3ms")`.
    Exponential {
        /// Minimum latency.
        min: Span,
        /// Mean of the exponential delay added to `min`.
        tail: Span,
    },
}

/// Network behaviour in the absence of faults.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NetworkSpec {
    /// Latency within a zone, and between clients and nodes.
    pub latency: LatencySpec,
    /// Latency between zones. Defaults to `latency`.
    pub cross_zone: Option<LatencySpec>,
    /// Latency between regions. Defaults to `cross_zone`.
    pub cross_region: Option<LatencySpec>,
    /// Fraction of messages that are dropped, 0.0 to 1.0.
    pub loss: Rate,
    /// Fraction of messages that are delivered twice, 0.0 to 1.0.
    pub duplicate: Rate,
    /// Fraction of messages that are delayed so that later ones overtake them, 0.0 to 1.0.
    pub reorder: Rate,
}

impl Default for NetworkSpec {
    fn default() -> NetworkSpec {
        NetworkSpec {
            latency: LatencySpec::Uniform(SpanRange::millis(1, 10)),
            cross_zone: None,
            cross_region: None,
            loss: Rate::NEVER,
            duplicate: Rate::NEVER,
            reorder: Rate::NEVER,
        }
    }
}

/// Disk behaviour in the absence of faults.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DiskSpec {
    /// Time until a write is durable (fsync latency).
    pub(crate) sync: LatencySpec,
    /// The durability mode, which determines which writes a crash loses.
    #[serde(alias = "mood")]
    pub(crate) durability: CrashDurability,
}

impl Default for DiskSpec {
    fn default() -> DiskSpec {
        DiskSpec {
            sync: LatencySpec::Fixed(Span::micros(500)),
            durability: CrashDurability::Durable,
        }
    }
}

/// A node's service times and queue capacity in the absence of faults.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[serde(rename = "ServiceSpec")]
pub struct CapacitySpec {
    /// Service time per client request.
    pub time: Span,
    /// Time that a node takes to process a message from another node. Defaults to zero. A message
    /// waits its turn in the node's queue even if this is zero.
    pub message: Span,
    /// Capacity of each queue, 1 to 1,000,000.
    pub queue: u32,
}

impl Default for CapacitySpec {
    fn default() -> CapacitySpec {
        CapacitySpec { time: Span::millis(2), message: Span::ZERO, queue: 64 }
    }
}

/// A fault-tolerance mechanism that can be enabled from the start of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Mechanism {
    /// Clients retry failed requests.
    Retry,
    /// Idempotency keys make a retried request take effect only once.
    Idempotency,
    /// Data that was corrupted in transit or on disk is rejected.
    Checksum,
    /// Disks are scanned periodically and repaired from a mirror.
    Scrub,
    /// A node stops if its disk does not confirm a write in time, which triggers a failover.
    DiskWatchdog,
    /// Clients may retry only `retry_budget_percent` percent of their requests, plus a small
    /// reserve of extra retries.
    RetryBudget,
    /// Clients stop sending to a node that fails repeatedly.
    CircuitBreaker,
    /// A node with a full queue rejects requests immediately. Requires `service`.
    LoadShedding,
    /// Client requests have their own queue, so they do not delay peer messages. Requires
    /// `service`.
    Bulkhead,
    /// A request whose deadline has passed is dropped without being served. Requires `service`.
    Deadlines,
    /// Health checks go through the node's normal request path. Requires `monitors`.
    DeepCheck,
    /// Monitors write a value and read it back, like a client. Requires `monitors`.
    Synthetic,
    /// Monitors detect anomalies in the outcomes that clients report. Requires `monitors`.
    Anomaly,
    /// Clients avoid nodes that a monitor reports as unhealthy. Requires `monitors`.
    Ejection,
}

/// A scheduled change to a switch (a runtime feature toggle, such as `retry`). It has the same
/// effect as the user toggling it.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedSwitch {
    /// Time of the change. It is applied before any fault at the same time.
    pub at: Span,
    /// Name of the switch, as listed by `faultlab mechanisms` and the lab. It may belong to the
    /// clients, the monitors, the nodes' queues or the protocol.
    #[serde(deserialize_with = "faultlab_protocols::mechanisms::deserialize_switch")]
    pub switch: String,
    /// `true` to turn the feature toggle on, or `false` to turn it off.
    pub on: bool,
}

/// A scheduled fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// A name that is unique within the scenario.
    pub id: String,
    /// Injection time.
    pub at: Span,
    /// Time at which the fault heals. If omitted, the fault stays active unless it ends by itself,
    /// as a timed pause does.
    #[serde(default)]
    pub until: Option<Span>,
    pub fault: FaultSpec,
}

/// A verdict that a property must have at the end of the run. Properties are stored by their ids.
///
/// Any property can be expected as `Held`. For a property that should fail, its severity determines
/// which variant to use; `faultlab protocols NAME` lists it. Files may also use `Seen` and
/// `NotSeen`, and may name a property by its standard name instead of its id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(from = "expectations::Written")]
pub enum Expectation {
    /// The property was never violated. A liveness property still counts as held if progress
    /// stalled only while faults were active.
    Held(String),
    /// The property was violated.
    Violated(String),
    /// The system made no progress for longer than the property's time limit. It may or may not
    /// have resumed later.
    Stalled(String),
    /// The property's oracle detected a transient anomaly.
    ///
    /// For a liveness property, the anomaly is a stall that exceeded the time limit while faults
    /// were active, and later ended. Scenario files write this liveness case as `Interrupted`.
    Deviation(String),
}

impl Expectation {
    pub fn property(&self) -> &str {
        match self {
            Expectation::Held(name)
            | Expectation::Violated(name)
            | Expectation::Stalled(name)
            | Expectation::Deviation(name) => name,
        }
    }

    /// Returns the name of the `Expectation` variant, such as `Stalled`, that expects the failure
    /// of a property with severity `grade`.
    pub const fn broken(grade: Severity) -> &'static str {
        match grade {
            Severity::Breach | Severity::Failure => "Violated",
            Severity::Stall => "Stalled",
            Severity::Deviation => "Deviation",
        }
    }

    /// Returns the name of this `Expectation` variant, such as `Held`.
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Expectation::Held(_) => "Held",
            Expectation::Violated(_) => "Violated",
            Expectation::Stalled(_) => "Stalled",
            Expectation::Deviation(_) => "Deviation",
        }
    }
}

/// Time limits that the oracles check.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BoundsSpec {
    /// The latency SLO: the longest acceptable response time.
    pub on_time: Span,
    /// The liveness bound: once the system is stable, it must commit again within this time. If a
    /// scenario file omits it, it follows from the protocol's timers and the cluster's size.
    pub progress_within: Span,
    /// The longest time for which a replica may lack a write that was already acknowledged.
    pub lag: Span,
}

impl Default for BoundsSpec {
    fn default() -> BoundsSpec {
        BoundsSpec {
            on_time: Span::millis(250),
            progress_within: Span::secs(2),
            lag: Span::secs(1),
        }
    }
}

/// Parses and validates a scenario file. Its `what_if` field is validated but discarded.
///
/// # Errors
/// Fails if the text is not a valid scenario, reporting the file, line, column, offending text and
/// what was expected.
pub fn read_scenario(name: &str, text: &str) -> Result<Scenario, Report> {
    file_with_what_ifs::read_scenario_file(name, text).map(|described| described.scenario)
}

impl Scenario {
    /// Validates the constraints that the types do not enforce.
    ///
    /// # Errors
    /// Fails with the path to the invalid value.
    pub fn check(&self) -> Result<(), Problem> {
        validate::check_scenario(self)
    }

    /// Returns how many faults the protocol tolerates. A scenario may inject more.
    pub fn bound(&self) -> Bound {
        fault_bounds::bound(&self.protocol, self.nodes)
    }

    /// Returns the protocol's characteristics, which the root-cause analysis uses in its
    /// explanations. Returns default characteristics if `is_custom` is set, meaning that a custom
    /// protocol runs instead of the scenario's.
    pub fn characteristics(&self, is_custom: bool) -> Characteristics {
        if is_custom {
            Characteristics::default()
        } else {
            Characteristics::of(&self.protocol, self.nodes)
        }
    }

    /// Returns the characteristics of the scenario's own protocol, even if a custom one replaces
    /// it.
    pub fn built_in_characteristics(&self) -> Characteristics {
        Characteristics::of(&self.protocol, self.nodes)
    }

    /// Returns whether the scenario is a graph of services that call each other, and not a cluster
    /// that runs a protocol.
    pub(crate) const fn is_service_graph(&self) -> bool {
        matches!(self.protocol, ProtocolSpec::Mesh(_))
    }

    /// Returns the layout of the services, if the scenario is a service graph.
    pub fn service_graph(&self) -> Option<ServiceGraph> {
        let ProtocolSpec::Mesh(spec) = &self.protocol else { return None };
        Some(ServiceGraph::new(spec))
    }

    /// Returns whether the scenario runs the Byzantine generals protocol.
    pub fn is_byzantine_generals(&self) -> bool {
        matches!(self.protocol, ProtocolSpec::Generals(_))
    }

    /// Creates an empty log of the failures that clients suffer in a run of this scenario.
    pub fn harm_log(&self) -> HarmLog {
        HarmLog::new(self.bounds.on_time, self.is_service_graph())
    }

    /// Returns the nodes that serve a write (if `writes` is set) or a read, and how many of them
    /// form a quorum.
    pub fn quorum(&self, writes: bool) -> (Vec<Address>, usize) {
        fault_bounds::quorum(&self.protocol, self.nodes, writes)
    }

    /// Serializes the scenario as RON that `read_scenario` parses into an equal value.
    pub fn to_ron(&self) -> String {
        parse::write_ron(self).expect("a scenario is plain data, which always has a form in RON")
    }
}

fn default_mechanisms() -> Vec<Mechanism> {
    vec![
        Mechanism::Retry,
        Mechanism::Idempotency,
        Mechanism::DeepCheck,
        Mechanism::Synthetic,
        Mechanism::Anomaly,
        Mechanism::Ejection,
    ]
}

/// Deserializes a scenario's `nodes` field. Any number is parsed and then checked, so that a
/// fractional or out-of-range value gets an error that states the valid range.
fn deserialize_node_count<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u16, D::Error> {
    let found = f64::deserialize(deserializer)?;
    if found.fract() == 0.0 && (0.0..=f64::from(u16::MAX)).contains(&found) {
        return Ok(found as u16);
    }
    let range = format!("a whole number from 1 to {NODES_MAX}");
    Err(de::Error::custom(format!("no cluster has that many nodes; expected {range}")))
}

fn default_duration() -> Span {
    Span::secs(20)
}
