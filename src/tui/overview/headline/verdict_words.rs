//! Chooses the headline's word while the lab explains a fault step by step, and for its verdict on
//! whether the fault was tolerated.
//!
//! The headline usually has the word for the run's present `State`. A precise word, such as
//! NO QUORUM, is kept. One that only says how well requests are served, such as HEALTHY,
//! may be replaced: by `interim_word` during the steps, and by `verdict_word` after them.

use faultlab_analysis::narration::walkthrough::{Outcome, Verdict};
use faultlab_lab::assessment::{Assessment, FaultEffect, State};
use faultlab_lab::text::fault_descriptions;

use super::StyledWord;
use crate::tui::widgets::theme::StyleRole;

const GOOD_NEWS: StyleRole = StyleRole::Leader;
const WARNING: StyleRole = StyleRole::Active;

/// Returns the word to show during the steps, or `None` to keep the word for the state.
///
/// A word such as TOLERATED would be taken for the verdict, and one such as DEGRADED would come and
/// go with single requests. After a follower crashes, for example, CRASHED replaces both.
pub(super) fn interim_word(assessment: &Assessment<'_>) -> Option<&'static str> {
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

    // A burst of load counts as healed at once, before it has done its harm, so there is nothing
    // to recover from yet.
    let is_harm_due = fault.effect == FaultEffect::ExtraLoad && assessment.failure().is_none();
    Some(if is_healed && !is_harm_due {
        "RECOVERING"
    } else if has_failed_over(assessment) {
        "FAILOVER"
    } else {
        // The fault's own word, such as CRASHED.
        fault_descriptions::headline_word(&fault.fault.spec)
    })
}

/// Returns the verdict in one word, or `None` to keep the word for the state.
pub(in crate::tui::overview) fn verdict_word(
    assessment: &Assessment<'_>,
    verdict: Verdict<'_>,
) -> Option<StyledWord> {
    if !may_replace_state_word(assessment, verdict.outcome) {
        return None;
    }
    if let Some(word) = word_outside_fault_model(verdict) {
        return Some(word);
    }

    let (text, style) = match verdict.outcome {
        Outcome::Latent(_) => ("LATENT", GOOD_NEWS),
        Outcome::Tolerated | Outcome::Delayed => {
            (if has_failed_over(assessment) { "FAILOVER" } else { "TOLERATED" }, GOOD_NEWS)
        }
        Outcome::Recovered | Outcome::Resumed | Outcome::Cleared(_) => {
            (if has_failed_over(assessment) { "FAILOVER" } else { "RECOVERED" }, GOOD_NEWS)
        }
        Outcome::Lagging(_) | Outcome::Diverged => ("LAGGING", StyleRole::Error),
        Outcome::Degraded => ("DEGRADED", StyleRole::Failure),
        Outcome::Stopped | Outcome::Blocked | Outcome::Unblocked => {
            ("UNAVAILABLE", StyleRole::Failure)
        }
        Outcome::Unsafe(_) | Outcome::AlreadyUnsafe(_) => ("UNSAFE", StyleRole::Failure),
        _ => return None,
    };
    Some(StyledWord { text, style })
}

/// Returns whether the word for the state may give way to the word for a verdict's outcome.
fn may_replace_state_word(assessment: &Assessment<'_>, outcome: Outcome<'_>) -> bool {
    let is_latent = matches!(outcome, Outcome::Latent(_));
    // A latent fault has had no effect, so a failure has another cause, and LATENT would hide it.
    if is_latent && assessment.failure().is_some_and(|failure| !failure.is_over) {
        return false;
    }
    match assessment.state {
        State::Spreading | State::Converged => is_latent,
        State::Failover | State::Injected => true,
        state => is_only_about_service(state),
    }
}

/// Returns the word to use in place of TOLERATED if the fault breaks an assumption of the protocol.
/// This run came to no harm, but the protocol does not guarantee that.
fn word_outside_fault_model(verdict: Verdict<'_>) -> Option<StyledWord> {
    let has_broken_assumption = verdict.caveat.is_some();
    if !has_broken_assumption {
        return None;
    }
    let text = match verdict.outcome {
        Outcome::Tolerated => "UNHARMED",
        Outcome::Delayed => "DELAYED",
        _ => return None,
    };
    Some(StyledWord { text, style: WARNING })
}

/// Returns whether the fault breaks an assumption of the protocol. It is then not tolerated,
/// whatever the run does.
pub(super) fn breaks_assumption(assessment: &Assessment<'_>) -> bool {
    assessment.latest_change.is_some()
        && Verdict::of(assessment, None).is_some_and(|verdict| verdict.caveat.is_some())
}

/// Returns whether DEGRADED is more accurate than RECOVERING or UNAVAILABLE.
pub(super) fn is_only_degraded(assessment: &Assessment<'_>) -> bool {
    match assessment.state {
        // The fault is still active and no failover has worked around it, so the good requests may
        // be only a lull between bad ones.
        State::Recovering(_) => assessment.active_fault().is_some() && !has_failed_over(assessment),
        // Requests are waiting, but none has failed.
        State::Unavailable(_) => assessment.current.requests.counts.failed() == 0,
        _ => false,
    }
}

/// Returns whether the cluster has a stable leader, although the fault on its leader is not healed.
pub(super) fn has_failed_over(assessment: &Assessment<'_>) -> bool {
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
