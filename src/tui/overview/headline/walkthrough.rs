//! The headline while a walkthrough is told: its latest event, and in the end its verdict.

use super::{Headline, dated};
use crate::english;
use crate::faults;
use crate::lab::assessment::{Assessment, FaultEffect, State};
use crate::lab::text::fault_descriptions;
use crate::narration::walkthrough::{Outcome, Verdict, Walkthrough, wording};
use crate::tui::overview::focus::{Narration, Stage};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

/// Words the first `count` events.
fn events(summary: &RunSummary<'_>, walkthrough: &Walkthrough, count: usize) -> Vec<String> {
    let told = |(number, event)| {
        format!(
            "{number}. {}",
            english::sentence(&wording::sentence(summary.moment.session, event))
        )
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
    let mut headline = usual.clone();
    // Above a node that is still down, RECOVERED would read as its restart.
    if run.state == State::Recovered && is_failed_over(run) {
        "FAILOVER".clone_into(&mut headline.word);
    }
    match *stage {
        Stage::Waiting if is_only_degraded(run) => {
            "DEGRADED".clone_into(&mut headline.word);
        }
        Stage::Waiting => {}
        Stage::Events(told) => {
            let latest = match events(summary, walkthrough, told).pop() {
                Some(event) => event,
                None => opening(summary, walkthrough),
            };
            headline.says = [latest, String::new()];
            if let Some(word) = interim_word(run) {
                word.clone_into(&mut headline.word);
                headline.ink = StyleRole::Active;
            }
        }
        Stage::Verdict | Stage::Past => {
            let verdict = Verdict::of(run, None)?;
            headline.says = conclusion(summary, walkthrough, verdict);
            if let Some((word, ink)) = verdict_word(run, verdict) {
                word.clone_into(&mut headline.word);
                headline.ink = ink;
            }
        }
    }
    Some(headline)
}

/// Returns the verdict as a headline, if it is due and has another word than the `usual` one.
pub(super) fn due_verdict(run: &Assessment<'_>, usual: &Headline) -> Option<Headline> {
    if run.now < Walkthrough::without_events(run.session, run.occasion.clone()?).verdict_at {
        return None;
    }
    let verdict = Verdict::of(run, None)?;
    let (word, ink) = verdict_word(run, verdict).filter(|(word, _)| *word != usual.word)?;
    let says = [english::sentence(&wording::verdict(verdict)), String::new()];
    Some(Headline { word: word.to_owned(), ink, says })
}

/// Returns whether the fault breaks an assumption of the protocol. It is then not tolerated,
/// whatever the run does.
pub(super) fn is_lucky(run: &Assessment<'_>) -> bool {
    run.occasion.is_some() && Verdict::of(run, None).is_some_and(|verdict| verdict.caveat.is_some())
}

/// Returns whether the state says too much of a fault that goes on: a lull between two bad requests
/// is no recovery, and a wait in which no request has failed is no outage.
fn is_only_degraded(run: &Assessment<'_>) -> bool {
    let is_going_on = run.active_fault().is_some() && !is_failed_over(run);
    match run.state {
        State::Recovering(_) => is_going_on,
        State::Unavailable(_) => run.current.requests.counts.failed() == 0,
        _ => false,
    }
}

fn is_failed_over(run: &Assessment<'_>) -> bool {
    run.fault().is_some_and(|fault| fault.healed.is_none() && fault.has_hit_leader)
        && run.cluster.has_stable_leader(run.session)
}

/// Returns the verdict in one word, unless the state has a more precise one, such as NO QUORUM.
pub(in crate::tui) fn verdict_word(
    run: &Assessment<'_>,
    verdict: Verdict<'_>,
) -> Option<(&'static str, StyleRole)> {
    let is_spreading = matches!(run.state, State::Spreading | State::Converged);
    if !is_vague(run.state)
        && !matches!(run.state, State::Failover | State::Injected)
        && !is_spreading
    {
        return None;
    }
    let is_failing = run.failure().is_some_and(|failure| !failure.is_over);
    let is_lucky = verdict.caveat.is_some();
    Some(match verdict.outcome {
        // The state is then the work of another fault.
        Outcome::Latent(_) if is_failing => return None,
        Outcome::Latent(_) => ("LATENT", StyleRole::Leader),
        _ if is_spreading => return None,
        Outcome::Tolerated if is_lucky => ("UNHARMED", StyleRole::Active),
        Outcome::Delayed if is_lucky => ("DELAYED", StyleRole::Active),
        outcome if outcome.is_calm() && is_failed_over(run) => ("FAILOVER", StyleRole::Leader),
        Outcome::Tolerated | Outcome::Delayed => ("TOLERATED", StyleRole::Leader),
        Outcome::Lagging(_) | Outcome::Diverged => ("LAGGING", StyleRole::Error),
        Outcome::Recovered | Outcome::Resumed | Outcome::Cleared(_) => {
            ("RECOVERED", StyleRole::Leader)
        }
        Outcome::Degraded => ("DEGRADED", StyleRole::Failure),
        Outcome::Stopped | Outcome::Blocked | Outcome::Unblocked => {
            ("UNAVAILABLE", StyleRole::Failure)
        }
        Outcome::Unsafe(_) | Outcome::AlreadyUnsafe(_) => ("UNSAFE", StyleRole::Failure),
        _ => return None,
    })
}

/// Returns whether a state only sums up how the requests fare.
const fn is_vague(state: State<'_>) -> bool {
    matches!(
        state,
        State::Tolerated
            | State::Healthy
            | State::Recovered
            | State::Latent
            | State::Backlogged
            | State::Degraded(_)
            | State::Recovering(_)
            | State::Unavailable(_)
    )
}

/// Words the occasion itself, which comes before the first event.
fn opening(summary: &RunSummary<'_>, walkthrough: &Walkthrough) -> String {
    if walkthrough.occasion.is_repair {
        let faults = summary.assessment.faults.iter();
        if faults.filter(|fault| walkthrough.occasion.has_ended(fault)).count() > 1 {
            return "The faults have ended.".to_owned();
        }
        let class = faults::class(&walkthrough.occasion.fault.spec).title();
        return format!("The {class} fault has ended.");
    }
    // The sentence stays until the first event, so it must not say that the fault has yet to act.
    english::sentence(&fault_descriptions::broke(
        summary.moment.session,
        &walkthrough.occasion.fault,
    ))
}

/// Replaces a word that would be taken for the verdict, or come and go with single requests.
fn interim_word(run: &Assessment<'_>) -> Option<&'static str> {
    let fault = run.fault()?;
    // CONVERGED is about the newest update, and not about what a node that returns has missed.
    let is_catching_up = run.state == State::Converged && fault.healed.is_some();
    if !is_vague(run.state) && !is_catching_up {
        return None;
    }
    if fault.healed.is_some() && run.other_fault().is_some() {
        return None;
    }
    // A burst is over at once, but its harm is still to come.
    let is_harm_due = fault.effect == FaultEffect::ExtraLoad && run.failure().is_none();
    Some(if fault.healed.is_some() && !is_harm_due {
        "RECOVERING"
    } else if is_failed_over(run) {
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
    let mut text = english::sentence(&wording::verdict(verdict));
    if let Outcome::Unsafe(finding) | Outcome::AlreadyUnsafe(finding) = verdict.outcome {
        text = dated(summary, finding, &text);
    }
    let remark = wording::remark(run, walkthrough, verdict, summary.subject.is_cleared);
    [text, remark.map(|remark| english::sentence(&remark)).unwrap_or_default()]
}
