//! The rules that detect abnormal conditions, such as a lost quorum, in a trace.
//!
//! To add a condition, add a [`ConditionKind`](super::condition_kind::ConditionKind), give it a row
//! in `relevance_table`, log it in a rule here, give it a sentence in `render::conditions`, and
//! check that sentence in `causes::testing`.

mod altered_data;
mod client_requests;
mod decisions;
mod fault_effects;
mod heartbeats;
mod hidden_impairments;
mod late_writes;
mod leadership;
pub(super) mod membership_change_errors;
mod messages;
mod oracle_errors;
mod overload;
mod pool_waits;
mod quorum;
mod replica_data;
mod rotation;
mod service_calls;
#[cfg(test)]
mod tests;
mod unread_messages;
mod unvoted_aborts;
mod vote_tally;

use std::fmt::Debug;

use faultlab_lab::Scenario;
use faultlab_lab::scenario::build_simulation;
use faultlab_sim::model::work_queue::INBOX_FIRST;
use faultlab_sim::{TraceLevel, TraceSink};

use super::Observation;
use super::condition_log::ConditionLog;

/// Detects one family of abnormal conditions in a trace. Rules are independent of each other.
pub(super) trait Rule: Debug + Send + Sync {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog);
}

/// Creates the rules that apply to a scenario.
pub(super) fn rules_for(scenario: &Scenario) -> Vec<Box<dyn Rule>> {
    let mut rules: Vec<Box<dyn Rule>> = vec![
        Box::<oracle_errors::OracleErrors>::default(),
        Box::new(messages::Messages::new(scenario)),
        Box::<altered_data::Tampering>::default(),
        Box::new(overload::Overload::new(scenario)),
        Box::<decisions::Decisions>::default(),
    ];
    if let Some(services) = service_calls::Services::new(scenario) {
        rules.push(Box::new(services));
        if let Some(rotation) = rotation::Rotation::new(scenario) {
            rules.push(Box::new(rotation));
        }
        return rules;
    }

    // The remaining rules are for the replicas of a protocol, and not for a graph of services.
    rules.push(Box::<client_requests::Requests>::default());
    rules.push(Box::<fault_effects::FaultEffects>::default());
    rules.push(Box::new(replica_data::Replicas::new(scenario)));
    rules.push(Box::<heartbeats::Heartbeats>::default());
    rules.push(Box::<leadership::Leadership>::default());
    rules.push(Box::<quorum::Quorum>::default());
    if scenario.protocol.facts().runs_transactions {
        rules.push(Box::<unvoted_aborts::UnvotedAborts>::default());
    }
    if scenario.built_in_characteristics().lock_service.is_some() {
        rules.push(Box::<late_writes::LateWrites>::default());
    }
    // A timeout can overtake a waiting message only if the scenario turns off the setting that
    // makes nodes read their inbox first.
    if scenario.switches.iter().any(|planned| planned.switch == INBOX_FIRST && !planned.on) {
        rules.push(Box::new(unread_messages::UnreadMessages::new(scenario)));
    }
    rules.push(Box::<membership_change_errors::Membership>::default());
    rules
}

/// Returns whether the feature toggle `switch` exists in the scenario and is initially off.
fn is_switch_off(scenario: &Scenario, switch: &str) -> bool {
    // Build the simulation without running it, only to read its initial settings.
    let seed = 0;
    let world = build_simulation::world(scenario, seed, &mut TraceSink::new(TraceLevel::Nothing));
    world.scene().switches.iter().any(|&(name, is_on)| name == switch && !is_on)
}
