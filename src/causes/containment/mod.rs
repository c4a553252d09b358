//! Finds where an error was contained, and by which mechanism.
//!
//! The trace shows three kinds of containment: a node reports that a mechanism stopped an error, a
//! client's retry succeeds after a fault made an earlier attempt fail, or a quorum decides while a
//! fault keeps other nodes from taking part.
//!
//! A rerun with the mechanism disabled shows whether it prevented a failure. A mechanism that
//! has no trace event is only *presumed*, and is reported only if that rerun confirms it.

pub(crate) mod contained_by_placement;

use std::collections::BTreeMap;

use super::chain::Containment;
use super::conditions::condition_log::Condition;
use super::counterfactual::rerun::{GRACE, Question};
use super::trace::index::{Index, Memory, called, lever_of};
use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::scenario::message_facts::MessageFacts;
use crate::mechanisms::catalogue::monitoring;
use crate::mechanisms::title;
use crate::sim::client::REPORT;
use crate::sim::client::breaker_state::Circuit;
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, ClientReport, ClientTimer, EventId, EventKind, FaultId, FaultPrimitive, Instant,
    MessageClass, ProcessState, ProtocolEvent, Record, Role, Slot, Span,
};

/// How long after a finding to keep searching the trace for mechanisms that contained errors.
pub(super) const LOOK_AHEAD: Span = Span::secs(5);
/// The mechanism name reported when a quorum masked a fault, by reaching a decision without the
/// nodes that missed its messages.
pub(super) const QUORUM: &str = "quorum";
/// Assumed duration of one consensus round. A message dropped at most this long before a commit is
/// treated as part of the round that led to the commit.
const ROUND_DURATION: Span = Span::millis(100);
/// Name of the client's per-attempt timeout.
pub(super) const ATTEMPT_TIMER: &str = ClientTimer::Patience { serial: 0 }.name();
/// Maximum number of faults tracked: one per bit of `FaultSet`.
const FAULTS_MAX: usize = 64;

/// An occasion on which a fault-tolerance mechanism contained an error, and the faults that caused
/// the error.
#[derive(Clone, Debug)]
pub(super) struct ContainmentEvent {
    pub containment: Containment,
    /// The faults that caused the contained error. Empty if the trace shows none. In that case, the
    /// event was kept only because one of its nodes had an error at the time.
    pub faults: Vec<FaultId>,
    /// Number of times that the mechanism contained such an error.
    pub occurrences: u32,
    /// The fault that switched the mechanism on, if it was enabled by a fault during the run.
    pub enabled_by: Option<FaultId>,
}

/// Fault-tolerance mechanisms that leave no event in the trace. An explanation says that one of
/// them helped only if a rerun without it has more failures.
const PRESUMED_MECHANISMS: [&str; 4] = ["backoff", "jitter", "anti-affinity", "staggered versions"];

impl ContainmentEvent {
    /// Creates a containment event with a single occurrence.
    pub fn once(
        by: &'static str,
        at: EventId,
        text: String,
        faults: Vec<FaultId>,
    ) -> ContainmentEvent {
        let containment = Containment { by, at, text, confirmed: None };
        ContainmentEvent { containment, faults, occurrences: 1, enabled_by: None }
    }

    /// Returns the rerun that tests whether this mechanism prevented a failure, if there is one.
    pub fn confirming_rerun(&self) -> Option<Question> {
        if let Some(fault) = self.enabled_by {
            return Some(Question::Rest([fault].into()));
        }
        match self.containment.by {
            "anti-affinity" | "staggered versions" => {
                self.faults.first().map(|fault| Question::Majority(*fault))
            }
            by => crate::mechanisms::find(by)?.switch.map(Question::SwitchedOff),
        }
    }

    /// Returns whether the mechanism leaves no event in the trace. An explanation says that such a
    /// mechanism helped only if a rerun without it has more failures.
    pub fn is_presumed(&self) -> bool {
        PRESUMED_MECHANISMS.contains(&self.containment.by)
    }
}

/// Merges the containment events of each mechanism into one, keeping the earliest and summing the
/// counts.
pub(super) fn merge_by_mechanism<'a>(
    stopped: impl Iterator<Item = &'a ContainmentEvent>,
) -> Vec<ContainmentEvent> {
    let mut all: Vec<ContainmentEvent> = Vec::new();
    for stopped in stopped {
        let same = |held: &&mut ContainmentEvent| {
            held.containment.by == stopped.containment.by
                && held.confirming_rerun() == stopped.confirming_rerun()
        };
        match all.iter_mut().find(same) {
            Some(held) => {
                let times = held.occurrences + stopped.occurrences;
                if stopped.containment.at < held.containment.at {
                    *held = stopped.clone();
                }
                held.occurrences = times;
            }
            None => all.push(stopped.clone()),
        }
    }
    all
}

/// Bit set of the faults that a record causally depends on.
type FaultSet = u64;

struct ContainmentSearch<'a> {
    memory: &'a dyn Memory,
    index: &'a Index,
    suspects: &'a [FaultId],
    /// For each node involved in an error, the start and end of the period in which that error
    /// lasts.
    error_periods: SmallMap<Address, (Instant, Instant)>,
    fault_set: BTreeMap<EventId, FaultSet>,
    /// The first entry committed in each log slot.
    on_decided: BTreeMap<u64, Slot>,
    /// Time at which each node appended the entry in each log slot.
    appended: BTreeMap<(Address, u64), Instant>,
    /// Dropped requests by sender: the record, its time, the recipient and the faults responsible.
    dropped_requests: SmallMap<Address, Vec<(EventId, Instant, Address, FaultSet)>>,
    /// Time of the last delivery for each (sender, recipient) pair.
    last_delivery: BTreeMap<(Address, Address), Instant>,
    /// For each request, the faults that made an attempt fail.
    failed_attempts: BTreeMap<(Address, u32), FaultSet>,
    /// For each node, the faults that made a monitor report it as unhealthy.
    on_marked_unhealthy: SmallMap<Address, FaultSet>,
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
    overloaded: bool,
    /// The containment events found so far, keyed by mechanism name and by the faults whose effects
    /// were contained.
    found: SmallMap<(&'static str, FaultSet), ContainmentEvent>,
}

/// Finds the mechanisms that contained the effects of the candidate faults in `suspects`, searching
/// the trace from record `begin` up to time `end`.
pub(super) fn find(
    memory: &dyn Memory,
    index: &Index,
    (suspects, begin): (&[FaultId], EventId),
    errors: &[&Condition],
    end: Instant,
) -> Vec<ContainmentEvent> {
    let ours = index.levers.iter().rev().filter(|(_, fault)| suspects.contains(fault));
    let last = ours.filter_map(|(id, _)| memory.record(*id)).find(|record| record.at <= end);
    let over = last.map_or(Instant::ZERO, |record| record.at);
    let mut error_periods = SmallMap::new();
    for (fact, state) in errors.iter().filter_map(|it| Some((&it.fact, it.state()?))) {
        let (began, until) = (&state.from.at, state.to.map(|to| to.at));
        // Extend the error's period to `GRACE` after the error or the last fault ended, whichever
        // is later. A mechanism that repairs the damage shortly afterwards then still counts as
        // containing the error.
        let ended = until.map_or(Instant(u64::MAX), |until| until.max(over) + GRACE);
        for who in fact.node.into_iter().chain(fact.peer) {
            let (since, until) = error_periods.entry(who).or_insert((*began, ended));
            (*since, *until) = ((*began).min(*since), ended.max(*until));
        }
    }
    let suspects = &suspects[..suspects.len().min(FAULTS_MAX)];
    let mut search = ContainmentSearch {
        memory,
        index,
        suspects,
        error_periods,
        fault_set: BTreeMap::new(),
        on_decided: BTreeMap::new(),
        appended: BTreeMap::new(),
        dropped_requests: SmallMap::new(),
        last_delivery: BTreeMap::new(),
        failed_attempts: BTreeMap::new(),
        on_marked_unhealthy: SmallMap::new(),
        opened_breakers: SmallMap::new(),
        missed_updates: SmallMap::new(),
        skewed: SmallMap::new(),
        timed_out: SmallMap::new(),
        reported: BTreeMap::new(),
        overloaded: false,
        found: SmallMap::new(),
    };
    let (first, next) = memory.reach();
    for id in first.max(begin).0..next.0 {
        let Some(record) = memory.record(EventId(id)) else { continue };
        if record.at > end {
            break;
        }
        search.read(record);
    }
    search.found.into_values().collect()
}

impl ContainmentSearch<'_> {
    fn read(&mut self, record: &Record) {
        let fault_set = self.causing_faults(record);
        if fault_set != 0 {
            self.fault_set.insert(record.id, fault_set);
        }
        if let EventKind::Pulled { lever: primitive, .. } = &record.what
            && let FaultPrimitive::Clock { node, .. } = &**primitive
        {
            for node in node.members() {
                *self.skewed.entry(*node).or_default() |= fault_set;
            }
        }
        let Some(who) = record.who else { return };
        if let EventKind::Delivered { from, .. } = record.what {
            self.last_delivery.insert((from, who), record.at);
        }
        if fault_set != 0 && matches!(record.what, EventKind::Withheld { .. } | EventKind::Life(_))
        {
            *self.missed_updates.entry(who).or_default() |= fault_set;
        }
        match &record.what {
            EventKind::Withheld { from, detail, .. }
                if fault_set != 0
                    && detail.kind.nature == MessageClass::Request
                    && who.is_node() =>
            {
                let dropped_requests = self.dropped_requests.entry(*from).or_default();
                dropped_requests.push((record.id, record.at, who, fault_set));
            }
            EventKind::Fired { timer } if *timer == ATTEMPT_TIMER && fault_set != 0 => {
                *self.timed_out.entry(who).or_default() |= fault_set;
            }
            EventKind::Delivered { detail, .. } if fault_set != 0 && *detail.kind == REPORT => {
                *self.reported.entry((who, detail.values[0])).or_default() |= fault_set;
            }
            EventKind::Noted(ProtocolEvent::Overloaded { .. }) => self.overloaded = true,
            EventKind::Noted(ProtocolEvent::Stored { .. }) => {
                self.missed_updates.remove(&who);
            }
            EventKind::Noted(ProtocolEvent::Appended { slot, .. }) => {
                self.appended.insert((who, *slot), record.at);
            }
            // Check whether a quorum masked a fault in reaching this decision. Skip a decision that
            // conflicts with the first one for its slot, since that is a safety violation.
            EventKind::Noted(ProtocolEvent::Decided { slot, entry })
                if self.on_decided.entry(*slot).or_insert(*entry).holds_same(entry) =>
            {
                self.on_decided(record, who, *slot);
            }
            EventKind::Noted(ProtocolEvent::Contained { by, from }) => {
                self.on_contained(record, by, *from, fault_set);
            }
            EventKind::Client(note) => self.on_client_event(record, note, fault_set),
            _ => {}
        }
    }

    /// Returns the faults that `record` causally depends on, including through dropped messages.
    /// For a timer expiry, ignores the event that started the timer, unless it is a retry timer.
    fn causing_faults(&self, record: &Record) -> FaultSet {
        if let Some(fault) = self.index.levers.get(&record.id) {
            let place = self.suspects.iter().position(|suspect| suspect == fault);
            let direct_cause =
                matches!(record.what, EventKind::Pulled { .. } | EventKind::Healed(_));
            return place.filter(|_| direct_cause).map_or(0, |place| 1 << place);
        }
        let skipped = match &record.what {
            EventKind::Fired { timer } => {
                usize::from(TimerPurpose::of(timer) != Some(TimerPurpose::Retry))
            }
            EventKind::Withheld { .. } => 1,
            _ => 0,
        };
        let late = match &record.what {
            EventKind::Delivered { .. } => self.index.is_late(self.memory, record),
            _ => true,
        };
        let count = if late { record.because.len() } else { 1 };
        let causes = record.because.iter().take(count).skip(skipped).map(|cause| cause.id());
        // Ignore clock faults unless `record` is a timer expiry. The trace lists a clock fault as a
        // cause of every event on the affected node, but only timers depend on it.
        let is_timer = matches!(record.what, EventKind::Fired { .. });
        let is_clock = |id: &EventId| {
            let primitive = self.memory.record(*id).and_then(lever_of);
            primitive.is_some_and(|primitive| matches!(primitive, FaultPrimitive::Clock { .. }))
        };
        let causes = causes.filter(|id| is_timer || !is_clock(id));
        causes.filter_map(|id| self.fault_set.get(&id)).fold(0, |a, b| a | b)
    }

    /// Handles a node's report that a mechanism contained an error.
    fn on_contained(
        &mut self,
        record: &Record,
        by: &'static str,
        from: Address,
        fault_set: FaultSet,
    ) {
        let Some(who) = record.who else { return };
        if self.won_despite_denial(record, from) {
            return;
        }
        let fault_set = fault_set | self.hidden_causes(by, who, from);
        let about = |who: &Address| {
            let wrong = self.error_periods.get(who);
            wrong.is_some_and(|(since, until)| (*since..=*until).contains(&record.at))
        };
        if fault_set != 0 || about(&who) || about(&from) {
            let text = match by {
                "staged rollout" => {
                    format!(
                        "the rollout stopped at {who}, which was unhealthy, and was rolled back"
                    )
                }
                "suspicion" => {
                    format!("{who} suspected {from}, which refuted the suspicion in time")
                }
                "disk watchdog" => {
                    format!("{who} shut itself down because its disk was not responding")
                }
                "catch-up" | "reconciliation" => {
                    format!("{who} fetched the updates that it had missed from {from}")
                }
                _ if self.masks_crash(record, from) => {
                    format!("{who}: {} masked the crash of {from}", title(by))
                }
                _ => crate::lab::text::fault_descriptions::contained(who, by, from, "stopped"),
            };
            self.credit(by, record.id, fault_set, text);
        }
    }

    /// Returns whether `record` shows a vote being denied to a candidate that won the election
    /// anyway, in which case nothing was contained.
    fn won_despite_denial(&self, record: &Record, candidate: Address) -> bool {
        let heard = record.because.first().and_then(|cause| self.memory.record(cause.id()));
        let Some(EventKind::Delivered { detail, .. }) = heard.map(|heard| &heard.what) else {
            return false;
        };
        let Some(term) = MessageFacts::of(detail, None).candidacy else { return false };
        let states = self.index.states.get(&candidate).into_iter().flatten();
        states.filter_map(|id| self.memory.record(*id)).any(|state| {
            state.what == EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: term })
        })
    }

    /// Returns whether the mechanism reported in `record` acted because node `from` had crashed,
    /// and not because `from` had sent a bad message.
    fn masks_crash(&self, record: &Record, from: Address) -> bool {
        let cause = record.because.first().and_then(|cause| self.memory.record(cause.id()));
        let spoke = |cause: &Record| match cause.what {
            EventKind::Delivered { from: sender, .. } => sender == from,
            _ => false,
        };
        record.who != Some(from)
            && !cause.is_some_and(spoke)
            && self
                .index
                .stopped(self.memory, from, record.at)
                .is_some_and(|(process_state, _)| process_state == ProcessState::Down)
    }

    /// Returns the fault that enabled the mechanism `by` before the given record, if any.
    fn enabling_fault(&self, by: &str, before: EventId) -> Option<FaultId> {
        let wanted = crate::mechanisms::find(by)?.switch?;
        self.index.levers.range(..before).find_map(|(id, fault)| {
            let primitive = lever_of(self.memory.record(*id)?)?;
            let turns = matches!(primitive,
                FaultPrimitive::Turn { switch: Some(switch), on: Some(true), .. }
                if switch == wanted);
            turns.then_some(*fault)
        })
    }

    /// Returns the faults whose effects the mechanism `by` contained, when the trace does not link
    /// them to it. For example, catch-up repairs the updates that a node missed while it was down.
    /// Other such effects are messages lost in a partition and timestamps from a skewed clock.
    fn hidden_causes(&self, by: &str, who: Address, from: Address) -> FaultSet {
        let known = match by {
            "catch-up" | "reconciliation" => self.missed_updates.get(&who),
            "death certificate" => self.missed_updates.get(&from),
            "version query" => self.skewed.get(&from),
            "sloppy quorum" => {
                let dropped_requests = self.dropped_requests.get(&who).into_iter().flatten();
                let lost = dropped_requests.filter(|(_, _, peer, _)| *peer == from);
                return lost.fold(0, |all, (.., of)| all | of);
            }
            _ => None,
        };
        known.copied().unwrap_or(0)
    }

    fn credit(&mut self, by: &'static str, at: EventId, fault_set: FaultSet, text: String) {
        let suspects = self.suspects.iter().enumerate();
        let faults = suspects.filter(|(place, _)| fault_set >> place & 1 == 1).map(|(_, f)| *f);
        if !self.found.contains_key(&(by, fault_set)) {
            let enabled_by = self.enabling_fault(by, at);
            let first = ContainmentEvent {
                enabled_by,
                occurrences: 0,
                ..ContainmentEvent::once(by, at, text, Vec::new())
            };
            self.found.insert((by, fault_set), first);
        }
        let Some(entry) = self.found.get_mut(&(by, fault_set)) else { return };
        entry.occurrences += 1;
        for fault in faults {
            if !entry.faults.contains(&fault) {
                entry.faults.push(fault);
            }
        }
    }

    /// Records that a quorum masked a fault, if `who` decided `slot` although the fault kept a peer
    /// from receiving the proposal.
    fn on_decided(&mut self, record: &Record, who: Address, slot: u64) {
        let appended = self.appended.get(&(who, slot)).copied();
        // Find when replication of the entry began. Normally that is when `who` appended it. If
        // `who` never did, assume one `ROUND_DURATION` ago, provided that a peer's message
        // triggered the decision. Without such a message, no quorum was involved.
        let told = record.because.first().and_then(|cause| self.memory.record(cause.id()));
        let is_from_peer = told.is_some_and(
            |told| matches!(told.what, EventKind::Delivered { from, .. } if from.is_node()),
        );
        let lately = is_from_peer.then(|| Instant(record.at.0.saturating_sub(ROUND_DURATION.0)));
        let Some(since) = appended.or(lately) else { return };
        let Some(dropped_requests) = self.dropped_requests.get(&who) else { return };
        // Select the dropped messages whose recipient may still lack the entry. Ignore a drop if it
        // is older than `ROUND_DURATION` and a later message from `who` reached the same peer. That
        // peer may have been part of the quorum.
        let round = Instant(record.at.0.saturating_sub(ROUND_DURATION.0));
        let lacks = |(_, at, peer, _): &&(EventId, Instant, Address, FaultSet)| {
            *at >= round || self.last_delivery.get(&(who, *peer)).is_none_or(|heard| heard < at)
        };
        let recent =
            dropped_requests.iter().rev().take_while(|(_, at, ..)| *at >= since).filter(lacks);
        let mut peers: Vec<Address> = Vec::new();
        let mut fault_set = 0;
        let mut first = record.id;
        for (id, _, peer, of) in recent {
            first = *id;
            fault_set |= of;
            if !peers.contains(peer) {
                peers.push(*peer);
            }
        }
        // Credit the quorum with masking the fault only if at most half of the nodes missed
        // messages. Otherwise the remaining nodes are too few for a quorum, so some of `peers` must
        // have received the entry another way.
        let nodes = self.index.states.len();
        if fault_set != 0 && peers.len() * 2 <= nodes {
            peers.sort_unstable();
            let names: Vec<String> = peers.iter().map(Address::to_string).collect();
            let names = names.join(", ");
            let text = format!("{who} committed entry {slot} with a quorum that excluded {names}");
            self.credit(QUORUM, first, fault_set, text);
        }
    }

    /// Handles a monitor marking a node as unhealthy, based on its own probes or on client reports.
    fn on_marked_unhealthy(
        &mut self,
        record: &Record,
        node: Address,
        probe: &str,
        fault_set: FaultSet,
    ) {
        let Some(monitor) = record.who else { return };
        let told = node.node().and_then(|k| self.reported.get(&(monitor, u64::from(k))));
        let fault_set = fault_set | told.copied().unwrap_or(0);
        if fault_set == 0 {
            return;
        }
        *self.on_marked_unhealthy.entry(node).or_default() |= fault_set;
        if let Some(by) = monitoring::of_probe(probe) {
            let text = format!("{monitor} reported {node} as unhealthy ({})", title(by));
            self.credit(by, record.id, fault_set, text);
        }
    }

    /// Records the errors that a client contained, by retrying successfully or by blocking or
    /// rerouting an attempt.
    fn on_client_event(&mut self, record: &Record, note: &ClientReport, fault_set: FaultSet) {
        if let ClientReport::Judged { node, healthy: false, by } = note {
            self.on_marked_unhealthy(record, *node, by, fault_set);
        }
        let Some(key) = called(note) else { return };
        match note {
            ClientReport::Avoided { call, node, by } => {
                let known = match *by {
                    "ejection" => self.on_marked_unhealthy.get(node),
                    _ => self.opened_breakers.get(&call.client),
                };
                if let Some(fault_set) = known.copied() {
                    let text = format!("{} routed request {call} away from {node}", title(by));
                    self.credit(by, record.id, fault_set, text);
                }
            }
            ClientReport::Circuit { call, state: Circuit::Open, .. } if fault_set != 0 => {
                self.opened_breakers.insert(call.client, fault_set);
            }
            ClientReport::Spared { call, by } => {
                let tripped = self.opened_breakers.get(&call.client).copied().unwrap_or(0);
                let fault_set =
                    if *by == "circuit breaker" { fault_set | tripped } else { fault_set };
                if fault_set != 0 {
                    let text = format!("the {} blocked an attempt at request {call}", title(by));
                    self.credit(by, record.id, fault_set, text);
                }
            }
            ClientReport::Retried { call, .. } if fault_set != 0 => {
                *self.failed_attempts.entry(key).or_default() |= fault_set;
                if self.overloaded {
                    let text = format!("the client backed off before retrying request {call}");
                    self.credit("backoff", record.id, fault_set, text);
                    let text = format!("request {call} was retried after a random delay");
                    self.credit("jitter", record.id, fault_set, text);
                }
            }
            ClientReport::Returned { call, .. } => {
                // Report that a retry contained the error only if the response is to a second or
                // later attempt. A late response to the first attempt would have arrived anyway.
                let lost = self.failed_attempts.remove(&key).filter(|_| call.attempt > 1);
                if let Some(fault_set) = lost {
                    let attempt = call.attempt;
                    let text =
                        format!("request {call} was retried and succeeded on attempt {attempt}");
                    self.credit("retry", record.id, fault_set, text);
                    let waited = self.timed_out.get(&call.client).map_or(0, |of| of & fault_set);
                    if waited != 0 {
                        let text = format!("{} timed out on an unresponsive node", key.0);
                        self.credit("timeout", record.id, waited, text);
                    }
                }
            }
            _ => {}
        }
    }
}
