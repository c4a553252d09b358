//! Two-phase commit: a coordinator decides whether all participants commit or all abort.
//!
//! Implements Gray's protocol (Notes on data base operating systems, 1978) with presumed abort
//! (Mohan, Lindsay and Obermarck, Transaction management in the R* distributed database management
//! system, 1986) and cooperative termination (Bernstein, Hadzilacos and Goodman, Concurrency
//! control and recovery in database systems, 1987, chapter 7, which also defines the properties AC1
//! to AC5).
//!
//! Non-goals: transactions with several writes, transactions that wait for each other's locks,
//! coordinator failover, and tolerating Byzantine nodes.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `coordinator.rs` | collecting votes, deciding and sending the outcome |
//! | `participant.rs` | voting and resolving transactions in doubt |
//! | `status_report.rs` | status reports |
//! | `byzantine.rs` | Byzantine behavior and bit flips |
//!
//! The code shared with three-phase commit (locks, the store, recorded outcomes) is in
//! `protocols::common`.
//!
//! # The problem
//!
//! A transaction spans several nodes. Any of them may reject it, or crash at any time and restart
//! with its log, yet all must reach the same outcome. This differs from consensus, where a majority
//! can overrule a node: here a single NO aborts, and a commit requires every vote.
//!
//! # Two phases
//!
//! The coordinator sends `Prepare`. A participant that can apply the write logs that it is prepared
//! and votes YES. Otherwise it votes NO and aborts immediately. If all votes are YES, the
//! coordinator logs the commit, which is the commit point, and then notifies the participants. It
//! aborts on a NO or a vote timeout.
//!
//! # The uncertainty period
//!
//! Before voting, a participant may abort unilaterally. After voting YES it can neither abort nor
//! commit on its own: another participant may have voted NO, or the commit may already be in
//! flight. It is *in doubt*, and waits while holding its locks. Without faults this lasts one round
//! trip. If the coordinator crashes in that period, it lasts until the coordinator recovers.
//! Nothing becomes inconsistent: AC1 to AC4 hold, and AC5 applies only once failures are repaired.
//! But the participants are blocked.
//!
//! # Presumed abort
//!
//! The coordinator logs nothing when a transaction begins. When asked about an unknown one it
//! replies abort, since it either aborted or never decided. It must therefore keep a commit record
//! until every participant has acknowledged it (`acks`). Without acknowledgements, a transaction
//! takes 3n messages instead of 4n, but commit records can never be discarded. If the coordinator
//! loses its log, it reports committed transactions as aborted.
//!
//! The original protocol need not log an abort, because it never uses a transaction ID twice. Here
//! the ID comes from the client, and a duplicated request can bring it back after a restart, while
//! the old YES votes are still in flight. The coordinator therefore logs an abort before it sends
//! it, unless a NO vote has already ruled out a commit.
//!
//! # Cooperative termination
//!
//! A participant in doubt asks the coordinator and, with `cooperative`, its peers. A peer that
//! knows the outcome replies with it. A peer that has not voted aborts and replies abort, since a
//! commit needs its vote. A peer that is also in doubt cannot help. A participant therefore stays
//! blocked only if every node that it can reach is in doubt.
//!
//! # Heuristic decisions
//!
//! An operator who cannot wait may let a participant commit unilaterally (`heuristic`). The
//! protocol cannot repair the inconsistency if that guess is wrong.

mod byzantine;
mod coordinator;
mod diagram;
pub(crate) mod facts;
mod message;
mod participant;
mod status_report;

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, ByzantineSigner, CallId, Enumerable, Event, Flip, MessageSummary, NodeStatus, Op,
    Outbox, Outcome, Protocol, ProtocolEvent, Reaction, Reason, Report, Role, SpanRange,
    Terminology, TimerKind, WriteId,
};
use imbl::{OrdMap, OrdSet};
pub use message::Message;
pub(crate) use message::{
    ABORT, ACK, COMMIT, DECISION_REQUEST, PREPARE, UNCERTAIN, VOTE_NO, VOTE_YES,
};
use serde::{Deserialize, Serialize};

use super::common::defer_until_durable::DeferredEvents;
use super::common::transaction_participant::{Change, Locks, Outcomes, Records, Write};
use super::{Entry, InvalidSetting, ProtocolSpec};

/// Settings for two-phase commit.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct TwoPhaseCommitSpec {
    /// The coordinator. All other nodes are participants.
    pub coordinator: Address,
    /// How long the coordinator waits for votes before it aborts.
    pub vote_timeout: SpanRange,
    /// How long a participant in doubt waits for the outcome before each decision request.
    pub decision_timeout: SpanRange,
    /// How long the coordinator waits for acknowledgements before it resends the commit.
    pub ack_timeout: SpanRange,
    /// Whether participants acknowledge a commit, which lets the coordinator discard its record. A
    /// transaction takes 4n messages with acks and 3n without.
    pub acks: bool,
    /// Whether a participant in doubt also asks its peers (cooperative termination).
    pub cooperative: bool,
    /// Whether a participant in doubt commits unilaterally after `heuristic_asks` decision
    /// requests. This can violate agreement (AC1): it may commit a transaction that others abort.
    pub heuristic: bool,
    /// The participant that may decide heuristically. `None` means all participants.
    pub heuristic_by: Option<Address>,
    /// Number of decision requests that a participant sends before it decides heuristically (at
    /// least 1).
    #[serde(rename = "heuristic_asks")]
    pub heuristic_after_requests: u16,
    /// Forces NO votes, for tests and lessons. With a value of 10, node `n2` votes NO on requests
    /// 2, 12, 22 and so on, and `n3` on requests 3, 13, 23. Zero disables this.
    pub refuses: u32,
    /// Whether retried writes are deduplicated.
    pub idempotency: bool,
}

impl Default for TwoPhaseCommitSpec {
    fn default() -> TwoPhaseCommitSpec {
        TwoPhaseCommitSpec {
            coordinator: Address::Node(1),
            vote_timeout: SpanRange::millis(200, 250),
            decision_timeout: SpanRange::millis(150, 200),
            ack_timeout: SpanRange::millis(150, 200),
            acks: true,
            cooperative: true,
            heuristic: false,
            heuristic_by: None,
            heuristic_after_requests: 5,
            refuses: 0,
            idempotency: true,
        }
    }
}

/// Two-phase commit's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Entry = Entry {
    name: "two-phase-commit",
    display_name: "two-phase commit",
    aliases: &["2pc"],
    title: "atomic commit: one coordinator decides whether all nodes commit or all abort",
    tolerates: "participants and coordinators that crash and restart with their logs, lost messages, \
            partitions: no two nodes decide differently",
    fails_under: "a coordinator that crashes after the votes leaves participants blocked, holding their \
             locks; a coordinator that loses its log or is Byzantine, or a heuristic decision, \
             violates atomicity",
    introduction: "For each write, the coordinator collects votes. It commits if all participants vote \
               yes, and aborts otherwise.",
    how_it_works: "The coordinator sends Prepare, and each participant logs its vote and \
                   replies yes or no. The coordinator logs Commit if all voted yes, otherwise \
                   Abort, and broadcasts the decision. A participant that voted yes is in \
                   doubt and keeps its locks until it learns the decision, so a coordinator \
                   crash can block it.",
    terminology: Terminology {
        length: "transactions",
        decided: "committed",
        card: "in doubt",
        ..Terminology::NONE
    },
    source: "Gray 1978; Mohan, Lindsay and Obermarck 1986; Bernstein, Hadzilacos and Goodman 1987",
    nodes: 2..=1_000,
    byzantine_behaviours: [
        "Abort for Commit and no for yes: this violates atomicity",
        "as coordinator, a different value to write",
        "a yes vote after it aborted, and Abort after it voted yes or committed",
    ],
    properties: &[
        "false suspicion",
        "in doubt",
        "AC1 agreement",
        "AC2 no reversal",
        "AC3 unanimity",
        "AC4 no needless abort",
        "AC5 termination",
        "non-blocking",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[
        &PREPARE,
        &VOTE_YES,
        &VOTE_NO,
        &COMMIT,
        &ABORT,
        &ACK,
        &DECISION_REQUEST,
        &UNCERTAIN,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::TwoPhaseCommit(TwoPhaseCommitSpec::default()),
};

/// Checks that the address in setting `field` is one of the cluster's `nodes` nodes.
pub(super) fn require_cluster_node(
    field: &'static str,
    address: Address,
    nodes: u16,
) -> Result<(), InvalidSetting> {
    if address.node().is_some_and(|node| (1..=nodes).contains(&node)) {
        return Ok(());
    }
    let message = format!("`{address}` isn't a node of this cluster");
    Err(InvalidSetting { field, message, expected: format!("a node from n1 to n{nodes}") })
}

impl TwoPhaseCommitSpec {
    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if a setting names a node outside the cluster, or if a value is out of range.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        require_cluster_node("coordinator", self.coordinator, nodes)?;
        if let Some(address) = self.heuristic_by {
            require_cluster_node("heuristic_by", address, nodes)?;
        }
        super::check_timer_range("vote_timeout", &self.vote_timeout)?;
        super::check_timer_range("decision_timeout", &self.decision_timeout)?;
        super::check_timer_range("ack_timeout", &self.ack_timeout)?;
        super::check_range("heuristic_asks", u64::from(self.heuristic_after_requests), 1..=1_000)?;
        super::check_range("refuses", u64::from(self.refuses), 0..=1_000_000)
    }
}

/// The two-phase commit protocol, for a cluster of one coordinator and its participants.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TwoPhaseCommit {
    /// Number of nodes, including the coordinator.
    pub(crate) nodes: u16,
    pub(crate) spec: TwoPhaseCommitSpec,
}

/// A node's timers, each for one transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The coordinator's timeout for the votes.
    Votes(CallId),
    /// The coordinator's timeout for the acknowledgements.
    Acks(CallId),
    /// A participant has waited too long for the transaction's outcome.
    Decision(CallId),
}

/// Durable state of both roles, which survives a crash unless the disk loses it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// This node's key-value store, prepared transactions and known transaction outcomes. A
    /// coordinator uses only the outcomes.
    pub(crate) records: Records,
    /// Coordinator only: committed transactions that still await acknowledgements.
    pub(crate) committed: OrdSet<CallId>,
    /// The outcomes that the coordinator has reported to clients, for deduplicating retries. Keyed
    /// by request ID, with the attempt number set to 0.
    pub(crate) reported_outcomes: Outcomes,
}

/// A change to the durable state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Delta {
    /// An update to a participant's transaction log or data, or an abort that the coordinator has
    /// presumed.
    Records(Change),
    /// The coordinator commits. This write is the commit point.
    Commit(CallId),
    /// Records that the transaction aborted, and that the client's write was therefore rejected.
    Refuse(CallId),
    /// Discards a commit record that all participants have acknowledged.
    Forget(CallId),
}

/// A transaction that the coordinator has not decided.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Active {
    /// The key and value that the transaction writes.
    pub write: Write,
    /// Participants that have voted YES.
    pub yes: BTreeSet<u16>,
}

/// A node's volatile state, which is lost in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This node's number.
    pub(crate) me: u16,
    /// This node's key-value store, prepared transactions and known transaction outcomes. A
    /// coordinator uses only the outcomes.
    pub(crate) records: Records,

    // State used only by participants.
    /// Locked keys and the reads waiting for them.
    pub(crate) locks: Locks,
    /// Number of decision timeouts so far for each transaction in doubt.
    pub(crate) decision_timeouts: OrdMap<CallId, u16>,

    // State used only by the coordinator.
    /// Undecided transactions.
    pub(crate) active: OrdMap<CallId, Active>,
    /// Committed transactions, each with the participants that have acknowledged it.
    pub(crate) committed: OrdMap<CallId, BTreeSet<u16>>,
    /// The outcomes that the coordinator has reported to clients, for deduplicating retries. Keyed
    /// by request ID, with the attempt number set to 0.
    pub(crate) reported_outcomes: Outcomes,
    /// Participants suspected because their votes timed out.
    pub(crate) suspected: BTreeSet<Address>,

    // State used by both the coordinator and participants.
    /// Trace events for votes and outcomes, held back until the corresponding disk write is
    /// durable.
    pub(crate) deferred_events: DeferredEvents,
}

impl State {
    /// Returns the outcomes that the coordinator has reported to clients, by request ID.
    const fn reported_outcomes(&self) -> &Outcomes {
        &self.reported_outcomes
    }

    const fn reported_outcomes_mut(&mut self) -> &mut Outcomes {
        &mut self.reported_outcomes
    }
}

/// Context for handling one event.
struct Step<'a> {
    config: &'a TwoPhaseCommit,
    state: &'a mut State,
    out: &'a mut Outbox<TwoPhaseCommit>,
}

impl TwoPhaseCommit {
    /// Creates a cluster. `nodes` includes the coordinator.
    pub fn new(nodes: u16, spec: TwoPhaseCommitSpec) -> TwoPhaseCommit {
        TwoPhaseCommit { nodes, spec }
    }

    fn is_coordinator(&self, node: u16) -> bool {
        self.spec.coordinator == Address::Node(node)
    }

    fn participants(&self) -> impl Iterator<Item = u16> + use<> {
        let coordinator = self.spec.coordinator;
        (1..=self.nodes).filter(move |node| coordinator != Address::Node(*node))
    }

    /// Returns the number of participants.
    fn participant_count(&self) -> u16 {
        self.nodes.saturating_sub(1)
    }
}

/// Returns the ID that all attempts of a client request share. Each attempt is its own transaction.
const fn request_id(transaction: CallId) -> CallId {
    CallId { attempt: 0, ..transaction }
}

impl Step<'_> {
    /// Dispatches a message to its handler. A message that does not fit the receiver's role is
    /// ignored, as is a `Prepare` that does not come from the coordinator.
    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| *node <= self.config.nodes) else { return };
        let is_coordinator = self.config.is_coordinator(self.state.me);
        match msg {
            Message::Prepare(transaction, write)
                if !is_coordinator && self.config.is_coordinator(node) =>
            {
                self.on_prepare(transaction, write);
            }
            Message::Vote(transaction, yes) if is_coordinator => {
                self.on_vote(node, transaction, yes);
            }
            Message::Outcome(transaction, commit) if !is_coordinator => {
                self.on_outcome(transaction, commit, node);
            }
            Message::Ack(transaction) if is_coordinator => self.on_ack(node, transaction),
            Message::DecisionRequest(transaction) if is_coordinator => {
                self.on_decision_request(node, transaction);
            }
            Message::DecisionRequest(transaction) if self.config.spec.cooperative => {
                self.on_peer_decision_request(node, transaction);
            }
            Message::Uncertain(_) => self.out.react(Reaction::NotesDoubt),
            _ => self.out.ignore(Reason::Invalid),
        }
    }

    /// Handles a client request at any node. A participant serves reads, and redirects writes to
    /// the coordinator.
    fn on_request(&mut self, call: CallId, op: Op) {
        if self.config.is_coordinator(self.state.me) {
            return self.on_client_request(call, op);
        }
        match op {
            Op::Read { key } => {
                self.state.locks.read(call, key, &self.state.records.store, self.out);
            }
            Op::Write { .. } => {
                self.out.answer(call, Outcome::Redirect(Some(self.config.spec.coordinator)));
            }
        }
    }

    fn send(&mut self, to: u16, msg: Message) {
        self.out.send(Address::Node(to), msg);
    }

    /// Applies a change to the records in memory, and starts writing it to disk.
    fn persist_change(&mut self, change: Change) -> WriteId {
        self.state.records.take(&change);
        self.out.save(Delta::Records(change))
    }

    /// Adds `event` to the trace once the disk write `write_id` is durable.
    fn note_once_durable(&mut self, write_id: WriteId, event: ProtocolEvent) {
        self.state.deferred_events.defer(write_id, event);
    }
}

impl Protocol for TwoPhaseCommit {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Self>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let Stable { records, committed, reported_outcomes } = disk.cloned().unwrap_or_default();
        let mut state = State {
            me,
            locks: Locks::of(&records),
            records,
            decision_timeouts: OrdMap::new(),
            active: OrdMap::new(),
            committed: committed.into_iter().map(|id| (id, BTreeSet::new())).collect(),
            reported_outcomes,
            suspected: BTreeSet::new(),
            deferred_events: DeferredEvents::default(),
        };
        let is_coordinator = self.is_coordinator(me);
        let role = if is_coordinator { Role::Coordinator } else { Role::Participant };
        out.note(ProtocolEvent::Role { role, epoch: 0 });
        let mut step = Step { config: self, state: &mut state, out };
        if is_coordinator {
            step.recover_coordinator();
        } else {
            step.recover_participant();
        }
        state
    }

    /// After a restart, adds to the trace the outcomes whose writes reached the disk, but which the
    /// node had not reported when it crashed.
    fn report_kept_writes(&self, crashed: &State, up_to: WriteId, out: &mut Outbox<Self>) {
        crashed.deferred_events.note_outcomes(up_to, out);
    }

    fn step(&self, state: &mut State, event: Event<Self>, out: &mut Outbox<Self>) {
        let mut step = Step { config: self, state, out };
        match event {
            Event::Deliver { from, msg } => step.deliver(from, msg),
            Event::Timeout(Timer::Votes(transaction)) => step.on_vote_timeout(transaction),
            Event::Timeout(Timer::Acks(transaction)) => step.on_ack_timeout(transaction),
            Event::Timeout(Timer::Decision(transaction)) => step.on_decision_timeout(transaction),
            Event::Request { call, op } => step.on_request(call, op),
            // Emit the trace events that were waiting for this write.
            Event::Saved(write_id) => step.state.deferred_events.emit_durable(write_id, step.out),
        }
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        match *delta {
            Delta::Records(change) => {
                stable.records.take(&change);
            }
            Delta::Commit(transaction) | Delta::Refuse(transaction) => {
                let is_commit = matches!(delta, Delta::Commit(_));
                if is_commit {
                    stable.committed.insert(transaction);
                }
                stable.records.outcomes.remember(transaction, is_commit);
                let reported_outcomes = &mut stable.reported_outcomes;
                reported_outcomes.remember(request_id(transaction), is_commit);
            }
            Delta::Forget(transaction) => {
                stable.committed.remove(&transaction);
            }
        }
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        state.records.values_of(key)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.records.values_of(key)
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        let is_decided = |transaction: &CallId| {
            state.committed.contains_key(transaction)
                || state.records.outcomes.contains(*transaction)
        };
        if state.active.keys().any(is_decided) {
            return Some("a decided transaction does not begin again");
        }
        state.records.broken_invariant(&state.locks)
    }

    fn glance(&self, state: &State) -> NodeStatus {
        self.status_summary(state)
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        self.full_report(state, rows)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Votes(_) => TimerKind { name: "vote timeout", awaits: true },
            Timer::Acks(_) => TimerKind { name: "acknowledgement timeout", awaits: true },
            Timer::Decision(_) => TimerKind { name: "decision timeout", awaits: true },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("acks", &mut spec.acks),
            ("cooperative", &mut spec.cooperative),
            ("heuristic", &mut spec.heuristic),
            ("idempotency", &mut spec.idempotency),
        ]
    }

    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        let is_coordinator = self.is_coordinator(signer.me().node()?);
        byzantine::forge(msg, signer.lie_kind(), is_coordinator)
    }

    fn flip(mut what: Flip<'_, Self>, bit: u64) -> bool {
        byzantine::flip_bit(&mut what, bit)
    }
}

impl Enumerable for TwoPhaseCommit {}
