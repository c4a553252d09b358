//! The screen of a course lesson (file format version 3).
//!
//! A lesson is a sequence of *beats*. A beat is one page, with a text, a picture that may be
//! animated, and perhaps choices. The `Player` holds the learner's position and answers, and this
//! screen adds the state of the display.
//!
//! `page` draws a beat and `keys` handles its commands. `end_page` and `end_keys` do the same for
//! the last page, and `retry` asks more questions after a failed lesson. `check` finds layout
//! problems for a lesson's author.

pub(crate) mod check;
mod choices;
mod end_keys;
mod end_page;
pub(crate) mod figure;
mod keys;
mod page;
mod retry;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use faultlab_course::lessons::course::Lesson;
use faultlab_course::lessons::course::format::{ChoiceTexts, Member};
use faultlab_course::lessons::course::player::Player;
use faultlab_course::lessons::short_path::Stop;
use faultlab_course::oncall::investigation::Dashboard;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::tui::cast::motion::{self, FRAME_US, LEAD_US};
use crate::tui::input::command::{Command, Scope};
use crate::tui::oncall::excerpt;
use crate::tui::screen::{Activity, Context, Host, Layer, Offer, Request, Screen, Wheel, say};
use crate::tui::views::view_inputs::Drawn;

pub(crate) use check::{check, unknown_names};

#[derive(Debug)]
pub(crate) struct LessonScreen {
    pub name: String,
    pub player: Player,
    /// The lesson that the learner failed, set aside while `player` holds a question of the retry.
    failed_lesson: Option<Player>,
    /// For how long the latest animation has played, or `None` once it is over.
    played_us: Option<u64>,
    /// The index of the choice that is highlighted, but not yet confirmed.
    selected: Option<usize>,
    scroll: usize,
    /// The case from the on-call game whose dashboard the picture shows. It is cached because
    /// generating it takes a moment.
    on_call_case: Option<OnCallCase>,
    /// The error in the lesson's file, if an edit made it invalid.
    pub file_error: Option<String>,
    /// What follows the lesson, if the learner is on the 30-minute path.
    pub next_stop: Option<Stop>,
}

#[derive(Debug)]
struct OnCallCase {
    /// The entry of the picture's contents (its `cast`) for which the case was generated.
    member: Member,
    dashboard: Dashboard,
}

impl LessonScreen {
    pub(crate) fn new(name: String, player: Player) -> LessonScreen {
        let mut screen = LessonScreen {
            name,
            player,
            failed_lesson: None,
            played_us: None,
            selected: None,
            scroll: 0,
            on_call_case: None,
            file_error: None,
            next_stop: None,
        };
        screen.start_animation(0);
        screen
    }

    /// Switches to an edited version of the lesson, as near to the same beat as possible.
    pub(crate) fn revise(&mut self, lesson: Arc<Lesson>) -> Vec<Request> {
        if lesson == self.player.lesson {
            return Vec::new();
        }
        let requests = self.undo_if_interrupted(|screen| {
            screen.player.revise(lesson);
            screen.start_animation(0);
            None
        });
        requests.unwrap_or_default()
    }

    /// Carries out `change`, which may run simulations. If the learner interrupts them, the player
    /// is left incomplete, so this restores it.
    fn undo_if_interrupted(
        &mut self,
        change: impl FnOnce(&mut LessonScreen) -> Option<Vec<Request>>,
    ) -> Option<Vec<Request>> {
        // The question of a retry has a meter of its own, which nothing stops.
        let meter = self.lesson().meter.clone();
        let player_before = self.player.clone();
        let failed_lesson_before = self.failed_lesson.clone();
        let requests = change(self);
        if meter.commit() {
            return requests;
        }
        self.player = player_before;
        self.failed_lesson = failed_lesson_before;
        self.show_last_frame();
        Some(say("Stopped. Nothing has changed."))
    }

    /// Returns whether the picture has more than one frame to play.
    fn has_animation(&self) -> bool {
        self.player.turn().frames.len() > 1
    }

    const fn is_animating(&self) -> bool {
        self.played_us.is_some()
    }

    /// Shows the current beat, and plays its animation, if any, from `played_us` on.
    fn start_animation(&mut self, played_us: u64) {
        let should_play = self.has_animation() && !self.player.is_over;
        self.played_us = should_play.then_some(played_us);
        self.selected = None;
        self.scroll = 0;
        self.load_on_call_case();
    }

    /// Shows the beat as it is after its animation.
    fn show_last_frame(&mut self) {
        self.start_animation(0);
        self.played_us = None;
    }

    fn load_on_call_case(&mut self) {
        let cast = &self.player.step().cast;
        let Some(member) = cast.iter().find(|member| matches!(member, Member::Dashboard { .. }))
        else {
            return;
        };
        let is_loaded = self.on_call_case.as_ref().is_some_and(|case| case.member == *member);
        if !is_loaded {
            self.on_call_case = excerpt::deal(member)
                .map(|dashboard| OnCallCase { member: member.clone(), dashboard });
        }
    }

    /// Returns the beat's text or reply, its picture and its open choices, for screen readers.
    fn beat_aloud(&self) -> String {
        let player = &self.player;
        let text = match player.reply() {
            Some(reply) => {
                let verdict = if reply.is_right { "Right." } else { "No." };
                format!("{verdict} {}", reply.phrase.plain())
            }
            None => player.text().plain(),
        };

        let mut parts = vec![text, player.turn().picture().describe()];
        if player.is_open() {
            for (index, ChoiceTexts { label, .. }) in
                player.beat().choices().into_iter().enumerate()
            {
                parts.push(format!("{}: {label}.", index + 1));
            }
        }
        parts.join(" ")
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }
}

impl Screen for LessonScreen {
    fn layer(&self) -> Layer {
        Layer::Page
    }

    fn name(&self) -> Option<&str> {
        Some(&self.player.lesson.title)
    }

    fn scope(&self) -> Scope {
        Scope::Course
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        self.key_offers()
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = &host.context();
        self.undo_if_interrupted(|screen| screen.perform(command, context))
    }

    fn click(&mut self, row: Option<usize>, _: Position, host: &mut Host<'_>) -> Vec<Request> {
        let context = &host.context();
        self.undo_if_interrupted(|screen| Some(screen.choose(row?, context))).unwrap_or_default()
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, &host.context());
        Vec::new()
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::playing_if(self.is_animating())
    }

    fn tick(
        &mut self,
        real_us: u64,
        _: &mut dyn FnMut() -> bool,
        host: &mut Host<'_>,
    ) -> Vec<Request> {
        let Some(played_us) = self.played_us else { return Vec::new() };
        // Advance by at most one frame's duration, however long the last redraw took.
        let played_us = played_us + real_us.min(FRAME_US);
        let is_over = host.options().reduced_motion
            || played_us >= motion::end_us(&self.player.turn().frames);
        self.played_us = if is_over { None } else { Some(played_us) };
        Vec::new()
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        if self.player.is_over {
            return end_page::draw(self, context, area, buf, drawn);
        }
        // A beat's page does not scroll, so it reports no hidden rows.
        page::draw(self, context, area, buf, drawn);
        0
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        if self.player.is_over { end_page::aloud(self) } else { self.beat_aloud() }
    }
}
