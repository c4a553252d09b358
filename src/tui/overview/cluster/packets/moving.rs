//! Chooses the messages of a picture in motion.

use std::collections::{BTreeMap, BTreeSet};

use super::super::Frame;
use super::super::playback::CROSSING_US;
use super::look::{Look, Trouble};
use super::motion::{self, Motion};
use super::{CardOf, PACKETS_MAX, Shown, is_between_nodes, lost_requests};
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath};
use crate::sim::collections::Sort;
use crate::sim::rng::mix;
use crate::sim::{Address, ProcessState};
use crate::tui::widgets::stage::Packet;

/// At a high speed, about this many of the latest messages are considered. A quarter is in motion.
const SAMPLE_SIZE: usize = 96;
/// More idle links than this look like noise.
const LINKS_MAX: usize = 10;

/// Lists the pairs of nodes that have exchanged messages, and still can.
pub(super) fn links(
    frame: &Frame<'_>,
    paths: &[MessagePath],
    card_of: CardOf<'_>,
) -> Vec<(usize, usize)> {
    let arrived = paths.iter().filter(|it| matches!(it.end, End::Arrived { .. }));
    let (scene, nodes) = (frame.summary.moment.scene, &frame.summary.moment.scene.nodes);
    let works = |it: &&MessagePath| {
        let is_cut =
            scene.links.iter().any(|link| link.cut && (link.from, link.to) == (it.from, it.to));
        !is_cut && [it.from, it.to].iter().all(|end| nodes[end.index()].life != ProcessState::Down)
    };
    let cards = arrived.filter(|it| is_between_nodes(it)).filter(works);
    let cards = cards.filter_map(|it| card_of(it.from.min(it.to)).zip(card_of(it.from.max(it.to))));
    let links: BTreeSet<(usize, usize)> = cards.collect();
    if links.len() <= LINKS_MAX { links.into_iter().collect() } else { Vec::new() }
}

/// Returns one of each kind of recent message, in a fixed order, so that the legend holds still.
pub(super) fn kinds(frame: &Frame<'_>, paths: &[MessagePath]) -> Vec<Packet> {
    let examples = paths.iter().map(|it| ((!is_between_nodes(it), it.detail.kind.name), it));
    let examples: BTreeMap<_, &MessagePath> = examples.collect();
    let packet = |path: &MessagePath| {
        Look { path: *path, trouble: Trouble::None }.packet(frame, (0, 0), (0.0, false))
    };
    examples.into_values().map(packet).collect()
}

/// Chooses every message that is on its way, and the lost requests for which clients still wait.
pub(super) fn choose(
    frame: &Frame<'_>,
    motion: &Motion<'_>,
    paths: &[MessagePath],
    is_sampled: bool,
) -> Vec<Shown> {
    let (mut shown, mut sampled) = (Vec::<Shown>::new(), BTreeSet::new());
    let mut queued: BTreeMap<(Address, Address), usize> = BTreeMap::new();
    let since = motion.since();
    // A power of two keeps most of the same messages when the traffic grows or shrinks.
    let stride =
        if is_sampled { (paths.len() / SAMPLE_SIZE).next_power_of_two() as u64 } else { 1 };
    for path in paths.iter().filter(|path| path.ended_at().is_none_or(|at| at >= since)) {
        if !mix(path.sent.0.into()).is_multiple_of(stride) {
            continue;
        }
        let is_lost = matches!(path.end, End::Lost { .. });
        let period = motion.real_us(path.sent_at).div_euclid(CROSSING_US as i64);
        if is_sampled && !sampled.insert((path.from, path.to, is_lost, period)) {
            continue;
        }
        let look = Look::of(frame, *path);
        let Some(mut progress) = motion.progress(path) else { continue };
        if look.trouble == Trouble::Queued {
            let place = queued.entry((path.from, path.to)).or_default();
            let Some(limit) = motion::place_in_queue(*place) else { continue };
            (progress, *place) = (progress.min(limit), *place + 1);
        }
        shown.push(Shown { look, progress, is_whole: false });
    }
    for path in lost_requests(paths) {
        let is_drawn = |it: &Shown| it.look.path.to == path.to && !it.look.path.from.is_node();
        if !shown.iter().any(is_drawn) {
            shown.push(Shown::whole(frame, Look::of(frame, *path)));
        }
    }
    shown.order_by_key(|it| it.look.rank());
    shown.truncate(PACKETS_MAX);
    shown
}
