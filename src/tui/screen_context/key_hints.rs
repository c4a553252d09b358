//! Chooses the key hints and status text shown with a run.
//!
//! The *lab* is the screen that shows a run. It may also be playing an *incident* (a real outage),
//! a talk, or a *comparison* of the run with a changed copy. Each of those adds its own keys.

use std::iter;

use faultlab_course::talks::homework_grading;
use faultlab_protocols::faults::Target;
use faultlab_sim::Span;

use super::Context;
use super::footer::Footer;
use super::screen::Offer;
use crate::tui::input::command::{Command, MILESTONES, SMALLER_LARGER, TalkAction};
use crate::tui::lab::Lab;
use crate::tui::lab::build_control_hints::{key_hint, target_key_hint};
use crate::tui::overview::{Controls, Picture};
use crate::tui::screen_context::front::Front;
use crate::tui::talk::presenter::Presenter;
use crate::tui::widgets::key_row::KeyHint;

/// Collects the controls shown with a run: the key hints, the fault target, the playback status and
/// any notice or caption.
pub(crate) fn run_controls<'a>(context: &Context<'a>, lab: &Lab) -> Controls<'a> {
    // A talk shows a caption, its `card`, unless the speaker is experimenting with the run.
    let card = context.presenter.and_then(|presenter| presenter.card(lab));
    let mut status = playback_status(lab);
    let mut slide_counter = None;
    if card.is_some() {
        slide_counter = context.presenter.map(Presenter::counter);
    } else if context.presenter.is_some() {
        status = format!("experiment   {status}");
    }

    Controls {
        keymap: context.keymap,
        target: fault_target(lab),
        picture: lab.picture,
        keys: fitting_keys(context, lab, slide_counter),
        message: notice(context, lab),
        time: status,
        card,
    }
}

/// Lists the keys that fit into the footer. On a slide that shows the overview, its number follows
/// them, as a hint that has no label.
fn fitting_keys(context: &Context<'_>, lab: &Lab, slide_counter: Option<String>) -> Vec<KeyHint> {
    let (screen_width, _) = context.size;
    let margins = 2;
    let counter_width = slide_counter.as_ref().map_or(0, |counter| counter.len() + 3);
    let width = usize::from(screen_width).saturating_sub(margins + counter_width);

    let mut keys = footer(context, lab).row(width);
    if let Some(counter) = slide_counter {
        keys.push((counter, String::new()));
    }
    keys
}

/// Says whether the run is playing, and how fast. An incident shows its speed only if the user has
/// set it.
fn playback_status(lab: &Lab) -> String {
    if !lab.run.running {
        return "paused".to_owned();
    }
    if lab.incident.shown().is_none() {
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

/// Returns the footer of the open run, or of the talk that shows it.
pub(crate) fn footer(context: &Context<'_>, lab: &Lab) -> Footer {
    if let Front::Slide(lab, presenter) = context.front {
        let what_if = context.key_hints(&[Offer::of(Command::Compare, "what if")]);
        return Footer::new(context, presenter.hints(lab, context.keymap), what_if);
    }

    let mut needed = leading_keys(context, lab);
    let mut optional = Vec::new();
    if matches!(context.front, Front::Incident(_)) {
        let offers = context.offers();
        needed.extend(main_incident_keys(context, &offers));
        if let Some(step) = offers.iter().find(|offer| offer.commands == MILESTONES) {
            optional.extend(offer_hint(context, step));
        }
    } else if lab.judged_comparison().is_some() {
        // Both runs have paused to show the result of the comparison.
        needed.extend(comparison_result_keys(context));
    } else {
        needed.extend(lab_keys(context, lab));
    }
    Footer::new(context, needed, optional)
}

/// Lists the keys that come first: those of an open lesson or talk, and those that change the
/// number in which two compared runs differ.
fn leading_keys(context: &Context<'_>, lab: &Lab) -> Vec<KeyHint> {
    let mut hints = Vec::new();
    // In free play, the learner has left an open lesson to experiment with its run.
    let is_in_free_play = lab.exercise.as_deref().is_some_and(|exercise| !exercise.controls_run());
    if is_in_free_play {
        hints.extend(command_hint(context, Command::OpenLab, "back to the lesson"));
    }
    if context.presenter.is_some() {
        for (action, label) in
            [(TalkAction::Next, "next"), (TalkAction::Replay, "back to the talk")]
        {
            hints.extend(key_hint(iter::once(context.keymap.talk_key(action)), label));
        }
    }
    let compares_number = lab.compared_number().is_some();
    if compares_number {
        let keys = SMALLER_LARGER.iter().map(|command| context.hints().name(*command));
        hints.extend(key_hint(keys, "smaller, larger"));
    }
    hints
}

/// Lists an incident's keys up to the one for its sources. The help has those that follow.
fn main_incident_keys(context: &Context<'_>, offers: &[Offer]) -> Vec<KeyHint> {
    let mut hints = Vec::new();
    for offer in offers {
        hints.extend(offer_hint(context, offer));
        let shows_sources = offer.commands == [Command::Details];
        if shows_sources {
            break;
        }
    }
    hints
}

/// Lists the keys of a comparison that has paused to show its result.
fn comparison_result_keys(context: &Context<'_>) -> Vec<KeyHint> {
    let commands = [
        (Command::Run, "play both on"),
        (Command::OtherRun, "keep the other"),
        (Command::Compare, "change"),
        (Command::Why, "why"),
    ];
    available_hints(context, &commands)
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
    if context.presenter.is_some() && !lab.run.running {
        let run_key = context.hints().name(Command::Run);
        hints.sort_by_key(|(key, _)| *key != run_key);
    }
    hints
}

/// Lists the commands that matter in the lab's current state, with their labels.
fn relevant_commands(context: &Context<'_>, lab: &Lab) -> Vec<(Command, &'static str)> {
    let mut commands = Vec::new();
    if let Some(comparison) = lab.comparison.as_deref() {
        commands.push((Command::OtherRun, "keep the other"));
        commands.push((Command::Compare, "change"));
        if comparison.has_diverged() {
            commands.push((Command::Open, "go to divergence"));
        }
    } else if context.presenter.is_some() {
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
    match lab.repair_offer() {
        None => commands.push((Command::Heal, "heal")),
        Some(Ok(_)) => commands.push((Command::Heal, "repair")),
        Some(Err(_)) => {}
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

/// Returns the hint for an offer. More than two keys are abbreviated, as in `1-9`.
fn offer_hint(context: &Context<'_>, offer: &Offer) -> Option<KeyHint> {
    if offer.commands.len() > 2 {
        return key_hint(iter::once(context.hints().hint(&offer.commands)), offer.label);
    }
    key_hint(offer.commands.iter().map(|command| context.hints().name(*command)), offer.label)
}
