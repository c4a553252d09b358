//! Tendermint: Byzantine fault-tolerant consensus on a chain of blocks, with two votes per round.
//!
//! Implements algorithm 1 of Buchman, Kwon and Milosevic, "The latest gossip on BFT
//! consensus", 2018. Line numbers in comments refer to that algorithm. Evidence against misbehaving
//! validators follows the description of fork accountability in `CometBFT`.
//!
//! Non-goals: stake (each validator has one vote), validator set changes, block timestamps, light
//! clients, and waiting for late votes after a decision.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `received_votes.rs`, `state.rs` | received proposals and votes; volatile and durable state |
//! | `event_handlers.rs` | event handling |
//! | `consensus_rules.rs` | algorithm 1 |
//! | `catch_up.rs` | recovery from lost messages |
//! | `recovery.rs` | persisting votes before sending them, and recovery from a restart |
//! | `evidence.rs` | proof of misbehavior |
//! | `byzantine.rs` | Byzantine behavior and bit flips |
//! | `invariants.rs` | internal invariants, for tests |
//! | `status_report.rs`, `diagram.rs` | status reports and diagrams for the UI |
//! | `facts.rs` | what the rest of the program may know about Tendermint |
//!
//! # The problem
//!
//! As in any replicated log, validators must decide the same blocks in the same order. Up to `f` of
//! `n ≥ 3f + 1` may be Byzantine: they may equivocate, stay silent or vote against their locks.
//! Signatures cannot be forged, and hashes do not collide. The network is partially synchronous:
//! after some unknown time, messages arrive within an unknown bound.
//!
//! # A round
//!
//! Heights are decided in sequence, each in one or more rounds. The role of proposer rotates with
//! each round. A validator *prevotes* the proposed block if it is acceptable, and nil otherwise. It
//! *precommits* the block if more than two thirds prevote it, and nil otherwise. It decides once
//! more than two thirds precommit the block. Any two such quorums share more than `f` validators,
//! including an honest one that votes only once per step, so a round can decide at most one block.
//!
//! # Locks
//!
//! Safety across rounds relies on locks. A validator that precommits a block locks it (line 38). It
//! then prevotes no other block (line 23) unless it sees a quorum of prevotes for that block from
//! the round of its lock or later (lines 28 and 29). Once a block is decided, more than two thirds
//! are locked on it, so no other block can gain a quorum.
//!
//! To keep locks from stalling the chain forever, a validator also remembers the last block for
//! which it saw a quorum of prevotes, whether or not it locked it (`validValue`, lines 42 and 43).
//! As proposer, it proposes that block and cites the quorum's round. There is no separate
//! view-change protocol: a new proposer does not need to collect the other validators' locks.
//!
//! # Timeouts
//!
//! Three timers bound the waits for a proposal, for a prevote quorum on one block, and for a
//! precommit quorum on one block. Each grows with the round (`initTimeout + r · delta`), so once
//! the network is synchronous, some round is long enough. A crashed proposer costs two timeouts:
//! with 16 validators and the default settings, `f` crashed proposers in a row cost 2 seconds.
//! Advancing does not require a quorum for nil: a validator skips to a later round once it has
//! messages for it from `f + 1` validators (line 55).
//!
//! There are no empty blocks. If restarts have emptied every mempool, rounds would fail for ever,
//! and the next request would meet very long timeouts. So a validator with nothing to propose waits
//! for a request or a peer's message once `f + 2` rounds have failed.
//!
//! # Messages
//!
//! Without faults, a block takes one proposal to `n − 1` validators and two votes from each of the
//! `n` validators to the `n − 1` others. That is `(n − 1)(2n + 1)` messages, and five message
//! delays from request to response. The client sends its request to every validator, since any may
//! be the proposer, and waits for `f + 1` matching responses.
//!
//! # Limits
//!
//! If a third of the validators are Byzantine or lose their persisted votes, the chain can fork,
//! and the protocol can only identify the culprits (see `evidence.rs`). If a third or more are
//! silent, the chain halts.

mod byzantine;
mod catch_up;
mod consensus_rules;
mod diagram;
mod event_handlers;
mod evidence;
pub(crate) mod facts;
mod invariants;
mod message;
mod received_votes;
mod recovery;
mod state;
mod status_report;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

use event_handlers::Step;
pub(crate) use message::{
    DECISIONS, GARBLED, KNOWN, Message, PRECOMMIT, PREVOTE, PROPOSAL, STATUS, TESTIMONY,
};
use serde::{Deserialize, Serialize};
pub use state::State;
pub(crate) use state::{Delta, Phase, Stable};

use faultlab_sim::{
    Address, ByzantineSigner, Enumerable, Event, Flip, MessageSummary, NodeStatus, Outbox,
    Protocol, ProtocolEvent, Recipients, Report, RequestRouting, Span, Terminology, TimerKind,
    WriteId,
};

use super::common::blocks_and_mempool::faults_tolerated;
use super::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec, TIMER_MAX};
use crate::protocols::common::leader_rotation;

/// Settings of a Tendermint cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TendermintSpec {
    /// How long a validator waits in round 0 for the proposal. It also waits this long for more
    /// prevotes or precommits once a quorum has voted without agreeing (`initTimeout` in the
    /// paper).
    pub timeout: Span,
    /// How much longer the timeout is in each round than in the round before (`timeoutDelta` in the
    /// paper).
    pub delta: Span,
}

impl Default for TendermintSpec {
    fn default() -> TendermintSpec {
        TendermintSpec { timeout: Span::millis(100), delta: Span::millis(50) }
    }
}

impl TendermintSpec {
    /// Validates the settings.
    ///
    /// # Errors
    /// Fails if `timeout` or `delta` is out of range.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        super::check_timer("timeout", self.timeout)?;
        super::check_timer("delta", self.delta)
    }
}

/// Catalogue entry for Tendermint: its description, fault tolerance and checked properties.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "tendermint",
    display_name: "Tendermint",
    aliases: &["cometbft"],
    title: "BFT consensus on a chain of blocks, with two votes per round",
    tolerates: "fewer than a third of validators Byzantine, crashed or amnesiac; loss, delays and \
            partitions, as long as the network is eventually synchronous",
    fails_under: "a third or more that equivocate or lose their votes can fork the chain if messages \
             between correct validators are delayed, though their signatures identify them; if a \
             third or more are silent, the chain halts",
    introduction: "At each height a proposer sends a block, and validators vote on it twice. More than \
               two thirds commit it.",
    how_it_works: "At each height a rotating proposer broadcasts a block, and validators vote \
                   on it twice: prevote, then precommit. A validator locks on a block that \
                   has prevotes from more than two thirds, and commits it when more than two \
                   thirds precommit it. If a round times out, the next proposer tries, and \
                   the locks prevent a conflicting commit.",
    terminology: Terminology {
        epoch: "height",
        length: "log",
        decided: "committed",
        card: "round",
        ..Terminology::NONE
    },
    source: "Buchman, Kwon and Milosevic, The latest gossip on BFT consensus, 2018",
    nodes: 4..=100,
    byzantine_behaviours: [
        "conflicting proposals and votes",
        "votes for a block that does not exist; proposals of requests that were already committed",
        "that it has no lock and knows of no commit: it votes for any proposal",
    ],
    properties: &[
        "proven culprit",
        "accountability",
        "agreement",
        "validity",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[&PROPOSAL, &PREVOTE, &PRECOMMIT, &STATUS, &KNOWN, &DECISIONS, &TESTIMONY, &GARBLED],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Tendermint(TendermintSpec::default()),
};

/// A cluster of Tendermint validators, numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Tendermint {
    /// Number of validators, at least 1.
    pub nodes: u16,
    /// Timeout settings.
    pub spec: TendermintSpec,
}

/// A validator's timers. Each applies to the current round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The round's proposal did not arrive in time (`timeoutPropose` in the paper).
    Propose,
    /// No block received a quorum of prevotes in time (`timeoutPrevote` in the paper).
    Prevote,
    /// No block received a quorum of precommits in time (`timeoutPrecommit` in the paper).
    Precommit,
    /// The height is still undecided, so the validator resends its messages in case they were lost.
    Resend,
}

impl Tendermint {
    /// Creates a cluster of `nodes` validators.
    pub fn new(nodes: u16, spec: TendermintSpec) -> Tendermint {
        assert!(nodes > 0, "a cluster has at least one node");
        Tendermint { nodes, spec }
    }

    /// Returns the proposer of a round, chosen round-robin (`proposer(h, r)`).
    pub(crate) fn proposer(&self, height: u64, round: u64) -> u16 {
        leader_rotation::tendermint_proposer(height, round, self.nodes)
    }

    /// Returns the timeout for a round, as the range that `Outbox::arm` takes.
    fn round_timeout(&self, round: u64) -> RangeInclusive<Span> {
        let increase = self.spec.delta.0.saturating_mul(round);
        let timeout = Span(self.spec.timeout.0.saturating_add(increase)).min(TIMER_MAX);
        timeout..=timeout
    }
}

impl Protocol for Tendermint {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Tendermint>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let mut state = State::new(me);
        if let Some(disk) = disk {
            let (entries, is_corrupt) = state.restore(disk);
            out.note(ProtocolEvent::Restored(entries.into()));
            if is_corrupt {
                out.note(ProtocolEvent::Contained { by: "hash chain", from: Address::Node(me) });
            }

            // Restore the stored votes unless their height has since been decided. They are ahead
            // of the chain if corruption has destroyed decided blocks, and must then be kept so
            // that the validator does not vote again.
            state.voting_state.height = state.height();
            if disk.voting_state.height >= state.height() {
                state.voting_state = disk.voting_state.clone();
            }
        }
        Step { config: self, state: &mut state, out }.recover();
        state
    }

    fn report_kept_writes(&self, crashed: &State, up_to: WriteId, out: &mut Outbox<Self>) {
        crashed.own_vote.report_kept(up_to, out);
    }

    fn step(&self, state: &mut State, event: Event<Tendermint>, out: &mut Outbox<Tendermint>) {
        Step { config: self, state, out }.handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        delta.persist(stable);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        let locked =
            state.voting_state.locked.iter().flat_map(move |(_, block)| block.values_of(key));
        state.store.read(key).into_iter().chain(locked)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        let voted = stable.voting_state.locked.iter().chain(&stable.voting_state.valid);
        let decided = stable.chain.iter().rev().map(|commit| &commit.block);
        voted.map(|(_, block)| block).chain(decided).flat_map(move |block| block.values_of(key))
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        self.first_broken_invariant(state)
    }

    fn glance(&self, state: &State) -> NodeStatus {
        self.node_status(state)
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        self.node_report(state, rows)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Propose => TimerKind { name: "propose timeout", awaits: true },
            Timer::Prevote => TimerKind { name: "prevote timeout", awaits: true },
            Timer::Precommit => TimerKind { name: "precommit timeout", awaits: true },
            Timer::Resend => TimerKind { name: "resend", awaits: true },
        }
    }

    fn request_routing(&self) -> RequestRouting {
        RequestRouting { recipients: Recipients::All, matching: faults_tolerated(self.nodes) + 1 }
    }

    fn forge(
        &self,
        state: &State,
        msg: &Message,
        _to: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        byzantine::forge(state, msg, signer)
    }

    fn flip(target: Flip<'_, Tendermint>, bit: u64) -> bool {
        byzantine::flip_bit(target, bit)
    }
}

impl Enumerable for Tendermint {}
