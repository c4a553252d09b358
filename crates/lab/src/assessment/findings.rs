//! The oracles' findings, each paired with its end.
//!
//! An oracle raises a finding when a property is violated, and may clear it later. The two signals
//! together make an [`Episode`].

use std::collections::BTreeMap;

use faultlab_protocols::oracles::errors::{false_alarm, gray_failure, proven_misbehaviour};
use faultlab_protocols::oracles::failures::{available, latency_slo};
use faultlab_protocols::oracles::{Finding, Signal, Subject};
use faultlab_sim::Instant;

use super::properties;
use crate::Session;
use crate::session::outage_or_gray_failure::was_plain_outage;

/// A finding, and when its oracle cleared it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Episode<'a> {
    pub finding: &'a Finding,
    pub ended: Option<Instant>,
}

impl Episode<'_> {
    /// Returns whether the finding says that users and a monitor disagree about a node's health,
    /// when the node is simply crashed, paused, partitioned or just recovering. A gray failure at a
    /// service instance that no fault has targeted counts too. That is checked for the time of the
    /// finding and, if the finding is still open, for the present.
    pub(crate) fn is_plain_outage(&self, session: &Session) -> bool {
        if !properties::is(self.finding, &[&gray_failure::KIND, &false_alarm::KIND]) {
            return false;
        }
        let Finding { property, subject, at, .. } = *self.finding;
        let is_outage_at = |time| was_plain_outage(session, property, subject, time);
        is_outage_at(at) || (self.ended.is_none() && is_outage_at(session.clock()))
    }
}

#[derive(Debug, Default)]
pub(super) struct Findings<'a> {
    /// Oldest first. Findings about one slow or failed request are left out, because the request
    /// log counts those.
    pub episodes: Vec<Episode<'a>>,
    /// The finding about the newest failed request.
    pub last_failed: Option<&'a Finding>,
    /// The finding about the newest slow request.
    pub last_slow: Option<&'a Finding>,
}

impl<'a> Findings<'a> {
    pub(crate) fn of(session: &'a Session) -> Findings<'a> {
        let mut findings = Findings::default();
        // The index of each episode that has not ended, by its subject and property.
        let mut open: BTreeMap<(Subject, &str), usize> = BTreeMap::new();
        for signal in session.signals() {
            match signal {
                Signal::Raised(finding) if properties::is(finding, &[&available::KIND]) => {
                    findings.last_failed = Some(finding);
                }
                Signal::Raised(finding) if properties::is(finding, &[&latency_slo::KIND]) => {
                    findings.last_slow = Some(finding);
                }
                // Evidence against a Byzantine node is a detection, not an error.
                Signal::Raised(finding)
                    if properties::is(finding, &[&proven_misbehaviour::KIND]) => {}
                Signal::Raised(finding) => {
                    open.insert((finding.subject, finding.property), findings.episodes.len());
                    findings.episodes.push(Episode { finding, ended: None });
                }
                Signal::Cleared { property, subject, at, .. } => {
                    if let Some(index) = open.remove(&(*subject, *property)) {
                        findings.episodes[index].ended = Some(*at);
                    }
                }
            }
        }
        findings
    }

    /// Iterates over the episodes that had not ended before `start`.
    pub(crate) fn since(&self, start: Instant) -> impl Iterator<Item = Episode<'a>> {
        let episodes = self.episodes.iter().copied();
        episodes.filter(move |episode| episode.ended.is_none_or(|end| end >= start))
    }
}
