//! The homework exercises of the built-in talks, including one that a talk no longer sets.

use faultlab_assets::TALKS;
use faultlab_lab::Homework;
use faultlab_lab::scenario::Expectation;
use faultlab_protocols::oracles::errors::gray_failure;
use faultlab_protocols::oracles::failures::available;

/// One of the exercises that a talk has had.
#[derive(Clone, Debug)]
pub struct Exercise {
    /// The name for `grade --exercise`, if the talk has had several.
    pub name: Option<&'static str>,
    pub homework: Homework,
}

impl Exercise {
    /// Lists the exercises of the talk with this name or path, starting with its `current` one.
    pub fn all_of(talk: &str, current: Homework) -> Vec<Exercise> {
        // Only the built-in talk `silence` has a former exercise, which it set until 0.3.0.
        if talk != "silence" {
            return vec![Exercise { name: None, homework: current }];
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
            Exercise { name: Some("stale-read"), homework: current },
            Exercise { name: Some("gray-failure"), homework: former },
        ]
    }

    /// Lists the current exercise of each built-in talk that has one, with the talk's name.
    pub fn built_in() -> Vec<(&'static str, Exercise)> {
        let mut exercises = Vec::new();
        for (name, _) in TALKS {
            if let Some(Ok(talk)) = super::find(name)
                && let Some(homework) = talk.homework
            {
                exercises.push((*name, Exercise::all_of(name, homework).remove(0)));
            }
        }
        exercises
    }
}
