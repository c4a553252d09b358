//! Modal prompts: choose a fault variant, a branch or a comparison run, enter text, or confirm
//! leaving a run.

use tui_input::Input;

use crate::causes::RunVariant;
use crate::lab::Session;
use crate::tui::input::action::Action;
use crate::tui::lab::comparison_menu::Group;

/// A modal prompt that waits for user input.
#[derive(Debug)]
pub enum Prompt {
    /// Choose which fault variant to inject, from the failure classes bound to this digit key.
    Variant(char),
    /// Enter a line of text.
    Text {
        /// What the prompt asks for, such as a time or a seed.
        ask: Ask,
        /// The text typed so far.
        input: Input,
        /// Error message for the last rejected input.
        wrong: Option<String>,
    },
    /// Choose a branch of the run's history to switch to.
    Branch {
        /// A description of each branch of the run's history, in the order in which the session
        /// lists them.
        items: Vec<String>,
        /// Index of the highlighted branch in `items`.
        selected: usize,
    },
    /// Choose how the comparison run differs from this one.
    Other {
        /// The changes that a comparison run can make, such as removing a fault or changing a
        /// setting.
        items: Vec<RunVariant>,
        /// Index of the highlighted entry in `items`.
        selected: usize,
    },
    /// Confirm an action that would discard an unsaved run or end a talk.
    Leave(Action),
}

/// The value that a text prompt requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ask {
    /// A simulated time to seek to.
    Time,
    /// A seed to restart the run with.
    Seed,
    /// The learner's justification of their answer to a lesson question.
    Reason,
    /// The number of audience votes for each answer.
    Hands,
}

impl Ask {
    /// Returns the prompt text.
    pub const fn question(self) -> &'static str {
        match self {
            Ask::Time => "Go to which simulated time? For example: 12.5s",
            Ask::Seed => "Restart with which seed? Enter a whole number.",
            Ask::Hands => "How many votes for each answer? For example: 12 7 3",
            Ask::Reason => "Why do you think so? Type one line, or press Enter to skip.",
        }
    }
}

impl Prompt {
    /// Creates an empty text prompt.
    pub fn text(ask: Ask) -> Prompt {
        Prompt::Text { ask, input: Input::default(), wrong: None }
    }

    /// Creates a prompt that lists the session's branches.
    pub fn branches(session: &Session) -> Prompt {
        let line = |(name, left, reaches): (String, Option<crate::lab::Position>, _)| {
            let reaches: crate::lab::Position = reaches;
            match left {
                Some(left) => {
                    format!("{name}: from {} to {}", left.at, reaches.at)
                }
                None => format!("{name}: up to {}", reaches.at),
            }
        };
        Prompt::Branch { items: session.branches().into_iter().map(line).collect(), selected: 0 }
    }

    /// Returns the title, items and selected index of a list prompt, or `None` for other prompts.
    /// `groups` has the heading of each comparison, unless another program has listed them.
    pub(crate) fn list(&self, groups: &[Group]) -> Option<(&'static str, Vec<String>, usize)> {
        match self {
            Prompt::Branch { items, selected } => {
                Some((" Switch to which branch? ", items.clone(), *selected))
            }
            Prompt::Other { items, selected } => {
                let mut lines = Vec::new();
                let mut previous = None;
                for (index, item) in items.iter().enumerate() {
                    let group =
                        if groups.len() == items.len() { groups[index] } else { Group::of(item) };
                    let is_first = previous.replace(group) != Some(group);
                    lines.push(format!("{:12}{item}", if is_first { group.heading() } else { "" }));
                }
                Some((" Compare with the same run … (Enter chooses) ", lines, *selected))
            }
            _ => None,
        }
    }
}
