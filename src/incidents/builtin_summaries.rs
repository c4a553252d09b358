//! A summary of each built-in incident, for library users.
//!
//! An incident is a real outage, modelled by a file in `assets/incidents`. This module's `Incident`
//! is a public summary of such a file. The parsed file itself is `incidents::Incident`, which the
//! code below calls `file`.

use std::sync::OnceLock;

use serde::Deserialize;

use super::utc_conversion::Time;
use crate::incidents;
use crate::lab::scenario::Scenario;
use crate::lab::session::service_samples::PERIOD;
use crate::sim::Instant;

/// Summary of a real outage.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Incident {
    /// Name of the built-in scenario that models the outage.
    pub scenario: String,
    /// Date of the outage.
    pub day: String,
    /// UTC time at the start of the run, such as `15:30`.
    pub starts: String,
    /// The seed whose run is closest to the documented timeline.
    pub seed: u64,
    /// The documents that describe the outage.
    pub sources: Vec<Source>,
    /// What-if variations of the scenario.
    pub changes: Vec<WhatIfSummary>,
    /// The timeline, earliest entry first.
    pub entries: Vec<Entry>,
}

/// A document that describes the outage.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    /// Author or publisher.
    pub by: String,
    /// Title and publication date.
    pub title: String,
}

/// A what-if: a variation of the incident's scenario.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Otherwise")]
pub struct WhatIfSummary {
    /// Display name, such as `audit works`.
    pub name: String,
    /// The setting overrides that produce the variation.
    pub set: String,
}

/// An entry in the incident's timeline.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    /// Time of the event, in UTC.
    pub at: String,
    /// Description of the event.
    pub says: String,
    /// Author of the source that documents the event, or `None` if it is inferred.
    pub documented: Option<String>,
}

impl Incident {
    /// Finds an incident by its name.
    pub fn find(name: &str) -> Option<&'static Incident> {
        all().iter().find(|incident| incident.scenario == name)
    }

    /// Returns the incident that a scenario models, if any.
    pub fn of(scenario: &Scenario) -> Option<&'static Incident> {
        let file = incidents::of(scenario)?;
        let name = incidents::names().find(|name| incidents::find(name) == Some(file))?;
        Incident::find(name)
    }

    /// Converts simulated time to the UTC time of day, such as `16:30`.
    pub fn clock(&self, at: Instant) -> String {
        if let Some(file) = incidents::find(&self.scenario) {
            return file.clock.time(sample_at(at)).of_day().to_string();
        }
        // A summary that the caller built may have no file, and so no time scale. One simulated
        // second (a million microseconds) then represents one real minute.
        let minute = parse_minutes(&self.starts) + at.0 / 1_000_000;
        format!("{:02}:{:02}", minute / 60 % 24, minute % 60)
    }

    /// Returns the date at the simulated time `at`, to go with the time of day from `clock`.
    pub(crate) fn date(&self, at: Instant) -> String {
        incidents::find(&self.scenario)
            .and_then(|file| file.clock.date_at(sample_at(at)))
            .unwrap_or_else(|| self.day.clone())
    }

    /// Returns the latest timeline entry at or before `at`.
    pub fn known(&self, at: Instant) -> Option<&Entry> {
        let time = match incidents::find(&self.scenario) {
            Some(file) => file.clock.time(sample_at(at)).to_string(),
            None => self.clock(at),
        };
        let now = parse_minutes(&time);
        self.entries.iter().rfind(|entry| parse_minutes(&entry.at) <= now)
    }
}

impl Entry {
    /// Formats the entry's attribution, including the title of its source.
    pub fn source(&self, incident: &Incident) -> String {
        let Some(by) = &self.documented else {
            return format!("{} UTC: inferred; no source documents this.", self.at);
        };
        let found = incident.sources.iter().find(|source| source.by == *by);
        let title = found.map_or("", |source| source.title.as_str());
        format!("{} UTC: documented by {by}, {title}.", self.at)
    }
}

/// Returns the index of the last sample at or before `at`. A run is sampled once per `PERIOD`.
const fn sample_at(at: Instant) -> usize {
    (at.0 / PERIOD.0) as usize
}

/// Parses a time such as `15:30` or `00:41+1` into minutes since the first midnight.
fn parse_minutes(clock: &str) -> u64 {
    clock.parse().map_or(0, Time::minutes)
}

fn all() -> &'static [Incident] {
    static ALL: OnceLock<Vec<Incident>> = OnceLock::new();
    ALL.get_or_init(|| incidents::names().filter_map(summarise).collect())
}

fn summarise(name: &str) -> Option<Incident> {
    let file = incidents::find(name)?;
    let sources = file
        .sources
        .iter()
        .map(|source| Source { by: source.by.clone(), title: source.title.clone() });
    Some(Incident {
        scenario: name.to_owned(),
        day: file.clock.date.clone(),
        starts: file.clock.starts.to_string(),
        seed: file.seed,
        sources: sources.collect(),
        changes: what_if_summaries(file),
        entries: timeline_entries(file),
    })
}

fn what_if_summaries(file: &incidents::Incident) -> Vec<WhatIfSummary> {
    let mut summaries = Vec::new();
    for (name, indices) in file.variations() {
        let settings: Vec<&str> =
            indices.iter().map(|&index| file.what_ifs[index].set.as_str()).collect();
        summaries.push(WhatIfSummary { name, set: settings.join(", ") });
    }
    summaries
}

/// Lists the start of the incident and each step that has a documented time, earliest first.
fn timeline_entries(file: &incidents::Incident) -> Vec<Entry> {
    let start =
        Entry { at: file.clock.starts.to_string(), says: file.summary.clone(), documented: None };
    let mut entries = vec![start];
    for step in file.steps() {
        if let Some(time) = &step.time {
            entries.push(Entry {
                at: time.at.to_string(),
                says: step.details.clone(),
                documented: Some(time.by.clone()),
            });
        }
    }
    entries.sort_by_key(|entry| parse_minutes(&entry.at));
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_has_the_clock_and_the_documented_times() {
        let facebook = Incident::find("facebook-2021").expect("it is built in");
        assert_eq!(facebook.clock(Instant(60_000_000)), "16:30");
        let known = |at| facebook.known(Instant(at)).map(|entry| entry.at.as_str());
        assert_eq!([known(0), known(28_500_000)], [Some("15:30"), Some("15:50")]);
    }
}
