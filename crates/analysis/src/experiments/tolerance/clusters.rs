//! The cluster and workload with which each protocol is tested for the tolerance table.
//!
//! The table has a row for each protocol and a column for each failure class. `CLUSTERS` defines
//! the rows, each as a variation of a template such as `MAJORITY`. `Cluster::scenario` combines a
//! row with an *attack*, a set of faults, to give a runnable scenario.

use faultlab_lab::scenario::{CapacitySpec, Mechanism};
use faultlab_lab::{Scenario, read_scenario};
use faultlab_protocols::faults::Class;
use faultlab_protocols::faults::classes::{correlated, overload};
use faultlab_protocols::protocols::common::fault_bounds::Bound;
use faultlab_protocols::protocols::{
    Entry, byzantine_generals, gossip, hotstuff, paxos, pbft, phi_accrual, primary_backup,
    quorum_store, raft, swim, tendermint, three_phase_commit, two_phase_commit,
};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::Span;

use super::attacks::Attack;

/// The length of every run.
pub(super) const END: Span = Span::secs(18);
/// The latency SLO of every run. It allows for one round that times out.
pub(super) const SLO: Span = Span::secs(1);
pub(super) const ZONES: [&str; 4] = ["a", "b", "c", "d"];
/// The request rate before an overload, the same for every protocol.
const BASE_RATE: u32 = 20;

/// What a protocol provides, which determines how its runs are judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Service {
    /// Reads and writes.
    Store,
    /// A single value. Refusing a later write is a correct response.
    WriteOnce,
    /// The delivery of a commander's orders to the lieutenants.
    Orders,
    /// Atomic commit.
    Transactions,
    /// A list of members, from which a dead member is removed.
    Membership,
    /// Suspicions, which can be withdrawn.
    Detector,
}

/// One protocol's setup in the experiment. Settings are written as in a scenario file.
#[derive(Debug)]
pub(super) struct Cluster {
    pub(super) entry: &'static Entry,
    pub(super) service: Service,
    protocol: &'static str,
    nodes: u16,
    pub(super) zones: usize,
    workload: &'static str,
    /// Further fields of the scenario.
    settings: &'static str,
    /// The target of a single fault.
    pub(super) target: Target,
    /// The lowest-numbered node that an attack on several nodes may include.
    pub(super) first_target: u16,
    /// What a reader must know to interpret the protocol's row.
    remark: &'static str,
}

/// One node to attack.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target {
    /// The node, as a scenario file selects it.
    pub(super) selector: &'static str,
    /// The node's name in a sentence.
    pub(super) name: &'static str,
}

const fn leader(name: &'static str) -> Target {
    Target { selector: "Leader", name }
}

const fn first_node(name: &'static str) -> Target {
    Target { selector: r#"Node("n1")"#, name }
}

/// The template for protocols with a leader and majority quorums. It is also Raft's setup.
const MAJORITY: Cluster = Cluster {
    entry: &raft::ENTRY,
    service: Service::Store,
    protocol: "Raft()",
    nodes: 5,
    zones: 3,
    workload: "Register(clients: 6, rate_per_second: 20)",
    settings: "",
    target: leader("the leader"),
    first_target: 1,
    remark: "",
};

const LEADERLESS: Cluster = Cluster { target: first_node("one node"), ..MAJORITY };

/// The template for Byzantine fault-tolerant protocols. It has four zones because with three, some
/// zone would always hold at least a third of the nodes.
const BYZANTINE: Cluster = Cluster { nodes: 4, zones: 4, ..MAJORITY };

/// The template for atomic commit. The higher rate and latency keep transactions open when the
/// fault starts, and the many keys keep them from aborting on conflicts.
const COMMIT: Cluster = Cluster {
    service: Service::Transactions,
    workload: "Register(clients: 6, rate_per_second: 60, keys: 1000)",
    settings: r#"network: (latency: Uniform("10ms..20ms")),"#,
    target: first_node("the coordinator"),
    ..MAJORITY
};

/// The template for failure detection, which gets 6 s to make progress.
const DETECTOR: Cluster = Cluster { settings: r#"bounds: (progress_within: "6s"),"#, ..LEADERLESS };

/// The rows of the table.
pub(super) static CLUSTERS: [Cluster; 14] = [
    Cluster {
        remark: "CheckQuorum is off. With it, a leader that receives nothing steps down.",
        ..MAJORITY
    },
    Cluster { entry: &paxos::multi::ENTRY, protocol: "MultiPaxos()", ..MAJORITY },
    Cluster {
        entry: &paxos::single::ENTRY,
        service: Service::WriteOnce,
        protocol: "Paxos()",
        workload: r#"Register(clients: 15, rate_per_second: 20, keys: 1, start: "3s")"#,
        remark: "The clients start with the fault, so that no value is chosen before it. Refusing \
                 a later write counts as a success.",
        ..LEADERLESS
    },
    // Each node has its own zone, so that the zone failure spares the lock server.
    Cluster {
        entry: &primary_backup::ENTRY,
        protocol: "PrimaryBackup()",
        nodes: 4,
        zones: 4,
        target: leader("the primary"),
        first_target: 2,
        remark: "One node is the lock server, a single point of failure that no attack targets.",
        ..MAJORITY
    },
    Cluster {
        entry: &quorum_store::ENTRY,
        protocol: "QuorumStore(ask_first: true, wait_for_repair: true)",
        remark: "A write first reads the latest version, and a read waits for its repair. These two \
                 settings make it rare, but not impossible, that a retried write causes a stale \
                 read.",
        ..LEADERLESS
    },
    Cluster { entry: &pbft::ENTRY, protocol: "Pbft()", target: leader("the primary"), ..BYZANTINE },
    Cluster {
        entry: &tendermint::ENTRY,
        protocol: "Tendermint()",
        target: leader("the current proposer"),
        ..BYZANTINE
    },
    Cluster {
        entry: &hotstuff::ENTRY,
        protocol: "HotStuff()",
        target: leader("the current leader"),
        ..BYZANTINE
    },
    Cluster {
        entry: &byzantine_generals::ENTRY,
        service: Service::Orders,
        protocol: "Generals()",
        workload: "Register(clients: 6, rate_per_second: 20, reads_percent: 0)",
        target: first_node("the commander"),
        first_target: 2,
        remark: "The commander is never replaced, and the rounds assume a bound on delays. Clients \
                 only give orders, because a traitor can answer a read with anything.",
        ..BYZANTINE
    },
    Cluster { entry: &two_phase_commit::ENTRY, protocol: "TwoPhaseCommit()", ..COMMIT },
    Cluster { entry: &three_phase_commit::ENTRY, protocol: "ThreePhaseCommit()", ..COMMIT },
    Cluster { entry: &gossip::ENTRY, protocol: "Gossip()", ..LEADERLESS },
    Cluster {
        entry: &swim::ENTRY,
        service: Service::Membership,
        protocol: "Swim()",
        workload: "Silent",
        ..DETECTOR
    },
    Cluster {
        entry: &phi_accrual::ENTRY,
        service: Service::Detector,
        protocol: "PhiAccrual()",
        remark: "Only the detector's suspicions are judged.",
        ..DETECTOR
    },
];

impl Cluster {
    /// Returns the number of nodes under attacks of this class.
    pub(super) fn nodes(&self, class: &Class) -> u16 {
        // A Byzantine fault-tolerant cluster normally has one node per zone, so a zone failure
        // would be the same as a crash. Use seven nodes instead, the fewest that tolerate two
        // faults.
        let is_byzantine_tolerant = self.bound(self.nodes).byzantine > 0;
        if class.name == correlated::CORRELATED.name && is_byzantine_tolerant {
            7
        } else {
            self.nodes
        }
    }

    /// Returns how many faults the protocol is designed to tolerate with this many nodes.
    pub(super) fn bound(&self, nodes: u16) -> Bound {
        Scenario::plain("", (self.entry.make)(), nodes).bound()
    }

    /// Builds the scenario of one attack.
    pub(super) fn scenario(&self, class: &Class, attack: &Attack) -> Scenario {
        let Cluster { protocol, workload, settings, .. } = self;
        let text = format!(
            r#"Scenario(title: "{} against {}", protocol: {protocol}, nodes: {},
                topology: Spread(zones: {:?}), workload: {workload}, {settings}
                faults: [{}], until: "{END}")"#,
            self.entry.display_name,
            class.title(),
            self.nodes(class),
            &ZONES[..self.zones],
            attack.faults,
        );
        let mut scenario =
            read_scenario("tolerance", &text).expect("the experiment's scenarios are valid");
        scenario.bounds.on_time = SLO;
        // A node can be overloaded only if requests take time to serve. Start every protocol at the
        // same request rate, so that all face the same surge.
        if class.name == overload::OVERLOAD.name {
            scenario.service = Some(CapacitySpec { time: Span::millis(10), ..Default::default() });
            scenario.mechanisms.push(Mechanism::RetryBudget);
            if let WorkloadSpec::Register(workload) = &mut scenario.workload {
                workload.rate_per_second = BASE_RATE;
            }
        }
        scenario
    }

    /// Describes the cluster and workload of one of this protocol's scenarios.
    pub(super) fn describe(&self, scenario: &Scenario) -> String {
        let nodes = scenario.nodes;
        let zones = self.zones;
        let load = match &scenario.workload {
            WorkloadSpec::Register(load) => format!("{} requests per second", load.rate_per_second),
            WorkloadSpec::Silent => "no clients".to_owned(),
        };
        let text = format!("{nodes} nodes in {zones} zones, with {load}. {}", self.remark);
        text.trim_end().to_owned()
    }
}
