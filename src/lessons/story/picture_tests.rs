//! Tests of what a picture reads from a run: changes, marks, the chain and the heartbeats.

use std::sync::Arc;

use super::picture::Scene;
use super::player::Player;
use super::read;
use crate::lessons::{LessonProgress, lint};
use crate::oracles::Signal;

const RAFT: &str = "protocol: Raft(), nodes: 3";

fn lesson(scenario: &str, step: &str, moves: &[&str]) -> String {
    let beat = |it: &&str| format!(r#"Say(text: "See.", play: [{it}]),"#);
    format!(
        r#"Lesson(version: 3, title: "Mine", goal: "You can.", minutes: 9, sources: ["A book"],
        scenario: Inline(title: "A run", {scenario}),
        faults: {{"cut": Partition(kind: Complete, isolate: Node("n1"))}},
        steps: [({step}, beats: [{}])])"#,
        moves.iter().map(beat).collect::<String>()
    )
}

fn player(text: &str) -> Player {
    let story = read("mine.ron", text).unwrap_or_else(|report| panic!("{report}"));
    Player::resume(Arc::new(story), LessonProgress::default())
}

/// Returns the scene at the end of each beat.
fn scenes(step: &str, moves: &[&str]) -> Vec<Scene> {
    let mut player = player(&lesson(RAFT, step, moves));
    (0..moves.len()).map(|it| player.solved_turn(it).picture().scenes[0].clone()).collect()
}

#[test]
fn a_changed_value_shows_what_it_was_until_the_next_moves() {
    let moves = [r#""n1 times out""#, r#""crash n1""#, r#""restart n1""#, r#""n2 times out""#];
    let all = scenes("cast: [All([Role])]", &moves);
    let before = |scene: &Scene| scene.actors[0].lines[0].before.clone();
    let expected = [Some("follower"), None, Some("leader"), None];
    assert_eq!(all.iter().map(before).collect::<Vec<_>>(), expected.map(|it| it.map(String::from)));
    assert_eq!(
        all.iter().map(|it| it.actors[0].was.is_some()).collect::<Vec<_>>(),
        [false, false, true, false]
    );
}

#[test]
fn a_mark_stays_on_the_nodes_that_have_met_its_condition() {
    let cast = r#"cast: [All([Voted]), Messages(["vote"]), Mark("first", "voted = n1"), Mark("heard", "'vote'")]"#;
    let all =
        scenes(cast, &[r#""n1 times out", "drop RequestVote n1 -> n3""#, r#""n3 times out""#]);
    let marked = |label| all.iter().map(|it| it.value(label)).collect::<Option<Vec<_>>>();
    assert_eq!(marked("first").expect("it is cast"), ["n1 n2", "n1 n2"]);
    assert_eq!(marked("heard").expect("it is cast"), ["n1 n2", "n1 n2 n3"]);
}

#[test]
fn a_link_of_the_chain_needs_the_one_before_it_and_then_stays() {
    let step = r#"cast: [All([Role])],
        chain: [("a", "cut"), ("b", "n1.role = leader"), ("c", "stale leader")]"#;
    let moves = [
        r#""n1 times out""#,
        r#""inject cut""#,
        r#""n2 times out""#,
        r#""heal cut", "n2 fires heartbeat""#,
    ];
    let all = scenes(step, &moves);
    let count = |it: &Scene| it.chain.iter().flatten().flatten().count();
    assert_eq!(all.iter().map(count).collect::<Vec<_>>(), [0, 2, 3, 3]);
    let stages: Vec<_> = all.iter().map(|it| it.actors[0].lines[0].stage).collect();
    assert_eq!(stages, [None, Some(1), Some(1), None]);
}

#[test]
fn messages_can_be_chosen_by_their_ends_and_a_setup_can_leave_them_in_the_picture() {
    let arrows = |step: &str| -> Vec<(usize, usize)> {
        let rows = scenes(step, &[""]).remove(0).rows.unwrap_or_default();
        rows.iter().flat_map(|row| row.to.iter().map(|it| (row.from, it.0))).collect()
    };
    let cast = r#"cast: [All([]), Messages(["RequestVote * -> n3"])]"#;
    assert_eq!(arrows(&format!(r#"setup: ["n1 times out"], {cast}"#)), []);
    assert_eq!(arrows(&format!(r#"setup: ["show", "n1 times out"], {cast}"#)), [(0, 2)]);
    assert_eq!(
        arrows(&format!(r#"setup: ["show vote n2 -> *", "n1 times out"], {cast}"#)),
        [(1, 0)]
    );
}

#[test]
fn the_heartbeat_line_agrees_with_the_oracle_and_with_its_own_gaps() {
    let (cast, mut total) =
        (r#"cast: [Heartbeats(of: "n2", over: "30s", top: "3s", shows: [Timeout, Mistakes])]"#, 0);
    for seed in 1..=6 {
        let scenario = r#"protocol: PhiAccrual(detector: Fixed("1300ms"), monitors: ["n1"]), nodes: 2,
            network: (latency: Exponential(min: "10ms", tail: "400ms")), workload: Silent"#;
        let player = player(&lesson(
            scenario,
            &format!("setup: [], seed: {seed}, {cast}"),
            &[r#""run 30s""#],
        ));
        let line = player.turn().picture().scenes[0].timeline.clone().expect("it is cast");
        let raised = player.session().signals().filter_map(Signal::raised);
        let mistakes = raised.filter(|it| it.property == "false suspicion").count();
        let ends = line.arrivals.iter().copied().chain([line.now]);
        let starts = [line.start].into_iter().chain(line.arrivals.iter().copied());
        let long = ends.zip(starts).filter(|(end, start)| end.since(*start).0 >= 1_300_000);
        assert_eq!((line.suspicions.len(), long.count()), (mistakes, mistakes), "seed {seed}");
        total += mistakes;
    }
    assert!(total > 0);
}

#[test]
fn check_finds_what_the_seats_the_chain_and_the_marks_cannot_mean() {
    let chain =
        |error: &str| format!(r#"chain: [("a", "cut"), ("b", "{error}"), ("c", "available")]"#);
    let problems = |field: &str, member: &str| -> Vec<String> {
        let step = format!("cast: [All([Role]), {member}], {field}");
        let found = lint("mine.ron", &lesson(RAFT, &step, &[r#""n1 times out""#]));
        found.iter().map(|it| it.message.to_string()).collect()
    };
    let seats = r#"seats: ["n1 . n2", ". n3"]"#;
    assert_eq!(
        problems(&format!("{seats}, {}", chain("no leader")), r#"Mark("m", "role = leader")"#),
        [""; 0]
    );
    for (field, member, error) in [
        (r#"seats: ["n1 n2"]"#, "", "`n3` has no seat"),
        (r#"seats: ["n1 n2", "n3 n1"]"#, "", "two seats"),
        (r#"seats: ["n1 n2", "n3 c1"]"#, "", "`c1`"),
        (r#"chain: [("a", "cut")]"#, "", "1 link"),
        (&format!(r#"seats: ["n1 n2 {}n3"]"#, ". ".repeat(14)), "", "too many rows or columns"),
        (seats, &r#"Mark("m", "role = leader"),"#.repeat(3), "too many marks"),
        (&chain("no leeder"), "", "`no leeder`"),
        (&chain("n1.role = boss"), "", "can never be `boss`"),
        (&chain("n1.term = 2"), "", "no `n1.term`"),
        (seats, r#"Mark("m", "role = boss")"#, "can never be `boss`"),
        (seats, r#"Heartbeats(of: "n2", over: "9s", top: "2s", shows: [])"#, "whole picture"),
    ] {
        let found = problems(field, member);
        assert!(found.iter().any(|it| it.contains(error)), "{error}: {found:?}");
    }
}
