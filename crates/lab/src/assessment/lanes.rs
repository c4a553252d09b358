//! The errors and failures of the whole run so far, as the rows of a timeline.
//!
//! A *lane* is one row: a kind of error or failure. Its *bars* are the periods in which that held.
//!
//! ```text
//! no leader       ---####---------##------
//! slow requests   ----#####---------------
//! ```
//!
//! This file has the types and the shared queries. `error_lanes` and `failure_lanes` build the
//! rows.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::failures::windowed_slos::{
    SLOWDOWN_KIND, WHOLE as COMPLETE_RESPONSES, WINDOW,
};
use faultlab_sim::{Address, Instant, ProcessState, Span};

use super::{AssessedFault, Assessment, Voting, properties};
use crate::session::fault_log::StateChange;
use crate::session::request_log::Suffering;

/// A period, with both of its ends. One that is still going on ends at the present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bar {
    pub start: Instant,
    pub end: Instant,
}

impl Bar {
    pub(super) const fn at(moment: Instant) -> Bar {
        Bar { start: moment, end: moment }
    }

    pub fn overlaps(self, other: Bar) -> bool {
        self.start <= other.end && other.start <= self.end
    }
}

/// One kind of error or failure, and its periods in time order.
#[derive(Clone, Debug)]
pub struct Lane<T> {
    /// The error or failure that the row shows.
    pub subject: T,
    pub bars: Vec<Bar>,
}

impl<T> Lane<T> {
    /// Sorts the bars, and joins those that are at most `gap` apart. Returns `None` if there are
    /// none.
    pub(super) fn joined(self, gap: Span) -> Option<Lane<T>> {
        if self.bars.is_empty() {
            return None;
        }
        Some(Lane { subject: self.subject, bars: join(self.bars, gap) })
    }
}

fn join(mut bars: Vec<Bar>, gap: Span) -> Vec<Bar> {
    bars.sort_unstable();
    let mut joined: Vec<Bar> = Vec::new();
    for bar in bars {
        match joined.last_mut() {
            Some(last) if bar.start <= last.end + gap => last.end = last.end.max(bar.end),
            _ => joined.push(bar),
        }
    }
    joined
}

impl Assessment<'_> {
    /// Returns the period from a fault's first effect until it was healed.
    pub fn active_period(&self, fault: &AssessedFault) -> Option<Bar> {
        let start = fault.activation_time()?;
        Some(Bar { start, end: fault.healed.unwrap_or(self.now).max(start) })
    }

    /// Returns when the problem that a finding reports began. An oracle reports a wait only once it
    /// has lasted too long, and a rate only at the end of its window.
    pub(super) fn onset(&self, finding: &Finding) -> Instant {
        let Some(start) = self.first_symptom(finding) else { return finding.at };

        // A request that began at 4.9 s was not stuck until the leader crashed at 5.0 s. So if a
        // fault was activated after the first symptom, the problem may date from that fault.
        let activations = || self.faults.iter().filter_map(AssessedFault::activation_time);
        if let Some(activation) = activations().filter(|at| *at >= start).min()
            && activation <= finding.at
        {
            // It does unless an earlier fault had already delayed the request for too long.
            let has_no_earlier_fault = activations().all(|at| at > start);
            let was_still_on_time = activation <= start + self.session.scenario().bounds.on_time;
            if has_no_earlier_fault || was_still_on_time {
                return activation;
            }
        }
        start.min(finding.at)
    }

    /// Returns when a reported wait began, or when the first request in a rate's window was
    /// degraded.
    fn first_symptom(&self, finding: &Finding) -> Option<Instant> {
        if properties::is_wait(finding) {
            return Some(self.session.record(*finding.evidence.first()?)?.at);
        }
        let measured = &self.levels.as_ref()?.measured;
        let window = Instant(finding.at.0.saturating_sub(WINDOW.0))..finding.at;
        if properties::is(finding, &[&SLOWDOWN_KIND]) {
            measured.first_late_response(window, self.session.scenario().bounds.on_time)
        } else if properties::is(finding, &[&COMPLETE_RESPONSES]) {
            measured.first_partial_response(window)
        } else {
            None
        }
    }

    /// Lists the periods in which fewer voters were running than a write needs.
    pub(super) fn periods_without_quorum(&self, voting: &Voting) -> Vec<Bar> {
        // The quorum is lost once one more voter has stopped than a write can spare.
        self.periods_stopped(&voting.voters, voting.spare() + 1)
    }

    /// Lists the periods in which at least `count` of `nodes` were crashed or paused.
    pub(super) fn periods_stopped(&self, nodes: &[Address], count: usize) -> Vec<Bar> {
        let mut stopped = BTreeSet::new();
        let mut period_start = None;
        let mut bars = Vec::new();
        for StateChange { at, node, state, .. } in self.session.process_changes() {
            if !nodes.contains(&node) {
                continue;
            }
            if state == ProcessState::Up {
                stopped.remove(&node);
            } else {
                stopped.insert(node);
            }

            if stopped.len() >= count {
                period_start.get_or_insert(at);
            } else if let Some(start) = period_start.take() {
                bars.push(Bar { start, end: at });
            }
        }
        if let Some(start) = period_start {
            bars.push(Bar { start, end: self.now });
        }
        bars
    }

    /// Lists the periods in which requests were wrong, failed or slow in close succession.
    pub(super) fn bursts(&self, kind: Suffering) -> Vec<Bar> {
        let bursts = self.session.requests().bursts(kind, self.session.next_record());
        bursts.map(|burst| Bar { start: burst.start, end: burst.end }).collect()
    }

    /// Counts the slow requests of the whole run, with those that are overdue now.
    pub fn slow_requests(&self) -> u32 {
        let overdue =
            if self.overdue_period().is_some() { self.current.requests.overdue } else { 0 };
        self.counts_since(Instant::ZERO).slow + overdue as u32
    }

    /// Returns the period from when the oldest open request exceeded the SLO until now. Returns
    /// `None` if a request has failed in that period, because the wait then counts as part of that
    /// failure and not as slowness.
    pub fn overdue_period(&self) -> Option<Bar> {
        let requests = &self.current.requests;
        if requests.overdue == 0 {
            return None;
        }
        let waited = requests.longest_wait?.waited;
        let start = Instant(self.now.0 - waited.0) + requests.slo?;
        (self.counts_since(start).failed() == 0).then_some(Bar { start, end: self.now })
    }
}
