//! The text of a debrief, as plain strings that the screen and the command line lay out.
//!
//! A debrief follows an on-call case, in which the learner diagnoses a hidden fault and responds to
//! it. It marks both, shows the evidence, and compares *reruns* of the incident with other
//! responses.

use faultlab_course::oncall::bystander::Bystanders;
use faultlab_course::oncall::case::Answer;
use faultlab_course::oncall::case::fault::Fault;
use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::case::situation::Situation;
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::marks::Mark;
use faultlab_course::oncall::{Class, System};
use faultlab_support::english;

use super::advice::{self, Advice, OpenItems};
use super::marks::{self, Verdict};
use super::reruns::{self, RerunLine};
use super::{bystanders, clues, errors, response, truth};

/// The bad requests that background packet loss can cause in one case.
const BACKGROUND_MAX: u32 = 7;

/// The same text in a long form, and in a short one for when there is little room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wording {
    pub long: String,
    pub short: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub number: CaseNumber,
    /// The two marks, if anybody played.
    pub diagnosis: Option<Verdict>,
    pub response: Option<Verdict>,
    /// For each fault, its name and the evidence that decided it.
    pub findings: Vec<String>,
    /// The names of the faults alone, as a sentence.
    pub fault_names: String,
    /// Why a healthy instance looked faulty.
    pub bystander: Option<Wording>,
    pub recommendation: Vec<Advice>,
    pub open: OpenItems,
    /// The causal chain: the faults, the errors that they caused, and what clients saw.
    pub faults: Vec<String>,
    pub errors: Vec<String>,
    pub failures: Vec<String>,
    /// The evidence for each fault.
    pub evidence: Vec<Vec<Evidence>>,
    /// The events on the dashboard that had nothing to do with the faults.
    pub decoys: Option<String>,
    /// Why other classes are accepted too.
    pub lookalikes: Vec<String>,
    /// One line for each response that was rerun, with the best first.
    pub reruns: Vec<RerunLine>,
    /// What the numbers of those lines count.
    pub measure: Wording,
    /// How to read the results of the reruns.
    pub notes: Vec<String>,
    /// The name of the lesson to review.
    pub lesson: &'static str,
}

#[derive(Clone, Debug)]
pub(crate) struct Evidence {
    pub observation: String,
    pub conclusion: String,
    /// Whether it decided the class. Other evidence rules classes out.
    pub is_decisive: bool,
}

impl Report {
    pub(crate) fn of(debrief: &Debrief) -> Report {
        let case = &debrief.case;
        let situation = &case.situation;
        let system = situation.system;
        let bystanders = debrief.bystanders();

        let mut findings = Vec::new();
        let mut lookalikes = Vec::new();
        for (fault, answer) in situation.faults.iter().zip(&case.answers) {
            findings.push(finding(system, fault, answer));
            if let Some(text) = truth::lookalikes(system, fault, answer) {
                lookalikes.push(text);
            }
        }

        Report {
            number: case.number,
            diagnosis: marks::verdict(debrief),
            response: response::verdict(debrief),
            findings,
            fault_names: fault_names(situation),
            bystander: bystanders::of_faults(system, &bystanders.of_faults),
            recommendation: advice::recommendation(debrief),
            open: advice::open_items(debrief),
            faults: situation.faults.iter().map(|fault| fault_sentence(system, fault)).collect(),
            errors: errors::describe(debrief),
            failures: vec![failure(debrief)],
            evidence: case.answers.iter().map(|answer| evidence(system, answer)).collect(),
            decoys: unrelated_events(situation, &bystanders),
            lookalikes,
            reruns: reruns::lines(debrief),
            measure: reruns::measure(debrief),
            notes: reruns::notes(debrief),
            lesson: lesson(debrief),
        }
    }

    /// Returns the recommended steps as one sentence.
    pub(crate) fn recommendation_sentence(&self) -> String {
        let steps: Vec<&str> =
            self.recommendation.iter().map(|advice| advice.action.as_str()).collect();
        english::sentence(&steps.join("; "))
    }

    /// Returns what is still broken, and then what is still unknown.
    pub(crate) fn follow_up(&self) -> Vec<String> {
        [&self.open.broken[..], &self.open.unknown].concat()
    }

    /// Returns the marks and the findings as one paragraph.
    pub(crate) fn summary(&self) -> String {
        let mut parts = Vec::new();
        for (name, verdict) in [("Diagnosis", &self.diagnosis), ("Response", &self.response)] {
            if let Some(Verdict { word, reasons, .. }) = verdict {
                parts.push(format!("{name}: {}. {}", word.to_lowercase(), reasons.join(" ")));
            }
        }
        parts.extend_from_slice(&self.findings);
        if let Some(bystander) = &self.bystander {
            parts.push(bystander.long.clone());
        }
        parts.join(" ")
    }
}

/// Names a fault, with the evidence that decided it.
pub(crate) fn finding(system: System, fault: &Fault, answer: &Answer) -> String {
    let name = english::capitalised(&truth::name(system, fault));
    let clue = clues::clue(system, &answer.finding.clue);
    // If other faults of a single node look the same, the clue cannot show which it was. So name
    // the real one, such as "a dead machine", and present the clue as all that could be seen.
    let has_lookalikes = !answer.twins.is_empty();
    if !has_lookalikes || fault.nodes.len() > 1 {
        return format!("{name}: {clue}.");
    }
    format!("{name}, {}. All that showed at first: {clue}.", truth::short_name(fault.kind))
}

fn fault_names(situation: &Situation) -> String {
    let names = situation.faults.iter().map(|fault| truth::name(situation.system, fault));
    format!("{}.", english::capitalised(&english::list(names, "and")))
}

fn fault_sentence(system: System, fault: &Fault) -> String {
    let class = english::capitalised(fault.kind.class().title());
    format!("{class}: {}.", truth::description(system, fault))
}

/// Says what clients saw, from the start of the faults to the learner's first action or, without
/// one, to the end. It names no class, because the classes describe nodes.
fn failure(debrief: &Debrief) -> String {
    let traffic = debrief.telemetry.traffic_since(debrief.case.situation.onset);
    let requests = english::count(traffic.ended(), "request");
    if traffic.bad() <= BACKGROUND_MAX {
        let none = if traffic.bad() == 0 { "None" } else { "Next to none" };
        return format!("{none}: {} of {requests} met the SLO.", traffic.ok);
    }
    let counts = [(traffic.slow, "slow"), (traffic.failed, "failed"), (traffic.wrong, "wrong")]
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, kind)| format!("{count} {kind}"));
    format!("Clients saw {}, of {requests} up to the decision.", english::list(counts, "and"))
}

/// Lists the observations that rule classes out, and then the one that decides the class.
fn evidence(system: System, answer: &Answer) -> Vec<Evidence> {
    let mut lines = Vec::new();
    for exclusion in &answer.exclusions {
        lines.push(Evidence {
            observation: clues::clue(system, &exclusion.clue),
            conclusion: format!("not {}", class_list(&exclusion.classes)),
            is_decisive: false,
        });
    }
    lines.push(Evidence {
        observation: clues::clue(system, &answer.finding.clue),
        conclusion: format!("► {}", class_list(&answer.accepted())),
        is_decisive: true,
    });
    lines
}

fn class_list(classes: &[Class]) -> String {
    english::list(classes.iter().map(|class| class.title()), "or")
}

/// Describes what could have misled the learner: the decoys, and ordinary packet loss.
fn unrelated_events(situation: &Situation, bystanders: &Bystanders) -> Option<String> {
    match (decoys(situation), bystanders::of_packet_loss(situation.system, bystanders)) {
        (Some(decoys), Some(packet_loss)) => Some(format!("{decoys} {packet_loss}")),
        (decoys, packet_loss) => decoys.or(packet_loss),
    }
}

/// Names the harmless events that the case included to mislead the learner.
fn decoys(situation: &Situation) -> Option<String> {
    let mut decoys = Vec::new();
    if situation.has_innocent_deploy() {
        decoys.push("the deploy".to_owned());
    }
    if let Some(restart) = situation.restart {
        decoys.push(format!("the earlier restart of {}", situation.system.name(restart.node)));
    }
    if situation.spike.is_some() {
        decoys.push("the earlier traffic spike".to_owned());
    }
    if decoys.is_empty() {
        return None;
    }
    Some(format!(
        "Unrelated: {}. A rerun without the {} raises no alert.",
        english::list(decoys, "and"),
        english::noun(situation.faults.len(), "fault")
    ))
}

/// Returns the lesson for the first fault that the learner missed, or else for the main fault.
fn lesson(debrief: &Debrief) -> &'static str {
    let first_missed = debrief.marks.iter().position(|marked| marked.mark != Mark::Right);
    debrief.case.answers[first_missed.unwrap_or(0)].class.lesson()
}
