//! The commands that keys, the palette and buttons trigger, and the screens on which each applies.
//!
//! `Action` is released and cannot get more variants, so `Command` wraps it. `app::commands`
//! defines each.

use super::action::{Action, Arrow};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Action(Action),
    SingleStep,
    SingleBack,
    ChangeProtocol,
    OtherRun,
    Smaller,
    Larger,
    StepBack,
    OpenLab,
    Glossary,
    Former(Former),
    Hint,
    Skip,
    SkipTask,
    RestartStep,
    Practise,
    OpenIncident,
    ClassLesson,
    SwitchStrength,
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
    /// Deals an on-call case of this level.
    Level(u8),
    CaseLesson,
    NextBrief,
    LabExperiment,
    Manual,
    Moment,
    Write,
    Read,
    TimeOut,
    Drop,
    Hold,
    Duplicate,
    CrashAfter,
}

/// An older name and key for one of the common commands, on the few screens that had it.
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
    /// A talk sees a key first, and leaves it to the lab if it has no use for it now.
    Talk,
    /// An exercise does the same.
    Exercise,
    /// A lesson of the course, which has a screen of its own.
    Course,
    Menu,
    Taxonomy,
    /// The other full-screen pages: the tables, the lattice and the mechanisms.
    Table,
    OnCall,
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
    let (mut classes, mut index) = ([Command::Hint; 9], 0);
    while index < classes.len() {
        classes[index] = Command::Action(Action::Class((b'1' + index as u8) as char));
        index += 1;
    }
    classes
};
pub(crate) const LEVELS: [Command; 3] = [Command::Level(1), Command::Level(2), Command::Level(3)];
pub(crate) const UP_DOWN: [Command; 2] = [Command::UP, Command::DOWN];
pub(crate) const MILESTONES: [Command; 2] =
    [Command::Action(Action::PreviousMilestone), Command::Action(Action::NextMilestone)];
pub(crate) const NUDGES: [Command; 2] = [Command::Smaller, Command::Larger];
pub(crate) const PAGES: [Command; 2] = [Command::PAGE_UP, Command::PAGE_DOWN];
pub(crate) const LEFT_RIGHT: [Command; 2] = [Command::LEFT, Command::RIGHT];
pub(crate) const ARROWS: [Command; 4] = [Command::UP, Command::DOWN, Command::LEFT, Command::RIGHT];
