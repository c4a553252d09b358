//! The top of the incident view: title, clock, headline and status indicators.
//!
//! The *headline* is the system's overall status, and an *indicator* is the status of one aspect of
//! it. Beneath the header row, the banner takes the first of these layouts that fits:
//!
//! ```text
//! 1. HEADLINE   indicator   CLOCK     headline and clock in block letters
//!               indicator
//!
//! 2. HEADLINE               CLOCK     the same, with the indicators beneath
//!    indicator   indicator
//!
//! 3. HEADLINE   indicator   indicator     plain text
//! ```
//!
//! A *what-if* is a run with changes. Its indicators are listed beside those of the *baseline*, the
//! unchanged run, so it never uses layout 1.

use faultlab_lab::incidents::{Incident, IncidentRun, Indicator};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::screen_layout::{Baseline, View, skip_rows, tone_style};
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::{self, Row, clip, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The gap between the banner's headline, status indicators and clock, in columns.
const GAP: u16 = 3;
/// The largest block letters are used only if this many rows are spare.
const ROWS_FOR_HUGE_LETTERS: u16 = 24;

/// Draws the top row: the title and a note on the left, and the speed and the time on the right.
/// The `headline` of a page without a banner goes before the speed.
pub(super) fn draw_header(
    view: &View<'_>,
    headline: Option<Row<'_>>,
    speed: &str,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let incident = view.incident;
    let clock = format!("{} UTC", incident.clock.label_at(view.measurements.current_sample()));
    let mut right = headline.unwrap_or_else(|| Row::new(theme));
    let room = usize::from(area.width).saturating_sub(right.width() + clock.width() + 2);

    // Reserve room for the shortest note. If the row is too narrow, drop the speed first, and then
    // clip the title.
    let title_room = room.saturating_sub("  simulated  ".len());
    let title = clip(&incident.title, title_room).into_owned();
    let mut left = Row::new(theme).say(StyleRole::Title, title);
    let speed = if left.width() + speed.width() <= title_room { speed } else { "" };
    let notes = ["all values are simulated", "simulated values", "simulated"];
    // The note is preceded by two blanks, and the speed is followed by two.
    let fits = |note: &&str| left.width() + note.width() + speed.width() + 4 <= room;
    if let Some(note) = notes.into_iter().find(fits) {
        left.add(StyleRole::Muted, format!("  {note}"));
    }
    left.draw(Rect { width: room as u16, ..area }, buf);

    right.add(StyleRole::Accent, format!("{speed}  "));
    right.add(StyleRole::Title, clock);
    right.draw_right(area, 0, buf);
}

fn current_headline(view: &View<'_>) -> (StyleRole, String) {
    let run = &view.measurements;
    let case = run.case(&view.incident.headlines).expect("there is a default headline");
    (tone_style(case.tone), run.fill_template(&case.says).to_uppercase())
}

/// Lays out the headline in plain text, with a gap after it.
pub(super) fn plain_headline<'a>(view: &View<'_>, theme: &'a Theme) -> Row<'a> {
    let (style, text) = current_headline(view);
    Row::new(theme).say(style, format!("{text}   "))
}

/// The banner of an incident: its current headline, the clock and the status indicators. The
/// headline and clock use block letters if there is room.
pub(super) struct Banner<'a> {
    /// The headline as rows of block letters. Empty if block letters are not used.
    headline: Vec<Row<'a>>,
    /// The clock, likewise.
    clock: Vec<Row<'a>>,
    indicators: Vec<Row<'a>>,
    /// The column at which the status indicators start, if they fit between the headline and the
    /// clock.
    indicator_column: Option<u16>,
}

impl<'a> Banner<'a> {
    /// Lays out the banner. `spare_rows` is the number of rows that block letters may take.
    pub(crate) fn new(
        view: &View<'_>,
        theme: &'a Theme,
        width: u16,
        spare_rows: u16,
    ) -> Banner<'a> {
        // The status could give away the answer to a talk's question, so only name the what-if.
        if view.hides_status {
            let mut rows = Vec::new();
            if let Some(baseline) = &view.baseline {
                rows.push(Row::new(theme).say(StyleRole::Accent, baseline.what_if_label()));
            }
            return Banner::without_block_letters(rows);
        }

        let run = &view.measurements;
        let (style, text) = current_headline(view);
        let font_has_text =
            !theme.ascii && text.chars().all(|c| c.is_ascii_alphanumeric() || " -".contains(c));
        let size = if font_has_text { largest_size(run, width, spare_rows) } else { None };
        let Some(size) = size else {
            let headline = plain_headline(view, theme);
            return Banner::without_block_letters(indicator_rows(view, theme, &headline, width));
        };

        let time = view.incident.clock.time(run.current_sample()).of_day().to_string();
        let headline = styled_rows(big_text::big(&text.replace('-', " "), size), style, theme);
        let clock = styled_rows(big_clock(&time, size), StyleRole::Muted, theme);

        let indicators_width = (label_width(view.incident) + state_columns(view)) as u16;
        if !view.is_what_if() && letters_width(run, size) + indicators_width + GAP <= width {
            let indicators = stacked_indicators(view, theme);
            let indicator_column = Some(headline_width(run, size) + GAP);
            return Banner { headline, clock, indicators, indicator_column };
        }
        let indicators = indicator_rows(view, theme, &Row::new(theme), width);
        Banner { headline, clock, indicators, indicator_column: None }
    }

    const fn without_block_letters(indicators: Vec<Row<'a>>) -> Banner<'a> {
        Banner { headline: Vec::new(), clock: Vec::new(), indicators, indicator_column: None }
    }

    /// Leaves out the indicators. A plain-text headline is part of their first row, so that row
    /// stays.
    pub(crate) fn without_indicators(mut self, view: &View<'_>) -> Banner<'a> {
        let first_row_has_headline = self.headline.is_empty() && !view.is_what_if();
        if first_row_has_headline {
            self.indicators.truncate(1);
        } else {
            self.indicators.clear();
        }
        self
    }

    pub(crate) fn height(&self) -> u16 {
        let below = if self.indicator_column.is_some() { 0 } else { self.indicators.len() };
        (self.headline.len() + below) as u16
    }

    pub(crate) fn draw(&self, area: Rect, buf: &mut Buffer) {
        let (top, below) = split_top(area, self.headline.len() as u16);
        draw_rows(&self.headline, top, buf);
        for (row, row_area) in self.clock.iter().zip(styled_row::rows(top)) {
            row.draw_right(row_area, 0, buf);
        }

        let indicator_area = match self.indicator_column {
            Some(column) => {
                let free_rows = top.height.saturating_sub(self.indicators.len() as u16);
                let centred = skip_rows(top, free_rows.div_ceil(2));
                Rect { x: top.x + column, width: top.width - column, ..centred }
            }
            None => below,
        };
        draw_rows(&self.indicators, indicator_area, buf);
    }
}

/// Chooses the largest block letters in which the headline and the clock fit.
fn largest_size(run: &IncidentRun, width: u16, spare_rows: u16) -> Option<Size> {
    [Size::Huge, Size::Tall, Size::Small]
        .into_iter()
        .filter(|&size| size != Size::Huge || spare_rows >= ROWS_FOR_HUGE_LETTERS)
        .find(|&size| size.rows() <= spare_rows && letters_width(run, size) <= width)
}

/// Returns the width of the headline and the clock in block letters, with the gap between them.
fn letters_width(run: &IncidentRun, size: Size) -> u16 {
    // Measure `hh:mm:ss` or `hh:mm` with a digit in place of each colon, which the font lacks.
    let digits = if run.incident.clock.has_seconds() { "00000000" } else { "00000" };
    headline_width(run, size) + big_text::width(digits, size) + GAP
}

/// Returns the width of the widest headline, so that nothing moves when the headline changes.
fn headline_width(run: &IncidentRun, size: Size) -> u16 {
    let texts =
        run.incident.headlines.iter().map(|case| run.fill_widest(&case.says).to_uppercase());
    texts.map(|text| big_text::width(&text, size)).max().unwrap_or(0)
}

fn styled_rows(lines: Vec<String>, style: StyleRole, theme: &Theme) -> Vec<Row<'_>> {
    lines.into_iter().map(|line| Row::new(theme).say(style, line)).collect()
}

/// Returns the width of the longest label of an indicator.
fn label_width(incident: &Incident) -> usize {
    incident.indicators.iter().map(|indicator| indicator.label.width()).max().unwrap_or(0)
}

/// Width reserved for an indicator's status and the time it began, such as `PARTLY since 21:20`,
/// with the gap before it.
fn state_columns(view: &View<'_>) -> usize {
    "PARTLY since ".len() + view.incident.time_width() + 2
}

/// Renders a time such as `15:39` in block letters. The font has no colon, so this function
/// supplies one.
fn big_clock(time: &str, size: Size) -> Vec<String> {
    let colon: &[&str] = match size {
        Size::Small => &["  ", "▀ ", "▀ "],
        Size::Tall => &["   ", "▄▄ ", "▄▄ ", "   "],
        Size::Huge => &["    ", "    ", "    ", "██  ", "    ", "██  ", "    ", "    "],
    };
    let fields: Vec<Vec<String>> =
        time.split(':').map(|field| big_text::big(field, size)).collect();

    let mut rows = Vec::new();
    for (y, colon_row) in colon.iter().enumerate() {
        let field_rows: Vec<&str> = fields.iter().map(|field| field[y].as_str()).collect();
        rows.push(field_rows.join(colon_row));
    }
    rows
}

/// Whether an indicator's state is followed by the time at which it began.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StartTime {
    Shown,
    Omitted,
}

fn indicator_status<'a>(
    run: &IncidentRun,
    indicator: &Indicator,
    start_time: StartTime,
    theme: &'a Theme,
) -> Row<'a> {
    let Some((state, since)) = run.indicator_state(indicator) else { return Row::new(theme) };
    let suffix = match since {
        Some(at) if start_time == StartTime::Shown => {
            format!(" since {}", run.incident.clock.label_at(at))
        }
        _ => String::new(),
    };
    Row::new(theme)
        .say(tone_style(state.tone), run.fill_template(&state.says))
        .say(StyleRole::Muted, suffix)
}

/// Builds one row for each of the incident's status indicators, with its label and current state.
/// For a what-if, they have a column for each run, and a row of column headings above them.
fn stacked_indicators<'a>(view: &View<'_>, theme: &'a Theme) -> Vec<Row<'a>> {
    let first_column = label_width(view.incident) + 2;
    let mut rows = Vec::new();
    if let Some(baseline) = &view.baseline {
        let mut headings = Row::new(theme);
        headings.tab(first_column);
        headings.add(StyleRole::Title, "BASELINE");
        headings.tab(first_column + state_columns(view));
        headings.add(StyleRole::Accent, format!("{} (shown)", baseline.what_if_label()));
        rows.push(headings);
    }

    for indicator in &view.incident.indicators {
        let mut row = Row::new(theme).say(StyleRole::Text, indicator.label.clone());
        row.tab(first_column);
        if let Some(baseline) = &view.baseline {
            row.join(indicator_status(&baseline.run, indicator, StartTime::Shown, theme));
            row.tab(first_column + state_columns(view));
        }
        row.join(indicator_status(&view.measurements, indicator, StartTime::Shown, theme));
        rows.push(row);
    }
    rows
}

/// Lays out the incident's status indicators on one row, after the text in `lead`. If they do not
/// fit, or are compared with the baseline's, each gets its own row.
fn indicator_rows<'a>(
    view: &View<'_>,
    theme: &'a Theme,
    lead: &Row<'a>,
    width: u16,
) -> Vec<Row<'a>> {
    if let Some(baseline) = &view.baseline {
        return compared_indicators(view, baseline, theme, width);
    }
    for start_time in [StartTime::Shown, StartTime::Omitted] {
        let row = inline_indicators(view, theme, lead, start_time);
        if row.width() <= usize::from(width) {
            return vec![row];
        }
    }

    let mut rows = stacked_indicators(view, theme);
    if !lead.is_empty() {
        rows.insert(0, lead.clone());
    }
    rows
}

/// Stacks a what-if's indicators. Its name gets a row of its own if the headings are too wide.
fn compared_indicators<'a>(
    view: &View<'_>,
    baseline: &Baseline,
    theme: &'a Theme,
    width: u16,
) -> Vec<Row<'a>> {
    let mut rows = stacked_indicators(view, theme);
    if rows[0].width() > usize::from(width) {
        let indent = " ".repeat(label_width(view.incident) + 2);
        let headings = format!("{indent}{}WHAT IF", padded("BASELINE", state_columns(view)));
        rows[0] = Row::new(theme).say(StyleRole::Title, headings);
        let name = format!("{} (shown)", baseline.what_if_label());
        rows.insert(0, Row::new(theme).say(StyleRole::Accent, name));
    }
    rows
}

fn inline_indicators<'a>(
    view: &View<'_>,
    theme: &'a Theme,
    lead: &Row<'a>,
    start_time: StartTime,
) -> Row<'a> {
    let mut row = lead.clone();
    for (index, indicator) in view.incident.indicators.iter().enumerate() {
        let gap = if index == 0 { "" } else { "   " };
        row.add(StyleRole::Text, format!("{gap}{} ", indicator.label));
        row.join(indicator_status(&view.measurements, indicator, start_time, theme));
    }
    row
}
