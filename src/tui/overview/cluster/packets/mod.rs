//! The messages that the stage shows: every one in motion, or the recent ones in a still picture.

mod look;
pub(super) mod motion;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use look::{Look, Trouble};
use motion::Motion;

use super::Frame;
use super::playback::{CROSSING_US, RealClock};
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath, between, travelling};
use crate::sim::collections::Sort;
use crate::sim::rng::mix;
use crate::sim::{Address, Instant, Span};
use crate::tui::widgets::stage::Packet;

/// For how long a client's lost request stays in the picture, and a link counts as in use.
const RECENT: Span = Span::millis(250);
/// For how long a node's lost or forged message stays in a still picture: two heartbeats.
const LATELY: Span = Span::millis(110);
/// How far back a quiet cluster's last messages, or a monitor's last probe, are looked for.
const LOOKBACK: Span = Span::millis(1_200);
/// From this speed on, as the simulated time of one crossing, a link shows one message at a time.
const SAMPLED_FROM: Span = Span::millis(40);
/// At such a speed, about this many of the latest messages are considered. A quarter is in motion.
const SAMPLE_SIZE: usize = 96;
const PACKETS_MAX: usize = 64;
/// The most arrows of clients in a still picture, which is about the nodes.
const CLIENT_ARROWS_MAX: usize = 3;
/// More idle links than this look like noise.
const LINKS_MAX: usize = 10;

type CardOf<'a> = &'a dyn Fn(Address) -> Option<usize>;

#[derive(Debug, Default)]
pub(super) struct Traffic {
    /// The most important first.
    pub packets: Vec<Packet>,
    pub links: Vec<(usize, usize)>,
    pub omitted: Omitted,
}

/// The messages that are left out of the picture.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Omitted {
    #[default]
    None,
    /// There is no room for this many.
    ForRoom(usize),
    /// There are so many that only a sample is drawn.
    Sampled,
}

/// A message that is chosen for the picture.
struct Shown {
    look: Look,
    progress: f32,
    is_whole: bool,
    /// The number of other messages of its kind in flight that its arrow stands for.
    others: usize,
}

fn ago(now: Instant, span: Span) -> Instant {
    Instant(now.0.saturating_sub(span.0))
}

fn is_between_nodes(path: &MessagePath) -> bool {
    path.from.is_node() && path.to.is_node()
}

fn is_probe(path: &MessagePath) -> bool {
    matches!(path.from, Address::Monitor(_)) || matches!(path.to, Address::Monitor(_))
}

impl Traffic {
    /// Reads the messages between those that have a card. The monitor's last probe of the node
    /// `probed` stays in the picture, as it would otherwise be there only for a moment. A still
    /// picture has room for about `arrows` messages.
    pub fn read(
        frame: &Frame<'_>,
        card_of: CardOf<'_>,
        probed: Option<Address>,
        arrows: usize,
    ) -> Traffic {
        let (run, options) = (frame.summary.moment, frame.options);
        let is_still = !options.pace.running || options.reduced_motion;
        let now = run.scene.now;
        let clock = frame.summary.playback.map(|it| it.clock(now, options.glow));
        let motion =
            Motion::new(run.session, clock.unwrap_or(RealClock::steady(options.glow)), now);
        let read = |since: Instant| {
            let mut paths = travelling(run.session, run.scene, since);
            paths.retain(|it| {
                let cards = card_of(it.from).zip(card_of(it.to));
                !is_probe(it) && cards.is_some_and(|(from, to)| from != to)
            });
            paths
        };
        let mut paths = read(ago(now, RECENT).min(if is_still { now } else { motion.since() }));
        let is_sparse = frame.summary.assessment.cluster.only_detects;
        if is_still && (is_sparse || !paths.iter().any(is_between_nodes)) {
            paths = read(ago(now, LOOKBACK));
        }
        let mut traffic = Traffic::default();
        let probes = probed.map(|node| last_probe(frame, node)).unwrap_or_default();
        let is_sampled = !is_still && options.glow >= SAMPLED_FROM;
        let mut shown = if is_still {
            still(frame, &paths, card_of)
        } else {
            traffic.links = links(&paths, card_of);
            moving(frame, &motion, &paths, is_sampled)
        };
        let all = shown.len();
        if is_still {
            keep_broadcasts(&mut shown, arrows.saturating_sub(probes.len()));
        }
        shown.order_by_key(|it| it.look.rank());
        shown.truncate(PACKETS_MAX);
        traffic.omitted = match all - shown.len() {
            _ if is_sampled => Omitted::Sampled,
            0 => Omitted::None,
            more => Omitted::ForRoom(more),
        };
        let mut delayed = BTreeSet::new();
        let packet = |it: &Shown| {
            let cards = card_of(it.look.path.from).zip(card_of(it.look.path.to))?;
            let mut packet = it.look.packet(frame, cards, (it.progress, it.is_whole));
            if it.others > 0 {
                packet.labels.insert(0, format!("{} ×{}", packet.labels.first()?, it.others + 1));
            }
            // Late messages follow each other closely, and one label does for a link's whole line.
            let is_delayed = matches!(it.look.trouble, Trouble::Late | Trouble::Queued);
            if is_delayed && !delayed.insert(cards) {
                packet.labels.clear();
            }
            Some(packet)
        };
        traffic.packets = probes.iter().chain(&shown).filter_map(packet).collect();
        traffic
    }
}

/// Lists the pairs of nodes that have exchanged messages.
fn links(paths: &[MessagePath], card_of: CardOf<'_>) -> Vec<(usize, usize)> {
    let arrived = paths.iter().filter(|it| matches!(it.end, End::Arrived { .. }));
    let cards = arrived.filter(|it| is_between_nodes(it));
    let cards = cards.filter_map(|it| card_of(it.from.min(it.to)).zip(card_of(it.from.max(it.to))));
    let links: BTreeSet<(usize, usize)> = cards.collect();
    if links.len() <= LINKS_MAX { links.into_iter().collect() } else { Vec::new() }
}

/// Chooses every message that is on its way, and the lost requests for which clients still wait.
fn moving(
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
        shown.push(Shown { look, progress, is_whole: false, others: 0 });
    }
    let mut seen = BTreeSet::new();
    let newest = paths.iter().rev().filter(|it| !it.from.is_node() && seen.insert(it.from));
    for path in newest.filter(|it| matches!(it.end, End::Lost { .. })) {
        let is_drawn = |it: &Shown| it.look.path.to == path.to && !it.look.path.from.is_node();
        if !shown.iter().any(is_drawn) {
            let look = Look::of(frame, *path);
            shown.push(Shown { look, progress: 1.0, is_whole: true, others: 0 });
        }
    }
    shown
}

/// Chooses one arrow for each direction of each link: a message in flight, or else one that a fault
/// has hit lately, or else one of the last exchange.
fn still(frame: &Frame<'_>, paths: &[MessagePath], card_of: CardOf<'_>) -> Vec<Shown> {
    let (run, now) = (frame.summary.moment, frame.summary.moment.scene.now);
    let window = frame.options.glow.max(run.session.scenario().network.longest_latency());
    let ends =
        paths.iter().filter(|it| is_between_nodes(it)).map(|it| it.ended_at().unwrap_or(now));
    let last_exchange = ago(ends.max().unwrap_or(now), window);
    let healed = frame.summary.assessment.faults.iter().filter_map(|fault| fault.healed).max();
    let injected = run.faults.last().map_or(Instant::ZERO, |(fault, _)| fault.at);
    let is_sparse = frame.summary.assessment.cluster.only_detects;
    // What a node has sent to several others is recent for as long as any of it is.
    let broadcast = |path: &MessagePath| (path.from, path.detail.kind.name, path.sent_at);
    let mut last_ends: BTreeMap<_, Instant> = BTreeMap::new();
    for path in paths.iter().filter(|path| path.sent_at >= ago(last_exchange, RECENT)) {
        let end = last_ends.entry(broadcast(path)).or_default();
        *end = path.ended_at().unwrap_or(now).max(*end);
    }
    let mut arrows: BTreeMap<_, ((bool, bool), Shown)> = BTreeMap::new();
    for path in paths {
        let own_end = path.ended_at().unwrap_or(now);
        let ended = last_ends.get(&broadcast(path)).copied().unwrap_or(own_end);
        let recent = if is_between_nodes(path) { last_exchange } else { ago(now, window) };
        let lately = match () {
            () if is_sparse => LOOKBACK,
            () if is_between_nodes(path) => LATELY,
            () => RECENT,
        };
        if ended < recent.min(ago(now, lately).max(healed.unwrap_or_default())) {
            continue;
        }
        let look = Look::of(frame, *path);
        let is_hit = look.trouble != Trouble::None;
        // What arrived before a fault would seem to defy it.
        if !is_hit && (ended < recent || path.ended().is_some() && own_end <= injected) {
            continue;
        }
        let is_open = path.ended().is_none();
        let progress = match path.end {
            End::Open { due: Some(due) } => motion::share(path.sent_at, due, now).min(0.99),
            End::Open { due: None } => 0.9,
            _ => 1.0,
        };
        let (link, rank) = ((card_of(path.from), card_of(path.to)), (is_open || is_hit, is_hit));
        let mut new = Shown { look, progress, is_whole: true, others: 0 };
        match arrows.get_mut(&link) {
            Some((best, old)) => {
                let both_open = usize::from(
                    is_open
                        && old.look.path.ended().is_none()
                        && old.look.path.detail.kind == path.detail.kind
                        && is_between_nodes(path),
                );
                if rank >= *best {
                    new.others = (old.others + 1) * both_open;
                    (*best, *old) = (rank, new);
                } else {
                    old.others += both_open;
                }
            }
            None => _ = arrows.insert(link, (rank, new)),
        }
    }
    arrows.into_values().map(|(_, shown)| shown).collect()
}

/// Keeps the most important arrows, up to `limit`. What a node has sent to several others stays or
/// goes together, because part of it would suggest that the rest was not sent.
fn keep_broadcasts(shown: &mut Vec<Shown>, limit: usize) {
    shown.order_by_key(|it| {
        let path = it.look.path;
        (it.look.trouble, !is_between_nodes(&path), path.ended().is_some(), Reverse(path.sent))
    });
    let mut outsiders = 0;
    shown.retain(|it| {
        outsiders += usize::from(!is_between_nodes(&it.look.path));
        is_between_nodes(&it.look.path) || outsiders <= CLIENT_ARROWS_MAX
    });
    let key = |it: &Shown| (it.look.path.from, it.look.path.detail.kind.name);
    // A lost message has half the weight, as it seldom gets far.
    let weight = |it: &Shown| if it.look.trouble == Trouble::Lost { 1 } else { 2 };
    let is_all_hit = |arrow: &Shown| {
        shown.iter().all(|it| key(it) != key(arrow) || it.look.trouble != Trouble::None)
    };
    let (hit, others): (Vec<&Shown>, Vec<&Shown>) = shown.iter().partition(|it| is_all_hit(it));
    let (mut kept, mut used) = (BTreeMap::new(), 0);
    // The first of each part is always kept, so that the picture has both the fault and the work.
    for (index, arrow) in hit.into_iter().enumerate().chain(others.into_iter().enumerate()) {
        kept.entry(key(arrow)).or_insert_with(|| {
            let size: usize = shown.iter().filter(|it| key(it) == key(arrow)).map(weight).sum();
            let is_first = index == 0 && used <= limit;
            let fits = is_first || used + size <= limit.saturating_mul(2);
            used += if fits { size } else { 0 };
            fits
        });
    }
    shown.retain(|it| kept[&key(it)]);
}

/// Returns the monitor's last finished probe of a node, and the node's response to it.
fn last_probe(frame: &Frame<'_>, node: Address) -> Vec<Shown> {
    let (session, now) = (frame.summary.moment.session, frame.summary.moment.scene.now);
    let mut paths = between(session, &(ago(now, LOOKBACK)..=now));
    paths.retain(|it| is_probe(it) && it.ended().is_some());
    let probe = paths.iter().rfind(|it| it.to == node);
    let response = paths.iter().rfind(|it| it.from == node);
    let has_arrived = probe.is_some_and(|it| matches!(it.end, End::Arrived { .. }));
    let both = probe.into_iter().chain(response.filter(|_| has_arrived));
    both.map(|it| Shown { look: Look::of(frame, *it), progress: 1.0, is_whole: true, others: 0 })
        .collect()
}
