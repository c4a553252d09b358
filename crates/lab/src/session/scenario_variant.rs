//! Variants of a scenario that differ by one change, and the conversion of an interactive session
//! to a scenario.
//!
//! A `Change` answers a question such as "would this run have failed with 7 nodes?". `as_written`
//! turns the user's session into a scenario, `Change::all` lists the changes to try, and
//! `Change::start` runs one.
//!
//! A change has several descriptions. For `Change::Nodes(7)` in a five-node cluster:
//!
//! | Method | Result | Use |
//! |---|---|---|
//! | `name`, `Display` | `7 nodes` | the change, on screen |
//! | `lack` | `only 5 nodes` | the weakness that it removes, on screen |
//! | `id` | `7 nodes` | the change, in JSON |
//! | `weakness_id` | `5 nodes, which are too few for this` | the weakness, in JSON |
//! | `settings` | `nodes=7` | the argument of `--set` |
//!
//! A *switch* is an on/off setting. A script's lines are stored among a scenario's switches.

mod quorums;
mod user_commands;
mod zones;

use std::collections::BTreeSet;
use std::fmt;

pub use quorums::quorums_intersect;
use quorums::{majority_settings, with_majorities};
use user_commands::{write_faults, write_switches};
pub(crate) use zones::largest_domain;
pub use zones::tolerates_any_domain;
use zones::{describe_largest_zone, zones_to_spread_over};

use faultlab_protocols::mechanisms::catalogue::{clients, data_integrity, monitoring, overload};
use faultlab_protocols::mechanisms::{self, Mechanism, setting_title};
use faultlab_protocols::protocols::common::fault_bounds::bound;
use faultlab_protocols::protocols::{self, PROTOCOLS, ProtocolSpec};
use faultlab_sim::Span;
use faultlab_sim::model::work_queue::CAPACITY_LIMIT;

use super::same_targets;
use crate::scenario::script::port;
use crate::scenario::switch_overrides::with_settings;
use crate::scenario::{
    PlannedSwitch, Scenario, TopologySpec, build_simulation, mitigations, overrides,
};
use crate::{CustomProtocol, RUN_MAX, Session};

/// Maximum number of extra nodes to try when searching for a cluster that tolerates more faults.
const MORE_NODES_MAX: u16 = 4;

/// A single change to a scenario.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Change {
    /// Turns a mechanism or protocol option on or off from the start of the run.
    Switch {
        /// Name of the feature toggle, such as `pre_vote`.
        switch: &'static str,
        /// Whether to turn the feature toggle on.
        on: bool,
    },
    /// Uses majority quorums, so that any two quorums intersect.
    Majorities,
    /// Spreads the nodes over at least three zones.
    Spread,
    /// Sets the number of nodes.
    Nodes(u16),
    /// Overrides settings in the syntax of `--set`: `api.db.pool = 20`.
    Setting(String),
    /// Replaces the protocol with the named one, using its default settings.
    Algorithm(&'static str),
}

impl Change {
    /// Returns the changed scenario, or `None` if the change is invalid or has no effect.
    pub fn apply(&self, scenario: &Scenario) -> Option<Scenario> {
        // Drop the scenario's expected results, because they may not hold after the change.
        let original = Scenario { cell: None, expect: Vec::new(), ..scenario.clone() };
        let mut changed = original.clone();
        match self {
            Change::Switch { switch, on } => {
                changed.switches.retain(|planned| planned.switch != *switch);
                let planned =
                    PlannedSwitch { at: Span::ZERO, switch: (*switch).to_owned(), on: *on };
                changed.switches.insert(0, planned);
            }
            Change::Majorities => changed.protocol = with_majorities(scenario)?,
            Change::Spread => {
                changed.topology = TopologySpec::Spread { zones: zones_to_spread_over(scenario)? }
            }
            Change::Nodes(nodes) => changed.nodes = *nodes,
            Change::Setting(text) => changed = with_settings(&changed, text).ok()?,
            // A script names the messages and timers of its own protocol.
            Change::Algorithm(_) if !scenario.script.is_empty() => return None,
            Change::Algorithm(name) => {
                changed.protocol = (protocols::find(name)?.make)();
                changed.switches.clear();
            }
        }

        if changed == original || changed.check().is_err() {
            return None;
        }
        same_targets::restore(&original, &mut changed);
        Some(changed)
    }

    /// Starts a run of the scenario with this change applied. Returns `None` if the change does not
    /// apply to the scenario. `custom`, a protocol from another crate, is kept unless the change
    /// selects a different protocol.
    pub fn start(
        &self,
        scenario: &Scenario,
        custom: Option<&CustomProtocol>,
        seed: u64,
    ) -> Option<Session> {
        if let Change::Algorithm(_) = self {
            // `apply` refuses to change the protocol of a scenario with a script. So remove the
            // script and the switches, change the protocol, and then add back what still applies.
            let without_switches =
                Scenario { switches: Vec::new(), script: Vec::new(), ..scenario.clone() };
            let changed = self.apply(&without_switches)?;
            let mut changed = port::adapt(scenario, changed, seed)?;
            carry_switches(scenario, &mut changed);
            return Some(Session::start(retitled(changed), None, seed));
        }
        let changed = self.apply(scenario)?;
        Some(Session::start(retitled(changed), custom.cloned(), seed))
    }

    /// Returns whether this change can affect the session's run. It is `false` only for a change of
    /// quorum sizes in a session with a custom protocol, since such a protocol ignores them.
    pub fn affects(&self, session: &Session) -> bool {
        *self != Change::Majorities || session.custom_protocol().is_none()
    }

    /// Lists the changes that might prevent a failure: flipping each feature toggle in `switches`,
    /// majority quorums, spreading over zones, and more nodes.
    pub fn all(scenario: &Scenario, switches: &[(&'static str, bool)]) -> Vec<Change> {
        // For a service graph, return setting overrides such as `api.db.pool = 20`. Its
        // fault-tolerance mechanisms are configured by settings, not by feature toggles.
        if let ProtocolSpec::Mesh(spec) = &scenario.protocol {
            let settings = mitigations::candidates(spec).into_iter().map(Change::Setting);
            return settings.filter(|change| change.apply(scenario).is_some()).collect();
        }

        let toggles = switches.iter().map(|(switch, on)| Change::Switch { switch, on: !on });
        let larger_clusters = more_tolerant_sizes(scenario).into_iter().map(Change::Nodes);
        toggles
            .chain([Change::Majorities, Change::Spread])
            .chain(larger_clusters)
            .filter(|change| change.apply(scenario).is_some())
            .collect()
    }

    /// Lists the other linearizable protocols that could run this scenario.
    pub fn algorithms(scenario: &Scenario) -> Vec<Change> {
        let current = scenario.protocol.entry();
        PROTOCOLS
            .iter()
            .filter(|entry| {
                entry.name != current.name && entry.properties.contains(&"linearizable")
            })
            .map(|entry| Change::Algorithm(entry.name))
            .filter(|change| change.apply(scenario).is_some())
            .collect()
    }

    /// Returns how far this change is from the protocol's core logic: 1 if it toggles a client or
    /// overload mechanism, 2 if it toggles a data integrity or monitoring mechanism, and 0
    /// otherwise.
    pub fn distance(&self) -> u8 {
        let Change::Switch { switch, .. } = self else { return 0 };
        let is_in =
            |group: &[Mechanism]| group.iter().any(|mechanism| mechanism.switch == Some(*switch));
        if is_in(&data_integrity::INTEGRITY) || is_in(&monitoring::OBSERVERS) {
            2
        } else {
            u8::from(is_in(&clients::CLIENTS) || is_in(&overload::LOAD))
        }
    }

    /// Returns a short display name: `CheckQuorum`, `7 nodes`.
    pub fn name(&self) -> String {
        match self {
            Change::Switch { switch, .. } => setting_title(switch),
            other => other.to_string(),
        }
    }

    /// Describes the scenario's weakness that this change would remove.
    pub fn lack(&self, scenario: &Scenario) -> String {
        match self {
            Change::Switch { switch, on: true } => format!("{} disabled", setting_title(switch)),
            Change::Switch { switch, on: false } => format!("{} enabled", setting_title(switch)),
            Change::Majorities if quorums_intersect(scenario) => {
                "a quorum larger than a majority".to_owned()
            }
            Change::Majorities => "quorums that may not overlap".to_owned(),
            Change::Spread => describe_largest_zone(scenario, "one zone"),
            Change::Nodes(_) => format!("only {} nodes", scenario.nodes),
            Change::Setting(text) => overrides::before(scenario, text),
            Change::Algorithm(_) => scenario.protocol.entry().display_name.to_owned(),
        }
    }

    /// Returns the stable name of the change in JSON output, which must not be reworded.
    pub fn id(&self) -> String {
        match self {
            Change::Switch { switch, on: true } => format!("{} on", name_of(switch)),
            Change::Switch { switch, on: false } => format!("{} off", name_of(switch)),
            Change::Majorities => "majority quorums".to_owned(),
            Change::Spread => "the nodes spread over three zones".to_owned(),
            Change::Nodes(nodes) => format!("{nodes} nodes"),
            Change::Setting(text) => text.clone(),
            Change::Algorithm(name) => (*name).to_owned(),
        }
    }

    /// Like [`Change::lack`], describes the weakness that this change would remove, but in the
    /// stable wording used in JSON output.
    pub fn weakness_id(&self, scenario: &Scenario) -> String {
        match self {
            Change::Switch { switch, on: true } => format!("no {}", name_of(switch)),
            Change::Switch { switch, on: false } => format!("{} is on", name_of(switch)),
            Change::Majorities if quorums_intersect(scenario) => self.lack(scenario),
            Change::Majorities => "quorums that need not share a node".to_owned(),
            Change::Spread => describe_largest_zone(scenario, "one place"),
            Change::Nodes(_) => format!("{} nodes, which are too few for this", scenario.nodes),
            Change::Setting(text) => overrides::before(scenario, text),
            Change::Algorithm(_) => scenario.protocol.entry().name.to_owned(),
        }
    }

    /// Writes the change in the syntax of `--set`, if it can be made that way.
    pub fn settings(&self, scenario: &Scenario) -> Option<String> {
        match self {
            Change::Switch { switch, on } => Some(format!("{switch}={on}")),
            Change::Nodes(nodes) => Some(format!("nodes={nodes}")),
            Change::Setting(text) => Some(text.clone()),
            Change::Majorities => Some(majority_settings(scenario)),
            Change::Spread => {
                Some(format!("topology=Spread(zones: {:?})", zones_to_spread_over(scenario)?))
            }
            Change::Algorithm(_) => None,
        }
    }

    /// Returns the name of the setting that the change modifies, without its value, so that changes
    /// to the same setting can be grouped.
    pub fn setting_name(&self) -> String {
        match self {
            Change::Setting(text) => match overrides::parts(text) {
                Ok((name, _)) => name.to_owned(),
                Err(_) => text.clone(),
            },
            other => other.id(),
        }
    }
}

impl fmt::Display for Change {
    /// Formats the change as a condition: `CheckQuorum on`, `7 nodes`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Switch { switch, on } => {
                let state = if *on { "on" } else { "off" };
                write!(f, "{} {state}", setting_title(switch))
            }
            Change::Majorities => f.write_str("majority quorums"),
            Change::Spread => f.write_str("nodes spread over three zones"),
            Change::Nodes(nodes) => write!(f, "{nodes} nodes"),
            Change::Setting(text) => f.write_str(text),
            Change::Algorithm(name) => f.write_str(name),
        }
    }
}

/// Returns the smallest cluster size that tolerates another crash, and the smallest that tolerates
/// another Byzantine node. They need not be the same.
fn more_tolerant_sizes(scenario: &Scenario) -> BTreeSet<u16> {
    let bound_with = |nodes| bound(&scenario.protocol, nodes);
    let current = bound_with(scenario.nodes);
    let larger = scenario.nodes + 1..=scenario.nodes + MORE_NODES_MAX;
    let for_crashes = larger.clone().find(|nodes| bound_with(*nodes).crashed > current.crashed);
    let for_byzantine =
        larger.clone().find(|nodes| bound_with(*nodes).byzantine > current.byzantine);
    [for_crashes, for_byzantine].into_iter().flatten().collect()
}

/// After a change of protocol, copies the switches that are independent of the protocol from
/// `former` to `changed`, such as those of the clients and the nodes' capacity limit.
fn carry_switches(former: &Scenario, changed: &mut Scenario) {
    if former.switches.is_empty() {
        return;
    }
    let former_protocol_switches = build_simulation::own_switches(former);
    let (limits, others): (Vec<_>, Vec<_>) =
        former.switches.iter().cloned().partition(|planned| planned.switch == CAPACITY_LIMIT);

    // Copy the capacity limit first. The switches of the overload protections exist only with it.
    if changed.has_unlimited_capacity() {
        changed.switches.extend(limits);
    }

    let mut shared = build_simulation::switches(changed);
    shared.retain(|switch| !former_protocol_switches.contains(switch));
    for planned in others {
        if shared.contains(&planned.switch.as_str()) {
            changed.switches.push(planned);
        }
    }
}

/// Replaces a title that a change may have made false, such as "Five Raft nodes". A scripted
/// scenario keeps its title, by which a built-in one is recognised.
pub fn retitled(scenario: Scenario) -> Scenario {
    if scenario.is_scripted() {
        return scenario;
    }
    Scenario { title: scenario.neutral_title(), ..scenario }
}

/// Returns the name, as used in JSON output, of the mechanism that a feature toggle controls.
pub fn name_of(switch: &str) -> String {
    match mechanisms::of_switch(switch) {
        Some(mechanism) => mechanism.name.to_owned(),
        None => switch.replace('_', " "),
    }
}

/// Converts a session to a scenario, with the user's commands as scheduled faults and switch
/// changes. After a rewind, it still has the later commands of the branch.
pub fn as_written(session: &Session) -> Scenario {
    let session = &*session.at_end();
    let mut scenario = session.scenario().clone();
    write_faults(session, &mut scenario);
    write_switches(session, &mut scenario);

    // The user may have acted after the scenario's end. A scenario cannot schedule anything that
    // late, so extend it to a second past the end of the run.
    if session.commands().last().is_some_and(|(at, _)| at.0 >= scenario.until.0) {
        let run_end = session.frontier().at.max(session.clock());
        scenario.until = (Span(run_end.0) + Span::secs(1)).min(RUN_MAX);
    }
    scenario
}
