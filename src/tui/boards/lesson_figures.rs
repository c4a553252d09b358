//! Two figures that lessons show instead of a run: the hierarchy of failure models, and a part of
//! the tolerance table.
//!
//! The *tolerance table* has a row per protocol and a column per failure class. Each cell is the
//! measured verdict, such as "tolerated" or "unsafe". A lesson can hide cells behind a `?`.

use faultlab_analysis::experiments::tolerance::{Strength, Verdict, classes, row};
use faultlab_course::lessons::format::side_runs::ToleranceCell;
use faultlab_protocols::faults::Class;
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::scrolling_table::{Grid, GridCell};
use super::tolerance_cells;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The diagram of failure models. The last line is its legend.
const HIERARCHY: [&str; 10] = [
    "                         Byzantine",
    "               ┌─────────────┴─────────────┐",
    "    timing (given a time limit)            │",
    "               │                           │",
    "           omission          crash-recovery with amnesia",
    "               └─────────────┬─────────────┘",
    "            crash-recovery with the state intact",
    "                             │",
    "                        crash-stop",
    "Each model includes those below it. Neither side includes the other.",
];
/// The height of the hierarchy figure, including its caption.
pub(in crate::tui) const HIERARCHY_HEIGHT: u16 = HIERARCHY.len() as u16 + 1;

/// The rows of the tolerance table.
const PROTOCOLS: [&str; 7] =
    ["raft", "paxos", "pbft", "two-phase-commit", "three-phase-commit", "gossip", "phi-accrual"];
/// The classes that are shown on a screen that is narrower than `ALL_CLASSES_MIN_WIDTH`.
const MAIN_CLASSES: [&str; 5] = ["crash-stop", "omission", "timing", "byzantine", "partition"];
const ALL_CLASSES_MIN_WIDTH: u16 = 116;
/// The caption, the headings, the protocols and two rows of legend.
pub(in crate::tui) const TOLERANCE_HEIGHT: u16 = PROTOCOLS.len() as u16 + 4;

/// Draws the hierarchy of failure models.
pub(in crate::tui) fn draw_hierarchy(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let area = draw_caption(theme, "Failure models ", area, buf);
    let (legend, diagram) = HIERARCHY.split_last().expect("it has rows");
    for (row, line) in (0..).zip(diagram) {
        put(buf, area, row, line, theme.style(StyleRole::Title));
    }
    let (_, below) = split_top(area, diagram.len() as u16);
    Canvas { buf, theme, area }.paragraph(below, StyleRole::Muted, legend);
}

/// Draws the tolerance table. The cells in `hidden` show a question mark.
pub(in crate::tui) fn draw_tolerance(
    theme: &Theme,
    hidden: &[ToleranceCell],
    area: Rect,
    buf: &mut Buffer,
) {
    let area = draw_caption(theme, "Measured with one fault ", area, buf);
    let grid = tolerance_grid(hidden, area.width);
    let (grid_area, _) = split_top(area, grid.height());
    grid.draw(theme, grid_area, buf);

    let verdicts = [Verdict::Degraded, Verdict::Blocks, Verdict::Unsafe];
    let meanings = verdicts.map(|verdict| format!("{}: {}", verdict.word(), verdict.meaning()));
    let cells = PROTOCOLS.iter().flat_map(|protocol| row(protocol, Strength::OneFault));
    let legend = meanings.into_iter().chain(tolerance_cells::rare_legend(cells)).join(" · ");
    // The grid reserves its last row for a scroll hint. Start the legend in that row.
    let (_, below) = split_top(area, grid.height() - 1);
    Canvas { buf, theme, area }.paragraph(below, StyleRole::Muted, &legend);
}

fn tolerance_grid(hidden: &[ToleranceCell], width: u16) -> Grid {
    // Ask for unlimited width, so that no word is abbreviated. On a narrow screen, columns are left
    // out below instead.
    let mut grid = tolerance_cells::grid(&PROTOCOLS, Strength::OneFault, u16::MAX);
    let is_shown =
        |class: &Class| width >= ALL_CLASSES_MIN_WIDTH || MAIN_CLASSES.contains(&class.name);

    grid.headings = classes().filter(|class| is_shown(class)).map(Class::title).collect();
    for (protocol, row) in PROTOCOLS.into_iter().zip(&mut grid.rows) {
        let all_cells = std::mem::take(&mut row.cells);
        for (class, cell) in classes().zip(all_cells).filter(|(class, _)| is_shown(class)) {
            if hidden.contains(&ToleranceCell { protocol, class: class.name }) {
                row.cells.push(GridCell { style: StyleRole::Accent, text: "?".to_owned() });
            } else {
                row.cells.push(cell);
            }
        }
    }
    grid
}

/// Draws a horizontal rule with a caption, and returns the area below it.
fn draw_caption(theme: &Theme, caption: &str, area: Rect, buf: &mut Buffer) -> Rect {
    put(buf, area, 0, &"─".repeat(area.width.into()), theme.style(StyleRole::Border));
    put(buf, area, 0, caption, theme.style(StyleRole::Muted));
    let (_, below) = split_top(area, 1);
    below
}
