//! The messages between the rows of a table: one vertical line from each sender to its receivers.

use ratatui::layout::Rect;

use super::super::Frame;
use super::super::select_messages::{Message, visible_messages};
use crate::sim::Address;
use crate::sim::collections::SmallMap;
use crate::tui::widgets::theme::StyleRole;

/// The columns of one line: its arrowheads, the line itself and a gap.
const PITCH: u16 = 3;

/// Draws as many kinds of message as fit, each under its name. `rows` has the row of each node.
pub(super) fn draw(rows: &[(Address, u16)], area: Rect, frame: &mut Frame<'_>) {
    let run = frame.summary.moment;
    let row = |node: Address| rows.iter().find(|row| row.0 == node).map(|row| row.1);
    // By name and by the sender's row, each receiver's row and whether the message was lost.
    let mut kinds: SmallMap<String, SmallMap<u16, Vec<(u16, bool)>>> = SmallMap::new();
    for message in visible_messages(run.session, run.scene, frame.options.glow, None) {
        let Message { labels: [_, name], from, to, lost, .. } = message;
        if let (Some(from), Some(to)) = (row(from), row(to)) {
            kinds.entry(name).or_default().entry(from).or_default().push((to, lost));
        }
    }
    let (canvas, mut left) = (&mut frame.canvas, area.x);
    for (name, senders) in kinds {
        let width = (name.len() as u16).max(senders.len() as u16 * PITCH - 1);
        if left + width > area.right() {
            continue;
        }
        canvas.put(left, area.y, &name, StyleRole::Muted);
        for (x, (from, receivers)) in (left..).step_by(PITCH.into()).zip(senders) {
            let (top, bottom) = receivers
                .iter()
                .fold((from, from), |(top, bottom), (y, _)| (top.min(*y), bottom.max(*y)));
            for y in top..=bottom {
                if canvas.is_blank(x + 1, y) {
                    canvas.glyph(x + 1, y, '│', StyleRole::Border);
                }
            }
            let ends = receivers.iter().map(|&(y, is_lost)| {
                if is_lost { (y, '╳', StyleRole::Active) } else { (y, '◄', StyleRole::Text) }
            });
            for (y, head, style) in ends.chain([(from, '●', StyleRole::Text)]) {
                let joint = if y == top {
                    '┐'
                } else if y == bottom {
                    '┘'
                } else {
                    '┤'
                };
                canvas.glyph(x, y, head, style);
                canvas.glyph(x + 1, y, joint, StyleRole::Border);
            }
        }
        left += width + 2;
    }
}
