//! The first line of the report: the status, the impact on clients, its size and its cause.

use std::collections::BTreeSet;

use unicode_width::UnicodeWidthStr;

use super::count_impact::{Impact, ImpactUnit, count_unsuccessful, of_whole_run};
use super::format_times_and_ids::reformat_times_and_ids;
use super::group_violations::ViolationGroup;
use super::incident_section::ReportContext;
use crate::causes::counterfactual::broken_rule;
use crate::cli::output::text_layout::{WIDTH, percent};
use crate::english;
use crate::lab::Names;
use crate::lab::assessment::{Assessment, Grade, Unobserved};
use crate::lab::session::read_checker::BadRead;
use crate::lab::session::request_log::Status;
use crate::oracles::finding::format_exact;
use crate::oracles::{Severity, display_names};
use crate::sim::{Instant, Outcome};

pub const fn grade_word(grade: Grade) -> &'static str {
    match grade {
        Grade::Unsafe => "UNSAFE",
        Grade::Unavailable => "UNAVAILABLE",
        Grade::Stalled => "STALLED",
        Grade::Degraded => "DEGRADED",
        Grade::Ok => "OK",
    }
}

fn describe(unobserved: Unobserved) -> String {
    let twice = |number: u64, noun: &str, verb: &str| {
        format!(
            "{} {} {verb} more than once",
            english::count(number, noun),
            english::agree(number, "was", "were")
        )
    };
    let time = |at: Instant| reformat_times_and_ids(&at.to_string());
    match unobserved {
        Unobserved::NoLeader(Instant::ZERO) => "No leader was ever elected".to_owned(),
        Unobserved::NoLeader(since) => format!("No leader from {} to the end", time(since)),
        Unobserved::NoQuorum(since) => format!("No quorum from {} to the end", time(since)),
        Unobserved::PastStall(property, from, to) => {
            let name = english::capitalised(display_names::for_property(property).violation);
            format!("{name} from {} to {}", time(from), time(to))
        }
        Unobserved::RepeatedWrites(number) => twice(number, "write", "applied"),
        Unobserved::RepeatedMessages(number) => twice(number, "queued message", "processed"),
    }
}

impl ReportContext<'_> {
    /// Summarises the run in the most detailed sentence that fits on one line.
    pub fn summary(
        &self,
        grade: Grade,
        incidents: &[ViolationGroup],
        unmet: (usize, usize),
    ) -> String {
        let impacts = of_whole_run(self.run);
        let (mut effects, causes) = match impacts.first() {
            Some(worst) => (self.effect_sentences(worst), self.cause_sentences(incidents, worst)),
            None => self.without_violations(),
        };
        if let Some(services) = self.services {
            let violated = impacts.first().map(|worst| worst.unit);
            let symptom = services.symptom(grade, violated).filter(|_| grade != Grade::Unsafe);
            let measured =
                symptom.map(|symptom| services.effect_sentences(symptom)).unwrap_or_default();
            let is_unharmed = impacts.is_empty() && self.harmed_count() == 0;
            if !measured.is_empty() {
                effects = measured;
            } else if is_unharmed && services.is_affected() {
                effects = vec!["Some requests were much slower than usual".to_owned()];
            } else if let Some(harm) = services.queue_harm().filter(|_| is_unharmed) {
                effects = vec![harm];
            } else if is_unharmed && services.misses_slo() {
                effects = vec!["No request failed, but an SLO was missed".to_owned()];
            }
        }
        if self.is_otherwise_fine()
            && let Some(first) = self.unobserved().first()
        {
            effects = vec![describe(*first)];
        }
        let unmet = match unmet {
            (0, 0) => String::new(),
            (0, unjudged) => format!(" {} not judged.", english::count(unjudged, "expectation")),
            (unmet, _) => format!(" {} not met.", english::count(unmet, "expectation")),
        };
        self.longest_fitting_line(grade, &effects, &causes, &unmet)
    }

    pub fn unobserved(&self) -> Vec<Unobserved> {
        Assessment::of(self.session).unobserved()
    }

    fn is_otherwise_fine(&self) -> bool {
        self.run.violations.is_empty() && self.harmed_count() == 0 && !self.is_degraded_graph()
    }

    /// Returns the further lines on what no request shows, apart from the one in the summary.
    pub fn unobserved_lines(&self) -> impl Iterator<Item = String> {
        let rest = self.unobserved().into_iter().skip(self.is_otherwise_fine().into());
        rest.map(|it| format!("{}.", describe(it)))
    }

    /// Returns a second summary line, about failed requests or a stall. It is needed only if the
    /// main summary line reports a safety violation, and so does not mention the outage.
    pub fn outage_line(&self, incidents: &[ViolationGroup]) -> Option<String> {
        let impacts = of_whole_run(self.run);
        impacts.first().filter(|worst| worst.unit.is_safety())?;
        let outage = impacts
            .iter()
            .find(|i| matches!(i.unit, ImpactUnit::FailedRequest | ImpactUnit::Stall))?;
        let causes = self.cause_sentences(incidents, outage);
        let measured =
            self.services.map(|it| it.effect_sentences(outage.unit)).filter(|it| !it.is_empty());
        let effects = measured.unwrap_or_else(|| self.effect_sentences(outage));
        Some(self.longest_fitting_line(Grade::Unsafe, &effects, &causes, ""))
    }

    /// Builds a summary line from one of `effects` and one of `causes`, both ordered longest first.
    /// Picks the first combination that fits on one line after the status, or else the shortest.
    fn longest_fitting_line(
        &self,
        grade: Grade,
        effects: &[String],
        causes: &[String],
        unmet: &str,
    ) -> String {
        let names = Names::of(self.session.scenario());
        let with = |cause: &String| {
            let cause = if cause.is_empty() { String::new() } else { format!(" {cause}.") };
            let lines = effects.iter().map(|effect| format!("{effect}.{cause}{unmet}"));
            lines.map(|line| names.tell(&line)).collect::<Vec<_>>()
        };
        let lines: Vec<String> = causes.iter().flat_map(with).collect();
        let fits = |line: &&String| grade_word(grade).len() + 2 + line.width() <= WIDTH;
        lines.iter().find(fits).or(lines.last()).cloned().unwrap_or_default()
    }

    /// Returns several wordings of a sentence about the worst impact, longest first, so that the
    /// caller can pick one that fits the line.
    fn effect_sentences(&self, worst: &Impact) -> Vec<String> {
        let (full, short) = (worst.sentence(Some(self.run.total())), worst.sentence(None));
        // If the worst impact is only slow or overdue requests, also mention any rejected ones.
        // Rejections violate no guarantee, but they matter more to clients than latency does.
        if let Some(rejected) = self.rejections().filter(|_| worst.unit >= ImpactUnit::SlowRequest)
        {
            return [full, short].map(|slow| format!("{slow}; {rejected}")).to_vec();
        }
        let longest = match worst.unit {
            ImpactUnit::SlowRequest if count_unsuccessful(self.run) == 0 => {
                format!("{full}; none failed")
            }
            ImpactUnit::FailedRequest if worst.count * 100 >= self.run.total() => {
                format!("{full} ({}%)", percent(worst.count, self.run.total()))
            }
            ImpactUnit::SafetyViolation | ImpactUnit::Stall if !worst.is_no_progress() => {
                format!("{full} ({} violation)", worst.names().category().title())
            }
            _ => full.clone(),
        };
        vec![longest, full, short]
    }

    /// Describes how many requests were rejected or aborted, if any were.
    fn rejections(&self) -> Option<String> {
        let rejected = self.run.count(|request| request.status == Status::Rejected);
        let were = english::agree(rejected, "was", "were");
        (rejected > 0).then(|| format!("{} {were} rejected", english::count(rejected, "request")))
    }

    /// Returns alternative sentences that name the cause of the worst impact, longest first.
    fn cause_sentences(&self, incidents: &[ViolationGroup], worst: &Impact) -> Vec<String> {
        // The summary's figure (`worst`) counts one property's violations over the whole run. To
        // match it, name the faults of every incident that violated that property.
        let adds = |incident: &&ViolationGroup| {
            incident.impacts.iter().any(|impact| impact.first.property == worst.first.property)
        };
        let incidents: Vec<&ViolationGroup> = incidents.iter().filter(adds).collect();
        let blamed: BTreeSet<_> = incidents.iter().flat_map(|one| one.main_faults()).collect();
        let faults: Vec<_> = self.faults.iter().filter(|f| blamed.contains(&f.id())).collect();
        if let Some(rule) = broken_rule::of(self.session, worst.first) {
            let others = (!faults.is_empty()).then(|| english::count(faults.len(), "fault"));
            let whole = others.map(|it| format!("Cause: the rule {rule} is off + {it}"));
            return whole
                .into_iter()
                .chain(["the rule ", ""].map(|it| format!("Cause: {it}{rule} is off")))
                .collect();
        }
        if faults.is_empty() {
            let is_analysed = incidents.iter().any(|incident| !incident.chains.is_empty());
            let is_inconclusive = self.explained.iter().any(|explained| {
                explained.chain.finding.property == worst.first.property
                    && explained.brief.reruns.as_ref().is_some_and(|reruns| reruns.is_inconclusive)
            });
            let is_cleared = is_analysed && (self.faults.is_empty() || !is_inconclusive);
            let cause = if is_cleared { "No injected fault caused this" } else { "" };
            return vec![cause.to_owned()];
        }
        let is_confirmed = incidents.iter().any(|incident| incident.is_confirmed());
        let label = if is_confirmed { "Cause" } else { "Suspected cause" };
        let mut named: Vec<String> = Vec::new();
        let mut classes: Vec<&str> = Vec::new();
        for fault in &faults {
            if !named.contains(&fault.short_name()) {
                named.push(fault.short_name());
            }
            if !classes.contains(&fault.class()) {
                classes.push(fault.class());
            }
        }
        let number = english::count(faults.len(), "fault");
        let by_class = match classes[..] {
            [class] => english::count(faults.len(), &format!("{class} fault")),
            _ => format!("{number} ({})", classes.join(", ")),
        };
        let causes = [named.join(" + "), by_class].into_iter();
        let causes = causes.chain((faults.len() > 1).then_some(number));
        causes.map(|cause| format!("{label}: {cause}")).collect()
    }

    /// Returns the number of requests that failed, got an incomplete or corrupt response, or were
    /// slow during a gray failure.
    pub fn harmed_count(&self) -> u64 {
        count_unsuccessful(self.run)
            + self.partial_count()
            + self.slow_count()
            + self.corrupt_count()
    }

    /// Counts the corrupt reads. In gossip, one that a Byzantine node serves violates no guarantee.
    fn corrupt_count(&self) -> u64 {
        self.run.count(|request| request.read == Some(BadRead::Wrong))
    }

    /// Returns whether the scenario is a service graph that a fault degraded or that missed an SLO.
    /// This can be true even if no guarantee was violated.
    pub fn is_degraded_graph(&self) -> bool {
        self.services.is_some_and(|services| {
            services.is_affected() || services.misses_slo() || services.queue_harm().is_some()
        })
    }

    /// Returns whether the system serves requests, but the run has none to show how well.
    pub fn lacks_requests(&self) -> bool {
        let has_clients = self.run.verdicts.iter().any(|it| it.grade == Severity::Failure);
        has_clients && self.run.requests.is_empty()
    }

    fn partial_count(&self) -> u64 {
        self.run.count(|request| {
            request.operation.returned.is_some_and(|(_, outcome)| outcome == Outcome::IN_PART)
        })
    }

    /// Counts the slow requests if the run had a gray failure, and otherwise returns 0. They are
    /// counted from the requests themselves, because a service graph does not report slow responses
    /// as violations.
    fn slow_count(&self) -> u64 {
        if !self.has_gray_failure() {
            return 0;
        }
        self.run.count(|request| request.success().is_some_and(|took| took > self.run.slo))
    }

    fn without_violations(&self) -> (Vec<String>, Vec<String>) {
        let (run, harmed) = (self.run, self.harmed_count());
        let failed = count_unsuccessful(run);
        let of_all = |some| {
            format!("{} of {}", english::thousands(some), english::count(run.total(), "request"))
        };
        let mut effects = match (failed, harmed) {
            _ if self.corrupt_count() > 0 => {
                vec![format!(
                    "{} returned a wrong value",
                    english::count(self.corrupt_count(), "read")
                )]
            }
            (0, 0) if self.lacks_requests() => vec!["No request was made".to_owned()],
            (0, 0) if run.requests.is_empty() => Vec::new(),
            (1.., _) if run.count(|request| request.status == Status::Rejected) == failed => {
                let were = english::agree(failed, "was", "were");
                vec![format!("{} {were} rejected or aborted", of_all(failed))]
            }
            (0, 0) => vec!["No request failed and no guarantee was violated".to_owned()],
            (0, _) if self.partial_count() == 0 => {
                let slow = format!("{} took over {}", of_all(harmed), format_exact(run.slo));
                vec![format!("{slow}; none failed"), slow]
            }
            (0, _) => {
                vec![format!(
                    "{} got a partial response, within the SLO",
                    of_all(self.partial_count())
                )]
            }
            _ => vec![format!("{} failed, within the SLO", of_all(failed))],
        };
        if harmed == 0 && !self.lacks_requests() {
            effects.push("No guarantee was violated".to_owned());
        }
        let active: Vec<_> = self.faults.iter().filter(|fault| fault.is_activated()).collect();
        let scenario = self.session.scenario();
        let is_unmodelled =
            active.iter().all(|it| scenario.missing_effect(&it.fault.spec).is_some());
        let verb = if is_unmodelled {
            "No effect in this model"
        } else if harmed > 0
            || self.lacks_requests()
            || self.is_degraded_graph()
            || !self.unobserved().is_empty()
        {
            "Active"
        } else {
            "Masked"
        };
        let causes = match (self.faults.len(), active.len()) {
            (0, _) => vec!["No fault was injected".to_owned()],
            (all, 0) => {
                vec![format!("{} injected, but not activated", english::count(all, "fault"))]
            }
            (_, number) => {
                let named: Vec<String> = active.iter().map(|fault| fault.short_name()).collect();
                let causes = [named.join(", "), english::count(number, "fault")];
                causes.map(|cause| format!("{verb}: {cause}")).to_vec()
            }
        };
        (effects, causes)
    }
}
