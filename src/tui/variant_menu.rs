//! The menu that a class key opens: the variants of the class, each with its letter.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use crate::faults::Aim;

use super::action::{self, Action};
use super::frame::{wipe, wrapped};
use super::prose::split;
use super::state::{Drawn, State};
use super::text::{self, Row, clip, first_fit};
use super::theme::Ink;

/// Descriptions are left out if fewer columns than this are free.
const SUMMARY_MIN: usize = 30;

/// Draws the menu at the bottom of an area.
pub(super) fn draw(state: &State, digit: char, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let theme = &state.theme;
    let width = usize::from(area.width.saturating_sub(4));
    let mut rows = rows(state, digit, width, true);
    // The cluster stays in view above the menu, unless even one row per variant is too much.
    if rows.len() + 2 > usize::from(area.height) * 2 / 3 {
        rows = self::rows(state, digit, width, false);
    }
    let place = split(area, area.height.saturating_sub(rows.len() as u16 + 2)).1;
    wipe(state, place, buf);
    let Some(class) = action::classes(digit).next() else { return };
    let has_target = class.variants.iter().any(|variant| variant.takes != [Aim::Clients]);
    let lab = state.lab.as_ref().filter(|_| has_target);
    let target = lab.map(|lab| format!(" · target: {}", lab.target_words(class)));
    let title = theme.tell(format!(" {} faults{} ", class.title(), target.unwrap_or_default()));
    let key = state.keymap.key(Action::Class(digit));
    let hint = match &state.toast {
        Some(toast) => clip(&format!(" {} ", toast.text), width).into_owned(),
        None => first_fit(
            [
                format!(" Press a letter · {key} again for the first · Esc cancels "),
                " Press a letter · Esc cancels ".to_owned(),
            ],
            width,
        ),
    };
    let block = Block::bordered().border_type(BorderType::Rounded);
    let block = block.title(clip(&title, width)).title_bottom(hint);
    block.border_style(theme.ink(Ink::Active)).render(place, buf);
    for ((variant, row), place) in rows.iter().zip(text::rows(place.inner(Margin::new(2, 1)))) {
        row.draw(place, buf);
        drawn.rows.extend(variant.map(|index| (place, index)));
    }
}

/// Builds the rows of the menu, each with the index of its variant. Descriptions are wrapped or
/// shortened to one row.
fn rows(state: &State, digit: char, width: usize, wrap: bool) -> Vec<(Option<usize>, Row<'_>)> {
    let theme = &state.theme;
    let names = action::variants(digit).map(|variant| variant.title().width());
    let indent = 3 + names.max().unwrap_or(0) + 2;
    let room = width.saturating_sub(indent);
    let (mut rows, mut index) = (Vec::new(), 0);
    for class in action::classes(digit) {
        if index > 0 {
            rows.push((None, Row::new(theme).say(Ink::Active, class.title())));
        }
        for variant in class.variants {
            let lines = match wrap {
                _ if room < SUMMARY_MIN => vec![String::new()],
                true => wrapped(variant.summary, room),
                false => vec![clip(variant.summary, room).into_owned()],
            };
            let label = Row::new(theme).say(Ink::Accent, format!("{}  ", variant.letter));
            let mut label = Some(label.say(Ink::Title, variant.title()));
            for line in lines {
                let mut row = label.take().unwrap_or_else(|| Row::new(theme));
                if !line.is_empty() {
                    row.tab(indent);
                }
                rows.push((Some(index), row.say(Ink::Muted, line)));
            }
            index += 1;
        }
    }
    rows
}
