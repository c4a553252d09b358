//! Sentences that describe problems with disks, clocks, stored values and transactions in a
//! failure's explanation.
//!
//! Each function in `SENTENCES` handles some kinds of condition, and returns `None` for the others.
//!
//! One sentence can cover several conditions, such as clock jumps on n1 and n2. `context.fact` is
//! the main one, say the jump on n1. `context.node` is then "n1", and `context.all_nodes` is "n1
//! and n2". `context.peer` names the other party, if the main condition has one.

use faultlab_lab::text::{decisions, fault_descriptions};
use faultlab_sim::event_and_timer_text::note_text;
use faultlab_support::english::agree;

use super::{Narrator, SentenceContext, SentenceWriter};
use crate::causes::conditions::condition_kind::ConditionKind;

pub(super) const SENTENCES: &[SentenceWriter] =
    &[disk_sentence, clock_sentence, value_sentence, protocol_sentence];

fn disk_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    match context.fact.kind {
        ConditionKind::DiskLoss => {
            Some(format!("the crash makes {} lose writes", context.all_nodes))
        }
        ConditionKind::DiskFull => Some(full_disk_sentence(narrator, context)),
        _ => None,
    }
}

/// Says which nodes a full disk crashes, and which of them crash again after a restart.
fn full_disk_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> String {
    let crash = format!("a write to a full disk crashes {}", context.all_nodes);
    let looping = context.step.recurring_nodes();
    let restart = agree(looping.len(), "it restarts", "they restart");
    match looping.len() {
        0 => crash,
        count if count == context.node_count => {
            format!("{crash}, and again after {restart}: a crash loop")
        }
        _ => {
            let nodes = narrator.format_nodes(looping);
            format!("{crash}, and {nodes} again after {restart}: a crash loop")
        }
    }
}

fn clock_sentence(_: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, all_nodes, .. } = context;
    let clocks = context.agree("clock", "clocks");
    Some(match context.fact.kind {
        ConditionKind::ClockDrift(drift_ppm) => {
            let pace = if drift_ppm < 0 { "slow" } else { "fast" };
            format!("the {clocks} of {all_nodes} {} {pace}", context.agree("runs", "run"))
        }
        ConditionKind::ClockJump(step_us) => {
            let direction = if step_us < 0 { "back" } else { "ahead" };
            format!("the {clocks} of {all_nodes} {} {direction}", context.agree("jumps", "jump"))
        }
        ConditionKind::LeaseOverrun => {
            format!("the lease has ended, but by its own clock {node} still holds it")
        }
        _ => return None,
    })
}

/// Describes a read that returns a wrong value, or a write that takes effect at the wrong time.
fn value_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let node = &context.node;
    let values = &narrator.values;
    Some(match &context.fact.kind {
        ConditionKind::BadRead { read: (client, _), value, write, .. } => {
            let result = match (value, write) {
                (None, _) => "no value".to_owned(),
                (Some(_), None) => "a value that no client wrote".to_owned(),
                (Some(value), Some(_)) => values.name(*value),
            };
            format!("{node} answers the read of {client} with {result}")
        }
        ConditionKind::UnfinishedWrite { write, read: (client, _) } => {
            format!(
                "{} is unfinished, but {client} already reads its value",
                values.request(*write)
            )
        }
        ConditionKind::TimestampsReversed { newer, .. } => format!(
            "{node} gives {} a lower timestamp than an earlier write has, and the higher timestamp wins",
            values.request(*newer)
        ),
        ConditionKind::AppliedTwice { write, is_restamped } => {
            let effect =
                if *is_restamped { "gets a newer timestamp" } else { "is committed again" };
            format!("{} arrives twice and {effect}", values.request(*write))
        }
        _ => return None,
    })
}

/// Describes a transaction's outcome, or another decision or event that a protocol has recorded.
fn protocol_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let SentenceContext { node, peer, fact, .. } = context;
    let values = &narrator.values;
    Some(match &fact.kind {
        ConditionKind::TransactionOutcome { transaction, commit } => {
            let verb = if *commit { "commits" } else { "aborts" };
            format!("{node} {verb} {}", values.request(*transaction))
        }
        ConditionKind::AbortsUnvoted(_) => {
            format!("{node} has not voted yet, so it aborts and tells {peer}")
        }
        ConditionKind::Decided { kind, .. } => {
            decisions::sentence(fact.node?, *kind, narrator.terms, values)
        }
        ConditionKind::OtherEvent(arguments) => other_event_sentence(node, fact.label, *arguments),
        _ => return None,
    })
}

/// Describes a protocol-specific event. If its label is a template, such as `makes n# a member`,
/// the event's first argument replaces the `#`.
fn other_event_sentence(node: &str, label: &'static str, arguments: [u64; 2]) -> String {
    let filled_template = fault_descriptions::remark(node, label, arguments);
    filled_template.unwrap_or_else(|| format!("{node}: {}", note_text(label)))
}
