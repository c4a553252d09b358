//! One attempt at a brief: the attacks, and then either the run that defeats the design or the
//! credit for each choice.

use super::credits::Credits;
use super::evaluation::Evaluation;
use super::postmortem::Postmortem;
use super::{Brief, Design};
use crate::lab::Session;

#[derive(Debug)]
enum Stage {
    Attacking,
    Defeated(Box<Postmortem>),
    Survived(Credits),
}

#[derive(Debug)]
pub(crate) struct Attempt {
    pub evaluation: Evaluation,
    stage: Stage,
}

impl Attempt {
    pub fn new(brief: &'static Brief, design: Design) -> Attempt {
        Attempt { evaluation: Evaluation::new(brief, design), stage: Stage::Attacking }
    }

    /// Returns whether the verdict can be shown. The credits may still be in progress.
    pub fn is_decided(&self) -> bool {
        self.postmortem().is_some() || self.credits().is_some()
    }

    pub fn is_complete(&self) -> bool {
        self.is_decided() && self.credits().is_none_or(Credits::is_complete)
    }

    pub fn step(&mut self) {
        let defeat = self.evaluation.worst_defeat();
        match &mut self.stage {
            Stage::Attacking if self.evaluation.current_attack().is_some() => {
                self.evaluation.step();
            }
            Stage::Attacking => {
                let Evaluation { brief, design, .. } = &self.evaluation;
                self.stage = match defeat {
                    Some((index, defeat)) => Stage::Defeated(Box::new(Postmortem::new(
                        brief,
                        design.clone(),
                        index,
                        defeat.clone(),
                    ))),
                    None => Stage::Survived(Credits::new(brief, design)),
                };
            }
            Stage::Defeated(postmortem) => postmortem.step(),
            Stage::Survived(credits) => credits.step(),
        }
    }

    #[must_use]
    pub fn finished(mut self) -> Attempt {
        while !self.is_complete() {
            self.step();
        }
        self
    }

    /// Returns the run of the worst defeat, at the moment of the defeat.
    pub fn defeating_run(&self) -> Option<&Session> {
        self.postmortem().map(|it| &it.session)
    }

    pub fn postmortem(&self) -> Option<&Postmortem> {
        let Stage::Defeated(postmortem) = &self.stage else { return None };
        postmortem.is_complete().then_some(postmortem)
    }

    pub const fn credits(&self) -> Option<&Credits> {
        let Stage::Survived(credits) = &self.stage else { return None };
        Some(credits)
    }
}
