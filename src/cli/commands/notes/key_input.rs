//! Turns keys in the notes window into commands for the talk.
//!
//! While the talk shows a question, the presenter can type the audience's *vote counts*, one number
//! for each answer. Throughout, `answer_count` is the number of answers, or 0 without a question.
//!
//! A key is first offered to the vote prompt (`edit_counts`), and otherwise looked up in the keymap
//! (`handle_command_key`). Either may queue a *command*, a line of text that holds an action or the
//! counts. [`Controls::send`] passes the commands to the talk one at a time.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use faultlab_course::talks::{Votes, audience_votes};
use itertools::Itertools;

use super::speaker_notes::Notes;
use crate::cli::{Result, talk_state};
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::paste_detection::InputItem;
use crate::tui::input::{Code, Event, Key, Modifiers};
use crate::tui::talk::notes_window_commands;

/// How long to wait for the talk to read a command. After that, queued commands are dropped, so
/// that they do not advance a talk that is restarted later.
const SEND_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum length of the audience vote counts that the presenter types, in characters.
const COUNTS_MAX: usize = 60;
const CTRL_C: Key = Key { code: Code::Char('c'), modifiers: Modifiers::CONTROL };

/// The keyboard state of the notes window.
pub(super) struct Controls {
    keymap: Keymap,
    /// The vote counts typed so far, while they are being entered.
    counts: Option<String>,
    /// The validation error for the typed vote counts, if any.
    counts_error: Option<String>,
    /// Commands that have not been sent yet.
    pending: VecDeque<String>,
    /// The time from which `SEND_TIMEOUT` is measured. It is reset when a command is sent to the
    /// talk, and whenever no command is waiting.
    last_sent: Instant,
    pub(super) should_quit: bool,
    pub(super) should_suspend: bool,
}

impl Controls {
    pub(super) fn new(keymap: Keymap) -> Controls {
        Controls {
            keymap,
            counts: None,
            counts_error: None,
            pending: VecDeque::new(),
            last_sent: Instant::now(),
            should_quit: false,
            should_suspend: false,
        }
    }

    pub(super) fn keymap(&self) -> &Keymap {
        &self.keymap
    }

    /// Handles an input event. `notes` is `None` if no talk is running.
    pub(super) fn handle_input(&mut self, notes: Option<&Notes>, input: InputItem) {
        let question = notes.and_then(Notes::question);
        let answer_count = question.map_or(0, |question| question.answers.len());
        // The talk has left its question, so any counts that were being typed are obsolete.
        if answer_count == 0 {
            self.discard_counts();
        }

        match input {
            InputItem::Event(Event::Key(key)) => {
                self.handle_key(notes, self.keymap.undo_terminal_quirks(key), answer_count);
            }
            InputItem::Event(Event::Paste(text)) if answer_count > 0 => self.paste(&text),
            InputItem::Burst(text) if answer_count > 0 => {
                self.paste(&text);
                // When a script types the vote counts, they arrive together with Enter as one burst
                // of text. Treat a trailing newline as Enter, and submit the counts.
                if text.ends_with('\n') {
                    self.submit_counts(answer_count);
                }
            }
            _ => {}
        }
    }

    fn handle_key(&mut self, notes: Option<&Notes>, key: Key, answer_count: usize) {
        if key == CTRL_C {
            self.should_quit = true;
            return;
        }
        let is_consumed = self.edit_counts(key, answer_count);
        if !is_consumed {
            self.handle_command_key(notes, key, answer_count);
        }
    }

    /// Applies a key to the vote counts being typed. Returns whether the key was consumed.
    fn edit_counts(&mut self, key: Key, answer_count: usize) -> bool {
        match (key.code, &mut self.counts) {
            // The prompt is open if `counts` is `Some`. Separators are accepted only then, but a
            // digit also opens the prompt.
            (Code::Char(c @ ('0'..='9' | ' ' | ',')), Some(_)) => self.append_count_char(c),
            (Code::Char(c @ '0'..='9'), None) if answer_count > 0 => self.append_count_char(c),
            (Code::Backspace, Some(counts)) => {
                counts.pop();
                self.counts_error = None;
            }
            (Code::Esc, Some(_)) => self.discard_counts(),
            // Enter at an empty prompt skips the vote, and advances the talk.
            (Code::Enter, Some(counts)) if counts.trim().is_empty() => {
                self.perform(TalkAction::Next, answer_count);
            }
            (Code::Enter, Some(_)) => self.submit_counts(answer_count),
            _ => return false,
        }
        true
    }

    /// Appends pasted text to the vote counts being typed.
    fn paste(&mut self, text: &str) {
        for c in text.split_whitespace().join(" ").chars() {
            self.append_count_char(c);
        }
    }

    fn append_count_char(&mut self, typed: char) {
        let counts = self.counts.get_or_insert_default();
        if counts.len() < COUNTS_MAX {
            counts.push(typed);
        }
        self.counts_error = None;
    }

    fn discard_counts(&mut self) {
        self.counts = None;
        self.counts_error = None;
    }

    /// Handles a key other than those that edit vote counts: talk navigation, quit or suspend.
    fn handle_command_key(&mut self, notes: Option<&Notes>, key: Key, answer_count: usize) {
        // Votes are taken only before a slide plays. At other times, treat the vote key as if it
        // had no talk action.
        let can_vote = notes.is_some_and(Notes::is_at_step_start);
        let mut talk_action =
            self.keymap.talk_action(key).filter(|action| can_vote || *action != TalkAction::Vote);
        if talk_action.is_none() {
            match self.keymap.lab_command(key) {
                Some(Command::Quit) => self.should_quit = true,
                Some(Command::Suspend) => self.should_suspend = true,
                _ => talk_action = fallback_action(key),
            }
        }

        if let Some(action) = talk_action
            && notes.is_some()
        {
            self.perform(action, answer_count);
        }
    }

    /// Queues an action for the talk, first submitting any vote counts that were typed. If the
    /// counts are invalid, shows an error and does not queue the action. Pressing the key again
    /// discards the counts. The talk's own window behaves the same way.
    fn perform(&mut self, action: TalkAction, answer_count: usize) {
        let Some(command) = notes_window_commands::command_for(action) else {
            // Only `Vote` has no command. It opens the prompt for the counts.
            self.counts.get_or_insert_default();
            return;
        };

        // Blanking the screen or returning to the slide leaves the prompt open.
        let ends_typing = !matches!(action, TalkAction::Blank | TalkAction::Resume);
        if ends_typing {
            let has_counts = self.counts.as_ref().is_some_and(|counts| !counts.trim().is_empty());
            // If an error is already shown, skip the submission, so that the counts are discarded.
            if has_counts && self.counts_error.is_none() {
                self.submit_counts(answer_count);
                if let Some(error) = &mut self.counts_error {
                    error.push_str(". Press the key again to continue without this vote.");
                    return;
                }
            }
            self.discard_counts();
        }
        self.queue(command.to_owned());
    }

    /// Queues the typed vote counts for the talk. They are validated here, so that errors do not
    /// appear on the projector.
    fn submit_counts(&mut self, answer_count: usize) {
        let Some(counts) = self.counts.take() else { return };
        // Count into a throwaway `Votes`, only to learn whether the text is valid.
        self.counts_error = Votes::default().count(&counts, answer_count).err();
        match self.counts_error {
            Some(_) => self.counts = Some(counts),
            None => self.queue(counts),
        }
    }

    pub(super) fn queue(&mut self, command: String) {
        self.pending.push_back(command);
    }

    /// Sends the next queued command, if the talk has read the previous one.
    pub(super) fn send(&mut self) -> Result<()> {
        let Some(command) = self.pending.front() else {
            self.last_sent = Instant::now();
            return Ok(());
        };
        let is_sent = talk_state::try_send_command(command)?;
        if is_sent {
            self.pending.pop_front();
            self.last_sent = Instant::now();
        } else if self.last_sent.elapsed() > SEND_TIMEOUT {
            self.pending.clear();
        }
        Ok(())
    }

    /// Returns the lines below the notes: the prompt for vote counts, or the key hints.
    pub(super) fn footer(&self, notes: Option<&Notes>) -> Vec<String> {
        if let Some(counts) = &self.counts
            && let Some(question) = notes.and_then(Notes::question)
        {
            let prompt = audience_votes::prompt(question.answers.len());
            return vec![self.counts_error.clone().unwrap_or(prompt), format!("> {counts}")];
        }

        let mut hints = Vec::new();
        if let Some(notes) = notes {
            for (action, label) in available_actions(notes) {
                hints.push((self.keymap.talk_key(action), label));
            }
        }
        hints.push((self.keymap.key(Command::Quit), "close"));

        let bound_hints = hints.iter().filter(|(key, _)| !key.is_empty());
        vec![bound_hints.map(|(key, label)| format!("{key} {label}")).join("  ")]
    }
}

/// Returns the action of a key that has no talk action, and does not quit or suspend.
fn fallback_action(key: Key) -> Option<TalkAction> {
    match key.code {
        Code::Enter => Some(TalkAction::Next),
        Code::Char('p') => Some(TalkAction::Previous),
        Code::Esc => Some(TalkAction::Resume),
        _ => None,
    }
}

/// Lists the actions to hint at in the talk's current position, with their labels.
fn available_actions(notes: &Notes) -> Vec<(TalkAction, &'static str)> {
    let mut actions = vec![(TalkAction::Next, "next"), (TalkAction::Previous, "back")];
    if notes.is_at_step_start() {
        actions.extend([(TalkAction::Blank, "blank"), (TalkAction::Vote, "count votes")]);
    } else {
        actions.extend([(TalkAction::Replay, "replay"), (TalkAction::Blank, "blank")]);
    }
    if notes.votes().is_some() {
        actions.push((TalkAction::Results, "votes"));
    }
    actions
}
