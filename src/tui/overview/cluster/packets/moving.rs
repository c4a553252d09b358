//! Chooses the moving messages during playback, if the lab follows no single request or election.
//!
//! At a low speed, every message in flight is shown. At a high speed, they are sampled.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath};
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Span};

use super::look::{Impairment, Message, Visible};
use super::motion::{self, CROSSING_US, Motion};
use super::{
    CardOf, Frame, PACKETS_MAX, RECENT, Traffic, ago, drawable, ended_before, is_between_nodes,
    is_link_cut, is_lost, lost_requests, to_packets,
};
use crate::tui::widgets::stage::Packet;

/// Messages are sampled if at least this much simulated time plays while one crosses the screen.
const SAMPLING_THRESHOLD: Span = Span::millis(40);
/// When sampling, about this many of the latest messages are considered. A quarter is in motion.
const SAMPLE_SIZE: usize = 96;
/// The most *links*, faint lines between nodes that exchange messages. More would look like noise.
const LINKS_MAX: usize = 10;

/// Chooses the messages. `probe` is the monitor's last health check and its response, if it is
/// shown.
pub(super) fn traffic(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    motion: &Motion<'_>,
    probe: Vec<Visible>,
) -> Traffic {
    let paths = drawable(frame, card_of, ago(frame.now(), RECENT).min(motion.since()));
    let mut messages = probe;
    messages.extend(choose(frame, motion, &paths));
    Traffic {
        packets: to_packets(frame, card_of, &messages),
        links: links(frame, &paths, card_of),
        legend: Some(legend_examples(frame, &paths, card_of)),
        ..Traffic::default()
    }
}

/// Chooses the messages that are on their way, and the lost requests for which clients still wait.
fn choose(frame: &Frame<'_>, motion: &Motion<'_>, paths: &[MessagePath]) -> Vec<Visible> {
    let visible_since = motion.since();
    let mut candidates: Vec<&MessagePath> =
        paths.iter().filter(|path| !ended_before(path, visible_since)).collect();
    let simulated_per_crossing = frame.options.min_visible_time;
    if simulated_per_crossing >= SAMPLING_THRESHOLD {
        candidates = sample(candidates, paths.len(), motion);
    }

    let mut chosen = Vec::new();
    let mut queue_lengths: BTreeMap<(Address, Address), usize> = BTreeMap::new();
    for path in candidates {
        let Some(mut progress) = motion.progress(path) else { continue };
        let message = Message::of(frame, *path);
        // Messages that are queued at a node line up behind each other.
        if message.impairment == Impairment::Queued {
            let ahead = queue_lengths.entry((path.from, path.to)).or_default();
            let Some(stop) = motion::queue_stop(*ahead) else { continue };
            progress = progress.min(stop);
            *ahead += 1;
        }
        chosen.push(Visible { message, progress, is_whole: false });
    }

    // Keep a client's lost request as a whole arrow, unless another request to the same node is
    // drawn.
    for request in lost_requests(paths) {
        let mut drawn = chosen.iter().map(|visible| &visible.message.path);
        let node_has_request = drawn.any(|path| path.to == request.to && !path.from.is_node());
        if !node_has_request {
            chosen.push(Message::of(frame, *request).whole_arrow(frame.now()));
        }
    }

    chosen.sort_by_key(|visible| visible.message.label_priority());
    chosen.truncate(PACKETS_MAX);
    chosen
}

/// Keeps about `SAMPLE_SIZE` in every `total` messages, chosen by a hash of each message's ID, so
/// that the choice is the same in every frame. Of those, each sender and receiver keep at most one
/// lost message and one other in each period of `CROSSING_US`.
fn sample<'a>(
    paths: Vec<&'a MessagePath>,
    total: usize,
    motion: &Motion<'_>,
) -> Vec<&'a MessagePath> {
    // A power of two keeps most of the same messages when the traffic grows or shrinks.
    let stride = (total / SAMPLE_SIZE).next_power_of_two() as u64;
    let mut sampled = Vec::new();
    let mut taken_slots = BTreeSet::new();
    for path in paths.into_iter().filter(|path| mix(path.sent.0.into()).is_multiple_of(stride)) {
        let period = motion.real_us(path.sent_at).div_euclid(CROSSING_US);
        if taken_slots.insert((path.from, path.to, is_lost(path), period)) {
            sampled.push(path);
        }
    }
    sampled
}

/// Lists the pairs of cards whose nodes have exchanged messages, and still can. Lists none if there
/// would be too many.
pub(super) fn links(
    frame: &Frame<'_>,
    paths: &[MessagePath],
    card_of: CardOf<'_>,
) -> Vec<(usize, usize)> {
    let has_crashed = |node: Address| frame.scene().nodes[node.index()].is_crashed();
    let links: BTreeSet<(usize, usize)> = paths
        .iter()
        .filter(|path| matches!(path.end, End::Arrived { .. }) && is_between_nodes(path))
        .filter(|path| {
            !is_link_cut(frame, path) && !has_crashed(path.from) && !has_crashed(path.to)
        })
        .filter_map(|path| card_of(path.from.min(path.to)).zip(card_of(path.from.max(path.to))))
        .collect();
    if links.len() <= LINKS_MAX { links.into_iter().collect() } else { Vec::new() }
}

/// Returns one of each kind of recent message, in a fixed order, so that the legend holds still.
fn legend_examples(frame: &Frame<'_>, paths: &[MessagePath], card_of: CardOf<'_>) -> Vec<Packet> {
    let sort_key = |path: &MessagePath| (!is_between_nodes(path), path.detail.kind.name);
    let latest_of_kind: BTreeMap<_, &MessagePath> =
        paths.iter().map(|path| (sort_key(path), path)).collect();
    latest_of_kind
        .into_values()
        .filter_map(|path| {
            let message = Message { path: *path, impairment: Impairment::None };
            Visible { message, progress: 0.0, is_whole: false }.packet(frame, card_of)
        })
        .collect()
}
