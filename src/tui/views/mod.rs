//! The panes of the lab, one view per module.
//!
//! A view reads a `RunView` and draws it. It handles no input and never changes the run. Shared
//! helpers are in `widgets`.
//!
//! To add a view, create a module with a type that implements `View`, add a `Pane` variant, list
//! the type in `VIEWS`, and give it a position in `pane_layout`.

mod client_vs_monitor_health;
pub mod clients;
pub mod cluster_pane;
pub mod diagnostic_log;
pub mod events;
pub mod fault_chain;
pub mod inspector;
mod messages_in_flight;
pub mod pane_layout;
pub mod sequence_diagram;
pub mod timeline;
pub mod view_inputs;

use pane_layout::{HEIGHT_MIN, WIDTH_MIN};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};

use super::widgets::styled_row::Row;
use super::widgets::theme::{StyleRole, Theme};
#[doc(hidden)]
pub use crate::compat::modules::tui_views::*;
use crate::lab::session::track_service_calls::Phase;
use crate::lab::{Kind, Milestone, Origin, Session};
use crate::oracles::finding::format_count;
use crate::sim::EventId;
use crate::sim::{CrashDurability, NodeSnapshot};
use crate::tui::widgets::styled_row::capitalised;

/// All views, in the order in which the Tab key cycles through them.
pub static VIEWS: [&dyn View; 7] = [
    &cluster_pane::Grid,
    &fault_chain::Chain,
    &inspector::Inspector,
    &clients::Clients,
    &events::Events,
    &diagnostic_log::Log,
    &timeline::Timeline,
];

/// Maximum number of trace records that a view reads per frame. Older ones are ignored.
pub(super) const RECORDS_READ_MAX: usize = 6_000;
/// Maximum number of milestones (notable events, such as elections and faults) that a view reads
/// per frame.
const MILESTONES_READ_MAX: usize = 20_000;

/// Returns the view of a pane.
pub fn view(pane: Pane) -> &'static dyn View {
    let found = VIEWS.iter().find(|view| view.pane() == pane);
    *found.expect("a test looks for the view of each pane")
}

/// Draws the title bar and every pane that fits, and adds the clickable regions to `hits`.
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = area.intersection(buf.area);
    if area.is_empty() {
        return;
    }
    buf.set_style(area, options.ink(StyleRole::Text));
    if pane_layout::too_small(area) {
        too_small(options.theme, area, buf);
        return;
    }
    draw_title_bar(run, options, pane_layout::title(area), buf);
    for (pane, place) in pane_layout::panes(area, options.focus) {
        hits.push(Hit { area: place, pane, target: Selection::Nothing });
        view(pane).render(run, options, place, buf, hits);
    }
    options.theme.finish(area, buf);
}

/// Draws a single pane over the whole area below the title bar.
pub fn draw_one(
    pane: Pane,
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = area.intersection(buf.area);
    if area.is_empty() || pane_layout::too_small(area) {
        draw(run, options, area, buf, hits);
        return;
    }
    buf.set_style(area, options.ink(StyleRole::Text));
    draw_title_bar(run, options, pane_layout::title(area), buf);
    let place = Rect { y: area.y + 1, height: area.height - 1, ..area };
    hits.push(Hit { area: place, pane, target: Selection::Nothing });
    view(pane).render(run, options, place, buf, hits);
    options.theme.finish(area, buf);
}

/// Draws a notice that the terminal is too small, with the required size.
pub fn too_small(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (width, height) = (area.width, area.height);
    let text = format!("too small: {width}x{height}, needs {WIDTH_MIN}x{HEIGHT_MIN}");
    let middle = Rect { y: area.y + height / 2, height: 1, ..area };
    Row::new(theme).say(StyleRole::Accent, text).draw(middle, buf);
    theme.finish(area, buf);
}

/// Draws the title bar: the scenario, branch, seed and playback state.
fn draw_title_bar(run: &RunView<'_>, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
    let session = run.session;
    // Show the scenario's title until the user injects a fault, and then the protocol and cluster
    // size. The title describes only the scripted faults, so it would be misleading.
    let is_changed = run.faults.iter().any(|(fault, _)| fault.origin == Origin::Hand);
    let title = if is_changed { cluster_title(run) } else { session.scenario().title.clone() };
    let row =
        Row::new(options.theme).say(StyleRole::Accent, "faultlab ").say(StyleRole::Title, title);
    let mut state = Row::new(options.theme);
    if session.branch() != "main" {
        state.add(StyleRole::Muted, format!("{}  ", session.branch().to_owned()));
    }
    state.add(StyleRole::Muted, format!("seed {}  ", session.seed()));
    match (session.in_past(), options.pace.running) {
        (true, true) => state.add(StyleRole::Past, " PAST, running "),
        (true, false) => state.add(StyleRole::Past, " PAST "),
        (false, true) => state.add(StyleRole::Healthy, "▶ running"),
        (false, false) => state.add(StyleRole::Title, "paused"),
    }
    let left = usize::from(area.width).saturating_sub(state.width() + 1);
    row.draw(Rect { width: left as u16, ..area }, buf);
    state.draw_right(area, 0, buf);
}

/// Draws a pane's top border, with its title and a right-aligned note. Returns the area below it.
fn draw_pane_border(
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

/// Returns the number of columns available for text to the right of the title on a pane's top
/// border.
fn note_width(view: &dyn View, area: Rect) -> usize {
    // Subtract the title's width and seven columns of padding: four around the title, and three
    // around the right-aligned text.
    usize::from(area.width).saturating_sub(view.title().len() + 7)
}

/// Iterates over the run's milestones (notable events) up to the playback position, newest first.
/// Skips findings that merely reflect a node's outage.
fn milestones_so_far(session: &Session) -> impl Iterator<Item = &Milestone> {
    let next = session.next_record();
    let newest_first = session.milestones().rev().take(MILESTONES_READ_MAX);
    let so_far = newest_first.skip_while(move |milestone| milestone.record >= next);
    so_far.filter(|milestone| !milestone.is_explained_by_outage(session))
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
            format_count(services, "service"),
            format_count(instances, "instance")
        );
    }
    let name = capitalised(match run.session.custom_protocol() {
        Some(custom) => custom.name(),
        None => scenario.protocol.entry().display_name(),
    });
    format!("{name}, {}", format_count(nodes, "node"))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pane_has_one_view() {
        for pane in Pane::ALL {
            assert_eq!(view(pane).pane(), pane);
        }
        assert_eq!(VIEWS.len(), Pane::ALL.len());
    }
}
