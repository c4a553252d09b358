//! The sentences of a walkthrough: its key events and its verdict.

use super::{Fact, KeyEvent, Outcome, Verdict};
use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::lab::text::{decisions, fault_descriptions};
use crate::oracles::display_names::for_property;
use crate::oracles::finding::{format_count, format_rounded};
use crate::sim::Address;
use crate::sim::names::Name;

const NAMES_MAX: usize = 4;

fn list(nodes: &[Address]) -> String {
    fault_descriptions::names(nodes, NAMES_MAX)
}

/// Joins nodes and a regular verb: `n1 decides`, `n1 and n2 decide`.
fn doing(nodes: &[Address], verb: &str) -> String {
    format!("{} {verb}{}", list(nodes), if nodes.len() == 1 { "s" } else { "" })
}

const fn ending(commits: bool) -> &'static str {
    if commits { "commit" } else { "abort" }
}

/// Words an event, without a capital or a full stop.
#[expect(clippy::too_many_lines, reason = "one sentence for each fact")]
pub(crate) fn sentence(session: &Session, event: &KeyEvent) -> String {
    use Fact as F;
    let (who, terms) = (event.who, &session.scenario().protocol.entry().words);
    let written = |value: &u64| session.names().value(*value);
    // A bare name such as `5` would read as a count.
    let name = |name: &Name| match name {
        Name::Value(value) => format!("write {}", written(value)),
        Name::Block { .. } => format!("block {}", session.names().text(*name)),
        _ => session.names().text(*name),
    };
    let rival = |is_rival: &bool| if *is_rival { "its rival " } else { "" };
    match &event.fact {
        F::Decision(kind) => decisions::sentence(who, *kind, terms, &ValueNames::of_run(session)),
        F::GivesUp { after } => {
            format!("client {who} gives up on its request after {}", format_rounded(*after))
        }

        F::MissesLeader { leader } => {
            format!("{who} hears no heartbeat from {leader}, so it stands for election")
        }
        F::Elected { is_rival, epoch, voters, after } => format!(
            "{}{who} wins {} {epoch} with {}, {} after the crash",
            rival(is_rival),
            terms.epoch,
            format_count(voters.len(), "vote"),
            format_rounded(*after)
        ),
        F::RecoversLog { is_rival, epoch, promises, last } => format!(
            "{}{who} wins ballot {epoch}: {} report entries up to {last}",
            rival(is_rival),
            format_count(*promises, "promise")
        ),
        F::Commits { slot } => {
            format!("{who} continues the log, and commits a request as entry {slot}")
        }
        F::LacksQuorum { running, needed } => {
            format!("only {} can vote, but a quorum needs {needed} nodes", list(running))
        }
        F::LeavesView => format!("{who} sees no decision in time, and asks for the next leader"),
        F::Replicates { slot, value, to } => {
            format!("{who} forms a majority with {}: entry {slot} is {}", list(to), name(value))
        }
        F::CommitsOther { slot, value, peer, peers_value } => format!(
            "as entry {slot}, {peer} commits {}, but {who} {}",
            name(peers_value),
            name(value)
        ),

        F::Restarts { nodes, chosen, is_wiped } => {
            let disk = if *is_wiped { "with nothing" } else { "from what is" };
            format!("{} was chosen. {} {disk} on disk", written(chosen), doing(nodes, "restart"))
        }
        F::Chooses { value, before } if value == before => {
            format!("a quorum accepts {}, so the same value is chosen again", written(value))
        }
        F::Chooses { value, before } => format!(
            "a quorum accepts {0}, so both {1} and {0} have been chosen",
            written(value),
            written(before)
        ),

        F::FreesLease { holder } => {
            format!("no renewal reaches the lock service, so {holder}'s lease expires")
        }
        F::GetsLease { epoch } => {
            format!("{who} gets the lease, with epoch {epoch} as its fencing token")
        }
        F::Fences { sender, epoch } => {
            format!("{sender}'s late write has the old token {epoch}, so {who} rejects it")
        }
        F::AsksForLease { lock } => {
            format!("{who} asks for the lease, but the lock service {lock} is down")
        }

        F::Writes { value, down } => {
            format!("{who} sends value {} to all, but cannot reach {}", written(value), list(down))
        }
        F::Stores { value, replicas } => format!(
            "{} {}: a quorum, so the write succeeds",
            doing(replicas, "store"),
            written(value)
        ),
        F::Reads { value, replicas } => {
            format!("a read hears from {}, and so finds {}", list(replicas), written(value))
        }
        F::StampsEarlier { value, older } => format!(
            "the new value {} gets a lower timestamp than the old {}",
            written(value),
            written(older)
        ),
        F::Discards { value } => {
            format!("the higher timestamp wins: {} is acknowledged, not stored", written(value))
        }
        F::ReadsOlder { value, older } => format!(
            "a later read returns the old {}: the write of {} is lost",
            written(older),
            written(value)
        ),

        F::Equivocates { vote, sides: [(one, these), (other, those)] } => {
            let is_order = [one, other].iter().any(|it| matches!(it, Name::Attack(_)));
            let verb = vote.unwrap_or(if is_order { "send" } else { "propose" }).to_lowercase();
            format!(
                "{who} {verb}s {} to {}, but {} to {}",
                name(one),
                list(these),
                name(other),
                list(those)
            )
        }
        F::SeesOtherVote { own, peer, peers_value } => format!(
            "{who} cannot count {peer}'s vote: it is for {}, not {}",
            name(peers_value),
            name(own)
        ),
        F::CountsQuorum { vote, value, voters } => format!(
            "{who} decides {}, with {}s from {}",
            name(value),
            vote.to_lowercase(),
            list(voters)
        ),
        F::Certifies { value, voters, rival } => {
            let [value, rival] = [value, rival].map(|it| session.names().text(*it));
            format!(
                "{} certify {value}, and {rival} has too few",
                format_count(voters.len(), "vote")
            )
        }
        F::Decides { value, nodes } => {
            format!("{} the certified {}", doing(nodes, "decide"), name(value))
        }
        F::Proves { culprits } => {
            format!("{who} obtains conflicting signatures: proof against {}", list(culprits))
        }
        F::CatchesUp => format!("{who} learns of that quorum, and decides the same"),
        F::Orders { order } => {
            format!("the commander {who} orders {}, and the others relay that", name(order))
        }
        F::CountsOrders { attack, retreat } => {
            let deed = if attack > retreat { "attacks" } else { "retreats" };
            format!("{who} counts {attack} for attack and {retreat} for retreat, so it {deed}")
        }

        F::DecidesWithout { commits, crashed } => format!(
            "{who} decides to {}, but {crashed} crashes before it hears that",
            ending(*commits)
        ),
        F::FindsVote => format!("{who} restarts, finds its yes on disk, and asks for the outcome"),
        F::LearnsOutcome { commits } => {
            format!("{who} learns the decision, and {}s too", ending(*commits))
        }
        F::AllVoteYes { coordinator } => {
            format!("all participants vote yes, but the coordinator {coordinator} crashes")
        }
        F::AsksPeers => format!("{who} gets no decision in time, so it asks the others"),
        F::AllInDoubt { coordinator } => {
            format!("all are in doubt: none can tell whether {coordinator} has committed")
        }
        F::KeepLocks { nodes, after } => format!(
            "after {}, {} in doubt, with the key locked",
            format_rounded(*after),
            doing(nodes, "remain")
        ),
        F::Terminates { commits: true } => {
            format!("{who} finds a PreCommit, so it decides to commit")
        }
        F::Terminates { commits: false } => {
            format!("none of them has a PreCommit, so {who} takes it as safe to abort")
        }
        F::Unlock { nodes, commits } => {
            format!("{}, which unlocks the key", doing(nodes, ending(*commits)))
        }
        F::LosesPreCommits => format!("all vote yes, but every PreCommit from {who} is lost"),
        F::CommitsWithoutAcks => format!("{who} takes the missing acks for crashes, and commits"),

        F::StartsRumour { key } => {
            format!("{who} takes a write to k{key}, and starts telling random peers")
        }
        F::WastesRumour { to } => {
            format!("{who} wastes a rumour on the crashed {to}, but more will follow")
        }
        F::ReachesAll { nodes, is_replaced } => {
            format!(
                "all {nodes} running nodes have the update{}",
                if *is_replaced { ", or a newer one" } else { "" }
            )
        }
        F::Forges { key, to } => {
            format!("{who} forges a newer version of k{key}, and sends it to {to}")
        }
        F::PassesForgery { to } => {
            format!("{who} cannot tell that it is forged, and passes it on to {to}")
        }
        F::ForgeryReaches { nodes } => format!("the forged value has reached {nodes} nodes"),

        F::GetsNoAck { member, helpers: 0 } => {
            format!("{who} gets no ack from {member}, so it suspects {member}")
        }
        F::GetsNoAck { member, helpers } => format!(
            "{who} gets no ack, even through {}, so it suspects {member}",
            format_count(*helpers, "helper")
        ),
        F::SuspicionSpreads { member, nodes } => {
            format!("pings and acks spread the news: {nodes} members suspect {member}")
        }
        F::Refutes { incarnation } => {
            format!("{who} resumes, and refutes it by raising its incarnation to {incarnation}")
        }
        F::Cleared { member } => {
            format!("the higher incarnation wins, so no member suspects {member} now")
        }
        F::Evicts { member, after } => format!(
            "with no refutation in {}, {who} declares the paused {member} dead",
            format_rounded(*after)
        ),
        F::MissesHeartbeat { member } => {
            format!("{member}'s heartbeat is overdue, but phi is too low to suspect it")
        }
        F::PhiExceeded { member, after } => format!(
            "after {}, phi passes the threshold, and {who} suspects {member}",
            format_rounded(*after)
        ),
        F::AllSuspect { member, nodes } => {
            format!("all {nodes} running peers suspect {member}, each by its own phi")
        }
        F::DropsRequest { client } => format!("{who} drops a request from client {client}"),
        F::HearsHeartbeat { member } => {
            format!("{member}'s heartbeat still arrives, so its phi stays low")
        }
        F::GivesUpUnnoticed { member } => {
            format!("client {who} gives up on a request, yet no peer suspects {member}")
        }
    }
}

/// Words a verdict, without a capital or a full stop.
pub(crate) fn verdict(verdict: Verdict<'_>) -> String {
    // The papers' labels, such as `(AC1)`, are not introduced here.
    let title = for_property(verdict.guarantee).guarantee;
    let guarantee = title.split(" (").next().unwrap_or(title);
    let guarantee = if guarantee.starts_with("no ") {
        format!("\"{guarantee}\"")
    } else {
        guarantee.to_owned()
    };
    match verdict.outcome {
        Outcome::Tolerated => format!("tolerated: {guarantee} holds"),
        Outcome::Delayed => format!("tolerated, with delays: {guarantee} holds"),
        Outcome::Recovered => format!("recovered, and safe: {guarantee} holds"),
        Outcome::Degraded => format!("degraded, but safe: {guarantee} holds"),
        Outcome::Stopped => format!("stopped, but safe: {guarantee} holds"),
        Outcome::Blocked => format!("stopped, but safe: {guarantee} holds, and keys stay locked"),
        Outcome::Unblocked => {
            format!("safe, and keys are unlocked: {guarantee} holds. New writes wait")
        }
        Outcome::Detected => format!("detected: {guarantee} holds"),
        Outcome::Undetected { is_monitored: false } => {
            format!("undetected outage: {guarantee} covers only crashes")
        }
        Outcome::Undetected { is_monitored: true } => {
            "detected by the monitor, not by phi. Requests still fail".to_owned()
        }
        Outcome::Unsafe(_) => format!("unsafe: {guarantee} is violated"),
    }
}
