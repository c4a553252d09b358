//! The menu that opens when the user presses a failure class's digit: the fault variants of that
//! class, each with the letter that injects it.
//!
//! The letters mean something else in the lab, so the menu must be impossible to overlook. It hides
//! the lower half of the screen, where the lab's keys are listed, and dims the rest.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Margin, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use crate::faults::{Class, TargetKind, Variant};
use crate::tui::input::action;
use crate::tui::input::action::Action;
use crate::tui::input::command::UP_DOWN;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::styled_row::{clip, first_fit};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The columns that an item needs besides its title: the cursor, the letter and the gaps.
const ITEM_MARGIN: usize = 5;
const WIDTH_MAX: u16 = 88;
const NOTICE: &str = "Nothing is injected until you choose.";

type Item = (&'static Class, &'static Variant);

/// Draws the menu over a whole screen.
pub(crate) fn draw(
    context: &Context<'_>,
    (digit, selected): (char, usize),
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let offered = action::menu_variants(digit, context.lab.map(|lab| lab.session().scenario()));
    let offered: Vec<Item> = offered.collect();
    let Some(&(class, chosen)) = offered.get(selected).or(offered.first()) else { return };
    let width = usize::from(area.width.min(WIDTH_MAX).saturating_sub(4));
    let item = offered.iter().map(|(_, it)| it.title().width()).max().unwrap_or(0) + ITEM_MARGIN;
    let rows_of = |group: &[Item]| group.len().div_ceil((width / item).max(1));
    let groups: Vec<&[Item]> = offered.chunk_by(|a, b| a.0.name == b.0.name).collect();
    let describe = |variant: &Variant| wrapped(variant.summary, width);
    // Reserve the rows of the longest description, so that the menu keeps its size.
    let described = offered.iter().map(|(_, it)| describe(it).len()).max().unwrap_or(0);
    let mut height = groups.iter().map(|it| rows_of(it)).sum::<usize>() + described + 2;
    // On a short screen, the variants get room first.
    let mut reserve = |rows: usize| {
        let fits = height + rows <= usize::from(area.height);
        height += if fits { rows } else { 0 };
        fits
    };
    let has_headings = groups.len() > 1 && reserve(groups.len());
    let has_notice = reserve(1);
    // Blank rows are not worth hiding a node.
    let gap = u16::from(height + 2 <= usize::from(area.height / 2));
    let place = draw_backdrop(context.theme, height as u16 + 2 * gap, area, buf);
    border(context, digit, width).render(place, buf);
    let inner = place.inner(Margin::new(2, 1));
    let (mut canvas, mut y) = (Canvas { buf, theme: context.theme, area: inner }, inner.y);
    if has_notice {
        canvas.put_first_fit(inner, &notices(context, class), StyleRole::Text);
        y += 1 + gap;
    }
    for group in groups {
        if has_headings {
            canvas.put(inner.x, y, group[0].0.title(), StyleRole::Active);
            y += 1;
        }
        let rows = rows_of(group);
        for (nth, (_, variant)) in group.iter().enumerate() {
            let (x, y) = (inner.x + (nth / rows * item) as u16, y + (nth % rows) as u16);
            let (at, index) =
                (Rect::new(x, y, item as u16, 1).intersection(inner), drawn.rows.len());
            let (cursor, style) = if index == selected {
                ('▸', StyleRole::Selection)
            } else {
                (' ', StyleRole::Title)
            };
            let letter = (StyleRole::Accent, format!("{cursor}{} ", variant.letter));
            canvas.line(at, &[letter, (style, variant.title().to_owned())]);
            drawn.rows.push((at, index));
        }
        y += rows as u16;
    }
    canvas.paragraph(Rect { y: y + gap, ..inner }, StyleRole::Text, chosen.summary);
}

/// Dims the screen and clears at least its lower half. Returns the menu's area.
fn draw_backdrop(theme: &Theme, height: u16, area: Rect, buf: &mut Buffer) -> Rect {
    let (above, below) = split_top(area, area.height.saturating_sub(height).min(area.height / 2));
    let muted = Style::reset().patch(theme.ink(StyleRole::Text)).patch(theme.ink(StyleRole::Muted));
    buf.set_style(above, muted.remove_modifier(Modifier::BOLD).add_modifier(Modifier::DIM));
    clear_area(theme, below, buf);
    split_top(below, height).0.centered_horizontally(Constraint::Length(WIDTH_MAX))
}

/// Returns the border, with the question at the top and the keys that answer it at the bottom.
fn border(context: &Context<'_>, digit: char, width: usize) -> Block<'static> {
    let classes = action::classes(digit).map(Class::title).collect::<Vec<_>>().join(" or ");
    let questions = [
        format!(" Which {classes} fault do you want to inject? "),
        " Inject which fault? ".to_owned(),
    ];
    let style = context.theme.ink(StyleRole::Active);
    let question =
        Span::styled(first_fit(questions, width), style.add_modifier(Modifier::REVERSED));
    let key = context.keymap.key(Action::Class(digit));
    let how = format!(" {} and Enter, or a letter ", context.hints().hint(&UP_DOWN));
    let hints = [format!("{how}· {key} again for the first · Esc cancels "), how];
    let hint = match context.toast {
        Some(toast) => clip(&format!(" {toast} "), width).into_owned(),
        None => first_fit(hints, width),
    };
    let block = Block::bordered().border_type(BorderType::Thick).border_style(style);
    block.title(question).title_bottom(hint)
}

/// Returns the wordings of the menu's first row, longest first.
fn notices(context: &Context<'_>, class: &Class) -> [String; 2] {
    let has_target = class.variants.iter().any(|variant| variant.takes != [TargetKind::Clients]);
    let lab = context.lab.filter(|_| has_target);
    let target = lab.map_or("the clients".to_owned(), |lab| lab.target_words(class));
    [format!("{NOTICE} Target: {target}."), format!("Target: {target}.")]
}
