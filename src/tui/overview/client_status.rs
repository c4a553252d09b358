//! The status of each client's current or last request, and what each monitor reports.

use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::incidents::builtin_summaries::Incident;
use crate::lab::MilestoneEvent;
use crate::lab::session::request_log::Status;
use crate::lab::text::fault_descriptions::names;
use crate::oracles::Operation;
use crate::sim::collections::Sort;
use crate::sim::{Address, EventId, Op, ProcessState, Span};
use crate::tui::overview::summary::{RunSummary, SHORT};
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_over_bound, span};
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of clients and monitors shown side by side in the one-row status bar.
const PER_ROW_MAX: u16 = 3;
const COLUMNS_MIN: u16 = 24;

/// The status of a client or monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClientStatus {
    pub client: Address,
    pub style: StyleRole,
    pub text: String,
    /// A shorter form of `text`.
    pub brief: String,
}

/// Lists the status of the clients and then of the monitors.
pub(crate) fn clients_and_monitors(summary: &RunSummary<'_>) -> Vec<ClientStatus> {
    [clients(summary), monitors(summary)].concat()
}

pub(crate) fn clients(summary: &RunSummary<'_>) -> Vec<ClientStatus> {
    let session = summary.moment.session;
    let history = session.panel().truth().history();
    let status = |client: Address| {
        let own = |request: &&Operation| request.call.0 == client;

        let oldest = history.open().filter(own).min_by_key(|request| request.called_at);
        let waited = oldest.map_or(Span::ZERO, |request| summary.ago(request.called_at));
        if summary.flow.is_some() && oldest.is_some() {
            // A client of a service graph represents many users, so show how many of its requests
            // are open instead of describing one.
            let brief = format!("{} waiting", history.open().filter(own).count());
            // Omit the waiting time when replaying a real incident. The replay's clock is scaled,
            // so that time would be misleading.
            let text = match Incident::of(session.scenario()) {
                Some(_) => brief.clone(),
                None => format!("{brief}, up to {}", span(waited)),
            };
            return ClientStatus { client, style: StyleRole::Text, text, brief };
        }
        let request = shown_request(summary, client);
        let (style, brief) = match request {
            Some(request) => describe(summary, request),
            None => (StyleRole::Muted, "no request yet".to_owned()),
        };
        let text = match request.filter(|_| summary.flow.is_none()).map(|request| request.op) {
            Some(Op::Write { key, .. }) => format!("write k{key}  {brief}"),
            Some(Op::Read { key }) => format!("read k{key}   {brief}"),
            None => brief.clone(),
        };
        ClientStatus { client, style, text, brief }
    };
    (1..=summary.moment.scene.clients).map(Address::Client).map(status).collect()
}

/// Returns whether a monitor reports a node as unhealthy.
pub(super) fn is_reported(summary: &RunSummary<'_>, node: Address) -> bool {
    unhealthy(summary).iter().any(|(_, reported)| *reported == node)
}

/// Lists each monitor with each node that it reports as unhealthy.
fn unhealthy(summary: &RunSummary<'_>) -> BTreeSet<(Address, Address)> {
    let session = summary.moment.session;
    let so_far = session.milestones().take_while(|m| m.record < session.next_record());
    let mut unhealthy: BTreeSet<(Address, Address)> = BTreeSet::new();
    if summary.moment.scene.monitors > 0 {
        for milestone in so_far {
            match milestone.what {
                MilestoneEvent::Judged { monitor, node, healthy: true, .. } => {
                    unhealthy.remove(&(monitor, node));
                }
                MilestoneEvent::Judged { monitor, node, .. } => {
                    unhealthy.insert((monitor, node));
                }
                _ => {}
            }
        }
    }
    unhealthy
}

/// Lists each monitor's status, with the nodes that it reports as unhealthy.
pub(crate) fn monitors(summary: &RunSummary<'_>) -> Vec<ClientStatus> {
    let unhealthy = unhealthy(summary);
    // A monitor probes only at intervals, so it may not have noticed a stopped node yet. In that
    // case, show "no alert yet" instead of "all nodes pass".
    let stopped = summary.moment.scene.nodes.iter().filter(|node| node.life != ProcessState::Up);
    let stopped: Vec<Address> = stopped.map(|node| node.address).collect();
    let status = |monitor: Address| {
        let reported: Vec<Address> =
            unhealthy.iter().filter(|(by, _)| *by == monitor).map(|(_, node)| *node).collect();
        let (style, text, brief) = match reported.as_slice() {
            [] if stopped.is_empty() => {
                (StyleRole::Muted, "all nodes pass".to_owned(), "all pass".to_owned())
            }
            [] => (StyleRole::Text, "no alert yet".to_owned(), "no alert".to_owned()),
            nodes => {
                let brief = format!("{} unhealthy", names(nodes, 1));
                (StyleRole::Active, format!("reports {} unhealthy", names(nodes, 2)), brief)
            }
        };
        ClientStatus { client: monitor, style, text, brief }
    };
    (1..=summary.moment.scene.monitors).map(Address::Monitor).map(status).collect()
}

/// Returns a client's followed request, or one for which it has been waiting noticeably, or else its
/// latest.
pub(super) fn shown_request<'a>(
    summary: &RunSummary<'a>,
    client: Address,
) -> Option<&'a Operation> {
    let history = summary.moment.session.panel().truth().history();
    let own = |request: &&Operation| request.call.0 == client;
    let is_followed = summary.focus.is_some_and(|focus| !focus.is_hurrying);
    let followed =
        if is_followed { summary.shot().and_then(|shot| shot.call) } else { summary.request };
    if let Some((from, serial)) = followed
        && from == client
        && let Some(request) =
            history.open().chain(history.recent().rev()).find(|it| it.call == (client, serial))
    {
        return Some(request);
    }
    let oldest = history.open().filter(own).min_by_key(|request| request.called_at);
    let waiting = oldest.filter(|request| summary.ago(request.called_at) > SHORT);
    waiting.or_else(|| history.recent().rev().find(own)).or(oldest)
}

/// Returns a request's style and result in a word or two, and its latency if that is of interest.
pub(super) fn result(
    summary: &RunSummary<'_>,
    request: &Operation,
) -> (StyleRole, &'static str, Option<Span>) {
    let log = summary.moment.session.requests();
    let Some(ended) = request.ended.and_then(|id| log.newest(EventId(id.0 + 1)).next()) else {
        let waited = summary.ago(request.called_at);
        let style = if log.contract.is_late(waited) { StyleRole::Failure } else { StyleRole::Text };
        return (style, "waiting", Some(waited));
    };
    match ended.status {
        _ if ended.is_wrong => (StyleRole::Failure, "wrong", None),
        Status::Ok => (StyleRole::Muted, "ok", Some(ended.latency)),
        Status::Declined => (StyleRole::Muted, "declined", None),
        Status::Slow => (StyleRole::Failure, "slow", Some(ended.latency)),
        Status::Rejected => (StyleRole::Failure, "rejected", None),
        Status::TimedOut => (StyleRole::Failure, "timed out", None),
        Status::Abandoned => (StyleRole::Failure, "failed", None),
    }
}

fn describe(summary: &RunSummary<'_>, request: &Operation) -> (StyleRole, String) {
    let (style, word, latency) = result(summary, request);
    let Some(latency) = latency else { return (style, word.to_owned()) };
    let missed = summary.assessment.current.requests.slo.filter(|slo| latency > *slo);
    let time = missed.map_or_else(|| span(latency), |slo| format_over_bound(latency, slo));
    (style, format!("{word}{} {time}", if request.ended.is_some() { "," } else { "" }))
}

/// Draws as many monitors and clients as fit in one row. If not all fit, failing clients take
/// priority over the others.
pub(crate) fn draw_row(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let mut statuses = clients_and_monitors(summary);
    if statuses.is_empty() {
        return;
    }
    let per_row = (area.width / COLUMNS_MIN).clamp(1, PER_ROW_MAX);
    let (column, room) = (area.width / per_row, usize::from(per_row));
    // If the row is too narrow for every client and monitor, and none of them shows a problem, list
    // only the clients.
    let all_healthy = statuses
        .iter()
        .all(|statuses| !matches!(statuses.style, StyleRole::Failure | StyleRole::Active));
    if statuses.len() > room && all_healthy {
        statuses.retain(|statuses| !matches!(statuses.client, Address::Monitor(_)));
    }
    if statuses.len() > room {
        statuses.order_by_key(|statuses| match (statuses.client, statuses.style) {
            (Address::Monitor(_), _) => 0,
            (_, StyleRole::Failure) => 1,
            (_, StyleRole::Text) => 2,
            _ => 3,
        });
    }
    let more = statuses.len().saturating_sub(room);
    for (place, statuses) in (0..).zip(statuses.into_iter().take(room)) {
        let at = Rect { x: area.x + place * column, width: column.saturating_sub(1), ..area };
        let name = options.theme.tell(statuses.client.to_string()).into_owned();
        let name = match statuses.client {
            Address::Monitor(_) => "monitor: ".to_owned(),
            _ if summary.flow.is_some() => format!("{name} "),
            _ => format!("client {name} "),
        };
        let room = usize::from(at.width).saturating_sub(name.width());
        let text = if statuses.text.width() <= room { statuses.text } else { statuses.brief };
        let mut line = vec![(StyleRole::Title, name), (statuses.style, text)];
        if place + 1 == per_row && more > 0 {
            let wide: usize = line.iter().map(|(_, text)| text.width()).sum();
            let others = format!(", {more} more");
            if wide + others.len() < usize::from(column) {
                line.push((StyleRole::Muted, others));
            } else {
                line = vec![(StyleRole::Muted, format!("and {} more", more + 1))];
            }
        }
        canvas.line(at, &line);
        hits.push(Hit {
            area: at,
            pane: Pane::Clients,
            target: Selection::Member(statuses.client),
        });
    }
}
