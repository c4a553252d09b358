//! Moves through a talk and puts its runs on the screen.
//!
//! A talk consists of slides. A *stop* is a position at which it pauses: the title, the start of a
//! slide (where a question may be asked), or the end of a slide. `jump_to` shows a stop at once,
//! and `play` animates the way there.
//!
//! A slide's figure is either an animation of its own, or part of a run in the lab's overview.
//!
//! The speaker can also change the run (`experiments`), until `resume` restores the current
//! stop. `votes` records the audience's answers to a question.

use faultlab_course::talks::{SavedTalk, TalkPosition};
use faultlab_lab::Session;

use super::experiments::begin_experiment;
use super::keys::{is_at_question, is_on_script, is_uncovered};
use super::presenter::{self, Presenter, TalkMode};
use super::votes::{self, is_vote_prompt_open};
use crate::tui::cast::motion;
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::lab::Lab;
use crate::tui::lab::guidance::Bounds;
use crate::tui::screen::startup_options::TalkStart;
use crate::tui::screen::{Stack, State};

/// Opens a talk in place of whatever is open, and of any other talk.
pub(crate) fn open(state: &mut State, start: TalkStart) {
    let stop = start.stop;
    let notes = start.talk.replay_notes.join("; ");
    state.stack.close_overlays();
    state.stack.close_talk();
    state.stack.push(Box::new(Presenter::new(start)));
    jump_to(state, stop);
    if !notes.is_empty() {
        state.show_toast(notes);
    }
}

/// Performs a presenter action, such as going to the talk's next slide. While the screen is
/// blanked, any action but the count of votes only unblanks it.
pub(crate) fn perform(state: &mut State, action: TalkAction) {
    let Some(presenter) = state.presenter_mut() else { return };
    let was_blank = std::mem::take(&mut presenter.is_blank);
    if was_blank && !matches!(action, TalkAction::Count(_)) {
        return;
    }

    // If the prompt for vote counts is open, most actions submit it first.
    let keeps_prompt = matches!(
        action,
        TalkAction::Blank | TalkAction::Resume | TalkAction::Vote | TalkAction::Count(_)
    );
    if !keeps_prompt {
        let may_go_on = votes::submit_counts(state);
        if !may_go_on {
            return;
        }
    }

    let Some(presenter) = state.presenter_mut() else { return };
    match action {
        TalkAction::Next => advance(state),
        TalkAction::Previous => back(state),
        TalkAction::Blank => presenter.is_blank = true,
        TalkAction::Replay => replay_step(state),
        TalkAction::Resume => resume(state),
        TalkAction::Vote => {
            if is_at_question(&state.context()) && !state.stack.has_overlay() {
                votes::ask(state);
            }
        }
        TalkAction::Count(digit) => votes::type_counts(state, &digit.to_string()),
        TalkAction::Remind => votes::remind(state),
        TalkAction::Results => {
            let has_hidden_votes = presenter.mode == TalkMode::Slide && presenter.votes().is_some();
            presenter.show_votes(has_hidden_votes);
        }
        TalkAction::Experiment => begin_experiment(state),
    }
}

/// Returns to the talk's current slide, unless it is already shown.
pub(crate) fn resume(state: &mut State) {
    let Some(stop) = state.presenter().map(|presenter| presenter.stop) else { return };
    if !is_uncovered(&state.context()) && !is_vote_prompt_open(&state.stack) {
        jump_to(state, stop);
    }
}

/// Returns whether the slide or its run is still playing towards the talk's next pause.
pub(crate) fn is_playing_to_stop(stack: &Stack) -> bool {
    stack.get().is_some_and(presenter::is_playing_to_stop)
        || stack.get().is_some_and(Presenter::is_animating)
}

/// Advances the talk to its next pause. If the run is still playing, skips to the end of that
/// playback instead.
fn advance(state: &mut State) {
    let Some(presenter) = state.presenter() else { return };
    let current = presenter.stop;
    if is_playing_to_stop(&state.stack) {
        jump_to(state, current);
    } else if let Some(next) = presenter.talk.after(current) {
        play(state, next);
    } else {
        jump_to(state, current);
        let quit = state.keymap.key(Command::Quit);
        state.show_toast(format!("End of the talk. Press {quit} to quit."));
    }
}

/// Goes back to the previous position at which the talk pauses.
fn back(state: &mut State) {
    let Some(presenter) = state.presenter() else { return };
    let previous = presenter.talk.before(presenter.stop).unwrap_or(presenter.stop);
    jump_to(state, previous);
}

/// Replays the talk's current slide. If the speaker has changed or left the prepared run, restores
/// it at the current position instead.
fn replay_step(state: &mut State) {
    let Some(stop) = state.presenter().map(|presenter| presenter.stop) else { return };
    if is_on_script(&state.context()) { play(state, stop) } else { jump_to(state, stop) }
}

/// Shows the run as it is at `stop`, without playing the events that lead there.
pub fn jump_to(state: &mut State, stop: TalkPosition) {
    let meter = state.meter();
    let Some(presenter) = state.presenter_mut() else { return };

    if let Some(player) = presenter.cast_player(stop) {
        // Simulate up to the slide. This fails if the user cancels the wait.
        let is_reached = player.reach(stop, &meter);
        if !is_reached {
            // A talk that has shown no slide yet has none to stay on, so it closes.
            if presenter.cast.is_none() {
                state.stack.close_talk();
            }
            return state.show_toast("Stopped.");
        }
    }

    let session = presenter.run_at(stop);
    let bounds = Bounds { from: session.clock(), until: None };
    show_run(state, stop, session, bounds);
}

/// Shows a position in the talk, and plays the events or the motion that lead there.
fn play(state: &mut State, stop: TalkPosition) {
    let Some(presenter) = state.presenter() else { return };
    if presenter.talk.slides[stop.slide].figure.is_cast() {
        start_slide(state, stop);
    } else {
        play_run(state, stop);
    }
}

/// Shows a slide, and starts its motion.
fn start_slide(state: &mut State, stop: TalkPosition) {
    jump_to(state, stop);
    if state.meter().has_stopped() || state.options.reduced_motion {
        return;
    }
    if let Some(presenter) = state.presenter_mut() {
        presenter.play_slide(motion::LEAD_US);
    }
}

/// Applies an excerpt's commands, and plays its run up to `stop`.
fn play_run(state: &mut State, stop: TalkPosition) {
    let Some(presenter) = state.presenter_mut() else { return };
    let step_start = TalkPosition::slide_start(stop.slide);
    let end_time = presenter.talk.time_at(stop);
    let has_playback = stop.is_slide_end() && end_time != presenter.talk.time_at(step_start);
    if !has_playback {
        return jump_to(state, stop);
    }

    // Apply the slide's own commands. A session schedules a command one microsecond after its
    // clock, hence the `+ 1`.
    let mut session = presenter.run_at(step_start);
    let commands_until_stop = presenter.talk.commands_until(stop);
    let applied_count = session.commands().len();
    for (due_us, command) in commands_until_stop.into_iter().skip(applied_count) {
        if due_us > session.clock().0 + 1 {
            // Commands can be applied only before playback starts, but this one is due in the
            // middle of the talk's slide. Skip the playback and show the slide's end state.
            return jump_to(state, stop);
        }
        session.apply(command);
    }

    let bounds = Bounds { from: session.clock(), until: Some(end_time) };
    show_run(state, stop, session, bounds);
}

fn show_run(state: &mut State, stop: TalkPosition, session: Session, bounds: Bounds) {
    let Some(presenter) = state.presenter_mut() else { return };
    let screens = presenter.go_to(stop, session, bounds);
    let progress = presenter.progress();

    // Close any screen that the speaker has opened during an experiment.
    state.open_only_run(screens);
    state.toast = None;
    save_progress(state, &progress);
}

/// Saves the talk's progress, for the speaker notes window and for resuming after the process is
/// killed.
pub(super) fn save_progress(state: &mut State, progress: &SavedTalk) {
    let save = state.options.save_talk;
    if let Err(reason) = save(progress) {
        state.show_toast(reason);
    }
}

/// Pauses the run once playback has reached the talk's current position.
pub(super) fn pause_if_reached(state: &mut State) {
    let (Some(presenter), Some(lab)) = state.stack.get_both::<Presenter, Lab>() else { return };
    let Some(until) = lab.excerpt_end() else { return };
    let session = lab.session();
    if session.clock() < until || session.in_past() {
        return;
    }

    let stop = presenter.stop;
    if session.clock() == until {
        // Playback stopped exactly where the talk pauses. Cache the run's state, so that the call
        // to `jump_to` below can show it without simulating it again.
        presenter.cache_session(session);
    }
    jump_to(state, stop);
}

/// Executes a pending command from the speaker notes window. Returns whether there was one.
#[cfg(feature = "terminal")]
pub(crate) fn run_notes_command(state: &mut State) -> bool {
    let take_notes_command = state.options.notes_command;
    let Some(text) = take_notes_command() else { return false };
    let Some(presenter) = state.presenter() else { return false };
    match crate::tui::talk::notes_window_commands::parse(&text) {
        Some(action) => perform(state, action),
        None if presenter.answer_count() > 0 => {
            if let Err(reason) = votes::record(state, &text) {
                state.show_toast(reason);
            }
        }
        None => state.show_toast("The notes window sent a command that is not available now."),
    }
    true
}

/// Ends the talk and saves it as finished, so that it starts from the beginning next time.
pub(crate) fn leave(state: &mut State) {
    let Some(presenter) = state.presenter() else { return };
    let progress = SavedTalk { is_over: true, ..presenter.progress() };
    state.stack.close_talk();
    save_progress(state, &progress);
}
