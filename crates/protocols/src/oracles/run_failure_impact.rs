//! The failure impact of a run: a weighted count of its failures, and its mean latency.
//!
//! A late response adds 1 to the score, and any other failure adds [`GIVEN_UP`]. Experiments
//! compare runs by this score.
//!
//! The failures come from *findings*, the violations that the property checkers report.

use std::collections::BTreeMap;

use faultlab_sim::{Address, ClientReport, EventKind, Instant, Record, Span};

use super::failures::latency_slo;
use super::finding_facts::Request;
use super::{Finding, GroundTruth, Severity, Signal};

/// Weight of an unanswered request or any other failure, relative to a late response, which has
/// weight 1.
pub const GIVEN_UP: u32 = 4;

/// The accumulated failures of a run.
#[derive(Clone, Debug, Default)]
pub struct FailureImpact {
    weight: u32,
    request_start_times: BTreeMap<Request, Instant>,
    response_count: u32,
    /// The sum of the latencies of all responses.
    total_latency: Span,
}

impl FailureImpact {
    /// Processes a record and the signals that it caused.
    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        match &record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => {
                self.request_start_times.insert((call.client, call.serial), record.at);
            }
            // The mean latency covers only clients, not the probes of monitors.
            EventKind::Client(ClientReport::Returned { call, .. })
                if matches!(call.client, Address::Client(_)) =>
            {
                if let Some(start) = self.request_start_times.get(&(call.client, call.serial)) {
                    self.total_latency = self.total_latency + record.at.since(*start);
                }
                self.response_count += 1;
            }
            _ => {}
        }
        self.weight += signals.iter().filter_map(Signal::raised).map(weight_of).sum::<u32>();
    }

    /// Adds a failure for each request that is overdue but still pending when the run ends. No
    /// trace record reports these.
    pub fn close(&mut self, truth: &GroundTruth, (now, slo): (Instant, Span)) {
        let overdue = truth.history().open().filter(|request| now.since(request.called_at) > slo);
        self.weight += GIVEN_UP * overdue.count() as u32;
    }

    /// Returns the total weight of all failures.
    pub const fn weight(&self) -> u32 {
        self.weight
    }

    /// Returns the mean response latency.
    pub fn mean_latency(&self) -> Span {
        Span(self.total_latency.0 / u64::from(self.response_count.max(1)))
    }
}

fn weight_of(finding: &Finding) -> u32 {
    match finding.grade {
        // A deviation is a tolerated internal error, not a failure.
        Severity::Deviation => 0,
        Severity::Failure if finding.property == latency_slo::KIND.property => 1,
        Severity::Failure | Severity::Breach | Severity::Stall => GIVEN_UP,
    }
}
