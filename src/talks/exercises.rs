//! The current and former homework exercises of the built-in talks.
//!
//! A talk's homework can change between releases, but a replay token records neither its exercise
//! nor its release. So a run passes if it meets every rule of any one exercise, unless the teacher
//! names the one that they set.
//!
//! A *replay token* is the text that a student hands in, which encodes their run. To *mark* a run
//! is to grade it.

use super::format::Homework;
use super::homework_grading::{Marked, mark_run, mark_wrong_scenario};
use crate::lab::replay::ReplayError;
use crate::lab::scenario::Expectation;
use crate::lab::{Reopened, Replay};
use crate::oracles::errors::gray_failure;
use crate::oracles::failures::available;

/// The rules by which a submitted run is graded.
#[derive(Clone, Debug)]
pub(crate) struct Exercise {
    /// Set if the exercise's talk has had several exercises.
    pub edition: Option<Edition>,
    /// The requirements, or `None` if any violation of a guarantee passes.
    homework: Option<Homework>,
}

/// Identifies one of the exercises that a talk has had.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Edition {
    pub name: &'static str,
    /// The releases that set the exercise, such as "since 0.4.0".
    pub releases: &'static str,
}

/// The result of grading one run against one exercise.
pub(crate) struct Graded {
    pub marked: Marked,
    /// Whether the run diverges from the one that the student recorded.
    pub has_changed: bool,
}

impl Exercise {
    /// The exercise that any run solves if it violates a guarantee.
    pub const ANY_VIOLATION: Exercise = Exercise { edition: None, homework: None };

    /// Lists the exercises of the talk with this name or path, starting with its `current` one.
    pub fn all_of(talk: &str, current: Homework) -> Vec<Exercise> {
        let current = Exercise { edition: None, homework: Some(current) };
        // Only the built-in talk `silence` has a former exercise.
        if talk != "silence" {
            return vec![current];
        }

        let former = Homework {
            task: "Cause another gray failure: every health check passes and every request gets a \
                   response, but clients are still affected."
                .to_owned(),
            scenario: "steady".to_owned(),
            faults: 1,
            forbids: Vec::new(),
            expect: vec![
                Expectation::Deviation(gray_failure::KIND.property.to_owned()),
                Expectation::Held(available::KIND.property.to_owned()),
            ],
        };
        vec![
            Exercise {
                edition: Some(Edition { name: "stale-read", releases: "since 0.4.0" }),
                ..current
            },
            Exercise {
                edition: Some(Edition { name: "gray-failure", releases: "until 0.3.0" }),
                homework: Some(former),
            },
        ]
    }

    pub fn name(&self) -> Option<&'static str> {
        self.edition.map(|edition| edition.name)
    }

    /// Replays a run and grades it. If a bug fix in the simulator has changed the run since it was
    /// recorded, the student's actions are graded by their effect in this release.
    pub fn mark(&self, replay: &Replay) -> Result<Graded, ReplayError> {
        let homework = self.homework.as_ref();
        if let Some(marked) = mark_wrong_scenario(replay, homework)? {
            return Ok(Graded { marked, has_changed: false });
        }
        let Reopened { session, parted: divergence } = replay.reopen()?;
        let marked = mark_run(session, homework);
        Ok(Graded { marked, has_changed: divergence.is_some() })
    }
}
