//! One attempt at a design challenge.
//!
//! First every attack of the brief is run against the learner's design. If one defeats it, a
//! `Postmortem` explains why. If the design survives, `Credits` finds out what each choice
//! achieved. All of this happens in short steps, so that the screen can be drawn in between.
//!
//! A *brief* describes the challenge, an *attack* is a set of faults, and an attack *defeats* the
//! design if a run breaks one of the brief's requirements.

use faultlab_lab::Session;

use super::credits::Credits;
use super::evaluation::Evaluation;
use super::postmortem::Postmortem;
use super::{Brief, Design};

#[derive(Debug)]
enum Stage {
    Attacking,
    Defeated(Box<Postmortem>),
    Survived(Credits),
}

#[derive(Debug)]
pub struct Attempt {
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

    /// Returns whether all work is done, including the credits of a design that survived.
    pub fn is_complete(&self) -> bool {
        self.is_decided() && self.credits().is_none_or(Credits::is_complete)
    }

    /// Does one short step of the current stage. Call it until `is_complete`.
    pub fn step(&mut self) {
        match &mut self.stage {
            Stage::Attacking if self.evaluation.is_complete() => {
                self.stage = self.stage_after_attacks();
            }
            Stage::Attacking => self.evaluation.step(),
            Stage::Defeated(postmortem) => postmortem.step(),
            Stage::Survived(credits) => credits.step(),
        }
    }

    fn stage_after_attacks(&self) -> Stage {
        let Evaluation { brief, design, .. } = &self.evaluation;
        let Some((attack, defeat)) = self.evaluation.worst_defeat() else {
            return Stage::Survived(Credits::new(brief, design));
        };
        Stage::Defeated(Box::new(Postmortem::new(brief, design.clone(), attack, defeat.clone())))
    }

    /// Does all remaining steps at once.
    #[must_use]
    pub fn finished(mut self) -> Attempt {
        while !self.is_complete() {
            self.step();
        }
        self
    }

    /// Returns the run of the worst defeat, at the moment of the defeat.
    pub fn defeating_run(&self) -> Option<&Session> {
        self.postmortem().map(|postmortem| &postmortem.session)
    }

    /// Returns the explanation of a defeat, once it is complete.
    pub fn postmortem(&self) -> Option<&Postmortem> {
        let Stage::Defeated(postmortem) = &self.stage else { return None };
        postmortem.is_complete().then_some(postmortem)
    }

    /// Returns the credits if the design survived. They may still be in progress.
    pub const fn credits(&self) -> Option<&Credits> {
        let Stage::Survived(credits) = &self.stage else { return None };
        Some(credits)
    }
}
