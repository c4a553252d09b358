//! Checks success rates, latencies, recovery times and objectives.

use faultlab_analysis::causes::testing::{Trace, Verdicts};
use faultlab_sim::{CallEvent, EventKind, FaultPrimitive};
use serde_json::{Value, json};

use super::requests::{self, Fate, Period, Request, percentile};
use super::{list, number};

pub(crate) const RECOVERED: &str = "successes follow the time of recovery";
pub(crate) const NOT_RECOVERED: &str = "what has not recovered had bad requests lately";
pub(crate) const RECOVERY_MET: &str = "ten successes show that a recovery objective is met";

/// One group of requests, and what is reported about it.
struct Group<'a> {
    level: &'a Value,
    periods: &'a [Period],
    streams: Vec<&'a [Request]>,
    /// The requests of all its streams, in the order in which they began.
    requests: Vec<&'a Request>,
    /// Whether no request of any group failed before the faults.
    were_all_healthy: bool,
}

pub(crate) fn check(verdicts: &mut Verdicts, trace: &Trace, reported: &Value) {
    let periods = requests::periods(trace);
    let streams = requests::streams(trace, &periods);
    let were_all_healthy = streams.iter().all(|stream| was_healthy(stream));
    for level in list(&reported["service_levels"]) {
        let name = level["name"].as_str().expect("a name");
        let own = streams.iter().map(Vec::as_slice).filter(|stream| stream[0].is_in(name));
        let streams: Vec<&[Request]> = own.collect();
        let mut requests: Vec<&Request> = streams.iter().copied().flatten().collect();
        requests.sort_by_key(|request| request.start);
        let group = Group { level, periods: &periods, streams, requests, were_all_healthy };
        group.check_statistics(verdicts);
        group.check_recovery(verdicts);
        for objective in list(&reported["slo"]).iter().filter(|row| row["name"] == name) {
            group.check_objective(verdicts, objective);
        }
    }
    for objective in list(&reported["slo"]) {
        check_status(verdicts, objective);
        check_queue_objective(verdicts, trace, objective);
    }
}

fn count(requests: &[&Request], is_counted: impl Fn(&Request) -> bool) -> u64 {
    requests.iter().filter(|request| is_counted(request)).count() as u64
}

fn rate(part: u64, whole: u64) -> Option<f64> {
    (part * 1_000_000).checked_div(whole).map(|ppm| ppm as f64 / 1e6)
}

fn statistics(requests: &[&Request]) -> Value {
    let successes = || requests.iter().copied().filter(|request| request.is_success());
    let finished = count(requests, |request| request.fate != Fate::Pending);
    json!({
        "requests": finished,
        "succeeded": successes().count(),
        "partial": count(requests, |request| request.fate == Fate::Partial),
        "overdue": count(requests, |request| request.fate == Fate::Overdue),
        "pending": count(requests, |request| request.fate == Fate::Pending),
        "success_rate": rate(successes().count() as u64, finished),
        "p50_us": percentile(successes(), 50),
        "p99_us": percentile(successes(), 99),
    })
}

/// Returns whether no request of a stream failed before the faults, so that no failure is usual.
fn was_healthy(stream: &[Request]) -> bool {
    !stream.iter().any(|request| request.phase == "before" && request.is_failure())
}

fn successes_after(stream: &[Request], time: u64) -> usize {
    stream.iter().filter(|request| request.start > time && request.is_success()).count()
}

impl Group<'_> {
    fn those(&self, is_wanted: impl Fn(&Request) -> bool) -> Vec<&Request> {
        self.requests.iter().copied().filter(|request| is_wanted(request)).collect()
    }

    fn check_statistics(&self, verdicts: &mut Verdicts) {
        let mut compare = |reported: &Value, requests: &[&Request]| {
            let own = statistics(requests);
            verdicts.judge("counts, rates and percentiles", *reported == own, || {
                format!("{reported} instead of {own}")
            });
        };
        compare(&self.level["whole_run"], &self.requests);
        for phase in ["before", "during", "after"] {
            compare(&self.level[phase], &self.those(|request| request.phase == phase));
        }
        let step = number(&self.level["series_step_us"]);
        for (index, point) in (0..).zip(list(&self.level["series"])) {
            compare(point, &self.those(|request| request.start / step == index));
        }
    }

    fn check_recovery(&self, verdicts: &mut Verdicts) {
        let word = self.level["recovery"].as_str().expect("a word");
        let time = self.level["recovery_us"].as_u64().unwrap_or(0);
        let mut judge = |claim: &str, holds: bool| {
            verdicts.judge(claim, holds, || format!("{} is {word} at {time}", self.level["name"]));
        };
        let delay = match word {
            "not_recovered" => return judge(NOT_RECOVERED, self.has_recent_trouble()),
            "unknown" => return,
            _ if self.periods.is_empty() => return,
            "not_affected" => {
                let is_served =
                    |request: &Request| request.phase != "before" && request.is_success();
                judge("what is not affected has successes", count(&self.requests, is_served) > 0);
                0
            }
            "during_fault" => {
                judge(RECOVERED, self.recovers_at(|period| period.start + time, time));
                0
            }
            _ => {
                judge(RECOVERED, self.recovers_at(|period| period.end.saturating_add(time), time));
                time
            }
        };
        for stream in self.streams.iter().filter(|stream| was_healthy(stream)) {
            judge("no outage follows the recovery", !self.has_outage_after(stream, delay));
            if self.were_all_healthy {
                judge("a recovered run does not end in failure", !ends_in_failure(stream));
            }
        }
    }

    /// Returns whether some period's time of recovery is that of a bad request, which successes
    /// follow.
    fn recovers_at(&self, instant: impl Fn(&Period) -> u64, time: u64) -> bool {
        self.periods.iter().map(instant).any(|at| {
            self.streams.iter().any(|stream| {
                let is_last = |request: &Request| {
                    request.is_bad() && (request.start == at || time == 0 && request.start < at)
                };
                stream.iter().any(is_last) && successes_after(stream, at) >= 2
            })
        })
    }

    /// Returns whether three requests in a row fail more than `delay` after the end of a fault, and
    /// no other fault is to blame: either none has begun, or the stream has not succeeded since.
    fn has_outage_after(&self, stream: &[Request], delay: u64) -> bool {
        self.periods.iter().any(|period| {
            let later = self.periods.iter().find(|next| next.start > period.start);
            let next_fault = later.map_or(u64::MAX, |next| next.start);
            let since = &stream[stream.partition_point(|request| request.start < period.end)..];
            let is_late = |request: &Request| request.start > period.end + delay;
            let is_own_outage = |three: &[Request]| {
                three.iter().all(|request| request.is_failure() && request.end < next_fault)
            };
            let mut first_failures = since.iter().take_while(|request| request.is_failure());
            since.windows(3).any(|three| is_own_outage(three) && is_late(&three[2]))
                || since.get(..3).is_some_and(is_own_outage) && first_failures.any(is_late)
        })
    }

    /// Returns whether some stream has not been normal for far longer than it was between bad
    /// requests.
    fn has_recent_trouble(&self) -> bool {
        self.streams.iter().any(|stream| {
            let since = &stream[stream.iter().take_while(|one| one.phase == "before").count()..];
            let Some(last) = since.iter().rposition(Request::is_bad) else { return false };
            let later = since[last + 1..].iter().take_while(|request| request.is_success());
            later.count() < 5 * last + 2
        })
    }

    fn check_objective(&self, verdicts: &mut Verdicts, objective: &Value) {
        let mut judge =
            |claim: &str, holds: bool| verdicts.judge(claim, holds, || objective.to_string());
        let field = objective["objective"].as_str().expect("a word");
        let measured = &objective["measured"];
        if field == "recovery" {
            if objective["met"] == true {
                judge(RECOVERY_MET, self.shows_recovery_within(number(measured)));
            }
            return;
        }
        let finished = number(&objective["requests"]);
        let during = self.those(|request| request.phase == "during");
        let since = self.those(|request| request.phase != "before" || self.periods.is_empty());
        // The judged requests are those during the faults, and some of the first after each.
        if self.periods.len() <= 1 {
            let lengths = during.len()..=since.len();
            let mut windows = lengths.map(|length| &since[..length]);
            let is_judged = |window: &[&Request]| {
                count(window, |request| request.fate != Fate::Pending) == finished
                    && indicator(field, window) == *measured
            };
            judge("an objective is measured on the requests of its fault", windows.any(is_judged));
        } else if field.starts_with('p')
            && let Some(limit) = measured.as_u64()
        {
            let allowed = if field == "p50" { 50 } else { 1 };
            let slower = count(&during, |request| request.latency() > limit);
            let most = finished + count(&since, |request| request.fate == Fate::Pending);
            judge("a percentile covers the requests of all faults", slower * 100 <= most * allowed);
        } else if let Some(share) = measured.as_f64() {
            let is_bad = |request: &Request| {
                request.is_failure() || field == "complete" && request.fate == Fate::Partial
            };
            let bad = ((1.0 - share) * finished as f64).round() as u64;
            let range = count(&during, is_bad)..=count(&since, is_bad);
            judge("a rate covers the requests of all faults", range.contains(&bad));
        }
    }

    fn shows_recovery_within(&self, time: u64) -> bool {
        let word = self.level["recovery"].as_str().expect("a word");
        let after_fault =
            if word == "after_fault" { number(&self.level["recovery_us"]) } else { 0 };
        let first = self.periods.first();
        let from = first.map_or(0, |first| if time > 0 { first.end } else { first.start });
        let from = if from == u64::MAX { self.periods[0].start } else { from } + after_fault;
        let is_evidence = |request: &Request| request.end >= from && request.is_success();
        !["unknown", "not_recovered"].contains(&word)
            && time >= after_fault
            && count(&self.requests, is_evidence) >= 10
    }
}

/// Returns whether the last request to finish failed, with none still in flight before it.
fn ends_in_failure(stream: &[Request]) -> bool {
    let decided = stream.iter().take_while(|request| request.fate != Fate::Pending);
    let is_served_later = |last: &Request| successes_after(stream, last.start) > 0;
    decided.last().is_some_and(|last| last.is_failure() && !is_served_later(last))
}

fn indicator(field: &str, window: &[&Request]) -> Value {
    let finished = count(window, |request| request.fate != Fate::Pending);
    let latency = |percent| {
        let all = || window.iter().copied();
        let finished = percentile(all().filter(|request| request.fate != Fate::Pending), percent)?;
        let successes = percentile(all().filter(|request| request.is_success()), percent);
        Some(finished).max(successes).max(percentile(all(), percent))
    };
    match field {
        "success" => json!(rate(count(window, Request::is_success), finished)),
        "complete" => json!(rate(count(window, |one| one.fate == Fate::Complete), finished)),
        "p50" => json!(latency(50)),
        _ => json!(latency(99)),
    }
}

fn check_status(verdicts: &mut Verdicts, objective: &Value) {
    let target = objective["target"].as_f64().expect("a number");
    let is_rate = objective["objective"] == "success" || objective["objective"] == "complete";
    let is_within = |measured: f64| if is_rate { measured >= target } else { measured <= target };
    let within = objective["measured"].as_f64().map(is_within);
    let holds = match objective["status"].as_str() {
        Some("met") => within == Some(true) && number(&objective["requests"]) >= 10,
        Some("missed") => within != Some(true),
        _ => within != Some(false),
    };
    verdicts.judge("the result follows from the measurement", holds, || objective.to_string());
}

fn check_queue_objective(verdicts: &mut Verdicts, trace: &Trace, objective: &Value) {
    let mut oldest = 0;
    let mut dead_letters = 0;
    for record in &trace.records {
        match record.what {
            EventKind::Call(CallEvent::Acknowledged { age, .. }) => oldest = age.0.max(oldest),
            EventKind::Call(CallEvent::DeadLettered) => dead_letters += 1,
            _ => {}
        }
    }
    // An acknowledgement gives the age by the instance's own clock.
    if trace.applied().any(|(.., primitive)| matches!(primitive, FaultPrimitive::Clock { .. })) {
        oldest = 0;
    }
    let measured = objective["measured"].as_u64().unwrap_or(0);
    let holds = match objective["objective"].as_str() {
        Some("age") => (oldest..=trace.end.0).contains(&measured),
        Some("dead_letters") => measured == dead_letters,
        _ => return,
    };
    verdicts.judge("a queue's objective covers its messages", holds, || {
        format!("{objective}, with age {oldest} and {dead_letters} dead letters")
    });
}
