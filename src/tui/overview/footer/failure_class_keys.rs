//! The footer bar that lists the nine failure classes, each with the key that injects it.

use faultlab_lab::{Fault, FaultStatus};
use faultlab_protocols::faults;

use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::input::keymap::Keymap;
use crate::tui::widgets::key_row::{GAP, KeyHint, columns};
use crate::tui::widgets::paragraphs::wrap_pieces;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Lays out the bar, and highlights each class that has an unhealed fault.
pub(crate) fn rows<'a>(
    keymap: &Keymap,
    faults: &[(Fault, FaultStatus)],
    theme: &'a Theme,
    width: u16,
) -> Vec<Row<'a>> {
    let unhealed = faults.iter().filter(|(_, status)| *status != FaultStatus::Healed);
    let active_classes: Vec<&str> =
        unhealed.map(|(fault, _)| faults::class(&fault.spec).title()).collect();

    // A digit may open a menu with a second class. The bar names only the first.
    let classes = ('1'..='9').filter_map(|digit| fault_keys::classes(digit).next());
    let hints =
        classes.map(|class| (keymap.key(Command::Class(class.digit)), class.title().to_owned()));
    // `columns` includes the gap after a hint, but `wrap_pieces` wants the two widths apart.
    let gap_and_width = |hint: &KeyHint| (GAP, columns(hint) - GAP);
    let no_indents = (0, 0);
    let lines = wrap_pieces(hints, gap_and_width, width.into(), no_indents);
    lines.iter().map(|hints| styled_row(hints, &active_classes, theme)).collect()
}

fn styled_row<'a>(hints: &[KeyHint], active_classes: &[&str], theme: &'a Theme) -> Row<'a> {
    let mut row = Row::new(theme);
    for (key, title) in hints {
        let (key_style, title_style) = if active_classes.contains(&title.as_str()) {
            (StyleRole::Selection, StyleRole::Selection)
        } else {
            (StyleRole::Title, StyleRole::Text)
        };
        row.add(StyleRole::Text, if row.is_empty() { "" } else { "  " });
        row.add_key((key_style, key), (title_style, title));
    }
    row
}
