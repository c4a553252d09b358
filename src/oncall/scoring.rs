//! Scores actions by rerunning the incident with each of them.
//!
//! Moving the leadership away hides a sick node, and stopping a node costs nothing until another
//! fails. So each rerun goes on after the incident: the store's first leader leads again, another
//! of its nodes reboots, and then a zone loses power.

use super::case::Case;
use super::case::fault::{self, Fault, Kind, target, zone_fault};
use super::case::situation::Situation;
use super::damage::{self, Damage};
use super::mitigation::{self, Action, Leftover, Plan};
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::{Traffic, WINDOW, before, tick_of};
use super::system::LARGE_ZONES;
use super::{Node, System, schedule};
use crate::faults::{Effect, FaultSpec};
use crate::sim::{FaultId, Input, Instant, Rate, Span, TimedInput};

/// The time from the page to the end of the incident. The slowest action after the last step fits.
pub(crate) const INCIDENT_LENGTH: Span = Span::secs(32);
/// The time that a learner may take beyond the reference procedure without being slow.
const GRACE: Span = Span(3 * PROBE_TIME.0);
/// The time for which only the first leader can reach a quorum, so that it wins an election.
const HANDOVER: Span = Span::secs(2);
/// The time for requests to settle before and after that. The handover's own harm is not counted.
const SETTLE: Span = Span::secs(1);
/// The time for which an uncured fault can do harm before the power loss.
const CALM: Span = Span::secs(10);
const POWER_LOSS: Span = Span::secs(3);
/// The time that is counted after the incident.
pub(crate) const LOOK_AHEAD: Span = Span(CALM.0 + POWER_LOSS.0 + Span::secs(2).0);
/// Scores count as equal if they differ by less than this many requests, about what the luck of one
/// or two elections decides, or by less than an eighth.
pub(crate) const NOISE: u32 = 30;

/// The bad requests of a plan in one rerun, or their mean over several.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outcome {
    pub plan: Plan,
    /// From the page to the end of the incident.
    pub during: u32,
    /// In the look-ahead.
    pub later: u32,
    /// In the time that a learner may take beyond the reference procedure.
    pub in_grace: u32,
    /// What is still wrong after each rerun. The first has the real faults.
    pub left: Vec<Vec<Leftover>>,
    /// What the plan destroyed, with the real faults.
    pub damage: Vec<Damage>,
    /// The reads that returned wrong data until the end of the incident, with the real faults.
    pub wrong: u32,
}

impl Outcome {
    /// Reruns a case with `situation`, which is its own or one that looks the same.
    pub fn of(case: &Case, situation: &Situation, plan: Plan) -> Outcome {
        let (system, mut run) =
            (situation.system, situation.branch(&case.prelude, &situation.faults));
        run.schedule(schedule::inputs(situation, &plan));
        let page = before(case.arrival.now, WINDOW);
        let (end, left) = (page + INCIDENT_LENGTH, mitigation::leftovers(situation, &plan));
        let (weak, mut resumes) = (weak_nodes(situation, &left), end);
        if system == System::Store {
            run.schedule(handover(situation, left.contains(&Leftover::Fault(0)), end + SETTLE));
            resumes = end + SETTLE + HANDOVER + SETTLE;
            let mut spares =
                system.nodes_except(&weak).into_iter().filter(|it| *it != situation.leader);
            let reboot = spares.next().map(|node| fault::restart(system, node, POWER_LOSS));
            run.schedule(reboot.map(|it| injection(system, resumes + SETTLE, &it, None)));
        }
        // Losing a zone whose nodes are out already would test nothing.
        let count = |zone: &&str| weak.iter().filter(|node| system.zone(**node) == *zone).count();
        let zone = LARGE_ZONES.into_iter().min_by_key(count).unwrap_or_default();
        let outage = zone_fault(zone, Effect::PowerLoss);
        run.schedule([injection(system, resumes + CALM, &outage, Some(POWER_LOSS))]);
        let requests = run.finish(resumes + LOOK_AHEAD);
        let (bad, damage) = (&requests.bad, damage::of(situation, &plan, &requests.ledger));
        let wrong = Traffic::sum(requests.traffic.iter().take(tick_of(end))).wrong;
        let count = |from, to| {
            bad.iter().filter(|(began, ended)| *ended > from && *began < to).count() as u32
        };
        let later = bad.iter().filter(|(began, _)| *began >= resumes).count() as u32;
        let in_grace = count(case.solved_at(), case.solved_at() + GRACE);
        Outcome { plan, during: count(page, end), later, in_grace, left: vec![left], damage, wrong }
    }

    /// Combines the reruns of one response, of which the first has the real faults.
    pub fn mean(all: &[&Outcome]) -> Outcome {
        let mean =
            |of: fn(&Outcome) -> u32| all.iter().map(|it| of(it)).sum::<u32>() / all.len() as u32;
        Outcome {
            during: mean(|it| it.during),
            later: mean(|it| it.later),
            in_grace: mean(|it| it.in_grace),
            left: all.iter().flat_map(|it| it.left.clone()).collect(),
            ..all[0].clone()
        }
    }

    /// Returns the number of reruns after which nothing is wrong.
    pub fn restores(&self) -> usize {
        self.left.iter().filter(|it| it.is_empty()).count()
    }

    pub fn leftovers(&self) -> usize {
        self.left.iter().map(Vec::len).sum()
    }

    /// Returns whether clients suffer clearly more than with `other` during the incident.
    pub fn harms_more(&self, other: &Outcome) -> bool {
        exceeds(self.during, other.during)
    }

    pub fn actions(&self) -> Vec<Action> {
        self.plan.iter().map(|(_, action)| *action).collect()
    }
}

pub(super) fn exceeds(one: u32, other: u32) -> bool {
    one >= other + NOISE.max(other / 8)
}

/// Returns an input of the look-ahead. Its time gives it an id that no other fault has.
fn injection(system: System, at: Instant, spec: &FaultSpec, lasts: Option<Span>) -> TimedInput {
    schedule::injection(system, (at, FaultId((at.0 / 1_000 * 100) as u32)), spec, lasts)
}

/// Returns the inputs that make the store's first leader win an election, if it is running.
fn handover(situation: &Situation, is_faulty: bool, at: Instant) -> Vec<TimedInput> {
    let others = target(&situation.system.nodes_except(&[situation.leader]));
    let cut = FaultSpec::ChannelOmission { from: others.clone(), to: others, rate: Rate::ALWAYS };
    let mut inputs = vec![injection(situation.system, at, &cut, Some(HANDOVER))];
    // A slow node would be too late with its votes. Real systems transfer the leadership without
    // that race, so the fault is lifted for the election. Network delay returns in two halves,
    // because one long gap in the heartbeats would start another election.
    let main = &situation.faults[0];
    let parts = match main.kind {
        Kind::SlowDisk if is_faulty => 1,
        Kind::SlowNetwork if is_faulty => 2,
        _ => return inputs,
    };
    inputs.extend(situation.fault_ids(0).map(|id| TimedInput { at, input: Input::Heal(id) }));
    let part = Fault { strength: main.strength / parts, ..main.clone() }.specs(situation.system);
    for index in 0..u64::from(parts) {
        let returns = before(at + HANDOVER, Span::millis(300 * index));
        inputs.push(injection(situation.system, returns, &part[0], None));
    }
    inputs
}

/// Lists the nodes that are left out of service, or with a fault.
fn weak_nodes(situation: &Situation, left: &[Leftover]) -> Vec<Node> {
    let nodes = |it: &Leftover| match *it {
        Leftover::OutOfService(node) => vec![node],
        Leftover::Fault(index) => situation.faults[index].nodes.clone(),
        Leftover::Corrupt(_) => Vec::new(),
    };
    left.iter().flat_map(nodes).collect()
}
