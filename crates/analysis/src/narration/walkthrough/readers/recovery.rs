//! Finds the key events of a node's recovery after its fault is repaired.
//!
//! For example: n1 restarts and has missed commits 7 to 9, steps down, discards an uncommitted
//! entry, and catches up with the leader's log. What a node can miss depends on the protocol, so
//! each way of catching up is tried in turn, and the first that the trace shows is used.
//!
//! The *repair* is the trace record in which the fault ends.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::assessment::{Evidence, FaultEffect};
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::{
    Address, CrashDurability, DecisionKind, EventId, EventKind, Instant, ProtocolEvent, Record,
};
use itertools::Itertools;

use super::{CANDIDATES_MAX, detectors};
use crate::narration::walkthrough::fact::{Missed, RecoveryKind};
use crate::narration::walkthrough::trace::{Records, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// Even in a healthy cluster, a node may learn of a commit this many message delays after another.
const USUAL_LAG_HOPS: u64 = 10;

/// The recovery of one node.
struct Recovery<'a> {
    trace: &'a Trace<'a>,
    node: Address,
    /// Whether the node restarts, resumes, is reconnected, or has been reachable all along.
    kind: RecoveryKind,
    /// The record in which the fault ends.
    repair: &'a Record,
}

/// What a node has missed, and the event in which it has caught up.
struct CatchUp {
    missed: Missed,
    event: KeyEvent,
}

/// A record in which a node learns that a log slot is committed.
#[derive(Clone, Copy)]
struct Commit<'a> {
    record: &'a Record,
    slot: u64,
}

/// The newest version of a key, and the record in which a replica first stored it.
struct NewestVersion {
    /// The timestamp, and the node that assigned it.
    version: (u64, Address),
    first_stored: EventId,
}

/// Returns the recovery of one of a fault's nodes, from the record in which the fault ends.
pub(in crate::narration::walkthrough) fn after_repair(
    trace: &Trace<'_>,
    repair_id: EventId,
) -> Option<Vec<KeyEvent>> {
    // A fault that has had no effect leaves nothing to recover from.
    trace.fault.activated?;
    let repair = trace.session.record(repair_id)?;

    let mut nodes = trace.fault.targets.clone();
    nodes.retain(|node| trace.is_running(*node, repair.at) && trace.is_correct(*node));
    // Try the former leader first: its recovery also shows it stepping down.
    let former_leader = trace.session.fault_history(trace.fault.fault.id).replaced;
    nodes.sort_by_key(|node| Some(*node) != former_leader);

    nodes.into_iter().take(CANDIDATES_MAX).find_map(|node| {
        let kind = recovery_kind(trace, node, repair.at);
        // A node that was reachable all along may be recovering from another fault.
        if kind.was_reachable() && trace.has_concurrent_fault {
            return None;
        }
        Recovery { trace, node, kind, repair }.events()
    })
}

fn recovery_kind(trace: &Trace<'_>, node: Address, repaired_at: Instant) -> RecoveryKind {
    if trace.fault.effect == FaultEffect::Paused {
        return RecoveryKind::Resumption;
    }
    let mut changes = trace.session.process_changes();
    let restarts = changes.any(|change| change.node == node && change.at == repaired_at);

    if restarts && is_disk_wiped(trace, node) {
        RecoveryKind::EmptyDisk
    } else if restarts {
        RecoveryKind::Restart
    } else if trace.fault.is_partition() {
        RecoveryKind::Reconnection
    } else {
        RecoveryKind::Repair
    }
}

/// Checks later faults too, because it takes a new fault to wipe the disk of a node that is down.
fn is_disk_wiped(trace: &Trace<'_>, node: Address) -> bool {
    trace.session.faults().iter().any(|(fault, _)| {
        matches!(fault.spec.inner(), FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. })
            && fault.at >= trace.fault.fault.at
            && trace.session.targets_of(fault.id).unwrap_or_default().contains(&node)
    })
}

impl RecoveryKind {
    /// Returns whether the fault ended without a restart, a resumption or a healed partition.
    fn was_reachable(self) -> bool {
        self == RecoveryKind::Repair
    }
}

impl Recovery<'_> {
    /// Returns the node's return, any stepping down or discarding of entries, and its catching up.
    fn events(&self) -> Option<Vec<KeyEvent>> {
        let CatchUp { missed, event: caught_up } = self
            .catch_up_on_log()
            .or_else(|| self.catch_up_on_keys())
            .or_else(|| self.catch_up_from_primary())
            .or_else(|| self.resolved_transaction())
            .or_else(|| self.end_of_suspicion())
            .or_else(|| self.first_acknowledged_write())
            .or_else(|| self.first_delivered_message())?;

        let step_down = self.first_decision(caught_up.at, |kind| {
            matches!(kind, DecisionKind::StepsDown(_) | DecisionKind::LeaseExpires)
        });
        let discard =
            self.first_decision(caught_up.at, |kind| matches!(kind, DecisionKind::Discards { .. }));
        let mut events = Vec::new();
        events.extend(step_down);
        events.extend(discard);
        events.push(caught_up);
        events.sort_by_key(KeyEvent::record);

        let returns = KeyEvent {
            evidence: Evidence::of(self.repair),
            at: self.repair.at,
            node: self.node,
            topic: events[0].topic,
            shown: Vec::new(),
            fact: Fact::Returns { how: self.kind, missed },
        };
        events.insert(0, returns);
        Some(events)
    }

    /// In a replicated log, the node learns the commits that it has missed, and those since.
    fn catch_up_on_log(&self) -> Option<CatchUp> {
        if !self.trace.session.facts().replicates_log {
            return None;
        }
        // The node has missed the slots after `last_known`, up to `last_missed`.
        let frontier = self.commit_frontier()?;
        let last_missed = frontier.iter().rfind(|commit| commit.record.id < self.repair.id)?.slot;
        let last_known =
            if self.kind == RecoveryKind::EmptyDisk { 0 } else { self.last_known_slot() };
        if !self.is_behind(&frontier, last_known, self.repair) {
            return None;
        }

        // The log keeps growing, so the node must also be level with the others by then.
        let caught_up = self.after_repair().iter().filter_map(Commit::of).find(|commit| {
            self.is_at_node(commit.record)
                && commit.slot >= last_missed
                && !self.is_behind(&frontier, commit.slot, commit.record)
        })?;
        let missed = Missed::Commits { first: last_known + 1, last: last_missed };
        self.caught_up_at(caught_up.record, missed)
    }

    /// Lists the *frontier* of the log: each commit of a higher slot than any before, at whichever
    /// correct node learns of it first.
    fn commit_frontier(&self) -> Option<Vec<Commit<'_>>> {
        let mut frontier: Vec<Commit<'_>> = Vec::new();
        for commit in self.trace.all().iter().filter_map(Commit::of) {
            let extends_log = frontier.last().is_none_or(|last| commit.slot > last.slot);
            if extends_log && self.trace.is_correct(commit.record.who?) {
                frontier.push(commit);
            }
        }
        Some(frontier)
    }

    /// Returns whether a node that knows the log up to `slot` lags more than usual at a record.
    fn is_behind(&self, frontier: &[Commit<'_>], slot: u64, now: &Record) -> bool {
        let Some(next) = frontier.iter().find(|commit| commit.slot > slot) else { return false };
        next.record.id < now.id && self.exceeds_usual_lag(next.record, now)
    }

    /// Returns the node's last commit before the repair, which may be long before the fault.
    fn last_known_slot(&self) -> u64 {
        self.trace
            .session
            .newest_records()
            .filter(|record| record.id < self.repair.id && self.is_at_node(record))
            .find_map(Commit::of)
            .map_or(0, |commit| commit.slot)
    }

    /// In a replicated store, the node gets the newest version of each key.
    fn catch_up_on_keys(&self) -> Option<CatchUp> {
        if self.kind.was_reachable() {
            return None;
        }
        let mut missing = self.missed_versions();
        if missing.is_empty() {
            return None;
        }

        for (record, stored) in self.after_repair().stored_versions() {
            let is_newest =
                missing.get(&stored.key).is_some_and(|newest| stored.version >= newest.version);
            if self.is_at_node(record) && is_newest {
                missing.remove(&stored.key);
            }
            if missing.is_empty() {
                return self.caught_up_at(record, Missed::Keys);
            }
        }
        None
    }

    /// Returns, by key, each newest version that most replicas have at the repair and the node
    /// lacks.
    fn missed_versions(&self) -> BTreeMap<u64, NewestVersion> {
        let has_empty_disk = self.kind == RecoveryKind::EmptyDisk;
        let mut newest_versions: BTreeMap<u64, NewestVersion> = BTreeMap::new();
        let mut local_versions = BTreeMap::new();
        let mut replica_counts: BTreeMap<_, usize> = BTreeMap::new();
        for (record, stored) in self.before_repair().stored_versions() {
            *replica_counts.entry((stored.key, stored.version)).or_default() += 1;
            if self.is_at_node(record) && !has_empty_disk {
                local_versions.insert(stored.key, stored.version);
            }
            if newest_versions.get(&stored.key).is_none_or(|known| stored.version > known.version) {
                let newest = NewestVersion { version: stored.version, first_stored: record.id };
                newest_versions.insert(stored.key, newest);
            }
        }

        newest_versions.retain(|key, newest| {
            // An update that most nodes still lack is simply in flight.
            let is_on_majority =
                2 * replica_counts[&(*key, newest.version)] > self.trace.cluster.desired;
            let is_missing = local_versions.get(key).is_none_or(|local| *local < newest.version);
            // The node may have stored an older update before the first record of the trace.
            let is_certain = newest.first_stored > self.trace.fault.injected || has_empty_disk;
            is_on_majority && is_missing && is_certain
        });
        newest_versions
    }

    /// In primary-backup replication, the node gets the primary's data, which is sent whole.
    fn catch_up_from_primary(&self) -> Option<CatchUp> {
        let stores_newest_first =
            self.before_repair().iter().rev().filter(|record| is_store(record));
        // This is the oldest store at another node since this node's own last one.
        let first_missed =
            stores_newest_first.take_while(|store| !self.is_at_node(store)).last()?;
        if !self.exceeds_usual_lag(first_missed, self.repair) {
            return None;
        }

        let mut local_stores =
            self.after_repair().iter().filter(|record| is_store(record) && self.is_at_node(record));
        // The transfer is the first store that another node's message, sent after the repair, has
        // caused.
        let transfer = local_stores.find(|store| {
            let cause = self.trace.trigger(store);
            cause
                .is_some_and(|message| message.from.is_node() && message.send_id() > self.repair.id)
        })?;
        self.caught_up_at(transfer, Missed::Data)
    }

    /// The node learns the outcome of a transaction in doubt, or sends it to a participant.
    fn resolved_transaction(&self) -> Option<CatchUp> {
        // A participant is in doubt if it voted yes well before the repair, and has not ended the
        // transaction. Find the first such doubt that a message to or from this node ends.
        let mut in_doubt = BTreeSet::new();
        for (record, event) in self.trace.all().protocol_events() {
            match *event {
                ProtocolEvent::TransactionVoted { transaction, yes: true }
                    if record.id < self.repair.id
                        && self.exceeds_usual_lag(record, self.repair) =>
                {
                    in_doubt.insert((record.who, transaction.key()));
                }
                ProtocolEvent::TransactionEnded { transaction, commit } => {
                    let was_in_doubt = in_doubt.remove(&(record.who, transaction.key()));
                    if was_in_doubt
                        && record.id > self.repair.id
                        && let Some(outcome) = self.trace.trigger(record)
                        && outcome.involves(self.node)
                    {
                        let fact = Fact::EndsDoubt { source: outcome.from, commits: commit };
                        let event = self.trace.event_with_causes(record, fact)?;
                        return Some(CatchUp { missed: Missed::Outcome(outcome.to), event });
                    }
                }
                _ => {}
            }
        }
        None
    }

    /// In a failure detector, the peers stop suspecting the node.
    fn end_of_suspicion(&self) -> Option<CatchUp> {
        // A concurrent fault may be the reason for the suspicion.
        if !self.trace.cluster.is_failure_detector || self.trace.has_concurrent_fault {
            return None;
        }
        let suspecting = detectors::suspecting_at(self.trace, self.node, self.repair);
        if suspecting.is_empty() {
            return None;
        }

        let end = detectors::end_of_suspicion(self.trace, self.node, self.repair)?;
        let event = self.trace.event(end, Fact::TrustsAgain { member: self.node })?;
        Some(CatchUp { missed: Missed::SuspectedBy(suspecting.len()), event })
    }

    /// The node acknowledges a write again. If writes stopped during the fault, any node may do so.
    fn first_acknowledged_write(&self) -> Option<CatchUp> {
        if self.kind.was_reachable() {
            return None;
        }
        let downtime = self.trace.since_fault().up_to(self.repair);
        let start = downtime.iter().next()?;
        // Ignore the acknowledgements just after the fault, whose writes were already under way.
        let was_serving = downtime
            .sent()
            .any(|message| message.is_write_ack() && self.exceeds_usual_lag(start, message.record));
        // A short downtime may simply have had no write.
        let is_long = self.repair.at.since(start.at) > self.trace.session.scenario().bounds.on_time;
        let had_outage = is_long && !was_serving;

        let ack = self.after_repair().sent().find(|message| {
            message.is_write_ack()
                && matches!(message.to, Address::Client(_))
                && (message.from == self.node || had_outage)
        })?;
        let event = self.trace.event_showing(ack, Fact::Responds { client: ack.to });
        Some(CatchUp { missed: Missed::Unknown, event })
    }

    /// A message from the node is delivered again, if possible to another node.
    fn first_delivered_message(&self) -> Option<CatchUp> {
        if self.kind.was_reachable() {
            return None;
        }
        let message = self
            .after_repair()
            .delivered()
            .filter(|message| message.from == self.node && message.to != self.node)
            .find_or_first(|message| message.to.is_node())?;
        // Clients and the monitor have reached a partitioned node all along.
        if self.kind == RecoveryKind::Reconnection && !message.to.is_node() {
            return None;
        }
        let event = self.trace.event_showing(message, Fact::IsReachable { by: message.to });
        Some(CatchUp { missed: Missed::Unknown, event })
    }

    /// Describes the record in which the node has received all that it `missed`.
    fn caught_up_at(&self, record: &Record, missed: Missed) -> Option<CatchUp> {
        let source = self.trace.trigger(record).map_or(self.node, |message| message.from);
        let fact = Fact::HasCaughtUp { missed, source, after: record.at.since(self.repair.at) };
        Some(CatchUp { missed, event: self.trace.event_with_causes(record, fact)? })
    }

    /// Returns the node's first decision of some kind between the repair and `end`.
    fn first_decision(
        &self,
        end: Instant,
        is_wanted: fn(DecisionKind) -> bool,
    ) -> Option<KeyEvent> {
        let (record, kind) = self
            .after_repair()
            .decisions()
            .take_while(|(record, _)| record.at <= end)
            .find(|(record, kind)| self.is_at_node(record) && is_wanted(*kind))?;
        self.trace.event_with_causes(record, Fact::Decision(kind))
    }

    fn before_repair(&self) -> Records<'_> {
        self.trace.all().up_to(self.repair)
    }

    fn after_repair(&self) -> Records<'_> {
        self.trace.all().after(self.repair)
    }

    fn is_at_node(&self, record: &Record) -> bool {
        record.who == Some(self.node)
    }

    /// Returns whether two records are further apart than a healthy node would lag.
    fn exceeds_usual_lag(&self, earlier: &Record, later: &Record) -> bool {
        later.at.since(earlier.at) > self.trace.hops(USUAL_LAG_HOPS)
    }
}

impl Commit<'_> {
    fn of(record: &Record) -> Option<Commit<'_>> {
        match record.what {
            EventKind::Noted(ProtocolEvent::Decided { slot, .. }) => Some(Commit { record, slot }),
            _ => None,
        }
    }
}

/// Returns whether a primary or a backup stores the data in this record.
fn is_store(record: &Record) -> bool {
    matches!(record.what, EventKind::Noted(ProtocolEvent::Stored { .. }))
}
