//! The few numbers of a run that are most worth changing.

use crate::faults::FaultSpec;
use crate::lab::Session;
use crate::lab::assessment::AssessedFault;
use crate::lab::scenario::ServiceGraph;
use crate::protocols::ProtocolSpec;
use crate::sim::{Address, CorruptionSite};

/// The most callers of a service whose timeouts and attempts are listed.
const CALLERS_MAX: usize = 2;

/// A setting's path, and what a sentence calls it.
type Named = (&'static str, &'static str);

#[derive(Debug)]
pub(crate) struct Number {
    pub path: String,
    pub title: String,
}

/// Lists the strengths of the faults, and then the numbers of the protocol or the faulty service.
pub(crate) fn main(session: &Session, faults: &[&AssessedFault]) -> Vec<Number> {
    let mut numbers = Vec::new();
    for AssessedFault { fault, .. } in faults {
        for (field, title) in strengths(fault.spec.inner()) {
            let id = fault.id;
            numbers
                .push(Number { path: format!("{id}.{field}"), title: format!("{title} for {id}") });
        }
    }
    if let Some(graph) = session.scenario().service_graph() {
        let faulty = faults.iter().find_map(|fault| fault.targets.first());
        numbers.extend(of_services(&graph, faulty.copied()));
        return numbers;
    }
    let own = match session.custom_protocol() {
        Some(_) => &[],
        None => of_protocol(&session.scenario().protocol),
    };
    let common = [
        ("nodes", "number of nodes"),
        ("network.latency", "message delay"),
        ("network.loss", "share of lost messages"),
    ];
    for (path, title) in own.iter().chain(&common) {
        numbers.push(Number { path: (*path).to_owned(), title: (*title).to_owned() });
    }
    numbers
}

fn strengths(fault: &FaultSpec) -> &'static [Named] {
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
        | FaultSpec::WrongCore { .. }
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
pub(crate) fn protocol_paths(protocol: &ProtocolSpec) -> Vec<&'static str> {
    of_protocol(protocol).iter().map(|(path, _)| *path).collect()
}

const fn of_protocol(protocol: &ProtocolSpec) -> &'static [Named] {
    const ELECTION: Named = ("election_timeout", "election timeout");
    const HEARTBEAT: Named = ("heartbeat", "heartbeat interval");
    const PREPARE: Named = ("prepare_quorum", "prepare quorum");
    const ACCEPT: Named = ("accept_quorum", "accept quorum");
    const VOTE: Named = ("vote_timeout", "vote timeout");
    const DECISION: Named = ("decision_timeout", "decision timeout");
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
        ProtocolSpec::Mesh(_) => &[],
    }
}

/// Lists the numbers of the service with the `faulty` instance, or else of the last service.
fn of_services(graph: &ServiceGraph, faulty: Option<Address>) -> Vec<Number> {
    let services = &graph.parts;
    let own = services.iter().position(|service| service.copies().any(|node| Some(node) == faulty));
    let Some(index) = own.or(services.iter().rposition(|service| !service.is_outside())) else {
        return Vec::new();
    };
    let name = &services[index].name;
    let mut numbers = Vec::new();
    let mut add = |path: String, title: String| numbers.push(Number { path, title });
    for caller in services.iter().filter(|caller| caller.needs.contains(&index)).take(CALLERS_MAX) {
        let caller = &caller.name;
        add(format!("{caller}.{name}.timeout"), format!("timeout from {caller} to {name}"));
        add(
            format!("{caller}.{name}.attempts"),
            format!("number of attempts from {caller} to {name}"),
        );
    }
    add(format!("{name}.replicas"), format!("number of replicas of {name}"));
    if let Some(source) = services.iter().find(|service| service.is_outside()) {
        add(format!("{}.rate", source.name), format!("request rate of {}", source.name));
    }
    numbers
}
