//! Oracles, which check properties of a run.
//!
//! An oracle processes the trace records in order. It can consult the [`GroundTruth`], the actual
//! state of the whole cluster, which no node can see. When its property is violated, the oracle
//! raises a [`Finding`], which cites a minimal set of records as evidence. An [`OracleSet`] runs
//! the oracles of a run, and sums up each property in a [`Verdict`].
//!
//! ```text
//! trace record --> GroundTruth --> each subscribed Oracle --> Signal (start or end) --> Verdict
//! ```
//!
//! Each oracle is declared by a [`Kind`], and listed in `CATALOGUE`. CONTRIBUTING.md says how to
//! add one.
//!
//! Non-goals: reading node state or a clock (records are the only input), and finding causes (see
//! `faultlab-analysis`). Oracles receive no message records, so verdicts do not depend on whether
//! messages are traced.

pub mod client_harm;
pub mod display_names;
pub mod errors;
pub mod evidence;
pub mod failures;
pub mod finding;
pub mod finding_facts;
mod misbehaviour;
mod oracle_set;
pub mod progress;
pub mod run_failure_impact;
pub mod state;
mod subscribers;
#[cfg(test)]
mod test_support;

use std::fmt::Debug;

pub use finding::{Finding, Severity, Signal, State, Subject, Verdict};
pub use oracle_set::OracleSet;
pub use state::client_history::{History, Operation};
pub use state::ground_truth::GroundTruth;

use display_names::Property;
use faultlab_sim::{
    Address, CallEvent, ClientReport, EventId, EventKind, Instant, ProtocolEvent, Record, Span,
};

/// The time bounds that oracles check, and the protocol's name for an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Bounds {
    /// The client deadline, as set by the workload.
    pub deadline: Span,
    /// The latency SLO.
    pub on_time: Span,
    /// Maximum time without progress while requests are pending.
    pub progress_within: Span,
    /// Maximum time for which a replica may lack an acknowledged write.
    pub lag: Span,
    /// Time that a node needs to drain a full queue if no more requests arrive.
    pub backlog: Span,
    /// The protocol's name for an epoch, such as `term`, `ballot` or `view`.
    pub epoch: &'static str,
}

impl Default for Bounds {
    fn default() -> Bounds {
        Bounds {
            deadline: Span::secs(2),
            on_time: Span::millis(250),
            progress_within: Span::secs(2),
            lag: Span::secs(1),
            backlog: Span::ZERO,
            epoch: "term",
        }
    }
}

/// The set of trace record categories that an oracle receives. Oracles never receive message, timer
/// or disk records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subscriptions(u16);

impl Subscriptions {
    /// Subscribes to no trace records.
    pub const NOTHING: Subscriptions = Subscriptions(0);
    /// Subscribes to changes of a node's role, such as becoming leader.
    pub const ROLES: Subscriptions = Subscriptions(1);
    /// Subscribes to votes and prepared certificates.
    pub const VOTES: Subscriptions = Subscriptions(1 << 1);
    /// Subscribes to changes of a node's replicated log.
    pub const LOGS: Subscriptions = Subscriptions(1 << 2);
    /// Subscribes to consensus decisions (commits).
    pub const DECISIONS: Subscriptions = Subscriptions(1 << 3);
    /// Subscribes to failure detector output: suspicions, retractions and declarations of death.
    pub const SUSPICIONS: Subscriptions = Subscriptions(1 << 4);
    /// Subscribes to client requests and their outcomes.
    pub const CALLS: Subscriptions = Subscriptions(1 << 5);
    /// Subscribes to process state changes and boots. Regardless of subscriptions, every oracle
    /// receives the record that reveals a restarted node's recovered state.
    pub const LIVES: Subscriptions = Subscriptions(1 << 6);
    /// Subscribes to faults, changes of settings, and all events in no other category.
    pub const REST: Subscriptions = Subscriptions(1 << 7);
    /// Subscribes to the values that replicas store, in protocols without a replicated log.
    pub const COPIES: Subscriptions = Subscriptions(1 << 8);
    /// Subscribes to accusations of Byzantine behaviour.
    pub const EVIDENCE: Subscriptions = Subscriptions(1 << 9);
    /// Subscribes to transaction starts, votes and outcomes.
    pub const TRANSACTIONS: Subscriptions = Subscriptions(1 << 10);
    /// Subscribes to the start and end of overload at a node.
    pub const LOAD: Subscriptions = Subscriptions(1 << 11);
    /// Subscribes to the records needed to detect work that is done twice: a write that is applied
    /// again, and the delivery and processing of queued messages.
    pub const REPEATED_WORK: Subscriptions = Subscriptions(1 << 12);
    /// Subscribes to probe requests from monitors, which are kept separate from client requests.
    pub const PROBES: Subscriptions = Subscriptions(1 << 14);
    /// Subscribes to node health, as observed by clients and reported by monitors.
    pub const VIEWS: Subscriptions = Subscriptions(1 << 15);

    /// Maximum number of subscription categories: one per bit of the mask.
    const KINDS: usize = u16::BITS as usize;

    /// Returns the union of the two sets.
    #[must_use]
    pub const fn and(self, other: Subscriptions) -> Subscriptions {
        Subscriptions(self.0 | other.0)
    }

    /// Returns whether the two sets intersect.
    pub const fn meets(self, other: Subscriptions) -> bool {
        self.0 & other.0 != 0
    }

    /// Returns the subscription category of a trace record, or `NOTHING` for a message, timer or
    /// disk record.
    const fn of(record: &Record) -> Subscriptions {
        match &record.what {
            EventKind::Call(CallEvent::Decision(decision)) if decision.kind.shows_work() => {
                Subscriptions::REPEATED_WORK
            }
            EventKind::Sent { .. }
            | EventKind::Delivered { .. }
            | EventKind::Dropped { .. }
            | EventKind::Fired { .. }
            | EventKind::Call(_)
            | EventKind::Saved { .. }
            | EventKind::Synced { .. } => Subscriptions::NOTHING,
            EventKind::Noted(event) => Subscriptions::of_protocol_event(event),
            EventKind::Client(
                ClientReport::Saw(_)
                | ClientReport::Watches { .. }
                | ClientReport::HealthChanged { .. },
            ) => Subscriptions::VIEWS,
            // Monitors report their probes in the same form as clients report requests.
            EventKind::Client(_) => match record.who {
                Some(Address::Monitor(_)) => Subscriptions::PROBES,
                _ => Subscriptions::CALLS,
            },
            EventKind::StateChanged(_) | EventKind::Booted => Subscriptions::LIVES,
            _ => Subscriptions::REST,
        }
    }

    const fn of_protocol_event(event: &ProtocolEvent) -> Subscriptions {
        match event {
            ProtocolEvent::Role { .. } => Subscriptions::ROLES,
            ProtocolEvent::ValueStored(_)
            | ProtocolEvent::Superseded(_)
            | ProtocolEvent::Found(_) => Subscriptions::COPIES,
            ProtocolEvent::Voted { .. } | ProtocolEvent::Prepared { .. } => Subscriptions::VOTES,
            ProtocolEvent::Decided { .. } => Subscriptions::DECISIONS,
            ProtocolEvent::Suspects(_)
            | ProtocolEvent::Trusts(_)
            | ProtocolEvent::DeclaredDead(_) => Subscriptions::SUSPICIONS,
            ProtocolEvent::Accuses { .. } => Subscriptions::EVIDENCE,
            ProtocolEvent::Appended { .. }
            | ProtocolEvent::Truncated { .. }
            | ProtocolEvent::Restored(_)
            | ProtocolEvent::Stored { .. } => Subscriptions::LOGS,
            ProtocolEvent::TransactionBegan { .. }
            | ProtocolEvent::TransactionVoted { .. }
            | ProtocolEvent::TransactionEnded { .. } => Subscriptions::TRANSACTIONS,
            ProtocolEvent::Overloaded { .. }
            | ProtocolEvent::PoolExhausted { .. }
            | ProtocolEvent::OverloadCleared => Subscriptions::LOAD,
            ProtocolEvent::Contained { .. }
            | ProtocolEvent::Impaired { .. }
            | ProtocolEvent::Recovered { .. }
            | ProtocolEvent::Repairs
            | ProtocolEvent::Instance(_)
            | ProtocolEvent::Other(..) => Subscriptions::REST,
        }
    }
}

/// The catalogue entry of an oracle, which describes the property that it checks.
#[derive(Debug)]
pub struct Kind {
    /// The property's identifier in scenarios and JSON output.
    pub property: &'static str,
    /// The severity of a violation.
    pub grade: Severity,
    /// A one-sentence statement of the property, with its source.
    pub says: &'static str,
    /// The records that the oracle subscribes to.
    pub hears: Subscriptions,
    /// Creates the oracle for the given bounds and number of nodes.
    pub make: fn(&Bounds, u16) -> Box<dyn Oracle>,
}

impl Kind {
    /// Creates the signal that reports the start of a violation at `record`.
    pub fn raised(
        &self,
        record: &Record,
        subject: Subject,
        evidence: &[EventId],
        text: String,
    ) -> Signal {
        Signal::Raised(self.finding(record.at, record.id, subject, evidence, text))
    }

    /// Creates a finding with sorted, deduplicated evidence.
    fn finding(
        &self,
        at: Instant,
        event: EventId,
        subject: Subject,
        evidence: &[EventId],
        text: String,
    ) -> Finding {
        let mut evidence = evidence.to_vec();
        evidence.sort_unstable();
        evidence.dedup();
        Finding { property: self.property, grade: self.grade, subject, at, event, evidence, text }
    }

    /// Creates the signal that reports the end of a violation at `record`.
    pub(crate) fn cleared(&self, record: &Record, subject: Subject) -> Signal {
        let property = self.property;
        Signal::Cleared { property, subject, at: record.at, event: record.id }
    }
}

/// A checker that processes the records of a run in order and reports violations of one property.
pub trait Oracle: Send + Sync + Debug {
    /// Returns the oracle's catalogue entry.
    fn kind(&self) -> &'static Kind;

    /// Processes one record and appends any signals to `out`. `truth` already reflects the record.
    /// After raising a violation for a subject (such as a node or key), an oracle must clear it
    /// before raising another for the same subject.
    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>);

    /// Returns an independent copy of the oracle.
    fn fork(&self) -> Box<dyn Oracle>;

    /// Returns whether the run counts as stalled at `now`, that is, as failing to make progress.
    /// Called only for liveness oracles, whose severity is `Stall`.
    fn stalled(&self, _now: Instant) -> bool {
        false
    }

    /// Returns whether a stall counts even while the cluster is recovering from a recent fault.
    ///
    /// By default it does, which suits a time bound that applies regardless of faults. An oracle
    /// that allows time for recovery returns `true` only if the cluster has already failed to
    /// recover once in this run.
    fn stalled_during_recovery(&self, now: Instant) -> bool {
        self.stalled(now)
    }

    /// Returns a violation that arose by `now` only because time passed, such as an overdue
    /// request. `observe` runs only when a trace record arrives, so it has not reported this
    /// violation.
    fn overdue_finding(&self, _truth: &GroundTruth, _now: Instant) -> Option<Finding> {
        None
    }

    /// Returns whether later events have shown that all findings so far were premature. They then
    /// no longer count.
    #[doc(hidden)]
    fn has_retracted(&self) -> bool {
        false
    }

    /// Returns the id of the property that the oracle checks.
    fn property(&self) -> &'static str {
        self.kind().property
    }

    /// Returns the severity of a violation.
    fn severity(&self) -> Severity {
        self.kind().grade
    }
}

/// The catalogue of oracles, in the order in which they receive each record. Oracles for internal
/// errors come before those for client-visible failures.
pub static CATALOGUE: &[&Property] = &[
    &errors::false_suspicion::PROPERTY,
    &errors::gray_failure::PROPERTY,
    &errors::false_alarm::PROPERTY,
    &errors::two_leaders::PROPERTY,
    &errors::no_leader::PROPERTY,
    &errors::stale_leader::PROPERTY,
    &errors::lagging_replica::PROPERTY,
    &errors::diverged_log::PROPERTY,
    &errors::one_vote_per_term::PROPERTY,
    &errors::election_safety::PROPERTY,
    &errors::leader_append_only::PROPERTY,
    &errors::log_matching::PROPERTY,
    &errors::leader_completeness::PROPERTY,
    &errors::state_machine_safety::PROPERTY,
    &errors::overloaded::PROPERTY,
    &errors::operators_locked_out::PROPERTY,
    &errors::impaired_service::PROPERTY,
    &errors::unique_prepared_certificate::PROPERTY,
    &errors::agreement::PROPERTY,
    &errors::validity::PROPERTY,
    &errors::generals_ic1::PROPERTY,
    &errors::generals_ic2::PROPERTY,
    &errors::integrity::PROPERTY,
    &errors::deleted_item_reappears::PROPERTY,
    &errors::membership_accuracy::PROPERTY,
    &errors::proven_misbehaviour::PROPERTY,
    &errors::accountability::PROPERTY,
    &errors::stale_write::PROPERTY,
    &errors::atomic_commit::in_doubt::IN_DOUBT_PROPERTY,
    &errors::atomic_commit::outcomes::AC1_PROPERTY,
    &errors::atomic_commit::outcomes::AC2_PROPERTY,
    &errors::atomic_commit::votes::AC3_PROPERTY,
    &errors::atomic_commit::votes::AC4_PROPERTY,
    &errors::atomic_commit::in_doubt::AC5_PROPERTY,
    &errors::atomic_commit::in_doubt::NON_BLOCKING_PROPERTY,
    &failures::linearizable::PROPERTY,
    &failures::durable::PROPERTY,
    &failures::regular_register::PROPERTY,
    &failures::no_lost_update::PROPERTY,
    &failures::no_lost_write::PROPERTY,
    &failures::order_delivery::PROPERTY,
    &failures::available::PROPERTY,
    &failures::latency_slo::PROPERTY,
    &failures::windowed_slos::SERVED_PROPERTY,
    &failures::windowed_slos::WHOLE_PROPERTY,
    &failures::windowed_slos::FRESH_PROPERTY,
    &failures::windowed_slos::SLOWDOWN_PROPERTY,
    &progress::consensus_progress::PROPERTY,
    &progress::convergence::PROPERTY,
    &progress::strong_completeness::PROPERTY,
    &progress::eventual_accuracy::PROPERTY,
    &progress::suspects_failing_service::PROPERTY,
    &progress::eventual_delivery::PROPERTY,
    &progress::membership_completeness::PROPERTY,
    &progress::metastable::PROPERTY,
    &progress::message_backlog::PROPERTY,
    &errors::repeated_work::PROPERTY,
];

/// Every oracle, in the order in which they receive each record.
pub static ORACLES: &[&Kind] = &{
    // This is `CATALOGUE` mapped to its kinds. Iterators are not available at compile time.
    let mut kinds = [CATALOGUE[0].kind; CATALOGUE.len()];
    let mut index = 0;
    while index < kinds.len() {
        kinds[index] = CATALOGUE[index].kind;
        index += 1;
    }
    kinds
};

/// The properties that are checked, whatever the protocol, if the scenario models the time that
/// nodes take to process requests.
pub const OF_LOAD: &[&str] = &["overloaded", "metastable"];
/// The properties checked for any protocol if the scenario has monitors.
pub const OF_MONITORS: [&str; 2] =
    [errors::gray_failure::KIND.property, errors::false_alarm::KIND.property];

/// Returns the scenario field (`service` or `monitors`) that must be set for `property` to be
/// checked, or `None` if the property needs neither.
pub fn needs(property: &str) -> Option<&'static str> {
    if OF_LOAD.contains(&property) {
        return Some("service");
    }
    OF_MONITORS.contains(&property).then_some("monitors")
}

/// Returns the name of every property.
pub fn every_property() -> Vec<&'static str> {
    ORACLES.iter().map(|kind| kind.property).collect()
}

/// Finds a catalogue entry by property name.
pub fn find(property: &str) -> Option<&'static Kind> {
    ORACLES.iter().copied().find(|kind| kind.property == property)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn properties_are_unique_and_described_in_sentences() {
        for kind in ORACLES {
            let named = ORACLES.iter().filter(|other| other.property == kind.property).count();
            assert_eq!(named, 1, "{}", kind.property);
            assert!(kind.says.ends_with('.'), "{}", kind.says);
            assert!(kind.says.starts_with(char::is_uppercase), "{}", kind.says);
            let made = (kind.make)(&Bounds::default(), 3);
            assert_eq!(made.property(), kind.property);
            assert_eq!(made.fork().property(), kind.property);
            assert_eq!(find(kind.property).map(|found| found.grade), Some(kind.grade));
        }
    }
}
