//! A [`Ledger`] records the harmed requests and the violations of one run, so that they can be
//! counted as of any earlier time. The counts agree with those in the UI's chart of failures.
//!
//! Call `observe` with each trace record and its *signals*, by which the oracles (property
//! checkers) raise and clear violations. Then query the ledger with a time `now`.

use std::collections::BTreeMap;

use faultlab_lab::Session;
use faultlab_lab::assessment::Bar;
use faultlab_lab::session::read_checker::{BadRead, ReadChecker};
use faultlab_lab::session::request_log::{Contract, Status};
use faultlab_lab::session::silent_stalls::SilentStalls;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::oracles::{Signal, Subject};
use faultlab_sim::{Address, CallId, ClientReport, EventKind, Instant, Op, Outcome, Record};

use crate::causes::counterfactual::leader_swap::Leaders;

/// A kind of harm to one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestHarm {
    /// A read returned a value that no client wrote.
    Corrupt,
    Stale,
    Failed,
    Partial,
    Slow,
    /// The request is overdue, and may yet fail.
    Waiting,
}

/// A request that had been harmed by a given time.
pub(super) struct HarmedRequest {
    pub harm: RequestHarm,
    pub began: Instant,
}

#[derive(Clone, Copy, Debug)]
struct FinishedRequest {
    harm: RequestHarm,
    began: Instant,
    ended: Instant,
}

#[derive(Debug)]
struct Violation {
    property: &'static str,
    subject: Subject,
    start: Instant,
    /// `None` while the violation lasts.
    end: Option<Instant>,
}

#[derive(Debug)]
pub(super) struct Ledger {
    /// Decides whether a request was slow or failed.
    contract: Contract,
    read_checker: Option<ReadChecker>,
    /// When each unfinished request began.
    pending: BTreeMap<Request, Instant>,
    /// The finished requests that were harmed. One that was both stale and slow has two entries.
    finished: Vec<FinishedRequest>,
    violations: Vec<Violation>,
    /// The stalls that no signal reports, because only the passing of time causes them.
    pub silent_stalls: SilentStalls,
    pub leaders: Leaders,
}

impl Ledger {
    pub(crate) fn new(session: &Session) -> Ledger {
        let scenario = session.scenario();
        Ledger {
            // If a service graph has no SLO, use the scenario's latency bound, as the chart does.
            contract: session.requests().contract.with_slo(scenario.bounds.on_time),
            read_checker: ReadChecker::new(scenario),
            pending: BTreeMap::new(),
            finished: Vec::new(),
            violations: Vec::new(),
            silent_stalls: SilentStalls::default(),
            leaders: Leaders::default(),
        }
    }

    pub(crate) fn observe(&mut self, record: &Record, signals: &[Signal]) {
        for signal in signals {
            self.observe_signal(signal);
        }
        self.leaders.observe(record);
        if let Some(checker) = &mut self.read_checker {
            checker.observe(record);
        }

        if !matches!(record.who, Some(Address::Client(_))) {
            return;
        }
        match record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => {
                self.pending.insert((call.client, call.serial), record.at);
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome, .. }) => {
                self.finish_request(call, record.at, Some((op, outcome)));
            }
            EventKind::Client(ClientReport::Abandoned { call, .. }) => {
                self.finish_request(call, record.at, None);
            }
            _ => {}
        }
    }

    /// Records each kind of harm that a request suffered. `response` is `None` if the client gave
    /// up.
    fn finish_request(&mut self, call: CallId, ended: Instant, response: Option<(Op, Outcome)>) {
        let Some(began) = self.pending.remove(&(call.client, call.serial)) else { return };
        let outcome = response.map(|(_, outcome)| outcome);
        let status = self.contract.status(outcome, ended.since(began));
        let bad_read = match (response, &self.read_checker) {
            (Some((Op::Read { key }, Outcome::Read(value))), Some(checker)) => {
                checker.judge_read(key, value, began)
            }
            _ => None,
        };

        let harms = [
            (RequestHarm::Corrupt, bad_read == Some(BadRead::Wrong)),
            (RequestHarm::Stale, bad_read == Some(BadRead::Stale)),
            (RequestHarm::Failed, status.is_failed()),
            (RequestHarm::Partial, outcome == Some(Outcome::IN_PART)),
            (RequestHarm::Slow, status == Status::Slow),
        ];
        for (harm, applies) in harms {
            if applies {
                self.finished.push(FinishedRequest { harm, began, ended });
            }
        }
    }

    fn observe_signal(&mut self, signal: &Signal) {
        match signal {
            Signal::Raised(finding) => {
                // Skip a finding about one harmed request, because `finish_request` records that.
                let is_counted_as_request = Harm::of(finding).is_some_and(Harm::is_per_request)
                    && matches!(finding.subject, Subject::Call(..));
                if is_counted_as_request {
                    return;
                }
                self.violations.push(Violation {
                    property: finding.property,
                    subject: finding.subject,
                    start: finding.at,
                    // A safety violation ends at once. It would otherwise hide every later one.
                    end: finding.is_safety().then_some(finding.at),
                });
            }
            Signal::Cleared { property, subject, at, .. } => {
                let latest = self.violations.iter_mut().rfind(|violation| {
                    violation.property == *property && violation.subject == *subject
                });
                if let Some(violation) = latest {
                    violation.end.get_or_insert(*at);
                }
            }
        }
    }

    /// Lists the requests that had been harmed by `now`, once for each kind of harm.
    pub(crate) fn harmed_requests(&self, now: Instant) -> impl Iterator<Item = HarmedRequest> {
        let is_overdue = move |began: Instant| self.contract.is_late(now.since(began));
        let finished = self.finished.iter().filter_map(move |request| {
            let could_be_late = matches!(request.harm, RequestHarm::Failed | RequestHarm::Slow);
            let harm = if request.ended <= now {
                request.harm
            } else if could_be_late && is_overdue(request.began) {
                // The request ended after `now`, so at `now` it was only overdue.
                RequestHarm::Waiting
            } else {
                return None;
            };
            Some(HarmedRequest { harm, began: request.began })
        });
        let overdue = self.pending.values().copied().filter(move |began| is_overdue(*began));
        finished.chain(overdue.map(|began| HarmedRequest { harm: RequestHarm::Waiting, began }))
    }

    /// Lists the start times of the requests that had suffered `harm` by `now`.
    pub(crate) fn start_times(
        &self,
        harm: RequestHarm,
        now: Instant,
    ) -> impl Iterator<Item = Instant> {
        self.harmed_requests(now)
            .filter(move |request| request.harm == harm)
            .map(|request| request.began)
    }

    /// Returns the number of requests with `harm` that the chart of this run shows at `now`. The
    /// chart counts overdue requests as slow, unless a request has failed since the oldest of them
    /// became overdue.
    pub(crate) fn displayed_count(&self, harm: RequestHarm, now: Instant) -> u64 {
        let mut count = self.start_times(harm, now).count();
        if harm == RequestHarm::Slow && !self.has_failure_while_waiting(now) {
            count += self.start_times(RequestHarm::Waiting, now).count();
        }
        count as u64
    }

    /// Returns whether a request has failed since the oldest waiting request became overdue.
    fn has_failure_while_waiting(&self, now: Instant) -> bool {
        let Some(oldest_start) = self.start_times(RequestHarm::Waiting, now).min() else {
            return false;
        };
        self.finished.iter().any(|request| {
            request.harm == RequestHarm::Failed
                && request.ended <= now
                && self.contract.is_late(request.ended.since(oldest_start))
        })
    }

    /// Lists the periods until `now` in which `property` was violated.
    pub(crate) fn periods(
        &self,
        property: &'static str,
        now: Instant,
    ) -> impl Iterator<Item = Bar> {
        let raised =
            self.violations.iter().filter(move |violation| violation.property == property).map(
                move |violation| Bar { start: violation.start, end: violation.end.unwrap_or(now) },
            );
        let silent = self
            .silent_stalls
            .periods
            .iter()
            .filter(move |stall| stall.finding.property == property)
            .map(|stall| Bar { start: stall.first, end: stall.last });
        raised
            .chain(silent)
            .filter(move |period| period.start <= now)
            .map(move |period| Bar { end: period.end.min(now), ..period })
    }
}
