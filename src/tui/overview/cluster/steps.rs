//! The row that lists the followed topic's steps so far, and says who waits for what.
//!
//! It only grows until the topic changes, so it can be read while the messages move.

use super::node_box::draining_bar;
use crate::english;
use crate::lab::text::fault_descriptions::names;
use crate::narration::shots::Shot;
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant, ProcessState};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

const NAMES_MAX: usize = 4;
const BAR_CELLS: u64 = 12;
/// The largest cluster in which all who wait are looked up.
const NODES_MAX: usize = 16;

/// Returns the row in at most `room` columns. The oldest steps give way first.
pub(super) fn line(summary: &RunSummary<'_>, room: usize) -> Spans {
    let now = summary.moment.scene.now;
    let mut steps = summary.shot().map(|it| so_far(it, now)).unwrap_or_default();
    let waiting =
        is_idle(summary).then(|| waiting_nodes(summary).or_else(|| waiting_client(summary)));
    steps.extend(waiting.flatten().or_else(|| missing_quorum(summary)).map(|it| (None, it)));
    let from = |first: usize| {
        let mut line = Spans::new();
        for (index, (sent_at, step)) in steps.iter().enumerate().skip(first) {
            let link = match index {
                0 => "",
                _ if index == first => "→ ",
                _ if sent_at.is_some() && *sent_at == steps[index - 1].0 => " + ",
                _ => " → ",
            };
            line.push((StyleRole::Muted, link.to_owned()));
            line.extend(step.iter().cloned());
        }
        line
    };
    (0..steps.len()).map(from).find(|it| width(it) <= room).unwrap_or_default()
}

/// Returns the style of a step's messages. Steps overlap, so each differs from the one before.
pub(super) const fn style(place: usize) -> StyleRole {
    if place.is_multiple_of(2) { StyleRole::Title } else { StyleRole::Accent }
}

/// Returns whether none of the topic's messages has been sent for a while.
fn is_idle(summary: &RunSummary<'_>) -> bool {
    let (now, hop) = (summary.moment.scene.now, summary.moment.session.hop());
    let mut messages =
        summary.shot().into_iter().flat_map(|it| &it.steps).flat_map(|it| &it.messages);
    !messages.any(|it| (it.sent_at..it.sent_at + hop).contains(&now))
}

/// Lists the timeouts and the steps up to `now`, the latter with the time at which they began.
fn so_far(shot: &Shot, now: Instant) -> Vec<(Option<Instant>, Spans)> {
    let timeouts = shot
        .timeouts
        .iter()
        .map(|it| (it.expires, None, vec![(StyleRole::Error, format!("{} times out", it.node))]));
    let messages = shot.steps.iter().enumerate().map(|(place, step)| {
        let style = if step.is_under_way(now) { style(place) } else { StyleRole::Muted };
        let sent = step.messages.iter().filter(|it| it.sent_at <= now);
        let lost = sent.clone().filter(|it| it.is_lost && it.ends_at.is_some_and(|at| at <= now));
        let losses = match (lost.count(), sent.count()) {
            (0, _) => String::new(),
            (lost, sent) if lost == sent => " (lost)".to_owned(),
            (lost, sent) => format!(" ({lost}/{sent} lost)"),
        };
        (
            step.begins,
            Some(step.begins),
            vec![(style, step.name.clone()), (StyleRole::Lost, losses)],
        )
    });
    let mut all: Vec<_> = timeouts.chain(messages).filter(|it| it.0 <= now).collect();
    all.order_by_key(|it| it.0);
    all.into_iter().map(|(_, begins, spans)| (begins, spans)).collect()
}

fn waiting_nodes(summary: &RunSummary<'_>) -> Option<Spans> {
    let (wait, run) = (summary.wait()?, summary.moment);
    let all = run.scene.nodes.iter().map(|it| it.address);
    let is_few = run.scene.nodes.len() <= NODES_MAX;
    let is_waiting =
        |node: &Address| *node == wait.node || is_few && summary.waiting_timer(*node).is_some();
    let nodes: Vec<Address> = all.filter(is_waiting).collect();

    let awaited = run.session.facts().awaited(wait.timer)?;

    let bar =
        draining_bar(summary.ago(wait.started), wait.expires.since(wait.started), BAR_CELLS, true);
    Some([waits(&nodes, awaited), bar].concat())
}

fn missing_quorum(summary: &RunSummary<'_>) -> Option<Spans> {
    let voting = summary
        .assessment
        .cluster
        .voting
        .as_ref()
        .filter(|it| it.is_lost() && it.spare() > 0 && it.running > 0)?;
    let running = summary.moment.scene.nodes.iter().filter(|it| it.life == ProcessState::Up);
    let voters: Vec<Address> =
        running.map(|it| it.address).filter(|it| voting.voters.contains(it)).collect();
    // Once its value is chosen, a write-once register needs no quorum.
    let is_needed = !summary.moment.session.facts().decides_once;
    is_needed.then(|| waits(&voters, &format!("a quorum of {}", voting.needed)))
}

fn waits(who: &[Address], awaited: &str) -> Spans {
    let verb = english::agree(who.len(), "waits", "wait");
    vec![(StyleRole::Title, format!("{} {verb} for {awaited} ", names(who, NAMES_MAX)))]
}

/// Names the followed request's client, once that has waited for longer than a healthy run needs.
fn waiting_client(summary: &RunSummary<'_>) -> Option<Spans> {
    let (client, serial) = summary.shot()?.call?;
    let session = summary.moment.session;
    let request =
        session.panel().truth().history().open().find(|it| it.call == (client, serial))?;
    let is_long = summary.ago(request.called_at).0 > 8 * session.hop().0;
    is_long.then(|| waits(&[client], "a response"))
}
