//! The wordings that depend on more of a finding's evidence than the table's placeholders.

use super::{BadRead, Context, Flaw, Said};
use crate::english;
use crate::lab::text::statements;
use crate::oracles::Subject;
use crate::oracles::finding_facts::{self, Evidence};
use crate::sim::event_and_timer_text::{note_text, short_serial};
use crate::sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, ProtocolEvent, Record};

pub(super) fn invented_value(evidence: &Evidence<'_>) -> Option<String> {
    let Subject::Key(key) = evidence.finding.subject else { return None };
    evidence.is_invented_value().then(|| format!("a read of k{key} returned a value never written"))
}

pub(super) fn bad_read(context: &Context<'_>, usual: Said) -> Said {
    contradicted_read(context).unwrap_or(usual)
}

/// Describes a read by the request that it contradicts.
fn contradicted_read(context: &Context<'_>) -> Option<Said> {
    let Context { session, evidence, values } = context;
    let BadRead { read, flaw } = BadRead::of(session, evidence, values)?;
    let client = read.who?;
    let name = |record: &Record| {
        finding_facts::value(record)
            .map_or_else(|| "no value".to_owned(), |value| values.name(value))
    };
    let own = name(read);
    Some(match flaw {
        Flaw::Invented => Said::new(
            format!("Why did {client} read a value that nobody wrote?"),
            format!("{client} reads a value that no client wrote"),
        ),
        Flaw::DisagreesWith(dissent) => {
            let first = dissent.who?;
            let newer = name(dissent);
            let second =
                if first == client { "then".to_owned() } else { format!("{client} reads") };
            let statement = format!(
                "the writes of {newer} and {own} overlapped, and the reads disagree on which came last: {first} reads {newer}, and {second} {own}"
            );
            Said::new("Why is one of two reads stale?", statement)
        }
        Flaw::Misses(other) => {
            let by = if other.who? == client { "it".to_owned() } else { other.who?.to_string() };
            let newer = name(other);
            let although = match other.what {
                EventKind::Client(ClientReport::Returned {
                    op: Op::Write { value: 0, .. },
                    ..
                }) => {
                    format!("{by} had been told that the key was deleted")
                }
                EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. }) => {
                    format!("{by} had been told that {newer} was written")
                }
                _ => format!("{by} had already read {newer}"),
            };
            let question = format!("Why did {client} read an old value?");
            Said::new(question, format!("{client} reads {own}, although {although}"))
        }
    })
}

pub(super) fn lost_writes(evidence: &Evidence<'_>) -> Option<String> {
    (evidence.finding.evidence.len() > 2).then(|| "acknowledged writes are lost".to_owned())
}

/// Says what the client was told, and `how` that turned out to be untrue.
fn told_but(context: &Context<'_>, how: &str, usual: Said) -> Said {
    let Subject::Call(client, serial) = context.evidence.finding.subject else { return usual };
    let told = match context.values.value_of((client, serial)) {
        Some(value) => format!("{} was written", context.values.name(value)),
        None => "its write succeeded".to_owned(),
    };
    Said { statement: format!("{client} was told that {told}, but {how}"), ..usual }
}

pub(super) fn lost_write(context: &Context<'_>, usual: Said) -> Said {
    told_but(context, "the write is lost", usual)
}

pub(super) fn lost_in_failover(context: &Context<'_>, usual: Said) -> Said {
    match context.last_note() {
        Some((who, ProtocolEvent::Role { .. } | ProtocolEvent::Found(_))) => {
            told_but(context, &format!("{who} takes over without it"), usual)
        }
        _ => lost_write(context, usual),
    }
}

pub(super) fn lost_entry(context: &Context<'_>, usual: Said) -> Said {
    match context.last_note() {
        Some((who, ProtocolEvent::Decided { .. })) => {
            told_but(context, &format!("{who} commits another entry in its place"), usual)
        }
        _ => lost_in_failover(context, usual),
    }
}

/// Describes a disagreement in a protocol that decides a single value, and so has no log entries.
pub(super) fn second_value(evidence: &Evidence<'_>) -> Option<String> {
    let Some(chosen) = &evidence.chosen else { return changed_decision(evidence) };
    Some(match &chosen[..] {
        [first, second] if first != second => {
            format!("{second} was chosen, although {first} had been chosen before")
        }
        _ => "two different values were learned".to_owned(),
    })
}

pub(super) fn changed_decision(evidence: &Evidence<'_>) -> Option<String> {
    Some(format!("{} has replaced an entry that it had committed", evidence.lone_decider?))
}

/// Names the transaction, because the nodes may long since be busy with others.
pub(super) fn split_transaction(evidence: &Evidence<'_>) -> Option<String> {
    let Subject::Call(client, serial) = evidence.finding.subject else { return None };
    Some(format!("transaction {} of {client} both committed and aborted", short_serial(serial)))
}

pub(super) fn conflicting_successes(context: &Context<'_>, usual: Said) -> Said {
    let successes = statements::conflicting_successes(context.session);
    let sequel = successes.map(|it| (true, statements::describe_successes(it, context.values)));
    let Some(node) = context.evidence.lone_decider else { return Said { sequel, ..usual } };
    let question = format!("Why did {node} change a decision?");
    let statement = format!("{node} decides on another value than it had before");
    Said { question, statement, sequel }
}

/// Adds that corrupt values have reached clients, if they have.
pub(super) fn corrupt_reads(context: &Context<'_>, usual: Said) -> Said {
    let session = context.session;
    let reads = match session.requests().counts(Instant::ZERO, session.next_record()).wrong_reads {
        0 => return usual,
        1 => "1 read returns".to_owned(),
        count => format!("{} reads return", english::thousands(count)),
    };
    Said { sequel: Some((true, format!("{reads} a value that no client wrote"))), ..usual }
}

/// Says what keeps a replaced leader in its role.
pub(super) fn stale_leader(context: &Context<'_>, usual: Said) -> Said {
    let session = context.session;
    let Subject::Node(old) = context.evidence.finding.subject else { return usual };
    let new = context.evidence.nodes().into_iter().find(|it| *it != old);
    let new = new.as_ref().map_or_else(|| "another node".to_owned(), Address::to_string);
    let rule = match session.scenario().characteristics(false).lock_service {
        Some(_) => {
            "it steps down when it notices that its lease has ended, or sees a higher {epoch}"
        }
        None if session.scene().switches.contains(&("check_quorum", true)) => {
            "it steps down when it sees a higher {epoch}, or when CheckQuorum finds no majority"
        }
        None => "it steps down only when it sees a higher {epoch}",
    };
    let role = super::leader_title(session);
    let statement =
        format!("{old} does not know that {new} has replaced it, so it still acts as {role}");
    Said { statement, sequel: Some((false, context.fill(rule))), ..usual }
}

pub(super) fn exhausted_pool(evidence: &Evidence<'_>) -> Option<String> {
    match (evidence.finding.subject, evidence.protocol_event()?) {
        (Subject::Node(who), ProtocolEvent::Taken { .. }) => {
            Some(format!("the connection pool of {who} is exhausted"))
        }
        _ => None,
    }
}

pub(super) fn exhausted_pool_said(context: &Context<'_>, usual: Said) -> Said {
    Said { statement: exhausted_pool(&context.evidence).unwrap_or(usual.statement), ..usual }
}

pub(super) fn impairment(context: &Context<'_>, usual: Said) -> Said {
    let Some(ProtocolEvent::Impaired { by }) = context.evidence.protocol_event() else {
        return usual;
    };
    let statement = format!("{}: {}", context.fill("{who} is impaired"), note_text(by));
    Said::new(context.fill("Why is {who} impaired?"), statement)
}

pub(super) fn backlog(context: &Context<'_>, usual: Said) -> Said {
    Said {
        question: context.fill("Why are messages in {who} not processed in time?"),
        ..impairment(context, usual)
    }
}

pub(super) fn repeated_write(context: &Context<'_>, usual: Said) -> Said {
    let Subject::Call(client, serial) = context.evidence.finding.subject else { return usual };
    let write = context.values.request((client, serial));
    Said::new(
        "Why was a write applied twice?",
        format!("{} applies {write} a second time", context.fill("{at}")),
    )
}

pub(super) fn aborted_write(context: &Context<'_>, usual: Said) -> Said {
    match context.last_note() {
        Some((_, ProtocolEvent::TransactionEnded { .. })) => statements::of_aborts(1),
        _ => usual,
    }
}
