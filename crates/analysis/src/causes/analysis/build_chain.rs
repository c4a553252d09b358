//! Assembles the fault → error → failure chain from the results that a root-cause analysis has so
//! far.
//!
//! `chain` returns it for the full report, and `brief` for the short explanation. Both get their
//! errors from `visit_steps`. A *step* is a group of abnormal conditions that share a sentence,
//! such as "no node can reach a quorum".

use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_protocols::oracles::client_harm::{Harm, Period};
use faultlab_protocols::oracles::progress::eventual_delivery;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::{FaultId, Instant, Span};

use super::collect_evidence::OriginalRun;
use super::{CauseAnalysis, RerunPurpose, Verdict};
use crate::causes::chain::Chain;
use crate::causes::conditions::condition_kind::ExplainedFailures;
use crate::causes::conditions::condition_log::ConditionLog;
use crate::causes::conditions::ending::Ending;
use crate::causes::conditions::exposure::HarmedRequest;
use crate::causes::conditions::failure::{BlamedFaults, Failure, FailureKind};
use crate::causes::conditions::select_relevant;
use crate::causes::conditions::step::Step;
use crate::causes::render::brief::{Brief, BriefWriter, OutageSize};
use crate::causes::render::conditions::Narrator;
use crate::causes::trace::shorten_causal_path;

/// How far before a violation to look for abnormal conditions, if no causing fault provides a start
/// time.
const LOOK_BACK: Span = Span::secs(2);

/// An error between the faults and the finding.
struct IntermediateError {
    finding: Finding,
    /// When the error cleared, if it did.
    end: Option<Instant>,
}

impl CauseAnalysis {
    /// Returns the fault → error → failure chain, based on the reruns completed so far.
    pub fn chain(&self) -> Chain {
        let finding = self.finding.clone();
        let failures = self.failures.clone();
        // The original run has not been read yet, so only the finding and the failures are known.
        let Some(original) = &self.original else {
            return Chain {
                path: vec![finding.event],
                finding,
                faults: Vec::new(),
                errors: Vec::new(),
                failures,
                containment: Vec::new(),
            };
        };
        let faults = self.blamed_faults(original);
        Chain {
            errors: self.intermediate_errors().into_iter().map(|error| error.finding).collect(),
            containment: self.containment(original),
            path: shorten_causal_path::best_path(&finding, &faults, &original.slice.proposals),
            finding,
            failures,
            faults,
        }
    }

    /// Returns the time at which each error in the causal chain cleared, or `None` if it did not or
    /// the time is not known.
    pub fn ends(&self) -> Vec<Option<Instant>> {
        self.intermediate_errors().into_iter().map(|error| error.end).collect()
    }

    /// Returns the short explanation, based on the reruns completed so far.
    pub fn brief(&self, session: &Session) -> Brief {
        let original = self.original.as_ref();
        let detector = original.and_then(|original| original.measurements.detector.as_ref());
        let mut writer = BriefWriter::new(session, detector, self.harmed_requests());
        self.visit_steps(&mut |step, error, _| writer.add(step, &error));
        writer.finish(&self.chain(), self.outage_size(), self.reruns())
    }

    fn outage_size(&self) -> Option<OutageSize> {
        let harm = self.failure_window.request_harm()?;
        let log = &self.original.as_ref()?.measurements.harm;
        Some(OutageSize { harm, requests: log.exact_amount(harm, self.failure_window.period) })
    }

    /// Lists the errors of the chain in time order, followed by the finding if that is an error
    /// too.
    fn intermediate_errors(&self) -> Vec<IntermediateError> {
        let mut errors = Vec::new();
        self.visit_steps(&mut |_, finding, ending| {
            errors.push(IntermediateError { finding, end: ending.map(Ending::at) });
        });
        errors.sort_by_key(|error| error.finding.at);
        errors.extend(self.finding_as_error());
        errors
    }

    /// Returns the finding under analysis, if it is an error that the condition log has recorded.
    fn finding_as_error(&self) -> Option<IntermediateError> {
        let finding = &self.finding;
        if !matches!(finding.grade, Severity::Deviation | Severity::Breach) {
            return None;
        }
        let detector = self.original.as_ref()?.measurements.detector.as_ref()?;
        let is_same = |logged: &Finding| logged.same(finding) && logged.event == finding.event;
        let mut conditions = detector.log.conditions.iter();
        let condition = conditions.find(|condition| condition.finding().is_some_and(is_same))?;
        let ending = detector.ending(&Step::of(vec![condition]));
        Some(IntermediateError { finding: finding.clone(), end: ending.map(Ending::at) })
    }

    /// Returns the requests that the failure consists of, in the order in which they ended.
    pub(crate) fn harmed_requests(&self) -> Vec<HarmedRequest> {
        let Some(original) = &self.original else { return Vec::new() };
        let Some(harm) = self.outage_harm() else { return Vec::new() };
        let attempts =
            original.measurements.detector.as_ref().map(|detector| &detector.attempt_log);

        let requests = original.measurements.harm.requests(harm, self.failure_window.period);
        // Add what the log of attempts knows about each request.
        let mut harmed: Vec<HarmedRequest> = requests
            .map(|(request, period)| HarmedRequest {
                request,
                period,
                nodes: attempts.map_or_default(|attempts| attempts.nodes(request)),
                is_served_at_once: attempts
                    .is_some_and(|attempts| attempts.is_served_at_once(request)),
                is_local_read: attempts.is_some_and(|attempts| attempts.is_local_read(request)),
            })
            .collect();

        // The harm log also counts rejected requests as slow. Leave them out, because the cause of
        // a rejection does not explain why other requests were slow.
        if self.failure_window.harm == Some(Harm::Slow)
            && let Some(attempts) = attempts
        {
            harmed.retain(|harmed| !attempts.is_rejected(harmed.request));
        }
        harmed
    }

    /// Returns the harm that requests suffer in this failure. In a stall, they are at least slow.
    fn outage_harm(&self) -> Option<Harm> {
        let harm = self.failure_window.harm.filter(|harm| harm.is_outage())?;
        Some(if harm.is_per_request() { harm } else { Harm::Slow })
    }

    /// Selects the steps between the faults and the finding. Passes each to `visit`, with its form
    /// as an error of the chain and its ending.
    pub(crate) fn visit_steps(&self, visit: &mut dyn FnMut(&Step<'_>, Finding, Option<Ending>)) {
        let Some(original) = &self.original else { return };
        let Some(detector) = &original.measurements.detector else { return };

        // Describe the blamed faults and the failure, in the form that `select_relevant` needs.
        let faults: BTreeSet<FaultId> =
            self.blamed_faults(original).iter().map(|cause| cause.fault).collect();
        let targets = faults.iter().filter_map(|fault| original.targets.get(fault));
        let targets = targets.flatten().copied().collect();
        let primitives = original.primitives.iter().filter(|(fault, _)| faults.contains(fault));
        // Reruns can also show that no fault is a cause. An empty set is then a result too.
        let knows_causes = !faults.is_empty() || matches!(self.verdict, Verdict::Causes(_));

        let harm = self.failure_window.harm;
        let harmed = self.harmed_requests();
        let outcomes =
            detector.attempt_log.outcomes(&harmed.iter().map(|harmed| harmed.request).collect());
        // If no client has been told of an abort, only the decision itself is left to explain.
        let is_unreported_abort = self.focus.is_abort && harmed.is_empty();

        let lead_up = self.lead_up(original, &faults);
        let failure = Failure {
            kind: if is_unreported_abort {
                FailureKind::Violation
            } else {
                failure_kind(harm, &harmed)
            },
            class: if is_unreported_abort { ExplainedFailures::Both } else { failure_class(harm) },
            lead_up,
            period: self.outage_period(original).unwrap_or(lead_up),
            harmed: &harmed,
            is_partial: harm == Some(Harm::Partial),
            outcomes: &outcomes,
            causes: knows_causes.then_some(BlamedFaults { faults: &faults, targets: &targets }),
            primitives: primitives.map(|(fault, primitive)| (*fault, &**primitive)).collect(),
            focus: &self.focus,
            is_ancestor: &|event| original.slice.contains(event),
            is_itself: &|condition| condition.fact.kind.id() == self.finding.property,
        };

        let values = self.values.with_writes_of(&detector.values);
        let narrator = Narrator::new(&self.scenario, self.custom_protocol.is_some(), values);
        let service_of = |node| narrator.service(node);
        let baseline = self.baseline_conditions();
        let steps =
            select_relevant::explanation_steps(&detector.log, baseline, &failure, &service_of);

        // Turn each step into an error, dated so that it does not appear before its cause.
        let lead_up_start = lead_up.start;
        let mut previous = Instant::ZERO;
        for step in steps {
            let ending = detector.ending(&step);
            let mut error = narrator.to_finding(&step, ending);
            error.at = error.at.max(earliest_date(&step, original, lead_up_start, previous));
            previous = error.at;
            visit(&step, error, ending);
        }
    }

    /// Returns the period in which to look for abnormal conditions. It begins with the first of the
    /// blamed `faults` if there are any, and ends with the failure.
    fn lead_up(&self, original: &OriginalRun, faults: &BTreeSet<FaultId>) -> Period {
        // An update is reported as missing long after the last node has stopped spreading it, so
        // look back over the whole time that it had to arrive.
        let is_overdue = self.finding.property == eventual_delivery::KIND.property;
        let look_back = if is_overdue { self.scenario.bounds.progress_within } else { LOOK_BACK };
        let before_finding =
            Period { start: self.finding.at.saturating_sub(look_back), end: self.finding.at };
        let Period { start, end } = self.outage_period(original).unwrap_or(before_finding);

        let onsets = faults.iter().filter_map(|fault| original.onsets.get(fault));
        if let Some(first_fault) = onsets.map(|onset| onset.at).min() {
            return Period { start: first_fault, end };
        }
        // No fault is blamed. If a service graph fails without any fault at all, search the whole
        // run.
        let is_faultless_service_graph =
            original.onsets.is_empty() && self.scenario.services().is_some();
        Period { start: if is_faultless_service_graph { Instant::ZERO } else { start }, end }
    }

    /// Returns the period in which requests were harmed, if the failure consists of requests.
    fn outage_period(&self, original: &OriginalRun) -> Option<Period> {
        let harm = self.failure_window.request_harm()?;
        original.measurements.harm.span(harm, self.failure_window.period)
    }

    /// Returns the abnormal conditions of the baseline, which is the rerun without the blamed
    /// faults.
    fn baseline_conditions(&self) -> Option<&ConditionLog> {
        let baseline = self.results.get(&RerunPurpose::Baseline)?;
        Some(&baseline.measurements.detector.as_ref()?.log)
    }
}

fn failure_kind(harm: Option<Harm>, harmed: &[HarmedRequest]) -> FailureKind {
    if !harm.is_some_and(Harm::is_outage) {
        FailureKind::Violation
    } else if harmed.is_empty() {
        FailureKind::Stall
    } else {
        FailureKind::Outage
    }
}

const fn failure_class(harm: Option<Harm>) -> ExplainedFailures {
    match harm {
        Some(Harm::Unsafe(_)) => ExplainedFailures::Safety,
        Some(_) => ExplainedFailures::Liveness,
        None => ExplainedFailures::Both,
    }
}

/// Returns the earliest time that the timeline may show for `step`. `previous` is the time that it
/// shows for the step before.
fn earliest_date(
    step: &Step<'_>,
    original: &OriginalRun,
    lead_up_start: Instant,
    previous: Instant,
) -> Instant {
    // Date the error no earlier than the start of its fault, so that the timeline lists the fault
    // first. A delayed message, for example, may have been sent before the fault that delayed it
    // began.
    let condition = step.first();
    let onset = condition.fact.fault.and_then(|fault| original.onsets.get(&fault));
    let fault_start = onset.map_or(lead_up_start, |onset| onset.at);

    // A rate is measured over a whole second. If the previous step began within that second, show
    // the rate no earlier than that step, so that the timeline keeps their causal order.
    if step.is_rate() && previous <= condition.first().at {
        return fault_start.max(previous);
    }
    fault_start
}
