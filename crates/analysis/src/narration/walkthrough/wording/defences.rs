//! The text for the mechanism that has contained a fault, and for the measured effect of a defence.

use faultlab_lab::Session;
use faultlab_lab::text::findings::leader_title;
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_support::english;

use super::list;
use crate::narration::walkthrough::{Containment, Mechanism, Reading};

/// Describes a containment so that it can follow the word "contained".
pub fn containment(session: &Session, containment: &Containment) -> String {
    use Mechanism as M;
    let text = match &containment.by {
        M::Failover => {
            return format!(
                "by failover: the other nodes go on under a new {}",
                leader_title(session)
            );
        }
        M::Quorum { without } => {
            return format!("by the quorum: the other nodes decide without {}", list(without));
        }
        M::MatchingVotes { needed } => {
            return format!("by the quorum: a value is decided only with {needed} matching votes");
        }
        M::Check(by) => return format!("by the receiver's check ({})", mechanisms::title(by)),
        M::Fencing => "by the fencing token: a write with an old one is rejected",
        M::Overlap => "by quorum overlap: the read meets a replica that has the write",
        M::MajorityOfOrders => "by relaying: the lieutenants compare what each was told",
        M::StoredValue => "by stable storage: the new ballot adopts the value on disk",
        M::LoggedVote => "by the log on disk: the vote outlasts the crash",
        M::Termination => "by the termination protocol: the participants decide alone",
        M::Deduplication => "by the idempotency key: the retry is not applied a second time",
        M::Retry => "by retries: clients time out, try again, and are served",
        M::OtherReplica => "by retries and replication: another node serves the client",
        M::CatchUp => "by replication: the other nodes have kept what was missed",
        M::RandomPeers => "by redundancy: with random peers, an update has many paths",
        M::Refutation => "by the suspicion timeout, which leaves time for a refutation",
    };
    text.to_owned()
}

pub fn reading(reading: Reading) -> String {
    match reading {
        Reading::Repeats(0) => "no write is applied twice".to_owned(),
        Reading::Repeats(1) => "1 write is applied more than once".to_owned(),
        Reading::Repeats(writes) => format!("{writes} writes are applied more than once"),
        Reading::KeepsLeader(leader) => format!("{leader} stays leader"),
        Reading::CallsElection => "false suspicion starts an election".to_owned(),
        Reading::Alarm(after) => format!("an alarm after {}", format_rounded(after)),
        Reading::NoAlarm => "the monitor raises no alarm".to_owned(),
        Reading::Voters { running: 0, .. } => "no node is left, so there is no quorum".to_owned(),
        Reading::Voters { running, needed } if running < needed => {
            format!("the quorum is lost, with {} left", english::count(running, "node"))
        }
        Reading::Voters { running, .. } => format!("{running} nodes are left: a quorum"),
        Reading::StepsDown(old, after) => {
            format!("{old} steps down after {}", format_rounded(after))
        }
        Reading::StillLeads(old) => format!("{old} still acts as leader"),
        Reading::IsDeposed(old) => format!("{old} hears of a new leader"),
    }
}
