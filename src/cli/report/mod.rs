//! The report that `faultlab run` prints.
//!
//! [`Report::new`] builds it in these steps, and `render` and `short_form` lay it out:
//!
//! 1. `collect_run_data` replays the run to measure its requests, violations and faults.
//! 2. `group_violations` groups the violations into *incidents*, by their *causal chains*. A chain
//!    leads from faults through errors to a failure, and comes from cause analysis.
//! 3. `incident_section` writes a section for each incident, and `suggest_fixes` adds its fixes.
//! 4. `summary_line` writes the first line, and `closing_notes` the last lines.

mod closing_notes;
mod collect_run_data;
mod count_impact;
mod describe_faults;
mod format_times_and_ids;
mod group_violations;
mod health_notes;
mod incident_section;
mod lost_writes;
mod passed_checks;
mod render;
mod run_harm;
mod service_summary;
mod short_form;
mod suggest_fixes;
mod summary_cause;
mod summary_effect;
mod summary_line;
#[cfg(test)]
mod tests;
mod unblamed_faults;

use std::collections::BTreeSet;

use collect_run_data::{Measurements, Request};
use describe_faults::InjectedFault;
use faultlab_analysis::causes::{Brief, Chain, Remedies, Stage, explain_pending_request};
use faultlab_lab::assessment::{Assessment, Grade};
use faultlab_lab::replay::Digest;
use faultlab_lab::scenario::expectations::{Judgement, Spellings};
use faultlab_lab::session::request_log::Counts;
use faultlab_lab::{Change, Names, Session, WhatIf};
use faultlab_protocols::oracles::{Severity, Verdict};
use faultlab_sim::{Instant, Span};
use faultlab_support::english;
use group_violations::ViolationGroup;
use incident_section::ReportContext;
use service_summary::Services;
use short_form::ShortForm;
use suggest_fixes::FixSelector;
use summary_line::ExpectationCounts;

use super::explain_run::ExplainedChain;

/// The result of a run, ready to be printed.
#[derive(Debug)]
pub struct Report {
    /// The run's overall status, such as unsafe or degraded.
    grade: Grade,
    summary: String,
    /// Further summary lines, such as an outage that a safety violation would otherwise hide.
    details: Vec<String>,
    /// The scenario, its protocol and its seed.
    heading: String,
    requests: Requests,
    /// The service levels and SLO results. `None` for a cluster without SLOs.
    services: Option<Services>,
    /// One report section per incident (a group of violations with a common cause), worst first.
    incident_sections: Vec<IncidentSection>,
    /// The short explanation that follows the summary. `None` if no cause was analysed.
    short_form: Option<ShortForm>,
    notes: Vec<Note>,
    /// The scenario's claims about this run.
    expect: Expectations,
    /// The scenario's claims about reruns with one change.
    what_if: Expectations,
    /// Service instance names for the nodes of a service graph.
    names: Names,
}

/// A `what_if` entry of a scenario, and whether its rerun met it.
pub(crate) struct CheckedWhatIf {
    pub what_if: WhatIf,
    pub is_met: bool,
    /// Why there is no verdict, if there is none.
    pub not_judged: Option<String>,
}

impl CheckedWhatIf {
    /// Quotes the entry as its file spells it, with the reason if it was not judged.
    pub(crate) fn quote(&self, spellings: &Spellings) -> String {
        let quote = spellings.quote_what_if(&self.what_if);
        match &self.not_judged {
            Some(reason) => format!("{quote} (NOT JUDGED: {reason})"),
            None => quote,
        }
    }
}

/// The run to report on, and its analysis.
pub(crate) struct Source<'a> {
    pub name: &'a str,
    pub session: &'a Session,
    pub chains: &'a [ExplainedChain],
    /// The configuration changes that reruns tried as fixes. `None` if there was no search.
    pub remedies: Option<&'a Remedies>,
    pub what_if: &'a [CheckedWhatIf],
    /// The expectations as the scenario file writes them, for quoting.
    pub(crate) spellings: &'a Spellings,
    /// Whether the run is a replay, which `--set` cannot change.
    pub is_replay: bool,
}

/// The number of client requests with each outcome, and their latency.
#[derive(Debug)]
struct Requests {
    counts: Counts,
    /// Successful requests whose response was incomplete.
    partial: u64,
    in_flight: usize,
    /// `None` if no request succeeded.
    latency: Option<Latency>,
    slo: Span,
}

/// The latency of the successful requests.
#[derive(Clone, Copy, Debug)]
struct Latency {
    p50: Span,
    p99: Span,
    max: Span,
}

/// The report section for one incident: its title, timeline, notes and suggested fixes.
#[derive(Debug)]
struct IncidentSection {
    title: String,
    /// Faults, errors and failures in time order.
    timeline: Vec<TimelineEntry>,
    notes: Vec<Note>,
    fixes: Vec<Fix>,
}

/// One entry in the timeline of an incident.
#[derive(Debug)]
struct TimelineEntry {
    stage: Stage,
    /// Whether the report labels this error as the system's reaction to a fault.
    is_reaction: bool,
    at: Instant,
    text: String,
    example: Option<String>,
    /// The requests that demonstrate a failure.
    evidence: Vec<EvidenceRow>,
}

/// A request that demonstrates a failure, as the cells of a table row.
#[derive(Debug)]
struct EvidenceRow {
    id: String,
    operation: String,
    period: String,
}

/// A line of the report that starts with a label, such as `masked` or `latent`.
#[derive(Debug)]
struct Note {
    label: &'static str,
    text: String,
}

/// A suggested configuration change, and its measured effect on the failures.
#[derive(Debug)]
struct Fix {
    change: Change,
    label: &'static str,
    /// The change as text, such as `--set nodes=7`.
    setting: String,
    effect: String,
    /// Whether it is the standard fix for a step of the explanation.
    is_standard: bool,
}

/// The number of expectations, and a description of each that was not met.
#[derive(Debug)]
struct Expectations {
    total: usize,
    unmet: Vec<String>,
    /// The expectations that the run can neither confirm nor refute.
    unjudged: Vec<String>,
}

/// The explanation of a request that is still in flight at the end of the run, past the SLO.
struct OverdueRequest {
    chain: Chain,
    brief: Brief,
}

impl Report {
    pub(crate) fn new(source: &Source) -> Report {
        let session = source.session;
        let run = Measurements::of_session(session);
        let faults = InjectedFault::all(session, &run);
        // A scenario is either a service graph, whose services call each other, or a cluster, whose
        // nodes run one protocol. A cluster with SLOs has service levels too, but its report is not
        // worded in terms of them, so the context does not get them.
        let services = Services::of(session, run.faults.len());
        let is_service_graph = session.service_levels().is_some();
        let context = ReportContext {
            session,
            run: &run,
            faults: &faults,
            services: if is_service_graph { services.as_ref() } else { None },
            explained: source.chains,
        };

        // An overdue request may have no causal chain yet, so explain it here.
        let overdue = explain_overdue_request(source, &run);
        let mut chains: Vec<&Chain> =
            source.chains.iter().map(|explained| &explained.chain).collect();
        if let Some(overdue) = &overdue {
            chains.push(&overdue.chain);
        }
        let incidents = group_violations::incidents(&run, &chains);

        let expect = Expectations::of_scenario(session, source.spellings, &run.verdicts);
        let what_if = Expectations::of_what_ifs(source);
        let expectation_counts = ExpectationCounts {
            unmet: expect.unmet.len() + what_if.unmet.len(),
            unjudged: expect.unjudged.len() + what_if.unjudged.len(),
        };

        let assessment = Assessment::of(session);
        let grade = assessment.grade();
        let overdue_brief = overdue.as_ref().map(|overdue| &overdue.brief);
        Report {
            grade,
            summary: context.summary(grade, &incidents, expectation_counts),
            details: detail_lines(&context, &incidents, services.as_ref()),
            heading: heading(source),
            requests: Requests::of(&assessment, &run),
            incident_sections: incident_sections(source, &context, &incidents),
            short_form: context.short_form(&incidents, overdue_brief),
            notes: context.notes(&incidents),
            expect,
            what_if,
            names: Names::of(session.scenario()),
            services,
        }
    }
}

/// Explains the oldest overdue request. Returns `None` if the run already has a causal chain for a
/// liveness violation, or if the explanation names no fault.
fn explain_overdue_request(source: &Source, run: &Measurements) -> Option<OverdueRequest> {
    let has_overdue_request = run.overdue().next().is_some();
    let has_liveness_chain = source.chains.iter().any(|explained| {
        let finding = &explained.chain.finding;
        finding.grade != Severity::Deviation && !finding.is_safety()
    });
    if !has_overdue_request || has_liveness_chain {
        return None;
    }

    let (chain, brief) = explain_pending_request::explain(source.session)?;
    if chain.faults.is_empty() {
        return None;
    }
    Some(OverdueRequest { chain, brief })
}

/// Returns the lines that follow the summary. Unlike `context.services`, `services` is also set for
/// a cluster with SLOs.
fn detail_lines(
    context: &ReportContext,
    incidents: &[ViolationGroup],
    services: Option<&Services>,
) -> Vec<String> {
    let mut lines = Vec::new();
    lines.extend(context.outage_line(incidents));
    lines.extend(context.unobserved_lines());
    if let Some(service_graph) = context.services {
        lines.extend(service_graph.details());
    } else if let Some(cluster) = services {
        lines.extend(cluster.unmet_objectives());
    }
    lines
}

/// Names the run: its scenario, system, seed, length and digest.
fn heading(source: &Source) -> String {
    let Source { name, session, .. } = source;
    let scenario = session.scenario();
    let system = if let Some(services) = scenario.services() {
        let instances = english::count(scenario.nodes, "instance");
        format!("{}, {instances}", english::count(services, "service"))
    } else {
        let protocol = scenario.protocol.entry().display_name;
        format!("{protocol}, {}", english::count(scenario.nodes, "node"))
    };

    let whole_millis = session.clock().0 / 1_000;
    let seconds = whole_millis as f64 / 1e3;
    let digest = Digest(session.digest());
    format!("{name}: {system}, seed {}, {seconds} s, digest {digest}", session.seed())
}

/// Builds a section for each incident, with fixes if the analysis searched for any.
fn incident_sections(
    source: &Source,
    context: &ReportContext,
    incidents: &[ViolationGroup],
) -> Vec<IncidentSection> {
    let is_settable = !source.is_replay;
    let mut selector = source.remedies.map(|remedies| FixSelector::new(remedies, is_settable));
    let mut described_faults = BTreeSet::new();

    let mut sections = Vec::new();
    for incident in incidents {
        let mut section = context.incident_section(incident, &mut described_faults);
        if let Some(selector) = &mut selector {
            section.notes.extend(selector.latent_condition(incident));
            section.fixes = selector.select(incident);
        }
        sections.push(section);
    }
    sections
}

impl Requests {
    fn of(assessment: &Assessment, run: &Measurements) -> Requests {
        Requests {
            counts: assessment.counts_since(Instant::ZERO),
            partial: run.count(Request::is_partial),
            slo: run.slo,
            in_flight: assessment.current.requests.open,
            latency: Latency::of(&run.requests),
        }
    }
}

impl Latency {
    fn of(requests: &[Request]) -> Option<Latency> {
        let mut latencies: Vec<Span> =
            requests.iter().filter_map(Request::success_latency).collect();
        if latencies.is_empty() {
            return None;
        }
        latencies.sort_unstable();

        // Compute percentiles by the nearest-rank method, without interpolation.
        let percentile = |percent: usize| latencies[(latencies.len() * percent).div_ceil(100) - 1];
        Some(Latency { p50: percentile(50), p99: percentile(99), max: percentile(100) })
    }
}

impl Expectations {
    /// Judges the scenario's `expect` entries.
    fn of_scenario(session: &Session, spellings: &Spellings, verdicts: &[Verdict]) -> Expectations {
        let expectations = &session.scenario().expect;
        let mut unmet = Vec::new();
        let mut unjudged = Vec::new();
        for (index, expectation) in expectations.iter().enumerate() {
            let quote = || spellings.quote_expectation(index, expectation);
            let judgement = expectation.judge(session.oracles(), session.clock());
            if judgement == Judgement::NotMet {
                let actual = describe_first_finding(session, verdicts, expectation.property());
                unmet.push(format!("{}: {actual}", quote()));
            }
            if let Some(doubt) = judgement.missing_evidence() {
                unjudged.push(format!("{}: {doubt}", quote()));
            }
        }
        Expectations { total: expectations.len(), unmet, unjudged }
    }

    fn of_what_ifs(source: &Source) -> Expectations {
        let mut unmet = Vec::new();
        let mut unjudged = Vec::new();
        for checked in source.what_if.iter().filter(|checked| !checked.is_met) {
            let quote = source.spellings.quote_what_if(&checked.what_if);
            match &checked.not_judged {
                Some(reason) => unjudged.push(format!("{quote}: {reason}")),
                None => unmet.push(quote),
            }
        }
        Expectations { total: source.what_if.len(), unmet, unjudged }
    }
}

/// Says when and how `property` was first violated, or that it was not.
fn describe_first_finding(session: &Session, verdicts: &[Verdict], property: &str) -> String {
    let verdict = verdicts.iter().find(|verdict| verdict.property == property);
    match verdict.and_then(|verdict| verdict.first.as_ref()) {
        Some(first) => format!("at {}, {}", first.at, session.rename(&first.text)),
        None => "this did not happen".to_owned(),
    }
}

impl TimelineEntry {
    fn new(stage: Stage, at: Instant, text: impl Into<String>) -> TimelineEntry {
        TimelineEntry {
            stage,
            is_reaction: false,
            at,
            text: text.into(),
            example: None,
            evidence: Vec::new(),
        }
    }
}

impl Note {
    fn new(label: &'static str, text: impl Into<String>) -> Note {
        Note { label, text: text.into() }
    }
}
