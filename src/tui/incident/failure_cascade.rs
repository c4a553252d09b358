//! Draws an incident's cascade, the chain of events from fault to failure: one row for each event
//! that has happened so far, and a caption for the selected one.

use unicode_width::UnicodeWidthStr;

use super::screen_layout::{View, section_heading};
use super::user_faults::UserFault;
use crate::incidents::{Role, Step};
use crate::lessons::tutor::incident_steps::Visibility;
use crate::sim::collections::Sort;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum width of a caption, so that its lines stay easy to read.
const CAPTION_COLUMNS_MAX: usize = 140;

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
fn cells(view: &View<'_>, index: usize, form: DetailLevel) -> [String; 5] {
    let (step, day) = (view.incident.step(index), &view.measurements);
    let role = match step.role {
        Some(Role::LatentFault) if !form.has_long_role => "latent",
        Some(_) => step.role_title(),
        None => "",
    };
    let class = if step.role.is_some() { step.class_title() } else { step.role_title() };
    let (time, source) = match (&view.baseline, form.source) {
        (Some((_, real)), Source::Brief | Source::EventAndTime) => {
            let there = real.occurred_at(index).map(|_| real.plain_time(index));
            (
                day.plain_time(index),
                there
                    .unwrap_or_else(|| if real.is_over() { "never" } else { "not yet" }.to_owned()),
            )
        }
        (Some(_), Source::None) => (day.plain_time(index), String::new()),
        (_, Source::None) => (day.time_label(index), String::new()),
        (_, Source::Brief) => {
            let time = day.time_source(index).map(|by| format!(", {by}")).unwrap_or_default();
            (day.time_label(index), format!("{}{time}", step.source_name()))
        }
        (_, Source::EventAndTime) => (day.time_label(index), day.source_label(index)),
    };
    [time, class.to_owned(), role.to_owned(), day.step_label(index, !form.has_long_text), source]
}

/// Returns the column widths of the table of the incident's events. They also allow for events that
/// have not happened yet, so that the columns do not move during the replay.
fn widths(view: &View<'_>, form: DetailLevel) -> [usize; 5] {
    let mut widths = [0; 5];
    widths[0] = view.incident.time_width();
    widths[4] = if view.baseline.is_some() { widths[0] } else { 0 };
    for (index, step) in view.incident.steps().enumerate() {
        let mut cells = cells(view, index, form).map(|cell| cell.width());
        let time = step.time.as_ref().filter(|time| time.by != step.source_name());
        if let (Some(time), Source::EventAndTime, None) = (time, form.source, &view.baseline) {
            cells[4] = format!("{}; time: {}", step.source_name(), time.by).width();
        }
        if view.baseline.is_some() || !step.only_in_what_ifs {
            widths = std::array::from_fn(|column| widths[column].max(cells[column]));
        }
    }
    widths[4] *= usize::from(form.source != Source::None);
    widths
}

/// Builds the heading and the list of the incident's events so far, in at most `room` rows.
pub(super) fn rows<'a>(view: &View<'_>, theme: &'a Theme, width: u16, room: usize) -> Vec<Row<'a>> {
    let needed = |detail_level: &DetailLevel| {
        widths(view, *detail_level).iter().map(|width| width + 1).sum::<usize>()
    };
    let fitting =
        DETAIL_LEVELS.into_iter().find(|detail_level| needed(detail_level) <= usize::from(width));
    let detail_level = fitting.unwrap_or(DETAIL_LEVELS[DETAIL_LEVELS.len() - 1]);
    let gap = (usize::from(width).saturating_sub(needed(&detail_level)) / 5).min(2) + 1;
    let table = Table {
        detail_level,
        column_widths: widths(view, detail_level),
        gap,
        is_folded: fitting.is_none(),
    };
    let room = room.saturating_sub(1) / (1 + usize::from(table.is_folded));
    let selected = view.selected();
    let steps = view.visible_events().into_iter().map(|(step, at)| {
        let is_selected = Some(step) == selected;
        (at, is_selected, table.rows(view, step, is_selected, theme))
    });
    let follows_faults = view.player.selected.is_none();
    let faults = view.user_faults.iter();
    let faults =
        faults.map(|it| (it.sample, follows_faults, vec![table.fault_row(view, it, theme)]));
    let mut entries: Vec<_> = steps.chain(faults).collect();
    entries.order_by_key(|(at, ..)| *at);
    let place = entries.iter().rposition(|(_, is_focus, _)| *is_focus).unwrap_or(0);
    let first = Viewport::around(place, entries.len(), room).above;
    let title = match entries.len().saturating_sub(room) {
        0 => "THE CASCADE".to_owned(),
        hidden => format!("THE CASCADE ({hidden} more {})", theme.up_down()),
    };
    let notes: &[&str] = match (&view.baseline, detail_level.source) {
        _ if room == 0 => &[],
        (Some(_), Source::None) => &["* scripted  simulated times"],
        (Some(_), _) => &[
            "* scripted  simulated times; the baseline's on the right",
            "* scripted  baseline on the right",
        ],
        (None, _) => &[
            "* scripted  ~ simulated time; the others are documented",
            "* scripted  ~ simulated time",
        ],
    };
    let shown = entries.into_iter().skip(first).take(room).flat_map(|(.., rows)| rows);
    std::iter::once(section_heading(&title, notes, theme, width)).chain(shown).collect()
}

struct Table {
    detail_level: DetailLevel,
    column_widths: [usize; 5],
    gap: usize,
    /// Whether each event's description goes on a second row, because the screen is too narrow to
    /// fit the event on a single row.
    is_folded: bool,
}

impl Table {
    fn fault_row<'a>(&self, view: &View<'_>, fault: &UserFault, theme: &'a Theme) -> Row<'a> {
        let [time, class, role, ..] = self.column_widths;
        let (at, gap) = (view.incident.clock.label_at(fault.sample), " ".repeat(self.gap));
        Row::new(theme)
            .say(StyleRole::Muted, format!(" {at:>time$}{gap}"))
            .say(StyleRole::Active, format!("{:class$}{gap}{:role$}{gap}", fault.class, "fault"))
            .say(StyleRole::Text, format!("Yours: {}", fault.effect))
    }

    fn rows<'a>(
        &self,
        view: &View<'_>,
        step: usize,
        is_selected: bool,
        theme: &'a Theme,
    ) -> Vec<Row<'a>> {
        let mut cells = cells(view, step, self.detail_level);
        let mut label = role_style(view.incident.step(step));
        if view.visibility(step) == Visibility::Unlabelled {
            (cells[1], cells[2], label) = ("?".to_owned(), "?".to_owned(), StyleRole::Accent);
        }
        cells[0] = format!("{:>1$}", cells[0], self.column_widths[0]);
        let text = if is_selected { StyleRole::Title } else { StyleRole::Text };
        let below = self.is_folded.then(|| format!("   {}", std::mem::take(&mut cells[3])));
        let mut row = Row::new(theme).say(StyleRole::Accent, if is_selected { "►" } else { " " });
        let inks = [StyleRole::Muted, label, label, text, StyleRole::Muted];
        let mut column = 1;
        for ((cell, style), width) in cells.into_iter().zip(inks).zip(self.column_widths) {
            row.add(StyleRole::Text, " ".repeat(column - row.width().min(column)));
            row.add(style, cell);
            column += width + self.gap;
        }
        std::iter::once(row).chain(below.map(|below| Row::new(theme).say(text, below))).collect()
    }
}

/// Describes the selected event of the incident. If no event has happened yet, summarises the
/// incident instead.
pub(super) fn caption<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    // The file's captions describe the baseline, so they would not explain a user's fault.
    if !view.user_faults.is_empty() && view.player.selected.is_none() {
        return Vec::new();
    }
    let text =
        view.selected().map_or_else(|| view.incident.summary.clone(), |step| details(view, step));
    Row::new(theme).hanging(StyleRole::Accent, &text, usize::from(width).min(CAPTION_COLUMNS_MAX))
}

/// Returns the description of one event of the incident. When an altered rerun (a what-if) is
/// shown, adds a prefix to say that the text describes the real incident.
pub(super) fn details(view: &View<'_>, step: usize) -> String {
    let step = view.incident.step(step);
    if view.baseline.is_some() && !step.only_in_what_ifs {
        format!("In the baseline: {}", step.details)
    } else {
        step.details.clone()
    }
}
