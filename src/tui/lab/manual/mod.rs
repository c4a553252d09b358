//! Manual mode: moves a run whose clock is stopped, by one message or one line of a script.
//!
//! A line of a script is a `Sentence`, such as one that delivers a message or fires a timer. The
//! user can type their own. The session's `Director` carries sentences out. The run is *quiet* when
//! nothing more will happen until the next one.

pub(crate) mod commands;
pub(crate) mod drawing;
pub(crate) mod offers;
pub(crate) mod screen;

pub(crate) use screen::ManualScreen;

use faultlab_lab::text::message_label;
use faultlab_lab::{RunCommand, Seek};
use faultlab_sim::kernel::director::{Clock, Director, Waiting};
use faultlab_sim::script::{Pattern, Sentence};
use faultlab_sim::{Address, EventId, Instant};
use faultlab_support::english;

use super::Lab;
use super::clock::STEPS_PER_SLICE;
use super::guidance::NoGuide;
use crate::tui::views::view_inputs::Selection;

/// The wall-clock time in which playback delivers the messages that are in flight together.
const ROUND_US: u64 = 500_000;
/// The bounds on the number of deliveries among which `ROUND_US` is divided.
const ROUND_MESSAGES_MIN: usize = 2;
const ROUND_MESSAGES_MAX: usize = 500;

#[derive(Debug, Default)]
pub(crate) struct ManualState {
    /// An index into `Session::waiting`. Without one, the next message to arrive is selected.
    pub selected: Option<usize>,
    /// Whether the nodes are drawn as cards, instead of as a sequence diagram.
    pub shows_stage: bool,
    /// The rows by which the user has scrolled the diagram.
    pub scroll: isize,
    /// Whether the latest action was to deliver one message of a script's line.
    pub is_single_step: bool,
    /// Whether the clock has just been started for a user who left a slide. They may press
    /// the key for running out of habit, which must not stop it.
    pub(crate) was_just_started: bool,
    pub(crate) history: Vec<UndoPoint>,
    /// The wall-clock time that playback has yet to spend on messages.
    played_us: u64,
}

impl ManualState {
    const fn reset_diagram(&mut self) {
        self.scroll = 0;
        self.is_single_step = false;
    }
}

/// The state before one of the user's actions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UndoPoint {
    steps: u64,
    selected: Option<usize>,
    next_record: EventId,
}

/// Returns whether a script's nodes are still starting. The lab skips start-up, so that the user's
/// first key press plays the script's first action.
fn is_starting(director: &Director) -> bool {
    let Some(next_line) = director.pending_lines.front() else { return false };
    matches!(next_line.sentence, Sentence::Start { .. }) || !director.is_quiet()
}

/// Returns whether the clock is stopped and work is pending, but no message is next.
fn is_writing_to_disk(director: &Director) -> bool {
    matches!(director.clock, Clock::StoppedSince(_))
        && !director.is_quiet()
        && director.next_arrival().is_none()
}

/// Returns whether a script has begun any line other than those that start its nodes.
fn is_past_setup(director: &Director) -> bool {
    director.begun.iter().any(|(line, _)| !matches!(line.sentence, Sentence::Start { .. }))
}

/// Returns the first record of the latest action, such as a request. A line that is a rule, such as
/// one that drops a message, belongs to the action before it.
fn start_of_current_line(director: &Director) -> Option<EventId> {
    let (_, first_record) = director.begun.iter().rfind(|(line, _)| !line.sentence.is_rule())?;
    Some(*first_record)
}

pub(in crate::tui) struct SelectedMessage {
    /// Its index among the waiting messages.
    pub index: usize,
    pub message: Waiting,
    /// How a sentence names it.
    pub pattern: Pattern,
}

impl Lab {
    /// Returns whether a press of the key that toggles manual mode is probably meant to start the
    /// clock. Leaving a slide has started it already, so the key would stop it instead.
    pub(crate) fn expects_start_key(&self) -> bool {
        self.manual.was_just_started && self.run.running && !self.has_unsaved_actions()
    }

    /// Makes the next press of the key of manual mode count.
    pub(crate) const fn stop_expecting_start_key(&mut self) {
        self.manual.was_just_started = false;
    }

    /// Returns whether the run moves only when the user says so.
    pub(in crate::tui) fn is_in_manual_mode(&self) -> bool {
        self.run.session.is_directed() && self.user_controls_time()
    }

    /// Returns whether Enter plays the script, instead of delivering the selected message.
    pub(in crate::tui) fn follows_script(&self) -> bool {
        if self.manual.selected.is_some() {
            return false;
        }
        self.has_next_line()
            || self.run.session.director().is_some_and(|director| !director.is_manual)
    }

    /// Returns whether a script is in control, and has lines left.
    pub(in crate::tui) fn has_next_line(&self) -> bool {
        if self.run.session.director().is_some_and(|director| !director.pending_lines.is_empty()) {
            return true;
        }
        // The next input may be a sentence that the user has typed. It is a line of the script only
        // if the script has one at that time.
        let Some(next) = self.run.session.next_input() else { return false };
        next.input.script_line().is_some()
            && self.run.session.scenario().script_lines().any(|line| line.at.0 == next.at.0)
    }

    pub(in crate::tui) fn is_quiet(&self) -> bool {
        self.run.session.director().is_none_or(Director::is_quiet)
    }

    /// Pauses a new run of a script before its first action.
    pub(in crate::tui) fn skip_script_setup(&mut self) {
        let has_started = self.run.session.position().steps > 0;
        if has_started || !self.run.session.scenario().is_scripted() || !self.user_controls_time() {
            return;
        }
        self.run.session.advance_to(self.run.session.clock(), u64::MAX);
        self.step_while_director(is_starting);
        self.run.running = false;
        self.refresh();
    }

    /// Steps the run for as long as it has a director that meets `condition`, and can move.
    fn step_while_director(&mut self, condition: fn(&Director) -> bool) {
        while self.run.session.director().is_some_and(condition) {
            if !self.run.session.step() {
                break;
            }
        }
    }

    /// Returns the selected node or client.
    pub(in crate::tui) fn selected_member(&self) -> Address {
        match self.run.selection {
            Selection::Member(member) => member,
            _ => self.target_node().unwrap_or(Address::Node(1)),
        }
    }

    pub(in crate::tui) fn selected_message(&self) -> Option<SelectedMessage> {
        let waiting = self.run.session.waiting();
        let next_arrival = self.run.session.director()?.next_arrival();
        let last_index = waiting.len().checked_sub(1)?;
        let index = match self.manual.selected {
            Some(selected) => selected.min(last_index),
            None => {
                waiting.iter().position(|message| Some(message.sent) == next_arrival).unwrap_or(0)
            }
        };
        let pattern = self.pattern_naming(&waiting, index);
        Some(SelectedMessage { index, message: waiting[index], pattern })
    }

    /// Returns the pattern that matches only the waiting message at `index`.
    fn pattern_naming(&self, waiting: &[Waiting], index: usize) -> Pattern {
        let Waiting { from, to, detail, .. } = waiting[index];
        let naming = self.run.session.naming();
        let label = message_label::name(&detail);
        let name = if naming.refers_to(label, &detail) { label } else { detail.kind.name };
        let pattern = Pattern { rank: None, name: name.to_owned(), from: Some(from), to: Some(to) };

        // Several messages may match, so add this one's position among them, counted from 1.
        let rank = waiting[..=index]
            .iter()
            .filter(|message| pattern.matches(message.from, message.to, &message.detail, naming))
            .count();
        Pattern { rank: Some(rank as u32), ..pattern }
    }

    pub(in crate::tui) fn read_sentence(&self, text: &str) -> Result<Sentence, String> {
        self.run.session.try_sentence(text).map_err(|error| {
            format!("{}; expected {}.", english::capitalised(&error.message), error.expected)
        })
    }

    /// Carries out a sentence, or says why it would do nothing.
    pub(in crate::tui) fn apply_sentence(&mut self, text: &str) -> Result<(), String> {
        let sentence = self.read_sentence(text)?;
        if !self.run.session.is_directed() && sentence != Sentence::StopClock {
            self.apply(RunCommand::Script(Sentence::StopClock), &mut NoGuide);
        }
        self.apply(RunCommand::Script(sentence.clone()), &mut NoGuide);

        self.run.running = matches!(sentence, Sentence::Wait(_) | Sentence::StartClock);
        self.run.event = None;
        self.run.jump = None;
        if sentence != Sentence::StartClock {
            self.panes.are_shown = false;
            self.comparison = None;
        }
        self.finish_step();
        Ok(())
    }

    /// Carries out a rule, such as "crash the receiver after the next such message", and the action
    /// that triggers it. `undo` takes both back together.
    pub(in crate::tui) fn apply_rule_and_action(
        &mut self,
        rule: &str,
        action: &str,
    ) -> Result<(), String> {
        self.apply_sentence(rule)?;
        let undo_points = self.manual.history.len();
        let result = self.apply_sentence(action);
        self.manual.history.truncate(undo_points);
        result
    }

    /// Makes the current position one that `undo` returns to, and discards what was undone.
    pub(in crate::tui) fn begin_action(&mut self) {
        let saved = self.saved_commands();
        self.run.session.forget_undone();
        self.limit_saved_to_common_prefix(&saved);
        self.add_undo_point();
    }

    /// Records an undo point. Unlike `begin_action`, this keeps what was undone.
    pub(crate) fn add_undo_point(&mut self) {
        self.manual.history.push(UndoPoint {
            steps: self.run.session.position().steps,
            selected: self.manual.selected,
            next_record: self.run.session.next_record(),
        });
        self.manual.reset_diagram();
    }

    /// Returns the first record of the user's latest action, or else of the script's current line.
    pub(in crate::tui) fn action_start(&self) -> EventId {
        let moves = self.run.session.position().steps;
        let before_action = self.manual.history.iter().rfind(|point| point.steps < moves);
        let action_start = before_action.map(|point| point.next_record);
        let line_start = self.run.session.director().and_then(start_of_current_line);
        action_start.max(line_start).unwrap_or(self.run.session.next_record())
    }

    /// Takes back the user's latest action, or else the latest command or move of a script. Returns
    /// whether the run has moved.
    pub(in crate::tui) fn undo(&mut self) -> bool {
        let position = self.run.session.position();
        self.manual.history.retain(|point| point.steps < position.steps);
        self.manual.reset_diagram();

        if let Some(point) = self.manual.history.pop() {
            self.manual.selected = point.selected;
            return self.seek(Seek::Steps(point.steps));
        }
        self.manual.selected = None;

        // A slide's lines are commands from before the lab was opened, and so are not in the
        // history.
        let latest_command = self.run.session.commands().iter().rfind(|(at, _)| *at <= position.at);
        if let Some((at, command)) = latest_command
            && *command != RunCommand::Script(Sentence::StopClock)
        {
            let before_command = Instant(at.0 - 1);
            return self.seek(Seek::Time(before_command));
        }

        // Take back one move of the script, but never the start of its nodes.
        if self.run.session.director().is_some_and(is_past_setup) {
            return self.seek(Seek::Steps(position.steps - 1));
        }
        false
    }

    /// Delivers the next message, or begins the next line. Returns `false` if there is neither.
    pub(in crate::tui) fn step_message(&mut self) -> bool {
        let has_next = !self.is_quiet() || self.has_next_line();
        let has_moved = if has_next { self.run.session.step() } else { false };
        self.finish_step();
        has_moved
    }

    /// Completes the disk writes that come before the next message.
    fn finish_step(&mut self) {
        self.step_while_director(is_writing_to_disk);
        self.manual.selected = None;
    }

    /// Plays until nothing is in flight, so that thinking time is never simulated.
    pub(crate) fn play_messages(&mut self, real_us: u64) {
        self.pacing.last_injection = None;
        if let Some(director) = self.run.session.director()
            && let Clock::RunningUntil(end) = director.clock
        {
            self.run.session.advance_to(end, STEPS_PER_SLICE);
        } else {
            self.deliver_due_messages(real_us);
        }

        // A comparison has no keys for single messages, so it plays on.
        if self.is_quiet() && self.is_comparing() {
            self.play_on();
        } else if self.is_quiet() || self.run.is_over() {
            self.run.running = false;
            self.manual.played_us = 0;
        }
        self.refresh();
    }

    /// Delivers one tick's share of the messages in flight, so that they all take `ROUND_US`.
    fn deliver_due_messages(&mut self, real_us: u64) {
        let messages_per_round =
            self.run.snapshot.flights.len().clamp(ROUND_MESSAGES_MIN, ROUND_MESSAGES_MAX) as u64;
        let message_us = ROUND_US / messages_per_round;
        self.manual.played_us += real_us.min(ROUND_US);
        while self.manual.played_us >= message_us && self.is_in_manual_mode() && !self.is_quiet() {
            self.manual.played_us -= message_us;
            self.step_message();
        }
    }

    /// Begins the next line of the script, or else starts the clock.
    pub(crate) fn play_on(&mut self) {
        if self.step_message() {
            self.run.running = true;
        } else {
            self.run.running = self.resume().is_ok();
        }
    }

    /// Leaves manual mode. If the user has only stopped the clock, the run is as it was before.
    pub(in crate::tui) fn leave_manual(&mut self) {
        let stop = RunCommand::Script(Sentence::StopClock);
        let has_only_stopped =
            self.run.session.commands().last().is_some_and(|(_, command)| *command == stop);
        // Undo the stop, and discard it so that it is not left in the run's commands.
        if has_only_stopped {
            while self.is_in_manual_mode() {
                if !self.undo() {
                    break;
                }
            }
            self.begin_action();
        }
        if self.is_in_manual_mode() {
            _ = self.resume();
        }
    }

    /// Lets the timers run again.
    pub(in crate::tui) fn resume(&mut self) -> Result<(), String> {
        if let Some(director) = self.run.session.director()
            && (director.is_manual || !director.pending_lines.is_empty() || !director.is_quiet())
        {
            return self.apply_sentence(&Sentence::StartClock.to_string());
        }
        // A script that is over starts the clock itself, which leaves nothing to save.
        self.begin_action();
        self.run.running = self.run.session.step();
        Ok(())
    }
}
