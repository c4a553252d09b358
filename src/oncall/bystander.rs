//! Finds the healthy instances that look much worse on the dashboard than their peers.
//!
//! Round-robin balancers in a chain can run in step, so that nearly all requests of one `web`
//! instance end at the same `db` instance. If that is faulty, the `web` instance seems to be too.
//! An instance also suffers from a surge, from the load of a failed peer, and from a partition.
//! Also, a window has so few calls that one lost packet can decide an instance's p99.

use std::collections::BTreeSet;

use super::case::Case;
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::{Tally, Telemetry, WINDOW, before, per_second, tick_of};
use super::system::SLO;
use super::{Class, Node, System};
use crate::lab::Session;
use crate::sim::trace::CallLeg;
use crate::sim::{
    CallEvent, CallFailure, DropReason, EventKind, Instant, MessageClass, Record, Span,
};

/// The difference between two percentages from which one stands out.
const GAP_MIN: u32 = 15;
/// The calls per second from which a queue builds up at a `db` instance, whose two workers need 29 ms each.
pub(crate) const DB_CAPACITY: u32 = 65;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symptom {
    Errors,
    Latency,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// For it and its peer, the percentage of the traffic that went on to this troubled instance.
    Routed(Node, [u32; 2]),
    /// It got more calls than it can serve. These are its own and its peer's, per second.
    Overloaded([u32; 2]),
    /// A fault dropped its messages to or from this caller.
    Unreachable(Node),
    /// Its own requests depended on this troubled instance.
    Depends(Node),
    /// A service that it needs, of which this is an instance, had none in rotation.
    LacksService(Node),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bystander {
    /// The healthy instance, and its peer.
    pub nodes: [Node; 2],
    pub symptom: Symptom,
    pub reason: Reason,
}

#[derive(Debug, Default)]
pub(crate) struct Bystanders {
    /// The earliest is first.
    pub of_faults: Vec<Bystander>,
    /// The instances whose p99 the network's usual packet loss raised.
    pub of_packet_loss: BTreeSet<Node>,
}

/// Examines each dashboard from the learner's arrival up to `seen`.
pub(super) fn all(case: &Case, seen: &Telemetry, session: &Session) -> Bystanders {
    let (system, mut found) = (seen.system, Bystanders::default());
    if system != System::Services {
        return found;
    }
    let faults = case.situation.faults.iter().filter(|it| it.kind.class() != Class::FalseAlarm);
    let faulty: Vec<Node> = faults.flat_map(|it| it.nodes.clone()).collect();
    for at in (case.arrival.now.0..=seen.now.0).step_by(PROBE_TIME.0 as usize).map(Instant) {
        let dashboard = Dashboard { seen, session, faulty: &faulty, at };
        for node in system.nodes_except(&faulty) {
            let nodes = [node, system.peers(node)[0]];
            let [own, peer] = nodes.map(|it| dashboard.row(it));
            let is_new = found.of_faults.iter().all(|it| it.nodes != nodes);
            let Some(symptom) = own.worse_than(peer).filter(|_| is_new) else { continue };
            let has_loss =
                symptom == Symptom::Latency && has_lost_packet(session, node, own.slowest, at);
            match dashboard.reason(nodes, symptom) {
                None | Some(Reason::Depends(_)) if has_loss => {
                    found.of_packet_loss.insert(node);
                }
                Some(reason) => found.of_faults.push(Bystander { nodes, symptom, reason }),
                None => {}
            }
        }
    }
    found
}

struct Dashboard<'a> {
    seen: &'a Telemetry,
    session: &'a Session,
    faulty: &'a [Node],
    at: Instant,
}

impl Dashboard<'_> {
    fn row(&self, node: Node) -> Reading {
        Reading::of(self.seen, node, self.at)
    }

    fn is_overloaded(&self, node: Node) -> bool {
        self.seen.system.has_data(node) && per_second(self.row(node).calls) >= DB_CAPACITY
    }

    /// Finds a caller whose call to `node` a fault dropped, in either direction.
    fn lost_caller(&self, node: Node) -> Option<Node> {
        // A call is counted when it times out, which is long after the loss.
        window(self.session, before(self.at, self.row(node).slowest)).find_map(|record| {
            let EventKind::Withheld { from, detail, why: DropReason::Fault(_) } = record.what
            else {
                return None;
            };
            let [caller, callee] = match detail.kind.nature {
                MessageClass::Request => [from, record.who?],
                MessageClass::Reply => [record.who?, from],
                _ => return None,
            };
            Node::at(caller).filter(|_| callee == node.address())
        })
    }

    /// Finds a service beyond `node` whose callers had no instance to call.
    fn missing_service(&self, node: Node) -> Option<Node> {
        let system = self.seen.system;
        window(self.session, self.at).find_map(|record| match record.what {
            EventKind::Call(CallEvent::Failed {
                service, why: CallFailure::NoInstance, ..
            }) => Node::at(service).filter(|it| system.depth(*it) > system.depth(node)),
            _ => None,
        })
    }

    fn reason(&self, nodes @ [node, peer]: [Node; 2], symptom: Symptom) -> Option<Reason> {
        let (system, own) = (self.seen.system, self.row(node));
        if self.is_overloaded(node) {
            return Some(Reason::Overloaded(nodes.map(|it| per_second(self.row(it).calls))));
        }
        let sources = system.nodes().filter(|it| {
            system.depth(*it) > system.depth(node)
                && self.row(*it).explains(own, symptom)
                && (self.faulty.contains(it) || self.is_overloaded(*it))
        });
        let shares = |source| (source, nodes.map(|it| routed(self.session, it, source, self.at)));
        let sources: Vec<_> = sources.map(shares).collect();
        let uneven = sources.iter().find(|(_, [own, other])| *own >= other + GAP_MIN);
        // A peer without calls, or with a fault of its own, is no measure of the balancer.
        if let Some(&(source, shares)) =
            uneven.filter(|_| self.row(peer).calls > 0 && !self.faulty.contains(&peer))
        {
            return Some(Reason::Routed(source, shares));
        }
        // A call that ended in the window may have been sent before it.
        let was_called = |it| routed(self.session, node, it, before(self.at, own.slowest)) > 0;
        let source =
            sources.iter().filter(|it| was_called(it.0)).max_by_key(|it| self.row(it.0).errors);
        self.lost_caller(node)
            .map(Reason::Unreachable)
            .or(source.map(|it| Reason::Depends(it.0)))
            .or_else(|| self.missing_service(node).map(Reason::LacksService))
    }
}

/// An instance's row on the dashboard.
#[derive(Clone, Copy)]
struct Reading {
    calls: u32,
    /// A percentage.
    errors: u32,
    slowest: Span,
}

impl Reading {
    fn of(seen: &Telemetry, node: Node, now: Instant) -> Reading {
        let ticks = seen.node(node).history[tick_of(before(now, WINDOW))..tick_of(now)].iter();
        let missed: u32 = ticks.clone().map(|it| it.calls.missed()).sum();
        let calls: u32 = ticks.clone().map(|it| it.calls.of).sum();
        let slowest = ticks.map(|it| it.slowest).max().unwrap_or_default();
        Reading { calls, errors: missed * 100 / calls.max(1), slowest }
    }

    fn worse_than(self, peer: Reading) -> Option<Symptom> {
        // The p99 of fewer than 100 calls is the slowest of them.
        let is_slow = self.calls < 100 && self.slowest > SLO.max(Span(2 * peer.slowest.0));
        (self.errors >= peer.errors + GAP_MIN)
            .then_some(Symptom::Errors)
            .or(is_slow.then_some(Symptom::Latency))
    }

    /// Returns whether this instance has the symptom itself, and so can pass it on to `caller`.
    const fn explains(self, caller: Reading, symptom: Symptom) -> bool {
        match symptom {
            Symptom::Errors => self.errors >= GAP_MIN,
            Symptom::Latency => self.slowest.0 * 4 >= caller.slowest.0 * 3,
        }
    }
}

/// Lists the records in the dashboard's window.
fn window(session: &Session, now: Instant) -> impl Iterator<Item = &Record> {
    let records = session.newest_records().skip_while(move |it| it.at > now);
    records.take_while(move |it| it.at > before(now, WINDOW))
}

/// Returns whether the network lost a message that a call to `node` needed, and the call would have
/// ended in the window if it `took` that long.
fn has_lost_packet(session: &Session, node: Node, took: Span, now: Instant) -> bool {
    let depth = |address| Node::at(address).map(|it| System::Services.depth(it));
    // A response is lost up to a usual latency after its call began.
    let sent = before(now, took);
    window(session, sent).chain(window(session, sent + SLO)).any(|record| {
        let EventKind::Withheld { from, detail, why: DropReason::Network } = record.what else {
            return false;
        };
        let [caller, callee] = match detail.kind.nature {
            MessageClass::Request => [Some(from), record.who],
            MessageClass::Reply => [record.who, Some(from)],
            _ => return false,
        };
        let own = Some(node.address());
        [caller, callee].contains(&own)
            || callee.and_then(depth) > own.and_then(depth) && passed(session, record, node)
    })
}

/// Returns which percentage of the calls to the service of `to` went to that instance, among those
/// that were made for requests to `from` in the dashboard's window.
fn routed(session: &Session, from: Node, to: Node, now: Instant) -> u32 {
    let depth = |node| System::Services.depth(node);
    let calls = window(session, now).filter_map(|record| {
        let CallLeg::Request(callee, _) = record.what.call_leg()? else { return None };
        let callee = Node::at(callee).filter(|it| depth(*it) == depth(to))?;
        passed(session, record, from).then_some(callee == to)
    });
    let tally = Tally::count(calls);
    tally.passed * 100 / tally.of.max(1)
}

/// Returns whether `node` handled the request that led to `record`, and not its peer.
fn passed(session: &Session, record: &Record, node: Node) -> bool {
    let causes = std::iter::successors(Some(record), |it| session.record(it.because.first()?.id()));
    let mut path = causes.filter_map(|it| match it.what {
        EventKind::Delivered { detail, .. } if detail.kind.nature == MessageClass::Request => {
            Node::at(it.who?)
        }
        _ => None,
    });
    path.find(|it| System::Services.depth(*it) == System::Services.depth(node)) == Some(node)
}
