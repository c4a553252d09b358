//! Conditions: typed, abnormal states of the cluster, such as a lost quorum or an expired lease.
//!
//! A [`ConditionDetector`] passes each trace record to the [`rules`], which write conditions to a
//! log. A rule states only what it observed. Whether a condition explains a failure is decided by
//! [`select_relevant`], which compares the log with that of a rerun without the faults.

pub(crate) mod aftermath;
mod causal_order;
mod choose_steps;
pub(crate) mod cluster_state;
pub(crate) mod condition_kind;
pub(crate) mod condition_log;
pub(crate) mod ending;
pub(crate) mod exposure;
pub(crate) mod fault_links;
mod monitoring;
pub(crate) mod request_fates;
mod rules;
pub(crate) mod select_relevant;
pub(crate) mod step;
pub(crate) mod throughput;
mod violation;

use std::collections::BTreeSet;

use cluster_state::Cluster;
use condition_log::ConditionLog;
use ending::Totals;
use request_fates::RequestFates;
use rules::Rule;
pub(super) use rules::membership_change_errors::changes_configuration as changes_membership;
use throughput::Throughput;

use crate::lab::Scenario;
use crate::lab::scenario::message_facts::MessageFacts;
use crate::lab::text::values::ValueNames;
use crate::oracles::failures::available;
use crate::oracles::finding_facts::{self, Evidence, Request};
use crate::oracles::{Signal, Subject};
use crate::sim::{Address, ClientReport, EventId, EventKind, ProtocolEvent, Record};

/// The requests, nodes and trace records involved in the failure being explained. Conditions that
/// concern a single request are logged only for these requests.
#[derive(Clone, Debug, Default)]
pub(crate) struct Focus {
    pub requests: BTreeSet<Request>,
    /// The one of them that the failure's sentence names.
    pub subject: Option<Request>,
    /// The values that the failure's requests wrote or read. Any request that writes one of these
    /// values is added to `requests`.
    values: BTreeSet<u64>,
    pub nodes: BTreeSet<Address>,
    /// The node that the failure happened to, such as one that was falsely declared dead.
    pub victim: Option<Address>,
    /// The trace records that the oracle cited as evidence of the failure.
    pub evidence: BTreeSet<EventId>,
    /// The events whose handling produced that evidence.
    pub handlers: BTreeSet<EventId>,
    pub key: Option<u64>,
    /// Whether the failure is about the messages of a queue.
    pub is_of_queue: bool,
    /// Whether a single read shows the failure, because no client wrote its value.
    pub is_invented_value: bool,
    /// Whether the failure is the abort of one transaction.
    pub is_abort: bool,
}

impl Focus {
    pub fn of(evidence: &Evidence<'_>) -> Focus {
        let finding = evidence.finding;
        let mut requests = evidence.requests();
        if finding.subject != Subject::World {
            requests.extend(evidence.records.iter().filter_map(|it| finding_facts::request(it)));
        }
        Focus {
            requests,
            subject: match finding.subject {
                Subject::Call(client, serial) => Some((client, serial)),
                _ => None,
            },
            values: evidence.records.iter().filter_map(|it| finding_facts::value(it)).collect(),
            nodes: evidence.nodes().into_iter().collect(),
            victim: match finding.subject {
                Subject::Node(node) | Subject::Pair(_, node) => Some(node),
                _ => None,
            },
            evidence: finding.evidence.iter().copied().chain([finding.event]).collect(),
            handlers: evidence
                .records
                .iter()
                .filter_map(|it| Some(it.because.first()?.id()))
                .collect(),
            key: if let Subject::Key(key) = finding.subject { Some(key) } else { None },
            is_of_queue: evidence.is_of_queue(),
            is_invented_value: evidence.is_invented_value(),
            is_abort: finding.property == available::KIND.property
                && matches!(
                    evidence.protocol_event(),
                    Some(ProtocolEvent::TransactionEnded { .. })
                ),
        }
    }

    /// Returns whether a message is about a transaction or a value of the failure.
    pub fn is_carried_by(&self, message: &MessageFacts) -> bool {
        message.transaction.is_some_and(|it| self.requests.contains(&it))
            || message.value().is_some_and(|it| self.values.contains(&it))
    }
}

/// The input to a condition-detection rule: one trace record and its context.
pub(crate) struct Observation<'a> {
    pub record: &'a Record,
    /// What the oracles reported for this record.
    pub signals: &'a [Signal],
    /// The state of the cluster after this record.
    pub cluster: &'a Cluster,
    pub focus: &'a Focus,
}

/// Runs the detection rules over a full trace and logs the abnormal conditions that they find. It
/// keeps no trace records.
#[derive(Debug)]
pub(crate) struct ConditionDetector {
    cluster: Cluster,
    focus: Focus,
    rules: Vec<Box<dyn Rule>>,
    pub log: ConditionLog,
    pub fates: RequestFates,
    pub totals: Totals,
    pub throughput: Throughput,
    /// The writes of the failure, or all writes if the run has only a few.
    pub values: ValueNames,
    has_few_values: bool,
}

impl ConditionDetector {
    /// Creates a detector of abnormal conditions for a run of `scenario`. If `is_custom`, a
    /// user-supplied protocol replaces the scenario's, so its quorum size and other characteristics
    /// are unknown.
    pub fn new(scenario: &Scenario, is_custom: bool, focus: Focus) -> ConditionDetector {
        ConditionDetector {
            cluster: Cluster::new(scenario, is_custom),
            focus,
            rules: rules::rules_for(scenario),
            log: ConditionLog::default(),
            fates: RequestFates::new(scenario),
            totals: Totals::new(scenario),
            throughput: Throughput::new(scenario),
            values: ValueNames::default(),
            has_few_values: scenario.protocol.facts().decides_once || scenario.is_scripted(),
        }
    }

    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        // A second ends with the faults that it had, even if this record heals them.
        self.throughput.observe(record, &self.cluster, &mut self.log);
        self.cluster.observe(record);
        self.fates.observe(record);
        if finding_facts::value(record).is_some_and(|value| self.focus.values.contains(&value))
            && matches!(record.what, EventKind::Client(ClientReport::Called { .. }))
        {
            self.focus.requests.extend(finding_facts::request(record));
        }
        if self.has_few_values
            || finding_facts::request(record).is_some_and(|it| self.focus.requests.contains(&it))
        {
            self.values.add(record);
        }
        self.totals.observe(record);

        let seen = Observation { record, signals, cluster: &self.cluster, focus: &self.focus };
        for rule in &mut self.rules {
            rule.observe(&seen, &mut self.log);
        }
    }
}
