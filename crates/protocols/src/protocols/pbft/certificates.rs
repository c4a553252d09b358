//! Signed certificates and their validation.
//!
//! No single replica is trusted. A certificate carries enough signatures that at least one is from
//! a correct replica, or that any two certificates share a correct signer (§4.2). Every certificate
//! is validated in full, regardless of its sender.
//!
//! An *order* is a pre-prepare. A checkpoint's *mark* is its sequence number and state digest, and
//! the *genesis* checkpoint is the empty initial state. Each `is_` method validates one type:
//! `is_proof` a `Proof`, `is_prepared` a `Prepared`, and so on.

use std::sync::Arc;

use faultlab_sim::Signed;

use super::Pbft;
use super::message::{CheckpointStatement, Digest, Order, Phase, Request, Statement};
use crate::protocols::common::blocks_and_mempool::{faults_tolerated, is_genuine};
use crate::protocols::common::leader_rotation;

/// Proof of a stable checkpoint: a quorum signed the same state digest (§4.3).
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Proof {
    /// Sequence number and state digest of the checkpoint.
    pub(crate) checkpoint: CheckpointStatement,
    /// Signed checkpoint messages, sorted by signer. Empty for the genesis checkpoint.
    pub(crate) signed: Vec<Signed<CheckpointStatement>>,
}

/// A prepared certificate: proof that a quorum agreed on one request for a given sequence number
/// and view (§4.2).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prepared {
    /// The primary's pre-prepare.
    pub order: Order,
    /// Prepares from at least quorum - 1 backups, sorted by signer.
    pub prepares: Vec<Signed<Statement>>,
}

/// A commit certificate: proof that a quorum prepared a request. The request then keeps its
/// sequence number in all later views (`committed` in §4.2).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Decision {
    /// The view in which the request was committed.
    pub view: u64,
    /// The sequence number at which the request was committed.
    pub(crate) seq: u64,
    /// The request, or `None` for the null request.
    pub(crate) request: Option<Request>,
    /// Commits from a quorum, sorted by signer.
    pub(crate) commits: Vec<Signed<Statement>>,
}

impl Decision {
    /// Returns the request's digest.
    pub fn digest(&self) -> Digest {
        Digest::of(self.request.as_ref())
    }
}

/// A replica's request to move to a new view, with proof of what it has prepared (`VIEW-CHANGE`,
/// §4.4).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ViewChange {
    /// The view to move to.
    pub(crate) view: u64,
    /// Proof of the sender's last stable checkpoint (n and C in the paper).
    pub(crate) stable: Arc<Proof>,
    /// A certificate for each request prepared after the checkpoint, by ascending sequence number
    /// (P in the paper).
    pub(crate) prepared: Vec<Arc<Prepared>>,
}

/// A new primary's announcement that its view has started, with the messages that justify it
/// (`NEW-VIEW`, §4.4).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NewView {
    /// The new view.
    pub(crate) view: u64,
    /// View-change messages from a quorum, sorted by sender (V in the paper).
    pub(crate) changes: Vec<Arc<Signed<ViewChange>>>,
    /// The view's initial pre-prepares, with consecutive, ascending sequence numbers (O in the
    /// paper).
    pub(crate) orders: Vec<Signed<Statement>>,
}

/// The initial state of a new view, derived from view-change messages (§4.4).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Opening {
    /// The latest stable checkpoint in any of the view-change messages. Its sequence number is the
    /// paper's min-s.
    pub stable: Arc<Proof>,
    /// The requests that the new view must order again, one per sequence number from just after
    /// `stable` up to the highest one prepared (the paper's max-s). Each is taken from that
    /// number's prepared certificate with the highest view. `None` is the null request, a no-op for
    /// a number without a certificate.
    pub requests: Vec<Option<Request>>,
}

impl Opening {
    /// Computes the initial state of a view from a quorum's view-change messages.
    pub(crate) fn of(changes: &[Arc<Signed<ViewChange>>]) -> Opening {
        let proofs = changes.iter().map(|change| &change.value().stable);
        let stable = proofs.max_by_key(|proof| proof.checkpoint.seq).cloned().unwrap_or_default();
        let first_seq = stable.checkpoint.seq + 1;

        // The prepared pre-prepare with the highest view, for each sequence number from
        // `first_seq`.
        let mut newest: Vec<Option<&Order>> = Vec::new();
        for certificate in changes.iter().flat_map(|change| &change.value().prepared) {
            let Statement { view, seq, .. } = *certificate.order.statement();
            if seq < first_seq {
                continue;
            }
            let index = (seq - first_seq) as usize;
            if index >= newest.len() {
                newest.resize(index + 1, None);
            }
            if newest[index].is_none_or(|order| order.statement().view < view) {
                newest[index] = Some(&certificate.order);
            }
        }

        let requests = newest.into_iter().map(|order| order?.request).collect();
        Opening { stable, requests }
    }

    /// Returns the last sequence number that the view starts with (the paper's max-s).
    pub(super) fn last_seq(&self) -> u64 {
        self.stable.checkpoint.seq + self.requests.len() as u64
    }

    /// Returns the view's initial pre-prepares, for the primary to sign.
    pub(crate) fn statements(&self, view: u64) -> impl Iterator<Item = Statement> + '_ {
        let sequence_numbers = self.stable.checkpoint.seq + 1..;
        sequence_numbers.zip(&self.requests).map(move |(seq, request)| {
            let digest = Digest::of(request.as_ref());
            Statement { phase: Phase::PrePrepare, view, seq, digest }
        })
    }
}

/// Returns the smallest size at which any two quorums of `nodes` replicas share f + 1 of them.
///
/// Two quorums of size q share at least 2q - n replicas, so q = ⌈(n + f + 1) / 2⌉.
pub(super) const fn quorum_size(nodes: u16) -> usize {
    (nodes as usize + faults_tolerated(nodes) as usize + 1).div_ceil(2)
}

impl Pbft {
    /// Returns f, the number of faulty replicas tolerated, where n ≥ 3f + 1 (§3).
    pub(crate) const fn faults(&self) -> usize {
        faults_tolerated(self.nodes) as usize
    }

    /// Returns the quorum size, 2f + 1 for n = 3f + 1 (§4.2). Any two quorums share f + 1 replicas,
    /// at least one of them correct.
    pub(crate) const fn quorum(&self) -> usize {
        quorum_size(self.nodes)
    }

    /// Returns the weak quorum size, f + 1, which guarantees one correct replica.
    pub(crate) const fn weak(&self) -> usize {
        self.faults() + 1
    }

    /// Returns the primary of a view: p = v mod n (§4).
    pub const fn primary(&self, view: u64) -> u16 {
        leader_rotation::pbft_primary(view, self.nodes)
    }

    /// Returns the ID of the signer, or `None` if it is not a replica.
    pub(crate) fn signer<T>(&self, signed: &Signed<T>) -> Option<u16> {
        signed.signer().node().filter(|node| (1..=self.nodes).contains(node))
    }

    /// Returns whether every signer is a replica and the signers' IDs strictly increase, which
    /// rules out duplicates.
    fn are_distinct_replicas<'a, T: 'a>(
        &self,
        messages: impl Iterator<Item = &'a Signed<T>>,
    ) -> bool {
        let mut previous = 0;
        for message in messages {
            match self.signer(message) {
                Some(signer) if signer > previous => previous = signer,
                _ => return false,
            }
        }
        true
    }

    /// Returns whether a pre-prepare is signed by its view's primary and matches the attached
    /// request.
    pub(crate) fn is_order(&self, order: &Order) -> bool {
        let statement = order.statement();
        statement.phase == Phase::PrePrepare
            && self.signer(&order.pre_prepare) == Some(self.primary(statement.view))
            && statement.digest == Digest::of(order.request.as_ref())
            && order.request.as_ref().is_none_or(is_genuine)
    }

    /// Returns whether a stable checkpoint proof is valid.
    pub(crate) fn is_proof(&self, proof: &Proof) -> bool {
        let Proof { checkpoint: mark, signed } = proof;
        // Every replica knows the genesis checkpoint, so it has no signatures.
        if mark.seq == 0 {
            return *mark == Pbft::genesis().checkpoint && signed.is_empty();
        }
        mark.seq % self.spec.checkpoint_every == 0
            && signed.len() >= self.quorum()
            && self.are_distinct_replicas(signed.iter())
            && signed.iter().all(|checkpoint| checkpoint.value() == mark)
    }

    /// Returns whether a prepared certificate is valid.
    pub(crate) fn is_prepared(&self, certificate: &Prepared) -> bool {
        let Prepared { order, prepares } = certificate;
        let expected = Statement { phase: Phase::Prepare, ..*order.statement() };
        let primary = order.pre_prepare.signer();
        // The primary's pre-prepare counts as its vote, so it must not also be among the prepares.
        let vote_count = prepares.len() + 1;
        self.is_order(order)
            && vote_count >= self.quorum()
            && self.are_distinct_replicas(prepares.iter())
            && prepares
                .iter()
                .all(|prepare| *prepare.value() == expected && prepare.signer() != primary)
    }

    /// Returns whether a commit certificate is valid.
    pub(crate) fn is_decision(&self, decision: &Decision) -> bool {
        let Decision { view, seq, request, commits } = decision;
        let digest = decision.digest();
        let expected = Statement { phase: Phase::Commit, view: *view, seq: *seq, digest };
        commits.len() >= self.quorum()
            && self.are_distinct_replicas(commits.iter())
            && commits.iter().all(|commit| *commit.value() == expected)
            && request.as_ref().is_none_or(is_genuine)
    }

    /// Returns whether a view-change message and all its certificates are valid (§4.4).
    pub(crate) fn is_view_change(&self, change: &Signed<ViewChange>) -> bool {
        let ViewChange { view, stable, prepared } = change.value();
        if self.signer(change).is_none() || !self.is_proof(stable) {
            return false;
        }

        // The certificates must be in ascending order, between the sender's watermarks, and from
        // views before the requested one.
        let high_watermark = stable.checkpoint.seq + self.window();
        let mut previous_seq = stable.checkpoint.seq;
        for certificate in prepared {
            let statement = certificate.order.statement();
            let is_in_order = previous_seq < statement.seq && statement.seq <= high_watermark;
            if !is_in_order || statement.view >= *view || !self.is_prepared(certificate) {
                return false;
            }
            previous_seq = statement.seq;
        }
        true
    }

    /// Validates a new-view message and returns the view's initial state, or `None` if the message
    /// is invalid (§4.4).
    pub(crate) fn opening(&self, new_view: &Signed<NewView>) -> Option<Opening> {
        let NewView { view, changes, orders } = new_view.value();
        // The view's primary must show that a quorum of replicas validly requested this view.
        let is_justified = self.signer(new_view) == Some(self.primary(*view))
            && changes.len() >= self.quorum()
            && self.are_distinct_replicas(changes.iter().map(AsRef::as_ref))
            && changes
                .iter()
                .all(|change| change.value().view == *view && self.is_view_change(change));
        if !is_justified {
            return None;
        }

        // Repeat the primary's computation, and compare the pre-prepares.
        let opening = Opening::of(changes);
        let has_expected_orders =
            opening.statements(*view).eq(orders.iter().map(|order| *order.value()));
        let is_signed_by_primary = orders.iter().all(|order| order.signer() == new_view.signer());
        (has_expected_orders && is_signed_by_primary).then_some(opening)
    }
}
