//! Explains why an attack (a set of faults) defeated a learner's design: which choices allowed it,
//! and by what mechanism.
//!
//! A design chooses one value for each option of the challenge, which its `Brief` describes. For
//! each bad value, the brief lists the symptoms that a run would show, such as a slow failover.
//!
//! The work is done in short steps, and has four stages:
//!
//! 1. Repeat the run as a `Session`, which the learner can open in the lab.
//! 2. Analyse the causes of the finding that broke the requirement.
//! 3. Measure which of the learner's values have their symptoms in the run. These are the
//!    *suspects*.
//! 4. Find the values that must change. Start from the brief's solution, and restore the learner's
//!    values one at a time, as long as the design still meets the requirement.
//!
//! A value is blamed only if it is a suspect and must change.

use faultlab_analysis::causes::{self, CauseAnalysis};
use faultlab_lab::Session;
use faultlab_protocols::oracles::{Finding, Signal};
use itertools::Itertools;

use super::evaluation::{Breach, Defeat, Evaluation};
use super::examination::Examination;
use super::symptoms::Measurement;
use super::{Brief, Design};

/// The events that one step simulates.
const EVENTS_PER_STEP: u64 = 2_000;

#[derive(Debug)]
enum Stage {
    /// Stage 1: repeats the run up to the defeat.
    Running,
    /// Stage 2: finds the causes of the finding.
    Analysing(Box<CauseAnalysis>),
    /// Stage 3: reruns with a full trace, to measure the symptoms.
    Examining(Box<Examination>),
    /// Stage 4: tests whether the repaired design still meets the requirement if one of the
    /// learner's values is restored.
    Restoring {
        /// The option's index in `Postmortem::options_to_restore`.
        candidate: usize,
        test: Box<Evaluation>,
    },
    Done,
}

/// A value that allowed the defeat, by a mechanism that the run shows.
#[derive(Clone, Debug)]
pub struct Loss {
    pub option: usize,
    /// The brief's sentence on how this value causes a defeat.
    pub mechanism: &'static str,
    pub measurement: Measurement,
}

#[derive(Debug)]
pub struct Postmortem {
    /// The lab's own run of the defeat.
    pub session: Session,
    /// The finding that breaks the requirement, with a summary of its causes (`causes::Brief`,
    /// which is unrelated to a design brief). A missed SLO has none: it sums up many requests, and
    /// the lab would explain just one episode of them.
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
    pub(crate) fn new(
        brief: &'static Brief,
        design: Design,
        attack: usize,
        defeat: Defeat,
    ) -> Postmortem {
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

    pub(crate) const fn is_complete(&self) -> bool {
        matches!(self.stage, Stage::Done)
    }

    /// Lists the options that must change for the design to meet the requirement.
    fn changed_options(&self) -> impl Iterator<Item = usize> {
        (0..self.design.0.len()).filter(|option| self.design.0[*option] != self.repaired.0[*option])
    }

    /// Lists the values to blame: those that must change, and whose symptom the run shows. A value
    /// may have to change without showing a symptom. For example, the distance between zones costs
    /// nothing until the design has a second zone.
    pub fn losses(&self) -> impl Iterator<Item = &Loss> {
        self.suspects.iter().filter(|loss| self.changed_options().contains(&loss.option))
    }

    pub(crate) fn step(&mut self) {
        match &mut self.stage {
            Stage::Running => {
                let has_arrived = self.session.advance_to(self.defeat.at, EVENTS_PER_STEP);
                if has_arrived {
                    self.stage = self.begin_analysis();
                }
            }
            Stage::Analysing(analysis) => {
                if analysis.work(EVENTS_PER_STEP).is_complete() {
                    self.explanation =
                        Some((analysis.chain().finding, analysis.brief(&self.session)));
                    self.stage = self.begin_examination();
                }
            }
            Stage::Examining(examination) => {
                let is_complete = examination.step();
                if is_complete {
                    let breach = &self.defeat.breach;
                    self.suspects =
                        find_suspects(self.brief, &self.design, breach, examination, &self.session);
                    self.stage = self.begin_restoring(0);
                }
            }
            Stage::Restoring { candidate, test } => {
                if !test.is_complete() {
                    test.step();
                } else if test.worst_defeat().is_some() {
                    // The learner's value brings the defeat back, so it must change. Try the next
                    // option.
                    let next_candidate = *candidate + 1;
                    self.stage = self.begin_restoring(next_candidate);
                } else {
                    // The learner's value is harmless, so keep it. Start again, because an earlier
                    // change may have been needed only together with this one.
                    self.repaired = test.design.clone();
                    self.stage = self.begin_restoring(0);
                }
            }
            Stage::Done => {}
        }
    }

    /// Begins the cause analysis, or skips it if there is no finding to analyse.
    fn begin_analysis(&self) -> Stage {
        let property = match &self.defeat.breach {
            Breach::Unsafe(finding) => finding.property,
            Breach::Unexpected(property) => property,
            Breach::Slo(_) => return self.begin_examination(),
        };
        let mut findings = self.session.signals().filter_map(Signal::raised);
        match findings.find(|finding| finding.property == property) {
            Some(finding) => Stage::Analysing(Box::new(CauseAnalysis::new(&self.session, finding))),
            None => self.begin_examination(),
        }
    }

    fn begin_examination(&self) -> Stage {
        Stage::Examining(Box::new(Examination::new(&self.session)))
    }

    /// Begins to test the repaired design with the learner's value for one of `options_to_restore`.
    fn begin_restoring(&self, candidate: usize) -> Stage {
        let options = self.options_to_restore();
        // Restoring the only change would give the learner's design, which is known to fail.
        if options.len() <= 1 || candidate >= options.len() {
            return Stage::Done;
        }
        let option = options[candidate];
        let design = self.repaired.with(option, self.design.0[option]);
        let test = Evaluation::against(self.brief, design, self.attack, self.defeat.breach.check());
        Stage::Restoring { candidate, test: Box::new(test) }
    }

    /// Lists the options in which the repaired design still differs, in the order in which to try
    /// them.
    fn options_to_restore(&self) -> Vec<usize> {
        let mut options: Vec<usize> = self.changed_options().collect();
        // Restore the values without a symptom first, so that the blame stays with the suspects.
        // Otherwise an unrelated change, such as a faster disk, could hide an unsafe choice by
        // chance.
        options.sort_by_key(|option| self.suspects.iter().any(|loss| loss.option == *option));
        options
    }
}

/// For each value of a design, finds the first of its symptoms that fits the breach and is in the
/// run.
fn find_suspects(
    brief: &'static Brief,
    design: &Design,
    breach: &Breach,
    examination: &Examination,
    session: &Session,
) -> Vec<Loss> {
    let mut suspects = Vec::new();
    for option in 0..brief.options.len() {
        for (symptom, mechanism) in &brief.value(design, option).failure_modes {
            if symptom.explains_safety_violation() == breach.is_unsafe()
                && let Some(measurement) = examination.measure(*symptom, session)
            {
                suspects.push(Loss { option, mechanism, measurement });
                break;
            }
        }
    }
    suspects
}
