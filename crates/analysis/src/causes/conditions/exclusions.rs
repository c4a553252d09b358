//! Rules out the abnormal conditions that cannot explain a failure, even if its faults caused them.
//!
//! Each rule is one function, and the rules are independent of each other. A *harmed* request is
//! one that failed, was slow or got an incomplete response.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{DropReason, Instant, Span};

use super::condition_kind::{ConditionKind, ExplainedFailures};
use super::condition_log::{Condition, ConditionLog, Fact, Support, request_key};
use super::ending::end_of_doubt;
use super::failure::Failure;
use super::weigh_steps::ON_PATH_PERCENT;

/// Every failover is preceded by a last few heartbeats from the impaired leader. They are said to
/// hide its fault only if they go on for at least this long.
const HIDING_HEARTBEATS_MIN: Span = Span::secs(1);
/// A node still counts as absent for this long after a message was dropped because it was down.
const ABSENCE_MARGIN: Span = Span::secs(1);

/// Applies the rules to the conditions of one run.
pub(super) struct Exclusions<'a> {
    failure: &'a Failure<'a>,
    log: &'a ConditionLog,
    /// The `request_key` of each harmed request.
    harmed_keys: BTreeSet<u64>,
}

impl<'a> Exclusions<'a> {
    pub(crate) fn new(failure: &'a Failure<'a>, log: &'a ConditionLog) -> Exclusions<'a> {
        let harmed_keys = failure.harmed.iter().map(|harmed| request_key(harmed.request)).collect();
        Exclusions { failure, log, harmed_keys }
    }

    pub(crate) fn is_ruled_out(&self, condition: &Condition) -> bool {
        let fact = &condition.fact;
        self.explains_other_class(fact)
            || self.is_outside_lead_up(condition)
            || is_too_brief(condition)
            || (self.failure.is_itself)(condition)
            || self.repeats_outcomes(fact)
            || self.is_irrelevant_detection(fact)
            || self.is_bypassed_by_most_requests(fact)
            || self.is_doubt_resolved_early(condition)
            || self.is_data_loss_at_absent_node(fact)
            || self.is_about_wrong_requests(condition)
    }

    /// A condition that affects only liveness cannot explain a safety violation, and vice versa.
    /// For example, a lost quorum does not explain a stale read.
    fn explains_other_class(&self, fact: &Fact) -> bool {
        use ExplainedFailures::{Liveness, Safety};
        let explains = fact.kind.relevance().explains;
        matches!((explains, self.failure.class), (Liveness, Safety) | (Safety, Liveness))
    }

    /// The condition ended before the first fault, or began after the failure had ended.
    fn is_outside_lead_up(&self, condition: &Condition) -> bool {
        condition.extent(self.failure.lead_up) == 0
    }

    /// A service passes a dependency's failure on to a client. The explanation already says how the
    /// clients' attempts failed, so this would say it twice.
    fn repeats_outcomes(&self, fact: &Fact) -> bool {
        let is_passed_on = matches!(fact.kind, ConditionKind::CallsFail { is_origin: false, .. });
        let is_call_from_client = fact.peer.is_some_and(|caller| !caller.is_node());
        let describes_attempts = !self.failure.outcomes.is_empty();
        is_passed_on && is_call_from_client && describes_attempts
    }

    /// Clients do not ask the nodes' failure detector where to send a request. So the time that n2
    /// needs to suspect n1 does not explain why a request to n1 failed.
    fn is_irrelevant_detection(&self, fact: &Fact) -> bool {
        let is_failure_of_request = self.failure.focus.is_about_request();
        match fact.kind {
            // Waiting for a timeout causes only a delay, so it also explains no safety violation.
            ConditionKind::AwaitingDetection { is_lease: false } => {
                is_failure_of_request || self.failure.class != ExplainedFailures::Liveness
            }
            // A leader's heartbeats do matter to requests, because they prevent a failover.
            ConditionKind::HeartbeatsArrive { .. } => {
                is_failure_of_request && fact.is_leaderless_heartbeat()
            }
            _ => false,
        }
    }

    /// The condition is about quorums, and most of the harmed requests need none. For example, they
    /// are reads that one participant of a commit protocol answers alone.
    fn is_bypassed_by_most_requests(&self, fact: &Fact) -> bool {
        let harmed = self.failure.harmed;
        let bypassing = harmed.iter().filter(|request| request.bypasses(&fact.kind)).count();
        bypassing * 100 > harmed.len() * (100 - ON_PATH_PERCENT)
    }

    /// A participant was in doubt about a transaction, but learned the outcome too early for that
    /// to explain the failure.
    fn is_doubt_resolved_early(&self, condition: &Condition) -> bool {
        let failure = self.failure;
        let Some(resolved_at) = end_of_doubt(condition, self.log) else { return false };
        if !failure.is_outage() {
            return failure.focus.is_abort || resolved_at < failure.period.end;
        }
        // Suppose that a request is open from 1 s to 5 s, and the doubt ends at 2 s. The request
        // then spent most of its time waiting for something else.
        failure.harmed.iter().all(|request| {
            let Period { start: began, end: ended } = request.period;
            resolved_at < Instant(began.0.midpoint(ended.0))
        })
    }

    /// A node lost data, but was still absent when the last harmed request began. For example, n2
    /// crashes and loses its disk, and requests fail only while n2 is down. The crash explains
    /// those failures, and the lost data does not.
    fn is_data_loss_at_absent_node(&self, fact: &Fact) -> bool {
        if fact.kind != ConditionKind::DiskLoss {
            return false;
        }
        let request_starts = self.failure.harmed.iter().map(|request| request.period.start);
        let Some(last_request_start) = request_starts.max() else { return false };

        let drops_while_down = self.log.conditions.iter().filter(|other| {
            other.fact.kind == ConditionKind::Dropped(DropReason::Down)
                && other.fact.peer == fact.node
        });
        drops_while_down
            .flat_map(Condition::events)
            .any(|dropped| last_request_start < dropped.record.at + ABSENCE_MARGIN)
    }

    /// The condition is about particular requests, and does not explain this failure's.
    fn is_about_wrong_requests(&self, condition: &Condition) -> bool {
        let is_violation = self.failure.is_violation();
        match condition.fact.kind {
            // A decision such as "abort this transaction" must be about the violation, or about a
            // harmed request.
            ConditionKind::Decided { concerns_failure, has_request: true, .. } => {
                let is_about_violation = concerns_failure && is_violation;
                let mut request_keys = condition.events().iter().map(|event| event.detail);
                let is_about_harmed = request_keys.any(|key| self.harmed_keys.contains(&key));
                !is_about_violation && !is_about_harmed
            }
            // What happened to one request, such as a lost message, can explain only a violation.
            _ => condition.fact.kind.is_about_involved_request() && !is_violation,
        }
    }
}

/// A state ended at the instant at which it began, or a leader's heartbeats hid its fault only
/// briefly.
fn is_too_brief(condition: &Condition) -> bool {
    match &condition.support {
        Support::State(state) => state.to.is_some_and(|to| to.at == state.from.at),
        Support::Series(series) => {
            condition.fact.kind == ConditionKind::HeartbeatsArrive { is_temporary: true }
                && series.last().at < series.began + HIDING_HEARTBEATS_MIN
        }
    }
}
