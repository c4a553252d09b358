//! Explains a defeat: the choices that allowed it, their mechanisms, and the lab's explanation.

use super::evaluation::{Breach, Defeat, Evaluation};
use super::symptoms::{Examination, Measurement};
use super::{Brief, Design};
use crate::causes::{self, CauseAnalysis};
use crate::lab::Session;

use crate::oracles::{Finding, Signal};

/// The events that one step simulates.
const MOVES: u64 = 2_000;

#[derive(Debug)]
enum Stage {
    Running,
    Analysing(Box<CauseAnalysis>),
    /// Tests whether the repaired design still meets it with the learner's value of this option.
    Blaming(usize, Box<Evaluation>),
    Examining(Box<Examination>),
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
    pub losses: Vec<Loss>,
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
            losses: Vec::new(),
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

    /// Lists the options that must change for the design to meet the requirement. The run may not
    /// show every one at fault: without a second zone, the distance between zones costs nothing.
    pub fn blamed(&self) -> impl Iterator<Item = usize> {
        (0..self.design.0.len()).filter(|option| self.design.0[*option] != self.repaired.0[*option])
    }

    pub fn step(&mut self) {
        match &mut self.stage {
            Stage::Running if self.session.advance_to(self.defeat.at, MOVES) => {
                self.stage = self
                    .analysis()
                    .map_or_else(|| self.blame_from(0), |it| Stage::Analysing(Box::new(it)));
            }
            Stage::Analysing(analysis) => {
                if analysis.work(MOVES).is_complete() {
                    self.explanation =
                        Some((analysis.chain().finding, analysis.brief(&self.session)));
                    self.stage = self.blame_from(0);
                }
            }
            Stage::Blaming(_, test) if test.current_attack().is_some() => test.step(),
            Stage::Blaming(option, test) => {
                let next = if test.worst_defeat().is_some() {
                    *option + 1
                } else {
                    // An earlier change may have been needed only together with this one.
                    self.repaired = test.design.clone();
                    0
                };
                self.stage = self.blame_from(next);
            }
            Stage::Examining(examination) => {
                if examination.step()
                    && let Stage::Examining(examination) =
                        std::mem::replace(&mut self.stage, Stage::Done)
                {
                    self.losses = self
                        .blamed()
                        .filter_map(|option| self.loss(option, &examination))
                        .collect();
                }
            }
            Stage::Running | Stage::Done => {}
        }
    }

    fn loss(&self, option: usize, examination: &Examination) -> Option<Loss> {
        self.brief.value(&self.design, option).loses.iter().find_map(|(symptom, mechanism)| {
            let measurement = examination.measure(*symptom, &self.session)?;
            Some(Loss { option, mechanism, measurement })
        })
    }

    fn blame_from(&self, first: usize) -> Stage {
        let next =
            self.blamed().find(|option| *option >= first).filter(|_| self.blamed().count() > 1);
        let examine = || Stage::Examining(Box::new(Examination::new(&self.session)));
        next.map_or_else(examine, |option| {
            let design = self.repaired.with(option, self.design.0[option]);
            Stage::Blaming(
                option,
                Box::new(Evaluation::against(
                    self.brief,
                    design,
                    (self.attack, self.defeat.breach.check()),
                )),
            )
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
