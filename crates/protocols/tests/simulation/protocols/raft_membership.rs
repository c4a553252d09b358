//! Tests of Raft membership changes under faults: the resulting configuration, the rules that
//! prevent disjoint majorities, and the failures without those rules.

use faultlab_analysis::causes::{CauseAnalysis, Chain, episodes};
use faultlab_analysis::experiments::{Row, find};
use faultlab_lab::scenario::{Expectation, builtin};
use faultlab_lab::{Change, Session, read_scenario};
use faultlab_protocols::oracles::Severity;
use faultlab_sim::{Address, Instant, Role, Span};

/// Runs a built-in scenario to its end and asserts that its expectations are met.
fn run_builtin(name: &str, seed: u64) -> Session {
    let text = builtin::find(name).expect("it comes with the program");
    let scenario = read_scenario(name, text).expect("it is good");
    let (until, expect) = (Instant(scenario.until.0), scenario.expect.clone());
    let mut session = Session::new(scenario, seed);
    session.advance_to(until, u64::MAX);
    let verdicts = session.verdicts();
    for expectation in expect {
        assert!(expectation.is_met(&verdicts), "{name}, seed {seed}: {expectation}");
    }
    session
}

/// Returns the nodes that consider themselves voting members.
fn members(session: &Session) -> Vec<Address> {
    let nodes = session.snapshot().nodes.into_iter();
    let members = nodes.filter(|node| node.status.role != Role::Listener);
    members.map(|node| node.address).collect()
}

fn nodes(numbers: &[u16]) -> Vec<Address> {
    numbers.iter().map(|node| Address::Node(*node)).collect()
}

#[test]
#[ignore = "slow"]
fn membership_changes_complete_despite_a_partition_or_crash() {
    for seed in 1..=10 {
        let session = run_builtin("raft-members-partition", seed);
        assert_eq!(members(&session), nodes(&[1, 2, 3, 4]), "seed {seed}");
        // This scenario removes n2 and n3 from the cluster. n3 has crashed and never learns of its
        // removal, so `members` still lists it.
        let session = run_builtin("raft-members-joint", seed);
        assert_eq!(members(&session), nodes(&[1, 3, 4, 5]), "seed {seed}");
    }
}

fn run_random_schedules(how: u64, trials: u64) -> Row {
    let settings = [format!("members={how}")];
    let experiment = find("raft-storm").expect("it is in the catalogue");
    let mut outcome = experiment.run(&settings, Some(trials), 1, 2).expect("good settings");
    outcome.rows.remove(0)
}

#[test]
#[ignore = "slow"]
fn both_membership_change_methods_survive_random_faults() {
    for (how, trials) in [(1, 30), (2, 20)] {
        let row = run_random_schedules(how, trials);
        for column in ["breached", "not_linearizable", "not_durable", "stalled_after"] {
            assert_eq!(row.number(column), Some(0.0), "{how}: {row:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn random_faults_find_the_published_membership_change_bug() {
    let row = run_random_schedules(3, 60);
    assert!(row.number("breached") > Some(0.0), "{row:?}");
}

/// Returns the causal chain of the run's first failure or invariant violation, ignoring tolerated
/// errors.
fn explained(session: &Session) -> Chain {
    let failed = episodes(session).into_iter().find(|e| e.finding.grade != Severity::Deviation);
    let episode = failed.expect("something failed");
    CauseAnalysis::of_episode(session, &episode.finding, &episode.also).finish()
}

#[test]
#[ignore = "slow"]
fn commit_before_change_or_joint_consensus_prevents_disjoint_majorities() {
    let session = run_builtin("raft-members-two-majorities", 1);
    for switch in ["commit_before_change", "joint_consensus"] {
        let change = Change::Switch { switch, on: true };
        let changed = change.apply(session.scenario()).expect("it can be turned");
        let mut other = Session::new(changed, 1);
        other.advance_to(session.clock(), u64::MAX);
        for property in ["state machine safety", "linearizable", "durable"] {
            let held = Expectation::Held(property.to_owned());
            assert!(held.is_met(&other.verdicts()), "{switch}: {property}");
        }
    }
}

#[test]
fn pre_vote_or_check_quorum_stops_disruption_by_a_removed_node() {
    let session = run_builtin("raft-members-old-list", 1);
    let terms = |session: &Session| {
        let nodes = session.snapshot().nodes.into_iter();
        nodes.map(|node| node.status.epoch).max().unwrap_or_default()
    };
    assert!(terms(&session) > 3, "{}", terms(&session));
    for switch in ["pre_vote", "check_quorum"] {
        let change = Change::Switch { switch, on: true };
        let changed = change.apply(session.scenario()).expect("it can be turned");
        let mut other = Session::new(changed, 1);
        other.advance_to(Instant::ZERO + Span::secs(9), u64::MAX);
        let leads = |session: &Session| {
            let scene = session.snapshot();
            scene.nodes.iter().find(|node| node.status.role.is_leading()).map(|node| node.address)
        };
        assert_eq!(leads(&other), Some(Address::Node(1)), "{switch}");
    }
}

#[test]
#[ignore = "slow"]
fn double_bootstrap_is_traced_to_one_fault() {
    let session = run_builtin("raft-members-two-clusters", 1);
    let chain = explained(&session);
    assert_eq!(chain.faults.len(), 1, "{:?}", chain.tell(&session));
}
