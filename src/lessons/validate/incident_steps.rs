//! Validates the lesson steps about a real-world incident (`Classify` and `Choose`).

use super::Validator;
use crate::incidents;
use crate::incidents::Incident;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lessons::format::incident_steps::{Choose, Classify};

impl Validator<'_> {
    fn incident(&mut self, path: &[Step]) -> Option<&'static Incident> {
        let incident = incidents::of(self.scenario);
        if incident.is_none() {
            let expected = "a lesson with a scenario such as `Named(\"facebook-2021\")`";
            self.report(path, "name", "this kind of step needs a built-in incident", expected);
        }
        incident
    }

    pub(crate) fn check_classify_step(&mut self, asked: &Classify, path: &[Step]) {
        self.check_text(&asked.text, path, "text", false);
        let Some(incident) = self.incident(path) else { return };
        let step = incident.step_index(&asked.step).map(|step| incident.step(step));
        if step.is_none_or(|step| step.class.is_none() || step.role.is_none()) {
            let known = incident.cascade.iter().map(|step| step.id.as_str());
            let path = [path, &[Field("step")]].concat();
            self.problems.push(unknown_name_error(
                &path,
                &asked.step,
                "a step of the cascade",
                known,
            ));
        }
    }

    pub(crate) fn check_choose_step(&mut self, task: &Choose, path: &[Step]) {
        self.check_text(&task.task, path, "task", false);
        let Some(incident) = self.incident(path) else { return };
        let at = |steps: &[Step]| [path, steps].concat();
        self.problems.extend(incident.what_ifs_named(&task.offers, &at(&[Field("offers")])).err());
        for (index, name) in task.solution.iter().enumerate() {
            if !task.offers.contains(name) {
                let (path, offers) = (at(&[Field("solution"), Item(index)]), task.offers.iter());
                self.problems.push(unknown_name_error(
                    &path,
                    name,
                    "on offer",
                    offers.map(String::as_str),
                ));
            }
        }
        for name in task.goal.keys().filter(|name| incident.figures.get(name).is_none()) {
            let path = at(&[Field("goal")]);
            self.problems.push(unknown_name_error(
                &path,
                name,
                "a figure",
                incident.figures.names(),
            ));
        }
        if !(1..=task.budget).contains(&task.solution.len()) {
            let expected = format!("1 to {} changes", task.budget);
            self.report(path, "solution", "the solution does not fit the budget", expected);
        }
    }
}
