//! An incident's cascade by failure class: a trail while the story goes on, and a table at its end.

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

/// Lists the steps of the cascade that have occurred, in order.
fn classified(day: &IncidentRun) -> impl Iterator<Item = (usize, &'static Step)> {
    let incident = day.incident;
    day.timeline()
        .into_iter()
        .map(move |it| (it.0, incident.step(it.0)))
        .filter(|it| it.1.class.is_some())
}

/// Lays out the class of each of these steps, in the colour of its role.
pub(super) fn trail<'a>(steps: &[&Step], theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    const LEAD: &str = "CLASSES ";
    let mut rows = Vec::<Row<'a>>::new();
    for step in steps.iter().filter(|it| it.class.is_some()) {
        let class = step.class_title();
        let fits = |row: &&mut Row<'_>| row.width() + class.len() + 3 <= width.into();
        if let Some(row) = rows.last_mut().filter(fits) {
            row.add(StyleRole::Border, " ► ");
        } else {
            let lead = if rows.is_empty() {
                LEAD.to_owned()
            } else {
                format!("{:>1$}", "► ", LEAD.len())
            };
            rows.push(Row::new(theme).say(StyleRole::Muted, lead));
        }
        rows.last_mut().into_iter().for_each(|row| row.add(role_style(step), class));
    }
    rows
}

/// Lists each step with its time, its class and its role, beneath a heading.
pub(super) fn table<'a>(day: &IncidentRun, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let classes = day.incident.time_width() + GAP;
    let roles =
        classes + classified(day).map(|it| it.1.class_title().len() + GAP).max().unwrap_or(0);
    let texts = roles + ROLE_WIDTH + GAP;
    let is_long = classified(day).all(|it| texts + it.1.says.width() <= width.into());
    let row = |(index, step): (usize, &Step)| {
        let mut row = Row::new(theme).say(StyleRole::Muted, day.plain_time(index));
        row.tab(classes);
        row.add(role_style(step), step.class_title());
        let depth = [Role::Error, Role::Failure].iter().position(|it| step.role == Some(*it));
        row.tab(roles + depth.map_or(0, |it| INDENT * (it + 1)));
        row.add(role_style(step), step.role_title());
        row.tab(texts);
        let text = step.short.as_ref().filter(|_| !is_long).unwrap_or(&step.says);
        let mark = if step.source.is_none() { " (inferred)" } else { "" };
        row.say(StyleRole::Text, text.clone())
            .say(StyleRole::Muted, mark)
            .wrapped(width.into(), texts)
    };
    let is_fitted = day.incident.facts.iter().any(|it| it.fitted);
    let note = if is_fitted { "simulated times, fitted to the sources" } else { "simulated times" };
    let heading = section_heading("THE CASCADE BY CLASS", &[note], theme, width);
    [heading].into_iter().chain(classified(day).flat_map(row)).collect()
}

/// Names the classes that a second account gives the incident, but that none of its steps has.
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
    let item = |(text, number): (&String, u32)| {
        let lead = Row::new(theme).say(StyleRole::Accent, format!("{number:<3}"));
        lead.hanging(StyleRole::Title, text, width.min(TEXT_COLUMNS_MAX).into())
    };
    let heading =
        incident.conclusions.first().map(|_| section_heading("CONCLUSIONS", &[], theme, width));
    heading.into_iter().chain(incident.conclusions.iter().zip(1..).flat_map(item)).collect()
}

/// Draws the table in place of all else, and at the end the conclusions. Returns the rows used.
pub(in crate::tui) fn draw_cascade(
    day: &IncidentRun,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let (mut rows, more) =
        (table(day, theme, area.width), conclusions(day.incident, theme, area.width));
    if day.is_over()
        && let Some(spare) = usize::from(area.height).checked_sub(rows.len() + more.len())
    {
        rows.extend((spare > 0 && !more.is_empty()).then(|| Row::new(theme)));
        rows.extend(more);
    }
    Clear.render(area, buf);
    buf.set_style(area, theme.ink(StyleRole::Text));
    draw_rows(&rows, area, buf);
    rows.len() as u16
}
