//! Assembles the fault → error → failure chain from the results that a root-cause analysis has so
//! far.

use std::collections::BTreeSet;

use super::blame_faults::Omission;
use super::collect_evidence::OriginalRun;
use super::same_failure_criteria::FailureWindow;
use super::{CauseAnalysis, RerunPurpose, Verdict};
use crate::causes::chain::{Chain, Confirmed, Named};
use crate::causes::conditions::condition_kind::ExplainedFailures;
use crate::oracles::progress::eventual_delivery;

use crate::causes::conditions::ending::Ending;
use crate::causes::conditions::exposure::Harmed;
use crate::causes::conditions::select_relevant::{self, Failure};
use crate::causes::conditions::step::Step;
use crate::causes::counterfactual::rerun::GRACE;
use crate::causes::episodes::{self, Episode};
use crate::causes::render::brief::{Brief, BriefWriter};
use crate::causes::render::conditions::Narrator;
use crate::causes::trace::backward_slice::Strength;
use crate::causes::trace::shorten_causal_path;
use crate::lab::Session;
use crate::oracles::client_harm::Harm;
use crate::oracles::client_harm::HarmLog;

use crate::oracles::{Finding, Severity};
use crate::sim::collections::Sort;
use crate::sim::{FaultId, Instant, Span};

/// How far before a violation to look for abnormal conditions, if no causing fault provides a start
/// time.
const LOOK_BACK: Span = Span::secs(2);
/// How long after its healing a fault is no longer said to contribute to a new outage.
const BYGONE_AFTER: Span = Span::secs(10);

impl CauseAnalysis {
    /// Returns the fault → error → failure chain, based on the reruns completed so far.
    pub fn chain(&self) -> Chain {
        let (finding, failures) = (self.finding.clone(), self.failures.clone());
        let Some(original) = &self.original else {
            let (faults, errors, containment) = Default::default();
            return Chain {
                path: vec![finding.event],
                finding,
                faults,
                errors,
                failures,
                containment,
            };
        };
        let faults = self.blamed_faults(original);
        Chain {
            errors: self
                .intermediate_errors(original)
                .into_iter()
                .map(|(error, _)| error)
                .collect(),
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
        self.original
            .iter()
            .flat_map(|original| self.intermediate_errors(original))
            .map(|(_, until)| until)
            .collect()
    }

    /// Returns the failures that need a separate analysis, because they also occur without the
    /// causes that this one found, or only with a later fault. Call this once it is complete.
    pub fn rest(&self) -> Option<Episode> {
        let original = self.original.as_ref()?;
        let harm_in = |rerun| self.results.get(&rerun).map(|(_, measured)| &measured.harm);
        let without_causes = harm_in(RerunPurpose::Baseline);
        let without_later = harm_in(RerunPurpose::Blame(Omission::Faults(BTreeSet::new())))?;
        let remains = |failure: &&Finding| {
            let Some(harm) = Harm::of(failure).filter(|harm| harm.is_per_request()) else {
                return false;
            };
            let harm = match self.failure_window.harm {
                Some(Harm::Unanswered) if harm == Harm::Failed => Harm::Unanswered,
                _ => harm,
            };
            let around = (Instant(failure.at.0.saturating_sub(GRACE.0)), failure.at + GRACE);
            // The baseline rerun, which omits the faults found to be causes, stops at
            // `failure_window.until`. It therefore cannot show whether a later failure of another
            // kind depends on those faults.
            let is_later = failure.at > self.failure_window.until
                && Harm::of(failure) != Harm::of(&self.finding);
            if failure.same(&self.finding) {
                return false;
            }
            if is_later {
                return without_causes.is_some()
                    && self.has_new_fault(self.failure_window.last, failure);
            }
            let amount = original.measurements.harm.amount(harm, around).max(1);
            let recurs = |rerun: &HarmLog| rerun.amount(harm, around) * 2 >= amount;
            without_causes.is_some_and(recurs)
                || self.has_new_fault(self.failure_window.cutoff, failure) && !recurs(without_later)
        };
        episodes::from_findings(self.failures.iter().filter(remains).collect())
    }

    /// Returns whether a fault began between `since` and `failure`.
    fn has_new_fault(&self, since: Instant, failure: &Finding) -> bool {
        let mut onsets = self.original.iter().flat_map(|original| original.onsets.values());
        onsets.any(|(at, _)| *at > since && *at <= failure.at)
    }

    /// Returns the faults to report as causes: those confirmed by reruns, or else the strongest
    /// candidates from the trace.
    pub(super) fn blamed_faults(&self, original: &OriginalRun) -> Vec<Named> {
        let strongest = original.slice.proposals.iter().map(|proposal| proposal.strength).max();
        let named = original.onsets.iter().filter_map(|(fault, (_, effect))| {
            let proposal = original.slice.proposals.iter().find(|it| it.fault == *fault);
            let strength = proposal.map(|proposal| proposal.strength);
            let confirmed = match &self.verdict {
                Verdict::Undecided => (strength? == strongest?).then_some(Confirmed::Proposed),
                Verdict::Untestable => {
                    (strength? == Strength::Strong).then_some(Confirmed::Unconfirmed)
                }
                Verdict::Causes(causes) => causes.get(fault).copied(),
            }?;
            Some(Named { fault: *fault, via: proposal.map_or(*effect, |it| it.via), confirmed })
        });
        let mut named: Vec<Named> = named.collect();
        if !named.iter().all(|named| self.is_bygone(named, original)) {
            named.retain(|named| !self.is_bygone(named, original));
        }
        if named.iter().any(|named| self.preferred_faults.contains(&named.fault)) {
            named.retain(|named| self.preferred_faults.contains(&named.fault));
        }
        named
    }

    /// Returns whether a fault was healed long before an outage that happens without it too. Such a
    /// fault changes the size of the outage only by chance, for example through which node leads.
    fn is_bygone(&self, named: &Named, original: &OriginalRun) -> bool {
        let began =
            self.failures.iter().map(|failure| failure.at).fold(self.finding.at, Instant::min);
        named.confirmed != Confirmed::ButFor
            && self.failure_window.harm.is_some_and(Harm::is_per_request)
            && original.ends.get(&named.fault).is_some_and(|end| *end + BYGONE_AFTER < began)
    }

    /// Returns the intermediate errors between the faults and the finding, each with the time at
    /// which it cleared, if it did.
    fn intermediate_errors(&self, original: &OriginalRun) -> Vec<(Finding, Option<Instant>)> {
        let Some(detector) = &original.measurements.detector else { return Vec::new() };
        let (finding, mut errors) = (&self.finding, Vec::new());
        self.visit_steps(&mut |_, error, ending| errors.push((error, ending.map(Ending::at))));
        errors.order_by_key(|(error, _)| error.at);
        if matches!(finding.grade, Severity::Deviation | Severity::Breach) {
            let own = detector.log.conditions.iter().find(|it| {
                it.finding().is_some_and(|it| it.same(finding) && it.event == finding.event)
            });
            let end = |own| detector.ending(&Step::of(vec![own])).map(Ending::at);
            errors.extend(own.map(|own| (finding.clone(), end(own))));
        }
        errors
    }

    /// Returns the short explanation, based on the reruns completed so far.
    pub(crate) fn brief(&self, session: &Session) -> Brief {
        let measured = self.original.as_ref().map(|it| &it.measurements);
        let detector = measured.and_then(|it| it.detector.as_ref());
        let mut writer = BriefWriter::new(session, detector, self.harmed_requests());
        self.visit_steps(&mut |step, error, _| writer.add(step, &error));
        let FailureWindow { harm, window, .. } = self.failure_window;
        let harm = harm.filter(|it| it.is_per_request()).zip(measured);
        let size = harm.map(|(harm, it)| (harm, it.harm.exact_amount(harm, window)));
        writer.finish(&self.chain(), size, self.reruns())
    }

    /// Returns the requests that the failure consists of, in the order in which they ended.
    pub(crate) fn harmed_requests(&self) -> Vec<Harmed> {
        let (Some(original), Some(harm)) = (&self.original, self.outage_harm()) else {
            return Vec::new();
        };
        let FailureWindow { window, .. } = self.failure_window;
        let fates = original.measurements.detector.as_ref().map(|it| &it.fates);
        let harmed = original.measurements.harm.requests(harm, window).map(|(request, period)| {
            let nodes = fates.map(|it| it.nodes(request)).unwrap_or_default();
            let is_served_at_once = fates.is_some_and(|it| it.is_served_at_once(request));
            let is_local_read = fates.is_some_and(|fates| fates.is_local_read(request));
            Harmed { request, period, nodes, is_served_at_once, is_local_read }
        });
        let mut harmed: Vec<Harmed> = harmed.collect();
        // Reruns count a rejection as slow too, but what led to it does not explain a delay.
        if let (Some(Harm::Slow), Some(fates)) = (self.failure_window.harm, fates) {
            harmed.retain(|harmed| !fates.is_rejected(harmed.request));
        }
        harmed
    }

    /// Returns the harm that requests suffer in this failure. In a stall, they are at least slow.
    fn outage_harm(&self) -> Option<Harm> {
        let harm = self.failure_window.harm.filter(|harm| harm.is_outage())?;
        Some(if harm.is_per_request() { harm } else { Harm::Slow })
    }

    /// Selects the steps between the faults and the finding, and passes each with its text to
    /// `visit`.
    pub(crate) fn visit_steps(&self, visit: &mut dyn FnMut(&Step<'_>, Finding, Option<Ending>)) {
        let Some(original) = &self.original else { return };
        let Some(detector) = &original.measurements.detector else { return };
        let (finding, harm) = (&self.finding, self.failure_window.harm);
        let faults: BTreeSet<FaultId> =
            self.blamed_faults(original).iter().map(|named| named.fault).collect();
        let targets = faults.iter().filter_map(|fault| original.targets.get(fault));
        let targets = targets.flatten().copied().collect();
        let onsets = faults.iter().filter_map(|fault| original.onsets.get(fault));
        let onset = onsets.map(|(at, _)| *at).min();
        let outage = harm.filter(|harm| harm.is_per_request());
        let outage = outage
            .and_then(|harm| original.measurements.harm.span(harm, self.failure_window.window));
        // An update is reported as missing long after the last node has stopped spreading it.
        let is_overdue = finding.property == eventual_delivery::KIND.property;
        let look_back = if is_overdue { self.scenario.bounds.progress_within } else { LOOK_BACK };
        let recent = (Instant(finding.at.0.saturating_sub(look_back.0)), finding.at);
        let (begin, end) = outage.unwrap_or(recent);
        let is_inherent = original.onsets.is_empty() && self.scenario.services().is_some();
        let lead_up = (onset.unwrap_or(if is_inherent { Instant::ZERO } else { begin }), end);
        let harmed = self.harmed_requests();
        let outcomes = detector.fates.of(&harmed.iter().map(|it| it.request).collect());
        let primitives = original.primitives.iter().filter(|it| faults.contains(&it.0));
        // If no client has been told of an abort, only the decision itself is left to explain.
        let is_decision = self.focus.is_abort && harmed.is_empty();
        let failure = Failure {
            class: match harm {
                _ if is_decision => ExplainedFailures::Both,
                Some(Harm::Unsafe(_)) => ExplainedFailures::Safety,
                Some(_) => ExplainedFailures::Liveness,
                None => ExplainedFailures::Both,
            },
            lead_up,
            period: outage.unwrap_or(lead_up),
            harmed: &harmed,
            is_partial: harm == Some(Harm::Partial),
            outcomes: &outcomes,
            is_single_violation: is_decision || harm.is_none_or(|harm| !harm.is_outage()),
            causes: (onset.is_some() || matches!(self.verdict, Verdict::Causes(_)))
                .then_some((&faults, &targets)),
            primitives: primitives.map(|(fault, it)| (*fault, &**it)).collect(),
            focus: &self.focus,
            is_ancestor: &|event| original.slice.holds(event),
            is_itself: &|condition| condition.fact.kind.id() == finding.property,
        };
        let baseline = self.results.get(&RerunPurpose::Baseline);
        let baseline = baseline.and_then(|(_, it)| Some(&it.detector.as_ref()?.log));
        let is_custom = self.custom_protocol.is_some();
        let narrator =
            Narrator::new(&self.scenario, is_custom, self.values.with_writes_of(&detector.values));
        let group = |node| narrator.service(node);
        let mut previous = Instant::ZERO;
        for step in select_relevant::explanation_steps(&detector.log, baseline, &failure, &group) {
            // Date the error no earlier than the start of its fault, so that the timeline lists the
            // fault first. A delayed message, for example, may have been sent before the fault that
            // delayed it began.
            let onset = step.first().fact.fault.and_then(|fault| original.onsets.get(&fault));
            let ending = detector.ending(&step);
            let error = narrator.to_finding(&step, ending);
            let mut at = error.at.max(onset.map_or(lead_up.0, |it| it.0));
            // A rate holds for a whole second, so it need not be dated before its cause in that second.
            if step.is_rate() && previous <= step.first().first().at {
                at = at.max(previous);
            }
            previous = at;
            visit(&step, Finding { at, ..error }, ending);
        }
    }
}
