//! The question that attribution asks about a run at one moment: which fault caused which failure?
//!
//! The failures are those in the UI's chart, which has one *lane* (row) for each kind of failure.
//!
//! An `Assessment` supplies the chart's data. A `Question` keeps only what reruns can measure: the
//! *effects* to explain, the faults to test, and the periods in which to compare them.

use std::collections::BTreeSet;

use faultlab_lab::assessment::{AssessedFault, Assessment, Bar, Failure, FailureKind, properties};
use faultlab_protocols::oracles::Severity;
use faultlab_protocols::oracles::display_names::FailureClass;
use faultlab_sim::{FaultId, Instant};

use super::ledger::RequestHarm;

/// The number of faults that are tested. They are the newest.
const FAULTS_MAX: usize = 10;

/// A kind of failure, or a violated invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// A violation of this safety property.
    Unsafe(&'static str),
    /// Requests that suffered this kind of harm.
    Requests(RequestHarm),
    /// A violation of any other property.
    Violation(&'static str),
}

impl Effect {
    pub(super) const fn is_unsafe(self) -> bool {
        matches!(
            self,
            Effect::Unsafe(_) | Effect::Requests(RequestHarm::Corrupt | RequestHarm::Stale)
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TestedFault {
    pub id: FaultId,
    /// The period from the fault's injection until it was healed.
    pub active: Bar,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Question {
    pub now: Instant,
    /// Most serious first.
    pub effects: BTreeSet<Effect>,
    /// The properties of the errors that oracles have found.
    pub errors: BTreeSet<&'static str>,
    /// Whether the lanes also show a failure that reruns do not measure.
    pub has_unmeasured_failure: bool,
    /// Whether the lanes count overdue requests as slow.
    pub counts_overdue_as_slow: bool,
    pub faults: Vec<TestedFault>,
    /// Every fault so far. A latent one can take the place of one that a rerun omits.
    pub all_faults: BTreeSet<FaultId>,
    /// Time zero, and the times at which faults began or ended, in order. Harm is compared in each
    /// period between two of these, so that a large failure does not hide a small one at another
    /// time.
    pub changes: Vec<Instant>,
}

impl Question {
    /// Returns `None` if nothing has failed, or no fault has acted.
    pub(crate) fn of(run: &Assessment<'_>) -> Option<Question> {
        Question::about(run, run.faults.iter().rev())
    }

    /// Asks only about `faults`.
    pub(crate) fn about<'a>(
        run: &Assessment<'_>,
        faults: impl Iterator<Item = &'a AssessedFault>,
    ) -> Option<Question> {
        let mut effects = BTreeSet::new();
        let mut has_unmeasured_failure = false;
        for lane in &run.failure_lanes() {
            let measured = measurable_effects(run, &lane.subject);
            has_unmeasured_failure |= measured.is_empty();
            effects.extend(measured);
        }
        // Also explain each broken safety invariant (a breach), whether or not it has a lane.
        let breaches = run.all_findings().filter(|finding| finding.grade == Severity::Breach);
        effects.extend(breaches.map(|finding| Effect::Unsafe(finding.property)));

        let tested: Vec<TestedFault> = faults
            .filter(|assessed| assessed.activated.is_some())
            .take(FAULTS_MAX)
            .map(|assessed| TestedFault {
                id: assessed.fault.id,
                active: Bar { start: assessed.fault.at, end: assessed.healed.unwrap_or(run.now) },
            })
            .collect();
        if effects.is_empty() || tested.is_empty() {
            return None;
        }

        let errors = run.all_findings().filter(|finding| run.is_error(finding));
        Some(Question {
            now: run.now,
            effects,
            errors: errors.map(|finding| finding.property).collect(),
            has_unmeasured_failure,
            counts_overdue_as_slow: run.overdue_period().is_some()
                || run.current.requests.slo.is_none(),
            faults: tested,
            all_faults: run.faults.iter().map(|assessed| assessed.fault.id).collect(),
            changes: change_times(run),
        })
    }

    /// Lists the periods between the changes.
    pub(crate) fn periods(&self) -> impl Iterator<Item = Bar> {
        let ends = self.changes[1..].iter().copied().chain([self.now]);
        self.changes.iter().zip(ends).map(|(start, end)| Bar { start: *start, end })
    }

    /// Returns whether `omitted` holds all faults, or just one of the tested faults.
    pub(crate) fn needs_rerun_without(&self, omitted: &BTreeSet<FaultId>) -> bool {
        let is_one_tested_fault =
            omitted.len() == 1 && self.faults.iter().any(|fault| omitted.contains(&fault.id));
        is_one_tested_fault || *omitted == self.all_faults
    }
}

/// Lists the effects in the lane of `failure`. There are none if reruns do not measure it.
fn measurable_effects(run: &Assessment<'_>, failure: &Failure<'_>) -> Vec<Effect> {
    let counts = run.counts_since(Instant::ZERO);
    let effect = match &failure.kind {
        // If bad reads violate a property, count the reads, which is finer than one violation.
        FailureKind::Violation(finding)
            if properties::is_bad_read(finding) && counts.wrong() > 0 =>
        {
            let mut effects = Vec::new();
            if counts.wrong_reads > 0 {
                effects.push(Effect::Requests(RequestHarm::Corrupt));
            }
            if counts.stale_reads > 0 {
                effects.push(Effect::Requests(RequestHarm::Stale));
            }
            return effects;
        }
        FailureKind::Violation(finding) if finding.is_safety() => Effect::Unsafe(finding.property),
        FailureKind::Violation(finding) => Effect::Violation(finding.property),
        FailureKind::Stall(stall) => Effect::Violation(stall.property),
        FailureKind::ForgedReads => Effect::Requests(RequestHarm::Corrupt),
        FailureKind::Failed => Effect::Requests(RequestHarm::Failed),
        // A response with a degraded value is incomplete.
        FailureKind::Degraded(FailureClass::Value) => Effect::Requests(RequestHarm::Partial),
        FailureKind::Slow | FailureKind::Degraded(_) => Effect::Requests(RequestHarm::Slow),
        FailureKind::MissedSlo(_) => return Vec::new(),
    };
    vec![effect]
}

/// Lists time zero, and the times at which faults began or ended, in order.
fn change_times(run: &Assessment<'_>) -> Vec<Instant> {
    let mut times = BTreeSet::from([Instant::ZERO]);
    for fault in &run.faults {
        times.insert(fault.onset);
        times.extend(fault.healed);
    }
    times.into_iter().collect()
}
