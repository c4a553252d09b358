//! Message forgery by Byzantine replicas, and the effect of bit flips.
//!
//! A Byzantine replica can sign only for itself and the replicas that collude with it. It can
//! assign one sequence number to two requests, vote for anything and deny its earlier votes. It
//! cannot forge a request, certificate or state that correct replicas would accept. The forgeries
//! here exercise those checks.

use std::sync::Arc;

use super::Pbft;
use super::certificates::{Decision, NewView, Opening, Prepared, ViewChange};
use super::message::{
    CHECKPOINT, COMMIT, DECISION, Digest, Message, NEW_VIEW, Order, PRE_PREPARE, PREPARE, Phase,
    REQUEST, Request, STATE, Snapshot, Statement, VIEW_CHANGE,
};
use super::state::State;
use crate::sim::rng::mix;
use crate::sim::{ByzantineSigner, Flip, LieKind, Op, Signed};

impl Pbft {
    /// Returns the message that a Byzantine replica sends instead of `msg`, or `None` if its kind
    /// of forgery does not apply to this message type.
    pub(super) fn forge_message(
        &self,
        s: &State,
        msg: &Message,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        match signer.lie_kind() {
            LieKind::Contrary => self.forge_conflicting(s, msg, signer),
            LieKind::Value => self.forge_value(s, msg, signer),
            LieKind::Denial => Pbft::forge_denial(msg, signer),
        }
    }

    /// Forges a message that contradicts `msg`, for equivocation. A message about sequence number n
    /// is changed to name the request at n - 1. This fixed rule lets colluding replicas tell the
    /// same lie without coordinating. A checkpoint message gets a false digest.
    fn forge_conflicting(
        &self,
        s: &State,
        msg: &Message,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        match msg {
            Message::PrePrepare(order) => {
                let signed = order.said.value();
                let request = self.other_request(s, signed)?;
                let digest = Digest::of(Some(&request));
                let signed = signer.sign(order.said.signer(), Statement { digest, ..*signed })?;
                Some(Message::PrePrepare(Order { said: signed, request: Some(request) }))
            }
            Message::Vote(vote) => {
                let other = self.other_request(s, vote.value()).map(|r| Digest::of(Some(&r)));
                let digest = other.unwrap_or(Digest(mix(vote.value().digest.0).max(1)));
                let signed = Statement { digest, ..*vote.value() };
                signer.sign(vote.signer(), signed).map(Message::Vote)
            }
            Message::Checkpoint(mark) => {
                let mut value = *mark.value();
                value.digest = mix(value.digest);
                signer.sign(mark.signer(), value).map(Message::Checkpoint)
            }
            Message::NewView(new) => {
                let NewView { view, changes, orders } = new.value();
                let nothing = |order: &Signed<Statement>| {
                    let signed = Statement { digest: Digest::NULL, ..*order.value() };
                    signer.sign(new.signer(), signed)
                };
                let orders = orders.iter().map(nothing).collect::<Option<_>>()?;
                let new_view = NewView { view: *view, changes: changes.clone(), orders };
                signer.sign(new.signer(), new_view).map(|new| Message::NewView(Arc::new(new)))
            }
            _ => None,
        }
    }

    /// Returns the request that an equivocating replica substitutes for the one named in `signed`.
    /// The substitute is the request at the previous sequence number in the same view. Returns
    /// `None` if that request is unknown or equals the real one.
    fn other_request(&self, s: &State, signed: &Statement) -> Option<Request> {
        let slot = s.slots.get(&signed.seq.checked_sub(1)?)?;
        let digest = slot.order(self.primary(signed.view), signed.view)?;
        slot.request(digest).flatten().filter(|_| digest != signed.digest)
    }

    /// Forges a message with made-up content: a request that no client sent, a state that no
    /// replica has, or a certificate for a request that was never prepared. Votes and checkpoint
    /// messages carry only digests, so they are not forged here.
    fn forge_value(&self, s: &State, msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
        match msg {
            Message::Request(request) => forge_request(request, signer).map(Message::Request),
            Message::PrePrepare(order) => {
                let request = forge_request(order.request.as_ref()?, signer)?;
                let digest = Digest::of(Some(&request));
                let signed = Statement { digest, ..*order.said.value() };
                let signed = signer.sign(order.said.signer(), signed)?;
                Some(Message::PrePrepare(Order { said: signed, request: Some(request) }))
            }
            Message::ViewChange(change) => {
                let ViewChange { view, stable, .. } = change.value();
                let prepared = self.forge_certificate(s, change.value(), signer);
                let prepared = prepared.map(Arc::new).into_iter().collect();
                let signed = ViewChange { view: *view, stable: stable.clone(), prepared };
                signer
                    .sign(change.signer(), signed)
                    .map(|change| Message::ViewChange(Arc::new(change)))
            }
            Message::Decision(decision) => {
                let request = Some(forge_request(decision.request.as_ref()?, signer)?);
                let decision = Decision { request, ..(**decision).clone() };
                Some(Message::Decision(Arc::new(decision)))
            }
            Message::State(snapshot) => {
                let mut store = snapshot.store.clone()?;
                let proof = snapshot.proof.clone();
                store
                    .flip(1)
                    .then(|| Message::State(Arc::new(Snapshot { proof, store: Some(store) })))
            }
            _ => None,
        }
    }

    /// Forges a prepared certificate for the first sequence number after the stable checkpoint,
    /// using a request that really belongs to another sequence number. Only colluding replicas sign
    /// it.
    fn forge_certificate(
        &self,
        s: &State,
        change: &ViewChange,
        signer: &ByzantineSigner,
    ) -> Option<Prepared> {
        let (seq, view) = (change.stable.mark.seq + 1, change.view.checked_sub(1)?);
        let requests = s.slots.iter().filter(|(number, _)| **number != seq);
        let request = requests.flat_map(|(_, slot)| slot.requests.values()).next().copied()?;
        let digest = Digest::of(Some(&request));
        let signed = |phase| Statement { phase, view, seq, digest };
        let nodes = (1..=self.nodes).map(crate::sim::Address::Node);
        let primary = crate::sim::Address::Node(self.primary(view));
        let signs = |by| signer.sign(by, signed(Phase::Prepare));
        let prepares = nodes.filter(|node| *node != primary).filter_map(signs).collect();
        let order = signer
            .sign(primary, signed(Phase::PrePrepare))
            .or_else(|| signer.sign(signer.me(), signed(Phase::PrePrepare)))?;
        Some(Prepared { order: Order { said: order, request: Some(request) }, prepares })
    }

    /// Forges a message that misreports protocol progress. A view-change or new-view message omits
    /// the Byzantine replicas' prepared certificates. A prepare becomes a premature commit. A
    /// status message claims that nothing has been executed.
    fn forge_denial(msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
        match msg {
            Message::ViewChange(change) => {
                let ViewChange { view, stable, .. } = change.value();
                let (stable, prepared) = (stable.clone(), Vec::new());
                let signed = ViewChange { view: *view, stable, prepared };
                signer
                    .sign(change.signer(), signed)
                    .map(|change| Message::ViewChange(Arc::new(change)))
            }
            Message::NewView(new) => {
                // Hide prepared requests from the new view. Remove the prepared certificates from
                // colluding replicas' view-change messages, and pre-prepare only no-ops. A correct
                // replica's message cannot be altered, so if one lists a prepared request, the
                // backups detect the forgery.
                let NewView { view, changes, .. } = new.value();
                let bare = |change: &Signed<ViewChange>| {
                    let ViewChange { view, stable, .. } = change.value();
                    ViewChange { view: *view, stable: stable.clone(), prepared: Vec::new() }
                };
                let deny = |change: &Arc<Signed<ViewChange>>| {
                    let denied = signer.sign(change.signer(), bare(change));
                    denied.map_or_else(|| change.clone(), Arc::new)
                };
                let changes: Vec<_> = changes.iter().map(deny).collect();
                let opening = Opening::of(&changes);
                let signed = |mut signed: Statement| {
                    signed.digest = Digest::NULL;
                    signer.sign(new.signer(), signed)
                };
                let orders = opening.statements(*view).map(signed).collect::<Option<_>>()?;
                let new_view = NewView { view: *view, changes, orders };
                signer.sign(new.signer(), new_view).map(|new| Message::NewView(Arc::new(new)))
            }
            Message::Vote(vote) if vote.value().phase == Phase::Prepare => {
                let signed = Statement { phase: Phase::Commit, ..*vote.value() };
                signer.sign(vote.signer(), signed).map(Message::Vote)
            }
            Message::Status(status) => {
                let mut status = *status;
                (status.stable, status.executed) = (0, 0);
                Some(Message::Status(status))
            }
            _ => None,
        }
    }
}

/// Returns an altered copy of a client's request. A Byzantine replica cannot sign as the client, so
/// it signs the copy itself.
fn forge_request(request: &Request, signer: &ByzantineSigner) -> Option<Request> {
    let (call, op) = *request.value();
    let op = match op {
        Op::Read { key } => Op::Read { key: key ^ 1 },
        Op::Write { key, value } => Op::Write { key, value: value ^ 1 },
    };
    signer.sign(signer.me(), (call, op))
}

/// Flips a bit in a stored value or a message. Most messages are signed, so a flip invalidates the
/// signature and the message becomes `Garbled`.
pub(super) fn flip_bit(what: Flip<'_, Pbft>, bit: u64) -> bool {
    match what {
        Flip::State(state) => state.store.flip(bit),
        Flip::Stable(stable) => stable.checkpoint.store.flip(bit),
        Flip::Msg(msg) => {
            let kind = match msg {
                Message::Status(status) => {
                    status.executed ^= 1 << (bit % u64::from(u16::BITS));
                    return true;
                }
                Message::Garbled(_) => return false,
                Message::State(snapshot) => {
                    let mut changed = (**snapshot).clone();
                    if changed.store.as_mut().is_some_and(|store| store.flip(bit)) {
                        *snapshot = Arc::new(changed);
                        return true;
                    }
                    &STATE
                }
                Message::Request(_) => &REQUEST,
                Message::PrePrepare(_) => &PRE_PREPARE,
                Message::Vote(vote) if vote.value().phase == Phase::Commit => &COMMIT,
                Message::Vote(_) => &PREPARE,
                Message::Checkpoint(_) => &CHECKPOINT,
                Message::ViewChange(_) => &VIEW_CHANGE,
                Message::NewView(_) => &NEW_VIEW,
                Message::Decision(_) => &DECISION,
            };
            *msg = Message::Garbled(kind);
            true
        }
    }
}
