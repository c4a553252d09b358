//! Sentences that describe quorum, leader and election problems in a failure's explanation.
//!
//! Each function in `SENTENCES` handles some kinds of condition, and returns `None` for the others.
//! In its context, `node` and `peer` name the nodes of the step's main condition (its `fact`), and
//! `all_nodes` names the nodes of all of the step's conditions.

use faultlab_protocols::protocols::common::quorum_and_timeout_summary::{
    QuorumRule, TimeoutReaction,
};
use faultlab_sim::{Address, Role};
use faultlab_support::english::{self, agree};
use itertools::Itertools;

use super::{Narrator, SentenceContext, SentenceWriter, impairment_phrase};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::impairment::Impairment;

/// A quorum that is lost this many times is not described as if the first loss had lasted.
const REPEATS_MIN: usize = 3;

pub(super) const SENTENCES: &[SentenceWriter] = &[
    lost_quorum_sentence,
    weak_quorum_sentence,
    membership_sentence,
    leader_sentence,
    detection_sentence,
    election_sentence,
];

/// Says what is wrong with each node: `n1 and n2 are down, and n7 is paused`.
fn describe_impairments(narrator: &Narrator, impaired: &[(Impairment, Address)]) -> String {
    let groups = impaired.chunk_by(|(one, _), (other, _)| one == other);
    let mut clauses = groups.map(|group| {
        let (impairment, _) = group[0];
        let nodes = narrator.format_nodes(group.iter().map(|(_, node)| *node));
        format!("{nodes} {}", impairment_phrase(impairment, group.len()))
    });
    clauses.join(", and ")
}

/// Returns a clause such as `while n3 is down, `, or nothing.
pub(super) fn while_unavailable(narrator: &Narrator, nodes: &[(Impairment, Address)]) -> String {
    match nodes {
        [] => String::new(),
        _ => format!("while {}, ", describe_impairments(narrator, nodes)),
    }
}

/// Names a weak link between two groups: `the link from n1 to n2, which is slow`.
fn describe_link(narrator: &Narrator, from: &[Address], to: &[Address], is_lossy: bool) -> String {
    let weakness = if is_lossy { "loses messages" } else { "is slow" };
    // If a node is on both sides, the links have no one direction to name.
    if from.iter().any(|node| to.contains(node)) {
        return format!("a link that {weakness}");
    }
    let article = agree(from.len(), "the", "a");
    let sender = narrator.any_of(from.iter().copied());
    let receiver = narrator.any_of(to.iter().copied());
    format!("{article} link from {sender} to {receiver}, which {weakness}")
}

/// Says why a quorum of `needed` out of `total` nodes cannot form.
fn no_quorum(rule: QuorumRule, needed: usize, total: usize) -> String {
    match rule {
        QuorumRule::Unanimous => "a commit needs every node".to_owned(),
        QuorumRule::ReadWrite { read, write, .. } => {
            // Name the operation with the larger quorum, which is the first to become impossible.
            let operation = if read > write { "read" } else { "write" };
            let size = if needed == total {
                "all replicas"
            } else {
                "more replicas than any node can reach"
            };
            format!("a {operation} needs {size}")
        }
        // The user expects a quorum to be a majority, so state any other size.
        QuorumRule::Consensus if needed != total / 2 + 1 => {
            format!("no node can reach a quorum of {needed}")
        }
        QuorumRule::Consensus => "no node can reach a quorum".to_owned(),
    }
}

/// Says that no quorum can form, and why.
fn lost_quorum_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let ConditionKind::QuorumLost { total, needed, unavailable, .. } = &context.fact.kind else {
        return None;
    };
    if needed > total {
        return Some(format!("a quorum needs {needed} replicas, but the cluster has only {total}"));
    }

    let rule = narrator.protocol.quorum_rule;
    let consequence = no_quorum(rule, *needed, *total);
    // The condition lists no unavailable node if the cluster is split and no side has a quorum.
    let is_split = unavailable.is_empty();
    if is_split {
        return Some(format!("the cluster is partitioned, and {consequence}"));
    }
    let cause = describe_impairments(narrator, unavailable);
    Some(match rule {
        QuorumRule::Consensus if context.step.periods() >= REPEATS_MIN => {
            format!("the cluster keeps losing its quorum, at first because {cause}")
        }
        QuorumRule::Consensus => format!("{consequence}, because {cause}"),
        _ => format!("{cause}, and {consequence}"),
    })
}

/// Describes a quorum that exists, but is slow, faulty or out of some node's reach.
fn weak_quorum_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    Some(match &context.fact.kind {
        ConditionKind::ImpairedQuorum { impaired, unavailable, .. } => {
            let impairments = describe_impairments(narrator, impaired);
            let them = agree(impaired.len(), "it", "one of them");
            let meanwhile = match &unavailable[..] {
                [] => String::new(),
                nodes => format!(" while {}", describe_impairments(narrator, nodes)),
            };
            match narrator.protocol.quorum_rule {
                QuorumRule::Unanimous => format!("{impairments}, and a commit needs every node"),
                _ => format!("{impairments}, and no quorum can form without {them}{meanwhile}"),
            }
        }
        ConditionKind::WeakLink { from, to, is_lossy, unavailable, .. } => {
            let link = describe_link(narrator, from, to, *is_lossy);
            format!("{}every quorum needs {link}", while_unavailable(narrator, unavailable))
        }
        ConditionKind::Minority { role, reachable, .. } => {
            let subject = match role {
                Some(role) => format!("the {} {}", narrator.terms.role(*role), context.node),
                None => context.all_nodes.clone(),
            };
            // `reachable` includes the node itself. A lock service is a node but not a replica, and
            // may still be reachable.
            let others = match (reachable, narrator.protocol.lock_service) {
                (1, None) => "any other node",
                (1, Some(_)) => "any other replica",
                _ => "a quorum",
            };
            format!("{subject} cannot get a reply from {others}")
        }
        ConditionKind::TooManyFaulty { faulty, total, tolerated } => {
            let are = agree(faulty.len(), "is", "are");
            let bound = match tolerated {
                // This is the Byzantine generals protocol, whose tolerance also depends on its
                // rounds.
                0 if matches!(narrator.protocol.on_silence, Some(TimeoutReaction::Retreat)) => {
                    "none with so few nodes or rounds".to_owned()
                }
                0 => "no Byzantine node".to_owned(),
                f => format!("only f = {f} of {total}"),
            };
            let faulty = narrator.format_nodes(faulty.iter().copied());
            format!("{faulty} {are} faulty, and the protocol tolerates {bound}")
        }
        _ => return None,
    })
}

/// Describes nodes that disagree about who belongs to the cluster.
fn membership_sentence(_: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, peer, .. } = context;
    Some(match &context.fact.kind {
        ConditionKind::DisjointConfigurations { own: node_members, other: peer_members } => {
            let node_members = english::list(node_members, "and");
            let peer_members = english::list(peer_members, "and");
            format!(
                "{node} counts {node_members} as members, and {peer} counts {peer_members}, so \
                 their majorities need not overlap"
            )
        }
        ConditionKind::RemovedCandidate => {
            format!("{node} is not in the leader's configuration, but starts elections")
        }
        _ => return None,
    })
}

/// Describes a leader or other key node that is impaired, is not replaced, or acts after it has
/// been replaced.
fn leader_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, peer, .. } = context;
    let terms = narrator.terms;
    Some(match &context.fact.kind {
        ConditionKind::RoleImpaired { role, impairment } => {
            let consequence = match (role, narrator.protocol.quorum_rule) {
                // In primary-backup replication, this node is the lock service.
                (Role::Member, _) => "; only it can grant or renew the primary's lease",
                // This node coordinates the transactions.
                (_, QuorumRule::Unanimous) if impairment.is_unavailable() => {
                    "; no other node can begin a transaction"
                }
                _ => "",
            };
            let state = impairment_phrase(*impairment, 1);
            format!("the {} {node} {state}{consequence}", terms.role(*role))
        }
        ConditionKind::HeartbeatsArrive { is_temporary } => {
            let text = describe_unnoticed_fault(narrator, context);
            if *is_temporary { format!("at first, {text}") } else { text }
        }
        ConditionKind::LateWrite { epoch, is_after_pause: true } => {
            format!("{node} resumes, and still sends a write from epoch {epoch}")
        }
        ConditionKind::LateWrite { epoch, is_after_pause: false } => {
            format!("a write that {node} made in epoch {epoch} arrives after that epoch has ended")
        }
        ConditionKind::DeposedLeader { role, .. } => {
            format!(
                "{node} still answers clients as {}, although {peer} has replaced it",
                terms.role(*role)
            )
        }
        _ => return None,
    })
}

/// Says why the other nodes do not react to a faulty node whose heartbeats still arrive.
fn describe_unnoticed_fault(narrator: &Narrator, context: &SentenceContext<'_>) -> String {
    let all_nodes = &context.all_nodes;
    let uses_leases = narrator.protocol.lock_service.is_some();
    if uses_leases {
        format!("{all_nodes} keeps asking to renew its lease, and no backup takes over")
    } else if narrator.protocol.has_views {
        format!("no backup's view timeout expires, so {all_nodes} is not replaced")
    } else if context.fact.is_leaderless_heartbeat() {
        format!("the heartbeats of {all_nodes} still arrive, and raise no suspicion")
    } else {
        format!("the heartbeats of {all_nodes} still arrive, so no other node takes over")
    }
}

/// Describes a delayed crash, a late heartbeat, or the wait until a crash is noticed.
fn detection_sentence(_: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let all_nodes = &context.all_nodes;
    Some(match context.fact.kind {
        ConditionKind::LateCrash => {
            let crashes = context.agree("crashes", "crash");
            format!("{all_nodes} {crashes} because of {}", context.fact.fault?)
        }
        ConditionKind::HeartbeatNotDue => {
            let sends = context.agree("sends its", "send their");
            format!("{all_nodes} {sends} heartbeats on a timer that now fires too late")
        }
        ConditionKind::AwaitingDetection { is_lease: true } => {
            format!("failover must wait for the lease of {all_nodes} to expire")
        }
        ConditionKind::AwaitingDetection { is_lease: false } => {
            format!("the failure detector needs time to notice the crash of {all_nodes}")
        }
        _ => return None,
    })
}

/// Describes who won an election, or who voted in one after losing disk state.
fn election_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, all_nodes, .. } = context;
    let terms = narrator.terms;
    Some(match &context.fact.kind {
        ConditionKind::Elected { role, epoch, voters } => {
            let votes = match voters.len() {
                0 => String::new(),
                1 if context.fact.node.is_some_and(|winner| voters.contains(&winner)) => {
                    " with its own vote".to_owned()
                }
                count => format!(
                    " with the {} of {}",
                    english::noun(count, "vote"),
                    narrator.format_nodes(voters.iter().copied())
                ),
            };
            let in_epoch = terms.within(*epoch);
            let replacing = match context.fact.peer {
                Some(predecessor) => format!(", replacing {predecessor}"),
                None => String::new(),
            };
            format!("{node} becomes {}{in_epoch}{votes}{replacing}", terms.role(*role))
        }
        ConditionKind::VoteAfterDiskLoss { epoch } => {
            // The protocol's phrase, such as "votes for", is singular. For several nodes, drop the
            // final "s" of its verb.
            let singular = format!("{} ", terms.votes[0]);
            let votes_for =
                if context.node_count == 1 { singular } else { singular.replacen("s ", " ", 1) };
            let candidate = narrator.any_of(context.step.peers());
            let in_epoch = terms.within(*epoch);
            format!("after losing disk state, {all_nodes} {votes_for}{candidate}{in_epoch}")
        }
        _ => return None,
    })
}
