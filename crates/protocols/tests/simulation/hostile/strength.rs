//! Checks that the sweep can fail: it must break each cluster that claims too much.

use faultlab_lab::{Session, read_scenario};
use faultlab_sim::Instant;

use super::case::Case;
use super::cluster::{Cluster, Section};
use super::dice::Dice;
use super::judge::{Claim, judge};
use super::report;

const SEEDS_MAX: u64 = 300;

fn cluster(protocol: &'static str, nodes: u64, settings: &str, dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new(protocol, nodes, dice);
    cluster.add_clients(&[1], dice);
    cluster.require(Section::Protocol, settings);
    cluster
}

/// Finds a case that breaks `claim`, and asserts that the printed file shows it in an ordinary run.
fn assert_breaks(draw_cluster: fn(&mut Dice) -> Cluster, claim: Claim) {
    let mut failures = (1..=SEEDS_MAX).filter_map(|seed| {
        let case = Case::draw(draw_cluster, seed);
        judge(&case).filter(|failure| failure.claim == claim).map(|failure| (case, failure))
    });
    let (case, failure) = failures.next().unwrap_or_else(|| panic!("{claim:?} always holds"));
    let (seed, drawn_faults) = (case.seed, case.faults.len());
    let text = report(&[(case, failure)]);
    let scenario = read_scenario("shrunk.ron", &text).unwrap_or_else(|error| panic!("{error}"));
    assert!(scenario.faults.len() < drawn_faults, "{text}");
    let mut session = Session::new(scenario.clone(), seed);
    session.advance_to(Instant::ZERO + scenario.until, u64::MAX);
    assert!(!scenario.expect[0].is_met(&session.verdicts()), "{text}");
}

#[test]
#[ignore = "slow"]
fn reads_without_a_quorum_are_found_to_be_stale() {
    let draw = |dice: &mut Dice| cluster("Raft", 3, "read_index: false", dice);
    assert_breaks(draw, Claim::Property("linearizable"));
}

#[test]
#[ignore = "slow"]
fn a_lost_majority_is_found_to_stall() {
    let draw = |dice: &mut Dice| Cluster { lost: vec![1, 2], ..cluster("Raft", 3, "", dice) };
    assert_breaks(draw, Claim::Service);
}

#[test]
#[ignore = "slow"]
fn three_phase_commit_is_found_to_need_timely_messages() {
    let draw = |dice: &mut Dice| cluster("ThreePhaseCommit", 3, "", dice);
    assert_breaks(draw, Claim::Property("AC1 agreement"));
}
