//! The debrief of a case: the marks, and reruns that show what else could have happened.

use super::case::Case;
use super::case::fault::Kind;
use super::case::story::Story;
use super::investigation::Investigation;
use super::marks::{self, Mark, Marked, Response};
use super::mitigation::Plan;
use super::observe::telemetry::Telemetry;
use super::scoring::{self, Outcome};
use crate::lab::Session;
use crate::sim::Span;

/// The simulated time that the lab's copy of the run advances in one step.
const SESSION_STEP: Span = Span::secs(5);

/// The plans, compared over the faults that the learner could not tell apart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Comparison {
    /// Waiting comes first.
    pub outcomes: Vec<Outcome>,
    /// The index of the best outcome.
    pub best: usize,
    /// The index of the learner's outcome and its mark, if anybody played.
    pub own: Option<(usize, Response)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Debrief {
    pub case: Case,
    /// For each fault, the learner's diagnosis. Empty if nobody played.
    pub marks: Vec<Marked>,
    /// The dashboard at the moment of decision.
    pub telemetry: Telemetry,
    /// The same run in the lab, at the moment of decision.
    pub session: Session,
    /// Empty until the debrief is complete.
    pub comparison: Comparison,
    /// The real story, and then one for each twin.
    stories: Vec<Story>,
    /// The twins that still looked the same when the learner ended the case.
    twins_left: Vec<(usize, Kind)>,
    /// The candidates, and then the learner's plan unless it is one of them.
    plans: Vec<Plan>,
    candidates: usize,
    own: Option<usize>,
    /// For each plan in turn, its outcome with each story.
    reruns: Vec<Outcome>,
}

impl Debrief {
    /// Marks the diagnoses. Call [`Debrief::step`] until the reruns are done.
    pub fn begin(investigation: &Investigation) -> Debrief {
        let (case, done) = (investigation.case.clone(), &investigation.dashboard);
        let mut plans = scoring::candidates(&case);
        let candidates = plans.len();
        let plan = done.is_diagnosed().then_some(&done.actions);
        plans.extend(plan.filter(|own| !plans.contains(own)).cloned());
        let twins = case.twins().into_iter().map(|(index, kind)| case.story.with_twin(index, kind));
        Debrief {
            marks: investigation.marks(),
            telemetry: investigation.decision().telemetry(),
            session: Session::new(case.story.scenario(), case.story.seed),
            comparison: Comparison::default(),
            stories: [case.story.clone()].into_iter().chain(twins).collect(),
            twins_left: case.twins_left(&done.actions, done.telemetry.now),
            own: plans.iter().position(|it| Some(it) == plan),
            reruns: Vec::new(),
            plans,
            candidates,
            case,
        }
    }

    /// Returns the complete debrief.
    pub fn of(investigation: &Investigation) -> Debrief {
        let mut debrief = Debrief::begin(investigation);
        while !debrief.is_complete() {
            debrief.step();
        }
        debrief
    }

    pub const fn is_complete(&self) -> bool {
        !self.comparison.outcomes.is_empty()
    }

    /// Returns the number of reruns done, and of all reruns.
    pub const fn progress(&self) -> (usize, usize) {
        (self.reruns.len(), self.plans.len() * self.stories.len())
    }

    pub fn step(&mut self) {
        let (done, count) = (self.reruns.len(), self.stories.len());
        if self.session.clock() < self.telemetry.now {
            let until = (self.session.clock() + SESSION_STEP).min(self.telemetry.now);
            self.session.advance_to(until, u64::MAX);
        } else if let Some(plan) = self.plans.get(done / count) {
            self.reruns.push(Outcome::of(&self.case, &self.stories[done % count], plan.clone()));
        } else {
            // A first action is chosen with every twin possible, and stopping with those that are
            // left. The response is sound if it is so by either measure.
            let both = [self.compare(&self.case.twins()), self.compare(&self.twins_left)];
            self.comparison =
                both.into_iter().max_by_key(|it| it.own.map(|own| own.1)).unwrap_or_default();
        }
    }

    fn compare(&self, twins: &[(usize, Kind)]) -> Comparison {
        let all = self.case.twins();
        let chosen =
            || (0..self.stories.len()).filter(|it| *it == 0 || twins.contains(&all[it - 1]));
        let mean =
            |reruns: &[Outcome]| Outcome::mean(&chosen().map(|it| &reruns[it]).collect::<Vec<_>>());
        let outcomes: Vec<Outcome> = self.reruns.chunks(self.stories.len()).map(mean).collect();
        let best = scoring::best(&outcomes[..self.candidates]).unwrap_or(0);
        let stories: Vec<&Story> = chosen().map(|it| &self.stories[it]).collect();
        let mark =
            |own: usize| match marks::response(&stories, [own, 0, best].map(|it| &outcomes[it])) {
                Response::Good if self.real(own).harms_more(self.real(0)) => Response::Unlucky,
                mark => mark,
            };
        Comparison { own: self.own.map(|own| (own, mark(own))), best, outcomes }
    }

    /// Returns the outcome of the plan at `index` with the real faults.
    pub fn real(&self, index: usize) -> &Outcome {
        &self.reruns[index * self.stories.len()]
    }

    /// Returns whether the plan at `index` is the learner's alone, and not a candidate.
    pub const fn is_custom(&self, index: usize) -> bool {
        index >= self.candidates
    }

    pub fn is_right(&self) -> bool {
        self.marks.iter().all(|it| it.mark == Mark::Right)
    }
}
