//! The Multi-Paxos proposer: leader election (phase 1, once for all slots) and command replication
//! (phase 2).

use std::collections::BTreeMap;

use super::event_handlers::Step;
use super::message::{Entries, Entry, Message};
use super::state::Open;
use super::{AHEAD_MAX, OPEN_MAX, RESENT_MAX, Timer};
use crate::protocols::common::kv_store::ordering;
use crate::protocols::common::kv_store::{Applied, Command};
use crate::protocols::common::vote_set::Voters;
use crate::protocols::paxos::Ballot;
use crate::sim::{
    Address, CallId, Counted, Op, Outcome, ProtocolEvent, Reaction, Reason, Role, WriteId,
};
use crate::sim::{Awaited, DecisionKind, Peers};

impl Step<'_> {
    // Phase 1: leader election.

    /// Suspects the current leader, if any, and starts an election.
    pub(super) fn on_election_timeout(&mut self) {
        if self.state.role == Role::Leader {
            return;
        }
        if self.state.role == Role::Candidate {
            let silent = (1..=self.paxos.nodes).filter(|node| !self.state.promises.contains(*node));
            self.out.decide(DecisionKind::TimesOut(Awaited::Promises, Peers::of(silent)));
        }
        if let Some(leader) = self.state.leader.take() {
            let leader = Address::Node(leader);
            self.out.decide(DecisionKind::timeout(Awaited::Leader, leader));
            if self.state.suspected.insert(leader) {
                self.out.note(ProtocolEvent::Suspects(leader));
            }
        }
        self.start_election();
    }

    /// Phase 1a: picks a ballot higher than any seen and sends `Prepare`. The ballot is persisted
    /// first, so that it is not reused after a restart (§2.5).
    pub(super) fn start_election(&mut self) {
        self.arm_election();
        let above = self.state.heard.max(self.state.promised);
        let Some(ballot) = above.next(self.state.me, self.paxos.nodes) else { return };
        self.state.ballot = ballot;
        (self.state.promises, self.state.reported) = (Voters::default(), BTreeMap::new());
        self.set_role(Role::Candidate, ballot);
        self.promise(ballot);
        self.save_before_sending();
        let first = self.state.decided + 1;
        self.send_to_others(&Message::Prepare { ballot, first });
        // Count this node's own promise now, although it may not be on disk yet. This is safe:
        // `Prepare` is held back until the promise is on disk, so no peer can reply before then.
        let (me, decided, accepted) =
            (self.state.me, self.state.decided, self.accepted_from(first));
        self.on_promise(me, ballot, decided, &accepted);
    }

    /// Arms the election timer with a randomised timeout.
    pub(super) fn arm_election(&mut self) {
        self.out.arm(Timer::Election, self.paxos.spec.election_timeout.0.clone());
    }

    /// Handles a `Promise` (phase 1b) and the accepted entries that it reports.
    pub(super) fn on_promise(
        &mut self,
        from: u16,
        ballot: Ballot,
        decided: u64,
        accepted: &Entries,
    ) {
        if ballot != self.state.ballot || self.state.role == Role::Follower {
            self.out.ignore(Reason::late(ballot.0, self.state.promised.0, Reason::NotWaiting));
            return self.report_containment("ballot check", from);
        }
        if self.state.role == Role::Leader {
            return self.out.ignore(Reason::HasQuorum);
        }
        let highest = self.state.decided + 2 * AHEAD_MAX;
        if decided > highest || accepted.as_slice().iter().any(|(slot, _)| *slot > highest) {
            return self.out.ignore(Reason::OutOfRange); // A correct acceptor cannot be this far ahead.
        }
        // The promise says that all slots up to `decided` are decided. Mark them as chosen, so that
        // this node does not propose them again.
        self.learn_decided(accepted, decided);
        for (slot, entry) in accepted.as_slice().iter().filter(|(slot, _)| *slot > decided) {
            let known = self.state.reported.entry(*slot).or_insert(*entry);
            if known.ballot < entry.ballot {
                *known = *entry;
            }
        }
        self.state.promises.insert(from);
        if self.state.promises.count() >= self.paxos.quorums().prepare {
            self.become_leader();
        }
        self.out.count(
            Counted::Promises,
            self.state.promises.count(),
            self.paxos.quorums().prepare,
        );
    }

    /// Becomes leader after a quorum of promises. Re-proposes the reported values and fills the
    /// gaps between them with no-ops (§3).
    fn become_leader(&mut self) {
        let ballot = self.state.ballot;
        self.set_role(Role::Leader, ballot);
        self.state.leader = Some(self.state.me);
        self.state.open = BTreeMap::new();
        self.out.disarm(Timer::Election);
        self.arm_heartbeat();
        let decided = self.state.decided;
        let mut reported = std::mem::take(&mut self.state.reported);
        let last = reported.last_key_value().map_or(0, |(slot, _)| *slot).max(decided);
        let last = self.state.chosen.last().map_or(last, |slot| last.max(*slot));
        self.state.next = last + 1;
        self.out.decide(DecisionKind::RecoversLog { last });
        for slot in decided + 1..=last {
            if self.state.chosen.contains(&slot) {
                continue;
            }
            if !reported.contains_key(&slot) {
                self.out.react(Reaction::FillsGap { slot });
            }
            let command = reported.remove(&slot).and_then(|entry| entry.command);
            self.propose(slot, command);
        }
        // Send a heartbeat now, so that followers learn of the new leader without waiting for the
        // timer.
        self.send_heartbeat();
        self.persist_proposals();
    }

    /// Steps down if this node is a candidate or leader whose own ballot is lower than `ballot`.
    /// Returns `true` only if it stepped down and was a candidate, not a leader.
    pub(super) fn step_down_if_preempted(&mut self, ballot: Ballot) -> bool {
        if self.state.role == Role::Follower || self.state.ballot >= ballot {
            return false;
        }
        let was_leader = self.state.role == Role::Leader;
        if let Some(rival) = ballot.owner(self.paxos.nodes).map(Address::Node) {
            self.out.decide(if was_leader {
                DecisionKind::StepsDown(rival)
            } else {
                DecisionKind::Preempted(rival)
            });
        }
        self.state.open = BTreeMap::new();
        self.state.reported = BTreeMap::new();
        if self.state.leader == Some(self.state.me) {
            self.state.leader = None;
        }
        self.set_role(Role::Follower, ballot);
        if was_leader {
            self.out.disarm(Timer::Heartbeat);
        }
        self.arm_election();
        !was_leader
    }

    /// Handles a `Refusal`: an acceptor has promised a higher ballot.
    pub(super) fn on_refusal(&mut self, ballot: Ballot, promised: Ballot) {
        let is_real = promised.owner(self.paxos.nodes).is_some();
        if !is_real || ballot != self.state.ballot || self.state.role == Role::Follower {
            return self.out.ignore(Reason::NotWaiting);
        }
        self.state.heard = self.state.heard.max(promised);
        if self.step_down_if_preempted(promised) && !self.paxos.spec.back_off {
            self.start_election();
        }
    }

    // Phase 2: replicating commands.

    /// Phase 2a: proposes a command for a log slot. `Accept` is sent in parallel with the disk
    /// write of the leader's own acceptance, which counts towards the quorum once it is durable
    /// (see `on_saved`).
    fn propose(&mut self, slot: u64, command: Option<Command>) {
        let ballot = self.state.ballot;
        self.send_to_others(&Message::Accept { ballot, slot, command });
        self.state.open.insert(slot, Open::default());
        self.accept(slot, Entry { ballot, command });
    }

    /// Writes the leader's new proposals to disk, which records that the leader itself accepted
    /// them. If `sync_first` is off, these acceptances count towards the quorum at once, without
    /// waiting for the write.
    fn persist_proposals(&mut self) {
        self.save();
        if !self.paxos.spec.sync_first {
            self.on_saved(WriteId(u64::MAX));
        }
    }

    /// Handles a completed disk write. The leader's own acceptance of each proposal in that write
    /// is now durable, so it is counted towards the quorum.
    pub(super) fn on_saved(&mut self, write_id: WriteId) {
        while let Some(own) = self.state.own.pop_front_if(|own| own.ticket <= write_id) {
            let me = self.state.me;
            if own.ballot == self.state.ballot && self.state.role == Role::Leader {
                self.on_accepted(me, own.ballot, own.slot);
            }
        }
    }

    /// Handles `Accepted` (phase 2b). The value is chosen once a quorum has accepted it.
    pub(super) fn on_accepted(&mut self, from: u16, ballot: Ballot, slot: u64) {
        if ballot != self.state.ballot || self.state.role != Role::Leader {
            self.out.ignore(Reason::late(ballot.0, self.state.promised.0, Reason::NotWaiting));
            return self.report_containment("ballot check", from);
        }
        let Some(open) = self.state.open.get_mut(&slot) else {
            return self.out.ignore(Reason::HasQuorum);
        };
        open.accepted.insert(from);
        self.out.count(Counted::Acceptances, open.accepted.count(), self.paxos.quorums().accept);
        if open.accepted.count() >= self.paxos.quorums().accept {
            self.state.open.remove(&slot);
            self.mark_chosen(slot);
            self.send_to_others(&Message::Learn { ballot, slot });
        }
    }

    // Heartbeats and retransmission.

    fn arm_heartbeat(&mut self) {
        let wait = self.paxos.spec.heartbeat;
        self.out.arm(Timer::Heartbeat, wait..=wait);
    }

    fn send_heartbeat(&mut self) {
        let (ballot, decided) = (self.state.ballot, self.state.decided);
        self.send_to_others(&Message::Heartbeat { ballot, decided });
    }

    /// Sends a heartbeat, and retransmits any proposal that was sent before the previous heartbeat
    /// and is still not chosen.
    pub(super) fn heartbeat_due(&mut self) {
        if self.state.role != Role::Leader {
            return;
        }
        self.arm_heartbeat();
        self.send_heartbeat();
        let ballot = self.state.ballot;
        let mut to_resend: Vec<(u64, Voters)> = Vec::new();
        for (slot, open) in &mut self.state.open {
            if std::mem::replace(&mut open.old, true) && to_resend.len() < RESENT_MAX {
                to_resend.push((*slot, open.accepted.clone()));
            }
        }
        for (slot, accepted) in to_resend {
            let Some(command) = self.state.log.get(&slot).map(|entry| entry.command) else {
                continue;
            };
            let me = self.state.me;
            let silent = |node: &u16| *node != me && !accepted.contains(*node);
            for node in (1..=self.paxos.nodes).filter(silent) {
                self.send(node, Message::Accept { ballot, slot, command });
            }
        }
    }

    // Client request handling.

    /// Proposes a client request, or redirects the client to the leader. Reads also go through the
    /// log.
    pub(super) fn on_client_request(&mut self, call: CallId, op: Op) {
        if self.state.role != Role::Leader {
            let leader = self.state.leader_address();
            return self.out.answer(call, Outcome::Redirect(leader));
        }
        let once = self.paxos.spec.idempotency;
        if once && let Some(before) = self.state.store.known(call) {
            self.out.ignore_duplicate(call);
            if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = before {
                self.out.answer(call, outcome);
            }
            return;
        }
        if self.state.next > self.state.decided + OPEN_MAX {
            return self.out.ignore(Reason::Full); // Drop the request; the client will retry.
        }
        let slot = self.state.next;
        self.state.next += 1;
        let command = Command { call, op, once };
        self.out.react(ordering(command, slot, |slot| self.state.log.get(&slot)?.command));
        self.propose(slot, Some(command));
        self.persist_proposals();
    }
}
