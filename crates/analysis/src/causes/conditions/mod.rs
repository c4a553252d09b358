//! Conditions: typed, abnormal states of the cluster, such as a lost quorum or an expired lease.
//!
//! A [`ConditionDetector`] passes each trace record to the [`rules`], which write conditions to a
//! log. A rule states only what it observed. Whether a condition explains a failure is decided by
//! [`select_relevant`], which compares the logs of the run and of a fault-free rerun. It groups
//! the relevant conditions into *steps*, each of which becomes one sentence of the explanation.
//!
//! A failure is either one *violation*, such as a stale read, or an *outage*. An outage consists of
//! *harmed requests*, which are those that failed, were slow or got an incomplete response.

pub(crate) mod aftermath;
mod causal_order;
mod causal_rules;
mod choose_steps;
mod cluster_state;
pub(crate) mod condition_kind;
pub(crate) mod condition_log;
mod connection;
pub(crate) mod ending;
mod exclusions;
pub(crate) mod exposure;
pub(crate) mod failure;
pub(crate) mod fault_links;
mod fault_origin;
mod grouping;
pub(crate) mod impairment;
mod monitoring;
mod periods;
mod relevance_table;
pub(crate) mod request_fates;
mod rules;
pub(crate) mod select_relevant;
pub(crate) mod step;
pub(crate) mod throughput;
mod violation;
mod weigh_steps;

use std::collections::BTreeSet;

use cluster_state::Cluster;
use condition_log::ConditionLog;
use ending::Totals;
use faultlab_lab::Scenario;
use faultlab_lab::text::values::ValueNames;
use faultlab_protocols::oracles::failures::available;
use faultlab_protocols::oracles::finding_facts::{self, Evidence, Request};
use faultlab_protocols::oracles::{Signal, Subject};
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{Address, ClientReport, EventId, EventKind, ProtocolEvent, Record};
use request_fates::AttemptLog;
use rules::Rule;
pub(super) use rules::membership_change_errors::changes_configuration as changes_membership;
use throughput::Throughput;

use crate::causes::trace::index::first_cause;

/// Maps a node to the index of the service that it is an instance of, if any.
type ServiceOf<'a> = &'a dyn Fn(Address) -> Option<usize>;

/// The requests, nodes and trace records involved in the failure being explained. Conditions that
/// concern a single request are logged only for these requests.
#[derive(Clone, Debug, Default)]
pub(crate) struct Focus {
    pub requests: BTreeSet<Request>,
    /// The request that the failure's description names, if any.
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
    /// The key of the store that the failure is about, if any.
    pub key: Option<u64>,
    /// Whether the failure is about the messages of a queue.
    pub is_of_queue: bool,
    /// Whether a single read shows the failure, because no client wrote its value.
    pub is_invented_value: bool,
    /// Whether the failure is the abort of one transaction.
    pub is_abort: bool,
}

impl Focus {
    pub(crate) fn of(evidence: &Evidence<'_>) -> Focus {
        let finding = evidence.finding;
        let records = &evidence.records;
        let mut requests = evidence.requests();
        if finding.subject != Subject::World {
            requests.extend(records.iter().filter_map(|record| finding_facts::request(record)));
        }
        let is_abort = finding.property == available::KIND.property
            && matches!(evidence.protocol_event(), Some(ProtocolEvent::TransactionEnded { .. }));

        Focus {
            requests,
            subject: match finding.subject {
                Subject::Call(client, serial) => Some((client, serial)),
                _ => None,
            },
            values: records.iter().filter_map(|record| finding_facts::value(record)).collect(),
            nodes: evidence.nodes().into_iter().collect(),
            victim: match finding.subject {
                Subject::Node(node) | Subject::Pair(_, node) => Some(node),
                _ => None,
            },
            evidence: finding.evidence.iter().copied().chain([finding.event]).collect(),
            handlers: records.iter().filter_map(|record| first_cause(record)).collect(),
            key: if let Subject::Key(key) = finding.subject { Some(key) } else { None },
            is_of_queue: evidence.is_about_queue(),
            is_invented_value: evidence.is_invented_value(),
            is_abort,
        }
    }

    /// Returns whether the failure happened to a client's request, such as one that timed out.
    const fn is_about_request(&self) -> bool {
        self.subject.is_some()
    }

    /// Returns whether the failure is about one key of the store.
    const fn is_about_key(&self) -> bool {
        self.key.is_some()
    }

    /// Returns whether a message is about a transaction or a value of the failure.
    pub(crate) fn is_carried_by(&self, message: &MessageFacts) -> bool {
        message.transaction.is_some_and(|transaction| self.requests.contains(&transaction))
            || message.value().is_some_and(|value| self.values.contains(&value))
    }

    /// If `record` starts a request that writes one of the failure's values, adds that request.
    fn add_writer(&mut self, record: &Record) {
        if matches!(record.what, EventKind::Client(ClientReport::Called { .. }))
            && finding_facts::value(record).is_some_and(|value| self.values.contains(&value))
            && let Some(request) = finding_facts::request(record)
        {
            self.requests.insert(request);
        }
    }

    /// Returns whether `record` is about one of the failure's requests.
    fn includes_request_of(&self, record: &Record) -> bool {
        finding_facts::request(record).is_some_and(|request| self.requests.contains(&request))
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
    pub attempt_log: AttemptLog,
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
    pub(crate) fn new(scenario: &Scenario, is_custom: bool, focus: Focus) -> ConditionDetector {
        ConditionDetector {
            cluster: Cluster::new(scenario, is_custom),
            focus,
            rules: rules::rules_for(scenario),
            log: ConditionLog::default(),
            attempt_log: AttemptLog::new(scenario),
            totals: Totals::new(scenario),
            throughput: Throughput::new(scenario),
            values: ValueNames::default(),
            has_few_values: scenario.protocol.facts().decides_once || scenario.is_scripted(),
        }
    }

    pub(crate) fn observe(&mut self, record: &Record, signals: &[Signal]) {
        // This comes first, so that a second that has just ended is judged with the faults that
        // were active in it, even if this record heals them.
        self.throughput.observe(record, &self.cluster, &mut self.log);
        self.cluster.observe(record);
        self.attempt_log.observe(record);
        self.totals.observe(record);
        self.focus.add_writer(record);
        if self.has_few_values || self.focus.includes_request_of(record) {
            self.values.add(record);
        }

        let observation =
            Observation { record, signals, cluster: &self.cluster, focus: &self.focus };
        for rule in &mut self.rules {
            rule.observe(&observation, &mut self.log);
        }
    }
}
