//! Follows each client request through its attempts, to say what became of those that failed or
//! were slow: "14 attempts to reach n1 time out", for example.
//!
//! Messages name their request, but timers and failed calls do not. These are matched to a request
//! through their *handler*, which is the event that the client was handling when it sent the
//! attempt or armed the timer. The trace records the handler as a record's first cause. For
//! example, while c1 handles a redirect, it resends the request and arms a timeout. The send and
//! the timer both cite the redirect, so the timer belongs to that attempt.
//!
//! `AttemptLog::observe` takes each trace record, and forgets the requests that succeed in time.
//! The rest are *harmed*: they failed, were slow or got an incomplete response. After the run,
//! `AttemptLog::outcomes` summarises their attempts.

mod summary;

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Scenario;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::protocols::facts::{RefusedWrite, TimerPurpose};
use faultlab_sim::client::{ANSWER, CALL, DELETED};
use faultlab_sim::{
    Address, CallEvent, CallFailure, ClientReport, DropReason, EventId, EventKind, Instant,
    MessageSummary, Op, Outcome, Record, Span,
};
use itertools::Itertools;

use super::condition_log::Citation;
use crate::causes::trace::index::first_cause;

/// What became of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AttemptOutcome {
    /// The client stopped waiting. Holds the reason if the request reached no node.
    TimedOut(Option<DropReason>),
    /// The node responded without a result, with a redirect for example.
    TurnedAway,
    /// The node rejected it at once, to shed load.
    Shed,
    /// The node rejected the request, or aborted its transaction.
    Rejected,
    /// In a service graph, the attempt failed for a reason other than a timeout.
    Failed(CallFailure),
    /// The attempt got its result, or is still waiting for it.
    Unharmed,
}

impl AttemptOutcome {
    /// Returns whether the outcome says why the attempt failed.
    pub(crate) const fn has_reason(self) -> bool {
        match self {
            AttemptOutcome::Failed(CallFailure::Error) => false,
            AttemptOutcome::TimedOut(Some(_))
            | AttemptOutcome::Shed
            | AttemptOutcome::Failed(_) => true,
            _ => false,
        }
    }
}

#[derive(Clone, Debug)]
struct Attempt {
    /// The attempt's first message, or its failure if it was never sent.
    start: Citation,
    /// The event that the client was handling.
    handler: EventId,
    /// The nodes to which the attempt was sent.
    nodes: Vec<Address>,
    /// Why each of its messages that was dropped did not arrive.
    losses: Vec<DropReason>,
    /// `None` while the client is waiting.
    outcome: Option<AttemptOutcome>,
    ended: Instant,
}

impl Attempt {
    fn new(record: &Record, handler: EventId, nodes: Vec<Address>) -> Attempt {
        let start = Citation::of(record);
        Attempt { start, handler, nodes, losses: Vec::new(), outcome: None, ended: record.at }
    }

    const fn is_waiting(&self) -> bool {
        self.outcome.is_none()
    }

    fn end(&mut self, outcome: AttemptOutcome, at: Instant) {
        self.outcome = Some(outcome);
        self.ended = at;
    }

    /// Ends the attempt with a timeout. The reason is known only if all of its messages were
    /// dropped, and all for the same reason.
    fn time_out(&mut self, at: Instant) {
        let are_all_lost = self.losses.len() >= self.nodes.len();
        let has_one_reason = are_all_lost && self.losses.iter().all_equal();
        let reason = if has_one_reason { self.losses.first().copied() } else { None };
        self.end(AttemptOutcome::TimedOut(reason), at);
    }
}

/// What has happened to one request.
#[derive(Debug, Default)]
struct History {
    began: Instant,
    attempts: Vec<Attempt>,
    /// The request's keys in `handlers` and `in_flight`. Empty once the request has finished.
    events: Vec<EventId>,
    is_served: bool,
    is_read: bool,
}

impl History {
    const fn is_finished(&self) -> bool {
        self.events.is_empty()
    }
}

/// The attempts of every request that is open, failed or was slow.
#[derive(Debug, Default)]
pub(crate) struct AttemptLog {
    /// A request that takes longer than this is slow.
    slo: Span,
    is_service_graph: bool,
    /// Whether a refusal is a correct answer, such as that another value is already chosen.
    may_decline: bool,
    runs_transactions: bool,
    requests: BTreeMap<Request, History>,
    /// The requests that a client worked on while it handled each event. This leads from a timer,
    /// which cites only its handler, back to its request. A handler has several requests if it
    /// starts a burst of them.
    handlers: BTreeMap<EventId, Vec<Request>>,
    /// The request and the index of the attempt that each message belongs to.
    in_flight: BTreeMap<EventId, (Request, usize)>,
    /// The writes whose clients gave up, by value.
    abandoned_writes: BTreeMap<u64, Request>,
    /// The first read of each value. It can come before the writer gives up.
    first_reads: BTreeMap<u64, Citation>,
}

impl AttemptLog {
    pub(crate) fn new(scenario: &Scenario) -> AttemptLog {
        let protocol = scenario.protocol.facts();
        AttemptLog {
            slo: scenario.bounds.on_time,
            is_service_graph: scenario.services().is_some(),
            may_decline: protocol.refused_write != RefusedWrite::Failure,
            runs_transactions: protocol.runs_transactions,
            ..AttemptLog::default()
        }
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        let Some(cause) = first_cause(record) else { return };
        if let EventKind::Dropped { why: reason, .. } = record.what {
            self.on_drop(cause, reason);
        }
        let Some(client @ Address::Client(_)) = record.who else { return };
        match &record.what {
            EventKind::Client(report) => self.on_report(record, report, cause),
            EventKind::Sent { to, detail } if detail.kind == &CALL => {
                self.on_send(record, request_of(client, detail), *to, cause);
            }
            EventKind::Delivered { from, detail } if detail.kind == &ANSWER => {
                self.on_response(record, request_of(client, detail), *from);
            }
            EventKind::Fired { timer } => self.on_timer(record, TimerPurpose::of(timer), cause),
            EventKind::Call(CallEvent::Failed { instance: Some(_), why: reason, .. }) => {
                self.on_call_failed(record, *reason, cause);
            }
            EventKind::Call(CallEvent::Failed { instance: None, why: reason, .. }) => {
                self.on_call_not_sent(record, *reason, cause);
            }
            _ => {}
        }
    }

    fn on_drop(&mut self, send: EventId, reason: DropReason) {
        let Some((request, attempt)) = self.in_flight.remove(&send) else { return };
        if let Some(history) = self.requests.get_mut(&request) {
            history.attempts[attempt].losses.push(reason);
        }
    }

    fn on_report(&mut self, record: &Record, report: &ClientReport, handler: EventId) {
        match *report {
            ClientReport::Called { call, op, .. } => {
                let request = (call.client, call.serial);
                let history = History {
                    began: record.at,
                    events: vec![record.id],
                    is_read: matches!(op, Op::Read { .. }),
                    ..History::default()
                };
                self.requests.insert(request, history);
                self.add_handler(handler, request);
            }
            ClientReport::Returned { call, outcome, .. } => {
                self.on_return(record, (call.client, call.serial), outcome);
            }
            ClientReport::Abandoned { call, op } => {
                self.on_give_up(record, (call.client, call.serial), op);
            }
            _ => {}
        }
    }

    fn on_send(&mut self, record: &Record, request: Request, to: Address, handler: EventId) {
        let Some(History { attempts, events, .. }) = self.requests.get_mut(&request) else {
            return;
        };
        match attempts.last_mut() {
            // Messages with the same handler are one broadcast.
            Some(broadcast) if broadcast.handler == handler => broadcast.nodes.push(to),
            previous => {
                // `on_response` provisionally marks every response as `TurnedAway`. In a service
                // graph, `on_call_failed` corrects that if the call failed. So a mark that remains
                // means success, and this send is the request's call to its next service.
                if let Some(previous) = previous
                    && self.is_service_graph
                    && previous.outcome == Some(AttemptOutcome::TurnedAway)
                {
                    previous.outcome = Some(AttemptOutcome::Unharmed);
                }
                attempts.push(Attempt::new(record, handler, vec![to]));
            }
        }
        events.push(record.id);
        self.in_flight.insert(record.id, (request, attempts.len() - 1));
    }

    fn on_response(&mut self, record: &Record, request: Request, from: Address) {
        self.add_handler(record.id, request);
        // Assume that the response has no result. If it has one, `on_return` corrects this.
        if let Some(attempt) = self.latest_attempt(request)
            && attempt.is_waiting()
            && attempt.nodes == [from]
        {
            let is_shed = attempt.losses == [DropReason::Shed];
            attempt.end(
                if is_shed { AttemptOutcome::Shed } else { AttemptOutcome::TurnedAway },
                record.at,
            );
        }
    }

    /// Handles a client's timer. A retry timer only carries the request on to its next handler. An
    /// attempt timer also times out the attempt that was sent when it was armed.
    fn on_timer(&mut self, record: &Record, purpose: Option<TimerPurpose>, armed_by: EventId) {
        if !matches!(purpose, Some(TimerPurpose::Attempt | TimerPurpose::Retry)) {
            return;
        }
        let Some(request) = self.take_request_of_timer(armed_by) else { return };
        self.add_handler(record.id, request);
        if let Some(attempt) = self.latest_attempt(request)
            && purpose == Some(TimerPurpose::Attempt)
            && attempt.handler == armed_by
        {
            attempt.time_out(record.at);
        }
    }

    /// Removes and returns the request that a timer belongs to. If its handler worked on several
    /// requests, prefers one that is still waiting for a response.
    fn take_request_of_timer(&mut self, handler: EventId) -> Option<Request> {
        let candidates = self.handlers.get_mut(&handler)?;
        if candidates.is_empty() {
            return None;
        }
        let unanswered = candidates.iter().position(|request| {
            let latest = self.requests.get(request).and_then(|history| history.attempts.last());
            latest.is_some_and(|attempt| attempt.handler == handler && attempt.is_waiting())
        });
        Some(candidates.remove(unanswered.unwrap_or(0)))
    }

    /// Handles the failure of an attempt that was sent to an instance of a service.
    fn on_call_failed(&mut self, record: &Record, reason: CallFailure, handler: EventId) {
        // `on_timer` and `on_give_up` handle timeouts.
        if matches!(reason, CallFailure::Timeout | CallFailure::Deadline) {
            return;
        }
        let Some(history) = self.history_handled_by(handler) else { return };
        // An attempt with the same handler is the retry, and not the one that failed.
        let failed = history.attempts.iter_mut().rfind(|attempt| attempt.handler != handler);
        if let Some(attempt) = failed {
            attempt.end(AttemptOutcome::Failed(reason), record.at);
        }
    }

    /// Handles an attempt that failed before it was sent, at an open circuit breaker for example.
    fn on_call_not_sent(&mut self, record: &Record, reason: CallFailure, handler: EventId) {
        let Some(history) = self.history_handled_by(handler) else { return };
        let mut attempt = Attempt::new(record, handler, Vec::new());
        attempt.end(AttemptOutcome::Failed(reason), record.at);
        history.attempts.push(attempt);
    }

    fn on_return(&mut self, record: &Record, request: Request, result: Outcome) {
        let is_rejected =
            result == Outcome::Busy || (result == Outcome::Refused && !self.may_decline);
        if let Some(attempt) = self.latest_attempt(request) {
            if is_rejected {
                attempt.end(AttemptOutcome::Rejected, record.at);
            } else if attempt.outcome == Some(AttemptOutcome::TurnedAway) {
                attempt.end(AttemptOutcome::Unharmed, record.at);
            }
        }
        let has_failed = is_rejected || result == Outcome::IN_PART;
        self.finish(request, record.at, has_failed);
        if let Outcome::Read(Some(value)) = result {
            self.first_reads.entry(value).or_insert(Citation::of(record));
        }
    }

    fn on_give_up(&mut self, record: &Record, request: Request, op: Op) {
        if let Some(attempt) = self.latest_attempt(request)
            && attempt.is_waiting()
        {
            attempt.time_out(record.at);
        }
        let has_failed = true;
        self.finish(request, record.at, has_failed);
        if let Op::Write { value, .. } = op
            && value != DELETED
        {
            self.abandoned_writes.insert(value, request);
        }
    }

    /// Forgets what is no longer needed of a request that has ended.
    fn finish(&mut self, request: Request, at: Instant, has_failed: bool) {
        // Keep everything, because a service graph reports the reason for a failure only after the
        // request has ended.
        if has_failed && self.is_service_graph {
            return;
        }
        let Some(history) = self.requests.get_mut(&request) else { return };
        history.is_served = !has_failed;
        // A response that arrives from now on changes nothing for the client.
        for attempt in history.attempts.iter_mut().filter(|attempt| attempt.is_waiting()) {
            attempt.end(AttemptOutcome::Unharmed, at);
        }

        for event in std::mem::take(&mut history.events) {
            self.in_flight.remove(&event);
            let Some(requests) = self.handlers.get_mut(&event) else { continue };
            requests.retain(|other| *other != request);
            if requests.is_empty() {
                self.handlers.remove(&event);
            }
        }
        // A request that succeeded in time needs no explanation.
        if !has_failed && at.since(history.began) <= self.slo {
            self.requests.remove(&request);
        }
    }

    /// Records that the client worked on `request` while it handled an event, unless the request
    /// has finished.
    fn add_handler(&mut self, handler: EventId, request: Request) {
        if let Some(history) = self.requests.get_mut(&request)
            && !history.is_finished()
        {
            history.events.push(handler);
            self.handlers.entry(handler).or_default().push(request);
        }
    }

    fn history_handled_by(&mut self, handler: EventId) -> Option<&mut History> {
        let request = self.handlers.get(&handler)?.first()?;
        self.requests.get_mut(request)
    }

    fn latest_attempt(&mut self, request: Request) -> Option<&mut Attempt> {
        self.requests.get_mut(&request)?.attempts.last_mut()
    }

    fn attempts(&self, request: Request) -> &[Attempt] {
        self.requests.get(&request).map_or(&[], |history| &history.attempts)
    }

    /// Returns whether the first running node that a request reached served it without delay.
    pub(crate) fn is_served_at_once(&self, request: Request) -> bool {
        let Some(history) = self.requests.get(&request) else { return false };
        history.is_served
            && history.attempts.iter().all(|attempt| match attempt.outcome {
                // This attempt reached no node.
                Some(AttemptOutcome::TimedOut(Some(_))) => true,
                // "Without delay" means within half of the SLO.
                Some(AttemptOutcome::Unharmed) => {
                    attempt.ended.since(attempt.start.at).0 * 2 <= self.slo.0
                }
                _ => false,
            })
    }

    /// Returns whether a request is a read in a commit protocol, which one participant answers
    /// alone.
    pub(crate) fn is_local_read(&self, request: Request) -> bool {
        self.runs_transactions && self.requests.get(&request).is_some_and(|history| history.is_read)
    }

    /// Returns whether a request ended with a rejection or an abort.
    pub(crate) fn is_rejected(&self, request: Request) -> bool {
        self.attempts(request)
            .last()
            .is_some_and(|attempt| attempt.outcome == Some(AttemptOutcome::Rejected))
    }

    /// Lists the nodes to which the attempts of a failed or slow request were sent.
    pub(crate) fn nodes(&self, request: Request) -> BTreeSet<Address> {
        self.attempts(request).iter().flat_map(|attempt| &attempt.nodes).copied().collect()
    }
}

/// Returns the request that a `CALL` from `client`, or an `ANSWER` to it, belongs to.
pub(super) const fn request_of(client: Address, message: &MessageSummary) -> Request {
    let serial = message.values[0] as u32;
    (client, serial)
}
