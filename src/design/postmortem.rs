//! Explains a defeat: the choices that allowed it, and the lab's explanation of the broken requirement.

use super::evaluation::{Breach, Defeat, Evaluation};
use super::{Brief, Design};
use crate::causes::{self, CauseAnalysis, episodes};
use crate::lab::Session;
use crate::oracles::client_harm::Harm;
use crate::oracles::{Finding, Signal};

/// The events that one step simulates.
const MOVES: u64 = 2_000;

#[derive(Debug)]
enum Stage {
    Running,
    Analysing(Box<CauseAnalysis>),
    /// Tests whether the repaired design still meets it with the learner's value of this option.
    Blaming(usize, Box<Evaluation>),
    Done,
}

#[derive(Debug)]
pub(crate) struct Postmortem {
    /// The lab's own run of the defeat.
    pub session: Session,
    /// The finding that breaks the requirement, with its explanation. An SLO can be missed without one.
    pub explanation: Option<(Finding, causes::Brief)>,
    /// The learner's design with as few changes as it needs to meet the requirement in that attack.
    pub repaired: Design,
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

    /// Lists the options whose values allowed the defeat.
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
                let next = if test.first_defeat().is_some() {
                    *option + 1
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

    fn blame_from(&self, first: usize) -> Stage {
        let next =
            self.blamed().find(|option| *option >= first).filter(|_| self.blamed().count() > 1);
        next.map_or(Stage::Done, |option| {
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
            Breach::Slo(missed) => {
                let since = missed.window.as_ref().map(|it| it.start).unwrap_or_default();
                let counts = |it: &&Finding| {
                    it.at >= since && Harm::of(it).is_some_and(|harm| !harm.is_unsafe())
                };
                let sizes = episodes(&self.session).into_iter().map(|it| {
                    (
                        it.also
                            .iter()
                            .chain([&it.finding])
                            .filter(counts)
                            .cloned()
                            .collect::<Vec<_>>(),
                        it,
                    )
                });
                let (missed, episode) =
                    sizes.filter(|it| !it.0.is_empty()).max_by_key(|it| it.0.len())?;
                let is_whole = Harm::of(&episode.finding).is_some_and(|harm| !harm.is_unsafe());
                let (first, also) = if is_whole {
                    (&episode.finding, &episode.also[..])
                } else {
                    (&missed[0], &missed[1..])
                };
                return Some(CauseAnalysis::of_episode(&self.session, first, also));
            }
        };
        let finding =
            self.session.signals().filter_map(Signal::raised).find(|it| it.property == property)?;
        Some(CauseAnalysis::new(&self.session, finding))
    }
}
