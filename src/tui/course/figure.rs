//! Draws the picture of a lesson's page or a talk's slide, and wraps the sentence that goes with
//! it.
//!
//! The *cast* lists what the picture shows, and each entry is a `Member`. `cast::draw` draws most
//! members. This file adds those that come from other screens, such as an incident's map or an
//! on-call dashboard.
//!
//! A *pointer* links words of the sentence to items in the picture. Both get the same colour.

use std::collections::BTreeSet;

use faultlab_course::lessons::course::format::Member;
use faultlab_course::lessons::course::markup::{Phrase, Piece};
use faultlab_course::lessons::course::picture::{Day as IncidentState, Picture};
use faultlab_course::oncall::investigation::Dashboard;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::boards::lesson_figures;
use crate::tui::cast::{self, Motion, motion};
use crate::tui::incident::{self, Map};
use crate::tui::oncall::excerpt;
use crate::tui::screen::Context;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// The fewest rows for the chart of an incident.
const HISTORY_ROWS_MIN: u16 = 4;
const HISTORY_ROWS_MAX: u16 = 10;

/// The result of drawing a figure: where the picture is, what it could not show, and the colours
/// that its pointers got.
#[derive(Debug, Default)]
pub(crate) struct FigureReport {
    /// The area that the picture covers.
    pub picture: Rect,
    /// The number of rows that the picture needs, which may be more than it got.
    pub height: u16,
    pub overflows: bool,
    /// Whether a message had no room for its label.
    pub has_hidden_message: bool,
    /// The cast's message selectors that match messages, none of which was drawn.
    pub omitted: BTreeSet<String>,
    /// The pointers' targets that are not on the screen.
    pub missing: Vec<String>,
    /// The colour of each pointer.
    pub pointer_colours: Vec<StyleRole>,
}

/// Wraps a sentence after `prefix`. `colours` has the colour for the words of each pointer.
pub(crate) fn rows(
    pieces: &[Piece],
    prefix: Spans,
    colours: &[StyleRole],
    width: u16,
) -> Vec<Spans> {
    let mut spans = prefix;
    for piece in pieces {
        let pointer_style = piece.pointer.and_then(|pointer| colours.get(pointer).copied());
        let plain_style = if piece.is_term { StyleRole::Title } else { StyleRole::Text };
        spans.push((pointer_style.unwrap_or(plain_style), piece.text.clone()));
    }
    reflow(&spans, 0, width)
}

/// An animated picture, and the sentence that points at it.
#[derive(Clone, Copy)]
pub(crate) struct Figure<'a> {
    pub frames: &'a [Picture],
    pub cast: &'a [Member],
    pub dashboard: Option<&'a Dashboard>,
    /// For how long the animation has played, or `None` once it is over.
    pub played_us: Option<u64>,
    /// The sentence whose pointers are marked in the picture.
    pub pointing: &'a Phrase,
    /// Whether there is room for blank rows between the parts.
    pub is_roomy: bool,
    pub is_centred: bool,
}

impl Figure<'_> {
    /// Draws an incident's map if the cast has one, and beneath it the chart if the cast has
    /// `History` and it fits. Leaves the top rows to the clock and the title. Returns the rows used
    /// below those.
    fn draw_map(
        &self,
        picture: &Picture,
        outage: &IncidentState,
        context: &Context<'_>,
        canvas: &mut Canvas<'_>,
    ) -> u16 {
        let Some(labels) = self.cast.iter().find_map(Member::map_labels) else { return 0 };
        // A scene is the part of a picture that shows one run.
        let scene = &picture.scenes[0];
        let gap = u16::from(self.is_roomy);
        let heading_rows = 1 + u16::from(!scene.title.is_empty());
        let (_, area) = split_top(canvas.area, heading_rows + gap);

        // The request on the map starts to move once the picture's own animation has ended.
        let trip_us =
            self.played_us.and_then(|played_us| played_us.checked_sub(motion::end_us(self.frames)));
        let claims = self.pointing.pointers.iter().flatten();
        let subjects: Vec<&str> = claims.map(|claim| claim.target.trim_matches('\'')).collect();
        let map = Map { labels, subjects: Some(&subjects), trip_us, ..Map::of(&outage.run) };
        map.draw(context.theme, area, canvas.buf);
        let map_rows = map.height(context.theme, area.width);

        // Leave room for the fault → error → failure chain, which `cast::draw` adds.
        let chain_rows = cast::chain::height(scene, area.width);
        let free_rows = area.height.saturating_sub(map_rows + chain_rows);
        if !self.cast.contains(&Member::History) || free_rows < HISTORY_ROWS_MIN {
            return gap + map_rows;
        }
        let (_, below_map) = split_top(area, map_rows);
        let (chart_area, _) = split_top(below_map, free_rows.min(HISTORY_ROWS_MAX));
        let chart_rows = incident::draw_history(&outage.run, context.theme, chart_area, canvas.buf);
        gap + map_rows + chart_rows
    }

    /// Draws an *excerpt*, a member that is borrowed from another screen, and returns the number
    /// of rows used. Returns `None` for any other member.
    fn draw_excerpt(
        &self,
        member: &Member,
        outage: Option<&IncidentState>,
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
            Member::Cascade => Some(incident::draw_cascade(&outage?.run, context.theme, area, buf)),
            _ => None,
        }
    }

    /// Draws the current frame, and marks the pointers' targets once the animation is over.
    pub(crate) fn draw(&self, context: &Context<'_>, canvas: &mut Canvas<'_>) -> FigureReport {
        let area = canvas.area;
        let (picture, percent) = motion::frame(self.frames, self.played_us);
        let outage = picture.scenes.first().and_then(|scene| scene.day.as_ref());
        let map_rows = match outage {
            Some(outage) => self.draw_map(&picture, outage, context, canvas),
            None => 0,
        };

        let motion = Motion {
            last: &self.frames[self.frames.len() - 1],
            percent,
            map_rows,
            is_roomy: self.is_roomy,
            is_centred: self.is_centred,
        };
        // `anchors` records where each item was drawn, so that pointers can find their targets.
        let mut anchors = cast::draw(&picture, motion, canvas);
        let bottom = anchors.scenes.iter().map(|scene| scene.bottom()).max().unwrap_or(0);
        let mut height = bottom.saturating_sub(area.y);

        // Draw the excerpts. With an excerpt or a map, a pointer's target may be anywhere in the
        // area.
        for member in self.cast {
            let excerpt_rows = self.draw_excerpt(member, outage, context, area, canvas.buf);
            if excerpt_rows.is_some() || member.map_labels().is_some() {
                height = excerpt_rows.unwrap_or(height);
                anchors.overflows |= height > area.height;
                anchors.scenes = vec![area];
            }
        }

        let is_moving = self.played_us.is_some();
        let pointers = if is_moving { &[][..] } else { &self.pointing.pointers };
        let pointed = anchors.point(&picture, pointers, canvas);

        // The cast selects messages by words. Report the words whose messages were all left out.
        let wanted_words = picture.scenes.iter().flat_map(|scene| &scene.matched_filters);
        let omitted = wanted_words.filter(|word| !anchors.drawn_words.contains(word));
        FigureReport {
            picture: Rect { height: height.min(area.height), ..area },
            height,
            overflows: anchors.overflows,
            has_hidden_message: anchors.has_hidden_message,
            omitted: omitted.cloned().collect(),
            missing: pointed.missing,
            pointer_colours: pointed.styles,
        }
    }
}
