//! The summary's first sentence, which says what clients suffered: `3 of 50 requests timed out
//! (6%)`.
//!
//! Most functions return several wordings of that sentence, longest first, so that `summary_line`
//! can pick one that fits.

use faultlab_lab::assessment::{Grade, Unobserved};
use faultlab_protocols::oracles::display_names;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::Instant;
use faultlab_support::english;

use super::collect_run_data::Request;
use super::count_impact::{Impact, ImpactUnit};
use super::format_times_and_ids::format_time;
use super::incident_section::ReportContext;
use super::service_summary::Services;
use crate::cli::output::text_layout::percent;

impl ReportContext<'_> {
    /// Returns the wordings of the summary's effect. `worst` is `None` if there was no violation.
    pub(crate) fn summary_effects(&self, grade: Grade, worst: Option<&Impact>) -> Vec<String> {
        if self.is_otherwise_fine()
            && let Some(problem) = self.unobserved().first()
        {
            return vec![describe_unobserved(*problem)];
        }
        if let Some(services) = self.services
            && let Some(sentences) = self.service_graph_effects(services, grade, worst)
        {
            return sentences;
        }
        match worst {
            Some(worst) => self.impact_sentences(worst),
            None => self.effects_without_violations(),
        }
    }

    /// Returns a line for each problem that no request shows, such as an idle cluster without a
    /// leader, unless the summary already mentions it.
    pub(crate) fn unobserved_lines(&self) -> Vec<String> {
        let mut problems = self.unobserved().into_iter();
        if self.is_otherwise_fine() {
            // The summary has the first one.
            problems.next();
        }
        problems.map(|problem| format!("{}.", describe_unobserved(problem))).collect()
    }

    /// Describes the effect in terms of a service graph's service levels. Returns `None` if they
    /// show none, so that the caller uses the general wording.
    fn service_graph_effects(
        &self,
        services: &Services,
        grade: Grade,
        worst: Option<&Impact>,
    ) -> Option<Vec<String>> {
        // A safety violation outranks failed, partial and slow requests.
        if grade != Grade::Unsafe
            && let Some(symptom) = services.symptom(grade, worst.map(|worst| worst.unit))
        {
            let sentences = services.effect_sentences(symptom);
            if !sentences.is_empty() {
                return Some(sentences);
            }
        }
        if worst.is_some() || self.harmed_count() > 0 {
            return None;
        }

        // No guarantee was violated and no request counts as harmed, but lesser effects may remain.
        let sentence = if services.is_affected() {
            "Some requests were much slower than usual".to_owned()
        } else if let Some(harm) = services.queue_harm() {
            harm
        } else if services.misses_slo() {
            "No request failed, but an SLO was missed".to_owned()
        } else {
            return None;
        };
        Some(vec![sentence])
    }

    /// Returns the wordings of the effect for a violation's impact, longest first.
    pub(crate) fn impact_sentences(&self, worst: &Impact) -> Vec<String> {
        let total = self.run.total();
        let full = worst.sentence(Some(total));
        let short = worst.sentence(None);

        // If the worst impact is only slow or overdue requests, also mention any rejected ones.
        // Rejections violate no guarantee, but they matter more to clients than latency does.
        let rejected = self.run.rejected_count();
        let is_only_late =
            matches!(worst.unit, ImpactUnit::SlowRequest | ImpactUnit::OverdueRequest);
        if is_only_late && rejected > 0 {
            let were = english::agree(rejected, "was", "were");
            let rejections = format!("{} {were} rejected", english::count(rejected, "request"));
            return vec![format!("{full}; {rejections}"), format!("{short}; {rejections}")];
        }

        let is_at_least_one_percent = worst.count * 100 >= total;
        let longest = match worst.unit {
            ImpactUnit::SlowRequest if self.run.failed_count() == 0 => {
                format!("{full}; none failed")
            }
            ImpactUnit::FailedRequest if is_at_least_one_percent => {
                format!("{full} ({}%)", percent(worst.count, total))
            }
            ImpactUnit::SafetyViolation | ImpactUnit::Stall if !worst.is_no_progress() => {
                format!("{full} ({} violation)", worst.names().category().title())
            }
            _ => full.clone(),
        };
        vec![longest, full, short]
    }

    fn effects_without_violations(&self) -> Vec<String> {
        if self.harmed_count() > 0 {
            return self.tolerated_harm_sentences();
        }
        if self.lacks_requests() {
            return vec!["No request was made".to_owned()];
        }
        let short = "No guarantee was violated".to_owned();
        if self.run.requests.is_empty() {
            return vec![short];
        }
        vec!["No request failed and no guarantee was violated".to_owned(), short]
    }

    /// Describes the worst harm to requests in a run that violated no guarantee.
    fn tolerated_harm_sentences(&self) -> Vec<String> {
        let total = english::count(self.run.total(), "request");
        let share = |count| format!("{} of {total}", english::thousands(count));
        let corrupt = self.corrupt_count();
        let failed = self.run.failed_count();
        let partial = self.run.count(Request::is_partial);

        if corrupt > 0 {
            vec![format!("{} returned a wrong value", english::count(corrupt, "read"))]
        } else if failed > 0 && self.run.rejected_count() == failed {
            let were = english::agree(failed, "was", "were");
            vec![format!("{} {were} rejected or aborted", share(failed))]
        } else if failed > 0 {
            vec![format!("{} failed, within the SLO", share(failed))]
        } else if partial > 0 {
            vec![format!("{} got a partial response, within the SLO", share(partial))]
        } else {
            let slo = format_exact(self.run.slo);
            let slow = format!("{} took over {slo}", share(self.slow_count()));
            vec![format!("{slow}; none failed"), slow]
        }
    }
}

fn describe_unobserved(problem: Unobserved) -> String {
    match problem {
        Unobserved::NoLeader(Instant::ZERO) => "No leader was ever elected".to_owned(),
        Unobserved::NoLeader(since) => format!("No leader from {} to the end", format_time(since)),
        Unobserved::NoQuorum(since) => format!("No quorum from {} to the end", format_time(since)),
        Unobserved::PastStall(property, from, to) => {
            let name = english::capitalised(display_names::for_property(property).violation);
            format!("{name} from {} to {}", format_time(from), format_time(to))
        }
        Unobserved::RepeatedWrites(count) => describe_repeats(count, "write", "applied"),
        Unobserved::RepeatedMessages(count) => {
            describe_repeats(count, "queued message", "processed")
        }
    }
}

fn describe_repeats(count: u64, noun: &str, verb: &str) -> String {
    let were = english::agree(count, "was", "were");
    format!("{} {were} {verb} more than once", english::count(count, noun))
}
