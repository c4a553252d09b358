//! Tests of the built-in course as a whole: diagrams, reviews, the exam and stored progress.

use std::collections::BTreeSet;

use faultlab::testing::app;
use faultlab_course::lessons::format::Choice;
use faultlab_course::lessons::page_content::Block;
use faultlab_course::lessons::{
    ExerciseStep, Input, LessonProgress, Progress, Tutor, lint, read_lesson,
};
use faultlab_lessons::{COURSE, LESSONS};

use crate::common::former_lesson as built_in;

const SMALL: &str = include_str!("../../lessons/small.ron");

/// Inserts `step` into the small test lesson, and sets the lesson's format version to 2.
fn with_step(step: &str) -> String {
    let text = SMALL.replacen("Lesson(", "Lesson(version: 2,", 1);
    text.replacen("Predict(", &format!("{step}, Predict("), 1)
}

fn errors_with(step: &str) -> Vec<String> {
    let text = with_step(step);
    let errors = lint("mine.ron", &text);
    errors.iter().map(|report| report.message.to_string()).collect()
}

#[test]
#[ignore = "slow"]
fn the_linter_rejects_literals_that_the_run_contradicts() {
    let say = |text: &str| errors_with(&format!("Say(name: \"claim\", text: \"{text}\")"));
    assert_eq!(say("Three nodes send a heartbeat every 50 ms in term 1."), [""; 0]);
    for (text, error) in [
        ("A heartbeat is sent every 70 ms.", "`70 ms` is no setting"),
        ("The election takes seven seconds.", "`seven seconds` is no setting"),
        ("Five nodes vote.", "`five nodes` is no setting"),
        ("This is term 4.", "`term 4` is no setting"),
        ("So far, 83 requests have completed.", "`83` is no setting"),
        ("Watch n4.", "there is no `n4`"),
        ("n3 has crashed.", "`n3` is not crashed"),
    ] {
        let errors = say(text);
        assert!(errors.len() == 1 && errors[0].contains(error), "{text}: {errors:?}");
    }
    let leaders = ["n1", "n2", "n3"].map(|node| say(&format!("{node} is the leader.")).is_empty());
    assert_eq!(leaders.iter().filter(|is_accepted| **is_accepted).count(), 1);
    assert_eq!(
        errors_with("Say(name: \"aside\", picture: Off, text: \"It took 70 ms.\")"),
        [""; 0]
    );
}

#[test]
#[ignore = "slow"]
fn the_linter_checks_the_sizes_of_the_cluster_and_its_quorums() {
    let say = |text: &str| errors_with(&format!("Say(name: \"claim\", text: \"{text}\")"));
    for text in [
        "A leader needs two nodes. A quorum is 2 of 3 nodes. The cluster has three nodes.",
        "Raft tolerates one crash, and two nodes are a quorum. Crash two nodes.",
        "With two nodes, the cluster has two nodes.",
        "To survive a crash, Raft needs three nodes. A quorum of one would be unsafe.",
    ] {
        assert_eq!(say(text), [""; 0], "{text}");
    }
    for (text, truth) in [
        ("A leader needs 3 nodes.", "a quorum is 2 of 3"),
        ("A write requires the votes of at least three replicas.", "a quorum is 2 of 3"),
        ("A quorum is 1 of 3 nodes.", "a quorum is 2 of 3"),
        ("It tolerates two crashes.", "a quorum is 2 of 3"),
        ("A majority is three nodes.", "a majority is 2"),
        ("The cluster has two nodes.", "the cluster's size is 3"),
    ] {
        let errors = say(text);
        assert!(errors.len() == 1 && errors[0].contains(truth), "{text}: {errors:?}");
    }
}

#[test]
#[ignore = "slow"]
fn the_linter_only_warns_of_steps_that_do_not_fit_the_screen() {
    let long_name = "a-run-whose-name-is-far-too-long-to-fit";
    for (step, error) in [
        (format!("Say(name: \"a\", text: \"{}\")", "- item\\n".repeat(30)), "off the screen"),
        (format!("Say(name: \"a\", text: \"{}\")", "- item\\n".repeat(20)), "no room for"),
        (format!("Say(name: \"a\", text: \"{}\")", "x".repeat(3_000)), "off the screen"),
        (
            format!(
                "Compare(name: \"a\", runs: [(name: \"{long_name}\"), (name: \"b\"), \
                 (name: \"c\")], until: Passed(\"1s\"), text: \"Compare.\")"
            ),
            "is clipped",
        ),
    ] {
        let warnings = app::layout_warnings("mine.ron", &with_step(&step));
        assert!(warnings.iter().any(|it| it.message.contains(error)), "{error}: {warnings:?}");
    }
}

#[test]
#[ignore = "slow"]
fn findings_about_a_version_1_lesson_are_only_warnings() {
    let text = SMALL.replace("Let it begin.", &format!("Watch n4. {}", "x".repeat(3_000)));
    let warnings = app::layout_warnings("old.ron", &text);
    assert!(lint("old.ron", &text).is_empty());
    assert_eq!(warnings.len(), 1);
    let advice = faultlab_course::lessons::lint::text_style::advice("old.ron", &text);
    assert!(advice.iter().any(|report| report.message.contains("no `n4`")), "{advice:?}");
}

#[test]
#[ignore = "slow"]
fn progress_stored_before_the_lessons_were_rewritten_keeps_its_meaning() {
    let stored = Progress::read(include_str!("../../stored/progress/course.json")).expect("valid");
    for (name, kept) in &stored.lessons {
        let lesson = built_in(name);
        let (tutor, _) = Tutor::resume(lesson.clone(), kept.clone());
        let now = tutor.progress();
        assert_eq!(
            (&now.answers, &now.due, now.finished),
            (&kept.answers, &kept.due, kept.finished)
        );
        // Skip the `facebook` lesson, whose questions differ from those in the stored progress.
        for (step, answer) in kept.answers.iter().filter(|_| name != "facebook") {
            let at = lesson.steps.iter().position(|beat| beat.name() == step);
            let Some(at) = at else { continue };
            assert!(kept.finished > 0 || at < tutor.step_index(), "{name} asks `{step}` again");
            if let (Some(asked), Some(choice)) = (lesson.steps[at].question(), answer.choice) {
                assert_eq!(asked.options[choice].is_right(), answer.right, "{name}: {step}");
            }
        }
        assert!(!tutor.is_over(), "{name}");
    }
}

fn options(tutor: &Tutor) -> Vec<String> {
    let asked = tutor.exercise().steps[tutor.step_index()].question().expect("a question is open");
    asked.options.iter().map(|option| option.text().to_owned()).collect()
}

#[test]
#[ignore = "slow"]
fn a_review_shuffles_the_options_and_gives_the_context() {
    let lesson = built_in("fault-error-failure");
    let reviews = (0..8).map(|turn| Tutor::review(&lesson, "when", turn).expect("it is asked"));
    let reviews: Vec<_> = reviews.collect();
    let firsts: BTreeSet<String> = reviews.iter().map(|(it, _)| options(it).remove(0)).collect();
    assert!(firsts.len() > 1, "{firsts:?}");
    let (tutor, run) = &reviews[0];
    assert_eq!(run.seed(), lesson.seed, "its text names a node, so it needs the lesson's run");
    assert!(matches!(tutor.screen(run).blocks[..2], [Block::Text(_), Block::Question(_)]));
}

/// Takes the exam, answering wrongly only the questions about the lesson `weak`. Returns the seeds
/// of the exam's runs and the text of its last page.
fn sit_exam(attempt: u32, weak: &str) -> (Vec<u64>, String) {
    let kept = LessonProgress { finished: attempt, ..LessonProgress::default() };
    let (mut tutor, mut run) = Tutor::begin(built_in("exam"), kept);
    let mut seeds = Vec::new();
    while !tutor.is_over() {
        if let ExerciseStep::Quiz(question) = tutor.exercise().steps[tutor.step_index()].clone() {
            seeds.extend(question.scene.is_some().then(|| run.seed()));
            let is_known = question.revisit.as_deref() != Some(weak);
            let choice = question.options.iter().position(|it| Choice::is_right(it) == is_known);
            for digit in [choice.expect("there are both kinds") as u8 + 1, 3] {
                tutor.step(&mut run, Input::Digit(digit)).expect("the question is open");
            }
            let _ = tutor.step(&mut run, Input::Skip);
        }
        tutor.step(&mut run, Input::Next).expect("the step is done");
    }
    (seeds, tutor.screen(&run).plain())
}

#[test]
#[ignore = "slow"]
fn each_attempt_at_the_exam_has_new_seeds_and_ends_with_what_to_revisit() {
    let course_lessons = LESSONS[..COURSE].iter();
    let mut seen: BTreeSet<u64> = course_lessons.map(|(it, _)| built_in(it).seed).collect();
    for attempt in 0..3 {
        let (seeds, page) = sit_exam(attempt, "split");
        assert!(seeds.len() >= 8, "each decision has a run");
        assert!(seeds.iter().all(|seed| *seed >= 1_000 && !seen.contains(seed)), "{seeds:?}");
        seen.extend(seeds);
        let advice = "**To revisit:** lesson 7: Partitions, quorums, CAP.";
        assert!(page.contains(advice), "{page}");
    }
}

#[test]
fn every_term_of_the_former_course_is_still_introduced() {
    let terms = |lesson: faultlab_course::lessons::Exercise| match lesson.steps.last() {
        Some(ExerciseStep::End(end)) => end.terms.clone(),
        _ => Vec::new(),
    };
    let current = |(name, text): &(&str, &str)| match read_lesson(name, text) {
        Ok(faultlab_course::lessons::LessonFile::Lesson(lesson)) => lesson.glossary_terms(),
        _ => panic!("{name} is a lesson"),
    };
    let taught: BTreeSet<_> = LESSONS[..COURSE].iter().flat_map(current).collect();
    let former: BTreeSet<_> =
        LESSONS[..COURSE].iter().flat_map(|it| terms(built_in(it.0))).collect();
    assert!(former.len() >= 50);
    // A lesson may use another of the glossary's names for a term.
    let is_bold =
        |term: &str| LESSONS[..COURSE].iter().any(|it| it.1.contains(&format!("**{term}**")));
    assert_eq!(former.difference(&taught).find(|it| !is_bold(it)), None);
}
