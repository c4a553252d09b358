//! Sentences that describe problems with disks, clocks, stored values and transactions in a
//! failure's explanation.

use super::{Narrator, SentenceContext, SentenceWriter, inflect};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::lab::text::decisions;
use crate::lab::text::fault_descriptions::remark;
use crate::sim::event_and_timer_text::note_text;

pub(super) const SENTENCES: &[SentenceWriter] = &[storage_sentence];

fn full_disk_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> String {
    let crash = format!("a write to a full disk crashes {}", context.all_nodes);
    let looping = context.step.recurring_nodes();
    let restart = inflect(looping.len(), "it restarts", "they restart");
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

fn storage_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let (SentenceContext { node, all_nodes, fact, .. }, values) = (it, &narrator.values);
    Some(match &fact.kind {
        ConditionKind::DiskLoss => format!("the crash makes {all_nodes} lose writes"),
        ConditionKind::DiskFull => full_disk_sentence(narrator, it),
        ConditionKind::ClockDrift(drift_ppm) => {
            let pace = if *drift_ppm < 0 { "slow" } else { "fast" };
            format!(
                "the {} of {all_nodes} {} {pace}",
                it.verb("clock", "clocks"),
                it.verb("runs", "run")
            )
        }
        ConditionKind::ClockJump(step_us) => {
            let way = if *step_us < 0 { "back" } else { "ahead" };
            let (clocks, jump) =
                (inflect(it.node_count, "clock", "clocks"), it.verb("jumps", "jump"));

            format!("the {clocks} of {all_nodes} {jump} {way}")
        }
        ConditionKind::LeaseOverrun => {
            format!("the lease has ended, but by its own clock {node} still holds it")
        }
        ConditionKind::BadRead { read, value, write, .. } => {
            let what = match (value, write) {
                (None, _) => "no value".to_owned(),
                (Some(_), None) => "a value that no client wrote".to_owned(),
                (Some(value), Some(_)) => values.name(*value),
            };
            format!("{node} answers the read of {} with {what}", read.0)
        }
        ConditionKind::UnfinishedWrite { write, read } => {
            format!(
                "{} is unfinished, but {} already reads its value",
                values.request(*write),
                read.0
            )
        }
        ConditionKind::TimestampsReversed { newer, .. } => format!(
            "{node} gives {} a lower timestamp than an earlier write has, and the higher timestamp wins",
            values.request(*newer)
        ),
        ConditionKind::AppliedTwice { write, is_restamped } => {
            let how = if *is_restamped { "gets a newer timestamp" } else { "is committed again" };
            format!("{} arrives twice and {how}", values.request(*write))
        }
        ConditionKind::TransactionOutcome { transaction, commit } => {
            let does = if *commit { "commits" } else { "aborts" };
            format!("{node} {does} {}", values.request(*transaction))
        }
        ConditionKind::AbortsUnvoted(_) => {
            format!("{node} has not voted yet, so it aborts and tells {}", it.peer)
        }
        ConditionKind::Decided { kind, .. } => {
            decisions::sentence(fact.node?, *kind, narrator.terms, values)
        }
        ConditionKind::OtherEvent(numbers) => remark(node, fact.label, *numbers)
            .unwrap_or_else(|| format!("{node}: {}", note_text(fact.label))),
        _ => return None,
    })
}
