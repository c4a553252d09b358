//! Lays out the numbered choices of a question: side by side if they all fit, and otherwise one
//! beneath the other.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// The least number of columns between two choices in a row. Room for a mark (✓ or ✗) is
/// reserved in addition, so that the choices do not move when it appears.
const GAP: usize = 3;
/// The columns that a choice takes besides its text: two for its number, two for its mark, and a
/// gap.
const PADDING: usize = 4 + GAP;
/// More choices than this share their rows, or they would leave no room for the picture.
const STACKED_MAX: usize = 4;

/// How a choice is styled and marked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Look {
    /// It can still be chosen.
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
    /// The area of each choice, relative to the start of the first row.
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
        let number_style = if self.look == Look::Selected { style } else { StyleRole::Accent };
        vec![(number_style, self.number.to_string()), (style, format!(" {}{mark}", self.text))]
    }

    fn padded_width(&self) -> usize {
        self.text.width() + PADDING
    }
}

impl Choices {
    pub(crate) fn new(choices: &[Choice], width: u16) -> Choices {
        // The last choice needs no gap after it.
        let total_width: usize = choices.iter().map(Choice::padded_width).sum();
        let fit_in_one_row = total_width <= usize::from(width) + GAP;
        let fit_in_pairs = choices.iter().all(|choice| 2 * choice.padded_width() <= width.into());

        if fit_in_one_row || (fit_in_pairs && choices.len() > STACKED_MAX) {
            Choices::side_by_side(choices, width)
        } else {
            Choices::stacked(choices, width)
        }
    }

    /// Fills each row with as many choices as fit.
    fn side_by_side(choices: &[Choice], width: u16) -> Choices {
        let mut rows: Vec<Spans> = Vec::new();
        let mut places = Vec::new();
        let mut x = 0;
        for choice in choices {
            let spans = choice.spans();
            let choice_width = spans::width(&spans);
            if rows.is_empty() || x + choice_width > width.into() {
                rows.push(Spans::new());
                x = 0;
            }

            let y = rows.len() - 1;
            let row = &mut rows[y];
            let gap = " ".repeat(x - spans::width(row));
            row.push((StyleRole::Text, gap));
            row.extend(spans);
            places.push(Rect::new(x as u16, y as u16, choice_width as u16, 1));
            x += choice.padded_width();
        }
        Choices { rows, places }
    }

    /// Starts each choice on a new row, and wraps those that are too long for one.
    fn stacked(choices: &[Choice], width: u16) -> Choices {
        let mut rows = Vec::new();
        let mut places = Vec::new();
        for choice in choices {
            let spans = choice.spans();
            let full_width = spans::width(&spans);
            let choice_rows =
                if full_width <= width.into() { vec![spans] } else { reflow(&spans, 2, width) };

            let shown_width = full_width.min(width.into()) as u16;
            places.push(Rect::new(0, rows.len() as u16, shown_width, choice_rows.len() as u16));
            rows.extend(choice_rows);
        }
        Choices { rows, places }
    }

    /// Lists the screen area and the index of each choice, for clicks, if the rows start at `area`.
    pub(crate) fn places(&self, area: Rect) -> impl Iterator<Item = (Rect, usize)> {
        self.places.iter().enumerate().map(move |(index, place)| {
            (Rect { x: area.x + place.x, y: area.y + place.y, ..*place }, index)
        })
    }
}
