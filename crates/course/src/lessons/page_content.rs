//! The content of an exercise page, as plain data for both the TUI and text output.
//!
//! A [`Page`] is a list of [`Block`]s to read and of [`Offer`]s, the keys that the learner can
//! press. Each key sends an [`Input`] to the exercise. [`Page::plain`] prints a page like this:
//!
//! ```text
//! Crash-stop (2/5, check)          title, step number and kind of step
//!
//! Has n1 crashed?                  Block::Question
//!
//!   1  Yes                         Block::Choice
//!   2  We cannot tell              Block::Choice
//!
//! 1/2: choose | x: give up         offers
//! ```

use faultlab_sim::{EventId, Instant};
use itertools::Itertools;

/// A page of an exercise.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The exercise's title.
    pub title: String,
    /// Number of the current exercise step, starting at 1.
    pub step_number: usize,
    /// Total number of steps in the exercise.
    pub step_count: usize,
    /// Label for the kind of exercise step, such as `predict` or `watch`.
    pub kind: &'static str,
    /// The content, from top to bottom.
    pub blocks: Vec<Block>,
    /// The actions that the learner can take on this page, each with its key.
    pub offers: Vec<Offer>,
    /// The reason why the simulation controls are locked, if they are.
    pub locked: Option<&'static str>,
}

/// An action that is available to the learner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The input that the exercise runner receives when the learner takes this action.
    pub input: Input,
    /// The default key binding, such as `enter` or `1-4`.
    pub key: String,
    /// A one- or two-word label for the action, shown next to its key.
    pub label: &'static str,
}

/// An element of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Block {
    /// Markdown text.
    Text(String),
    /// A question for the learner.
    Question(String),
    /// An answer option.
    Choice {
        /// The digit key that selects this answer option.
        digit: u8,
        text: String,
        /// Whether this answer option is selected, correct or wrong.
        mark: OptionState,
    },
    /// An experiment that the learner can run before answering.
    Probe {
        /// The letter key that runs this experiment.
        letter: char,
        /// Description of the experiment, which the learner may run before answering.
        label: String,
        /// The experiment's result, or `None` until the learner runs it.
        found: Option<String>,
    },
    /// Prompts for the learner's confidence, from 1 to 3.
    Confidence,
    /// Prompts for a one-line reason for the answer.
    Reason,
    /// A goal for the learner to achieve.
    Task {
        text: String,
        /// Whether the goal has been met.
        done: bool,
    },
    /// An event from the simulation's trace, shown with its time.
    Event {
        /// ID of the trace record for the event that this block shows.
        record: EventId,
        /// Simulated time of the trace event that this block shows.
        at: Instant,
        /// Description of the trace event that this block shows.
        text: String,
    },
    /// Feedback on an answer.
    Reply {
        /// The kind of feedback: it confirms a correct answer, refutes a wrong one, reveals the
        /// correct one, or explains it.
        to: Reply,
        /// The misconception behind a wrong answer.
        misconception: Option<String>,
        /// The text of the feedback.
        text: String,
    },
    /// A hint for the learner's current task.
    Hint {
        /// Number of this hint, starting at 1.
        number: usize,
        /// Total number of hints that the task offers.
        of: usize,
        text: String,
    },
    /// Parallel timelines of several runs. Each ends at an event chosen by the exercise, to compare
    /// when it occurs in each run.
    Lanes(Vec<Lane>),
    /// A citation of one of the exercise's sources.
    Source(String),
    /// Short answer options, numbered from 1 and laid out several to a line.
    Options(Vec<String>),
}

/// The timeline of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lane {
    /// Name of the run.
    pub name: String,
    /// Simulated time at which this run branched off from its parent run.
    pub began: Instant,
    /// Time and description of the event that ends this run's timeline, or `None` if it has not
    /// occurred yet.
    pub ends: Option<(Instant, String)>,
}

/// The kind of feedback on an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Confirms a correct answer.
    Right,
    /// Explains why the learner's answer is wrong.
    Wrong,
    /// Reveals the correct answer, which the learner did not give.
    Revealed,
}

impl Reply {
    /// Returns the prefix of the feedback text, such as `✓ Correct.`
    pub const fn prefix(self) -> &'static str {
        match self {
            Reply::Right => "✓ Correct.",
            Reply::Wrong => "✗ Not correct.",
            Reply::Revealed => "The right answer:",
        }
    }
}

/// The display state of an answer option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionState {
    /// The answer option can be selected.
    Open,
    /// The learner selected this option, and the answer is not graded yet.
    Chosen,
    /// The correct option.
    Right,
    /// The learner selected this option, and it is wrong.
    Wrong,
    /// A wrong option that the learner did not select.
    Other,
}

impl OptionState {
    /// Returns the text shown next to an answer option, such as "your answer". It is empty for
    /// `Open` and `Other`.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            OptionState::Open | OptionState::Other => "",
            OptionState::Chosen => "your answer",
            OptionState::Right => "right",
            OptionState::Wrong => "your answer, wrong",
        }
    }
}

impl Page {
    /// Returns the input that runs the experiment bound to the key `letter`, if that experiment is
    /// available.
    pub fn probe(&self, letter: char) -> Option<Input> {
        let index = usize::from(u8::try_from(letter).ok()?.checked_sub(b'a')?);
        // One offer covers all the experiments, and holds the index of the last.
        let covers_index =
            |offer: &Offer| matches!(offer.input, Input::Probe(last) if index <= last);
        self.offers.iter().any(covers_index).then_some(Input::Probe(index))
    }

    /// Formats the page as plain text.
    pub fn plain(&self) -> String {
        let mut text =
            format!("{} ({}/{}, {})\n", self.title, self.step_number, self.step_count, self.kind);
        let mut previous: Option<&Block> = None;
        for block in &self.blocks {
            let continues_previous = previous.is_some_and(|previous| previous.goes_on(block));
            if !continues_previous {
                text.push('\n');
            }
            text.push_str(&block.plain());
            text.push('\n');
            previous = Some(block);
        }

        let offers =
            self.offers.iter().map(|offer| format!("{}: {}", offer.key, offer.label)).join(" | ");
        if !offers.is_empty() {
            text.extend(["\n", &offers, "\n"]);
        }
        text
    }
}

impl Block {
    /// Returns whether the block `next` belongs directly under this one, with no blank line between
    /// them, as with two answer options.
    pub const fn goes_on(&self, next: &Block) -> bool {
        matches!(
            (self, next),
            (Block::Choice { .. }, Block::Choice { .. })
                | (Block::Probe { .. }, Block::Probe { .. })
                | (Block::Event { .. } | Block::Reply { .. }, Block::Event { .. })
                | (Block::Task { .. }, Block::Event { .. })
                | (Block::Source(_), Block::Source(_))
                | (_, Block::Options(_))
        )
    }

    /// Formats the block as plain text.
    pub fn plain(&self) -> String {
        match self {
            Block::Text(text) => text.trim_end().to_owned(),
            Block::Question(text) => text.clone(),
            Block::Choice { digit, text, mark } => match mark.label() {
                "" => format!("  {digit}  {text}"),
                word => format!("  {digit}  {text} [{word}]"),
            },
            Block::Probe { letter, label, found } => {
                let found = found.as_ref().map_or_default(|found| format!(": {found}"));
                format!("  {letter}  {label}{found}")
            }
            Block::Confidence => HOW_SURE.to_owned(),
            Block::Reason => WHY.to_owned(),
            Block::Task { text, done } => {
                format!("[{}] {text}", if *done { "done" } else { "to do" })
            }
            Block::Event { record, at, text } => format!("  {at} {record}  {text}"),
            Block::Reply { to, text, .. } => format!("{} {text}", to.prefix()).trim().to_owned(),
            Block::Hint { number, of, text } => format!("Hint {number} of {of}: {text}"),
            Block::Lanes(lanes) => lanes.iter().map(Lane::plain).join("\n"),
            Block::Options(options) => {
                (1..).zip(options).map(|(digit, text)| format!("  {digit} {text}")).join("")
            }
            Block::Source(text) => format!("  source: {text}"),
        }
    }
}

impl Lane {
    fn plain(&self) -> String {
        match &self.ends {
            Some((at, text)) => format!("  {:<12} {at}  {text}", self.name),
            None => format!("  {:<12} {NONE_SO_FAR}", self.name),
        }
    }
}

/// The value of `Page::kind` while the learner has left the lesson to experiment freely with the
/// run.
pub const FREE_PLAY: &str = "free play";
/// The confidence prompt that follows an answer.
pub(crate) const HOW_SURE: &str = "How sure are you? 1 a guess, 2 fairly sure, 3 certain";
/// The prompt that asks learners to justify their answer. It may follow the confidence prompt.
pub const WHY: &str = "Why? Type one line, or leave it empty.";
/// The text shown on a run's timeline if the event that the exercise looks for has not occurred in
/// that run.
pub const NONE_SO_FAR: &str = "none so far";

/// Returns the label for a confidence level.
pub const fn sureness(confidence: u8) -> &'static str {
    match confidence {
        0 | 1 => "a guess",
        2 => "fairly sure",
        _ => "certain",
    }
}

/// A learner's input during an exercise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// A digit key, which selects an answer and then a confidence level.
    Digit(u8),
    /// Continues to the next lesson step.
    Next,
    /// Runs the experiment with this index, which the learner may do before answering.
    Probe(usize),
    /// Skips a question, shows the solution of a task, or fast-forwards to the outcome.
    Skip,
    /// Shows the next hint for the current task.
    Hint,
    /// The learner's one-line justification of their answer, which may be empty.
    Reason(String),
    /// Undoes the selection of an answer, or returns to the start of the previous step.
    Back,
    /// Returns to the start of the exercise step with this index.
    Goto(usize),
    /// Restarts the current exercise step.
    Restart,
    /// Leaves the exercise so that the learner can experiment freely with the run, or returns to
    /// the exercise.
    FreePlay,
}

impl Input {
    /// Returns the digit key that selects the option with this index.
    pub(super) const fn choose(index: usize) -> Input {
        Input::Digit(index as u8 + 1)
    }
}
