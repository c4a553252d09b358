//! Marks the learner's diagnoses.
//!
//! A diagnosis is right if it names a faulty node and any class that fits the evidence. That
//! includes the class of a *twin*: a different fault that would have looked the same.

use super::case::fault::Kind;
use super::case::{Answer, Case, Twin};
use super::evidence::Clue;
use super::investigation::Diagnosis;
use super::{Class, Node};

/// How good a diagnosis is, from the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    Wrong,
    /// The class is right, but the node is not.
    WrongNode,
    /// The class describes what the nodes do, but misses the cause that they share.
    MissedCause,
    /// Byzantine was named for stale reads. That class includes them, but is far too broad.
    TooBroad,
    Right,
}

impl Mark {
    /// Returns the mark's worth when two diagnoses are paired with two faults. The steps grow, so a
    /// right diagnosis and a wrong one beat two that each miss the cause.
    const fn points(self) -> u32 {
        match self {
            Mark::Wrong => 0,
            Mark::WrongNode => 1,
            Mark::MissedCause => 4,
            Mark::TooBroad => 9,
            Mark::Right => 16,
        }
    }
}

/// Why a class fits or does not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The real fault meets the class's definition.
    Definition,
    /// A fault of that class would have looked the same.
    Twin(Kind),
    /// A fault of that class looked the same at first, until the learner acted.
    Disproved(Kind),
    /// This observation contradicts the class.
    Evidence(Clue),
    /// The named node has no fault.
    Healthy,
    /// The other diagnosis already names this fault.
    Repeated,
}

#[derive(Clone, Debug)]
pub struct Marked {
    pub given: Diagnosis,
    pub mark: Mark,
    pub reason: Reason,
    /// The classes that were right when the diagnosis was given, with the true one first.
    pub accepted: Vec<Class>,
}

/// A diagnosis, with the twins that still looked the same when it was given.
pub(super) struct Submission {
    pub diagnosis: Diagnosis,
    pub twins: Vec<Twin>,
}

/// How good a pairing of diagnoses with faults is for the learner. The first field counts most.
#[derive(PartialEq, PartialOrd)]
struct Score {
    points: u32,
    right_nodes: usize,
}

/// Returns a mark for each fault. Two diagnoses are paired with the two faults in the way that is
/// best for the learner.
pub(super) fn mark_all(case: &Case, submissions: &[Submission]) -> Vec<Marked> {
    let mut in_order = Vec::new();
    let mut swapped = Vec::new();
    for (fault, submission) in submissions.iter().enumerate() {
        in_order.push(mark(case, fault, submission));
    }
    for (fault, submission) in submissions.iter().rev().enumerate() {
        swapped.push(mark(case, fault, submission));
    }
    if score(case, &swapped) > score(case, &in_order) { swapped } else { in_order }
}

/// Scores one pairing of diagnoses with faults.
fn score(case: &Case, marks: &[Marked]) -> Score {
    let points = marks.iter().map(|marked| marked.mark.points()).sum();
    let right_nodes = marks
        .iter()
        .zip(&case.answers)
        .filter(|(marked, answer)| answer.nodes.contains(&marked.given.node))
        .count();
    Score { points, right_nodes }
}

/// Marks a diagnosis against the case's fault at the index `fault`.
fn mark(case: &Case, fault: usize, submission: &Submission) -> Marked {
    let answer = &case.answers[fault];
    let given = submission.diagnosis;
    let possible_twins: Vec<Kind> =
        submission.twins.iter().filter(|twin| twin.fault == fault).map(|twin| twin.kind).collect();

    let class_reason = reason_for_class(answer, given.class, &possible_twins);
    let is_right_class = matches!(class_reason, Reason::Definition | Reason::Twin(_));
    let is_right_node = !given.class.has_node() || answer.nodes.contains(&given.node);
    let (mark, reason) = match (is_right_class, is_right_node) {
        (true, true) => (Mark::Right, class_reason),
        (true, false) => (Mark::WrongNode, class_reason),
        (false, true) => (mark_wrong_class(answer, given.class), class_reason),
        (false, false) => (Mark::Wrong, reason_for_wrong_node(case, given.node)),
    };

    // Drop the classes of twins that the learner's actions had already ruled out.
    let mut accepted = answer.accepted();
    accepted.retain(|class| {
        answer.meets_definition(*class) || possible_twins.iter().any(|kind| kind.class() == *class)
    });
    Marked { given, mark, reason, accepted }
}

/// Says why `class` fits the fault or does not. No action has ruled out the `possible_twins`.
fn reason_for_class(answer: &Answer, class: Class, possible_twins: &[Kind]) -> Reason {
    if answer.meets_definition(class) {
        return Reason::Definition;
    }
    if let Some(&kind) = answer.twins.iter().find(|kind| kind.class() == class) {
        let is_possible = possible_twins.contains(&kind);
        return if is_possible { Reason::Twin(kind) } else { Reason::Disproved(kind) };
    }
    // Cite the observation that rules this class out, or else the one that decides the true class.
    let exclusion = answer.exclusions.iter().find(|exclusion| exclusion.classes.contains(&class));
    let clue = exclusion.map_or(&answer.finding.clue, |exclusion| &exclusion.clue);
    Reason::Evidence(clue.clone())
}

fn reason_for_wrong_node(case: &Case, node: Node) -> Reason {
    let has_other_fault = case.situation.faults.iter().any(|fault| fault.nodes.contains(&node));
    if has_other_fault { Reason::Repeated } else { Reason::Healthy }
}

/// Marks a diagnosis that names the right node, but a class that does not fit.
fn mark_wrong_class(answer: &Answer, given: Class) -> Mark {
    // These pair a true class with the classes that its nodes seem to have when seen one by one.
    // For example, each node of a zone that has lost power looks like a crash.
    let is_symptom = match answer.class {
        Class::Correlated => matches!(given, Class::CrashStop | Class::CrashRecovery),
        Class::Partition => given == Class::Omission,
        Class::Overload => matches!(given, Class::Timing | Class::Gray | Class::Omission),
        _ => false,
    };
    let has_stale_reads = matches!(answer.finding.clue, Clue::WrongReadsOnly { .. });
    if is_symptom {
        Mark::MissedCause
    } else if has_stale_reads && given == Class::Byzantine {
        Mark::TooBroad
    } else {
        Mark::Wrong
    }
}
