//! A case: a hidden situation that has been checked to be fair.

pub(crate) mod dealer;
pub(crate) mod fault;
pub(super) mod generator;
pub(crate) mod number;
pub(crate) mod situation;

use self::fault::Kind;
use self::number::CaseNumber;
use self::situation::Situation;
use super::diagnosis::{Finding, Solution};
use super::evidence::Exclusion;
use super::mitigation::Plan;
use super::observe::probe::PROBE_TIME;
use super::observe::run::Run;
use super::observe::telemetry::NodeMetrics;
use super::{Class, Node, schedule};
use crate::sim::{Instant, Span};

#[derive(Clone, Debug)]
pub(crate) struct Case {
    pub number: CaseNumber,
    pub situation: Situation,
    /// The run just before the faults begin, without them.
    pub prelude: Run,
    /// The run at the moment when the learner first sees the dashboard.
    pub arrival: Run,
    pub solution: Solution,
    /// The answer for each of the situation's faults.
    pub answers: Vec<Answer>,
    /// Why each earlier draw for this number was not dealt.
    pub rejected: Vec<dealer::Rejection>,
}

impl Case {
    /// Returns when the reference procedure has finished its probes.
    pub fn solved_at(&self) -> Instant {
        self.arrival.now + Span(PROBE_TIME.0 * self.solution.probes.len() as u64)
    }

    /// Lists the faults that look the same at first, each with the index of the real one.
    pub fn twins(&self) -> Vec<(usize, Kind)> {
        let answers = self.answers.iter().enumerate();
        answers.flat_map(|(index, it)| it.twins.iter().map(move |kind| (index, *kind))).collect()
    }

    /// Lists the twins that would look the same at `now`, after the actions of `plan`.
    pub fn twins_left(&self, plan: &Plan, now: Instant) -> Vec<(usize, Kind)> {
        let mut twins = self.twins();
        // No fault ends while a learner can watch, so only an action can tell two apart.
        if plan.is_empty() || twins.is_empty() {
            return twins;
        }
        // For each fault: does its node answer again and, if so, has it restarted?
        let signs = |situation: &Situation| -> Vec<Option<bool>> {
            let mut run = situation.branch(&self.prelude, &situation.faults);
            run.schedule(schedule::inputs(situation, plan));
            run.advance_to(now);
            let seen = run.telemetry();
            let sign = |node: &NodeMetrics| {
                let has_restarted = node.restarts.last().is_some_and(|at| *at > situation.onset);
                (node.last_seen > self.arrival.now).then_some(has_restarted)
            };
            self.answers.iter().map(|answer| sign(seen.node(answer.suspect))).collect()
        };
        let real = signs(&self.situation);
        twins.retain(|(index, kind)| {
            signs(&self.situation.with_twin(*index, *kind))[*index] == real[*index]
        });
        twins
    }
}

/// What counts as a right diagnosis of one fault, and why.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub class: Class,
    /// The nodes that the learner may name.
    pub nodes: Vec<Node>,
    /// Other faults that were rerun and gave the same telemetry and probe results.
    pub twins: Vec<Kind>,
    /// Another class whose definition the fault meets too.
    pub overlap: Option<Class>,
    /// The node that the evidence and the actions are about.
    pub suspect: Node,
    pub finding: Finding,
    pub exclusions: Vec<Exclusion>,
}

impl Answer {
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
