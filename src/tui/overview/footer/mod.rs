//! The rows at the bottom of the overview.

pub(crate) mod failure_class_keys;
pub mod next_step_hint;

use ratatui::layout::Rect;

/// A place where a click presses a key. A place that is listed twice presses two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Button {
    pub area: Rect,
    /// The key, by the name that the screen shows.
    pub key: String,
}

impl Button {
    /// Returns the buttons of a hint such as `0 heal`. In one for two keys, such as `, . step` or
    /// `←→ target`, the first has only its own cell.
    pub(super) fn of_hint(keys: &str, area: Rect) -> Vec<Button> {
        let glyphs: Vec<char> = keys.chars().filter(|glyph| *glyph != ' ').collect();
        match glyphs[..] {
            [first, second] if keys.contains(' ') || !first.is_alphanumeric() => vec![
                Button { area: Rect { width: 1, ..area }, key: first.to_string() },
                Button {
                    area: Rect { x: area.x + 1, width: area.width - 1, ..area },
                    key: second.to_string(),
                },
            ],
            _ => vec![Button { area, key: keys.to_owned() }],
        }
    }
}
