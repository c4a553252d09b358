//! A slide leads to the ordinary lab, with the slide's own cluster.

use faultlab_assets::TALKS;
use faultlab_course::talks::{Phase, TalkPosition};
use faultlab_lab::Session;
use faultlab_lab::assessment::Assessment;
use faultlab_sim::{ProcessState, Role};
use faultlab_support::share;

use super::Lecturer;
use crate::tui::incident::IncidentPlayer;
use crate::tui::lab::Lab;
use crate::tui::lab::comparison::menu_rows::Choice;
use crate::tui::screen::builtin_content;
use crate::tui::talk::{Presenter, navigate};

fn on_slide(talk: &str, slide: &str) -> Lecturer {
    let mut lecturer = Lecturer::at(builtin_content::open_talk(talk).expect("it is built in"));
    let beats = &lecturer.0.presenter().expect("a talk").talk.slides;
    let index = beats.iter().position(|beat| beat.name == slide).expect("such a slide");
    navigate::jump_to(&mut lecturer.0, TalkPosition::slide_end(index));
    lecturer
}

fn nodes(session: &Session) -> Vec<(ProcessState, Role, u64)> {
    let nodes = session.snapshot().nodes;
    nodes.iter().map(|node| (node.process_state, node.status.role, node.status.epoch)).collect()
}

#[test]
#[ignore = "slow"]
fn every_slide_opens_in_a_running_lab_and_one_key_returns() {
    for name in share(TALKS.iter().map(|(name, _)| *name)) {
        let mut lecturer = Lecturer::at(builtin_content::open_talk(name).expect("it is built in"));
        let stops: Vec<_> = lecturer.0.presenter().expect("a talk").talk.stops().collect();
        for stop in stops.into_iter().filter(|stop| stop.phase != Phase::Title) {
            navigate::jump_to(&mut lecturer.0, stop);
            let slide = lecturer.screen();
            let first = lecturer.session().clone();
            lecturer.press("F");
            let show = lecturer.0.presenter().expect("a talk");
            let shown =
                show.runs_if_several().get(show.opened_run).map_or(&first, |(_, session)| session);
            // A message that the slide holds back arrives when the clock starts.
            let is_settled = shown.waiting().is_empty();
            let before = nodes(shown);
            let place = format!("{name} {stop:?}");
            assert!(
                lecturer.0.stack.top_is::<Lab>() || lecturer.0.stack.top_is::<IncidentPlayer>(),
                "{place}"
            );
            if lecturer.session().scenario().services().is_none() {
                assert!(!is_settled || nodes(lecturer.session()) == before, "{place}");
                assert!(!lecturer.session().scenario().monitors.is_empty(), "{place}");
                assert!(lecturer.lab().run.running, "{place}");
            }
            lecturer.press("r");
            assert_eq!(lecturer.screen(), slide, "{place}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_gray_fault_on_a_slide_has_its_monitor_steps_verdict_and_defence() {
    // A digit needs no `F` before it, and the `m` that used to start the clock does no harm.
    for (talk, slide, keys) in
        [("assumptions", "raft", "F5⏎"), ("assumptions", "raft", "Fm5⏎"), ("silence", "calm", "5⏎")]
    {
        let mut lecturer = on_slide(talk, slide);
        lecturer.press(keys);
        let screens = lecturer.watch();
        for text in ["monitor", " 1. ", " 2. ", "Degraded, but safe", "health checks are real"] {
            assert!(screens.contains(text), "{talk}: no `{text}`");
        }
        lecturer.press("=⏎");
        lecturer.wait();
        lecturer.sees("the monitor raises no alarm");
        lecturer.sees("an alarm after");
    }
}

#[test]
#[ignore = "slow"]
fn the_key_that_used_to_start_the_clock_stops_it_when_pressed_again() {
    let mut lecturer = on_slide("assumptions", "raft");
    lecturer.press("Fm");
    lecturer.sees("running already");
    assert!(!lecturer.lab().is_in_manual_mode());
    lecturer.press("m");
    assert!(lecturer.lab().is_in_manual_mode());
}

#[test]
#[ignore = "slow"]
fn the_fix_plays_to_its_verdict_without_a_question() {
    // The key waits for the search, and starts it if `w` has not.
    for keys in ["wf", "f"] {
        let mut lecturer = on_slide("assumptions", "raft");
        lecturer.press("F7r");
        lecturer.watch();
        lecturer.0.toast = None;
        lecturer.sees("Compare with the nodes in three zones");
        lecturer.press(keys);
        lecturer.wait();
        assert!(!lecturer.0.stack.has_overlay(), "{keys}: {}", lecturer.screen());
        lecturer.sees("spread over three zones");
        assert!(lecturer.watch().contains("wins term 2"), "{keys}");
        lecturer.sees("Tolerated");
        lecturer.press("r");
        assert!(lecturer.0.stack.top_is::<Presenter>(), "{keys}");
    }
}

#[test]
#[ignore = "slow"]
fn outside_a_talk_the_run_before_the_fix_is_kept() {
    let mut lecturer = Lecturer::in_lab("steady");
    lecturer.press("8d");
    lecturer.skip(4_000);
    let digest = lecturer.session().digest();
    lecturer.press("wf");
    lecturer.wait();
    assert!(!lecturer.0.stack.has_overlay() && lecturer.session().commands().is_empty());
    lecturer.press("⎋");
    assert_eq!(lecturer.session().digest(), digest);
}

#[test]
#[ignore = "slow"]
fn without_a_fix_the_key_shows_the_defence_of_the_class() {
    let mut lecturer = Lecturer::in_lab("steady");
    lecturer.press("9⏎");
    lecturer.watch();
    lecturer.press("f");
    lecturer.wait();
    lecturer.sees("with a bulkhead");
}

#[test]
#[ignore = "slow"]
fn each_run_of_a_slide_can_be_opened_and_a_cluster_comes_first() {
    let mut lecturer = on_slide("taxonomy", "crash-stop");
    for (nodes, title) in [(3, "three servers"), (1, "one server"), (3, "three servers")] {
        lecturer.press("F");
        assert_eq!(lecturer.session().scenario().nodes, nodes);
        lecturer.sees(&format!("This is the run \"{title}\""));
    }
}

#[test]
#[ignore = "slow"]
fn anomaly_detection_is_offered_for_a_rare_gray_failure_and_notices_it() {
    let mut lecturer = Lecturer::in_lab("steady");
    lecturer.press("5⏎:F1.rate=20%⏎{");
    lecturer.wait();
    lecturer.sees("10%");
    lecturer.press("O");
    lecturer.skip(8_000);
    assert!(!lecturer.screen().contains("ALARM"));
    let rows = lecturer.lab().comparisons();
    let anomaly = rows.iter().find(|row| row.to_string() == "with anomaly detection");
    let Some(Choice::Run(anomaly)) = anomaly.map(|row| &row.choice) else {
        panic!("it is offered")
    };
    lecturer.lab().open_comparison(anomaly);
    lecturer.wait();
    let other = &lecturer.lab().comparison.as_ref().expect("a comparison").run.session;
    assert!(Assessment::of(other).faults[0].noticed_by_monitor().is_some());
}

#[test]
#[ignore = "slow"]
fn a_single_node_does_not_disagree_with_a_second_one() {
    let mut lecturer = on_slide("taxonomy", "error");
    lecturer.press("F");
    let mut screens = lecturer.watch();
    lecturer.press("w");
    lecturer.wait();
    screens.push_str(&lecturer.screen());
    assert!(screens.contains("n1 changed a decision"), "{}", lecturer.screen());
    assert!(!screens.to_lowercase().contains("two nodes"), "{}", lecturer.screen());
}

#[test]
#[ignore = "slow"]
fn without_a_fix_the_key_points_to_the_slides_other_run_or_to_the_what_ifs() {
    let cases = [
        ("stable-storage", "opens the slide's run \"stable storage\""),
        ("idempotency", "opens the slide's run \"retry with an idempotency key\""),
        ("facebook", "audit works"),
    ];
    for (slide, text) in cases {
        let mut lecturer = on_slide("taxonomy", slide);
        lecturer.press("Ff");
        lecturer.wait();
        lecturer.sees(text);
    }
}
