//! The errors and failures of the whole run so far, each with the periods in which it held.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::mem::discriminant;

use super::findings::Episode;
use super::{
    AssessedFault, Assessment, Error, ErrorKind, Evidence, Failure, FailureKind, FaultEffect,
    Outage, errors, failures, properties,
};
use crate::lab::service_levels::RequestGroup;
use crate::lab::session::request_log::{BURST_GAP, Suffering};
use crate::oracles::errors::{integrity, membership_accuracy, two_leaders};
use crate::oracles::failures::windowed_slos::{SERVED, SLOWDOWN_KIND, WHOLE, WINDOW};
use crate::oracles::{Finding, Severity};
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant, ProcessState, Span};

/// A period, with both of its ends. One that is still going on ends at the present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Bar {
    pub start: Instant,
    pub end: Instant,
}

impl Bar {
    const fn at(moment: Instant) -> Bar {
        Bar { start: moment, end: moment }
    }

    pub(crate) fn overlaps(self, other: Bar) -> bool {
        self.start <= other.end && other.start <= self.end
    }
}

/// One kind of error or failure, and its periods in time order.
#[derive(Clone, Debug)]
pub(crate) struct Lane<T> {
    pub what: T,
    pub bars: Vec<Bar>,
}

impl<T> Lane<T> {
    /// Sorts the bars, and joins those that are at most `gap` apart.
    fn joined(mut self, gap: Span) -> Option<Lane<T>> {
        self.bars.sort_unstable();
        self.bars.dedup_by(|next, last| {
            let is_near = next.start <= last.end + gap;
            if is_near {
                last.end = last.end.max(next.end);
            }
            is_near
        });
        (!self.bars.is_empty()).then_some(self)
    }
}

impl<'a> Assessment<'a> {
    /// Returns the period from a fault's first effect until it was healed.
    pub(crate) fn active_period(&self, fault: &AssessedFault) -> Option<Bar> {
        let (_, start) = fault.activated?;
        Some(Bar { start, end: fault.healed.unwrap_or(self.now).max(start) })
    }

    /// Lists the errors: those that oracles found, the most important first, and then the others.
    pub(crate) fn error_lanes(&self) -> Vec<Lane<Error<'a>>> {
        let mut lanes: Vec<Lane<Error<'a>>> = Vec::new();
        let error = |kind| Error { kind, is_over: false };
        for episode @ &Episode { finding, ended } in &self.findings.episodes {
            if !self.is_error(finding) || episode.is_plain_outage(self.session) {
                continue;
            }
            let end = ended.unwrap_or_else(|| self.unreported_end(finding));
            let bar = Bar { start: self.onset(finding), end };
            let property = Some(finding.property);
            match lanes
                .iter_mut()
                .find(|lane| lane.what.finding().map(|it| it.property) == property)
            {
                Some(lane) => lane.bars.push(bar),
                None => lanes.push(Lane {
                    what: error(ErrorKind::Found { finding, ended }),
                    bars: vec![bar],
                }),
            }
        }
        lanes.order_by_key(|lane| Reverse(lane.what.finding().map(properties::importance)));
        if let Some(voting) = self.cluster.voting.as_ref().filter(|voting| voting.spare() > 0) {
            let bars = self.while_stopped(&voting.voters, voting.spare() + 1);
            lanes.insert(0, Lane { what: error(ErrorKind::Outage(Outage::QuorumLost)), bars });
        }
        let nodes: Vec<_> = (1..=self.session.scenario().nodes).map(Address::Node).collect();
        if self.flow.is_none() {
            let bars = self.while_stopped(&nodes, nodes.len());
            lanes.insert(0, Lane { what: error(ErrorKind::Outage(Outage::Total)), bars });
        }
        for stall in self.session.silent_stalls().filter(|stall| self.is_error(&stall.finding)) {
            let bars = vec![Bar { start: self.onset(&stall.finding), end: stall.last }];
            let kind = ErrorKind::Found { finding: &stall.finding, ended: None };
            lanes.push(Lane { what: error(kind), bars });
        }
        lanes.extend(self.backlog_lane());
        lanes.extend(self.faults.iter().rev().filter_map(|fault| self.direct_lane(fault)));
        lanes.extend(self.faults.iter().filter_map(|fault| self.copies_lane(fault)));
        lanes.extend(self.faults.iter().filter_map(Self::leak_lane));
        lanes.extend(self.current.errors.iter().map(|error| self.present_lane(error)));
        if let Some(unprovoked) = self.unprovoked_lane() {
            // A slow first election, for example, has an error of its own.
            let start = |lane: &Lane<Error<'a>>| lane.bars.iter().map(|bar| bar.start).min();
            if lanes.iter().filter_map(start).all(|other| Some(other) > start(&unprovoked)) {
                lanes.push(unprovoked);
            }
        }
        // This mostly repeats the lane of a stale leader.
        lanes.order_by_key(|lane| {
            lane.what.finding().is_some_and(|it| properties::is(it, &[&two_leaders::KIND]))
        });
        lanes.into_iter().filter_map(|lane| lane.joined(Span::ZERO)).collect()
    }

    /// Returns when the thing that a finding reports began. An oracle reports a wait only once it has
    /// lasted too long, and a rate only at the end of its window.
    fn onset(&self, finding: &Finding) -> Instant {
        let bounds = &self.session.scenario().bounds;
        let start = if properties::is_wait(finding) {
            finding.evidence.first().and_then(|id| self.session.record(*id)).map(|it| it.at)
        } else if properties::is(finding, &[&WHOLE, &SLOWDOWN_KIND]) {
            let window = Instant(finding.at.0.saturating_sub(WINDOW.0))..finding.at;
            let slo = properties::is(finding, &[&SLOWDOWN_KIND]).then_some(bounds.on_time);
            self.levels.as_ref().and_then(|it| it.measured.first_degraded(window, slo))
        } else {
            None
        };
        let Some(start) = start else { return finding.at };
        // A request that was already under way when a fault began was not stuck until then.
        let onsets = self.faults.iter().filter_map(|fault| Some(fault.activated?.1));
        let is_first = onsets.clone().all(|at| at > start);
        let fault =
            onsets.filter(|at| *at >= start && (is_first || *at <= start + bounds.on_time)).min();
        fault.filter(|at| *at <= finding.at).unwrap_or(start).min(finding.at)
    }

    /// Returns the end of an error whose oracle has reported none.
    fn unreported_end(&self, finding: &Finding) -> Instant {
        if errors::is_readmitted(self, finding) {
            let healed = self.faults.iter().filter_map(|fault| fault.healed);
            return healed.filter(|at| *at > finding.at).max().unwrap_or(finding.at);
        }
        let is_declaration = properties::is(finding, &[&membership_accuracy::KIND]);
        // Other violated invariants are events.
        let lasts = finding.grade != Severity::Breach
            || properties::is_permanent(finding)
            || is_declaration;
        if lasts { self.now } else { finding.at }
    }

    /// Returns the lane of the long queues, which names the longest one now.
    fn backlog_lane(&self) -> Option<Lane<Error<'a>>> {
        let longest = self.cluster.backlogs.first();
        let (node, queued) = longest.copied().unwrap_or((Address::Node(1), 0));
        let what = Error { kind: ErrorKind::Backlog { node, queued }, is_over: longest.is_none() };
        let past = self.session.backlogs().map(|(start, end)| Bar { start, end });
        Lane { what, bars: past.chain(longest.map(|_| Bar::at(self.now))).collect() }
            .joined(BURST_GAP)
    }

    /// Returns the immediate effect of the fault that is being assessed, if that has acted.
    pub(crate) fn direct_error(&self) -> Option<Error<'a>> {
        errors::direct(self, self.fault()?)
    }

    /// Returns the lane of the unknown error behind failures from before any fault, unless
    /// that is current.
    fn unprovoked_lane(&self) -> Option<Lane<Error<'a>>> {
        let mut current = self.current.errors.iter();
        if current.any(|error| matches!(error.kind, ErrorKind::Unidentified)) {
            return None;
        }
        let first = self.faults.iter().filter_map(|fault| fault.activated).min();
        let (record, end) = first.unwrap_or((self.session.next_record(), self.now));
        let counts = self.session.requests().counts(Instant::ZERO, record);
        if counts.slow + counts.failed() == 0 {
            return None;
        }
        let mut bars = [self.bursts(Suffering::Failed), self.bursts(Suffering::Slow)].concat();
        bars.retain(|bar| bar.start < end);
        for bar in &mut bars {
            bar.end = bar.end.min(end);
        }
        Some(Lane { what: Error { kind: ErrorKind::Unidentified, is_over: true }, bars })
    }

    /// Returns the lane of a fault's immediate effect, if it has acted. That lasts as long as the
    /// fault, unless it crashes nodes repeatedly.
    fn direct_lane(&self, fault: &AssessedFault) -> Option<Lane<Error<'a>>> {
        let period = self.active_period(fault)?;
        let what = errors::direct(self, fault)?;
        if let ErrorKind::Direct(.., evidence) | ErrorKind::TwoCopies(_, evidence) = what.kind {
            let bar = Bar { start: evidence.at(), end: period.end.max(evidence.at()) };
            return Some(Lane { what, bars: vec![bar] });
        }
        let is_whole =
            matches!(what.kind, ErrorKind::Outage(Outage::QuorumLost | Outage::Service(_)));
        let down =
            self.while_stopped(&fault.targets, if is_whole { fault.targets.len() } else { 1 });
        let own =
            |bar: &Bar| Bar { start: bar.start.max(period.start), end: bar.end.min(period.end) };
        let bars: Vec<Bar> = down.iter().map(own).filter(|bar| bar.start < bar.end).collect();
        // A crash that has taken no time yet is still an error.
        Some(Lane { what, bars: if bars.is_empty() { vec![Bar::at(period.start)] } else { bars } })
    }

    /// Returns the lane of the slow phase of a leak, once the crash has ended it.
    fn leak_lane(fault: &AssessedFault) -> Option<Lane<Error<'a>>> {
        let end = fault.exhausted?;
        if fault.effect == FaultEffect::NodesDown {
            return None;
        }
        let evidence = Evidence::of_activation(fault)?;
        let bar = Bar { start: evidence.at(), end };
        let kind = ErrorKind::Direct(fault.effect, fault.targets.clone(), evidence);
        Some(Lane { what: Error { kind, is_over: true }, bars: vec![bar] })
    }

    /// Returns the lane of an equivocation up to its first conflict, if requests suffered by then.
    fn copies_lane(&self, fault: &AssessedFault) -> Option<Lane<Error<'a>>> {
        let end = self.session.first_conflict(fault.fault.id)?.at;
        let evidence = Evidence::of_activation(fault)?;
        let bar = Bar { start: evidence.at().min(end), end };
        let mut failures = self.failure_lanes().into_iter().flat_map(|lane| lane.bars);
        if !failures.any(|failure| (bar.start..end).contains(&failure.start)) {
            return None;
        }
        let kind = ErrorKind::TwoCopies(fault.targets.clone(), evidence);
        Some(Lane { what: Error { kind, is_over: true }, bars: vec![bar] })
    }

    /// Returns the lane of a current error. It has no bars if another lane has the error's history.
    fn present_lane(&self, error: &Error<'a>) -> Lane<Error<'a>> {
        let bars = match &error.kind {
            ErrorKind::LostState(nodes, evidence) => {
                let end = match self.while_stopped(nodes, 1).pop() {
                    Some(crash) if error.is_over => crash.end.max(evidence.at()),
                    _ => self.now,
                };
                vec![Bar { start: evidence.at(), end }]
            }
            ErrorKind::Unidentified
                if self.faults.iter().all(|fault| fault.activated.is_none()) =>
            {
                self.failure_lanes().into_iter().flat_map(|lane| lane.bars).collect()
            }
            _ => Vec::new(),
        };
        Lane { what: error.clone(), bars }
    }

    /// Lists the periods in which at least `count` of `nodes` were crashed or paused.
    pub(super) fn while_stopped(&self, nodes: &[Address], count: usize) -> Vec<Bar> {
        let (mut stopped, mut since, mut bars) = (BTreeSet::new(), None, Vec::new());
        for (at, node, state) in
            self.session.process_changes().filter(|life| nodes.contains(&life.1))
        {
            if state == ProcessState::Up {
                stopped.remove(&node);
            } else {
                stopped.insert(node);
            }
            if stopped.len() >= count {
                since.get_or_insert(at);
            } else {
                bars.extend(since.take().map(|start| Bar { start, end: at }));
            }
        }
        bars.extend(since.map(|start| Bar { start, end: self.now }));
        bars
    }

    /// Lists the failures: those that are going on first, and then the most serious.
    pub(crate) fn failure_lanes(&self) -> Vec<Lane<Failure<'a>>> {
        let mut lanes: Vec<Lane<Failure<'a>>> = Vec::new();
        let key =
            |it: &Failure<'a>| (discriminant(&it.kind), it.finding().map(|found| found.property));
        let mut add = |kind: FailureKind<'a>, bars: Vec<Bar>| {
            let what = Failure { kind, is_over: true };
            match lanes.iter_mut().find(|lane| key(&lane.what) == key(&what)) {
                Some(lane) => lane.bars.extend(bars),
                None => lanes.push(Lane { what, bars }),
            }
        };
        let mut failed = self.bursts(Suffering::Failed);
        // An outage does not end merely because the next deadline has not passed yet.
        if let Some(last) = failed.last_mut()
            && self.current.requests.overdue > 0
            && self.overdue_period().is_none()
        {
            last.end = self.now;
        }
        let mut wrong = self.bursts(Suffering::Wrong);
        let first_bad_read = self.all_findings().find(|it| properties::is_bad_read(it));
        for &Episode { finding, ended } in &self.findings.episodes {
            let bars = vec![Bar { start: self.onset(finding), end: ended.unwrap_or(self.now) }];
            match (finding.grade, first_bad_read) {
                // The oracles report only the first incorrect read of each key.
                (_, Some(first)) if properties::is_bad_read(finding) => {
                    wrong.push(Bar::at(finding.at));
                    add(FailureKind::Violation(first), std::mem::take(&mut wrong));
                }
                _ if properties::is(finding, &[&integrity::KIND]) => {
                    add(FailureKind::Violation(finding), std::mem::take(&mut wrong));
                }
                _ if properties::is(finding, &[&SERVED]) && !failed.is_empty() => {}
                (Severity::Failure, _) => add(FailureKind::Violation(finding), bars),
                (Severity::Stall, _) if !self.is_error(finding) => {
                    add(FailureKind::Stall(Cow::Borrowed(finding)), bars);
                }
                _ => {}
            }
        }
        for stall in self.session.silent_stalls().filter(|it| !self.is_error(&it.finding)) {
            let bar = Bar { start: self.onset(&stall.finding), end: stall.last };
            add(FailureKind::Stall(Cow::Borrowed(&stall.finding)), vec![bar]);
        }
        if self.counts_since(Instant::ZERO).wrong_reads > 0 {
            add(FailureKind::ForgedReads, wrong);
        }
        add(FailureKind::Failed, failed);
        add(FailureKind::Slow, self.bursts(Suffering::Slow));
        add(FailureKind::Slow, Vec::from_iter(self.overdue_period()));
        for failure in &self.current.failures {
            let bar = match &failure.kind {
                FailureKind::Stall(Cow::Owned(silent)) => {
                    Bar { start: self.onset(silent), end: self.now }
                }

                FailureKind::MissedSlo(_) => Bar::at(self.now),
                _ => continue,
            };
            add(failure.kind.clone(), vec![bar]);
        }
        lanes.extend(self.degraded_lane(&lanes));
        for Lane { what, .. } in &mut lanes {
            what.is_over =
                !self.current.failures.iter().any(|it| key(it) == key(what) && !it.is_over);
        }
        lanes.order_by_key(|lane| lane.what.order());
        lanes.into_iter().filter_map(|lane| lane.joined(BURST_GAP)).collect()
    }

    fn bursts(&self, kind: Suffering) -> Vec<Bar> {
        let bursts = self.session.requests().bursts(kind, self.session.next_record());
        bursts.map(|burst| Bar { start: burst.start, end: burst.end }).collect()
    }

    /// Counts the slow requests of the whole run, with those that are overdue now.
    pub(crate) fn slow_requests(&self) -> u32 {
        let overdue = self.overdue_period().map_or(0, |_| self.current.requests.overdue as u32);
        self.counts_since(Instant::ZERO).slow + overdue
    }

    /// Returns the period for which open requests have been overdue. Once requests begin to fail,
    /// the same wait is an omission, and this returns `None`.
    pub(crate) fn overdue_period(&self) -> Option<Bar> {
        let requests = Some(&self.current.requests).filter(|requests| requests.overdue > 0)?;
        let start = Instant(self.now.0 - requests.longest_wait?.1.0) + requests.slo?;
        (self.counts_since(start).failed() == 0).then_some(Bar { start, end: self.now })
    }

    /// Returns the lane of the periods in which a service graph's levels were worse than before its
    /// first fault, and none of the `others` says how.
    fn degraded_lane(&self, others: &[Lane<Failure<'a>>]) -> Option<Lane<Failure<'a>>> {
        let (levels, on_time) = (self.levels.as_ref()?, self.session.scenario().bounds.on_time);
        let periods = levels.measured.degraded_periods();
        let mut bars: Vec<Bar> = periods.map(|(start, end)| Bar { start, end }).collect();
        if let Some(last) = bars.last_mut().filter(|_| levels.is_degraded()) {
            last.end = self.now;
        }
        let mut kinds = self.current.failures.iter().map(|it| it.kind.clone());
        let current = kinds.find(|it| matches!(it, FailureKind::Degraded(_)));
        let newest = bars.pop_if(|_| current.is_some());
        let others = others.iter().filter(|it| !matches!(it.what.kind, FailureKind::Stall(_)));
        let class = |bar: &Bar| {
            let stats =
                levels.measured.stats_between(RequestGroup::All, bar.start..bar.end + Span(1));
            failures::degradation_class(&[stats], on_time)
        };
        bars.retain(|bar| {
            class(bar).is_some()
                && !others.clone().flat_map(|it| &it.bars).any(|it| it.overlaps(*bar))
        });
        let kind = current.or_else(|| Some(FailureKind::Degraded(class(bars.last()?)?)))?;
        bars.extend(newest.or(bars.is_empty().then_some(Bar::at(self.now))));
        Some(Lane { what: Failure { kind, is_over: true }, bars })
    }
}
