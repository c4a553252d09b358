//! The two marks of a debrief in words.

use super::{action, clues, diagnosis, list, names, truth};
use crate::oncall::case::Answer;
use crate::oncall::debrief::Debrief;
use crate::oncall::marks::{Mark, Marked, Reason, Response};
use crate::oncall::mitigation::Leftover;
use crate::oncall::scoring::Outcome;
use crate::oncall::{Class, System};
use crate::tui::widgets::styled_row::{capitalised, count};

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
        Class::CrashRecovery => "a node stops and starts again",
        Class::Omission => "a running node loses messages",
        Class::Timing => "a node answers, but late",
        Class::Gray => "a node passes health checks but fails clients",
        Class::Byzantine => "a node sends wrong values",
        Class::Correlated => "several nodes fail from one cause",
        Class::Partition => "running nodes cannot reach each other",
        Class::Overload => "the load exceeds the capacity",
    }
}

fn reason(system: System, Marked { given, mark, reason }: &Marked, answer: &Answer) -> String {
    let (said, means) = (capitalised(&diagnosis(system, *given)), meaning(given.class));
    let (title, node) = (capitalised(given.class.title()), system.name(given.node));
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

pub(super) fn of_diagnosis(debrief: &Debrief) -> Option<Verdict> {
    let (word, grade) = match debrief.marks.iter().map(|it| it.mark).max()? {
        _ if debrief.is_right() => ("RIGHT", Grade::Good),
        Mark::Wrong => ("WRONG", Grade::Bad),
        _ => ("CLOSE", Grade::Mixed),
    };
    let marks = debrief.marks.iter().zip(&debrief.case.answers);
    let reasons = marks.map(|(it, answer)| reason(debrief.case.story.system, it, answer)).collect();
    Some(Verdict { word, grade, reasons })
}

pub(super) fn label(system: System, outcome: &Outcome) -> String {
    let actions: Vec<String> = outcome.actions().into_iter().map(|it| action(system, it)).collect();
    if actions.is_empty() { "wait".to_owned() } else { actions.join(", ") }
}

/// Says what is still wrong with the real faults, if anything is.
fn left(debrief: &Debrief, outcome: &Outcome) -> Option<String> {
    let (story, all) = (&debrief.case.story, &outcome.left[0]);
    let out: Vec<_> =
        story.system.nodes().filter(|it| all.contains(&Leftover::OutOfService(*it))).collect();
    let clause = |it: &Leftover| match *it {
        Leftover::OutOfService(_) => None,
        Leftover::Fault(index) => Some(truth::unrepaired(story.system, &story.faults[index])),
        Leftover::Corrupt(node) => {
            Some(format!("the data of {} still differs", story.system.name(node)))
        }
    };
    let verb = if out.len() == 1 { "is" } else { "are" };
    let out =
        (!out.is_empty()).then(|| format!("{} {verb} out of service", names(story.system, &out)));
    (!all.is_empty())
        .then(|| capitalised(&list(all.iter().filter_map(clause).chain(out), "and")) + ".")
}

pub(super) fn of_response(debrief: &Debrief) -> Option<Verdict> {
    let (system, all) = (debrief.case.story.system, &debrief.comparison);
    let (index, mark) = all.own?;
    let [own, wait, best] = [index, 0, all.best].map(|it| &all.outcomes[it]);
    let against = |own: &Outcome, other: &Outcome, what: &str| {
        format!(
            "Clients had {}, against {} {what}.",
            count(own.during as usize, "bad request"),
            other.during
        )
    };
    let better = format!("Better: {}.", label(system, best));
    let (word, grade, text) = match mark {
        Response::Harmful => (
            "HARMFUL",
            Grade::Bad,
            format!("You made it worse. {} {better}", against(own, wait, "if nobody had acted")),
        ),
        Response::Unfinished => {
            let luck = || {
                "It worked, but you had not seen that, and it fails with faults that look the same."
                    .to_owned()
            };
            (
                "UNFINISHED",
                Grade::Bad,
                format!("{} {better}", left(debrief, own).unwrap_or_else(luck)),
            )
        }
        Response::Needless(done) => (
            "OVERDONE",
            Grade::Mixed,
            format!("There was no need to {}. {better}", action(system, done)),
        ),
        Response::Slow => {
            ("SLOW", Grade::Mixed, against(own, best, "with the best response, made promptly"))
        }
        Response::Unlucky => {
            let cost = against(debrief.real(index), debrief.real(0), "if nobody had acted");
            (
                "UNLUCKY",
                Grade::Mixed,
                format!("It was sound for what you knew, but not for this fault. {cost}"),
            )
        }
        Response::Good => {
            let text = match left(debrief, own) {
                Some(left) => format!("{left} No response below repairs more without doing harm."),
                None if own.plan.is_empty() => {
                    "Nothing was broken, so there was nothing to do.".to_owned()
                }
                None if wait.harms_more(own) => {
                    format!("You restored service. {}", against(own, wait, "if nobody had acted"))
                }
                None => {
                    "You left nothing broken, so the system is ready for the next fault.".to_owned()
                }
            };
            ("GOOD", Grade::Good, text)
        }
    };
    Some(Verdict { word, grade, reasons: vec![text] })
}
