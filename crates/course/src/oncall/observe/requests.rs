//! Follows the clients' requests through the trace, and classifies each one as it ends.
//!
//! A request is *bad* if it is slow, fails or returns wrong data.

use std::collections::BTreeMap;

use faultlab_lab::Scenario;
use faultlab_lab::session::read_checker::ReadChecker;
use faultlab_lab::session::request_log::{Contract, Status};
use faultlab_sim::{ClientReport, EventKind, Instant, Op, Outcome, Record};

use super::ledger::Ledger;
use super::telemetry::{Traffic, tick_of};
use crate::oncall::system::SLO;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Ok,
    Slow,
    Failed,
    Wrong,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadRequest {
    pub(crate) began: Instant,
    pub(crate) ended: Instant,
}

#[derive(Clone, Debug)]
pub struct Requests {
    /// Decides whether a request has failed or is slow.
    contract: Contract,
    /// Finds stale and corrupt reads, if the system stores data.
    checker: Option<ReadChecker>,
    /// The start of each open request, by `CallId::key`.
    open: BTreeMap<u64, Instant>,
    /// The requests of each tick.
    pub traffic: Vec<Traffic>,
    pub bad: Vec<BadRequest>,
    pub ledger: Ledger,
}

impl Requests {
    pub(super) fn new(scenario: &Scenario) -> Requests {
        Requests {
            contract: Contract::of(scenario).with_slo(SLO),
            checker: ReadChecker::new(scenario),
            open: BTreeMap::new(),
            traffic: Vec::new(),
            bad: Vec::new(),
            ledger: Ledger::default(),
        }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        self.ledger.observe(record);
        match record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => self.begin(call.key(), record),
            EventKind::Client(ClientReport::Returned { call, op, outcome }) => {
                self.end(call.key(), op, Some(outcome), record);
            }
            EventKind::Client(ClientReport::Abandoned { call, op }) => {
                self.end(call.key(), op, None, record);
            }
            _ => {}
        }
    }

    fn begin(&mut self, request: u64, record: &Record) {
        if let Some(checker) = &mut self.checker {
            checker.observe(record);
        }
        self.open.insert(request, record.at);
        self.traffic_at(record.at).started += 1;
    }

    fn end(&mut self, request: u64, op: Op, outcome: Option<Outcome>, record: &Record) {
        let Some(began) = self.open.remove(&request) else { return };
        if let Some(checker) = &mut self.checker {
            checker.observe(record);
        }

        let ended = record.at;
        let verdict = self.judge(op, outcome, began, ended);
        if verdict != Verdict::Ok {
            self.bad.push(BadRequest { began, ended });
        }
        let traffic = self.traffic_at(ended);
        match verdict {
            Verdict::Ok => traffic.ok += 1,
            Verdict::Slow => traffic.slow += 1,
            Verdict::Failed => traffic.failed += 1,
            Verdict::Wrong => traffic.wrong += 1,
        }
    }

    /// Classifies a request. It has no `outcome` if the client timed out.
    pub(super) fn judge(
        &self,
        op: Op,
        outcome: Option<Outcome>,
        began: Instant,
        ended: Instant,
    ) -> Verdict {
        if let Some(checker) = &self.checker
            && let Op::Read { key } = op
            && let Some(Outcome::Read(value)) = outcome
            && checker.judge_read(key, value, began).is_some()
        {
            return Verdict::Wrong;
        }
        let success = outcome.filter(|outcome| outcome.failure().is_none());
        match self.contract.status(success, ended.since(began)) {
            status if status.is_failed() => Verdict::Failed,
            Status::Slow => Verdict::Slow,
            _ => Verdict::Ok,
        }
    }

    /// Returns the counts of the tick that contains `at`.
    fn traffic_at(&mut self, at: Instant) -> &mut Traffic {
        let tick = tick_of(at);
        if self.traffic.len() <= tick {
            self.traffic.resize(tick + 1, Traffic::default());
        }
        &mut self.traffic[tick]
    }
}
