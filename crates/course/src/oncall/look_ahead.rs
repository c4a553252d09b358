//! The *look-ahead*: further faults that test a system after the learner has repaired it.
//!
//! Moving the leadership away hides a faulty node, and stopping a node costs nothing until another
//! fails. So each rerun goes on after the incident: the store's first leader becomes leader again,
//! another of its nodes reboots, and then a zone loses power.
//!
//! ```text
//! end of the incident
//! |- handover -|---- CALM ----|- POWER_LOSS -|- 2 s -|
//! | store only |<----------- LOOK_AHEAD ------------>|
//! ```
//!
//! The *handover* is the election that makes the first leader lead again. Its bad requests are not
//! counted.

use faultlab_protocols::faults::{Effect, FaultSpec};
use faultlab_sim::{FaultId, Input, Instant, Rate, Span, TimedInput};

use super::case::fault::{self, Fault, Kind, target, zone_fault};
use super::case::situation::Situation;
use super::mitigation::Leftover;
use super::observe::run::Run;
use super::observe::telemetry::before;
use super::system::LARGE_ZONES;
use super::{Node, System, schedule};

/// The index of the main fault among a situation's faults.
const MAIN_FAULT: usize = 0;
/// The time for which only the first leader can reach a quorum, so that it wins an election.
const HANDOVER: Span = Span::secs(2);
/// The time for requests to settle before and after the handover.
const SETTLE: Span = Span::secs(1);
/// The interval at which the parts of a network delay return after the handover.
const DELAY_RETURN_INTERVAL: Span = Span::millis(300);
/// The time for which an uncured fault can do harm before the power loss.
const CALM: Span = Span::secs(10);
const POWER_LOSS: Span = Span::secs(3);
/// The time that is counted after the incident.
pub const LOOK_AHEAD: Span = Span(CALM.0 + POWER_LOSS.0 + Span::secs(2).0);

/// Schedules the faults that follow the `end` of the incident. Returns the time from which bad
/// requests count again.
pub(super) fn schedule_faults(
    run: &mut Run,
    situation: &Situation,
    leftovers: &[Leftover],
    end: Instant,
) -> Instant {
    let system = situation.system;
    let unrepaired = unrepaired_nodes(situation, leftovers);
    let mut start = end;

    if system == System::Store {
        run.schedule(handover(situation, leftovers, end + SETTLE));
        start = end + SETTLE + HANDOVER + SETTLE;

        // Reboot one healthy follower, to test whether the store can still spare a node.
        let healthy = system.nodes_except(&unrepaired);
        let follower = healthy.into_iter().find(|node| *node != situation.leader);
        let reboot = follower.map(|node| fault::restart(system, node, POWER_LOSS));
        run.schedule(reboot.map(|spec| injection(system, start + SETTLE, &spec, None)));
    }

    // Losing a zone whose nodes are out already would test nothing.
    let healthiest_zone = LARGE_ZONES
        .into_iter()
        .min_by_key(|zone| unrepaired.iter().filter(|node| system.zone(**node) == *zone).count())
        .unwrap_or_default();
    let outage = zone_fault(healthiest_zone, Effect::PowerLoss);
    run.schedule([injection(system, start + CALM, &outage, Some(POWER_LOSS))]);
    start
}

/// Returns the inputs that make the store's first leader win an election, if it is running.
fn handover(situation: &Situation, leftovers: &[Leftover], at: Instant) -> Vec<TimedInput> {
    let system = situation.system;
    // Drop all messages among the other nodes, so that none of them can collect a quorum of votes.
    let others = target(&system.nodes_except(&[situation.leader]));
    let disconnect_others =
        FaultSpec::ChannelOmission { from: others.clone(), to: others, rate: Rate::ALWAYS };
    let mut inputs = vec![injection(system, at, &disconnect_others, Some(HANDOVER))];
    inputs.extend(suspend_slowness(situation, leftovers, at));
    inputs
}

/// Returns the inputs that lift an uncured slow disk or network for the handover that begins `at`.
/// A slow node would be too late with its votes, whereas real systems transfer the leadership
/// without such a race.
fn suspend_slowness(situation: &Situation, leftovers: &[Leftover], at: Instant) -> Vec<TimedInput> {
    if !leftovers.contains(&Leftover::Fault(MAIN_FAULT)) {
        return Vec::new();
    }
    let system = situation.system;
    let main_fault = &situation.faults[MAIN_FAULT];
    let part_count = match main_fault.kind {
        Kind::SlowDisk => 1,
        // Network delay returns in two halves, because one long gap in the heartbeats would start
        // another election.
        Kind::SlowNetwork => 2,
        _ => return Vec::new(),
    };

    let mut inputs = Vec::new();
    for id in situation.fault_ids(MAIN_FAULT) {
        inputs.push(TimedInput { at, input: Input::Heal(id) });
    }
    // Inject the delay again in equal parts, of which the last returns as the handover ends.
    let part = Fault { strength: main_fault.strength / part_count, ..main_fault.clone() };
    let specs = part.specs(system);
    for index in 0..u64::from(part_count) {
        let returns_at = before(at + HANDOVER, Span(DELAY_RETURN_INTERVAL.0 * index));
        inputs.push(injection(system, returns_at, &specs[0], None));
    }
    inputs
}

/// Returns an input of the look-ahead. Its time gives it an id that no other fault has.
fn injection(system: System, at: Instant, spec: &FaultSpec, lasts: Option<Span>) -> TimedInput {
    let id = FaultId((at.0 / 1_000 * 100) as u32);
    TimedInput { at, input: schedule::injection(system, id, spec, lasts) }
}

/// Lists the nodes that are left out of service, or with a fault.
fn unrepaired_nodes(situation: &Situation, leftovers: &[Leftover]) -> Vec<Node> {
    let mut nodes = Vec::new();
    for leftover in leftovers {
        match *leftover {
            Leftover::OutOfService(node) => nodes.push(node),
            Leftover::Fault(index) => nodes.extend(&situation.faults[index].nodes),
            Leftover::Corrupt(_) => {}
        }
    }
    nodes
}
