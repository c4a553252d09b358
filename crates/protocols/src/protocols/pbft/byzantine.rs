//! Message forgery by Byzantine replicas, and the effect of bit flips.
//!
//! A Byzantine replica can sign only for itself and the replicas that collude with it. It can
//! assign one sequence number to two requests, vote for anything and deny its earlier votes. It
//! cannot forge a request, certificate or state that correct replicas would accept. The forgeries
//! here exercise those checks.
//!
//! The simulator passes a Byzantine node's outgoing messages through this file.
//! `signer.sign(author, value)` returns `None` unless `author` is that node or colludes with it.
//!
//! An `Order` is a pre-prepare with its request, and `Order::pre_prepare` is the signed part. A
//! `Statement` is the content of a pre-prepare, prepare or commit. The *null request* is a no-op.

use std::sync::Arc;

use faultlab_sim::rng::mix;
use faultlab_sim::{Address, ByzantineSigner, Flip, LieKind, Op, Signed};

use super::Pbft;
use super::certificates::{Decision, NewView, Opening, Prepared, ViewChange};
use super::message::{
    CheckpointStatement, Digest, Message, Order, Phase, Request, Snapshot, Statement, Status,
};
use super::state::State;

impl Pbft {
    /// Returns the message that a Byzantine replica sends instead of `msg`, or `None` if its kind
    /// of forgery does not apply to this message type.
    pub(super) fn forge_message(
        &self,
        state: &State,
        msg: &Message,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        match signer.lie_kind() {
            LieKind::Opposite => self.forge_conflicting(state, msg, signer),
            LieKind::Value => self.forge_value(state, msg, signer),
            LieKind::Denial => Pbft::forge_denial(msg, signer),
        }
    }

    /// Forges a message that contradicts `msg`, for equivocation. A message about sequence number n
    /// is changed to name the request at n - 1. This fixed rule lets colluding replicas tell the
    /// same lie without coordinating. A checkpoint message gets a false digest.
    fn forge_conflicting(
        &self,
        state: &State,
        msg: &Message,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        match msg {
            Message::PrePrepare(order) => {
                let request = self.substitute_request(state, order.statement())?;
                forge_pre_prepare(order, request, signer)
            }
            Message::Vote(vote) => {
                let statement = *vote.value();
                let digest = match self.substitute_request(state, &statement) {
                    Some(request) => Digest::of(Some(&request)),
                    // Make up a digest. It must not be 0, which is the null request.
                    None => Digest(mix(statement.digest.0).max(1)),
                };
                signer.sign(vote.signer(), Statement { digest, ..statement }).map(Message::Vote)
            }
            Message::Checkpoint(checkpoint) => {
                let CheckpointStatement { seq, digest } = *checkpoint.value();
                let forged = CheckpointStatement { seq, digest: mix(digest) };
                signer.sign(checkpoint.signer(), forged).map(Message::Checkpoint)
            }
            Message::NewView(new_view) => {
                let NewView { changes, orders, .. } = new_view.value();
                let pre_prepares = orders.iter().map(|order| *order.value()).collect();
                forge_null_new_view(new_view, changes.clone(), pre_prepares, signer)
            }
            _ => None,
        }
    }

    /// Returns the request that an equivocating replica substitutes for the one in `statement`.
    /// The substitute is the request at the previous sequence number in the same view. Returns
    /// `None` if that request is unknown or equals the real one.
    fn substitute_request(&self, state: &State, statement: &Statement) -> Option<Request> {
        let previous_slot = state.slots.get(&statement.seq.checked_sub(1)?)?;
        let digest = previous_slot.order(self.primary(statement.view), statement.view)?;
        if digest == statement.digest {
            return None;
        }
        previous_slot.request(digest).flatten()
    }

    /// Forges a message with made-up content: a request that no client sent, a state that no
    /// replica has, or a certificate for a request that was never prepared. Votes and checkpoint
    /// messages carry only digests, so they are not forged here.
    fn forge_value(
        &self,
        state: &State,
        msg: &Message,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        match msg {
            Message::Request(request) => forge_request(request, signer).map(Message::Request),
            Message::PrePrepare(order) => {
                let request = forge_request(order.request.as_ref()?, signer)?;
                forge_pre_prepare(order, request, signer)
            }
            Message::ViewChange(change) => {
                let prepared = match self.forge_certificate(state, change.value(), signer) {
                    Some(certificate) => vec![Arc::new(certificate)],
                    None => Vec::new(),
                };
                forge_view_change(change, prepared, signer).map(Message::ViewChange)
            }
            Message::Decision(decision) => {
                let request = forge_request(decision.request.as_ref()?, signer)?;
                let forged = Decision { request: Some(request), ..Decision::clone(decision) };
                Some(Message::Decision(Arc::new(forged)))
            }
            Message::State(snapshot) => corrupt_snapshot(snapshot, 1).map(Message::State),
            _ => None,
        }
    }

    /// Forges a prepared certificate for the first sequence number after the stable checkpoint,
    /// using a request that really belongs to another sequence number. Only colluding replicas sign
    /// it.
    fn forge_certificate(
        &self,
        state: &State,
        change: &ViewChange,
        signer: &ByzantineSigner,
    ) -> Option<Prepared> {
        // Claim that the request was prepared in the view just before the requested one.
        let seq = change.stable.checkpoint.seq + 1;
        let view = change.view.checked_sub(1)?;
        let mut other_slots = state.slots.iter().filter(|(slot_seq, _)| **slot_seq != seq);
        let request = *other_slots.find_map(|(_, slot)| slot.requests.values().next())?;
        let digest = Digest::of(Some(&request));

        let primary = Address::Node(self.primary(view));
        let pre_prepare = Statement { phase: Phase::PrePrepare, view, seq, digest };
        // Sign as that view's primary if it colludes. Otherwise the signer is wrong, and correct
        // replicas reject the certificate.
        let author = if signer.controls(primary) { primary } else { signer.me() };
        let order =
            Order { pre_prepare: signer.sign(author, pre_prepare)?, request: Some(request) };

        let prepare = Statement { phase: Phase::Prepare, ..pre_prepare };
        let backups = (1..=self.nodes).map(Address::Node).filter(|node| *node != primary);
        let prepares = backups.filter_map(|backup| signer.sign(backup, prepare)).collect();
        Some(Prepared { order, prepares })
    }

    /// Forges a message that misreports protocol progress. A view-change or new-view message omits
    /// the Byzantine replicas' prepared certificates. A prepare becomes a premature commit. A
    /// status message claims that nothing has been executed.
    fn forge_denial(msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
        match msg {
            Message::ViewChange(change) => {
                forge_view_change(change, Vec::new(), signer).map(Message::ViewChange)
            }
            Message::NewView(new_view) => hide_prepared_requests(new_view, signer),
            Message::Vote(vote) if vote.value().phase == Phase::Prepare => {
                let commit = Statement { phase: Phase::Commit, ..*vote.value() };
                signer.sign(vote.signer(), commit).map(Message::Vote)
            }
            Message::Status(status) => {
                Some(Message::Status(Status { stable: 0, executed: 0, ..*status }))
            }
            _ => None,
        }
    }
}

/// Returns an altered copy of a client's request. A Byzantine replica cannot sign as the client, so
/// it signs the copy itself.
fn forge_request(request: &Request, signer: &ByzantineSigner) -> Option<Request> {
    let (call, op) = *request.value();
    // Flip the lowest bit of the key or value, so that the operation differs from the client's.
    let op = match op {
        Op::Read { key } => Op::Read { key: key ^ 1 },
        Op::Write { key, value } => Op::Write { key, value: value ^ 1 },
    };
    signer.sign(signer.me(), (call, op))
}

/// Returns a copy of a pre-prepare that assigns its sequence number to `request` instead.
fn forge_pre_prepare(
    original: &Order,
    request: Request,
    signer: &ByzantineSigner,
) -> Option<Message> {
    let statement = Statement { digest: Digest::of(Some(&request)), ..*original.statement() };
    let signed = signer.sign(original.pre_prepare.signer(), statement)?;
    Some(Message::PrePrepare(Order { pre_prepare: signed, request: Some(request) }))
}

/// Returns a copy of a view-change message that lists the certificates `prepared` instead, or
/// `None` if a correct replica signed it.
fn forge_view_change(
    original: &Signed<ViewChange>,
    prepared: Vec<Arc<Prepared>>,
    signer: &ByzantineSigner,
) -> Option<Arc<Signed<ViewChange>>> {
    let ViewChange { view, stable, .. } = original.value();
    let forged = ViewChange { view: *view, stable: stable.clone(), prepared };
    signer.sign(original.signer(), forged).map(Arc::new)
}

/// Hides prepared requests from a new view. Removes the prepared certificates from colluding
/// replicas' view-change messages, and pre-prepares only no-ops. A correct replica's message cannot
/// be altered, so if one lists a prepared request, the backups detect the forgery.
fn hide_prepared_requests(original: &Signed<NewView>, signer: &ByzantineSigner) -> Option<Message> {
    let mut changes = Vec::new();
    for change in &original.value().changes {
        let forged = forge_view_change(change, Vec::new(), signer);
        changes.push(forged.unwrap_or_else(|| change.clone()));
    }
    let pre_prepares = Opening::of(&changes).statements(original.value().view).collect();
    forge_null_new_view(original, changes, pre_prepares, signer)
}

/// Returns a copy of a new-view message with the given `changes` and `pre_prepares`, in which every
/// pre-prepare is altered to name the null request.
fn forge_null_new_view(
    original: &Signed<NewView>,
    changes: Vec<Arc<Signed<ViewChange>>>,
    pre_prepares: Vec<Statement>,
    signer: &ByzantineSigner,
) -> Option<Message> {
    let primary = original.signer();
    let mut orders = Vec::new();
    for pre_prepare in pre_prepares {
        orders.push(signer.sign(primary, Statement { digest: Digest::NULL, ..pre_prepare })?);
    }
    let forged = signer.sign(primary, NewView { view: original.value().view, changes, orders })?;
    Some(Message::NewView(Arc::new(forged)))
}

/// Flips a bit in a stored value or a message. Returns whether anything changed.
pub(super) fn flip_bit(target: Flip<'_, Pbft>, bit: u64) -> bool {
    match target {
        Flip::State(state) => state.store.flip(bit),
        Flip::Stable(stable) => stable.checkpoint.store.flip(bit),
        Flip::Msg(msg) => flip_message_bit(msg, bit),
    }
}

/// Most messages are signed, so a flip invalidates the signature and the message becomes `Garbled`.
/// A status and the store in a snapshot are not signed, so they arrive altered.
fn flip_message_bit(msg: &mut Message, bit: u64) -> bool {
    match msg {
        Message::Garbled(_) => return false,
        Message::Status(status) => {
            // Flip one of the lowest 16 bits.
            status.executed ^= 1 << (bit % u64::from(u16::BITS));
            return true;
        }
        Message::State(snapshot) => {
            if let Some(corrupted) = corrupt_snapshot(snapshot, bit) {
                *snapshot = corrupted;
                return true;
            }
        }
        _ => {}
    }
    *msg = Message::Garbled(msg.detail().kind);
    true
}

/// Returns a copy of a snapshot with one bit of its store flipped, or `None` if it has no value to
/// corrupt.
fn corrupt_snapshot(snapshot: &Snapshot, bit: u64) -> Option<Arc<Snapshot>> {
    let mut store = snapshot.store.clone()?;
    let is_flipped = store.flip(bit);
    is_flipped.then(|| Arc::new(Snapshot { proof: snapshot.proof.clone(), store: Some(store) }))
}
