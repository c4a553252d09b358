//! Selects the abnormal conditions (such as a lost quorum) that explain a failure.
//!
//! The criterion is the same for every protocol and property: a condition is part of the
//! explanation if it is tied to the harm, and is absent or much smaller in the rerun without the
//! faults.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::condition_kind::{ConditionKind, ExplainedFailures, Importance};
use super::condition_log::{Condition, ConditionLog, Fact, Support, request_key};
use super::ending::end_of_wait;
use super::exposure::{self, Exposure, Harmed, Period, Reach};
use super::step::{Share, Step};
use super::{Focus, causal_order, choose_steps, fault_links, violation};
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{
    Address, DecisionKind, DropReason, EventId, FaultId, FaultPrimitive, Instant, Span,
};

/// An abnormal condition is blamed on the faults only if it is more than this many times as long,
/// or as frequent, as in the rerun without them.
const EXCESS_FACTOR: u64 = 2;
/// A step is on the path to an outage if it held up at least this percentage of the harmed requests.
const ON_PATH_PERCENT: usize = 50;
/// A step that held up fewer than this percentage is not what decided an outage.
const MARGINAL_PERCENT: usize = 25;
/// A condition is tied to a harmed request if it occurs while the request is open, or at most this
/// long before.
pub(crate) const LEAD_MAX: Span = Span::secs(1);

/// The failure to explain.
pub(crate) struct Failure<'a> {
    /// Whether this is a safety or a liveness failure. `Both` for an internal error, which any
    /// condition can explain.
    pub class: ExplainedFailures,
    /// The time from the first fault to the end of the failure.
    pub lead_up: (Instant, Instant),
    /// The period during which requests failed or were slow. For other kinds of failure, the same
    /// as `lead_up`.
    pub period: (Instant, Instant),
    /// The harmed requests, in the order in which they ended. Empty unless the failure consists of
    /// requests.
    pub harmed: &'a [Harmed],
    /// Whether their harm is an incomplete response.
    pub is_partial: bool,
    /// What became of the harmed requests. The explanation always includes this.
    pub outcomes: &'a [Condition],
    /// Whether the failure is one violation, as opposed to a number of failed requests.
    pub is_single_violation: bool,
    /// The faults that caused the failure and the nodes that they affected, if known.
    pub causes: Option<(&'a BTreeSet<FaultId>, &'a BTreeSet<Address>)>,
    /// What those faults applied.
    pub primitives: Vec<(FaultId, &'a FaultPrimitive)>,
    pub focus: &'a Focus,
    /// Whether a record is a causal ancestor of the failure.
    pub is_ancestor: &'a dyn Fn(EventId) -> bool,
    /// Returns whether a logged condition is the failure itself, and so must not be listed as its
    /// cause.
    pub is_itself: &'a dyn Fn(&Condition) -> bool,
}

/// Returns the steps that explain how the faults led to a failure, in causal order. `baseline` is
/// the condition log of the rerun without the faults, if there has been one. `group` maps a node to
/// its service, if any.
pub(crate) fn explanation_steps<'a>(
    log: &'a ConditionLog,
    baseline: Option<&ConditionLog>,
    failure: &Failure<'a>,
    group: &dyn Fn(Address) -> Option<usize>,
) -> Vec<Step<'a>> {
    let (here, there) =
        (totals(log, failure.lead_up), baseline.map(|log| totals(log, failure.lead_up)));
    let is_caused = |condition: &Condition| {
        let (key, kind) = (match_key(condition), &condition.fact.kind);
        let without = there.as_ref().and_then(|there| there.get(&key)).copied().unwrap_or(0);
        kind.is_evidence() || here[&key] > without * EXCESS_FACTOR
    };
    let requests = failure.harmed.iter().map(|it| request_key(it.request)).collect();
    let tied =
        failure.harmed.iter().map(|it| (exposure::before(it.period.0, LEAD_MAX), it.period.1));
    let tied = exposure::merge(tied.collect());
    let mut relevant: Vec<&Condition> = log.conditions.iter().collect();
    relevant.retain(|it| {
        failure.can_be_explained_by(it, &requests) && (is_caused(it) || failure.requires(it))
    });
    relevant
        .retain(|condition| end_of_wait(condition, log).is_none_or(|end| !failure.outlasts(end)));
    relevant.retain(|condition| !failure.precedes_effect_of(condition, log));
    let mut groups: BTreeMap<_, Vec<&Condition>> = BTreeMap::new();
    for condition in relevant {
        let fact = &condition.fact;
        let is_named =
            matches!(fact.kind, ConditionKind::Reported(..) | ConditionKind::OtherEvent(_));
        let units = (fact.node.and_then(group), fact.peer.and_then(group));
        let is_alone = condition.state().is_none() && !fact.kind.merges_nodes();
        // The lost copies of one message share a sentence, or the rest would seem to have arrived.
        let is_copy = matches!(fact.kind, ConditionKind::RequestMessageLost { .. });
        let ends = is_alone.then_some((fact.node, fact.peer.filter(|_| !is_copy)));
        // A quorum that is lost in stages is one error, which begins with the first.
        let kind = Some(&fact.kind).filter(|it| !matches!(it, ConditionKind::QuorumLost { .. }));
        let key = (kind, (is_named || is_copy).then_some(fact.label), units, ends);
        groups.entry(key).or_default().push(condition);
    }

    groups.retain(|_, group| {
        // A sentence that named only the nodes closest to the failure would seem to clear the rest.
        let is_tied = |it: &&Condition| failure.is_tied_to(it, &tied);
        if !(group[0].fact.kind.is_direct_effect() && group.iter().any(is_tied)) {
            group.retain(is_tied);
        }
        !group.is_empty()
    });
    let Failure { harmed, lead_up, is_partial, .. } = *failure;
    let exposure = Exposure { log, harmed, lead_up, is_partial, group };
    let mut all: Vec<Step> = groups.into_values().map(|it| failure.step(it, &exposure)).collect();
    all.retain(|it| it.count() >= it.main().fact.kind.occurrences_min());
    violation::drop_later_losses(&mut all);
    if failure.class == ExplainedFailures::Safety {
        violation::trace_bad_read(&mut all, log);
    }
    drop_stray_unread_messages(&mut all);
    drop_stray_monitor_reports(&mut all);
    let outcomes: Vec<Step> =
        failure.outcomes.iter().map(|outcome| failure.step(vec![outcome], &exposure)).collect();
    if !all.iter().chain(&outcomes).any(Step::shows_saturation) {
        discount_load(&mut all);
    }
    all.order_by_key(|step| failure.rank(step));
    let faults: Vec<_> = failure.causes.into_iter().flat_map(|it| it.0).copied().collect();
    let mut steps = choose_steps::choose(outcomes, all, &faults, group);
    causal_order::arrange(&mut steps, group);
    causal_order::mark_asides(&mut steps, failure.class, group);
    steps
}

/// Extra load harms no request while there is capacity for it. Its size is still worth knowing.
fn discount_load(steps: &mut Vec<Step<'_>>) {
    steps.retain(|step| step.main().fact.kind != ConditionKind::Retries);
    for step in steps {
        if matches!(step.main().fact.kind, ConditionKind::LoadRise { .. }) && step.faults.is_empty()
        {
            step.is_on_path = false;
        }
    }
}

/// Keeps an unread message only if another step is the timeout that overtook it.
fn drop_stray_unread_messages(steps: &mut Vec<Step<'_>>) {
    let ends = |step: &Step<'_>| (step.main().fact.node, step.main().fact.peer);
    let decisions =
        steps.iter().filter(|it| matches!(it.main().fact.kind, ConditionKind::Decided { .. }));
    let decisions: Vec<_> = decisions.map(ends).collect();
    steps.retain(|it| {
        it.main().fact.kind != ConditionKind::UnreadMessage || decisions.contains(&ends(it))
    });
}

/// Keeps a monitor's report only if many harmed requests went to an instance that stayed in
/// rotation.
fn drop_stray_monitor_reports(steps: &mut Vec<Step<'_>>) {
    let in_rotation = steps.iter().filter(|step| {
        matches!(step.main().fact.kind, ConditionKind::InRotation(..)) && !step.is_marginal()
    });
    let nodes: BTreeSet<Address> = in_rotation.flat_map(Step::nodes).collect();
    steps.retain(|step| {
        step.main().fact.kind != ConditionKind::ReportedInRotation
            || !step.nodes().is_disjoint(&nodes)
    });
}

/// Returns the key by which a condition is matched between two runs. It omits details, such as
/// epochs, that differ between runs.
fn match_key(condition: &Condition) -> (&'static str, Option<Address>, &'static str) {
    let fact = &condition.fact;
    (fact.kind.id(), fact.node, fact.label)
}

fn totals(
    log: &ConditionLog,
    period: (Instant, Instant),
) -> SmallMap<(&'static str, Option<Address>, &'static str), u64> {
    let mut totals = SmallMap::new();
    for condition in &log.conditions {
        *totals.entry(match_key(condition)).or_default() += condition.extent(period);
    }
    totals
}

impl Failure<'_> {
    /// Returns whether a condition precedes the failure and can explain this class of failure
    /// (safety or liveness).
    fn can_be_explained_by(&self, condition: &Condition, requests: &BTreeSet<u64>) -> bool {
        let kind = &condition.fact.kind;
        let (_, (explains, _)) = kind.id_and_relevance();
        let fits =
            explains == self.class || [explains, self.class].contains(&ExplainedFailures::Both);
        // Skip a decision about other requests, and what concerns one request of many. Also skip a state that had zero duration.
        let is_one_of_many = match kind {
            ConditionKind::Decided { is_own, has_request: true, .. } => {
                !(*is_own && self.is_single_violation
                    || condition.events().iter().any(|it| requests.contains(&it.size)))
            }
            _ => kind.is_evidence() && !self.is_single_violation,
        };
        let is_empty =
            condition.state().is_some_and(|it| it.to.is_some_and(|to| to.at == it.from.at));
        // Every failover is preceded by a last heartbeat.
        let is_fleeting = *kind == ConditionKind::HeartbeatsArrive { is_temporary: true }
            && condition
                .events()
                .last()
                .is_some_and(|it| it.record.at < condition.began() + LEAD_MAX);
        let bypassing = self.harmed.iter().filter(|request| request.bypasses(kind)).count();
        let is_bypassed = bypassing * 100 > self.harmed.len() * (100 - ON_PATH_PERCENT);
        let place = (condition.fact.node, condition.fact.peer);
        // Skip a condition that began before the first fault blamed for the failure, or that an
        // unrelated fault caused.
        let is_unrelated = self.causes.is_some_and(|causes| {
            !causes.0.is_empty() && condition.first().at < self.lead_up.0
                || condition.fact.fault.is_some_and(|fault| !causes.0.contains(&fault))
                || kind.is_of_other_fault(place, causes)
        });
        fits && (!is_unrelated || self.requires(condition))
            && !is_one_of_many
            && !is_empty
            && !is_fleeting
            && !self.is_bystander(&condition.fact)
            && !is_bypassed
            && condition.extent(self.lead_up) > 0
            && !self.is_told_by_outcomes(condition)
            && !(self.is_itself)(condition)
    }

    /// Clients do not ask the nodes' failure detector where to send a request. Nor does the time that
    /// it needs explain anything but a delay.
    fn is_bystander(&self, fact: &Fact) -> bool {
        let is_of_request = self.focus.subject.is_some();
        match fact.kind {
            ConditionKind::AwaitingDetection { is_lease: false } => {
                is_of_request || self.class != ExplainedFailures::Liveness
            }
            // Only the heartbeats of a pure detector have a label.
            ConditionKind::HeartbeatsArrive { .. } => is_of_request && !fact.label.is_empty(),
            _ => false,
        }
    }

    /// Returns whether a node's wait that ended at `end` was over too early to explain the failure.
    fn outlasts(&self, end: Instant) -> bool {
        if self.harmed.is_empty() {
            return self.focus.is_abort || end < self.period.1;
        }
        // A request that spent most of its time after the end was waiting for something else.
        self.harmed.iter().all(|request| {
            let (began, ended) = request.period;
            end.0 < began.0.midpoint(ended.0)
        })
    }

    /// Returns whether a condition is a loss of data at a node that was still down, or barely back,
    /// when the last harmed request began. Those requests missed the node, and not its data.
    fn precedes_effect_of(&self, condition: &Condition, log: &ConditionLog) -> bool {
        if condition.fact.kind != ConditionKind::DiskLoss {
            return false;
        }
        let Some(latest) = self.harmed.iter().map(|request| request.period.0).max() else {
            return false;
        };
        let missed = log.conditions.iter().filter(|other| {
            other.fact.kind == ConditionKind::Dropped(DropReason::Down)
                && other.fact.peer == condition.fact.node
        });
        missed.flat_map(Condition::events).any(|event| latest < event.record.at + LEAD_MAX)
    }

    /// Returns whether a condition must be mentioned even if it also occurs without the faults.
    fn requires(&self, condition: &Condition) -> bool {
        condition.fact.kind == ConditionKind::QueueFull && !self.harmed.is_empty()
    }

    /// Returns whether `outcomes` already says the same about the clients' attempts.
    fn is_told_by_outcomes(&self, Condition { fact, .. }: &Condition) -> bool {
        matches!(fact.kind, ConditionKind::CallsFail { is_origin: false, .. })
            && fact.peer.is_some_and(|caller| !caller.is_node())
            && !self.outcomes.is_empty()
    }

    /// Returns whether a condition is a causal ancestor of the failure, or else concerns the nodes
    /// of a violation or coincides with a harmed request.
    fn is_tied_to(&self, condition: &Condition, tied: &[Period]) -> bool {
        let overlaps = |from, to| exposure::overlaps(tied, (from, to));
        let nodes = [condition.fact.node, condition.fact.peer];
        let is_blamed = |fault| self.causes.is_some_and(|it| it.0.contains(&fault));
        // The evidence of an undelivered update has its writer, and not the nodes that it never reached.
        if let ConditionKind::Dropped(DropReason::Fault(fault)) = condition.fact.kind
            && is_blamed(fault)
            && self.class == ExplainedFailures::Liveness
            && self.focus.key.is_some()
        {
            return true;
        }
        (self.is_ancestor)(condition.first().event)
            || match &condition.support {
                _ if self.is_single_violation => {
                    nodes == [None, None]
                        || condition.fact.kind.is_evidence()
                        || condition.fact.kind.is_direct_effect()
                            && condition.fact.fault.is_some_and(is_blamed)
                        || self.focus.nodes.is_empty()
// A queue falls behind because of the services beyond it.
|| self.focus.is_of_queue
                        || nodes.iter().flatten().any(|node| self.focus.nodes.contains(node))
                }
                _ if tied.is_empty() => true,
                Support::State(it) => {
                    overlaps(it.from.at, it.to.map_or(self.lead_up.1, |to| to.at))
                }
                Support::Series(it) => {
                    it.events.iter().any(|it| overlaps(it.record.at, it.record.at))
                }
            }
    }

    fn step<'a>(&self, mut conditions: Vec<&'a Condition>, exposure: &Exposure<'_>) -> Step<'a> {
        conditions.order_by_key(|condition| {
            let is_victim = self.focus.victim.is_some() && condition.fact.node == self.focus.victim;
            let is_ancestor = (self.is_ancestor)(condition.first().event);
            let closeness = self.is_single_violation.then_some((is_victim, is_ancestor));
            Reverse((closeness, condition.extent(self.period)))
        });
        // Of the repeats of a state in an outage, describe the first.
        let main = &conditions[0].fact;
        let repeats = (0..conditions.len()).filter(|index| {
            conditions[*index].fact.node == main.node && conditions[*index].fact.peer == main.peer
        });
        let first = repeats.min_by_key(|index| conditions[*index].first());
        conditions.swap(0, first.filter(|_| !self.is_single_violation).unwrap_or(0));
        let mut step = Step::of(conditions);
        step.weight = step.conditions.iter().map(|it| it.extent(self.period)).sum();
        // Of a quorum that is lost in stages, the sentence describes only the first.
        let is_told = |it: &&&Condition| it.fact.kind == step.main().fact.kind;
        let facts = || step.conditions.iter().filter(is_told).map(|it| &it.fact);
        let shown = self.primitives.iter().filter(|(fault, primitive)| {
            facts().any(|fact| fault_links::shows(fact, *fault, primitive))
        });
        step.faults = shown.map(|it| it.0).collect();
        if self.is_single_violation {
            step.link = violation::link(&step, self.is_ancestor);
        }
        self.weigh(&mut step, exposure);
        step
    }

    /// Decides whether a step is on the path to the failure, and lowers its importance if it had
    /// little to do with the harmed requests.
    fn weigh(&self, step: &mut Step<'_>, exposure: &Exposure<'_>) {
        let (main, mut limit) = (step.main(), Importance::Deciding);
        let (reach, kind) = (exposure::reach(main, self.is_partial), &main.fact.kind);
        if reach == Reach::Nothing {
            limit = Importance::Supporting;
        } else if self.harmed.is_empty() {
            step.is_on_path = step.importance < Importance::Minor;
            if self.class != ExplainedFailures::Liveness {
                limit =
                    violation::weigh(step, exposure.log, self.class == ExplainedFailures::Safety);
            }
            if self.focus.is_of_queue && violation::follows_redelivery(step, exposure.log) {
                (step.is_on_path, limit) = (false, Importance::Supporting);
            }
            // That the leader is impaired only repeats the fault, unless requests wait for it.
            if matches!(kind, ConditionKind::RoleImpaired { .. })
                && (self.causes.is_some() || self.focus.is_abort)
            {
                limit = Importance::Supporting;
            }
        } else if let ConditionKind::Decided { kind: DecisionKind::StaysInDoubt(_), .. } = kind {
            // A participant is blocked if its coordinator is faulty. Otherwise it just waits its turn.
            limit = if step.faults.is_empty() { Importance::Supporting } else { limit };
        } else if let Some(percent) = exposure.percent(&step.conditions) {
            step.is_on_path = percent >= ON_PATH_PERCENT;
            step.share = if percent < MARGINAL_PERCENT { Share::Few } else { Share::Many };
            // A short step may have set off the outage, unless that was already under way, or the
            // step concerns only its own requests.
            let is_late = self.harmed[self.harmed.len() / 4].period.1 < step.first().began();
            let is_single = matches!(kind, ConditionKind::Decided { .. }) && step.count() == 1;
            if step.is_marginal() && (is_late || reach == Reach::Named)
                || is_late && is_single && !step.is_on_path
            {
                limit = Importance::Supporting;
            } else if step.is_marginal() && !step.is_capacity() || is_single {
                limit = Importance::Key;
            }
        } else if kind.is_common_side_effect() {
            limit = Importance::Supporting;
        }
        step.importance = step.importance.max(limit);
    }

    /// Returns a sort key that puts the most relevant explanation steps first. Among equally
    /// relevant steps, the latest comes first when explaining a single violation, and the earliest
    /// when explaining an outage.
    fn rank(&self, step: &Step<'_>) -> impl Ord + use<> {
        let Step { weight, importance, .. } = step;
        let since = step.first().began().0;
        // The first thing that goes wrong dooms a transaction.
        let prefers_latest = self.is_single_violation && !self.focus.is_abort;
        let time = if prefers_latest { u64::MAX - since } else { since };

        let restates_fault = !self.is_single_violation && step.main().fact.kind.is_obvious();
        let fact = &step.main().fact;
        let is_about_target =
            self.causes.zip(fact.peer).is_some_and(|(it, peer)| it.1.contains(&peer));
        let is_aside = matches!(fact.kind, ConditionKind::Decided { is_own: false, .. })
            && (self.is_single_violation || !is_about_target);
        // The size of what led to one violation does not matter.
        let weight = if self.is_single_violation && *importance == Importance::Deciding {
            (*weight).min(1)
        } else if matches!(fact.kind, ConditionKind::RequestMessageLost { .. }) {
            // Copies and retransmissions are one loss.
            weight.checked_div(step.count()).unwrap_or(0)
        } else {
            *weight
        };
        let is_state = step.main().state().is_some();
        (
            *importance,
            step.is_marginal(),
            !self.requires(step.main()),
            restates_fault,
            weight == 0,
            is_aside,
            !is_state,
            Reverse(weight),
            time,
        )
    }
}
