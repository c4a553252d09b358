//! A complete scenario file: the scenario, plus the expected outcomes of what-if changes. This lets
//! a file test which mitigations help and which do not.
//!
//! Each what-if maps setting overrides to the expected outcome:
//!
//! ```text
//! what_if: {"api.db.pool = 20": Held("served")},
//! ```

use std::fmt;
use std::ops::ControlFlow;

use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_sim::{Instant, TraceLevel};

use super::expectations::Judgement;
use super::validate::{EXPECTATIONS_MAX, check_count};
use super::{Expectation, Scenario, default_bound, overrides, resolve_service_graph};
use crate::Trial;
use crate::parse::source_map::Step::{Entry, Field, Item};
use crate::parse::translate_ron_errors::Wording;
use crate::parse::{self, Problem, Report, source_map};

/// The name of the one top-level field of a scenario file that is not a field of `Scenario` and is
/// parsed separately.
const WHAT_IF_FIELD: &str = "what_if";

/// The contents of a scenario file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioFile {
    /// The base scenario.
    pub scenario: Scenario,
    /// The variants of the scenario, each with changed settings and an expected outcome, in file
    /// order.
    pub what_if: Vec<WhatIf>,
}

/// A change of settings and its expected outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WhatIf {
    /// The overrides, such as `api.db.pool = 20`.
    pub change: String,
    /// The scenario with the overrides applied. Its `expect` list holds only the outcome that this
    /// what-if expects.
    pub scenario: Scenario,
}

impl WhatIf {
    /// Returns the expected outcome.
    pub fn expect(&self) -> &Expectation {
        &self.scenario.expect[0]
    }

    /// Runs the changed scenario and returns whether the expectation is met.
    pub fn is_met(&self, seed: u64) -> bool {
        self.judge(seed).is_met()
    }

    pub fn judge(&self, seed: u64) -> Judgement {
        let end = Instant(self.scenario.until.0);
        let mut trial = Trial::new(&self.scenario, seed, TraceLevel::Milestones);
        trial.run(end, |_, _| ControlFlow::Continue(()));
        self.expect().judge(trial.oracles(), end)
    }

    /// Returns the same change and expectation, applied to another scenario.
    ///
    /// # Errors
    /// Fails with the reason if that scenario lacks the setting or the property.
    pub fn applied_to(&self, scenario: &Scenario) -> Result<WhatIf, String> {
        // The index only locates a problem in a file.
        build_what_if(scenario, 0, &self.change, self.expect()).map_err(|problem| problem.message)
    }
}

impl fmt::Display for WhatIf {
    /// Formats the what-if in file syntax: `"api.db.pool = 20": Held("served")`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.change, self.expect())
    }
}

/// Parses and validates a scenario file, including its what-ifs.
///
/// # Errors
/// Fails if the text is not a valid scenario, reporting the file, line, column, offending text and
/// what was expected.
pub fn read_scenario_file(name: &str, text: &str) -> Result<ScenarioFile, Report> {
    let Some(source_map::FieldRanges { field, value }) =
        source_map::locate_field(text, WHAT_IF_FIELD)
    else {
        return Ok(ScenarioFile { scenario: read(name, text, text)?, what_if: Vec::new() });
    };

    // Parse the scenario and the what-ifs separately, each from a copy of the text in which the
    // other is blanked out.
    let scenario_text = source_map::blank_out(text, |offset| field.contains(&offset));
    if let Some(duplicate) = source_map::locate_field(&scenario_text, WHAT_IF_FIELD) {
        let field_name = duplicate.field.start..duplicate.field.start + WHAT_IF_FIELD.len();
        let wording =
            Wording::new(format!("the field `{WHAT_IF_FIELD}` is given twice"), "each field once");
        return Err(parse::report(name, text, field_name, &wording));
    }
    let scenario = read(name, text, &scenario_text)?;

    let what_if_text = source_map::blank_out(text, |offset| !value.contains(&offset));
    let changes: Named<Expectation> = parse::read_part(name, text, &what_if_text)?;
    let what_if =
        build_what_ifs(&scenario, &changes).map_err(|problem| problem.report(name, text))?;
    Ok(ScenarioFile { scenario, what_if })
}

/// Parses and validates the scenario in `part`, which is the file's `text` without its what-ifs.
fn read(name: &str, text: &str, part: &str) -> Result<Scenario, Report> {
    let mut scenario: Scenario = parse::read_part(name, text, part)?;
    resolve_service_graph::infer_node_count(&mut scenario, name, text)?;
    // If several properties share a name, pick the one that this protocol's oracles check.
    for expectation in &mut scenario.expect {
        expectation.resolve(scenario.protocol.entry().properties);
    }
    scenario.check().map_err(|problem| problem.report(name, text))?;

    // The default liveness bound depends on the protocol, so the deserializer cannot supply it.
    // Only the text shows whether the file sets its own.
    let has_liveness_bound = source_map::locate_field(part, "bounds")
        .is_some_and(|bounds| source_map::has_field(&part[bounds.value], "progress_within"));
    if !has_liveness_bound {
        scenario.bounds.progress_within = default_bound::progress_within(&scenario);
    }
    Ok(scenario)
}

/// Builds a variant of `scenario` for each entry of the file's `what_if` map. Fails if an entry
/// names an unknown setting or property.
fn build_what_ifs(
    scenario: &Scenario,
    changes: &Named<Expectation>,
) -> Result<Vec<WhatIf>, Problem> {
    check_count(&[Field(WHAT_IF_FIELD)], changes.0.len(), EXPECTATIONS_MAX, "changes")?;
    changes
        .iter()
        .enumerate()
        .map(|(index, (change, expectation))| build_what_if(scenario, index, change, expectation))
        .collect()
}

fn build_what_if(
    scenario: &Scenario,
    index: usize,
    change: &str,
    expectation: &Expectation,
) -> Result<WhatIf, Problem> {
    // Drop the base scenario's expectations and its place in the `faultlab matrix` table, which no
    // longer apply once its settings change.
    let base = Scenario { cell: None, expect: Vec::new(), ..scenario.clone() };
    let mut changed = overrides::set(&base, change).map_err(|error| Problem {
        path: vec![Field(WHAT_IF_FIELD), Entry(index)],
        message: format!("`{}`: {}", error.setting, error.wording.message),
        expected: error.wording.expected,
        help: error.wording.help,
    })?;

    changed.expect.push(expectation.clone());
    changed.expect[0].resolve(changed.protocol.entry().properties);
    // Validate the new expectation, and report any error at its property name in the what-if.
    let property_path = vec![Field(WHAT_IF_FIELD), Entry(index), Item(0)];
    changed.check().map_err(|problem| Problem { path: property_path, ..problem })?;
    Ok(WhatIf { change: change.to_owned(), scenario: changed })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read_scenario;
    use crate::scenario::builtin;

    fn with(what_if: &str) -> String {
        let text = builtin::find("mesh-steady").expect("it is there");
        let at = text.find("    until: \"20s\"").expect("it says when it ends");
        format!("{}    what_if: {what_if},\n{}", &text[..at], &text[at..])
    }

    #[test]
    fn both_parsers_accept_what_ifs() {
        let text = with("{\"api.db.pool = 20\": Held(\"served\")}");
        let plain = read_scenario("x", builtin::find("mesh-steady").expect("it is there"));
        assert_eq!(read_scenario("x", &text), plain);
        let found = read_scenario_file("x", &text).expect("it is good").what_if;
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].to_string(), "\"api.db.pool = 20\": Held(\"served\")");
    }

    #[test]
    fn errors_point_to_their_original_location() {
        for (what_if, found, says) in [
            ("{\"api.db.pol = 20\": Held(\"served\")}", "\"api.db.pol = 20\"", "`pool`?"),
            ("{\"api.db.pool = 20\": Held(\"srved\")}", "\"srved\"", "`served`?"),
            ("{\"api.db.pool = 20\": Hold(\"served\")}", "Hold", "`Held`"),
            ("[1]", "[", "expected"),
            ("{}, what_if: {}", "what_if", "given twice"),
        ] {
            let text = with(what_if);
            let report = read_scenario("mine.ron", &text).expect_err("it is wrong");
            assert_eq!(&*report.found, found, "{report}");
            assert!(report.to_string().contains(says), "{report}");
            let line = text.lines().nth(report.line as usize - 1).unwrap_or_default();
            assert!(report.to_string().contains(line.trim()), "{report}");
        }
        let text = with("{\"api.copies = 8\": Held(\"served\")}").replace("20s", "2h");
        let report = read_scenario("mine.ron", &text).expect_err("it is too long");
        assert_eq!(&*report.found, "\"2h\"", "{report}");
    }
}
