//! The latest aborted write, for a user who asks why. No oracle reports one abort, because it
//! violates no guarantee.

use super::Assessment;
use crate::oracles::failures::available;
use crate::oracles::{Finding, Severity, Subject, finding_facts};
use crate::sim::{ClientReport, EventKind, Outcome, ProtocolEvent, Record};

/// The most records that are searched for an abort.
const SEARCH_MAX: usize = 20_000;

impl Assessment<'_> {
    /// Returns a finding for the latest abort of the current period, unless there is a failure of
    /// other requests or a violation to explain.
    pub(crate) fn abort(&self) -> Option<Finding> {
        let recent = || {
            let newest = self.session.newest_records().take(SEARCH_MAX);
            newest.take_while(|it| it.at >= self.current.requests.since)
        };
        let is_abort = |it: &&Record| {
            matches!(
                it.what,
                EventKind::Noted(ProtocolEvent::TransactionEnded { commit: false, .. })
            )
        };
        let (client, serial) = finding_facts::request(recent().find(is_abort)?)?;
        let own = || recent().filter(|it| finding_facts::request(it) == Some((client, serial)));
        let is_retried = own().any(|it| {
            matches!(
                it.what,
                EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. })
            )
        });
        let subject = Subject::Call(client, serial);
        let matters_more = |it: &Finding| {
            it.is_safety()
                || it.is_repeated_work()
                || it.grade != Severity::Deviation && it.subject != subject
        };
        if is_retried || self.main_finding().is_some_and(matters_more) {
            return None;
        }
        let decided = own().filter(is_abort).last()?;
        Some(Finding {
            property: available::KIND.property,
            grade: Severity::Failure,
            subject,
            at: decided.at,
            event: decided.id,
            evidence: vec![decided.id],
            text: format!("{} aborted the write {client}#{serial}", decided.who?),
        })
    }
}
