//! Descriptions of the injected faults: class, variant and affected nodes.
//!
//! Each fault can be described at three lengths:
//!
//! - `short_name` is for the report's first line: `crash-stop of the leader n1`.
//! - `heading` adds the fault's id and variant: `F1 timing (GC pause) on db`.
//! - `description` adds its end and parameters, for its first mention in a timeline.
//!
//! A *scripted* fault is one line of a scenario's script. It is described by its effect, such as
//! `Accept from n1 to n3 was lost`.

use std::fmt::Write;

use faultlab_lab::text::fault_descriptions;
use faultlab_lab::text::fault_sequence::{FaultTitles, observed_titles};
use faultlab_lab::{Fault, Names, Session};
use faultlab_protocols::faults::classes::configuration::CONFIGURATION;
use faultlab_protocols::faults::classes::{crash_recovery, crash_stop, overload, partition};
use faultlab_protocols::faults::{self, Cut, FaultSpec};
use faultlab_sim::{Address, CrashDurability, FaultId, Instant};
use faultlab_support::english;

use super::collect_run_data::{ActivePeriod, Leader, Measurements};

/// Maximum number of nodes listed by name. Above this, only their count is shown.
const LISTED_MAX: usize = 3;

/// An injected fault, with the period in which it was active and the nodes that it affected.
pub(crate) struct InjectedFault<'a> {
    session: &'a Session,
    pub fault: Fault,
    /// When the fault was in effect, or `None` if it never took effect.
    activity: Option<ActivePeriod>,
    nodes: Vec<Address>,
}

impl<'a> InjectedFault<'a> {
    /// Lists the faults injected so far.
    pub(crate) fn all(session: &'a Session, run: &Measurements) -> Vec<InjectedFault<'a>> {
        let mut faults = Vec::new();
        for (fault, _) in session.faults() {
            let activity = run.faults.get(&fault.id).copied();
            let nodes = affected_nodes(session, run, &fault);
            faults.push(InjectedFault { session, fault, activity, nodes });
        }
        faults
    }

    pub(crate) fn id(&self) -> FaultId {
        self.fault.id
    }

    /// Returns when the fault took effect, which is after its injection if it has a trigger.
    pub(crate) fn began(&self) -> Instant {
        self.activity.map_or(self.fault.at, |activity| activity.began)
    }

    /// Returns whether the fault affected any event.
    pub(crate) fn is_activated(&self) -> bool {
        self.session.activation_of(self.id()).is_some()
    }

    /// Returns the title of the fault's failure class, such as `timing`.
    pub(crate) fn class(&self) -> &'static str {
        observed_titles(self.session, &self.fault).class
    }

    /// Names the fault in a few words: `crash-stop of the leader n1`.
    pub(crate) fn short_name(&self) -> String {
        if let Some(effect) = self.fault.spec.scripted_effect() {
            return effect;
        }
        let class = self.class();
        let class_id = faults::class(&self.fault.spec).name;
        if class_id == overload::OVERLOAD.name {
            return class.to_owned();
        }

        // These titles can stand alone, whereas one such as "timing" needs the word "fault".
        let nouns =
            [&crash_stop::CRASH_STOP, &crash_recovery::CRASH_RECOVERY, &partition::PARTITION];
        let is_noun = nouns.iter().any(|noun| noun.name == class_id);
        match self.target() {
            Some(target) if is_noun => format!("{class} of {target}"),
            Some(target) => format!("{class} fault on {target}"),
            None => format!("{class} fault"),
        }
    }

    /// Names the fault with its id, class, variant and nodes.
    pub(crate) fn heading(&self) -> String {
        let id = self.id();
        if let Some(effect) = self.fault.spec.scripted_effect() {
            return format!("{id} {}: {effect}", self.class());
        }
        match self.target() {
            Some(target) => format!("{id} {} on {target}", self.class_and_variant()),
            None => format!("{id} {}", self.class_and_variant()),
        }
    }

    /// Describes the fault in full: its heading, when it ended and its parameters.
    pub(crate) fn description(&self) -> String {
        let mut text = self.heading();
        let is_scripted = self.fault.spec.script_step().is_some();
        if is_scripted {
            return text;
        }

        if self.nodes.len() > 1
            && let Some(leader) = self.leader()
        {
            let _ = write!(text, ", including {leader}");
        }
        if let Some(ended) = self.activity.and_then(|activity| activity.ended) {
            let _ = write!(text, ", until {ended}");
        }
        if !self.is_described_by_heading() {
            let parameters = fault_descriptions::describe_effect(self.session, &self.fault);
            let _ = write!(text, ": {parameters}");
        }
        text
    }

    /// Returns whether the fault's name and nodes describe it fully, without its parameters.
    fn is_described_by_heading(&self) -> bool {
        matches!(
            self.fault.spec.inner(),
            FaultSpec::CrashStop { .. }
                | FaultSpec::Pause { .. }
                | FaultSpec::Partition { kind: Cut::Complete, .. }
                | FaultSpec::CrashRecovery { disk: CrashDurability::Durable, .. }
        )
    }

    /// Formats the fault's failure class and variant: `timing (GC pause)`.
    fn class_and_variant(&self) -> String {
        let FaultTitles { class, variant } = observed_titles(self.session, &self.fault);
        let variant_names_class = variant.split(' ').any(|word| word == class);
        if variant_names_class { variant.to_owned() } else { format!("{class} ({variant})") }
    }

    /// Names the affected nodes, or their service if all its instances are affected.
    fn target(&self) -> Option<String> {
        let first = self.nodes.first()?;
        if !first.is_node() {
            return None;
        }
        let names = Names::of(self.session.scenario());
        if let Some(service) = names.service_of(&self.nodes) {
            return Some(service);
        }
        Some(match self.nodes.len() {
            1 => self.leader().unwrap_or_else(|| first.to_string()),
            ..=LISTED_MAX => english::list(&self.nodes, "and"),
            many => english::count(many, if names.is_empty() { "node" } else { "instance" }),
        })
    }

    /// Names the affected leader by its role in the protocol: `the coordinator n1`.
    fn leader(&self) -> Option<String> {
        let Leader { node, role } = self.activity?.leader?;
        if !self.nodes.contains(&node) {
            return None;
        }
        let role_name = self.session.scenario().protocol.entry().terminology.role(role);
        Some(format!("the {role_name} {node}"))
    }
}

/// Returns the nodes that the report names for `fault`, in ascending order.
fn affected_nodes(session: &Session, run: &Measurements, fault: &Fault) -> Vec<Address> {
    let mut nodes = match (fault.spec.inner(), run.links.get(&fault.id)) {
        // Name the isolated side of a partition, even if it is the larger one.
        (FaultSpec::Partition { kind: Cut::CannotReceive, .. }, Some(link)) => {
            link.receivers.clone()
        }
        (FaultSpec::Partition { .. } | FaultSpec::Correlated { .. }, Some(link)) => {
            link.senders.clone()
        }
        // A bad configuration rolls out node by node, so list every node that it has reached.
        _ if faults::class(&fault.spec).name == CONFIGURATION.name => {
            run.targets.get(&fault.id).into_iter().flatten().copied().collect()
        }
        _ => session.targets_of(fault.id).unwrap_or_default().to_vec(),
    };
    nodes.sort_unstable();
    nodes
}
