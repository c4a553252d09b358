//! The last sentence of an explanation of an outage.
//!
//! For example: `386 requests fail (403 in the whole run)`.

use faultlab_lab::Session;
use faultlab_lab::assessment::Assessment;
use faultlab_lab::text::findings::FailureText;
use faultlab_lab::text::statements::{of_aborts, of_outage};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::Instant;
use faultlab_support::english;

use super::brief::OutageSize;

/// Says how many requests the outage harmed. Adds the count for the whole run, which the UI's chart
/// shows, if that is larger. `are_aborted` means that all of them were aborted transactions.
pub(super) fn describe(session: &Session, size: OutageSize, are_aborted: bool) -> FailureText {
    let OutageSize { harm, requests } = size;
    let run = Assessment::of(session);
    let counts = run.counts_since(Instant::ZERO);
    // Say "fail" instead of "time out" if fewer requests timed out than went unanswered. A client
    // that runs out of attempts gives up before its request can time out.
    let is_abandoned = harm == Harm::Unanswered && u64::from(counts.timed_out) < requests;
    let harm = if is_abandoned { Harm::Failed } else { harm };
    let mut text = if are_aborted { of_aborts(requests) } else { of_outage(harm, requests) };

    let total = match harm {
        Harm::Slow => run.slow_requests(),
        Harm::Unanswered | Harm::Failed => counts.failed(),
        _ => return text,
    };
    if u64::from(total) <= requests {
        return text;
    }

    let scope = match harm {
        Harm::Slow => scope_of_slow_total(requests, counts.slow.into(), total.into()),
        // The statement says "time out", but the total counts every kind of failure.
        Harm::Unanswered => "fail in the whole run",
        _ => "in the whole run",
    };
    text.statement = format!("{} ({} {scope})", text.statement, english::thousands(total));
    text
}

/// Says why the chart's `total` of slow requests is larger than the number `in_outage`. The total
/// consists of the slow requests of the whole run that have `finished`, and the overdue ones.
const fn scope_of_slow_total(in_outage: u64, finished: u64, total: u64) -> &'static str {
    if finished == in_outage {
        "with those still waiting"
    } else if total > finished {
        "in the whole run, with those still waiting"
    } else {
        "in the whole run"
    }
}
