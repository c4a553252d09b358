//! The cards of the clients, and of the monitor if it disagrees with them.

use ratatui::layout::Size;

use crate::faults::{self, FaultSpec};
use crate::lab::FaultStatus;
use crate::lab::assessment::{FaultEffect, properties};
use crate::lab::session::outage_or_gray_failure::is_plain_outage;
use crate::oracles::Subject;
use crate::oracles::errors::{false_alarm, gray_failure};
use crate::sim::collections::Sort;
use crate::sim::{Address, Op};
use crate::tui::overview::client_status::{self, result, shown_request};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::stage::{self, Card, Spans};
use crate::tui::widgets::theme::StyleRole;

/// The width of the longest line for one client: `c1 write timed out`.
pub(super) const LINE_MAX: usize = 18;

/// Returns the style and the word for how a client is doing. The word is `None` if it is served.
fn trouble(summary: &RunSummary<'_>, client: Address) -> (StyleRole, Option<&'static str>) {
    match shown_request(summary, client).map(|request| result(summary, request)) {
        None => (StyleRole::Muted, Some("idle")),
        Some((StyleRole::Muted, _, Some(_))) => (StyleRole::Leader, None),
        Some((style, word, _)) => (style, Some(word)),
    }
}

/// Returns a client's request and its result, or only the result if `room` is too small for both.
pub(super) fn line(summary: &RunSummary<'_>, client: Address, room: usize) -> Spans {
    let (style, word) = trouble(summary, client);
    let verb = shown_request(summary, client).map(|request| match request.op {
        Op::Read { .. } => "read ",
        Op::Write { .. } => "write ",
    });
    let mut line = vec![
        (StyleRole::Title, format!("{client} ")),
        (StyleRole::Text, verb.unwrap_or_default().to_owned()),
        (style, word.unwrap_or("✓").to_owned()),
    ];
    if stage::width(&line) > room {
        line.remove(1);
    }
    line
}

pub(super) struct Clients {
    pub card: Card,
    /// The clients that have a line of their own, from the top.
    pub listed: Vec<Address>,
}

impl Clients {
    pub fn read(summary: &RunSummary<'_>, size: Size) -> Clients {
        let mut card = Card::new("clients", size);
        let mut all: Vec<Address> =
            (1..=summary.moment.scene.clients).map(Address::Client).collect();
        let rows = usize::from(size.height - 2);
        // Those without a line are counted in the bottom border, so the worst off come first.
        all.order_by_cached_key(|client| match trouble(summary, *client) {
            (StyleRole::Failure, _) => 0,
            (StyleRole::Text, _) => 1,
            (_, None) => 2,
            _ => 3,
        });
        let mut listed = all[..rows.min(all.len())].to_vec();
        listed.order_by_key(|client| *client);
        card.lines = listed.iter().map(|it| line(summary, *it, Card::room(size.width))).collect();
        if let Some(worst) = all.get(rows) {
            let (style, word) = trouble(summary, *worst);
            let alike = all[rows..].iter().filter(|it| trouble(summary, **it).1 == word).count();
            let (word, rest) = (word.unwrap_or("ok"), all.len() - rows);
            let wordings = match rows {
                0 if alike < rest => {
                    vec![format!("{alike} of {rest} {word}"), format!("{alike} {word}")]
                }
                0 => vec![format!("{alike} {word}")],
                _ => vec![format!("{rest} more")],
            };
            let mut fitting = wordings.into_iter().filter(|it| it.len() + 2 <= size.width.into());
            let text = fitting.next().unwrap_or(word.to_owned());
            card.lines.push(vec![(if rows > 0 { StyleRole::Muted } else { style }, text)]);
        }
        let unhealed = summary.moment.faults.iter().filter(|it| it.1 != FaultStatus::Healed);
        let mut specs = unhealed.map(|(fault, _)| &fault.spec);
        if let Some(spec) = specs.find(|it| FaultEffect::from_fault(it) == FaultEffect::ExtraLoad) {
            card.fault = vec![faults::class(spec).title().to_owned()];
            card.border.1 = StyleRole::Active;
        }
        Clients { card, listed }
    }
}

/// A monitor's verdict on a node, which is not what the node's clients see.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dissent {
    pub node: Address,
    is_healthy: bool,
    /// Whether an oracle has found that the two disagree. Until then it is no error.
    is_error: bool,
}

impl Dissent {
    pub fn card(self, size: Size) -> Card {
        let (border, style) = if self.is_error {
            (StyleRole::Error, StyleRole::Error)
        } else {
            (StyleRole::Border, StyleRole::Text)
        };
        let verdict = format!("{} {}", self.node, if self.is_healthy { "healthy" } else { "down" });
        let (border, lines) = ((BorderStyle::Round, border), vec![vec![(style, verdict)]]);
        Card { border, lines, ..Card::new("monitor", size) }
    }
}

pub(super) fn dissent(summary: &RunSummary<'_>) -> Option<Dissent> {
    let run = summary.moment;
    let found = run.standing.iter().find_map(|finding| {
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
    found.or_else(|| {
        let is_gray = |spec: &FaultSpec| {
            matches!(spec.inner(), FaultSpec::Gray { .. } | FaultSpec::GrayContent { .. })
        };
        let mut faults = run.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
        let (fault, _) = faults.rfind(|(fault, _)| is_gray(&fault.spec))?;
        let node = *run.session.targets_of(fault.id)?.first()?;
        let is_passed = run.scene.monitors > 0 && !client_status::is_reported(summary, node);
        is_passed.then_some(Dissent { node, is_healthy: true, is_error: false })
    })
}
