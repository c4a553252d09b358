//! Writes a user's commands into a scenario, so that running the scenario repeats them.
//!
//! An injected fault becomes a scheduled fault. A change to a *switch* (an on/off setting) becomes
//! a scheduled change. A *sentence*, which is a command of the script language, becomes a line of
//! the scenario's script.

use faultlab_protocols::faults::Target;
use faultlab_sim::script::Sentence;
use faultlab_sim::{FaultId, Input, Span};

use crate::scenario::script::{PlannedLine, USER_FAULT_PREFIX};
use crate::scenario::{PlannedFault, PlannedSwitch, Scenario};
use crate::{Fault, Names, Origin, RunCommand, Session};

/// Adds the user's faults to `scenario`, and ends its own faults when they were healed.
pub(super) fn write_faults(session: &Session, scenario: &mut Scenario) {
    let has_script = session.has_sentences();
    let names = Names::of(scenario);
    // Collect the duration (`heal_after`) of each fault that the user injected. It must come from
    // the user's command, because a fault that heals by itself has no `Input::Heal` in the journal.
    let mut durations = session.commands().iter().filter_map(|(_, command)| match command {
        RunCommand::Inject { heal_after, .. } => Some(*heal_after),
        _ => None,
    });

    for (fault, _) in session.faults() {
        // The script itself repeats these.
        if session.is_scripted(fault.id) || fault.spec.script_step().is_some() {
            continue;
        }
        // In a run with a script, `write_switches` turns the heal into a line instead, so that it
        // keeps its order among the other lines.
        let healed_at = if has_script { None } else { time_of_heal(session, fault.id) };

        if let Origin::Scenario(id) = &fault.origin
            && let Some(planned) = scenario.faults.iter_mut().find(|planned| planned.id == *id)
        {
            planned.until = healed_at.or(planned.until);
        } else {
            let duration = durations.next().flatten();
            scenario.faults.push(plan_user_fault(fault, duration, healed_at, &names));
        }
    }
}

/// Returns the time of the first input that heals a fault.
fn time_of_heal(session: &Session, fault: FaultId) -> Option<Span> {
    let mut inputs = session.journal().iter();
    let heal = inputs.find(|timed| matches!(timed.input, Input::Heal(id) if id == fault))?;
    Some(Span(heal.at.0))
}

/// Schedules a fault that the user injected. It ends after `duration` or at `healed_at`, whichever
/// comes first.
fn plan_user_fault(
    fault: Fault,
    duration: Option<Span>,
    healed_at: Option<Span>,
    names: &Names,
) -> PlannedFault {
    let at = Span(fault.at.0);
    let expires_at = duration.map(|duration| at + duration);
    let until = [healed_at, expires_at].into_iter().flatten().min();

    // Name the fault's target (such as `db`) instead of using its address, because addresses shift
    // when the number of instances changes.
    let spec = fault.spec.with_resolved_targets(|target| match target {
        Target::Node(node) => Some(Target::Named(vec![names.name(*node)?.to_owned()])),
        _ => None,
    });
    PlannedFault { id: format!("{USER_FAULT_PREFIX}{}", fault.id), at, until, fault: spec }
}

/// Adds the user's switch changes and sentences to `scenario`. In a run with a script, each heal
/// becomes a sentence too.
pub(super) fn write_switches(session: &Session, scenario: &mut Scenario) {
    let has_script = session.has_sentences();
    for (at, command) in session.commands() {
        let at = Span(at.0);
        match command {
            RunCommand::Heal(fault) if has_script => {
                scenario.script.push(PlannedLine::new(at, &Sentence::Heal(*fault)));
            }
            RunCommand::Script(sentence) => scenario.script.push(PlannedLine::new(at, sentence)),
            RunCommand::Set { switch, on } => {
                scenario.switches.push(PlannedSwitch { at, switch: switch.clone(), on: *on });
            }
            _ => {}
        }
    }
    scenario.script.sort_by_key(|line| line.at);
}
