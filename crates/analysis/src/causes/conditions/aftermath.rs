//! Detects an outage that goes on after its fault has ended, as in a metastable failure.
//!
//! The outage is measured by its *harmed* requests, which are those that failed, were slow or got
//! an incomplete response.

use faultlab_lab::Session;
use faultlab_lab::assessment::Assessment;
use faultlab_lab::service_levels::Recovery;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{FaultId, Instant, Span};
use itertools::Itertools;

use super::exposure::HarmedRequest;

/// Recovery within this time is part of any fault: a timeout, an election and a retry.
const RECOVERY_USUAL: Span = Span::secs(1);
/// Fewer harmed requests than this may be chance.
const REQUESTS_MIN: usize = 5;

/// The part of an outage that follows the end of its fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Aftermath {
    pub fault: FaultId,
    /// When the fault ended.
    pub ended: Instant,
    /// How long after that a request could still begin and be harmed.
    pub lasts: Span,
    /// Whether the outage ended before the run did.
    pub is_over: bool,
}

/// A fault, and when it ended.
#[derive(Clone, Copy)]
pub(crate) struct FaultEnd {
    pub fault: FaultId,
    pub at: Instant,
}

impl Aftermath {
    /// Returns the aftermath of `fault`, if requests were still harmed well after it `ended`.
    ///
    /// `fault` is the last of the blamed faults to end. `next_fault` is when another fault begins
    /// after that, to which any later harm may be due. `background` is how many requests are harmed
    /// even without a fault.
    pub(crate) fn of(
        FaultEnd { fault, at: ended }: FaultEnd,
        harmed: &[HarmedRequest],
        background: usize,
        next_fault: Option<Instant>,
        session: &Session,
    ) -> Option<Aftermath> {
        // Count only the requests that began after the system should have recovered.
        let mut late_requests: Vec<Period> = harmed.iter().map(|request| request.period).collect();
        late_requests.retain(|request| request.start > ended + RECOVERY_USUAL);
        if late_requests.len() < REQUESTS_MIN + background {
            return None;
        }
        late_requests.sort_unstable();
        let &Period { start: last_began, end: last_ended } = late_requests.last()?;
        if next_fault.is_some_and(|onset| onset <= last_began) {
            return None;
        }

        // The last harmed request can end long after the system has begun to serve new ones.
        let starts: Vec<Instant> = late_requests.iter().map(|request| request.start).collect();
        let is_over =
            session.clock().since(last_ended) > RECOVERY_USUAL || has_recovered(session, &starts);
        // If the outage is over, skip the last `background` requests, which may have been harmed
        // even without the fault.
        let end = if is_over { starts[starts.len() - 1 - background] } else { last_ended };
        Some(Aftermath { fault, ended, lasts: end.since(ended), is_over })
    }

    /// Like `of`, for a *stall*: a period in which the system makes no progress. `until` is when
    /// the stall ended, if it has.
    ///
    /// A stall has no count of requests to rule out chance, so it must outlast the fault by twice
    /// the usual recovery time.
    pub(crate) fn of_stall(
        FaultEnd { fault, at: ended }: FaultEnd,
        until: Option<Instant>,
        next_fault: Option<Instant>,
        now: Instant,
    ) -> Option<Aftermath> {
        let end = until.unwrap_or(now);
        let outlasts_fault = end > ended + RECOVERY_USUAL + RECOVERY_USUAL;
        if !outlasts_fault || next_fault.is_some_and(|onset| onset <= end) {
            return None;
        }
        Some(Aftermath { fault, ended, lasts: end.since(ended), is_over: until.is_some() })
    }
}

/// Returns whether the system serves requests again. `starts` are the times at which the harmed
/// requests began, in order.
fn has_recovered(session: &Session, starts: &[Instant]) -> bool {
    // For a graph of services, use the verdict of its service-level measurements.
    if session.scenario().services().is_some()
        && let Some(recorder) = session.service_levels()
    {
        let levels = recorder.levels(session.clock());
        return matches!(levels.overall().recovery, Recovery::AfterFault(_));
    }

    // A cluster has recovered if it has served every request since the last harmed one. That calm
    // must be more than twice as long as any gap between two harmed requests, or it could be just
    // another gap.
    let last_start = starts[starts.len() - 1];
    let gaps = starts.iter().tuple_windows().map(|(earlier, later)| later.since(*earlier));
    let longest_gap = gaps.max().unwrap_or_default();
    let later_requests: Vec<_> = session
        .requests()
        .newest(session.next_record())
        .take_while(|request| request.at > last_start)
        .filter(|request| request.began() > last_start)
        .collect();
    let assessment = Assessment::of(session);
    assessment.ago(last_start) > longest_gap + longest_gap
        && assessment.current.requests.overdue == 0
        && later_requests.len() >= REQUESTS_MIN
        && later_requests.iter().all(|request| request.status.is_good())
}
