//! Checks that the commands of an excerpt refer to targets, faults and switches that exist.

use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::PlannedFault;
use faultlab_lab::scenario::validate::{Checked, check_fault_spec, require};
use faultlab_lab::{Problem, RunCommand, Scenario, Session};
use faultlab_sim::model::work_queue::CAPACITY_LIMIT;
use faultlab_sim::{FaultId, Span};

use super::{Excerpt, Talk, TalkPosition};

/// Validates the commands of the slide at `index`. The earlier slides must be valid.
pub(super) fn check_commands(talk: &Talk, index: usize) -> Checked {
    let slide = &talk.slides[index];
    let Some((excerpt, run)) = slide.figure.excerpt().zip(talk.run_of(slide)) else {
        return Ok(());
    };
    let scenario = run.scenario();
    let start = TalkPosition::slide_start(index);
    let mut earlier: Vec<RunCommand> =
        talk.commands_until(start).into_iter().map(|(_, command)| command).collect();

    for (position, command) in excerpt.actions.iter().enumerate() {
        let checked = match command {
            RunCommand::Inject { fault, .. } => {
                // Wrap the fault as if the scenario had scheduled it, to reuse that validation.
                let planned = PlannedFault {
                    id: String::new(),
                    at: excerpt.at,
                    until: None,
                    fault: fault.clone(),
                };
                check_fault_spec(&planned, scenario)
            }
            RunCommand::Script(_) => Err(Problem::at(
                &[],
                "a step cannot run a script's line",
                "`Inject`, `Heal` or `Set`",
            )),
            RunCommand::Heal(id) => check_heal(*id, excerpt.at, &earlier, scenario),
            // Look for the feature toggle in a newly started run first, which is cheap. Some
            // toggles exist only during a fault, so if it is not found there, simulate up to this
            // command and look again.
            RunCommand::Set { switch, .. } => {
                check_switch(switch, &Session::new(scenario.clone(), run.seed)).or_else(|_| {
                    check_switch(switch, &run_to_command(talk, index, excerpt, position))
                })
            }
        };
        checked.map_err(|problem| problem.under(&[Field("actions"), Item(position)]))?;
        earlier.push(command.clone());
    }
    Ok(())
}

/// Simulates a step's run until just before the step's command at `position`.
fn run_to_command(talk: &Talk, step_index: usize, excerpt: &Excerpt, position: usize) -> Session {
    let mut session = talk.simulate_to(TalkPosition::slide_start(step_index), None);
    for command in &excerpt.actions[..position] {
        _ = session.apply(command.clone());
    }
    session
}

/// Checks that the fault `id` can be healed at time `at`: it must have begun, and must not be
/// healed yet. Fault ids start at 1. The scenario's own faults come first, followed by those that
/// the talk injects.
fn check_heal(id: FaultId, at: Span, earlier: &[RunCommand], scenario: &Scenario) -> Checked {
    let injected = earlier.iter().filter(|command| matches!(command, RunCommand::Inject { .. }));
    let count = scenario.faults.len() + injected.count();
    let number = id.0 as usize;
    let path = [Item(0)];
    let expected = match count {
        0 => "an earlier `Inject`, since this run has no faults yet".to_owned(),
        1 => "1, the only fault so far".to_owned(),
        _ => format!("the number of a fault, from 1 to {count}"),
    };
    require((1..=count).contains(&number), &path, format!("there is no fault {number}"), expected)?;

    // `planned` is `None` for a fault that the talk injected, which has always begun.
    let planned = scenario.faults.get(number - 1);
    if let Some(planned) = planned
        && planned.at > at
    {
        let message = format!("fault {number} has not begun at {at}");
        return Err(Problem::at(&path, message, format!("a step at {} or later", planned.at)));
    }

    let has_ended = planned.and_then(|planned| planned.until).is_some_and(|until| until <= at);
    let is_healed = has_ended || earlier.contains(&RunCommand::Heal(id));
    require(!is_healed, &path, format!("fault {number} is already healed"), "an active fault")
}

/// Checks that the feature toggle `switch` exists in the session's current state.
fn check_switch(switch: &str, session: &Session) -> Checked {
    let mut known: Vec<&str> =
        session.snapshot().switches.into_iter().map(|(name, _)| name).collect();
    // If the scenario sets no capacity limit, the talk may turn one on with this switch.
    if session.scenario().has_unlimited_capacity() {
        known.push(CAPACITY_LIMIT);
    }
    if known.contains(&switch) {
        return Ok(());
    }
    Err(unknown_name_error(&[Field("switch")], switch, "a switch of this run", known))
}
