//! The headline during a *walkthrough*, which explains what follows from injecting or repairing a
//! fault.
//!
//! `headline` starts from the usual headline, which describes the run's present `State`, and adapts
//! it to the walkthrough's progress:
//!
//! - Before any steps: it only corrects a misleading word.
//! - During the steps: it shows one deciding event at a time, with a word such as RECOVERING.
//! - At the end: it shows the verdict on the fault, with a word such as TOLERATED.
//!
//! `verdict_words` chooses those words.

use faultlab_analysis::narration::walkthrough::{Outcome, Verdict, Walkthrough, wording};
use faultlab_lab::assessment::{Assessment, FaultChange, State};
use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::faults;
use faultlab_support::english;

use super::explanation::with_time;
use super::verdict_words::{has_failed_over, interim_word, is_only_degraded, verdict_word};
use super::{Headline, StyledWord};
use crate::tui::overview::focus::{Narration, Progress};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

/// Returns the replacement for the `usual` headline, if there is a walkthrough.
pub(super) fn headline(summary: &RunSummary<'_>, usual: &Headline) -> Option<Headline> {
    // The clock waits for the search, so a later time means that the user has skipped the steps.
    if let Some(repair) = summary.pending_repair
        && repair.at == summary.assessment.now
    {
        return before_repair_steps(summary, repair);
    }
    let Narration { walkthrough, progress } = summary.narration?;
    let assessment = &summary.assessment;
    let mut headline = usual.clone();
    // While the old leader is still down, say FAILOVER. RECOVERED would suggest that it has
    // restarted.
    if assessment.state == State::Recovered && has_failed_over(assessment) {
        "FAILOVER".clone_into(&mut headline.status);
    }

    match *progress {
        Progress::Waiting if is_only_degraded(assessment) => {
            "DEGRADED".clone_into(&mut headline.status);
        }
        Progress::Waiting => {}
        Progress::StepsShown(shown_count) => {
            let latest_step = numbered_steps(summary, walkthrough, shown_count).pop();
            let sentence =
                latest_step.unwrap_or_else(|| describe_change(summary, &walkthrough.fault_change));
            headline.explanation = [sentence, String::new()];
            if let Some(text) = interim_word(assessment) {
                headline.set_word(StyledWord { text, style: StyleRole::Active });
            }
        }
        Progress::Verdict | Progress::Finished => {
            let verdict = Verdict::of(assessment, None)?;
            headline.explanation = verdict_sentences(summary, walkthrough, verdict);
            if let Some(word) = verdict_word(assessment, verdict) {
                headline.set_word(word);
            }
        }
    }
    Some(headline)
}

/// Returns the headline while a repair's steps are not yet known. The usual one could say
/// RECOVERED, which the first step would take back.
fn before_repair_steps(summary: &RunSummary<'_>, repair: &FaultChange) -> Option<Headline> {
    let text = interim_word(&summary.assessment)?;
    let word = StyledWord { text, style: StyleRole::Active };
    Some(Headline::new(word, [describe_change(summary, repair), String::new()]))
}

/// Lists the steps before the headline's own sentence, which stay for as long as there is room.
/// Returns `None` if the headline does not belong to a walkthrough.
pub(in crate::tui::overview) fn earlier_steps(summary: &RunSummary<'_>) -> Option<Vec<String>> {
    let Narration { walkthrough, progress } = summary.narration?;
    let count = match *progress {
        Progress::Waiting => return None,
        Progress::StepsShown(shown_count) => shown_count.saturating_sub(1),
        Progress::Verdict => walkthrough.events.len(),
        Progress::Finished => 0,
    };
    Some(numbered_steps(summary, walkthrough, count))
}

/// Returns the sentences for the first `count` steps.
fn numbered_steps(
    summary: &RunSummary<'_>,
    walkthrough: &Walkthrough,
    count: usize,
) -> Vec<String> {
    let clauses = walkthrough.events.iter().map(|step| wording::sentence(summary.session(), step));
    (1..=count)
        .zip(clauses)
        .map(|(number, clause)| format!("{number}. {}", english::sentence(&clause)))
        .collect()
}

/// Describes the injection or the repair itself, which comes before the first step.
fn describe_change(summary: &RunSummary<'_>, change: &FaultChange) -> String {
    if !change.is_repair {
        // Say what the fault did, whatever its status. The sentence stays until the first step, so
        // "has not acted yet" could become false on screen.
        return english::sentence(&fault_descriptions::describe_effect(
            summary.session(),
            &change.fault,
        ));
    }

    let repaired = summary.assessment.faults.iter().filter(|fault| change.has_ended(fault));
    if repaired.count() > 1 {
        return "The faults have ended.".to_owned();
    }
    format!("The {} fault has ended.", faults::class(&change.fault.spec).title())
}

/// Returns the verdict as a sentence, and the remark that goes below it.
fn verdict_sentences<'a>(
    summary: &'a RunSummary<'_>,
    walkthrough: &Walkthrough,
    mut verdict: Verdict<'a>,
) -> [String; 2] {
    // Of several violations of one kind, name the one that the lab's other screens explain.
    if let Outcome::Unsafe(first) = verdict.outcome {
        verdict.outcome = Outcome::Unsafe(summary.subject.in_place_of(first));
    }
    let mut sentence = english::sentence(&wording::verdict(verdict));
    if let Outcome::Unsafe(finding) | Outcome::AlreadyUnsafe(finding) = verdict.outcome {
        sentence = with_time(summary, finding, &sentence);
    }

    let fails_without_fault = summary.subject.fails_without_fault;
    let remark = wording::remark(&summary.assessment, walkthrough, verdict, fails_without_fault);
    [sentence, remark.map_or_default(|remark| english::sentence(&remark))]
}

/// Returns the verdict as a headline, if it is due and has another word than the `usual` one. This
/// is for compared runs, which show no steps.
pub(super) fn due_verdict(assessment: &Assessment<'_>, usual: &Headline) -> Option<Headline> {
    let change = assessment.latest_change.clone()?;
    if assessment.now < Walkthrough::without_events(assessment.session, change).verdict_at {
        return None;
    }
    let verdict = Verdict::of(assessment, None)?;
    let word = verdict_word(assessment, verdict).filter(|word| word.text != usual.status)?;
    Some(Headline::new(word, [english::sentence(&wording::verdict(verdict)), String::new()]))
}
