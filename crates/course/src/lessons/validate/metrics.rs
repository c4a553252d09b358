//! Validates the metrics (`measures`) and live data (`shows`) that an exercise step displays.
//!
//! `path` locates a value in the exercise file, for error messages. `index_path(path, 1)` extends
//! it to the second argument of a variant, such as the predicate in `Count("label", predicate)`.

use faultlab_lab::parse::source_map::Step;

use super::{Validator, field_path, index_path, item_path};
use crate::lessons::conditions::predicate::Predicate;
use crate::lessons::format::diagrams_and_metrics::{LiveData, Measure};

/// Maximum number of metrics that one step may display. More would not fit side by side in 80
/// columns.
const METRICS_MAX: usize = 3;

impl Validator<'_> {
    /// Validates the metrics that an exercise step displays (its `measures` field).
    pub(super) fn check_metrics(&mut self, measures: &[Measure], path: &[Step]) {
        if measures.len() > METRICS_MAX {
            let message = format!("{} measures are too many for one step", measures.len());
            self.report(path, "measures", message, format!("at most {METRICS_MAX}"));
        }
        for (index, measure) in measures.iter().enumerate() {
            self.check_metric(measure, &item_path(path, "measures", index));
        }
    }

    fn check_metric(&mut self, measure: &Measure, path: &[Step]) {
        match measure {
            Measure::Queue(selector) => self.check_node_selector(selector, &index_path(path, 0)),
            Measure::Count(_, condition) | Measure::Time(_, condition) => {
                self.check_predicate(condition, &index_path(path, 1));
            }
            Measure::Ongoing(_, property) => {
                // `Found` takes a property name too, so its check reports an unknown one.
                self.check_predicate(&Predicate::Found(property.clone()), path);
            }
            Measure::After(event, measure) => {
                self.check_event_in_this_run(event, &index_path(path, 0));
                self.check_metric(measure, &index_path(path, 1));
            }
            _ => {}
        }
    }

    /// Validates the live data, such as a queue length, that an exercise step displays (its `shows`
    /// field).
    pub(super) fn check_live_data(&mut self, requested: &[LiveData], path: &[Step]) {
        for (index, data) in requested.iter().enumerate() {
            let path = item_path(path, "shows", index);
            match data {
                LiveData::Values { since, .. } => {
                    self.check_event_in_this_run(since, &field_path(&path, "since"));
                }
                LiveData::Queue(selector) => {
                    self.check_node_selector(selector, &index_path(&path, 0));
                }
            }
        }
    }
}
