//! The Multi-Paxos proposer: leader election (phase 1, once for all slots) and command replication
//! (phase 2).
//!
//! Section numbers refer to "Paxos Made Simple". The outbox's `react`, `ignore`, `count` and
//! `decide` only record in the trace what the node did and why.
//!
//! A follower whose election timer expires becomes a candidate and sends `Prepare`. With a quorum
//! of promises it becomes leader, and first proposes again what those promises reported. It then
//! puts each client request into the next slot of the log, and sends `Accept`. The proposal is
//! *open* until a quorum has accepted it, and then *chosen*. `State::decided` is the slot up to
//! which all are chosen. A candidate or leader that sees a higher ballot is *preempted*, and steps
//! down.

use std::collections::BTreeMap;

use faultlab_sim::{
    Address, Awaited, CallId, Counted, DecisionKind, Op, Outcome, Peers, ProtocolEvent, Reaction,
    Reason, Role, WriteId,
};

use super::event_handlers::Step;
use super::message::{Entries, Entry, Message};
use super::state::Open;
use super::{AHEAD_MAX, OPEN_MAX, RESENT_MAX, Timer};
use crate::protocols::common::kv_store::{Applied, Command, append_reaction};
use crate::protocols::common::vote_set::Voters;
use crate::protocols::paxos::Ballot;

/// The highest possible write ID. Reporting it as saved makes every pending write count as
/// complete.
const ALL_WRITES: WriteId = WriteId(u64::MAX);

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
        let Some(ballot) = self.state.next_ballot(self.paxos.nodes) else { return };
        self.state.ballot = ballot;
        self.state.promises = Voters::default();
        self.state.reported = BTreeMap::new();
        self.set_role(Role::Candidate, ballot);

        self.promise(ballot);
        self.save_before_sending();
        let first = self.state.decided + 1;
        self.send_to_others(&Message::Prepare { ballot, first });

        // Count this node's own promise now, although it may not be on disk yet. This is safe:
        // `Prepare` is held back until the promise is on disk, so no peer can reply before then.
        let accepted = self.accepted_from(first);
        self.on_promise(self.state.me, ballot, self.state.decided, &accepted);
    }

    /// Arms the election timer with a randomised timeout.
    pub(super) fn arm_election(&mut self) {
        self.out.arm(Timer::Election, self.paxos.spec.election_timeout.0.clone());
    }

    /// Handles a `VotingState` (phase 1b) and the accepted entries that it reports.
    pub(super) fn on_promise(
        &mut self,
        from: u16,
        ballot: Ballot,
        decided: u64,
        accepted: &Entries,
    ) {
        // Ignore a promise for another ballot, or one that arrives after this node stepped down.
        if ballot != self.state.ballot || self.state.role == Role::Follower {
            self.out.ignore(Reason::late(ballot.0, self.state.promised.0, Reason::NotWaiting));
            return self.report_ballot_check(from);
        }
        if self.state.role == Role::Leader {
            return self.out.ignore(Reason::HasQuorum);
        }
        // Reject a promise that no correct acceptor can send. A correct acceptor promises only if
        // it has decided at most `ENTRIES_MAX` slots more than this node, and it accepts at most
        // `AHEAD_MAX` slots beyond those. The sum is less than twice `AHEAD_MAX`.
        let slot_max = self.state.decided + 2 * AHEAD_MAX;
        if decided > slot_max || accepted.as_slice().iter().any(|(slot, _)| *slot > slot_max) {
            return self.out.ignore(Reason::OutOfRange);
        }

        // The promise says that all slots up to `decided` are decided. Mark them as chosen, so that
        // this node does not propose them again.
        self.learn_decided(accepted, decided);
        // For each later slot, keep the reported proposal with the highest ballot (P2c, §2.2).
        for (slot, entry) in accepted.as_slice().iter().filter(|(slot, _)| *slot > decided) {
            let highest = self.state.reported.entry(*slot).or_insert(*entry);
            if highest.ballot < entry.ballot {
                *highest = *entry;
            }
        }

        let quorum = self.paxos.quorums().prepare;
        self.state.promises.insert(from);
        if self.state.promises.count() >= quorum {
            self.become_leader();
        }
        self.out.count(Counted::Promises, self.state.promises.count(), quorum);
    }

    /// Becomes leader after a quorum of promises.
    fn become_leader(&mut self) {
        self.set_role(Role::Leader, self.state.ballot);
        self.state.leader = Some(self.state.me);
        self.state.open = BTreeMap::new();
        self.out.disarm(Timer::Election);
        self.arm_heartbeat();

        self.recover_log();
        // Send a heartbeat now, so that followers learn of the new leader without waiting for the
        // timer.
        self.send_heartbeat();
        self.persist_proposals();
    }

    /// Proposes again the values that the promises reported, and fills the gaps between them with
    /// no-ops (§3).
    fn recover_log(&mut self) {
        let decided = self.state.decided;
        let reported = std::mem::take(&mut self.state.reported);
        let last_reported = reported.last_key_value().map_or(0, |(slot, _)| *slot);
        let last_chosen = self.state.chosen.last().copied().unwrap_or(0);
        let last = decided.max(last_reported).max(last_chosen);
        self.state.next = last + 1; // The slot for the next client request.
        self.out.decide(DecisionKind::RecoversLog { last });

        for slot in decided + 1..=last {
            if self.state.chosen.contains(&slot) {
                continue;
            }
            if let Some(entry) = reported.get(&slot) {
                self.propose(slot, entry.command);
            } else {
                self.out.react(Reaction::FillsGap { slot });
                self.propose(slot, None);
            }
        }
    }

    /// Returns whether this node is a candidate or leader whose own ballot is lower than `ballot`.
    fn is_preempted_by(&self, ballot: Ballot) -> bool {
        self.state.role != Role::Follower && self.state.ballot < ballot
    }

    /// Steps down if `ballot` preempts this node. If `proposer_backoff` is off, a preempted
    /// candidate then starts another election at once.
    pub(super) fn step_down_or_retry(&mut self, ballot: Ballot) {
        let is_preempted_candidate =
            self.is_preempted_by(ballot) && self.state.role != Role::Leader;
        self.step_down_if_preempted(ballot);
        if is_preempted_candidate && !self.paxos.spec.proposer_backoff {
            self.start_election();
        }
    }

    pub(super) fn step_down_if_preempted(&mut self, ballot: Ballot) {
        if !self.is_preempted_by(ballot) {
            return;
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
    }

    /// Handles a `Refusal`: an acceptor has promised a higher ballot.
    pub(super) fn on_refusal(&mut self, ballot: Ballot, promised: Ballot) {
        let is_valid = promised.owner(self.paxos.nodes).is_some();
        // Ignore a refusal that names an impossible ballot, or that rejects a ballot which this
        // node is no longer using.
        if !is_valid || ballot != self.state.ballot || self.state.role == Role::Follower {
            return self.out.ignore(Reason::NotWaiting);
        }
        self.state.observe_ballot(promised);
        self.step_down_or_retry(promised);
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
    /// them. If `fsync_before_acknowledging` is off, these acceptances count towards the quorum at
    /// once, without waiting for the write.
    fn persist_proposals(&mut self) {
        self.save();
        if !self.paxos.spec.fsync_before_acknowledging {
            self.on_saved(ALL_WRITES);
        }
    }

    /// Handles a completed disk write. The leader's own acceptance of each proposal in that write
    /// is now durable, so it is counted towards the quorum.
    pub(super) fn on_saved(&mut self, write_id: WriteId) {
        while let Some(acceptance) = self.state.pop_durable_acceptance(write_id) {
            if acceptance.ballot == self.state.ballot && self.state.role == Role::Leader {
                self.on_accepted(self.state.me, acceptance.ballot, acceptance.slot);
            }
        }
    }

    /// Handles `Accepted` (phase 2b). The value is chosen once a quorum has accepted it.
    pub(super) fn on_accepted(&mut self, from: u16, ballot: Ballot, slot: u64) {
        if ballot != self.state.ballot || self.state.role != Role::Leader {
            self.out.ignore(Reason::late(ballot.0, self.state.promised.0, Reason::NotWaiting));
            return self.report_ballot_check(from);
        }
        let Some(open) = self.state.open.get_mut(&slot) else {
            return self.out.ignore(Reason::HasQuorum);
        };

        let quorum = self.paxos.quorums().accept;
        open.accepted.insert(from);
        self.out.count(Counted::Acceptances, open.accepted.count(), quorum);
        if open.accepted.count() >= quorum {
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
        let heartbeat =
            Message::Heartbeat { ballot: self.state.ballot, decided: self.state.decided };
        self.send_to_others(&heartbeat);
    }

    pub(super) fn on_heartbeat_timer(&mut self) {
        if self.state.role != Role::Leader {
            return;
        }
        self.arm_heartbeat();
        self.send_heartbeat();
        self.resend_overdue_proposals();
        // Any proposal that is still open at the next heartbeat will be overdue.
        for proposal in self.state.open.values_mut() {
            proposal.is_due_for_resend = true;
        }
    }

    /// Retransmits the proposals that were sent before the previous heartbeat and are still not
    /// chosen, to the nodes that have not accepted them.
    fn resend_overdue_proposals(&mut self) {
        let ballot = self.state.ballot;
        let overdue = self.state.open.iter().filter(|(_, proposal)| proposal.is_due_for_resend);
        for (&slot, proposal) in overdue.take(RESENT_MAX) {
            let Some(&Entry { command, .. }) = self.state.log.get(&slot) else { continue };
            for node in 1..=self.paxos.nodes {
                if node != self.state.me && !proposal.accepted.contains(node) {
                    self.out.send(Address::Node(node), Message::Accept { ballot, slot, command });
                }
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
        let deduplicates = self.paxos.spec.idempotency;
        // Answer a retry of an applied request from the store, without proposing it again. If the
        // store has forgotten the outcome, the client gets no response.
        if deduplicates && let Some(earlier_result) = self.state.store.known(call) {
            self.out.ignore_duplicate(call);
            if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = earlier_result {
                self.out.answer(call, outcome);
            }
            return;
        }
        if self.state.next > self.state.decided + OPEN_MAX {
            return self.out.ignore(Reason::Full); // Drop the request; the client will retry.
        }

        let slot = self.state.next;
        self.state.next += 1;
        let command = Command { call, op, is_idempotent: deduplicates };
        self.out.react(append_reaction(command, slot, |slot| self.state.log.get(&slot)?.command));
        self.propose(slot, Some(command));
        self.persist_proposals();
    }
}
