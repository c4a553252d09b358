//! The system diagram of an incident: boxes for its components and the links between them, drawn in
//! one row in the order of the incident file.
//!
//! Widths come from the longest text that an element can ever show, so nothing moves during a run.
//!
//! ```text
//!   LABEL                 LABEL
//! ┌────────┐   label    ┌────────┐
//! │ status │  purpose   │ status │
//! │ status │───────────►│ status │
//! │ status │   status   │ status │
//! └purpose─┘            └purpose─┘
//! LABEL   status   status            a status strip
//! ```
//!
//! The file calls the diagram its `map`, a box a `Place`, and an element's purpose `does`. A status
//! is a list of `Case`s, of which the first whose condition holds is shown. Its `Tone` is its
//! severity.

use faultlab_lab::incidents::{Case, Element, IncidentRun, Tone};
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Modifier;
use ratatui::text::Line;
use ratatui::widgets::{Block, Widget};
use unicode_width::UnicodeWidthStr;

use super::screen_layout::{View, tone_style};
use super::user_faults::UserFault;
use crate::tui::widgets::cells;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Height of one component in the diagram, in rows: its label, and a bordered box with three lines
/// of text.
const BOX_ROWS: u16 = 6;
/// Maximum number of columns by which a component or link in the diagram is widened to fill a wide
/// screen.
const STRETCH_MAX: u16 = 16;

/// The labels of the map to highlight, and their colour.
#[derive(Clone, Copy)]
pub(in crate::tui) struct Highlight<'a> {
    pub labels: &'a [String],
    pub style: StyleRole,
}

impl Highlight<'_> {
    pub(crate) const NONE: Self = Highlight { labels: &[], style: StyleRole::Accent };
}

/// Which of its two texts a label or a status shows.
#[derive(Clone, Copy)]
enum Wording {
    Long,
    Short,
}

impl Wording {
    fn choose<'t>(self, long: &'t str, short: Option<&'t str>) -> &'t str {
        match self {
            Wording::Long => long,
            Wording::Short => short.unwrap_or(long),
        }
    }

    fn of_case(self, case: &Case) -> &str {
        self.choose(&case.says, case.short.as_deref())
    }
}

pub(super) struct SystemDiagram<'a> {
    /// The places and links that are drawn.
    pub elements: Vec<&'a Element>,
    pub highlight: Highlight<'a>,
    user_faults: &'a [UserFault],
    /// Whether a talk's question is open, whose answer the status could give away.
    hides_status: bool,
    /// False if only a part of the map is drawn, because a purpose may mention the elements left
    /// out.
    shows_purposes: bool,
    run: &'a IncidentRun,
    theme: &'a Theme,
    wording: Wording,
    /// The width of each component and link in the diagram. `None` if the screen is too narrow for
    /// boxes, in which case the diagram is drawn as a list.
    widths: Option<Vec<u16>>,
    /// The rows beneath the boxes.
    below: Vec<Row<'a>>,
}

/// Returns the width of the longest text that a status can show.
fn status_width(run: &IncidentRun, cases: &[Case], wording: Wording) -> usize {
    cases.iter().map(|case| run.fill_widest(wording.of_case(case)).width()).max().unwrap_or(0)
}

/// Returns the width that a component or link in the diagram needs for the longest text it can
/// show.
fn element_width(run: &IncidentRun, element: &Element, wording: Wording) -> u16 {
    let columns = match element {
        Element::Place { label, short, lines, .. } => {
            let label_width = wording.choose(label, short.as_deref()).width();
            // The border takes one column on each side.
            let box_width = lines.iter().map(|line| status_width(run, line, wording) + 2).max();
            box_width.unwrap_or(0).max(label_width)
        }
        Element::Link { label, status, .. } => {
            // A link is one column wider than its texts, and at least an arrow's shaft and head.
            label.width().max(status_width(run, status, wording)).max(1) + 1
        }
    };
    columns as u16
}

/// Shares the spare columns out among the elements. Returns `None` if they do not fit.
fn stretch(mut widths: Vec<u16>, columns: u16) -> Option<Vec<u16>> {
    let needed = widths.iter().copied().fold(0, u16::saturating_add);
    let spare = columns.checked_sub(needed)?;
    let count = widths.len() as u16;
    for (index, width) in (0..).zip(&mut widths) {
        let share = spare / count + u16::from(index < spare % count);
        *width += share.min(STRETCH_MAX);
    }
    Some(widths)
}

/// Picks the elements with these labels, or all if there are none. If that leaves two boxes side by
/// side, joins them with one of the map's unlabelled links.
fn select_elements<'a>(map: &'a [Element], labels: &[String]) -> Vec<&'a Element> {
    if labels.is_empty() {
        return map.iter().collect();
    }
    let plain_link = map.iter().find(|element| element.label().is_empty());
    let mut selected: Vec<&Element> = Vec::new();
    for element in map.iter().filter(|element| labels.iter().any(|label| label == element.label()))
    {
        let follows_place = selected.last().is_some_and(|previous| previous.is_place());
        if element.is_place()
            && follows_place
            && let Some(link) = plain_link
        {
            selected.push(link);
        }
        selected.push(element);
    }
    selected
}

impl<'a> SystemDiagram<'a> {
    /// Lays out the whole map, with the faults that the user has injected.
    pub(crate) fn of_view(view: &'a View<'_>, theme: &'a Theme, columns: u16) -> SystemDiagram<'a> {
        let mut diagram = SystemDiagram {
            user_faults: &view.user_faults,
            hides_status: view.hides_status,
            ..SystemDiagram::boxes_only(&view.measurements, &[], theme, columns)
        };
        if !view.hides_status {
            diagram.below = diagram.status_strips(columns);
        }
        if let Some(row) = diagram.user_fault_row() {
            diagram.below.push(row);
        }
        diagram
    }

    /// Lays out only the places and links with these `labels`, or all if none is given.
    pub(crate) fn of_labels(
        run: &'a IncidentRun,
        labels: &[String],
        theme: &'a Theme,
        columns: u16,
    ) -> SystemDiagram<'a> {
        let mut diagram = SystemDiagram::boxes_only(run, labels, theme, columns);
        diagram.below = diagram.status_strips(columns);
        diagram
    }

    fn boxes_only(
        run: &'a IncidentRun,
        labels: &[String],
        theme: &'a Theme,
        columns: u16,
    ) -> SystemDiagram<'a> {
        let elements = select_elements(&run.incident.map, labels);
        let widths_for = |wording| -> Vec<u16> {
            elements.iter().map(|element| element_width(run, element, wording)).collect()
        };

        // The long texts are used only if they leave a blank beside each.
        let long_widths = widths_for(Wording::Long);
        let padded_width = long_widths.iter().map(|width| width + 2).fold(0, u16::saturating_add);
        let (wording, widths) = if padded_width <= columns {
            (Wording::Long, long_widths)
        } else {
            (Wording::Short, widths_for(Wording::Short))
        };

        SystemDiagram {
            elements,
            highlight: Highlight::NONE,
            user_faults: &[],
            hides_status: false,
            shows_purposes: labels.is_empty(),
            run,
            theme,
            wording,
            widths: stretch(widths, columns),
            below: Vec::new(),
        }
    }

    fn active_user_faults(&self) -> impl Iterator<Item = &UserFault> {
        self.user_faults.iter().filter(|fault| !fault.is_healed)
    }

    /// Describes the user's newest active fault, and counts the others.
    fn user_fault_row(&self) -> Option<Row<'a>> {
        let newest = self.active_user_faults().last()?;
        let text = match self.active_user_faults().count() - 1 {
            0 => newest.effect.clone(),
            others => format!("{}, and {others} more", newest.effect),
        };
        let label = Row::new(self.theme).say(StyleRole::Active, "▲ YOUR FAULT   ");
        Some(label.say(StyleRole::Text, text))
    }

    fn status_row(&self, cases: &[Case], wording: Wording) -> Row<'a> {
        let mut row = Row::new(self.theme);
        if !self.hides_status
            && let Some(case) = self.run.case(cases)
        {
            row.add(tone_style(case.tone), self.run.fill_template(wording.of_case(case)));
        }
        row
    }

    fn status_strips(&self, columns: u16) -> Vec<Row<'a>> {
        let strips = self.run.incident.below_map.iter();
        strips.flat_map(|(label, items)| self.status_strip(label, items, columns)).collect()
    }

    /// Lays out `label` and the status texts in `items` for display below the system diagram. They
    /// share one row if they fit, and otherwise get a row each.
    fn status_strip(&self, label: &str, items: &[Vec<Case>], columns: u16) -> Vec<Row<'a>> {
        // A strip with nothing to report stays blank, but keeps its row. A strip whose every text
        // is quiet would then never appear, so it is always shown.
        let is_quiet_now = items
            .iter()
            .all(|item| self.run.case(item).is_none_or(|case| case.tone == Tone::Quiet));
        let is_always_quiet = items.iter().flatten().all(|case| case.tone == Tone::Quiet);
        if is_quiet_now && !is_always_quiet {
            return vec![Row::new(self.theme)];
        }

        for wording in [Wording::Long, Wording::Short] {
            let mut row = Row::new(self.theme).say(StyleRole::Title, label.to_owned());
            for item in items {
                row.add(StyleRole::Text, "   ");
                row.join(self.status_row(item, wording));
            }
            if row.width() <= usize::from(columns) {
                return vec![row];
            }
        }

        let mut rows = Vec::new();
        for (index, item) in items.iter().enumerate() {
            let lead = if index == 0 { label.to_owned() } else { " ".repeat(label.width()) };
            let mut row = Row::new(self.theme).say(StyleRole::Title, lead + " ");
            row.join(self.status_row(item, Wording::Short));
            rows.push(row);
        }
        rows
    }

    /// Returns the number of rows above the status strips.
    pub(crate) fn top_height(&self) -> u16 {
        if self.widths.is_some() { BOX_ROWS } else { self.list().len() as u16 }
    }

    /// Removes the rows below the boxes, unless one of them shows a text of `wanted`.
    pub(crate) fn keep_strips_mentioning(&mut self, wanted: &[&str]) {
        let is_wanted = self.below.iter().any(|row| wanted.iter().any(|text| row.contains(text)));
        if !is_wanted {
            self.below.clear();
        }
    }

    /// Returns the offset of the middle of an element, unless it is left out or the diagram is a
    /// list.
    pub(crate) fn middle_of(&self, label: &str) -> Option<u16> {
        let index = self.elements.iter().position(|element| element.label() == label)?;
        let widths = self.widths.as_ref()?;
        Some(widths[..index].iter().sum::<u16>() + widths[index] / 2)
    }

    pub(crate) fn height(&self) -> u16 {
        self.top_height() + self.below.len() as u16
    }

    pub(crate) fn draw(&self, area: Rect, buf: &mut Buffer) {
        if area.height < self.height() {
            return;
        }
        let (_, bottom) = split_bottom(area, self.below.len() as u16);
        draw_rows(&self.below, bottom, buf);

        let (top, _) = split_top(area, self.top_height());
        let Some(widths) = &self.widths else {
            draw_rows(&self.list(), top, buf);
            return;
        };
        let mut x = top.x;
        for (element, &width) in self.elements.iter().zip(widths) {
            self.draw_element(element, Rect { x, width, ..top }, buf);
            x += width;
        }
    }

    fn draw_element(&self, element: &Element, area: Rect, buf: &mut Buffer) {
        let (label_area, body) = split_top(area, 1);
        match element {
            Element::Place { label, short, does, lines, services, .. } => {
                let label_fits = label.width() <= usize::from(area.width);
                let text = if label_fits { label } else { short.as_ref().unwrap_or(label) };
                self.draw_label(element, text, label_area, buf);

                let purpose = self.purpose(does, area.width - 2);
                let purpose = Line::styled(purpose, self.theme.style(StyleRole::Muted)).centered();
                self.draw_box(lines, self.border(services).title_bottom(purpose), body, buf);
            }
            Element::Link { .. } => self.draw_link(element, body, buf),
        }
    }

    fn draw_centred(&self, row: &Row<'_>, area: Rect, buf: &mut Buffer) {
        let left = area.width.saturating_sub(row.width() as u16) / 2;
        cells::paint(buf, area, self.theme.style(StyleRole::Text));
        row.draw(Rect { x: area.x + left, width: area.width - left, ..area }, buf);
    }

    fn draw_label(&self, element: &Element, text: &str, area: Rect, buf: &mut Buffer) {
        let is_highlighted = self.highlight.labels.iter().any(|label| label == element.label());
        let style = if is_highlighted { self.highlight.style } else { StyleRole::Title };
        self.draw_centred(&Row::new(self.theme).say(style, text.to_owned()), area, buf);
        if is_highlighted {
            let width = (text.width() as u16).min(area.width);
            buf.set_style(middle_columns(area, width), Modifier::REVERSED);
        }
    }

    /// Returns what an element is for, if that fits, with a blank on each side if those do too.
    fn purpose(&self, text: &str, width: u16) -> String {
        let text = self.theme.substitute_names(text);
        if !self.shows_purposes || text.is_empty() {
            return String::new();
        }
        let wordings = [format!(" {text} "), text.to_string()];
        wordings.into_iter().find(|wording| wording.width() <= width.into()).unwrap_or_default()
    }

    /// Returns a box's border, with a mark if a user's fault targets its services.
    fn border(&self, services: &[String]) -> Block<'a> {
        let is_targeted = self
            .active_user_faults()
            .flat_map(|fault| &fault.services)
            .any(|target| services.contains(target));
        let mark = if is_targeted { "▲" } else { "" };
        Block::bordered().title(Line::styled(mark, self.theme.style(StyleRole::Active)))
    }

    fn draw_box(&self, lines: &[Vec<Case>], border: Block<'_>, area: Rect, buf: &mut Buffer) {
        if self.hides_status {
            Block::bordered().border_style(self.theme.style(StyleRole::Border)).render(area, buf);
            let unknown = Row::new(self.theme).say(StyleRole::Muted, "?");
            self.draw_centred(&unknown, area.inner(Margin::new(1, 2)), buf);
            return;
        }

        let tones = lines.iter().filter_map(|line| self.run.case(line)).map(|case| case.tone);
        let border_style = match tones.max() {
            Some(worst) if worst > Tone::Good => tone_style(worst),
            _ => StyleRole::Border,
        };
        border.border_style(self.theme.style(border_style)).render(area, buf);

        // Indent the lines by one column if the longest still fits with the indent and both
        // borders.
        let widest = lines.iter().map(|line| status_width(self.run, line, self.wording)).max();
        let indent = u16::from(widest.unwrap_or(0) + 3 <= usize::from(area.width));
        let inner = area.inner(Margin::new(1, 1));
        let rows: Vec<Row<'_>> =
            lines.iter().map(|line| self.status_row(line, self.wording)).collect();
        draw_rows(&rows, Rect { x: inner.x + indent, width: inner.width - indent, ..inner }, buf);
    }

    /// Draws a link's label, purpose, arrow and status, each on one row.
    fn draw_link(&self, element: &Element, area: Rect, buf: &mut Buffer) {
        let Element::Link { label, does, broken, two_way, status } = element else { return };
        let row = |offset: u16| Rect { y: area.y + offset, height: 1, ..area };

        if broken.as_ref().is_some_and(|when| self.run.holds_now(when)) {
            self.draw_broken_line(status, row(2), buf);
        } else {
            let mut arrow = "─".repeat(usize::from(area.width) - 1) + "►";
            if two_way.as_ref().is_some_and(|when| self.run.holds_now(when)) {
                arrow = arrow.replacen('─', "◄", 1);
            }
            Row::new(self.theme).say(StyleRole::Text, arrow).draw(row(2), buf);
        }

        let purpose = self.purpose(does, area.width);
        if purpose.is_empty() {
            self.draw_label(element, label, row(1), buf);
        } else {
            self.draw_label(element, label, row(0), buf);
            self.draw_centred(&Row::new(self.theme).say(StyleRole::Muted, purpose), row(1), buf);
        }
        self.draw_centred(&self.status_row(status, self.wording), row(3), buf);
    }

    fn draw_broken_line(&self, status: &[Case], area: Rect, buf: &mut Buffer) {
        // Use the colour of the link's status if that reports a problem, and otherwise the failure
        // colour.
        let style = match self.run.case(status) {
            Some(case) if case.tone > Tone::Good => tone_style(case.tone),
            _ => StyleRole::Failure,
        };
        Row::new(self.theme).say(style, "╌".repeat(usize::from(area.width))).draw(area, buf);

        let mark = if area.width >= 7 { " ╳╳╳ " } else { "╳" };
        let mark_area = middle_columns(area, mark.width() as u16);
        Row::new(self.theme).say(style, mark).draw(mark_area, buf);
        buf.set_style(mark_area, Modifier::REVERSED | Modifier::BOLD);
    }

    /// Lists the diagram's components and links from top to bottom, for a screen too narrow to draw
    /// them as boxes.
    fn list(&self) -> Vec<Row<'a>> {
        let mut rows = Vec::new();
        for element in &self.elements {
            match element {
                Element::Place { label, short, lines, .. } => {
                    let label = short.as_ref().unwrap_or(label).clone();
                    rows.push(self.list_row(label, &lines[..lines.len().min(2)]));
                }
                Element::Link { label, .. } if label.is_empty() => {}
                Element::Link { label, broken, status, .. } => {
                    let is_broken = broken.as_ref().is_some_and(|when| self.run.holds_now(when));
                    let mark = if is_broken { '╳' } else { '│' };
                    rows.push(
                        self.list_row(format!("{mark} {label}"), std::slice::from_ref(status)),
                    );
                }
            }
        }
        rows
    }

    fn list_row(&self, label: String, statuses: &[Vec<Case>]) -> Row<'a> {
        let mut row = Row::new(self.theme).say(StyleRole::Title, label);
        for status in statuses {
            row.add(StyleRole::Text, "  ");
            row.join(self.status_row(status, Wording::Short));
        }
        row
    }
}

/// Returns the `width` columns in the middle of an area.
const fn middle_columns(area: Rect, width: u16) -> Rect {
    Rect { x: area.x + (area.width - width) / 2, width, ..area }
}
