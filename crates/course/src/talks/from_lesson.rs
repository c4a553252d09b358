//! Converts a lesson into slides.
//!
//! A lesson is a sequence of *beats*: sentences, questions and tasks. Each beat becomes one slide,
//! and a question or a task becomes a poll.

use std::sync::Arc;

use faultlab_sim::Span;

use super::cast::{CastFigure, CastSource};
use super::{Answer, Figure, Question, Slide, Talk, from_exercise};
use crate::lessons::LessonFile;
use crate::lessons::course::format::{Beat, Member};
use crate::lessons::course::player::Player;
use crate::lessons::course::{Lesson, markup};

/// The speaking time of a slide without a poll.
const STATEMENT_TIME: Span = Span::secs(20);

/// Makes a talk of a lesson or an exercise.
pub fn of_lesson(file: &LessonFile) -> Talk {
    match file {
        LessonFile::Lesson(lesson) => Talk {
            slides: convert_beats(lesson),
            casts: Some(CastSource::Lesson(Arc::clone(lesson))),
            sources: lesson.sources.clone(),
            ..Talk::new(lesson.title.clone(), lesson.goal.clone())
        },
        LessonFile::Exercise(exercise) => from_exercise::of_exercise(exercise),
    }
}

/// Plays and converts every beat. Only playing a task shows which of its actions solves it.
fn convert_beats(lesson: &Arc<Lesson>) -> Vec<Slide> {
    let mut beats = Vec::new();
    Player::visit_all(Arc::clone(lesson), &mut |player, outcomes| {
        // Skip a beat whose picture includes a dashboard, which is too small for a lecture hall.
        // The `cast` lists what the picture draws.
        let cast = &player.step().cast;
        if !cast.iter().any(|member| matches!(member, Member::Dashboard { .. })) {
            beats.push(convert_beat(player, outcomes));
        }
    });
    beats
}

/// Converts the beat that `player` is at. `outcomes` has the player after each possible choice.
fn convert_beat(player: &Player, outcomes: &[Player]) -> Slide {
    let beat = player.beat();
    let number = player.index() + 1;
    let name = match beat {
        Beat::Say { .. } => format!("beat {number}"),
        Beat::Ask { name, .. } | Beat::Try { name, .. } => name.clone(),
    };
    let plain_text = player.text().plain();
    let figure = CastFigure { index: number - 1, ..CastFigure::default() };

    // A beat without a right choice becomes a statement. Any other becomes a poll.
    let Some(right_index) = outcomes.iter().position(is_right) else {
        let figure = Figure::Cast(CastFigure { caption: beat.text(), ..figure });
        return Slide { duration: STATEMENT_TIME, ..Slide::new(&name, &plain_text, figure) };
    };
    let caption = beat.choices()[right_index].reply.to_owned();
    let figure = Figure::Cast(CastFigure { caption, question: Some(beat.text()), ..figure });

    // Start the question with a description of its picture, because a handout has no pictures.
    let question = format!("{} {plain_text}", player.turn().picture().describe());
    let poll = Question {
        question: question.trim().to_owned(),
        answers: poll_answers(beat, outcomes, right_index),
    };
    Slide { poll: Some(poll), ..Slide::new(&name, &reply(&outcomes[right_index]), figure) }
}

/// Lists the wrong choices and the one at `right_index`. A task may have further solutions, but a
/// poll needs exactly one right answer.
fn poll_answers(beat: &Beat, outcomes: &[Player], right_index: usize) -> Vec<Answer> {
    let mut answers = Vec::new();
    for (index, (outcome, choice)) in outcomes.iter().zip(beat.choices()).enumerate() {
        if index == right_index {
            answers.push(Answer::Right(choice.label.to_owned(), String::new()));
        } else if !is_right(outcome) {
            answers.push(Answer::Wrong(markup::plain(choice.label), reply(outcome)));
        }
    }
    answers
}

/// Returns whether the one choice that led to `outcome` was right.
fn is_right(outcome: &Player) -> bool {
    outcome.turn().chosen[0].is_right
}

/// Returns the lesson's feedback on a choice, in plain text.
fn reply(outcome: &Player) -> String {
    outcome.reply().map_or_default(|reply| reply.phrase.plain())
}
