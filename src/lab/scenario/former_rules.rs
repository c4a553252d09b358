//! Reproduces the behaviour of earlier releases, so that their replays can still be verified.
//!
//! A *rule* here is a change of behaviour that altered ordinary runs. Each has a switch that turns
//! it off:
//!
//! | Up to | The runs lacked | Its switch |
//! |---|---|---|
//! | 0.4.0 | PBFT's resending of a backlog | `resend_backlog` |
//! | 0.5.0 | SWIM's repeated refutation | `repeat_refutation` |
//! | 0.7.0 | All later bug fixes that also change runs which never hit the bug | `rules_after_0_7` |
//!
//! A replay does not name its release. If it diverges, it is run again with those rules switched
//! off. The switches are part of the scenario, so that reruns and saved files keep them.
//!
//! A fix that changes only the runs that hit its bug has no switch. Their replays diverge.

use super::{PlannedSwitch, Scenario};
use crate::mechanisms::rules::{REPEAT_REFUTATION, RESEND_BACKLOG};
use crate::protocols::ProtocolSpec;
use crate::sim::Span;
use crate::sim::protocol::outbox::RULES_AFTER_0_7;

/// Lists the added rules that affect a scenario's protocol, newest first.
const fn added_rules(scenario: &Scenario) -> &'static [&'static str] {
    match scenario.protocol {
        ProtocolSpec::Pbft(_) => &[RULES_AFTER_0_7, RESEND_BACKLOG],
        ProtocolSpec::Swim(_) => &[RULES_AFTER_0_7, REPEAT_REFUTATION],
        _ => &[RULES_AFTER_0_7],
    }
}

fn switch_off(rule: &str) -> PlannedSwitch {
    PlannedSwitch { at: Span::ZERO, switch: rule.to_owned(), on: false }
}

/// Returns the scenario as earlier releases ran it, newest first.
pub(crate) fn scenarios(current: &Scenario) -> Vec<Scenario> {
    let mut all = Vec::new();
    let mut former = current.clone();
    for rule in added_rules(current) {
        if !former.switches.contains(&switch_off(rule)) {
            former.switches.insert(0, switch_off(rule));
            all.push(former.clone());
        }
    }
    all
}

/// Returns the scenario without the switches that turn rules off.
pub(crate) fn with_current_rules(scenario: &Scenario) -> Scenario {
    let mut current = scenario.clone();
    current.switches.retain(|planned| !is_switch(scenario, planned));
    current
}

/// Lists the rules that are off, if a scenario runs as an earlier release did.
pub(crate) fn dropped_rules(scenario: &Scenario) -> Vec<&'static str> {
    let rules = added_rules(scenario).iter().copied();
    rules.filter(|rule| scenario.switches.contains(&switch_off(rule))).collect()
}

/// Returns whether `planned` turns a rule off. Unlike others, such a switch is set before the run
/// starts, because an input would change the digest.
pub(crate) fn is_switch(scenario: &Scenario, planned: &PlannedSwitch) -> bool {
    added_rules(scenario).iter().any(|rule| *planned == switch_off(rule))
}
