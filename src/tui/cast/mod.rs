//! Draws the picture of a lesson or slide.
//!
//! A lesson's *cast* is the few clients, nodes, messages and charts that its text is about. It is
//! read into a `Picture`, which has one `Scene` for each run that is compared. In a scene, an
//! `Actor` is a node or a client, and each of its `Line`s is one labelled value, such as its term.
//!
//! From the top, a scene shows its title, a clock, charts, the actors, and the *chain* from fault
//! to error to failure. The actors are drawn as boxes (`cards`), as a `sequence` diagram or as a
//! `table`. The place of each item is recorded in `Anchors`, so that the text can point at it.
//!
//! A picture is animated as a list of frames. Sizes are taken from the last frame, so that nothing
//! moves as items appear. A scene with a `timeline` shows only a plot of heartbeats.

mod arrows;
mod cards;
pub(super) mod chain;
mod heartbeats;
mod models;
pub(crate) mod motion;
mod pointer;
mod seating;
mod sequence;
mod table;
mod zones;

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

pub(crate) use pointer::Anchors;

use faultlab_course::lessons::course::format::View;
use faultlab_course::lessons::course::picture::{Chart, Line, Picture, Scene};
use faultlab_protocols::protocols::common::diagram::Cell;

use crate::tui::overview::cluster::diagram::{curve, table as protocol_table};
use crate::tui::overview::rate_chart;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::theme::StyleRole;

pub(crate) const FAULT_STYLE: StyleRole = StyleRole::Active;
/// The style of each stage of the chain: fault, error and failure.
const CHAIN_STYLES: [StyleRole; 3] = [FAULT_STYLE, StyleRole::Error, StyleRole::Failure];

/// The columns between two scenes that are side by side.
const GUTTER: u16 = 3;
/// Stacked scenes can have a blank row between them if each has this many rows.
const GAP_FROM_ROWS: u16 = 7;
const CURVE_ROWS: u16 = 7;
const CURVE_WIDTH_MAX: u16 = 72;
/// The rows for one series of a chart.
const SERIES_ROWS_MIN: u16 = 2;
const SERIES_ROWS_MAX: u16 = 4;
/// The rows that a chart leaves for one row of cards, and a gap.
const CARD_ROWS: u16 = 6;
/// A table is left out if fewer rows than this would remain for the messages above it.
const SEQUENCE_ROWS_MIN: u16 = 8;

/// The progress of a picture's animation, and how the picture is spaced.
#[derive(Clone, Copy)]
pub(crate) struct Motion<'a> {
    /// The animation's last frame. Room is kept for it from the start.
    pub last: &'a Picture,
    /// How far the newest message has travelled, in percent.
    pub percent: u16,
    /// The rows to leave free beneath an incident's clock, for its map.
    pub map_rows: u16,
    /// Whether to leave blank rows between the parts.
    pub is_roomy: bool,
    pub is_centred: bool,
}

/// Draws the picture into the canvas's area. Several scenes go side by side if they fit.
pub(crate) fn draw(picture: &Picture, motion: Motion<'_>, canvas: &mut Canvas<'_>) -> Anchors {
    let area = canvas.area;
    let last_scenes = &motion.last.scenes;
    let layout = Layout::new(picture, last_scenes, area);
    let is_stacked = !layout.is_side_by_side && layout.scene_count > 1;
    let sequence_rows = last_scenes.iter().map(sequence::height).max().unwrap_or(0);

    // Cards in several rows fill the height, and a single row does not. If both are side by side,
    // their chains line up only at the bottom.
    let has_chains_at_bottom = layout.is_side_by_side
        && picture.scenes.iter().any(has_several_seat_rows)
        && !picture.scenes.iter().all(has_several_seat_rows);

    let mut anchors = Anchors::default();
    let mut rows_above = 0;
    for (scene_index, scene) in picture.scenes.iter().enumerate() {
        let scene_area = layout.scene_area(scene, scene_index as u16, rows_above);
        let chain_heights = last_scenes.iter().map(|last| chain::height(last, scene_area.width));
        let chain_rows = chain_heights.max().unwrap_or(0);
        let chain_y_min =
            if has_chains_at_bottom { area.bottom().saturating_sub(chain_rows) } else { 0 };

        let mut painter = Painter {
            canvas,
            anchors: &mut anchors,
            scene,
            last_scene: last_scenes.get(scene_index).unwrap_or(scene),
            scene_index,
            percent: motion.percent,
            is_roomy: motion.is_roomy && !is_stacked,
            is_centred: motion.is_centred,
            is_stacked,
            map_rows: motion.map_rows,
            sequence_rows,
            chain_rows,
            chain_y_min,
        };
        let height = painter.draw(picture.view, scene_area);
        anchors.scenes.push(Rect { height, ..scene_area }.intersection(area));

        rows_above += height;
        if scene.timeline.is_some() {
            rows_above += layout.gap;
        }
    }
    anchors
}

/// How the scenes of a picture share its area.
struct Layout {
    area: Rect,
    scene_count: u16,
    is_side_by_side: bool,
    /// The width of a scene, if they are side by side.
    column_width: u16,
    /// The blank rows between two scenes, if they are stacked.
    gap: u16,
}

impl Layout {
    fn new(picture: &Picture, last_scenes: &[Scene], area: Rect) -> Layout {
        let scene_count = picture.scenes.len().max(1) as u16;
        let column_width = ((area.width + GUTTER) / scene_count).saturating_sub(GUTTER);
        let column = Rect { width: column_width, ..area };
        let is_side_by_side =
            last_scenes.iter().all(|scene| fits_in_column(scene, picture.view, column));
        let gap = u16::from(area.height >= GAP_FROM_ROWS * scene_count);
        Layout { area, scene_count, is_side_by_side, column_width, gap }
    }

    /// Returns the area for a scene. The scenes before it have used `rows_above` rows.
    fn scene_area(&self, scene: &Scene, index: u16, rows_above: u16) -> Rect {
        if self.is_side_by_side {
            let x = self.area.x + index * (self.column_width + GUTTER);
            return Rect { x, width: self.column_width, ..self.area };
        }

        let unused = below(self.area, rows_above);
        // A heartbeat plot or a grid of cards would spread over all the remaining rows, so it gets
        // only an equal share of them. Other scenes are offered all of them.
        let fills_its_area = scene.timeline.is_some() || has_seats(scene);
        if !fills_its_area {
            return unused;
        }
        let scenes_left = self.scene_count - index;
        let gaps = self.gap * (scenes_left - 1);
        Rect { height: unused.height.saturating_sub(gaps) / scenes_left, ..unused }
    }
}

/// Returns whether a scene can be drawn in `column`, beside the others. A heartbeat plot never is.
fn fits_in_column(scene: &Scene, view: View, column: Rect) -> bool {
    if scene.timeline.is_some() {
        return false;
    }
    match view {
        View::Boxes => {
            let height = column.height.saturating_sub(rows_besides_actors(scene, column.width));
            seating::fits(scene, Rect { height, ..column })
        }
        View::Table => table::least_width(scene) <= column.width,
        View::Sequence | View::SequenceAndTable => true,
    }
}

/// Returns the fewest rows that a scene needs for everything but its actors.
fn rows_besides_actors(scene: &Scene, width: u16) -> u16 {
    let mut rows = chain::height(scene, width);
    if !scene.title.is_empty() {
        rows += 1;
    }
    if scene.day.is_some() {
        rows += 1;
    }
    if let Some(chart) = &scene.chart {
        rows += chart.series.len() as u16 * SERIES_ROWS_MIN;
    }
    if scene.curve.is_some() {
        rows += CURVE_ROWS;
    }
    if has_zones(scene) {
        rows += 2 * zones::MARGIN.vertical;
    }
    rows
}

/// Draws one scene, and records where each item is.
struct Painter<'a, 'b> {
    canvas: &'a mut Canvas<'b>,
    anchors: &'a mut Anchors,
    scene: &'a Scene,
    /// The same run in the animation's last frame.
    last_scene: &'a Scene,
    scene_index: usize,
    /// How far the newest message has travelled.
    percent: u16,
    is_roomy: bool,
    is_centred: bool,
    /// Whether several scenes share the height, which leaves none of them room for a ring.
    is_stacked: bool,
    map_rows: u16,
    /// The rows of the longest sequence diagram in the animation's last frame.
    sequence_rows: usize,
    /// The rows for the chain, which are the same for scenes that are side by side.
    chain_rows: u16,
    /// The chain begins no higher than this, to line up with those of the other scenes.
    chain_y_min: u16,
}

impl Painter<'_, '_> {
    /// Draws the scene, and returns the number of rows used.
    fn draw(&mut self, view: View, area: Rect) -> u16 {
        let scene = self.scene;
        if let Some(timeline) = &scene.timeline {
            return heartbeats::draw(self, timeline, area);
        }

        let mut used = 0;
        if !scene.title.is_empty() {
            self.draw_title(area);
            used += 1;
        }
        // A replay of a real incident shows its time of day, and leaves room for its map.
        if let Some(day) = &scene.day {
            let clock = format!("{} UTC, simulated", day.clock());
            let place = self.put((area.x, area.y + used), &clock, StyleRole::Text);
            self.add_anchor("clock".to_owned(), place);
            used += 1 + self.map_rows;
        }
        if let Some(chart) = &scene.chart {
            used += self.draw_chart(chart, below(area, used));
        }
        if let Some(curve) = &scene.curve {
            let (rows, _) = split_top(below(area, used), CURVE_ROWS);
            curve::draw(
                curve,
                Rect { width: area.width.min(CURVE_WIDTH_MAX), ..rows },
                self.canvas,
            );
            used += CURVE_ROWS;
        }
        if !scene.models.is_empty() {
            used += models::draw(self, below(area, used));
        }
        if !scene.actors.is_empty() {
            let unused = below(area, used);
            let height = unused.height.saturating_sub(self.chain_rows);
            used += self.draw_actors(view, Rect { height, ..unused });
        }

        let chain_y = (area.y + used).max(self.chain_y_min);
        chain::draw(self, Rect { y: chain_y, ..area });
        chain_y + self.chain_rows - area.y
    }

    fn draw_title(&mut self, area: Rect) {
        let title = self.put((area.x, area.y), &self.scene.title, StyleRole::Title);
        let rule = "─".repeat(area.width.saturating_sub(title.width + 1).into());
        self.put((title.right() + 1, area.y), &rule, StyleRole::Border);
    }

    /// Returns the number of rows used.
    fn draw_chart(&mut self, chart: &Chart, area: Rect) -> u16 {
        let series_count = (chart.series.len() as u16).max(1);
        // Choose the height of each series. Above a single row of cards, the series share the rows
        // that the cards and the chain leave. Otherwise, a lone series gets the full height if that
        // is at most a third of the area.
        let series_rows = if is_seated_in_one_row(self.scene) {
            let free_rows = area.height.saturating_sub(CARD_ROWS + self.chain_rows);
            (free_rows / series_count).clamp(SERIES_ROWS_MIN, SERIES_ROWS_MAX)
        } else if series_count == 1 && area.height >= 3 * SERIES_ROWS_MAX {
            SERIES_ROWS_MAX
        } else if self.is_roomy {
            SERIES_ROWS_MIN + 1
        } else {
            SERIES_ROWS_MIN
        };
        let height = series_count * series_rows;
        self.anchors.overflows |= height > area.height;

        let bands = rate_chart::draw(chart, Rect { height, ..area }, self.canvas);
        for ((name, _), band) in chart.series.iter().zip(bands) {
            let id = format!("chart.{name}");
            self.anchors.add_tinted(self.scene_index, id.clone(), band.bars);
            self.add_anchor(id, band.rate);
        }

        let has_gap_below = series_rows > SERIES_ROWS_MIN;
        if has_gap_below { height + 1 } else { height }
    }

    /// Returns the number of rows used.
    fn draw_actors(&mut self, view: View, area: Rect) -> u16 {
        match view {
            View::Boxes if has_zones(self.scene) => {
                cards::draw(self, area.inner(zones::MARGIN)) + 2 * zones::MARGIN.vertical
            }
            View::Boxes => cards::draw(self, area),
            View::Table => table::draw(self, area),
            View::Sequence => {
                sequence::draw(self, area);
                area.height
            }
            View::SequenceAndTable => {
                self.draw_sequence_and_table(area);
                area.height
            }
        }
    }

    fn draw_sequence_and_table(&mut self, area: Rect) {
        let table_rows = table::height(self.scene);
        let table_fits = table::least_width(self.scene) <= area.width
            && table_rows + SEQUENCE_ROWS_MIN < area.height;
        if table_rows == 0 || !table_fits {
            sequence::draw(self, area);
            return;
        }

        let (top, bottom) = split_top(area, area.height - table_rows);
        // One blank row separates the two. The table gets none between its own rows.
        sequence::draw(self, Rect { height: top.height - 1, ..top });
        self.is_roomy = false;
        table::draw(self, bottom);
    }

    /// Writes text, and returns its place. Text outside the canvas counts as an overflow.
    fn put(&mut self, (x, y): (u16, u16), text: &str, style: StyleRole) -> Rect {
        let place = Rect::new(x, y, width(text), 1);
        self.anchors.overflows |=
            !place.is_empty() && place.intersection(self.canvas.area) != place;
        self.canvas.put(x, y, text, style);
        place
    }

    /// Writes a line's value, and anchors it under an id such as `n1.term`.
    fn put_value(&mut self, (x, y): (u16, u16), actor_id: &str, line: &Line) {
        let mut place = Rect::new(x, y, 0, 1);
        for (style, text) in drawn_value(line) {
            place.width += self.put((place.right(), y), &text, style).width;
        }
        self.add_anchor(format!("{actor_id}.{}", line.id), place);
    }

    fn add_anchor(&mut self, id: String, place: Rect) {
        self.anchors.add(self.scene_index, id, place);
    }
}

/// Returns `area` without its first `rows` rows.
fn below(area: Rect, rows: u16) -> Rect {
    let (_, remainder) = split_top(area, rows);
    remainder
}

fn has_zones(scene: &Scene) -> bool {
    scene.actors.iter().any(|actor| actor.zone.is_some())
}

/// Returns whether the lesson gives any actor a *seat*: a column and a row on a grid.
fn has_seats(scene: &Scene) -> bool {
    scene.actors.iter().any(|actor| actor.seat.is_some())
}

fn is_seated_in_one_row(scene: &Scene) -> bool {
    scene.actors.iter().all(|actor| actor.seat.is_some_and(|(_, row)| row == 0))
}

fn has_several_seat_rows(scene: &Scene) -> bool {
    scene.actors.iter().any(|actor| actor.seat.is_some_and(|(_, row)| row > 0))
}

/// Returns a line's value, highlighted if it is a stage of the chain or has just changed.
fn drawn_value(line: &Line) -> Spans {
    let highlight = if line.id == "fault" {
        Some(FAULT_STYLE)
    } else if let Some(stage) = line.stage {
        Some(CHAIN_STYLES[stage])
    } else if line.before.is_some() {
        Some(StyleRole::Title)
    } else {
        None
    };

    let mut spans = protocol_table::line(&line.cell);
    if let Some(highlight) = highlight
        && !is_graphic(line)
    {
        for (style, _) in &mut spans {
            *style = highlight;
        }
    }
    spans
}

/// Returns whether a value is drawn with shapes, which reverse video would turn inside out.
const fn is_graphic(line: &Line) -> bool {
    matches!(line.cell, Cell::Remaining(_) | Cell::Votes { .. })
}

/// Returns the columns to keep for a line's value, so that nothing moves when it changes.
fn value_width(line: &Line) -> u16 {
    spans::width(&drawn_value(line)).max(line.width).min(1_000) as u16
}

fn width(text: &str) -> u16 {
    text.width().min(1_000) as u16
}
