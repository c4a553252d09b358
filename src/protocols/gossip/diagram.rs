//! Charts how one gossip update spreads: the number of nodes that have it, over time.
//!
//! The chart is about the update that the user follows, or else a corrupt one, or else the newest.
//! An update is identified by its key and its timestamp (`stamp`). A copy is *corrupt* if a bit
//! flip has changed its value, and *forged* if a Byzantine node has fabricated it.
//!
//! Beside the curve, each node gets a `Mark`, a symbol for what it holds, and a *card*, a box with
//! a few facts. A `Moment` is the state of the run at the time that is shown.
//!
//! The *followed* update is the one whose messages the screen is showing. The diagram's `topic`
//! tells the screen which update it is about.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::byzantine::FORGED_VERSION_OFFSET;
use super::corruption::CorruptCopies;
use super::state::{Item, State};
use super::{Gossip, GossipSpec};
use crate::english;
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Curve, Diagram, Fact, FalseValue, Mark, Moment, POINTS, Tone,
};
use crate::protocols::common::topic::Topic;
use crate::sim::event_and_timer_text::format_duration;
use crate::sim::kernel::node_states::NodeStates;
use crate::sim::{Address, ProcessState, Record, Span};

/// Maximum number of trace records that are searched for the history of a corrupt value.
const RECORDS_MAX: usize = 30_000;
/// Minimum length of the time axis, in rounds of rumours.
const ROUNDS_MIN: u64 = 16;

type States<'a> = NodeStates<'a, Gossip>;

/// The update that the diagram is about.
#[derive(Clone, Copy)]
struct ShownUpdate {
    /// `None` if no update is spreading.
    key: Option<u64>,
    stamp: u64,
    is_forgery: bool,
}

impl ShownUpdate {
    fn new(moment: &Moment<'_>, key: Option<u64>, stamp: u64) -> ShownUpdate {
        ShownUpdate { key, stamp, is_forgery: is_forged(moment, stamp) }
    }

    const fn noun(self) -> &'static str {
        if self.is_forgery { "forged update" } else { "update" }
    }
}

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
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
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

/// Returns the followed update, or else a corrupt one, or else the newest. Returns `None` if no
/// node is running.
fn choose_update(moment: &Moment<'_>, states: &States<'_>) -> Option<ShownUpdate> {
    let most_current =
        running_nodes(moment).map(|node| states.state(node)).max_by_key(|state| state.newest)?;
    if let Some(Topic::Update { key, stamp }) = moment.topic() {
        return Some(ShownUpdate::new(moment, Some(key), stamp));
    }
    if let Some(update) = most_corrupted_update(moment, states) {
        return Some(update);
    }

    let newest = most_current.newest;
    let entry = most_current.items.iter().find(|(_, item)| item.claim.version == newest);
    Some(ShownUpdate::new(moment, entry.map(|(key, _)| *key), newest.stamp))
}

/// Returns the update that has the most corrupt copies on running nodes.
fn most_corrupted_update(moment: &Moment<'_>, states: &States<'_>) -> Option<ShownUpdate> {
    if !moment.shows_corruption {
        return None;
    }
    let mut copy_counts: BTreeMap<(u64, u64), usize> = BTreeMap::new();
    for node in running_nodes(moment) {
        for (key, item) in &states.state(node).items {
            if is_corrupt(moment, *key, item) {
                *copy_counts.entry((*key, item.claim.version.stamp)).or_default() += 1;
            }
        }
    }
    let ((key, stamp), _) = copy_counts.into_iter().max_by_key(|(_, count)| *count)?;
    Some(ShownUpdate::new(moment, Some(key), stamp))
}

/// Charts the number of nodes that have the update.
fn spread_diagram(moment: &Moment<'_>, states: &States<'_>, update: ShownUpdate) -> Diagram {
    let ShownUpdate { key, stamp, is_forgery } = update;
    let spread = Spread::of(moment, states, update);
    let title = match key {
        Some(key) if moment.followed.is_some() => {
            format!("Nodes that have the {} of k{key}", update.noun())
        }
        _ => format!("Nodes that have the newest {}", update.noun()),
    };
    let cards = moment.cards(|node| {
        // A node that lacks a forged update is not out of date.
        let is_behind = key.is_some()
            && !is_forgery
            && time_since_arrival(moment, states, node, update).is_none();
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
    let stamp = item.claim.version.stamp;
    // A Byzantine node alters each version that it passes on, so any forged version counts.
    let stamp_min = if update.is_forgery { FORGED_VERSION_OFFSET.0 } else { update.stamp };
    if stamp < stamp_min || is_forged(moment, stamp) != update.is_forgery {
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
fn spread_mark(moment: &Moment<'_>, state: &State, update: ShownUpdate) -> Mark {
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
    let (tone, glyph, legend) = match stored_stamp.cmp(&Some(update.stamp)) {
        Ordering::Less => (Tone::Muted, '□', "without the update"),
        Ordering::Greater if has_corrupt_copy => (Tone::Bad, '⊘', "with a later, corrupt update"),
        Ordering::Greater => (Tone::Good, '▣', "with a later update"),
        Ordering::Equal if state.hot.iter().any(|rumour| Some(rumour.key) == update.key) => {
            (Tone::Plain, '●', "spreading it")
        }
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

/// Charts the spread of an update's corrupt copies. Returns `None` if no running node holds one.
fn corruption_diagram(
    moment: &Moment<'_>,
    states: &States<'_>,
    update: ShownUpdate,
) -> Option<Diagram> {
    let key = update.key?;
    let stamp = update.stamp;
    let item_at = |node: u16| states.state(node).items.get(&key);
    let mut holders = BTreeSet::new();
    for node in running_nodes(moment) {
        if let Some(item) = item_at(node)
            && item.claim.version.stamp == stamp
            && is_corrupt(moment, key, item)
        {
            holders.insert(Address::Node(node));
        }
    }
    if holders.is_empty() {
        return None;
    }

    let count = format!("{} of {}", holders.len(), running_nodes(moment).count());
    let verb = english::agree(holders.len(), "holds", "hold");
    let cards = moment.cards(|node| {
        let is_behind = item_at(node).is_none_or(|item| item.claim.version.stamp < stamp);
        card(moment, states, node, key, is_behind)
    });
    let copies = CorruptCopies { key, stamp, names: moment.names, holders };
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Update { key, stamp }),
        title: format!("Nodes with a corrupt value of k{key}"),
        body: Body::Curve(corruption_curve(moment, states, update, copies)),
        caption: format!("{count} running nodes {verb} a corrupt value of k{key}."),
        cards,
        rule: rule(&states.protocol().spec),
    })
}

/// Returns the curve of the nodes that hold a corrupt copy, given the present holders. It has to be
/// read from the trace, because a node forgets such a copy when a later update replaces it.
fn corruption_curve(
    moment: &Moment<'_>,
    states: &States<'_>,
    update: ShownUpdate,
    mut copies: CorruptCopies<'_>,
) -> Curve {
    let holders_now = copies.holders.len();
    let history = records_since_first_copy(moment, &copies);

    // Rewind to the start by removing each node that received its copy. The holders that remain
    // are those in whose own memory or disk the bit flipped.
    for record in &history {
        if let Some(node) = record.who
            && copies.is_stored_in(record)
        {
            copies.holders.remove(&node);
        }
    }

    // Replay the history, and count the holders at each point of the curve.
    let start = history.first().map_or(moment.now, |record| record.at);
    let elapsed = moment.now.since(start);
    let end = elapsed.max(shortest_axis(&states.protocol().spec));
    let mut unread = history.iter().peekable();
    let mut values = Vec::new();
    for point in 1..elapsed.0 * POINTS / end.0 {
        let time = start + Span(end.0 * point / POINTS);
        while let Some(record) = unread.next_if(|record| record.at <= time) {
            copies.observe(record);
        }
        values.push(copies.holders.len() as f64);
    }
    values.push(holders_now as f64);

    Curve {
        reached: values.len(),
        values,
        top: moment.nodes.len() as f64,
        threshold: None,
        axis: "time since the first copy",
        end,
        detector: None,
        false_value: Some(FalseValue::Corrupt),
        marks: moment
            .node_numbers()
            .map(|node| Some(corruption_mark(moment, states.state(node), update)))
            .collect(),
    }
}

/// Lists the recent trace records in order, from the first in which a node stores a corrupt copy.
fn records_since_first_copy<'a>(
    moment: &Moment<'a>,
    copies: &CorruptCopies<'_>,
) -> Vec<&'a Record> {
    let mut records: Vec<&Record> = moment.latest(RECORDS_MAX).collect();
    records.reverse();
    let first = records.iter().position(|record| copies.is_stored_in(record));
    records.drain(..first.unwrap_or(records.len()));
    records
}

fn corruption_mark(moment: &Moment<'_>, state: &State, update: ShownUpdate) -> Mark {
    if let Some(key) = update.key
        && let Some(item) = state.items.get(&key)
        && item.claim.version.stamp == update.stamp
    {
        return if is_corrupt(moment, key, item) {
            Mark { tone: Tone::Bad, glyph: '✗', legend: "corrupt" }
        } else {
            Mark { tone: Tone::Good, glyph: '■', legend: "correct" }
        };
    }
    spread_mark(moment, state, update)
}

/// Lists a node's value of `key`, whether that is current, and the number of rumours it spreads.
fn card(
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
fn rule(spec: &GossipSpec) -> String {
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
fn shortest_axis(spec: &GossipSpec) -> Span {
    Span((spec.period.0 * ROUNDS_MIN).max(POINTS))
}

fn running_nodes(moment: &Moment<'_>) -> impl Iterator<Item = u16> {
    moment.node_numbers().filter(|node| moment.process_state(*node) == ProcessState::Up)
}

/// Returns whether a timestamp is forged. A Byzantine node adds `FORGED_VERSION_OFFSET` (an hour)
/// to the timestamp, which puts it in the future. A wrong clock or a flipped bit can do that too,
/// so the cluster must also have a Byzantine node.
fn is_forged(moment: &Moment<'_>, stamp: u64) -> bool {
    stamp >= FORGED_VERSION_OFFSET.0.max(moment.now.0)
        && moment.node_numbers().any(|node| (moment.is_byzantine)(Address::Node(node)))
}

/// Returns whether an item has a value that no client wrote, and that is not a forgery.
fn is_corrupt(moment: &Moment<'_>, key: u64, item: &Item) -> bool {
    moment.shows_corruption
        && !moment.names.is_written(key, item.claim.value)
        && !is_forged(moment, item.claim.version.stamp)
}
