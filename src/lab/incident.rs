//! Outages that happened: what was documented of each, beside a run that plays it.
//!
//! The run is a scenario like any other and knows nothing of this. Here is what a reader wants to
//! see beside it: the clock of that day, and what is known of each moment, with its source.

use std::sync::OnceLock;

use serde::Deserialize;

use crate::sim::Instant;

use super::embedded;
use super::reading::read_ron;
use super::scenario::Scenario;

/// How many seconds of a run a minute of the day takes.
const MINUTE: u64 = 1;

/// Every incident that comes with the program: its name, and its text.
const INCIDENTS: &[(&str, &str)] =
    &[("facebook-2021", include_str!("../../assets/incidents/facebook-2021.ron"))];

/// An outage that happened.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Incident {
    /// The scenario that plays it, by its name.
    pub scenario: String,
    /// Which day it was.
    pub day: String,
    /// The clock at the beginning of the run, in UTC: `15:30`. A second of the run is a minute.
    pub starts: String,
    /// The seed whose run comes nearest to what was documented.
    pub seed: u64,
    /// Who documented it, and where.
    pub sources: Vec<Source>,
    /// What might have been otherwise.
    pub changes: Vec<Otherwise>,
    /// What is known, the earliest first.
    pub entries: Vec<Entry>,
}

/// Where something was documented.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    /// Who wrote it.
    pub by: String,
    /// What it is called, and of which day it is.
    pub title: String,
}

/// Something that might have been otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Otherwise {
    /// What people call it: `audit works`.
    pub name: String,
    /// The setting that makes it so.
    pub set: String,
}

/// What is known of one moment.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    /// When, in UTC.
    pub at: String,
    /// What happened.
    pub says: String,
    /// Who documented it; `None` where it is inferred.
    pub documented: Option<String>,
}

impl Incident {
    /// Finds an incident by its name.
    pub fn find(name: &str) -> Option<&'static Incident> {
        all().iter().find(|(known, ..)| *known == name).map(|(_, _, incident)| incident)
    }

    /// Returns the incident that a scenario plays, if it plays one.
    pub fn of(scenario: &Scenario) -> Option<&'static Incident> {
        let plays = |title: &str| scenario.title == title;
        all().iter().find(|(_, title, _)| plays(title)).map(|(_, _, incident)| incident)
    }

    /// Returns the clock of that day at an instant of the run: `16:30`.
    pub fn clock(&self, at: Instant) -> String {
        let minute = minutes(&self.starts) + at.0 / 1_000_000 / MINUTE;
        format!("{:02}:{:02}", minute / 60 % 24, minute % 60)
    }

    /// Returns what is known of a moment: the newest entry that it has come to.
    pub fn known(&self, at: Instant) -> Option<&Entry> {
        let now = self.clock(at);
        self.entries.iter().rev().find(|entry| minutes(&entry.at) <= minutes(&now))
    }
}

impl Entry {
    /// Says where the entry is from, with the title of its source.
    pub fn source(&self, incident: &Incident) -> String {
        let Some(by) = &self.documented else {
            return format!("{} UTC: inferred; no source documents this.", self.at);
        };
        let found = incident.sources.iter().find(|source| source.by == *by);
        let title = found.map_or("", |source| source.title.as_str());
        format!("{} UTC: documented by {by}, {title}.", self.at)
    }
}

/// Reads `15:30` as minutes of the day.
fn minutes(clock: &str) -> u64 {
    let (hours, minutes) = clock.split_once(':').unwrap_or((clock, "0"));
    hours.parse::<u64>().unwrap_or(0) * 60 + minutes.parse::<u64>().unwrap_or(0)
}

/// Reads all incidents, once: each with its name, and the title of its scenario.
fn all() -> &'static [(&'static str, &'static str, Incident)] {
    static ALL: OnceLock<Vec<(&str, &str, Incident)>> = OnceLock::new();
    ALL.get_or_init(|| {
        let read = |(name, text): &(&'static str, &'static str)| {
            let incident: Incident = read_ron(name, text).ok()?;
            let (title, _) = embedded::heading(embedded::find(&incident.scenario)?)?;
            Some((*name, title, incident))
        };
        INCIDENTS.iter().filter_map(read).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_incident_is_read_and_its_entries_stand_in_order() {
        assert_eq!(all().len(), INCIDENTS.len());
        for (name, _, incident) in all() {
            let times: Vec<u64> = incident.entries.iter().map(|entry| minutes(&entry.at)).collect();
            let whom = incident.entries.iter().filter_map(|entry| entry.documented.as_ref());
            for whom in whom {
                assert!(incident.sources.iter().any(|source| source.by == *whom), "{whom}");
            }
            assert!(times.is_sorted() && times[0] == minutes(&incident.starts), "{name}");
        }
    }

    #[test]
    fn a_second_of_the_run_is_a_minute_of_the_day() {
        let facebook = Incident::find("facebook-2021").expect("it is built in");
        assert_eq!(facebook.clock(Instant(60_000_000)), "16:30");
        let known = |at| facebook.known(Instant(at)).map(|entry| entry.at.as_str());
        assert_eq!([known(0), known(28_500_000)], [Some("15:30"), Some("15:58")]);
    }
}
