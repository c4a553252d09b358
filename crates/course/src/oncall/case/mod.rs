//! A *case*: an incident with hidden faults, which has been checked to be fair to the learner.
//!
//! A case number decides the level and the class. `generator` draws a *situation* for it, which is
//! what really happens, and `dealer` accepts that only if the learner can diagnose it.
//!
//! A *twin* is a different fault that looks the same as the real one, such as a hung process for a
//! dead machine. The *reference procedure* is the automatic diagnosis in `diagnosis`.

pub mod dealer;
pub mod fault;
pub(super) mod generator;
pub mod number;
pub mod situation;

use faultlab_sim::{Instant, Span};

use self::fault::Kind;
use self::number::CaseNumber;
use self::situation::Situation;
use super::diagnosis::{Finding, Solution};
use super::evidence::Exclusion;
use super::mitigation::TimedAction;
use super::observe::probe::PROBE_TIME;
use super::observe::run::Run;
use super::{Class, Node, schedule};

#[derive(Clone, Debug)]
pub struct Case {
    pub number: CaseNumber,
    pub situation: Situation,
    /// The run just before the faults begin, without them.
    pub prelude: Run,
    /// The run at the moment when the learner first sees the dashboard.
    pub arrival: Run,
    /// The result of the reference procedure in `diagnosis`.
    pub solution: Solution,
    /// The answer for each of the situation's faults.
    pub answers: Vec<Answer>,
    /// Why each earlier draw for this number was not dealt.
    pub rejected: Vec<dealer::Rejection>,
}

/// A fault that looks the same as a real one when the learner arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Twin {
    /// The index of the real fault in the situation.
    pub fault: usize,
    pub kind: Kind,
}

/// What the dashboard shows of a faulty node after the learner's actions.
#[derive(PartialEq)]
enum Reaction {
    Silent,
    Answering,
    AnsweringAfterRestart,
}

impl Case {
    /// Returns when the reference procedure has finished its probes.
    pub fn solved_at(&self) -> Instant {
        self.arrival.now + Span(PROBE_TIME.0 * self.solution.probes.len() as u64)
    }

    /// Lists the twins of all faults.
    pub(crate) fn twins(&self) -> Vec<Twin> {
        let mut twins = Vec::new();
        for (fault, answer) in self.answers.iter().enumerate() {
            twins.extend(answer.twins.iter().map(|&kind| Twin { fault, kind }));
        }
        twins
    }

    /// Lists the twins that would still look the same at `now`, after the actions of `plan`.
    pub(crate) fn twins_left(&self, plan: &[TimedAction], now: Instant) -> Vec<Twin> {
        let mut twins = self.twins();
        // No fault ends while a learner can watch, so only an action can tell two apart.
        if plan.is_empty() || twins.is_empty() {
            return twins;
        }
        let real_reactions = self.reactions(&self.situation, plan, now);
        twins.retain(|twin| {
            let situation = self.situation.with_twin(twin.fault, twin.kind);
            self.reactions(&situation, plan, now)[twin.fault] == real_reactions[twin.fault]
        });
        twins
    }

    /// Reruns `situation` with `plan` until `now`, and returns the reaction of each fault's node.
    fn reactions(
        &self,
        situation: &Situation,
        plan: &[TimedAction],
        now: Instant,
    ) -> Vec<Reaction> {
        let mut run = situation.branch(&self.prelude, &situation.faults);
        run.schedule(schedule::inputs(situation, plan));
        run.advance_to(now);
        let telemetry = run.telemetry();

        let mut reactions = Vec::new();
        for answer in &self.answers {
            let metrics = telemetry.node(answer.suspect);
            let has_restarted = metrics.restarts.last().is_some_and(|at| *at > situation.onset);
            // A node is silent if the monitor has not reached it since the learner arrived.
            reactions.push(if metrics.last_seen <= self.arrival.now {
                Reaction::Silent
            } else if has_restarted {
                Reaction::AnsweringAfterRestart
            } else {
                Reaction::Answering
            });
        }
        reactions
    }
}

/// What counts as a right diagnosis of one fault, and why.
#[derive(Clone, Debug)]
pub struct Answer {
    pub class: Class,
    /// The nodes that the learner may name.
    pub nodes: Vec<Node>,
    /// Other faults that were rerun and gave the same telemetry and probe results.
    pub twins: Vec<Kind>,
    /// Another class whose definition the fault meets too.
    pub overlap: Option<Class>,
    /// The node that the evidence and the actions are about.
    pub suspect: Node,
    /// The reference procedure's diagnosis of the fault.
    pub finding: Finding,
    /// The evidence against other classes.
    pub exclusions: Vec<Exclusion>,
}

impl Answer {
    /// Returns whether the real fault, and not just a twin, belongs to `class`.
    pub(crate) fn meets_definition(&self, class: Class) -> bool {
        class == self.class || Some(class) == self.overlap
    }

    /// Lists the classes that fit when the learner arrives, with the true one first.
    pub fn accepted(&self) -> Vec<Class> {
        let mut classes = vec![self.class];
        let twins = self.twins.iter().map(|twin| twin.class());
        for class in twins.chain(self.overlap) {
            if !classes.contains(&class) {
                classes.push(class);
            }
        }
        classes
    }
}
