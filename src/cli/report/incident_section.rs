//! The report section for one incident: its timeline, and how its cause was confirmed.
//!
//! An *incident* is a group of violations with a common cause. Its *causal chains* lead from the
//! faults through errors to the failures, and its *impacts* count the harm for each property.
//!
//! A section has a title, a timeline and labelled notes. Abridged:
//!
//! ```text
//! Failed requests (liveness: availability, progress, latency SLO)
//!   fault      5.000 s  F1 crash-stop on n1, n2 and n3, including the leader n1
//!   error      5.000 s  no leader: n1, the leader of term 1, crashed, and no other node leads
//!   failure    7.013 s  omission failure: 386 requests failed or timed out, the last at 14.983 s
//!                       first: request c1#78 (write k4 := w109) timed out after 2 s
//!
//!   confirmed  Without F1, no request goes unanswered in this period (rerun with the same seed).
//! ```

use std::collections::BTreeSet;
use std::fmt::Write;

use faultlab_analysis::causes::{self, Brief, Chain, Confirmed, Stage};
use faultlab_lab::Session;
use faultlab_lab::scenario::build_simulation::checked_properties;
use faultlab_lab::text::statements;
use faultlab_lab::text::values::ValueNames;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::failures::linearizable;
use faultlab_protocols::oracles::failures::windowed_slos::SLOWDOWN_KIND;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_protocols::oracles::progress::{convergence, eventual_delivery, metastable};
use faultlab_protocols::oracles::{Finding, Severity, Signal};
use faultlab_sim::{FaultId, Instant, Op, Outcome};
use faultlab_support::english;

use super::collect_run_data::{Measurements, Request};
use super::count_impact::{Impact, ImpactUnit, Period};
use super::describe_faults::InjectedFault;
use super::group_violations::ViolationGroup;
use super::service_summary::Services;
use super::{EvidenceRow, IncidentSection, Note, TimelineEntry};
use crate::cli::explain_run::ExplainedChain;
use crate::cli::output::text_layout::percent;

/// Limit on the errors in an incident's timeline. The errors that led to the worst violation are
/// always listed, even beyond it.
const ERRORS_MAX: usize = 6;

/// The data about a run that is needed to write the report's sections.
pub(crate) struct ReportContext<'a> {
    pub session: &'a Session,
    pub run: &'a Measurements,
    pub faults: &'a [InjectedFault<'a>],
    /// `None` unless the scenario is a service graph.
    pub services: Option<&'a Services>,
    /// The causal chains that cause analysis found, each with its short explanation.
    pub explained: &'a [ExplainedChain],
}

impl ReportContext<'_> {
    /// Builds the report section for one incident, without its fixes. Faults in `described` were
    /// detailed in an earlier section, so they are only named.
    pub(crate) fn incident_section(
        &self,
        incident: &ViolationGroup,
        described: &mut BTreeSet<FaultId>,
    ) -> IncidentSection {
        let timeline = self.timeline(incident, described);
        let has_failure = timeline.iter().any(|entry| entry.stage == Stage::Failure);

        let mut notes = Vec::new();
        if !has_failure && let Some(text) = self.unobserved_note() {
            notes.push(Note::new("no failure", text));
        }
        if let Some(&chain) = incident.chains.first() {
            if !incident.is_safety()
                && let Some(mechanisms) = limiting_mechanisms(&[chain])
            {
                notes.push(Note::new("limited by", mechanisms));
            }
            // A chain has a gap if it blames a fault, but no error leads from it to the harm.
            if let Some(text) = chain.gap_sentence(self.session) {
                notes.push(Note::new("gap", text));
            }
        }
        notes.push(self.confirmation(incident));

        IncidentSection { title: section_title(incident), timeline, notes, fixes: Vec::new() }
    }

    /// Lists the incident's faults, errors and failures in time order.
    fn timeline(
        &self,
        incident: &ViolationGroup,
        described: &mut BTreeSet<FaultId>,
    ) -> Vec<TimelineEntry> {
        let mut timeline = Vec::new();

        let blamed = incident.faults();
        for fault in self.faults.iter().filter(|fault| blamed.contains(&fault.id())) {
            let is_new = described.insert(fault.id());
            let text = if is_new { fault.description() } else { fault.heading() };
            timeline.push(TimelineEntry::new(Stage::Fault, fault.began(), text));
        }

        timeline.extend(error_entries(incident));

        // The same reads may violate several consistency models, so list each kind of harm (such as
        // stale reads) only once.
        let mut listed_units = BTreeSet::new();
        for impact in &incident.impacts {
            let counts_requests = impact.noun().is_some();
            if !counts_requests {
                timeline.push(self.violation_entry(incident, impact));
                continue;
            }
            let is_new = listed_units.insert(impact.unit);
            if is_new {
                timeline.push(self.harmed_requests_entry(impact));
            }
        }

        // In a protocol that may choose only one value, two successful writes show clients the
        // violation. It becomes visible with the second response.
        if incident.is_safety()
            && let Some(successes @ [_, second]) = statements::conflicting_successes(self.session)
        {
            let text = statements::describe_successes(successes, &ValueNames::of_run(self.session));
            timeline.push(TimelineEntry::new(Stage::Failure, second.at, text));
        }

        timeline.sort_by_key(|entry| (entry.at, entry.stage));
        timeline
    }

    /// Returns a note saying that no client observed the violation. Returns `None` if that is not
    /// certain, because reads were not checked or some were incorrect.
    fn unobserved_note(&self) -> Option<&'static str> {
        if self.run.total() == 0 {
            return Some("this run has no clients that could observe the violation");
        }
        let is_checked =
            checked_properties(self.session.scenario()).contains(&linearizable::KIND.property);
        let saw_unsafe_result = self.session.signals().filter_map(Signal::raised).any(|finding| {
            finding.grade == Severity::Failure && matches!(Harm::of(finding), Some(Harm::Unsafe(_)))
        });
        let saw_bad_read = self.run.requests.iter().any(|request| request.bad_read.is_some());
        if !is_checked || saw_unsafe_result || saw_bad_read {
            return None;
        }
        Some("no client observed this violation during the run")
    }

    /// Builds the timeline entry for an impact that counts no requests, from its first violation.
    fn violation_entry(&self, incident: &ViolationGroup, impact: &Impact) -> TimelineEntry {
        let first = impact.first;
        let is_invariant_violation = first.grade == Severity::Breach;
        let stage = if is_invariant_violation { Stage::Error } else { Stage::Failure };

        let mut text = impact_title(incident, impact);
        if !is_invariant_violation {
            text = format!("{}, {text}", impact.class());
        }
        if let Some(at) = self.progress_resumed_at(impact) {
            let _ = write!(text, " until {at}");
        }
        let _ = write!(text, ": {}", self.session.rename(&first.text));
        TimelineEntry::new(stage, first.at, text)
    }

    /// Returns when a single period without progress ended, if a successful request ended it. Other
    /// stalls can end without a recovery, so their end time would mislead.
    fn progress_resumed_at(&self, impact: &Impact) -> Option<Instant> {
        if !impact.is_no_progress() || impact.count != 1 {
            return None;
        }
        let at = self.run.recovered_at(impact.first)?;
        let has_success =
            self.run.requests.iter().any(|request| request.ended == at && request.is_success());
        has_success.then_some(at)
    }

    /// Builds the timeline entry for an impact that counts requests: its failure class, its count
    /// and the first violation as an example.
    fn harmed_requests_entry(&self, impact: &Impact) -> TimelineEntry {
        let Period { start, end } = impact.period;
        let mut entry = TimelineEntry::new(Stage::Failure, start, self.describe_harm(impact));

        // A service graph's entry gets the share of requests that were harmed, and a cluster's
        // entry gets an example.
        if self.session.scenario().services().is_some() {
            let all_requests = self.run.count(|request| impact.period.contains(request.ended));
            let share = percent(impact.count, all_requests);
            if share > 0 && end > start {
                let _ = write!(entry.text, " ({share}% of all requests in that period)");
            }
        } else if self.is_first_violation_an_example(impact) {
            if matches!(impact.unit, ImpactUnit::StaleRead | ImpactUnit::WrongRead) {
                entry.evidence = self.evidence_rows(impact.first);
            }
            entry.example = Some(self.example(impact, &entry.evidence));
        }
        entry
    }

    /// Returns whether the first violation can illustrate the requests that `impact` counts. It
    /// must have the time of the first of them, and must not be about a lost write that reappeared.
    fn is_first_violation_an_example(&self, impact: &Impact) -> bool {
        impact.period.start == impact.first.at && !self.run.lost_writes.is_restored(impact.first)
    }

    /// Formats an impact's class, count and end: `omission failure: 3 requests failed, the last at
    /// …`.
    fn describe_harm(&self, impact: &Impact) -> String {
        let mut text = format!("{}: {}", impact.class(), impact.sentence(None));

        let slo = format_exact(self.run.slo);
        if impact.first.property == SLOWDOWN_KIND.property {
            let _ = write!(text, " (over {slo}) during a tenfold slowdown");
        } else if matches!(impact.unit, ImpactUnit::SlowRequest | ImpactUnit::OverdueRequest) {
            let _ = write!(text, " (SLO {slo})");
        }

        let Period { start, end } = impact.period;
        if end > start && impact.unit != ImpactUnit::LostWrite {
            let _ = write!(text, ", the last at {end}");
        }
        text
    }

    /// Describes the first violation of an impact. The `evidence` is listed below the result.
    fn example(&self, impact: &Impact, evidence: &[EvidenceRow]) -> String {
        // The linearizability checker describes a violation as a cycle of requests, which is hard
        // to read. Replace its text with a plain sentence that introduces those requests.
        let is_cycle =
            evidence.len() > 2 && self.session.evidence(impact.first).bad_read().is_none();
        if is_cycle {
            return "no single order of these requests explains what they returned:".to_owned();
        }
        let label = if impact.count > 1 { "first: " } else { "" };
        format!("{label}{}", self.session.rename(&impact.first.text))
    }

    /// Lists the requests that are the evidence for a finding, in the order in which they began.
    fn evidence_rows(&self, finding: &Finding) -> Vec<EvidenceRow> {
        let mut requests: Vec<&Request> = self
            .run
            .requests
            .iter()
            .filter(|request| finding.evidence.contains(&request.operation.witness()))
            .collect();
        requests.sort_by_key(|request| request.operation.invocation);

        let values = ValueNames::of_run(self.session);
        requests.into_iter().map(|request| evidence_row(request, &values)).collect()
    }

    /// Reports whether reruns without the faults confirmed the cause.
    pub(crate) fn confirmation(&self, incident: &ViolationGroup) -> Note {
        let Some(chain) = incident.chains.first() else {
            return Note::new("cause", "not analysed");
        };
        let label = match chain.faults.first().map(|cause| cause.confirmed) {
            None => "cause",
            Some(Confirmed::ButFor | Confirmed::Minimal) => "confirmed",
            Some(Confirmed::Proposed | Confirmed::Unconfirmed) => "unconfirmed",
        };
        let reruns = self.brief_of(chain).and_then(|brief| brief.reruns.as_ref());
        Note::new(label, chain.confirmation_sentence(self.session, reruns))
    }

    /// Returns the short explanation of `chain`, if it is one of the chains in `self.explained`.
    pub(super) fn brief_of(&self, chain: &Chain) -> Option<&Brief> {
        self.explained
            .iter()
            .find(|explained| std::ptr::eq(&raw const explained.chain, chain))
            .map(|explained| &explained.brief)
    }
}

/// Lists the errors that led to an incident's worst violation, then other kinds of error from its
/// lesser violations, up to `ERRORS_MAX` in total.
fn error_entries(incident: &ViolationGroup) -> Vec<TimelineEntry> {
    // An error that is also one of the impacts has its own entry in the timeline.
    let is_impact = |name| incident.impacts.iter().any(|impact| impact.names().violation == name);
    let mut errors: Vec<causes::Step> = Vec::new();
    for (index, chain) in incident.chains.iter().enumerate() {
        let mut steps = chain.steps();
        steps.retain(|step| {
            let is_repeat = errors.iter().any(|error| error.name == step.name);
            !is_repeat && !is_impact(step.name)
        });
        let is_worst_chain = index == 0;
        if !is_worst_chain {
            steps.truncate(ERRORS_MAX.saturating_sub(errors.len()));
        }
        errors.extend(steps);
    }

    errors
        .iter()
        .map(|error| TimelineEntry {
            is_reaction: error.is_reaction,
            ..TimelineEntry::new(Stage::Error, error.at, error.line())
        })
        .collect()
}

fn evidence_row(request: &Request, values: &ValueNames) -> EvidenceRow {
    let op = request.operation.op;
    let operation = match (op, request.outcome()) {
        (Op::Read { .. }, Some(Outcome::Read(Some(value)))) => {
            format!("{op} → {}", values.name(value))
        }
        (Op::Read { .. }, Some(Outcome::Read(None))) => format!("{op} → no value"),
        (_, Some(Outcome::Refused | Outcome::Busy)) => format!("{op} (rejected)"),
        (_, None) => format!("{op} (outcome unknown)"),
        (_, Some(_)) => op.to_string(),
    };
    let (client, serial) = request.operation.call;
    EvidenceRow {
        id: format!("{client}#{serial}"),
        operation: values.rename(&operation),
        period: format!("{} to {}", request.operation.called_at, request.ended),
    }
}

/// Names an incident, followed by the category and the names of the guarantees that it violated.
fn section_title(incident: &ViolationGroup) -> String {
    let mut guarantees: Vec<&str> = Vec::new();
    for impact in &incident.impacts {
        let guarantee = impact.names().guarantee;
        if !guarantees.contains(&guarantee) {
            guarantees.push(guarantee);
        }
    }

    // If the incident includes a specific stall, such as a blocked transaction, use it for the
    // title. Failed requests are only a symptom of the stall.
    let stall = incident.impacts.iter().find(|impact| is_specific_stall(impact));
    let name = impact_title(incident, stall.unwrap_or(incident.worst()));
    let category = incident.worst().names().category().title();
    english::capitalised(&format!("{name} ({category}: {})", guarantees.join(", ")))
}

/// Returns whether a stall has a name of its own, such as a blocked transaction, as opposed to a
/// general lack of progress, convergence or delivery.
fn is_specific_stall(impact: &Impact) -> bool {
    let property = impact.first.property;
    let is_general = impact.is_no_progress()
        || property == convergence::KIND.property
        || property == eventual_delivery::KIND.property;
    impact.unit == ImpactUnit::Stall && !is_general
}

/// Names an impact. An outage that outlasts its trigger is called metastable only if a feedback
/// loop sustains it. If the analysis found no such loop, it is called a slow recovery.
fn impact_title(incident: &ViolationGroup, impact: &Impact) -> String {
    let is_sustained = incident.chains.iter().any(|chain| chain.has_feedback());
    if impact.first.property == metastable::KIND.property && incident.is_analysed() && !is_sustained
    {
        return "slow recovery".to_owned();
    }
    impact.title()
}

/// Lists the fault-tolerance mechanisms that limited the damage in the given causal chains, if any.
pub(crate) fn limiting_mechanisms(chains: &[&Chain]) -> Option<String> {
    let names: BTreeSet<&str> =
        chains.iter().flat_map(|chain| chain.limiting_mechanisms()).collect();
    (!names.is_empty()).then(|| english::list(names, "and"))
}
