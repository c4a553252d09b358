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
//! 3. A failure detector has noticed or missed a fault, or suspects a healthy node:
//!    `detector_outcome`.
//! 4. Gossip or a failure detector makes no progress: `Stalled`.
//! 5. Otherwise the clients' requests decide: `service_outcome`.

use faultlab_lab::Session;
use faultlab_lab::assessment::{AssessedFault, Assessment, FailureKind, FaultEffect, properties};
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::errors::{agreement, integrity, state_machine_safety};
use faultlab_protocols::oracles::failures::{
    available, durable, latency_slo, linearizable, no_lost_write,
};
use faultlab_protocols::oracles::progress::convergence;
use faultlab_protocols::oracles::{self, Finding, Kind};
use faultlab_sim::{Address, CrashDurability, EventId, FaultId, Instant};
use itertools::Itertools;

use super::Assumption;
use super::detector_outcome::{detector_outcome, detector_properties};
use super::service_outcome::{is_failing, service_outcome};
use super::trace::violations;
use crate::narration::lab_experiments::ProtocolExperiments;

pub(super) type Properties = &'static [&'static Kind];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict<'a> {
    pub outcome: Outcome<'a>,
    /// The id of the property that is violated, or else of the one that the fault threatens.
    pub guarantee: &'static str,
    /// Whether a node has been Byzantine, so that the guarantee is only about the others.
    pub(crate) has_byzantine_node: bool,
    /// An assumption that a fault has broken without the harm that it could do. For example, a
    /// disk has lost its data, but no acknowledged write happens to be lost.
    pub caveat: Option<Assumption>,
    /// The node that has changed its own decision, if that is how agreement is violated.
    pub(crate) lone_decider: Option<Address>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome<'a> {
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
    /// No request is failing now. Either some have failed, or a tolerated fault has been repaired.
    Recovered,
    /// Some requests are failing, or too many are slow.
    Degraded,
    /// Requests are failing, and no write has been served for a while.
    Stopped,
    /// Stopped, and a participant holds locks for a transaction that it cannot decide.
    Blocked,
    /// Stopped by the crash of the coordinator, but no participant holds locks.
    Unblocked,
    /// A liveness property of gossip or of a failure detector is not met.
    Stalled,
    /// A property such as liveness was not met for a while, but is met again.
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
        let Judgement { outcome, property } = judge(run, experiments, fault, preferred)?;
        let outcome = match &run.latest_change {
            Some(change) if change.is_repair => outcome.after_repair(run, change.at),
            _ => outcome,
        };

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

    /// Adjusts the outcome for a repair at `at`. For example, once the only fault is gone,
    /// "tolerated" becomes "recovered".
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
    let at_risk =
        property_at_risk(run, experiments, fault, &checks, preferred).unwrap_or(guarantee.property);
    if fault.activated.is_none() {
        return Some(Judgement { outcome: Outcome::Latent(fault.fault.id), property: at_risk });
    }

    if let Some(finding) = main_violation(run.session, experiments, fault) {
        return Some(Judgement { outcome: Outcome::Unsafe(finding), property: finding.property });
    }
    let earlier = violations(run.session, EventId(0));
    if let Some(finding) = earlier.find_or_first(|finding| finding.property == guarantee.property) {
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

/// Returns a property to name instead of the protocol's own guarantee: the `preferred` one, or else
/// one that the fault threatens. Only a property that holds is returned.
fn property_at_risk(
    run: &Assessment<'_>,
    experiments: &ProtocolExperiments,
    fault: &AssessedFault,
    checks: &[oracles::Verdict],
    preferred: Option<&str>,
) -> Option<&'static str> {
    if let Some(property) = preferred.and_then(|property| holding(checks, property)) {
        return Some(property);
    }
    threatened(run, experiments, fault).iter().find_map(|kind| holding(checks, kind.property))
}

/// Returns the id of a property if the run is checked for it, and it holds.
fn holding(checks: &[oracles::Verdict], property: &str) -> Option<&'static str> {
    checks
        .iter()
        .find(|check| check.property == property && check.state == oracles::State::Held)
        .map(|check| check.property)
}

/// Returns the violation to report. In order of preference: a write that a wiped disk has lost, the
/// first violation of the protocol's guarantee since a fault, the first violation of any property.
pub(super) fn main_violation<'a>(
    session: &'a Session,
    experiments: &ProtocolExperiments,
    fault: &AssessedFault,
) -> Option<&'a Finding> {
    // A log that has lost a confirmed write reuses its slot, which violates agreement too. Report
    // the lost write, because it is the cause.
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
        .find_or_first(|finding| finding.property == experiments.guarantee)
}

/// Judges a safe run. Names the property `at_risk`, unless the outcome is about another one.
fn judge_service<'a>(
    run: &Assessment<'_>,
    fault: &AssessedFault,
    guarantee: &oracles::Verdict,
    at_risk: &'static str,
) -> Judgement<'a> {
    // Requests do not show every lapse of the guarantee. After a lapse, report a recovery rather
    // than a tolerated fault.
    let has_lapsed = guarantee.state != oracles::State::Held;
    let outcome = match service_outcome(run) {
        Outcome::Tolerated | Outcome::Delayed if has_lapsed => Outcome::Resumed,
        outcome => outcome,
    };

    let property = match outcome {
        Outcome::Resumed | Outcome::Blocked | Outcome::Unblocked => guarantee.property,
        Outcome::Diverged => convergence::KIND.property,
        _ if threatens_only_requests(fault) && run.cluster.has_clients => {
            request_property(run, outcome)
        }
        _ => at_risk,
    };
    Judgement { outcome, property }
}

/// Returns the latency SLO if requests are only too slow, and otherwise availability.
fn request_property(run: &Assessment<'_>, outcome: Outcome<'_>) -> &'static str {
    let is_only_slow = matches!(outcome, Outcome::Degraded | Outcome::Stopped)
        && run.current.requests.counts.failed() == 0
        && is_failing(run);
    if is_only_slow { latency_slo::KIND.property } else { available::KIND.property }
}

fn threatens_only_requests(fault: &AssessedFault) -> bool {
    use FaultEffect as E;
    matches!(fault.effect, E::DroppedRequests | E::DelayedRequests | E::ExtraLoad)
}

/// Lists the guarantees that a fault endangers more directly than the protocol's own. For example,
/// a wiped disk endangers durability.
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
    // A Byzantine node can give its own clients wrong reads without violating any guarantee. It
    // would then be false to say that no read is wrong.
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

/// Returns a liveness property that is not met, in a protocol whose requests would not show that.
fn stalled_property(run: &Assessment<'_>, guarantee: &str) -> Option<&'static str> {
    if !run.session.facts().acts_over_seconds {
        return None;
    }
    let stalled = run.current.failures.iter().filter_map(|failure| match &failure.kind {
        FailureKind::Stall(finding) if !failure.is_over => Some(finding.property),
        _ => None,
    });
    stalled.find_or_first(|property| *property == guarantee)
}
