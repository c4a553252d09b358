//! Finds the lines of a talk's scripts and slides that do nothing.

use super::{Deck, file};
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::scenario::script::idle;
use crate::lab::{Problem, Scenario};
use crate::lessons::LessonProgress;
use crate::lessons::course::player::Player;
use crate::sim::script::directive;
use crate::talks::Talk;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IdleLine {
    /// The name of its slide, or its place in the script.
    pub place: String,
    /// Its path is that in the file from which the talk was made.
    pub problem: Problem,
}

impl IdleLine {
    /// Describes a problem that [`idle::find`] has returned.
    pub fn in_script(scenario: &Scenario, (index, problem): (usize, Problem)) -> IdleLine {
        let text = scenario.script().nth(index).map_or("", |it| it.text);
        IdleLine { place: format!("line {} of the script, `{text}`", index + 1), problem }
    }
}

impl Deck {
    fn idle_moves(&self, last: usize) -> Vec<IdleLine> {
        let Some(lesson) = self.course_lesson() else { return Vec::new() };
        let mut player = Player::resume(lesson.clone().into(), LessonProgress::default());
        let mut found = Vec::<IdleLine>::new();
        for slide in self.slides.iter().take(last.saturating_add(1)) {
            while player.position().0 <= slide.index && !player.is_over {
                player.solved_turn(0);
                player.next();
            }
            // Playing the answer to a poll forgets what went wrong in the slide's setup.
            let before = player.turn().problem.clone();
            let problem = before.or_else(|| player.solved_turn(slide.index).problem.clone());
            let problem =
                problem.map(|it| if self.is_authored { file::at_slide(it, lesson) } else { it });
            found.extend(problem.map(|problem| IdleLine { place: slide.name.clone(), problem }));
        }
        found
    }
}

impl Talk {
    /// Lists the lines that do nothing, in any script and in the slides up to the index `last`.
    pub(crate) fn idle_lines(&self, last: usize) -> Vec<IdleLine> {
        if let Some(deck) = self.lesson_deck() {
            return deck.idle_moves(last);
        }
        let runs = self.runs.iter().enumerate().filter_map(|(index, run)| {
            let mut line =
                IdleLine::in_script(run.scenario(), idle::find(run.scenario(), run.seed)?);
            if run.with.as_deref().and_then(directive::unwrap).is_none() {
                line.problem = line.problem.under(&[Field("runs"), Item(index), Field("scenario")]);
            }
            Some(line)
        });
        runs.collect()
    }
}
