//! The mark for the diagnosis in words.

use super::{clues, diagnosis, names, truth};
use crate::english;
use crate::oncall::case::Answer;
use crate::oncall::debrief::Debrief;
use crate::oncall::marks::{Mark, Marked, Reason};
use crate::oncall::{Class, System};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Grade {
    Good,
    Mixed,
    Bad,
}

#[derive(Clone, Debug)]
pub(crate) struct Verdict {
    pub word: &'static str,
    pub grade: Grade,
    pub reasons: Vec<String>,
}

/// Returns what a class means, as a clause.
const fn meaning(class: Class) -> &'static str {
    match class {
        Class::FalseAlarm => "an alert fires for something that works",
        Class::CrashStop => "a node stops and stays down",
        Class::CrashRecovery => "a node stops, and later starts again",
        Class::Omission => "a running node loses messages",
        Class::Timing => "a node is slow, or pauses for a time",
        Class::Gray => "a node passes health checks but fails clients",
        Class::Byzantine => "a node sends wrong values",
        Class::Correlated => "several nodes fail from one cause",
        Class::Partition => "running nodes cannot reach each other",
        Class::Overload => "the load exceeds the capacity",
    }
}

fn reason(system: System, marked: &Marked, answer: &Answer) -> String {
    let Marked { given, mark, reason, .. } = marked;
    let (said, means) = (english::capitalised(&diagnosis(system, *given)), meaning(given.class));
    let (title, node) = (english::capitalised(given.class.title()), system.name(given.node));
    match (mark, reason) {
        (Mark::WrongNode, _) => format!(
            "{title} fits, as {means}. But it was {}, not {node}.",
            names(system, &answer.nodes)
        ),
        (Mark::MissedCause, _) => {
            format!("{said} is a symptom, and misses the cause: {}.", meaning(answer.class))
        }
        (Mark::TooBroad, _) => format!("{said} is too broad: old values need no lie, and no BFT."),
        (_, Reason::Definition) => format!("{said} fits: {means}."),
        (_, Reason::Twin(kind)) => {
            format!("{said} fits what you had seen: {} looks the same.", truth::short_name(*kind))
        }
        (_, Reason::Disproved(kind)) => format!(
            "{said} fitted until you acted. With {}, {node} would have reacted differently.",
            truth::short_name(*kind)
        ),
        (_, Reason::Evidence(clue)) => {
            format!("{said} means that {means}. But {}.", clues::clue(system, clue))
        }
        (_, Reason::Healthy) => {
            format!("{said} means that {means}. But {node} did not cause this page.")
        }
        (_, Reason::Repeated) => {
            format!("{said} is a second answer for one fault, and misses the other.")
        }
    }
}

/// Says that a right diagnosis was one of several, if it was.
fn alternatives(marked: &Marked) -> Option<String> {
    if marked.mark != Mark::Right || marked.accepted.len() < 2 {
        return None;
    }
    let classes = english::list(marked.accepted.iter().map(|class| class.title()), "and");
    Some(format!("{} are accepted, as each fits the evidence.", english::capitalised(&classes)))
}

pub(super) fn of_diagnosis(debrief: &Debrief) -> Option<Verdict> {
    let mut has_other_class = false;
    let mut reasons = Vec::new();
    for (marked, answer) in debrief.marks.iter().zip(&debrief.case.answers) {
        has_other_class |= marked.given.class != answer.class;
        let reason = reason(debrief.case.situation.system, marked, answer);
        reasons.push(match alternatives(marked) {
            Some(alternatives) => format!("{reason} {alternatives}"),
            None => reason,
        });
    }
    let (word, grade) = match debrief.marks.iter().map(|it| it.mark).max()? {
        _ if debrief.is_right() && has_other_class => ("ACCEPTED", Grade::Good),
        _ if debrief.is_right() => ("RIGHT", Grade::Good),
        Mark::Wrong => ("WRONG", Grade::Bad),
        _ => ("CLOSE", Grade::Mixed),
    };
    Some(Verdict { word, grade, reasons })
}
