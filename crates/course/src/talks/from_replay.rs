//! Makes a talk of a replay, with one slide for each of the user's commands.
//!
//! In *manual mode*, the user drives the run with script lines such as `crash n1`. Such a replay is
//! presented as its script.

use faultlab_lab::RunCommand;
use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::replay::{Replay, ReplayError};
use faultlab_sim::{Instant, Span};

use super::from_script::of_script;
use super::{Excerpt, Figure, Run, Slide, Talk};

/// Generates a talk from a replay. The talk pauses before each user command and at the end of the
/// replay.
///
/// # Errors
/// Fails if the scenario no longer exists or has changed.
pub fn of_run(replay: &Replay) -> Result<Talk, ReplayError> {
    let reopened = replay.reopen()?;
    let replay_notes = reopened.notes();
    let uses_manual_mode = replay.commands.iter().any(|(_, command)| command.sentence().is_some());
    if uses_manual_mode {
        let talk = of_script(reopened.session.to_script(), replay.seed);
        return Ok(Talk { replay_notes, ..talk });
    }

    let scenario = reopened.session.scenario().clone();
    let goal = "Review the actions in this run and their effects.".to_owned();
    // Once the user has acted, a title such as "…, no faults" may be false, so use a neutral one.
    let title =
        if replay.commands.is_empty() { scenario.title.clone() } else { scenario.neutral_title() };
    Ok(Talk {
        runs: vec![Run::new(ScenarioRef::Inline(Box::new(scenario)), replay.seed)],
        slides: command_slides(&title, &replay.commands, replay.clock),
        replay_notes,
        ..Talk::new(title, goal)
    })
}

/// Builds an opening slide that shows `title`, and then one slide for each command.
fn command_slides(title: &str, commands: &[(Instant, RunCommand)], end: Instant) -> Vec<Slide> {
    // Start each excerpt one microsecond before its recorded command, because an excerpt's commands
    // take effect one microsecond after its start.
    let start_of = |index: usize| match commands.get(index) {
        Some((at, _)) => Span(at.0.saturating_sub(1)),
        None => Span(end.0),
    };
    let opening = Excerpt::between(start_of(0), start_of(0));
    let mut slides = vec![Slide::new("begin", title, Figure::Overview(opening))];
    for (index, (at, command)) in commands.iter().enumerate() {
        let name = format!("act-{}", index + 1);
        let caption = format!("User action at {at}: {}.", describe_command(command));
        // Play up to the next slide, but at least until this command has taken effect.
        let until = start_of(index + 1).max(Span(at.0));
        let excerpt =
            Excerpt { actions: vec![command.clone()], ..Excerpt::between(start_of(index), until) };
        slides.push(Slide::new(&name, &caption, Figure::Overview(excerpt)));
    }
    slides
}

fn describe_command(command: &RunCommand) -> String {
    match command {
        RunCommand::Inject { fault, .. } => fault.to_string(),
        RunCommand::Heal(fault) => format!("heal {fault}"),
        RunCommand::Script(sentence) => sentence.to_string(),
        RunCommand::Set { switch, on } => {
            format!("turn {switch} {}", if *on { "on" } else { "off" })
        }
    }
}
