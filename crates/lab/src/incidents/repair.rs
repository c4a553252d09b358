//! The repairs that a user can make during a replay.
//!
//! An incident file lists the possible repairs. Each edits the scenario in one of three ways: it
//! undoes a service's command, ends a fault, or brings the operators' actions forward. The edit
//! takes effect at the present moment, so the run up to then stays the same, and the simulation
//! decides what follows.
//!
//! A command's `confirm` is the delay after which it is rolled back, and zero means never.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::MeshSpec;
use faultlab_sim::{Instant, Span};

use super::IncidentRun;
use super::format::{Means, Repair};
use crate::Scenario;
use crate::scenario::revisions;

/// Why no repair is possible at the moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The scenario already includes the repair, and the next sample will show it.
    UnderWay,
    /// The reason that the incident's file gives.
    Stated(String),
}

impl Repair {
    /// Returns the scenario with this repair made at `at`. Returns `None` if there is nothing to
    /// repair at that time, or if the result is invalid.
    pub(crate) fn apply(&self, scenario: &Scenario, at: Instant) -> Option<Scenario> {
        let at = Span(at.0);
        // Drop the expected verdicts and the `faultlab matrix` cell, which describe the original.
        let mut changed = Scenario { cell: None, expect: Vec::new(), ..scenario.clone() };
        let ProtocolSpec::Mesh(graph) = &mut changed.protocol else { return None };
        match &self.by {
            Means::Undo(tool) => undo_command(graph, tool, at)?,
            Means::Actions(ids) => advance_actions(graph, ids, at)?,
            Means::Heal(id) => heal_fault(&mut changed, id, at)?,
        }
        changed.check().is_ok().then_some(changed)
    }

    /// Returns the time at which this repair is made in a scenario, if at all.
    fn time_in(&self, scenario: &Scenario) -> Option<Instant> {
        let ProtocolSpec::Mesh(graph) = &scenario.protocol else { return None };
        let time = match &self.by {
            Means::Undo(tool) => {
                let command = graph.services.get(tool)?.command.as_ref()?;
                command.at + command.confirm
            }
            Means::Actions(ids) => {
                let teams = graph.services.iter().filter_map(|(_, part)| part.repairs.as_ref());
                let mut actions = teams.flat_map(|team| &team.actions);
                actions.find(|action| ids.contains(&action.id))?.at
            }
            Means::Heal(id) => scenario.faults.iter().find(|fault| fault.id == *id)?.until?,
        };
        Some(Instant(time.0))
    }
}

/// Undoes the command of the service `tool` at `at`. Returns `None` unless it is in effect then.
fn undo_command(graph: &mut MeshSpec, tool: &str, at: Span) -> Option<()> {
    let (_, service) = graph.services.0.iter_mut().find(|(name, _)| name == tool)?;
    let command = service.command.as_mut()?;
    if at <= command.at {
        return None;
    }

    let elapsed = Span(at.0 - command.at.0);
    let is_already_undone = command.confirm > Span::ZERO && command.confirm <= elapsed;
    if is_already_undone {
        return None;
    }
    command.confirm = elapsed;
    Some(())
}

/// Ends one of the scenario's faults at `at`. Returns `None` unless it is active then.
fn heal_fault(scenario: &mut Scenario, id: &str, at: Span) -> Option<()> {
    let fault = scenario.faults.iter_mut().find(|fault| fault.id == id)?;
    let is_active = fault.at < at && fault.until.is_none_or(|until| at < until);
    if !is_active {
        return None;
    }
    fault.until = Some(at);
    Some(())
}

/// Moves the first of the actions to `at`, and the others by the same amount. Returns `None` if the
/// first is due by then anyway.
fn advance_actions(graph: &mut MeshSpec, ids: &[String], at: Span) -> Option<()> {
    let teams = graph.services.0.iter_mut().filter_map(|(_, part)| part.repairs.as_mut());
    let actions: Vec<_> = teams
        .flat_map(|team| &mut team.actions)
        .filter(|action| ids.contains(&action.id))
        .collect();
    let earliest = actions.iter().map(|action| action.at).min()?;
    if earliest <= at {
        return None;
    }

    let shift = earliest.0 - at.0;
    for action in actions {
        action.at = Span(action.at.0 - shift);
    }
    Some(())
}

impl IncidentRun {
    /// Finds the first repair that is possible at the latest sample. Returns it, and `scenario`
    /// with the repair made at `at`.
    pub fn next_repair(
        &self,
        scenario: &Scenario,
        at: Instant,
    ) -> Result<(&'static Repair, Scenario), Obstacle> {
        let mut is_under_way = false;
        for repair in self.incident.repairs.iter().filter(|repair| self.holds_now(&repair.when)) {
            match repair.apply(scenario, at) {
                Some(changed) => return Ok((repair, changed)),
                // The sample still calls for the repair, but the scenario cannot take it again.
                None => is_under_way = true,
            }
        }
        if is_under_way {
            return Err(Obstacle::UnderWay);
        }
        match self.case(&self.incident.no_repair) {
            Some(reason) => Err(Obstacle::Stated(self.fill_template(&reason.says))),
            None => Err(Obstacle::UnderWay),
        }
    }
}

/// How a scenario was made from an incident's own: first by what-ifs, and then by repairs.
pub struct RepairHistory {
    pub what_ifs: Vec<usize>,
    /// Each repair with its time. Never empty.
    pub repairs: Vec<(&'static Repair, Instant)>,
}

impl super::Incident {
    /// Finds the repairs in `scenario`. Returns `None` if it has none, or has changes that are
    /// neither repairs nor what-ifs.
    pub fn repairs_in(&'static self, scenario: &Scenario) -> Option<RepairHistory> {
        let what_ifs = self.what_ifs_in(scenario);
        if let Some(repairs) = self.repairs_between(self.scenario_with(&what_ifs).ok()?, scenario) {
            return Some(RepairHistory { what_ifs, repairs });
        }
        // A saved run may have repaired the scenario of an earlier release.
        let repairs = revisions::former_with_title(&scenario.title)
            .find_map(|former| self.repairs_between(former, scenario))?;
        Some(RepairHistory { what_ifs: Vec::new(), repairs })
    }

    /// Lists the repairs that turn `scenario` into `repaired`, if any do.
    fn repairs_between(
        &'static self,
        mut scenario: Scenario,
        repaired: &Scenario,
    ) -> Option<Vec<(&'static Repair, Instant)>> {
        let mut repairs = Vec::new();
        for repair in &self.repairs {
            if let Some(at) = repair.time_in(repaired)
                && let Some(changed) = repair.apply(&scenario, at)
            {
                scenario = changed;
                repairs.push((repair, at));
            }
        }
        (scenario == *repaired && !repairs.is_empty()).then_some(repairs)
    }
}
