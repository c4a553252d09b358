//! Lays out rows of key hints, such as `q quit  ←→ target`, and records where each can be clicked.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The name of a key, or of related keys, and what it does.
pub(crate) type KeyHint = (String, String);

/// The columns between two hints.
pub(crate) const GAP: usize = 2;

/// A place where a click presses a key. If several spots have the same area, a click there presses
/// all of their keys.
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

/// Appends hints to the row `first`, and continues in new rows when it is full.
pub(crate) fn wrap<'a>(first: Row<'a>, hints: &[KeyHint], width: usize) -> Vec<Row<'a>> {
    let theme = first.theme;
    let mut rows = Vec::new();
    let mut row = first;
    let mut gap = 0;
    for hint in hints {
        // The last hint of a row needs no gap after it.
        let fits = row.width() + gap + columns(hint) <= width + GAP;
        if !fits && !row.is_empty() {
            rows.push(row);
            row = Row::new(theme);
            gap = 0;
        }

        let (keys, label) = hint;
        row.add(StyleRole::Text, " ".repeat(gap));
        row.add_key((StyleRole::Title, keys), (StyleRole::Muted, label));
        gap = GAP;
    }
    rows.push(row);
    rows
}

/// Draws rows of keys from the top of `area`, and returns where they can be clicked.
pub(crate) fn draw(rows: &[Row<'_>], area: Rect, buf: &mut Buffer) -> Vec<KeySpot> {
    draw_rows(rows, area, buf);
    rows.iter().zip(area.rows()).flat_map(|(row, at)| row.buttons(at)).collect()
}

impl Row<'_> {
    /// Appends a key and its label. In a hint such as `, . step` or `←→ target`, each key can be
    /// clicked separately. A click on the label presses the last key, unless the keys are digits
    /// such as `1-3`, of which none is the default.
    pub(crate) fn add_key(
        &mut self,
        (key_style, keys): (StyleRole, &str),
        (label_style, label): (StyleRole, &str),
    ) {
        let mut x = self.width();
        self.add(key_style, keys.to_owned());
        self.add(label_style, format!(" {label}"));
        // A slide's number has no label, and is not a key.
        if label.is_empty() {
            return;
        }

        // Split `keys` into single keys, each with its trailing separator: `1-3` gives `1-` and
        // `3`, and `←→` gives `←` and `→`. A lone `/` is itself a key, not a separator.
        let are_digits = keys.trim().starts_with(|c: char| c.is_ascii_digit());
        let is_separator = |c| keys.len() > 1 && (c == ' ' || c == '/' || (c == '-' && are_digits));
        let names: Vec<&str> =
            keys.split_inclusive(|c| is_separator(c) || "←→↑↓".contains(c)).collect();
        let is_label_clickable = names.len() == 1 || !are_digits;
        for (index, name) in names.iter().enumerate() {
            let is_last = index + 1 == names.len();
            let width = if is_last && is_label_clickable { self.width() - x } else { name.width() };
            let key = name.trim_end_matches(is_separator).to_owned();
            self.keys.push(KeySpot { area: Rect::new(x as u16, 0, width as u16, 1), key });
            x += width;
        }
    }

    /// Returns where the row's keys can be clicked, if it is drawn in `at`.
    pub(crate) fn buttons(&self, at: Rect) -> impl Iterator<Item = KeySpot> {
        self.keys.iter().map(move |spot| {
            let on_screen = Rect { x: at.x + spot.area.x, y: at.y, ..spot.area };
            KeySpot { area: on_screen.intersection(at), key: spot.key.clone() }
        })
    }
}
