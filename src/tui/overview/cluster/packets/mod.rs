//! The messages that the stage shows: those in motion, or the recent ones in a still picture.

mod cited;
mod exchange;
mod followed;
mod look;
pub(super) mod motion;
mod moving;
mod sentence;
mod still;
mod waiting;

use std::collections::BTreeSet;

use look::{Look, Trouble};
use motion::Motion;

use super::Frame;
use super::playback::RealClock;
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath, between, travelling};
use crate::lab::trace_queries::topics;
use crate::narration::walkthrough::Citation;
use crate::sim::{Address, EventId, Instant, Span};
use crate::tui::widgets::stage::Packet;

/// For how long a client's lost request stays in the picture, and a link counts as in use.
const RECENT: Span = Span::millis(250);
/// How far back a quiet cluster's last messages, or a monitor's last probe, are looked for.
const LOOKBACK: Span = Span::millis(1_200);
/// From this speed on, as the simulated time of one crossing, a link shows one message at a time.
const SAMPLED_FROM: Span = Span::millis(40);
const PACKETS_MAX: usize = 64;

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
    /// The record that sent each packet, if the user may choose among them.
    pub sends: Vec<EventId>,
    pub links: Vec<(usize, usize)>,
    /// The number of messages that the user may choose, but that have no room.
    pub omitted: usize,
    /// In motion, the kinds of message that the legend names.
    pub legend: Option<Vec<Packet>>,
    /// What the main arrows of a still picture show.
    pub sentence: Option<String>,
    /// Whether a fault has hit one of them.
    pub shows_fault: bool,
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
        if let Some(waiting) = Traffic::of_waiting(frame, card_of, room) {
            return waiting;
        }
        if frame.is_still()
            && let Some(cited) = Traffic::of_cited(frame, card_of)
        {
            return cited;
        }
        let (run, options, now) =
            (frame.summary.moment, frame.options, frame.summary.moment.scene.now);
        let read = |since: Instant| drawable(frame, card_of, since);
        let mut traffic = Traffic::default();
        let mut shown = probed.map(|node| last_probe(frame, node)).unwrap_or_default();
        if room.is_small() && shown.len() > 1 {
            // The response says that the probe arrived.
            shown.remove(0);
        }
        if frame.is_still() {
            // A grid chooses its few arrows itself.
            let topic = frame.summary.topic.filter(|_| !matches!(room, Room::Grid(_)));
            let read = |since: Instant| {
                let is_shown = |it: &MessagePath| {
                    topic.is_none_or(|topic| topic.includes(topics::of(run.session, it.sent)))
                };
                let mut paths = read(since);
                paths.retain(|it| !is_between_nodes(it) || is_shown(it));
                paths
            };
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
            if frame.summary.focus.is_some() {
                traffic.add_followed(frame, &motion, &read, card_of);
                traffic.add_cited(frame, card_of);
                traffic.add_health_checks(frame, shown.last(), card_of);
                return traffic;
            }
            let paths = read(ago(now, RECENT).min(motion.since()));
            traffic.links = moving::links(frame, &paths, card_of);
            traffic.legend = Some(moving::kinds(frame, &paths));
            shown.extend(moving::choose(frame, &motion, &paths, options.glow >= SAMPLED_FROM));
        }
        let (mut delayed, mut broadcasts) = (BTreeSet::new(), BTreeSet::new());
        let packet = |it: &Shown| {
            let cards = card_of(it.look.path.from).zip(card_of(it.look.path.to))?;
            let mut packet = it.look.packet(frame, cards, (it.progress, it.is_whole));
            // Late messages follow each other closely, and one label does for a link's whole line.
            let is_delayed = matches!(it.look.trouble, Trouble::Late | Trouble::Queued);
            let broadcast = (it.look.path.from, it.look.path.sent_at, packet.labels.clone());
            if is_delayed && !delayed.insert(cards) || !it.is_whole && !broadcasts.insert(broadcast)
            {
                packet.labels.clear();
            }
            Some(packet)
        };
        traffic.packets = shown.iter().filter_map(packet).collect();
        traffic
    }
}

/// Lists the messages since a time that can be drawn between two cards.
fn drawable(frame: &Frame<'_>, card_of: CardOf<'_>, since: Instant) -> Vec<MessagePath> {
    let run = frame.summary.moment;
    let mut paths = travelling(run.session, run.scene, since);
    paths.retain(|path| {
        let has_cards = card_of(path.from).and(card_of(path.to)).is_some();
        has_cards && !is_probe(path) && path.from != path.to
    });
    // If the clients' card has only cited requests, an arrow would seem to belong to one of them.
    if frame.summary.citations.last().is_some_and(Citation::has_requests) {
        paths.retain(is_between_nodes);
    }
    paths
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
