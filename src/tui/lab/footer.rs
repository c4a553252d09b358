//! Chooses the key hints and the status text that are shown with a run.

use std::iter;

use faultlab_course::talks::homework_grading;
use faultlab_protocols::faults::Target;
use faultlab_sim::Span;

use super::build_control_hints::{key_hint, target_key_hint};
use super::guidance::Control;
use super::{Lab, comparison};
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::overview::footer::next_step_hint::TourStep;
use crate::tui::overview::{Controls, Picture};
use crate::tui::screen::footer::Footer;
use crate::tui::screen::{Context, Layer, Offer};
use crate::tui::widgets::key_row::KeyHint;

/// Collects the controls shown with a run: these keys, the fault target, the playback status and
/// any notice.
pub(crate) fn controls<'a>(context: &Context<'a>, lab: &Lab, keys: Vec<KeyHint>) -> Controls<'a> {
    let is_experiment = context.is_presenting() && context.screen.layer() != Layer::Talk;
    let status = playback_status(lab);
    Controls {
        keymap: context.keymap,
        target: fault_target(lab),
        picture: lab.picture,
        keys,
        message: notice(context, lab),
        time: if is_experiment { format!("experiment   {status}") } else { status },
        card: None,
    }
}

/// Collects the controls with the lab's own keys.
pub(crate) fn lab_controls<'a>(context: &Context<'a>, lab: &Lab) -> Controls<'a> {
    controls(context, lab, of_lab(context, lab).row(width(context)))
}

/// Returns the columns that the keys below a run may take.
pub(crate) fn width(context: &Context<'_>) -> usize {
    let (screen_width, _) = context.size;
    let margins = 2;
    usize::from(screen_width).saturating_sub(margins)
}

/// Returns what a screen that has stepped aside for the lab wants it to suggest.
pub(super) fn step_of_other_screen(context: &Context<'_>) -> Option<TourStep> {
    context.stack.current().find_map(|screen| screen.next_step(context))
}

/// Says whether the run is playing, and how fast. A story shows its speed only if the user has
/// set it.
fn playback_status(lab: &Lab) -> String {
    if !lab.run.running {
        return "paused".to_owned();
    }
    if !lab.is_retold() {
        return lab.run.speed.describe();
    }
    if lab.user_controls_time() && lab.run.speed.is_fixed() {
        // The simulated microseconds per 100 real ones are the speed in percent.
        let Span(percent) = lab.run.speed.within(100);
        return format!("playing at {percent}%");
    }
    "playing".to_owned()
}

/// Returns the message that takes the place of the lab's usual suggestion, if there is one.
fn notice(context: &Context<'_>, lab: &Lab) -> Option<String> {
    if let Some(toast) = context.toast {
        return Some(toast.to_owned());
    }
    let is_event_selected = lab.run.event.is_some();
    if is_event_selected {
        return None;
    }
    // Say what the homework still lacks, because the usual suggestion would lead away from it.
    homework_grading::shortfall(lab.session())
}

fn fault_target(lab: &Lab) -> Target {
    lab.target_node().map_or(Target::Leader, Target::Node)
}

/// Returns the footer of the lab, with the keys of its comparison.
pub(crate) fn of_lab(context: &Context<'_>, lab: &Lab) -> Footer {
    let mut needed = ways_back(context, lab);
    if lab.compared_number().is_some() {
        needed.extend(comparison::keys::dial_hint(context));
    }
    if lab.judged_comparison().is_some() {
        needed.extend(available_hints(context, &comparison::keys::AT_RESULT));
    } else {
        needed.extend(lab_keys(context, lab));
    }
    Footer::new(context, needed, Vec::new())
}

/// Lists the keys of the detail panes, most useful first.
pub(crate) fn of_details(lab: &Lab) -> Vec<Offer> {
    vec![
        Offer::of(Command::Run, if lab.run.running { "pause" } else { "run" }),
        Offer::of(Command::NextPane, "pane"),
        Offer::of(Command::Zoom, "zoom"),
        Offer::of(Command::Open, "open"),
        Offer::of(Command::Next, "step"),
        Offer::of(Command::Heal, "heal"),
        Offer::of(Command::Why, "why"),
    ]
}

/// Lists the keys that lead back to a lesson or a talk that the user has left for its run.
pub(crate) fn ways_back(context: &Context<'_>, lab: &Lab) -> Vec<KeyHint> {
    let mut hints = Vec::new();
    if lab.guidance.control == Control::FreePlay {
        hints.extend(command_hint(context, Command::OpenLab, "back to the lesson"));
    }
    if context.is_presenting() {
        for (action, label) in
            [(TalkAction::Next, "next"), (TalkAction::Replay, "back to the talk")]
        {
            hints.extend(key_hint(iter::once(context.keymap.talk_key(action)), label));
        }
    }
    hints
}

/// Lists those of the lab's keys that matter now. The help has the others.
fn lab_keys(context: &Context<'_>, lab: &Lab) -> Vec<KeyHint> {
    let mut hints = available_hints(context, &relevant_commands(context, lab));

    let can_inject = is_available(context, Command::Class('1'));
    if can_inject {
        let (arrows, label) = target_key_hint(context.keymap, &fault_target(lab));
        let target_hint = (arrows, context.theme.substitute_names(label).into_owned());
        // The keys that change a compared number come first, and leave no room for the target.
        let compares_number = lab.compared_number().is_some();
        let index = if compares_number { hints.len() } else { 0 };
        hints.insert(index, target_hint);
    }

    // A talk's own keys take half of the row. Put the key that resumes a paused run first, so that
    // it still fits.
    if context.is_presenting() && !lab.run.running {
        let run_key = context.hints().name(Command::Run);
        hints.sort_by_key(|(key, _)| *key != run_key);
    }
    hints
}

/// Lists the commands that matter in the lab's current state, with their labels.
fn relevant_commands(context: &Context<'_>, lab: &Lab) -> Vec<(Command, &'static str)> {
    let mut commands = Vec::new();
    if let Some(comparison) = lab.comparison.as_deref() {
        commands.extend(comparison::keys::while_playing(comparison));
    } else if context.is_presenting() {
        commands.push((Command::Compare, "what if"));
    }

    if matches!(lab.picture, Picture::SpaceTime(_)) {
        commands.push((Command::Picture, "cluster"));
    }
    // The run is shown as one node, client or monitor observes it.
    if lab.viewpoint.is_some() {
        commands.push((Command::Observe, "next point of view"));
    }
    let other_view = if lab.picture == Picture::ServiceLevels { "graph" } else { "service levels" };
    commands.push((Command::ServiceLevels, other_view));

    // In an incident, the key for healing repairs the outage, unless something prevents that.
    match step_of_other_screen(context) {
        Some(TourStep::Repair(Some(_))) => commands.push((Command::Heal, "repair")),
        Some(TourStep::Repair(None)) => {}
        _ => commands.push((Command::Heal, "heal")),
    }
    if lab.run.running {
        commands.push((Command::Run, "pause"));
    } else {
        commands.push((Command::Run, "run"));
        commands.push((Command::Next, "step"));
    }
    commands.push((Command::Why, "why"));
    if lab.run.faults.is_empty() {
        commands.push((Command::Manual, "manual"));
    }
    commands
}

/// Returns the hints of those labelled commands that work now and have a key.
fn available_hints(context: &Context<'_>, commands: &[(Command, &str)]) -> Vec<KeyHint> {
    commands
        .iter()
        .filter(|(command, _)| is_available(context, *command))
        .filter_map(|(command, label)| command_hint(context, *command, label))
        .collect()
}

fn is_available(context: &Context<'_>, command: Command) -> bool {
    command.unavailable_reason(context).is_none()
}

/// Returns the hint for a command's first key, if it has one.
fn command_hint(context: &Context<'_>, command: Command, label: &str) -> Option<KeyHint> {
    key_hint(context.hints().names(command).take(1), label)
}
