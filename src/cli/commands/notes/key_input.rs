//! Turns keys in the notes window into commands for the talk.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::speaker_notes::Notes;
use crate::cli::Result;
use crate::cli::commands::present;
use crate::talks::{Phase, Votes, audience_votes};
use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::paste_detection::InputItem;
use crate::tui::input::{Code, Event, Key, Modifiers};
use crate::tui::talk::notes_window_commands;

/// How long to wait for the talk to read a command. After that, queued commands are dropped, so
/// that they do not advance a talk that is restarted later.
const SEND_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum length of the audience vote counts that the presenter types, in characters.
const COUNTS_MAX: usize = 60;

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
    pub(super) quit: bool,
    pub(super) suspend: bool,
}

impl Controls {
    pub(super) fn new(keymap: Keymap) -> Controls {
        let (pending, last_sent) = (VecDeque::new(), Instant::now());
        Controls {
            keymap,
            counts: None,
            counts_error: None,
            pending,
            last_sent,
            quit: false,
            suspend: false,
        }
    }

    pub(super) fn keymap(&self) -> &Keymap {
        &self.keymap
    }

    /// Handles an input event. `notes` is `None` if no talk is running.
    pub(super) fn input(&mut self, notes: Option<&Notes>, arrival: InputItem) {
        let answers = notes.and_then(Notes::question).map_or(0, |asks| asks.answers.len());
        if answers == 0 {
            (self.counts, self.counts_error) = (None, None);
        }
        let key = match arrival {
            InputItem::Event(Event::Key(key)) => self.keymap.as_meant(key),
            InputItem::Event(Event::Paste(text)) if answers > 0 => return self.paste(&text),
            InputItem::Burst(text) if answers > 0 => {
                self.paste(&text);
                // When a script types the vote counts, they arrive together with Enter as one burst
                // of text. Treat a trailing newline as Enter, and submit the counts.
                if text.ends_with('\n') {
                    self.submit_counts(answers);
                }
                return;
            }
            _ => return,
        };
        if key == (Key { code: Code::Char('c'), held: Modifiers::CONTROL }) {
            self.quit = true;
        } else if !self.edit_counts(key, answers) {
            self.handle_command_key(notes, key, answers);
        }
    }

    /// Applies a key to the vote counts being typed. Returns whether the key was consumed.
    fn edit_counts(&mut self, key: Key, answers: usize) -> bool {
        match (key.code, &mut self.counts) {
            (Code::Char(c @ ('0'..='9' | ' ' | ',')), Some(_)) => self.append_count_char(c),
            (Code::Char(c @ '0'..='9'), None) if answers > 0 => self.append_count_char(c),
            (Code::Backspace, Some(counts)) => {
                counts.pop();
                self.counts_error = None;
            }
            (Code::Esc, Some(_)) => (self.counts, self.counts_error) = (None, None),
            (Code::Enter, Some(counts)) if counts.trim().is_empty() => {
                self.perform(TalkAction::Next, answers);
            }
            (Code::Enter, Some(_)) => self.submit_counts(answers),
            _ => return false,
        }
        true
    }

    /// Appends pasted text to the vote counts being typed.
    fn paste(&mut self, text: &str) {
        text.split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .chars()
            .for_each(|c| self.append_count_char(c));
    }

    fn append_count_char(&mut self, typed: char) {
        let counts = self.counts.get_or_insert_default();
        counts.extend((counts.len() < COUNTS_MAX).then_some(typed));
        self.counts_error = None;
    }

    /// Handles a key other than those that edit vote counts: talk navigation, quit or suspend.
    fn handle_command_key(&mut self, notes: Option<&Notes>, key: Key, answers: usize) {
        let is_asking = notes.is_some_and(|notes| notes.position().phase == Phase::Begins);
        let bound = self.keymap.talk_action(key).filter(|a| is_asking || *a != TalkAction::Vote);
        let action = match (bound, key.code, self.keymap.action(key)) {
            (Some(action), ..) => action,
            (_, _, Some(Action::Quit)) => return self.quit = true,
            (_, _, Some(Action::Suspend)) => return self.suspend = true,
            (_, Code::Enter, _) => TalkAction::Next,
            (_, Code::Char('p'), _) => TalkAction::Previous,
            (_, Code::Esc, _) => TalkAction::Resume,
            _ => return,
        };
        if notes.is_some() {
            self.perform(action, answers);
        }
    }

    /// Queues an action for the talk, first submitting any vote counts that were typed. If the
    /// counts are invalid, shows an error and does not queue the action. Pressing the key again
    /// discards the counts. The talk's own window behaves the same way.
    fn perform(&mut self, action: TalkAction, answers: usize) {
        let Some(command) = notes_window_commands::command_for(action) else {
            self.counts.get_or_insert_default();
            return;
        };
        if !matches!(action, TalkAction::Blank | TalkAction::Resume) {
            let has_counts = self.counts.as_ref().is_some_and(|counts| !counts.trim().is_empty());
            if has_counts && self.counts_error.is_none() {
                self.submit_counts(answers);
                if let Some(refusal) = &mut self.counts_error {
                    return refusal
                        .push_str(". Press the key again to continue without this vote.");
                }
            }
            (self.counts, self.counts_error) = (None, None);
        }
        self.queue(command.to_owned());
    }

    /// Queues the typed vote counts for the talk. They are validated here, so that errors do not
    /// appear on the projector.
    fn submit_counts(&mut self, answers: usize) {
        let Some(counts) = self.counts.take() else { return };
        self.counts_error = Votes::default().count(&counts, answers).err();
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
        if self.pending.front().map_or(Ok(true), |command| present::ask(command))? {
            self.pending.pop_front();
            self.last_sent = Instant::now();
        } else if self.last_sent.elapsed() > SEND_TIMEOUT {
            self.pending.clear();
        }
        Ok(())
    }

    /// Returns the lines below the notes: the prompt for vote counts, or the key hints.
    pub(super) fn footer(&self, notes: Option<&Notes>) -> Vec<String> {
        let question = notes.and_then(Notes::question);
        if let Some((counts, question)) = self.counts.as_ref().zip(question) {
            let prompt = audience_votes::prompt(question.answers.len());
            return vec![self.counts_error.clone().unwrap_or(prompt), format!("> {counts}")];
        }
        let is_asking = notes.is_some_and(|notes| notes.position().phase == Phase::Begins);
        let hints = [
            (TalkAction::Next, "next", true),
            (TalkAction::Previous, "back", true),
            (TalkAction::Replay, "replay", !is_asking),
            (TalkAction::Blank, "blank", true),
            (TalkAction::Vote, "count votes", is_asking),
            (TalkAction::Results, "votes", notes.and_then(Notes::votes).is_some()),
        ];
        let hints = hints.into_iter().filter(|(.., applies)| *applies && notes.is_some());
        let hints = hints.map(|(action, word, _)| (self.keymap.talk_key(action), word));
        let hints = hints.chain([(self.keymap.key(Action::Quit), "close")]);
        let hints = hints.filter(|(key, _)| !key.is_empty());
        vec![hints.map(|(key, word)| format!("{key} {word}")).collect::<Vec<_>>().join("  ")]
    }
}
