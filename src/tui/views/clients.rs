//! The clients pane: one row per client, with its latest request and its recent success rate.
//!
//! A client's row has its last finished request and its oldest pending one on the left, and a strip
//! such as `✓✓✗✓ 3 of 4` on the right. If the scenario has health monitors, a summary of each comes
//! above the clients.

use std::cmp::Reverse;

use faultlab_lab::text::trace_record;
use faultlab_protocols::oracles::Operation;
use faultlab_sim::{Address, EventId, Instant, Outcome, Span, event_and_timer_text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{client_vs_monitor_health, draw_pane_border, is_selected, scroll_of};
use crate::tui::widgets::styled_row::{self, Row, rows};
use crate::tui::widgets::theme::StyleRole;

/// The column at which the requests start, after the client's name.
const REQUEST_COLUMN: usize = 5;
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
pub(crate) struct Clients;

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

        let inner = draw_monitors(run, options, inner, buf, hits);
        let client_count = run.snapshot.clients;
        if client_count == 0 {
            Row::new(options.theme)
                .say(StyleRole::Muted, " this scenario has no clients")
                .draw(inner, buf);
            return;
        }

        let scroll_max = usize::from(client_count.saturating_sub(inner.height));
        let scroll = scroll_of(Pane::Clients, options).min(scroll_max);
        let clients = (1..=client_count).skip(scroll).map(Address::Client);
        for (client, row_area) in clients.zip(rows(inner)) {
            let requests = recent_requests(run, client);
            let width = usize::from(row_area.width);
            let latest = latest_requests_row(client, &requests, run, options, width);
            latest.draw(row_area, buf);
            success_strip(&requests, run, options, width).draw_right(
                row_area,
                latest.width() + 1,
                buf,
            );
            register_row(client, options, row_area, buf, hits);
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
    let monitors = client_vs_monitor_health::observed_health(run).monitors();
    let upper_half = Rect { height: area.height / 2, ..area };
    let mut used = 0;
    for (config, row_area) in monitors.iter().zip(rows(upper_half)) {
        client_vs_monitor_health::monitor_summary(run, options, config).draw(row_area, buf);
        register_row(config.monitor, options, row_area, buf, hits);
        used += 1;
    }
    Rect { y: area.y + used, height: area.height - used, ..area }
}

/// Highlights the row of a client or monitor if it is selected, and makes it clickable.
fn register_row(
    member: Address,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let target = Selection::Member(member);
    if is_selected(options, target) {
        styled_row::select(area, options.theme, buf);
    }
    hits.push(Hit { area, pane: Pane::Clients, target });
}

/// Returns a client's pending and latest finished requests, newest first.
pub(super) fn recent_requests(run: &RunView<'_>, client: Address) -> Vec<Operation> {
    let history = run.session.oracles().truth().history();
    let is_from_client = |request: &&Operation| {
        let (sender, _serial) = request.call;
        sender == client
    };
    let pending = history.open().filter(is_from_client).take(RECENT_REQUESTS);
    let finished = history.recent().rev().filter(is_from_client).take(RECENT_REQUESTS);

    let mut requests: Vec<Operation> = pending.chain(finished).copied().collect();
    // `witness` is the id of the request's latest trace record.
    requests.sort_by_key(|request| Reverse(request.witness()));
    requests
}

/// Builds a row with a client's last finished request and its oldest pending one. If both do not
/// fit in `width`, the second is left out.
fn latest_requests_row<'a>(
    client: Address,
    requests: &[Operation],
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    width: usize,
) -> Row<'a> {
    let now = run.snapshot.now;
    let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" {client} "));
    row.tab(REQUEST_COLUMN);

    let last_finished = requests.iter().find(|request| request.ended.is_some());
    let oldest_pending = requests
        .iter()
        .filter(|request| request.ended.is_none())
        .min_by_key(|request| request.called_at);
    match (last_finished, oldest_pending) {
        (None, None) => row.add(StyleRole::Muted, "no recent requests"),
        (Some(finished), None) => append_outcome(&mut row, finished, run),
        (None, Some(pending)) => append_pending(&mut row, pending, now),
        (Some(finished), Some(pending)) => {
            let mut second = Row::new(options.theme);
            if now.since(pending.called_at) >= LONG_PENDING {
                append_pending(&mut row, pending, now);
                append_outcome(&mut second, finished, run);
            } else {
                append_outcome(&mut row, finished, run);
                append_pending(&mut second, pending, now);
            }
            if row.width() + " · ".chars().count() + second.width() <= width {
                row.add(StyleRole::Muted, " · ");
                row.join(second);
            }
        }
    }
    row
}

/// Appends the outcome and latency of a finished request to `row`.
pub(super) fn append_outcome(row: &mut Row<'_>, request: &Operation, run: &RunView<'_>) {
    let Some((_, outcome)) = request.response else {
        // The client gave up without a response.
        row.add(
            StyleRole::Failure,
            format!("✗ {}", trace_record::gave_up_label(run.terminology())),
        );
        row.add(StyleRole::Text, latency_text("after", request, run));
        row.add(StyleRole::Muted, run.session.rename(&format!(": {}", request.op)));
        return;
    };

    if has_failed(request, run) {
        row.add(StyleRole::Failure, "✗ ");
    } else {
        row.add(StyleRole::Healthy, "✓ ");
    }
    // A successful write returns no value, so the mark alone shows its result.
    let result = if outcome == Outcome::Written { String::new() } else { format!(" {outcome}") };
    row.add(StyleRole::Text, run.session.rename(&format!("{}{result}", request.op)));
    row.add(StyleRole::Muted, latency_text("in", request, run));
}

/// Returns a text such as ` in 12 ms`, or an empty one if the request's latency is unknown.
fn latency_text(preposition: &str, request: &Operation, run: &RunView<'_>) -> String {
    // `ended` is the trace record that finished the request. The request is therefore the newest of
    // those that finished before the following record.
    let measured =
        request.ended.and_then(|id| run.session.requests().newest(EventId(id.0 + 1)).next());
    match measured {
        Some(measured) => {
            format!(" {preposition} {}", event_and_timer_text::format_duration(measured.latency))
        }
        None => String::new(),
    }
}

/// Appends how long a request has been pending.
pub(super) fn append_pending(row: &mut Row<'_>, request: &Operation, now: Instant) {
    let duration = event_and_timer_text::format_duration(now.since(request.called_at));
    row.add(StyleRole::Candidate, format!("… pending for {duration}"));
}

/// Builds a row with a `✓` or `✗` for each recent request, oldest first, and the number that
/// succeeded.
fn success_strip<'a>(
    requests: &[Operation],
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    width: usize,
) -> Row<'a> {
    let finished: Vec<&Operation> =
        requests.iter().filter(|request| request.ended.is_some()).take(RECENT_REQUESTS).collect();

    let mut row = Row::new(options.theme);
    let mut successes = 0;
    for request in finished.iter().rev() {
        if has_failed(request, run) {
            row.add(StyleRole::Failure, "✗");
        } else {
            row.add(StyleRole::Healthy, "✓");
            successes += 1;
        }
    }
    if !finished.is_empty() {
        let suffix = if width >= COMPLETED_LABEL_MIN_WIDTH { " completed" } else { "" };
        row.add(StyleRole::Muted, format!(" {successes} of {}{suffix} ", finished.len()));
    }
    row
}

/// Returns whether a finished request counts as failed under the run's contract with its clients.
fn has_failed(request: &Operation, run: &RunView<'_>) -> bool {
    run.session.requests().contract.status_of(request, request.called_at).is_failed()
}
