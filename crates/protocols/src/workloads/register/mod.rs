//! Clients that read and write registers. Every write in a run has a unique value.
//!
//! The load is open-loop: a client starts requests at its own rate, regardless of how earlier ones
//! ended. Runs with and without a fault therefore issue the same requests, whereas a closed-loop
//! client would stall with the cluster. To preserve this, a request that is skipped because too
//! many are open still uses up its random values and its serial number.
//!
//! A request is *open* until it completes or is abandoned. It makes one *attempt*, plus one for
//! each retry. An attempt may follow redirects, so it can send the request more than once:
//!
//! ```text
//! attempt 1    transmission 1 to n2, which redirects to n1
//!              transmission 2 to n1, which times out
//! attempt 2    transmission 3 to n3, which responds
//! ```
//!
//! Despite its name, `CallId::attempt` holds the number of the transmission.
//!
//! A request passes through `start_request`, `open_request` and `send_attempt`. It completes in
//! `on_result`. Otherwise `attempt_failed` schedules a retry or gives up.

use std::ops::RangeInclusive;

use faultlab_sim::client::DELETED;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, CallEvent, CallId, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer,
    Decision, DecisionKind, Instant, Op, Outcome, Recipients, RequestRouting, Span,
};

use super::endpoint_selection::{EJECTION, Rotation};
use crate::mechanisms::circuit_breaker::{Breaker, Ending, Permit};
use crate::mechanisms::retry::{NoMore, Retry};
use crate::mechanisms::rules::MATCHING_REPLIES;

mod circuits;
mod health_reports;
mod spec;
#[cfg(test)]
mod tests;

pub use spec::RegisterSpec;
pub use spec::With;

/// Maximum number of open requests per client. At the limit the client skips new requests, like an
/// exhausted connection pool.
pub(crate) const OPEN_CALLS_MAX: usize = CallId::OPEN_MAX;
/// Maximum number of redirects that one attempt follows, to break redirect loops.
pub(crate) const HOPS_MAX: u8 = 3;

/// First serial number of the extra requests that a traffic surge or burst adds. Scheduled requests
/// use the numbers below it.
pub(crate) const EXTRA_SERIALS: u32 = CallId::SERIES;

/// Size of the block of values that only one client may write, which keeps all written values
/// unique. A client that uses up its block moves on to another.
const VALUE_BLOCK_SIZE: u64 = 1_000_000;
/// Upper bound on client numbers. It keeps written values unique: client `c` takes its values from
/// block `c`, then from block `c + CLIENTS_MAX`, and so on.
const CLIENTS_MAX: u64 = 1_000;

/// Returns the value that a request writes. It is unique within the run and readable: `c2`'s 17th
/// request writes 2,000,017.
pub const fn value(client: u16, serial: u32) -> u64 {
    let blocks_used = serial as u64 / VALUE_BLOCK_SIZE;
    let block = client as u64 + blocks_used * CLIENTS_MAX;
    block * VALUE_BLOCK_SIZE + serial as u64 % VALUE_BLOCK_SIZE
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

impl OpenRequest {
    /// Returns whether `call` is the latest transmission, and still needs a response.
    const fn awaits_response_to(&self, call: CallId) -> bool {
        self.awaits_response && self.transmission == call.attempt
    }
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
    call_policy: RequestRouting,
    /// Whether the client trusts the first response, although the protocol requires more.
    trusts_first: bool,
    open: SmallMap<u32, OpenRequest>,
    /// The responses received so far, by request serial number and node. Used only if a request
    /// needs several matching responses, as in BFT protocols.
    responses: SmallMap<u32, SmallMap<Address, Outcome>>,
}

impl RegisterClient {
    /// Creates client `number` of a workload, for a cluster of `node_count` nodes.
    pub(crate) fn new(
        number: u16,
        spec: &RegisterSpec,
        node_count: u16,
        with: With,
    ) -> RegisterClient {
        // The clients share the workload's rate equally.
        let interval_micros =
            (u64::from(spec.clients) * 1_000_000).checked_div(u64::from(spec.rate_per_second));
        let mean_interval = interval_micros.map(|micros| Span(micros.max(1)));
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
            rotation: Rotation::new(node_count, spec.routing, false),
            monitors: None,
            call_policy: RequestRouting::default(),
            trusts_first: false,
            open: SmallMap::new(),
            responses: SmallMap::new(),
        }
    }

    /// Sets which nodes a request is sent to and how many matching responses it needs, as the
    /// protocol requires.
    #[must_use]
    pub(crate) fn calling(mut self, calls: RequestRouting) -> RegisterClient {
        self.call_policy = calls;
        self
    }

    /// Returns the number of open requests.
    #[cfg(test)]
    pub(crate) fn open(&self) -> usize {
        self.open.len()
    }

    /// Starts the next scheduled request.
    ///
    /// The timing and content of requests must not depend on earlier responses. So even if too many
    /// requests are open and this one is skipped, the next one is scheduled and the same random
    /// values are drawn.
    fn on_tick(&mut self, out: &mut ClientOutbox) {
        let Some(interval) = self.mean_interval else { return };
        out.arm(ClientTimer::Next, jittered_interval(interval));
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
        let is_read = out.draw(&(1..=100)) <= u64::from(self.reads_percent);
        // Check the limit only after those draws, so that a skipped request uses them up too.
        if self.open.len() >= OPEN_CALLS_MAX {
            return;
        }
        let Address::Client(number) = self.me else { return };

        // Randomly decide whether a write is a delete. This draw comes last, so that enabling
        // deletes does not change the random values of `key` and `is_read`.
        let mut is_delete = false;
        if self.deletes_percent > 0 {
            is_delete = out.draw(&(1..=100)) <= u64::from(self.deletes_percent);
        }

        let op = if is_read {
            Op::Read { key }
        } else if is_delete {
            Op::Write { key, value: DELETED }
        } else {
            Op::Write { key, value: value(number, serial) }
        };
        self.open_request(serial, op, out);
    }

    fn open_request(&mut self, serial: u32, op: Op, out: &mut ClientOutbox) {
        let call = CallId { client: self.me, serial, attempt: 1 };
        out.note(ClientReport::Called { call, op });
        // Each new request adds tokens to the retry budget.
        self.retry.called();

        let target = self.select_node(call, out);
        let request = OpenRequest {
            op,
            transmission: 1,
            attempts_started: 1,
            redirects: 0,
            target,
            sent_at: out.now(),
            awaits_response: true,
            permit: None,
        };
        self.open.insert(serial, request);
        self.send_attempt(call, out);

        // The request is already closed if the breaker rejected it and it may not be retried.
        if self.open.contains_key(&serial) {
            out.arm(ClientTimer::Deadline { serial }, self.deadline..=self.deadline);
        }
    }

    /// Sends an attempt for an open request to a node that the circuit breaker allows.
    fn send_attempt(&mut self, call: CallId, out: &mut ClientOutbox) {
        let serial = call.serial;
        let Some(&OpenRequest { op, target, attempts_started, .. }) = self.open.get(&serial) else {
            return;
        };
        let Some(to) = self.acquire_permit(target, attempts_started, call, out) else {
            // Every circuit refuses. `Suppressed` records that a mechanism suppressed the attempt.
            out.note(ClientReport::Suppressed { call, by: "circuit breaker" });
            return self.attempt_failed(serial, out);
        };
        let Some(request) = self.open.get_mut(&serial) else { return };
        request.target = to;

        if call.attempt > 1 {
            out.note(ClientReport::Retried { call, to });
        }
        if self.is_broadcast(attempts_started) {
            for node in 1..=self.node_count {
                out.call(Address::Node(node), call, op);
            }
        } else {
            out.call(to, call, op);
        }
        if self.has_attempt_timeout {
            out.arm(attempt_timeout(serial), self.timeout..=self.timeout);
        }
    }

    /// Returns whether an attempt goes to every node. Some protocols broadcast only retries, so it
    /// depends on the number of attempts so far, not counting redirects.
    fn is_broadcast(&self, attempts: u16) -> bool {
        match self.call_policy.recipients {
            Recipients::One => false,
            Recipients::OneThenAll => attempts > 1,
            Recipients::All => true,
        }
    }

    /// Records a response and returns whether enough nodes agree with it. Only each node's latest
    /// response counts.
    fn record_response(&mut self, from: Address, serial: u32, outcome: Outcome) -> bool {
        if !self.needs_several_responses() {
            return true;
        }
        let responses = self.responses.entry(serial).or_default();
        responses.insert(from, outcome);
        let matching = responses.values().filter(|other| **other == outcome).count();
        matching >= usize::from(self.call_policy.matching)
    }

    fn needs_several_responses(&self) -> bool {
        self.call_policy.matching > 1 && !self.trusts_first
    }

    /// Resends an open request to `to`, after a redirect or for a retry.
    fn resend(&mut self, serial: u32, to: Address, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&serial) else { return };
        request.transmission = request.transmission.saturating_add(1);
        request.target = to;
        request.awaits_response = true;
        request.sent_at = out.now();
        let call = CallId { client: self.me, serial, attempt: request.transmission };
        self.send_attempt(call, out);
    }

    fn on_response(
        &mut self,
        from: Address,
        call: CallId,
        outcome: Outcome,
        out: &mut ClientOutbox,
    ) {
        self.report_response(from, call, outcome, out);
        if outcome == Outcome::Busy {
            return self.on_busy(from, call, out);
        }
        // For the breaker, any other response is a success, even a redirect.
        self.report_to_breaker(from, call, Ending::Succeeded, out);
        match outcome {
            Outcome::Redirect(to) => self.on_redirect(call, to, out),
            _ => self.on_result(from, call, outcome, out),
        }
    }

    /// Fails the current attempt if it went only to this busy node. If the attempt went to all
    /// nodes, the client keeps waiting, because the others may still respond.
    fn on_busy(&mut self, from: Address, call: CallId, out: &mut ClientOutbox) {
        let Some(request) = self.open.get(&call.serial) else { return };
        if request.awaits_response_to(call) && !self.is_broadcast(request.attempts_started) {
            self.report_to_breaker(from, call, Ending::Failed, out);
            self.attempt_failed(call.serial, out);
        }
    }

    /// Follows a redirect, unless it arrives after the client has moved on. The attempt fails if
    /// the redirect names no node, or is one too many.
    fn on_redirect(&mut self, call: CallId, to: Option<Address>, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&call.serial) else { return };
        if !request.awaits_response_to(call) {
            return;
        }
        match to {
            Some(to) if request.redirects < HOPS_MAX => {
                request.redirects += 1;
                self.rotation.follow(to);
                self.resend(call.serial, to, out);
            }
            _ => self.attempt_failed(call.serial, out),
        }
    }

    /// Completes a request once enough nodes agree on its result. A response to an earlier attempt
    /// counts too, because that attempt took effect.
    fn on_result(&mut self, from: Address, call: CallId, outcome: Outcome, out: &mut ClientOutbox) {
        let Some(&OpenRequest { op, .. }) = self.open.get(&call.serial) else { return };
        let is_complete = self.record_response(from, call.serial, outcome);
        if !is_complete {
            return;
        }

        // Prefer this node for later requests, but only if one response completes a request. If
        // several are needed, this node merely happened to respond last.
        if self.call_policy.matching <= 1 {
            self.rotation.prefer(from);
        }
        self.close(call.serial, out);
        out.note(ClientReport::Returned { call, op, outcome });
    }

    /// Ends a failed attempt. Schedules a retry at another node, or abandons the request if no
    /// retry is allowed.
    fn attempt_failed(&mut self, serial: u32, out: &mut ClientOutbox) {
        let Some(request) = self.open.get_mut(&serial) else { return };
        request.awaits_response = false;
        self.rotation.leave(request.target);

        match self.retry.again(request.attempts_started) {
            Ok(delay) => {
                request.attempts_started += 1;
                request.redirects = 0;
                out.disarm(attempt_timeout(serial));
                out.arm(ClientTimer::Retry { serial }, delay);
            }
            Err(NoMore::Budget) => {
                let call = CallId { client: self.me, serial, attempt: request.transmission };
                out.note(ClientReport::Suppressed { call, by: "retry budget" });
                self.give_up(serial, out);
            }
            Err(NoMore::Attempts) => self.give_up(serial, out),
        }
    }

    /// Reports a pending attempt that timed out to the monitors and the circuit breaker.
    fn report_timeout(&mut self, serial: u32, out: &mut ClientOutbox) {
        self.report_unresponsive_nodes(serial, out);
        let Some(&request) = self.open.get(&serial) else { return };
        if !request.awaits_response {
            return;
        }

        let is_broadcast = self.is_broadcast(request.attempts_started);
        if !is_broadcast {
            let call = CallId { client: self.me, serial, attempt: request.transmission };
            self.report_to_breaker(request.target, call, Ending::Failed, out);
        }
        // Record in the trace that the attempt timed out for lack of matching responses.
        if self.needs_several_responses() {
            let kind = DecisionKind::TooFewReplies { is_broadcast };
            out.trace(CallEvent::Decision(Decision { kind, request: Some((self.me, serial)) }));
        }
    }

    fn give_up(&mut self, serial: u32, out: &mut ClientOutbox) {
        if let Some(request) = self.close(serial, out) {
            let call = CallId { client: self.me, serial, attempt: request.transmission };
            out.note(ClientReport::Abandoned { call, op: request.op });
        }
    }

    fn close(&mut self, serial: u32, out: &mut ClientOutbox) -> Option<OpenRequest> {
        self.return_permit(serial, Ending::Abandoned, out);
        out.disarm(attempt_timeout(serial));
        out.disarm(ClientTimer::Retry { serial });
        out.disarm(ClientTimer::Deadline { serial });
        self.responses.remove(&serial);
        self.open.remove(&serial)
    }
}

/// Returns the timer that limits the current attempt of a request.
const fn attempt_timeout(serial: u32) -> ClientTimer {
    ClientTimer::AttemptTimeout { serial }
}

/// Returns the range for the time until the next request: 0.5 to 1.5 times the mean.
fn jittered_interval(interval: Span) -> RangeInclusive<Span> {
    Span(interval.0 / 2)..=Span(interval.0 + interval.0 / 2)
}

impl Client for RegisterClient {
    fn boot(&mut self, out: &mut ClientOutbox) {
        let first = out.draw(&(1..=u64::from(self.node_count.max(1))));
        self.rotation.begin(Address::Node(first as u16));
        if let Some(interval) = self.mean_interval {
            // Start at a random offset in the first interval, so that clients are not synchronised.
            out.arm(ClientTimer::Next, self.start..=self.start + interval);
        }
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        match event {
            ClientEvent::Timeout(ClientTimer::Next) => self.on_tick(out),
            ClientEvent::Timeout(ClientTimer::Extra) => {
                if let Some(interval) = self.surge_interval {
                    out.arm(ClientTimer::Extra, jittered_interval(interval));
                    self.begin_extra_request(out);
                }
            }
            // An attempt has timed out.
            ClientEvent::Timeout(ClientTimer::AttemptTimeout { serial }) => {
                self.report_timeout(serial, out);
                self.attempt_failed(serial, out);
            }
            ClientEvent::Timeout(ClientTimer::Retry { serial }) => {
                let attempt = self.open.get(&serial).map_or(1, |request| request.transmission + 1);
                let to = self.select_node(CallId { client: self.me, serial, attempt }, out);
                self.resend(serial, to, out);
            }
            ClientEvent::Timeout(ClientTimer::Deadline { serial }) => {
                self.report_timeout(serial, out);
                self.give_up(serial, out);
            }
            ClientEvent::Timeout(ClientTimer::Probe { .. }) => {}
            // A monitor reports a node's health.
            ClientEvent::HealthReport { aside: report, .. } => {
                self.rotation.apply_health_report(report, out.now());
            }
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
        if self.monitors.is_some() {
            switches.push((EJECTION, self.rotation.ejects_unhealthy()));
        }
        switches
    }

    fn surge(&mut self, factor: u32, out: &mut ClientOutbox) {
        if let Some(mean_interval) = self.mean_interval
            && factor > 1
        {
            // The usual requests continue, so extra ones arrive at `factor - 1` times their rate.
            let interval = Span((mean_interval.0 / u64::from(factor - 1)).max(1));
            self.surge_interval = Some(interval);
            out.arm(ClientTimer::Extra, Span::ZERO..=interval);
        } else {
            self.surge_interval = None;
            out.disarm(ClientTimer::Extra);
        }
    }

    /// Sends the one request that a script asks for: a write or a read of `key`, at node `to`.
    fn request(&mut self, writes: bool, key: u64, to: Address, out: &mut ClientOutbox) {
        if self.open.len() >= OPEN_CALLS_MAX {
            return;
        }
        self.serial += 1;
        let value = value(self.me.index() as u16 + 1, self.serial);
        self.rotation.begin(to);
        let op = if writes { Op::Write { key, value } } else { Op::Read { key } };
        self.open_request(self.serial, op, out);
    }

    fn burst(&mut self, calls: u32, out: &mut ClientOutbox) {
        for _ in 0..calls {
            self.begin_extra_request(out);
        }
    }
}

/// Name of the switch for retries.
pub(crate) const RETRY: &str = "retry";
/// Name of the switch for exponential backoff between retries.
pub(crate) const BACKOFF: &str = "backoff";
/// Name of the switch that randomises retry delays.
pub(crate) const JITTER: &str = "jitter";
/// Name of the switch for the retry budget.
pub const BUDGET: &str = "retry_budget";
/// Name of the switch for per-attempt timeouts.
pub(crate) const TIMEOUT: &str = "timeout";
/// Name of the switch for the circuit breaker.
pub const BREAKER: &str = "circuit_breaker";
