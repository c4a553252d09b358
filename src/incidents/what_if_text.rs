//! Says whose idea a what-if is, what it assumes and what it changes in the outcome.

use super::IncidentRun;
use super::format::WhatIf;

impl WhatIf {
    pub fn title(&self) -> &str {
        self.title.as_deref().unwrap_or(&self.name)
    }

    /// Describes the change. A source's idea is kept apart from the values that simulate it.
    pub fn description(&self) -> String {
        let credit = self.proposed_by.as_ref().map(|by| format!("Proposed by {by}: "));
        let values = match (&self.assumes, &credit) {
            (Some(assumes), _) => format!(" Assumed: {assumes}."),
            (None, Some(_)) => format!(" Simulated as: {}.", self.set),
            (None, None) => String::new(),
        };
        format!("{}{}{values}", credit.unwrap_or_default(), self.says)
    }
}

impl IncidentRun {
    /// Explains why a step that one of the what-ifs brings about alone does not occur in this run.
    fn averted_step(&self, what_ifs: &[usize]) -> Option<String> {
        let incident = self.incident;
        let alone = |index: &usize| {
            incident.stored_run(&incident.scenario_with(&[*index]).ok()?, incident.seed)
        };
        let steps = what_ifs.iter().filter_map(alone).flat_map(|run| run.timeline());
        let mut absent =
            steps.filter(|it| self.occurred_at(it.0).is_none()).map(|it| incident.step(it.0));
        let step = absent.find(|it| it.only_in_what_ifs)?;
        let mut causes = step.because.iter().filter_map(|id| incident.step_index(id));
        let cause = incident.step(causes.find(|it| self.occurred_at(*it).is_none())?);
        Some(format!(
            "\"{}\" does not occur, because its cause does not: \"{}\".",
            step.says, cause.says
        ))
    }

    /// Explains the result of this complete run, to which `what_ifs` were applied. The file's own
    /// sentence is checked only for its what-if alone, so others get one from their steps.
    pub fn what_if_result(&self, what_ifs: &[usize]) -> String {
        let incident = self.incident;
        if let [only] = what_ifs
            && let Some(result) = &incident.what_ifs[*only].result
        {
            return result.says.clone();
        }
        if let Some(averted) = self.averted_step(what_ifs) {
            return averted;
        }
        let baseline = incident.actual_run();
        let first_only_in = |run: &IncidentRun, other: &IncidentRun| {
            let mut steps = run.timeline().into_iter().map(|(step, _)| step);
            let step =
                steps.find(|it| *it < incident.cascade.len() && other.occurred_at(*it).is_none());
            step.map(|step| &incident.step(step).says)
        };
        match (first_only_in(&baseline, self), first_only_in(self, &baseline)) {
            (_, Some(new)) => format!("It adds the step \"{new}\"."),
            (Some(gone), None) => format!("The first step that it prevents is \"{gone}\"."),
            (None, None) => "Every step of the cascade still occurs.".to_owned(),
        }
    }
}
