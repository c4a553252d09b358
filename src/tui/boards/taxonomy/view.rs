//! Draws the taxonomy screen: the failure classes, a panel that describes the selection, and the
//! table of which protocols tolerate each class.
//!
//! Five classes include one another, from Byzantine down to crash-stop, and are drawn as nested
//! boxes. The other four are listed below them.
//!
//! ```text
//! ┌ Byzantine ──────┐ ╭ panel ──────────────╮
//! │┌ timing ───────┐│ │ describes the       │
//! ││ ...           ││ │ selected class or   │
//! │└───────────────┘│ │ table cell          │
//! └─────────────────┘ │                     │
//! the other classes   ╰─────────────────────╯
//! table of protocols and classes
//! ```
//!
//! A narrow screen puts the panel below the classes. A narrow or short screen shows either the
//! classes or the table, whichever has the focus.

use faultlab_analysis::experiments::tolerance::Strength;
use faultlab_course::lessons::glossary::See;
use faultlab_protocols::faults::Variant;
use faultlab_support::english;
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use super::class_descriptions::{ClassDescription, DESCRIPTIONS, NESTED_CLASS_COUNT};
use super::{Taxonomy, protocols};
use crate::tui::boards::scrolling_table::Grid;
use crate::tui::boards::{self, tolerance_cells};
use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::screen::{Context, builtin_content};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width for drawing the failure classes beside the panel that describes the selection.
const TWO_COLUMN_WIDTH: u16 = 76;
/// Minimum height of the table of protocols below the failure classes: title, headings, four rows,
/// scroll hint and legend.
const TABLE_MIN: u16 = 8;
/// Height of the table of protocols when all its rows are shown.
const TABLE_MAX: u16 = 21;
/// Minimum height of the panel that describes the selected failure class, when a narrow screen puts
/// it below the list of classes.
const PANEL_MIN: u16 = 12;
/// Minimum panel width for listing a failure class's fault variants with their descriptions,
/// instead of by name only.
const VARIANT_LIST_WIDTH_MIN: u16 = 60;
/// A note shown below the nested boxes of failure classes. The boxes imply that each class includes
/// the next, and the note lists the exceptions.
const NESTING_NOTE: &str = "Exceptions: a restart that loses state is not an omission, and timing \
     failures need a time bound. Press L for the lattice.";
/// Width of the labels in the description of a failure class, including the gap after them.
const LABEL_WIDTH: usize = 13;
/// Width of the keys in that description, including the gap after them.
const KEY_WIDTH: usize = 6;
/// The `Prose` rank of the list of variants. It is the highest, so the list is left out first.
const VARIANTS_RANK: u8 = 8;

/// The size of each of the nested boxes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BoxSize {
    /// The class's name and behaviour share the top border.
    Compact,
    /// The behaviour has a row of its own.
    Tall,
}

impl BoxSize {
    /// Returns the number of rows at the top of a box, which is also the next box's indent.
    const fn inset(self) -> u16 {
        match self {
            BoxSize::Compact => 1,
            BoxSize::Tall => 2,
        }
    }

    /// Returns the height of all the nested boxes together.
    pub(super) const fn nested_height(self) -> u16 {
        NESTED_CLASS_COUNT as u16 * (self.inset() + 1)
    }
}

impl Taxonomy {
    pub(super) fn draw_page(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let theme = context.theme;
        let count = context.lab().map_or(0, |lab| lab.injected_classes().len());
        let injected = format!("you have injected {count} of {} classes", DESCRIPTIONS.len());
        let body = boards::draw_title(theme, "The nine failure classes", &injected, area, buf);

        if let Some(classes_height) = classes_height_above_table(theme, body) {
            // The classes and the panel get any rows that the full table and the gap above it
            // leave.
            let upper_height = classes_height.max(body.height.saturating_sub(TABLE_MAX + 1));
            let (upper, lower) = split_top(body, upper_height);
            let gap = u16::from(lower.height > TABLE_MIN);
            let (_, table) = split_top(lower, gap);
            self.draw_table(theme, table, buf);
            self.draw_classes_and_panel(context, Command::Open, upper, buf, drawn);
        } else if self.table_has_focus() {
            // The table and the classes do not both fit, so show the one that has the focus.
            let (table, panel) = split_top(body, (body.height * 3 / 5).min(TABLE_MAX));
            self.draw_table(theme, table, buf);
            self.draw_panel(context, Command::Open, panel, buf);
        } else {
            self.draw_classes_and_panel(context, Command::Open, body, buf, drawn);
        }
    }

    /// Draws the classes, and the selected one's description. `inject` is the command that injects
    /// it.
    pub(super) fn draw_classes_and_panel(
        &self,
        context: &Context<'_>,
        inject: Command,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let theme = context.theme;
        let width = classes_width(area.width);
        if area.width >= TWO_COLUMN_WIDTH {
            let fits_tall_boxes = classes_height(theme, width, BoxSize::Tall) <= area.height;
            let box_size = if fits_tall_boxes { BoxSize::Tall } else { BoxSize::Compact };
            let panel = Rect { x: area.x + width + 1, width: area.width - width - 1, ..area };
            self.draw_classes(theme, box_size, Rect { width, ..area }, buf, drawn);
            self.draw_panel(context, inject, panel, buf);
        } else {
            // Put the classes above the panel, or leave them out if both do not fit.
            let height = classes_height(theme, width, BoxSize::Compact);
            let fits_both = height + PANEL_MIN <= area.height;
            let (classes, panel) = split_top(area, if fits_both { height } else { 0 });
            self.draw_classes(theme, BoxSize::Compact, classes, buf, drawn);
            self.draw_panel(context, inject, panel, buf);
        }
    }

    /// Draws the failure classes in three parts: nested boxes for the classes that include one
    /// another, a note on the exceptions to that nesting, and a list of the remaining classes.
    fn draw_classes(
        &self,
        theme: &Theme,
        box_size: BoxSize,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let note = nesting_note(theme, area.width);
        let (boxes_area, below_boxes) = split_top(area, 1 + box_size.nested_height());
        let (note_area, others_area) = split_top(below_boxes, note.height() + 1);

        draw_nested(theme, Some(self.selected), box_size, boxes_area, buf, drawn);
        note.draw(note_area, buf);
        draw_others(theme, Some(self.selected), others_area, buf, drawn);
    }

    /// Draws the details panel. It describes the selected table cell if the table has the
    /// focus, and otherwise describes the selected failure class.
    fn draw_panel(&self, context: &Context<'_>, inject: Command, area: Rect, buf: &mut Buffer) {
        let theme = context.theme;
        let description = self.description();
        let inner = area.inner(Margin::new(2, 1));
        let mut prose = Prose::new(theme, inner.width);
        let title = if let Some(cell) = self.selected_cell() {
            tolerance_cells::describe(cell, &mut prose);
            format!(" {}: {} ", tolerance_cells::title(cell), cell.verdict_phrase())
        } else {
            describe_class(context, description, inject, &mut prose, inner);
            format!(" {} ", english::capitalised(&description.term().name))
        };
        let block = Block::bordered().border_type(BorderType::Rounded).title(title);
        block.border_style(theme.style(StyleRole::Active)).render(area, buf);
        prose.draw(inner, buf);
    }

    fn draw_table(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let strength = Strength::OneFault;
        let note = format!("measured with {}", strength.title());
        let area = boards::draw_title(theme, "WHO TOLERATES WHAT", &note, area, buf);
        let grid = Grid {
            selected_row: self.selected_row,
            selected_column: self.column(),
            ..tolerance_cells::grid(&protocols(), strength, area.width)
        };
        let mut legend = Prose::new(theme, area.width);
        legend.add_paragraph(1, StyleRole::Muted, &tolerance_cells::legend(strength));

        let (grid_area, below) = grid.split(area, legend.height());
        grid.draw(theme, grid_area, buf);
        legend.draw(below, buf);
    }
}

/// Draws the failure classes that include one another as nested boxes, below a heading.
pub(super) fn draw_nested(
    theme: &Theme,
    selected: Option<usize>,
    box_size: BoxSize,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    put(buf, area, 0, "EACH MODEL INCLUDES THOSE INSIDE IT", theme.style(StyleRole::Title));
    let (_, mut frame) = split_top(area, 1);
    let side_margin = Margin::new(box_size.inset(), 0);
    for (index, description) in DESCRIPTIONS.iter().enumerate().take(NESTED_CLASS_COUNT) {
        let is_selected = selected == Some(index);
        let style = if is_selected { StyleRole::Active } else { StyleRole::Border };
        let block = Block::bordered().border_type(BorderType::Rounded);
        block.border_style(theme.style(style)).render(frame, buf);

        let (top, inside) = split_top(frame, box_size.inset());
        let label_area = top.inner(side_margin);
        let name = format!(" {} {} ", description.digit, description.class().title());
        if box_size == BoxSize::Tall {
            let [behaviour, _] = description.behaviour;
            label(theme, is_selected, name, &[], label_area.width).draw(label_area, buf);
            put(buf, label_area, 1, &format!(" {behaviour}"), theme.style(StyleRole::Muted));
        } else {
            label(theme, is_selected, name, &description.behaviour, label_area.width)
                .draw(label_area, buf);
        }
        drawn.rows.push((label_area, index));

        // The next box is inside this one, above its bottom border.
        frame = inside.inner(side_margin);
        frame.height = frame.height.saturating_sub(1);
    }
}

/// Lists the failure classes that are not drawn as nested boxes (gray, correlated, partition and
/// overload), below a heading.
pub(super) fn draw_others(
    theme: &Theme,
    selected: Option<usize>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    put(buf, area, 0, "ALSO SEEN IN PRODUCTION", theme.style(StyleRole::Title));
    let others = DESCRIPTIONS.iter().enumerate().skip(NESTED_CLASS_COUNT);
    for (row_area, (index, description)) in area.rows().skip(1).zip(others) {
        let name = format!(" {} {:<11}", description.digit, description.class().title());
        let is_selected = selected == Some(index);
        label(theme, is_selected, name, &description.behaviour, row_area.width).draw(row_area, buf);
        drawn.rows.push((row_area, index));
    }
}

/// Builds a failure class's label, followed by the first of `behaviours` that fits in `width`.
fn label<'a>(
    theme: &'a Theme,
    is_selected: bool,
    name: String,
    behaviours: &[&str],
    width: u16,
) -> Row<'a> {
    // A behaviour is drawn with a space on each side.
    let available = usize::from(width).saturating_sub(name.width() + 2);
    let style = if is_selected { StyleRole::Selection } else { StyleRole::Title };
    let mut row = Row::new(theme).say(style, name);
    if let Some(behaviour) = behaviours.iter().find(|behaviour| behaviour.width() <= available) {
        row.add(StyleRole::Muted, format!(" {behaviour} "));
    }
    row
}

/// Returns the width of the failure classes. Beside the panel, they get a little over two fifths of
/// the screen, up to 72 columns.
fn classes_width(screen_width: u16) -> u16 {
    if screen_width >= TWO_COLUMN_WIDTH { (screen_width * 2 / 5 + 6).min(72) } else { screen_width }
}

/// Returns the height of the whole list of failure classes: the nested boxes, the note on
/// exceptions to the nesting, and the remaining classes, with headings.
fn classes_height(theme: &Theme, width: u16, box_size: BoxSize) -> u16 {
    // The boxes and the other classes each have a heading, and the note has a blank row below it.
    let boxes = 1 + box_size.nested_height();
    let note = nesting_note(theme, width).height() + 1;
    let others = 1 + (DESCRIPTIONS.len() - NESTED_CLASS_COUNT) as u16;
    boxes + note + others
}

/// Returns the height of the failure classes, with the largest boxes that leave space for the table
/// below. Returns `None` if the screen cannot show both.
fn classes_height_above_table(theme: &Theme, area: Rect) -> Option<u16> {
    if area.width < TWO_COLUMN_WIDTH {
        return None;
    }
    [BoxSize::Tall, BoxSize::Compact]
        .into_iter()
        .map(|box_size| classes_height(theme, classes_width(area.width), box_size))
        .find(|height| height + TABLE_MIN <= area.height)
}

fn nesting_note(theme: &Theme, width: u16) -> Prose<'_> {
    let mut prose = Prose::new(theme, width);
    prose.add_paragraph(0, StyleRole::Muted, NESTING_NOTE);
    prose
}

/// Appends to `prose` the description of a failure class, the keys that act on it and, if they fit,
/// its fault variants.
fn describe_class<'a>(
    context: &Context<'a>,
    description: &ClassDescription,
    inject: Command,
    prose: &mut Prose<'a>,
    area: Rect,
) {
    // Each number is a rank. If space is short, the highest ranks are left out.
    prose.add_paragraph(0, StyleRole::Text, &description.term().definition);

    prose.add_blank_row(4);
    add_fact(prose, 2, "Peers see", description.peers_see);
    add_fact(prose, 2, "Monitor sees", description.monitor_sees);
    add_fact(prose, 1, "Clients see", description.clients_see);

    prose.add_blank_row(7);
    add_fact(prose, 3, "Detected by", description.detected_by);
    add_fact(prose, 5, "Missed by", description.missed_by);
    add_fact(prose, 3, "Mechanisms", description.remedies);

    prose.add_blank_row(7);
    add_fact(prose, 4, "Example", description.example);
    add_fact(prose, 6, "Source", description.source);

    prose.add_blank_row(4);
    add_key(context, prose, inject, "inject it into a live cluster");
    if let See::Lesson(name) = &description.term().see {
        add_key(context, prose, Command::ClassLesson, &faultlab_course::lessons::label(name));
    }
    if let Some(name) = description.incident {
        let text = format!("replay {}", builtin_content::incident_title(name));
        add_key(context, prose, Command::OpenIncident, &text);
    }

    add_variants(context, description, prose, area);
}

fn add_fact(prose: &mut Prose<'_>, rank: u8, label: &str, text: &str) {
    prose.add_hanging(rank, (StyleRole::Title, label), LABEL_WIDTH, (StyleRole::Text, text));
}

/// Appends the key of a command, and what it does.
fn add_key(context: &Context<'_>, prose: &mut Prose<'_>, command: Command, text: &str) {
    let key = context.hints().name(command);
    prose.add_hanging(0, (StyleRole::Accent, &key), KEY_WIDTH, (StyleRole::Text, text));
}

/// Appends a class's fault variants, if it has several: in full if they fit in `area`, and
/// otherwise by name.
fn add_variants<'a>(
    context: &Context<'a>,
    description: &ClassDescription,
    prose: &mut Prose<'a>,
    area: Rect,
) {
    let variants = description.class().variants;
    if variants.len() == 1 {
        return;
    }

    let list = variant_list(context, description, area.width);
    if area.width >= VARIANT_LIST_WIDTH_MIN && prose.height() + list.height() <= area.height {
        prose.append(list);
        return;
    }
    let titles = variants.iter().map(Variant::title).join("; ");
    prose.add_blank_row(VARIANTS_RANK);
    prose.add_hanging(
        VARIANTS_RANK,
        (StyleRole::Title, "Variants"),
        LABEL_WIDTH,
        (StyleRole::Muted, &titles),
    );
}

/// Lists a class's fault variants, each with its keys and its summary.
fn variant_list<'a>(
    context: &Context<'a>,
    description: &ClassDescription,
    width: u16,
) -> Prose<'a> {
    let class_key = context.keymap.key(Command::Class(description.digit));
    let variants = description.class().variants;
    let labels: Vec<String> = variants
        .iter()
        .map(|variant| format!("{class_key} {}  {}", variant.letter, variant.title()))
        .collect();
    let indent = labels.iter().map(|label| label.width() + 2).max().unwrap_or(0);

    let mut list = Prose::new(context.theme, width);
    list.add_blank_row(VARIANTS_RANK);
    list.add_paragraph(VARIANTS_RANK, StyleRole::Title, "Variants, with their keys in the lab");
    for (label, variant) in labels.iter().zip(variants) {
        list.add_hanging(
            VARIANTS_RANK,
            (StyleRole::Text, label),
            indent,
            (StyleRole::Muted, variant.summary),
        );
    }
    // Further classes of the fault catalogue can share this digit key. Mention each of them.
    for other in fault_keys::classes(description.digit).skip(1) {
        let note = format!("The menu of {class_key} also offers {} faults.", other.title());
        list.add_paragraph(VARIANTS_RANK, StyleRole::Muted, &note);
    }
    list
}
