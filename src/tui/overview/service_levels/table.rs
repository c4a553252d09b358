//! The table of service levels: one row for each group of requests, below a row for all requests.
//!
//! The columns are the group's name, its success rate and latencies for each period (before, during
//! and after the fault), and its time to recover. A narrow screen gets a shorter form of them.

use faultlab_lab::assessment::Levels;
use faultlab_lab::service_levels::{GroupServiceLevel, Recovery, Stats};
use faultlab_lab::text::service_levels as text;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_sim::Span;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Selects a request group's statistics for one period: before, during or after the faults.
type PeriodSelector = fn(&GroupServiceLevel) -> Stats;

const HEADER_ROWS: u16 = 2;
/// The blanks before a column that begins a section of the table, such as "during fault".
const SECTION_MARGIN: u16 = 3;
/// The blanks before the other columns of a section.
const COLUMN_MARGIN: u16 = 2;

/// The table's level of detail, from widest to narrowest. The first that fits the screen is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Detail {
    /// All columns, with the time to recover in full words.
    Full,
    /// Abbreviates the time to recover.
    ShortRecovery,
    /// Also narrows the margins, shortens "success" to "ok", and removes the space before units.
    Narrow,
    /// Also leaves out the median latencies.
    WithoutP50,
}

struct Column {
    /// The heading in the first header row, such as "during fault". It may span the following
    /// columns.
    top_heading: &'static str,
    /// The heading in the second header row.
    heading: &'static str,
    /// One cell for each row.
    cells: Vec<String>,
    /// Number of blank characters before this table column.
    margin: u16,
    is_right_aligned: bool,
}

impl Column {
    fn width(&self) -> u16 {
        let widest_cell = self.cells.iter().map(|cell| cell.width()).max().unwrap_or(0);
        widest_cell.max(self.heading.width()) as u16
    }

    /// Draws the column at the left edge of `area`.
    fn draw(&self, rows: &[&GroupServiceLevel], area: Rect, canvas: &mut Canvas<'_>) {
        let width = self.width();
        let x_of = |text: &str| {
            if self.is_right_aligned { area.x + width - text.width() as u16 } else { area.x }
        };

        canvas.put(area.x, area.y, self.top_heading, StyleRole::Title);
        if area.height >= HEADER_ROWS {
            canvas.put(x_of(self.heading), area.y + 1, self.heading, StyleRole::Muted);
        }
        for ((cell, row), y) in self.cells.iter().zip(rows).zip(area.y + HEADER_ROWS..area.bottom())
        {
            let style = match row.recovery {
                Recovery::NotRecovered => StyleRole::Failure,
                _ => StyleRole::Text,
            };
            canvas.put(x_of(cell), y, cell, style);
        }
    }
}

fn total_width(columns: &[Column]) -> u16 {
    columns.iter().map(|column| column.margin + column.width()).sum()
}

/// Returns the height with the headings, the row for all requests, and a row for each group.
pub(super) fn height(levels: &Levels) -> u16 {
    HEADER_ROWS + 1 + levels.measured.breakdown().count() as u16
}

/// Draws the service level table. If not all rows fit, keeps the worst-affected groups of requests.
pub(super) fn draw(levels: &Levels, area: Rect, canvas: &mut Canvas<'_>) {
    let mut rows: Vec<&GroupServiceLevel> = levels.measured.breakdown().collect();
    let mut omitted = 0;
    if height(levels) > area.height {
        // One row is for all requests together, and one counts the omitted groups.
        let available = usize::from(area.height.saturating_sub(HEADER_ROWS + 2));
        omitted = rows.len().saturating_sub(available);
        rows.sort_by_key(|level| std::cmp::Reverse(Levels::impact_key(level)));
        rows.truncate(available);
    }
    rows.insert(0, levels.measured.overall());

    let has_fault = !levels.measured.faults.is_empty();
    let columns_at = |detail| ColumnBuilder { rows: &rows, has_fault, detail }.columns();
    let columns = [Detail::Full, Detail::ShortRecovery, Detail::Narrow]
        .into_iter()
        .map(columns_at)
        .find(|columns| total_width(columns) <= area.width)
        .unwrap_or_else(|| columns_at(Detail::WithoutP50));

    let mut x = area.x;
    for column in columns {
        x += column.margin;
        if x + column.width() > area.right() {
            break;
        }
        column.draw(&rows, Rect { x, ..area }, canvas);
        x += column.width();
    }

    // Count the omitted groups in the last row, unless the row for all requests needs that row.
    if omitted > 0 && area.height > HEADER_ROWS + 1 {
        let more = format!("and {omitted} more, none of them worse");
        canvas.put(area.x, area.bottom() - 1, &more, StyleRole::Muted);
    }
}

/// Makes the columns at one level of detail.
struct ColumnBuilder<'a> {
    /// The first row is that for all requests.
    rows: &'a [&'a GroupServiceLevel],
    has_fault: bool,
    detail: Detail,
}

impl ColumnBuilder<'_> {
    fn columns(&self) -> Vec<Column> {
        let mut columns = vec![self.name_column()];

        let first_heading = if self.has_fault { "before fault" } else { "so far" };
        columns.extend(self.period_columns(first_heading, |row| row.before));
        // A later period gets columns only once a request has started in it.
        let overall = self.rows[0];
        if overall.during.started() > 0 {
            columns.extend(self.period_columns("during fault", |row| row.during));
        }
        if overall.after.started() > 0 {
            columns.extend(self.period_columns("after fault", |row| row.after));
        }

        if self.has_fault {
            columns.push(self.recovery_column());
        }
        columns
    }

    fn name_column(&self) -> Column {
        Column {
            top_heading: "REQUESTS",
            heading: "by kind ",
            cells: self.rows.iter().map(|row| row.name.clone()).collect(),
            margin: 0,
            is_right_aligned: false,
        }
    }

    /// Returns the success rate and the latencies of one period, under a shared heading.
    fn period_columns(&self, top_heading: &'static str, period: PeriodSelector) -> Vec<Column> {
        let stats = || self.rows.iter().map(|row| period(row));
        let success_rates =
            stats().map(|stats| stats.success_rate().map_or("-".to_owned(), text::percent));
        let mut columns = vec![Column {
            top_heading,
            heading: if self.is_narrow() { "ok" } else { "success" },
            cells: success_rates.collect(),
            margin: self.margin(SECTION_MARGIN),
            is_right_aligned: true,
        }];
        if self.detail != Detail::WithoutP50 {
            columns.push(self.latency_column("p50", stats().map(|stats| stats.p50).collect()));
        }
        columns.push(self.latency_column("p99", stats().map(|stats| stats.p99).collect()));

        // If the shared heading is wider than its columns, pad the last one so that headings do not
        // overlap.
        let padding = (top_heading.len() as u16 + 2).saturating_sub(total_width(&columns));
        if let Some(last) = columns.last_mut() {
            last.margin += padding;
        }
        columns
    }

    fn latency_column(&self, heading: &'static str, latencies: Vec<Option<Span>>) -> Column {
        let cells = latencies.into_iter().map(|latency| {
            let text = latency.map_or("-".to_owned(), format_rounded);
            if self.is_narrow() { text.replace(' ', "") } else { text }
        });
        Column {
            top_heading: "",
            heading,
            cells: cells.collect(),
            margin: self.margin(COLUMN_MARGIN),
            is_right_aligned: true,
        }
    }

    fn recovery_column(&self) -> Column {
        let cells = self.rows.iter().map(|row| match self.detail {
            Detail::Full => text::recovery(row.recovery),
            _ => short_recovery(row.recovery),
        });
        Column {
            top_heading: "time to",
            heading: "recover",
            cells: cells.collect(),
            margin: self.margin(SECTION_MARGIN),
            is_right_aligned: false,
        }
    }

    fn is_narrow(&self) -> bool {
        matches!(self.detail, Detail::Narrow | Detail::WithoutP50)
    }

    fn margin(&self, usual: u16) -> u16 {
        if self.is_narrow() { usual - 1 } else { usual }
    }
}

fn short_recovery(recovery: Recovery) -> String {
    match recovery {
        Recovery::Unknown => "unknown".to_owned(),
        Recovery::Unaffected => "no harm".to_owned(),
        Recovery::DuringFault(_) => "in fault".to_owned(),
        Recovery::AfterFault(time) => text::seconds(time),
        Recovery::Unconfirmed | Recovery::NotRecovered => "not yet".to_owned(),
    }
}
