//! The bottom of the dashboard: the keys, and what the learner should do next.

use std::slice;

use unicode_width::UnicodeWidthStr;

use super::text;
use crate::oncall::investigation::Dashboard;
use crate::tui::widgets::key_row;

use crate::oncall::{Class, Node, System, risk};

use crate::sim::collections::Sort;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::screen_context::frame::{Frame, Labelled};
use crate::tui::widgets::styled_row::{Row, first_fit};
use crate::tui::widgets::theme::StyleRole;

/// A command with its long and its short label.
type Key = (Command, &'static str, &'static str);

const PROBES: [Key; 5] = [
    (Command::Wait, "wait", "wait"),
    (Command::Ping, "ping", "ping"),
    (Command::PingFromPeers, "ping from its peers", "ping from peers"),
    (Command::SendRequests, "real requests", "real requests"),
    (Command::CompareReplicas, "compare the replicas' data", "compare data"),
];
/// The command that shows the selected node's charts.
pub(super) const CHARTS: Command = Command::Action(Action::Details);
const OTHERS: [Labelled<'_>; 3] = [
    (&[CHARTS], "node's charts"),
    (&[Command::Logs], "all logs"),
    (&[Command::Action(Action::Taxonomy)], "failure classes"),
];
/// The width from which the long labels fit.
const WIDE: usize = 110;

pub(super) fn probes(system: System) -> &'static [Key] {
    if system == System::Store { &PROBES } else { &PROBES[..4] }
}

pub(super) fn actions(seen: &Dashboard, selected: Node) -> Vec<Key> {
    let toggle = if seen.is_out_of_service(selected) {
        (Command::RemoveNode, "return to service", "put back")
    } else {
        (Command::RemoveNode, "take out of service", "take out")
    };
    let replace = if seen.telemetry.system == System::Store {
        "replace (erases its disk)"
    } else {
        "replace"
    };
    let all = [
        (Command::RestartNode, "restart", "restart"),
        toggle,
        (Command::ReplaceNode, replace, "replace"),
        (Command::RollBack, "roll back", "roll back"),
        (Command::ShedLoad, "shed load", "shed load"),
        (Command::Escalate, "escalate", "escalate"),
    ];
    all.into_iter()
        .filter(|it| it.0 != Command::RollBack || seen.telemetry.deploy.is_some())
        .collect()
}

/// Returns the command that names `class` as the diagnosis.
pub(super) fn naming(class: Class) -> Command {
    if class == Class::FalseAlarm {
        Command::FalseAlarm
    } else {
        Action::Class(class.digit()).into()
    }
}

pub(super) fn rows<'a>(frame: &Frame<'a, '_>, seen: &Dashboard, selected: Node) -> Vec<Row<'a>> {
    let (system, is_wide) = (seen.telemetry.system, frame.width() >= WIDE);
    let labelled = |title: &'static str, keys: &[Key]| {
        let mut row = frame.row().say(StyleRole::Title, title);
        row.tab(6);
        let keys = keys
            .iter()
            .map(|(it, long, short)| (slice::from_ref(it), if is_wide { *long } else { *short }));
        key_row::wrap(row, &frame.named(&keys.collect::<Vec<_>>()), frame.width())
    };
    let mut rows = labelled("PROBE", probes(system));
    // The exam marks only the diagnosis.
    if !seen.is_exam {
        rows.extend(labelled("ACT", &actions(seen, selected)));
    }
    if let Some(risk) = risk::of(seen, selected).filter(|_| !seen.is_exam) {
        let label = frame.row().say(StyleRole::Failure, "RISK  ");
        rows.extend(frame.hanging(&label, StyleRole::Failure, &text::risk(system, selected, risk)));
    }
    let gap = || (frame.area.height >= 34).then(|| frame.row());
    rows.extend(gap());
    match frame.toast {
        Some(toast) => rows.extend(frame.paragraph(StyleRole::Accent, toast)),
        None => rows.push(prompt(frame, seen, selected)),
    }
    rows.extend(gap());
    rows.extend(class_keys(frame, !seen.is_exam, &OTHERS));
    rows
}

/// Lays out a footer that begins with the key of each diagnosis.
pub(super) fn class_keys<'a>(
    frame: &Frame<'a, '_>,
    has_hints: bool,
    others: &[Labelled<'_>],
) -> Vec<Row<'a>> {
    let commands = Class::ALL.map(naming);
    let classes = commands.iter().map(slice::from_ref).zip(Class::ALL.map(Class::title));
    let hint = has_hints.then_some((&[Command::Hint][..], "hint"));
    frame.footer(frame.row(), &classes.chain(hint).collect::<Vec<_>>(), others)
}

fn prompt<'a>(frame: &Frame<'a, '_>, seen: &Dashboard, selected: Node) -> Row<'a> {
    let system = seen.telemetry.system;
    let named: Vec<String> = seen.diagnoses.iter().map(|it| text::diagnosis(system, *it)).collect();
    let (named, node) = (named.join(", "), system.name(selected));
    let (arrows, enter) = (frame.hints.hint(&UP_DOWN), frame.hints.name(Command::OPEN));
    let mut classes = Class::ALL;
    classes.order_by_key(|class| class.digit());
    let digits = frame.hints.hint(&classes.map(naming));
    let (key, statement, mut advice) = match (seen.is_diagnosed(), &seen.actions[..]) {
        (false, _) if named.is_empty() => (
            &digits,
            format!("What is wrong with {node}?"),
            vec![
                format!(
                    "Choose the faulty node with {arrows}, and name the class when you are sure."
                ),
                format!("{arrows} chooses a node; a digit names the class."),
                format!("{arrows} chooses a node."),
            ],
        ),
        (false, _) => (
            &digits,
            format!("So far: {named}. And {node}?"),
            vec![
                "Choose the node of the second fault, and name its class.".to_owned(),
                format!("{arrows} finds the second fault."),
            ],
        ),
        (true, _) if seen.is_exam => (
            &enter,
            format!("You say: {named}."),
            vec![format!("Press {enter} to hand it in."), "Done?".to_owned()],
        ),
        (true, []) => (
            &enter,
            format!("You say: {named}."),
            vec![
                format!("Now act, or press {enter} to leave things as they are."),
                format!("Act, or {enter} to do nothing."),
                "Act first?".to_owned(),
            ],
        ),
        (true, _) => (
            &enter,
            format!("You say: {named}."),
            vec![format!("{enter} ends the case, as it is now."), "Done?".to_owned()],
        ),
    };
    advice.push(String::new());
    let room = frame.width().saturating_sub(key.width() + statement.width() + 4);
    let mut row = frame.row();
    row.add_key(
        (StyleRole::Selection, &format!(" {key} ")),
        (StyleRole::Title, &(statement + " ")),
    );
    row.say(StyleRole::Muted, first_fit(advice, room))
}
