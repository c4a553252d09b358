//! Lessons: read, linted, played by a program, and taken up where they were left.

use faultlab::faults::{FaultSpec, Target};
use faultlab::lab::Act;
use faultlab::lessons::play::Answers;
use faultlab::lessons::{
    Choices, Input, LESSONS, LessonProgress, Progress, Tutor, find, lint, play, read_lesson,
};

/// A lesson as a teacher may have written it.
pub const LESSON: &str = r#"Lesson(
    title: "A follower stops",
    goal: "You know what a follower that stops costs.",
    minutes: 2,
    sources: ["D. Ongaro, J. Ousterhout, 2014"],
    scenario: Inline(
        title: "Three nodes",
        protocol: Raft(),
        nodes: 3,
        workload: Register(clients: 2, rate_per_second: 20, keys: 4),
        until: "30s",
    ),
    seed: 5,
    beats: [
        Watch(name: "begin", text: "Let it begin.", until: Leads(Anybody), limit: "5s"),
        Predict(
            name: "guess",
            question: "A follower stops. What do clients see?",
            options: [
                Right(text: "Nothing", reply: "So it was."),
                Wrong(
                    text: "No answers",
                    misconception: "every node is needed",
                    reply: "They came all the same.",
                    refuted_by: After("stopped", Answered(what: Write)),
                ),
            ],
        ),
        Do(
            name: "stopped",
            task: "Stop a follower.",
            goal: Life(who: Follower, is: Down),
            hints: ["Crash-stop is key 1."],
            solutions: [
                [Inject(CrashStop(node: Node("n3")))],
                [Wait("1s"), Inject(CrashStop(node: Node("n2")))],
            ],
        ),
        Watch(
            name: "went-on", text: "Look at the clients.", until: Answered(times: 9), limit: "5s",
        ),
        Explain(name: "why", compares: "guess", text: "A majority was left."),
    ],
)"#;

#[test]
fn a_lesson_of_ones_own_is_read_and_played_to_its_end() {
    let lesson = read_lesson("mine.ron", LESSON).expect("it is a lesson");
    assert_eq!((lesson.title.as_str(), lesson.beats.len()), ("A follower stops", 5));
    for answers in [Answers::Right, Answers::Wrong(0), Answers::Skipped] {
        let transcript = play(&lesson, Choices { answers, solution: 0 });
        assert!(transcript.over, "{answers:?}: {:?}", transcript.troubles);
        assert!(transcript.plain().contains("A majority was left."));
        assert_eq!(transcript.progress.answers["guess"].right, answers == Answers::Right);
    }
    let reports = lint("mine.ron", &LESSON.replace("Life(who: Follower", "Life(who: Node(\"n9\")"));
    assert!(reports.iter().any(|report| report.line > 30 && report.to_string().contains("n9")));
}

#[test]
fn a_lesson_is_led_through_step_by_step_and_taken_up_later() {
    let lesson = read_lesson("mine.ron", LESSON).expect("it is a lesson");
    let (mut tutor, mut run) = Tutor::begin(lesson.clone(), LessonProgress::default());
    tutor.step(&mut run, Input::Skip).expect("the watch goes to its end");
    tutor.step(&mut run, Input::Next).expect("somebody leads");
    let stop =
        Act::Inject { fault: FaultSpec::CrashStop { node: Target::Leader }, heal_after: None };
    assert!(tutor.make(&mut run, stop).is_err(), "first one predicts");
    tutor.step(&mut run, Input::Digit(2)).expect("an answer");
    tutor.step(&mut run, Input::Digit(3)).expect("how sure");
    assert_eq!((tutor.at(), tutor.screen(&run).kind), (2, "do"));

    let mut progress = Progress::default();
    progress.lessons.insert("mine".to_owned(), tutor.progress(&run));
    let mut read = Progress::read(&progress.write()).expect("it was just written");
    let kept = read.lessons.remove("mine").expect("it was put in");
    assert_eq!(kept.answers["guess"].misconception.as_deref(), Some("every node is needed"));
    let (mut again, mut run) = Tutor::resume(lesson, kept);
    assert_eq!(again.at(), 2);
    again.step(&mut run, Input::Skip).expect("it is shown how");
    assert!(again.is_closed() && !again.is_missed());
}

#[test]
fn the_first_lesson_keeps_its_name() {
    assert_eq!(LESSONS[0].0, "fault-error-failure");
    let lesson = find("fault-error-failure").expect("it is listed").expect("it is a lesson");
    assert!(play(&lesson, Choices { answers: Answers::Right, solution: 0 }).over);
    assert!(find("nothing").is_none());
}
