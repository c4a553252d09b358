//! Tests of the sequence diagram, using handwritten traces and then simulated runs.

use std::collections::BTreeSet;

use faultlab_lab::scenario::builtin;
use faultlab_lab::{RunCommand, Scenario, Seek, Session, read_scenario};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{
    Address, CallId, CausalParent, ClientReport, DropReason, EventKind, FaultId, Flight, Instant,
    MessageKind, MessageSummary, NodeSnapshot, Op, Outcome, ProcessState, ProtocolEvent, Record,
    Role, Slot, Terminology, WorldSnapshot,
};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::build_rows::RowContent;
use super::quorum_counts::QuorumReached;
use super::trace_window::{Annotation, RecordSource};
use super::*;
use crate::tui::views::view_inputs::Selection;
use crate::tui::widgets::theme::{StyleRole, Theme};

const CLIENT: Address = Address::Client(1);
const N1: Address = Address::Node(1);
const N2: Address = Address::Node(2);
const N3: Address = Address::Node(3);

fn default_scenario() -> Scenario {
    let text = builtin::find(builtin::DEFAULT).expect("it is built in");
    read_scenario(builtin::DEFAULT, text).expect("it is valid")
}

fn raft_kind(name: &str) -> &'static MessageKind {
    let kinds = default_scenario().protocol.entry().messages;
    kinds.iter().find(|kind| kind.name == name).expect("Raft has this message")
}

static WORDS: Terminology = Terminology { epoch: "term", ..Terminology::NONE };

/// A builder for a handwritten trace.
#[derive(Default)]
struct TraceBuilder {
    records: Vec<Record>,
    remarks: Vec<Annotation>,
    scene: WorldSnapshot,
}

impl TraceBuilder {
    /// Starts a trace with `nodes` nodes and one client. If `leads` is set, `n1` is the leader.
    fn new(nodes: u16, leads: bool) -> TraceBuilder {
        let node = |k| NodeSnapshot {
            address: Address::Node(k),
            status: faultlab_sim::NodeStatus::default(),
            process_state: ProcessState::Up,
            durability: faultlab_sim::CrashDurability::Durable,
            unsynced: 0,
            inbox: 0,
            clock_offset_us: 0,
            clock_drift_ppm: 0,
            service: faultlab_sim::Span::ZERO,
            faults: Vec::new(),
        };
        let nodes = (1..=nodes).map(node).collect();
        let mut trace = TraceBuilder {
            scene: WorldSnapshot { nodes, clients: 1, ..WorldSnapshot::default() },
            ..TraceBuilder::default()
        };
        for node in &mut trace.scene.nodes {
            node.status.epoch = 1;
        }
        if leads {
            trace.scene.nodes[0].status.role = Role::Leader;
            trace.add(
                0,
                N1,
                None,
                EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: 1 }),
            );
        }
        trace
    }

    /// Appends a record at `at_ms`, with an optional causal parent.
    fn add(
        &mut self,
        at_ms: u64,
        who: Address,
        because: Option<EventId>,
        what: EventKind,
    ) -> EventId {
        let id = EventId(self.records.len() as u32);
        let because = because.into_iter().map(CausalParent::Of).collect();
        self.scene.now = Instant(at_ms * 1_000);
        self.records.push(Record { at: self.scene.now, id, who: Some(who), because, what });
        id
    }

    fn send(
        &mut self,
        at_ms: u64,
        ends: (Address, Address),
        summary: MessageSummary,
        why: EventId,
    ) -> EventId {
        self.add(at_ms, ends.0, Some(why), EventKind::Sent { to: ends.1, detail: summary })
    }

    /// Appends the delivery of the message that was sent at the record `sent`.
    fn deliver(&mut self, at_ms: u64, sent: EventId) -> EventId {
        let EventKind::Sent { to, detail } = self.records[sent.0 as usize].what else {
            panic!("{sent}")
        };
        let from = self.records[sent.0 as usize].who.expect("it has a sender");
        self.add(at_ms, to, Some(sent), EventKind::Delivered { from, detail })
    }

    /// Sends a client request to `n1`, and returns the record of the send.
    fn request(&mut self, at_ms: u64, op: Op) -> EventId {
        let fired = self.add(at_ms, CLIENT, None, EventKind::Fired { timer: "next call" });
        let (writes, value) = if let Op::Write { value, .. } = op { (1, value) } else { (0, 0) };
        let summary = MessageSummary::new(&CALL, [1, op.key(), writes, value]);
        self.send(at_ms, (CLIENT, N1), summary, fired)
    }

    fn window(&self) -> TraceWindow<'_> {
        let raft = default_scenario().protocol;
        TraceWindow {
            source: RecordSource::List(&self.records),
            records: self.records.iter().collect(),
            earlier_transitions: Vec::new(),
            until: EventId(self.records.len() as u32),
            ends_at_present: true,
            snapshot: &self.scene,
            terminology: &WORDS,
            latency: faultlab_sim::Span::millis(10),
            quorum: raft.quorum(self.scene.nodes.len() as u16),
            annotations: self.remarks.clone(),
            chain_records: Vec::new(),
            shows_values: true,
            values: faultlab_lab::text::values::ValueNames::default(),
        }
    }

    fn frame(&self, width: u16, height: u16, ascii: bool) -> String {
        let theme = Theme::default().with_ascii(ascii);
        let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
        let area = buf.area;
        draw_window(
            &self.window(),
            &ViewOptions::at_rest(&theme),
            None,
            area,
            &mut buf,
            &mut Vec::new(),
        );
        format!("\n{}", text(&buf))
    }
}

fn text(buf: &Buffer) -> String {
    let rows = buf.content.chunks(usize::from(buf.area.width));
    let row = |cells: &[ratatui::buffer::Cell]| {
        let row: String = cells.iter().map(ratatui::buffer::Cell::symbol).collect();
        row.trim_end().to_owned() + "\n"
    };
    rows.map(row).collect()
}

/// Builds a trace in which a write commits once two of three nodes have it, and the client gets a
/// response.
fn write() -> TraceBuilder {
    let mut trace = TraceBuilder::new(3, true);
    let call = trace.request(630, Op::Write { key: 2, value: 1_000_005 });
    let delivered = trace.deliver(635, call);
    let copy = MessageSummary::new(raft_kind("AppendEntries"), [1, 4, 1, 4]);
    let copies = [N2, N3].map(|to| trace.send(637, (N1, to), copy, delivered));
    let [second, third] = copies.map(|copy| {
        let delivered = trace.deliver(640, copy);
        let to = trace.records[delivered.0 as usize].who.expect("a node hears it");
        trace.send(
            641,
            (to, N1),
            MessageSummary::new(raft_kind("AppendReply"), [1, 5, 1, 0]),
            delivered,
        )
    });
    let enough = trace.deliver(644, third);
    trace.add(
        644,
        N1,
        Some(enough),
        EventKind::Noted(ProtocolEvent::Decided { slot: 5, entry: Slot::no_op(1) }),
    );
    let done = trace.send(644, (N1, CLIENT), MessageSummary::new(&ANSWER, [1, 2, 0, 0]), enough);
    trace.deliver(649, second);
    let back = trace.deliver(657, done);
    let (call, op) = (CallId { client: CLIENT, serial: 1, attempt: 1 }, Op::Read { key: 2 });
    let returned = ClientReport::Returned { call, op, outcome: Outcome::Written };
    trace.add(657, CLIENT, Some(back), EventKind::Client(returned));
    trace
}

#[test]
fn write_commits_once_a_majority_has_it() {
    assert_eq!(
        write().frame(80, 10, false),
        r"
        client        n1 t1        n2 t1        n3 t1       e.g. 5b = written by
                     leader      follower     follower      request 5 of c2
  0.000    │            ★            │            │    n1 is leader in term 1
           ┊            ┃            ┊            ┊    635 ms later
  0.635    │─write k2=5►┃            │            │    c1: write k2=5
  0.637   AppendEntries ●───────────►│───────────►│    ■□□ AppendEntries, term 1
  0.644    │            ┃◄────────────── ack t1 ──│    ■■□ quorum: committed
  0.649    │            ┃◄─ ack t1 ──│            │    ■■■ n2: ack, term 1
  0.657    │◄───── ok ──┃            │            │    n1: ok
           │            ┃            │            │
"
    );
}

#[test]
fn ascii_diagram_shows_the_same_content() {
    assert_eq!(
        write().frame(80, 10, true),
        r"
        client        n1 t1        n2 t1        n3 t1       e.g. 5b = written by
                     leader      follower     follower      request 5 of c2
  0.000    |            *            |            |    n1 is leader in term 1
           :            #            :            :    635 ms later
  0.635    |-write k2=5>#            |            |    c1: write k2=5
  0.637   AppendEntries *----------->|----------->|    #.. AppendEntries, term 1
  0.644    |            #<-------------- ack t1 --|    ##. quorum: committed
  0.649    |            #<- ack t1 --|            |    ### n2: ack, term 1
  0.657    |<----- ok --#            |            |    n1: ok
           |            #            |            |
"
    );
}

/// The leader crashes. After a gap, another node requests votes, and one reply is still in flight.
#[test]
fn gaps_are_folded_and_a_crash_starts_a_bar() {
    let mut trace = TraceBuilder::new(3, true);
    let fault = trace.add(286, N1, None, EventKind::Injected(FaultId(1)));
    trace.add(286, N1, Some(fault), EventKind::StateChanged(ProcessState::Down));
    let call = trace.request(418, Op::Read { key: 1 });
    let summary = MessageSummary::new(&CALL, [1, 1, 0, 0]);
    let why = DropReason::Down;
    trace.add(427, N1, Some(call), EventKind::Dropped { from: CLIENT, detail: summary, why });
    let waited = trace.add(450, N3, None, EventKind::Fired { timer: "election timeout" });
    let ask = MessageSummary::new(raft_kind("RequestVote"), [2, 1, 4, 0]);
    let [lost, asked] = [N1, N2].map(|to| trace.send(450, (N3, to), ask, waited));
    trace.add(452, N1, Some(lost), EventKind::Dropped { from: N3, detail: ask, why });
    let delivered = trace.deliver(455, asked);
    let yes = MessageSummary::new(raft_kind("Vote"), [2, 1, 0, 0]);
    let sent = trace.send(455, (N2, N3), yes, delivered);
    let (sent_at, due) = (Instant(455_000), Instant(465_000));
    trace.scene.flights = vec![Flight { from: N2, to: N3, summary: yes, sent_at, due, sent }];
    trace.scene.now = Instant(460_000);
    trace.scene.nodes[0].process_state = ProcessState::Down;
    trace.remarks.push(Annotation {
        record_id: EventId(2),
        captions: vec!["no leader".to_owned()],
        marked_lifelines: Vec::new(),
        style: StyleRole::Error,
    });
    assert_eq!(
        trace.frame(100, 16, false),
        r"
        client          n1 crashed        n2 follower     n3 follower           e.g. 5b = written by
                                            term 1            term 1            request 5 of c2
  0.000    │                 ★                 │                 │    n1 is leader in term 1
           ┊                 ┃                 ┊                 ┊    286 ms later
  0.286    │                 ╳ crashed         │                 │    n1 crashes
  0.286    │                 ┇                 │                 │    no leader
           ┊                 ┇                 ┊                 ┊    132 ms later
  0.418    │── read k1 ─────╳┇                 │                 │    c1: read k1 is dropped
           ┊                 ┇                 ┊                 ┊    32 ms later
  0.450    │                 ┇                 │                 ◆    n3: election timeout
  0.450    │                 ┇╳────────────────│◄─RequestVote t2─●    ■□□ n3: RequestVote, term 2
 now       │                 ┇                 │╌vote granted╌►  │    n2: vote granted in flight
           │                 ┇                 │                 │
           │                 ┇                 │                 │
           │                 ┇                 │                 │
           │                 ┇                 │                 │
"
    );
}

/// Runs five Raft nodes until `until_ms`, with the leader crashing at 286 ms.
fn crash(until_ms: u64) -> Session {
    let mut session = Session::new(default_scenario(), 1);
    session.advance_to(Instant(286_000), u64::MAX);
    let fault = FaultSpec::CrashStop { node: Target::Leader };
    session.apply(RunCommand::Inject { fault, heal_after: None });
    session.advance_to(Instant(until_ms * 1_000), u64::MAX);
    session
}

fn drawn(session: &Session, event: Option<EventId>, opened: Option<EventId>) -> (String, Vec<Hit>) {
    let (scene, active, faults) = (session.snapshot(), session.active_findings(), session.faults());
    let run = RunView {
        session,
        snapshot: &scene,
        active_findings: &active,
        faults: &faults,
        chains: &[],
    };
    let theme = Theme::default();
    let options = ViewOptions { event, ..ViewOptions::at_rest(&theme) };
    let (mut buf, mut hits) = (Buffer::empty(Rect::new(0, 0, 100, 18)), Vec::new());
    let area = buf.area;
    draw(&run, &options, opened, area, &mut buf, &mut hits);
    (text(&buf), hits)
}

#[test]
fn old_crash_and_failover_stay_above_the_newest_requests() {
    let session = crash(4_000);
    let (frame, _) = drawn(&session, None, None);
    let place = |text: &str| frame.find(text).unwrap_or_else(|| panic!("no `{text}` in\n{frame}"));
    assert!(place("n1 crashes") < place("n3 is leader in term 2"));
    assert!(place("n3 is leader in term 2") < frame.rfind("read k").expect("a request"));
}

#[test]
fn selected_event_is_visible_however_old() {
    let mut session = crash(9_000);
    let (_, hits) = drawn(&crash(300), None, None);
    let stopped = hits.iter().rev().find_map(|hit| match hit.target {
        Selection::Record(id) => Some(id),
        _ => None,
    });
    let (frame, _) = drawn(&session, stopped, None);
    assert!(frame.contains("n1 crashes"), "{frame}");
    // Seek to a different time after the crash. The selected crash must still be drawn.
    session.seek(Seek::Time(Instant(5_000_000)));
    assert!(drawn(&session, stopped, None).0.contains("n1 crashes"));
}

#[test]
fn an_opened_fold_shows_what_it_hid() {
    let session = crash(1_200);
    let (folded, hits) = drawn(&session, None, None);
    let hidden = hits.iter().filter_map(|hit| match hit.target {
        Selection::Record(id) => Some(id),
        _ => None,
    });
    // Find the collapsed line that hides the election, between the old leader's crash and the new
    // leader's first message.
    let election = folded.lines().position(|line| line.contains("messages"));
    let row = election.expect("the election is folded") as u16;
    let hit = hits.iter().find(|hit| hit.area.y == row && hit.area.height == 1);
    let Some(Hit { target: Selection::Record(id), .. }) = hit else { panic!("{hit:?}") };
    assert!(hidden.into_iter().any(|other| other == *id));
    let (open, _) = drawn(&session, Some(*id), Some(*id));
    assert!(!folded.contains("RequestVote") && open.contains("RequestVote"), "{open}");
}

/// Runs a cluster whose last `down` nodes crash at the start. Returns the counts at which the
/// diagram says that a quorum is reached.
fn counts_at_quorum(protocol: &str, nodes: u16, down: u16) -> BTreeSet<usize> {
    let text = format!(
        "(title: \"t\", protocol: {protocol}, nodes: {nodes}, \
         workload: Register(clients: 1, rate_per_second: 10, keys: 1))"
    );
    let mut session = Session::new(read_scenario("t", &text).expect("it is valid"), 1);
    for node in nodes - down + 1..=nodes {
        let fault = FaultSpec::CrashStop { node: Target::Node(Address::Node(node)) };
        session.apply(RunCommand::Inject { fault, heal_after: None });
    }
    let (mut counts, theme) = (BTreeSet::new(), Theme::default());
    for tenths in 1..=15 {
        session.advance_to(Instant(tenths * 100_000), u64::MAX);
        let scene = session.snapshot();
        let run = RunView {
            session: &session,
            snapshot: &scene,
            active_findings: &[],
            faults: &[],
            chains: &[],
        };
        let window = TraceWindow::read(&run, &ViewOptions::at_rest(&theme));
        let paths = build_rows::read_message_paths(&window);
        for row in build_rows::build_rows(&window, &paths, &window.history()) {
            let RowContent::Message(message) = row.content else { continue };
            let count = message.count.filter(|count| count.reached == QuorumReached::Now);
            counts.extend(count.map(|count| count.received));
        }
    }
    counts
}

#[test]
#[ignore = "slow"]
fn a_quorum_is_reached_at_the_size_that_the_protocol_uses() {
    for (protocol, nodes, down, sizes) in [
        ("Pbft()", 4, 0, &[3][..]),
        ("Pbft()", 6, 0, &[4]),
        ("Pbft()", 6, 2, &[4]),
        ("Pbft()", 6, 3, &[]),
        ("Tendermint()", 6, 0, &[5]),
        ("HotStuff()", 6, 0, &[5]),
        ("Raft()", 4, 0, &[3]),
        ("Paxos()", 5, 0, &[3]),
        ("MultiPaxos(prepare_quorum: 4, accept_quorum: 2)", 5, 0, &[2, 4]),
        ("QuorumStore(read: 2, write: 4)", 5, 0, &[2, 4]),
        ("PrimaryBackup()", 6, 0, &[3]),
        // The diagram counts the participants' votes, without the coordinator.
        ("TwoPhaseCommit()", 4, 0, &[3]),
        ("ThreePhaseCommit()", 5, 0, &[4]),
    ] {
        let found = Vec::from_iter(counts_at_quorum(protocol, nodes, down));
        assert_eq!(found, sizes, "{protocol} with {nodes} nodes, {down} down");
    }
}
