//! Shows an incident's cascade, the steps that lead from fault to failure, by failure class.
//!
//! Each step has a *class*, such as partition, and a *role*: fault, error or failure. During the
//! playback, a *trail* lists the classes so far:
//!
//! ```text
//! CLASSES software bug ► configuration ► partition
//! ```
//!
//! At the end, a table has a row for each step, with its time, class, role and text. The roles are
//! indented like a staircase, from fault to failure.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::widgets::{Clear, Widget};
use unicode_width::UnicodeWidthStr;

use super::failure_cascade::role_style;
use super::screen_layout::section_heading;
use crate::incidents::{Incident, IncidentRun, Role, Step};
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// How far the table indents an error from a fault, and a failure from an error.
const INDENT: usize = 3;
const ROLE_WIDTH: usize = 2 * INDENT + "failure".len();
const GAP: usize = 2;
/// Longer lines are hard to read.
pub(super) const TEXT_COLUMNS_MAX: u16 = 110;

/// Lists the steps of the cascade that have occurred, in order and with their indices.
fn cascade_so_far(run: &IncidentRun) -> Vec<(usize, &'static Step)> {
    run.timeline()
        .into_iter()
        .map(|event| (event.step, run.incident.step(event.step)))
        .filter(|(_, step)| step.class.is_some())
        .collect()
}

/// Lays out the class of each of these steps, in the colour of its role.
pub(super) fn trail<'a>(steps: &[&Step], theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    const FIRST_LEAD: &str = "CLASSES ";
    const LATER_LEAD: &str = "      ► ";
    const SEPARATOR: &str = " ► ";
    let mut rows = Vec::<Row<'a>>::new();
    for step in steps.iter().filter(|step| step.class.is_some()) {
        let class = step.class_title();
        if let Some(row) = rows.last_mut()
            && row.width() + class.len() + SEPARATOR.width() <= width.into()
        {
            row.add(StyleRole::Border, SEPARATOR);
            row.add(role_style(step), class);
        } else {
            let lead = if rows.is_empty() { FIRST_LEAD } else { LATER_LEAD };
            rows.push(Row::new(theme).say(StyleRole::Muted, lead).say(role_style(step), class));
        }
    }
    rows
}

/// Lists each step with its time, its class and its role, beneath a heading.
pub(super) fn table<'a>(run: &IncidentRun, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let steps = cascade_so_far(run);
    let class_width = steps.iter().map(|(_, step)| step.class_title().len() + GAP).max();
    let class_column = run.incident.time_width() + GAP;
    let role_column = class_column + class_width.unwrap_or(0);
    let text_column = role_column + ROLE_WIDTH + GAP;
    let full_texts_fit =
        steps.iter().all(|(_, step)| text_column + step.says.width() <= width.into());

    let is_fitted = run.incident.facts.iter().any(|fact| fact.fitted);
    let note = if is_fitted { "simulated times, fitted to the sources" } else { "simulated times" };
    let mut rows = vec![section_heading("THE CASCADE BY CLASS", &[note], theme, width)];

    for (index, step) in steps {
        let text = if full_texts_fit { &step.says } else { step.short_text() };
        let mut row = Row::new(theme).say(StyleRole::Muted, run.plain_time(index));
        row.tab(class_column);
        row.add(role_style(step), step.class_title());
        row.tab(role_column + role_indent(step));
        row.add(role_style(step), step.role_title());
        row.tab(text_column);
        row.add(StyleRole::Text, text.to_owned());
        row.add(StyleRole::Muted, if step.source.is_none() { " (inferred)" } else { "" });
        rows.extend(row.wrapped(width.into(), text_column));
    }
    rows
}

const fn role_indent(step: &Step) -> usize {
    match step.role {
        Some(Role::Error) => INDENT,
        Some(Role::Failure) => 2 * INDENT,
        _ => 0,
    }
}

/// Names the classes that a secondary source, such as an article, gives the incident (in
/// `told_as`), but that none of its steps has.
pub(super) fn unsupported_classes(incident: &Incident) -> Vec<&'static str> {
    let mut absent = Vec::new();
    for class in incident.steps().filter_map(|step| step.told_as.as_ref()?.class) {
        if incident.steps().all(|step| step.class != Some(class)) {
            absent.push(class.title());
        }
    }
    absent
}

/// Lists the conclusions of an incident beneath a heading, if it has any.
pub(super) fn conclusions<'a>(incident: &Incident, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    if incident.conclusions.is_empty() {
        return Vec::new();
    }
    let mut rows = vec![section_heading("CONCLUSIONS", &[], theme, width)];
    for (index, text) in incident.conclusions.iter().enumerate() {
        let number = Row::new(theme).say(StyleRole::Accent, format!("{:<3}", index + 1));
        rows.extend(number.hanging(StyleRole::Title, text, width.min(TEXT_COLUMNS_MAX).into()));
    }
    rows
}

/// Clears the area and draws the table. Once the incident is over, the conclusions follow if they
/// fit. Returns the rows used.
pub(in crate::tui) fn draw_cascade(
    run: &IncidentRun,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let mut rows = table(run, theme, area.width);
    let conclusions = conclusions(run.incident, theme, area.width);
    let needed = rows.len() + conclusions.len();
    let height = usize::from(area.height);
    if run.is_over() && !conclusions.is_empty() && needed <= height {
        // Separate the two with a blank row, if one is spare.
        if needed < height {
            rows.push(Row::new(theme));
        }
        rows.extend(conclusions);
    }

    Clear.render(area, buf);
    buf.set_style(area, theme.ink(StyleRole::Text));
    draw_rows(&rows, area, buf);
    rows.len() as u16
}
