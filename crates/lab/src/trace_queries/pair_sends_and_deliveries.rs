//! Pairs each message's send record with its delivery or drop record, for views that draw messages.
//!
//! Queries keep no state. They read only the records in the requested window, so their cost grows
//! with the window and not with the length of the run.

use std::ops::RangeInclusive;

use faultlab_sim::{
    Address, Direction, DropReason, EventId, EventKind, FaultPrimitive, Flight, Instant, Lie,
    MessageSummary, Record, WorldSnapshot,
};

use crate::session::Session;
use crate::text::message_label;

/// Maximum number of trace records read for one time window. If the window has more, the newest are
/// used.
const WINDOW_MAX: u32 = 20_000;
/// Maximum number of trace records read after a time window, to find out whether the messages sent
/// in it were delivered or dropped.
const LOOKAHEAD_MAX: u32 = 5_000;

/// The journey of one message, from when it is sent until it is delivered or dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessagePath {
    /// The sender.
    pub from: Address,
    /// The recipient.
    pub to: Address,
    /// Summary of the message's content.
    pub detail: MessageSummary,
    /// Id of the send record.
    pub sent: EventId,
    /// Send time.
    pub sent_at: Instant,
    /// Whether the message was delivered, was dropped, or is still in flight.
    pub end: End,
}

/// The outcome of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The message is still in flight.
    Open {
        /// Expected delivery time, or `None` if the message is queued at a paused or busy node.
        due: Option<Instant>,
    },
    /// The message was delivered.
    Arrived {
        /// Delivery time.
        at: Instant,
        /// Id of the delivery record.
        record: EventId,
    },
    /// The message was dropped.
    Lost {
        /// Time of the drop.
        at: Instant,
        /// Id of the drop record.
        record: EventId,
        /// Reason for the drop, including the fault that caused it, if any.
        why: DropReason,
        /// Location of the drop.
        place: DropPoint,
    },
}

/// The point on its path at which a message was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DropPoint {
    /// The message was dropped at the sender, before transmission.
    Sender,
    /// The message was dropped in the network.
    Link,
    /// The message was dropped at the recipient.
    Receiver,
}

impl MessagePath {
    /// Returns the time of the delivery or drop, if there has been one.
    pub const fn ended_at(&self) -> Option<Instant> {
        match self.end {
            End::Open { .. } => None,
            End::Arrived { at, .. } | End::Lost { at, .. } => Some(at),
        }
    }

    /// Returns a short label for the message.
    pub fn label(&self, session: &Session) -> String {
        let name = session.message_name(self.sent).map(|label| label.full);
        name.unwrap_or_else(|| message_label::message_name(&self.detail, None))
    }

    /// Returns the id of the delivery or drop record, if there is one.
    pub const fn ended(&self) -> Option<EventId> {
        match self.end {
            End::Open { .. } => None,
            End::Arrived { record, .. } | End::Lost { record, .. } => Some(record),
        }
    }

    /// Creates the `MessagePath` of an in-flight message from the trace record of its send. Returns
    /// `None` for any other record.
    fn from_send(record: &Record) -> Option<MessagePath> {
        let EventKind::Sent { to, detail } = record.what else { return None };
        let end = End::Open { due: None };
        Some(MessagePath {
            from: record.who?,
            to,
            detail,
            sent: record.id,
            sent_at: record.at,
            end,
        })
    }

    /// Stores a delivery or drop as the message's outcome, unless it already has one, which can
    /// happen if the network duplicated it. `lookup` finds earlier records by id.
    fn end_with<'a>(&mut self, record: &Record, lookup: impl Fn(EventId) -> Option<&'a Record>) {
        if self.ended().is_some() {
            return;
        }
        self.end = match record.what {
            EventKind::Dropped { why, .. } => {
                // The first cause is the send, and the second is the fault, if any.
                let fault = record.because.get(1).and_then(|cause| lookup(cause.id()));
                End::Lost {
                    at: record.at,
                    record: record.id,
                    why,
                    place: drop_location(why, fault),
                }
            }
            _ => End::Arrived { at: record.at, record: record.id },
        };
    }
}

/// Lists the messages that were sent, delivered or dropped within the time `window`, in send order.
/// A message whose delivery or drop lies after the session's current position is listed as in
/// flight.
pub fn between(session: &Session, window: &RangeInclusive<Instant>) -> Vec<MessagePath> {
    let lookup = |id: EventId| session.record(id);
    let end = first_record_where(session, |at| at > *window.end());
    let start = first_record_where(session, |at| at >= *window.start());
    let start = start.max(end.saturating_sub(WINDOW_MAX));
    let mut paths = read((start..end).map(EventId).filter_map(lookup), lookup);

    // Look past the window for the outcomes of the messages that are in flight at its end.
    let lookahead_end = session.next_record().0.min(end + LOOKAHEAD_MAX);
    let mut in_flight = paths.iter().filter(|path| path.ended().is_none()).count();
    for record in (end..lookahead_end).map(EventId).filter_map(lookup) {
        if in_flight == 0 {
            break;
        }
        if let Some(sent) = send_record_id(record)
            && let Some(path) = find_path(&mut paths, sent)
            && path.ended().is_none()
        {
            path.end_with(record, lookup);
            in_flight -= 1;
        }
    }
    paths
}

/// Lists the messages in flight, with their expected delivery times, and those delivered or dropped
/// since `since`.
pub fn travelling(session: &Session, scene: &WorldSnapshot, since: Instant) -> Vec<MessagePath> {
    let mut paths = between(session, &(since..=scene.now));
    due(&mut paths, &scene.flights);
    paths
}

/// Updates `paths` from `flights`, the messages now in flight: sets each one's expected delivery
/// time, and adds any that `paths` lacks.
pub fn due(paths: &mut Vec<MessagePath>, flights: &[Flight]) {
    for flight in flights {
        let end = End::Open { due: Some(flight.due) };
        match paths.binary_search_by_key(&flight.sent, |path| path.sent) {
            // Set the expected delivery time, unless the message was already delivered or dropped.
            // In that case `flight` is a duplicate of the message, so keep the recorded outcome.
            Ok(index) if paths[index].ended().is_none() => paths[index].end = end,
            Ok(_) => {}
            Err(index) => {
                let &Flight { from, to, summary: detail, sent, sent_at, .. } = flight;
                paths.insert(index, MessagePath { from, to, detail, sent, sent_at, end });
            }
        }
    }
}

/// Binary-searches the retained records, which are in time order, for the first whose time
/// satisfies `fits`.
fn first_record_where(session: &Session, fits: impl Fn(Instant) -> bool) -> u32 {
    let mut low = session.memory_begins().0;
    let mut high = session.next_record().0;
    while low < high {
        let middle = low + (high - low) / 2;
        if session.record(EventId(middle)).is_none_or(|record| fits(record.at)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    low
}

/// Builds message paths from records in trace order. `lookup` finds earlier records by id.
pub fn read<'a>(
    records: impl Iterator<Item = &'a Record>,
    lookup: impl Fn(EventId) -> Option<&'a Record>,
) -> Vec<MessagePath> {
    let mut paths: Vec<MessagePath> = Vec::new();
    // The messages that were sent before the first of `records`, and that end in one of them.
    let mut earlier: Vec<MessagePath> = Vec::new();
    for record in records {
        if let Some(path) = MessagePath::from_send(record) {
            paths.push(path);
            continue;
        }
        let Some(sent) = send_record_id(record) else { continue };
        if let Some(path) = find_path(&mut paths, sent).or_else(|| find_path(&mut earlier, sent)) {
            path.end_with(record, &lookup);
        } else if let Some(mut path) = lookup(sent).and_then(MessagePath::from_send) {
            path.end_with(record, &lookup);
            let index = earlier.partition_point(|other| other.sent < path.sent);
            earlier.insert(index, path);
        }
    }
    earlier.extend(paths);
    earlier
}

/// Returns the id of the send record that a delivery or drop record belongs to.
fn send_record_id(record: &Record) -> Option<EventId> {
    match record.what {
        EventKind::Delivered { .. } | EventKind::Dropped { .. } => {
            Some(record.because.first()?.id())
        }
        _ => None,
    }
}

/// Finds a message by its send record. `paths` must be in send order.
fn find_path(paths: &mut [MessagePath], sent: EventId) -> Option<&mut MessagePath> {
    let index = paths.binary_search_by_key(&sent, |path| path.sent).ok()?;
    Some(&mut paths[index])
}

/// Returns where a message was dropped: at the sender, in the network or at the recipient.
/// `fault` is the trace record of the fault that caused the drop, if any.
pub(super) fn drop_location(why: DropReason, fault: Option<&Record>) -> DropPoint {
    match why {
        DropReason::Network | DropReason::Congested | DropReason::LinkDown => DropPoint::Link,
        DropReason::Down
        | DropReason::Overflow
        | DropReason::Shed
        | DropReason::Expired
        | DropReason::Checksum => DropPoint::Receiver,
        // A `PrimitiveApplied` record says which primitive the fault applied, and so where it drops
        // messages.
        DropReason::Fault(_) => match fault.map(|record| &record.what) {
            Some(EventKind::PrimitiveApplied { primitive, .. }) => match **primitive {
                FaultPrimitive::Omit { direction: Direction::Send, .. } => DropPoint::Sender,
                FaultPrimitive::Lie { lie: Lie::Withhold { .. }, .. } => DropPoint::Sender,
                FaultPrimitive::Omit { direction: Direction::Receive, .. }
                | FaultPrimitive::Gray { .. } => DropPoint::Receiver,
                _ => DropPoint::Link,
            },
            _ => DropPoint::Link,
        },
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::{FaultSpec, Target};

    use super::*;
    use crate::scenario::builtin;
    use crate::{RunCommand, Seek, read_scenario};

    fn steady() -> Session {
        let text = builtin::find("steady").expect("it comes with the program");
        let mut session = Session::new(read_scenario("steady", text).expect("it is good"), 1);
        session.advance_to(Instant(700_000), u64::MAX);
        session
    }

    fn labels(session: &Session, paths: &[MessagePath]) -> Vec<String> {
        let tell =
            |path: &MessagePath| format!("{}→{} {}", path.from, path.to, path.label(session));
        paths.iter().map(tell).collect()
    }

    /// A write goes to the leader, is replicated to all followers, and is acknowledged to the
    /// client.
    #[test]
    fn lists_the_messages_of_a_write() {
        let session = steady();
        let window = Instant(634_000)..=Instant(658_000);
        let labels = labels(&session, &between(&session, &window));
        let request = format!("c1→n1 write k2={}", session.names().value(1_000_005));
        let write = labels.iter().position(|word| *word == request).expect("the write leaves");
        let copies = [2, 3, 4, 5].map(|node| format!("n1→n{node} AppendEntries"));
        assert_eq!(labels[write + 1..][..4], copies);
        assert!(labels[write + 5..].contains(&"n1→c1 ok".to_owned()), "{labels:?}");
    }

    #[test]
    fn in_flight_messages_are_the_same_after_seeking_back() {
        let mut session = steady();
        session.seek(Seek::Time(Instant(640_000)));
        let scene = session.snapshot();
        let before = travelling(&session, &scene, scene.now);
        assert!(before.iter().any(|journey| journey.ended_at().is_none_or(|end| end >= scene.now)));
        session.seek(Seek::End);
        session.seek(Seek::Time(Instant(640_000)));
        assert_eq!(travelling(&session, &session.snapshot(), scene.now), before);
    }

    #[test]
    fn messages_to_a_crashed_node_are_dropped_at_the_receiver() {
        let mut session = steady();
        let fault = FaultSpec::CrashStop { node: Target::Leader };
        session.apply(RunCommand::Inject { fault, heal_after: None });
        let from = session.clock();
        session.advance_to(Instant(from.0 + 400_000), u64::MAX);
        let paths = between(&session, &(from..=session.clock()));
        let lost = |path: &&MessagePath| {
            matches!(path.end, End::Lost { why: DropReason::Down, place: DropPoint::Receiver, .. })
        };
        assert!(paths.iter().any(|path| lost(&path)), "{paths:?}");
        assert!(paths.is_sorted_by_key(|path| path.sent));
    }
}
