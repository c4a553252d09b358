//! Counts the votes in a `Slot`, which holds the messages for one sequence number (§4.2).
//!
//! Pre-prepares, prepares and commits are all signed `Statement`s of a phase, a view, a sequence
//! number and a request's digest. Two votes match if their statements are equal.

use faultlab_sim::{Counted, Reaction, Signed, Until};

use super::certificates::Decision;
use super::message::{Order, Phase, Statement};
use super::state::{Slot, SlotMessages};

impl Slot {
    /// Describes for the UI how many stored votes match a new one.
    pub(super) fn reaction_to_vote(
        &self,
        vote: &Statement,
        primary: u16,
        quorum: usize,
    ) -> Reaction {
        if vote.phase == Phase::Commit {
            return Reaction::counts(Counted::Commits, self.commits(*vote).count(), quorum);
        }
        if self.order(primary, vote.view) != Some(vote.digest) {
            return Reaction::Keeps(Until::Proposed);
        }
        // The primary's pre-prepare counts as one more prepare.
        let prepares = self.prepares_of_backups(*vote, primary).count() + 1;
        Reaction::counts(Counted::Prepares, prepares, quorum)
    }

    /// Iterates over the backups' prepares that equal `prepare`.
    pub(super) fn prepares_of_backups(
        &self,
        prepare: Statement,
        primary: u16,
    ) -> impl Iterator<Item = &Signed<Statement>> {
        self.phase(Phase::Prepare)
            .filter(move |(signer, vote)| *signer != primary && *vote.value() == prepare)
            .map(|(_, vote)| vote)
    }

    /// Iterates over the commits that equal `commit`.
    fn commits(&self, commit: Statement) -> impl Iterator<Item = &Signed<Statement>> {
        self.phase(Phase::Commit).map(|(_, vote)| vote).filter(move |vote| *vote.value() == commit)
    }

    /// Returns the pre-prepare that the primary of `view` sent for this sequence number, with its
    /// request.
    pub(super) fn pre_prepare(&self, primary: u16, view: u64) -> Option<Order> {
        let digest = self.order(primary, view)?;
        let request = self.request(digest)?;
        let signed = *self.signed_by(primary, Phase::PrePrepare)?;
        Some(Order { pre_prepare: signed, request })
    }

    /// Returns a commit certificate if a quorum sent commits for the same request in the same view.
    /// This replica need not have prepared the request itself, because the signatures prove the
    /// decision. That is the paper's `committed` condition, which is weaker than `committed-local`
    /// (§4.2).
    pub(super) fn decision(&self, seq: u64, quorum: usize) -> Option<Decision> {
        // A quorum is a majority, so no other commit can have a quorum.
        let commit = self.majority_candidate()?;
        if self.commits(commit).count() < quorum {
            return None;
        }
        let request = self.request(commit.digest)?;
        let commits = self.commits(commit).copied().collect();
        Some(Decision { view: commit.view, seq, request, commits })
    }

    /// Returns the only commit that may have a majority among the stored ones, using the
    /// Boyer-Moore majority vote algorithm.
    fn majority_candidate(&self) -> Option<Statement> {
        let mut candidate = None;
        let mut lead = 0_usize;
        for (_, vote) in self.phase(Phase::Commit) {
            if lead == 0 {
                candidate = Some(*vote.value());
            }
            if candidate == Some(*vote.value()) {
                lead += 1;
            } else {
                lead -= 1;
            }
        }
        candidate
    }

    /// Drops the stored requests whose digests appear in no stored pre-prepare.
    pub(super) fn drop_unreferenced_requests(&mut self) {
        let SlotMessages { signed_votes, requests, .. } = &mut **self;
        requests.retain(|digest, _| {
            signed_votes.iter().any(|((phase, _), statement)| {
                *phase == Phase::PrePrepare && statement.value().digest == *digest
            })
        });
    }
}
