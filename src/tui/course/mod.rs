//! The screen of a lesson of format version 3: one beat, its picture, and the learner's choices.

mod check;
mod choices;
mod end_page;
pub(crate) mod figure;
mod keys;
mod page;
mod retry;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

pub(crate) use check::{check, unknown_names};

use crate::lessons::course::CourseLesson;
use crate::lessons::course::format::Member;
use crate::lessons::course::player::Player;
use crate::lessons::short_path::Stop;
use crate::oncall::investigation::Dashboard;
use crate::tui::cast::motion::{self, FRAME_US, LEAD_US};
use crate::tui::input::command::Command;
use crate::tui::oncall::excerpt;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Request, Screen, say};
use crate::tui::views::view_inputs::Drawn;

#[derive(Debug)]
pub(crate) struct LessonScreen {
    pub name: String,
    pub player: Player,
    /// The failed lesson, while `player` has a question of its retry.
    failed: Option<Player>,
    /// For how long the latest motion has played, or `None` once it is over.
    played_us: Option<u64>,
    selected: Option<usize>,
    scroll: usize,
    /// The on-call case in the cast, which takes a moment to deal.
    dashboard: Option<(Member, Dashboard)>,
    /// The error in the lesson's file, if an edit made it invalid.
    pub file_error: Option<String>,
    /// What follows the lesson, if the learner is on the 30-minute path.
    pub next_stop: Option<Stop>,
}

impl LessonScreen {
    pub fn new(name: String, player: Player) -> LessonScreen {
        let (played_us, selected, dashboard, file_error) = (None, None, None, None);
        let mut screen = LessonScreen {
            name,
            player,
            failed: None,
            played_us,
            selected,
            scroll: 0,
            dashboard,
            file_error,
            next_stop: None,
        };
        screen.begin_motion(0);
        screen
    }

    pub fn revise(&mut self, lesson: Arc<CourseLesson>) {
        if lesson != self.player.lesson {
            self.player.revise(lesson);
            self.begin_motion(0);
        }
    }

    /// Carries out `change`, and takes it back if the learner has stopped its runs.
    fn unless_stopped(
        &mut self,
        change: impl FnOnce(&mut LessonScreen) -> Option<Vec<Request>>,
    ) -> Option<Vec<Request>> {
        let before = self.player.clone();
        let requests = change(self);
        if !before.meter.has_stopped() {
            return requests;
        }
        self.player = before;
        self.begin_motion(0);
        self.played_us = None;
        Some(say("Stopped. Nothing has changed."))
    }

    /// Plays the frames of the beat, as if `played_us` had passed already.
    fn begin_motion(&mut self, played_us: u64) {
        let moves = self.player.turn().frames.len() > 1 && !self.player.is_over;
        (self.played_us, self.selected, self.scroll) = (moves.then_some(played_us), None, 0);
        let case = self.player.step().cast.iter().find(|it| matches!(it, Member::Dashboard { .. }));
        if let Some(case) =
            case.filter(|it| self.dashboard.as_ref().is_none_or(|known| known.0 != **it))
        {
            self.dashboard = excerpt::deal(case).map(|seen| (case.clone(), seen));
        }
    }
}

impl Screen for LessonScreen {
    fn name(&self) -> &str {
        &self.player.lesson.title
    }

    fn handle(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        self.unless_stopped(|screen| screen.perform(command, context))
    }

    fn click(&mut self, row: Option<usize>, context: &Context<'_>) -> Vec<Request> {
        self.unless_stopped(|screen| Some(screen.choose(row?, context))).unwrap_or_default()
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }

    fn is_playing(&self) -> bool {
        self.played_us.is_some()
    }

    fn play(&mut self, real_us: u64, context: &Context<'_>) {
        let played = self.played_us.filter(|_| !context.options.reduced_motion);
        self.played_us = played.map(|it| it + real_us.min(FRAME_US));
        self.played_us =
            self.played_us.filter(|it| *it < motion::end_us(&self.player.turn().frames));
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
        page::draw(self, context, area, buf, drawn);
        0
    }

    fn aloud(&self) -> String {
        let player = &self.player;
        if player.is_over {
            return end_page::paragraphs(self)
                .into_iter()
                .map(|it| it.0 + " " + &it.1)
                .collect::<Vec<_>>()
                .join(" ");
        }
        let choices = player.beat().choices().into_iter().zip(1..).filter(|_| player.is_open());
        let choices = choices.map(|((text, _), key)| format!("{key}: {text}."));
        let text = player.reply().map_or_else(
            || player.text().plain(),
            |(it, is_right)| format!("{} {}", if is_right { "Right." } else { "No." }, it.plain()),
        );
        [text, player.turn().picture().describe()]
            .into_iter()
            .chain(choices)
            .collect::<Vec<_>>()
            .join(" ")
    }
}
