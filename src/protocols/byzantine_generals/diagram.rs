//! The orders that each lieutenant received, and its decision.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::facts::order_item;
use super::{Generals, Order, Path, ReceivedOrders, State};
use crate::protocols::common::diagram::{
    CARD_KEY, Cell, Column, Diagram, Fact, Moment, Tone, differ, nodes_that,
};
use crate::protocols::common::topic::Topic;
use crate::sim::Address;

/// Orders overlap, so the next ones may be decided while one is still being shown.
const HEARINGS: usize = 4;

/// What a lieutenant had received for its last decisions. This has no effect on its behaviour, so
/// states that differ only in this are equal.
#[derive(Clone, Debug, Default)]
pub(super) struct LastHearing([Option<Arc<(u64, ReceivedOrders)>>; HEARINGS]);

impl LastHearing {
    /// Keeps the hearings of the highest orders, since orders can be decided out of turn.
    pub fn keep(&mut self, slot: u64, received: ReceivedOrders) {
        let kept = &mut self.0[(slot % HEARINGS as u64) as usize];
        if kept.as_ref().is_none_or(|last| last.0 <= slot) {
            *kept = Some(Arc::new((slot, received)));
        }
    }
}

impl PartialEq for LastHearing {
    fn eq(&self, _: &LastHearing) -> bool {
        true
    }
}

impl Eq for LastHearing {}

impl Hash for LastHearing {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// What a lieutenant was told. `None` is retreat.
type Told = Option<Order>;

fn hearing(state: &State, slot: u64) -> Option<&ReceivedOrders> {
    let last = state.last_hearing.0[(slot % HEARINGS as u64) as usize]
        .as_deref()
        .filter(|(decided, _)| *decided == slot);
    last.map(|(_, received)| received).or_else(|| state.hearing(slot))
}

fn decision(state: &State, slot: u64) -> Option<Told> {
    state.recent_orders.iter().rfind(|line| line.slot == slot).map(|line| line.order)
}

/// Returns the value that enters a lieutenant's vote for `source`, or `None` if nothing has arrived
/// from it. With more than one relay round, the value is itself a majority.
fn told(generals: &Generals, state: &State, slot: u64, source: u16) -> Option<Told> {
    let (received, mut path) = (hearing(state, slot)?, Path::from_slice(&[generals.commander()]));
    path.extend((source != generals.commander()).then_some(source));
    if path.len() > 1 && generals.depth() > 1 && decision(state, slot).is_some() {
        return Some(received.majority_order(&path, (state.me, generals.nodes, generals.depth())));
    }
    received.has_path(&path).then(|| received.oral_order(&path))
}

fn caption(moment: &Moment<'_>, slot: u64, word: &dyn Fn(Told) -> String) -> Option<String> {
    let states = moment.states::<Generals>()?;
    let commander = states.protocol().commander();
    let lieutenants = moment.correct().filter(|node| *node != commander);
    let decisions = lieutenants.filter_map(|it| Some((it, decision(states.state(it), slot)?)));
    let (first, order) = decisions.clone().next()?;
    if let Some((second, other)) = decisions.clone().find(|(_, other)| *other != order) {
        return Some(format!("n{first} decides {}, but n{second} {}.", word(order), word(other)));
    }
    let nodes = nodes_that(&decisions.map(|it| it.0).collect::<Vec<_>>(), ["decides", "decide"]);
    let own = states.state(commander).recent_orders.back().map_or(0, |line| line.slot);
    // The commander finishes an order a little before its lieutenants do.
    let is_ahead = own > slot + 2 && moment.correct().any(|node| node == commander);
    let ahead = is_ahead.then(|| format!(" The commander has gone on to order {own}."));
    Some(format!("{nodes} {}.{}", word(order), ahead.unwrap_or_default()))
}

fn facts(moment: &Moment<'_>, generals: &Generals, state: &State, slot: u64) -> Vec<Fact> {
    // A traitor's state says nothing about what it sends.
    let is_loyal = !is_traitor(moment, state.me);
    let order = |told: Option<Told>| {
        let name = told.filter(|_| is_loyal).map(|it| moment.names.of(order_item(slot, it)));
        name.map_or_else(Cell::none, Cell::plain)
    };
    if state.me == generals.commander() {
        let stored = moment.stored(state.store.get(&CARD_KEY).copied());
        let issued = state.last_issued.min(moment.instance().unwrap_or(u64::MAX));
        return vec![Fact::new("order no.", Cell::plain(issued)), stored];
    }
    let received = if generals.spec.signatures {
        hearing(state, slot).and_then(|it| it.signed().next())
    } else {
        told(generals, state, slot, generals.commander())
    };
    vec![Fact::new("chose", order(decision(state, slot))), Fact::new("was told", order(received))]
}

/// Up to 0.4.0, orders to attack were `plan A` and `plan B` only while the table showed several.
fn with_former_names(column: Column, attacks: &[String]) -> Column {
    if differ(attacks) {
        return column.formerly_lettered("plan ", attacks.iter().cloned());
    }
    let only = attacks.first().map(|it| (it.clone(), "attack".to_owned()));
    Column { former_names: Vec::from_iter(only), ..column }
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Generals>()?;
    let (generals, commander) = (states.protocol(), states.protocol().commander());
    let last = |node: u16| states.state(node).last_hearing.0.iter().flatten().map(|it| it.0).max();
    let decided = moment.correct().filter_map(last).max().unwrap_or(1);
    // A lieutenant forgets what it was told once it has decided some later orders.
    let slot = moment
        .instance()
        .filter(|slot| slot.saturating_add(HEARINGS as u64) > decided)
        .unwrap_or(decided);
    let is_signed = generals.spec.signatures;
    let relays = moment.all().filter(|it| *it != commander && generals.depth() > 0);
    let sources: Vec<u16> = std::iter::once(commander).chain(relays).collect();
    let values = |node: u16| -> Vec<Option<Told>> {
        let state = states.state(node);
        if is_signed {
            let mut orders = hearing(state, slot).into_iter().flat_map(ReceivedOrders::signed);
            return vec![orders.next(), orders.next(), decision(state, slot)];
        }
        let told = sources.iter().map(|source| told(generals, state, slot, *source));
        told.chain([decision(state, slot)]).collect()
    };
    let word = |told: Told| moment.names.of(order_item(slot, told));
    let cells = |node: u16| {
        let (values, outcome) = (values(node), decision(states.state(node), slot));
        let cell = |(index, value): (usize, Option<Told>)| match value {
            Some(told) if outcome.is_some_and(|it| it != told) => Cell::of(Tone::Bad, word(told)),
            Some(told) => Cell::plain(word(told)),
            None if node == commander || !is_signed && sources.get(index) == Some(&node) => {
                Cell::BLANK
            }
            None if outcome.is_some() => Cell::of(Tone::Muted, "nothing"),
            None => Cell::none(),
        };
        if is_traitor(moment, node) {
            return vec![Cell::of(Tone::Bad, "traitor")];
        }
        values.into_iter().enumerate().map(cell).collect()
    };
    let (mut columns, rule) = if is_signed {
        let columns = vec![Column::new("signed", 7), Column::new("also signed", 7)];
        (
            columns,
            "A lieutenant obeys if it holds exactly one signed order, and otherwise retreats.",
        )
    } else {
        let relayed = sources[1..].iter().map(|node| Column::optional(format!("via n{node}"), 7));
        let columns = [Column::new(format!("from n{commander}"), 7)].into_iter().chain(relayed);
        (
            columns.collect(),
            "Lieutenants relay the order and obey the majority. Silence is retreat.",
        )
    };
    columns.push(Column::new("decides", 7));
    let orders = &["attack", "retreat", "plan-#", "plan @", "nothing", "traitor"];
    let attacks: Vec<String> =
        moment.all().flat_map(values).flatten().filter(Option::is_some).map(word).collect();
    let columns = columns.into_iter().map(|it| with_former_names(it.showing(orders), &attacks));
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Instance("order", slot)),
        title: format!("Order {slot}: who was told what"),
        body: moment.table(columns.collect(), cells),
        caption: caption(moment, slot, &word)
            .unwrap_or_else(|| "No loyal lieutenant holds a decision.".to_owned()),
        cards: moment.cards(|node| facts(moment, generals, states.state(node), slot)),
        rule: rule.to_owned(),
    })
}

/// A general keeps nothing from one order to the next, so a healed one is loyal again.
fn is_traitor(moment: &Moment<'_>, node: u16) -> bool {
    (moment.is_byzantine)(Address::Node(node)) && !(moment.is_healed)(Address::Node(node))
}
