//! SWIM: group membership and failure detection with a constant load per member.
//!
//! Follows Das, Gupta and Motivala, "SWIM: scalable weakly-consistent infection-style process group
//! membership protocol", DSN 2002: random probes, indirect probes, suspicion with incarnation
//! numbers, and updates piggybacked on probes. Non-goals: joins by new members (all members are
//! known from the start), and data storage. Add a new rule to the matching file below.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages and membership updates |
//! | `state.rs` | membership view, gossip queue and probe order |
//! | `probing.rs` | protocol periods, probes and acks |
//! | `membership_updates.rs` | precedence and dissemination of updates |
//! | `rejoining.rs` | what a restarted member is told, and its probe numbers |
//! | `byzantine.rs` | message forgery and bit flips |
//! | `diagram.rs` | the table of what each member believes |
//! | `status_report.rs` | status reports for the UI |
//!
//! # Two components
//!
//! A *failure detector* finds failed members, and *dissemination* informs the others. With
//! all-to-all heartbeats, each member's load grows with the group. In SWIM, each member probes one
//! peer per period and piggybacks its updates on the probes.
//!
//! # Probing
//!
//! Once per period, a member pings a peer. If the ack times out, it asks `helpers` other members to
//! ping that peer too, so that one bad link or lost message does not cause a false suspicion. If no
//! ack arrives by the end of the period, the probe fails. Some member probes a crashed one within
//! e/(e-1) periods on average, regardless of the group size.
//!
//! Targets are chosen at random or, with `round_robin`, from a list that is reshuffled after each
//! pass. Round robin probes every peer within two passes, whereas random selection gives no bound.
//!
//! # Suspicion
//!
//! A slow member should not be declared dead at once. A member that fails a probe is first
//! *suspected*, and the suspicion is gossiped. The suspect refutes it by announcing that it is
//! alive with a higher *incarnation* number, which only it may increment. If no refutation arrives
//! within the suspicion timeout, it is declared dead. A claim with a higher incarnation overrides
//! one with a lower incarnation. For equal incarnations, suspect overrides alive, and dead
//! overrides both.
//!
//! A partition may drop all gossip about a suspect until the senders reach their retransmission
//! limit. As an extension to the paper, every member therefore pings its suspects in the last
//! periods of the timeout. The ping carries the suspicion, and the ack carries the refutation.
//!
//! In the paper, death is final and a returning member joins under a new name. Names are fixed
//! here, so a restarted or wrongly evicted member can refute its death with a higher incarnation.
//! Dead members are pinged occasionally so that they learn of their status (`reconnect`). A member
//! repeats its refutation if a peer turns out to have missed it, and a restarted member is told of
//! earlier failures. That takes the place of the exchange of full state in the `memberlist`
//! library.
//!
//! # Dissemination
//!
//! Each ping and ack carries a few updates, least gossiped first. Each update is sent λ·log n
//! times, which reaches every member with high probability.
//!
//! # Limitations
//!
//! A live member that is paused for longer than the suspicion timeout is declared dead. Suspicion
//! makes this rarer but cannot prevent it. Members also trust all gossip, so a Byzantine member can
//! evict any other by declaring it dead with an incarnation too high to refute. With
//! `incarnation_signatures`, an incarnation is valid only with its member's signature, and a
//! second-hand death is treated as a suspicion.

mod byzantine;
mod diagram;
mod facts;
mod membership_updates;
mod message;
mod probing;
mod rejoining;
mod state;
mod status_report;
#[cfg(test)]
mod tests;

pub use message::Health;
pub(crate) use message::{ACK, Message, PING, PING_REQUEST};
use probing::Step;
use serde::{Deserialize, Serialize};
pub(crate) use state::{Delta, Stable, State};

use faultlab_sim::{
    Address, ByzantineSigner, Event, Flip, MessageSummary, NodeStatus, Outbox, Protocol, Report,
    Span, Terminology, TimerKind,
};

use super::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec};

/// Maximum number of updates piggybacked on one message, except on an ack to a restarted member.
pub(crate) const NEWS_MAX: usize = 6;
/// Mean number of protocol periods between pings to members that were declared dead. Such a member
/// may in fact be alive.
pub(crate) const RECONNECT_PERIODS: u64 = 4;
/// Number of protocol periods, at the end of a suspicion timeout, during which the suspected member
/// is pinged. The pings give it a last chance to refute the suspicion.
pub(crate) const LAST_PERIODS: u64 = 3;

/// Configuration of a SWIM group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct SwimSpec {
    /// Protocol period: the interval between a member's probes. At least three times
    /// `ping_timeout`.
    pub period: Span,
    /// How long a direct ping waits for its ack before indirect probes start; about one round trip.
    pub ping_timeout: Span,
    /// Number of members asked to probe indirectly, 0 to 20.
    pub helpers: u16,
    /// Whether an unresponsive member is suspected before it is declared dead.
    pub suspicion: bool,
    /// Multiplier for the suspicion timeout, 1 to 100. With n members, the timeout is
    /// `suspicion_rounds` × log2(n) protocol periods.
    pub suspicion_rounds: u16,
    /// Gossip multiplier λ, 1 to 20. Each update is sent λ × log2(n) times.
    pub lambda: u16,
    /// Whether probe targets come from a shuffled list instead of being picked at random.
    pub round_robin: bool,
    /// Whether dead members are pinged occasionally, so that a live one can refute its death.
    pub reconnect: bool,
    /// Whether all members start their periods at the same time instead of at random offsets.
    pub synchronous: bool,
    /// Whether to defend against forged membership updates. If set, an incarnation number must be
    /// signed by the member that it belongs to. Also, a death reported by another member counts
    /// only as a suspicion.
    pub incarnation_signatures: bool,
}

impl Default for SwimSpec {
    fn default() -> SwimSpec {
        SwimSpec {
            period: Span::millis(200),
            ping_timeout: Span::millis(50),
            helpers: 3,
            suspicion: true,
            suspicion_rounds: 3,
            lambda: 3,
            round_robin: true,
            reconnect: true,
            synchronous: false,
            incarnation_signatures: false,
        }
    }
}

impl SwimSpec {
    /// Validates the settings. A protocol period must be long enough for a direct probe followed by
    /// an indirect one.
    ///
    /// # Errors
    /// Fails if a setting is out of range, or `period` is less than three times `ping_timeout`.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        super::check_timer("period", self.period)?;
        super::check_timer("ping_timeout", self.ping_timeout)?;
        super::check_range("helpers", u64::from(self.helpers), 0..=20)?;
        super::check_range("suspicion_rounds", u64::from(self.suspicion_rounds), 1..=100)?;
        super::check_range("lambda", u64::from(self.lambda), 1..=20)?;
        // A direct probe takes one round trip, and an indirect probe takes two more.
        if self.period.0 >= self.ping_timeout.0 * 3 {
            return Ok(());
        }
        let message = format!("the period `{}` is too short for an indirect probe", self.period);
        let expected = format!("at least three times the ping timeout, {}", self.ping_timeout);
        Err(InvalidSetting { field: "period", message, expected })
    }
}

/// SWIM's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "swim",
    display_name: "SWIM",
    aliases: &["membership"],
    title: "group membership and failure detection by random probes and gossip",
    tolerates: "crashes and lost messages; slow members and bad links, as long as they respond within \
            the suspicion timeout",
    fails_under: "a live member that is paused or partitioned for longer than that is declared dead; a \
             Byzantine member can evict any other with a forged incarnation number",
    introduction: "Each node pings a random peer. A peer that responds neither directly nor indirectly \
               is suspected, and then declared dead.",
    how_it_works: "In each period a member pings one peer, and if no ack arrives it asks \
                   other members to ping that peer indirectly. A peer that still does not \
                   respond is suspected, and is declared dead unless it refutes the suspicion \
                   in time with a higher incarnation number. Membership updates are \
                   piggybacked on pings and acks.",
    terminology: Terminology { epoch: "incarnation", ..Terminology::NONE },
    source: "Das, Gupta and Motivala, DSN 2002",
    nodes: 1..=1_000,
    byzantine_behaviours: [
        "to each peer, a false suspicion of its neighbour",
        "that the next member is dead, with an incarnation number too high to refute",
        "that it knows of no failure",
    ],
    properties: &["false suspicion", "accuracy", "completeness"],
    messages: &[&PING, &PING_REQUEST, &ACK],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Swim(SwimSpec::default()),
};

/// A SWIM group, with members numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Swim {
    /// Number of members, at least 1.
    pub nodes: u16,
    pub spec: SwimSpec,
}

/// A member's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// End the current probe and start the next protocol period.
    Period,
    /// The ack to a direct ping did not arrive in time.
    Ack,
}

impl Swim {
    /// Creates a group of `nodes` members.
    pub fn new(nodes: u16, spec: SwimSpec) -> Swim {
        assert!(nodes > 0, "a group has at least one member");
        Swim { nodes, spec }
    }

    /// Returns log2 of the group size, rounded up, and at least 1.
    pub fn log(&self) -> u64 {
        u64::from((self.nodes - 1).checked_ilog2().map_or(1, |log| log + 1))
    }

    /// Returns the suspicion timeout, in periods.
    pub fn suspicion_timeout(&self) -> u64 {
        u64::from(self.spec.suspicion_rounds) * self.log()
    }

    /// Returns how many times each update is gossiped.
    pub(crate) fn tellings(&self) -> u16 {
        self.spec.lambda * self.log() as u16
    }
}

impl Protocol for Swim {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Swim>) -> State {
        let me = me.node().expect("only members of the group run the protocol");
        let mut state = State::new(me);
        Step::new(self, &mut state, out).boot(disk);
        state
    }

    fn step(&self, state: &mut State, event: Event<Swim>, out: &mut Outbox<Swim>) {
        Step::new(self, state, out).handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        stable.incarnation = delta.incarnation;
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        state.broken_invariant()
    }

    fn glance(&self, state: &State) -> NodeStatus {
        self.status_summary(state)
    }

    fn report(&self, state: &State, _rows: usize) -> Report {
        self.full_report(state)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Period => TimerKind { name: "period", awaits: true },
            Timer::Ack => TimerKind { name: "ack timeout", awaits: true },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("suspicion", &mut spec.suspicion),
            ("round_robin", &mut spec.round_robin),
            ("reconnect", &mut spec.reconnect),
            ("incarnation_signatures", &mut spec.incarnation_signatures),
        ]
    }

    fn forge(
        &self,
        state: &State,
        msg: &Message,
        to: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        byzantine::forge(self, state, msg, to, signer)
    }

    fn flip(what: Flip<'_, Swim>, bit: u64) -> bool {
        byzantine::flip_bit(what, bit)
    }
}
