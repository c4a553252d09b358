//! The harm in one run, kept so that it can be counted as of any earlier time.

use std::collections::BTreeMap;

use crate::causes::counterfactual::leader_swap::Leaders;
use crate::lab::Session;
use crate::lab::assessment::Bar;
use crate::lab::session::read_checker::{BadRead, ReadChecker};
use crate::lab::session::request_log::{Contract, Status};
use crate::lab::session::silent_stalls::SilentStalls;
use crate::oracles::client_harm::Harm;
use crate::oracles::finding_facts::Request;
use crate::oracles::{Signal, Subject};
use crate::sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, Record};

/// What a request can suffer, as the lanes count it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    /// A read returned a value that no client wrote.
    Corrupt,
    Stale,
    Failed,
    Partial,
    Slow,
    /// It is overdue, and may yet fail.
    Waiting,
}

#[derive(Clone, Copy, Debug)]
struct Entry {
    fate: Fate,
    began: Instant,
    ended: Instant,
}

#[derive(Debug)]
pub(super) struct Ledger {
    contract: Contract,
    reads: Option<ReadChecker>,
    open: BTreeMap<Request, Instant>,
    /// The finished requests that suffered. One that was both stale and slow has two entries.
    entries: Vec<Entry>,
    /// Each violation with its start and, unless it still lasts, its end.
    violations: Vec<(&'static str, Subject, Instant, Option<Instant>)>,
    pub silent_stalls: SilentStalls,
    pub leaders: Leaders,
}

impl Ledger {
    pub fn new(session: &Session) -> Ledger {
        let (scenario, contract) = (session.scenario(), session.requests().contract);
        Ledger {
            // The lanes of a service graph without an SLO call a request slow by this bound.
            contract: contract.with_slo(scenario.bounds.on_time),
            reads: ReadChecker::new(scenario),
            open: BTreeMap::new(),
            entries: Vec::new(),
            violations: Vec::new(),
            silent_stalls: SilentStalls::default(),
            leaders: Leaders::default(),
        }
    }

    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        signals.iter().for_each(|signal| self.observe_signal(signal));
        self.leaders.observe(record);
        if let Some(reads) = &mut self.reads {
            reads.observe(record);
        }
        let (call, result) = match record.what {
            _ if !matches!(record.who, Some(Address::Client(_))) => return,
            EventKind::Client(ClientReport::Called { call, .. }) => {
                self.open.insert((call.client, call.serial), record.at);
                return;
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome, .. }) => {
                (call, Some((op, outcome)))
            }
            EventKind::Client(ClientReport::GaveUp { call, .. }) => (call, None),
            _ => return,
        };
        let Some(began) = self.open.remove(&(call.client, call.serial)) else { return };
        let outcome = result.map(|(_, outcome)| outcome);
        let status = self.contract.status(outcome, record.at.since(began));
        let read = match (result, &self.reads) {
            (Some((Op::Read { key }, Outcome::Read(value))), Some(reads)) => {
                reads.judge_read(key, value, began)
            }
            _ => None,
        };
        let fates = [
            (Fate::Corrupt, read == Some(BadRead::Wrong)),
            (Fate::Stale, read == Some(BadRead::Stale)),
            (Fate::Failed, status.is_failed()),
            (Fate::Partial, outcome == Some(Outcome::IN_PART)),
            (Fate::Slow, status == Status::Slow),
        ];
        for (fate, _) in fates.into_iter().filter(|(_, applies)| *applies) {
            self.entries.push(Entry { fate, began, ended: record.at });
        }
    }

    fn observe_signal(&mut self, signal: &Signal) {
        match signal {
            Signal::Raised(finding) => {
                let is_counted = Harm::of(finding).is_some_and(Harm::is_per_request)
                    && matches!(finding.subject, Subject::Call(..));
                if !is_counted {
                    // A safety violation is an event. It would otherwise hide every later one.
                    let end = finding.is_safety().then_some(finding.at);
                    self.violations.push((finding.property, finding.subject, finding.at, end));
                }
            }
            Signal::Cleared { property, subject, at, .. } => {
                let mut all = self.violations.iter_mut();
                if let Some((.., end)) = all.rfind(|it| (it.0, it.1) == (*property, *subject)) {
                    end.get_or_insert(*at);
                }
            }
        }
    }

    /// Lists what requests had suffered by `now`, each with the time at which its request began.
    pub fn fates(&self, now: Instant) -> impl Iterator<Item = (Fate, Instant)> {
        let is_overdue = move |began: Instant| self.contract.is_late(now.since(began));
        let finished = self.entries.iter().filter_map(move |it| match it.fate {
            fate if it.ended <= now => Some((fate, it.began)),
            Fate::Failed | Fate::Slow if is_overdue(it.began) => Some((Fate::Waiting, it.began)),
            _ => None,
        });
        let open = self.open.values().filter(move |began| is_overdue(**began));
        finished.chain(open.map(|began| (Fate::Waiting, *began)))
    }

    /// Returns the number of requests with `fate` that this run's own lanes show at `now`. They call
    /// overdue requests slow, unless one has failed while those were waiting.
    pub fn shown(&self, fate: Fate, now: Instant) -> u64 {
        let with = |fate| self.fates(now).filter(move |it| it.0 == fate).map(|it| it.1);
        let has_failed_since = |began| {
            let mut failed = self.entries.iter().filter(|it| it.fate == Fate::Failed);
            failed.any(|it| it.ended <= now && self.contract.is_late(it.ended.since(began)))
        };
        let is_waiting_slow =
            fate == Fate::Slow && !with(Fate::Waiting).min().is_some_and(has_failed_since);
        with(fate).chain(with(Fate::Waiting).filter(|_| is_waiting_slow)).count() as u64
    }

    /// Lists the periods until `now` in which `property` was violated.
    pub fn periods(&self, property: &'static str, now: Instant) -> impl Iterator<Item = Bar> {
        let raised = self.violations.iter().filter(move |it| it.0 == property && it.2 <= now);
        let raised = raised.map(move |&(.., start, end)| (start, end.unwrap_or(now)));
        let silent = self.silent_stalls.periods.iter();
        let silent = silent.filter(move |it| it.finding.property == property && it.first <= now);
        let all = raised.chain(silent.map(|it| (it.first, it.last)));
        all.map(move |(start, end)| Bar { start, end: end.min(now) })
    }
}
