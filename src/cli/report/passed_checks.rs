//! The guarantees that were not violated: those that passed, and those that the run did not test.
//!
//! Each oracle (a property checker) ends the run with a `Verdict`. Its severity says what kind of
//! property it checks: `Breach` for an invariant, `Failure` for a guarantee about requests, and
//! `Deviation` for a tolerated error, which does not break a guarantee.

use itertools::Itertools;

use super::Note;
use super::closing_notes::NAMED_MAX;
use super::collect_run_data::Request;
use super::incident_section::ReportContext;
use crate::lab::service_levels::Recovery;
use crate::oracles::errors::{agreement, leader_completeness, state_machine_safety, validity};
use crate::oracles::failures::{
    available, latency_slo, linearizable, regular_register, windowed_slos,
};
use crate::oracles::progress::{
    consensus_progress, membership_completeness, metastable, strong_completeness,
};
use crate::oracles::{Kind, Severity, State, Verdict, display_names};
use crate::sim::Instant;

/// The percentage of the run's last requests that must succeed to show a recovery.
const RECOVERED_PERCENT: u64 = 90;

/// What must happen in a run for a property to be tested. For example, agreement is not tested if
/// no node decided anything, and a failure detector's completeness is not tested without a crash.
enum Prerequisite {
    Decision,
    Crash,
    Recovery,
    EndedRequest,
    SuccessfulRead,
    SuccessfulRequest,
    Nothing,
}

impl Prerequisite {
    fn of(verdict: &Verdict) -> Prerequisite {
        let consensus = [
            &agreement::KIND,
            &validity::KIND,
            &state_machine_safety::KIND,
            &leader_completeness::KIND,
        ];
        let completeness = [&membership_completeness::KIND, &strong_completeness::KIND];
        let availability = [&available::KIND, &windowed_slos::SERVED, &consensus_progress::KIND];
        let consistency = [&linearizable::KIND, &regular_register::KIND];
        let is_about_requests = verdict.grade == Severity::Failure;

        if is_about(verdict, &consensus) {
            Prerequisite::Decision
        } else if is_about(verdict, &completeness) {
            Prerequisite::Crash
        } else if is_about(verdict, &[&metastable::KIND]) {
            Prerequisite::Recovery
        } else if is_about(verdict, &availability) {
            Prerequisite::EndedRequest
        } else if is_about(verdict, &consistency) {
            Prerequisite::SuccessfulRead
        } else if is_about_requests {
            Prerequisite::SuccessfulRequest
        } else {
            Prerequisite::Nothing
        }
    }
}

impl ReportContext<'_> {
    /// Returns the report's `passed` and `not tested` lines, which list the guarantees that were
    /// not violated. If the run had no client requests, guarantees about requests are omitted.
    pub fn check_notes(&self) -> Vec<Note> {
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
        let is_guarantee = verdict.grade != Severity::Deviation;
        let applies = verdict.grade != Severity::Failure || self.run.total() > 0;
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
            if verdict.grade == Severity::Breach {
                invariants.push(name.to_owned());
            } else if has_unanswered && verdict.property == latency_slo::KIND.property {
                names.push(format!("{name} (answered requests only)"));
            } else {
                names.push(name.to_owned());
            }
        }

        if invariants.len() > NAMED_MAX {
            let protocol = self.session.scenario().protocol.entry().display_name();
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

    /// Returns whether the run exercised the property at all.
    fn is_tested(&self, verdict: &Verdict) -> bool {
        let run = self.run;
        match Prerequisite::of(verdict) {
            Prerequisite::Decision => run.has_decision,
            Prerequisite::Crash => run.has_crash,
            Prerequisite::Recovery => self.has_recovered(),
            Prerequisite::EndedRequest => !run.requests.is_empty(),
            Prerequisite::SuccessfulRead => run
                .requests
                .iter()
                .any(|request| request.is_success() && request.written().is_none()),
            Prerequisite::SuccessfulRequest => run.requests.iter().any(Request::is_success),
            Prerequisite::Nothing => true,
        }
    }

    /// Returns whether a fault ended, and nearly all of the run's last requests then succeeded. The
    /// last requests are those within the scenario's liveness bound (`progress_within`) of the end.
    fn has_recovered(&self) -> bool {
        let Some(first_healed) = self.run.faults.values().filter_map(|fault| fault.ended).min()
        else {
            return false;
        };
        let window = self.session.scenario().bounds.progress_within;
        let since = first_healed.max(Instant(self.run.end.0.saturating_sub(window.0)));

        let ended = self.run.count(|request| request.ended >= since);
        let succeeded = self.run.count(|request| request.ended >= since && request.is_success());
        succeeded > 0 && succeeded * 100 >= ended * RECOVERED_PERCENT
    }
}

fn is_about(verdict: &Verdict, kinds: &[&Kind]) -> bool {
    kinds.iter().any(|kind| kind.property == verdict.property)
}

fn guarantee_name(verdict: &Verdict) -> &'static str {
    display_names::for_property(verdict.property).guarantee
}
