//! Judges the requests of the liveness phase from the raw trace, without the oracles.

use std::collections::BTreeMap;

use faultlab_sim::{Address, CallId, ClientReport, EventKind, Instant, Op, Outcome, Record, Span};

/// A cluster has recovered once this many requests in a row have succeeded, over `STREAK_TIME`.
const STREAK: usize = 20;
const STREAK_TIME: Span = Span::secs(1);
/// Writes to a key that all abort show a leaked lock, if there are this many.
const ABORTS_MAX: usize = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Open,
    Succeeded,
    Aborted,
    Failed,
}

#[derive(Clone, Copy, Debug)]
struct Request {
    start: Instant,
    op: Op,
    status: Status,
}

/// The requests that began in the liveness phase, in that order.
pub struct Requests {
    calm: Instant,
    /// What a refused write counts as.
    refusal: Status,
    all: Vec<Request>,
    open: BTreeMap<u64, usize>,
}

impl Requests {
    /// Unless writes `may_abort`, a refusal is the response of a write-once register that has a
    /// value.
    pub fn new(calm: Instant, may_abort: bool) -> Requests {
        let refusal = if may_abort { Status::Aborted } else { Status::Succeeded };
        Requests { calm, refusal, all: Vec::new(), open: BTreeMap::new() }
    }

    pub fn observe(&mut self, record: &Record) {
        let EventKind::Client(report) = record.what else { return };
        let (call, status) = match report {
            ClientReport::Called { call: CallId { client: Address::Monitor(_), .. }, .. } => return,
            ClientReport::Called { call, op } if record.at >= self.calm => {
                self.open.insert(call.key(), self.all.len());
                self.all.push(Request { start: record.at, op, status: Status::Open });
                return;
            }
            ClientReport::Returned { call, outcome: Outcome::Refused, .. } => (call, self.refusal),
            ClientReport::Returned { call, .. } => (call, Status::Succeeded),
            ClientReport::Abandoned { call, .. } => (call, Status::Failed),
            _ => return,
        };
        if let Some(index) = self.open.remove(&call.key()) {
            self.all[index].status = status;
        }
    }

    /// Returns whether reads and writes have been succeeding for a while, with no older request
    /// open.
    pub fn have_recovered(&self) -> bool {
        let last_failure = self.all.iter().rposition(|request| request.status == Status::Failed);
        let since = &self.all[last_failure.map_or(0, |index| index + 1)..];
        let length = since.iter().take_while(|request| request.status != Status::Open).count();
        let streak = &since[..length];
        length >= STREAK
            && streak[length - 1].start.since(streak[0].start) >= STREAK_TIME
            && streak.iter().any(|request| matches!(request.op, Op::Write { .. }))
    }

    /// Says what is wrong with the requests that began at `from` or later.
    pub fn complaint(&self, from: Instant) -> Option<String> {
        let late: Vec<&Request> = self.all.iter().filter(|request| request.start >= from).collect();
        let count = |status| late.iter().filter(|request| request.status == status).count();
        let (failed, succeeded) = (count(Status::Failed), count(Status::Succeeded));
        if failed > 0 || succeeded == 0 {
            return Some(format!(
                "since {from}, {failed} requests failed and {succeeded} succeeded"
            ));
        }
        let mut aborts_in_a_row: BTreeMap<u64, usize> = BTreeMap::new();
        for request in late {
            let Op::Write { key, .. } = request.op else { continue };
            match request.status {
                Status::Aborted => *aborts_in_a_row.entry(key).or_default() += 1,
                Status::Succeeded => *aborts_in_a_row.entry(key).or_default() = 0,
                Status::Open | Status::Failed => {}
            }
        }
        let (key, aborts) = aborts_in_a_row.iter().find(|(_, aborts)| **aborts >= ABORTS_MAX)?;
        Some(format!("the last {aborts} writes to k{key} were aborted"))
    }
}
