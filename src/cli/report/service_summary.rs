//! The summary of a service graph's run: which requests suffered, and by how much.
//!
//! Totals over the whole run would understate a short fault, and hide a rare kind of request.

use super::count_impact::ImpactUnit;
use crate::cli::output::text_layout::percent;
use crate::english;
use crate::lab::assessment::Grade;
use crate::lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, Recovery, RequestGroup, ServiceLevels, Stats, Status,
};
use crate::lab::text::service_levels as text;
use crate::oracles::finding::format_rounded;
use crate::sim::Span;
use crate::sim::collections::Sort;

/// Maximum number of request groups or SLOs named in one summary line.
const NAMED_MAX: usize = 3;

/// The service levels of a run and the verdict on its objectives.
#[derive(Debug)]
pub struct Services {
    pub levels: ServiceLevels,
    pub slo: Vec<ObjectiveResult>,
    /// The number of faults, masked ones included. "During" covers the periods of them all.
    pub faults: usize,
}

/// Selects the requests that a summary sentence counts, by period (such as during the fault) and by
/// symptom (such as failure).
#[derive(Clone, Copy)]
struct RequestFilter {
    period: &'static str,
    stats: fn(&GroupServiceLevel) -> Stats,
    count_bad: fn(&Stats) -> u64,
}

impl RequestFilter {
    fn count(self, level: &GroupServiceLevel) -> u64 {
        (self.count_bad)(&(self.stats)(level))
    }

    fn rate(self, level: &GroupServiceLevel) -> f64 {
        self.count(level) as f64 / (self.stats)(level).requests.max(1) as f64
    }

    fn percent(self, level: &GroupServiceLevel) -> String {
        match percent(self.count(level), (self.stats)(level).requests) {
            0 => "under 1%".to_owned(),
            percent => format!("{percent}%"),
        }
    }
}

impl Services {
    /// Describes the harm behind the first message queue that has any.
    pub fn queue_harm(&self) -> Option<String> {
        let queue = self.levels.queues.iter().find(|it| it.is_harmed())?;
        let name = &queue.name;
        Some(match queue.delay.filter(|_| queue.dead_letters == 0) {
            Some((from, to)) => {
                let [from, to] = [from, to].map(format_rounded);
                format!("The p99 age of messages in {name} rose from {from} to {to}")
            }
            None => {
                format!(
                    "The queue {name} dropped {}",
                    english::count(queue.dead_letters, "message")
                )
            }
        })
    }

    pub fn has_unjudged_slo(&self) -> bool {
        self.slo.iter().any(|judgement| judgement.status == Status::TooFewRequests)
    }

    /// Returns whether failed, partial or slow requests became more frequent after a fault began.
    pub fn is_affected(&self) -> bool {
        self.levels.overall().recovery > Recovery::Unaffected
    }

    pub fn misses_slo(&self) -> bool {
        self.slo.iter().any(|judgement| judgement.status == Status::Missed)
    }

    /// Returns the period (during or after the faults) in which bad requests were clearly more
    /// frequent than before the faults, if any. `count_bad` counts the bad requests, such as failed
    /// ones.
    fn degraded_period(&self, count_bad: fn(&Stats) -> u64) -> Option<RequestFilter> {
        let [during, after] = match self.faults {
            1 => [" during the fault", " after the fault"],
            _ => [" during the faults", " after a fault"],
        };
        let before = RequestFilter { period: "", stats: |it| it.before, count_bad };
        let during = RequestFilter { period: during, stats: |it| it.during, count_bad };
        let after = RequestFilter { period: after, stats: |it| it.after, count_bad };
        let affected =
            || self.levels.levels.iter().filter(|it| it.recovery != Recovery::Unaffected);
        let rose =
            |scope: &RequestFilter| affected().any(|it| scope.rate(it) > 1.5 * before.rate(it));
        // A short fault can trigger a lasting outage. So if many more requests are bad after the
        // fault than during it, report the period after the fault.
        let worst = |scope: RequestFilter| affected().map(|it| scope.rate(it)).fold(0.0, f64::max);
        let all = self.levels.overall();
        let is_worse_after =
            worst(after) > 3.0 * worst(during) || after.count(all) > 10 * during.count(all);
        if is_worse_after { [after, during] } else { [during, after] }.into_iter().find(rose)
    }

    fn scope(&self, count_bad: fn(&Stats) -> u64) -> RequestFilter {
        self.degraded_period(count_bad).unwrap_or(RequestFilter {
            period: "",
            stats: |it| it.whole_run,
            count_bad,
        })
    }

    /// Selects the symptom for the summary line, taking the first of these that applies:
    ///
    /// 1. Failed requests, if there was an outage.
    /// 2. `violated`, the symptom of the guarantee that was violated.
    /// 3. The worst symptom that a fault made more frequent.
    /// 4. The worst symptom that occurred at all.
    pub fn symptom(&self, grade: Grade, violated: Option<ImpactUnit>) -> Option<ImpactUnit> {
        let total = self.levels.overall().whole_run;
        let candidates = [
            (grade == Grade::Unavailable, Some(ImpactUnit::FailedRequest)),
            (true, violated),
            (self.degraded_period(Stats::failed).is_some(), Some(ImpactUnit::FailedRequest)),
            (self.degraded_period(|it| it.partial).is_some(), Some(ImpactUnit::PartialResponse)),
            (self.is_affected(), Some(ImpactUnit::SlowRequest)),
            (total.failed() > 0, Some(ImpactUnit::FailedRequest)),
            (total.partial > 0, Some(ImpactUnit::PartialResponse)),
        ];
        candidates.into_iter().find_map(|(applies, unit)| unit.filter(|_| applies))
    }

    /// Returns several wordings of a sentence that says how many requests had `symptom`, or how
    /// slow they were, longest first. Empty unless the symptom is failed, partial or slow requests.
    pub fn effect_sentences(&self, symptom: ImpactUnit) -> Vec<String> {
        let (scope, verb) = match symptom {
            ImpactUnit::FailedRequest => (self.scope(Stats::failed), "failed"),
            ImpactUnit::PartialResponse => (self.scope(|it| it.partial), "got a partial response"),
            ImpactUnit::SlowRequest => return self.slowdown_sentences().unwrap_or_default(),
            _ => return Vec::new(),
        };
        let level = self.worst_affected(scope);
        let (bad, all) = (
            english::thousands(scope.count(level)),
            english::thousands((scope.stats)(level).requests),
        );
        let (requests, period, share) =
            (text::group_name(level), scope.period, scope.percent(level));
        vec![
            format!("{bad} of {all} {requests} {verb}{period} ({share})"),
            english::capitalised(&format!("{share} of {requests} {verb}{period}")),
        ]
    }

    /// Returns the request type or traffic source in which the bad requests are concentrated. It
    /// must have at least 90% of them, and over 1.5 times the overall rate of bad requests. If
    /// there is no such group, returns the service level of all requests.
    fn worst_affected(&self, scope: RequestFilter) -> &GroupServiceLevel {
        let all = self.levels.overall();
        let stands_out = |level: &&GroupServiceLevel| {
            scope.count(level) * 10 >= scope.count(all) * 9
                && scope.rate(level) > 1.5 * scope.rate(all)
        };
        let groups = self.levels.breakdown().filter(stands_out);
        groups.max_by(|a, b| scope.rate(a).total_cmp(&scope.rate(b))).unwrap_or(all)
    }

    /// Returns alternative sentences about the rise in latency, longest first. They describe all
    /// requests if the overall median at least doubled, and otherwise the worst-hit request type or
    /// traffic source.
    fn slowdown_sentences(&self) -> Option<Vec<String>> {
        let factor = |before: Option<Span>, during: Option<Span>| {
            before.zip(during).map_or(0, |(before, during)| during.0 * 100 / before.0.max(1))
        };
        let all = self.levels.overall();
        let groups = self.levels.breakdown().filter(|it| it.recovery > Recovery::Unaffected);
        let worst = groups.max_by_key(|it| factor(it.before.p99, it.during.p99));
        let level = worst.filter(|_| factor(all.before.p50, all.during.p50) < 200).unwrap_or(all);
        let (before, during) = (level.before, level.during);
        let rise = |name: &str, before: Option<Span>, during: Option<Span>| {
            let (from, to) = before.zip(during).filter(|_| factor(before, during) >= 150)?;
            let (requests, from, to) =
                (text::group_name(level), format_rounded(from), format_rounded(to));
            let of = if level.group == RequestGroup::All {
                String::new()
            } else {
                format!(" of {requests}")
            };
            Some(format!("{name} latency{of} rose from {from} to {to}"))
        };
        let short = rise("p50", before.p50, during.p50).or(rise("p99", before.p99, during.p99))?;
        let full = format!("{short} during the fault{}", if self.faults > 1 { "s" } else { "" });
        let none_failed = (all.whole_run.failed() == 0).then(|| format!("{full}; none failed"));
        Some(none_failed.into_iter().chain([full, short]).collect())
    }

    /// Returns the summary's detail lines: failure rates per request group, a late recovery, and
    /// unmet SLOs.
    pub fn details(&self) -> Vec<String> {
        let has_ended = self.levels.faults.last().is_some_and(|period| period.end.is_some());
        let recovery = match self.levels.overall().recovery {
            Recovery::NotRecovered if has_ended => Some(
                "Not recovered by the end of the run, although the fault had ended.".to_owned(),
            ),
            Recovery::Unconfirmed => {
                Some("Too few requests followed the fault to show a full recovery.".to_owned())
            }
            Recovery::AfterFault(time) if time >= Span::secs(1) && self.levels.faults.len() > 1 => {
                Some(format!(
                    "The slowest recovery took {} after a fault ended.",
                    text::seconds(time)
                ))
            }
            late @ Recovery::AfterFault(time) if time >= Span::secs(1) => {
                Some(english::sentence(&text::recovery(late)))
            }
            _ => None,
        };
        [self.failure_rates(), recovery, self.unmet_objectives()].into_iter().flatten().collect()
    }

    pub fn unmet_objectives(&self) -> Option<String> {
        let unmet: Vec<String> =
            self.slo.iter().filter(|it| !it.is_met()).map(text::describe_objective).collect();
        (!unmet.is_empty()).then(|| {
            let total = english::count(self.slo.len(), "SLO");
            format!("{} of {total} not met: {}.", unmet.len(), first_few(unmet))
        })
    }

    /// Lists the failure rate of each request type and traffic source, unless the summary line
    /// already singles one out.
    fn failure_rates(&self) -> Option<String> {
        let scope = self
            .degraded_period(Stats::failed)
            .filter(|it| self.worst_affected(*it).group == RequestGroup::All)?;
        let mut groups: Vec<&GroupServiceLevel> =
            self.levels.breakdown().filter(|it| scope.count(it) > 0).collect();
        groups.order_by(|a, b| scope.rate(b).total_cmp(&scope.rate(a)));
        let rate = |level: &&GroupServiceLevel| {
            format!("{} of {}", scope.percent(level), text::group_name(level))
        };
        let rates: Vec<String> = groups.iter().map(rate).collect();
        (!rates.is_empty()).then(|| format!("Failed{}: {}.", scope.period, first_few(rates)))
    }
}

fn first_few(mut items: Vec<String>) -> String {
    if items.len() > NAMED_MAX {
        let more = items.len() - NAMED_MAX;
        items.splice(NAMED_MAX.., [format!("and {more} more")]);
    }
    items.join(", ")
}
