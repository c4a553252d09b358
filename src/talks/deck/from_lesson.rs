//! A lesson as slides: one for each beat, and a poll for each question or task.

use std::sync::Arc;

use super::{Deck, Slide};
use crate::lessons::course::format::{Beat, ChoiceTexts, Member};
use crate::lessons::course::player::Player;
use crate::lessons::course::{CourseLesson, markup};
use crate::sim::Span;
use crate::sim::script::directive::Payload;
use crate::talks::from_replay_or_lesson::{caption_step, empty_talk, single_run};
use crate::talks::{Answer, Question, Run, Talk, TalkStep};

const TOLD_TIME: Span = Span::secs(20);

/// Plays every beat, since only that tells which action solves a task.
fn slides(lesson: &CourseLesson) -> Vec<(Slide, TalkStep)> {
    let mut all = Vec::new();
    Player::visit_all(Arc::new(lesson.clone()), &mut |open, outcomes| {
        // A dashboard is too small for a lecture hall, and a poll needs one right answer.
        let is_right = |outcome: &Player| outcome.turn().chosen[0].is_right;
        let has_dashboard =
            open.step().cast.iter().any(|it| matches!(it, Member::Dashboard { .. }));
        let (beat, index) = (open.beat(), open.position().0 - 1);
        let name = match beat {
            _ if has_dashboard => return,
            Beat::Say { .. } => format!("beat {}", index + 1),
            Beat::Ask { name, .. } | Beat::Try { name, .. } => name.clone(),
        };
        let mut slide = Slide { name, caption: beat.text(), index, ..Slide::default() };
        let mut step = TalkStep {
            takes: TOLD_TIME,
            ..caption_step(&slide.name, Span::ZERO, &open.text().plain())
        };
        if let Some(right) = outcomes.iter().position(is_right) {
            let reply = |outcome: &Player| {
                outcome.reply().map(|reply| reply.phrase.plain()).unwrap_or_default()
            };
            let answer = |(place, (outcome, choice)): (usize, (&Player, ChoiceTexts<'_>))| {
                if place == right {
                    Answer::Right(choice.label.to_owned(), String::new())
                } else {
                    Answer::Wrong(markup::plain(choice.label), reply(outcome))
                }
            };
            let offered = || {
                outcomes
                    .iter()
                    .zip(beat.choices())
                    .enumerate()
                    .filter(|(place, it)| *place == right || !is_right(it.0))
            };
            let answers: Vec<_> = offered().map(answer).collect();
            // A handout has no picture beside its questions.
            let question =
                format!("{} {}", open.turn().picture().describe(), step.says).trim().to_owned();
            slide.question =
                Some(std::mem::replace(&mut slide.caption, beat.choices()[right].reply.to_owned()));
            step = TalkStep {
                asks: Some(Question { question, answers }),
                ..caption_step(&slide.name, Span::ZERO, &reply(&outcomes[right]))
            };
        }
        all.push((slide, step));
    });
    all
}

pub(super) fn deck(lesson: CourseLesson) -> Deck {
    let slides = slides(&lesson).into_iter().map(|it| it.0).collect();
    Deck::of_lesson(lesson, slides, false)
}

pub(in crate::talks) fn of_lesson(lesson: &CourseLesson, source: &str) -> Talk {
    let run = Run {
        with: Some(Payload::Lesson.wrap(source)),
        ..single_run(lesson.scenario.clone(), lesson.seed)
    };
    Talk {
        runs: vec![run],
        beats: slides(lesson).into_iter().map(|it| it.1).collect(),
        sources: lesson.sources.clone(),
        ..empty_talk(lesson.title.clone(), lesson.goal.clone())
    }
}
