//! The report that `faultlab run` prints.
//!
//! [`Report::new`] builds it from the causal chains and from measurements of the run, and
//! `render` lays it out.

mod collect_run_data;
mod count_impact;
mod describe_faults;
mod format_times_and_ids;
mod group_violations;
mod harmless_faults_and_errors;
mod incident_section;
mod passed_checks;
mod render;
mod service_summary;
mod short_form;
mod suggest_fixes;
mod summary_line;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use collect_run_data::{Measured, Request};
use describe_faults::Injected;
use incident_section::ReportContext;
use service_summary::Services;
use short_form::ShortForm;
use suggest_fixes::FixSelector;

use super::explain_run::ExplainedChain;
use crate::causes::{Brief, Chain, Remedies, Stage, explain_pending_request};
use crate::english;
use crate::lab::assessment::{Assessment, Grade};
use crate::lab::replay::Digest;
use crate::lab::scenario::Expectation;
use crate::lab::scenario::expectations::{Judgement, Spellings};
use crate::lab::session::request_log::Counts;
use crate::lab::{Names, Session, WhatIf};
use crate::oracles::{Severity, Verdict};
use crate::sim::{Instant, Outcome, Span};

/// The result of a run, ready to be printed.
#[derive(Debug)]
pub struct Report {
    grade: Grade,
    summary: String,
    /// Further summary lines, such as an outage that a safety violation would otherwise hide.
    details: Vec<String>,
    /// The scenario, its protocol and its seed.
    heading: String,
    requests: Requests,
    /// The service levels and SLO results. `None` unless the scenario is a service graph.
    services: Option<Services>,
    /// One report section per incident (a group of violations with a common cause), worst first.
    incident_sections: Vec<IncidentSection>,
    /// `None` if no cause was analysed.
    short_form: Option<ShortForm>,
    notes: Vec<Note>,
    expect: Expectations,
    what_if: Expectations,
    /// Service instance names for the nodes of a service graph.
    names: Names,
}

/// The run to report on, and its analysis.
pub struct Source<'a> {
    pub name: &'a str,
    pub session: &'a Session,
    pub chains: &'a [ExplainedChain],
    pub remedies: Option<&'a Remedies>,
    /// Each `what_if` entry of the scenario, and whether it was met.
    pub what_if: &'a [(WhatIf, bool)],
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
    /// The median, 99th percentile and maximum latency of the successful requests.
    latency: Option<[Span; 3]>,
    slo: Span,
}

/// The report section for one incident: its title, timeline, notes and suggested fixes.
#[derive(Debug)]
struct IncidentSection {
    title: String,
    /// Faults, errors and failures in time order.
    steps: Vec<TimelineEntry>,
    notes: Vec<Note>,
    fixes: Vec<Fix>,
}

/// One entry in the timeline of an incident.
#[derive(Debug)]
struct TimelineEntry {
    stage: Stage,
    is_reaction: bool,
    at: Instant,
    text: String,
    example: Option<String>,
    /// The requests that demonstrate a failure, each as its ID, operation and time span.
    history: Vec<[String; 3]>,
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
    change: crate::lab::Change,
    label: &'static str,
    setting: String,
    effect: String,
    /// Whether it is the standard fix for a step of the explanation.
    is_standard: bool,
}

/// The number of expectations, and a description of each that was not met.
#[derive(Debug)]
struct Expectations {
    unjudged: Vec<String>,
    total: usize,
    unmet: Vec<String>,
}

impl Report {
    pub fn new(source: &Source) -> Report {
        let session = source.session;
        let run = Measured::of_session(session);
        let faults = Injected::all(session, &run);
        let levels = session.service_levels().map(|recorder| recorder.levels(session.clock()));
        let is_graph = levels.is_some();
        let levels = levels.or_else(|| session.slo_levels());
        let services = levels.map(|levels| Services {
            slo: levels.check_objectives(&session.scenario().slo),
            levels,
            faults: run.faults.len(),
        });
        let context = ReportContext {
            session,
            run: &run,
            faults: &faults,
            services: services.as_ref().filter(|_| is_graph),
            explained: source.chains,
        };
        let pending = overdue_request_chain(source, &run);
        let explained: Vec<&Chain> = source.chains.iter().map(|it| &it.chain).collect();
        let chains: Vec<&Chain> =
            explained.iter().copied().chain(pending.as_ref().map(|it| &it.0)).collect();
        let incidents = group_violations::incidents(&run, &chains);
        let mut fixer =
            source.remedies.map(|remedies| FixSelector::new(remedies, !source.is_replay));
        let mut described = BTreeSet::new();
        let blocks = incidents.iter().map(|incident| {
            let mut block = context.incident_section(incident, &mut described);
            if let Some(fixer) = &mut fixer {
                let (latent, fixes) = fixer.fixes(incident);
                block.notes.extend(latent);
                block.fixes = fixes;
            }
            block
        });
        let expect = Expectations::of(session, source.spellings, &run.verdicts);
        let unmet = source.what_if.iter().filter(|(_, met)| !met);
        let unmet = unmet.map(|(what_if, _)| source.spellings.quote_what_if(what_if));
        let what_if = Expectations {
            total: source.what_if.len(),
            unmet: unmet.collect(),
            unjudged: Vec::new(),
        };
        let assessment = Assessment::of(session);
        let grade = assessment.grade();
        let summary = context.summary(
            grade,
            &incidents,
            (expect.unmet.len() + what_if.unmet.len(), expect.unjudged.len()),
        );
        let details = services.iter().flat_map(|it| {
            if is_graph { it.details() } else { Vec::from_iter(it.unmet_objectives()) }
        });
        let outage = context.outage_line(&incidents).into_iter();
        Report {
            grade,
            summary,
            details: outage.chain(context.unobserved_lines()).chain(details).collect(),
            heading: heading(source),
            requests: Requests::of(&assessment, &run),
            incident_sections: blocks.collect(),
            short_form: context.short_form(&incidents, pending.as_ref().map(|it| &it.1)),
            notes: context.notes(&incidents, &explained),
            expect,
            what_if,
            names: Names::of(session.scenario()),
            services,
        }
    }
}

/// Builds a causal chain for the oldest overdue request (still in flight, past the SLO). Returns
/// `None` if the run already has a chain for a liveness violation.
fn overdue_request_chain(source: &Source, run: &Measured) -> Option<(Chain, Brief)> {
    let is_liveness = |ExplainedChain { chain, .. }: &ExplainedChain| {
        chain.finding.grade != Severity::Deviation && !chain.finding.is_safety()
    };
    run.overdue().next().filter(|_| !source.chains.iter().any(is_liveness))?;
    explain_pending_request::explain(source.session).filter(|(chain, _)| !chain.faults.is_empty())
}

fn heading(Source { name, session, .. }: &Source) -> String {
    let scenario = session.scenario();
    let nodes = u64::from(scenario.nodes);
    let system = match scenario.services() {
        Some(services) => {
            format!(
                "{}, {}",
                english::count(services, "service"),
                english::count(nodes, "instance")
            )
        }
        None => format!(
            "{}, {}",
            scenario.protocol.entry().display_name(),
            english::count(nodes, "node")
        ),
    };
    let (seed, seconds) = (session.seed(), (session.clock().0 / 1_000) as f64 / 1e3);
    format!("{name}: {system}, seed {seed}, {seconds} s, digest {}", Digest(session.digest()))
}

impl Requests {
    fn of(assessment: &Assessment, run: &Measured) -> Requests {
        let mut latencies: Vec<Span> = run.requests.iter().filter_map(Request::success).collect();
        latencies.sort_unstable();
        // Compute percentiles by the nearest-rank method, without interpolation.
        let percentile = |percent: usize| latencies[(latencies.len() * percent).div_ceil(100) - 1];
        let outcome = |request: &Request| request.operation.returned.map(|(_, it)| it);
        Requests {
            counts: assessment.counts_since(Instant::ZERO),
            partial: run.count(|request| outcome(request) == Some(Outcome::IN_PART)),
            slo: run.slo,
            in_flight: assessment.current.requests.open,
            latency: (!latencies.is_empty()).then(|| [50, 99, 100].map(percentile)),
        }
    }
}

impl Expectations {
    fn of(session: &Session, spellings: &Spellings, verdicts: &[Verdict]) -> Expectations {
        let expected = &session.scenario().expect;
        let judge = |one: &Expectation| one.judge(session.panel(), session.clock());
        let describe = |(index, expectation): (usize, &Expectation)| {
            let verdict =
                verdicts.iter().find(|verdict| verdict.property == expectation.property());
            let actual = match verdict.and_then(|verdict| verdict.first.as_ref()) {
                Some(first) => format!("at {}, {}", first.at, session.rename(&first.text)),
                None => "this did not happen".to_owned(),
            };
            format!("{}: {actual}", spellings.quote_expectation(index, expectation))
        };
        let unmet = expected.iter().enumerate().filter(|(_, one)| judge(one) == Judgement::NotMet);
        let doubt = |(index, one): (usize, &Expectation)| {
            judge(one)
                .doubt()
                .map(|why| format!("{}: {why}", spellings.quote_expectation(index, one)))
        };
        let unjudged = expected.iter().enumerate().filter_map(doubt).collect();
        Expectations { total: expected.len(), unmet: unmet.map(describe).collect(), unjudged }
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
            history: Vec::new(),
        }
    }
}

impl Note {
    fn new(label: &'static str, text: impl Into<String>) -> Note {
        Note { label, text: text.into() }
    }
}
