//! The dashboard's table of nodes. Every row has the same style, whatever its values.

use faultlab_course::oncall::observe::telemetry::{Tally, Telemetry, Vitals, per_second};
use faultlab_course::oncall::{Node, System};
use faultlab_sim::{Instant, Role, Span};
use unicode_width::UnicodeWidthStr;

use super::text::latency;
use crate::tui::screen::frame::Frame;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The widest gap between columns.
const GAP_MAX: usize = 5;
/// The narrowest gap that allows the long headings.
const LONG_HEADINGS_GAP_MIN: usize = 2;
/// The value of a metric of a node that cannot be reached.
const UNKNOWN: &str = "?";
/// The value of a metric that has nothing to measure.
const NO_DATA: &str = "-";

/// One value of a node, with the headings of its column.
pub(super) struct Cell {
    pub heading: &'static str,
    short_heading: &'static str,
    pub value: String,
}

/// Returns the heading row and a row for each node. Columns that do not fit are left out.
pub(super) fn rows<'a>(
    frame: &Frame<'a, '_>,
    telemetry: &Telemetry,
    selected: Option<Node>,
) -> Vec<Row<'a>> {
    let nodes = telemetry.system.nodes();
    let table: Vec<Vec<Cell>> = nodes.clone().map(|node| cells(telemetry, node)).collect();
    let layout = Layout::new(&table, frame.width());

    let headings = layout.name_column(layout.headings[0]) + &layout.other_columns(&layout.headings);
    let mut rows = vec![frame.row().say(StyleRole::Muted, headings)];
    for (node, cells) in nodes.zip(&table) {
        let is_selected = selected == Some(node);
        let cursor = if is_selected { '►' } else { ' ' };
        let style = if is_selected { StyleRole::Selection } else { StyleRole::Title };
        let values: Vec<&str> = cells.iter().map(|cell| cell.value.as_str()).collect();
        let name = layout.name_column(&format!("{cursor}{}", values[0]));
        rows.push(frame.row().say(style, name).say(StyleRole::Text, layout.other_columns(&values)));
    }
    rows
}

/// The columns that fit the screen. The first has the names of the nodes.
struct Layout {
    headings: Vec<&'static str>,
    widths: Vec<usize>,
    gap: usize,
}

impl Layout {
    /// Uses the long headings if they leave enough space, and else the short ones. If the columns
    /// would still touch, drops them from the right, but keeps at least two.
    fn new(table: &[Vec<Cell>], total_width: usize) -> Layout {
        let mut headings: Vec<&str> = table[0].iter().map(|cell| cell.heading).collect();
        let mut widths = column_widths(table, &headings);
        if gap_between(&widths, total_width) < LONG_HEADINGS_GAP_MIN {
            headings = table[0].iter().map(|cell| cell.short_heading).collect();
            widths = column_widths(table, &headings);
        }
        while gap_between(&widths, total_width) == 0 && widths.len() > 2 {
            widths.pop();
        }
        let gap = gap_between(&widths, total_width).min(GAP_MAX);
        Layout { headings, widths, gap }
    }

    fn name_column(&self, text: &str) -> String {
        padded(text, self.widths[0])
    }

    /// Lays out every text of a row but the first, each after a gap.
    fn other_columns(&self, texts: &[&str]) -> String {
        let columns = texts.iter().zip(&self.widths).skip(1);
        columns.map(|(text, width)| " ".repeat(self.gap) + &padded(text, *width)).collect()
    }
}

fn column_widths(table: &[Vec<Cell>], headings: &[&str]) -> Vec<usize> {
    let mut widths = Vec::new();
    for (column, heading) in headings.iter().enumerate() {
        let mut widest = table.iter().map(|cells| cells[column].value.width()).max().unwrap_or(0);
        // The node's name comes after the cursor.
        if column == 0 {
            widest += 1;
        }
        widths.push(widest.max(heading.width()));
    }
    widths
}

/// Returns the gap that spreads columns of these widths over `total_width`.
fn gap_between(widths: &[usize], total_width: usize) -> usize {
    total_width.saturating_sub(widths.iter().sum()) / (widths.len() - 1)
}

/// Returns a node's row of the table.
pub(super) fn cells(telemetry: &Telemetry, node: Node) -> Vec<Cell> {
    let system = telemetry.system;
    let metrics = telemetry.node(node);
    let cell = |heading, short_heading, value| Cell { heading, short_heading, value };
    // A node reports these itself, so they are missing if the monitor cannot reach it.
    let vital = |show: fn(Vitals) -> String| metrics.vitals.map_or(UNKNOWN.to_owned(), show);

    let mut cells = vec![
        cell("node", "node", system.name(node).to_owned()),
        cell("zone", "zone", system.zone(node).to_owned()),
        cell("version", "ver", telemetry.version(node).to_owned()),
    ];
    if system == System::Store {
        cells.push(cell("role", "role", vital(|vitals| role(vitals.role))));
    }
    cells.extend([
        cell("checks ok", "health", format!("{}/{}", metrics.checks.passed, metrics.checks.total)),
        cell("restarted", "restart", restarts(&metrics.restarts, telemetry.now)),
        cell("calls/s", "req/s", call_rate(metrics.calls)),
        cell("errors", "errors", error_rate(metrics.calls)),
        cell("p99", "p99", optional_latency(metrics.p99)),
        cell("queue", "queue", vital(|vitals| vitals.queue.to_string())),
    ]);
    if system == System::Store {
        cells.push(cell("behind", "behind", vital(|vitals| vitals.behind.to_string())));
        cells.push(cell("fsync", "fsync", vital(|vitals| optional_latency(vitals.fsync))));
    }
    cells
}

/// Names a Raft role. A node in the pre-vote phase is shown as a candidate.
fn role(role: Role) -> String {
    let shown = if role == Role::PreCandidate { Role::Candidate } else { role };
    shown.name().to_owned()
}

fn restarts(times: &[Instant], now: Instant) -> String {
    match times {
        [] => NO_DATA.to_owned(),
        [at] => format!("{} s ago", now.since(*at).0 / 1_000_000),
        _ => format!("{} times", times.len()),
    }
}

/// Formats the calls per second. A rate that would round to 0 is shown as 1, so that 0 means no
/// call at all.
fn call_rate(calls: Tally) -> String {
    let rate = if calls.total == 0 { 0 } else { per_second(calls.total).max(1) };
    rate.to_string()
}

/// Formats the share of failed calls. It is rounded up, so that 0% means no failure at all.
fn error_rate(calls: Tally) -> String {
    if calls.total == 0 {
        return NO_DATA.to_owned();
    }
    format!("{}%", (calls.missed() * 100).div_ceil(calls.total))
}

fn optional_latency(span: Option<Span>) -> String {
    span.map_or_else(|| NO_DATA.to_owned(), latency)
}
