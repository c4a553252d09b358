//! Judges a failure detector, whose job is to suspect crashed nodes and no others.
//!
//! A *false suspicion* is one of a node that is running.

use faultlab_lab::assessment::{AssessedFault, Assessment, State, properties};
use faultlab_protocols::oracles::errors::{false_suspicion, membership_accuracy};
use faultlab_protocols::oracles::progress::{
    eventual_accuracy, membership_completeness, strong_completeness, suspects_failing_service,
};
use faultlab_protocols::oracles::{Finding, Kind, Subject};
use faultlab_protocols::protocols::ProtocolSpec;
use itertools::Itertools;

use super::service_outcome::is_failing;
use super::verdict::{Outcome, Properties};

/// Returns `None` if the protocol is not a failure detector, or its suspicions show nothing
/// notable.
pub(super) fn detector_outcome<'a>(
    run: &Assessment<'_>,
    fault: &AssessedFault,
) -> Option<Outcome<'a>> {
    if !run.cluster.is_failure_detector {
        return None;
    }
    match run.state {
        State::Detected => return Some(Outcome::Detected),
        State::Unnoticed => return Some(Outcome::Unnoticed),
        _ => {}
    }

    if let Some(mistaken) = current_false_suspicion(run, fault) {
        Some(mistaken)
    } else if is_failing(run) {
        undetected_outage(run, fault)
    } else {
        past_false_suspicion(run, fault)
    }
}

/// Prefers a suspicion of the faulty node. If n1 is partitioned, "n2 suspects n1" says more than
/// "n1 suspects n2".
fn current_false_suspicion<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<Outcome<'a>> {
    let suspicion = run
        .session
        .active_findings()
        .into_iter()
        .filter(|finding| is_false_suspicion(finding))
        .find_or_first(|finding| is_about_target(finding, fault))?;
    let Subject::Pair(observer, suspect) = suspicion.subject else { return None };
    Some(Outcome::Mistaken { by: observer, of: suspect })
}

/// Reports requests that fail although no node has noticed the fault.
fn undetected_outage<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<Outcome<'a>> {
    if run.current.requests.counts.failed() == 0 || fault.noticed_by_node().is_some() {
        return None;
    }
    Some(Outcome::Undetected { is_monitored: fault.noticed_by_monitor().is_some() })
}

/// Reports a false suspicion since the fault that has ended.
fn past_false_suspicion<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<Outcome<'a>> {
    // In SWIM this is normal: a member is suspected so that it can prove that it is alive.
    if matches!(run.session.scenario().protocol, ProtocolSpec::Swim(_)) {
        return None;
    }
    let suspicion = run
        .all_findings()
        .filter(|finding| is_false_suspicion(finding) && finding.event > fault.injected)
        .find_or_first(|finding| is_about_target(finding, fault))?;
    let Subject::Pair(_, suspect) = suspicion.subject else { return None };
    Some(Outcome::Cleared(suspect))
}

/// Lists the properties that an outcome of a failure detector is about. Completeness is about
/// crashed nodes, and accuracy about running ones.
pub(super) fn detector_properties(outcome: Outcome<'_>) -> Properties {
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
