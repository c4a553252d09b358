//! Rows of keys with their labels, and where each can be clicked.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The name of a key, or of related keys, and what it does.
pub(crate) type KeyHint = (String, String);

pub(crate) const GAP: usize = 2;

/// A place where a click presses a key. A place that is listed twice presses two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeySpot {
    pub area: Rect,
    /// The key, by the name that the screen shows.
    pub key: String,
}

/// Returns the columns that a hint takes, with the gap after it.
pub(crate) fn columns((key, label): &KeyHint) -> usize {
    key.width() + 1 + label.width() + GAP
}

/// Appends hints to `first`, and goes on in new rows.
pub(crate) fn wrap<'a>(first: Row<'a>, hints: &[KeyHint], width: usize) -> Vec<Row<'a>> {
    let (mut rows, mut row, mut gap) = (Vec::new(), first, 0);
    for hint in hints {
        if !row.is_empty() && row.width() + gap + columns(hint) > width + GAP {
            let next = Row::new(row.theme);
            rows.push(std::mem::replace(&mut row, next));
            gap = 0;
        }
        row.add(StyleRole::Text, " ".repeat(std::mem::replace(&mut gap, GAP)));
        row.add_key((StyleRole::Title, &hint.0), (StyleRole::Muted, &hint.1));
    }
    rows.push(row);
    rows
}

/// Draws rows of keys from the top of `area`, and returns their buttons.
pub(crate) fn draw(rows: &[Row<'_>], area: Rect, buf: &mut Buffer) -> Vec<KeySpot> {
    draw_rows(rows, area, buf);
    rows.iter().zip(area.rows()).flat_map(|(row, at)| row.buttons(at)).collect()
}

impl Row<'_> {
    /// Appends a key and its label. In a hint such as `, . step` or `←→ target`, each key has its own
    /// cells. The label presses the last one, unless that is a digit, and so one choice among equals.
    pub(crate) fn add_key(&mut self, (style, keys): (StyleRole, &str), label: (StyleRole, &str)) {
        let (mut x, is_digits) =
            (self.width(), keys.trim().starts_with(|c: char| c.is_ascii_digit()));
        self.add(style, keys.to_owned());
        self.add(label.0, format!(" {}", label.1));
        // A slide's number has no label, and is no key.
        if label.1.is_empty() {
            return;
        }
        let is_separator = |c| keys.len() > 1 && (c == ' ' || c == '/' || c == '-' && is_digits);
        let names: Vec<&str> =
            keys.split_inclusive(|c| is_separator(c) || "←→↑↓".contains(c)).collect();
        for (index, name) in names.iter().enumerate() {
            let has_label = index + 1 == names.len() && (index == 0 || !is_digits);
            let width = if has_label { self.width() - x } else { name.width() };
            let key = name.trim_end_matches(is_separator).to_owned();
            self.keys.push(KeySpot { area: Rect::new(x as u16, 0, width as u16, 1), key });
            x += width;
        }
    }

    /// Returns the row's buttons, if it is drawn in `at`.
    pub(crate) fn buttons(&self, at: Rect) -> impl Iterator<Item = KeySpot> {
        let moved = move |it: Rect| Rect { x: at.x + it.x, y: at.y, ..it }.intersection(at);
        self.keys.iter().map(move |it| KeySpot { area: moved(it.area), key: it.key.clone() })
    }
}
