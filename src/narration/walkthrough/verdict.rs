//! How a protocol has fared under its latest fault: whether it is safe, and whether it still works.

use super::Assumption;
use super::trace::violations;
use crate::faults::FaultSpec;
use crate::lab::Session;
use crate::lab::assessment::{
    AssessedFault, Assessment, FailureKind, FaultEffect, Leadership, State, properties,
};
use crate::narration::lab_experiments::Tour;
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

type Kinds = &'static [&'static Kind];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict<'a> {
    pub outcome: Outcome<'a>,
    /// The id of the property that is violated, or else of the one that the fault threatens.
    pub guarantee: &'static str,
    /// Whether a node has lied, so that the guarantee is only about the others.
    pub has_liar: bool,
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
    /// Stopped by the crash of the coordinator, and no participant does.
    Unblocked,
    /// A liveness property of gossip or of a failure detector is not met.
    Stalled,
    /// Such a property was not met, and that is over.
    Resumed,
    /// A failure detector suspects the crashed node.
    Detected,
    /// It does not do so yet.
    Unnoticed,
    /// It suspects a running node.
    Mistaken {
        by: Address,
        of: Address,
    },
    /// It has suspected this running node, and no longer does.
    Cleared(Address),
    /// Requests fail, and a failure detector suspects no node. A monitor may have noticed.
    Undetected {
        is_monitored: bool,
    },
    Unsafe(&'a Finding),
    /// The violation came before the latest fault or repair.
    AlreadyUnsafe(&'a Finding),
}

/// Returns the write that a wiped disk has lost, or the first violation of the protocol's guarantee
/// since a fault, or else of any.
pub(super) fn violation<'a>(
    session: &'a Session,
    tour: &Tour,
    fault: &AssessedFault,
) -> Option<&'a Finding> {
    // A log that has lost a confirmed write goes on to reuse its slot, which only follows from that.
    let is_wiped =
        matches!(fault.fault.spec, FaultSpec::CrashRecovery { disk: CrashDurability::Wiped, .. });
    if is_wiped && session.facts().replicates_log {
        let mut all = violations(session, fault.injected);
        if let Some(lost) = all.find(|finding| properties::is(finding, &[&durable::KIND])) {
            return Some(lost);
        }
    }
    violations(session, fault.injected).min_by_key(|it| it.property != tour.guarantee)
}

impl<'a> Verdict<'a> {
    /// Returns `None` if there is no fault, or the run is not checked for the protocol's guarantee.
    ///
    /// The `preferred` guarantee is named instead of the threatened one, if it holds.
    pub fn of(run: &Assessment<'a>, preferred: Option<&str>) -> Option<Verdict<'a>> {
        let tour = Tour::of(run.session)?;
        let fault = run.fault()?;
        let (mut outcome, guarantee) = judge(run, tour, fault, preferred)?;
        if let Some(repair) = run.occasion.as_ref().filter(|occasion| occasion.is_repair) {
            outcome = outcome.after_repair(run, repair.at);
        }
        let broken = tour.assumes.iter().find(|assumed| assumed.is_broken(run));
        let is_spared = !matches!(
            outcome,
            Outcome::Latent(_) | Outcome::Stalled | Outcome::Unsafe(_) | Outcome::AlreadyUnsafe(_)
        );
        let caveat = match (broken.map(|assumed| assumed.that), outcome) {
            (Some(Assumption::Coordinator), Outcome::Blocked) => None,
            (caveat, _) if is_spared => caveat,
            _ => None,
        };
        let has_liar =
            run.faults.iter().any(|fault| fault.is_byzantine() && fault.activated.is_some());
        let lone_decider = match outcome {
            Outcome::Unsafe(finding) | Outcome::AlreadyUnsafe(finding)
                if properties::is(finding, &[&state_machine_safety::KIND, &agreement::KIND]) =>
            {
                run.session.evidence(finding).lone_decider
            }
            _ => None,
        };
        Some(Verdict { outcome, guarantee, has_liar, caveat, lone_decider })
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
            Outcome::Unsafe(finding) if finding.at < at => {
                let mut all = violations(run.session, EventId(0));
                let first = all.find(|first| first.property == finding.property);
                Outcome::AlreadyUnsafe(first.unwrap_or(finding))
            }
            outcome if run.other_fault().is_some() => outcome,
            Outcome::Delayed if is_failing(run) => Outcome::Degraded,
            Outcome::Tolerated | Outcome::Delayed => Outcome::Recovered,
            outcome => outcome,
        }
    }
}

/// Returns the outcome, and the property to name beside it.
fn judge<'a>(
    run: &Assessment<'a>,
    tour: &Tour,
    fault: &AssessedFault,
    preferred: Option<&str>,
) -> Option<(Outcome<'a>, &'static str)> {
    let checked = run.session.verdicts();
    let usual = checked.iter().find(|verdict| verdict.property == tour.guarantee)?;
    let threatened = threatened(run, tour, fault).iter().map(|kind| kind.property);
    let holds = |id: &str| {
        checked.iter().find(|own| own.property == id && own.state == oracles::State::Held)
    };
    let mut named = preferred.into_iter().chain(threatened);
    let guarantee = named.find_map(holds).unwrap_or(usual).property;
    if fault.activated.is_none() {
        return Some((Outcome::Latent(fault.fault.id), guarantee));
    }
    if let Some(finding) = violation(run.session, tour, fault) {
        return Some((Outcome::Unsafe(finding), finding.property));
    }
    let earlier = violations(run.session, EventId(0));
    if let Some(finding) = earlier.min_by_key(|finding| finding.property != usual.property) {
        return Some((Outcome::AlreadyUnsafe(finding), finding.property));
    }
    if let Some((outcome, kinds)) = detection(run, fault) {
        let own = checked.iter().find(|own| kinds.iter().any(|kind| kind.property == own.property));
        return Some((outcome, own.unwrap_or(usual).property));
    }
    if let Some(property) = stall(run, usual.property) {
        return Some((Outcome::Stalled, property));
    }
    Some(match service(run) {
        Outcome::Tolerated | Outcome::Delayed if usual.state != oracles::State::Held => {
            (Outcome::Resumed, usual.property)
        }
        Outcome::Resumed => (Outcome::Resumed, usual.property),
        Outcome::Diverged => (Outcome::Diverged, convergence::KIND.property),
        outcome @ (Outcome::Blocked | Outcome::Unblocked) => (outcome, usual.property),
        outcome if threatens_only_requests(fault) && run.cluster.has_clients => {
            let is_only_slow = run.current.requests.counts.failed() == 0 && is_failing(run);
            let is_slow = is_only_slow && matches!(outcome, Outcome::Degraded | Outcome::Stopped);
            (outcome, if is_slow { latency_slo::KIND.property } else { available::KIND.property })
        }
        outcome => (outcome, guarantee),
    })
}

fn threatens_only_requests(fault: &AssessedFault) -> bool {
    use FaultEffect as E;
    matches!(fault.effect, E::DroppedRequests | E::DelayedRequests | E::ExtraLoad)
}

/// Lists the guarantees that a fault endangers sooner than the protocol's own.
fn threatened(run: &Assessment<'_>, tour: &Tour, fault: &AssessedFault) -> Kinds {
    use FaultEffect as E;
    static READS: [&Kind; 2] = [&linearizable::KIND, &integrity::KIND];
    static WRITES: [&Kind; 2] = [&durable::KIND, &no_lost_write::KIND];
    let relies_on_clocks = tour.assumes.iter().any(|assumed| assumed.that == Assumption::Clocks);
    // No guarantee covers what a Byzantine node tells its own clients.
    let has_forged_reads = run.counts_since(Instant::ZERO).wrong_reads > 0;
    match fault.effect {
        _ if Assumption::DurableDisks.is_broken_by(run, fault) => &WRITES,
        E::WrongClock if !relies_on_clocks && !has_forged_reads => &READS[..1],
        E::StaleData | E::CorruptData if !has_forged_reads => &READS,
        _ if fault.is_byzantine() && run.cluster.newest_update.is_some() => &READS[1..],
        _ => &[],
    }
}

fn is_failing(run: &Assessment<'_>) -> bool {
    run.failure().is_some_and(|failure| !failure.is_over)
}

fn active<'a>(run: &Assessment<'a>, kind: &Kind) -> Option<&'a Finding> {
    run.session.active_findings().into_iter().find(|finding| properties::is(finding, &[kind]))
}

/// Judges a failure detector, whose job is to notice a fault whether or not clients are served.
/// Completeness is about crashed nodes, and accuracy about running ones.
fn detection<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<(Outcome<'a>, Kinds)> {
    static COMPLETENESS: [&Kind; 2] = [&strong_completeness::KIND, &membership_completeness::KIND];
    static ACCURACY: [&Kind; 2] = [&eventual_accuracy::KIND, &membership_accuracy::KIND];
    static SERVICE: [&Kind; 1] = [&suspects_failing_service::KIND];
    if !run.cluster.only_detects {
        return None;
    }
    match run.state {
        State::Detected => return Some((Outcome::Detected, &COMPLETENESS)),
        State::Unnoticed => return Some((Outcome::Unnoticed, &COMPLETENESS)),
        _ => {}
    }
    let is_mistake = |finding: &&Finding| properties::is(finding, &[&false_suspicion::KIND]);
    // The faulty node may suspect all the others, but the point is what they think of it.
    let mistakes = run.session.active_findings().into_iter().filter(is_mistake);
    let is_of_other = |finding: &&Finding| match finding.subject {
        Subject::Pair(_, of) => !fault.targets.contains(&of),
        _ => true,
    };
    if let Some(Subject::Pair(by, of)) = mistakes.min_by_key(is_of_other).map(|own| own.subject) {
        return Some((Outcome::Mistaken { by, of }, &ACCURACY));
    }
    if is_failing(run) {
        let is_unseen =
            run.current.requests.counts.failed() > 0 && fault.noticed_by_node().is_none();
        let is_monitored = fault.noticed_by_monitor().is_some();
        return is_unseen.then_some((Outcome::Undetected { is_monitored }, &SERVICE));
    }
    // SWIM suspects a member in order to give it the chance to refute that.
    if matches!(run.session.scenario().protocol, ProtocolSpec::Swim(_)) {
        return None;
    }
    let past = run.all_findings().filter(is_mistake).filter(|past| past.event > fault.injected);
    let Subject::Pair(_, of) = past.min_by_key(is_of_other)?.subject else { return None };
    Some((Outcome::Cleared(of), &ACCURACY))
}

/// Returns a liveness property that is not met, in a protocol whose requests would not show that.
fn stall(run: &Assessment<'_>, guarantee: &str) -> Option<&'static str> {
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
fn service<'a>(run: &Assessment<'_>) -> Outcome<'a> {
    let requests = &run.current.requests;
    let silence = run.ago(requests.last_write_served.unwrap_or_default());
    if is_failing(run) && silence > STOPPED_AFTER && !run.session.facts().decides_once {
        return match active(run, in_doubt::IN_DOUBT_PROPERTY.kind) {
            _ if !run.session.facts().runs_transactions => Outcome::Stopped,
            Some(_) => Outcome::Blocked,
            // A running coordinator goes on locking keys for each new transaction.
            None if is_coordinator_down(run) => Outcome::Unblocked,
            None => Outcome::Stopped,
        };
    }
    let has_failed = requests.counts.failed() + requests.counts.wrong_reads > 0;
    let is_degraded =
        is_failing(run) && (has_failed || run.state == State::NoLeader || is_sluggish(run));
    if is_degraded || matches!(run.state, State::Unavailable(_)) {
        return Outcome::Degraded;
    }
    let laggard = match active(run, &lagging_replica::KIND).map(|finding| finding.subject) {
        Some(Subject::Node(node)) => Some(node),
        _ => run.cluster.backlogs.first().map(|(node, _)| *node),
    };
    match laggard {
        _ if has_failed => Outcome::Recovered,
        _ if has_diverged(run) => Outcome::Diverged,
        Some(node) => Outcome::Lagging(node),
        None if has_outlived_stall(run) => Outcome::Resumed,
        None if run.failure().is_some() => Outcome::Delayed,
        None => Outcome::Tolerated,
    }
}

fn is_coordinator_down(run: &Assessment<'_>) -> bool {
    run.cluster.coordinator.is_some_and(|node| run.cluster.crashed.contains(&node))
}

fn has_diverged(run: &Assessment<'_>) -> bool {
    let mut silent = run.session.panel().silent_stalls(run.now);
    active(run, &convergence::KIND).is_some()
        || silent.any(|finding| properties::is(&finding, &[&convergence::KIND]))
}

/// Returns whether a stall that requests do not show is over, although its fault is still active.
fn has_outlived_stall(run: &Assessment<'_>) -> bool {
    let is_past_stall = run
        .failure()
        .is_some_and(|failure| failure.is_over && matches!(failure.kind, FailureKind::Stall(_)));
    is_past_stall && run.session.facts().acts_over_seconds && run.active_fault().is_some()
}

/// Returns whether too many requests are slow to call the fault tolerated. Outlasting a liar or a
/// failed turn is what some protocols are built for, and it is meant to cost time.
fn is_sluggish(run: &Assessment<'_>) -> bool {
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
