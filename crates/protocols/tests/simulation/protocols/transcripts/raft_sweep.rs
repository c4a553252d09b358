//! Randomised tests of Raft. Safety must hold under all network and node faults within the failure
//! model, and progress must resume when the faults end.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::protocols::raft::{Raft, RaftSpec, Timer};
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{Address, CallId, CrashDurability, Op, Outcome, Role, Span};

use super::stepped_cluster::SteppedCluster;

const SEEDS: u64 = 300;
const MOVES: u64 = 800;
/// The key that all requests use. With a single key, every read can reveal a stale value.
const KEY: u64 = 1;

struct RandomRun {
    cluster: SteppedCluster<Raft>,
    nodes: u16,
    draws: u64,
    rng: KeyedRng,
    serial: u32,
    /// For each request, the value that it writes, or `None` for a read.
    requests: BTreeMap<u64, Option<u64>>,
    /// For each read, the highest log index of a write that was acknowledged before the read was
    /// sent.
    floors: BTreeMap<CallId, u64>,
    /// The highest log index of any write that has been acknowledged to the client.
    last_acked_index: u64,
    answers: u64,
}

impl RandomRun {
    fn new(seed: u64) -> RandomRun {
        let nodes = 1 + (seed % 5) as u16;
        let spec =
            RaftSpec { pre_vote: seed & 8 > 0, check_quorum: seed & 16 > 0, ..RaftSpec::default() };
        RandomRun {
            cluster: SteppedCluster::new(Raft::new(nodes, spec), nodes, false),
            nodes,
            draws: 0,
            rng: KeyedRng::new(seed),
            serial: 0,
            requests: BTreeMap::new(),
            floors: BTreeMap::new(),
            last_acked_index: 0,
            answers: 0,
        }
    }

    fn below(&mut self, end: u64) -> u64 {
        self.draws += 1;
        self.rng.number(Identity(self.draws), Purpose::Own, &(0..=end - 1))
    }

    fn node(&mut self) -> u16 {
        self.below(u64::from(self.nodes)) as u16 + 1
    }

    fn is_up(&self, node: u16) -> bool {
        self.cluster.state(node).is_some()
    }

    fn random_step(&mut self) {
        let node = self.node();
        match self.below(100) {
            0..2 => self.cluster.timeout(node, Timer::Election),
            2..9 => self.cluster.timeout(node, Timer::Heartbeat),
            9..10 => self.cluster.timeout(node, Timer::CheckQuorum),
            10..24 => self.cluster.sync(node, true),
            24..33 => self.send_request(node),
            33..34 if self.is_up(node) => {
                let durability = [CrashDurability::Durable, CrashDurability::UnsyncedLost]
                    [self.below(2) as usize];
                self.cluster.crash(node, durability);
            }
            34..40 if !self.is_up(node) => self.cluster.boot(node),
            40..42 => {
                let span = Span::millis(self.below(100));
                self.cluster.wait(span);
            }
            _ => self.deliver_random_message(),
        }
    }

    /// Delivers a random in-flight message, occasionally dropping or duplicating it.
    fn deliver_random_message(&mut self) {
        let count = self.cluster.flights.len() as u64;
        if count == 0 {
            return;
        }
        // Usually pick one of the three oldest messages in flight, so that elections can finish.
        let reach = if self.below(4) == 0 { count } else { count.min(3) };
        let place = self.below(reach) as usize;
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

    fn leads(&self, node: u16) -> bool {
        self.cluster.state(node).is_some_and(|state| state.role == Role::Leader)
    }

    fn send_request(&mut self, node: u16) {
        // If some node considers itself the leader, send three out of four requests to that node.
        let leader = (1..=self.nodes).find(|node| self.leads(*node));
        let node = leader.filter(|_| self.below(4) > 0).unwrap_or(node);
        self.serial += 1;
        // Make about one request in four a retry of an earlier request.
        let again = self.serial > 5 && self.below(4) == 0;
        let serial = if again { self.serial - 3 } else { self.serial };
        let call = CallId { client: Address::Client(1), serial, attempt: 1 + u16::from(again) };
        let value = (serial % 3 > 0).then_some(u64::from(serial));
        self.requests.insert(call.key(), value);
        if let Some(value) = value {
            self.cluster.request(&[node], call, Op::Write { key: KEY, value });
        } else {
            // Give each read attempt a unique ID, because `floors` is keyed by that ID. It records
            // the last write acknowledged before the attempt, which the response must not be older
            // than.
            let call = CallId { attempt: self.serial as u16, ..call };
            self.floors.insert(call, self.last_acked_index);
            self.cluster.request(&[node], call, Op::Read { key: KEY });
        }
    }

    /// Returns the values of the committed writes by log index. If a retried request appears twice
    /// in the log, only its first entry counts.
    fn writes(&self) -> BTreeMap<u64, u64> {
        let mut seen = BTreeSet::new();
        let log_tracker = self.cluster.oracles.truth().logs();
        let decided =
            (1..=log_tracker.len()).filter_map(|slot| Some((slot, log_tracker.get(slot)?.entry)));
        let first = decided.filter(|(_, entry)| entry.value != 0 && seen.insert(entry.value));
        first.filter_map(|(slot, entry)| Some((slot, self.requests[&entry.value]?))).collect()
    }

    fn check_answers(&mut self) {
        for (call, outcome) in std::mem::take(&mut self.cluster.answers) {
            let writes = self.writes();
            self.answers += u64::from(!matches!(outcome, Outcome::Redirect(_)));
            match outcome {
                Outcome::Redirect(_) | Outcome::Refused | Outcome::Busy => {}
                Outcome::Written => {
                    let value = self.requests[&call.key()].expect("it was a write");
                    let slot = writes.iter().find(|(_, of)| **of == value);
                    let (slot, _) = slot.expect("what was answered is committed");
                    self.last_acked_index = self.last_acked_index.max(*slot);
                }
                Outcome::Read(found) => {
                    // Check that the read is linearizable. It must not return a value older than
                    // the last write that was acknowledged before the read was sent.
                    let floor = self.floors[&call];
                    let at = match found {
                        Some(value) => *writes.iter().find(|w| *w.1 == value).expect("written").0,
                        None => 0,
                    };
                    let over = writes.range(at + 1..).next().map_or(u64::MAX, |(slot, _)| *slot);
                    assert!(
                        over > floor,
                        "{call} read {found:?}, which is older than slot {floor}"
                    );
                }
            }
        }
    }

    /// Ends all faults: restarts every node, elects a leader and lets the followers catch up.
    fn recover(&mut self) {
        for node in 1..=self.nodes {
            if !self.is_up(node) {
                self.cluster.boot(node);
            }
        }
        for turn in 0..50 {
            let term = |node: &u16| self.cluster.state(*node).map(|state| state.term);
            let leader = (1..=self.nodes).filter(|node| self.leads(*node)).max_by_key(term);
            self.cluster.wait(Span::secs(1));
            match leader {
                Some(leader) => self.cluster.timeout(leader, Timer::Heartbeat),
                None => self.cluster.timeout(1 + (turn % self.nodes), Timer::Election),
            }
            self.settle();
        }
    }

    fn settle(&mut self) {
        for _ in 0..200 {
            (1..=self.nodes).for_each(|node| self.cluster.sync(node, false));
            let Some(_) = self.cluster.flights.first() else { continue };
            let flight = self.cluster.flights.remove(0);
            self.cluster.deliver(flight);
        }
    }
}

/// Asserts that a fully synced disk matches its node's in-memory state.
fn assert_disk_agrees(cluster: &SteppedCluster<Raft>, node: u16) {
    let (Some(state), disk) = (cluster.state(node), cluster.disk(node)) else { return };
    if disk.written() == disk.synced() {
        let stable = disk.stable().cloned().unwrap_or_default();
        let vote = stable.vote.and_then(Address::node);
        assert_eq!((stable.term, vote), (state.term, state.vote), "the ballot of n{node}");
        assert_eq!(stable.log, state.log, "the log of n{node}");
        assert_eq!(state.synced, state.log.last_index(), "what n{node} holds to be synced");
    }
}

fn play(seed: u64) -> (RandomRun, Vec<u64>) {
    let mut run = RandomRun::new(seed);
    for _ in 0..MOVES {
        run.random_step();
        run.check_answers();
        (1..=run.nodes).for_each(|node| assert_disk_agrees(&run.cluster, node));
        let text = run.cluster.take_text();
        assert!(!text.contains("VIOLATED"), "seed {seed}: {text}");
    }
    run.recover();
    let text = run.cluster.take_text();
    assert!(!text.contains("VIOLATED"), "seed {seed}: {text}");
    let commits = (1..=run.nodes).filter_map(|node| run.cluster.state(node));
    let commits = commits.map(|state| state.commit).collect();
    (run, commits)
}

#[test]
#[ignore = "slow"]
fn raft_is_safe_under_random_faults_and_recovers() {
    let (mut answers, mut decided) = (0, 0);
    for seed in 0..SEEDS {
        let (run, commits) = play(seed);
        let length = run.cluster.state(1).expect("all are up").log.last_index();
        assert!(
            commits.iter().all(|commit| *commit == length && length > 0),
            "seed {seed}: after the storm the commit indexes are {commits:?} of {length}"
        );
        answers += run.answers;
        decided += length;
    }
    // Check that the runs made progress despite the faults. Otherwise they would test very little.
    assert!(answers > 5 * SEEDS && decided > 10 * SEEDS, "{answers} answers, {decided} entries");
}

#[test]
fn random_run_is_deterministic() {
    let run = || play(3).0.cluster.state(1).expect("all are up").clone();
    assert_eq!(run(), run());
}
