//! Lays out a footer: a screen's own keys, and after them those that every screen has.

use unicode_width::UnicodeWidthStr;

use super::Context;
use super::screen::Offer;
use crate::tui::input::command::Command;

/// The name of a key, and what it does.
pub(crate) type KeyHint<L = String> = (String, L);

const GAP: usize = 2;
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

pub(crate) struct Footer<L = String> {
    /// The screen's own keys that get room before the common ones.
    needed: Vec<KeyHint<L>>,
    /// Those that get what room is left.
    optional: Vec<KeyHint<L>>,
    common: Vec<(Command, KeyHint<L>)>,
}

/// Returns the columns that hints take, each with the gap after it.
fn columns<L: AsRef<str>>(hints: &[KeyHint<L>]) -> usize {
    hints.iter().map(|(key, label)| key.width() + 1 + label.as_ref().width() + GAP).sum()
}

impl Context<'_> {
    /// Names the keys of offers. Those without a key are left out.
    pub fn key_hints<L: From<&'static str>>(&self, offers: &[Offer]) -> Vec<KeyHint<L>> {
        let hints = offers.iter().map(|it| (self.hints().hint(&it.commands), it.label.into()));
        hints.filter(|(key, _)| !key.is_empty()).collect()
    }
}

impl<L: AsRef<str> + Clone + From<&'static str>> Footer<L> {
    pub fn new(context: &Context<'_>, needed: Vec<KeyHint<L>>, optional: Vec<KeyHint<L>>) -> Self {
        let named = |it: Offer| Some((it.commands[0], context.key_hints(&[it]).pop()?));
        let common = context.common_offers().into_iter().filter_map(named).collect();
        Footer { needed, optional, common }
    }

    /// Returns the footer of a page that is drawn outside the program, which has no common keys.
    pub fn of_own(needed: Vec<KeyHint<L>>) -> Self {
        Footer { needed, optional: Vec::new(), common: Vec::new() }
    }

    /// Lists every key.
    pub fn all(&self) -> Vec<KeyHint<L>> {
        let own = self.needed.iter().chain(&self.optional);
        own.chain(self.common.iter().map(|(_, hint)| hint)).cloned().collect()
    }

    /// Chooses the keys that fit into one row.
    pub fn row(&self, width: usize) -> Vec<KeyHint<L>> {
        let (all, own) = (self.all(), self.needed.len() + self.optional.len());
        let place = |it: &Command| Some(own + self.common.iter().position(|(of, _)| of == it)?);
        let by_need = (place(&BY_NEED[0]).into_iter().chain(0..self.needed.len()))
            .chain(BY_NEED[1..].iter().filter_map(place))
            .chain(self.needed.len()..own);
        let (mut is_shown, mut free) = (vec![false; all.len()], width + GAP);
        for index in by_need {
            if let Some(rest) = free.checked_sub(columns(&all[index..=index])) {
                (is_shown[index], free) = (true, rest);
            }
        }
        all.into_iter().zip(is_shown).filter_map(|(hint, shown)| shown.then_some(hint)).collect()
    }

    /// Wraps the needed keys, of which the first row has `indent` columns less. The others follow
    /// in the last row. They get a new one if `is_roomy`, or if there is no room for the way out.
    pub fn rows(mut self, indent: usize, width: usize, is_roomy: bool) -> Vec<Vec<KeyHint<L>>> {
        let (mut rows, mut row, mut used) = (Vec::new(), Vec::new(), indent);
        for hint in std::mem::take(&mut self.needed) {
            let wide = columns(std::slice::from_ref(&hint));
            if used > 0 && used + wide > width + GAP {
                rows.push(std::mem::take(&mut row));
                used = 0;
            }
            row.push(hint);
            used += wide;
        }
        let ways_out = self.common.iter().filter(|(it, _)| BY_NEED[..2].contains(it));
        let wanted = if is_roomy { self.all() } else { ways_out.map(|it| it.1.clone()).collect() };
        if used > 0 && used + columns(&wanted) > width + GAP {
            rows.push(std::mem::take(&mut row));
            used = 0;
        }
        row.extend(self.row(width.saturating_sub(used)));
        rows.push(row);
        rows
    }
}
