//! Finds the healthy instances that look much worse on the dashboard than their peers.
//!
//! Round-robin balancers in a chain can run in step, so that nearly all requests of one `web`
//! instance end at the same `db` instance. If that is faulty, the `web` instance seems to be too.
//! Also, a window has so few calls that one lost packet can decide an instance's p99.

use std::collections::BTreeSet;

use super::case::Case;
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::{Tally, Telemetry, WINDOW, before, tick_of};
use super::system::SLO;
use super::{Class, Node, System};
use crate::lab::Session;
use crate::sim::trace::CallLeg;
use crate::sim::{DropReason, EventKind, Instant, MessageClass, Record, Span};

/// The difference between two percentages from which one stands out.
const GAP_MIN: u32 = 15;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symptom {
    Errors,
    Latency,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bystander {
    /// The healthy instance, and its peer.
    pub nodes: [Node; 2],
    pub symptom: Symptom,
    pub faulty: Node,
    /// For each of the two, the percentage of its traffic that went on to the faulty instance.
    pub routed: [u32; 2],
}

#[derive(Debug, Default)]
pub(crate) struct Bystanders {
    /// The earliest is first.
    pub of_routing: Vec<Bystander>,
    /// The instances whose p99 the network's usual packet loss raised.
    pub of_packet_loss: BTreeSet<Node>,
}

/// Examines each dashboard from the learner's arrival up to `seen`.
pub(super) fn all(case: &Case, seen: &Telemetry, session: &Session) -> Bystanders {
    let (system, mut found) = (seen.system, Bystanders::default());
    if system != System::Services {
        return found;
    }
    let faults = case.story.faults.iter().filter(|it| it.kind.class() != Class::FalseAlarm);
    let faulty: Vec<Node> = faults.flat_map(|it| it.nodes.clone()).collect();
    for at in (case.arrival.now.0..=seen.now.0).step_by(PROBE_TIME.0 as usize).map(Instant) {
        for node in system.nodes_except(&faulty) {
            let nodes = [node, system.peers(node)[0]];
            let [own, peer] = nodes.map(|it| Reading::of(seen, it, at));
            let Some(symptom) = own.worse_than(peer) else { continue };
            let is_new = found.of_routing.iter().all(|it| it.nodes != nodes);
            let sources = faulty.iter().filter(|it| {
                system.depth(**it) > system.depth(node)
                    && Reading::of(seen, **it, at).explains(own, symptom)
            });
            let reason = sources.filter(|_| peer.calls > 0).find_map(|&faulty| {
                let routed = nodes.map(|it| routed(session, it, faulty, at));
                (routed[0] >= routed[1] + GAP_MIN).then_some(Bystander {
                    nodes,
                    symptom,
                    faulty,
                    routed,
                })
            });
            found.of_routing.extend(reason.filter(|_| is_new));
            if reason.is_none()
                && symptom == Symptom::Latency
                && has_lost_packet(session, node, own.slowest, at)
            {
                found.of_packet_loss.insert(node);
            }
        }
    }
    found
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
    window(session, before(now, took)).any(|record| {
        let EventKind::Withheld { from, detail, why: DropReason::Network } = record.what else {
            return false;
        };
        let callee = match detail.kind.nature {
            MessageClass::Request => record.who,
            MessageClass::Reply => Some(from),
            _ => None,
        };
        let own = Some(node.address());
        callee == own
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
