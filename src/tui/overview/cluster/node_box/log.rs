//! The line of a node's card that shows its log, and how far behind it is.

use unicode_width::UnicodeWidthStr;

use super::{Nodes, append_right, first_fitting};
use crate::sim::collections::Sort;
use crate::sim::{NodeSnapshot, ProcessState};
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

/// A node's log is highlighted as lagging if it is at least this many entries behind.
const LAG_THRESHOLD: u64 = 4;
/// The maximum number of log entries shown in a node's card.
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

/// The inner width from which a card has room for the terms of its entries.
const TERMS_FROM: usize = 21;

impl Nodes<'_> {
    /// Returns the end of a node's own log, and a line beneath it that brackets the entries of each
    /// term, if there are several.
    pub(super) fn log_with_terms(&self, node: &NodeSnapshot, room: usize) -> Option<[Spans; 2]> {
        let (run, length) = (self.summary.moment, node.glance.length);
        let is_whole = counted_length(node, self.leader) == length;
        (room >= TERMS_FROM && is_whole && run.session.facts().replicates_log).then_some(())?;
        let behind = self.reference_length.saturating_sub(counted_length(node, self.leader));
        let missing = (self.reference_length.saturating_sub(length) as usize).min(ENTRIES_MAX / 2);
        let mut entries = run.session.inspect(node.address, ENTRIES_MAX - missing)?.report.log;
        entries.order_by_key(|entry| entry.slot);
        // One term needs no bracket, and would be taken for the node's own.
        entries.windows(2).any(|pair| pair[0].epoch != pair[1].epoch).then_some(())?;
        let is_up = node.life == ProcessState::Up;
        let mut terms = vec![(StyleRole::Muted, format!("{} ", run.words().epoch))];
        let mut log = vec![(StyleRole::Muted, format!("{:1$}", "log", width(&terms)))];
        for group in entries.chunk_by(|one, next| one.epoch == next.epoch) {
            let term = group[0].epoch.to_string();
            let cells = group.len().max(term.len() + 1);
            log.extend(group.iter().map(|entry| match (entry.decided, is_up) {
                (true, true) => (StyleRole::Leader, "■".to_owned()),
                (true, false) => (StyleRole::Muted, "■".to_owned()),
                (false, _) => (StyleRole::Text, "□".to_owned()),
            }));
            log.push((StyleRole::Muted, " ".repeat(cells - group.len())));
            let rule = "─".repeat(cells.saturating_sub(term.len() + 2));
            let end = if cells > term.len() + 1 { "╯" } else { "" };
            let bracket = |text: String| (StyleRole::Border, text);
            terms.extend([bracket("╰".to_owned()), (StyleRole::Muted, term), bracket(rule + end)]);
        }
        let style =
            if is_up && behind >= LAG_THRESHOLD { StyleRole::Error } else { StyleRole::Muted };
        log.push((style, "·".repeat(missing)));
        (!entries.is_empty() && append_right(&mut log, &length.to_string(), room, style))
            .then_some([log, terms])
    }

    /// Returns a line that shows a node's newest log entries: `■` is committed, `□` is uncommitted,
    /// and `·` is an entry that only other nodes have.
    pub(super) fn log_line(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let (terms, status) = (self.summary.moment.words(), node.glance);
        if terms.length.is_empty() {
            return None;
        }
        let is_log = self.summary.moment.session.facts().replicates_log;
        let counted = counted_length(node, self.leader);
        if is_log && counted < status.length {
            let open = status.length - counted;
            let wordings =
                [format!("log {counted}, {open} uncommitted"), format!("{open} uncommitted")];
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
            // The card shows only the last `cells` entries of the reference log, and this node has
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
