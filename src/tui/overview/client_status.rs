//! The status of each client's current or last request, and what each health monitor reports.
//!
//! `clients_and_monitors` words the statuses, and `draw_row` draws them side by side:
//!
//! ```text
//! client c1 write k2  ok, 12 ms    client c2 read k1   timed out    monitor: all nodes pass
//! ```

use std::collections::BTreeSet;

use faultlab_lab::assessment::WAITING_MIN;
use faultlab_lab::session::request_log::Status;
use faultlab_lab::text::fault_descriptions::names;
use faultlab_lab::{MilestoneEvent, incidents};
use faultlab_protocols::oracles::Operation;
use faultlab_protocols::oracles::finding::format_over_bound;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Address, EventId, NodeSnapshot, Op, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::overview::summary::{RunSummary, request_history};
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of clients and monitors shown side by side in the one-row status bar.
const PER_ROW_MAX: u16 = 3;
/// Minimum width for each of them.
const STATUS_WIDTH_MIN: u16 = 24;

/// The status of a client or monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClientStatus {
    /// The address of the client or monitor.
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
    let clients = (1..=summary.snapshot().clients).map(Address::Client);
    clients.map(|client| client_status(summary, client)).collect()
}

fn client_status(summary: &RunSummary<'_>, client: Address) -> ClientStatus {
    // A client of a service graph represents many users, so show how many of its requests are open
    // instead of describing one.
    if summary.has_service_graph()
        && let Some(status) = open_requests_status(summary, client)
    {
        return status;
    }
    let Some(request) = shown_request(summary, client) else {
        let text = "no request yet".to_owned();
        return ClientStatus { client, style: StyleRole::Muted, brief: text.clone(), text };
    };

    let RequestOutcome { style, label, latency } = result(summary, request);
    let brief = match latency {
        None => label.to_owned(),
        Some(latency) => {
            // A finished request reads "ok, 12 ms", and an open one "waiting 12 ms".
            let comma = if request.ended.is_some() { "," } else { "" };
            format!("{label}{comma} {}", format_latency(summary, latency))
        }
    };
    let text = match request.op {
        _ if summary.has_service_graph() => brief.clone(),
        Op::Write { key, .. } => format!("write k{key}  {brief}"),
        Op::Read { key } => format!("read k{key}   {brief}"),
    };
    ClientStatus { client, style, text, brief }
}

/// Says how many open requests a client has. Returns `None` if it has none.
fn open_requests_status(summary: &RunSummary<'_>, client: Address) -> Option<ClientStatus> {
    let oldest = oldest_open_request(summary, client)?;
    let history = request_history(summary.session());
    let open_count = history.open().filter(|request| is_from(request, client)).count();
    let brief = format!("{open_count} waiting");

    // Omit the waiting time when replaying a real incident. The replay's clock is scaled, so that
    // time would be misleading.
    let text = match incidents::of(summary.session().scenario()) {
        Some(_) => brief.clone(),
        None => format!("{brief}, up to {}", format_duration(summary.ago(oldest.called_at))),
    };
    Some(ClientStatus { client, style: StyleRole::Text, text, brief })
}

/// Chooses the request to show for a client: the one that the picture follows, or else one for
/// which the client has been waiting noticeably, or else its latest.
pub(super) fn shown_request<'a>(
    summary: &RunSummary<'a>,
    client: Address,
) -> Option<&'a Operation> {
    let history = request_history(summary.session());
    let followed = followed_request(summary);
    if let Some(id @ (sender, _)) = followed
        && sender == client
        && let Some(request) =
            history.open().chain(history.recent().rev()).find(|request| request.call == id)
    {
        return Some(request);
    }

    let oldest_open = oldest_open_request(summary, client);
    if oldest_open.is_some_and(|request| summary.ago(request.called_at) > WAITING_MIN) {
        return oldest_open;
    }
    history.recent().rev().find(|request| is_from(request, client)).or(oldest_open)
}

/// Returns the client and serial number of the request that the picture follows, if any.
fn followed_request(summary: &RunSummary<'_>) -> Option<(Address, u32)> {
    // The live picture follows a shot, which is the lab's plan for showing one request, election or
    // the like. A still picture of an earlier moment sets `summary.request` instead.
    let follows_shot = summary.focus.is_some_and(|focus| !focus.is_fast_forwarding);
    if follows_shot { summary.shot().and_then(|shot| shot.call) } else { summary.request }
}

fn oldest_open_request<'a>(summary: &RunSummary<'a>, client: Address) -> Option<&'a Operation> {
    let open = request_history(summary.session()).open();
    open.filter(|request| is_from(request, client)).min_by_key(|request| request.called_at)
}

fn is_from(request: &Operation, client: Address) -> bool {
    let (sender, _) = request.call;
    sender == client
}

/// How a request has ended, or that it is still waiting.
pub(super) struct RequestOutcome {
    pub style: StyleRole,
    /// The outcome in a word or two.
    pub label: &'static str,
    /// The latency, if it is of interest.
    pub latency: Option<Span>,
}

/// Returns how a request has ended or, if it is still open, how long it has waited.
pub(super) fn result(summary: &RunSummary<'_>, request: &Operation) -> RequestOutcome {
    let log = summary.session().requests();
    // Find the request's entry in the log of finished requests. `newest` goes backwards from just
    // before the given event, so add 1 to include the event that ended the request.
    let Some(ended) = request.ended.and_then(|id| log.newest(EventId(id.0 + 1)).next()) else {
        let waited = summary.ago(request.called_at);
        let style = if log.contract.is_late(waited) { StyleRole::Failure } else { StyleRole::Text };
        return RequestOutcome { style, label: "waiting", latency: Some(waited) };
    };
    let (style, label, latency) = match ended.status {
        _ if ended.is_wrong => (StyleRole::Failure, "wrong", None),
        Status::Ok => (StyleRole::Muted, "ok", Some(ended.latency)),
        Status::Declined => (StyleRole::Muted, "declined", None),
        Status::Slow => (StyleRole::Failure, "slow", Some(ended.latency)),
        Status::Rejected => (StyleRole::Failure, "rejected", None),
        Status::TimedOut => (StyleRole::Failure, "timed out", None),
        Status::Abandoned => (StyleRole::Failure, "failed", None),
    };
    RequestOutcome { style, label, latency }
}

/// Formats a latency so that rounding cannot hide that it missed the SLO.
fn format_latency(summary: &RunSummary<'_>, latency: Span) -> String {
    match summary.assessment.current.requests.slo {
        Some(slo) if latency > slo => format_over_bound(latency, slo),
        _ => format_duration(latency),
    }
}

/// Lists each monitor's status, with the nodes that it reports as unhealthy.
pub(crate) fn monitors(summary: &RunSummary<'_>) -> Vec<ClientStatus> {
    let alarms = active_alarms(summary);
    let are_all_up = summary.snapshot().nodes.iter().all(NodeSnapshot::is_running);
    let monitors = (1..=summary.snapshot().monitors).map(Address::Monitor);
    monitors.map(|monitor| monitor_status(monitor, &alarms, are_all_up)).collect()
}

fn monitor_status(monitor: Address, alarms: &Alarms, are_all_up: bool) -> ClientStatus {
    let raised = alarms.iter().filter(|(reporter, _)| *reporter == monitor);
    let unhealthy: Vec<Address> = raised.map(|(_, node)| *node).collect();
    let (style, text, brief) = match unhealthy.as_slice() {
        [] if are_all_up => (StyleRole::Muted, "all nodes pass".to_owned(), "all pass".to_owned()),
        // A monitor probes only at intervals, so it may not have noticed a stopped node yet.
        [] => (StyleRole::Text, "no alert yet".to_owned(), "no alert".to_owned()),
        nodes => {
            let brief = format!("{} unhealthy", names(nodes, 1));
            (StyleRole::Active, format!("reports {} unhealthy", names(nodes, 2)), brief)
        }
    };
    ClientStatus { client: monitor, style, text, brief }
}

/// Returns whether a monitor reports a node as unhealthy.
pub(super) fn is_reported(summary: &RunSummary<'_>, node: Address) -> bool {
    active_alarms(summary).iter().any(|(_, unhealthy)| *unhealthy == node)
}

/// Pairs of a monitor and a node that it reports as unhealthy.
pub(super) type Alarms = BTreeSet<(Address, Address)>;

/// Replays the monitors' reports up to the present.
fn active_alarms(summary: &RunSummary<'_>) -> Alarms {
    let mut alarms = Alarms::new();
    if summary.snapshot().monitors == 0 {
        return alarms;
    }
    let session = summary.session();
    let next_record = session.next_record();
    for milestone in session.milestones().take_while(|milestone| milestone.record < next_record) {
        if let MilestoneEvent::HealthChanged { monitor, node, healthy, .. } = milestone.event {
            if healthy {
                alarms.remove(&(monitor, node));
            } else {
                alarms.insert((monitor, node));
            }
        }
    }
    alarms
}

/// Draws as many monitors and clients as fit in one row, and says how many are left out.
pub(crate) fn draw_row(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let column_count = (area.width / STATUS_WIDTH_MIN).clamp(1, PER_ROW_MAX);
    let column_width = area.width / column_count;
    let mut statuses = clients_and_monitors(summary);
    prioritise(&mut statuses, column_count.into());
    let hidden_count = statuses.len().saturating_sub(column_count.into());

    let mut canvas = Canvas { buf, theme: options.theme, area };
    for (column, status) in (0..column_count).zip(statuses) {
        let x = area.x + column * column_width;
        let cell = Rect { x, width: column_width.saturating_sub(1), ..area };
        let label = label(status.client, summary, options);
        let text_width = usize::from(cell.width).saturating_sub(label.width());
        let text = if status.text.width() <= text_width { status.text } else { status.brief };

        let mut line = vec![(StyleRole::Title, label), (status.style, text)];
        if column + 1 == column_count && hidden_count > 0 {
            line = with_hidden_count(line, hidden_count, column_width);
        }
        canvas.line(cell, &line);
        let target = Selection::Member(status.client);
        hits.push(Hit { area: cell, pane: Pane::Clients, target });
    }
}

/// Decides which statuses are shown if there are more than columns. If all is well, drops the
/// monitors. Otherwise, or if there are still too many, sorts the most important first.
fn prioritise(statuses: &mut Vec<ClientStatus>, column_count: usize) {
    // A status's style gives its severity: `Failure` for a bad or overdue request, and `Active` for
    // a monitor's alarm.
    let has_problem = statuses
        .iter()
        .any(|status| matches!(status.style, StyleRole::Failure | StyleRole::Active));
    if statuses.len() > column_count && !has_problem {
        statuses.retain(|status| !matches!(status.client, Address::Monitor(_)));
    }
    if statuses.len() > column_count {
        statuses.sort_by_key(Importance::of);
    }
}

/// The order in which statuses get a column, most important first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Importance {
    Monitor,
    FailingClient,
    WaitingClient,
    OtherClient,
}

impl Importance {
    const fn of(status: &ClientStatus) -> Importance {
        if matches!(status.client, Address::Monitor(_)) {
            return Importance::Monitor;
        }
        match status.style {
            StyleRole::Failure => Importance::FailingClient,
            StyleRole::Text => Importance::WaitingClient,
            _ => Importance::OtherClient,
        }
    }
}

/// Returns the text before a status, such as "client c1 ". `Theme::substitute_names` replaces
/// addresses with display names.
fn label(client: Address, summary: &RunSummary<'_>, options: &ViewOptions<'_>) -> String {
    let name = options.theme.substitute_names(client.to_string());
    match client {
        Address::Monitor(_) => "monitor: ".to_owned(),
        _ if summary.has_service_graph() => format!("{name} "),
        _ => format!("client {name} "),
    }
}

/// Appends the number of hidden statuses to the last one. If both do not fit, hides that one too.
fn with_hidden_count(mut line: Spans, hidden_count: usize, column_width: u16) -> Spans {
    let line_width: usize = line.iter().map(|(_, text)| text.width()).sum();
    let suffix = format!(", {hidden_count} more");
    if line_width + suffix.len() >= usize::from(column_width) {
        return vec![(StyleRole::Muted, format!("and {} more", hidden_count + 1))];
    }
    line.push((StyleRole::Muted, suffix));
    line
}
