//! The tests that an operator can run by hand.
//!
//! A probe sends real messages through a fork of the run, so it meets the same faults as other
//! traffic but never changes the run.

use super::requests::Verdict;
use super::run::Run;
use super::telemetry::Tally;
use crate::lab::service_levels::percentile;

use crate::oncall::{Node, System};
use crate::sim::client::PONG;
use crate::sim::kernel::probes;
use crate::sim::{Address, EventKind, Instant, Op, Outcome, Span};

/// The time that a probe takes.
pub(crate) const PROBE_TIME: Span = Span::secs(2);
/// The number of messages that a probe sends over each link.
pub(crate) const MESSAGES: u32 = 20;
/// The interval between those messages. The last one still has a second for its response.
const INTERVAL: Span = Span::millis(50);
/// Serial numbers from here on are not used by clients or monitors.
const FIRST_SERIAL: u32 = 3_000_000_000;
/// Probes start on a client's machine, so they do not share the monitor's network path.
const OPERATOR: Address = Address::Client(1);
/// The number of keys that the store's clients use.
const KEYS: u32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Probe {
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
pub(crate) enum Reading {
    Ping(Node, Pings),
    Peers(Node, Links),
    Requests(Node, Responses),
    Compare(Comparison),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pings {
    pub answered: Tally,
    pub median: Option<Span>,
}

/// Each peer with the results of its pings, or with `None` if the operator cannot reach that peer.
pub(crate) type Links = Vec<(Node, Option<Tally>)>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Responses {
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
pub(crate) struct Comparison {
    /// The replicas that disagree with most others, each with the number of such entries.
    pub differing: Vec<(Node, u32)>,
    pub unreachable: Vec<Node>,
}

#[derive(Clone, Copy)]
struct Reply {
    took: Span,
    /// The response to a request, with the verdict on it. A ping has none.
    response: Option<(Outcome, Verdict)>,
}

impl Run {
    pub fn probe(&self, probe: Probe) -> Reading {
        match probe {
            Probe::Ping(node) => Reading::Ping(node, self.ping(node)),
            Probe::Peers(node) => Reading::Peers(node, self.ping_from_peers(node)),
            Probe::Requests(node) => Reading::Requests(node, self.request(node)),
            Probe::Compare => Reading::Compare(self.compare()),
        }
    }

    fn system(&self) -> System {
        self.recorder.system
    }

    pub fn ping(&self, node: Node) -> Pings {
        let replies = self.exchange(&[(OPERATOR, node)], false).remove(0);
        let mut times: Vec<Span> = replies.iter().map(|reply| reply.took).collect();
        Pings { answered: tally(&replies), median: percentile(&mut times, 50) }
    }

    pub fn ping_from_peers(&self, node: Node) -> Links {
        let peers = self.system().nodes_except(&[node]);
        let links = peers.iter().flat_map(|peer| [(OPERATOR, *peer), (peer.address(), node)]);
        let replies = self.exchange(&links.collect::<Vec<_>>(), false);
        let result = |pair: &[Vec<Reply>]| (!pair[0].is_empty()).then(|| tally(&pair[1]));
        peers.into_iter().zip(replies.chunks(2).map(result)).collect()
    }

    pub fn request(&self, node: Node) -> Responses {
        let replies = self.exchange(&[(OPERATOR, node)], true).remove(0);
        let mut all = Responses { timed_out: tally(&replies).missed(), ..Responses::default() };
        let mut times = Vec::new();
        for reply in replies {
            let Some((outcome, verdict)) = reply.response else { continue };
            *match (outcome, verdict) {
                (Outcome::Redirect(_), _) => &mut all.redirected,
                (Outcome::CONNECTION_REFUSED, _) => &mut all.refused,
                (_, Verdict::Failed) => &mut all.errors,
                (_, served) => {
                    times.push(reply.took);
                    match served {
                        Verdict::Slow => &mut all.slow,
                        Verdict::Wrong => &mut all.wrong,
                        _ => &mut all.ok,
                    }
                }
            } += 1;
        }
        Responses { median: percentile(&mut times, 50), ..all }
    }

    pub fn compare(&self) -> Comparison {
        let links: Vec<_> = self.system().nodes().map(|node| (OPERATOR, node)).collect();
        let nodes = self.system().nodes().zip(self.exchange(&links, false));
        let reachable = nodes.filter(|(_, replies)| !replies.is_empty()).map(|(node, _)| node);
        self.recorder.compare(&reachable.collect::<Vec<_>>())
    }

    /// Sends pings or requests over each link, and returns the replies on each.
    fn exchange(&self, links: &[(Address, Node)], is_request: bool) -> Vec<Vec<Reply>> {
        // Each probe gets its own serial numbers, and so its own random losses.
        let first = FIRST_SERIAL + (self.now.0 / 1_000) as u32 * 1_000;
        let op = |index: usize| Op::Read { key: u64::from(index as u32 % KEYS + 1) };
        let (mut fork, mut replies) = (self.clone(), vec![Vec::new(); links.len()]);
        let mut sent: Vec<Instant> = Vec::new();
        for round in 1..=MESSAGES {
            for (from, to) in links {
                let message = (first + sent.len() as u32, is_request.then(|| op(sent.len())));
                sent.push(fork.driver.world().now());
                let world = fork.driver.world_mut();
                probes::send(world, (*from, to.address()), message, &mut fork.sink);
            }
            let next = Span(INTERVAL.0 * u64::from(round));
            let until = self.now + if round == MESSAGES { PROBE_TIME } else { next };
            fork.advance_unmonitored(until, &mut |record, requests| {
                let EventKind::Delivered { detail, .. } = record.what else { return };
                let outcome = detail.answers();
                let index = detail.values[0].wrapping_sub(first.into());
                if index < sent.len() as u64 && (outcome.is_some() || *detail.kind == PONG) {
                    let (index, began) = (index as usize, sent[index as usize]);
                    let verdict = requests.judge(op(index), outcome, (began, record.at));
                    let response = outcome.map(|outcome| (outcome, verdict));
                    let reply = Reply { took: record.at.since(began), response };
                    replies[index % links.len()].push(reply);
                }
            });
        }
        replies
    }
}

fn tally(replies: &[Reply]) -> Tally {
    Tally { passed: replies.len() as u32, of: MESSAGES }
}
