//! Chooses the messages that the picture of a cluster shows.
//!
//! There are far more messages than fit, and the choice depends on what the user is doing:
//!
//! | Module | When | What it shows |
//! |---|---|---|
//! | `waiting` | In manual mode | The messages that the user can deliver |
//! | `cited` | The overview describes a violation | The message that caused it |
//! | `still` | Playback is paused | A few recent messages, as whole arrows |
//! | `followed` | The lab follows a topic, such as an election | That topic's messages |
//! | `moving` | In any other playback | The messages in flight |
//!
//! Each reads messages from the trace as `MessagePath`s, and returns `Packet`s to draw between the
//! boxes (*cards*) of nodes. `look` styles and labels one message, and `motion` says how far it has
//! moved on the screen.

mod background;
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

use faultlab_analysis::narration::walkthrough::Citation;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{
    End, MessagePath, between, travelling,
};
use faultlab_sim::{Address, EventId, Instant, Span};
use look::{Impairment, Message, Visible};
use motion::Motion;

use super::playback::RealClock;
use super::{CardOf, Frame};
use crate::tui::widgets::stage::Packet;

/// For how long a client's lost request stays in the picture, and a link counts as in use.
const RECENT: Span = Span::millis(250);
/// How far back a quiet cluster's last messages, or a monitor's last health check, are looked for.
const LOOKBACK: Span = Span::millis(1_200);
const PACKETS_MAX: usize = 64;

/// How many arrows a still picture has room for. An *exchange* is one node's broadcast, or the
/// messages of one kind that it receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ArrowBudget {
    /// Only the best exchange, in a narrow ring of cards.
    OneExchange,
    /// One exchange, and a second if the first is dropped close to its sender.
    OneOrTwoExchanges,
    /// The same, and a client's message that a fault has affected.
    OneOrTwoExchangesAndClient,
    /// What one node sends, and what it receives.
    OneHub,
    /// As many exchanges as fit in this number of arrows.
    Arrows(usize),
    /// The grid of a large cluster chooses for itself. It gets the last messages between this pair
    /// of nodes, followed by all recent ones.
    Grid(Option<[Address; 2]>),
}

impl ArrowBudget {
    const fn is_small(self) -> bool {
        matches!(self, ArrowBudget::OneExchange | ArrowBudget::OneOrTwoExchanges)
    }
}

/// The messages of one picture, and what the key row beneath it needs to explain them.
#[derive(Debug, Default)]
pub(super) struct Traffic {
    /// The most important first.
    pub packets: Vec<Packet>,
    /// In manual mode, the trace record that sent each packet.
    pub sends: Vec<EventId>,
    /// The pairs of cards that are joined by a faint line.
    pub links: Vec<(usize, usize)>,
    /// In manual mode, the number of waiting messages that are not shown.
    pub omitted: usize,
    /// During playback, an example of each kind of message that the legend names.
    pub legend: Option<Vec<Packet>>,
    /// What the main arrows of a still picture show.
    pub sentence: Option<String>,
    /// Whether a fault has affected one of those arrows.
    pub shows_fault: bool,
}

impl Traffic {
    /// Chooses among the messages whose sender and receiver have a card. The monitor's last probe
    /// (health check) of the node `probed` stays in the picture, as it would otherwise be there
    /// only for a moment.
    pub(crate) fn read(
        frame: &Frame<'_>,
        card_of: CardOf<'_>,
        probed: Option<Address>,
        budget: ArrowBudget,
    ) -> Traffic {
        if let Some(traffic) = waiting::traffic(frame, card_of, budget) {
            return traffic;
        }
        if frame.is_still()
            && let Some(traffic) = cited::traffic(frame, card_of)
        {
            return traffic;
        }

        let mut probe = probed.map_or_default(|node| last_probe(frame, node));
        if budget.is_small() && probe.len() > 1 {
            // Keep only the response, which implies that the probe arrived.
            probe.remove(0);
        }
        if frame.is_still() {
            return still::traffic(frame, card_of, probe, budget);
        }

        // The simulated time that plays while the fastest message crosses the screen.
        let crossing = frame.options.min_visible_time;
        let clock = match frame.summary.playback {
            Some(playback) => playback.clock(frame.now(), crossing),
            None => RealClock::steady(crossing),
        };
        let motion = Motion::new(frame.session(), clock, frame.now());
        if frame.summary.follows_topics() {
            followed::traffic(frame, card_of, &motion, &probe)
        } else {
            moving::traffic(frame, card_of, &motion, probe)
        }
    }
}

/// Turns messages into packets, and removes the labels that would repeat an earlier one.
fn to_packets(frame: &Frame<'_>, card_of: CardOf<'_>, messages: &[Visible]) -> Vec<Packet> {
    let mut packets = Vec::new();
    let mut delayed_links = BTreeSet::new();
    let mut broadcasts = BTreeSet::new();
    for visible in messages {
        let Some(mut packet) = visible.packet(frame, card_of) else { continue };
        let Message { path, impairment } = visible.message;

        let mut is_repeat = false;
        // Late messages follow each other closely, so one label is enough for each link.
        if matches!(impairment, Impairment::Late | Impairment::Queued) {
            is_repeat = !delayed_links.insert((packet.from, packet.to));
        }
        // One label is also enough for a broadcast in motion.
        if !is_repeat && !visible.is_whole {
            is_repeat = !broadcasts.insert((path.from, path.sent_at, packet.labels.clone()));
        }
        if is_repeat {
            packet.labels.clear();
        }
        packets.push(packet);
    }
    packets
}

/// Lists the messages that are in flight or have ended since a time, and can be drawn between two
/// cards.
fn drawable(frame: &Frame<'_>, card_of: CardOf<'_>, since: Instant) -> Vec<MessagePath> {
    let mut paths = travelling(frame.session(), frame.scene(), since);
    paths.retain(|path| {
        let has_cards = card_of(path.from).is_some() && card_of(path.to).is_some();
        has_cards && !is_probe(path) && path.from != path.to
    });
    // If requests are the evidence for a violation, the clients' card lists only those. Hide the
    // clients' messages, because any such arrow would seem to belong to a listed request.
    if frame.summary.citations.last().is_some_and(Citation::has_requests) {
        paths.retain(is_between_nodes);
    }
    paths
}

/// Lists each client's latest request if it was lost, newest first.
fn lost_requests(paths: &[MessagePath]) -> Vec<&MessagePath> {
    let mut lost = Vec::new();
    let mut seen_clients = BTreeSet::new();
    for request in paths.iter().rev().filter(|path| !path.from.is_node()) {
        let is_latest = seen_clients.insert(request.from);
        if is_latest && is_lost(request) {
            lost.push(request);
        }
    }
    lost
}

/// Returns the monitor's last finished probe of a node and, if that arrived, the node's last
/// response.
fn last_probe(frame: &Frame<'_>, node: Address) -> Vec<Visible> {
    let mut paths = between(frame.session(), &(ago(frame.now(), LOOKBACK)..=frame.now()));
    paths.retain(|path| is_probe(path) && path.ended().is_some());
    let Some(probe) = paths.iter().rfind(|path| path.to == node) else { return Vec::new() };

    let mut arrows = vec![Message::of(frame, *probe).whole_arrow(frame.now())];
    if matches!(probe.end, End::Arrived { .. })
        && let Some(response) = paths.iter().rfind(|path| path.from == node)
    {
        arrows.push(Message::of(frame, *response).whole_arrow(frame.now()));
    }
    arrows
}

fn ago(now: Instant, span: Span) -> Instant {
    Instant(now.0.saturating_sub(span.0))
}

fn is_between_nodes(path: &MessagePath) -> bool {
    path.from.is_node() && path.to.is_node()
}

/// Returns whether a message is a monitor's health check, or the response to one.
fn is_probe(path: &MessagePath) -> bool {
    matches!(path.from, Address::Monitor(_)) || matches!(path.to, Address::Monitor(_))
}

const fn is_lost(path: &MessagePath) -> bool {
    matches!(path.end, End::Lost { .. })
}

/// Returns whether a message was delivered or dropped before a time.
fn ended_before(path: &MessagePath, time: Instant) -> bool {
    path.ended_at().is_some_and(|end| end < time)
}

/// Returns whether the user has stepped to the trace record that sent, delivered or dropped a
/// message.
fn is_selected(frame: &Frame<'_>, path: &MessagePath) -> bool {
    frame.options.event.is_some_and(|event| path.sent == event || path.ended() == Some(event))
}

/// Returns whether the link that a message takes is cut now.
fn is_link_cut(frame: &Frame<'_>, path: &MessagePath) -> bool {
    frame.scene().links.iter().any(|link| link.cut && link.from == path.from && link.to == path.to)
}
