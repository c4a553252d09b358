//! Plugs a protocol and an oracle into faultlab, then finds and explains a planted bug.
//!
//! `cargo run --example custom_protocol` prints the explanation. Add `-- --lab` to open the lab.

use std::collections::BTreeMap;
use std::error::Error;
use std::process::ExitCode;

use faultlab::oracles::{GroundTruth, Kind, Subscriptions};
use faultlab::prelude::*;
use faultlab::sim::{EventId, FaultId, Report, Role, TimerKind};
use faultlab::tui::{Options, Start};

/// A toy replication protocol: any replica accepts a write, gives it a sequence number and
/// broadcasts it. The other replicas ignore numbers that they have already seen from the sender.
#[derive(Clone, Debug)]
struct Broadcast {
    nodes: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Replicate {
    sequence: u64,
    key: u64,
    value: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica {
    me: Address,
    sequence: u64,
    seen: BTreeMap<Address, u64>,
    store: BTreeMap<u64, u64>,
}

static REPLICATE: MessageKind =
    MessageKind {
        name: "Replicate", glyph: '→', nature: MessageClass::Request, fields: &["seq"]
    };
/// The text of the protocol event that this example's oracle checks. When the event is displayed,
/// `#` is replaced with the sequence number.
const ASSIGNS: &str = "assigns sequence number #";

impl Protocol for Broadcast {
    type Msg = Replicate;
    type Timer = ();
    type State = Replica;
    type Stable = BTreeMap<u64, u64>;
    type Delta = (u64, u64);

    fn boot(&self, me: Address, disk: Option<&Self::Stable>, _: &mut Outbox<Self>) -> Replica {
        // The bug: the store is recovered from disk, but the sequence number restarts at zero.
        Replica { me, sequence: 0, seen: BTreeMap::new(), store: disk.cloned().unwrap_or_default() }
    }

    fn step(&self, node: &mut Replica, event: Event<Self>, out: &mut Outbox<Self>) {
        match event {
            Event::Request { call, op: Op::Read { key } } => {
                out.answer(call, Outcome::Read(node.store.get(&key).copied()));
            }
            Event::Request { call, op: Op::Write { key, value } } => {
                node.sequence += 1;
                out.note(ProtocolEvent::Other(ASSIGNS, [node.sequence, 0]));
                node.store.insert(key, value);
                out.save((key, value));
                for peer in (1..=self.nodes).map(Address::Node).filter(|peer| *peer != node.me) {
                    out.send(peer, Replicate { sequence: node.sequence, key, value });
                }
                out.answer(call, Outcome::Written);
            }
            Event::Deliver { from, msg } if node.seen.get(&from) < Some(&msg.sequence) => {
                node.seen.insert(from, msg.sequence);
                node.store.insert(msg.key, msg.value);
                out.save((msg.key, msg.value));
            }
            _ => {}
        }
    }

    fn persist(disk: &mut Self::Stable, &(key, value): &Self::Delta) {
        disk.insert(key, value);
    }

    fn glance(&self, node: &Replica) -> NodeStatus {
        NodeStatus { role: Role::Member, length: node.sequence, ..NodeStatus::default() }
    }

    fn report(&self, node: &Replica, _rows: usize) -> Report {
        let store = node.store.clone().into_iter().collect();
        Report { glance: self.glance(node), store, ..Report::default() }
    }

    fn describe(msg: &Replicate) -> MessageSummary {
        MessageSummary::new(&REPLICATE, [msg.sequence, 0, 0, 0])
    }

    fn timer((): &()) -> TimerKind {
        TimerKind { name: "unused", awaits: false }
    }
}

static UNIQUE: Kind = Kind {
    property: "unique sequence numbers",
    grade: Severity::Breach,
    says: "A replica must never reuse a sequence number.",
    hears: Subscriptions::REST,
    make: |_, _| Box::new(Unique::default()),
};

/// An oracle that checks that no replica reuses a sequence number. It remembers the event at which
/// each number was first assigned.
#[derive(Clone, Debug, Default)]
struct Unique {
    assigned: BTreeMap<(Address, u64), EventId>,
    reported: Vec<Address>,
}

impl Oracle for Unique {
    fn kind(&self) -> &'static Kind {
        &UNIQUE
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(ProtocolEvent::Other(ASSIGNS, [n, _])) = record.what else { return };
        let Some(node) = record.who else { return };
        let first = *self.assigned.entry((node, n)).or_insert(record.id);
        if first != record.id && !self.reported.contains(&node) {
            self.reported.push(node);
            let text = format!("{node} assigned sequence number {n} twice");
            out.push(UNIQUE.raised(record, Subject::Node(node), &[first, record.id], text));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// The scenario to run. Its `protocol` field must name a built-in protocol, but the custom
/// `Broadcast` protocol runs in its place.
const SCENARIO: &str = r#"Scenario(
    title: "A replica is partitioned, and another restarts",
    protocol: QuorumStore(read: 1, write: 1),
    nodes: 3,
    workload: Register(pick: InTurn),
    faults: [
        (id: "decoy", at: "1s", until: "2s", fault: Partition(kind: Complete, isolate: Node("n3"))),
        (id: "restart", at: "3s", fault: CrashRecovery(node: Node("n1"), down: "500ms")),
    ],
)"#;

pub(crate) fn session() -> Result<Session, Box<dyn Error>> {
    let about = "Any replica accepts a write and broadcasts it with a sequence number.";
    let protocol = CustomProtocol::new("broadcast", about, |run| Broadcast { nodes: run.nodes });
    let scenario = read_scenario("example", SCENARIO)?;
    Ok(Session::with_protocol(scenario, 1, protocol.with_oracle(&UNIQUE)))
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let mut session = session()?;
    if std::env::args().any(|argument| argument == "--lab") {
        let start = Start::Replay { session: Box::new(session), name: "example".to_owned() };
        return Ok(faultlab::tui::run(start, Options::default())?);
    }
    session.advance_to(Instant::ZERO + Span::secs(5), u64::MAX);
    let mut findings = session.signals().filter_map(Signal::raised);
    let finding = findings.find(|f| f.property == UNIQUE.property).ok_or("the bug was missed")?;
    let chain = CauseAnalysis::new(&session, finding).finish();
    println!("{}", chain.tell(&session).join("\n"));
    let blamed: Vec<_> = chain.faults.iter().map(|cause| (cause.fault, cause.confirmed)).collect();
    assert_eq!(blamed, [(FaultId(2), Confirmed::ButFor)], "reruns must blame only the restart");
    Ok(ExitCode::SUCCESS)
}
