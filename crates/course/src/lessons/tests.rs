//! Tests of the requirements that every built-in lesson must meet.

use std::collections::BTreeMap;
use std::sync::Arc;

use faultlab_lessons::{COURSE, EXAM, LESSONS};

use super::course::Lesson;
use super::format::diagrams_and_metrics::Picture;
use super::*;

fn all() -> impl Iterator<Item = (&'static str, LessonFile)> {
    let read = |name, text| read_lesson(name, text).unwrap_or_else(|report| panic!("{report}"));
    LESSONS.iter().map(move |(name, text)| (*name, read(name, text)))
}

fn lessons() -> impl Iterator<Item = (&'static str, Arc<Lesson>)> {
    all().take(COURSE).map(|(name, file)| match file {
        LessonFile::Lesson(lesson) => (name, lesson),
        LessonFile::Exercise(_) => panic!("{name} is in the course"),
    })
}

fn exercises() -> impl Iterator<Item = (&'static str, Exercise)> {
    all().skip(COURSE).map(|(name, file)| (name, file.into_exercise().expect(name)))
}

#[test]
#[ignore = "slow"]
fn the_heading_matches_the_parsed_lesson() {
    for ((name, file), (_, text)) in all().zip(LESSONS) {
        let question = match &file {
            LessonFile::Lesson(lesson) => lesson.question.as_deref(),
            LessonFile::Exercise(exercise) => exercise.question.as_deref(),
        };
        let question = question.expect("each has a subtitle");
        assert_eq!(heading(text), Some((question, file.minutes())), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn each_lesson_ends_with_terms_and_all_bold_terms_are_in_the_glossary() {
    let mut missing = Vec::new();
    for (name, lesson) in lessons() {
        assert!(lesson.takeaway.is_some() && !lesson.glossary_terms().is_empty(), "{name}");
    }
    for (name, lesson) in exercises().filter(|(name, _)| *name != EXAM) {
        let Some(ExerciseStep::End(end)) = lesson.steps.last() else { panic!("{name} has no End") };
        assert!(lesson.is_strict(), "{name}");
        assert!(end.takeaway.is_some() && !end.terms.is_empty(), "{name}");
        let unknown = end.terms.iter().filter(|term| glossary::find(term).is_none());
        missing.extend(unknown.map(|term| format!("{name}: {term}")));
        for (_, text) in super::format::extract_text::texts(&lesson) {
            let bold = text.split("**").skip(1).step_by(2);
            let unknown = bold.filter(|term| glossary::terms_used_in(term).is_empty());
            missing.extend(unknown.map(|term| format!("{name}: **{term}**")));
        }
    }
    assert!(missing.is_empty(), "not in the glossary: {missing:#?}");
}

#[test]
#[ignore = "slow"]
fn comparisons_show_a_quantity_or_what_each_node_knows() {
    for (name, lesson) in exercises() {
        for step in &lesson.steps {
            if let ExerciseStep::Compare(compare) = step {
                let has_diagram = compare.picture == Some(Picture::Protocol);
                assert!(
                    compare.hide.is_some() || has_diagram || !compare.measures.is_empty(),
                    "{name}"
                );
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_review_asks_another_question_each_time_and_never_the_lessons_own() {
    assert_eq!(
        lint("review.ron", faultlab_assets::REVIEW_QUESTIONS).first().map(ToString::to_string),
        None
    );
    for (name, lesson) in lessons() {
        let finished = LessonProgress { finished: 1, ..LessonProgress::default() };
        let mut saved = BTreeMap::from([(name.to_owned(), finished)]);
        let asked = [100, 101].map(|today| {
            let [topic] = &review_plan::due(&saved, today)[..] else { panic!("{name}") };
            for review_plan::ScheduleId { lesson, key } in topic.schedules() {
                saved.entry(lesson.to_owned()).or_default().reviewed(key, false, today);
            }
            assert_eq!(review_plan::due(&saved, today), [], "{name}");
            assert!(Tutor::review(review_plan::bank(), topic.question, today.into()).is_some());
            review_plan::bank().question(topic.question).map(|it| it.question.as_str())
        });
        assert_ne!(asked[0], asked[1], "{name}");
        let mut own = lesson.beats().map(|(_, beat)| course::markup::plain(&beat.text()));
        assert!(!own.any(|it| asked.contains(&Some(it.as_str()))), "{name}");
    }
}

#[test]
fn lessons_that_were_finished_without_a_pass_mark_stay_finished() {
    let stored = Progress::read(include_str!("../../../../tests/stored/progress/course.json"));
    let lessons = stored.expect("it is valid").lessons;
    assert!(lessons.values().any(|kept| kept.finished > 0 && !kept.errors().is_empty()));
    assert!(lessons.values().all(|kept| kept.is_passed() == (kept.finished > 0)));
}

#[test]
fn the_longest_glossary_name_in_a_text_wins() {
    let used =
        glossary::terms_used_in("A gray failure passes health checks; split-brain does not.");
    let names: Vec<&str> = used.iter().map(|term| term.name.as_str()).collect();
    assert_eq!(names, ["gray failure", "health check", "split-brain"]);
}
