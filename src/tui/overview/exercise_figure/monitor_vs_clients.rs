//! An exercise figure with two timelines: the health monitors' alarms, and the clients' slow or
//! failed requests.
//!
//! ```text
//! MONITOR: █ alarm for n1
//! ──────────────█████─────
//! REQUESTS: ▲ slow ✗ failed
//! ────────▲▲✗✗✗✗✗✗▲───────
//! ```

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use faultlab_lab::MilestoneEvent;
use faultlab_lab::session::request_log::Status;
use faultlab_lab::text::fault_descriptions::names;
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{Address, Instant};
use ratatui::layout::Rect;

use crate::tui::overview::client_status::Alarms;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Height in rows: two timelines, each with a label above it.
pub(super) const HEIGHT: u16 = 4;
/// The most nodes that the monitors' label lists by name.
const NAMES_MAX: usize = 3;

/// Draws the monitor and client timelines. They start at column `indent`, so that they line up with
/// a latency chart below them.
pub(super) fn draw(
    run: &RunView<'_>,
    Period { start, end }: Period,
    indent: u16,
    canvas: &mut Canvas<'_>,
) {
    let area = canvas.area;
    let last_column = area.width.saturating_sub(indent + 1);
    let monitors = Timeline { start, end, left: area.x + indent, last_column, y: area.y + 1 };
    let alarmed_nodes = draw_alarms(run, monitors, canvas);
    canvas.put_first_fit(area, &monitor_labels(run, &alarmed_nodes), StyleRole::Text);

    let requests = Timeline { y: area.y + 3, ..monitors };
    let legend = draw_bad_requests(run, requests, canvas);
    let labels = [format!("REQUESTS: {legend}"), legend.to_owned()];
    canvas.put_first_fit(Rect { y: area.y + 2, ..area }, &labels, StyleRole::Text);
}

/// A row of the screen that represents a period of time.
#[derive(Clone, Copy)]
struct Timeline {
    start: Instant,
    end: Instant,
    /// The screen position of column 0.
    left: u16,
    y: u16,
    last_column: u16,
}

impl Timeline {
    fn column(self, at: Instant) -> u16 {
        let last = u64::from(self.last_column);
        let duration = self.end.since(self.start).0.max(1);
        (at.since(self.start).0 * last / duration).min(last) as u16
    }

    fn fill(
        self,
        columns: RangeInclusive<u16>,
        glyph: char,
        style: StyleRole,
        canvas: &mut Canvas<'_>,
    ) {
        for column in columns {
            canvas.glyph(self.left + column, self.y, glyph, style);
        }
    }
}

/// Draws the monitors' timeline. Returns the nodes with an alarm that was raised in its period or
/// is still active.
fn draw_alarms(run: &RunView<'_>, timeline: Timeline, canvas: &mut Canvas<'_>) -> Vec<Address> {
    let now = timeline.column(run.snapshot.now);
    if run.snapshot.monitors > 0 {
        timeline.fill(0..=now, '─', StyleRole::Healthy, canvas);
    }

    let mut active_alarms = Alarms::new();
    let mut alarmed_nodes = BTreeSet::new();
    let next_record = run.session.next_record();
    for report in run.session.milestones().take_while(|milestone| milestone.record < next_record) {
        let MilestoneEvent::HealthChanged { monitor, node, healthy, .. } = report.event else {
            continue;
        };
        if healthy {
            active_alarms.remove(&(monitor, node));
        } else {
            active_alarms.insert((monitor, node));
            if report.at >= timeline.start {
                alarmed_nodes.insert(node);
            }
        }

        // Fill the timeline from this health report up to now; later reports overwrite part of it.
        let column = timeline.column(report.at);
        if active_alarms.is_empty() {
            // Start a healthy period one column late, so that a brief alarm stays visible.
            let first = if report.at > timeline.start { column + 1 } else { column };
            timeline.fill(first..=now, '─', StyleRole::Healthy, canvas);
        } else {
            timeline.fill(column..=now, '█', StyleRole::Active, canvas);
        }
    }
    alarmed_nodes.extend(active_alarms.iter().map(|(_, node)| *node));
    alarmed_nodes.into_iter().collect()
}

/// Returns alternative labels for the monitors' timeline, longest first.
fn monitor_labels(run: &RunView<'_>, alarmed_nodes: &[Address]) -> Vec<String> {
    if run.snapshot.monitors == 0 {
        vec!["no monitor".to_owned()]
    } else if alarmed_nodes.is_empty() {
        vec!["MONITOR: no alarm, all checks pass".to_owned(), "MONITOR: no alarm".to_owned()]
    } else {
        let nodes = names(alarmed_nodes, NAMES_MAX);
        vec![format!("MONITOR: █ alarm for {nodes}"), "MONITOR: █ alarm".to_owned()]
    }
}

/// Draws the clients' timeline, and returns the legend for the marks on it.
fn draw_bad_requests(
    run: &RunView<'_>,
    timeline: Timeline,
    canvas: &mut Canvas<'_>,
) -> &'static str {
    timeline.fill(0..=timeline.column(run.snapshot.now), '─', StyleRole::Healthy, canvas);

    let mut slow_columns = Vec::new();
    let mut failed_columns = Vec::new();
    let newest_first = run.session.requests().newest(run.session.next_record());
    for request in newest_first.take_while(|request| request.at >= timeline.start) {
        if request.status == Status::Slow {
            slow_columns.push(timeline.column(request.at));
        } else if !request.status.is_good() {
            failed_columns.push(timeline.column(request.at));
        }
    }

    // A failure is drawn last, so that it covers a slow request in the same column.
    for (columns, glyph) in [(&slow_columns, '▲'), (&failed_columns, '✗')] {
        for &column in columns {
            timeline.fill(column..=column, glyph, StyleRole::Failure, canvas);
        }
    }

    let has_slow = !slow_columns.is_empty();
    let has_failed = !failed_columns.is_empty();
    match (has_slow, has_failed) {
        (true, true) => "▲ slow ✗ failed",
        (true, false) => "▲ slow",
        (false, true) => "✗ failed",
        (false, false) => "none slow",
    }
}
