//! What has kept a fault from doing more harm: a mechanism that one of the steps shows at work.

use super::{Fact, KeyEvent, Outcome, Verdict};
use crate::lab::assessment::{Assessment, Evidence};
use crate::sim::{Address, DecisionKind as D, EventKind, ProtocolEvent};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Containment {
    pub by: Mechanism,
    pub evidence: Evidence,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Failover,
    Fencing,
    /// A write has been decided, and no message of these nodes has had a part in that.
    Quorum {
        without: Vec<Address>,
    },
    Overlap,
    MatchingVotes {
        needed: usize,
    },
    MajorityOfOrders,
    /// A receiver has rejected a message, by this mechanism of the catalogue.
    Check(&'static str),
    StoredValue,
    LoggedVote,
    Termination,
    Deduplication,
    Retry,
    /// A retry has been served without the faulty nodes.
    OtherReplica,
    CatchUp,
    RandomPeers,
    Refutation,
}

impl Containment {
    /// Returns `None` if no step shows a mechanism, or if the run belies it.
    pub fn of(run: &Assessment<'_>, steps: &[KeyEvent]) -> Option<Containment> {
        // The steps of a repair show how the harm has ended, and not what has limited it. Beside
        // another fault, a mechanism may have acted without helping.
        let is_repair = run.occasion.as_ref().is_some_and(|occasion| occasion.is_repair);
        if is_repair || run.has_rival(run.fault()?) {
            return None;
        }
        let has_failed = steps.iter().any(|step| {
            matches!(
                step.fact,
                Fact::GivesUp { .. } | Fact::Rejected | Fact::Decision(D::AppliesAgain)
            )
        });
        let outcome = Verdict::of(run, None)?.outcome;
        let is_belied = matches!(
            outcome,
            Outcome::Unsafe(_) | Outcome::Stopped | Outcome::Blocked | Outcome::Stalled
        );
        if has_failed || is_belied {
            return None;
        }
        for step in steps.iter().rev() {
            if let Some(by) = shown_by(run, step) {
                return Some(Containment { by, evidence: step.evidence });
            }
        }
        // One request that was served says little if others were not.
        let counts = run.current.requests.counts;
        if counts.failed() + counts.wrong_reads > 0 || outcome == Outcome::Degraded {
            return None;
        }
        let last = steps.last()?;
        let is_retried = steps.iter().any(|step| step.fact == Fact::Retries);
        Some(Containment { by: shown_by_success(run, last, is_retried)?, evidence: last.evidence })
    }
}

fn shown_by(run: &Assessment<'_>, step: &KeyEvent) -> Option<Mechanism> {
    use Fact as F;
    Some(match step.fact {
        F::Elected { .. } | F::RecoversLog { .. } | F::StartsView { .. } | F::GetsLease { .. } => {
            Mechanism::Failover
        }
        F::Fences { .. } => Mechanism::Fencing,
        F::Reads { .. } => Mechanism::Overlap,
        F::CountsQuorum { .. } | F::Certifies { .. } => {
            Mechanism::MatchingVotes { needed: run.cluster.voting.as_ref()?.needed }
        }
        F::CountsOrders { .. } => Mechanism::MajorityOfOrders,
        F::SeesThrough { .. } => match run.session.record(step.record())?.what {
            EventKind::Noted(ProtocolEvent::Contained { by, .. }) => Mechanism::Check(by),
            _ => return None,
        },
        F::Chooses { .. } => Mechanism::StoredValue,
        F::LearnsOutcome { .. } => Mechanism::LoggedVote,
        F::Unlock { .. } => Mechanism::Termination,
        F::RecognisesDuplicate => Mechanism::Deduplication,
        // Catching up does nothing for the requests that have suffered before.
        F::MakesUp { .. } if run.failure().is_none() => Mechanism::CatchUp,
        F::ReachesAll { .. } => Mechanism::RandomPeers,
        F::Cleared { .. } => Mechanism::Refutation,
        _ => return None,
    })
}

/// Returns why a request or an instance of agreement has succeeded, if its last step shows that.
fn shown_by_success(run: &Assessment<'_>, last: &KeyEvent, is_retried: bool) -> Option<Mechanism> {
    let has_quorum = run.cluster.voting.as_ref().is_some_and(|voting| voting.spare() > 0);
    match &last.fact {
        Fact::Served { without, .. } if is_retried && without.is_empty() => Some(Mechanism::Retry),
        Fact::Served { .. } if is_retried => Some(Mechanism::OtherReplica),
        Fact::Served { is_write: true, without, .. } | Fact::DecidesAnyway { without }
            if has_quorum && !without.is_empty() =>
        {
            Some(Mechanism::Quorum { without: without.clone() })
        }
        _ => None,
    }
}
