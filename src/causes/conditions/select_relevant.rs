//! Selects the abnormal conditions (such as a lost quorum) that explain a failure, and groups them
//! into *steps*, each of which becomes one sentence.
//!
//! The criterion is the same for every protocol and property: a condition is part of the
//! explanation if it is tied to the harm, and is absent or much smaller in the rerun without the
//! faults.
//!
//! A failure is either one *violation*, such as a stale read, or an *outage*. An outage consists of
//! *harmed* requests: those that failed, were slow or got an incomplete response.
//!
//! A step is *on the path* if it helped to bring about the failure. A condition's *extent* is how
//! long it lasted, or how often it occurred.

use std::collections::{BTreeMap, BTreeSet};

use super::condition_kind::{ConditionKind, ExplainedFailures};
use super::condition_log::{Condition, ConditionLog, Fact, Support, request_key};
use super::ending::end_of_doubt;
use super::exposure::{Exposure, HarmedRequest};
use super::periods::{self, Period};
use super::step::Step;
use super::weigh_steps::ON_PATH_PERCENT;
use super::{Focus, ServiceOf, causal_order, choose_steps, violation};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, DropReason, EventId, FaultId, FaultPrimitive, Instant, Span};

/// An abnormal condition is blamed on the faults only if it is more than this many times as long,
/// or as frequent, as in the rerun without them.
const EXCESS_FACTOR: u64 = 2;
/// A condition is tied to a harmed request if it occurs while the request is open, or at most this
/// long before.
pub(crate) const LEAD_MAX: Span = Span::secs(1);

/// The faults that caused a failure, and the nodes that they affected.
#[derive(Clone, Copy)]
pub(crate) struct BlamedFaults<'a> {
    pub faults: &'a BTreeSet<FaultId>,
    pub targets: &'a BTreeSet<Address>,
}

/// The failure to explain.
pub(crate) struct Failure<'a> {
    /// Whether this is a safety or a liveness failure. `Both` for an internal error, which any
    /// condition can explain.
    pub class: ExplainedFailures,
    /// The time from the first fault to the end of the failure.
    pub lead_up: Period,
    /// The period during which requests failed or were slow. For other kinds of failure, the same
    /// as `lead_up`.
    pub period: Period,
    /// The harmed requests, in the order in which they ended. Empty unless the failure consists of
    /// requests.
    pub harmed: &'a [HarmedRequest],
    /// Whether their harm is an incomplete response.
    pub is_partial: bool,
    /// What became of the harmed requests. The explanation always includes this.
    pub outcomes: &'a [Condition],
    /// Whether the failure is one violation, as opposed to a number of failed requests.
    pub is_single_violation: bool,
    /// The faults that caused the failure and the nodes that they affected, if known.
    pub causes: Option<BlamedFaults<'a>>,
    /// The primitives that those faults applied, such as "drop the messages on this link".
    pub primitives: Vec<(FaultId, &'a FaultPrimitive)>,
    pub focus: &'a Focus,
    /// Whether a record is a causal ancestor of the failure.
    pub is_ancestor: &'a dyn Fn(EventId) -> bool,
    /// Returns whether a logged condition is the failure itself, and so must not be listed as its
    /// cause.
    pub is_itself: &'a dyn Fn(&Condition) -> bool,
}

/// Returns the steps that explain how the faults led to a failure, in causal order. `baseline` is
/// the condition log of the rerun without the faults, if there has been one.
pub(crate) fn explanation_steps<'a>(
    log: &'a ConditionLog,
    baseline: Option<&ConditionLog>,
    failure: &Failure<'a>,
    service_of: ServiceOf<'_>,
) -> Vec<Step<'a>> {
    // Find the conditions that the faults caused, and that are tied to the failure.
    let conditions = failure.relevant_conditions(log, baseline);
    let groups = failure.keep_tied(group_by_sentence(conditions, service_of));

    // Make a step of each group, and weigh it by the requests that it held up.
    let Failure { harmed, lead_up, is_partial, .. } = *failure;
    let exposure = Exposure { log, harmed, lead_up, is_partial, service_of };
    let outcomes: Vec<Step> =
        failure.outcomes.iter().map(|outcome| failure.step(vec![outcome], &exposure)).collect();
    let mut candidates: Vec<Step> =
        groups.into_iter().map(|group| failure.step(group, &exposure)).collect();

    // Drop the steps that are too rare, or that make no sense without a step that is missing.
    candidates.retain(|step| step.count() >= step.kind().occurrences_min());
    violation::drop_later_losses(&mut candidates);
    if failure.class == ExplainedFailures::Safety {
        violation::focus_on_bad_read(&mut candidates, log);
    }
    drop_stray_unread_messages(&mut candidates);
    drop_stray_monitor_reports(&mut candidates);
    if !candidates.iter().chain(&outcomes).any(Step::shows_saturation) {
        discount_load(&mut candidates);
    }

    // Choose the most relevant steps, and put each after its causes.
    candidates.sort_by_key(|step| failure.rank(step));
    let mut steps =
        choose_steps::choose(outcomes, candidates, &failure.blamed_faults(), service_of);
    causal_order::arrange(&mut steps, service_of);
    causal_order::mark_asides(&mut steps, failure.class, service_of);
    steps
}

impl Failure<'_> {
    fn blamed_faults(&self) -> Vec<FaultId> {
        self.causes.map_or_else(Vec::new, |causes| causes.faults.iter().copied().collect())
    }

    fn blames(&self, fault: FaultId) -> bool {
        self.causes.is_some_and(|causes| causes.faults.contains(&fault))
    }

    /// Returns whether a condition must be mentioned even if it also occurs without the faults.
    pub(super) fn requires(&self, condition: &Condition) -> bool {
        condition.fact.kind == ConditionKind::QueueFull && !self.harmed.is_empty()
    }

    /// Lists the conditions that the faults caused and that can explain this failure.
    fn relevant_conditions<'a>(
        &self,
        log: &'a ConditionLog,
        baseline: Option<&ConditionLog>,
    ) -> Vec<&'a Condition> {
        let with_faults = total_extents(log, self.lead_up);
        let without_faults =
            baseline.map(|baseline| total_extents(baseline, self.lead_up)).unwrap_or_default();
        let harmed_keys = self.harmed.iter().map(|harmed| request_key(harmed.request)).collect();

        let mut relevant = Vec::new();
        for condition in &log.conditions {
            let key = MatchKey::of(&condition.fact);
            let usual_extent = without_faults.get(&key).copied().unwrap_or(0);
            let is_excessive = with_faults[&key] > usual_extent * EXCESS_FACTOR;
            // A rerun has different requests, so a condition about one request cannot be compared
            // with it.
            let is_caused = (is_excessive || condition.fact.kind.is_about_one_request())
                && !self.has_other_cause(condition);
            if (is_caused || self.requires(condition))
                && self.can_be_explained_by(condition, log)
                && !self.is_about_other_requests(condition, &harmed_keys)
            {
                relevant.push(condition);
            }
        }
        relevant
    }

    /// Returns whether a condition began before the first fault that is blamed for the failure, or
    /// is the effect of an unrelated fault.
    fn has_other_cause(&self, condition: &Condition) -> bool {
        let Some(BlamedFaults { faults, targets }) = self.causes else { return false };
        let onset = self.lead_up.start;
        let precedes_faults = !faults.is_empty() && condition.first().at < onset;
        precedes_faults || is_of_other_fault(&condition.fact, faults, targets)
    }

    /// Returns whether a condition precedes the failure, can explain this class of failure (safety
    /// or liveness), and is not ruled out as a cause.
    fn can_be_explained_by(&self, condition: &Condition, log: &ConditionLog) -> bool {
        let kind = &condition.fact.kind;
        let explains = kind.relevance().explains;
        let fits_class = explains == self.class
            || explains == ExplainedFailures::Both
            || self.class == ExplainedFailures::Both;

        fits_class
            && condition.extent(self.lead_up) > 0
            && !is_too_brief(condition)
            && !(self.is_itself)(condition)
            && !self.is_repeated_by_outcomes(&condition.fact)
            && !self.is_irrelevant_detection(&condition.fact)
            && !self.is_bypassed_by_most_requests(kind)
            && !self.is_doubt_resolved_early(condition, log)
            && !self.is_data_loss_at_absent_node(condition, log)
    }

    /// Returns whether a condition is a decision about other requests, or concerns only one request
    /// of an outage. `harmed_keys` holds the `request_key` of each harmed request.
    fn is_about_other_requests(&self, condition: &Condition, harmed_keys: &BTreeSet<u64>) -> bool {
        match condition.fact.kind {
            ConditionKind::Decided { concerns_failure, has_request: true, .. } => {
                let is_about_violation = concerns_failure && self.is_single_violation;
                let is_about_harmed =
                    condition.events().iter().any(|event| harmed_keys.contains(&event.detail));
                !is_about_violation && !is_about_harmed
            }
            _ => condition.fact.kind.is_about_one_request() && !self.is_single_violation,
        }
    }

    /// Returns whether `outcomes` already says the same about the clients' attempts.
    fn is_repeated_by_outcomes(&self, fact: &Fact) -> bool {
        matches!(fact.kind, ConditionKind::CallsFail { is_origin: false, .. })
            && fact.peer.is_some_and(|caller| !caller.is_node())
            && !self.outcomes.is_empty()
    }

    /// Returns whether a fact is about the nodes' failure detector, and that played no part in the
    /// failure. Clients do not ask the detector where to send a request, and the time that it needs
    /// explains nothing but a delay.
    fn is_irrelevant_detection(&self, fact: &Fact) -> bool {
        let is_about_request = self.focus.subject.is_some();
        match fact.kind {
            ConditionKind::AwaitingDetection { is_lease: false } => {
                is_about_request || self.class != ExplainedFailures::Liveness
            }
            // Heartbeats have a label only in a protocol that is just a failure detector.
            ConditionKind::HeartbeatsArrive { .. } => is_about_request && !fact.label.is_empty(),
            _ => false,
        }
    }

    /// Returns whether a condition is about quorums, and most of the harmed requests need none.
    fn is_bypassed_by_most_requests(&self, kind: &ConditionKind) -> bool {
        let bypassing = self.harmed.iter().filter(|request| request.bypasses(kind)).count();
        bypassing * 100 > self.harmed.len() * (100 - ON_PATH_PERCENT)
    }

    /// Returns whether a condition is an in-doubt transaction that was resolved too early to
    /// explain the failure.
    fn is_doubt_resolved_early(&self, condition: &Condition, log: &ConditionLog) -> bool {
        let Some(resolved_at) = end_of_doubt(condition, log) else { return false };
        if self.harmed.is_empty() {
            let failure_end = self.period.end;
            return self.focus.is_abort || resolved_at < failure_end;
        }
        // A request that spent most of its time after that was waiting for something else.
        self.harmed.iter().all(|request| {
            let Period { start: began, end: ended } = request.period;
            resolved_at < Instant(began.0.midpoint(ended.0))
        })
    }

    /// Returns whether a condition is a loss of data at a node that was still down, or had only
    /// just restarted, when the last harmed request began. Those requests were harmed by the node's
    /// absence, and not by the loss.
    fn is_data_loss_at_absent_node(&self, condition: &Condition, log: &ConditionLog) -> bool {
        if condition.fact.kind != ConditionKind::DiskLoss {
            return false;
        }
        let Some(last_began) = self.harmed.iter().map(|request| request.period.start).max() else {
            return false;
        };
        let missed = log.conditions.iter().filter(|other| {
            other.fact.kind == ConditionKind::Dropped(DropReason::Down)
                && other.fact.peer == condition.fact.node
        });
        missed.flat_map(Condition::events).any(|event| last_began < event.record.at + LEAD_MAX)
    }

    /// Removes the conditions that are not tied to the failure, and the groups that are left empty.
    fn keep_tied<'a>(&self, mut groups: Vec<Vec<&'a Condition>>) -> Vec<Vec<&'a Condition>> {
        let mut harm_periods = Vec::new();
        for request in self.harmed {
            let start = request.period.start.saturating_sub(LEAD_MAX);
            harm_periods.push(Period { start, end: request.period.end });
        }
        periods::merge(&mut harm_periods);

        for group in &mut groups {
            // Keep all of a fault's direct effects or none. A sentence that named only the nodes
            // closest to the failure would imply that the others were unaffected.
            let keeps_all = group[0].fact.kind.is_direct_effect()
                && group.iter().any(|condition| self.is_tied_to(condition, &harm_periods));
            if !keeps_all {
                group.retain(|condition| self.is_tied_to(condition, &harm_periods));
            }
        }
        groups.retain(|group| !group.is_empty());
        groups
    }

    /// Returns whether a condition is a causal ancestor of the failure, or else concerns the nodes
    /// of a violation or coincides with a harmed request.
    fn is_tied_to(&self, condition: &Condition, harm_periods: &[Period]) -> bool {
        if self.may_have_lost_update(&condition.fact) || (self.is_ancestor)(condition.first().event)
        {
            return true;
        }
        if self.is_single_violation {
            return self.concerns_violation(&condition.fact);
        }
        if harm_periods.is_empty() {
            return true;
        }
        let end = self.lead_up.end;
        match &condition.support {
            Support::State(state) => periods::overlaps(harm_periods, state.period(end)),
            Support::Series(series) => series.events.iter().any(|event| {
                let at = event.record.at;
                periods::overlaps(harm_periods, Period { start: at, end: at })
            }),
        }
    }

    /// Returns whether the failure is an undelivered update, and a blamed fault drops messages. The
    /// evidence of such a failure names its writer, but not the nodes that it never reached.
    fn may_have_lost_update(&self, fact: &Fact) -> bool {
        let ConditionKind::Dropped(DropReason::Fault(fault)) = fact.kind else { return false };
        self.blames(fault) && self.class == ExplainedFailures::Liveness && self.focus.key.is_some()
    }

    /// Returns whether a fact is close enough to a single violation to be tied to it.
    fn concerns_violation(&self, fact: &Fact) -> bool {
        let is_cluster_wide = fact.node.is_none() && fact.peer.is_none();
        let is_effect_of_blamed_fault =
            fact.kind.is_direct_effect() && fact.fault.is_some_and(|fault| self.blames(fault));
        // A queue falls behind because of the services beyond it.
        let can_be_anywhere = self.focus.nodes.is_empty() || self.focus.is_of_queue;
        let names_involved_node =
            [fact.node, fact.peer].iter().flatten().any(|node| self.focus.nodes.contains(node));

        is_cluster_wide
            || fact.kind.is_about_one_request()
            || is_effect_of_blamed_fault
            || can_be_anywhere
            || names_involved_node
    }
}

/// The key by which a condition is matched between two runs. It omits details, such as epochs, that
/// differ between runs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MatchKey {
    kind_id: &'static str,
    node: Option<Address>,
    label: &'static str,
}

impl MatchKey {
    const fn of(fact: &Fact) -> MatchKey {
        MatchKey { kind_id: fact.kind.id(), node: fact.node, label: fact.label }
    }
}

fn total_extents(log: &ConditionLog, period: Period) -> SmallMap<MatchKey, u64> {
    let mut totals = SmallMap::new();
    for condition in &log.conditions {
        *totals.entry(MatchKey::of(&condition.fact)).or_default() += condition.extent(period);
    }
    totals
}

/// Returns whether a fact is the direct effect of a fault other than `faults`. `targets` holds the
/// nodes that `faults` affected.
fn is_of_other_fault(fact: &Fact, faults: &BTreeSet<FaultId>, targets: &BTreeSet<Address>) -> bool {
    use ConditionKind as K;
    if fact.fault.is_some_and(|fault| !faults.contains(&fault)) {
        return true;
    }
    let is_other_node = fact.node.is_some_and(|node| !targets.contains(&node));
    let is_other_peer = fact.peer.is_some_and(|peer| !targets.contains(&peer));
    match &fact.kind {
        K::Dropped(reason) | K::RequestMessageLost { reason, .. } => match reason {
            DropReason::Fault(fault) => !faults.contains(fault),
            DropReason::Down => is_other_peer,
            DropReason::Checksum => is_other_node && is_other_peer,
            _ => false,
        },
        K::ImpairedQuorum { impaired, .. } => {
            impaired.iter().any(|(_, node)| !targets.contains(node))
        }
        // The blamed faults alone do not exceed what the protocol tolerates.
        K::TooManyFaulty { faulty, tolerated, .. } => {
            faulty.iter().filter(|node| targets.contains(node)).count() <= *tolerated
        }
        K::RoleImpaired { .. }
        | K::HeartbeatsArrive { .. }
        | K::AwaitingDetection { .. }
        | K::InRotation(..)
        | K::ReportedInRotation
        | K::AttractsTraffic
        | K::Timeouts { impairment: Some(_), is_partitioned: false, .. }
        | K::Falsified(_)
        | K::Equivocation { .. }
        | K::BitFlip(_)
        | K::DiskFull
        | K::DiskLoss
        | K::SlowResponses { impairment: Some(_), .. } => is_other_node,
        _ => false,
    }
}

/// Returns whether a condition lasted too short a time to explain anything.
fn is_too_brief(condition: &Condition) -> bool {
    match &condition.support {
        Support::State(state) => state.to.is_some_and(|to| to.at == state.from.at),
        // Every failover is preceded by a last few heartbeats. They hide the fault only if they go
        // on for at least `LEAD_MAX`.
        Support::Series(series) => {
            condition.fact.kind == ConditionKind::HeartbeatsArrive { is_temporary: true }
                && series.last().at < series.began + LEAD_MAX
        }
    }
}

/// What conditions must have in common to share a sentence. A field is `None` if it may differ.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SentenceKey<'a> {
    kind: Option<&'a ConditionKind>,
    label: Option<&'static str>,
    node_service: Option<usize>,
    peer_service: Option<usize>,
    node_and_peer: Option<NodeAndPeer>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NodeAndPeer {
    node: Option<Address>,
    peer: Option<Address>,
}

impl<'a> SentenceKey<'a> {
    fn of(condition: &'a Condition, service_of: ServiceOf<'_>) -> SentenceKey<'a> {
        use ConditionKind as K;
        let fact = &condition.fact;
        // A quorum that is lost in stages is one error, which begins with the first.
        let is_lost_quorum = matches!(fact.kind, K::QuorumLost { .. });
        // The lost copies of one message share a sentence, or the rest would seem to have arrived.
        let is_lost_message = matches!(fact.kind, K::RequestMessageLost { .. });
        let names_label =
            is_lost_message || matches!(fact.kind, K::Reported(..) | K::OtherEvent(_));
        let names_one_node = condition.state().is_none() && !fact.kind.merges_nodes();
        let peer = if is_lost_message { None } else { fact.peer };
        SentenceKey {
            kind: (!is_lost_quorum).then_some(&fact.kind),
            label: names_label.then_some(fact.label),
            node_service: fact.node.and_then(service_of),
            peer_service: fact.peer.and_then(service_of),
            node_and_peer: names_one_node.then_some(NodeAndPeer { node: fact.node, peer }),
        }
    }
}

fn group_by_sentence<'a>(
    conditions: Vec<&'a Condition>,
    service_of: ServiceOf<'_>,
) -> Vec<Vec<&'a Condition>> {
    let mut groups: BTreeMap<SentenceKey<'a>, Vec<&Condition>> = BTreeMap::new();
    for condition in conditions {
        groups.entry(SentenceKey::of(condition, service_of)).or_default().push(condition);
    }
    groups.into_values().collect()
}

/// Keeps an unread message only if another step is the timeout that the node handled before it read
/// the message.
fn drop_stray_unread_messages(steps: &mut Vec<Step<'_>>) {
    let decisions: Vec<&Fact> =
        steps.iter().filter(|step| step.is_decision()).map(Step::fact).collect();
    steps.retain(|step| {
        let Fact { kind, node, peer, .. } = step.fact();
        *kind != ConditionKind::UnreadMessage
            || decisions.iter().any(|decision| decision.node == *node && decision.peer == *peer)
    });
}

/// Keeps a monitor's report only if many harmed requests went to an instance that stayed in
/// rotation.
fn drop_stray_monitor_reports(steps: &mut Vec<Step<'_>>) {
    let in_rotation = steps
        .iter()
        .filter(|step| matches!(step.kind(), ConditionKind::InRotation(..)) && !step.is_marginal());
    let nodes: BTreeSet<Address> = in_rotation.flat_map(Step::nodes).collect();
    steps.retain(|step| {
        *step.kind() != ConditionKind::ReportedInRotation || !step.nodes().is_disjoint(&nodes)
    });
}

/// Drops retries, and takes a rise in load off the path to the failure unless it shows a fault.
/// Called if nothing is saturated: extra load then harms no request, but its size is still worth
/// knowing.
fn discount_load(steps: &mut Vec<Step<'_>>) {
    steps.retain(|step| *step.kind() != ConditionKind::Retries);
    for step in steps {
        if matches!(step.kind(), ConditionKind::LoadRise { .. }) && step.faults.is_empty() {
            step.is_on_path = false;
        }
    }
}
