//! The visible part of a list or a text that is longer than its room.

use ratatui::layout::Rect;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans::{TextRow, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// Number of rows that Page Up and Page Down scroll.
pub(crate) const PAGE_ROWS: isize = 10;

/// The number of rows that are visible, and of those hidden above and below them.
#[derive(Clone, Copy)]
pub(crate) struct Viewport {
    pub above: usize,
    pub shown: usize,
    pub below: usize,
}

impl Viewport {
    /// Begins at the row `first` of `count`, or earlier if that would leave some of `room` empty.
    pub(crate) fn at(first: usize, count: usize, room: usize) -> Viewport {
        let shown = room.min(count);
        let above = first.min(count - shown);
        Viewport { above, shown, below: count - shown - above }
    }

    /// Like `at`, but keeps the last row of `area` for the hint, if there is one.
    pub(crate) fn within(first: usize, count: usize, area: Rect) -> Viewport {
        let height = usize::from(area.height);
        let has_hint = count > height && height > 1;
        Viewport::at(first, count, if has_hint { height - 1 } else { height })
    }

    /// Keeps the selected row near the middle.
    pub(crate) fn around(selected: usize, count: usize, room: usize) -> Viewport {
        Viewport::at(selected.saturating_sub(room / 2), count, room)
    }

    pub(crate) const fn range(self) -> std::ops::Range<usize> {
        self.above..self.above + self.shown
    }

    /// Describes the hidden rows: `▲ 2 more above  ▼ 3 more below`.
    pub(crate) fn hint(self) -> String {
        let mut parts = Vec::new();
        if self.above > 0 {
            parts.push(format!("▲ {} more above", self.above));
        }
        if self.below > 0 {
            parts.push(format!("▼ {} more below", self.below));
        }
        parts.join("  ")
    }
}

/// Returns the first visible row after scrolling by `rows`, if `hidden` rows do not fit.
pub(crate) fn by(first: usize, rows: isize, hidden: usize) -> usize {
    first.min(hidden).saturating_add_signed(rows).min(hidden)
}

/// Draws rows from the row `first` on. If some are hidden, a hint names the `keys` that scroll.
/// Returns the number of hidden rows.
pub(crate) fn draw<'a>(
    rows: &[impl TextRow<Canvas<'a>>],
    (first, keys): (usize, &str),
    area: Rect,
    canvas: &mut Canvas<'a>,
) -> usize {
    let viewport = Viewport::within(first, rows.len(), area);
    let unused = draw_rows(&rows[viewport.range()], area, canvas);
    let hidden = rows.len() - viewport.shown;
    if hidden > 0 && !unused.is_empty() {
        let hints = [format!("{} ({keys} to scroll)", viewport.hint()), viewport.hint()];
        canvas.put_first_fit(unused, &hints, StyleRole::Accent);
    }
    hidden
}

/// Number of rows by which a key scrolls a sequence diagram. As few rows as this may be visible.
pub(crate) const DIAGRAM_ROWS: isize = 5;
