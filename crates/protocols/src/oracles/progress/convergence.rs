//! Convergence: every replica eventually stores each version that any replica stores, or a newer
//! one.
//!
//! A replica *lags* on a key while it lacks such a version. It must catch up within a time bound,
//! measured from when the version is first stored or the replica restarts. Two sides of a partition
//! that both accept writes also count as lagging, even though each has the newest version at times.
//!
//! A longer lag is reported, but tolerated while a fault affects a running replica, or the replicas
//! with the newest version are down. It is a violation once the cluster has had the length of the
//! bound to recover, and at the end of the run.
//!
//! A version need not arrive if it was never acknowledged, and only crashed replicas have it.
//!
//! `key_state` tracks the versions of each key, and `Convergence::apply` derives the lags from
//! them. `observe` raises one finding for all overdue lags, and clears it when the last one ends.

mod key_state;

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span, StoredVersion,
};
use imbl::OrdMap;

use self::key_state::KeyState;
use super::open_writes::{OpenWrites, Version};
use super::partitioned_store::{Divergence, PartitionDetector};
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::state::ground_truth::Member;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "converges",
    grade: Severity::Stall,
    says: "Once faults stop, every replica receives the latest version of each key within the \
           bound (eventual consistency, Vogels 2009).",
    hears: Subscriptions::COPIES
        .and(Subscriptions::LIVES)
        .and(Subscriptions::CALLS)
        .and(Subscriptions::REST),
    make: |bounds, nodes| Box::new(Convergence::new(bounds, nodes)),
};

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 160;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "convergence",
    violation: "divergent replicas",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(HEADLINE_RANK, "DIVERGED", "The replicas are not converging."),
};

/// Tracks the versions on each replica and how long each has been lagging.
#[derive(Clone, Debug)]
struct Convergence {
    bound: Span,
    /// The replicas that have never been Byzantine, whether running or not. Only these are checked
    /// for convergence.
    honest: BTreeSet<Address>,
    keys: OrdMap<u64, KeyState>,
    /// The running replicas, with the time at which each last started or resumed.
    running_since: SmallMap<Address, Instant>,
    /// The lags of the running replicas, oldest first.
    lags: BTreeSet<Lag>,
    /// The replica and key of each lag that has exceeded the bound. One finding covers them all.
    reported: BTreeSet<(Address, u64)>,
    open_writes: OpenWrites,
    partition_detector: PartitionDetector,
    /// The key on which two sides of a partition differed at the last check.
    divergent_key: Option<u64>,
    /// Whether replicas still lagged after the cluster had had time to recover from its last fault.
    /// If so, the verdict stays `Stalled`.
    missed_recovery: bool,
}

/// A replica that lacks a version of a key. Ordered by when the lag began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Lag {
    since: Instant,
    replica: Address,
    key: u64,
}

impl Oracle for Convergence {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;

        // Judge the state before applying `record`, because a deadline may have passed before it.
        self.report_overdue_lags(record, out);
        if self.partition_detector.is_check_due(now) {
            self.check_partition(record, out);
        }
        self.check_recovery(truth, now);

        self.apply(record, truth, out);
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a violation that has arisen since the last record, only because time has passed.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let (lag, text) = if let Some(lag) = self.overdue_lags(now).next() {
            (lag, self.describe_lag(lag))
        } else {
            let key = self.partitioned_key(now)?;
            (self.oldest_lag_on(key)?, describe_partition(key))
        };
        let event = self.first_stored_event(lag)?;
        Some(KIND.finding(now, event, Subject::World, &[event], text))
    }

    /// Once the cluster has failed to recover, a more recent fault no longer excuses a stall.
    fn stalled_during_recovery(&self, _: Instant) -> bool {
        self.missed_recovery
    }

    fn stalled(&self, now: Instant) -> bool {
        self.missed_recovery
            || self.overdue_lags(now).next().is_some()
            || self.partitioned_key(now).is_some()
    }
}

// Raising and clearing the finding.
impl Convergence {
    fn new(bounds: &Bounds, nodes: u16) -> Convergence {
        Convergence {
            bound: bounds.progress_within,
            honest: (1..=nodes).map(Address::Node).collect(),
            keys: OrdMap::new(),
            running_since: (1..=nodes).map(|node| (Address::Node(node), Instant::ZERO)).collect(),
            lags: BTreeSet::new(),
            reported: BTreeSet::new(),
            open_writes: OpenWrites::default(),
            partition_detector: PartitionDetector::new(bounds.progress_within),
            divergent_key: None,
            missed_recovery: false,
        }
    }

    /// Sets `missed_recovery` if replicas still lag although the cluster has had time to recover.
    fn check_recovery(&mut self, truth: &GroundTruth, now: Instant) {
        if self.missed_recovery || !self.has_finding() {
            return;
        }
        if truth.has_had_time_to_recover(now, self.bound) {
            self.missed_recovery = !self.is_lag_excused(truth);
        }
    }

    fn report_overdue_lags(&mut self, record: &Record, out: &mut Vec<Signal>) {
        let overdue: Vec<Lag> = self.overdue_lags(record.at).collect();
        for lag in overdue {
            if !self.has_finding() {
                self.raise(record, lag, self.describe_lag(lag), out);
            }
            self.reported.insert((lag.replica, lag.key));
        }
    }

    fn overdue_lags(&self, now: Instant) -> impl Iterator<Item = Lag> + '_ {
        self.lags.iter().copied().take_while(move |lag| now.since(lag.since) >= self.bound)
    }

    /// Checks whether a partition has split the replicas into two diverging sides.
    fn check_partition(&mut self, record: &Record, out: &mut Vec<Signal>) {
        let had_finding = self.has_finding();
        self.partition_detector.record_check(record.at);
        self.divergent_key = self.partitioned_key(record.at);
        // Raise or clear only if this check has changed whether there is a finding.
        if self.has_finding() == had_finding {
            return;
        }
        match self.divergent_key.and_then(|key| self.oldest_lag_on(key)) {
            Some(lag) => self.raise(record, lag, describe_partition(lag.key), out),
            None => self.clear_if_converged(record, out),
        }
    }

    /// Returns the key that has differed the longest between the sides of a partition, if any.
    fn partitioned_key(&self, now: Instant) -> Option<u64> {
        let divergences = self.lags.iter().filter_map(|lag| {
            let since = self.keys.get(&lag.key)?.lagging_since?;
            Some(Divergence { since, key: lag.key })
        });
        let running = self.running_since.keys().copied();
        self.partition_detector.longest_divergence(divergences, running, now)
    }

    fn oldest_lag_on(&self, key: u64) -> Option<Lag> {
        self.lags.iter().find(|lag| lag.key == key).copied()
    }

    /// Returns whether a fault keeps the lagging replicas from catching up: it affects a running
    /// replica, or no running replica has the versions that they lack.
    fn is_lag_excused(&self, truth: &GroundTruth) -> bool {
        // A stable cluster has no active fault and no stopped node, so it has no excuse.
        if truth.stable_since().is_some() {
            return false;
        }
        if self.running_since.keys().any(|replica| truth.is_faulty(*replica)) {
            return true;
        }
        let mut lagging_keys = self.reported.iter().map(|(_, key)| *key).chain(self.divergent_key);
        !lagging_keys.any(|key| self.is_newest_available(key))
    }

    /// Returns whether a running replica has the newest version of `key`.
    fn is_newest_available(&self, key: u64) -> bool {
        let Some(key_state) = self.keys.get(&key) else { return false };
        let newest = key_state.newest_stored();
        key_state.stored_versions.iter().any(|(replica, version)| {
            Some(*version) == newest && self.running_since.contains_key(replica)
        })
    }

    fn has_finding(&self) -> bool {
        !self.reported.is_empty() || self.divergent_key.is_some()
    }

    fn raise(&self, record: &Record, lag: Lag, text: String, out: &mut Vec<Signal>) {
        let event = self.first_stored_event(lag).unwrap_or(record.id);
        out.push(KIND.raised(record, Subject::World, &[event], text));
    }

    /// Clears the finding, unless a replica is still overdue or the sides of a partition differ.
    fn clear_if_converged(&self, record: &Record, out: &mut Vec<Signal>) {
        if !self.has_finding() {
            out.push(KIND.cleared(record, Subject::World));
        }
    }

    /// Returns the event that first stored the oldest version that the lagging replica lacks.
    fn first_stored_event(&self, lag: Lag) -> Option<EventId> {
        let first_stored = self.keys.get(&lag.key)?.oldest_missing(lag.replica)?;
        Some(first_stored.event)
    }

    fn describe_lag(&self, lag: Lag) -> String {
        let Lag { since, replica, key } = lag;
        let availability = if self.is_newest_available(key) {
            "although other replicas have it"
        } else {
            "and every replica that had it is down"
        };
        format!("{replica} has lacked the latest version of k{key} since {since}, {availability}")
    }
}

fn describe_partition(key: u64) -> String {
    format!("the two sides of a partition have different values of k{key}")
}

// Tracking what each replica stores. Any of these steps may end a lag, and so clear the finding.
impl Convergence {
    fn apply(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if let Some(write) = self.open_writes.observe(record) {
            self.record_acknowledged(record, truth, write.key, write.stored.version, out);
        }
        for node in newly_byzantine(record) {
            self.exclude_byzantine_node(record, *node, out);
        }

        match (&record.what, record.who) {
            // The replica has stored a new version.
            (EventKind::Noted(ProtocolEvent::ValueStored(stored)), Some(replica)) => {
                let (_, writer) = stored.version;
                self.partition_detector.record_write(replica, writer, record.at);
                self.record_stored(record, replica, stored, out);
            }
            (EventKind::Noted(ProtocolEvent::Superseded(stored)), Some(replica)) => {
                let (_, writer) = stored.version;
                self.partition_detector.record_write(replica, writer, record.at);
            }
            // The replica has crashed, paused, restarted or resumed.
            (EventKind::StateChanged(process_state), Some(replica)) if replica.is_node() => {
                self.partition_detector.record_up(replica, record.at);
                self.on_process_state(record, replica, *process_state, out);
                if *process_state == ProcessState::Down {
                    self.on_crash(record, truth, out);
                }
            }
            _ => {}
        }

        // A restarted replica may have lost data, so replace its versions with those on its disk.
        if let Some(replica) = truth.just_restarted()
            && self.honest.contains(&replica)
        {
            self.forget_replica(record, replica, out);
            for stored in recovered_versions(record, replica) {
                self.record_stored(record, replica, stored, out);
            }
        }
    }

    fn record_stored(
        &mut self,
        record: &Record,
        replica: Address,
        stored: &StoredVersion,
        out: &mut Vec<Signal>,
    ) {
        let key_state = self.keys.entry(stored.key).or_default();
        key_state.record_stored(record, replica, stored.version, self.honest.len());
        self.update_lags(record, stored.key, out);
    }

    fn record_acknowledged(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        key: u64,
        version: Version,
        out: &mut Vec<Signal>,
    ) {
        let Some(key_state) = self.keys.get_mut(&key) else { return };
        key_state.acknowledged = key_state.acknowledged.max(Some(version));

        // If the writer crashed while its response was on the way, `on_crash` may have forgotten
        // this version as unacknowledged. Track it again, since the client now relies on it.
        let (_, writer) = version;
        if !is_alive(truth, writer) && key_state.newest_stored() < Some(version) {
            key_state.record_stored(record, writer, version, self.honest.len());
            self.update_lags(record, key, out);
        }
    }

    /// Stops checking a Byzantine node, and stops expecting other replicas to receive versions that
    /// only it stores.
    fn exclude_byzantine_node(&mut self, record: &Record, node: Address, out: &mut Vec<Signal>) {
        self.honest.remove(&node);
        self.on_process_state(record, node, ProcessState::Down, out);
        self.forget_replica(record, node, out);
    }

    /// Ends the lags of a replica that stops, and restarts those of one that starts or resumes.
    fn on_process_state(
        &mut self,
        record: &Record,
        replica: Address,
        process_state: ProcessState,
        out: &mut Vec<Signal>,
    ) {
        self.lags.retain(|lag| lag.replica != replica);
        let reported_before = self.reported.len();
        self.reported.retain(|(other, _)| *other != replica);
        if self.reported.len() < reported_before {
            self.clear_if_converged(record, out);
        }

        if process_state != ProcessState::Up || !self.honest.contains(&replica) {
            self.running_since.remove(&replica);
            return;
        }
        self.running_since.insert(replica, record.at);
        for (&key, key_state) in &self.keys {
            if let Some(first_stored) = key_state.oldest_missing(replica) {
                self.lags.insert(Lag { since: first_stored.at.max(record.at), replica, key });
            }
        }
    }

    /// Stops expecting the unacknowledged versions that only crashed replicas have.
    fn on_crash(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let keys: Vec<u64> = self.keys.keys().copied().collect();
        for key in keys {
            let has_changed = self.keys[&key].forget_unacknowledged(record, truth);
            if has_changed {
                self.update_lags(record, key, out);
            }
        }
    }

    /// Forgets every version that `replica` stored.
    fn forget_replica(&mut self, record: &Record, replica: Address, out: &mut Vec<Signal>) {
        let keys: Vec<u64> = self.keys.keys().copied().collect();
        for key in keys {
            self.keys[&key].forget_replica(record, replica);
            self.update_lags(record, key, out);
        }
    }

    /// Recomputes which replicas lag on `key`.
    fn update_lags(&mut self, record: &Record, key: u64, out: &mut Vec<Signal>) {
        self.lags.retain(|lag| lag.key != key);
        let Some(key_state) = self.keys.get(&key) else { return };

        let mut has_lag = false;
        for (&replica, &running_since) in &self.running_since {
            if let Some(first_stored) = key_state.oldest_missing(replica) {
                has_lag = true;
                self.lags.insert(Lag { since: first_stored.at.max(running_since), replica, key });
            } else if self.reported.remove(&(replica, key)) {
                self.clear_if_converged(record, out);
            }
        }

        let lagging_since = &mut self.keys[&key].lagging_since;
        if has_lag {
            lagging_since.get_or_insert(record.at);
        } else {
            *lagging_since = None;
        }
    }
}

/// Returns the versions that a replica found on its disk, given the first record after its restart.
fn recovered_versions(record: &Record, replica: Address) -> &[StoredVersion] {
    match &record.what {
        EventKind::Noted(ProtocolEvent::Found(versions)) if record.who == Some(replica) => versions,
        _ => &[],
    }
}

fn is_alive(truth: &GroundTruth, node: Address) -> bool {
    truth.member(node).is_some_and(Member::is_alive)
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    #[test]
    fn a_replica_that_stays_behind_in_a_stable_world_does_not_converge() {
        let script = "0 n1 holds 1 5.n1 10; 100 n2 holds 1 5.n1 10; 2100 c1 calls 1 read 1; \
                     3000 n3 holds 1 5.n1 10; 3001 c1 returns 1 10";
        assert_eq!(
            signals("converges", 3, script),
            [
                "2.100s + the cluster: n3 has lacked the latest version of k1 since 0.000s, \
                 although other replicas have it",
                "3.000s - the cluster",
            ]
        );
        assert_eq!(verdict("converges", 3, script, 9_000), State::Stalled);
    }

    #[test]
    fn lag_during_a_fault_is_tolerated() {
        let script = "0 F1 injected; 0 n1 holds 1 5.n1 10; 4000 c1 calls 1 read 1; 4000 F1 healed; \
                     5000 n2 holds 1 5.n1 10; 5500 n3 holds 1 5.n1 10; 9000 c1 returns 1 10";
        assert_eq!(signals("converges", 3, script).len(), 2);
        assert_eq!(verdict("converges", 3, script, 9_000), State::Held);
        let cut = "0 F1 injected; 0 n1 holds 1 5.n1 10";
        assert_eq!(verdict("converges", 3, cut, 2_000), State::Stalled, "at the end it counts");
    }

    #[test]
    fn each_version_has_its_own_bound_and_newer_supersedes_older() {
        let script = "0 n1 holds 1 5.n1 10; 100 n2 holds 1 5.n1 10; 1000 n1 holds 1 6.n1 20; \
                     1900 n3 holds 1 6.n1 20; 2900 n2 holds 1 6.n1 20; 9000 c1 calls 1 read 1";
        assert_eq!(signals("converges", 3, script), Vec::<String>::new());
        let slow = "0 n1 holds 1 5.n1 10; 0 n2 holds 1 5.n1 10; 1000 n1 holds 1 6.n1 20; \
                    1500 n3 holds 1 5.n1 10; 2900 n2 holds 1 6.n1 20; 3000 c1 calls 1 read 1";
        assert_eq!(signals("converges", 3, slow).len(), 1, "n3 lacks the second for 2 s");
    }

    #[test]
    fn the_bound_restarts_when_a_replica_restarts() {
        let script = "0 n1 holds 1 5.n1 10; 0 n2 holds 1 5.n1 10; 0 n3 holds 1 5.n1 10; \
                     100 n3 down; \
                     200 n1 holds 1 6.n1 20; 210 n2 holds 1 6.n1 20; 5000 n3 up; 5000 n3 boots; \
                     5000 n3 finds 1:5.n1:10; 6900 n3 holds 1 6.n1 20; 9000 c1 calls 1 read 1";
        assert_eq!(signals("converges", 3, script), Vec::<String>::new());
    }

    #[test]
    fn a_disk_that_was_wiped_lacks_what_all_held() {
        let script = "0 n1 holds 1 5.n1 10; 0 n2 holds 1 5.n1 10; 0 n3 holds 1 5.n1 10; \
                     100 n3 down; \
                     5000 n3 up; 5000 n3 boots; 5000 n3 joins; 7001 c1 calls 1 read 1";
        assert_eq!(signals("converges", 3, script).len(), 1);
    }

    #[test]
    fn partitioned_sides_that_both_write_do_not_converge() {
        let written = (1..=40_u64).map(|k| {
            let (at, one, two) = if k % 2 == 0 { (k * 250, 1, 2) } else { (k * 250, 3, 4) };
            let holds = |who| format!("{at} n{who} holds 1 {k}.n{one} {k}");
            format!("{}; {}", holds(one), holds(two))
        });
        let cut = format!("0 F1 injected; {}", written.collect::<Vec<_>>().join("; "));
        assert_eq!(signals("converges", 4, &cut).len(), 1);
        assert_eq!(verdict("converges", 4, &cut, 10_000), State::Stalled);
        let healed = format!(
            "{cut}; 10100 F1 healed; 10200 n3 holds 1 40.n1 40; \
                              10200 n4 holds 1 40.n1 40; 10500 c1 calls 1 read 1"
        );
        assert_eq!(signals("converges", 4, &healed).len(), 2);
        assert_eq!(verdict("converges", 4, &healed, 20_000), State::Held);
    }
}
