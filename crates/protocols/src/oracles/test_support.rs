//! Test helpers that parse a textual trace and run the oracles on it.
//!
//! A trace (`script`) is a semicolon-separated list of `<ms> <address> <event>`. An example with
//! two events is `0 n1 leads 1; 5 n1 down`. A log entry's value is `c1#7` or `noop`; `c1#7~4` also
//! sets the content hash to 4.

use std::collections::BTreeMap;

use faultlab_sim::{
    Address, CallId, ClientReport, Direction, EventId, EventKind, FaultId, FaultPrimitive, Instant,
    Lie, LieKind, MissingValue, NodeSelector, Op, Outcome, ProcessState, ProtocolEvent, Rate,
    Record, Role, Sample, Slot, Span, StoredVersion,
};

use super::{Bounds, OracleSet, Signal, State};

/// Runs the oracles on a textual trace and returns one line per signal for `property`, marked `+`
/// for a raised violation or `-` for a cleared one.
#[track_caller]
pub(super) fn signals(property: &str, nodes: u16, script: &str) -> Vec<String> {
    // A test that expects no signals would otherwise pass with a misspelt name.
    assert!(super::find(property).is_some(), "there is no property `{property}`");
    let (_, emitted) = run_oracles(nodes, script);
    emitted.iter().filter(|signal| signal.property() == property).map(line).collect()
}

/// Runs a trace and returns the verdict on a property at `now_ms`.
pub(super) fn verdict(property: &str, nodes: u16, script: &str, now_ms: u64) -> State {
    let (oracles, _) = run_oracles(nodes, script);
    let verdicts = oracles.verdicts(Instant(now_ms * 1_000));
    verdicts.iter().find(|v| v.property == property).expect("it is in the catalogue").state
}

/// Runs all oracles on a trace with the default bounds.
pub(super) fn run_oracles(nodes: u16, script: &str) -> (OracleSet, Vec<Signal>) {
    run_with_bounds(&Bounds::default(), nodes, script)
}

/// Runs all oracles on a trace with the given bounds.
pub(super) fn run_with_bounds(
    bounds: &Bounds,
    nodes: u16,
    script: &str,
) -> (OracleSet, Vec<Signal>) {
    let mut oracles = OracleSet::new(bounds, nodes, &super::every_property());
    let mut emitted = Vec::new();
    for record in records(script) {
        oracles.observe(&record, &mut emitted);
    }
    (oracles, emitted)
}

fn line(signal: &Signal) -> String {
    match signal {
        Signal::Raised(f) => {
            assert!(f.evidence.contains(&f.event) || f.evidence.iter().all(|e| *e < f.event));
            format!("{} + {}: {}", f.at, f.subject, f.text)
        }
        Signal::Cleared { subject, at, .. } => format!("{at} - {subject}"),
    }
}

/// Parses a textual trace.
pub(super) fn records(script: &str) -> Vec<Record> {
    let mut asked = BTreeMap::new();
    let lines = script.split(';').map(str::trim).filter(|line| !line.is_empty());
    lines.enumerate().map(|(index, line)| record(index as u32, line, &mut asked)).collect()
}

type RequestedOps = BTreeMap<(Address, u32), Op>;

fn record(index: u32, line: &str, asked: &mut RequestedOps) -> Record {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [ms, who, verb, rest @ ..] = &words[..] else { panic!("not an event: {line}") };
    let who = who.parse::<Address>().map_err(|_| number(&who[1..]) as u32);
    let what = match who {
        Err(fault) if *verb == "injected" => EventKind::Injected(FaultId(fault)),
        Err(fault) if *verb == "targets" => applied_primitive(fault, rest[0], |node| {
            FaultPrimitive::Omit { node, direction: Direction::Send, rate: Rate::ALWAYS }
        }),
        Err(fault) if *verb == "turns" => applied_primitive(fault, rest[0], |node| {
            FaultPrimitive::Lie { node, lie: Lie::Forge { kind: LieKind::Opposite, to: None } }
        }),
        Err(fault) => EventKind::Healed(FaultId(fault)),
        Ok(_) if matches!(*verb, "saw" | "missed" | "watches" | "judges") => {
            EventKind::Client(health_report(verb, rest))
        }
        Ok(caller @ (Address::Client(_) | Address::Monitor(_))) => {
            EventKind::Client(parse_client_report(caller, verb, rest, asked))
        }
        Ok(Address::Node(_)) => match *verb {
            "boots" => EventKind::Booted,
            "forgets" => EventKind::Forgot { writes: number(rest[0]) },
            "misses" => {
                let remaining = rest[2..].iter().map(|value| number(value)).collect();
                let (key, value) = (number(rest[0]), number(rest[1]));
                EventKind::Missing([MissingValue { key, value, remaining }].into())
            }
            "up" => EventKind::StateChanged(ProcessState::Up),
            "paused" => EventKind::StateChanged(ProcessState::Paused),
            "down" => EventKind::StateChanged(ProcessState::Down),
            _ => EventKind::Noted(parse_protocol_event(verb, rest)),
        },
    };
    let (at, because) = (Instant(number(ms) * 1_000), faultlab_sim::trace::Causes::new());
    Record { at, id: EventId(index), who: who.ok(), because, what }
}

fn applied_primitive(
    fault: u32,
    target: &str,
    primitive: impl FnOnce(NodeSelector) -> FaultPrimitive,
) -> EventKind {
    let node = NodeSelector::Only(vec![target.parse().expect("an address")]);
    EventKind::PrimitiveApplied { fault: FaultId(fault), primitive: primitive(node).into() }
}

/// Parses a health observation by a user or a monitor. Durations are in milliseconds.
fn health_report(verb: &str, rest: &[&str]) -> ClientReport {
    let node = || rest[0].parse().expect("an address");
    let span = || Span::millis(number(rest[1]));
    match verb {
        "saw" => ClientReport::Saw(Sample { node: node(), took: span(), answered: true }),
        "missed" => {
            let took = Span::millis(100);
            ClientReport::Saw(Sample { node: node(), took, answered: false })
        }
        "watches" if rest[0] == "ping" => ClientReport::Watches { probe: "ping", within: span() },
        "watches" => ClientReport::Watches { probe: "deep", within: span() },
        _ => ClientReport::HealthChanged { node: node(), healthy: rest[1] == "well", by: "ping" },
    }
}

fn number(word: &str) -> u64 {
    word.parse().unwrap_or_else(|_| panic!("no number: {word}"))
}

fn value(word: &str) -> u64 {
    let Some((client, serial)) = word.split_once('#') else { return 0 };
    let client = client.parse().expect("a client");
    CallId { client, serial: number(serial) as u32, attempt: 1 }.key()
}

/// Parses a transaction ID: `c1#7`, or `c1#7.2` for a second attempt.
fn transaction(word: &str) -> CallId {
    let (call, attempt) = word.split_once('.').unwrap_or((word, "1"));
    let (client, serial) = call.split_once('#').expect("a call");
    let client = client.parse().expect("a client");
    CallId { client, serial: number(serial) as u32, attempt: number(attempt) as u16 }
}

fn parse_protocol_event(verb: &str, rest: &[&str]) -> ProtocolEvent {
    let at = |index: usize| number(rest[index]);
    let who = |index: usize| rest[index].parse::<Address>().expect("an address");
    let entry = |epoch: &str, what: &str| {
        let (name, content) = what.split_once('~').unwrap_or((what, "0"));
        Slot { epoch: number(epoch), value: value(name), content: number(content) }
    };
    match verb {
        "leads" => ProtocolEvent::Role { role: Role::Leader, epoch: at(0) },
        "commands" => ProtocolEvent::Role { role: Role::Coordinator, epoch: 0 },
        "obeys" => ProtocolEvent::Role { role: Role::Participant, epoch: 0 },
        "joins" => ProtocolEvent::Role { role: Role::Member, epoch: 0 },
        "follows" => ProtocolEvent::Role { role: Role::Follower, epoch: at(0) },
        "stands" => ProtocolEvent::Role { role: Role::Candidate, epoch: at(0) },
        "votes" => ProtocolEvent::Voted { epoch: at(0), candidate: who(1) },
        "appends" => ProtocolEvent::Appended { slot: at(0), entry: entry(rest[1], rest[2]) },
        "prepares" => ProtocolEvent::Prepared { slot: at(0), entry: entry(rest[1], rest[2]) },
        "decides" => ProtocolEvent::Decided { slot: at(0), entry: entry(rest[1], rest[2]) },
        "cuts" => ProtocolEvent::Truncated { from: at(0) },
        "restores" => {
            let slot = |word: &&str| word.split_once(':').map(|(epoch, what)| entry(epoch, what));
            ProtocolEvent::Restored(rest.iter().filter_map(slot).collect())
        }
        "buries" => ProtocolEvent::DeclaredDead(who(0)),
        "holds" => ProtocolEvent::ValueStored(parse_stored_version(rest[0], rest[1], rest[2])),
        "finds" => {
            let copies = rest.iter().map(|word| word.split(':').collect::<Vec<_>>());
            ProtocolEvent::Found(
                copies.map(|copy| parse_stored_version(copy[0], copy[1], copy[2])).collect(),
            )
        }
        "suspects" => ProtocolEvent::Suspects(who(0)),
        "trusts" => ProtocolEvent::Trusts(who(0)),
        "accuses" => {
            let (culprit, slot) = (who(0), at(1));
            ProtocolEvent::Accuses { culprit, slot, proof: "two votes of one round" }
        }
        "stores" => ProtocolEvent::Stored { epoch: at(0) },
        "begins" => ProtocolEvent::TransactionBegan {
            transaction: transaction(rest[0]),
            participants: at(1) as u16,
        },
        "votes-yes" => {
            ProtocolEvent::TransactionVoted { transaction: transaction(rest[0]), yes: true }
        }
        "votes-no" => {
            ProtocolEvent::TransactionVoted { transaction: transaction(rest[0]), yes: false }
        }
        "commits" => {
            ProtocolEvent::TransactionEnded { transaction: transaction(rest[0]), commit: true }
        }
        "aborts" => {
            ProtocolEvent::TransactionEnded { transaction: transaction(rest[0]), commit: false }
        }
        "overflows" => ProtocolEvent::Overloaded { waiting: at(0) },
        "has-room" => ProtocolEvent::OverloadCleared,
        _ => panic!("no node does this: {verb}"),
    }
}

/// Parses a stored value from its key, version (such as `5.n1`) and value (0 is a tombstone).
fn parse_stored_version(key: &str, version: &str, value: &str) -> StoredVersion {
    let (stamp, by) = version.split_once('.').expect("a version is a stamp and a node");
    let by = by.parse().expect("an address");
    StoredVersion { key: number(key), version: (number(stamp), by), value: number(value) }
}

fn parse_client_report(
    client: Address,
    verb: &str,
    rest: &[&str],
    asked: &mut RequestedOps,
) -> ClientReport {
    let serial = number(rest[0]) as u32;
    let call = CallId { client, serial, attempt: 1 };
    if verb == "calls" {
        let op = match rest[1] {
            "read" => Op::Read { key: number(rest[2]) },
            _ => Op::Write { key: number(rest[2]), value: number(rest[3]) },
        };
        asked.insert((client, serial), op);
        return ClientReport::Called { call, op };
    }
    let op = asked[&(client, serial)];
    if verb == "tries" {
        return ClientReport::Retried { call, to: Address::Node(1) };
    }
    match (verb, rest.get(1).copied()) {
        ("gives-up", _) => ClientReport::Abandoned { call, op },
        (_, Some("ok")) => ClientReport::Returned { call, op, outcome: Outcome::Written },
        (_, Some("refused")) => ClientReport::Returned { call, op, outcome: Outcome::Refused },
        (_, answer) => {
            let value = answer.filter(|word| *word != "nothing").map(number);
            ClientReport::Returned { call, op, outcome: Outcome::Read(value) }
        }
    }
}
