//! Records the audience's votes on a talk's question. The speaker counts a show of hands, and types
//! one number for each answer, such as `12 7 3`.

use faultlab_course::talks::{Votes, audience_votes};

use super::Presenter;
use super::keys::is_at_question;
use super::navigate::save_progress;
use crate::tui::dialogs::TextPrompt;
use crate::tui::input::Code;
use crate::tui::input::command::TalkAction;
use crate::tui::screen::{Stack, State, then};

/// Returns whether the prompt for the vote counts is on top. No other prompt hides what is typed.
pub(crate) fn is_vote_prompt_open(stack: &Stack) -> bool {
    stack.top().downcast::<TextPrompt>().is_some_and(|prompt| prompt.is_secret)
}

/// Asks for the vote counts. They are hidden, so that the audience cannot see how others voted.
pub(super) fn ask(state: &mut State) {
    let answer_count = state.presenter().map_or(0, Presenter::answer_count);
    let mut prompt = TextPrompt::new(audience_votes::prompt(answer_count), |text, host| {
        if let Some(presenter) = host.get_mut::<Presenter>() {
            presenter.count_votes(text)?;
        }
        Ok(then(confirm_count))
    });
    prompt.is_secret = true;
    state.stack.close_overlays();
    state.stack.push(Box::new(prompt));
}

/// Types text into the prompt, which is opened if necessary.
pub(super) fn type_counts(state: &mut State, text: &str) {
    if !is_vote_prompt_open(&state.stack) {
        ask(state);
    }
    let Some(prompt) = state.stack.get_mut::<TextPrompt>() else { return };
    for character in text.chars() {
        let typed = if character.is_whitespace() { ' ' } else { character };
        if !typed.is_control() {
            prompt.type_key(Code::Char(typed).into());
        }
    }
}

/// Types pasted text into the open prompt for the vote counts. If the talk is at a question and the
/// text is a valid set of counts, opens that prompt first. Returns whether the text was consumed.
pub(crate) fn paste(state: &mut State, text: &str) -> bool {
    let answer_count = state.presenter().map_or(0, Presenter::answer_count);
    let starts_count = !state.stack.has_overlay()
        && is_at_question(&state.context())
        && Votes::default().count(text, answer_count).is_ok();
    let is_counts = starts_count || is_vote_prompt_open(&state.stack);
    if is_counts {
        type_counts(state, text);
    }
    is_counts
}

/// Says how to vote, after a key that looks like an answer.
pub(super) fn remind(state: &mut State) {
    if is_at_question(&state.context()) {
        let vote = state.keymap.talk_key(TalkAction::Vote);
        let next = state.keymap.talk_key(TalkAction::Next);
        state.show_toast(format!(
            "Vote by show of hands. {vote} counts the votes; {next} shows the answer."
        ));
    }
}

/// Records the vote counts typed into the open prompt, if there is one, and closes it.
///
/// If the counts are invalid, shows why and returns `false`. A second call then discards them, so
/// that a speaker who has only a presentation remote can still move on.
pub(super) fn submit_counts(state: &mut State) -> bool {
    let Some(prompt) =
        state.stack.get::<TextPrompt>().filter(|_| is_vote_prompt_open(&state.stack))
    else {
        return true;
    };
    let text = prompt.answer().to_owned();
    let was_rejected = prompt.error.is_some();

    if !text.is_empty()
        && !was_rejected
        && let Err(reason) = record(state, &text)
    {
        if let Some(prompt) = state.stack.get_mut::<TextPrompt>() {
            prompt.error =
                Some(format!("{reason}. Press the key again to continue without this vote."));
        }
        return false;
    }
    state.stack.close_top();
    true
}

/// Records the audience's vote counts for the current question, or says why `text` is invalid.
pub(super) fn record(state: &mut State, text: &str) -> Result<(), String> {
    if let Some(presenter) = state.presenter_mut() {
        presenter.count_votes(text)?;
    }
    confirm_count(state);
    Ok(())
}

/// Saves the votes that have just been counted, and says what follows the first round.
fn confirm_count(state: &mut State) {
    let Some(presenter) = state.presenter() else { return };
    let progress = presenter.progress();
    let is_first_vote = !presenter.votes().is_some_and(Votes::are_both_in);

    state.toast = None;
    if is_first_vote {
        state.show_toast(
            "The first vote is recorded and hidden. Discuss with a neighbour, then vote again.",
        );
    }
    save_progress(state, &progress);
}
