//! Whether a run did any harm, including harm that violates no guarantee, such as a few rejected
//! requests.

use faultlab_lab::assessment::{Assessment, Unobserved};
use faultlab_lab::session::read_checker::BadRead;
use faultlab_protocols::oracles::Severity;

use super::collect_run_data::Request;
use super::incident_section::ReportContext;

impl ReportContext<'_> {
    /// Lists the problems that violate no guarantee and that no request shows, such as an idle
    /// cluster without a leader.
    pub(crate) fn unobserved(&self) -> Vec<Unobserved> {
        Assessment::of(self.session).unobserved()
    }

    /// Returns whether nothing is wrong with the run, except perhaps an unobserved problem.
    pub(crate) fn is_otherwise_fine(&self) -> bool {
        self.run.violations.is_empty() && self.harmed_count() == 0 && !self.is_degraded_graph()
    }

    /// Returns whether a run without violations shows that its faults did no harm.
    pub(crate) fn are_faults_masked(&self) -> bool {
        // Without requests, there is no evidence either way.
        if self.lacks_requests() {
            return false;
        }
        let has_harmed_clients = self.harmed_count() > 0 || self.is_degraded_graph();
        !has_harmed_clients && self.unobserved().is_empty()
    }

    /// Returns whether the scenario is a service graph that a fault degraded or that missed an SLO.
    /// This can be true even if no guarantee was violated.
    pub(crate) fn is_degraded_graph(&self) -> bool {
        self.services.is_some_and(|services| {
            services.is_affected() || services.misses_slo() || services.queue_harm().is_some()
        })
    }

    /// Returns whether the system serves requests, but the run has none to show how well.
    pub(crate) fn lacks_requests(&self) -> bool {
        let checks_requests =
            self.run.verdicts.iter().any(|verdict| verdict.severity == Severity::Failure);
        checks_requests && self.run.requests.is_empty()
    }

    /// Returns the number of requests that failed, got an incomplete or corrupt response, or were
    /// slow during a gray failure.
    pub(crate) fn harmed_count(&self) -> u64 {
        self.run.failed_count()
            + self.run.count(Request::is_partial)
            + self.slow_count()
            + self.corrupt_count()
    }

    /// Counts the corrupt reads. In gossip, one that a Byzantine node serves violates no guarantee.
    pub(crate) fn corrupt_count(&self) -> u64 {
        self.run.count(|request| request.bad_read == Some(BadRead::Wrong))
    }

    /// Counts the slow requests if the run had a gray failure, and otherwise returns 0. They are
    /// counted from the requests themselves, because a service graph does not report slow responses
    /// as violations.
    pub(crate) fn slow_count(&self) -> u64 {
        if !self.has_gray_failure() {
            return 0;
        }
        self.run.count(|request| request.is_slow(self.run.slo))
    }
}
