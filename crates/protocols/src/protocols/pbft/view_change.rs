//! View changes, which replace a faulty primary without losing committed requests (§4.4).
//!
//! 1. A replica whose view timer expires leaves its view, and broadcasts a view-change message with
//!    the requests that it has prepared. Others join once f + 1 replicas have done so.
//! 2. The next primary collects a quorum of these messages and broadcasts them in a `NewView`.
//! 3. Every replica derives the same `Opening` from them: the checkpoint and the requests with
//!    which the view starts.
//!
//! `state.active` is false from step 1 until step 3. `state.watch` is what the view timer waits
//! for, and `state.failed_view_changes` counts the view changes that lengthen its timeout. An
//! *order* is a pre-prepare. `report_containment` records in the trace which safeguard rejected a
//! message.

use std::sync::Arc;

use faultlab_sim::{
    Address, Awaited, Counted, DecisionKind, ProtocolEvent, Reaction, Reason, Signed,
};

use super::certificates::{NewView, Opening, ViewChange};
use super::event_handlers::Step;
use super::message::{Message, Phase};
use super::state::{Delta, Watch};

impl Step<'_> {
    /// Handles the view timeout: a request was not executed, or a new view did not start, in time.
    /// The replica leaves its view and requests the next one (§4.4).
    pub(super) fn on_view_timeout(&mut self) {
        self.state.watch = Watch::Nothing;
        let primary = Address::Node(self.pbft.primary(self.state.view));
        let awaited = if self.state.active { Awaited::Execution } else { Awaited::NewView };
        self.out.decide(DecisionKind::timeout(awaited, primary));
        let is_new_suspect = self.state.suspected.insert(primary);
        if is_new_suspect {
            self.out.note(ProtocolEvent::Suspects(primary));
        }
        self.start_view_change(self.state.view + 1);
        self.advance_view_change();
    }

    /// Moves to `view` and broadcasts a view-change message with the last stable checkpoint and a
    /// certificate for each request prepared after it (§4.4).
    fn start_view_change(&mut self, view: u64) {
        self.state.view = view;
        self.state.active = false;
        self.state.failed_view_changes = self.state.failed_view_changes.saturating_add(1);
        self.save(Delta::Leave(view));
        self.report_role();
        let change = self.sign_view_change();
        self.broadcast(&Message::ViewChange(change));
    }

    /// Signs, stores and returns this replica's view-change message for the view that it is moving
    /// to.
    pub(super) fn sign_view_change(&mut self) -> Arc<Signed<ViewChange>> {
        let prepared = self.state.slots.values().filter_map(|slot| slot.prepared.clone()).collect();
        let change =
            ViewChange { view: self.state.view, stable: self.state.stable.clone(), prepared };
        let signed = Arc::new(self.out.sign(change));
        self.state.changes.insert(self.state.me, signed.clone());
        signed
    }

    /// Validates and stores a view-change message. Messages for a view that has already started are
    /// ignored; their senders catch up through `Status`.
    pub(super) fn on_view_change(&mut self, from: Address, change: Arc<Signed<ViewChange>>) {
        let signer = match self.pbft.signer(&change) {
            Some(signer) if self.pbft.is_view_change(&change) => signer,
            // The signature or the contents are invalid.
            Some(_) | None => return self.report_containment("prepared certificate", from),
        };
        let view = change.value().view;
        if self.state.active && view <= self.state.view {
            return self.out.ignore(Reason::ViewBegun);
        }
        let is_known =
            self.state.changes.get(&signer).is_some_and(|stored| stored.value().view >= view);
        if is_known || signer == self.state.me {
            return self.out.ignore(Reason::Known);
        }

        self.state.changes.insert(signer, change);
        self.advance_view_change();
        let count = self.state.view_changes_for(view).count();
        self.out.count(Counted::ViewChanges, count, self.pbft.quorum());
    }

    /// Joins a view change without waiting for the local timer once f + 1 other replicas request
    /// later views, since at least one of them is correct (§4.5.2). Then tries to start the view if
    /// this replica is its primary.
    pub(super) fn advance_view_change(&mut self) {
        while let Some(view) = self.later_views_of_peers().min() {
            let peers = self.later_views_of_peers().count();
            if peers < self.pbft.weak() {
                break;
            }
            self.out.note(ProtocolEvent::Other("joins a view change", [view, peers as u64]));
            self.out.react(Reaction::JoinsView(view));
            self.start_view_change(view);
        }
        if !self.state.active && self.is_primary() {
            self.start_view_as_primary();
        }
    }

    /// Lists the view that each peer has requested, if it is later than this replica's.
    fn later_views_of_peers(&self) -> impl Iterator<Item = u64> {
        let of_peers = self.state.changes.iter().filter(|(signer, _)| **signer != self.state.me);
        of_peers.map(|(_, change)| change.value().view).filter(|view| *view > self.state.view)
    }

    /// Starts the view as its primary once a quorum has requested it (§4.4).
    fn start_view_as_primary(&mut self) {
        let view = self.state.view;
        let changes: Vec<_> = self.state.view_changes_for(view).cloned().collect();
        if changes.len() < self.pbft.quorum() {
            return;
        }

        let opening = Opening::of(&changes);
        let orders = opening.statements(view).map(|statement| self.out.sign(statement)).collect();
        self.out.count(Counted::ViewChanges, changes.len(), self.pbft.quorum());
        let new_view = self.out.sign(NewView { view, changes, orders });
        self.enter_view(&Arc::new(new_view), &opening);
    }

    /// Validates a new-view message and enters the view (§4.4).
    pub(super) fn on_new_view(&mut self, from: Address, new_view: &Arc<Signed<NewView>>) {
        let view = new_view.value().view;
        let has_entered = view == self.state.view && self.state.active;
        if view < self.state.view || has_entered {
            return self.out.ignore(Reason::late(view, self.state.view, Reason::ViewBegun));
        }
        match self.pbft.opening(new_view) {
            Some(opening) => {
                self.out.react(Reaction::EntersView(view));
                self.enter_view(new_view, &opening);
            }
            None => self.report_containment("prepared certificate", from),
        }
    }

    /// Enters the view announced by `new_view`. The requests carried over from earlier views go
    /// through the three phases again, but none is executed twice (§4.4).
    fn enter_view(&mut self, new_view: &Arc<Signed<NewView>>, opening: &Opening) {
        let view = new_view.value().view;
        // If the view timer still waits for a request, the replica missed the view change. Change
        // `watch` to make `update_timers` restart the timer, so that the new primary is not blamed
        // for the time spent waiting for the old one.
        if matches!(self.state.watch, Watch::Request(_)) {
            self.state.watch = Watch::View(view);
        }

        self.state.view = view;
        self.state.active = true;
        self.state.new_view = Some(new_view.clone());
        self.save(Delta::Enter(new_view.clone()));
        self.report_role();
        if self.is_primary() {
            self.broadcast(&Message::NewView(new_view.clone()));
        }

        // Only the requests that the new view carries over keep their sequence numbers.
        self.state.set_last_assigned(opening.last_seq());
        for waiting in self.state.waiting.values_mut() {
            waiting.ordered = false;
            waiting.late = false;
        }
        self.stabilise(opening.stable.clone());
        self.store_initial_pre_prepares(new_view, opening);

        for suspect in std::mem::take(&mut self.state.suspected) {
            self.out.note(ProtocolEvent::Trusts(suspect));
        }
        self.accept_all();
        self.propose();
    }

    /// Stores the pre-prepares carried by the new-view message, replacing any that the view's
    /// primary sent earlier for the same sequence numbers.
    pub(super) fn store_initial_pre_prepares(
        &mut self,
        new_view: &Signed<NewView>,
        opening: &Opening,
    ) {
        let primary = self.pbft.primary(new_view.value().view);
        for (order, request) in new_view.value().orders.iter().zip(&opening.requests) {
            let statement = order.value();
            if !self.is_in_window(statement.seq) {
                continue;
            }
            let slot = self.slot(statement.seq);
            slot.signed_votes.insert((Phase::PrePrepare, primary), *order);
            if let Some(request) = request {
                slot.requests.insert(statement.digest, *request);
                self.mark_ordered(request);
            }
        }
    }
}
