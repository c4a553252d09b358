//! The two lines that say how each of the compared runs turned out.
//!
//! If the comparison adds or removes a *defence*, such as a circuit breaker, the lines give the
//! measurement that the defence is meant to improve. Otherwise they give each run's verdict.

use faultlab_analysis::narration::lab_experiments::Comparison;
use faultlab_analysis::narration::walkthrough::{Outcome, Reading, Verdict, wording};
use faultlab_lab::assessment::Assessment;
use faultlab_lab::session::request_log::Counts;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_support::english;

/// Minimum number of additional failed or slow requests that counts as the price of a defence.
const INCREASE_MIN: u64 = 10;

/// The harm to clients that a defence adds or fails to prevent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Drawback {
    MoreFail,
    MoreAreSlow,
    StillFail,
    StillSlow,
}

impl Drawback {
    /// Compares the requests of the runs with and without the defence.
    fn of(with: Counts, without: Counts) -> Option<Drawback> {
        let slow_or_failed = |counts: Counts| u64::from(counts.slow + counts.failed());
        let more_fail = has_risen(Harm::Failed, without.failed().into(), with.failed().into());
        let more_are_slow = has_risen(Harm::Slow, slow_or_failed(without), slow_or_failed(with));
        if more_fail {
            Some(Drawback::MoreFail)
        } else if with.failed() > 0 {
            Some(Drawback::StillFail)
        } else if more_are_slow {
            Some(Drawback::MoreAreSlow)
        } else if with.slow > 0 {
            Some(Drawback::StillSlow)
        } else {
            None
        }
    }

    /// Returns the clause to append to `reading`, the measurement of the defence.
    const fn clause(self, reading: Reading) -> &'static str {
        // If the measurement is the time until an alarm, point out that detection is not repair.
        if matches!(reading, Reading::Alarm(_)) {
            return match self {
                Drawback::MoreFail | Drawback::StillFail => {
                    ". That only detects: requests still fail"
                }
                Drawback::MoreAreSlow | Drawback::StillSlow => {
                    ". That only detects: requests stay slow"
                }
            };
        }
        match self {
            Drawback::MoreFail => ". The price: more requests fail",
            Drawback::MoreAreSlow => ". The price: more requests are slow",
            Drawback::StillFail => ", but requests still fail",
            Drawback::StillSlow => ", but some requests were still slow",
        }
    }
}

/// Returns whether a count has risen by more than noise, and by at least `INCREASE_MIN`.
fn has_risen(harm: Harm, without_defence: u64, with_defence: u64) -> bool {
    harm.is_worse(without_defence, with_defence, INCREASE_MIN)
}

/// Returns the results of this run and of the other. `suggestion` is the comparison that the lab
/// proposed, if the user chose that one. Returns `None` if there is no useful verdict.
pub(crate) fn of(
    runs: &[Assessment<'_>; 2],
    suggestion: Option<&Comparison>,
) -> Option<[String; 2]> {
    if let Some(lines) = suggestion.and_then(|defence| of_defence(runs, defence)) {
        return Some(lines);
    }

    let [this_run, other_run] = runs;
    let this_verdict = Verdict::of(this_run, None)?;
    // Give no results if the latest fault has had no effect and another fault is active. The
    // verdict would say only "latent", and hide how the runs differ in handling that other fault.
    if matches!(this_verdict.outcome, Outcome::Latent(_)) && this_run.other_fault().is_some() {
        return None;
    }
    let other_verdict = Verdict::of(other_run, Some(this_verdict.guarantee))?;
    Some([this_verdict, other_verdict].map(wording::verdict))
}

/// Gives the defence's measurement in each run, with a remark on the other run's clients. Returns
/// `None` if either run has no measurement.
fn of_defence(
    [this_run, other_run]: &[Assessment<'_>; 2],
    defence: &Comparison,
) -> Option<[String; 2]> {
    let measure = defence.measure?;
    let this_reading = measure.read(this_run.session, this_run.faults.last()?.fault.id)?;
    let other_reading = measure.read(other_run.session, other_run.faults.last()?.fault.id)?;
    let other_counts = other_run.current.requests.counts;

    let remark = if this_reading.is_like(other_reading) {
        ": no difference in this run".to_owned()
    } else if defence.removes {
        // The other run lacks the defence, so mention any wrong reads that it has.
        match other_counts.wrong() {
            0 => String::new(),
            wrong => format!(", with {}", english::count(wrong, "wrong read")),
        }
    } else {
        // The other run has the defence, so mention any harm that the defence adds or leaves.
        let drawback = Drawback::of(other_counts, this_run.current.requests.counts);
        drawback.map_or("", |drawback| drawback.clause(other_reading)).to_owned()
    };
    Some([wording::reading(this_reading), wording::reading(other_reading) + &remark])
}
