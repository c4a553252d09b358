//! One run in the hand: read it, play it, break it, go back, branch.

use faultlab::faults::{Cut, FaultSpec, Target};
use faultlab::lab::scenario::{Expectation, Mechanism, PlannedFault, TopologySpec};
use faultlab::lab::{
    Act, Happening, Kind, Origin, Scenario, Seek, Session, Stage, read_scenario, read_text,
};
use faultlab::oracles::{Grade, Signal, State};
use faultlab::protocols::ProtocolSpec;
use faultlab::protocols::raft::RaftSpec;
use faultlab::sim::{Address, FaultId, Instant, Life, Span, What};

/// Five Raft nodes whose leader is cut off for three seconds.
pub const CUT_OFF: &str = r#"
// The leader goes on believing.
Scenario(
    title: "The leader is cut off for three seconds",
    protocol: Raft(election_timeout: "150ms..300ms", heartbeat: "50ms"),
    nodes: 5,
    topology: Spread(zones: ["a", "b", "c"]),
    network: (latency: Uniform("1ms..10ms"), loss: 0.01),
    workload: Register(clients: 3, rate_per_second: 50, keys: 4),
    mechanisms: [Retry, Idempotency],
    faults: [
        (id: "cut", at: "5s", until: "8s", fault: Partition(kind: Complete, isolate: Leader)),
    ],
    expect: [Held("election safety"), Held("linearizable"), Deviation("two leaders")],
    until: "12s",
)
"#;

/// Returns who leads in the newest term, of those that run.
pub fn leader(session: &Session) -> Option<Address> {
    let scene = session.scene();
    let leads = scene.nodes.iter().filter(|node| node.glance.role.leads());
    let leads = leads.filter(|node| node.life == Life::Up);
    leads.max_by_key(|node| node.glance.epoch).map(|node| node.address)
}

fn steady() -> Session {
    let mut scenario = Scenario::plain("Five nodes", ProtocolSpec::Raft(RaftSpec::default()), 5);
    scenario.topology = TopologySpec::Spread { zones: vec!["a".to_owned(), "b".to_owned()] };
    scenario.mechanisms = vec![Mechanism::Retry, Mechanism::Idempotency];
    scenario.check().expect("nothing is wrong with it");
    let mut session = Session::new(scenario, 3);
    assert!(session.advance_to(Instant(3_000_000), 1_000_000));
    session
}

#[test]
fn a_scenario_is_read_from_text_and_plays_as_it_says() {
    let scenario = read_scenario("cut-off.ron", CUT_OFF).expect("it is a scenario");
    assert_eq!((scenario.nodes, scenario.until), (5, Span::secs(12)));
    assert_eq!(read_scenario("again", &scenario.to_ron()).as_ref(), Ok(&scenario));
    assert_eq!(scenario.bound().down, 2);
    let until = Instant(scenario.until.0);
    let mut session = Session::new(scenario, 1);
    assert!(session.advance_to(until, 10_000_000));
    let verdicts = session.verdicts();
    for expectation in &session.scenario().expect {
        assert!(expectation.is_met(&verdicts), "{expectation:?}");
    }
    let two = verdicts.iter().find(|verdict| verdict.property == "two leaders");
    let two = two.expect("Raft is judged by it");
    assert_eq!((two.state, two.grade), (State::Violated, Grade::Deviation));
    assert!(two.at.is_some_and(|at| at > Instant(5_000_000)));
    let (cut, stage) = session.faults().remove(0);
    assert_eq!((cut.id, cut.origin), (FaultId(1), Origin::Scenario("cut".to_owned())));
    assert_eq!((stage, stage.word()), (Stage::Healed, "healed"));
}

#[test]
fn what_is_wrong_with_a_scenario_is_said_with_its_place() {
    let text = CUT_OFF.replace("nodes: 5", "nodes: 0");
    let report = read_scenario("mine.ron", &text).expect_err("no cluster has no node");
    assert_eq!((&*report.file, report.line, report.column), ("mine.ron", 6, 12));
    assert!(!report.expected.is_empty() && report.to_string().contains("mine.ron:6:12"));
    let text = CUT_OFF.replace("protocol:", "protocoll:");
    let report = read_scenario("mine.ron", &text).expect_err("there is no such field");
    assert_eq!((&*report.found, report.line), ("protocoll", 5));
    assert_eq!(read_text("mine.ron", CUT_OFF.as_bytes()), Ok(CUT_OFF));
}

#[test]
fn a_leader_that_stops_has_a_successor() {
    let mut session = steady();
    let first = leader(&session).expect("somebody leads after three seconds");
    let fault = FaultSpec::CrashStop { node: Target::Leader };
    let id = session.make(Act::Inject { fault, heal_after: None }).expect("it is injected");
    assert_eq!(session.struck(id), Some(&[first][..]));
    session.advance_to(session.clock() + Span::secs(3), 1_000_000);
    let second = leader(&session).expect("somebody leads again");
    assert_ne!(first, second);
    let down = session.inspect(first, 4).expect("it is a node").node;
    assert_eq!((down.life, down.faults), (Life::Down, vec![id]));
    session.make(Act::Heal(id));
    session.advance_to(session.clock() + Span::secs(1), 1_000_000);
    assert_eq!(session.inspect(first, 4).expect("it is a node").node.life, Life::Up);
    assert_eq!(session.acts().len(), 2);
    let led = session.milestones().filter(|milestone| milestone.kind() == Kind::Election);
    let led: Vec<Address> = led
        .filter_map(|milestone| match milestone.what {
            Happening::Leads { who, .. } => Some(who),
            _ => None,
        })
        .collect();
    assert!(led.contains(&first) && led.contains(&second), "{led:?}");
}

#[test]
fn the_past_is_as_it_was_and_another_future_can_begin_there() {
    let mut session = steady();
    let (digest, end) = (session.digest(), session.frontier());
    let first = leader(&session);
    assert!(session.back() && session.in_past());
    assert!(session.seek(Seek::Time(Instant(1_000_000))));
    assert_eq!(session.clock(), Instant(1_000_000));
    assert!(session.seek(Seek::Next(None)) || session.seek(Seek::End));
    session.seek(Seek::End);
    assert_eq!((session.digest(), session.position(), leader(&session)), (digest, end, first));

    session.seek(Seek::Time(Instant(2_000_000)));
    let fault = FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader };
    session.make(Act::Inject { fault, heal_after: Some(Span::secs(1)) });
    session.advance_to(Instant(6_000_000), 1_000_000);
    assert_eq!(session.branches().len(), 1);
    assert_ne!(session.branch(), "main");
    assert_eq!(session.faults()[0].1, Stage::Healed);
    session.switch_branch(0);
    assert_eq!((session.branch(), session.digest()), ("main", digest));
    assert!(session.faults().is_empty());
}

#[test]
fn a_switch_is_turned_by_its_name() {
    let mut session = steady();
    session.make(Act::Set { switch: "pre_vote".to_owned(), on: true });
    let scene = session.scene();
    assert!(scene.switches.contains(&("pre_vote", true)), "{:?}", scene.switches);
    let newest =
        session.newest_records().find(|record| matches!(record.what, What::Switched { .. }));
    let newest = newest.expect("it is on record");
    assert_eq!(session.record(newest.id), Some(newest));
}

#[test]
fn oracles_say_when_something_went_wrong_and_when_it_was_right_again() {
    let mut scenario =
        Scenario::plain("Nobody is left", ProtocolSpec::Raft(RaftSpec::default()), 3);
    let nodes = (1..=2).map(Address::Node).collect();
    scenario.faults.push(PlannedFault {
        id: "most".to_owned(),
        at: Span::secs(2),
        until: Some(Span::secs(8)),
        fault: FaultSpec::CrashStop { node: Target::Nodes(nodes) },
    });
    scenario.expect.push(Expectation::Violated("available".to_owned()));
    let mut session = Session::new(scenario, 1);
    session.advance_to(Instant(7_900_000), 1_000_000);
    let no_leader = |session: &Session| {
        session.standing().iter().any(|finding| finding.property == "no leader")
    };
    assert!(no_leader(&session), "{:?}", session.standing());
    assert!(session.scenario().expect[0].is_met(&session.verdicts()));
    session.advance_to(Instant(12_000_000), 1_000_000);
    assert!(!no_leader(&session));
    let mut signals = session.signals().filter(|signal| signal.property() == "no leader");
    assert!(signals.any(|signal| matches!(signal, Signal::Cleared { .. })));
}
