//! Decides whether a key press during a talk controls the talk, or goes to the run or an overlay.

use super::navigate_talk::{
    is_at_question, is_on_script, is_playing_to_stop, is_uncovered, is_vote_prompt_open,
};
use super::{navigate_talk, prompt_keys};
use crate::talks::Votes;
use crate::talks::audience_votes::answer_letter;
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::{Code, Key, Modifiers};
use crate::tui::overlays::modal_prompts::{Ask, Prompt};

/// Handles a key during a talk. Returns whether the key was consumed.
pub fn key(state: &mut State, key: impl Into<Key>) -> bool {
    let key = key.into();
    if !state.is_presenting() {
        return false;
    }
    let is_digit = matches!(key.code, Code::Char('0'..='9')) && key.held == Modifiers::NONE;
    // While the screen is blanked, any key unblanks it and does nothing else. The exception is a
    // digit pressed during a question, which also opens the prompt for vote counts.
    if navigate_talk::unblank(state) && !(is_digit && is_at_question(state)) {
        return true;
    }
    if let Some(action) =
        state.keymap.talk_action(key).filter(|command| is_talk_key(state, key, *command))
    {
        navigate_talk::perform(state, action);
        return true;
    }
    if !has_open_question(state) {
        return false;
    }
    if is_digit && is_at_question(state) {
        state.ask(Prompt::text(Ask::Hands));
        prompt_keys::handle_key(state, key);
        return true;
    }
    let injects = matches!(state.keymap.action(key), Some(Action::Class(_) | Action::Heal));
    let is_answer = injects || is_answer_letter(state, key);
    if is_answer && is_at_question(state) {
        let [vote, next] = [TalkAction::Vote, TalkAction::Next].map(|a| state.keymap.talk_key(a));
        state.say(format!(
            "Vote by show of hands. {vote} counts the votes; {next} shows the answer."
        ));
    }
    is_answer
}

/// Types pasted text into the prompt for audience vote counts. If the talk is at a question and the
/// text is a valid set of counts, opens that prompt first. Returns whether the text was consumed.
pub(crate) fn paste(state: &mut State, text: &str) -> bool {
    let answers = state.presenter().map_or(0, |show| show.answer_count());
    if !state.has_overlay()
        && is_at_question(state)
        && Votes::default().count(text, answers).is_ok()
    {
        state.ask(Prompt::text(Ask::Hands));
    }
    if !is_vote_prompt_open(state) {
        return false;
    }
    for c in text.chars().filter(|c| c.is_whitespace() || !c.is_control()) {
        prompt_keys::handle_key(state, Code::Char(if c.is_whitespace() { ' ' } else { c }).into());
    }
    true
}

/// Returns whether `key` should perform the talk action `action` now, instead of its usual
/// function.
fn is_talk_key(state: &State, key: Key, action: TalkAction) -> bool {
    if is_vote_prompt_open(state) {
        let edits = matches!(key.code, Code::Enter | Code::Esc | Code::Backspace);
        return !edits && !matches!(key.code, Code::Char('0'..='9' | ' ' | ','));
    }
    if state.has_text_input() || matches!(state.overlay(), Some(Overlay::Prompt(_))) {
        let is_remote = matches!(key.code, Code::PageDown | Code::PageUp | Code::F(_));
        return is_remote && action != TalkAction::Vote;
    }
    // `is_shared` is true if `key` is also bound outside talks. That binding must keep working
    // while the speaker experiments with the run. The paging and restart keys are exempt: they
    // always control the talk.
    let is_shared =
        !matches!(state.keymap.action(key), None | Some(Action::Page(_) | Action::Again));
    let has_votes = state.presenter().is_some_and(|show| show.votes().is_some());
    match action {
        TalkAction::Vote => is_uncovered(state) && is_at_question(state),
        TalkAction::Results => is_uncovered(state) && has_votes,
        TalkAction::Experiment => is_uncovered(state),
        TalkAction::Blank => !is_shared || is_on_script(state),
        _ => !is_shared || is_uncovered(state),
    }
}

/// Returns whether the talk is showing a question whose answer is not yet revealed. Returns `false`
/// while an overlay is open, except for the explanation panel and the share dialog.
fn has_open_question(state: &State) -> bool {
    let has_question = state.presenter().is_some_and(|show| show.answer_count() > 0);
    let is_open =
        is_at_question(state) || has_question && is_on_script(state) && is_playing_to_stop(state);
    is_open && matches!(state.overlay(), None | Some(Overlay::Why | Overlay::Share(_)))
}

/// Returns whether `key` is the letter of an answer option in the talk's current question.
fn is_answer_letter(state: &State, key: Key) -> bool {
    let (Some(show), Code::Char(letter)) = (state.presenter(), key.code) else { return false };
    let mut labels = (0..show.answer_count()).map(answer_letter);
    key.held.without_shift() == Modifiers::NONE
        && labels.any(|own| own.eq_ignore_ascii_case(&letter))
}
