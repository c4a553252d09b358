//! The incident view's text pages: the explanation of one event (a `Step`), the menu of what-ifs,
//! another author's account of the incident, its sources and its key figures.
//!
//! A *what-if* reruns the outage with a change. The *baseline* is the unchanged run. `rows` lays
//! out the open page, and each `add_*` function appends a page or a section to a `PageBuilder`.

use faultlab_lab::incidents::{Class, Incident, IncidentRun, Occurrence, Step};
use faultlab_support::english;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::IncidentPlayer;
use super::failure_cascade::{details, role_style};
use super::player::{Page, WhatIfMenu};
use super::screen_layout::{View, section_heading};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, clip, first_fit, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum width of a paragraph.
const COLUMNS_MAX: u16 = 130;
/// Width of the label in the margin of a paragraph, in columns.
const LABEL_WIDTH: usize = 14;

/// The column at which a what-if's title and description begin, after `► 1 [x] `.
const MENU_INDENT: usize = 8;
/// Minimum width of the first column of values in the table of metrics.
const VALUE_WIDTH_MIN: usize = 12;

type StyledText = (StyleRole, String);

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
        (label_style, label): (StyleRole, &str),
        indent: usize,
        style: StyleRole,
        text: &str,
    ) {
        let margin = Row::new(self.theme).say(label_style, padded(label, indent));
        self.rows.extend(margin.hanging(style, text, self.width.min(COLUMNS_MAX).into()));
    }

    /// Adds two columns of lines. The second begins at the column `split`.
    fn side_by_side(&mut self, left: &[StyledText], right: &[StyledText], split: usize) {
        for line in 0..left.len().max(right.len()) {
            let mut row = Row::new(self.theme);
            if let Some((style, text)) = left.get(line) {
                row.add(*style, text.clone());
            }
            row.tab(split);
            if let Some((style, text)) = right.get(line) {
                row.add(*style, text.clone());
            }
            self.rows.push(row);
        }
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
    let mut page = PageBuilder::new(theme, width);
    match view.page {
        Page::Explanation => {
            if let Some(step) = view.selected() {
                add_explanation(view, step, &mut page);
            }
        }
        Page::WhatIfs => add_what_if_menu(view, &mut page),
        Page::ExternalAccount => add_external_account(view, &mut page),
        Page::Sources => add_sources(view, &mut page),
        Page::Cascade | Page::Chart | Page::Summary => {}
    }
    page.rows
}

/// Lays out the result of the user's what-ifs or repairs, if any.
pub(super) fn what_if_result<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let run = &view.measurements;
    let session = view.lab.session();
    let mut page = PageBuilder::new(theme, width);
    // A lesson or a talk states its own results.
    if !run.is_over() || !view.lab.user_controls_time() {
        return page.rows;
    }

    // The file's results are tested only with its seed, and without the user's faults.
    let is_as_tested = session.seed() == view.incident.seed && session.commands().is_empty();
    if let Some(repairs) = &view.player.repairs {
        page.text(StyleRole::Accent, &repairs.result(run));
    } else if is_as_tested && let Some(what_ifs @ [_, ..]) = view.player.applied_what_ifs() {
        page.text(StyleRole::Accent, &format!("Result: {}", run.what_if_result(what_ifs)));
    }
    page.rows
}

fn class_and_role(step: &Step) -> String {
    match step.class {
        Some(class) => format!("{}, {}", class.title(), step.role_title()),
        None => step.role_title().to_owned(),
    }
}

fn add_explanation(view: &View<'_>, index: usize, page: &mut PageBuilder<'_>) {
    let incident = view.incident;
    let run = &view.measurements;
    let step = incident.step(index);
    let Some(at) = run.occurred_at(index) else { return };

    page.heading("WHY", &[]);
    let title = format!("{}  {}: {}", run.time_label(index), class_and_role(step), step.says);
    page.text(role_style(step), &title);
    page.text(StyleRole::Text, &details(view, index));
    page.gap();

    page.labelled("Class, role", &step.why);
    if run.is_scripted(index) {
        page.labelled("Scripted", "The scenario dictates this step. It is not a result.");
    }
    let readings = run.describe_gauges(&step.when, at).join("; ");
    if !readings.is_empty() {
        page.labelled("In this run", &format!("At {}, {readings}.", incident.clock.label_at(at)));
    }
    add_causes(run, index, page);
    // Only a step of the baseline's cascade can be prevented. A recovery step has no role.
    if step.role.is_some() && !step.only_in_what_ifs && !incident.what_ifs.is_empty() {
        page.labelled("Prevented by", &prevented_by(view.player, index));
    }
    add_step_sources(incident, step, page);

    for term in &step.terms {
        let definition = incident.terms.get(term).map_or("", String::as_str);
        page.text(StyleRole::Muted, &format!("{term}: {definition}"));
    }
}

/// Lists the causes of a step that have occurred, the latest first.
fn add_causes(run: &IncidentRun, effect: usize, page: &mut PageBuilder<'_>) {
    let causes = run.incident.all_causes(effect);
    // Only the first row has the label.
    let mut label = "Caused by";
    for Occurrence { step: index, .. } in run.timeline().into_iter().rev() {
        if causes.contains(&index) {
            let cause = run.incident.step(index);
            let time = run.time_label(index);
            page.labelled(
                label,
                &format!("{time:>6}  {} ({})", cause.short_text(), cause.role_title()),
            );
            label = "";
        }
    }
}

fn add_step_sources(incident: &Incident, step: &Step, page: &mut PageBuilder<'_>) {
    let event_source = match &step.source {
        Some(author) => incident.cite(author),
        None => "None. It follows from the model.".to_owned(),
    };
    page.labelled("Event source", &event_source);

    let time_source = match &step.time {
        Some(time) => {
            format!("For the real day, {} gives about {}.", time.by, incident.clock.label(time.at))
        }
        None => "None. The time is the simulation's.".to_owned(),
    };
    page.labelled("Time source", &time_source);
}

/// Names the what-ifs in whose reruns the event at index `step` never happens.
fn prevented_by(player: &IncidentPlayer, step: usize) -> String {
    let mut titles = Vec::new();
    for (index, what_if) in player.incident.what_ifs.iter().enumerate() {
        let Some(rerun) = player.completed_reruns.get(&index) else {
            return "Rerunning the day with each what-if…".to_owned();
        };
        if rerun.occurred_at(step).is_none() {
            titles.push(what_if.title());
        }
    }
    if titles.is_empty() {
        return "None of the what-ifs, in reruns with the same seed.".to_owned();
    }
    format!("{} (each confirmed by a rerun)", titles.join(", "))
}

/// Returns the scroll offset that keeps the highlighted entry of the menu of what-ifs in view.
pub(super) fn menu_scroll(player: &IncidentPlayer, area: Rect) -> usize {
    let cursor = player.menu.cursor;
    let text_width = usize::from(area.width.min(COLUMNS_MAX)).saturating_sub(MENU_INDENT);
    let entry_rows: usize = player.incident.what_ifs[..=cursor]
        .iter()
        .map(|what_if| 1 + wrapped(&what_if.description(), text_width).len())
        .sum();
    // The heading, the closing note with its gap, and the scroll hint.
    let other_rows = 4;
    (entry_rows + other_rows).saturating_sub(area.height.into())
}

fn add_what_if_menu(view: &View<'_>, page: &mut PageBuilder<'_>) {
    let what_ifs = &view.incident.what_ifs;
    let WhatIfMenu { cursor, ticked, revealed, .. } = &view.player.menu;
    add_menu_heading(view, page);

    let title_width = what_ifs.iter().map(|what_if| what_if.title().width()).max().unwrap_or(0);
    for (index, what_if) in what_ifs.iter().enumerate() {
        let (mark, style) =
            if index == *cursor { ('►', StyleRole::Accent) } else { (' ', StyleRole::Title) };
        let tick = if ticked.contains(&index) { 'x' } else { ' ' };
        let entry = format!("{mark} {} [{tick}] {}", index + 1, what_if.title());
        let mut row = Row::new(page.theme).say(style, entry);
        // Show a what-if's result only once the user has run it, so that they can predict it first.
        if revealed.contains(&index)
            && let Some(rerun) = view.player.completed_reruns.get(&index)
            && let Some(score) = first_figure(rerun)
        {
            row.tab(MENU_INDENT + title_width + 2);
            row.add(StyleRole::Text, score);
        }
        page.rows.push(row);

        let description = what_if.description();
        page.hanging_paragraph((StyleRole::Text, ""), MENU_INDENT, StyleRole::Muted, &description);
    }

    let note = match what_ifs.iter().filter(|what_if| what_if.proposed_by.is_some()).count() {
        0 => "The sources propose none of these changes.",
        proposed if proposed == what_ifs.len() => return,
        _ => "The sources propose only the changes that name one.",
    };
    page.gap();
    page.text(StyleRole::Muted, note);
}

fn add_menu_heading(view: &View<'_>, page: &mut PageBuilder<'_>) {
    // Name the ticked entries in the title, because Enter runs them even if they are scrolled out
    // of view.
    let ticked: Vec<usize> = view.player.menu.ticked.iter().copied().collect();
    let title = if ticked.is_empty() {
        "WHAT IF: PREDICT, THEN RUN".to_owned()
    } else {
        let numbers = english::list(ticked.iter().map(|index| index + 1), "and");
        let wordings = [view.incident.what_if_titles(&ticked), format!("numbers {numbers}")];
        first_fit(wordings.map(|chosen| format!("WHAT IF: {chosen}")), page.width.into())
    };

    if !view.incident.figures.is_empty()
        && let Some(score) = first_figure(&view.incident.actual_run())
    {
        page.heading(&title, &[&format!("{score} in the baseline")]);
    } else {
        page.heading(&title, &[]);
    }
}

/// Formats the incident's first figure (a summary statistic), by which the menu compares runs.
fn first_figure(run: &IncidentRun) -> Option<String> {
    let (_, figure) = run.incident.figures.iter().next()?;
    Some(format!("{}: {}", figure.label, run.statistic_text(&figure.is)))
}

/// Lays out the incident's cascade of events next to another author's description of the same
/// events, such as an article.
fn add_external_account(view: &View<'_>, page: &mut PageBuilder<'_>) {
    let Some(author) = &view.incident.retold_by else {
        page.text(StyleRole::Text, "This outage has no second account to compare with.");
        return;
    };
    page.text(StyleRole::Text, &format!("Compare our failure classes with those of {author}."));

    // The right column is a little wider, because its titles name the steps too.
    let width = page.width.min(COLUMNS_MAX + 20);
    let split = width * 6 / 13;
    let mut headings =
        section_heading("THAT ACCOUNT'S CLASSES", &[], page.theme, split.saturating_sub(2));
    headings.tab(split.into());
    headings.join(section_heading("OURS, FROM THE SOURCES", &[], page.theme, width - split));
    page.rows.push(headings);

    let left_width = split.saturating_sub(2).into();
    let right_width = (width - split).into();
    let run = &view.measurements;
    let mut is_first = true;
    for (index, step) in view.incident.steps().enumerate() {
        // A retelling is the other author's version of one event.
        let Some(retelling) = &step.told_as else { continue };
        let mut left = styled_lines(StyleRole::Accent, retelling.subject(), left_width);
        left.extend(styled_lines(StyleRole::Text, &retelling.says, left_width));

        let is_prevented = run.is_over() && run.occurred_at(index).is_none();
        let class = if is_prevented {
            "prevented"
        } else {
            step.class.map_or(step.role_title(), Class::title)
        };
        let title = format!("{class}: {}", step.short_text());
        let mut right = styled_lines(role_style(step), &title, right_width);
        right.extend(styled_lines(StyleRole::Text, &retelling.but, right_width));

        if !std::mem::take(&mut is_first) {
            page.gap();
        }
        page.side_by_side(&left, &right, split.into());
    }
}

fn styled_lines(style: StyleRole, text: &str, width: usize) -> Vec<StyledText> {
    wrapped(text, width).into_iter().map(|line| (style, line)).collect()
}

/// Lists how the sources differ from the other author's account, each beside the failure class that
/// the account names.
fn add_differences(incident: &Incident, page: &mut PageBuilder<'_>) {
    let Some(author) = &incident.retold_by else { return };
    page.heading("WHERE THE SOURCES DIFFER FROM ANOTHER ACCOUNT", &[]);
    page.text(StyleRole::Text, &format!("This outage is also told by {author}."));

    let retellings = incident.retellings();
    let indent =
        retellings.clone().map(|retelling| retelling.subject().len() + 2).max().unwrap_or(0);
    for retelling in retellings {
        let difference = retelling.short.as_ref().unwrap_or(&retelling.but);
        let label = (StyleRole::Title, retelling.subject());
        page.hanging_paragraph(label, indent, StyleRole::Text, difference);
    }
    page.gap();
}

fn add_sources(view: &View<'_>, page: &mut PageBuilder<'_>) {
    let incident = view.incident;
    let run = &view.measurements;

    page.heading("SOURCES", &[]);
    for source in &incident.sources {
        page.text(StyleRole::Text, &incident.cite(&source.by));
    }
    page.gap();

    add_differences(incident, page);

    page.heading("HOW THE MODEL WAS MADE", &[]);
    page.text(StyleRole::Text, &incident.modelling_notes().join(" "));
    page.gap();

    if run.is_over() {
        page.rows.extend(metrics_table(view, page.theme, page.width));
        page.gap();
    }

    add_facts(incident, page);
    page.gap();

    page.heading("TERMS", &[]);
    for (term, definition) in incident.terms.iter() {
        page.text(StyleRole::Text, &format!("{term}: {definition}"));
    }
    page.gap();

    let now = run.current_sample();
    page.heading(&format!("SIMULATED VALUES AT {}", incident.clock.label_at(now)), &[]);
    for (gauge, _) in incident.gauges.iter() {
        page.text(StyleRole::Text, &run.describe_gauge(gauge, now));
    }
}

/// Lists the documented facts, each with a mark for whether the baseline reproduces it.
fn add_facts(incident: &'static Incident, page: &mut PageBuilder<'_>) {
    page.heading("DOCUMENTED FACTS", &["✓ the baseline agrees"]);
    let baseline = incident.actual_run();
    for fact in &incident.facts {
        let is_missed = baseline.missed_fact(&fact.test).is_some();
        let mark =
            if is_missed { (StyleRole::Failure, "✗") } else { (StyleRole::Contained, "✓") };
        let text = format!("{} ({})", fact.says, fact.attribution());
        page.hanging_paragraph(mark, 2, StyleRole::Text, &text);
    }
}

/// Builds a table of the incident's key metrics so far. If a what-if rerun is shown, the table
/// compares it with the simulation of the real incident. Otherwise it compares the simulated values
/// with the documented ones.
pub(super) fn metrics_table<'a>(view: &View<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    if view.incident.figures.is_empty() {
        return Vec::new();
    }
    let table = metrics_cells(view);
    let widest = |column: usize| {
        let cells = table.iter().map(|row| &row[column]);
        cells.map(|(_, text)| text.width()).max().unwrap_or(0)
    };
    let label_width = widest(0);
    let value_width = widest(1).max(VALUE_WIDTH_MIN);
    let columns = [0, label_width + 2, label_width + 2 + value_width + 2];

    let mut rows = Vec::new();
    for cells in table {
        let mut row = Row::new(theme);
        for ((style, text), column) in cells.into_iter().zip(columns) {
            let room = usize::from(width).saturating_sub(column);
            row.tab(column);
            row.add(style, clip(&text, room).into_owned());
        }
        rows.push(row);
    }
    rows
}

/// Returns the headings of the table of metrics, and then each figure's label and two values.
fn metrics_cells(view: &View<'_>) -> Vec<[StyledText; 3]> {
    let run = &view.measurements;
    let title = if run.is_over() { "SUMMARY" } else { "SO FAR" };
    let [left, right] =
        if view.is_what_if() { ["baseline", "what-if"] } else { ["simulated", "documented"] };
    let mut table = vec![[
        (StyleRole::Title, title.to_owned()),
        (StyleRole::Muted, left.to_owned()),
        (StyleRole::Muted, right.to_owned()),
    ]];

    for (name, figure) in view.incident.figures.iter() {
        let label = (StyleRole::Text, figure.label.clone());
        let value = run.statistic_text(&figure.is);
        if let Some(baseline) = &view.baseline {
            let in_baseline = baseline.run.statistic_text(&figure.is);
            table.push([label, (StyleRole::Text, in_baseline), (StyleRole::Accent, value)]);
        } else {
            let documented = view.incident.documented_value(name).unwrap_or_default();
            table.push([label, (StyleRole::Title, value), (StyleRole::Text, documented)]);
        }
    }
    table
}
