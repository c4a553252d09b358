//! No lost update: an acknowledged write is overwritten only by later writes.
//!
//! In a store where the highest version (timestamp) wins, an acknowledged write can be lost in
//! three ways:
//! - An earlier write has a higher version, so no replica returns the later one. This is checked at
//!   the acknowledgement, in `check_acked_write`.
//! - No replica ever stores the write. This is checked shortly after the acknowledgement, in
//!   `report_unstored_writes`.
//! - Every replica that stored the write loses it, with no newer version to replace it. This is
//!   checked when the simulator finds it on no node, and by version after each restart, in
//!   `report_lost_writes`.
//!
//! Each attempt of a retried write may get its own version. The write is not lost while one of them
//! *survives*: some replica stores that version of the key, or a higher one.

use std::cmp::Ordering;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Instant, Op, Outcome, ProtocolEvent, Record, Span,
    StoredVersion,
};
use imbl::{OrdMap, OrdSet, Vector};
use smallvec::SmallVec;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::finding_facts::Request;
use crate::oracles::state::acknowledged_writes::{AcknowledgedWrites, REPORTED_WRITES_MAX};
use crate::oracles::{
    GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "no lost update",
    grade: Severity::Failure,
    says: "An acknowledged write stays on at least one replica until a later write replaces it.",
    hears: Subscriptions::LIVES.and(AcknowledgedWrites::NEEDS),
    make: |_, _| Box::new(NoLostUpdate::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no lost update",
    violation: "lost update",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(20, "LOST WRITE", "Durability is violated."),
};

/// How long after its acknowledgement a write may still be on its way to the replicas.
const IN_FLIGHT_MAX: Span = Span::millis(100);

/// A timestamp and the address that assigned it. The highest version wins.
type Version = (u64, Address);

/// The highest-versioned write to one key, among those acknowledged by time `as_of`.
#[derive(Clone, Copy, Debug)]
struct AckedWrite {
    as_of: Instant,
    request: Request,
    value: u64,
    version: Version,
    began_at: Instant,
    ack_event: EventId,
}

/// An acknowledged write that no replica had stored at the time of its acknowledgement.
#[derive(Clone, Copy, Debug)]
struct UnstoredWrite {
    request: Request,
    value: u64,
    /// The older write that the replicas still held.
    earlier: AckedWrite,
    request_event: EventId,
    acked_at: Instant,
    ack_event: EventId,
}

/// Tracks the acknowledged writes and the contents of each replica.
#[derive(Clone, Debug, Default)]
struct NoLostUpdate {
    /// The versions under which each value has been stored. A value identifies its write.
    versions: OrdMap<u64, SmallVec<Version, 1>>,
    /// For each key, the highest-versioned write as of each acknowledgement, oldest first.
    acked: OrdMap<u64, Vector<AckedWrite>>,
    /// For each replica, the version that it stores of each key.
    replicas: SmallMap<Address, OrdMap<u64, Version>>,
    writes: AcknowledgedWrites,
    /// The writes that have been reported.
    lost: OrdSet<Request>,
    /// The acknowledged writes that no replica has stored yet, oldest first.
    unstored: Vector<UnstoredWrite>,
}

impl Oracle for NoLostUpdate {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.report_unstored_writes(record, out);
        let mut missing = self.writes.observe(record);
        missing.retain(|write| !self.lost.contains(&write.request));
        for write in missing.iter().take(REPORTED_WRITES_MAX) {
            self.lost.insert(write.request);
            out.push(write.signal(&KIND, record));
        }

        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::ValueStored(stored)), Some(node)) => {
                self.record_stored_version(node, stored);
            }
            // A restarted replica lists all that it has recovered, which replaces what it stored.
            (EventKind::Noted(ProtocolEvent::Found(recovered)), Some(node)) => {
                let contents =
                    recovered.iter().map(|stored| (stored.key, stored.version)).collect();
                self.replicas.insert(node, contents);
            }
            (EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. }), _) => {
                if let Some(write) = truth.history().just_completed() {
                    self.check_acked_write(record, write, out);
                }
            }
            _ => {}
        }

        if let Some(restarted) = truth.just_restarted() {
            // A replica that restarts without listing its contents has lost them all.
            let has_recovered_data = record.who == Some(restarted)
                && matches!(record.what, EventKind::Noted(ProtocolEvent::Found(_)));
            if !has_recovered_data {
                self.replicas.remove(&restarted);
            }
            self.fall_back_to_surviving_versions();
            self.report_lost_writes(record, out);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl NoLostUpdate {
    /// Reports as lost the acknowledged writes that no replica has stored within `IN_FLIGHT_MAX`.
    fn report_unstored_writes(&mut self, record: &Record, out: &mut Vec<Signal>) {
        while let Some(write) = self.unstored.front().copied()
            && record.at.since(write.acked_at) >= IN_FLIGHT_MAX
        {
            self.unstored.pop_front();
            if self.versions.contains_key(&write.value) || self.lost.contains(&write.request) {
                continue;
            }
            self.lost.insert(write.request);
            let (client, serial) = write.request;
            let (earlier_client, earlier_serial) = write.earlier.request;
            let text = format!(
                "write {client}#{serial} was acknowledged, but no replica stored it: all keep the \
                 older write {earlier_client}#{earlier_serial}"
            );
            let evidence = [write.earlier.ack_event, write.request_event, write.ack_event];
            out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
        }
    }

    fn record_stored_version(&mut self, node: Address, stored: &StoredVersion) {
        let versions = self.versions.entry(stored.value).or_default();
        if !versions.contains(&stored.version) {
            versions.push(stored.version);
        }
        self.replicas.entry(node).or_default().insert(stored.key, stored.version);
    }

    /// Records a write that has just been acknowledged. Reports it as lost if a write that
    /// completed before it began has a higher version.
    fn check_acked_write(&mut self, record: &Record, write: &Operation, out: &mut Vec<Signal>) {
        let Op::Write { key, value } = write.op else { return };
        let Some(version) = self.effective_version(key, value) else {
            self.watch_unstored_write(record, write, key, value);
            return;
        };

        if let Some(earlier) = self.highest_before(key, write.called_at)
            && earlier.version > version
        {
            self.lost.insert(write.call);
            let (client, serial) = write.call;
            let (earlier_client, earlier_serial) = earlier.request;
            let text = format!(
                "write {client}#{serial} was acknowledged, but is lost: the older write \
                 {earlier_client}#{earlier_serial} has a higher timestamp"
            );
            let evidence = [earlier.ack_event, write.invocation, record.id];
            out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
        }

        // Extend the key's history with whichever now wins: this write, or the previous winner.
        let history = self.acked.entry(key).or_default();
        let highest = match history.last() {
            Some(&previous) if previous.version > version => {
                AckedWrite { as_of: record.at, ..previous }
            }
            _ => AckedWrite {
                as_of: record.at,
                request: write.call,
                value,
                version,
                began_at: write.called_at,
                ack_event: record.id,
            },
        };
        history.push_back(highest);
    }

    /// Returns the version by which a write is judged: its highest surviving version, or else the
    /// highest that it ever had. Returns `None` if no replica has stored the write yet.
    fn effective_version(&self, key: u64, value: u64) -> Option<Version> {
        let highest_version = self.versions.get(&value)?.iter().copied().max();
        self.surviving_version(key, value).or(highest_version)
    }

    /// Starts tracking an acknowledged write that no replica has stored yet, unless a later write
    /// may have replaced it.
    fn watch_unstored_write(&mut self, record: &Record, write: &Operation, key: u64, value: u64) {
        let Some(earlier) = self.highest_before(key, write.called_at) else { return };
        if self.newest_stored_version(key).is_some_and(|newest| newest <= earlier.version) {
            self.unstored.push_back(UnstoredWrite {
                request: write.call,
                value,
                earlier,
                request_event: write.invocation,
                acked_at: record.at,
                ack_event: record.id,
            });
        }
    }

    /// Lets each key's newest write fall back to the version of another attempt, if its recorded
    /// version is gone.
    ///
    /// For example, a write is stored with timestamp 5 and its retry with timestamp 7. If a restart
    /// loses only the second, the write survives with timestamp 5. The response does not say which
    /// attempt it acknowledges, so either may count.
    fn fall_back_to_surviving_versions(&mut self) {
        let mut fallbacks = Vec::new();
        for (key, write) in self.newest_writes() {
            if let Some(version) = self.fallback_version(key, &write) {
                fallbacks.push((key, write.request, version));
            }
        }
        for (key, request, version) in fallbacks {
            let Some(history) = self.acked.get_mut(&key) else { continue };
            for write in history.iter_mut().filter(|write| write.request == request) {
                write.version = version;
            }
        }
    }

    /// Returns a lower version of `write` that has survived, provided that it still wins against
    /// the writes that completed before `write` began.
    fn fallback_version(&self, key: u64, write: &AckedWrite) -> Option<Version> {
        let version = self.surviving_version(key, write.value)?;
        let earlier = self.highest_before(key, write.began_at);
        let beats_earlier = earlier.is_none_or(|earlier| earlier.version < version);
        (version < write.version && beats_earlier).then_some(version)
    }

    /// Reports the writes that no replica stores any more. Called once a restarted node's contents
    /// are known.
    fn report_lost_writes(&mut self, record: &Record, out: &mut Vec<Signal>) {
        let newly_lost: Vec<(u64, AckedWrite)> = self
            .newest_writes()
            .filter(|(key, write)| {
                let is_gone =
                    self.newest_stored_version(*key).is_none_or(|newest| newest < write.version);
                is_gone && !self.lost.contains(&write.request)
            })
            .take(REPORTED_WRITES_MAX)
            .collect();

        for (key, write) in newly_lost {
            self.lost.insert(write.request);
            let (client, serial) = write.request;
            let text = format!(
                "write {client}#{serial} was acknowledged, but no replica has its value of k{key}"
            );
            let subject = Subject::Call(client, serial);
            out.push(KIND.raised(record, subject, &[write.ack_event, record.id], text));
        }
    }

    /// Iterates over the keys, each with its highest-versioned acknowledged write.
    fn newest_writes(&self) -> impl Iterator<Item = (u64, AckedWrite)> {
        self.acked.iter().filter_map(|(key, history)| Some((*key, *history.last()?)))
    }

    /// Returns the highest-versioned write to `key` that was acknowledged before `instant`.
    fn highest_before(&self, key: u64, instant: Instant) -> Option<AckedWrite> {
        let history = self.acked.get(&key)?;
        // The comparison never returns `Equal`, so the search ends just after the earlier writes.
        let (Ok(end) | Err(end)) = history.binary_search_by(|write| {
            if write.as_of < instant { Ordering::Less } else { Ordering::Greater }
        });
        history.get(end.checked_sub(1)?).copied()
    }

    /// Returns the highest version of `value` that a replica stores, or has replaced.
    fn surviving_version(&self, key: u64, value: u64) -> Option<Version> {
        let newest = self.newest_stored_version(key)?;
        self.versions.get(&value)?.iter().copied().filter(|version| *version <= newest).max()
    }

    /// Returns the highest version of `key` that any replica stores.
    fn newest_stored_version(&self, key: u64) -> Option<Version> {
        self.replicas.values().filter_map(|contents| contents.get(&key)).max().copied()
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    const FIRST: &str = "0 c1 calls 1 write 2 10; 5 n1 holds 2 900.n1 10; 6 n2 holds 2 900.n1 10; \
                         10 c1 returns 1 ok; ";

    fn after(rest: &str) -> Vec<String> {
        signals("no lost update", 3, &format!("{FIRST}{rest}"))
    }

    #[test]
    fn a_write_that_an_earlier_one_overrides_is_lost() {
        assert_eq!(
            after("20 c2 calls 1 write 2 20; 21 n2 holds 2 21.n1 20; 30 c2 returns 1 ok"),
            ["0.030s + c2#1: write c2#1 was acknowledged, but is lost: the older write c1#1 has \
              a higher timestamp"]
        );
    }

    #[test]
    fn an_unstored_write_is_lost_only_if_it_does_not_arrive_after_its_acknowledgement() {
        let acknowledged = "20 c2 calls 1 write 2 20; 30 c2 returns 1 ok";
        assert_eq!(after(&format!("{acknowledged}; 200 c1 calls 2 read 2")).len(), 1);
        let late = format!("{acknowledged}; 35 n1 holds 2 901.n1 20; 200 c1 calls 2 read 2");
        assert_eq!(after(&late), [""; 0]);
    }

    #[test]
    fn concurrent_or_higher_versioned_writes_are_not_lost() {
        assert_eq!(
            after("9 c2 calls 1 write 2 20; 21 n2 holds 2 21.n1 20; 30 c2 returns 1 ok"),
            [""; 0]
        );
        assert_eq!(
            after("20 c2 calls 1 write 2 20; 21 n2 holds 2 901.n1 20; 30 c2 returns 1 ok"),
            [""; 0]
        );
    }

    #[test]
    fn a_write_missing_from_all_replicas_is_lost() {
        let first = "20 n1 down; 30 n1 up; 30 n1 boots; 31 n1 joins; ";
        assert_eq!(after(first), [""; 0], "n2 has it");
        let both = format!("{first} 40 n2 down; 50 n2 up; 50 n2 boots; 51 n2 joins");
        assert_eq!(
            after(&both),
            ["0.051s + c1#1: write c1#1 was acknowledged, but no replica has its value of k2"]
        );
        let kept = format!("{first} 40 n2 down; 50 n2 up; 50 n2 boots; 50 n2 finds 2:900.n1:10");
        assert_eq!(after(&kept), [""; 0]);
    }
}
