//! What a lesson and a slide share: a sentence, and the picture that it points at.

use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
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

/// The fewest rows for the chart of an incident.
const HISTORY_ROWS_MIN: u16 = 4;
const HISTORY_ROWS_MAX: u16 = 10;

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
    let mut spans = lead;
    for piece in pieces {
        let pointer_style = piece.pointer.and_then(|pointer| inks.get(pointer).copied());
        let plain_style = if piece.is_term { StyleRole::Title } else { StyleRole::Text };
        spans.push((pointer_style.unwrap_or(plain_style), piece.text.clone()));
    }
    reflow(&spans, 0, width)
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
        let scene = &picture.scenes[0];
        let gap = u16::from(self.is_roomy);
        let heading_rows = 1 + u16::from(!scene.title.is_empty());
        let (_, area) = split_top(canvas.area, heading_rows + gap);

        // The request sets out once the clock has stopped.
        let trip_us =
            self.played_us.and_then(|played_us| played_us.checked_sub(motion::end_us(self.frames)));
        let claims = self.pointing.pointers.iter().flatten();
        let subjects: Vec<&str> = claims.map(|claim| claim.target.trim_matches('\'')).collect();
        let map = Map { labels, subjects: Some(&subjects), trip_us, ..Map::of(&day.run) };
        map.draw(context.theme, area, canvas.buf);
        let map_rows = map.height(context.theme, area.width);

        let chain_rows = cast::chain::height(scene, area.width);
        let free_rows = area.height.saturating_sub(map_rows + chain_rows);
        if !self.cast.contains(&Member::History) || free_rows < HISTORY_ROWS_MIN {
            return gap + map_rows;
        }
        let (_, below_map) = split_top(area, map_rows);
        let (chart_area, _) = split_top(below_map, free_rows.min(HISTORY_ROWS_MAX));
        let chart_rows = incident::draw_history(&day.run, context.theme, chart_area, canvas.buf);
        gap + map_rows + chart_rows
    }

    /// Draws a member that is borrowed from another screen, and returns the number of rows used.
    /// Returns `None` for any other member.
    fn draw_excerpt(
        &self,
        member: &Member,
        day: Option<&Day>,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
    ) -> Option<u16> {
        match member {
            Member::Hierarchy => {
                lesson_figures::draw_hierarchy(context.theme, area, buf);
                Some(lesson_figures::HIERARCHY_HEIGHT)
            }
            Member::Dashboard { shows, .. } => {
                Some(excerpt::draw(context, self.dashboard?, shows, area, buf))
            }
            Member::Cascade => Some(incident::draw_cascade(&day?.run, context.theme, area, buf)),
            _ => None,
        }
    }

    pub fn draw(&self, context: &Context<'_>, canvas: &mut Canvas<'_>) -> Shortfall {
        let area = canvas.area;
        let (picture, percent) = motion::frame(self.frames, self.played_us);
        let day = picture.scenes.first().and_then(|scene| scene.day.as_ref());
        let map_rows = match day {
            Some(day) => self.draw_map(&picture, day, context, canvas),
            None => 0,
        };

        let motion = Motion {
            last: &self.frames[self.frames.len() - 1],
            percent,
            map_rows,
            is_roomy: self.is_roomy,
            is_centred: self.is_centred,
        };
        let mut anchors = cast::draw(&picture, motion, canvas);
        let bottom = anchors.scenes.iter().map(|scene| scene.bottom()).max().unwrap_or(0);
        let mut height = bottom.saturating_sub(area.y);

        // An excerpt or a map has the whole area as its scene.
        for member in self.cast {
            let excerpt_rows = self.draw_excerpt(member, day, context, area, canvas.buf);
            if excerpt_rows.is_some() || member.map_labels().is_some() {
                height = excerpt_rows.unwrap_or(height);
                anchors.overflows |= height > area.height;
                anchors.scenes = vec![area];
            }
        }

        let is_moving = self.played_us.is_some();
        let pointers = if is_moving { &[][..] } else { &self.pointing.pointers };
        let pointed = anchors.point(&picture, pointers, canvas);

        let wanted_words = picture.scenes.iter().flat_map(|scene| &scene.wanted);
        let omitted = wanted_words.filter(|word| !anchors.drawn_words.contains(word));
        Shortfall {
            picture: Rect { height: height.min(area.height), ..area },
            height,
            overflows: anchors.overflows,
            has_hidden_message: anchors.has_hidden_message,
            omitted: omitted.cloned().collect(),
            missing: pointed.missing,
            inks: pointed.inks,
        }
    }
}
