//! The list of messages in flight and recently dropped messages, one per row.
//!
//! Each row draws the link from the sender to the receiver, followed by the message's name. A
//! dropped message has a cross in the middle of its link. A message in flight is a glyph that moves
//! along the link as simulated time passes.

use faultlab_lab::text::{message_label, trace_record};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, DropReason, EventId, EventKind, Flight, Instant, MessageClass, MessageSummary, Span,
    event_and_timer_text,
};
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use super::{RECORDS_READ_MAX, is_selected};
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::styled_row::{self, Row, rows};
use crate::tui::widgets::theme::StyleRole;

/// How long a dropped message stays listed, in simulated time.
const LOSS_DISPLAY_TIME: Span = Span::millis(400);
/// In a cluster with more nodes than this, in-flight messages with the same sender and kind share a
/// row.
const MERGE_ABOVE_NODES: usize = 12;
/// Maximum number of rows of dropped messages collected per frame, after merging duplicates.
const LOSSES_MAX: usize = 64;
/// The columns that the sender and the receiver take, with their spaces, beside the line.
const ENDPOINTS_WIDTH: usize = 11;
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

/// Messages in flight that share a row.
struct FlightGroup<'a> {
    /// The message that the row shows.
    first: &'a Flight,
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

    // Dropped messages get at most half of the rows.
    let losses = recent_losses(run);
    let loss_rows = area.height.div_ceil(2).min(losses.len() as u16);
    let (loss_area, flight_area) = split_top(area, loss_rows);
    for (loss, row_area) in losses.iter().zip(rows(loss_area)) {
        loss_row(loss, options, usize::from(area.width)).draw(row_area, buf);
        let link = Selection::Link(loss.from, loss.to);
        register_row(options, link, loss.newest, row_area, buf, hits);
    }
    draw_flights(run, options, flight_area, buf, hits);
}

/// Draws the messages in flight. If they do not all fit, the last row counts the others.
fn draw_flights(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let groups = flight_groups(run);
    let height = usize::from(area.height);
    let shown_count = if groups.len() > height { height.saturating_sub(1) } else { groups.len() };
    let (shown, hidden) = groups.split_at(shown_count);

    for (group, row_area) in shown.iter().zip(rows(area)) {
        flight_row(group, run, options, usize::from(area.width)).draw(row_area, buf);
        let link = Selection::Link(group.first.from, group.first.to);
        register_row(options, link, group.first.sent, row_area, buf, hits);
    }

    let Some(summary_area) = rows(area).nth(shown_count) else { return };
    let hidden_messages: usize = hidden.iter().map(|group| group.count).sum();
    let summary = match (shown_count, hidden_messages) {
        (0, 0) => "no messages in flight".to_owned(),
        (0, _) => format!("{} in flight", english::count(hidden_messages, "message")),
        (_, 0) => return,
        _ => format!("and {hidden_messages} more in flight"),
    };
    Row::new(options.theme).say(StyleRole::Muted, summary).draw(summary_area, buf);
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

/// Groups the messages in flight into rows.
///
/// Control messages come first, and each class is ordered by arrival time. In a large cluster, a
/// broadcast takes one row.
fn flight_groups<'a>(run: &RunView<'a>) -> Vec<FlightGroup<'a>> {
    let merges_broadcasts = run.snapshot.nodes.len() > MERGE_ABOVE_NODES;
    let mut groups: Vec<FlightGroup<'a>> = Vec::new();
    // The index in `groups` of the first message with each sender and glyph.
    // The glyph identifies the kind of message.
    let mut first_indices: SmallMap<(Address, char), usize> = SmallMap::new();
    for flight in &run.snapshot.flights {
        let key = (flight.from, flight.summary.kind.glyph);
        let index = *first_indices.entry(key).or_insert(groups.len());
        let has_earlier_group = index < groups.len();
        if merges_broadcasts && has_earlier_group {
            groups[index].count += 1;
        } else {
            groups.push(FlightGroup { first: flight, count: 1 });
        }
    }
    groups.sort_by_key(|group| list_order(group.first.summary.kind.nature));
    groups
}

const fn list_order(class: MessageClass) -> u8 {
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
    let now = run.snapshot.now;
    let newest = run.session.newest_records().take(RECORDS_READ_MAX);
    for record in newest.take_while(|record| now.since(record.at) <= LOSS_DISPLAY_TIME) {
        let EventKind::Dropped { from, detail, why } = record.what else { continue };
        let Some(to) = record.who else { continue };
        let same_loss = losses.iter_mut().find(|loss| {
            loss.from == from
                && loss.to == to
                && loss.detail.kind == detail.kind
                && loss.reason == why
        });
        if let Some(loss) = same_loss {
            loss.count += 1;
        } else if losses.len() < LOSSES_MAX {
            losses.push(Loss { from, to, detail, reason: why, newest: record.id, count: 1 });
        } else {
            break;
        }
    }
    losses
}

/// Returns the length of the line drawn from sender to receiver, for a row of this width.
fn arrow_length(width: usize) -> usize {
    (width / 6).clamp(ARROW_LENGTH_MIN, ARROW_LENGTH_MAX)
}

/// Builds a row such as `n1 ──╳── n2  heartbeat ×3 dropped`.
fn loss_row<'a>(loss: &Loss, options: &ViewOptions<'a>, width: usize) -> Row<'a> {
    let half = "─".repeat(arrow_length(width) / 2);
    let mut row = Row::new(options.theme)
        .say(StyleRole::Text, format!("{:>4} ", loss.from))
        .say(StyleRole::Lost, format!("{half}╳{half}"))
        .say(StyleRole::Text, format!(" {} ", loss.to));
    row.tab(arrow_length(width) + ENDPOINTS_WIDTH);

    let times = if loss.count > 1 { format!(" ×{}", loss.count) } else { String::new() };
    let dropped =
        format!("{}{times} dropped", message_label::name_without_value(&loss.detail, None));
    let wordings = [
        format!("{dropped}: {}", trace_record::withheld(loss.reason)),
        dropped,
        "dropped".to_owned(),
    ];
    row.add(StyleRole::Lost, styled_row::first_fit(wordings, width.saturating_sub(row.width())));
    row
}

/// Builds a row with an arrow from the sender to the receiver, along which the message's glyph
/// moves, and then the message's name and arrival time.
fn flight_row<'a>(
    group: &FlightGroup<'_>,
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    width: usize,
) -> Row<'a> {
    let flight = group.first;
    // Round the length up to an odd number, so that the line has a middle cell and is as long as a
    // dropped message's line.
    let length = arrow_length(width) / 2 * 2 + 1;
    let position = if options.reduced_motion {
        length / 2
    } else {
        glyph_position(flight, run.snapshot.now, length)
    };
    let mut row = Row::new(options.theme)
        .say(StyleRole::Text, format!("{:>4} ", flight.from))
        .say(StyleRole::Muted, "─".repeat(position))
        .say(StyleRole::Message, flight.summary.kind.glyph.to_string())
        .say(StyleRole::Muted, format!("{}▸", "─".repeat(length - 1 - position)))
        .say(StyleRole::Text, format!(" {} ", flight.to));
    let arrowhead_width = 1;
    row.tab(length + arrowhead_width + ENDPOINTS_WIDTH);

    if group.count > 1 {
        row.add(StyleRole::Text, format!("and {}: ", english::count(group.count - 1, "other")));
    }
    let wordings = [
        run.session.rename(&trace_record::message(&flight.summary)),
        message_label::name_without_value(&flight.summary, None),
        String::new(),
    ];
    row.add(StyleRole::Message, styled_row::first_fit(wordings, width.saturating_sub(row.width())));

    let arrival = format!(
        ", arrives in {}",
        event_and_timer_text::format_duration(flight.due.since(run.snapshot.now))
    );
    if row.width() + arrival.len() <= width {
        row.add(StyleRole::Muted, arrival);
    }
    row
}

/// Places a message on a line of `length` cells, in proportion to how much of its flight time has
/// passed.
fn glyph_position(flight: &Flight, now: Instant, length: usize) -> usize {
    let flight_time = flight.due.since(flight.sent_at).0.max(1);
    let elapsed = now.since(flight.sent_at).0.min(flight_time);
    // Flight times are far too short for the multiplication to saturate.
    (elapsed.saturating_mul(length as u64 - 1) / flight_time) as usize
}
