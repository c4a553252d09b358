//! The headline during a walkthrough.
//!
//! A *walkthrough* explains what follows from one *occasion*: the injection or the repair of a
//! fault. The headline shows the deciding events as numbered steps, one at a time, and then a
//! *verdict* on whether the protocol tolerated the fault.
//!
//! `headline` starts from the *usual* headline, which describes the run's present `State`, and
//! adapts it to the walkthrough's progress:
//!
//! - Before any steps: it only corrects a misleading word.
//! - During the steps: it shows the current step, with an interim word such as RECOVERING.
//! - At the end: it shows the verdict, with a word such as TOLERATED.

use super::explanation::with_time;
use super::{Headline, StyledWord};
use crate::english;
use crate::faults;
use crate::lab::assessment::{Assessment, FaultEffect, State};
use crate::lab::text::fault_descriptions;
use crate::narration::walkthrough::{Outcome, Verdict, Walkthrough, wording};
use crate::tui::overview::focus::{Narration, Progress};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

/// Returns the replacement for the `usual` headline, if there is a walkthrough.
pub(super) fn headline(summary: &RunSummary<'_>, usual: &Headline) -> Option<Headline> {
    let Narration { walkthrough, stage } = summary.narration?;
    let assessment = &summary.assessment;
    let mut headline = usual.clone();
    // While the old leader is still down, say FAILOVER. RECOVERED would suggest that it has
    // restarted.
    if assessment.state == State::Recovered && has_failed_over(assessment) {
        "FAILOVER".clone_into(&mut headline.word);
    }

    match *stage {
        Progress::Waiting if is_only_degraded(assessment) => {
            "DEGRADED".clone_into(&mut headline.word);
        }
        Progress::Waiting => {}
        Progress::Events(shown_count) => {
            let latest_step = numbered_steps(summary, walkthrough, shown_count).pop();
            let sentence = latest_step.unwrap_or_else(|| describe_occasion(summary, walkthrough));
            headline.says = [sentence, String::new()];
            if let Some(text) = interim_word(assessment) {
                headline.set_word(StyledWord { text, style: StyleRole::Active });
            }
        }
        Progress::Verdict | Progress::Past => {
            let verdict = Verdict::of(assessment, None)?;
            headline.says = verdict_sentences(summary, walkthrough, verdict);
            if let Some(word) = verdict_word(assessment, verdict) {
                headline.set_word(word);
            }
        }
    }
    Some(headline)
}

/// Lists the steps before the headline's own sentence, which stay for as long as there is room.
/// Returns `None` if the headline is not that of a walkthrough.
pub(in crate::tui::overview) fn earlier_steps(summary: &RunSummary<'_>) -> Option<Vec<String>> {
    let Narration { walkthrough, stage } = summary.narration?;
    let count = match *stage {
        Progress::Waiting => return None,
        Progress::Events(shown_count) => shown_count.saturating_sub(1),
        Progress::Verdict => walkthrough.events.len(),
        Progress::Past => 0,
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
fn describe_occasion(summary: &RunSummary<'_>, walkthrough: &Walkthrough) -> String {
    let occasion = &walkthrough.occasion;
    if !occasion.is_repair {
        // Say what the fault did, whatever its status. The sentence stays until the first step, so
        // "has not acted yet" could become false on screen.
        return english::sentence(&fault_descriptions::broke(summary.session(), &occasion.fault));
    }

    let repaired = summary.assessment.faults.iter().filter(|fault| occasion.has_ended(fault));
    if repaired.count() > 1 {
        return "The faults have ended.".to_owned();
    }
    format!("The {} fault has ended.", faults::class(&occasion.fault.spec).title())
}

/// Returns the word to show during the steps, if the usual one would be taken for the verdict, or
/// would come and go with single requests.
fn interim_word(assessment: &Assessment<'_>) -> Option<&'static str> {
    let fault = assessment.fault()?;
    let is_healed = fault.healed.is_some();
    // CONVERGED is only about the newest update. A node that has just returned may still lack older
    // ones, so that word is replaced too.
    let is_catching_up = assessment.state == State::Converged && is_healed;
    if !is_only_about_service(assessment.state) && !is_catching_up {
        return None;
    }
    // RECOVERING would be wrong while another fault is active.
    if is_healed && assessment.other_fault().is_some() {
        return None;
    }

    // A burst of load counts as healed at once, before it has done its harm. That is no recovery.
    let is_harm_due = fault.effect == FaultEffect::ExtraLoad && assessment.failure().is_none();
    Some(if is_healed && !is_harm_due {
        "RECOVERING"
    } else if has_failed_over(assessment) {
        "FAILOVER"
    } else {
        // The fault's own word, such as CRASHED.
        fault_descriptions::loud(&fault.fault.spec)
    })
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

    let fails_without_fault = summary.subject.is_cleared;
    let remark = wording::remark(&summary.assessment, walkthrough, verdict, fails_without_fault);
    [sentence, remark.map(|remark| english::sentence(&remark)).unwrap_or_default()]
}

/// Returns the verdict as a headline, if it is due and has another word than the `usual` one. This
/// is for compared runs, which show no steps.
pub(super) fn due_verdict(assessment: &Assessment<'_>, usual: &Headline) -> Option<Headline> {
    let occasion = assessment.latest_change.clone()?;
    if assessment.now < Walkthrough::without_events(assessment.session, occasion).verdict_at {
        return None;
    }
    let verdict = Verdict::of(assessment, None)?;
    let word = verdict_word(assessment, verdict).filter(|word| word.text != usual.word)?;
    Some(Headline::new(word, [english::sentence(&wording::verdict(verdict)), String::new()]))
}

/// Returns the verdict in one word, unless the state has a more precise one, such as NO QUORUM.
pub(in crate::tui::overview) fn verdict_word(
    assessment: &Assessment<'_>,
    verdict: Verdict<'_>,
) -> Option<StyledWord> {
    let state = assessment.state;
    let is_spreading = matches!(state, State::Spreading | State::Converged);
    let is_replaceable = is_only_about_service(state)
        || is_spreading
        || matches!(state, State::Failover | State::Injected);
    if !is_replaceable {
        return None;
    }

    let is_failing = assessment.failure().is_some_and(|failure| !failure.is_over);
    let has_broken_assumption = verdict.caveat.is_some();
    // `Leader` is the style for good news, and `Active` for a warning.
    let (text, style) = match verdict.outcome {
        // This fault has had no effect, so another one is causing the failure. Keep the word for
        // that.
        Outcome::Latent(_) if is_failing => return None,
        Outcome::Latent(_) => ("LATENT", StyleRole::Leader),
        // SPREADING and CONVERGED give way only to LATENT.
        _ if is_spreading => return None,
        // The protocol does not promise to tolerate this fault, so do not say TOLERATED.
        Outcome::Tolerated if has_broken_assumption => ("UNHARMED", StyleRole::Active),
        Outcome::Delayed if has_broken_assumption => ("DELAYED", StyleRole::Active),
        // No harm is going on, and a new leader has replaced the faulty one.
        outcome if outcome.is_calm() && has_failed_over(assessment) => {
            ("FAILOVER", StyleRole::Leader)
        }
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
    };
    Some(StyledWord { text, style })
}

/// Returns whether the fault breaks an assumption of the protocol. It is then not tolerated,
/// whatever the run does.
pub(super) fn breaks_assumption(assessment: &Assessment<'_>) -> bool {
    assessment.latest_change.is_some()
        && Verdict::of(assessment, None).is_some_and(|verdict| verdict.caveat.is_some())
}

/// Returns whether DEGRADED is more accurate than the word for the state. A lull between two bad
/// requests is no recovery, and a wait in which no request has failed is no outage.
fn is_only_degraded(assessment: &Assessment<'_>) -> bool {
    match assessment.state {
        State::Recovering(_) => assessment.active_fault().is_some() && !has_failed_over(assessment),
        State::Unavailable(_) => assessment.current.requests.counts.failed() == 0,
        _ => false,
    }
}

/// Returns whether the cluster has a stable leader, although the fault on its leader is not healed.
fn has_failed_over(assessment: &Assessment<'_>) -> bool {
    assessment.fault().is_some_and(|fault| fault.healed.is_none() && fault.has_hit_leader)
        && assessment.cluster.has_stable_leader(assessment.session)
}

/// Returns whether a state says only how well requests are served, and not why.
const fn is_only_about_service(state: State<'_>) -> bool {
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
