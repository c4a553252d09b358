//! Tests of determinism: the same scenario, seed and inputs give an identical run, also after
//! seeking and branching.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use faultlab_analysis::experiments::matrix::cells;
use faultlab_lab::scenario::{PlannedFault, PlannedSwitch};
use faultlab_lab::{FaultStatus, Kind, RunCommand, Scenario, Seek, Session, Trial};
use faultlab_protocols::faults::random_schedule::{FaultMix, storm};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, FaultId, Instant, Record, Span, TraceLevel};

fn steady() -> Scenario {
    ron::from_str("(title: \"steady\", protocol: Raft(()), nodes: 5)").expect("a scenario")
}

fn with_random_faults(seed: u64) -> Scenario {
    let fault_mix = FaultMix {
        nodes: 5,
        has_leader: true,
        fault_count: 5,
        from: Span::millis(500),
        until: Span::secs(4),
        only: None,
        byzantine_nodes: Vec::new(),
        amnesia: true,
    };
    let strikes = storm(seed, &fault_mix).into_iter().enumerate();
    let faults = strikes.map(|(k, strike)| PlannedFault {
        id: format!("f{k}"),
        at: strike.at,
        until: Some(strike.until),
        fault: strike.fault,
    });
    Scenario { faults: faults.collect(), ..steady() }
}

fn crash(k: u16) -> RunCommand {
    let node = Target::Node(Address::Node(k));
    RunCommand::Inject { fault: FaultSpec::CrashStop { node }, heal_after: None }
}

fn records_of(scenario: &Scenario, seed: u64) -> (Vec<Record>, u64) {
    let mut records = Vec::new();
    let mut trial = Trial::new(scenario, seed, TraceLevel::Everything);
    trial.run(Instant(5_000_000), |record, _| {
        records.push(record.clone());
        ControlFlow::Continue(())
    });
    (records, trial.world().digest())
}

#[test]
#[ignore = "slow"]
fn the_same_seed_gives_the_same_records_and_another_seed_others() {
    for seed in 0..12 {
        let scenario = with_random_faults(seed);
        let (first, digest) = records_of(&scenario, seed);
        let (again, same) = records_of(&scenario, seed);
        assert!(first == again && digest == same, "seed {seed} went two ways");
        assert_ne!(digest, records_of(&scenario, seed + 1).1);
    }
}

#[test]
fn planned_switch_equals_a_user_command() {
    let at = Span::secs(1) + Span(1);
    let planned = PlannedSwitch { at, switch: "retry".to_owned(), on: false };
    let mut by_plan = Session::new(Scenario { switches: vec![planned], ..steady() }, 7);
    let mut by_hand = Session::new(steady(), 7);
    by_hand.advance_to(Instant(1_000_000), u64::MAX);
    by_hand.apply(RunCommand::Set { switch: "retry".to_owned(), on: false });
    for session in [&mut by_plan, &mut by_hand] {
        session.advance_to(Instant(3_000_000), u64::MAX);
        assert!(session.snapshot().switches.contains(&("retry", false)));
    }
    assert_eq!(by_plan.digest(), by_hand.digest());
}

#[test]
#[ignore = "slow"]
fn session_and_trial_give_the_same_run_and_findings() {
    for seed in 0..6 {
        let scenario = with_random_faults(seed);
        let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
        let mut all_signals = Vec::new();
        trial.run(Instant(5_000_000), |_, signals| {
            all_signals.extend_from_slice(signals);
            ControlFlow::Continue(())
        });
        let mut session = Session::new(scenario, seed);
        // Advance the session in 50 ms steps. The result must match `trial`, which ran in a single
        // step.
        for piece in 1..=100 {
            session.advance_to(Instant(piece * 50_000), u64::MAX);
        }
        assert_eq!(session.digest(), trial.world().digest());
        assert_eq!(session.signals().cloned().collect::<Vec<_>>(), all_signals);
    }
}

/// A run must be identical with and without tracing, although an untraced run takes fast paths for
/// most messages. Cloning the world must not change the run either. In tests, each clone also
/// checks that no message or timer has leaked.
#[test]
#[ignore = "slow"]
fn tracing_and_cloning_do_not_change_a_run() {
    for cell in cells().expect("they can be read") {
        let end = cell.scenario.until.0;
        let mut whole = Trial::new(&cell.scenario, 3, TraceLevel::Nothing);
        let mut copied = Trial::new(&cell.scenario, 3, TraceLevel::Everything);
        whole.run(Instant(end), |_, _| ControlFlow::Continue(()));
        for part in 1..=16 {
            copied.run(Instant(end * part / 16), |_, _| ControlFlow::Continue(()));
            copied = copied.clone();
        }
        let came_to =
            |trial: &Trial| (trial.position(), trial.world().next_record(), trial.world().digest());
        assert_eq!(came_to(&whole), came_to(&copied), "{}", cell.name);
    }
}

#[test]
#[ignore = "slow"]
fn seek_restores_the_earlier_state() {
    let mut session = Session::new(with_random_faults(3), 3);
    let mut seen = Vec::new();
    while session.position().at < Instant(5_000_000) && session.step() {
        if session.position().steps.is_multiple_of(499) {
            let wrong: BTreeSet<String> =
                session.active_findings().iter().map(|f| f.text.clone()).collect();
            let broken = session.verdicts().iter().filter(|v| v.count > 0).count();
            let known = (wrong, session.faults(), broken);
            seen.push((session.position(), session.digest(), session.snapshot(), known));
        }
    }
    let end = (session.position(), session.digest());
    assert!(seen.iter().any(|(.., known)| !known.0.is_empty()), "something went wrong in it");
    assert!(seen.len() > 5, "the run was long enough to look around in");
    for k in [3, 0, 4, 1, 2, 4, 0] {
        let (position, digest, scene, known) = &seen[k];
        session.seek(Seek::Steps(position.steps));
        assert_eq!((session.position(), session.digest()), (*position, *digest));
        let mut there = session.snapshot();
        there.now = scene.now;
        assert_eq!(there, *scene);
        let wrong = session.active_findings().iter().map(|f| f.text.clone()).collect();
        let broken = session.verdicts().iter().filter(|v| v.count > 0).count();
        assert_eq!((wrong, session.faults(), broken), *known);
        assert!(session.in_past());
    }
    session.seek(Seek::End);
    assert_eq!((session.position(), session.digest()), end);
    assert!(!session.in_past());
}

#[test]
fn stepping_back_and_forward_restores_the_position() {
    let mut session = Session::new(steady(), 5);
    session.advance_to(Instant(1_500_000), u64::MAX);
    let (position, digest) = (session.position(), session.digest());
    assert!(session.back() && session.back());
    assert_eq!(session.position().steps, position.steps - 2);
    assert!(session.step() && session.step());
    assert_eq!((session.position(), session.digest()), (position, digest));
}

#[test]
fn user_injected_fault_is_recorded_and_replayed() {
    let mut session = Session::new(steady(), 5);
    session.advance_to(Instant(1_000_000), u64::MAX);
    assert_eq!(session.apply(crash(2)), Some(FaultId(1)));
    assert_eq!(session.faults()[0].1, FaultStatus::Active, "a crash acts at once");
    session.advance_to(Instant(3_000_000), u64::MAX);
    let end = session.digest();
    let before = session.journal()[0].at;
    assert_eq!(before, Instant(1_000_001), "an input comes after the events of its instant");
    session.seek(Seek::Start);
    assert!(session.faults().is_empty());
    session.seek(Seek::Time(Instant(2_000_000)));
    assert_eq!(session.faults().len(), 1);
    while session.in_past() {
        session.step();
    }
    assert_eq!(session.digest(), end);
    let mut trial = Trial::with(&steady(), 5, session.journal().to_vec(), TraceLevel::Nothing);
    trial.run(Instant(3_000_000), |_, _| ControlFlow::Continue(()));
    assert_eq!(trial.world().digest(), end);
}

#[test]
fn command_in_the_past_creates_a_branch_and_keeps_the_original() {
    let mut session = Session::new(steady(), 9);
    session.advance_to(Instant(1_000_000), u64::MAX);
    session.apply(crash(1));
    session.advance_to(Instant(2_000_000), u64::MAX);
    let old = (session.frontier(), session.digest());
    session.seek(Seek::Time(Instant(500_000)));
    session.apply(crash(3));
    assert_eq!(session.branch(), "branch 1");
    assert_eq!(session.faults().len(), 1, "the other crash lies in the other future");
    session.advance_to(Instant(2_000_000), u64::MAX);
    assert_ne!(session.digest(), old.1);
    let branches = session.branches();
    assert_eq!(branches.len(), 1);
    assert_eq!((branches[0].0.as_str(), branches[0].2), ("main", old.0));
    session.switch_branch(0);
    assert_eq!((session.frontier(), session.digest()), old);
    assert_eq!(session.branch(), "main");
    // The test changed the past above, which created a second branch of the run. Switch back to
    // that branch: it must be identical to a fresh run with the same inputs.
    session.switch_branch(0);
    let mut trial = Trial::with(&steady(), 9, session.journal().to_vec(), TraceLevel::Nothing);
    trial.run(Instant(2_000_000), |_, _| ControlFlow::Continue(()));
    assert_eq!(trial.world().digest(), session.digest());
}

#[test]
fn seek_finds_milestones_in_both_directions() {
    let mut session = Session::new(steady(), 2);
    session.advance_to(Instant(1_000_000), u64::MAX);
    session.apply(crash(1));
    session.advance_to(Instant(3_000_000), u64::MAX);
    session.seek(Seek::Start);
    session.seek(Seek::Next(Some(Kind::Election)));
    let elected = session.position();
    assert!(session.snapshot().nodes.iter().any(|node| node.status.role.name() == "leader"));
    session.seek(Seek::Next(Some(Kind::Input)));
    assert!(session.position() > elected);
    session.seek(Seek::Previous(Some(Kind::Election)));
    assert_eq!(session.position(), elected);
    session.seek(Seek::Next(Some(Kind::Commit)));
    assert!(session.position().at > elected.at, "the leader's first entry is committed");
}

#[test]
#[ignore = "slow"]
fn evicted_records_are_regenerated() {
    let mut session = Session::new(steady(), 4);
    session.advance_to(Instant(320_000_000), u64::MAX);
    assert!(session.memory_begins().0 > 0, "the run is long enough to let records go");
    let late: Vec<Record> = session.newest_records().take(50).cloned().collect();
    assert_eq!(late.len(), 50);
    session.seek(Seek::Time(Instant(2_000_000)));
    let early: Vec<&Record> = session.newest_records().take(100).collect();
    assert_eq!(early.len(), 100);
    let (fresh, _) = records_of(&steady(), 4);
    for record in early {
        assert_eq!(*record, fresh[record.id.0 as usize]);
    }
}

#[test]
fn digest_of_a_reference_run_is_stable() {
    // If this digest changes, existing replay tokens and lessons no longer reproduce their runs.
    // Increase the replay token version whenever you update the expected value.
    let (_, digest) = records_of(&steady(), 1);
    assert_eq!(format!("{digest:016x}"), "13c87f455851ba3d");
}
