//! The commands of talks, and those that only some screens have.
//!
//! An entry gives the command, its id in a keymap file, its display name (a talk's command uses its
//! id), its default keys and its description. `on` lists the screens that bind the keys, `requires`
//! lists the conditions, and `does_with_command` names the effect.
//!
//! `OnCall` is the game in which the learner diagnoses an outage (a *case*), and `Debrief` is its
//! result. `Design` is the challenge to design a system for a *brief*. A `Former` command is a
//! second name and key for a common command, which stored keymap files use.

use super::conditions::{
    at_question, can_crash_receiver, has_message, has_receiver, has_timer, has_votes, in_talk,
    is_in_flight,
};
use super::{Definition, Keys, Text, define, effects};
use crate::tui::input::command::Scope::{
    Course, Debrief, Design, Exercise, Manual, OnCall, Table, Talk, Taxonomy,
};
use crate::tui::input::command::{Command, Former, TalkAction};
use crate::tui::lab::manual::commands as manual;

const fn define_talk(action: TalkAction, id: Text, keys: Keys, description: Text) -> Definition {
    define(Command::Talk(action), id, id, keys, description)
        .on(&[Talk])
        .global()
        .offered_if(&[in_talk])
        .does_with_command(effects::control_talk)
}

#[rustfmt::skip]
pub(crate) static TALK: &[Definition] = &[
    define_talk(TalkAction::Next, "talk-next", &["pagedown", "right", "down"],
        "Reveals the answer or goes to the next step."),

    define_talk(TalkAction::Previous, "talk-previous", &["pageup", "left", "up"],
        "Goes back in the talk."),

    define_talk(TalkAction::Blank, "talk-blank", &["b", "."],
        "Blanks the screen. Any key restores it."),

    define_talk(TalkAction::Replay, "talk-replay", &["r"],
        "Replays the current step, or returns to it after an experiment."),

    define_talk(TalkAction::Resume, "talk-resume", &["f5"],
        "After an experiment, returns to the current step without replaying it."),

    define_talk(TalkAction::Vote, "talk-vote", &["enter"],
        "At a question, asks for the number of votes for each answer.")
        .requires(&[at_question]),

    define_talk(TalkAction::Results, "talk-results", &["v"],
        "Shows or hides the votes as bars.")
        .requires(&[has_votes]),

    define_talk(TalkAction::Experiment, "talk-experiment", &["x"],
        "Opens the slide's run as it stands, with its clock stopped, to send single messages."),
];

/// A command without an effect acts on a screen's private state, so that screen offers it and
/// carries it out.
#[rustfmt::skip]
pub(super) static SCREENS: &[Definition] = &[
    define(Command::Former(Former::Glossary), "glossary", "glossary", &["g"],
        "The same as `terms`, in lessons and practice.")
        .on(&[Exercise, Course, OnCall, Debrief, Design]),

    define(Command::Former(Former::Undo), "undo", "undo", &["backspace"],
        "The same as `step-back`, in lessons and on call.")
        .on(&[Exercise, Course, OnCall]),

    define(Command::Former(Former::FreePlay), "free-play", "full lab", &["F"],
        "The same as `lab`, in lessons.")
        .on(&[Exercise, Course]),

    define(Command::Former(Former::OpenInLab), "open-in-lab", "open in the lab", &["l"],
        "The same as `lab`, in a debrief or a design.")
        .on(&[Debrief, Design]),

    define(Command::Hint, "hint", "hint", &["i"],
        "Shows the next hint.")
        .on(&[Exercise, OnCall, Design]),

    define(Command::Skip, "skip", "show me", &["x"],
        "Skips ahead, or gives up on a question, which then counts as wrong.")
        .on(&[Exercise, Course]),

    define(Command::SkipTask, "skip-task", "skip the task", &["n"],
        "Goes on with the course, without this task.")
        .on(&[Exercise]),

    define(Command::RestartStep, "restart-step", "restart the step", &["r"],
        "Restarts the step, or a lesson that was not passed.")
        .on(&[Exercise, Course]),

    define(Command::Practise, "practise", "practise", &["p"],
        "Opens the case or the brief that goes with the lesson.")
        .on(&[Exercise, Course]),

    define(Command::OpenIncident, "open-incident", "open the incident", &["i"],
        "Replays a real outage that shows this subject.")
        .on(&[Exercise, Course, Taxonomy]),

    define(Command::ClassLesson, "class-lesson", "lesson on this class", &["l"],
        "Opens the lesson on the selected class.")
        .on(&[Taxonomy]),

    define(Command::SwitchStrength, "strength", "strength of the attack", &["b"],
        "Switches between one fault, and one more than the protocol is designed to tolerate.")
        .on(&[Table]),

    define(Command::Ping, "ping", "ping", &["p"],
        "Pings the node 20 times from a client's machine, not from the monitor.")
        .on(&[OnCall]),

    define(Command::PingFromPeers, "ping-from-peers", "ping from peers", &["e"],
        "Pings the node 20 times from each other node.")
        .on(&[OnCall]),

    define(Command::SendRequests, "real-requests", "real requests", &["r"],
        "Sends 20 real requests straight to the node. They include any calls that it makes.")
        .on(&[OnCall]),

    define(Command::CompareReplicas, "compare-replicas", "compare replicas", &["v"],
        "Compares the log entries that the replicas have committed.")
        .on(&[OnCall]),

    define(Command::RestartNode, "restart-node", "restart the node", &["R"],
        "Restarts the process. That cures what lives in it, but not a fault of the machine, the \
         network or the release.")
        .on(&[OnCall]),

    define(Command::RemoveNode, "take-out", "take out of service", &["x"],
        "Stops the node at once, which costs redundancy. Press it again to return the node to service.")
        .on(&[OnCall]),

    define(Command::ReplaceNode, "replace-node", "replace the node", &["n"],
        "Erases the node, and rebuilds it on a new machine in 8 s, from its peers' data and with the \
         same release. That cannot be undone.")
        .on(&[OnCall]),

    define(Command::Escalate, "escalate", "escalate", &["E"],
        "Asks for help with wrong data, the network, the power or a surge. That costs you no step. \
         The other team needs 10 s.")
        .on(&[OnCall]),

    define(Command::ShedLoad, "shed-load", "shed load", &["s"],
        "Rejects or drops some requests, so that the others can succeed.")
        .on(&[OnCall]),

    define(Command::RollBack, "roll-back", "roll back", &["b"],
        "Rolls back the latest deploy, in 3 s. Data that it has damaged stays damaged.")
        .on(&[OnCall]),

    define(Command::Wait, "wait", "wait", &["space"],
        "Waits. Like a probe or a repair, this takes 2 s, while clients may be harmed.")
        .on(&[OnCall]),

    define(Command::Logs, "logs", "all logs", &["l"],
        "Shows all logs, with your probe results.")
        .on(&[OnCall]),

    define(Command::FalseAlarm, "false-alarm", "false alarm", &["0"],
        "Says that the page was a false alarm. The selected node does not matter.")
        .on(&[OnCall]),

    define(Command::Level(1), "level-1", "level 1", &["1"],
        "Deals a case of level 1.")
        .on(&[Debrief]),

    define(Command::Level(2), "level-2", "level 2", &["2"],
        "Deals a case of level 2.")
        .on(&[Debrief]),

    define(Command::Level(3), "level-3", "level 3", &["3"],
        "Deals a case of level 3.")
        .on(&[Debrief]),

    define(Command::CaseLesson, "case-lesson", "lesson on this case", &["L"],
        "Opens the lesson on the class of this case.")
        .on(&[Debrief]),

    define(Command::NextBrief, "next-brief", "next brief", &["n"],
        "Opens the next brief.")
        .on(&[Design]),

    define(Command::Write, "send-write", "send a write", &["W"],
        "Sends a write to the selected node.")
        .on(&[Manual])
        .requires(&[has_receiver])
        .does_with_command(manual::on_member),

    define(Command::Read, "send-read", "send a read", &["E"],
        "Sends a read to the selected node.")
        .on(&[Manual])
        .requires(&[has_receiver])
        .does_with_command(manual::on_member),

    define(Command::TimeOut, "time-out", "time out now", &["!"],
        "Fires the next timer of the selected node or client.")
        .on(&[Manual])
        .requires(&[has_timer])
        .does_with_command(manual::on_member),

    define(Command::Drop, "drop", "drop the message", &["D"],
        "Loses the selected message.")
        .on(&[Manual])
        .requires(&[has_message])
        .does_with_command(manual::on_message),

    define(Command::Hold, "hold", "hold the message", &["z"],
        "Delays the selected message until you deliver it.")
        .on(&[Manual])
        .requires(&[is_in_flight])
        .does_with_command(manual::on_message),

    define(Command::Duplicate, "duplicate", "duplicate the message", &["u"],
        "Holds a copy of the selected message.")
        .on(&[Manual])
        .requires(&[is_in_flight])
        .does_with_command(manual::on_message),

    define(Command::CrashAfter, "crash-after", "crash its receiver", &["X"],
        "Delivers the selected message, and crashes its receiver at once.")
        .on(&[Manual])
        .requires(&[can_crash_receiver])
        .does_with_command(manual::on_message),
];
