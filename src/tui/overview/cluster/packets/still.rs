//! Chooses the arrows of a still picture, which is shown while playback is paused.
//!
//! As far as the `ArrowBudget` allows, the picture has the monitor's last health check, one or more
//! `Exchange`s between nodes (such as a leader's heartbeats), and at most one message to or from a
//! client.

use faultlab_lab::trace_queries::pair_sends_and_deliveries::MessagePath;
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, Instant, Outcome};

use super::exchange::{self, Exchange};
use super::look::{Impairment, Message, Visible};
use super::{
    ArrowBudget, CardOf, Frame, LOOKBACK, PACKETS_MAX, RECENT, Traffic, ago, drawable,
    ended_before, is_between_nodes, is_selected, lost_requests, sentence, to_packets,
};
use crate::tui::widgets::stage::Packet;

/// Chooses the arrows. `probe` is the monitor's last health check and its response, if it is shown.
pub(super) fn traffic(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    probe: Vec<Visible>,
    budget: ArrowBudget,
) -> Traffic {
    if let ArrowBudget::Grid(pair) = budget {
        // A grid chooses its few arrows itself, from those of any topic.
        let candidates = grid_candidates(frame, &latest_paths(frame, card_of, None), pair);
        return Traffic {
            packets: arrows(frame, card_of, probe, candidates),
            ..Traffic::default()
        };
    }
    let paths = latest_paths(frame, card_of, frame.summary.topic);
    let recent = exchange::recent(frame, &paths);

    // A probe is shown if the monitor matters, as in a gray failure. Unless the picture is
    // spacious, the probe then takes the place of the exchanges.
    let is_spacious = matches!(budget, ArrowBudget::Arrows(_));
    let shows_exchanges = is_spacious || probe.is_empty();
    let exchanges =
        if shows_exchanges { exchange::choose(frame, &recent, budget) } else { Vec::new() };
    let mut messages: Vec<Message> =
        exchanges.iter().flat_map(|exchange| &exchange.messages).copied().collect();

    // The fuller the picture, the more important a client's message must be to get an arrow.
    let is_empty = exchanges.is_empty() && probe.is_empty();
    let is_full = budget.is_small() && !exchanges.is_empty();
    let filter = if is_spacious || is_empty {
        ClientFilter::Any
    } else if is_full {
        ClientFilter::Selected
    } else {
        ClientFilter::Impaired
    };
    if let Some(path) = client_message(frame, &paths, filter) {
        messages.push(Message::of(frame, *path));
    }

    let main_exchange = exchanges.first();
    Traffic {
        packets: arrows(frame, card_of, probe, messages),
        sentence: main_exchange.and_then(|exchange| sentence::of(frame, exchange, &recent)),
        shows_fault: main_exchange.is_some_and(Exchange::has_impaired),
        ..Traffic::default()
    }
}

/// Returns the probe's arrows, followed by one for each message.
fn arrows(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    probe: Vec<Visible>,
    messages: Vec<Message>,
) -> Vec<Packet> {
    let mut arrows = probe;
    arrows.extend(messages.into_iter().map(|message| message.whole_arrow(frame.now())));
    to_packets(frame, card_of, &arrows)
}

/// Lists the recent messages. Looks further back if the nodes have been quiet, or if the protocol
/// is a failure detector. Of the messages between nodes, keeps only those of `topic`, if there is
/// one.
fn latest_paths(frame: &Frame<'_>, card_of: CardOf<'_>, topic: Option<Topic>) -> Vec<MessagePath> {
    let read_since = |since: Instant| {
        let mut paths = drawable(frame, card_of, since);
        if let Some(topic) = topic {
            paths.retain(|path| {
                !is_between_nodes(path) || topic.includes(topics::of(frame.session(), path.sent))
            });
        }
        paths
    };

    let is_failure_detector = frame.summary.assessment.cluster.is_failure_detector;
    if !is_failure_detector {
        let paths = read_since(ago(frame.now(), RECENT));
        if paths.iter().any(is_between_nodes) {
            return paths;
        }
    }
    read_since(ago(frame.now(), LOOKBACK))
}

/// Lists the last request and response between `pair`, and then the recent messages, newest first.
fn grid_candidates(
    frame: &Frame<'_>,
    paths: &[MessagePath],
    pair: Option<[Address; 2]>,
) -> Vec<Message> {
    let mut messages = Vec::new();
    if let Some([first, second]) = pair {
        let request = paths.iter().rfind(|path| path.from == first && path.to == second);
        // What the second node sent before the request is not a response to it.
        let response = paths
            .iter()
            .rfind(|path| path.from == second && path.to == first)
            .filter(|response| request.is_none_or(|request| request.sent <= response.sent));
        messages.extend(
            [request, response].into_iter().flatten().map(|path| Message::of(frame, *path)),
        );
    }
    messages.extend(exchange::recent(frame, paths).into_iter().rev());
    messages.truncate(PACKETS_MAX);
    messages
}

/// Which of the clients' messages are worth the room for an arrow. Each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ClientFilter {
    /// The message whose trace record the user has stepped to.
    Selected,
    /// A message that a fault has affected.
    Impaired,
    /// An ordinary response.
    Any,
}

/// Returns the most important recent message to or from a client.
fn client_message<'a>(
    frame: &Frame<'_>,
    paths: &'a [MessagePath],
    filter: ClientFilter,
) -> Option<&'a MessagePath> {
    let is_recent = |path: &&MessagePath| !ended_before(path, ago(frame.now(), RECENT));
    let newest_first =
        || paths.iter().rev().filter(|path| !is_between_nodes(path)).filter(is_recent);

    let selected = newest_first().find(|path| is_selected(frame, path));
    if selected.is_some() || filter == ClientFilter::Selected {
        return selected;
    }

    let lost = lost_requests(paths).into_iter().find(is_recent);
    let impaired = lost.or_else(|| newest_first().find(|path| is_forged_or_overdue(frame, path)));
    if impaired.is_some() || filter == ClientFilter::Impaired {
        return impaired;
    }

    // Show the newest response, which matches the result on its client's line. Skip a refusal,
    // which would look like an error.
    newest_first()
        .find(|path| path.detail.answers().is_some_and(|outcome| outcome != Outcome::Refused))
}

fn is_forged_or_overdue(frame: &Frame<'_>, path: &MessagePath) -> bool {
    match Message::of(frame, *path).impairment {
        Impairment::Forged => true,
        Impairment::Late | Impairment::Queued => path.ended().is_none(),
        Impairment::Lost | Impairment::None => false,
    }
}
