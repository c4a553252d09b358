//! Moves through a talk and puts its runs on the screen.

pub use super::talk_keys::key;
pub(crate) use super::talk_keys::paste;
use crate::lab::Session;
use crate::talks::{Phase, SavedTalk, TalkPosition, Votes};
use crate::tui::app::state::{Overlay, State};
use crate::tui::cast::motion;
use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::command::Command;
use crate::tui::lab::incident_player::Page;
use crate::tui::lab::{Lab, PlaybackBounds};
use crate::tui::overlays::modal_prompts::{Ask, Prompt};
use crate::tui::screen_context::front::Front;
use crate::tui::talk::presenter::TalkMode;

/// Performs a presenter action, such as going to the talk's next step. While the screen is blanked,
/// any action only unblanks it.
pub(crate) fn perform(state: &mut State, action: TalkAction) {
    if unblank(state) {
        return;
    }
    let keeps_prompt = matches!(action, TalkAction::Blank | TalkAction::Resume | TalkAction::Vote);
    if !keeps_prompt && !submit_counts(state) {
        return;
    }
    let is_asking = is_at_question(state);
    let Some(show) = state.presenter_mut() else { return };
    match action {
        TalkAction::Next => advance(state),
        TalkAction::Previous => back(state),
        TalkAction::Blank => show.is_blank = true,
        TalkAction::Replay => replay_step(state),
        TalkAction::Resume => resume(state),
        TalkAction::Vote if is_asking => {
            state.over.get_or_insert(Overlay::Prompt(Prompt::text(Ask::Hands)));
        }
        TalkAction::Vote => {}
        TalkAction::Results => {
            show.show_votes(show.mode == TalkMode::Slide && show.votes().is_some());
        }
        TalkAction::Experiment => {
            show.mode = TalkMode::Experiment;
            // A slide's run is often stopped, and then needs the keys of manual mode.
            if show.deck.is_some() {
                show.played_us = None;
                state.lab.iter_mut().for_each(|lab| lab.cue = None);
            }

            if let Some(cue) = state.lab.as_mut().and_then(|lab| lab.cue.as_mut()) {
                cue.until = None;
            }
            name_key_that_runs(state);
        }
    }
}

/// Leaves a slide for the ordinary lab. A script's run opens in manual mode, as it always does.
fn open_lab(state: &mut State) {
    perform(state, TalkAction::Experiment);
    let Some(lab) = &mut state.lab else { return };
    let is_open = state.show.as_deref().is_some_and(|show| show.mode == TalkMode::Experiment);
    if is_open && !lab.session().scenario().is_scripted() {
        lab.leave_slide();
        state.toast = None;
        state.after_run_changed();
    }
}

/// Like `open_lab`. Of several runs, it opens the first that has a cluster to experiment with.
pub(crate) fn open_cluster(state: &mut State) {
    let runs = state.presenter().map_or(&[][..], |show| show.runs());
    let place = runs.iter().position(|(_, session)| session.scenario().nodes > 1);
    open_lab(state);
    open_run_of_slide(state, place.unwrap_or(0));
}

/// Opens the next of the slide's runs in the lab. Returns whether the slide has several.
pub(crate) fn open_next_run(state: &mut State) -> bool {
    let Some(show) = state.presenter().filter(|show| !show.runs().is_empty()) else {
        return false;
    };
    open_run_of_slide(state, (show.opened_run + 1) % show.runs().len());
    true
}

fn open_run_of_slide(state: &mut State, place: usize) {
    let Some(show) = state.presenter_mut().filter(|show| show.mode == TalkMode::Experiment) else {
        return;
    };
    let Some((title, session)) = show.runs().get(place).cloned() else { return };
    show.opened_run = place;
    let mut lab = Lab::new(session, show.talk.title.clone());
    lab.leave_slide();
    state.open_run(lab);
    let other = offer_of_next_run(state).unwrap_or_default();
    state.say(format!("This is the run \"{title}\". {other}"));
}

/// Says how to get to the slide's next run, if it has several.
pub(crate) fn offer_of_next_run(state: &State) -> Option<String> {
    let show = state.presenter()?;
    let (title, _) = show.runs().iter().cycle().nth(show.opened_run + 1)?;
    let key = state.context().hints().name(Command::OpenLab);
    Some(format!("{key} opens the slide's run \"{title}\"."))
}

fn name_key_that_runs(state: &mut State) {
    let command = match state.front() {
        Front::Manual(_) => Command::Manual,
        Front::Lab(lab) | Front::Incident(lab) if !lab.running => Action::Run.into(),
        _ => return,
    };
    let key = state.context().hints().name(command);
    if !key.is_empty() {
        state.say(format!("The clock is stopped. Press {key} to start it."));
    }
}

/// Leaves a slide for its run if the speaker uses a command of the lab.
pub(crate) fn take_over_run(state: &mut State, command: Command) {
    let is_for_slide = command.is_global()
        || matches!(
            command,
            Command::BACK | Command::OPEN | Command::Action(Action::Talk(_) | Action::Page(_))
        );
    if !is_for_slide && is_uncovered(state) && state.presenter().is_some_and(|it| it.deck.is_some())
    {
        if matches!(command, Command::Action(Action::Class(_) | Action::Inject(..))) {
            open_cluster(state);
        } else {
            open_lab(state);
        }
        // The speaker knows what to do next.
        state.toast = None;
    }
}

/// Plays the motion of the slide, if it has not ended.
pub(crate) fn play_slide(state: &mut State, real_us: u64) {
    if let Some(show) = state.presenter_mut()
        && let Some(played_us) = show.played_us
    {
        show.play_slide(played_us + real_us.min(motion::FRAME_US));
    }
}

/// Shows the talk again if the speaker has blanked the screen. Returns whether it was blank.
pub(super) fn unblank(state: &mut State) -> bool {
    state.presenter_mut().is_some_and(|show| std::mem::take(&mut show.is_blank))
}

/// Returns whether the screen shows the talk's scripted run, unchanged by the speaker.
pub(super) fn is_on_script(state: &State) -> bool {
    let (Some(show), Some(lab)) = (state.presenter(), &state.lab) else { return false };
    state.is_in_lab() && show.has_put(lab)
}

/// Returns whether the screen shows the talk's current step, with nothing opened over it.
pub(super) fn is_uncovered(state: &State) -> bool {
    let is_covered = state.lab.as_ref().is_some_and(|lab| {
        let has_page = lab.incident.shown().is_some_and(|player| player.page != Page::Cascade);
        has_page || lab.details || lab.is_comparing() || lab.viewpoint().is_some()
    });
    is_on_script(state) && !state.has_overlay() && !is_covered
}

/// Returns whether the talk is paused at a question.
pub(super) fn is_at_question(state: &State) -> bool {
    is_on_script(state) && state.presenter().is_some_and(|show| show.stop.phase == Phase::Begins)
}

/// Returns whether the prompt for entering the audience's vote counts is open.
pub(crate) fn is_vote_prompt_open(state: &State) -> bool {
    matches!(state.overlay(), Some(Overlay::Prompt(Prompt::Text { ask: Ask::Hands, .. })))
}

/// Records the audience vote counts typed into the open prompt, and closes the prompt.
///
/// If the counts are invalid, shows why and returns `false`. A second call then discards them, so
/// that a speaker who has only a presentation remote can still move on.
fn submit_counts(state: &mut State) -> bool {
    let Some(Overlay::Prompt(Prompt::Text { ask: Ask::Hands, input, wrong })) = state.overlay()
    else {
        return true;
    };
    let text = input.value().trim().to_owned();
    if !text.is_empty()
        && wrong.is_none()
        && let Err(why) = record_votes(state, &text)
    {
        if let Some(Overlay::Prompt(Prompt::Text { wrong, .. })) = state.overlay_mut() {
            *wrong = Some(format!("{why}. Press the key again to continue without this vote."));
        }
        return false;
    }
    state.clear_overlay();
    true
}

/// Returns to the talk's current step, unless it is already shown.
pub(crate) fn resume(state: &mut State) {
    let Some(stop) = state.presenter().map(|show| show.stop) else { return };
    if !is_uncovered(state) && !is_vote_prompt_open(state) {
        stand(state, stop);
    }
}

/// Returns whether the run is still playing towards the point at which the talk pauses next.
pub(crate) fn is_playing_to_stop(state: &State) -> bool {
    let cue = state.lab.as_ref().and_then(|lab| lab.talk_bounds());
    cue.is_some_and(|cue| cue.until.is_some())
        || state.presenter().is_some_and(|it| it.played_us.is_some())
}

/// Advances the talk to its next pause. If the run is still playing, skips to the end of that
/// playback instead.
fn advance(state: &mut State) {
    let is_playing_to_stop = is_playing_to_stop(state);
    let Some(show) = state.presenter() else { return };
    let (here, next) = (show.stop, show.talk.after(show.stop));
    match next {
        _ if is_playing_to_stop => stand(state, here),
        Some(next) => play(state, next),
        None => {
            stand(state, here);
            let quit = state.keymap.key(Action::Quit);
            state.say(format!("End of the talk. Press {quit} to quit."));
        }
    }
}

/// Goes back to the previous position at which the talk pauses.
fn back(state: &mut State) {
    let Some(show) = state.presenter() else { return };
    let before = show.talk.before(show.stop).unwrap_or(show.stop);
    stand(state, before);
}

/// Replays the talk's current step. If the speaker has changed or left the scripted run, restores
/// it at the current position instead.
fn replay_step(state: &mut State) {
    let Some(stop) = state.presenter().map(|show| show.stop) else { return };
    if is_on_script(state) { play(state, stop) } else { stand(state, stop) }
}

/// Shows the run as it is at a position in the talk, without playing the events that lead there.
pub fn stand(state: &mut State, stop: TalkPosition) {
    let meter = state.app().meter();
    let Some(show) = state.presenter_mut() else { return };
    if show.deck.as_mut().is_some_and(|deck| !deck.reach(stop, &meter)) {
        // A talk that has shown no slide yet has none to stay on.
        state.show.take_if(|show| show.slide.is_none());
        return state.say("Stopped.");
    }
    let session = show.run_at(stop);
    let from = session.clock();
    show_run(state, stop, session, PlaybackBounds { from, until: None });
}

/// Applies a talk step's commands and plays its run up to the given position.
fn play(state: &mut State, stop: TalkPosition) {
    let Some(show) = state.presenter_mut() else { return };
    if show.deck.is_some() {
        stand(state, stop);
        if state.app().meter().has_stopped() {
            return;
        }
        let moving = state.show.iter_mut().filter(|_| !state.options.reduced_motion);
        return moving.for_each(|show| show.play_slide(motion::LEAD_US));
    }
    let (until, begins) = (show.talk.at(stop), TalkPosition::begins(stop.beat));
    if stop.phase != Phase::Stands || until == show.talk.at(begins) {
        return stand(state, stop);
    }
    let mut session = show.run_at(begins);
    let applied = session.commands().len();
    for (at, command) in show.talk.done(stop).into_iter().skip(applied) {
        if at > session.clock().0 + 1 {
            // Commands can be applied only before playback starts, but this one is due in the
            // middle of the talk's step. Skip the playback and show the step's end state.
            return stand(state, stop);
        }
        session.apply(command);
    }
    let from = session.clock();
    show_run(state, stop, session, PlaybackBounds { from, until: Some(until) });
}

fn show_run(state: &mut State, stop: TalkPosition, session: Session, cue: PlaybackBounds) {
    let Some(show) = state.presenter_mut() else { return };
    let lab = show.go_to(stop, session, cue);
    let kept = show.kept();
    // Whatever the speaker has opened meanwhile is part of the experiment.
    state.close_screens();
    state.open_run(lab);
    state.toast = None;
    save_progress(state, &kept);
}

/// Saves the talk's progress, for the speaker notes window and for resuming after the process is
/// killed.
fn save_progress(state: &mut State, kept: &SavedTalk) {
    if let Err(why) = (state.options.keep_talk)(kept) {
        state.say(why);
    }
}

/// Pauses the run once playback has reached the talk's current position.
pub(crate) fn pause_if_reached(state: &mut State) {
    let (Some(show), Some(lab)) = (&mut state.show, &mut state.lab) else { return };
    let Some(PlaybackBounds { until: Some(until), .. }) = lab.talk_bounds() else { return };
    if lab.session().clock() < until || lab.session().in_past() {
        return;
    }
    let stop = show.stop;
    if lab.session().clock() == until {
        // Playback stopped exactly where the talk pauses. Cache the run's state, so that the call
        // to `stand` below can show it without simulating it again.
        show.cache_session(lab.session());
    }
    stand(state, stop);
}

/// Records the audience's vote counts for the talk's current question, parsed from `text`.
///
/// # Errors
/// Returns a message for the user if `text` is invalid.
pub(crate) fn record_votes(state: &mut State, text: &str) -> Result<(), String> {
    let Some(show) = state.presenter_mut() else { return Ok(()) };
    show.count_votes(text)?;
    let (kept, is_first) = (show.kept(), !show.votes().is_some_and(Votes::are_both_in));
    state.toast = None;
    if is_first {
        state.say(
            "The first vote is recorded and hidden. Discuss with a neighbour, then vote again.",
        );
    }
    save_progress(state, &kept);
    Ok(())
}

/// Executes a pending command from the speaker notes window. Returns whether there was one.
#[cfg(feature = "terminal")]
pub(crate) fn run_notes_command(state: &mut State) -> bool {
    let Some(asked) = (state.options.asked)() else { return false };
    let Some(show) = state.presenter() else { return false };
    match crate::tui::talk::notes_window_commands::parse(&asked) {
        Some(action) => perform(state, action),
        None if show.answer_count() > 0 => {
            if let Err(wrong) = record_votes(state, &asked) {
                state.say(wrong);
            }
        }
        None => state.say("The notes window sent a command that is not available now."),
    }
    true
}

/// Ends the talk and saves it as finished, so that it starts from the beginning next time.
pub(crate) fn leave(state: &mut State) {
    let Some(show) = state.show.take() else { return };
    let kept = SavedTalk { is_over: true, ..show.kept() };
    save_progress(state, &kept);
}
