//! Plays a run or a talk without a terminal, and hands on what its screen shows.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::controllers::navigate_talk;
use super::small_window::Notice;
use super::state::State;
use super::{draw, talk_rehearsal};
use crate::causes::attribution::EXPORT_EVENTS_MAX;
use crate::incidents::reading_us;
use crate::lab::session::service_samples::PERIOD;
use crate::sim::{Instant, Span};
use crate::talks::{Phase, Talk, TalkPosition};
use crate::tui::input::action::TalkAction;
use crate::tui::overview::side_by_side;
use crate::tui::screen_context::with_run_view;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;
use crate::tui::{app, incident, slide};

const FRAME_US: u64 = 100_000;
/// A run so short that its messages can be followed gets more frames, so that they move smoothly.
const SMOOTH_FRAME_US: u64 = 50_000;
/// A run that is too long for any speed of the lab is shown in this many frames.
const FRAMES_OF_LONG_RUN: u64 = 150;
/// The simulated time of a frame at the lab's highest speed short of full speed.
const STRIDE_MIN: Span = Span::secs(1);
/// How long the last frame of a run stays, and that of an incident, which has the conclusions.
const END_US: u64 = 3_000_000;
const ENDING_US: u64 = 12_000_000;
/// The size of a handout's diagram. Eighty columns of monospaced text fit on a printed page.
const PRINTED: (u16, u16) = (80, 14);
const PRINTED_SCRIPT: (u16, u16) = (80, 44);

#[derive(Clone, Copy)]
pub(crate) struct Camera {
    pub size: (u16, u16),
    /// Whether to leave out everything but the picture.
    pub is_picture_only: bool,
}

/// Receives each frame with the microseconds for which it is shown.
pub(crate) type Sink<'a> = &'a mut dyn FnMut(&Buffer, u64);

fn draw_picture(state: &State, buf: &mut Buffer) {
    let (context, area) = (state.context(), buf.area);
    buf.set_style(area, state.theme.ink(StyleRole::Text));
    match (slide::shown(&context), state.lab.as_deref()) {
        (Some(shown), _) => {
            _ = slide::draw_picture(
                &context,
                shown,
                true,
                &mut Canvas { buf, theme: &state.theme, area },
            );
        }
        (_, Some(lab)) if incident::is_shown(lab) => {
            incident::draw_system_diagram(lab, &state.theme, buf);
        }
        (_, Some(lab)) => with_run_view(&context, lab, |moment, options| {
            let options = ViewOptions { asks: true, ..options.clone() };
            side_by_side::alone(&moment, &options, lab.picture, area, buf, &mut Vec::new());
        }),
        _ => {}
    }
}

/// Removes the blank rows at the top and the bottom.
pub(crate) fn trimmed(buf: &Buffer) -> Buffer {
    let area = buf.area;
    let is_used = |y: &u16| (0..area.width).any(|x| buf[(x, *y)].symbol() != " ");
    let top = (0..area.height).find(is_used).unwrap_or(0);
    let end = (0..area.height).rfind(is_used).map_or(0, |last| last + 1);
    let cells =
        usize::from(top) * usize::from(area.width)..usize::from(end) * usize::from(area.width);
    Buffer { area: Rect { height: end - top, ..area }, content: buf.content[cells].to_vec() }
}

impl Camera {
    pub fn frame(self, state: &State) -> Buffer {
        let area = Rect::new(0, 0, self.size.0, self.size.1);
        // The last row has the keys, which nobody can press here.
        let mut buf =
            Buffer::empty(Rect { height: area.height + u16::from(!self.is_picture_only), ..area });
        if self.is_picture_only {
            draw_picture(state, &mut buf);
        } else {
            // The size of a recording is deliberate, and its viewer cannot change it.
            draw::draw_with(state, Notice::Hidden, buf.area, &mut buf);
        }
        buf.resize(area);
        buf
    }

    /// Records the open run between two times. The shorter that span is, the slower it plays.
    pub fn record_run(self, state: &mut State, (from, to): (Instant, Instant), sink: Sink<'_>) {
        let Some(lab) = state.lab.as_deref_mut() else { return };
        let is_story = incident::is_shown(lab);
        let mut timed = lab.pace;
        let is_slow = !is_story && timed.fill(to.since(from));
        // A short recording of the overview plays as the lab does, one topic at a time.
        if is_slow && !self.is_picture_only && lab.follows_topic() {
            lab.limits.end = Some(to);
        } else {
            lab.pace = timed;
        }
        let frame_us = if is_slow { SMOOTH_FRAME_US } else { FRAME_US };
        (lab.running, lab.limits.attribution_events) = (from < to, EXPORT_EVENTS_MAX);
        let has_ended = |state: &State| {
            let Some(lab) = state.lab.as_deref() else { return true };
            let is_there = if is_story {
                lab.shown_sample() as u64 * PERIOD.0 > to.0
            } else {
                lab.session().clock() >= to
            };
            is_there || !lab.running
        };
        let stride = Span(to.since(from).0.div_ceil(FRAMES_OF_LONG_RUN)).max(STRIDE_MIN);
        let mut frame = self.frame(state);
        while !has_ended(state) {
            sink(&frame, frame_us);
            // Full speed goes on until the frame is due, and here it never is.
            if let Some(lab) = &mut state.lab {
                lab.limits.horizon = Some(to.min(lab.session().clock() + stride));
            }
            app::tick(state, frame_us, &mut || false);
            if !is_story || !has_ended(state) {
                frame = self.frame(state);
            }
        }
        let is_ending = is_story && state.lab.as_ref().is_some_and(|lab| !lab.running);
        // The reruns that mark the causes of a still have not begun.
        if state.lab.as_ref().is_some_and(|lab| lab.attribution.is_busy()) {
            app::tick(state, 0, &mut || false);
        }
        if is_story && !is_ending {
            return sink(&frame, END_US);
        }
        sink(&self.frame(state), if is_ending { ENDING_US } else { END_US });
    }

    /// Records the open talk from one stop to another, with time to read each.
    pub fn record_talk(
        self,
        state: &mut State,
        (from, to): (TalkPosition, TalkPosition),
        sink: Sink<'_>,
    ) {
        let Some(talk) = state.presenter().map(|show| show.talk.clone()) else { return };
        let is_still = from == to;
        navigate_talk::stand(state, talk.before(from).filter(|_| !is_still).unwrap_or(from));
        for stop in talk.stops().filter(|it| (from..=to).contains(it)) {
            if !is_still && stop != TalkPosition::OPENS {
                navigate_talk::perform(state, TalkAction::Next);
            }
            while navigate_talk::is_playing_to_stop(state) && state.is_busy() {
                sink(&self.frame(state), FRAME_US);
                app::tick(state, FRAME_US, &mut || false);
            }
            navigate_talk::stand(state, stop);
            let step = &talk.beats[stop.beat];
            let text = match (stop.phase, &step.asks) {
                (Phase::Opens, _) => &talk.goal,
                (Phase::Begins, Some(asks)) => &asks.question,
                _ => &step.says,
            };
            sink(
                &self.frame(state),
                reading_us(text) * if stop.phase == Phase::Begins { 2 } else { 1 },
            );
        }
    }
}

/// Draws the diagram for a talk's question sheet, which must give no answer away. That is the system
/// at the start or at the first question, or the whole run if there is no question.
pub(crate) fn handout_diagram(talk: &Talk) -> Buffer {
    let (mut state, mut size) = (talk_rehearsal::open(talk), PRINTED);
    if state.presenter().is_some_and(|show| show.deck.is_some()) {
        let asked = talk.stops().find(|it| it.phase == Phase::Begins);
        size = if asked.is_some() { PRINTED } else { PRINTED_SCRIPT };
        asked.or(talk.stops().next_back()).inspect(|stop| navigate_talk::stand(&mut state, *stop));
        // On paper, no sentence points at the picture, and no part of it is newer than another.
        for slide in state.show.iter_mut().flat_map(|show| &mut show.slide) {
            (slide.sentence, slide.question) = Default::default();
            let scenes = slide.frames.iter_mut().flat_map(|it| &mut it.scenes);
            scenes.flat_map(|it| it.rows.iter_mut().flatten()).for_each(|row| row.is_new = true);
        }
    }
    trimmed(&Camera { size, is_picture_only: true }.frame(&state))
}
