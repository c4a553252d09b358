//! The lines of a node's card that show the end of its log, and how far behind it is:
//!
//! ```text
//! log  ■■■■■■□□··    41
//! term ╰2─╯╰3─╯
//! ```
//!
//! `■` is a committed entry, `□` an uncommitted one, and `·` one that only other nodes have. The
//! number is the length of the log. The second line appears only if the entries are from several
//! terms.
//!
//! A *card* is a node's box in the picture of a cluster, and `room` is the number of columns for a
//! line. In the status that the node reports, `length` counts its entries, `decided` counts the
//! committed ones, and `epoch` is its term.

use faultlab_sim::{LogRow, NodeSnapshot};
use itertools::Itertools;
use unicode_width::UnicodeWidthStr;

use super::{NodeCards, first_fitting, right_aligned};
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

/// A node's log is highlighted as lagging if it is at least this many entries behind.
const LAG_THRESHOLD: u64 = 4;
/// The maximum number of log entries shown in a node's card.
const ENTRIES_MAX: usize = 12;
/// The least room in which a card shows the terms of its entries.
const TERMS_MIN_WIDTH: usize = 21;

/// Returns the length of a node's log, without a stale leader's uncommitted entries. A leader of an
/// old term can go on appending, but only what it has committed is sure to last.
pub(super) fn effective_length(node: &NodeSnapshot, leader: Option<&NodeSnapshot>) -> u64 {
    let status = node.status;
    let is_stale = claims_sole_leadership(node)
        && leader.is_some_and(|leader| leader.status.epoch > status.epoch);
    if is_stale { status.decided } else { status.length }
}

/// Returns the length of the current leader's log, which the others will copy. Without a leader,
/// returns the length of the longest log, not counting what rival leaders have yet to commit.
pub(super) fn reference_length(nodes: &[NodeSnapshot], leader: Option<&NodeSnapshot>) -> u64 {
    if let Some(leader) = leader
        && claims_sole_leadership(leader)
    {
        return leader.status.length;
    }
    let lengths = nodes.iter().map(|node| {
        let is_rival = node.is_running() && claims_sole_leadership(node);
        if is_rival { node.status.decided } else { node.status.length }
    });
    lengths.max().unwrap_or(0)
}

/// Returns whether a node has a role that only one node may have at a time.
const fn claims_sole_leadership(node: &NodeSnapshot) -> bool {
    node.status.role.is_leader_or_primary()
}

impl NodeCards<'_> {
    /// Returns one line about a node's log, or about its counter if the protocol has no log.
    pub(super) fn log_line(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        // The protocol's word for the status's `length`. It is empty if there is nothing to show.
        let name = self.run.terminology().length;
        if name.is_empty() {
            return None;
        }
        let length = node.status.length;
        let length_text = length.to_string();
        let mut line = vec![(StyleRole::Muted, format!("{name} "))];
        if !self.run.session.facts().replicates_log {
            line.push(right_aligned(&line, &length_text, room, StyleRole::Muted)?);
            return Some(line);
        }

        let effective = effective_length(node, self.leader);
        if effective < length {
            return stale_leader_line(effective, length - effective, room);
        }

        // The card shows the last `window` positions of the reference log: as many as fit between
        // the name and the number. If the node has none of them, say in words how far behind it is.
        let window = room.saturating_sub(width(&line) + length_text.width() + 1).min(ENTRIES_MAX);
        let last = self.reference_length.max(length);
        let behind = last - length;
        if behind >= window as u64 && behind > 0 {
            return far_behind_line(node, behind, room);
        }

        let first = last.saturating_sub(window as u64) + 1;
        for index in first..=last {
            line.push(if index > length {
                (StyleRole::Border, "·".to_owned())
            } else {
                entry_glyph(node, index <= node.status.decided)
            });
        }
        line.push(right_aligned(&line, &length_text, room, length_style(node, behind))?);
        Some(line)
    }

    /// Returns the end of a node's log, and a line beneath it that brackets the entries of each
    /// term. Returns `None` if they do not fit, or if there is only one term.
    pub(super) fn log_with_terms(&self, node: &NodeSnapshot, room: usize) -> Option<[Spans; 2]> {
        let session = self.run.session;
        let length = node.status.length;
        let has_stale_entries = effective_length(node, self.leader) != length;
        if room < TERMS_MIN_WIDTH || has_stale_entries || !session.facts().replicates_log {
            return None;
        }

        let behind = self.reference_length.saturating_sub(length);
        // Missing entries take at most half of the positions, so that the node's own stay visible.
        let missing = (behind as usize).min(ENTRIES_MAX / 2);
        let mut entries = session.inspect(node.address, ENTRIES_MAX - missing)?.report.log;
        entries.sort_by_key(|entry| entry.slot);
        // A single term needs no bracket, and would be mistaken for the node's current term.
        if entries.iter().map(|entry| entry.epoch).all_equal() {
            return None;
        }

        let mut terms = vec![(StyleRole::Muted, format!("{} ", self.run.terminology().epoch))];
        let mut log = vec![(StyleRole::Muted, format!("{:1$}", "log", width(&terms)))];
        for term_entries in entries.chunk_by(|entry, next| entry.epoch == next.epoch) {
            let bracket = term_bracket(term_entries);
            log.extend(term_entries.iter().map(|entry| entry_glyph(node, entry.decided)));
            // If the bracket is wider than its entries, pad the entries to keep the two lines
            // aligned.
            log.push((StyleRole::Muted, " ".repeat(width(&bracket) - term_entries.len())));
            terms.extend(bracket);
        }

        let style = length_style(node, behind);
        log.push((style, "·".repeat(missing)));
        log.push(right_aligned(&log, &length.to_string(), room, style)?);
        Some([log, terms])
    }
}

fn stale_leader_line(committed: u64, uncommitted: u64, room: usize) -> Option<Spans> {
    let log = format!("log {committed}");
    let pending = format!("{uncommitted} uncommitted");
    first_fitting(&[&format!("{log}, {pending}"), &pending, &log], room, StyleRole::Error)
}

/// Describes a node that has none of the entries that the card would show: `log 40 behind`.
fn far_behind_line(node: &NodeSnapshot, behind: u64, room: usize) -> Option<Spans> {
    let wordings = [
        format!("log {behind} entries behind"),
        format!("log {behind} behind"),
        format!("log {}", node.status.length),
    ];
    let style = if node.is_running() { StyleRole::Error } else { StyleRole::Muted };
    first_fitting(&wordings.each_ref().map(String::as_str), room, style)
}

fn entry_glyph(node: &NodeSnapshot, is_committed: bool) -> (StyleRole, String) {
    if !is_committed {
        return (StyleRole::Text, "□".to_owned());
    }
    let style = if node.is_running() { StyleRole::Leader } else { StyleRole::Muted };
    (style, "■".to_owned())
}

/// Returns the style of a log's length, which is highlighted if a running node lags.
fn length_style(node: &NodeSnapshot, behind: u64) -> StyleRole {
    let is_lagging = node.is_running() && behind >= LAG_THRESHOLD;
    if is_lagging { StyleRole::Error } else { StyleRole::Muted }
}

/// Returns a bracket such as `╰2──╯` for the entries of one term. It is as wide as they are, unless
/// the number needs more.
fn term_bracket(entries: &[LogRow]) -> [(StyleRole, String); 3] {
    let term = entries[0].epoch.to_string();
    let end = match entries.len().saturating_sub(1 + term.len()) {
        0 => String::new(),
        columns => format!("{}╯", "─".repeat(columns - 1)),
    };
    [(StyleRole::Border, "╰".to_owned()), (StyleRole::Muted, term), (StyleRole::Border, end)]
}
