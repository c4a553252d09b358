//! Searches a trace for the records at which a mechanism contained an error.
//!
//! The search reads the records in order, and gives each a [`FaultSet`]: the faults that it depends
//! on, inherited from its causes. A mechanism is *credited* with containing those faults if it acts
//! at such a record. The trace does not link every effect to its fault, so the search also
//! remembers lasting effects, such as the updates that a crashed node has missed.
//!
//! For each record, `ContainmentSearch::read` works out its faults, remembers their lasting
//! effects, and passes the record to a submodule. There is one for each way to contain an error:
//!
//! - `node_reports`: a node reports that a mechanism stopped an error.
//! - `quorum`: a quorum commits an entry without the nodes that a fault kept away.
//! - `clients`: a client retries, blocks or reroutes an attempt.
//!
//! In the trace, `PrimitiveApplied` is the application of a fault, `Dropped` a dropped message, and
//! `StateChanged` a crash, pause or restart. A record's `who` is its node, and `because` lists its
//! causes.

mod clients;
mod node_reports;
mod quorum;

use std::collections::BTreeMap;

use clients::ClientEffects;
use faultlab_protocols::mechanisms;
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::client::REPORT;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientTimer, EventId, EventKind, FaultId, FaultPrimitive, Instant, MessageClass,
    ProtocolEvent, Record, Slot,
};

use super::fault_set::FaultSet;
use super::{ContainmentEvent, is_clock_fault};
use crate::causes::conditions::condition_log::Condition;
use crate::causes::counterfactual::rerun::GRACE;
use crate::causes::trace::index::{Index, Memory, applied_primitive};

/// Name of the client's per-attempt timeout.
const ATTEMPT_TIMER: &str = ClientTimer::AttemptTimeout { serial: 0 }.name();

/// The faults and the part of the trace that a search covers.
#[derive(Clone, Copy)]
pub(crate) struct SearchScope<'a> {
    /// The candidate faults whose effects may have been contained.
    pub suspects: &'a [FaultId],
    pub first_record: EventId,
    pub until: Instant,
}

/// The period in which a node was involved in errors.
struct ErrorPeriod {
    start: Instant,
    end: Instant,
}

/// A request to a node that was dropped because of faults.
struct DroppedRequest {
    record: EventId,
    at: Instant,
    recipient: Address,
    faults: FaultSet,
}

struct ContainmentSearch<'a> {
    trace: &'a dyn Memory,
    index: &'a Index,
    suspects: &'a [FaultId],
    error_periods: SmallMap<Address, ErrorPeriod>,
    /// The faults that each record so far depends on, if it depends on any.
    faults_of_record: BTreeMap<EventId, FaultSet>,
    /// The first entry committed in each log slot.
    committed: BTreeMap<u64, Slot>,
    /// Time at which each node appended the entry in each log slot.
    appended: BTreeMap<(Address, u64), Instant>,
    /// Dropped requests by sender, oldest first.
    dropped_requests: SmallMap<Address, Vec<DroppedRequest>>,
    /// Time of the last delivery for each (sender, recipient) pair.
    last_delivery: BTreeMap<(Address, Address), Instant>,
    clients: ClientEffects,
    /// For each node, the faults that stopped it or dropped messages to it since it last stored
    /// replicated state.
    missed_updates: SmallMap<Address, FaultSet>,
    /// For each node, the faults that skewed its clock.
    skewed: SmallMap<Address, FaultSet>,
    /// Whether any node was overloaded. The timing of retries matters only then.
    has_overload: bool,
    /// The containment events found so far, keyed by mechanism name and by the faults whose effects
    /// were contained.
    found: SmallMap<(&'static str, FaultSet), ContainmentEvent>,
}

/// Finds the mechanisms that contained the effects of the faults in `scope`, or one of `errors`.
pub(in crate::causes) fn find(
    trace: &dyn Memory,
    index: &Index,
    scope: SearchScope<'_>,
    errors: &[&Condition],
) -> Vec<ContainmentEvent> {
    let mut search = ContainmentSearch {
        trace,
        index,
        suspects: &scope.suspects[..scope.suspects.len().min(FaultSet::CAPACITY)],
        error_periods: error_periods(errors, last_fault_change(trace, index, scope)),
        faults_of_record: BTreeMap::new(),
        committed: BTreeMap::new(),
        appended: BTreeMap::new(),
        dropped_requests: SmallMap::new(),
        last_delivery: BTreeMap::new(),
        clients: ClientEffects::default(),
        missed_updates: SmallMap::new(),
        skewed: SmallMap::new(),
        has_overload: false,
        found: SmallMap::new(),
    };
    let (first_stored, next) = trace.reach();
    for id in first_stored.max(scope.first_record).0..next.0 {
        let Some(record) = trace.record(EventId(id)) else { continue };
        if record.at > scope.until {
            break;
        }
        search.read(record);
    }
    search.found.into_values().collect()
}

/// Returns the last time within `scope` at which a suspect was injected, applied or healed.
fn last_fault_change(trace: &dyn Memory, index: &Index, scope: SearchScope<'_>) -> Instant {
    let newest_first = index.fault_records.iter().rev();
    newest_first
        .filter(|(_, fault)| scope.suspects.contains(fault))
        .filter_map(|(id, _)| trace.record(*id))
        .find(|record| record.at <= scope.until)
        .map_or(Instant::ZERO, |record| record.at)
}

/// Returns the period in which each node was involved in one of `errors`.
fn error_periods(errors: &[&Condition], last_fault: Instant) -> SmallMap<Address, ErrorPeriod> {
    let mut periods = SmallMap::new();
    for error in errors {
        let Some(state) = error.state() else { continue };
        let start = state.from.at;
        // Extend the error's period to `GRACE` after the error or the last fault ended, whichever
        // is later. A mechanism that repairs the damage shortly afterwards then still counts as
        // containing the error.
        let end = state.to.map_or(Instant(u64::MAX), |cleared| cleared.at.max(last_fault) + GRACE);
        for node in [error.fact.node, error.fact.peer].into_iter().flatten() {
            let period = periods.entry(node).or_insert(ErrorPeriod { start, end });
            period.start = period.start.min(start);
            period.end = period.end.max(end);
        }
    }
    periods
}

impl ContainmentSearch<'_> {
    fn read(&mut self, record: &Record) {
        let faults = self.causing_faults(record);
        if !faults.is_empty() {
            self.faults_of_record.insert(record.id, faults);
            self.remember_fault_effects(record, faults);
        }

        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::Delivered { from, .. } => {
                self.last_delivery.insert((*from, node), record.at);
            }
            EventKind::Noted(ProtocolEvent::Overloaded { .. }) => self.has_overload = true,
            EventKind::Noted(ProtocolEvent::Stored { .. }) => {
                self.missed_updates.remove(&node);
            }
            EventKind::Noted(ProtocolEvent::Appended { slot, .. }) => {
                self.appended.insert((node, *slot), record.at);
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                // Skip a decision that conflicts with the first one for its slot, since that is a
                // safety violation.
                let first_entry = self.committed.entry(*slot).or_insert(*entry);
                if first_entry.holds_same(entry) {
                    self.on_decided(record, node, *slot);
                }
            }
            EventKind::Noted(ProtocolEvent::Contained { by: mechanism, from: source }) => {
                self.on_contained(record, mechanism, *source, faults);
            }
            EventKind::Client(report) => self.on_client_report(record, report, faults),
            _ => {}
        }
    }

    /// Returns the faults that `record` causally depends on, including through dropped messages.
    fn causing_faults(&self, record: &Record) -> FaultSet {
        // The records that apply or heal a fault depend on that fault. The one that merely injects
        // it has no effect.
        if let Some(fault) = self.index.fault_records.get(&record.id) {
            if !matches!(record.what, EventKind::PrimitiveApplied { .. } | EventKind::Healed(_)) {
                return FaultSet::EMPTY;
            }
            let position = self.suspects.iter().position(|suspect| suspect == fault);
            return position.map_or(FaultSet::EMPTY, FaultSet::only);
        }

        // Choose the causes to inherit from. The first cause of a record is the event that started
        // its timer or sent its message. The others say why the timer expired, or why the message
        // was dropped or delayed.
        let (first_cause, other_causes) = record.because.split_at(record.because.len().min(1));
        let causes = match &record.what {
            // Starting a timer is only an indirect cause of its expiry. The exception is a retry
            // timer, which the failed attempt itself started.
            EventKind::Fired { timer } if TimerPurpose::of(timer) != Some(TimerPurpose::Retry) => {
                other_causes
            }
            EventKind::Dropped { .. } => other_causes,
            // No fault delayed a message that arrived on time, so only its sending counts.
            EventKind::Delivered { .. } if !self.index.is_late(self.trace, record) => first_cause,
            _ => &record.because[..],
        };

        // Ignore clock faults unless `record` is a timer expiry. The trace lists a clock fault as a
        // cause of every event on the affected node, but only timers depend on it.
        let is_timer = matches!(record.what, EventKind::Fired { .. });
        causes
            .iter()
            .map(|cause| cause.id())
            .filter(|id| is_timer || !is_clock_fault(self.trace, *id))
            .filter_map(|id| self.faults_of_record.get(&id))
            .fold(FaultSet::EMPTY, |all, faults| all | *faults)
    }

    /// Remembers the effects of `faults` at `record` that a mechanism may contain later.
    fn remember_fault_effects(&mut self, record: &Record, faults: FaultSet) {
        if let Some(FaultPrimitive::Clock { node: targets, .. }) = applied_primitive(record) {
            for target in targets.members() {
                *self.skewed.entry(*target).or_default() |= faults;
            }
        }

        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::StateChanged(_) => *self.missed_updates.entry(node).or_default() |= faults,
            EventKind::Dropped { from, detail, .. } => {
                *self.missed_updates.entry(node).or_default() |= faults;
                if detail.kind.nature == MessageClass::Request && node.is_node() {
                    let request = DroppedRequest {
                        record: record.id,
                        at: record.at,
                        recipient: node,
                        faults,
                    };
                    self.dropped_requests.entry(*from).or_default().push(request);
                }
            }
            EventKind::Fired { timer } if *timer == ATTEMPT_TIMER => {
                *self.clients.timed_out.entry(node).or_default() |= faults;
            }
            // A client tells a monitor that a node is failing.
            EventKind::Delivered { detail, .. } if *detail.kind == REPORT => {
                let reported_node = detail.values[0];
                *self.clients.reported.entry((node, reported_node)).or_default() |= faults;
            }
            _ => {}
        }
    }

    /// Returns the event that a node was handling when it wrote `record`.
    fn trigger_of(&self, record: &Record) -> Option<&EventKind> {
        let cause = record.because.first()?;
        Some(&self.trace.record(cause.id())?.what)
    }

    /// Counts that `mechanism` contained an effect of `faults`. If it does so repeatedly, only the
    /// first record and text are kept.
    fn credit(&mut self, mechanism: &'static str, at: EventId, faults: FaultSet, text: String) {
        if let Some(event) = self.found.get_mut(&(mechanism, faults)) {
            event.occurrences += 1;
            return;
        }
        let mut event = ContainmentEvent::once(mechanism, at, text, Vec::new());
        event.enabled_by = self.enabling_fault(mechanism, at);
        for (position, suspect) in self.suspects.iter().enumerate() {
            if faults.contains(position) && !event.faults.contains(suspect) {
                event.faults.push(*suspect);
            }
        }
        self.found.insert((mechanism, faults), event);
    }

    /// Returns the fault that enabled `mechanism` before the given record, if any.
    fn enabling_fault(&self, mechanism: &str, before: EventId) -> Option<FaultId> {
        let mechanism_switch = mechanisms::find(mechanism)?.switch?;
        for (id, fault) in self.index.fault_records.range(..before) {
            if let Some(FaultPrimitive::OverrideSwitch {
                switch: Some(switch), on: Some(true), ..
            }) = self.trace.record(*id).and_then(applied_primitive)
                && switch == mechanism_switch
            {
                return Some(*fault);
            }
        }
        None
    }
}
