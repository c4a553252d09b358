//! A node that comes back: what it has missed, what it gives up, and when it has caught up.

use std::collections::{BTreeMap, BTreeSet};

use super::{CANDIDATES_MAX, Events, detectors};
use crate::faults::FaultSpec;
use crate::lab::assessment::{Evidence, FaultEffect};
use crate::narration::walkthrough::fact::{Comeback, Missed};
use crate::narration::walkthrough::trace::{Records, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::sim::collections::Sort;
use crate::sim::{
    Address, CrashDurability, DecisionKind as D, EventId, EventKind, Instant, Outcome,
    ProtocolEvent as P, Record,
};

/// In a healthy cluster too, a node may learn of a commit this many hops after the first one does.
const USUAL_LAG_HOPS: u64 = 10;

struct Return<'a> {
    trace: &'a Trace<'a>,
    node: Address,
    how: Comeback,
    /// The record in which the fault ends.
    start: &'a Record,
}

/// What a node has missed, and the event in which it has made up for that.
type Arrears = Option<(Missed, KeyEvent)>;

/// Tells how one of a fault's nodes rejoins, from the record in which the fault ends.
pub(in crate::narration::walkthrough) fn after_repair(
    trace: &Trace<'_>,
    healed: EventId,
) -> Events {
    trace.fault.activated?;
    let start = trace.session.record(healed)?;
    let replaced = trace.session.fault_history(trace.fault.fault.id).replaced;
    let mut nodes = trace.fault.targets.clone();
    nodes.retain(|node| trace.is_running(*node, start.at) && trace.is_correct(*node));
    // The former leader has the most to give up.
    nodes.order_by_key(|node| Some(*node) != replaced);
    nodes.into_iter().take(CANDIDATES_MAX).find_map(|node| {
        let how = comeback(trace, node, start.at);
        // A node that was there all along may be recovering from another fault.
        if how == Comeback::Repair && trace.has_rival {
            return None;
        }
        Return { trace, node, how, start }.events()
    })
}

fn comeback(trace: &Trace<'_>, node: Address, at: Instant) -> Comeback {
    let session = trace.session;
    // The disk of a node that is already down is wiped by a fault of its own.
    let is_wiped = session.faults().iter().any(|(fault, _)| {
        matches!(fault.spec.inner(), FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. })
            && fault.at >= trace.fault.fault.at
            && session.targets_of(fault.id).unwrap_or_default().contains(&node)
    });
    let starts = session.process_changes().any(|(time, who, _)| who == node && time == at);
    match trace.fault.effect {
        FaultEffect::Paused => Comeback::Resumption,
        _ if starts && is_wiped && session.facts().uses_disk => Comeback::EmptyDisk,
        _ if starts => Comeback::Restart,
        _ if trace.fault.is_partition() => Comeback::Reconnection,
        _ => Comeback::Repair,
    }
}

impl Return<'_> {
    fn events(&self) -> Events {
        let (missed, end) = self
            .log()
            .or_else(|| self.keys())
            .or_else(|| self.data())
            .or_else(|| self.transaction())
            .or_else(|| self.reputation())
            .or_else(|| self.service())
            .or_else(|| self.presence())?;
        let mut events = Vec::new();
        events
            .extend(self.decision(&end, |kind| matches!(kind, D::StepsDown(_) | D::LeaseExpires)));
        events.extend(self.decision(&end, |kind| matches!(kind, D::Discards { .. })));
        events.push(end);
        events.order_by_key(KeyEvent::record);
        let comes_back = KeyEvent {
            evidence: Evidence::of(self.start),
            at: self.start.at,
            who: self.node,
            topic: events[0].topic,
            shown: Vec::new(),
            fact: Fact::ComesBack { how: self.how, missed },
        };
        events.insert(0, comes_back);
        Some(events)
    }

    fn earlier(&self) -> Records<'_> {
        self.trace.all().up_to(self.start)
    }

    fn later(&self) -> Records<'_> {
        self.trace.all().after(self.start)
    }

    fn is_own(&self, record: &Record) -> bool {
        record.who == Some(self.node)
    }

    /// Returns whether news that others had in one record should have reached the node by another.
    fn is_overdue(&self, news: &Record, now: &Record) -> bool {
        now.at.since(news.at).0 > USUAL_LAG_HOPS * self.trace.session.hop().0
    }

    /// Tells the node's first decision of some kind before the event `end`.
    fn decision(&self, end: &KeyEvent, is_wanted: fn(D) -> bool) -> Option<KeyEvent> {
        let mut decisions = self.later().decisions().take_while(|(record, _)| record.at <= end.at);
        let (record, kind) =
            decisions.find(|(record, kind)| self.is_own(record) && is_wanted(*kind))?;
        self.trace.prompted(record, Fact::Decision(kind))
    }

    fn made_up(&self, missed: Missed, record: &Record) -> Arrears {
        let source = self.trace.trigger(record).map_or(self.node, |message| message.from);
        let fact = Fact::MakesUp { missed, source, after: record.at.since(self.start.at) };
        Some((missed, self.trace.prompted(record, fact)?))
    }

    /// The node learns the commits that it has missed, and those that have followed.
    fn log(&self) -> Arrears {
        if !self.trace.session.facts().replicates_log {
            return None;
        }
        // Each commit that takes the log further, at whichever correct node knows of it first.
        let mut frontier: Vec<(&Record, u64)> = Vec::new();
        let mut own = Vec::new();
        for (record, note) in self.trace.all().notes() {
            let P::Decided { slot, .. } = *note else { continue };
            if self.is_own(record) {
                own.push((record, slot));
            }
            if frontier.last().is_none_or(|(_, last)| slot > *last)
                && self.trace.is_correct(record.who?)
            {
                frontier.push((record, slot));
            }
        }
        let known = if self.how == Comeback::EmptyDisk { 0 } else { self.last_known_commit() };
        let (_, last) = *frontier.iter().rfind(|(record, _)| record.id < self.start.id)?;
        let is_behind = |slot: u64, now: &Record| {
            let next = frontier.iter().find(|(_, other)| *other > slot);
            next.is_some_and(|(commit, _)| commit.id < now.id && self.is_overdue(commit, now))
        };
        if !is_behind(known, self.start) {
            return None;
        }
        let (caught_up, _) = own.into_iter().find(|(record, slot)| {
            record.id > self.start.id && *slot >= last && !is_behind(*slot, record)
        })?;
        self.made_up(Missed::Commits { first: known + 1, last }, caught_up)
    }

    /// Returns the last commit that the node has learned of, which may be long before the fault.
    fn last_known_commit(&self) -> u64 {
        let earlier =
            self.trace.session.newest_records().filter(|record| record.id < self.start.id);
        let mut commits = earlier.filter_map(|record| match record.what {
            EventKind::Noted(P::Decided { slot, .. }) if self.is_own(record) => Some(slot),
            _ => None,
        });
        commits.next().unwrap_or(0)
    }

    /// A replica gets the newest version of each key.
    fn keys(&self) -> Arrears {
        let mut newest = BTreeMap::new();
        let mut own = BTreeMap::new();
        let mut copies: BTreeMap<_, usize> = BTreeMap::new();
        for (record, note) in self.earlier().notes() {
            let P::Holds(held) = note else { continue };
            *copies.entry((held.key, held.version)).or_default() += 1;
            if self.is_own(record) && self.how != Comeback::EmptyDisk {
                own.insert(held.key, held.version);
            }
            if newest.get(&held.key).is_none_or(|(version, _)| held.version > *version) {
                newest.insert(held.key, (held.version, record.id));
            }
        }
        // What the node had stored before the fault may be beyond the start of the records.
        newest.retain(|key, (version, record)| {
            // An update that most nodes still lack is simply on its way.
            2 * copies[&(*key, *version)] > self.trace.cluster.desired
                && own.get(key) < Some(version)
                && (*record > self.trace.fault.injected || self.how == Comeback::EmptyDisk)
        });
        if newest.is_empty() || self.how == Comeback::Repair {
            return None;
        }
        let missed = Missed::Keys;
        for (record, note) in self.later().notes().filter(|(record, _)| self.is_own(record)) {
            let P::Holds(held) = note else { continue };
            newest.retain(|key, (version, _)| *key != held.key || *version > held.version);
            if newest.is_empty() {
                return self.made_up(missed, record);
            }
        }
        None
    }

    /// A backup gets the primary's data, which is sent whole.
    fn data(&self) -> Arrears {
        let stores =
            self.earlier().notes().rev().filter(|(_, note)| matches!(note, P::Stored { .. }));
        let (first_missed, _) = stores.take_while(|(record, _)| !self.is_own(record)).last()?;
        if !self.is_overdue(first_missed, self.start) {
            return None;
        }
        let (stored, _) = self.later().notes().find(|(record, note)| {
            matches!(note, P::Stored { .. })
                && self.is_own(record)
                && self
                    .trace
                    .trigger(record)
                    .is_some_and(|message| message.from.is_node() && message.sent() > self.start.id)
        })?;
        self.made_up(Missed::Data, stored)
    }

    /// The node learns the outcome of a transaction in doubt, or tells it to a participant.
    fn transaction(&self) -> Arrears {
        let mut in_doubt = BTreeSet::new();
        for (record, note) in self.trace.all().notes() {
            match *note {
                P::TransactionVoted { transaction, yes: true }
                    if record.id < self.start.id && self.is_overdue(record, self.start) =>
                {
                    in_doubt.insert((record.who, transaction.key()));
                }
                P::TransactionEnded { transaction, commit } => {
                    if in_doubt.remove(&(record.who, transaction.key()))
                        && record.id > self.start.id
                        && let Some(message) = self.trace.trigger(record)
                        && [message.from, message.to].contains(&self.node)
                    {
                        let fact = Fact::EndsDoubt { source: message.from, commits: commit };
                        return Some((
                            Missed::Outcome(message.to),
                            self.trace.prompted(record, fact)?,
                        ));
                    }
                }
                _ => {}
            }
        }
        None
    }

    /// The peers of a failure detector stop suspecting the node.
    fn reputation(&self) -> Arrears {
        let doubters = detectors::doubters(self.trace, self.node, self.start);
        // Beside another fault, the suspicion may be the work of that.
        if !self.trace.cluster.only_detects || doubters.is_empty() || self.trace.has_rival {
            return None;
        }
        let trusted = detectors::trusted_again(self.trace, self.node, self.start)?;
        let event = self.trace.event(trusted, Fact::TrustsAgain { member: self.node })?;
        Some((Missed::Trust(doubters.len()), event))
    }

    /// A client is served again: by the node itself or, if none was served without it, by any.
    fn service(&self) -> Arrears {
        if self.how == Comeback::Repair {
            return None;
        }
        let absence = self.trace.since_fault().up_to(self.start);
        let first = absence.iter().next()?;
        let was_serving = absence.sent().any(|message| {
            message.detail.answers() == Some(Outcome::Written)
                && self.is_overdue(first, message.record)
        });
        // A short absence may simply have had no write.
        let is_long = self.start.at.since(first.at) > self.trace.session.scenario().bounds.on_time;
        let response = self.later().sent().find(|message| {
            message.detail.answers() == Some(Outcome::Written)
                && matches!(message.to, Address::Client(_))
                && (message.from == self.node || is_long && !was_serving)
        })?;
        Some((
            Missed::Unknown,
            self.trace.showing(response, Fact::Responds { client: response.to }),
        ))
    }

    /// The node is heard from again.
    fn presence(&self) -> Arrears {
        if self.how == Comeback::Repair {
            return None;
        }
        let own = self
            .later()
            .arrived()
            .filter(|message| message.from == self.node && message.to != self.node);
        let message = own.min_by_key(|message| !message.to.is_node())?;
        // Clients and the monitor have reached a partitioned node all along.
        if self.how == Comeback::Reconnection && !message.to.is_node() {
            return None;
        }
        Some((Missed::Unknown, self.trace.showing(message, Fact::IsHeard { by: message.to })))
    }
}
