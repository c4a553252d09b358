//! The place of a key event in the chain of fault, error and failure.

use super::fact::{Comeback, Missed};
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
    /// Any other step.
    Then,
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
            _ if fact.is_aside() => Link::Routine,
            Fact::GivesUp { .. }
            | Fact::GivesUpUnnoticed { .. }
            | Fact::Rejected
            | Fact::ReadsOlder { .. } => Link::Failure,
            Fact::Violates(finding) if finding.grade == Severity::Failure => Link::Failure,
            _ if is_error(fact) => Link::Error,
            // On the way to a violation, the protocol's usual steps only carry the error further.
            _ if is_reaction(fact) && !self.is_unsafe => Link::Reaction,
            _ => Link::Then,
        }
    }
}

impl Fact {
    /// Returns whether it is told for the contrast: it neither follows from the step before, nor
    /// leads to the next.
    pub const fn is_aside(&self) -> bool {
        matches!(self, Fact::KeepsLeader { .. } | Fact::AnswersPing | Fact::HearsHeartbeat { .. })
    }
}

/// Returns whether a message or a node's state is not what it should be.
const fn is_error(fact: &Fact) -> bool {
    use Fact as F;
    match fact {
        F::Suspects { is_running, .. } => *is_running,
        F::ComesBack { how, missed } => {
            matches!(how, Comeback::EmptyDisk) || !matches!(missed, Missed::Unknown)
        }
        F::Restarts { is_wiped, .. } => *is_wiped,
        F::Chooses { value, before } => *value != *before,
        F::Decision(D::AppliesAgain)
        | F::Violates(_)
        | F::Hit { .. }
        | F::WaitsForDisk
        | F::LosesResponse { .. }
        | F::DelaysHeartbeat { .. }
        | F::CannotCommit { .. }
        | F::VotesWithoutLog { .. }
        | F::LeadsBeside { .. }
        | F::FillsQueue
        | F::LacksQuorum { .. }
        | F::NoSideHasQuorum { .. }
        | F::Replicates { .. }
        | F::CommitsOther { .. }
        | F::StampsEarlier { .. }
        | F::Discards { .. }
        | F::Equivocates { .. }
        | F::AllInDoubt { .. }
        | F::KeepLocks { .. }
        | F::LosesPreCommits
        | F::CommitsWithoutAcks
        | F::WastesRumour { .. }
        | F::Forges { .. }
        | F::PassesForgery { .. }
        | F::ForgeryReaches { .. }
        | F::StoresCorrupt { .. }
        | F::PassesCorrupt { .. }
        | F::CorruptionPeaks { .. }
        | F::Evicts { .. }
        | F::DropsRequest { .. } => true,
        _ => false,
    }
}

const fn is_reaction(fact: &Fact) -> bool {
    use Fact as F;
    matches!(
        fact,
        F::Decision(_)
            | F::Suspects { .. }
            | F::MissesLeader { .. }
            | F::FreesLease { .. }
            | F::LeavesView
            | F::GetsNoAck { .. }
            | F::SuspicionSpreads { .. }
            | F::Retries
            | F::RecognisesDuplicate
            | F::TrustsAgain { .. }
            | F::RaisesAlarm { .. }
            | F::SeesThrough { .. }
            | F::MakesUp { .. }
            | F::EndsDoubt { .. }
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
            | F::AllSuspect { .. }
    )
}
