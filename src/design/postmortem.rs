//! Explains a defeat: the choices that allowed it, their mechanisms, and the lab's explanation.

use super::evaluation::{Breach, Defeat, Evaluation};
use super::examination::Examination;
use super::symptoms::Measurement;
use super::{Brief, Design};
use crate::causes::{self, CauseAnalysis};
use crate::lab::Session;

use crate::oracles::{Finding, Signal};
use crate::sim::collections::Sort;

/// The events that one step simulates.
const MOVES: u64 = 2_000;

#[derive(Debug)]
enum Stage {
    Running,
    Analysing(Box<CauseAnalysis>),
    Examining(Box<Examination>),
    /// Tests whether the repaired design still meets the requirement with one more of the learner's
    /// values, by its place among the changed ones.
    Blaming(usize, Box<Evaluation>),
    Done,
}

/// A value that allowed the defeat, by a mechanism that the run shows.
#[derive(Clone, Debug)]
pub(crate) struct Loss {
    pub option: usize,
    pub mechanism: &'static str,
    pub measurement: Measurement,
}

#[derive(Debug)]
pub(crate) struct Postmortem {
    /// The lab's own run of the defeat.
    pub session: Session,
    /// The finding that breaks the requirement, with its explanation. A missed SLO has none:
    /// it sums up many requests, and the lab would explain just one episode of them.
    pub explanation: Option<(Finding, causes::Brief)>,
    /// The learner's design with as few changes as it needs to meet the requirement in that attack.
    pub repaired: Design,
    /// The values whose symptoms the run shows.
    suspects: Vec<Loss>,
    brief: &'static Brief,
    design: Design,
    attack: usize,
    defeat: Defeat,
    stage: Stage,
}

impl Postmortem {
    pub fn new(brief: &'static Brief, design: Design, attack: usize, defeat: Defeat) -> Postmortem {
        let session = Session::new(brief.scenario(&design, &brief.attacks[attack]), defeat.seed);
        let repaired =
            brief.design(brief.solution.split(' ')).expect("a test reads every solution");
        Postmortem {
            session,
            explanation: None,
            repaired,
            suspects: Vec::new(),
            brief,
            design,
            attack,
            defeat,
            stage: Stage::Running,
        }
    }

    pub const fn is_complete(&self) -> bool {
        matches!(self.stage, Stage::Done)
    }

    /// Lists the options that must change for the design to meet the requirement.
    fn changed(&self) -> impl Iterator<Item = usize> {
        (0..self.design.0.len()).filter(|option| self.design.0[*option] != self.repaired.0[*option])
    }

    /// Lists the values that must change, and whose mechanism the run shows. It may not show every
    /// one: without a second zone, the distance between zones costs nothing.
    pub fn losses(&self) -> impl Iterator<Item = &Loss> {
        self.suspects.iter().filter(|it| self.changed().any(|option| option == it.option))
    }

    pub fn step(&mut self) {
        match &mut self.stage {
            Stage::Running if self.session.advance_to(self.defeat.at, MOVES) => {
                self.stage = self
                    .analysis()
                    .map_or_else(|| self.examine(), |it| Stage::Analysing(Box::new(it)));
            }
            Stage::Analysing(analysis) => {
                if analysis.work(MOVES).is_complete() {
                    self.explanation =
                        Some((analysis.chain().finding, analysis.brief(&self.session)));
                    self.stage = self.examine();
                }
            }
            Stage::Examining(examination) => {
                if examination.step() {
                    let (brief, is_unsafe) = (self.brief, self.defeat.breach.is_unsafe());
                    let loss = |option| {
                        let mut fitting = brief
                            .value(&self.design, option)
                            .loses
                            .iter()
                            .filter(|(it, _)| it.is_unsafe() == is_unsafe);
                        fitting.find_map(|(symptom, mechanism)| {
                            let measurement = examination.measure(*symptom, &self.session)?;
                            Some(Loss { option, mechanism, measurement })
                        })
                    };
                    self.suspects = (0..brief.options.len()).filter_map(loss).collect();
                    self.stage = self.blame_from(0);
                }
            }
            Stage::Blaming(_, test) if test.current_attack().is_some() => test.step(),
            Stage::Blaming(place, test) => {
                let next = if test.worst_defeat().is_some() {
                    *place + 1
                } else {
                    // An earlier change may have been needed only together with this one.
                    self.repaired = test.design.clone();
                    0
                };
                self.stage = self.blame_from(next);
            }
            Stage::Running | Stage::Done => {}
        }
    }

    fn examine(&self) -> Stage {
        Stage::Examining(Box::new(Examination::new(&self.session)))
    }

    /// Puts back the learner's value of the changed option at `place`.
    fn blame_from(&self, place: usize) -> Stage {
        let mut changed: Vec<usize> = self.changed().collect();
        // A faster disk can hide an unsafe choice by chance. So the values that show no symptom go back
        // first, and the blame stays with those that do.
        changed.order_by_key(|option| self.suspects.iter().any(|it| it.option == *option));
        changed.get(place).filter(|_| changed.len() > 1).map_or(Stage::Done, |&option| {
            let design = self.repaired.with(option, self.design.0[option]);
            let requirement = (self.attack, self.defeat.breach.check());
            Stage::Blaming(place, Box::new(Evaluation::against(self.brief, design, requirement)))
        })
    }

    fn analysis(&self) -> Option<CauseAnalysis> {
        let property = match &self.defeat.breach {
            Breach::Unsafe(finding) => finding.property,
            Breach::Unexpected(property) => property,
            Breach::Slo(_) => return None,
        };
        let finding =
            self.session.signals().filter_map(Signal::raised).find(|it| it.property == property)?;
        Some(CauseAnalysis::new(&self.session, finding))
    }
}
