//! The verdict on a run's latest fault: whether the protocol is safe, and whether it still works.
//!
//! A verdict is an `Outcome`, such as "degraded", and the property to name beside it, such as
//! linearizability. It rests on the *findings* of the property checkers, and on the requests.
//! `ProtocolExperiments` says what the protocol guarantees and what it assumes.
//!
//! `judge` takes the first of these that applies:
//!
//! 1. The fault has had no effect: `Latent`.
//! 2. A safety property is violated: `Unsafe` or `AlreadyUnsafe`.
//! 3. A failure detector has noticed, missed or imagined a fault: `detector_outcome`.
//! 4. Gossip or a failure detector makes no progress: `Stalled`.
//! 5. Otherwise the clients' requests decide: `service_outcome`.
//!
//! A search such as `min_by_key(|x| x != wanted)` returns the first match, or else the first item.

use super::Assumption;
use super::trace::violations;
use crate::faults::FaultSpec;
use crate::lab::Session;
use crate::lab::assessment::{
    AssessedFault, Assessment, FailureKind, FaultEffect, Leadership, State, properties,
};
use crate::narration::lab_experiments::ProtocolExperiments;
use crate::oracles::errors::atomic_commit::in_doubt;
use crate::oracles::errors::{
    agreement, false_suspicion, integrity, lagging_replica, membership_accuracy,
    state_machine_safety,
};
use crate::oracles::failures::{available, durable, latency_slo, linearizable, no_lost_write};
use crate::oracles::progress::{
    convergence, eventual_accuracy, membership_completeness, strong_completeness,
    suspects_failing_service,
};
use crate::oracles::{self, Finding, Kind, Subject};
use crate::protocols::ProtocolSpec;
use crate::sim::{Address, CrashDurability, EventId, FaultId, Instant, Span};

/// A cluster that has served no write for this long, while requests fail, has stopped.
pub(super) const STOPPED_AFTER: Span = Span::millis(1_500);
/// A larger share of slow requests is more than a delay.
const SLOW_PERCENT_MAX: u32 = 25;

type Properties = &'static [&'static Kind];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict<'a> {
    pub outcome: Outcome<'a>,
    /// The id of the property that is violated, or else of the one that the fault threatens.
    pub guarantee: &'static str,
    /// Whether a node has been Byzantine, so that the guarantee is only about the others.
    pub has_byzantine_node: bool,
    /// An assumption that a fault has broken, if this run has been spared the consequence.
    pub caveat: Option<Assumption>,
    /// The node that has contradicted itself, if agreement is violated without a second one.
    pub lone_decider: Option<Address>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome<'a> {
    /// The run is the same without this fault.
    Latent(FaultId),
    /// No client has suffered.
    Tolerated,
    /// Some requests have been slow, and none has failed.
    Delayed,
    /// No request has failed, but this running node is behind the others.
    Lagging(Address),
    /// No request has failed, but replicas have differed for too long.
    Diverged,
    /// Some requests failed, and that is over.
    Recovered,
    Degraded,
    Stopped,
    /// Stopped, and a participant holds locks for a transaction that it cannot decide.
    Blocked,
    /// Stopped by the crash of the coordinator, but no participant holds locks.
    Unblocked,
    /// A liveness property of gossip or of a failure detector is not met.
    Stalled,
    /// Such a property was not met, and that is over.
    Resumed,
    /// A failure detector suspects the crashed node.
    Detected,
    /// A failure detector does not suspect the crashed node yet.
    Unnoticed,
    /// The node `by` suspects the running node `of`.
    Mistaken {
        by: Address,
        of: Address,
    },
    /// A failure detector has suspected this running node, and no longer does.
    Cleared(Address),
    /// Requests fail, and a failure detector suspects no node. A monitor may have noticed.
    Undetected {
        is_monitored: bool,
    },
    Unsafe(&'a Finding),
    /// The violation came before the latest fault or repair.
    AlreadyUnsafe(&'a Finding),
}

/// An outcome, and the id of the property to name beside it.
struct Judgement<'a> {
    outcome: Outcome<'a>,
    property: &'static str,
}

impl<'a> Verdict<'a> {
    /// Returns `None` if there is no fault, or the run is not checked for the protocol's guarantee.
    ///
    /// The `preferred` guarantee is named instead of the threatened one, if it holds.
    pub fn of(run: &Assessment<'a>, preferred: Option<&str>) -> Option<Verdict<'a>> {
        let experiments = ProtocolExperiments::of(run.session)?;
        let fault = run.fault()?;
        let Judgement { mut outcome, property } = judge(run, experiments, fault, preferred)?;
        if let Some(occasion) = &run.latest_change
            && occasion.is_repair
        {
            outcome = outcome.after_repair(run, occasion.at);
        }

        let has_byzantine_node =
            run.faults.iter().any(|fault| fault.is_byzantine() && fault.activated.is_some());
        Some(Verdict {
            outcome,
            guarantee: property,
            has_byzantine_node,
            caveat: caveat(run, experiments, outcome),
            lone_decider: lone_decider(run.session, outcome),
        })
    }
}

impl<'a> Outcome<'a> {
    /// Returns whether no harm is going on.
    pub const fn is_calm(self) -> bool {
        use Outcome as O;
        matches!(
            self,
            O::Latent(_) | O::Tolerated | O::Delayed | O::Recovered | O::Resumed | O::Cleared(_)
        )
    }

    /// Judges a repair at `at`, after which there may be no fault left to tolerate.
    fn after_repair(self, run: &Assessment<'a>, at: Instant) -> Self {
        match self {
            // A violation from before the repair is not the repair's doing. Name its first
            // occurrence.
            Outcome::Unsafe(finding) if finding.at < at => {
                let first = violations(run.session, EventId(0))
                    .find(|first| first.property == finding.property);
                Outcome::AlreadyUnsafe(first.unwrap_or(finding))
            }
            // While another fault is active, there is still something to tolerate.
            outcome if run.other_fault().is_some() => outcome,
            Outcome::Delayed if is_failing(run) => Outcome::Degraded,
            Outcome::Tolerated | Outcome::Delayed => Outcome::Recovered,
            outcome => outcome,
        }
    }
}

/// Returns the first assumption that a fault has broken, unless the outcome shows the consequence.
fn caveat(
    run: &Assessment<'_>,
    experiments: &ProtocolExperiments,
    outcome: Outcome<'_>,
) -> Option<Assumption> {
    let broken = experiments.assumes.iter().find(|assumed| assumed.is_broken(run))?.that;
    match outcome {
        Outcome::Latent(_) | Outcome::Stalled | Outcome::Unsafe(_) | Outcome::AlreadyUnsafe(_) => {
            None
        }
        // Blocking is the very consequence of losing the coordinator.
        Outcome::Blocked if broken == Assumption::Coordinator => None,
        _ => Some(broken),
    }
}

fn lone_decider(session: &Session, outcome: Outcome<'_>) -> Option<Address> {
    let (Outcome::Unsafe(finding) | Outcome::AlreadyUnsafe(finding)) = outcome else { return None };
    if !properties::is(finding, &[&state_machine_safety::KIND, &agreement::KIND]) {
        return None;
    }
    session.evidence(finding).lone_decider
}

/// Judges safety first, then failure detection, then liveness, and last the clients' requests.
fn judge<'a>(
    run: &Assessment<'a>,
    experiments: &ProtocolExperiments,
    fault: &AssessedFault,
    preferred: Option<&str>,
) -> Option<Judgement<'a>> {
    let checks = run.session.verdicts();
    let guarantee = checks.iter().find(|check| check.property == experiments.guarantee)?;
    // The property to name if the run is safe: the preferred one, or else one that the fault
    // threatens, provided that it holds. The fallback is the protocol's own guarantee.
    let at_risk = preferred
        .and_then(|property| holding(&checks, property))
        .or_else(|| {
            threatened(run, experiments, fault)
                .iter()
                .find_map(|kind| holding(&checks, kind.property))
        })
        .unwrap_or(guarantee.property);
    if fault.activated.is_none() {
        return Some(Judgement { outcome: Outcome::Latent(fault.fault.id), property: at_risk });
    }

    if let Some(finding) = main_violation(run.session, experiments, fault) {
        return Some(Judgement { outcome: Outcome::Unsafe(finding), property: finding.property });
    }
    let earlier = violations(run.session, EventId(0));
    if let Some(finding) = earlier.min_by_key(|finding| finding.property != guarantee.property) {
        let outcome = Outcome::AlreadyUnsafe(finding);
        return Some(Judgement { outcome, property: finding.property });
    }

    if let Some(outcome) = detector_outcome(run, fault) {
        let relevant = detector_properties(outcome);
        let check =
            checks.iter().find(|check| relevant.iter().any(|kind| kind.property == check.property));
        return Some(Judgement { outcome, property: check.unwrap_or(guarantee).property });
    }
    if let Some(property) = stalled_property(run, guarantee.property) {
        return Some(Judgement { outcome: Outcome::Stalled, property });
    }
    Some(judge_service(run, fault, guarantee, at_risk))
}

/// Returns the id of a property if the run is checked for it, and it holds.
fn holding(checks: &[oracles::Verdict], property: &str) -> Option<&'static str> {
    checks
        .iter()
        .find(|check| check.property == property && check.state == oracles::State::Held)
        .map(|check| check.property)
}

/// Returns the write that a wiped disk has lost, or else the first violation of the protocol's
/// guarantee since a fault, or else the first violation of any property.
pub(super) fn main_violation<'a>(
    session: &'a Session,
    experiments: &ProtocolExperiments,
    fault: &AssessedFault,
) -> Option<&'a Finding> {
    // A log that has lost a confirmed write goes on to reuse its slot, which only follows from that.
    let is_wiped =
        matches!(fault.fault.spec, FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. });
    if is_wiped && session.facts().replicates_log {
        let lost_write = violations(session, fault.injected)
            .find(|finding| properties::is(finding, &[&durable::KIND]));
        if lost_write.is_some() {
            return lost_write;
        }
    }
    violations(session, fault.injected)
        .min_by_key(|finding| finding.property != experiments.guarantee)
}

/// Judges a safe run. Names the property `at_risk`, unless the outcome is about another one.
fn judge_service<'a>(
    run: &Assessment<'_>,
    fault: &AssessedFault,
    guarantee: &oracles::Verdict,
    at_risk: &'static str,
) -> Judgement<'a> {
    let mut outcome = service_outcome(run);
    // Requests do not show every lapse of the guarantee. After one, report a recovery rather than a
    // tolerated fault.
    let was_violated = guarantee.state != oracles::State::Held;
    if was_violated && matches!(outcome, Outcome::Tolerated | Outcome::Delayed) {
        outcome = Outcome::Resumed;
    }

    let property = match outcome {
        Outcome::Resumed | Outcome::Blocked | Outcome::Unblocked => guarantee.property,
        Outcome::Diverged => convergence::KIND.property,
        _ if threatens_only_requests(fault) && run.cluster.has_clients => {
            let is_only_slow = matches!(outcome, Outcome::Degraded | Outcome::Stopped)
                && run.current.requests.counts.failed() == 0
                && is_failing(run);
            if is_only_slow { latency_slo::KIND.property } else { available::KIND.property }
        }
        _ => at_risk,
    };
    Judgement { outcome, property }
}

fn threatens_only_requests(fault: &AssessedFault) -> bool {
    use FaultEffect as E;
    matches!(fault.effect, E::DroppedRequests | E::DelayedRequests | E::ExtraLoad)
}

/// Lists the guarantees that a fault endangers sooner than the protocol's own.
fn threatened(
    run: &Assessment<'_>,
    experiments: &ProtocolExperiments,
    fault: &AssessedFault,
) -> Properties {
    static DURABILITY: [&Kind; 2] = [&durable::KIND, &no_lost_write::KIND];
    static FRESH_READS: [&Kind; 1] = [&linearizable::KIND];
    static CORRECT_READS: [&Kind; 2] = [&linearizable::KIND, &integrity::KIND];
    static INTEGRITY: [&Kind; 1] = [&integrity::KIND];

    if Assumption::DurableDisks.is_broken_by(run, fault) {
        return &DURABILITY;
    }

    let relies_on_clocks =
        experiments.assumes.iter().any(|assumed| assumed.that == Assumption::Clocks);
    // No guarantee covers what a Byzantine node tells its own clients.
    let has_forged_reads = run.counts_since(Instant::ZERO).wrong_reads > 0;
    let is_gossip = run.cluster.newest_update.is_some();
    match fault.effect {
        // A protocol that assumes correct clocks names its own guarantee for a clock fault.
        FaultEffect::WrongClock if !relies_on_clocks && !has_forged_reads => &FRESH_READS,
        FaultEffect::StaleData | FaultEffect::CorruptData if !has_forged_reads => &CORRECT_READS,
        _ if fault.is_byzantine() && is_gossip => &INTEGRITY,
        _ => &[],
    }
}

fn is_failing(run: &Assessment<'_>) -> bool {
    run.failure().is_some_and(|failure| !failure.is_over)
}

fn active_finding<'a>(run: &Assessment<'a>, kind: &Kind) -> Option<&'a Finding> {
    run.session.active_findings().into_iter().find(|finding| properties::is(finding, &[kind]))
}

/// Judges a failure detector, whose job is to notice a fault whether or not clients are served.
fn detector_outcome<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<Outcome<'a>> {
    if !run.cluster.is_failure_detector {
        return None;
    }
    match run.state {
        State::Detected => return Some(Outcome::Detected),
        State::Unnoticed => return Some(Outcome::Unnoticed),
        _ => {}
    }

    // The faulty node may suspect all the others, but the point is whether they suspect it.
    let current = run
        .session
        .active_findings()
        .into_iter()
        .filter(|finding| is_false_suspicion(finding))
        .min_by_key(|finding| !is_about_target(finding, fault));
    if let Some(Subject::Pair(observer, suspect)) = current.map(|finding| finding.subject) {
        return Some(Outcome::Mistaken { by: observer, of: suspect });
    }

    if is_failing(run) {
        let is_undetected =
            run.current.requests.counts.failed() > 0 && fault.noticed_by_node().is_none();
        let is_monitored = fault.noticed_by_monitor().is_some();
        return is_undetected.then_some(Outcome::Undetected { is_monitored });
    }

    // SWIM suspects a member in order to give it the chance to refute that.
    if matches!(run.session.scenario().protocol, ProtocolSpec::Swim(_)) {
        return None;
    }
    let past = run
        .all_findings()
        .filter(|finding| is_false_suspicion(finding) && finding.event > fault.injected)
        .min_by_key(|finding| !is_about_target(finding, fault))?;
    let Subject::Pair(_, suspect) = past.subject else { return None };
    Some(Outcome::Cleared(suspect))
}

/// Lists the properties that an outcome of a failure detector is about. Completeness is about
/// crashed nodes, and accuracy about running ones.
fn detector_properties(outcome: Outcome<'_>) -> Properties {
    static COMPLETENESS: [&Kind; 2] = [&strong_completeness::KIND, &membership_completeness::KIND];
    static ACCURACY: [&Kind; 2] = [&eventual_accuracy::KIND, &membership_accuracy::KIND];
    static SERVICE: [&Kind; 1] = [&suspects_failing_service::KIND];
    match outcome {
        Outcome::Detected | Outcome::Unnoticed => &COMPLETENESS,
        Outcome::Mistaken { .. } | Outcome::Cleared(_) => &ACCURACY,
        _ => &SERVICE,
    }
}

fn is_false_suspicion(finding: &Finding) -> bool {
    properties::is(finding, &[&false_suspicion::KIND])
}

fn is_about_target(suspicion: &Finding, fault: &AssessedFault) -> bool {
    matches!(suspicion.subject, Subject::Pair(_, suspect) if fault.targets.contains(&suspect))
}

/// Returns a liveness property that is not met, in a protocol whose requests would not show that.
fn stalled_property(run: &Assessment<'_>, guarantee: &str) -> Option<&'static str> {
    if !run.session.facts().acts_over_seconds {
        return None;
    }
    let stalled = run.current.failures.iter().filter_map(|failure| match &failure.kind {
        FailureKind::Stall(finding) if !failure.is_over => Some(finding.property),
        _ => None,
    });
    stalled.min_by_key(|property| *property != guarantee)
}

/// Judges a safe run by what its clients get.
fn service_outcome<'a>(run: &Assessment<'_>) -> Outcome<'a> {
    let requests = &run.current.requests;
    let since_last_write = run.ago(requests.last_write_served.unwrap_or_default());
    // A protocol that decides only one value needs no further writes, so it is never stopped.
    if is_failing(run) && since_last_write > STOPPED_AFTER && !run.session.facts().decides_once {
        return stopped_outcome(run);
    }

    let has_failed = requests.counts.failed() + requests.counts.wrong_reads > 0;
    let is_degraded = is_failing(run)
        && (has_failed || run.state == State::NoLeader || has_too_many_slow_requests(run));
    if is_degraded || matches!(run.state, State::Unavailable(_)) {
        Outcome::Degraded
    } else if has_failed {
        Outcome::Recovered
    } else if has_diverged(run) {
        Outcome::Diverged
    } else if let Some(node) = lagging_node(run) {
        Outcome::Lagging(node)
    } else if has_outlived_stall(run) {
        Outcome::Resumed
    } else if run.failure().is_some() {
        Outcome::Delayed
    } else {
        Outcome::Tolerated
    }
}

/// Judges a cluster that no longer serves writes.
fn stopped_outcome<'a>(run: &Assessment<'_>) -> Outcome<'a> {
    if !run.session.facts().runs_transactions {
        return Outcome::Stopped;
    }
    if active_finding(run, in_doubt::IN_DOUBT_PROPERTY.kind).is_some() {
        return Outcome::Blocked;
    }
    // A running coordinator goes on locking keys for each new transaction.
    if is_coordinator_down(run) { Outcome::Unblocked } else { Outcome::Stopped }
}

/// Returns a replica that is behind the others, or else the node with the longest backlog.
fn lagging_node(run: &Assessment<'_>) -> Option<Address> {
    match active_finding(run, &lagging_replica::KIND).map(|finding| finding.subject) {
        Some(Subject::Node(node)) => Some(node),
        _ => run.cluster.backlogs.first().map(|(node, _)| *node),
    }
}

fn is_coordinator_down(run: &Assessment<'_>) -> bool {
    run.cluster.coordinator.is_some_and(|node| run.cluster.crashed.contains(&node))
}

fn has_diverged(run: &Assessment<'_>) -> bool {
    let mut silent = run.session.panel().silent_stalls(run.now);
    active_finding(run, &convergence::KIND).is_some()
        || silent.any(|finding| properties::is(&finding, &[&convergence::KIND]))
}

/// Returns whether a stall that requests do not show is over, although its fault is still active.
fn has_outlived_stall(run: &Assessment<'_>) -> bool {
    let is_past_stall = run
        .failure()
        .is_some_and(|failure| failure.is_over && matches!(failure.kind, FailureKind::Stall(_)));
    is_past_stall && run.session.facts().acts_over_seconds && run.active_fault().is_some()
}

/// Returns whether too many requests are slow to call the fault tolerated. Some protocols are built
/// to outlast a Byzantine node or a failed leader in a rotation, and that is meant to cost time.
fn has_too_many_slow_requests(run: &Assessment<'_>) -> bool {
    let counts = run.current.requests.counts;
    match run.active_fault() {
        Some(fault) if fault.is_gray() => true,
        Some(fault) if fault.is_byzantine() => false,
        _ => {
            run.cluster.leadership != Leadership::Rotating
                && 100 * counts.slow > SLOW_PERCENT_MAX * counts.total()
        }
    }
}
