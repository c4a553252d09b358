//! Names the mechanism that is off, after a step that would be harmless with it.

use crate::causes::conditions::condition_kind::ConditionKind as K;
use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::request_fates::Fate;
use crate::lab::Session;
use crate::lab::session::scenario_variant::as_written;
use crate::sim::{Awaited, DecisionKind};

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
    candidates.iter().find(|it| was_off(it.0)).map(|it| it.1.to_owned())
}
