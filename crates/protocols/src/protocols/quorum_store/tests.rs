//! Quorum store tests that run without the simulator, delivering messages and setting clocks by
//! hand.

use std::collections::VecDeque;

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{Effect, Instant, Outcome, WriteId};

use super::*;

/// Test harness for a cluster.
struct TestCluster {
    store: QuorumStore,
    states: Vec<State>,
    /// Clock reading of each node.
    clocks: Vec<u64>,
    in_flight: VecDeque<(u16, u16, Message)>,
    responses: Vec<(CallId, Outcome)>,
    /// Isolated nodes, whose messages are dropped in both directions.
    isolated: Vec<u16>,
}

impl TestCluster {
    fn new(nodes: u16, spec: QuorumSpec) -> TestCluster {
        let store = QuorumStore::new(nodes, spec);
        let boot = |me| store.boot(Address::Node(me), None, &mut outbox(me, 0));
        let states = (1..=nodes).map(boot).collect();
        TestCluster {
            states,
            clocks: vec![1_000; usize::from(nodes)],
            store,
            in_flight: VecDeque::new(),
            responses: Vec::new(),
            isolated: Vec::new(),
        }
    }

    fn step(&mut self, me: u16, event: Event<QuorumStore>) {
        let index = usize::from(me) - 1;
        let mut out = outbox(me, self.clocks[index]);
        self.store.step(&mut self.states[index], event, &mut out);
        for effect in out.drain() {
            match effect {
                Effect::Send { to: Address::Node(to), msg } => {
                    self.in_flight.push_back((me, to, msg));
                }
                Effect::Answer { call, outcome } => self.responses.push((call, outcome)),
                _ => {}
            }
        }
    }

    fn settle(&mut self) {
        while let Some((from, to, msg)) = self.in_flight.pop_front() {
            if !self.isolated.contains(&from) && !self.isolated.contains(&to) {
                self.step(to, Event::Deliver { from: Address::Node(from), msg });
            }
        }
    }

    /// Sends a client request, delivers all messages and returns the response, if any.
    fn call(&mut self, node: u16, call: CallId, op: Op) -> Option<Outcome> {
        self.responses.clear();
        self.step(node, Event::Request { call, op });
        self.settle();
        self.responses.first().map(|(_, outcome)| *outcome)
    }

    fn value(&self, node: u16, key: u64) -> Option<u64> {
        self.states[usize::from(node) - 1].store().get(key).map(|versioned| versioned.value)
    }
}

fn outbox(me: u16, clock: u64) -> Outbox<QuorumStore> {
    Outbox::new(Address::Node(me), Instant(clock), KeyedRng::new(0), Identity(0), WriteId(0))
}

fn call(serial: u32, attempt: u16) -> CallId {
    CallId { client: Address::Client(1), serial, attempt }
}

const READ: Op = Op::Read { key: 1 };

const fn write(value: u64) -> Op {
    Op::Write { key: 1, value }
}

#[test]
fn overlapping_quorums_see_writes_and_repair_stale_replicas() {
    let mut cluster = TestCluster::new(3, QuorumSpec::default());
    cluster.isolated = vec![3];
    assert_eq!(cluster.call(1, call(1, 1), write(10)), Some(Outcome::Written));
    assert_eq!((cluster.value(2, 1), cluster.value(3, 1)), (Some(10), None));
    cluster.isolated = vec![1];
    assert_eq!(cluster.call(3, call(2, 1), READ), Some(Outcome::Read(Some(10))));
    assert_eq!(cluster.value(3, 1), Some(10), "read repair");
}

#[test]
fn requests_without_a_quorum_time_out_unless_sloppy() {
    for sloppy in [false, true] {
        let mut cluster = TestCluster::new(3, QuorumSpec { sloppy, ..QuorumSpec::default() });
        cluster.isolated = vec![2, 3];
        assert_eq!(cluster.call(1, call(1, 1), write(10)), None);
        cluster.step(1, Event::Timeout(Timer::QuorumTimeout(call(1, 1))));
        let response = cluster.responses.first().map(|(_, outcome)| *outcome);
        assert_eq!(response, sloppy.then_some(Outcome::Written));
        assert_eq!(cluster.call(1, call(2, 1), READ), None);
        cluster.step(1, Event::Timeout(Timer::QuorumTimeout(call(2, 1))));
        let response = cluster.responses.first().map(|(_, outcome)| *outcome);
        assert_eq!(response, sloppy.then_some(Outcome::Read(Some(10))));
    }
}

#[test]
fn clock_that_is_ahead_loses_later_writes() {
    let mut cluster = TestCluster::new(3, QuorumSpec::default());
    cluster.clocks[0] = 9_000_000;
    cluster.call(1, call(1, 1), write(10));
    assert_eq!(cluster.call(2, call(2, 1), write(20)), Some(Outcome::Written));
    assert_eq!(cluster.call(3, call(3, 1), READ), Some(Outcome::Read(Some(10))));
}

#[test]
fn version_query_orders_writes_despite_clock_skew() {
    for stamps in [TimestampSource::Clock, TimestampSource::Counter] {
        let spec = QuorumSpec { version_query: true, stamps, ..QuorumSpec::default() };
        let mut cluster = TestCluster::new(3, spec);
        cluster.clocks[0] = 9_000_000;
        cluster.call(1, call(1, 1), write(10));
        assert_eq!(cluster.call(2, call(2, 1), write(20)), Some(Outcome::Written));
        assert_eq!(cluster.call(3, call(3, 1), READ), Some(Outcome::Read(Some(20))));
    }
}

/// A coordinator with a slow clock handles two writes at once, so both find the same latest version
/// on the replicas. The two writes must still be given different versions.
#[test]
fn concurrent_writes_on_one_node_get_distinct_versions() {
    for version_query in [true, false] {
        let spec = QuorumSpec { version_query, ..QuorumSpec::default() };
        let mut cluster = TestCluster::new(3, spec);
        cluster.clocks[0] = 9_000_000;
        cluster.call(1, call(1, 1), write(10));
        cluster.step(2, Event::Request { call: call(2, 1), op: write(20) });
        cluster.step(2, Event::Request { call: call(3, 1), op: write(30) });
        cluster.settle();
        let mut versions = cluster.states[1].store().from(0);
        let newest = versions.next().map(|(_, versioned)| versioned.version.coordinator);
        assert_eq!(newest, Some(if version_query { 2 } else { 1 }));
        let held = [1, 2, 3].map(|node| cluster.value(node, 1));
        assert_eq!(
            held,
            [Some(if version_query { 30 } else { 10 }); 3],
            "ask first: {version_query}"
        );
    }
    let mut cluster = TestCluster::new(3, QuorumSpec::default());
    cluster.step(2, Event::Request { call: call(2, 1), op: write(20) });
    cluster.step(2, Event::Request { call: call(3, 1), op: write(30) });
    cluster.settle();
    assert_eq!(
        [1, 2, 3].map(|node| cluster.value(node, 1)),
        [Some(30); 3],
        "one tick of the clock"
    );
}

#[test]
fn counter_exceeds_only_the_versions_its_node_has_seen() {
    let mut cluster = TestCluster::new(
        3,
        QuorumSpec { stamps: TimestampSource::Counter, ..QuorumSpec::default() },
    );
    cluster.isolated = vec![3];
    cluster.call(1, call(1, 1), write(10));
    cluster.call(1, call(2, 1), write(11));
    cluster.isolated = vec![];
    // n3 missed both writes, so its logical clock is behind, and its write of 20 gets a lower
    // version than the write of 11. The write of 20 is acknowledged, but the read still returns 11.
    assert_eq!(cluster.call(3, call(3, 1), write(20)), Some(Outcome::Written));
    assert_eq!(cluster.call(2, call(4, 1), READ), Some(Outcome::Read(Some(11))));
}

#[test]
fn write_retried_on_another_node_keeps_its_version() {
    let spec =
        |idempotency| QuorumSpec { version_query: true, idempotency, ..QuorumSpec::default() };
    for once in [true, false] {
        let mut cluster = TestCluster::new(3, spec(once));
        cluster.call(1, call(1, 1), write(10));
        cluster.call(2, call(2, 1), write(20));
        assert_eq!(cluster.call(3, call(1, 2), write(10)), Some(Outcome::Written));
        let read = if once { 20 } else { 10 };
        assert_eq!(cluster.call(2, call(3, 1), READ), Some(Outcome::Read(Some(read))), "{once}");
    }
}

#[test]
fn partitioned_replicas_converge_and_lose_one_write() {
    let spec = QuorumSpec { sloppy: true, read: Some(1), write: Some(1), ..QuorumSpec::default() };
    let mut cluster = TestCluster::new(2, spec);
    cluster.isolated = vec![2];
    cluster.call(1, call(1, 1), write(10));
    cluster.call(1, call(2, 1), Op::Write { key: 2, value: 11 });
    cluster.clocks[1] = 2_000;
    cluster.call(2, call(3, 1), write(20));
    cluster.call(2, call(4, 1), Op::Write { key: 3, value: 21 });
    cluster.isolated = vec![];
    cluster.step(1, Event::Timeout(Timer::Reconcile));
    cluster.settle();
    for node in [1, 2] {
        let held = [1, 2, 3].map(|key| cluster.value(node, key));
        assert_eq!(held, [Some(20), Some(11), Some(21)], "n{node}");
    }
}

#[test]
fn anti_entropy_covers_many_keys_over_several_rounds() {
    let mut cluster = TestCluster::new(3, QuorumSpec { write: Some(1), ..QuorumSpec::default() });
    cluster.isolated = vec![2, 3];
    let count = DIGEST_MAX as u64 * 2 + 10;
    for key in 1..=count {
        cluster.call(1, call(key as u32, 1), Op::Write { key, value: key });
    }
    cluster.isolated = vec![];
    for _ in 0..6 {
        cluster.step(1, Event::Timeout(Timer::Reconcile));
        cluster.settle();
    }
    for node in [2, 3] {
        assert_eq!(cluster.states[node - 1].store().len() as u64, count);
    }
}

#[test]
fn read_waits_for_write_back() {
    let mut cluster =
        TestCluster::new(3, QuorumSpec { read_write_back: true, ..QuorumSpec::default() });
    // Isolate n2 and n3, so that the write is stored only on its coordinator, n1.
    cluster.isolated = vec![2, 3];
    cluster.call(1, call(1, 1), write(10));
    cluster.isolated = vec![];
    assert_eq!(cluster.call(1, call(2, 1), READ), Some(Outcome::Read(Some(10))));
    assert_eq!((cluster.value(2, 1), cluster.value(3, 1)), (Some(10), Some(10)));
    cluster.isolated = vec![1];
    assert_eq!(cluster.call(2, call(3, 1), READ), Some(Outcome::Read(Some(10))));
}
