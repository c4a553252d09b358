//! Sentences that describe problems with disks, clocks, stored values and transactions in a
//! failure's explanation.

use super::{Narrator, Sentence, Subjects, number};
use crate::causes::conditions::condition_kind::Kind;
use crate::lab::text::fault_descriptions::remark;
use crate::oracles::finding::exact;
use crate::oracles::finding_facts::Request;
use crate::sim::Span;
use crate::sim::display_names::note_text;

pub(super) const SENTENCES: &[Sentence] = &[storage, transaction];

fn id((client, serial): Request) -> String {
    format!("{client}#{serial}")
}

fn storage(_: &Narrator, it: &Subjects<'_>) -> Option<String> {
    let Subjects { node, peer, all, .. } = it;
    Some(match &it.fact.kind {
        Kind::DiskLoss => {
            let writes = number(it.step.peak(), "disk write");
            format!("the crash makes {all} lose {}{writes}", it.verb("", "up to "))
        }
        Kind::DiskFull => format!("{all} crashes on every write, {}", number(it.count, "time")),
        Kind::ClockSkew { step_us: 0, drift_ppm } => {
            let (percent, pace) = (
                f64::from(drift_ppm.unsigned_abs()) / 1e4,
                if *drift_ppm < 0 { "slow" } else { "fast" },
            );
            format!("the clock of {node} runs {percent}% {pace}")
        }
        Kind::ClockSkew { step_us, .. } => {
            let way = if *step_us < 0 { "back" } else { "ahead" };
            format!("the clock of {node} jumps {} {way}", exact(Span(step_us.unsigned_abs())))
        }
        Kind::BadRead { read, key, value, write } => {
            let what = match (value, write) {
                (None, _) => "no value".to_owned(),
                (Some(value), None) => format!("{value}, which no client wrote"),
                (Some(_), Some(write)) => format!("the value that {} wrote", id(*write)),
            };
            format!("{node} answers the read {} of k{key} with {what}", id(*read))
        }
        Kind::TimestampsReversed { newer, older } => {
            let (newer, older) = (id(*newer), id(*older));
            format!(
                "{node} gives the write {newer} a lower timestamp than {older}, which had already \
                 completed, so the older write wins"
            )
        }
        Kind::AppliedTwice { write, is_restamped } => {
            let how = if *is_restamped { "gets a newer timestamp" } else { "is committed again" };
            format!("the write {} arrives twice and {how}, so it takes effect again", id(*write))
        }
        Kind::TombstoneGone { key, deleted, lifetime } => {
            let why = lifetime.map_or("deletes leave no tombstone".to_owned(), |it| {
                format!("it no longer has the tombstone (tombstones expire after {})", exact(it))
            });
            format!("{node} deleted k{key} at {deleted}, but takes an old value from {peer}: {why}")
        }
        _ => return None,
    })
}

fn transaction(_: &Narrator, it: &Subjects<'_>) -> Option<String> {
    let Subjects { node, peer, all, fact, .. } = it;
    Some(match &fact.kind {
        Kind::VoteMissing => {
            let own = it.step.conditions.iter().filter(|it| it.fact.node == fact.node);
            let aborted = number(own.map(|it| it.count).sum(), "transaction");
            format!("the coordinator {peer} aborts {aborted} when the vote of {node} is overdue")
        }
        Kind::VotesNo => format!("{all} cast {}", number(it.count, "NO vote")),
        Kind::Outcome { transaction, commit } => {
            format!("{node} {} {}", if *commit { "commits" } else { "aborts" }, id(*transaction))
        }
        Kind::WithoutCoordinator { transaction, is_guess } => {
            let does = if *is_guess {
                "guesses the outcome (a heuristic decision)"
            } else {
                "starts the termination protocol"
            };
            format!(
                "{node} gets no decision on {} from the coordinator, and {does}",
                id(*transaction)
            )
        }
        Kind::OtherEvent(numbers) => remark(node, fact.label, *numbers)
            .unwrap_or_else(|| format!("{node}: {}", note_text(fact.label))),
        _ => return None,
    })
}
