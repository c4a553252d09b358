//! Modal prompts: choose a fault variant, a branch or a comparison run, enter text, or confirm
//! leaving a run.

use faultlab_lab::Session;
use tui_input::Input;

use crate::tui::input::command::Command;
use crate::tui::lab::comparison_menu::MenuRow;

/// A modal prompt that waits for user input.
#[derive(Debug)]
pub enum Prompt {
    /// Choose which fault variant to inject, from the failure classes bound to this digit key.
    Variant(char),
    /// Enter a line of text.
    Text {
        /// What the prompt asks for, such as a time or a seed.
        purpose: PromptPurpose,
        /// The text typed so far.
        input: Input,
        /// Error message for the last rejected input.
        error: Option<String>,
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
    Comparison {
        /// The changes that a comparison run can make, such as removing a fault or changing a
        /// setting.
        items: Vec<MenuRow>,
        /// Index of the highlighted entry in `items`.
        selected: usize,
    },
    /// Confirm an action that would discard an unsaved run or end a talk.
    Leave(Command),
}

/// The value that a text prompt requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PromptPurpose {
    /// A simulated time to seek to.
    Time,
    /// A seed to restart the run with.
    Seed,
    /// The learner's justification of their answer to a lesson question.
    Reason,
    /// The number of audience votes for each answer.
    VoteCounts,
}

impl PromptPurpose {
    /// A plainer name for `VoteCounts`.
    pub(crate) const VOTE_COUNTS: PromptPurpose = PromptPurpose::VoteCounts;

    /// Returns the prompt text.
    pub(crate) const fn question(self) -> &'static str {
        match self {
            PromptPurpose::Time => "Go to which simulated time? For example: 12.5s",
            PromptPurpose::Seed => "Restart with which seed? Enter a whole number.",
            PromptPurpose::VoteCounts => "How many votes for each answer? For example: 12 7 3",
            PromptPurpose::Reason => "Why do you think so? Type one line, or press Enter to skip.",
        }
    }
}

/// The contents of a prompt that is a menu.
pub(crate) struct PromptList {
    pub title: &'static str,
    pub items: Vec<String>,
    /// An index into `items`.
    pub selected: usize,
}

impl Prompt {
    /// Creates an empty text prompt.
    pub(crate) fn text(ask: PromptPurpose) -> Prompt {
        Prompt::Text { purpose: ask, input: Input::default(), error: None }
    }

    /// Creates a prompt that lists the session's branches.
    pub(crate) fn branches(session: &Session) -> Prompt {
        let mut items = Vec::new();
        for (name, fork, end) in session.branches() {
            items.push(match fork {
                Some(fork) => format!("{name}: from {} to {}", fork.at, end.at),
                None => format!("{name}: up to {}", end.at),
            });
        }
        Prompt::Branch { items, selected: 0 }
    }

    /// Returns the title, items and selected index of a list prompt, or `None` for other prompts.
    pub(crate) fn list(&self) -> Option<PromptList> {
        match self {
            Prompt::Branch { items, selected } => Some(PromptList {
                title: " Switch to which branch? ",
                items: items.clone(),
                selected: *selected,
            }),
            Prompt::Comparison { items, selected } => Some(PromptList {
                title: " Compare with the same run … (Enter chooses) ",
                items: comparison_lines(items),
                selected: *selected,
            }),
            _ => None,
        }
    }
}

/// Lists comparisons, with a heading beside the first of each group.
fn comparison_lines(rows: &[MenuRow]) -> Vec<String> {
    let mut lines = Vec::new();
    let mut previous = None;
    for row in rows {
        let heading = if previous == Some(row.group) { "" } else { row.group.heading() };
        lines.push(format!("{heading:12}{row}"));
        previous = Some(row.group);
    }
    lines
}
