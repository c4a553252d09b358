//! Finds the key events that show how far one genuine, forged or corrupt gossip update spreads.
//!
//! An *update* is one version of one key. In the trace, the event `ValueStored` means that a node
//! stores an update. Each pattern's function returns `None` if the trace does not have it.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::assessment::FaultEffect;
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::gossip::corruption::CorruptCopies;
use faultlab_sim::{CorruptionSite, EventKind, ProtocolEvent, Record, StoredVersion};
use itertools::Itertools;

use super::CANDIDATES_MAX;
use crate::narration::walkthrough::trace::{Message, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// The point at which every running node has an update.
struct FullSpread<'a> {
    last_store: &'a Record,
    /// Whether some node has a newer version in its place.
    is_replaced: bool,
}

/// The point at which the most running nodes hold a corrupt copy of an update.
struct CorruptionPeak<'a> {
    record: &'a Record,
    nodes: usize,
    /// Whether all corrupt copies up to then have had the same value.
    is_one_value: bool,
    /// The first message in which a healthy node passes a corrupt copy on.
    first_relay: Option<Message<'a>>,
}

/// An update is also sent to crashed nodes, and still reaches all the others.
pub(super) fn spread(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let client_writes = trace
        .since_fault()
        .stored_versions()
        .filter(|(record, _)| trace.trigger(record).is_some_and(|cause| !cause.from.is_node()));
    // An update that nothing overwrites on its way is preferred.
    client_writes
        .take(CANDIDATES_MAX)
        .filter_map(|(first_store, update)| spread_from(trace, first_store, update))
        .find_or_first(|events| !events.iter().any(is_replaced_update))
}

fn is_replaced_update(event: &KeyEvent) -> bool {
    matches!(event.fact, Fact::ReachesAll { is_replaced: true, .. })
}

fn spread_from(
    trace: &Trace<'_>,
    first_store: &Record,
    update: StoredVersion,
) -> Option<Vec<KeyEvent>> {
    let topic = trace.topic(first_store);
    let FullSpread { last_store, is_replaced } = full_spread(trace, update)?;
    let wasted = trace.all().after(first_store).up_to(last_store).lost().find(|message| {
        trace.cluster.crashed.contains(&message.to) && trace.topic(message.record) == topic
    })?;

    let reaches_all = Fact::ReachesAll { nodes: trace.cluster.running, is_replaced };
    Some(vec![
        trace.event(first_store, Fact::StartsRumour { key: update.key })?,
        trace.event_at_send(wasted, Fact::WastesRumour { to: wasted.to })?,
        trace.event(last_store, reaches_all)?.with_topic(topic),
    ])
}

fn full_spread<'a>(trace: &'a Trace<'_>, update: StoredVersion) -> Option<FullSpread<'a>> {
    let mut latest_by_node = BTreeMap::new();
    for (record, stored) in trace.since_fault().stored_versions() {
        if is_same_or_newer(stored, update) {
            latest_by_node.insert(record.who, stored);
        }
        if latest_by_node.len() == trace.cluster.running {
            let is_replaced = latest_by_node.values().any(|latest| *latest != update);
            return Some(FullSpread { last_store: record, is_replaced });
        }
    }
    None
}

fn is_same_or_newer(stored: StoredVersion, update: StoredVersion) -> bool {
    stored.key == update.key && stored.version >= update.version
}

/// A Byzantine node invents an update, and correct nodes pass it on.
pub(super) fn forgery(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    trace
        .violations()
        .take(CANDIDATES_MAX)
        .find_map(|violation| forgery_from(trace, trace.session.record(violation.event)?))
}

/// Follows the forged update that a node stores in the record `first_store`.
fn forgery_from(trace: &Trace<'_>, first_store: &Record) -> Option<Vec<KeyEvent>> {
    let EventKind::Noted(ProtocolEvent::ValueStored(forged)) = first_store.what else {
        return None;
    };
    let origin = trace.trigger(first_store).filter(|message| !trace.is_correct(message.from))?;
    let relay = trace
        .since_fault()
        .with_event(ProtocolEvent::ValueStored(forged))
        .filter_map(|store| trace.trigger(store))
        .find(|message| trace.is_correct(message.from))?;

    // Count the nodes that get this version or a newer one. The Byzantine node forges each newer
    // write of the key too, and the diagram marks all those alike.
    let mut reached = BTreeSet::new();
    let mut last_store = first_store;
    for (record, stored) in trace.since_fault().stored_versions() {
        if is_same_or_newer(stored, forged) && !reached.contains(&record.who) {
            reached.insert(record.who);
            last_store = record;
        }
    }

    let topic = trace.topic(first_store);
    let forges = Fact::Forges { key: forged.key, to: origin.to };
    Some(vec![
        trace.event_at_send(origin, forges)?.with_topic(topic),
        trace.event_at_send(relay, Fact::PassesForgery { to: relay.to })?.with_topic(topic),
        trace.event(last_store, Fact::ForgeryReaches { nodes: reached.len() })?.with_topic(topic),
    ])
}

/// A node stores a value in which a bit has flipped, and passes it on like any other.
pub(super) fn corruption(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    if trace.fault.effect != FaultEffect::CorruptData {
        return None;
    }
    // Between equal versions the larger value wins, so a flip that makes it smaller may not spread.
    trace
        .violations()
        .filter_map(|violation| trace.session.record(violation.event))
        .filter(|record| matches!(record.what, EventKind::Noted(ProtocolEvent::ValueStored(_))))
        .take(CANDIDATES_MAX)
        .find_map(|first_store| corruption_from(trace, first_store))
}

/// Follows the corrupt value that a node stores in `first_store`, if another node passes it on.
fn corruption_from(trace: &Trace<'_>, first_store: &Record) -> Option<Vec<KeyEvent>> {
    let topic = trace.topic(first_store);
    let Topic::Update { key, stamp } = topic else { return None };
    let source = trace.trigger(first_store).filter(|message| trace.is_target(message.from))?.from;

    let names = trace.session.names();
    // `copies` tracks which nodes hold a corrupt copy of the update.
    let mut copies = CorruptCopies { key, stamp, names, holders: BTreeSet::new() };
    // If the bit has flipped in the sender's memory or on its disk, the sender holds one too.
    if let FaultSpec::FlipBit { place: CorruptionSite::Memory | CorruptionSite::Disk, .. } =
        trace.fault.fault.spec.inner()
    {
        copies.holders.insert(source);
    }
    let CorruptionPeak { record: peak, nodes, is_one_value, first_relay } =
        corruption_peak(trace, first_store, &mut copies);
    let relay = first_relay.filter(|message| message.record.id < peak.id)?;

    Some(vec![
        trace.event(first_store, Fact::StoresCorrupt { key, from: source })?,
        trace.event_at_send(relay, Fact::PassesCorrupt { to: relay.to })?.with_topic(topic),
        trace.event(peak, Fact::CorruptionPeaks { nodes, is_one_value })?,
    ])
}

/// Feeds `copies` each store from `first_store` on, and finds where it has the most running
/// holders.
fn corruption_peak<'a>(
    trace: &'a Trace<'_>,
    first_store: &'a Record,
    copies: &mut CorruptCopies<'_>,
) -> CorruptionPeak<'a> {
    let mut peak =
        CorruptionPeak { record: first_store, nodes: 0, is_one_value: true, first_relay: None };
    let mut values = BTreeSet::new();
    let stores = trace.since_fault().stored_versions();
    for (record, stored) in stores.filter(|(record, _)| record.id >= first_store.id) {
        copies.observe(record);
        if !copies.is_stored_in(record) {
            continue;
        }
        values.insert(stored.value);
        if peak.first_relay.is_none() {
            peak.first_relay = trace.trigger(record).filter(|cause| !trace.is_target(cause.from));
        }

        let nodes =
            copies.holders.iter().filter(|node| trace.is_running(**node, record.at)).count();
        if nodes > peak.nodes {
            peak.record = record;
            peak.nodes = nodes;
            peak.is_one_value = values.len() == 1;
        }
    }
    peak
}

/// A node rejects a forgery. The event is not shown before `other_spread`, at which the forgery has
/// finished spreading in the other run of a comparison.
pub(super) fn rejected_forgery(trace: &Trace<'_>, other_spread: &KeyEvent) -> Option<KeyEvent> {
    let rejection =
        trace.since_fault().protocol_events().find_map(|(record, event)| match *event {
            ProtocolEvent::Contained { from, .. } if trace.is_target(from) => {
                trace.event(record, Fact::RejectsFalseMessage { sender: from })
            }
            _ => None,
        })?;
    let at = rejection.at.max(other_spread.at);
    Some(KeyEvent { at, topic: other_spread.topic, ..rejection })
}
