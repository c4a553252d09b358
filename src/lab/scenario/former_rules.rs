//! Keeps replays verifiable that were recorded before their protocol gained a rule.
//!
//! Up to 0.4.0, PBFT did not resend a backlog. Up to 0.5.0, SWIM did not repeat a refutation. A run
//! that loses messages can therefore have another digest now. A replay does not name its release. If
//! it diverges, it is run again with that rule switched off. The switch is part of the scenario, so
//! that reruns and saved files keep it.

use super::{PlannedSwitch, Scenario};
use crate::mechanisms::rules::{REPEAT_REFUTATION, RESEND_BACKLOG};
use crate::protocols::ProtocolSpec;
use crate::sim::Span;

const fn added_rule(scenario: &Scenario) -> Option<&'static str> {
    match scenario.protocol {
        ProtocolSpec::Pbft(_) => Some(RESEND_BACKLOG),
        ProtocolSpec::Swim(_) => Some(REPEAT_REFUTATION),
        _ => None,
    }
}

fn switch(rule: &str) -> PlannedSwitch {
    PlannedSwitch { at: Span::ZERO, switch: rule.to_owned(), on: false }
}

/// Returns the scenario as those releases ran it, or `None` if that makes no difference.
pub(crate) fn scenario(current: &Scenario) -> Option<Scenario> {
    let rule = added_rule(current).filter(|_| dropped_rule(current).is_none())?;
    let mut former = current.clone();
    former.switches.insert(0, switch(rule));
    Some(former)
}

/// Returns the scenario without the switch.
pub(crate) fn removed(scenario: &Scenario) -> Scenario {
    let mut current = scenario.clone();
    current.switches.retain(|planned| !is_switch(scenario, planned));
    current
}

/// Returns the rule that is off, if a scenario runs its protocol as those releases did.
pub(crate) fn dropped_rule(scenario: &Scenario) -> Option<&'static str> {
    added_rule(scenario).filter(|rule| scenario.switches.contains(&switch(rule)))
}

/// Returns whether `planned` is the switch. Unlike others, it is set before the run starts, because
/// an input would change the digest.
pub(crate) fn is_switch(scenario: &Scenario, planned: &PlannedSwitch) -> bool {
    added_rule(scenario).is_some_and(|rule| *planned == switch(rule))
}
