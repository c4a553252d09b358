//! The guarantees that were not violated: those that passed, and those that the run did not test.
//!
//! Each oracle (a property checker) ends the run with a `Verdict`. Its severity says what kind of
//! property it checks: `Breach` for an invariant, `Failure` for a guarantee about requests, and
//! `Deviation` for a tolerated error, which does not break a guarantee.

use faultlab_lab::service_levels::Recovery;
use faultlab_protocols::oracles::failures::{latency_slo, windowed_slos};
use faultlab_protocols::oracles::progress::metastable;
use faultlab_protocols::oracles::{Kind, Severity, State, Verdict, display_names, evidence};
use itertools::Itertools;

use super::Note;
use super::closing_notes::NAMED_MAX;
use super::incident_section::ReportContext;

impl ReportContext<'_> {
    /// Returns the report's `passed` and `not tested` lines, which list the guarantees that were
    /// not violated. If the run had no client requests, guarantees about requests are omitted.
    pub(crate) fn check_notes(&self) -> Vec<Note> {
        let (passed, untested): (Vec<&Verdict>, Vec<&Verdict>) = self
            .run
            .verdicts
            .iter()
            .filter(|verdict| self.is_listed(verdict))
            .partition(|verdict| self.is_tested(verdict));

        let mut notes = Vec::new();
        if !passed.is_empty() {
            notes.push(Note::new("passed", self.passed_names(&passed).join(", ")));
        }
        if !untested.is_empty() {
            let names = untested.into_iter().map(guarantee_name).join(", ");
            notes.push(Note::new("not tested", names));
        }
        notes
    }

    /// Returns whether a verdict is about a guarantee that applies to the run and was not violated.
    fn is_listed(&self, verdict: &Verdict) -> bool {
        let is_guarantee = verdict.severity != Severity::Deviation;
        let applies = verdict.severity != Severity::Failure || self.run.total() > 0;
        let has_held = verdict.state == State::Held && verdict.count == 0;
        is_guarantee && applies && has_held && !self.contradicts_summary(verdict)
    }

    /// Names the guarantees that passed. Invariants come last, and are only counted if they are
    /// many.
    fn passed_names(&self, passed: &[&Verdict]) -> Vec<String> {
        let has_unanswered = self.run.requests.iter().any(|request| request.status.is_unanswered());
        let mut names = Vec::new();
        let mut invariants = Vec::new();
        for verdict in passed {
            let name = guarantee_name(verdict);
            if verdict.severity == Severity::Breach {
                invariants.push(name.to_owned());
            } else if has_unanswered && verdict.property == latency_slo::KIND.property {
                names.push(format!("{name} (answered requests only)"));
            } else {
                names.push(name.to_owned());
            }
        }

        if invariants.len() > NAMED_MAX {
            let protocol = self.session.scenario().protocol.entry().display_name;
            names.push(format!("{} {protocol} invariants", invariants.len()));
        } else {
            names.extend(invariants);
        }
        names
    }

    /// Returns whether to omit a property from the report's passed checks, because listing it would
    /// contradict the summary. For example, the lenient built-in success rate check can pass even
    /// though the service graph missed its SLO.
    fn contradicts_summary(&self, verdict: &Verdict) -> bool {
        if is_about(verdict, &[&metastable::KIND]) {
            return self.services.is_some_and(|services| {
                services.levels.overall().recovery == Recovery::NotRecovered
            });
        }
        let lenient =
            [&windowed_slos::SERVED, &windowed_slos::WHOLE, &windowed_slos::SLOWDOWN_KIND];
        is_about(verdict, &lenient) && self.is_degraded_graph()
    }

    fn is_tested(&self, verdict: &Verdict) -> bool {
        evidence::is_tested(verdict.property, self.session.oracles().truth(), self.run.end)
    }
}

fn is_about(verdict: &Verdict, kinds: &[&Kind]) -> bool {
    kinds.iter().any(|kind| kind.property == verdict.property)
}

fn guarantee_name(verdict: &Verdict) -> &'static str {
    display_names::for_property(verdict.property).guarantee
}
