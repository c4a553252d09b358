//! Moves a run whose clock is stopped: by one message, by one line of a script, or by a sentence.

use super::Lab;
use super::clock::STEPS_PER_SLICE;
use crate::english;
use crate::lab::text::message_label;
use crate::lab::{RunCommand, Seek};
use crate::sim::kernel::director::{Clock, Director, Waiting};
use crate::sim::script::directive::Cue;
use crate::sim::script::{Pattern, Sentence};
use crate::sim::{Address, EventId, Instant};
use crate::tui::views::view_inputs::Selection;

/// The wall-clock time in which playback delivers the messages that are in flight together.
const ROUND_US: u64 = 500_000;

#[derive(Debug, Default)]
pub(in crate::tui) struct ManualState {
    /// An index into `Session::waiting`. Without one, the next message to arrive is selected.
    pub selected: Option<usize>,
    pub shows_stage: bool,
    /// The rows by which the user has scrolled the diagram.
    pub scroll: isize,
    /// Whether the latest action was to deliver one message of a script's line.
    pub is_single_step: bool,
    /// Whether the clock has just been started for a user who left a slide. In earlier releases
    /// they did that themselves, with the key that would now stop it.
    pub(super) was_just_started: bool,
    pub(super) history: Vec<Before>,
    played_us: u64,
}

/// How things stood before one of the user's actions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Before {
    moves: u64,
    selected: Option<usize>,
    next_record: EventId,
}

impl Lab {
    /// Returns whether the run moves only when the user says so.
    pub(in crate::tui) fn is_stopped(&self) -> bool {
        self.session.is_directed() && self.user_controls_time()
    }

    /// Returns whether the main key plays the script, and does not deliver a message.
    pub(in crate::tui) fn follows_script(&self) -> bool {
        self.manual.selected.is_none()
            && (self.has_next_line() || self.session.director().is_some_and(|it| !it.is_manual))
    }

    /// Returns whether a script is in control, and has lines left.
    pub(in crate::tui) fn has_next_line(&self) -> bool {
        let is_timed = |at| self.session.scenario().script().any(|line| line.at.0 == at);
        self.session.director().is_some_and(|it| !it.cues.is_empty())
            || self
                .session
                .next_input()
                .is_some_and(|it| Cue::of(&it.input).is_some() && is_timed(it.at.0))
    }

    pub(in crate::tui) fn is_quiet(&self) -> bool {
        self.session.director().is_none_or(Director::is_quiet)
    }

    /// Pauses a new run of a script before its first action.
    pub(in crate::tui) fn cue_script(&mut self) {
        if self.session.position().moves > 0
            || !self.session.scenario().is_scripted()
            || !self.user_controls_time()
        {
            return;
        }
        self.session.advance_to(self.session.clock(), u64::MAX);
        let is_setup = |it: &Director| {
            matches!(it.cues.front(), Some(Cue { sentence: Sentence::Start { .. }, .. }))
        };
        // What the nodes do as they start is no line's doing, and would take up the first key press.
        let is_starting = |it: &Director| !it.cues.is_empty() && (is_setup(it) || !it.is_quiet());
        while self.session.director().is_some_and(is_starting) && self.session.step() {}
        self.running = false;
        self.refresh();
    }

    /// Returns the selected node or client.
    pub(in crate::tui) fn selected_member(&self) -> Address {
        match self.selection() {
            Selection::Member(who) => who,
            _ => self.aimed().unwrap_or(Address::Node(1)),
        }
    }

    /// Returns the selected message with its index, and the pattern that names it.
    pub(in crate::tui) fn selected_message(&self) -> Option<(usize, Waiting, Pattern)> {
        let (all, next) = (self.session.waiting(), self.session.director()?.next_arrival());
        let index =
            self.manual.selected.or_else(|| all.iter().position(|it| Some(it.sent) == next));
        let index = index.unwrap_or(0).min(all.len().checked_sub(1)?);
        let Waiting { from, to, detail, .. } = all[index];
        let naming = self.session.naming();
        let shown = Some(message_label::name(&detail)).filter(|it| naming.means(it, &detail));
        let name = shown.unwrap_or(detail.kind.name).to_owned();
        let pattern = Pattern { rank: None, name, from: Some(from), to: Some(to) };
        let is_alike = |it: &&Waiting| pattern.matches((it.from, it.to, &it.detail), naming);
        let rank = all[..=index].iter().filter(is_alike).count();
        Some((index, all[index], Pattern { rank: Some(rank as u32), ..pattern }))
    }

    pub(in crate::tui) fn read_sentence(&self, text: &str) -> Result<Sentence, String> {
        self.session.try_sentence(text).map_err(|it| {
            format!("{}; expected {}.", english::capitalised(&it.message), it.expected)
        })
    }

    /// Carries out a sentence, or says why it would do nothing.
    pub(in crate::tui) fn say(&mut self, text: &str) -> Result<(), String> {
        let sentence = self.read_sentence(text)?;
        if !self.session.is_directed() && sentence != Sentence::Stop {
            self.apply(RunCommand::say(&Sentence::Stop));
        }
        self.apply(RunCommand::say(&sentence));
        self.running = matches!(sentence, Sentence::Wait(_) | Sentence::Resume);
        (self.event, self.jump) = (None, None);
        if sentence != Sentence::Resume {
            (self.details, self.other) = (false, None);
        }
        self.finish_step();
        Ok(())
    }

    /// Carries out a rule and the action that triggers it, which `undo` takes back together.
    pub(in crate::tui) fn say_both(&mut self, rule: &str, action: &str) -> Result<(), String> {
        self.say(rule)?;
        let actions = self.manual.history.len();
        let said = self.say(action);
        self.manual.history.truncate(actions);
        said
    }

    /// Makes the current position one that `undo` returns to, and discards what was undone.
    pub(in crate::tui) fn begin_action(&mut self) {
        let saved = self.saved_commands();
        self.session.forget_undone();
        self.keep_only_shared(&saved);
        let next = self.session.next_record();
        self.chains.retain(|chain| chain.finding.event < next);
        self.mark_action();
    }

    pub(super) fn mark_action(&mut self) {
        let (moves, next_record) = (self.session.position().moves, self.session.next_record());
        self.manual.history.push(Before { moves, selected: self.manual.selected, next_record });
        (self.manual.scroll, self.manual.is_single_step) = (0, false);
    }

    /// Returns the first record of the user's latest action, or else of the script's current line.
    pub(in crate::tui) fn action_start(&self) -> EventId {
        let (moves, next) = (self.session.position().moves, self.session.next_record());
        let own = self.manual.history.iter().rfind(|it| it.moves < moves).map(|it| it.next_record);
        let begun = self.session.director().into_iter().flat_map(|it| &it.begun);
        let line = begun.rev().find(|(cue, _)| !cue.sentence.is_rule()).map(|(_, first)| *first);
        own.max(line).unwrap_or(next)
    }

    pub(in crate::tui) fn undo(&mut self) -> bool {
        let here = self.session.position();
        self.manual.history.retain(|it| it.moves < here.moves);
        let has_begun = self.session.director().is_some_and(|it| {
            it.begun.iter().any(|(cue, _)| !matches!(cue.sentence, Sentence::Start { .. }))
        });
        let before = self.manual.history.pop().map(|it| (it.moves, it.selected));
        (self.manual.scroll, self.manual.is_single_step) = (0, false);
        // A slide's lines are commands from before the lab was opened, and so are not in the history.
        let mut commands = self.session.commands().iter().filter(|(at, _)| *at <= here.at);
        if before.is_none()
            && let Some((at, command)) = commands.next_back()
            && *command != RunCommand::say(&Sentence::Stop)
        {
            let before = Instant(at.0 - 1);
            self.manual.selected = None;
            return self.seek(Seek::Time(before));
        }
        let before = before.or(has_begun.then(|| (here.moves - 1, None)));
        self.manual.selected = before.and_then(|(_, selected)| selected);
        before.is_some_and(|(moves, _)| self.seek(Seek::Moves(moves)))
    }

    /// Delivers the next message, or begins the next line. Returns `false` if there is neither.
    pub(in crate::tui) fn step_message(&mut self) -> bool {
        let moved = (!self.is_quiet() || self.has_next_line()) && self.session.step();
        self.finish_step();
        moved
    }

    /// Completes the disk writes that come before the next message.
    fn finish_step(&mut self) {
        let is_busy = |it: &Director| {
            matches!(it.clock, Clock::StoppedSince(_))
                && !it.is_quiet()
                && it.next_arrival().is_none()
        };
        while self.session.director().is_some_and(is_busy) && self.session.step() {}
        self.manual.selected = None;
    }

    /// Plays until nothing is in flight, so that thinking time is never simulated.
    pub(super) fn play_messages(&mut self, real_us: u64) {
        self.pacing.last_injection = None;
        if let Some(Clock::RunningUntil(end)) = self.session.director().map(|it| it.clock) {
            self.session.advance_to(end, STEPS_PER_SLICE);
        } else {
            let pace = ROUND_US / self.scene.flights.len().clamp(2, 500) as u64;
            self.manual.played_us += real_us.min(ROUND_US);
            while self.manual.played_us >= pace && self.is_stopped() && !self.is_quiet() {
                self.manual.played_us -= pace;
                self.step_message();
            }
        }
        // A comparison has no keys for single messages, so it plays on.
        if self.is_quiet() && self.is_comparing() {
            self.play_on();
        } else if self.is_quiet() || self.is_over() {
            (self.running, self.manual.played_us) = (false, 0);
        }
        self.refresh();
    }

    /// Begins the next line of the script, or else starts the clock.
    pub(super) fn play_on(&mut self) {
        self.running = self.step_message() || self.resume().is_ok();
    }

    /// Leaves manual mode. If the user has only stopped the clock, the run is as it was before.
    pub(in crate::tui) fn leave_manual(&mut self) {
        let stop = RunCommand::say(&Sentence::Stop);
        if self.session.commands().last().is_some_and(|it| it.1 == stop) {
            while self.is_stopped() && self.undo() {}
            self.begin_action();
        }
        if self.is_stopped() {
            _ = self.resume();
        }
    }

    /// Lets the timers run again.
    pub(in crate::tui) fn resume(&mut self) -> Result<(), String> {
        if self
            .session
            .director()
            .is_some_and(|it| it.is_manual || !it.cues.is_empty() || !it.is_quiet())
        {
            return self.say(&Sentence::Resume.to_string());
        }
        // A script that is over starts the clock itself, which leaves nothing to save.
        self.begin_action();
        self.running = self.session.step();
        Ok(())
    }
}
