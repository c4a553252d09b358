//! Tests of the requirements that every built-in lesson must meet.

use std::collections::BTreeMap;

use super::format::diagrams_and_metrics::Picture;
use super::lint::autoplay::Answers;
use super::*;
use crate::faults::FaultSpec;
use crate::lab::scenario::overrides;
use crate::lab::{Scenario, Session};
use crate::sim::{ClientReport, EventKind, Instant, Outcome, Span};

fn all() -> impl Iterator<Item = (usize, &'static str, Lesson)> {
    let read = |(index, (name, text)): (usize, &(&'static str, &str))| {
        (index, *name, read_lesson(name, text).unwrap_or_else(|report| panic!("{report}")))
    };
    LESSONS.iter().enumerate().map(read)
}

#[test]
#[ignore = "slow"]
fn the_heading_matches_the_parsed_lesson() {
    for (index, name, lesson) in all() {
        let question = lesson.question.expect("each has a subtitle");
        assert_eq!(heading(LESSONS[index].1), Some((&*question, lesson.minutes)), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn each_lesson_ends_with_terms_and_all_bold_terms_are_in_the_glossary() {
    let mut missing = Vec::new();
    for (_, name, lesson) in all().filter(|(_, name, _)| *name != EXAM) {
        let Some(LessonStep::End(end)) = lesson.beats.last() else { panic!("{name} has no End") };
        assert!(lesson.is_strict() || lesson.story().is_some(), "{name}");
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
    for (_, name, lesson) in all() {
        for step in &lesson.beats {
            if let LessonStep::Compare(compare) = step {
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
fn only_an_attempt_that_reaches_the_pass_mark_earns_the_tick() {
    for (_, name, lesson) in all().take(COURSE) {
        for answers in [Answers::Right, Answers::Wrong(0)] {
            let played = play(&lesson, Choices { answers, solution: 0 });
            assert_eq!(played.progress.is_passed(), answers == Answers::Right, "{name}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_review_asks_another_question_each_time_and_never_the_lessons_own() {
    assert_eq!(lint("review.ron", review_plan::BANK).first().map(ToString::to_string), None);
    for (_, name, lesson) in all().take(COURSE) {
        let finished = LessonProgress { finished: 1, ..LessonProgress::default() };
        let mut saved = BTreeMap::from([(name.to_owned(), finished)]);
        let asked = [100, 101].map(|today| {
            let [topic] = &review_plan::due(&saved, today)[..] else { panic!("{name}") };
            for (lesson, key) in topic.schedules() {
                saved.entry(lesson.to_owned()).or_default().reviewed(key, false, today);
            }
            assert_eq!(review_plan::due(&saved, today), [], "{name}");
            assert!(Tutor::review(review_plan::bank(), topic.question, today.into()).is_some());
            review_plan::bank().question(topic.question).map(|it| it.question.as_str())
        });
        assert_ne!(asked[0], asked[1], "{name}");
        let mut own = lesson.beats.iter().filter_map(LessonStep::asked);
        assert!(!own.any(|it| asked.contains(&Some(it.question))), "{name}");
    }
}

#[test]
fn lessons_that_were_finished_without_a_pass_mark_stay_finished() {
    let stored = Progress::read(include_str!("../../tests/stored/progress/course.json"));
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

/// Counts the requests that succeed within 400 ms, from 3 s to 12 s. An unsafe run has none.
fn goodput(scenario: Scenario, seed: u64) -> usize {
    let mut run = Session::new(scenario, seed);
    run.advance_to(Instant::ZERO + Span::secs(12), u64::MAX);
    if run.active_findings().iter().any(|it| it.is_safety()) {
        return 0;
    }
    let mut answered = BTreeMap::new();
    let records = run.newest_records().take_while(|it| it.at >= Instant::ZERO + Span::secs(3));
    let timely = records.filter(|record| match &record.what {
        EventKind::Client(ClientReport::Returned {
            call,
            outcome: Outcome::Written | Outcome::Read(_),
            ..
        }) => {
            answered.insert(call.key(), record.at);
            false
        }
        EventKind::Client(ClientReport::Called { call, .. }) => {
            answered.get(&call.key()).is_some_and(|at| at.since(record.at) <= Span::millis(400))
        }
        _ => false,
    });
    timely.count()
}

#[test]
#[ignore = "slow"]
fn the_right_design_decision_of_the_exam_does_best_in_reruns() {
    let exam = find(EXAM).expect("it is built in").expect("it is valid");
    let mut wrong = Vec::new();
    for (scene, asked) in exam.beats.iter().filter_map(|it| it.scene().zip(it.asked())) {
        let scenario = scene.begin(&exam).scenario().clone();
        let (longer, shorter) = match asked.name.trim_end_matches("-twin") {
            "design-flapping" => ("500ms..1s", "55ms..80ms"),
            "design-failover" => ("4s..5s", "150ms..300ms"),
            _ => ("500ms..1s", "100ms..150ms"),
        };
        // A Byzantine node tells whatever lie suits the protocol, and Raft has no outcome to invert.
        let has_liar = scenario.faults.iter().any(|it| matches!(it.fault, FaultSpec::Lie { .. }));
        let lie = r#", faults = [(id: "values", at: "2s", fault: Equivocate(nodes: Node("n1"), second: Node("n4")))]"#;
        let protocol = |name: &str| format!("protocol = {name}{}", if has_liar { lie } else { "" });
        let rerun = |option: &format::Choice| {
            let setting = match option.text() {
                "Spreading the nodes over three zones" => {
                    r#"topology = Spread(zones: ["a", "b", "c"])"#.into()
                }
                "Upgrading two nodes first, and checking them" => {
                    r#"versions = Staggered(old: "1.0", new: "1.1", updated: 2)"#.into()
                }
                "Adding two nodes, in different zones" => format!("nodes = {}", scenario.nodes + 2),
                "Running PBFT on the same nodes" => protocol("Pbft()"),
                "Running Raft on the same nodes" => protocol(r#"Raft(first_leader: "n1")"#),
                "Going to seven nodes" => "nodes = 7".into(),
                "Adding a checksum to each message" => {
                    "mechanisms = [Retry, Idempotency, Checksum]".into()
                }
                "Making a leader check its quorum" => "check_quorum = true".into(),
                "A longer election timeout" => format!("election_timeout = {longer}"),
                "A shorter election timeout" => format!("election_timeout = {shorter}"),
                "A retry budget" => {
                    "mechanisms = [Retry, Idempotency, Bulkhead, RetryBudget]".into()
                }
                _ => r#"faults = [(id: "failover", at: "4s", fault: CrashStop(node: Leader))]"#
                    .into(),
            };
            let mut changed = overrides::set(&scenario, &setting).expect("a valid setting");
            if changed.faults != scenario.faults {
                changed.faults.splice(..0, scenario.faults.clone());
            }
            ((1..=3).map(|seed| goodput(changed.clone(), seed)).sum::<usize>(), !option.is_right())
        };
        let results: Vec<_> = asked.options.iter().map(rerun).collect();
        println!("{}: {results:?}", asked.name);
        if results.iter().max().is_some_and(|(_, is_wrong)| *is_wrong) {
            wrong.push((asked.name, results));
        }
    }
    assert_eq!(wrong, []);
}

#[test]
#[ignore = "slow"]
fn an_exam_that_was_left_before_it_grew_still_asks_every_decision() {
    let exam = find(EXAM).expect("it is built in").expect("it is valid");
    let mut former = exam.clone();
    let end = former.beats.len() - 1;
    former.beats.drain(end - 6..end);
    let play = |tutor: &mut Tutor, run: &mut Session, decisions: usize| {
        while !tutor.is_over() && tutor.halves()[1].asked < decisions {
            _ = tutor.step(run, Input::Skip);
            tutor.step(run, Input::Next).expect("the step is done");
        }
    };
    let (mut tutor, mut run) = Tutor::begin(former, LessonProgress::default());
    play(&mut tutor, &mut run, 4);
    let (mut tutor, mut run) = Tutor::resume(exam, tutor.progress(&run));
    play(&mut tutor, &mut run, usize::MAX);
    assert_eq!(tutor.halves()[1].asked, 11);
}
