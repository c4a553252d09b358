//! The debrief of a case: the marks, and reruns that show what else could have happened.

use super::bystander::{self, Bystanders};
use super::case::fault::Kind;
use super::case::situation::Situation;
use super::case::{Answer, Case};
use super::follow_up::{self, FollowUp};
use super::investigation::Investigation;
use super::marks::{Mark, Marked};
use super::mitigation::{Action, Plan, completed_at};
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::Telemetry;
use super::response::{self, Flaw, Yardsticks};
use super::runbook::{self, Step};
use super::schedule;
use super::scoring::Outcome;
use crate::lab::Session;
use crate::sim::{Instant, Span};

/// The simulated time that the lab's copy of the run advances in one step.
const SESSION_STEP: Span = Span::secs(5);

/// The plans, compared over the faults that the learner could not tell apart.
#[derive(Clone, Debug, Default)]
pub(crate) struct Comparison {
    /// Waiting comes first.
    pub outcomes: Vec<Outcome>,
    /// The index of the recommended response's outcome.
    pub best: usize,
    pub recommended: Vec<Step>,
    /// The flaws of each outcome.
    pub flaws: Vec<Vec<Flaw>>,
    /// The index of the learner's outcome, if anybody played.
    pub own: Option<usize>,
}

impl Comparison {
    pub fn own_flaws(&self) -> Option<&[Flaw]> {
        self.own.map(|own| &self.flaws[own][..])
    }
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
    /// The run with the learner's actions, if there were any, and the time at which they have worked.
    played: Option<(Session, Instant)>,
    /// Empty until the debrief is complete.
    pub comparison: Comparison,
    /// The real situation, and then one for each twin.
    situations: Vec<Situation>,
    /// The twins that still looked the same when the learner ended the case.
    twins_left: Vec<(usize, Kind)>,
    /// The candidates, and then the learner's response unless it is one of them. Each has a plan
    /// for each situation, because a step may depend on the effect of an earlier one.
    plans: Vec<Vec<Plan>>,
    candidates: usize,
    own: Option<usize>,
    /// For each plan in turn, its outcome with each situation.
    reruns: Vec<Outcome>,
}

impl Debrief {
    /// Marks the diagnoses. Call [`Debrief::step`] until the reruns are done.
    pub fn begin(investigation: &Investigation) -> Debrief {
        let (case, done) = (investigation.case.clone(), &investigation.dashboard);
        let twins =
            case.twins().into_iter().map(|(index, kind)| case.situation.with_twin(index, kind));
        let situations: Vec<Situation> =
            [case.situation.clone()].into_iter().chain(twins).collect();
        let mut plans = candidates(&case, &situations);
        let candidates = plans.len();
        let plan = done.is_diagnosed().then_some(&done.actions);
        let custom = plan.filter(|own| plans.iter().all(|it| it[0] != **own));
        plans.extend(custom.map(|own| vec![own.clone(); situations.len()]));
        let played = completed_at(&done.actions).map(|at| {
            let scenario = schedule::scenario(&case.situation, &done.actions);
            (Session::new(scenario, case.situation.seed), done.telemetry.now.max(at + PROBE_TIME))
        });
        Debrief {
            marks: investigation.marks(),
            telemetry: investigation.decision().telemetry(),
            session: Session::new(case.situation.scenario(), case.situation.seed),
            comparison: Comparison::default(),

            twins_left: case.twins_left(&done.actions, done.telemetry.now),
            own: plans.iter().position(|it| it.first() == plan),
            reruns: Vec::new(),
            played,
            situations,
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
        (self.reruns.len(), self.plans.len() * self.situations.len())
    }

    pub fn step(&mut self) {
        let (done, count) = (self.reruns.len(), self.situations.len());
        let played = self.played.as_mut().map(|(session, end)| (session, *end));
        let sessions = [Some((&mut self.session, self.telemetry.now)), played];
        let behind = sessions.into_iter().flatten().find(|(session, end)| session.clock() < *end);
        if let Some((session, end)) = behind {
            session.advance_to((session.clock() + SESSION_STEP).min(end), u64::MAX);
        } else if let Some(plans) = self.plans.get(done / count) {
            let (situation, plan) = (&self.situations[done % count], plans[done % count].clone());
            self.reruns.push(Outcome::of(&self.case, situation, plan));
        } else {
            // A first action is chosen with every twin possible, and stopping with those that are
            // left. The response is sound if it is so by either measure.
            let both = [self.compare(&self.case.twins()), self.compare(&self.twins_left)];
            let merit = |it: &Comparison| {
                it.own_flaws().map(|flaws| (flaws.is_empty(), flaws.first().copied()))
            };
            self.comparison = both.into_iter().max_by_key(merit).unwrap_or_default();
        }
    }

    fn compare(&self, twins: &[(usize, Kind)]) -> Comparison {
        let all = self.case.twins();
        let chosen =
            || (0..self.situations.len()).filter(|it| *it == 0 || twins.contains(&all[it - 1]));
        let mean =
            |reruns: &[Outcome]| Outcome::mean(&chosen().map(|it| &reruns[it]).collect::<Vec<_>>());
        let outcomes: Vec<Outcome> = self.reruns.chunks(self.situations.len()).map(mean).collect();
        let [full, plain] = runbooks(&self.case.situation).map(|steps| {
            let plan = runbook::plan(&self.case.situation, &steps, self.case.solved_at());
            (self.plans.iter().position(|it| it[0] == plan).unwrap_or(0), steps)
        });
        // Stopping the harm is recommended only if the real rerun shows that it does no harm itself.
        let (best, recommended) =
            if self.real(full.0).harms_more(self.real(plain.0)) { plain.clone() } else { full };
        let situations: Vec<&Situation> = chosen().map(|it| &self.situations[it]).collect();
        let others =
            Yardsticks { wait: &outcomes[0], best: &outcomes[best], plain: &outcomes[plain.0] };
        let mark = |own: usize| {
            let mut flaws = response::flaws(&situations, &outcomes[own], &others);
            let is_unlucky = flaws.is_empty() && self.real(own).harms_more(self.real(0));
            flaws.extend(is_unlucky.then_some(Flaw::Unlucky));
            flaws
        };
        let flaws = (0..outcomes.len()).map(mark).collect();
        Comparison { own: self.own, best, recommended, flaws, outcomes }
    }

    /// Returns the run with the learner's actions, unless there were none.
    pub fn played(&self) -> Option<&Session> {
        self.played.as_ref().map(|(session, _)| session)
    }

    /// Lists the healthy instances that looked faulty before the learner acted.
    pub fn bystanders(&self) -> Bystanders {
        bystander::all(&self.case, &self.telemetry, &self.session)
    }

    /// Lists what the learner's response leaves open or, if nobody played, the recommended one.
    pub fn follow_ups(&self) -> Vec<FollowUp> {
        follow_up::of(&self.case.situation, self.real(self.own.unwrap_or(self.comparison.best)))
    }

    /// Returns the outcome of the plan at `index` with the real faults.
    pub fn real(&self, index: usize) -> &Outcome {
        &self.reruns[index * self.situations.len()]
    }

    /// Returns whether the plan at `index` is the learner's alone, and not a candidate.
    pub const fn is_custom(&self, index: usize) -> bool {
        index >= self.candidates
    }

    pub fn is_right(&self) -> bool {
        self.marks.iter().all(|it| it.mark == Mark::Right)
    }
}

/// Returns the steps for all faults, with and without those that only stop the harm.
fn runbooks(situation: &Situation) -> [Vec<Step>; 2] {
    let faults: Vec<usize> = (0..situation.faults.len()).collect();
    [true, false].map(|stops_harm| runbook::steps(situation, &faults, stops_harm))
}

/// Lists the responses that the debrief compares, with waiting first, each as a plan for each of
/// `situations`. They begin when the reference procedure has its diagnosis.
fn candidates(case: &Case, situations: &[Situation]) -> Vec<Vec<Plan>> {
    let (situation, start) = (&case.situation, case.solved_at());
    let mut runbooks = [vec![Vec::new()], runbooks(situation).into()].concat();
    let mut actions = Vec::new();
    if let [Answer { suspect, .. }] = case.answers[..] {
        actions.extend([Action::Restart, Action::Remove, Action::Replace].map(|it| it(suspect)));
    } else {
        runbooks.extend([0, 1].map(|fault| runbook::steps(situation, &[fault], false)));
    }
    actions.extend(situation.deploy.is_some().then_some(Action::RollBack));
    actions.extend([Action::Escalate, Action::Shed]);
    let plans_of = |steps: &Vec<Step>| -> Vec<Plan> {
        situations.iter().map(|it| runbook::plan(it, steps, start)).collect()
    };
    let single = actions.into_iter().map(|action| vec![vec![(start, action)]; situations.len()]);
    let mut distinct: Vec<Vec<Plan>> = Vec::new();
    for plans in runbooks.iter().map(plans_of).chain(single) {
        if distinct.iter().all(|it| it[0] != plans[0]) {
            distinct.push(plans);
        }
    }
    distinct
}
