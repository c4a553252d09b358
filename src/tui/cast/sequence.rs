//! Draws a lesson's scene as a sequence diagram, with a lifeline for each node or client.
//!
//! Each of the scene's rows is a message, or a note that something happened to an actor. They are
//! called *events* here, because the diagram has rows of its own: it joins the copies of a
//! broadcast into one, and splits a late message into two. An *epoch* is a term, view or ballot.

use std::collections::BTreeSet;

use faultlab_course::lessons::course::picture::{Row as Event, Scene};
use faultlab_lab::trace_queries::exchanges::{self, EntryKind};
use faultlab_sim::event_and_timer_text;
use ratatui::layout::Rect;

use super::{CHAIN_STYLES, Painter, width};
use crate::tui::views::{lifelines, message_chart};
use crate::tui::widgets::sequence::order::Entry;
use crate::tui::widgets::sequence::{
    Bar, Delivery, Emphasis, End, Leg, Lifeline, NoteMargins, Options, Row, Sequence, Shape,
    Spacing,
};
use crate::tui::widgets::theme::StyleRole;

/// The room for notes to the left of the first lifeline and to the right of the last.
const LEFT_MARGIN: u16 = 11;
const RIGHT_MARGIN_MIN: u16 = 17;
const RIGHT_MARGIN_MAX: u16 = 26;
/// The columns allowed for a note on a value, beyond the widths of its label and of the value.
const NOTE_EXTRA_WIDTH: u16 = 8;

struct Diagram {
    sequence: Sequence,
    /// For each of the sequence's rows, the indices of the events that it shows.
    sources: Vec<Vec<usize>>,
}

/// Draws the diagram over all of `area`.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) {
    let scene = painter.scene;
    let Diagram { sequence, sources } = Diagram::new(scene);
    let options = Options {
        // The latest rows are shown, unless that would hide all the new ones.
        focus: sequence.rows.iter().rposition(|row| row.emphasis == Emphasis::New),
        rows_expected: painter.sequence_rows,
        percent: painter.percent,
        margins: NoteMargins { left: LEFT_MARGIN, right: right_margin(scene) },
        counts_hidden: false,
        is_whole_page: true,
        ..Options::default()
    };
    let drawing =
        sequence.draw(&|actor, time| bar(scene, actor, time), options, area, painter.canvas);

    painter.anchors.overflows |= drawing.overflows;
    for (actor, name) in scene.actors.iter().zip(drawing.names) {
        painter.add_anchor(actor.id.clone(), name);
    }
    let events = events(scene);
    for (row_index, place) in drawing.rows {
        for &source in &sources[row_index] {
            painter.anchors.drawn_words.extend_from_slice(&events[source].chosen_by);
        }
        if let Some(&first) = sources[row_index].first()
            && let Some(id) = anchor_id(scene, &events[first])
        {
            painter.add_anchor(id, place);
        }
    }
}

/// Returns the number of lines that a scene's events take.
pub(super) fn height(scene: &Scene) -> usize {
    let rows = Diagram::new(scene).sequence.rows;
    rows.iter().filter(|row| row.spacing != Spacing::SameLine).count()
}

impl Diagram {
    fn new(scene: &Scene) -> Diagram {
        let shows_details = scene.shows_epochs || messages_have_several_epochs(scene);
        let events = events(scene);
        let entries: Vec<Entry> =
            (0..events.len()).map(|index| entry(events, index, shows_details)).collect();

        let mut sequence =
            Sequence { lifelines: headings(scene, shows_details), ..Sequence::default() };
        let sources = sequence.arrange(&entries);
        let mut diagram = Diagram { sequence, sources };
        diagram.insert_silences(events);
        diagram
    }

    /// Adds rows before each timeout that say how long the node had received nothing. Rows are
    /// evenly spaced, so a long silence would not be visible otherwise.
    fn insert_silences(&mut self, events: &[Event]) {
        // Go backwards, so that an insertion does not shift the rows still to be visited.
        for index in (0..self.sources.len()).rev() {
            let Some(&source) = self.sources[index].first() else { continue };
            let timeout = &events[source];
            let Some(silence) = timeout.silence else { continue };

            let text = format!("{} silent", event_and_timer_text::format_duration(silence));
            let shape = Shape::Note(Some('┊'), StyleRole::Title);
            let note = Row::new(timeout.at.0, timeout.from, shape, text);
            let fold = Row::new(timeout.at.0, timeout.from, Shape::Fold, String::new());
            self.sequence.rows.splice(index..index, [fold.clone(), note, fold]);
            self.sources.splice(index..index, vec![Vec::new(); 3]);
        }
    }
}

fn events(scene: &Scene) -> &[Event] {
    scene.rows.as_deref().unwrap_or_default()
}

/// Returns whether the messages and their senders have more than one epoch between them. A single
/// one decides nothing, and a lesson shows only what matters. Details without an epoch count as an
/// epoch of their own.
fn messages_have_several_epochs(scene: &Scene) -> bool {
    let mut epochs = BTreeSet::new();
    let mut other_details = BTreeSet::new();
    for event in events(scene).iter().filter(|event| !event.details.is_empty()) {
        let Some(epoch) = event.epoch else {
            other_details.insert(event.details.as_str());
            continue;
        };
        epochs.insert(epoch);
        if let Some(sender) = &scene.actors[event.from].heading_role
            && let Some((_, sender_epoch)) = sender.epoch
        {
            epochs.insert(sender_epoch);
        }
    }
    epochs.len() + other_details.len() > 1
}

fn headings(scene: &Scene, shows_details: bool) -> Vec<Lifeline> {
    // A term means something only beside another one.
    let epochs: BTreeSet<_> =
        scene.actors.iter().filter_map(|actor| actor.heading_role.as_ref()?.epoch).collect();
    let shows_epochs = shows_details || epochs.len() > 1;

    let mut headings = Vec::new();
    for actor in &scene.actors {
        let mut lifeline = lifelines::with_heading(actor.name.clone(), actor.heading_role.as_ref());
        if !shows_epochs {
            lifeline.epoch = None;
        }
        headings.push(lifeline);
    }
    headings
}

fn entry(events: &[Event], index: usize, shows_details: bool) -> Entry {
    let event = &events[index];
    let mut row = Row::new(event.at.0, event.from, shape(event), event.label.clone());
    row.emphasis = if event.is_new { Emphasis::New } else { Emphasis::Past };
    row.details = if shows_details && !event.details.is_empty() {
        event.details.clone()
    } else {
        event.remark.clone()
    };
    if index > 0 && fits_beside_arrowhead(event, &events[index - 1]) {
        row.spacing = Spacing::SameLine;
    }
    Entry { row, timing: message_chart::timing(event.what) }
}

fn shape(event: &Event) -> Shape {
    if event.to.is_empty() {
        return match event.stage {
            Some(stage) => Shape::Note(None, CHAIN_STYLES[stage]),
            None => message_chart::local_event_shape(event.what),
        };
    }

    let is_held =
        matches!(event.what, EntryKind::Message(passage) if passage.end == exchanges::End::Held);
    let mut ends = Vec::new();
    for &(to, lost_at) in &event.to {
        let delivery = match lost_at {
            Some(point) => Delivery::Lost(message_chart::loss(point)),
            None if is_held => Delivery::InFlight,
            None => Delivery::Delivered,
        };
        ends.push(End { to, delivery, leg: Leg::Whole });
    }
    Shape::Arrow(ends)
}

/// Returns whether an event is a change that the `previous` message made to its receiver, and the
/// space to the right of that arrow is free for it.
fn fits_beside_arrowhead(event: &Event, previous: &Event) -> bool {
    // `part` is the id of the value that changed, such as `n1.disk`. A write to disk takes time, so
    // it gets a line of its own.
    let is_immediate_change =
        event.part.as_ref().is_some_and(|id| id.rsplit('.').next() != Some("disk"));
    // The arrow must point right, end at this actor, and have no drop point (`None`).
    let rightmost_end = previous.to.iter().max_by_key(|(receiver, _)| *receiver);
    let arrives_from_left =
        previous.from < event.from && rightmost_end == Some(&(event.from, None));
    is_immediate_change && arrives_from_left
}

/// Returns the room for notes on the last actor's values.
fn right_margin(scene: &Scene) -> u16 {
    let Some(last_actor) = scene.actors.last() else { return RIGHT_MARGIN_MIN };
    let note_widths = last_actor
        .lines
        .iter()
        .map(|line| width(&line.label) + line.width as u16 + NOTE_EXTRA_WIDTH);
    note_widths.fold(RIGHT_MARGIN_MIN, u16::max).min(RIGHT_MARGIN_MAX)
}

/// Returns how an actor's lifeline looks at a time, if it is in a lasting state such as crashed, or
/// holds a wrong value.
fn bar(scene: &Scene, actor: usize, time: u32) -> Option<Bar> {
    let states = &scene.actors[actor].states;
    // Find the state at `time`. Before the first recorded state, use that first one.
    let current = states.iter().rfind(|(since, _)| since.0 <= time).or(states.first());
    if let Some((_, Some(state))) = current {
        return Some(lifelines::bar(*state));
    }

    // A value is wrong if its change has a `stage` in the chain from fault to failure. Find the
    // latest such change, then the latest change to the same value (`part`). If that one has no
    // stage, the value has been corrected and there is no bar.
    let mut changes = events(scene).iter().filter(|event| event.from == actor && event.at.0 < time);
    let wrong_value = changes.clone().rfind(|change| change.stage.is_some())?;
    let stage = changes.rfind(|change| change.part == wrong_value.part)?.stage?;
    Some(Bar { glyph: '┃', style: CHAIN_STYLES[stage], word: "", remark: "" })
}

/// Returns the id by which the lesson's text can point at an event, such as `n1.state`.
fn anchor_id(scene: &Scene, event: &Event) -> Option<String> {
    if event.part.is_some() {
        return event.part.clone();
    }
    let is_state_change = matches!(event.what, EntryKind::ProcessState(_));
    is_state_change.then(|| format!("{}.state", scene.actors[event.from].id))
}
