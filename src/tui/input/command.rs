//! The commands that keys, the palette and buttons trigger, and the screens on which each applies.
//!
//! `Action` is public and cannot get more variants, so `Command` wraps it. `app::commands` has each
//! command's name, default keys, description and effect. A *common* command, such as `Glossary`,
//! has the same key on every screen.

use super::action::{Action, Arrow};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Action(Action),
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

/// An older name and key for one of the common commands. It still works on the screens that had it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Former {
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
    /// A talk. It gets each key first, and passes those that it does not use on to the lab.
    Talk,
    /// An exercise. Like a talk, it gets each key before the lab does.
    Exercise,
    /// A lesson of the course, which has a screen of its own.
    Course,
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

use Scope::{Course, Debrief, Design, Lab, Manual, Menu, OnCall, Table, Taxonomy};

pub(crate) const EVERY_SCREEN: &[Scope] =
    &[Lab, Manual, Course, Menu, Taxonomy, Table, OnCall, Debrief, Design];

impl Command {
    pub const UP: Command = Command::Action(Action::Move(Arrow::Up));
    pub const DOWN: Command = Command::Action(Action::Move(Arrow::Down));
    pub const LEFT: Command = Command::Action(Action::Move(Arrow::Left));
    pub const RIGHT: Command = Command::Action(Action::Move(Arrow::Right));
    pub const PAGE_UP: Command = Command::Action(Action::Page(Arrow::Up));
    pub const PAGE_DOWN: Command = Command::Action(Action::Page(Arrow::Down));
    pub const OPEN: Command = Command::Action(Action::Open);
    pub const BACK: Command = Command::Action(Action::Back);
    pub const HELP: Command = Command::Action(Action::Help);
    pub const PALETTE: Command = Command::Action(Action::Palette);
    pub const QUIT: Command = Command::Action(Action::Quit);

    /// Returns the common command that a former one stands for, or else the command itself.
    pub const fn current(self) -> Command {
        match self {
            Command::Former(Former::Undo) => Command::StepBack,
            Command::Former(Former::FreePlay | Former::OpenInLab) => Command::OpenLab,
            Command::Former(Former::Glossary) => Command::Glossary,
            _ => self,
        }
    }

    /// Returns whether it is one of the common commands whose effect depends on the screen.
    pub const fn is_contextual(self) -> bool {
        matches!(self, Command::StepBack | Command::OpenLab | Command::Glossary)
    }

    pub fn applies_everywhere(self) -> bool {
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
        classes[index] = Command::Action(Action::Class(digit));
        index += 1;
    }
    classes
};

// Related commands that share one key hint, such as `↑↓`.
pub(crate) const LEVELS: [Command; 3] = [Command::Level(1), Command::Level(2), Command::Level(3)];
pub(crate) const UP_DOWN: [Command; 2] = [Command::UP, Command::DOWN];
pub(crate) const MILESTONES: [Command; 2] =
    [Command::Action(Action::PreviousMilestone), Command::Action(Action::NextMilestone)];
pub(crate) const SMALLER_LARGER: [Command; 2] = [Command::Smaller, Command::Larger];
pub(crate) const PAGES: [Command; 2] = [Command::PAGE_UP, Command::PAGE_DOWN];
pub(crate) const LEFT_RIGHT: [Command; 2] = [Command::LEFT, Command::RIGHT];
pub(crate) const ARROWS: [Command; 4] = [Command::UP, Command::DOWN, Command::LEFT, Command::RIGHT];
