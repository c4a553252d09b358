//! Converts trace records into the rows of the sequence diagram.
//!
//! A unicast message gets a row when it arrives or, if it is lost, when it is sent. A broadcast
//! gets one row when it is sent. A *late* message gets a row at each end. A message is late if it
//! takes more than twice the network's longest latency, or if its sender crashes, pauses or
//! resumes while it is in flight.
//!
//! Each row also has a *root*: the initiating event (a request, a timeout or a fault) that it
//! traces back to.
//!
//! A `MessagePath` pairs a send with its outcome at one receiver, so a broadcast has several paths.
//! `build_rows` creates rows for messages, local events and annotations, and sorts them. It then
//! adjusts their priorities. Rows are not removed to hide them: they become *minor*, the lowest
//! priority, and `select_rows` leaves them out.

use std::cmp::Reverse;

use faultlab_lab::text::message_label;
use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{self, End, MessagePath};
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_protocols::protocols::message_facts::{MessageFacts, Purpose, Tally};
use faultlab_sim::{Address, EventId, EventKind, Instant, MessageSummary, Record};

use super::quorum_counts::QuorumCount;
use super::row_priority::{Priority, SeenReports};
use super::trace_window::{Annotation, TraceWindow};
use super::{quorum_counts, row_priority};

/// Maximum number of in-flight messages that get a row.
const IN_FLIGHT_MAX: usize = 3;
/// A message is late if it takes more than this many times the network's longest latency.
const LATE_LATENCY_FACTOR: u64 = 2;

/// One row of the diagram.
#[derive(Debug)]
pub(super) struct DiagramRow<'a> {
    /// The time shown for the row.
    pub(super) at: Instant,
    /// The id of the trace record by which this row is ordered in the diagram.
    pub(super) record: EventId,
    /// The initiating event (a request, a timeout or a fault) that this row traces back to.
    pub(super) root: EventId,
    /// The display priority, which decides which rows are hidden when space is short.
    pub(super) priority: Priority,
    pub(super) content: RowContent<'a>,
}

/// What a row of the sequence diagram shows: a message, a local event or an annotation.
#[derive(Debug)]
pub(super) enum RowContent<'a> {
    /// A message, drawn as an arrow from the sender to its receivers.
    Message(Message<'a>),
    /// A local event, such as a crash or a timeout.
    LocalEvent(&'a Record),
    /// An annotation that describes a fault or an oracle's finding.
    Annotation(&'a Annotation),
}

/// A message to one or more receivers.
#[derive(Debug)]
pub(super) struct Message<'a> {
    /// The sender.
    pub(super) from: Address,
    /// The message's kind and fields.
    pub(super) detail: MessageSummary,
    /// Why the message was sent.
    pub(super) purpose: Purpose,
    /// How the message counts towards a quorum, if it does.
    pub(super) tally: Option<Tally>,
    /// The record that caused the message to be sent.
    pub(super) cause: Option<&'a Record>,
    /// Each receiver, with the outcome of the delivery.
    pub(super) receivers: &'a [MessagePath],
    /// Progress towards a quorum, if this message counts towards one.
    pub(super) count: Option<QuorumCount>,
    pub(super) part: Part,
    /// The send record of each path in `receivers` that is late, and so has an `Arrival` row too.
    pub(super) late_sends: Vec<EventId>,
}

/// The part of a message's journey that a row shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// The send, and the delivery or loss at each receiver for which the message is not late.
    Main,
    /// The delivery or loss of a late message at one receiver.
    Arrival,
}

impl Message<'_> {
    /// Returns the message whose delivery caused this one, if any.
    pub(super) fn in_reply_to(&self) -> Option<&MessageSummary> {
        delivered(self.cause?)
    }

    /// Returns whether the message was lost for every receiver.
    pub(super) fn is_lost(&self) -> bool {
        self.receivers.iter().all(|path| matches!(path.end, End::Lost { .. }))
    }

    /// Returns the message's path if it has one receiver and this row shows where it ends.
    pub(super) fn unicast_path(&self) -> Option<&MessagePath> {
        match self.receivers {
            [path] if self.late_sends.is_empty() => Some(path),
            _ => None,
        }
    }

    /// Returns whether this is a unicast message that is still in flight.
    pub(super) fn is_in_flight(&self) -> bool {
        self.unicast_path().is_some_and(|path| matches!(path.end, End::Open { .. }))
    }

    /// Returns whether this row shows the send, delivery or drop with the given record id.
    fn covers(&self, id: EventId) -> bool {
        self.receivers.iter().any(|path| {
            let shows_send = self.part == Part::Main && path.sent == id;
            let shows_end = path.ended() == Some(id) && !self.late_sends.contains(&path.sent);
            shows_send || shows_end
        })
    }
}

impl DiagramRow<'_> {
    pub(super) fn is_minor(&self) -> bool {
        self.priority == Priority::Minor
    }

    pub(super) fn is_in_flight(&self) -> bool {
        matches!(&self.content, RowContent::Message(message) if message.is_in_flight())
    }

    /// Returns the earliest trace record that this row represents. For a message, that is its send.
    pub(super) fn first_record(&self) -> EventId {
        match &self.content {
            RowContent::Message(message) => message.receivers[0].sent.min(self.record),
            RowContent::LocalEvent(_) | RowContent::Annotation(_) => self.record,
        }
    }

    /// Returns whether this row represents the trace record `id`. A message's row represents its
    /// sends, deliveries and drops.
    pub(super) fn covers(&self, id: EventId) -> bool {
        self.record == id
            || matches!(&self.content, RowContent::Message(message) if message.covers(id))
    }
}

/// Pairs each message sent in `window` with its delivery or loss.
pub(super) fn read_message_paths(window: &TraceWindow<'_>) -> Vec<MessagePath> {
    let mut paths =
        pair_sends_and_deliveries::read(window.records.iter().copied(), |id| window.record(id));
    if window.ends_at_present {
        // Add the messages that are in flight now but were sent before the window.
        pair_sends_and_deliveries::due(&mut paths, &window.snapshot.flights);
    }
    paths
}

/// Builds the diagram's rows, in display order, from a range of trace records.
pub(super) fn build_rows<'a>(
    window: &'a TraceWindow<'a>,
    paths: &'a [MessagePath],
    history: &StateHistory,
) -> Vec<DiagramRow<'a>> {
    let roots = Roots::of(window);
    let mut rows = message_rows(window, paths, &roots);
    add_local_events(&mut rows, window, history, &roots);
    add_annotations(&mut rows, window, &roots);

    // Sort the rows in trace order, with each annotation after the row that it describes. Messages
    // still in flight go at the end.
    rows.sort_by_key(|row| {
        let is_annotation = matches!(row.content, RowContent::Annotation(_));
        (row.is_in_flight(), row.record, is_annotation)
    });

    // Give top priority to the rows on the latest causal chain from a fault to a failure.
    for row in &mut rows {
        if window.chain_records.iter().any(|id| row.covers(*id)) {
            row.priority = Priority::Major;
        }
    }
    quorum_counts::attach_counts(&mut rows, window);
    limit_in_flight(&mut rows);
    rows
}

/// Returns the index of the row that represents the trace record `id`, or else of the nearest row
/// that is not minor, preferring an earlier one.
pub(super) fn find(rows: &[DiagramRow<'_>], id: EventId) -> Option<usize> {
    rows.iter()
        .position(|row| row.covers(id))
        .or_else(|| rows.iter().rposition(|row| !row.is_minor() && row.record <= id))
        .or_else(|| rows.iter().position(|row| !row.is_minor()))
}

/// Adds the local events that deserve a row, including those from before the window.
fn add_local_events<'a>(
    rows: &mut Vec<DiagramRow<'a>>,
    window: &TraceWindow<'a>,
    history: &StateHistory,
    roots: &Roots<'_>,
) {
    let mut seen = SeenReports::default();
    for &record in window.records.iter().filter(|record| record.id < window.until) {
        let priority = row_priority::local_event_priority(record, window, history, &mut seen);
        if priority > Priority::Minor {
            rows.push(DiagramRow {
                at: record.at,
                record: record.id,
                root: roots.get(record.id),
                priority,
                content: RowContent::LocalEvent(record),
            });
        }
    }

    for &record in &window.earlier_transitions {
        rows.push(DiagramRow {
            at: record.at,
            record: record.id,
            root: record.id,
            priority: Priority::Major,
            content: RowContent::LocalEvent(record),
        });
    }
}

fn add_annotations<'a>(
    rows: &mut Vec<DiagramRow<'a>>,
    window: &'a TraceWindow<'a>,
    roots: &Roots<'_>,
) {
    for annotation in &window.annotations {
        let Some(record) = window.record(annotation.record_id) else { continue };
        rows.push(DiagramRow {
            at: record.at,
            record: annotation.record_id,
            root: roots.get(annotation.record_id),
            priority: Priority::Major,
            content: RowContent::Annotation(annotation),
        });
    }
}

/// Hides all but `IN_FLIGHT_MAX` of the messages in flight, which are the last of `rows`. Prefers
/// higher priority, then newer messages.
fn limit_in_flight(rows: &mut [DiagramRow<'_>]) {
    let first = rows.partition_point(|row| !row.is_in_flight());
    let mut in_flight: Vec<&mut DiagramRow<'_>> = rows[first..].iter_mut().collect();
    in_flight.sort_by_key(|row| Reverse((row.priority, row.record)));
    for row in in_flight.into_iter().skip(IN_FLIGHT_MAX) {
        row.priority = Priority::Minor;
    }
}

/// The root of each record in a window: the initiating event at the start of its causal chain.
struct Roots<'a> {
    window: &'a TraceWindow<'a>,
    /// Indexed like `window.records`.
    roots: Vec<EventId>,
}

impl<'a> Roots<'a> {
    fn of(window: &'a TraceWindow<'a>) -> Roots<'a> {
        // A cause precedes its effects in the trace, so its root is known by the time it is needed.
        let mut known = Roots { window, roots: Vec::with_capacity(window.records.len()) };
        for record in &window.records {
            let root = match record.because.first() {
                Some(cause) if !is_initiating(record) => known.get(cause.id()),
                _ => record.id,
            };
            known.roots.push(root);
        }
        known
    }

    /// Returns the root of a record. A record outside the window is its own root.
    fn get(&self, id: EventId) -> EventId {
        let root = self.window.index_of(id).and_then(|index| self.roots.get(index));
        root.copied().unwrap_or(id)
    }
}

/// Returns whether a record starts a causal chain of its own, whatever caused it.
fn is_initiating(record: &Record) -> bool {
    match &record.what {
        EventKind::Booted
        | EventKind::Injected(_)
        | EventKind::Healed(_)
        | EventKind::Switched { .. } => true,
        // Any timer of a node starts a chain. Of the other timers, only the one that begins a
        // client's next request (`Arrival`) does, so a retry stays in the chain of its request.
        EventKind::Fired { timer } => {
            record.who.is_some_and(Address::is_node)
                || TimerPurpose::of(timer) == Some(TimerPurpose::Arrival)
        }
        _ => false,
    }
}

/// Builds the rows for messages, merging each broadcast into one row.
fn message_rows<'a>(
    window: &'a TraceWindow<'a>,
    paths: &'a [MessagePath],
    roots: &Roots<'_>,
) -> Vec<DiagramRow<'a>> {
    // The records in which a process crashes, pauses, resumes or restarts.
    let state_changes: Vec<&Record> = window
        .records
        .iter()
        .copied()
        .filter(|record| matches!(record.what, EventKind::StateChanged(_)))
        .collect();

    let mut rows = Vec::new();
    for receivers in paths.chunk_by(is_same_broadcast) {
        let sending = Sending::new(window, receivers[0], roots, &state_changes);
        let late_paths = receivers.iter().filter(|path| is_late(path, window, &state_changes));

        let late_sends = late_paths.clone().map(|path| path.sent).collect();
        rows.extend(sending.row(receivers, Part::Main, late_sends));

        // Add a row for each late arrival or loss. A late message that is still in flight gets no
        // second row: it is drawn as a line from its send down to the present.
        for path in late_paths.filter(|path| path.ended().is_some()) {
            rows.extend(sending.row(std::slice::from_ref(path), Part::Arrival, Vec::new()));
        }
    }
    rows
}

/// Returns whether two sends are drawn as one arrow. Their labels must match too, because an
/// equivocating node sends different contents to different receivers.
fn is_same_broadcast(a: &MessagePath, b: &MessagePath) -> bool {
    a.from == b.from
        && a.sent_at == b.sent_at
        && a.detail.kind == b.detail.kind
        && message_label::message_name(&a.detail, None)
            == message_label::message_name(&b.detail, None)
}

/// Returns whether a message is slow, or its sender has one of `state_changes` while it is in
/// flight.
fn is_late(path: &MessagePath, window: &TraceWindow<'_>, state_changes: &[&Record]) -> bool {
    let duration = path.ended_at().unwrap_or(window.snapshot.now).since(path.sent_at);
    if duration.0 > LATE_LATENCY_FACTOR * window.latency.0 {
        return true;
    }
    let in_flight = path.sent..path.ended().unwrap_or(window.until);
    state_changes
        .iter()
        .any(|change| change.who == Some(path.from) && in_flight.contains(&change.id))
}

/// What all the rows of one unicast or broadcast have in common.
struct Sending<'a> {
    window: &'a TraceWindow<'a>,
    /// The path to the first receiver.
    first: MessagePath,
    /// The record that caused the send.
    cause: Option<&'a Record>,
    root: EventId,
    purpose: Purpose,
    tally: Option<Tally>,
    /// Whether this is a heartbeat that a node sends as it resumes. That shows that the node still
    /// believes that it is the leader.
    is_heartbeat_on_resume: bool,
}

impl<'a> Sending<'a> {
    fn new(
        window: &'a TraceWindow<'a>,
        first: MessagePath,
        roots: &Roots<'_>,
        state_changes: &[&Record],
    ) -> Sending<'a> {
        let cause = window.record(first.sent).and_then(|send| window.cause_of(send));
        let in_reply_to = cause.and_then(delivered);
        let MessageFacts { purpose, tally, .. } = MessageFacts::of(&first.detail, in_reply_to);
        let is_heartbeat_on_resume = purpose == Purpose::Heartbeat
            && in_reply_to.is_none()
            && state_changes
                .iter()
                .any(|change| change.who == Some(first.from) && change.at == first.sent_at);
        let root = roots.get(first.sent);
        Sending { window, first, cause, root, purpose, tally, is_heartbeat_on_resume }
    }

    /// Builds the row for one part of the journey to `receivers`. Returns `None` if the row would
    /// be past the end of the diagram, or if the message's outcome is beyond the records read.
    fn row(
        &self,
        receivers: &'a [MessagePath],
        part: Part,
        late_sends: Vec<EventId>,
    ) -> Option<DiagramRow<'a>> {
        let message = Message {
            from: self.first.from,
            detail: self.first.detail,
            purpose: self.purpose,
            tally: self.tally,
            cause: self.cause,
            receivers,
            count: None,
            part,
            late_sends,
        };

        // Choose the row's time, and the record that places it among the other rows:
        // - A delivered unicast, or the second row of a late message, goes where the message ends.
        // - A unicast in flight has the current time.
        // - Any other row (a broadcast, a lost unicast or a late message's send) goes at its last
        //   send.
        let (at, record) = match message.unicast_path() {
            Some(&MessagePath { end: End::Arrived { at, record }, .. }) => (at, record),
            Some(&MessagePath { end: End::Lost { at, record, .. }, .. })
                if part == Part::Arrival =>
            {
                (at, record)
            }
            Some(&MessagePath { end: End::Open { .. }, sent, .. }) => {
                (self.window.snapshot.now, sent)
            }
            _ => (self.first.sent_at, receivers[receivers.len() - 1].sent),
        };
        let is_outcome_unknown = !self.window.ends_at_present && message.is_in_flight();
        if record >= self.window.until || is_outcome_unknown {
            return None;
        }

        let priority = if self.is_heartbeat_on_resume {
            Priority::Major
        } else {
            row_priority::message_priority(&message)
        };
        Some(DiagramRow {
            at,
            record,
            root: self.root,
            priority,
            content: RowContent::Message(message),
        })
    }
}

/// Returns the message that a record delivers, if any.
const fn delivered(record: &Record) -> Option<&MessageSummary> {
    match &record.what {
        EventKind::Delivered { detail, .. } => Some(detail),
        _ => None,
    }
}
