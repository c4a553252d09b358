//! Decides which changes to a scenario could help against a fault. For example, checksums could
//! help against a bit flip on disk, but not against a crash.
//!
//! This only orders the what-if menu. Whether a change does help is shown by rerunning with it.
//!
//! [`is_defence`] judges a change. A *switch* turns one fault-tolerance mechanism on or off. It is
//! judged by its name, in the `helps_*` tables: each arm gives the faults that the mechanism is
//! meant for. The catalogue in `mechanisms` describes them.

use faultlab_protocols::faults::{Cut, Effect, FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::workloads::Probe;
use faultlab_sim::kernel::faults::disk_writes::PATIENCE;
use faultlab_sim::{Address, CorruptionSite, CrashDurability};

use super::fault_bound::{Faulty, brings_within_bound};
use crate::assessment::{AssessedFault, Assessment, FaultEffect};
use crate::scenario::overrides;
use crate::session::scenario_variant::quorums_intersect;
use crate::{Change, Scenario};

/// A monitor whose checks are frequent enough to notice that some requests fail.
const DEEP_MONITOR: &str = "monitors = [(probe: Deep, interval: \"200ms\", failure_threshold: 2)]";
/// A monitor that watches the clients' own error rate, and so notices even a rare failure.
const ANOMALY_MONITOR: &str = "monitors = [(probe: Anomaly)]";

/// The coordinator in two-phase and three-phase commit.
const COORDINATOR: Address = Address::Node(1);

/// Returns whether a change to the run's `scenario` could help against one of `faults`.
pub fn is_defence(
    change: &Change,
    faults: &[&AssessedFault],
    run: &Assessment<'_>,
    scenario: &Scenario,
) -> bool {
    match change {
        Change::Switch { switch, on: true } => {
            faults.iter().any(|fault| helps_when_on(switch, fault, run))
        }
        Change::Switch { switch, on: false } => {
            faults.iter().any(|fault| helps_when_off(switch, fault, run))
        }
        Change::Majorities => {
            if quorums_intersect(scenario) {
                tolerates_faults_after(change, faults, scenario)
            } else {
                // Quorums that do not intersect let both sides of a partition proceed.
                faults.iter().any(|fault| fault.is_partition())
            }
        }
        Change::Spread | Change::Nodes(_) => tolerates_faults_after(change, faults, scenario),
        Change::Algorithm("three-phase-commit") => {
            faults.iter().any(|fault| blocks_two_phase_commit(fault, run, scenario))
        }
        Change::Algorithm("pbft") => pbft_would_help(change, faults, scenario),
        Change::Algorithm(_) => false,
        Change::Setting(text) => {
            faults.iter().any(|fault| concerns_faulty_service(text, fault, scenario))
        }
    }
}

/// Returns whether a change of the quorums, the zones or the number of nodes makes the scenario
/// tolerate faults that it did not.
fn tolerates_faults_after(change: &Change, faults: &[&AssessedFault], scenario: &Scenario) -> bool {
    let Some(changed) = change.apply(scenario) else { return false };
    brings_within_bound(Faulty::Down, faults, scenario, &changed)
        || brings_within_bound(Faulty::Byzantine, faults, scenario, &changed)
}

/// Returns whether the change to PBFT makes the scenario tolerate its Byzantine nodes.
fn pbft_would_help(to_pbft: &Change, faults: &[&AssessedFault], scenario: &Scenario) -> bool {
    // Consider PBFT only in place of a protocol that is checked for linearizability.
    if !scenario.protocol.entry().properties.contains(&"linearizable") {
        return false;
    }
    let without_switches = Scenario { switches: Vec::new(), ..scenario.clone() };
    let Some(changed) = to_pbft.apply(&without_switches) else { return false };
    brings_within_bound(Faulty::Byzantine, faults, scenario, &changed)
}

/// Returns whether a fault crashes the coordinator of two-phase commit, and leaves some node
/// running.
fn blocks_two_phase_commit(
    fault: &AssessedFault,
    run: &Assessment<'_>,
    scenario: &Scenario,
) -> bool {
    let has_survivors = fault.targets.len() < usize::from(scenario.nodes);
    matches!(scenario.protocol, ProtocolSpec::TwoPhaseCommit(_))
        && Faulty::Down.is_due_to(fault)
        && hits_leader(run, fault)
        && has_survivors
}

/// Returns whether a fault has hit the leader, even if no node has replaced it yet.
fn hits_leader(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    let has_coordinator = matches!(
        run.session.scenario().protocol,
        ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_)
    );
    run.is_on_leader(fault)
        || matches!(fault.fault.spec.target(), Some(Target::Leader | Target::NextLeader))
        || (has_coordinator && fault.targets.contains(&COORDINATOR))
}

/// Returns whether a fault has what the switch acts on, according to the mechanisms' catalogue.
fn helps_when_on(switch: &str, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    helps_detection(switch, fault, run)
        || helps_leadership(switch, fault, run)
        || helps_data(switch, fault, run)
        || helps_requests(switch, fault, run)
}

fn helps_when_off(switch: &str, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    match switch {
        // Reads under a lease are safe only while the lease can be trusted.
        "lease_reads" => endangers_lease(run, fault),
        // Sloppy quorums need not intersect, so both sides of a partition can proceed.
        "sloppy" => fault.is_partition(),
        _ => false,
    }
}

/// Judges the switches that detect a fault, or limit its spread.
fn helps_detection(switch: &str, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    let spec = fault.fault.spec.inner();
    let scenario = run.session.scenario();
    match switch {
        "staged_rollout" => matches!(spec, FaultSpec::Config { .. }),
        "deep_check" => detects(Probe::Deep, spec),
        "synthetic" => detects(Probe::Synthetic, spec),
        "anomaly" => detects(Probe::Anomaly, spec),
        // Clients can avoid a node only if a monitor detects it, and they cannot avoid the leader.
        "ejection" => {
            !hits_leader(run, fault)
                && scenario.monitors.iter().any(|monitor| detects(monitor.probe, spec))
        }
        "suspicion" => loses_messages(fault) || delays_messages(fault),
        "inbox_first" => matches!(spec, FaultSpec::Pause { .. } | FaultSpec::Slow { .. }),
        "monotonic_clock" => matches!(spec, FaultSpec::ClockStep { .. }),
        // The watchdog crashes a node whose disk hangs. That helps only if the node is the leader,
        // and another can replace it.
        "disk_watchdog" => {
            stalls_disk(spec) && hits_leader(run, fault) && Faulty::Down.tolerated(scenario) > 0
        }
        _ => false,
    }
}

/// Judges the switches that concern the election or replacement of a leader.
fn helps_leadership(switch: &str, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    let spec = fault.fault.spec.inner();
    let on_leader = hits_leader(run, fault);
    let on_follower = if on_leader { fault.targets.len() > 1 } else { !fault.targets.is_empty() };
    let is_partial_partition = matches!(spec, FaultSpec::Partition { kind: Cut::Partial, .. });
    match switch {
        // Pre-vote stops a node that misses the leader's heartbeats from deposing the leader. Each
        // arm is a way to miss them.
        "pre_vote" => match fault.effect {
            FaultEffect::LostOutbound => on_leader,
            FaultEffect::LostInbound | FaultEffect::LostBothWays | FaultEffect::Paused => {
                on_follower || is_partial_partition
            }
            FaultEffect::DelayedMessages => true,
            // A follower whose clock drifts can time out before a heartbeat is due.
            _ => on_follower && matches!(spec, FaultSpec::ClockDrift { .. }),
        },
        // A leader that no longer hears from a quorum steps down.
        "check_quorum" => {
            fault.effect == FaultEffect::LostInbound
                || is_partial_partition
                || (on_leader && fault.is_partition())
        }
        "read_index" | "check_lease" => may_leave_stale_leader(run, fault),
        "fencing" => endangers_lease(run, fault),
        // Cooperative termination, synchronous replication, and a new primary's catch-up.
        "cooperative" | "copy_first" | "catch_up" => loses_leader(run, fault),
        _ => false,
    }
}

/// Judges the switches that keep data available, consistent and intact.
fn helps_data(switch: &str, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    use CorruptionSite::{Disk, Transit};
    let spec = fault.fault.spec.inner();
    match switch {
        "sloppy" => {
            fault.is_partition() || (Faulty::Down.is_due_to(fault) && has_too_many_down(run))
        }
        "reconnect" => fault.is_partition(),
        "reconciliation" | "read_repair" | "anti_entropy" => {
            loses_messages(fault) || matches!(spec, FaultSpec::CrashRecovery { .. })
        }
        // A write first queries the replicas for their versions, and picks a higher one.
        "ask_first" => fault.effect == FaultEffect::WrongClock,
        // A node calls fsync before it acknowledges a write.
        "sync_first" => matches!(
            spec,
            FaultSpec::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. }
                | FaultSpec::ForgetfulDisk { disk: CrashDurability::UnsyncedLost, .. }
                | FaultSpec::Correlated { effect: Effect::PowerLoss, .. }
        ),
        "checksum" => matches!(spec, FaultSpec::FlipBit { place: Disk | Transit, .. }),
        "scrub" => matches!(spec, FaultSpec::FlipBit { place: Disk, .. }),
        "update_signatures" => {
            matches!(spec, FaultSpec::FlipBit { .. }) || Faulty::Byzantine.is_due_to(fault)
        }
        "signatures" | "incarnation_signatures" => Faulty::Byzantine.is_due_to(fault),
        _ => false,
    }
}

/// Judges the switches that concern retries and overload.
fn helps_requests(switch: &str, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    match switch {
        "retry" => {
            loses_messages(fault)
                || matches!(fault.effect, FaultEffect::NodesDown | FaultEffect::DroppedRequests)
        }
        "idempotency" => (loses_messages(fault) || delays_messages(fault)) && has_retries(run),
        "load_shedding" | "bulkhead" | "deadlines" => fault.effect == FaultEffect::ExtraLoad,
        "retry_budget" | "backoff" => fault.effect == FaultEffect::ExtraLoad && has_retries(run),
        _ => false,
    }
}

fn loses_messages(fault: &AssessedFault) -> bool {
    matches!(
        fault.effect,
        FaultEffect::LostOutbound | FaultEffect::LostInbound | FaultEffect::LostBothWays
    )
}

fn delays_messages(fault: &AssessedFault) -> bool {
    matches!(fault.effect, FaultEffect::Paused | FaultEffect::DelayedMessages)
}

/// Returns whether a fault crashes, delays or partitions the leader.
fn loses_leader(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    hits_leader(run, fault)
        && (Faulty::Down.is_due_to(fault) || delays_messages(fault) || fault.is_partition())
}

fn may_leave_stale_leader(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    loses_leader(run, fault) && !Faulty::Down.is_due_to(fault)
}

fn endangers_lease(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    may_leave_stale_leader(run, fault) || fault.effect == FaultEffect::WrongClock
}

fn has_too_many_down(run: &Assessment<'_>) -> bool {
    let nodes = run.session.snapshot().nodes;
    let down = nodes.iter().filter(|node| node.is_crashed()).count();
    down > Faulty::Down.tolerated(run.session.scenario())
}

fn has_retries(run: &Assessment<'_>) -> bool {
    run.session.snapshot().switches.contains(&("retry", true))
}

fn stalls_disk(fault: &FaultSpec) -> bool {
    match fault {
        FaultSpec::SlowDisk { by, .. } => *by >= PATIENCE,
        _ => matches!(fault, FaultSpec::FrozenDisk { .. }),
    }
}

/// Returns whether a kind of monitor can notice a gray failure. A ping notices none. Wrong content
/// takes a synthetic request, and a gray link shows only in the clients' own error rate.
const fn detects(probe: Probe, fault: &FaultSpec) -> bool {
    match fault {
        FaultSpec::Gray { .. } | FaultSpec::Leak { .. } => !matches!(probe, Probe::Ping),
        FaultSpec::GrayContent { .. } => matches!(probe, Probe::Synthetic),
        FaultSpec::GrayLink { .. } => matches!(probe, Probe::Anomaly),
        _ => false,
    }
}

/// Returns whether an override changes a service with the fault, or a call to it.
fn concerns_faulty_service(text: &str, fault: &AssessedFault, scenario: &Scenario) -> bool {
    let Some(graph) = scenario.service_graph() else { return false };
    let Ok((path, _)) = overrides::parts(text) else { return false };
    // More workers or a larger pool cannot help a service that is down.
    let adds_capacity = matches!(path.rsplit('.').next(), Some("pool" | "workers"));
    if adds_capacity && Faulty::Down.is_due_to(fault) {
        return false;
    }
    graph.services.iter().any(|service| {
        service.instances().any(|node| fault.targets.contains(&node))
            && path.split('.').any(|name| name == service.name)
    })
}

/// Returns the change that gives a cluster a monitor with a deep health check or with anomaly
/// detection, if that is meant for the fault and no monitor has it.
fn better_monitor(probe: Probe, fault: &AssessedFault, scenario: &Scenario) -> Option<Change> {
    let has_one = scenario.monitors.iter().any(|monitor| monitor.probe == probe);
    let is_wanted =
        detects(probe, fault.fault.spec.inner()) && !has_one && !scenario.is_service_graph();
    let setting = if probe == Probe::Deep { DEEP_MONITOR } else { ANOMALY_MONITOR };
    is_wanted.then(|| Change::Setting(setting.to_owned()))
}

/// Lists the monitors that could notice a gray fault, each with its name in the menu.
pub fn monitors_against(
    faults: &[&AssessedFault],
    scenario: &Scenario,
) -> Vec<(&'static str, Change)> {
    let mut rows = Vec::new();
    for (probe, name) in
        [(Probe::Deep, "with a deep health check"), (Probe::Anomaly, "with anomaly detection")]
    {
        if let Some(change) = faults.iter().find_map(|fault| better_monitor(probe, fault, scenario))
        {
            rows.push((name, change));
        }
    }
    rows
}
