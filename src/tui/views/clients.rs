//! The clients pane: one row per client, with its latest request and its recent success rate.

use std::cmp::Reverse;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{client_vs_monitor_health, draw_pane_border, is_selected};
use crate::oracles::Operation;
use crate::sim::collections::Sort;
use crate::sim::{Address, EventId, Instant, Outcome, Span};
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{event_glyphs, styled_row};

/// Number of recent requests that count towards a client's success rate.
const RECENT_REQUESTS: usize = 8;

/// Minimum row width for writing a client's success count as "7 of 8 completed" instead of "7 of
/// 8".
const COMPLETED_LABEL_MIN_WIDTH: usize = 90;
/// A request that has been pending for at least this long is listed first in its client's row,
/// ahead of the last finished request.
const LONG_PENDING: Span = Span::millis(250);

/// The pane that lists the clients.
#[derive(Debug)]
pub struct Clients;

fn has_failed(call: &Operation, run: &RunView<'_>) -> bool {
    run.session.requests().contract.status_of(call, call.called_at).is_failed()
}

impl View for Clients {
    fn pane(&self) -> Pane {
        Pane::Clients
    }

    fn title(&self) -> &'static str {
        "Clients"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let note = Row::new(options.theme).say(StyleRole::Muted, " latest requests ");
        let inner = draw_pane_border(self, &note, options, area, buf);
        if inner.is_empty() {
            return;
        }
        let number = usize::from(run.scene.clients);
        let inner = draw_monitors(run, options, inner, buf, hits);
        if number == 0 {
            Row::new(options.theme)
                .say(StyleRole::Muted, " this scenario has no clients")
                .draw(inner, buf);
            return;
        }

        let height = usize::from(inner.height);
        let skipped = if options.focus == Pane::Clients { options.scroll } else { 0 };
        let skipped = skipped.min(number.saturating_sub(height));
        for (client, place) in (1..=number as u16).skip(skipped).zip(rows(inner)) {
            let calls = &recent_requests(run, Address::Client(client));
            let target = Selection::Member(Address::Client(client));
            let share = success_strip(calls, run, options, usize::from(place.width));
            let words = row(Address::Client(client), calls, run, options, place.width.into());
            words.draw(place, buf);
            share.draw_right(place, words.width() + 1, buf);
            if is_selected(options, target) {
                styled_row::select(place, options.theme, buf);
            }
            hits.push(Hit { area: place, pane: Pane::Clients, target });
        }
    }
}

/// Draws one row per health monitor at the top of the pane, using at most half of its height.
/// Returns the remaining area.
fn draw_monitors(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Rect {
    let mut used = 0;
    let room = Rect { height: area.height / 2, ..area };
    for ((monitor, row), place) in
        client_vs_monitor_health::monitor_summaries(run, options).iter().zip(rows(room))
    {
        row.draw(place, buf);
        let target = Selection::Member(*monitor);
        if is_selected(options, target) {
            styled_row::select(place, options.theme, buf);
        }
        hits.push(Hit { area: place, pane: Pane::Clients, target });
        used += 1;
    }
    Rect { y: area.y + used, height: area.height - used, ..area }
}

/// Returns a client's open and latest finished requests, newest first.
pub(super) fn recent_requests(run: &RunView<'_>, client: Address) -> Vec<Operation> {
    let (history, own) =
        (run.session.panel().truth().history(), |it: &&Operation| it.call.0 == client);
    let finished = history.recent().rev().filter(own).take(RECENT_REQUESTS);
    let mut calls: Vec<Operation> =
        history.open().filter(own).take(RECENT_REQUESTS).chain(finished).copied().collect();
    calls.order_by_key(|call| Reverse(call.witness()));
    calls
}

fn row<'a>(
    client: Address,
    calls: &[Operation],
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    width: usize,
) -> Row<'a> {
    let now = run.scene.now;
    let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" {client} "));
    row.tab(5);
    let waits = calls.iter().filter(|call| call.ended.is_none());
    let oldest = waits.min_by_key(|call| call.called_at);
    let ended = calls.iter().find(|call| call.ended.is_some());
    let long = |call: &&Operation| now.since(call.called_at) >= LONG_PENDING;
    match (ended, oldest) {
        (None, None) => row.add(StyleRole::Muted, "no recent requests"),
        (Some(call), None) => append_outcome(&mut row, call, run),
        (None, Some(call)) => append_pending(&mut row, call, now),
        (Some(last_finished), Some(waits)) => {
            let [mut pending, mut finished] = [(); 2].map(|()| Row::new(options.theme));
            append_pending(&mut pending, waits, now);
            append_outcome(&mut finished, last_finished, run);
            let (first, second) =
                if long(&waits) { (pending, finished) } else { (finished, pending) };
            row.join(first);
            if row.width() + " · ".chars().count() + second.width() <= width {
                row.add(StyleRole::Muted, " · ");
                row.join(second);
            }
        }
    }
    row
}

/// Appends the outcome and latency of a finished request to `row`.
pub(super) fn append_outcome(row: &mut Row<'_>, call: &Operation, run: &RunView<'_>) {
    let ended = call.ended.and_then(|id| run.session.requests().newest(EventId(id.0 + 1)).next());
    let latency = |word| {
        ended.map(|it| format!(" {word} {}", event_glyphs::span(it.latency))).unwrap_or_default()
    };
    let Some((_, outcome)) = call.returned else {
        row.add(StyleRole::Failure, format!("✗ {}", event_glyphs::gave_up_label(run.words())));
        row.add(StyleRole::Text, latency("after"));
        return row.add(StyleRole::Muted, run.session.rename(&format!(": {}", call.op)));
    };
    let (style, sign) = if has_failed(call, run) {
        (StyleRole::Failure, "✗ ")
    } else {
        (StyleRole::Healthy, "✓ ")
    };
    let result = if outcome == Outcome::Written { String::new() } else { format!(" {outcome}") };
    row.add(style, sign);
    row.add(StyleRole::Text, run.session.rename(&format!("{}{result}", call.op)));
    row.add(StyleRole::Muted, latency("in"));
}

/// Appends how long an open request has been pending.
pub(super) fn append_pending(row: &mut Row<'_>, call: &Operation, now: Instant) {
    row.add(
        StyleRole::Candidate,
        format!("… pending for {}", event_glyphs::span(now.since(call.called_at))),
    );
}

/// Builds a row with a `✓` or `✗` for each recent request, oldest first, and the number that
/// succeeded.
fn success_strip<'a>(
    calls: &[Operation],
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    width: usize,
) -> Row<'a> {
    let ended = calls.iter().filter(|call| call.ended.is_some()).take(RECENT_REQUESTS);
    let ended: Vec<bool> = ended.map(|call| !has_failed(call, run)).collect();
    let mut row = Row::new(options.theme);
    for answered in ended.iter().rev() {
        let (glyph, style) =
            if *answered { ("✓", StyleRole::Healthy) } else { ("✗", StyleRole::Failure) };
        row.add(style, glyph);
    }
    let answered = ended.iter().filter(|answered| **answered).count();
    if !ended.is_empty() {
        let word = if width >= COMPLETED_LABEL_MIN_WIDTH { " completed" } else { "" };
        row.add(StyleRole::Muted, format!(" {answered} of {}{word} ", ended.len()));
    }
    row
}
