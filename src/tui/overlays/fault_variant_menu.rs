//! The menu that opens when the user presses a failure class's digit: the fault variants of that
//! class, each with the letter that injects it.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use crate::faults::TargetKind;
use crate::tui::input::action;
use crate::tui::input::action::Action;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row;
use crate::tui::widgets::styled_row::{Row, clip, first_fit};
use crate::tui::widgets::theme::StyleRole;

/// Minimum number of free columns for showing each fault variant's description after its title.
const SUMMARY_MIN: usize = 30;
/// Columns reserved for the letter key that injects a fault variant.
const MARGIN: usize = 3;

/// Where the menu puts the description of each fault variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    /// The descriptions are aligned in a column of their own.
    Table,
    /// Each description directly follows its title and wraps across the whole width.
    Inline,
    /// The descriptions are omitted, and only the titles are shown.
    Titles,
}

/// Draws the menu at the bottom of an area.
pub(crate) fn draw(
    context: &Context<'_>,
    digit: char,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    let width = usize::from(area.width.saturating_sub(4));
    let height = usize::from(area.height).saturating_sub(2);
    // Use the first layout that fits its height limit. `Table` may take two thirds of the height,
    // so that the cluster stays visible. `Inline` may fill the screen. `Titles` is the last resort.
    let layouts =
        [(Layout::Table, height * 2 / 3), (Layout::Inline, height), (Layout::Titles, usize::MAX)];
    let mut layouts =
        layouts.into_iter().map(|(layout, most)| (rows(context, digit, width, layout), most));
    let Some((rows, _)) = layouts.find(|(rows, most)| rows.len() <= *most) else { return };
    let place = split_top(area, area.height.saturating_sub(rows.len() as u16 + 2)).1;
    clear_area(context.theme, place, buf);
    let Some(class) = action::classes(digit).next() else { return };
    let has_target = class.variants.iter().any(|variant| variant.takes != [TargetKind::Clients]);
    let lab = context.lab.filter(|_| has_target);
    let target = lab.map(|lab| format!(" · target: {}", lab.target_words(class)));
    let title = theme.tell(format!(" {} faults{} ", class.title(), target.unwrap_or_default()));
    let key = context.keymap.key(Action::Class(digit));
    let hint = match context.toast {
        Some(toast) => clip(&format!(" {toast} "), width).into_owned(),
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
    block.border_style(theme.ink(StyleRole::Active)).render(place, buf);
    for ((variant, row), place) in rows.iter().zip(styled_row::rows(place.inner(Margin::new(2, 1))))
    {
        row.draw(place, buf);
        drawn.rows.extend(variant.map(|index| (place, index)));
    }
}

/// Builds the rows of the menu, each with the index of its variant.
fn rows<'a>(
    context: &Context<'a>,
    digit: char,
    width: usize,
    layout: Layout,
) -> Vec<(Option<usize>, Row<'a>)> {
    let theme = context.theme;
    let offered = || action::menu_variants(digit, context.lab.map(|lab| lab.session().scenario()));
    let names = offered().map(|(_, variant)| variant.title().width());
    let column = MARGIN + names.max().unwrap_or(0) + 2;
    let (mut rows, mut index) = (Vec::new(), 0);
    for class in action::classes(digit) {
        if index > 0 {
            rows.push((None, Row::new(theme).say(StyleRole::Active, class.title())));
        }
        for (_, variant) in offered().filter(|(own, _)| own.name == class.name) {
            let label = Row::new(theme).say(StyleRole::Accent, format!("{}  ", variant.letter));
            let mut row = label.say(StyleRole::Title, variant.title());
            let (first, indent) = match layout {
                Layout::Table => (column, column),
                _ => (row.width() + 2, MARGIN),
            };
            let has_summary = layout != Layout::Titles && width >= column + SUMMARY_MIN;
            for word in variant.summary.split(' ').filter(|_| has_summary) {
                if row.width() + 1 + word.width() > width {
                    rows.push((Some(index), std::mem::replace(&mut row, Row::new(theme))));
                    row.tab(indent);
                } else {
                    let is_first_row = rows.last().is_none_or(|(last, _)| *last != Some(index));
                    row.tab(if is_first_row { first } else { indent });
                }
                row.add(StyleRole::Muted, word);
            }
            rows.push((Some(index), row));
            index += 1;
        }
    }
    rows
}
