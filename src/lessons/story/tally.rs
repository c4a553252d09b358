//! What only the trace of a run can tell: counts, verdicts and the fate of each client's request.

use std::collections::{BTreeMap, BTreeSet};

use super::format::Series;
use super::picture::Chart;
use crate::lab::Session;
use crate::oracles::finding_facts::Request;
use crate::sim::{
    Address, CallId, ClientReport, DecisionKind, EventId, EventKind, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, Record, Span,
};

#[derive(Clone, Copy, Debug)]
pub(super) enum Fate {
    Waiting,
    TimedOut,
    Answered(Outcome),
}

/// What has happened since counting began.
#[derive(Clone, Debug, Default)]
pub(super) struct Counts {
    pub since: (Instant, EventId),
    /// For each series, the count in each second.
    seconds: BTreeMap<Series, Vec<u64>>,
    pub slowest: Option<Span>,
    pub elections: u64,
    pub alarms: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Tally {
    pub counts: Counts,
    open: BTreeMap<Request, Instant>,
    pub latest: BTreeMap<Address, (u32, Op, Fate)>,
    /// Each observer, with a node that it suspects.
    pub suspicions: BTreeSet<(Address, Address)>,
    pub unhealthy: BTreeSet<Address>,
    /// The node that was elected last.
    pub leader: Option<Address>,
    /// The requests that the leader has executed, in order, with the event that made it do so.
    pub applied: Vec<(Request, Option<EventId>)>,
}

impl Series {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Series::Requests => "requests",
            Series::Retries => "retries",
            Series::Served => "served",
            Series::Failed => "failed",
            Series::Slow => "slow",
        }
    }
}

impl Chart {
    /// Reads the new requests, the retries and the requests served in a period of any run.
    pub(crate) fn of_load(session: &Session, (start, end): (Instant, Instant)) -> Chart {
        let mut tally = Tally::default();
        tally.counts.since.0 = start;
        let records: Vec<_> = session.newest_records().take_while(|it| it.at >= start).collect();
        for record in records.into_iter().rev() {
            tally.observe(session, record);
        }
        let seconds = (end.since(start).0 / 1_000_000).max(1) as usize;
        let series = [Series::Requests, Series::Retries, Series::Served]
            .map(|it| (it.name(), tally.rates(it, session.clock().min(end), seconds)));
        let top = series.iter().flat_map(|it| &it.1).copied().max().unwrap_or(0);
        Chart { seconds, top, series: series.into() }
    }
}

impl Tally {
    pub fn restart(&mut self, session: &Session) {
        self.counts =
            Counts { since: (session.clock(), session.next_record()), ..Counts::default() };
    }

    fn count(&mut self, series: Series, at: Instant) {
        let second = (at.since(self.counts.since.0).0 / 1_000_000) as usize;
        let counts = self.counts.seconds.entry(series).or_default();
        counts.resize(counts.len().max(second + 1), 0);
        counts[second] += 1;
    }

    pub fn total(&self, series: Series) -> u64 {
        self.counts.seconds.get(&series).into_iter().flatten().sum()
    }

    /// Lists the counts of the latest whole seconds.
    pub fn rates(&self, series: Series, now: Instant, seconds: usize) -> Vec<u64> {
        let whole = (now.since(self.counts.since.0).0 / 1_000_000) as usize;
        let count =
            |second| self.counts.seconds.get(&series).and_then(|it| it.get(second)).copied();
        (whole.saturating_sub(seconds)..whole).map(|it| count(it).unwrap_or(0)).collect()
    }

    fn end(&mut self, call: CallId, fate: Fate, at: Instant, slo: Span) {
        let Some(began) = self.open.remove(&(call.client, call.serial)) else { return };
        if let Some(latest) = self.latest.get_mut(&call.client).filter(|it| it.0 == call.serial) {
            latest.2 = fate;
        }
        if !matches!(fate, Fate::Answered(Outcome::Written | Outcome::Read(_))) {
            return self.count(Series::Failed, at);
        }
        self.count(Series::Served, at);
        self.counts.slowest = self.counts.slowest.max(Some(at.since(began)));
        if at.since(began) > slo {
            self.count(Series::Slow, at);
        }
    }

    pub fn observe(&mut self, session: &Session, record: &Record) {
        use {ClientReport as C, ProtocolEvent as P};
        let (Some(who), at, slo) = (record.who, record.at, session.scenario().bounds.on_time)
        else {
            return;
        };
        let (cause, is_client) =
            (record.because.first().map(|it| it.id()), matches!(who, Address::Client(_)));
        match record.what {
            EventKind::Client(C::Called { call, op }) if is_client => {
                self.open.insert((who, call.serial), at);
                self.latest.insert(who, (call.serial, op, Fate::Waiting));
                self.count(Series::Requests, at);
            }
            EventKind::Client(C::Retried { .. }) if is_client => self.count(Series::Retries, at),
            EventKind::Client(C::Returned { call, outcome, .. }) => {
                self.end(call, Fate::Answered(outcome), at, slo);
            }
            EventKind::Client(C::GaveUp { call, .. }) => self.end(call, Fate::TimedOut, at, slo),
            EventKind::Client(C::Judged { node, healthy: true, .. }) => {
                _ = self.unhealthy.remove(&node);
            }
            EventKind::Client(C::Judged { node, .. }) => {
                self.counts.alarms += u64::from(self.unhealthy.insert(node));
            }
            EventKind::Noted(P::Suspects(node)) => _ = self.suspicions.insert((who, node)),
            EventKind::Noted(P::Trusts(node)) => _ = self.suspicions.remove(&(who, node)),
            EventKind::Life(ProcessState::Down) => self.suspicions.retain(|it| it.0 != who),
            EventKind::Noted(P::Role { role, .. }) if role.is_alone() => {
                self.leader = Some(who);
                self.counts.elections += 1;
            }
            EventKind::Noted(P::Decided { entry, .. }) if self.leader == Some(who) => {
                self.applied.extend(CallId::of_key(entry.value).map(|it| (it, cause)));
            }
            _ => {
                if let Some((_, decision)) =
                    record.decision().filter(|it| it.1.kind == DecisionKind::IgnoresDuplicate)
                {
                    self.applied.pop_if(|it| (Some(it.0), it.1) == (decision.request, cause));
                }
            }
        }
    }
}
