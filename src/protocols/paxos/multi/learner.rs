//! The Multi-Paxos learner: learning chosen values, catching up, and applying commands to the
//! store.

use super::event_handlers::Step;
use super::message::{Entries, Message};
use super::{AHEAD_MAX, TAUGHT_MAX};
use crate::protocols::common::kv_store::Applied;
use crate::protocols::paxos::Ballot;
use crate::sim::{Address, ProtocolEvent, Reaction, Reason, Role};

impl Step<'_> {
    /// Marks a slot's entry as chosen, and applies all chosen slots up to the first gap.
    pub(super) fn mark_chosen(&mut self, slot: u64) {
        if slot > self.state.decided && slot <= self.state.decided + AHEAD_MAX {
            self.state.chosen.insert(slot);
        }
        while self.state.chosen.first() == Some(&(self.state.decided + 1)) {
            if !self.paxos.spec.idempotency
                && let Some(command) =
                    self.state.log.get(&(self.state.decided + 1)).and_then(|it| it.command)
                && self.state.store.would_repeat(&command)
            {
                self.out.apply_again(command.call);
            }
            let Some((entry, applied)) = self.state.apply_next() else { break };
            self.state.chosen.pop_first();
            self.out.note(ProtocolEvent::Decided { slot: self.state.decided, entry: entry.slot() });
            let Some(command) = entry.command.filter(|_| self.state.role == Role::Leader) else {
                continue;
            };
            // Send the result to the client. Only the leader reaches this point. If the client sent
            // its request to an earlier leader, it will retry with the current one.
            match applied {
                Some(Applied::Fresh(outcome)) => self.out.answer(command.call, outcome),
                Some(Applied::Duplicate(outcome)) => {
                    self.out.ignore_duplicate(command.call);
                    self.out.answer(command.call, outcome);
                }
                _ => {}
            }
        }
    }

    /// Handles `Learn`, the leader's announcement that its proposal for `slot` in `ballot` was
    /// chosen. The message carries no value, so the slot is marked as chosen only if this node
    /// accepted it in the same ballot. A leader proposes one value per slot and ballot, so the
    /// accepted value is the chosen one.
    pub(super) fn learn(&mut self, ballot: Ballot, slot: u64) {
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
            return self.refuse(from, ballot, 0);
        }
        self.follow_leader(from, ballot);
        while self.state.decided < decided {
            let slot = self.state.decided + 1;
            match self.state.log.get(&slot) {
                Some(entry) if entry.ballot == ballot => self.mark_chosen(slot),
                _ => break,
            }
        }
        if self.state.decided < decided {
            self.out.react(Reaction::AsksToCatchUp);
            self.send(from, Message::Ask { first: self.state.decided + 1 });
        }
        self.out.react(Reaction::HearsLeader);
    }

    /// Recognises `from` as the leader of `ballot` and resets the election timer.
    pub(super) fn follow_leader(&mut self, from: u16, ballot: Ballot) {
        self.state.heard = self.state.heard.max(ballot);
        self.step_down_if_preempted(ballot);
        if self.state.role == Role::Follower {
            self.state.leader = Some(from);
            self.arm_election();
        }
    }

    /// Sends a lagging node a batch of decided entries, starting at slot `first`.
    pub(super) fn send_catch_up(&mut self, to: u16, first: u64) {
        self.out.react(Reaction::HelpsCatchUp);
        let upto = self.state.decided;
        if first == 0 || first > upto {
            return;
        }
        let known = self.state.log.range(first..=upto).take(TAUGHT_MAX);
        let entries: Entries = known.map(|(slot, entry)| (*slot, *entry)).collect();
        self.send(to, Message::Teach { entries });
    }

    /// Handles a catch-up batch, and requests another if the batch was full.
    pub(super) fn on_catch_up(&mut self, from: u16, entries: &Entries) {
        self.out.react(Reaction::CatchesUp);
        let before = self.state.decided;
        self.learn_decided(entries, u64::MAX);
        if self.state.decided > before && entries.as_slice().len() >= TAUGHT_MAX {
            self.out.send(Address::Node(from), Message::Ask { first: self.state.decided + 1 });
        }
    }

    /// Stores the decided `entries` received from another node, up to slot `upto`, and marks them
    /// as chosen. Also raises this node's promised ballot to each entry's ballot, so that a
    /// proposal with a lower ballot cannot overwrite the entry.
    pub(super) fn learn_decided(&mut self, entries: &Entries, upto: u64) {
        for (slot, entry) in entries.as_slice() {
            if *slot > self.state.decided && *slot <= upto && !self.state.chosen.contains(slot) {
                if *slot > self.state.decided + AHEAD_MAX {
                    return;
                }
                self.promise(entry.ballot);
                self.step_down_if_preempted(entry.ballot);
                self.accept(*slot, *entry);
                self.mark_chosen(*slot);
            }
        }
    }
}
