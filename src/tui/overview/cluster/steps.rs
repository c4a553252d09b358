//! The row that lists the steps of the topic that the lab follows, such as an election:
//!
//! ```text
//! n2 times out → RequestVote (1/4 lost) → vote → c1 waits for a response
//! ```
//!
//! A `Shot` is the lab's plan for showing one topic, and each of its steps is the messages of one
//! kind. The row only grows until the topic changes, so it can be read while the messages move.

use faultlab_analysis::narration::shots::{Shot, Step};
use faultlab_lab::text::fault_descriptions::names;
use faultlab_sim::{Address, Instant};
use faultlab_support::english;

use super::node_box::{BarStyle, draining_bar};
use crate::tui::overview::summary::{RunSummary, request_history};
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

/// The most nodes that are listed by name.
const NAMES_MAX: usize = 4;
const BAR_WIDTH: u64 = 12;
/// The largest cluster in which every node's timers are checked to see whether it waits too.
const NODES_MAX: usize = 16;
/// A client counts as waiting once its request has taken this many times a message's usual delay.
const LONG_WAIT_DELAYS: u64 = 8;

/// One item of the row: a step, a timeout, or what the nodes are waiting for.
struct Item {
    text: Spans,
    /// When the first message was sent, if the item is a step.
    sent_at: Option<Instant>,
}

/// Returns the row in at most `room` columns. The oldest items are dropped first.
pub(super) fn line(summary: &RunSummary<'_>, room: usize) -> Spans {
    let now = summary.snapshot().now;
    let mut items = summary.shot().map_or_default(|shot| items_so_far(shot, now));
    if let Some(text) = describe_wait(summary) {
        items.push(Item { text, sent_at: None });
    }
    (0..items.len())
        .map(|first| join_from(&items, first))
        .find(|line| width(line) <= room)
        .unwrap_or_default()
}

/// Joins `items[first..]` with arrows, or with `+` between steps that began together.
fn join_from(items: &[Item], first: usize) -> Spans {
    let mut line = Spans::new();
    for (index, item) in items.iter().enumerate().skip(first) {
        let separator = if index == 0 {
            ""
        } else if index == first {
            // A leading arrow shows that earlier items were dropped.
            "→ "
        } else if item.sent_at.is_some() && item.sent_at == items[index - 1].sent_at {
            " + "
        } else {
            " → "
        };
        line.push((StyleRole::Muted, separator.to_owned()));
        line.extend(item.text.iter().cloned());
    }
    line
}

/// Returns the style of a step's messages. Steps overlap, so each differs from the one before.
pub(super) const fn style(step_index: usize) -> StyleRole {
    if step_index.is_multiple_of(2) { StyleRole::Title } else { StyleRole::Accent }
}

/// Lists the timeouts and the steps up to `now`, in order of time.
fn items_so_far(shot: &Shot, now: Instant) -> Vec<Item> {
    let mut timeline = Vec::new();
    for timeout in shot.timeouts.iter().filter(|timeout| timeout.expires <= now) {
        let text = vec![(StyleRole::Error, format!("{} times out", timeout.node))];
        timeline.push((timeout.expires, Item { text, sent_at: None }));
    }
    for (index, step) in shot.steps.iter().enumerate().filter(|(_, step)| step.begins <= now) {
        let style = if step.is_under_way(now) { style(index) } else { StyleRole::Muted };
        let text = vec![(style, step.name.clone()), (StyleRole::Lost, describe_losses(step, now))];
        timeline.push((step.begins, Item { text, sent_at: Some(step.begins) }));
    }
    timeline.sort_by_key(|(time, _)| *time);
    timeline.into_iter().map(|(_, item)| item).collect()
}

/// Returns a suffix such as ` (1/4 lost)`, or nothing if no message of the step has been lost yet.
fn describe_losses(step: &Step, now: Instant) -> String {
    let sent = step.messages.iter().filter(|message| message.sent_at <= now);
    let lost = sent
        .clone()
        .filter(|message| message.is_lost && message.ends_at.is_some_and(|end| end <= now));
    match (lost.count(), sent.count()) {
        (0, _) => String::new(),
        (lost, sent) if lost == sent => " (lost)".to_owned(),
        (lost, sent) => format!(" ({lost}/{sent} lost)"),
    }
}

/// Says what holds the topic up, if anything. While no message is on its way, that is a timeout or
/// else a client's request. Failing that, it is a lost quorum.
fn describe_wait(summary: &RunSummary<'_>) -> Option<Spans> {
    if is_idle(summary)
        && let Some(text) = waiting_nodes(summary).or_else(|| waiting_client(summary))
    {
        return Some(text);
    }
    missing_quorum(summary)
}

/// Returns whether none of the topic's messages was sent within a message's usual delay.
fn is_idle(summary: &RunSummary<'_>) -> bool {
    let Some(shot) = summary.shot() else { return true };
    let run = summary.view;
    let delay = run.session.usual_message_delay();
    let mut messages = shot.steps.iter().flat_map(|step| &step.messages);
    !messages.any(|message| (message.sent_at..message.sent_at + delay).contains(&run.snapshot.now))
}

/// Names the nodes that wait for the topic's next timeout, with a bar for the time that is left. A
/// large cluster names only the node whose timer expires.
fn waiting_nodes(summary: &RunSummary<'_>) -> Option<Spans> {
    let run = summary.view;
    let timeout = summary.awaited_timeout()?;
    let awaited = run.session.facts().awaited(timeout.timer)?;

    let is_small = run.snapshot.nodes.len() <= NODES_MAX;
    let is_waiting = |node: &Address| {
        *node == timeout.node || (is_small && summary.waiting_timer(*node).is_some())
    };
    let nodes: Vec<Address> =
        run.snapshot.nodes.iter().map(|node| node.address).filter(is_waiting).collect();

    let elapsed = summary.ago(timeout.started);
    let duration = timeout.expires.since(timeout.started);
    let mut text = waits_for(&nodes, awaited);
    text.extend(draining_bar(elapsed, duration, BAR_WIDTH, BarStyle::Timeout));
    Some(text)
}

/// Names the followed request's client, once it has waited for longer than a healthy run needs.
fn waiting_client(summary: &RunSummary<'_>) -> Option<Spans> {
    let session = summary.session();
    let request_id @ (client, _) = summary.shot()?.call?;
    let history = request_history(session);
    let request = history.open().find(|request| request.call == request_id)?;
    let is_long =
        summary.ago(request.called_at).0 > LONG_WAIT_DELAYS * session.usual_message_delay().0;
    is_long.then(|| waits_for(&[client], "a response"))
}

/// Names the running voters if they are too few for a quorum.
fn missing_quorum(summary: &RunSummary<'_>) -> Option<Spans> {
    let run = summary.view;
    let voting = summary.assessment.cluster.voting.as_ref()?;
    // If a write needs every voter, there is no quorum to speak of. If no voter is running, there
    // is no node to name.
    let is_quorum_lost = voting.is_lost() && voting.spare() > 0 && voting.running > 0;
    // Once its value is chosen, a write-once register needs no quorum.
    if !is_quorum_lost || run.session.facts().decides_once {
        return None;
    }
    let running = run.snapshot.nodes.iter().filter(|node| node.is_running());
    let voters: Vec<Address> =
        running.map(|node| node.address).filter(|node| voting.voters.contains(node)).collect();
    Some(waits_for(&voters, &format!("a quorum of {}", voting.needed)))
}

fn waits_for(members: &[Address], awaited: &str) -> Spans {
    let verb = english::agree(members.len(), "waits", "wait");
    vec![(StyleRole::Title, format!("{} {verb} for {awaited} ", names(members, NAMES_MAX)))]
}
