//! Gossip: how far one update gets.

use std::collections::{BTreeMap, BTreeSet};

use super::{CANDIDATES_MAX, Events};
use crate::faults::FaultSpec;
use crate::lab::assessment::FaultEffect;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::trace::{Records, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::protocols::gossip::corruption::CorruptCopies;
use crate::sim::{CorruptionSite, EventKind, ProtocolEvent as P, Record, StoredVersion};

fn stores(records: Records<'_>) -> impl Iterator<Item = (&Record, StoredVersion)> {
    records.notes().filter_map(|(record, note)| match *note {
        P::Holds(held) => Some((record, held)),
        _ => None,
    })
}

/// An update is also sent to crashed nodes, and still reaches all the others.
pub(super) fn spread(trace: &Trace<'_>) -> Events {
    let is_new = |record: &Record| trace.trigger(record).is_some_and(|it| !it.from.is_node());
    let updates = stores(trace.since_fault()).filter(|it| is_new(it.0)).take(CANDIDATES_MAX);
    let told = updates.filter_map(|(first, update)| {
        let (topic, mut reached) = (trace.topic(first), BTreeMap::new());
        let (last, _) = stores(trace.since_fault()).find(|(record, held)| {
            if held.key == update.key && held.version >= update.version {
                reached.insert(record.who, *held);
            }
            reached.len() == trace.cluster.running
        })?;
        let mut losses = trace.all().after(first).up_to(last).lost();
        let wasted = losses
            .find(|it| trace.cluster.crashed.contains(&it.to) && trace.topic(it.record) == topic)?;
        let is_replaced = reached.values().any(|it| *it != update);
        let events = vec![
            trace.event(first, Fact::StartsRumour { key: update.key })?,
            trace.sending(wasted, Fact::WastesRumour { to: wasted.to })?,
            trace.event(last, Fact::ReachesAll { nodes: reached.len(), is_replaced })?.about(topic),
        ];
        Some((is_replaced, events))
    });
    told.min_by_key(|it| it.0).map(|it| it.1)
}

/// A node invents an update, and correct nodes pass it on.
pub(super) fn forgery(trace: &Trace<'_>) -> Events {
    trace.violations().take(CANDIDATES_MAX).find_map(|violation| {
        let first = trace.session.record(violation.event)?;
        let EventKind::Noted(P::Holds(forged)) = first.what else { return None };
        let lie = trace.trigger(first).filter(|it| !trace.is_correct(it.from))?;
        let copies: Vec<&Record> = trace.since_fault().noting(P::Holds(forged)).collect();
        let relay = copies
            .iter()
            .filter_map(|it| trace.trigger(it))
            .find(|it| trace.is_correct(it.from))?;
        // The liar forges each newer write of the key too, and the picture marks all those alike.
        let mut reached = BTreeSet::new();
        let mut last = first;
        for (record, held) in stores(trace.since_fault()) {
            if held.key == forged.key
                && held.version >= forged.version
                && reached.insert(record.who)
            {
                last = record;
            }
        }
        let spread = Fact::ForgeryReaches { nodes: reached.len() };
        Some(vec![
            trace
                .sending(lie, Fact::Forges { key: forged.key, to: lie.to })?
                .about(trace.topic(first)),
            trace.sending(relay, Fact::PassesForgery { to: relay.to })?.about(trace.topic(first)),
            trace.event(last, spread)?.about(trace.topic(first)),
        ])
    })
}

/// A node stores a value in which a bit has flipped, and passes it on like any other.
pub(super) fn corruption(trace: &Trace<'_>) -> Events {
    if trace.fault.effect != FaultEffect::CorruptData {
        return None;
    }
    // Between equal versions the larger value wins, so a flip that makes it smaller may not spread.
    let violations = trace.violations().filter_map(|found| trace.session.record(found.event));
    let stored = violations.filter(|record| matches!(record.what, EventKind::Noted(P::Holds(_))));
    stored.take(CANDIDATES_MAX).find_map(|first| corruption_from(trace, first))
}

/// Follows the corrupt value that a node stores in the record `first`, if another node passes it on.
fn corruption_from(trace: &Trace<'_>, first: &Record) -> Events {
    let topic @ Topic::Update { key, stamp } = trace.topic(first) else { return None };
    let source = trace.trigger(first).filter(|message| trace.is_target(message.from))?.from;
    let names = trace.session.names();
    let mut copies = CorruptCopies { key, stamp, names, holders: BTreeSet::new() };
    if let FaultSpec::FlipBit { place: CorruptionSite::Memory | CorruptionSite::Disk, .. } =
        trace.fault.fault.spec.inner()
    {
        copies.holders.insert(source);
    }
    let mut relay = None;
    let mut peak = first;
    let mut most = 0;
    let mut values = BTreeSet::new();
    let mut is_one_value = true;
    for (record, held) in stores(trace.since_fault()).filter(|(record, _)| record.id >= first.id) {
        copies.observe(record);
        if !copies.is_stored_in(record) {
            continue;
        }
        values.insert(held.value);
        if relay.is_none() {
            relay = trace.trigger(record).filter(|message| !trace.is_target(message.from));
        }
        let running = copies.holders.iter().filter(|node| trace.is_running(**node, record.at));
        let count = running.count();
        if count > most {
            most = count;
            peak = record;
            is_one_value = values.len() == 1;
        }
    }
    let relay = relay.filter(|message| message.record.id < peak.id)?;
    Some(vec![
        trace.event(first, Fact::StoresCorrupt { key, from: source })?,
        trace.sending(relay, Fact::PassesCorrupt { to: relay.to })?.about(topic),
        trace.event(peak, Fact::CorruptionPeaks { nodes: most, is_one_value })?,
    ])
}

/// A node rejects a forgery. That is shown when it has finished its `spread` in the other run.
pub(super) fn rejection(trace: &Trace<'_>, spread: &KeyEvent) -> Option<KeyEvent> {
    let first = trace.since_fault().notes().find_map(|(record, note)| match *note {
        P::Contained { from, .. } if trace.is_target(from) => {
            trace.event(record, Fact::SeesThrough { sender: from })
        }
        _ => None,
    })?;
    Some(KeyEvent { at: first.at.max(spread.at), ..first.about(spread.topic) })
}
