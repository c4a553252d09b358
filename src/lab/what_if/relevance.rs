//! Which changes could help against a fault, and which have nothing to act on.
//!
//! This only orders a menu. Whether a defence helps is for the comparison to show.

use std::collections::BTreeSet;

use crate::faults::{Cut, Effect, FaultSpec, Target};
use crate::lab::assessment::{AssessedFault, Assessment, FaultEffect};
use crate::lab::scenario::overrides;
use crate::lab::session::scenario_variant::{largest_domain, quorums_intersect};
use crate::lab::{Change, Scenario, Session};
use crate::protocols::ProtocolSpec;
use crate::sim::kernel::faults::disk_writes::PATIENCE;
use crate::sim::{Address, CorruptionSite, CrashDurability, ProcessState};
use crate::workloads::Probe;

/// A monitor whose checks are frequent enough to notice that some requests fail.
const DEEP_MONITOR: &str = "monitors = [(probe: Deep, interval: \"200ms\", failure_threshold: 2)]";
/// A monitor that watches the clients' own error rate, and so notices even a rare failure.
const ANOMALY_MONITOR: &str = "monitors = [(probe: Anomaly)]";

const COORDINATOR: Address = Address::Node(1);

/// The kind of fault without which a mechanism does nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prerequisite {
    CorruptData,
    ClockJump,
    Forgery,
}

/// Returns whether a change could help against one of `faults`. `written` is the run's scenario.
pub(crate) fn is_defence(
    change: &Change,
    faults: &[&AssessedFault],
    run: &Assessment<'_>,
    written: &Scenario,
) -> bool {
    let any = |applies: &dyn Fn(&AssessedFault) -> bool| faults.iter().any(|fault| applies(fault));
    match change {
        Change::Switch { switch, on } => any(&|fault| switch_helps(switch, *on, fault, run)),
        Change::Majorities if !quorums_intersect(written) => any(&AssessedFault::is_partition),
        Change::Algorithm("three-phase-commit") => {
            matches!(written.protocol, ProtocolSpec::TwoPhaseCommit(_))
                && any(&|fault| {
                    let has_survivors = fault.targets.len() < usize::from(written.nodes);
                    Faulty::Down.is_due_to(fault) && hits_leader(run, fault) && has_survivors
                })
        }
        Change::Algorithm("pbft") if written.protocol.entry().judged.contains(&"linearizable") => {
            let changed = change.apply(&Scenario { switches: Vec::new(), ..written.clone() });
            changed.is_some_and(|changed| {
                brings_within_bound(Faulty::Lying, faults, written, &changed)
            })
        }
        Change::Algorithm(_) => false,
        Change::Majorities | Change::Spread | Change::Nodes(_) => {
            change.apply(written).is_some_and(|changed| {
                brings_within_bound(Faulty::Down, faults, written, &changed)
                    || brings_within_bound(Faulty::Lying, faults, written, &changed)
            })
        }
        Change::Setting(text) => any(&|fault| concerns_faulty_service(text, fault, written)),
    }
}

/// Returns whether a fault has hit the leader, even if nobody has replaced that yet.
fn hits_leader(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    let is_commit = matches!(
        run.session.scenario().protocol,
        ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_)
    );
    run.is_on_leader(fault)
        || matches!(fault.fault.spec.target(), Some(Target::Leader | Target::NextLeader))
        || is_commit && fault.targets.contains(&COORDINATOR)
}

/// The two kinds of node that a protocol's bound counts.
#[derive(Clone, Copy)]
enum Faulty {
    Down,
    Lying,
}

impl Faulty {
    fn is_due_to(self, fault: &AssessedFault) -> bool {
        use FaultEffect as E;
        match self {
            Faulty::Down => fault.effect == E::NodesDown,
            Faulty::Lying => matches!(fault.effect, E::ConflictingMessages | E::FalseMessages),
        }
    }

    fn tolerated(self, scenario: &Scenario) -> usize {
        let bound = scenario.bound();
        usize::from(match self {
            Faulty::Down => bound.down,
            Faulty::Lying => bound.liars,
        })
    }
}

/// Returns whether the faults take more nodes than the run tolerates, but not in the changed one.
fn brings_within_bound(
    kind: Faulty,
    faults: &[&AssessedFault],
    written: &Scenario,
    changed: &Scenario,
) -> bool {
    let mut hit = BTreeSet::new();
    let mut in_domains = 0;
    let mut alone = BTreeSet::new();
    for fault in faults.iter().filter(|fault| kind.is_due_to(fault)) {
        hit.extend(fault.targets.iter().copied());
        match fault.fault.spec.inner() {
            // A placement is a defence only if it survives the loss of its largest domain.
            FaultSpec::Correlated { domain, .. } => in_domains += largest_domain(changed, *domain),
            spec if spec.target() == Some(&Target::All) => return false,
            _ => alone.extend(fault.targets.iter().copied()),
        }
    }
    hit.len() > kind.tolerated(written) && in_domains + alone.len() <= kind.tolerated(changed)
}

/// Returns whether a fault has what the switch acts on, according to the mechanisms' catalogue.
fn switch_helps(switch: &str, on: bool, fault: &AssessedFault, run: &Assessment<'_>) -> bool {
    use CorruptionSite::{Disk, Transit};
    use FaultEffect as E;
    use FaultSpec as F;
    let spec = fault.fault.spec.inner();
    let effect = fault.effect;
    let on_leader = hits_leader(run, fault);
    let on_follower = fault.targets.len() > usize::from(on_leader);
    let is_partial = matches!(spec, F::Partition { kind: Cut::Partial, .. });
    let is_lossy = matches!(effect, E::LostOutbound | E::LostInbound | E::LostBothWays);
    let is_late = matches!(effect, E::Paused | E::DelayedMessages);
    let is_down = Faulty::Down.is_due_to(fault);
    let loses_leader = on_leader && (is_down || is_late || fault.is_partition());
    let scene = run.session.scene();
    let down = scene.nodes.iter().filter(|node| node.life == ProcessState::Down).count();
    let spare = Faulty::Down.tolerated(run.session.scenario());
    let is_on = |switch| scene.switches.contains(&(switch, true));
    match (switch, on) {
        ("staged_rollout", true) => matches!(spec, F::Config { .. }),
        ("deep_check", true) => detects(Probe::Deep, spec),
        ("synthetic", true) => detects(Probe::Synthetic, spec),
        ("anomaly", true) => detects(Probe::Anomaly, spec),
        ("ejection", true) => {
            let monitors = &run.session.scenario().monitors;
            !on_leader && monitors.iter().any(|monitor| detects(monitor.probe, spec))
        }
        // It stops a node that misses the leader's heartbeats from deposing the leader.
        ("pre_vote", true) => match effect {
            E::LostOutbound => on_leader,
            E::LostInbound | E::LostBothWays | E::Paused => on_follower || is_partial,
            E::DelayedMessages => true,
            _ => on_follower && matches!(spec, F::ClockDrift { .. }),
        },
        ("check_quorum", true) => {
            effect == E::LostInbound || is_partial || on_leader && fault.is_partition()
        }
        ("read_index" | "check_lease", true) => loses_leader && !is_down,
        ("fencing", true) | ("lease_reads", false) => {
            loses_leader && !is_down || effect == E::WrongClock
        }
        ("cooperative" | "copy_first" | "catch_up", true) => loses_leader,
        ("sloppy", true) => fault.is_partition() || is_down && down > spare,
        ("sloppy", false) | ("reconnect", true) => fault.is_partition(),
        ("reconciliation" | "read_repair" | "anti_entropy", true) => {
            is_lossy || matches!(spec, F::CrashRecovery { .. })
        }
        ("suspicion", true) => is_lossy || is_late,
        ("retry", true) => is_lossy || is_down || effect == E::DroppedRequests,
        ("idempotency", true) => (is_lossy || is_late) && is_on("retry"),
        ("inbox_first", true) => matches!(spec, F::Pause { .. } | F::Slow { .. }),
        ("monotonic_clock", true) => matches!(spec, F::ClockStep { .. }),
        ("ask_first", true) => effect == E::WrongClock,
        // It only turns a stall into a failover.
        ("disk_watchdog", true) => stalls_disk(spec) && on_leader && spare > 0,
        ("sync_first", true) => matches!(
            spec,
            F::CrashRecovery { disk: CrashDurability::UnsyncedLost, .. }
                | F::ForgetfulDisk { disk: CrashDurability::UnsyncedLost, .. }
                | F::Correlated { effect: Effect::PowerLoss, .. }
        ),
        ("checksum", true) => matches!(spec, F::FlipBit { place: Disk | Transit, .. }),
        ("scrub", true) => matches!(spec, F::FlipBit { place: Disk, .. }),
        ("update_signatures", true) if matches!(spec, F::FlipBit { .. }) => true,
        ("signatures" | "update_signatures" | "incarnation_signatures", true) => {
            Faulty::Lying.is_due_to(fault)
        }
        ("load_shedding" | "bulkhead" | "deadlines", true) => effect == E::ExtraLoad,
        ("retry_budget" | "backoff", true) => effect == E::ExtraLoad && is_on("retry"),
        _ => false,
    }
}

fn stalls_disk(fault: &FaultSpec) -> bool {
    match fault {
        FaultSpec::SlowDisk { by, .. } => *by >= PATIENCE,
        _ => matches!(fault, FaultSpec::FrozenDisk { .. }),
    }
}

/// Returns whether a kind of monitor can notice a gray failure.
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
    let (Some(graph), Ok((path, _))) = (scenario.service_graph(), overrides::parts(text)) else {
        return false;
    };
    let adds_capacity = matches!(path.rsplit('.').next(), Some("pool" | "workers"));
    if adds_capacity && Faulty::Down.is_due_to(fault) {
        return false;
    }
    graph.parts.iter().any(|service| {
        service.copies().any(|node| fault.targets.contains(&node))
            && path.split('.').any(|name| name == service.name)
    })
}

/// Returns the change that gives a cluster a monitor with a deep health check or with anomaly
/// detection, if that is meant for the fault and no monitor has it.
fn better_monitor(probe: Probe, fault: &AssessedFault, scenario: &Scenario) -> Option<Change> {
    let has_one = scenario.monitors.iter().any(|monitor| monitor.probe == probe);
    let is_wanted =
        detects(probe, fault.fault.spec.inner()) && !has_one && scenario.services().is_none();
    let setting = if probe == Probe::Deep { DEEP_MONITOR } else { ANOMALY_MONITOR };
    is_wanted.then(|| Change::Setting(setting.to_owned()))
}

/// Lists the monitors that could notice a gray fault, each with its name in the menu.
pub(crate) fn monitors_against(
    faults: &[&AssessedFault],
    scenario: &Scenario,
) -> Vec<(&'static str, Change)> {
    let mut rows = Vec::new();
    for (probe, name) in
        [(Probe::Deep, "with a deep health check"), (Probe::Anomaly, "with anomaly detection")]
    {
        let change = faults.iter().find_map(|fault| better_monitor(probe, fault, scenario));
        rows.extend(change.map(|change| (name, change)));
    }
    rows
}

/// Returns the fault that a mechanism needs, if the run neither has nor schedules one.
pub(crate) fn missing_prerequisite(change: &Change, session: &Session) -> Option<Prerequisite> {
    use FaultEffect as E;
    let (prerequisite, effects): (_, &[E]) = match change {
        Change::Switch { switch: "checksum" | "scrub", .. } => {
            (Prerequisite::CorruptData, &[E::CorruptData])
        }
        Change::Switch { switch: "monotonic_clock", .. } => {
            (Prerequisite::ClockJump, &[E::WrongClock])
        }
        Change::Switch { switch: "update_signatures" | "incarnation_signatures", .. } => {
            (Prerequisite::Forgery, &[E::FalseMessages, E::ConflictingMessages, E::CorruptData])
        }
        _ => return None,
    };
    let so_far = session.at_end().faults().into_iter().map(|(fault, _)| fault.spec);
    let scheduled = session.scenario().faults.iter().map(|planned| planned.fault.clone());
    let mut all = so_far.chain(scheduled);
    let has_one = all.any(|spec| effects.contains(&FaultEffect::from_fault(spec.inner())));
    (!has_one).then_some(prerequisite)
}
