//! Turns events into the rows of a sequence diagram. A broadcast becomes one row, and a late
//! message becomes two.
//!
//! A message is drawn at the time of its arrival, which is when its receiver acts on it. One row
//! cannot show a delay, so a late message also gets a row at the time it was sent.
//!
//! The two rows are joined by a *track*, a dotted line beside the receiver's lifeline. A row's
//! `Leg` says which of the two it is, and has the track's number.

use super::{Delivery, Emphasis, End, Leg, Row, Sequence, Shape, Spacing};

/// A message at its arrival, or a note.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub row: Row,
    pub timing: Timing,
}

/// The kind of an entry, as far as it decides whether a message is late.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Timing {
    /// A message that left at `sent`, on the scale of `Row::at`.
    Message {
        sent: u32,
        is_delayed: bool,
    },
    /// The node crashed, paused or ran again.
    StateChange,
    Timeout,
    Other,
}

struct ArrangedRow {
    row: Row,
    /// The indices of the entries that it shows.
    sources: Vec<usize>,
}

impl Sequence {
    /// Sets the rows from entries in the order of their arrival. Returns the indices of the entries
    /// that each row shows.
    pub(crate) fn arrange(&mut self, entries: &[Entry]) -> Vec<Vec<usize>> {
        let mut rows = split_late_messages(entries);
        rows.sort_by_key(|arranged| arranged.row.at);

        self.rows.clear();
        let mut all_sources = Vec::new();
        for ArrangedRow { row, sources } in join_broadcasts(rows) {
            self.rows.push(row);
            all_sources.push(sources);
        }
        all_sources
    }
}

/// Makes a row for each entry. A late message gets two for each receiver, which share a track.
fn split_late_messages(entries: &[Entry]) -> Vec<ArrangedRow> {
    let mut rows = Vec::new();
    let mut track = 0;
    for (index, Entry { row, timing }) in entries.iter().enumerate() {
        let sent = match *timing {
            Timing::Message { sent, is_delayed }
                if is_late(row, sent, is_delayed, &entries[..index]) =>
            {
                sent
            }
            _ => {
                rows.push(ArrangedRow { row: row.clone(), sources: vec![index] });
                continue;
            }
        };

        // The departure has no entry of its own, so it takes the emphasis of the first entry after
        // it. It is never shown as selected.
        let next = entries.iter().map(|entry| &entry.row).find(|other| other.at > sent);
        let emphasis = match next.unwrap_or(row).emphasis {
            Emphasis::Past => Emphasis::Past,
            Emphasis::New | Emphasis::Selected => Emphasis::New,
        };
        for &end in row.ends() {
            track += 1;
            let leaves = Shape::Arrow(vec![End { leg: Leg::Leaves(track), ..end }]);
            let departure =
                Row { at: sent, shape: leaves, emphasis, spacing: Spacing::Usual, ..row.clone() };
            rows.push(ArrangedRow { row: departure, sources: Vec::new() });

            let lands = Shape::Arrow(vec![End { leg: Leg::Lands(track), ..end }]);
            let arrival = Row { shape: lands, ..row.clone() };
            rows.push(ArrangedRow { row: arrival, sources: vec![index] });
        }
    }
    rows
}

/// Returns whether something that matters happened while a message was in flight, so that a single
/// row would show it being sent too late. `earlier` has the entries before its arrival.
///
/// For a delayed message, any entry matters, except the other copies of its own broadcast.
fn is_late(message: &Row, sent: u32, is_delayed: bool, earlier: &[Entry]) -> bool {
    let mut while_in_flight = earlier.iter().rev().take_while(|entry| entry.row.at > sent);
    if is_delayed {
        while_in_flight.any(|entry| !is_copy_of(entry, message))
    } else {
        while_in_flight.any(|entry| interrupts(entry, message))
    }
}

/// Returns whether an entry is the same broadcast as `message`, arriving at another receiver.
fn is_copy_of(entry: &Entry, message: &Row) -> bool {
    matches!(entry.timing, Timing::Message { .. }) && is_same_broadcast(&entry.row, message)
}

/// Returns whether an entry matters even to a message of normal speed. For example, n1 sends a
/// message and crashes before it arrives. A single row would show n1 sending after its crash.
fn interrupts(entry: &Entry, message: &Row) -> bool {
    let lifeline = entry.row.from;
    match entry.timing {
        Timing::StateChange => lifeline == message.from,
        Timing::Timeout => lifeline == message.from || message.is_sent_to(lifeline),
        Timing::Message { .. } | Timing::Other => false,
    }
}

/// Merges consecutive copies of a broadcast into one row with several ends.
fn join_broadcasts(rows: Vec<ArrangedRow>) -> Vec<ArrangedRow> {
    let mut joined: Vec<ArrangedRow> = Vec::with_capacity(rows.len());
    for next in rows {
        if let Some(last) = joined.last_mut()
            && can_share_row(&last.row)
            && can_share_row(&next.row)
            && is_same_broadcast(&last.row, &next.row)
            && let Shape::Arrow(ends) = &mut last.row.shape
        {
            ends.extend(next.row.ends());
            last.row.emphasis = last.row.emphasis.max(next.row.emphasis);
            last.sources.extend(next.sources);
        } else {
            joined.push(next);
        }
    }
    joined
}

/// Returns whether two rows are the same message to different receivers.
fn is_same_broadcast(one: &Row, other: &Row) -> bool {
    one.from == other.from
        && one.text == other.text
        && one.details == other.details
        && one.ends().iter().all(|end| !other.is_sent_to(end.to))
}

/// Returns whether a message can share its row with other copies. A waiting message keeps its own,
/// so that it can be selected.
fn can_share_row(row: &Row) -> bool {
    !row.ends().is_empty()
        && row.ends().iter().all(|end| match end.leg {
            Leg::Whole => matches!(end.delivery, Delivery::Delivered | Delivery::Lost(_)),
            Leg::Leaves(_) => true,
            Leg::Lands(_) => false,
        })
}
