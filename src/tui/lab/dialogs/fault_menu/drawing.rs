//! Draws the menu of fault variants.
//!
//! Outside the menu, the same letters are bound to other commands, so the user must notice that it
//! is open. The menu therefore dims the screen, except for the nodes, of which one is the target.
//!
//! From top to bottom, the menu has these parts. Only the border and the variants are always shown.
//!
//! ```text
//! border       Which crash fault do you want to inject?
//! notice       Nothing is injected until you choose. Target: ...
//! headings     the name of each class, if the digit has several
//! variants     a letter and a title for each, in columns
//! description  what the selected variant does
//! maxim        a sentence about faults of its class in general
//! border       the keys
//! ```

use faultlab_analysis::narration::walkthrough::{Maxim, wording};
use faultlab_protocols::faults::{Class, TargetKind, Variant};
use faultlab_sim::Address;
use faultlab_sim::collections::SmallMap;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Margin, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::input::fault_keys;
use crate::tui::screen::Context;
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
/// The rows that the top and the bottom border take.
const BORDER_ROWS: u16 = 2;
/// The columns that the left and the right border take, each with a space inside it.
const BORDER_COLUMNS: u16 = 4;

/// An entry of the menu. Some digits offer the variants of more than one class.
#[derive(Clone, Copy)]
struct Item {
    class: &'static Class,
    variant: &'static Variant,
}

/// Draws the menu for the key `digit` over a screen. `drawn` says where that screen shows nodes.
pub(super) fn draw(
    context: &Context<'_>,
    digit: char,
    selected: usize,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let scenario = context.scenario();
    let items: Vec<Item> = fault_keys::menu_variants(digit, scenario)
        .map(|(class, variant)| Item { class, variant })
        .collect();
    let Some(&item) = items.get(selected).or(items.first()) else { return };

    let width = usize::from(area.width.min(WIDTH_MAX).saturating_sub(BORDER_COLUMNS));
    let groups = group_by_class(&items, width);
    let nodes = node_rows(drawn, area);
    let Placement { strip, layout } = Placement::beside(nodes, &groups, width, area);
    draw_backdrop(context.theme, nodes, strip, area, buf);

    let menu = strip.centered_horizontally(Constraint::Length(WIDTH_MAX));
    let target = target(context, item.class);
    // The notice names the target. If there is no room for the notice, the border does.
    let has_notice = layout.notice_rows > 0;
    let target_in_border = if has_notice { None } else { Some(target.as_str()) };
    border(context, digit, target_in_border, width).render(menu, buf);

    let inner = menu.inner(Margin::new(2, 1));
    let mut canvas = Canvas { buf, theme: context.theme, area: inner };
    if has_notice {
        canvas.put_first_fit(inner, &[format!("{NOTICE} {target}"), target], StyleRole::Text);
    }
    let (_, below_notice) = split_top(inner, layout.notice_rows + layout.gap);
    let (variants, below_variants) =
        split_top(below_notice, layout.heading_rows + layout.variant_rows);
    draw_variants(&groups, selected, &layout, variants, &mut canvas, drawn);
    let (_, below_gap) = split_top(below_variants, layout.gap);
    draw_description(item, &layout, below_gap, &mut canvas);
}

/// Divides the items into groups that each get columns of their own.
fn group_by_class(items: &[Item], width: usize) -> Vec<&[Item]> {
    // A narrow screen has room for only one column, so all classes form one group.
    if width < 2 * COLUMN_MAX {
        return vec![items];
    }
    items.chunk_by(|a, b| a.class.name == b.class.name).collect()
}

/// Where the menu is, and how it is laid out there.
struct Placement {
    /// The rows of the screen that the menu covers.
    strip: Rect,
    layout: Layout,
}

impl Placement {
    /// Puts the menu below the `nodes` if it fits there, or else above them. If it fits in neither
    /// place, it gets the lower half of the screen.
    fn beside(nodes: Rect, groups: &[&[Item]], width: usize, screen: Rect) -> Placement {
        // With no spare rows, the layout has only its required parts.
        let min_height = Layout::within(0, groups, width).height();
        let rows_above = nodes.y - screen.y;
        let rows_below = screen.bottom() - nodes.bottom();
        if rows_below >= min_height {
            Placement::at_bottom(Layout::within(rows_below, groups, width), screen)
        } else if rows_above >= min_height {
            Placement::at_top(Layout::within(rows_above, groups, width), screen)
        } else {
            Placement::at_bottom(Layout::within(screen.height / 2, groups, width), screen)
        }
    }

    fn at_top(layout: Layout, screen: Rect) -> Placement {
        let (strip, _) = split_top(screen, layout.height());
        Placement { strip, layout }
    }

    fn at_bottom(layout: Layout, screen: Rect) -> Placement {
        let (_, strip) = split_bottom(screen, layout.height());
        Placement { strip, layout }
    }
}

/// The height of each part of the menu. A part that does not fit has no rows.
struct Layout {
    notice_rows: u16,
    /// The names of the classes, if there are several groups.
    heading_rows: u16,
    variant_rows: u16,
    column_width: u16,
    description_rows: u16,
    /// The class's *maxim*, a sentence about faults of that class in general.
    maxim_rows: u16,
    /// The blank rows above the variants, and also below them.
    gap: u16,
}

impl Layout {
    /// Lays out the variants, and as many other parts as fit into `max_height`.
    fn within(max_height: u16, groups: &[&[Item]], width: usize) -> Layout {
        let items = || groups.iter().copied().flatten();
        let longest_title = items().map(|item| item.variant.title().width()).max().unwrap_or(0);
        let column_width = longest_title + ITEM_MARGIN;
        let variant_rows = fewest_rows(groups, column_width, width) as u16;

        // Reserve the rows of the longest description, so that the menu keeps its size.
        let descriptions = items().map(|item| wrapped(item.variant.summary, width).len());
        let longest_description = descriptions.max().unwrap_or(0) as u16;
        let has_headings = groups.len() > 1;
        let has_maxim = items().any(|item| Maxim::of(item.class).is_some());

        // The optional parts get the spare rows in order of importance.
        let mut spare = max_height.saturating_sub(variant_rows + BORDER_ROWS);
        let description_rows = reserve(&mut spare, longest_description);
        let heading_rows = if has_headings { reserve(&mut spare, 1) } else { 0 };
        let notice_rows = reserve(&mut spare, 1);
        let maxim_rows = if has_maxim { reserve(&mut spare, 1) } else { 0 };
        let both_gaps = reserve(&mut spare, 2);
        Layout {
            notice_rows,
            heading_rows,
            variant_rows,
            column_width: column_width as u16,
            description_rows,
            maxim_rows,
            gap: both_gaps / 2,
        }
    }

    fn height(&self) -> u16 {
        let variants = self.heading_rows + self.variant_rows + 2 * self.gap;
        BORDER_ROWS + self.notice_rows + variants + self.description_rows + self.maxim_rows
    }
}

/// Returns the fewest rows that let the columns of all groups fit side by side.
fn fewest_rows(groups: &[&[Item]], column_width: usize, width: usize) -> usize {
    let item_count = groups.iter().map(|group| group.len()).sum();
    for rows in 1..item_count {
        let columns: usize = groups.iter().map(|group| group.len().div_ceil(rows)).sum();
        // The last column needs no gap after it.
        if columns * column_width <= width + 1 {
            return rows;
        }
    }
    item_count
}

/// Takes `wanted` rows from `spare` if it has that many. Returns the number of rows taken.
fn reserve(spare: &mut u16, wanted: u16) -> u16 {
    if wanted > *spare {
        return 0;
    }
    *spare -= wanted;
    wanted
}

fn draw_variants(
    groups: &[&[Item]],
    selected: usize,
    layout: &Layout,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let top = area.y + layout.heading_rows;
    let mut x = area.x;
    for group in groups {
        if layout.heading_rows > 0 {
            canvas.put(x, area.y, group[0].class.title(), StyleRole::Active);
        }
        for column in group.chunks(layout.variant_rows.into()) {
            for (y, item) in (top..).zip(column) {
                let cell = Rect::new(x, y, layout.column_width, 1).intersection(area);
                // `drawn.rows` gets one clickable area per item, so its length is this item's
                // index.
                let index = drawn.rows.len();
                draw_variant(item.variant, index == selected, cell, canvas);
                drawn.rows.push((cell, index));
            }
            x += layout.column_width;
        }
    }
}

fn draw_variant(variant: &Variant, is_selected: bool, cell: Rect, canvas: &mut Canvas<'_>) {
    let cursor = if is_selected { '▸' } else { ' ' };
    let style = if is_selected { StyleRole::Selection } else { StyleRole::Title };
    let letter = (StyleRole::Accent, format!("{cursor}{} ", variant.letter));
    canvas.line(cell, &[letter, (style, variant.title().to_owned())]);
}

/// Draws the selected variant's description and the maxim of its class, as far as they fit.
fn draw_description(item: Item, layout: &Layout, area: Rect, canvas: &mut Canvas<'_>) {
    let (description, below) = split_top(area, layout.description_rows);
    if layout.description_rows > 0 {
        canvas.paragraph(description, StyleRole::Text, item.variant.summary);
    }
    if layout.maxim_rows > 0
        && let Some(maxim) = Maxim::of(item.class)
    {
        canvas.paragraph(below, StyleRole::Muted, &english::sentence(wording::maxim(maxim)));
    }
}

/// Returns the rows of the screen that show nodes. Without any, returns an empty area at its top.
fn node_rows(drawn: &Drawn, area: Rect) -> Rect {
    // A table may repeat a node beneath its card, so keep the tallest area of each node.
    let mut cards: SmallMap<Address, Rect> = SmallMap::new();
    for region in drawn.hits.iter().filter(|region| region.pane == Pane::Grid) {
        if let Selection::Member(node @ Address::Node(_)) = region.target
            && cards.get(&node).is_none_or(|card| region.area.height > card.height)
        {
            cards.insert(node, region.area);
        }
    }
    match cards.into_iter().map(|(_, card)| card).reduce(Rect::union) {
        Some(all) => Rect { y: all.y, height: all.height, ..area }.intersection(area),
        None => Rect { height: 0, ..area },
    }
}

/// Clears the `strip` for the menu, and dims all other rows but those of the nodes.
fn draw_backdrop(theme: &Theme, nodes: Rect, strip: Rect, area: Rect, buf: &mut Buffer) {
    let muted =
        Style::reset().patch(theme.style(StyleRole::Text)).patch(theme.style(StyleRole::Muted));
    for row in area.rows().filter(|row| !row.intersects(nodes)) {
        buf.set_style(row, muted.remove_modifier(Modifier::BOLD).add_modifier(Modifier::DIM));
    }
    clear_area(theme, strip, buf);
}

/// Returns the border, with the question at the top and the keys that answer it at the bottom. The
/// question names the `target`, if one is given.
fn border(
    context: &Context<'_>,
    digit: char,
    target: Option<&str>,
    width: usize,
) -> Block<'static> {
    let classes = english::list(fault_keys::classes(digit).map(Class::title), "or");
    let target = target.map_or_default(|target| format!("{target} "));
    let questions = [
        format!(" Which {classes} fault do you want to inject? {target}"),
        format!(" Inject which {classes} fault? {target}"),
        format!(" Inject which fault? {target}"),
        " Inject which fault? ".to_owned(),
    ];
    let style = context.theme.style(StyleRole::Active);
    let question =
        Span::styled(first_fit(questions, width), style.add_modifier(Modifier::REVERSED));

    let key = context.keymap.key(Command::Class(digit));
    let choose = format!(" {} and Enter, or a letter ", context.hints().hint(&UP_DOWN));
    let hints = [format!("{choose}· {key} again for the first · Esc cancels "), choose];
    let hint = match context.toast {
        Some(toast) => clip(&format!(" {toast} "), width).into_owned(),
        None => first_fit(hints, width),
    };

    let block = Block::bordered().border_type(BorderType::Thick).border_style(style);
    block.title(question).title_bottom(hint)
}

/// Says where a fault of this class would be injected.
fn target(context: &Context<'_>, class: &Class) -> String {
    let has_target =
        class.variants.iter().any(|variant| variant.target_kinds != [TargetKind::Clients]);
    match context.lab() {
        Some(lab) if has_target => format!("Target: {}.", lab.target_label(class)),
        _ => "Target: the clients.".to_owned(),
    }
}
