//! Draws a protocol's own diagram: its title, a table or a curve, and its caption.

pub(crate) mod curve;
pub(crate) mod table;

use ratatui::layout::Rect;

use super::seating::ring_width_min;
use super::{CARDS_MAX, Frame};
use crate::lab::session::diagram::{Body, Diagram, Tone};
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// The least height of a diagram.
const HEIGHT_MIN: u16 = 7;
/// The width that the title and the caption of even the narrowest table need.
const WIDTH_MIN: u16 = 34;
/// The width that a caption reads well at.
const WIDTH_USUAL: u16 = 40;
/// The least height of a ring above a diagram.
const RING_ROWS_MIN: u16 = 8;
/// The width of the list of nodes beside a curve that stands alone.
const LIST_WIDTH: u16 = 18;
/// The rows that are kept beneath a diagram for what its arrows show, if they can be spared.
const TEXT_ROWS: u16 = 3;
/// The width at which a curve's axis has its whole name.
const CURVE_WIDTH: u16 = 42;
const CURVE_ROWS: (u16, u16) = (5, 12);

pub(super) const fn style(tone: Tone) -> StyleRole {
    match tone {
        Tone::Good => StyleRole::Leader,
        Tone::Plain => StyleRole::Text,
        Tone::Muted => StyleRole::Muted,
        Tone::Bad => StyleRole::Error,
    }
}

pub(in crate::tui::overview) fn min_height(nodes: usize) -> u16 {
    if nodes <= CARDS_MAX { HEIGHT_MIN.max(nodes as u16 + 3) } else { 10 }
}

/// Returns whether `area` has room for the title, the body and the caption.
pub(super) fn fits(diagram: &Diagram, nodes: usize, area: Rect) -> bool {
    let width = match &diagram.body {
        Body::Table(table) => table::width_min(table),
        _ => WIDTH_USUAL,
    };
    // The caption wraps in a narrow area, and must not displace the rows of nodes.
    let caption = if area.width < WIDTH_USUAL { 2 } else { 0 };
    area.width >= width.max(WIDTH_MIN) && area.height >= min_height(nodes) + caption
}

/// Divides an area between the ring and the diagram: side by side, or else one above the other.
/// It goes by the table's columns and not by the caption, so that the ring stays in place.
pub(super) fn arrange(diagram: &Diagram, nodes: usize, area: Rect) -> Option<(Rect, Rect)> {
    let most = area.width.saturating_sub(ring_width_min(nodes.min(CARDS_MAX)) + 1);
    let (least, whole, wanted) = match &diagram.body {
        Body::Table(table) => {
            (table::width_min(table), table::width_whole(table), table::width_usual(table))
        }
        _ => (WIDTH_MIN, WIDTH_MIN, (area.width * 2 / 5).max(CURVE_WIDTH)),
    };
    let beside = |width: u16| {
        let gap = (most - width + 1).min(if area.width < 100 { 3 } else { 4 });
        let ring = Rect { width: area.width - width - gap, ..area };
        (ring, Rect { x: area.right() - width, width, ..area })
    };
    // Its columns get wider gaps as long as the ring keeps its share, or on a small screen its least.
    let share = if area.width < 100 { most.saturating_sub(4) } else { area.width * 2 / 5 };
    let width = wanted.max(WIDTH_USUAL).min(share).max(whole).max(WIDTH_MIN);
    let is_tall = area.height >= (min_height(nodes) + 1).max(RING_ROWS_MIN);
    let below = min_height(nodes) + 1;
    if is_tall && width <= most {
        Some(beside(width))
    } else if area.height >= below + RING_ROWS_MIN && area.width >= whole.max(WIDTH_MIN) {
        let mut rows = RowAllocator { remaining: area };
        let panel = rows.bottom(below.max(area.height / 3));
        Some((rows.remaining, panel))
    } else {
        (is_tall && least.max(WIDTH_MIN) <= most).then(|| beside(most))
    }
}

/// Draws a diagram, and returns the room beneath it. If it `stands_alone`, it shows the roles and
/// the faults that cards would.
pub(super) fn draw(
    diagram: &Diagram,
    stands_alone: bool,
    area: Rect,
    frame: &mut Frame<'_>,
) -> Rect {
    let lines = |text: &str| {
        let lines = wrapped(&frame.canvas.theme.tell(text), area.width.into());
        lines.into_iter().filter(|line| !line.is_empty()).collect::<Vec<_>>()
    };
    let (title, caption, rule) =
        (lines(&diagram.title), lines(&diagram.caption), lines(&diagram.rule));
    let (least, most) = match &diagram.body {
        Body::Table(table) => table::heights(table, stands_alone, area.width),
        Body::Curve(_) => CURVE_ROWS,
        Body::Marks(..) => (0, 0),
    };
    // The caption has two rows even if it needs one, so that the body seldom moves.
    let text_rows = title.len() as u16 + (caption.len() as u16).max(2);
    let spare = area.height.saturating_sub(least + text_rows);
    let gap = spare.min(1);
    let has_rule = !rule.is_empty() && spare >= gap + 2 + TEXT_ROWS + rule.len() as u16;
    let rule_rows = if has_rule { rule.len() as u16 + 1 } else { 0 };
    let body = match &diagram.body {
        Body::Table(_) if spare - gap - rule_rows < most - least + 2 + TEXT_ROWS => least,
        _ => (least + spare - gap - rule_rows).min(most),
    };
    let body = body.min(area.height.saturating_sub((title.len() + caption.len()) as u16));
    let mut rows = RowAllocator { remaining: area };
    if !stands_alone {
        let used = body + gap + rule_rows + title.len() as u16 + 3 + TEXT_ROWS;
        rows.top(area.height.saturating_sub(used.max(body + gap + rule_rows + text_rows)) / 2);
    }
    let put = |lines: &[String], style, rows: &mut RowAllocator, frame: &mut Frame<'_>| {
        for (at, line) in rows.top(lines.len() as u16).rows().zip(lines) {
            frame.canvas.put(at.x, at.y, line, style);
        }
    };
    put(&title, StyleRole::Title, &mut rows, frame);
    let mut at = rows.top(body);
    match &diagram.body {
        Body::Table(table) => table::draw(table, stands_alone, at, frame),
        Body::Curve(curve) => {
            if stands_alone {
                super::draw_list(Rect { width: LIST_WIDTH, ..at }, frame);
                at = Rect { x: at.x + LIST_WIDTH + 1, width: at.width - LIST_WIDTH - 1, ..at };
            }
            curve::draw(curve, at, &mut frame.canvas);
        }
        Body::Marks(..) => {}
    }
    rows.top(gap);
    put(&caption, StyleRole::Text, &mut rows, frame);
    if has_rule {
        rows.top(1 + 2_u16.saturating_sub(caption.len() as u16));
        put(&rule, StyleRole::Muted, &mut rows, frame);
    }
    rows.top(u16::from(!caption.is_empty() || has_rule));
    rows.remaining
}
