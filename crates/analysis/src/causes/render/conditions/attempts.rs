//! Sentences that say what became of the harmed requests.
//!
//! A client makes one or more *attempts* at a request. The sentence has a clause for each outcome,
//! as in `some attempts are rejected by n2, and others time out at n1`.

use std::collections::BTreeSet;

use faultlab_sim::{Address, CallFailure, DropReason};

use super::messages::describe_drop;
use super::{Narrator, SentenceContext, SentenceWriter};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::request_fates::AttemptOutcome;

pub(super) const SENTENCES: &[SentenceWriter] = &[outcome_sentence];

fn outcome_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    match &context.fact.kind {
        ConditionKind::Attempts(outcomes) => Some(describe_attempts(narrator, outcomes)),
        ConditionKind::FailedWriteRead => Some(
            "a timeout undoes nothing, so reads return the values of writes that timed out"
                .to_owned(),
        ),
        _ => None,
    }
}

/// Describes each outcome of the attempts, with the nodes at which it occurred.
fn describe_attempts(
    narrator: &Narrator,
    outcomes: &[(AttemptOutcome, BTreeSet<Address>)],
) -> String {
    let mut clauses: Vec<String> = Vec::new();
    // The nodes of the previous outcome, if that was a timeout.
    let mut timed_out_at = None;
    for (outcome, nodes) in outcomes {
        clauses.push(match outcome {
            // The previous clause named the same nodes, so do not repeat them.
            AttemptOutcome::TimedOut(None) if timed_out_at == Some(nodes) => {
                "time out too".to_owned()
            }
            _ => describe_outcome(narrator, *outcome, nodes),
        });
        timed_out_at = matches!(outcome, AttemptOutcome::TimedOut(_)).then_some(nodes);
    }
    let whose = if outcomes.len() > 1 { "some" } else { "clients'" };
    format!("{whose} attempts {}", clauses.join(", and others "))
}

/// Returns what happens to some attempts, as in `time out at n1`.
fn describe_outcome(
    narrator: &Narrator,
    outcome: AttemptOutcome,
    nodes: &BTreeSet<Address>,
) -> String {
    // If the outcome occurs at every node, do not list the nodes.
    let is_everywhere = nodes.len() == narrator.cluster_size && nodes.len() > 1;
    let node = if is_everywhere { "a node".to_owned() } else { narrator.any_of(nodes.clone()) };
    let at = if is_everywhere { String::new() } else { format!(" at {node}") };
    let by = if is_everywhere { String::new() } else { format!(" by {node}") };
    match outcome {
        AttemptOutcome::TimedOut(None) => format!("time out{at}"),
        AttemptOutcome::TimedOut(Some(DropReason::Down)) => {
            format!("time out because {node} is down")
        }
        AttemptOutcome::TimedOut(Some(DropReason::Fault(fault))) => {
            format!("time out{at} because {fault} drops them")
        }
        AttemptOutcome::TimedOut(Some(reason)) => {
            format!("are {} and time out", describe_drop(reason))
        }
        AttemptOutcome::TurnedAway => "are redirected, or find no leader".to_owned(),
        AttemptOutcome::Shed => "are rejected by load shedding".to_owned(),
        AttemptOutcome::Rejected if narrator.protocol.facts.runs_transactions => {
            "are aborted".to_owned()
        }
        AttemptOutcome::Rejected => format!("are rejected{by}"),
        AttemptOutcome::Failed(CallFailure::Error) => format!("get an error from {node}"),
        AttemptOutcome::Failed(CallFailure::Overloaded) => {
            format!("are rejected by the full queue of {node}")
        }
        AttemptOutcome::Failed(CallFailure::Refused) => format!("are refused{by}"),
        AttemptOutcome::Failed(CallFailure::ConnectionLimit) => {
            format!("fail at the connection limit of {node}")
        }
        AttemptOutcome::Failed(CallFailure::BreakerOpen) => {
            "fail at an open circuit breaker".to_owned()
        }
        AttemptOutcome::Failed(CallFailure::NoInstance) => {
            "find no instance in rotation".to_owned()
        }
        AttemptOutcome::Failed(_) => "run out of time before being sent".to_owned(),
        AttemptOutcome::Unharmed => format!("wait{at}, and none times out"),
    }
}
