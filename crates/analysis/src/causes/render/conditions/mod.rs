//! Renders abnormal conditions, such as a lost quorum, as English: a sentence for each step of an
//! explanation.
//!
//! A `Condition` is one logged problem, and its `Fact` gives its kind and nodes. A `Step` groups
//! the conditions that share a sentence. `Narrator::sentence` offers a step to the sentence writers
//! of the submodules in turn, and uses the first that handles its kind.

mod attempts;
mod capacity;
mod data_and_clocks;
mod error_ids;
mod leaders_and_quorums;
mod messages;
mod services;

pub(crate) use error_ids::{error_name, is_link, is_reaction, is_term};

use faultlab_lab::Scenario;
use faultlab_lab::text::service_explanations::Edge;
use faultlab_lab::text::values::ValueNames;
use faultlab_protocols::mechanisms::rules::MATCHING_REPLIES;
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::{
    Characteristics, QuorumRule, TimeoutReaction,
};
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::event_and_timer_text::note_text;
use faultlab_sim::{Address, DecisionKind, MessageKind, Terminology};
use faultlab_support::english::{self, agree};

use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::Fact;
use crate::causes::conditions::ending::{Counted, Ending};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::step::Step;

/// Maximum number of nodes listed by name. The rest are "others".
const LISTED_NODES_MAX: usize = 5;

/// Says in parentheses when a state ended, or how often an event occurred in the run.
fn describe_ending(kind: &ConditionKind, ending: Ending) -> String {
    let Ending::Total(counted, count, last) = ending else {
        let is_quorum = matches!(kind, ConditionKind::QuorumLost { .. });
        let prefix = if is_quorum { "a quorum is back at" } else { "until" };
        return format!(" ({prefix} {})", ending.at());
    };
    let total = match counted {
        Counted::Decisions(..) if count == 1 => return String::new(),
        Counted::DroppedBy(fault) => format!("{fault} drops {}", english::count(count, "message")),
        Counted::DroppedBesidesProbes(fault) => {
            format!("monitoring aside, {fault} drops {}", english::count(count, "message"))
        }
        Counted::MissedBy(node) => format!("{node} misses {}", english::count(count, "message")),
        Counted::Decisions(..) => english::count(count, "time"),
        Counted::FailedWritesRead => {
            return format!(" ({} in the run)", english::count(count, "such write"));
        }
    };
    format!(" ({total} in the run, the last at {last})")
}

/// Returns the verb phrase for an impairment, such as "is down" or "are down", to agree with the
/// number of `nodes`.
fn impairment_phrase(impairment: Impairment, nodes: usize) -> &'static str {
    match impairment {
        Impairment::Down => agree(nodes, "is down", "are down"),
        Impairment::Paused => agree(nodes, "is paused", "are paused"),
        Impairment::DiskBlocked => {
            agree(nodes, "is blocked on its disk", "are blocked on their disks")
        }
        Impairment::Partitioned => agree(nodes, "is partitioned", "are partitioned"),
        Impairment::CannotSend => {
            agree(nodes, "cannot send to a majority", "cannot send to the others")
        }
        Impairment::Withholds => agree(nodes, "withholds its messages", "withhold their messages"),
        Impairment::CannotReceive => {
            agree(nodes, "cannot receive from a majority", "cannot receive from the others")
        }
        Impairment::Byzantine => agree(nodes, "is Byzantine", "are Byzantine"),
        Impairment::Slow => agree(nodes, "is slow", "are slow"),
        Impairment::SlowDisk => agree(nodes, "has a slow disk", "have slow disks"),
        Impairment::LosesMessages => agree(nodes, "loses messages", "lose messages"),
        Impairment::SlowLinks => agree(nodes, "has slow links", "have slow links"),
        Impairment::Gray => agree(nodes, "has a gray failure", "have a gray failure"),
    }
}

/// Describes the steps of a failure's explanation, using the scenario's protocol terminology and
/// service names.
pub(crate) struct Narrator {
    protocol: Characteristics,
    terms: &'static Terminology,
    graph: Option<ServiceGraph>,
    /// The number of nodes in the cluster.
    cluster_size: usize,
    /// Whether the rule that a client waits for matching replies is ever off.
    trusts_one_reply: bool,
    messages: &'static [&'static MessageKind],
    values: ValueNames,
}

/// One step of a failure's explanation, with the formatted node names and counts that sentences
/// about it need.
struct SentenceContext<'a> {
    step: &'a Step<'a>,
    fact: &'a Fact,
    node: String,
    peer: String,
    /// The formatted names of all nodes involved, such as `n1 and n2`.
    all_nodes: String,
    /// The number of names in `all_nodes`. A whole service counts as one.
    node_count: usize,
}

impl SentenceContext<'_> {
    /// Picks the form of a verb or noun that agrees with `all_nodes`.
    fn agree(&self, singular: &'static str, plural: &'static str) -> &'static str {
        agree(self.node_count, singular, plural)
    }

    /// Returns the names of all nodes involved, followed by a clause such as `, which is down,` if
    /// `impairment` is set.
    fn nodes_with_impairment(&self, impairment: Option<Impairment>) -> String {
        match impairment {
            None | Some(Impairment::Gray) => self.all_nodes.clone(),
            Some(impairment) => {
                let state = impairment_phrase(impairment, self.node_count);
                format!("{}, which {state},", self.all_nodes)
            }
        }
    }
}

impl Narrator {
    pub(crate) fn new(scenario: &Scenario, is_custom: bool, values: ValueNames) -> Narrator {
        let entry = scenario.protocol.entry();
        Narrator {
            protocol: scenario.characteristics(is_custom),
            terms: &entry.terminology,
            graph: scenario.service_graph(),
            cluster_size: scenario.nodes.into(),
            messages: if is_custom { &[] } else { entry.messages },
            trusts_one_reply: scenario.is_switched_off(MATCHING_REPLIES),
            values,
        }
    }

    /// Returns whether the scenario is a graph of services, as opposed to a cluster of replicas.
    const fn has_services(&self) -> bool {
        self.graph.is_some()
    }

    /// Identifies the service of which a node is an instance, if the scenario has services.
    pub(crate) fn service(&self, node: Address) -> Option<usize> {
        Some(usize::from(self.graph.as_ref()?.service_of(node)?.first_instance))
    }

    /// Converts a step into a `Finding`, whose text has its count or end time.
    pub(crate) fn to_finding(&self, step: &Step<'_>, ending: Option<Ending>) -> Finding {
        let condition = step.main();
        let mut text = match condition.finding() {
            Some(finding) => self.values.rename(&finding.text),
            None => self.sentence(step),
        };
        if let Some(ending) = ending {
            text.push_str(&describe_ending(&condition.fact.kind, ending));
        }
        if let Some(rule) = self.protocol_rule(&condition.fact) {
            text = format!("{text}. {rule}");
        }
        if let Some(finding) = condition.finding() {
            return Finding { text, ..finding.clone() };
        }

        let earliest = step.first();
        let event = earliest.first().event;
        Finding {
            property: condition.fact.kind.id(),
            grade: Severity::Deviation,
            subject: subject_node(&condition.fact).map_or(Subject::World, Subject::Node),
            at: earliest.began(),
            event,
            evidence: vec![event],
            text,
        }
    }

    /// Describes a step without counts, times or request ids.
    pub(crate) fn sentence(&self, step: &Step<'_>) -> String {
        let fact = &step.main().fact;
        // The sentence on an impaired role, such as the leader, is about one node only.
        let nodes = match fact.kind {
            ConditionKind::RoleImpaired { .. } => Vec::from_iter(fact.node),
            _ => Vec::from_iter(step.nodes()),
        };
        let context = SentenceContext {
            step,
            fact,
            node: self.format_nodes(fact.node),
            peer: self.format_nodes(fact.peer),
            node_count: if self.whole_service(&nodes).is_some() { 1 } else { nodes.len() },
            all_nodes: self.format_nodes(nodes),
        };
        let mut writers = leaders_and_quorums::SENTENCES
            .iter()
            .chain(messages::SENTENCES)
            .chain(services::SENTENCES)
            .chain(attempts::SENTENCES)
            .chain(capacity::SENTENCES)
            .chain(data_and_clocks::SENTENCES);
        let text = writers.find_map(|write| write(self, &context)).unwrap_or_default();

        if needs_duration_caveat(step) { format!("for a while, {text}") } else { text }
    }

    /// Extends `statement`, which is about the node of an oracle's finding, to the other nodes of
    /// the step. For example, it appends `(likewise n2 and n3)` to a statement about n1.
    pub(crate) fn extend_to_all(&self, step: &Step<'_>, statement: String) -> String {
        let fact = &step.main().fact;
        let mut nodes = step.nodes();
        let is_about_pair = fact.peer.is_some();
        if nodes.len() < 2 || is_about_pair {
            return statement;
        }
        // Only the finding that a node is impaired has a label, which names the impairment.
        let names_impairment = !fact.label.is_empty();
        if names_impairment {
            let subject = match self.whole_service(&Vec::from_iter(step.nodes())) {
                Some(service) => format!("every instance of {service}"),
                None => format!("each of {}", self.format_nodes(nodes)),
            };
            return format!("{subject} is impaired: {}", note_text(fact.label));
        }
        nodes.retain(|node| Some(*node) != fact.node);
        format!("{statement} (likewise {})", self.format_nodes(nodes))
    }

    /// Returns a sentence on which rule or setting makes a condition harmful, if one applies.
    pub(crate) fn protocol_rule(&self, fact: &Fact) -> Option<String> {
        match &fact.kind {
            ConditionKind::Timeouts { timeout, .. } => {
                self.edge(fact.peer, fact.node)?.explain_timeouts(*timeout)
            }
            ConditionKind::StillWaiting { caller_timeout, callee_timeout } => {
                self.edge(fact.node, fact.peer)?.explain_waiting(*caller_timeout, *callee_timeout)
            }
            ConditionKind::WorkersBlocked { .. } => {
                self.edge(fact.node, fact.peer)?.explain_deadlock()
            }
            ConditionKind::BadRead { .. } => self.read_rule(),
            ConditionKind::UnfinishedWrite { .. } => {
                let QuorumRule::ReadWrite { write, .. } = self.protocol.quorum_rule else {
                    return None;
                };
                Some(format!("A read can miss a write that is on fewer than W = {write} replicas"))
            }
            ConditionKind::Decided { kind: DecisionKind::DropsRumour(_), .. } => {
                Some("Anti-entropy, which would repair the gap, is off".to_owned())
            }
            ConditionKind::ClockJump(_) | ConditionKind::ClockDrift(_)
                if matches!(self.protocol.on_silence, Some(TimeoutReaction::Phi)) =>
            {
                Some("The detector measures the gaps between heartbeats on this clock".to_owned())
            }
            _ => None,
        }
    }

    /// Returns a sentence on the rule that lets a read return a wrong value, if there is one.
    fn read_rule(&self) -> Option<String> {
        let replicas = self.cluster_size;
        let quorum_rule = self.protocol.quorum_rule;
        if let QuorumRule::ReadWrite { read, write, .. } = quorum_rule
            && quorum_rule.can_miss_writes(replicas)
        {
            return Some(format!(
                "With R = {read} and W = {write} of {replicas}, a read can miss a write"
            ));
        }
        if self.protocol.has_views && !self.trusts_one_reply {
            return Some("A client accepts any f + 1 matching replies".to_owned());
        }
        None
    }

    /// Returns the dependency between the services of two nodes.
    fn edge(&self, caller: Option<Address>, callee: Option<Address>) -> Option<Edge<'_>> {
        Edge::new(self.graph.as_ref()?, caller?, callee?)
    }

    /// Formats a list of nodes. If they are exactly the instances of one service, returns the
    /// service's name instead.
    fn format_nodes(&self, nodes: impl IntoIterator<Item = Address>) -> String {
        self.list_nodes(nodes, "and")
    }

    /// Like `format_nodes`, for a sentence that is true of one of the nodes each time.
    fn any_of(&self, nodes: impl IntoIterator<Item = Address>) -> String {
        self.list_nodes(nodes, "or")
    }

    fn list_nodes(&self, nodes: impl IntoIterator<Item = Address>, conjunction: &str) -> String {
        let nodes: Vec<Address> = nodes.into_iter().collect();
        if let Some(service) = self.whole_service(&nodes) {
            return service.to_owned();
        }
        let are_several_clients = nodes.len() > 1 && nodes.iter().all(|node| !node.is_node());
        if are_several_clients && !self.has_services() {
            return "clients".to_owned();
        }
        let mut names: Vec<String> = nodes.iter().map(Address::to_string).collect();
        if names.len() > LISTED_NODES_MAX {
            // Name two fewer than the maximum, and summarise the rest.
            names.truncate(LISTED_NODES_MAX - 2);
            names.push("others".to_owned());
        }
        english::list(&names, conjunction)
    }

    /// Returns the name of the service whose instances are exactly `nodes`, if there is one.
    fn whole_service(&self, nodes: &[Address]) -> Option<&str> {
        let service = self.graph.as_ref()?.service_of(*nodes.first()?)?;
        service.instances().eq(nodes.iter().copied()).then_some(&service.name)
    }

    /// Returns the name of the node's service, or the node's own name if it belongs to no service.
    fn service_name(&self, node: Option<Address>) -> String {
        if let Some(graph) = &self.graph
            && let Some(service) = node.and_then(|node| graph.service_of(node))
        {
            return service.name.clone();
        }
        self.format_nodes(node)
    }
}

/// Returns whether the sentence for `step` should begin with "for a while". That applies to a state
/// that affected few of the harmed requests, which the user would otherwise assume to have lasted.
fn needs_duration_caveat(step: &Step<'_>) -> bool {
    let condition = step.main();
    match condition.fact.kind {
        ConditionKind::InRotation(..) | ConditionKind::ReportedInRotation => false,
        _ => step.is_marginal() && condition.state().is_some(),
    }
}

/// Returns the node that the finding made from `fact` is about.
fn subject_node(fact: &Fact) -> Option<Address> {
    let ConditionKind::Attempts(outcomes) = &fact.kind else { return fact.node };
    // Give attempts a node only if they failed for a known reason. `is_link` then counts them as a
    // step towards the failure, and not as a mere symptom.
    let (outcome, nodes) = outcomes.first()?;
    if outcome.has_reason() { nodes.first().copied() } else { None }
}

/// A function that writes the sentence for one family of conditions, such as elections. It returns
/// `None` for conditions outside that family.
type SentenceWriter = fn(&Narrator, &SentenceContext<'_>) -> Option<String>;
