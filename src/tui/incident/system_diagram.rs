//! The system diagram of an incident: boxes for its components and the links between them, drawn in
//! one row in the order of the incident file.
//!
//! Widths come from the longest text that an element can ever show, so nothing moves during a run.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::style::Modifier;
use ratatui::text::Line;
use ratatui::widgets::{Block, Widget};
use unicode_width::UnicodeWidthStr;

use super::screen_layout::tone_style;
use super::user_faults::UserFault;
use crate::incidents::{Case, Element, IncidentRun, Tone};
use crate::tui::widgets::cells;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Height of one component in the diagram, in rows: its label, and a bordered box with three lines
/// of text.
const BOX_ROWS: u16 = 6;
/// Maximum number of columns by which a component or link in the diagram is widened to fill a wide
/// screen.
const STRETCH_MAX: u16 = 16;

pub(super) struct SystemDiagram<'a> {
    /// The places and links that are drawn.
    pub elements: Vec<&'a Element>,
    /// The labels to highlight, and their colour.
    pub focus: (&'a [String], StyleRole),
    user_faults: &'a [UserFault],
    /// Whether a talk's question is open, whose answer the status could give away.
    hides_status: bool,
    /// A part of the map does not say what its elements are for, which may involve the others.
    is_whole: bool,
    day: &'a IncidentRun,
    theme: &'a Theme,
    is_short: bool,
    /// The width of each component and link in the diagram. `None` if the screen is too narrow for
    /// boxes, in which case the diagram is drawn as a list.
    widths: Option<Vec<u16>>,
    below: Vec<Row<'a>>,
}

fn status_text(case: &Case, is_short: bool) -> &str {
    case.short.as_deref().filter(|_| is_short).unwrap_or(&case.says)
}

/// Returns the width that a component or link in the diagram needs for the longest text it can
/// show.
fn width(day: &IncidentRun, element: &Element, is_short: bool) -> u16 {
    let widest = |cases: &[Case]| {
        cases
            .iter()
            .map(|case| day.fill_widest(status_text(case, is_short)).width())
            .max()
            .unwrap_or(0)
    };
    let columns = match element {
        Element::Place { label, short, lines, .. } => {
            let label = short.as_ref().filter(|_| is_short).unwrap_or(label).width();
            lines.iter().map(|line| widest(line) + 2).max().unwrap_or(0).max(label)
        }
        Element::Link { label, status, .. } => label.width().max(widest(status)).max(1) + 1,
    };
    columns as u16
}

/// Picks the elements with these labels. A plain link joins places whose own link is left out.
fn chosen<'a>(map: &'a [Element], labels: &[String]) -> Vec<&'a Element> {
    if labels.is_empty() {
        return map.iter().collect();
    }
    let is_place = |it: &Element| matches!(it, Element::Place { .. });
    let (mut kept, plain) = (Vec::new(), map.iter().find(|it| it.label().is_empty()));
    for element in map.iter().filter(|it| labels.iter().any(|label| label == it.label())) {
        let needs_link = is_place(element) && kept.last().copied().is_some_and(is_place);
        kept.extend(plain.filter(|_| needs_link).into_iter().chain([element]));
    }
    kept
}

impl<'a> SystemDiagram<'a> {
    pub fn new(
        day: &'a IncidentRun,
        (user_faults, hides_status): (&'a [UserFault], bool),
        theme: &'a Theme,
        columns: u16,
    ) -> SystemDiagram<'a> {
        SystemDiagram::of(day, &[], (user_faults, hides_status), theme, columns)
    }

    /// Lays out only the places and links with these `labels`, or all if none is given.
    pub fn of(
        day: &'a IncidentRun,
        labels: &[String],
        (user_faults, hides_status): (&'a [UserFault], bool),
        theme: &'a Theme,
        columns: u16,
    ) -> SystemDiagram<'a> {
        let elements = chosen(&day.incident.map, labels);
        let lay_out = |is_short| {
            let widths = elements.iter().map(|element| width(day, element, is_short));
            let spare = columns.checked_sub(widths.clone().fold(0, u16::saturating_add))?;
            let count = elements.len() as u16;
            let share = |index| (spare / count + u16::from(index < spare % count)).min(STRETCH_MAX);
            Some(widths.zip(0..).map(|(width, index)| width + share(index)).collect())
        };
        // The long texts are used only if they leave a blank beside each.
        let padded = elements
            .iter()
            .map(|element| width(day, element, false) + 2)
            .fold(0, u16::saturating_add);
        let long = lay_out(false).filter(|_| padded <= columns);
        let (is_short, widths) = (long.is_none(), long.or_else(|| lay_out(true)));
        let mut map = SystemDiagram {
            elements,
            focus: (&[], StyleRole::Accent),
            user_faults,
            hides_status,
            is_whole: labels.is_empty(),
            day,
            theme,
            is_short,
            widths,
            below: Vec::new(),
        };
        let below = day.incident.below_map.iter().filter(|_| !hides_status);
        map.below =
            below.flat_map(|(label, items)| map.status_strip(label, items, columns)).collect();
        let mut active = user_faults.iter().filter(|fault| !fault.is_healed);
        if let Some(newest) = active.next_back() {
            let others = Some(active.count()).filter(|count| *count > 0);
            let others = others.map(|count| format!(", and {count} more")).unwrap_or_default();
            let row = Row::new(theme).say(StyleRole::Active, "▲ YOUR FAULT   ");
            map.below.push(row.say(StyleRole::Text, format!("{}{others}", newest.effect)));
        }
        map
    }

    fn status_row(&self, cases: &[Case], is_short: bool) -> Row<'a> {
        let row = Row::new(self.theme);
        let Some(case) = self.day.case(cases).filter(|_| !self.hides_status) else {
            return row;
        };
        row.say(tone_style(case.tone), self.day.fill_template(status_text(case, is_short)))
    }

    /// Lays out `label` and the status texts in `items` for display below the system diagram. They
    /// share one row if they fit, and otherwise get a row each.
    fn status_strip(&self, label: &str, items: &[Vec<Case>], columns: u16) -> Vec<Row<'a>> {
        // A strip that has nothing to report yet keeps its row, but stays blank.
        let is_calm =
            |item: &Vec<Case>| self.day.case(item).is_none_or(|it| it.tone == Tone::Quiet);
        if items.iter().all(is_calm) && items.iter().flatten().any(|it| it.tone != Tone::Quiet) {
            return vec![Row::new(self.theme)];
        }
        let one_row = |is_short| {
            let mut row = Row::new(self.theme).say(StyleRole::Title, label.to_owned());
            for item in items {
                row.add(StyleRole::Text, "   ");
                row.join(self.status_row(item, is_short));
            }
            row
        };
        let fits = |row: &Row<'_>| row.width() <= usize::from(columns);
        if let Some(row) = [false, true].map(one_row).into_iter().find(fits) {
            return vec![row];
        }
        let rows = items.iter().enumerate().map(|(index, item)| {
            let lead = if index == 0 { label.to_owned() } else { " ".repeat(label.width()) };
            let mut row = Row::new(self.theme).say(StyleRole::Title, lead + " ");
            row.join(self.status_row(item, true));
            row
        });
        rows.collect()
    }

    /// Returns the number of rows above the status strips.
    pub fn top_height(&self) -> u16 {
        self.height() - self.below.len() as u16
    }

    /// Removes the rows below the boxes, unless one of them shows a text of `wanted`.
    pub fn keep_below_for(&mut self, wanted: &[&str]) {
        if !self.below.iter().any(|row| wanted.iter().any(|it| row.contains(it))) {
            self.below.clear();
        }
    }

    /// Returns the offset of the middle of an element, unless it is left out or the diagram is a list.
    pub fn middle_of(&self, label: &str) -> Option<u16> {
        let index = self.elements.iter().position(|it| it.label() == label)?;
        let widths = self.widths.as_ref()?;
        Some(widths[..index].iter().sum::<u16>() + widths[index] / 2)
    }

    pub fn height(&self) -> u16 {
        let top = if self.widths.is_some() { BOX_ROWS } else { self.list().len() as u16 };
        top + self.below.len() as u16
    }

    pub fn draw(&self, area: Rect, buf: &mut Buffer) {
        if area.height < self.height() {
            return;
        }
        let (top, below) = split_top(area, area.height - self.below.len() as u16);
        let top = split_top(top, self.top_height()).0;

        draw_rows(&self.below, below, buf);
        let Some(widths) = &self.widths else {
            draw_rows(&self.list(), top, buf);
            return;
        };
        let mut x = top.x;
        for (element, width) in self.elements.iter().zip(widths) {
            let (label, body) = split_top(Rect { x, width: *width, ..top }, 1);
            x += width;
            match element {
                Element::Place { label: long, short, does, lines, services, .. } => {
                    let text = short.as_ref().filter(|_| long.width() > usize::from(*width));
                    self.draw_label(element, text.unwrap_or(long), label, buf);
                    let does = Line::styled(
                        self.purpose(does, width - 2),
                        self.theme.ink(StyleRole::Muted),
                    );
                    self.draw_component(
                        lines,
                        self.border(services).title_bottom(does.centered()),
                        body,
                        buf,
                    );
                }
                Element::Link { .. } => self.draw_link(element, body, buf),
            }
        }
    }

    fn draw_centred(&self, row: &Row<'_>, area: Rect, buf: &mut Buffer) {
        let left = area.width.saturating_sub(row.width() as u16) / 2;
        cells::paint(buf, area, self.theme.ink(StyleRole::Text));
        row.draw(Rect { x: area.x + left, width: area.width - left, ..area }, buf);
    }

    fn draw_label(&self, element: &Element, text: &str, area: Rect, buf: &mut Buffer) {
        let is_focus = self.focus.0.iter().any(|it| it == element.label());
        let ink = if is_focus { self.focus.1 } else { StyleRole::Title };
        self.draw_centred(&Row::new(self.theme).say(ink, text.to_owned()), area, buf);
        if is_focus {
            let width = (text.width() as u16).min(area.width);
            buf.set_style(
                Rect { x: area.x + (area.width - width) / 2, width, ..area },
                Modifier::REVERSED,
            );
        }
    }

    /// Returns what an element is for, if that fits, with a blank on each side if those do too.
    fn purpose(&self, text: &str, width: u16) -> String {
        let text = self.theme.tell(text);
        let fits = |it: &String| self.is_whole && !text.is_empty() && it.width() <= width.into();
        [format!(" {text} "), text.to_string()].into_iter().find(fits).unwrap_or_default()
    }

    /// Returns a box's border, with a mark if a user's fault targets its services.
    fn border(&self, services: &[String]) -> Block<'a> {
        let active = self.user_faults.iter().filter(|fault| !fault.is_healed);
        let is_targeted = active.flat_map(|fault| &fault.services).any(|it| services.contains(it));
        Block::bordered().title(Line::styled(
            if is_targeted { "▲" } else { "" },
            self.theme.ink(StyleRole::Active),
        ))
    }

    fn draw_component(&self, lines: &[Vec<Case>], block: Block<'_>, area: Rect, buf: &mut Buffer) {
        if self.hides_status {
            Block::bordered().border_style(self.theme.ink(StyleRole::Border)).render(area, buf);
            let unknown = Row::new(self.theme).say(StyleRole::Muted, "?");
            return self.draw_centred(&unknown, area.inner(Margin::new(1, 2)), buf);
        }
        let worst = lines.iter().filter_map(|line| self.day.case(line)).map(|case| case.tone).max();
        let border = worst.filter(|tone| *tone > Tone::Good).map_or(StyleRole::Border, tone_style);
        block.border_style(self.theme.ink(border)).render(area, buf);
        let rows: Vec<Row<'_>> =
            lines.iter().map(|line| self.status_row(line, self.is_short)).collect();
        let cases = lines.iter().flatten();
        let widest =
            cases.map(|case| self.day.fill_widest(status_text(case, self.is_short)).width());
        let is_padded = widest.max().unwrap_or(0) + 3 <= usize::from(area.width);
        let inner = area.inner(Margin::new(1, 1));
        let pad = u16::from(is_padded);
        draw_rows(&rows, Rect { x: inner.x + pad, width: inner.width - pad, ..inner }, buf);
    }

    fn draw_link(&self, element: &Element, area: Rect, buf: &mut Buffer) {
        let Element::Link { label, does, broken, two_way, status } = element else { return };
        let row = |offset: u16| Rect { y: area.y + offset, height: 1, ..area };
        let is_broken = broken.as_ref().is_some_and(|broken| self.day.holds_now(broken));
        let line = "─".repeat(usize::from(area.width) - 1);
        // A broken link can be the fault or the error, as its status says.
        let tone = self.day.case(status).map(|it| it.tone).filter(|it| *it > Tone::Good);
        let ink = tone.map_or(StyleRole::Failure, tone_style);
        let (style, line) = if is_broken {
            (ink, "╌".repeat(usize::from(area.width)))
        } else if two_way.as_ref().is_some_and(|when| self.day.holds_now(when)) {
            (StyleRole::Text, line.replacen('─', "◄", 1) + "►")
        } else {
            (StyleRole::Text, line + "►")
        };
        Row::new(self.theme).say(style, line).draw(row(2), buf);
        if is_broken {
            let mark = if area.width >= 7 { " ╳╳╳ " } else { "╳" };
            let width = mark.width() as u16;
            let place = Rect { x: area.x + (area.width - width) / 2, width, ..row(2) };
            Row::new(self.theme).say(ink, mark).draw(place, buf);
            buf.set_style(place, Modifier::REVERSED | Modifier::BOLD);
        }
        let does = self.purpose(does, area.width);
        self.draw_label(element, label, row(u16::from(does.is_empty())), buf);
        if !does.is_empty() {
            self.draw_centred(&Row::new(self.theme).say(StyleRole::Muted, does), row(1), buf);
        }
        self.draw_centred(&self.status_row(status, self.is_short), row(3), buf);
    }

    /// Lists the diagram's components and links from top to bottom, for a screen too narrow to draw
    /// them as boxes.
    fn list(&self) -> Vec<Row<'a>> {
        let row = |element: &Element| {
            let (label, lines) = match element {
                Element::Place { label, short, lines, .. } => {
                    (short.as_ref().unwrap_or(label).clone(), &lines[..lines.len().min(2)])
                }
                Element::Link { label, .. } if label.is_empty() => return None,
                Element::Link { label, broken, status, .. } => {
                    let is_broken = broken.as_ref().is_some_and(|when| self.day.holds_now(when));
                    let mark = if is_broken { '╳' } else { '│' };
                    (format!("{mark} {label}"), std::slice::from_ref(status))
                }
            };
            let mut row = Row::new(self.theme).say(StyleRole::Title, label);
            for line in lines {
                row.add(StyleRole::Text, "  ");
                row.join(self.status_row(line, true));
            }
            Some(row)
        };
        self.elements.iter().copied().filter_map(row).collect()
    }
}
