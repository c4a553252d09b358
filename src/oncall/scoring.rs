//! Scores actions by rerunning the incident with each of them.
//!
//! Moving the leadership away hides a sick node, and stopping a node costs nothing until another
//! fails. So each rerun goes on after the incident: the store's first leader leads again, another
//! of its nodes reboots, and then a zone loses power.

use super::case::fault::{self, Fault, Home, Kind, target, zone_fault};
use super::case::story::Story;
use super::case::{Answer, Case};
use super::mitigation::{self, Action, Leftover, Plan, injection};
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::{WINDOW, before};
use super::system::LARGE_ZONES;
use super::{Node, System};
use crate::faults::{Effect, FaultSpec};
use crate::sim::{Input, Instant, Rate, Span, TimedInput};

/// The time from the page to the end of the incident. The slowest action at the last moment fits.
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
}

impl Outcome {
    /// Reruns a case with `story`, which is its own or one that looks the same.
    pub fn of(case: &Case, story: &Story, plan: Plan) -> Outcome {
        let (system, mut run) = (story.system, story.branch(&case.prelude, &story.faults));
        run.schedule(mitigation::inputs(story, &plan));
        let page = before(case.arrival.now, WINDOW);
        let (end, left) = (page + INCIDENT_LENGTH, mitigation::leftovers(story, &plan));
        let (weak, mut resumes) = (weak_nodes(story, &left), end);
        if system == System::Store {
            run.schedule(handover(story, left.contains(&Leftover::Fault(0)), end + SETTLE));
            resumes = end + SETTLE + HANDOVER + SETTLE;
            let mut spares =
                system.nodes_except(&weak).into_iter().filter(|it| *it != story.leader);
            let reboot = spares.next().map(|node| fault::restart(system, node, POWER_LOSS));
            run.schedule(reboot.map(|it| injection(system, (resumes + SETTLE, 0), &it, None)));
        }
        // Losing a zone whose nodes are out already would test nothing.
        let count = |zone: &&str| weak.iter().filter(|node| system.zone(**node) == *zone).count();
        let zone = LARGE_ZONES.into_iter().min_by_key(count).unwrap_or_default();
        let outage = zone_fault(zone, Effect::PowerLoss);
        run.schedule([injection(system, (resumes + CALM, 0), &outage, Some(POWER_LOSS))]);
        let bad = run.finish(resumes + LOOK_AHEAD).bad;
        let count = |from, to| {
            bad.iter().filter(|(began, ended)| *ended > from && *began < to).count() as u32
        };
        let later = bad.iter().filter(|(began, _)| *began >= resumes).count() as u32;
        let in_grace = count(case.solved_at(), case.solved_at() + GRACE);
        Outcome { plan, during: count(page, end), later, in_grace, left: vec![left] }
    }

    /// Combines the reruns of one plan.
    pub fn mean(all: &[&Outcome]) -> Outcome {
        let mean =
            |of: fn(&Outcome) -> u32| all.iter().map(|it| of(it)).sum::<u32>() / all.len() as u32;
        Outcome {
            plan: all[0].plan.clone(),
            during: mean(|it| it.during),
            later: mean(|it| it.later),
            in_grace: mean(|it| it.in_grace),
            left: all.iter().flat_map(|it| it.left.clone()).collect(),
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

    pub const fn total(&self) -> u32 {
        self.during + self.later
    }

    /// Returns whether this is no worse than `other`, allowing for chance.
    pub fn matches(&self, other: &Outcome) -> bool {
        !exceeds(self.total(), other.total())
    }

    pub fn actions(&self) -> Vec<Action> {
        self.plan.iter().map(|(_, action)| *action).collect()
    }
}

pub(super) fn exceeds(one: u32, other: u32) -> bool {
    one >= other + NOISE.max(other / 8)
}

/// Returns the inputs that make the store's first leader win an election, if it is running.
fn handover(story: &Story, is_faulty: bool, at: Instant) -> Vec<TimedInput> {
    let others = target(&story.system.nodes_except(&[story.leader]));
    let cut = FaultSpec::ChannelOmission { from: others.clone(), to: others, rate: Rate::ALWAYS };
    let mut inputs = vec![injection(story.system, (at, 0), &cut, Some(HANDOVER))];
    // A slow node would be too late with its votes. Real systems transfer the leadership without
    // that race, so the fault is lifted for the election. Network delay returns in two halves,
    // because one long gap in the heartbeats would start another election.
    let main = &story.faults[0];
    let parts = match main.kind {
        Kind::SlowDisk if is_faulty => 1,
        Kind::SlowNetwork if is_faulty => 2,
        _ => return inputs,
    };
    inputs.extend(story.fault_ids(0).map(|id| TimedInput { at, input: Input::Heal(id) }));
    let part = Fault { strength: main.strength / parts, ..main.clone() }.specs(story.system);
    for index in 0..u64::from(parts) {
        let returns = before(at + HANDOVER, Span::millis(300 * index));
        inputs.push(injection(story.system, (returns, 0), &part[0], None));
    }
    inputs
}

/// Lists the nodes that are left out of service, or with a fault.
fn weak_nodes(story: &Story, left: &[Leftover]) -> Vec<Node> {
    let nodes = |it: &Leftover| match *it {
        Leftover::OutOfService(node) => vec![node],
        Leftover::Fault(index) => story.faults[index].nodes.clone(),
        Leftover::Corrupt(_) => Vec::new(),
    };
    left.iter().flat_map(nodes).collect()
}

/// Returns the index of the best outcome. The first must be that of waiting.
///
/// Of the plans that do no more harm than waiting, the best leaves the least broken, then matches the
/// lowest score, and then is the least invasive.
pub(crate) fn best(outcomes: &[Outcome]) -> Option<usize> {
    let safe = outcomes.iter().enumerate().filter(|(_, it)| !it.harms_more(&outcomes[0]));
    let (_, lowest) = safe.clone().min_by_key(|(_, it)| (it.leftovers(), it.total()))?;
    let good = safe.filter(|(_, it)| it.leftovers() == lowest.leftovers() && it.matches(lowest));
    good.min_by_key(|(_, it)| (it.plan.len(), it.actions())).map(|(index, _)| index)
}

/// Returns the actions that repair a fault and all that look like it, and limit its harm meanwhile.
fn remedy(fault: &Fault, answer: &Answer) -> Vec<Action> {
    let node = answer.suspect;
    let cures_all = |action: Action| {
        action.cures(fault) && answer.twins.iter().all(|kind| action.cures(&fault.twin(*kind)))
    };
    match fault.kind {
        _ if !fault.needs_repair() => Vec::new(),
        Kind::Surge => vec![Action::Shed, Action::Escalate],
        Kind::ForgesValues if fault.home == Home::Release => {
            vec![Action::Replace(node), Action::RollBack]
        }
        _ => {
            let actions =
                [Action::RollBack, Action::Restart(node), Action::Replace(node), Action::Escalate];
            Vec::from_iter(actions.into_iter().find(|it| cures_all(*it)))
        }
    }
}

/// Lists the plans that the debrief compares, with waiting first. Each begins when the reference
/// procedure has its diagnosis, and takes one step for each action.
pub(crate) fn candidates(case: &Case) -> Vec<Plan> {
    let story = &case.story;
    let remedies: Vec<_> =
        story.faults.iter().zip(&case.answers).map(|(fault, it)| remedy(fault, it)).collect();
    let mut plans = vec![Vec::new(), remedies.concat()];
    plans.extend(remedies);
    if let [Answer { suspect, .. }] = case.answers[..] {
        plans
            .extend([Action::Restart, Action::Remove, Action::Replace].map(|it| vec![it(suspect)]));
    }
    plans.extend(story.deploy.is_some().then(|| vec![Action::RollBack]));
    plans.extend([vec![Action::Escalate], vec![Action::Shed]]);
    let times = (0..).map(|step| case.solved_at() + Span(PROBE_TIME.0 * step));
    let distinct = plans.iter().enumerate().filter(|(index, plan)| !plans[..*index].contains(plan));
    distinct.map(|(_, plan)| times.clone().zip(plan.clone()).collect()).collect()
}
