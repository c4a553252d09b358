//! Fills in the boxes (`Card`s) of the clients and the monitor in the picture of a cluster.
//!
//! All clients share one card, with a line for each. The monitor has a card only if its health
//! checks matter: if it disagrees with the clients, a gray fault is active, or a task is about it.

use std::collections::BTreeSet;

use faultlab_lab::Fault;
use faultlab_lab::assessment::{FaultEffect, properties};
use faultlab_lab::session::outage_or_gray_failure::is_plain_outage;
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_protocols::oracles::errors::{false_alarm, gray_failure};
use faultlab_protocols::oracles::{Finding, Operation, Subject};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, EventKind, Op};
use faultlab_support::english;
use ratatui::layout::Size;

use super::cited::{self, ClientLine};
use super::{clients, unhealed_faults};
use crate::tui::overview::client_status::{self, shown_request};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::stage::Card;
use crate::tui::widgets::theme::StyleRole;

/// The width of the longest line for one client: `c1 write →n1 timed out`.
pub(super) const CLIENT_LINE_MAX: usize = 22;
/// The least width at which a client's line names the node that got its request.
const NODE_NAME_MIN_WIDTH: usize = 14;
/// The number of trace records that are searched for the latest attempt of a request.
const RECORDS_MAX: usize = 2_000;

pub(super) struct ClientsCard {
    pub card: Card,
    /// The client of each line, from the top. A client has two lines if two of its requests are
    /// the evidence for a violation.
    pub listed: Vec<Address>,
}

impl ClientsCard {
    /// Fills in the card. If it `is_bare`, it has no border.
    pub(crate) fn read(summary: &RunSummary<'_>, size: Size, is_bare: bool) -> ClientsCard {
        let run = summary.view;
        let mut card = Card { is_bare, ..Card::new("clients", size) };
        // Extra load comes from the clients, so that fault is named on their card.
        let extra_load = unhealed_faults(run)
            .find(|fault| FaultEffect::from_fault(&fault.spec) == FaultEffect::ExtraLoad);
        if let Some(fault) = extra_load {
            card.fault.push(faults::class(&fault.spec).title().to_owned());
            card.border = (BorderStyle::Round, StyleRole::Active);
        }

        let mut listed = Vec::new();
        for ClientLine { client, text } in card_lines(summary, size, is_bare) {
            listed.push(client);
            card.lines.push(text);
        }

        let distinct = BTreeSet::from_iter(&listed).len();
        let unlisted = usize::from(run.snapshot.clients).saturating_sub(distinct);
        if unlisted > 0 {
            let more = format!("+{}", english::count(unlisted, "client"));
            card.lines.push(vec![(StyleRole::Muted, more)]);
        }
        ClientsCard { card, listed }
    }
}

/// Returns lines for the requests that are the evidence for a violation, or else for the
/// worst-affected clients.
fn card_lines(summary: &RunSummary<'_>, size: Size, is_bare: bool) -> Vec<ClientLine> {
    // A border takes two rows. Within it, a line may also use one column of the padding.
    let rows = usize::from(if is_bare { size.height } else { size.height - 2 });
    let room = if is_bare { size.width.into() } else { Card::room(size.width) + 1 };
    let cited = cited::client_lines(summary, room);
    if !cited.is_empty() && cited.len() <= rows {
        return cited;
    }

    // A line such as `+2 clients` counts the unlisted clients. Without a border, it needs one of
    // the rows.
    let needs_count_row = is_bare && usize::from(summary.snapshot().clients) > rows;
    let count = if needs_count_row { rows - 1 } else { rows };
    worst_affected(summary, count)
        .into_iter()
        .map(|client| ClientLine { client, text: client_line(summary, client, room) })
        .collect()
}

/// Lists the `count` worst-affected clients, sorted by address.
fn worst_affected(summary: &RunSummary<'_>, count: usize) -> Vec<Address> {
    let mut clients: Vec<Address> = clients(summary.snapshot()).collect();
    clients.sort_by_cached_key(|client| RequestResult::of(summary, *client).kind());
    clients.truncate(count);
    clients.sort_by_key(|client| *client);
    clients
}

/// The result of the request that a client's line shows.
struct RequestResult {
    style: StyleRole,
    /// A word such as `timed out`, or `None` if the request succeeded.
    word: Option<&'static str>,
}

impl RequestResult {
    fn of(summary: &RunSummary<'_>, client: Address) -> RequestResult {
        let Some(request) = shown_request(summary, client) else {
            return RequestResult { style: StyleRole::Muted, word: Some("idle") };
        };
        let outcome = client_status::result(summary, request);
        // Successful and declined requests are both muted, but only a successful one has a latency.
        let has_succeeded = outcome.style == StyleRole::Muted && outcome.latency.is_some();
        if has_succeeded {
            RequestResult { style: StyleRole::Leader, word: None }
        } else {
            RequestResult { style: outcome.style, word: Some(outcome.label) }
        }
    }

    const fn kind(&self) -> ResultKind {
        match (self.style, self.word) {
            (StyleRole::Failure, _) => ResultKind::FailedOrLate,
            (StyleRole::Text, _) => ResultKind::Waiting,
            (_, None) => ResultKind::Succeeded,
            (_, Some(_)) => ResultKind::IdleOrDeclined,
        }
    }
}

/// The order in which clients get a line on the card, worst result first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ResultKind {
    FailedOrLate,
    Waiting,
    Succeeded,
    IdleOrDeclined,
}

/// Returns a line such as `c1 write →n1 ✓`. Leaves out the verb or the node to fit in `room`
/// columns.
pub(super) fn client_line(summary: &RunSummary<'_>, client: Address, room: usize) -> Spans {
    let result = RequestResult::of(summary, client);
    let request = shown_request(summary, client);
    let verb = match request.map(|request| request.op) {
        Some(Op::Read { .. }) => "read ",
        Some(_) => "write ",
        None => "",
    };
    let node = if room >= NODE_NAME_MIN_WIDTH
        && let Some(request) = request
        && let Some(node) = contacted_node(summary, request)
    {
        format!("→{node} ")
    } else {
        String::new()
    };

    let line = |verb: &str, node: &str| {
        vec![
            (StyleRole::Title, format!("{client} ")),
            (StyleRole::Text, verb.to_owned()),
            (StyleRole::Muted, node.to_owned()),
            (result.style, result.word.unwrap_or("✓").to_owned()),
        ]
    };
    [(verb, node.as_str()), ("", &node), (verb, "")]
        .into_iter()
        .map(|(verb, node)| line(verb, node))
        .find(|candidate| spans::width(candidate) <= room)
        .unwrap_or_else(|| line("", ""))
}

/// Returns the node to which the latest attempt of a request was sent.
fn contacted_node(summary: &RunSummary<'_>, request: &Operation) -> Option<Address> {
    let (client, serial) = request.call;
    let records = summary.session().newest_records().take(RECORDS_MAX);
    records.filter(|record| record.who == Some(client)).find_map(|record| match record.what {
        EventKind::Sent { to, detail } if detail.request_serial() == Some(serial) => Some(to),
        _ => None,
    })
}

/// Says why writes are declined, if any has been recently. A protocol that decides only one value
/// declines further writes once it has chosen that value.
pub(super) fn declined_writes_sentence(summary: &RunSummary<'_>) -> Option<String> {
    let assessment = &summary.assessment;
    let since = match assessment.fault() {
        // Count only responses that arrive a message delay after the crash, or after its repair. An
        // earlier response says nothing about what the nodes know now.
        Some(fault) if fault.effect == FaultEffect::NodesDown => {
            fault.healed.unwrap_or(fault.onset) + assessment.session.usual_message_delay()
        }
        _ => assessment.current.requests.since,
    };
    let has_declined = since <= assessment.now && assessment.counts_since(since).declined > 0;
    has_declined.then(|| "Further writes are declined, because a value is chosen.".to_owned())
}

/// What the monitor reports about one node.
#[derive(Clone, Copy, Debug)]
pub(super) struct MonitorReport {
    pub node: Address,
    is_healthy: bool,
    /// Whether an oracle has found that the node's clients see the opposite.
    is_contradicted: bool,
}

impl MonitorReport {
    /// Chooses the report to show. Returns `None` if the monitor needs no card.
    pub(crate) fn choose(summary: &RunSummary<'_>) -> Option<MonitorReport> {
        let active_findings = summary.view.active_findings;
        // Prefer a report that the clients contradict, and among those the one about the followed
        // node.
        let contradicted = active_findings
            .iter()
            .filter_map(|finding| MonitorReport::from_finding(summary, finding))
            .min_by_key(|report| !is_followed(summary, report.node));
        if contradicted.is_some() {
            return contradicted;
        }

        // A gray fault concerns the monitor from the start, before enough requests have failed to
        // prove it.
        match unhealed_faults(summary.view).rfind(|fault| is_gray(fault)) {
            Some(fault) => MonitorReport::on_target(summary, fault),
            None if summary.shows_monitor => MonitorReport::routine(summary),
            None => None,
        }
    }

    /// Returns the report behind a gray failure, in which a node passes health checks and fails its
    /// clients, or behind a false alarm, which is the reverse. Ignores a finding about a node that
    /// is simply crashed, paused, partitioned or recovering.
    fn from_finding(summary: &RunSummary<'_>, finding: &Finding) -> Option<MonitorReport> {
        let (Subject::Node(node) | Subject::Pair(node, _)) = finding.subject else { return None };
        let is_kind =
            |kind| properties::is(finding, &[kind]) && !is_plain_outage(summary.session(), finding);
        if is_kind(&gray_failure::KIND) && summary.assessment.is_error(finding) {
            Some(MonitorReport { node, is_healthy: true, is_contradicted: true })
        } else if is_kind(&false_alarm::KIND) {
            Some(MonitorReport { node, is_healthy: false, is_contradicted: true })
        } else {
            None
        }
    }

    /// Returns the report on a fault's target.
    fn on_target(summary: &RunSummary<'_>, fault: &Fault) -> Option<MonitorReport> {
        let run = summary.view;
        if run.snapshot.monitors == 0 {
            return None;
        }
        let targets = run.session.targets_of(fault.id)?;
        let followed = targets.iter().find(|node| is_followed(summary, **node));
        let node = *followed.or(targets.first())?;
        let is_healthy = !client_status::is_reported(summary, node);
        Some(MonitorReport { node, is_healthy, is_contradicted: false })
    }

    /// Returns the monitor's alarm, or else its report on the faulty node or the leader.
    fn routine(summary: &RunSummary<'_>) -> Option<MonitorReport> {
        let mut nodes = summary.snapshot().nodes.iter().map(|node| node.address);
        let unhealthy = nodes.find(|node| client_status::is_reported(summary, *node));
        let leader = summary.current_leader().map(|leader| leader.address);
        let node = unhealthy.or(summary.faulty_node()).or(leader)?;
        Some(MonitorReport { node, is_healthy: unhealthy.is_none(), is_contradicted: false })
    }

    pub(crate) fn sentence(self) -> String {
        let state = match (self.is_healthy, self.is_contradicted) {
            (true, true) => "healthy, although its clients suffer",
            (true, false) => "healthy",
            (false, false) => "unhealthy",
            (false, true) => "down, although it serves its clients",
        };
        format!("The monitor reports {} as {state}.", self.node)
    }

    pub(crate) fn card(self, size: Size) -> Card {
        let state = match (self.is_healthy, self.is_contradicted) {
            (true, _) => "healthy",
            (false, true) => "down",
            (false, false) => "ALARM",
        };
        let border_style = if self.is_contradicted { StyleRole::Error } else { StyleRole::Border };
        let text_style = if self.is_contradicted { StyleRole::Error } else { StyleRole::Text };
        Card {
            border: (BorderStyle::Round, border_style),
            lines: vec![vec![(text_style, format!("{} {state}", self.node))]],
            ..Card::new("monitor", size)
        }
    }
}

/// Returns whether the picture shows only the messages about this node's health.
fn is_followed(summary: &RunSummary<'_>, node: Address) -> bool {
    summary.topic == node.node().map(Topic::Member)
}

fn is_gray(fault: &Fault) -> bool {
    matches!(fault.spec.inner(), FaultSpec::Gray { .. } | FaultSpec::GrayContent { .. })
}
