//! Variants of a scenario that differ by one change, and the conversion of an interactive session
//! to a scenario.

use std::collections::BTreeSet;
use std::fmt;

use super::command::Origin;
use super::same_targets;
use crate::faults::{FaultSpec, Target};
use crate::lab::RUN_MAX;
use crate::lab::scenario::script::port;
use crate::lab::scenario::script::{BY_HAND, Line};
use crate::lab::scenario::switch_overrides::with_settings;
use crate::lab::scenario::{
    PlannedFault, PlannedSwitch, Scenario, TopologySpec, build_simulation, overrides,
    resolve_service_graph,
};
use crate::lab::{CustomProtocol, Names, RunCommand, Session};
use crate::mechanisms::catalogue::{clients, data_integrity, monitoring, overload};
use crate::mechanisms::{Mechanism, setting_title};
use crate::protocols::common::fault_bounds::{Bound, bound};
use crate::protocols::{PROTOCOLS, ProtocolSpec};
use crate::sim::collections::SmallMap;
use crate::sim::collections::Sort;
use crate::sim::model::work_queue::CAPACITY_LIMIT;
use crate::sim::script::{Sentence, directive};
use crate::sim::{Domain, Input, Span};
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
        let written = Scenario { cell: None, expect: Vec::new(), ..scenario.clone() };
        let mut changed = written.clone();
        match self {
            Change::Switch { switch, on } => {
                changed.switches.retain(|planned| planned.switch != *switch);
                let planned =
                    PlannedSwitch { at: Span::ZERO, switch: (*switch).to_owned(), on: *on };
                changed.switches.insert(0, planned);
            }
            Change::Majorities if has_majorities(scenario) => return None,
            Change::Majorities => match &mut changed.protocol {
                ProtocolSpec::Paxos(spec) => {
                    (spec.prepare_quorum, spec.accept_quorum) = (None, None);
                    spec.disjoint_quorums = false;
                }
                ProtocolSpec::MultiPaxos(spec) => {
                    (spec.prepare_quorum, spec.accept_quorum) = (None, None);
                    spec.disjoint_quorums = false;
                }
                ProtocolSpec::QuorumStore(spec) => {
                    // Reset the quorum sizes to majorities, and disable sloppy quorums. A sloppy
                    // quorum may use substitute nodes, so two of them need not intersect.
                    (spec.read, spec.write, spec.sloppy) = (None, None, false);
                }
                _ => return None,
            },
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
        if changed == written || changed.check().is_err() {
            return None;
        }
        same_targets::keep(&written, &mut changed);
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
            let changed = self.apply(&Scenario { switches: Vec::new(), ..scenario.clone() })?;
            let mut changed = port::adapt(scenario, changed, seed)?;
            carry_switches(scenario, &mut changed);
            return Some(Session::start(retitled(changed), None, seed));
        }
        Some(Session::start(retitled(self.apply(scenario)?), custom.cloned(), seed))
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
        let toggled = switches.iter().map(|(switch, on)| Change::Switch { switch, on: !on });
        let tolerance = |nodes| {
            let Bound { down, liars } = bound(&scenario.protocol, nodes);
            (down, liars)
        };
        // The next size that tolerates another crash need not tolerate another Byzantine node.
        let (larger, now) =
            (scenario.nodes + 1..=scenario.nodes + MORE_NODES_MAX, tolerance(scenario.nodes));
        let more = [
            larger.clone().find(|nodes| tolerance(*nodes).0 > now.0),
            larger.clone().find(|nodes| tolerance(*nodes).1 > now.1),
        ];
        let more: BTreeSet<u16> = more.into_iter().flatten().collect();
        toggled
            .chain([Change::Majorities, Change::Spread])
            .chain(more.into_iter().map(Change::Nodes))
            .filter(|change| change.apply(scenario).is_some())
            .collect()
    }

    /// Lists the other linearizable protocols that could run this scenario.
    pub fn algorithms(scenario: &Scenario) -> Vec<Change> {
        let here = scenario.protocol.entry();
        let serves = |entry: &&&protocols::Entry| {
            entry.name != here.name && entry.judged.contains(&"linearizable")
        };
        let others = PROTOCOLS.iter().filter(serves).map(|entry| Change::Algorithm(entry.name));
        others.filter(|change| change.apply(scenario).is_some()).collect()
    }

    /// Returns how far this change is from the protocol's core logic: 1 if it toggles a client or
    /// overload mechanism, 2 if it toggles a data integrity or monitoring mechanism, and 0
    /// otherwise.
    pub fn distance(&self) -> u8 {
        let Change::Switch { switch, .. } = self else { return 0 };
        let is_in = |these: &[Mechanism]| these.iter().any(|m| m.switch == Some(*switch));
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
        Some(match self {
            Change::Switch { switch, on } => format!("{switch}={on}"),
            Change::Nodes(nodes) => format!("nodes={nodes}"),
            Change::Setting(text) => text.clone(),
            Change::Majorities if matches!(scenario.protocol, ProtocolSpec::QuorumStore(_)) => {
                let majority = scenario.nodes / 2 + 1;
                let sloppy =
                    matches!(&scenario.protocol, ProtocolSpec::QuorumStore(it) if it.sloppy);
                let strict = if sloppy { ", sloppy=false" } else { "" };
                format!("read={majority}, write={majority}{strict}")
            }
            Change::Majorities => {
                let strict =
                    if quorums_intersect(scenario) { "" } else { ", disjoint_quorums=false" };
                format!("prepare_quorum=None, accept_quorum=None{strict}")
            }
            Change::Spread => format!("topology=Spread(zones: {:?})", zones(scenario)?),
            Change::Algorithm(_) => return None,
        })
    }

    /// Returns the name of the setting that the change modifies, without its value, so that changes
    /// to the same setting can be grouped.
    pub(crate) fn setting_name(&self) -> String {
        match self {
            Change::Setting(text) => overrides::parts(text).map_or(&**text, |it| it.0).to_owned(),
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
                let how = if *on { "on" } else { "off" };
                write!(f, "{} {how}", setting_title(switch))
            }
            Change::Majorities => f.write_str("majority quorums"),
            Change::Spread => f.write_str("nodes spread over three zones"),
            Change::Nodes(nodes) => write!(f, "{nodes} nodes"),
            Change::Setting(text) => f.write_str(text),
            Change::Algorithm(name) => f.write_str(name),
        }
    }
}

/// Gives a scenario with another protocol the switches that are not the former protocol's own, such
/// as those of the clients and the capacity limit of an overload.
fn carry_switches(former: &Scenario, changed: &mut Scenario) {
    if former.switches.is_empty() {
        return;
    }
    let own = build_simulation::own_switches(former);
    let (limits, others): (Vec<_>, Vec<_>) =
        former.switches.iter().cloned().partition(|planned| planned.switch == CAPACITY_LIMIT);
    // The overload protections exist only with the limit.
    if changed.has_unlimited_capacity() {
        changed.switches.extend(limits);
    }
    let mut shared = build_simulation::switches(changed);
    shared.retain(|switch| !own.contains(switch));
    changed
        .switches
        .extend(others.into_iter().filter(|planned| shared.contains(&&*planned.switch)));
}

/// Replaces a title that a change may have made false, such as "Five Raft nodes". A textbook moment
/// keeps its title, by which it is recognised.
pub(crate) fn retitled(scenario: Scenario) -> Scenario {
    if scenario.is_scripted() {
        return scenario;
    }
    Scenario { title: scenario.neutral_title(), ..scenario }
}

/// Returns whether the scenario's protocol has configurable quorum sizes that are all set to a
/// majority of the nodes.
fn has_majorities(scenario: &Scenario) -> bool {
    let majority = scenario.nodes / 2 + 1;
    let are = |sizes: [Option<u16>; 2]| sizes.iter().flatten().all(|size| *size == majority);
    match &scenario.protocol {
        ProtocolSpec::Paxos(spec) => {
            are([spec.prepare_quorum, spec.accept_quorum]) && !spec.disjoint_quorums
        }
        ProtocolSpec::MultiPaxos(spec) => {
            are([spec.prepare_quorum, spec.accept_quorum]) && !spec.disjoint_quorums
        }
        // For a quorum store, compare only the read and write quorum sizes. Ignore `spec.sloppy`,
        // because turning sloppy quorums off is suggested as a change of its own.
        ProtocolSpec::QuorumStore(spec) => are([spec.read, spec.write]),
        _ => false,
    }
}

/// Returns whether the scenario's two kinds of quorum (read and write, or prepare and accept)
/// always share at least one node.
pub(crate) fn quorums_intersect(scenario: &Scenario) -> bool {
    let overlap = |sizes: [Option<u16>; 2]| {
        sizes.map(|size| size.unwrap_or(scenario.nodes / 2 + 1)).iter().sum::<u16>()
            > scenario.nodes
    };
    match &scenario.protocol {
        ProtocolSpec::Paxos(spec) => overlap([spec.prepare_quorum, spec.accept_quorum]),
        ProtocolSpec::MultiPaxos(spec) => overlap([spec.prepare_quorum, spec.accept_quorum]),
        ProtocolSpec::QuorumStore(spec) => overlap([spec.read, spec.write]) && !spec.sloppy,
        _ => true,
    }
}

/// Returns the zone with the most nodes, and its node count.
fn largest_zone(scenario: &Scenario) -> (String, u16) {
    let mut zones: SmallMap<String, u16> = SmallMap::new();
    for place in build_simulation::locations_and_versions(scenario) {
        *zones.entry(place.zone).or_default() += 1;
    }
    zones.into_iter().max_by_key(|(_, count)| *count).unwrap_or_default()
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
    let (zone, count) = largest_zone(scenario);
    let place = if zone.is_empty() { unnamed.to_owned() } else { format!("zone {zone}") };
    format!("{count} of {} nodes in {place}", scenario.nodes)
}

/// Returns the name, as used in JSON output, of the mechanism that a feature toggle controls.
pub fn name_of(switch: &str) -> String {
    mechanisms::of_switch(switch).map_or_else(|| switch.replace('_', " "), |m| m.name.to_owned())
}

/// Returns at least three zone names to spread the nodes over, starting with the scenario's own.
/// Returns `None` if spreading would not help: no fault targets a physical failure domain, or no
/// zone has half of the nodes.
fn zones(scenario: &Scenario) -> Option<Vec<String>> {
    let is_local = |planned: &PlannedFault| match planned.fault.inner() {
        FaultSpec::Correlated { domain, .. } => *domain != Domain::Version,
        _ => false,
    };
    let largest = largest_zone(scenario).1;
    let is_even = largest <= scenario.nodes.div_ceil(ZONES as u16);
    if !scenario.faults.iter().any(is_local) || largest * 2 < scenario.nodes || is_even {
        return None;
    }
    let mut zones: Vec<String> = match &scenario.topology {
        TopologySpec::Together => Vec::new(),
        TopologySpec::Spread { zones } | TopologySpec::Packed { zones, .. } => zones.clone(),
        TopologySpec::Places(places) => places.iter().map(|place| place.zone.clone()).collect(),
    };
    zones.sort();
    zones.dedup();
    let free = ('a'..='z').map(String::from).filter(|name| !zones.contains(name));
    let lacking = ZONES.saturating_sub(zones.len());
    let free: Vec<String> = free.take(lacking).collect();
    zones.extend(free);
    Some(zones)
}

/// Converts a session to a scenario, with the user's commands as scheduled faults and switch
/// changes. After a rewind, it still has the later commands of the branch.
pub fn as_written(session: &Session) -> Scenario {
    let session = &*session.at_end();
    let mut scenario = session.scenario().clone();
    // A script heals with a line, which keeps its place among the others.
    let has_script = session.has_sentences();
    let healed = |fault| {
        session.journal().iter().find_map(|placed| match placed.input {
            Input::Heal(of) if of == fault && !has_script => Some(Span(placed.at.0)),
            _ => None,
        })
    };
    let names = Names::of(&scenario);
    // Collect the duration (`heal_after`) of each fault that the user injected. It must come from
    // the user's command, because a fault that heals by itself has no `Input::Heal` in the journal.
    let mut durations = session.commands().iter().filter_map(|(_, command)| match command {
        RunCommand::Inject { heal_after, .. } => Some(*heal_after),
        _ => None,
    });
    for (fault, _) in session.faults().into_iter().filter(|(it, _)| !session.is_scripted(it.id)) {
        let is_it =
            |it: &&mut PlannedFault| matches!(&fault.origin, Origin::Scenario(id) if *id == it.id);
        if let Some(known) = scenario.faults.iter_mut().find(is_it) {
            known.until = healed(fault.id).or(known.until);
        } else {
            let at = Span(fault.at.0);
            let expires = durations.next().flatten().map(|duration| at + duration);
            let until = healed(fault.id).into_iter().chain(expires).min();
            let id = format!("{BY_HAND}{}", fault.id);
            // Name the fault's target (such as `db`) instead of using its address, because
            // addresses shift when the number of instances changes.
            let fault = fault.spec.aimed(|target| match target {
                Target::Node(node) => Some(Target::Named(vec![names.name(*node)?.to_owned()])),
                _ => None,
            });
            scenario.faults.push(PlannedFault { id, at, until, fault });
        }
    }
    let toggled = session.commands().iter().filter_map(|(at, act)| match act {
        RunCommand::Heal(fault) if has_script => Some(PlannedSwitch {
            at: Span(at.0),
            switch: directive::wrap(Sentence::Heal(*fault)),
            on: true,
        }),
        RunCommand::Set { switch, on } => {
            Some(PlannedSwitch { at: Span(at.0), switch: switch.clone(), on: *on })
        }
        _ => None,
    });
    scenario.switches.extend(toggled);
    // The lab plays on after the scenario's end, but nothing may be scheduled after that.
    if session.commands().last().is_some_and(|(at, _)| at.0 >= scenario.until.0) {
        scenario.until =
            (Span(session.frontier().at.max(session.clock()).0) + Span::secs(1)).min(RUN_MAX);
    }
    scenario.switches.order_by_key(|it| Line::of(it).map(|line| line.at));
    scenario
}
