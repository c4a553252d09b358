//! Sentences that say what became of the harmed requests.

use std::collections::BTreeSet;

use super::messages_and_requests::describe_drop;
use super::{Narrator, SentenceContext, SentenceWriter};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::request_fates::Fate;
use crate::sim::{Address, CallFailure, DropReason};

pub(super) const SENTENCES: &[SentenceWriter] = &[outcome_sentence];

/// Returns what happens to some attempts, as in `time out at n1`.
fn describe_fate(narrator: &Narrator, (fate, nodes): &(Fate, BTreeSet<Address>)) -> String {
    let is_everywhere = nodes.len() == narrator.cluster_size && nodes.len() > 1;
    let node = if is_everywhere { "a node".to_owned() } else { narrator.any_of(nodes.clone()) };
    let [at, by] = ["at", "by"]
        .map(|word| if is_everywhere { String::new() } else { format!(" {word} {node}") });
    match fate {
        Fate::TimedOut(None) => format!("time out{at}"),
        Fate::TimedOut(Some(DropReason::Down)) => format!("time out because {node} is down"),
        Fate::TimedOut(Some(DropReason::Fault(fault))) => {
            format!("time out{at} because {fault} drops them")
        }
        Fate::TimedOut(Some(reason)) => format!("are {} and time out", describe_drop(*reason)),
        Fate::TurnedAway => "are redirected, or find no leader".to_owned(),
        Fate::Shed => "are rejected by load shedding".to_owned(),
        Fate::Rejected if narrator.protocol.facts.runs_transactions => "are aborted".to_owned(),
        Fate::Rejected => format!("are rejected{by}"),
        Fate::Failed(CallFailure::Error) => format!("get an error from {node}"),
        Fate::Failed(CallFailure::Overloaded) => {
            format!("are rejected by the full queue of {node}")
        }
        Fate::Failed(CallFailure::Refused) => format!("are refused{by}"),
        Fate::Failed(CallFailure::ConnectionLimit) => {
            format!("fail at the connection limit of {node}")
        }
        Fate::Failed(CallFailure::BreakerOpen) => "fail at an open circuit breaker".to_owned(),
        Fate::Failed(CallFailure::NoInstance) => "find no instance in rotation".to_owned(),
        Fate::Failed(_) => "run out of time before being sent".to_owned(),
        Fate::Unharmed => format!("wait{at}, and none times out"),
    }
}

fn outcome_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    Some(match &it.fact.kind {
        ConditionKind::Attempts(fates) => {
            let mut told: Vec<String> = Vec::new();
            for (place, fate) in fates.iter().enumerate() {
                let is_repeat = place > 0
                    && matches!(&fates[place - 1], (Fate::TimedOut(_), nodes) if *nodes == fate.1);
                told.push(match fate.0 {
                    Fate::TimedOut(None) if is_repeat => "time out too".to_owned(),
                    _ => describe_fate(narrator, fate),
                });
            }
            let whose = if fates.len() > 1 { "some" } else { "clients'" };
            format!("{whose} attempts {}", told.join(", and others "))
        }
        ConditionKind::FailedWriteRead => {
            "a timeout undoes nothing, so reads return the values of writes that timed out"
                .to_owned()
        }
        _ => return None,
    })
}
