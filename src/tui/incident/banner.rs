//! The top of the incident view: title, clock, headline and status indicators.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::screen_layout::{View, tone_style};
use crate::incidents::{IncidentRun, Indicator};
use crate::tui::widgets::big_text;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::{Row, clip};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The gap between the banner's headline, status indicators and clock, in columns.
const GAP: u16 = 3;

pub(super) fn draw_header(
    view: &View<'_>,
    speed: &str,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let incident = view.incident;
    let clock = format!("{} UTC", incident.clock.label_at(view.measurements.current_sample()));
    let notes = ["all values are simulated", "simulated values", "simulated"];
    let room = usize::from(area.width).saturating_sub(clock.width() + 2);
    // The shortest note always fits, at the expense of the speed and then of the title.
    let for_title = room.saturating_sub("  simulated  ".len());
    let mut title =
        Row::new(theme).say(StyleRole::Title, clip(&incident.title, for_title).into_owned());
    let speed = if title.width() + speed.width() <= for_title { speed } else { "" };
    let fits = |note: &&str| title.width() + note.width() + speed.width() + 4 <= room;
    if let Some(note) = notes.into_iter().find(fits) {
        title.add(StyleRole::Muted, format!("  {note}"));
    }
    title.draw(Rect { width: room as u16, ..area }, buf);
    let right =
        Row::new(theme).say(StyleRole::Accent, format!("{speed}  ")).say(StyleRole::Title, clock);
    right.draw_right(area, 0, buf);
}

/// The banner of an incident: its current headline, the clock and the status indicators. The
/// headline and clock use block letters if there is room.
pub(super) struct Banner<'a> {
    /// The headline and the clock as rows of block letters. Both are empty if block letters are not
    /// used.
    letters: [Vec<Row<'a>>; 2],
    indicators: Vec<Row<'a>>,
    /// The column at which the status indicators start, if they fit between the headline and the
    /// clock.
    indicator_column: Option<u16>,
}

impl<'a> Banner<'a> {
    /// Lays out the banner. `spare_rows` is the number of rows that block letters may take.
    pub fn new(view: &View<'_>, theme: &'a Theme, width: u16, spare_rows: u16) -> Banner<'a> {
        if view.hides_status {
            let change = view.baseline.iter().map(|(change, _)| format!("WHAT IF: {change}"));
            let indicators = change.map(|it| Row::new(theme).say(StyleRole::Accent, it)).collect();
            return Banner {
                letters: [Vec::new(), Vec::new()],
                indicators,
                indicator_column: None,
            };
        }
        let (day, headlines) = (&view.measurements, &view.incident.headlines);
        let case = day.case(headlines).expect("there is a default headline");
        let word = day.fill_template(&case.says).to_uppercase();
        let time = view.incident.clock.time(day.current_sample()).of_day().to_string();
        let digits = if view.incident.clock.has_seconds() { "00000000" } else { "00000" };
        // Size the banner for the widest headline, so that nothing moves when the headline changes.
        let widest = |size| {
            let words = headlines.iter().map(|case| day.fill_widest(&case.says).to_uppercase());
            words.map(|word| big_text::width(&word, size)).max().unwrap_or(0)
        };
        let needed = |size| widest(size) + big_text::width(digits, size) + GAP;
        let is_plain =
            !theme.ascii && word.chars().all(|c| c.is_ascii_alphanumeric() || " -".contains(c));
        let fits = |size: &Size| is_plain && size.rows() <= spare_rows && needed(*size) <= width;
        let sizes = [Size::Huge, Size::Tall, Size::Small].into_iter();
        let mut sizes = sizes.filter(|size| *size != Size::Huge || spare_rows >= 24);
        let Some(size) = sizes.find(fits) else {
            let headline = Row::new(theme).say(tone_style(case.tone), format!("{word}   "));
            let indicators = inline_indicators(view, theme, &headline, width);
            return Banner {
                letters: [Vec::new(), Vec::new()],
                indicators,
                indicator_column: None,
            };
        };
        let rows = |rows: Vec<String>, style| -> Vec<Row<'a>> {
            rows.into_iter().map(|row| Row::new(theme).say(style, row)).collect()
        };
        let letters = [
            rows(big_text::big(&word.replace('-', " "), size), tone_style(case.tone)),
            rows(clock(&time, size), StyleRole::Muted),
        ];
        let stacked = stacked_indicators(view, theme);
        let label = view.incident.indicators.iter().map(|i| i.label.width()).max().unwrap_or(0);
        let wide = (label + state_columns(view)) as u16;
        if view.baseline.is_none() && needed(size) + wide + GAP <= width {
            return Banner {
                letters,
                indicators: stacked,
                indicator_column: Some(widest(size) + GAP),
            };
        }
        let indicators = inline_indicators(view, theme, &Row::new(theme), width);
        Banner { letters, indicators, indicator_column: None }
    }

    /// Leaves out the indicators, unless there are no block letters to show instead.
    pub fn without_indicators(mut self, view: &View<'_>) -> Banner<'a> {
        self.indicators
            .truncate(usize::from(self.letters[0].is_empty() && view.baseline.is_none()));
        self
    }

    pub fn height(&self) -> u16 {
        let below = if self.indicator_column.is_some() { 0 } else { self.indicators.len() };
        (self.letters[0].len() + below) as u16
    }

    pub fn draw(&self, area: Rect, buf: &mut Buffer) {
        let (top, below) = split_top(area, self.letters[0].len() as u16);
        draw_rows(&self.letters[0], top, buf);
        for (row, place) in self.letters[1].iter().zip(crate::tui::widgets::styled_row::rows(top)) {
            row.draw_right(place, 0, buf);
        }
        let beside = self.indicator_column.map(|x| {
            let free = top.height.saturating_sub(self.indicators.len() as u16);
            Rect { x: top.x + x, width: top.width - x, ..split_top(top, free.div_ceil(2)).1 }
        });
        draw_rows(&self.indicators, beside.unwrap_or(below), buf);
    }
}

/// Width reserved for an indicator's status and the time it began, such as `PARTLY since 21:20`,
/// with the gap before it.
fn state_columns(view: &View<'_>) -> usize {
    15 + view.incident.time_width()
}

/// Renders a time such as `15:39` in block letters. The font has no colon, so this function
/// supplies one.
fn clock(time: &str, size: Size) -> Vec<String> {
    let colon: &[&str] = match size {
        Size::Small => &["  ", "▀ ", "▀ "],
        Size::Tall => &["   ", "▄▄ ", "▄▄ ", "   "],
        Size::Huge => &["    ", "    ", "    ", "██  ", "    ", "██  ", "    ", "    "],
    };
    let fields: Vec<Vec<String>> =
        time.split(':').map(|field| big_text::big(field, size)).collect();
    let row = |(row, colon): (usize, &&str)| {
        fields.iter().map(|field| field[row].as_str()).collect::<Vec<_>>().join(colon)
    };
    colon.iter().enumerate().map(row).collect()
}

fn indicator_status<'a>(
    day: &IncidentRun,
    indicator: &Indicator,
    with_time: bool,
    theme: &'a Theme,
) -> Row<'a> {
    let Some((case, since)) = day.indicator_state(indicator) else { return Row::new(theme) };
    let since = since.filter(|_| with_time).map(|at| day.incident.clock.label_at(at));
    let since = since.map(|time| format!(" since {time}")).unwrap_or_default();
    Row::new(theme)
        .say(tone_style(case.tone), day.fill_template(&case.says))
        .say(StyleRole::Muted, since)
}

/// Builds one row for each of the incident's status indicators, with its label and current state.
fn stacked_indicators<'a>(view: &View<'_>, theme: &'a Theme) -> Vec<Row<'a>> {
    let indicators = &view.incident.indicators;
    let column = indicators.iter().map(|indicator| indicator.label.width()).max().unwrap_or(0) + 2;
    let row = |indicator: &Indicator| {
        let mut row = Row::new(theme).say(StyleRole::Text, indicator.label.clone());
        row.tab(column);
        if let Some((_, real)) = &view.baseline {
            row.join(indicator_status(real, indicator, true, theme));
            row.tab(column + state_columns(view));
        }
        row.join(indicator_status(&view.measurements, indicator, true, theme));
        row
    };
    let heads = view.baseline.as_ref().map(|(change, _)| {
        let mut row = Row::new(theme);
        row.tab(column);
        row.add(StyleRole::Title, "BASELINE");
        row.tab(column + state_columns(view));
        row.say(StyleRole::Accent, format!("WHAT IF: {change} (shown)"))
    });
    heads.into_iter().chain(indicators.iter().map(row)).collect()
}

/// Lays out the incident's status indicators on one row, after the text in `lead`. If they do not
/// fit, each gets its own row.
fn inline_indicators<'a>(
    view: &View<'_>,
    theme: &'a Theme,
    lead: &Row<'a>,
    width: u16,
) -> Vec<Row<'a>> {
    if let Some((change, _)) = &view.baseline {
        let mut rows = stacked_indicators(view, theme);
        if rows[0].width() > usize::from(width) {
            let labels = view.incident.indicators.iter().map(|indicator| indicator.label.width());
            let column = labels.max().unwrap_or(0) + 2;
            let heads = format!("{:column$}{:2$}WHAT IF", "", "BASELINE", state_columns(view));
            rows[0] = Row::new(theme).say(StyleRole::Title, heads);
            rows.insert(
                0,
                Row::new(theme).say(StyleRole::Accent, format!("WHAT IF: {change} (shown)")),
            );
        }
        return rows;
    }
    let one_row = |with_time| {
        let mut row = lead.clone();
        for (index, indicator) in view.incident.indicators.iter().enumerate() {
            let gap = if index == 0 { "" } else { "   " };
            row.add(StyleRole::Text, format!("{gap}{} ", indicator.label));
            row.join(indicator_status(&view.measurements, indicator, with_time, theme));
        }
        row
    };
    let row = [true, false].map(one_row).into_iter().find(|row| row.width() <= usize::from(width));
    let lead = Some(lead.clone()).filter(|lead| !lead.is_empty());
    row.map_or_else(
        || lead.into_iter().chain(stacked_indicators(view, theme)).collect(),
        |row| vec![row],
    )
}
