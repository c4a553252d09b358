//! Eventual delivery: every update that one node stores reaches all running nodes within a bound.
//!
//! A node that receives a newer version of the key counts as having the update. The time is
//! measured from when the update is first stored, or from when a node that lacks it comes back up,
//! whichever is later.
//!
//! No bound can hold during a partition or total message loss. A delay is therefore reported, but
//! tolerated while faults affect the nodes that have the update, or those that lack it. An update
//! that is still missing at the end of the run is a violation.
//!
//! Two kinds of update need not arrive:
//!
//! - A write that was never acknowledged, and that only crashed nodes had.
//! - A delete of a key for which no running node has a value, since tombstones expire.
//!
//! Frequent writes can hide missed updates. For example, if partitioned n1 and n2 both keep writing
//! k1, each soon has a newer version than the one that it missed. `Symptom` lists the further signs
//! that the oracle looks for in that case.

mod blocking;
mod deliveries;

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span, StoredVersion,
};

use self::blocking::Blocking;
use self::deliveries::Deliveries;
use super::list_nodes;
use super::one_way_isolation::{OneWayDetector, WaitingTo};
use super::open_writes::{OpenWrites, Version};
use super::partitioned_store::PartitionDetector;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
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

/// If several status headlines of one group apply at once, the one with the lowest rank is shown.
const HEADLINE_RANK: u8 = 150;

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "eventual delivery",
    violation: "undelivered update",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(
        HEADLINE_RANK,
        "UNDELIVERED",
        "Some nodes have not received the update.",
    ),
};

/// Tracks the delivery of updates, and reports one undelivered update at a time.
#[derive(Clone, Debug)]
struct EventualDelivery {
    bound: Span,
    deliveries: Deliveries,
    /// The nodes that have ever been Byzantine. Their state is unknown, and they need not receive
    /// updates.
    byzantine: BTreeSet<Address>,
    open_writes: OpenWrites,
    blocking: Blocking,
    partition_detector: PartitionDetector,
    one_way_detector: OneWayDetector,
    /// The key on which two sides of a partition differed at the last check.
    divergent_key: Option<u64>,
    /// The key (as a `Subject::Key`) of the finding that has been raised and not yet cleared.
    reported: Option<Subject>,
    /// Whether an update was still overdue after the cluster had had time to recover from its last
    /// fault. If so, the verdict stays `Stalled`.
    missed_recovery: bool,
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

/// How the oracle noticed that an update was not delivered.
///
/// Healthy nodes show the last two symptoms too, if they overwrite a key before each other's
/// updates arrive. Those count only if a fault or a setting can block updates (see `Blocking`).
#[derive(Clone, Copy, Debug)]
enum Symptom {
    /// This version has missed its deadline.
    Overdue(Version),
    /// The key keeps differing between two groups of nodes that exchange no updates.
    Partitioned,
    /// No update has travelled in this direction at this node.
    OneWay(Address, WaitingTo),
}

impl Oracle for EventualDelivery {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;
        // The partition and one-way checks scan many nodes, so they run only at intervals.
        let is_check_due = self.partition_detector.is_check_due(now);
        if is_check_due {
            // Sample first, since it is the state before `record` that has lasted until now.
            self.one_way_detector.sample(self.deliveries.waiters(), now);
        }

        self.apply(record, truth);
        if is_check_due {
            self.partition_detector.record_check(now);
            self.divergent_key = self.partitioned_key(now);
        }

        let undelivered = self.find_undelivered(self.divergent_key, now);
        if undelivered.is_some() && !self.missed_recovery {
            self.missed_recovery = self.is_delay_unexcused(truth, now, is_check_due);
        }
        self.report(record, undelivered, out);
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a violation that has arisen since the last record, only because time has passed.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let update = self.find_undelivered(self.partitioned_key(now), now)?;
        let text = self.describe(update);
        Some(KIND.finding(now, update.event, Subject::Key(update.key), &[update.event], text))
    }

    /// Once the cluster has failed to recover, a more recent fault no longer excuses a stall.
    fn stalled_during_recovery(&self, _: Instant) -> bool {
        self.missed_recovery
    }

    fn stalled(&self, now: Instant) -> bool {
        self.reported.is_some()
            || self.missed_recovery
            || self.find_undelivered(self.partitioned_key(now), now).is_some()
    }
}

impl EventualDelivery {
    fn new(bounds: &Bounds, nodes: u16) -> EventualDelivery {
        let bound = bounds.progress_within;
        EventualDelivery {
            bound,
            deliveries: Deliveries::new(nodes, bound),
            byzantine: BTreeSet::new(),
            open_writes: OpenWrites::default(),
            blocking: Blocking::default(),
            partition_detector: PartitionDetector::new(bound),
            one_way_detector: OneWayDetector::default(),
            divergent_key: None,
            reported: None,
            missed_recovery: false,
        }
    }

    /// Returns whether no fault excuses an undelivered update. The costly part of this check runs
    /// only if `is_check_due`.
    fn is_delay_unexcused(&self, truth: &GroundTruth, now: Instant, is_check_due: bool) -> bool {
        if !truth.has_had_time_to_recover(now, self.bound) {
            return false;
        }
        let is_fault_free = truth.stable_since().is_some();
        if is_fault_free {
            return true;
        }
        // A fault or a stopped node remains, but two unaffected nodes must still exchange updates.
        is_check_due && self.deliveries.is_overdue_between_healthy_nodes(truth, now)
    }

    fn apply(&mut self, record: &Record, truth: &GroundTruth) {
        self.blocking.observe(record, truth, self.deliveries.running_count());
        if matches!(record.what, EventKind::Healed(_) | EventKind::StateChanged(_)) {
            self.one_way_detector.reset();
        }
        for node in newly_byzantine(record) {
            self.byzantine.insert(*node);
            self.on_process_state(*node, ProcessState::Down, record.at);
        }
        if let Some(write) = self.open_writes.observe(record) {
            self.deliveries.record_acknowledged(write.key, write.stored, record.at);
        }
        if let Some(node) = record.who
            && node.is_node()
        {
            self.on_node_event(record, node);
        }
        self.deliveries.forget_deleted_keys(record.at);
    }

    /// Handles a record in which a node stores versions or changes its process state.
    fn on_node_event(&mut self, record: &Record, node: Address) {
        match &record.what {
            // The node has stored a new version.
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
                self.record_arrival(node, stored, record.at);
                self.deliveries.record_stored(record, node, stored);
            }
            EventKind::Noted(ProtocolEvent::Superseded(stored)) => {
                self.record_arrival(node, stored, record.at);
            }
            // The node reports all the versions that it has, as it does after a restart.
            EventKind::Noted(ProtocolEvent::Found(recovered)) => {
                for stored in recovered.iter() {
                    self.deliveries.record_stored(record, node, stored);
                }
            }
            EventKind::StateChanged(state) => self.on_process_state(node, *state, record.at),
            _ => {}
        }
    }

    /// Records that an update has travelled from its writer to `node`.
    fn record_arrival(&mut self, node: Address, update: &StoredVersion, now: Instant) {
        let (_, writer) = update.version;
        self.partition_detector.record_write(node, writer, now);
        self.one_way_detector.record_delivery(node, writer);
    }

    /// Records that a node has crashed, paused, restarted or resumed. A Byzantine node always
    /// counts as crashed.
    fn on_process_state(&mut self, node: Address, state: ProcessState, now: Instant) {
        let state = if self.byzantine.contains(&node) { ProcessState::Down } else { state };
        let was_running = self.deliveries.is_running(node);
        self.deliveries.record_process_state(node, state, now);
        if !was_running && self.deliveries.is_running(node) {
            self.partition_detector.record_up(node, now);
        }
    }

    /// Returns the key that has differed the longest between the sides of a partition, if any.
    fn partitioned_key(&self, now: Instant) -> Option<u64> {
        let divergences = self.deliveries.divergences();
        self.partition_detector.longest_divergence(
            divergences,
            self.deliveries.running_nodes(),
            now,
        )
    }

    /// Returns the update to report, if any. In order of preference, that is:
    ///
    /// - the oldest overdue update,
    /// - an update of `divergent_key`, on which the two sides of a partition disagree, or
    /// - an update that a node cannot receive or send.
    fn find_undelivered(&self, divergent_key: Option<u64>, now: Instant) -> Option<Undelivered> {
        if let Some((id, delivery)) = self.deliveries.oldest_overdue(now) {
            let symptom = Symptom::Overdue(id.version);
            return Some(Undelivered {
                key: id.key,
                since: id.since,
                event: delivery.event,
                symptom,
            });
        }
        if !self.blocking.is_possible(self.deliveries.running_count(), self.bound, now) {
            return None;
        }

        if let Some(key) = divergent_key
            && let Some(key_state) = self.deliveries.key_state(key)
            && let Some(since) = key_state.lagging_since
        {
            let event = key_state.newest.event;
            return Some(Undelivered { key, since, event, symptom: Symptom::Partitioned });
        }

        let wait = self.one_way_detector.overdue(self.bound, now)?;
        let waiter = wait.waiter;
        let symptom = Symptom::OneWay(waiter.node, waiter.direction);
        Some(Undelivered { key: waiter.key, since: wait.since, event: waiter.event, symptom })
    }

    /// Raises a finding for the first undelivered update, and clears it once there is none.
    fn report(&mut self, record: &Record, undelivered: Option<Undelivered>, out: &mut Vec<Signal>) {
        match (undelivered, self.reported) {
            (None, Some(subject)) => {
                self.reported = None;
                out.push(KIND.cleared(record, subject));
            }
            (Some(update), None) => {
                let subject = Subject::Key(update.key);
                self.reported = Some(subject);
                out.push(KIND.raised(record, subject, &[update.event], self.describe(update)));
            }
            _ => {}
        }
    }

    fn describe(&self, update: Undelivered) -> String {
        let Undelivered { key, since, symptom, .. } = update;
        match symptom {
            Symptom::Overdue(version) => {
                let lacking = self.deliveries.nodes_lacking(key, version);
                format!(
                    "an update of k{key} has been missing on {} of {} nodes ({}) since {since}",
                    lacking.len(),
                    self.deliveries.running_count(),
                    list_nodes(&lacking)
                )
            }
            Symptom::Partitioned => format!(
                "replicas of k{key} on the two sides of a partition have differed since {since}"
            ),
            Symptom::OneWay(node, WaitingTo::Receive) => {
                format!("{node} has received no update from another node since {since}")
            }
            Symptom::OneWay(node, WaitingTo::Send) => {
                format!("no update written at {node} has reached another node since {since}")
            }
        }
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
