//! The panes of the lab, which is the screen that shows a running simulation. There is one view per
//! module, and this file has the helpers that several of them use.
//!
//! A view reads a `RunView` and draws it. It handles no input and never changes the run. General
//! drawing code is in `widgets`. `overview::details` puts the panes together, and adds those that
//! the overview's widgets draw.
//!
//! The user can rewind a run, so the *playback position* may be earlier than the furthest time
//! simulated. A *milestone* is a notable event, such as an election or a fault. A *finding* is a
//! milestone at which an oracle (a checker of the run) reported an error or a failure.

mod client_vs_monitor_health;
pub(crate) mod clients;
pub(crate) mod diagnostic_log;
pub(crate) mod events;
pub(crate) mod inspector;
pub(crate) mod lifelines;
pub(crate) mod message_chart;
pub(super) mod messages_in_flight;
pub(crate) mod pane_layout;
pub mod sequence_diagram;
pub(crate) mod time_axis;
pub(crate) mod timeline;
pub mod view_inputs;

use faultlab_lab::session::track_service_calls::Phase;
use faultlab_lab::{Kind, Milestone, Session};
use faultlab_sim::NodeSnapshot;
use faultlab_support::english;
use pane_layout::{FULL_HEIGHT, FULL_WIDTH};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use view_inputs::{Pane, RunView, Selection, View, ViewOptions};

use super::widgets::styled_row::Row;
use super::widgets::theme::{StyleRole, Theme};

/// Maximum number of trace records that a view reads per frame. Older ones are ignored.
pub(super) const RECORDS_READ_MAX: usize = 6_000;
/// Maximum number of milestones (notable events, such as elections and faults) that a view reads
/// per frame.
const MILESTONES_READ_MAX: usize = 20_000;
/// The screen column at which the value starts in a "name value" row.
const VALUE_COLUMN: usize = 15;

/// Draws a notice that the terminal is too small, with the required size.
pub(crate) fn too_small(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let required = format!("needs {FULL_WIDTH}x{FULL_HEIGHT}");
    let one_line = format!("too small: {}x{}, {required}", area.width, area.height);
    let middle = Rect { y: area.y + area.height / 2, height: 1, ..area };
    if one_line.len() <= usize::from(area.width) {
        Row::new(theme).say(StyleRole::Accent, one_line).draw(middle, buf);
    } else {
        if middle.y > area.y {
            let above = Rect { y: middle.y - 1, ..middle };
            Row::new(theme).say(StyleRole::Accent, "too small").draw(above, buf);
        }
        Row::new(theme).say(StyleRole::Accent, required).draw(middle, buf);
    }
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

    let rule = "─".repeat(usize::from(area.width));
    Row::new(options.theme).say(StyleRole::Border, rule).draw(area, buf);

    let has_focus = options.focus == view.pane();
    let (mark, style) =
        if has_focus { (" ▸ ", StyleRole::Accent) } else { (" ", StyleRole::Title) };
    let title = Row::new(options.theme).say(style, mark).say(style, view.title()).say(style, " ");
    title.draw(Rect { x: area.x + 1, width: area.width - 1, ..area }, buf);
    if !note.is_empty() {
        let right = Rect { width: area.width.saturating_sub(1), ..area };
        note.draw_right(right, title.width() + 2, buf);
    }
    Rect { y: area.y + 1, height: area.height - 1, ..area }
}

/// Iterates over the milestones up to the playback position, newest first. Skips findings whose
/// label would mislead, such as a "gray failure" of a node that had in fact crashed.
fn milestones_so_far(session: &Session) -> impl Iterator<Item = &Milestone> {
    let next = session.next_record();
    let newest_first = session.milestones().rev().take(MILESTONES_READ_MAX);
    let so_far = newest_first.skip_while(move |milestone| milestone.record >= next);
    so_far.filter(|milestone| !milestone.is_mislabelled(session))
}

/// Iterates over the errors and failures found up to the playback position, newest first.
fn findings_so_far(session: &Session) -> impl Iterator<Item = &Milestone> {
    milestones_so_far(session).filter(|milestone| is_finding(milestone))
}

/// Returns whether a milestone is an error or a failure that an oracle found.
fn is_finding(milestone: &Milestone) -> bool {
    matches!(milestone.kind(), Kind::Error | Kind::Failure | Kind::Gray)
}

/// Returns whether `target` is the selected event, node or link.
fn is_selected(options: &ViewOptions<'_>, target: Selection) -> bool {
    match target {
        Selection::Nothing => false,
        Selection::Record(id) => options.event == Some(id) || options.target == target,
        _ => options.target == target,
    }
}

/// Names the protocol and the size of the cluster: `Raft, 3 nodes`. For a graph of services, counts
/// the services and the instances that are not on standby.
pub(super) fn cluster_title(run: &RunView<'_>) -> String {
    let scenario = run.session.scenario();
    let nodes = &run.snapshot.nodes;
    if let Some(services) = scenario.services() {
        let instances = nodes.iter().filter(|node| phase(run, node) != Phase::Standby).count();
        return format!(
            "{}, {}",
            english::count(services, "service"),
            english::count(instances, "instance")
        );
    }
    let protocol = english::capitalised(match run.session.custom_protocol() {
        Some(custom) => custom.name(),
        None => scenario.protocol.entry().display_name,
    });
    format!("{protocol}, {}", english::count(nodes.len(), "node"))
}

/// Returns whether a node's process is running, starting or on standby.
pub(super) fn phase(run: &RunView<'_>, node: &NodeSnapshot) -> Phase {
    run.session.call_meter().map_or(Phase::Running, |meter| meter.instance(node.address).phase)
}

/// Returns how many rows a pane is scrolled. Only the pane with the focus scrolls.
fn scroll_of(pane: Pane, options: &ViewOptions<'_>) -> usize {
    if options.focus == pane { options.scroll } else { 0 }
}

/// Builds a row with a name, and a value that starts at `VALUE_COLUMN`.
fn name_value_row<'a>(
    options: &ViewOptions<'a>,
    name: &str,
    style: StyleRole,
    value: impl Into<String>,
) -> Row<'a> {
    let mut row = Row::new(options.theme).say(StyleRole::Muted, format!(" {name}"));
    row.tab(VALUE_COLUMN);
    row.say(style, value.into())
}
