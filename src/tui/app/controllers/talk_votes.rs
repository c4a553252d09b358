//! Records the audience's votes on a talk's question. The speaker counts a show of hands, and types
//! one number for each answer, such as `12 7 3`.

use faultlab_course::talks::Votes;

use super::navigate_talk::save_progress;
use crate::tui::app::state::{Overlay, State};
use crate::tui::overlays::modal_prompts::{Prompt, PromptPurpose};

/// Returns whether the prompt for entering the audience's vote counts is open.
pub(crate) fn is_vote_prompt_open(state: &State) -> bool {
    matches!(
        state.overlay.as_ref(),
        Some(Overlay::Prompt(Prompt::Text { purpose: PromptPurpose::VOTE_COUNTS, .. }))
    )
}

/// Records the audience vote counts typed into the open prompt, and closes the prompt.
///
/// If the counts are invalid, shows why and returns `false`. A second call then discards them, so
/// that a speaker who has only a presentation remote can still move on.
pub(super) fn submit_counts(state: &mut State) -> bool {
    let Some(Overlay::Prompt(Prompt::Text {
        purpose: PromptPurpose::VOTE_COUNTS,
        input,
        error: wrong,
    })) = state.overlay.as_ref()
    else {
        return true;
    };
    let text = input.value().trim().to_owned();
    let was_rejected = wrong.is_some();

    let result = if text.is_empty() || was_rejected { Ok(()) } else { record_votes(state, &text) };
    if let Err(reason) = result {
        if let Some(Overlay::Prompt(Prompt::Text { error, .. })) = state.overlay.as_mut() {
            *error = Some(format!("{reason}. Press the key again to continue without this vote."));
        }
        return false;
    }

    state.overlay = None;
    true
}

/// Records the audience's vote counts for the talk's current question, parsed from `text`.
///
/// # Errors
/// Returns a message for the user if `text` is invalid.
pub(crate) fn record_votes(state: &mut State, text: &str) -> Result<(), String> {
    let Some(presenter) = state.presenter.as_deref_mut() else { return Ok(()) };
    presenter.count_votes(text)?;
    let progress = presenter.progress();
    let is_first_vote = !presenter.votes().is_some_and(Votes::are_both_in);

    state.toast = None;
    if is_first_vote {
        state.show_toast(
            "The first vote is recorded and hidden. Discuss with a neighbour, then vote again.",
        );
    }
    save_progress(state, &progress);
    Ok(())
}
