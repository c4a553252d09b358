//! The line that asks for a larger window.
//!
//! Every screen is designed for 80x24, and leaves out pictures or text below that. So one rule
//! covers them all, and no screen reports what it has left out.
//!
//! The notice normally takes the window's last row. If the screen cannot spare that row, the notice
//! is drawn over the title instead.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Screen;
use crate::tui::views::pane_layout::{FULL_HEIGHT, FULL_WIDTH, HEIGHT_MIN};
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The web build shrinks its font until 80x24 fits. It has fewer cells only on a phone or the like,
/// whose window cannot be enlarged.
const CAN_ENLARGE: bool = cfg!(feature = "terminal");

/// The least height at which the detail panes and the boards have their keys.
pub(crate) const FOOTER_HEIGHT_MIN: u16 = HEIGHT_MIN + 2;

/// Where the line is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notice {
    Hidden,
    /// In the last row, which the screen gives up. Nothing on the screen moves down.
    BelowScreen,
    /// In place of the title, because the screen would lose its picture or its keys with one row
    /// less.
    OverTitle,
}

impl Notice {
    /// Decides where the notice goes for a screen.
    pub(crate) fn of(screen: &dyn Screen, window: Rect) -> Notice {
        let is_large_enough = window.width >= FULL_WIDTH && window.height >= FULL_HEIGHT;
        if is_large_enough || !CAN_ENLARGE {
            Notice::Hidden
        } else if screen.needs_every_row(window) {
            Notice::OverTitle
        } else {
            Notice::BelowScreen
        }
    }

    /// Returns the part of the window that is left for the screen and its overlays.
    pub(crate) fn screen_area(self, window: Rect) -> Rect {
        match self {
            Notice::BelowScreen => Rect { height: window.height - 1, ..window },
            Notice::Hidden | Notice::OverTitle => window,
        }
    }

    pub(crate) fn draw(self, theme: &Theme, window: Rect, buf: &mut Buffer) {
        let text = format!(" Window too small. Enlarge it to {FULL_WIDTH}x{FULL_HEIGHT}. ");
        let mut line =
            Rect { width: text.len() as u16, height: 1, ..window }.intersection(buf.area);
        match self {
            Notice::Hidden => return,
            Notice::BelowScreen => {
                line.y = window.bottom() - 1;
                clear_area(theme, Rect { width: window.width, ..line }, buf);
            }
            Notice::OverTitle => {
                let title = Rect { width: window.width, ..line }.intersection(buf.area);
                let end = next_gap(buf, title, line.right());
                clear_area(theme, Rect { width: end - title.x, ..title }, buf);
            }
        }
        put(buf, line, 0, &text, theme.style(StyleRole::Selection));
    }
}

/// Finds the first two blank cells of `row` from the column `from`, or else its end. Clearing up to
/// there cuts no phrase, and keeps what a title has on its right, such as the clock.
fn next_gap(buf: &Buffer, row: Rect, from: u16) -> u16 {
    let is_blank = |x: u16| buf.cell((x, row.y)).is_none_or(|cell| cell.symbol() == " ");
    (from..row.right()).find(|x| is_blank(*x) && is_blank(x + 1)).unwrap_or(row.right())
}
