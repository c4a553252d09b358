//! Labels each key event of a walkthrough with its link in the chain from fault to failure.
//!
//! A *fault* is what was injected. An *error* is a wrong state or message that results from it. A
//! *failure* is an error that a client can see.
//!
//! For a slow leader, the late heartbeat is an `Error`, and the election that follows is a
//! `Reaction`.

use faultlab_protocols::oracles::Severity;
use faultlab_sim::DecisionKind;

use super::fact::{Missed, RecoveryKind};
use super::{Fact, Walkthrough};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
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
    /// Labels one event. This never returns `Containment` or `Limit`.
    pub fn link(&self, fact: &Fact) -> Link {
        if matches!(fact, Fact::LosePower { .. } | Fact::SharesBug { .. }) {
            return Link::Fault;
        }
        if matches!(fact, Fact::Orders { .. } | Fact::StartsRumour { .. }) || fact.is_for_contrast()
        {
            return Link::Routine;
        }
        if is_failure(fact) {
            return Link::Failure;
        }
        // A false suspicion is both an error and a reaction, and counts as an error.
        if is_error(fact) {
            return Link::Error;
        }
        // On the way to a violation, the protocol's usual steps only carry the error further.
        if is_reaction(fact) && !self.is_unsafe { Link::Reaction } else { Link::Then }
    }
}

impl Fact {
    /// Returns whether the fact is shown only for contrast, and is neither a cause nor an effect.
    /// For example, a node that drops requests still answers the monitor's ping.
    pub(crate) const fn is_for_contrast(&self) -> bool {
        matches!(self, Fact::KeepsLeader { .. } | Fact::AnswersPing | Fact::HearsHeartbeat { .. })
    }
}

/// Returns whether a client sees that something has gone wrong.
fn is_failure(fact: &Fact) -> bool {
    match fact {
        Fact::GivesUp { .. }
        | Fact::GivesUpUnnoticed { .. }
        | Fact::Rejected
        | Fact::ReadsOlder { .. } => true,
        Fact::Violates(finding) => finding.grade == Severity::Failure,
        _ => false,
    }
}

/// Returns whether a message or a node's state is not what it should be.
const fn is_error(fact: &Fact) -> bool {
    use Fact as F;
    match fact {
        F::Suspects { is_running, .. } => *is_running,
        F::Returns { how, missed } => {
            matches!(how, RecoveryKind::EmptyDisk) || !matches!(missed, Missed::Unknown)
        }
        F::Restarts { is_wiped, .. } => *is_wiped,
        F::Chooses { value, before } => *value != *before,
        F::Decision(DecisionKind::AppliesAgain)
        | F::Violates(_)
        | F::AffectsMessage { .. }
        | F::WaitsForDisk
        | F::LosesResponse { .. }
        | F::DelaysHeartbeat { .. }
        | F::CannotCommit { .. }
        | F::VotesWithoutLog { .. }
        | F::HasStaleLeader { .. }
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
            | F::RejectsFalseMessage { .. }
            | F::HasCaughtUp { .. }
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
