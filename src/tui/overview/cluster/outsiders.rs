//! The cards of the clients, and of the monitor if it disagrees with them or a task is about it.

use std::collections::BTreeSet;

use ratatui::layout::Size;

use super::cited;
use crate::english;
use crate::faults::{self, FaultSpec};
use crate::lab::FaultStatus;
use crate::lab::assessment::{FaultEffect, properties};
use crate::lab::session::outage_or_gray_failure::is_plain_outage;
use crate::narration::shots::Topic;
use crate::oracles::errors::{false_alarm, gray_failure};
use crate::oracles::{Operation, Subject};
use crate::sim::collections::Sort;
use crate::sim::{Address, EventKind, Op};
use crate::tui::overview::client_status::{self, result, shown_request};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::stage::Card;
use crate::tui::widgets::theme::StyleRole;

/// The width of the longest line for one client: `c1 write →n1 timed out`.
pub(super) const LINE_MAX: usize = 22;
/// The width from which a client's line names the node that got its request.
const NODE_FROM: usize = 14;
/// The number of trace records that are searched for the latest attempt of a request.
const RECORDS_MAX: usize = 2_000;

/// Returns the style and the word for how a client is doing. The word is `None` if it is served.
fn trouble(summary: &RunSummary<'_>, client: Address) -> (StyleRole, Option<&'static str>) {
    match shown_request(summary, client).map(|request| result(summary, request)) {
        None => (StyleRole::Muted, Some("idle")),
        Some((StyleRole::Muted, _, Some(_))) => (StyleRole::Leader, None),
        Some((style, word, _)) => (style, Some(word)),
    }
}

/// Returns the node that got the latest attempt of a client's request.
fn contacted(summary: &RunSummary<'_>, request: &Operation) -> Option<Address> {
    let (client, serial) = request.call;
    let records = summary.moment.session.newest_records().take(RECORDS_MAX);
    records.filter(|it| it.who == Some(client)).find_map(|record| match record.what {
        EventKind::Sent { to, detail } if detail.request_serial() == Some(serial) => Some(to),
        _ => None,
    })
}

/// Returns a client's request, its node and its result, as far as they fit in `room`.
pub(super) fn line(summary: &RunSummary<'_>, client: Address, room: usize) -> Spans {
    let ((style, word), request) = (trouble(summary, client), shown_request(summary, client));
    let verb = request.map(|it| if matches!(it.op, Op::Read { .. }) { "read " } else { "write " });
    let node = request.filter(|_| room >= NODE_FROM).and_then(|it| contacted(summary, it));
    let (verb, node) =
        (verb.unwrap_or_default(), node.map(|it| format!("→{it} ")).unwrap_or_default());
    let line = |(verb, node): (&str, &str)| {
        vec![
            (StyleRole::Title, format!("{client} ")),
            (StyleRole::Text, verb.to_owned()),
            (StyleRole::Muted, node.to_owned()),
            (style, word.unwrap_or("✓").to_owned()),
        ]
    };
    let mut lines = [(verb, &node[..]), ("", &node), (verb, "")].into_iter().map(line);
    lines.find(|it| spans::width(it) <= room).unwrap_or_else(|| line(("", "")))
}

/// Says why a client's write is declined, if one is.
pub(super) fn declined(summary: &RunSummary<'_>) -> Option<String> {
    // A response from before a crash says nothing about what the nodes know after it.
    let run = &summary.assessment;
    let crash = run.fault().filter(|it| it.effect == FaultEffect::NodesDown);
    let since = crash
        .map_or(run.current.requests.since, |it| it.healed.unwrap_or(it.onset) + run.session.hop());
    let has_declined = since <= run.now && run.counts_since(since).declined > 0;
    has_declined.then(|| "Further writes are declined, because a value is chosen.".to_owned())
}

pub(super) struct Clients {
    pub card: Card,
    /// The clients that have a line of their own, from the top. One whose requests are cited may have two.
    pub listed: Vec<Address>,
}

impl Clients {
    pub fn read(summary: &RunSummary<'_>, size: Size, is_bare: bool) -> Clients {
        let mut card = Card { is_bare, ..Card::new("clients", size) };
        let unhealed = summary.moment.faults.iter().filter(|it| it.1 != FaultStatus::Healed);
        let mut specs = unhealed.map(|(fault, _)| &fault.spec);
        let load = specs.find(|it| FaultEffect::from_fault(it) == FaultEffect::ExtraLoad);
        card.fault.extend(load.map(|spec| faults::class(spec).title().to_owned()));
        card.border.1 = if load.is_some() { StyleRole::Active } else { card.border.1 };

        let all = usize::from(summary.moment.scene.clients);
        let rows = usize::from(size.height - if is_bare { 0 } else { 2 });
        let room = if is_bare { size.width.into() } else { Card::room(size.width) + 1 };
        let mut lines = cited::client_lines(summary, room);
        if lines.is_empty() || lines.len() > rows {
            // Without a border, the count of the others needs a line.
            let shown = worst_off(summary, rows - usize::from(is_bare && all > rows));
            lines = shown.into_iter().map(|client| (client, line(summary, client, room))).collect();
        }
        let listed: Vec<Address> = lines.iter().map(|(client, _)| *client).collect();
        card.lines = lines.into_iter().map(|(_, line)| line).collect();
        let others = all.saturating_sub(BTreeSet::from_iter(&listed).len());
        if others > 0 {
            let more = format!("+{}", english::count(others, "client"));
            card.lines.push(vec![(StyleRole::Muted, more)]);
        }
        Clients { card, listed }
    }
}

/// Lists the `count` clients that fare worst, in their own order.
fn worst_off(summary: &RunSummary<'_>, count: usize) -> Vec<Address> {
    let mut clients: Vec<Address> =
        (1..=summary.moment.scene.clients).map(Address::Client).collect();
    clients.order_by_cached_key(|client| match trouble(summary, *client) {
        (StyleRole::Failure, _) => 0,
        (StyleRole::Text, _) => 1,
        (_, None) => 2,
        _ => 3,
    });
    clients.truncate(count);
    clients.order_by_key(|client| *client);
    clients
}

/// A monitor's verdict on a node, which is gray, or whose clients see something else.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dissent {
    pub node: Address,
    is_healthy: bool,
    /// Whether an oracle has found that the two disagree. Until then it is no error.
    is_error: bool,
}

impl Dissent {
    pub fn sentence(self) -> String {
        let node = self.node;
        match (self.is_healthy, self.is_error) {
            (true, true) => {
                format!("The monitor reports {node} as healthy, although its clients suffer.")
            }
            (true, false) => format!("The monitor reports {node} as healthy."),
            (false, false) => format!("The monitor reports {node} as unhealthy."),
            (false, true) => {
                format!("The monitor reports {node} as down, although it serves its clients.")
            }
        }
    }

    pub fn card(self, size: Size) -> Card {
        let (border, style) = if self.is_error {
            (StyleRole::Error, StyleRole::Error)
        } else {
            (StyleRole::Border, StyleRole::Text)
        };
        let state = match (self.is_healthy, self.is_error) {
            (true, _) => "healthy",
            (false, true) => "down",
            (false, false) => "ALARM",
        };
        let verdict = format!("{} {state}", self.node);
        let (border, lines) = ((BorderStyle::Round, border), vec![vec![(style, verdict)]]);
        Card { border, lines, ..Card::new("monitor", size) }
    }
}

pub(super) fn dissent(summary: &RunSummary<'_>) -> Option<Dissent> {
    let run = summary.moment;
    let is_followed = |node: Address| summary.topic == node.node().map(Topic::Member);
    let found = run.standing.iter().filter_map(|finding| {
        let (Subject::Node(node) | Subject::Pair(node, _)) = finding.subject else { return None };
        let is = |kind| properties::is(finding, &[kind]) && !is_plain_outage(run.session, finding);
        let is_healthy = is(&gray_failure::KIND) && summary.assessment.is_error(finding);
        (is_healthy || is(&false_alarm::KIND)).then_some(Dissent {
            node,
            is_healthy,
            is_error: true,
        })
    });
    // A gray fault is about the monitor from the start, before enough requests have failed to prove it.
    found.min_by_key(|dissent| !is_followed(dissent.node)).or_else(|| {
        let is_gray = |spec: &FaultSpec| {
            matches!(spec.inner(), FaultSpec::Gray { .. } | FaultSpec::GrayContent { .. })
        };
        let mut faults = run.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
        let Some((fault, _)) = faults.rfind(|(fault, _)| is_gray(&fault.spec)) else {
            return plain_verdict(summary);
        };
        let targets = run.session.targets_of(fault.id)?;
        let followed = targets.iter().find(|node| is_followed(**node));
        let node = *followed.or(targets.first())?;
        let is_healthy = !client_status::is_reported(summary, node);
        (run.scene.monitors > 0).then_some(Dissent { node, is_healthy, is_error: false })
    })
}

/// Returns the monitor's alarm, or else its verdict on the node that serves the clients.
fn plain_verdict(summary: &RunSummary<'_>) -> Option<Dissent> {
    if !summary.shows_monitor {
        return None;
    }
    let mut nodes = summary.moment.scene.nodes.iter().map(|node| node.address);
    let reported = nodes.find(|node| client_status::is_reported(summary, *node));
    let leader = summary.rightful().map(|leader| leader.address);
    let node = reported.or(summary.hit_node()).or(leader)?;
    Some(Dissent { node, is_healthy: reported.is_none(), is_error: false })
}
