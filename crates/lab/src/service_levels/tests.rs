//! Recovery and objectives, on sequences of requests that are written out.

use super::*;
use crate::scenario::slo::{Objectives, Slo};

/// Measures one request a second. A letter is its fate: `.` succeeds, `x` fails, `p` is partial,
/// `L` succeeds after 9 s, `T` times out in the next second, `?` is in flight, and a space is no
/// request. A `#` in `faults` marks a second in which a fault is active. `baseline` comes before
/// both.
fn measure(baseline: &str, faults: &str, fates: &str) -> ServiceLevels {
    let second = |index: usize| Instant::ZERO + Span::secs(index as u64);
    let now = second(baseline.len() + fates.len());
    let mut periods: Vec<FaultPeriod> = Vec::new();
    for (index, _) in faults.match_indices('#') {
        let start = second(baseline.len() + index);
        let end = Some(start + Span::secs(1)).filter(|end| *end < now);
        match periods.last_mut().filter(|last| last.end == Some(start)) {
            Some(last) => last.end = end,
            None => periods.push(FaultPeriod { start, end }),
        }
    }
    let mut requests = Vec::new();
    for (index, fate) in baseline.chars().chain(fates.chars()).enumerate() {
        let start = second(index) + Span::millis(500);
        let (state, latency) = match fate {
            '.' => (State::Complete, Span::millis(20)),
            'x' => (State::Failed, Span::millis(20)),
            'p' => (State::Partial, Span::millis(20)),
            'L' => (State::Complete, Span::secs(9)),
            'T' => (State::Failed, Span::secs(1)),
            '?' => (State::Pending, now.since(start)),
            _ => continue,
        };
        // A request that times out begins just before the next second.
        let start = if fate == 'T' { start + Span::millis(490) } else { start };
        let phase = match periods.first() {
            _ if periods.iter().any(|period| period.overlaps(start, start + latency)) => {
                Phase::During
            }
            Some(first) if first.start < start => Phase::After,
            _ => Phase::Before,
        };
        requests.push(Request {
            source: 0,
            kind: Kind(0),
            start,
            latency,
            state,
            phase,
            period: 0,
        });
    }
    ServiceLevels::new(&[(RequestGroup::All, "all".to_owned())], requests, periods, now)
}

const HEALTHY: &str = "....................";

fn recovery(faults: &str, fates: &str) -> Recovery {
    measure(HEALTHY, faults, fates).overall().recovery
}

fn after(millis: u64) -> Recovery {
    Recovery::AfterFault(Span::millis(millis))
}

fn status(levels: &ServiceLevels, objectives: Objectives) -> Status {
    let mut slo = Slo::default();
    slo.0.push(("all".to_owned(), objectives));
    levels.check_objectives(&slo)[0].status
}

fn recovery_status(levels: &ServiceLevels) -> Status {
    status(levels, Objectives { recovery: Some(Span::secs(5)), ..Objectives::default() })
}

#[test]
fn successes_show_a_recovery() {
    assert_eq!(recovery("###", "xxx..."), after(0));
    assert_eq!(recovery("###", "xxxxx..."), after(1_500));
    assert_eq!(recovery("######", "xx......"), Recovery::DuringFault(Span::millis(1_500)));
    assert_eq!(recovery("###", "......"), Recovery::Unaffected);
}

#[test]
fn nothing_else_shows_a_recovery() {
    for fates in ["xxxxx", "Lxxxxxxx????", "xxxxx.    ", "xxx..x", "ppppp", "Lxx.........???"] {
        assert_eq!(recovery("###", fates), Recovery::NotRecovered, "{fates}");
    }
    for fates in ["xxx      ", "xxx.     "] {
        assert_eq!(recovery("###", fates), Recovery::Unconfirmed, "{fates}");
    }
}

#[test]
fn a_relapse_postpones_the_recovery() {
    assert_eq!(recovery("#", "x..x.............."), after(2_500));
    assert_eq!(recovery("#", &format!("x............xxx{}", ".".repeat(60))), after(14_500));
    assert_eq!(recovery("#", "x............x...."), after(0), "one failure can be chance");
}

#[test]
fn a_kind_without_requests_during_the_fault_can_still_be_harmed() {
    assert_eq!(recovery("###", "   xx"), Recovery::NotRecovered);
    assert_eq!(measure("", "###", "xxxxx").overall().recovery, Recovery::NotRecovered);
}

#[test]
fn the_next_fault_is_no_recovery_from_the_last() {
    assert_eq!(recovery("##  ##", "xxxxxx...."), after(3_500));
    assert_eq!(recovery("##  ##", "xxxx      "), Recovery::NotRecovered);
    assert_eq!(recovery("##  ##", "xx  xx...."), after(0), "nothing outlasted the first fault");
}

#[test]
fn a_request_that_the_next_fault_catches_is_not_blamed_on_the_last() {
    assert_eq!(recovery("##      ##", "xx.....Txx...."), after(0));
}

#[test]
fn a_recovery_objective_needs_ten_successes() {
    let judge = |baseline, faults, fates| recovery_status(&measure(baseline, faults, fates));
    assert_eq!(judge(HEALTHY, "##########", "xxxxxxxxxx.........."), Status::Met);
    assert_eq!(judge(HEALTHY, "##########", "xxxxxxxxxx..."), Status::TooFewRequests);
    assert_eq!(judge("xxxxxxxxxx", "##########", "xxxxxxxxxxxxxxx"), Status::TooFewRequests);
    assert_eq!(judge(HEALTHY, "", "xxxxxxxxxx"), Status::TooFewRequests);
}

#[test]
fn a_request_in_flight_counts_against_latency_once_it_is_late() {
    let p50 = Objectives { p50: Some(Span::millis(100)), ..Objectives::default() };
    let mut levels = measure("", "", "L..........");
    assert_eq!(status(&levels, p50.clone()), Status::Met);
    let waiting = Request { state: State::Pending, latency: Span::secs(1), ..levels.requests[1] };
    levels.requests.extend([waiting; 20]);
    assert_eq!(status(&levels, p50), Status::Missed);
}
