//! Validates the metrics (`measures`) and live data (`shows`) that a lesson step displays.

use super::{Validator, predicates};
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::format::diagrams_and_metrics::{LiveData, Measure};

/// Maximum number of metrics that one step may display. More would not fit side by side in 80
/// columns.
const METRICS_MAX: usize = 3;

impl Validator<'_> {
    /// Validates the metrics that a lesson step displays (its `measures` field).
    pub(crate) fn check_metrics(&mut self, measures: &[Measure], path: &[Step]) {
        if measures.len() > METRICS_MAX {
            let message = format!("{} measures are too many for one step", measures.len());
            self.report(path, "measures", message, format!("at most {METRICS_MAX}"));
        }
        for (index, measure) in measures.iter().enumerate() {
            self.check_metric(measure, &[path, &[Field("measures"), Item(index)]].concat());
        }
    }

    fn check_metric(&mut self, measure: &Measure, path: &[Step]) {
        let at = |index| [path, &[Item(index)]].concat();
        let (scope, problems) = (&self.scope, &mut self.problems);
        match measure {
            Measure::Queue(who) => predicates::check_node_selector(who, &at(0), scope, problems),
            Measure::Count(_, condition) | Measure::Time(_, condition) => {
                predicates::check_predicate(condition, &at(1), scope, problems);
            }
            Measure::Ongoing(_, property) => {
                predicates::check_predicate(
                    &Predicate::Found(property.clone()),
                    path,
                    scope,
                    problems,
                );
            }
            Measure::After(name, measure) => {
                predicates::check_event_exists(name, &at(0), scope, problems);
                self.check_metric(measure, &at(1));
            }
            _ => {}
        }
    }

    /// Validates the live data, such as a queue length, that a lesson step displays (its `shows`
    /// field).
    pub fn live_data(&mut self, all: &[LiveData], path: &[Step]) {
        for (k, shown) in all.iter().enumerate() {
            let path = [path, &[Field("shows"), Item(k)]].concat();
            match shown {
                LiveData::Values { since, .. } => {
                    let path = [&path[..], &[Field("since")]].concat();
                    predicates::check_event_exists(since, &path, &self.scope, &mut self.problems);
                }
                LiveData::Queue(who) => {
                    predicates::check_node_selector(
                        who,
                        &[&path[..], &[Item(0)]].concat(),
                        &self.scope,
                        &mut self.problems,
                    );
                }
            }
        }
    }
}
