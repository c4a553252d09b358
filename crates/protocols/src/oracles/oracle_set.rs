//! Runs the oracles (property checkers) of one run.
//!
//! `OracleSet::observe` takes one trace record at a time. It updates the `GroundTruth`, the actual
//! state of the cluster, and passes the record to the oracles that subscribe to it. An oracle
//! responds with a `Signal` when a violation starts or ends. `OracleSet::verdicts` then sums up
//! each property over the run so far.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_sim::{Address, EventKind, Instant, Record};
use imbl::Vector;
use smallvec::SmallVec;

use super::finding::{Finding, Severity, Signal, State, Subject, Verdict};
use super::misbehaviour::newly_byzantine;
use super::state::scenario_facts::ScenarioFacts;
use super::subscribers::{OracleIndexes, Subscribers};
use super::{Bounds, GroundTruth, Kind, ORACLES, Oracle, Subscriptions};

/// Maximum number of active findings kept per property; older ones are only counted. The finding
/// for a failed request never clears, so the list would otherwise grow without bound.
pub(crate) const ACTIVE_FINDINGS_MAX: usize = 256;

/// The oracles of one run and their shared ground truth. Clones are independent and cheap, because
/// large collections are structurally shared.
#[derive(Clone, Debug)]
pub struct OracleSet {
    truth: GroundTruth,
    states: Vec<OracleState>,
    /// Says which of `states` receive each category of record.
    subscribers: Subscribers,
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
    pub fn from_kinds(bounds: &Bounds, nodes: u16, kinds: &[&Kind]) -> OracleSet {
        let states =
            kinds.iter().map(|kind| OracleState::new((kind.make)(bounds, nodes))).collect();
        OracleSet {
            truth: GroundTruth::new(nodes, bounds),
            states,
            subscribers: Subscribers::new(kinds),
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

    pub fn with_facts(mut self, facts: ScenarioFacts) -> OracleSet {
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
        if is_reported_by_node(record, category)
            && record.who.is_some_and(|node| self.byzantine.contains(&node))
        {
            return;
        }

        // Records that serve only to detect repeated work say nothing about the cluster's state.
        let updates_truth = category != Subscriptions::REPEATED_WORK;
        if updates_truth {
            self.truth.observe(record);
        }

        // Every oracle receives the record that reveals a restarted node's state.
        let recipients = if updates_truth && self.truth.just_restarted().is_some() {
            OracleIndexes::all(self.states.len())
        } else {
            self.subscribers.of(category)
        };
        for index in recipients {
            let state = &mut self.states[index];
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
        self.states.iter().map(|state| state.verdict(&self.truth, now)).collect()
    }

    /// Lists the stalls (liveness violations) at `now` for which no finding has been raised. They
    /// arise only because time passes, so no record announces them.
    pub fn silent_stalls(&self, now: Instant) -> impl Iterator<Item = Finding> {
        self.states
            .iter()
            .filter(move |state| state.has_unreported_stall(now))
            .filter_map(move |state| state.verdict(&self.truth, now).first)
    }

    /// Iterates over the active findings, in catalogue order and then by time. Yields at most
    /// `ACTIVE_FINDINGS_MAX` per property.
    pub fn active_findings(&self) -> impl Iterator<Item = &Finding> {
        self.states.iter().flat_map(|state| state.active.iter().map(Arc::as_ref))
    }

    /// Lists the properties whose findings so far no longer count.
    pub fn retracted(&self) -> SmallVec<&'static str, 2> {
        let retracted = self.states.iter().filter(|state| state.oracle.has_retracted());
        retracted.map(|state| state.oracle.property()).collect()
    }

    /// Returns whether a finding with this property and subject is active.
    pub fn is_active(&self, property: &str, subject: Subject) -> bool {
        self.active_findings()
            .any(|finding| finding.property == property && finding.subject == subject)
    }
}

/// Returns whether a record is a node's own report, such as a vote, and not the simulator's.
fn is_reported_by_node(record: &Record, category: Subscriptions) -> bool {
    category == Subscriptions::REPEATED_WORK || matches!(record.what, EventKind::Noted(_))
}

/// One oracle and its findings. A finding describes one violation.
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

    fn verdict(&self, truth: &GroundTruth, now: Instant) -> Verdict {
        if self.checks_liveness() {
            self.liveness_verdict(truth, now)
        } else {
            self.lasting_verdict(truth, now)
        }
    }

    fn checks_liveness(&self) -> bool {
        self.oracle.severity() == Severity::Stall
    }

    /// Judges a liveness property by whether the run counts as stalled now.
    fn liveness_verdict(&self, truth: &GroundTruth, now: Instant) -> Verdict {
        if self.counts_as_stalled(truth, now) {
            self.new_verdict(State::Stalled, self.first_violation(truth, now), self.count)
        } else {
            // The property holds, but the verdict still cites any stall that was raised.
            self.new_verdict(State::Held, self.first.as_deref().cloned(), self.count)
        }
    }

    /// Judges any other property, such as safety. It stays violated after its first violation.
    fn lasting_verdict(&self, truth: &GroundTruth, now: Instant) -> Verdict {
        match self.first_violation(truth, now) {
            // A violation that was never raised is missing from `self.count`.
            Some(first) => self.new_verdict(State::Violated, Some(first), self.count.max(1)),
            None => self.new_verdict(State::Held, None, self.count),
        }
    }

    /// Returns whether the run makes no progress, and a recent fault does not excuse that.
    fn counts_as_stalled(&self, truth: &GroundTruth, now: Instant) -> bool {
        if !self.oracle.stalled(now) {
            return false;
        }
        if !truth.is_recovering(now) {
            return true;
        }
        // The cluster still has time to recover, for example from a leader crash a moment ago. The
        // stall counts only if the oracle insists, as it does after an earlier failure to recover.
        self.oracle.stalled_during_recovery(now)
    }

    /// Returns the first finding that was raised. If there is none, looks for a violation that
    /// arose only because time passed, such as a request that is overdue and has not ended.
    fn first_violation(&self, truth: &GroundTruth, now: Instant) -> Option<Finding> {
        match self.first.as_deref() {
            Some(first) => Some(first.clone()),
            None => self.oracle.overdue_finding(truth, now),
        }
    }

    fn new_verdict(&self, state: State, first: Option<Finding>, count: u64) -> Verdict {
        let at = first.as_ref().map(|finding| finding.at);
        let severity = self.oracle.severity();
        Verdict { property: self.oracle.property(), severity, state, at, first, count }
    }

    fn has_unreported_stall(&self, now: Instant) -> bool {
        self.checks_liveness() && self.count == 0 && self.oracle.stalled(now)
    }
}
