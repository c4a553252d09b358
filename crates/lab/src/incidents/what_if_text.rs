//! Says whose idea a what-if is, what it assumes and what it changes in the outcome.
//!
//! A what-if is a named change to an incident's scenario, and the *baseline* is the run without
//! any. A *step* is an event of the timeline, and the *cascade* is the steps from fault to failure.

use super::IncidentRun;
use super::format::{Step, WhatIf};

impl WhatIf {
    pub fn title(&self) -> &str {
        self.title.as_deref().unwrap_or(&self.name)
    }

    /// Describes the change. A source's idea is kept apart from the values that simulate it.
    pub fn description(&self) -> String {
        let change = match &self.proposed_by {
            Some(source) => format!("Proposed by {source}: {}", self.says),
            None => self.says.clone(),
        };
        match &self.assumes {
            Some(assumed) => format!("{change} Assumed: {assumed}."),
            None if self.proposed_by.is_some() => format!("{change} Simulated as: {}.", self.set),
            None => change,
        }
    }
}

impl IncidentRun {
    /// Explains a combination of what-ifs in which one cancels out another. Suppose that what-if A
    /// alone adds a step to the timeline, but B prevents the cause of that step. For A and B
    /// together, this names the step and its missing cause.
    fn explain_averted_step(&self, what_ifs: &[usize]) -> Option<String> {
        let incident = self.incident;
        let step = what_ifs.iter().find_map(|&what_if| self.first_averted_step(what_if))?;
        let missing_cause = step
            .because
            .iter()
            .filter_map(|id| incident.step_index(id))
            .find(|&cause| self.occurred_at(cause).is_none())?;
        Some(format!(
            "\"{}\" does not occur, because its cause does not: \"{}\".",
            step.says,
            incident.step(missing_cause).says
        ))
    }

    /// Finds the first step that this run lacks, among those that `what_if` adds when applied
    /// alone.
    fn first_averted_step(&self, what_if: usize) -> Option<&'static Step> {
        let incident = self.incident;
        let scenario = incident.scenario_with(&[what_if]).ok()?;
        let run_alone = incident.stored_run(&scenario, incident.seed)?;
        run_alone
            .timeline()
            .into_iter()
            .filter(|event| self.occurred_at(event.step).is_none())
            .map(|event| incident.step(event.step))
            .find(|step| step.only_in_what_ifs)
    }

    /// Finds the first step of the cascade that occurs in this run, but not in `other`.
    fn first_step_missing_from(&self, other: &IncidentRun) -> Option<&'static Step> {
        let missing = self.timeline().into_iter().find(|event| {
            event.step < self.incident.cascade.len() && other.occurred_at(event.step).is_none()
        })?;
        Some(self.incident.step(missing.step))
    }

    /// Explains the result of this complete run, to which `what_ifs` were applied.
    ///
    /// The result that the file states for a what-if is tested only with that what-if alone. In any
    /// other case, the explanation comes from comparing the steps of the runs.
    pub fn what_if_result(&self, what_ifs: &[usize]) -> String {
        let incident = self.incident;
        if let [only] = what_ifs
            && let Some(result) = &incident.what_ifs[*only].result
        {
            return result.says.clone();
        }
        if let Some(explanation) = self.explain_averted_step(what_ifs) {
            return explanation;
        }

        let baseline = incident.actual_run();
        if let Some(added) = self.first_step_missing_from(&baseline) {
            format!("It adds the step \"{}\".", added.says)
        } else if let Some(prevented) = baseline.first_step_missing_from(self) {
            format!("The first step that it prevents is \"{}\".", prevented.says)
        } else {
            "Every step of the cascade still occurs.".to_owned()
        }
    }
}
