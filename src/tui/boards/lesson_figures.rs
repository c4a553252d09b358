//! Two figures that lessons show instead of a run: the hierarchy of failure models, and a part of
//! the tolerance table.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::tolerance_cells;
use crate::experiments::tolerance::{Strength, Verdict, classes};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::{StyleRole, Theme};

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
pub(in crate::tui) const HIERARCHY_HEIGHT: u16 = HIERARCHY.len() as u16 + 1;

const PROTOCOLS: [&str; 7] =
    ["raft", "paxos", "pbft", "two-phase-commit", "three-phase-commit", "gossip", "phi-accrual"];
/// The classes that are shown unless the screen is [`WIDE`].
const MAIN_CLASSES: [&str; 5] = ["crash-stop", "omission", "timing", "byzantine", "partition"];
const WIDE: u16 = 116;
/// The caption, the headings, the protocols and two rows of legend.
pub(in crate::tui) const TOLERANCE_HEIGHT: u16 = PROTOCOLS.len() as u16 + 4;

fn draw_caption(theme: &Theme, caption: &str, area: Rect, buf: &mut Buffer) -> Rect {
    put(buf, area, 0, &"─".repeat(area.width.into()), theme.ink(StyleRole::Border));
    put(buf, area, 0, caption, theme.ink(StyleRole::Muted));
    split_top(area, 1).1
}

pub(in crate::tui) fn draw_hierarchy(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let area = draw_caption(theme, "Failure models ", area, buf);
    let (legend, diagram) = HIERARCHY.split_last().expect("it has rows");
    for (row, line) in (0..).zip(diagram) {
        put(buf, area, row, line, theme.ink(StyleRole::Title));
    }
    let below = split_top(area, diagram.len() as u16).1;
    Canvas { buf, theme, area }.paragraph(below, StyleRole::Muted, legend);
}

/// Draws the table. The cells in `hidden`, given as (protocol, class), show a question mark.
pub(in crate::tui) fn draw_tolerance(
    theme: &Theme,
    hidden: &[(&str, &str)],
    area: Rect,
    buf: &mut Buffer,
) {
    let area = draw_caption(theme, "Measured with one fault ", area, buf);
    // A narrow lesson leaves out classes instead of shortening its words.
    let mut grid = tolerance_cells::grid(&PROTOCOLS, Strength::OneFault, u16::MAX);
    let is_shown = |class: &str| area.width >= WIDE || MAIN_CLASSES.contains(&class);
    grid.headings =
        classes().filter(|it| is_shown(it.name)).map(crate::faults::Class::title).collect();
    for (protocol, (_, cells)) in PROTOCOLS.into_iter().zip(&mut grid.rows) {
        let all = classes().zip(std::mem::take(cells)).filter(|(class, _)| is_shown(class.name));
        cells.extend(all.map(|(class, cell)| {
            let is_hidden = hidden.contains(&(protocol, class.name));
            if is_hidden { (StyleRole::Accent, "?".to_owned()) } else { cell }
        }));
    }
    grid.draw(theme, split_top(area, grid.height()).0, buf);
    let verdicts = [Verdict::Degraded, Verdict::Blocks, Verdict::Unsafe];
    let legend = verdicts.map(|it| format!("{}: {}", it.word(), it.meaning())).join(" · ");
    let below = split_top(area, grid.height() - 1).1;
    Canvas { buf, theme, area }.paragraph(below, StyleRole::Muted, &legend);
}
