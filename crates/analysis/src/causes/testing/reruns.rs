//! Checks the `confirmed` line by making its reruns again, and counting their requests.

use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::{FaultId, Outcome, TraceLevel};

use super::sentence::number_after;
use super::{RawRequest, Trace, Verdicts};
use crate::causes::{Chain, Confirmed, Reruns, pinned};

/// Returns the least and the most harm that a reader could count in a rerun without `omitted`.
fn harm_without(
    session: &Session,
    chain: &Chain,
    reruns: &Reruns,
    omitted: &BTreeSet<FaultId>,
) -> [u64; 2] {
    let mut inputs = pinned(session);
    inputs.retain(|it| {
        it.input
            .fault()
            .is_none_or(|fault| reruns.included.contains(&fault) && !omitted.contains(&fault))
    });
    let (period, scenario) = ((reruns.period.start, reruns.period.end), session.scenario());
    let trace = Trace::of_inputs(session, inputs, period.1, TraceLevel::Milestones);
    let count = |is_harmed: &dyn Fn(&RawRequest) -> bool| {
        let in_period =
            trace.client_requests().filter(|it| it.ended.is_none() || it.has_ended_in(period));
        in_period.filter(|it| is_harmed(it)).count() as u64
    };
    let fails = |it: &RawRequest| {
        it.is_unanswered()
            || it.outcome == Some(Outcome::Busy)
            || it.is_rejected() && scenario.protocol.facts().runs_transactions
    };
    match reruns.harm {
        Harm::Unanswered => [count(&RawRequest::is_unanswered); 2],
        Harm::Failed => [count(&fails); 2],
        Harm::Partial => [count(&|it| fails(it) || it.outcome == Some(Outcome::IN_PART)); 2],
        Harm::Slow => {
            let most = count(&|it| fails(it) || it.latency(period.1) > scenario.bounds.on_time);
            // In a service graph, a slow request also takes ten times as long as usual.
            [if scenario.services().is_some() { count(&fails) } else { most }, most]
        }
        Harm::Unsafe(_) | Harm::Stalled(_) => {
            let mut findings = trace.signals.iter().filter_map(Signal::raised);
            [findings.any(|it| it.property == chain.finding.property && it.at >= period.0).into();
                2]
        }
    }
}

impl Verdicts {
    pub fn check_confirmation(&mut self, session: &Session, chain: &Chain, reruns: &Reruns) {
        let text = chain.confirmation_sentence(session, Some(reruns));
        let without = |omitted: &BTreeSet<FaultId>| harm_without(session, chain, reruns, omitted);
        if text.contains("without any injected fault") {
            return self
                .judge("without any fault", without(&reruns.included)[1] > 0, || text.clone());
        }
        for named in &chain.faults {
            let [least, most] = match named.confirmed {
                Confirmed::ButFor | Confirmed::Minimal => without(&[named.fault].into()),
                Confirmed::Proposed | Confirmed::Unconfirmed => continue,
            };
            let holds = match (named.confirmed, number_after(&text, "at most ")) {
                (Confirmed::ButFor, Some(bound)) => least <= bound,
                (Confirmed::ButFor, None) => {
                    (least..=most).contains(&number_after(&text, "only ").unwrap_or(0))
                }
                _ => number_after(&text, "without it, ")
                    .map_or(most > 0, |it| (least..=most).contains(&it)),
            };
            self.judge("confirmed", holds, || {
                format!("{text} But without {}: {most}", named.fault)
            });
        }
    }
}
