//! Tests of side-by-side runs: synchronised clocks, the common prefix and the point of divergence.

#![allow(clippy::unwrap_used)]

use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use faultlab::testing::input::command::Command;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_analysis::causes::RunVariant;
use faultlab_lab::scenario::builtin;
use faultlab_lab::session::lockstep_comparison::ComparisonRun;
use faultlab_lab::{Change, RunCommand, Seek, Session, read_scenario};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, EventId, FaultId, Instant, Span};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

fn opened(name: &str, seed: u64) -> Session {
    let text = builtin::find(name).unwrap();
    Session::new(read_scenario(name, text).unwrap(), seed)
}

fn at(millis: u64) -> Instant {
    Instant(millis * 1_000)
}

fn inject(session: &mut Session, fault: FaultSpec) -> FaultId {
    session.apply(RunCommand::Inject { fault, heal_after: None }).unwrap()
}

fn beside(session: &Session, otherwise: &RunVariant) -> ComparisonRun {
    let mut comparison = otherwise.begin(session).unwrap();
    while !comparison.follow(session, 1_000) {}
    comparison
}

#[test]
fn crash_and_pause_are_indistinguishable_until_the_node_resumes() {
    let mut stopped = opened("leader-crash", 10);
    stopped.advance_to(at(2_000), u64::MAX);
    let leader = Address::Node(1);
    let mut frozen = stopped.clone();
    inject(&mut stopped, FaultSpec::CrashStop { node: Target::Node(leader) });
    let pause = FaultSpec::Pause { node: Target::Node(leader), lasts: Some(Span::secs(2)) };
    inject(&mut frozen, pause);
    let mut comparison = ComparisonRun::new(frozen, vec![leader], at(2_000));
    stopped.advance_to(at(3_900), u64::MAX);
    while !comparison.follow(&stopped, 100) {}
    assert_eq!(comparison.shared.divergence, None);
    let events = comparison.shared.events;
    assert!(events > 100, "{events}");
    stopped.advance_to(at(4_500), u64::MAX);
    while !comparison.follow(&stopped, 100) {}
    let parting = comparison.shared.divergence.unwrap();
    assert!(parting.at >= at(4_000) && parting.at < at(4_100), "{}", parting.at);
    assert!(comparison.shared.events >= events);
}

#[test]
fn run_without_a_fault_is_identical_until_its_injection() {
    let mut run = opened("steady", 3);
    run.advance_to(at(1_500), u64::MAX);
    let fault = inject(&mut run, FaultSpec::CrashStop { node: Target::Leader });
    run.advance_to(at(4_000), u64::MAX);
    let offered = RunVariant::all(&run, &[]);
    assert!(matches!(&offered[0], RunVariant::Without(id, did) if *id == fault && !did.is_empty()));
    let comparison = beside(&run, &offered[0]);
    assert!(comparison.session.faults().is_empty());
    assert!(comparison.shared.divergence.is_some_and(|parting| parting.at >= at(1_500)));
    // Rewind both runs to before the fault, where they must be identical.
    let (mut here, mut there) = (run, comparison.session);
    here.seek(Seek::Time(at(1_400)));
    there.seek(Seek::Time(at(1_400)));
    assert_eq!(here.digest(), there.digest());
}

#[test]
fn later_fault_keeps_its_target_if_the_leader_differs() {
    let mut run = opened("steady", 3);
    run.advance_to(at(1_500), u64::MAX);
    let first = inject(&mut run, FaultSpec::CrashStop { node: Target::Leader });
    run.advance_to(at(3_000), u64::MAX);
    let second = inject(&mut run, FaultSpec::CrashStop { node: Target::Leader });
    run.advance_to(at(3_500), u64::MAX);
    let targets = run.targets_of(second).unwrap().to_vec();
    assert_ne!(run.targets_of(first).unwrap(), targets);
    let comparison = beside(&run, &RunVariant::Without(first, String::new()));
    assert_eq!(comparison.session.targets_of(second), Some(&targets[..]));
    assert_eq!(comparison.session.targets_of(first), None);
}

#[test]
#[ignore = "slow"]
fn comparison_run_follows_seeks() {
    let mut run = opened("leader-crash", 1);
    run.advance_to(at(6_000), u64::MAX);
    let change = Change::Switch { switch: "check_quorum", on: true };
    let mut comparison = beside(&run, &RunVariant::With(change));
    for to in [at(2_000), at(5_500), at(1_000)] {
        run.seek(Seek::Time(to));
        while !comparison.follow(&run, 10) {}
        assert_eq!(comparison.session.clock(), run.clock());
    }
}

#[test]
#[ignore = "slow"]
fn divergence_is_found_after_old_records_are_evicted() {
    let mut run = opened("mesh-steady", 1);
    run.advance_to(at(1_000), u64::MAX);
    let fault = inject(&mut run, FaultSpec::CrashStop { node: Target::Node(Address::Node(1)) });
    while run.memory_begins() == EventId(0) {
        run.advance_to(run.clock() + Span::secs(20), u64::MAX);
    }
    let comparison = beside(&run, &RunVariant::Without(fault, String::new()));
    let parting = comparison.shared.divergence.unwrap();
    assert!((at(1_000)..at(3_000)).contains(&parting.at), "{}", parting.at);
}

#[test]
#[ignore = "slow"]
fn another_protocol_gets_the_same_faults() {
    let mut run = opened("leader-crash", 1);
    run.advance_to(at(7_000), u64::MAX);
    let offered = RunVariant::all(&run, &[]);
    let pbft = RunVariant::With(Change::Algorithm("pbft"));
    assert!(offered.contains(&pbft));
    let comparison = beside(&run, &pbft);
    assert_eq!(comparison.session.scenario().protocol.entry().name, "pbft");
    assert_eq!(comparison.session.faults().len(), run.faults().len());
}

#[test]
#[ignore = "slow"]
fn scenario_and_incident_what_ifs_can_be_compared() {
    let run = opened("facebook-2021", 2);
    let names: Vec<String> = RunVariant::all(&run, &[]).iter().map(ToString::to_string).collect();
    assert!(names.contains(&"audit works".to_owned()), "{names:?}");
    for otherwise in RunVariant::all(&run, &["edge.ramp = 30s".to_owned()]) {
        assert!(otherwise.begin(&run).is_some(), "{otherwise}");
    }
}

fn drawn(state: &State, width: u16, height: u16) -> String {
    let area = Rect::new(0, 0, width, height);
    let mut buf = Buffer::empty(area);
    draw::draw(state, area, &mut buf);
    buf.content.iter().map(Cell::symbol).collect()
}

#[test]
fn compare_key_opens_a_synchronised_run_without_the_fault() {
    let session = opened("leader-crash", 1);
    let start = StartScreen::Replay { session: Box::new(session), name: "a run".to_owned() };
    let mut state = State::new(start, StartupOptions::default());
    let lab = state.lab_mut().unwrap();
    lab.simulate_to(at(5_100), u64::MAX);
    lab.refresh();
    app::perform(&mut state, Command::Compare);
    assert!(drawn(&state, 80, 24).contains("without F1 (n1 crashed"));
    app::input(&mut state, &crossterm::event::Event::Key(crossterm::event::KeyCode::Enter.into()));
    while state.is_busy() {
        app::tick(&mut state, 0, &mut || false);
    }
    for (width, height) in [(80, 24), (120, 40), (200, 60)] {
        let screen = drawn(&state, width, height);
        assert!(screen.contains("this run") && screen.contains("without F1"), "{screen}");
        assert!(screen.contains("Apart from n1, the runs diverge at"), "{screen}");
    }
    // Inject a fault while the comparison is open. It must apply to both runs.
    app::perform(&mut state, Command::Inject('1', 's'));
    app::tick(&mut state, 0, &mut || false);
    let lab = state.lab().unwrap();
    let other = lab.comparison.as_ref().unwrap();
    assert_eq!(other.run.session.clock(), lab.session().clock());
    assert_eq!((lab.run.faults.len(), other.faults.len()), (2, 1));
    app::perform(&mut state, Command::Back);
    assert!(state.lab().unwrap().comparison.is_none());
}
