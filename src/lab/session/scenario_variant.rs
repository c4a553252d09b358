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
//! A *switch* is an on/off setting. A script's lines (*sentences*) are stored among a scenario's
//! switches.

use std::collections::BTreeSet;
use std::fmt;

use super::command::{Fault, Origin};
use super::same_targets;
use crate::faults::{FaultSpec, Target};
use crate::lab::scenario::script::{Line, USER_FAULT_PREFIX, port};
use crate::lab::scenario::switch_overrides::with_settings;
use crate::lab::scenario::{
    PlannedFault, PlannedSwitch, Scenario, TopologySpec, build_simulation, overrides,
    resolve_service_graph,
};
use crate::lab::{CustomProtocol, Names, RUN_MAX, RunCommand, Session};
use crate::mechanisms::catalogue::{clients, data_integrity, monitoring, overload};
use crate::mechanisms::{Mechanism, setting_title};
use crate::protocols::common::fault_bounds::bound;
use crate::protocols::{PROTOCOLS, ProtocolSpec};
use crate::sim::collections::SmallMap;
use crate::sim::model::work_queue::CAPACITY_LIMIT;
use crate::sim::script::{Sentence, directive};
use crate::sim::{Domain, FaultId, Input, Span};
use crate::{mechanisms, protocols};

/// Maximum number of extra nodes to try when searching for a cluster that tolerates more faults.
const MORE_NODES_MAX: u16 = 4;
/// Number of zones to spread nodes over, so that no zone has a majority.
const ZONES: usize = 3;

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
            Change::Spread => changed.topology = TopologySpec::Spread { zones: zones(scenario)? },
            Change::Nodes(nodes) => changed.nodes = *nodes,
            Change::Setting(text) => changed = with_settings(&changed, text).ok()?,
            // A script names the messages and timers of its own protocol.
            Change::Algorithm(_) if scenario.script().next().is_some() => return None,
            Change::Algorithm(name) => {
                changed.protocol = (protocols::find(name)?.make)();
                changed.switches.clear();
            }
        }

        if changed == original || changed.check().is_err() {
            return None;
        }
        same_targets::keep(&original, &mut changed);
        Some(changed)
    }

    /// Starts a run of the scenario with this change applied. Returns `None` if the change does not
    /// apply to the scenario. `custom`, a protocol from another crate, is kept unless the change
    /// selects a different protocol.
    pub(crate) fn start(
        &self,
        scenario: &Scenario,
        custom: Option<&CustomProtocol>,
        seed: u64,
    ) -> Option<Session> {
        if let Change::Algorithm(_) = self {
            // `apply` refuses to change the protocol of a scenario with a script. So remove the
            // script and the switches, change the protocol, and then add back what still applies.
            let without_switches = Scenario { switches: Vec::new(), ..scenario.clone() };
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
    pub(crate) fn affects(&self, session: &Session) -> bool {
        *self != Change::Majorities || session.custom_protocol().is_none()
    }

    /// Lists the changes that might prevent a failure: flipping each feature toggle in `switches`,
    /// majority quorums, spreading over zones, and more nodes.
    pub fn all(scenario: &Scenario, switches: &[(&'static str, bool)]) -> Vec<Change> {
        // For a service graph, return setting overrides such as `api.db.pool = 20`. Its
        // fault-tolerance mechanisms are configured by settings, not by feature toggles.
        if let ProtocolSpec::Mesh(spec) = &scenario.protocol {
            let settings =
                resolve_service_graph::candidate_mitigations(spec).into_iter().map(Change::Setting);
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
            .filter(|entry| entry.name != current.name && entry.judged.contains(&"linearizable"))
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
            Change::Algorithm(_) => scenario.protocol.entry().display_name().to_owned(),
        }
    }

    /// Returns the stable name of the change in JSON output, which must not be reworded.
    pub(crate) fn id(&self) -> String {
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
    pub(crate) fn weakness_id(&self, scenario: &Scenario) -> String {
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
    pub(crate) fn settings(&self, scenario: &Scenario) -> Option<String> {
        match self {
            Change::Switch { switch, on } => Some(format!("{switch}={on}")),
            Change::Nodes(nodes) => Some(format!("nodes={nodes}")),
            Change::Setting(text) => Some(text.clone()),
            Change::Majorities => Some(majority_settings(scenario)),
            Change::Spread => Some(format!("topology=Spread(zones: {:?})", zones(scenario)?)),
            Change::Algorithm(_) => None,
        }
    }

    /// Returns the name of the setting that the change modifies, without its value, so that changes
    /// to the same setting can be grouped.
    pub(crate) fn setting_name(&self) -> String {
        match self {
            Change::Setting(text) => match overrides::parts(text) {
                Ok((name, _)) => name.to_owned(),
                Err(_) => text.clone(),
            },
            other => other.id(),
        }
    }

    /// Returns `true` for every change except one that turns a feature toggle off.
    pub fn adds(&self) -> bool {
        !matches!(self, Change::Switch { on: false, .. })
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
    let for_crashes = larger.clone().find(|nodes| bound_with(*nodes).down > current.down);
    let for_byzantine = larger.clone().find(|nodes| bound_with(*nodes).liars > current.liars);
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
pub(crate) fn retitled(scenario: Scenario) -> Scenario {
    if scenario.is_scripted() {
        return scenario;
    }
    Scenario { title: scenario.neutral_title(), ..scenario }
}

const fn majority(scenario: &Scenario) -> u16 {
    scenario.nodes / 2 + 1
}

/// Returns the scenario's protocol with majority quorums. Returns `None` if it already has them, or
/// if its quorum sizes are not configurable.
fn with_majorities(scenario: &Scenario) -> Option<ProtocolSpec> {
    if has_majorities(scenario) {
        return None;
    }
    let mut protocol = scenario.protocol.clone();
    match &mut protocol {
        ProtocolSpec::Paxos(spec) => {
            spec.prepare_quorum = None;
            spec.accept_quorum = None;
            spec.disjoint_quorums = false;
        }
        ProtocolSpec::MultiPaxos(spec) => {
            spec.prepare_quorum = None;
            spec.accept_quorum = None;
            spec.disjoint_quorums = false;
        }
        ProtocolSpec::QuorumStore(spec) => {
            spec.read = None;
            spec.write = None;
            // A sloppy quorum may use substitute nodes, so two of them need not intersect.
            spec.sloppy = false;
        }
        _ => return None,
    }
    Some(protocol)
}

/// Writes the change to majority quorums in the syntax of `--set`.
fn majority_settings(scenario: &Scenario) -> String {
    if let ProtocolSpec::QuorumStore(spec) = &scenario.protocol {
        let size = majority(scenario);
        let strict = if spec.sloppy { ", sloppy=false" } else { "" };
        return format!("read={size}, write={size}{strict}");
    }
    let strict = if quorums_intersect(scenario) { "" } else { ", disjoint_quorums=false" };
    format!("prepare_quorum=None, accept_quorum=None{strict}")
}

/// Returns whether the scenario's protocol has configurable quorum sizes that are all set to a
/// majority of the nodes.
fn has_majorities(scenario: &Scenario) -> bool {
    let is_majority = |size: Option<u16>| size.is_none_or(|size| size == majority(scenario));
    match &scenario.protocol {
        ProtocolSpec::Paxos(spec) => {
            is_majority(spec.prepare_quorum)
                && is_majority(spec.accept_quorum)
                && !spec.disjoint_quorums
        }
        ProtocolSpec::MultiPaxos(spec) => {
            is_majority(spec.prepare_quorum)
                && is_majority(spec.accept_quorum)
                && !spec.disjoint_quorums
        }
        // For a quorum store, compare only the read and write quorum sizes. Ignore `spec.sloppy`,
        // because turning sloppy quorums off is suggested as a change of its own.
        ProtocolSpec::QuorumStore(spec) => is_majority(spec.read) && is_majority(spec.write),
        _ => false,
    }
}

/// Returns whether the scenario's two kinds of quorum (read and write, or prepare and accept)
/// always share at least one node.
pub(crate) fn quorums_intersect(scenario: &Scenario) -> bool {
    let size = |configured: Option<u16>| configured.unwrap_or(majority(scenario));
    let overlap = |one, other| size(one) + size(other) > scenario.nodes;
    match &scenario.protocol {
        ProtocolSpec::Paxos(spec) => overlap(spec.prepare_quorum, spec.accept_quorum),
        ProtocolSpec::MultiPaxos(spec) => overlap(spec.prepare_quorum, spec.accept_quorum),
        ProtocolSpec::QuorumStore(spec) => overlap(spec.read, spec.write) && !spec.sloppy,
        _ => true,
    }
}

#[derive(Default)]
struct Zone {
    name: String,
    nodes: u16,
}

/// Returns the zone with the most nodes.
fn largest_zone(scenario: &Scenario) -> Zone {
    let mut sizes: SmallMap<String, u16> = SmallMap::new();
    for place in build_simulation::locations_and_versions(scenario) {
        *sizes.entry(place.zone).or_default() += 1;
    }
    let zones = sizes.into_iter().map(|(name, nodes)| Zone { name, nodes });
    zones.max_by_key(|zone| zone.nodes).unwrap_or_default()
}

/// Returns the number of nodes in the largest failure domain of a kind.
pub(crate) fn largest_domain(scenario: &Scenario, domain: Domain) -> usize {
    let mut sizes: SmallMap<String, usize> = SmallMap::new();
    for place in build_simulation::locations_and_versions(scenario) {
        *sizes.entry(place.name(domain)).or_default() += 1;
    }
    sizes.values().copied().max().unwrap_or_default()
}

/// Returns whether the scenario would tolerate each of its correlated faults in any domain.
pub(crate) fn tolerates_any_domain(scenario: &Scenario) -> bool {
    scenario.faults.iter().all(|planned| match planned.fault.inner() {
        FaultSpec::Correlated { domain, .. } => {
            largest_domain(scenario, *domain) <= usize::from(scenario.bound().down)
        }
        _ => true,
    })
}

/// Describes how many nodes are in the largest zone: `3 of 5 nodes in zone a`. If the zone has no
/// name, the text `unnamed` replaces `zone a`.
fn describe_largest_zone(scenario: &Scenario, unnamed: &str) -> String {
    let Zone { name, nodes } = largest_zone(scenario);
    let place = if name.is_empty() { unnamed.to_owned() } else { format!("zone {name}") };
    format!("{nodes} of {} nodes in {place}", scenario.nodes)
}

/// Returns the name, as used in JSON output, of the mechanism that a feature toggle controls.
pub fn name_of(switch: &str) -> String {
    match mechanisms::of_switch(switch) {
        Some(mechanism) => mechanism.name.to_owned(),
        None => switch.replace('_', " "),
    }
}

/// Returns at least three zone names to spread the nodes over, starting with the scenario's own.
/// Returns `None` if spreading would not help: no fault targets a physical failure domain, or no
/// zone has half of the nodes.
fn zones(scenario: &Scenario) -> Option<Vec<String>> {
    let largest = largest_zone(scenario).nodes;
    let is_already_spread = largest <= scenario.nodes.div_ceil(ZONES as u16);
    let has_physical_fault = scenario.faults.iter().any(targets_physical_domain);
    if !has_physical_fault || largest * 2 < scenario.nodes || is_already_spread {
        return None;
    }

    let mut zones: Vec<String> = match &scenario.topology {
        TopologySpec::Together => Vec::new(),
        TopologySpec::Spread { zones } | TopologySpec::Packed { zones, .. } => zones.clone(),
        TopologySpec::Places(places) => places.iter().map(|place| place.zone.clone()).collect(),
    };
    zones.sort();
    zones.dedup();

    let missing = ZONES.saturating_sub(zones.len());
    let unused_names = ('a'..='z').map(String::from).filter(|name| !zones.contains(name));
    let new_zones: Vec<String> = unused_names.take(missing).collect();
    zones.extend(new_zones);
    Some(zones)
}

fn targets_physical_domain(planned: &PlannedFault) -> bool {
    match planned.fault.inner() {
        FaultSpec::Correlated { domain, .. } => *domain != Domain::Version,
        _ => false,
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

/// Adds the user's faults to `scenario`, and ends its own faults when they were healed.
fn write_faults(session: &Session, scenario: &mut Scenario) {
    let has_script = session.has_sentences();
    let names = Names::of(scenario);
    // Collect the duration (`heal_after`) of each fault that the user injected. It must come from
    // the user's command, because a fault that heals by itself has no `Input::Heal` in the journal.
    let mut durations = session.commands().iter().filter_map(|(_, command)| match command {
        RunCommand::Inject { heal_after, .. } => Some(*heal_after),
        _ => None,
    });

    for (fault, _) in session.faults() {
        if session.is_scripted(fault.id) {
            continue;
        }
        // In a run with a script, `write_switches` turns the heal into a line instead, so that it
        // keeps its order among the other lines.
        let healed_at = if has_script { None } else { time_of_heal(session, fault.id) };

        if let Origin::Scenario(id) = &fault.origin
            && let Some(planned) = scenario.faults.iter_mut().find(|planned| planned.id == *id)
        {
            planned.until = healed_at.or(planned.until);
        } else {
            let duration = durations.next().flatten();
            scenario.faults.push(plan_user_fault(fault, duration, healed_at, &names));
        }
    }
}

/// Returns the time of the first input that heals a fault.
fn time_of_heal(session: &Session, fault: FaultId) -> Option<Span> {
    let mut inputs = session.journal().iter();
    let heal = inputs.find(|timed| matches!(timed.input, Input::Heal(id) if id == fault))?;
    Some(Span(heal.at.0))
}

/// Schedules a fault that the user injected. It ends after `duration` or at `healed_at`, whichever
/// comes first.
fn plan_user_fault(
    fault: Fault,
    duration: Option<Span>,
    healed_at: Option<Span>,
    names: &Names,
) -> PlannedFault {
    let at = Span(fault.at.0);
    let expires_at = duration.map(|duration| at + duration);
    let until = [healed_at, expires_at].into_iter().flatten().min();

    // Name the fault's target (such as `db`) instead of using its address, because addresses shift
    // when the number of instances changes.
    let spec = fault.spec.aimed(|target| match target {
        Target::Node(node) => Some(Target::Named(vec![names.name(*node)?.to_owned()])),
        _ => None,
    });
    PlannedFault { id: format!("{USER_FAULT_PREFIX}{}", fault.id), at, until, fault: spec }
}

/// Adds the user's switch changes and sentences to `scenario`. In a run with a script, each heal
/// becomes a sentence too.
fn write_switches(session: &Session, scenario: &mut Scenario) {
    let has_script = session.has_sentences();
    for (at, command) in session.commands() {
        let at = Span(at.0);
        match command {
            RunCommand::Heal(fault) if has_script => {
                let switch = directive::encode(Sentence::Heal(*fault));
                scenario.switches.push(PlannedSwitch { at, switch, on: true });
            }
            RunCommand::Set { switch, on } => {
                scenario.switches.push(PlannedSwitch { at, switch: switch.clone(), on: *on });
            }
            _ => {}
        }
    }
    // Put the plain switches first, in their present order, and then the script's lines by time.
    scenario.switches.sort_by_key(|planned| Line::of(planned).map(|line| line.at));
}
