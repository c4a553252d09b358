//! Lays out a footer: a screen's own keys, and after them those that every screen has.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Context;
use super::screen::Offer;
use crate::tui::input::command::Command;
use crate::tui::screen_context::common_keys::is_common;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::key_row::{self, GAP, KeyHint, KeySpot, columns};
use crate::tui::widgets::paragraphs::split_bottom;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The common commands, in the order in which they get room. Help lists the rest, so it is first.
const BY_NEED: [Command; 7] = [
    Command::HELP,
    Command::BACK,
    Command::QUIT,
    Command::OpenLab,
    Command::StepBack,
    Command::Glossary,
    Command::PALETTE,
];

pub(crate) struct Footer {
    /// The screen's own keys that get room before the common ones.
    needed: Vec<KeyHint>,
    /// Those that get what room is left.
    optional: Vec<KeyHint>,
    common: Vec<(Command, KeyHint)>,
}

impl Context<'_> {
    /// Draws rows of keys at the bottom of `area`, and returns the rest.
    pub fn draw_keys(
        &self,
        rows: &[Row<'_>],
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> Rect {
        let (rest, at) = split_bottom(area, rows.len() as u16);
        self.add_buttons(key_row::draw(rows, at, buf), drawn);
        rest
    }

    pub fn add_buttons(&self, buttons: Vec<KeySpot>, drawn: &mut Drawn) {
        let row = |it: KeySpot| Some((it.area, self.keymap.number_of(&it.key)?));
        drawn.rows.extend(buttons.into_iter().filter_map(row));
    }

    pub fn works(&self, offer: &Offer) -> bool {
        offer.commands.iter().any(|it| is_common(*it) || self.refusal(*it).is_none())
    }

    /// Names the keys of offers. Those that have no key, or do not work now, are left out.
    pub fn key_hints(&self, offers: &[Offer]) -> Vec<KeyHint> {
        let hints = offers
            .iter()
            .filter(|it| self.works(it))
            .map(|it| (self.hints().hint(&it.commands), it.label.into()));
        hints.filter(|(key, _)| !key.is_empty()).collect()
    }
}

impl Footer {
    pub fn new(context: &Context<'_>, needed: Vec<KeyHint>, optional: Vec<KeyHint>) -> Self {
        let named = |it: Offer| Some((it.commands[0], context.key_hints(&[it]).pop()?));
        let common = context.common_offers().into_iter().filter_map(named).collect();
        Footer { needed, optional, common }
    }

    /// Returns the footer with every key of the screen in front.
    pub fn of(context: &Context<'_>) -> Footer {
        Footer::new(context, context.key_hints(&context.own_offers()), Vec::new())
    }

    /// Lists every key.
    pub fn all(&self) -> Vec<KeyHint> {
        let own = self.needed.iter().chain(&self.optional);
        own.chain(self.common.iter().map(|(_, hint)| hint)).cloned().collect()
    }

    /// Chooses the keys that fit into one row.
    pub fn row(&self, width: usize) -> Vec<KeyHint> {
        let (all, own) = (self.all(), self.needed.len() + self.optional.len());
        let place = |it: &Command| Some(own + self.common.iter().position(|(of, _)| of == it)?);
        let by_need = (place(&BY_NEED[0]).into_iter().chain(0..self.needed.len()))
            .chain(BY_NEED[1..].iter().filter_map(place))
            .chain(self.needed.len()..own);
        let (mut is_shown, mut free) = (vec![false; all.len()], width + GAP);
        for index in by_need {
            if let Some(rest) = free.checked_sub(columns(&all[index])) {
                (is_shown[index], free) = (true, rest);
            }
        }
        all.into_iter().zip(is_shown).filter_map(|(hint, shown)| shown.then_some(hint)).collect()
    }

    /// Wraps the needed keys after `first`. The others follow in the last row. They get a new one if
    /// `is_roomy`, or if there is no room for the way out.
    pub fn rows(mut self, first: Row<'_>, width: usize, is_roomy: bool) -> Vec<Row<'_>> {
        let needed = std::mem::take(&mut self.needed);
        let mut rows = key_row::wrap(first, &needed, width);
        let ways_out = self.common.iter().filter(|(it, _)| BY_NEED[..2].contains(it));
        let wanted = if is_roomy { self.all() } else { ways_out.map(|it| it.1.clone()).collect() };
        let wanted: usize = wanted.iter().map(columns).sum();
        let empty = Row::new(rows[0].theme);
        let last = rows.pop_if(|it| it.is_empty() || it.width() + wanted <= width);
        let last = last
            .map_or(empty, |it| it.say(StyleRole::Text, if needed.is_empty() { "" } else { "  " }));
        let others = self.row(width.saturating_sub(last.width()));
        rows.extend(key_row::wrap(last, &others, width));
        rows
    }

    /// Draws the keys that fit into the last row of `area`, and returns the rest.
    pub fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> Rect {
        let (hints, width) = (self.row(area.width.into()), area.width.into());
        context.draw_keys(&key_row::wrap(Row::new(context.theme), &hints, width), area, buf, drawn)
    }
}
