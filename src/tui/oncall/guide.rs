//! The bottom of the dashboard in the guided case: what to do next, and the keys for that.

use faultlab_course::oncall::guide::Advice;
use faultlab_course::oncall::{Node, System};

use super::controls;
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::input::keymap::Hints;
use crate::tui::screen::frame::{Frame, Labelled};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

pub(super) fn rows<'a>(frame: &Frame<'a, '_>, advice: Advice, selected: Node) -> Vec<Row<'a>> {
    let label = frame.row().say(StyleRole::Selection, " GUIDE ").say(StyleRole::Text, " ");
    let mut rows = frame.hanging(&label, StyleRole::Title, &sentence(advice, selected));
    if let Some(toast) = frame.toast {
        rows.extend(frame.paragraph(StyleRole::Accent, toast));
    }
    rows.extend(footer(frame, advice));
    rows
}

/// Shows only the keys that the advice needs.
fn footer<'a>(frame: &Frame<'a, '_>, advice: Advice) -> Vec<Row<'a>> {
    let key: Labelled<'_> = match advice {
        Advice::Select(_) => (&UP_DOWN, "select"),
        Advice::Ping => (&[Command::Ping], "ping"),
        Advice::PingFromPeers => (&[Command::PingFromPeers], "ping from peers"),
        Advice::HandIn => (&[Command::Open], "hand in"),
        Advice::NameClass | Advice::Rethink(_) => {
            let has_hints = true;
            return controls::class_keys(frame, has_hints, &[]);
        }
    };
    frame.footer(frame.row(), &[key, (&[Command::Hint], "hint")], &[])
}

/// The sentences are about the case of `course::guided_case`.
pub(super) fn sentence(advice: Advice, selected: Node) -> String {
    let node = System::Store.name(selected);
    match advice {
        Advice::Select(_) => "First find a suspect. Compare the rows of the nodes, and select one \
            whose log is far behind."
            .to_owned(),
        Advice::Ping => format!(
            "{node} is behind. Is it running at all? Ping it from your own machine. Each probe \
             takes one of your steps."
        ),
        Advice::PingFromPeers => format!(
            "{node} answers you, so it has not crashed. But can the other nodes reach it? Ping it \
             from its peers."
        ),
        Advice::NameClass => format!(
            "Read the result: which peers reach {node}, and which do not? Then name the class."
        ),
        Advice::Rethink(class) => format!(
            "Not {}. Every node is running, but they form two groups that cannot reach each \
             other. Name that class.",
            class.title()
        ),
        Advice::HandIn => {
            "Right: a partition. Hand your diagnosis in. The exam asks for no repair.".to_owned()
        }
    }
}

pub(super) fn hint(advice: Advice, keys: Hints<'_>) -> String {
    match advice {
        Advice::Select(node) => {
            format!("Look at the column \"behind\", and select {}.", System::Store.name(node))
        }
        Advice::Ping => format!("Press {}.", keys.name(Command::Ping)),
        Advice::PingFromPeers => format!("Press {}.", keys.name(Command::PingFromPeers)),
        Advice::NameClass | Advice::Rethink(_) => {
            "The network has split the nodes into two sides, as in lesson 7.".to_owned()
        }
        Advice::HandIn => format!("Press {}.", keys.name(Command::Open)),
    }
}
