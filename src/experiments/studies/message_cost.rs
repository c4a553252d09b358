//! Measures the cost of one request in messages between nodes and in message delays.
//!
//! Delays are counted until the client gets its response or, if the protocol sends none (Byzantine
//! generals), until the last message is delivered.
//!
//! The counts come from a run, not from a formula. After the cluster has settled, one client sends
//! writes. The measured request is the second, by which time the client knows which node to
//! contact. Its effects are traced causally through messages, disk writes and timers. A timer that
//! also fired before the request, such as a heartbeat, is background activity and is ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};
use crate::lab::Trial;
use crate::lab::parse::name_lookup;
use crate::lab::scenario::{LatencySpec, NetworkSpec, Scenario};
use crate::protocols::byzantine_generals::GeneralsSpec;
use crate::protocols::quorum_store::QuorumSpec;
use crate::protocols::three_phase_commit::ThreePhaseCommitSpec;
use crate::protocols::two_phase_commit::TwoPhaseCommitSpec;
use crate::protocols::{Entry, ProtocolSpec};
use crate::sim::client::{ANSWER, CALL};
use crate::sim::collections::SmallMap;
use crate::sim::time::SpanRange;
use crate::sim::{
    Address, CausalParent, ClientReport, EventId, EventKind, Instant, Record, Span, TraceLevel,
};
use crate::workloads::WorkloadSpec;
use crate::workloads::register::RegisterSpec;

/// The definition of `faultlab experiment messages`.
pub const EXPERIMENT: Experiment = Experiment {
    name: "messages",
    title: "messages and message delays per request, without faults",
    parameters: PARAMETERS,
    trials: 1,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "protocol",
        about: "the protocol; see `faultlab protocols`",
        default: "raft",
        kind: Kind::Name,
    },
    Parameter {
        name: "nodes",
        about: "number of nodes; in 2PC and 3PC, excluding the coordinator",
        default: "4",
        kind: Kind::Whole(1, 100),
    },
];

/// Warm-up time before the first request, so that leaders are elected and views are stable.
const WARM_UP: Span = Span::secs(3);
/// How long the effects of the request are traced.
const TRACE_DURATION: Span = Span::millis(450);

/// The messages caused by one request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct MessageCounts {
    /// Number of messages between nodes, by kind.
    kinds: SmallMap<&'static str, u64>,
    /// Number of requests sent by the client. `responses` counts the responses.
    requests: u64,
    responses: u64,
    /// Number of message delays (sequential network hops) from the request to its response.
    response_hops: Option<u64>,
    /// Number of message delays (sequential network hops) from the request to the last delivery
    /// that it caused.
    max_hops: u64,
}

impl MessageCounts {
    /// Returns the number of message delays until the response. If the protocol sends no response,
    /// counts up to the last message delivery instead.
    fn response_hops(&self) -> Option<u64> {
        self.response_hops
            .or(Some(self.max_hops).filter(|_| self.responses == 0 && self.max_hops > 0))
    }
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let name = settings.name("protocol");
    let entry = name_lookup::protocol(name)?;
    let n = settings.whole("nodes") as u16;
    let mut rows = Vec::new();
    for (variant, spec) in variants(entry) {
        let scenario = scenario(spec, n);
        if let Err(problem) = scenario.check() {
            return Err(format!("{}; expected {}", problem.message, problem.expected));
        }
        let counts = trials.run(|seed| count(&scenario, skipped_requests(entry), seed));
        for count in distinct(&counts) {
            rows.push(row(entry, variant, n, count));
        }
    }
    Ok(Measured { rows, published: None })
}

/// Returns the configurations of a protocol to measure, each with a label.
fn variants(entry: &Entry) -> Vec<(&'static str, ProtocolSpec)> {
    match (entry.make)() {
        ProtocolSpec::TwoPhaseCommit(spec) => ack_variants(|acks| {
            ProtocolSpec::TwoPhaseCommit(TwoPhaseCommitSpec { acks, ..spec.clone() })
        }),
        ProtocolSpec::ThreePhaseCommit(spec) => ack_variants(|acks| {
            ProtocolSpec::ThreePhaseCommit(ThreePhaseCommitSpec { acks, ..spec.clone() })
        }),
        ProtocolSpec::Generals(spec) => {
            // Use the shortest round that the network latency allows. With 16 generals the protocol
            // takes 15 rounds. Longer rounds would make the client time out and retry before the
            // protocol finishes.
            let spec = GeneralsSpec { round: SpanRange::millis(12, 12), ..spec };
            let signed = GeneralsSpec { signatures: true, ..spec.clone() };
            vec![
                ("oral messages", ProtocolSpec::Generals(spec)),
                ("signed", ProtocolSpec::Generals(signed)),
            ]
        }
        ProtocolSpec::QuorumStore(spec) => {
            let asks = QuorumSpec { ask_first: true, ..spec.clone() };
            vec![
                ("as it is by default", ProtocolSpec::QuorumStore(spec)),
                ("asks for versions first", ProtocolSpec::QuorumStore(asks)),
            ]
        }
        spec => vec![("as it is by default", spec)],
    }
}

/// Returns two labelled configurations of a commit protocol: without and with acknowledgements of
/// the decision.
fn ack_variants(make: impl Fn(bool) -> ProtocolSpec) -> Vec<(&'static str, ProtocolSpec)> {
    vec![("without acknowledgements", make(false)), ("with acknowledgements", make(true))]
}

/// Returns the number of nodes for a cluster of size `n` as papers define it. In 2PC and 3PC, `n`
/// counts only the participants, so the coordinator is added.
const fn node_count(spec: &ProtocolSpec, n: u16) -> u16 {
    match spec {
        ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_) => n + 1,
        _ => n,
    }
}

/// Builds a cluster of size `n` with one client that writes once per second.
fn scenario(protocol: ProtocolSpec, n: u16) -> Scenario {
    let calls = RegisterSpec {
        clients: 1,
        rate_per_second: 1,
        reads_percent: 0,
        start: WARM_UP,
        ..RegisterSpec::default()
    };
    let latency = LatencySpec::Fixed(Span::millis(5));
    let nodes = node_count(&protocol, n);
    Scenario {
        workload: WorkloadSpec::Register(calls),
        network: NetworkSpec { latency, ..NetworkSpec::default() },
        ..Scenario::plain("one request", protocol, nodes)
    }
}

/// Returns the number of requests before the measured one. Single-decree Paxos decides only once,
/// so its first request is measured.
fn skipped_requests(entry: &Entry) -> u32 {
    u32::from(entry.name != "paxos")
}

fn count(scenario: &Scenario, requests_to_skip: u32, seed: u64) -> MessageCounts {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Everything);
    let mut trace = RequestTracer { requests_to_skip, ..RequestTracer::default() };
    trial.run(Instant(scenario.until.0), |record, _| trace.follow(record));
    trace.count
}

/// Traces the causal effects of one request.
#[derive(Debug, Default)]
struct RequestTracer {
    count: MessageCounts,
    /// Number of requests still to skip before the measured one.
    requests_to_skip: u32,
    began: Option<Instant>,
    /// Timers that already fired before the measured request, such as heartbeats. They are
    /// background activity and are not counted.
    background_timers: BTreeSet<(Option<Address>, &'static str)>,
    /// The events caused by the measured request, each with the number of message delays (network
    /// hops) between the request and the event.
    hops_by_event: BTreeMap<EventId, u64>,
}

impl RequestTracer {
    fn follow(&mut self, record: &Record) -> ControlFlow<()> {
        let Some(began) = self.began else {
            self.observe_warm_up(record);
            return ControlFlow::Continue(());
        };
        if record.at.since(began) > TRACE_DURATION {
            return ControlFlow::Break(());
        }
        if let EventKind::Fired { timer } = record.what
            && self.background_timers.contains(&(record.who, timer))
        {
            return ControlFlow::Continue(());
        }
        // Follow only the event's first causal parent, which is its direct cause. The other parents
        // are events that it merely waited for.
        let cause = record.because.first().filter(|cause| matches!(cause, CausalParent::Of(_)));
        let depth = cause.and_then(|cause| self.hops_by_event.get(&cause.id())).copied();
        let called = matches!(&record.what, EventKind::Sent { detail, .. } if *detail.kind == CALL);
        if let Some(depth) = depth.or(called.then_some(0)) {
            self.count_event(record, depth);
        }
        ControlFlow::Continue(())
    }

    /// Handles a trace record from before the measured request: notes background timers, and
    /// detects the start of that request.
    fn observe_warm_up(&mut self, record: &Record) {
        match &record.what {
            EventKind::Fired { timer } => {
                self.background_timers.insert((record.who, timer));
            }
            EventKind::Client(ClientReport::Called { .. }) if self.requests_to_skip > 0 => {
                self.requests_to_skip -= 1;
            }
            EventKind::Client(ClientReport::Called { .. }) => self.began = Some(record.at),
            _ => {}
        }
    }

    fn count_event(&mut self, record: &Record, depth: u64) {
        let mut depth = depth;
        match &record.what {
            EventKind::Sent { detail, .. } if *detail.kind == CALL => self.count.requests += 1,
            EventKind::Sent { detail, .. } if *detail.kind == ANSWER => self.count.responses += 1,
            EventKind::Sent { detail, .. } => {
                *self.count.kinds.entry(detail.kind.name).or_default() += 1;
            }
            EventKind::Delivered { .. } => {
                depth += 1;
                self.count.max_hops = self.count.max_hops.max(depth);
            }
            EventKind::Client(ClientReport::Returned { .. }) => {
                self.count.response_hops.get_or_insert(depth);
            }
            _ => {}
        }
        self.hops_by_event.insert(record.id, depth);
    }
}

/// Removes duplicates from the message counts of the trials. Without faults, all seeds should give
/// the same counts.
fn distinct(counts: &[MessageCounts]) -> Vec<&MessageCounts> {
    let mut found: Vec<&MessageCounts> = Vec::new();
    for count in counts {
        if !found.contains(&count) {
            found.push(count);
        }
    }
    found
}

fn row(entry: &Entry, variant: &str, n: u16, count: &MessageCounts) -> Row {
    let of_kinds = count.kinds.iter().map(|(kind, number)| format!("{kind} {number}"));
    Row(vec![
        ("protocol", Cell::Text(entry.name.to_owned())),
        ("variant", Cell::Text(variant.to_owned())),
        ("n", Cell::Whole(u64::from(n))),
        ("messages", Cell::Whole(count.kinds.values().sum())),
        ("calls", Cell::Whole(count.requests)),
        ("answers", Cell::Whole(count.responses)),
        ("delays", count.response_hops().map_or(Cell::Unknown, Cell::Whole)),
        ("kinds", Cell::Text(of_kinds.collect::<Vec<_>>().join(", "))),
    ])
}
