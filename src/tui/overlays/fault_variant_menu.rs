//! The menu that opens when the user presses a failure class's digit: the fault variants of that
//! class, each with the letter that injects it.
//!
//! Only the selected variant is described, so that the menu leaves the cluster visible.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use crate::faults::{TargetKind, Variant};
use crate::tui::input::action;
use crate::tui::input::action::Action;
use crate::tui::input::command::UP_DOWN;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::styled_row::{clip, first_fit};
use crate::tui::widgets::theme::StyleRole;

/// The columns that an item needs besides its title: the cursor, the letter and the gaps.
const ITEM_MARGIN: usize = 5;

/// Draws the menu at the bottom of an area.
pub(crate) fn draw(
    context: &Context<'_>,
    digit: char,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let offered = action::menu_variants(digit, context.lab.map(|lab| lab.session().scenario()));
    let offered: Vec<_> = offered.collect();
    let selected = context.lab.map_or(0, |lab| lab.variant_index);
    let Some(&(class, chosen)) = offered.get(selected).or(offered.first()) else { return };
    let (theme, width) = (context.theme, usize::from(area.width.saturating_sub(4)));
    let item = offered.iter().map(|(_, it)| it.title().width()).max().unwrap_or(0) + ITEM_MARGIN;
    let rows = offered.len().div_ceil((width / item).max(1));
    let describe = |variant: &Variant| wrapped(variant.summary, width);
    // Reserve the rows of the longest description, so that the menu keeps its size.
    let described = offered.iter().map(|(_, it)| describe(it).len()).max().unwrap_or(0);
    let place = split_top(area, area.height.saturating_sub((rows + described + 2) as u16)).1;
    clear_area(theme, place, buf);
    let has_target = class.variants.iter().any(|variant| variant.takes != [TargetKind::Clients]);
    let lab = context.lab.filter(|_| has_target);
    let target = lab.map(|lab| format!(" · target: {}", lab.target_words(class)));
    let title = theme.tell(format!(" {} faults{} ", class.title(), target.unwrap_or_default()));
    let key = context.keymap.key(Action::Class(digit));
    let how = format!(" {} and Enter, or a letter ", context.hints().hint(&UP_DOWN));
    let hints = [format!("{how}· {key} again for the first · Esc cancels "), how];
    let hint = match context.toast {
        Some(toast) => clip(&format!(" {toast} "), width).into_owned(),
        None => first_fit(hints, width),
    };
    let block = Block::bordered().border_type(BorderType::Rounded);
    let block = block.title(clip(&title, width)).title_bottom(hint);
    block.border_style(theme.ink(StyleRole::Active)).render(place, buf);
    let inner = place.inner(Margin::new(2, 1));
    let mut canvas = Canvas { buf, theme, area: inner };
    for (index, (_, variant)) in offered.iter().enumerate() {
        let (x, y) = (inner.x + (index / rows * item) as u16, inner.y + (index % rows) as u16);
        let at = Rect::new(x, y, item as u16, 1).intersection(inner);
        let (cursor, style) =
            if index == selected { ('▸', StyleRole::Selection) } else { (' ', StyleRole::Title) };
        let letter = (StyleRole::Accent, format!("{cursor}{} ", variant.letter));
        canvas.line(at, &[letter, (style, variant.title().to_owned())]);
        drawn.rows.push((at, index));
    }
    for (at, line) in inner.rows().skip(rows).zip(describe(chosen)) {
        canvas.put(at.x, at.y, &line, StyleRole::Text);
    }
}
