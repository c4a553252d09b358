//! Works out what each fault of a live run caused, by reruns in the background. The UI shows the
//! result, a [`Blame`], beside each fault in its chart of faults, errors and failures.
//!
//! A [`Question`] lists the failures so far and the faults to test. It is answered in three stages:
//!
//! 1. The unchanged rerun catches up with the run. It shows which nodes each fault hit.
//! 2. The reruns that remain from earlier questions catch up.
//! 3. `verdict` compares the reruns. If it needs one that does not exist yet, that one is made, and
//!    the comparison starts again.
//!
//! The rerun without a fault is the same one that the user sees when comparing runs, so both show
//! the same counts. As the live run advances, each rerun continues from where it stopped. It keeps
//! its whole history, so the results depend only on the run and the current time.
//!
//! The UI calls `follow` whenever the run moves, `work` while `is_busy`, and `blames` to draw. This
//! module does not search for fixes, nor list the errors of a fault that has caused a failure.

mod comparison;
mod ledger;
mod question;
mod rerun;
#[cfg(test)]
mod tests;
mod verdict;

use std::collections::BTreeMap;

use faultlab_lab::assessment::Assessment;
use faultlab_lab::{Scenario, Session};
use faultlab_sim::{FaultId, Instant, Span, TimedInput};
pub use ledger::RequestHarm;
pub use question::Effect;
use question::Question;
use rerun::{Rerun, Variation, first_difference};
use verdict::Evaluator;

use super::counterfactual::pin_fault_targets::name_targets;

/// The most events that the reruns for a picture or a recording simulate. A long run with many
/// faults would otherwise take hours.
pub const EXPORT_EVENTS_MAX: u64 = 10_000_000;
/// The age up to which an earlier answer is shown while the reruns catch up.
const LAG_MAX: Span = Span::secs(2);

/// How much of an effect is due to a fault. For a violation, both amounts are 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Share {
    pub effect: Effect,
    /// How much smaller the effect is in the rerun without the fault.
    pub reduction: u64,
    /// The part of `reduction` that depends neither on the seed nor on which node is the leader.
    pub confirmed_reduction: u64,
}

/// What reruns have shown about a fault.
///
/// The order of the variants matters: if a fault gets different results for different effects, the
/// one that is declared first is shown.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Blame {
    /// The most serious effect is first.
    Caused(Vec<Share>),
    /// There are wrong reads without the fault too, but fewer.
    Worsened(Share),
    /// The fault does harm in one period, but the whole rerun without it has about as much harm as
    /// the run, or more.
    Mixed,
    /// There is less harm without the fault, but only because other faults then hit other roles.
    ChangedLeader,
    /// There is less harm without the fault, but not with other seeds, or there is worse harm
    /// instead.
    Unclear,
    /// The failures are the same without the fault, but an oracle no longer finds this error.
    CausedError(&'static str),
    /// A failure needs some of the faults that were active during it, but no particular one.
    NotNeeded,
    NotACause,
    /// The reruns are unfinished.
    Pending,
}

impl Blame {
    pub(crate) fn shares(&self) -> &[Share] {
        match self {
            Blame::Caused(shares) => shares,
            Blame::Worsened(share) => std::slice::from_ref(share),
            _ => &[],
        }
    }
}

pub type Blames = BTreeMap<FaultId, Blame>;

/// A question that is being answered. While the run plays, a newer one has to wait for it.
#[derive(Debug)]
struct Inquiry {
    question: Question,
    /// The inputs, with targets such as "the leader" replaced by nodes. Known once the unchanged
    /// rerun has caught up.
    resolved_inputs: Option<Vec<TimedInput>>,
    /// The time up to which the reruns go.
    horizon: Instant,
    /// The reruns that have yet to reach the horizon.
    unfinished: Vec<Variation>,
}

/// What an inquiry has to do next.
enum NextStep<'a> {
    /// Advance a rerun that has not reached the horizon.
    AdvanceRerun,
    /// The unchanged rerun has just caught up, so queue the reruns from earlier questions.
    QueueEarlierReruns,
    /// All reruns have caught up, so compare them.
    Compare { resolved_inputs: &'a [TimedInput] },
}

impl Inquiry {
    fn next_step(&self) -> NextStep<'_> {
        if !self.unfinished.is_empty() {
            return NextStep::AdvanceRerun;
        }
        match &self.resolved_inputs {
            None => NextStep::QueueEarlierReruns,
            Some(resolved_inputs) => NextStep::Compare { resolved_inputs },
        }
    }
}

#[derive(Debug)]
struct Answer {
    question: Question,
    blames: Blames,
}

impl Answer {
    /// Returns whether this answer may be shown until `newer` has been answered.
    fn approximates(&self, newer: &Question) -> bool {
        newer.effects == self.question.effects
            && newer.errors == self.question.errors
            && newer.now.since(self.question.now) <= LAG_MAX
    }
}

/// The scenario and seed of the run that the reruns follow.
#[derive(Debug)]
struct FollowedRun {
    scenario: Scenario,
    seed: u64,
}

/// The reruns that follow one live run, and the blames that they have shown so far.
#[derive(Debug, Default)]
pub struct Attribution {
    run: Option<FollowedRun>,
    /// The inputs of the run: its faults, heals and changes of settings.
    inputs: Vec<TimedInput>,
    /// The question at the run's current position.
    question: Option<Question>,
    inquiry: Option<Inquiry>,
    /// The latest answer, which may be to an earlier question.
    answer: Option<Answer>,
    reruns: BTreeMap<Variation, Rerun>,
}

impl Attribution {
    /// Makes all the reruns at once, for a still picture.
    pub fn complete(session: &Session) -> Attribution {
        const EVENTS_PER_STEP: u64 = 1_000;
        let mut attribution = Attribution::default();
        attribution.follow(&Assessment::of(session));
        for _ in 0..EXPORT_EVENTS_MAX / EVENTS_PER_STEP {
            attribution.work(session, EVENTS_PER_STEP);
        }
        attribution
    }

    /// Returns the blame of one fault, in the run that has the given inputs.
    pub(crate) fn of_fault(
        session: &Session,
        inputs: &[TimedInput],
        fault: FaultId,
    ) -> Option<Blame> {
        let run = Assessment::of(session);
        let tested = run.faults.iter().filter(|assessed| assessed.fault.id == fault);
        let question = Question::about(&run, tested)?;
        let mut attribution =
            Attribution { inputs: inputs.to_vec(), question: Some(question), ..Self::default() };
        while attribution.is_busy() {
            attribution.work(session, u64::MAX);
        }
        attribution.blames().remove(&fault)
    }

    /// Takes note of the run's failures so far. Call this whenever the run has moved.
    pub fn follow(&mut self, run: &Assessment<'_>) {
        let session = run.session;
        let is_same_run = self.run.as_ref().is_some_and(|followed| {
            followed.scenario == *session.scenario() && followed.seed == session.seed()
        });
        if !is_same_run {
            let followed =
                FollowedRun { scenario: session.scenario().clone(), seed: session.seed() };
            *self = Attribution { run: Some(followed), ..Attribution::default() };
        }

        let first_change = first_difference(&self.inputs, session.journal());
        if first_change.is_some() {
            self.inputs = session.journal().to_vec();
        }

        // Discard the work that a rewind or a change of the inputs has made invalid.
        let has_changed_by = |at: Instant| first_change.is_some_and(|change| change <= at);
        let is_outdated = |asked: &Question| asked.now > run.now || has_changed_by(asked.now);
        if let Some(answer) = &self.answer
            && is_outdated(&answer.question)
        {
            self.answer = None;
        }
        if let Some(inquiry) = &self.inquiry
            && (is_outdated(&inquiry.question) || has_changed_by(inquiry.horizon))
        {
            self.inquiry = None;
        }

        self.question = Question::of(run);
    }

    /// Returns whether the current question has yet to be answered.
    pub fn is_busy(&self) -> bool {
        let Some(question) = &self.question else { return false };
        self.answer.as_ref().is_none_or(|answer| answer.question != *question)
    }

    /// Returns the blame of each fault. While the run plays, these are the results of a moment ago.
    pub fn blames(&self) -> Blames {
        let Some(question) = &self.question else { return Blames::new() };
        match &self.answer {
            Some(answer) if answer.approximates(question) => answer.blames.clone(),
            _ => question.faults.iter().map(|fault| (fault.id, Blame::Pending)).collect(),
        }
    }

    /// Simulates about `events_max` more events.
    pub fn work(&mut self, session: &Session, events_max: u64) {
        if self.inquiry.is_none() && self.is_busy() {
            self.inquiry = self.start_inquiry();
        }
        let Some(mut inquiry) = self.inquiry.take() else { return };

        match inquiry.next_step() {
            NextStep::AdvanceRerun => self.advance_rerun(&mut inquiry, session, events_max),
            NextStep::QueueEarlierReruns => self.queue_earlier_reruns(&mut inquiry),
            NextStep::Compare { resolved_inputs } => {
                let evaluator = Evaluator {
                    question: &inquiry.question,
                    horizon: inquiry.horizon,
                    inputs: resolved_inputs,
                    reruns: &self.reruns,
                };
                match evaluator.blames() {
                    Ok(blames) => {
                        self.answer = Some(Answer { question: inquiry.question, blames });
                        return;
                    }
                    Err(needed) => inquiry.unfinished.push(needed),
                }
            }
        }
        self.inquiry = Some(inquiry);
    }

    /// Starts to answer the current question, with the unchanged rerun.
    fn start_inquiry(&mut self) -> Option<Inquiry> {
        let question = self.question.clone()?;
        let unchanged = Variation::default();
        if let Some(rerun) = self.reruns.get_mut(&unchanged) {
            let is_reusable = rerun.update_inputs(&self.inputs, &unchanged, question.now);
            if !is_reusable {
                self.reruns.remove(&unchanged);
            }
        }
        let horizon = question.now;
        Some(Inquiry { question, resolved_inputs: None, horizon, unfinished: vec![unchanged] })
    }

    /// Advances the last of the unfinished reruns, and starts it first if necessary.
    fn advance_rerun(&mut self, inquiry: &mut Inquiry, session: &Session, events_max: u64) {
        let Some(variation) = inquiry.unfinished.last() else { return };
        let inputs = match &inquiry.resolved_inputs {
            Some(resolved) if variation.keeps_targets() => resolved,
            _ => &self.inputs,
        };
        let rerun = self
            .reruns
            .entry(variation.clone())
            .or_insert_with(|| Rerun::new(session, inputs, variation));
        rerun.advance(inquiry.horizon, events_max);
        if rerun.has_reached(inquiry.horizon) {
            inquiry.unfinished.pop();
        }
    }

    /// Resolves the faults' targets and sets the horizon, now that the unchanged rerun has caught
    /// up. Queues the earlier reruns that still apply, and discards the others.
    fn queue_earlier_reruns(&mut self, inquiry: &mut Inquiry) {
        let question = &inquiry.question;
        let unchanged = &self.reruns[&Variation::default()];
        let applied: Vec<_> =
            unchanged.applied.iter().filter(|record| record.at <= question.now).collect();
        let resolved = name_targets(&self.inputs, &applied);

        // Stop just before any later input, because its effects are no part of the question.
        let mut horizon = comparison::horizon(question, &unchanged.ledger);
        for later in self.inputs.iter().filter(|input| input.at > question.now) {
            horizon = horizon.min(Instant(later.at.0 - 1));
        }

        for (variation, rerun) in &mut self.reruns {
            let is_needed =
                variation.is_unchanged() || question.needs_rerun_without(&variation.omitted);
            if !is_needed {
                continue;
            }
            let inputs = if variation.keeps_targets() { &resolved } else { &self.inputs };
            let is_reusable = rerun.update_inputs(inputs, variation, horizon);
            if is_reusable {
                inquiry.unfinished.push(variation.clone());
            }
        }
        self.reruns.retain(|variation, _| inquiry.unfinished.contains(variation));

        inquiry.resolved_inputs = Some(resolved);
        inquiry.horizon = horizon;
    }
}
