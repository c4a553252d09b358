//! Checks that the exam is fair. Every choice of every decision is simulated, in each way that its
//! words can be read.

use std::collections::BTreeMap;

use faultlab_lab::scenario::build_simulation::locations_and_versions;
use faultlab_lab::scenario::{PlaceSpec, TopologySpec, overrides};
use faultlab_lab::{Scenario, Session};
use faultlab_lessons::EXAM;
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_sim::{ClientReport, EventKind, Instant, NodeLocation, Op, Outcome, Span, SpanRange};
use faultlab_support::share;

use super::format::accessors::QuestionRef;
use super::{Exercise, Input, LessonProgress, Tutor, find};

const SEEDS: [u64; 3] = [1, 2, 3];
const END: Instant = Instant(14_000_000);
/// By then, every fault that stops a store has been injected, and a failover is over.
const SETTLED: Instant = Instant(8_000_000);
const VERSIONS: [&str; 2] = ["1.0", "1.1"];

fn exam() -> Exercise {
    find(EXAM)
        .expect("it is built in")
        .expect("it is valid")
        .into_exercise()
        .expect("it is an exercise")
}

/// One way to read a choice.
struct Reading {
    name: String,
    scenario: Scenario,
}

fn with_setting(scenario: &Scenario, setting: &str) -> Reading {
    let changed = overrides::set(scenario, setting).unwrap_or_else(|error| panic!("{error}"));
    Reading { name: setting.to_owned(), scenario: changed }
}

fn with_nodes(scenario: &Scenario, nodes: Vec<NodeLocation>) -> Reading {
    let labels: Vec<String> = nodes.iter().map(|node| node.zone.clone() + &node.version).collect();
    let mut places = Vec::new();
    for NodeLocation { region, zone, rack, version } in nodes {
        places.push(PlaceSpec { region, zone, rack, version });
    }
    let mut scenario = scenario.clone();
    scenario.nodes = places.len() as u16;
    scenario.topology = TopologySpec::Places(places);
    scenario.versions = None;
    Reading { name: labels.join(" "), scenario }
}

/// Any of the three zones may be the one that gets fewer nodes.
fn spread_evenly(scenario: &Scenario) -> Vec<Reading> {
    let mut readings = Vec::new();
    for first in 0..3 {
        let mut nodes = locations_and_versions(scenario);
        for (index, node) in nodes.iter_mut().enumerate() {
            ["a", "b", "c"][(first + index) % 3].clone_into(&mut node.zone);
        }
        readings.push(with_nodes(scenario, nodes));
    }
    readings
}

/// Any two nodes may be the upgraded ones.
fn upgrade_two(scenario: &Scenario) -> Vec<Reading> {
    let mut readings = Vec::new();
    for second in 0..usize::from(scenario.nodes) {
        for first in 0..second {
            let mut nodes = locations_and_versions(scenario);
            for (index, node) in nodes.iter_mut().enumerate() {
                let is_upgraded = index == first || index == second;
                VERSIONS[usize::from(is_upgraded)].clone_into(&mut node.version);
            }
            readings.push(with_nodes(scenario, nodes));
        }
    }
    readings
}

/// The new nodes may run either version.
fn add_to_each_zone(scenario: &Scenario) -> Vec<Reading> {
    let mut readings = Vec::new();
    for version in VERSIONS {
        let mut nodes = locations_and_versions(scenario);
        let by_zone: BTreeMap<String, NodeLocation> =
            nodes.iter().map(|node| (node.zone.clone(), node.clone())).collect();
        for neighbour in by_zone.into_values() {
            nodes.push(NodeLocation { version: version.to_owned(), ..neighbour });
        }
        readings.push(with_nodes(scenario, nodes));
    }
    readings
}

/// The heartbeat may stay as it is, or follow the timeout.
fn scale_timeout(scenario: &Scenario, percent: u64) -> Vec<Reading> {
    let scale = |span: Span| Span(span.0 * percent / 100);
    let mut readings = Vec::new();
    for follows in [false, true] {
        let mut scenario = scenario.clone();
        let ProtocolSpec::Raft(raft) = &mut scenario.protocol else { panic!("it is not Raft") };
        let timeout = &raft.election_timeout.0;
        raft.election_timeout = SpanRange(scale(*timeout.start())..=scale(*timeout.end()));
        if follows {
            raft.heartbeat = scale(raft.heartbeat);
        }
        readings.push(Reading { name: format!("heartbeat follows: {follows}"), scenario });
    }
    readings
}

fn retry_budgets(scenario: &Scenario) -> Vec<Reading> {
    let budget = |percent| {
        let mechanisms = "mechanisms = [Retry, Idempotency, Bulkhead, RetryBudget]";
        with_setting(scenario, &format!("{mechanisms}, retry_budget_percent = {percent}"))
    };
    [5, 10, 20].map(budget).into()
}

/// The operator may act sooner or later, and may start the node again.
fn shut_down_leader(scenario: &Scenario) -> Vec<Reading> {
    let mut readings = Vec::new();
    for at in ["3s", "6s", "9s"] {
        for fault in ["CrashStop(node: Leader)", r#"CrashRecovery(node: Leader, down: "1s")"#] {
            let setting = format!(r#"faults = [(id: "shutdown", at: "{at}", fault: {fault})]"#);
            let mut reading = with_setting(scenario, &setting);
            reading.scenario.faults.splice(..0, scenario.faults.clone());
            readings.push(reading);
        }
    }
    readings
}

/// The faulty node keeps its role. A Byzantine one tells whatever lie suits the protocol, and a log
/// has no outcome to invert.
fn switch_protocol(scenario: &Scenario, protocol: &str) -> Vec<Reading> {
    let lies = scenario.faults.iter().any(|planned| matches!(planned.fault, FaultSpec::Lie { .. }));
    let lie = r#", faults = [(id: "values", at: "2s", fault: Equivocate(nodes: Node("n1"), second: Node("n4")))]"#;
    vec![with_setting(scenario, &format!("protocol = {protocol}{}", if lies { lie } else { "" }))]
}

/// A reworded choice fails here, until its readings have been thought through again.
fn readings(choice: &str, scenario: &Scenario) -> Vec<Reading> {
    let setting = |setting| vec![with_setting(scenario, setting)];
    match choice {
        "Spreading the nodes evenly over three zones" => spread_evenly(scenario),
        "Upgrading only two nodes to v1.1 at first" => upgrade_two(scenario),
        "Adding one node to each zone that it has" => add_to_each_zone(scenario),
        "Making a leader check its quorum" => setting("check_quorum = true"),
        "Doubling the election timeout" => scale_timeout(scenario, 200),
        "Halving the election timeout" => scale_timeout(scenario, 50),
        "Giving the clients a retry budget" => retry_budgets(scenario),
        "Shutting down the leader, to force a failover" => shut_down_leader(scenario),
        "Running PBFT on the same nodes" => switch_protocol(scenario, "Pbft()"),
        "Running Raft on the same nodes" => {
            switch_protocol(scenario, r#"Raft(first_leader: "n1")"#)
        }
        "Running the same protocol on seven nodes" => setting("nodes = 7"),
        "Adding a checksum to each message" => {
            setting("mechanisms = [Retry, Idempotency, Checksum]")
        }
        other => panic!("no reading of `{other}` is known"),
    }
}

/// Which requests count, and how soon they must succeed.
#[derive(Clone, Copy)]
struct Measure {
    from: Instant,
    only_writes: bool,
    deadline: Span,
}

/// Whether the store still serves, with the deadline of the tolerance table. Reads do not count,
/// because a blocked commit protocol still answers some.
const SERVING: Measure = Measure { from: SETTLED, only_writes: true, deadline: Span::secs(1) };

/// Returns the share of the requests that succeed on time, or 0 if the run is unsafe.
fn good_percent(scenario: &Scenario, seed: u64, measure: Measure) -> usize {
    let mut run = Session::new(scenario.clone(), seed);
    run.advance_to(END + measure.deadline, u64::MAX);
    if run.active_findings().iter().any(|finding| finding.is_safety()) {
        return 0;
    }
    let mut answered = BTreeMap::new();
    let [mut good, mut sent] = [0; 2];
    for record in run.newest_records().take_while(|record| record.at >= measure.from) {
        match &record.what {
            EventKind::Client(ClientReport::Returned {
                call,
                outcome: Outcome::Written | Outcome::Read(_),
                ..
            }) => _ = answered.insert(call.key(), record.at),
            EventKind::Client(ClientReport::Called { call, op }) if record.at <= END => {
                if measure.only_writes && !matches!(op, Op::Write { .. }) {
                    continue;
                }
                let latency = answered.get(&call.key()).map(|at| at.since(record.at));
                good += usize::from(latency.is_some_and(|took| took <= measure.deadline));
                sent += 1;
            }
            _ => {}
        }
    }
    100 * good / sent.max(1)
}

/// The share of good requests under one reading of a choice, for each seed.
#[derive(Debug)]
struct Rerun {
    #[expect(dead_code, reason = "a failing test prints it")]
    reading: String,
    is_right: bool,
    percents: [usize; SEEDS.len()],
}

fn reruns(question: QuestionRef<'_>, scenario: &Scenario, measure: Measure) -> Vec<Rerun> {
    let mut all = Vec::new();
    for choice in question.options {
        for Reading { name, scenario } in readings(choice.text(), scenario) {
            all.push(Rerun {
                reading: format!("{} ({name})", choice.text()),
                is_right: choice.is_right(),
                percents: SEEDS.map(|seed| good_percent(&scenario, seed, measure)),
            });
        }
    }
    all
}

/// The right choice must keep the store serving, and no other may.
fn unfair_rescues(question: QuestionRef<'_>, scenario: &Scenario) -> Vec<Rerun> {
    let mut reruns = reruns(question, scenario, SERVING);
    reruns.retain(|rerun| {
        let fair = if rerun.is_right { 90..=100 } else { 0..=0 };
        !rerun.percents.iter().all(|percent| fair.contains(percent))
    });
    reruns
}

/// The worst reading of the right choice must clearly beat the best reading of any other.
fn unfair_rankings(question: QuestionRef<'_>, scenario: &Scenario) -> Vec<Rerun> {
    const MARGIN: usize = 5;
    let mean = |rerun: &Rerun| rerun.percents.iter().sum::<usize>() / SEEDS.len();
    let measure =
        Measure { from: Instant::ZERO, only_writes: false, deadline: scenario.bounds.on_time };
    let reruns = reruns(question, scenario, measure);
    let right = reruns.iter().filter(|rerun| rerun.is_right).map(mean).min().expect("one is right");
    let wrong = reruns.iter().filter(|rerun| !rerun.is_right).map(mean).max().expect("one is not");
    if right >= wrong + MARGIN { Vec::new() } else { reruns }
}

#[test]
#[ignore = "slow"]
fn only_the_right_choice_works_however_the_choices_are_read() {
    let exam = exam();
    let decisions = exam.steps.iter().filter_map(|step| step.scene().zip(step.question()));
    let mut unfair = Vec::new();
    for (scene, question) in share(decisions) {
        let scenario = scene.begin(&exam).scenario().clone();
        let reruns = if question.question.ends_with("helped most?") {
            unfair_rankings(question, &scenario)
        } else {
            unfair_rescues(question, &scenario)
        };
        unfair.extend(reruns.iter().map(|rerun| format!("{}: {rerun:?}", question.name)));
    }
    assert!(unfair.is_empty(), "{}", unfair.join("\n"));
}

#[test]
#[ignore = "slow"]
fn two_nodes_in_new_zones_would_save_the_store_so_no_choice_may_allow_them() {
    let exam = exam();
    let scene = exam.question("design-zone").and_then(|question| question.scene.as_ref());
    let scenario = scene.expect("it has one").begin(&exam).scenario().clone();
    let mut nodes = locations_and_versions(&scenario);
    for zone in ["b", "c"] {
        nodes.push(NodeLocation { zone: zone.to_owned(), ..nodes[1].clone() });
    }
    assert_eq!(good_percent(&scenario, 1, SERVING), 0);
    assert_eq!(good_percent(&with_nodes(&scenario, nodes).scenario, 1, SERVING), 100);
}

#[test]
#[ignore = "slow"]
fn an_exam_that_was_left_before_it_grew_still_asks_every_decision() {
    let exam = exam();
    let mut former = exam.clone();
    let end = former.steps.len() - 1;
    former.steps.drain(end - 6..end);
    let play = |tutor: &mut Tutor, run: &mut Session, decisions: usize| {
        while !tutor.is_over() && tutor.halves().questions.asked < decisions {
            _ = tutor.step(run, Input::Skip);
            tutor.step(run, Input::Next).expect("the step is done");
        }
    };
    let (mut tutor, mut run) = Tutor::begin(former, LessonProgress::default());
    play(&mut tutor, &mut run, 4);
    let (mut tutor, mut run) = Tutor::resume(exam, tutor.progress());
    play(&mut tutor, &mut run, usize::MAX);
    assert_eq!(tutor.halves().questions.asked, 11);
}
