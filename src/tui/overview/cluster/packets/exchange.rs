//! Chooses the messages between nodes that a paused picture shows.
//!
//! The arrows of several senders cross each other, and those of several moments contradict each
//! other. So they are chosen as whole *exchanges*, whose arrows all begin or all end at one node,
//! the *hub*. A leader's heartbeats are one exchange, and the acks to it are another.
//!
//! `recent` lists the candidates, and `choose` groups them into exchanges, ranks those, and keeps
//! as many as the `ArrowBudget` allows.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::trace_queries::pair_sends_and_deliveries::MessagePath;
use faultlab_sim::{Address, Instant, Span};

use super::look::Message;
use super::{ArrowBudget, Frame, LOOKBACK, ago, is_between_nodes, is_selected};

/// For how long a lost, late or forged message stays in a still picture: two heartbeats.
const IMPAIRED_LIFETIME: Span = Span::millis(110);

/// The messages of one kind that one node has sent at once, or has been sent by several others.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    pub hub: Address,
    pub is_outgoing: bool,
    /// One for each of the other nodes, in the order of their addresses.
    pub messages: Vec<Message>,
}

/// How much an exchange is worth showing. Greater is better, and earlier fields count first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "each is one criterion of a sort key")]
struct Rank {
    has_selected_event: bool,
    has_forged: bool,
    has_impaired: bool,
    size: usize,
    is_outgoing: bool,
    is_all_impaired: bool,
    is_hub_selected: bool,
    is_hub_leader: bool,
    /// Set only for a failure detector. Its members all send all the time, so prefer the hub with
    /// the lowest address. Otherwise the newest message would decide, and the picture would keep
    /// changing.
    detector_hub: Option<Reverse<Address>>,
    last_sent_at: Option<Instant>,
}

impl Exchange {
    /// Returns whether a fault has forged, dropped or delayed any of its messages.
    pub(crate) fn has_impaired(&self) -> bool {
        self.messages.iter().any(Message::is_impaired)
    }

    pub(crate) fn has_forged(&self) -> bool {
        self.messages.iter().any(Message::is_forged)
    }

    fn is_all_impaired(&self) -> bool {
        self.messages.iter().all(Message::is_impaired)
    }

    /// Returns whether all its messages are dropped near the hub. Such short arrows leave room for
    /// more.
    fn is_blocked(&self, frame: &Frame<'_>) -> bool {
        self.is_outgoing && self.messages.iter().all(|message| message.is_dropped_early(frame))
    }

    /// Lists the sender and receiver of each message.
    fn links(&self) -> impl Iterator<Item = (Address, Address)> {
        self.messages.iter().map(|message| (message.path.from, message.path.to))
    }

    fn rank(&self, frame: &Frame<'_>) -> Rank {
        let hub = frame.scene().nodes.get(self.hub.index());
        let is_failure_detector = frame.summary.assessment.cluster.is_failure_detector;
        Rank {
            has_selected_event: self
                .messages
                .iter()
                .any(|message| is_selected(frame, &message.path)),
            has_forged: self.has_forged(),
            has_impaired: self.has_impaired(),
            size: self.messages.len(),
            is_outgoing: self.is_outgoing,
            is_all_impaired: self.is_all_impaired(),
            is_hub_selected: frame.target == Some(self.hub),
            is_hub_leader: hub.is_some_and(|node| node.status.role.is_leading()),
            detector_hub: is_failure_detector.then_some(Reverse(self.hub)),
            last_sent_at: self.messages.iter().map(|message| message.path.sent_at).max(),
        }
    }
}

/// Lists the messages between nodes that are in flight, were part of the last exchange, or have
/// recently been affected by a fault. They are in the order in which they were sent.
pub(super) fn recent(frame: &Frame<'_>, paths: &[MessagePath]) -> Vec<Message> {
    let between_nodes = paths.iter().filter(|path| is_between_nodes(path));
    let end_of = |path: &MessagePath| path.ended_at().unwrap_or(frame.now());

    // The last exchange is what ended shortly before the newest message did: within the network's
    // longest latency, or within `min_visible_time`, the least time for which a message is visible.
    let last_end = between_nodes.clone().map(end_of).max().unwrap_or(frame.now());
    let longest_latency = frame.session().scenario().network.longest_latency();
    let last_exchange_start = ago(last_end, frame.options.min_visible_time.max(longest_latency));
    let impaired_since = impaired_since(frame);
    let is_recent = |path: &&MessagePath| {
        end_of(path) >= last_exchange_start
            || (end_of(path) >= impaired_since && Message::of(frame, **path).is_impaired())
    };

    // A broadcast is shown whole for as long as any of it is recent. Part of it would suggest that
    // the rest was not sent.
    let broadcast_of = |path: &MessagePath| (path.from, path.detail.kind.name, path.sent_at);
    let broadcasts: BTreeSet<_> =
        between_nodes.clone().filter(is_recent).map(broadcast_of).collect();
    between_nodes
        .filter(|path| broadcasts.contains(&broadcast_of(path)))
        .map(|path| Message::of(frame, *path))
        // A message that arrived before a fault would suggest that the fault has no effect.
        .filter(|message| message.is_impaired() || !predates_newest_fault(frame, &message.path))
        .collect()
}

/// Returns the time from which messages that a fault has affected are still shown. That is never
/// before the last repair.
fn impaired_since(frame: &Frame<'_>) -> Instant {
    let assessment = &frame.summary.assessment;
    let lifetime =
        if assessment.cluster.is_failure_detector { LOOKBACK } else { IMPAIRED_LIFETIME };
    let last_healed = assessment.faults.iter().filter_map(|fault| fault.healed).max();
    ago(frame.now(), lifetime).max(last_healed.unwrap_or_default())
}

fn predates_newest_fault(frame: &Frame<'_>, path: &MessagePath) -> bool {
    let Some((fault, _)) = frame.run().faults.last() else { return false };
    path.ended_at().is_some_and(|end| end <= fault.at)
}

/// Chooses the best exchange, and as many others as there is room for. No two share a link.
pub(super) fn choose(
    frame: &Frame<'_>,
    messages: &[Message],
    budget: ArrowBudget,
) -> Vec<Exchange> {
    let mut chosen: Vec<Exchange> = Vec::new();
    let mut used_links = BTreeSet::new();
    for mut exchange in ranked_exchanges(frame, messages) {
        let is_wanted = match chosen.first() {
            // The best exchange is always shown.
            None => true,
            Some(best) => match budget {
                ArrowBudget::OneExchange => false,
                ArrowBudget::Arrows(most) => used_links.len() + exchange.messages.len() <= most,
                // The other budgets have room for at most two exchanges.
                _ => chosen.len() == 1 && fit_as_second(&mut exchange, best, budget, frame),
            },
        };
        if is_wanted && exchange.links().all(|link| !used_links.contains(&link)) {
            used_links.extend(exchange.links());
            chosen.push(exchange);
        }
    }
    chosen
}

/// Returns whether `second` goes well with the `best` exchange. May first remove messages from it.
fn fit_as_second(
    second: &mut Exchange,
    best: &Exchange,
    budget: ArrowBudget,
    frame: &Frame<'_>,
) -> bool {
    if best.is_blocked(frame) {
        // Two messages that stop on opposite sides of a partition's wall would look like one
        // message that passes it.
        second.messages.retain(|message| !message.is_dropped_early(frame));
        // If n1's heartbeats get nowhere, for example, show what the other nodes are doing.
        return second.hub != best.hub && !second.is_all_impaired();
    }
    // Add the same hub's other exchange, such as the acks to its heartbeats.
    budget == ArrowBudget::OneHub && second.hub == best.hub
}

/// What the messages of one exchange have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ExchangeKey {
    hub: Address,
    is_outgoing: bool,
    kind: &'static str,
    /// When the messages were sent, or `ANY_TIME`.
    sent_at: Instant,
}

/// The `sent_at` of an exchange whose messages may have been sent at different times.
const ANY_TIME: Instant = Instant::ZERO;

/// Groups messages into exchanges, best first. A message can be in two: its sender's and its
/// receiver's.
fn ranked_exchanges(frame: &Frame<'_>, messages: &[Message]) -> Vec<Exchange> {
    let forged = messages.iter().filter(|message| message.is_forged());
    let byzantine: BTreeSet<Address> = forged.map(|message| message.path.from).collect();

    // The messages of each exchange, by the node at their other end.
    let mut groups: BTreeMap<ExchangeKey, BTreeMap<Address, Message>> = BTreeMap::new();
    for message in messages {
        let MessagePath { from, to, detail, sent_at, .. } = message.path;
        let kind = detail.kind.name;

        // A Byzantine node sends each of its conflicting values at a different moment. Ignore the
        // time, so that those messages form one exchange.
        let sent_at = if byzantine.contains(&from) { ANY_TIME } else { sent_at };
        let sender_key = ExchangeKey { hub: from, is_outgoing: true, kind, sent_at };
        groups.entry(sender_key).or_default().insert(to, *message);

        // Of one sender's messages the newest is shown, unless an older one has a more important
        // impairment.
        let receiver_key = ExchangeKey { hub: to, is_outgoing: false, kind, sent_at: ANY_TIME };
        let incoming = groups.entry(receiver_key).or_default();
        let keeps_older =
            incoming.get(&from).is_some_and(|older| older.impairment.outranks(message.impairment));
        if !keeps_older {
            incoming.insert(from, *message);
        }
    }

    let mut exchanges: Vec<Exchange> = groups
        .into_iter()
        .map(|(key, messages)| Exchange {
            hub: key.hub,
            is_outgoing: key.is_outgoing,
            messages: messages.into_values().collect(),
        })
        .collect();
    exchanges.sort_by_cached_key(|exchange| Reverse(exchange.rank(frame)));
    exchanges
}
