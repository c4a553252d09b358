//! The footer bar that lists the nine failure classes, each with the key that injects it.

use crate::faults;
use crate::lab::{Fault, FaultStatus};
use crate::tui::input::action;
use crate::tui::input::action::Action;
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
    let active = faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
    let active: Vec<&str> = active.map(|(fault, _)| faults::class(&fault.spec).title()).collect();
    let classes = ('1'..='9').filter_map(|digit| action::classes(digit).next());
    let hints = classes.map(|it| (keymap.key(Action::Class(it.digit)), it.title().to_owned()));
    let row = |hints: Vec<KeyHint>| {
        let mut row = Row::new(theme);
        for (key, title) in hints {
            let [bold, plain] = if active.contains(&&*title) {
                [StyleRole::Selection; 2]
            } else {
                [StyleRole::Title, StyleRole::Text]
            };
            row.add(StyleRole::Text, if row.is_empty() { "" } else { "  " });
            row.add_key((bold, &key), (plain, &title));
        }
        row
    };
    wrap_pieces(hints, |it| (GAP, columns(it) - GAP), width.into(), (0, 0))
        .into_iter()
        .map(row)
        .collect()
}
