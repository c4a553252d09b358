//! A `HotStuff` replica's event dispatch, persistence and block execution.
//!
//! The handlers are in `phases.rs` (voting), `pacemaker.rs` (timeouts), `view_entry.rs` and
//! `catch_up.rs`.
//!
//! `state.chain` holds the decided blocks, and `state.tree` the undecided ones.
//! `state.voting_state` is the voting state that survives a crash. A *certificate* is a quorum's
//! votes for one block in one phase, and the *pool* holds the requests that wait to be proposed.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_sim::{Address, CallId, Event, Outbox, ProtocolEvent, Reaction, Reason, Role, Until};

use super::message::{Branch, Certificate, Message};
use super::state::{DecidedBlock, Delta, State};
use super::{HotStuff, Timer};
use crate::protocols::common::blocks_and_mempool::{
    Block, BlockId, faults_tolerated, is_genuine, quorum,
};
use crate::protocols::common::kv_store::Applied;

/// Number of undecided blocks at which a replica starts to evict some. Each view can add one block.
const UNDECIDED_BLOCKS_MAX: usize = 256;

/// A replica's configuration, state and outbox, borrowed while it handles one event.
pub(super) struct Step<'a> {
    pub hotstuff: &'a HotStuff,
    pub state: &'a mut State,
    pub out: &'a mut Outbox<HotStuff>,
}

impl Step<'_> {
    /// Dispatches one event to its handler, then proposes a block if possible and updates the view
    /// timer.
    pub(crate) fn handle(mut self, event: Event<HotStuff>) {
        match event {
            Event::Deliver { from, msg } => {
                let Some(node) = from.node().filter(|node| *node <= self.hotstuff.nodes) else {
                    return;
                };
                self.deliver(node, msg);
            }
            Event::Timeout(Timer::View) => self.on_view_timeout(),
            Event::Timeout(Timer::Retry) => self.retransmit(),
            Event::Request { call, .. } => self.on_client_request(call),
            Event::Saved(write_id) => return self.state.own_vote.on_saved(write_id, self.out),
        }
        self.propose();
        self.update_view_timer();
    }

    /// Returns the quorum size: `n - f`, more than two thirds.
    pub(crate) fn quorum(&self) -> u16 {
        quorum(self.hotstuff.nodes)
    }

    /// Returns `f + 1`, the smallest number of replicas that must include an honest one.
    pub(crate) fn weak_quorum(&self) -> u16 {
        faults_tolerated(self.hotstuff.nodes) + 1
    }

    /// Returns whether this replica leads its current view.
    pub(crate) fn is_leader(&self) -> bool {
        self.hotstuff.leader(self.state.view) == self.state.me
    }

    /// Adds a client request to the pool, or resends the response if it was already executed.
    fn on_client_request(&mut self, call: CallId) {
        match self.state.store.known(call) {
            Some(Applied::Fresh(outcome) | Applied::Duplicate(outcome)) => {
                self.out.ignore_duplicate(call);
                return self.out.answer(call, outcome);
            }
            Some(Applied::Forgotten) => return self.out.ignore(Reason::Known),
            None => {}
        }
        if let Some(request) = self.out.signed_request().filter(is_genuine) {
            self.state.pool.insert(request);
            self.out.react(Reaction::Keeps(Until::Ordered));
        }
    }

    /// Passes a message to its handler. A message from an earlier view hints that its sender lags,
    /// and a proposal for a later view that this replica does.
    fn deliver(&mut self, from: u16, msg: Message) {
        match msg {
            Message::NewView { view, .. } if view < self.state.view => self.send_view_proof(from),
            Message::NewView { view, high, branch } => self.on_new_view(from, view, high, &branch),
            Message::Prepare { view, .. } if view > self.state.view => {
                self.on_future_proposal(from, msg);
            }
            Message::Prepare { view, block, high, branch, .. } => {
                self.on_prepare(from, view, &block, high.as_ref(), &branch);
            }
            Message::Vote(signed) if signed.value().view < self.state.view => {
                self.on_late_vote(from, signed.value().view);
            }
            Message::Vote(signed) => self.on_vote(signed),
            Message::Certified(certificate) => self.on_certificate(from, &certificate),
            Message::Timeout { vote, height } => self.on_timeout_vote(from, vote, height),
            Message::Fetch { height } => self.send_catch_up(from, height),
            Message::Decided { blocks, proof, entry } => {
                self.on_catch_up(from, &blocks, proof.as_ref(), entry.as_ref());
            }
            Message::Garbled => {
                let from = Address::Node(from);
                self.out.note(ProtocolEvent::Contained { by: "signature", from });
            }
        }
    }

    pub(crate) fn send(&mut self, to: u16, msg: Message) {
        self.out.send(Address::Node(to), msg);
    }

    /// Sends `msg` to every other replica.
    pub(crate) fn broadcast(&mut self, msg: &Message) {
        for node in (1..=self.hotstuff.nodes).filter(|node| *node != self.state.me) {
            self.out.send(Address::Node(node), msg.clone());
        }
    }

    /// Persists the voting state and the undecided blocks. Later messages are held until the write
    /// is durable.
    ///
    /// Any block that this replica voted for may have a certificate that it has not seen. A later
    /// leader must then extend that block, and only its voters are sure to have its ancestors.
    pub(crate) fn save(&mut self) {
        let blocks = self.state.tree.values().cloned().collect();
        let write_id = self.out.save(Delta::Promise(self.state.voting_state.clone(), blocks));
        self.state.own_vote.cast(write_id);
    }

    /// Records in the trace whether this replica is the leader of its current view.
    pub(crate) fn report_role(&mut self) {
        let role = if self.is_leader() { Role::Proposer } else { Role::Validator };
        self.out.note(ProtocolEvent::Role { role, epoch: self.state.view });
    }

    /// Stores an undecided block. If `UNDECIDED_BLOCKS_MAX` blocks are already stored, first evicts
    /// one.
    pub(crate) fn store_block(&mut self, block: &Arc<Block>) {
        if block.height() <= self.state.height() {
            return;
        }
        let is_full = self.state.tree.len() >= UNDECIDED_BLOCKS_MAX;
        if is_full && !self.state.tree.contains_key(&block.id()) {
            self.evict_block();
        }
        self.state.tree.insert(block.id(), Arc::clone(block));
    }

    /// Evicts the undecided block with the lowest height, but never the highest prepared block or
    /// its ancestors.
    fn evict_block(&mut self) {
        let tree = &mut self.state.tree;
        let prepared =
            self.state.voting_state.prepared.as_ref().map(|certificate| certificate.block.id());
        let parent_of = |id: &BlockId| tree.get(id).map(|block| block.parent());
        let needed: BTreeSet<BlockId> = std::iter::successors(prepared, parent_of).collect();

        let evictable = tree.values().filter(|block| !needed.contains(&block.id()));
        if let Some(lowest) = evictable.min_by_key(|block| (block.height(), block.id())) {
            let id = lowest.id();
            tree.remove(&id);
        }
    }

    /// Returns the ancestors of the certificate's block that must be sent along with it, oldest
    /// first. A peer can fetch only blocks that a commit certificate proves. That leaves the
    /// undecided ancestors, and any decided blocks after the last such certificate in the chain.
    pub(crate) fn undecided_ancestors(&self, certificate: Option<&Arc<Certificate>>) -> Branch {
        let chain = &self.state.chain;
        let unproven = (self.state.proven_height()..chain.len()).map(|index| &chain[index].block);

        let path = certificate.and_then(|certificate| self.state.path(&certificate.block));
        let mut undecided = path.unwrap_or_default();
        undecided.pop(); // The path ends with the certified block itself.
        unproven.chain(&undecided).cloned().collect()
    }

    /// Executes the block of a commit certificate and its undecided ancestors. If an ancestor is
    /// missing, postpones the decision in `state.waiting` and asks replica `from` for blocks.
    pub(crate) fn decide(&mut self, from: u16, certificate: &Arc<Certificate>) {
        if certificate.block.height() <= self.state.height() {
            return;
        }
        self.store_block(&certificate.block);
        let Some(path) = self.state.path(&certificate.block) else {
            self.state.waiting = Some(Arc::clone(certificate));
            let height = self.state.height() + 1;
            return self.send(from, Message::Fetch { height });
        };
        // Only the last block has a certificate of its own, which also proves its ancestors.
        for block in path {
            let proof = (block.id() == certificate.block.id()).then(|| Arc::clone(certificate));
            self.execute(DecidedBlock { block, proof });
        }
        // A decision ends the series of failed views, which resets the view timeout.
        self.state.failures = 0;
        self.prune_decided();
    }

    /// Discards the stored blocks, and any postponed decision, for heights that have since been
    /// decided.
    pub(crate) fn prune_decided(&mut self) {
        let height = self.state.height();
        self.state.tree.retain(|_, block| block.height() > height);
        if self.state.waiting.as_ref().is_some_and(|postponed| postponed.block.height() <= height) {
            self.state.waiting = None;
        }
    }

    /// Executes a block and responds to its clients, which wait for `f + 1` matching responses.
    pub(crate) fn execute(&mut self, decided: DecidedBlock) {
        self.out.save(Delta::Decided(decided.clone()));
        let block = &decided.block;
        block.execute(&mut self.state.store, |call, applied| {
            self.state.slots += 1;
            let entry = block.slot(call);
            let decided = ProtocolEvent::Decided { slot: self.state.slots, entry };
            self.state.own_vote.report(decided, self.out);
            if let Applied::Fresh(outcome) | Applied::Duplicate(outcome) = applied {
                self.out.answer(call, outcome);
            }
        });
        self.state.pool.settle(&decided.block, &self.state.store);
        self.state.chain.push_back(decided);
    }
}
