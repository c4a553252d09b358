//! Command output for an incident: the text and JSON reports of `run`, and the experiment table.

use std::fmt::Write as _;

use serde::Serialize;

use super::text_layout::{count, paragraph, wrap_hanging};
use unicode_width::UnicodeWidthStr;

use super::text_layout::padded;
use crate::experiments::Outcome;
use crate::lab::Session;
use crate::lab::incidents::{Incident, IncidentRun, Statistic};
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
    let lead = format!("{headline} at {} UTC  ", clock.time(day.current_sample()));
    let mut text = wrap_hanging(&lead, &figures.join("; ")) + "\n";
    let run = match incident.applied_what_ifs(session.scenario()) {
        _ if is_real => "chosen because its run is close to the sources".to_owned(),
        Some(what_ifs) if !what_ifs.is_empty() => {
            format!("what if: {}", incident.what_if_titles(&what_ifs))
        }
        _ => "not the run that was fitted to the sources".to_owned(),
    };
    let digest = session.digest();
    text += &paragraph(&format!(
        "{}, simulated from {} UTC; digest {digest:016x}",
        incident.title, clock.starts
    ));
    text += &paragraph(&format!("Seed {seed}, {run}."));
    text += &cascade_table(&day, is_real);
    let real = (!is_real).then(|| incident.actual_run().until(day.current_sample()));
    let other = if is_real { "documented" } else { "on the real day" };
    let _ = write!(text, "\n{:<24}{:<14}{other}\n", "", "this run");
    for (name, figure) in incident.figures.iter() {
        let other = real.as_ref().map(|real| real.statistic_text(&figure.is));
        let other = other.or_else(|| incident.documented_value(name)).unwrap_or_default();
        let row = format!("{:<23} {:<13} {other}", figure.label, day.statistic_text(&figure.is));
        let _ = writeln!(text, "{}", row.trim_end());
    }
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
    let last = if is_real { "source" } else { "on the real day" };
    let mut text =
        format!("\n{:>width$} {:<14} {:<12} {:<45} {last}\n", "UTC", "class", "role", "step");
    let real = (!is_real).then(|| incident.actual_run());
    for (index, _) in day.timeline() {
        let step = incident.step(index);
        let (time, last) = match &real {
            None => (day.time_label(index), day.source_label(index)),
            Some(real) => {
                let there = real.occurred_at(index).map(|_| real.time_label(index));
                (day.plain_time(index), there.unwrap_or_else(|| "no".to_owned()))
            }
        };
        let description = step.timeline_label(step.timeline_label(false).chars().count() > 45);
        let lead = format!("{time:>width$} {:<14} {:<12} ", step.class_title(), step.role_title());
        let _ = writeln!(text, "{lead}{description:<45} {last}");
    }
    if incident.steps().any(|step| step.scripted) {
        text += "A step with * is scripted. The others follow from the rules of the services.\n";
    }
    text + "A time with ~ is the simulation's own: no source gives that exact minute.\n"
}

/// The `incident` field of `run --json`.
#[derive(Serialize)]
pub struct Json {
    title: &'static str,
    steps: Vec<StepJson>,
    figures: SmallMap<&'static str, f64>,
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
}

impl Json {
    pub fn of(incident: &'static Incident, session: &Session) -> Json {
        let day = IncidentRun::from_session(incident, session);
        let step = |(index, at)| {
            let step = incident.step(index);
            StepJson {
                id: &step.id,
                utc: incident.clock.time(at).to_string(),
                class: step.class.map(|_| step.class_title()),
                role: step.role_title(),
                says: &step.says,
                source: step.source.as_deref(),
                documented_utc: step.time.as_ref().map(|time| time.at.to_string()),
                time_source: step.time.as_ref().map(|time| time.by.as_str()),
            }
        };
        let figures =
            incident.figures.iter().map(|(name, figure)| (name, day.statistic(&figure.is)));
        let steps = day.timeline().into_iter().map(step).collect();
        Json { title: &incident.title, steps, figures: figures.collect() }
    }
}

/// Formats the results of an incident's what-if experiment as a table, with the same labels and
/// units as the incident's replay screen.
pub fn experiment(incident: &'static Incident, outcome: &Outcome) -> String {
    let trials = count(outcome.trials, "seed");
    let has_range = incident.figures.iter().any(|(_, figure)| figure.range.is_some());
    let range = if has_range { ", with the range in brackets" } else { "" };
    let mut text = paragraph(&format!(
        "{}: medians of {trials} derived from seed {}{range}. The first row is the run of the \
         replay, whose seed was chosen.",
        incident.title, outcome.seed
    ));
    let figures = || incident.figures.iter();
    let day = incident.actual_run();
    let heads = figures().map(|(_, figure)| figure.label.clone());
    let own = figures().map(|(_, figure)| day.statistic_text(&figure.is));
    let mut table: Vec<Vec<String>> = vec![
        std::iter::once(String::new()).chain(heads).collect(),
        std::iter::once(format!("replay (seed {})", incident.seed)).chain(own).collect(),
    ];
    let titles = incident.variations().into_iter().map(|(_, k)| incident.what_if_titles(&k));
    for (row, title) in
        outcome.rows.iter().zip(std::iter::once("as it happened".into()).chain(titles))
    {
        let cells = figures().map(|(name, figure)| {
            let value = |name: &str| row.number(name).unwrap_or_default();
            let typical = match figure.is {
                Statistic::Occurs(_) => format!("{:.0}% of runs", value(name)),
                _ => incident.format_statistic(&figure.is, value(name)),
            };
            let range = figure.range.as_ref().map(|(least, most)| (value(least), value(most)));
            typical + &range.map(|(least, most)| format!(" ({least}-{most})")).unwrap_or_default()
        });
        table.push(std::iter::once(title).chain(cells).collect());
    }
    let width = |column: usize| table.iter().map(|row| row[column].width()).max().unwrap_or(0);
    for row in &table {
        let cells = row.iter().enumerate().map(|(k, cell)| padded(cell, width(k)));
        let _ = write!(text, "\n{}", cells.collect::<Vec<_>>().join(" ").trim_end());
    }
    text + "\n"
}
