//! The two lines that say how the compared runs have fared.

use crate::english;
use crate::lab::assessment::Assessment;
use crate::lab::session::request_log::Counts;
use crate::narration::lab_experiments::Comparison;
use crate::narration::walkthrough::{Outcome, Reading, Verdict, wording};
use crate::oracles::client_harm::Harm;

/// The least number of further requests that have to suffer for that to be called a price.
const PRICE_MIN: u64 = 10;

/// What a defence leaves to be desired for the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Drawback {
    MoreFail,
    MoreAreSlow,
    StillFail,
    StillSlow,
}

impl Drawback {
    fn of(with: Counts, without: Counts) -> Option<Drawback> {
        let suffering = |counts: Counts| u64::from(counts.slow + counts.failed());
        if Harm::Failed.is_worse(without.failed().into(), with.failed().into(), PRICE_MIN) {
            Some(Drawback::MoreFail)
        } else if with.failed() > 0 {
            Some(Drawback::StillFail)
        } else if Harm::Slow.is_worse(suffering(without), suffering(with), PRICE_MIN) {
            Some(Drawback::MoreAreSlow)
        } else if with.slow > 0 {
            Some(Drawback::StillSlow)
        } else {
            None
        }
    }
}

/// Words the results of this run and the other: by what a defence is meant to change, or else as verdicts.
pub(crate) fn of(
    runs: &[Assessment<'_>; 2],
    suggestion: Option<&Comparison>,
) -> Option<[String; 2]> {
    if let Some(lines) = suggestion.and_then(|defence| of_defence(runs, defence)) {
        return Some(lines);
    }
    let own = Verdict::of(&runs[0], None)?;
    // The verdict on a latent fault would hide what the change has done about an earlier one.
    if matches!(own.outcome, Outcome::Latent(_)) && runs[0].other_fault().is_some() {
        return None;
    }
    let other = Verdict::of(&runs[1], Some(own.guarantee))?;
    Some([own, other].map(wording::verdict))
}

fn of_defence(runs: &[Assessment<'_>; 2], defence: &Comparison) -> Option<[String; 2]> {
    let measure = defence.measure?;
    let [own, other] =
        runs.each_ref().map(|run| measure.read(run.session, run.faults.last()?.fault.id));
    let readings = [own?, other?];
    let mut lines = readings.map(wording::reading);
    if readings[0].is_like(readings[1]) {
        lines[1].push_str(": no difference in this run");
    } else if defence.removes {
        let wrong = runs[1].current.requests.counts.wrong();
        if wrong > 0 {
            lines[1] = format!("{}, with {}", lines[1], english::count(wrong, "wrong read"));
        }
    } else {
        let drawback =
            Drawback::of(runs[1].current.requests.counts, runs[0].current.requests.counts);
        lines[1].push_str(caveat(readings[1], drawback));
    }
    Some(lines)
}

const fn caveat(reading: Reading, drawback: Option<Drawback>) -> &'static str {
    use Drawback as D;
    match (reading, drawback) {
        (_, None) => "",
        (Reading::Alarm(_), Some(D::MoreFail | D::StillFail)) => {
            ". That only detects: requests still fail"
        }
        (Reading::Alarm(_), Some(_)) => ". That only detects: requests stay slow",
        (_, Some(D::MoreFail)) => ". The price: more requests fail",
        (_, Some(D::MoreAreSlow)) => ". The price: more requests are slow",
        (_, Some(D::StillFail)) => ", but requests still fail",
        (_, Some(D::StillSlow)) => ", but some requests were still slow",
    }
}
