//! Eventual delivery: every update that one node stores reaches all running nodes within a bound.
//!
//! A node that receives a newer version of the key counts as having the update. The time is
//! measured from when the update is first stored, or from when a node that lacks it comes back up,
//! whichever is later. No bound can hold during a partition or total message loss, so a delay is
//! reported but tolerated while faults affect the nodes that have the update, or those that lack it.
//! An update that is still missing at the end of the run is a violation.
//!
//! Two kinds of update need not arrive. One is a write that was never acknowledged, and that only
//! crashed nodes had. The other is a delete of a key for which no running node has a value, since
//! tombstones expire.
//!
//! If both sides of a partition keep writing a key, each side's newer versions hide the updates
//! that it missed. The oracle therefore also reports a key whose replicas keep differing while the
//! sides exchange no updates, and a node that exchanges updates in one direction only.
//! Nodes that overwrite a key before each other's updates arrive look the same, so these two checks
//! apply only if something can block updates.

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;

use super::one_way_isolation::OneWayDetector;
use super::open_writes::{OpenWrites, Stored, Version};
use super::partitioned_store::PartitionDetector;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::{
    Address, Direction, EventId, EventKind, FaultId, FaultPrimitive, Instant, NodeSelector,
    ProcessState, ProtocolEvent, Record, Span, StoredVersion,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "eventual delivery",
    grade: Severity::Stall,
    says: "Every running node receives each update, or a newer one, within the bound (Demers et \
           al. 1987).",
    hears: Subscriptions::COPIES
        .and(Subscriptions::LIVES)
        .and(Subscriptions::CALLS)
        .and(Subscriptions::REST),
    make: |bounds, nodes| Box::new(EventualDelivery::new(bounds, nodes)),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "eventual delivery",
    violation: "undelivered update",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(150, "UNDELIVERED", "Some nodes have not received the update."),
};

/// Maximum number of nodes listed in a finding.
const LISTED_NODES_MAX: usize = 5;

/// The replication state of one key.
#[derive(Clone, Debug)]
struct KeyState {
    /// The newest version that was acknowledged, or that a node has which is not crashed.
    newest: Stored,
    /// The newest version that was acknowledged.
    acknowledged: Stored,
    /// The version stored by each node, by node index.
    stored: Vec<Stored>,
    /// The versions that some running node lacks, oldest first, each with the time from which its
    /// delivery delay is measured.
    undelivered_versions: Vec<(Version, Instant)>,
    /// Time since which at least one node has lacked the newest version, without interruption.
    lagging_since: Option<Instant>,
}

impl KeyState {
    fn update_lagging_since(&mut self, now: Instant) {
        let lags = !self.undelivered_versions.is_empty();
        self.lagging_since = lags.then(|| self.lagging_since.unwrap_or(now));
    }
}

/// A version of a key that has not yet reached every running node.
#[derive(Clone, Copy, Debug)]
struct PendingDelivery {
    /// The event at which the version was first stored on any node.
    event: EventId,
    /// Number of running nodes that lack the version.
    missing: u32,
}

/// A key with an undelivered update.
#[derive(Clone, Copy, Debug)]
struct Undelivered {
    key: u64,
    since: Instant,
    /// The event at which the update was first stored.
    event: EventId,
    symptom: Symptom,
}

#[derive(Clone, Copy, Debug)]
enum Symptom {
    /// This version has missed its deadline.
    Overdue(Version),
    /// The key differs between the sides of a partition.
    Partitioned,
    /// No update has travelled in this direction at this node.
    OneWay(Address, Direction),
}

/// Tracks the versions stored by each node.
#[derive(Clone, Debug)]
struct EventualDelivery {
    within: Span,
    up: Vec<bool>,
    /// The nodes that have ever been Byzantine. Their state is unknown, and they need not receive
    /// updates.
    byzantine: BTreeSet<Address>,
    running_count: u32,
    keys: OrdMap<u64, KeyState>,
    pending_deliveries: BTreeMap<(Instant, u64, Version), PendingDelivery>,
    open_writes: OpenWrites,
    partition_detector: PartitionDetector,
    one_way_detector: OneWayDetector,
    /// The active faults that can block updates between running nodes.
    blocking_faults: BTreeSet<FaultId>,
    /// For each impaired link between two single nodes, the active fault that impairs it.
    link_faults: Vec<FaultId>,
    /// The last time that a fault ended while updates could be blocked.
    unblocked_at: Option<Instant>,
    /// Whether the settings may have kept the nodes from gossiping.
    was_gossip_off: bool,
    /// The key on which two sides of a partition differed at the last check.
    divergent_key: Option<u64>,
    reported: Option<Subject>,
    /// Whether an update was still overdue after the cluster had had time to recover from its last
    /// fault. If so, the verdict stays `Stalled`.
    missed_recovery: bool,
}

impl EventualDelivery {
    fn new(bounds: &Bounds, nodes: u16) -> EventualDelivery {
        EventualDelivery {
            within: bounds.progress_within,
            up: vec![true; usize::from(nodes)],
            byzantine: BTreeSet::new(),
            running_count: u32::from(nodes),
            keys: OrdMap::new(),
            pending_deliveries: BTreeMap::new(),
            open_writes: OpenWrites::default(),
            partition_detector: PartitionDetector::new(bounds.progress_within),
            one_way_detector: OneWayDetector::default(),
            blocking_faults: BTreeSet::new(),
            link_faults: Vec::new(),
            unblocked_at: None,
            was_gossip_off: false,
            divergent_key: None,
            reported: None,
            missed_recovery: false,
        }
    }

    /// Lists the deliveries that have missed their deadline, oldest first.
    fn overdue(
        &self,
        now: Instant,
    ) -> impl Iterator<Item = (&(Instant, u64, Version), &PendingDelivery)> {
        let pending = self.pending_deliveries.iter();
        pending.take_while(move |((since, ..), _)| now.since(*since) >= self.within)
    }

    /// Returns whether a key's newest update is a delete, and no running node has a value for it.
    fn is_deleted_everywhere(&self, key: u64) -> bool {
        let KeyState { newest, stored, .. } = &self.keys[&key];
        !newest.has_value && stored.iter().zip(&self.up).all(|(held, up)| !(*up && held.has_value))
    }

    /// Stops tracking the keys whose overdue deliveries would change nothing.
    fn forget_deleted_keys(&mut self, now: Instant) {
        loop {
            let oldest = self.overdue(now).next().map(|((_, key, _), _)| *key);
            let Some(key) = oldest.filter(|key| self.is_deleted_everywhere(*key)) else { return };
            let Some(replicas) = self.keys.remove(&key) else { return };
            for (version, since) in replicas.undelivered_versions {
                self.pending_deliveries.remove(&(since, key, version));
            }
        }
    }

    /// Returns whether a healthy node lacks an update that another has had for the whole bound. A
    /// node is healthy if it is running and no fault affects it.
    fn is_overdue_between_healthy_nodes(&self, truth: &GroundTruth, now: Instant) -> bool {
        let nodes = (1..=truth.nodes()).map(Address::Node);
        let healthy: Vec<Address> = nodes
            .filter(|who| self.up[who.index()] && !truth.held_within(*who, now, Span::ZERO))
            .collect();
        self.overdue(now).any(|((_, key, version), _)| {
            let stored = &self.keys[key].stored;
            let mut copies = healthy.iter().map(|who| stored[who.index()]);
            copies.clone().any(|copy| copy.version >= *version && now.since(copy.at) >= self.within)
                && copies.any(|copy| copy.version < *version)
                && !self.is_deleted_everywhere(*key)
        })
    }

    /// Returns the oldest overdue update. If no update is overdue, reports `divergent_key`, a key
    /// on which the two sides of a partition disagree, or else a node that is isolated in one
    /// direction.
    fn oldest_overdue(&self, divergent_key: Option<u64>, now: Instant) -> Option<Undelivered> {
        let oldest = self.overdue(now).find(|((_, key, _), _)| !self.is_deleted_everywhere(*key));
        if let Some((&(since, key, version), due)) = oldest {
            let symptom = Symptom::Overdue(version);
            return Some(Undelivered { key, since, event: due.event, symptom });
        }
        if !self.may_be_blocked(now) {
            return None;
        }
        if let Some(key) = divergent_key
            && let Some(&KeyState { lagging_since: Some(since), newest, .. }) = self.keys.get(&key)
        {
            let event = newest.event;
            return Some(Undelivered { key, since, event, symptom: Symptom::Partitioned });
        }
        let (who, way, wait) = self.one_way_detector.overdue(self.within, now)?;
        let (key, event) = wait.update;
        Some(Undelivered { key, since: wait.since, event, symptom: Symptom::OneWay(who, way) })
    }

    /// Returns whether something can block updates between running nodes, or did within the bound.
    fn may_be_blocked(&self, now: Instant) -> bool {
        self.was_gossip_off
            || !self.blocking_faults.is_empty()
            || self.can_links_isolate()
            || self.unblocked_at.is_some_and(|at| now.since(at) < self.within)
    }

    /// Returns whether enough single links are impaired to cut a node off. Otherwise updates go
    /// round them, because every node gossips with every other.
    fn can_links_isolate(&self) -> bool {
        !self.link_faults.is_empty() && self.link_faults.len() + 1 >= self.running_count as usize
    }

    fn update_blocking(&mut self, record: &Record, truth: &GroundTruth) {
        self.was_gossip_off |= truth.facts.starts_without_gossip;
        match &record.what {
            EventKind::Pulled { fault, lever: primitive } => {
                let leaves_updates_alone = matches!(
                    **primitive,
                    FaultPrimitive::Power { .. }
                        | FaultPrimitive::Disk { .. }
                        | FaultPrimitive::Clock { .. }
                        | FaultPrimitive::Gray { .. }
                        | FaultPrimitive::Content { .. }
                        | FaultPrimitive::Early { .. }
                );
                let is_single_link = matches!(&**primitive, FaultPrimitive::Link { from, to, .. }
                    if from.members().len() == 1 && to.members().len() == 1);
                if is_single_link {
                    self.link_faults.push(*fault);
                } else if !leaves_updates_alone {
                    self.blocking_faults.insert(*fault);
                }
            }
            EventKind::Healed(fault) => {
                let was_isolating = self.link_faults.contains(fault) && self.can_links_isolate();
                self.link_faults.retain(|other| other != fault);
                if self.blocking_faults.remove(fault) || was_isolating {
                    self.unblocked_at = Some(record.at);
                }
            }
            EventKind::Switched { switch: "rumours" | "anti_entropy", on: false } => {
                self.was_gossip_off = true;
            }
            _ => {}
        }
    }

    /// Lists the running nodes that lack an update which at least half of the nodes have, and those
    /// whose own update no other node has. Other updates may simply be on their way.
    fn waiting_nodes(&self) -> Vec<(Address, Direction, (u64, EventId))> {
        let mut waiting = Vec::new();
        for (&(_, key, version), due) in &self.pending_deliveries {
            if self.is_deleted_everywhere(key) {
                continue;
            }
            let stored = &self.keys[&key].stored;
            let writer = version.1;
            let mut running =
                (1..).map(Address::Node).zip(stored).filter(|(who, _)| self.up[who.index()]);
            if due.missing * 2 <= self.running_count {
                let lacking = running.filter(|(_, held)| held.version < version);
                waiting.extend(lacking.map(|(who, _)| (who, Direction::Receive, (key, due.event))));
            } else if due.missing + 1 == self.running_count
                && running.any(|(who, held)| who == writer && held.version == version)
            {
                waiting.push((writer, Direction::Send, (key, due.event)));
            }
        }
        waiting
    }

    fn partitioned_key(&self, now: Instant) -> Option<u64> {
        let unlike =
            self.keys.iter().filter_map(|(key, replicas)| Some((replicas.lagging_since?, *key)));
        let up = (1..).map(Address::Node).zip(&self.up).filter(|(_, up)| **up);
        self.partition_detector.longest_divergence(unlike, up.map(|(who, _)| who), now)
    }

    fn record_stored(&mut self, record: &Record, index: usize, held: &StoredVersion) {
        let (key, stored) = (held.key, Stored::new(held, record));
        if index >= self.up.len() {
            return;
        }
        let nodes = self.up.len();
        let blank = || KeyState {
            newest: Stored::NOTHING,
            acknowledged: Stored::NOTHING,
            stored: vec![Stored::NOTHING; nodes],
            undelivered_versions: Vec::new(),
            lagging_since: None,
        };
        let replicas = self.keys.entry(key).or_insert_with(blank);
        let before = std::mem::replace(&mut replicas.stored[index], stored);
        let (is_newest, lagging_since) =
            (stored.version > replicas.newest.version, replicas.lagging_since);
        if self.up[index] {
            self.update_missing_counts(key, before.version, stored.version, record.at);
        }
        if is_newest {
            // The node may have caught up and overtaken the others at once, with no interruption.
            self.keys[&key].lagging_since = lagging_since;
            self.set_newest(key, stored, record.at);
        }
    }

    fn record_acknowledged(&mut self, key: u64, write: Stored, now: Instant) {
        let Some(replicas) = self.keys.get_mut(&key) else { return };
        if write.version > replicas.acknowledged.version {
            replicas.acknowledged = write;
        }
        // The writer may have crashed while its response was on the way.
        if write.version > replicas.newest.version {
            self.set_newest(key, write, now);
        }
    }

    /// Forgets what a crashed node stored for `key`. It reports that again if it restarts.
    fn record_lost(&mut self, key: u64, index: usize, now: Instant) {
        let Some(replicas) = self.keys.get_mut(&key) else { return };
        let lost = std::mem::replace(&mut replicas.stored[index], Stored::NOTHING);
        if lost.version == replicas.newest.version
            && lost.version > replicas.acknowledged.version
            && let Some(left) = replicas
                .stored
                .iter()
                .chain([&replicas.acknowledged])
                .max_by_key(|copy| copy.version)
            && left.version < lost.version
        {
            let left = *left;
            self.set_newest(key, left, now);
        }
    }

    /// Makes `newest` the version that every running node must receive, and awaits no later one.
    fn set_newest(&mut self, key: u64, newest: Stored, now: Instant) {
        let Some(replicas) = self.keys.get_mut(&key) else { return };
        replicas.newest = newest;
        let undelivered = &mut replicas.undelivered_versions;
        while let Some((version, since)) = undelivered.pop_if(|(it, _)| *it > newest.version) {
            self.pending_deliveries.remove(&(since, key, version));
        }
        let running = replicas.stored.iter().zip(&self.up).filter(|(_, up)| **up);
        let missing = running.filter(|(held, _)| held.version < newest.version).count() as u32;
        if missing > 0 && undelivered.last().is_none_or(|(it, _)| *it < newest.version) {
            undelivered.push((newest.version, now));
            let due = PendingDelivery { event: newest.event, missing };
            self.pending_deliveries.insert((now, key, newest.version), due);
        }
        replicas.update_lagging_since(now);
    }

    /// Updates how many nodes lack each version of `key`, after one running node's version changes
    /// from `before` to `after`.
    fn update_missing_counts(&mut self, key: u64, before: Version, after: Version, now: Instant) {
        let Some(replicas) = self.keys.get_mut(&key) else { return };
        if before == after {
            return;
        }
        let Stored { version: newest, event, .. } = replicas.newest;
        if after < newest && replicas.undelivered_versions.last().is_none_or(|(v, _)| *v < newest) {
            replicas.undelivered_versions.push((newest, now));
            self.pending_deliveries
                .insert((now, key, newest), PendingDelivery { event, missing: 0 });
        }
        let (low, high) = (before.min(after), before.max(after));
        for (version, since) in
            replicas.undelivered_versions.iter().filter(|(v, _)| (low..=high).contains(v))
        {
            let Some(due) = self.pending_deliveries.get_mut(&(*since, key, *version)) else {
                continue;
            };
            if *version > low {
                due.missing = if after > before { due.missing - 1 } else { due.missing + 1 };
            }
        }
        let all = &mut self.pending_deliveries;
        replicas.undelivered_versions.retain(|(version, since)| {
            let at = (*since, key, *version);
            let lacked = all.get(&at).is_some_and(|due| due.missing > 0);
            if !lacked {
                all.remove(&at);
            }
            lacked
        });
        replicas.update_lagging_since(now);
    }

    fn on_process_state(&mut self, who: Address, lifetime: ProcessState, now: Instant) {
        let lifetime = if self.byzantine.contains(&who) { ProcessState::Down } else { lifetime };
        let index = who.index();
        let Some(up) = self.up.get_mut(index) else { return };
        let was = std::mem::replace(up, lifetime == ProcessState::Up);
        let keys: Vec<u64> = self.keys.keys().copied().collect();
        if was && lifetime != ProcessState::Up {
            self.running_count -= 1;
            for key in &keys {
                let (held, newest) = self.stored_and_newest(*key, index);
                self.update_missing_counts(*key, held, newest.max(held), now);
            }
        }
        if lifetime == ProcessState::Down {
            for key in &keys {
                self.record_lost(*key, index, now);
            }
        }
        if !was && lifetime == ProcessState::Up {
            self.running_count += 1;
            self.partition_detector.record_up(who, now);
            for key in &keys {
                let (held, newest) = self.stored_and_newest(*key, index);
                self.update_missing_counts(*key, newest.max(held), held, now);
            }
        }
    }

    fn stored_and_newest(&self, key: u64, index: usize) -> (Version, Version) {
        let replicas = &self.keys[&key];
        (replicas.stored[index].version, replicas.newest.version)
    }

    fn update_state(&mut self, record: &Record) {
        if matches!(record.what, EventKind::Healed(_) | EventKind::Life(_)) {
            self.one_way_detector.reset();
        }
        if let EventKind::Pulled { lever: primitive, .. } = &record.what
            && let FaultPrimitive::Lie { node: NodeSelector::Only(byzantine_nodes), .. } =
                &**primitive
        {
            for byzantine in byzantine_nodes {
                self.byzantine.insert(*byzantine);
                self.on_process_state(*byzantine, ProcessState::Down, record.at);
            }
        }
        if let Some((key, write)) = self.open_writes.observe(record) {
            self.record_acknowledged(key, write, record.at);
        }
        let Some(who) = record.who.filter(|who| who.is_node()) else { return };
        match &record.what {
            EventKind::Noted(ProtocolEvent::Holds(held)) => {
                self.partition_detector.record_write(who, held.version.1, record.at);
                self.one_way_detector.record_write(who, held.version.1);
                self.record_stored(record, who.index(), held);
            }
            EventKind::Noted(ProtocolEvent::Found(replicas)) => {
                replicas.iter().for_each(|held| self.record_stored(record, who.index(), held));
            }
            EventKind::Life(lifetime) => self.on_process_state(who, *lifetime, record.at),
            _ => {}
        }
    }

    /// Describes an undelivered update.
    fn describe(&self, unmet: Undelivered) -> String {
        let Undelivered { key, since, symptom, .. } = unmet;
        match symptom {
            Symptom::Overdue(version) => self.describe_overdue(key, version, since),
            Symptom::Partitioned => format!(
                "replicas of k{key} on the two sides of a partition have differed since {since}"
            ),
            Symptom::OneWay(who, Direction::Receive) => {
                format!("{who} has received no update from another node since {since}")
            }
            Symptom::OneWay(who, Direction::Send) => {
                format!("no update written at {who} has reached another node since {since}")
            }
        }
    }

    fn describe_overdue(&self, key: u64, version: Version, since: Instant) -> String {
        let held = self.keys.get(&key).map(|replicas| replicas.stored.iter());
        let up = held.into_iter().flatten().zip(&self.up).zip(1..);
        let lack = up.filter(|((held, up), _)| **up && held.version < version);
        let names: Vec<String> = lack.map(|(_, k)| Address::Node(k).to_string()).collect();
        let (missing, more) =
            (names.len(), if names.len() > LISTED_NODES_MAX { ", …" } else { "" });
        let named = names[..missing.min(LISTED_NODES_MAX)].join(", ");
        format!(
            "an update of k{key} has been missing on {missing} of {} nodes ({named}{more}) since \
             {since}",
            self.running_count
        )
    }
}

impl Oracle for EventualDelivery {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;
        let is_check_due = self.partition_detector.is_check_due(now);
        if is_check_due {
            // Sample first, since it is the state before `record` that has lasted until now.
            self.one_way_detector.sample(self.waiting_nodes(), now);
        }
        self.update_blocking(record, truth);
        self.update_state(record);
        self.forget_deleted_keys(now);
        if is_check_due {
            self.divergent_key = self.partitioned_key(now);
        }
        let unmet = self.oldest_overdue(self.divergent_key, now);
        if unmet.is_some() && !self.missed_recovery && truth.settled_for(now) > self.within {
            self.missed_recovery = truth.stable_since().is_some()
                || (is_check_due && self.is_overdue_between_healthy_nodes(truth, now));
        }
        match (unmet, self.reported) {
            (None, Some(subject)) => {
                self.reported = None;
                out.push(KIND.cleared(record, subject));
            }
            (Some(unmet), None) => {
                let subject = Subject::Key(unmet.key);
                self.reported = Some(subject);
                out.push(KIND.raised(record, subject, &[unmet.event], self.describe(unmet)));
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn unended(&self, now: Instant) -> Option<Finding> {
        let unmet = self.oldest_overdue(self.partitioned_key(now), now)?;
        let (subject, event) = (Subject::Key(unmet.key), unmet.event);
        Some(KIND.finding(now, event, subject, &[event], self.describe(unmet)))
    }

    fn unforgiven(&self, _: Instant) -> bool {
        self.missed_recovery
    }

    fn stalled(&self, now: Instant) -> bool {
        let unmet = || self.oldest_overdue(self.partitioned_key(now), now).is_some();
        self.reported.is_some() || self.missed_recovery || unmet()
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    const NAME: &str = "eventual delivery";

    #[test]
    fn an_update_that_some_lack_for_the_bound_was_not_delivered() {
        let script = "0 F1 injected; 100 n1 holds 2 5.n1 9; 200 n2 holds 2 5.n1 9; \
                     2099 c1 calls 1 read 2; 2100 c1 calls 2 read 2; 3000 n3 holds 2 5.n1 9";
        assert_eq!(
            signals(NAME, 3, script),
            [
                "2.100s + k2: an update of k2 has been missing on 1 of 3 nodes (n3) since 0.100s",
                "3.000s - k2"
            ]
        );
        assert_eq!(verdict(NAME, 3, script, 9_000), State::Held);
        let end = "100 n1 holds 2 5.n1 9; 200 n2 holds 2 5.n1 9";
        assert_eq!(verdict(NAME, 3, end, 2_099), State::Held);
        assert_eq!(verdict(NAME, 3, end, 2_100), State::Stalled);
    }

    #[test]
    fn a_delay_without_faults_is_a_violation() {
        let script = "100 n1 holds 2 5.n1 9; 200 n2 holds 2 5.n1 9; 2200 c1 calls 1 read 2; \
                     2300 n3 holds 2 5.n1 9";
        assert_eq!(verdict(NAME, 3, script, 9_000), State::Stalled);
    }

    #[test]
    fn newer_versions_supersede_older_ones() {
        let script = "0 n1 holds 2 5.n1 9; 100 n2 holds 2 6.n2 10; 200 n3 holds 2 6.n2 10; \
                     300 n1 holds 2 6.n2 10; 400 n3 holds 3 5.n3 11; 500 n1 holds 3 6.n1 12; \
                     600 n2 holds 3 6.n1 12; 700 n3 holds 3 6.n1 12";
        assert_eq!(verdict(NAME, 3, script, 9_000), State::Held);
    }

    #[test]
    fn stopped_nodes_are_exempt_until_they_restart() {
        let down = "0 n3 down; 100 n1 holds 2 5.n1 9; 200 n2 holds 2 5.n1 9";
        assert_eq!(verdict(NAME, 3, down, 9_000), State::Held);
        let back = format!("{down}; 5000 n3 up; 5000 n3 boots");
        assert_eq!(verdict(NAME, 3, &back, 6_999), State::Held);
        assert_eq!(verdict(NAME, 3, &back, 7_000), State::Stalled);
        let found = format!("{back}; 5000 n3 finds 2:5.n1:9");
        assert_eq!(verdict(NAME, 3, &found, 9_000), State::Held);
        let dies = "100 n1 holds 2 5.n1 9; 200 n2 holds 2 5.n1 9; 300 n3 paused; 400 n3 down";
        assert_eq!(verdict(NAME, 3, dies, 9_000), State::Held);
    }

    #[test]
    fn a_write_that_only_a_crashed_node_had_is_awaited_if_it_was_acknowledged() {
        let stored = "90 c1 calls 1 write 2 9; 100 n1 holds 2 5.n1 9";
        for (rest, state) in [
            ("110 c1 returns 1 ok; 200 n1 down", State::Stalled),
            ("105 n1 down; 110 c1 returns 1 ok", State::Stalled),
            ("105 n1 down", State::Held),
            ("105 n1 down; 200 n1 up; 200 n1 boots", State::Held),
            ("105 n1 down; 200 n1 up; 200 n1 boots; 200 n1 finds 2:5.n1:9", State::Stalled),
            ("103 n2 holds 2 5.n1 9; 105 n1 down", State::Stalled),
        ] {
            assert_eq!(verdict(NAME, 3, &format!("{stored}; {rest}"), 9_000), state, "{rest}");
        }
    }

    #[test]
    fn a_retry_does_not_acknowledge_the_version_of_a_lost_attempt() {
        let script = "0 c1 calls 1 write 2 9; 10 n1 holds 2 8.n1 9; 20 n1 down; \
                      200 n2 holds 2 5.n2 9; 210 c1 returns 1 ok";
        assert_eq!(verdict(NAME, 3, script, 9_000), State::Stalled);
        assert_eq!(
            verdict(NAME, 3, &format!("{script}; 300 n3 holds 2 5.n2 9"), 9_000),
            State::Held
        );
    }

    #[test]
    fn a_delete_is_awaited_only_while_a_node_has_a_value() {
        let deleted = "0 n1 holds 2 5.n1 9; 0 n2 holds 2 5.n1 9; 100 n1 holds 2 7.n1 0";
        assert_eq!(verdict(NAME, 3, deleted, 9_000), State::Stalled);
        let script = format!("{deleted}; 200 n2 holds 2 7.n1 0; 3000 c1 calls 1 read 2");
        assert_eq!(verdict(NAME, 3, &script, 9_000), State::Held);
    }

    #[test]
    fn a_node_that_loses_an_update_lacks_it_again() {
        let script = "100 n1 holds 2 5.n1 9; 200 n2 holds 2 5.n1 9; 300 n3 holds 2 5.n1 9; \
                     1000 n2 holds 2 4.n1 8";
        assert_eq!(verdict(NAME, 3, script, 2_999), State::Held);
        assert_eq!(verdict(NAME, 3, script, 3_000), State::Stalled);
    }

    /// Builds a trace in which two pairs of nodes take turns writing a key, four times a second.
    /// Each write reaches the writer's partner. If `linked`, every fourth write of each pair also
    /// reaches the other pair's writer.
    fn two_pairs(linked: bool) -> String {
        let written = (1..=40_u64).map(|k| {
            let (at, one, two) = if k % 2 == 0 { (k * 250, 1, 2) } else { (k * 250, 3, 4) };
            let received = |who| format!("; {at} n{who} holds 2 {k}.n{one} {k}");
            let far = if linked && k % 8 < 2 { received(4 - one) } else { String::new() };
            format!("{at} n{one} holds 2 {k}.n{one} {k}{}{far}", received(two))
        });
        written.collect::<Vec<String>>().join("; ")
    }

    #[test]
    fn local_writes_do_not_hide_a_partition() {
        assert_eq!(verdict(NAME, 4, &two_pairs(true), 10_000), State::Held);
        assert_eq!(verdict(NAME, 4, &two_pairs(false), 10_000), State::Held);
        let cut = format!("0 F1 injected; 0 F1 targets n1; {}", two_pairs(false));
        assert_eq!(verdict(NAME, 4, &cut, 10_000), State::Stalled);
        assert_eq!(
            signals(NAME, 4, &cut),
            ["4.250s + k2: replicas of k2 on the two sides of a partition have differed since \
                 0.250s"]
        );
        let healed =
            format!("{cut}; 10100 F1 healed; 10200 n3 holds 2 40.n1 40; 10200 n4 holds 2 40.n1 40");
        assert_eq!(verdict(NAME, 4, &healed, 20_000), State::Held);
    }
}
