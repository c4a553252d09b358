//! Draws a cast: the few clients, nodes, messages and charts that a sentence is about.

mod arrows;
mod cards;
pub(super) mod chain;
mod heartbeats;
mod models;
pub(crate) mod motion;
mod pointer;
mod sequence;
mod table;
mod zones;

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

pub(crate) use pointer::Anchors;

use crate::lab::session::diagram::Cell;
use crate::lessons::course::format::View;
use crate::lessons::course::picture::{Chart, Line, Picture, Scene};
use crate::tui::overview::cluster::diagram::{curve, table as protocol_table};
use crate::tui::overview::rate_chart;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

pub(crate) const STAGE_INKS: [StyleRole; 3] =
    [StyleRole::Active, StyleRole::Error, StyleRole::Failure];
/// The columns between two runs.
const GUTTER: u16 = 3;
/// The free columns to the left of a picture that has room to spare.
const INDENT: u16 = 6;
const CURVE_ROWS: u16 = 7;
/// The most rows for one series of a chart.
const CHART_ROWS: u16 = 4;
/// The rows that a chart leaves for one row of cards, and a gap.
const CARD_ROWS: u16 = 6;

/// A table is left out if fewer rows than this would remain for the messages above it.
const SEQUENCE_ROWS_MIN: u16 = 8;

/// How far the latest motion has got.
#[derive(Clone, Copy)]
pub(crate) struct Motion<'a> {
    /// The picture at its end, for which room is kept from the start.
    pub last: &'a Picture,
    /// The part of the newest message's way that it has covered, in percent.
    pub percent: u16,
    /// The rows to leave free beneath an incident's clock, for its map.
    pub map_rows: u16,
    /// Whether to leave blank rows between the parts.
    pub is_roomy: bool,
    pub is_centred: bool,
}

/// Draws one run, and notes where everything is.
struct Painter<'a, 'b> {
    canvas: &'a mut Canvas<'b>,
    anchors: &'a mut Anchors,
    scene: &'a Scene,
    /// The same run at the end of the motion.
    last: &'a Scene,
    index: usize,
    percent: u16,
    is_roomy: bool,
    is_centred: bool,
    /// Whether several runs share the height, which leaves none of them room for a ring.
    is_stacked: bool,
    map_rows: u16,
    /// The rows for the chain, which are the same for runs that are side by side.
    chain_rows: u16,
    chain_from: u16,
}

fn width(text: &str) -> u16 {
    text.width().min(1_000) as u16
}

fn drawn_value(line: &Line) -> Spans {
    let mut spans = protocol_table::line(&line.cell);
    let ink = match line.stage {
        _ if line.id == "fault" => Some(StyleRole::Active),
        Some(stage) => Some(STAGE_INKS[stage]),
        None => line.before.as_ref().map(|_| StyleRole::Title),
    };
    if let Some(ink) = ink.filter(|_| !is_picture(line)) {
        spans.iter_mut().for_each(|span| span.0 = ink);
    }
    spans
}

/// Returns whether a value is drawn with shapes, which reverse video would turn inside out.
const fn is_picture(line: &Line) -> bool {
    matches!(line.cell, Cell::Remaining(_) | Cell::Votes { .. })
}

fn value_width(line: &Line) -> u16 {
    spans::width(&drawn_value(line)).max(line.width).min(1_000) as u16
}

impl Painter<'_, '_> {
    fn put(&mut self, (x, y): (u16, u16), text: &str, style: StyleRole) -> Rect {
        let at = Rect::new(x, y, width(text), 1);
        self.anchors.overflows |= !at.is_empty() && at.intersection(self.canvas.area) != at;
        self.canvas.put(x, y, text, style);
        at
    }

    fn put_value(&mut self, (x, y): (u16, u16), owner: &str, line: &Line) {
        let mut at = Rect::new(x, y, 0, 1);
        for (style, text) in drawn_value(line) {
            at.width += self.put((at.right(), y), &text, style).width;
        }
        self.anchors.add(self.index, format!("{owner}.{}", line.id), at);
    }

    /// Returns the number of rows used.
    fn draw_chart(&mut self, chart: &Chart, area: Rect) -> u16 {
        let count = (chart.series.len() as u16).max(1);
        let is_one_row = self.scene.actors.iter().all(|it| it.seat.is_some_and(|it| it.1 == 0));
        let free = area.height.saturating_sub(CARD_ROWS + self.chain_rows);
        let each = match count {
            _ if is_one_row => (free / count).clamp(2, CHART_ROWS),
            1 if area.height >= 3 * CHART_ROWS => CHART_ROWS,
            _ => 2 + u16::from(self.is_roomy),
        };
        let height = count * each;
        self.anchors.overflows |= height > area.height;
        let bands = rate_chart::draw(chart, Rect { height, ..area }, self.canvas);
        for ((name, _), band) in chart.series.iter().zip(bands) {
            let id = format!("chart.{name}");

            self.anchors.tinted.push((self.index, id.clone(), band.bars));
            self.anchors.add(self.index, id, band.rate);
        }
        height + u16::from(each > 2)
    }

    /// Returns the number of rows used.
    fn draw(&mut self, view: View, rows_max: usize, area: Rect) -> u16 {
        let (scene, mut y) = (self.scene, area.y);
        if let Some(timeline) = &scene.timeline {
            return heartbeats::draw(self, timeline, area);
        }
        if !scene.title.is_empty() {
            let at = self.put((area.x, y), &scene.title, StyleRole::Title);
            let rule = "─".repeat(area.width.saturating_sub(at.width + 1).into());
            self.put((at.right() + 1, y), &rule, StyleRole::Border);

            y += 1;
        }
        if let Some(day) = &scene.day {
            let at =
                self.put((area.x, y), &format!("{} UTC, simulated", day.clock()), StyleRole::Text);
            self.anchors.add(self.index, "clock".to_owned(), at);
            y += 1 + self.map_rows;
        }
        let below = |y: u16| split_top(area, y - area.y).1;
        if let Some(chart) = &scene.chart {
            y += self.draw_chart(chart, below(y));
        }
        if let Some(curve) = &scene.curve {
            let at = Rect { width: area.width.min(72), ..split_top(below(y), CURVE_ROWS).0 };
            curve::draw(curve, at, self.canvas);
            y += CURVE_ROWS;
        }
        if !scene.models.is_empty() {
            y += models::draw(self, below(y));
        }
        let chain = self.chain_rows;
        let room = Rect { height: below(y).height.saturating_sub(chain), ..below(y) };
        y += match view {
            _ if scene.actors.is_empty() => 0,
            View::Boxes if scene.actors.iter().any(|it| it.zone.is_some()) => {
                cards::draw(self, room.inner(zones::MARGIN)) + 2 * zones::MARGIN.vertical
            }
            View::Boxes => cards::draw(self, room),
            View::Sequence => {
                sequence::draw(self, rows_max, room);
                room.height
            }
            View::Table => table::draw(self, room),
            View::SequenceAndTable => {
                let fits = table::least_width(scene) <= room.width
                    && table::height(scene) + SEQUENCE_ROWS_MIN < room.height;
                let below = if fits { table::height(scene) } else { 0 };
                let (top, bottom) = split_top(room, room.height - below);
                sequence::draw(self, rows_max, Rect { height: top.height - below.min(1), ..top });
                self.is_roomy = false;
                if below > 0 {
                    table::draw(self, bottom);
                }
                room.height
            }
        };
        // Runs that are side by side have their chains in the same rows.
        let y = y.max(self.chain_from);
        chain::draw(self, chain == 2, Rect { y, ..area });
        y + chain - area.y
    }
}

/// Returns the least number of rows that a scene's title, charts and chain take.
fn rows_besides_actors(scene: &Scene, width: u16) -> u16 {
    u16::from(!scene.title.is_empty())
        + u16::from(scene.day.is_some())
        + scene.chart.as_ref().map_or(0, |chart| chart.series.len() as u16 * 2)
        + if scene.curve.is_some() { CURVE_ROWS } else { 0 }
        + chain::height(scene, width)
        + if scene.actors.iter().any(|it| it.zone.is_some()) {
            2 * zones::MARGIN.vertical
        } else {
            0
        }
}

/// Draws the picture into the canvas's area. Several runs go side by side if they fit.
pub(crate) fn draw(picture: &Picture, motion: Motion<'_>, canvas: &mut Canvas<'_>) -> Anchors {
    let (area, mut anchors) = (canvas.area, Anchors::default());
    let count = picture.scenes.len().max(1) as u16;
    let column = (area.width + GUTTER) / count - GUTTER.min((area.width + GUTTER) / count);
    let fits = |scene: &Scene| match picture.view {
        _ if scene.timeline.is_some() => false,
        View::Boxes => {
            let height = area.height.saturating_sub(rows_besides_actors(scene, column));
            cards::fits(scene, Rect { width: column, height, ..area })
        }
        View::Table => table::least_width(scene) <= column,
        View::Sequence | View::SequenceAndTable => true,
    };
    let (is_beside, mut top) = (motion.last.scenes.iter().all(fits), 0);
    // Cards in several rows take all the room that there is, so a run with one row leaves a gap.
    let has_rows = |scene: &Scene| scene.actors.iter().any(|it| it.seat.is_some_and(|it| it.1 > 0));
    let is_uneven =
        is_beside && picture.scenes.iter().any(has_rows) && !picture.scenes.iter().all(has_rows);
    let gap = u16::from(area.height >= 7 * count);
    let rows_max = motion.last.scenes.iter().map(sequence::height).max().unwrap_or(0);
    for (index, scene) in picture.scenes.iter().enumerate() {
        let own = if is_beside {
            Rect { x: area.x + index as u16 * (column + GUTTER), width: column, ..area }
        } else if scene.timeline.is_some() || scene.actors.iter().any(|it| it.seat.is_some()) {
            // These take whatever they get, so each gets its share.
            let (rest, left) = (split_top(area, top).1, count - index as u16);
            Rect { height: rest.height.saturating_sub(gap * (left - 1)) / left, ..rest }
        } else {
            split_top(area, top).1
        };
        let chain_rows = motion.last.scenes.iter().map(|it| chain::height(it, own.width)).max();
        let chain_from =
            if is_uneven { area.bottom().saturating_sub(chain_rows.unwrap_or(0)) } else { 0 };
        let is_roomy = motion.is_roomy && (is_beside || count == 1);
        let mut painter = Painter {
            canvas,
            anchors: &mut anchors,
            scene,
            last: motion.last.scenes.get(index).unwrap_or(scene),
            chain_rows: chain_rows.unwrap_or(0),
            chain_from,
            index,
            percent: motion.percent,
            map_rows: motion.map_rows,
            is_roomy,
            is_centred: motion.is_centred,
            is_stacked: !is_beside && count > 1,
        };
        let used = painter.draw(picture.view, rows_max, own);
        anchors.scenes.push(Rect { height: used, ..own }.intersection(area));
        top += used + if scene.timeline.is_some() { gap } else { 0 };
    }
    anchors
}
