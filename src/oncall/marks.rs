//! Marks each diagnosis.

use super::Class;
use super::case::fault::Kind;
use super::case::{Answer, Case};
use super::evidence::Clue;
use super::investigation::Diagnosis;

/// How good a diagnosis is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mark {
    Wrong,
    /// The class is right, but the node is not.
    WrongNode,
    /// The class describes what the nodes do, but misses the cause that they share.
    MissedCause,
    /// Byzantine was named for stale reads. That class includes them, but is far too broad.
    TooBroad,
    Right,
}

/// Why a class fits or does not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The real fault meets the class's definition.
    Definition,
    /// A fault of that class would have looked the same.
    Twin(Kind),
    /// A fault of that class looked the same at first, until the learner acted.
    Disproved(Kind),
    Evidence(Clue),
    /// The named node has no fault.
    Healthy,
    /// The other diagnosis already names this fault.
    Repeated,
}

#[derive(Clone, Debug)]
pub(crate) struct Marked {
    pub given: Diagnosis,
    pub mark: Mark,
    pub reason: Reason,
    /// The classes that were right when the diagnosis was given, with the true one first.
    pub accepted: Vec<Class>,
}

/// A diagnosis, with the twins that still looked the same when it was given.
pub(super) type Given = (Diagnosis, Vec<(usize, Kind)>);

/// Pairs the diagnoses with the faults in the way that is best for the learner.
pub(super) fn diagnoses(case: &Case, given: &[Given]) -> Vec<Marked> {
    let pair = |given: &mut dyn Iterator<Item = &Given>| -> Vec<Marked> {
        given.enumerate().map(|(index, given)| diagnosis(case, index, given)).collect()
    };
    let worth = |marks: &Vec<Marked>| {
        let is_near = |(it, answer): &(&Marked, &Answer)| answer.nodes.contains(&it.given.node);
        let points: u32 = marks.iter().map(|it| (it.mark as u32).pow(2)).sum();
        (points, marks.iter().zip(&case.answers).filter(is_near).count())
    };
    let pairings = [pair(&mut given.iter().rev()), pair(&mut given.iter())];
    pairings.into_iter().max_by_key(worth).unwrap_or_default()
}

fn diagnosis(case: &Case, index: usize, (given, twins): &Given) -> Marked {
    let (answer, Diagnosis { class, node }) = (&case.answers[index], *given);
    let twin = answer.twins.iter().copied().find(|kind| kind.class() == class);
    let against = answer.exclusions.iter().find(|it| it.classes.contains(&class));
    let reason = match twin {
        _ if class == answer.class || Some(class) == answer.overlap => Reason::Definition,
        Some(kind) if twins.contains(&(index, kind)) => Reason::Twin(kind),
        Some(kind) => Reason::Disproved(kind),
        None => Reason::Evidence(against.map_or(&answer.finding.clue, |it| &it.clue).clone()),
    };
    let is_symptom = match answer.class {
        Class::Correlated => matches!(class, Class::CrashStop | Class::CrashRecovery),
        Class::Partition => class == Class::Omission,
        Class::Overload => matches!(class, Class::Timing | Class::Gray | Class::Omission),
        _ => false,
    };
    let is_stale = matches!(answer.finding.clue, Clue::WrongReadsOnly { .. });
    let is_located = !class.has_node() || answer.nodes.contains(&node);
    let is_other = case.situation.faults.iter().any(|fault| fault.nodes.contains(&node));
    let (mark, reason) = match (matches!(reason, Reason::Definition | Reason::Twin(_)), is_located)
    {
        (true, true) => (Mark::Right, reason),
        (true, false) => (Mark::WrongNode, reason),
        (false, false) => (Mark::Wrong, if is_other { Reason::Repeated } else { Reason::Healthy }),
        (false, true) if is_symptom => (Mark::MissedCause, reason),
        (false, true) if is_stale && class == Class::Byzantine => (Mark::TooBroad, reason),
        (false, true) => (Mark::Wrong, reason),
    };
    let mut accepted = answer.accepted();
    accepted.retain(|class| {
        let has_twin = twins.iter().any(|(of, kind)| *of == index && kind.class() == *class);
        *class == answer.class || Some(*class) == answer.overlap || has_twin
    });
    Marked { given: *given, mark, reason, accepted }
}
