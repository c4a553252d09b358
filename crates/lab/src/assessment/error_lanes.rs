//! Builds the timeline of a run's errors, which are incorrect internal states.
//!
//! Each kind of error gets a *lane*, a row whose *bars* are the periods in which the error held.
//! The lane's `subject` is that error.
//!
//! ```text
//! quorum lost     ------####--------------
//! no leader       ---#######------##------
//! ```
//!
//! The errors come from the nodes' crashes and queues, from the faults' immediate effects and from
//! the *findings* of the oracles (property checkers).

use std::cmp::Reverse;

use faultlab_protocols::oracles::errors::{membership_accuracy, two_leaders};
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::{Address, Instant, Span};

use super::findings::Episode;
use super::{
    AssessedFault, Assessment, Bar, Error, ErrorKind, Evidence, FaultEffect, Lane, Outage, errors,
    properties,
};
use crate::session::fault_log::TracePoint;
use crate::session::request_log::{BURST_GAP, Suffering};

type ErrorLane<'a> = Lane<Error<'a>>;

impl<'a> Assessment<'a> {
    /// Lists the errors: outages, then those that oracles found, the most important first, and then
    /// the others.
    pub fn error_lanes(&self) -> Vec<Lane<Error<'a>>> {
        let mut lanes = self.outage_lanes();
        lanes.extend(self.finding_lanes());
        lanes.extend(self.silent_stall_lanes());
        lanes.extend(self.backlog_lane());
        lanes.extend(self.faults.iter().rev().filter_map(|fault| self.direct_lane(fault)));
        lanes.extend(self.faults.iter().filter_map(|fault| self.equivocation_lane(fault)));
        lanes.extend(self.faults.iter().filter_map(leak_lane));
        lanes.extend(self.current.errors.iter().map(|error| self.current_error_lane(error)));

        // Show an unidentified error only if it begins before all the others. Otherwise a known
        // error, such as a slow first election, may account for the early failures.
        if let Some(unidentified) = self.lane_before_faults() {
            let start = first_start(&unidentified);
            let is_earliest = lanes.iter().filter_map(first_start).all(|other| Some(other) > start);
            if is_earliest {
                lanes.push(unidentified);
            }
        }

        // The lane of two leaders goes last, because it mostly repeats the lane of a stale leader.
        lanes.sort_by_key(|lane| {
            lane.subject
                .finding()
                .is_some_and(|finding| properties::is(finding, &[&two_leaders::KIND]))
        });
        // Merge the bars that touch, and drop the lanes that have none.
        lanes.into_iter().filter_map(|lane| lane.joined(Span::ZERO)).collect()
    }

    /// Returns the immediate effect of the fault that is being assessed, if that has acted.
    pub fn direct_error(&self) -> Option<Error<'a>> {
        errors::direct(self, self.fault()?)
    }

    /// Returns the lanes for the periods in which every node was down, and the quorum was lost.
    fn outage_lanes(&self) -> Vec<ErrorLane<'a>> {
        let mut lanes = Vec::new();
        // The outages of a service graph are reported for each service instead.
        if !self.is_service_graph() {
            let nodes: Vec<_> = (1..=self.session.scenario().nodes).map(Address::Node).collect();
            let bars = self.periods_stopped(&nodes, nodes.len());
            lanes.push(Lane { subject: Error::ongoing(ErrorKind::Outage(Outage::Total)), bars });
        }
        // If a write needs every voter, `direct_lane` reports a crash as `Outage::Required`.
        if let Some(voting) = &self.cluster.voting
            && voting.spare() > 0
        {
            let bars = self.periods_without_quorum(voting);
            lanes.push(Lane {
                subject: Error::ongoing(ErrorKind::Outage(Outage::QuorumLost)),
                bars,
            });
        }
        lanes
    }

    /// Returns a lane for each property of which oracles found errors, the most important first.
    fn finding_lanes(&self) -> Vec<ErrorLane<'a>> {
        let mut lanes: Vec<ErrorLane<'a>> = Vec::new();
        for episode in &self.findings.episodes {
            let Episode { finding, ended } = *episode;
            if !self.is_error(finding) || episode.is_plain_outage(self.session) {
                continue;
            }
            let end = ended.unwrap_or_else(|| self.unreported_end(finding));
            let bar = Bar { start: self.onset(finding), end };

            let existing = lanes.iter_mut().find(|lane| {
                lane.subject.finding().is_some_and(|first| first.property == finding.property)
            });
            if let Some(lane) = existing {
                lane.bars.push(bar);
            } else {
                let error = Error::ongoing(ErrorKind::Found { finding, ended });
                lanes.push(Lane { subject: error, bars: vec![bar] });
            }
        }
        lanes.sort_by_key(|lane| Reverse(lane.subject.finding().map(properties::importance)));
        lanes
    }

    /// Returns the end of an error whose oracle has reported none.
    fn unreported_end(&self, finding: &Finding) -> Instant {
        // A live node was declared dead. End that error at the last repair that followed it.
        if errors::is_readmitted(self, finding) {
            let repairs = self.faults.iter().filter_map(|fault| fault.healed);
            return repairs.filter(|at| *at > finding.at).max().unwrap_or(finding.at);
        }
        // Permanent damage does not end, and a node that was declared dead stays so.
        if properties::is_permanent(finding)
            || properties::is(finding, &[&membership_accuracy::KIND])
        {
            return self.now;
        }
        // Any other violated invariant (a `Breach`) is a point in time, such as a double vote. All
        // remaining errors are still going on.
        if finding.grade == Severity::Breach { finding.at } else { self.now }
    }

    /// Returns a lane for each wait that grew too long without any event to mark that moment, if it
    /// counts as an error: replicas that stay different, although quorums hide that from clients.
    fn silent_stall_lanes(&self) -> Vec<ErrorLane<'a>> {
        let mut lanes = Vec::new();
        for stall in self.session.silent_stalls().filter(|stall| self.is_error(&stall.finding)) {
            let error = Error::ongoing(ErrorKind::Found { finding: &stall.finding, ended: None });
            let bar = Bar { start: self.onset(&stall.finding), end: stall.last };
            lanes.push(Lane { subject: error, bars: vec![bar] });
        }
        lanes
    }

    /// Returns the lane of the long queues, which names the longest one now.
    fn backlog_lane(&self) -> Option<ErrorLane<'a>> {
        let mut bars: Vec<Bar> = self
            .session
            .backlogs()
            .map(|period| Bar { start: period.start, end: period.end })
            .collect();
        let error = if let Some(&(node, queued)) = self.cluster.backlogs.first() {
            bars.push(Bar::at(self.now));
            Error::ongoing(ErrorKind::Backlog { node, queued })
        } else {
            // No queue is long now, so there is no node to name. `is_over` marks that.
            let placeholder = ErrorKind::Backlog { node: Address::Node(1), queued: 0 };
            Error { kind: placeholder, is_over: true }
        };
        Lane { subject: error, bars }.joined(BURST_GAP)
    }

    /// Returns the lane of a fault's immediate effect, if the fault has acted. The effect lasts as
    /// long as the fault, except that a crash has a bar only while its nodes are down.
    fn direct_lane(&self, fault: &AssessedFault) -> Option<ErrorLane<'a>> {
        let period = self.active_period(fault)?;
        let error = errors::direct(self, fault)?;
        let bars = match error.kind {
            ErrorKind::Direct(.., evidence) | ErrorKind::TwoCopies(_, evidence) => {
                vec![Bar { start: evidence.at(), end: period.end.max(evidence.at()) }]
            }
            // These two outages last while all targets are down, and the others while any is.
            ErrorKind::Outage(Outage::QuorumLost | Outage::Service(_)) => {
                self.crash_bars(&fault.targets, fault.targets.len(), period)
            }
            _ => self.crash_bars(&fault.targets, 1, period),
        };
        Some(Lane { subject: error, bars })
    }

    /// Returns the parts of a fault's `period` in which at least `count` of its `targets` were
    /// down.
    fn crash_bars(&self, targets: &[Address], count: usize, period: Bar) -> Vec<Bar> {
        let mut bars = Vec::new();
        for stopped in self.periods_stopped(targets, count) {
            let start = stopped.start.max(period.start);
            let end = stopped.end.min(period.end);
            if start < end {
                bars.push(Bar { start, end });
            }
        }
        // A crash that has taken no time yet is still an error.
        if bars.is_empty() {
            bars.push(Bar::at(period.start));
        }
        bars
    }

    /// Returns the lane of an equivocating node for the time before it first contradicted itself,
    /// if a failure began in that time. `direct_lane` covers the time from the contradiction on.
    fn equivocation_lane(&self, fault: &AssessedFault) -> Option<ErrorLane<'a>> {
        let end = self.session.first_conflict(fault.fault.id)?.at;
        let evidence = Evidence::of_activation(fault)?;
        let start = evidence.at().min(end);
        if !self.failure_bars().iter().any(|failure| (start..end).contains(&failure.start)) {
            return None;
        }
        let kind = ErrorKind::TwoCopies(fault.targets.clone(), evidence);
        Some(Lane { subject: Error { kind, is_over: true }, bars: vec![Bar { start, end }] })
    }

    /// Returns the lane of a current error. Only a wiped disk and an unidentified error get bars
    /// here, because the other kinds already have their own lanes.
    fn current_error_lane(&self, error: &Error<'a>) -> ErrorLane<'a> {
        let are_all_faults_latent = self.faults.iter().all(|fault| fault.activated.is_none());
        let bars = match &error.kind {
            // If the wiped nodes have caught up, end the bar at their last restart.
            ErrorKind::LostState(nodes, evidence) => {
                let end = match self.periods_stopped(nodes, 1).last() {
                    Some(crash) if error.is_over => crash.end.max(evidence.at()),
                    _ => self.now,
                };
                vec![Bar { start: evidence.at(), end }]
            }
            // An unidentified error shows only through its failures, so it takes their periods.
            ErrorKind::Unidentified if are_all_faults_latent => self.failure_bars(),
            _ => Vec::new(),
        };
        Lane { subject: error.clone(), bars }
    }

    /// Returns the lane of the unidentified error behind failures that began before any fault
    /// acted. Returns `None` if the current period already has such an error.
    fn lane_before_faults(&self) -> Option<ErrorLane<'a>> {
        if self.current.errors.iter().any(|error| matches!(error.kind, ErrorKind::Unidentified)) {
            return None;
        }
        let first_activation = self.faults.iter().filter_map(|fault| fault.activated).min();
        let present = TracePoint { record: self.session.next_record(), at: self.now };
        let TracePoint { record: end_record, at: end } = first_activation.unwrap_or(present);
        let counts = self.session.requests().counts(Instant::ZERO, end_record);
        if counts.slow + counts.failed() == 0 {
            return None;
        }

        let mut bars = [self.bursts(Suffering::Failed), self.bursts(Suffering::Slow)].concat();
        bars.retain(|bar| bar.start < end);
        for bar in &mut bars {
            bar.end = bar.end.min(end);
        }
        Some(Lane { subject: Error { kind: ErrorKind::Unidentified, is_over: true }, bars })
    }

    fn failure_bars(&self) -> Vec<Bar> {
        self.failure_lanes().into_iter().flat_map(|lane| lane.bars).collect()
    }
}

/// Returns the lane of the slow phase of a leak, once the crash has ended it.
fn leak_lane<'a>(fault: &AssessedFault) -> Option<ErrorLane<'a>> {
    let end = fault.exhausted?;
    // The crash was the leak's first effect, so there was no slow phase.
    if fault.effect == FaultEffect::NodesDown {
        return None;
    }
    let evidence = Evidence::of_activation(fault)?;
    let bar = Bar { start: evidence.at(), end };
    let kind = ErrorKind::Direct(fault.effect, fault.targets.clone(), evidence);
    Some(Lane { subject: Error { kind, is_over: true }, bars: vec![bar] })
}

fn first_start(lane: &ErrorLane<'_>) -> Option<Instant> {
    lane.bars.iter().map(|bar| bar.start).min()
}
