//! Checks that a simulated incident reproduces the times and facts that its sources document.
//!
//! An incident file makes three kinds of claim about a run:
//!
//! - Each step (an event of the timeline) occurs after its causes, and near its documented time.
//! - Each fact, such as the length of the outage, passes its test.
//! - Each what-if (a change to the scenario) has the result that the file states.
//!
//! A false claim becomes a `Problem`, whose path of fields and list items locates it in the file.
//! Times called `at` or `sample` of type `usize` are indices of the run's periodic samples.

use faultlab_protocols::protocols::mesh::HealthCheckSpec;

use super::{IncidentRun, Rerun, Step, Test};
use crate::Problem;
use crate::parse::source_map::Step::{Field, Item};

/// How a run differs from a documented fact.
pub struct Mismatch {
    found: String,
    expected: String,
}

impl IncidentRun {
    /// Lists the documented times and facts that the run fails to reproduce, and the what-ifs that
    /// miss their stated results. The run must be complete.
    pub fn source_mismatches(&self) -> Vec<Problem> {
        let incident = self.incident;
        let steps = (0..incident.steps().count()).filter_map(|index| self.step_problem(index));
        let facts = (0..incident.facts.len()).filter_map(|index| self.fact_problem(index));
        let results = (0..incident.what_ifs.len()).filter_map(|index| self.result_problem(index));
        steps.chain(facts).chain(results).collect()
    }

    fn fact_problem(&self, index: usize) -> Option<Problem> {
        let fact = &self.incident.facts[index];
        let Mismatch { found, expected } = self.missed_fact(&fact.test)?;
        let path = [Field("facts"), Item(index), Field("test")];
        Some(Problem::at(&path, format!("the run misses \"{}\": {found}", fact.says), expected))
    }

    /// Reruns a what-if, and reports the first test of its stated result that fails.
    fn result_problem(&self, index: usize) -> Option<Problem> {
        let incident = self.incident;
        let what_if = &incident.what_ifs[index];
        let result = what_if.result.as_ref()?;
        let scenario = incident.scenario_with(&[index]).ok()?;
        let run = Rerun::new(incident, scenario, incident.seed).finish();

        for (test_index, test) in result.tests.iter().enumerate() {
            if let Some(Mismatch { found, expected }) = run.missed_fact(test) {
                let path = [
                    Field("what_ifs"),
                    Item(index),
                    Field("result"),
                    Field("tests"),
                    Item(test_index),
                ];
                let message = format!("the what-if `{}` has another result: {found}", what_if.name);
                return Some(Problem::at(&path, message, expected));
            }
        }
        None
    }

    /// Reports a step that is missing from the run, or that occurs when it should not.
    fn step_problem(&self, index: usize) -> Option<Problem> {
        let step = self.incident.step(index);
        let problem = match self.occurred_at(index) {
            Some(at) => self.occurrence_problem(step, at)?,
            None if step.only_in_what_ifs => return None,
            None => self.missing_step_problem(step),
        };
        Some(problem.under(&self.incident.step_path(index)))
    }

    fn missing_step_problem(&self, step: &Step) -> Problem {
        let message = format!("the step `{}` never appears", step.id);
        let expected = "a condition that becomes true, or `only_in_what_ifs: true`";
        let help = format!(
            "a scenario's durations are simulated time, so the default health check takes {} on \
             this clock to notice a failure",
            self.incident.real_duration(HealthCheckSpec::default().report_timeout().0)
        );
        Problem { help: Some(help), ..Problem::at(&[Field("when")], message, expected) }
    }

    /// Checks that a step may occur at the sample `at`: without a what-if, after its causes, and
    /// near its documented time.
    fn occurrence_problem(&self, step: &Step, at: usize) -> Option<Problem> {
        let clock = &self.incident.clock;
        let message = format!("the step `{}` appears at {}", step.id, clock.label_at(at));
        if step.only_in_what_ifs {
            let expected = "it not to appear without a what-if";
            return Some(Problem::at(&[Field("when")], message, expected));
        }
        if let Some(cause) = step.because.iter().find(|cause| !self.has_occurred_by(cause, at)) {
            let expected = format!("it after its cause `{cause}`");
            return Some(Problem::at(&[Field("because")], message, expected));
        }
        if let Some(time) = &step.time
            && clock.minutes_off(at, time.at) > u64::from(time.within)
        {
            let documented = clock.label(time.at);
            let expected =
                format!("{documented} ± {} min, as documented by {}", time.within, time.by);
            return Some(Problem::at(&[Field("time")], message, expected));
        }
        None
    }

    /// Runs the test of a fact or of a what-if's result. Returns `None` if the test passes.
    pub fn missed_fact(&self, test: &Test) -> Option<Mismatch> {
        let incident = self.incident;
        match test {
            Test::Point { gauge, at, is: expected, within } => {
                let sample = incident.clock.sample(*at);
                if (self.value(gauge, sample) - expected).abs() > *within {
                    let found = format!("{} at {at}", self.describe_gauge(gauge, sample));
                    let expected = incident.format_gauge(gauge, *expected);
                    let within = incident.format_gauge(gauge, *within);
                    return Some(Mismatch { found, expected: format!("{expected} ± {within}") });
                }
            }
            Test::Holds { at, when } => {
                let sample = incident.clock.sample(*at);
                if !self.holds(when, sample) {
                    let found =
                        format!("{} at {at}", self.describe_gauges(when, sample).join(", "));
                    let expected = "the condition to hold at that time".to_owned();
                    return Some(Mismatch { found, expected });
                }
            }
            Test::Figure { name, is: expected, within } => {
                let value = self.statistic(&incident.figures.get(name)?.is);
                if (value - expected).abs() > *within {
                    return Some(Mismatch {
                        found: format!("`{name}` is {value}"),
                        expected: format!("{expected} ± {within}"),
                    });
                }
            }
        }
        None
    }
}
