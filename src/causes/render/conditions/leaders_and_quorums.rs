//! Sentences that describe quorum, leader and election problems in a failure's explanation.

use super::{Narrator, Sentence, Subjects, agree, number, state};
use crate::causes::conditions::cluster_state::{Impairment, Trigger};
use crate::causes::conditions::condition_kind::Kind;
use crate::lab::scenario::{Detection, QuorumRule};
use crate::oracles::finding::exact;
use crate::sim::display_names::{list, timer_title};
use crate::sim::{Address, Role};

pub(super) const SENTENCES: &[Sentence] = &[quorum, leader, detection, election];

/// Says what is wrong with each node: `n1 and n2 are down, and n7 is paused`.
fn describe_impairments(narrator: &Narrator, troubled: &[(Impairment, Address)]) -> String {
    let groups = troubled.chunk_by(|a, b| a.0 == b.0).map(|group| {
        let nodes = narrator.nodes(group.iter().map(|it| it.1));
        format!("{nodes} {}", state(group[0].0, group.len()))
    });
    groups.collect::<Vec<_>>().join(", and ")
}

fn quorum(narrator: &Narrator, it: &Subjects<'_>) -> Option<String> {
    let Subjects { node, peer, .. } = it;
    let rule = |needed: &usize| match narrator.protocol.quorum_rule {
        QuorumRule::Decision => format!("a quorum is {needed}"),
        QuorumRule::Unanimous => format!("a commit needs all {needed}"),
        QuorumRule::ReadWrite { read, write, is_sloppy } => {
            let but = if is_sloppy { ", but a sloppy quorum accepts substitutes" } else { "" };
            format!("a read needs {read} and a write {write}{but}")
        }
    };
    let members = |of: &usize| match narrator.protocol.lock_service {
        Some(_) => "replicas",
        None if *of == narrator.size => "nodes",
        None => "current members",
    };
    Some(match &it.fact.kind {
        Kind::QuorumLost { reachable, of, needed, unavailable } => {
            let members = members(of);
            let is_blocked = unavailable.iter().any(|it| it.0 == Impairment::DiskBlocked);
            let verb = if is_blocked { "take part" } else { "communicate" };
            let reachable = match reachable.len() {
                0 => format!("none of the {of} {members} can take part"),
                reachable => format!("only {reachable} of {of} {members} can {verb}"),
            };
            let stop = if unavailable.is_empty() { "" } else { ". " };
            let why = describe_impairments(narrator, unavailable);
            format!("{reachable}; {}{stop}{why}", rule(needed))
        }
        Kind::ImpairedQuorum { impaired, of, needed } => {
            let who = describe_impairments(narrator, impaired);
            let them = agree(impaired.len(), "it", "one of them");
            format!("{who}, and every quorum ({needed} of {of}) must include {them}")
        }
        Kind::Minority { role, reached, of, needed } => {
            let role =
                role.map(|it| format!("the {} ", narrator.terms.role(it))).unwrap_or_default();
            let others = match *reached as u64 - 1 {
                0 => "no other node".to_owned(),
                others => format!("only {}", number(others, "other node")),
            };
            let (rule, share) = (rule(needed), format!("{reached} of {of} {}", members(of)));
            format!("{role}{node} can exchange messages with {others} ({share}); {rule}")
        }
        Kind::TooManyFaulty { faulty, of, tolerated } => {
            let (count, faulty) = (faulty.len(), narrator.nodes(faulty.iter().copied()));
            let bound = match tolerated {
                0 if narrator.protocol.on_silence.is_some() => {
                    "none with so few nodes or rounds".to_owned()
                }
                0 => "no Byzantine node".to_owned(),
                f => format!("only f = {f}"),
            };
            let are = agree(count, "is", "are");
            format!("{count} of {of} nodes {are} faulty ({faulty}); the protocol tolerates {bound}")
        }
        Kind::DisjointConfigurations { own, other } => {
            let (own, other) = (list(own, "and"), list(other, "and"));
            format!(
                "{node} counts {own} as members, and {peer} counts {other}, so their majorities \
                 need not overlap"
            )
        }
        Kind::RemovedCandidate => {
            let elections = number(it.count, "election");
            format!("{node} is not in the leader's configuration, but starts {elections}")
        }
        _ => return None,
    })
}

fn leader(narrator: &Narrator, it: &Subjects<'_>) -> Option<String> {
    let (Subjects { node, peer, all, count, .. }, terms) = (it, narrator.terms);
    let times = if *count > 1 { format!(", {count} times") } else { String::new() };
    Some(match &it.fact.kind {
        Kind::RoleImpaired { role, impairment } => {
            let stake = match (role, narrator.protocol.quorum_rule) {
                (Role::Member, _) => "; only it can grant or renew the primary's lease",
                (_, QuorumRule::Unanimous) if *impairment < Impairment::Byzantine => {
                    "; no other node can begin a transaction"
                }
                _ => "",
            };
            let rotation = narrator.protocol.rotation.filter(|it| it.role == Role::Primary);
            let wait = rotation
                .map(|it| format!("; only a view timeout ({}) replaces it", exact(it.timeout)));
            let stake = wait.as_deref().unwrap_or(stake);
            format!("the {} {node} {}{stake}", terms.role(*role), state(*impairment, 1))
        }
        Kind::HeartbeatsArrive if narrator.protocol.lock_service.is_some() => {
            format!("{node} keeps asking to renew its lease, and no backup takes over")
        }
        Kind::HeartbeatsArrive if it.fact.label.is_empty() => {
            format!("the heartbeats of {node} still arrive, so it is not replaced")
        }
        Kind::HeartbeatsArrive => {
            format!("the heartbeats of {all} still arrive, so nobody is suspected")
        }
        Kind::SteppedDown { role, on } => {
            let why = match on {
                Trigger::Timer(timer) => format!("when the {} expires", timer_title(timer)),
                Trigger::Message { from, name } => format!("on {name} from {from}"),
            };
            let steps = agree(it.node_count, "steps", "step");
            format!("{all} {steps} down as {} {why}{times}", terms.role(*role))
        }
        Kind::LeaseExpired => {
            format!("the lease of {all} expires before it is renewed, so it steps down{times}")
        }
        Kind::DeposedLeader { role, epoch, successor_epoch } => {
            let lease =
                narrator.protocol.lock_service.map_or("", |_| "has not seen its lease expire. It ");
            let (role, requests) = (terms.role(*role), number(*count, "request"));
            let (old, new) = (terms.within(*epoch), terms.within(*successor_epoch));
            format!(
                "{node} {lease}still acts as {role}{old} and answers {requests}, although {peer} \
                 has taken over{new}"
            )
        }
        _ => return None,
    })
}

fn detection(narrator: &Narrator, it: &Subjects<'_>) -> Option<String> {
    let (all, crashes) = (&it.all, agree(it.node_count, "crashes", "crash"));
    let rule = match (&it.fact.kind, narrator.protocol.detection) {
        (Kind::LateCrash, _) => return Some(format!("{} makes {all} crash", it.fact.fault?)),
        (Kind::AwaitingDetection, Some(detection)) => detection,
        _ => return None,
    };
    let condition = match rule {
        Detection::Lease(lease) => {
            let lease = exact(lease);
            return Some(format!(
                "{all} {crashes}; failover must wait for the lease ({lease}) to expire"
            ));
        }
        Detection::Timeout(timeout) => format!("after {} without a heartbeat", exact(timeout)),
        Detection::Phi { threshold, pause } => {
            format!("once phi exceeds {threshold}, with an acceptable pause of {}", exact(pause))
        }
        Detection::Probe(period) => format!("if a probe fails (one every {})", exact(period)),
    };
    Some(format!("{all} {crashes}; a node is suspected only {condition}"))
}

fn election(narrator: &Narrator, it: &Subjects<'_>) -> Option<String> {
    let (Subjects { node, all, .. }, terms) = (it, narrator.terms);
    Some(match &it.fact.kind {
        Kind::Elected { role, epoch, voters } => {
            let with = if voters.is_empty() { "" } else { ", after votes by " };
            let voters = narrator.nodes(voters.iter().copied());
            format!("{node} becomes {}{}{with}{voters}", terms.role(*role), terms.within(*epoch))
        }
        Kind::SplitVote { epoch, candidates } => {
            let candidates = narrator.nodes(candidates.iter().copied());
            format!("{candidates} are candidates{}, and none of them wins", terms.within(*epoch))
        }
        Kind::Preempted => {
            let (others, campaigns) =
                (narrator.nodes(it.step.peers()), number(it.count, "campaign"));
            format!("{campaigns} of {all} {} preempted by {others}", it.verb("is", "are"))
        }
        Kind::RoundFailed { is_view, role, impairment, timeout } => {
            let (who, is) =
                (it.all_with(*impairment), agree(it.node_count, "is the", "take turns as"));
            let turns = number(it.count, if *is_view { "view" } else { "round" });
            let (role, end, timeout) = (terms.role(*role), it.verb("ends", "end"), exact(*timeout));
            format!(
                "{who} {is} {role} of {turns}, which {end} only on a timeout ({timeout} or more)"
            )
        }
        Kind::VoteAfterDiskLoss { epoch } => {
            let (voted, within) = (terms.votes[1], terms.within(*epoch));
            format!("after losing disk state, {all} {voted} {}{within}", it.peer)
        }
        _ => return None,
    })
}
