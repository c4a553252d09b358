//! Draws the dashboard, on which the learner investigates an incident:
//!
//! ```text
//! header       the case, the error budget and the time that is left
//! banner       the "page", which is the alert that called the learner
//! charts       the clients' requests
//! table        a row for each node
//! panels       the logs, and the learner's *steps* (probes and actions)
//! controls     the keys, and the question to answer
//! ```
//!
//! The header, banner, table and controls are always drawn. The charts shrink or go on a small
//! screen, and the panels get the rows that remain.

use faultlab_course::oncall::guide::Advice;
use faultlab_course::oncall::investigation::Dashboard;
use faultlab_course::oncall::observe::alerts::ALERT_WINDOW;
use faultlab_course::oncall::observe::probe::PROBE_TIME;
use faultlab_course::oncall::observe::telemetry::{LogLine, Telemetry, before};
use faultlab_course::oncall::{Node, risk};
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_support::english;
use itertools::Itertools;
use ratatui::layout::Rect;

use super::{charts, controls, guide, node_table, text};
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::screen::frame::Frame;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The width from which the header has the error budget, and the logs and steps are side by side.
const WIDE_FROM: usize = 110;
/// The height from which the banner has all its paragraphs.
const FULL_BANNER_FROM: usize = 30;
/// The height from which the logs and steps have a blank row above and below them.
const SPACING_FROM: usize = 34;
/// The rows that the charts leave for the panels: a heading and one line.
const PANEL_HEIGHT_MIN: usize = 2;
/// The clients' first chart gets one row for this many rows of the screen, up to a maximum.
const SCREEN_ROWS_PER_CHART_ROW: usize = 11;
const CHART_HEIGHT_MAX: usize = 6;
/// Side by side, the logs get this share of the width, up to a maximum. That includes the gap.
const LOGS_WIDTH_TWENTIETHS: u16 = 11;
const LOGS_WIDTH_MAX: u16 = 80;
const PANEL_GAP: u16 = 2;
/// The columns that a frame may leave blank at the two edges of the screen together.
const MARGINS: usize = 2;
const BUDGET_BAR_WIDTH: usize = 12;

/// Draws the dashboard. In the guided case, `advice` replaces the usual keys.
pub(super) fn draw(
    frame: &mut Frame<'_, '_>,
    dashboard: &Dashboard,
    selected: Node,
    advice: Option<Advice>,
    drawn: &mut Drawn,
) {
    let height = usize::from(frame.area.height);
    let banner = text::banner(dashboard, height >= FULL_BANNER_FROM);
    let mut rows = vec![header(frame, dashboard)];
    rows.extend(frame.banner("PAGED", StyleRole::Failure, &banner));

    let table = node_table::rows(frame, &dashboard.telemetry, Some(selected));
    let controls = match advice {
        Some(advice) => guide::rows(frame, advice, selected),
        None => controls::rows(frame, dashboard, selected),
    };
    let essential_rows = rows.len() + table.len() + controls.len();
    rows.extend(fitted_charts(frame, dashboard, essential_rows));

    // A click on a node's row selects it. The table's first row has the headings.
    for Node(index) in dashboard.telemetry.system.nodes() {
        let y = frame.area.y + (rows.len() + 1 + index) as u16;
        drawn.rows.push((Rect { y, height: 1, ..frame.area }, index));
    }
    rows.extend(table);

    let mut rows_below_panels = controls.len();
    if height >= SPACING_FROM {
        rows.push(frame.row());
        rows_below_panels += 1;
    }
    let panel_height = height.saturating_sub(rows.len() + rows_below_panels);
    frame.draw_rows(0, &rows);
    draw_panels(frame, dashboard, rows.len(), panel_height);
    frame.draw_rows(height.saturating_sub(controls.len()).max(rows.len()), &controls);
}

/// Returns as much of the clients' charts as fits on the screen with `essential_rows` other rows.
fn fitted_charts<'a>(
    frame: &Frame<'a, '_>,
    dashboard: &Dashboard,
    essential_rows: usize,
) -> Vec<Row<'a>> {
    let height = usize::from(frame.area.height);
    let chart_height = (height / SCREEN_ROWS_PER_CHART_ROW).clamp(1, CHART_HEIGHT_MAX);
    let mut charts = charts::clients(frame, dashboard, chart_height);

    // If one row is missing, drop the last one, which is the NODES heading. If more are missing,
    // keep only the first, which is the CLIENTS heading with its counts of bad requests.
    let excess = (essential_rows + charts.len() + PANEL_HEIGHT_MIN).saturating_sub(height);
    match excess {
        0 => {}
        1 => _ = charts.pop(),
        _ => charts.truncate(1),
    }
    // Drop the CLIENTS heading too if it would push the controls off the screen.
    if essential_rows + charts.len() > height {
        charts.clear();
    }
    charts
}

/// Returns the top row: the title, the error budget if it fits, and the time that is left.
pub(super) fn header<'a>(frame: &Frame<'a, '_>, dashboard: &Dashboard) -> Row<'a> {
    let budget = if frame.width() >= WIDE_FROM {
        error_budget(frame, &dashboard.telemetry)
    } else {
        frame.row()
    };
    let time_left = match dashboard.steps_left {
        0 if dashboard.is_ongoing() => "time for repairs only".to_owned(),
        0 => "no time left".to_owned(),
        steps => format!("{} of {} left", english::count(steps, "step"), format_exact(PROBE_TIME)),
    };
    let titles = text::titles(dashboard.number, dashboard.is_exam);
    frame.header(&titles, budget.say(StyleRole::Accent, time_left))
}

/// Draws a bar of the incident's bad requests as a share of those that it may cost. The count
/// includes the requests that raised the first alert.
fn error_budget<'a>(frame: &Frame<'a, '_>, telemetry: &Telemetry) -> Row<'a> {
    let bad_requests = telemetry.traffic_since(before(telemetry.paged_at, ALERT_WINDOW)).bad();
    let percent = bad_requests * 100 / text::ERROR_BUDGET;
    let filled = (percent as usize * BUDGET_BAR_WIDTH).div_ceil(100).min(BUDGET_BAR_WIDTH);
    let usage = if percent < 100 { format!(" {percent}% used   ") } else { " spent   ".into() };
    frame
        .row()
        .say(StyleRole::Muted, "error budget ")
        .say(StyleRole::Failure, "█".repeat(filled))
        .say(StyleRole::Border, "·".repeat(BUDGET_BAR_WIDTH - filled))
        .say(StyleRole::Muted, usage)
}

/// Draws the logs and the learner's steps in `height` rows, starting at row `top`.
fn draw_panels(frame: &mut Frame<'_, '_>, dashboard: &Dashboard, top: usize, height: usize) {
    let key_name = frame.hints.name(Command::Logs);
    let logs_key = if key_name.is_empty() { None } else { Some(key_name.as_str()) };
    // On a narrow screen, stack the panels. The steps come first, and the logs get what is left.
    if frame.width() < WIDE_FROM {
        let mut rows = Vec::new();
        if !dashboard.probe_results.is_empty() || !dashboard.actions.is_empty() {
            rows = steps(frame, dashboard, height, logs_key);
        }
        rows.extend(logs(frame, dashboard, height.saturating_sub(rows.len()), logs_key));
        frame.draw_rows(top, &rows);
        return;
    }

    // Put the logs on the left and the steps on the right, by narrowing the frame to each in turn.
    let whole = frame.area;
    let left_width = (whole.width * LOGS_WIDTH_TWENTIETHS / 20).min(LOGS_WIDTH_MAX);
    frame.area = Rect { width: left_width - PANEL_GAP, ..whole };
    frame.draw_rows(top, &logs(frame, dashboard, height, logs_key));
    frame.area = Rect { x: whole.x + left_width, width: whole.width - left_width, ..whole };
    frame.draw_rows(top, &steps(frame, dashboard, height, logs_key));
    frame.area = whole;
}

/// Returns a heading and the newest distinct log lines that fit in `height` rows, oldest first. The
/// heading names `logs_key`, the key that opens the full logs, if there is one.
pub(super) fn logs<'a>(
    frame: &Frame<'a, '_>,
    dashboard: &Dashboard,
    height: usize,
    logs_key: Option<&str>,
) -> Vec<Row<'a>> {
    if height < 2 {
        return Vec::new();
    }
    let mut newest: Vec<&LogLine> = Vec::new();
    for line in dashboard.telemetry.log.iter().rev() {
        let is_repeat =
            newest.iter().any(|newer| newer.source == line.source && newer.event == line.event);
        let has_room_below_heading = newest.len() + 1 < height;
        if !is_repeat && has_room_below_heading {
            newest.push(line);
        }
    }

    let heading = if let Some(key) = logs_key {
        let long = format!("seconds since the page; {key} shows all");
        let short = format!("{key} shows all");
        frame.heading("LOGS", &[&long, &short], frame.width())
    } else {
        frame.heading("LOGS", &["seconds since the page"], frame.width())
    };
    let mut rows = vec![heading];
    rows.extend(newest.iter().rev().map(|line| frame.log_row(&dashboard.telemetry, line)));
    rows
}

/// Returns a heading and the newest probes and actions that fit in `height` rows, oldest first. The
/// heading may name `logs_key`, the key that opens the full logs and the list of all steps.
pub(super) fn steps<'a>(
    frame: &Frame<'a, '_>,
    dashboard: &Dashboard,
    height: usize,
    logs_key: Option<&str>,
) -> Vec<Row<'a>> {
    let steps = text::steps(dashboard);
    let mut rows = Vec::new();
    let mut shown = 0;
    // Add steps from the newest, while they leave a row for the heading. Always add the newest.
    for step in steps.iter().rev() {
        let older_rows = step_rows(frame, step);
        if shown > 0 && rows.len() + older_rows.len() >= height {
            break;
        }
        rows.splice(0..0, older_rows);
        shown += 1;
    }
    if steps.is_empty() && !dashboard.is_exam {
        rows = frame.paragraph(StyleRole::Muted, &text::how_to_play(&frame.hints.hint(&UP_DOWN)));
    }

    // A panel that has the full width is stacked above the logs, and may have displaced them.
    let is_full_width = frame.width() + MARGINS >= usize::from(frame.buf.area.width);
    let may_hide_something = shown < steps.len() || is_full_width;
    let heading = if may_hide_something && let Some(key) = logs_key {
        frame.heading("YOUR STEPS", &[&format!("{key} shows all, and the logs")], frame.width())
    } else {
        frame.heading("YOUR STEPS", &[], frame.width())
    };
    rows.insert(0, heading);
    rows.truncate(height);
    rows
}

/// Wraps a step, with its title in bold and its later rows indented.
fn step_rows<'a>(frame: &Frame<'a, '_>, step: &text::Step) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    for line in wrapped(&step.text(), frame.width() - 2) {
        if rows.is_empty()
            && let Some(after_title) = line.strip_prefix(step.title.as_str())
        {
            let title = frame.row().say(StyleRole::Title, step.title.clone());
            rows.push(title.say(StyleRole::Text, after_title.to_owned()));
        } else {
            rows.push(frame.row().say(StyleRole::Text, format!("  {line}")));
        }
    }
    rows
}

/// Returns the text for a screen reader: the learner's latest step or else the page, and then the
/// selected node's metrics.
pub(super) fn aloud(dashboard: &Dashboard, selected: Node) -> String {
    let telemetry = &dashboard.telemetry;
    let opening = match text::steps(dashboard).last() {
        Some(step) => format!("{}.", step.text()),
        None => text::banner(dashboard, true).join(" "),
    };
    let cells = node_table::cells(telemetry, selected);
    let metrics = cells.iter().map(|cell| format!("{} {}", cell.heading, cell.value)).join(", ");
    match risk::of(dashboard, selected) {
        // The exam has no actions, so its screen does not warn of their risks either.
        Some(risk) if !dashboard.is_exam => {
            format!("{opening} {metrics}. {}", text::risk(telemetry.system, selected, risk))
        }
        _ => format!("{opening} {metrics}."),
    }
}
