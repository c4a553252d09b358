//! Checks that a simulated incident reproduces the times and facts that its sources document.

use super::{IncidentRun, Test};
use crate::lab::Problem;
use crate::lab::parse::source_map::Step::{Field, Item};

impl IncidentRun {
    /// Lists the documented times and facts that the run fails to reproduce. The run must be
    /// complete.
    pub fn source_mismatches(&self) -> Vec<Problem> {
        let steps = (0..self.incident.steps().count()).filter_map(|step| self.missed_step(step));
        let facts = self.incident.facts.iter().enumerate().filter_map(|(index, fact)| {
            let (found, expected) = self.missed_fact(&fact.test)?;
            let path = [Field("facts"), Item(index), Field("test")];
            Some(Problem::at(&path, format!("the run misses \"{}\": {found}", fact.says), expected))
        });
        steps.chain(facts).collect()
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
            return problem("when", "never appears".into(), expected)
                .filter(|_| !step.only_in_what_ifs);
        };
        let found = format!("appears at {}", clock.time(at));
        if step.only_in_what_ifs {
            return problem("when", found, "it not to appear on the real day".to_owned());
        }
        let is_later = |id: &&String| {
            incident.step_index(id).and_then(|cause| self.occurred_at(cause)).is_none_or(|c| c > at)
        };
        if let Some(cause) = step.because.iter().find(is_later) {
            return problem("because", found, format!("it after its cause `{cause}`"));
        }
        let time = step.time.as_ref()?;
        let is_missed = clock.minutes_off(at, time.at) > u64::from(time.within);
        let expected = format!("{} ± {} min, as documented by {}", time.at, time.within, time.by);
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
