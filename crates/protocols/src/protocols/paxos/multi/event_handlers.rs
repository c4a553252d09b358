//! A Multi-Paxos node's event dispatch, shared helpers and acceptor rules.
//!
//! Section numbers refer to "Paxos Made Simple". The outbox's `react`, `ignore`, `count` and
//! `decide` only record in the trace what the node did and why.
//!
//! The leader runs phase 1 once, for all slots of the log, and then phase 2 for each slot. As an
//! acceptor, this node answers `Prepare` with `VotingState`, and `Accept` with `Accepted`, unless
//! it has promised a higher ballot. The proposer's handlers are in `leader.rs`, and the learner's
//! in `learner.rs`.

use faultlab_sim::{Address, DecisionKind, Event, Outbox, ProtocolEvent, Reaction, Reason, Role};
use smallvec::SmallVec;

use super::message::{Entries, Entry, Message};
use super::state::{Delta, SelfAcceptance, State};
use super::{AHEAD_MAX, ENTRIES_MAX, MultiPaxos, Timer};
use crate::protocols::paxos::Ballot;

/// The slot in a `Refusal` of a message that is not about one slot.
pub(super) const NO_SLOT: u64 = 0;

/// A node's configuration, state and outbox, borrowed while it handles one event. Also collects the
/// changes to write to disk.
pub(super) struct Step<'a> {
    pub paxos: &'a MultiPaxos,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<MultiPaxos>,
    /// Whether the promised ballot has changed since the last disk write.
    promise_unsaved: bool,
    /// Entries accepted or learnt since the last disk write.
    unsaved: SmallVec<(u64, Entry), 1>,
}

impl<'a> Step<'a> {
    pub(crate) fn new(
        paxos: &'a MultiPaxos,
        state: &'a mut State,
        out: &'a mut Outbox<MultiPaxos>,
    ) -> Step<'a> {
        Step { paxos, state, out, promise_unsaved: false, unsaved: SmallVec::new() }
    }

    /// Dispatches one event to its handler, then writes any unsaved state changes to disk.
    pub(crate) fn handle(mut self, event: Event<MultiPaxos>) {
        match event {
            Event::Deliver { from, msg } => self.deliver(from, msg),
            Event::Timeout(Timer::Election) => self.on_election_timeout(),
            Event::Timeout(Timer::Heartbeat) => self.on_heartbeat_timer(),
            Event::Request { call, op } => self.on_client_request(call, op),
            Event::Saved(write_id) => self.on_saved(write_id),
        }
        self.save();
    }

    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| *node <= self.paxos.nodes) else { return };
        // Any message shows that its sender is alive.
        if self.state.suspected.contains(&from) {
            self.state.suspected.remove(&from);
            self.out.note(ProtocolEvent::Trusts(from));
        }
        match msg {
            Message::Prepare { ballot, first } => self.on_prepare(node, ballot, first),
            Message::Promise { ballot, decided, accepted } => {
                self.on_promise(node, ballot, decided, &accepted);
            }
            Message::Accept { ballot, slot, command } => {
                self.on_accept(node, slot, Entry { ballot, command });
            }
            Message::Accepted { ballot, slot } => self.on_accepted(node, ballot, slot),
            Message::Refusal { ballot, promised, .. } => self.on_refusal(ballot, promised),
            Message::Learn { ballot, slot } => self.on_learn(ballot, slot),
            Message::Heartbeat { ballot, decided } => self.on_heartbeat(node, ballot, decided),
            Message::Ask { first } => self.send_catch_up(node, first),
            Message::Teach { entries } => self.on_catch_up(node, &entries),
        }
    }

    // Helpers shared by all roles.

    pub(crate) fn send(&mut self, to: u16, msg: Message) {
        self.out.send(Address::Node(to), msg);
    }

    pub(crate) fn send_to_others(&mut self, msg: &Message) {
        let me = self.state.me;
        for node in (1..=self.paxos.nodes).filter(|node| *node != me) {
            self.send(node, msg.clone());
        }
    }

    /// Starts writing pending changes to disk. Messages sent afterwards are held until the write is
    /// durable (§2.5). Does nothing if `fsync_before_acknowledging` is off, in which case a crash
    /// may lose acknowledged state.
    pub(crate) fn save_before_sending(&mut self) {
        if self.paxos.spec.fsync_before_acknowledging {
            self.save();
        }
    }

    /// Writes any pending changes to disk. A leader also remembers which of its own proposals the
    /// write contains, so that it can count its acceptances once they are durable.
    pub(crate) fn save(&mut self) {
        if !self.promise_unsaved && self.unsaved.is_empty() {
            return;
        }
        self.promise_unsaved = false;
        let entries = std::mem::take(&mut self.unsaved);

        let is_leader = self.state.role == Role::Leader;
        let ballot = self.state.ballot;
        let proposed_slots: SmallVec<u64, 1> = entries
            .iter()
            .filter(|(_, entry)| is_leader && entry.ballot == ballot)
            .map(|(slot, _)| *slot)
            .collect();

        let delta = Delta { promised: self.state.promised, decided: self.state.decided, entries };
        let write_id = self.out.save(delta);
        for slot in proposed_slots {
            self.state.self_acceptances.push_back(SelfAcceptance { write_id, ballot, slot });
        }
    }

    /// Records in the trace that a message from node `from` had no effect because of its ballot.
    pub(crate) fn report_ballot_check(&mut self, from: u16) {
        self.out.note(ProtocolEvent::Contained { by: "ballot check", from: Address::Node(from) });
    }

    /// Changes this node's role and records the change in the trace.
    pub(crate) fn set_role(&mut self, role: Role, ballot: Ballot) {
        self.state.role = role;
        self.out.note(ProtocolEvent::Role { role, epoch: ballot.0 });
    }

    /// Returns whether `node` owns `ballot`. Only a Byzantine node uses another node's ballot.
    pub(crate) fn owns_ballot(&self, ballot: Ballot, node: u16) -> bool {
        ballot.owner(self.paxos.nodes) == Some(node)
    }

    // Acceptor rules.

    /// Phase 1b: promises `ballot` for all slots, and reports the entries accepted from slot
    /// `first` onwards (§3).
    fn on_prepare(&mut self, from: u16, ballot: Ballot, first: u64) {
        if !self.owns_ballot(ballot, from) {
            return self.out.ignore(Reason::Invalid);
        }
        if ballot < self.state.promised {
            return self.refuse(from, ballot, NO_SLOT);
        }
        // The proposer lacks more decided entries than a promise may carry, so it must catch up
        // before it gets a promise.
        if self.state.decided.saturating_sub(first) >= ENTRIES_MAX {
            return self.send_catch_up(from, first);
        }

        self.promise(ballot);
        self.arm_election();
        self.save_before_sending();
        let accepted = self.accepted_from(first);
        let decided = self.state.decided;
        self.out.react(Reaction::PromisesSlots {
            ballot: ballot.0,
            reported: accepted.as_slice().len(),
        });
        self.send(from, Message::Promise { ballot, decided, accepted });
        self.step_down_or_retry(ballot);
    }

    /// Returns the entries accepted from slot `first` onwards.
    pub(crate) fn accepted_from(&self, first: u64) -> Entries {
        let entries = self.state.log.range(first..);
        entries.map(|(slot, entry)| (*slot, *entry)).collect()
    }

    /// Phase 2b: accepts the proposal unless a higher ballot was promised.
    fn on_accept(&mut self, from: u16, slot: u64, entry: Entry) {
        let ballot = entry.ballot;
        if !self.owns_ballot(ballot, from) {
            return self.out.ignore(Reason::Invalid);
        }
        if ballot < self.state.promised {
            return self.refuse(from, ballot, slot);
        }
        self.promise(ballot);
        self.follow_leader(from, ballot);
        if slot == 0 || slot > self.state.decided + AHEAD_MAX {
            // Slots start at 1, so 0 is invalid. Otherwise this node is too far behind, and the
            // next heartbeat starts a catch-up.
            return self.out.ignore(Reason::OutOfRange);
        }

        self.accept(slot, entry);
        self.save_before_sending();
        self.out.react(Reaction::Accepts { ballot: ballot.0, slot: Some(slot) });
        self.send(from, Message::Accepted { ballot, slot });
    }

    /// Raises the promised ballot to `ballot`, if that is higher. The change is written by the next
    /// `save`, and appears in the trace as a vote for the ballot's owner.
    pub(crate) fn promise(&mut self, ballot: Ballot) {
        self.state.observe_ballot(ballot);
        if ballot > self.state.promised {
            self.state.promised = ballot;
            self.promise_unsaved = true;
            if let Some(owner) = ballot.owner(self.paxos.nodes) {
                let candidate = Address::Node(owner);
                self.out.note(ProtocolEvent::Voted { epoch: ballot.0, candidate });
            }
        }
    }

    /// Stores an entry that was accepted or learnt to be chosen.
    pub(crate) fn accept(&mut self, slot: u64, entry: Entry) {
        let previous = self.state.log.insert(slot, entry);
        if previous == Some(entry) {
            return;
        }
        self.unsaved.push((slot, entry));

        let changes_command = previous.is_none_or(|previous| previous.command != entry.command);
        if slot <= self.state.decided && changes_command {
            // An already decided slot was overwritten, which cannot happen in a correct run. Report
            // it, but do not roll back the command that was applied.
            self.out.note(ProtocolEvent::Other("decided slot overwritten", [slot, entry.ballot.0]));
        }
    }

    /// Tells node `from` that this node has promised a ballot higher than `ballot`.
    pub(crate) fn refuse(&mut self, from: u16, ballot: Ballot, slot: u64) {
        self.report_ballot_check(from);
        self.out.decide(DecisionKind::LowBallot { proposer: Address::Node(from), accepts: false });
        let promised = self.state.promised;
        self.send(from, Message::Refusal { ballot, promised, slot });
    }
}
