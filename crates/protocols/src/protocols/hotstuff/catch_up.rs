//! Catch-up: a replica that lacks decided blocks fetches them from a peer.
//!
//! The peer responds to `Fetch` with a batch of blocks in `Decided`. The receiver need not trust
//! the peer, because the batch comes with the commit certificate (a quorum's commit votes) of its
//! last block. Each block holds its parent's hash, so one certificate proves the whole batch.
//!
//! The response also carries an `Entry`, the proof that the peer's current view has begun, so that
//! the receiver can enter that view too.

use std::sync::Arc;

use faultlab_sim::Reaction;

use super::event_handlers::Step;
use super::message::{Certificate, Entry, Message, Phase};
use super::state::DecidedBlock;
use crate::protocols::common::blocks_and_mempool::Block;

/// Target number of decided blocks per catch-up message. A message must end with a block that has a
/// commit certificate, so it may run past this number to reach one.
pub(crate) const CATCH_UP_BLOCKS_MAX: u64 = 32;

impl Step<'_> {
    /// Sends replica `to` the decided blocks from height `first` onwards, and the certificate that
    /// it needs to enter the current view.
    pub(super) fn send_catch_up(&mut self, to: u16, first: u64) {
        self.out.react(Reaction::HelpsCatchUp);
        let first = first.max(1);
        let mut blocks = Vec::new();
        let mut proof = None;
        // Heights start at 1. Stop at the last block with a commit certificate, because the
        // receiver could not verify any later one.
        let proven = self.state.chain.iter().take(self.state.proven_height());
        for decided in proven.skip(first as usize - 1) {
            blocks.push(Arc::clone(&decided.block));
            proof.clone_from(&decided.proof);
            if blocks.len() as u64 >= CATCH_UP_BLOCKS_MAX && proof.is_some() {
                break;
            }
        }

        let entry = self.state.entry.clone();
        self.send(to, Message::Decided { blocks: blocks.into(), proof, entry });
    }

    /// Applies decided blocks that another replica sent to help this one catch up. The last block's
    /// certificate also proves all its ancestors.
    pub(super) fn on_catch_up(
        &mut self,
        from: u16,
        blocks: &[Arc<Block>],
        proof: Option<&Arc<Certificate>>,
        entry: Option<&Entry>,
    ) {
        self.out.react(Reaction::CatchesUp);
        if let Some(proof) = proof
            && self.proves_last_block(proof, blocks)
        {
            let old_height = self.state.height();
            self.learn_decided(blocks, proof);
            // Ask for more blocks only if this batch was full and extended the local chain. Without
            // the second condition, a replica whose chain has diverged would fetch the same batch
            // forever.
            let height = self.state.height();
            if blocks.len() as u64 >= CATCH_UP_BLOCKS_MAX && height > old_height {
                self.send(from, Message::Fetch { height: height + 1 });
            }
        }

        self.retry_pending_decision();
        if let Some(entry) = entry {
            self.enter_with_proof(entry.clone());
        }
    }

    /// Returns whether `proof` is a valid commit certificate for the last of `blocks`.
    fn proves_last_block(&self, proof: &Certificate, blocks: &[Arc<Block>]) -> bool {
        proof.phase == Phase::Commit
            && blocks.last().is_some_and(|last| last.id() == proof.block.id())
            && proof.is_proven(self.hotstuff.nodes, self.quorum())
    }

    /// Executes the blocks that this replica has not decided yet, provided that they all extend its
    /// chain.
    fn learn_decided(&mut self, blocks: &[Arc<Block>], proof: &Arc<Certificate>) {
        let height = self.state.height();
        let new_blocks: Vec<&Arc<Block>> =
            blocks.iter().filter(|block| block.height() > height).collect();
        let mut parent = self.state.tip();
        for (block, expected_height) in new_blocks.iter().zip(height + 1..) {
            if block.parent() != parent || block.height() != expected_height {
                return;
            }
            parent = block.id();
        }

        for block in new_blocks {
            let proof = (block.id() == proof.block.id()).then(|| Arc::clone(proof));
            self.execute(DecidedBlock { block: Arc::clone(block), proof });
        }
        self.prune_decided();
    }

    /// Retries a decision that was postponed because ancestors of the commit certificate's block
    /// were missing. If some are still missing, the decision stays pending.
    fn retry_pending_decision(&mut self) {
        let Some(certificate) = self.state.waiting.take() else { return };
        if certificate.block.height() <= self.state.height() {
            return;
        }
        if self.state.path(&certificate.block).is_some() {
            self.decide(self.state.me, &certificate);
        } else {
            self.state.waiting = Some(certificate);
        }
    }
}
