//! The health of each node as clients experience it and as each monitor reports it.
//!
//! A *monitor* probes the nodes periodically. The clients and a monitor each see a node as healthy
//! or not, which gives the four values of `Cell`. Each is drawn as a circle:
//!
//! ```text
//!                      monitor: healthy   monitor: unhealthy
//! clients are served   ○ Well             ◑ Alarm
//! clients see failures ◐ Gray             ● Detected
//! ```
//!
//! The simulator also knows the node's actual state, and `Status` takes that into account. For
//! example, `Alarm` is a false alarm at a healthy node, but a correct detection at a crashed one.
//!
//! The inspector shows `node_rows` or `monitor_rows`, and the clients pane shows `monitor_summary`.

use std::cmp::Reverse;

use faultlab_lab::session::outage_or_gray_failure::{self, Outage};
use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::errors::gray_failure;
use faultlab_protocols::oracles::state::observed_health::{
    Cell, LATELY, MonitorConfig, NodeHealth, ObservedHealth,
};
use faultlab_protocols::oracles::{Subject, finding};
use faultlab_sim::{Address, Instant, Span, event_and_timer_text};
use faultlab_support::english;
use ratatui::layout::Size;

use super::name_value_row;
use super::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// Minimum width at which the health table includes the columns of durations.
const WIDE_TABLE_WIDTH: u16 = 79;
/// The screen column at which the probe result starts in the health table.
const PROBE_COLUMN: usize = 14;
const DURATIONS_COLUMN: usize = PROBE_COLUMN + "probe ".len() + STATUS_WIDTH;
/// Width of the status column in the wide form of the health table.
const STATUS_WIDTH: usize = 24;
/// A summary counts the nodes with one status, instead of naming them, if there are more than this.
const NODE_NAMES_MAX: usize = 4;
const DURATION_WIDTH: usize = 8;
/// Headings of the health table's four duration columns, in the order of `Cell::ALL`. For example,
/// "monitor" heads the total time during which only the monitor saw a problem with the node.
const DURATION_HEADINGS: [&str; 4] = ["neither", "monitor", "clients", "both"];

/// Returns each node's health as observed by clients and monitors.
pub(super) fn observed_health<'a>(run: &'a RunView<'_>) -> &'a ObservedHealth {
    run.session.oracles().truth().observed_health()
}

/// Returns a node's health as observed by clients and one monitor.
fn node_health(observed: &ObservedHealth, node: Address, monitor: Address) -> Option<&NodeHealth> {
    let (_, health) = observed.of(node).find(|(config, _)| config.monitor == monitor)?;
    Some(health)
}

/// Returns the glyph and style that show who sees a problem with a node: the clients, the monitor,
/// both or neither.
const fn mark(cell: Cell) -> (char, StyleRole) {
    match cell {
        Cell::Healthy => ('○', StyleRole::Muted),
        Cell::Alarm => ('◑', StyleRole::Candidate),
        Cell::Gray => ('◐', StyleRole::Error),
        Cell::Detected => ('●', StyleRole::Active),
    }
}

/// Returns a sort key for a node's health. It is highest if the clients and the monitor disagree
/// about the node, lower if both see a failure, and lowest if neither does.
const fn disagreement_rank(cell: Cell) -> u8 {
    match cell {
        Cell::Healthy => 0,
        Cell::Detected => 1,
        Cell::Alarm => 2,
        Cell::Gray => 3,
    }
}

/// A node's health status, derived from what clients experience, what one monitor reports and the
/// node's actual state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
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
        match outage_or_gray_failure::current_outage(run.session, node) {
            None => Status::without_outage(run, node, monitor, cell),
            Some(Outage::Crashed | Outage::Paused | Outage::Partitioned) => {
                Status::during_outage(cell)
            }
            Some(Outage::Recovering) => Status::just_after_outage(cell),
        }
    }

    /// Classifies a node that is running and connected.
    fn without_outage(run: &RunView<'_>, node: Address, monitor: Address, cell: Cell) -> Status {
        match cell {
            Cell::Healthy => Status::Healthy,
            Cell::Detected => Status::Detected,
            Cell::Gray if is_gray_failure(run, node, monitor) => Status::Gray,
            Cell::Gray => Status::Undetected,
            Cell::Alarm if has_recent_fault(run, node) => Status::Masked,
            Cell::Alarm => Status::FalseAlarm,
        }
    }

    /// Classifies a node that is crashed, paused or partitioned. Only the monitor's report matters:
    /// an alarm is right even if no client has noticed the outage.
    const fn during_outage(cell: Cell) -> Status {
        match cell {
            Cell::Alarm | Cell::Detected => Status::Detected,
            Cell::Healthy | Cell::Gray => Status::Undetected,
        }
    }

    const fn just_after_outage(cell: Cell) -> Status {
        match cell {
            Cell::Healthy => Status::Healthy,
            Cell::Alarm | Cell::Gray | Cell::Detected => Status::Recovering,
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
            Status::Healthy | Status::Recovering => mark(Cell::Healthy),
            Status::Undetected | Status::Gray => mark(Cell::Gray),
            Status::Detected => mark(Cell::Detected),
            Status::Masked | Status::FalseAlarm => mark(Cell::Alarm),
        }
    }
}

/// Returns whether the gray-failure oracle, which checks the run, currently reports that `monitor`
/// misses a failure at `node`. A service instance that no fault has targeted does not count.
fn is_gray_failure(run: &RunView<'_>, node: Address, monitor: Address) -> bool {
    let is_reported = run.active_findings.iter().any(|finding| {
        finding.property == gray_failure::KIND.property
            && finding.subject == Subject::Pair(node, monitor)
    });
    is_reported && !outage_or_gray_failure::is_bystander(run.session, node)
}

/// Returns whether a fault affects a node or its links, or affected them within the period
/// `LATELY`.
fn has_recent_fault(run: &RunView<'_>, node: Address) -> bool {
    run.session.oracles().truth().affected_within(node, run.snapshot.now, LATELY)
}

/// Describes a node's health in full: the clients' view, then a table with a row per monitor.
pub(super) fn node_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    node: Address,
    size: Size,
) -> Vec<Row<'a>> {
    let observed = observed_health(run);
    if observed.monitors().is_empty() {
        return Vec::new();
    }

    let attempts = observed.users(node);
    let clients_see_failures = attempts.see_as_unhealthy();
    let style = if clients_see_failures { StyleRole::Failure } else { StyleRole::Text };
    let period = finding::format_exact(LATELY);
    let text = if attempts.all == 0 {
        format!("no attempts in the last {period}")
    } else {
        let failed = english::thousands(attempts.bad);
        format!("{failed} of {} failed ({period})", english::count(attempts.all, "attempt"))
    };
    let mut rows = vec![name_value_row(options, "clients", style, text)];

    rows.extend(headings(options, "monitor", size));
    for (config, health) in observed.of(node) {
        let name = format!("{} {}", config.monitor, config.probe);
        let status = Status::classify(run, node, config.monitor, health.cell);
        rows.push(table_row(options, &name, health, status, run.snapshot.now, size));
    }
    rows
}

/// Describes a monitor in full: its settings and its report on each node.
pub(super) fn monitor_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    monitor: Address,
    size: Size,
) -> Vec<Row<'a>> {
    let Some(spec) = run.session.scenario().monitors.get(monitor.index()) else {
        return Vec::new();
    };

    let probe = format!("{}: {}", spec.probe.name(), spec.probe.description());
    let mut rows = vec![name_value_row(options, "probe", StyleRole::Text, probe)];
    // Some probes depend on a mechanism that the user can switch off. Say so if it is off.
    if let Some(switch) = spec.probe.switch()
        && run.snapshot.switches.iter().any(|(name, is_on)| *name == switch && !is_on)
    {
        let text = format!("{}: pings only", mechanisms::setting_title(switch));
        rows.push(name_value_row(options, "disabled", StyleRole::Text, text));
    }

    rows.extend(monitor_table(run, options, monitor, size));

    let interval = format!(
        "{}, timeout {}",
        event_and_timer_text::format_duration(spec.interval),
        event_and_timer_text::format_duration(spec.timeout)
    );
    rows.push(name_value_row(options, "interval", StyleRole::Text, interval));
    let failed_probes = english::count(spec.failure_threshold, "failed probe");
    let detection_time = event_and_timer_text::format_duration(spec.within());
    let threshold = format!("after {failed_probes} in a row ({detection_time})");
    rows.push(name_value_row(options, "unhealthy", StyleRole::Text, threshold));
    rows
}

/// Builds a health table with a row per node. Nodes on which the monitor and the clients disagree
/// come first.
fn monitor_table<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    monitor: Address,
    size: Size,
) -> Vec<Row<'a>> {
    let observed = observed_health(run);
    let mut nodes = Vec::new();
    for node in &run.snapshot.nodes {
        if let Some(health) = node_health(observed, node.address, monitor) {
            nodes.push((node.address, health));
        }
    }
    nodes.sort_by_key(|(_, health)| Reverse(disagreement_rank(health.cell)));

    let mut rows = headings(options, "failed/all", size);
    for (node, health) in nodes {
        let attempts = observed.users(node);
        let name = format!("{:<4} {}/{}", node.to_string(), attempts.bad, attempts.all);
        let status = Status::classify(run, node, monitor, health.cell);
        rows.push(table_row(options, &name, health, status, run.snapshot.now, size));
    }
    rows
}

/// Builds the table's header. A wide table has one more row, which spans the durations.
fn headings<'a>(options: &ViewOptions<'a>, name: &str, size: Size) -> Vec<Row<'a>> {
    let mut row = Row::new(options.theme).say(StyleRole::Title, format!(" {name}"));
    row.tab(PROBE_COLUMN);
    row.add(StyleRole::Title, "probe status");
    if size.width < WIDE_TABLE_WIDTH {
        return vec![row];
    }

    let mut caption = Row::new(options.theme);
    caption.tab(DURATIONS_COLUMN + 1);
    caption.add(StyleRole::Title, "who saw a problem, in seconds");
    row.tab(DURATIONS_COLUMN);
    for (cell, heading) in Cell::ALL.into_iter().zip(DURATION_HEADINGS) {
        let (_, style) = mark(cell);
        row.add(style, format!("{heading:>DURATION_WIDTH$}"));
    }
    vec![caption, row]
}

/// Builds a row of the health table: a monitor's probe result and the node's status. A wide table
/// adds four durations: how long a problem was seen by nobody, only the monitor, only the clients,
/// and both.
fn table_row<'a>(
    options: &ViewOptions<'a>,
    name: &str,
    health: &NodeHealth,
    status: Status,
    now: Instant,
    size: Size,
) -> Row<'a> {
    let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" {name}"));
    row.tab(PROBE_COLUMN);

    let is_reported_unhealthy = health.is_unhealthy;
    let (probe_style, probe_result) = if is_reported_unhealthy {
        (StyleRole::Candidate, "fail")
    } else {
        (StyleRole::Text, "pass")
    };
    row.add(probe_style, format!("{probe_result:<6}"));

    let (glyph, status_style) = status.mark();
    let status_text = format!("{glyph} {}", status.label());
    row.add(status_style, format!("{status_text:<STATUS_WIDTH$}"));

    if size.width >= WIDE_TABLE_WIDTH {
        for cell in Cell::ALL {
            let style = if cell == health.cell { StyleRole::Text } else { StyleRole::Muted };
            row.add(style, format!("{:>DURATION_WIDTH$}", seconds(health.time_in(cell, now))));
        }
    }
    row
}

/// Formats a duration in seconds, with one decimal below 10 s: `2.1`, `61`. The result takes at
/// most four columns, even for the longest run.
fn seconds(span: Span) -> String {
    match span.0 {
        0 => "–".to_owned(),
        micros @ ..10_000_000 => format!("{}.{}", micros / 1_000_000, micros / 100_000 % 10),
        micros => (micros / 1_000_000).to_string(),
    }
}

/// The statuses that a monitor's summary row lists, in display order, each with its description.
/// The row puts the name of the monitor's probe before the description: "PROBE passes, client
/// requests fail".
const SUMMARY_STATUSES: [(Status, &str); 6] = [
    (Status::Gray, "passes, client requests fail"),
    (Status::Undetected, "has not raised an alarm"),
    (Status::FalseAlarm, "fails, clients are served"),
    (Status::Masked, "fails, clients are served"),
    (Status::Detected, "fails"),
    (Status::Recovering, "or clients saw recent failures"),
];

/// Builds a row that compares a monitor's reports with what clients experience.
pub(super) fn monitor_summary<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    config: &MonitorConfig,
) -> Row<'a> {
    let MonitorConfig { monitor, probe, .. } = *config;
    let observed = observed_health(run);
    let mut statuses = Vec::new();
    for node in &run.snapshot.nodes {
        if let Some(health) = node_health(observed, node.address, monitor) {
            statuses
                .push((node.address, Status::classify(run, node.address, monitor, health.cell)));
        }
    }

    let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" monitor {monitor} "));
    let mut has_problem = false;
    for (status, description) in SUMMARY_STATUSES {
        let nodes: Vec<Address> =
            statuses.iter().filter(|(_, other)| *other == status).map(|(node, _)| *node).collect();
        if nodes.is_empty() {
            continue;
        }
        if has_problem {
            row.add(StyleRole::Muted, " · ");
        }
        let names = fault_descriptions::group(nodes.into_iter(), NODE_NAMES_MAX);
        let (glyph, style) = status.mark();
        row.add(style, format!("{glyph} {names} {}: {probe} {description}", status.label()));
        has_problem = true;
    }

    if !has_problem {
        let (glyph, style) = Status::Healthy.mark();
        row.add(style, format!("{glyph} {probe} passes on all nodes"));
    }
    row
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
