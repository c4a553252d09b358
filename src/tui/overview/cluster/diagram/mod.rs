//! Draws a protocol's own diagram: a table as the nodes, and a curve beside them.

mod arrows;
pub(crate) mod curve;
pub(crate) mod table;

use ratatui::layout::Rect;

use super::layout::BOXES_MAX;
use super::{Frame, has_boxes};
use crate::lab::session::diagram::{Body, Diagram, Tone};
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// The smallest area, as (columns, rows), that can show a diagram. A table can do with fewer
/// columns if all of it fits.
const AREA_MIN: (u16, u16) = (40, 7);
/// The width that the title and the caption of even the narrowest table need.
const TITLE_WIDTH_MIN: u16 = 36;
/// The width from which the nodes and the diagram are side by side.
const BESIDE_MIN: u16 = 84;
/// The width from which a protocol without a diagram of its own shows its logs beside the nodes.
pub(super) const LOGS_MIN: u16 = 130;
/// The width that the node boxes keep beside a diagram.
const NODES_MIN: u16 = 38;
/// The width of the list of nodes beside a curve.
const LIST_WIDTH: u16 = 18;
const GAP: u16 = 3;
const CURVE_ROWS_MAX: u16 = 16;

pub(super) const fn style(tone: Tone) -> StyleRole {
    match tone {
        Tone::Good => StyleRole::Leader,
        Tone::Plain => StyleRole::Text,
        Tone::Muted => StyleRole::Muted,
        Tone::Bad => StyleRole::Error,
    }
}

pub(in crate::tui::overview) fn min_height(nodes: usize) -> u16 {
    if nodes <= BOXES_MAX { AREA_MIN.1.max(nodes as u16 + 3) } else { 10 }
}

/// Returns whether `area` has room for the title, the body and the caption.
pub(super) fn fits(diagram: &Diagram, nodes: usize, area: Rect) -> bool {
    let width = match &diagram.body {
        Body::Table(table) => {
            table::width_min(table).max(table::width_whole(table).min(AREA_MIN.0))
        }
        _ => AREA_MIN.0,
    };
    // The caption wraps in a narrow area, and must not displace the rows of nodes.
    let caption = if area.width < AREA_MIN.0 { 2 } else { 0 };
    area.width >= width.max(TITLE_WIDTH_MIN) && area.height >= min_height(nodes) + caption
}

pub(super) fn draw(diagram: &Diagram, area: Rect, frame: &mut Frame<'_>) {
    // Boxes would only repeat a table's rows, or the list beside a small cluster's curve.
    let is_large = frame.summary.moment.scene.nodes.len() > BOXES_MAX;
    draw_with_nodes(diagram, is_large && !matches!(diagram.body, Body::Marks(_)), area, frame);
}

/// Draws a diagram, with the nodes beside it if they `are_wanted` and fit.
pub(super) fn draw_with_nodes(
    diagram: &Diagram,
    are_wanted: bool,
    area: Rect,
    frame: &mut Frame<'_>,
) {
    let nodes = frame.summary.moment.scene.nodes.len();
    let is_small = nodes <= BOXES_MAX;
    let mut rows = RowAllocator { remaining: area };
    let wanted = match &diagram.body {
        Body::Table(table) => table::width_max(table),
        _ => area.width * 2 / 5,
    };
    let width = wanted.max(AREA_MIN.0).min(area.width.saturating_sub(NODES_MIN + GAP));
    let left = |area: Rect| Rect { width: area.width.saturating_sub(width + GAP), ..area };
    let is_beside = are_wanted
        && area.width >= BESIDE_MIN
        && fits(diagram, nodes, Rect { width, ..area })
        && (!is_small || has_boxes(frame.summary, Rect { height: area.height - 2, ..left(area) }));
    let kept = if is_beside || !is_small { 10 } else { nodes as u16 + 2 };
    // Without room for a large cluster's curve, the legend of its grid says the same.
    if is_small || !frame.is_terse() || !matches!(diagram.body, Body::Curve(_)) {
        draw_text(diagram, kept, &mut rows, frame);
    }
    let area = rows.remaining;
    if is_beside {
        super::draw_nodes(left(area), frame);
        let mut rows = RowAllocator { remaining: Rect { x: area.right() - width, width, ..area } };
        rows.top(area.height.saturating_sub(height(diagram, area.height)) / 2);
        draw_title(diagram, &mut rows, frame);
        return draw_body(diagram, false, &mut rows, frame);
    }
    draw_title(diagram, &mut rows, frame);
    match &diagram.body {
        Body::Table(_) => {
            draw_body(diagram, true, &mut rows, frame);
        }
        Body::Curve(_) if is_small => {
            super::list_nodes(Rect { width: LIST_WIDTH, ..rows.remaining }, false, frame);
            rows.remaining.x += LIST_WIDTH + 1;
            rows.remaining.width -= LIST_WIDTH + 1;
            draw_body(diagram, true, &mut rows, frame);
        }
        Body::Curve(_) | Body::Marks(_) => super::draw_nodes(rows.remaining, frame),
    }
}

/// Returns the number of rows that the title and the body take of those available.
fn height(diagram: &Diagram, available: u16) -> u16 {
    1 + match &diagram.body {
        Body::Table(table) => table::height(table, available.saturating_sub(1)),
        Body::Curve(_) => CURVE_ROWS_MAX,
        Body::Marks(_) => 0,
    }
}

/// Draws the caption at the bottom, and the rule too if that leaves `kept` rows.
fn draw_text(diagram: &Diagram, kept: u16, rows: &mut RowAllocator, frame: &mut Frame<'_>) {
    let lines = |text: &str| wrapped(&frame.canvas.theme.tell(text), rows.remaining.width.into());
    let (mut caption, rule) = (lines(&diagram.caption), lines(&diagram.rule));
    // Reserve a second row for the caption, so that the body does not move whenever it wraps.
    let reserved = if rows.remaining.width < BESIDE_MIN && !frame.is_quiet { 2 } else { 1 };
    caption.resize(caption.len().max(reserved), String::new());
    // The overview lends it the blank row beneath instead.
    if caption.len() > 1
        && frame.is_terse()
        && !frame.has_chart
        && matches!(diagram.body, Body::Table(_))
    {
        rows.remaining.height += 1;
        frame.canvas.area.height += 1;
    }
    let room = usize::from(rows.remaining.height.saturating_sub(kept));
    let has_rule =
        caption.len() + rule.len() <= room && !diagram.rule.is_empty() && !frame.is_quiet;
    let texts = [(rule, StyleRole::Muted, has_rule), (caption, StyleRole::Title, true)];
    for (lines, style, _) in texts.into_iter().filter(|(.., is_shown)| *is_shown) {
        for (at, line) in rows.bottom(lines.len() as u16).rows().zip(lines) {
            frame.canvas.put(at.x, at.y, &line, style);
        }
    }
}

fn draw_title(diagram: &Diagram, rows: &mut RowAllocator, frame: &mut Frame<'_>) {
    let at = rows.top(1);
    frame.canvas.line(at, &[(StyleRole::Title, diagram.title.clone())]);
}

/// Draws the body. If it `stands_alone`, no node boxes show the nodes' roles and faults.
fn draw_body(
    diagram: &Diagram,
    stands_alone: bool,
    rows: &mut RowAllocator,
    frame: &mut Frame<'_>,
) {
    match &diagram.body {
        Body::Table(table) => table::draw(table, stands_alone, rows, frame),
        Body::Curve(curve) => curve::draw(curve, rows.top(CURVE_ROWS_MAX), &mut frame.canvas),
        Body::Marks(_) => {}
    }
}
