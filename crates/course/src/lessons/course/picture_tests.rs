//! Tests of what a picture reads from a run: changes, marks, the chain, heartbeats and traffic.

use std::sync::Arc;

use faultlab_lab::trace_queries::service_traffic::Flow;
use faultlab_protocols::oracles::Signal;
use faultlab_sim::{ClientReport, EventKind};

use super::claim::number;
use super::picture::{Anomaly, Scene};
use super::player::Player;
use super::read;
use crate::lessons::{LessonProgress, lint};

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
    let lesson = read("mine.ron", text).unwrap_or_else(|report| panic!("{report}"));
    Player::resume(Arc::new(lesson), LessonProgress::default())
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
        all.iter().map(|it| it.actors[0].recent_stop.is_some()).collect::<Vec<_>>(),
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

const SERVICES: &str = r#"protocol: Mesh({
    "users": (rate: "30/s", depends_on: {"api": (timeout: "300ms", attempts: 3)}),
    "api": (replicas: 2, service_time: "5ms", depends_on: {"db": (timeout: "100ms")}),
    "db": (service_time: "2ms"),
})"#;

/// Plays a lesson on `SERVICES` in which `inject cut` starts `fault`.
fn with_services(fault: &str, step: &str, moves: &str) -> Player {
    let text = lesson(SERVICES, step, &[moves]);
    player(&text.replace(r#"Partition(kind: Complete, isolate: Node("n1"))"#, fault))
}

#[test]
fn the_traffic_of_instances_adds_up_and_only_the_broken_path_fails() {
    let fault = r#"ChannelOmission(from: Node("api.2"), to: Node("db"), rate: 1.0)"#;
    for seed in 1..=3 {
        let cast = r#"cast: [Services(["users", "api.1", "api.2", "db"], [])]"#;
        let player = with_services(
            fault,
            &format!("setup: [], seed: {seed}, {cast}"),
            r#""inject cut", "run 3s""#,
        );
        let scene = &player.turn().picture().scenes[0];
        let rate = |id| number(&scene.value(id).expect(id)).expect("a rate");
        let whole = Flow::of(player.session()).expect("it has services").edges[&(0, 1)].calls;
        let sum = rate("users to api.1") + rate("users to api.2");
        assert!(whole > 20.0 && (sum - whole).abs() <= 1.0, "seed {seed}: {sum} of {whole}");
        let arrows = scene.rows.iter().flatten();
        let looks: Vec<_> = arrows
            .map(|it| (it.from, it.to[0].0, it.anomaly.is_some(), it.to[0].1.is_some()))
            .collect();
        let expected =
            [(0, 1, false, false), (0, 2, true, false), (1, 3, false, false), (2, 3, true, true)];
        assert_eq!(looks, expected, "seed {seed}");
    }
}

#[test]
fn one_request_has_the_attempts_that_its_client_reports_and_no_others() {
    let step = r#"setup: ["run 1s", "inject cut"], view: Sequence,
        cast: [Services(["users", "api"], []), OneRequest("users")]"#;
    let player = with_services(r#"CrashStop(node: Node("db"))"#, step, r#""run 3s""#);
    let rows = player.turn().picture().scenes[0].rows.clone().expect("it is a sequence");
    let (session, end) = (player.session(), rows.last().expect("it has rows").at);
    let Some(EventKind::Client(ClientReport::Abandoned { call, .. })) =
        session.record(end).map(|it| &it.what)
    else {
        panic!("the request fails: {rows:?}");
    };
    let count = |from| rows.iter().filter(|it| it.from == from && !it.to.is_empty()).count();
    assert_eq!((call.attempt, count(0), count(1)), (3, 3, 3));
    assert!(rows.iter().all(|it| !it.label.contains("late")), "every error came in time");
}

#[test]
fn only_the_messages_that_a_fault_changed_are_marked_as_forged() {
    let step = r#"setup: ["inject cut"], cast: [All([]), Messages(["order", "relay"])]"#;
    let text = lesson(
        "protocol: Generals(depth: 1), nodes: 3",
        step,
        &[r#""c1 writes k1 at n1", "wait 200ms""#],
    );
    let lie = r#"Lie(nodes: Node("n1"), kind: Opposite, to: Node("n3"))"#;
    let player = player(&text.replace(r#"Partition(kind: Complete, isolate: Node("n1"))"#, lie));
    let rows = player.turn().picture().scenes[0].rows.clone().expect("it has messages");
    let forged = rows.iter().filter(|it| it.anomaly == Some(Anomaly::Forged));
    assert_eq!(
        forged.map(|it| (it.from, it.to.clone())).collect::<Vec<_>>(),
        [(0, vec![(2, None)])]
    );
    assert_eq!(rows.len(), 4);
}

#[test]
fn the_retry_is_the_copy_that_was_sent_later_even_if_it_arrives_first() {
    let step =
        r#"setup: ["n1 times out"], cast: [Client("c1", []), Node("n1", []), Messages(["write"])]"#;
    let moves =
        [r#""c1 writes k1 at n1", "hold call c1 -> n1", "c1 times out", "deliver call c1 -> n1""#];
    let player = player(&lesson("protocol: Raft(), nodes: 1", step, &moves));
    let rows = player.turn().picture().scenes[0].rows.iter().flatten();
    assert_eq!(rows.map(|it| &*it.label).collect::<Vec<_>>(), ["write A, again", "write A"]);
}

#[test]
fn check_finds_services_protocols_and_classes_that_do_not_exist() {
    for (scenario, member, error) in [
        (SERVICES, r#"Services(["api.3"], [])"#, "`api.3`"),
        (SERVICES, r#"Services(["api"], [Role])"#, "a service has no part `Role`"),
        (SERVICES, r#"OneRequest("users")"#, "not drawn by itself"),
        (SERVICES, r#"Services(["api"], []), OneRequest("api")"#, "a group of clients"),
        (RAFT, r#"Services(["api"], [])"#, "has no services"),
        (RAFT, r#"MapOf(["USERS"])"#, "has no map"),
        (RAFT, r#"Tolerance(of: [("rift", "")], against: ["gray"])"#, "`rift`"),
        (RAFT, r#"Tolerance(of: [("raft", "")], against: ["grey"])"#, "`grey`"),
        (RAFT, "Models([])", "is empty"),
    ] {
        let found = lint("mine.ron", &lesson(scenario, &format!("cast: [{member}]"), &[""]));
        assert!(found.iter().any(|it| it.message.contains(error)), "{error}: {found:?}");
    }
}

#[test]
fn the_rates_of_a_chart_add_up_to_that_of_the_arrow() {
    let chart = r#"Chart(of: [Requests, Retries], over: "8s", top: 100)"#;
    for seed in 1..=3 {
        let step =
            format!(r#"setup: [], seed: {seed}, cast: [{chart}, Services(["users", "api"], [])]"#);
        let player =
            with_services(r#"CrashStop(node: Node("db"))"#, &step, r#""inject cut", "run 4s""#);
        let scene = &player.turn().picture().scenes[0];
        let rate = |id| number(&scene.value(id).expect(id)).expect("a rate");
        let (sum, whole) = (rate("chart.requests") + rate("chart.retries"), rate("users to api"));
        // The arrow's window is up to 100 ms shorter.
        assert!(whole > 50.0 && (sum - whole).abs() < 0.05 * whole, "seed {seed}: {sum}, {whole}");
    }
}
