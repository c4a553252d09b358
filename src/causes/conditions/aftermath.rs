//! Detects an outage that goes on after its fault has ended.

use super::exposure::Harmed;
use crate::lab::Session;
use crate::lab::assessment::Assessment;
use crate::lab::service_levels::Recovery;
use crate::sim::{FaultId, Instant, Span};

/// Recovery within this time is part of any fault: a timeout, an election and a retry.
const RECOVERY_USUAL: Span = Span::secs(1);
/// Fewer harmed requests than this may be chance.
const REQUESTS_MIN: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Aftermath {
    pub fault: FaultId,
    pub ended: Instant,
    /// How long after that a request could still begin and be harmed.
    pub lasts: Span,
    /// Whether that stopped before the run did.
    pub is_over: bool,
}

/// Returns whether a cluster has served every request since the last of `starts`, at which harmed
/// requests began, for longer than it ever did between them.
fn serves_again(session: &Session, starts: &[Instant]) -> bool {
    let (run, last) = (Assessment::of(session), starts[starts.len() - 1]);
    let lull = starts.windows(2).map(|it| it[1].since(it[0])).max().unwrap_or_default();
    let requests = session.requests().newest(session.next_record()).take_while(|it| it.at > last);
    let later: Vec<_> = requests.filter(|it| it.began() > last).collect();
    run.ago(last) > lull + lull
        && run.current.requests.overdue == 0
        && later.len() >= REQUESTS_MIN
        && later.iter().all(|it| it.status.is_good())
}

impl Aftermath {
    /// `ended` is the last of the blamed faults to end. `next_fault` is when another fault begins
    /// after that, to which any later harm may be due. `background` is how many requests are harmed
    /// even without a fault.
    pub fn of(
        (fault, ended): (FaultId, Instant),
        (harmed, background): (&[Harmed], usize),
        next_fault: Option<Instant>,
        session: &Session,
    ) -> Option<Aftermath> {
        let later = harmed.iter().map(|it| it.period).filter(|it| it.0 > ended + RECOVERY_USUAL);
        let (began, finished) =
            later.clone().max().filter(|_| later.clone().count() >= REQUESTS_MIN + background)?;
        if next_fault.is_some_and(|at| at <= began) {
            return None;
        }
        let mut starts: Vec<Instant> = later.map(|it| it.0).collect();
        starts.sort_unstable();
        // The last harmed request can end long after the system has begun to serve new ones.
        let graph = session.service_levels().filter(|_| session.scenario().services().is_some());
        let is_over = session.clock().since(finished) > RECOVERY_USUAL
            || match graph {
                Some(recorder) => matches!(
                    recorder.levels(session.clock()).overall().recovery,
                    Recovery::AfterFault(_)
                ),
                None => serves_again(session, &starts),
            };
        // The last few may be ones that would have been harmed anyway.
        let lasts =
            if is_over { starts[starts.len() - 1 - background] } else { finished }.since(ended);
        Some(Aftermath { fault, ended, lasts, is_over })
    }

    /// Like `of`, for a stall. `until` is when it ended, if it has. No count of requests rules out
    /// chance here, so the margin is twice as long.
    pub fn of_stall(
        (fault, ended): (FaultId, Instant),
        until: Option<Instant>,
        next_fault: Option<Instant>,
        now: Instant,
    ) -> Option<Aftermath> {
        let end = until.unwrap_or(now);
        let outlasts = end > ended + RECOVERY_USUAL + RECOVERY_USUAL;
        (outlasts && next_fault.is_none_or(|at| at > end)).then(|| Aftermath {
            fault,
            ended,
            lasts: end.since(ended),
            is_over: until.is_some(),
        })
    }
}
