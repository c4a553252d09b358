//! The menu that opens when the user presses a failure class's digit: the fault variants of that
//! class, each with the letter that injects it.
//!
//! The letters mean something else in the lab, so the menu must be impossible to overlook. It covers
//! the lab's keys, and dims everything else but the nodes, of which one is the target.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Margin, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use crate::english;
use crate::faults::{Class, TargetKind, Variant};
use crate::narration::walkthrough::{Maxim, wording};
use crate::sim::Address;
use crate::sim::collections::SmallMap;
use crate::tui::input::action;
use crate::tui::input::action::Action;
use crate::tui::input::command::UP_DOWN;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::{Drawn, Pane, Selection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::paragraphs::{split_bottom, split_top, wrapped};
use crate::tui::widgets::styled_row::{clip, first_fit};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The columns that an item needs besides its title: the cursor, the letter and the gaps.
const ITEM_MARGIN: usize = 4;
/// The width of a column with the longest title.
const COLUMN_MAX: usize = 22 + ITEM_MARGIN;
const WIDTH_MAX: u16 = 88;
const NOTICE: &str = "Nothing is injected until you choose.";

type Item = (&'static Class, &'static Variant);

/// Which parts of the menu fit, besides the variants.
struct Layout {
    /// The rows of variants. Each class has columns of its own.
    rows: u16,
    column_width: u16,
    description_rows: u16,
    has_headings: bool,
    has_notice: bool,
    has_maxim: bool,
    /// The blank rows above and below the variants.
    gap: u16,
}

impl Layout {
    fn within(room: u16, groups: &[&[Item]], width: usize) -> Layout {
        let items = || groups.iter().copied().flatten();
        let variants = || items().map(|(_, variant)| variant);
        let longest = variants().map(|variant| variant.title().width()).max().unwrap_or(0);
        let column_width = longest + ITEM_MARGIN;
        let columns =
            |rows: &usize| groups.iter().map(|group| group.len().div_ceil(*rows)).sum::<usize>();
        let count = variants().count();
        let rows =
            (1..count).find(|rows| columns(rows) * column_width <= width + 1).unwrap_or(count);
        // Reserve the rows of the longest description, so that the menu keeps its size.
        let described = variants().map(|variant| wrapped(variant.summary, width).len()).max();
        let described = described.unwrap_or(0) as u16;
        let mut spare = room.saturating_sub(rows as u16 + 2);
        let mut reserve = |rows: u16| {
            let fits = rows <= spare;
            spare -= if fits { rows } else { 0 };
            fits
        };
        Layout {
            rows: rows as u16,
            column_width: column_width as u16,
            description_rows: if reserve(described) { described } else { 0 },
            has_headings: groups.len() > 1 && reserve(1),
            has_notice: reserve(1),
            has_maxim: items().any(|(class, _)| Maxim::of(class).is_some()) && reserve(1),
            gap: u16::from(reserve(2)),
        }
    }

    fn height(&self) -> u16 {
        let titles =
            u16::from(self.has_headings) + u16::from(self.has_notice) + u16::from(self.has_maxim);
        self.rows + self.description_rows + titles + 2 * self.gap + 2
    }
}

/// Draws the menu over a whole screen, whose nodes `drawn` has.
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
    let mut groups: Vec<&[Item]> = offered.chunk_by(|a, b| a.0.name == b.0.name).collect();
    // A phone has room for one column, which the classes share.
    if width < 2 * COLUMN_MAX {
        groups = vec![&offered];
    }
    let nodes = node_rows(drawn, area);
    let least = Layout::within(0, &groups, width).height();
    let above = nodes.y - area.y;
    let below = area.bottom() - nodes.bottom();
    let is_on_top = below < least && above >= least;
    let room = if is_on_top {
        above
    } else if below >= least {
        below
    } else {
        area.height / 2
    };
    let layout = Layout::within(room, &groups, width);
    let strip = if is_on_top {
        split_top(area, layout.height()).0
    } else {
        split_bottom(area, layout.height()).1
    };
    draw_backdrop(context.theme, nodes, strip, area, buf);
    let place = strip.centered_horizontally(Constraint::Length(WIDTH_MAX));
    let target = target(context, class);
    border(context, digit, if layout.has_notice { None } else { Some(&target) }, width)
        .render(place, buf);
    let mut rest = place.inner(Margin::new(2, 1));
    let mut canvas = Canvas { buf, theme: context.theme, area: rest };
    if layout.has_notice {
        canvas.put_first_fit(rest, &[format!("{NOTICE} {target}"), target], StyleRole::Text);
        rest = split_top(rest, 1).1;
    }
    let (variants, rest) =
        split_top(split_top(rest, layout.gap).1, layout.rows + u16::from(layout.has_headings));
    draw_variants(&groups, selected, &layout, variants, &mut canvas, drawn);
    let (description, rest) = split_top(split_top(rest, layout.gap).1, layout.description_rows);
    if layout.description_rows > 0 {
        canvas.paragraph(description, StyleRole::Text, chosen.summary);
    }
    if layout.has_maxim
        && let Some(maxim) = Maxim::of(class)
    {
        let text = english::sentence(wording::maxim(maxim));
        canvas.paragraph(rest, StyleRole::Muted, &text);
    }
}

fn draw_variants(
    groups: &[&[Item]],
    selected: usize,
    layout: &Layout,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let top = area.y + u16::from(layout.has_headings);
    let mut x = area.x;
    for group in groups {
        if layout.has_headings {
            canvas.put(x, area.y, group[0].0.title(), StyleRole::Active);
        }
        for column in group.chunks(layout.rows.into()) {
            for (y, (_, variant)) in (top..).zip(column) {
                let at = Rect::new(x, y, layout.column_width, 1).intersection(area);
                let index = drawn.rows.len();
                let (cursor, style) = if index == selected {
                    ('▸', StyleRole::Selection)
                } else {
                    (' ', StyleRole::Title)
                };
                let letter = (StyleRole::Accent, format!("{cursor}{} ", variant.letter));
                canvas.line(at, &[letter, (style, variant.title().to_owned())]);
                drawn.rows.push((at, index));
            }
            x += layout.column_width;
        }
    }
}

/// Returns the rows of the screen that show nodes. Without any, these are no rows at its top.
fn node_rows(drawn: &Drawn, area: Rect) -> Rect {
    // A table may repeat a node beneath its card.
    let mut cards: SmallMap<Address, Rect> = SmallMap::new();
    for hit in drawn.hits.iter().filter(|hit| hit.pane == Pane::Grid) {
        if let Selection::Member(node @ Address::Node(_)) = hit.target
            && cards.get(&node).is_none_or(|card| hit.area.height > card.height)
        {
            cards.insert(node, hit.area);
        }
    }
    match cards.into_iter().map(|(_, card)| card).reduce(Rect::union) {
        Some(all) => Rect { y: all.y, height: all.height, ..area }.intersection(area),
        None => Rect { height: 0, ..area },
    }
}

/// Clears the `strip` for the menu, and dims all other rows but those of the nodes.
fn draw_backdrop(theme: &Theme, nodes: Rect, strip: Rect, area: Rect, buf: &mut Buffer) {
    let muted = Style::reset().patch(theme.ink(StyleRole::Text)).patch(theme.ink(StyleRole::Muted));
    for row in area.rows().filter(|row| !row.intersects(nodes)) {
        buf.set_style(row, muted.remove_modifier(Modifier::BOLD).add_modifier(Modifier::DIM));
    }
    clear_area(theme, strip, buf);
}

/// Returns the border, with the question at the top and the keys that answer it at the bottom. The
/// question names the `target` if no row does.
fn border(
    context: &Context<'_>,
    digit: char,
    target: Option<&str>,
    width: usize,
) -> Block<'static> {
    let classes = english::list(action::classes(digit).map(Class::title), "or");
    let target = target.map(|target| format!("{target} ")).unwrap_or_default();
    let questions = [
        format!(" Which {classes} fault do you want to inject? {target}"),
        format!(" Inject which {classes} fault? {target}"),
        format!(" Inject which fault? {target}"),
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

fn target(context: &Context<'_>, class: &Class) -> String {
    let has_target = class.variants.iter().any(|variant| variant.takes != [TargetKind::Clients]);
    match context.lab {
        Some(lab) if has_target => format!("Target: {}.", lab.target_words(class)),
        _ => "Target: the clients.".to_owned(),
    }
}
