//! Sentences that describe quorum, leader and election problems in a failure's explanation.

use super::{Narrator, SentenceContext, SentenceWriter, impairment_phrase, inflect};
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::english;
use crate::lab::scenario::{QuorumRule, TimeoutReaction};
use crate::sim::{Address, Role};

/// A quorum that is lost this many times is not described as if the first loss had lasted.
const REPEATS_MIN: usize = 3;

pub(super) const SENTENCES: &[SentenceWriter] =
    &[quorum_sentence, membership_sentence, leader_sentence, detection_sentence, election_sentence];

/// Says what is wrong with each node: `n1 and n2 are down, and n7 is paused`.
fn describe_impairments(narrator: &Narrator, troubled: &[(Impairment, Address)]) -> String {
    let groups = troubled.chunk_by(|a, b| a.0 == b.0).map(|group| {
        let nodes = narrator.format_nodes(group.iter().map(|it| it.1));
        format!("{nodes} {}", impairment_phrase(group[0].0, group.len()))
    });
    groups.collect::<Vec<_>>().join(", and ")
}

/// Returns a clause such as `while n3 is down, `, or nothing.
pub(super) fn while_unavailable(narrator: &Narrator, nodes: &[(Impairment, Address)]) -> String {
    match nodes {
        [] => String::new(),
        _ => format!("while {}, ", describe_impairments(narrator, nodes)),
    }
}

/// Names a weak link between two groups: `the link from n1 to n2, which is slow`.
fn describe_link(narrator: &Narrator, ends: [&[Address]; 2], is_lossy: bool) -> String {
    let how = if is_lossy { "loses messages" } else { "is slow" };
    if ends[0].iter().any(|it| ends[1].contains(it)) {
        return format!("a link that {how}");
    }
    let [from, to] = ends.map(|end| narrator.any_of(end.iter().copied()));
    format!("{} link from {from} to {to}, which {how}", inflect(ends[0].len(), "the", "a"))
}

fn no_quorum(rule: QuorumRule, needed: usize, total: usize) -> String {
    match rule {
        QuorumRule::Unanimous => "a commit needs every node".to_owned(),
        QuorumRule::ReadWrite { read, write, .. } => {
            let what = if read > write { "read" } else { "write" };
            let size = if needed == total {
                "all replicas"
            } else {
                "more replicas than any node can reach"
            };
            format!("a {what} needs {size}")
        }
        // A reader expects a majority, so any other size has to be said.
        QuorumRule::Consensus if needed != total / 2 + 1 => {
            format!("no node can reach a quorum of {needed}")
        }
        QuorumRule::Consensus => "no node can reach a quorum".to_owned(),
    }
}

fn quorum_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (node, rule) = (&it.node, narrator.protocol.quorum_rule);
    Some(match &it.fact.kind {
        ConditionKind::QuorumLost { total, needed, .. } if needed > total => {
            format!("a quorum needs {needed} replicas, but the cluster has only {total}")
        }
        ConditionKind::QuorumLost { total, needed, unavailable, .. } => {
            let (lost, why) =
                (no_quorum(rule, *needed, *total), describe_impairments(narrator, unavailable));
            match rule {
                _ if unavailable.is_empty() => format!("the cluster is partitioned, and {lost}"),
                QuorumRule::Consensus if it.step.periods() >= REPEATS_MIN => {
                    format!("the cluster keeps losing its quorum, at first because {why}")
                }
                QuorumRule::Consensus => format!("{lost}, because {why}"),
                _ => format!("{why}, and {lost}"),
            }
        }
        ConditionKind::ImpairedQuorum { impaired, unavailable, .. } => {
            let who = describe_impairments(narrator, impaired);
            let them = inflect(impaired.len(), "it", "one of them");
            let meanwhile = match &unavailable[..] {
                [] => String::new(),
                nodes => format!(" while {}", describe_impairments(narrator, nodes)),
            };
            match rule {
                QuorumRule::Unanimous => format!("{who}, and a commit needs every node"),
                _ => format!("{who}, and no quorum can form without {them}{meanwhile}"),
            }
        }
        ConditionKind::WeakLink { from, to, is_lossy, unavailable, .. } => {
            let link = describe_link(narrator, [from, to], *is_lossy);
            format!("{}every quorum needs {link}", while_unavailable(narrator, unavailable))
        }
        ConditionKind::Minority { role, reachable, .. } => {
            let role = role.map_or(String::new(), |it| format!("the {} ", narrator.terms.role(it)));
            let others = match (reachable, narrator.protocol.lock_service) {
                (1, None) => "any other node",
                (1, Some(_)) => "any other replica",
                _ => "a quorum",
            };
            let node = if role.is_empty() { &it.all_nodes } else { node };
            format!("{role}{node} cannot get a reply from {others}")
        }
        ConditionKind::TooManyFaulty { faulty, total, tolerated } => {
            let are = inflect(faulty.len(), "is", "are");
            let bound = match tolerated {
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

fn membership_sentence(_: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, peer, .. } = it;
    Some(match &it.fact.kind {
        ConditionKind::DisjointConfigurations { own, other } => {
            let (own, other) = (english::list(own, "and"), english::list(other, "and"));
            format!(
                "{node} counts {own} as members, and {peer} counts {other}, so their majorities \
                 need not overlap"
            )
        }
        ConditionKind::RemovedCandidate => {
            format!("{node} is not in the leader's configuration, but starts elections")
        }
        _ => return None,
    })
}

fn leader_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (SentenceContext { node, peer, all_nodes, .. }, terms) = (it, narrator.terms);

    Some(match &it.fact.kind {
        ConditionKind::RoleImpaired { role, impairment } => {
            let stake = match (role, narrator.protocol.quorum_rule) {
                (Role::Member, _) => "; only it can grant or renew the primary's lease",
                (_, QuorumRule::Unanimous) if *impairment < Impairment::Byzantine => {
                    "; no other node can begin a transaction"
                }
                _ => "",
            };
            let (role, state) = (terms.role(*role), impairment_phrase(*impairment, 1));
            format!("the {role} {node} {state}{stake}")
        }
        ConditionKind::HeartbeatsArrive { is_temporary } => {
            let text = if narrator.protocol.lock_service.is_some() {
                format!("{all_nodes} keeps asking to renew its lease, and no backup takes over")
            } else if narrator.protocol.has_views {
                format!("no backup's view timeout expires, so {all_nodes} is not replaced")
            } else if it.fact.label.is_empty() {
                format!("the heartbeats of {all_nodes} still arrive, so no other node takes over")
            } else {
                format!("the heartbeats of {all_nodes} still arrive, and raise no suspicion")
            };
            if *is_temporary { format!("at first, {text}") } else { text }
        }
        ConditionKind::LateWrite { epoch, is_after_pause: true } => {
            format!("{node} resumes, and still sends a write from epoch {epoch}")
        }
        ConditionKind::LateWrite { epoch, .. } => {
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

fn detection_sentence(_: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let all = &it.all_nodes;
    Some(match it.fact.kind {
        ConditionKind::LateCrash => {
            format!("{all} {} because of {}", it.verb("crashes", "crash"), it.fact.fault?)
        }
        ConditionKind::HeartbeatNotDue => {
            let sends = it.verb("sends its", "send their");
            format!("{all} {sends} heartbeats on a timer that now fires too late")
        }
        ConditionKind::AwaitingDetection { is_lease: true } => {
            format!("failover must wait for the lease of {all} to expire")
        }
        ConditionKind::AwaitingDetection { is_lease: false } => {
            format!("the failure detector needs time to notice the crash of {all}")
        }
        _ => return None,
    })
}

fn election_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (SentenceContext { node, all_nodes, .. }, terms) = (it, narrator.terms);
    Some(match &it.fact.kind {
        ConditionKind::Elected { role, epoch, voters } => {
            let with = match voters.len() {
                0 => String::new(),
                1 if it.fact.node.is_some_and(|own| voters.contains(&own)) => {
                    " with its own vote".to_owned()
                }
                count => format!(
                    " with the {} of {}",
                    english::noun(count, "vote"),
                    narrator.format_nodes(voters.iter().copied())
                ),
            };
            let (role, within) = (terms.role(*role), terms.within(*epoch));
            let replacing = it.fact.peer.map(|it| format!(", replacing {it}")).unwrap_or_default();
            format!("{node} becomes {role}{within}{with}{replacing}")
        }
        ConditionKind::VoteAfterDiskLoss { epoch } => {
            let (voted, within) = (terms.votes[0], terms.within(*epoch));
            let voted = format!("{voted} ").replacen("s ", it.verb("s ", " "), 1);
            let candidate = narrator.any_of(it.step.peers());
            format!("after losing disk state, {all_nodes} {voted}{candidate}{within}")
        }
        _ => return None,
    })
}
