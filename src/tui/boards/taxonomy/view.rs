//! Draws the taxonomy screen: the failure classes, a panel that describes the selection, and the
//! table of which protocols tolerate each class.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::widgets::{Block, BorderType, Widget};
use unicode_width::UnicodeWidthStr;

use super::class_descriptions::{ClassDescription, NESTED_CLASS_COUNT, PROFILES};
use super::{Taxonomy, protocols};
use crate::english;
use crate::experiments::tolerance::Strength;
use crate::faults::Variant;
use crate::lessons::glossary::See;
use crate::tui::boards;
use crate::tui::boards::scrolling_table::Grid;
use crate::tui::boards::tolerance_cells;
use crate::tui::input::action;
use crate::tui::input::command::Command;
use crate::tui::screen_context::{Context, builtin_content};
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

impl Taxonomy {
    pub(in crate::tui::boards) fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let theme = context.theme;
        let count = context.lab.map_or(0, |lab| lab.injected_classes().len());
        let injected = format!("you have injected {count} of {} classes", PROFILES.len());
        let body = boards::draw_title(theme, "The nine failure classes", &injected, area, buf);
        let is_wide = body.width >= TWO_COLUMN_WIDTH;
        let needs = |roomy| classes_height(theme, classes_width(body.width), roomy);
        let with_table = [true, false]
            .into_iter()
            .find(|roomy| is_wide && needs(*roomy) + TABLE_MIN <= body.height);
        if with_table.is_none() && self.selected_row.is_some() {
            let (table, panel) = split_top(body, (body.height * 3 / 5).min(TABLE_MAX));
            self.draw_table(theme, table, buf);
            return self.draw_panel(context, Command::OPEN, panel, buf);
        }
        let mut upper = body;
        if let Some(roomy) = with_table {
            let (top, table) =
                split_top(body, needs(roomy).max(body.height.saturating_sub(TABLE_MAX + 1)));
            upper = top;
            self.draw_table(theme, split_top(table, u16::from(table.height > TABLE_MIN)).1, buf);
        }
        self.draw_classes_and_panel(context, Command::OPEN, upper, buf, drawn);
    }

    /// Draws the classes, and the selected one's description. `inject` is the command that injects it.
    pub(super) fn draw_classes_and_panel(
        &self,
        context: &Context<'_>,
        inject: Command,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let is_wide = area.width >= TWO_COLUMN_WIDTH;
        let width = classes_width(area.width);
        let needs = |roomy| classes_height(context.theme, width, roomy);
        let (classes, panel) = if is_wide {
            let panel = Rect { x: area.x + width + 1, width: area.width - width - 1, ..area };
            (Rect { width, ..area }, panel)
        } else {
            split_top(area, if needs(false) + PANEL_MIN <= area.height { needs(false) } else { 0 })
        };
        let roomy = is_wide && needs(true) <= area.height;
        self.draw_classes(context.theme, roomy, classes, buf, drawn);
        self.draw_panel(context, inject, panel, buf);
    }

    /// Draws the failure classes in three parts: nested boxes for the classes that include one
    /// another, a note on the exceptions to that nesting, and a list of the remaining classes.
    fn draw_classes(
        &self,
        theme: &Theme,
        roomy: bool,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let (nested, rest) = split_top(area, 1 + nest_height(roomy));
        draw_nested(theme, Some(self.selected), roomy, nested, buf, drawn);
        let note = nesting_note(theme, area.width);
        let (place, rest) = split_top(rest, note.height() + 1);
        note.draw(place, buf);
        draw_others(theme, Some(self.selected), rest, buf, drawn);
    }

    /// Draws the details panel. It describes the selected table cell if the table has the
    /// focus, and otherwise describes the selected failure class.
    fn draw_panel(&self, context: &Context<'_>, inject: Command, area: Rect, buf: &mut Buffer) {
        let (theme, profile) = (context.theme, self.profile());
        let inner = area.inner(Margin::new(2, 1));
        let mut prose = Prose::new(theme, inner.width);
        let title = if let Some(cell) = self.selected_cell() {
            tolerance_cells::describe(cell, &mut prose);
            format!(" {}: {} ", tolerance_cells::title(cell), cell.verdict.word())
        } else {
            describe(context, profile, inject, &mut prose, inner);
            format!(" {} ", english::capitalised(&profile.term().name))
        };
        let block = Block::bordered().border_type(BorderType::Rounded).title(title);
        block.border_style(theme.ink(StyleRole::Active)).render(area, buf);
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
        let rows = area.height.saturating_sub(legend.height()).max(3).min(grid.height());
        let (top, below) = split_top(area, rows);
        grid.draw(theme, top, buf);
        legend.draw(below, buf);
    }
}

/// Draws the failure classes that include one another as nested boxes, below a heading.
pub(super) fn draw_nested(
    theme: &Theme,
    selected: Option<usize>,
    roomy: bool,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    put(buf, area, 0, "EACH MODEL INCLUDES THOSE INSIDE IT", theme.ink(StyleRole::Title));
    let (mut frame, step) = (split_top(area, 1).1, 1 + u16::from(roomy));
    for (index, profile) in PROFILES.iter().enumerate().take(NESTED_CLASS_COUNT) {
        let is_selected = selected == Some(index);
        let style = if is_selected { StyleRole::Active } else { StyleRole::Border };
        let block = Block::bordered().border_type(BorderType::Rounded);
        block.border_style(theme.ink(style)).render(frame, buf);
        let place = split_top(frame, step).0.inner(Margin::new(step, 0));
        let name = format!(" {} {} ", profile.digit, profile.class().title());
        label(theme, is_selected, name, Some(profile).filter(|_| !roomy), place.width)
            .draw(place, buf);
        if roomy {
            put(buf, place, 1, &format!(" {}", profile.behaviour[0]), theme.ink(StyleRole::Muted));
        }
        drawn.rows.push((place, index));
        frame = split_top(frame, step).1.inner(Margin::new(step, 0));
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
    put(buf, area, 0, "ALSO SEEN IN PRODUCTION", theme.ink(StyleRole::Title));
    for (place, (index, profile)) in
        area.rows().skip(1).zip(PROFILES.iter().enumerate().skip(NESTED_CLASS_COUNT))
    {
        let name = format!(" {} {:<11}", profile.digit, profile.class().title());
        label(theme, selected == Some(index), name, Some(profile), place.width).draw(place, buf);
        drawn.rows.push((place, index));
    }
}

/// Builds a failure class's label, followed by the longest description of its behaviour that fits
/// in `width`.
fn label<'a>(
    theme: &'a Theme,
    is_selected: bool,
    name: String,
    profile: Option<&ClassDescription>,
    width: u16,
) -> Row<'a> {
    let room = usize::from(width).saturating_sub(name.width() + 2);
    let mut row = Row::new(theme)
        .say(if is_selected { StyleRole::Selection } else { StyleRole::Title }, name);
    let mut wordings = profile.into_iter().flat_map(|profile| profile.behaviour);
    if let Some(behaviour) = wordings.find(|form| form.width() <= room) {
        row.add(StyleRole::Muted, format!(" {behaviour} "));
    }
    row
}

/// Returns the height of the nested boxes of failure classes. If `roomy` is set, each box has an
/// extra row for its description.
pub(super) fn nest_height(roomy: bool) -> u16 {
    NESTED_CLASS_COUNT as u16 * (2 + u16::from(roomy))
}

fn classes_width(screen: u16) -> u16 {
    if screen >= TWO_COLUMN_WIDTH { (screen * 2 / 5 + 6).min(72) } else { screen }
}

/// Returns the height of the whole list of failure classes: the nested boxes, the note on
/// exceptions to the nesting, and the remaining classes, with headings.
fn classes_height(theme: &Theme, width: u16, roomy: bool) -> u16 {
    nest_height(roomy)
        + nesting_note(theme, width).height()
        + (PROFILES.len() - NESTED_CLASS_COUNT) as u16
        + 3
}

fn nesting_note(theme: &Theme, width: u16) -> Prose<'_> {
    let mut prose = Prose::new(theme, width);
    prose.add_paragraph(0, StyleRole::Muted, NESTING_NOTE);
    prose
}

/// Appends to `prose` the description of a failure class, the keys that act on it and, if they fit,
/// its fault variants.
fn describe<'a>(
    context: &Context<'a>,
    profile: &ClassDescription,
    inject: Command,
    prose: &mut Prose<'a>,
    area: Rect,
) {
    let term = profile.term();
    prose.add_paragraph(0, StyleRole::Text, &term.definition);
    let groups: [&[(u8, &str, &str)]; 3] = [
        &[
            (2, "Peers see", profile.peers_see),
            (2, "Monitor sees", profile.monitor_sees),
            (1, "Clients see", profile.clients_see),
        ],
        &[
            (3, "Detected by", profile.detected_by),
            (5, "Missed by", profile.missed_by),
            (3, "Mechanisms", profile.remedies),
        ],
        &[(4, "Example", profile.example), (6, "Source", profile.source)],
    ];
    for (gap, group) in [4, 7, 7].into_iter().zip(groups) {
        prose.add_blank_row(gap);
        for (rank, label, text) in group {
            prose.add_hanging(*rank, (StyleRole::Title, label), 13, (StyleRole::Text, text));
        }
    }
    prose.add_blank_row(4);
    let mut offer = |command: Command, text: &str| {
        prose.add_hanging(
            0,
            (StyleRole::Accent, &context.hints().name(command)),
            6,
            (StyleRole::Text, text),
        );
    };
    offer(inject, "inject it into a live cluster");
    if let See::Lesson(name) = &term.see {
        offer(Command::ClassLesson, &crate::lessons::label(name));
    }
    if let Some(name) = profile.incident {
        offer(Command::OpenIncident, &format!("replay {}", builtin_content::incident_title(name)));
    }
    let key = context.keymap.key(action::Action::Class(profile.digit));
    let keyed = |variant: &Variant| format!("{key} {}  {}", variant.letter, variant.title());
    let variants = profile.class().variants;
    if variants.len() == 1 {
        return;
    }
    let indent = variants.iter().map(|variant| keyed(variant).width() + 2).max().unwrap_or(0);
    let mut list = Prose::new(context.theme, area.width);
    list.add_blank_row(8);
    list.add_paragraph(8, StyleRole::Title, "Variants, with their keys in the lab");
    for variant in variants {
        list.add_hanging(
            8,
            (StyleRole::Text, &keyed(variant)),
            indent,
            (StyleRole::Muted, variant.summary),
        );
    }
    for other in action::classes(profile.digit).skip(1) {
        let note = format!("The menu of {key} also offers {} faults.", other.title());
        list.add_paragraph(8, StyleRole::Muted, &note);
    }
    if area.width >= VARIANT_LIST_WIDTH_MIN && prose.height() + list.height() <= area.height {
        return prose.append(list);
    }
    let titles: Vec<&str> = variants.iter().map(Variant::title).collect();
    prose.add_blank_row(8);
    prose.add_hanging(
        8,
        (StyleRole::Title, "Variants"),
        13,
        (StyleRole::Muted, &titles.join("; ")),
    );
}
