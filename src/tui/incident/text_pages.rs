//! The incident view's text pages: the explanation of one event, the menu of alternative scenarios
//! (what-ifs), another author's description of the incident, its sources and its key figures.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::failure_cascade::{details, role_style};
use super::screen_layout::{View, section_heading};
use crate::english;
use crate::incidents::{Class, Step};

use crate::tui::lab::incident_player::{IncidentPlayer, Page};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum width of a paragraph.
const COLUMNS_MAX: u16 = 130;
/// Width of the label in the margin of a paragraph, in columns.
const LABEL_WIDTH: usize = 14;

const MENU_INDENT: usize = 8;

struct PageBuilder<'a> {
    theme: &'a Theme,
    width: u16,
    rows: Vec<Row<'a>>,
}

impl<'a> PageBuilder<'a> {
    fn new(theme: &'a Theme, width: u16) -> PageBuilder<'a> {
        PageBuilder { theme, width, rows: Vec::new() }
    }

    fn heading(&mut self, title: &str, notes: &[&str]) {
        self.rows.push(section_heading(title, notes, self.theme, self.width));
    }

    fn gap(&mut self) {
        self.rows.push(Row::new(self.theme));
    }

    /// Adds a paragraph that is indented by `indent`, with a label in the margin.
    fn hanging_paragraph(
        &mut self,
        label: (StyleRole, &str),
        indent: usize,
        style: StyleRole,
        text: &str,
    ) {
        let label = Row::new(self.theme).say(label.0, padded(label.1, indent));
        self.rows.extend(label.hanging(style, text, self.width.min(COLUMNS_MAX).into()));
    }

    fn text(&mut self, style: StyleRole, text: &str) {
        self.hanging_paragraph((style, ""), 0, style, text);
    }

    fn labelled(&mut self, label: &str, text: &str) {
        if !text.is_empty() {
            self.hanging_paragraph((StyleRole::Title, label), LABEL_WIDTH, StyleRole::Text, text);
        }
    }
}

/// Lays out the incident view's open page if it contains only text. Returns no rows for pages that
/// show the system diagram.
pub(super) fn rows<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let mut sheet = PageBuilder::new(theme, width);
    match (view.player.page, view.selected()) {
        (Page::Explanation, Some(step)) => add_explanation(view, step, &mut sheet),
        (Page::WhatIfs, _) => what_ifs(view, &mut sheet),
        (Page::ExternalAccount, _) => add_external_account(view, &mut sheet),

        (Page::Sources, _) => sources(view, &mut sheet),
        _ => {}
    }
    sheet.rows
}

/// Lays out the result of the user's what-ifs or repairs, if any.
pub(super) fn what_if_result<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let (mut sheet, chosen) = (PageBuilder::new(theme, width), &view.player.compared_what_ifs);
    if let Some(run) = view.player.completed_reruns.get(chosen) {
        sheet.text(StyleRole::Accent, &format!("Result: {}", run.what_if_result(chosen)));
    } else if let Some(repairs) = &view.player.repairs
        && chosen.is_empty()
        && view.measurements.is_over()
    {
        sheet.text(StyleRole::Accent, &repairs.result(&view.measurements));
    }
    sheet.rows
}

fn class_and_role(step: &Step) -> String {
    match step.class {
        Some(class) => format!("{}, {}", class.title(), step.role_title()),
        None => step.role_title().to_owned(),
    }
}

fn add_explanation(view: &View<'_>, index: usize, sheet: &mut PageBuilder<'_>) {
    let (incident, day, step) = (view.incident, &view.measurements, view.incident.step(index));
    let Some(at) = day.occurred_at(index) else { return };
    sheet.heading("WHY", &[]);
    sheet.text(
        role_style(step),
        &format!("{}  {}: {}", day.time_label(index), class_and_role(step), step.says),
    );
    sheet.text(StyleRole::Text, &details(view, index));
    sheet.gap();
    sheet.labelled("Class, role", &step.why);
    if day.is_scripted(index) {
        sheet.labelled("Scripted", "The scenario dictates this step. It is not a result.");
    }
    let readings = day.describe_gauges(&step.when, at).join("; ");
    if !readings.is_empty() {
        sheet.labelled("In this run", &format!("At {}, {readings}.", incident.clock.label_at(at)));
    }
    let (mut causes, mut label) = (Vec::new(), "Caused by");
    let mut open = vec![index];
    while let Some(effect) = open.pop() {
        let direct = incident.step(effect).because.iter().filter_map(|id| incident.step_index(id));
        let new: Vec<usize> = direct.filter(|cause| !causes.contains(cause)).collect();
        causes.extend(&new);
        open.extend(new);
    }
    for (cause, _) in day.timeline().into_iter().rev().filter(|(step, _)| causes.contains(step)) {
        let (time, cause) = (day.time_label(cause), incident.step(cause));
        let text = cause.short.as_ref().unwrap_or(&cause.says);
        sheet.labelled(
            std::mem::take(&mut label),
            &format!("{time:>6}  {text} ({})", cause.role_title()),
        );
    }
    if step.role.is_some() && !step.only_in_what_ifs && !incident.what_ifs.is_empty() {
        sheet.labelled("Prevented by", &prevented_by(view.player, index));
    }
    let event = step.source.as_ref().map(|by| incident.cite(by));
    sheet.labelled("Event source", event.as_deref().unwrap_or("None. It follows from the model."));
    let time = step
        .time
        .as_ref()
        .map(|time| format!("{} gives about {}.", time.by, incident.clock.label(time.at)));
    sheet.labelled("Time source", time.as_deref().unwrap_or("None. The time is the simulation's."));
    for term in &step.terms {
        sheet.text(
            StyleRole::Muted,
            &format!("{term}: {}", incident.terms.get(term).map_or("", String::as_str)),
        );
    }
}

/// Names the alternative scenarios (what-ifs) in whose reruns the incident's event at index `step`
/// never happens.
fn prevented_by(player: &IncidentPlayer, step: usize) -> String {
    let all = 0..player.incident.what_ifs.len();
    let days: Option<Vec<_>> =
        all.clone().map(|index| player.completed_reruns.get(&vec![index])).collect();
    let Some(days) = days else { return "Rerunning the day with each what-if…".to_owned() };
    let preventing = all.zip(days).filter(|(_, day)| day.occurred_at(step).is_none());
    let titles: Vec<&str> = preventing.map(|(k, _)| player.incident.what_ifs[k].title()).collect();
    if titles.is_empty() {
        return "None of the what-ifs, in reruns with the same seed.".to_owned();
    }
    format!("{} (each confirmed by a rerun)", titles.join(", "))
}

/// Returns the scroll offset that keeps the highlighted entry of the menu of alternative scenarios
/// (what-ifs) in view.
pub(super) fn menu_scroll(player: &IncidentPlayer, area: Rect) -> usize {
    let room = usize::from(area.width.min(COLUMNS_MAX)).saturating_sub(MENU_INDENT);
    let entries = player.incident.what_ifs[..=player.menu.0].iter();
    let rows: usize = entries.map(|it| 1 + wrapped(&it.description(), room).len()).sum();
    // The heading, the closing note with its gap, and the scroll hint.
    (rows + 4).saturating_sub(area.height.into())
}

fn what_ifs(view: &View<'_>, sheet: &mut PageBuilder<'_>) {
    let (incident, (cursor, ticked)) = (view.incident, &view.player.menu);
    let score = incident.figures.iter().next().map(|(_, figure)| figure);
    let real = score.map(|f| {
        format!("{}: {} in the baseline", f.label, incident.actual_run().statistic_text(&f.is))
    });
    // A short screen may not show the rows that are ticked, although Enter runs them too.
    let numbers: Vec<usize> = ticked.iter().map(|index| index + 1).collect();
    let title = if numbers.is_empty() {
        "WHAT IF: PREDICT, THEN RUN".to_owned()
    } else {
        format!("WHAT IF: {} TICKED", english::list(&numbers, "AND"))
    };
    sheet.heading(&title, &Vec::from_iter(real.as_deref()));
    let column = incident.what_ifs.iter().map(|w| w.title().width()).max().unwrap_or(0) + 10;
    for (index, what_if) in incident.what_ifs.iter().enumerate() {
        let (mark, style) =
            if index == *cursor { ('►', StyleRole::Accent) } else { (' ', StyleRole::Title) };
        let tick = if ticked.contains(&index) { 'x' } else { ' ' };
        let mut row = Row::new(sheet.theme)
            .say(style, format!("{mark} {} [{tick}] {}", index + 1, what_if.title()));
        let day = view.player.completed_reruns.get(&vec![index]);
        if let Some((figure, day)) =
            score.zip(day).filter(|_| view.player.revealed.contains(&index))
        {
            row.tab(column);
            row.add(
                StyleRole::Text,
                format!("{}: {}", figure.label, day.statistic_text(&figure.is)),
            );
        }
        sheet.rows.push(row);
        sheet.hanging_paragraph(
            (StyleRole::Text, ""),
            MENU_INDENT,
            StyleRole::Muted,
            &what_if.description(),
        );
    }
    sheet.gap();
    sheet.text(
        StyleRole::Muted,
        "Unless a source is named, a what-if is the idea of this file's author.",
    );
}

/// Lays out the incident's cascade of events next to another author's description of the same
/// events, such as an article.
fn add_external_account(view: &View<'_>, sheet: &mut PageBuilder<'_>) {
    let Some(by) = &view.incident.retold_by else {
        return sheet.text(StyleRole::Text, "This outage has no second account to compare with.");
    };
    let half = usize::from(sheet.width.min(COLUMNS_MAX + 20)) / 2;
    sheet.text(StyleRole::Text, &retold(by));
    sheet.gap();
    let mut heads = Row::new(sheet.theme).say(StyleRole::Title, "THAT ACCOUNT");
    heads.tab(half);
    sheet.rows.push(heads.say(StyleRole::Title, "THE CASCADE AND ITS SOURCES"));
    for step in view.incident.steps() {
        let Some(told) = &step.told_as else { continue };
        let column = |parts: [(StyleRole, String); 2]| -> Vec<(StyleRole, String)> {
            let lines = |(style, text): (StyleRole, String)| {
                wrapped(&text, half - 2).into_iter().map(move |l| (style, l))
            };
            parts.into_iter().flat_map(lines).collect()
        };
        let text = step.short.as_ref().unwrap_or(&step.says);
        let right = column([
            (
                role_style(step),
                format!("{}: {text}", step.class.map_or(step.role_title(), Class::title)),
            ),
            (StyleRole::Text, told.but.clone()),
        ]);
        let left = column([
            (StyleRole::Accent, told.subject().to_owned()),
            (StyleRole::Text, told.says.clone()),
        ]);
        sheet.gap();
        for line in 0..left.len().max(right.len()) {
            let mut row = Row::new(sheet.theme);
            left.get(line).cloned().into_iter().for_each(|(style, text)| row.add(style, text));
            row.tab(half);
            right.get(line).cloned().into_iter().for_each(|(style, text)| row.add(style, text));
            sheet.rows.push(row);
        }
    }
}

fn retold(by: &str) -> String {
    format!("This outage is also told by {by}.")
}

/// Lists what the sources say against a second account, each beside the class that it gives.
fn add_differences(view: &View<'_>, sheet: &mut PageBuilder<'_>) {
    let Some(by) = &view.incident.retold_by else { return };
    let all = || view.incident.steps().filter_map(|it| it.told_as.as_ref());
    sheet.heading("WHERE THE SOURCES DIFFER FROM ANOTHER ACCOUNT", &[]);
    sheet.text(StyleRole::Text, &retold(by));
    let indent = all().map(|it| it.subject().len() + 2).max().unwrap_or(0);
    for told in all() {
        let text = told.short.as_ref().unwrap_or(&told.but);
        sheet.hanging_paragraph((StyleRole::Title, told.subject()), indent, StyleRole::Text, text);
    }
    sheet.gap();
}

fn sources(view: &View<'_>, sheet: &mut PageBuilder<'_>) {
    let (incident, day) = (view.incident, &view.measurements);
    sheet.heading("SOURCES", &[]);
    incident
        .sources
        .iter()
        .for_each(|source| sheet.text(StyleRole::Text, &incident.cite(&source.by)));
    sheet.gap();
    add_differences(view, sheet);
    sheet.heading("HOW THE MODEL WAS MADE", &[]);
    sheet.text(StyleRole::Text, &incident.modelling_notes().join(" "));
    sheet.gap();
    if day.is_over() {
        sheet.rows.extend(metrics_table(view, sheet.theme, sheet.width));
        sheet.gap();
    }
    sheet.heading("DOCUMENTED FACTS", &["✓ the baseline agrees"]);
    let real = incident.actual_run();
    for fact in &incident.facts {
        let (mark, style) = real
            .missed_fact(&fact.test)
            .map_or(("✓", StyleRole::Contained), |_| ("✗", StyleRole::Failure));
        let fitted = if fact.fitted { "; model fitted" } else { "" };
        sheet.hanging_paragraph(
            (style, mark),
            2,
            StyleRole::Text,
            &format!("{} ({}{fitted})", fact.says, fact.by),
        );
    }
    sheet.gap();
    sheet.heading("TERMS", &[]);
    for (term, definition) in incident.terms.iter() {
        sheet.hanging_paragraph(
            (StyleRole::Text, ""),
            0,
            StyleRole::Text,
            &format!("{term}: {definition}"),
        );
    }
    sheet.gap();
    sheet.heading(
        &format!("SIMULATED VALUES AT {}", incident.clock.label_at(day.current_sample())),
        &[],
    );
    incident.gauges.iter().for_each(|(name, _)| {
        sheet.text(StyleRole::Text, &day.describe_gauge(name, day.current_sample()));
    });
}

/// Builds a table of the incident's key metrics so far. If a what-if rerun is shown, the table
/// compares it with the simulation of the real incident. Otherwise it compares the simulated values
/// with the documented ones.
pub(super) fn metrics_table<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let (incident, day) = (view.incident, &view.measurements);
    if incident.figures.is_empty() {
        return Vec::new();
    }
    let title = if day.is_over() { "SUMMARY" } else { "SO FAR" };
    let labels = incident.figures.iter().map(|(_, figure)| figure.label.width());
    let first = labels.chain([title.len()]).max().unwrap_or(0) + 2;
    let left = view.baseline.as_ref().map_or(day, |(_, baseline)| baseline);
    let values = incident.figures.iter().map(|(_, figure)| left.statistic_text(&figure.is).width());
    let second = values.fold(12, usize::max) + 2;
    let row = |cells: [(StyleRole, String); 3]| {
        let mut row = Row::new(theme);
        for ((style, text), column) in cells.into_iter().zip([0, first, first + second]) {
            row.tab(column);
            row.add(
                style,
                crate::tui::widgets::styled_row::clip(
                    &text,
                    usize::from(width).saturating_sub(column),
                )
                .into_owned(),
            );
        }
        row
    };
    let heads =
        if view.baseline.is_some() { ["baseline", "what-if"] } else { ["simulated", "documented"] };
    let mut rows = vec![row([
        (StyleRole::Title, title.into()),
        (StyleRole::Muted, heads[0].into()),
        (StyleRole::Muted, heads[1].into()),
    ])];
    for (name, figure) in incident.figures.iter() {
        let (label, own) =
            ((StyleRole::Text, figure.label.clone()), day.statistic_text(&figure.is));
        rows.push(row(match &view.baseline {
            Some((_, real)) => [
                label,
                (StyleRole::Text, real.statistic_text(&figure.is)),
                (StyleRole::Accent, own),
            ],
            None => [
                label,
                (StyleRole::Title, own),
                (StyleRole::Text, incident.documented_value(name).unwrap_or_default()),
            ],
        }));
    }
    rows
}
