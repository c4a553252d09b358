//! What a lesson and a slide share: a sentence, and the picture that it points at.

use std::collections::BTreeSet;

use ratatui::layout::Rect;

use crate::lessons::course::format::Member;
use crate::lessons::course::markup::{Phrase, Piece};
use crate::lessons::course::picture::{Day, Picture};
use crate::oncall::investigation::Dashboard;
use crate::tui::boards::lesson_figures;
use crate::tui::cast::{self, Motion, motion};
use crate::tui::incident::{self, Map};
use crate::tui::oncall::excerpt;
use crate::tui::screen_context::Context;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// The fewest and the most rows for the chart of an incident.
const HISTORY_ROWS: (u16, u16) = (4, 10);

/// What a page could not show.
#[derive(Debug, Default)]
pub(crate) struct Shortfall {
    pub picture: Rect,
    /// The number of rows that the picture takes.
    pub height: u16,
    pub overflows: bool,
    pub has_hidden_message: bool,
    /// The words of the cast that choose messages of which none is drawn.
    pub omitted: BTreeSet<String>,
    pub missing: Vec<String>,
    /// The colour of each pointer.
    pub inks: Vec<StyleRole>,
}

/// Wraps pieces of a phrase. Words that point have their pointer's colour, if `inks` has one.
pub(crate) fn rows(pieces: &[Piece], lead: Spans, inks: &[StyleRole], width: u16) -> Vec<Spans> {
    let span = |piece: &Piece| {
        let plain = if piece.is_term { StyleRole::Title } else { StyleRole::Text };
        (piece.pointer.and_then(|it| inks.get(it).copied()).unwrap_or(plain), piece.text.clone())
    };
    reflow(&lead.into_iter().chain(pieces.iter().map(span)).collect::<Vec<_>>(), 0, width)
}

#[derive(Clone, Copy)]
pub(crate) struct Figure<'a> {
    pub frames: &'a [Picture],
    pub cast: &'a [Member],
    pub dashboard: Option<&'a Dashboard>,
    /// For how long the motion has played, or `None` once it is over.
    pub played_us: Option<u64>,
    pub pointing: &'a Phrase,
    pub is_roomy: bool,
    pub is_centred: bool,
}

impl Figure<'_> {
    /// Draws the cast's map beneath the clock's row, and returns the number of rows used.
    fn draw_map(
        &self,
        picture: &Picture,
        day: &Day,
        context: &Context<'_>,
        canvas: &mut Canvas<'_>,
    ) -> u16 {
        let Some(labels) = self.cast.iter().find_map(Member::map_labels) else { return 0 };
        // The request sets out once the clock has stopped.
        let trip = self.played_us.and_then(|it| it.checked_sub(motion::end_us(self.frames)));
        let claims = self.pointing.pointers.iter().flatten();
        let subjects: Vec<&str> = claims.map(|it| it.target.trim_matches('\'')).collect();
        let (gap, scene) = (u16::from(self.is_roomy), &picture.scenes[0]);
        let area = split_top(canvas.area, 1 + u16::from(!scene.title.is_empty()) + gap).1;
        let map = Map { labels, subjects: Some(&subjects), trip_us: trip, ..Map::of(&day.run) };
        map.draw(context.theme, area, canvas.buf);
        let rows = map.height(context.theme, area.width);
        let free = area.height.saturating_sub(rows + cast::chain::height(scene, area.width));
        if !self.cast.contains(&Member::History) || free < HISTORY_ROWS.0 {
            return gap + rows;
        }
        let below = split_top(split_top(area, rows).1, free.min(HISTORY_ROWS.1)).0;
        gap + rows + incident::draw_history(&day.run, context.theme, below, canvas.buf)
    }

    pub fn draw(&self, context: &Context<'_>, canvas: &mut Canvas<'_>) -> Shortfall {
        let ((picture, percent), area) = (motion::frame(self.frames, self.played_us), canvas.area);
        let (last, Figure { is_roomy, is_centred, .. }) =
            (&self.frames[self.frames.len() - 1], *self);
        let day = picture.scenes.first().and_then(|it| it.day.as_ref());
        let map_rows = day.map_or(0, |day| self.draw_map(&picture, day, context, canvas));
        let motion = Motion { last, percent, map_rows, is_roomy, is_centred };
        let mut anchors = cast::draw(&picture, motion, canvas);
        let mut height =
            anchors.scenes.iter().map(|it| it.bottom().saturating_sub(area.y)).max().unwrap_or(0);
        for member in self.cast {
            height = match (member, self.dashboard) {
                (Member::Hierarchy, ..) => {
                    lesson_figures::draw_hierarchy(context.theme, area, canvas.buf);
                    lesson_figures::HIERARCHY_HEIGHT
                }
                (Member::Dashboard { shows, .. }, Some(seen)) => {
                    excerpt::draw(context, seen, shows, area, canvas.buf)
                }
                (Member::Cascade, _) if let Some(day) = day => {
                    incident::draw_cascade(&day.run, context.theme, area, canvas.buf)
                }
                (map, _) if map.map_labels().is_some() => height,
                _ => continue,
            };
            anchors.overflows |= height > area.height;
            anchors.scenes = vec![area];
        }
        let pointers = if self.played_us.is_some() { &[][..] } else { &self.pointing.pointers };
        let pointed = anchors.point(&picture, pointers, canvas);
        let wanted = picture.scenes.iter().flat_map(|it| &it.wanted);
        Shortfall {
            picture: Rect { height: height.min(area.height), ..area },
            height,
            overflows: anchors.overflows,
            has_hidden_message: anchors.has_hidden_message,
            omitted: wanted.filter(|it| !anchors.drawn_words.contains(it)).cloned().collect(),
            missing: pointed.missing,
            inks: pointed.inks,
        }
    }
}
