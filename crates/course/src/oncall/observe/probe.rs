//! The tests that an operator can run by hand.
//!
//! A probe sends real messages through a fork of the run, so it meets the same faults as other
//! traffic but never changes the run.

use faultlab_lab::service_levels::percentile;
use faultlab_sim::client::PONG;
use faultlab_sim::kernel::probes;
use faultlab_sim::{Address, EventKind, Instant, Op, Outcome, Record, Span};
use itertools::Itertools;

use super::requests::{Requests, Verdict};
use super::run::Run;
use super::telemetry::Tally;
use crate::oncall::Node;

/// The time that a probe takes.
pub const PROBE_TIME: Span = Span::secs(2);
/// The number of messages that a probe sends over each link.
pub const MESSAGES: u32 = 20;
/// The interval between those messages. The last one still has a second for its response.
const INTERVAL: Span = Span::millis(50);
/// Serial numbers from here on are not used by clients or monitors.
const FIRST_SERIAL: u32 = 3_000_000_000;
/// Probes start on a client's machine, so they do not share the monitor's network path.
const OPERATOR: Address = Address::Client(1);
/// The number of keys that the store's clients use.
const KEYS: u32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probe {
    Ping(Node),
    /// Pings the node from every other node.
    Peers(Node),
    /// Sends read requests straight to the node.
    Requests(Node),
    /// Compares the committed logs of the store's replicas.
    Compare,
}

/// The result of a probe.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reading {
    Ping(Node, Pings),
    Peers(Node, Vec<PeerPings>),
    Requests(Node, Responses),
    Compare(Comparison),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pings {
    pub answered: Tally,
    pub median: Option<Span>,
}

/// The pings that one peer sent to the probed node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerPings {
    pub peer: Node,
    /// `None` if the operator cannot reach the peer.
    pub answered: Option<Tally>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Responses {
    pub ok: u32,
    pub slow: u32,
    /// Reads that differ from the latest write.
    pub wrong: u32,
    /// Responses that name another node as the leader, or none.
    pub redirected: u32,
    pub refused: u32,
    pub errors: u32,
    pub timed_out: u32,
    /// The median latency of the requests that were served.
    pub median: Option<Span>,
}

impl Responses {
    pub const fn failed(self) -> u32 {
        self.refused + self.errors + self.timed_out
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    pub differing: Vec<Difference>,
    pub unreachable: Vec<Node>,
}

/// A replica that disagrees with most others, and the number of log entries in which it does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    pub node: Node,
    pub entries: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum MessageType {
    Ping,
    Read,
}

#[derive(Clone, Copy)]
struct Link {
    from: Address,
    to: Node,
}

impl Link {
    const fn from_operator(to: Node) -> Link {
        Link { from: OPERATOR, to }
    }
}

#[derive(Clone, Copy)]
struct Reply {
    took: Span,
    /// The result of a read, or `None` for a ping.
    outcome: Option<Outcome>,
    /// How a client would classify the read. It is not used for a ping.
    verdict: Verdict,
}

impl Run {
    pub(crate) fn probe(&self, probe: Probe) -> Reading {
        match probe {
            Probe::Ping(node) => Reading::Ping(node, self.ping(node)),
            Probe::Peers(node) => Reading::Peers(node, self.ping_from_peers(node)),
            Probe::Requests(node) => Reading::Requests(node, self.send_requests(node)),
            Probe::Compare => Reading::Compare(self.compare()),
        }
    }

    pub(crate) fn ping(&self, node: Node) -> Pings {
        let replies = self.exchange(&[Link::from_operator(node)], MessageType::Ping).remove(0);
        let mut latencies: Vec<Span> = replies.iter().map(|reply| reply.took).collect();
        Pings { answered: tally(&replies), median: percentile(&mut latencies, 50) }
    }

    /// Pings `node` from each of its peers. The operator would have to log in to a peer to do that,
    /// so a peer's result counts only if the peer answers the operator's own pings.
    pub(crate) fn ping_from_peers(&self, node: Node) -> Vec<PeerPings> {
        let peers = self.recorder.system.nodes_except(&[node]);
        // Each peer has two links in a row: from the operator to the peer, and from the peer to
        // `node`.
        let mut links = Vec::new();
        for &peer in &peers {
            links.extend([Link::from_operator(peer), Link { from: peer.address(), to: node }]);
        }

        let replies = self.exchange(&links, MessageType::Ping);
        let mut results = Vec::new();
        for (peer, (from_peer, from_node)) in peers.into_iter().zip(replies.iter().tuples()) {
            let is_peer_reachable = !from_peer.is_empty();
            results.push(PeerPings { peer, answered: is_peer_reachable.then(|| tally(from_node)) });
        }
        results
    }

    pub(crate) fn send_requests(&self, node: Node) -> Responses {
        let replies = self.exchange(&[Link::from_operator(node)], MessageType::Read).remove(0);
        let mut responses =
            Responses { timed_out: tally(&replies).missed(), ..Responses::default() };
        let mut latencies = Vec::new();
        for reply in replies {
            let Some(outcome) = reply.outcome else { continue };
            match (outcome, reply.verdict) {
                (Outcome::Redirect(_), _) => responses.redirected += 1,
                (Outcome::CONNECTION_REFUSED, _) => responses.refused += 1,
                (_, Verdict::Failed) => responses.errors += 1,
                (_, Verdict::Ok) => {
                    responses.ok += 1;
                    latencies.push(reply.took);
                }
                (_, Verdict::Slow) => {
                    responses.slow += 1;
                    latencies.push(reply.took);
                }
                (_, Verdict::Wrong) => {
                    responses.wrong += 1;
                    latencies.push(reply.took);
                }
            }
        }
        responses.median = percentile(&mut latencies, 50);
        responses
    }

    /// Compares the committed logs of the replicas that answer a ping.
    pub(crate) fn compare(&self) -> Comparison {
        let links: Vec<Link> = self.recorder.system.nodes().map(Link::from_operator).collect();
        let reachable: Vec<Node> = links
            .iter()
            .zip(self.exchange(&links, MessageType::Ping))
            .filter(|(_, replies)| !replies.is_empty())
            .map(|(link, _)| link.to)
            .collect();
        self.recorder.compare(&reachable)
    }

    /// Sends [`MESSAGES`] rounds of one message over each link. Returns the replies on each link.
    fn exchange(&self, links: &[Link], message_type: MessageType) -> Vec<Vec<Reply>> {
        let mut fork = self.clone();
        let mut exchange = Exchange {
            // Derive the serial numbers from the time, with 1,000 for each millisecond. A later
            // probe then gets other numbers, and so other random losses.
            first_serial: FIRST_SERIAL + (self.now.0 / 1_000) as u32 * 1_000,
            sent_at: Vec::new(),
            replies: vec![Vec::new(); links.len()],
        };
        for round in 1..=MESSAGES {
            for link in links {
                exchange.send(&mut fork, *link, message_type);
            }
            // Advance to the next round or, after the last, to the end of the probe to collect late
            // replies.
            let is_last = round == MESSAGES;
            let elapsed = if is_last { PROBE_TIME } else { Span(INTERVAL.0 * u64::from(round)) };
            fork.advance_unmonitored(self.now + elapsed, &mut |record, requests| {
                exchange.observe(record, requests);
            });
        }
        exchange.replies
    }
}

/// The messages of a probe in progress. They have consecutive serial numbers, and use the links in
/// turn.
struct Exchange {
    first_serial: u32,
    /// The time at which each message was sent.
    sent_at: Vec<Instant>,
    /// The replies on each link.
    replies: Vec<Vec<Reply>>,
}

impl Exchange {
    fn send(&mut self, run: &mut Run, link: Link, message_type: MessageType) {
        let index = self.sent_at.len();
        let serial = self.first_serial + index as u32;
        let op = (message_type == MessageType::Read).then(|| read_op(index));
        self.sent_at.push(run.driver.world().now());
        let world = run.driver.world_mut();
        probes::send(world, link.from, link.to.address(), serial, op, &mut run.sink);
    }

    /// Stores the reply, if `record` is the delivery of one to this probe.
    fn observe(&mut self, record: &Record, requests: &Requests) {
        let EventKind::Delivered { detail: message, .. } = record.what else { return };
        let outcome = message.answers();
        let is_reply = outcome.is_some() || *message.kind == PONG;
        let serial = message.values[0];
        if !is_reply {
            return;
        }
        let Some(index) = self.message_index(serial) else { return };

        let began = self.sent_at[index];
        let verdict = requests.judge(read_op(index), outcome, began, record.at);
        let link = index % self.replies.len();
        self.replies[link].push(Reply { took: record.at.since(began), outcome, verdict });
    }

    /// Returns the index of this probe's message with a serial number, or `None` if the number
    /// belongs to other traffic.
    fn message_index(&self, serial: u64) -> Option<usize> {
        let offset = serial.checked_sub(self.first_serial.into())?;
        (offset < self.sent_at.len() as u64).then_some(offset as usize)
    }
}

/// Returns the read that a probe sends as its message number `index`.
fn read_op(index: usize) -> Op {
    Op::Read { key: u64::from(index as u32 % KEYS + 1) }
}

fn tally(replies: &[Reply]) -> Tally {
    Tally { passed: replies.len() as u32, total: MESSAGES }
}
