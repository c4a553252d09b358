//! Turns the chosen lines and lifelines into the plain data that `widgets::sequence` draws.

use super::build_rows::{DiagramRow, Message, Part, RowContent};
use super::captions;
use super::columns::{Column, Columns};
use super::select_rows::Line;
use super::trace_window::TraceWindow;
use crate::english;
use crate::lab::trace_queries::exchanges::What;
use crate::lab::trace_queries::node_states::{Lasting, StateHistory};
use crate::lab::trace_queries::pair_sends_and_deliveries::{self as paths, MessagePath};
use crate::sim::{Address, ClientReport, EventId, EventKind, ProtocolEvent, Record, Role};
use crate::tui::views::view_inputs::Selection;
use crate::tui::views::{lifelines, message_chart};
use crate::tui::widgets::sequence::{Emphasis, End, Fate, Leg, Lifeline, Row, Sequence, Shape};
use crate::tui::widgets::theme::StyleRole;

/// Heads a node's lifeline as of the end of the diagram. Of the past, only its bar is known.
fn heading(window: &TraceWindow<'_>, history: &StateHistory, node: Address) -> Lifeline {
    let standing = window.standing(node);
    if window.ends_at_present {
        return lifelines::headed(node.to_string(), standing.as_ref());
    }
    let plain = Lifeline::named(node.to_string());
    let Some(state) = history.lasting(node, EventId(window.until.0.saturating_sub(1))) else {
        return plain;
    };
    let own = standing.map(|it| it.role).filter(|role| role.is_alone());
    let role = match state {
        Lasting::Leads | Lasting::StaleLeader => {
            window.terminology.role(own.unwrap_or(Role::Leader))
        }
        _ => lifelines::bar(state).word,
    };
    Lifeline { role: role.to_owned(), role_ink: lifelines::bar(state).ink, ..plain }
}

/// Returns the mark of a local event. Its caption says what it is.
const fn mark(record: &Record) -> Shape {
    match &record.what {
        EventKind::Life(state) => message_chart::note(What::Life(*state)),
        EventKind::Fired { .. } => message_chart::note(What::Timeout),
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_alone() => {
            message_chart::note(What::Leads)
        }
        EventKind::Noted(ProtocolEvent::Decided { .. }) => {
            Shape::Note(Some('✓'), StyleRole::Leader)
        }
        EventKind::Noted(ProtocolEvent::Suspects(_) | ProtocolEvent::Buries(_)) => {
            Shape::Note(Some('?'), StyleRole::Title)
        }
        EventKind::Client(ClientReport::GaveUp { .. }) => {
            Shape::Note(Some('╳'), StyleRole::Failure)
        }
        _ => Shape::Blank,
    }
}

fn arrow(
    window: &TraceWindow<'_>,
    columns: &Columns,
    at: u32,
    message: &Message<'_>,
) -> Option<Row> {
    let from = columns.index(message.from)?;
    let end = |path: &MessagePath| {
        let fate = match path.end {
            paths::End::Arrived { .. } => Fate::Arrives,
            paths::End::Lost { place, .. } => Fate::Dies(message_chart::loss(place)),
            paths::End::Open { .. } => Fate::InFlight,
        };
        let leg = match message.part {
            Part::Arrival => Leg::Lands(path.sent.0),
            Part::Usual if message.late.contains(&path.sent) => Leg::Leaves(path.sent.0),
            Part::Usual => Leg::Whole,
        };
        columns.index(path.to).filter(|to| *to != from).map(|to| End { to, fate, leg })
    };
    let mut ends: Vec<End> = message.receivers.iter().filter_map(end).collect();
    // The nodes that have no lifeline of their own share one.
    ends.dedup_by_key(|end| (end.to, end.fate));
    let row = Row::new(at, from, Shape::Arrow(ends), String::new());
    let row = message_chart::labelled(row, captions::label(message, window));
    Some(row).filter(|row| !row.ends().is_empty())
}

fn row(window: &TraceWindow<'_>, columns: &Columns, it: &DiagramRow<'_>) -> Row {
    let at = if it.is_in_flight() { window.until.0 } else { it.record.0 };
    let plain = |from, shape| Row::new(at, from, shape, String::new());
    let row = match &it.content {
        RowContent::Message(message) => arrow(window, columns, at, message),
        RowContent::LocalEvent(record) => {
            record.who.and_then(|who| columns.index(who)).map(|from| plain(from, mark(record)))
        }
        RowContent::Annotation(remark) => {
            let marked = remark.marked_lifelines.iter().filter_map(|who| columns.index(*who));
            Some(plain(0, Shape::Marks(marked.collect(), remark.style)))
        }
    };
    let row = row.unwrap_or_else(|| plain(0, Shape::Blank));
    let is_routine = it.priority < super::row_priority::Priority::Normal;
    Row { emphasis: if is_routine { Emphasis::Past } else { Emphasis::New }, ..row }
}

pub(super) fn read(
    window: &TraceWindow<'_>,
    history: &StateHistory,
    columns: &Columns,
    lines: &[Line<'_>],
    selected: Selection,
) -> Sequence {
    let lifeline = |column: &Column| {
        let plain = match column {
            Column::Clients(1) => Lifeline::named("client".to_owned()),
            Column::Clients(_) => Lifeline::named("clients".to_owned()),
            Column::Monitors => Lifeline::named("monitor".to_owned()),
            Column::Node(node) => heading(window, history, *node),
            Column::Others(left) => Lifeline::named(english::count(*left, "other")),
        };
        let is_selected = column.member().is_some_and(|who| selected == Selection::Member(who));
        Lifeline { ink: if is_selected { StyleRole::Selection } else { plain.ink }, ..plain }
    };
    let row = |line: &Line<'_>| match line {
        Line::DiagramRow(it) => row(window, columns, it),
        Line::Fold(fold) => Row::new(fold.after.0, 0, Shape::Fold, String::new()),
        Line::Blank(after) => Row::new(after.0, 0, Shape::Blank, String::new()),
    };
    Sequence {
        scroll_keys: Default::default(),
        lifelines: columns.lifelines.iter().map(lifeline).collect(),
        rows: lines.iter().map(row).collect(),
        // The captions spell out what the arrows abbreviate.
        legend: String::new(),
    }
}
