//! Puts a protocol's decisions into words, for stepping through a run and for explanations.
//!
//! A *decision* is a trace event in which a node reports a choice and its reason, such as "n2
//! refuses to vote for n3, whose term is out of date". An *epoch* is the protocol's term, ballot or
//! view. Lieutenants, orders, "attack" and "retreat" are from the Byzantine generals problem.
//!
//! A trace record has room to name only three `Peers`. `named` lists those, and `has_more` is set
//! if there were others.

use std::cmp::Ordering;

use faultlab_sim::{Address, Awaited, DecisionKind, OrderTally, Peers, Refusal, Terminology};
use faultlab_support::english;

use super::values::ValueNames;

/// Says what `node` decided and why, without a capital or a full stop.
#[expect(clippy::too_many_lines, reason = "one sentence for each decision")]
pub fn sentence(
    node: Address,
    kind: DecisionKind,
    terms: &Terminology,
    values: &ValueNames,
) -> String {
    use DecisionKind as D;
    let epoch = terms.epoch;
    match kind {
        D::TimesOut(awaited, peers) => timeout(node, awaited, peers),
        D::IgnoresDuplicate => {
            format!("{node} has seen this request before, so it ignores the duplicate")
        }
        D::TooFewReplies { is_broadcast: true } => {
            format!("{node} gets too few matching replies in time")
        }
        D::TooFewReplies { is_broadcast: false } => format!(
            "{node} gets too few matching replies in time, so any retry goes to every replica"
        ),
        D::RefusesVote(candidate, why) => {
            format!("{node} refuses to vote for {candidate}, {}", refusal(why, node, epoch))
        }
        D::SplitsVote(rival) => {
            format!("{node} and {rival} are candidates in the same {epoch}, so they split the vote")
        }
        D::LosesQuorum => {
            format!("{node} hears from no majority, so CheckQuorum makes it step down")
        }
        D::StepsDown(rival) => {
            format!("{node} learns that {rival} has a higher {epoch}, so it steps down")
        }
        D::RejectsStaleLeader(old) => {
            format!("{node} rejects a message from {old}, whose {epoch} is out of date")
        }
        D::Discards { first, last, leader, was_committed } => {
            let (entries, conflict) = if first == last {
                (format!("entry {first}"), "conflicts")
            } else {
                (format!("entries {first} to {last}"), "conflict")
            };
            if was_committed {
                format!(
                    "{node} discards {entries} to match {leader}, although it had committed entry {first}"
                )
            } else {
                format!(
                    "{node} discards its uncommitted {entries}, which {conflict} with the log of {leader}"
                )
            }
        }
        D::CountsOldEntry { commits: true } => {
            format!("{node} commits an entry of an earlier term, just because a majority has it")
        }
        D::CountsOldEntry { commits: false } => {
            format!(
                "a majority has an entry of an earlier term, but {node} may not commit it by counting"
            )
        }
        D::ReadsLocally { has_lease: true } => {
            format!("{node} trusts its lease, so it answers the read without asking the others")
        }
        D::ReadsLocally { has_lease: false } => {
            format!("{node} answers the read without checking that it is still the leader")
        }
        D::Preempted(rival) => {
            format!("{rival} has started a higher ballot, so {node} abandons its own")
        }
        D::LowBallot { proposer, accepts: false } => {
            format!("{node} has promised a higher ballot, so it rejects that of {proposer}")
        }
        D::LowBallot { proposer, accepts: true } => {
            format!(
                "{node} accepts the proposal of {proposer}, although it has promised a higher ballot"
            )
        }
        D::Adopts { value, own_value, acceptor, has_rival } => {
            let value = values.name(value);
            let instead = match own_value {
                Some(own_value) => format!(" instead of {}", values.name(own_value)),
                None => String::new(),
            };
            let proposer = if acceptor == Some(node) { "it".to_owned() } else { node.to_string() };
            let acceptor = match acceptor {
                Some(acceptor) => acceptor.to_string(),
                None => "an acceptor".to_owned(),
            };
            let rank = if has_rival { " in the highest reported ballot" } else { "" };
            format!(
                "{acceptor} has accepted {value}{rank}, so {proposer} must propose {value}{instead}"
            )
        }
        D::ProposesOwn { value, ignores: false } => {
            format!(
                "no promise in its quorum carries a value, so {node} is free to propose {}",
                values.name(value)
            )
        }
        D::ProposesOwn { value, ignores: true } => {
            format!(
                "{node} proposes {}, and ignores the accepted value in a promise",
                values.name(value)
            )
        }
        D::LearnsWithoutQuorum(acceptor) => {
            format!("{node} takes the value that {acceptor} reports as chosen, without a quorum")
        }
        D::RecoversLog { last: 0 } => {
            format!("no promise in its quorum reports an entry, so {node} leads with an empty log")
        }
        D::RecoversLog { last } => format!(
            "no promise in its quorum reports anything after entry {last}, so the log of {node} ends there"
        ),
        D::FoundsCluster => {
            format!("{node} does not wait to be added, so it counts only itself as a member")
        }
        D::LeaseExpires => {
            format!("the lease of {node} expires before it is renewed, so it steps down")
        }
        D::SkipsCatchUp => {
            format!("{node} takes over with its own data, without asking the other replicas")
        }
        D::AcknowledgesEarly => {
            format!("{node} acknowledges the write before a majority has confirmed it")
        }
        D::AcceptsStalePrimary {
            primary: old,
            primary_epoch: stale_epoch,
            data_epoch: stored_epoch,
        } => format!(
            "without fencing, {node} accepts the write of {old} from epoch {stale_epoch} over its data from epoch {stored_epoch}"
        ),
        D::SloppyAnswer { is_write } => format!(
            "{node} stops waiting, and {} with too few replies (a sloppy quorum)",
            if is_write { "acknowledges the write" } else { "answers the read" }
        ),
        D::ReadsUnsettled => format!(
            "{node} returns a value that some of its quorum lack, and does not wait for them to get it"
        ),
        D::PicksNewest { value, other } => {
            let value = values.name(value);
            let other = values.name(other);
            format!(
                "the replies to {node} have {other} and {value}, so it returns {value}, which has the higher version"
            )
        }
        D::KeyLocked(key) => format!("another transaction has locked k{key}, so {node} votes NO"),
        D::ReadWaitsForLock(key) => {
            format!("an undecided transaction has locked k{key}, so the read waits at {node}")
        }
        D::StaysInDoubt(coordinator) => format!(
            "{node} has prepared to commit and has no decision from {coordinator}, so it stays in doubt and keeps its lock"
        ),
        D::DecidesHeuristically(coordinator) => format!(
            "{node} gets no decision from {coordinator}, so it guesses and commits (a heuristic decision)"
        ),
        D::PresumesAbort(participant) => {
            format!("{node} has no record of a commit, so it tells {participant} to abort")
        }
        D::StartsTermination(coordinator) => {
            format!(
                "{node} has no decision from {coordinator} in time, so it starts the termination protocol"
            )
        }
        D::Terminates { commit: true } => {
            format!("{node} knows of a pre-commit, so it commits without the coordinator")
        }
        D::Terminates { commit: false } => {
            format!("no participant that {node} reaches is pre-committed, so it aborts")
        }
        D::ForwardsRequest(primary) => format!(
            "{node} has seen no proposal for a request that it receives, so it forwards the request to {primary}"
        ),
        D::SeesConflictingVote(voter) => format!(
            "{voter} prepares another request than the primary proposed to {node}, so {node} cannot count it"
        ),
        D::Locks => format!("a quorum has voted for the block, so {node} locks on it"),
        D::KeepsLock(proposer) => {
            format!("{node} is locked on another block, so it refuses the proposal of {proposer}")
        }
        D::Retreats { silent, opposed, tally } => retreat(node, silent, opposed, tally),
        D::Attacks(tally) if tally.retreats == 0 => {
            format!("{node} has {}, so it attacks", orders(tally))
        }
        D::Attacks(tally) => {
            format!("{node} has {}, so it attacks with the majority", orders(tally))
        }
        D::AppliesAgain => {
            format!("{node} does not recognise a write that it has applied, so it applies it again")
        }
        D::Delivers { message, .. } => format!("{node} delivers message {message} to a consumer"),
        D::Processes { queue, .. } => format!("{node} finishes a message from {queue}"),
        D::SeesTwoOrders(commander) => {
            format!("{commander} has signed two different orders, so {node} retreats by default")
        }
        D::PhiExceeded(peer) => format!(
            "{node} measures a gap in the heartbeats of {peer} that takes phi over the threshold, so it suspects {peer}"
        ),
        D::DropsRumour(key) => {
            format!("{node} loses interest in the rumour about k{key}, and stops spreading it")
        }
        D::ForgetsDelete { key, had_tombstone: true } => {
            format!("the tombstone of k{key} expires, so {node} forgets that the key was deleted")
        }
        D::ForgetsDelete { key, had_tombstone: false } => {
            format!(
                "{node} deletes k{key} without a tombstone, so it keeps no record of the delete"
            )
        }
        D::CacheExpires => {
            format!("{node} finds that its cache entry has expired, so it must call its dependency")
        }
    }
}

/// Names a decision in a few words, for a chart.
pub const fn label(kind: DecisionKind) -> &'static str {
    use DecisionKind as D;
    match kind {
        D::TimesOut(..) | D::TooFewReplies { .. } => "times out",
        D::IgnoresDuplicate => "ignores duplicate",
        D::RefusesVote(..) | D::SplitsVote(_) | D::KeepsLock(_) => "refuses vote",
        D::LosesQuorum | D::StepsDown(_) | D::LeaseExpires => "steps down",
        D::RejectsStaleLeader(_) | D::LowBallot { accepts: false, .. } => "rejects",
        D::LowBallot { .. } | D::AcceptsStalePrimary { .. } => "accepts",
        D::Attacks(_) => "attacks",
        D::PicksNewest { .. } => "picks newest",
        D::AppliesAgain => "applies it again",
        D::Delivers { .. } => "delivers",
        D::Processes { .. } => "finishes message",
        D::Discards { .. } => "discards entries",
        D::CountsOldEntry { commits: false } => "does not commit",
        D::CountsOldEntry { .. } | D::Terminates { commit: true } => "commits",
        D::ReadsLocally { .. } => "reads locally",
        D::Preempted(_) => "abandons ballot",
        D::Adopts { .. } => "adopts value",
        D::ProposesOwn { .. } => "picks own value",
        D::LearnsWithoutQuorum(_) => "learns value",
        D::FoundsCluster => "starts own cluster",
        D::RecoversLog { .. } | D::SkipsCatchUp => "starts with own data",
        D::AcknowledgesEarly | D::ReadsUnsettled => "does not wait",
        D::SloppyAnswer { .. } => "stops waiting",
        D::KeyLocked(_) | D::ReadWaitsForLock(_) => "key is locked",
        D::StaysInDoubt(_) => "in doubt",
        D::DecidesHeuristically(_) => "guesses commit",
        D::PresumesAbort(_) | D::Terminates { .. } => "decides abort",
        D::StartsTermination(_) => "takes over",
        D::ForwardsRequest(_) => "forwards",
        D::SeesConflictingVote(_) => "sees conflict",
        D::Locks => "locks",
        D::Retreats { .. } | D::SeesTwoOrders(_) => "retreats",
        D::PhiExceeded(_) => "phi too high",
        D::DropsRumour(_) => "drops rumour",
        D::ForgetsDelete { .. } => "forgets delete",
        D::CacheExpires => "cache expired",
    }
}

/// Says what `node` does when it has waited too long for something from `peers`.
fn timeout(node: Address, awaited: Awaited, peers: Peers) -> String {
    let from = list(peers);
    let waits_for_itself = peers.named().eq([node]);
    // `whose("view")` is "the view of n2", or "its own view".
    let whose = |noun: &str| {
        if waits_for_itself { format!("its own {noun}") } else { format!("the {noun} of {from}") }
    };
    // `without("vote")` is " without the votes of n2 and n3", or empty if no peer is named.
    let without = |noun: &str| match peers.named().count() {
        0 => String::new(),
        count => format!(" without the {} of {from}", english::noun(count, noun)),
    };

    match awaited {
        Awaited::Leader => {
            format!(
                "{node} hears nothing from the leader {from} for an election timeout, so it seeks election"
            )
        }
        Awaited::Votes => format!(
            "the election of {node} times out{}, so it raises its term again",
            without("vote")
        ),
        Awaited::PreVotes => format!("the election of {node} times out{}", without("vote")),
        Awaited::Promises => format!("the ballot of {node} times out{}", without("promise")),
        Awaited::Acceptances => format!("the ballot of {node} times out{}", without("acceptance")),
        Awaited::TransactionVotes if peers.named().count() == 1 => {
            format!("the vote of {from} is overdue, so {node} aborts the transaction")
        }
        Awaited::TransactionVotes => {
            format!("the votes of {from} are overdue, so {node} aborts the transaction")
        }
        Awaited::PreCommitAcks => format!("{node} stops waiting, and commits{}", without("ack")),
        Awaited::Replies => {
            format!("{node} gets no reply from {from} in time, and has too few replies to respond")
        }
        Awaited::Execution => {
            format!("a request waits too long at {node}, so it asks to replace the primary {from}")
        }
        Awaited::NewView => {
            format!("{node} does not see the view of {from} start in time, so it tries the next")
        }
        Awaited::View => {
            format!("{node} gives up on {}, in which it sees no decision in time", whose("view"))
        }
        Awaited::Proposal if waits_for_itself => {
            format!("{node} has no usable proposal of its own in time, so it votes nil")
        }
        Awaited::Proposal => {
            format!("{node} gets no usable proposal from {from} in time, so it votes nil")
        }
        Awaited::Precommits => {
            format!("{node} gives up on {}, in which it sees no block committed", whose("round"))
        }
        Awaited::Ack => format!("{node} gets no ack from {from} in time, so its probe fails"),
        Awaited::Refutation => {
            format!("{node} hears no refutation from {from} in time, so it declares {from} dead")
        }
        Awaited::Heartbeat => {
            format!(
                "{node} has no new heartbeat from {from} within the timeout, so it suspects {from}"
            )
        }
        Awaited::LeaseRenewal => {
            format!("{node} gets no renewal from {from} in time, so it frees the lease")
        }
    }
}

/// Says why `node` refuses to vote, as a clause that follows the candidate's name.
fn refusal(why: Refusal, node: Address, epoch: &str) -> String {
    match why {
        Refusal::OldEpoch => format!("whose {epoch} is out of date"),
        Refusal::VotedFor(other) if other == node => {
            format!("because it has voted for itself in this {epoch}")
        }
        Refusal::VotedFor(other) => format!("because it has voted for {other} in this {epoch}"),
        Refusal::LogBehind => "whose log is less up to date than its own".to_owned(),
        Refusal::LeaderAlive => "because it still has a leader".to_owned(),
    }
}

/// Counts the orders that a lieutenant has received: `1 attack and 2 retreats`.
pub(super) fn orders(tally: OrderTally) -> String {
    let mut counts = Vec::new();
    if tally.attacks > 0 {
        counts.push(english::count(tally.attacks, "attack"));
    }
    if tally.retreats > 0 {
        counts.push(english::count(tally.retreats, "retreat"));
    }
    english::list(counts, "and")
}

/// Says why a lieutenant retreats. The `silent` peers sent nothing, and the `opposed` ones sent
/// "retreat".
fn retreat(node: Address, silent: Peers, opposed: Peers, tally: OrderTally) -> String {
    let sources = retreat_sources(silent, opposed, tally);
    let rule = match tally.retreats.cmp(&tally.attacks) {
        Ordering::Greater if tally.attacks == 0 => ", so it retreats",
        Ordering::Greater => ", so it retreats with the majority",
        Ordering::Equal => ": a tie, so it retreats by default",
        Ordering::Less => {
            ", but the attacks differ and none has a majority, so it retreats by default"
        }
    };
    format!("{node} has {}{sources}{rule}", orders(tally))
}

/// Says in parentheses where a lieutenant's retreats come from. Returns an empty string if no peer
/// is known.
fn retreat_sources(silent: Peers, opposed: Peers, tally: OrderTally) -> String {
    let opposed_count = opposed.named().count();
    let silent_count = silent.named().count();

    let mut sources = Vec::new();
    if opposed_count > 0 {
        sources.push(format!("from {}", list(opposed)));
    }
    if silent_count > 0 {
        let from = list(silent);
        sources.push(format!("nothing from {from} by the deadline, which counts as retreat"));
    }
    if sources.is_empty() {
        return String::new();
    }

    // Say "partly" if the listed peers do not account for all the retreats. With several rounds, a
    // value can also be "retreat" because of what others relay. A list that ends in "others" is
    // taken to be complete.
    let explains_all = silent.has_more
        || opposed.has_more
        || silent_count + opposed_count == usize::from(tally.retreats);
    let partly = if explains_all { "" } else { "partly " };
    format!(" ({partly}{})", sources.join(", and "))
}

/// Lists peers: `n1 and n2`, or `n1, n2, n3 and others`.
fn list(peers: Peers) -> String {
    let mut names: Vec<String> = peers.named().map(|peer| peer.to_string()).collect();
    if peers.has_more {
        names.push("others".to_owned());
    }
    english::list(names, "and")
}
