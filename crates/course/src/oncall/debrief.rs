//! The debrief of a case: the marks, and reruns that show what else could have happened.
//!
//! The debrief compares several *responses*, such as waiting, the runbook, a plain restart and the
//! learner's own actions. It reruns each with the real faults, and with each *twin*: a different
//! fault that looks the same on the dashboard. A response is marked by its mean outcome, because
//! the learner could not know which of those faults was real.
//!
//! The reruns take a while, so [`Debrief::step`] does one at a time.

use faultlab_lab::Session;
use faultlab_sim::{Instant, Span};

use super::bystander::{self, Bystanders};
use super::case::situation::Situation;
use super::case::{Answer, Case, Twin};
use super::follow_up::{self, FollowUp};
use super::investigation::{Dashboard, Investigation};
use super::marks::{Mark, Marked};
use super::mitigation::{Action, Plan, TimedAction, completed_at};
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::Telemetry;
use super::response::{self, Baselines, Flaw};
use super::runbook::{self, Step, Strategy};
use super::schedule;
use super::scoring::Outcome;

/// The index of the response that does nothing.
pub const WAITING: usize = 0;
/// The index of the situation that has the real faults.
const REAL: usize = 0;
/// The simulated time by which one step advances a lab session.
const SESSION_STEP: Span = Span::secs(5);

#[derive(Clone, Debug)]
pub struct Debrief {
    pub case: Case,
    /// For each fault, the learner's diagnosis. Empty if nobody played.
    pub marks: Vec<Marked>,
    /// The dashboard at the moment of decision, which is just before the learner's first action.
    pub telemetry: Telemetry,
    /// The same run in the lab, at the moment of decision.
    pub session: Session,
    /// The run with the learner's actions, if there were any.
    played: Option<PlayedRun>,
    /// Empty until the debrief is complete.
    pub comparison: Comparison,
    /// The real situation, and then one for each twin.
    situations: Vec<Situation>,
    /// The twins that still looked the same when the learner ended the case.
    twins_left: Vec<Twin>,
    /// The standard responses, and then the learner's unless it is one of them.
    responses: Vec<Response>,
    /// The number of standard responses, which are those that every debrief of this case compares.
    standard_count: usize,
    /// The index of the learner's response, if anybody played.
    learner: Option<usize>,
    /// For each response in turn, its outcome in each situation. The outcome of response `r` in
    /// situation `s` is at `r * situations.len() + s`.
    reruns: Vec<Outcome>,
}

/// The responses, compared over the faults that the learner could not tell apart.
#[derive(Clone, Debug, Default)]
pub struct Comparison {
    /// The mean outcome of each response.
    pub outcomes: Vec<Outcome>,
    /// The index of the recommended response.
    pub best: usize,
    pub recommended: Vec<Step>,
    /// The flaws of each response, from the worst.
    pub flaws: Vec<Vec<Flaw>>,
    /// The index of the learner's response, if anybody played.
    pub learner: Option<usize>,
}

/// The number of reruns that are done, and of all reruns.
#[derive(Clone, Copy)]
pub struct Progress {
    pub done: usize,
    pub total: usize,
}

#[derive(Clone, Debug)]
struct Response {
    /// One plan for each situation, because a step may wait for the effect of an earlier one.
    plans: Vec<Plan>,
}

#[derive(Clone, Debug)]
struct PlayedRun {
    session: Session,
    /// The time by which the learner's actions have shown their effect.
    end: Instant,
}

impl Debrief {
    /// Returns the complete debrief.
    pub fn of(investigation: &Investigation) -> Debrief {
        let mut debrief = Debrief::begin(investigation);
        while !debrief.is_complete() {
            debrief.step();
        }
        debrief
    }

    /// Marks the diagnoses. Call [`Debrief::step`] until the reruns are done.
    pub fn begin(investigation: &Investigation) -> Debrief {
        let case = investigation.case.clone();
        let dashboard = &investigation.dashboard;
        let mut situations = vec![case.situation.clone()];
        for twin in case.twins() {
            situations.push(case.situation.with_twin(twin.fault, twin.kind));
        }

        let mut responses = standard_responses(&case, &situations);
        let standard_count = responses.len();
        let mut learner = None;
        if dashboard.is_diagnosed() {
            let response = Response::fixed(dashboard.actions.clone(), &situations);
            learner = Some(insert_distinct(&mut responses, response));
        }

        Debrief {
            marks: investigation.marks(),
            telemetry: investigation.run_at_decision().telemetry(),
            session: Session::new(case.situation.scenario(), case.situation.seed),
            played: PlayedRun::new(&case.situation, dashboard),
            comparison: Comparison::default(),
            twins_left: case.twins_left(&dashboard.actions, dashboard.telemetry.now),
            reruns: Vec::new(),
            situations,
            responses,
            standard_count,
            learner,
            case,
        }
    }

    /// Does the next piece of work. It first advances the lab's sessions, then does the reruns, and
    /// finally compares them.
    pub fn step(&mut self) {
        if self.session.clock() < self.telemetry.now {
            step_session(&mut self.session, self.telemetry.now);
        } else if let Some(played) = &mut self.played
            && played.session.clock() < played.end
        {
            step_session(&mut played.session, played.end);
        } else if self.reruns.len() < self.progress().total {
            self.rerun_next();
        } else {
            self.comparison = self.most_favourable_comparison();
        }
    }

    fn rerun_next(&mut self) {
        let response = self.reruns.len() / self.situations.len();
        let situation = self.reruns.len() % self.situations.len();
        let plan = self.responses[response].plans[situation].clone();
        self.reruns.push(Outcome::of(&self.case, &self.situations[situation], plan));
    }

    /// Compares the responses twice, and returns the comparison that gives the learner the better
    /// mark. One covers every twin, as all were possible when the learner first acted. The other
    /// covers the twins that were left when the learner ended the case.
    fn most_favourable_comparison(&self) -> Comparison {
        let at_start = self.compare(&self.case.twins());
        let at_end = self.compare(&self.twins_left);
        if at_start.has_better_mark_than(&at_end) { at_start } else { at_end }
    }

    /// Compares the responses over the real faults and `twins`.
    fn compare(&self, twins: &[Twin]) -> Comparison {
        let possible = self.situation_indices(twins);
        let situations: Vec<&Situation> =
            possible.iter().map(|index| &self.situations[*index]).collect();
        let mut outcomes = Vec::new();
        for reruns in self.reruns.chunks(self.situations.len()) {
            let reruns: Vec<&Outcome> = possible.iter().map(|index| &reruns[*index]).collect();
            outcomes.push(Outcome::mean(&reruns));
        }

        let recommended = runbook::for_all_faults(&self.case.situation, self.best_strategy());
        let best = self.index_of(&recommended);
        let baselines = Baselines {
            waiting: &outcomes[WAITING],
            best: &outcomes[best],
            repair_only: &outcomes[self.index_of_strategy(Strategy::RepairOnly)],
        };
        // A response that has no flaw on average is unlucky if waiting does clearly better with the
        // real faults.
        let mut flaws = Vec::new();
        for (index, outcome) in outcomes.iter().enumerate() {
            let found = response::flaws(&situations, outcome, &baselines);
            let is_unlucky =
                found.is_empty() && self.real_outcome(index).harms_more(self.real_outcome(WAITING));
            flaws.push(if is_unlucky { vec![Flaw::Unlucky] } else { found });
        }
        Comparison { learner: self.learner, best, recommended, flaws, outcomes }
    }

    /// Returns the indices of the real situation and of those with one of `twins`.
    fn situation_indices(&self, twins: &[Twin]) -> Vec<usize> {
        let mut indices = vec![REAL];
        for (index, twin) in (1..).zip(self.case.twins()) {
            if twins.contains(&twin) {
                indices.push(index);
            }
        }
        indices
    }

    /// Recommends stopping the harm before the repair, such as by shedding load, unless the rerun
    /// with the real faults shows that the repair alone does clearly better.
    fn best_strategy(&self) -> Strategy {
        let stop_harm_first = self.real_outcome(self.index_of_strategy(Strategy::StopHarmFirst));
        let repair_only = self.real_outcome(self.index_of_strategy(Strategy::RepairOnly));
        if stop_harm_first.harms_more(repair_only) {
            Strategy::RepairOnly
        } else {
            Strategy::StopHarmFirst
        }
    }

    fn index_of_strategy(&self, strategy: Strategy) -> usize {
        self.index_of(&runbook::for_all_faults(&self.case.situation, strategy))
    }

    /// Returns the index of the response that follows `steps`.
    fn index_of(&self, steps: &[Step]) -> usize {
        let plan = runbook::plan(&self.case.situation, steps, self.case.solved_at());
        self.responses.iter().position(|response| response.plans[REAL] == plan).unwrap_or(WAITING)
    }

    pub const fn is_complete(&self) -> bool {
        !self.comparison.outcomes.is_empty()
    }

    pub const fn progress(&self) -> Progress {
        Progress { done: self.reruns.len(), total: self.responses.len() * self.situations.len() }
    }

    /// Returns the run with the learner's actions, unless there were none.
    pub fn played(&self) -> Option<&Session> {
        self.played.as_ref().map(|played| &played.session)
    }

    /// Lists the healthy instances that looked faulty before the learner acted.
    pub fn bystanders(&self) -> Bystanders {
        bystander::find(&self.case, &self.telemetry, &self.session)
    }

    /// Lists what the learner's response leaves open or, if nobody played, the recommended one.
    pub fn follow_ups(&self) -> Vec<FollowUp> {
        let response = self.learner.unwrap_or(self.comparison.best);
        follow_up::of(&self.case.situation, self.real_outcome(response))
    }

    /// Returns the outcome of the response at `index` with the real faults.
    pub fn real_outcome(&self, index: usize) -> &Outcome {
        &self.reruns[index * self.situations.len()]
    }

    /// Returns whether the response at `index` is the learner's, and none of the standard ones.
    pub const fn is_custom(&self, index: usize) -> bool {
        index >= self.standard_count
    }

    pub fn is_right(&self) -> bool {
        self.marks.iter().all(|marked| marked.mark == Mark::Right)
    }
}

impl Comparison {
    pub(crate) fn learner_flaws(&self) -> Option<&[Flaw]> {
        self.learner.map(|index| &self.flaws[index][..])
    }

    fn worst_learner_flaw(&self) -> Option<Flaw> {
        self.learner_flaws()?.first().copied()
    }

    fn has_better_mark_than(&self, other: &Comparison) -> bool {
        match (self.worst_learner_flaw(), other.worst_learner_flaw()) {
            (_, None) => false,
            (None, Some(_)) => true,
            // A milder flaw sorts later.
            (Some(flaw), Some(other_flaw)) => flaw > other_flaw,
        }
    }
}

impl Response {
    /// Returns a response that has the same plan in every situation.
    fn fixed(plan: Plan, situations: &[Situation]) -> Response {
        Response { plans: vec![plan; situations.len()] }
    }
}

impl PlayedRun {
    /// Returns `None` if the learner took no action.
    fn new(situation: &Situation, dashboard: &Dashboard) -> Option<PlayedRun> {
        let completed_at = completed_at(&dashboard.actions)?;
        let scenario = schedule::scenario(situation, &dashboard.actions);
        Some(PlayedRun {
            session: Session::new(scenario, situation.seed),
            end: dashboard.telemetry.now.max(completed_at + PROBE_TIME),
        })
    }
}

/// Advances a lab session by one step towards `end`, with no limit on the number of events.
fn step_session(session: &mut Session, end: Instant) {
    session.advance_to((session.clock() + SESSION_STEP).min(end), u64::MAX);
}

/// Lists the responses that every debrief compares, with waiting first. They begin when the
/// reference procedure, which plays the part of an ideal operator, has its diagnosis.
fn standard_responses(case: &Case, situations: &[Situation]) -> Vec<Response> {
    let real = &case.situation;
    let mut runbooks = vec![
        runbook::for_all_faults(real, Strategy::StopHarmFirst),
        runbook::for_all_faults(real, Strategy::RepairOnly),
    ];
    let mut single_actions = Vec::new();
    if let [Answer { suspect: node, .. }] = case.answers[..] {
        single_actions.extend([Action::Restart(node), Action::Remove(node), Action::Replace(node)]);
    } else {
        // The case has two faults. Show the result of repairing only one.
        for fault in [0, 1] {
            runbooks.push(runbook::for_faults(real, &[fault], Strategy::RepairOnly));
        }
    }
    if real.deploy.is_some() {
        single_actions.push(Action::RollBack);
    }
    single_actions.extend([Action::Escalate, Action::Shed]);

    let start = case.solved_at();
    let mut responses = vec![Response::fixed(Plan::new(), situations)];
    for steps in &runbooks {
        let plans = situations.iter().map(|situation| runbook::plan(situation, steps, start));
        insert_distinct(&mut responses, Response { plans: plans.collect() });
    }
    for action in single_actions {
        insert_distinct(
            &mut responses,
            Response::fixed(vec![TimedAction { at: start, action }], situations),
        );
    }
    responses
}

/// Appends `new`, unless a response has the same plan for the real faults. Returns the index of
/// the response with that plan.
fn insert_distinct(responses: &mut Vec<Response>, new: Response) -> usize {
    if let Some(index) = responses.iter().position(|old| old.plans[REAL] == new.plans[REAL]) {
        return index;
    }
    responses.push(new);
    responses.len() - 1
}
