//! How lessons, talks and incidents refer to the scenario that they run.
//!
//! A built-in name may be *pinned* to a release, as in `facebook-2021@0.3.0`, to get the scenario
//! as that release had it. A `path` locates the reference in its file, for error messages.

use faultlab_protocols::protocols::ProtocolSpec;
use serde::{Deserialize, Serialize};

use super::Incident;
use crate::parse::source_map::Step;
use crate::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::scenario::{builtin, overrides, revisions};
use crate::{Problem, Scenario, incidents, read_scenario};

/// The scenario of a lesson, talk or incident, either written inline or referred to by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "World")]
pub enum ScenarioRef {
    /// A scenario that is written in the file itself.
    Inline(Box<Scenario>),
    /// The name of a built-in scenario. It is replaced with [`ScenarioRef::Inline`] when the file
    /// is read.
    Named(String),
    /// The name of a built-in incident, and the names of the what-ifs (hypothetical changes) to
    /// apply to its scenario. It is replaced with [`ScenarioRef::Inline`] when the file is read.
    WhatIf(String, Vec<String>),
    /// The scenario of the given incident. Used only by talks that are generated from an incident
    /// file.
    #[doc(hidden)]
    #[serde(skip)]
    Incident(&'static Incident),
}

impl ScenarioRef {
    /// Looks up a scenario that is given by name, and replaces the name with the scenario itself.
    ///
    /// # Errors
    /// Returns an error at `path` if nothing has that name.
    pub fn resolve(&mut self, path: &[Step]) -> Result<(), Problem> {
        let scenario = match self {
            ScenarioRef::Named(name) => built_in(name, path)?,
            ScenarioRef::WhatIf(name, what_ifs) => with_what_ifs(name, what_ifs, path)?,
            ScenarioRef::Inline(scenario) => {
                // A service graph may omit its number of nodes, so derive the number from its
                // services.
                if scenario.nodes == 0
                    && let ProtocolSpec::Mesh(spec) = &scenario.protocol
                {
                    scenario.nodes = spec.services.nodes();
                }
                return Ok(());
            }
            ScenarioRef::Incident(_) => return Ok(()),
        };
        *self = ScenarioRef::Inline(Box::new(scenario));
        Ok(())
    }

    /// Returns the scenario.
    ///
    /// # Panics
    /// Panics on a name that [`ScenarioRef::resolve`] has not resolved.
    pub fn scenario(&self) -> &Scenario {
        match self {
            ScenarioRef::Inline(scenario) => scenario,
            ScenarioRef::Incident(incident) => incident.scenario(),
            ScenarioRef::Named(name) | ScenarioRef::WhatIf(name, _) => {
                panic!("`{name}` was not resolved")
            }
        }
    }

    /// Returns the incident that the scenario models, if any.
    pub fn incident(&self) -> Option<&'static Incident> {
        match self {
            ScenarioRef::Incident(incident) => Some(incident),
            _ => incidents::of(self.scenario()),
        }
    }
}

/// Reads a built-in scenario, whose name may be pinned to a release.
fn built_in(pinned: &str, path: &[Step]) -> Result<Scenario, Problem> {
    let (name, release) = revisions::split(pinned);
    let valid_names = faultlab_assets::SCENARIOS.iter().map(|(name, _)| *name);
    let current = builtin::find(name)
        .ok_or_else(|| unknown_name_error(path, name, "a built-in scenario", valid_names))?;
    let text = match release {
        None => current,
        Some(release) => revisions::find(name, release)
            .ok_or_else(|| unknown_name_error(path, release, "a release", revisions::releases()))?,
    };
    Ok(read_scenario(name, text).expect("built-in scenarios are valid"))
}

/// Applies what-ifs to a built-in incident, whose name may be pinned to a release.
fn with_what_ifs(pinned: &str, what_ifs: &[String], path: &[Step]) -> Result<Scenario, Problem> {
    let (name, release) = revisions::split(pinned);
    let incident = incidents::find(name)
        .ok_or_else(|| unknown_name_error(path, name, "a built-in incident", incidents::names()))?;
    let indices = incident.what_ifs_named(what_ifs, path)?;
    let Some(release) = release else {
        return incident
            .scenario_with(&indices)
            .map_err(|error| Problem::at(path, error.wording.message, error.wording.expected));
    };

    // The name is pinned, so apply the what-ifs to the earlier release's scenario.
    let mut scenario = built_in(pinned, path)?;
    for index in indices {
        let what_if = &incident.what_ifs[index];
        let settings = revisions::former_what_if(name, &what_if.name, release);
        let Some(changed) = with_applicable_settings(&scenario, settings.unwrap_or(&what_if.set))
        else {
            let message = format!("the what-if `{}` does not fit `{pinned}`", what_if.name);
            return Err(Problem::at(path, message, "a later release"));
        };
        scenario = changed;
    }
    Ok(scenario)
}

/// Applies those of a what-if's settings that an earlier release's scenario accepts, if there are
/// any. Today's what-if may also change services that were added later.
fn with_applicable_settings(scenario: &Scenario, settings: &str) -> Option<Scenario> {
    let applicable: Vec<&str> = overrides::settings(settings)
        .filter(|setting| overrides::set(scenario, setting).is_ok())
        .collect();
    if applicable.is_empty() {
        return None;
    }
    overrides::set(scenario, &applicable.join(",")).ok()
}

/// Builds the error for a `name` that is not in `valid_names`, suggesting the closest match.
pub fn unknown_name_error<'a>(
    path: &[Step],
    name: &str,
    what: &str,
    valid_names: impl IntoIterator<Item = &'a str>,
) -> Problem {
    let valid_names: Vec<&str> = valid_names.into_iter().collect();
    let expected = if valid_names.is_empty() { what.to_owned() } else { one_of(&valid_names) };
    let mut problem = Problem::at(path, format!("`{name}` isn't {what}"), expected);
    problem.help = did_you_mean(name, &valid_names);
    problem
}
