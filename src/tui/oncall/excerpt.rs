//! Single panels of the dashboard, for a lesson that teaches how to read it.

use faultlab_course::lessons::course::format::{Member, Panel};
use faultlab_course::oncall::case::dealer::Dealer;
use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::investigation::{Dashboard, Investigation};
use faultlab_course::oncall::observe::probe::Probe;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{charts, dashboard, node_table, text};
use crate::tui::screen::Context;
use crate::tui::screen::frame::Frame;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The rows of the logs and of the probes, with their headings.
const LIST_ROWS: usize = 5;
/// From this height, the charts are twice as high.
const TALL_FROM: u16 = 15;

/// If `member`, an item of a lesson's picture, is a dashboard, simulates its case and probes the
/// node that it names.
pub(crate) fn deal(member: &Member) -> Option<Dashboard> {
    let Member::Dashboard { case, probed, .. } = member else { return None };
    let mut investigation = Investigation::new(Dealer::deal(CaseNumber::new(*case)?));
    let system = investigation.dashboard.telemetry.system;
    if let Some(name) = probed.as_deref()
        && let Some(node) = system.nodes().find(|node| system.name(*node) == name)
    {
        investigation.probe(Probe::Ping(node)).ok()?;
        investigation.probe(Probe::Requests(node)).ok()?;
    }
    Some(investigation.dashboard)
}

/// Draws the panels one below the other, and returns the number of rows that they need.
pub(crate) fn draw(
    context: &Context<'_>,
    dashboard: &Dashboard,
    panels: &[Panel],
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let mut frame = Frame::new("", context, area, buf);
    // An excerpt has no margins.
    frame.area = area;

    // No key opens the full logs in a lesson.
    let logs_key = None;
    let mut rows = Vec::new();
    for panel in panels {
        rows.extend(match panel {
            // The "page" is the alert that called the learner.
            Panel::Page => {
                frame.paragraph(StyleRole::Text, &format!("PAGED {}", text::paged(dashboard)))
            }
            Panel::Clients => client_charts(&frame, dashboard, panels),
            Panel::Nodes => node_table::rows(&frame, &dashboard.telemetry, None),
            Panel::Logs => dashboard::logs(&frame, dashboard, LIST_ROWS, logs_key),
            Panel::Probes => dashboard::steps(&frame, dashboard, LIST_ROWS, logs_key),
        });
    }
    frame.draw_rows(0, &rows);
    rows.len() as u16
}

fn client_charts<'a>(
    frame: &Frame<'a, '_>,
    dashboard: &Dashboard,
    panels: &[Panel],
) -> Vec<Row<'a>> {
    // The charts get more rows if they are alone, or share the picture only with the alert.
    let height = match panels {
        [Panel::Clients] | [Panel::Page, Panel::Clients] if frame.area.height >= TALL_FROM => 6,
        [Panel::Clients] | [Panel::Page, Panel::Clients] => 3,
        _ => 2,
    };
    let mut rows = charts::clients(frame, dashboard, height);
    // The last row is the heading for the table of nodes. Drop it if no table follows.
    if !panels.contains(&Panel::Nodes) {
        rows.pop();
    }
    rows
}
