//! What is asked about a run at one moment: which fault caused which of the failures in its lanes?

use std::collections::BTreeSet;

use super::ledger::Fate;
use crate::lab::assessment::{AssessedFault, Assessment, Bar, Failure, FailureKind, properties};
use crate::oracles::Severity;
use crate::oracles::display_names::FailureClass;
use crate::sim::{FaultId, Instant};

/// The number of faults that are tested. They are the newest.
const FAULTS_MAX: usize = 10;

/// A lane of failures, or a violated invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    /// A violation of this safety property.
    Unsafe(&'static str),
    Requests(Fate),
    /// A violation of any other property.
    Violation(&'static str),
}

impl Effect {
    pub(super) const fn is_unsafe(self) -> bool {
        matches!(self, Effect::Unsafe(_) | Effect::Requests(Fate::Corrupt | Fate::Stale))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Question {
    pub now: Instant,
    /// Most serious first.
    pub effects: BTreeSet<Effect>,
    /// The properties of the errors that oracles have found.
    pub errors: BTreeSet<&'static str>,
    /// Whether the lanes also show a failure that reruns do not measure.
    pub is_partial: bool,
    /// Whether the lanes count overdue requests as slow.
    pub is_waiting_slow: bool,
    /// The faults to test, each with the period from its injection until it was healed.
    pub faults: Vec<(FaultId, Bar)>,
    /// Every fault so far. A latent one can take the place of one that a rerun omits.
    pub all_faults: BTreeSet<FaultId>,
    /// The times at which faults began or ended, and zero. Harm is compared between each two, so that
    /// a large failure does not hide a small one at another time.
    pub changes: Vec<Instant>,
}

/// Lists the effects in a lane. There are none if reruns do not measure it.
fn effects(run: &Assessment<'_>, failure: &Failure<'_>) -> Vec<Effect> {
    let counts = run.counts_since(Instant::ZERO);
    vec![match &failure.kind {
        FailureKind::Violation(it) if properties::is_bad_read(it) && counts.wrong() > 0 => {
            let reads = [(Fate::Corrupt, counts.wrong_reads), (Fate::Stale, counts.stale_reads)];
            return reads.iter().filter(|it| it.1 > 0).map(|it| Effect::Requests(it.0)).collect();
        }
        FailureKind::Violation(it) if it.is_safety() => Effect::Unsafe(it.property),
        FailureKind::Violation(it) => Effect::Violation(it.property),
        FailureKind::Stall(it) => Effect::Violation(it.property),
        FailureKind::ForgedReads => Effect::Requests(Fate::Corrupt),
        FailureKind::Failed => Effect::Requests(Fate::Failed),
        FailureKind::Degraded(FailureClass::Value) => Effect::Requests(Fate::Partial),
        FailureKind::Slow | FailureKind::Degraded(_) => Effect::Requests(Fate::Slow),
        FailureKind::MissedSlo(_) => return Vec::new(),
    }]
}

impl Question {
    /// Returns `None` if nothing has failed, or no fault has acted.
    pub fn of(run: &Assessment<'_>) -> Option<Question> {
        Question::about(run, run.faults.iter().rev())
    }

    /// Asks only about `faults`.
    pub fn about<'a>(
        run: &Assessment<'_>,
        faults: impl Iterator<Item = &'a AssessedFault>,
    ) -> Option<Question> {
        let lanes = run.failure_lanes();
        let failures: Vec<_> = lanes.iter().map(|lane| effects(run, &lane.what)).collect();
        let breaches = run.all_findings().filter(|it| it.grade == Severity::Breach);
        let breaches = breaches.map(|it| Effect::Unsafe(it.property));
        let acted = faults.filter(|it| it.activated.is_some()).take(FAULTS_MAX);
        let period = |start, end: Option<Instant>| Bar { start, end: end.unwrap_or(run.now) };
        let changes = run.faults.iter().flat_map(|it| [Some(it.onset), it.healed]).flatten();
        let errors = run.all_findings().filter(|finding| run.is_error(finding));
        let question = Question {
            errors: errors.map(|finding| finding.property).collect(),
            now: run.now,
            all_faults: run.faults.iter().map(|it| it.fault.id).collect(),
            is_partial: failures.iter().any(Vec::is_empty),
            effects: failures.into_iter().flatten().chain(breaches).collect(),
            is_waiting_slow: run.overdue_period().is_some() || run.current.requests.slo.is_none(),
            faults: acted.map(|it| (it.fault.id, period(it.fault.at, it.healed))).collect(),
            changes: Vec::from_iter(changes.chain([Instant::ZERO]).collect::<BTreeSet<_>>()),
        };
        (!question.effects.is_empty() && !question.faults.is_empty()).then_some(question)
    }

    /// Lists the periods between the changes.
    pub fn periods(&self) -> impl Iterator<Item = Bar> {
        let ends = self.changes[1..].iter().copied().chain([self.now]);
        self.changes.iter().zip(ends).map(|(start, end)| Bar { start: *start, end })
    }
}
