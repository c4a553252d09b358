//! Draws a protocol's diagram, and divides the screen between it and the cluster.
//!
//! From the top, a diagram has a title, a *body* (a table or a curve), a *caption* that says what
//! the body shows now, and, if there is room, the *rule* of the protocol that explains it.
//!
//! The cluster is a ring of *cards*, one box for each node. A third kind of body, `Body::Marks`, is
//! a glyph for each node, and is drawn by the grid of a large cluster instead.

pub(crate) mod curve;
pub(crate) mod table;

use faultlab_protocols::protocols::common::diagram::{Body, Diagram, Tone};
use ratatui::layout::Rect;

use super::seating::ring_min_width;
use super::{CARDS_MAX, Frame};
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

const MIN_HEIGHT: u16 = 7;
/// The least height of the diagram of a cluster that is too large for cards.
const LARGE_CLUSTER_MIN_HEIGHT: u16 = 10;
/// The width that the title and the caption of even the narrowest table need.
const MIN_WIDTH: u16 = 34;
/// The width at which a caption reads well.
const USUAL_WIDTH: u16 = 40;
/// An area below this width counts as a small screen.
const LARGE_SCREEN_WIDTH: u16 = 100;
/// The least height of a ring of cards that shares the area with a diagram.
const RING_MIN_HEIGHT: u16 = 8;
/// The width of the list of nodes beside a standalone curve.
const LIST_WIDTH: u16 = 18;
/// The rows beneath a diagram that are left for a sentence about the arrows, if they can be spared.
const SENTENCE_ROWS: u16 = 3;
/// The caption gets this many rows even if it needs fewer, so that the body seldom moves.
const CAPTION_MIN_ROWS: u16 = 2;
/// The width at which a curve's axis has its whole name.
const CURVE_WIDTH: u16 = 42;
const CURVE_HEIGHTS: HeightRange = HeightRange { min: 5, max: 12 };

/// Whether the cluster is drawn as well as the diagram.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    WithCluster,
    /// The diagram replaces the cluster, so it also shows the nodes' roles and faults.
    Standalone,
}

/// The heights that a diagram's body can have.
#[derive(Clone, Copy)]
struct HeightRange {
    min: u16,
    max: u16,
}

pub(super) const fn style(tone: Tone) -> StyleRole {
    match tone {
        Tone::Good => StyleRole::Leader,
        Tone::Plain => StyleRole::Text,
        Tone::Muted => StyleRole::Muted,
        Tone::Bad => StyleRole::Error,
    }
}

/// Returns the least height of a diagram. A small cluster needs a row for each node, and one each
/// for the title, the headings and the caption.
pub(in crate::tui::overview) fn min_height(nodes: usize) -> u16 {
    if nodes <= CARDS_MAX { MIN_HEIGHT.max(nodes as u16 + 3) } else { LARGE_CLUSTER_MIN_HEIGHT }
}

/// Returns whether `area` has room for the title, the body and the caption.
pub(super) fn fits(diagram: &Diagram, nodes: usize, area: Rect) -> bool {
    let body_width = match &diagram.body {
        Body::Table(table) => table::min_width(table),
        _ => USUAL_WIDTH,
    };
    // The caption wraps in a narrow area, and must not displace the rows of nodes.
    let extra_rows = if area.width < USUAL_WIDTH { 2 } else { 0 };
    area.width >= body_width.max(MIN_WIDTH) && area.height >= min_height(nodes) + extra_rows
}

/// An area that is divided between the cluster and the diagram.
pub(super) struct Split {
    pub cluster: Rect,
    pub diagram: Rect,
}

/// Puts the diagram in the first place that fits: beside the cluster, beneath it, or beside it
/// without its optional columns. The result does not depend on the caption, so that the cluster
/// stays in place.
pub(super) fn arrange(diagram: &Diagram, nodes: usize, area: Rect) -> Option<Split> {
    let widths = Widths::of(diagram, area);
    // The diagram may take what the narrowest ring and one blank column leave.
    let max_width = area.width.saturating_sub(ring_min_width(nodes.min(CARDS_MAX)) + 1);
    // Allow for a second row of the caption.
    let height = min_height(nodes) + 1;
    let is_tall_enough = area.height >= height.max(RING_MIN_HEIGHT);

    // First choice: side by side, with all columns. A table gets wider gaps between its columns as
    // long as the cluster keeps three fifths of the area or, on a small screen, four columns more
    // than its minimum.
    let is_small_screen = area.width < LARGE_SCREEN_WIDTH;
    let fair_share = if is_small_screen { max_width.saturating_sub(4) } else { area.width * 2 / 5 };
    let width = widths.preferred.min(fair_share).max(widths.full);
    if is_tall_enough && width <= max_width {
        // The gap between the two is one column, and grows to three or four if there are spare
        // columns.
        let gap = (max_width - width + 1).min(if is_small_screen { 3 } else { 4 });
        return Some(side_by_side(area, width, gap));
    }

    // Second choice: beneath the cluster, with at least a third of the height.
    if area.height >= height + RING_MIN_HEIGHT && area.width >= widths.full {
        let mut rows = RowAllocator { remaining: area };
        let diagram = rows.bottom(height.max(area.height / 3));
        return Some(Split { cluster: rows.remaining, diagram });
    }

    // Last choice: side by side, without some of the optional columns.
    (is_tall_enough && widths.min <= max_width).then(|| side_by_side(area, max_width, 1))
}

fn side_by_side(area: Rect, diagram_width: u16, gap: u16) -> Split {
    Split {
        cluster: Rect { width: area.width - diagram_width - gap, ..area },
        diagram: Rect { x: area.right() - diagram_width, width: diagram_width, ..area },
    }
}

/// The widths that a diagram can have.
struct Widths {
    /// Without a table's optional columns.
    min: u16,
    /// With all columns.
    full: u16,
    /// With wide gaps between the columns.
    preferred: u16,
}

impl Widths {
    fn of(diagram: &Diagram, area: Rect) -> Widths {
        let Body::Table(table) = &diagram.body else {
            let preferred = (area.width * 2 / 5).max(CURVE_WIDTH);
            return Widths { min: MIN_WIDTH, full: MIN_WIDTH, preferred };
        };
        Widths {
            min: table::min_width(table).max(MIN_WIDTH),
            full: table::full_width(table).max(MIN_WIDTH),
            preferred: table::preferred_width(table).max(USUAL_WIDTH),
        }
    }
}

/// Draws a diagram, and returns the free area beneath it.
pub(super) fn draw(diagram: &Diagram, mode: Mode, area: Rect, frame: &mut Frame<'_>) -> Rect {
    let text = Text {
        title: wrap(&diagram.title, area.width, frame),
        caption: wrap(&diagram.caption, area.width, frame),
        rule: wrap(&diagram.rule, area.width, frame),
    };
    let layout = VerticalLayout::new(&diagram.body, &text, mode, area);
    let caption_rows = text.caption.len() as u16;

    let mut rows = RowAllocator { remaining: area };
    rows.top(layout.top_margin);
    frame.put_lines(rows.top(text.title.len() as u16), &text.title, StyleRole::Title);
    draw_body(&diagram.body, mode, rows.top(layout.body), frame);
    rows.top(layout.gap);
    frame.put_lines(rows.top(caption_rows), &text.caption, StyleRole::Text);

    if layout.has_rule {
        // Skip the caption's unused rows and one blank row.
        rows.top(CAPTION_MIN_ROWS.saturating_sub(caption_rows) + 1);
        frame.put_lines(rows.top(text.rule.len() as u16), &text.rule, StyleRole::Muted);
    }
    if caption_rows > 0 || layout.has_rule {
        rows.skip_top_row();
    }
    rows.remaining
}

fn draw_body(body: &Body, mode: Mode, area: Rect, frame: &mut Frame<'_>) {
    match body {
        Body::Table(table) => table::draw(table, mode, area, frame),
        Body::Curve(curve) if mode == Mode::Standalone => {
            super::draw_list(Rect { width: LIST_WIDTH, ..area }, frame);
            let indent = LIST_WIDTH + 1;
            let beside_list = Rect { x: area.x + indent, width: area.width - indent, ..area };
            curve::draw(curve, beside_list, &mut frame.canvas);
        }
        Body::Curve(curve) => curve::draw(curve, area, &mut frame.canvas),
        // The grid of nodes shows these.
        Body::Marks(..) => {}
    }
}

/// A diagram's texts, wrapped into lines.
struct Text {
    title: Vec<String>,
    caption: Vec<String>,
    rule: Vec<String>,
}

fn wrap(text: &str, width: u16, frame: &Frame<'_>) -> Vec<String> {
    let mut lines = wrapped(&frame.canvas.theme.substitute_names(text), width.into());
    lines.retain(|line| !line.is_empty());
    lines
}

/// The heights of the parts of a diagram that depend on the area.
struct VerticalLayout {
    top_margin: u16,
    body: u16,
    /// The blank rows between the body and the caption.
    gap: u16,
    has_rule: bool,
}

impl VerticalLayout {
    /// Starts from the smallest body with its title and caption. Hands out the spare rows first to
    /// the gap, then to the rule, and then to a taller body.
    fn new(body: &Body, text: &Text, mode: Mode, area: Rect) -> VerticalLayout {
        let heights = match body {
            Body::Table(table) => table::heights(table, mode, area.width),
            Body::Curve(_) => CURVE_HEIGHTS,
            Body::Marks(..) => HeightRange { min: 0, max: 0 },
        };
        let title_rows = text.title.len() as u16;
        let caption_rows = text.caption.len() as u16;
        let text_rows = title_rows + caption_rows.max(CAPTION_MIN_ROWS);

        let mut spare = area.height.saturating_sub(heights.min + text_rows);
        let gap = spare.min(1);
        spare -= gap;

        // The rule and a table's blank rows are left out unless this many rows stay free: a blank
        // row above the rule, one beneath it, and the sentence about the arrows.
        let reserve = 2 + SENTENCE_ROWS;
        let has_rule = !text.rule.is_empty() && spare >= reserve + text.rule.len() as u16;
        let rule_rows = if has_rule { text.rule.len() as u16 + 1 } else { 0 };
        spare -= rule_rows;

        // A table has blank rows between all of its nodes or between none. A curve can have any
        // height in its range.
        let wanted_rows = match body {
            Body::Table(_) if spare < heights.max - heights.min + reserve => heights.min,
            _ => (heights.min + spare).min(heights.max),
        };
        let body_rows = wanted_rows.min(area.height.saturating_sub(title_rows + caption_rows));

        // Next to the cluster, the diagram is centred, allowing for a sentence beneath it.
        let centred_text_rows = text_rows.max(title_rows + CAPTION_MIN_ROWS + 1 + SENTENCE_ROWS);
        let used = body_rows + gap + rule_rows + centred_text_rows;
        let top_margin = match mode {
            Mode::WithCluster => area.height.saturating_sub(used) / 2,
            Mode::Standalone => 0,
        };
        VerticalLayout { top_margin, body: body_rows, gap, has_rule }
    }
}
