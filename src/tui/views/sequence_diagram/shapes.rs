//! Turns the chosen lines and lifelines into the plain data that `widgets::sequence` draws.
//!
//! Each `Column` becomes a `Lifeline` with its heading. Each `Line` becomes a `Row` with a `Shape`:
//! an arrow for a message, a mark for a local event, or a fold or a blank. A row has a position in
//! the trace, from which the widget finds each node's state in that row, and the index of the
//! lifeline at which it starts. Rows that belong to no lifeline use index 0. `margins` draws the
//! captions, so only arrows have text here.

use faultlab_lab::trace_queries::exchanges::EntryKind;
use faultlab_lab::trace_queries::node_states::{LifelineState, StateHistory};
use faultlab_lab::trace_queries::pair_sends_and_deliveries as paths;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::MessagePath;
use faultlab_sim::{Address, ClientReport, EventKind, ProtocolEvent, Record, Role};
use faultlab_support::english;

use super::build_rows::{DiagramRow, Message, Part, RowContent};
use super::captions;
use super::columns::{Column, Columns};
use super::row_priority::Priority;
use super::select_rows::Line;
use super::trace_window::TraceWindow;
use crate::tui::views::view_inputs::Selection;
use crate::tui::views::{lifelines, message_chart};
use crate::tui::widgets::sequence::{
    Delivery, Emphasis, End, Leg, Lifeline, Row, ScrollKeys, Sequence, Shape,
};
use crate::tui::widgets::theme::StyleRole;

/// Builds the diagram that shows `lines`. The lifeline of the `selected` node is highlighted.
pub(super) fn build_sequence(
    window: &TraceWindow<'_>,
    history: &StateHistory,
    columns: &Columns,
    lines: &[Line<'_>],
    selected: Selection,
) -> Sequence {
    let lifelines =
        columns.lifelines.iter().map(|column| lifeline(window, history, column, selected));
    let rows = lines.iter().map(|line| match line {
        Line::DiagramRow(row) => event_row(window, columns, row),
        Line::Fold(fold) => Row::new(fold.after.0, 0, Shape::Fold, String::new()),
        Line::Blank(after) => Row::new(after.0, 0, Shape::Blank, String::new()),
    });
    Sequence {
        scroll_keys: ScrollKeys::default(),
        lifelines: lifelines.collect(),
        rows: rows.collect(),
        // The captions spell out what the arrows abbreviate.
        legend: String::new(),
    }
}

fn lifeline(
    window: &TraceWindow<'_>,
    history: &StateHistory,
    column: &Column,
    selected: Selection,
) -> Lifeline {
    let mut lifeline = match column {
        Column::Clients(1) => Lifeline::named("client".to_owned()),
        Column::Clients(_) => Lifeline::named("clients".to_owned()),
        Column::Monitors => Lifeline::named("monitor".to_owned()),
        Column::Node(node) => node_lifeline(window, history, *node),
        Column::Others(count) => Lifeline::named(english::count(*count, "other")),
    };
    if column.member().is_some_and(|member| selected == Selection::Member(member)) {
        lifeline.style = StyleRole::Selection;
    }
    lifeline
}

/// Returns a node's lifeline, whose heading shows the node's role at the end of the diagram. If
/// that is in the past, only a lasting state, such as crashed or leader, is known.
fn node_lifeline(window: &TraceWindow<'_>, history: &StateHistory, node: Address) -> Lifeline {
    let current_status = window.node_status(node);
    if window.ends_at_present {
        return lifelines::with_heading(node.to_string(), current_status.as_ref());
    }

    let plain = Lifeline::named(node.to_string());
    let Some(state) = history.lifeline_state(node, window.last_record()) else {
        return plain;
    };
    let bar = lifelines::bar(state);
    let role = match state {
        LifelineState::Leads | LifelineState::StaleLeader => {
            // The history says only that the node led. Call it "primary" or "leader" after its
            // current role if it still leads, and "leader" otherwise.
            let leader_role = match current_status {
                Some(status) if status.role.is_leader_or_primary() => status.role,
                _ => Role::Leader,
            };
            window.terminology.role(leader_role)
        }
        _ => bar.word,
    };
    Lifeline { role: role.to_owned(), role_style: bar.style, ..plain }
}

/// Returns the shape of a message, a local event or an annotation. The row is blank if the event
/// has no lifeline to appear on.
fn event_row(window: &TraceWindow<'_>, columns: &Columns, source: &DiagramRow<'_>) -> Row {
    // A message in flight is drawn last, so it gets the position at the end of the diagram.
    let at = if source.is_in_flight() { window.until.0 } else { source.record.0 };
    let row = match &source.content {
        RowContent::Message(message) => arrow(window, columns, at, message),
        RowContent::LocalEvent(record) => {
            let lifeline = record.who.and_then(|address| columns.index(address));
            lifeline.map(|lifeline| Row::new(at, lifeline, mark(record), String::new()))
        }
        RowContent::Annotation(annotation) => {
            let marked =
                annotation.marked_lifelines.iter().filter_map(|address| columns.index(*address));
            Some(Row::new(at, 0, Shape::Marks(marked.collect(), annotation.style), String::new()))
        }
    };

    let mut row = row.unwrap_or_else(|| Row::new(at, 0, Shape::Blank, String::new()));
    // Draw routine traffic, such as heartbeats, in the subdued style of past events.
    let is_routine = source.priority < Priority::Normal;
    row.emphasis = if is_routine { Emphasis::Past } else { Emphasis::New };
    row
}

/// Returns a message's arrow, or `None` if it does not connect two different lifelines.
fn arrow(
    window: &TraceWindow<'_>,
    columns: &Columns,
    at: u32,
    message: &Message<'_>,
) -> Option<Row> {
    let from = columns.index(message.from)?;
    let mut ends = Vec::new();
    for path in message.receivers {
        if let Some(to) = columns.index(path.to)
            && to != from
        {
            ends.push(arrow_end(message, path, to));
        }
    }
    // Several receivers can share a lifeline, such as "4 others". Merge consecutive arrow ends on
    // such a lifeline if they have the same outcome.
    ends.dedup_by_key(|end| (end.to, end.delivery));
    if ends.is_empty() {
        return None;
    }

    let row = Row::new(at, from, Shape::Arrow(ends), String::new());
    Some(message_chart::with_label(row, captions::label(message, window)))
}

/// Returns how a message's arrow ends at the lifeline `to`.
fn arrow_end(message: &Message<'_>, path: &MessagePath, to: usize) -> End {
    let outcome = match path.end {
        paths::End::Arrived { .. } => Delivery::Delivered,
        paths::End::Lost { place, .. } => Delivery::Lost(message_chart::loss(place)),
        paths::End::Open { .. } => Delivery::InFlight,
    };
    // A late message has two rows: it leaves in one and lands in the other. The id of its send
    // tells the widget which two belong together.
    let leg = match message.part {
        Part::Arrival => Leg::Lands(path.sent.0),
        Part::Main if message.late_sends.contains(&path.sent) => Leg::Leaves(path.sent.0),
        Part::Main => Leg::Whole,
    };
    End { to, delivery: outcome, leg }
}

/// Returns the mark of a local event. Its caption says what it is.
const fn mark(record: &Record) -> Shape {
    match &record.what {
        EventKind::StateChanged(state) => {
            message_chart::local_event_shape(EntryKind::ProcessState(*state))
        }
        EventKind::Fired { .. } => message_chart::local_event_shape(EntryKind::Timeout),
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary() => {
            message_chart::local_event_shape(EntryKind::Elected)
        }
        EventKind::Noted(ProtocolEvent::Decided { .. }) => {
            Shape::Note(Some('✓'), StyleRole::Leader)
        }
        // The node suspects another, or declares it dead.
        EventKind::Noted(ProtocolEvent::Suspects(_) | ProtocolEvent::DeclaredDead(_)) => {
            Shape::Note(Some('?'), StyleRole::Title)
        }
        EventKind::Client(ClientReport::Abandoned { .. }) => {
            Shape::Note(Some('╳'), StyleRole::Failure)
        }
        _ => Shape::Blank,
    }
}
