//! Charts how one gossip update spreads: the number of nodes that have it, over time.
//!
//! Beside the curve, each node gets a `Mark`, a symbol for what it holds. `shown_update` chooses
//! the update. If a bit flip has changed its value at some nodes, `corruption_diagram` draws the
//! chart instead.

use std::cmp::Ordering;

use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Address, Span};

use super::corruption_diagram::corruption_diagram;
use super::shown_update::{
    ShownUpdate, States, choose_update, is_corrupt, is_forged, running_nodes,
};
use super::state::State;
use super::{Gossip, GossipSpec};
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Curve, Diagram, Fact, FalseValue, Mark, POINTS, Tone,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

/// Minimum length of the time axis, in rounds of rumours.
const ROUNDS_MIN: u64 = 16;

/// How far an update has spread among the running nodes.
struct Spread {
    /// For each running node that has the update, the time since it arrived, in ascending order.
    ages: Vec<Span>,
    running_count: usize,
}

impl Spread {
    fn of(moment: &Moment<'_>, states: &States<'_>, update: ShownUpdate) -> Spread {
        let mut ages: Vec<Span> = running_nodes(moment)
            .filter_map(|node| time_since_arrival(moment, states, node, update))
            .collect();
        ages.sort_unstable();
        Spread { ages, running_count: running_nodes(moment).count() }
    }

    fn is_complete(&self) -> bool {
        self.ages.len() == self.running_count
    }

    fn time_since_first_copy(&self) -> Span {
        self.ages.last().copied().unwrap_or_default()
    }

    /// Returns the time from the first copy to the last, or until now if a node still lacks one.
    fn duration(&self) -> Span {
        let oldest = self.time_since_first_copy();
        if self.is_complete() { oldest - self.ages[0] } else { oldest }
    }

    /// Counts the nodes that had the update at `elapsed` after the first copy.
    fn nodes_reached_after(&self, elapsed: Span) -> usize {
        let oldest = self.time_since_first_copy();
        // A copy arrived `oldest - age` after the first one. `ages` is ascending, so the copies
        // that arrived later than `elapsed` come first.
        let reached_later = self.ages.partition_point(|age| age.0 + elapsed.0 < oldest.0);
        self.ages.len() - reached_later
    }
}

/// Charts the corrupt copies of the chosen update if a running node holds one, and otherwise the
/// spread of the update itself.
pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Gossip>()?;
    let update = choose_update(moment, &states)?;
    corruption_diagram(moment, &states, update)
        .or_else(|| Some(spread_diagram(moment, &states, update)))
}

/// Shows what each node holds, for manual mode, in which the user chooses each next event. The
/// clock is stopped there, so a curve over time would stay empty.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Gossip>()?;
    let chart = diagram(moment)?;
    let row = |node: u16| {
        let state = states.state(node);
        let value = state.items.get(&CARD_KEY).map(|item| moment.names.value(item.claim.value));
        vec![value.map_or_else(Cell::none, Cell::plain), Cell::plain(state.hot.len())]
    };
    let columns =
        vec![Column::new(format!("k{CARD_KEY}"), 7), Column::new("rumours that it spreads", 3)];
    Some(Diagram {
        title: "What each node holds".to_owned(),
        body: moment.table(columns, row),
        ..chart
    })
}

/// Charts the number of nodes that have the update.
fn spread_diagram(moment: &Moment<'_>, states: &States<'_>, update: ShownUpdate) -> Diagram {
    let ShownUpdate { key, stamp, .. } = update;
    let spread = Spread::of(moment, states, update);
    let title = match key {
        Some(key) if moment.is_following() => {
            format!("Nodes that have the {} of k{key}", update.noun())
        }
        _ => format!("Nodes that have the newest {}", update.noun()),
    };
    let cards = moment.cards(|node| {
        // A node that lacks a forged update is not out of date.
        let is_behind =
            update.is_genuine() && time_since_arrival(moment, states, node, update).is_none();
        card(moment, states, node, key.unwrap_or(CARD_KEY), is_behind)
    });
    Diagram {
        frontier: None,
        topic: key.map(|key| Topic::Update { key, stamp }),
        title,
        body: Body::Curve(spread_curve(moment, states, update, &spread)),
        caption: spread_caption(update, &spread),
        cards,
        rule: rule(&states.protocol().spec),
    }
}

/// Returns how long ago a node received the update or a later one, or `None` if it has neither.
fn time_since_arrival(
    moment: &Moment<'_>,
    states: &States<'_>,
    node: u16,
    update: ShownUpdate,
) -> Option<Span> {
    let item = states.state(node).items.get(&update.key?)?;
    if !includes_update(moment, item.claim.version.stamp, update) {
        return None;
    }

    // For the followed update, use the recorded arrival time. The node's own time of receipt is
    // overwritten when a later update replaces the item.
    if let Some(followed) = moment.followed
        && let Ok(index) =
            followed.arrivals.binary_search_by_key(&Address::Node(node), |(receiver, _)| *receiver)
    {
        let (_, arrived_at) = followed.arrivals[index];
        return Some(moment.now.since(arrived_at));
    }
    // A node dates an update by its own clock, so only its age means the same at every node.
    let wall_clock = states.clocks(node, moment.now).wall;
    Some(wall_clock.since(item.learnt))
}

/// Returns whether a node whose stored version has the timestamp `stamp` counts as having `update`.
fn includes_update(moment: &Moment<'_>, stamp: u64, update: ShownUpdate) -> bool {
    if update.is_forgery {
        // A Byzantine node alters each version that it passes on, so any forged version counts.
        is_forged(moment, stamp)
    } else {
        stamp >= update.stamp && !is_forged(moment, stamp)
    }
}

/// Plots the number of nodes that have the update. The time axis runs from the first copy to `end`
/// in `POINTS` equal steps, and only the points up to the present get a value.
fn spread_curve(
    moment: &Moment<'_>,
    states: &States<'_>,
    update: ShownUpdate,
    spread: &Spread,
) -> Curve {
    let end = spread.duration().max(shortest_axis(&states.protocol().spec));
    let past_points = (spread.time_since_first_copy().0 * POINTS / end.0).min(POINTS);
    let value_at = |point: u64| spread.nodes_reached_after(Span(end.0 * point / POINTS)) as f64;
    Curve {
        values: (1..=past_points).map(value_at).collect(),
        reached: past_points as usize,
        top: moment.nodes.len() as f64,
        threshold: None,
        axis: if update.is_forgery { "time since the forgery" } else { "time since the write" },
        end,
        detector: None,
        false_value: update.is_forgery.then_some(FalseValue::Forged),
        marks: moment
            .node_numbers()
            .map(|node| Some(spread_mark(moment, states.state(node), update)))
            .collect(),
    }
}

/// Chooses a node's symbol by comparing the version that it stores with the shown update.
pub(super) fn spread_mark(moment: &Moment<'_>, state: &State, update: ShownUpdate) -> Mark {
    let item = update.key.and_then(|key| state.items.get(&key));
    let stored_stamp = item.map(|item| item.claim.version.stamp);
    if stored_stamp.is_some_and(|stamp| is_forged(moment, stamp)) {
        return Mark { tone: Tone::Bad, glyph: '✗', legend: "with a forgery" };
    }
    if update.is_forgery {
        return Mark { tone: Tone::Good, glyph: '□', legend: "without a forgery" };
    }

    let has_corrupt_copy =
        update.key.zip(item).is_some_and(|(key, item)| is_corrupt(moment, key, item));
    let is_spreading = || state.hot.iter().any(|rumour| Some(rumour.key) == update.key);
    // A node that lacks the key is treated like one that has an older version.
    let comparison = stored_stamp.map_or(Ordering::Less, |stamp| stamp.cmp(&update.stamp));
    let (tone, glyph, legend) = match comparison {
        Ordering::Less => (Tone::Muted, '□', "without the update"),
        Ordering::Greater if has_corrupt_copy => (Tone::Bad, '⊘', "with a later, corrupt update"),
        Ordering::Greater => (Tone::Good, '▣', "with a later update"),
        Ordering::Equal if is_spreading() => (Tone::Plain, '●', "spreading it"),
        Ordering::Equal => (Tone::Good, '■', "with the update"),
    };
    Mark { tone, glyph, legend }
}

fn spread_caption(update: ShownUpdate, spread: &Spread) -> String {
    let Some(key) = update.key else { return "No update is spreading.".to_owned() };
    let name = format!("{} of k{key}", update.noun());
    let duration = format_duration(spread.duration());
    let reached = spread.ages.len();
    if update.is_forgery && reached == 0 {
        format!("No node has accepted the {name}.")
    } else if spread.is_complete() {
        format!("The {name} reached every running node in {duration}.")
    } else {
        let running = spread.running_count;
        format!("After {duration}, the {name} has reached {reached} of {running} running nodes.")
    }
}

/// Lists the facts in a node's box on the screen: its value of `key`, whether the value is current,
/// and the number of rumours that it spreads.
pub(super) fn card(
    moment: &Moment<'_>,
    states: &States<'_>,
    node: u16,
    key: u64,
    is_behind: bool,
) -> Vec<Fact> {
    let state = states.state(node);
    let item = state.items.get(&key);
    let mut facts = moment.replica_facts(key, item.map(|item| item.claim.value), is_behind);
    // The last fact says "old" or "current". For a corrupt copy, say "corrupt" instead.
    if item.is_some_and(|item| is_corrupt(moment, key, item))
        && let Some(freshness) = facts.last_mut()
    {
        freshness.value = Cell::of(Tone::Bad, "corrupt");
    }
    if states.protocol().spec.rumours {
        facts.push(Fact::new("rumours", Cell::plain(state.hot.len())));
    }
    facts
}

/// Says how often the nodes exchange updates.
pub(super) fn rule(spec: &GossipSpec) -> String {
    let mut sentences = Vec::new();
    if spec.rumours {
        let period = format_duration(spec.period);
        sentences.push(format!("Rumours pass between random peers every {period}."));
    }
    if spec.anti_entropy {
        let period = format_duration(spec.exchange_period);
        sentences.push(format!("Anti-entropy compares replicas every {period}."));
    }
    sentences.join(" ")
}

/// Returns the minimum length of the time axis. It leaves at least a microsecond for each point.
pub(super) fn shortest_axis(spec: &GossipSpec) -> Span {
    Span((spec.period.0 * ROUNDS_MIN).max(POINTS))
}
