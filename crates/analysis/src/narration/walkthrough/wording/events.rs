//! The sentence for each key event of a walkthrough, such as "n2 wins term 3 with 3 votes".
//!
//! `statement` is a table with one entry for each `Fact`, grouped as in that enum.
//!
//! A *walkthrough* is the two to four events that decide the outcome of a fault. `node` is the node
//! or client at which the event occurs.

use faultlab_lab::Session;
use faultlab_lab::assessment::properties;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::text::{decisions, findings};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::failures::durable;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_sim::names::Name;
use faultlab_sim::{Address, EventId, Span};
use faultlab_support::english;

use super::{list, with_verb};
use crate::narration::walkthrough::fact::{Defeat, Harm, Missed, RecoveryKind, Side};
use crate::narration::walkthrough::{Citation, Fact, KeyEvent};

/// The longest sentence that fits beside the headline of a small screen.
const SENTENCE_MAX: usize = 100;

/// Describes an event, without a capital or a full stop.
pub fn sentence(session: &Session, event: &KeyEvent) -> String {
    let statement = statement(session, event);
    if event.fact.is_for_contrast() { format!("meanwhile, {statement}") } else { statement }
}

#[expect(clippy::too_many_lines, reason = "one sentence for each fact")]
fn statement(session: &Session, event: &KeyEvent) -> String {
    use Fact as F;
    let node = event.node;
    // The protocol's own vocabulary, such as "term" or "ballot" for an epoch.
    let terms = &session.scenario().protocol.entry().terminology;
    let value_text = |value: &u64| session.names().value(*value);
    let name = |value: &Name| name_with_noun(session, *value);

    match &event.fact {
        // Requests, and facts of any protocol.
        F::Decision(kind) => decisions::sentence(node, *kind, terms, &ValueNames::of_run(session)),
        F::GivesUp { after } => {
            format!("client {node} gives up on its request after {}", format_rounded(*after))
        }
        F::Retries => format!("{node} gets no response in time, so it sends the request again"),
        F::Served { is_write, is_unharmed, after, without } => format!(
            "{node}'s {} is {} {}{}",
            if *is_write { "write" } else { "read" },
            if *is_unharmed { "still served in" } else { "served after" },
            format_rounded(*after),
            without_clause(without)
        ),
        F::Rejected => format!("{node}'s request is rejected"),
        F::Violates(finding) => violation(session, finding),

        // The effects of each class of fault.
        F::AffectsMessage { sent, from, to, harm } => {
            affected_message(session, *sent, *from, *to, *harm)
        }
        F::WaitsForDisk => format!("{node} has to store a write, and waits for its disk"),
        F::DecidesAnyway { without } => {
            format!("{node} still reaches a decision{}", without_clause(without))
        }
        F::LosesResponse { client } => {
            format!("{node} applies {client}'s write, but its response is lost")
        }
        F::RecognisesDuplicate => {
            format!("{node} recognises the duplicate, and does not apply it again")
        }
        F::DelaysHeartbeat { gap } => {
            format!("{node}'s heartbeat is late: {} after the one before", format_rounded(*gap))
        }
        F::Suspects { member, is_running: true } => {
            format!("{node} times out and suspects {member}, although {member} is running")
        }
        F::Suspects { member, .. } => format!("{node} times out, and suspects {member}"),
        F::TrustsAgain { member } => {
            format!("the peers learn that {member} is alive, which ends this suspicion")
        }
        F::KeepsLeader { leader } => {
            format!("{leader}'s heartbeats arrive, so it stays leader")
        }
        F::AnswersPing => format!("{node} answers a ping, so the monitor calls it healthy"),
        F::RaisesAlarm { member } => format!("the monitor reports {member} as unhealthy"),
        F::LosePower { domain, nodes } if nodes.len() == 1 => {
            format!("a power cut stops all of {domain}, which has only {}", list(nodes))
        }
        F::LosePower { domain, nodes } => {
            format!("one power cut in {domain} stops {} at once", list(nodes))
        }
        F::SharesBug { nodes } if nodes.len() == 1 => {
            format!("a bug in its version crashes {node}")
        }
        F::SharesBug { nodes } => format!("one bug in their version crashes {}", list(nodes)),
        F::RejectsFalseMessage { sender } => {
            format!("{node} checks what {sender} has sent, and does not accept it")
        }
        F::KeepQuorum { running } => {
            format!("{} elsewhere, which is still a quorum", with_verb(running, "run"))
        }
        F::VotesWithoutLog { candidate } => {
            format!("{node} has forgotten its log, so it votes for {candidate}, which is behind")
        }
        F::CannotCommit { client } => {
            format!("{node} accepts {client}'s write, but reaches no quorum to commit it")
        }
        F::HasStaleLeader { old } => {
            let title = findings::leader_title(session);
            format!("{old} and {node} both act as {title}, but only {node} can commit")
        }
        F::FillsQueue => format!("work arrives faster than {node} handles it, and its queue fills"),

        // Recovery after a fault ends.
        F::Returns { how, missed } => return_to_service(session, node, *how, *missed),
        F::HasCaughtUp { missed, source, after } => {
            let object = match missed {
                Missed::Commits { .. } if *source != node => format!("with the log of {source}"),
                Missed::Data => format!("with the data of {source}"),
                _ => "on what it missed".to_owned(),
            };
            let after = format_rounded(Span::millis(1).max(*after));
            format!("within {after}, {node} has caught up {object}")
        }
        F::IsReachable { by: Address::Monitor(_) } => {
            format!("{node} answers the monitor's pings again")
        }
        F::IsReachable { by } => format!("{node} takes part again, and {by} hears from it"),
        F::EndsDoubt { source, commits } => {
            format!(
                "{node} hears from {source}, {}s, and unlocks the key",
                commit_or_abort(*commits)
            )
        }
        F::Responds { client } => format!("{node} completes a write for client {client}"),

        // Failover, quorums and replicated logs.
        F::MissesLeader { leader } => {
            format!("{node} hears no heartbeat from {leader}, so it stands for election")
        }
        F::Elected { loser, epoch, voters, after } => {
            let votes = english::count(voters.len(), "vote");
            let wins = format!("{node} wins {} {epoch} with {votes}", terms.epoch);
            match (loser, after) {
                (None, Some(after)) => {
                    format!("{wins}, {} after the crash", format_rounded(*after))
                }
                _ => defeat_prefix(*loser, terms.epoch) + &wins,
            }
        }
        F::RecoversLog { loser, epoch, promises, last } => format!(
            "{}{node} wins ballot {epoch}: {} report entries up to {last}",
            defeat_prefix(*loser, terms.epoch),
            english::count(*promises, "promise")
        ),
        F::StartsView { epoch } => {
            format!("a quorum asks for a new primary, so {node} starts view {epoch}")
        }
        F::TakesTurn => format!("the turn to lead passes to {node}, which proposes a block"),
        F::Commits { slot } => {
            format!("{node} continues the log, and commits a request as entry {slot}")
        }
        F::LacksQuorum { running, needed } => {
            format!("only {} can vote, but a quorum needs {needed} nodes", list(running))
        }
        F::NoSideHasQuorum { needed } => {
            format!("no side of the partition has the {needed} nodes of a quorum")
        }
        F::LeavesView => format!("{node} sees no decision in time, and asks for the next leader"),
        F::Replicates { slot, value, to } => {
            format!("{node} forms a majority with {}: entry {slot} is {}", list(to), name(value))
        }
        F::CommitsOther { slot, value, peer, peers_value } => format!(
            "as entry {slot}, {peer} commits {}, but {node} {}",
            name(peers_value),
            name(value)
        ),

        // Single-decree Paxos.
        F::Restarts { nodes, chosen, is_wiped } => {
            let disk = if *is_wiped { "with nothing" } else { "from what is" };
            format!(
                "{} was chosen. {} {disk} on disk",
                value_text(chosen),
                with_verb(nodes, "restart")
            )
        }
        F::Chooses { value, before } if value == before => {
            format!("a quorum accepts {}, so the same value is chosen again", value_text(value))
        }
        F::Chooses { value, before } => format!(
            "a quorum accepts {0}, so both {1} and {0} have been chosen",
            value_text(value),
            value_text(before)
        ),

        // Leases.
        F::FreesLease { holder } => {
            format!("no renewal reaches the lock service, so {holder}'s lease expires")
        }
        F::GetsLease { epoch } => {
            format!("{node} gets the lease, with epoch {epoch} as its fencing token")
        }
        F::Fences { sender, epoch } => {
            format!("{sender}'s late write has the old token {epoch}, so {node} rejects it")
        }
        F::AsksForLease { lock } => {
            format!("{node} asks for the lease, but the lock service {lock} is down")
        }

        // The quorum store.
        F::Writes { value, down } => {
            format!(
                "{node} sends value {} to all, but cannot reach {}",
                value_text(value),
                list(down)
            )
        }
        F::Stores { value, replicas } => format!(
            "{} {}: a quorum, so the write succeeds",
            with_verb(replicas, "store"),
            value_text(value)
        ),
        F::Reads { value, replicas } => {
            format!("a read hears from {}, and so finds {}", list(replicas), value_text(value))
        }
        F::StampsEarlier { value, older } => format!(
            "the new value {} gets a lower timestamp than the old {}",
            value_text(value),
            value_text(older)
        ),
        F::Discards { value } => {
            format!("the higher timestamp wins: {} is acknowledged, not stored", value_text(value))
        }
        F::ReadsOlder { value, older } => format!(
            "a later read returns the old {}: the write of {} is lost",
            value_text(older),
            value_text(value)
        ),

        // Byzantine agreement.
        F::Equivocates { vote, sides } => equivocation(session, node, *vote, sides),
        F::SeesOtherVote { expected, peer, peers_value } => format!(
            "{node} cannot count {peer}'s vote: it is for {}, not {}",
            name(peers_value),
            name(expected)
        ),
        F::CountsQuorum { vote, value, voters } => format!(
            "{node} decides {}, with {}s from {}",
            name(value),
            vote.to_lowercase(),
            list(voters)
        ),
        F::Certifies { value, voters, rival } => {
            let value = session.names().text(*value);
            let rival = session.names().text(*rival);
            format!(
                "{} certify {value}, and {rival} has too few",
                english::count(voters.len(), "vote")
            )
        }
        F::Decides { value, nodes } => {
            format!("{} the certified {}", with_verb(nodes, "decide"), name(value))
        }
        F::Proves { culprits } => {
            format!("{node} obtains conflicting signatures: proof against {}", list(culprits))
        }
        F::CatchesUp => format!("{node} learns of that quorum, and decides the same"),
        F::Orders { order } => {
            format!("the commander {node} orders {}, and the others relay that", name(order))
        }
        F::CountsOrders { attack, retreat } => {
            let action = if attack > retreat { "attacks" } else { "retreats" };
            format!("{node} counts {attack} for attack and {retreat} for retreat, so it {action}")
        }

        // Atomic commit.
        F::DecidesWithout { commits, crashed } => format!(
            "{node} decides to {}, but {crashed} crashes before it hears that",
            commit_or_abort(*commits)
        ),
        F::FindsVote => format!("{node} restarts, finds its yes on disk, and asks for the outcome"),
        F::LearnsOutcome { commits } => {
            format!("{node} learns the decision, and {}s too", commit_or_abort(*commits))
        }
        F::AllVoteYes { coordinator } => {
            format!("all participants vote yes, but the coordinator {coordinator} crashes")
        }
        F::AsksPeers => format!("{node} gets no decision in time, so it asks the others"),
        F::AllInDoubt { coordinator } => {
            format!("all are in doubt: none can tell whether {coordinator} has committed")
        }
        F::KeepLocks { nodes, after } => format!(
            "after {}, {} in doubt, with the key locked",
            format_rounded(*after),
            with_verb(nodes, "remain")
        ),
        F::Terminates { commits: true } => {
            format!("{node} finds a PreCommit, so it decides to commit")
        }
        F::Terminates { commits: false } => {
            format!("none of them has a PreCommit, so {node} takes it as safe to abort")
        }
        F::Unlock { nodes, commits } => {
            format!("{}, which unlocks the key", with_verb(nodes, commit_or_abort(*commits)))
        }
        F::LosesPreCommits => format!("all vote yes, but every PreCommit from {node} is lost"),
        F::CommitsWithoutAcks => format!("{node} takes the missing acks for crashes, and commits"),

        // Gossip.
        F::StartsRumour { key } => {
            format!("{node} takes a write to k{key}, and starts telling random peers")
        }
        F::WastesRumour { to } => {
            format!("{node} wastes a rumour on the crashed {to}, but more will follow")
        }
        F::ReachesAll { nodes, is_replaced } => {
            format!(
                "all {nodes} running nodes have the update{}",
                if *is_replaced { ", or a newer one" } else { "" }
            )
        }
        F::Forges { key, to } => {
            format!("{node} forges a newer version of k{key}, and sends it to {to}")
        }
        F::PassesForgery { to } => {
            format!("{node} cannot tell that it is forged, and passes it on to {to}")
        }
        F::ForgeryReaches { nodes } => format!("{nodes} nodes now hold a forged value"),
        F::StoresCorrupt { key, from } => {
            format!("{node} gets a corrupt value of k{key} from {from}, and stores it")
        }
        F::PassesCorrupt { to } => {
            format!("{node} cannot tell that it is corrupt, and passes it on to {to}")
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

        // Failure detectors.
        F::GetsNoAck { member, helpers: 0 } => {
            format!("{node} gets no ack from {member}, so it suspects {member}")
        }
        F::GetsNoAck { member, helpers } => format!(
            "{node} gets no ack, even through {}, so it suspects {member}",
            english::count(*helpers, "helper")
        ),
        F::SuspicionSpreads { member, nodes } => {
            format!("pings and acks spread the news: {nodes} members suspect {member}")
        }
        F::Refutes { incarnation } => {
            format!("{node} resumes, and refutes it by raising its incarnation to {incarnation}")
        }
        F::Cleared { member } => {
            format!("the higher incarnation wins, so no member suspects {member} now")
        }
        F::Evicts { member, after } => format!(
            "with no refutation in {}, {node} declares the paused {member} dead",
            format_rounded(*after)
        ),
        F::MissesHeartbeat { member } => {
            format!("{member}'s heartbeat is overdue, but phi is too low to suspect it")
        }
        F::PhiExceeded { member, after } => format!(
            "phi passes the threshold {} after the crash: {node} suspects {member}",
            format_rounded(*after)
        ),
        F::AllSuspect { member, nodes: 2 } => {
            format!("both running peers suspect {member}, each by its own phi")
        }
        F::AllSuspect { member, nodes } => {
            format!("all {nodes} running peers suspect {member}, each by its own phi")
        }
        F::DropsRequest { client } => format!("{node} drops a request from client {client}"),
        F::HearsHeartbeat { member } => {
            format!("{member}'s heartbeat arrives, so its phi stays low")
        }
        F::GivesUpUnnoticed { member } => {
            format!("client {node} gives up on a request, yet no peer suspects {member}")
        }

        // Facts that only a comparison of two runs shows.
        F::DecidesOther { value, peer, peers_value } => {
            format!("{peer} decides {}, but {node} decides {}", name(peers_value), name(value))
        }
        F::Agree { nodes, byzantine } => {
            format!("{byzantine} lies, but only one value is decided, by {}", list(nodes))
        }
        F::DecideNeither { byzantine } => {
            format!("{byzantine} has proposed two values, and neither is decided")
        }
        F::ReadsNew { value } => {
            format!("a later read returns the new {}: the write is kept", value_text(value))
        }
        F::StaysLeader { leader } => {
            format!("{leader} is still the {}", findings::leader_title(session))
        }
        F::IsNotEvicted { member } => format!("no member has declared {member} dead"),
    }
}

/// Describes a violation. For a stale read or a lost write, says what a client had been told.
fn violation(session: &Session, finding: &Finding) -> String {
    if properties::is_bad_read(finding) || properties::is(finding, &[&durable::KIND]) {
        let mut values = ValueNames::of_run(session);
        if let Some(Citation::LostWrite { write, .. }) = Citation::of(session, finding)
            && let Some(value) = write.value
        {
            values.add_write(write.request, value);
        }
        let statement = findings::failure_text(session, finding, &values).statement;
        if statement.len() <= SENTENCE_MAX {
            return statement;
        }
    }
    findings::unsaved_outcome(session, finding)
        .unwrap_or_else(|| findings::headline(&session.evidence(finding)))
}

/// Describes an equivocation: "n1 proposes write 5 to n2, but write 6 to n3".
fn equivocation(
    session: &Session,
    node: Address,
    vote: Option<&str>,
    [first, second]: &[Side; 2],
) -> String {
    let is_order =
        matches!(first.value, Name::Attack(_)) || matches!(second.value, Name::Attack(_));
    // A vote's name serves as the verb, as in "n1 prepares". A general sends, and a leader
    // proposes.
    let verb = vote.unwrap_or(if is_order { "send" } else { "propose" }).to_lowercase();
    format!(
        "{node} {verb}s {} to {}, but {} to {}",
        name_with_noun(session, first.value),
        list(&first.receivers),
        name_with_noun(session, second.value),
        list(&second.receivers)
    )
}

/// Names a value with its noun, as in "write 5". A bare `5` would read as a count.
fn name_with_noun(session: &Session, name: Name) -> String {
    match name {
        Name::Value(value) => format!("write {}", session.names().value(value)),
        Name::Block { .. } => format!("block {}", session.names().text(name)),
        _ => session.names().text(name),
    }
}

const fn commit_or_abort(commits: bool) -> &'static str {
    if commits { "commit" } else { "abort" }
}

fn without_clause(nodes: &[Address]) -> String {
    if nodes.is_empty() { String::new() } else { format!(", without {}", list(nodes)) }
}

/// Says why the first candidate lost, as the start of the sentence about the winner.
fn defeat_prefix(loser: Option<(Address, Defeat)>, epoch: &str) -> String {
    match loser {
        None => String::new(),
        Some((node, Defeat::LogBehind)) => format!("{node} loses, as its log is behind. "),
        Some((node, Defeat::SplitVote)) => format!("{node} loses, as the votes split. "),
        Some((node, Defeat::Outbid)) => format!("{node} loses to a higher {epoch}. "),
        Some((node, Defeat::TooFewVotes)) => format!("{node} gets too few votes in time. "),
    }
}

/// Says what a fault has done to the message that was sent in the record `sent`.
fn affected_message(
    session: &Session,
    sent: EventId,
    from: Address,
    to: Address,
    harm: Harm,
) -> String {
    let name = match session.message_name(sent).map(|label| label.full) {
        _ if !from.is_node() => "request".to_owned(),
        _ if !to.is_node() => "response".to_owned(),
        // The name may be the very thing that has been altered.
        _ if harm == Harm::Altered => "message".to_owned(),
        Some(name) if name.contains(' ') => format!("\"{name}\""),
        Some(name) => name,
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

/// Says how a node returns when its fault ends, and what it has missed.
fn return_to_service(
    session: &Session,
    node: Address,
    how: RecoveryKind,
    missed: Missed,
) -> String {
    let returns = match how {
        RecoveryKind::Restart => "restarts",
        RecoveryKind::EmptyDisk => "restarts with an empty disk",
        RecoveryKind::Resumption => "resumes",
        RecoveryKind::Reconnection => "is reconnected",
        RecoveryKind::Repair => "is repaired",
    };
    let lacks = if how == RecoveryKind::EmptyDisk { "and lacks" } else { "but has missed" };
    let backlog = match missed {
        // For a blockchain the screen shows block heights, which differ from the commit numbers.
        Missed::Commits { .. } if session.facts().leadership == Leadership::Rotating => {
            format!("{lacks} the latest blocks")
        }
        Missed::Commits { first, last } if first == last => format!("{lacks} commit {last}"),
        Missed::Commits { first, last } => format!("{lacks} commits {first} to {last}"),
        Missed::Keys | Missed::Data if how == RecoveryKind::EmptyDisk => {
            "and has no data".to_owned()
        }
        Missed::Keys | Missed::Data => format!("{lacks} some writes"),
        Missed::Outcome(participant) if participant == node => {
            "still in doubt about a transaction".to_owned()
        }
        Missed::Outcome(participant) => {
            format!("while {participant} is in doubt about a transaction")
        }
        Missed::SuspectedBy(peers) => {
            format!("but is still suspected by {}", english::count(peers, "peer"))
        }
        Missed::Unknown => return format!("{node} {returns}"),
    };
    format!("{node} {returns}, {backlog}")
}
