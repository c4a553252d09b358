//! The spread of one update over time.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use super::byzantine::FORGED_VERSION_OFFSET;
use super::corruption::CorruptCopies;
use super::state::{Item, State};
use super::{Gossip, GossipSpec};
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Curve, Diagram, Fact, FalseValue, Mark, Moment, POINTS, Tone,
};
use crate::protocols::common::topic::Topic;
use crate::sim::event_and_timer_text::format_duration;
use crate::sim::{Address, ProcessState, Record, Span};

/// The most records that are searched for the course of a corrupt value.
const RECORDS_MAX: usize = 30_000;
/// The least time that a curve spans, in rounds of rumours.
const ROUNDS_MIN: u64 = 16;

/// Returns the key and the timestamp of the followed update, or else of a corrupt one, or else of
/// the newest.
fn update(moment: &Moment<'_>) -> Option<(Option<u64>, u64)> {
    let states = moment.states::<Gossip>()?;
    let running = moment.all().filter(|node| moment.life(*node) == ProcessState::Up);
    let source = running.map(|node| states.state(node)).max_by_key(|it| it.newest)?;
    if let Some(Topic::Update { key, stamp }) = moment.topic() {
        return Some((Some(key), stamp));
    }
    if let Some((key, stamp)) = most_corrupted_update(moment) {
        return Some((Some(key), stamp));
    }
    let key = source.items.iter().find(|(_, it)| it.claim.version == source.newest).map(|it| *it.0);
    Some((key, source.newest.stamp))
}

/// A wrong clock or a flipped bit can give such a timestamp too, so there has to be a Byzantine node.
fn is_forged(moment: &Moment<'_>, stamp: u64) -> bool {
    stamp >= FORGED_VERSION_OFFSET.0.max(moment.now.0)
        && moment.all().any(|node| (moment.is_byzantine)(Address::Node(node)))
}

fn is_corrupt(moment: &Moment<'_>, key: u64, item: &Item) -> bool {
    moment.shows_corruption
        && !moment.names.is_written(key, item.claim.value)
        && !is_forged(moment, item.claim.version.stamp)
}

/// Returns the key and the timestamp of the update of which the most running nodes hold a corrupt copy.
fn most_corrupted_update(moment: &Moment<'_>) -> Option<(u64, u64)> {
    if !moment.shows_corruption {
        return None;
    }
    let states = moment.states::<Gossip>()?;
    let mut copies: BTreeMap<(u64, u64), usize> = BTreeMap::new();
    for node in moment.all().filter(|node| moment.life(*node) == ProcessState::Up) {
        for (key, item) in &states.state(node).items {
            if is_corrupt(moment, *key, item) {
                *copies.entry((*key, item.claim.version.stamp)).or_default() += 1;
            }
        }
    }
    copies.into_iter().max_by_key(|(_, count)| *count).map(|(update, _)| update)
}

/// Returns the curve of the nodes that hold a corrupt copy. It has to be read from the trace, because
/// a node forgets such a copy when a later update replaces it.
fn corruption_curve(
    moment: &Moment<'_>,
    mut copies: CorruptCopies<'_>,
    marks: Vec<Option<Mark>>,
    shortest: Span,
) -> Curve {
    let holders_now = copies.holders.len();
    let mut records: Vec<&Record> = moment.latest(RECORDS_MAX).collect();
    records.reverse();
    let first = records.iter().position(|record| copies.is_stored_in(record));
    let records = &records[first.unwrap_or(records.len())..];
    // What remains are the nodes in whose own memory or disk the bit has flipped.
    for record in records {
        if let Some(node) = record.who
            && copies.is_stored_in(record)
        {
            copies.holders.remove(&node);
        }
    }
    let start = records.first().map_or(moment.now, |record| record.at);
    let elapsed = moment.now.since(start);
    let end = elapsed.max(shortest);
    let mut records = records.iter().peekable();
    let mut values = Vec::new();
    for point in 1..elapsed.0 * POINTS / end.0 {
        let time = start + Span(end.0 * point / POINTS);
        while let Some(record) = records.next_if(|record| record.at <= time) {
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
        marks,
    }
}

fn corruption_mark(moment: &Moment<'_>, state: &State, key: u64, stamp: u64) -> Mark {
    match state.items.get(&key) {
        Some(item) if item.claim.version.stamp == stamp && is_corrupt(moment, key, item) => {
            Mark { tone: Tone::Bad, glyph: '✗', means: "corrupt" }
        }
        Some(item) if item.claim.version.stamp == stamp => {
            Mark { tone: Tone::Good, glyph: '■', means: "correct" }
        }
        _ => mark(moment, state, Some(key), stamp),
    }
}

/// Shows the spread of an update's corrupt copies. Returns `None` if no running node holds one.
fn corruption_diagram(moment: &Moment<'_>, key: u64, stamp: u64) -> Option<Diagram> {
    let states = moment.states::<Gossip>()?;
    let spec = &states.protocol().spec;
    let item = |node: u16| states.state(node).items.get(&key);
    let running = moment.all().filter(|node| moment.life(*node) == ProcessState::Up);
    let mut holders = BTreeSet::new();
    for node in running.clone() {
        if let Some(item) = item(node)
            && item.claim.version.stamp == stamp
            && is_corrupt(moment, key, item)
        {
            holders.insert(Address::Node(node));
        }
    }
    let verb = match holders.len() {
        0 => return None,
        1 => "holds",
        _ => "hold",
    };
    let count = format!("{} of {}", holders.len(), running.count());
    let caption = format!("{count} running nodes {verb} a corrupt value of k{key}.");
    let marks =
        moment.all().map(|node| Some(corruption_mark(moment, states.state(node), key, stamp)));
    let copies = CorruptCopies { key, stamp, names: moment.names, holders };
    let facts = |node: u16| {
        let is_behind = item(node).is_none_or(|item| item.claim.version.stamp < stamp);
        card(moment, spec, states.state(node), key, is_behind)
    };
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Update { key, stamp }),
        title: format!("Nodes with a corrupt value of k{key}"),
        body: Body::Curve(corruption_curve(moment, copies, marks.collect(), shortest_curve(spec))),
        caption,
        cards: moment.cards(facts),
        rule: rule(spec),
    })
}

fn shortest_curve(spec: &GossipSpec) -> Span {
    Span((spec.period.0 * ROUNDS_MIN).max(POINTS))
}

fn card(
    moment: &Moment<'_>,
    spec: &GossipSpec,
    state: &State,
    key: u64,
    is_behind: bool,
) -> Vec<Fact> {
    let item = state.items.get(&key);
    let mut facts = moment.replica_facts(key, item.map(|item| item.claim.value), is_behind);
    if item.is_some_and(|item| is_corrupt(moment, key, item))
        && let Some(age) = facts.last_mut()
    {
        age.value = Cell::of(Tone::Bad, "corrupt");
    }
    facts.extend(spec.rumours.then(|| Fact::new("rumours", Cell::plain(state.hot.len()))));
    facts
}

fn mark(moment: &Moment<'_>, state: &State, key: Option<u64>, stamp: u64) -> Mark {
    let held = key.and_then(|key| state.items.get(&key)).map(|it| it.claim.version.stamp);
    let holds_corrupt = key
        .is_some_and(|key| state.items.get(&key).is_some_and(|item| is_corrupt(moment, key, item)));
    let (tone, glyph, means) = match held.cmp(&Some(stamp)) {
        _ if held.is_some_and(|held| is_forged(moment, held)) => (Tone::Bad, '✗', "with a forgery"),
        _ if is_forged(moment, stamp) => (Tone::Good, '□', "without a forgery"),
        Ordering::Less => (Tone::Muted, '□', "without the update"),
        Ordering::Greater if holds_corrupt => (Tone::Bad, '⊘', "with a later, corrupt update"),
        Ordering::Greater => (Tone::Good, '▣', "with a later update"),
        Ordering::Equal if state.hot.iter().any(|it| Some(it.key) == key) => {
            (Tone::Plain, '●', "spreading it")
        }
        Ordering::Equal => (Tone::Good, '■', "with the update"),
    };
    Mark { tone, glyph, means }
}

fn rule(spec: &GossipSpec) -> String {
    let rumours = spec.rumours.then(|| {
        format!("Rumours pass between random peers every {}.", format_duration(spec.period))
    });
    let repair = spec.anti_entropy.then(|| {
        format!("Anti-entropy compares replicas every {}.", format_duration(spec.exchange_period))
    });
    rumours.into_iter().chain(repair).collect::<Vec<_>>().join(" ")
}

const fn noun(is_forgery: bool) -> &'static str {
    if is_forgery { "forged update" } else { "update" }
}

/// Says that an update has `reached` some of the `running` nodes.
fn caption(key: u64, is_forgery: bool, reached: usize, running: usize, took: Span) -> String {
    let update = format!("{} of k{key}", noun(is_forgery));
    let took = format_duration(took);
    if is_forgery && reached == 0 {
        format!("No node has accepted the {update}.")
    } else if reached == running {
        format!("The {update} reached every running node in {took}.")
    } else {
        format!("After {took}, the {update} has reached {reached} of {running} running nodes.")
    }
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Gossip>()?;
    let spec = &states.protocol().spec;
    let running = moment.all().filter(|node| moment.life(*node) == ProcessState::Up);
    let (key, stamp) = update(moment)?;
    if let Some(diagram) = key.and_then(|key| corruption_diagram(moment, key, stamp)) {
        return Some(diagram);
    }
    let is_forgery = is_forged(moment, stamp);
    let noun = noun(is_forgery);
    // A forger alters each version that it passes on, and it makes no difference which one a node has.
    let least = if is_forgery { FORGED_VERSION_OFFSET.0 } else { stamp };
    let item = |node: u16| {
        let held = states.state(node).items.get(&key?)?;
        let stamp = held.claim.version.stamp;
        (stamp >= least && is_forged(moment, stamp) == is_forgery).then_some(held)
    };
    let arrivals = moment.followed.map_or(&[][..], |it| &it.arrivals);
    let age = |node: u16| {
        let item = item(node)?;
        Some(match arrivals.binary_search_by_key(&Address::Node(node), |it| it.0) {
            Ok(place) => moment.now.since(arrivals[place].1),
            // A node dates an update by its own clock, so only its age means the same at every node.
            Err(_) => states.clocks(node, moment.now).0.since(item.learnt),
        })
    };
    let mut ages: Vec<Span> = running.clone().filter_map(age).collect();
    ages.sort_unstable();
    let (oldest, total) = (ages.last().copied().unwrap_or_default(), running.count());
    let is_complete = ages.len() == total;
    let took = if is_complete { oldest - ages[0] } else { oldest };
    let end = took.max(shortest_curve(spec));
    let informed = |point: u64| {
        let elapsed = end.0 * point / POINTS;
        (ages.len() - ages.partition_point(|age| age.0 + elapsed < oldest.0)) as f64
    };
    let reached = (oldest.0 * POINTS / end.0).min(POINTS);
    let curve = Curve {
        values: (1..=reached).map(informed).collect(),
        reached: reached as usize,
        top: moment.nodes.len() as f64,
        threshold: None,
        axis: if is_forgery { "time since the forgery" } else { "time since the write" },
        end,
        detector: None,
        false_value: is_forgery.then_some(FalseValue::Forged),
        marks: moment
            .all()
            .map(|node| Some(mark(moment, states.state(node), key, stamp)))
            .collect(),
    };
    let caption = match key {
        Some(key) => caption(key, is_forgery, ages.len(), total, took),
        None => "No update is spreading.".to_owned(),
    };
    let facts = |node: u16| {
        let is_behind = key.is_some() && !is_forgery && age(node).is_none();
        card(moment, spec, states.state(node), key.unwrap_or(CARD_KEY), is_behind)
    };
    Some(Diagram {
        frontier: None,
        topic: key.map(|key| Topic::Update { key, stamp }),
        title: match key.filter(|_| moment.followed.is_some()) {
            Some(key) => format!("Nodes that have the {noun} of k{key}"),
            None => format!("Nodes that have the newest {noun}"),
        },
        body: Body::Curve(curve),
        caption,
        cards: moment.cards(facts),
        rule: rule(spec),
    })
}

/// Shows what each node holds. While the clock is stopped, a curve over time would stay empty.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, diagram) = (moment.states::<Gossip>()?, diagram(moment)?);
    let cells = |node: u16| {
        let state = states.state(node);
        let value = state.items.get(&CARD_KEY).map(|it| moment.names.value(it.claim.value));
        vec![value.map_or_else(Cell::none, Cell::plain), Cell::plain(state.hot.len())]
    };
    let columns =
        vec![Column::new(format!("k{CARD_KEY}"), 7), Column::new("rumours that it spreads", 3)];
    let (title, body) = ("What each node holds".to_owned(), moment.table(columns, cells));
    Some(Diagram { title, body, ..diagram })
}
