//! Builds the timeline of a run's failures, which are the ways in which its service was incorrect.
//!
//! Each kind of failure gets a *lane*, a row whose *bars* are the periods in which the failure
//! held. The lane's `subject` is that failure.
//!
//! ```text
//! failed requests   ------####--------------
//! slow requests     ----##----##------------
//! ```
//!
//! The oracles (property checkers) report *violations* of guarantees to clients, and *stalls*, in
//! which the system makes no progress. These get one lane for each property. The other lanes come
//! from the request log and from a service graph's measured service levels.

use std::borrow::Cow;
use std::mem;

use faultlab_protocols::oracles::Severity;
use faultlab_protocols::oracles::display_names::FailureClass;
use faultlab_protocols::oracles::errors::integrity;
use faultlab_protocols::oracles::failures::windowed_slos::SERVED;
use faultlab_sim::{Instant, Span};

use super::findings::Episode;
use super::{Assessment, Bar, Failure, FailureKind, Lane, Levels, failures, properties};
use crate::scenario::slo::RequestGroup;
use crate::session::request_log::{BURST_GAP, Suffering};

type FailureLane<'a> = Lane<Failure<'a>>;

impl<'a> Assessment<'a> {
    /// Lists the failures: those that are going on first, and then the most serious.
    pub fn failure_lanes(&self) -> Vec<Lane<Failure<'a>>> {
        let failed = self.failed_request_bars();
        let mut wrong_reads = self.bursts(Suffering::Wrong);

        let mut lanes = Vec::new();
        self.add_findings(&mut lanes, &mut wrong_reads, &failed);
        self.add_silent_stalls(&mut lanes);
        // `add_findings` has emptied `wrong_reads` if a violation explains them.
        if self.counts_since(Instant::ZERO).wrong_reads > 0 {
            add(&mut lanes, FailureKind::ForgedReads, wrong_reads);
        }
        add(&mut lanes, FailureKind::Failed, failed);
        add(&mut lanes, FailureKind::Slow, self.slow_request_bars());
        self.add_current_failures(&mut lanes);
        lanes.extend(self.degraded_lane(&lanes));

        // Every lane was created as over. Correct that for the failures that are still going on.
        for lane in &mut lanes {
            let mut ongoing = self.current.failures.iter().filter(|failure| !failure.is_over);
            lane.subject.is_over = !ongoing.any(|failure| has_same_lane(failure, &lane.subject));
        }
        lanes.sort_by_key(|lane| lane.subject.order());
        lanes.into_iter().filter_map(|lane| lane.joined(BURST_GAP)).collect()
    }

    fn failed_request_bars(&self) -> Vec<Bar> {
        let mut bars = self.bursts(Suffering::Failed);
        // If requests are overdue and none counts as merely slow, they are part of the outage and
        // have just not timed out yet. Extend its bar to the present.
        if let Some(last) = bars.last_mut()
            && self.current.requests.overdue > 0
            && self.overdue_period().is_none()
        {
            last.end = self.now;
        }
        bars
    }

    fn slow_request_bars(&self) -> Vec<Bar> {
        let mut bars = self.bursts(Suffering::Slow);
        bars.extend(self.overdue_period());
        bars
    }

    /// Adds the failures that oracles found. The first violation that explains the `wrong_reads`
    /// takes their bars. `failed` has the bars of the failed requests.
    fn add_findings(
        &self,
        lanes: &mut Vec<FailureLane<'a>>,
        wrong_reads: &mut Vec<Bar>,
        failed: &[Bar],
    ) {
        let first_bad_read = self.all_findings().find(|finding| properties::is_bad_read(finding));
        for &Episode { finding, ended } in &self.findings.episodes {
            if let Some(first) = first_bad_read
                && properties::is_bad_read(finding)
            {
                // All incorrect reads share the lane of the first. The oracles report only the
                // first of each key, so the bars for the others come from the request log.
                wrong_reads.push(Bar::at(finding.at));
                add(lanes, FailureKind::Violation(first), mem::take(wrong_reads));
                continue;
            }
            // A corrupt value is a failure only at the times when clients read wrong values.
            if properties::is(finding, &[&integrity::KIND]) {
                add(lanes, FailureKind::Violation(finding), mem::take(wrong_reads));
                continue;
            }

            // `SERVED` is the success rate, whose violation the lane of failed requests shows
            // already.
            let repeats_failed_requests = properties::is(finding, &[&SERVED]) && !failed.is_empty();
            if repeats_failed_requests {
                continue;
            }
            let kind = match finding.grade {
                Severity::Failure => FailureKind::Violation(finding),
                Severity::Stall if !self.is_error(finding) => {
                    FailureKind::Stall(Cow::Borrowed(finding))
                }
                _ => continue,
            };
            let bar = Bar { start: self.onset(finding), end: ended.unwrap_or(self.now) };
            add(lanes, kind, vec![bar]);
        }
    }

    /// Adds the stalls that arose only because time passed, so that no oracle raised a finding.
    fn add_silent_stalls(&self, lanes: &mut Vec<FailureLane<'a>>) {
        for stall in self.session.silent_stalls().filter(|stall| !self.is_error(&stall.finding)) {
            let bar = Bar { start: self.onset(&stall.finding), end: stall.last };
            add(lanes, FailureKind::Stall(Cow::Borrowed(&stall.finding)), vec![bar]);
        }
    }

    /// Adds the failures that are computed for the present only: silent stalls and a missed SLO.
    fn add_current_failures(&self, lanes: &mut Vec<FailureLane<'a>>) {
        for failure in &self.current.failures {
            let start = match &failure.kind {
                FailureKind::Stall(Cow::Owned(silent_stall)) => self.onset(silent_stall),
                FailureKind::MissedSlo(_) => self.now,
                _ => continue,
            };
            add(lanes, failure.kind.clone(), vec![Bar { start, end: self.now }]);
        }
    }

    /// Returns the lane of the periods in which a service graph's levels were worse than before its
    /// first fault. `others` are the lanes that have been built so far.
    fn degraded_lane(&self, others: &[FailureLane<'a>]) -> Option<FailureLane<'a>> {
        let levels = self.levels.as_ref()?;
        let current_class = self.current.failures.iter().find_map(|failure| match failure.kind {
            FailureKind::Degraded(class) => Some(class),
            _ => None,
        });
        // Show a past period only if requests suffered in it, and no other lane shows that.
        let is_worth_showing =
            |bar: &Bar| self.class_during(levels, *bar).is_some() && !is_covered(*bar, others);
        let lane = |class, bars| Lane {
            subject: Failure { kind: FailureKind::Degraded(class), is_over: true },
            bars,
        };

        let mut bars = self.degraded_bars(levels);
        let Some(class) = current_class else {
            // All periods are in the past, and the last one names the lane.
            bars.retain(is_worth_showing);
            let class = self.class_during(levels, *bars.last()?)?;
            return Some(lane(class, bars));
        };

        // The last period is the current one, which is always shown. If none has been measured yet,
        // mark the present.
        let current_bar = bars.pop().unwrap_or(Bar::at(self.now));
        bars.retain(is_worth_showing);
        bars.push(current_bar);
        Some(lane(class, bars))
    }

    fn degraded_bars(&self, levels: &Levels) -> Vec<Bar> {
        let periods = levels.measured.degraded_periods();
        let mut bars: Vec<Bar> =
            periods.map(|period| Bar { start: period.start, end: period.end }).collect();
        if levels.is_degraded()
            && let Some(last) = bars.last_mut()
        {
            last.end = self.now;
        }
        bars
    }

    /// Returns how the requests that started during `bar` suffered, if they did.
    fn class_during(&self, levels: &Levels, bar: Bar) -> Option<FailureClass> {
        // A bar includes its end and a range does not, so add one microsecond.
        let stats = levels.measured.stats_between(RequestGroup::All, bar.start..bar.end + Span(1));
        failures::degradation_class(&[stats], self.session.scenario().bounds.on_time)
    }
}

/// Adds `bars` to the lane of a kind of failure, and creates that lane if there is none.
fn add<'a>(lanes: &mut Vec<FailureLane<'a>>, kind: FailureKind<'a>, bars: Vec<Bar>) {
    let failure = Failure { kind, is_over: true };
    match lanes.iter_mut().find(|lane| has_same_lane(&lane.subject, &failure)) {
        Some(lane) => lane.bars.extend(bars),
        None => lanes.push(Lane { subject: failure, bars }),
    }
}

fn has_same_lane<'a>(one: &Failure<'a>, other: &Failure<'a>) -> bool {
    let property = |failure: &Failure<'a>| failure.finding().map(|finding| finding.property);
    mem::discriminant(&one.kind) == mem::discriminant(&other.kind)
        && property(one) == property(other)
}

/// Returns whether `bar` overlaps a failure other than a stall.
fn is_covered(bar: Bar, lanes: &[FailureLane<'_>]) -> bool {
    let of_requests = lanes.iter().filter(|lane| !lane.subject.is_stall());
    of_requests.flat_map(|lane| &lane.bars).any(|other| other.overlaps(bar))
}
