//! Runs a set of oracles: dispatches records to them, collects their signals, and computes
//! verdicts.
//!
//! An *oracle* checks one property. It *signals* the start and the end of each violation, which a
//! *finding* describes. A *verdict* sums up a property over the run so far. The *ground truth* is
//! the actual state of the cluster, which is rebuilt from the trace records and shared by all
//! oracles.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::Vector;
use smallvec::SmallVec;

use super::finding::{Finding, Severity, Signal, State, Subject, Verdict};
use super::state::scenario_facts::ScenarioFacts;
use super::{Bounds, GroundTruth, Kind, ORACLES, Oracle, Subscriptions};
use crate::sim::{Address, EventKind, FaultPrimitive, Instant, NodeSelector, Record};

/// Maximum number of active findings kept per property; older ones are only counted. The finding
/// for a failed request never clears, so the list would otherwise grow without bound.
pub const ACTIVE_FINDINGS_MAX: usize = 256;

/// The oracles of one run and their shared ground truth. Clones are independent and cheap, because
/// large collections are structurally shared.
#[derive(Clone, Debug)]
pub struct OracleSet {
    truth: GroundTruth,
    states: Vec<OracleState>,
    /// For each category in `Subscriptions`, a bitmask of the oracles that receive its records. Bit
    /// `i` is set if `states[i]` does.
    subscribers: [u128; Subscriptions::KINDS],
    /// The nodes that have ever been Byzantine. Their protocol events are ignored.
    byzantine: BTreeSet<Address>,
}

impl OracleSet {
    /// Creates an oracle for each of `properties`, in catalogue order. `nodes` is the size of the
    /// cluster.
    pub fn new(bounds: &Bounds, nodes: u16, properties: &[&str]) -> OracleSet {
        for name in properties.iter().filter(|name| crate::oracles::find(name).is_none()) {
            log::warn!("no oracle checks the property `{name}`, so it is ignored");
        }
        let kinds: Vec<&Kind> =
            ORACLES.iter().copied().filter(|kind| properties.contains(&kind.property)).collect();
        OracleSet::from_kinds(bounds, nodes, &kinds)
    }

    /// Creates a set of the oracles in `kinds`, which need not be in the built-in catalogue.
    pub(crate) fn from_kinds(bounds: &Bounds, nodes: u16, kinds: &[&Kind]) -> OracleSet {
        let states =
            kinds.iter().map(|kind| OracleState::new((kind.make)(bounds, nodes))).collect();
        OracleSet {
            truth: GroundTruth::new(nodes, bounds),
            states,
            subscribers: std::array::from_fn(|bit| subscriber_mask(kinds, Subscriptions(1 << bit))),
            byzantine: BTreeSet::new(),
        }
    }

    /// Sets the number of unavailable nodes that the cluster must tolerate while still making
    /// progress. The default is 0.
    #[must_use]
    pub fn with_tolerance(mut self, unavailable: u16) -> OracleSet {
        self.truth.set_tolerated(unavailable);
        self
    }

    pub(crate) fn with_facts(mut self, facts: ScenarioFacts) -> OracleSet {
        self.truth.facts = facts;
        self
    }

    /// Returns the nodes that have ever been Byzantine.
    pub fn byzantine(&self) -> &BTreeSet<Address> {
        &self.byzantine
    }

    /// Processes one record and appends the resulting signals to `out`, in catalogue order. Ignores
    /// message, timer and disk records, and the protocol events of Byzantine nodes.
    pub fn observe(&mut self, record: &Record, out: &mut Vec<Signal>) {
        let category = Subscriptions::of(record);
        if category == Subscriptions::NOTHING {
            return;
        }

        for node in newly_byzantine(record) {
            self.byzantine.insert(*node);
        }
        // Drop what a Byzantine node reports about itself, because properties constrain only
        // correct nodes. Records from the simulator, such as its crashes, still count.
        let is_work = category == Subscriptions::WORK;
        let is_reported_by_node = is_work || matches!(record.what, EventKind::Noted(_));
        if is_reported_by_node && record.who.is_some_and(|node| self.byzantine.contains(&node)) {
            return;
        }

        // A category is a single bit, whose position is its index in `subscribers`.
        let mut recipients = self.subscribers[category.0.trailing_zeros() as usize];
        // Records that serve to detect repeated work go straight to their subscribers. All others
        // update the ground truth first.
        if !is_work {
            self.truth.observe(record);
            if self.truth.just_restarted().is_some() {
                // Every oracle receives the record that reveals a restarted node's state.
                recipients = (1 << self.states.len()) - 1;
            }
        }

        // Visit the set bits from lowest to highest, clearing each.
        while recipients != 0 {
            let state = &mut self.states[recipients.trailing_zeros() as usize];
            recipients &= recipients - 1;

            let first_new = out.len();
            state.oracle.observe(record, &self.truth, out);
            for signal in &out[first_new..] {
                state.apply_signal(signal);
            }
        }
    }

    /// Returns an independent copy.
    #[must_use]
    pub fn fork(&self) -> OracleSet {
        self.clone()
    }

    /// Returns the global view of the cluster that the oracles share.
    pub fn truth(&self) -> &GroundTruth {
        &self.truth
    }

    /// Returns the verdict on each property, in the order of the catalogue.
    pub fn verdicts(&self, now: Instant) -> Vec<Verdict> {
        let is_recovery_over = self.truth.is_due(now);
        self.states.iter().map(|state| state.verdict(&self.truth, now, is_recovery_over)).collect()
    }

    /// Lists the stalls at `now` for which no finding has been raised. They arise only because time
    /// passes, so no event announces them.
    pub(crate) fn silent_stalls(&self, now: Instant) -> impl Iterator<Item = Finding> {
        let is_recovery_over = self.truth.is_due(now);
        self.states
            .iter()
            .filter(move |state| state.has_unreported_stall(now))
            .filter_map(move |state| state.verdict(&self.truth, now, is_recovery_over).first)
    }

    /// Iterates over the active findings, in catalogue order and then by time. Yields at most
    /// `ACTIVE_FINDINGS_MAX` per property.
    pub fn active_findings(&self) -> impl Iterator<Item = &Finding> {
        self.states.iter().flat_map(|state| state.active.iter().map(Arc::as_ref))
    }

    /// Lists the properties whose findings so far no longer count.
    pub(crate) fn retracted(&self) -> SmallVec<[&'static str; 2]> {
        let retracted = self.states.iter().filter(|state| state.oracle.has_retracted());
        retracted.map(|state| state.oracle.property()).collect()
    }

    /// Returns whether a finding with this property and subject is active.
    pub fn stands(&self, property: &str, subject: Subject) -> bool {
        self.active_findings()
            .any(|finding| finding.property == property && finding.subject == subject)
    }
}

/// Returns a bitmask in which bit `i` is set if `kinds[i]` subscribes to `category`.
fn subscriber_mask(kinds: &[&Kind], category: Subscriptions) -> u128 {
    let mut mask = 0;
    for (index, kind) in kinds.iter().enumerate() {
        if kind.hears.meets(category) {
            mask |= 1 << index;
        }
    }
    mask
}

/// One oracle and its findings.
#[derive(Debug)]
struct OracleState {
    oracle: Box<dyn Oracle>,
    /// The findings that have not been cleared, oldest first.
    active: Vector<Arc<Finding>>,
    /// The first finding, even if it has been cleared.
    first: Option<Arc<Finding>>,
    /// Number of findings raised, including those that have been cleared.
    count: u64,
}

impl Clone for OracleState {
    fn clone(&self) -> OracleState {
        OracleState {
            oracle: self.oracle.fork(),
            active: self.active.clone(),
            first: self.first.clone(),
            count: self.count,
        }
    }
}

impl OracleState {
    fn new(oracle: Box<dyn Oracle>) -> OracleState {
        OracleState { oracle, active: Vector::new(), first: None, count: 0 }
    }

    fn apply_signal(&mut self, signal: &Signal) {
        match signal {
            Signal::Raised(finding) => {
                let finding = Arc::new(finding.clone());
                self.count += 1;
                self.first.get_or_insert_with(|| Arc::clone(&finding));
                if self.active.len() == ACTIVE_FINDINGS_MAX {
                    self.active.pop_front();
                }
                self.active.push_back(finding);
            }
            Signal::Cleared { subject, .. } => {
                if let Some(index) =
                    self.active.iter().position(|finding| finding.subject == *subject)
                {
                    self.active.remove(index);
                }
                // Later events have shown all findings to be premature, so they no longer count.
                if self.oracle.has_retracted() {
                    self.first = None;
                    self.count = 0;
                }
            }
        }
    }

    /// Returns the oracle's verdict at `now`. `is_recovery_over` is false while the cluster is
    /// still allowed time to recover from a recent fault, so that a stall may not count yet.
    fn verdict(&self, truth: &GroundTruth, now: Instant, is_recovery_over: bool) -> Verdict {
        let grade = self.oracle.grade();
        // If nothing was raised, look for a violation that arose only because time passed, such as
        // an overdue request.
        let mut first =
            self.first.as_deref().cloned().or_else(|| self.oracle.unended_in(truth, now));

        // A liveness property (`Stall`) is judged by whether it is stalled now. During the recovery
        // time, that counts only if the fault is no excuse (`unforgiven`). Any other property stays
        // violated after its first finding.
        let state = if grade == Severity::Stall {
            let is_stalled =
                self.oracle.stalled(now) && (is_recovery_over || self.oracle.unforgiven(now));
            if is_stalled { State::Stalled } else { State::Held }
        } else if first.is_some() {
            State::Violated
        } else {
            State::Held
        };

        // A finding that was never raised is missing from `self.count`. Drop it if it is a stall
        // that does not count yet, and count it if it violates the property.
        if state == State::Held && self.count == 0 {
            first = None;
        }
        let count = if state == State::Violated { self.count.max(1) } else { self.count };

        let at = first.as_ref().map(|finding| finding.at);
        Verdict { property: self.oracle.property(), grade, state, at, first, count }
    }

    fn has_unreported_stall(&self, now: Instant) -> bool {
        self.oracle.grade() == Severity::Stall && self.count == 0 && self.oracle.stalled(now)
    }
}

/// Returns the nodes that become Byzantine at this record.
pub(super) fn newly_byzantine(record: &Record) -> &[Address] {
    let EventKind::Pulled { lever: primitive, .. } = &record.what else { return &[] };
    match &**primitive {
        FaultPrimitive::Lie { node: NodeSelector::Only(nodes), .. } => nodes,
        _ => &[],
    }
}

/// Returns the nodes that this record turns into traitors, in the sense of the Byzantine generals
/// problem: nodes that lie, or that omit or corrupt the messages that they send or receive.
pub(super) fn new_traitors(record: &Record) -> &[Address] {
    let EventKind::Pulled { lever: primitive, .. } = &record.what else { return &[] };
    match &**primitive {
        FaultPrimitive::Lie { node: NodeSelector::Only(nodes), .. }
        | FaultPrimitive::Omit { node: NodeSelector::Only(nodes), .. }
        | FaultPrimitive::Corrupt { node: NodeSelector::Only(nodes), .. } => nodes,
        _ => &[],
    }
}
