//! Adds membership changes to a random fault schedule, either at random or targeted at producing
//! disjoint majorities.
//!
//! Random faults almost never trigger the known bug in Raft's single-server membership changes as
//! originally published. A leader must be partitioned just as it adds a node, and the next leader
//! must remove the old leader before anything else is committed. This happens when an operator
//! replaces an unreachable node. Half of the schedules therefore repeat that sequence, if the
//! cluster is large enough.

use std::collections::BTreeSet;

use super::RECOVERY_TIME;
#[doc(hidden)]
pub use crate::compat::types::experiments_studies_raft_random_faults_membership_changes::*;
use crate::faults::{Cut, FaultSpec, Target};
use crate::lab::scenario::{PlannedFault, Scenario};
use crate::protocols::ProtocolSpec;
use crate::protocols::raft::RaftSpec;
use crate::protocols::raft::cluster_configuration::MembershipSchedule;
use crate::sim::rng::mix;
use crate::sim::{Address, Span, TriggerEvent};

/// Interval between requested membership changes.
const CHANGE_INTERVAL: Span = Span::millis(500);
/// Delay between the start of a partition and the membership change that follows it.
const CHANGE_DELAY: Span = Span::millis(50);

/// Options for how Raft performs membership changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeOptions {
    /// Whether to use joint consensus, which can change several members at once.
    pub joint: bool,
    /// Whether a leader must commit an entry in its own term before it changes the membership.
    pub commit_first: bool,
}

/// Adds membership changes to a scenario with random faults.
pub fn changing(storm: Scenario, seed: u64, way: ChangeOptions) -> Scenario {
    let ProtocolSpec::Raft(spec) = storm.protocol.clone() else { return storm };
    let drawn = mix(seed ^ 0x3E3B);
    let (configurations, faults) = if storm.nodes >= TARGETED_NODES_MIN && drawn & 1 == 1 {
        replacement_schedule(&storm, drawn)
    } else {
        (random_changes(&storm, seed, way.joint), storm.faults.clone())
    };
    let spec = RaftSpec {
        members: MembershipSchedule::new(configurations),
        joint_consensus: way.joint,
        commit_before_change: way.commit_first,
        ..spec
    };
    Scenario { protocol: ProtocolSpec::Raft(spec), faults, ..storm }
}

/// Cluster configurations, each with the time at which it is requested.
type Configurations = Vec<(Span, Vec<Address>)>;

fn addresses(nodes: impl IntoIterator<Item = u16>) -> Vec<Address> {
    nodes.into_iter().map(Address::Node).collect()
}

/// Periodically adds or removes one random member, or several at once with joint consensus.
fn random_changes(storm: &Scenario, seed: u64, joint: bool) -> Configurations {
    let mut members: BTreeSet<u16> = (1..=storm.nodes).collect();
    let mut configurations = Vec::new();
    let mut at = Span::ZERO;
    while at + RECOVERY_TIME < storm.until {
        configurations.push((at, addresses(members.iter().copied())));
        at = at + CHANGE_INTERVAL;
        let drawn = mix(seed ^ mix(at.0));
        for k in 0..if joint { 3 } else { 1 } {
            let node = (drawn >> (8 * k)) as u16 % storm.nodes + 1;
            if !members.remove(&node) || members.len() < 2 {
                members.insert(node);
            }
        }
    }
    configurations
}

/// Minimum cluster size for the schedule that repeatedly replaces an unreachable member: four
/// members and one spare node.
const TARGETED_NODES_MIN: u16 = 5;

/// Builds a schedule that repeatedly replaces an unreachable cluster member. In each round:
///
/// 1. A partition isolates a minority that includes this member, along with a spare node.
/// 2. One membership change adds the spare node, and a second removes the member.
/// 3. As soon as a new leader is elected, a node on the other side of the partition crashes.
/// 4. That node restarts on the member's side of the next partition.
fn replacement_schedule(storm: &Scenario, drawn: u64) -> (Configurations, Vec<PlannedFault>) {
    // Start with an even number of members. The bug under test needs two disjoint majorities: one
    // after adding a member, and one after removing a member. An odd size cannot produce them.
    let members: Vec<u16> = (1..=(storm.nodes - 1) / 2 * 2).collect();
    let joins = storm.nodes;
    let mut configurations = vec![(Span::ZERO, addresses(members.iter().copied()))];
    let mut faults = Vec::new();
    let mut at = CHANGE_INTERVAL;
    let ends = Span(storm.until.0 - RECOVERY_TIME.0);
    while at + Span(CHANGE_INTERVAL.0 * 3) <= ends {
        let first = mix(drawn ^ at.0) as usize;
        let member = |k: usize| members[(first + k) % members.len()];
        let here = members.len() / 2 - 1;
        let leaves = member(0);
        let side = |count: usize| (0..count).map(member).chain([joins]);
        let (removed, back) = (at + CHANGE_INTERVAL, at + Span(CHANGE_INTERVAL.0 * 2));
        let cut = |of| FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Nodes(of) };
        let stop = FaultSpec::CrashStop { node: Target::Node(Address::Node(member(here))) };
        let stop = FaultSpec::After {
            event: TriggerEvent::Leads,
            times: 1,
            lasts: None,
            fault: Box::new(stop),
        };
        let round = [
            ("cut", at, back, cut(addresses(side(here)))),
            ("stop", at, back, stop),
            ("cut-again", back, back + CHANGE_INTERVAL, cut(addresses(side(here + 1)))),
        ];
        faults.extend(round.map(|(name, at, until, fault)| PlannedFault {
            id: format!("{name}-{}", at.0),
            at,
            until: Some(until),
            fault,
        }));
        let all = || members.iter().copied();
        configurations.push((at + CHANGE_DELAY, addresses(all().chain([joins]))));
        configurations.push((removed, addresses(all().filter(|node| *node != leaves))));
        at = back + CHANGE_INTERVAL;
        configurations.push((at, addresses(all())));
    }
    (configurations, faults)
}
