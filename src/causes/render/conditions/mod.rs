//! Renders abnormal conditions, such as a lost quorum, as English: a display name for each kind,
//! and a sentence for each step of an explanation.

mod attempts;
mod capacity;
mod data_and_clocks;
mod leaders_and_quorums;
mod messages_and_requests;

use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::Fact;
use crate::causes::conditions::ending::{Counted, Ending};
use crate::causes::conditions::step::Step;
use crate::english;
use crate::lab::Scenario;
use crate::lab::scenario::{Characteristics, QuorumRule, ServiceGraph, TimeoutReaction};
use crate::lab::text::service_explanations::Edge;
use crate::lab::text::values::ValueNames;
use crate::oracles::client_harm::Harm;
use crate::oracles::{Finding, Severity, Subject, display_names};
use crate::sim::event_and_timer_text::note_text;
use crate::sim::{Address, DecisionKind, Terminology};

/// Maximum number of nodes listed by name. The rest are "others".
const LISTED_NODES_MAX: usize = 5;

/// Returns the display name of an error, such as "quorum lost" for the JSON ID "no quorum".
pub(crate) fn error_name(error: &Finding) -> &'static str {
    match error.property {
        "no quorum" => "quorum lost",
        "failed write is read" => "failed write takes effect",
        "cut apart" => "minority partition",
        "too many faulty" => "fault bound exceeded",
        "two lists of members" => "disjoint majorities",
        "old list of members" => "stale configuration",
        "impaired role" => "faulty node",
        "still heard" => "undetected fault",
        "elected" => "new leader",
        "gave up the lead" => "leader steps down",
        "duel" => "duelling proposers",
        "missing node" => "node missing",
        "still waiting" => "slow dependency",
        "wasted work" => "backlog",
        "away" => "missed messages",
        "background loss" | "dropped messages" => "lost messages",
        "missed write" => "lost message",
        "overdue message" => display_names::DELAYED_MESSAGE,
        "false word" => "false message",
        "disagreement" => "equivocation",
        "bit flip" => display_names::CORRUPTION,
        "asked in vain" => "timeouts",
        "slow answer" => "slow responses",
        "retries" => "retry storm",
        "load rise" => "increased load",
        "fails fast" => "calls rejected",
        "workers wait" => "blocked workers",
        "pool wait" => "pool exhausted",
        "reported in rotation" => "alert only",
        "in rotation" => "still in rotation",
        "out of rotation" => "readiness probe fails",
        "forgotten writes" => "lost disk state",
        "wrong clock" => display_names::CLOCK_SKEW,
        "false answer" => "incorrect response",
        "old copy" => "incorrect read",
        "reversed timestamps" => "last write wins",
        "applied twice" => "duplicate write",
        "forgotten delete" => "missing tombstone",
        "votes no" => "aborted transactions",
        "transaction outcome" => "decision",
        "decided alone" => "no coordinator",
        property => display_names::error_name(property),
    }
}

/// Returns whether an error is a step from a fault to `harm`, and not a symptom or a bystander.
pub(crate) fn is_link(error: &Finding, harm: Harm, can_miss_writes: bool) -> bool {
    match error.property {
        "elected"
        | "transaction outcome"
        | "failed write is read"
        | "protocol event"
        | "protocol decision"
        | "false answer"
        | "gray failure"
        | "false alarm"
        | "reported in rotation"
        | "breaker open" => false,
        // If quorums need not overlap, a stale read needs no other error.
        "old copy" => can_miss_writes,
        "asked in vain" | "slow answer" | "failed attempts" => error.subject != Subject::World,
        // Losing or delaying messages is never enough to break a guarantee.
        "away" | "dropped messages" | "background loss" | "overdue message" | "cut apart"
        | "impaired role" => !harm.is_unsafe(),
        _ => error.grade == Severity::Deviation,
    }
}

/// Returns whether a step is the protocol responding to an error as it is designed to.
pub(crate) fn is_reaction(step: &Finding) -> bool {
    const REACTIONS: [&str; 15] = [
        "elected",
        "still heard",
        "leader timeout",
        "election timeout",
        "view timeout",
        "round timeout",
        "missing vote",
        "lease freed",
        "lease expired",
        "gave up the lead",
        "vote refused",
        "request forwarded",
        "termination",
        "breaker open",
        "autoscaling",
    ];
    REACTIONS.contains(&step.property)
}

/// Returns whether an error's name is a term to learn. Other names only repeat their sentences.
pub(crate) fn is_term(error: &Finding) -> bool {
    const TERMS: [&str; 19] = [
        "no quorum",
        "cut apart",
        "too many faulty",
        "two lists of members",
        "old list of members",
        "deposed leader",
        "split vote",
        "duel",
        "disagreement",
        "retries",
        "crash loop",
        "wasted work",
        "traffic black hole",
        "reversed timestamps",
        "applied twice",
        "forgotten delete",
        "wrong clock",
        "detection delay",
        "still heard",
    ];
    error.is_from_oracle() && error.property != "impaired" || TERMS.contains(&error.property)
}

fn describe_ending(kind: &ConditionKind, ending: Ending) -> String {
    let Ending::Total(counted, count, last) = ending else {
        let is_quorum = matches!(kind, ConditionKind::QuorumLost { .. });
        return format!(
            " ({} {})",
            if is_quorum { "a quorum is back at" } else { "until" },
            ending.at()
        );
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

/// Picks the form of a verb or noun that agrees with a number.
const fn inflect(number: usize, one: &'static str, many: &'static str) -> &'static str {
    if number == 1 { one } else { many }
}

/// Returns the verb phrase for an impairment, such as "is down" or "are down", to agree with the
/// number of `nodes`.
const fn impairment_phrase(impairment: Impairment, nodes: usize) -> &'static str {
    match impairment {
        Impairment::Down => inflect(nodes, "is down", "are down"),
        Impairment::Paused => inflect(nodes, "is paused", "are paused"),
        Impairment::DiskBlocked => {
            inflect(nodes, "is blocked on its disk", "are blocked on their disks")
        }
        Impairment::Partitioned => inflect(nodes, "is partitioned", "are partitioned"),
        Impairment::CannotSend => {
            inflect(nodes, "cannot send to a majority", "cannot send to the others")
        }
        Impairment::Withholds => {
            inflect(nodes, "withholds its messages", "withhold their messages")
        }
        Impairment::CannotReceive => {
            inflect(nodes, "cannot receive from a majority", "cannot receive from the others")
        }
        Impairment::Byzantine => inflect(nodes, "is Byzantine", "are Byzantine"),
        Impairment::Slow => inflect(nodes, "is slow", "are slow"),
        Impairment::SlowDisk => inflect(nodes, "has a slow disk", "have slow disks"),
        Impairment::LosesMessages => inflect(nodes, "loses messages", "lose messages"),
        Impairment::SlowLinks => inflect(nodes, "has slow links", "have slow links"),
        Impairment::Gray => inflect(nodes, "has a gray failure", "have a gray failure"),
    }
}

/// Describes the steps of a failure's explanation, using the scenario's protocol terminology and
/// service names.
pub(crate) struct Narrator {
    protocol: Characteristics,
    terms: &'static Terminology,
    layout: Option<ServiceGraph>,
    /// The number of nodes in the cluster.
    cluster_size: usize,
    /// Whether the rule that a client waits for matching replies is ever off.
    trusts_one_reply: bool,
    messages: &'static [&'static crate::sim::MessageKind],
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
    node_count: usize,
}

impl SentenceContext<'_> {
    /// Picks the form of a verb that agrees with `all_nodes`.
    const fn verb(&self, one: &'static str, many: &'static str) -> &'static str {
        inflect(self.node_count, one, many)
    }

    /// Returns the names of all nodes involved, followed by a clause such as `, which is down,` if
    /// `impairment` is set.
    fn nodes_with_impairment(&self, impairment: Option<Impairment>) -> String {
        let clause = impairment
            .filter(|it| *it != Impairment::Gray)
            .map(|it| format!(", which {},", impairment_phrase(it, self.node_count)));
        format!("{}{}", self.all_nodes, clause.unwrap_or_default())
    }
}

impl Narrator {
    pub fn new(scenario: &Scenario, is_custom: bool, values: ValueNames) -> Narrator {
        let (protocol, terms) =
            (scenario.characteristics(is_custom), &scenario.protocol.entry().words);
        Narrator {
            protocol,
            terms,
            layout: scenario.service_graph(),
            cluster_size: scenario.nodes.into(),
            messages: if is_custom { &[] } else { scenario.protocol.entry().messages },
            trusts_one_reply: scenario
                .switches
                .iter()
                .any(|it| it.switch == crate::mechanisms::rules::MATCHING_REPLIES && !it.on),
            values,
        }
    }

    /// Identifies the service of which a node is an instance, if the scenario has services.
    pub fn service(&self, node: Address) -> Option<usize> {
        Some(usize::from(self.layout.as_ref()?.of(node)?.first))
    }

    /// Converts a step into a `Finding`, whose text has its count or end time.
    pub fn to_finding(&self, step: &Step<'_>, ending: Option<Ending>) -> Finding {
        let (main, first) = (step.main(), step.first());
        let text =
            main.finding().map_or_else(|| self.sentence(step), |it| self.values.rename(&it.text));
        let ending = ending.map(|it| describe_ending(&main.fact.kind, it)).unwrap_or_default();
        let rule = self.protocol_rule(&main.fact).map(|it| format!(". {it}")).unwrap_or_default();
        let text = format!("{text}{ending}{rule}");
        let Some(finding) = main.finding() else {
            let node = match &main.fact.kind {
                // Attempts that fail for a known reason are more than a symptom.
                ConditionKind::Attempts(fates) => fates
                    .first()
                    .filter(|it| it.0.has_reason())
                    .and_then(|it| it.1.first().copied()),
                _ => main.fact.node,
            };
            return Finding {
                property: main.fact.kind.id(),
                grade: Severity::Deviation,
                subject: node.map_or(Subject::World, Subject::Node),
                at: first.began(),
                event: first.first().event,
                evidence: vec![first.first().event],
                text,
            };
        };
        Finding { text, ..finding.clone() }
    }

    /// Describes a step without counts, times or request ids.
    pub fn sentence(&self, step: &Step<'_>) -> String {
        let fact = &step.main().fact;
        let is_one = matches!(fact.kind, ConditionKind::RoleImpaired { .. });
        let nodes = if is_one { Vec::from_iter(fact.node) } else { Vec::from_iter(step.nodes()) };
        let node_count = if self.whole_service(&nodes).is_some() { 1 } else { nodes.len() };
        let (node, peer, all_nodes) =
            (self.format_nodes(fact.node), self.format_nodes(fact.peer), self.format_nodes(nodes));
        let subjects = SentenceContext { step, fact, node, peer, all_nodes, node_count };
        let mut families = leaders_and_quorums::SENTENCES
            .iter()
            .chain(messages_and_requests::SENTENCES)
            .chain(attempts::SENTENCES)
            .chain(capacity::SENTENCES)
            .chain(data_and_clocks::SENTENCES);
        let text = families.find_map(|describe| describe(self, &subjects)).unwrap_or_default();
        // A state that few of the harmed requests met must not read as if it lasted.
        match fact.kind {
            _ if !step.is_marginal() || step.main().state().is_none() => text,
            ConditionKind::InRotation(..) | ConditionKind::ReportedInRotation => text,
            _ => format!("for a while, {text}"),
        }
    }

    /// Extends `statement`, which is about the node of an oracle's finding, to the other nodes of
    /// the step.
    pub fn extend_to_all(&self, step: &Step<'_>, statement: String) -> String {
        let (fact, mut nodes) = (&step.main().fact, step.nodes());
        if nodes.len() < 2 || fact.peer.is_some() {
            return statement;
        }
        // Only the finding that a node is impaired has a label.
        if !fact.label.is_empty() {
            let who = match self.whole_service(&Vec::from_iter(step.nodes())) {
                Some(service) => format!("every instance of {service}"),
                None => format!("each of {}", self.format_nodes(nodes)),
            };
            return format!("{who} is impaired: {}", note_text(fact.label));
        }
        nodes.retain(|it| Some(*it) != fact.node);
        format!("{statement} (likewise {})", self.format_nodes(nodes))
    }

    /// Returns a sentence on which rule or setting makes a condition harmful, if one applies.
    pub fn protocol_rule(&self, Fact { kind, node, peer, .. }: &Fact) -> Option<String> {
        let protocol = &self.protocol;
        Some(match (kind, protocol.on_silence, protocol.quorum_rule) {
            (ConditionKind::Timeouts { timeout, .. }, ..) => {
                self.edge(*peer, *node)?.explain_timeouts(*timeout)?
            }
            (ConditionKind::StillWaiting { caller_timeout, callee_timeout }, ..) => {
                self.edge(*node, *peer)?.explain_waiting(*caller_timeout, *callee_timeout)?
            }
            (ConditionKind::WorkersBlocked { .. }, ..) => {
                self.edge(*node, *peer)?.about_blocked_workers()?
            }
            (ConditionKind::BadRead { .. }, _, QuorumRule::ReadWrite { read, write, .. })
                if protocol.quorum_rule.can_miss_writes(self.cluster_size) =>
            {
                format!(
                    "With R = {read} and W = {write} of {}, a read can miss a write",
                    self.cluster_size
                )
            }
            (ConditionKind::UnfinishedWrite { .. }, _, QuorumRule::ReadWrite { write, .. }) => {
                format!("A read can miss a write that is on fewer than W = {write} replicas")
            }
            (ConditionKind::BadRead { .. }, ..) if protocol.has_views && !self.trusts_one_reply => {
                "A client accepts any f + 1 matching replies".to_owned()
            }
            (ConditionKind::Decided { kind: DecisionKind::DropsRumour(_), .. }, ..) => {
                "Anti-entropy, which would repair the gap, is off".to_owned()
            }
            (
                ConditionKind::ClockJump(_) | ConditionKind::ClockDrift(_),
                Some(TimeoutReaction::Phi),
                _,
            ) => "The detector measures the gaps between heartbeats on this clock".to_owned(),
            _ => return None,
        })
    }

    fn edge(&self, caller: Option<Address>, callee: Option<Address>) -> Option<Edge<'_>> {
        Edge::new(self.layout.as_ref()?, caller?, callee?)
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
        if self.layout.is_none() && nodes.len() > 1 && nodes.iter().all(|node| !node.is_node()) {
            return "clients".to_owned();
        }
        let mut named: Vec<String> = nodes.iter().map(Address::to_string).collect();
        if named.len() > LISTED_NODES_MAX {
            named.truncate(LISTED_NODES_MAX - 2);
            named.push("others".to_owned());
        }
        english::list(&named, conjunction)
    }

    fn whole_service(&self, nodes: &[Address]) -> Option<&str> {
        let service = self.layout.as_ref()?.of(*nodes.first()?)?;
        service.copies().eq(nodes.iter().copied()).then_some(&service.name)
    }

    /// Returns the name of the node's service, or the node's own name if it belongs to no service.
    fn service_name(&self, node: Option<Address>) -> String {
        let service = self.layout.as_ref().zip(node).and_then(|(layout, node)| layout.of(node));
        service.map_or_else(|| self.format_nodes(node), |service| service.name.clone())
    }
}

/// A function that writes the sentence for one family of conditions, such as elections. It returns
/// `None` for conditions outside that family.
type SentenceWriter = fn(&Narrator, &SentenceContext<'_>) -> Option<String>;
