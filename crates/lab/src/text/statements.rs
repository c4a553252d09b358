//! The opening question and the closing statement of an explanation, such as "Why did requests time
//! out?" and "14 requests time out".
//!
//! A *finding* is a report that a checked property was violated, and `findings` has the text for
//! those. This module has the text for an outage, aborted writes, or a request that is still
//! pending.

use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Finding, Subject, finding_facts};
use faultlab_sim::{Address, ClientReport, EventId, EventKind, Outcome, Record};
use faultlab_support::english;

use super::findings::{FailureText, leader_title};
use super::values::ValueNames;
use crate::Session;

/// Returns the question and the statement for an outage in which `count` requests suffered `harm`.
pub fn of_outage(harm: Harm, count: u64) -> FailureText {
    let (question, singular, plural) = match harm {
        Harm::Unanswered => ("Why did requests time out?", "times out", "time out"),
        Harm::Slow => ("Why were requests slow?", "is slow", "are slow"),
        Harm::Partial => (
            "Why were responses incomplete?",
            "gets an incomplete response",
            "get incomplete responses",
        ),
        _ => ("Why did requests fail?", "fails", "fail"),
    };
    let requests = english::count(count, "request");
    FailureText::new(question, format!("{requests} {}", english::agree(count, singular, plural)))
}

pub fn of_aborts(count: u64) -> FailureText {
    match count {
        1 => FailureText::new("Why was the write aborted?", "the write is aborted"),
        _ => FailureText::new(
            "Why were writes aborted?",
            format!("{} requests are aborted", english::thousands(count)),
        ),
    }
}

/// Returns the question and the statement for a request that has had no response yet.
pub fn of_pending(finding: &Finding) -> FailureText {
    let client = match finding.subject {
        Subject::Call(client, _) => client.to_string(),
        _ => "a client".to_owned(),
    };
    FailureText::new(
        format!("Why is a request from {client} still waiting?"),
        format!("a request from {client} is still waiting for a response"),
    )
}

/// The question about a leader that has been replaced. The overview asks it, and the
/// explanation screen answers it.
pub fn stale_leader_question(session: &Session, old: Address) -> String {
    format!("Why does {old} still act as {}?", leader_title(session))
}

/// In a protocol that can choose only one value, returns the first two responses that told a client
/// that its write had succeeded.
pub fn conflicting_successes(session: &Session) -> Option<[&Record; 2]> {
    if !session.facts().decides_once {
        return None;
    }
    let records = (0..).map_while(|id| session.record(EventId(id)));
    let mut successes = records.filter(|record| is_successful_write(record));
    Some([successes.next()?, successes.next()?])
}

fn is_successful_write(record: &Record) -> bool {
    matches!(
        record.what,
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. })
    )
}

/// Describes the two responses from `conflicting_successes`.
pub fn describe_successes([first, second]: [&Record; 2], values: &ValueNames) -> String {
    let client = |record: &Record| record.who.map_or_default(|client| client.to_string());
    let value =
        |record: &Record| finding_facts::value(record).map_or_default(|value| values.name(value));
    format!(
        "{} is told that {} was chosen, and {} that {} was",
        client(first),
        value(first),
        client(second),
        value(second)
    )
}
