//! Gossip: a fully replicated store whose updates spread by rumour mongering and anti-entropy.
//!
//! This follows Demers et al., "Epidemic algorithms for replicated database maintenance", PODC
//! 1987, including the variants in its tables and death certificates. Section numbers refer to that
//! paper. Non-goals: direct mail (§1.2), dormant death certificates (§2.1), spatial distributions
//! (§3), and consensus: there is no leader, no quorum, and no ordering other than by version. To
//! add a variant, add a setting to `GossipSpec` and its rule to the relevant file.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages |
//! | `state.rs` | node state: items, rumours, death certificates |
//! | `event_handlers.rs` | shared logic: versions, merging, client requests |
//! | `rumour.rs` | rumour mongering: spreading rumours and losing interest |
//! | `anti_entropy.rs` | comparing whole stores |
//! | `byzantine.rs` | message forgery and bit flips |
//! | `corruption.rs` | which nodes hold a corrupt copy of an update |
//! | `shown_update.rs` | which update the charts are about |
//! | `diagram.rs` | the chart of an update's spread |
//! | `corruption_diagram.rs` | the chart of a corrupt value's spread |
//! | `status_report.rs` | status summary and inspector report |
//!
//! # The problem
//!
//! The replicas of a store must converge, although any node accepts writes and no node knows which
//! others are up. Each update has a version: the timestamp and ID of the node that accepted it.
//! Every node keeps the highest version of each key, regardless of arrival order. Convergence
//! therefore only requires that every update reaches every node.
//!
//! # Spreading updates
//!
//! *Anti-entropy* (§1.3): each node periodically picks a random peer, and the two compare their
//! stores and resolve all differences. As long as nodes can occasionally reach each other, every
//! update is certain to reach every node eventually. It is expensive, because it compares
//! everything.
//!
//! *Rumour mongering* (§1.4): a node treats a new update as a hot rumour and sends it to random
//! peers, until too many of them already know it. This is cheap and fast, but can stop before
//! reaching every node. For all push variants, the fraction of nodes missed (the residue `s`) falls
//! with the number of messages per node (the traffic `m`), approximately as `s = e^-m`.
//!
//! The two are combined: rumours for speed, and infrequent anti-entropy as a backup (§1.5).
//!
//! # Rumour variants
//!
//! The `rumour` setting selects the direction: *push* sends hot rumours, *pull* requests them, and
//! push-pull does both. Two more settings control when a node loses interest. With *feedback*, only
//! recipients that already knew the rumour count; *blind*, every send counts. With a *counter*, the
//! node stops after `k` of these; with a *coin*, it stops after each with probability 1/k.
//!
//! The results depend on the definition of "already knew". The paper's tables are reproduced
//! exactly if all nodes act in synchronous cycles, a node reports a rumour as new throughout the
//! cycle in which it first receives it, and a useful send resets the counter. If a node instead
//! reports a rumour as known immediately, and the counter is never reset, the results match the
//! paper's differential equation, `s = e^-(k+1)(1-s)`. The `synchronous` and `reset` settings
//! choose between these.
//!
//! # Deletes
//!
//! Simply removing an item does not work, because anti-entropy restores it from any node that still
//! has it. A delete is therefore an update, called a *death certificate* (tombstone), which spreads
//! like any other and wins by version (§2). It cannot be kept forever, and if it expires while a
//! stale replica still has the item, the item is resurrected.
//!
//! # Faults that are not tolerated
//!
//! Updates are not validated by default. A forged or corrupted update spreads as fast as a real
//! one, and the higher version wins. With the `update_signatures` switch, each update carries the
//! client's signature, and nodes drop updates that do not match it.
//!
//! A write is acknowledged once a single node has it on disk. If that node stops permanently or
//! loses its disk before it has passed the write on, the write is lost. And a node whose clock is
//! ahead by more than `certificate_life` discards every death certificate at once.

mod anti_entropy;
mod byzantine;
pub mod corruption;
mod corruption_diagram;
mod diagram;
mod event_handlers;
mod facts;
mod message;
mod rumour;
mod shown_update;
mod state;
mod status_report;
#[cfg(test)]
mod tests;

use event_handlers::Step;
pub(crate) use message::{ASK, COMPARE, FEEDBACK, Message, RUMOURS, UPDATES};
use serde::{Deserialize, Serialize};
pub(crate) use state::{Delta, Stable, State};

use faultlab_sim::{
    Address, ByzantineSigner, Event, Flip, MessageSummary, NodeStatus, Outbox, Protocol,
    ProtocolEvent, Report, Role, Span, Terminology, TimerKind,
};

use super::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec};

/// Maximum number of updates in one message.
pub(crate) const UPDATES_MAX: usize = 64;
/// Maximum number of keys in one digest. A larger store is compared one key range at a time.
pub const LINES_MAX: usize = 128;
/// Maximum number of rumours that a node actively spreads at once. Further updates spread only by
/// anti-entropy.
pub(crate) const HOT_MAX: usize = 256;
/// Maximum retention time for a death certificate: one hour, the length of the longest run.
pub(crate) const CERTIFICATE_MAX: Span = Span::secs(3_600);

/// The direction in which updates are exchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename = "Way")]
pub enum ExchangeDirection {
    /// The initiator sends its updates.
    Push,
    /// The initiator requests the peer's updates.
    Pull,
    /// The initiator both sends and requests updates.
    PushPull,
}

impl ExchangeDirection {
    /// Returns whether the initiator sends updates.
    pub(crate) const fn pushes(self) -> bool {
        matches!(self, ExchangeDirection::Push | ExchangeDirection::PushPull)
    }

    /// Returns whether the initiator requests updates.
    pub(crate) const fn pulls(self) -> bool {
        matches!(self, ExchangeDirection::Pull | ExchangeDirection::PushPull)
    }

    /// Returns the direction's display name, such as `push-pull`.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            ExchangeDirection::Push => "push",
            ExchangeDirection::Pull => "pull",
            ExchangeDirection::PushPull => "push-pull",
        }
    }
}

/// Configuration of the gossip protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct GossipSpec {
    /// Whether rumour mongering is enabled (§1.4).
    pub rumours: bool,
    /// The direction in which rumours spread.
    pub rumour: ExchangeDirection,
    /// Whether recipients tell the sender if they already knew a rumour. With feedback, only a send
    /// to such a recipient counts as redundant; without it, every send does. A node stops spreading
    /// a rumour after about `k` redundant sends.
    pub feedback: bool,
    /// How a node decides to stop spreading a rumour. If true, it stops after exactly `k` redundant
    /// sends (sends that told the recipient nothing new). If false, it stops after each redundant
    /// send with probability 1/k.
    pub counter: bool,
    /// Number of redundant sends after which a node stops spreading a rumour, from 1 to 100. The
    /// number is exact if `counter` is on, and an average otherwise.
    pub k: u16,
    /// Interval at which a node sends or requests rumours.
    pub period: Span,
    /// Whether a rumour's count of redundant sends is reset when a recipient finds the rumour new.
    pub reset: bool,
    /// Whether anti-entropy is enabled (§1.3).
    pub anti_entropy: bool,
    /// The direction of anti-entropy exchanges.
    pub exchange: ExchangeDirection,
    /// Interval at which a node starts an anti-entropy exchange.
    pub exchange_period: Span,
    /// Whether all nodes gossip at the same moments, in rounds, as the tables in Demers et al.
    /// assume. A node then treats a peer's update as known only from the round after its arrival.
    /// If false, each node's timers start at a random offset.
    pub synchronous: bool,
    /// Whether a delete leaves a death certificate, or tombstone (§2).
    #[serde(alias = "tombstones")]
    pub death_certificates: bool,
    /// Retention time for death certificates.
    #[serde(rename = "certificate_life")]
    pub tombstone_ttl: Span,
    /// Whether updates carry the requesting client's signature.
    pub update_signatures: bool,
}

impl Default for GossipSpec {
    fn default() -> GossipSpec {
        GossipSpec {
            rumours: true,
            rumour: ExchangeDirection::Push,
            feedback: true,
            counter: true,
            k: 2,
            period: Span::millis(100),
            reset: true,
            anti_entropy: true,
            exchange: ExchangeDirection::PushPull,
            exchange_period: Span::millis(500),
            synchronous: false,
            death_certificates: true,
            tombstone_ttl: Span::secs(300),
            update_signatures: false,
        }
    }
}

impl GossipSpec {
    /// Validates the settings.
    ///
    /// # Errors
    /// Fails if a setting is out of range.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        super::check_range("k", u64::from(self.k), 1..=100)?;
        super::check_timer("period", self.period)?;
        super::check_timer("exchange_period", self.exchange_period)?;
        let retention = self.tombstone_ttl;
        if (super::TIMER_MIN..=CERTIFICATE_MAX).contains(&retention) {
            return Ok(());
        }
        let message = format!("`{retention}` is out of range");
        let expected = format!("a duration from {} to {CERTIFICATE_MAX}", super::TIMER_MIN);
        Err(InvalidSetting { field: "certificate_life", message, expected })
    }
}

/// The gossip protocol's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "gossip",
    display_name: "gossip",
    aliases: &["epidemic", "anti-entropy"],
    title: "eventually consistent replication by rumour mongering and anti-entropy",
    tolerates: "crashes, omissions, delays and temporary partitions: with anti-entropy, every \
            reachable node eventually receives every update",
    fails_under: "rumours alone miss some nodes; a permanent partition leaves the sides divergent; a \
             forged update with a higher version wins everywhere; without tombstones, deleted \
             items are resurrected",
    introduction: "A client writes to any node. Nodes forward new updates to random peers until every \
               node has them.",
    how_it_works: "Any node accepts a write and spreads it to random peers as a rumour, until \
                   enough of them turn out to have it already. In the background, pairs of \
                   nodes compare their stores (anti-entropy) to deliver the updates that \
                   rumours missed. The newest version wins, and deletes spread as tombstones.",
    terminology: Terminology::NONE,
    source: "Demers, Greene, Hauser, Irish, Larson, Shenker, Sturgis, Swinehart and Terry, \
             PODC 1987",
    nodes: 1..=1_000,
    byzantine_behaviours: [
        "a forged delete with a winning version",
        "a fabricated value with a winning version",
        "that it has no updates, and already had the sender's",
    ],
    properties: &[
        "integrity",
        "resurrection",
        "durable",
        "available",
        "on time",
        "eventual delivery",
    ],
    messages: &[&RUMOURS, &ASK, &FEEDBACK, &COMPARE, &UPDATES],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Gossip(GossipSpec::default()),
};

/// The gossip protocol, running on nodes numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Gossip {
    /// Number of nodes, at least one.
    pub nodes: u16,
    pub spec: GossipSpec,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Time to send rumours to a random peer, or to request them from it.
    Rumour,
    /// Start an anti-entropy exchange.
    Exchange,
}

impl Gossip {
    pub fn new(nodes: u16, spec: GossipSpec) -> Gossip {
        assert!(nodes > 0, "a group has at least one node");
        Gossip { nodes, spec }
    }
}

impl Protocol for Gossip {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Gossip>) -> State {
        let me = me.node().expect("only members of the group run the protocol");
        // Draw a random offset for this node's timers, so that the nodes gossip at different
        // moments. Each timer uses the offset modulo its own period.
        let longest_period = self.spec.period.max(self.spec.exchange_period).0;
        let phase = if self.spec.synchronous { 0 } else { out.draw(&(0..=longest_period - 1)) };
        let mut state = State::new(me, phase, disk.cloned().unwrap_or_default());

        if disk.is_some() {
            // This is a restart. Tell the correctness checks (oracles) which items were on disk.
            out.note(ProtocolEvent::Found(
                state.items.iter().map(|(key, item)| item.stored_version(*key)).collect(),
            ));
        }
        out.note(ProtocolEvent::Role { role: Role::Listener, epoch: 0 });

        let mut step = Step::new(self, &mut state, out);
        step.arm_exchange();
        step.arm_rumour();
        state
    }

    fn step(&self, state: &mut State, event: Event<Gossip>, out: &mut Outbox<Gossip>) {
        Step::new(self, state, out).handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        delta.persist(stable);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        state.items.get(&key).map(|item| item.claim.value).into_iter()
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.items.get(&key).map(|item| item.claim.value).into_iter()
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        state.broken_invariant()
    }

    fn glance(&self, state: &State) -> NodeStatus {
        Gossip::node_status(state)
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        self.node_report(state, rows)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Rumour => TimerKind { name: "rumour", awaits: false },
            Timer::Exchange => TimerKind { name: "exchange", awaits: false },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("rumours", &mut spec.rumours),
            ("feedback", &mut spec.feedback),
            ("counter", &mut spec.counter),
            ("anti_entropy", &mut spec.anti_entropy),
            ("death_certificates", &mut spec.death_certificates),
            ("update_signatures", &mut spec.update_signatures),
        ]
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

    fn flip(what: Flip<'_, Gossip>, bit: u64) -> bool {
        byzantine::flip_bit(what, bit)
    }
}
