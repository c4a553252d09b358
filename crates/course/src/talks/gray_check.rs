//! Decides whether a student's run shows a *gray failure*: clients are affected, but every health
//! check passes.

use faultlab_lab::Session;
use faultlab_protocols::oracles::display_names::{self, FailureClass};
use faultlab_protocols::oracles::state::observed_health::Cell;
use faultlab_protocols::oracles::{Severity, State, Verdict};
use faultlab_sim::{EventId, Span};

/// Returns the reason why a submitted run does not show a gray failure, or `None` if it does.
///
/// Any failure counts as gray if the health checks keep passing, even a stale read. This is broader
/// than the gray-failure oracle, which detects only requests that time out or are often slow.
pub(super) fn why_not_gray(session: &Session, verdicts: &[Verdict]) -> Option<&'static str> {
    let truth = session.oracles().truth();
    let monitors = truth.observed_health().monitors();
    let Some(detection_time) = monitors.iter().map(|monitor| monitor.within).max() else {
        return Some("the run has no health check");
    };
    if was_any_node_reported(session) {
        return Some("a health check reports a node as unhealthy");
    }
    // `changed` is the event of a node's last change of process state, or the default if it had
    // none.
    let has_crash_or_pause =
        truth.members().any(|(_, member)| member.changed != EventId::default());
    if has_crash_or_pause {
        return Some("a node crashes or pauses, so it cannot respond to health checks");
    }

    let failures: Vec<&Verdict> = verdicts
        .iter()
        .filter(|verdict| verdict.severity == Severity::Failure && verdict.state != State::Held)
        .collect();
    if failures.is_empty() {
        return Some("no client is affected before the run ends");
    }
    // A failure counts as missed by the health checks once `detection_time` has passed. A value
    // failure (wrong data) counts as missed immediately, because no health check can detect it.
    let is_any_missed = failures.iter().any(|failure| {
        display_names::for_property(failure.property).class == Some(FailureClass::Value)
            || failure.at.is_some_and(|at| session.clock().since(at) >= detection_time)
    });
    if !is_any_missed {
        return Some(
            "the run ends before a health check could have noticed the failure; let it run longer",
        );
    }
    None
}

/// Returns whether a health check has reported any node as unhealthy, now or earlier.
fn was_any_node_reported(session: &Session) -> bool {
    let truth = session.oracles().truth();
    let health = truth.observed_health();
    let now = session.clock();
    // `is_unhealthy` is the current report. `Alarm` and `Detected` are the two states in which the
    // health check reports the node, while users see it as healthy and as unhealthy respectively.
    truth.members().flat_map(|(node, _)| health.of(node)).any(|(_, observed)| {
        observed.is_unhealthy
            || observed.time_in(Cell::Alarm, now) > Span::ZERO
            || observed.time_in(Cell::Detected, now) > Span::ZERO
    })
}
