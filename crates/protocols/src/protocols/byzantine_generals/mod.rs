//! The Byzantine generals algorithms: OM(m) with oral messages and SM(m) with signed messages.
//!
//! Both are from Lamport, Shostak and Pease, "The Byzantine Generals Problem", ACM TOPLAS
//! 4(3), 1982. The bound comes from their "Reaching agreement in the presence of faults", JACM
//! 27(2), 1980. Non-goals: asynchrony (a late message counts as not sent) and a log (each order is
//! an independent instance).
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages |
//! | `received_orders.rs` | the values that a lieutenant received for one order, and its decision |
//! | `event_handlers.rs` | issuing and relaying orders, rounds |
//!
//! # The problem
//!
//! A commander sends an order to n − 1 lieutenants. Traitors, who may include the commander, can
//! send arbitrary messages, and different ones to different recipients. The requirements are:
//!
//! - IC1: all loyal lieutenants obey the same order;
//! - IC2: if the commander is loyal, every loyal lieutenant obeys the order that it sends.
//!
//! There is no solution for three generals and one traitor. A lieutenant that receives "attack"
//! from the commander and "the commander said retreat" from its peer cannot tell which is the
//! traitor, and any rule that it follows fails in some run. In general, m traitors require n > 3m.
//!
//! # Oral messages: OM(m)
//!
//! The algorithm assumes that every message is delivered, that the receiver knows the sender, and
//! that a missing message can be detected, which means that delay is bounded. In OM(0), each
//! lieutenant uses the commander's value. In OM(m), each lieutenant relays the value that it
//! received by acting as the commander of OM(m − 1) for the generals that the message has not
//! passed through. It then takes the majority of its own value and the values that it derived for
//! the other lieutenants. If there is no majority or no message, the result is "retreat".
//!
//! The recursion is unrolled by having each message carry its path: "n4 says that n2 says that the
//! commander says". The message count is (n−1) + (n−1)(n−2) + …, with m + 1 terms: 9 for (n, m) =
//! (4, 1), 156 for (7, 2) and 3,609 for (10, 3).
//!
//! A lieutenant that received nothing relays nothing, and its peers treat the missing report as
//! "retreat".
//!
//! # Signed messages: SM(m)
//!
//! With unforgeable signatures, a traitor cannot misreport the commander's order. For m + 1 rounds,
//! a lieutenant collects the orders signed by the commander, and signs and relays each new one. If
//! it ends with one order, it obeys it. If it ends with two, the commander is a traitor, and every
//! loyal lieutenant also has two. This tolerates any number of traitors at the cost of one round
//! each; m = n − 2 covers every case.
//!
//! # Mapping to the simulation
//!
//! A client's write is an order, and "retreat" means not writing. The commander considers an order
//! obeyed once its rounds end. Lieutenants send no acks, so an isolated commander acknowledges
//! orders that never arrive. A commander whose disk was wiped numbers its orders from 1 again, and
//! the lieutenants mistake them for earlier orders.
//!
//! A restarted lieutenant has missed messages, so it does not take part in any order that it learns
//! of until a full set of rounds has elapsed. It has also forgotten which orders are finished, and
//! a traitor may replay one. So it decides nothing until it receives an order from the commander
//! directly, and then only that order and later ones.

mod diagram;
mod event_handlers;
mod facts;
mod message;
mod received_orders;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use event_handlers::Step;
use faultlab_sim::time::SpanRange;
use faultlab_sim::{
    Address, ByzantineSigner, CallId, Enumerable, Event, Flip, LieKind, LogRow, MessageSummary,
    NodeStatus, Outbox, Protocol, ProtocolEvent, Report, Role, Terminology, TimerKind, WriteId,
};
use faultlab_support::english;
use imbl::OrdMap;
pub(crate) use message::{Message, ORDER, Order, Path, REPORT, SIGNED_ORDER, SIGNED_REPORT};
pub(crate) use received_orders::ReceivedOrders;
use received_orders::{DecidedOrders, Viewpoint, format_order};
use serde::{Deserialize, Serialize};

use super::{Entry, InvalidSetting, ProtocolSpec};

/// Maximum number of orders that a commander has in progress. Further orders are queued.
pub(crate) const OPEN_MAX: usize = 16;
/// Maximum number of queued orders. Further requests are dropped, and their clients retry.
pub(crate) const WAITING_MAX: usize = 1_024;
/// Maximum number of undecided orders that a lieutenant tracks, since traitors can fabricate
/// orders.
pub(crate) const HEARD_MAX: usize = 256;
/// Maximum number of orders that wait for the commander's disk. They are all sent at once when it
/// responds, and each lieutenant must have room for them.
const UNSENT_MAX: usize = HEARD_MAX / 2;
/// Maximum number of sequence numbers in a general's set of finished orders. When the set is full,
/// the oldest is dropped. Every order up to the dropped one then counts as finished, and messages
/// about it are ignored.
pub(crate) const DONE_MAX: usize = 4_096;
/// Number of completed requests that the commander remembers in order to deduplicate retries.
pub(crate) const ANSWERED_MAX: usize = 1_024;
/// Maximum number of messages that agreeing on one order may take. More would make the simulation
/// too slow.
pub(crate) const MESSAGES_MAX: u64 = 200_000;
/// Maximum number of received order values that the UI's node inspector lists for a lieutenant.
const RECEIVED_ROWS_MAX: usize = 9;

/// Configuration of the Byzantine generals protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GeneralsSpec {
    pub commander: Address,
    /// The number of traitors to tolerate, m. Each adds one round. Defaults to the maximum: the
    /// largest m with n > 3m, or n - 2 with signatures.
    pub depth: Option<u16>,
    /// Whether orders are signed, which selects SM(m) instead of OM(m).
    pub signatures: bool,
    /// Duration of one round of message exchange between the generals. Should be more than twice
    /// the network's message delay.
    pub round: SpanRange,
}

impl Default for GeneralsSpec {
    fn default() -> GeneralsSpec {
        GeneralsSpec {
            commander: Address::Node(1),
            depth: None,
            signatures: false,
            round: SpanRange::millis(30, 30),
        }
    }
}

/// Catalogue entry for the Byzantine generals protocol: its description, fault tolerance and
/// checked properties.
pub static ENTRY: Entry = Entry {
    name: "generals",
    display_name: "Byzantine generals",
    aliases: &["byzantine-generals", "om"],
    title: "agreement on a commander's order despite Byzantine generals",
    tolerates: "m traitors among at least 3m + 1 generals; any number with signed orders",
    fails_under: "a third or more traitors; a late message, since a missing order defaults to retreat; \
             a commander that loses its record of orders; a restart of all generals, who keep \
             their orders in memory; with a Byzantine commander, the loyal \
             generals may agree on an order that no client requested",
    introduction: "The commander sends an order and the lieutenants relay it to each other. All loyal \
               lieutenants should then obey the same order.",
    how_it_works: "A commander sends an order to its lieutenants, and any general may be a \
                   traitor (Byzantine). For m rounds the lieutenants relay what they \
                   received, and then each takes the majority value. With unsigned messages, \
                   tolerating m traitors takes 3m + 1 generals; with signed messages, relayed \
                   orders cannot be forged and any number is tolerated.",
    terminology: Terminology {
        length: "orders",
        decided: "obeyed",
        decided_phrase: "decides order #",
        roles: &[(Role::Coordinator, "commander"), (Role::Participant, "lieutenant")],
        ..Terminology::NONE
    },
    source: "Lamport, Shostak and Pease, ACM TOPLAS 4(3), 1982",
    nodes: 2..=16,
    byzantine_behaviours: [
        "retreat instead of the order, and an order instead of retreat",
        "a fabricated order",
        "that it received no order",
    ],
    properties: &[
        "IC1",
        "IC2",
        "validity",
        "integrity",
        "durable",
        "order delivery",
        "available",
        "on time",
        "progress",
    ],
    messages: &[&ORDER, &REPORT, &SIGNED_ORDER, &SIGNED_REPORT],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Generals(GeneralsSpec::default()),
};

impl GeneralsSpec {
    /// Validates the settings for the given number of generals.
    ///
    /// # Errors
    /// Fails if `round`, `commander` or `depth` is out of range.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        super::check_timer_range("round", &self.round)?;
        if self.commander.node().is_none_or(|node| node > nodes) {
            let message = format!("`{}` cannot be the commander", self.commander);
            let expected = format!("a node from n1 to n{nodes}");
            return Err(InvalidSetting { field: "commander", message, expected });
        }
        self.check_depth(nodes)
    }

    fn check_depth(&self, nodes: u16) -> Result<(), InvalidSetting> {
        let depth = self.depth_for(nodes);
        // At most n - 2 relay rounds (`depth`) are useful, because by then an order has passed
        // through every general.
        let useful_max = nodes.saturating_sub(2);
        // Check the message count against `MESSAGES_MAX`, but only for unsigned orders. With
        // signatures the count stays small, because a lieutenant relays at most two orders in
        // total.
        let is_affordable =
            |depth: &u16| self.signatures || messages(nodes, *depth) <= MESSAGES_MAX;
        if depth <= useful_max && is_affordable(&depth) {
            return Ok(());
        }

        let message = format!("a depth of `{depth}` is out of range for {nodes} generals");
        let most = (0..=useful_max).rev().find(is_affordable).unwrap_or(0);
        let expected = if most == useful_max {
            format!("at most {most}: further rounds would have no recipients")
        } else {
            format!("at most {most}: an order may use at most {MESSAGES_MAX} messages")
        };
        Err(InvalidSetting { field: "depth", message, expected })
    }

    /// Returns the number of relay rounds (m in the paper): the configured depth, or else the
    /// number of traitors that `nodes` generals can tolerate.
    pub fn depth_for(&self, nodes: u16) -> u16 {
        let most = if self.signatures { nodes.saturating_sub(2) } else { max_oral_traitors(nodes) };
        self.depth.unwrap_or(most)
    }

    /// Returns the number of traitors tolerated among `nodes` generals.
    pub(crate) fn faults_tolerated(&self, nodes: u16) -> u16 {
        let depth = self.depth_for(nodes);
        if self.signatures { depth } else { depth.min(max_oral_traitors(nodes)) }
    }
}

/// Returns the most traitors that `nodes` generals can tolerate without signatures: the largest m
/// with n > 3m.
const fn max_oral_traitors(nodes: u16) -> u16 {
    nodes.saturating_sub(1) / 3
}

/// Returns the number of messages that the oral-message algorithm sends for one order, with `nodes`
/// generals and `depth` relay rounds.
pub(crate) fn messages(nodes: u16, depth: u16) -> u64 {
    let mut total: u64 = 0;
    let mut in_round: u64 = 1;
    for hops in 0..=depth {
        // An order goes to every general but the commander and the `hops` that relayed it.
        let recipients = u64::from(nodes).saturating_sub(1 + u64::from(hops));
        in_round = in_round.saturating_mul(recipients);
        total = total.saturating_add(in_round);
    }
    total
}

/// The Byzantine generals protocol, running on nodes numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Generals {
    /// Number of generals, including the commander.
    pub nodes: u16,
    pub spec: GeneralsSpec,
}

/// A general's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Fires at the end of each message round for the order with this sequence number.
    Round(u64),
    /// Ends the period after a restart in which a lieutenant ignores orders. The period is long
    /// enough for every order that began before the restart to finish.
    Rejoin,
}

/// Durable state, which survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// Number of the last order issued, starting at 1 (commander only).
    last_issued: u64,
}

/// An update to the durable state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Delta {
    /// Written on first boot so that the disk is not empty. A general that boots with data on its
    /// disk knows that it has restarted.
    Lived,
    /// The commander issued the order with this number.
    Begun(u64),
}

/// An order in progress at the commander.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct IssuedOrder {
    call: CallId,
    order: Order,
    round: u16,
}

/// A general's volatile state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    me: u16,
    // Commander state.
    last_issued: u64,
    /// The orders whose rounds have not ended, by order number.
    in_progress: BTreeMap<u64, IssuedOrder>,
    /// The pending disk write of each order that has been issued, but not yet sent.
    unsent: VecDeque<WriteId>,
    /// Client writes that are queued until the commander can issue another order.
    waiting: VecDeque<(CallId, Order)>,
    /// The most recently completed requests, packed by `CallId::key`.
    completed_requests: VecDeque<u64>,
    // Lieutenant state.
    /// The versions received so far of each undecided order, by order number.
    received_orders: BTreeMap<u64, ReceivedOrders>,
    /// The numbers of the finished orders above `done_up_to`.
    finished_slots: BTreeSet<u64>,
    /// All orders up to this number are finished.
    done_up_to: u64,
    /// Whether this lieutenant has just restarted. It then skips the orders that it learns of,
    /// because it may have missed some of their messages.
    has_just_restarted: bool,
    /// The lowest order number known to have been issued since this lieutenant started. `None`
    /// after a restart, until the commander sends it a new order.
    first_new_order: Option<u64>,
    // The key-value store that obeyed orders write to, and the history of those orders.
    store: OrdMap<u64, u64>,
    obeyed_count: u64,
    recent_orders: VecDeque<LogLine>,
    decided_orders: DecidedOrders,
}

/// A recently decided order and its sequence number, kept for display. `None` means "retreat".
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct LogLine {
    slot: u64,
    order: Option<Order>,
}

impl State {
    /// Returns the values that this lieutenant has received for an undecided order.
    #[cfg(test)]
    pub(crate) fn hearing(&self, slot: u64) -> Option<&ReceivedOrders> {
        self.received_orders.get(&slot)
    }
}

impl Generals {
    pub fn new(nodes: u16, spec: GeneralsSpec) -> Generals {
        assert!(nodes > 0, "an army has at least one general");
        Generals { nodes, spec }
    }

    /// Returns the number of relay rounds, which is the recursion depth m in the paper.
    pub(crate) fn depth(&self) -> u16 {
        self.spec.depth_for(self.nodes)
    }

    /// Returns the commander's node number.
    fn commander(&self) -> u16 {
        self.spec.commander.node().unwrap_or(1)
    }

    /// Returns the shortest path on which an order can arrive from `sender`: straight from the
    /// commander, or relayed once by a lieutenant.
    fn shortest_path(&self, sender: u16) -> Path {
        let commander = self.commander();
        if sender == commander { Path::from([commander]) } else { Path::from([commander, sender]) }
    }

    fn viewpoint(&self, me: u16) -> Viewpoint {
        Viewpoint { me, nodes: self.nodes, depth: self.depth() }
    }

    fn role(&self, me: u16) -> Role {
        if me == self.commander() { Role::Coordinator } else { Role::Participant }
    }
}

impl Protocol for Generals {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Generals>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        out.note(ProtocolEvent::Role { role: self.role(me), epoch: 0 });
        // After a restart, advance the last issued order number by `OPEN_MAX`. The crash may have
        // lost the disk writes for that many in-progress orders, and their numbers must not be
        // reused.
        let last_issued = disk.map_or(0, |disk| disk.last_issued + OPEN_MAX as u64);
        if disk.is_none() {
            out.save(Delta::Lived);
        }
        let state = State {
            me,
            last_issued,
            in_progress: BTreeMap::new(),
            unsent: VecDeque::new(),
            waiting: VecDeque::new(),
            completed_requests: VecDeque::new(),
            received_orders: BTreeMap::new(),
            finished_slots: BTreeSet::new(),
            done_up_to: 0,
            has_just_restarted: disk.is_some() && me != self.commander(),
            first_new_order: disk.is_none().then_some(1),
            store: OrdMap::new(),
            obeyed_count: 0,
            recent_orders: VecDeque::new(),
            decided_orders: DecidedOrders::default(),
        };
        if state.has_just_restarted {
            out.arm(Timer::Rejoin, self.order_duration());
        }
        state
    }

    fn step(&self, state: &mut State, event: Event<Generals>, out: &mut Outbox<Generals>) {
        Step { generals: self, state, out }.handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        match delta {
            Delta::Lived => {}
            Delta::Begun(slot) => stable.last_issued = stable.last_issued.max(*slot),
        }
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        // The commander may acknowledge an order before the lieutenants' last round has ended.
        let undecided = state.received_orders.values().flat_map(ReceivedOrders::all);
        let undecided = undecided.filter(move |order| order.key == key).map(|order| order.value);
        state.store.get(&key).copied().into_iter().chain(undecided)
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        if state.in_progress.len() > OPEN_MAX {
            return Some("the commander has at most `OPEN_MAX` orders in progress");
        }
        if !state.waiting.is_empty() && state.in_progress.is_empty() && state.unsent.is_empty() {
            return Some("a queued order waits for a round timer or a disk write");
        }
        for (slot, received) in &state.received_orders {
            if state.is_done(*slot) || received.round > self.depth() + 1 {
                return Some("an open order is unfinished and within its m + 1 rounds");
            }
        }
        None
    }

    fn glance(&self, state: &State) -> NodeStatus {
        let commander = self.commander();
        let open_orders = state.in_progress.len() + state.received_orders.len();
        NodeStatus {
            role: self.role(state.me),
            epoch: 0,
            leader: (state.me != commander).then_some(Address::Node(commander)),
            length: state.obeyed_count + open_orders as u64,
            decided: state.obeyed_count,
        }
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        let depth = self.depth();
        let algorithm = if self.spec.signatures { "SM" } else { "OM" };
        let mut lines = vec![
            ("algorithm", format!("{algorithm}({depth}) with {} generals", self.nodes)),
            ("tolerates", self.describe_tolerance()),
        ];
        if state.me == self.commander() {
            lines.push(("in progress", state.in_progress.len().to_string()));
            lines.push(("queued", state.waiting.len().to_string()));
        }
        if state.has_just_restarted {
            lines.push(("skipping", "orders that began before it restarted".to_owned()));
        }
        if let Some((slot, received)) = state.received_orders.last_key_value() {
            lines.push(("deciding", format!("order {slot}, in round {}", received.round)));
            for text in received.describe_values(RECEIVED_ROWS_MAX) {
                lines.push(("received", text));
            }
        }
        let skipped = state.recent_orders.len().saturating_sub(rows);
        let log = state.recent_orders.iter().skip(skipped).map(LogLine::log_row).collect();
        let store = state.store.iter().map(|(key, value)| (*key, *value)).collect();
        Report { glance: self.glance(state), rows: lines, log, store }
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.trace_summary()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Round(_) => TimerKind { name: "round", awaits: true },
            Timer::Rejoin => TimerKind { name: "rejoin", awaits: false },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        // Offer the `signatures` toggle only if the settings stay valid with signatures off. The
        // unsigned algorithm sends far more messages, and may exceed `MESSAGES_MAX`.
        let oral = GeneralsSpec { signatures: false, ..self.spec.clone() };
        if oral.check(self.nodes).is_err() {
            return Vec::new();
        }
        vec![("signatures", &mut self.spec.signatures)]
    }

    /// Returns the message that a traitor sends instead of `msg`, if any. It carries the opposite
    /// order or a fabricated one, or denies that an order was received.
    fn forge(
        &self,
        state: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        let truth = msg.order();
        // `truth` and `forged` are `None` for "retreat". In contrast, an early return of `None`
        // means that the traitor has no forgery for this message.
        let forged = match (signer.lie_kind(), truth) {
            (LieKind::Opposite | LieKind::Denial, Some(_)) => None,
            (LieKind::Opposite, None) => Some(state.forged_attack_order(msg.slot())?),
            (LieKind::Denial, None) => return None,
            (LieKind::Value, truth) => Some(Order::fabricate(truth)),
        };
        msg.with_order(forged, signer)
    }

    fn flip(what: Flip<'_, Generals>, bit: u64) -> bool {
        match what {
            Flip::Msg(msg) => msg.flip_bit(bit),
            // Corrupt the value of the lowest key, in one of its low 32 bits.
            Flip::State(state) => {
                let Some(key) = state.store.keys().next().copied() else { return false };
                if let Some(value) = state.store.get_mut(&key) {
                    *value ^= 1 << (bit % 32);
                }
                true
            }
            Flip::Stable(_) => false,
        }
    }
}

impl Enumerable for Generals {}

impl Generals {
    fn describe_tolerance(&self) -> String {
        let depth = self.depth();
        let traitors = english::noun(depth, "traitor");
        if self.spec.signatures || self.nodes > 3 * depth {
            format!("{depth} {traitors}")
        } else {
            format!("fewer than {depth} {traitors}: that would need {} generals", 3 * depth + 1)
        }
    }
}

impl LogLine {
    fn log_row(&self) -> LogRow {
        LogRow { slot: self.slot, epoch: 0, text: format_order(self.order), decided: true }
    }
}
