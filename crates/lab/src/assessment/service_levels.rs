//! The measured service levels of a service graph at the current simulated time, checked against
//! its SLO.

use std::cmp::Reverse;
use std::sync::Arc;

use faultlab_sim::Rate;

use crate::service_levels::{GroupServiceLevel, ObjectiveResult, Recovery, ServiceLevels, Status};
use crate::{Session, incidents};

#[derive(Clone, Debug)]
pub struct Levels {
    pub measured: Arc<ServiceLevels>,
    pub objective_results: Vec<ObjectiveResult>,
}

impl Levels {
    /// Reads the current service levels. Returns `None` if the run is not a service graph. Also
    /// returns `None` for a replay of a real incident, because its scaled clock distorts latencies.
    pub(super) fn of(session: &Session) -> Option<Levels> {
        let recorder = session.service_levels()?;
        if incidents::of(session.scenario()).is_some() {
            return None;
        }
        let measured = recorder.sampled(session.clock());
        Some(Levels {
            objective_results: measured.check_objectives(&session.scenario().slo),
            measured,
        })
    }

    /// Returns a sort key for a group of requests that is greater the worse the fault affected it.
    /// Groups that have not recovered are worst, and then those with the lowest success rate during
    /// the fault. A group without requests in that time counts as the best.
    pub fn impact_key(level: &GroupServiceLevel) -> impl Ord + use<> {
        let success = level.during.success_rate().map_or(u32::MAX, Rate::as_ppm);
        (level.recovery.is_outstanding(), Reverse(success))
    }

    /// Returns the service levels of the group of requests that the fault affected most. Returns
    /// the totals for all requests instead if the fault affected every group, or none.
    pub fn worst(&self) -> &GroupServiceLevel {
        let overall = self.measured.overall();
        let has_unaffected_group =
            self.measured.breakdown().any(|group| group.recovery == Recovery::Unaffected);
        if !has_unaffected_group {
            return overall;
        }
        let harmed = self.measured.breakdown().filter(|group| group.recovery.was_degraded());
        harmed.max_by_key(|group| Levels::impact_key(group)).unwrap_or(overall)
    }

    /// Returns whether the service levels have not yet recovered to their values before the fault.
    pub fn is_degraded(&self) -> bool {
        self.measured.overall().recovery.is_outstanding()
    }

    /// Returns the result for the first SLO objective that the run misses, if any.
    pub fn first_missed_slo(&self) -> Option<&ObjectiveResult> {
        self.objective_results.iter().find(|judgement| judgement.status == Status::Missed)
    }
}
