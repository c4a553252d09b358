//! Names the mechanism that is off or cannot act, after a step that would be harmless with it.
//!
//! The sentence follows an error in the short explanation. After "the crash makes n1 lose writes",
//! for example, it adds that nodes do not wait for fsync.

use faultlab_lab::session::scenario_variant::as_written;
use faultlab_lab::text::service_explanations::NO_TIME_TO_RETRY;
use faultlab_lab::{Scenario, Session};
use faultlab_protocols::mechanisms::retry::RetrySpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{Awaited, DecisionKind, Instant};

use crate::causes::conditions::condition_kind::ConditionKind as K;
use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::request_fates::AttemptOutcome;

/// Returns a sentence on the mechanism whose absence makes `condition` harmful, if there is one.
pub(super) fn sentence(session: &Session, condition: &Condition) -> Option<String> {
    let is_off = |switch| is_off_since(session, switch, condition.began());
    let text = match &condition.fact.kind {
        K::DiskLoss if is_off("sync_first") => {
            "Acknowledged writes can be among them, because nodes do not wait for fsync"
        }
        // A failure detector's probe got no acknowledgement in time.
        K::Decided { kind: DecisionKind::TimesOut(Awaited::Ack, _), .. } if is_off("suspicion") => {
            "Without suspicion, one failed probe declares a member dead"
        }
        // Clients' attempts timed out. Say why no retry saved their requests.
        K::Attempts(outcomes) if matches!(outcomes[0], (AttemptOutcome::TimedOut(_), _)) => {
            if is_off("retry") {
                "Retries are off, so one failed attempt fails the request"
            } else if is_off("timeout") {
                "An attempt has no timeout of its own, so it uses up the deadline"
            } else if has_no_time_to_retry(session.scenario()) {
                NO_TIME_TO_RETRY
            } else {
                return None;
            }
        }
        _ => return None,
    };
    Some(text.to_owned())
}

/// Returns whether `switch` is off now, and is not toggled at any time after `since`.
fn is_off_since(session: &Session, switch: &'static str, since: Instant) -> bool {
    if !session.snapshot().switches.contains(&(switch, false)) {
        return false;
    }
    let toggles = as_written(session).switches;
    toggles.iter().all(|toggle| toggle.switch != switch || Instant(toggle.at.0) <= since)
}

/// Returns whether the clients of a cluster may retry, but their first attempt's timeout already
/// uses up the request's deadline.
fn has_no_time_to_retry(scenario: &Scenario) -> bool {
    let WorkloadSpec::Register(clients) = &scenario.workload else { return false };
    let may_retry = matches!(
        clients.retry,
        RetrySpec::Fixed { attempts: 2.., .. } | RetrySpec::Exponential { attempts: 2.., .. }
    );
    may_retry && clients.timeout >= clients.deadline && scenario.services().is_none()
}
