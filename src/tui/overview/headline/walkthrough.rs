//! The headline while a walkthrough is told: its latest event, and in the end its verdict.

use super::sentences::latest_fault;
use super::{Headline, dated, sentence};
use crate::lab::assessment::{State, properties};
use crate::lab::text::fault_descriptions;
use crate::lab::tour::Tour;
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
        Stage::Events(told) => events(summary, walkthrough, told.saturating_sub(1)),
        Stage::Verdict => events(summary, walkthrough, walkthrough.events.len()),
        Stage::Past => Vec::new(),
    })
}

/// Replaces the `usual` headline, if there is a walkthrough.
pub(super) fn headline(summary: &RunSummary<'_>, usual: &Headline) -> Option<Headline> {
    let (Narration { walkthrough, stage }, run) = (summary.narration?, &summary.assessment);
    let (mut headline, verdict) = (usual.clone(), Verdict::of(run, None));
    // Of several violations, the word is for the one that the verdict names.
    if let (State::Unsafe(_), Some(Outcome::Unsafe(finding))) =
        (run.state, verdict.map(|it| it.outcome))
        && let Some(own) =
            properties::headline(finding).filter(|_| !properties::is_bad_read(finding))
    {
        own.text.clone_into(&mut headline.word);
    }
    if let Stage::Events(told) = *stage {
        let latest = events(summary, walkthrough, told).pop().or_else(|| latest_fault(summary))?;
        headline.says = [latest, String::new()];
        // These words would be taken for the verdict, or come and go with single requests.
        let is_early = matches!(
            run.state,
            State::Tolerated
                | State::Recovered
                | State::Latent
                | State::Degraded(_)
                | State::Recovering(_)
                | State::Unavailable(_)
        );
        if let Some(fault) = run.active_fault().filter(|_| is_early) {
            let word = if fault.has_hit_leader && run.cluster.has_stable_leader(run.session) {
                "FAILOVER"
            } else {
                fault_descriptions::loud(&fault.fault.spec)
            };
            (headline.word, headline.ink) = (word.to_owned(), StyleRole::Active);
        }
        return Some(headline);
    }
    let verdict = verdict?;
    let mut text = sentence(&wording::verdict(verdict));
    if let Outcome::Unsafe(finding) = verdict.outcome {
        // A later violation has a story of its own.
        walkthrough.is_unsafe.then_some(())?;
        text = dated(summary, finding, &text);
    }
    let is_usual = Tour::of(run.session)?.has_default_settings(run.session);
    headline.says =
        [text, if is_usual { walkthrough.experiment.principle.clone() } else { String::new() }];
    Some(headline)
}
