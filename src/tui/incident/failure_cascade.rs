//! Draws an incident's cascade, the chain of events from fault to failure: one row for each event
//! that has happened so far, and a caption for the selected one.
//!
//! The columns are time, failure class, role (fault, error or failure), text and source. The code
//! calls an event a `Step`. If the run on screen is a what-if (a run with changes), the last column
//! has the event's time in the unchanged baseline instead.

use faultlab_course::lessons::tutor::incident_steps::Visibility;
use faultlab_lab::incidents::{IncidentRun, Occurrence, Role, Step};
use unicode_width::UnicodeWidthStr;

use super::screen_layout::{View, section_heading};
use super::user_faults::UserFault;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum width of a caption, so that its lines stay easy to read.
const CAPTION_COLUMNS_MAX: usize = 140;

// The indices of the table's columns.
const TIME: usize = 0;
const CLASS: usize = 1;
const ROLE: usize = 2;
const TEXT: usize = 3;
const SOURCE: usize = 4;
const COLUMNS: usize = 5;

pub(super) const fn role_style(step: &Step) -> StyleRole {
    match step.role {
        Some(Role::LatentFault | Role::Fault) => StyleRole::Active,
        Some(Role::Error) => StyleRole::Error,
        Some(Role::Failure) => StyleRole::Failure,
        None => StyleRole::Contained,
    }
}

/// How much detail to show in the table row for one event of the incident's cascade.
#[derive(Clone, Copy)]
struct DetailLevel {
    has_long_text: bool,
    has_long_role: bool,
    source: Source,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    None,
    /// The sources of the event and of its time, without saying which is which.
    Brief,
    EventAndTime,
}

/// The levels of detail for a row of the cascade table, widest first. The first that fits the
/// screen is used.
const DETAIL_LEVELS: [DetailLevel; 6] = [
    DetailLevel { has_long_text: true, has_long_role: true, source: Source::EventAndTime },
    DetailLevel { has_long_text: true, has_long_role: false, source: Source::EventAndTime },
    DetailLevel { has_long_text: false, has_long_role: true, source: Source::EventAndTime },
    DetailLevel { has_long_text: false, has_long_role: false, source: Source::EventAndTime },
    DetailLevel { has_long_text: false, has_long_role: false, source: Source::Brief },
    DetailLevel { has_long_text: false, has_long_role: false, source: Source::None },
];

/// Returns the table cells for one event of the incident: its time, failure class, role (fault,
/// error or failure), text and source.
fn cells(view: &View<'_>, index: usize, detail: DetailLevel) -> [String; COLUMNS] {
    let run = &view.measurements;
    let step = view.incident.step(index);
    // A what-if's times are all simulated, so they need no `~` to mark them as such.
    let time = if view.is_what_if() { run.plain_time(index) } else { run.time_label(index) };
    // An event of the recovery has no class or role, and shows `recovery` in the class column.
    let class = if step.role.is_some() { step.class_title() } else { step.role_title() };
    let role = match step.role {
        Some(Role::LatentFault) if !detail.has_long_role => "latent",
        Some(_) => step.role_title(),
        None => "",
    };
    let text = run.step_label(index, !detail.has_long_text);
    [time, class.to_owned(), role.to_owned(), text, source_cell(view, index, detail.source)]
}

/// Names an event's sources. In a what-if, the cell has the event's time in the baseline instead.
fn source_cell(view: &View<'_>, index: usize, source: Source) -> String {
    let run = &view.measurements;
    match (source, &view.baseline) {
        (Source::None, _) => String::new(),
        (_, Some(baseline)) => time_in_baseline(&baseline.run, index),
        (Source::Brief, None) => {
            let event_source = view.incident.step(index).source_name();
            match run.time_source(index) {
                Some(time_source) => format!("{event_source}, {time_source}"),
                None => event_source.to_owned(),
            }
        }
        (Source::EventAndTime, None) => run.source_label(index),
    }
}

fn time_in_baseline(baseline: &IncidentRun, index: usize) -> String {
    if baseline.occurred_at(index).is_some() {
        baseline.plain_time(index)
    } else if baseline.is_over() {
        "never".to_owned()
    } else {
        "not yet".to_owned()
    }
}

/// Returns the column widths of the table of the incident's events. They also allow for events that
/// have not happened yet, so that the columns do not move during the replay.
fn column_widths(view: &View<'_>, detail: DetailLevel) -> [usize; COLUMNS] {
    let is_what_if = view.is_what_if();
    let mut widths = [0; COLUMNS];
    widths[TIME] = view.incident.time_width();
    if is_what_if && detail.source != Source::None {
        widths[SOURCE] = widths[TIME];
    }

    for (index, step) in view.incident.steps().enumerate() {
        if step.only_in_what_ifs && !is_what_if {
            continue;
        }
        let mut cell_widths = cells(view, index, detail).map(|cell| cell.width());
        // Reserve room for the time's source, which the cell names only once the event has happened
        // at its documented time.
        if !is_what_if
            && detail.source == Source::EventAndTime
            && let Some(time) = &step.time
            && time.by != step.source_name()
        {
            cell_widths[SOURCE] = format!("{}; time: {}", step.source_name(), time.by).width();
        }
        for (width, cell_width) in widths.iter_mut().zip(cell_widths) {
            *width = cell_width.max(*width);
        }
    }
    widths
}

/// Builds the heading and the list of the incident's events so far, in at most `room` rows.
pub(super) fn rows<'a>(view: &View<'_>, theme: &'a Theme, width: u16, room: usize) -> Vec<Row<'a>> {
    let table = Table::fitting(view, width.into());
    let entries = table.entries(view, theme);

    let rows_per_entry = if table.is_folded { 2 } else { 1 };
    // One row is the heading.
    let capacity = room.saturating_sub(1) / rows_per_entry;
    let focus = entries.iter().rposition(|entry| entry.has_focus).unwrap_or(0);
    let first = Viewport::around(focus, entries.len(), capacity).above;

    let title = match entries.len().saturating_sub(capacity) {
        0 => "THE CASCADE".to_owned(),
        hidden => format!("THE CASCADE ({hidden} more {})", theme.up_down()),
    };
    let notes = if capacity == 0 { &[] } else { legends(view, table.detail_level.source) };
    let mut rows = vec![section_heading(&title, notes, theme, width)];
    rows.extend(entries.into_iter().skip(first).take(capacity).flat_map(|entry| entry.rows));
    rows
}

/// Returns the wordings of the table's legend, longest first.
const fn legends(view: &View<'_>, source: Source) -> &'static [&'static str] {
    match (&view.baseline, source) {
        (Some(_), Source::None) => &["* scripted  simulated times"],
        (Some(_), _) => &[
            "* scripted  simulated times; the baseline's on the right",
            "* scripted  baseline on the right",
        ],
        (None, _) => &[
            "* scripted  ~ simulated time; the others are documented",
            "* scripted  ~ simulated time",
        ],
    }
}

/// An event or a user's fault in the table.
struct Entry<'a> {
    sample: usize,
    /// The table scrolls to the last entry that has this set.
    has_focus: bool,
    rows: Vec<Row<'a>>,
}

struct Table {
    detail_level: DetailLevel,
    column_widths: [usize; COLUMNS],
    gap: usize,
    /// Whether each event's description goes on a second row, because the screen is too narrow to
    /// fit the event on a single row.
    is_folded: bool,
}

impl Table {
    /// Chooses the most detailed table that fits, or else folds the least detailed one.
    fn fitting(view: &View<'_>, width: usize) -> Table {
        let [wider @ .., narrowest] = DETAIL_LEVELS;
        wider
            .into_iter()
            .map(|detail_level| Table::new(view, detail_level, width))
            .find(|table| !table.is_folded)
            .unwrap_or_else(|| Table::new(view, narrowest, width))
    }

    fn new(view: &View<'_>, detail_level: DetailLevel, width: usize) -> Table {
        let column_widths = column_widths(view, detail_level);
        // The selection marker and the gaps take at least one character per column. Spare width
        // widens each gap by up to two.
        let needed = column_widths.iter().sum::<usize>() + COLUMNS;
        let extra_gap = (width.saturating_sub(needed) / COLUMNS).min(2);
        Table { detail_level, column_widths, gap: 1 + extra_gap, is_folded: needed > width }
    }

    /// Lays out the visible events and the user's faults, in chronological order.
    fn entries<'a>(&self, view: &View<'_>, theme: &'a Theme) -> Vec<Entry<'a>> {
        let selected = view.selected();
        let mut entries = Vec::new();
        for Occurrence { step, sample } in view.visible_events() {
            let is_selected = Some(step) == selected;
            let rows = self.step_rows(view, step, is_selected, theme);
            entries.push(Entry { sample, has_focus: is_selected, rows });
        }
        for fault in &view.user_faults {
            entries.push(Entry {
                sample: fault.sample,
                has_focus: view.player.selected.is_none(),
                rows: vec![self.fault_row(view, fault, theme)],
            });
        }
        entries.sort_by_key(|entry| entry.sample);
        entries
    }

    fn fault_row<'a>(&self, view: &View<'_>, fault: &UserFault, theme: &'a Theme) -> Row<'a> {
        let [time_width, class_width, role_width, ..] = self.column_widths;
        let gap = " ".repeat(self.gap);
        let time = view.incident.clock.label_at(fault.sample);
        let class = fault.class;
        let role = "fault";
        Row::new(theme)
            .say(StyleRole::Muted, format!(" {time:>time_width$}{gap}"))
            .say(StyleRole::Active, format!("{class:class_width$}{gap}{role:role_width$}{gap}"))
            .say(StyleRole::Text, format!("Yours: {}", fault.effect))
    }

    fn step_rows<'a>(
        &self,
        view: &View<'_>,
        step: usize,
        is_selected: bool,
        theme: &'a Theme,
    ) -> Vec<Row<'a>> {
        let mut cells = cells(view, step, self.detail_level);
        cells[TIME] = format!("{:>width$}", cells[TIME], width = self.column_widths[TIME]);
        let mut label_style = role_style(view.incident.step(step));
        // A lesson is asking for this event's labels, so hide them.
        if view.visibility(step) == Visibility::Unlabelled {
            "?".clone_into(&mut cells[CLASS]);
            "?".clone_into(&mut cells[ROLE]);
            label_style = StyleRole::Accent;
        }
        let text_style = if is_selected { StyleRole::Title } else { StyleRole::Text };
        let styles = [StyleRole::Muted, label_style, label_style, text_style, StyleRole::Muted];
        let marker = Row::new(theme).say(StyleRole::Accent, if is_selected { "►" } else { " " });

        if !self.is_folded {
            return vec![self.append_cells(marker, cells, styles)];
        }
        let text = std::mem::take(&mut cells[TEXT]);
        let second_row = Row::new(theme).say(text_style, format!("   {text}"));
        vec![self.append_cells(marker, cells, styles), second_row]
    }

    /// Appends each cell in its column, after the one column of the selection marker.
    fn append_cells<'a>(
        &self,
        mut row: Row<'a>,
        cells: [String; COLUMNS],
        styles: [StyleRole; COLUMNS],
    ) -> Row<'a> {
        let mut column: usize = 1;
        for (index, cell) in cells.into_iter().enumerate() {
            row.add(StyleRole::Text, " ".repeat(column.saturating_sub(row.width())));
            row.add(styles[index], cell);
            column += self.column_widths[index] + self.gap;
        }
        row
    }
}

/// Describes the selected event of the incident. If no event has happened yet, summarises the
/// incident instead.
pub(super) fn caption<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    // The file's captions describe the baseline, so they would not explain a user's fault.
    if !view.user_faults.is_empty() && view.player.selected.is_none() {
        return Vec::new();
    }
    let text = match view.selected() {
        Some(step) => details(view, step),
        None => view.incident.summary.clone(),
    };
    Row::new(theme).hanging(StyleRole::Accent, &text, usize::from(width).min(CAPTION_COLUMNS_MAX))
}

/// Returns the description of one event of the incident. When an altered rerun (a what-if) is
/// shown, adds a prefix to say that the text describes the real incident.
pub(super) fn details(view: &View<'_>, index: usize) -> String {
    let step = view.incident.step(index);
    if view.is_what_if() && !step.only_in_what_ifs {
        format!("In the baseline: {}", step.details)
    } else {
        step.details.clone()
    }
}
