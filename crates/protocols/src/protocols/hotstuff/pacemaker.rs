//! The pacemaker: times out of a view that does not reach a decision.
//!
//! The paper requires only that all honest replicas eventually share a view with an honest leader
//! for long enough, and leaves the mechanism open (section 4.4). Here a replica whose view timer
//! expires broadcasts a signed *timeout vote*. Of the `n` replicas, at most `f` are Byzantine:
//!
//! - On `f + 1` timeout votes, a replica times out as well, since one of them is honest.
//! - On `n - f` timeout votes, it enters the next view. The votes are its proof that the new view
//!   has begun (see `view_entry.rs`).
//!
//! A successful view costs the pacemaker one message from each replica to the next leader. A failed
//! view costs `n (n - 1)` timeout votes. The paper's linear view change refers to its votes and
//! certificates, not to the pacemaker.
//!
//! # Restarts
//!
//! A restarted replica returns to the last view that it stored, without the proof for that view, so
//! restarts can leave replicas in different views. Three rules reunite them:
//!
//! 1. A timeout vote also counts for every earlier view.
//! 2. A replica that cannot prove its view to a lagging peer times out in it at once.
//! 3. A replica stores its view if many have passed without a vote, so that none falls far behind.

use std::sync::Arc;

use faultlab_sim::{Awaited, Counted, DecisionKind, Peers, Reason, Signed, Span};

use super::event_handlers::Step;
use super::message::{Entry, Message, TimeoutVote, is_replica};
use super::{PATIENCE_DOUBLINGS_MAX, Timer};
use crate::protocols::common::blocks_and_mempool::faults_tolerated;
use crate::protocols::{TIMER_MAX, TIMER_MIN};

impl Step<'_> {
    /// Arms the view timer if requests or blocks are waiting to be decided, and disarms it
    /// otherwise.
    pub(super) fn update_view_timer(&mut self) {
        let is_needed = self.state.has_work() && !self.state.has_sent_timeout;
        let is_armed = self.state.is_view_timer_armed;
        if is_needed && !is_armed {
            let timeout = self.view_timeout();
            self.out.arm(Timer::View, timeout..=timeout);
            self.arm_retry();
        } else if !is_needed && is_armed {
            self.out.disarm(Timer::View);
            // After a timeout vote, the retry timer keeps running to resend it.
            if !self.state.has_sent_timeout {
                self.out.disarm(Timer::Retry);
            }
        }
        self.state.set_view_timer_armed(is_needed);
    }

    /// Returns the view timeout, which doubles after every `f + 1` consecutive failed views. Fewer
    /// failures do not imply that it is too short, since up to `f` leaders may have crashed.
    fn view_timeout(&self) -> Span {
        let doublings =
            (self.state.failures / u32::from(self.weak_quorum())).min(PATIENCE_DOUBLINGS_MAX);
        Span(self.hotstuff.spec.timeout.0 << doublings).min(TIMER_MAX)
    }

    pub(super) fn on_view_timeout(&mut self) {
        let leader = self.hotstuff.leader(self.state.view);
        self.out.decide(DecisionKind::TimesOut(Awaited::View, Peers::of([leader])));
        self.state.set_view_timer_armed(false);
        self.send_timeout_vote();
    }

    /// Broadcasts a timeout vote for the current view, and schedules its retransmission.
    pub(super) fn send_timeout_vote(&mut self) {
        self.state.mark_timed_out();
        self.persist_view_if_stale();
        let vote = self.out.sign(TimeoutVote { view: self.state.view });
        self.state.store_timeout_vote(self.state.me, vote);
        self.broadcast(&Message::Timeout { vote, height: self.state.height() });
        self.arm_retry();
        self.advance_if_timed_out();
    }

    /// Stores a recent view if the stored one is more than `f` views old (at least one). This
    /// limits the work after a restart, when the replica may have to time out in each view from the
    /// stored view to its peers' current view.
    ///
    /// It stores the previous view, because storing the current one would count as having voted in
    /// it.
    fn persist_view_if_stale(&mut self) {
        let stored_view = self.state.voting_state.view;
        let lag = self.state.view.saturating_sub(stored_view);
        let lag_max = u64::from(faults_tolerated(self.hotstuff.nodes).max(1));
        if lag > lag_max {
            let voting_state = &mut self.state.voting_state;
            voting_state.view = self.state.view - 1;
            voting_state.voted = None;
            self.save();
        }
    }

    /// Arms the retransmission timer, for 30% of the configured view timeout.
    fn arm_retry(&mut self) {
        let interval = Span(self.hotstuff.spec.timeout.0 * 3 / 10).max(TIMER_MIN);
        self.out.arm(Timer::Retry, interval..=interval);
    }

    /// Retransmits the replica's last messages for the current view in case they were lost. The
    /// paper assumes reliable links, so it has no such step.
    pub(super) fn retransmit(&mut self) {
        if self.state.has_sent_timeout {
            return self.send_timeout_vote();
        }
        self.arm_retry();
        // A leader repeats its last proposal or certificate.
        if let Some(announced) = self.state.announced.clone() {
            self.broadcast(&announced);
        }

        // Resend the latest vote of this view. Without one, the leader may still be waiting for
        // this replica's `NewView`.
        let has_voted = self.state.voting_state.last_vote_in(self.state.view).is_some();
        let last_vote = self.state.last_vote;
        if has_voted && let Some(vote) = last_vote {
            if !self.is_leader() {
                self.send(self.hotstuff.leader(self.state.view), Message::Vote(vote));
            }
        } else {
            self.send_new_view();
        }

        // A pending decision waits for ancestors of its block, so ask for them again.
        if self.state.has_pending_decision() {
            let height = self.state.height() + 1;
            self.broadcast(&Message::Fetch { height });
        }
    }

    /// Handles a timeout vote from replica `from`, which has decided `height` blocks.
    pub(super) fn on_timeout_vote(&mut self, from: u16, vote: Signed<TimeoutVote>, height: u64) {
        if !is_replica(vote.signer(), self.hotstuff.nodes) {
            return self.out.ignore(Reason::Invalid);
        }
        let view = vote.value().view;
        if view < self.state.view {
            self.send_catch_up(from, height.saturating_add(1));
            return self.on_past_timeout_vote();
        }
        let lacks_decided_blocks = height < self.state.height();
        if lacks_decided_blocks {
            self.send_catch_up(from, height.saturating_add(1));
        }

        let signer = vote.signer().node().unwrap_or_default();
        let stored = self.state.timeout_votes.get(&signer);
        if stored.is_some_and(|stored| stored.value().view >= view) {
            return self.out.ignore(Reason::Known);
        }
        self.state.store_timeout_vote(signer, vote);
        let count = self.timeout_votes_for(view).count();
        self.out.count(Counted::Timeouts, count, self.quorum());

        // Join the timeout once `f + 1` replicas have timed out in this view or a later one. So few
        // votes do not prove to peers that a later view has begun, so it is entered without proof.
        if let Some(timed_out_view) = self.highest_timed_out_view()
            && timed_out_view >= self.state.view
        {
            if timed_out_view > self.state.view {
                self.enter_view(timed_out_view, None);
            }
            if !self.state.has_sent_timeout {
                return self.send_timeout_vote();
            }
        }
        self.advance_if_timed_out();
    }

    /// Handles a timeout vote from a replica that is still in an earlier view.
    ///
    /// Without the proof for its own view, as after a restart, this replica cannot bring the sender
    /// into that view. It then times out at once, because its vote also counts for the sender's.
    fn on_past_timeout_vote(&mut self) {
        let can_prove_view = self.state.entry.is_some();
        if can_prove_view || self.state.has_sent_timeout {
            return self.out.ignore(Reason::Known);
        }
        self.send_timeout_vote();
    }

    /// Returns the highest view `v` such that `f + 1` replicas have timed out in `v` or later. At
    /// least one of them is honest, so this replica can safely time out in `v` as well.
    fn highest_timed_out_view(&self) -> Option<u64> {
        let mut views: Vec<u64> =
            self.state.timeout_votes.values().map(|vote| vote.value().view).collect();
        views.sort_unstable_by(|a, b| b.cmp(a));
        views.get(usize::from(self.weak_quorum()) - 1).copied()
    }

    /// Iterates over the timeout votes that count for `view`. A replica that has timed out in a
    /// later view has left this one too.
    fn timeout_votes_for(&self, view: u64) -> impl Iterator<Item = &Signed<TimeoutVote>> {
        self.state.timeout_votes.values().filter(move |vote| vote.value().view >= view)
    }

    /// Advances to the next view if `n - f` replicas have sent timeout votes for this one.
    fn advance_if_timed_out(&mut self) {
        let view = self.state.view;
        let votes: Arc<[Signed<TimeoutVote>]> = self.timeout_votes_for(view).copied().collect();
        if votes.len() >= usize::from(self.quorum()) {
            self.state.failures = self.state.failures.saturating_add(1);
            self.enter_view(view.saturating_add(1), Some(Entry::Wished(votes)));
        }
    }
}
