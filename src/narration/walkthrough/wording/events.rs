//! The sentence for each key event.

use super::{doing, list};
use crate::english;
use crate::lab::Session;
use crate::lab::assessment::{Leadership, properties};
use crate::lab::text::values::ValueNames;
use crate::lab::text::{decisions, findings};
use crate::narration::walkthrough::fact::{Comeback, Defeat, Harm, Missed};
use crate::narration::walkthrough::{Citation, Fact, KeyEvent};
use crate::oracles::Finding;
use crate::oracles::failures::durable;
use crate::oracles::finding::format_rounded;
use crate::sim::names::Name;
use crate::sim::{Address, EventId, Span};

const fn ending(commits: bool) -> &'static str {
    if commits { "commit" } else { "abort" }
}

/// The longest sentence that fits beside the headline of a small screen.
const SENTENCE_MAX: usize = 100;

/// Words a violation. The point of a stale read or a lost write is what a client had been told.
fn violation(session: &Session, finding: &Finding) -> String {
    if properties::is_bad_read(finding) || properties::is(finding, &[&durable::KIND]) {
        let mut values = ValueNames::of_run(session);
        if let Some(Citation::LostWrite { write, .. }) = Citation::of(session, finding)
            && let Some(value) = write.value
        {
            values.add_write(write.request, value);
        }
        let statement = findings::said(session, finding, &values).statement;
        if statement.len() <= SENTENCE_MAX {
            return statement;
        }
    }
    findings::headline(&session.evidence(finding))
}

/// Words an event, without a capital or a full stop.
pub(crate) fn sentence(session: &Session, event: &KeyEvent) -> String {
    let statement = statement(session, event);
    if event.fact.is_aside() { format!("meanwhile, {statement}") } else { statement }
}

#[expect(clippy::too_many_lines, reason = "one sentence for each fact")]
fn statement(session: &Session, event: &KeyEvent) -> String {
    use Fact as F;
    let (who, terms) = (event.who, &session.scenario().protocol.entry().words);
    let written = |value: &u64| session.names().value(*value);
    // A bare name such as `5` would read as a count.
    let name = |name: &Name| match name {
        Name::Value(value) => format!("write {}", written(value)),
        Name::Block { .. } => format!("block {}", session.names().text(*name)),
        _ => session.names().text(*name),
    };
    match &event.fact {
        F::Decision(kind) => decisions::sentence(who, *kind, terms, &ValueNames::of_run(session)),
        F::GivesUp { after } => {
            format!("client {who} gives up on its request after {}", format_rounded(*after))
        }
        F::Retries => format!("{who} gets no response in time, so it sends the request again"),
        F::Served { is_write, is_unharmed, after, without } => format!(
            "{who}'s {} is {} {}{}",
            if *is_write { "write" } else { "read" },
            if *is_unharmed { "still served in" } else { "served after" },
            format_rounded(*after),
            lacking(without)
        ),
        F::Rejected => format!("{who}'s request is rejected"),
        F::Violates(finding) => violation(session, finding),

        F::Hit { sent, from, to, harm } => hit(session, *sent, [*from, *to], *harm),
        F::WaitsForDisk => format!("{who} has to store a write, and waits for its disk"),
        F::DecidesAnyway { without } => {
            format!("{who} still reaches a decision{}", lacking(without))
        }
        F::LosesResponse { client } => {
            format!("{who} applies {client}'s write, but its response is lost")
        }
        F::RecognisesDuplicate => {
            format!("{who} recognises the duplicate, and does not apply it again")
        }
        F::DelaysHeartbeat { gap } => {
            format!("{who}'s heartbeat is late: {} after the one before", format_rounded(*gap))
        }
        F::Suspects { member, is_running: true } => {
            format!("{who} times out and suspects {member}, although {member} is running")
        }
        F::Suspects { member, .. } => format!("{who} times out, and suspects {member}"),
        F::TrustsAgain { member } => {
            format!("the peers learn that {member} is alive, which ends this suspicion")
        }
        F::KeepsLeader { leader } => {
            format!("{leader}'s heartbeats arrive, so it stays leader")
        }
        F::AnswersPing => format!("{who} answers a ping, so the monitor calls it healthy"),
        F::RaisesAlarm { member } => format!("the monitor reports {member} as unhealthy"),
        F::LosePower { domain, nodes } if nodes.len() == 1 => {
            format!("a power cut stops all of {domain}, which has only {}", list(nodes))
        }
        F::LosePower { domain, nodes } => {
            format!("one power cut in {domain} stops {} at once", list(nodes))
        }
        F::SharesBug { nodes } if nodes.len() == 1 => format!("a bug in its version crashes {who}"),
        F::SharesBug { nodes } => format!("one bug in their version crashes {}", list(nodes)),
        F::SeesThrough { sender } => {
            format!("{who} checks what {sender} has sent, and does not accept it")
        }
        F::KeepQuorum { running } => {
            format!("{} elsewhere, which is still a quorum", doing(running, "run"))
        }
        F::VotesWithoutLog { candidate } => {
            format!("{who} has forgotten its log, so it votes for {candidate}, which is behind")
        }
        F::CannotCommit { client } => {
            format!("{who} accepts {client}'s write, but reaches no quorum to commit it")
        }
        F::LeadsBeside { old } => {
            let title = findings::leader_title(session);
            format!("{old} and {who} both act as {title}, but only {who} can commit")
        }
        F::FillsQueue => format!("work arrives faster than {who} handles it, and its queue fills"),

        F::ComesBack { how, missed } => comeback(session, who, *how, *missed),
        F::MakesUp { missed, source, after } => {
            let what = match missed {
                Missed::Commits { .. } if *source != who => format!("with the log of {source}"),
                Missed::Data => format!("with the data of {source}"),
                _ => "on what it missed".to_owned(),
            };
            let after = format_rounded(Span::millis(1).max(*after));
            format!("within {after}, {who} has caught up {what}")
        }
        F::IsHeard { by: Address::Monitor(_) } => {
            format!("{who} answers the monitor's pings again")
        }
        F::IsHeard { by } => format!("{who} takes part again, and {by} hears from it"),
        F::EndsDoubt { source, commits } => {
            format!("{who} hears from {source}, {}s, and unlocks the key", ending(*commits))
        }
        F::Responds { client } => format!("{who} completes a write for client {client}"),

        F::MissesLeader { leader } => {
            format!("{who} hears no heartbeat from {leader}, so it stands for election")
        }
        F::Elected { loser, epoch, voters, after } => {
            let votes = english::count(voters.len(), "vote");
            let wins = format!("{who} wins {} {epoch} with {votes}", terms.epoch);
            match (loser, after) {
                (None, Some(after)) => {
                    format!("{wins}, {} after the crash", format_rounded(*after))
                }
                _ => defeat(*loser, terms.epoch) + &wins,
            }
        }
        F::RecoversLog { loser, epoch, promises, last } => format!(
            "{}{who} wins ballot {epoch}: {} report entries up to {last}",
            defeat(*loser, terms.epoch),
            english::count(*promises, "promise")
        ),
        F::StartsView { epoch } => {
            format!("a quorum asks for a new primary, so {who} starts view {epoch}")
        }
        F::TakesTurn => format!("the turn to lead passes to {who}, which proposes a block"),
        F::Commits { slot } => {
            format!("{who} continues the log, and commits a request as entry {slot}")
        }
        F::LacksQuorum { running, needed } => {
            format!("only {} can vote, but a quorum needs {needed} nodes", list(running))
        }
        F::NoSideHasQuorum { needed } => {
            format!("no side of the partition has the {needed} nodes of a quorum")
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
                english::count(voters.len(), "vote")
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
        F::ForgeryReaches { nodes } => format!("{nodes} nodes now hold a forged value"),
        F::StoresCorrupt { key, from } => {
            format!("{who} gets a corrupt value of k{key} from {from}, and stores it")
        }
        F::PassesCorrupt { to } => {
            format!("{who} cannot tell that it is corrupt, and passes it on to {to}")
        }
        F::CorruptionPeaks { nodes, is_one_value } => {
            let all = usize::from(session.scenario().nodes);
            let spreads = if *is_one_value {
                "that one corrupt value spreads"
            } else {
                "more bits flip, and corrupt values spread"
            };
            if *nodes == all {
                format!("{spreads} to all {all} nodes")
            } else {
                format!("{spreads} to {nodes} of the {all} nodes at the peak")
            }
        }

        F::GetsNoAck { member, helpers: 0 } => {
            format!("{who} gets no ack from {member}, so it suspects {member}")
        }
        F::GetsNoAck { member, helpers } => format!(
            "{who} gets no ack, even through {}, so it suspects {member}",
            english::count(*helpers, "helper")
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
            "phi passes the threshold {} after the crash: {who} suspects {member}",
            format_rounded(*after)
        ),
        F::AllSuspect { member, nodes: 2 } => {
            format!("both running peers suspect {member}, each by its own phi")
        }
        F::AllSuspect { member, nodes } => {
            format!("all {nodes} running peers suspect {member}, each by its own phi")
        }
        F::DropsRequest { client } => format!("{who} drops a request from client {client}"),
        F::HearsHeartbeat { member } => {
            format!("{member}'s heartbeat arrives, so its phi stays low")
        }
        F::GivesUpUnnoticed { member } => {
            format!("client {who} gives up on a request, yet no peer suspects {member}")
        }

        F::DecidesOther { value, peer, peers_value } => {
            format!("{peer} decides {}, but {who} decides {}", name(peers_value), name(value))
        }
        F::Agree { nodes, liar } => {
            format!("{liar} lies, but only one value is decided, by {}", list(nodes))
        }
        F::DecideNeither { liar } => {
            format!("{liar} has proposed two values, and neither is decided")
        }
        F::ReadsNew { value } => {
            format!("a later read returns the new {}: the write is kept", written(value))
        }
        F::StaysLeader { leader } => {
            format!("{leader} is still the {}", findings::leader_title(session))
        }
        F::IsSpared { member } => format!("no member has declared {member} dead"),
    }
}

fn lacking(nodes: &[Address]) -> String {
    if nodes.is_empty() { String::new() } else { format!(", without {}", list(nodes)) }
}

/// Words why the first candidate lost, as the start of the sentence about the winner.
fn defeat(loser: Option<(Address, Defeat)>, epoch: &str) -> String {
    match loser {
        None => String::new(),
        Some((node, Defeat::LogBehind)) => format!("{node} loses, as its log is behind. "),
        Some((node, Defeat::SplitVote)) => format!("{node} loses, as the votes split. "),
        Some((node, Defeat::Outbid)) => format!("{node} loses to a higher {epoch}. "),
        Some((node, Defeat::TooFewVotes)) => format!("{node} gets too few votes in time. "),
    }
}

fn hit(session: &Session, sent: EventId, [from, to]: [Address; 2], harm: Harm) -> String {
    let name = match session.message_name(sent) {
        _ if !from.is_node() => "request".to_owned(),
        _ if !to.is_node() => "response".to_owned(),
        // The name may be the very thing that has been altered.
        _ if harm == Harm::Altered => "message".to_owned(),
        Some([name, _]) if name.contains(' ') => format!("\"{name}\""),
        Some([name, _]) => name,
        None => "message".to_owned(),
    };
    match harm {
        Harm::Dropped => format!("{from}'s {name} to {to} is lost"),
        Harm::Partitioned => format!("{from}'s {name} cannot cross the partition to {to}"),
        Harm::ReceiverDown => format!("{from}'s {name} is lost, because {to} is down"),
        Harm::ReceiverPaused => format!("{from}'s {name} has to wait, because {to} is paused"),
        Harm::Late(took) => {
            format!("{to} handles {from}'s {name} late, after {}", format_rounded(took))
        }
        Harm::Altered => format!("{from}'s {name} to {to} has false content"),
        Harm::Contradicts { other, sent: earlier } => {
            match (session.carried_name(earlier), session.carried_name(sent)) {
                (Some(first), Some(second)) if first != second => {
                    format!(
                        "for one decision, {from} sends {first} to {other}, but {second} to {to}"
                    )
                }
                _ => format!("{from}'s {name} to {to} contradicts what it has told {other}"),
            }
        }
    }
}

fn comeback(session: &Session, who: Address, how: Comeback, missed: Missed) -> String {
    let returns = match how {
        Comeback::Restart => "restarts",
        Comeback::EmptyDisk => "restarts with an empty disk",
        Comeback::Resumption => "resumes",
        Comeback::Reconnection => "is reconnected",
        Comeback::Repair => "is repaired",
    };
    let lacks = if how == Comeback::EmptyDisk { "and lacks" } else { "but has missed" };
    let arrears = match missed {
        // A chain's cards count blocks, whose heights are not the numbers of its commits.
        Missed::Commits { .. } if session.facts().leadership == Leadership::Rotating => {
            format!("{lacks} the latest blocks")
        }
        Missed::Commits { first, last } if first == last => format!("{lacks} commit {last}"),
        Missed::Commits { first, last } => format!("{lacks} commits {first} to {last}"),
        Missed::Keys | Missed::Data if how == Comeback::EmptyDisk => "and has no data".to_owned(),
        Missed::Keys | Missed::Data => format!("{lacks} some writes"),
        Missed::Outcome(node) if node == who => "still in doubt about a transaction".to_owned(),
        Missed::Outcome(node) => format!("while {node} is in doubt about a transaction"),
        Missed::Trust(peers) => {
            format!("but is still suspected by {}", english::count(peers, "peer"))
        }
        Missed::Unknown => return format!("{who} {returns}"),
    };
    format!("{who} {returns}, {arrears}")
}
