//! The headline while a walkthrough is told: its latest event, and in the end its verdict.

use super::{Headline, dated, sentence};
use crate::faults;
use crate::lab::assessment::{AssessedFault, Assessment, State};
use crate::lab::text::fault_descriptions;
use crate::lab::walkthrough::{Outcome, Verdict, Walkthrough, wording};
use crate::tui::overview::focus::{Narration, Stage};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

/// Words the first `count` events.
fn events(summary: &RunSummary<'_>, walkthrough: &Walkthrough, count: usize) -> Vec<String> {
    let told = |(number, event)| {
        format!("{number}. {}", sentence(&wording::sentence(summary.moment.session, event)))
    };
    (1..=count).zip(&walkthrough.events).map(told).collect()
}

/// Lists the sentences before that of the headline, which stay for as long as there is room.
pub(in crate::tui) fn earlier(summary: &RunSummary<'_>) -> Option<Vec<String>> {
    let Narration { walkthrough, stage } = summary.narration?;
    Some(match *stage {
        Stage::Waiting => return None,
        Stage::Events(told) => events(summary, walkthrough, told.saturating_sub(1)),
        Stage::Verdict => events(summary, walkthrough, walkthrough.events.len()),
        Stage::Past => Vec::new(),
    })
}

/// Replaces the `usual` headline, if there is a walkthrough.
pub(super) fn headline(summary: &RunSummary<'_>, usual: &Headline) -> Option<Headline> {
    let (Narration { walkthrough, stage }, run) = (summary.narration?, &summary.assessment);
    let (mut headline, verdict) = (usual.clone(), Verdict::of(run, None));
    let is_lucky = verdict.is_some_and(|verdict| verdict.caveat.is_some());
    if is_lucky && run.state == State::Tolerated {
        "UNHARMED".clone_into(&mut headline.word);
        headline.ink = StyleRole::Active;
    }
    // Above a node that is still down, RECOVERED would read as its restart.
    if run.state == State::Recovered
        && run.active_fault().is_some_and(|fault| is_failover(run, fault))
    {
        "FAILOVER".clone_into(&mut headline.word);
    }
    match *stage {
        Stage::Waiting => {}
        Stage::Events(told) => {
            let latest = match events(summary, walkthrough, told).pop() {
                Some(event) => event,
                None => opening(summary, walkthrough),
            };
            headline.says = [latest, String::new()];
            if let Some(word) = interim_word(run, walkthrough) {
                word.clone_into(&mut headline.word);
                headline.ink = StyleRole::Active;
            }
        }
        Stage::Verdict | Stage::Past => headline.says = conclusion(summary, walkthrough, verdict?),
    }
    Some(headline)
}

fn is_failover(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    fault.has_hit_leader && run.cluster.has_stable_leader(run.session)
}

/// Words the occasion itself, which comes before the first event.
fn opening(summary: &RunSummary<'_>, walkthrough: &Walkthrough) -> String {
    if walkthrough.occasion.is_repair {
        let class = faults::class(&walkthrough.occasion.fault.spec).title();
        return format!("The {class} fault has ended.");
    }
    // The sentence stays until the first event, so it must not say that the fault has yet to act.
    sentence(&fault_descriptions::broke(summary.moment.session, &walkthrough.occasion.fault))
}

/// Replaces a word that would be taken for the verdict, or come and go with single requests.
fn interim_word(run: &Assessment<'_>, walkthrough: &Walkthrough) -> Option<&'static str> {
    let is_early = matches!(
        run.state,
        State::Tolerated
            | State::Healthy
            | State::Recovered
            | State::Latent
            | State::Backlogged
            | State::Degraded(_)
            | State::Recovering(_)
            | State::Unavailable(_)
    );
    if !is_early {
        return None;
    }
    let fault = run.faults.iter().find(|fault| fault.fault.id == walkthrough.occasion.fault.id)?;
    Some(if fault.healed.is_some() {
        "RECOVERING"
    } else if is_failover(run, fault) {
        "FAILOVER"
    } else {
        fault_descriptions::loud(&fault.fault.spec)
    })
}

fn conclusion<'a>(
    summary: &'a RunSummary<'_>,
    walkthrough: &Walkthrough,
    mut verdict: Verdict<'a>,
) -> [String; 2] {
    let run = &summary.assessment;
    if let Outcome::Unsafe(first) = verdict.outcome {
        verdict.outcome = Outcome::Unsafe(summary.subject.in_place_of(first));
    }
    let verdict = if walkthrough.occasion.is_repair {
        verdict.after_repair(run, walkthrough.occasion.at)
    } else {
        verdict
    };
    let mut text = sentence(&wording::verdict(verdict));
    if let Outcome::Unsafe(finding) | Outcome::AlreadyUnsafe(finding) = verdict.outcome {
        text = dated(summary, finding, &text);
    }
    let remark = wording::remark(run, walkthrough, verdict);
    [text, remark.map(|remark| sentence(&remark)).unwrap_or_default()]
}
