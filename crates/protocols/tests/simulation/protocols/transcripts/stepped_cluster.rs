//! A harness that steps a cluster manually: one timer, message or disk write at a time.
//!
//! It holds the nodes, disks, timers and in-flight messages of any protocol. Time does not advance
//! by itself and nothing is random: the script decides what happens next.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::sync::Arc;

use faultlab_protocols::oracles::{Bounds, OracleSet};
use faultlab_sim::model::disk::Disk;
use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::trace::Causes;
use faultlab_sim::{
    Address, ByzantineSigner, CallId, ClientReport, CrashDurability, Effect, Event, EventId,
    EventKind, FaultId, FaultPrimitive, Instant, Lie, LogRow, NodeSelector, Op, Outbox, Outcome,
    ProcessState, Protocol, ProtocolEvent, Record, Span, WriteId,
};

use super::protocol_adapters::{Scriptable, safety_of};

/// Number of deliveries after which a cluster that has not quiesced is assumed to be looping.
const DELIVERIES_MAX: usize = 10_000;

/// An output that waits for a disk sync.
enum HeldOutput<P: Protocol> {
    Send(u16, P::Msg),
    Answer(CallId, Outcome),
}

/// A node's volatile state (if it is running), disk, and timers in the order they were armed.
struct Member<P: Protocol> {
    state: Option<P::State>,
    disk: Disk<P>,
    held: VecDeque<(WriteId, HeldOutput<P>)>,
    armed: Vec<P::Timer>,
    has_booted: bool,
}

/// A message in flight.
#[derive(Clone)]
pub struct Flight<M> {
    pub from: u16,
    pub to: u16,
    pub msg: M,
}

/// A manually stepped cluster and its transcript.
pub struct SteppedCluster<P: Scriptable> {
    pub protocol: P,
    members: Vec<Member<P>>,
    pub flights: Vec<Flight<P::Msg>>,
    /// Directed links that drop all messages.
    cut: BTreeSet<(u16, u16)>,
    /// Whether each write is synced immediately.
    autosync: bool,
    now: Instant,
    /// The oracles of the protocol's safety properties.
    pub oracles: OracleSet,
    records: u32,
    steps: u64,
    /// The operation of each outstanding client request, by request key.
    open_requests: BTreeMap<u64, Op>,
    responses: BTreeMap<u64, BTreeMap<u16, Outcome>>,
    /// Responses to clients that the test has not consumed yet.
    pub answers: Vec<(CallId, Outcome)>,
    text: String,
}

impl<P: Scriptable> SteppedCluster<P> {
    /// Starts the nodes with empty disks.
    pub fn new(protocol: P, nodes: u16, autosync: bool) -> SteppedCluster<P> {
        let blank = || Member {
            state: None,
            disk: Disk::new(None, CrashDurability::Durable),
            held: VecDeque::new(),
            armed: Vec::new(),
            has_booted: false,
        };
        let mut cluster = SteppedCluster {
            protocol,
            members: (0..nodes).map(|_| blank()).collect(),
            flights: Vec::new(),
            cut: BTreeSet::new(),
            autosync,
            now: Instant::ZERO,
            oracles: OracleSet::new(&Bounds::default(), nodes, &safety_of(P::ENTRY)),
            records: 0,
            steps: 0,
            open_requests: BTreeMap::new(),
            responses: BTreeMap::new(),
            answers: Vec::new(),
            text: String::new(),
        };
        (1..=nodes).for_each(|node| cluster.boot(node));
        cluster.text.clear();
        cluster
    }

    /// Returns and clears the transcript text written since the last call.
    pub fn take_text(&mut self) -> String {
        std::mem::take(&mut self.text)
    }

    /// Returns the number of nodes.
    pub fn nodes(&self) -> u16 {
        self.members.len() as u16
    }

    /// Returns a node's state, or `None` if it is down.
    pub fn state(&self, node: u16) -> Option<&P::State> {
        self.members[usize::from(node) - 1].state.as_ref()
    }

    pub fn disk(&self, node: u16) -> &Disk<P> {
        &self.members[usize::from(node) - 1].disk
    }

    /// Returns a node's timers in the order they were armed.
    pub fn armed(&self, node: u16) -> &[P::Timer] {
        &self.members[usize::from(node) - 1].armed
    }

    fn member(&mut self, node: u16) -> &mut Member<P> {
        &mut self.members[usize::from(node) - 1]
    }

    /// Passes an event to the oracles and writes any violations to the transcript.
    fn record(&mut self, who: Address, what: EventKind) {
        let (id, because) = (EventId(self.records), Causes::new());
        self.records += 1;
        let mut said = Vec::new();
        let record = Record { at: self.now, id, who: Some(who), because, what };
        self.oracles.observe(&record, &mut said);
        for finding in said.iter().filter_map(|signal| signal.raised()) {
            let _ = writeln!(self.text, "  VIOLATED {}: {}", finding.property, finding.text);
        }
    }

    /// Restarts a node with the given disk contents.
    pub fn give_disk(&mut self, node: u16, stable: P::Stable) {
        self.stop(node);
        self.member(node).disk = Disk::new(Some(stable), CrashDurability::Durable);
        self.boot(node);
    }

    /// Boots a node from its disk.
    pub fn boot(&mut self, node: u16) {
        let me = Address::Node(node);
        if std::mem::replace(&mut self.member(node).has_booted, true) {
            self.record(me, EventKind::StateChanged(ProcessState::Up));
        }
        self.record(me, EventKind::Booted);
        let mut out = self.outbox(node);
        let state = self.protocol.boot(me, self.disk(node).stable(), &mut out);
        self.member(node).state = Some(state);
        let effects = out.drain().collect();
        self.apply_effects(node, effects);
    }

    fn stop(&mut self, node: u16) {
        let member = self.member(node);
        member.state = None;
        member.held.clear();
        member.armed.clear();
        self.record(Address::Node(node), EventKind::StateChanged(ProcessState::Down));
    }

    /// Crashes a node. The durability mode `durability` decides which writes survive.
    pub fn crash(&mut self, node: u16, durability: CrashDurability) {
        self.stop(node);
        let disk = &mut self.member(node).disk;
        disk.durability = durability;
        let gone = disk.crash(Instant::ZERO);
        let _ = writeln!(self.text, "n{node} crashes; its disk forgets {gone} writes");
    }

    fn outbox(&mut self, node: u16) -> Outbox<P> {
        self.steps += 1;
        let (written, identity) = (self.disk(node).written(), Identity(self.steps));
        Outbox::new(Address::Node(node), self.now, KeyedRng::new(0), identity, written)
    }

    /// Delivers one event to a node and applies the effects.
    pub fn step(&mut self, node: u16, event: Event<P>) {
        let mut out = self.outbox(node);
        if let Event::Request { call, op } = event {
            out.receive_request(call, op);
        }
        let Some(state) = self.members[usize::from(node) - 1].state.as_mut() else { return };
        self.protocol.step(state, event, &mut out);
        let effects: Vec<_> = out.drain().collect();
        self.apply_effects(node, effects);
        if self.autosync {
            self.sync(node, false);
        }
    }

    /// Syncs a node's writes and releases the messages and responses that waited for them. If
    /// `said` is `true`, also writes a line about the sync to the transcript.
    pub fn sync(&mut self, node: u16, said: bool) {
        let disk = &mut self.member(node).disk;
        let write_id = disk.written();
        if !disk.sync(write_id) {
            return;
        }
        if said {
            let _ = writeln!(self.text, "n{node} has writes up to #{} on its disk", write_id.0);
        }
        let mut free = Vec::new();
        while self.member(node).held.front().is_some_and(|(after, _)| *after <= write_id) {
            free.extend(self.member(node).held.pop_front());
        }
        let mut sends = Vec::new();
        for (_, held) in free {
            match held {
                HeldOutput::Send(to, msg) => sends.push((to, msg)),
                HeldOutput::Answer(call, outcome) => self.log_response(node, call, outcome),
            }
        }
        self.log_sends("→", &sends);
        self.flights.extend(sends.into_iter().map(|(to, msg)| Flight { from: node, to, msg }));
        self.step(node, Event::Saved(write_id));
    }

    fn apply_effects(&mut self, node: u16, effects: Vec<Effect<P>>) {
        let (mut now, mut later) = (Vec::new(), Vec::new());
        let mut writes = None;
        let (mut notes, mut answers) = (Vec::new(), Vec::new());
        for effect in effects {
            let autosync = self.autosync;
            let member = self.member(node);
            let written = member.disk.written();
            let waits = written > member.disk.synced();
            match effect {
                Effect::Send { to, msg } => {
                    let to = to.node().expect("nodes send to nodes");
                    if waits {
                        later.push((to, msg.clone()));
                        member.held.push_back((written, HeldOutput::Send(to, msg)));
                    } else {
                        now.push((to, msg));
                    }
                }
                Effect::Answer { call, outcome } if waits => {
                    member.held.push_back((written, HeldOutput::Answer(call, outcome)));
                }
                Effect::Answer { call, outcome } => answers.push((call, outcome)),
                Effect::Save(delta) => {
                    let write_id = member.disk.write(delta);
                    writes = (!autosync).then_some(write_id);
                }
                Effect::Note(said) => notes.push(said),
                Effect::Arm(timer, _) => {
                    member.armed.retain(|armed| *armed != timer);
                    member.armed.push(timer);
                }
                Effect::Disarm(timer) => member.armed.retain(|armed| *armed != timer),
            }
        }
        self.log_events(node, &notes);
        for (call, outcome) in answers {
            self.log_response(node, call, outcome);
        }
        self.log_sends("→", &now);
        if let Some(write_id) = writes {
            let _ = writeln!(self.text, "  writes #{}", write_id.0);
        }
        if !self.autosync {
            self.log_sends("once that is on the disk →", &later);
        }
        self.flights.extend(now.into_iter().map(|(to, msg)| Flight { from: node, to, msg }));
    }

    /// Writes a response to the transcript. The client accepts it once enough nodes have sent the
    /// same one.
    fn log_response(&mut self, node: u16, call: CallId, outcome: Outcome) {
        let _ = writeln!(self.text, "  answers {call}: {outcome}");
        self.answers.push((call, outcome));
        if matches!(outcome, Outcome::Redirect(_)) {
            return;
        }
        let heard = self.responses.entry(call.key()).or_default();
        heard.insert(node, outcome);
        let same = heard.values().filter(|other| **other == outcome).count();
        if same >= usize::from(self.protocol.request_routing().matching)
            && let Some(op) = self.open_requests.remove(&call.key())
        {
            self.responses.remove(&call.key());
            let returned = ClientReport::Returned { call, op, outcome };
            self.record(call.client, EventKind::Client(returned));
        }
    }

    /// Logs sent messages, with one line for identical messages to several nodes.
    fn log_sends(&mut self, how: &str, sends: &[(u16, P::Msg)]) {
        for group in sends.chunk_by(|a, b| a.1 == b.1) {
            let to: Vec<String> = group.iter().map(|(to, _)| format!("n{to}")).collect();
            let detail = P::describe(&group[0].1);
            let _ = writeln!(self.text, "  {how} {} {detail}", to.join(" "));
        }
    }

    /// Writes a node's protocol events to the transcript and passes them to the oracles.
    /// Consecutive appends or commits share a line.
    fn log_events(&mut self, node: u16, notes: &[ProtocolEvent]) {
        let runs = notes.chunk_by(|a, b| {
            use ProtocolEvent::{Appended, Decided};
            matches!((a, b), (Appended { .. }, Appended { .. }) | (Decided { .. }, Decided { .. }))
        });
        for run in runs {
            let _ = writeln!(self.text, "  {}", format_events::<P>(node, run));
        }
        for note in notes {
            self.record(Address::Node(node), EventKind::Noted(note.clone()));
        }
    }

    /// Delivers a message, unless the link is cut or the receiver is down.
    pub fn deliver(&mut self, flight: Flight<P::Msg>) {
        let Flight { from, to, msg } = flight;
        let _ = write!(self.text, "n{from} → n{to} {}", P::describe(&msg));
        if self.cut.contains(&(from, to)) || self.state(to).is_none() {
            self.text.push_str(" ✗\n");
            return;
        }
        self.text.push('\n');
        self.step(to, Event::Deliver { from: Address::Node(from), msg });
    }

    /// Replaces the in-flight messages that match `fits` with forgeries. The oracles ignore the
    /// Byzantine node's events from then on.
    pub fn lie(&mut self, signer: &ByzantineSigner, fits: impl Fn(&Flight<P::Msg>) -> bool) {
        let (me, says) = (signer.me(), signer.lie_kind());
        let node = NodeSelector::Only(vec![me]);
        let primitive =
            Arc::new(FaultPrimitive::Lie { node, lie: Lie::Forge { kind: says, to: None } });
        self.record(me, EventKind::PrimitiveApplied { fault: FaultId(1), primitive });
        for k in 0..self.flights.len() {
            let Flight { from, to, ref msg } = self.flights[k];
            let Some(state) = self.state(from).filter(|_| fits(&self.flights[k])) else { continue };
            let lie = self.protocol.forge(state, msg, Address::Node(to), signer);
            let Some(lie) = lie else { continue };
            let (truth, told) = (P::describe(msg), P::describe(&lie));
            let _ = writeln!(self.text, "n{from} lies to n{to}: {told}, not {truth}");
            self.flights[k].msg = lie;
        }
    }

    /// Delivers messages, including newly sent ones, until none is in flight.
    pub fn stabilize(&mut self) {
        for _ in 0..DELIVERIES_MAX {
            if self.flights.is_empty() {
                return;
            }
            let next = self.flights.remove(0);
            self.deliver(next);
        }
        panic!("the cluster did not come to rest in {DELIVERIES_MAX} deliveries");
    }

    /// Fires a node's timer, if it is armed.
    pub fn timeout(&mut self, node: u16, timer: P::Timer) {
        let armed = &mut self.member(node).armed;
        let Some(place) = armed.iter().position(|armed| *armed == timer) else { return };
        armed.remove(place);
        let _ = writeln!(self.text, "n{node} {}", P::timer(&timer).name);
        self.step(node, Event::Timeout(timer));
    }

    /// Sends a client request to the given nodes.
    pub fn request(&mut self, nodes: &[u16], call: CallId, op: Op) {
        let again = if call.attempt > 1 { ", again" } else { "" };
        let names: Vec<String> = nodes.iter().map(|node| format!("n{node}")).collect();
        let _ = writeln!(self.text, "{call} → {} {op}{again}", names.join(" "));
        if call.attempt == 1 {
            self.open_requests.insert(call.key(), op);
            self.record(call.client, EventKind::Client(ClientReport::Called { call, op }));
        }
        for node in nodes {
            self.step(*node, Event::Request { call, op });
        }
    }

    /// Advances all clocks without firing any timer.
    pub fn wait(&mut self, span: Span) {
        self.now += span;
    }

    /// Cuts a directed link.
    pub fn cut(&mut self, from: u16, to: u16) {
        self.cut.insert((from, to));
    }

    /// Restores all links.
    pub fn heal(&mut self) {
        self.cut.clear();
    }

    /// Logs the state of the cluster, one line per node.
    pub fn status(&mut self) {
        for node in 1..=self.nodes() {
            let Some(state) = self.state(node) else {
                let _ = writeln!(self.text, "n{node} down");
                continue;
            };
            let status = self.protocol.glance(state);
            let leader = status.leader.filter(|_| !status.role.is_leading());
            let leader = leader.map_or(String::new(), |leader| format!(" of {leader}"));
            let report = self.protocol.report(state, usize::MAX);
            let mut line = format!("n{node}@{} {}{leader}", status.epoch, status.role.name());
            if P::LOG {
                let log = format_log(&report.log);
                let _ = write!(line, ", commit {}, log [{log}]", status.decided);
            } else {
                for (name, value) in &report.rows {
                    let _ = write!(line, ", {name} {value}");
                }
            }
            if !P::LOG && !report.store.is_empty() {
                let held = report.store.iter().map(|(key, value)| format!("k{key}={value}"));
                let _ = write!(line, ", holds {}", held.collect::<Vec<_>>().join(" "));
            }
            let _ = writeln!(self.text, "{line}");
        }
    }
}

/// Formats consecutive, similar protocol events as one transcript line.
fn format_events<P: Scriptable>(node: u16, run: &[ProtocolEvent]) -> String {
    let epoch_word = P::EPOCH;
    match (&run[0], &run[run.len() - 1]) {
        (ProtocolEvent::Role { role, epoch: 0 }, _) if !P::LOG => {
            format!("becomes {}", role.name())
        }
        (ProtocolEvent::Role { role, epoch }, _) => {
            format!("becomes {} in {epoch_word} {epoch}", role.name())
        }
        (ProtocolEvent::Voted { epoch, candidate }, _) => {
            format!("votes for {candidate} in {epoch_word} {epoch}")
        }
        (ProtocolEvent::Appended { slot, entry }, ProtocolEvent::Appended { slot: last, .. }) => {
            format!("appends {}", entries(*slot, *last, entry.epoch))
        }
        (ProtocolEvent::Decided { slot, entry }, ProtocolEvent::Decided { slot: last, .. }) => {
            format!("commits {}", entries(*slot, *last, entry.epoch))
        }
        (ProtocolEvent::Truncated { from }, _) => format!("cuts its log from {from} on"),
        (ProtocolEvent::Restored(log), _) => format!("reads {} entries from its disk", log.len()),
        (ProtocolEvent::Contained { by, from }, _) => format!("contained by {by}: {from}"),
        (other, _) => {
            // Describe all remaining protocol events with the text that the terminal UI shows.
            let (who, what) = (Some(Address::Node(node)), EventKind::Noted(other.clone()));
            let because = Causes::new();
            let record = Record { at: Instant::ZERO, id: EventId(0), who, because, what };
            let told = faultlab_lab::text::trace_record::describe(&record, &P::ENTRY.terminology);
            told.trim_start_matches(&format!("n{node}")).trim_start_matches([' ', ':']).to_owned()
        }
    }
}

/// Formats a log, merging consecutive identical rows.
fn format_log(rows: &[LogRow]) -> String {
    let alike =
        |a: &LogRow, b: &LogRow| (a.epoch, &a.text, a.decided) == (b.epoch, &b.text, b.decided);
    rows.chunk_by(alike).map(log_rows).collect::<Vec<_>>().join(" ")
}

/// Formats consecutive identical log entries as `index@epoch:content`, such as `2@1:k1=10`, with
/// `?` appended if they are uncommitted.
fn log_rows(run: &[LogRow]) -> String {
    let (first, last) = (&run[0], &run[run.len() - 1]);
    let text = first.text.replace(" := ", "=");
    let decided = if first.decided { "" } else { "?" };
    let upto = if run.len() > 1 { format!("..{}", last.slot) } else { String::new() };
    format!("{}{upto}@{}:{text}{decided}", first.slot, first.epoch)
}

fn entries(first: u64, last: u64, term: u64) -> String {
    if first == last { format!("{first}@{term}") } else { format!("{first}@{term} to {last}") }
}
