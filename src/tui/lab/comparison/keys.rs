//! The keys of a comparison: their hints, and what those that change its number do.

use faultlab_lab::what_if::dial::{Dial, Direction};

use super::other_run::ComparisonView;
use crate::tui::input::command::{Command, SMALLER_LARGER};
use crate::tui::lab::Lab;
use crate::tui::lab::build_control_hints::key_hint;
use crate::tui::screen::Context;
use crate::tui::widgets::key_row::KeyHint;

pub(crate) const GONE: &str = "That comparison is no longer available.";

/// The keys while both runs have paused to show the result.
pub(in crate::tui::lab) const AT_RESULT: [(Command, &str); 4] = [
    (Command::Run, "play both on"),
    (Command::OtherRun, "keep the other"),
    (Command::Compare, "change"),
    (Command::Why, "why"),
];

/// Lists the keys that come before the lab's while both runs play.
pub(in crate::tui::lab) fn while_playing(
    comparison: &ComparisonView,
) -> Vec<(Command, &'static str)> {
    let mut commands = vec![(Command::OtherRun, "keep the other"), (Command::Compare, "change")];
    if comparison.has_diverged() {
        commands.push((Command::Open, "go to divergence"));
    }
    commands
}

/// Names the keys that change the number in which two runs differ.
pub(crate) fn dial_hint(context: &Context<'_>) -> Option<KeyHint> {
    key_hint(SMALLER_LARGER.iter().map(|command| context.hints().name(*command)), "smaller, larger")
}

/// Returns the direction in which a command turns a dial, if it does.
pub(crate) const fn direction_of(command: Command) -> Option<Direction> {
    match command {
        Command::Smaller => Some(Direction::Smaller),
        Command::Larger => Some(Direction::Larger),
        _ => None,
    }
}

/// Makes the number of the open comparison smaller or larger.
pub(crate) fn nudge(lab: &mut Lab, direction: Direction) -> Option<String> {
    match lab.turned(lab.compared_number()?, direction) {
        Ok(turned) => compare_with(lab, turned),
        Err(reason) => Some(reason),
    }
}

/// Opens the comparison with a dial's value. Returns a message for the user, if any.
pub(super) fn compare_with(lab: &mut Lab, dial: Dial) -> Option<String> {
    // The dial's partner is a second setting that must change too for the new value to be valid.
    let partner_note =
        dial.partner.as_ref().map(|partner| format!("{} also needs {partner}.", dial.setting()));
    if lab.compare_dial(dial).is_some() { partner_note } else { Some(GONE.to_owned()) }
}
