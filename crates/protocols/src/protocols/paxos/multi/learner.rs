//! The Multi-Paxos learner: learning chosen values, catching up, and applying commands to the
//! store.
//!
//! A slot is *chosen* once a quorum has accepted its entry. `State::decided` is the slot up to
//! which all are chosen and applied, and `State::chosen` holds the chosen slots beyond a gap.
//!
//! A follower learns that a slot is chosen from the leader's `Learn` or heartbeat. If it lacks the
//! entry, it *catches up*: it sends `Ask`, and receives a batch of decided entries in `Teach`. The
//! outbox's `react`, `ignore`, `ignore_duplicate` and `apply_again` only record in the trace what
//! the node did and why. Of several calls to `react` for one event, the first counts.

use faultlab_sim::{CallId, ProtocolEvent, Reaction, Reason, Role};

use super::event_handlers::{NO_SLOT, Step};
use super::message::{Entries, Message};
use super::{AHEAD_MAX, TAUGHT_MAX};
use crate::protocols::common::kv_store::Applied;
use crate::protocols::paxos::Ballot;

impl Step<'_> {
    /// Marks a slot's entry as chosen, and applies all chosen slots up to the first gap.
    pub(super) fn mark_chosen(&mut self, slot: u64) {
        // `AHEAD_MAX` bounds the set, so that a Byzantine node cannot exhaust this node's memory.
        if slot > self.state.decided && slot <= self.state.decided + AHEAD_MAX {
            self.state.chosen.insert(slot);
        }
        while self.state.chosen.first() == Some(&(self.state.decided + 1)) {
            self.report_if_next_write_repeats();
            let Some((entry, applied)) = self.state.apply_next() else { break };
            self.state.chosen.pop_first();
            self.out.note(ProtocolEvent::Decided { slot: self.state.decided, entry: entry.slot() });

            // Only the leader responds. If the client sent its request to an earlier leader, it
            // will retry with the current one.
            if self.state.role == Role::Leader
                && let Some(command) = entry.command
                && let Some(applied) = applied
            {
                self.respond(command.call, applied);
            }
        }
    }

    /// Records in the trace if applying the next slot makes a write take effect a second time.
    fn report_if_next_write_repeats(&mut self) {
        if !self.paxos.spec.idempotency
            && let Some(entry) = self.state.log.get(&(self.state.decided + 1))
            && let Some(command) = entry.command
            && self.state.store.would_repeat(&command)
        {
            self.out.apply_again(command.call);
        }
    }

    fn respond(&mut self, call: CallId, applied: Applied) {
        match applied {
            Applied::Fresh(outcome) => self.out.answer(call, outcome),
            Applied::Duplicate(outcome) => {
                self.out.ignore_duplicate(call);
                self.out.answer(call, outcome);
            }
            Applied::Forgotten => {}
        }
    }

    /// Handles `Learn`, the leader's announcement that its proposal for `slot` in `ballot` was
    /// chosen. The message carries no value, so the slot is marked as chosen only if this node
    /// accepted it in the same ballot. A leader proposes one value per slot and ballot, so the
    /// accepted value is the chosen one.
    pub(super) fn on_learn(&mut self, ballot: Ballot, slot: u64) {
        if self.state.log.get(&slot).is_some_and(|entry| entry.ballot == ballot) {
            self.out.react(Reaction::Learns { slot: Some(slot) });
            self.mark_chosen(slot);
        } else {
            self.out.ignore(Reason::Unknown);
        }
    }

    /// Handles the leader's heartbeat: resets the election timer, and learns or requests the log
    /// entries up to the leader's `decided` slot.
    pub(super) fn on_heartbeat(&mut self, from: u16, ballot: Ballot, decided: u64) {
        if !self.owns_ballot(ballot, from) {
            return self.out.ignore(Reason::Invalid);
        }
        if ballot < self.state.promised {
            return self.refuse(from, ballot, NO_SLOT);
        }
        self.follow_leader(from, ballot);

        // An entry that was accepted in the leader's own ballot is the one that the leader decided.
        // An entry from another ballot may differ, so stop there and ask for the rest.
        while self.state.decided < decided {
            let slot = self.state.decided + 1;
            match self.state.log.get(&slot) {
                Some(entry) if entry.ballot == ballot => self.mark_chosen(slot),
                _ => break,
            }
        }
        if self.state.decided < decided {
            self.out.react(Reaction::AsksToCatchUp);
            let catch_up_request = Message::Ask { first: self.state.decided + 1 };
            self.send(from, catch_up_request);
        }
        self.out.react(Reaction::HearsLeader);
    }

    /// Recognises `from` as the leader of `ballot` and resets the election timer.
    pub(super) fn follow_leader(&mut self, from: u16, ballot: Ballot) {
        self.state.observe_ballot(ballot);
        self.step_down_if_preempted(ballot);
        if self.state.role == Role::Follower {
            self.state.leader = Some(from);
            self.arm_election();
        }
    }

    /// Sends a lagging node a batch of decided entries, starting at slot `first`.
    pub(super) fn send_catch_up(&mut self, to: u16, first: u64) {
        self.out.react(Reaction::HelpsCatchUp);
        let last = self.state.decided;
        // Slots start at 1, and this node can supply only those that it has decided.
        if first == 0 || first > last {
            return;
        }
        let batch = self.state.log.range(first..=last).take(TAUGHT_MAX);
        let entries: Entries = batch.map(|(slot, entry)| (*slot, *entry)).collect();
        self.send(to, Message::Teach { entries });
    }

    /// Handles a catch-up batch. If the batch was full, the sender may have more, so this node asks
    /// again, provided that the batch brought it forward.
    pub(super) fn on_catch_up(&mut self, from: u16, entries: &Entries) {
        self.out.react(Reaction::CatchesUp);
        let decided_before = self.state.decided;
        let no_slot_limit = u64::MAX; // Unlike in a promise, every entry here is decided.
        self.learn_decided(entries, no_slot_limit);
        if self.state.decided > decided_before && entries.as_slice().len() >= TAUGHT_MAX {
            let catch_up_request = Message::Ask { first: self.state.decided + 1 };
            self.send(from, catch_up_request);
        }
    }

    /// Stores the decided `entries` received from another node, up to slot `last`, and marks them
    /// as chosen. Also raises this node's promised ballot to each entry's ballot, so that a
    /// proposal with a lower ballot cannot overwrite the entry.
    pub(super) fn learn_decided(&mut self, entries: &Entries, last: u64) {
        for &(slot, entry) in entries.as_slice() {
            if slot > last || self.state.is_chosen(slot) {
                continue;
            }
            if slot > self.state.decided + AHEAD_MAX {
                return;
            }
            self.promise(entry.ballot);
            self.step_down_if_preempted(entry.ballot);
            self.accept(slot, entry);
            self.mark_chosen(slot);
        }
    }
}
