//! The commands that keys, the palette and buttons trigger, and the screens on which each applies.
//!
//! `app::commands` has each command's name, default keys, description and effect. A *common*
//! command, such as `Glossary`, has the same key on every screen.

use Scope::{Course, Debrief, Design, Lab, Manual, Menu, OnCall, Table, Taxonomy};

use super::Key;

/// A direction on the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrow {
    Up,
    Down,
    Left,
    Right,
}

/// What a key, a click or a choice in the search does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// Runs or pauses the simulation.
    Run,
    /// Steps forward: to the next event that matters, or by one event if the view lists them all.
    Next,
    /// Steps back, as `Next` steps forward.
    Previous,
    /// Goes to the next milestone: an election, fault, error or failure.
    NextMilestone,
    /// Goes to the previous milestone: an election, fault, error or failure.
    PreviousMilestone,
    /// Goes to the start of the run.
    Beginning,
    /// Goes to the latest event simulated so far.
    Frontier,
    /// Increases the playback speed.
    Faster,
    /// Decreases the playback speed.
    Slower,
    /// Returns to automatic playback speed.
    Follow,
    /// Starts injecting a fault of the failure class bound to this digit key.
    Class(char),
    /// Injects a fault, identified by the digit key of its failure class and the letter key of its
    /// variant.
    Inject(char, char),
    /// Heals the faults of the selected node or link. Used twice in a row, it heals all faults.
    Heal,
    /// Heals all faults.
    HealAll,
    /// Moves the selection.
    Move(Arrow),
    /// Scrolls by a page.
    Page(Arrow),
    /// Moves the keyboard focus to the next pane.
    NextPane,
    /// Moves the keyboard focus to the previous pane.
    PreviousPane,
    /// Zooms the focused pane, or shows all panes again.
    Zoom,
    /// Switches between the overview and the detail panes.
    Details,
    /// Switches between the cluster view and the sequence diagram.
    Picture,
    /// Switches between what one node, client or monitor can observe and the true state of the
    /// system.
    Observe,
    /// Opens the selected item.
    Open,
    /// Opens the home screen entry with this index.
    Listed(usize),
    /// Explains the cause of the latest error or failure.
    Why,
    /// Reruns the scenario with the suggested fix.
    Remedy,
    /// Shows a comparison run side by side with this one.
    Compare,
    /// Lists the run's fault-tolerance mechanisms, so that they can be turned on or off.
    Switches,
    /// Shows the table of protocols and failure classes.
    Table,
    /// Shows which failure classes can simulate which others.
    Lattice,
    /// Shows which mechanisms mitigate which failure classes.
    Remedies,
    /// Switches to another branch of the run's history. A branch is created by issuing a command
    /// after rewinding.
    SwitchBranch,
    /// Prompts for a time and goes to it.
    GoTo,
    /// Saves the run to a file and shows its replay token.
    Share,
    /// Restarts the run.
    Again,
    /// Prompts for a seed and restarts the run with it.
    NewSeed,
    /// Goes to the home screen.
    Home,
    /// Changes to the next theme.
    Theme,
    /// Selects the theme with this index in `THEMES`.
    Themed(usize),
    /// Toggles mouse capture.
    Mouse,
    /// Toggles message animation.
    Motion,
    /// Opens the search palette for actions, glossary terms, lessons and scenarios.
    Palette,
    /// Opens help.
    Help,
    /// Goes back one level: closes an overlay, clears the selection or returns to the home screen.
    Back,
    /// Suspends the program.
    Suspend,
    /// Quits the program.
    Quit,
    /// Shows the taxonomy of failure classes.
    Taxonomy,
    /// Opens the lesson or scenario that demonstrates a glossary term. The value is the term's
    /// index.
    Term(usize),
    /// Controls the talk in progress.
    Talk(TalkAction),
    /// Switches between the service graph and its service levels (success rate, latency and SLO).
    ServiceLevels,
    /// Steps forward by one event, even a routine one.
    SingleStep,
    SingleBack,
    ChangeProtocol,
    /// Ends a side-by-side comparison, and continues with the changed run.
    OtherRun,
    /// Decreases the numeric setting, such as a timeout, in which two compared runs differ.
    Smaller,
    Larger,
    StepBack,
    OpenLab,
    Glossary,
    Former(Former),
    /// A key that the top screen takes as it is: for a text field, or because the screen shows it
    /// beside a choice.
    Typed(Key),

    // Lessons and reference pages.
    Hint,
    /// Skips ahead, or gives up on a question.
    Skip,
    SkipTask,
    RestartStep,
    Practise,
    OpenIncident,
    ClassLesson,
    /// Switches the tolerance table between one fault and one more than a protocol tolerates.
    SwitchStrength,

    // On-call cases, in which the user probes and repairs a failing system.
    Ping,
    PingFromPeers,
    SendRequests,
    CompareReplicas,
    RestartNode,
    RemoveNode,
    ReplaceNode,
    Escalate,
    ShedLoad,
    RollBack,
    Wait,
    Logs,
    FalseAlarm,
    /// Starts an on-call case of this level.
    Level(u8),
    /// Opens the lesson on the failure class of an on-call case.
    CaseLesson,

    /// Opens the next design exercise.
    NextBrief,
    /// Injects the fault that the protocol is built for, and the next time one that defeats it.
    LabExperiment,
    /// Enters or leaves manual mode, in which the user sends each request and message.
    Manual,
    /// Opens the protocol's next textbook moment, which is a famous run from a paper.
    Moment,

    // Manual mode: send a request, fire a timer, or act on the selected message.
    Write,
    Read,
    TimeOut,
    Drop,
    Hold,
    Duplicate,
    /// Delivers the message, and crashes its receiver at once.
    CrashAfter,
}

/// An action that exists only during a talk. Its keys may also be bound to ordinary actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TalkAction {
    /// Reveals the answer to the talk's current question, or goes to its next step.
    Next,
    /// Goes back to the previous position at which the talk pauses.
    Previous,
    /// Blanks or restores the screen.
    Blank,
    /// Replays the talk's current step, or returns to it if the speaker has changed the run.
    Replay,
    /// Returns to the talk's current step without replaying it.
    Resume,
    /// Prompts for the number of audience votes for each answer.
    Vote,
    /// Shows or hides the results of the audience's vote.
    Results,
    /// Lets the speaker experiment: keys control the run as they do outside a talk.
    Experiment,
    /// Begins the count of the votes with this digit.
    Count(char),
    /// Reminds the speaker how to count votes, after a key that looks like an answer.
    Remind,
}

/// The help section that lists an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Group {
    /// The help section for actions that inject and heal faults.
    Faults,
    /// The help section for actions that move through simulated time.
    Time,
    /// The help section for actions that change the view or move around in it.
    Looking,
    /// The help section for general application commands.
    Program,
}

impl Group {
    /// All groups, in the order that help shows them.
    pub(crate) const ALL: [Group; 4] = [Group::Faults, Group::Time, Group::Looking, Group::Program];

    /// Returns the heading of this section of the help screen.
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Group::Faults => "Inject and heal faults",
            Group::Time => "Simulated time",
            Group::Looking => "Views and navigation",
            Group::Program => "General",
        }
    }
}

/// A second key for one of the common commands, on some screens. Keymaps bind it by its own name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Former {
    Undo,
    FreePlay,
    OpenInLab,
    Glossary,
}

/// A set of screens that share their keys. A key has one meaning in each scope.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The home screen, and every screen that shows a run.
    Lab,
    /// A talk. Its keys hide those of other screens while it has a use for them.
    Talk,
    /// An exercise. Its keys hide the lab's while it has a use for them.
    Exercise,
    /// A lesson of the course, which has a screen of its own.
    Course,
    /// A menu, or any other screen that has only the keys of every screen.
    Menu,
    Taxonomy,
    /// The other full-screen pages: the tables, the lattice and the mechanisms.
    Table,
    OnCall,
    /// The review that follows an on-call case.
    Debrief,
    Design,
    /// A run whose clock is stopped.
    Manual,
}

pub(crate) const EVERY_SCREEN: &[Scope] =
    &[Lab, Manual, Course, Menu, Taxonomy, Table, OnCall, Debrief, Design];

impl Command {
    pub(crate) const UP: Command = Command::Move(Arrow::Up);
    pub(crate) const DOWN: Command = Command::Move(Arrow::Down);
    pub(crate) const LEFT: Command = Command::Move(Arrow::Left);
    pub(crate) const RIGHT: Command = Command::Move(Arrow::Right);
    pub(crate) const PAGE_UP: Command = Command::Page(Arrow::Up);
    pub(crate) const PAGE_DOWN: Command = Command::Page(Arrow::Down);

    /// Returns the common command that a former one stands for, or else the command itself.
    #[must_use]
    pub(crate) const fn current(self) -> Command {
        match self {
            Command::Former(Former::Undo) => Command::StepBack,
            Command::Former(Former::FreePlay | Former::OpenInLab) => Command::OpenLab,
            Command::Former(Former::Glossary) => Command::Glossary,
            _ => self,
        }
    }

    /// Returns whether it is one of the common commands whose effect depends on the screen.
    pub(crate) const fn is_contextual(self) -> bool {
        matches!(self, Command::StepBack | Command::OpenLab | Command::Glossary)
    }

    pub(crate) fn applies_everywhere(self) -> bool {
        self.definition().scopes == EVERY_SCREEN
    }
}

/// The commands of the nine failure classes.
pub(crate) const CLASSES: [Command; 9] = {
    // A constant cannot use an iterator, so start from placeholders.
    let mut classes = [Command::Hint; 9];
    let mut index = 0;
    while index < classes.len() {
        let digit = (b'1' + index as u8) as char;
        classes[index] = Command::Class(digit);
        index += 1;
    }
    classes
};

// Related commands that share one key hint, such as `↑↓`.
pub(crate) const LEVELS: [Command; 3] = [Command::Level(1), Command::Level(2), Command::Level(3)];
pub(crate) const UP_DOWN: [Command; 2] = [Command::UP, Command::DOWN];
pub(crate) const MILESTONES: [Command; 2] = [Command::PreviousMilestone, Command::NextMilestone];
pub(crate) const SMALLER_LARGER: [Command; 2] = [Command::Smaller, Command::Larger];
pub(crate) const PAGES: [Command; 2] = [Command::PAGE_UP, Command::PAGE_DOWN];
pub(crate) const LEFT_RIGHT: [Command; 2] = [Command::LEFT, Command::RIGHT];
pub(crate) const ARROWS: [Command; 4] = [Command::UP, Command::DOWN, Command::LEFT, Command::RIGHT];
