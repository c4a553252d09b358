//! Decides whether a key press during a talk controls the talk, or goes to the run or an overlay.
//!
//! Many keys have a meaning in both, such as the arrows. The talk generally gets them while it is
//! *uncovered*: its run is *on script* (unchanged by the speaker), with nothing opened over it. At
//! a question, digits are the audience's vote counts, and must not inject faults.

use faultlab_course::talks::Votes;
use faultlab_course::talks::audience_votes::answer_letter;

use super::navigate_talk::{is_at_question, is_on_script, is_playing_to_stop, is_uncovered};
use super::talk_votes::is_vote_prompt_open;
use super::{navigate_talk, prompt_keys};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::input::{Code, Key, Modifiers};
use crate::tui::overlays::modal_prompts::{Prompt, PromptPurpose};
use crate::tui::talk::presenter::Presenter;

/// Handles a key during a talk. Returns whether the key was consumed.
pub(crate) fn key(state: &mut State, key: impl Into<Key>) -> bool {
    let key = key.into();
    if !state.is_presenting() {
        return false;
    }

    // While the screen is blanked, any key unblanks it and does nothing else. The exception is a
    // digit pressed during a question, which also opens the prompt for vote counts.
    let was_blank = navigate_talk::unblank(state);
    if was_blank && !starts_vote_count(state, key) {
        return true;
    }

    if let Some(action) = state.keymap.talk_action(key)
        && is_talk_key(state, key, action)
    {
        navigate_talk::perform(state, action);
        return true;
    }

    if !has_open_question(state) {
        return false;
    }
    handle_key_during_question(state, key)
}

/// Opens the prompt for vote counts, or swallows a key that looks like an answer. Returns whether
/// the key was consumed.
fn handle_key_during_question(state: &mut State, key: Key) -> bool {
    if starts_vote_count(state, key) {
        state.ask(Prompt::text(PromptPurpose::VOTE_COUNTS));
        prompt_keys::handle_key(state, key);
        return true;
    }

    let is_fault_key =
        matches!(state.keymap.lab_command(key), Some(Command::Class(_) | Command::Heal));
    let looks_like_answer = is_fault_key || is_answer_letter(state, key);
    if looks_like_answer && is_at_question(state) {
        let vote = state.keymap.talk_key(TalkAction::Vote);
        let next = state.keymap.talk_key(TalkAction::Next);
        state.show_toast(format!(
            "Vote by show of hands. {vote} counts the votes; {next} shows the answer."
        ));
    }
    looks_like_answer
}

/// Returns whether `key` is a digit that is pressed at a question.
fn starts_vote_count(state: &State, key: Key) -> bool {
    let is_digit = matches!(key.code, Code::Char('0'..='9')) && key.modifiers == Modifiers::NONE;
    is_digit && is_at_question(state)
}

/// Types pasted text into the prompt for audience vote counts. If the talk is at a question and the
/// text is a valid set of counts, opens that prompt first. Returns whether the text was consumed.
pub(crate) fn paste(state: &mut State, text: &str) -> bool {
    let answer_count = state.presenter.as_deref().map_or(0, Presenter::answer_count);
    if state.overlay.is_none()
        && is_at_question(state)
        && Votes::default().count(text, answer_count).is_ok()
    {
        state.ask(Prompt::text(PromptPurpose::VOTE_COUNTS));
    }
    if !is_vote_prompt_open(state) {
        return false;
    }

    for character in text.chars() {
        let typed = if character.is_whitespace() { ' ' } else { character };
        if !typed.is_control() {
            prompt_keys::handle_key(state, Code::Char(typed).into());
        }
    }
    true
}

/// Returns whether `key` should perform the talk action `action` now, instead of its usual
/// function.
fn is_talk_key(state: &State, key: Key, action: TalkAction) -> bool {
    // The vote prompt keeps only the keys that are needed to enter counts.
    if is_vote_prompt_open(state) {
        let is_prompt_key = matches!(
            key.code,
            Code::Enter | Code::Esc | Code::Backspace | Code::Char('0'..='9' | ' ' | ',')
        );
        return !is_prompt_key;
    }

    // Other prompts and text fields keep all keys but those of a presentation remote.
    if state.has_text_input() || matches!(state.overlay.as_ref(), Some(Overlay::Prompt(_))) {
        let is_on_presentation_remote =
            matches!(key.code, Code::PageDown | Code::PageUp | Code::F(_));
        return is_on_presentation_remote && action != TalkAction::Vote;
    }

    // A key's binding outside talks must keep working while the speaker experiments with the run.
    // The keys for paging, restarting and blanking are exempt: they always control the talk.
    let has_other_use = !matches!(
        state.keymap.lab_command(key),
        None | Some(Command::Page(_) | Command::Again | Command::Moment)
    );
    let has_votes = state.presenter.as_deref().is_some_and(|presenter| presenter.votes().is_some());
    match action {
        TalkAction::Vote => is_uncovered(state) && is_at_question(state),
        TalkAction::Results => is_uncovered(state) && has_votes,
        TalkAction::Experiment => is_uncovered(state),
        TalkAction::Blank => !has_other_use || is_on_script(state),
        _ => !has_other_use || is_uncovered(state),
    }
}

/// Returns whether the talk is showing a question whose answer is not yet revealed. Returns `false`
/// while an overlay is open, except for the explanation panel and the share dialog.
fn has_open_question(state: &State) -> bool {
    let has_question =
        state.presenter.as_deref().is_some_and(|presenter| presenter.answer_count() > 0);
    let is_unanswered =
        is_at_question(state) || (has_question && is_on_script(state) && is_playing_to_stop(state));
    is_unanswered && matches!(state.overlay.as_ref(), None | Some(Overlay::Why | Overlay::Share(_)))
}

/// Returns whether `key` is the letter of an answer option in the talk's current question.
fn is_answer_letter(state: &State, key: Key) -> bool {
    let Some(presenter) = state.presenter.as_deref() else { return false };
    let Code::Char(letter) = key.code else { return false };
    let mut labels = (0..presenter.answer_count()).map(answer_letter);
    key.modifiers.without_shift() == Modifiers::NONE
        && labels.any(|label| label.eq_ignore_ascii_case(&letter))
}
