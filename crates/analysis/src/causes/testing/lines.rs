//! Checks the lines of one explanation: what merging adds to them, and that they cover the harm.

use faultlab_sim::{Address, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span};

use super::message_claims::is_attempt_of;
use super::{RawRequest, Trace, Verdicts, nodes_in};
use crate::causes::CauseAnalysis;
use crate::causes::conditions::condition_kind::ConditionKind;

/// Returns whether a request was open at some time in a period, or began within a second after it.
fn is_exposed(trace: &Trace, request: &RawRequest, (from, to): (Instant, Instant)) -> bool {
    request.called.0 <= to + Span::secs(1) && from <= request.ended.map_or(trace.end, |it| it.0)
}

/// Counts the `harmed` requests that had to wait for a timeout.
fn count_timed_out(trace: &Trace, harmed: &[RawRequest]) -> usize {
    let has_timeout = |request: &&RawRequest| {
        let end = request.ended.map_or(trace.records.len(), |(_, id)| id.0 as usize);
        trace.records[request.called.1.0 as usize..end].iter().any(|it| {
            let timer = EventKind::Fired { timer: "attempt timeout" };
            is_attempt_of(it, request.id)
                && trace.effects(it.because[0].id()).any(|it| it.what == timer)
        })
    };
    harmed.iter().filter(has_timeout).count()
}

fn count_crashes(trace: &Trace, node: Address) -> usize {
    let own = trace.records.iter().filter(|record| record.who == Some(node));
    own.filter(|record| record.what == EventKind::StateChanged(ProcessState::Down)).count()
}

impl Verdicts {
    /// Checks the error lines of a finished analysis.
    pub fn check_lines(&mut self, trace: &Trace, analysis: &CauseAnalysis) {
        let harmed = analysis.harmed_requests().into_iter();
        let harmed: Vec<RawRequest> = harmed.map(|it| trace.requests[&it.request]).collect();
        let (failure, mut lines) = (analysis.chain().finding, Vec::new());
        analysis.visit_steps(&mut |step, line, ending| {
            step.conditions.iter().for_each(|condition| self.check_condition(trace, condition));
            self.check_ending(trace, step.main(), &line.text, ending);
            let period = (
                step.first().began(),
                step.main().state().and_then(|it| it.to).map_or(trace.end, |it| it.at),
            );
            let is_tied = harmed.is_empty()
                || step.main().first().event <= failure.event
                || matches!(step.main().fact.kind, ConditionKind::FailedWriteRead)
                || step.conditions.len() > 1
                || harmed.iter().any(|request| is_exposed(trace, request, period));
            self.judge("a line is tied to the harm", is_tied, || line.text.clone());
            if let Some(state) =
                step.main().state().filter(|_| step.is_on_path && !harmed.is_empty())
            {
                let periods = step.conditions.iter().filter_map(|it| it.state()).chain([state]);
                let waited = |request: &&RawRequest| {
                    periods.clone().any(|it| {
                        it.to.is_none_or(|to| request.called.0 <= to.at)
                            && request.ended.is_none_or(|end| it.from.at <= end.0)
                    })
                };
                // The analysis looks at a sample, so it can be a little off.
                let is_most = harmed.iter().filter(waited).count() * 100 >= harmed.len() * 45;
                self.judge("requests waited on a step on the path", is_most, || line.text.clone());
            }
            if line.text.ends_with("a crash loop") {
                let (first, again) = line.text.split_once(", and ").expect("it has two clauses");
                let named = if again.starts_with("again") { first } else { again };
                let loops = nodes_in(named).into_iter().all(|node| count_crashes(trace, node) > 1);
                self.judge("a node in a crash loop crashes again", loops, || line.text.clone());
            }
            lines.push(line.text);
        });
        let all = lines.join(" | ");
        let is_bad = |it: &RawRequest| {
            it.is_unanswered()
                || it.is_rejected()
                || it.latency(trace.end) > trace.scenario.bounds.on_time
                || it.outcome == Some(faultlab_sim::Outcome::IN_PART)
        };
        self.judge("the harmed requests were harmed", harmed.iter().all(is_bad), || all.clone());
        if harmed.is_empty() {
            return;
        }
        self.judge("an outage mentions attempts", all.contains("attempt"), || all.clone());
        let sample: Vec<RawRequest> =
            harmed.iter().step_by(harmed.len().div_ceil(40)).copied().collect();
        if count_timed_out(trace, &sample) * 3 > sample.len() * 2 {
            // In a service graph, the same timer delays an attempt that finds no instance.
            let is_said = ["time out", "overdue", "no instance", "circuit breaker"]
                .iter()
                .any(|it| all.contains(it));
            self.judge("timeouts are mentioned", is_said, || all.clone());
        }
        let overflows = |record: &Record| {
            matches!(record.what, EventKind::Noted(ProtocolEvent::Overloaded { .. }))
                && harmed.iter().any(|it| {
                    it.called.0 <= record.at && record.at <= it.ended.map_or(trace.end, |it| it.0)
                })
        };
        if trace.records.iter().any(overflows) {
            self.judge("a full queue is mentioned", all.contains("full"), || all.clone());
        }
    }
}
