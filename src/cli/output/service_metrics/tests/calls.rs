//! Checks the rates and averages of calls, and that none exceeds what the scenario allows.

use faultlab_analysis::causes::testing::{Trace, Verdicts};
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::protocols::mesh::{ResolvedService, ServiceGraph};
use faultlab_sim::{Address, CallEvent, ClientReport, EventKind, MessageClass, Record};
use serde_json::Value;

use super::{list, number};

pub(crate) const MEAN_ATTEMPTS: &str = "the mean number of attempts";
const SECOND: u64 = 1_000_000;

pub(crate) fn check(verdicts: &mut Verdicts, trace: &Trace, reported: &Value) {
    let graph = trace.scenario.service_graph().expect("a service graph");
    for calls in list(&reported["calls"]) {
        check_dependency(verdicts, trace, &graph, calls);
    }
    let mut needs = graph.services.iter().flat_map(|part| part.spec.depends_on.iter());
    let has_deadline = needs.any(|(_, need)| need.deadline.is_some());
    let expired = reported["expired"].as_object().expect("a map");
    let total: u64 = expired.values().map(number).sum();
    let holds =
        total == count(trace, |event| event == CallEvent::Expired) && (has_deadline || total == 0);
    verdicts.judge("only a request with a deadline expires", holds, || format!("{expired:?}"));
    for queue in reported["queues"].as_object().expect("a map").values() {
        let enqueued = count(trace, |event| matches!(event, CallEvent::Enqueued { .. }));
        let acknowledged = count(trace, |event| matches!(event, CallEvent::Acknowledged { .. }));
        let holds = number(&queue["enqueued"]) == enqueued
            && number(&queue["acknowledged"]) == acknowledged
            && number(&queue["backlog"]) <= number(&queue["peak_backlog"])
            && number(&queue["peak_backlog"]) <= enqueued;
        verdicts.judge("the messages of a queue", holds, || queue.to_string());
    }
    for finding in trace.signals.iter().filter_map(Signal::raised) {
        if let Some(rest) = finding.text.strip_suffix(" times on average") {
            let mean =
                rest.rsplit(' ').next().and_then(|word| word.parse().ok()).expect("a number");
            let holds = is_mean_of_attempts(trace, &graph, finding.at.0, mean);
            verdicts.judge(MEAN_ATTEMPTS, holds, || finding.text.clone());
        }
    }
}

fn count(trace: &Trace, is_counted: impl Fn(CallEvent) -> bool) -> u64 {
    let is_counted =
        |record: &&Record| matches!(record.what, EventKind::Call(event) if is_counted(event));
    trace.records.iter().filter(is_counted).count() as u64
}

fn is_rounded(reported: f64, exact: f64) -> bool {
    (reported - exact).abs() <= 0.051
}

fn check_dependency(verdicts: &mut Verdicts, trace: &Trace, graph: &ServiceGraph, calls: &Value) {
    let is_of = |who: Option<Address>, end: &str| {
        let service = who.and_then(|who| graph.index_of(who));
        service.is_some_and(|index| calls[end] == graph.services[index].name.as_str())
    };
    let first_fault = trace.applied().next().map(|(record, ..)| record);
    let mut by_second = vec![0_u64; (trace.end.0 / SECOND + 1) as usize];
    let mut before_fault = 0;
    let mut failures = 0;
    for record in trace.records.iter().filter(|record| is_of(record.who, "from")) {
        match record.what {
            EventKind::Sent { to, detail }
                if detail.kind.nature == MessageClass::Request && is_of(Some(to), "to") =>
            {
                by_second[(record.at.0 / SECOND) as usize] += 1;
                before_fault += u32::from(first_fault.is_none_or(|fault| record.id < fault.id));
            }
            EventKind::Call(CallEvent::Failed { service, .. }) if is_of(Some(service), "to") => {
                failures += 1;
            }
            _ => {}
        }
    }
    let sent: u64 = by_second.iter().sum();
    let calm = first_fault.map_or(trace.end, |fault| fault.at).0 as f64 / 1e6;
    let windows = (0..by_second.len()).map(|first| by_second[first..].iter().take(10).sum::<u64>());
    let peak = windows.max().unwrap_or(0) as f64 / (trace.end.0 as f64 / 1e6).min(10.0);
    let rate = |field: &str| calls[field].as_f64().expect("a number");
    let holds = number(&calls["sent"]) == sent
        && is_rounded(rate("usual"), f64::from(before_fault) / calm)
        && is_rounded(rate("most"), peak)
        && calls["failures"].as_object().expect("a map").values().map(number).sum::<u64>()
            == failures
        && number(&calls["timeouts"]) <= sent;
    verdicts.judge("the rates and failures of calls", holds, || calls.to_string());

    let source = graph.services.iter().find(|part| calls["from"] == part.name.as_str());
    let callee = calls["to"].as_str().expect("a name");
    let need = source.and_then(|source| source.spec.depends_on.get(callee));
    verdicts.judge("only dependencies are called", need.is_some(), || calls.to_string());
    if let Some(need) = need
        && source.is_some_and(ResolvedService::is_traffic_source)
    {
        let (always, chance) = need.per_request.split();
        let each = u64::from(always + u32::from(chance > 0)) * u64::from(need.attempts);
        let requests = trace.client_requests().filter(|request| is_of(Some(request.id.0), "from"));
        let holds = sent <= requests.count() as u64 * each;
        verdicts.judge("users make no more attempts than allowed", holds, || calls.to_string());
    }
}

/// Checks the mean for the requests that ended in the 1.8 s before the 200 ms in which `now` lies.
fn is_mean_of_attempts(trace: &Trace, graph: &ServiceGraph, now: u64, mean: f64) -> bool {
    let end = now - now % 200_000;
    let mut attempts = Vec::new();
    for request in trace.client_requests() {
        if request.ended.is_none_or(|(at, _)| at.0 + 1_800_000 < end || at.0 >= end) {
            continue;
        }
        let retries = trace.records.iter().filter_map(|record| match record.what {
            EventKind::Client(ClientReport::Retried { call, .. })
                if (call.client, call.serial) == request.id =>
            {
                Some(call.attempt)
            }
            _ => None,
        });
        // The retries of one call have consecutive numbers.
        let retries: Vec<u16> = retries.collect();
        let last_call = retries.chunk_by(|earlier, later| earlier + 1 == *later).last();
        attempts.push(1 + last_call.map_or(0, <[u16]>::len));
    }
    let sources = graph.services.iter().filter(|part| part.is_traffic_source());
    let limits =
        sources.flat_map(|source| source.spec.depends_on.iter()).map(|(_, need)| need.attempts);
    mean <= f64::from(limits.max().unwrap_or(1))
        && is_rounded(mean, attempts.iter().sum::<usize>() as f64 / attempts.len() as f64)
}
