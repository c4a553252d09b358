//! Deals a case: draws situations until one passes every check for fairness.
//!
//! The work is done in small steps, so that a screen can show progress.

use std::collections::VecDeque;

use super::fault::{Fault, Kind};
use super::number::CaseNumber;
use super::situation::Situation;
use super::{Answer, Case, generator};
use crate::oncall::diagnosis::{self, Finding, Solution};
use crate::oncall::evidence::Examination;
use crate::oncall::investigation::STEPS;
use crate::oncall::observe::telemetry::WINDOW;
use crate::oncall::{Class, Node, System};
use crate::sim::Span;

/// A fault must raise an alert within this time.
const PAGE_WITHIN: Span = Span::millis(3_500);
/// Most draws are fair, so this many rejections in a row can only come from a bug.
const DRAWS_MAX: usize = 100;

/// Why a draw was not dealt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rejection {
    /// A fault raised no alert by itself.
    NoPage,
    /// An alert fired without the faults too.
    PagesAnyway,
    /// The reference procedure did not find the faults in time.
    Unsolved,
    /// A fault that should look the same differed by chance. It would have been marked wrong.
    TwinDiffers,
    /// The evidence ruled out a class that is right.
    Misleading,
}

/// What the dealer does next. An index refers to one of the situation's faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Draw,
    Solve,
    WithoutFaults,
    Alone(usize),
    Examine(usize),
    Twin(usize, Kind),
}

#[derive(Clone, Debug)]
pub(crate) struct Dealer {
    pub number: CaseNumber,
    rejected: Vec<Rejection>,
    draft: Option<Case>,
    /// The probe results for each of the draft's faults.
    examinations: Vec<Examination>,
    stages: VecDeque<Stage>,
    steps: usize,
}

impl Dealer {
    pub fn new(number: CaseNumber) -> Dealer {
        let (rejected, draft, examinations, stages, steps) = Default::default();
        Dealer { number, rejected, draft, examinations, stages, steps }
    }

    /// Deals a case without interruption.
    pub fn deal(number: CaseNumber) -> Case {
        let mut dealer = Dealer::new(number);
        loop {
            if let Some(case) = dealer.step() {
                return case;
            }
        }
    }

    /// Returns the number of steps done so far. How many remain is not known, and would say
    /// something about the fault.
    pub const fn steps(&self) -> usize {
        self.steps
    }

    /// Does the next step, and returns the case once it is complete.
    pub fn step(&mut self) -> Option<Case> {
        self.steps += 1;
        let stage = self.stages.pop_front().unwrap_or(Stage::Draw);
        if let Err(why) = self.run(stage) {
            self.rejected.push(why);
            self.stages.clear();
            let is_hopeless = self.rejected.len() >= DRAWS_MAX;
            assert!(
                !is_hopeless,
                "case {} has no fair situation: {:?}",
                self.number, self.rejected
            );
            return None;
        }
        self.draft.take_if(|_| self.stages.is_empty())
    }

    fn run(&mut self, stage: Stage) -> Result<(), Rejection> {
        let case = match &mut self.draft {
            Some(case) if stage != Stage::Draw => case,
            _ => return self.draw(),
        };
        let (situation, limit) = (&case.situation, case.situation.onset + PAGE_WITHIN);
        let pages =
            |faults: &[Fault]| situation.branch(&case.prelude, faults).advance_to_page(limit);
        match stage {
            Stage::Draw => Ok(()),
            Stage::Solve => solve(case),
            Stage::WithoutFaults => require(pages(&[]).is_none(), Rejection::PagesAnyway),
            Stage::Alone(index) => {
                require(pages(&situation.faults[index..=index]).is_some(), Rejection::NoPage)
            }
            Stage::Examine(index) => {
                let (answer, seen) = (&mut case.answers[index], case.arrival.telemetry());
                let examination = Examination::of(answer.suspect, &case.arrival);
                answer.exclusions = examination.exclusions(&answer.finding, &seen, &case.arrival);
                answer.overlap = match (situation.faults[index].kind, answer.class) {
                    (Kind::DropsRequests, _) => Some(Class::Omission),
                    (_, Class::Timing | Class::Byzantine) => {
                        examination.passes_for_healthy(&seen).then_some(Class::Gray)
                    }
                    _ => None,
                };
                answer
                    .exclusions
                    .iter_mut()
                    .for_each(|it| it.classes.retain(|class| Some(*class) != answer.overlap));
                answer.exclusions.retain(|it| !it.classes.is_empty());
                self.examinations.push(examination);
                let (accepted, mut all) = (answer.accepted(), answer.exclusions.iter());
                let misleads = all.any(|it| it.classes.iter().any(|it| accepted.contains(it)));
                require(!misleads, Rejection::Misleading)
            }
            Stage::Twin(index, kind) => {
                let mut twin =
                    situation.branch(&case.prelude, &situation.with_twin(index, kind).faults);
                twin.advance_to(case.arrival.now);
                let node = case.answers[index].suspect;
                let is_same = twin.telemetry() == case.arrival.telemetry()
                    && Examination::of(node, &twin) == self.examinations[index];
                require(is_same, Rejection::TwinDiffers)
            }
        }
    }

    /// Draws a situation, runs it until the learner arrives, and lists its checks.
    fn draw(&mut self) -> Result<(), Rejection> {
        let situation = generator::draw(self.number, self.rejected.len());
        let prelude = situation.prelude();
        let mut arrival = situation.branch(&prelude, &situation.faults);
        let page =
            arrival.advance_to_page(situation.onset + PAGE_WITHIN).ok_or(Rejection::NoPage)?;
        require(page > situation.onset, Rejection::PagesAnyway)?;
        arrival.advance(WINDOW);
        let faults = 0..situation.faults.len();
        self.stages.extend([Stage::Solve, Stage::WithoutFaults]);
        self.stages.extend(faults.clone().filter(|_| faults.len() > 1).map(Stage::Alone));
        self.stages.extend(faults.map(Stage::Examine));
        for (index, fault) in situation.faults.iter().enumerate() {
            let twins = fault.lookalikes(situation.system).into_iter();
            self.stages.extend(twins.map(|kind| Stage::Twin(index, kind)));
        }
        self.examinations.clear();
        let (number, rejected) = (self.number, self.rejected.clone());
        let (solution, answers) = (Solution::default(), Vec::new());
        self.draft =
            Some(Case { number, situation, prelude, arrival, solution, answers, rejected });
        Ok(())
    }
}

fn require(holds: bool, otherwise: Rejection) -> Result<(), Rejection> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Runs the reference procedure, and requires that it finds every fault and nothing else.
fn solve(case: &mut Case) -> Result<(), Rejection> {
    let faults = &case.situation.faults;
    let solution = diagnosis::solve(&case.arrival.telemetry(), &case.arrival, faults.len());
    let is_complete = solution.findings.len() == faults.len() && solution.probes.len() < STEPS;
    require(is_complete, Rejection::Unsolved)?;
    for fault in faults {
        let answer = solution.findings.iter().find_map(|it| answer(&case.situation, fault, it));
        case.answers.push(answer.ok_or(Rejection::Unsolved)?);
    }
    case.solution = solution;
    Ok(())
}

/// Returns the answer for `fault`, if `finding` is a right diagnosis of it.
fn answer(situation: &Situation, fault: &Fault, finding: &Finding) -> Option<Answer> {
    let answer = Answer {
        class: fault.kind.class(),
        nodes: nameable_nodes(situation.system, fault),
        twins: fault.lookalikes(situation.system),
        overlap: None,
        suspect: fault
            .nodes
            .iter()
            .copied()
            .find(|it| *it == finding.nodes[0])
            .or(fault.nodes.first().copied())
            .unwrap_or(finding.nodes[0]),
        finding: finding.clone(),
        exclusions: Vec::new(),
    };
    let has_nodes = finding.nodes.iter().all(|node| answer.nodes.contains(node));
    (has_nodes && answer.accepted().contains(&finding.class)).then_some(answer)
}

/// Any node may be named for an overload, or for a partition into two halves.
fn nameable_nodes(system: System, fault: &Fault) -> Vec<Node> {
    let is_half = fault.kind == Kind::Split && fault.nodes.len() * 2 == system.nodes().count();
    if is_half || fault.nodes.is_empty() { system.nodes().collect() } else { fault.nodes.clone() }
}
