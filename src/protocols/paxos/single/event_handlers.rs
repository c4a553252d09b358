//! Event handlers for the acceptor, proposer and learner roles, and for client requests.

use super::message::{Message, Proposal, Value};
use super::state::{Phase, Round, Stable, State, Waiting};
use super::{DOUBLINGS_MAX, Paxos, Timer, WAITING_MAX};
use crate::mechanisms::rules;
use crate::protocols::common::vote_set::Voters;
use crate::protocols::paxos::Ballot;
use crate::sim::{
    Address, CallId, Counted, Event, Op, Outbox, Outcome, ProtocolEvent, Reaction, Reason, Role,
    Until, WriteId,
};
use crate::sim::{Awaited, DecisionKind, Peers};

/// The log slot under which the decision is reported. Single-decree Paxos decides only one value.
const SLOT: u64 = 1;

/// A node's configuration, state and outbox, borrowed while it handles one event.
pub(super) struct Step<'a> {
    pub paxos: &'a Paxos,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<Paxos>,
    /// Whether the promised ballot or accepted proposal has changed since the last disk write.
    pub unsaved: bool,
}

impl Step<'_> {
    /// Handles the event, then persists any unsaved state.
    pub fn handle(mut self, event: &Event<Paxos>) {
        match *event {
            Event::Deliver { from, msg } => self.deliver(from, msg),
            Event::Timeout(Timer::Round) => self.on_round_timeout(),
            Event::Timeout(Timer::BackOff) => {
                self.state.backing_off = false;
                self.begin_round();
            }
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Saved(write_id) => self.on_saved(write_id),
        }
        self.save();
    }

    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| *node <= self.paxos.nodes) else { return };
        match msg {
            Message::Prepare { ballot } => self.on_prepare(node, ballot),
            Message::Promise { ballot, accepted } => self.on_promise(node, ballot, accepted),
            Message::Accept(proposal) => self.on_accept(node, proposal),
            Message::Accepted(proposal) => self.on_accepted(node, proposal),
            Message::Refusal { ballot, promised } => self.on_refusal(ballot, promised),
            Message::Learn(proposal) => self.learn(proposal),
        }
    }

    // Helpers shared by all roles.

    fn send(&mut self, to: u16, msg: Message) {
        self.out.send(Address::Node(to), msg);
    }

    fn send_to_others(&mut self, msg: Message) {
        let me = self.state.me;
        for node in (1..=self.paxos.nodes).filter(|node| *node != me) {
            self.send(node, msg);
        }
    }

    /// Starts writing the acceptor state to disk. Messages sent afterwards are held until the write
    /// is durable (§2.5). With `sync_first` off this does nothing, and a crash can lose a promise
    /// or acceptance that was already sent.
    fn save_before_sending(&mut self) {
        if self.paxos.spec.sync_first {
            self.save();
        }
    }

    /// Writes the acceptor state if it has changed, and returns the ID of the write.
    fn save(&mut self) -> Option<WriteId> {
        if !std::mem::take(&mut self.unsaved) {
            return None;
        }
        Some(self.out.save(Stable { promised: self.state.promised, accepted: self.state.accepted }))
    }

    fn report_containment(&mut self, by: &'static str, from: u16) {
        self.out.note(ProtocolEvent::Contained { by, from: Address::Node(from) });
    }

    /// Handles a response to a round that has already ended. The response is ignored. If this node
    /// has since promised a ballot above `ballot`, the trace records that the ballot check rejected
    /// the response.
    fn on_late_response(&mut self, from: u16, ballot: Ballot) {
        self.out.ignore(Reason::late(ballot.0, self.state.promised.0, Reason::NotWaiting));
        if ballot < self.state.promised {
            self.report_containment("ballot check", from);
        }
    }

    /// Returns whether `node` owns `ballot`. Only a Byzantine node uses another node's ballot.
    fn owns_ballot(&self, ballot: Ballot, node: u16) -> bool {
        ballot.owner(self.paxos.nodes) == Some(node)
    }

    // Acceptor rules.

    /// Phase 1b: promises the ballot unless a higher one has been promised (§2.2).
    fn on_prepare(&mut self, from: u16, ballot: Ballot) {
        if !self.owns_ballot(ballot, from) {
            return self.out.ignore(Reason::Invalid);
        }
        if ballot < self.state.promised {
            return self.refuse(from, ballot);
        }
        self.promise(ballot);
        self.save_before_sending();
        let accepted = self.state.accepted.map(|it| (it.value.value, it.ballot.0));
        self.out.react(Reaction::Promises { ballot: ballot.0, accepted });
        self.send(from, Message::Promise { ballot, accepted: self.state.accepted });
        self.abandon_if_preempted(ballot);
    }

    /// Phase 2b: accepts the proposal unless a higher ballot has been promised (P1a, §2.2).
    fn on_accept(&mut self, from: u16, proposal: Proposal) {
        if !self.owns_ballot(proposal.ballot, from) {
            return self.out.ignore(Reason::Invalid);
        }
        if proposal.ballot < self.state.promised && self.out.follows(rules::CHECK_PROMISE) {
            return self.refuse(from, proposal.ballot);
        }
        if self.state.accepted.is_some_and(|last| {
            last.ballot == proposal.ballot && last.value.call.key() != proposal.value.call.key()
        }) {
            self.out.ignore(Reason::Conflicts);
            return self.report_containment("ballot check", from);
        }
        if proposal.ballot < self.state.promised {
            self.out
                .decide(DecisionKind::LowBallot { proposer: Address::Node(from), accepts: true });
        }
        self.promise(proposal.ballot);
        self.accept(proposal);
        self.save_before_sending();
        self.out.react(Reaction::Accepts { ballot: proposal.ballot.0, slot: None });
        self.send(from, Message::Accepted(proposal));
        self.abandon_if_preempted(proposal.ballot);
    }

    fn promise(&mut self, ballot: Ballot) {
        if ballot > self.state.promised {
            (self.state.promised, self.unsaved) = (ballot, true);
            self.state.heard = self.state.heard.max(ballot);
            let candidate = ballot.owner(self.paxos.nodes).map(Address::Node);
            let candidate = candidate.unwrap_or(Address::Node(self.state.me));
            self.out.note(ProtocolEvent::Voted { epoch: ballot.0, candidate });
        }
    }

    fn accept(&mut self, proposal: Proposal) {
        if self.state.accepted != Some(proposal) {
            (self.state.accepted, self.unsaved) = (Some(proposal), true);
        }
    }

    /// Rejects a stale ballot with a `Refusal`. If this node knows the chosen value, it sends that
    /// value in a `Learn` instead, so that the proposer need not win a round to learn it (§2.3).
    fn refuse(&mut self, from: u16, ballot: Ballot) {
        self.report_containment("ballot check", from);
        self.out.decide(DecisionKind::LowBallot { proposer: Address::Node(from), accepts: false });
        let refusal = Message::Refusal { ballot, promised: self.state.promised };
        self.send(from, self.state.decided.map_or(refusal, Message::Learn));
    }

    // Proposer rules.

    /// Phase 1a: picks a ballot higher than any seen and sends `Prepare` (§2.2). The ballot is
    /// persisted first, so that it is not reused for another value after a restart (§2.5).
    fn begin_round(&mut self) {
        if self.state.decided.is_some() || self.state.waiting.is_empty() {
            return;
        }
        let above = self.state.heard.max(self.state.promised);
        let Some(ballot) = above.next(self.state.me, self.paxos.nodes) else { return };
        self.state.waiting.iter_mut().for_each(|waiting| waiting.before_round = true);
        self.out.note(ProtocolEvent::Role { role: Role::Proposer, epoch: ballot.0 });
        self.promise(ballot);
        self.out.arm(Timer::Round, self.paxos.quorum_timeout(self.state.failures));
        self.save_before_sending();
        self.send_to_others(Message::Prepare { ballot });
        let (promises, highest) = (Voters::default(), None);
        self.state.round = Some(Round { ballot, phase: Phase::Prepare { promises, highest } });
        // Count this node's own promise now, although it may not be on disk yet. This is safe:
        // `Prepare` is held back until the promise is on disk, so no peer can reply before then.
        let (me, accepted) = (self.state.me, self.state.accepted);
        self.on_promise(me, ballot, accepted);
    }

    /// Handles a `Promise` (phase 1b).
    fn on_promise(&mut self, from: u16, ballot: Ballot, accepted: Option<Proposal>) {
        let quorum = self.paxos.quorums().prepare;
        let Some(round) = self.state.round.as_mut().filter(|round| round.ballot == ballot) else {
            return self.on_late_response(from, ballot);
        };
        let Phase::Prepare { promises, highest } = &mut round.phase else {
            return self.out.ignore(Reason::HasQuorum);
        };
        promises.insert(from);
        self.out.count(Counted::Promises, promises.count(), quorum);

        let own = self.state.accepted.filter(|_| promises.contains(self.state.me));
        let reported = [*highest, accepted, own];
        *highest = if self.out.follows(rules::COMPARE_BALLOTS) {
            (*highest).max(accepted)
        } else {
            highest.or(accepted)
        };
        if promises.count() >= quorum {
            let highest = *highest;
            let known = [(from, accepted), (self.state.me, self.state.accepted)];
            let acceptor = known.iter().find(|it| it.1 == highest).map(|it| Address::Node(it.0));
            let is_beaten = |it: &Proposal| {
                highest.is_some_and(|best| {
                    best.value.value != it.value.value && best.ballot > it.ballot
                })
            };
            self.choose_value(ballot, highest, acceptor, reported.iter().flatten().any(is_beaten));
        }
    }

    /// Picks the value to propose: that of the highest-numbered reported proposal, or the node's
    /// own value if none was reported (P2c, §2.2).
    fn choose_value(
        &mut self,
        ballot: Ballot,
        highest: Option<Proposal>,
        acceptor: Option<Address>,
        has_rival: bool,
    ) {
        let own = self.state.waiting.iter().find_map(|waiting| match waiting.op {
            Op::Write { key, value } => Some(Value { call: waiting.call, key, value }),
            Op::Read { .. } => None,
        });
        let value = match (highest, own) {
            (Some(_), Some(own)) if !self.out.follows(rules::ADOPT_HIGHEST) => {
                self.out.decide(DecisionKind::ProposesOwn { value: own.value, ignores: true });
                own
            }
            (Some(bound), own) => {
                let key = |value: Value| value.call.key();
                if own.is_some_and(|own| key(own) != key(bound.value)) {
                    let proposer = bound.ballot.owner(self.paxos.nodes).unwrap_or(self.state.me);
                    self.report_containment("adopted value", proposer);
                }
                let (value, own) = (bound.value.value, own.map(|own| own.value));
                self.out.decide(DecisionKind::Adopts {
                    value,
                    own: own.filter(|own| *own != value),
                    acceptor,
                    has_rival,
                });
                bound.value
            }
            (None, Some(own)) => {
                self.out.decide(DecisionKind::ProposesOwn { value: own.value, ignores: false });
                own
            }
            (None, None) => return self.answer_empty_reads(),
        };
        self.propose(Proposal { ballot, value });
    }

    /// Ends a round whose phase 1 showed that no value has been chosen. Responds with "no value" to
    /// the reads that arrived before the round began.
    fn answer_empty_reads(&mut self) {
        self.end_round();
        let out = &mut *self.out;
        self.state.waiting.retain(|waiting| {
            if waiting.before_round {
                out.answer(waiting.call, Outcome::Read(None));
            }
            !waiting.before_round
        });
        self.state.failures = 0;
        self.begin_round();
    }

    /// Phase 2a: sends `Accept` to all acceptors, in parallel with the disk write of the node's own
    /// acceptance. That acceptance counts towards the quorum once it is durable; see `on_saved`.
    fn propose(&mut self, proposal: Proposal) {
        self.send_to_others(Message::Accept(proposal));
        self.accept(proposal);
        // Persist this node's own acceptance, and keep the ID of the disk write in `own`. If the
        // acceptance is already on disk, nothing is written and `own` is `WriteId::default()`.
        let own = self.save().unwrap_or_default();
        let accepted = Voters::default();
        let phase = Phase::Accept { value: proposal.value, accepted, own };
        self.state.round = Some(Round { ballot: proposal.ballot, phase });
        if !self.paxos.spec.sync_first || own == WriteId::default() {
            let me = self.state.me;
            self.on_accepted(me, proposal);
        }
    }

    /// Handles a completed disk write. If this node's acceptance of its own proposal is now
    /// durable, counts that acceptance towards the quorum.
    fn on_saved(&mut self, write_id: WriteId) {
        let Some(Round { ballot, phase: Phase::Accept { value, own, .. } }) = &self.state.round
        else {
            return;
        };
        if write_id >= *own {
            let (me, proposal) = (self.state.me, Proposal { ballot: *ballot, value: *value });
            self.on_accepted(me, proposal);
        }
    }

    /// Abandons this node's round if another proposer's `ballot` is higher (§2.5), and retries with
    /// a new round. The retry waits for a backoff if `back_off` is set; otherwise two dueling
    /// proposers can livelock (§2.4).
    fn abandon_if_preempted(&mut self, ballot: Ballot) {
        if self.state.round.as_ref().is_none_or(|round| round.ballot >= ballot) {
            return;
        }
        if let Some(rival) = ballot.owner(self.paxos.nodes) {
            self.out.decide(DecisionKind::Preempted(Address::Node(rival)));
        }
        self.end_round();
        if !self.paxos.spec.back_off {
            return self.begin_round();
        }
        self.out.arm(Timer::BackOff, self.paxos.backoff_range(self.state.failures));
        self.state.backing_off = true;
        self.count_failure();
    }

    fn count_failure(&mut self) {
        self.state.failures = (self.state.failures + 1).min(DOUBLINGS_MAX);
    }

    /// Handles a `Refusal`: an acceptor has promised a higher ballot.
    fn on_refusal(&mut self, ballot: Ballot, promised: Ballot) {
        let is_real = promised.owner(self.paxos.nodes).is_some();
        if is_real && self.state.round.as_ref().is_some_and(|round| round.ballot == ballot) {
            self.state.heard = self.state.heard.max(promised);
            self.abandon_if_preempted(promised);
        } else {
            self.out.ignore(Reason::NotWaiting);
        }
    }

    /// Retries with a higher ballot after a round reaches no quorum in time, because messages were
    /// lost or acceptors are down. The same ballot could be retried, but a higher one is simpler.
    fn on_round_timeout(&mut self) {
        if let Some(round) = self.state.round.take() {
            let (awaited, heard) = match &round.phase {
                Phase::Prepare { promises, .. } => (Awaited::Promises, promises),
                Phase::Accept { accepted, .. } => (Awaited::Acceptances, accepted),
            };
            let silent = (1..=self.paxos.nodes).filter(|node| !heard.contains(*node));
            self.out.decide(DecisionKind::TimesOut(awaited, Peers::of(silent)));
        }
        self.count_failure();
        self.begin_round();
    }

    fn end_round(&mut self) {
        if self.state.round.take().is_some() {
            self.out.disarm(Timer::Round);
            self.out
                .note(ProtocolEvent::Role { role: Role::Acceptor, epoch: self.state.promised.0 });
        }
    }

    // Learner rules.

    /// Handles an `Accepted` (phase 2b). The value is chosen once a quorum has accepted it (§2.3).
    fn on_accepted(&mut self, from: u16, proposal: Proposal) {
        let (quorum, by_quorum) = (self.paxos.quorums().accept, self.paxos.spec.learn_by_quorum);
        let round = self.state.round.as_mut().filter(|round| round.ballot == proposal.ballot);
        let Some(Phase::Accept { value, accepted, .. }) = round.map(|round| &mut round.phase)
        else {
            return self.on_late_response(from, proposal.ballot);
        };
        if by_quorum && *value != proposal.value {
            self.out.ignore(Reason::Conflicts);
            return self.report_containment("learning quorum", from);
        }
        accepted.insert(from);
        self.out.count(Counted::Acceptances, accepted.count(), quorum);
        if accepted.count() >= quorum || !by_quorum && from != self.state.me {
            if accepted.count() < quorum {
                self.out.decide(DecisionKind::LearnsWithoutQuorum(Address::Node(from)));
            }
            self.learn(proposal);
            self.send_to_others(Message::Learn(proposal));
        }
    }

    /// Records the chosen proposal and responds to all pending requests.
    fn learn(&mut self, proposal: Proposal) {
        if let Some(known) = self.state.decided {
            self.out.ignore(if known.value == proposal.value {
                Reason::Known
            } else {
                Reason::Conflicts
            });
            if known.value != proposal.value {
                // A second, different value was chosen, which cannot happen in a correct run.
                // Report it and keep the first value, which clients may have seen.
                self.out.note(ProtocolEvent::Other(
                    "another value learnt",
                    [known.ballot.0, proposal.ballot.0],
                ));
            }
            return;
        }
        self.state.decided = Some(proposal);
        self.out.react(Reaction::Learns { slot: None });
        self.out.note(ProtocolEvent::Decided { slot: SLOT, entry: proposal.slot() });
        self.end_round();
        if std::mem::take(&mut self.state.backing_off) {
            self.out.disarm(Timer::BackOff);
        }
        for waiting in std::mem::take(&mut self.state.waiting) {
            self.out.answer(waiting.call, outcome(&proposal.value, waiting.call, waiting.op));
        }
    }

    // Client request handling.

    /// Handles a client request: responds if the decision is known, and queues it otherwise.
    fn on_client_request(&mut self, call: CallId, op: Op) {
        if let Some(decided) = self.state.decided {
            return self.out.answer(call, outcome(&decided.value, call, op));
        }
        let same = |waiting: &&mut Waiting| waiting.call.key() == call.key();
        if let Some(known) = self.state.waiting.iter_mut().find(same) {
            known.call = call; // A retry: respond to the newest attempt.
        } else if self.state.waiting.len() < WAITING_MAX {
            self.state.waiting.push(Waiting { call, op, before_round: false });
        }
        if self.state.round.is_none() && !self.state.backing_off {
            self.start_for_request();
        } else {
            self.out.react(Reaction::Keeps(Until::Ordered));
        }
    }

    fn start_for_request(&mut self) {
        let above = self.state.heard.max(self.state.promised);
        if let Some(ballot) = above.next(self.state.me, self.paxos.nodes) {
            self.out.react(Reaction::StartsBallot(ballot.0));
        }
        self.begin_round();
    }
}

/// Returns the outcome of a request, given the decided value.
fn outcome(decided: &Value, call: CallId, op: Op) -> Outcome {
    match op {
        Op::Read { key } => Outcome::Read((decided.key == key).then_some(decided.value)),
        Op::Write { .. } if decided.call.key() == call.key() => Outcome::Written,
        Op::Write { .. } => Outcome::Refused,
    }
}
