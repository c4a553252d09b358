//! Leader election, which gives each term at most one leader (§5.2, §5.4.1; Raft dissertation
//! §4.2.3, §9.6).
//!
//! A node whose election timer expires goes through these roles. It skips the pre-vote unless
//! `pre_vote` is on.
//!
//! ```text
//! Follower --timeout--> PreCandidate --majority of pre-votes--> Candidate --majority--> Leader
//! ```
//!
//! `out.note`, `out.decide`, `out.react`, `out.ignore` and `report_containment` only explain the
//! node's behaviour to the UI and the invariant checks. They do not affect the protocol.

use faultlab_sim::{
    Address, Awaited, Counted, DecisionKind, Instant, Outcome, Peers, ProtocolEvent, Reaction,
    Reason, Refusal, Role, Span,
};

use super::Timer;
use super::event_handlers::Step;
use super::log::{Entries, Entry};
use super::message::{LogEnd, Message};
use super::state::Peer;
use crate::mechanisms::rules;

/// The value of `last_leader_contact` on a non-voter whose election timer has expired.
const TIMED_OUT: Instant = Instant(u64::MAX);

impl Step<'_> {
    /// Handles the election timeout by starting a pre-vote or an election (§5.2).
    pub(super) fn on_election_timeout(&mut self) {
        if self.state.role == Role::Leader {
            return;
        }
        if !self.may_campaign() {
            // This node is not a voter, and knows of no uncommitted membership change, so it starts
            // no election. It remembers the leader, to redirect clients. But it must stop ignoring
            // vote requests (see `ignores_candidates`), because a candidate with a newer
            // configuration may need its vote. Mark the timeout instead of relying on the clock:
            // after a backward clock step, the last heartbeat can look recent for hours.
            self.state.last_leader_contact = TIMED_OUT;
            return;
        }
        if self.state.role != Role::Follower {
            self.report_missing_votes();
        }
        if let Some(leader) = self.state.leader.take() {
            self.suspect_leader(Address::Node(leader));
        }

        self.arm_election();
        if !self.raft.spec.pre_vote {
            return self.campaign();
        }
        // A node that is still a pre-candidate failed its last pre-vote. Record in the trace that
        // the pre-vote kept it from raising its term. A split vote cannot explain the failure,
        // because a node may grant its pre-vote to several candidates.
        let has_failed_pre_vote = self.state.role == Role::PreCandidate;
        self.start_pre_vote();
        if has_failed_pre_vote {
            self.report_containment("pre-vote", Address::Node(self.state.me));
        }
    }

    /// Records in the trace which voters had not granted their vote when the election timed out.
    fn report_missing_votes(&mut self) {
        let is_missing =
            |node: &u16| self.should_request_vote(*node) && !self.state.voters.contains(*node);
        let missing = Peers::of((1..=self.raft.nodes).filter(is_missing));
        let awaited = if self.raft.spec.pre_vote { Awaited::PreVotes } else { Awaited::Votes };
        self.out.decide(DecisionKind::TimesOut(awaited, missing));
    }

    fn suspect_leader(&mut self, leader: Address) {
        self.out.decide(DecisionKind::timeout(Awaited::Leader, leader));
        let is_new_suspicion = self.state.suspected.insert(leader);
        if is_new_suspicion {
            self.out.note(ProtocolEvent::Suspects(leader));
        }
    }

    /// Arms the election timer with a randomized timeout, which makes split votes rare (§5.2).
    pub(super) fn arm_election(&mut self) {
        self.out.arm(Timer::Election, self.raft.spec.election_timeout.0.clone());
    }

    /// Starts a pre-vote without incrementing the term (Raft dissertation §9.6), so that a
    /// partitioned node rejoins with its old term and does not disrupt the leader.
    fn start_pre_vote(&mut self) {
        self.state.voters.clear();
        self.set_role(Role::PreCandidate);
        let term = self.state.term + 1;
        self.send_to_voters(&Message::PreVote { term, log: self.state.log_end() });
        // The node grants its own pre-vote.
        self.on_pre_vote_reply(self.state.me, term, true);
    }

    /// Starts an election: increments the term, votes for itself and requests votes (§5.2).
    fn campaign(&mut self) {
        let me = self.state.me;
        self.state.voters.clear();
        self.set_term_and_vote(self.state.term + 1, Some(me));
        self.set_role(Role::Candidate);
        if self.is_own_cluster() {
            self.out.decide(DecisionKind::FoundsCluster);
        }
        let request = Message::RequestVote { term: self.state.term, log: self.state.log_end() };
        // Send `RequestVote` before the new term and vote are on disk; figure 2 of the paper
        // requires persistence only before responses. This is safe because the node cannot win
        // until its own vote is on disk (see `on_saved`). The log position in the request is
        // durable too, because the simulator holds a message back until earlier disk writes
        // complete.
        self.send_to_voters(&request);
        self.record_vote(me);
        // Without `fsync_before_acknowledging`, the node counts its own vote without waiting for
        // the disk.
        if !self.raft.spec.fsync_before_acknowledging {
            self.on_vote_reply(me, self.state.term, true);
        }
    }

    /// Persists the vote and emits its trace event once it is durable. Without
    /// `fsync_before_acknowledging`, emits the event immediately.
    fn record_vote(&mut self, candidate: u16) {
        let note =
            ProtocolEvent::Voted { epoch: self.state.term, candidate: Address::Node(candidate) };
        if !self.raft.spec.fsync_before_acknowledging {
            return self.out.note(note);
        }
        let write_id = self.save().expect("the ballot has just changed");
        self.state.deferred_events.defer(write_id, note);
        if candidate == self.state.me {
            self.state.own_vote = write_id;
        }
    }

    /// Handles a `PreVote` request (Raft dissertation §9.6).
    pub(super) fn on_pre_vote(&mut self, from: u16, proposed_term: u64, log: LogEnd) {
        let granted = if proposed_term < self.state.term {
            self.report_refusal(from, "term check", Refusal::OldEpoch);
            false
        } else if log < self.state.log_end() {
            self.report_refusal(from, "pre-vote", Refusal::LogBehind);
            false
        } else if self.has_recent_leader() {
            self.report_refusal(from, "pre-vote", Refusal::LeaderAlive);
            false
        } else {
            self.out.react(Reaction::GrantsPreVote);
            true
        };
        let term = self.state.term;
        self.reply(from, Message::PreVoteReply { term, proposed_term, granted });
    }

    /// Handles a `PreVoteReply` (Raft dissertation §9.6).
    pub(super) fn on_pre_vote_reply(&mut self, from: u16, proposed_term: u64, granted: bool) {
        if self.state.role != Role::PreCandidate || proposed_term != self.state.term + 1 {
            return self.out.ignore(Reason::NotWaiting);
        }
        if !granted {
            return self.out.react(Reaction::NotesRefusal);
        }
        self.count_vote(from);
        if self.is_elected() {
            self.campaign();
        }
    }

    /// Handles a `RequestVote` (§5.2, §5.4.1).
    pub(super) fn on_request_vote(&mut self, from: u16, term: u64, log: LogEnd) {
        let granted = if term < self.state.term {
            self.report_refusal(from, "term check", Refusal::OldEpoch);
            false
        } else if let Some(vote) = self.state.vote.filter(|vote| *vote != from) {
            // Refuse a second candidate in the same term. Any two majorities share a voter, so one
            // vote per term allows at most one leader (§5.2).
            self.report_refusal(from, "one vote a term", Refusal::VotedFor(Address::Node(vote)));
            false
        } else if log < self.state.log_end() {
            // Refuse a candidate whose log is less up to date than this node's. This keeps a
            // candidate that lacks a committed entry from winning a majority (§5.4.1).
            self.report_refusal(from, "election restriction", Refusal::LogBehind);
            false
        } else {
            // A repeated request from the same candidate is granted again, without a disk write.
            if self.state.vote.is_none() {
                self.set_term_and_vote(term, Some(from));
                self.record_vote(from);
            }
            self.arm_election();
            self.out.react(Reaction::GrantsVote { epoch: term });
            true
        };
        self.reply(from, Message::Vote { term: self.state.term, granted });
    }

    fn count_vote(&mut self, from: u16) {
        self.state.voters.insert(from);
        // Report the tally, such as 2 of 3 votes needed. A joint configuration needs a majority of
        // each of its two groups, so report the vote without a tally.
        self.out.react(match self.members() {
            Some(members) if members.is_joint() => Reaction::NotesVote,
            members => {
                let needed = members.map_or(self.quorum(), |members| members.all().majority());
                Reaction::counts(Counted::Votes, self.state.voters.count(), needed)
            }
        });
    }

    /// Records in the trace that the safeguard named `rule` refused a vote. The caller sends the
    /// reply. A candidate that refuses a rival because it has already voted reports a split vote.
    fn report_refusal(&mut self, candidate: u16, rule: &'static str, why: Refusal) {
        let candidate = Address::Node(candidate);
        self.report_containment(rule, candidate);
        self.out.decide(match why {
            Refusal::VotedFor(_) if self.state.role == Role::Candidate => {
                DecisionKind::SplitsVote(candidate)
            }
            _ => DecisionKind::RefusesVote(candidate, why),
        });
    }

    /// Counts a vote from a peer, or the node's own vote once it is durable (§5.2).
    pub(super) fn on_vote_reply(&mut self, from: u16, term: u64, granted: bool) {
        if !granted {
            return self.out.react(Reaction::NotesRefusal);
        }
        if self.state.role != Role::Candidate || term != self.state.term {
            let has_won = self.state.role == Role::Leader;
            let otherwise =
                if has_won { Reason::HasQuorum } else { Reason::NoLonger(Role::Candidate) };
            return self.out.ignore(Reason::late(term, self.state.term, otherwise));
        }
        self.count_vote(from);
        // To win, a candidate needs a majority and also its own vote, which counts only once the
        // new term is on disk. Otherwise a leader could crash, forget the term and win it again
        // with a different log.
        if self.is_elected() && self.state.voters.contains(self.state.me) {
            self.become_leader();
        }
    }

    /// Becomes leader of the current term (§5.2).
    fn become_leader(&mut self) {
        self.set_role(Role::Leader);
        self.state.leader = Some(self.state.me);
        let next = self.state.log.last_index() + 1;
        let peer = Peer { next, ..Peer::default() };
        self.state.peers = vec![peer; usize::from(self.raft.nodes)];
        self.state.round = 1;
        self.state.term_start = next;
        let is_change_uncommitted = self.configuration_index() > self.state.commit;
        self.state.set_replicates_to_removed(is_change_uncommitted);
        self.out.disarm(Timer::Election);
        self.arm_heartbeat();
        self.arm_check_quorum();
        // A scenario can turn off the no-op below. Reads and membership changes then do not wait
        // for an entry of this term, and the leader announces itself with a heartbeat.
        if !self.out.follows(rules::LEADER_NO_OP) {
            self.state.term_start = 0;
            return self.begin_round();
        }
        // Start the term with a no-op entry. A new leader learns which earlier entries are
        // committed only by committing an entry of its own term (§5.4.2, §8).
        self.append_and_replicate(Entries::one(Entry::no_op(self.state.term)));
    }

    /// Becomes or remains a follower, in the current term or a newer one (§5.1).
    pub(super) fn become_follower(&mut self, term: u64, leader: Option<u16>) {
        let former_role = self.state.role;
        self.state.leader = leader;
        if term == self.state.term && former_role == Role::Follower {
            return;
        }
        if term > self.state.term {
            self.set_term_and_vote(term, None);
        }
        if former_role == Role::Leader {
            self.out.disarm(Timer::Heartbeat);
            self.out.disarm(Timer::CheckQuorum);
            self.state.is_check_quorum_armed = false;
            self.arm_election();
            self.state.peers = Vec::new();
        }
        self.set_role(Role::Follower);
        self.redirect_reads();
    }

    /// Steps down unless a majority has responded since the last check (Raft dissertation §6.2). A
    /// leader without a quorum cannot commit.
    pub(super) fn check_quorum(&mut self) {
        self.state.is_check_quorum_armed = false;
        if self.state.role != Role::Leader || !self.raft.spec.check_quorum {
            return;
        }
        if !self.has_majority(true, |peer| peer.is_recently_active) {
            let me = Address::Node(self.state.me);
            self.report_containment("check quorum", me);
            self.out.decide(DecisionKind::LosesQuorum);
            self.become_follower(self.state.term, None);
            return;
        }
        for peer in &mut self.state.peers {
            peer.is_recently_active = false;
        }
        self.arm_check_quorum();
    }

    /// Arms the `CheckQuorum` timer if it is enabled and not yet armed. Its period is the minimum
    /// election timeout, after which a follower may start an election.
    pub(super) fn arm_check_quorum(&mut self) {
        if self.raft.spec.check_quorum && !self.state.is_check_quorum_armed {
            let wait = self.min_election_timeout();
            self.out.arm(Timer::CheckQuorum, wait..=wait);
            self.state.is_check_quorum_armed = true;
        }
    }

    /// Returns whether this node is the leader, or has heard from it within the minimum election
    /// timeout.
    fn has_recent_leader(&self) -> bool {
        let silence: Span = self.out.now().since(self.state.last_leader_contact);
        if self.state.role == Role::Leader {
            return true;
        }
        if self.state.last_leader_contact == TIMED_OUT {
            return false;
        }
        self.state.leader.is_some() && silence < self.min_election_timeout()
    }

    /// Returns whether this node ignores vote requests because it believes that the leader is
    /// alive. This "leader stickiness" applies only with `pre_vote` or `check_quorum` (Raft
    /// dissertation §4.2.3, §9.6).
    pub(super) fn ignores_candidates(&self) -> bool {
        (self.raft.spec.pre_vote || self.raft.spec.check_quorum) && self.has_recent_leader()
    }

    /// Redirects the pending reads of a leader that stepped down, since reads are safe to retry
    /// elsewhere. Pending writes get no response: they are in the log and may still commit, so the
    /// client must retry with the same request ID.
    fn redirect_reads(&mut self) {
        let leader = self.state.leader_address();
        while let Some(read) = self.state.reads.pop_front() {
            self.report_containment("read index", read.call.client);
            self.out.answer(read.call, Outcome::Redirect(leader));
        }
    }

    pub(super) fn send_to_voters(&mut self, msg: &Message) {
        for node in 1..=self.raft.nodes {
            if self.should_request_vote(node) {
                self.out.send(Address::Node(node), msg.clone());
            }
        }
    }
}
