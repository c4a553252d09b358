//! Moves through a talk and puts its runs on the screen.
//!
//! A talk consists of slides. A *stop* is a position at which it pauses: the title, the start of a
//! slide (where a question may be asked), or the end of a slide. `jump_to` shows a stop at once,
//! and `play` animates the way there.
//!
//! A slide's figure is either an animation of its own, or part of a run in the lab's overview.
//!
//! The speaker can also change the run (`talk_experiments`), until `resume` restores the current
//! stop. `talk_votes` records the audience's answers to a question.

use faultlab_course::talks::{SavedTalk, TalkPosition};
use faultlab_lab::Session;

use super::talk_experiments::begin_experiment;
use super::talk_votes::{self, is_vote_prompt_open};
use crate::tui::app::state::State;
use crate::tui::cast::motion;
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::lab::PlaybackBounds;
use crate::tui::lab::incident_player::Page;
use crate::tui::overlays::modal_prompts::{Prompt, PromptPurpose};
use crate::tui::talk::presenter::{Presenter, TalkMode};

/// Performs a presenter action, such as going to the talk's next slide. While the screen is
/// blanked, any action only unblanks it.
pub(crate) fn perform(state: &mut State, action: TalkAction) {
    let was_blank = unblank(state);
    if was_blank {
        return;
    }

    // If the prompt for vote counts is open, most actions submit it first.
    let keeps_prompt = matches!(action, TalkAction::Blank | TalkAction::Resume | TalkAction::Vote);
    if !keeps_prompt {
        let may_go_on = talk_votes::submit_counts(state);
        if !may_go_on {
            return;
        }
    }

    let Some(presenter) = state.presenter.as_deref_mut() else { return };
    match action {
        TalkAction::Next => advance(state),
        TalkAction::Previous => back(state),
        TalkAction::Blank => presenter.is_blank = true,
        TalkAction::Replay => replay_step(state),
        TalkAction::Resume => resume(state),
        TalkAction::Vote => {
            if is_at_question(state) && state.overlay.is_none() {
                state.ask(Prompt::text(PromptPurpose::VOTE_COUNTS));
            }
        }
        TalkAction::Results => {
            let has_hidden_votes = presenter.mode == TalkMode::Slide && presenter.votes().is_some();
            presenter.show_votes(has_hidden_votes);
        }
        TalkAction::Experiment => begin_experiment(state),
    }
}

/// Advances the slide's animation by `real_us`, but by at most one frame, if it has not ended.
pub(crate) fn play_slide(state: &mut State, real_us: u64) {
    if let Some(presenter) = state.presenter.as_deref_mut()
        && let Some(played_us) = presenter.played_us
    {
        presenter.play_slide(played_us + real_us.min(motion::FRAME_US));
    }
}

/// Shows the talk again if the speaker has blanked the screen. Returns whether it was blank.
pub(super) fn unblank(state: &mut State) -> bool {
    let Some(presenter) = state.presenter.as_deref_mut() else { return false };
    std::mem::take(&mut presenter.is_blank)
}

/// Returns whether the screen shows the run as the talk prepared it, unchanged by the speaker.
pub(super) fn is_on_script(state: &State) -> bool {
    let Some(presenter) = state.presenter.as_deref() else { return false };
    let Some(lab) = &state.lab else { return false };
    state.is_in_lab() && presenter.is_on_script(lab)
}

/// Returns whether the screen shows the talk's current slide, with nothing opened over it.
pub(super) fn is_uncovered(state: &State) -> bool {
    let Some(lab) = &state.lab else { return false };
    let shows_incident_page =
        lab.incident.shown().is_some_and(|player| player.page != Page::Cascade);
    let shows_other_view =
        shows_incident_page || lab.panes.are_shown || lab.is_comparing() || lab.viewpoint.is_some();
    is_on_script(state) && state.overlay.is_none() && !shows_other_view
}

/// Returns whether the talk is paused at a question.
pub(super) fn is_at_question(state: &State) -> bool {
    is_on_script(state)
        && state.presenter.as_deref().is_some_and(|presenter| presenter.stop.is_slide_start())
}

/// Returns to the talk's current slide, unless it is already shown.
pub(crate) fn resume(state: &mut State) {
    let Some(stop) = state.presenter.as_deref().map(|presenter| presenter.stop) else { return };
    if !is_uncovered(state) && !is_vote_prompt_open(state) {
        jump_to(state, stop);
    }
}

/// Returns whether the run is still playing towards the point at which the talk pauses next.
pub(crate) fn is_playing_to_stop(state: &State) -> bool {
    let bounds = state.lab.as_deref().and_then(|lab| lab.talk_bounds);
    let is_run_playing = bounds.is_some_and(|bounds| bounds.until.is_some());
    let is_slide_moving = state.presenter.as_deref().is_some_and(Presenter::is_animating);
    is_run_playing || is_slide_moving
}

/// Advances the talk to its next pause. If the run is still playing, skips to the end of that
/// playback instead.
fn advance(state: &mut State) {
    let Some(presenter) = state.presenter.as_deref() else { return };
    let current = presenter.stop;
    if is_playing_to_stop(state) {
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
    let Some(presenter) = state.presenter.as_deref() else { return };
    let previous = presenter.talk.before(presenter.stop).unwrap_or(presenter.stop);
    jump_to(state, previous);
}

/// Replays the talk's current slide. If the speaker has changed or left the prepared run, restores
/// it at the current position instead.
fn replay_step(state: &mut State) {
    let Some(stop) = state.presenter.as_deref().map(|presenter| presenter.stop) else { return };
    if is_on_script(state) { play(state, stop) } else { jump_to(state, stop) }
}

/// Shows the run as it is at `stop`, without playing the events that lead there.
pub fn jump_to(state: &mut State, stop: TalkPosition) {
    let meter = state.app.meter();
    let Some(presenter) = state.presenter.as_deref_mut() else { return };

    if let Some(player) = presenter.cast_player(stop) {
        // Simulate up to the slide. This fails if the user cancels the wait.
        let is_reached = player.reach(stop, &meter);
        if !is_reached {
            // A talk that has shown no slide yet has none to stay on, so it closes.
            if presenter.cast.is_none() {
                state.presenter = None;
            }
            return state.show_toast("Stopped.");
        }
    }

    let session = presenter.run_at(stop);
    let bounds = PlaybackBounds { from: session.clock(), until: None };
    show_run(state, stop, session, bounds);
}

/// Shows a position in the talk, and plays the events or the motion that lead there.
fn play(state: &mut State, stop: TalkPosition) {
    let Some(presenter) = state.presenter.as_deref() else { return };
    if presenter.talk.slides[stop.slide].figure.is_cast() {
        start_slide(state, stop);
    } else {
        play_run(state, stop);
    }
}

/// Shows a slide, and starts its motion.
fn start_slide(state: &mut State, stop: TalkPosition) {
    jump_to(state, stop);
    if state.app.meter().has_stopped() || state.options.reduced_motion {
        return;
    }
    if let Some(presenter) = state.presenter.as_deref_mut() {
        presenter.play_slide(motion::LEAD_US);
    }
}

/// Applies an excerpt's commands, and plays its run up to `stop`.
fn play_run(state: &mut State, stop: TalkPosition) {
    let Some(presenter) = state.presenter.as_deref_mut() else { return };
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

    let bounds = PlaybackBounds { from: session.clock(), until: Some(end_time) };
    show_run(state, stop, session, bounds);
}

fn show_run(state: &mut State, stop: TalkPosition, session: Session, bounds: PlaybackBounds) {
    let Some(presenter) = state.presenter.as_deref_mut() else { return };
    let lab = presenter.go_to(stop, session, bounds);
    let progress = presenter.progress();

    // Close any screen that the speaker has opened during an experiment.
    state.close_screens();
    state.open_run(lab);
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
pub(crate) fn pause_if_reached(state: &mut State) {
    let State { presenter: Some(presenter), lab: Some(lab), .. } = state else { return };
    let Some(until) = lab.talk_bounds.and_then(|bounds| bounds.until) else { return };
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
    let Some(presenter) = state.presenter.as_deref() else { return false };
    match crate::tui::talk::notes_window_commands::parse(&text) {
        Some(action) => perform(state, action),
        None if presenter.answer_count() > 0 => {
            if let Err(reason) = talk_votes::record_votes(state, &text) {
                state.show_toast(reason);
            }
        }
        None => state.show_toast("The notes window sent a command that is not available now."),
    }
    true
}

/// Ends the talk and saves it as finished, so that it starts from the beginning next time.
pub(crate) fn leave(state: &mut State) {
    let Some(presenter) = state.presenter.take() else { return };
    let progress = SavedTalk { is_over: true, ..presenter.progress() };
    save_progress(state, &progress);
}
