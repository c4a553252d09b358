//! The health of each node as clients experience it and as each monitor reports it.
//!
//! The two views are drawn as a circle. Its left half is filled if clients see failures, its right
//! half if the monitor reports the node unhealthy.

use std::cmp::Reverse;

use ratatui::layout::Size;

use super::view_inputs::{RunView, ViewOptions};
use crate::english;
use crate::lab::session::outage_or_gray_failure;
use crate::lab::session::outage_or_gray_failure::Outage;
use crate::oracles::Subject;
use crate::oracles::errors::gray_failure;
use crate::oracles::state::observed_health::{Cell, LATELY, NodeHealth, ObservedHealth};
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant, Span};
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::event_glyphs::group;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// Minimum width at which the health table includes the columns of durations.
const WIDE_TABLE_WIDTH: u16 = 79;
/// Width of the status column in the wide form of the health table.
const STATUS_WIDTH: usize = 24;
const DURATION_WIDTH: usize = 8;
/// Headings of the health table's four duration columns, in the order of `Cell::ALL`. For example,
/// "monitor" heads the total time during which only the monitor saw a problem with the node.
const DURATION_HEADINGS: [&str; 4] = ["neither", "monitor", "clients", "both"];

/// Returns each node's health as observed by clients and monitors.
pub(super) fn observed_health<'a>(run: &'a RunView<'_>) -> &'a ObservedHealth {
    run.session.panel().truth().observed_health()
}

/// Returns the glyph and style that show who sees a problem with a node: the clients, the monitor,
/// both or neither.
pub(super) const fn mark(cell: Cell) -> (char, StyleRole) {
    match cell {
        Cell::Well => ('○', StyleRole::Muted),
        Cell::Alarm => ('◑', StyleRole::Candidate),
        Cell::Gray => ('◐', StyleRole::Error),
        Cell::Detected => ('●', StyleRole::Active),
    }
}

/// Returns a sort key for a node's health. It is highest if the clients and the monitor disagree
/// about the node, lower if both see a failure, and lowest if neither does.
const fn rank(cell: Cell) -> u8 {
    match cell {
        Cell::Well => 0,
        Cell::Detected => 1,
        Cell::Alarm => 2,
        Cell::Gray => 3,
    }
}

/// A node's health status, derived from what clients experience, what one monitor reports and the
/// node's actual state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Healthy,
    /// The node is unavailable or fails requests, and the monitor has not noticed yet.
    Undetected,
    /// Gray failure: the node is running but fails requests, and the monitor still reports it
    /// healthy after having had time to notice.
    Gray,
    Detected,
    /// The monitor reports a faulty node as unhealthy, but clients are not affected.
    Masked,
    FalseAlarm,
    /// The node's outage has ended, but the monitor's or the clients' view still reflects it.
    Recovering,
}

impl Status {
    fn classify(run: &RunView<'_>, node: Address, monitor: Address, cell: Cell) -> Status {
        let is_gray = || {
            let wanted = (gray_failure::KIND.property, Subject::Pair(node, monitor));
            run.standing.iter().any(|found| (found.property, found.subject) == wanted)
        };
        let has_fault = || {
            let truth = run.session.panel().truth();
            truth.held_within(node, run.scene.now, LATELY)
        };
        match (outage_or_gray_failure::current_outage(run.session, node), cell) {
            (None | Some(Outage::Recovering), Cell::Well) => Status::Healthy,
            (Some(Outage::Recovering), _) => Status::Recovering,
            (Some(_), Cell::Alarm) | (_, Cell::Detected) => Status::Detected,
            (None, Cell::Gray)
                if is_gray() && !outage_or_gray_failure::is_bystander(run.session, node) =>
            {
                Status::Gray
            }
            (_, Cell::Well | Cell::Gray) => Status::Undetected,
            (None, Cell::Alarm) if has_fault() => Status::Masked,
            (None, Cell::Alarm) => Status::FalseAlarm,
        }
    }

    const fn label(self) -> &'static str {
        match self {
            Status::Healthy => "healthy",
            Status::Undetected => "undetected",
            Status::Gray => "gray",
            Status::Detected => "detected",
            Status::Masked => "masked",
            Status::FalseAlarm => "false alarm",
            Status::Recovering => "recovering",
        }
    }

    /// Returns the glyph and style role for this status.
    const fn mark(self) -> (char, StyleRole) {
        match self {
            Status::Healthy | Status::Recovering => mark(Cell::Well),
            Status::Undetected | Status::Gray => mark(Cell::Gray),
            Status::Detected => mark(Cell::Detected),
            Status::Masked | Status::FalseAlarm => mark(Cell::Alarm),
        }
    }
}

/// Describes a node's health in full: the clients' view, then a table with a row per monitor.
pub(super) fn node_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    node: Address,
    size: Size,
) -> Vec<Row<'a>> {
    let views = observed_health(run);
    if views.monitors().is_empty() {
        return Vec::new();
    }
    let users = views.users(node);
    let style = if users.find_ill() { StyleRole::Failure } else { StyleRole::Text };
    let lately = event_glyphs::format_exact(LATELY);
    let text = match users.all {
        0 => format!("no attempts in the last {lately}"),
        all => {
            let failed = english::thousands(users.bad);
            format!("{failed} of {} failed ({lately})", english::count(all, "attempt"))
        }
    };
    let mut row = Row::new(options.theme).say(StyleRole::Muted, " clients");
    row.tab(VALUE_COLUMN);
    let mut lines = vec![row.say(style, text)];
    lines.extend(headings(options, "monitor", size));
    for (observer, active) in views.of(node) {
        let name = format!("{} {}", observer.monitor, observer.probe);
        let status = Status::classify(run, node, observer.monitor, active.cell);
        lines.push(table_row(options, &name, (active, status), run.scene.now, size));
    }
    lines
}

/// Describes a monitor in full: its settings and its report on each node.
pub(super) fn monitor_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    monitor: Address,
    size: Size,
) -> Vec<Row<'a>> {
    let pair = |name: &'static str, value: String| {
        let mut row = Row::new(options.theme).say(StyleRole::Muted, format!(" {name}"));
        row.tab(VALUE_COLUMN);
        row.say(StyleRole::Text, value)
    };
    let Some(spec) = run.session.scenario().monitors.get(monitor.index()) else {
        return Vec::new();
    };
    let (every, timeout) = (event_glyphs::span(spec.every), event_glyphs::span(spec.timeout));
    let mut lines = vec![pair("probe", format!("{}: {}", spec.probe.word(), spec.probe.says()))];
    let is_off = |(switch, on): &&(&str, bool)| spec.probe.switch() == Some(*switch) && !on;
    if let Some((switch, _)) = run.scene.switches.iter().find(is_off) {
        lines.push(pair(
            "disabled",
            format!("{}: pings only", crate::mechanisms::setting_title(switch)),
        ));
    }
    lines.extend(headings(options, "failed/all", size));
    let views = observed_health(run);
    let nodes = run.scene.nodes.iter().map(|node| node.address);
    let of_mine = |node| views.of(node).find(|(observer, _)| observer.monitor == monitor);
    let mut found: Vec<_> = nodes.filter_map(|node| Some((node, of_mine(node)?.1))).collect();
    found.order_by_key(|(_, active)| Reverse(rank(active.cell)));
    for (node, active) in found {
        let users = views.users(node);
        let name = format!("{:<4} {}/{}", node.to_string(), users.bad, users.all);
        let status = Status::classify(run, node, monitor, active.cell);
        lines.push(table_row(options, &name, (active, status), run.scene.now, size));
    }
    lines.push(pair("interval", format!("{every}, timeout {timeout}")));
    let (misses, within) = (spec.misses, event_glyphs::span(spec.within()));
    lines.push(pair(
        "unhealthy",
        format!("after {} in a row ({within})", english::count(misses, "failed probe")),
    ));
    lines
}

/// The screen column at which the value starts in a "name value" row.
const VALUE_COLUMN: usize = 15;
/// The screen column at which the probe result starts in the health table.
const PROBE_COLUMN: usize = 14;
const DURATIONS_COLUMN: usize = PROBE_COLUMN + "probe ".len() + STATUS_WIDTH;

/// Builds the table's header. A wide table has one more row, which spans the durations.
fn headings<'a>(options: &ViewOptions<'a>, name: &str, size: Size) -> Vec<Row<'a>> {
    let mut row = Row::new(options.theme).say(StyleRole::Title, format!(" {name}"));
    row.tab(PROBE_COLUMN);
    row.add(StyleRole::Title, "probe status");
    if size.width < WIDE_TABLE_WIDTH {
        return vec![row];
    }
    let mut span = Row::new(options.theme);
    span.tab(DURATIONS_COLUMN + 1);
    span.add(StyleRole::Title, "who saw a problem, in seconds");
    row.tab(DURATIONS_COLUMN);
    for (cell, head) in Cell::ALL.into_iter().zip(DURATION_HEADINGS) {
        row.add(mark(cell).1, format!("{head:>DURATION_WIDTH$}"));
    }
    vec![span, row]
}

/// Builds a row of the health table: a monitor's probe result and the node's status. A wide table
/// adds four durations: how long a problem was seen by nobody, only the monitor, only the clients,
/// and both.
fn table_row<'a>(
    options: &ViewOptions<'a>,
    name: &str,
    (active, status): (&NodeHealth, Status),
    now: Instant,
    size: Size,
) -> Row<'a> {
    let (glyph, style) = status.mark();
    let (text, judged) =
        if active.ill { (StyleRole::Candidate, "fail") } else { (StyleRole::Text, "pass") };
    let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" {name}"));
    row.tab(PROBE_COLUMN);
    row.add(text, format!("{judged:<6}"));
    row.add(style, format!("{:<STATUS_WIDTH$}", format!("{glyph} {}", status.label())));
    for cell in Cell::ALL.into_iter().filter(|_| size.width >= WIDE_TABLE_WIDTH) {
        let style = if cell == active.cell { StyleRole::Text } else { StyleRole::Muted };
        row.add(style, format!("{:>DURATION_WIDTH$}", seconds(active.time_in(cell, now))));
    }
    row
}

/// Formats seconds in at most four columns, for any duration up to the longest run.
fn seconds(span: Span) -> String {
    match span.0 {
        0 => "–".to_owned(),
        us @ ..10_000_000 => format!("{}.{}", us / 1_000_000, us / 100_000 % 10),
        us => (us / 1_000_000).to_string(),
    }
}

/// The statuses that a monitor's summary row lists, in display order, each with its description.
/// The row puts the name of the monitor's probe before the description: "<probe> passes, client
/// requests fail".
const SUMMARY_STATUSES: [(Status, &str); 6] = [
    (Status::Gray, "passes, client requests fail"),
    (Status::Undetected, "has not raised an alarm"),
    (Status::FalseAlarm, "fails, clients are served"),
    (Status::Masked, "fails, clients are served"),
    (Status::Detected, "fails"),
    (Status::Recovering, "or clients saw recent failures"),
];

/// Builds one row per monitor that compares its reports with what clients experience.
pub(super) fn monitor_summaries<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
) -> Vec<(Address, Row<'a>)> {
    let views = observed_health(run);
    let nodes: Vec<Address> = run.scene.nodes.iter().map(|node| node.address).collect();
    let mut rows = Vec::new();
    for observer in views.monitors() {
        let (monitor, probe) = (observer.monitor, observer.probe);
        let status = |node: &Address| {
            let (_, active) = views.of(*node).find(|(observer, _)| observer.monitor == monitor)?;
            Some((*node, Status::classify(run, *node, monitor, active.cell)))
        };
        let statuses: Vec<(Address, Status)> = nodes.iter().filter_map(status).collect();
        let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" monitor {monitor} "));
        let begins = row.width();
        for (status, reason) in SUMMARY_STATUSES {
            let those = statuses.iter().filter(|(_, other)| *other == status);
            let those: Vec<Address> = those.map(|(node, _)| *node).collect();
            if those.is_empty() {
                continue;
            }
            if row.width() > begins {
                row.add(StyleRole::Muted, " · ");
            }
            let (names, (glyph, style)) = (group(those.into_iter(), 4), status.mark());
            row.add(style, format!("{glyph} {names} {}: {probe} {reason}", status.label()));
        }
        if row.width() == begins {
            let (glyph, style) = Status::Healthy.mark();
            row.add(style, format!("{glyph} {probe} passes on all nodes"));
        }
        rows.push((monitor, row));
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_takes_at_most_four_columns() {
        for (us, text) in [(0, "–"), (2_149_000, "2.1"), (9_999_999, "9.9"), (61_000_000, "61")] {
            assert_eq!(seconds(Span(us)), text);
        }
    }
}
