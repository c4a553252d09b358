//! Tests of the player and its checks, and of what every lesson of the course must meet.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_assets::LESSON_TEMPLATE;
use faultlab_lab::scenario::overrides;
use faultlab_lab::{RunCommand, Session};
use faultlab_lessons::{COURSE, GUIDED_CASE, LESSONS};
use faultlab_sim::{Address, Instant, Span};

use super::format::ChoiceTexts;
use super::format::{Beat, Choice};
use super::player::Player;
use super::retry_links::{LINKS, same_point};
use super::{Lesson, markup, read, retry, runs};
use crate::lessons::format::ExerciseStep;
use crate::lessons::progress::Answer;
use crate::lessons::{
    LessonProgress, Progress, TASKS, after_exercise, find, glossary, lint, review_plan,
};

fn built_lesson(name: &str, text: &str) -> Arc<Lesson> {
    Arc::new(read(name, text).unwrap_or_else(|report| panic!("{report}")))
}

fn course() -> Vec<Arc<Lesson>> {
    LESSONS[..COURSE].iter().map(|(name, text)| built_lesson(name, text)).collect()
}

fn template(progress: LessonProgress) -> Player {
    Player::resume(built_lesson("start.ron", LESSON_TEMPLATE), progress)
}

fn finish(player: &mut Player, knows: bool) {
    while !player.is_over {
        if let Beat::Ask { options, .. } = player.beat() {
            player.choose(options.iter().position(|it| it.is_right() == knows).expect("both"));
        }
        player.skip();
        player.next();
    }
}

#[test]
fn each_check_of_the_text_and_the_moves_can_fail() {
    assert_eq!(lint("mine.ron", LESSON_TEMPLATE).first().map(ToString::to_string), None);
    let quorum = "Say(text: \"A write needs";
    for (old, new, error) in [
        ("(n1.role = leader)", "(n1.role = follower)", "the picture has `leader`"),
        ("Make the next write wait.", &"word ".repeat(41), "41 words"),
        (quorum, &("Say(text: \"More.\"),".repeat(100) + quorum), "105 beats"),
        (quorum, &("Say(text: \"More.\"),".repeat(4) + quorum), "without a decision"),
        ("goal: \"c1.result = waiting", "goal: \"c1.result = B", "no action reaches"),
        ("goal: \"c1.result = waiting", "goal: \"n1.role = leader", "every action reaches"),
        ("\"inject cut\"", "\"inject cat\"", "`cat`"),
        ("\"crash n3\"", "\"crash n3\", \"until n1.role = follower\"", "never holds"),
        (
            quorum,
            &(format!("Say(text: \"{}\"),", "word ".repeat(25)).repeat(20) + quorum),
            "take 4 minutes",
        ),
    ] {
        assert!(LESSON_TEMPLATE.contains(old), "{old}");
        let found = lint("mine.ron", &LESSON_TEMPLATE.replacen(old, new, 1));
        assert!(found.iter().any(|it| it.message.contains(error)), "{error}: {found:?}");
    }
}

#[test]
fn a_wrong_action_plays_out_and_leaves_no_trace_on_the_next() {
    let mut player = template(LessonProgress::default());
    while !matches!(player.beat(), Beat::Try { .. }) {
        player.skip();
        player.next();
    }
    let mut direct = player.clone();
    player.choose(0);
    assert!(player.turn().frames.len() > 1 && player.reply().is_some_and(|reply| !reply.is_right));
    player.next();
    assert_eq!(player.position(), direct.position());
    player.choose(1);
    direct.choose(1);
    assert!(player.may_go_on() && player.session().digest() == direct.session().digest());
}

#[test]
fn going_back_shows_each_picture_again_and_the_first_answer_counts() {
    let (mut player, mut pictures) = (template(LessonProgress::default()), Vec::new());
    while !player.is_over {
        player.choose(1);
        pictures.push(player.turn().picture().clone());
        player.next();
    }
    while player.back() {
        assert_eq!(pictures.pop().as_ref(), Some(player.turn().picture()));
    }
    assert!(pictures.is_empty());
    finish(&mut player, true);
    assert!(!player.passes() && player.progress.finished == 1);
}

#[test]
fn a_lesson_resumes_after_its_last_decision() {
    let mut player = template(LessonProgress::default());
    player.next();
    player.choose(0);
    let again = template(player.progress.clone());
    player.next();
    assert_eq!(again.turn().picture(), player.turn().picture());
    assert_eq!(
        (again.position(), again.progress.answers),
        (player.position(), player.progress.answers)
    );
}

#[test]
#[ignore = "slow"]
fn ticks_and_review_dates_from_the_earlier_course_survive() {
    let stored = [
        include_str!("../../../../../tests/stored/progress/course.json"),
        include_str!("../../../../../tests/stored/0024192f/progress.json"),
    ];
    let (mut ticks, mut dates) = (0, 0);
    for mut saved in stored.map(|it| Progress::read(it).expect("it is valid").lessons) {
        let due = review_plan::due(&saved, u32::MAX);
        for (name, text) in &LESSONS[..COURSE] {
            let Some(kept) = saved.get_mut(*name) else { continue };
            let mut player = Player::resume(built_lesson(name, text), kept.clone());
            assert_eq!(player.progress, *kept, "{name}");
            finish(&mut player, false);
            let now = player.progress;
            assert_eq!(now.is_passed(), kept.is_passed(), "{name}");
            assert!(kept.due.iter().all(|(key, due)| now.due.get(key) == Some(due)), "{name}");
            (ticks, dates) = (ticks + usize::from(now.is_passed()), dates + kept.due.len());
            *kept = now;
        }
        let after = review_plan::due(&saved, u32::MAX);
        assert!(due.iter().all(|old| after.iter().any(|it| it.lesson == old.lesson)));
    }
    assert!(ticks > 0 && dates > 0);
}

#[test]
fn each_lesson_is_short_has_a_task_and_uses_at_most_two_protocols() {
    for it in course() {
        let protocol = |step| {
            let scenario = runs::scenario(&it, step, &super::format::Variant::default());
            std::ptr::from_ref(scenario.expect("it is valid").protocol.entry())
        };
        let protocols: BTreeSet<_> = it.steps.iter().map(protocol).collect();
        // The subject of these two is how different protocols meet the same fault.
        let compares = ["Byzantine failures", "Choosing a protocol"].contains(&&*it.title);
        assert!(it.minutes <= 10 && (compares || protocols.len() <= 2), "{}", it.title);
        assert!(it.beats().any(|it| matches!(it.1, Beat::Try { .. })), "{}", it.title);
    }
}

#[test]
fn no_term_is_introduced_twice() {
    let mut seen = BTreeSet::new();
    for term in course().iter().flat_map(|it| it.terms()) {
        assert!(seen.insert(term.to_lowercase()), "{term}");
    }
}

#[test]
fn every_exercise_is_offered_once_its_terms_are_taught() {
    let name = |term: &str| glossary::find(term).map(|it| it.name.as_str());
    let taught: Vec<Vec<&str>> =
        course().iter().map(|it| it.terms().iter().filter_map(|it| name(it)).collect()).collect();
    let mut offered = BTreeSet::new();
    for (index, course_lesson) in course().iter().enumerate() {
        let (known, later) = taught.split_at(index + 1);
        let is_early = |it: &&str| later.concat().contains(it) && !known.concat().contains(it);
        for exercise in course_lesson.exercises.iter().map(String::as_str).chain([TASKS[index]]) {
            let lesson = find(exercise)
                .expect("it is built in")
                .expect("it is valid")
                .into_exercise()
                .expect("it is an exercise");
            let Some(ExerciseStep::End(end)) = lesson.steps.last() else { panic!("{exercise}") };
            let early: Vec<_> =
                end.terms.iter().filter_map(|it| name(it)).filter(is_early).collect();
            assert!(early.is_empty(), "{exercise} after {}: {early:?}", course_lesson.title);
            let next = after_exercise(exercise).expect("the course goes on");
            let following = LESSONS[..COURSE].get(index + 1).map_or(GUIDED_CASE, |it| it.0);
            assert!(
                next == following || course_lesson.exercises.iter().any(|it| it == next),
                "{next}"
            );
            offered.insert(exercise.to_owned());
        }
    }
    assert_eq!(offered.len(), LESSONS.len() - COURSE - 2, "all but the exam and its rehearsal");
}

#[test]
fn always_choosing_one_position_passes_no_lesson() {
    for it in course() {
        let right = |beat: &Beat| match beat {
            Beat::Ask { options, .. } if beat.is_scored() => {
                Some((options.iter().position(Choice::is_right)?, options.len()))
            }
            _ => None,
        };
        let answers: Vec<_> = it.beats().filter_map(|(_, beat)| right(beat)).collect();
        for position in 0..4 {
            // With too few options for that position, the guesser takes the last.
            let right = answers.iter().filter(|(right, count)| *right == position.min(count - 1));
            assert!(right.count() < it.pass_mark(), "{}: position {position}", it.title);
        }
    }
}

/// Three questions that count, of which the first option is always right, and a prediction.
const QUIZ: &str = r#"Lesson(version: 3, title: "Quiz", goal: "You can.", minutes: 9, sources: ["A book"],
    scenario: Inline(title: "Three nodes", protocol: Raft(), nodes: 3),
    steps: [(cast: [All([Role])], beats: [
        Ask(name: "a", text: "A?", options: [Right("Yes", "So."), Wrong("No", "Not so.")]),
        Ask(name: "guess", text: "Guess?", play: ["n1 times out"],
            options: [Right("Yes", "So."), Wrong("No", "Not so.")]),
        Ask(name: "b", text: "B?", options: [Right("Yes", "So."), Wrong("No", "Not so.")]),
        Say(text: "More."),
        Ask(name: "c", text: "C?", options: [Right("Yes", "So."), Wrong("No", "Not so.")]),
    ])])"#;

#[test]
fn a_retry_asks_only_the_missed_questions_and_counts_as_an_attempt() {
    // Returns the questions that it answered.
    let answer = |player: &mut Player, wrong: &[&str]| {
        let mut asked = Vec::new();
        while !player.is_over {
            let text = player.beat().text();
            asked.extend(player.is_open().then(|| text.clone()));
            player.choose(wrong.contains(&&*text).into());
            player.next();
        }
        asked
    };
    let mut player = Player::resume(built_lesson("quiz.ron", QUIZ), LessonProgress::default());
    answer(&mut player, &["Guess?", "B?", "C?"]);
    let missed: Vec<_> =
        player.missed().iter().map(|missed| (missed.beat.text(), missed.choice)).collect();
    assert_eq!(missed, [("B?".to_owned(), Some(1)), ("C?".to_owned(), Some(1))]);

    let failed = player.progress.clone();
    player.retry_missed();
    assert_eq!(player.turn().picture().values("n1.role").next(), Some(Some("leader".to_owned())));
    // Someone who leaves half-way must not come back to a lesson with gaps in its answers.
    player.clone().choose(0);
    assert_eq!(player.progress, failed);
    assert_eq!(answer(&mut player, &["B?", "C?"]), ["B?", "C?"]);
    assert!(!player.progress.is_passed() && player.progress.finished == 2);

    player.retry_missed();
    assert_eq!(answer(&mut player, &[]), ["B?", "C?"]);
    assert!(player.passes() && player.progress.is_passed() && player.progress.finished == 3);
    assert!(!player.progress.answers["beat:c"].right, "the first answer still leads to a review");
}

fn questions() -> Vec<Vec<Choice>> {
    let options = |(_, beat): (_, &Beat)| match beat {
        Beat::Ask { options, .. } => Some(options.clone()),
        _ => None,
    };
    course().iter().flat_map(|it| it.beats().filter_map(options).collect::<Vec<_>>()).collect()
}

#[test]
fn most_right_answers_point_at_their_evidence_in_the_picture() {
    let all = questions();
    let points = |it: &&Choice| it.is_right() && it.texts().reply.contains("](");
    let count = all.iter().flatten().filter(points).count();
    println!("{count} of {}", all.len());
    assert!(2 * count >= all.len());
}

#[test]
fn no_rule_about_the_options_alone_predicts_the_answer() {
    assert_no_rule_predicts(&questions());
}

#[test]
#[ignore = "slow"]
fn no_rule_about_the_actions_alone_solves_the_tasks() {
    let mut tasks = Vec::new();
    for course_lesson in course() {
        Player::visit_all(course_lesson, &mut |open, outcomes| {
            let Beat::Try { actions, .. } = open.beat() else { return };
            let choices = actions.iter().zip(outcomes).map(|(action, played)| {
                let kind =
                    if played.turn().chosen[0].is_right { Choice::Right } else { Choice::Wrong };
                kind(action.text.clone(), String::new())
            });
            tasks.push(choices.collect());
        });
    }
    assert_no_rule_predicts(&tasks);
}

#[test]
#[ignore = "slow"]
fn each_lesson_has_five_retry_questions_that_no_rule_predicts() {
    let (mut all, mut repeats) = (Vec::new(), Vec::new());
    let course = course();
    for (((name, _), course_lesson), knows) in
        LESSONS.iter().zip(&course).flat_map(|it| [(it, false), (it, true)])
    {
        let mut lesson = template(LessonProgress::default());
        finish(&mut lesson, knows);
        let mut texts: BTreeSet<String> = course_lesson.beats().map(|it| it.1.text()).collect();
        for _ in 0..5 {
            let question = retry::next_question(name, &lesson).expect(name);
            let Beat::Ask { options, .. } = question.beat() else { panic!("{name}") };
            repeats.extend((!texts.insert(question.beat().text())).then_some(*name));
            all.push(options.clone());
            lesson.record_retry(false);
        }
    }
    assert_eq!(repeats, [""; 0]);
    assert_no_rule_predicts(&all);
}

/// Returns a player in whose attempt only these questions were missed.
fn having_missed(course_lesson: &Arc<Lesson>, missed: &[&Beat]) -> Player {
    let mut progress = LessonProgress::default();
    for (_, beat) in course_lesson.beats().filter(|(_, beat)| beat.is_scored()) {
        let answer = Answer { right: !missed.contains(&beat), ..Answer::default() };
        progress.record_answer(1, &beat.key().expect("it is a question"), &answer);
    }
    Player::resume(course_lesson.clone(), progress)
}

#[test]
#[ignore = "slow"]
fn a_retry_starts_with_the_point_that_was_missed() {
    let mut scored = 0;
    for ((name, _), course_lesson) in LESSONS.iter().zip(course()) {
        for (_, beat) in course_lesson.beats().filter(|(_, beat)| beat.is_scored()) {
            let linked = same_point(name, beat);
            assert!(!linked.is_empty(), "{name} has no link for {}", beat.text());
            let mut lesson = having_missed(&course_lesson, &[beat]);
            for expected in linked {
                let question = retry::next_question(name, &lesson).expect(name);
                let Beat::Ask { name: asked, .. } = question.beat() else { panic!("{name}") };
                assert_eq!(asked, expected, "{name}: is it in the bank, and are its terms taught?");
                lesson.record_retry(false);
            }
            scored += 1;
        }
    }
    assert_eq!(scored, LINKS.len(), "a link names no scored question");
}

#[test]
fn a_retry_asks_about_each_missed_point_before_it_returns_to_one() {
    let (name, text) = LESSONS[5];
    let course_lesson = built_lesson(name, text);
    let scored = course_lesson.beats().map(|(_, beat)| beat).filter(|beat| beat.is_scored());
    let missed: Vec<&Beat> = scored.skip(1).collect();
    let questions = retry::questions(name, &having_missed(&course_lesson, &missed));
    let names: Vec<&str> = questions.into_iter().map(ExerciseStep::name).collect();
    assert_eq!(names[..4], ["06-tcp", "06-between", "06-count", "06-name-the-class"]);
    assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len());
}

#[test]
fn every_reply_teaches_the_change_that_undoes_itself() {
    let (name, text) = LESSONS[COURSE - 1];
    let course_lesson = built_lesson(name, text);
    let asks = |beat: &&Beat| beat.key().is_some_and(|key| key == "beat:prevent");
    let beat = course_lesson.beats().map(|(_, beat)| beat).find(asks).expect("the lesson asks it");
    for ChoiceTexts { label: choice, reply } in beat.choices() {
        assert!(reply.contains("undo a change by themselves"), "{choice}");
    }
}

#[test]
fn all_options_of_a_question_give_a_reason_or_none_does() {
    let has_reason = |it: &Choice| {
        let text = it.texts().label;
        ["Yes, ", "No, ", ", as ", ", by ", ", so ", "because", "until"]
            .iter()
            .any(|it| text.contains(it))
    };
    for options in questions() {
        assert!(options.iter().all(has_reason) || !options.iter().any(has_reason), "{options:?}");
    }
}

#[test]
fn fewer_than_a_tenth_of_all_answer_sheets_pass_a_lesson() {
    for course_lesson in course() {
        let mut scores = vec![0];
        for (_, beat) in course_lesson.beats().filter(|it| it.1.is_scored()) {
            let Beat::Ask { options, .. } = beat else { continue };
            let extended = |score| options.iter().map(move |it| score + usize::from(it.is_right()));
            scores = scores.into_iter().flat_map(extended).collect();
        }
        let passes = scores.iter().filter(|it| **it >= course_lesson.pass_mark()).count();
        println!("{}: {passes} of {}", course_lesson.title, scores.len());
        assert!(passes > 0 && 10 * passes < scores.len(), "{}", course_lesson.title);
    }
}

#[test]
fn cards_keep_their_seats_within_a_run() {
    // As shares of the grid, because a step may leave out a row or a column.
    let place = |step: &super::format::Step, id: &str| {
        let (x, y) = step.seat(id)?;
        let last =
            [step.seats[0].split_whitespace().count(), step.seats.len()].map(|it| it.max(2) - 1);
        Some((100 * usize::from(x) / last[0], 100 * usize::from(y) / last[1]))
    };
    for course_lesson in course() {
        for run in course_lesson.steps.chunk_by(|_, next| next.setup.is_none()) {
            for id in run.iter().flat_map(|it| &it.seats).flat_map(|it| it.split_whitespace()) {
                let places: BTreeSet<_> = run.iter().filter_map(|it| place(it, id)).collect();
                assert!(id == "." || places.len() == 1, "{}: {id}", course_lesson.title);
            }
        }
    }
}

fn assert_no_rule_predicts(all: &[Vec<Choice>]) {
    const GLOOM: &str = "no not none nobody nothing never cannot neither fail fails failed failure \
        lost stale wrong error unknown waiting stops abort aborts twice suspects amnesia";
    fn count(text: &str, wanted: &str) -> usize {
        let words = text.split(|it: char| !it.is_alphanumeric());
        words.filter(|word| wanted.split(' ').any(|it| it.eq_ignore_ascii_case(word))).count()
    }
    type Rule = fn(usize, &str) -> usize;
    let rules: [(&str, Rule); 7] = [
        ("a reason", |_, text| count(text, "because as so since")),
        ("the gloomiest", |_, text| count(text, GLOOM)),
        ("the brightest", |_, text| 99 - count(text, GLOOM)),
        ("the longest", |_, text| text.len()),
        ("the shortest", |_, text| 999 - text.len()),
        ("the first", |index, _| 9 - index),
        ("the last", |index, _| index),
    ];
    let mean =
        |score: &dyn Fn(&Vec<Choice>) -> f64| all.iter().map(score).sum::<f64>() / all.len() as f64;
    let chance = mean(&|it| 1.0 / it.len() as f64);
    for (name, rule) in rules {
        // A tie is broken at random.
        let score = mean(&|options| {
            let marks = options
                .iter()
                .enumerate()
                .map(|(k, it)| (rule(k, &markup::plain(it.texts().label)), it));
            let best = marks.clone().map(|it| it.0).max();
            let picked: Vec<_> = marks.filter(|it| Some(it.0) == best).collect();
            picked.iter().filter(|it| it.1.is_right()).count() as f64 / picked.len() as f64
        });
        println!("{name}: {score:.2}, by chance {chance:.2}");
        assert!((score - chance).abs() < 0.12, "{name}: {score:.2}, by chance {chance:.2}");
    }
}

#[test]
fn a_claim_with_a_tables_former_letter_passes_with_a_warning() {
    let lesson = |lock: &str| {
        format!(
            r#"Lesson(version: 3, title: "Locks", goal: "You can read a lock.", minutes: 1,
            sources: ["M. Yin et al.: HotStuff"],
            scenario: Inline(title: "Four nodes", protocol: HotStuff(), nodes: 4),
            steps: [(cast: [All([Column("lock")])], beats: [
                Say(text: "It is [locked](n2.lock = {lock}).",
                    play: ["c1 writes k1 at n1", "until n2.lock = {lock}"]),
            ])])"#
        )
    };
    for (lock, is_true, warnings) in [("b1", true, 0), ("A", true, 1), ("B", false, 0)] {
        let course_lesson = built_lesson("mine.ron", &lesson(lock));
        assert_eq!(course_lesson.lint().is_empty(), is_true, "{lock}: {:?}", course_lesson.lint());
        assert_eq!(super::usage::Usage::of(course_lesson).warnings().len(), warnings, "{lock}");
    }
}

/// Lesson 12 works this limit out, and shows no run of it.
#[test]
#[ignore = "slow"]
fn the_shop_recovers_with_two_attempts_and_not_with_three() {
    let lesson = &course()[11];
    let queue = |attempts: u32, seed| {
        let setting = format!("users.shop.attempts = {attempts}");
        let scenario = overrides::set(lesson.scenario.scenario(), &setting).expect("it is valid");
        let (mut run, fault) = (Session::new(scenario, seed), lesson.faults["sale"].clone());
        run.apply(RunCommand::Inject { fault, heal_after: Some(Span::secs(2)) });
        run.advance_to(Instant::ZERO + Span::secs(60), u64::MAX);
        run.utilisation(Address::Node(1)).expect("it is the shop").queue.0
    };
    for seed in 1..=3 {
        let [two, three] = [2, 3].map(|attempts| queue(attempts, seed));
        assert!(two < 10 && three > 150, "seed {seed}: {two} and {three}");
    }
}

#[test]
fn a_resumed_lesson_goes_back_through_the_pictures_that_it_has_skipped() {
    let mut played = template(LessonProgress::default());
    while played.turn().place.step == 0 {
        played.skip();
        played.next();
    }
    let mut resumed = template(played.progress.clone());
    loop {
        assert_eq!(resumed.position(), played.position());
        assert_eq!(resumed.turn().chosen, played.turn().chosen);
        assert_eq!(resumed.session().digest(), played.session().digest());
        assert_eq!(resumed.turn().picture().describe(), played.turn().picture().describe());
        let has_earlier = played.back();
        assert_eq!(resumed.back(), has_earlier);
        if !has_earlier {
            break;
        }
    }
    assert_eq!(resumed.progress, played.progress);
}
