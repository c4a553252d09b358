//! The first line of the report: the status, the impact on clients, its size and its cause.
//!
//! The line has a sentence about the *effect* and one about the *cause*, as in `3 of 50 requests
//! timed out. Cause: crash-stop of the leader n1.` Each is written in several wordings, longest
//! first, and the first pair that fits on one line is used.
//!
//! An *unobserved* problem is one that violates no guarantee and that no request shows, such as an
//! idle cluster without a leader.
//!
//! The *status* is the run's `Grade`, such as `UNAVAILABLE`. An *impact* counts the harm from one
//! property's violations, and an *incident* is a group of violations with a common cause. A fault
//! is *activated* once it affects an event, and *masked* if the run shows that it did no harm.

use std::collections::BTreeSet;

use itertools::Itertools;
use unicode_width::UnicodeWidthStr;

use super::collect_run_data::Request;
use super::count_impact::{Impact, ImpactUnit, of_whole_run};
use super::describe_faults::InjectedFault;
use super::format_times_and_ids::format_time;
use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;
use super::service_summary::Services;
use crate::causes::counterfactual::broken_rule;
use crate::cli::output::text_layout::{WIDTH, percent};
use crate::english;
use crate::lab::Names;
use crate::lab::assessment::{Assessment, Grade, Unobserved};
use crate::lab::session::read_checker::BadRead;
use crate::oracles::finding::format_exact;
use crate::oracles::{Severity, display_names};
use crate::sim::Instant;

/// The numbers of the scenario's expectations that the run did not meet, or could not judge.
#[derive(Clone, Copy)]
pub struct ExpectationCounts {
    pub unmet: usize,
    pub unjudged: usize,
}

pub const fn grade_word(grade: Grade) -> &'static str {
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
    pub fn summary(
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
    pub fn outage_line(&self, incidents: &[ViolationGroup]) -> Option<String> {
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

    /// Returns a line for each unobserved problem that the summary does not mention.
    pub fn unobserved_lines(&self) -> Vec<String> {
        let mut problems = self.unobserved().into_iter();
        if self.is_otherwise_fine() {
            // The summary has the first one.
            problems.next();
        }
        problems.map(|problem| format!("{}.", describe_unobserved(problem))).collect()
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

        let mut line = String::new();
        // Try every wording of the effect before shortening the cause.
        for cause in causes {
            let cause = if cause.is_empty() { String::new() } else { format!(" {cause}.") };
            for effect in effects {
                line = names.tell(&format!("{effect}.{cause}{ending}"));
                if status_width + line.width() <= WIDTH {
                    return line;
                }
            }
        }
        line
    }
}

// The effect.
impl ReportContext<'_> {
    /// Returns the wordings of the summary's effect. `worst` is `None` if there was no violation.
    fn summary_effects(&self, grade: Grade, worst: Option<&Impact>) -> Vec<String> {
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
    fn impact_sentences(&self, worst: &Impact) -> Vec<String> {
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

// The cause.
impl ReportContext<'_> {
    /// Returns the wordings of the cause of the impact `worst`, longest first. If the cause is
    /// unknown, returns one empty wording.
    fn cause_sentences(&self, incidents: &[ViolationGroup], worst: &Impact) -> Vec<String> {
        // The summary's figure (`worst`) counts one property's violations over the whole run. To
        // match it, name the faults of every incident that violated that property.
        let property = worst.first.property;
        let relevant: Vec<&ViolationGroup> = incidents
            .iter()
            .filter(|incident| {
                incident.impacts.iter().any(|impact| impact.first.property == property)
            })
            .collect();
        let blamed: BTreeSet<_> =
            relevant.iter().flat_map(|incident| incident.main_faults()).collect();
        let faults: Vec<&InjectedFault> =
            self.faults.iter().filter(|fault| blamed.contains(&fault.id())).collect();

        if let Some(rule) = broken_rule::disabled_rule_behind(self.session, worst.first) {
            return disabled_rule_sentences(rule, faults.len());
        }
        if faults.is_empty() {
            // No fault is blamed. Say that none was the cause only if the analysis ran and could
            // tell.
            let is_analysed = relevant.iter().any(|incident| !incident.chains.is_empty());
            let rules_out_faults =
                is_analysed && (self.faults.is_empty() || !self.has_inconclusive_reruns(property));
            let sentence = if rules_out_faults { "No injected fault caused this" } else { "" };
            return vec![sentence.to_owned()];
        }

        let is_confirmed = relevant.iter().any(|incident| incident.is_confirmed());
        let label = if is_confirmed { "Cause" } else { "Suspected cause" };
        name_faults(&faults).iter().map(|names| format!("{label}: {names}")).collect()
    }

    /// Returns whether the reruns for `property` could neither blame a fault nor rule them all out.
    fn has_inconclusive_reruns(&self, property: &str) -> bool {
        self.explained
            .iter()
            .filter(|explained| explained.chain.finding.property == property)
            .filter_map(|explained| explained.brief.reruns.as_ref())
            .any(|reruns| reruns.is_inconclusive)
    }

    /// Says what became of the faults in a run without violations. This takes the place of a cause.
    fn fault_sentences(&self) -> Vec<String> {
        if self.faults.is_empty() {
            return vec!["No fault was injected".to_owned()];
        }
        let activated: Vec<&InjectedFault> =
            self.faults.iter().filter(|fault| fault.is_activated()).collect();
        if activated.is_empty() {
            let faults = english::count(self.faults.len(), "fault");
            return vec![format!("{faults} injected, but not activated")];
        }

        let scenario = self.session.scenario();
        let is_unmodelled =
            activated.iter().all(|fault| scenario.missing_effect(&fault.fault.spec).is_some());
        let label = if is_unmodelled {
            "No effect in this model"
        } else if self.are_faults_masked() {
            "Masked"
        } else {
            "Active"
        };
        let names = activated.iter().map(|fault| fault.short_name()).join(", ");
        let number = english::count(activated.len(), "fault");
        vec![format!("{label}: {names}"), format!("{label}: {number}")]
    }
}

// Questions about the run's harm.
impl ReportContext<'_> {
    pub fn unobserved(&self) -> Vec<Unobserved> {
        Assessment::of(self.session).unobserved()
    }

    /// Returns whether nothing is wrong with the run, except perhaps an unobserved problem.
    fn is_otherwise_fine(&self) -> bool {
        self.run.violations.is_empty() && self.harmed_count() == 0 && !self.is_degraded_graph()
    }

    /// Returns whether a run without violations shows that its faults did no harm.
    pub fn are_faults_masked(&self) -> bool {
        self.harmed_count() == 0
            && !self.lacks_requests()
            && !self.is_degraded_graph()
            && self.unobserved().is_empty()
    }

    /// Returns whether the scenario is a service graph that a fault degraded or that missed an SLO.
    /// This can be true even if no guarantee was violated.
    pub fn is_degraded_graph(&self) -> bool {
        self.services.is_some_and(|services| {
            services.is_affected() || services.misses_slo() || services.queue_harm().is_some()
        })
    }

    /// Returns whether the system serves requests, but the run has none to show how well.
    fn lacks_requests(&self) -> bool {
        let checks_requests =
            self.run.verdicts.iter().any(|verdict| verdict.grade == Severity::Failure);
        checks_requests && self.run.requests.is_empty()
    }

    /// Returns the number of requests that failed, got an incomplete or corrupt response, or were
    /// slow during a gray failure.
    fn harmed_count(&self) -> u64 {
        self.run.failed_count()
            + self.run.count(Request::is_partial)
            + self.slow_count()
            + self.corrupt_count()
    }

    /// Counts the corrupt reads. In gossip, one that a Byzantine node serves violates no guarantee.
    fn corrupt_count(&self) -> u64 {
        self.run.count(|request| request.bad_read == Some(BadRead::Wrong))
    }

    /// Counts the slow requests if the run had a gray failure, and otherwise returns 0. They are
    /// counted from the requests themselves, because a service graph does not report slow responses
    /// as violations.
    fn slow_count(&self) -> u64 {
        if !self.has_gray_failure() {
            return 0;
        }
        self.run.count(|request| request.is_slow(self.run.slo))
    }
}

/// Blames a protocol rule that the scenario has turned off, together with `fault_count` faults.
fn disabled_rule_sentences(rule: &str, fault_count: usize) -> Vec<String> {
    let mut sentences = Vec::new();
    if fault_count > 0 {
        let faults = english::count(fault_count, "fault");
        sentences.push(format!("Cause: the rule {rule} is off + {faults}"));
    }
    sentences.push(format!("Cause: the rule {rule} is off"));
    sentences.push(format!("Cause: {rule} is off"));
    sentences
}

/// Returns ways to refer to some faults, longest first: by name, by class and by number.
fn name_faults(faults: &[&InjectedFault]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    let mut classes: Vec<&str> = Vec::new();
    for fault in faults {
        let name = fault.short_name();
        if !names.contains(&name) {
            names.push(name);
        }
        if !classes.contains(&fault.class()) {
            classes.push(fault.class());
        }
    }

    let by_number = english::count(faults.len(), "fault");
    let by_class = match classes[..] {
        [class] => english::count(faults.len(), &format!("{class} fault")),
        _ => format!("{by_number} ({})", classes.join(", ")),
    };
    let mut wordings = vec![names.join(" + "), by_class];
    if faults.len() > 1 {
        wordings.push(by_number);
    }
    wordings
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
