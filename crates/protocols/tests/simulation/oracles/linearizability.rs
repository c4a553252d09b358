//! Differential tests of the linearizability checker, and tests that a cloned set of property
//! checkers (oracles) behaves like the original.
//!
//! The checker is compared with two independent ones: `porcupine-rs`, and a brute-force search that
//! is obviously correct but only feasible for a few operations.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;
use std::process::Command;

use faultlab_protocols::oracles::failures::linearizable::check;
use faultlab_protocols::oracles::{Bounds, Operation, OracleSet, Signal, Subject, every_property};
use faultlab_sim::protocol::{MessageClass, MessageKind};
use faultlab_sim::rng::mix;
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, FaultId, Instant, MessageSummary, Op,
    Outcome, ProcessState, ProtocolEvent, Record, Role, Slot,
};

/// A deterministic RNG for tests that hashes a counter.
struct TestRng(u64);

impl TestRng {
    fn below(&mut self, sides: u64) -> u64 {
        self.0 = self.0.wrapping_add(1);
        mix(self.0) % sides
    }

    fn hits(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let length = items.len().max(1) as u64;
        items.get(self.below(length) as usize)
    }
}

/// Parameters of a random history.
struct HistoryParams {
    clients: u16,
    keys: u64,
    calls: usize,
    /// The probability, in percent, that a client abandons its outstanding request when the history
    /// generator picks that client for the next step.
    give_up_percent: u64,
}

/// Generates a linearizable history by applying each operation atomically. An abandoned operation
/// may take effect at any later time, or never.
fn linearizable_history(rng: &mut TestRng, shape: &HistoryParams) -> Vec<Operation> {
    let mut store: BTreeMap<u64, u64> = BTreeMap::new();
    let mut open: Vec<Option<(usize, Option<Outcome>)>> = vec![None; usize::from(shape.clients)];
    let mut orphans: Vec<usize> = Vec::new();
    let mut history: Vec<Operation> = Vec::new();
    let effect = |store: &mut BTreeMap<u64, u64>, op: Op| match op {
        Op::Read { key } => Outcome::Read(store.get(&key).copied()),
        Op::Write { key, value } => {
            store.insert(key, value);
            Outcome::Written
        }
    };
    let mut event = 0;
    while history.len() < shape.calls || open.iter().any(Option::is_some) {
        event += 1;
        if !orphans.is_empty() && rng.hits(10) {
            let late = orphans.swap_remove(rng.below(orphans.len() as u64) as usize);
            effect(&mut store, history[late].op);
            continue;
        }
        let client = rng.below(u64::from(shape.clients)) as usize;
        match open[client] {
            None if history.len() < shape.calls => {
                let (key, value) = (1 + rng.below(shape.keys), history.len() as u64 + 100);
                let op = if rng.hits(50) { Op::Read { key } } else { Op::Write { key, value } };
                open[client] = Some((history.len(), None));
                history.push(Operation {
                    call: (Address::Client(client as u16 + 1), history.len() as u32 + 1),
                    op,
                    called_at: Instant(event),
                    invocation: EventId(event as u32),
                    response: None,
                    ended: None,
                    slot: None,
                });
            }
            None => {}
            Some((call, answer)) if rng.hits(shape.give_up_percent) => {
                history[call].ended = Some(EventId(event as u32));
                open[client] = None;
                if answer.is_none() && rng.hits(60) {
                    orphans.push(call);
                }
            }
            Some((call, None)) => {
                open[client] = Some((call, Some(effect(&mut store, history[call].op))));
            }
            Some((call, Some(outcome))) => {
                history[call].ended = Some(EventId(event as u32));
                history[call].response = Some((Instant(event), outcome));
                open[client] = None;
            }
        }
    }
    history
}

/// Changes the results of a few reads, which may or may not violate linearizability.
fn mutate(rng: &mut TestRng, history: &mut [Operation]) {
    let values: Vec<Option<u64>> = history
        .iter()
        .filter_map(|operation| match operation.op {
            Op::Write { value, .. } => Some(Some(value)),
            Op::Read { .. } => None,
        })
        .chain([None])
        .collect();
    let reads: Vec<usize> = (0..history.len())
        .filter(|index| matches!(history[*index].response, Some((_, Outcome::Read(_)))))
        .collect();
    for _ in 0..=rng.below(2) {
        let (Some(&read), Some(&value)) = (rng.pick(&reads), rng.pick(&values)) else { return };
        let saw = history[read].response.as_mut().expect("it was returned");
        saw.1 = Outcome::Read(value);
    }
}

/// Asks `porcupine-rs` which of the histories are linearizable. It runs in a package of its own, so
/// that only the long checks build its 30 crates.
fn porcupine_verdicts(histories: &[Vec<Operation>]) -> Vec<bool> {
    let describe = |operation: &Operation| {
        let (kind, value) = match (operation.op, operation.response) {
            (Op::Write { value, .. }, _) => ("write", Some(value)),
            (_, Some((_, Outcome::Read(value)))) => ("read", value),
            _ => return None,
        };
        // Give a write without a response an infinite return time. Porcupine can then order it
        // last, which is equivalent to the write never taking effect.
        let end = end_of(operation).map_or(i64::MAX, |event| i64::from(event.0));
        let value = value.map_or("none".to_owned(), |value| value.to_string());
        Some(format!("{} {end} {kind} {} {value};", operation.invocation.0, operation.op.key()))
    };
    let line = |history: &Vec<_>| history.iter().filter_map(describe).collect::<String>() + "\n";
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("porcupine");
    let file = folder.with_extension("txt");
    std::fs::write(&file, histories.iter().map(line).collect::<String>()).expect("it is written");
    let output = Command::new(env!("CARGO"))
        .args(["run", "--quiet", "--locked", "--manifest-path", "tests/porcupine/Cargo.toml"])
        .env("CARGO_TARGET_DIR", folder)
        .stdin(File::open(file).expect("it was written"))
        .output()
        .expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let verdicts = String::from_utf8_lossy(&output.stdout);
    verdicts.lines().map(|verdict| verdict.parse().expect("true or false")).collect()
}

fn end_of(operation: &Operation) -> Option<EventId> {
    operation.response.and(operation.ended)
}

/// Checks linearizability by trying every order of the operations. Takes exponential time.
fn some_order_explains(history: &[Operation]) -> bool {
    fn from(left: &[&Operation], store: &BTreeMap<u64, u64>) -> bool {
        if left.iter().all(|operation| end_of(operation).is_none()) {
            return true;
        }
        let first_end = left.iter().filter_map(|operation| end_of(operation)).min();
        (0..left.len()).any(|index| {
            let next = left[index];
            if first_end.is_some_and(|end| end < next.invocation) {
                return false;
            }
            let mut store = store.clone();
            match (next.op, next.response) {
                (Op::Write { key, value }, _) => {
                    store.insert(key, value);
                }
                (Op::Read { key }, Some((_, outcome))) => {
                    if outcome != Outcome::Read(store.get(&key).copied()) {
                        return false;
                    }
                }
                (Op::Read { .. }, None) => {}
            }
            let rest: Vec<&Operation> =
                left.iter().enumerate().filter(|(i, _)| *i != index).map(|(_, o)| *o).collect();
            from(&rest, &store)
        })
    }
    from(&history.iter().collect::<Vec<_>>(), &BTreeMap::new())
}

/// Truncates a history just after `event`: later operations are removed, and later responses are
/// treated as not yet received.
fn history_until(history: &[Operation], event: EventId) -> Vec<Operation> {
    let begun = history.iter().filter(|operation| operation.invocation <= event);
    begun
        .map(|operation| match operation.ended {
            Some(ended) if ended > event => Operation { ended: None, response: None, ..*operation },
            _ => *operation,
        })
        .collect()
}

/// Our linearizability checker agrees with `porcupine-rs` on thousands of histories, including many
/// linearizable and many non-linearizable ones.
#[test]
#[ignore = "slow"]
fn the_checker_agrees_with_porcupine() {
    let (mut held, mut violated, mut given_up) = (0, 0, 0);
    let mut histories = Vec::new();
    for seed in 0..4_000 {
        let mut rng = TestRng(seed << 32);
        let clients = 2 + rng.below(5) as u16;
        let (keys, calls) = (1 + rng.below(3), 6 + rng.below(30) as usize);
        let shape = HistoryParams { clients, keys, calls, give_up_percent: rng.below(3) * 10 };
        let mut history = linearizable_history(&mut rng, &shape);
        assert_eq!(check(&history), Ok(()), "seed {seed}: a legal history is called wrong");
        if rng.hits(75) {
            mutate(&mut rng, &mut history);
        }
        let open = |o: &&Operation| o.response.is_none() && matches!(o.op, Op::Write { .. });
        given_up += history.iter().filter(open).count();
        histories.push(history);
    }
    let verdicts = porcupine_verdicts(&histories);
    assert_eq!(verdicts.len(), histories.len());
    for (seed, (history, theirs)) in histories.iter().zip(verdicts).enumerate() {
        let ours = check(history);
        assert_eq!(ours.is_ok(), theirs, "seed {seed}: {ours:?}\n{history:#?}");
        if theirs { held += 1 } else { violated += 1 }
    }
    assert!(held > 1_000 && violated > 1_000 && given_up > 4_000, "{held} {violated} {given_up}");
}

/// On small histories, the linearizability checker must agree with a brute-force search. It must
/// report a violation at the first response that makes the history non-linearizable, and the
/// operations that it cites as evidence must suffice to prove the violation.
#[test]
#[ignore = "slow"]
fn the_checker_agrees_with_trying_every_order() {
    let (mut held, mut violated) = (0, 0);
    for seed in 0..6_000 {
        let mut rng = TestRng(seed << 32 | 1 << 63);
        let (clients, calls) = (2 + rng.below(3) as u16, 3 + rng.below(5) as usize);
        let shape = HistoryParams { clients, keys: 1, calls, give_up_percent: 12 };
        let mut history = linearizable_history(&mut rng, &shape);
        mutate(&mut rng, &mut history);
        let Err(finding) = check(&history) else {
            assert!(some_order_explains(&history), "seed {seed}: {history:#?}");
            held += 1;
            continue;
        };
        violated += 1;
        let before = history_until(&history, EventId(finding.event.0 - 1));
        let after = history_until(&history, finding.event);
        assert!(some_order_explains(&before), "seed {seed}: found too late: {finding:?}");
        assert!(!some_order_explains(&after), "seed {seed}: found too soon: {finding:?}");

        assert!((1..=4).contains(&finding.evidence.len()), "seed {seed}: {finding:?}");
        let named = |o: &&Operation| {
            finding.evidence.iter().any(|event| *event == o.invocation || Some(*event) == o.ended)
        };
        let calls: Vec<Operation> = after.iter().filter(named).copied().collect();
        let seen: BTreeSet<u64> = calls.iter().filter_map(value_of).collect();
        let with_writes: Vec<Operation> = after
            .iter()
            .filter(|o| matches!(o.op, Op::Write { value, .. } if seen.contains(&value)))
            .filter(|write| !calls.iter().any(|call| call.call == write.call))
            .chain(&calls)
            .copied()
            .collect();
        assert!(!some_order_explains(&with_writes), "seed {seed}: {finding:?}\n{with_writes:#?}");
    }
    assert!(held > 1_500 && violated > 1_500, "{held} {violated}");
}

/// Returns the value that an operation wrote or read.
fn value_of(operation: &Operation) -> Option<u64> {
    match (operation.op, operation.response) {
        (Op::Write { value, .. }, _) => Some(value),
        (Op::Read { .. }, Some((_, Outcome::Read(value)))) => value,
        _ => None,
    }
}

/// The checker handles 5,000 operations by 10 clients on 10 keys, and finds a single stale read
/// among them.
#[test]
fn stale_read_is_found_in_a_long_history() {
    let mut rng = TestRng(77);
    let shape = HistoryParams { clients: 10, keys: 10, calls: 5_000, give_up_percent: 0 };
    let mut history = linearizable_history(&mut rng, &shape);
    assert_eq!(check(&history), Ok(()));

    let old = history.iter().find_map(value_of).expect("something was written");
    let key = history.iter().find(|o| value_of(o) == Some(old)).map(|o| o.op.key());
    let read = |o: &&mut Operation| {
        matches!(o.response, Some((_, Outcome::Read(_)))) && Some(o.op.key()) == key
    };
    let stale = history.iter_mut().rfind(read).expect("something was read");
    let answered = stale.ended;
    stale.response.as_mut().expect("it was returned").1 = Outcome::Read(Some(old));
    let finding = check(&history).expect_err("what was long overwritten was read");
    assert_eq!((Some(finding.subject), Some(finding.event)), (key.map(Subject::Key), answered));
}

/// Generates a trace of arbitrary node and client events that follows no protocol.
fn random_trace(rng: &mut TestRng, records: u32) -> Vec<Record> {
    let mut lengths = [0_u64; NODES as usize];
    let mut lives = [ProcessState::Up; NODES as usize];
    let mut open: Vec<(CallId, Op)> = Vec::new();
    let (mut now, mut serial) = (0, 0);
    let run = (0..records).map(|id| {
        now += rng.below(40_000);
        let number = rng.below(u64::from(NODES)) as u16;
        let index = usize::from(number);
        let node = Address::Node(number + 1);
        let (who, what) = match rng.below(100) {
            0..8 => {
                serial += 1;
                let client = Address::Client(1 + rng.below(3) as u16);
                let call = CallId { client, serial, attempt: 1 };
                let (key, value) = (rng.below(3), u64::from(serial));
                let op = if rng.hits(50) { Op::Read { key } } else { Op::Write { key, value } };
                open.push((call, op));
                (Some(client), EventKind::Client(ClientReport::Called { call, op }))
            }
            8..16 if !open.is_empty() => {
                let (call, op) = open.swap_remove(rng.below(open.len() as u64) as usize);
                (Some(call.client), EventKind::Client(end(rng, call, op)))
            }
            16 => (None, EventKind::Injected(FaultId(rng.below(3) as u32))),
            17 => (None, EventKind::Healed(FaultId(rng.below(3) as u32))),
            18..22 => {
                let process_state =
                    [ProcessState::Up, ProcessState::Up, ProcessState::Paused, ProcessState::Down]
                        [rng.below(4) as usize];
                let was = std::mem::replace(&mut lives[index], process_state);
                let boots = was == ProcessState::Down && process_state == ProcessState::Up;
                (
                    Some(node),
                    if boots { EventKind::Booted } else { EventKind::StateChanged(process_state) },
                )
            }
            _ => (
                Some(node),
                EventKind::Noted(random_protocol_event(rng, &mut lengths[index], &open)),
            ),
        };
        Record { at: Instant(now), id: EventId(id), who, because: [].into_iter().collect(), what }
    });
    run.collect()
}

/// Number of nodes that appear in the randomly generated test traces.
const NODES: u16 = 4;

fn end(rng: &mut TestRng, call: CallId, op: Op) -> ClientReport {
    match op {
        _ if rng.hits(15) => ClientReport::Abandoned { call, op },
        Op::Write { .. } => ClientReport::Returned { call, op, outcome: Outcome::Written },
        Op::Read { .. } => {
            let value = (!rng.hits(30)).then(|| rng.below(40));
            ClientReport::Returned { call, op, outcome: Outcome::Read(value) }
        }
    }
}

fn random_protocol_event(
    rng: &mut TestRng,
    length: &mut u64,
    open: &[(CallId, Op)],
) -> ProtocolEvent {
    let picked = rng.pick(open).copied();
    let epoch = 1 + rng.below(2);
    let entry = picked.map_or(Slot::no_op(epoch), |(call, op)| Slot::of(epoch, call, op));
    let peer = Address::Node(1 + rng.below(u64::from(NODES)) as u16);
    match rng.below(40) {
        0..8 => {
            let role = [Role::Follower, Role::Candidate, Role::Leader][rng.below(3) as usize];
            ProtocolEvent::Role { role, epoch: rng.below(12) }
        }
        8..10 => ProtocolEvent::Voted { epoch: rng.below(12), candidate: peer },
        10..20 => {
            *length += 1;
            ProtocolEvent::Appended { slot: *length, entry }
        }
        20..22 => {
            let from = 1 + rng.below(*length + 1);
            *length = from - 1;
            ProtocolEvent::Truncated { from }
        }
        22..24 => {
            *length = rng.below(4);
            ProtocolEvent::Restored((0..*length).map(|_| entry).collect())
        }
        24..34 => ProtocolEvent::Decided { slot: 1 + rng.below(*length + 2), entry },
        34..37 => ProtocolEvent::Suspects(peer),
        _ => ProtocolEvent::Trusts(peer),
    }
}

/// Returns a copy of `record` turned into a message send, which the property checkers must ignore.
fn noise(record: &Record) -> Record {
    static KIND: MessageKind =
        MessageKind { name: "noise", glyph: '~', nature: MessageClass::Probe, fields: &[] };
    let what = EventKind::Sent { to: Address::Node(1), detail: MessageSummary::new(&KIND, [0; 4]) };
    Record { who: Some(Address::Node(2)), what, ..record.clone() }
}

/// A clone of an `OracleSet` must report the same findings as a set that was never cloned. The
/// clone must not be affected by events that the original observes later, or by extra message
/// records in the trace.
#[test]
#[ignore = "slow"]
fn forked_oracle_set_gives_the_same_signals() {
    let mut heard: BTreeSet<&'static str> = BTreeSet::new();
    for seed in 0..60 {
        let mut rng = TestRng(seed << 32);
        let run = random_trace(&mut rng, 600);
        let (mut straight, mut signals) =
            (OracleSet::new(&Bounds::default(), NODES, &every_property()), Vec::new());
        for record in &run {
            straight.observe(record, &mut signals);
        }
        heard.extend(signals.iter().map(Signal::property));

        let (mut forked, mut same) =
            (OracleSet::new(&Bounds::default(), NODES, &every_property()), Vec::new());
        for (index, record) in run.iter().enumerate() {
            if index % 50 == 7 {
                let mut other = std::mem::replace(
                    &mut forked,
                    OracleSet::new(&Bounds::default(), 1, &every_property()),
                );
                forked = other.fork();
                let mut ignored = Vec::new();
                for record in run.iter().rev() {
                    other.observe(record, &mut ignored);
                }
            }
            forked.observe(&noise(record), &mut same);
            forked.observe(record, &mut same);
        }
        assert_eq!(signals, same, "seed {seed}");
        let now = run.last().expect("a run has records").at;
        assert_eq!(straight.verdicts(now), forked.verdicts(now), "seed {seed}");
    }
    assert!(heard.len() >= 15, "a property that nobody breaks is not tested here: {heard:?}");
}

/// For each finding, the "raised" and "cleared" signals must alternate, starting with "raised". The
/// active findings must be exactly those that were raised and not yet cleared.
#[test]
#[ignore = "slow"]
fn signals_come_in_pairs() {
    for seed in 100..160 {
        let mut rng = TestRng(seed << 32);
        let mut oracles = OracleSet::new(&Bounds::default(), NODES, &every_property());
        let (mut active, mut signals) = (BTreeSet::new(), Vec::new());
        for record in random_trace(&mut rng, 600) {
            signals.clear();
            oracles.observe(&record, &mut signals);
            for signal in &signals {
                let about = (signal.property(), signal.subject());
                match signal {
                    Signal::Raised(finding) => {
                        assert!(active.insert(about), "seed {seed}: again: {finding:?}");
                        assert_eq!((finding.at, finding.event), (record.at, record.id));
                        assert!(!finding.evidence.is_empty() && finding.evidence.is_sorted());
                        assert!(finding.evidence.iter().all(|event| *event <= record.id));
                    }
                    Signal::Cleared { .. } => {
                        assert!(active.remove(&about), "seed {seed}: never was: {signal:?}");
                    }
                }
            }
            let now: BTreeSet<_> =
                oracles.active_findings().map(|f| (f.property, f.subject)).collect();
            assert_eq!(now, active, "seed {seed} at {}", record.id);
        }
    }
}
