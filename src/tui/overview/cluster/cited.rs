//! The evidence for a violation, as lines on the cards of the nodes and of the clients.
//!
//! A `Citation` holds the requests or the message that the headline refers to. For a stale read,
//! one node's card says `confirmed 7` and another's `returned 3`, and the clients' card says
//! `c1 wrote 7 ✓` and `c2 read 3 wrong`.
//!
//! A *card* is the box of one node, or of all clients, and the *headline* is the overview's
//! short summary of the run. Correct values are drawn in `StyleRole::Leader`, and wrong ones in
//! `StyleRole::Failure`.

use faultlab_analysis::narration::walkthrough::{Citation, Served};
use faultlab_lab::Session;
use faultlab_sim::{Address, NodeSnapshot};

use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

/// The endings of a client's line, longest first.
const CORRECT_MARKS: &[&str] = &[" ✓"];
const WRONG_MARKS: &[&str] = &[" wrong", " ✗", "✗"];

/// The position of the verb among the spans of a client's line.
const VERB_SPAN: usize = 1;

/// A line about one client.
pub(super) struct ClientLine {
    pub client: Address,
    pub text: Spans,
}

/// Returns a node's lines for the latest citation that involves it and fits in `room` columns.
pub(super) fn node_lines(summary: &RunSummary<'_>, node: &NodeSnapshot, room: usize) -> Vec<Spans> {
    let session = summary.session();
    for citation in summary.citations.iter().rev() {
        let lines = describe_involvement(session, citation, node);
        if !lines.is_empty() && lines.iter().all(|line| width(line) <= room) {
            return lines;
        }
    }
    Vec::new()
}

/// Says what a node did in a citation. Returns no lines if it is not involved.
fn describe_involvement(session: &Session, citation: &Citation, node: &NodeSnapshot) -> Vec<Spans> {
    let mut lines = Vec::new();
    let mut add_line = |style: StyleRole, text: String| lines.push(vec![(style, text)]);
    match citation {
        Citation::StaleWrite { message, epoch } => {
            let data = session.carried_name(message.sent).unwrap_or_else(|| "data".to_owned());
            if node.address == message.from {
                add_line(StyleRole::Error, format!("sent {data}"));
                add_line(StyleRole::Error, format!("with token {epoch}"));
            } else if node.address == message.to {
                add_line(StyleRole::Error, format!("accepted {data}"));
                add_line(StyleRole::Error, format!("from epoch {epoch}"));
            }
        }
        Citation::BadRead { earlier, read } => {
            for (request, style) in [(earlier, StyleRole::Leader), (read, StyleRole::Failure)] {
                if node.address == request.server() {
                    let verb = if request.is_write { "confirmed" } else { "returned" };
                    add_line(style, format!("{verb} {}", value_name(session, request)));
                }
            }
        }
        Citation::LostWrite { write, slot } => {
            let value = value_name(session, write);
            match has_committed_entry(session, node, *slot) {
                Some(true) => add_line(StyleRole::Leader, format!("entry {slot}: {value}")),
                Some(false) => add_line(StyleRole::Failure, format!("lacks {value}")),
                None => {}
            }
        }
    }
    lines
}

/// Returns whether a node has the entry that was first committed in a slot. Returns `None` if the
/// node is down or has been Byzantine, or if the oracles have no record of the slot or of the node.
fn has_committed_entry(session: &Session, node: &NodeSnapshot, slot: u64) -> Option<bool> {
    let ground_truth = session.oracles().truth();
    if node.is_crashed() || !ground_truth.was_never_byzantine(node.address) {
        return None;
    }
    let committed = ground_truth.logs().get(slot)?.entry;
    let log = &ground_truth.member(node.address)?.log;
    Some(log.get(slot).is_some_and(|stored| stored.slot == committed))
}

/// Returns a line for each request in the latest citation.
pub(super) fn client_lines(summary: &RunSummary<'_>, room: usize) -> Vec<ClientLine> {
    let session = summary.session();
    let correct = |request| client_line(session, request, StyleRole::Leader, CORRECT_MARKS, room);
    let wrong = |request| client_line(session, request, StyleRole::Failure, WRONG_MARKS, room);
    match summary.citations.last() {
        Some(Citation::BadRead { earlier, read }) => vec![correct(earlier), wrong(read)],
        Some(Citation::LostWrite { write, .. }) => vec![correct(write)],
        // A stale write cites a message, and no client's request.
        Some(Citation::StaleWrite { .. }) | None => Vec::new(),
    }
}

/// Describes a request, and ends the line with the first of `marks` that fits.
fn client_line(
    session: &Session,
    request: &Served,
    style: StyleRole,
    marks: &[&str],
    room: usize,
) -> ClientLine {
    let client = request.client();
    let verb = if request.is_write { "wrote " } else { "read " };
    let mut text = vec![
        (StyleRole::Title, format!("{client} ")),
        (StyleRole::Text, verb.to_owned()),
        (style, value_name(session, request)),
    ];
    // Drop the verb if need be. The value matters more, and must not be cut.
    if width(&text) > room {
        text.remove(VERB_SPAN);
    }

    let spare = room.saturating_sub(width(&text));
    if let Some(mark) = marks.iter().find(|mark| mark.chars().count() <= spare) {
        text.push((style, (*mark).to_owned()));
    }
    ClientLine { client, text }
}

fn value_name(session: &Session, request: &Served) -> String {
    request.value.map_or_else(|| "none".to_owned(), |value| session.names().value(value))
}
