//! The touch buttons of the screens that show a run.

use crate::tui::input::command::{Command, LEFT_RIGHT};
use crate::tui::input::fault_keys;
use crate::tui::screen::Context;
use crate::tui::screen::buttons::Button;
use crate::tui::screen::footer::Footer;

/// The lab's commands that have a button even while the footer leaves them out.
const LAB_BUTTONS: [(Command, &str); 12] = [
    (Command::LabExperiment, "experiment"),
    (Command::Next, "step"),
    (Command::Details, "details"),
    (Command::Manual, "manual"),
    (Command::Moment, "textbook"),
    (Command::Taxonomy, "failure classes"),
    (Command::Compare, "compare"),
    (Command::ChangeProtocol, "protocol"),
    (Command::Picture, "sequence diagram"),
    (Command::NextMilestone, "milestone"),
    (Command::Again, "restart"),
    (Command::Share, "share"),
];

/// Returns buttons for the keys of a footer.
pub(crate) fn of_footer(context: &Context<'_>, footer: &Footer) -> Vec<Button> {
    let mut buttons = Vec::new();
    for (keys, label) in footer.all() {
        // Put a button for each failure class next to the arrows that choose its target. The arrows
        // are spelled out, because a button needs keymap notation.
        if keys == context.hints().hint(&LEFT_RIGHT) {
            buttons.extend(injectable_classes(context));
            buttons.extend(buttons_for_keys("left right", &label));
        } else {
            buttons.extend(buttons_for_keys(&keys, &label));
        }
    }
    buttons
}

/// Returns buttons for the keys of a footer, and for the lab's other commands.
pub(crate) fn of_run(context: &Context<'_>, footer: &Footer) -> Vec<Button> {
    let mut buttons = of_footer(context, footer);
    for (command, label) in LAB_BUTTONS {
        let key = context.hints().name(command);
        let has_button = buttons.iter().any(|known| known.key == key);
        if context.refusal(command).is_none() && !has_button {
            buttons.push(Button::new(key, label));
        }
    }
    buttons
}

/// Lists the failure classes that can be injected now, with their keys.
pub(super) fn injectable_classes(context: &Context<'_>) -> Vec<Button> {
    let button = |digit| {
        let class = fault_keys::classes(digit).next()?;
        let command = Command::Class(digit);
        let works = command.unavailable_reason(context).is_none();
        works.then(|| Button::new(context.keymap.key(command), class.title()))
    };
    ('1'..='9').filter_map(button).collect()
}

/// Creates a button labelled `label` for each of the space-separated `keys`.
fn buttons_for_keys(keys: &str, label: &str) -> Vec<Button> {
    keys.split(' ').map(|key| Button::new(key, label)).collect()
}
