//! Scores a *plan*, a list of timed repair actions, by rerunning the incident with it and counting
//! the bad requests: those that are slow, fail or return wrong data.
//!
//! They are counted in two periods: during the incident, and in a test of the repaired system that
//! follows it (see `look_ahead`).

use faultlab_sim::{Instant, Span};

use super::case::Case;
use super::case::situation::Situation;
use super::damage::{self, Damage};
use super::look_ahead::{self, LOOK_AHEAD};
use super::mitigation::{self, Action, Leftover, Plan};
use super::observe::probe::PROBE_TIME;
use super::observe::requests::Requests;
use super::observe::telemetry::{Traffic, WINDOW, before, tick_of};
use super::schedule;

/// The time from the first alert to the end of the incident. It is long enough for the slowest
/// action to complete, even if that begins after the learner's last step.
pub const INCIDENT_LENGTH: Span = Span::secs(32);
/// The time that a learner may take without being slow, beyond the time of the reference procedure
/// in `diagnosis`.
const GRACE: Span = Span(3 * PROBE_TIME.0);
/// Scores count as equal if they differ by less than this many requests, about what the randomness
/// of one or two elections decides, or by less than an eighth.
pub const NOISE: u32 = 30;

/// The result of a plan in one rerun, or its mean over the reruns with several look-alike faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    pub plan: Plan,
    /// The bad requests from the first alert to the end of the incident.
    pub during: u32,
    /// The bad requests in the look-ahead.
    pub later: u32,
    /// The bad requests in the [`GRACE`] period.
    pub in_grace: u32,
    /// What is still wrong after each rerun. The first has the real faults.
    leftovers: Vec<Vec<Leftover>>,
    /// What the plan destroyed, with the real faults.
    pub damage: Vec<Damage>,
    /// The reads that returned wrong data until the end of the incident, with the real faults.
    pub wrong_reads: u32,
}

impl Outcome {
    /// Reruns a case with `situation`, which is its own or one that looks the same.
    pub(crate) fn of(case: &Case, situation: &Situation, plan: Plan) -> Outcome {
        // The learner arrives one window after the first alert.
        let paged_at = before(case.arrival.now, WINDOW);
        let end = paged_at + INCIDENT_LENGTH;
        let leftovers = mitigation::leftovers(situation, &plan);

        let mut run = situation.branch(&case.prelude, &situation.faults);
        run.schedule(schedule::inputs(situation, &plan));
        let look_ahead_start = look_ahead::schedule_faults(&mut run, situation, &leftovers, end);
        let requests = run.finish(look_ahead_start + LOOK_AHEAD);

        let later = requests.bad.iter().filter(|request| request.began >= look_ahead_start).count();
        Outcome {
            during: bad_requests_between(&requests, paged_at, end),
            later: later as u32,
            in_grace: bad_requests_between(&requests, case.solved_at(), case.solved_at() + GRACE),
            leftovers: vec![leftovers],
            damage: damage::of(situation, &plan, &requests.ledger),
            wrong_reads: Traffic::sum(requests.traffic.iter().take(tick_of(end))).wrong,
            plan,
        }
    }

    /// Combines the reruns of one response, of which the first has the real faults.
    pub(crate) fn mean(reruns: &[&Outcome]) -> Outcome {
        let count = reruns.len() as u32;
        Outcome {
            during: reruns.iter().map(|rerun| rerun.during).sum::<u32>() / count,
            later: reruns.iter().map(|rerun| rerun.later).sum::<u32>() / count,
            in_grace: reruns.iter().map(|rerun| rerun.in_grace).sum::<u32>() / count,
            leftovers: reruns.iter().flat_map(|rerun| rerun.leftovers.clone()).collect(),
            ..reruns[0].clone()
        }
    }

    pub const fn rerun_count(&self) -> usize {
        self.leftovers.len()
    }

    /// Returns the number of reruns after which nothing is wrong.
    pub fn restored_count(&self) -> usize {
        self.leftovers.iter().filter(|leftovers| leftovers.is_empty()).count()
    }

    /// Returns the number of things that are still wrong, summed over the reruns.
    pub fn leftover_count(&self) -> usize {
        self.leftovers.iter().map(Vec::len).sum()
    }

    /// Returns what is still wrong after the rerun with the real faults.
    pub fn real_leftovers(&self) -> &[Leftover] {
        &self.leftovers[0]
    }

    /// Returns whether clients suffer clearly more than with `other` during the incident.
    pub fn harms_more(&self, other: &Outcome) -> bool {
        clearly_exceeds(self.during, other.during)
    }

    pub fn actions(&self) -> Vec<Action> {
        self.plan.iter().map(|timed| timed.action).collect()
    }
}

/// Returns whether `score` exceeds `other` by more than chance explains. See [`NOISE`].
pub(super) fn clearly_exceeds(score: u32, other: u32) -> bool {
    score >= other + NOISE.max(other / 8)
}

/// Counts the bad requests that were in progress at some time between `from` and `to`.
fn bad_requests_between(requests: &Requests, from: Instant, to: Instant) -> u32 {
    requests.bad.iter().filter(|request| request.ended > from && request.began < to).count() as u32
}
