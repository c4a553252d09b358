//! Plays a run or a talk without a terminal, and captures its frames for recordings and handouts.
//!
//! A `Camera` advances the application with `app::tick`, draws each frame into a buffer, and passes
//! it to a `Sink` with its duration. A *story* is the playback of an incident (a real outage),
//! which moves through samples of the run. A *stop* is a position at which a talk pauses.

use faultlab_analysis::causes::attribution::EXPORT_EVENTS_MAX;
use faultlab_course::lessons::course::markup::Phrase;
use faultlab_course::talks::cast::RenderedCast;
use faultlab_course::talks::{Phase, Talk, TalkPosition};
use faultlab_lab::incidents::reading_us;
use faultlab_lab::session::service_samples::PERIOD;
use faultlab_sim::{Instant, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{draw, talk_rehearsal};
use crate::tui::app;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::TalkAction;
use crate::tui::lab::Lab;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::side_by_side;
use crate::tui::screen::State;
use crate::tui::screen::small_window::Notice;
use crate::tui::talk::presenter::Presenter;
use crate::tui::talk::{navigate, slide};
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// How long a frame is shown, in microseconds.
const FRAME_US: u64 = 100_000;
/// A run so short that its messages can be followed gets more frames, so that they move smoothly.
const SMOOTH_FRAME_US: u64 = 50_000;
/// A run that is too long for any speed of the lab is shown in this many frames.
const FRAMES_OF_LONG_RUN: u64 = 150;
/// The lower bound on the stride, which is the simulated time that one frame may cover. It equals a
/// frame at the lab's highest speed short of full speed.
const STRIDE_MIN: Span = Span::secs(1);
/// How long the last frame of a run stays.
const LAST_FRAME_US: u64 = 3_000_000;
/// How long the last frame of an incident stays, which has the conclusions.
const CONCLUSIONS_US: u64 = 12_000_000;
/// The size of a handout's diagram. Eighty columns of monospaced text fit on a printed page.
const HANDOUT_SIZE: (u16, u16) = (80, 14);
/// The size of a handout's diagram that shows the whole run.
const WHOLE_RUN_HANDOUT_SIZE: (u16, u16) = (80, 44);

/// The size and content of the frames to capture.
#[derive(Clone, Copy)]
pub(crate) struct Camera {
    pub size: (u16, u16),
    /// Whether to leave out everything but the picture.
    pub is_picture_only: bool,
}

/// Receives each frame with the microseconds for which it is shown.
pub(crate) type Sink<'a> = &'a mut dyn FnMut(&Buffer, u64);

/// Draws only the picture of the open slide, incident or run.
fn draw_picture(state: &State, buf: &mut Buffer) {
    let context = state.context();
    let area = buf.area;
    buf.set_style(area, state.theme.style(StyleRole::Text));

    if let Some((presenter, slide)) = slide::shown(&context) {
        let is_at_top = true;
        let mut canvas = Canvas { buf, theme: &state.theme, area };
        _ = slide::draw_picture(&context, presenter, slide, is_at_top, &mut canvas);
        return;
    }
    let Some(lab) = state.lab() else { return };
    if let Some(player) = incident::shown(&context) {
        incident::draw_system_diagram(player, lab, &state.theme, buf);
        return;
    }
    with_run_view(&context, lab, |run, options| {
        // `has_open_question` hides whatever would give away the answer to a question.
        let options = ViewOptions { has_open_question: true, ..options.clone() };
        side_by_side::alone(&run, &options, lab.picture, area, buf, &mut Vec::new());
    });
}

/// Removes the blank rows at the top and the bottom.
pub(crate) fn trimmed(buf: &Buffer) -> Buffer {
    let area = buf.area;
    let is_used = |y: &u16| (0..area.width).any(|x| buf[(x, *y)].symbol() != " ");
    let top = (0..area.height).find(is_used).unwrap_or(0);
    let bottom = (0..area.height).rfind(is_used).map_or(0, |last| last + 1);

    let width = usize::from(area.width);
    let cells = &buf.content[usize::from(top) * width..usize::from(bottom) * width];
    Buffer { area: Rect { height: bottom - top, ..area }, content: cells.to_vec() }
}

impl Camera {
    pub(crate) fn frame(self, state: &State) -> Buffer {
        let (width, height) = self.size;
        let area = Rect::new(0, 0, width, height);
        if self.is_picture_only {
            let mut buf = Buffer::empty(area);
            draw_picture(state, &mut buf);
            return buf;
        }

        // Draw one more row and cut it off. It has the keys, which nobody can press here.
        let mut buf = Buffer::empty(Rect { height: area.height + 1, ..area });
        // The size of a recording is deliberate, and its viewer cannot change it.
        draw::draw_with(state, Notice::Hidden, buf.area, &mut buf);
        buf.resize(area);
        buf
    }

    /// Records the open run between two times. The shorter that span is, the slower it plays.
    pub(crate) fn record_run(
        self,
        state: &mut State,
        (from, to): (Instant, Instant),
        sink: Sink<'_>,
    ) {
        let is_story = incident::shown(&state.context()).is_some();
        let Some(lab) = state.lab_mut() else { return };
        let frame_us = if is_story { FRAME_US } else { self.set_pace(lab, from, to) };
        lab.run.running = from < to;
        lab.limits.attribution_events = EXPORT_EVENTS_MAX;

        let stride = Span(to.since(from).0.div_ceil(FRAMES_OF_LONG_RUN)).max(STRIDE_MIN);
        let mut frame = self.frame(state);
        while !has_ended(state, to, is_story) {
            sink(&frame, frame_us);
            // At full speed, a tick simulates until it runs out of wall-clock time. That never
            // happens here, so limit the tick to one stride.
            if let Some(lab) = state.lab_mut() {
                lab.limits.horizon = Some(to.min(lab.session().clock() + stride));
            }
            app::tick(state, frame_us, &mut || false);
            // A story ends only once it has passed `to`, so keep the frame before that.
            if !is_story || !has_ended(state, to, is_story) {
                frame = self.frame(state);
            }
        }

        let is_stopped = state.lab().is_some_and(|lab| !lab.run.running);
        // A still picture has had no tick, so the reruns that mark the causes have not begun.
        if state.lab().is_some_and(|lab| lab.attribution.is_busy()) {
            app::tick(state, 0, &mut || false);
        }

        // Hold the last frame. A story that has stopped by itself ends on its conclusions. One that
        // was cut off ends on its last frame before `to`.
        if !is_story {
            sink(&self.frame(state), LAST_FRAME_US);
        } else if is_stopped {
            sink(&self.frame(state), CONCLUSIONS_US);
        } else {
            sink(&frame, LAST_FRAME_US);
        }
    }

    /// Sets the speed at which a run plays between two times. Returns the microseconds per frame.
    fn set_pace(self, lab: &mut Lab, from: Instant, to: Instant) -> u64 {
        let mut pace = lab.run.speed;
        let is_slow = pace.fill(to.since(from));
        // A short recording of the overview keeps the lab's own pacing, which follows one topic,
        // such as an election, at a time. Any other recording plays at the speed just fitted to its
        // span.
        if is_slow && !self.is_picture_only && lab.follows_topic() {
            lab.limits.end = Some(to);
        } else {
            lab.run.speed = pace;
        }
        if is_slow { SMOOTH_FRAME_US } else { FRAME_US }
    }

    /// Records the open talk from one stop to another, with time to read each.
    pub(crate) fn record_talk(
        self,
        state: &mut State,
        (from, to): (TalkPosition, TalkPosition),
        sink: Sink<'_>,
    ) {
        let Some(presenter) = state.presenter() else { return };
        let talk = presenter.talk.clone();

        // Start one stop early, to record the motion that leads to the first.
        let is_still = from == to;
        let start = if is_still { from } else { talk.before(from).unwrap_or(from) };
        navigate::jump_to(state, start);

        // For each stop, record the motion that leads to it, and then hold its final picture.
        // No motion leads to the title slide.
        for stop in talk.stops().filter(|stop| (from..=to).contains(stop)) {
            if !is_still && stop != TalkPosition::TITLE {
                navigate::perform(state, TalkAction::Next);
            }
            while navigate::is_playing_to_stop(&state.stack) && state.is_busy() {
                sink(&self.frame(state), FRAME_US);
                app::tick(state, FRAME_US, &mut || false);
            }
            navigate::jump_to(state, stop);
            sink(&self.frame(state), pause_us(&talk, stop));
        }
    }
}

/// Returns whether the open run has stopped, or has been played up to `end`.
fn has_ended(state: &State, end: Instant, is_story: bool) -> bool {
    let Some(lab) = state.lab() else { return true };
    let has_reached_end = if is_story && let Some(player) = state.stack.get::<IncidentPlayer>() {
        player.shown_sample(lab) as u64 * PERIOD.0 > end.0
    } else {
        lab.session().clock() >= end
    };
    has_reached_end || !lab.run.running
}

/// Returns how long a recording pauses at a stop: the time to read its text, or twice that for a
/// question.
fn pause_us(talk: &Talk, stop: TalkPosition) -> u64 {
    let step = &talk.slides[stop.slide];
    match stop.phase {
        Phase::Title => reading_us(&talk.goal),
        // The question at the start of a step.
        Phase::SlideStart => {
            let text = step.poll.as_ref().map_or(&step.caption, |poll| &poll.question);
            2 * reading_us(text)
        }
        // The end of a step.
        Phase::SlideEnd => reading_us(&step.caption),
    }
}

/// Draws the diagram for a talk's question sheet, which must give no answer away. That is the
/// system at the start or at the first question, or the whole run if there is no question.
pub(crate) fn handout_diagram(talk: &Talk) -> Buffer {
    let mut state = talk_rehearsal::open(talk);
    let mut size = HANDOUT_SIZE;

    let shows_cast = state.presenter().is_some_and(Presenter::shows_cast);
    if shows_cast {
        if let Some(first_question) = talk.stops().find(|stop| stop.is_slide_start()) {
            navigate::jump_to(&mut state, first_question);
        } else {
            size = WHOLE_RUN_HANDOUT_SIZE;
            if let Some(last_stop) = talk.stops().next_back() {
                navigate::jump_to(&mut state, last_stop);
            }
        }
        if let Some(presenter) = state.presenter_mut()
            && let Some(slide) = &mut presenter.cast
        {
            remove_emphasis(slide);
        }
    }
    trimmed(&Camera { size, is_picture_only: true }.frame(&state))
}

/// Prepares a slide for print: removes the caption and the question, whose words highlight parts of
/// the picture, and gives all rows the same emphasis.
fn remove_emphasis(slide: &mut RenderedCast) {
    slide.caption = Phrase::default();
    slide.question = None;
    for scene in slide.frames.iter_mut().flat_map(|frame| &mut frame.scenes) {
        for row in scene.rows.iter_mut().flatten() {
            // A row that is not new would be dimmed or left out.
            row.is_new = true;
        }
    }
}
