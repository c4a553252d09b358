//! Lays out a footer of key hints: a screen's own keys, and then the *common* ones, which every
//! screen has.
//!
//! If a row is too short for all of them, the least important are left out. The others keep their
//! order.
//!
//! `draw` and `row` are for a footer of one row. `rows` is for a footer that may wrap, so that none
//! of the needed keys is left out. An `Offer` is a command with its label, and a `KeyHint` is the
//! name of its key with that label.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Context, Offer};
use crate::tui::input::command::Command;
use crate::tui::screen::common_keys::is_common;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::key_row::{self, GAP, KeyHint, KeySpot, columns};
use crate::tui::widgets::paragraphs::split_bottom;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The common commands that get room after help and the screen's needed keys, most important first.
const COMMON_BY_PRIORITY: [Command; 6] = [
    Command::Back,
    Command::Quit,
    Command::OpenLab,
    Command::StepBack,
    Command::Glossary,
    Command::Palette,
];

pub(crate) struct Footer {
    /// The screen's own keys that get room before the common ones.
    needed: Vec<KeyHint>,
    /// Those that get what room is left.
    optional: Vec<KeyHint>,
    common: Vec<CommonKey>,
}

struct CommonKey {
    command: Command,
    hint: KeyHint,
}

impl Footer {
    pub(crate) fn new(context: &Context<'_>, needed: Vec<KeyHint>, optional: Vec<KeyHint>) -> Self {
        let mut common = Vec::new();
        for offer in context.common_offers() {
            if let Some(hint) = context.offer_hint(&offer) {
                common.push(CommonKey { command: offer.commands[0], hint });
            }
        }
        Footer { needed, optional, common }
    }

    /// Returns the footer with every key of the screen.
    pub(crate) fn of(context: &Context<'_>) -> Footer {
        Footer::new(context, context.key_hints(&context.screen_offers()), Vec::new())
    }

    /// Draws the keys that fit into the last row of `area`, and returns the rest.
    pub(crate) fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> Rect {
        let width = usize::from(area.width);
        let rows = key_row::wrap(Row::new(context.theme), &self.row(width), width);
        context.draw_keys(&rows, area, buf, drawn)
    }

    /// Lists every key, in the order in which they are shown.
    pub(crate) fn all(&self) -> Vec<KeyHint> {
        let common = self.common.iter().map(|key| &key.hint);
        self.needed.iter().chain(&self.optional).chain(common).cloned().collect()
    }

    /// Chooses the keys that fit into one row.
    pub(crate) fn row(&self, width: usize) -> Vec<KeyHint> {
        let hints = self.all();
        let mut is_shown = vec![false; hints.len()];
        // The last hint needs no gap after it.
        let mut free_columns = width + GAP;
        for index in self.indices_by_priority() {
            let hint_columns = columns(&hints[index]);
            if hint_columns <= free_columns {
                is_shown[index] = true;
                free_columns -= hint_columns;
            }
        }
        hints.into_iter().zip(is_shown).filter(|(_, shown)| *shown).map(|(hint, _)| hint).collect()
    }

    /// Lists the keys by their index in `all`, in the order in which they get room.
    fn indices_by_priority(&self) -> Vec<usize> {
        let first_optional = self.needed.len();
        let first_common = first_optional + self.optional.len();
        let index_of = |command: Command| {
            Some(first_common + self.common.iter().position(|key| key.command == command)?)
        };

        let mut indices = Vec::new();
        // Help comes first, because it lists the keys that are left out.
        indices.extend(index_of(Command::Help));
        indices.extend(0..first_optional);
        indices.extend(COMMON_BY_PRIORITY.into_iter().filter_map(index_of));
        indices.extend(first_optional..first_common);
        indices
    }

    /// Wraps all the needed keys after `first`, and then adds one row's worth of the other keys.
    ///
    /// Those share the last row if it has room for help and the key that leaves the screen. If
    /// `is_roomy`, they share it only if it has room for all of them.
    pub(crate) fn rows(mut self, first: Row<'_>, width: usize, is_roomy: bool) -> Vec<Row<'_>> {
        let theme = first.theme;
        // From here on, `self` has only the other keys.
        let needed = std::mem::take(&mut self.needed);
        let mut rows = key_row::wrap(first, &needed, width);

        // Continue the last row if the wanted keys fit into it, and otherwise start a new one.
        let wanted_width: usize =
            if is_roomy { self.all().iter().map(columns).sum() } else { self.essential_width() };
        let shared_row = rows.pop_if(|row| row.is_empty() || row.width() + wanted_width <= width);
        let last_row = match shared_row {
            Some(row) => row.say(StyleRole::Text, if needed.is_empty() { "" } else { "  " }),
            None => Row::new(theme),
        };

        let others = self.row(width.saturating_sub(last_row.width()));
        rows.extend(key_row::wrap(last_row, &others, width));
        rows
    }

    /// Returns the columns that help and the key that leaves the screen take.
    fn essential_width(&self) -> usize {
        self.common
            .iter()
            .filter(|key| key.command == Command::Help || key.command == Command::Back)
            .map(|key| columns(&key.hint))
            .sum()
    }
}

impl Context<'_> {
    /// Draws rows of keys at the bottom of `area`, and returns the area above them.
    pub(crate) fn draw_keys(
        &self,
        rows: &[Row<'_>],
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> Rect {
        let (above, key_area) = split_bottom(area, rows.len() as u16);
        let buttons = key_row::draw(rows, key_area, buf);
        self.add_buttons(buttons, drawn);
        above
    }

    /// Makes keys that have been drawn clickable.
    pub(crate) fn add_buttons(&self, buttons: Vec<KeySpot>, drawn: &mut Drawn) {
        for button in buttons {
            if let Some(number) = self.keymap.click_id_of(&button.key) {
                drawn.rows.push((button.area, number));
            }
        }
    }

    /// Returns whether any command of an offer works now.
    pub(crate) fn works(&self, offer: &Offer) -> bool {
        offer.commands.iter().any(|command| is_common(*command) || self.refusal(*command).is_none())
    }

    /// Names the keys of offers. Those that have no key, or do not work now, are left out.
    pub(crate) fn key_hints(&self, offers: &[Offer]) -> Vec<KeyHint> {
        offers.iter().filter_map(|offer| self.offer_hint(offer)).collect()
    }

    fn offer_hint(&self, offer: &Offer) -> Option<KeyHint> {
        if !self.works(offer) {
            return None;
        }
        let keys = self.hints().hint(&offer.commands);
        (!keys.is_empty()).then(|| (keys, offer.label.to_owned()))
    }
}
