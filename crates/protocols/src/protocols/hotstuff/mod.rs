//! `HotStuff`: leader-based BFT consensus on a chain of blocks, with linear message complexity.
//!
//! This is basic `HotStuff` from Yin, Malkhi, Reiter, Golan Gueta and Abraham, "BFT consensus with
//! linearity and responsiveness", PODC 2019 (algorithms 1 and 2), with round-robin leaders and a
//! custom pacemaker. Non-goals: the chained variant, which starts a view in every phase; threshold
//! signatures, which make a certificate as small as a vote (here it is a set of votes); and
//! reconfiguration.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `state.rs` | replica state |
//! | `event_handlers.rs` | event dispatch and execution of decided blocks |
//! | `phases.rs` | algorithm 2: leader and replica rules |
//! | `pacemaker.rs` | view timeouts and retransmission |
//! | `view_entry.rs` | entering a later view on proof that it has begun |
//! | `catch_up.rs` | fetching decided blocks from peers |
//! | `byzantine.rs` | message forgery and bit flips |
//! | `invariants.rs` | internal invariants, for tests |
//! | `status_report.rs`, `diagram.rs` | status reports and diagrams for the UI |
//! | `facts.rs` | what the rest of the program may know about `HotStuff` |
//!
//! # The problem
//!
//! As in PBFT and Tendermint, `n ≥ 3f + 1` replicas agree on one chain although `f` of them are
//! Byzantine. Those protocols broadcast every vote, which costs `n²` messages per phase. In
//! `HotStuff`, votes go to the leader, which combines `n - f` of them into a certificate and
//! broadcasts it. This costs `2n` messages per phase and one extra message delay.
//!
//! # A view
//!
//! 1. **Prepare**: the leader collects the highest prepared block of `n - f` replicas, picks the
//!    highest certificate among them, and proposes a block that extends its block. A replica votes
//!    if the proposal is safe.
//! 2. **Pre-commit**: the votes form a `prepareQC`. A replica that receives it stores it and votes.
//! 3. **Commit**: these votes form a `precommitQC`. A replica that receives it *locks* on the block
//!    and votes.
//! 4. **Decide**: these votes form a `commitQC`. A replica that receives it executes the block and
//!    its ancestors, and replies to the clients.
//!
//! # Safety
//!
//! Within a view, two conflicting certificates for the same phase would require an honest replica
//! to vote twice. Across views, `n - f` replicas are locked on any decided block, and a locked
//! replica votes only for a proposal that extends its locked block or has a certificate newer than
//! the lock (`safeNode`). A block that conflicts with a decided one cannot have such a certificate,
//! because the first one would need votes from locked replicas.
//!
//! # Why three phases
//!
//! The second condition of `safeNode` prevents a lock from blocking progress. It relies on the
//! extra phase: if a replica is locked, then `n - f` replicas have the block's `prepareQC`, so any
//! `n - f` that report to a new leader include one of them. The leader therefore does not have to
//! wait for the slowest replica, and proceeds at network speed (responsiveness). With two phases it
//! would have to wait for the maximum delay, as Tendermint does.
//!
//! # Messages
//!
//! Without faults, a block takes `8(n - 1)` messages: prepare, pre-commit, commit and decide, a
//! vote for each of the first three, and a new-view message to the next leader. A request takes
//! nine message delays: the request, seven within the view, and the reply. The client sends to
//! every replica and accepts a result after `f + 1` matching replies.

mod byzantine;
mod catch_up;
mod diagram;
mod event_handlers;
pub(crate) mod facts;
mod invariants;
mod message;
mod pacemaker;
mod phases;
mod state;
mod status_report;
#[cfg(test)]
mod tests;
mod view_entry;

use event_handlers::Step;
pub(crate) use message::{
    COMMIT, COMMIT_VOTE, DECIDE, DECIDED, FETCH, GARBLED, Message, NEW_VIEW, PRE_COMMIT,
    PRE_COMMIT_VOTE, PREPARE, PREPARE_VOTE, TIMEOUT,
};
use serde::{Deserialize, Serialize};
pub use state::State;
pub(crate) use state::{Delta, Stable};

use faultlab_sim::{
    Address, ByzantineSigner, Enumerable, Event, Flip, MessageSummary, NodeStatus, Outbox,
    Protocol, ProtocolEvent, Recipients, Report, RequestRouting, Role, Span, Terminology,
    TimerKind, WriteId,
};

use super::common::blocks_and_mempool::faults_tolerated;
use super::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec};
use crate::protocols::common::leader_rotation;

/// Maximum number of times that the view timeout doubles. It doubles after every `f + 1`
/// consecutive failed views: one of those views had an honest leader, so the timeout may be too
/// short.
pub(crate) const PATIENCE_DOUBLINGS_MAX: u32 = 6;

/// Configuration of the `HotStuff` protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HotStuffSpec {
    /// How long a replica waits for a view to reach a decision, which takes eight message delays.
    /// The wait doubles after every `f + 1` consecutive failed views, and returns to this value
    /// after a successful one.
    pub timeout: Span,
}

impl Default for HotStuffSpec {
    fn default() -> HotStuffSpec {
        HotStuffSpec { timeout: Span::millis(200) }
    }
}

impl HotStuffSpec {
    /// Validates the settings.
    ///
    /// # Errors
    /// Fails if `timeout` is out of range.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        super::check_timer("timeout", self.timeout)
    }
}

/// Catalogue entry for `HotStuff`: its description, fault tolerance and checked properties.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "hotstuff",
    display_name: "HotStuff",
    aliases: &[],
    title: "leader-based BFT consensus on a chain of blocks, with linear message cost",
    tolerates: "fewer than a third of replicas Byzantine, crashed or amnesiac; loss, delays and \
            partitions, as long as the network is eventually synchronous",
    fails_under: "if a third or more equivocate or lose their votes, conflicting blocks can commit; if \
             a third or more are silent, the chain halts",
    introduction: "In each view a leader proposes a block and collects a quorum of votes in three \
               phases, which commits it.",
    how_it_works: "In each view a leader proposes a block and collects votes in three phases: \
                   prepare, pre-commit and commit. It combines each quorum of votes into a \
                   certificate and broadcasts that, so the number of messages grows linearly \
                   with the number of replicas. If a view times out, replicas move to the \
                   next leader and send it their highest certificate.",
    terminology: Terminology {
        epoch: "view",
        length: "log",
        decided: "committed",
        entry: "height",
        roles: &[(Role::Proposer, "leader")],
        ..Terminology::NONE
    },
    source: "Yin, Malkhi, Reiter, Golan Gueta and Abraham, HotStuff: BFT consensus with linearity \
             and responsiveness, PODC 2019",
    nodes: 4..=100,
    byzantine_behaviours: [
        "conflicting proposals; votes for a block that was never proposed",
        "as leader, requests that were already executed; otherwise votes as with `Contrary`",
        "that it knows of no prepared or committed block",
    ],
    properties: &[
        "agreement",
        "validity",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[
        &NEW_VIEW,
        &PREPARE,
        &PREPARE_VOTE,
        &PRE_COMMIT,
        &PRE_COMMIT_VOTE,
        &COMMIT,
        &COMMIT_VOTE,
        &DECIDE,
        &TIMEOUT,
        &FETCH,
        &DECIDED,
        &GARBLED,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::HotStuff(HotStuffSpec::default()),
};

/// The `HotStuff` protocol, running on replicas numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HotStuff {
    /// Number of replicas, at least one.
    pub nodes: u16,
    pub spec: HotStuffSpec,
}

/// A replica's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// The current view has timed out.
    View,
    /// Time to retransmit the replica's last messages for the current view, in case they were lost.
    Retry,
}

impl HotStuff {
    pub fn new(nodes: u16, spec: HotStuffSpec) -> HotStuff {
        assert!(nodes > 0, "a cluster has at least one node");
        HotStuff { nodes, spec }
    }

    /// Returns the leader of a view. Leadership rotates round robin.
    pub(crate) fn leader(&self, view: u64) -> u16 {
        leader_rotation::hotstuff_leader(view, self.nodes)
    }
}

impl Protocol for HotStuff {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<HotStuff>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let mut state = State::new(me);
        if let Some(disk) = disk {
            let (entries, is_corrupt) = state.restore(disk);
            out.note(ProtocolEvent::Restored(entries.into()));
            if is_corrupt {
                out.note(ProtocolEvent::Contained { by: "hash chain", from: Address::Node(me) });
            }
        }
        let mut step = Step { hotstuff: self, state: &mut state, out };
        step.report_role();
        step.send_new_view();
        step.update_view_timer();
        state
    }

    fn report_kept_writes(&self, crashed: &State, up_to: WriteId, out: &mut Outbox<Self>) {
        crashed.own_vote.report_kept(up_to, out);
    }

    fn step(&self, state: &mut State, event: Event<HotStuff>, out: &mut Outbox<HotStuff>) {
        Step { hotstuff: self, state, out }.handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        delta.persist(stable);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        let undecided = state.tree.values().flat_map(move |block| block.values_of(key));
        state.store.read(key).into_iter().chain(undecided)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        let decided = stable.chain.iter().rev().map(|decided| &decided.block);
        stable.branch.iter().chain(decided).flat_map(move |block| block.values_of(key))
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
            Timer::View => TimerKind { name: "view timeout", awaits: true },
            Timer::Retry => TimerKind { name: "retry", awaits: true },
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

    fn flip(target: Flip<'_, HotStuff>, bit: u64) -> bool {
        byzantine::flip_bit(target, bit)
    }
}

impl Enumerable for HotStuff {}
