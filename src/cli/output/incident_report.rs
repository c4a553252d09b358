//! Command output for an incident: the text and JSON reports of `run`, and the experiment table.

use std::fmt::Write as _;

use serde::Serialize;

use super::text_layout::{padded, paragraph, wrap_hanging};
use crate::incidents::{Incident, IncidentRun, Occurrence, Statistic};
use unicode_width::UnicodeWidthStr;

use crate::english;
use crate::experiments::studies::incident_what_ifs::UNFINISHED;
use crate::experiments::{Outcome, Row};
use crate::lab::Session;
use crate::sim::collections::SmallMap;

/// Formats the text report of a simulated incident: its headline, timeline, figures and sources,
/// with times in UTC.
pub fn report(incident: &'static Incident, session: &Session) -> String {
    let (day, is_real) =
        (IncidentRun::from_session(incident, session), incident.is_actual_run(session));
    let (clock, seed) = (&incident.clock, session.seed());
    let figures = incident.figures.iter().take(3);
    let figures: Vec<String> =
        figures.map(|(_, f)| format!("{}: {}", f.label, day.statistic_text(&f.is))).collect();
    let headline =
        day.case(&incident.headlines).map(|case| day.fill_template(&case.says)).unwrap_or_default();
    let lead = format!("{headline} at {} UTC  ", clock.label_at(day.current_sample()));
    let mut text = wrap_hanging(&lead, &figures.join("; ")) + "\n";
    let what_ifs = incident.applied_what_ifs(session.scenario()).unwrap_or_default();
    let run = match (is_real, incident.seed_is_chosen) {
        (true, true) => "chosen because its run is close to the sources".to_owned(),
        (true, false) => "the baseline".to_owned(),
        _ if what_ifs.is_empty() => "not the baseline".to_owned(),
        _ => format!("what if: {}", incident.what_if_titles(&what_ifs)),
    };
    let digest = session.digest();
    text += &paragraph(&format!(
        "{}, simulated from {} UTC; digest {digest:016x}",
        incident.title, clock.starts
    ));
    text += &paragraph(&format!("Seed {seed}, {run}."));
    text.extend(what_ifs.iter().map(|index| paragraph(&incident.what_ifs[*index].description())));
    if !what_ifs.is_empty()
        && day.is_over()
        && seed == incident.seed
        && session.commands().is_empty()
    {
        text += &paragraph(&format!("Result: {}", day.what_if_result(&what_ifs)));
    }
    text += &cascade_table(&day, is_real);
    let real = (!is_real).then(|| incident.actual_run().until(day.current_sample()));
    let heads = ["", "simulated", if is_real { "documented" } else { "in the baseline" }];
    let mut rows = vec![heads.map(str::to_owned).to_vec()];
    for (name, figure) in incident.figures.iter() {
        let other = real.as_ref().map(|real| real.statistic_text(&figure.is));
        let other = other.or_else(|| incident.documented_value(name)).unwrap_or_default();
        rows.push(vec![figure.label.clone(), day.statistic_text(&figure.is), other]);
    }
    text += &columns(&rows, "  ");
    text.push('\n');
    text.extend(incident.fitted.iter().map(|fitted| paragraph(fitted)));
    text.extend(
        incident.sources.iter().map(|source| wrap_hanging("Source: ", &incident.cite(&source.by))),
    );
    text
}

fn cascade_table(day: &IncidentRun, is_real: bool) -> String {
    let incident = day.incident;
    let width = incident.time_width();
    let heads = [
        &*format!("{:>width$}", "UTC"),
        "class",
        "role",
        "step",
        if is_real { "source" } else { "baseline" },
    ];
    let mut rows = vec![heads.map(str::to_owned).to_vec()];
    let real = (!is_real).then(|| incident.actual_run());
    for Occurrence { step: index, .. } in day.timeline() {
        let step = incident.step(index);
        let (time, last) = match &real {
            None => (day.time_label(index), day.source_label(index)),
            Some(real) => {
                let there = real.occurred_at(index).map(|_| real.plain_time(index));
                (day.plain_time(index), there.unwrap_or_else(|| "no".to_owned()))
            }
        };
        let description = day.step_label(index, day.step_label(index, false).width() > 45);
        let (class, role) = (step.class_title().to_owned(), step.role_title().to_owned());
        rows.push(vec![format!("{time:>width$}"), class, role, description, last]);
    }
    let times = if is_real {
        "A time with ~ is simulated, and the others are documented."
    } else {
        "All times are simulated."
    };
    columns(&rows, " ") + &paragraph(&format!("The scenario dictates a step with *. {times}"))
}

/// Lays out a table after a blank line, by the display width of its cells.
fn columns(rows: &[Vec<String>], gap: &str) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].width()).max().unwrap_or(0);
    let mut text = "\n".to_owned();
    for row in rows {
        let cells = row.iter().enumerate().map(|(k, cell)| padded(cell, width(k)));
        let _ = writeln!(text, "{}", cells.collect::<Vec<_>>().join(gap).trim_end());
    }
    text
}

/// The `incident` field of `run --json`.
#[derive(Serialize)]
pub struct Json {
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
    pub fn of(incident: &'static Incident, session: &Session) -> Json {
        let day = IncidentRun::from_session(incident, session);
        let step = |Occurrence { step: index, sample: at }| {
            let step = incident.step(index);
            StepJson {
                id: &step.id,
                utc: incident.clock.time(at).to_string(),
                class: step.class.map(|_| step.class_title()),
                role: step.role_title(),
                says: &step.says,
                scripted: day.is_scripted(index),
                source: step.source.as_deref(),
                documented_utc: step.time.as_ref().map(|time| time.at.to_string()),
                time_source: step.time.as_ref().map(|time| time.by.as_str()),
            }
        };
        let figures =
            incident.figures.iter().map(|(name, figure)| (name, day.statistic(&figure.is)));
        let steps = day.timeline().into_iter().map(step).collect();
        let unfinished = incident.figures.iter().filter(|(_, figure)| day.is_ongoing(&figure.is));
        let unfinished = unfinished.map(|(name, _)| name).collect();
        Json { title: &incident.title, steps, unfinished, figures: figures.collect() }
    }
}

/// Formats the results of an incident's what-if experiment as a table, with the same labels and
/// units as the incident's replay screen.
pub fn experiment(incident: &'static Incident, outcome: &Outcome) -> String {
    let trials = english::count(outcome.trials, "seed");
    let has_range = incident.figures.iter().any(|(_, figure)| figure.range.is_some());
    let range = if has_range { ", with the range in brackets" } else { "" };
    let mut text = paragraph(&format!(
        "{}: medians of {trials} derived from seed {}{range}. The first row is the run of the \
         replay.",
        incident.title, outcome.seed
    ));
    let is_unfinished = |row: &Row| row.number(UNFINISHED) >= Some(50.0);
    let figures = || incident.figures.iter();
    let day = incident.actual_run();
    let heads = figures().map(|(_, figure)| figure.label.clone());
    let own = figures().map(|(_, figure)| day.statistic_text(&figure.is));
    let mut table: Vec<Vec<String>> = vec![
        std::iter::once(String::new()).chain(heads).collect(),
        std::iter::once(format!("replay (seed {})", incident.seed)).chain(own).collect(),
    ];
    let titles = incident.variations().into_iter().map(|(_, k)| incident.what_if_titles(&k));
    for (row, title) in outcome.rows.iter().zip(std::iter::once("baseline".into()).chain(titles)) {
        let cells = figures().map(|(name, figure)| {
            let value = |name: &str| row.number(name).unwrap_or_default();
            let typical = match figure.is {
                Statistic::Occurs(_) => format!("{:.0}% of runs", value(name)),
                _ => incident.format_statistic(&figure.is, value(name)),
            };
            let range = figure.range.as_ref().map(|(least, most)| (value(least), value(most)));
            typical + &range.map(|(least, most)| format!(" ({least}-{most})")).unwrap_or_default()
        });
        let title = if is_unfinished(row) { title + " +" } else { title };
        table.push(std::iter::once(title).chain(cells).collect());
    }
    text += &columns(&table, " ");
    if outcome.rows.iter().any(is_unfinished) {
        text +=
            "In a row with +, most runs ended before the outage did, so a duration is too low.\n";
    }
    text
}
