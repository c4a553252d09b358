//! Single panels of the dashboard, for a lesson that teaches how to read it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{charts, dashboard, node_table, text};
use crate::lessons::course::format::{Member, Panel};
use crate::oncall::Node;
use crate::oncall::case::dealer::Dealer;
use crate::oncall::case::number::CaseNumber;
use crate::oncall::investigation::{Dashboard, Investigation};
use crate::oncall::observe::probe::Probe;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::theme::StyleRole;

/// The rows of the logs and of the probes, with their headings.
const LIST_ROWS: usize = 5;
/// From this height, the charts are twice as high.
const TALL: u16 = 15;

/// Deals the case of a cast's `Dashboard`, and probes it.
pub(crate) fn deal(member: &Member) -> Option<Dashboard> {
    let Member::Dashboard { case, probed, .. } = member else { return None };
    let mut investigation = Investigation::new(Dealer::deal(CaseNumber::new(*case)?));
    let system = investigation.dashboard.telemetry.system;
    if let Some(node) = system.nodes().find(|it| Some(system.name(*it)) == probed.as_deref()) {
        investigation.probe(Probe::Ping(node)).ok()?;
        investigation.probe(Probe::Requests(node)).ok()?;
    }
    Some(investigation.dashboard)
}

/// Returns the number of rows that the panels need.
pub(crate) fn draw(
    context: &Context<'_>,
    seen: &Dashboard,
    panels: &[Panel],
    area: Rect,
    buf: &mut Buffer,
) -> u16 {
    let mut frame = Frame::new("", context, area, buf);
    frame.area = area;
    let chart_rows = match panels {
        [Panel::Clients] | [Panel::Page, Panel::Clients] if area.height >= TALL => 6,
        [Panel::Clients] | [Panel::Page, Panel::Clients] => 3,
        _ => 2,
    };
    let rows = |panel: &Panel| match panel {
        Panel::Page => frame.paragraph(StyleRole::Text, &format!("PAGED {}", text::paged(seen))),
        Panel::Clients => {
            let mut rows = charts::clients(&frame, seen, chart_rows);
            // Its last row is the heading of the nodes.
            rows.truncate(rows.len() - usize::from(!panels.contains(&Panel::Nodes)));
            rows
        }
        Panel::Nodes => node_table::rows(&frame, &seen.telemetry, Node(usize::MAX)),
        Panel::Logs => dashboard::logs(&frame, seen, LIST_ROWS, ""),
        Panel::Probes => dashboard::steps(&frame, seen, LIST_ROWS, ""),
    };
    let rows: Vec<_> = panels.iter().flat_map(rows).collect();
    frame.draw_rows(0, &rows);
    rows.len() as u16
}
