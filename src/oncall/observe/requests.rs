//! Follows the clients' requests, and judges each one as it ends.

use std::collections::BTreeMap;

use super::ledger::Ledger;
use super::telemetry::{Traffic, tick_of};
use crate::lab::Scenario;
use crate::lab::session::read_checker::ReadChecker;
use crate::lab::session::request_log::{Contract, Status};
use crate::oncall::system::SLO;
use crate::sim::{ClientReport, EventKind, Instant, Op, Outcome, Record};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Ok,
    Slow,
    Failed,
    Wrong,
}

#[derive(Clone, Debug)]
pub(crate) struct Requests {
    contract: Contract,
    checker: Option<ReadChecker>,
    /// The start of each open request, by `CallId::key`.
    open: BTreeMap<u64, Instant>,
    /// The requests of each tick.
    pub traffic: Vec<Traffic>,
    /// The start and end of each bad request.
    pub bad: Vec<(Instant, Instant)>,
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
        let EventKind::Client(report) = record.what else { return };
        let (call, op, outcome) = match report {
            ClientReport::Called { call, .. } => {
                self.checker.iter_mut().for_each(|checker| checker.observe(record));
                self.open.insert(call.key(), record.at);
                self.tick(record.at).started += 1;
                return;
            }
            ClientReport::Returned { call, op, outcome } => (call, op, Some(outcome)),
            ClientReport::GaveUp { call, op } => (call, op, None),
            _ => return,
        };
        let Some(began) = self.open.remove(&call.key()) else { return };
        self.checker.iter_mut().for_each(|checker| checker.observe(record));
        let verdict = self.judge(op, outcome, (began, record.at));
        if verdict != Verdict::Ok {
            self.bad.push((began, record.at));
        }
        let tick = self.tick(record.at);
        *match verdict {
            Verdict::Ok => &mut tick.ok,
            Verdict::Slow => &mut tick.slow,
            Verdict::Failed => &mut tick.failed,
            Verdict::Wrong => &mut tick.wrong,
        } += 1;
    }

    pub(super) fn judge(
        &self,
        op: Op,
        outcome: Option<Outcome>,
        (began, ended): (Instant, Instant),
    ) -> Verdict {
        if let (Some(checker), Op::Read { key }, Some(Outcome::Read(value))) =
            (&self.checker, op, outcome)
            && checker.judge_read(key, value, began).is_some()
        {
            return Verdict::Wrong;
        }
        match self.contract.status(outcome.filter(|it| it.failure().is_none()), ended.since(began))
        {
            status if status.is_failed() => Verdict::Failed,
            Status::Slow => Verdict::Slow,
            _ => Verdict::Ok,
        }
    }

    fn tick(&mut self, at: Instant) -> &mut Traffic {
        let tick = tick_of(at);
        self.traffic.resize(self.traffic.len().max(tick + 1), Traffic::default());
        &mut self.traffic[tick]
    }
}
