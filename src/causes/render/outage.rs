//! The last sentence of an explanation of an outage.

use crate::english;
use crate::lab::Session;
use crate::lab::assessment::Assessment;
use crate::lab::text::findings::Said;
use crate::lab::text::statements::{of_aborts, of_outage};
use crate::oracles::client_harm::Harm;
use crate::sim::Instant;

/// Counts the harmed requests, and gives the count of the lanes too if that is larger.
pub(super) fn said(session: &Session, harm: Harm, count: u64, are_aborted: bool) -> Said {
    let run = Assessment::of(session);
    let counts = run.counts_since(Instant::ZERO);
    // A client that runs out of attempts gives up before its request can time out.
    let is_abandoned = harm == Harm::Unanswered && u64::from(counts.timed_out) < count;
    let harm = if is_abandoned { Harm::Failed } else { harm };
    let mut said = if are_aborted { of_aborts(count) } else { of_outage(harm, count) };
    let (all, scope) = match harm {
        Harm::Slow if u64::from(counts.slow) == count => {
            (run.slow_requests(), "with those still waiting")
        }
        Harm::Slow if run.slow_requests() > counts.slow => {
            (run.slow_requests(), "in the whole run, with those still waiting")
        }
        Harm::Slow => (run.slow_requests(), "in the whole run"),
        Harm::Unanswered => (counts.failed(), "fail in the whole run"),
        Harm::Failed => (counts.failed(), "in the whole run"),
        _ => return said,
    };
    if u64::from(all) > count {
        said.statement = format!("{} ({} {scope})", said.statement, english::thousands(all));
    }
    said
}
