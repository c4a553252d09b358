//! The repairs that a user can make during a replay.
//!
//! A repair moves one of the scenario's own inputs to the present moment. The run up to that moment
//! stays the same, and the services' rules decide what follows.

use super::IncidentRun;
use super::format::{Means, Repair};
use crate::lab::Scenario;
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::MeshSpec;
use crate::sim::{Instant, Span};

/// Why no repair is possible at the moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The scenario has it already, and the next sample will show it.
    UnderWay,
    /// The reason that the incident's file gives.
    Stated(String),
}

impl Repair {
    /// Returns the scenario with this repair at the time `at`, unless it has it by then.
    pub fn apply(&self, scenario: &Scenario, at: Instant) -> Option<Scenario> {
        let at = Span(at.0);
        let mut changed = Scenario { cell: None, expect: Vec::new(), ..scenario.clone() };
        let ProtocolSpec::Mesh(graph) = &mut changed.protocol else { return None };
        match &self.by {
            Means::Undo(tool) => undo_command(graph, tool, at)?,
            Means::Actions(ids) => advance_actions(graph, ids, at)?,
            Means::Heal(id) => {
                let fault = changed.faults.iter_mut().find(|fault| fault.id == *id)?;
                if at <= fault.at || fault.until.is_some_and(|until| until <= at) {
                    return None;
                }
                fault.until = Some(at);
            }
        }
        changed.check().ok()?;
        Some(changed)
    }

    /// Returns the time at which a scenario has this repair, if it has it at all.
    fn time_in(&self, scenario: &Scenario) -> Option<Instant> {
        let ProtocolSpec::Mesh(graph) = &scenario.protocol else { return None };
        let time = match &self.by {
            Means::Undo(tool) => {
                let command = graph.parts.get(tool)?.command.as_ref()?;
                command.at + command.confirm
            }
            Means::Actions(ids) => {
                let teams = graph.parts.iter().filter_map(|(_, part)| part.repairs.as_ref());
                let mut actions = teams.flat_map(|team| &team.actions);
                actions.find(|action| ids.contains(&action.id))?.at
            }
            Means::Heal(id) => scenario.faults.iter().find(|fault| fault.id == *id)?.until?,
        };
        Some(Instant(time.0))
    }
}

fn undo_command(graph: &mut MeshSpec, tool: &str, at: Span) -> Option<()> {
    let (_, part) = graph.parts.0.iter_mut().find(|(name, _)| name == tool)?;
    let command = part.command.as_mut()?;
    let lasts = Span(at.0.checked_sub(command.at.0)?);
    let ends_by_then = command.confirm > Span::ZERO && command.confirm <= lasts;
    if ends_by_then || lasts == Span::ZERO {
        return None;
    }
    command.confirm = lasts;
    Some(())
}

/// Moves the first of the actions to `at`. The others keep their distances from it.
fn advance_actions(graph: &mut MeshSpec, ids: &[String], at: Span) -> Option<()> {
    let teams = graph.parts.0.iter_mut().filter_map(|(_, part)| part.repairs.as_mut());
    let all = teams.flat_map(|team| &mut team.actions);
    let moved: Vec<_> = all.filter(|action| ids.contains(&action.id)).collect();
    let first = moved.iter().map(|action| action.at).min()?;
    if first <= at {
        return None;
    }
    for action in moved {
        action.at = Span(action.at.0 - (first.0 - at.0));
    }
    Some(())
}

impl IncidentRun {
    /// Returns the repair that is possible at the latest sample, and `scenario` with it at `at`.
    pub fn next_repair(
        &self,
        scenario: &Scenario,
        at: Instant,
    ) -> Result<(&'static Repair, Scenario), Obstacle> {
        let mut is_under_way = false;
        for repair in self.incident.repairs.iter().filter(|repair| self.holds_now(&repair.when)) {
            match repair.apply(scenario, at) {
                Some(changed) => return Ok((repair, changed)),
                None => is_under_way = true,
            }
        }
        match self.case(&self.incident.no_repair) {
            Some(reason) if !is_under_way => {
                Err(Obstacle::Stated(self.fill_template(&reason.says)))
            }
            _ => Err(Obstacle::UnderWay),
        }
    }
}

impl super::Incident {
    /// Lists the repairs that turn this incident's scenario into `scenario`, with their times. The
    /// list is empty if anything else differs.
    pub fn repairs_in(&'static self, scenario: &Scenario) -> Vec<(&'static Repair, Instant)> {
        let mut made = Vec::new();
        let mut rebuilt = self.scenario().clone();
        for repair in &self.repairs {
            if let Some(at) = repair.time_in(scenario)
                && let Some(changed) = repair.apply(&rebuilt, at)
            {
                rebuilt = changed;
                made.push((repair, at));
            }
        }
        if rebuilt == *scenario { made } else { Vec::new() }
    }
}
