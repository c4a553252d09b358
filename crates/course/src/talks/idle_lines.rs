//! Finds the *idle lines* of a talk: commands in its scripts and slides that have no effect, such
//! as one that drops a message which is never sent.

use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::script::idle;
use faultlab_lab::{Problem, Scenario};

use super::cast::CastSource;
use super::{Figure, Talk, file};
use crate::lessons::LessonProgress;
use crate::lessons::course::player::Player;

/// A command that had no effect, and where it is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdleLine {
    /// The name of the line's slide, or the line's number and text in the script.
    pub place: String,
    /// What is wrong. The path refers to the file from which the talk was made.
    pub problem: Problem,
}

impl IdleLine {
    /// Describes a problem that [`idle::find`] has returned.
    pub fn in_script(scenario: &Scenario, found: idle::IdleScriptLine) -> IdleLine {
        let idle::IdleScriptLine { index, problem } = found;
        let text = scenario.script_lines().nth(index).map_or("", |line| line.text);
        IdleLine { place: format!("line {} of the script, `{text}`", index + 1), problem }
    }
}

impl Talk {
    /// Lists the idle lines in any script, and in the slides up to the index `last_slide`.
    pub fn idle_lines(&self, last_slide: usize) -> Vec<IdleLine> {
        let mut lines = self.idle_moves(last_slide);
        if let Some(CastSource::Script { scenario, seed, .. }) = &self.casts {
            lines.extend(
                idle::find(scenario, *seed).map(|found| IdleLine::in_script(scenario, found)),
            );
        }
        for (index, run) in self.runs.iter().enumerate() {
            let Some(found) = idle::find(run.scenario(), run.seed) else { continue };
            let line = IdleLine::in_script(run.scenario(), found);
            let problem = line.problem.under(&[Field("runs"), Item(index), Field("scenario")]);
            lines.push(IdleLine { problem, ..line });
        }
        lines
    }

    /// Plays the casts up to the index `last_slide`, and lists the first idle line of each.
    fn idle_moves(&self, last_slide: usize) -> Vec<IdleLine> {
        let Some(lesson) = self.lesson() else { return Vec::new() };
        let mut player = Player::resume(lesson.clone(), LessonProgress::default());

        let mut lines = Vec::new();
        for slide in self.slides.iter().take(last_slide.saturating_add(1)) {
            let Figure::Cast(figure) = &slide.figure else { continue };
            let Some(mut problem) = play_beat(&mut player, figure.index) else { continue };
            // The path refers to the lesson that plays the slides. If that lesson was generated
            // from a talk file, translate the path to the file's slide.
            if matches!(self.casts, Some(CastSource::Slides(_))) {
                problem = file::at_slide(problem, lesson);
            }
            lines.push(IdleLine { place: slide.name.clone(), problem });
        }
        lines
    }
}

/// Advances the player to a beat and plays it. Returns the problem of a line that had no effect.
fn play_beat(player: &mut Player, index: usize) -> Option<Problem> {
    while player.index() < index && !player.is_over {
        solve_current_turn(player);
        player.next();
    }
    // Report a problem that has already occurred, such as one in the slide's setup. Otherwise play
    // the slide with its right answer, and report any problem with that.
    if let Some(problem) = &player.turn().problem {
        return Some(problem.clone());
    }
    player.solved_turn(index).problem.clone()
}

/// Plays the current turn to its end, with the right answer if it asks a question.
fn solve_current_turn(player: &mut Player) {
    // `solved_turn` solves the current turn, and then advances until it reaches the given index.
    // The player is already at or past index 0, so it does not advance.
    player.solved_turn(0);
}
