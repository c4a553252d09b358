//! A table that compares the outcomes of several runs, one row each.
//!
//! Each row starts with the run's label. `Columns` chooses the other columns, such as `LEADER` and
//! `OUTCOME`.
//!
//! Some cells quote the run's *headline*, the text at the top of the lab's overview: a status such
//! as `NO LEADER`, followed by two sentences.

use faultlab_lab::Session;
use faultlab_lab::assessment::State;
use faultlab_lab::incidents::{self, IncidentRun};
use faultlab_protocols::oracles::finding::format_over_bound;
use faultlab_sim::Instant;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_support::english;

use crate::tui::overview::headline::Headline;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::talk_slides::Row;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::theme::StyleRole;

/// A text and its style.
type Cell = (StyleRole, String);

/// Which columns the comparison table has. The choice depends on the kind of scenario, and must
/// suit every run in the table.
#[derive(Clone, Copy)]
enum Columns {
    Incident,
    ServiceGraph,
    WithLeader,
    Other,
}

impl Columns {
    fn of(runs: &[(String, Session)]) -> Columns {
        let scenarios = || runs.iter().map(|(_, session)| session.scenario());
        if scenarios().all(|scenario| incidents::of(scenario).is_some()) {
            Columns::Incident
        } else if scenarios().all(|scenario| scenario.services().is_some()) {
            Columns::ServiceGraph
        } else if scenarios().all(|scenario| scenario.protocol.has_leader()) {
            Columns::WithLeader
        } else {
            Columns::Other
        }
    }

    const fn headers(self) -> &'static [&'static str] {
        match self {
            Columns::Incident => &["", "TIME", "STATUS"],
            Columns::ServiceGraph => &["", "STATUS", "FAILED REQUESTS", "SLOWEST SUCCESS"],
            Columns::WithLeader => &["", "LEADER", "OUTCOME"],
            Columns::Other => &["", "STATUS", "OUTCOME"],
        }
    }
}

/// Builds the table: a row of headers, and one row per named run.
pub(crate) fn table(runs: &[(String, Session)]) -> Vec<Row> {
    let columns = Columns::of(runs);
    let headers = columns.headers().iter().map(|header| (StyleRole::Muted, (*header).to_owned()));
    let rows = runs.iter().map(|(name, session)| row(name, session, columns));
    std::iter::once(headers.collect()).chain(rows).collect()
}

fn row(name: &str, session: &Session, columns: Columns) -> Row {
    let name = (StyleRole::Title, name.to_owned());
    let scene = session.snapshot();
    let faults = session.faults();
    let findings = session.active_findings();
    let run = RunView {
        session,
        snapshot: &scene,
        active_findings: &findings,
        faults: &faults,
        chains: &[],
    };
    let summary = RunSummary::read(&run);
    let headline = Headline::read(&summary);
    let status = (headline.style, headline.status);

    match columns {
        Columns::Incident => [vec![name], incident_cells(session)].concat(),
        Columns::ServiceGraph => vec![name, status, failed_cell(session), slowest_cell(session)],
        Columns::WithLeader => vec![name, leader_cell(&summary), outcome_cell(&summary)],
        // Without clients there are no responses to describe, so show the first sentence of the
        // run's headline as the outcome.
        Columns::Other if scene.clients == 0 => {
            vec![name, status, (StyleRole::Text, headline.explanation[0].clone())]
        }
        Columns::Other => vec![name, status, outcome_cell(&summary)],
    }
}

/// Returns the table cells for a run of an incident: the time of day and the incident's status
/// headline.
fn incident_cells(session: &Session) -> Row {
    let scenario = session.scenario();
    let Some(incident) = incidents::of(scenario) else {
        return Vec::new();
    };
    let run = IncidentRun::from_session(incident, session);
    // Take the first of the incident's headlines whose condition holds now, and fill in its values.
    let headline = run.case(&incident.headlines).map(|case| run.fill_template(&case.says));
    let time = format!("{} UTC", incident.time_of_day(session.clock()));
    vec![(StyleRole::Accent, time), (StyleRole::Text, headline.unwrap_or_default())]
}

/// Shows how many requests have failed since the start of the run.
fn failed_cell(session: &Session) -> Cell {
    let counts = session.requests().counts(Instant::ZERO, session.next_record());
    let failed = counts.failed();
    let style = if failed == 0 { StyleRole::Healthy } else { StyleRole::Failure };
    (style, format!("{} of {}", english::thousands(failed), english::thousands(counts.total())))
}

/// Shows the highest latency of a successful request since the start of the run.
fn slowest_cell(session: &Session) -> Cell {
    let requests = session.requests().newest(session.next_record());
    let succeeded = requests.filter(|request| !request.status.is_failed());
    let slowest = succeeded.map(|request| request.latency).max();
    (StyleRole::Text, slowest.map_or_else(|| "none".to_owned(), format_duration))
}

/// Shows the first leader that was elected after the fault, or else the current leader, if any.
fn leader_cell(summary: &RunSummary<'_>) -> Cell {
    if let Some(fault) = &summary.fault
        && let Some((elected_at, new_leader)) = summary.leader_change
    {
        let failover = format_duration(elected_at.since(fault.at));
        return (StyleRole::Leader, format!("{new_leader}, elected after {failover}"));
    }
    let current_leader = summary.current_leader();
    match current_leader {
        Some(leader) => (StyleRole::Text, format!("still {}", leader.address)),
        None => (StyleRole::Failure, "no leader".to_owned()),
    }
}

/// Shows the worst thing that happened: a violation, another failure, or slow or failed requests.
fn outcome_cell(summary: &RunSummary<'_>) -> Cell {
    let assessment = &summary.assessment;
    if matches!(assessment.state, State::Unsafe(_)) {
        return violation_cell(summary);
    }
    let is_service_graph = summary.flow.is_some();
    if is_service_graph {
        return service_graph_cell(summary);
    }
    if let Some(failure) = assessment.failure().filter(|failure| failure.finding().is_some()) {
        let details = text::failure(assessment, failure, &assessment.current.requests).details;
        return (StyleRole::Failure, details.into_iter().next().unwrap_or_default());
    }
    responses_cell(summary)
}

/// Describes a violated guarantee with one sentence of the run's headline.
fn violation_cell(summary: &RunSummary<'_>) -> Cell {
    let [first, second] = Headline::read(summary).explanation;
    // If a Byzantine node equivocated, the first sentence only reports the conflicting values,
    // which a protocol may tolerate.
    let sentence = if summary.equivocation().is_some() { second } else { first };
    (StyleRole::Failure, sentence)
}

/// Shows a violation that the clients of a service graph can see, or else the effect on them. A
/// service graph has no per-request latency bound to check.
fn service_graph_cell(summary: &RunSummary<'_>) -> Cell {
    let has_visible_violation = summary.worst_violation.is_some();
    if has_visible_violation {
        return violation_cell(summary);
    }
    let Headline { style, explanation: [_, effect_on_clients], .. } = Headline::read(summary);
    (style, effect_on_clients)
}

/// Shows whether requests are overdue, have failed or were slow.
fn responses_cell(summary: &RunSummary<'_>) -> Cell {
    let requests = &summary.calls;
    let latency_bound = requests.latency_slo;
    if let Some((_, waited)) = requests.waiting
        && waited > latency_bound
    {
        let waited = format_over_bound(waited, latency_bound);
        return (StyleRole::Failure, format!("no response after {waited}"));
    }

    let counts = summary.assessment.current.requests.counts;
    if counts.failed() > 0 {
        let failed = english::thousands(counts.failed());
        let total = english::count(requests.ended, "request");
        let how_they_failed = text::failure_word(counts);
        return (StyleRole::Failure, format!("{failed} of {total} {how_they_failed}"));
    }
    if requests.late > 0 {
        let slow_requests = english::count(requests.late, "slow request");
        let slowest = format_over_bound(requests.slowest, latency_bound);
        return (StyleRole::Text, format!("{slow_requests}, up to {slowest}"));
    }
    (StyleRole::Healthy, "all responses within the SLO".to_owned())
}
