//! Marks each fault of a live run as a cause or not, by reruns in the background.
//!
//! A [`CauseAnalysis`](super::CauseAnalysis) begins by reading the whole trace, which takes longer
//! than a frame. This applies the same rule (`blame_faults`), but reads no trace, so all of its work
//! comes in small slices.
//!
//! Non-goals: the errors in between, and fixes.

mod inquiry;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use inquiry::{COUNTED_PERIOD, Inquiry, Kind, Question};

use crate::lab::assessment::{Assessment, Bar, Failure, FailureKind};
use crate::lab::{Scenario, Session};
use crate::oracles::Severity;
use crate::oracles::client_harm::Harm;
use crate::oracles::display_names::FailureClass;
use crate::sim::collections::SmallMap;
use crate::sim::{FaultId, Instant, TimedInput};

/// The number of questions that are asked about one run. The newest are kept.
const QUESTIONS_MAX: usize = 64;

/// The most events that the reruns for a picture or a recording simulate. Each starts at time zero,
/// so a long run with many faults would otherwise take hours.
#[cfg(any(test, feature = "terminal"))]
pub(crate) const EXPORT_EVENTS_MAX: u64 = 10_000_000;

/// What reruns have shown about a fault. Of several results, the greatest applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Blame {
    NotACause,
    /// The reruns are unfinished or inconclusive.
    Unknown,
    /// A failure began before the fault, but harms clearly fewer requests without it.
    AddsHarm,
    Cause,
}

pub(crate) type Blames = BTreeMap<FaultId, Blame>;

#[derive(Debug, Default)]
pub(crate) struct Attribution {
    /// The run that the answers are about: its scenario, seed and inputs.
    run: Option<(Scenario, u64, Vec<TimedInput>)>,
    /// The questions at the run's current position, each with the faults that it tests.
    questions: Vec<(Question, BTreeSet<FaultId>)>,
    answers: BTreeMap<Question, Blames>,
    inquiry: Option<Box<Inquiry>>,
}

impl Attribution {
    /// Makes all the reruns at once, for a still picture.
    #[cfg(any(test, feature = "terminal"))]
    pub fn complete(session: &Session) -> Attribution {
        const SLICE: u64 = 1_000;
        let mut attribution = Attribution::default();
        attribution.follow(&Assessment::of(session));
        for _ in 0..EXPORT_EVENTS_MAX / SLICE {
            attribution.work(session, SLICE);
        }
        attribution
    }

    /// Takes note of the run's failures so far. Call this whenever the run has moved.
    pub fn follow(&mut self, run: &Assessment<'_>) {
        if let Some(changed) = self.first_change(run.session) {
            let session = run.session;
            self.run =
                Some((session.scenario().clone(), session.seed(), session.journal().to_vec()));
            self.answers.retain(|question, _| question.at < changed);
            self.inquiry.take_if(|inquiry| inquiry.question.at >= changed);
        }
        self.questions = questions(run);
    }

    /// Returns the time from which the session differs from the run that the answers are about.
    fn first_change(&self, session: &Session) -> Option<Instant> {
        let known =
            self.run.as_ref().filter(|run| run.0 == *session.scenario() && run.1 == session.seed());
        let Some((.., old)) = known else { return Some(Instant::ZERO) };
        let new = session.journal();
        let shared = old.iter().zip(new).take_while(|(old, new)| old == new).count();
        old[shared..].iter().chain(&new[shared..]).map(|input| input.at).min()
    }

    fn unanswered(&self) -> Option<&(Question, BTreeSet<FaultId>)> {
        self.questions.iter().rfind(|(question, _)| !self.answers.contains_key(question))
    }

    pub fn is_busy(&self) -> bool {
        self.unanswered().is_some()
    }

    /// Simulates about `events_max` more events.
    pub fn work(&mut self, session: &Session, events_max: u64) {
        let next = self.inquiry.take().or_else(|| {
            let (question, suspects) = self.unanswered()?;
            Some(Box::new(Inquiry::new(session, *question, suspects.clone())))
        });
        let Some(mut inquiry) = next else { return };
        match inquiry.work(session, events_max) {
            Some(answer) => _ = self.answers.insert(inquiry.question, answer),
            None => self.inquiry = Some(inquiry),
        }
    }

    pub fn blames(&self) -> Blames {
        let mut blames = Blames::new();
        for (question, suspects) in &self.questions {
            for fault in suspects {
                let answer = self.answers.get(question).and_then(|answer| answer.get(fault));
                let blame = blames.entry(*fault).or_insert(Blame::NotACause);
                *blame = answer.copied().unwrap_or(Blame::Unknown).max(*blame);
            }
        }
        if self.questions.len() == QUESTIONS_MAX {
            // The fault may have caused one of the older failures that were left out.
            blames.retain(|_, blame| *blame != Blame::NotACause);
        }
        blames
    }
}

fn harm(failure: &Failure<'_>) -> Option<Harm> {
    match failure.kind {
        FailureKind::Failed => Some(Harm::Failed),
        FailureKind::Degraded(FailureClass::Value) => Some(Harm::Partial),
        FailureKind::Slow | FailureKind::Degraded(_) => Some(Harm::Slow),
        _ => Harm::of(failure.finding()?),
    }
}

/// Lists what there is to ask about the failures and the violated invariants, oldest first.
fn questions(run: &Assessment<'_>) -> Vec<(Question, BTreeSet<FaultId>)> {
    let changes = run.faults.iter().flat_map(|fault| [Some(fault.onset), fault.healed]);
    let changes: BTreeSet<Instant> = changes.flatten().collect();
    let failures = run.failure_lanes().into_iter().map(|lane| (harm(&lane.what), lane.bars));
    let mut lanes: Vec<_> = failures.filter_map(|(harm, bars)| Some((harm?, bars))).collect();
    for finding in run.all_findings().filter(|it| it.grade == Severity::Breach) {
        let harm = Harm::Unsafe(finding.property);
        if lanes.iter().all(|(known, _)| *known != harm) {
            lanes.push((harm, vec![Bar { start: finding.at, end: finding.at }]));
        }
    }
    let mut questions: BTreeMap<Question, BTreeSet<FaultId>> = BTreeMap::new();
    let has_requests = lanes.iter().any(|(harm, _)| harm.is_per_request());
    for (harm, mut bars) in lanes {
        // A stall's deadline restarts with each fault, so its times say little about its causes.
        if let Harm::Stalled(_) = harm {
            bars.truncate(usize::from(!(has_requests && harm.is_outage())));
        }
        // While the faults stay the same, the first and the longest period stand for the others.
        let mut chosen: SmallMap<Instant, [Bar; 2]> = SmallMap::new();
        for bar in &bars {
            if let Some(change) = changes.range(..=bar.start).next_back() {
                let [_, longest] = chosen.entry(*change).or_insert([*bar; 2]);
                if bar.end.since(bar.start) > longest.end.since(longest.start) {
                    *longest = *bar;
                }
            }
            let during = changes.range(bar.start..=bar.end).filter(|_| harm.is_per_request());
            for &at in during.filter(|at| **at + COUNTED_PERIOD <= run.now) {
                let later = run.faults.iter().filter(|fault| {
                    bar.start < fault.began()
                        && fault.activated.is_some()
                        && fault.onset <= at
                        && fault.healed.is_none_or(|end| end > at)
                });
                let question = Question { at, harm, kind: Kind::Worsening };
                questions.insert(question, later.map(|fault| fault.fault.id).collect());
            }
        }
        for bar in chosen.into_values().flatten() {
            let kind = if bar == bars[0] { Kind::FirstOnset } else { Kind::Onset };
            let earlier = run
                .faults
                .iter()
                .filter(|fault| fault.activated.is_some_and(|(_, at)| at <= bar.start));
            questions.insert(
                Question { at: bar.start, harm, kind },
                earlier.map(|fault| fault.fault.id).collect(),
            );
        }
    }
    questions.retain(|_, suspects| !suspects.is_empty());
    let skipped = questions.len().saturating_sub(QUESTIONS_MAX);
    questions.into_iter().skip(skipped).collect()
}
