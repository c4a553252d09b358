//! The spread of one update over time.

use std::cmp::Ordering;

use super::byzantine::FORGED_VERSION_OFFSET;
use super::state::State;
use super::{Gossip, GossipSpec};
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Curve, Diagram, Fact, Mark, Moment, POINTS, Tone,
};
use crate::protocols::common::topic::Topic;
use crate::sim::event_and_timer_text::format_duration;
use crate::sim::{Address, ProcessState, Span};

/// Returns the key and the timestamp of the followed update, or else of the newest.
fn update(moment: &Moment<'_>) -> Option<(Option<u64>, u64)> {
    let states = moment.states::<Gossip>()?;
    let running = moment.all().filter(|node| moment.life(*node) == ProcessState::Up);
    let source = running.map(|node| states.state(node)).max_by_key(|it| it.newest)?;
    if let Some(Topic::Update { key, stamp }) = moment.topic() {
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

fn mark(moment: &Moment<'_>, state: &State, key: Option<u64>, stamp: u64) -> Mark {
    let held = key.and_then(|key| state.items.get(&key)).map(|it| it.claim.version.stamp);
    let (tone, glyph, means) = match held.cmp(&Some(stamp)) {
        _ if held.is_some_and(|held| is_forged(moment, held)) => (Tone::Bad, '✗', "with a forgery"),
        _ if is_forged(moment, stamp) => (Tone::Good, '□', "without a forgery"),
        Ordering::Less => (Tone::Muted, '□', "without the update"),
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
    let end = Span(took.0.max(spec.period.0 * 16).max(POINTS));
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
        is_forgery,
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
        let (state, shown) = (states.state(node), key.unwrap_or(CARD_KEY));
        let value = state.items.get(&shown).map(|it| it.claim.value);
        let mut facts =
            moment.replica_facts(shown, value, key.is_some() && !is_forgery && age(node).is_none());
        facts.extend(spec.rumours.then(|| Fact::new("rumours", Cell::plain(state.hot.len()))));
        facts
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
