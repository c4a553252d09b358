//! The question and the statement of an outage, or of anything else that is not one finding.

pub(crate) use super::findings::said as of;
use super::findings::{Said, leader_title};
use super::values::ValueNames;
use crate::english;
use crate::lab::Session;
use crate::oracles::client_harm::Harm;
use crate::oracles::{Finding, Subject, finding_facts};
use crate::sim::{Address, ClientReport, EventId, EventKind, Outcome, Record};

pub(crate) fn of_outage(harm: Harm, count: u64) -> Said {
    let (question, [one, many]) = match harm {
        Harm::Unanswered => ("Why did requests time out?", ["times out", "time out"]),
        Harm::Slow => ("Why were requests slow?", ["is slow", "are slow"]),
        Harm::Partial => (
            "Why were responses incomplete?",
            ["gets an incomplete response", "get incomplete responses"],
        ),
        _ => ("Why did requests fail?", ["fails", "fail"]),
    };
    Said::new(
        question,
        if count == 1 {
            format!("1 request {one}")
        } else {
            format!("{} requests {many}", english::thousands(count))
        },
    )
}

pub(crate) fn of_aborts(count: u64) -> Said {
    match count {
        1 => Said::new("Why was the write aborted?", "the write is aborted"),
        _ => Said::new(
            "Why were writes aborted?",
            format!("{} requests are aborted", english::thousands(count)),
        ),
    }
}

pub(crate) fn of_pending(finding: &Finding) -> Said {
    let client = match finding.subject {
        Subject::Call(client, _) => client.to_string(),
        _ => "a client".to_owned(),
    };
    Said::new(
        format!("Why is a request from {client} still waiting?"),
        format!("a request from {client} is still waiting for a response"),
    )
}

/// The question about a leader that has been replaced. The overview asks it, and `w` answers it.
pub(crate) fn stale_leader_question(session: &Session, old: Address) -> String {
    format!("Why does {old} still act as {}?", leader_title(session))
}

/// Returns the clients that were told that their writes succeeded, if the protocol can choose only
/// one value and at least two were.
pub(crate) fn conflicting_successes(session: &Session) -> Option<[&Record; 2]> {
    let is_success = |it: &&Record| {
        matches!(
            it.what,
            EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. })
        )
    };
    let records = (0..).map_while(|id| session.record(EventId(id)));
    let mut successes = records.take_while(|_| session.facts().decides_once).filter(is_success);
    Some([successes.next()?, successes.next()?])
}

pub(crate) fn describe_successes([one, other]: [&Record; 2], values: &ValueNames) -> String {
    let told = |it: &Record| {
        let value = finding_facts::value(it).map(|it| values.name(it)).unwrap_or_default();
        (it.who.map(|it| it.to_string()).unwrap_or_default(), value)
    };
    let ((first, a), (second, b)) = (told(one), told(other));
    format!("{first} is told that {a} was chosen, and {second} that {b} was")
}
