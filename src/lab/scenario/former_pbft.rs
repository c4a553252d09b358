//! Keeps the PBFT replays of releases up to 0.4.0 verifiable.
//!
//! Those releases did not resend a backlog, so a run that loses messages has another digest now. A
//! replay does not name its release. If it diverges, it is run again with that rule switched off.
//! The switch is part of the scenario, so that reruns and saved files keep it.

use super::{PlannedSwitch, Scenario};
use crate::mechanisms::rules::RESEND_BACKLOG;
use crate::protocols::ProtocolSpec;
use crate::sim::Span;

fn switch() -> PlannedSwitch {
    PlannedSwitch { at: Span::ZERO, switch: RESEND_BACKLOG.to_owned(), on: false }
}

/// Returns the scenario as those releases ran it, or `None` if that makes no difference.
pub(crate) fn scenario(current: &Scenario) -> Option<Scenario> {
    if !matches!(current.protocol, ProtocolSpec::Pbft(_)) || is_used(current) {
        return None;
    }
    let mut former = current.clone();
    former.switches.insert(0, switch());
    Some(former)
}

/// Returns the scenario without the switch.
pub(crate) fn removed(scenario: &Scenario) -> Scenario {
    let mut current = scenario.clone();
    current.switches.retain(|planned| !is_switch(scenario, planned));
    current
}

/// Returns whether a scenario runs PBFT as those releases did.
pub(crate) fn is_used(scenario: &Scenario) -> bool {
    scenario.switches.iter().any(|planned| is_switch(scenario, planned))
}

/// Returns whether `planned` is the switch. Unlike others, it is set before the run starts, because
/// an input would change the digest.
pub(crate) fn is_switch(scenario: &Scenario, planned: &PlannedSwitch) -> bool {
    matches!(scenario.protocol, ProtocolSpec::Pbft(_)) && *planned == switch()
}
