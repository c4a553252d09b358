//! Descriptions of the injected faults: class, variant and affected nodes.

use std::fmt::Write;

use super::collect_run_data::{ActivePeriod, Measured};
use crate::english;
use crate::faults;
use crate::faults::classes::configuration::CONFIGURATION;
use crate::faults::classes::{crash_recovery, crash_stop, overload, partition};
use crate::faults::{Cut, FaultSpec};
use crate::lab::text::fault_descriptions;
use crate::lab::{Fault, Names, Session};
use crate::sim::{Address, CrashDurability, FaultId, Instant};

/// Maximum number of nodes listed by name. Above this, only their count is shown.
const LISTED_MAX: usize = 3;

/// An injected fault, with the period in which it was active and the nodes that it affected.
pub struct Injected<'a> {
    session: &'a Session,
    pub fault: Fault,
    /// When the fault was in effect, or `None` if it never took effect.
    activity: Option<ActivePeriod>,
    nodes: Vec<Address>,
}

fn affected_nodes(session: &Session, run: &Measured, fault: &Fault) -> Vec<Address> {
    let mut nodes = match (fault.spec.inner(), run.links.get(&fault.id)) {
        // Name the side that is cut off, even if it is the larger one.
        (FaultSpec::Partition { kind: Cut::CannotReceive, .. }, Some([_, side]))
        | (FaultSpec::Partition { .. } | FaultSpec::Correlated { .. }, Some([side, _])) => {
            side.clone()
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

impl<'a> Injected<'a> {
    /// Lists the faults injected so far.
    pub fn all(session: &'a Session, run: &Measured) -> Vec<Injected<'a>> {
        let injected = |(fault, _): (Fault, _)| Injected {
            session,
            activity: run.faults.get(&fault.id).copied(),
            nodes: affected_nodes(session, run, &fault),
            fault,
        };
        session.faults().into_iter().map(injected).collect()
    }

    pub fn id(&self) -> FaultId {
        self.fault.id
    }

    /// Returns when the fault took effect, which is after its injection if it has a trigger.
    pub fn began(&self) -> Instant {
        self.activity.map_or(self.fault.at, |activity| activity.began)
    }

    /// Returns whether the fault affected any event.
    pub fn is_activated(&self) -> bool {
        self.session.activation_of(self.id()).is_some()
    }

    pub fn class(&self) -> &'static str {
        faults::class(&self.fault.spec).title()
    }

    /// Formats the fault's failure class and variant: `timing (GC pause)`.
    fn kind(&self) -> String {
        match (self.class(), self.fault.spec.title()) {
            (class, variant) if variant.split(' ').any(|word| word == class) => variant.to_owned(),
            (class, variant) => format!("{class} ({variant})"),
        }
    }

    fn nodes(&self) -> &[Address] {
        &self.nodes
    }

    /// Names the affected leader by its role in the protocol: `the coordinator n1`.
    fn leader(&self) -> Option<String> {
        let (node, role) = self.activity?.leader.filter(|it| self.nodes.contains(&it.0))?;
        let role = self.session.scenario().protocol.entry().words.role(role);
        Some(format!("the {role} {node}"))
    }

    /// Names the affected nodes, or their service if all its instances are affected.
    fn target(&self) -> Option<String> {
        let (nodes, names) = (self.nodes(), Names::of(self.session.scenario()));
        nodes.first().filter(|node| node.is_node())?;
        if let Some(service) = names.service_of(nodes) {
            return Some(service);
        }
        Some(match nodes.len() {
            1 => self.leader().unwrap_or_else(|| nodes[0].to_string()),
            ..=LISTED_MAX => english::list(nodes, "and"),
            many => english::count(many, if names.is_empty() { "node" } else { "instance" }),
        })
    }

    /// Names the fault in a few words: `crash-stop of the leader n1`.
    pub fn short_name(&self) -> String {
        let class = faults::class(&self.fault.spec).name;
        let nouns =
            [&crash_stop::CRASH_STOP, &crash_recovery::CRASH_RECOVERY, &partition::PARTITION];
        let is_noun = nouns.iter().any(|noun| noun.name == class);
        match self.target() {
            _ if let Some(effect) = self.fault.spec.scripted_effect() => effect,
            _ if class == overload::OVERLOAD.name => self.class().to_owned(),
            Some(target) if is_noun => format!("{} of {target}", self.class()),
            Some(target) => format!("{} fault on {target}", self.class()),
            None => format!("{} fault", self.class()),
        }
    }

    /// Names the fault with its id, class, variant and nodes.
    pub fn heading(&self) -> String {
        if let Some(effect) = self.fault.spec.scripted_effect() {
            return format!("{} {}: {effect}", self.id(), self.class());
        }
        let target = self.target().map_or_else(String::new, |target| format!(" on {target}"));
        format!("{} {}{target}", self.id(), self.kind())
    }

    /// Describes the fault in full: its heading, when it ended and its parameters.
    pub fn description(&self) -> String {
        let mut text = self.heading();
        if self.fault.spec.sentence().is_some() {
            return text;
        }
        if let Some(leader) = self.leader().filter(|_| self.nodes().len() > 1) {
            let _ = write!(text, ", including {leader}");
        }
        if let Some(ended) = self.activity.and_then(|activity| activity.ended) {
            let _ = write!(text, ", until {ended}");
        }
        // The fault's name and nodes, already in `text`, fully describe the kinds of fault listed
        // here. For any other kind, append its parameters.
        let is_plain = matches!(
            self.fault.spec.inner(),
            FaultSpec::CrashStop { .. }
                | FaultSpec::Pause { .. }
                | FaultSpec::Partition { kind: Cut::Complete, .. }
                | FaultSpec::CrashRecovery { disk: CrashDurability::Durable, .. }
        );
        if !is_plain {
            let _ = write!(text, ": {}", fault_descriptions::broke(self.session, &self.fault));
        }
        text
    }
}
