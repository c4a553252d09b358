//! The first line of the report: the status, the effect on clients and its cause.
//!
//! ```text
//! UNAVAILABLE  3 of 50 requests timed out (6%). Cause: crash-stop of the leader n1.
//! ```
//!
//! `summary_effect` and `summary_cause` each write their sentence in several wordings, longest
//! first. This module picks the first pair that fits on one line.

use faultlab_lab::Names;
use faultlab_lab::assessment::Grade;
use faultlab_support::english;
use unicode_width::UnicodeWidthStr;

use super::count_impact::{ImpactUnit, of_whole_run};
use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;
use crate::cli::output::text_layout::WIDTH;

/// The numbers of the scenario's expectations that the run did not meet, or could not judge.
#[derive(Clone, Copy)]
pub(crate) struct ExpectationCounts {
    pub unmet: usize,
    pub unjudged: usize,
}

pub(crate) const fn grade_word(grade: Grade) -> &'static str {
    match grade {
        Grade::Unsafe => "UNSAFE",
        Grade::Unavailable => "UNAVAILABLE",
        Grade::Stalled => "STALLED",
        Grade::Degraded => "DEGRADED",
        Grade::Ok => "OK",
    }
}

impl ReportContext<'_> {
    /// Summarises the run in the most detailed sentence that fits on one line.
    pub(crate) fn summary(
        &self,
        grade: Grade,
        incidents: &[ViolationGroup],
        expectations: ExpectationCounts,
    ) -> String {
        let impacts = of_whole_run(self.run);
        let worst = impacts.first();
        let effects = self.summary_effects(grade, worst);
        let causes = match worst {
            Some(worst) => self.cause_sentences(incidents, worst),
            None => self.fault_sentences(),
        };

        let ending = if expectations.unmet > 0 {
            format!(" {} not met.", english::count(expectations.unmet, "expectation"))
        } else if expectations.unjudged > 0 {
            format!(" {} not judged.", english::count(expectations.unjudged, "expectation"))
        } else {
            String::new()
        };
        self.longest_fitting_line(grade, &effects, &causes, &ending)
    }

    /// Returns a second summary line, about failed requests or a stall. It is needed only if the
    /// main summary line reports a safety violation, and so does not mention the outage.
    pub(crate) fn outage_line(&self, incidents: &[ViolationGroup]) -> Option<String> {
        let impacts = of_whole_run(self.run);
        if !impacts.first()?.unit.is_safety() {
            return None;
        }
        let outage = impacts
            .iter()
            .find(|impact| matches!(impact.unit, ImpactUnit::FailedRequest | ImpactUnit::Stall))?;

        let effects = match self.services.map(|services| services.effect_sentences(outage.unit)) {
            Some(sentences) if !sentences.is_empty() => sentences,
            _ => self.impact_sentences(outage),
        };
        let causes = self.cause_sentences(incidents, outage);
        Some(self.longest_fitting_line(Grade::Unsafe, &effects, &causes, ""))
    }

    /// Builds a summary line from one of `effects` and one of `causes`, both ordered longest first.
    /// Picks the first combination that fits on one line after the status, or else the shortest.
    fn longest_fitting_line(
        &self,
        grade: Grade,
        effects: &[String],
        causes: &[String],
        ending: &str,
    ) -> String {
        let names = Names::of(self.session.scenario());
        // Two spaces follow the status.
        let status_width = grade_word(grade).len() + 2;

        let mut suffixes: Vec<String> =
            causes.iter().map(|cause| format!(" {cause}.{ending}")).collect();
        let is_cause_unknown = causes.is_empty();
        if is_cause_unknown {
            suffixes.push(ending.to_owned());
        }

        let mut line = String::new();
        // Try every wording of the effect before shortening the cause.
        for suffix in &suffixes {
            for effect in effects {
                line = names.substitute_names(&format!("{effect}.{suffix}"));
                if status_width + line.width() <= WIDTH {
                    return line;
                }
            }
        }
        line
    }
}
