//! Adds membership changes to a random fault schedule, either at random or targeted at producing
//! disjoint majorities.
//!
//! Random faults almost never trigger the known bug in Raft's single-server membership changes as
//! originally published. A leader must be partitioned just as it adds a node, and the next leader
//! must remove the old leader before anything else is committed. This happens when an operator
//! replaces an unreachable node. Half of the schedules therefore repeat that sequence, if the
//! cluster is large enough.

use std::collections::BTreeSet;

use faultlab_lab::scenario::{PlannedFault, Scenario};
use faultlab_protocols::faults::{Cut, FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_protocols::protocols::raft::cluster_configuration::MembershipSchedule;
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Span, TriggerEvent};

use super::RECOVERY_TIME;

/// Interval between requested membership changes.
const CHANGE_INTERVAL: Span = Span::millis(500);
/// Delay between the start of a partition and the membership change that follows it.
const CHANGE_DELAY: Span = Span::millis(50);

/// Options for how Raft performs membership changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ChangeOptions {
    /// Whether to use joint consensus, which can change several members at once.
    pub joint: bool,
    /// Whether a leader must commit an entry in its own term before it changes the membership.
    pub commit_first: bool,
}

/// Adds membership changes to a scenario with random faults.
pub(crate) fn changing(scenario: Scenario, seed: u64, options: ChangeOptions) -> Scenario {
    let ProtocolSpec::Raft(spec) = scenario.protocol.clone() else { return scenario };
    // The constant is a salt, which makes these bits independent of others derived from the seed.
    let random_bits = mix(seed ^ 0x3E3B);
    let is_targeted = scenario.nodes >= TARGETED_NODES_MIN && random_bits & 1 == 1;
    let Schedule { configurations, faults } = if is_targeted {
        replacement_schedule(&scenario, random_bits)
    } else {
        let configurations = random_changes(&scenario, seed, options.joint);
        Schedule { configurations, faults: scenario.faults.clone() }
    };
    let spec = RaftSpec {
        members: MembershipSchedule::new(configurations),
        joint_consensus: options.joint,
        commit_before_change: options.commit_first,
        ..spec
    };
    Scenario { protocol: ProtocolSpec::Raft(spec), faults, ..scenario }
}

/// Cluster configurations, each with the time at which it is requested.
type Configurations = Vec<(Span, Vec<Address>)>;

/// The membership changes and faults of a run.
struct Schedule {
    configurations: Configurations,
    faults: Vec<PlannedFault>,
}

fn addresses(nodes: impl IntoIterator<Item = u16>) -> Vec<Address> {
    nodes.into_iter().map(Address::Node).collect()
}

/// Periodically adds or removes one random member, or several at once with joint consensus.
fn random_changes(scenario: &Scenario, seed: u64, joint: bool) -> Configurations {
    let changes_at_once = if joint { 3 } else { 1 };
    let mut members: BTreeSet<u16> = (1..=scenario.nodes).collect();
    let mut configurations = Vec::new();
    let mut at = Span::ZERO;
    while at + RECOVERY_TIME < scenario.until {
        configurations.push((at, addresses(members.iter().copied())));
        at = at + CHANGE_INTERVAL;

        let random_bits = mix(seed ^ mix(at.0));
        for change in 0..changes_at_once {
            // Shift the bits, so that each change picks its own random node.
            let node = (random_bits >> (8 * change)) as u16 % scenario.nodes + 1;
            // Remove the node if it is a member, but keep at least two. Otherwise add it.
            if members.contains(&node) && members.len() > 2 {
                members.remove(&node);
            } else {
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
fn replacement_schedule(scenario: &Scenario, random_bits: u64) -> Schedule {
    // Start with an even number of members. The bug under test needs two disjoint majorities: one
    // after adding a member, and one after removing a member. An odd size cannot produce them.
    let members: Vec<u16> = (1..=(scenario.nodes - 1) / 2 * 2).collect();
    let spare = scenario.nodes;
    let round_length = Span(CHANGE_INTERVAL.0 * 3);
    let faults_end = Span(scenario.until.0 - RECOVERY_TIME.0);

    let all_members = || members.iter().copied();
    let mut configurations = vec![(Span::ZERO, addresses(all_members()))];
    let mut faults = Vec::new();
    let mut start = CHANGE_INTERVAL;
    while start + round_length <= faults_end {
        // Rotate the members at random. The first is the one to replace.
        let mut rotated = members.clone();
        rotated.rotate_left((mix(random_bits ^ start.0) % members.len() as u64) as usize);
        faults.extend(round_faults(start, &rotated, spare));

        let with_spare = addresses(all_members().chain([spare]));
        let without_replaced = addresses(all_members().filter(|node| *node != rotated[0]));
        configurations.push((start + CHANGE_DELAY, with_spare));
        configurations.push((start + CHANGE_INTERVAL, without_replaced));
        start = start + round_length;
        configurations.push((start, addresses(all_members())));
    }
    Schedule { configurations, faults }
}

/// Returns the faults of one round of `replacement_schedule`, which replaces `members[0]`.
fn round_faults(start: Span, members: &[u16], spare: u16) -> [PlannedFault; 3] {
    // With members A, B, C and D, and the spare node S, the sides of the partitions are:
    //
    //   first partition:   A S   | B C D    B crashes when a leader is next elected
    //   second partition:  A B S | C D      B restarts
    //
    // A, B and S are then a majority of the five nodes, while C and D are a majority of B, C and D.
    let minority = members.len() / 2 - 1;
    let first_partition = isolate(&members[..minority], spare);
    let crashing_node = Address::Node(members[minority]);
    let crash_after_election = FaultSpec::After {
        event: TriggerEvent::BecomesLeader,
        times: 1,
        lasts: None,
        fault: Box::new(FaultSpec::CrashStop { node: Target::Node(crashing_node) }),
    };
    let second_partition = isolate(&members[..=minority], spare);

    let restart_at = start + Span(CHANGE_INTERVAL.0 * 2);
    [
        planned("cut", start, restart_at, first_partition),
        planned("stop", start, restart_at, crash_after_election),
        planned("cut-again", restart_at, restart_at + CHANGE_INTERVAL, second_partition),
    ]
}

/// Returns a partition that separates these members and the spare node from all other nodes.
fn isolate(members: &[u16], spare: u16) -> FaultSpec {
    let side = addresses(members.iter().copied().chain([spare]));
    FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Nodes(side) }
}

fn planned(name: &str, at: Span, until: Span, fault: FaultSpec) -> PlannedFault {
    PlannedFault { id: format!("{name}-{}", at.0), at, until: Some(until), fault }
}
