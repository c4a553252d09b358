//! Checks that a simulated incident reproduces the times and facts that its sources document.

use super::{IncidentRun, Rerun, Test};
use crate::lab::Problem;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::protocols::mesh::CheckSpec;

impl IncidentRun {
    /// Lists the documented times and facts that the run fails to reproduce, and the what-ifs that
    /// miss their stated results. The run must be complete.
    pub fn source_mismatches(&self) -> Vec<Problem> {
        let steps = (0..self.incident.steps().count()).filter_map(|step| self.missed_step(step));
        let facts = self.incident.facts.iter().enumerate().filter_map(|(index, fact)| {
            let (found, expected) = self.missed_fact(&fact.test)?;
            let path = [Field("facts"), Item(index), Field("test")];
            Some(Problem::at(&path, format!("the run misses \"{}\": {found}", fact.says), expected))
        });
        let results = (0..self.incident.what_ifs.len()).filter_map(|it| self.missed_result(it));
        steps.chain(facts).chain(results).collect()
    }

    /// Reruns a what-if, and reports the first test of its stated result that fails.
    fn missed_result(&self, index: usize) -> Option<Problem> {
        let (incident, what_if) = (self.incident, &self.incident.what_ifs[index]);
        let tests = &what_if.result.as_ref()?.tests;
        let run =
            Rerun::new(incident, incident.scenario_with(&[index]).ok()?, incident.seed).finish();
        tests.iter().enumerate().find_map(|(place, test)| {
            let (found, expected) = run.missed_fact(test)?;
            let path =
                [Field("what_ifs"), Item(index), Field("result"), Field("tests"), Item(place)];
            let message = format!("the what-if `{}` has another result: {found}", what_if.name);
            Some(Problem::at(&path, message, expected))
        })
    }

    fn missed_step(&self, index: usize) -> Option<Problem> {
        let (incident, clock) = (self.incident, &self.incident.clock);
        let step = incident.step(index);
        let place = match index.checked_sub(incident.cascade.len()) {
            None => [Field("cascade"), Item(index)],
            Some(index) => [Field("recovery"), Item(index)],
        };
        let problem = |field, found: String, expected: String| {
            let message = format!("the step `{}` {found}", step.id);
            Some(Problem::at(&[Field(field)], message, expected).under(&place))
        };
        let Some(at) = self.occurred_at(index) else {
            let expected = "a condition that becomes true, or `only_in_what_ifs: true`".to_owned();
            let help = format!(
                "a scenario's durations are simulated time, so the default health check takes {} \
                 on this clock to notice a failure",
                incident.real_duration(CheckSpec::default().within().0)
            );
            return problem("when", "never appears".into(), expected)
                .map(|problem| Problem { help: Some(help), ..problem })
                .filter(|_| !step.only_in_what_ifs);
        };
        let found = format!("appears at {}", clock.label_at(at));
        if step.only_in_what_ifs {
            return problem("when", found, "it not to appear without a what-if".to_owned());
        }
        let is_later = |id: &&String| {
            incident.step_index(id).and_then(|cause| self.occurred_at(cause)).is_none_or(|c| c > at)
        };
        if let Some(cause) = step.because.iter().find(is_later) {
            return problem("because", found, format!("it after its cause `{cause}`"));
        }
        let time = step.time.as_ref()?;
        let is_missed = clock.minutes_off(at, time.at) > u64::from(time.within);
        let expected =
            format!("{} ± {} min, as documented by {}", clock.label(time.at), time.within, time.by);
        problem("time", found, expected).filter(|_| is_missed)
    }

    /// Checks the run against one documented fact about the real outage. On a mismatch, returns the
    /// actual and the expected value as text.
    pub fn missed_fact(&self, test: &Test) -> Option<(String, String)> {
        let incident = self.incident;
        match test {
            Test::Point { gauge, at, is, within } => {
                let sample = incident.clock.sample(*at);
                let [is_text, within_text] = [is, within].map(|v| incident.format_gauge(gauge, *v));
                ((self.value(gauge, sample) - is).abs() > *within).then(|| {
                    let found = format!("{} at {at}", self.describe_gauge(gauge, sample));
                    (found, format!("{is_text} ± {within_text}"))
                })
            }
            Test::Holds { at, when } => {
                let sample = incident.clock.sample(*at);
                (!self.holds(when, sample)).then(|| {
                    let found =
                        format!("{} at {at}", self.describe_gauges(when, sample).join(", "));
                    (found, "the condition to hold at that time".to_owned())
                })
            }
            Test::Figure { name, is, within } => {
                let value = self.statistic(&incident.figures.get(name)?.is);
                ((value - is).abs() > *within)
                    .then(|| (format!("`{name}` is {value}"), format!("{is} ± {within}")))
            }
        }
    }
}
