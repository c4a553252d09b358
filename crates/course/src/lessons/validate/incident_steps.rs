//! Validates the exercise steps about a real-world incident (`Classify` and `Choose`).
//!
//! A `Classify` step must name an event of the incident's failure cascade that has a class and a
//! role. A `Choose` step must offer existing *what-ifs* (changes to rerun the incident with), and
//! its goal must name existing *figures* (the incident's metrics). `path` locates the step in the
//! file.

use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::incidents::{self, Incident};
use faultlab_lab::parse::source_map::Step;

use super::{Validator, field_path, item_path};
use crate::lessons::format::incident_steps::{Choose, Classify};

impl Validator<'_> {
    /// Returns the incident that the exercise is about, or reports that it has none.
    fn require_incident(&mut self, path: &[Step]) -> Option<&'static Incident> {
        let incident = incidents::of(self.scenario);
        if incident.is_none() {
            let expected = "a lesson with a scenario such as `Named(\"facebook-2021\")`";
            self.report(path, "name", "this kind of step needs a built-in incident", expected);
        }
        incident
    }

    pub(super) fn check_classify_step(&mut self, classify: &Classify, path: &[Step]) {
        self.check_text(&classify.text, path, "text");
        let Some(incident) = self.require_incident(path) else { return };

        let event = incident.step_index(&classify.step).map(|index| incident.step(index));
        let has_right_answer =
            event.is_some_and(|event| event.class.is_some() && event.role.is_some());
        if !has_right_answer {
            let known = incident.cascade.iter().map(|event| event.id.as_str());
            let path = field_path(path, "step");
            let problem = unknown_name_error(&path, &classify.step, "a step of the cascade", known);
            self.problems.push(problem);
        }
    }

    pub(super) fn check_choose_step(&mut self, task: &Choose, path: &[Step]) {
        self.check_text(&task.task, path, "task");
        let Some(incident) = self.require_incident(path) else { return };

        if let Err(problem) = incident.what_ifs_named(&task.offers, &field_path(path, "offers")) {
            self.problems.push(problem);
        }
        for (index, name) in task.solution.iter().enumerate() {
            if !task.offers.contains(name) {
                let path = item_path(path, "solution", index);
                let offers = task.offers.iter().map(String::as_str);
                self.problems.push(unknown_name_error(&path, name, "on offer", offers));
            }
        }
        for name in task.goal.keys() {
            if incident.figures.get(name).is_none() {
                let path = field_path(path, "goal");
                let figures = incident.figures.names();
                self.problems.push(unknown_name_error(&path, name, "a figure", figures));
            }
        }
        if !(1..=task.budget).contains(&task.solution.len()) {
            let expected = format!("1 to {} changes", task.budget);
            self.report(path, "solution", "the solution does not fit the budget", expected);
        }
    }
}
