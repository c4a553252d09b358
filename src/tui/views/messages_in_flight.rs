//! The list of messages in flight and recently dropped messages, one per row.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use super::{RECORDS_READ_MAX, is_selected};
use crate::english;
use crate::lab::text::message_label;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{
    Address, DropReason, EventId, EventKind, Flight, MessageClass, MessageSummary, Span,
};
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{event_glyphs, styled_row};

/// How long a dropped message stays listed, in simulated time.
const LOSS_DISPLAY_TIME: Span = Span::millis(400);
/// In a cluster with more nodes than this, in-flight messages with the same sender and kind share a
/// row.
const MERGE_ABOVE_NODES: usize = 12;
/// Maximum number of rows of dropped messages collected per frame, after merging duplicates.
const LOSSES_MAX: usize = 64;
/// Minimum length, in cells, of the line drawn from a message's sender to its receiver.
const ARROW_LENGTH_MIN: usize = 5;
/// Maximum length, in cells, of the line drawn from a message's sender to its receiver.
const ARROW_LENGTH_MAX: usize = 16;

/// Messages of one kind that were dropped on one link for the same reason.
#[derive(Clone, Copy, Debug)]
struct Loss {
    from: Address,
    to: Address,
    detail: MessageSummary,
    reason: DropReason,
    /// The record of the most recent drop.
    newest: EventId,
    count: usize,
}

/// Draws the recently dropped messages, followed by those in flight.
pub(crate) fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    if area.is_empty() {
        return;
    }
    let losses = recent_losses(run);
    let height = usize::from(area.height);
    let mut places = rows(area);
    for loss in losses.iter().take(height.div_ceil(2)) {
        let Some(place) = places.next() else { return };
        loss_row(loss, options, usize::from(area.width)).draw(place, buf);
        register_row(options, Selection::Link(loss.from, loss.to), loss.newest, place, buf, hits);
    }
    let wires = flight_rows(run);
    let left: Vec<Rect> = places.collect();
    let fits = if wires.len() > left.len() { left.len().saturating_sub(1) } else { wires.len() };
    for ((flight, number), place) in wires.iter().take(fits).zip(&left) {
        let width = usize::from(area.width);
        flight_row(flight, *number, run, options, width).draw(*place, buf);
        register_row(
            options,
            Selection::Link(flight.from, flight.to),
            flight.sent,
            *place,
            buf,
            hits,
        );
    }
    let hidden: usize = wires.iter().skip(fits).map(|(_, number)| number).sum();
    if let Some(last) = left.get(fits).filter(|_| hidden > 0 || wires.is_empty()) {
        let text = match (hidden, fits) {
            (0, _) => "no messages in flight".to_owned(),
            (hidden, 0) => format!("{} in flight", english::count(hidden, "message")),
            (hidden, _) => format!("and {hidden} more in flight"),
        };
        Row::new(options.theme).say(StyleRole::Muted, text).draw(*last, buf);
    }
}

/// Highlights a row if it is selected, and makes it clickable.
fn register_row(
    options: &ViewOptions<'_>,
    link: Selection,
    record: EventId,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    if is_selected(options, link) || is_selected(options, Selection::Record(record)) {
        styled_row::select(area, options.theme, buf);
    }
    hits.push(Hit { area, pane: Pane::Grid, target: link });
}

/// Returns one entry per row of the in-flight list, as (message, number of messages merged into
/// that row).
///
/// Control messages come first, and each class is ordered by arrival time. In a large cluster, a
/// broadcast takes one row.
fn flight_rows<'a>(run: &RunView<'a>) -> Vec<(&'a Flight, usize)> {
    let flights = &run.scene.flights;
    let many = run.scene.nodes.len() > MERGE_ABOVE_NODES;
    let mut wires: Vec<(&Flight, usize)> = Vec::new();
    let mut senders: SmallMap<(Address, char), usize> = SmallMap::new();
    for flight in flights {
        let place = *senders.entry((flight.from, flight.detail.kind.glyph)).or_insert(wires.len());
        match wires.get_mut(place).filter(|_| many) {
            Some((_, number)) => *number += 1,
            None => wires.push((flight, 1)),
        }
    }
    wires.order_by_key(|(flight, _)| weight(flight.detail.kind.nature));
    wires
}

const fn weight(class: MessageClass) -> u8 {
    match class {
        MessageClass::Control => 0,
        MessageClass::Request => 1,
        MessageClass::Probe => 2,
        MessageClass::Reply => 3,
    }
}

/// Collects recently dropped messages, newest first, and counts duplicates.
fn recent_losses(run: &RunView<'_>) -> Vec<Loss> {
    let mut losses: Vec<Loss> = Vec::new();
    let now = run.scene.now;
    let newest = run.session.newest_records().take(RECORDS_READ_MAX);
    for record in newest.take_while(|record| now.since(record.at) <= LOSS_DISPLAY_TIME) {
        let EventKind::Withheld { from, detail, why } = record.what else { continue };
        let Some(to) = record.who else { continue };
        let same = |loss: &&mut Loss| {
            loss.from == from
                && loss.to == to
                && loss.detail.kind == detail.kind
                && loss.reason == why
        };
        let room = losses.len() < LOSSES_MAX;
        match losses.iter_mut().find(same) {
            Some(loss) => loss.count += 1,
            None if room => {
                losses.push(Loss { from, to, detail, reason: why, newest: record.id, count: 1 });
            }
            None => break,
        }
    }
    losses
}

/// Returns the length of the line drawn from sender to receiver, for a row of this width.
fn arrow_length(width: usize) -> usize {
    (width / 6).clamp(ARROW_LENGTH_MIN, ARROW_LENGTH_MAX)
}

fn loss_row<'a>(loss: &Loss, options: &ViewOptions<'a>, width: usize) -> Row<'a> {
    let half = "─".repeat(arrow_length(width) / 2);
    let mut row = Row::new(options.theme)
        .say(StyleRole::Text, format!("{:>4} ", loss.from))
        .say(StyleRole::Lost, format!("{half}╳{half}"))
        .say(StyleRole::Text, format!(" {} ", loss.to));
    row.tab(arrow_length(width) + 11);
    let times = if loss.count > 1 { format!(" ×{}", loss.count) } else { String::new() };
    let dropped =
        format!("{}{times} dropped", message_label::name_without_value(&loss.detail, None));
    let forms = [
        format!("{dropped}: {}", event_glyphs::withheld(loss.reason)),
        dropped,
        "dropped".to_owned(),
    ];
    row.add(StyleRole::Lost, styled_row::first_fit(forms, width.saturating_sub(row.width())));
    row
}

fn flight_row<'a>(
    flight: &Flight,
    number: usize,
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    width: usize,
) -> Row<'a> {
    let track = arrow_length(width) / 2 * 2 + 1;
    let whole = flight.due.since(flight.sent_at).0.max(1);
    let gone = run.scene.now.since(flight.sent_at).0.min(whole);
    // Place the message's glyph on the line in proportion to how much of its flight time has
    // passed. Flight times are far too short for the multiplication to saturate.
    let slid = (gone.saturating_mul(track as u64 - 1) / whole) as usize;
    let at = if options.reduced_motion { track / 2 } else { slid };
    let mut row = Row::new(options.theme)
        .say(StyleRole::Text, format!("{:>4} ", flight.from))
        .say(StyleRole::Muted, "─".repeat(at))
        .say(StyleRole::Message, flight.detail.kind.glyph.to_string())
        .say(StyleRole::Muted, format!("{}▸", "─".repeat(track - 1 - at)))
        .say(StyleRole::Text, format!(" {} ", flight.to));
    row.tab(track + 12);
    if number > 1 {
        row.add(StyleRole::Text, format!("and {}: ", english::count(number - 1, "other")));
    }
    let forms = [
        run.session.rename(&event_glyphs::message(&flight.detail)),
        message_label::name_without_value(&flight.detail, None),
        String::new(),
    ];
    row.add(StyleRole::Message, styled_row::first_fit(forms, width.saturating_sub(row.width())));
    let arrival = format!(", arrives in {}", event_glyphs::span(flight.due.since(run.scene.now)));
    if row.width() + arrival.len() <= width {
        row.add(StyleRole::Muted, arrival);
    }
    row
}
