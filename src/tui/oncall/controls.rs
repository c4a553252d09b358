//! The bottom of the dashboard: the keys, and what the learner should do next.
//!
//! From the top, it has the keys for probes, the keys for repairs, a warning if stopping the
//! selected node is risky, a prompt, and a digit key for each failure class. A notification (a
//! *toast*) replaces the prompt while it is shown.

use std::slice;

use faultlab_course::oncall::investigation::Dashboard;
use faultlab_course::oncall::{Class, Node, System, risk};
use itertools::Itertools;
use unicode_width::UnicodeWidthStr;

use super::text;
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::screen::frame::{Frame, Labelled};
use crate::tui::widgets::key_row;
use crate::tui::widgets::styled_row::{Row, first_fit};
use crate::tui::widgets::theme::StyleRole;

/// The command that shows the selected node's charts.
pub(super) const CHARTS: Command = Command::Details;
/// The keys that the footer shows if it has space.
const OPTIONAL_KEYS: [Labelled<'_>; 3] = [
    (&[CHARTS], "node's charts"),
    (&[Command::Logs], "all logs"),
    (&[Command::Taxonomy], "failure classes"),
];
/// The width from which the long labels fit.
const LONG_LABELS_FROM: usize = 110;
/// The height from which the prompt has a blank row above and below it.
const SPACING_FROM: u16 = 34;

/// A command with its long and its short label.
pub(super) struct Key {
    pub command: Command,
    long: &'static str,
    pub short: &'static str,
}

const fn key(command: Command, long: &'static str, short: &'static str) -> Key {
    Key { command, long, short }
}

pub(super) fn rows<'a>(
    frame: &Frame<'a, '_>,
    dashboard: &Dashboard,
    selected: Node,
) -> Vec<Row<'a>> {
    let system = dashboard.telemetry.system;
    let mut rows = key_rows(frame, "PROBE", &probes(system));
    // The exam marks only the diagnosis.
    if !dashboard.is_exam {
        rows.extend(key_rows(frame, "ACT", &actions(dashboard, selected)));
        if let Some(risk) = risk::of(dashboard, selected) {
            let label = frame.row().say(StyleRole::Failure, "RISK  ");
            let warning = text::risk(system, selected, risk);
            rows.extend(frame.hanging(&label, StyleRole::Failure, &warning));
        }
    }

    let has_spacing = frame.area.height >= SPACING_FROM;
    if has_spacing {
        rows.push(frame.row());
    }
    match frame.toast {
        Some(toast) => rows.extend(frame.paragraph(StyleRole::Accent, toast)),
        None => rows.push(Prompt::new(frame, dashboard, selected).into_row(frame)),
    }
    if has_spacing {
        rows.push(frame.row());
    }

    let has_hints = !dashboard.is_exam;
    rows.extend(class_keys(frame, has_hints, &OPTIONAL_KEYS));
    rows
}

/// Lists the keys that gather evidence. Only the store has replicas to compare.
pub(super) fn probes(system: System) -> Vec<Key> {
    let mut keys = vec![
        key(Command::Wait, "wait", "wait"),
        key(Command::Ping, "ping", "ping"),
        key(Command::PingFromPeers, "ping from its peers", "ping from peers"),
        key(Command::SendRequests, "real requests", "real requests"),
    ];
    if system == System::Store {
        keys.push(key(Command::CompareReplicas, "compare the replicas' data", "compare data"));
    }
    keys
}

/// Lists the keys that repair. One key takes the `selected` node out of service or puts it back.
pub(super) fn actions(dashboard: &Dashboard, selected: Node) -> Vec<Key> {
    let remove_or_return = if dashboard.is_out_of_service(selected) {
        key(Command::RemoveNode, "return to service", "put back")
    } else {
        key(Command::RemoveNode, "take out of service", "take out")
    };
    let replace = match dashboard.telemetry.system {
        System::Store => key(Command::ReplaceNode, "replace (erases its disk)", "replace"),
        System::Services => key(Command::ReplaceNode, "replace", "replace"),
    };

    let mut keys = vec![key(Command::RestartNode, "restart", "restart"), remove_or_return, replace];
    if dashboard.telemetry.deploy.is_some() {
        keys.push(key(Command::RollBack, "roll back", "roll back"));
    }
    keys.push(key(Command::ShedLoad, "shed load", "shed load"));
    keys.push(key(Command::Escalate, "escalate", "escalate"));
    keys
}

/// Returns the command that names `class` as the diagnosis.
pub(super) fn diagnosis_command(class: Class) -> Command {
    if class == Class::FalseAlarm { Command::FalseAlarm } else { Command::Class(class.digit()) }
}

/// Lays out a title and a list of keys.
fn key_rows<'a>(frame: &Frame<'a, '_>, title: &'static str, keys: &[Key]) -> Vec<Row<'a>> {
    let is_wide = frame.width() >= LONG_LABELS_FROM;
    let labelled: Vec<Labelled<'_>> = keys
        .iter()
        .map(|key| (slice::from_ref(&key.command), if is_wide { key.long } else { key.short }))
        .collect();
    let mut row = frame.row().say(StyleRole::Title, title);
    row.tab(6);
    key_row::wrap(row, &frame.named(&labelled), frame.width())
}

/// Lays out a footer that begins with the key of each diagnosis.
pub(super) fn class_keys<'a>(
    frame: &Frame<'a, '_>,
    has_hints: bool,
    optional: &[Labelled<'_>],
) -> Vec<Row<'a>> {
    let commands = Class::ALL.map(diagnosis_command);
    let titles = Class::ALL.map(Class::title);
    let mut needed: Vec<Labelled<'_>> = commands.iter().map(slice::from_ref).zip(titles).collect();
    if has_hints {
        needed.push((&[Command::Hint], "hint"));
    }
    frame.footer(frame.row(), &needed, optional)
}

/// The row that asks for a diagnosis, or repeats it and says how to end the case. It shows the key
/// to press, a statement such as "What is wrong with n2?", and advice.
struct Prompt {
    key: String,
    statement: String,
    /// Alternative wordings of what to do, from the longest.
    advice: Vec<String>,
}

impl Prompt {
    fn new(frame: &Frame<'_, '_>, dashboard: &Dashboard, selected: Node) -> Prompt {
        let system = dashboard.telemetry.system;
        let diagnoses =
            dashboard.diagnoses.iter().map(|given| text::diagnosis(system, *given)).join(", ");
        if dashboard.is_diagnosed() {
            Prompt::for_ending(frame, dashboard, &diagnoses)
        } else {
            Prompt::for_diagnosis(frame, system.name(selected), &diagnoses)
        }
    }

    /// Asks for the first diagnosis or, in a case with two faults, for the second.
    fn for_diagnosis(frame: &Frame<'_, '_>, node: &str, diagnoses: &str) -> Prompt {
        let mut classes = Class::ALL;
        classes.sort_by_key(|class| class.digit());
        let key = frame.hints.hint(&classes.map(diagnosis_command));
        let arrows = frame.hints.hint(&UP_DOWN);

        if diagnoses.is_empty() {
            let advice = vec![
                format!(
                    "Choose the faulty node with {arrows}, and name the class when you are sure."
                ),
                format!("{arrows} chooses a node; a digit names the class."),
                format!("{arrows} chooses a node."),
            ];
            Prompt { key, statement: format!("What is wrong with {node}?"), advice }
        } else {
            let advice = vec![
                "Choose the node of the second fault, and name its class.".to_owned(),
                format!("{arrows} finds the second fault."),
            ];
            Prompt { key, statement: format!("So far: {diagnoses}. And {node}?"), advice }
        }
    }

    fn for_ending(frame: &Frame<'_, '_>, dashboard: &Dashboard, diagnoses: &str) -> Prompt {
        let enter = frame.hints.name(Command::Open);
        let advice = if dashboard.is_exam {
            vec![format!("Press {enter} to hand it in."), "Done?".to_owned()]
        } else if dashboard.actions.is_empty() {
            vec![
                format!("Now act, or press {enter} to leave things as they are."),
                format!("Act, or {enter} to do nothing."),
                "Act first?".to_owned(),
            ]
        } else {
            vec![format!("{enter} ends the case, as it is now."), "Done?".to_owned()]
        };
        Prompt { key: enter, statement: format!("You say: {diagnoses}."), advice }
    }

    fn into_row<'a>(self, frame: &Frame<'a, '_>) -> Row<'a> {
        let Prompt { key, statement, mut advice } = self;
        // If no wording fits, show none.
        advice.push(String::new());
        // Allow for the spaces around the key and the statement.
        let padding = 4;
        let free_width = frame.width().saturating_sub(key.width() + statement.width() + padding);

        let mut row = frame.row();
        row.add_key(
            (StyleRole::Selection, &format!(" {key} ")),
            (StyleRole::Title, &format!("{statement} ")),
        );
        row.say(StyleRole::Muted, first_fit(advice, free_width))
    }
}
