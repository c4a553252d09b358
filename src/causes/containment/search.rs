//! Searches a trace for the records at which a mechanism contained an error.
//!
//! The search reads the records in order, and gives each a [`FaultSet`]: the faults that it depends
//! on, inherited from its causes. A mechanism is *credited* with containing those faults if it acts
//! at such a record. The trace does not link every effect to its fault, so the search also remembers
//! lasting effects, such as the updates that a crashed node has missed.
//!
//! For each record, `ContainmentSearch::read` works out its faults, remembers their lasting
//! effects, and passes the record to a handler. There is one for each way to contain an error:
//!
//! - `on_contained`: a node reports that a mechanism stopped an error.
//! - `on_decided`: a quorum commits an entry without the nodes that a fault kept away.
//! - `on_client_report`: a client retries, blocks or reroutes an attempt.
//!
//! In the trace, `Pulled` is the application of a fault, `Withheld` a dropped message, and `Life` a
//! crash, pause or restart. A record's `who` is its node, and `because` lists its causes.

use std::collections::BTreeMap;

use itertools::Itertools;

use super::fault_set::FaultSet;
use super::{ContainmentEvent, QUORUM, is_clock_fault};
use crate::causes::conditions::condition_log::Condition;
use crate::causes::counterfactual::rerun::GRACE;
use crate::causes::trace::index::{Index, Memory, applied_primitive};
use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::scenario::message_facts::MessageFacts;
use crate::lab::text::fault_descriptions;
use crate::mechanisms::catalogue::monitoring;
use crate::mechanisms::{self, title};
use crate::sim::client::REPORT;
use crate::sim::client::breaker_state::Circuit;
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, CallId, ClientReport, ClientTimer, EventId, EventKind, FaultId, FaultPrimitive,
    Instant, MessageClass, ProcessState, ProtocolEvent, Record, Role, Slot, Span,
};

/// Assumed duration of one consensus round. A message dropped at most this long before a commit is
/// treated as part of the round that led to the commit.
const ROUND_DURATION: Span = Span::millis(100);
/// Name of the client's per-attempt timeout.
const ATTEMPT_TIMER: &str = ClientTimer::Patience { serial: 0 }.name();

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
    /// The faults that made an attempt fail, keyed by (client, serial number of the request).
    failed_attempts: BTreeMap<(Address, u32), FaultSet>,
    /// For each node, the faults that made a monitor report it as unhealthy.
    marked_unhealthy: SmallMap<Address, FaultSet>,
    /// For each client, the faults that opened its circuit breaker.
    opened_breakers: SmallMap<Address, FaultSet>,
    /// For each node, the faults that stopped it or dropped messages to it since it last stored
    /// replicated state.
    missed_updates: SmallMap<Address, FaultSet>,
    /// For each node, the faults that skewed its clock.
    skewed: SmallMap<Address, FaultSet>,
    /// For each client, the faults that made it time out.
    timed_out: SmallMap<Address, FaultSet>,
    /// The faults that caused clients to report a node to a monitor, keyed by (monitor, node).
    reported: BTreeMap<(Address, u64), FaultSet>,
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
        failed_attempts: BTreeMap::new(),
        marked_unhealthy: SmallMap::new(),
        opened_breakers: SmallMap::new(),
        missed_updates: SmallMap::new(),
        skewed: SmallMap::new(),
        timed_out: SmallMap::new(),
        reported: BTreeMap::new(),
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
    let newest_first = index.fault_records().iter().rev();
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
        if let Some(fault) = self.index.fault_records().get(&record.id) {
            if !matches!(record.what, EventKind::Pulled { .. } | EventKind::Healed(_)) {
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
            EventKind::Withheld { .. } => other_causes,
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
            EventKind::Life(_) => *self.missed_updates.entry(node).or_default() |= faults,
            EventKind::Withheld { from, detail, .. } => {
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
                *self.timed_out.entry(node).or_default() |= faults;
            }
            // A client tells a monitor that a node is failing.
            EventKind::Delivered { detail, .. } if *detail.kind == REPORT => {
                let reported_node = detail.values[0];
                *self.reported.entry((node, reported_node)).or_default() |= faults;
            }
            _ => {}
        }
    }

    /// Handles a node's report that `mechanism` contained an error that came from `source`.
    fn on_contained(
        &mut self,
        record: &Record,
        mechanism: &'static str,
        source: Address,
        faults: FaultSet,
    ) {
        let Some(node) = record.who else { return };
        if self.won_despite_denial(record, source) {
            return;
        }
        let faults = faults | self.hidden_causes(mechanism, node, source);
        // Ignore routine work: no fault led to it, and neither node has an error at the time.
        if faults.is_empty()
            && !self.has_error(node, record.at)
            && !self.has_error(source, record.at)
        {
            return;
        }

        let text = match mechanism {
            "staged rollout" => {
                format!("the rollout stopped at {node}, which was unhealthy, and was rolled back")
            }
            "suspicion" => {
                format!("{node} suspected {source}, which refuted the suspicion in time")
            }
            "disk watchdog" => {
                format!("{node} shut itself down because its disk was not responding")
            }
            "catch-up" | "reconciliation" => {
                format!("{node} fetched the updates that it had missed from {source}")
            }
            _ if self.masks_crash(record, source) => {
                format!("{node}: {} masked the crash of {source}", title(mechanism))
            }
            _ => fault_descriptions::contained(node, mechanism, source, "stopped"),
        };
        self.credit(mechanism, record.id, faults, text);
    }

    fn has_error(&self, node: Address, at: Instant) -> bool {
        self.error_periods.get(&node).is_some_and(|period| period.start <= at && at <= period.end)
    }

    /// Returns the event that a node was handling when it wrote `record`.
    fn trigger_of(&self, record: &Record) -> Option<&EventKind> {
        let cause = record.because.first()?;
        Some(&self.trace.record(cause.id())?.what)
    }

    /// Returns whether `record` shows a vote being denied to a candidate that won the election
    /// anyway, in which case nothing was contained.
    fn won_despite_denial(&self, record: &Record, candidate: Address) -> bool {
        let Some(EventKind::Delivered { detail, .. }) = self.trigger_of(record) else {
            return false;
        };
        let Some(term) = MessageFacts::of(detail, None).candidacy else { return false };
        let Some(role_changes) = self.index.states.get(&candidate) else { return false };
        let victory = EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: term });
        role_changes
            .iter()
            .filter_map(|id| self.trace.record(*id))
            .any(|change| change.what == victory)
    }

    /// Returns whether the mechanism reported in `record` acted because `source` had crashed, and
    /// not because `source` had sent a bad message.
    fn masks_crash(&self, record: &Record, source: Address) -> bool {
        let handles_its_message = matches!(
            self.trigger_of(record),
            Some(EventKind::Delivered { from, .. }) if *from == source
        );
        if record.who == Some(source) || handles_its_message {
            return false;
        }
        matches!(self.index.stopped(self.trace, source, record.at), Some((ProcessState::Down, _)))
    }

    /// Returns the faults whose effects `mechanism` contained at `node`, when the trace does not
    /// link them to it. For example, catch-up repairs the updates that a node missed while it was
    /// down. Other such effects are messages lost in a partition and timestamps from a skewed clock.
    fn hidden_causes(&self, mechanism: &str, node: Address, source: Address) -> FaultSet {
        let faults = match mechanism {
            "catch-up" | "reconciliation" => self.missed_updates.get(&node),
            "death certificate" => self.missed_updates.get(&source),
            "version query" => self.skewed.get(&source),
            "sloppy quorum" => {
                let Some(dropped) = self.dropped_requests.get(&node) else {
                    return FaultSet::EMPTY;
                };
                let to_source = dropped.iter().filter(|request| request.recipient == source);
                return to_source.fold(FaultSet::EMPTY, |all, request| all | request.faults);
            }
            _ => None,
        };
        faults.copied().unwrap_or_default()
    }

    /// Credits the quorum, if `node` decided `slot` although a fault kept a peer from receiving the
    /// proposal.
    fn on_decided(&mut self, record: &Record, node: Address, slot: u64) {
        let Some(replication_start) = self.replication_start(record, node, slot) else { return };
        let Some(dropped) = self.dropped_requests.get(&node) else { return };
        let round_start = record.at.saturating_sub(ROUND_DURATION);

        let mut excluded: Vec<Address> = Vec::new();
        let mut faults = FaultSet::EMPTY;
        let mut first_drop = record.id;
        for request in dropped.iter().rev().take_while(|request| request.at >= replication_start) {
            // Ignore a drop before this round if a later message from `node` reached the same peer.
            // That peer may have been part of the quorum.
            let last_delivery = self.last_delivery.get(&(node, request.recipient));
            if request.at < round_start && last_delivery.is_some_and(|at| *at >= request.at) {
                continue;
            }
            first_drop = request.record;
            faults |= request.faults;
            if !excluded.contains(&request.recipient) {
                excluded.push(request.recipient);
            }
        }

        // Credit the quorum with masking the fault only if at most half of the nodes missed
        // messages. Otherwise the remaining nodes are too few for a quorum, so some of `excluded`
        // must have received the entry another way.
        let node_count = self.index.states.len();
        if !faults.is_empty() && excluded.len() * 2 <= node_count {
            excluded.sort_unstable();
            let names = excluded.iter().join(", ");
            let text = format!("{node} committed entry {slot} with a quorum that excluded {names}");
            self.credit(QUORUM, first_drop, faults, text);
        }
    }

    /// Returns when replication of the entry in `slot` began. Normally that is when `node` appended
    /// it. If `node` never did, assumes one `ROUND_DURATION` before the `decision`, provided that a
    /// peer's message triggered it. Without such a message, no quorum was involved.
    fn replication_start(&self, decision: &Record, node: Address, slot: u64) -> Option<Instant> {
        if let Some(appended) = self.appended.get(&(node, slot)) {
            return Some(*appended);
        }
        match self.trigger_of(decision)? {
            EventKind::Delivered { from, .. } if from.is_node() => {
                Some(decision.at.saturating_sub(ROUND_DURATION))
            }
            _ => None,
        }
    }

    /// Records the errors that a client contained, by retrying successfully or by blocking or
    /// rerouting an attempt.
    fn on_client_report(&mut self, record: &Record, report: &ClientReport, faults: FaultSet) {
        match report {
            ClientReport::Judged { node, healthy: false, by: probe } => {
                self.on_marked_unhealthy(record, *node, probe, faults);
            }
            ClientReport::Avoided { call, node, by: mechanism } => {
                // The client avoids the node because it was marked unhealthy, or because a circuit
                // breaker is open. Credit the mechanism for the faults that led to that state.
                let earlier_faults = match *mechanism {
                    "ejection" => self.marked_unhealthy.get(node),
                    _ => self.opened_breakers.get(&call.client),
                };
                if let Some(&earlier_faults) = earlier_faults {
                    let text =
                        format!("{} routed request {call} away from {node}", title(mechanism));
                    self.credit(mechanism, record.id, earlier_faults, text);
                }
            }
            ClientReport::Circuit { call, state: Circuit::Open, .. } if !faults.is_empty() => {
                self.opened_breakers.insert(call.client, faults);
            }
            ClientReport::Spared { call, by: mechanism } => {
                self.on_attempt_blocked(record.id, *call, mechanism, faults);
            }
            ClientReport::Retried { call, .. } if !faults.is_empty() => {
                self.on_retry(record.id, *call, faults);
            }
            ClientReport::Returned { call, .. } => self.on_response(record.id, *call),
            _ => {}
        }
    }

    /// Handles a monitor marking a node as unhealthy, based on its own probes or on client reports.
    fn on_marked_unhealthy(
        &mut self,
        record: &Record,
        node: Address,
        probe: &str,
        mut faults: FaultSet,
    ) {
        let Some(monitor) = record.who else { return };
        if let Some(number) = node.node()
            && let Some(reported_faults) = self.reported.get(&(monitor, u64::from(number)))
        {
            faults |= *reported_faults;
        }
        if faults.is_empty() {
            return;
        }
        *self.marked_unhealthy.entry(node).or_default() |= faults;
        if let Some(mechanism) = monitoring::of_probe(probe) {
            let text = format!("{monitor} reported {node} as unhealthy ({})", title(mechanism));
            self.credit(mechanism, record.id, faults, text);
        }
    }

    fn on_attempt_blocked(
        &mut self,
        at: EventId,
        call: CallId,
        mechanism: &'static str,
        mut faults: FaultSet,
    ) {
        if mechanism == "circuit breaker" {
            faults |= self.opened_breakers.get(&call.client).copied().unwrap_or_default();
        }
        if !faults.is_empty() {
            let text = format!("the {} blocked an attempt at request {call}", title(mechanism));
            self.credit(mechanism, at, faults, text);
        }
    }

    /// Remembers the faults that made an attempt fail, for `on_response`. Under overload, also
    /// credits backoff and jitter, which leave no record. A rerun later checks whether they helped.
    fn on_retry(&mut self, at: EventId, call: CallId, faults: FaultSet) {
        *self.failed_attempts.entry((call.client, call.serial)).or_default() |= faults;
        if self.has_overload {
            let text = format!("the client backed off before retrying request {call}");
            self.credit("backoff", at, faults, text);
            let text = format!("request {call} was retried after a random delay");
            self.credit("jitter", at, faults, text);
        }
    }

    /// Credits the retry, and any timeout that led to it, if a fault made an earlier attempt fail.
    fn on_response(&mut self, at: EventId, call: CallId) {
        let Some(faults) = self.failed_attempts.remove(&(call.client, call.serial)) else { return };
        // Report that a retry contained the error only if the response is to a second or later
        // attempt. A late response to the first attempt would have arrived anyway.
        if call.attempt <= 1 {
            return;
        }
        let text = format!("request {call} was retried and succeeded on attempt {}", call.attempt);
        self.credit("retry", at, faults, text);

        let timeout_faults = faults & self.timed_out.get(&call.client).copied().unwrap_or_default();
        if !timeout_faults.is_empty() {
            let text = format!("{} timed out on an unresponsive node", call.client);
            self.credit("timeout", at, timeout_faults, text);
        }
    }

    /// Counts one occasion on which `mechanism` contained an effect of `faults`. Keeps the record
    /// and the text of only the first such occasion.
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
        for (id, fault) in self.index.fault_records().range(..before) {
            if let Some(FaultPrimitive::Turn { switch: Some(switch), on: Some(true), .. }) =
                self.trace.record(*id).and_then(applied_primitive)
                && switch == mechanism_switch
            {
                return Some(*fault);
            }
        }
        None
    }
}
