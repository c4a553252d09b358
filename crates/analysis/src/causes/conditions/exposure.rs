//! Measures what share of an outage's requests an abnormal condition held up.
//!
//! An outage consists of *harmed* requests: those that failed, were slow or got an incomplete
//! response. In general, a condition held up a request if the two overlap in time. For example, a
//! quorum that is lost from 2 s to 4 s held up every request that was open in that period. The
//! condition's [`Reach`] refines this.
//!
//! ```text
//! quorum lost         |=========|
//! request 1       |-------|                 held up
//! request 2                 |-------|       held up
//! request 3                           |---| not held up, so the share is 66%
//! ```

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::oracles::client_harm::Period;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{Address, Awaited, DecisionKind, InstanceEvent, Role, Span};

use super::ServiceOf;
use super::condition_kind::ConditionKind;
use super::condition_log::{Condition, ConditionLog, Fact, Occurrence, request_key};
use super::periods;
use super::throughput::SECOND;

/// Maximum number of harmed requests that are compared with each step, evenly spaced.
const SAMPLE_MAX: usize = 400;
/// If an event is only a sign of a lasting situation, such as one retry of a retry storm, the
/// situation is assumed to hold for this long before and after it.
const SIGN_RADIUS: Span = Span::millis(500);

/// A request that a failure consists of.
#[derive(Clone, Debug)]
pub(crate) struct HarmedRequest {
    pub request: Request,
    /// When the request began and ended.
    pub period: Period,
    /// The nodes to which its attempts were sent.
    pub nodes: BTreeSet<Address>,
    /// Whether the first running node that it reached served it without delay.
    pub is_served_at_once: bool,
    /// Whether it is a read that one node answers without asking the others.
    pub is_local_read: bool,
}

impl HarmedRequest {
    /// Returns whether the request needs no quorum, and the condition is only about quorums.
    pub(super) const fn bypasses(&self, kind: &ConditionKind) -> bool {
        use ConditionKind as K;
        self.is_local_read
            && matches!(kind, K::QuorumLost { .. } | K::ImpairedQuorum { .. } | K::WeakLink { .. })
    }
}

/// How a kind of condition holds up requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// It is a reaction or a symptom, and no request waits on it.
    Nothing,
    /// The trace does not show which requests it affects.
    Unknown,
    /// Each event names the one request that it affects.
    NamedRequests,
    /// It affects the requests that are open at the time.
    Everywhere,
    /// Like `Everywhere`, but not a request that went only to other replicas or instances.
    AtNode,
}

/// Returns how a condition holds up requests. `is_partial` says whether the requests were harmed by
/// an incomplete response.
pub(super) fn reach(condition: &Condition, is_partial: bool) -> Reach {
    use ConditionKind as K;
    let fact = &condition.fact;
    match &fact.kind {
        K::Decided { kind, has_request, .. } => {
            if is_mere_reaction(*kind, fact) {
                Reach::Nothing
            } else if *has_request {
                Reach::NamedRequests
            } else {
                Reach::Everywhere
            }
        }
        // An outcome that gives no reason, such as a plain timeout, only restates the harm.
        K::Attempts(outcomes) => {
            let (main_outcome, _) = outcomes[0];
            if main_outcome.has_reason() { Reach::Everywhere } else { Reach::Nothing }
        }
        // Doing without a dependency is what makes a response incomplete. It fails no request.
        K::DependencySkipped { has_fallback: false } => {
            if is_partial {
                Reach::Everywhere
            } else {
                Reach::Nothing
            }
        }
        // A message between nodes may serve any request, or none.
        K::Dropped(_) | K::Delayed { .. } => {
            let is_client_message = [CALL.name, ANSWER.name].contains(&fact.label);
            if is_client_message { Reach::Everywhere } else { Reach::Unknown }
        }

        K::Reported("gray failure" | "false alarm" | "false suspicion", _)
        | K::Elected { .. }
        | K::FailedWriteRead => Reach::Nothing,
        K::Reported("in doubt", _)
        | K::DependencySkipped { has_fallback: true }
        | K::InstanceChange(InstanceEvent::Added { .. } | InstanceEvent::Standby)
        | K::ReportedInRotation
        | K::LateCrash
        | K::HeartbeatNotDue
        | K::UnreadMessage
        | K::DiskFull
        | K::DiskLoss
        | K::ClockJump(_)
        | K::ClockDrift(_)
        | K::OtherEvent(_) => Reach::Unknown,
        K::Minority { .. }
        | K::QueueFull
        | K::Queueing
        | K::OverCapacity { .. }
        | K::InRotation(..)
        | K::PoolWait { .. }
        | K::AttractsTraffic
        | K::SlowResponses { .. }
        | K::Timeouts { .. } => Reach::AtNode,
        _ => Reach::Everywhere,
    }
}

/// Returns whether the decision in `fact` only reacts to a problem, and delays no request itself.
const fn is_mere_reaction(decision: DecisionKind, fact: &Fact) -> bool {
    match decision {
        DecisionKind::TooFewReplies { .. } | DecisionKind::RefusesVote(..) => true,
        // A backup forwards a request to the primary. The request depends on that only if a fault
        // makes the primary drop what clients send it directly.
        DecisionKind::ForwardsRequest(_) => fact.fault.is_none(),
        _ => false,
    }
}

/// Compares conditions with the harmed requests of one failure.
pub(super) struct Exposure<'a> {
    pub log: &'a ConditionLog,
    pub harmed: &'a [HarmedRequest],
    /// The time from the first fault to the end of the failure.
    pub lead_up: Period,
    /// Whether the requests were harmed by an incomplete response.
    pub is_partial: bool,
    pub service_of: ServiceOf<'a>,
}

impl Exposure<'_> {
    /// Returns the percentage of the harmed requests that some conditions of one kind held up, or
    /// `None` if that is not known.
    pub(crate) fn percent(&self, conditions: &[&Condition]) -> Option<usize> {
        // The conditions can concern different kinds of message, and so differ in reach.
        let mut reaches = conditions.iter().map(|condition| reach(condition, self.is_partial));
        match reaches.find(|reach| *reach != Reach::Unknown)? {
            Reach::Nothing | Reach::Unknown => self.percent_of_sample(&|_| false),
            Reach::NamedRequests => {
                let events = conditions.iter().flat_map(|condition| condition.events());
                let keys: BTreeSet<u64> = events.map(|event| event.detail).collect();
                self.percent_of_sample(&|harmed| keys.contains(&request_key(harmed.request)))
            }
            reach @ (Reach::Everywhere | Reach::AtNode) => {
                self.percent_overlapping(conditions, reach)
            }
        }
    }

    /// Returns the percentage of at most `SAMPLE_MAX` harmed requests for which `is_held_up` holds,
    /// or `None` if there are no harmed requests.
    fn percent_of_sample(&self, is_held_up: &dyn Fn(&HarmedRequest) -> bool) -> Option<usize> {
        let stride = self.harmed.len().div_ceil(SAMPLE_MAX).max(1);
        let sample = self.harmed.iter().step_by(stride);
        let sample_size = sample.len();
        let held_up = sample.filter(|request| is_held_up(request)).count();
        (held_up * 100).checked_div(sample_size)
    }

    /// Returns the percentage of the harmed requests that were open during one of the `conditions`
    /// that have the `wanted` reach.
    fn percent_overlapping(&self, conditions: &[&Condition], wanted: Reach) -> Option<usize> {
        // The key is `None` for conditions that apply everywhere.
        let mut periods_by_node: BTreeMap<Option<Address>, Vec<Period>> = BTreeMap::new();
        for condition in conditions {
            if reach(condition, self.is_partial) == wanted {
                let node = if wanted == Reach::AtNode { condition.fact.node } else { None };
                periods_by_node.entry(node).or_default().extend(self.periods(condition));
            }
        }
        for periods in periods_by_node.values_mut() {
            periods::merge(periods);
        }

        // If a running node served a request at once, the request was slow only because it first
        // went to the wrong node. It did not wait for a quorum, unless every voter was stopped.
        let is_quorum_lost_with_survivors = match &conditions[0].fact.kind {
            ConditionKind::QuorumLost { reachable, .. } => !reachable.is_empty(),
            _ => false,
        };
        self.percent_of_sample(&|request| {
            if is_quorum_lost_with_survivors && request.is_served_at_once {
                return false;
            }
            periods_by_node.iter().any(|(node, periods)| {
                periods::overlaps(periods, request.period)
                    && node.is_none_or(|node| !self.avoids(request, node))
            })
        })
    }

    /// Returns whether a request went to the cluster or service of `node`, but never to that node.
    fn avoids(&self, request: &HarmedRequest, node: Address) -> bool {
        let service_of = self.service_of;
        !request.nodes.contains(&node)
            && request.nodes.iter().any(|other| service_of(*other) == service_of(node))
    }

    /// Lists the periods in which a condition holds up requests.
    fn periods(&self, condition: &Condition) -> Vec<Period> {
        use {ConditionKind as K, DecisionKind as D};
        let Period { start: onset, end } = self.lead_up;
        if let Some(state) = condition.state() {
            return vec![state.period(end)];
        }

        let kind = &condition.fact.kind;
        let first_at = condition.first().at;
        // Each event has a period of its own. Some kinds also imply a longer wait.
        let mut periods = match kind {
            K::AwaitingDetection { .. } => vec![self.detection_period(condition)],
            K::InstanceChange(InstanceEvent::Restarted(_)) => self.start_up_periods(condition),
            // Requests waited from the start of the fault until the first timeout.
            K::Decided { kind: D::TimesOut(Awaited::Leader | Awaited::Execution, _), .. } => {
                vec![Period { start: onset.min(first_at), end: first_at }]
            }
            _ => Vec::new(),
        };
        periods.extend(condition.events().iter().map(|event| event_period(kind, event)));
        periods
    }

    /// Returns the period from a leader's `crash` until the next election.
    fn detection_period(&self, crash: &Condition) -> Period {
        use ConditionKind as K;
        let end = self.lead_up.end;
        let crashed_at = crash.first().at;
        let election =
            self.logged_after(crash).find(|later| matches!(later.fact.kind, K::Elected { .. }));
        // If no successor could take over anyway, requests wait for something else. The role
        // `Member` here means the lock service, which grants the primary's lease.
        let obstacle = self.log.conditions.iter().find(|other| {
            let prevents_failover = matches!(
                other.fact.kind,
                K::QuorumLost { .. } | K::RoleImpaired { role: Role::Member, .. }
            );
            prevents_failover && other.extent(Period { start: crashed_at, end }) > 0
        });
        let until = election.or(obstacle).map_or(end, Condition::began);
        Period { start: crashed_at, end: until.max(crashed_at) }
    }

    /// Lists the periods in which an instance is starting up after a `restart`.
    fn start_up_periods(&self, restart: &Condition) -> Vec<Period> {
        let start_ups = self.logged_after(restart).filter(|later| {
            later.fact.kind == ConditionKind::InstanceChange(InstanceEvent::Starting)
                && later.fact.node == restart.fact.node
        });
        start_ups.flat_map(|start_up| self.periods(start_up)).collect()
    }

    fn logged_after(&self, condition: &Condition) -> impl Iterator<Item = &Condition> {
        let first = condition.first();
        self.log.conditions.iter().filter(move |other| other.first() > first)
    }
}

/// Returns the period that one event of a series represents.
fn event_period(kind: &ConditionKind, event: &Occurrence) -> Period {
    use ConditionKind as K;
    let at = event.record.at;
    match kind {
        // A rate is logged at the end of the second that it measures.
        K::OverCapacity { .. } | K::LoadRise { .. } => {
            Period { start: at.saturating_sub(SECOND), end: at }
        }
        // A wait is logged when it ends, with its length as the detail.
        K::WorkersBlocked { .. } | K::SlowResponses { .. } | K::Delayed { .. } => {
            let duration = Span(event.detail);
            Period { start: at.saturating_sub(duration), end: at }
        }
        K::HeartbeatsArrive { .. }
        | K::RemovedCandidate
        | K::Queueing
        | K::PoolWait { .. }
        | K::Retries
        | K::WastedWork
        | K::AttractsTraffic
        | K::Falsified(_)
        | K::Equivocation { .. }
        | K::BitFlip(_) => Period { start: at.saturating_sub(SIGN_RADIUS), end: at + SIGN_RADIUS },
        _ => Period { start: at, end: at },
    }
}
