//! Fault-tolerance mechanisms, which contain an error before it spreads.
//!
//! `catalogue` describes each mechanism and its limits, grouped by topic. `retry`,
//! `circuit_breaker` and `load_balancer` implement three that clients and services share. All
//! others are implemented by the protocol or client that uses them, which emits
//! `ProtocolEvent::Contained` with the catalogue name when the mechanism stops an error.
//!
//! Some mechanisms emit no such event, because their effect is indistinguishable from normal
//! operation: fsync before acknowledging, anti-entropy, reconnect, the monotonic clock and phi
//! accrual. Only a run without them shows what they prevent.
//!
//! The catalogue does not claim that a mechanism helps in a given run. To find out, turn it off and
//! repeat the run.
//!
//! CONTRIBUTING.md says how to add a mechanism.

pub mod catalogue;
pub mod circuit_breaker;
mod display_names;
pub mod load_balancer;
pub mod retry;
pub mod rules;
mod setting_safety_impact;

pub use display_names::{deserialize_switch, option_effect, setting_id, setting_title, title};
pub use setting_safety_impact::{SafetyRole, safety_role};

/// The description of a fault-tolerance mechanism.
#[derive(Debug)]
pub struct Mechanism {
    /// The stable identifier used in files, traces and JSON output.
    pub name: &'static str,
    /// Text that describes the errors that the mechanism stops from spreading.
    pub contains: &'static str,
    /// Text that describes the errors that the mechanism does not protect against.
    pub does_not_contain: &'static str,
    /// Text that describes the mechanism's overhead and other drawbacks.
    pub costs: &'static str,
    /// Citation of the paper or book that describes the mechanism.
    pub source: &'static str,
    /// The name of the on/off setting that controls the mechanism, or `None` if the mechanism is an
    /// essential part of the algorithm.
    pub switch: Option<&'static str>,
}

/// All fault-tolerance mechanisms, in groups such as elections, gossip and overload.
pub(crate) static MECHANISMS: &[&[Mechanism]] = &[
    &catalogue::clients::CLIENTS,
    &catalogue::elections::ELECTIONS,
    &catalogue::paxos_ballots::BALLOTS,
    &catalogue::overload::LOAD,
    &catalogue::log_replication::LOGS,
    &catalogue::membership_changes::MEMBERS,
    &catalogue::quorums::PROMISES,
    &catalogue::data_integrity::INTEGRITY,
    &catalogue::quorum_stores::REPLICAS,
    &catalogue::failure_detectors::DETECTORS,
    &catalogue::byzantine_detection::LIARS,
    &catalogue::gossip::EPIDEMICS,
    &catalogue::bft_agreement::AGREEMENTS,
    &catalogue::primary_backup::LEASES,
    &catalogue::correlated_failures::PLACEMENT,
    &catalogue::monitoring::OBSERVERS,
];

/// Iterates over every mechanism.
pub fn all() -> impl Iterator<Item = &'static Mechanism> {
    MECHANISMS.iter().copied().flatten()
}

/// Finds a mechanism by its name.
pub fn find(name: &str) -> Option<&'static Mechanism> {
    all().find(|mechanism| mechanism.name == name)
}

/// Finds the mechanism that is controlled by the on/off setting named `switch`.
pub fn of_switch(switch: &str) -> Option<&'static Mechanism> {
    all().find(|mechanism| mechanism.switch == Some(switch))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_and_switches_are_unique_and_descriptions_are_sentences() {
        let mut names = BTreeSet::new();
        for mechanism in all() {
            assert!(names.insert(mechanism.name), "{}", mechanism.name);
            if let Some(switch) = mechanism.switch {
                let found = of_switch(switch).expect("it has the switch");
                assert_eq!(found.name, mechanism.name, "{switch} turns two mechanisms");
            }
            for text in [mechanism.contains, mechanism.does_not_contain, mechanism.costs] {
                assert!(text.ends_with('.'), "{}: {text}", mechanism.name);
                assert!(text.starts_with(char::is_uppercase), "{}: {text}", mechanism.name);
            }
        }
        assert!(find("quorum").is_some() && find("hope").is_none());
    }
}
