//! Checks that the commands of a talk step refer to targets, faults and switches that exist.

use super::format::Talk;
use super::navigation::TalkPosition;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::scenario::PlannedFault;
use crate::lab::scenario::validate::{Checked, check_fault_spec, require};
use crate::lab::{Problem, RunCommand, Scenario, Session};
use crate::sim::model::work_queue::CAPACITY_LIMIT;
use crate::sim::{FaultId, Span};

/// Validates the commands (the `does` field) of the talk step at `index`. The earlier steps must be
/// valid.
pub(super) fn check_commands(talk: &Talk, index: usize) -> Checked {
    let step = &talk.beats[index];
    let Some(run) = talk.run(&step.run) else { return Ok(()) };
    let (scenario, begins) = (run.scenario(), TalkPosition::begins(index));
    let mut earlier: Vec<RunCommand> = talk.done(begins).into_iter().map(|(_, act)| act).collect();
    for (k, command) in step.does.iter().enumerate() {
        let checked = match command {
            RunCommand::Inject { fault, .. } => {
                let (id, fault) = (String::new(), fault.clone());
                check_fault_spec(&PlannedFault { id, at: step.at, until: None, fault }, scenario)
            }
            RunCommand::Heal(id) => check_heal(*id, step.at, &earlier, scenario),
            // Check that the feature toggle exists. Look in a newly started run first, which is
            // cheap. Some toggles exist only during a fault, so if it is not found there, simulate
            // up to this command and look again.
            RunCommand::Set { switch, .. } => {
                check_switch(switch, &Session::new(scenario.clone(), run.seed)).or_else(|_| {
                    let mut session = talk.reach(begins, None);
                    step.does[..k].iter().for_each(|command| _ = session.apply(command.clone()));
                    check_switch(switch, &session)
                })
            }
        };
        checked.map_err(|problem| problem.under(&[Field("does"), Item(k)]))?;
        earlier.push(command.clone());
    }
    Ok(())
}

/// Checks that the fault `id` can be healed at time `at`: it must have begun, and must not be
/// healed yet. Fault ids start at 1. The scenario's own faults come first, followed by those that
/// the talk injects.
fn check_heal(id: FaultId, at: Span, earlier: &[RunCommand], scenario: &Scenario) -> Checked {
    let injected = earlier.iter().filter(|command| matches!(command, RunCommand::Inject { .. }));
    let (count, number) = (scenario.faults.len() + injected.count(), id.0 as usize);
    let path = [Item(0)];
    let expected = match count {
        0 => "an earlier `Inject`, since this run has no faults yet".to_owned(),
        1 => "1, the only fault so far".to_owned(),
        _ => format!("the number of a fault, from 1 to {count}"),
    };
    require((1..=count).contains(&number), &path, format!("there is no fault {number}"), expected)?;
    let planned = scenario.faults.get(number - 1);
    if let Some(planned) = planned.filter(|planned| planned.at > at) {
        let message = format!("fault {number} has not begun at {at}");
        return Err(Problem::at(&path, message, format!("a step at {} or later", planned.at)));
    }
    let has_ended = planned.and_then(|planned| planned.until).is_some_and(|until| until <= at);
    let is_healed = has_ended || earlier.contains(&RunCommand::Heal(id));
    require(!is_healed, &path, format!("fault {number} is already healed"), "an active fault")
}

/// Checks that the feature toggle `switch` exists in the session's current state.
fn check_switch(switch: &str, session: &Session) -> Checked {
    let limit = session.scenario().has_unlimited_capacity().then_some(CAPACITY_LIMIT);
    let switches = session.scene().switches.into_iter().map(|(name, _)| name);
    let known: Vec<&str> = switches.chain(limit).collect();
    if known.contains(&switch) {
        return Ok(());
    }
    Err(unknown_name_error(&[Field("switch")], switch, "a switch of this run", known))
}
