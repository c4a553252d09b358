//! How a protocol has fared under its latest fault: whether it is safe, and whether it still works.

use super::trace::violations;
use crate::lab::Session;
use crate::lab::assessment::{AssessedFault, Assessment, State, properties};
use crate::lab::tour::Tour;
use crate::oracles::errors::atomic_commit::in_doubt;
use crate::oracles::{self, Finding};
use crate::sim::Span;

/// A cluster that has served no write for this long, while requests fail, has stopped.
const STOPPED_AFTER: Span = Span::millis(1_500);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict<'a> {
    pub outcome: Outcome<'a>,
    /// The id of the property that is violated, or else of the protocol's guarantee, which holds.
    pub guarantee: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome<'a> {
    /// No client has suffered.
    Tolerated,
    /// Some requests have been slow, and none has failed.
    Delayed,
    /// Some requests failed, and that is over.
    Recovered,
    Degraded,
    Stopped,
    /// Stopped, and a participant holds locks for a transaction that it cannot decide.
    Blocked,
    /// Stopped, and no participant does.
    Unblocked,
    /// A failure detector suspects the crashed node.
    Detected,
    /// Requests fail, and a failure detector suspects no node. A monitor may have noticed.
    Undetected {
        is_monitored: bool,
    },
    Unsafe(&'a Finding),
}

/// Returns the first violation of the protocol's guarantee since a fault, or else of any.
pub(super) fn violation<'a>(
    session: &'a Session,
    tour: &Tour,
    fault: &AssessedFault,
) -> Option<&'a Finding> {
    violations(session, fault.injected).min_by_key(|it| it.property != tour.guarantee)
}

impl<'a> Verdict<'a> {
    /// Returns `None` if the fault has not acted, or the guarantee has failed in some other way.
    ///
    /// The `preferred` guarantee is named instead of the protocol's own, if the run is checked for it.
    pub fn of(run: &Assessment<'a>, preferred: Option<&str>) -> Option<Verdict<'a>> {
        let (tour, fault) = (Tour::of(run.session)?, run.faults.last()?);
        if let Some(finding) = violation(run.session, tour, fault) {
            return Some(Verdict {
                outcome: Outcome::Unsafe(finding),
                guarantee: finding.property,
            });
        }
        let checked = run.session.verdicts();
        let mut wanted = preferred.into_iter().chain([&*tour.guarantee]);
        let own = wanted.find_map(|id| checked.iter().find(|it| it.property == id))?;
        let guarantee = (own.state == oracles::State::Held).then_some(own.property)?;
        let is_failing = run.failure().is_some_and(|it| !it.is_over);
        let silence = run.ago(run.current.requests.last_write_served.unwrap_or_default());
        let has_stopped =
            is_failing && silence > STOPPED_AFTER && !run.session.facts().decides_once;
        let is_in_doubt = |it: &Finding| properties::is(it, &[in_doubt::IN_DOUBT_PROPERTY.kind]);
        let outcome = match run.state {
            State::Unsafe(_) | State::Armed | State::Unnoticed => return None,
            State::Detected => Outcome::Detected,
            _ if is_failing && run.cluster.only_detects && fault.noticed_by_node().is_none() => {
                Outcome::Undetected { is_monitored: fault.noticed_by_monitor().is_some() }
            }
            _ if has_stopped && run.session.facts().runs_transactions => {
                if run.session.active_findings().into_iter().any(is_in_doubt) {
                    Outcome::Blocked
                } else {
                    Outcome::Unblocked
                }
            }
            _ if has_stopped => Outcome::Stopped,
            State::Unavailable(_) => Outcome::Degraded,
            _ if is_failing && run.current.requests.counts.failed() > 0 => Outcome::Degraded,
            _ if run.current.requests.counts.failed() > 0 => Outcome::Recovered,
            _ if run.failure().is_some() => Outcome::Delayed,
            _ => Outcome::Tolerated,
        };
        Some(Verdict { outcome, guarantee })
    }
}
