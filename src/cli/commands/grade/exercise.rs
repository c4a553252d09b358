//! Decides which exercise a class has to solve: the one that the teacher names, or else the one
//! that the runs record.
//!
//! A student can edit what their run records. So a recorded exercise counts only if every run that
//! records one agrees, and if it is not a built-in task with other rules.

use faultlab_course::talks::exercises::Exercise;
use faultlab_course::talks::homework_grading::{GradedRun, mark};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::parse::translate_ron_errors::one_of;
use faultlab_lab::replay::ReplayError;
use faultlab_lab::{Homework, Replay};
use faultlab_support::english;
use itertools::Itertools;

use crate::cli::Result;
use crate::cli::commands::present::{self, NamedTalk};

/// What is known about the exercise that the teacher has set.
pub(super) enum Assignment {
    /// The teacher has named its talk.
    Named {
        exercise: Exercise,
        /// What that talk used to set, unless the teacher has named the exercise too.
        former: Vec<Exercise>,
    },
    /// The runs that record an exercise agree on this one.
    Recorded {
        exercise: Exercise,
        /// The built-in talk that sets it, if any.
        talk: Option<&'static str>,
    },
    /// Why the runs do not show it.
    Unknown(String),
}

pub(super) enum Graded {
    Marked(GradedRun),
    /// A sentence that says why an option has to name the run's exercise.
    Undecided(String),
}

impl Assignment {
    pub(crate) fn named(talk: &str, wanted: Option<&str>) -> Result<Assignment> {
        let NamedTalk { name, talk } = present::load_talk(talk)?;
        let homework = talk.homework.ok_or_else(|| format!("the talk {name} has no homework"))?;
        let mut exercises = Exercise::all_of(&name, homework);
        let Some(wanted) = wanted else {
            return Ok(Assignment::Named { exercise: exercises.remove(0), former: exercises });
        };

        let names: Vec<&str> = exercises.iter().filter_map(|exercise| exercise.name).collect();
        if names.is_empty() {
            return Err(format!("the talk {name} has only one exercise; omit --exercise").into());
        }
        let chosen = name_lookup::find(wanted, names.iter().copied())
            .ok_or_else(|| name_lookup::unknown("exercise", wanted, &one_of(&names), &names))?;
        exercises.retain(|exercise| exercise.name == Some(chosen));
        Ok(Assignment::Named { exercise: exercises.remove(0), former: Vec::new() })
    }

    pub(crate) fn recorded_in<'a>(replays: impl Iterator<Item = &'a Replay>) -> Assignment {
        let mut recorded: Vec<&Homework> = Vec::new();
        for homework in replays.filter_map(|replay| replay.homework.as_ref()) {
            if !recorded.contains(&homework) {
                recorded.push(homework);
            }
        }
        let homework = match recorded[..] {
            [homework] => homework,
            [] => return Assignment::Unknown("no run records its exercise".to_owned()),
            _ => {
                let count = recorded.len();
                return Assignment::Unknown(format!("the runs record {count} different exercises"));
            }
        };

        let mut built_in = Exercise::built_in().into_iter();
        match built_in.find(|(_, exercise)| exercise.homework.task == homework.task) {
            Some((talk, exercise)) if exercise.homework == *homework => {
                Assignment::Recorded { exercise, talk: Some(talk) }
            }
            Some((talk, _)) => Assignment::Unknown(format!(
                "the runs record the task of `{talk}` with other rules"
            )),
            None => Assignment::Recorded {
                exercise: Exercise { name: None, homework: homework.clone() },
                talk: None,
            },
        }
    }

    /// Returns the name of the exercise, if its talk has had several.
    pub(crate) const fn name(&self) -> Option<&'static str> {
        match self {
            Assignment::Named { exercise, .. } | Assignment::Recorded { exercise, .. } => {
                exercise.name
            }
            Assignment::Unknown(_) => None,
        }
    }

    pub(crate) fn grade(&self, replay: &Replay) -> std::result::Result<Graded, ReplayError> {
        let (exercise, former) = match (self, &replay.homework) {
            (Assignment::Named { exercise, former }, None) => (exercise, &former[..]),
            (
                Assignment::Named { exercise, .. } | Assignment::Recorded { exercise, .. },
                Some(_),
            ) => (exercise, &[][..]),
            (_, None) => return Ok(Graded::Undecided("The run records no exercise.".to_owned())),
            (Assignment::Unknown(_), Some(homework)) => {
                return Ok(Graded::Undecided(format!("The run records {}.", describe(homework))));
            }
        };

        let marked = mark(replay, &exercise.homework)?;
        // A run that records no exercise may be from a time when the talk set another.
        if marked.failure_reason.is_some() {
            for Exercise { name, homework } in former {
                if mark(replay, homework)?.failure_reason.is_none() {
                    let name = name.unwrap_or_default();
                    let why = format!("The run solves only the talk's former exercise, `{name}`.");
                    return Ok(Graded::Undecided(why));
                }
            }
        }
        Ok(Graded::Marked(marked))
    }

    /// Tells the teacher which exercise was used, unless they have named it.
    pub(crate) fn note(&self) -> Option<String> {
        let Assignment::Recorded { exercise, talk } = self else { return None };
        Some(match talk {
            Some(talk) => format!("the runs record the homework of the talk `{talk}`"),
            None => format!("the runs record {}", describe(&exercise.homework)),
        })
    }

    /// Asks for the option that decides this many runs.
    pub(crate) fn request(&self, undecided: usize) -> String {
        let runs = english::count(undecided, "run");
        let is = english::agree(undecided, "is", "are");
        let advice = match self {
            Assignment::Named { exercise, former } => {
                let names =
                    std::iter::once(exercise).chain(former).filter_map(|exercise| exercise.name);
                let options = names.map(|name| format!("--exercise {name}"));
                format!("; name the exercise that you set, with {}", english::list(options, "or"))
            }
            Assignment::Recorded { talk, .. } => {
                format!("; to grade every run, add --talk {}", talk.unwrap_or("FILE"))
            }
            Assignment::Unknown(why) => {
                format!(", because {why}; name the talk that set the homework with --talk")
            }
        };
        format!("{runs} {is} not graded{advice}")
    }
}

/// Quotes an exercise's task with its rules, because two exercises can share a task.
fn describe(homework: &Homework) -> String {
    let Homework { task, scenario, faults, forbids, expect } = homework;
    let faults = english::count(*faults, "fault");
    let forbidden = match &forbids[..] {
        [] => String::new(),
        classes => format!(", none of them {}", english::list(classes, "or")),
    };
    let expected = expect.iter().join(", ");
    format!("the exercise \"{task}\" (`{scenario}`; at most {faults}{forbidden}; {expected})")
}
