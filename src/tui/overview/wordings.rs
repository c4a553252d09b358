//! Alternative wordings of one text, of which the longest that fits is drawn.

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::styled_row;
use crate::tui::widgets::theme::StyleRole;

/// The wordings of a text, and the style in which to draw it.
pub(super) struct Wordings {
    pub style: StyleRole,
    /// Longest first.
    pub texts: Vec<String>,
}

impl Wordings {
    pub(crate) const fn new(style: StyleRole, texts: Vec<String>) -> Wordings {
        Wordings { style, texts }
    }

    pub(crate) fn draw(self, canvas: &mut Canvas<'_>, position: (u16, u16)) {
        put_fitting(canvas, position, self.texts, self.style);
    }
}

/// Draws the first of the alternative texts that fits the rest of the row. If none fits, clips the
/// last.
pub(super) fn put_fitting<T: AsRef<str>>(
    canvas: &mut Canvas<'_>,
    (x, y): (u16, u16),
    wordings: impl IntoIterator<Item = T>,
    style: StyleRole,
) {
    let width = usize::from(canvas.area.right().saturating_sub(x));
    let texts =
        wordings.into_iter().map(|text| canvas.theme.substitute_names(text.as_ref()).into_owned());
    let fitting = styled_row::first_fit(texts, width);
    canvas.put(x, y, &fitting, style);
}
