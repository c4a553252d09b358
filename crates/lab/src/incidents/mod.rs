//! Incidents: real outages, simulated as service graphs and described by a data file.
//!
//! An incident file names a scenario and defines gauges, which are quantities measured in its run.
//! Conditions on those gauges determine what the system diagram, the status indicators and the
//! timeline show. The file never dictates an outcome. Facts documented by the sources are stored
//! separately, and `compare_with_sources` compares the run with them.
//!
//! The screen and the command line both take an incident's figures from `IncidentRun`, which has
//! one sample per simulated second. `stored_samples` has those of the built-in incidents.
//!
//! CONTRIBUTING.md says how to add a built-in incident.

mod cause_tree;
mod compare_with_sources;
pub mod failing_part;
mod format;
mod format_values_and_sources;
mod gauge_series;
mod measure_gauges;
#[cfg(test)]
mod outcome_tests;
mod playhead;
mod repair;
pub mod scenario_reference;
mod script;
mod stored_samples;
mod utc_conversion;
mod validate;
mod what_if_run;
mod what_if_text;

use std::sync::OnceLock;

pub use cause_tree::{Branch, BranchKind};
pub use failing_part::failing_part;
pub use format::{
    Case, Class, Element, Fate, Incident, Indicator, Repair, Role, Statistic, Step, Test, Tone,
};
pub use measure_gauges::{IncidentRun, Occurrence};
pub use playhead::reading_us;
pub use playhead::{Line, Playhead, TRIP_US, Telling};
pub use repair::{Obstacle, RepairHistory};
pub use what_if_run::Rerun;

use faultlab_assets::INCIDENTS;
use faultlab_sim::Instant;

use crate::parse::source_map::Step::{Field, Item};
use crate::scenario::{builtin, revisions};
use crate::session::service_samples::PERIOD;
use crate::{Problem, Report, Scenario, read_ron};

/// The last release before incident files had fields for the story (the narrated playback).
const LAST_RELEASE_WITHOUT_STORIES: &str = "0.3.0";

/// Reads and validates an incident file.
///
/// The incident is never freed: a process reads at most a few, and every view shares them.
pub fn read(name: &str, text: &str) -> Result<&'static Incident, Report> {
    let mut incident = revisions::read_current_or_former(text, |text| resolve(name, text))?;
    // A file that names a built-in scenario does not say which release's version it was written
    // for. Simulating its what-ifs would tell, but takes too long. So assume that a file without
    // story fields is old, and read it with that old release's scenario if it is valid with it.
    if !incident.has_story()
        && let Ok(former) = resolve(name, &revisions::pin(text, LAST_RELEASE_WITHOUT_STORIES))
    {
        incident = former;
    }
    Ok(Box::leak(Box::new(incident)))
}

/// Parses a file, looks up the scenario that it names, and validates the result.
fn resolve(name: &str, text: &str) -> Result<Incident, Report> {
    let report = |problem: Problem| problem.report(name, text);
    let mut incident: Incident = read_ron(name, text)?;
    incident.scenario.resolve(&[Field("scenario"), Item(0)]).map_err(report)?;
    validate::check_incident(&incident).map_err(report)?;
    Ok(incident)
}

/// Returns the index of the last sample at or before `at`. A run is sampled once per `PERIOD`.
const fn sample_at(at: Instant) -> usize {
    (at.0 / PERIOD.0) as usize
}

impl Incident {
    /// Converts simulated time to the UTC time of day, such as `16:30`.
    pub fn time_of_day(&self, at: Instant) -> String {
        self.clock.time(sample_at(at)).of_day().to_string()
    }

    /// Returns the date that goes with `time_of_day`.
    pub fn date(&self, at: Instant) -> String {
        self.clock.date_at(sample_at(at)).unwrap_or_else(|| self.clock.date.clone())
    }

    /// Returns whether the file has any of the fields that tell the incident as a story.
    fn has_story(&self) -> bool {
        self.opening.is_some()
            || !self.conclusions.is_empty()
            || !self.request.is_empty()
            || self.steps().any(|step| step.tells.is_some() || !step.meanwhile.is_empty())
    }
}

pub fn names() -> impl Iterator<Item = &'static str> {
    INCIDENTS.iter().map(|(name, _)| *name)
}

/// Finds a built-in incident by its name.
pub fn find(name: &str) -> Option<&'static Incident> {
    // Each file is parsed once, on first use.
    static CACHE: [OnceLock<&Incident>; INCIDENTS.len()] =
        [const { OnceLock::new() }; INCIDENTS.len()];
    let index = names().position(|known| known == name)?;
    let (_, text) = INCIDENTS[index];
    let parse = || read(name, text).unwrap_or_else(|report| panic!("{report}"));
    Some(CACHE[index].get_or_init(parse))
}

/// Finds the built-in incident that a scenario models, even with changed settings.
pub fn of(scenario: &Scenario) -> Option<&'static Incident> {
    let has_title = |text| builtin::field(text, "title") == Some(&scenario.title);
    let (name, _) = INCIDENTS.iter().find(|(_, text)| has_title(text))?;
    find(name).filter(|incident| incident.can_measure(scenario))
}
