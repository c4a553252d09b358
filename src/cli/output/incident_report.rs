//! Command output for an incident: the text and JSON reports of `run`, and the experiment table.
//!
//! An *incident* is a model of a real outage. Its *baseline* is the run with the incident's own
//! scenario and seed (`Incident::actual_run`), which is compared with the documented facts. Any
//! other run is compared with the baseline.
//!
//! The report has a table of the outage's events, called steps, and a table of statistics, called
//! figures:
//!
//! ```text
//!    UTC class          role         step                                          source
//! before software bug   latent fault The audit tool would pass a harmful command*  Meta
//! ~15:41 correlated     error        One rule makes edge sites withdraw BGP routes Meta
//!
//!                    simulated   documented
//! DNS outage         5 h 30 min  5 h 30 min (Cloudflare; model fitted)
//! ```

use std::fmt::Write as _;

use faultlab_analysis::experiments::studies::incident_what_ifs::UNFINISHED;
use faultlab_analysis::experiments::{Outcome, Row};
use faultlab_lab::Session;
use faultlab_lab::incidents::{Incident, IncidentRun, Occurrence, Statistic};
use faultlab_sim::collections::SmallMap;
use faultlab_support::english;
use itertools::Itertools;
use serde::Serialize;
use unicode_width::UnicodeWidthStr;

use super::table::{Align, Table};
use super::text_layout::{paragraph, wrap_hanging};

/// The number of figures that follow the headline.
const HEADLINE_FIGURES: usize = 3;
/// A step whose text is wider than this is listed with its short text.
const STEP_WIDTH_MAX: usize = 45;

/// Formats the text report of a simulated incident: its headline, timeline, figures and sources,
/// with times in UTC.
pub(crate) fn report(incident: &'static Incident, session: &Session) -> String {
    let run = IncidentRun::from_session(incident, session);
    let is_baseline = incident.is_actual_run(session);

    let mut text = headline(&run) + "\n";
    text += &describe_run(&run, session, is_baseline);
    text += &timeline_table(&run, is_baseline);
    text += &figures_table(&run, is_baseline);
    text.push('\n');
    // Disclose the model's parameters that no source documents.
    for fitted_parameter in &incident.fitted {
        text += &paragraph(fitted_parameter);
    }
    for source in &incident.sources {
        text += &wrap_hanging("Source: ", &incident.cite(&source.by));
    }
    text
}

/// Formats the state at the end of the run, followed by the first few figures.
fn headline(run: &IncidentRun) -> String {
    let incident = run.incident;
    // The state, such as `RECOVERED`, is the first of the headlines whose condition holds.
    let state = run.case(&incident.headlines).map_or_default(|case| run.fill_template(&case.says));
    let time = incident.clock.label_at(run.current_sample());
    let figures = incident
        .figures
        .iter()
        .take(HEADLINE_FIGURES)
        .map(|(_, figure)| format!("{}: {}", figure.label, run.statistic_text(&figure.is)))
        .join("; ");
    wrap_hanging(&format!("{state} at {time} UTC  "), &figures)
}

/// Says which run this is: its incident, digest, seed and *what-ifs* (changes to the scenario).
fn describe_run(run: &IncidentRun, session: &Session, is_baseline: bool) -> String {
    let incident = run.incident;
    let seed = session.seed();
    let what_ifs = incident.applied_what_ifs(session.scenario()).unwrap_or_default();
    let relation_to_baseline = if is_baseline && incident.seed_is_chosen {
        "chosen because its run is close to the sources".to_owned()
    } else if is_baseline {
        "the baseline".to_owned()
    } else if what_ifs.is_empty() {
        "not the baseline".to_owned()
    } else {
        format!("what if: {}", incident.what_if_titles(&what_ifs))
    };

    let mut text = paragraph(&format!(
        "{}, simulated from {} UTC; digest {:016x}",
        incident.title,
        incident.clock.starts,
        session.digest()
    ));
    text += &paragraph(&format!("Seed {seed}, {relation_to_baseline}."));
    for &index in &what_ifs {
        text += &paragraph(&incident.what_ifs[index].description());
    }

    // Credit the result to the what-ifs only if the seed is the baseline's and the user did not
    // intervene.
    let differs_only_by_what_ifs =
        !what_ifs.is_empty() && seed == incident.seed && session.commands().is_empty();
    if differs_only_by_what_ifs && run.is_over() {
        text += &paragraph(&format!("Result: {}", run.what_if_result(&what_ifs)));
    }
    text
}

/// Lists the steps that occurred, each with its source or with its time in the baseline.
fn timeline_table(run: &IncidentRun, is_baseline: bool) -> String {
    let incident = run.incident;
    let baseline = (!is_baseline).then(|| incident.actual_run());
    let time_width = incident.time_width();
    let time_heading = format!("{:>time_width$}", "UTC");
    let reference_heading = if is_baseline { "source" } else { "baseline" };
    let headings = [time_heading.as_str(), "class", "role", "step", reference_heading];

    let mut rows = vec![headings.map(str::to_owned).to_vec()];
    for Occurrence { step: index, .. } in run.timeline() {
        let step = incident.step(index);
        let time = if is_baseline { run.time_label(index) } else { run.plain_time(index) };
        let reference = match &baseline {
            None => run.source_label(index),
            Some(baseline) if baseline.occurred_at(index).is_some() => baseline.plain_time(index),
            // The step does not occur in the baseline.
            Some(_) => "no".to_owned(),
        };
        rows.push(vec![
            format!("{time:>time_width$}"),
            step.class_title().to_owned(),
            step.role_title().to_owned(),
            fitting_step_label(run, index),
            reference,
        ]);
    }

    let times = if is_baseline {
        "A time with ~ is simulated, and the others are documented."
    } else {
        "All times are simulated."
    };
    columns(&rows, 1) + &paragraph(&format!("The scenario dictates a step with *. {times}"))
}

/// Returns a step's full text or, if that is too wide for the table, its short text.
fn fitting_step_label(run: &IncidentRun, index: usize) -> String {
    let full_label = run.step_label(index, false);
    let use_short_text = full_label.width() > STEP_WIDTH_MAX;
    run.step_label(index, use_short_text)
}

/// Lists each figure beside its documented value, or its value in the baseline at the same time.
fn figures_table(run: &IncidentRun, is_baseline: bool) -> String {
    let incident = run.incident;
    let baseline = (!is_baseline).then(|| incident.actual_run().until(run.current_sample()));
    let reference_heading = if is_baseline { "documented" } else { "in the baseline" };

    let mut rows = vec![["", "simulated", reference_heading].map(str::to_owned).to_vec()];
    for (name, figure) in incident.figures.iter() {
        let reference = match &baseline {
            Some(baseline) => baseline.statistic_text(&figure.is),
            None => incident.documented_value(name).unwrap_or_default(),
        };
        rows.push(vec![figure.label.clone(), run.statistic_text(&figure.is), reference]);
    }
    columns(&rows, 2)
}

/// Lays out a table after a blank line.
fn columns(rows: &[Vec<String>], gap: usize) -> String {
    format!("\n{}", Table { gap, ..Table::new(&[Align::Left]) }.text(rows))
}

/// The `incident` field of `run --json`.
#[derive(Serialize)]
pub(crate) struct Json {
    title: &'static str,
    steps: Vec<StepJson>,
    figures: SmallMap<&'static str, f64>,
    /// The figures that are durations which had not ended when the run did.
    unfinished: Vec<&'static str>,
}

#[derive(Serialize)]
struct StepJson {
    id: &'static str,
    utc: String,
    class: Option<&'static str>,
    role: &'static str,
    says: &'static str,
    source: Option<&'static str>,
    documented_utc: Option<String>,
    time_source: Option<&'static str>,
    scripted: bool,
}

impl Json {
    pub(crate) fn of(incident: &'static Incident, session: &Session) -> Json {
        let run = IncidentRun::from_session(incident, session);
        let steps =
            run.timeline().into_iter().map(|occurrence| StepJson::of(&run, occurrence)).collect();
        let figures = incident
            .figures
            .iter()
            .map(|(name, figure)| (name, run.statistic(&figure.is)))
            .collect();
        let unfinished = incident
            .figures
            .iter()
            .filter(|(_, figure)| run.is_ongoing(&figure.is))
            .map(|(name, _)| name)
            .collect();
        Json { title: &incident.title, steps, figures, unfinished }
    }
}

impl StepJson {
    fn of(run: &IncidentRun, occurrence: Occurrence) -> StepJson {
        let incident = run.incident;
        let step = incident.step(occurrence.step);
        StepJson {
            id: &step.id,
            utc: incident.clock.time(occurrence.sample).to_string(),
            class: step.class.is_some().then(|| step.class_title()),
            role: step.role_title(),
            says: &step.says,
            scripted: run.is_scripted(occurrence.step),
            source: step.source.as_deref(),
            documented_utc: step.time.as_ref().map(|time| time.at.to_string()),
            time_source: step.time.as_ref().map(|time| time.by.as_str()),
        }
    }
}

/// Formats the results of an incident's what-if experiment as a table, with the same labels and
/// units as the incident's replay screen.
pub(crate) fn experiment(incident: &'static Incident, outcome: &Outcome) -> String {
    let trials = english::count(outcome.trials, "seed");
    let has_range = incident.figures.iter().any(|(_, figure)| figure.range.is_some());
    let range = if has_range { ", with the range in brackets" } else { "" };
    let mut text = paragraph(&format!(
        "{}: medians of {trials} derived from seed {}{range}. The first row is the run of the \
         replay.",
        incident.title, outcome.seed
    ));

    text += &columns(&experiment_rows(incident, outcome), 1);
    if outcome.rows.iter().any(is_mostly_unfinished) {
        text +=
            "In a row with +, most runs ended before the outage did, so a duration is too low.\n";
    }
    text
}

/// Returns the headings, the figures of the baseline run (labelled `replay`), and then the medians
/// for the unchanged scenario and for each combination of what-ifs.
fn experiment_rows(incident: &'static Incident, outcome: &Outcome) -> Vec<Vec<String>> {
    let baseline = incident.actual_run();
    let mut headings = vec![String::new()];
    let mut baseline_row = vec![format!("replay (seed {})", incident.seed)];
    for (_, figure) in incident.figures.iter() {
        headings.push(figure.label.clone());
        baseline_row.push(baseline.statistic_text(&figure.is));
    }

    let mut titles = vec!["baseline".to_owned()];
    for (_, what_ifs) in incident.variations() {
        titles.push(incident.what_if_titles(&what_ifs));
    }

    let mut rows = vec![headings, baseline_row];
    for (result, title) in outcome.rows.iter().zip(titles) {
        let mut row = vec![if is_mostly_unfinished(result) { title + " +" } else { title }];
        for (name, figure) in incident.figures.iter() {
            let mut cell = format_typical(incident, &figure.is, value_of(result, name));
            // A figure's range names the two columns of the results that hold its extremes.
            if let Some((min_column, max_column)) = &figure.range {
                let min = value_of(result, min_column);
                let max = value_of(result, max_column);
                let _ = write!(cell, " ({min}-{max})");
            }
            row.push(cell);
        }
        rows.push(row);
    }
    rows
}

fn value_of(result: &Row, column: &str) -> f64 {
    result.number(column).unwrap_or_default()
}

/// Formats a statistic's median over the seeds or, for an event, how often it occurs.
fn format_typical(incident: &Incident, statistic: &Statistic, value: f64) -> String {
    match statistic {
        Statistic::Occurs(_) => format!("{value:.0}% of runs"),
        _ => incident.format_statistic(statistic, value),
    }
}

/// Returns whether at least half of a row's runs ended before the outage did.
fn is_mostly_unfinished(result: &Row) -> bool {
    result.number(UNFINISHED).is_some_and(|percent| percent >= 50.0)
}
