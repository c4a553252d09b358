//! Numbered choices: side by side if they all fit, and otherwise one beneath the other.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// The room that a choice takes besides its text: its number, its mark and a gap.
const EXTRA: usize = 7;
/// More choices than this share their rows, or they would leave no room for the picture.
const COLUMN_MAX: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Look {
    Open,
    Selected,
    Right,
    Wrong,
    /// Neither chosen nor right.
    Other,
}

pub(crate) struct Choice {
    pub number: usize,
    pub text: String,
    pub look: Look,
}

/// The rows of some choices, and where each choice is among them.
#[derive(Default)]
pub(crate) struct Choices {
    pub rows: Vec<Spans>,
    places: Vec<Rect>,
}

impl Choice {
    fn spans(&self) -> Spans {
        let (style, mark) = match self.look {
            Look::Open => (StyleRole::Text, ""),
            Look::Selected => (StyleRole::Selection, ""),
            Look::Right => (StyleRole::Title, " ✓"),
            Look::Wrong => (StyleRole::Muted, " ✗"),
            Look::Other => (StyleRole::Muted, ""),
        };
        let key = if self.look == Look::Selected { style } else { StyleRole::Accent };
        vec![(key, self.number.to_string()), (style, format!(" {}{mark}", self.text))]
    }
}

impl Choices {
    pub fn new(choices: &[Choice], width: u16) -> Choices {
        let room = |it: &Choice| it.text.width() + EXTRA;
        let is_one_row = choices.iter().map(room).sum::<usize>() <= usize::from(width) + 3;
        let are_short = choices.iter().all(|it| 2 * room(it) <= width.into());
        let shares_rows = is_one_row || are_short && choices.len() > COLUMN_MAX;
        let (mut all, mut x) = (Choices::default(), 0);
        for choice in choices {
            let spans = choice.spans();
            let used = spans::width(&spans);
            if shares_rows {
                if all.rows.is_empty() || x + used > width.into() {
                    all.rows.push(Spans::new());
                    x = 0;
                }
                let y = all.rows.len() - 1;
                let space = " ".repeat(x - spans::width(&all.rows[y]));
                all.rows[y].extend([(StyleRole::Text, space)].into_iter().chain(spans));
                all.places.push(Rect::new(x as u16, y as u16, used as u16, 1));
                x += room(choice);
            } else {
                let rows =
                    if used <= width.into() { vec![spans] } else { reflow(&spans, 2, width) };
                let wide = used.min(width.into()) as u16;
                all.places.push(Rect::new(0, all.rows.len() as u16, wide, rows.len() as u16));
                all.rows.extend(rows);
            }
        }
        all
    }

    /// Lists the place and the index of each choice, for clicks, if the rows start at `area`.
    pub fn places(&self, area: Rect) -> impl Iterator<Item = (Rect, usize)> {
        let moved = move |at: &Rect| Rect { x: area.x + at.x, y: area.y + at.y, ..*at };
        self.places.iter().map(moved).zip(0..)
    }
}
