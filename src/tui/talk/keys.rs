//! Decides whether a key press during a talk controls the talk, or goes to the run or an overlay.
//!
//! Many keys have a meaning in both, such as the arrows. The talk generally gets them while it is
//! *uncovered*: its run is *on script* (unchanged by the speaker), with nothing opened over it. At
//! a question, digits are the audience's vote counts, and must not inject faults.

use faultlab_course::talks::audience_votes::answer_letter;

use super::Presenter;
use super::navigate::is_playing_to_stop;
use super::votes::is_vote_prompt_open;
use crate::tui::incident::IncidentPlayer;
use crate::tui::incident::player::Page;
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::input::{Code, Key, Modifiers};
use crate::tui::lab::dialogs::share::Share;
use crate::tui::lab::explanation::Explanation;
use crate::tui::screen::Context;

/// Returns whether the screen shows the run as the talk prepared it, unchanged by the speaker.
pub(super) fn is_on_script(context: &Context<'_>) -> bool {
    let (Some(presenter), Some(lab)) = (context.get::<Presenter>(), context.lab()) else {
        return false;
    };
    !context.stack.is_home() && presenter.is_on_script(lab)
}

/// Returns whether the screen shows the talk's current slide, with nothing opened over it.
pub(super) fn is_uncovered(context: &Context<'_>) -> bool {
    let Some(lab) = context.lab() else { return false };
    let shows_incident_page =
        context.get::<IncidentPlayer>().is_some_and(|player| player.page != Page::Cascade);
    let shows_other_view =
        shows_incident_page || lab.panes.are_shown || lab.is_comparing() || lab.viewpoint.is_some();
    is_on_script(context) && !context.stack.has_overlay() && !shows_other_view
}

/// Returns whether the talk is paused at a question.
pub(super) fn is_at_question(context: &Context<'_>) -> bool {
    is_on_script(context)
        && context.get::<Presenter>().is_some_and(|presenter| presenter.stop.is_slide_start())
}

impl Presenter {
    /// Returns what a key does to the talk now, or `None` if it keeps its usual meaning.
    pub(super) fn action_of(&self, key: Key, context: &Context<'_>) -> Option<TalkAction> {
        let count = match (key.code, key.modifiers) {
            (Code::Char(digit @ '0'..='9'), Modifiers::NONE) if is_at_question(context) => {
                Some(TalkAction::Count(digit))
            }
            _ => None,
        };
        // Any key unblanks the screen.
        if self.is_blank {
            return count.or(Some(TalkAction::Blank));
        }
        if let Some(action) = context.keymap.talk_action(key)
            && self.takes_key(key, action, context)
        {
            return Some(action);
        }
        if !self.has_open_question(context) {
            return None;
        }

        let is_fault_key =
            matches!(context.keymap.lab_command(key), Some(Command::Class(_) | Command::Heal));
        count.or((is_fault_key || self.is_answer_letter(key)).then_some(TalkAction::Remind))
    }

    /// Returns whether a key that is bound to `action` performs it now.
    fn takes_key(&self, key: Key, action: TalkAction, context: &Context<'_>) -> bool {
        // The vote prompt keeps only the keys that are needed to enter counts.
        if is_vote_prompt_open(context.stack) {
            let is_prompt_key = matches!(
                key.code,
                Code::Enter | Code::Esc | Code::Backspace | Code::Char('0'..='9' | ' ' | ',')
            );
            return !is_prompt_key;
        }

        // Other prompts and text fields keep all keys but those of a presentation remote.
        let top = context.stack.top();
        if top.takes_text() || top.is_prompt() {
            let is_on_presentation_remote =
                matches!(key.code, Code::PageDown | Code::PageUp | Code::F(_));
            return is_on_presentation_remote && action != TalkAction::Vote;
        }

        // A key's binding outside talks must keep working while the speaker experiments with the run.
        // The keys for paging, restarting and blanking are exempt: they always control the talk.
        let is_always_for_talk = matches!(
            context.keymap.lab_command(key),
            None | Some(Command::Page(_) | Command::Again | Command::Moment)
        );
        match action {
            TalkAction::Vote => is_uncovered(context) && is_at_question(context),
            TalkAction::Results => is_uncovered(context) && self.votes().is_some(),
            TalkAction::Experiment => is_uncovered(context),
            TalkAction::Blank => is_always_for_talk || is_on_script(context),
            _ => is_always_for_talk || is_uncovered(context),
        }
    }

    /// Returns whether the talk shows a question whose answer is not yet revealed, and no overlay
    /// that has its own use for digits and letters.
    fn has_open_question(&self, context: &Context<'_>) -> bool {
        let stack = context.stack;
        let is_unanswered = is_at_question(context)
            || (self.answer_count() > 0 && is_on_script(context) && is_playing_to_stop(stack));
        is_unanswered
            && (!stack.has_overlay() || stack.top_is::<Explanation>() || stack.top_is::<Share>())
    }

    /// Returns whether `key` is the letter of an answer to the current question.
    fn is_answer_letter(&self, key: Key) -> bool {
        let Code::Char(letter) = key.code else { return false };
        let mut labels = (0..self.answer_count()).map(answer_letter);
        key.modifiers.without_shift() == Modifiers::NONE
            && labels.any(|label| label.eq_ignore_ascii_case(&letter))
    }
}
