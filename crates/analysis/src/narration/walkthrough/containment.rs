//! The mechanism that has contained a fault, such as failover or a retry.
//!
//! A mechanism counts only if one of the *steps*, the key events of the fault's walkthrough, shows
//! it at work.
//!
//! `Containment::of` first rules out the runs in which the fault was not contained. It then takes
//! the last step that shows a mechanism directly, such as an election. Failing that, it asks why
//! the last step's request succeeded.

use faultlab_lab::assessment::{Assessment, Evidence};
use faultlab_sim::{Address, DecisionKind, EventKind, ProtocolEvent};

use super::{Fact, KeyEvent, Outcome, Verdict};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Containment {
    pub(crate) by: Mechanism,
    pub evidence: Evidence,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Failover,
    Fencing,
    /// A quorum has decided a write without any message from these faulty nodes.
    Quorum {
        without: Vec<Address>,
    },
    /// A read's quorum overlaps the write's quorum.
    Overlap,
    MatchingVotes {
        needed: usize,
    },
    /// A Byzantine general is outvoted by the orders that the others relay.
    MajorityOfOrders,
    /// A receiver has rejected a message, by this mechanism of the catalogue.
    Check(&'static str),
    /// A new Paxos ballot adopts the value on disk.
    StoredValue,
    /// A participant's vote survives a crash.
    LoggedVote,
    /// The participants end a transaction without the coordinator.
    Termination,
    Deduplication,
    Retry,
    /// A retry has been served without the faulty nodes.
    OtherReplica,
    CatchUp,
    /// Gossip takes many paths.
    RandomPeers,
    /// A suspected member proves in time that it is alive.
    Refutation,
}

impl Containment {
    /// Returns `None` if no step shows a mechanism, or if the run's outcome contradicts it.
    pub fn of(run: &Assessment<'_>, steps: &[KeyEvent]) -> Option<Containment> {
        // The steps of a repair show how the harm has ended, and not what has limited it.
        if run.latest_change.as_ref().is_some_and(|change| change.is_repair) {
            return None;
        }
        // With a concurrent fault, a mechanism may have acted without helping.
        if run.has_concurrent_fault(run.fault()?) {
            return None;
        }

        let has_failed = steps.iter().any(|step| {
            matches!(
                step.fact,
                Fact::GivesUp { .. } | Fact::Rejected | Fact::Decision(DecisionKind::AppliesAgain)
            )
        });
        let outcome = Verdict::of(run, None)?.outcome;
        let is_uncontained = matches!(
            outcome,
            Outcome::Unsafe(_) | Outcome::Stopped | Outcome::Blocked | Outcome::Stalled
        );
        if has_failed || is_uncontained {
            return None;
        }

        for step in steps.iter().rev() {
            if let Some(mechanism) = mechanism_in_step(run, step) {
                return Some(Containment { by: mechanism, evidence: step.evidence });
            }
        }

        // One request that was served says little if others were not.
        let counts = run.current.requests.counts;
        if counts.failed() + counts.wrong_reads > 0 || outcome == Outcome::Degraded {
            return None;
        }
        let last = steps.last()?;
        let is_retried = steps.iter().any(|step| step.fact == Fact::Retries);
        let mechanism = mechanism_behind_success(run, last, is_retried)?;
        Some(Containment { by: mechanism, evidence: last.evidence })
    }
}

fn mechanism_in_step(run: &Assessment<'_>, step: &KeyEvent) -> Option<Mechanism> {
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
        F::RejectsFalseMessage { .. } => match run.session.record(step.record())?.what {
            EventKind::Noted(ProtocolEvent::Contained { by, .. }) => Mechanism::Check(by),
            _ => return None,
        },
        F::Chooses { .. } => Mechanism::StoredValue,
        F::LearnsOutcome { .. } => Mechanism::LoggedVote,
        F::Unlock { .. } => Mechanism::Termination,
        F::RecognisesDuplicate => Mechanism::Deduplication,
        // Catching up does nothing for the requests that have suffered before.
        F::HasCaughtUp { .. } if run.failure().is_none() => Mechanism::CatchUp,
        F::ReachesAll { .. } => Mechanism::RandomPeers,
        F::Cleared { .. } => Mechanism::Refutation,
        _ => return None,
    })
}

/// Returns why a request or an instance of agreement has succeeded, if its last step shows that.
fn mechanism_behind_success(
    run: &Assessment<'_>,
    last: &KeyEvent,
    is_retried: bool,
) -> Option<Mechanism> {
    // `without` lists the faulty nodes if the result was reached without them, and is else empty.
    match &last.fact {
        Fact::Served { without, .. } if is_retried => {
            let has_avoided_faulty_nodes = !without.is_empty();
            Some(if has_avoided_faulty_nodes { Mechanism::OtherReplica } else { Mechanism::Retry })
        }
        Fact::Served { is_write: true, without, .. } | Fact::DecidesAnyway { without } => {
            let has_avoided_faulty_nodes = !without.is_empty();
            let has_spare_voters =
                run.cluster.voting.as_ref().is_some_and(|voting| voting.spare() > 0);
            let is_thanks_to_quorum = has_avoided_faulty_nodes && has_spare_voters;
            is_thanks_to_quorum.then(|| Mechanism::Quorum { without: without.clone() })
        }
        _ => None,
    }
}
