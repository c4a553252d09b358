//! The text of the mark for the learner's diagnosis.
//!
//! A diagnosis is also accepted if it names a *twin*: another fault that looks the same.

use faultlab_course::oncall::case::Answer;
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::marks::{Mark, Marked, Reason};
use faultlab_course::oncall::{Class, System};
use faultlab_support::english;

use super::{clues, diagnosis, names, truth};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Grade {
    Good,
    Mixed,
    Bad,
}

/// A mark as the debrief shows it: one word such as `RIGHT`, and sentences that explain it.
#[derive(Clone, Debug)]
pub(crate) struct Verdict {
    pub word: &'static str,
    pub grade: Grade,
    pub reasons: Vec<String>,
}

/// Sums up the marks of all diagnoses in one word, with a reason for each. The word is ACCEPTED if
/// all are right but some name another class than the injected one, and CLOSE if some but not full
/// credit is due. Returns `None` if nobody played the case.
pub(super) fn verdict(debrief: &Debrief) -> Option<Verdict> {
    let best_mark = debrief.marks.iter().map(|marked| marked.mark).max()?;
    let marks = debrief.marks.iter().zip(&debrief.case.answers);
    let has_exact_classes =
        marks.clone().all(|(marked, answer)| marked.given.class == answer.class);
    let (word, grade) = if debrief.is_right() {
        (if has_exact_classes { "RIGHT" } else { "ACCEPTED" }, Grade::Good)
    } else if best_mark == Mark::Wrong {
        ("WRONG", Grade::Bad)
    } else {
        ("CLOSE", Grade::Mixed)
    };

    let mut reasons = Vec::new();
    for (marked, answer) in marks {
        let reason = reason(debrief.case.situation.system, marked, answer);
        reasons.push(match alternatives(marked) {
            Some(alternatives) => format!("{reason} {alternatives}"),
            None => reason,
        });
    }
    Some(Verdict { word, grade, reasons })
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

/// Explains the mark of one diagnosis. Each partly right mark has a sentence of its own. For a
/// right or a wrong one, the sentence depends on the reason.
fn reason(system: System, marked: &Marked, answer: &Answer) -> String {
    let Marked { given, mark, reason, .. } = marked;
    let diagnosis = english::capitalised(&diagnosis(system, *given));
    let definition = meaning(given.class);
    let node = system.name(given.node);
    match (mark, reason) {
        (Mark::WrongNode, _) => format!(
            "{} fits, as {definition}. But it was {}, not {node}.",
            english::capitalised(given.class.title()),
            names(system, &answer.nodes)
        ),
        (Mark::MissedCause, _) => {
            format!("{diagnosis} is a symptom, and misses the cause: {}.", meaning(answer.class))
        }
        (Mark::TooBroad, _) => {
            // The learner named Byzantine for stale reads. BFT is Byzantine fault tolerance.
            format!("{diagnosis} is too broad: old values need no lie, and no BFT.")
        }
        (_, Reason::Definition) => format!("{diagnosis} fits: {definition}."),
        (_, Reason::Twin(kind)) => format!(
            "{diagnosis} fits what you had seen: {} looks the same.",
            truth::short_name(*kind)
        ),
        (_, Reason::Disproved(kind)) => format!(
            "{diagnosis} fitted until you acted. With {}, {node} would have reacted differently.",
            truth::short_name(*kind)
        ),
        (_, Reason::Evidence(clue)) => {
            format!("{diagnosis} means that {definition}. But {}.", clues::clue(system, clue))
        }
        (_, Reason::Healthy) => {
            format!("{diagnosis} means that {definition}. But {node} did not cause this page.")
        }
        (_, Reason::Repeated) => {
            format!("{diagnosis} is a second answer for one fault, and misses the other.")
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
