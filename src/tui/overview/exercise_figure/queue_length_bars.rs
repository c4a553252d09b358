//! An exercise figure that shows the length of each node's message queue as a bar.
//!
//! ```text
//! n1 leader    queue ████████······ 40
//! ```

use faultlab_lab::session::backlogs::BACKLOG_MIN;
use faultlab_sim::{Address, NodeSnapshot, ProcessState};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Minimum width at which each node's row also shows its role.
const WIDE_MIN_WIDTH: u16 = 44;
const BAR_WIDTH_MAX: u16 = 75;
/// The widths of the text on the left and on the right of a bar, in a wide and in a narrow figure.
const WIDE_TEXT_WIDTHS: (u16, u16) = (19, 16);
const NARROW_TEXT_WIDTHS: (u16, u16) = (10, 4);

/// Draws one row for each node: its name and role, the bar, and the length as a number. The name of
/// the `target` node is highlighted.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    target: Option<Address>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let nodes = &summary.snapshot().nodes;
    let service = summary.session().scenario().service.as_ref();
    let capacity = service.map(|service| service.queue as usize);
    let longest_queue = nodes.iter().map(|node| node.inbox).max().unwrap_or(0);
    // A full bar stands for the queue's capacity or, without one, for the length that counts as a
    // backlog. A longer queue stretches the scale.
    let full_scale = capacity.unwrap_or(BACKLOG_MIN).max(longest_queue).max(1);

    let is_wide = area.width >= WIDE_MIN_WIDTH;
    let (label_width, number_width) = if is_wide { WIDE_TEXT_WIDTHS } else { NARROW_TEXT_WIDTHS };
    let free_width = area.width.saturating_sub(label_width + number_width);
    let bar_width = usize::from(free_width.min(BAR_WIDTH_MAX));

    let mut canvas = Canvas { buf, theme: options.theme, area };
    for (row, node) in area.rows().zip(nodes) {
        let is_target = target == Some(node.address);
        let name_style = if is_target { StyleRole::Selection } else { StyleRole::Title };
        let name_end = canvas.put(row.x, row.y, &node.address.to_string(), name_style);
        canvas.put(name_end + 1, row.y, &role_label(summary, node, is_wide), StyleRole::Text);

        let queued = node.inbox;
        let style = if queued >= BACKLOG_MIN { StyleRole::Error } else { StyleRole::Text };
        let filled = (queued * bar_width).div_ceil(full_scale);
        let filled_end = canvas.put(row.x + label_width, row.y, &"█".repeat(filled), style);
        let bar_end =
            canvas.put(filled_end, row.y, &"·".repeat(bar_width - filled), StyleRole::Border);

        let is_full = capacity.is_some_and(|capacity| queued >= capacity);
        let suffix = if is_full && is_wide { ", full" } else { "" };
        canvas.put(bar_end + 1, row.y, &format!("{queued}{suffix}"), style);
        hits.push(Hit { area: row, pane: Pane::Grid, target: Selection::Member(node.address) });
    }
}

/// Returns the text between a node's name and its bar. A narrow figure labels only the leader.
fn role_label(summary: &RunSummary<'_>, node: &NodeSnapshot, is_wide: bool) -> String {
    let role = node.status.role;
    if !is_wide {
        let is_leader = node.is_running() && role.is_leading();
        return if is_leader { "leader".to_owned() } else { String::new() };
    }
    let status = match node.process_state {
        ProcessState::Up => summary.view.terminology().role(role),
        ProcessState::Paused => "PAUSED",
        ProcessState::Down => "CRASHED",
    };
    format!("{status:<9} queue")
}
