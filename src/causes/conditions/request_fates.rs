//! Follows each client request through its attempts, to say what became of those that were harmed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::condition_kind::ConditionKind;
use super::condition_log::{Citation, Condition, Fact, Occurrence, Series, Support};
use crate::lab::Scenario;
use crate::lab::scenario::facts::RefusedWrite;
use crate::lab::scenario::facts::TimerPurpose;

use crate::oracles::finding_facts::Request;
use crate::sim::client::{ANSWER, CALL, DELETED};
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{
    Address, CallEvent, CallFailure, ClientReport, DropReason, EventId, EventKind, Instant, Op,
    Outcome, Record, Span,
};

/// What became of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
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

impl Fate {
    pub const fn has_reason(self) -> bool {
        matches!(self, Fate::TimedOut(Some(_)) | Fate::Shed | Fate::Failed(_))
            && !matches!(self, Fate::Failed(CallFailure::Error))
    }
}

#[derive(Clone, Debug)]
struct Attempt {
    /// The attempt's first message, or its failure if it was never sent.
    start: Citation,
    /// The event that the client was handling.
    handler: EventId,
    nodes: Vec<Address>,
    losses: Vec<DropReason>,
    /// `None` while the client is waiting.
    fate: Option<Fate>,
    ended: Instant,
}

impl Attempt {
    fn end(&mut self, fate: Fate, at: Instant) {
        (self.fate, self.ended) = (Some(fate), at);
    }

    fn time_out(&mut self, at: Instant) {
        let is_lost = self.losses.len() >= self.nodes.len()
            && self.losses.iter().all(|loss| *loss == self.losses[0]);
        self.end(Fate::TimedOut(self.losses.first().copied().filter(|_| is_lost)), at);
    }
}

#[derive(Debug, Default)]
struct History {
    called: Instant,
    attempts: Vec<Attempt>,
    /// The request's keys in `handlers` and `in_flight`.
    events: Vec<EventId>,
    is_served: bool,
    is_read: bool,
}

/// The attempts of every request that is open, failed or was slow.
#[derive(Debug, Default)]
pub(crate) struct RequestFates {
    slo: Span,
    is_service_graph: bool,
    /// Whether a refusal is a correct answer, such as that another value is already chosen.
    may_decline: bool,
    runs_transactions: bool,
    requests: BTreeMap<Request, History>,
    /// The requests that a client worked on while it handled an event. A timer cites the event that
    /// armed it, and only this leads from the timer back to its request. A burst starts several.
    handlers: BTreeMap<EventId, Vec<Request>>,
    /// The request and the index of the attempt that each message belongs to.
    in_flight: BTreeMap<EventId, (Request, usize)>,
    /// The writes whose clients gave up, by value.
    abandoned_writes: BTreeMap<u64, Request>,
    /// The first read of each value. It can come before the writer gives up.
    first_reads: BTreeMap<u64, Citation>,
}

impl RequestFates {
    pub fn new(scenario: &Scenario) -> RequestFates {
        let (slo, is_service_graph) = (scenario.bounds.on_time, scenario.services().is_some());
        let may_decline = scenario.protocol.facts().refused_write != RefusedWrite::Failure;
        let runs_transactions = scenario.protocol.facts().runs_transactions;
        RequestFates {
            slo,
            is_service_graph,
            may_decline,
            runs_transactions,
            ..RequestFates::default()
        }
    }

    pub fn observe(&mut self, record: &Record) {
        let Some(cause) = record.because.first().map(|cause| cause.id()) else { return };
        if let EventKind::Withheld { why, .. } = record.what
            && let Some((request, index)) = self.in_flight.remove(&cause)
            && let Some(history) = self.requests.get_mut(&request)
        {
            history.attempts[index].losses.push(why);
        }
        let Some(client @ Address::Client(_)) = record.who else { return };
        match &record.what {
            EventKind::Client(report) => self.on_report(record, report, cause),
            EventKind::Sent { to, detail } if detail.kind == &CALL => {
                self.on_send(record, (client, detail.values[0] as u32), *to, cause);
            }
            EventKind::Delivered { from, detail } if detail.kind == &ANSWER => {
                let request = (client, detail.values[0] as u32);
                self.link(record.id, request);
                // If the response is the result, the record that ends the request corrects this.
                if let Some(attempt) = self.latest(request)
                    && attempt.fate.is_none()
                    && attempt.nodes == [*from]
                {
                    let is_shed = attempt.losses == [DropReason::Shed];
                    attempt.end(if is_shed { Fate::Shed } else { Fate::TurnedAway }, record.at);
                }
            }
            EventKind::Fired { timer } => self.on_timer(record, TimerPurpose::of(timer), cause),
            EventKind::Call(CallEvent::Failed { instance, why, .. }) => {
                self.on_failure(record, instance.is_some(), *why, cause);
            }
            _ => {}
        }
    }

    fn latest(&mut self, request: Request) -> Option<&mut Attempt> {
        self.requests.get_mut(&request)?.attempts.last_mut()
    }

    fn link(&mut self, handler: EventId, request: Request) {
        if let Some(history) = self.requests.get_mut(&request)
            && !history.events.is_empty()
        {
            history.events.push(handler);
            self.handlers.entry(handler).or_default().push(request);
        }
    }

    fn on_send(&mut self, record: &Record, request: Request, to: Address, handler: EventId) {
        let Some(History { attempts, events, .. }) = self.requests.get_mut(&request) else {
            return;
        };
        match attempts.last_mut() {
            Some(broadcast) if broadcast.handler == handler => broadcast.nodes.push(to),
            previous => {
                // A service graph gives the reason for every failure. Without one, the attempt
                // succeeded, and the request goes on to its next service.
                if let Some(previous) = previous
                    && self.is_service_graph
                    && previous.fate == Some(Fate::TurnedAway)
                {
                    previous.fate = Some(Fate::Unharmed);
                }
                let (start, nodes, losses) = (Citation::of(record), vec![to], Vec::new());
                attempts.push(Attempt {
                    start,
                    handler,
                    nodes,
                    losses,
                    fate: None,
                    ended: record.at,
                });
            }
        }
        events.push(record.id);
        self.in_flight.insert(record.id, (request, attempts.len() - 1));
    }

    fn on_timer(&mut self, record: &Record, purpose: Option<TimerPurpose>, armed: EventId) {
        if !matches!(purpose, Some(TimerPurpose::Attempt | TimerPurpose::Retry)) {
            return;
        }
        let Some(waiting) = self.handlers.get_mut(&armed).filter(|it| !it.is_empty()) else {
            return;
        };
        let is_unanswered = |request: &Request| {
            let attempt = self.requests.get(request).and_then(|it| it.attempts.last());
            attempt.is_some_and(|it| it.handler == armed && it.fate.is_none())
        };
        let request = waiting.remove(waiting.iter().position(is_unanswered).unwrap_or(0));
        self.link(record.id, request);
        if let Some(attempt) = self.latest(request)
            && purpose == Some(TimerPurpose::Attempt)
            && attempt.handler == armed
        {
            attempt.time_out(record.at);
        }
    }

    fn on_failure(&mut self, record: &Record, is_sent: bool, why: CallFailure, handler: EventId) {
        let request = self.handlers.get(&handler).and_then(|requests| requests.first());
        let Some(history) = request.and_then(|it| self.requests.get_mut(it)) else { return };
        if !is_sent {
            let (start, (nodes, losses)) = (Citation::of(record), Default::default());
            let fate = Some(Fate::Failed(why));
            history.attempts.push(Attempt {
                start,
                handler,
                nodes,
                losses,
                fate,
                ended: record.at,
            });
        } else if let Some(attempt) = history.attempts.iter_mut().rfind(|it| it.handler != handler)
            && !matches!(why, CallFailure::Timeout | CallFailure::Deadline)
        {
            attempt.end(Fate::Failed(why), record.at);
        }
    }

    fn on_report(&mut self, record: &Record, report: &ClientReport, handler: EventId) {
        match *report {
            ClientReport::Called { call, op, .. } => {
                let (request, events) = ((call.client, call.serial), vec![record.id]);
                let is_read = matches!(op, Op::Read { .. });
                let history = History { called: record.at, events, is_read, ..History::default() };
                self.requests.insert(request, history);
                self.link(handler, request);
            }
            ClientReport::Returned { call, outcome, .. } => {
                let request = (call.client, call.serial);
                let is_rejected =
                    outcome == Outcome::Busy || outcome == Outcome::Refused && !self.may_decline;
                if let Some(attempt) = self.latest(request)
                    && (is_rejected || attempt.fate == Some(Fate::TurnedAway))
                {
                    attempt
                        .end(if is_rejected { Fate::Rejected } else { Fate::Unharmed }, record.at);
                }
                self.finish(request, record.at, is_rejected || outcome == Outcome::IN_PART);
                if let Outcome::Read(Some(value)) = outcome {
                    self.first_reads.entry(value).or_insert(Citation::of(record));
                }
            }
            ClientReport::GaveUp { call, op } => {
                let request = (call.client, call.serial);
                if let Some(attempt) = self.latest(request).filter(|it| it.fate.is_none()) {
                    attempt.time_out(record.at);
                }
                self.finish(request, record.at, true);
                if let Op::Write { value, .. } = op
                    && value != DELETED
                {
                    self.abandoned_writes.insert(value, request);
                }
            }
            _ => {}
        }
    }

    /// Forgets what is no longer needed of a request that has ended.
    fn finish(&mut self, request: Request, at: Instant, has_failed: bool) {
        // A service graph gives the reason for a failure only after the request has ended.
        let history =
            self.requests.get_mut(&request).filter(|_| !(has_failed && self.is_service_graph));
        let Some(history) = history else { return };
        history.is_served = !has_failed;
        // A response that arrives from now on changes nothing for the client.
        for attempt in history.attempts.iter_mut().filter(|it| it.fate.is_none()) {
            attempt.end(Fate::Unharmed, at);
        }
        for event in std::mem::take(&mut history.events) {
            self.in_flight.remove(&event);
            self.handlers.entry(event).or_default().retain(|other| *other != request);
            if self.handlers[&event].is_empty() {
                self.handlers.remove(&event);
            }
        }
        if !has_failed && at.since(history.called) <= self.slo {
            self.requests.remove(&request);
        }
    }

    /// Returns whether the first running node that a request reached served it without delay.
    pub fn is_served_at_once(&self, request: Request) -> bool {
        let is_no_wait = |it: &Attempt| match it.fate {
            Some(Fate::TimedOut(Some(_))) => true,
            Some(Fate::Unharmed) => it.ended.since(it.start.at).0 * 2 <= self.slo.0,
            _ => false,
        };
        self.requests
            .get(&request)
            .is_some_and(|it| it.is_served && it.attempts.iter().all(is_no_wait))
    }

    /// Returns whether a request is a read in a commit protocol, which one participant answers alone.
    pub fn is_local_read(&self, request: Request) -> bool {
        self.runs_transactions && self.requests.get(&request).is_some_and(|history| history.is_read)
    }

    /// Returns whether a request ended with a rejection or an abort.
    pub fn is_rejected(&self, request: Request) -> bool {
        let last = self.requests.get(&request).and_then(|history| history.attempts.last());
        last.is_some_and(|attempt| attempt.fate == Some(Fate::Rejected))
    }

    /// Lists the nodes to which the attempts of a harmed request were sent.
    pub fn nodes(&self, request: Request) -> BTreeSet<Address> {
        let attempts = self.requests.get(&request).into_iter().flat_map(|it| &it.attempts);
        attempts.flat_map(|it| &it.nodes).copied().collect()
    }

    /// Returns the conditions that say what became of the `harmed` requests: the main fates of their
    /// attempts, and whether writes took effect although they failed.
    pub fn of(&self, harmed: &BTreeSet<Request>) -> Vec<Condition> {
        let histories = harmed.iter().filter_map(|request| self.requests.get(request));
        let mut by_fate: SmallMap<Fate, Vec<&Attempt>> = SmallMap::new();
        for attempt in histories.flat_map(|history| &history.attempts) {
            by_fate.entry(attempt.fate.unwrap_or(Fate::Unharmed)).or_default().push(attempt);
        }
        let mut by_fate = Vec::from_iter(by_fate);
        // Redirects are routine, and a timeout without a known reason says little.
        let rank = |fate| {
            [Fate::TimedOut(None), Fate::TurnedAway, Fate::Unharmed]
                .iter()
                .position(|it| *it == fate)
        };
        let most = by_fate.iter().filter(|it| rank(it.0) < Some(1)).map(|it| it.1.len()).max();
        by_fate.retain(|(fate, all)| {
            most.is_none_or(|most| rank(*fate) < Some(1) && all.len() * 3 >= most)
        });
        by_fate.order_by_key(|(fate, attempts)| (rank(*fate), Reverse(attempts.len())));
        by_fate.truncate(if most.is_some() { 2 } else { 1 });
        let (mut fates, mut events) = (Vec::new(), Vec::new());
        for (size, (fate, attempts)) in (0..).zip(&by_fate) {
            fates.push((*fate, attempts.iter().flat_map(|it| it.nodes.iter().copied()).collect()));
            events.extend(attempts.iter().map(|it| Occurrence { record: it.start, size }));
        }
        let first_end = by_fate.first().and_then(|(_, all)| all.iter().map(|it| it.ended).min());
        let attempts = first_end.map(|at| series(ConditionKind::Attempts(fates), at, events));
        let read = self.abandoned_writes.iter().filter_map(|(value, write)| {
            Some((write, Occurrence { record: *self.first_reads.get(value)?, size: *value }))
        });
        let first = read.clone().filter(|it| harmed.contains(it.0)).map(|it| it.1.record.at).min();
        let read = first
            .map(|at| series(ConditionKind::FailedWriteRead, at, read.map(|it| it.1).collect()));
        attempts.into_iter().chain(read).collect()
    }
}

fn series(kind: ConditionKind, began: Instant, mut events: Vec<Occurrence>) -> Condition {
    events.order_by_key(|event| event.record);
    Condition { fact: Fact::of_cluster(kind), support: Support::Series(Series { began, events }) }
}
