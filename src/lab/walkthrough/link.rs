//! The place of a key event in the chain of fault, error and failure.

use super::{Fact, Walkthrough};
use crate::oracles::Severity;
use crate::sim::DecisionKind as D;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Link {
    Fault,
    /// What would happen without the fault too.
    Routine,
    Error,
    /// What nodes or clients do about the error, whether or not that helps.
    Reaction,
    /// What has kept the error from becoming a failure.
    Containment,
    /// What has kept a failure from being worse.
    Limit,
    Failure,
}

impl Walkthrough {
    pub fn link(&self, fact: &Fact) -> Link {
        match fact {
            Fact::LosePower { .. } | Fact::SharesBug { .. } => Link::Fault,
            Fact::Orders { .. } | Fact::StartsRumour { .. } => Link::Routine,
            Fact::GivesUp { .. }
            | Fact::GivesUpUnnoticed { .. }
            | Fact::Rejected
            | Fact::ReadsOlder { .. } => Link::Failure,
            Fact::Violates(finding) if finding.grade == Severity::Failure => Link::Failure,
            // On the way to a violation, the protocol's usual steps only carry the error further.
            _ if is_reaction(fact) && !self.is_unsafe => Link::Reaction,
            _ => Link::Error,
        }
    }
}

const fn is_reaction(fact: &Fact) -> bool {
    use Fact as F;
    match fact {
        F::Decision(decision) => {
            !matches!(decision, D::AppliesAgain | D::LeaseExpires | D::TimesOut(..))
        }
        F::Suspects { is_running, .. } => !*is_running,
        F::Retries
        | F::Served { .. }
        | F::DecidesAnyway { .. }
        | F::RecognisesDuplicate
        | F::TrustsAgain { .. }
        | F::RaisesAlarm { .. }
        | F::SeesThrough { .. }
        | F::KeepQuorum { .. }
        | F::LeadsBeside { .. }
        | F::MakesUp { .. }
        | F::IsHeard { .. }
        | F::EndsDoubt { .. }
        | F::Responds { .. }
        | F::StartsView { .. }
        | F::TakesTurn
        | F::Elected { .. }
        | F::RecoversLog { .. }
        | F::Commits { .. }
        | F::Chooses { .. }
        | F::GetsLease { .. }
        | F::Fences { .. }
        | F::Stores { .. }
        | F::Reads { .. }
        | F::SeesOtherVote { .. }
        | F::CountsQuorum { .. }
        | F::Certifies { .. }
        | F::Decides { .. }
        | F::Proves { .. }
        | F::CatchesUp
        | F::CountsOrders { .. }
        | F::FindsVote
        | F::LearnsOutcome { .. }
        | F::AsksPeers
        | F::Terminates { .. }
        | F::Unlock { .. }
        | F::ReachesAll { .. }
        | F::Refutes { .. }
        | F::Cleared { .. }
        | F::PhiExceeded { .. }
        | F::AllSuspect { .. } => true,
        _ => false,
    }
}
