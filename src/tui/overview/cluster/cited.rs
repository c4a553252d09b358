//! The lines that show what the headline cites, on the cards of the nodes and of the clients.

use crate::lab::Session;
use crate::narration::walkthrough::{Citation, Served};
use crate::sim::{Address, NodeSnapshot, ProcessState};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

fn value_name(session: &Session, served: &Served) -> String {
    served.value.map_or_else(|| "none".to_owned(), |value| session.names().value(value))
}

/// Returns a node's part in the latest citation in which it has one, if that fits in `room` columns.
pub(super) fn node_lines(summary: &RunSummary<'_>, node: &NodeSnapshot, room: usize) -> Vec<Spans> {
    for citation in summary.citations.iter().rev() {
        let parts = part_of(summary.moment.session, citation, node);
        let lines: Vec<Spans> = parts.into_iter().map(|part| vec![part]).collect();
        if !lines.is_empty() && lines.iter().all(|line| width(line) <= room) {
            return lines;
        }
    }
    Vec::new()
}

fn part_of(
    session: &Session,
    citation: &Citation,
    node: &NodeSnapshot,
) -> Vec<(StyleRole, String)> {
    let mut lines = Vec::new();
    match citation {
        Citation::StaleWrite { message, epoch } => {
            let data = session.carried_name(message.sent).unwrap_or_else(|| "data".to_owned());
            if node.address == message.from {
                lines.push((StyleRole::Error, format!("sent {data}")));
                lines.push((StyleRole::Error, format!("with token {epoch}")));
            } else if node.address == message.to {
                lines.push((StyleRole::Error, format!("accepted {data}")));
                lines.push((StyleRole::Error, format!("from epoch {epoch}")));
            }
        }
        Citation::BadRead { earlier, read } => {
            for (served, style) in [(earlier, StyleRole::Leader), (read, StyleRole::Failure)] {
                if node.address == served.server() {
                    let verb = if served.is_write { "confirmed" } else { "returned" };
                    lines.push((style, format!("{verb} {}", value_name(session, served))));
                }
            }
        }
        Citation::LostWrite { write, slot } => {
            let name = value_name(session, write);
            match has_entry(session, node, *slot) {
                Some(true) => lines.push((StyleRole::Leader, format!("entry {slot}: {name}"))),
                Some(false) => lines.push((StyleRole::Failure, format!("lacks {name}"))),
                None => {}
            }
        }
    }
    lines
}

/// Returns whether a node has the entry that was first committed in a slot, if that can be known.
fn has_entry(session: &Session, node: &NodeSnapshot, slot: u64) -> Option<bool> {
    let truth = session.panel().truth();
    if node.life == ProcessState::Down || !truth.knows(node.address) {
        return None;
    }
    let committed = truth.logs().get(slot)?.entry;
    Some(truth.member(node.address)?.log.get(slot).is_some_and(|own| own.slot == committed))
}

/// Returns a line for each request that the headline cites, with its client.
pub(super) fn client_lines(summary: &RunSummary<'_>, room: usize) -> Vec<(Address, Spans)> {
    let session = summary.moment.session;
    let right = |served| client_line(session, served, StyleRole::Leader, &[" ✓"], room);
    let wrong =
        |served| client_line(session, served, StyleRole::Failure, &[" wrong", " ✗", "✗"], room);
    match summary.citations.last() {
        Some(Citation::BadRead { earlier, read }) => vec![right(earlier), wrong(read)],
        Some(Citation::LostWrite { write, .. }) => vec![right(write)],
        Some(Citation::StaleWrite { .. }) | None => Vec::new(),
    }
}

/// Ends the line with the first of `results` that fits.
fn client_line(
    session: &Session,
    served: &Served,
    style: StyleRole,
    results: &[&str],
    room: usize,
) -> (Address, Spans) {
    let client = served.client();
    let verb = if served.is_write { "wrote " } else { "read " };
    let mut line = vec![
        (StyleRole::Title, format!("{client} ")),
        (StyleRole::Text, verb.to_owned()),
        (style, value_name(session, served)),
    ];
    // The value matters more than the verb, and must not be cut.
    if width(&line) > room {
        line.remove(1);
    }
    let left = room.saturating_sub(width(&line));
    if let Some(result) = results.iter().find(|result| result.chars().count() <= left) {
        line.push((style, (*result).to_owned()));
    }
    (client, line)
}
