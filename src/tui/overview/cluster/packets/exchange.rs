//! The exchanges between nodes that a still picture can show.
//!
//! The arrows of several senders cross each other, and those of several moments contradict each
//! other. So they are chosen as whole exchanges, whose arrows all begin or all end at one node.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::super::Frame;
use super::look::{Look, Trouble};
use super::{LOOKBACK, Room, ago, is_between_nodes};
use crate::lab::trace_queries::pair_sends_and_deliveries::MessagePath;
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant, Span};

/// For how long a message that a fault has hit stays in a still picture: two heartbeats.
const LATELY: Span = Span::millis(110);

/// The messages of one kind that one node has sent at once, or has been sent by several others.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    pub hub: Address,
    pub is_outgoing: bool,
    /// One for each of the other nodes, in their order.
    pub messages: Vec<Look>,
}

impl Exchange {
    pub fn is_hit(&self) -> bool {
        self.messages.iter().any(|it| it.trouble != Trouble::None)
    }

    fn is_all_hit(&self) -> bool {
        self.messages.iter().all(|it| it.trouble != Trouble::None)
    }

    /// Returns whether its arrows are only stubs, which leave the stage to others.
    fn is_stopped(&self, frame: &Frame<'_>) -> bool {
        self.is_outgoing && self.messages.iter().all(|it| it.dies_early(frame))
    }

    /// Returns the order of exchanges: first that of the event that the user has stepped to, then
    /// those that show a fault, then the largest, then the selected node's or the leader's.
    fn rank(&self, frame: &Frame<'_>) -> impl Ord + use<> {
        let paths = || self.messages.iter().map(|it| it.path);
        let event = frame.options.event;
        let is_selected =
            paths().any(|it| event.is_some_and(|_| [Some(it.sent), it.ended()].contains(&event)));
        let is_forged = self.messages.iter().any(|it| it.trouble == Trouble::Forged);
        let hub = frame.summary.moment.scene.nodes.get(self.hub.index());
        let leads = hub.is_some_and(|node| node.glance.role.leads());
        // Among equals that send all the time, the picture stays with one.
        let is_steady = frame.summary.assessment.cluster.only_detects;
        let order = (is_steady.then_some(Reverse(self.hub)), paths().map(|it| it.sent_at).max());
        let shape = (self.messages.len(), self.is_outgoing, self.is_all_hit());
        Reverse((
            is_selected,
            is_forged,
            self.is_hit(),
            shape,
            frame.target == Some(self.hub),
            leads,
            order,
        ))
    }
}

/// Lists the messages between nodes that are in flight, or were part of the last exchange, or have
/// been hit by a fault lately. They are in the order in which they were sent.
pub(super) fn recent(frame: &Frame<'_>, paths: &[MessagePath]) -> Vec<Look> {
    let (summary, run, now) = (frame.summary, frame.summary.moment, frame.summary.moment.scene.now);
    let paths = || paths.iter().filter(|it| is_between_nodes(it));
    let end = |path: &MessagePath| path.ended_at().unwrap_or(now);
    let window = frame.options.glow.max(run.session.scenario().network.longest_latency());
    let last_exchange = ago(paths().map(end).max().unwrap_or(now), window);
    let healed = summary.assessment.faults.iter().filter_map(|fault| fault.healed).max();
    let lately = ago(now, if summary.assessment.cluster.only_detects { LOOKBACK } else { LATELY });
    let lately = lately.max(healed.unwrap_or_default()).min(last_exchange);
    let injected = run.faults.last().map(|(fault, _)| fault.at);
    // What a node has sent to several others counts for as long as any of it does. Part of it would
    // suggest that the rest was not sent.
    let broadcast = |path: &MessagePath| (path.from, path.detail.kind.name, path.sent_at);
    let counts = |path: &&MessagePath| {
        end(path) >= last_exchange
            || end(path) >= lately && Look::of(frame, **path).trouble != Trouble::None
    };
    let kept: BTreeSet<_> = paths().filter(counts).map(broadcast).collect();
    let looks = paths().filter(|it| kept.contains(&broadcast(it))).map(|it| Look::of(frame, *it));
    // What arrived before a fault would seem to defy it.
    let is_outdated = |it: &Look| it.path.ended_at().is_some_and(|at| Some(at) <= injected);
    looks.filter(|it| it.trouble != Trouble::None || !is_outdated(it)).collect()
}

/// Groups messages into exchanges, best first. A message can be in two: its sender's and its
/// receiver's.
fn all(frame: &Frame<'_>, messages: &[Look]) -> Vec<Exchange> {
    let mut groups: BTreeMap<_, BTreeMap<Address, Look>> = BTreeMap::new();
    let forged = messages.iter().filter(|it| it.trouble == Trouble::Forged);
    let liars: BTreeSet<Address> = forged.map(|it| it.path.from).collect();
    for look in messages {
        let MessagePath { from, to, detail, sent_at, .. } = look.path;
        let kind = detail.kind.name;
        // A node sends each of its conflicting values at a different moment.
        let sent_at = if liars.contains(&from) { Instant::ZERO } else { sent_at };
        groups.entry((from, true, kind, sent_at)).or_default().insert(to, *look);
        let incoming = groups.entry((to, false, kind, Instant::ZERO)).or_default();
        // Of one sender's messages the newest is shown, unless only an older one shows the fault.
        if incoming.get(&from).is_none_or(|old| look.trouble <= old.trouble) {
            incoming.insert(from, *look);
        }
    }
    let exchange = |((hub, is_outgoing, ..), messages): ((_, _, _, _), BTreeMap<_, _>)| Exchange {
        hub,
        is_outgoing,
        messages: messages.into_values().collect(),
    };
    let mut all: Vec<Exchange> = groups.into_iter().map(exchange).collect();
    all.order_by_cached_key(|it| it.rank(frame));
    all
}

/// Chooses the best exchange, and as many others as there is room for.
pub(super) fn choose(frame: &Frame<'_>, messages: &[Look], room: Room) -> Vec<Exchange> {
    let (mut chosen, mut links) = (Vec::<Exchange>::new(), BTreeSet::new());
    for mut exchange in all(frame, messages) {
        // Messages that die on both sides of a wall would look like one that passes it.
        if chosen.first().is_some_and(|first| first.is_stopped(frame))
            && !matches!(room, Room::Arrows(_))
        {
            exchange.messages.retain(|it| !it.dies_early(frame));
        }
        let own = || exchange.messages.iter().map(|it| (it.path.from, it.path.to));
        let is_wanted = match (room, &chosen[..]) {
            (_, []) => true,
            (Room::OneExchange, _) => false,
            (Room::Arrows(most), _) => links.len() + exchange.messages.len() <= most,
            // Beside messages that get nowhere, show what the other nodes are doing.
            (_, [first]) if first.is_stopped(frame) => {
                exchange.hub != first.hub && !exchange.is_all_hit()
            }
            (Room::OneHub, [first]) => exchange.hub == first.hub,
            _ => false,
        };
        if is_wanted && own().all(|link| !links.contains(&link)) {
            links.extend(own());
            chosen.push(exchange);
        }
    }
    chosen
}
