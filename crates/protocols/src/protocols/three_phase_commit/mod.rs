//! Three-phase commit: atomic commit with an extra round, so that a coordinator crash does not
//! block.
//!
//! Implements Skeen's protocol (Nonblocking commit protocols, SIGMOD 1981) with the termination
//! protocol and coordinator election described by Bernstein, Hadzilacos and Goodman (Concurrency
//! control and recovery in database systems, 1987, chapter 7).
//!
//! Non-goals: the quorums that later variants use to tolerate partitions (Skeen 1982), and
//! tolerating Byzantine nodes.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `coordinator.rs` | collecting votes, pre-committing and deciding |
//! | `participant.rs` | voting and applying the outcome |
//! | `termination.rs` | the termination protocol and crash recovery |
//! | `diagram.rs` | the table of one transaction |
//! | `status_report.rs` | status reports |
//! | `byzantine.rs` | Byzantine behavior and bit flips |
//!
//! The code shared with two-phase commit (locks, the store, recorded outcomes) is in
//! `protocols::common`.
//!
//! # Why two-phase commit blocks
//!
//! In two-phase commit, a participant in doubt cannot rule out either outcome: a peer may have
//! committed or aborted. If the coordinator crashes, the survivors cannot tell which. Three-phase
//! commit adds a *pre-committed* state between voting YES and committing: every participant learns
//! that all voted YES before any commits. The survivors can then decide:
//!
//! - If any survivor is pre-committed, no node has aborted, so all can commit.
//! - If none is, no node has committed, so all can abort.
//!
//! # Termination
//!
//! A participant whose decision timer expires becomes the backup coordinator. Each participant
//! waits one `turn` longer than the previous one, so the lowest-numbered survivor goes first, and
//! its `StateRequest` resets the others' timers. It collects their states and decides by the rule
//! above. Before committing, it makes the others pre-commit, because it may crash too. Rounds are
//! numbered, and a participant that has joined a round rejects earlier ones.
//!
//! # Recovery
//!
//! A restarted node knows its logged state, but not which messages it missed. It asks for the
//! outcome and does not take part in termination. Only if *all* nodes, including the coordinator,
//! have restarted in doubt may they decide from their logs.
//!
//! The node may have been down for long, and the coordinator may have crashed since. Every node
//! therefore keeps old commits, and presumes that any other old transaction aborted.
//!
//! # Assumptions
//!
//! The protocol assumes synchrony: a timeout must mean that a node has crashed. In a partition,
//! each side takes the other for crashed, so a pre-committed side commits while the other aborts. A
//! slow node has the same effect. For this reason, partition-tolerant atomic commit is built on
//! consensus (Gray and Lamport 2006).

mod byzantine;
mod coordinator;
mod diagram;
mod facts;
mod message;
mod participant;
mod status_report;
mod termination;

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{
    Address, ByzantineSigner, CallId, Enumerable, Event, Flip, MessageSummary, NodeStatus, Op,
    Outbox, Outcome, Protocol, ProtocolEvent, Reason, Report, Role, Span, SpanRange, Terminology,
    TimerKind, WriteId,
};
use imbl::{OrdMap, OrdSet};
use message::COORDINATOR_ROUND;
pub use message::Message;
pub(crate) use message::{
    ABORT, ACK, Ballot, COMMIT, Condition, DECISION_REQUEST, PRE_ACK, PRE_COMMIT, PREPARE,
    STATE_RECOVERING, STATE_REPLY, STATE_REQUEST, STILL_IN_DOUBT, VOTE_NO, VOTE_YES,
};
use serde::{Deserialize, Serialize};

use super::common::defer_until_durable::DeferredEvents;
use super::common::transaction_participant::{
    Change, KnownOutcome, Locks, Outcomes, Phase, Records,
};
use super::two_phase_commit::require_cluster_node;
use super::{Entry, InvalidSetting, ProtocolSpec};

/// Settings for three-phase commit.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ThreePhaseCommitSpec {
    /// The coordinator. All other nodes are participants.
    pub coordinator: Address,
    /// How long the coordinator waits for votes before it aborts.
    pub vote_timeout: SpanRange,
    /// How long a coordinator or backup coordinator waits for replies before it treats silent nodes
    /// as crashed.
    pub reply_timeout: SpanRange,
    /// How long the first participant waits for the coordinator before it takes over as backup
    /// coordinator. Must exceed both `vote_timeout` and `reply_timeout`.
    pub decision_timeout: SpanRange,
    /// How much longer each participant waits than the previous one before it takes over as backup
    /// coordinator, so that they do not all take over at once.
    #[serde(rename = "turn")]
    pub takeover_stagger: Span,
    /// Whether participants acknowledge the outcome. A transaction takes 6n messages with acks and
    /// 5n without.
    pub acks: bool,
    /// Whether retried writes are deduplicated.
    pub idempotency: bool,
}

impl Default for ThreePhaseCommitSpec {
    fn default() -> ThreePhaseCommitSpec {
        ThreePhaseCommitSpec {
            coordinator: Address::Node(1),
            vote_timeout: SpanRange::millis(100, 150),
            reply_timeout: SpanRange::millis(100, 150),
            decision_timeout: SpanRange::millis(300, 350),
            takeover_stagger: Span::millis(150),
            acks: true,
            idempotency: true,
        }
    }
}

/// Three-phase commit's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Entry = Entry {
    name: "three-phase-commit",
    display_name: "three-phase commit",
    aliases: &["3pc"],
    title: "two-phase commit with a pre-commit round, so that a coordinator crash does not block",
    tolerates: "any crash, including the coordinator's, if message delays are bounded: the surviving \
            nodes reach the same decision",
    fails_under: "a partition, or a delay beyond its timeouts, while only some participants are \
             pre-committed: one side commits and the other aborts",
    introduction: "Participants vote, then pre-commit, and only then commit. If the coordinator \
               crashes, the survivors can decide without it.",
    how_it_works: "After a unanimous yes vote, the coordinator sends PreCommit and collects \
                   acks before it sends Commit. If it crashes, the participants choose a new \
                   coordinator, which commits if any of them is pre-committed and aborts \
                   otherwise. This avoids blocking, but only if timeouts are accurate: a \
                   partition can make one side commit while the other aborts.",
    terminology: Terminology {
        length: "transactions",
        decided: "committed",
        card: "in doubt",
        ..Terminology::NONE
    },
    source: "Skeen, SIGMOD 1981; Bernstein, Hadzilacos and Goodman 1987",
    nodes: 2..=1_000,
    byzantine_behaviours: [
        "Abort for Commit and no for yes: this violates atomicity",
        "as coordinator, a different value to write",
        "a yes vote after it aborted, and that it knows nothing beyond its vote",
    ],
    properties: super::two_phase_commit::ENTRY.properties,
    messages: &[
        &PREPARE,
        &VOTE_YES,
        &VOTE_NO,
        &PRE_COMMIT,
        &PRE_ACK,
        &COMMIT,
        &ABORT,
        &ACK,
        &STATE_REQUEST,
        &STATE_REPLY,
        &STATE_RECOVERING,
        &DECISION_REQUEST,
        &STILL_IN_DOUBT,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::ThreePhaseCommit(ThreePhaseCommitSpec::default()),
};

impl ThreePhaseCommitSpec {
    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if the coordinator is not in the cluster, a timeout is out of range, or
    /// `decision_timeout` does not exceed the coordinator's timeouts.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        require_cluster_node("coordinator", self.coordinator, nodes)?;
        super::check_timer_range("vote_timeout", &self.vote_timeout)?;
        super::check_timer_range("reply_timeout", &self.reply_timeout)?;
        super::check_timer_range("decision_timeout", &self.decision_timeout)?;
        super::check_timer("turn", self.takeover_stagger)?;
        let longest = (*self.vote_timeout.0.end()).max(*self.reply_timeout.0.end());
        let decision = *self.decision_timeout.0.start();
        if decision > longest {
            return Ok(());
        }
        let message = format!("a participant may start termination after `{decision}`");
        let expected = format!("longer than the coordinator's own timeouts, up to {longest}");
        Err(InvalidSetting { field: "decision_timeout", message, expected })
    }
}

/// The three-phase commit protocol, for a cluster of one coordinator and its participants.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ThreePhaseCommit {
    /// Number of nodes, including the coordinator.
    pub(crate) nodes: u16,
    pub(crate) spec: ThreePhaseCommitSpec,
}

/// A node's timers, each for one transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The coordinator's timeout for the participants' votes.
    Votes(CallId),
    /// Timeout for the acknowledgements of `PreCommit`.
    PreAcks(CallId),
    /// Timeout for the acknowledgements of the outcome.
    Acks(CallId),
    /// A node has waited too long for the transaction's outcome, or for any message from its
    /// coordinator.
    Decision(CallId),
    /// A backup coordinator's timeout for the participants' replies.
    States(CallId),
}

/// Durable state, which survives a crash unless the disk loses it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// This node's key-value store, prepared transactions and known transaction outcomes. A
    /// coordinator uses only the outcomes.
    pub(crate) records: Records,
    /// Coordinator only: transactions that have started but are undecided.
    pub(crate) begun: OrdSet<CallId>,
    /// The outcomes that the coordinator has reported to clients, for deduplicating retries. Keyed
    /// by request ID, with the attempt number set to 0.
    pub(crate) reported_outcomes: Outcomes,
}

/// A change to the durable state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Delta {
    /// An update to a participant's transaction log or data.
    Records(Change),
    /// The coordinator begins a transaction.
    Begin(CallId),
    /// The coordinator decided or learned the outcome; `true` is commit.
    Decide(CallId, bool),
}

/// The coordinator's state for an undecided transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum CoordinatorState {
    /// Waiting for votes. Contains the participants that voted YES.
    Voting(BTreeSet<u16>),
    /// All voted YES. Contains the participants that acknowledged `PreCommit`.
    PreCommitting(BTreeSet<u16>),
}

/// The state of a participant that has taken over a transaction as backup coordinator (the
/// termination protocol).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct BackupCoordinator {
    /// The round of the termination protocol that this backup coordinator leads. Later rounds
    /// override earlier ones.
    pub ballot: Ballot,
    /// The states reported by the other participants.
    pub states: BTreeMap<u16, Condition>,
    /// Participants that have yet to acknowledge this backup coordinator's `PreCommit`. `None`
    /// while it is still collecting the participants' states.
    pub spread: Option<BTreeSet<u16>>,
}

/// A node's volatile state, which is lost in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This node's number.
    pub(crate) me: u16,
    /// This node's key-value store, prepared transactions and known transaction outcomes. A
    /// coordinator uses only the outcomes.
    pub records: Records,

    // State used only by participants.
    /// Locked keys and the reads waiting for them.
    pub(crate) locks: Locks,
    /// For each transaction in doubt, the latest round that this participant has joined. Each
    /// takeover by a backup coordinator starts a new round, and messages from earlier rounds are
    /// rejected.
    pub(crate) joined_rounds: OrdMap<CallId, Ballot>,
    /// Transactions for which this participant is the backup coordinator.
    pub(crate) backup_coordinators: OrdMap<CallId, BackupCoordinator>,

    // State used only by the coordinator.
    /// Undecided transactions that this node coordinates.
    pub(crate) undecided: OrdMap<CallId, CoordinatorState>,
    /// Decided transactions that still await acks, each with the participants that have
    /// acknowledged.
    pub(crate) awaiting_acks: OrdMap<CallId, BTreeSet<u16>>,
    /// The outcomes that the coordinator has reported to clients, for deduplicating retries. Keyed
    /// by request ID, with the attempt number set to 0.
    pub(crate) reported_outcomes: Outcomes,
    /// Participants suspected of having crashed.
    pub(crate) suspected: BTreeSet<Address>,

    // State used by both the coordinator and participants.
    /// Transactions whose outcome this node must learn from other nodes, for example after a
    /// restart. Each has a map of the replies from other restarted nodes: node number to the
    /// transaction phase in that node's log.
    pub(crate) recovering: OrdMap<CallId, BTreeMap<u16, Phase>>,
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
    config: &'a ThreePhaseCommit,
    state: &'a mut State,
    out: &'a mut Outbox<ThreePhaseCommit>,
}

impl ThreePhaseCommit {
    /// Creates a cluster. `nodes` includes the coordinator.
    pub fn new(nodes: u16, spec: ThreePhaseCommitSpec) -> ThreePhaseCommit {
        ThreePhaseCommit { nodes, spec }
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

impl Step<'_> {
    /// Dispatches a message by its kind and this node's role. A message that does not fit the role
    /// is ignored.
    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| *node <= self.config.nodes) else { return };
        let is_coordinator = self.config.is_coordinator(self.state.me);
        // Any message from a suspected participant shows that it is alive.
        if is_coordinator && self.state.suspected.remove(&from) {
            self.out.note(ProtocolEvent::Trusts(from));
        }

        if is_coordinator {
            self.deliver_to_coordinator(node, msg);
        } else {
            self.deliver_to_participant(node, msg);
        }
    }

    fn deliver_to_coordinator(&mut self, from: u16, msg: Message) {
        match msg {
            Message::Vote(transaction, yes) => self.on_vote(from, transaction, yes),
            Message::PreAck(transaction, COORDINATOR_ROUND) => self.on_pre_ack(from, transaction),
            Message::Outcome(transaction, commit) => self.record_outcome(transaction, commit),
            Message::Ack(transaction) => self.on_ack(from, transaction),
            Message::StateRequest(transaction, _) => self.on_takeover(from, transaction),
            _ => self.deliver_to_either_role(from, msg),
        }
    }

    fn deliver_to_participant(&mut self, from: u16, msg: Message) {
        match msg {
            Message::Prepare(transaction, write) if self.config.is_coordinator(from) => {
                self.on_prepare(transaction, write);
            }
            Message::PreCommit(transaction, ballot) => {
                self.on_pre_commit(from, transaction, ballot);
            }
            Message::Outcome(transaction, commit) => self.on_outcome(from, transaction, commit),
            Message::StateRequest(transaction, ballot) => {
                self.on_state_request(from, transaction, ballot);
            }
            _ => self.deliver_to_either_role(from, msg),
        }
    }

    /// Handles the termination and recovery messages that both roles treat alike. Any other message
    /// that gets here does not fit this node's role.
    fn deliver_to_either_role(&mut self, from: u16, msg: Message) {
        match msg {
            Message::PreAck(transaction, ballot) => {
                self.on_termination_pre_ack(from, transaction, ballot);
            }
            Message::StateReply(transaction, ballot, condition) => {
                self.on_state_reply(from, transaction, ballot, condition);
            }
            Message::DecisionRequest(transaction) => self.on_decision_request(from, transaction),
            Message::StillInDoubt(transaction, phase) => {
                self.on_still_in_doubt(from, transaction, phase);
            }
            Message::Prepare(..)
            | Message::Vote(..)
            | Message::PreCommit(..)
            | Message::Outcome(..)
            | Message::Ack(_)
            | Message::StateRequest(..) => self.out.ignore(Reason::Invalid),
        }
    }

    /// Handles a client request. The coordinator takes writes, and participants serve reads, which
    /// wait while their key is locked. Each role redirects the other kind of request.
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

    fn send_to_others(&mut self, msg: Message) {
        let me = self.state.me;
        for node in (1..=self.config.nodes).filter(|node| *node != me) {
            self.send(node, msg);
        }
    }

    /// Reports a vote or an outcome to the trace once the disk write `write_id` is durable.
    fn report_when_durable(&mut self, write_id: WriteId, event: ProtocolEvent) {
        self.state.deferred_events.defer(write_id, event);
    }

    /// Reports a received outcome to the trace if it contradicts the one that this node recorded.
    fn report_if_conflicting(&mut self, transaction: CallId, commit: bool) {
        let opposite = if commit { KnownOutcome::Aborted } else { KnownOutcome::Committed };
        if self.state.records.outcomes.of(transaction) == opposite {
            self.out.note(ProtocolEvent::Other(
                "outcomes differ",
                [transaction.key(), u64::from(commit)],
            ));
        }
    }
}

/// Returns the ID that all attempts of a client's request share. Each attempt is a transaction.
const fn request_id(attempt: CallId) -> CallId {
    CallId { attempt: 0, ..attempt }
}

impl Protocol for ThreePhaseCommit {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Self>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let Stable { records, begun, reported_outcomes } = disk.cloned().unwrap_or_default();
        // After a restart, this node must ask for the outcome of each transaction that it had voted
        // for or, as coordinator, had begun.
        let in_doubt = records.prepared.keys().chain(&begun).copied();
        let mut state = State {
            me,
            recovering: in_doubt.map(|transaction| (transaction, BTreeMap::new())).collect(),
            locks: Locks::of(&records),
            records,
            joined_rounds: OrdMap::new(),
            backup_coordinators: OrdMap::new(),
            undecided: OrdMap::new(),
            awaiting_acks: OrdMap::new(),
            reported_outcomes,
            suspected: BTreeSet::new(),
            deferred_events: DeferredEvents::default(),
        };

        let role = if self.is_coordinator(me) { Role::Coordinator } else { Role::Participant };
        out.note(ProtocolEvent::Role { role, epoch: 0 });
        Step { config: self, state: &mut state, out }.recover();
        state
    }

    /// Emits, after a restart, the outcome events that the crashed node was still holding back
    /// although their disk writes survived.
    fn report_kept_writes(&self, crashed: &State, up_to: WriteId, out: &mut Outbox<Self>) {
        crashed.deferred_events.note_outcomes(up_to, out);
    }

    fn step(&self, state: &mut State, event: Event<Self>, out: &mut Outbox<Self>) {
        let mut step = Step { config: self, state, out };
        match event {
            Event::Deliver { from, msg } => step.deliver(from, msg),
            Event::Timeout(Timer::Votes(transaction)) => step.on_vote_timeout(transaction),
            Event::Timeout(Timer::PreAcks(transaction)) => step.on_pre_ack_timeout(transaction),
            Event::Timeout(Timer::Acks(transaction)) => step.send_outcome(transaction),
            Event::Timeout(Timer::Decision(transaction)) => step.on_decision_timeout(transaction),
            Event::Timeout(Timer::States(transaction)) => step.decide_as_backup(transaction),
            Event::Request { call, op } => step.on_request(call, op),
            // Emit the trace events that were waiting for this disk write.
            Event::Saved(write_id) => step.state.deferred_events.emit_durable(write_id, step.out),
        }
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        match *delta {
            Delta::Records(change) => {
                stable.records.take(&change);
            }
            Delta::Begin(transaction) => {
                stable.begun.insert(transaction);
            }
            Delta::Decide(transaction, commit) => {
                stable.begun.remove(&transaction);
                stable.records.outcomes.remember(transaction, commit);
                let reported_outcomes = &mut stable.reported_outcomes;
                reported_outcomes.remember(request_id(transaction), commit);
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
        let mut undecided = state.undecided.keys().chain(state.recovering.keys());
        if undecided.any(|transaction| state.records.outcomes.contains(*transaction)) {
            return Some("a decided transaction does not begin again");
        }
        let participants = usize::from(self.participant_count());
        if state.awaiting_acks.values().any(|acked| acked.len() >= participants) {
            return Some("the coordinator waits only for acks that are missing");
        }
        for (transaction, backup) in &state.backup_coordinators {
            if !state.records.prepared.contains_key(transaction)
                || state.recovering.contains_key(transaction)
            {
                return Some("a backup coordinator is in doubt, and has not restarted");
            }
            if state.joined_rounds.get(transaction) != Some(&backup.ballot) {
                return Some("a backup coordinator leads the latest round that it has joined");
            }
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
        let name = match timer {
            Timer::Votes(_) => "vote timeout",
            Timer::PreAcks(_) => "pre-commit timeout",
            Timer::Acks(_) => "acknowledgement timeout",
            Timer::Decision(_) => "decision timeout",
            Timer::States(_) => "state timeout",
        };
        TimerKind { name, awaits: true }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![("acks", &mut spec.acks), ("idempotency", &mut spec.idempotency)]
    }

    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        byzantine::forge(msg, signer)
    }

    fn flip(mut what: Flip<'_, Self>, bit: u64) -> bool {
        byzantine::flip_bit(&mut what, bit)
    }
}

impl Enumerable for ThreePhaseCommit {}
