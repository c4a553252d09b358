//! Scores a *plan*, a list of timed repair actions, by rerunning the incident with it and counting
//! the bad requests: those that are slow, fail or return wrong data.
//!
//! Moving the leadership away hides a faulty node, and stopping a node costs nothing until another
//! fails. So each rerun goes on after the incident, in a *look-ahead*: the store's first leader
//! becomes leader again, another of its nodes reboots, and then a zone loses power.
//!
//! ```text
//! first alert                 end          look-ahead
//! |------ INCIDENT_LENGTH ------|- handover -|---- CALM ----|- POWER_LOSS -|- 2 s -|
//! |           `during`          | store only |               `later`               |
//! ```
//!
//! The *handover* is the election that makes the first leader lead again. Its bad requests are not
//! counted.

use super::case::Case;
use super::case::fault::{self, Fault, Kind, target, zone_fault};
use super::case::situation::Situation;
use super::damage::{self, Damage};
use super::mitigation::{self, Action, Leftover, Plan};
use super::observe::probe::PROBE_TIME;
use super::observe::requests::Requests;
use super::observe::run::Run;
use super::observe::telemetry::{Traffic, WINDOW, before, tick_of};
use super::system::LARGE_ZONES;
use super::{Node, System, schedule};
use crate::faults::{Effect, FaultSpec};
use crate::sim::{FaultId, Input, Instant, Rate, Span, TimedInput};

/// The time from the first alert to the end of the incident. It is long enough for the slowest
/// action to complete, even if that begins after the learner's last step.
pub(crate) const INCIDENT_LENGTH: Span = Span::secs(32);
/// The time that a learner may take without being slow, beyond the time of the reference procedure
/// in `diagnosis`.
const GRACE: Span = Span(3 * PROBE_TIME.0);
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
pub(crate) const LOOK_AHEAD: Span = Span(CALM.0 + POWER_LOSS.0 + Span::secs(2).0);
/// Scores count as equal if they differ by less than this many requests, about what the randomness
/// of one or two elections decides, or by less than an eighth.
pub(crate) const NOISE: u32 = 30;

/// The result of a plan in one rerun, or its mean over the reruns with several look-alike faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Outcome {
    pub plan: Plan,
    /// The bad requests from the first alert to the end of the incident.
    pub during: u32,
    /// The bad requests in the look-ahead.
    pub later: u32,
    /// The bad requests in the [`GRACE`] period.
    pub in_grace: u32,
    /// What is still wrong after each rerun. The first has the real faults.
    leftovers: Vec<Vec<Leftover>>,
    /// What the plan destroyed, with the real faults.
    pub damage: Vec<Damage>,
    /// The reads that returned wrong data until the end of the incident, with the real faults.
    pub wrong_reads: u32,
}

impl Outcome {
    /// Reruns a case with `situation`, which is its own or one that looks the same.
    pub fn of(case: &Case, situation: &Situation, plan: Plan) -> Outcome {
        // The learner arrives one window after the first alert.
        let paged_at = before(case.arrival.now, WINDOW);
        let end = paged_at + INCIDENT_LENGTH;
        let leftovers = mitigation::leftovers(situation, &plan);

        let mut run = situation.branch(&case.prelude, &situation.faults);
        run.schedule(schedule::inputs(situation, &plan));
        let look_ahead_start = schedule_look_ahead(&mut run, situation, &leftovers, end);
        let requests = run.finish(look_ahead_start + LOOK_AHEAD);

        let later = requests.bad.iter().filter(|request| request.began >= look_ahead_start).count();
        Outcome {
            during: bad_requests_between(&requests, paged_at, end),
            later: later as u32,
            in_grace: bad_requests_between(&requests, case.solved_at(), case.solved_at() + GRACE),
            leftovers: vec![leftovers],
            damage: damage::of(situation, &plan, &requests.ledger),
            wrong_reads: Traffic::sum(requests.traffic.iter().take(tick_of(end))).wrong,
            plan,
        }
    }

    /// Combines the reruns of one response, of which the first has the real faults.
    pub fn mean(reruns: &[&Outcome]) -> Outcome {
        let count = reruns.len() as u32;
        Outcome {
            during: reruns.iter().map(|rerun| rerun.during).sum::<u32>() / count,
            later: reruns.iter().map(|rerun| rerun.later).sum::<u32>() / count,
            in_grace: reruns.iter().map(|rerun| rerun.in_grace).sum::<u32>() / count,
            leftovers: reruns.iter().flat_map(|rerun| rerun.leftovers.clone()).collect(),
            ..reruns[0].clone()
        }
    }

    pub const fn rerun_count(&self) -> usize {
        self.leftovers.len()
    }

    /// Returns the number of reruns after which nothing is wrong.
    pub fn restored_count(&self) -> usize {
        self.leftovers.iter().filter(|leftovers| leftovers.is_empty()).count()
    }

    /// Returns the number of things that are still wrong, summed over the reruns.
    pub fn leftover_count(&self) -> usize {
        self.leftovers.iter().map(Vec::len).sum()
    }

    /// Returns what is still wrong after the rerun with the real faults.
    pub fn real_leftovers(&self) -> &[Leftover] {
        &self.leftovers[0]
    }

    /// Returns whether clients suffer clearly more than with `other` during the incident.
    pub fn harms_more(&self, other: &Outcome) -> bool {
        clearly_exceeds(self.during, other.during)
    }

    pub fn actions(&self) -> Vec<Action> {
        self.plan.iter().map(|timed| timed.action).collect()
    }
}

/// Returns whether `score` exceeds `other` by more than chance explains. See [`NOISE`].
pub(super) fn clearly_exceeds(score: u32, other: u32) -> bool {
    score >= other + NOISE.max(other / 8)
}

/// Counts the bad requests that were in progress at some time between `from` and `to`.
fn bad_requests_between(requests: &Requests, from: Instant, to: Instant) -> u32 {
    requests.bad.iter().filter(|request| request.ended > from && request.began < to).count() as u32
}

/// Schedules the faults that follow the `end` of the incident. Returns the time from which bad
/// requests count again.
fn schedule_look_ahead(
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

    // A slow node would be too late with its votes. Real systems transfer the leadership without
    // that race, so the fault is lifted for the election. Network delay returns in two halves,
    // because one long gap in the heartbeats would start another election.
    let main_fault = &situation.faults[0];
    let is_uncured = leftovers.contains(&Leftover::Fault(0));
    let part_count = match main_fault.kind {
        Kind::SlowDisk if is_uncured => 1,
        Kind::SlowNetwork if is_uncured => 2,
        _ => return inputs,
    };
    for id in situation.fault_ids(0) {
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
