//! Marks the learner's response to an incident, by listing its flaws.
//!
//! A response is judged by its [`Outcome`] in reruns, against those of waiting and of the
//! recommended steps.
//!
//! The *response* is the learner's list of repair actions. Its *cost* is the number of bad requests
//! during the incident, which is [`Outcome::during`].

use faultlab_sim::Instant;

use super::Node;
use super::case::fault::{Fault, Kind, Location};
use super::case::situation::Situation;
use super::mitigation::{Action, Plan, TimedAction, cured_at, includes};
use super::scoring::{Outcome, clearly_exceeds};

/// What is wrong with a response, from the worst. A good response has no flaw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Flaw {
    /// It destroyed data, the quorum or a service, or it put data at risk.
    Destructive,
    /// Clients suffered more than if nobody had acted.
    Harmful,
    /// The recommended response leaves less broken.
    Unfinished,
    /// This node's rebuild began before the bad release was rolled back.
    Premature(Node),
    /// This action was aimed at something that was not broken, or that a lesser step repairs.
    Needless(Action),
    /// The situation's fault at this index had to be escalated.
    Unreported(usize),
    /// The recommended response costs clearly less, even with some time to think.
    Slow,
    /// It is good on average, but with the real fault it does more harm than waiting.
    Unlucky,
}

/// The outcomes that a response is measured against.
pub(super) struct Baselines<'a> {
    pub waiting: &'a Outcome,
    /// The recommended response.
    pub best: &'a Outcome,
    /// The recommended response without the steps that only stop the harm.
    pub repair_only: &'a Outcome,
}

/// Lists the flaws of a response, from the worst. `outcome` is its mean over `situations`: the real
/// one, and then those that the learner could not tell apart from it.
pub(super) fn flaws(
    situations: &[&Situation],
    outcome: &Outcome,
    baselines: &Baselines<'_>,
) -> Vec<Flaw> {
    let faults = &situations[0].faults;
    let plan = &outcome.plan;
    let mut flaws = Vec::new();

    if !outcome.damage.is_empty() {
        flaws.push(Flaw::Destructive);
    }
    if outcome.harms_more(baselines.waiting) {
        flaws.push(Flaw::Harmful);
    }
    if outcome.leftover_count() > baselines.best.leftover_count() {
        flaws.push(Flaw::Unfinished);
    }
    // Only a response without any of the three flaws above can be marked as slow.
    let is_successful = flaws.is_empty();

    if let Some(fault) = faults.iter().find(|fault| is_rebuilt_too_early(fault, plan)) {
        flaws.push(Flaw::Premature(fault.nodes[0]));
    }
    for &TimedAction { at, action } in plan {
        let flaw = Flaw::Needless(action);
        if !is_justified(situations, plan, action, at) && !flaws.contains(&flaw) {
            flaws.push(flaw);
        }
    }
    if let Some(index) = faults.iter().position(Fault::needs_escalation)
        && !includes(plan, Action::Escalate)
    {
        flaws.push(Flaw::Unreported(index));
    }

    // Allow the cost of the recommended response or of the repair alone, whichever is higher, so
    // that a prompt repair is never slow. Add what waiting costs during the time allowed to think.
    let prompt_cost = baselines.best.during.max(baselines.repair_only.during);
    let allowed_cost = prompt_cost + baselines.waiting.in_grace;
    if is_successful && clearly_exceeds(outcome.during, allowed_cost) {
        flaws.push(Flaw::Slow);
    }
    flaws
}

/// Returns whether a release makes a node forge values, and the plan last replaces that node before
/// it rolls the release back.
fn is_rebuilt_too_early(fault: &Fault, plan: &Plan) -> bool {
    if fault.kind != Kind::ForgesValues || fault.location != Location::Release {
        return false;
    }
    let position = |wanted| plan.iter().rposition(|timed| timed.action == wanted);
    match (position(Action::Replace(fault.nodes[0])), position(Action::RollBack)) {
        (Some(replacement), Some(rollback)) => replacement < rollback,
        _ => false,
    }
}

/// Returns whether an action of `plan` makes sense with any of the faults that were possible.
fn is_justified(situations: &[&Situation], plan: &Plan, action: Action, at: Instant) -> bool {
    let mut possible_faults = situations
        .iter()
        .flat_map(|situation| &situation.faults)
        .filter(|fault| fault.needs_repair());
    match action {
        // If a node is put back, any mistake lay in taking it out.
        Action::Escalate | Action::Return(_) => true,
        // If anything needs repair, a rollback is justified: nobody can know that a recent deploy
        // is innocent.
        Action::RollBack => possible_faults.next().is_some(),
        Action::Shed => possible_faults.any(|fault| fault.kind == Kind::Surge),
        Action::Restart(node) | Action::Remove(node) => {
            possible_faults.any(|fault| fault.nodes.contains(&node))
        }
        // A replacement is justified for forged data, and for a fault that may be in the hardware
        // unless an earlier action had already cured it.
        Action::Replace(node) => {
            let was_cured = was_cured_before(situations[0], plan, node, at);
            possible_faults.filter(|fault| fault.nodes == [node]).any(|fault| {
                let may_be_hardware = fault.location == Location::Machine || fault.is_silent();
                fault.kind == Kind::ForgesValues || (may_be_hardware && !was_cured)
            })
        }
    }
}

/// Returns whether `plan` had ended a fault of `node` alone before the time `at`.
fn was_cured_before(situation: &Situation, plan: &Plan, node: Node, at: Instant) -> bool {
    let faults = situation.faults.iter().filter(|fault| fault.nodes == [node]);
    faults.filter_map(|fault| cured_at(plan, fault)).any(|cured_at| cured_at < at)
}
