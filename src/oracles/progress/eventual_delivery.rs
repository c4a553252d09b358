//! Eventual delivery: every update that one node stores reaches all running nodes within a bound.
//!
//! A node that receives a newer version of the key counts as having the update. The time is
//! measured from when the update is first stored, or from when a node that lacks it comes back up,
//! whichever is later. No bound can hold during a partition or total message loss, so a delay while
//! faults are active is reported but tolerated. An update that is still missing at the end of the
//! run is a violation.
//!
//! If both sides of a partition keep writing a key, each side's newer versions hide the updates
//! that it missed. The oracle therefore also reports a key whose replicas keep differing while the
//! sides exchange no updates, and a node that exchanges updates in one direction only.

use std::collections::{BTreeMap, BTreeSet};

use imbl::OrdMap;

use super::one_way_isolation::OneWayDetector;
use super::partitioned_store::PartitionDetector;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::{
    Address, Direction, EventId, EventKind, FaultPrimitive, Instant, NodeSelector, ProcessState,
    ProtocolEvent, Record, Span, StoredVersion,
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

type Version = (u64, Address);
/// A version lower than any real one.
const MIN_VERSION: Version = (0, Address::Node(0));

/// The replication state of one key.
#[derive(Clone, Debug)]
struct KeyState {
    newest: Version,
    event: EventId,
    /// The version stored by each node, by node index.
    stored_versions: Vec<Version>,
    /// The versions that some running node lacks, oldest first, each with the time from which its
    /// delivery delay is measured.
    undelivered_versions: Vec<(Version, Instant)>,
    /// Time since which at least one node has lacked the newest version, without interruption.
    lagging_since: Option<Instant>,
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
    partition_detector: PartitionDetector,
    one_way_detector: OneWayDetector,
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
            partition_detector: PartitionDetector::new(bounds.progress_within),
            one_way_detector: OneWayDetector::default(),
            divergent_key: None,
            reported: None,
            missed_recovery: false,
        }
    }

    /// Returns the oldest overdue update. If no update is overdue, reports `divergent_key`, a key
    /// on which the two sides of a partition disagree, or else a node that is isolated in one
    /// direction.
    fn oldest_overdue(&self, divergent_key: Option<u64>, now: Instant) -> Option<Undelivered> {
        if let Some((&(since, key, version), due)) = self.pending_deliveries.first_key_value()
            && now.since(since) >= self.within
        {
            let symptom = Symptom::Overdue(version);
            return Some(Undelivered { key, since, event: due.event, symptom });
        }
        if let Some(key) = divergent_key
            && let Some(&KeyState { lagging_since: Some(since), event, .. }) = self.keys.get(&key)
        {
            return Some(Undelivered { key, since, event, symptom: Symptom::Partitioned });
        }
        let (who, way, wait) = self.one_way_detector.overdue(self.within, now)?;
        let (key, event) = wait.update;
        Some(Undelivered { key, since: wait.since, event, symptom: Symptom::OneWay(who, way) })
    }

    /// Lists the running nodes that lack an update which at least half of the nodes have, and those
    /// whose own update no other node has. Other updates may simply be on their way.
    fn waiting_nodes(&self) -> Vec<(Address, Direction, (u64, EventId))> {
        let mut waiting = Vec::new();
        for (&(_, key, version), due) in &self.pending_deliveries {
            let (stored, writer) = (&self.keys[&key].stored_versions, version.1);
            let mut running =
                (1..).map(Address::Node).zip(stored).filter(|(who, _)| self.up[who.index()]);
            if due.missing * 2 <= self.running_count {
                let lacking = running.filter(|(_, held)| **held < version);
                waiting.extend(lacking.map(|(who, _)| (who, Direction::Receive, (key, due.event))));
            } else if due.missing + 1 == self.running_count
                && running.any(|(who, held)| who == writer && *held == version)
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
        let StoredVersion { key, version, .. } = *held;
        if index >= self.up.len() {
            return;
        }
        let nodes = self.up.len();
        let blank = || KeyState {
            newest: MIN_VERSION,
            event: record.id,
            stored_versions: vec![MIN_VERSION; nodes],
            undelivered_versions: Vec::new(),
            lagging_since: None,
        };
        let replicas = self.keys.entry(key).or_insert_with(blank);
        let before = std::mem::replace(&mut replicas.stored_versions[index], version);
        if version > replicas.newest {
            (replicas.newest, replicas.event) = (version, record.id);
            // Count every running node as lacking the new version. `update_missing_counts` below
            // then subtracts the node that has just stored it.
            if self.running_count > 1 {
                replicas.undelivered_versions.push((version, record.at));
                let due = PendingDelivery { event: record.id, missing: self.running_count };
                self.pending_deliveries.insert((record.at, key, version), due);
            }
        }
        if self.up[index] {
            self.update_missing_counts(key, before, version, record.at);
        }
    }

    /// Updates how many nodes lack each version of `key`, after one running node's version changes
    /// from `before` to `after`.
    fn update_missing_counts(&mut self, key: u64, before: Version, after: Version, now: Instant) {
        let Some(replicas) = self.keys.get_mut(&key) else { return };
        if before == after {
            return;
        }
        if after < replicas.newest
            && replicas.undelivered_versions.last().is_none_or(|(v, _)| *v < replicas.newest)
        {
            replicas.undelivered_versions.push((replicas.newest, now));
            let due = PendingDelivery { event: replicas.event, missing: 0 };
            self.pending_deliveries.insert((now, key, replicas.newest), due);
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
        replicas.lagging_since = (!replicas.undelivered_versions.is_empty())
            .then(|| replicas.lagging_since.unwrap_or(now));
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
                if let Some(replicas) = self.keys.get_mut(key) {
                    replicas.stored_versions[index] = MIN_VERSION;
                }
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
        self.keys
            .get(&key)
            .map_or((MIN_VERSION, MIN_VERSION), |c| (c.stored_versions[index], c.newest))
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
        let held = self.keys.get(&key).map(|replicas| replicas.stored_versions.iter());
        let up = held.into_iter().flatten().zip(&self.up).zip(1..);
        let lack = up.filter(|((held, up), _)| **up && **held < version);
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
        self.update_state(record);
        if is_check_due {
            self.divergent_key = self.partitioned_key(now);
        }
        let late = truth.settled_for(now) > self.within;
        match (self.oldest_overdue(self.divergent_key, now), self.reported) {
            (None, Some(subject)) => {
                self.reported = None;
                out.push(KIND.cleared(record, subject));
            }
            (Some(unmet), None) => {
                let subject = Subject::Key(unmet.key);
                self.reported = Some(subject);
                self.missed_recovery |= late;
                out.push(KIND.raised(record, subject, &[unmet.event], self.describe(unmet)));
            }
            (Some(_), Some(_)) => self.missed_recovery |= late,
            (None, None) => {}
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
        let alone = "100 n1 holds 2 5.n1 9; 200 n1 down; 300 n2 down";
        assert_eq!(verdict(NAME, 3, alone, 9_000), State::Stalled);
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
        let cut = format!("0 F1 injected; {}", two_pairs(false));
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
