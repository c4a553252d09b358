//! The report section for one incident: its timeline, and how its cause was confirmed.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::collect_run_data::{Measured, Request};
use super::count_impact::{Impact, ImpactUnit};
use super::describe_faults::Injected;
use super::group_violations::ViolationGroup;
use super::service_summary::Services;
use super::{IncidentSection, Note, Stage, TimelineEntry};
use crate::causes;
use crate::causes::{Chain, Confirmed};
use crate::cli::explain_run::ExplainedChain;
use crate::cli::output::text_layout::percent;
use crate::english;
use crate::lab::Session;
use crate::lab::scenario::build_simulation::judged;
use crate::lab::text::{statements, values::ValueNames};
use crate::oracles::client_harm::Harm;
use crate::oracles::failures::linearizable;
use crate::oracles::failures::windowed_slos::SLOWDOWN_KIND;
use crate::oracles::finding::format_exact;
use crate::oracles::progress::{convergence, eventual_delivery, metastable};
use crate::oracles::{Finding, Severity, Signal};
use crate::sim::collections::Sort;
use crate::sim::{FaultId, Instant, Op, Outcome};

/// Limit on the errors in an incident's timeline. The errors that led to the worst violation are
/// always listed, even beyond it.
const ERRORS_MAX: usize = 6;

/// The data about a run that is needed to write the report's sections.
pub struct ReportContext<'a> {
    pub session: &'a Session,
    pub run: &'a Measured,
    pub faults: &'a [Injected<'a>],
    pub services: Option<&'a Services>,
    pub explained: &'a [ExplainedChain],
}

impl ReportContext<'_> {
    /// Builds the report section for one incident, without its fixes. Faults in `described` were
    /// detailed in an earlier section, so they are only named.
    pub fn incident_section(
        &self,
        incident: &ViolationGroup,
        described: &mut BTreeSet<FaultId>,
    ) -> IncidentSection {
        let blamed_faults = incident.faults();
        let faults = self.faults.iter().filter(|fault| blamed_faults.contains(&fault.id()));
        let step = |fault: &Injected| {
            let is_new = described.insert(fault.id());
            let text = if is_new { fault.description() } else { fault.heading() };
            TimelineEntry::new(Stage::Fault, fault.began(), text)
        };
        let mut steps: Vec<TimelineEntry> = faults.map(step).collect();
        steps.extend(ReportContext::errors(incident));
        // The same reads may violate several consistency models, so list each kind of harm (such as
        // stale reads) only once.
        let mut counted = BTreeSet::new();
        let is_new = |impact: &&Impact| impact.noun().is_none() || counted.insert(impact.unit);
        steps.extend(
            incident
                .impacts
                .iter()
                .filter(is_new)
                .map(|it| self.violation_entry(it, &title(incident, it))),
        );
        let successes =
            statements::conflicting_successes(self.session).filter(|_| incident.is_safety());
        steps.extend(successes.map(|both| {
            TimelineEntry::new(
                Stage::Failure,
                both[1].at,
                statements::describe_successes(both, &ValueNames::of_run(self.session)),
            )
        }));
        steps.order_by_key(|step| (step.at, step.stage));
        let mut notes = Vec::new();
        if steps.iter().all(|step| step.stage != Stage::Failure) {
            notes.extend(self.unobserved_note().map(|text| Note::new("no failure", text)));
        }
        if !incident.is_safety() {
            notes.extend(
                limiting_mechanisms(&incident.chains[..incident.chains.len().min(1)])
                    .map(|by| Note::new("limited by", by)),
            );
        }
        let gap = incident.chains.first().and_then(|chain| chain.gap_sentence(self.session));
        notes.extend(gap.map(|text| Note::new("gap", text)));
        notes.push(self.confirmation(incident));
        let mut guarantees: Vec<&str> = Vec::new();
        for guarantee in incident.impacts.iter().map(|impact| impact.names().guarantee) {
            if !guarantees.contains(&guarantee) {
                guarantees.push(guarantee);
            }
        }
        // If the incident includes a specific stall, such as a blocked transaction, use it for the
        // title. Failed requests are only a symptom of the stall.
        let is_specific = |impact: &&Impact| {
            impact.unit == ImpactUnit::Stall
                && !impact.is_no_progress()
                && ![&convergence::KIND, &eventual_delivery::KIND]
                    .iter()
                    .any(|it| it.property == impact.first.property)
        };
        let named = incident.impacts.iter().find(is_specific).unwrap_or(incident.worst());
        let category = incident.worst().names().category().title();
        let title = format!("{} ({category}: {})", title(incident, named), guarantees.join(", "));
        IncidentSection { title: english::capitalised(&title), steps, notes, fixes: Vec::new() }
    }

    /// Returns a note saying that no client observed the violation. Returns `None` if that is not
    /// certain, because reads were not checked or some were incorrect.
    fn unobserved_note(&self) -> Option<&'static str> {
        if self.run.total() == 0 {
            return Some("this run has no clients that could observe the violation");
        }
        let is_checked = judged(self.session.scenario()).contains(&linearizable::KIND.property);
        let mut findings = self.session.signals().filter_map(Signal::raised);
        let is_seen = findings.any(|it| {
            it.grade == Severity::Failure && matches!(Harm::of(it), Some(Harm::Unsafe(_)))
        });
        let is_seen = is_seen || self.run.requests.iter().any(|it| it.read.is_some());
        (is_checked && !is_seen).then_some("no client observed this violation during the run")
    }

    /// Lists the errors that led to an incident's worst violation, then other kinds of error from
    /// its lesser violations, up to `ERRORS_MAX` in total.
    fn errors(incident: &ViolationGroup) -> Vec<TimelineEntry> {
        let is_listed = |name| incident.impacts.iter().any(|it| it.names().violation == name);
        let mut errors: Vec<causes::Step> = Vec::new();
        for (index, chain) in incident.chains.iter().enumerate() {
            let mut steps = chain.steps();
            steps
                .retain(|step| !is_listed(step.name) && errors.iter().all(|e| e.name != step.name));
            if index > 0 {
                steps.truncate(ERRORS_MAX.saturating_sub(errors.len()));
            }
            errors.extend(steps);
        }
        let entry = |step: &causes::Step| TimelineEntry {
            is_reaction: step.is_reaction,
            ..TimelineEntry::new(Stage::Error, step.at, step.line())
        };
        errors.iter().map(entry).collect()
    }

    /// Builds the timeline entry for the violations of one property: their failure class, their
    /// count and the first as an example.
    fn violation_entry(&self, impact: &Impact, title: &str) -> TimelineEntry {
        let (first, (began, ended)) = (impact.first, impact.period);
        if impact.noun().is_none() {
            let stage = if first.grade == Severity::Breach { Stage::Error } else { Stage::Failure };
            let mut text = match stage {
                Stage::Error => title.to_owned(),
                _ => format!("{}, {title}", impact.class()),
            };
            // Other stalls can end without the recovery that a reader would take the time for.
            let succeeds = |at: &Instant| {
                self.run.requests.iter().any(|it| it.ended == *at && it.success().is_some())
            };
            let end = self.run.recovered_at(first).filter(succeeds);
            if let Some(at) = end.filter(|_| impact.is_no_progress() && impact.count == 1) {
                let _ = write!(text, " until {at}");
            }
            return TimelineEntry::new(
                stage,
                first.at,
                format!("{text}: {}", self.session.rename(&first.text)),
            );
        }
        let mut text = format!("{}: {}", impact.class(), impact.sentence(None));
        if first.property == SLOWDOWN_KIND.property {
            let _ =
                write!(text, " (over {}) during a tenfold slowdown", format_exact(self.run.slo));
        } else if matches!(impact.unit, ImpactUnit::SlowRequest | ImpactUnit::OverdueRequest) {
            let _ = write!(text, " (SLO {})", format_exact(self.run.slo));
        }
        if ended > began && impact.unit != ImpactUnit::LostWrite {
            let _ = write!(text, ", the last at {ended}");
        }
        let mut step = TimelineEntry::new(Stage::Failure, began, text);
        if self.session.scenario().services().is_some() {
            let during = self.run.count(|request| (began..=ended).contains(&request.ended));
            let percent = percent(impact.count, during);
            if percent > 0 && ended > began {
                let _ = write!(step.text, " ({percent}% of all requests in that period)");
            }
        } else if began == first.at && !self.run.is_write_in_final_log(first) {
            let label = if impact.count > 1 { "first: " } else { "" };
            step.example = Some(format!("{label}{}", self.session.rename(&first.text)));
            if matches!(impact.unit, ImpactUnit::StaleRead | ImpactUnit::WrongRead) {
                step.history = self.witnesses(first);
                // The linearizability checker describes a violation as a cycle of requests, which
                // is hard to read. Replace its text with a plain sentence that introduces the
                // requests listed below it.
                if self.session.evidence(first).bad_read().is_none() && step.history.len() > 2 {
                    step.example = Some(
                        "no single order of these requests explains what they returned:".to_owned(),
                    );
                }
            }
        }
        step
    }

    /// Lists the requests that are the evidence for a finding, each as its ID, operation and time
    /// span.
    fn witnesses(&self, finding: &Finding) -> Vec<[String; 3]> {
        let proves = |request: &&Request| finding.evidence.contains(&request.operation.witness());
        let mut requests: Vec<&Request> = self.run.requests.iter().filter(proves).collect();
        requests.order_by_key(|request| request.operation.called);
        let values = ValueNames::of_run(self.session);
        let row = |request: &&Request| {
            let operation = request.operation;
            let what = match (operation.op, operation.returned.map(|(_, outcome)| outcome)) {
                (op @ Op::Read { .. }, Some(Outcome::Read(Some(value)))) => {
                    format!("{op} → {}", values.name(value))
                }
                (op @ Op::Read { .. }, Some(Outcome::Read(None))) => format!("{op} → no value"),
                (op, Some(Outcome::Refused | Outcome::Busy)) => format!("{op} (rejected)"),
                (op, None) => format!("{op} (outcome unknown)"),
                (op, Some(_)) => op.to_string(),
            };
            let (client, serial) = operation.call;
            let period = format!("{} to {}", operation.called_at, request.ended);
            [format!("{client}#{serial}"), values.rename(&what), period]
        };
        requests.iter().map(row).collect()
    }

    /// Reports whether reruns without the faults confirmed the cause.
    pub fn confirmation(&self, incident: &ViolationGroup) -> Note {
        let Some(chain) = incident.chains.first() else {
            return Note::new("cause", "not analysed");
        };
        let label = match chain.faults.first().map(|named| named.confirmed) {
            None => "cause",
            Some(Confirmed::ButFor | Confirmed::Minimal) => "confirmed",
            Some(Confirmed::Proposed | Confirmed::Unconfirmed) => "unconfirmed",
        };
        let explained = self.explained.iter().find(|it| std::ptr::eq(&raw const it.chain, *chain));
        let reruns = explained.and_then(|it| it.brief.reruns.as_ref());
        Note::new(label, chain.confirmation_sentence(self.session, reruns))
    }
}

/// Names an impact. A lasting outage is metastable only if something sustains it.
fn title(incident: &ViolationGroup, impact: &Impact) -> String {
    let is_explained = !incident.chains.is_empty();
    let is_sustained = incident.chains.iter().any(|chain| chain.has_feedback());
    if impact.first.property == metastable::KIND.property && is_explained && !is_sustained {
        return "slow recovery".to_owned();
    }
    impact.title()
}

/// Lists the fault-tolerance mechanisms that limited the damage in the given causal chains, if any.
pub fn limiting_mechanisms(chains: &[&Chain]) -> Option<String> {
    let names: BTreeSet<&str> =
        chains.iter().flat_map(|chain| chain.limiting_mechanisms()).collect();
    (!names.is_empty()).then(|| english::list(&Vec::from_iter(names), "and"))
}
