//! The commands that keys, the palette and buttons trigger, and the screens on which each applies.
//!
//! `Action` is released and cannot get more variants, so `Command` wraps it. Help, the palette and
//! the keymap get what they know about a command from its `Definition`.

use std::sync::LazyLock;

use super::action::{self, ACTIONS, Action, Arrow, Entry, Group, TALK_ACTIONS};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    Action(Action),
    SingleStep,
    SingleBack,
    ChangeProtocol,
    StepBack,
    OpenLab,
    Glossary,
    Former(Former),
    Hint,
    Skip,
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
    Experiment,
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
    /// A lesson does the same.
    Lesson,
    /// A lesson of format version 3, which has a screen of its own.
    Story,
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

use Scope::{Debrief, Design, Lab, Lesson, Manual, Menu, OnCall, Story, Table, Talk, Taxonomy};

const EVERY_SCREEN: &[Scope] =
    &[Lab, Manual, Story, Menu, Taxonomy, Table, OnCall, Debrief, Design];

#[derive(Debug)]
pub(crate) struct Definition {
    pub command: Command,
    /// The name in a keymap file.
    pub id: &'static str,
    /// The display name, which a keymap file may use too.
    pub name: &'static str,
    pub says: &'static str,
    /// The section of the lab's help that lists the command.
    pub group: Group,
    pub scopes: &'static [Scope],
}

const fn define(
    command: Command,
    [id, name]: [&'static str; 2],
    scopes: &'static [Scope],
    says: &'static str,
) -> Definition {
    Definition { command, id, name, says, group: Group::Program, scopes }
}

/// The commands that the released table `ACTIONS` does not list.
#[rustfmt::skip]
static COMMANDS: &[Definition] = &[
    define(Command::StepBack, ["step-back", "back one step"], EVERY_SCREEN, "Goes back one step."),
    define(Command::OpenLab, ["lab", "open the lab"], EVERY_SCREEN,
        "Opens the lab, with this screen's run if it has one."),
    define(Command::Glossary, ["terms", "open the glossary"], EVERY_SCREEN,
        "Defines the terms on this screen, or any other."),
    define(Command::Former(Former::Glossary), ["glossary", "glossary"],
        &[Lesson, Story, OnCall, Debrief, Design], "The same as `terms`, in lessons and practice."),
    define(Command::Former(Former::Undo), ["undo", "undo"], &[Lesson, Story, OnCall],
        "The same as `step-back`, in lessons and on call."),
    define(Command::Former(Former::FreePlay), ["free-play", "full lab"], &[Lesson, Story],
        "The same as `lab`, in lessons."),
    define(Command::Former(Former::OpenInLab), ["open-in-lab", "open in the lab"], &[Debrief, Design],
        "The same as `lab`, in a debrief or a design."),
    define(Command::Hint, ["hint", "hint"], &[Lesson, OnCall, Design], "Shows the next hint."),
    define(Command::Skip, ["skip", "show me"], &[Lesson, Story],
        "Skips ahead, or shows the answer."),
    define(Command::RestartStep, ["restart-step", "restart the step"], &[Lesson, Story],
        "Restarts the step, or a lesson that was not passed."),
    define(Command::Practise, ["practise", "practise"], &[Lesson, Story],
        "Opens the case or the brief that goes with the lesson."),
    define(Command::OpenIncident, ["open-incident", "open the incident"], &[Lesson, Story, Taxonomy],
        "Replays a real outage that shows this subject."),
    define(Command::ClassLesson, ["class-lesson", "lesson on this class"], &[Taxonomy],
        "Opens the lesson on the selected class."),
    define(Command::SwitchStrength, ["strength", "strength of the attack"], &[Table],
        "Switches between one fault, and one more than the protocol is designed to tolerate."),
    define(Command::Ping, ["ping", "ping"], &[OnCall],
        "Pings the node 20 times from a client's machine, not from the monitor."),
    define(Command::PingFromPeers, ["ping-from-peers", "ping from peers"], &[OnCall],
        "Pings the node 20 times from each other node."),
    define(Command::SendRequests, ["real-requests", "real requests"], &[OnCall],
        "Sends 20 real requests straight to the node. They include any calls that it makes."),
    define(Command::CompareReplicas, ["compare-replicas", "compare replicas"], &[OnCall],
        "Compares the log entries that the replicas have committed."),
    define(Command::RestartNode, ["restart-node", "restart the node"], &[OnCall],
        "Restarts the process. That cures what lives in it, but not a fault of the machine, the \
         network or the release."),
    define(Command::RemoveNode, ["take-out", "take out of service"], &[OnCall],
        "Stops the node at once, which costs redundancy. Press it again to return the node to service."),
    define(Command::ReplaceNode, ["replace-node", "replace the node"], &[OnCall],
        "Erases the node, and rebuilds it on a new machine in 8 s, from its peers' data and with the \
         same release. That cannot be undone."),
    define(Command::Escalate, ["escalate", "escalate"], &[OnCall],
        "Asks for help with wrong data, the network, the power or a surge. That costs you no step. \
         The other team needs 10 s."),
    define(Command::ShedLoad, ["shed-load", "shed load"], &[OnCall],
        "Rejects or drops some requests, so that the others can succeed."),
    define(Command::RollBack, ["roll-back", "roll back"], &[OnCall],
        "Rolls back the latest deploy, in 3 s. Data that it has damaged stays damaged."),
    define(Command::Wait, ["wait", "wait"], &[OnCall],
        "Waits. Like a probe or a repair, this takes 2 s, while clients may be harmed."),
    define(Command::Logs, ["logs", "all logs"], &[OnCall],
        "Shows all logs, with your probe results."),
    define(Command::FalseAlarm, ["false-alarm", "false alarm"], &[OnCall],
        "Says that the page was a false alarm. The selected node does not matter."),
    define(Command::Level(1), ["level-1", "level 1"], &[Debrief], "Deals a case of level 1."),
    define(Command::Level(2), ["level-2", "level 2"], &[Debrief], "Deals a case of level 2."),
    define(Command::Level(3), ["level-3", "level 3"], &[Debrief], "Deals a case of level 3."),
    define(Command::CaseLesson, ["case-lesson", "lesson on this case"], &[Debrief],
        "Opens the lesson on the class of this case."),
    define(Command::NextBrief, ["next-brief", "next brief"], &[Design], "Opens the next brief."),
    define(Command::Experiment, ["experiment", "next experiment"], &[Lab],
        "Injects the fault that this protocol is built for, and next time one that defeats it."),
    define(Command::Manual, ["manual", "manual mode"], &[Lab, Manual],
        "Stops the clock, so that you send each request and message, or starts it again."),
    define(Command::Moment, ["textbook", "textbook moment"], &[Lab, Manual],
        "Opens this protocol's next textbook moment."),
    define(Command::Write, ["send-write", "send a write"], &[Manual],
        "Sends a write to the selected node."),
    define(Command::Read, ["send-read", "send a read"], &[Manual],
        "Sends a read to the selected node."),
    define(Command::TimeOut, ["time-out", "time out now"], &[Manual],
        "Fires the next timer of the selected node or client."),
    define(Command::Drop, ["drop", "drop the message"], &[Manual], "Loses the selected message."),
    define(Command::Hold, ["hold", "hold the message"], &[Manual],
        "Delays the selected message until you deliver it."),
    define(Command::Duplicate, ["duplicate", "duplicate the message"], &[Manual],
        "Holds a copy of the selected message."),
    define(Command::CrashAfter, ["crash-after", "crash its receiver"], &[Manual],
        "Delivers the selected message, and crashes its receiver at once."),
];

/// Returns the scopes of a released action.
const fn scopes_of(command: Command) -> &'static [Scope] {
    let action = match command {
        Command::Action(action) => action,
        Command::ChangeProtocol => return &[Lab, Manual],
        _ => return &[Lab],
    };
    match action {
        Action::Talk(_) => &[Talk],
        Action::Move(_) | Action::Page(_) | Action::Open | Action::Back => EVERY_SCREEN,
        Action::Help | Action::Palette | Action::Suspend | Action::Quit => EVERY_SCREEN,
        Action::Home | Action::Theme | Action::Themed(_) | Action::Mouse => EVERY_SCREEN,
        Action::Listed(_) | Action::Term(_) => EVERY_SCREEN,
        Action::Taxonomy => &[Lab, Manual, Story, Taxonomy, Table, OnCall, Debrief, Design],
        Action::Table | Action::Lattice | Action::Remedies => &[Lab, Taxonomy, Table],
        Action::Run => &[Lab, Manual, Story, Taxonomy, Table],
        Action::Switches
        | Action::Next
        | Action::Previous
        | Action::Why
        | Action::Remedy
        | Action::Heal
        | Action::Again
        | Action::Picture
        | Action::Compare => &[Lab, Manual],
        Action::Class(_) => &[Lab, Manual, Story, Taxonomy, OnCall, Design],
        Action::NextPane => &[Lab, Taxonomy, Design],
        Action::Details => &[Lab, Manual, OnCall, Debrief],
        Action::Share => &[Lab, Manual, Debrief],
        _ => &[Lab],
    }
}

/// Lists every command that a keymap can bind.
pub(crate) fn definitions() -> impl Iterator<Item = &'static Definition> {
    static RELEASED: LazyLock<Vec<Definition>> = LazyLock::new(|| {
        let define = |&Entry { action, id, name, says, group, .. }| {
            let command = Command::from(action);
            Definition { command, id, name, says, group, scopes: scopes_of(command) }
        };
        ACTIONS.iter().chain(TALK_ACTIONS).map(define).collect()
    });
    RELEASED.iter().chain(COMMANDS)
}

/// Lists the commands that the help and the search offer.
pub(crate) fn advertised() -> impl Iterator<Item = &'static Definition> {
    definitions().filter(|it| it.command.current() == it.command)
}

/// Finds a command by a name that a keymap file may use.
pub(crate) fn find(name: &str) -> Option<&'static Definition> {
    let name = action::current_name(name);
    definitions().find(|it| it.id == name || action::plain(it.name) == name)
}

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

    pub fn definition(self) -> Option<&'static Definition> {
        definitions().find(|it| it.command == self)
    }

    pub fn scopes(self) -> &'static [Scope] {
        let own = COMMANDS.iter().find(|it| it.command == self);
        own.map_or_else(|| scopes_of(self), |it| it.scopes)
    }

    pub fn applies_in(self, scope: Scope) -> bool {
        self.scopes().contains(&scope)
    }

    pub fn applies_everywhere(self) -> bool {
        self.scopes() == EVERY_SCREEN
    }

    /// Returns whether the application carries out the command if the screen in front does not.
    pub const fn is_global(self) -> bool {
        let Command::Action(action) = self else { return false };
        matches!(action, Action::Help | Action::Palette | Action::Suspend | Action::Quit)
            || matches!(action, Action::Home | Action::Listed(_) | Action::Term(_))
            || matches!(action, Action::Theme | Action::Themed(_) | Action::Mouse)
            || matches!(
                action,
                Action::Taxonomy | Action::Table | Action::Lattice | Action::Remedies
            )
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
pub(crate) const LEFT_RIGHT: [Command; 2] = [Command::LEFT, Command::RIGHT];
pub(crate) const ARROWS: [Command; 4] = [Command::UP, Command::DOWN, Command::LEFT, Command::RIGHT];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_finds_its_own_command() {
        for definition in definitions() {
            for name in [definition.id, definition.name] {
                assert_eq!(find(name).map(|it| it.command), Some(definition.command), "{name}");
            }
            assert_eq!(definition.command.definition().map(|it| it.id), Some(definition.id));
        }
    }
}
