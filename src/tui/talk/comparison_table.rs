//! A table that compares the outcomes of several runs, one row each.

use crate::english;
use crate::incidents;
use crate::incidents::IncidentRun;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::Session;
use crate::lab::assessment::State;
use crate::sim::Instant;
use crate::tui::overview::headline::Headline;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::talk_slides::Row;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::event_glyphs::{format_over_bound, span};
use crate::tui::widgets::theme::StyleRole;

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
        if scenarios().all(|scenario| Incident::of(scenario).is_some()) {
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
    let (scene, faults, active) = (session.scene(), session.faults(), session.active_findings());
    let run = RunView { session, scene: &scene, standing: &active, faults: &faults, chains: &[] };
    let summary = RunSummary::read(&run);
    let headline = Headline::read(&summary);
    let status = (headline.ink, headline.word);
    match columns {
        Columns::Incident => [name].into_iter().chain(incident_cells(session)).collect(),
        Columns::ServiceGraph => [name, status].into_iter().chain(request_cells(session)).collect(),
        Columns::WithLeader => vec![name, leader_cell(&summary), outcome_cell(&summary)],
        // Without clients there are no responses to describe, so show the first sentence of the
        // run's headline as the outcome.
        Columns::Other if scene.clients == 0 => {
            vec![name, status, (StyleRole::Text, headline.says[0].clone())]
        }
        Columns::Other => vec![name, status, outcome_cell(&summary)],
    }
}

/// Returns the table cells for a run of an incident: the time of day and the incident's status
/// headline.
fn incident_cells(session: &Session) -> Row {
    let scenario = session.scenario();
    let Some((summary, incident)) = Incident::of(scenario).zip(incidents::of(scenario)) else {
        return Vec::new();
    };
    let day = IncidentRun::from_session(incident, session);
    let headline = day.case(&incident.headlines).map(|case| day.fill_template(&case.says));
    let time = format!("{} UTC", summary.clock(session.clock()));
    vec![(StyleRole::Accent, time), (StyleRole::Text, headline.unwrap_or_default())]
}

/// Returns the number of failed requests and the highest latency of a successful one, both since
/// the start of the run.
fn request_cells(session: &Session) -> [(StyleRole, String); 2] {
    let (requests, next) = (session.requests(), session.next_record());
    let counts = requests.counts(Instant::ZERO, next);
    let failed = counts.failed();
    let style = if failed == 0 { StyleRole::Healthy } else { StyleRole::Failure };
    let share = format!("{} of {}", english::thousands(failed), english::thousands(counts.total()));
    let succeeded = requests.newest(next).filter(|it| !it.status.is_failed());
    let slowest = succeeded.map(|request| request.latency).max();
    [(style, share), (StyleRole::Text, slowest.map_or_else(|| "none".to_owned(), span))]
}

fn leader_cell(summary: &RunSummary<'_>) -> (StyleRole, String) {
    match (&summary.fault, summary.leads) {
        (Some(broken), Some((at, who))) => {
            (StyleRole::Leader, format!("{who}, elected after {}", span(at.since(broken.at))))
        }
        _ => match summary.rightful() {
            Some(leader) => (StyleRole::Text, format!("still {}", leader.address)),
            None => (StyleRole::Failure, "no leader".to_owned()),
        },
    }
}

fn outcome_cell(summary: &RunSummary<'_>) -> (StyleRole, String) {
    let calls = &summary.calls;
    let (run, counts) = (&summary.assessment, summary.assessment.current.requests.counts);
    if matches!(run.state, State::Unsafe(_)) || run.flow.is_some() && summary.broken.is_some() {
        // Describe the violation with one sentence of the run's two-sentence headline, normally the
        // first. If a Byzantine node equivocated, use the second: the first then only
        // reports the conflicting values, which a protocol may tolerate.
        let sentence = usize::from(summary.equivocation().is_some());
        return (StyleRole::Failure, Headline::read(summary).says[sentence].clone());
    }
    // A service graph (`flow`) has no per-request latency bound to check. Report the effect on
    // clients instead, which is the second sentence of the run's headline.
    if summary.flow.is_some() {
        let Headline { ink, says: [_, effect], .. } = Headline::read(summary);
        return (ink, effect);
    }
    if let Some(failure) = run.failure().filter(|failure| failure.finding().is_some()) {
        let details = text::failure(run, failure, &run.current.requests).details;
        return (StyleRole::Failure, details.into_iter().next().unwrap_or_default());
    }
    match (calls.waiting, counts.failed(), calls.late) {
        (Some((_, waited)), ..) if waited > calls.promised => (
            StyleRole::Failure,
            format!("no response after {}", format_over_bound(waited, calls.promised)),
        ),
        (_, 0, 0) => (StyleRole::Healthy, "all responses within the SLO".to_owned()),
        (_, 0, late) => {
            let slowest = format_over_bound(calls.slowest, calls.promised);
            (StyleRole::Text, format!("{}, up to {slowest}", english::count(late, "slow request")))
        }
        (_, failed, _) => (
            StyleRole::Failure,
            format!(
                "{} of {} {}",
                english::thousands(failed),
                english::count(calls.ended, "request"),
                text::fate(counts)
            ),
        ),
    }
}
