//! The panes of the lab, one view per module.
//!
//! A view reads a `RunView` and draws it. It handles no input and never changes the run. Shared
//! helpers are in `widgets`.
//!
//! `overview::details` puts the panes together, and adds those that the overview's widgets draw.

mod client_vs_monitor_health;
pub mod clients;
pub mod diagnostic_log;
pub mod events;
pub mod inspector;
pub(crate) mod lifelines;
pub(crate) mod message_chart;
pub(super) mod messages_in_flight;
pub mod pane_layout;
pub mod sequence_diagram;
pub(crate) mod time_axis;
pub mod timeline;
pub mod view_inputs;

use pane_layout::{FULL_HEIGHT, FULL_WIDTH};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use view_inputs::{RunView, Selection, View, ViewOptions};

use super::widgets::styled_row::Row;
use super::widgets::theme::{StyleRole, Theme};
#[doc(hidden)]
pub use crate::compat::modules::tui_views::*;
pub use crate::compat::moved::tui_views::*;
use crate::english;
use crate::lab::session::track_service_calls::Phase;
use crate::lab::{Kind, Milestone, Session};
use crate::sim::{CrashDurability, EventId, NodeSnapshot};

/// Maximum number of trace records that a view reads per frame. Older ones are ignored.
pub(super) const RECORDS_READ_MAX: usize = 6_000;
/// Maximum number of milestones (notable events, such as elections and faults) that a view reads
/// per frame.
const MILESTONES_READ_MAX: usize = 20_000;

/// Draws a notice that the terminal is too small, with the required size.
pub fn too_small(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (width, height) = (area.width, area.height);
    let needs = format!("needs {FULL_WIDTH}x{FULL_HEIGHT}");
    let mut text = format!("too small: {width}x{height}, {needs}");
    let middle = Rect { y: area.y + height / 2, height: 1, ..area };
    if text.len() > usize::from(width) {
        text = needs;
        if middle.y > area.y {
            let above = Rect { y: middle.y - 1, ..middle };
            Row::new(theme).say(StyleRole::Accent, "too small").draw(above, buf);
        }
    }
    Row::new(theme).say(StyleRole::Accent, text).draw(middle, buf);
    theme.finish(area, buf);
}

/// Draws a pane's top border, with its title and a right-aligned note. Returns the area below it.
pub(super) fn draw_pane_border(
    view: &dyn View,
    note: &Row<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) -> Rect {
    let area = area.intersection(buf.area);
    if area.is_empty() {
        return area;
    }
    let focused = options.focus == view.pane();
    let rule = "─".repeat(usize::from(area.width));
    Row::new(options.theme).say(StyleRole::Border, rule).draw(area, buf);
    let (mark, style) =
        if focused { (" ▸ ", StyleRole::Accent) } else { (" ", StyleRole::Title) };
    let title = Row::new(options.theme).say(style, mark).say(style, view.title()).say(style, " ");
    title.draw(Rect { x: area.x + 1, width: area.width - 1, ..area }, buf);
    if !note.is_empty() {
        let right = Rect { width: area.width.saturating_sub(1), ..area };
        note.draw_right(right, title.width() + 2, buf);
    }
    Rect { y: area.y + 1, height: area.height - 1, ..area }
}

/// Iterates over the run's milestones (notable events) up to the playback position, newest first.
/// Skips findings whose label would mislead.
fn milestones_so_far(session: &Session) -> impl Iterator<Item = &Milestone> {
    let next = session.next_record();
    let newest_first = session.milestones().rev().take(MILESTONES_READ_MAX);
    let so_far = newest_first.skip_while(move |milestone| milestone.record >= next);
    so_far.filter(|milestone| !milestone.is_mislabelled(session))
}

/// Iterates over the errors and failures found up to the playback position, newest first, each with
/// the id of the trace record that raised it.
fn found_so_far(session: &Session) -> impl Iterator<Item = (EventId, &Milestone)> {
    milestones_so_far(session)
        .filter(|milestone| matches!(milestone.kind(), Kind::Error | Kind::Failure | Kind::Gray))
        .map(|milestone| (milestone.record, milestone))
}

/// Returns whether `target` is the selected event, node or link.
fn is_selected(options: &ViewOptions<'_>, target: Selection) -> bool {
    match target {
        Selection::Nothing => false,
        Selection::Record(id) => options.event == Some(id) || options.target == target,
        _ => options.target == target,
    }
}

/// Names the protocol and the size of the cluster.
pub(super) fn cluster_title(run: &RunView<'_>) -> String {
    let (scenario, nodes) = (run.session.scenario(), run.scene.nodes.len());
    if let Some(services) = scenario.services() {
        let is_wanted = |node: &&NodeSnapshot| phase(run, node) != Phase::Standby;
        let instances = run.scene.nodes.iter().filter(is_wanted).count();
        return format!(
            "{}, {}",
            english::count(services, "service"),
            english::count(instances, "instance")
        );
    }
    let name = english::capitalised(match run.session.custom_protocol() {
        Some(custom) => custom.name(),
        None => scenario.protocol.entry().display_name(),
    });
    format!("{name}, {}", english::count(nodes, "node"))
}

/// Returns whether a node's process is running, starting or on standby.
pub(super) fn phase(run: &RunView<'_>, node: &NodeSnapshot) -> Phase {
    run.session.call_meter().map_or(Phase::Running, |meter| meter.instance(node.address).phase)
}

/// Returns whether to show a node's disk status. For a service instance, it is shown only if the
/// disk is faulty.
fn has_disk(run: &RunView<'_>, node: &NodeSnapshot) -> bool {
    run.session.scenario().services().is_none() || node.mood != CrashDurability::Durable
}
