//! Clients that read and write registers. Every write in a run has a unique value.
//!
//! The load is open-loop: a client starts requests at its own rate, regardless of how earlier ones
//! ended. Runs with and without a fault therefore issue the same requests, whereas a closed-loop
//! client would stall with the cluster. To preserve this, a request that is skipped because too
//! many are open still uses up its random values and its serial number.

use std::ops::RangeInclusive;

use super::breaker::{Breaker, Ending, Permit};
use super::endpoint_selection::{EJECTION, Rotation};
use super::retry::{NoMore, Retry};
use crate::mechanisms::rules::MATCHING_REPLIES;
use crate::sim::client::DELETED;
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, Asks, CallId, Calls, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer,
    Instant, Op, Outcome, Span,
};
use crate::sim::{CallEvent, Decision, DecisionKind};

mod circuits;
mod health_reports;
mod spec;
#[cfg(test)]
mod tests;

pub use spec::{RegisterSpec, With};

/// Maximum number of open requests per client. At the limit the client skips new requests, like an
/// exhausted connection pool.
pub const OPEN_CALLS_MAX: usize = CallId::OPEN_MAX;
/// Maximum number of redirects that one attempt follows, to break redirect loops.
pub const HOPS_MAX: u8 = 3;

/// First serial number of the extra requests that a traffic surge or burst adds. Scheduled requests
/// use the numbers below it.
pub const EXTRA_SERIALS: u32 = CallId::SERIES;

/// Size of the block of values that only one client may write, which keeps all written values
/// unique. A client that uses up its block moves on to another.
const VALUE_BLOCK_SIZE: u64 = 1_000_000;
/// Upper bound on client numbers. It keeps written values unique: client `c` takes its values from
/// block `c`, then from block `c + CLIENTS_MAX`, and so on.
const CLIENTS_MAX: u64 = 1_000;

/// Returns the value that a request writes. It is unique within the run and readable: `c2`'s 17th
/// request writes 2,000,017.
pub const fn value(client: u16, serial: u32) -> u64 {
    let (round, place) = (serial as u64 / VALUE_BLOCK_SIZE, serial as u64 % VALUE_BLOCK_SIZE);
    (client as u64 + round * CLIENTS_MAX) * VALUE_BLOCK_SIZE + place
}

/// A request that has neither completed nor been abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct OpenRequest {
    op: Op,
    /// Number of the latest transmission, from 1. Every retry and redirect increments it.
    transmission: u16,
    /// Number of attempts started. Following a redirect does not count.
    attempts_started: u16,
    /// How many redirects this attempt has followed.
    redirects: u8,
    /// Node to which the request was last sent.
    target: Address,
    /// Time of the latest transmission.
    sent_at: Instant,
    /// Whether a response to the latest transmission is still expected.
    awaits_response: bool,
    /// The breaker's permit for the latest transmission, until it has been returned.
    permit: Option<Permit>,
}

/// A client that reads and writes registers (single-value keys) at a steady rate.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RegisterClient {
    me: Address,
    node_count: u16,
    key_count: u64,
    reads_percent: u8,
    deletes_percent: u8,
    timeout: Span,
    deadline: Span,
    retry: Retry,
    breaker: Breaker,
    /// Whether each attempt has its own timeout, in addition to the request's deadline.
    has_attempt_timeout: bool,
    /// Mean time between requests, or `None` if the rate is zero.
    mean_interval: Option<Span>,
    /// Mean time between the extra requests of a traffic surge, or `None` if no surge is active.
    surge_interval: Option<Span>,
    /// Number of extra requests that injected traffic surges and bursts have added so far.
    extra_requests: u32,
    /// Earliest time of the first request.
    start: Span,
    /// Serial number of the last request, not counting those added by traffic surges and bursts.
    serial: u32,
    /// Selects the node for the next request. The initial node is random.
    rotation: Rotation,
    /// Monitors that receive the outcome of each attempt, or `None` if monitoring is disabled.
    monitors: Option<Vec<Address>>,
    /// Which nodes a request is sent to, and how many matching responses it needs.
    call_policy: Calls,
    /// Whether the client trusts the first response, although the protocol requires more.
    trusts_first: bool,
    open: SmallMap<u32, OpenRequest>,
    /// The responses received so far, by request serial number and node. Used only if a request
    /// needs several matching responses, as in BFT protocols.
    responses: SmallMap<u32, SmallMap<Address, Outcome>>,
}

impl RegisterClient {
    /// Creates client `number` of a workload, for a cluster of `node_count` nodes.
    pub fn new(number: u16, spec: &RegisterSpec, node_count: u16, with: With) -> RegisterClient {
        let all = u64::from(spec.clients) * 1_000_000;
        let mean_interval =
            all.checked_div(u64::from(spec.rate_per_second)).map(|us| Span(us.max(1)));
        RegisterClient {
            me: Address::Client(number),
            node_count,
            key_count: spec.keys,
            reads_percent: spec.reads_percent,
            deletes_percent: spec.deletes_percent,
            timeout: spec.timeout,
            deadline: spec.deadline,
            retry: Retry::new(spec.retry, spec.retry_budget_percent, (with.retry, with.budget)),
            breaker: Breaker::new(spec.breaker, with.breaker),
            has_attempt_timeout: true,
            mean_interval,
            surge_interval: None,
            extra_requests: 0,
            start: spec.start,
            serial: 0,
            rotation: Rotation::new(node_count, spec.pick, false),
            monitors: None,
            call_policy: Calls::default(),
            trusts_first: false,
            open: SmallMap::new(),
            responses: SmallMap::new(),
        }
    }

    /// Sets which nodes a request is sent to and how many matching responses it needs, as the
    /// protocol requires.
    #[must_use]
    pub fn calling(mut self, calls: Calls) -> RegisterClient {
        self.call_policy = calls;
        self
    }

    /// Returns the number of open requests.
    pub fn open(&self) -> usize {
        self.open.len()
    }

    /// Starts the next scheduled request.
    ///
    /// The timing and content of requests must not depend on earlier responses. So even if too many
    /// requests are open and this one is skipped, the next one is scheduled and the same random
    /// values are drawn.
    fn on_tick(&mut self, out: &mut ClientOutbox) {
        let Some(gap) = self.mean_interval else { return };
        out.arm(ClientTimer::Next, jittered_interval(gap));
        // A run ends long before 2^32 requests, so the counter never saturates and serial numbers
        // stay unique.
        self.serial = self.serial.saturating_add(1);
        self.start_request(self.serial, out);
    }

    /// Starts an extra request for a traffic surge or burst. It uses a separate range of serial
    /// numbers, so that the scheduled requests stay the same.
    fn begin_extra_request(&mut self, out: &mut ClientOutbox) {
        self.extra_requests = self.extra_requests.saturating_add(1);
        self.start_request(EXTRA_SERIALS.saturating_add(self.extra_requests), out);
    }

    fn start_request(&mut self, serial: u32, out: &mut ClientOutbox) {
        let key = out.draw(&(1..=self.key_count.max(1)));
        let reads = out.draw(&(1..=100)) <= u64::from(self.reads_percent);
        if self.open.len() >= OPEN_CALLS_MAX {
            return;
        }
        let Address::Client(number) = self.me else { return };
        // Randomly decide whether a write is a delete. This draw comes last, so that enabling
        // deletes does not change the random values of `key` and `reads`.
        let deletes =
            self.deletes_percent > 0 && out.draw(&(1..=100)) <= u64::from(self.deletes_percent);
        let value = if deletes { DELETED } else { value(number, serial) };
        let write = Op::Write { key, value };
        self.open_request(serial, if reads { Op::Read { key } } else { write }, out);
    }

    fn open_request(&mut self, serial: u32, op: Op, out: &mut ClientOutbox) {
        let call = CallId { client: self.me, serial, attempt: 1 };
        out.note(ClientReport::Called { call, op });
        self.retry.called();
        let (target, sent_at) = (self.select_node(call, out), out.now());
        let open = OpenRequest {
            op,
            transmission: 1,
            attempts_started: 1,
            redirects: 0,
            target,
            sent_at,
            awaits_response: true,
            permit: None,
        };
        self.open.insert(serial, open);
        self.send_attempt(call, out);
        if self.open.contains_key(&serial) {
            out.arm(ClientTimer::Deadline { serial }, self.deadline..=self.deadline);
        }
    }

    /// Sends an attempt for an open request to a node that the circuit breaker allows.
    fn send_attempt(&mut self, call: CallId, out: &mut ClientOutbox) {
        let Some(open) = self.open.get(&call.serial) else { return };
        let (wanted, tried) = (open.target, open.attempts_started);
        let Some(to) = self.acquire_permit(wanted, tried, call, out) else {
            out.note(ClientReport::Spared { call, by: "circuit breaker" });
            return self.attempt_failed(call.serial, out);
        };
        let Some(open) = self.open.get_mut(&call.serial) else { return };
        open.target = to;
        let op = open.op;
        if call.attempt > 1 {
            out.note(ClientReport::Retried { call, to });
        }
        self.send_request(to, tried, call, op, out);
        if self.has_attempt_timeout {
            let serial = call.serial;
            out.arm(ClientTimer::Patience { serial }, self.timeout..=self.timeout);
        }
    }

    /// Sends a request to node `to`, or to all nodes if the protocol requires it. Some protocols
    /// broadcast only retries, so the choice depends on `tried`: the number of attempts so far, not
    /// counting redirects.
    fn send_request(&self, to: Address, tried: u16, call: CallId, op: Op, out: &mut ClientOutbox) {
        if !self.is_broadcast(tried) {
            return out.call(to, call, op);
        }
        for node in 1..=self.node_count {
            out.call(Address::Node(node), call, op);
        }
    }

    /// Returns whether an attempt goes to every node.
    fn is_broadcast(&self, tried: u16) -> bool {
        match self.call_policy.asks {
            Asks::One => false,
            Asks::OneThenAll => tried > 1,
            Asks::All => true,
        }
    }

    /// Records a response and returns whether enough nodes agree with it. Only each node's latest
    /// response counts.
    fn has_matching_responses(&mut self, from: Address, serial: u32, outcome: Outcome) -> bool {
        if self.call_policy.matching <= 1 || self.trusts_first {
            return true;
        }
        let responses = self.responses.entry(serial).or_default();
        responses.insert(from, outcome);
        let same = responses.values().filter(|other| **other == outcome).count();
        same >= usize::from(self.call_policy.matching)
    }

    /// Resends an open request to `to`, after a redirect or for a retry.
    fn resend(&mut self, serial: u32, to: Address, out: &mut ClientOutbox) {
        let Some(open) = self.open.get_mut(&serial) else { return };
        open.transmission = open.transmission.saturating_add(1);
        (open.target, open.awaits_response, open.sent_at) = (to, true, out.now());
        let call = CallId { client: self.me, serial, attempt: open.transmission };
        self.send_attempt(call, out);
    }

    fn on_response(
        &mut self,
        from: Address,
        call: CallId,
        outcome: Outcome,
        out: &mut ClientOutbox,
    ) {
        let serial = call.serial;
        self.report_response(from, (call, outcome), out);
        let Some(tried) = self.open.get(&serial).map(|open| open.attempts_started) else { return };
        let one = !self.is_broadcast(tried);
        let Some(open) = self.open.get(&serial) else { return };
        if outcome == Outcome::Busy {
            // Fail the current attempt if it went only to this busy node. If the attempt went to
            // all nodes, keep waiting, because the others may still respond.
            if one && call.attempt == open.transmission && open.awaits_response {
                self.report_to_breaker(from, call, Ending::Failed, out);
                self.attempt_failed(serial, out);
            }
            return;
        }
        self.report_to_breaker(from, call, Ending::Succeeded, out);
        let Some(open) = self.open.get_mut(&serial) else { return };
        let Outcome::Redirect(to) = outcome else {
            // Any response other than a redirect is the request's result. Accept it even if it
            // answers an earlier attempt, because that attempt took effect.
            let op = open.op;
            if !self.has_matching_responses(from, serial, outcome) {
                return;
            }
            // Prefer this node for later requests, but only if one response completes a request. If
            // several are needed, this node merely happened to respond last.
            if self.call_policy.matching <= 1 {
                self.rotation.prefer(from);
            }
            self.close(serial, out);
            return out.note(ClientReport::Returned { call, op, outcome });
        };
        if call.attempt != open.transmission || !open.awaits_response {
            return; // a redirect that comes after the client has moved on
        }
        match to {
            Some(to) if open.redirects < HOPS_MAX => {
                open.redirects += 1;
                self.rotation.follow(to);
                self.resend(serial, to, out);
            }
            _ => self.attempt_failed(serial, out),
        }
    }

    /// Ends a failed attempt. Schedules a retry at another node, or abandons the request if no
    /// retry is allowed.
    fn attempt_failed(&mut self, serial: u32, out: &mut ClientOutbox) {
        let Some(open) = self.open.get_mut(&serial) else { return };
        open.awaits_response = false;
        self.rotation.leave(open.target);
        let wait = match self.retry.again(open.attempts_started) {
            Ok(wait) => wait,
            Err(no_more) => {
                if no_more == NoMore::Budget {
                    let call = CallId { client: self.me, serial, attempt: open.transmission };
                    out.note(ClientReport::Spared { call, by: "retry budget" });
                }
                return self.give_up(serial, out);
            }
        };
        open.attempts_started += 1;
        open.redirects = 0;
        out.disarm(ClientTimer::Patience { serial });
        out.arm(ClientTimer::Retry { serial }, wait);
    }

    /// Reports a pending attempt that timed out to the monitors and the circuit breaker.
    fn report_timeout(&mut self, serial: u32, out: &mut ClientOutbox) {
        self.report_unresponsive_nodes(serial, out);
        let Some(open) = self.open.get(&serial).copied().filter(|open| open.awaits_response) else {
            return;
        };
        let call = CallId { client: self.me, serial, attempt: open.transmission };
        if !self.is_broadcast(open.attempts_started) {
            self.report_to_breaker(open.target, call, Ending::Failed, out);
        }
        if self.call_policy.matching > 1 && !self.trusts_first {
            let kind = DecisionKind::TooFewReplies {
                is_broadcast: self.is_broadcast(open.attempts_started),
            };
            out.trace(CallEvent::Decision(Decision { kind, request: Some((self.me, serial)) }));
        }
    }

    fn give_up(&mut self, serial: u32, out: &mut ClientOutbox) {
        if let Some(open) = self.close(serial, out) {
            let call = CallId { client: self.me, serial, attempt: open.transmission };
            out.note(ClientReport::GaveUp { call, op: open.op });
        }
    }

    fn close(&mut self, serial: u32, out: &mut ClientOutbox) -> Option<OpenRequest> {
        self.return_permit(serial, Ending::Abandoned, out);
        out.disarm(ClientTimer::Patience { serial });
        out.disarm(ClientTimer::Retry { serial });
        out.disarm(ClientTimer::Deadline { serial });
        self.responses.remove(&serial);
        self.open.remove(&serial)
    }
}

/// Returns the range for the time until the next request: 0.5 to 1.5 times the mean.
fn jittered_interval(gap: Span) -> RangeInclusive<Span> {
    Span(gap.0 / 2)..=Span(gap.0 + gap.0 / 2)
}

impl Client for RegisterClient {
    fn boot(&mut self, out: &mut ClientOutbox) {
        self.breaker.has_rules_of_0_7 = out.has_rules_of_0_7;
        let first = out.draw(&(1..=u64::from(self.node_count.max(1))));
        self.rotation.begin(Address::Node(first as u16));
        if let Some(gap) = self.mean_interval {
            // Start at a random offset in the first interval, so that clients are not synchronised.
            out.arm(ClientTimer::Next, self.start..=self.start + gap);
        }
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match event {
            ClientEvent::Timeout(ClientTimer::Next) => self.on_tick(out),
            ClientEvent::Timeout(ClientTimer::Extra) => {
                if let Some(gap) = self.surge_interval {
                    out.arm(ClientTimer::Extra, jittered_interval(gap));
                    self.begin_extra_request(out);
                }
            }
            ClientEvent::Timeout(ClientTimer::Patience { serial }) => {
                self.report_timeout(serial, out);
                self.attempt_failed(serial, out);
            }
            ClientEvent::Timeout(ClientTimer::Retry { serial }) => {
                let attempt = self.open.get(&serial).map_or(1, |open| open.transmission + 1);
                let to = self.select_node(CallId { client: self.me, serial, attempt }, out);
                self.resend(serial, to, out);
            }
            ClientEvent::Timeout(ClientTimer::Deadline { serial }) => {
                self.report_timeout(serial, out);
                self.give_up(serial, out);
            }
            ClientEvent::Timeout(ClientTimer::Probe { .. }) => {}
            ClientEvent::Heard { aside, .. } => self.rotation.hear(aside, out.now()),
            ClientEvent::Answer { from, call, outcome } => {
                self.on_response(from, call, outcome, out);
            }
        }
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        match switch {
            MATCHING_REPLIES => self.trusts_first = !on,
            RETRY => self.retry.on = on,
            BACKOFF => self.retry.backs_off = on,
            JITTER => self.retry.jitters = on,
            BUDGET => self.retry.budget.on = on,
            TIMEOUT => self.has_attempt_timeout = on,
            BREAKER => self.breaker.set(on),
            EJECTION if self.monitors.is_some() => self.rotation.set_ejects(on),
            _ => return false,
        }
        true
    }

    fn switches(&self) -> Vec<(&'static str, bool)> {
        let mut switches = vec![
            (RETRY, self.retry.on),
            (BACKOFF, self.retry.backs_off),
            (JITTER, self.retry.jitters),
            (BUDGET, self.retry.budget.on),
            (TIMEOUT, self.has_attempt_timeout),
            (BREAKER, self.breaker.on),
        ];
        switches
            .extend(self.monitors.as_ref().map(|_| (EJECTION, self.rotation.ejects_unhealthy())));
        switches
    }

    fn surge(&mut self, factor: u32, out: &mut ClientOutbox) {
        let more = u64::from(factor.saturating_sub(1));
        self.surge_interval =
            self.mean_interval.filter(|_| more > 0).map(|gap| Span((gap.0 / more.max(1)).max(1)));
        match self.surge_interval {
            Some(gap) => out.arm(ClientTimer::Extra, Span::ZERO..=gap),
            None => out.disarm(ClientTimer::Extra),
        }
    }

    fn request(&mut self, writes: bool, key: u64, to: Address, out: &mut ClientOutbox) {
        if self.open.len() >= OPEN_CALLS_MAX {
            return;
        }
        self.serial += 1;
        let value = value(self.me.index() as u16 + 1, self.serial);
        self.rotation.begin(to);
        self.open_request(
            self.serial,
            if writes { Op::Write { key, value } } else { Op::Read { key } },
            out,
        );
    }

    fn burst(&mut self, calls: u32, out: &mut ClientOutbox) {
        for _ in 0..calls {
            self.begin_extra_request(out);
        }
    }
}

/// Name of the switch for retries.
pub const RETRY: &str = "retry";
/// Name of the switch for exponential backoff between retries.
pub const BACKOFF: &str = "backoff";
/// Name of the switch that randomises retry delays.
pub const JITTER: &str = "jitter";
/// Name of the switch for the retry budget.
pub const BUDGET: &str = "retry_budget";
/// Name of the switch for per-attempt timeouts.
pub const TIMEOUT: &str = "timeout";
/// Name of the switch for the circuit breaker.
pub const BREAKER: &str = "circuit_breaker";
