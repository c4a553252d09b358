//! A summary of each built-in incident, for library users.
//!
//! The summaries are derived from the incident files in `assets/incidents`.

use std::sync::OnceLock;

use serde::Deserialize;

use super::utc_conversion::Time;
#[doc(hidden)]
pub use crate::compat::types::incidents_builtin_summaries::*;
use crate::incidents;
use crate::lab::scenario::Scenario;
use crate::sim::Instant;
use crate::sim::collections::Sort;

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
        Incident::find(incidents::names().find(|name| incidents::find(name) == Some(file))?)
    }

    /// Converts simulated time to the UTC time of day, such as `16:30`.
    pub fn clock(&self, at: Instant) -> String {
        if let Some(file) = incidents::find(&self.scenario) {
            return file.clock.time((at.0 / 1_000_000) as usize).of_day().to_string();
        }
        let minute = parse_minutes(&self.starts) + at.0 / 1_000_000;
        format!("{:02}:{:02}", minute / 60 % 24, minute % 60)
    }

    /// Returns the date that belongs to `clock`.
    pub(crate) fn date(&self, at: Instant) -> String {
        let file = incidents::find(&self.scenario);
        file.and_then(|it| it.clock.date_at((at.0 / 1_000_000) as usize))
            .unwrap_or_else(|| self.day.clone())
    }

    /// Returns the latest timeline entry at or before `at`.
    pub fn known(&self, at: Instant) -> Option<&Entry> {
        let file = incidents::find(&self.scenario);
        let now = file.map(|file| file.clock.time((at.0 / 1_000_000) as usize).to_string());
        let now = now.unwrap_or_else(|| self.clock(at));
        self.entries.iter().rev().find(|entry| parse_minutes(&entry.at) <= parse_minutes(&now))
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
    let entries = file.steps().filter_map(|step| {
        let time = step.time.as_ref()?;
        let (at, says) = (time.at.to_string(), step.details.clone());
        Some(Entry { at, says, documented: Some(time.by.clone()) })
    });
    let starts = file.clock.starts.to_string();
    let first = Entry { at: starts.clone(), says: file.summary.clone(), documented: None };
    let mut entries: Vec<Entry> = std::iter::once(first).chain(entries).collect();
    entries.order_by_key(|entry| parse_minutes(&entry.at));
    let sources = file.sources.iter().map(|s| Source { by: s.by.clone(), title: s.title.clone() });
    let changes = file.variations().into_iter().map(|(name, indices)| {
        let settings: Vec<&str> = indices.iter().map(|k| file.what_ifs[*k].set.as_str()).collect();
        WhatIfSummary { name, set: settings.join(", ") }
    });
    Some(Incident {
        scenario: name.to_owned(),
        day: file.clock.date.clone(),
        starts,
        seed: file.seed,
        sources: sources.collect(),
        changes: changes.collect(),
        entries,
    })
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
