//! Charts how a corrupt value spreads: the number of nodes that hold it, over time.
//!
//! A node's copy of an update is *corrupt* if a bit flip has changed its value. The copy keeps the
//! update's key and timestamp (`stamp`).

use std::collections::BTreeSet;

use faultlab_sim::{Address, Record, Span};
use faultlab_support::english;

use super::corruption::CorruptCopies;
use super::diagram::{card, rule, shortest_axis, spread_mark};
use super::shown_update::{ShownUpdate, States, is_corrupt, running_nodes};
use super::state::State;
use crate::protocols::common::diagram::{Body, Curve, Diagram, FalseValue, Mark, POINTS, Tone};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

/// Maximum number of trace records that are searched for the history of a corrupt value.
const RECORDS_MAX: usize = 30_000;

/// Charts the spread of an update's corrupt copies. Returns `None` if no running node holds one.
pub(super) fn corruption_diagram(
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
