//! The summary of a service graph's run: which requests suffered, and by how much.
//!
//! Totals over the whole run would understate a short fault, and hide a rare kind of request. So
//! the summary looks for the period (during or after the faults) and the *request group* (a request
//! type or a traffic source) in which the bad requests are concentrated.
//!
//! A variable named `level` holds the statistics of one group (or of all requests) before, during
//! and after the faults.

use faultlab_lab::Session;
use faultlab_lab::assessment::Grade;
use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, Recovery, ServiceLevels, Stats, Status,
};
use faultlab_lab::text::service_levels as text;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_sim::Span;
use faultlab_support::english;

use super::count_impact::ImpactUnit;
use crate::cli::output::text_layout::percent;

/// Maximum number of request groups or SLOs named in one summary line.
const NAMED_MAX: usize = 3;
/// A rate of bad requests is clearly higher than another if it exceeds it by this factor.
const CLEARLY_HIGHER: f64 = 1.5;
/// A latency is reported as having risen if it reached this percentage of its earlier value.
const RISEN_PERCENT: u64 = 150;
const DOUBLED_PERCENT: u64 = 200;
/// The period after the faults is reported first if its rate of bad requests, or their number,
/// exceeds that during the faults by this factor.
const WORSE_AFTER_RATE_FACTOR: f64 = 3.0;
const WORSE_AFTER_COUNT_FACTOR: u64 = 10;
/// The percentage of all bad requests that one group must have to be singled out.
const CONCENTRATED_PERCENT: u64 = 90;

/// The service levels of a run and the verdict on its objectives.
#[derive(Debug)]
pub(crate) struct Services {
    pub levels: ServiceLevels,
    pub slo: Vec<ObjectiveResult>,
    /// The number of faults, masked ones included. "During" covers the periods of them all.
    pub fault_count: usize,
}

/// Selects the requests that a summary sentence counts, by period (such as during the fault) and by
/// symptom (such as failure).
#[derive(Clone, Copy)]
struct RequestFilter {
    /// The period as the end of a sentence, with a leading space. Empty for the whole run.
    period: &'static str,
    /// Picks the period's statistics from a level.
    stats: fn(&GroupServiceLevel) -> Stats,
    /// Counts the requests with the symptom.
    count_bad: fn(&Stats) -> u64,
}

impl RequestFilter {
    fn count(self, level: &GroupServiceLevel) -> u64 {
        (self.count_bad)(&(self.stats)(level))
    }

    fn total(self, level: &GroupServiceLevel) -> u64 {
        (self.stats)(level).requests
    }

    fn rate(self, level: &GroupServiceLevel) -> f64 {
        self.count(level) as f64 / self.total(level).max(1) as f64
    }

    fn percent(self, level: &GroupServiceLevel) -> String {
        match percent(self.count(level), self.total(level)) {
            0 => "under 1%".to_owned(),
            percent => format!("{percent}%"),
        }
    }
}

impl Services {
    /// Returns `None` for a cluster without SLOs.
    pub(crate) fn of(session: &Session, fault_count: usize) -> Option<Services> {
        let levels = match session.service_levels() {
            Some(recorder) => recorder.levels(session.clock()),
            None => session.slo_levels()?,
        };
        let slo = levels.check_objectives(&session.scenario().slo);
        Some(Services { levels, slo, fault_count })
    }

    /// Describes the first message queue that dropped or delayed messages, if any did.
    pub(crate) fn queue_harm(&self) -> Option<String> {
        let queue = self.levels.queues.iter().find(|queue| queue.is_harmed())?;
        let name = &queue.name;
        // A dead letter is a message that the queue dropped. Report a delay only if there are none.
        if queue.dead_letters == 0
            && let Some(rise) = queue.delay
        {
            let [from, to] = [rise.before_fault, rise.since_fault].map(format_rounded);
            return Some(format!("The p99 age of messages in {name} rose from {from} to {to}"));
        }
        Some(format!("The queue {name} dropped {}", english::count(queue.dead_letters, "message")))
    }

    pub(crate) fn has_unjudged_slo(&self) -> bool {
        self.slo.iter().any(|judgement| judgement.status == Status::TooFewRequests)
    }

    /// Returns whether failed, partial or slow requests became more frequent after a fault began.
    pub(crate) fn is_affected(&self) -> bool {
        was_harmed(self.levels.overall())
    }

    pub(crate) fn misses_slo(&self) -> bool {
        self.slo.iter().any(|judgement| judgement.status == Status::Missed)
    }

    /// Returns the period (during or after the faults) in which bad requests were clearly more
    /// frequent than before the faults, if any. `count_bad` counts the bad requests, such as failed
    /// ones.
    fn degraded_period(&self, count_bad: fn(&Stats) -> u64) -> Option<RequestFilter> {
        let is_one_fault = self.fault_count == 1;
        let before = RequestFilter { period: "", stats: |level| level.before, count_bad };
        let during = RequestFilter {
            period: if is_one_fault { " during the fault" } else { " during the faults" },
            stats: |level| level.during,
            count_bad,
        };
        let after = RequestFilter {
            period: if is_one_fault { " after the fault" } else { " after a fault" },
            stats: |level| level.after,
            count_bad,
        };

        // A short fault can trigger a lasting outage. So if many more requests are bad after the
        // fault than during it, report the period after the fault.
        let all = self.levels.overall();
        let is_worse_after = self.worst_rate(after)
            > WORSE_AFTER_RATE_FACTOR * self.worst_rate(during)
            || after.count(all) > WORSE_AFTER_COUNT_FACTOR * during.count(all);
        let candidates = if is_worse_after { [after, during] } else { [during, after] };

        candidates.into_iter().find(|candidate| {
            self.possibly_harmed_groups()
                .any(|level| candidate.rate(level) > CLEARLY_HIGHER * before.rate(level))
        })
    }

    /// Iterates over the groups that the faults harmed, and those for which that is unknown.
    fn possibly_harmed_groups(&self) -> impl Iterator<Item = &GroupServiceLevel> {
        self.levels.levels.iter().filter(|level| level.recovery != Recovery::Unaffected)
    }

    fn worst_rate(&self, filter: RequestFilter) -> f64 {
        self.possibly_harmed_groups().map(|level| filter.rate(level)).fold(0.0, f64::max)
    }

    /// Selects the symptom for the summary line: failed requests, partial responses or slow
    /// requests. It takes the first of these that applies:
    ///
    /// 1. Failed requests, if there was an outage.
    /// 2. `violated`, the symptom of the guarantee that was violated.
    /// 3. The worst symptom that a fault made more frequent.
    /// 4. The worst symptom that occurred at all.
    pub(crate) fn symptom(&self, grade: Grade, violated: Option<ImpactUnit>) -> Option<ImpactUnit> {
        let whole_run = self.levels.overall().whole_run;
        if grade == Grade::Unavailable {
            Some(ImpactUnit::FailedRequest)
        } else if violated.is_some() {
            violated
        } else if self.degraded_period(Stats::failed).is_some() {
            Some(ImpactUnit::FailedRequest)
        } else if self.degraded_period(count_partial).is_some() {
            Some(ImpactUnit::PartialResponse)
        } else if self.is_affected() {
            Some(ImpactUnit::SlowRequest)
        } else if whole_run.failed() > 0 {
            Some(ImpactUnit::FailedRequest)
        } else if whole_run.partial > 0 {
            Some(ImpactUnit::PartialResponse)
        } else {
            None
        }
    }

    /// Returns several wordings of a sentence that says how many requests had `symptom`, or how
    /// slow they were, longest first. Empty unless the symptom is failed, partial or slow requests.
    pub(crate) fn effect_sentences(&self, symptom: ImpactUnit) -> Vec<String> {
        match symptom {
            ImpactUnit::FailedRequest => self.count_sentences(Stats::failed, "failed"),
            ImpactUnit::PartialResponse => {
                self.count_sentences(count_partial, "got a partial response")
            }
            ImpactUnit::SlowRequest => self.slowdown_sentences(),
            _ => Vec::new(),
        }
    }

    /// Returns a long and a short sentence that say how many requests were bad.
    fn count_sentences(&self, count_bad: fn(&Stats) -> u64, verb: &str) -> Vec<String> {
        let whole_run = RequestFilter { period: "", stats: |level| level.whole_run, count_bad };
        let filter = self.degraded_period(count_bad).unwrap_or(whole_run);
        let level = self.worst_affected(filter);

        let bad = english::thousands(filter.count(level));
        let total = english::thousands(filter.total(level));
        let requests = text::group_name(level);
        let period = filter.period;
        let share = filter.percent(level);
        vec![
            format!("{bad} of {total} {requests} {verb}{period} ({share})"),
            english::capitalised(&format!("{share} of {requests} {verb}{period}")),
        ]
    }

    /// Returns the request type or traffic source in which the bad requests are concentrated. It
    /// must have nearly all of them, and a clearly higher rate than all requests together. If there
    /// is no such group, returns the service level of all requests.
    ///
    /// For example, if all 20 checkouts fail and the other 980 requests succeed, the summary counts
    /// 100% of checkouts, and not 2% of all requests.
    fn worst_affected(&self, filter: RequestFilter) -> &GroupServiceLevel {
        let all = self.levels.overall();
        self.levels
            .breakdown()
            .filter(|level| filter.count(level) * 100 >= filter.count(all) * CONCENTRATED_PERCENT)
            .filter(|level| filter.rate(level) > CLEARLY_HIGHER * filter.rate(all))
            .max_by(|a, b| filter.rate(a).total_cmp(&filter.rate(b)))
            .unwrap_or(all)
    }

    /// Returns alternative sentences about the rise in latency, longest first. Empty if it did not
    /// rise clearly.
    fn slowdown_sentences(&self) -> Vec<String> {
        let level = self.most_slowed();
        let rise = describe_rise(level, "p50", |stats| stats.p50)
            .or_else(|| describe_rise(level, "p99", |stats| stats.p99));
        let Some(short) = rise else { return Vec::new() };
        let faults = if self.fault_count > 1 { "faults" } else { "fault" };
        let full = format!("{short} during the {faults}");

        if self.levels.overall().whole_run.failed() == 0 {
            vec![format!("{full}; none failed"), full, short]
        } else {
            vec![full, short]
        }
    }

    /// Returns the service level of all requests if their median latency at least doubled.
    /// Otherwise picks the request group whose p99 latency rose most.
    fn most_slowed(&self) -> &GroupServiceLevel {
        let all = self.levels.overall();
        if percent_of_before(all.before.p50, all.during.p50) >= DOUBLED_PERCENT {
            return all;
        }
        self.levels
            .breakdown()
            .filter(|level| was_harmed(level))
            .max_by_key(|level| percent_of_before(level.before.p99, level.during.p99))
            .unwrap_or(all)
    }

    /// Returns the summary's detail lines: failure rates per request group, a late recovery, and
    /// unmet SLOs.
    pub(crate) fn details(&self) -> Vec<String> {
        let lines = [self.failure_rates(), self.late_recovery(), self.unmet_objectives()];
        lines.into_iter().flatten().collect()
    }

    /// Lists the failure rate of each request type and traffic source, unless the summary line
    /// already singles one out.
    fn failure_rates(&self) -> Option<String> {
        let failed = self.degraded_period(Stats::failed)?;
        if self.worst_affected(failed).group != RequestGroup::All {
            return None;
        }
        let mut groups: Vec<&GroupServiceLevel> =
            self.levels.breakdown().filter(|level| failed.count(level) > 0).collect();
        if groups.is_empty() {
            return None;
        }

        groups.sort_by(|a, b| failed.rate(b).total_cmp(&failed.rate(a)));
        let rates = groups
            .into_iter()
            .map(|level| format!("{} of {}", failed.percent(level), text::group_name(level)))
            .collect();
        Some(format!("Failed{}: {}.", failed.period, first_few(rates)))
    }

    /// Describes a recovery that took a second or more, or that the run does not show.
    fn late_recovery(&self) -> Option<String> {
        let has_fault_ended = self.levels.faults.last().is_some_and(|period| period.end.is_some());
        let recovery = self.levels.overall().recovery;
        match recovery {
            Recovery::NotRecovered if has_fault_ended => Some(
                "Not recovered by the end of the run, although the fault had ended.".to_owned(),
            ),
            Recovery::Unconfirmed => {
                Some("Too few requests followed the fault to show a full recovery.".to_owned())
            }
            Recovery::AfterFault(time) if time >= Span::secs(1) => {
                Some(self.describe_recovery_time(time))
            }
            _ => None,
        }
    }

    fn describe_recovery_time(&self, time: Span) -> String {
        if self.levels.faults.len() > 1 {
            format!("The slowest recovery took {} after a fault ended.", text::seconds(time))
        } else {
            english::sentence(&text::recovery(Recovery::AfterFault(time)))
        }
    }

    pub(crate) fn unmet_objectives(&self) -> Option<String> {
        let unmet: Vec<String> =
            self.slo.iter().filter(|slo| !slo.is_met()).map(text::describe_objective).collect();
        if unmet.is_empty() {
            return None;
        }
        let total = english::count(self.slo.len(), "SLO");
        Some(format!("{} of {total} not met: {}.", unmet.len(), first_few(unmet)))
    }
}

/// Returns whether the faults are known to have harmed a group, whether or not it has recovered.
const fn was_harmed(level: &GroupServiceLevel) -> bool {
    !matches!(level.recovery, Recovery::Unknown | Recovery::Unaffected)
}

fn count_partial(stats: &Stats) -> u64 {
    stats.partial
}

/// Says how a percentile of a group's latency rose during the faults, if it rose clearly.
fn describe_rise(
    level: &GroupServiceLevel,
    name: &str,
    percentile: fn(&Stats) -> Option<Span>,
) -> Option<String> {
    let before = percentile(&level.before);
    let during = percentile(&level.during);
    if percent_of_before(before, during) < RISEN_PERCENT {
        return None;
    }

    let from = format_rounded(before?);
    let to = format_rounded(during?);
    Some(if level.group == RequestGroup::All {
        format!("{name} latency rose from {from} to {to}")
    } else {
        format!("{name} latency of {} rose from {from} to {to}", text::group_name(level))
    })
}

/// Returns the latency `during` the faults as a percentage of that `before`, or 0 if one is
/// unknown.
fn percent_of_before(before: Option<Span>, during: Option<Span>) -> u64 {
    match (before, during) {
        (Some(before), Some(during)) => during.0 * 100 / before.0.max(1),
        _ => 0,
    }
}

/// Joins the first `NAMED_MAX` items, and says how many more there are.
fn first_few(mut items: Vec<String>) -> String {
    if items.len() > NAMED_MAX {
        let more = items.len() - NAMED_MAX;
        items.truncate(NAMED_MAX);
        items.push(format!("and {more} more"));
    }
    items.join(", ")
}
