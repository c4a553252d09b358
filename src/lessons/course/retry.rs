//! The second chance at a lesson of the course.
//!
//! The lesson has shown the answers to its own questions, so a retry asks those of the review's bank,
//! starting with the points that were missed. It takes one right answer for each that the attempt fell
//! short by, without a wrong one between them.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::format::{Beat, Choice, Step};
use super::player::Player;
use super::{CourseLesson, retry_links};
use crate::lessons::format::{self as released, LessonStep};
use crate::lessons::tutor::shuffle_options;
use crate::lessons::{COURSE, LESSONS, LessonProgress, glossary, review_plan};
use crate::sim::collections::Sort;
use crate::sim::rng::mix;

/// Returns whether the bank has questions on the lesson with this name.
pub(crate) fn has_questions(lesson: &str) -> bool {
    review_plan::questions(lesson).next().is_some()
}

/// Returns the glossary's names for what these lessons put in bold.
fn terms(lessons: &[(&str, &str)]) -> BTreeSet<&'static str> {
    let bold = lessons.iter().flat_map(|it| it.1.split("**").skip(1).step_by(2));
    bold.filter_map(|it| Some(&*glossary::find(it)?.name)).collect()
}

/// Lists the bank's questions on the points that were missed: the nearest on each, then the next.
fn on_missed_points(lesson: &str, player: &Player) -> Vec<&'static LessonStep> {
    let mut ranked = Vec::new();
    for (beat, _) in player.missed() {
        ranked.extend(retry_links::same_point(lesson, beat).iter().copied().enumerate());
    }
    ranked.order_by_key(|(rank, _)| *rank);
    let bank = &review_plan::bank().beats;
    ranked.iter().filter_map(|(_, name)| bank.iter().find(|step| step.name() == *name)).collect()
}

/// Lists the questions of a retry in order, except those that use a term of a later lesson.
pub(super) fn questions(lesson: &str, player: &Player) -> Vec<&'static LessonStep> {
    let taught = LESSONS[..COURSE].iter().position(|it| it.0 == lesson).map_or(0, |it| it + 1);
    let untaught = &terms(&LESSONS[taught..COURSE]) - &terms(&LESSONS[..taught]);
    let is_fair = |step: &&LessonStep| {
        let mut texts = step
            .asked()
            .into_iter()
            .flat_map(|it| it.options.iter().map(released::Choice::text).chain([it.question]));
        texts.all(|text| {
            glossary::terms_used_in(text).iter().all(|it| !untaught.contains(&*it.name))
        })
    };
    let mut listed = BTreeSet::new();
    let all = on_missed_points(lesson, player).into_iter().chain(review_plan::questions(lesson));
    all.filter(is_fair).filter(|step| listed.insert(step.name())).collect()
}

fn beat(step: &LessonStep) -> Option<Beat> {
    let asked = step.asked()?;
    let (intro, text) =
        asked.question.split_at(asked.question.rfind(". ").map_or(0, |it| it + ". ".len()));
    let option = |it: &released::Choice| {
        if it.is_right() {
            Choice::Right(it.text().to_owned(), it.why().to_owned())
        } else {
            Choice::Wrong(it.text().to_owned(), it.reply().to_owned())
        }
    };
    Some(Beat::Ask {
        name: asked.name.to_owned(),
        intro: intro.trim_end().to_owned(),
        text: text.to_owned(),
        options: asked.options.iter().map(option).collect(),
        play: Vec::new(),
    })
}

/// Returns the next question on a failed lesson, as a lesson of one beat.
pub(crate) fn next_question(name: &str, lesson: &Player) -> Option<Player> {
    let all = questions(name, lesson);
    let mut question = all[lesson.retry_answers().checked_rem(all.len())?].clone();
    let asked = lesson.progress.retry_count();
    // One order for all learners would favour some position, so it depends on their answers.
    let choices = lesson.progress.answers.values().filter_map(|it| it.choice);
    shuffle_options(&mut question, choices.fold(asked as u64, |seed, it| mix(seed) ^ it as u64));
    let steps = vec![Step { beats: vec![beat(&question)?], ..Step::default() }];
    let course_lesson =
        CourseLesson { steps, puzzle: None, question: None, ..CourseLesson::clone(&lesson.lesson) };
    Some(Player::resume(Arc::new(course_lesson), LessonProgress::default()))
}
