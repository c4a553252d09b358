//! Marks the learner's response.

use super::Node;
use super::case::fault::{Fault, Home, Kind};
use super::case::situation::Situation;
use super::mitigation::{Action, Plan, cured_at, includes};
use super::scoring::{Outcome, exceeds};
use crate::sim::Instant;

/// What is wrong with a response, from the worst. A good response has no flaw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flaw {
    /// It destroyed data, the quorum or a service, or it put data at risk.
    Destructive,
    /// Clients suffered more than if nobody had acted.
    Harmful,
    /// The recommended response leaves less broken.
    Unfinished,
    /// This node's rebuild began on the bad release.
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
pub(super) struct Yardsticks<'a> {
    pub wait: &'a Outcome,
    pub best: &'a Outcome,
    /// The recommended response without the steps that only stop the harm.
    pub plain: &'a Outcome,
}

/// Lists the flaws of the outcome `own`, from the worst. `situations` are those that it is the mean
/// of, with the real one first.
pub(super) fn flaws(
    situations: &[&Situation],
    own: &Outcome,
    others: &Yardsticks<'_>,
) -> Vec<Flaw> {
    let (situation, plan, Yardsticks { wait, best, plain }) = (situations[0], &own.plan, others);
    let mut flaws = Vec::from_iter((!own.damage.is_empty()).then_some(Flaw::Destructive));
    flaws.extend(own.harms_more(wait).then_some(Flaw::Harmful));
    flaws.extend((own.leftovers() > best.leftovers()).then_some(Flaw::Unfinished));
    let is_complete = flaws.is_empty();
    flaws.extend(
        situation.faults.iter().find_map(|fault| premature(fault, plan)).map(Flaw::Premature),
    );
    for (_, action) in plan.iter().filter(|step| !is_justified(situations, plan, **step)) {
        if !flaws.contains(&Flaw::Needless(*action)) {
            flaws.push(Flaw::Needless(*action));
        }
    }
    let unreported = situation.faults.iter().position(Fault::needs_escalation);
    flaws.extend(unreported.filter(|_| !includes(plan, Action::Escalate)).map(Flaw::Unreported));
    // A prompt repair is not slow, even if it takes another team's time.
    let allowed = best.during.max(plain.during) + wait.in_grace;
    flaws.extend((is_complete && exceeds(own.during, allowed)).then_some(Flaw::Slow));
    flaws
}

fn premature(fault: &Fault, plan: &Plan) -> Option<Node> {
    let node = *fault.nodes.first().filter(|_| fault.kind == Kind::ForgesValues)?;
    let position = |action| plan.iter().rposition(|(_, it)| *it == action);
    let is_early = position(Action::Replace(node))? < position(Action::RollBack)?;
    (fault.home == Home::Release && is_early).then_some(node)
}

/// Returns whether an action makes sense with any of the faults that were possible.
fn is_justified(situations: &[&Situation], plan: &Plan, (at, action): (Instant, Action)) -> bool {
    let mut broken = situations.iter().flat_map(|it| &it.faults).filter(|it| it.needs_repair());
    match action {
        // If a node is put back, any mistake lay in taking it out.
        Action::Escalate | Action::Return(_) => true,
        // Nobody can know that a recent deploy is innocent.
        Action::RollBack => broken.next().is_some(),
        Action::Shed => broken.any(|fault| fault.kind == Kind::Surge),
        Action::Replace(node) => {
            let mut real = situations[0].faults.iter().filter(|it| it.nodes == [node]);
            let was_cured = real.any(|it| cured_at(plan, it).is_some_and(|cured| cured < at));
            broken.filter(|it| it.nodes == [node]).any(|fault| {
                let is_hardware = fault.home == Home::Machine || fault.is_silent();
                fault.kind == Kind::ForgesValues || is_hardware && !was_cured
            })
        }
        Action::Restart(node) | Action::Remove(node) => broken.any(|it| it.nodes.contains(&node)),
    }
}
