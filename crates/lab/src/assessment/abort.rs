//! Explains the latest aborted write to a user who asks why it failed.
//!
//! Explanations start from a *finding*, which is the report of an oracle (a property checker). No
//! oracle reports a single abort, because it violates no guarantee, so this file builds the finding
//! from the trace. It searches only the *current period*, which begins with the assessed fault.

use faultlab_protocols::oracles::failures::available;
use faultlab_protocols::oracles::finding_facts::{self, Request};
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_sim::{ClientReport, EventKind, Outcome, ProtocolEvent, Record};

use super::Assessment;

/// The most records that are searched for an abort.
const SEARCH_MAX: usize = 20_000;

impl Assessment<'_> {
    /// Returns a finding for the latest abort of the current period, unless there is a failure of
    /// other requests or a violation to explain.
    pub fn abort(&self) -> Option<Finding> {
        let latest_abort = self.period_records().find(|record| is_abort(record))?;
        let request = finding_facts::request(latest_abort)?;
        let (client, serial) = request;
        let subject = Subject::Call(client, serial);

        let has_succeeded_on_retry = self.records_of(request).any(is_successful_write);
        if has_succeeded_on_retry
            || self.main_finding().is_some_and(|finding| outweighs_abort(finding, subject))
        {
            return None;
        }

        // The records are newest first, so the last abort among them is the original decision.
        let decision = self.records_of(request).filter(|record| is_abort(record)).last()?;
        let node = decision.who?;
        Some(Finding {
            property: available::KIND.property,
            grade: Severity::Failure,
            subject,
            at: decision.at,
            event: decision.id,
            evidence: vec![decision.id],
            text: format!("{node} aborted the write {client}#{serial}"),
        })
    }

    /// Iterates over the records of the current period, newest first.
    fn period_records(&self) -> impl Iterator<Item = &Record> {
        let since = self.current.requests.since;
        let newest = self.session.newest_records().take(SEARCH_MAX);
        newest.take_while(move |record| record.at >= since)
    }

    /// Iterates over a request's records in the current period, newest first.
    fn records_of(&self, request: Request) -> impl Iterator<Item = &Record> {
        self.period_records().filter(move |record| finding_facts::request(record) == Some(request))
    }
}

const fn is_abort(record: &Record) -> bool {
    matches!(record.what, EventKind::Noted(ProtocolEvent::TransactionEnded { commit: false, .. }))
}

const fn is_successful_write(record: &Record) -> bool {
    matches!(
        record.what,
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. })
    )
}

/// Returns whether a finding matters more than the abort of the request `aborted`. A `Deviation` is
/// a tolerated error, so it does so only if it reports work that was done twice.
fn outweighs_abort(finding: &Finding, aborted: Subject) -> bool {
    let is_other_failure = finding.grade != Severity::Deviation && finding.subject != aborted;
    finding.is_safety() || finding.is_repeated_work() || is_other_failure
}
