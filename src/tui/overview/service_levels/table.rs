//! The table of service levels: one row for each group of requests.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::lab::assessment::Levels;
use crate::lab::service_levels::{GroupServiceLevel, Recovery, Stats};
use crate::lab::text::service_levels as text;
use crate::oracles::finding::format_rounded;
use crate::sim::Span;
use crate::sim::collections::Sort;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Selects a request group's statistics for one period: before, during or after the faults.
type PeriodSelector = fn(&GroupServiceLevel) -> Stats;

const HEADER_ROWS: u16 = 2;

/// The table's level of detail, from widest to narrowest. The first that fits the screen is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Detail {
    Full,
    ShortRecovery,
    Narrow,
    WithoutP50,
}

struct Column {
    /// The heading in the first header row, such as "during fault". It may span the following
    /// columns.
    group_heading: &'static str,
    /// The heading in the second header row, followed by one cell for each group of requests.
    cells: Vec<String>,
    /// Number of blank characters before this table column.
    margin: u16,
    is_number: bool,
}

impl Column {
    fn width(&self) -> u16 {
        self.cells.iter().map(|cell| cell.width()).max().unwrap_or(0) as u16
    }
}

pub(super) fn height(levels: &Levels) -> u16 {
    HEADER_ROWS + 1 + levels.measured.breakdown().count() as u16
}

/// Draws the service level table. If not all rows fit, keeps the worst-affected groups of requests.
pub(super) fn draw(levels: &Levels, area: Rect, canvas: &mut Canvas<'_>) {
    let mut rows: Vec<&GroupServiceLevel> = levels.measured.breakdown().collect();
    let mut omitted = 0;
    if height(levels) > area.height {
        rows.order_by_key(|level| std::cmp::Reverse(Levels::impact_key(level)));
        let kept = usize::from(area.height.saturating_sub(HEADER_ROWS + 2)).min(rows.len());
        omitted = rows.drain(kept..).count();
    }
    rows.insert(0, levels.measured.overall());
    let has_fault = !levels.measured.faults.is_empty();
    let width = |columns: &[Column]| columns.iter().map(|it| it.margin + it.width()).sum::<u16>();
    let columns = [Detail::Full, Detail::ShortRecovery, Detail::Narrow]
        .into_iter()
        .map(|detail| columns(&rows, has_fault, detail))
        .find(|columns| width(columns) <= area.width)
        .unwrap_or_else(|| columns(&rows, has_fault, Detail::WithoutP50));
    let mut x = area.x;
    for column in columns {
        x += column.margin;
        if x + column.width() > area.right() {
            break;
        }
        canvas.put(x, area.y, column.group_heading, StyleRole::Title);
        for (index, (y, cell)) in (area.y + 1..area.bottom()).zip(&column.cells).enumerate() {
            let style = match index.checked_sub(1).map(|row| rows[row].recovery) {
                None => StyleRole::Muted,
                Some(Recovery::NotRecovered) => StyleRole::Failure,
                Some(_) => StyleRole::Text,
            };
            let indent = if column.is_number { column.width() - cell.width() as u16 } else { 0 };
            canvas.put(x + indent, y, cell, style);
        }
        x += column.width();
    }
    if omitted > 0 && area.height > HEADER_ROWS + 1 {
        let more = format!("and {omitted} more, none of them worse");
        canvas.put(area.x, area.bottom() - 1, &more, StyleRole::Muted);
    }
}

fn columns(rows: &[&GroupServiceLevel], has_fault: bool, detail: Detail) -> Vec<Column> {
    let is_narrow = detail >= Detail::Narrow;
    let column =
        |group_heading, head: &str, margin, cell: &dyn Fn(&GroupServiceLevel) -> String| Column {
            group_heading,
            cells: std::iter::once(head.to_owned()).chain(rows.iter().map(|it| cell(it))).collect(),
            margin: margin - u16::from(is_narrow && margin > 0),
            is_number: true,
        };
    let latency = |span: Option<Span>| {
        let text = span.map_or("-".to_owned(), format_rounded);
        if is_narrow { text.replace(' ', "") } else { text }
    };
    let name = column("REQUESTS", "by kind ", 0, &|level| level.name.clone());
    let mut columns = vec![Column { is_number: false, ..name }];
    let phases: [(_, PeriodSelector); 3] = [
        (if has_fault { "before fault" } else { "so far" }, |level| level.before),
        ("during fault", |level| level.during),
        ("after fault", |level| level.after),
    ];
    for (index, (group_heading, stats)) in phases.into_iter().enumerate() {
        if index > 0 && stats(rows[0]).started() == 0 {
            continue;
        }
        let success =
            |it: &GroupServiceLevel| stats(it).success_rate().map_or("-".to_owned(), text::percent);
        let head = if is_narrow { "ok" } else { "success" };
        columns.push(column(group_heading, head, 3, &success));
        if detail < Detail::WithoutP50 {
            columns.push(column("", "p50", 2, &|level| latency(stats(level).p50)));
        }
        columns.push(column("", "p99", 2, &|level| latency(stats(level).p99)));
        // `own` is the number of columns under `group_heading`, such as "during fault". If the
        // heading is wider than those columns, pad the last one so that headings do not overlap.
        let own = if detail < Detail::WithoutP50 { 3 } else { 2 };
        let width: u16 = columns.iter().rev().take(own).map(|it| it.margin + it.width()).sum();
        if let Some(last) = columns.last_mut() {
            last.margin += (group_heading.len() as u16 + 2).saturating_sub(width);
        }
    }
    let time = column("time to", "recover", 3, &|level| match detail {
        Detail::Full => text::recovery(level.recovery),
        _ => short(level.recovery),
    });
    columns.extend(has_fault.then_some(Column { is_number: false, ..time }));
    columns
}

fn short(recovery: Recovery) -> String {
    match recovery {
        Recovery::Unknown => "unknown".to_owned(),
        Recovery::Unaffected => "no harm".to_owned(),
        Recovery::DuringFault(_) => "in fault".to_owned(),
        Recovery::AfterFault(time) => text::seconds(time),
        Recovery::Unconfirmed | Recovery::NotRecovered => "not yet".to_owned(),
    }
}
