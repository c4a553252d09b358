//! Finds *bystanders*: healthy instances that look much worse on the dashboard than their peers.
//!
//! The chain of services is `web`, `api` and `db`. Each has two instances, and an instance's *peer*
//! is the other one. The debrief says why a bystander looked faulty, and this module reads the
//! reason from the trace.
//!
//! Round-robin balancers in a chain can run in step, so that nearly all requests of one `web`
//! instance end at the same `db` instance. If that is faulty, the `web` instance seems to be too.
//! An instance also suffers from a surge, from the load of a failed peer, and from a partition.
//! Also, a window has so few calls that one lost packet can decide an instance's p99.

use std::collections::BTreeSet;
use std::iter;

use faultlab_lab::Session;
use faultlab_sim::trace::CallLeg;
use faultlab_sim::{
    Address, CallEvent, CallFailure, DropReason, EventKind, Instant, MessageClass, Record, Span,
};

use super::case::Case;
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::{Tally, Telemetry, WINDOW, before, per_second, tick_of};
use super::system::SLO;
use super::{Class, Node, System};

/// The smallest difference between two percentages that a learner would notice.
const GAP_MIN: u32 = 15;
/// The calls per second from which a queue builds up at a `db` instance, whose two workers need
/// 29 ms for each call.
pub const DB_CAPACITY: u32 = 65;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    Errors,
    Latency,
}

/// Why a healthy instance had its symptom.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// It sent a larger percentage of its traffic to a faulty or overloaded instance than its peer.
    Routed { to: Node, percent: u32, peer_percent: u32 },
    /// It got more calls per second than it can serve.
    Overloaded { rate: u32, peer_rate: u32 },
    /// A fault dropped its messages to or from this caller.
    Unreachable(Node),
    /// Its requests depended on this faulty or overloaded instance.
    Depends(Node),
    /// It needs the service of this instance, and that service had no instance in rotation.
    LacksService(Node),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bystander {
    pub node: Node,
    pub peer: Node,
    pub symptom: Symptom,
    pub reason: Reason,
}

#[derive(Debug, Default)]
pub struct Bystanders {
    /// The instances that suffered from a fault elsewhere, with the earliest first.
    pub of_faults: Vec<Bystander>,
    /// The instances whose p99 the network's usual packet loss raised.
    pub of_packet_loss: BTreeSet<Node>,
}

/// Examines each dashboard that the learner saw, from their arrival to the time of `telemetry`.
pub(super) fn find(case: &Case, telemetry: &Telemetry, session: &Session) -> Bystanders {
    let mut bystanders = Bystanders::default();
    if telemetry.system != System::Services {
        return bystanders;
    }

    let faulty: Vec<Node> = case
        .situation
        .faults
        .iter()
        .filter(|fault| fault.kind.class() != Class::FalseAlarm)
        .flat_map(|fault| fault.nodes.clone())
        .collect();
    // The dashboard changes after each probe or action, which takes `PROBE_TIME`.
    let times = (case.arrival.now.0..=telemetry.now.0).step_by(PROBE_TIME.0 as usize);
    for at in times.map(Instant) {
        let snapshot = Snapshot { telemetry, session, faulty: &faulty, at };
        for node in telemetry.system.nodes_except(&faulty) {
            snapshot.examine(node, &mut bystanders);
        }
    }
    bystanders
}

/// The dashboard at one time, and the trace that explains it.
struct Snapshot<'a> {
    telemetry: &'a Telemetry,
    session: &'a Session,
    faulty: &'a [Node],
    at: Instant,
}

impl Snapshot<'_> {
    /// Adds a healthy instance to `bystanders` if it looks worse than its peer for a known reason.
    fn examine(&self, node: Node, bystanders: &mut Bystanders) {
        if bystanders.of_faults.iter().any(|bystander| bystander.node == node) {
            return;
        }
        let peer = self.telemetry.system.peers(node)[0];
        let stats = self.stats(node);
        let Some(symptom) = stats.symptom_compared_to(self.stats(peer)) else { return };

        let has_packet_loss = symptom == Symptom::Latency && self.has_lost_packet(node);
        match self.reason(node, peer, symptom) {
            // Prefer a lost packet to a mere dependency on a faulty instance, but not to a more
            // specific reason.
            None | Some(Reason::Depends(_)) if has_packet_loss => {
                bystanders.of_packet_loss.insert(node);
            }
            Some(reason) => bystanders.of_faults.push(Bystander { node, peer, symptom, reason }),
            None => {}
        }
    }

    /// Finds why `node` has its symptom. It tries, in order: its own overload, uneven routing,
    /// dropped messages from a caller, a faulty dependency, and a service with no instance left.
    fn reason(&self, node: Node, peer: Node, symptom: Symptom) -> Option<Reason> {
        if self.is_overloaded(node) {
            let rate = self.call_rate(node);
            return Some(Reason::Overloaded { rate, peer_rate: self.call_rate(peer) });
        }

        let sources = self.sources_of_symptom(node, symptom);
        // Blame the routing only if the peer's share is a fair comparison. It is not if the peer
        // had no calls, or has a fault of its own.
        let is_peer_comparable = self.stats(peer).calls > 0 && !self.faulty.contains(&peer);
        if is_peer_comparable {
            for &source in &sources {
                let percent = percent_routed(self.session, node, source, self.at);
                let peer_percent = percent_routed(self.session, peer, source, self.at);
                if percent >= peer_percent + GAP_MIN {
                    return Some(Reason::Routed { to: source, percent, peer_percent });
                }
            }
        }

        if let Some(caller) = self.unreachable_caller(node) {
            return Some(Reason::Unreachable(caller));
        }

        let sent_at = self.sending_time(node);
        let worst_dependency = sources
            .into_iter()
            .filter(|source| percent_routed(self.session, node, *source, sent_at) > 0)
            .max_by_key(|source| self.stats(*source).error_percent);
        match worst_dependency {
            Some(source) => Some(Reason::Depends(source)),
            None => self.missing_service(node).map(Reason::LacksService),
        }
    }

    /// Lists the faulty or overloaded instances downstream of `node` that have its symptom too.
    fn sources_of_symptom(&self, node: Node, symptom: Symptom) -> Vec<Node> {
        let stats = self.stats(node);
        let downstream = self.telemetry.system.nodes().filter(|other| depth(*other) > depth(node));
        downstream
            .filter(|other| self.stats(*other).can_cause(symptom, stats))
            .filter(|other| self.faulty.contains(other) || self.is_overloaded(*other))
            .collect()
    }

    /// Finds a caller whose request to `node`, or the response to it, a fault dropped.
    fn unreachable_caller(&self, node: Node) -> Option<Node> {
        records_in_window(self.session, self.sending_time(node))
            .filter_map(DroppedMessage::of)
            .filter(|message| matches!(message.reason, DropReason::Fault(_)))
            .filter(|message| message.callee == Some(node.address()))
            .find_map(|message| Node::at(message.caller?))
    }

    /// Finds a service downstream of `node` whose callers had no instance to call.
    fn missing_service(&self, node: Node) -> Option<Node> {
        records_in_window(self.session, self.at).find_map(|record| match record.what {
            EventKind::Call(CallEvent::Failed {
                service, why: CallFailure::NoInstance, ..
            }) => Node::at(service).filter(|instance| depth(*instance) > depth(node)),
            _ => None,
        })
    }

    /// Returns whether ordinary packet loss can explain the slowest call to `node`.
    fn has_lost_packet(&self, node: Node) -> bool {
        let sent_at = self.sending_time(node);
        // Search a second window that ends one SLO later, because a response is lost only some time
        // after its call began.
        records_in_window(self.session, sent_at)
            .chain(records_in_window(self.session, sent_at + SLO))
            .any(|record| self.is_lost_packet_for(record, node))
    }

    /// Returns whether `record` is the network's loss of a message that a call to `node` needed.
    fn is_lost_packet_for(&self, record: &Record, node: Node) -> bool {
        let Some(message) = DroppedMessage::of(record) else { return false };
        if !matches!(message.reason, DropReason::Network) {
            return false;
        }
        let address = Some(node.address());
        if message.caller == address || message.callee == address {
            return true;
        }
        let callee = message.callee.and_then(Node::at);
        let is_downstream = callee.is_some_and(|callee| depth(callee) > depth(node));
        is_downstream && has_passed_through(self.session, record, node)
    }

    /// Returns the snapshot's time less the duration of the slowest call to `node`. A call counts
    /// when it ends or times out, so its messages may have been sent or lost that much earlier.
    fn sending_time(&self, node: Node) -> Instant {
        before(self.at, self.stats(node).slowest)
    }

    fn is_overloaded(&self, node: Node) -> bool {
        self.telemetry.system.has_data(node) && self.call_rate(node) >= DB_CAPACITY
    }

    fn call_rate(&self, node: Node) -> u32 {
        per_second(self.stats(node).calls)
    }

    fn stats(&self, node: Node) -> CallStats {
        let window = tick_of(before(self.at, WINDOW))..tick_of(self.at);
        let ticks = &self.telemetry.node(node).history[window];
        let failed: u32 = ticks.iter().map(|tick| tick.calls.missed()).sum();
        let calls: u32 = ticks.iter().map(|tick| tick.calls.total).sum();
        let slowest = ticks.iter().map(|tick| tick.slowest).max().unwrap_or_default();
        CallStats { calls, error_percent: failed * 100 / calls.max(1), slowest }
    }
}

/// The calls to an instance in the dashboard's window.
#[derive(Clone, Copy)]
struct CallStats {
    calls: u32,
    error_percent: u32,
    slowest: Span,
}

impl CallStats {
    /// Returns the way in which this instance looks clearly worse than its peer, if it does.
    fn symptom_compared_to(self, peer: CallStats) -> Option<Symptom> {
        if self.error_percent >= peer.error_percent + GAP_MIN {
            return Some(Symptom::Errors);
        }
        // The p99 of fewer than 100 calls is the slowest of them. It stands out if it exceeds both
        // the SLO and twice the peer's slowest call.
        let is_slow = self.calls < 100 && self.slowest > SLO.max(Span(2 * peer.slowest.0));
        is_slow.then_some(Symptom::Latency)
    }

    /// Returns whether this instance has the symptom itself, and so can pass it on to `caller`.
    const fn can_cause(self, symptom: Symptom, caller: CallStats) -> bool {
        match symptom {
            Symptom::Errors => self.error_percent >= GAP_MIN,
            // The slowest call here takes at least three quarters as long as the caller's.
            Symptom::Latency => self.slowest.0 * 4 >= caller.slowest.0 * 3,
        }
    }
}

/// A request or a response that was dropped, with the two parties of its call.
struct DroppedMessage {
    caller: Option<Address>,
    callee: Option<Address>,
    reason: DropReason,
}

impl DroppedMessage {
    fn of(record: &Record) -> Option<DroppedMessage> {
        let EventKind::Dropped { from, detail, why: reason } = record.what else { return None };
        let sender = Some(from);
        let receiver = record.who;
        match detail.kind.nature {
            MessageClass::Request => {
                Some(DroppedMessage { caller: sender, callee: receiver, reason })
            }
            MessageClass::Reply => {
                Some(DroppedMessage { caller: receiver, callee: sender, reason })
            }
            _ => None,
        }
    }
}

/// Returns the position of an instance's service in the chain, from 0 for `web`.
const fn depth(node: Node) -> usize {
    System::Services.depth(node)
}

/// Lists the records in the dashboard window that ends at `end`, newest first.
fn records_in_window(session: &Session, end: Instant) -> impl Iterator<Item = &Record> {
    session
        .newest_records()
        .skip_while(move |record| record.at > end)
        .take_while(move |record| record.at > before(end, WINDOW))
}

/// Returns the percentage of the traffic through `from` that reached `to` rather than its peer, in
/// the window that ends at `end`.
fn percent_routed(session: &Session, from: Node, to: Node, end: Instant) -> u32 {
    let mut calls = Tally::default();
    for record in records_in_window(session, end) {
        if let Some(CallLeg::Request(callee, _)) = record.what.call_leg()
            && let Some(callee) = Node::at(callee)
            && depth(callee) == depth(to)
            && has_passed_through(session, record, from)
        {
            calls.add(callee == to);
        }
    }
    calls.passed * 100 / calls.total.max(1)
}

/// Returns whether `node`, and not its peer, handled the request that led to `record`.
fn has_passed_through(session: &Session, record: &Record, node: Node) -> bool {
    // Follow the chain of causes backwards, to the first delivery to an instance of the same
    // service as `node`.
    let causes =
        iter::successors(Some(record), |effect| session.record(effect.because.first()?.id()));
    let handler = causes.filter_map(request_receiver).find(|other| depth(*other) == depth(node));
    handler == Some(node)
}

/// Returns the receiving instance if `record` is the delivery of a request.
fn request_receiver(record: &Record) -> Option<Node> {
    match record.what {
        EventKind::Delivered { detail, .. } if detail.kind.nature == MessageClass::Request => {
            Node::at(record.who?)
        }
        _ => None,
    }
}
