//! Converts a lesson of the course into slides.
//!
//! A lesson is a sequence of *beats*: sentences, questions and tasks. Each beat becomes one slide,
//! and a question or a task becomes a poll.

use std::sync::Arc;

use super::{Deck, Slide};
use crate::lessons::course::format::{Beat, Member};
use crate::lessons::course::player::Player;
use crate::lessons::course::{CourseLesson, markup};
use crate::lessons::directive::Payload;
use crate::sim::Span;
use crate::talks::from_replay_or_lesson::{caption_step, empty_talk, single_run};
use crate::talks::{Answer, Question, Run, Talk, TalkStep};

/// The speaking time of a slide without a poll.
const STATEMENT_TIME: Span = Span::secs(20);

/// A beat as a slide with markup, and as a step of the `Talk` in plain text.
struct ConvertedBeat {
    slide: Slide,
    step: TalkStep,
}

/// Builds a talk that carries the lesson's `source`, from which `Talk::deck` rebuilds the slides.
pub(in crate::talks) fn of_lesson(lesson: &CourseLesson, source: &str) -> Talk {
    let run = Run {
        with: Some(Payload::Lesson.encode(source)),
        ..single_run(lesson.scenario.clone(), lesson.seed)
    };
    Talk {
        runs: vec![run],
        steps: convert_beats(lesson).into_iter().map(|beat| beat.step).collect(),
        sources: lesson.sources.clone(),
        ..empty_talk(lesson.title.clone(), lesson.goal.clone())
    }
}

/// Builds the slides themselves. `Talk::deck` calls this for a talk that `of_lesson` has made.
pub(super) fn deck(lesson: CourseLesson) -> Deck {
    let slides = convert_beats(&lesson).into_iter().map(|beat| beat.slide).collect();
    Deck::of_lesson(lesson, slides)
}

/// Plays and converts every beat. Only playing a task shows which of its actions solves it.
fn convert_beats(lesson: &CourseLesson) -> Vec<ConvertedBeat> {
    let mut beats = Vec::new();
    Player::visit_all(Arc::new(lesson.clone()), &mut |player, outcomes| {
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
fn convert_beat(player: &Player, outcomes: &[Player]) -> ConvertedBeat {
    let beat = player.beat();
    let number = player.index() + 1;
    let name = match beat {
        Beat::Say { .. } => format!("beat {number}"),
        Beat::Ask { name, .. } | Beat::Try { name, .. } => name.clone(),
    };
    let plain_text = player.text().plain();
    let mut slide = Slide { name, index: number - 1, ..Slide::default() };

    // A beat without a right choice becomes a statement. Any other becomes a poll.
    let Some(right_index) = outcomes.iter().position(is_right) else {
        slide.caption = beat.text();
        let step = caption_step(&slide.name, Span::ZERO, &plain_text);
        return ConvertedBeat { slide, step: TalkStep { duration: STATEMENT_TIME, ..step } };
    };
    slide.question = Some(beat.text());
    beat.choices()[right_index].reply.clone_into(&mut slide.caption);

    // Start the question with a description of its picture, because a handout has no pictures.
    let question = format!("{} {plain_text}", player.turn().picture().describe());
    let poll = Question {
        question: question.trim().to_owned(),
        answers: poll_answers(beat, outcomes, right_index),
    };
    let step = caption_step(&slide.name, Span::ZERO, &reply(&outcomes[right_index]));
    ConvertedBeat { slide, step: TalkStep { poll: Some(poll), ..step } }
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
