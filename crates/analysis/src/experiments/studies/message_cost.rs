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

use faultlab_lab::Trial;
use faultlab_lab::parse::name_lookup;
use faultlab_lab::scenario::{LatencySpec, NetworkSpec, Scenario};
use faultlab_protocols::protocols::byzantine_generals::GeneralsSpec;
use faultlab_protocols::protocols::quorum_store::QuorumSpec;
use faultlab_protocols::protocols::three_phase_commit::ThreePhaseCommitSpec;
use faultlab_protocols::protocols::two_phase_commit::TwoPhaseCommitSpec;
use faultlab_protocols::protocols::{Entry, ProtocolSpec};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_protocols::workloads::register::RegisterSpec;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::time::SpanRange;
use faultlab_sim::{
    Address, CausalParent, ClientReport, EventId, EventKind, Instant, Record, Span, TraceLevel,
};
use itertools::Itertools;

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::scenarios::validate;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment messages`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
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
    fn delays(&self) -> Option<u64> {
        if self.response_hops.is_some() {
            return self.response_hops;
        }
        // A response was sent, but the client had not received it when the tracing ended.
        if self.responses > 0 {
            return None;
        }
        let has_deliveries = self.max_hops > 0;
        has_deliveries.then_some(self.max_hops)
    }
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let entry = name_lookup::protocol(settings.name("protocol"))?;
    let n = settings.whole("nodes") as u16;
    let mut rows = Vec::new();
    for (variant, spec) in variants(entry) {
        let scenario = scenario(spec, n);
        validate(&scenario)?;
        let results = trials.run(|seed| count_messages(&scenario, skipped_requests(entry), seed));
        for counts in distinct(&results) {
            rows.push(row(entry, variant, n, counts));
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
            let with_version_query = QuorumSpec { version_query: true, ..spec.clone() };
            vec![
                ("as it is by default", ProtocolSpec::QuorumStore(spec)),
                ("asks for versions first", ProtocolSpec::QuorumStore(with_version_query)),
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
    let workload = RegisterSpec {
        clients: 1,
        rate_per_second: 1,
        reads_percent: 0,
        start: WARM_UP,
        ..RegisterSpec::default()
    };
    let latency = LatencySpec::Fixed(Span::millis(5));
    let nodes = node_count(&protocol, n);
    Scenario {
        workload: WorkloadSpec::Register(workload),
        network: NetworkSpec { latency, ..NetworkSpec::default() },
        ..Scenario::plain("one request", protocol, nodes)
    }
}

/// Returns the number of requests before the measured one. Single-decree Paxos decides only once,
/// so its first request is measured.
fn skipped_requests(entry: &Entry) -> u32 {
    match entry.name {
        "paxos" => 0,
        _ => 1,
    }
}

fn count_messages(scenario: &Scenario, requests_to_skip: u32, seed: u64) -> MessageCounts {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Everything);
    let mut tracer = RequestTracer { requests_to_skip, ..RequestTracer::default() };
    trial.run(Instant(scenario.until.0), |record, _| tracer.follow(record));
    tracer.counts
}

/// Traces the causal effects of one request.
#[derive(Debug, Default)]
struct RequestTracer {
    counts: MessageCounts,
    /// Number of requests still to skip before the measured one.
    requests_to_skip: u32,
    /// When the measured request began, if it has.
    began: Option<Instant>,
    /// Timers that already fired before the measured request, such as heartbeats. They are
    /// background activity and are not counted.
    background_timers: BTreeSet<(Option<Address>, &'static str)>,
    /// The events caused by the measured request, each with the number of message delays (network
    /// hops) between the request and the event.
    hops_by_event: BTreeMap<EventId, u64>,
}

impl RequestTracer {
    /// Handles the next trace record. Breaks once the request has been traced for `TRACE_DURATION`.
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
        if let Some(hops) = self.hops_before(record) {
            self.count_event(record, hops);
        }
        ControlFlow::Continue(())
    }

    /// Returns the number of hops between the request and this event's cause, or `None` if the
    /// request did not cause the event.
    fn hops_before(&self, record: &Record) -> Option<u64> {
        // Follow only the event's first causal parent, which is its direct cause. The other parents
        // are events that it merely waited for.
        if let Some(cause @ CausalParent::Of(_)) = record.because.first()
            && let Some(hops) = self.hops_by_event.get(&cause.id())
        {
            return Some(*hops);
        }
        // The client's request has no traced cause. It starts the chain, at zero hops.
        let is_client_request =
            matches!(&record.what, EventKind::Sent { detail, .. } if *detail.kind == CALL);
        is_client_request.then_some(0)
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

    /// Counts an event that the request caused, and remembers it so that its own effects are traced
    /// too. `hops` is the distance from the request to the event's cause; a delivery adds one.
    fn count_event(&mut self, record: &Record, mut hops: u64) {
        match &record.what {
            EventKind::Sent { detail, .. } if *detail.kind == CALL => self.counts.requests += 1,
            EventKind::Sent { detail, .. } if *detail.kind == ANSWER => self.counts.responses += 1,
            EventKind::Sent { detail, .. } => {
                *self.counts.kinds.entry(detail.kind.name).or_default() += 1;
            }
            EventKind::Delivered { .. } => {
                hops += 1;
                self.counts.max_hops = self.counts.max_hops.max(hops);
            }
            EventKind::Client(ClientReport::Returned { .. }) => {
                // Only the first response counts.
                self.counts.response_hops.get_or_insert(hops);
            }
            _ => {}
        }
        self.hops_by_event.insert(record.id, hops);
    }
}

/// Removes duplicates from the message counts of the trials. Without faults, all seeds should give
/// the same counts.
fn distinct(results: &[MessageCounts]) -> Vec<&MessageCounts> {
    let mut distinct = Vec::new();
    for counts in results {
        if !distinct.contains(&counts) {
            distinct.push(counts);
        }
    }
    distinct
}

fn row(entry: &Entry, variant: &str, n: u16, counts: &MessageCounts) -> Row {
    let mut by_kind = counts.kinds.iter().map(|(kind, number)| format!("{kind} {number}"));
    Row(vec![
        ("protocol", Cell::Text(entry.name.to_owned())),
        ("variant", Cell::Text(variant.to_owned())),
        ("n", Cell::Whole(u64::from(n))),
        ("messages", Cell::Whole(counts.kinds.values().sum())),
        ("calls", Cell::Whole(counts.requests)),
        ("answers", Cell::Whole(counts.responses)),
        ("delays", counts.delays().map_or(Cell::Unknown, Cell::Whole)),
        ("kinds", Cell::Text(by_kind.join(", "))),
    ])
}
