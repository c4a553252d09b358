//! The line of a node's box that shows its log, and how far behind it is.

use unicode_width::UnicodeWidthStr;

use super::{Line, Painter, append_right, first_fitting};
use crate::sim::{NodeSnapshot, ProcessState};
use crate::tui::widgets::theme::StyleRole;

/// A node's log is highlighted as lagging if it is at least this many entries behind.
const LAG_THRESHOLD: u64 = 4;
/// The maximum number of log entries shown in a node's box.
const ENTRIES_MAX: usize = 12;

/// Returns how much of a node's log counts. A leader of an old term can go on appending, but only
/// what it has committed is sure to last.
pub(super) fn counted_length(node: &NodeSnapshot, leader: Option<&NodeSnapshot>) -> u64 {
    let status = node.glance;
    let is_stale =
        status.role.is_alone() && leader.is_some_and(|it| it.glance.epoch > status.epoch);
    if is_stale { status.decided } else { status.length }
}

/// Returns the length of the current leader's log, which the others will copy. Without one, it is
/// that of the longest log, not counting what rival leaders have yet to commit.
pub(super) fn reference_length(nodes: &[NodeSnapshot], leader: Option<&NodeSnapshot>) -> u64 {
    if let Some(leader) = leader.filter(|it| it.glance.role.is_alone()) {
        return leader.glance.length;
    }
    let length = |node: &NodeSnapshot| {
        let is_rival = node.life == ProcessState::Up && node.glance.role.is_alone();
        if is_rival { node.glance.decided } else { node.glance.length }
    };
    nodes.iter().map(length).max().unwrap_or(0)
}

impl Painter<'_> {
    /// Returns a line that shows a node's newest log entries: `■` is committed, `□` is uncommitted,
    /// and `·` is an entry that only other nodes have.
    pub(super) fn log_line(&self, node: &NodeSnapshot, room: usize) -> Option<Line> {
        let (terms, status) = (self.summary.moment.words(), node.glance);
        if terms.length.is_empty() {
            return None;
        }
        let is_log = self.summary.moment.session.facts().replicates_log;
        let counted = counted_length(node, self.leader);
        if is_log && counted < status.length {
            let open = status.length - counted;
            let wordings =
                [format!("log {counted}, {open} uncommitted"), format!("log {counted}+{open}□")];
            let wordings = [&wordings[0], &wordings[1], &format!("log {counted}")[..]];
            return first_fitting(&wordings, room, StyleRole::Error);
        }
        let length = status.length.to_string();
        let label = format!("{} ", terms.length);
        let cells = room.saturating_sub(label.width() + length.width() + 1).min(ENTRIES_MAX);
        let mut line = vec![(StyleRole::Muted, label)];
        let last = self.reference_length.max(status.length);
        let behind = last - status.length;
        let is_lagging = is_log && behind >= LAG_THRESHOLD;
        if is_log && behind >= cells as u64 && behind > 0 {
            // The box draws only the last `cells` entries of the reference log, and this node has
            // none of them. Show text such as "log 40 behind" instead.
            let wordings = [format!("log {behind} entries behind"), format!("log {behind} behind")];
            let style =
                if node.life == ProcessState::Up { StyleRole::Error } else { StyleRole::Muted };
            return first_fitting(
                &[&wordings[0], &wordings[1], &format!("log {length}")],
                room,
                style,
            );
        }
        if is_log {
            let first = last.saturating_sub(cells as u64) + 1;
            let committed =
                if node.life == ProcessState::Up { StyleRole::Leader } else { StyleRole::Muted };
            line.extend((first..=last).map(|index| match index {
                _ if index > status.length => (StyleRole::Border, "·".to_owned()),
                _ if index > status.decided => (StyleRole::Text, "□".to_owned()),
                _ => (committed, "■".to_owned()),
            }));
        }
        let style = if is_lagging && node.life == ProcessState::Up {
            StyleRole::Error
        } else {
            StyleRole::Muted
        };
        append_right(&mut line, &length, room, style).then_some(line)
    }
}
