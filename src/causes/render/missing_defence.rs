//! Names the mechanism that is off or cannot act, after a step that would be harmless with it.

use crate::causes::conditions::condition_kind::ConditionKind as K;
use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::request_fates::Fate;
use crate::lab::session::scenario_variant::as_written;
use crate::lab::text::service_explanations::NO_TIME_TO_RETRY;
use crate::lab::{Scenario, Session};
use crate::mechanisms::retry::RetrySpec;
use crate::sim::{Awaited, DecisionKind};
use crate::workloads::WorkloadSpec;

pub(super) fn sentence(session: &Session, step: &Condition) -> Option<String> {
    let candidates: &[_] = match &step.fact.kind {
        K::DiskLoss => &[(
            "sync_first",
            "Acknowledged writes can be among them, because nodes do not wait for fsync",
        )],
        K::Decided { kind: DecisionKind::TimesOut(Awaited::Ack, _), .. } => {
            &[("suspicion", "Without suspicion, one failed probe declares a member dead")]
        }
        K::Attempts(fates) if matches!(fates[0].0, Fate::TimedOut(_)) => &[
            ("retry", "Retries are off, so one failed attempt fails the request"),
            ("timeout", "An attempt has no timeout of its own, so it uses up the deadline"),
        ],
        _ => return None,
    };
    let (states, planned) = (session.scene().switches, as_written(session).switches);
    let was_off = |switch| {
        states.contains(&(switch, false))
            && planned.iter().all(|it| it.switch != switch || it.at.0 <= step.began().0)
    };
    if let Some((_, text)) = candidates.iter().find(|(switch, _)| was_off(switch)) {
        return Some((*text).to_owned());
    }
    let is_timeout = matches!(step.fact.kind, K::Attempts(_));
    (is_timeout && has_no_time_to_retry(session.scenario())).then(|| NO_TIME_TO_RETRY.to_owned())
}

fn has_no_time_to_retry(scenario: &Scenario) -> bool {
    let WorkloadSpec::Register(clients) = &scenario.workload else { return false };
    let may_retry = matches!(
        clients.retry,
        RetrySpec::Fixed { attempts: 2.., .. } | RetrySpec::Exponential { attempts: 2.., .. }
    );
    may_retry && clients.timeout >= clients.deadline && scenario.services().is_none()
}
