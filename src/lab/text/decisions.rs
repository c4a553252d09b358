//! The sentence for each decision of a protocol. Stepping and explanations both use it.

use std::cmp::Ordering;

use super::values::ValueNames;
use crate::english;
use crate::sim::{Address, Awaited, DecisionKind, OrderTally, Peers, Refusal, Terminology};

fn list(peers: Peers) -> String {
    let named = peers.named().map(|it| it.to_string());
    let all: Vec<String> = named.chain(peers.has_more.then(|| "others".to_owned())).collect();
    english::list(&all, "and")
}

fn timeout(who: Address, awaited: Awaited, peers: Peers) -> String {
    let (from, is_own) = (list(peers), peers.named().eq([who]));
    let whose = |noun: &str| {
        if is_own { format!("its own {noun}") } else { format!("the {noun} of {from}") }
    };
    let without = |noun: &str| match peers.named().count() {
        0 => String::new(),
        1 => format!(" without the {noun} of {from}"),
        _ => format!(" without the {noun}s of {from}"),
    };
    match awaited {
        Awaited::Leader => {
            format!(
                "{who} hears nothing from the leader {from} for an election timeout, so it seeks election"
            )
        }
        Awaited::Votes => format!(
            "the election of {who} times out{}, so it raises its term again",
            without("vote")
        ),
        Awaited::PreVotes => format!("the election of {who} times out{}", without("vote")),
        Awaited::Promises => format!("the ballot of {who} times out{}", without("promise")),
        Awaited::Acceptances => format!("the ballot of {who} times out{}", without("acceptance")),
        Awaited::TransactionVotes if peers.named().count() == 1 => {
            format!("the vote of {from} is overdue, so {who} aborts the transaction")
        }
        Awaited::TransactionVotes => {
            format!("the votes of {from} are overdue, so {who} aborts the transaction")
        }
        Awaited::PreCommitAcks => format!("{who} stops waiting, and commits{}", without("ack")),
        Awaited::Replies => {
            format!("{who} gets no reply from {from} in time, and has too few replies to respond")
        }
        Awaited::Execution => {
            format!("a request waits too long at {who}, so it asks to replace the primary {from}")
        }
        Awaited::NewView => {
            format!("{who} does not see the view of {from} start in time, so it tries the next")
        }
        Awaited::View => {
            format!("{who} gives up on {}, in which it sees no decision in time", whose("view"))
        }
        Awaited::Proposal if is_own => {
            format!("{who} has no usable proposal of its own in time, so it votes nil")
        }
        Awaited::Proposal => {
            format!("{who} gets no usable proposal from {from} in time, so it votes nil")
        }
        Awaited::Precommits => {
            format!("{who} gives up on {}, in which it sees no block committed", whose("round"))
        }
        Awaited::Ack => format!("{who} gets no ack from {from} in time, so its probe fails"),
        Awaited::Refutation => {
            format!("{who} hears no refutation from {from} in time, so it declares {from} dead")
        }
        Awaited::Heartbeat => {
            format!(
                "{who} has no new heartbeat from {from} within the timeout, so it suspects {from}"
            )
        }
        Awaited::LeaseRenewal => {
            format!("{who} gets no renewal from {from} in time, so it frees the lease")
        }
    }
}

fn refusal(why: Refusal, who: Address, epoch: &str) -> String {
    match why {
        Refusal::OldEpoch => format!("whose {epoch} is out of date"),
        Refusal::VotedFor(other) if other == who => {
            format!("because it has voted for itself in this {epoch}")
        }
        Refusal::VotedFor(other) => format!("because it has voted for {other} in this {epoch}"),
        Refusal::LogBehind => "whose log is less up to date than its own".to_owned(),
        Refusal::LeaderAlive => "because it still has a leader".to_owned(),
    }
}

/// Words a lieutenant's values: `1 attack and 2 retreats`.
pub(super) fn orders(OrderTally { attacks, retreats }: OrderTally) -> String {
    let counts = [(attacks, "attack"), (retreats, "retreat")].into_iter().filter(|it| it.0 > 0);
    english::list(counts.map(|(count, order)| english::count(count, order)), "and")
}

fn retreat(who: Address, silent: Peers, opposed: Peers, tally: OrderTally) -> String {
    // With several rounds, a value can be retreat because of what others relay.
    let is_whole = silent.has_more
        || opposed.has_more
        || silent.named().chain(opposed.named()).count() == usize::from(tally.retreats);
    let partly = if is_whole { "" } else { "partly " };
    let opposed = opposed.named().next().map(|_| format!("from {}", list(opposed)));
    let silent = silent
        .named()
        .next()
        .map(|_| format!("nothing from {} by the deadline, which counts as retreat", list(silent)));
    let sources = opposed.into_iter().chain(silent).collect::<Vec<_>>().join(", and ");
    let sources = if sources.is_empty() { sources } else { format!(" ({partly}{sources})") };
    let rule = match tally.retreats.cmp(&tally.attacks) {
        Ordering::Greater if tally.attacks == 0 => ", so it retreats",
        Ordering::Greater => ", so it retreats with the majority",
        Ordering::Equal => ": a tie, so it retreats by default",
        Ordering::Less => {
            ", but the attacks differ and none has a majority, so it retreats by default"
        }
    };
    format!("{who} has {}{sources}{rule}", orders(tally))
}

/// Says what `who` decided and why, without a capital or a full stop.
#[expect(clippy::too_many_lines, reason = "one sentence for each decision")]
pub(crate) fn sentence(
    who: Address,
    kind: DecisionKind,
    terms: &Terminology,
    values: &ValueNames,
) -> String {
    use DecisionKind as D;
    let epoch = terms.epoch;
    match kind {
        D::TimesOut(awaited, peers) => timeout(who, awaited, peers),
        D::IgnoresDuplicate => {
            format!("{who} has seen this request before, so it ignores the duplicate")
        }
        D::TooFewReplies { is_broadcast: true } => {
            format!("{who} gets too few matching replies in time")
        }
        D::TooFewReplies { is_broadcast: false } => format!(
            "{who} gets too few matching replies in time, so any retry goes to every replica"
        ),
        D::RefusesVote(candidate, why) => {
            format!("{who} refuses to vote for {candidate}, {}", refusal(why, who, epoch))
        }
        D::SplitsVote(rival) => {
            format!("{who} and {rival} are candidates in the same {epoch}, so they split the vote")
        }
        D::LosesQuorum => {
            format!("{who} hears from no majority, so CheckQuorum makes it step down")
        }
        D::StepsDown(rival) => {
            format!("{who} learns that {rival} has a higher {epoch}, so it steps down")
        }
        D::RejectsStaleLeader(old) => {
            format!("{who} rejects a message from {old}, whose {epoch} is out of date")
        }
        D::Discards { first, last, leader, was_committed } => {
            let (entries, conflict) = if first == last {
                (format!("entry {first}"), "conflicts")
            } else {
                (format!("entries {first} to {last}"), "conflict")
            };
            if was_committed {
                format!(
                    "{who} discards {entries} to match {leader}, although it had committed entry {first}"
                )
            } else {
                format!(
                    "{who} discards its uncommitted {entries}, which {conflict} with the log of {leader}"
                )
            }
        }
        D::CountsOldEntry { commits: true } => {
            format!("{who} commits an entry of an earlier term, just because a majority has it")
        }
        D::CountsOldEntry { commits: false } => {
            format!(
                "a majority has an entry of an earlier term, but {who} may not commit it by counting"
            )
        }
        D::ReadsLocally { has_lease: true } => {
            format!("{who} trusts its lease, so it answers the read without asking the others")
        }
        D::ReadsLocally { has_lease: false } => {
            format!("{who} answers the read without checking that it is still the leader")
        }
        D::Preempted(rival) => {
            format!("{rival} has started a higher ballot, so {who} abandons its own")
        }
        D::LowBallot { proposer, accepts: false } => {
            format!("{who} has promised a higher ballot, so it rejects that of {proposer}")
        }
        D::LowBallot { proposer, accepts: true } => {
            format!(
                "{who} accepts the proposal of {proposer}, although it has promised a higher ballot"
            )
        }
        D::Adopts { value, own, acceptor, has_rival } => {
            let value = values.name(value);
            let own =
                own.map(|own| format!(" instead of {}", values.name(own))).unwrap_or_default();
            let proposer = if acceptor == Some(who) { "it".to_owned() } else { who.to_string() };
            let acceptor = acceptor.map_or_else(|| "an acceptor".to_owned(), |it| it.to_string());
            let rank = if has_rival { " in the highest reported ballot" } else { "" };
            format!(
                "{acceptor} has accepted {value}{rank}, so {proposer} must propose {value}{own}"
            )
        }
        D::ProposesOwn { value, ignores: false } => {
            format!(
                "no promise in its quorum carries a value, so {who} is free to propose {}",
                values.name(value)
            )
        }
        D::ProposesOwn { value, ignores: true } => {
            format!(
                "{who} proposes {}, and ignores the accepted value in a promise",
                values.name(value)
            )
        }
        D::LearnsWithoutQuorum(acceptor) => {
            format!("{who} takes the value that {acceptor} reports as chosen, without a quorum")
        }
        D::RecoversLog { last: 0 } => {
            format!("no promise in its quorum reports an entry, so {who} leads with an empty log")
        }
        D::RecoversLog { last } => format!(
            "no promise in its quorum reports anything after entry {last}, so the log of {who} ends there"
        ),
        D::FoundsCluster => {
            format!("{who} does not wait to be added, so it counts only itself as a member")
        }
        D::LeaseExpires => {
            format!("the lease of {who} expires before it is renewed, so it steps down")
        }
        D::SkipsCatchUp => {
            format!("{who} takes over with its own data, without asking the other replicas")
        }
        D::AcknowledgesEarly => {
            format!("{who} acknowledges the write before a majority has confirmed it")
        }
        D::AcceptsStalePrimary { old, theirs, own } => format!(
            "without fencing, {who} accepts the write of {old} from epoch {theirs} over its data from epoch {own}"
        ),
        D::SloppyAnswer { is_write } => format!(
            "{who} stops waiting, and {} with too few replies (a sloppy quorum)",
            if is_write { "acknowledges the write" } else { "answers the read" }
        ),
        D::ReadsUnsettled => format!(
            "{who} returns a value that some of its quorum lack, and does not wait for them to get it"
        ),
        D::PicksNewest { value, other } => {
            let [value, other] = [value, other].map(|it| values.name(it));
            format!(
                "the replies to {who} have {other} and {value}, so it returns {value}, which has the higher version"
            )
        }
        D::KeyLocked(key) => format!("another transaction has locked k{key}, so {who} votes NO"),
        D::ReadWaitsForLock(key) => {
            format!("an undecided transaction has locked k{key}, so the read waits at {who}")
        }
        D::StaysInDoubt(coordinator) => format!(
            "{who} has prepared to commit and has no decision from {coordinator}, so it stays in doubt and keeps its lock"
        ),
        D::DecidesHeuristically(coordinator) => format!(
            "{who} gets no decision from {coordinator}, so it guesses and commits (a heuristic decision)"
        ),
        D::PresumesAbort(participant) => {
            format!("{who} has no record of a commit, so it tells {participant} to abort")
        }
        D::StartsTermination(coordinator) => {
            format!(
                "{who} has no decision from {coordinator} in time, so it starts the termination protocol"
            )
        }
        D::Terminates { commit: true } => {
            format!("{who} knows of a pre-commit, so it commits without the coordinator")
        }
        D::Terminates { commit: false } => {
            format!("no participant that {who} reaches is pre-committed, so it aborts")
        }
        D::ForwardsRequest(primary) => format!(
            "{who} has seen no proposal for a request that it receives, so it forwards the request to {primary}"
        ),
        D::SeesConflictingVote(voter) => format!(
            "{voter} prepares another request than the primary proposed to {who}, so {who} cannot count it"
        ),
        D::Locks => format!("a quorum has voted for the block, so {who} locks on it"),
        D::KeepsLock(proposer) => {
            format!("{who} is locked on another block, so it refuses the proposal of {proposer}")
        }
        D::Retreats { silent, opposed, tally } => retreat(who, silent, opposed, tally),
        D::Attacks(tally) if tally.retreats == 0 => {
            format!("{who} has {}, so it attacks", orders(tally))
        }
        D::Attacks(tally) => {
            format!("{who} has {}, so it attacks with the majority", orders(tally))
        }
        D::AppliesAgain => {
            format!("{who} does not recognise a write that it has applied, so it applies it again")
        }
        D::Delivers { message, .. } => format!("{who} delivers message {message} to a consumer"),
        D::Processes { queue, .. } => format!("{who} finishes a message from {queue}"),
        D::SeesTwoOrders(commander) => {
            format!("{commander} has signed two different orders, so {who} retreats by default")
        }
        D::PhiExceeded(peer) => format!(
            "{who} measures a gap in the heartbeats of {peer} that takes phi over the threshold, so it suspects {peer}"
        ),
        D::DropsRumour(key) => {
            format!("{who} loses interest in the rumour about k{key}, and stops spreading it")
        }
        D::ForgetsDelete { key, had_tombstone: true } => {
            format!("the tombstone of k{key} expires, so {who} forgets that the key was deleted")
        }
        D::ForgetsDelete { key, had_tombstone: false } => {
            format!("{who} deletes k{key} without a tombstone, so it keeps no record of the delete")
        }
        D::CacheExpires => {
            format!("{who} finds that its cache entry has expired, so it must call its dependency")
        }
    }
}

/// Names a decision in a few words, for a chart.
pub(crate) const fn label(kind: DecisionKind) -> &'static str {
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
