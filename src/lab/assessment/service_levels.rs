//! The measured service levels of a service graph at the current simulated time, checked against
//! its SLO.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::incidents;
use crate::lab::Session;
use crate::lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, Recovery, ServiceLevels, Status,
};

#[derive(Clone, Debug)]
pub(crate) struct Levels {
    pub measured: Arc<ServiceLevels>,
    pub judgements: Vec<ObjectiveResult>,
}

impl Levels {
    /// Reads the current service levels. Returns `None` if the run is not a service graph. Also
    /// returns `None` for a replay of a real incident, because its scaled clock distorts latencies.
    pub(super) fn of(session: &Session) -> Option<Levels> {
        let recorder = session.service_levels();
        let recorder = recorder.filter(|_| incidents::of(session.scenario()).is_none())?;
        let measured = recorder.sampled(session.clock());
        Some(Levels { judgements: measured.check_objectives(&session.scenario().slo), measured })
    }

    /// Returns a sort key for a group of requests that is greater the worse the fault affected it.
    pub(crate) fn impact_key(level: &GroupServiceLevel) -> impl Ord + use<> {
        let success = level.during.success_rate().map_or(u32::MAX, crate::sim::Rate::as_ppm);
        (level.recovery.is_outstanding(), Reverse(success))
    }

    /// Returns the service levels of the group of requests that the fault affected most. Returns
    /// the totals for all requests instead if the fault affected every group, or none.
    pub(crate) fn worst(&self) -> &GroupServiceLevel {
        let is_unaffected = |level: &GroupServiceLevel| level.recovery == Recovery::Unaffected;
        let harmed = self.measured.breakdown().filter(|it| it.recovery > Recovery::Unaffected);
        let worst = harmed.max_by_key(|level| Levels::impact_key(level));
        worst
            .filter(|_| self.measured.breakdown().any(is_unaffected))
            .unwrap_or(self.measured.overall())
    }

    /// Returns whether the service levels have not yet recovered to their values before the fault.
    pub(crate) fn is_degraded(&self) -> bool {
        self.measured.overall().recovery.is_outstanding()
    }

    /// Returns the result for the first SLO objective that the run misses, if any.
    pub(crate) fn first_missed_slo(&self) -> Option<&ObjectiveResult> {
        self.judgements.iter().find(|judgement| judgement.status == Status::Missed)
    }
}
