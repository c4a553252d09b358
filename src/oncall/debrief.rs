//! The debrief of a case: the marks, and reruns that show what else could have happened.

use std::collections::VecDeque;

use super::case::fault::{Kind, PASSES_AFTER};
use super::case::{Answer, Case};
use super::evidence::Clue;
use super::investigation::{Diagnosis, Investigation};
use super::mitigation::INCIDENT_LENGTH;
use super::observe::run::Run;
use super::observe::telemetry::{Source, Telemetry};
use super::scoring::{self, Outcome, Plan};
use super::{Class, Node};
use crate::lab::Session;
use crate::sim::collections::Sort;
use crate::sim::{Instant, Span};

/// The simulated time that the lab's copy of the run advances in one step.
const SESSION_STEP: Span = Span::secs(5);

/// How good a diagnosis is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mark {
    Wrong,
    /// The class is right, but the node is not.
    WrongNode,
    /// The class describes each node of a correlated fault, but misses their common cause.
    MissedCause,
    /// Byzantine was named for stale reads. That class includes them, but is far too broad.
    TooBroad,
    Right,
}

/// What a silent node does if nobody intervenes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sequel {
    StaysSilent,
    Restarts,
    /// It answers again without a restart, and its log is empty for the time in between.
    Resumes,
    /// It answers again, and its log shows that it kept running.
    KeptRunning,
}

#[derive(Clone, Debug)]
enum Job {
    Session,
    Rerun(Plan),
    Sequel(usize, Kind),
}

#[derive(Clone, Debug)]
pub(crate) struct Debrief {
    pub case: Case,
    /// For each fault, the learner's diagnosis and its mark. Empty if nobody played.
    pub marks: Vec<(Diagnosis, Mark)>,
    /// The learner's actions, or `None` if nobody played.
    pub plan: Option<Plan>,
    /// The dashboard at the moment of decision.
    pub telemetry: Telemetry,
    /// The same run in the lab, at the moment of decision.
    pub session: Session,
    /// The result of each plan: the best, and then by score.
    pub outcomes: Vec<Outcome>,
    /// For the fault at an index and for each of its twins, what happens later.
    pub sequels: Vec<(usize, Kind, Sequel)>,
    decision: Run,
    jobs: VecDeque<Job>,
    job_count: usize,
}

impl Debrief {
    /// Marks the diagnoses. Call [`Debrief::step`] until the reruns are done.
    pub fn begin(investigation: &Investigation) -> Debrief {
        let (case, decision) = (investigation.case.clone(), investigation.decision().clone());
        let done = &investigation.dashboard;
        let plan = done.is_diagnosed().then(|| done.actions.clone());
        let mut plans = scoring::candidates(&case, &decision);
        plans.extend(plan.clone().filter(|own| !plans.contains(own)));
        let steps = decision.now.0.div_ceil(SESSION_STEP.0) as usize;
        let mut jobs: VecDeque<Job> = vec![Job::Session; steps].into();
        jobs.extend(plans.into_iter().map(Job::Rerun));
        for (index, (fault, answer)) in case.story.faults.iter().zip(&case.answers).enumerate() {
            if !answer.twins.is_empty() && answer.class != Class::Partition {
                let kinds = [fault.kind].into_iter().chain(answer.twins.iter().copied());
                jobs.extend(kinds.map(|kind| Job::Sequel(index, kind)));
            }
        }
        Debrief {
            marks: marks(&case, &done.diagnoses),
            plan,
            telemetry: decision.telemetry(),
            session: Session::new(case.story.scenario(), case.story.seed),
            outcomes: Vec::new(),
            sequels: Vec::new(),
            job_count: jobs.len(),
            case,
            decision,
            jobs,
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

    pub fn is_complete(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Returns the number of steps done, and of all steps.
    pub fn progress(&self) -> (usize, usize) {
        (self.job_count - self.jobs.len(), self.job_count)
    }

    pub fn step(&mut self) {
        let story = &self.case.story;
        match self.jobs.pop_front() {
            Some(Job::Session) => {
                let until = (self.session.clock() + SESSION_STEP).min(self.decision.now);
                self.session.advance_to(until, u64::MAX);
            }
            Some(Job::Rerun(plan)) => {
                self.outcomes.push(Outcome::of(story, &self.decision, plan));
                let best = self.best().cloned();
                self.outcomes.order_by_key(|it| (Some(it) != best.as_ref(), it.total()));
            }
            Some(Job::Sequel(index, kind)) => {
                let is_true = kind == story.faults[index].kind;
                let faults =
                    if is_true { story.faults.clone() } else { story.with_twin(index, kind) };
                let mut run = story.branch(&self.case.prelude, &faults);
                run.advance_to(story.onset + INCIDENT_LENGTH);
                let sequel = sequel(&run.telemetry(), faults[index].nodes[0], story.onset);
                self.sequels.push((index, kind, sequel));
            }
            None => {}
        }
    }

    pub fn best(&self) -> Option<&Outcome> {
        scoring::best(&self.outcomes)
    }

    /// Returns the result of the learner's actions.
    pub fn own(&self) -> Option<&Outcome> {
        self.outcomes.iter().find(|outcome| Some(&outcome.plan) == self.plan.as_ref())
    }

    pub fn is_right(&self) -> bool {
        self.marks.iter().all(|(_, mark)| *mark == Mark::Right)
    }
}

fn sequel(seen: &Telemetry, node: Node, onset: Instant) -> Sequel {
    let (metrics, silence) = (seen.node(node), onset..onset + PASSES_AFTER);
    let mut own = seen.log.iter().filter(|line| line.source == Source::Node(node));
    if metrics.last_seen < silence.end {
        Sequel::StaysSilent
    } else if metrics.restarts.iter().any(|at| *at > onset) {
        Sequel::Restarts
    } else if own.any(|line| silence.contains(&line.at)) {
        Sequel::KeptRunning
    } else {
        Sequel::Resumes
    }
}

/// Pairs the diagnoses with the faults in the way that is best for the learner.
pub(super) fn marks(case: &Case, diagnoses: &[Diagnosis]) -> Vec<(Diagnosis, Mark)> {
    let pair = |diagnoses: &mut dyn Iterator<Item = &Diagnosis>| -> Vec<(Diagnosis, Mark)> {
        diagnoses.zip(&case.answers).map(|(given, answer)| (*given, mark(answer, *given))).collect()
    };
    let worth = |marks: &Vec<(Diagnosis, Mark)>| {
        let is_near = |((given, _), answer): &(&(Diagnosis, Mark), &Answer)| {
            answer.nodes.contains(&given.node)
        };
        let points: u32 = marks.iter().map(|(_, mark)| (*mark as u32).pow(2)).sum();
        (points, marks.iter().zip(&case.answers).filter(is_near).count())
    };
    let pairings = [pair(&mut diagnoses.iter().rev()), pair(&mut diagnoses.iter())];
    pairings.into_iter().max_by_key(worth).unwrap_or_default()
}

fn mark(answer: &Answer, given: Diagnosis) -> Mark {
    let is_stale = matches!(answer.finding.clue, Clue::WrongReadsOnly { .. });
    let is_crash = matches!(given.class, Class::CrashStop | Class::CrashRecovery);
    // A false alarm has no faulty node to name.
    let is_located = given.class == Class::FalseAlarm || answer.nodes.contains(&given.node);
    match (answer.accepted().contains(&given.class), is_located) {
        (true, true) => Mark::Right,
        (true, false) => Mark::WrongNode,
        (false, true) if is_crash && answer.class == Class::Correlated => Mark::MissedCause,
        (false, true) if is_stale && given.class == Class::Byzantine => Mark::TooBroad,
        (false, _) => Mark::Wrong,
    }
}
