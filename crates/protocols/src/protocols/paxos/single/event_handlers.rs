//! Event handlers for the acceptor, proposer and learner roles, and for client requests.
//!
//! Section numbers refer to "Paxos Made Simple". The outbox's `react`, `ignore`, `count` and
//! `decide` only record in the trace what the node did and why. `follows` returns `false` for a
//! rule of the protocol that the user has switched off, to see what breaks without it.
//!
//! A node that receives a client request queues it and starts a *round* with a new ballot. It
//! collects a quorum of promises (`on_promise`), picks a value (`choose_value`), collects a quorum
//! of acceptances (`on_accepted`), and responds to its clients (`learn`). A round that times out or
//! meets a higher ballot is retried. `CallId::key` identifies a request across its retries.

use faultlab_sim::{
    AcceptedValue, Address, Awaited, CallId, Counted, DecisionKind, Event, Op, Outbox, Outcome,
    Peers, ProtocolEvent, Reaction, Reason, Role, Until, WriteId,
};

use super::message::{Message, Proposal, Value};
use super::state::{Phase, Round, Stable, State, Waiting};
use super::{DOUBLINGS_MAX, Paxos, Timer, WAITING_MAX};
use crate::mechanisms::rules;
use crate::protocols::common::vote_set::Voters;
use crate::protocols::paxos::Ballot;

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

/// The highest-numbered proposal that a quorum of promises reported. The other fields only explain
/// the proposer's choice in the trace.
#[derive(Clone, Copy)]
struct HighestReport {
    proposal: Proposal,
    /// The acceptor that reported it, if the proposer still knows which one did.
    acceptor: Option<Address>,
    /// Whether another value is known to have been reported with a lower ballot.
    has_rival: bool,
}

impl Step<'_> {
    /// Handles the event, then persists any unsaved state.
    pub(crate) fn handle(mut self, event: &Event<Paxos>) {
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
    /// is durable (§2.5). With `fsync_before_acknowledging` off this does nothing, and a crash can
    /// lose a promise or acceptance that was already sent.
    fn save_before_sending(&mut self) {
        if self.paxos.spec.fsync_before_acknowledging {
            self.save();
        }
    }

    /// Writes the acceptor state if it has changed, and returns the ID of the write.
    fn save(&mut self) -> Option<WriteId> {
        if !self.unsaved {
            return None;
        }
        self.unsaved = false;
        Some(self.out.save(Stable { promised: self.state.promised, accepted: self.state.accepted }))
    }

    /// Records in the trace that a safeguard of the protocol, named by `mechanism`, has kept
    /// something that node `from` sent from doing harm.
    fn report_containment(&mut self, mechanism: &'static str, from: u16) {
        self.out.note(ProtocolEvent::Contained { by: mechanism, from: Address::Node(from) });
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
        let accepted = self
            .state
            .accepted
            .map(|last| AcceptedValue { value: last.value.value, ballot: last.ballot.0 });
        self.out.react(Reaction::Promises { ballot: ballot.0, accepted });
        self.send(from, Message::Promise { ballot, accepted: self.state.accepted });
        self.abandon_if_preempted(ballot);
    }

    /// Phase 2b: accepts the proposal unless a higher ballot has been promised (P1a, §2.2).
    fn on_accept(&mut self, from: u16, proposal: Proposal) {
        if !self.owns_ballot(proposal.ballot, from) {
            return self.out.ignore(Reason::Invalid);
        }
        let is_stale = proposal.ballot < self.state.promised;
        if is_stale && self.out.follows(rules::CHECK_PROMISE) {
            return self.refuse(from, proposal.ballot);
        }
        // A ballot has only one value, so reject a second request under the same ballot.
        let reuses_ballot = self.state.accepted.is_some_and(|last| {
            last.ballot == proposal.ballot && last.value.call.key() != proposal.value.call.key()
        });
        if reuses_ballot {
            self.out.ignore(Reason::Conflicts);
            return self.report_containment("ballot check", from);
        }

        if is_stale {
            let proposer = Address::Node(from);
            self.out.decide(DecisionKind::LowBallot { proposer, accepts: true });
        }
        self.promise(proposal.ballot);
        self.accept(proposal);
        self.save_before_sending();
        self.out.react(Reaction::Accepts { ballot: proposal.ballot.0, slot: None });
        self.send(from, Message::Accepted(proposal));
        self.abandon_if_preempted(proposal.ballot);
    }

    /// Raises the promised ballot to `ballot`, if that is higher. The change is written by the next
    /// `save`, and appears in the trace as a vote for the ballot's owner.
    fn promise(&mut self, ballot: Ballot) {
        if ballot > self.state.promised {
            self.state.promised = ballot;
            self.unsaved = true;
            self.state.observe_ballot(ballot);
            let candidate = Address::Node(ballot.owner(self.paxos.nodes).unwrap_or(self.state.me));
            self.out.note(ProtocolEvent::Voted { epoch: ballot.0, candidate });
        }
    }

    fn accept(&mut self, proposal: Proposal) {
        if self.state.accepted != Some(proposal) {
            self.state.accepted = Some(proposal);
            self.unsaved = true;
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
        let Some(ballot) = self.state.next_ballot(self.paxos.nodes) else { return };
        // If this round finds no value, it may tell only the reads that are already waiting. For a
        // later read, the finding could be stale.
        for request in &mut self.state.waiting {
            request.before_round = true;
        }

        self.out.note(ProtocolEvent::Role { role: Role::Proposer, epoch: ballot.0 });
        self.promise(ballot);
        self.out.arm(Timer::Round, self.paxos.quorum_timeout(self.state.failures));
        self.save_before_sending();
        self.send_to_others(Message::Prepare { ballot });
        let phase = Phase::Prepare { promises: Voters::default(), highest: None };
        self.state.round = Some(Round { ballot, phase });

        // Count this node's own promise now, although it may not be on disk yet. This is safe:
        // `Prepare` is held back until the promise is on disk, so no peer can reply before then.
        self.on_promise(self.state.me, ballot, self.state.accepted);
    }

    /// Handles a `VotingState` (phase 1b).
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
        // Keep the reported proposal with the highest ballot. With that rule switched off, keep the
        // first one reported.
        let previous_highest = *highest;
        *highest = if self.out.follows(rules::COMPARE_BALLOTS) {
            previous_highest.max(accepted)
        } else {
            previous_highest.or(accepted)
        };
        if promises.count() < quorum {
            return;
        }

        let Some(proposal) = *highest else { return self.choose_value(ballot, None) };
        // The rest only gathers details for the trace: who reported the proposal, and whether it
        // beat a different value. The round stores only the highest report, so just three reports
        // are still known: the previous highest, this one, and this node's own.
        let own_report = if promises.contains(self.state.me) { self.state.accepted } else { None };
        let known_reports = [previous_highest, accepted, own_report];
        let has_rival = known_reports.iter().flatten().any(|other| {
            other.value.value != proposal.value.value && other.ballot < proposal.ballot
        });
        let acceptor = self.acceptor_of(proposal, from, accepted);
        self.choose_value(ballot, Some(HighestReport { proposal, acceptor, has_rival }));
    }

    /// Returns an acceptor that is known to have accepted `proposal`. This is `sender` if its
    /// promise has just `reported` that proposal. Otherwise it is this node, if it has accepted it.
    fn acceptor_of(
        &self,
        proposal: Proposal,
        sender: u16,
        reported: Option<Proposal>,
    ) -> Option<Address> {
        if reported == Some(proposal) {
            Some(Address::Node(sender))
        } else if self.state.accepted == Some(proposal) {
            Some(Address::Node(self.state.me))
        } else {
            None
        }
    }

    /// Picks the value of the highest-numbered reported proposal. If none was reported, picks the
    /// oldest waiting write (P2c, §2.2).
    fn choose_value(&mut self, ballot: Ballot, highest: Option<HighestReport>) {
        let own_value = self.state.waiting.iter().find_map(|request| match request.op {
            Op::Write { key, value } => Some(Value { call: request.call, key, value }),
            Op::Read { .. } => None,
        });
        let value = match (highest, own_value) {
            // With the rule switched off, the proposer ignores the report, which is unsafe.
            (Some(_), Some(write)) if !self.out.follows(rules::ADOPT_HIGHEST) => {
                self.out.decide(DecisionKind::ProposesOwn { value: write.value, ignores: true });
                write
            }
            (Some(report), _) => {
                self.report_adoption(report, own_value);
                report.proposal.value
            }
            (None, Some(write)) => {
                self.out.decide(DecisionKind::ProposesOwn { value: write.value, ignores: false });
                write
            }
            // Nothing was reported and only reads are waiting, so there is nothing to propose.
            (None, None) => return self.answer_empty_reads(),
        };
        self.propose(Proposal { ballot, value });
    }

    /// Records in the trace that the proposer adopts a reported value instead of `own_value`.
    fn report_adoption(&mut self, report: HighestReport, own_value: Option<Value>) {
        let HighestReport { proposal, acceptor, has_rival } = report;
        let adopted = proposal.value;
        // If adopting kept this node from proposing another request, credit the safeguard.
        if own_value.is_some_and(|write| write.call.key() != adopted.call.key()) {
            let proposer = proposal.ballot.owner(self.paxos.nodes).unwrap_or(self.state.me);
            self.report_containment("adopted value", proposer);
        }
        let displaced = own_value.map(|write| write.value).filter(|value| *value != adopted.value);
        self.out.decide(DecisionKind::Adopts {
            value: adopted.value,
            own_value: displaced,
            acceptor,
            has_rival,
        });
    }

    /// Ends a round whose phase 1 showed that no value has been chosen. Responds with "no value" to
    /// the reads that arrived before the round began.
    fn answer_empty_reads(&mut self) {
        self.end_round();
        for request in self.state.waiting.iter().filter(|request| request.before_round) {
            self.out.answer(request.call, Outcome::Read(None));
        }
        self.state.waiting.retain(|request| !request.before_round);
        self.state.failures = 0;
        self.begin_round();
    }

    /// Phase 2a: sends `Accept` to all acceptors, in parallel with the disk write of the node's own
    /// acceptance. That acceptance counts towards the quorum once it is durable; see `on_saved`.
    fn propose(&mut self, proposal: Proposal) {
        self.send_to_others(Message::Accept(proposal));
        self.accept(proposal);
        // If this node's acceptance is already on disk, nothing is written, and the ID of the write
        // is `WriteId::default()`.
        let write_id = self.save().unwrap_or_default();
        let phase =
            Phase::Accept { value: proposal.value, accepted: Voters::default(), own: write_id };
        self.state.round = Some(Round { ballot: proposal.ballot, phase });

        let is_durable = write_id == WriteId::default();
        if is_durable || !self.paxos.spec.fsync_before_acknowledging {
            self.on_accepted(self.state.me, proposal);
        }
    }

    /// Handles a completed disk write. If this node's acceptance of its own proposal is now
    /// durable, counts that acceptance towards the quorum.
    fn on_saved(&mut self, write_id: WriteId) {
        if let Some(round) = &self.state.round
            && let Phase::Accept { value, own: acceptance_write, .. } = round.phase
            && write_id >= acceptance_write
        {
            self.on_accepted(self.state.me, Proposal { ballot: round.ballot, value });
        }
    }

    /// Abandons this node's round if another proposer's `ballot` is higher (§2.5), and retries with
    /// a new round. The retry waits for a backoff if `proposer_backoff` is set; otherwise two
    /// dueling proposers can livelock (§2.4).
    fn abandon_if_preempted(&mut self, ballot: Ballot) {
        if self.state.round.as_ref().is_none_or(|round| round.ballot >= ballot) {
            return;
        }
        if let Some(rival) = ballot.owner(self.paxos.nodes) {
            self.out.decide(DecisionKind::Preempted(Address::Node(rival)));
        }
        self.end_round();
        if !self.paxos.spec.proposer_backoff {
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
        let is_valid = promised.owner(self.paxos.nodes).is_some();
        // Act only on a refusal of the current round that names a possible ballot.
        if is_valid && self.state.round.as_ref().is_some_and(|round| round.ballot == ballot) {
            self.state.observe_ballot(promised);
            self.abandon_if_preempted(promised);
        } else {
            self.out.ignore(Reason::NotWaiting);
        }
    }

    /// Retries with a higher ballot after a round reaches no quorum in time, because messages were
    /// lost or acceptors are down. The same ballot could be retried, but a higher one is simpler.
    fn on_round_timeout(&mut self) {
        if let Some(round) = self.state.round.take() {
            let (awaited, responders) = match &round.phase {
                Phase::Prepare { promises, .. } => (Awaited::Promises, promises),
                Phase::Accept { accepted, .. } => (Awaited::Acceptances, accepted),
            };
            let silent = (1..=self.paxos.nodes).filter(|node| !responders.contains(*node));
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
        let quorum = self.paxos.quorums().accept;
        let needs_quorum = self.paxos.spec.learn_by_quorum;
        let round = self.state.round.as_mut().filter(|round| round.ballot == proposal.ballot);
        let Some(Phase::Accept { value, accepted, .. }) = round.map(|round| &mut round.phase)
        else {
            return self.on_late_response(from, proposal.ballot);
        };
        // The acceptor reports a value that this round did not propose, so do not count it.
        if needs_quorum && *value != proposal.value {
            self.out.ignore(Reason::Conflicts);
            return self.report_containment("learning quorum", from);
        }

        accepted.insert(from);
        self.out.count(Counted::Acceptances, accepted.count(), quorum);
        if accepted.count() < quorum {
            if needs_quorum || from == self.state.me {
                return;
            }
            // With `learn_by_quorum` off, the first acceptance from another node is enough.
            self.out.decide(DecisionKind::LearnsWithoutQuorum(Address::Node(from)));
        }
        self.learn(proposal);
        self.send_to_others(Message::Learn(proposal));
    }

    /// Records the chosen proposal and responds to all pending requests.
    fn learn(&mut self, proposal: Proposal) {
        if let Some(known) = self.state.decided {
            if known.value == proposal.value {
                return self.out.ignore(Reason::Known);
            }
            // A second, different value was chosen, which cannot happen in a correct run. Report it
            // and keep the first value, which clients may have seen.
            self.out.ignore(Reason::Conflicts);
            let ballots = [known.ballot.0, proposal.ballot.0];
            return self.out.note(ProtocolEvent::Other("another value learnt", ballots));
        }

        self.state.decided = Some(proposal);
        self.out.react(Reaction::Learns { slot: None });
        self.out.note(ProtocolEvent::Decided { slot: SLOT, entry: proposal.slot() });
        self.end_round();
        if self.state.backing_off {
            self.state.backing_off = false;
            self.out.disarm(Timer::BackOff);
        }
        for request in std::mem::take(&mut self.state.waiting) {
            self.out.answer(request.call, outcome(&proposal.value, request.call, request.op));
        }
    }

    // Client request handling.

    /// Handles a client request: responds if the decision is known, and queues it otherwise.
    fn on_client_request(&mut self, call: CallId, op: Op) {
        if let Some(decided) = self.state.decided {
            return self.out.answer(call, outcome(&decided.value, call, op));
        }
        // No client writes a monitor's key, so its probe needs no ballot. Otherwise the probes of
        // all nodes would preempt each other, and the clients' first write.
        if matches!((call.client, op), (Address::Monitor(_), Op::Read { .. })) {
            return self.out.answer(call, Outcome::Read(None));
        }
        let earlier_attempt =
            self.state.waiting.iter_mut().find(|request| request.call.key() == call.key());
        if let Some(request) = earlier_attempt {
            request.call = call; // A retry: respond to the newest attempt.
        } else if self.state.waiting.len() < WAITING_MAX {
            self.state.waiting.push(Waiting { call, op, before_round: false });
        }
        if self.state.round.is_none() && !self.state.backing_off {
            self.start_for_request();
        } else {
            self.out.react(Reaction::Keeps(Until::Ordered));
        }
    }

    /// Starts a round, and records in the trace that the current request is the reason.
    fn start_for_request(&mut self) {
        if let Some(ballot) = self.state.next_ballot(self.paxos.nodes) {
            self.out.react(Reaction::StartsBallot(ballot.0));
        }
        self.begin_round();
    }
}

/// Returns the outcome of a request, given the decided value. The register can be written once, so
/// every write but the chosen one is rejected.
fn outcome(decided: &Value, call: CallId, op: Op) -> Outcome {
    match op {
        Op::Read { key } => Outcome::Read((decided.key == key).then_some(decided.value)),
        Op::Write { .. } if decided.call.key() == call.key() => Outcome::Written,
        Op::Write { .. } => Outcome::Refused,
    }
}
