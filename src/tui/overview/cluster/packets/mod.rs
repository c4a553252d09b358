//! The messages that the stage shows: every one in motion, or the recent ones in a still picture.

mod exchange;
mod look;
pub(super) mod motion;
mod sentence;

use std::collections::{BTreeMap, BTreeSet};

use look::{Look, Trouble};
use motion::Motion;

use super::Frame;
use super::playback::{CROSSING_US, RealClock};
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath, between, travelling};
use crate::sim::collections::Sort;
use crate::sim::rng::mix;
use crate::sim::{Address, Instant, Outcome, ProcessState, Span};
use crate::tui::widgets::stage::Packet;

/// For how long a client's lost request stays in the picture, and a link counts as in use.
const RECENT: Span = Span::millis(250);
/// How far back a quiet cluster's last messages, or a monitor's last probe, are looked for.
const LOOKBACK: Span = Span::millis(1_200);
/// From this speed on, as the simulated time of one crossing, a link shows one message at a time.
const SAMPLED_FROM: Span = Span::millis(40);
/// At such a speed, about this many of the latest messages are considered. A quarter is in motion.
const SAMPLE_SIZE: usize = 96;
const PACKETS_MAX: usize = 64;
/// More idle links than this look like noise.
const LINKS_MAX: usize = 10;

type CardOf<'a> = &'a dyn Fn(Address) -> Option<usize>;

/// How much a still picture has room for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Room {
    OneExchange,
    /// One exchange, and a second if the first dies at once.
    Flat,
    /// The same, and a client's request.
    Narrow,
    /// What one node sends, and what it is sent.
    OneHub,
    Arrows(usize),
    /// A grid chooses for itself, from all recent messages and the last between this pair.
    Grid(Option<[Address; 2]>),
}

impl Room {
    const fn is_small(self) -> bool {
        matches!(self, Room::OneExchange | Room::Flat)
    }
}

#[derive(Debug, Default)]
pub(super) struct Traffic {
    /// The most important first.
    pub packets: Vec<Packet>,
    pub links: Vec<(usize, usize)>,
    pub omitted: Omitted,
    /// What the main arrows of a still picture show.
    pub sentence: Option<String>,
    /// Whether a fault has hit one of them.
    pub shows_fault: bool,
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
}

impl Shown {
    fn whole(frame: &Frame<'_>, look: Look) -> Shown {
        let now = frame.summary.moment.scene.now;
        let progress = match look.path.end {
            End::Open { due: Some(due) } => motion::share(look.path.sent_at, due, now).min(0.99),
            End::Open { due: None } => 0.9,
            End::Arrived { .. } | End::Lost { .. } => 1.0,
        };
        Shown { look, progress, is_whole: true }
    }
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
    /// `probed` stays in the picture, as it would otherwise be there only for a moment.
    pub fn read(
        frame: &Frame<'_>,
        card_of: CardOf<'_>,
        probed: Option<Address>,
        room: Room,
    ) -> Traffic {
        let (run, options, now) =
            (frame.summary.moment, frame.options, frame.summary.moment.scene.now);
        let read = |since: Instant| {
            let mut paths = travelling(run.session, run.scene, since);
            paths.retain(|it| {
                let cards = card_of(it.from).zip(card_of(it.to));
                !is_probe(it)
                    && cards.is_some()
                    && (it.from.is_node() || it.to.is_node())
                    && it.from != it.to
            });
            paths
        };
        let mut traffic = Traffic::default();
        let mut shown = probed.map(|node| last_probe(frame, node)).unwrap_or_default();
        if room.is_small() && shown.len() > 1 {
            // The response says that the probe arrived.
            shown.remove(0);
        }
        if frame.is_still() {
            let is_sparse = frame.summary.assessment.cluster.only_detects;
            let paths = Some(read(ago(now, RECENT)))
                .filter(|it| !is_sparse && it.iter().any(is_between_nodes));
            traffic.add_arrows(
                frame,
                &paths.unwrap_or_else(|| read(ago(now, LOOKBACK))),
                room,
                &mut shown,
            );
        } else {
            let clock = frame.summary.playback.map(|it| it.clock(now, options.glow));
            let motion =
                Motion::new(run.session, clock.unwrap_or(RealClock::steady(options.glow)), now);
            let paths = read(ago(now, RECENT).min(motion.since()));
            let is_sampled = options.glow >= SAMPLED_FROM;
            traffic.omitted = if is_sampled { Omitted::Sampled } else { Omitted::None };
            traffic.links = links(frame, &paths, card_of);
            shown.extend(moving(frame, &motion, &paths, is_sampled));
        }
        let mut delayed = BTreeSet::new();
        let packet = |it: &Shown| {
            let cards = card_of(it.look.path.from).zip(card_of(it.look.path.to))?;
            let mut packet = it.look.packet(frame, cards, (it.progress, it.is_whole));
            // Late messages follow each other closely, and one label does for a link's whole line.
            let is_delayed = matches!(it.look.trouble, Trouble::Late | Trouble::Queued);
            if is_delayed && !delayed.insert(cards) {
                packet.labels.clear();
            }
            Some(packet)
        };
        traffic.packets = shown.iter().filter_map(packet).collect();
        traffic
    }

    /// Adds the arrows of a still picture to the monitor's probe, if `shown` has one.
    fn add_arrows(
        &mut self,
        frame: &Frame<'_>,
        paths: &[MessagePath],
        room: Room,
        shown: &mut Vec<Shown>,
    ) {
        let (recent, now) = (exchange::recent(frame, paths), frame.summary.moment.scene.now);
        let whole = |look: &Look| Shown::whole(frame, *look);
        if let Room::Grid(pair) = room {
            let links = pair.into_iter().flat_map(|[one, other]| [(one, other), (other, one)]);
            let last = links.filter_map(|link| paths.iter().rfind(|it| (it.from, it.to) == link));
            let mut last: Vec<Look> = last.map(|it| Look::of(frame, *it)).collect();
            // What the second node sent earlier is no response.
            last.truncate(if last.is_sorted_by_key(|it| it.path.sent) { 2 } else { 1 });
            return shown
                .extend(last.iter().chain(recent.iter().rev()).take(PACKETS_MAX).map(whole));
        }
        // A gray failure is about the monitor and the clients, so in a small picture they come first.
        let is_full = !matches!(room, Room::Arrows(_)) && !shown.is_empty();
        let exchanges = if is_full { Vec::new() } else { exchange::choose(frame, &recent, room) };
        self.sentence = exchanges.first().and_then(|first| sentence::of(frame, first, &recent));
        self.shows_fault = exchanges.first().is_some_and(exchange::Exchange::is_hit);
        let before = shown.len();
        shown.extend(exchanges.iter().flat_map(|it| &it.messages).map(whole));
        let links: BTreeSet<_> = recent.iter().map(|it| (it.path.from, it.path.to)).collect();
        let more = links.len().saturating_sub(shown.len() - before);
        self.omitted = if more > 0 { Omitted::ForRoom(more) } else { Omitted::None };

        let is_lately = |it: &&MessagePath| it.ended_at().is_none_or(|at| at >= ago(now, RECENT));
        let lost = lost_requests(paths).find(is_lately);
        let clients = || paths.iter().rev().filter(|it| !is_between_nodes(it)).filter(is_lately);
        let hit = || {
            clients().find(|it| match Look::of(frame, **it).trouble {
                Trouble::Forged => true,
                Trouble::Late | Trouble::Queued => it.ended().is_none(),
                Trouble::Lost | Trouble::None => false,
            })
        };
        let event = frame.options.event;
        let selected =
            clients().find(|it| event.is_some() && [Some(it.sent), it.ended()].contains(&event));
        let is_quiet = exchanges.is_empty() && !is_full || matches!(room, Room::Arrows(_));
        let has_room = !room.is_small() || exchanges.is_empty();
        // A response is what its client's line shows, but a refusal would look like an error.
        let usual = || {
            clients()
                .find(|it| is_quiet && it.detail.answers().is_some_and(|it| it != Outcome::Refused))
        };
        let request = selected.or(lost.or_else(hit).or_else(usual).filter(|_| has_room));
        shown.extend(request.map(|it| whole(&Look::of(frame, *it))));
    }
}

/// Lists the pairs of nodes that have exchanged messages, and still can.
fn links(frame: &Frame<'_>, paths: &[MessagePath], card_of: CardOf<'_>) -> Vec<(usize, usize)> {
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

/// Lists each client's latest request if it was lost, newest first.
fn lost_requests(paths: &[MessagePath]) -> impl Iterator<Item = &MessagePath> {
    let mut seen = BTreeSet::new();
    let newest = paths.iter().rev().filter(move |it| !it.from.is_node() && seen.insert(it.from));
    newest.filter(|it| matches!(it.end, End::Lost { .. }))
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
    both.map(|it| Shown::whole(frame, Look::of(frame, *it))).collect()
}
