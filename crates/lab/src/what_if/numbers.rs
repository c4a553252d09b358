//! The few numeric settings of a run that are most worth changing, which the what-if menu offers.
//!
//! That menu reruns the scenario with one setting changed.

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Address, CorruptionSite};

use crate::Session;
use crate::assessment::AssessedFault;

/// The most callers of a service whose timeouts and attempts are listed.
const CALLERS_MAX: usize = 2;

/// A row of the tables below: a setting's path and its title.
type PathAndTitle = (&'static str, &'static str);

/// A numeric setting.
#[derive(Debug)]
pub struct Number {
    /// The path that `--set` accepts, such as `network.loss`.
    pub path: String,
    /// The name for use in a sentence, such as `share of lost messages`.
    pub title: String,
}

/// Lists the settings that say how severe each fault is, and then those of the protocol and the
/// network or, in a service graph, those of the faulty service.
pub fn worth_changing(session: &Session, faults: &[&AssessedFault]) -> Vec<Number> {
    let mut numbers = Vec::new();
    for AssessedFault { fault, .. } in faults {
        let id = fault.id;
        for (field, title) in strengths(fault.spec.inner()) {
            numbers
                .push(Number { path: format!("{id}.{field}"), title: format!("{title} for {id}") });
        }
    }

    if let Some(graph) = session.scenario().service_graph() {
        let faulty = faults.iter().find_map(|fault| fault.targets.first());
        numbers.extend(of_services(&graph, faulty.copied()));
        return numbers;
    }

    let specific = match session.custom_protocol() {
        Some(_) => &[],
        None => of_protocol(&session.scenario().protocol),
    };
    let common = [
        ("nodes", "number of nodes"),
        ("network.latency", "message delay"),
        ("network.loss", "share of lost messages"),
    ];
    for (path, title) in specific.iter().chain(&common) {
        numbers.push(Number { path: (*path).to_owned(), title: (*title).to_owned() });
    }
    numbers
}

/// Lists the fields that say how severe a fault is.
fn strengths(fault: &FaultSpec) -> &'static [PathAndTitle] {
    match fault {
        FaultSpec::CrashRecovery { .. } | FaultSpec::Kill { .. } => &[("down", "downtime")],
        FaultSpec::SendOmission { .. }
        | FaultSpec::ReceiveOmission { .. }
        | FaultSpec::ChannelOmission { .. }
        | FaultSpec::GrayLink { .. }
        | FaultSpec::Gray { delay: None, .. } => &[("rate", "loss rate")],
        FaultSpec::Gray { .. } => &[("rate", "share of requests"), ("delay", "delay")],
        FaultSpec::Slow { .. } | FaultSpec::SlowLink { .. } | FaultSpec::SlowDisk { .. } => {
            &[("by", "delay")]
        }
        FaultSpec::Pause { .. } => &[("lasts", "duration")],
        FaultSpec::ClockStep { .. } => &[("by", "clock jump")],
        FaultSpec::ClockDrift { .. } => &[("ppm", "drift in parts per million")],
        FaultSpec::Leak { .. } => &[("latent", "latent period"), ("gray", "gray period")],
        FaultSpec::GrayContent { .. } => &[("keys", "share of keys")],
        FaultSpec::Errors { .. }
        | FaultSpec::FaultyCore { .. }
        | FaultSpec::FlipBit { place: CorruptionSite::Transit, .. } => &[("rate", "error rate")],
        FaultSpec::Equivocate { .. } | FaultSpec::Lie { .. } | FaultSpec::Withhold { .. } => {
            &[("nodes", "set of nodes")]
        }
        FaultSpec::Partition { .. } => &[("isolate", "set of nodes")],
        FaultSpec::Replay { .. } => &[("rate", "replay rate")],
        FaultSpec::Surge { .. } => &[("factor", "load factor")],
        FaultSpec::Burst { .. } => &[("calls", "number of requests")],
        _ => &[],
    }
}

/// Lists the paths of a protocol's own numbers, some of which limit each other.
pub fn protocol_paths(protocol: &ProtocolSpec) -> Vec<&'static str> {
    of_protocol(protocol).iter().map(|(path, _)| *path).collect()
}

#[allow(clippy::match_wildcard_for_single_variants, reason = "a protocol need not offer any")]
const fn of_protocol(protocol: &ProtocolSpec) -> &'static [PathAndTitle] {
    const ELECTION: PathAndTitle = ("election_timeout", "election timeout");
    const HEARTBEAT: PathAndTitle = ("heartbeat", "heartbeat interval");
    const PREPARE: PathAndTitle = ("prepare_quorum", "prepare quorum");
    const ACCEPT: PathAndTitle = ("accept_quorum", "accept quorum");
    const VOTE: PathAndTitle = ("vote_timeout", "vote timeout");
    const DECISION: PathAndTitle = ("decision_timeout", "decision timeout");
    match protocol {
        ProtocolSpec::Raft(_) => &[ELECTION, HEARTBEAT],
        ProtocolSpec::MultiPaxos(_) => &[ELECTION, PREPARE, ACCEPT],
        ProtocolSpec::Paxos(_) => &[("timeout", "ballot timeout"), PREPARE, ACCEPT],
        ProtocolSpec::QuorumStore(_) => &[("read", "read quorum"), ("write", "write quorum")],
        ProtocolSpec::PrimaryBackup(_) => &[("lease", "lease"), ("margin", "safety margin")],
        ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_) => &[VOTE, DECISION],
        ProtocolSpec::Pbft(_) => &[("view_timeout", "view timeout")],
        ProtocolSpec::HotStuff(_) => &[("timeout", "view timeout")],
        ProtocolSpec::Tendermint(_) => &[("timeout", "round timeout")],
        ProtocolSpec::Generals(_) => &[("round", "length of a round")],
        ProtocolSpec::Gossip(_) => &[("period", "gossip period"), ("k", "value of k")],
        ProtocolSpec::Swim(_) => &[
            ("period", "probe period"),
            ("ping_timeout", "ping timeout"),
            ("suspicion_rounds", "number of suspicion rounds"),
        ],
        ProtocolSpec::PhiAccrual(_) => {
            &[("threshold", "phi threshold"), HEARTBEAT, ("acceptable_pause", "acceptable pause")]
        }
        _ => &[],
    }
}

/// Lists the numbers of the service with the `faulty` instance, or else of the last service: its
/// callers' timeouts and attempts, its replicas, and the request rate of the first traffic source.
fn of_services(graph: &ServiceGraph, faulty: Option<Address>) -> Vec<Number> {
    let services = &graph.services;
    let with_fault =
        services.iter().position(|service| service.instances().any(|node| Some(node) == faulty));
    // An outside service is a traffic source, which stands for the clients.
    let last = services.iter().rposition(|service| !service.is_traffic_source());
    let Some(index) = with_fault.or(last) else { return Vec::new() };
    let name = &services[index].name;

    let mut numbers = Vec::new();
    let callers = services.iter().filter(|caller| caller.dependencies.contains(&index));
    for caller in callers.map(|caller| &caller.name).take(CALLERS_MAX) {
        numbers.push(Number {
            path: format!("{caller}.{name}.timeout"),
            title: format!("timeout from {caller} to {name}"),
        });
        numbers.push(Number {
            path: format!("{caller}.{name}.attempts"),
            title: format!("number of attempts from {caller} to {name}"),
        });
    }
    numbers.push(Number {
        path: format!("{name}.replicas"),
        title: format!("number of replicas of {name}"),
    });
    if let Some(source) = services.iter().find(|service| service.is_traffic_source()) {
        numbers.push(Number {
            path: format!("{}.rate", source.name),
            title: format!("request rate of {}", source.name),
        });
    }
    numbers
}
