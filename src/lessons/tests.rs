//! Tests of the requirements that every built-in lesson must meet.

use super::format::diagrams_and_metrics::Picture;
use super::*;

fn all() -> impl Iterator<Item = (usize, &'static str, Lesson)> {
    let read = |(index, (name, text)): (usize, &(&'static str, &str))| {
        (index, *name, read_lesson(name, text).unwrap_or_else(|report| panic!("{report}")))
    };
    LESSONS.iter().enumerate().map(read)
}

fn picture(lesson: &Lesson, step: &LessonStep) -> Picture {
    step.picture_and_measures().0.or(lesson.picture).unwrap_or_default()
}

#[test]
fn the_heading_matches_the_parsed_lesson() {
    for (index, name, lesson) in all() {
        let question = lesson.question.expect("each has a subtitle");
        assert_eq!(heading(LESSONS[index].1), Some((&*question, lesson.minutes)), "{name}");
    }
}

#[test]
fn each_lesson_ends_with_terms_and_all_bold_terms_are_in_the_glossary() {
    let mut missing = Vec::new();
    for (_, name, lesson) in all().filter(|(_, name, _)| *name != EXAM) {
        let Some(LessonStep::End(end)) = lesson.beats.last() else { panic!("{name} has no End") };
        assert!(lesson.is_strict() && end.takeaway.is_some() && !end.terms.is_empty(), "{name}");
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
fn each_lesson_has_a_task_that_does_not_dictate_keys() {
    for (_, name, lesson) in all().take(COURSE) {
        let states_a_goal = |step: &LessonStep| match step {
            LessonStep::Do(task) => {
                !task.task.to_lowercase().contains("press") && task.hints.len() > 1
            }
            step => matches!(step, LessonStep::Choose(_)),
        };
        assert!(lesson.beats.iter().any(states_a_goal), "{name}");
    }
}

#[test]
fn comparisons_show_a_quantity_and_questions_can_be_reviewed_alone() {
    for (_, name, lesson) in all() {
        for step in &lesson.beats {
            if let LessonStep::Compare(compare) = step {
                assert!(compare.hide.is_some() || !compare.measures.is_empty(), "{name}");
            }
            let has_own_run = step.scene().is_some() || !picture(&lesson, step).shows_run();
            let is_alone = has_own_run || step.review_intro().is_some() || step == &lesson.beats[0];
            assert!(step.asked().is_none() || is_alone, "{name}: {} needs a context", step.name());
        }
    }
}

#[test]
fn the_course_opens_and_closes_on_the_taxonomy() {
    let course: Vec<Lesson> = all().take(COURSE).map(|(.., lesson)| lesson).collect();
    let (first, last) = (&course[0], &course[COURSE - 1]);
    assert_eq!(picture(first, &first.beats[0]), Picture::Taxonomy);
    assert_eq!(picture(last, &last.beats[last.beats.len() - 2]), Picture::Taxonomy);
}

#[test]
fn the_longest_glossary_name_in_a_text_wins() {
    let used =
        glossary::terms_used_in("A gray failure passes health checks; split-brain does not.");
    let names: Vec<&str> = used.iter().map(|term| term.name.as_str()).collect();
    assert_eq!(names, ["gray failure", "health check", "split-brain"]);
}
