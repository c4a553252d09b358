//! Randomised tests of Paxos and Multi-Paxos. Safety must hold under all network and node faults
//! within the failure model, and progress must resume when the faults end.
//!
//! The oracles see only the events that nodes report, so the tests also inspect the disks after
//! each step. A value is chosen as soon as a quorum has accepted it in one ballot. From then on,
//! every value accepted in a higher ballot must be the same (Paxos Made Simple, §2.2, P2b). No disk
//! may ever retract a promise.

use std::collections::BTreeMap;

use faultlab_protocols::protocols::paxos::Ballot;
use faultlab_protocols::protocols::paxos::multi::{self, MultiPaxos, MultiPaxosSpec};
use faultlab_protocols::protocols::paxos::single::{self, Paxos, PaxosSpec};
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{Address, CallId, CrashDurability, Op, Outcome, Protocol};

use super::protocol_adapters::Scriptable;
use super::stepped_cluster::SteppedCluster;

const SEEDS: u64 = 200;
const MOVES: u64 = 400;
const KEY: u64 = 1;

/// An accepted proposal: slot, ballot, and the key of the request.
type Acceptance = (u64, Ballot, u64);

/// A Paxos variant whose promises and accepted proposals the test can read from disk.
trait Inspectable: Scriptable {
    /// Returns the protocol and cluster size (one to five nodes) for a seed.
    fn for_seed(seed: u64) -> (Self, u16);
    /// Returns the size of the accept quorum.
    fn accept_quorum(&self) -> u16;
    /// Returns the promised ballot on a disk.
    fn promised(stable: &Self::Stable) -> Ballot;
    /// Returns the accepted proposals on a disk.
    fn accepted(stable: &Self::Stable) -> Vec<Acceptance>;
    /// Returns whether firing this timer makes a stalled node retry, so that the test can use it to
    /// restore progress.
    fn triggers_retry(timer: &Self::Timer) -> bool;
}

impl Inspectable for Paxos {
    fn for_seed(seed: u64) -> (Paxos, u16) {
        let nodes = 1 + (seed % 5) as u16;
        let flexible = seed & 16 > 0;
        let accept_quorum = flexible.then_some(1 + nodes / 3);
        let prepare_quorum = accept_quorum.map(|accept| nodes + 1 - accept);
        let proposer_backoff = seed & 8 > 0;
        let spec =
            PaxosSpec { proposer_backoff, prepare_quorum, accept_quorum, ..PaxosSpec::default() };
        (Paxos::new(nodes, spec), nodes)
    }

    fn accept_quorum(&self) -> u16 {
        self.quorums().accept
    }

    fn promised(stable: &single::Stable) -> Ballot {
        stable.promised
    }

    fn accepted(stable: &single::Stable) -> Vec<Acceptance> {
        let last = stable.accepted.iter();
        last.map(|last| (1, last.ballot, last.value.call.key())).collect()
    }

    fn triggers_retry(_: &single::Timer) -> bool {
        true
    }
}

impl Inspectable for MultiPaxos {
    fn for_seed(seed: u64) -> (MultiPaxos, u16) {
        let nodes = 1 + (seed % 5) as u16;
        let flexible = seed & 16 > 0;
        let accept_quorum = flexible.then_some(1 + nodes / 3);
        let prepare_quorum = accept_quorum.map(|accept| nodes + 1 - accept);
        let proposer_backoff = seed & 8 > 0;
        let spec = MultiPaxosSpec {
            proposer_backoff,
            prepare_quorum,
            accept_quorum,
            ..MultiPaxosSpec::default()
        };
        (MultiPaxos::new(nodes, spec), nodes)
    }

    fn accept_quorum(&self) -> u16 {
        self.quorums().accept
    }

    fn promised(stable: &multi::Stable) -> Ballot {
        stable.promised
    }

    fn accepted(stable: &multi::Stable) -> Vec<Acceptance> {
        let entries = stable.log.iter();
        entries.map(|(slot, entry)| (*slot, entry.ballot, entry.slot().value)).collect()
    }

    fn triggers_retry(timer: &multi::Timer) -> bool {
        MultiPaxos::timer(timer).awaits
    }
}

/// Tracks which values Paxos has chosen, by reading the accepted proposals from the nodes' disks.
#[derive(Default)]
struct DiskChecker {
    promised: BTreeMap<u16, Ballot>,
    /// For each slot and ballot, the value and all nodes that ever accepted it.
    accepted: BTreeMap<(u64, Ballot), (u64, Vec<u16>)>,
    chosen: BTreeMap<u64, (Ballot, u64)>,
}

impl DiskChecker {
    fn check_disks<P: Inspectable>(&mut self, cluster: &SteppedCluster<P>, seed: u64) {
        for node in 1..=cluster.nodes() {
            let Some(stable) = cluster.disk(node).stable() else { continue };
            let promised = P::promised(stable);
            let before = self.promised.insert(node, promised).unwrap_or_default();
            assert!(before <= promised, "seed {seed}: n{node} takes a promise back");
            for (slot, ballot, value) in P::accepted(stable) {
                self.accept(cluster.protocol.accept_quorum(), node, (slot, ballot, value), seed);
            }
        }
    }

    fn accept(&mut self, needed: u16, node: u16, (slot, ballot, value): Acceptance, seed: u64) {
        let (known, acceptors) = self.accepted.entry((slot, ballot)).or_insert((value, Vec::new()));
        assert_eq!(*known, value, "seed {seed}: two values in slot {slot} under {ballot:?}");
        if acceptors.contains(&node) {
            return;
        }
        acceptors.push(node);
        if let Some((chosen, of)) = self.chosen.get(&slot) {
            assert!(
                ballot < *chosen || *of == value,
                "seed {seed}: slot {slot} has {of} chosen under {chosen:?}, and n{node} accepts \
                 {value} under {ballot:?}"
            );
        }
        if acceptors.len() >= usize::from(needed) {
            let first = self.chosen.entry(slot).or_insert((ballot, value));
            *first = (*first).min((ballot, value));
        }
    }
}

struct RandomRun<P: Inspectable> {
    cluster: SteppedCluster<P>,
    nodes: u16,
    seed: u64,
    rng: KeyedRng,
    draws: u64,
    serial: u32,
    disk_checker: DiskChecker,
    answers: u64,
}

impl<P: Inspectable> RandomRun<P> {
    fn new(seed: u64) -> RandomRun<P> {
        let (protocol, nodes) = P::for_seed(seed);
        RandomRun {
            cluster: SteppedCluster::new(protocol, nodes, false),
            nodes,
            seed,
            rng: KeyedRng::new(seed),
            draws: 0,
            serial: 0,
            disk_checker: DiskChecker::default(),
            answers: 0,
        }
    }

    fn below(&mut self, end: usize) -> usize {
        self.draws += 1;
        self.rng.number(Identity(self.draws), Purpose::Own, &(0..=end as u64 - 1)) as usize
    }

    fn random_step(&mut self) {
        let node = self.below(usize::from(self.nodes)) as u16 + 1;
        let up = self.cluster.state(node).is_some();
        match self.below(100) {
            0..4 if !self.cluster.armed(node).is_empty() => {
                let timer = self.below(self.cluster.armed(node).len());
                let timer = self.cluster.armed(node)[timer].clone();
                self.cluster.timeout(node, timer);
            }
            4..22 => self.cluster.sync(node, true),
            22..28 => self.send_request(node),
            28..30 if up => {
                let durability =
                    [CrashDurability::Durable, CrashDurability::UnsyncedLost][self.below(2)];
                self.cluster.crash(node, durability);
            }
            30..40 if !up => self.cluster.boot(node),
            _ => self.deliver_random_message(),
        }
        self.check_invariants();
    }

    /// Delivers a random in-flight message, occasionally dropping or duplicating it.
    fn deliver_random_message(&mut self) {
        let count = self.cluster.flights.len();
        if count == 0 {
            return;
        }
        let reach = if self.below(4) == 0 { count } else { count.min(3) };
        let place = self.below(reach);
        let flight = self.cluster.flights.remove(place);
        match self.below(20) {
            0 => {}
            1 => {
                self.cluster.flights.push(flight.clone());
                self.cluster.deliver(flight);
            }
            _ => self.cluster.deliver(flight),
        }
    }

    fn send_request(&mut self, node: u16) {
        let again = self.serial > 0 && self.below(4) == 0;
        if !again {
            self.serial += 1;
        }
        // A retry reuses the serial number of a random earlier request.
        let serial = if again { 1 + self.below(self.serial as usize) as u32 } else { self.serial };
        let call = CallId { client: Address::Client(1), serial, attempt: 1 + u16::from(again) };
        let op = match serial % 3 {
            0 => Op::Read { key: KEY },
            _ => Op::Write { key: KEY, value: u64::from(serial) },
        };
        self.cluster.request(&[node], call, op);
    }

    fn check_invariants(&mut self) {
        let (text, seed) = (self.cluster.take_text(), self.seed);
        assert!(!text.contains("VIOLATED"), "seed {seed}:\n{text}");
        self.disk_checker.check_disks(&self.cluster, seed);
        let responses = self.cluster.answers.drain(..);
        self.answers +=
            responses.filter(|(_, o)| !matches!(o, Outcome::Redirect(_))).count() as u64;
    }

    /// Restarts all nodes, delivers all messages and fires one timer at a time until a request
    /// completes. Enables backoff, because duelling proposers could otherwise livelock.
    fn recover(&mut self) {
        let seed = self.seed;
        self.cluster.protocol.set("back_off", true);
        for node in 1..=self.nodes {
            if self.cluster.state(node).is_none() {
                self.cluster.boot(node);
            }
        }
        let before = self.answers;
        for turn in 0..40 {
            for _ in 0..5_000 {
                (1..=self.nodes).for_each(|node| self.cluster.sync(node, false));
                self.check_invariants();
                if self.cluster.flights.is_empty() {
                    break;
                }
                let flight = self.cluster.flights.remove(0);
                self.cluster.deliver(flight);
                self.check_invariants();
            }
            (1..=self.nodes).for_each(|node| self.send_request(node));
            self.check_invariants();
            if self.answers > before {
                return;
            }
            let node = 1 + turn % self.nodes;
            let timer =
                self.cluster.armed(node).iter().find(|timer| P::triggers_retry(timer)).cloned();
            if let Some(timer) = timer {
                self.cluster.timeout(node, timer);
            }
        }
        panic!("seed {seed}: nobody is answered though all is well");
    }
}

fn sweep<P: Inspectable>() {
    let (mut answers, mut chosen) = (0, 0);
    for seed in 0..SEEDS {
        let mut run = RandomRun::<P>::new(seed);
        (0..MOVES).for_each(|_| run.random_step());
        answers += run.answers;
        run.recover();
        chosen += run.disk_checker.chosen.len() as u64;
    }
    assert!(
        answers > SEEDS && chosen > SEEDS * 9 / 10,
        "the storm leaves room: {answers}, {chosen}"
    );
}

#[test]
fn single_decree_paxos_is_safe_under_random_faults() {
    sweep::<Paxos>();
}

#[test]
#[ignore = "slow"]
fn multi_paxos_is_safe_under_random_faults() {
    sweep::<MultiPaxos>();
}
