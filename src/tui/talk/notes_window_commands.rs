//! The text commands that the speaker notes window sends to control a talk. Any other text is a
//! tally of audience votes.

use crate::tui::input::command::TalkAction;

const COMMANDS: [(TalkAction, &str); 7] = [
    (TalkAction::Next, ""),
    (TalkAction::Previous, "p"),
    (TalkAction::Replay, "r"),
    (TalkAction::Blank, "b"),
    (TalkAction::Resume, "resume"),
    (TalkAction::Results, "v"),
    (TalkAction::Experiment, "x"),
];

/// Returns the talk action for a text command from the speaker notes window.
pub(crate) fn parse(command: &str) -> Option<TalkAction> {
    COMMANDS.iter().find(|(_, known)| *known == command).map(|(action, _)| *action)
}

/// Returns the text command that triggers `action`. `Vote` has none, because the notes window sends
/// the vote counts themselves.
pub(crate) fn command_for(action: TalkAction) -> Option<&'static str> {
    COMMANDS.iter().find(|(known, _)| *known == action).map(|(_, command)| *command)
}
