//! The text of a case's *errors*: the wrong internal states between a fault and a failure.
//!
//! The *lab*, the program's main screen, runs checkers (*oracles*) over a simulation and reports
//! their *findings* as errors. This module reuses those descriptions for the run of an on-call
//! case. The lab also reports brief states, and those are left out if the case's evidence shows the
//! opposite.

use faultlab_course::oncall::case::Answer;
use faultlab_course::oncall::case::fault::MONITOR;
use faultlab_course::oncall::case::situation::Situation;
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::evidence::Clue;
use faultlab_course::oncall::{Class, Node};
use faultlab_lab::Names;
use faultlab_lab::assessment::{Assessment, Error, properties};
use faultlab_protocols::oracles::errors::{diverged_log, gray_failure};
use faultlab_protocols::oracles::finding::{Finding, Subject};
use faultlab_support::english;

use crate::tui::widgets::assessment_text;

/// Describes at most as many errors as the case has faults.
pub(super) fn describe(debrief: &Debrief) -> Vec<String> {
    let case = &debrief.case;
    let assessment = Assessment::of(&debrief.session);
    let node_names = Names::of(debrief.session.scenario());
    let errors = assessment.current.errors.iter().filter(|error| !is_refuted(error, &case.answers));

    let mut sentences = Vec::new();
    for error in errors.take(case.answers.len()) {
        let text = sentence(&assessment, error, &case.situation);
        // Replace addresses with the names on the dashboard, such as `db.1` and "the monitor".
        sentences
            .push(node_names.substitute_names(&text).replace(&MONITOR.to_string(), "the monitor"));
    }
    if sentences.is_empty() {
        sentences.push("None that the lab can name.".to_owned());
    }
    sentences
}

fn sentence(assessment: &Assessment<'_>, error: &Error<'_>, situation: &Situation) -> String {
    let description = assessment_text::error(assessment, error);
    let title = english::capitalised(&description.title);
    // Leave out the detail of an error that only seems to be over. A node in a crash loop is up now
    // and then, and each time the lab reports that its errors have ended.
    let only_seems_over = error.is_over && is_about_disabled_node(error, situation);
    match description.details.first() {
        Some(detail) if !only_seems_over => format!("{title} ({detail})."),
        _ => format!("{title}."),
    }
}

/// Returns whether the case's answers contradict an error that the lab reports.
fn is_refuted(error: &Error<'_>, answers: &[Answer]) -> bool {
    let Some(finding) = error.finding() else { return false };
    // A comparison that found the replicas equal refutes a report of divergent logs.
    let do_replicas_agree = answers
        .iter()
        .flat_map(|answer| &answer.exclusions)
        .any(|exclusion| exclusion.clue == Clue::ReplicasAgree);
    if do_replicas_agree && properties::is(finding, &[&diverged_log::KIND]) {
        return true;
    }

    // Keep a report of a gray failure only for a node that may be diagnosed as gray. The callers of
    // such a node fail their own callers, so the lab reports those healthy nodes as gray too.
    let is_about_gray_node = answers
        .iter()
        .filter(|answer| answer.accepted().contains(&Class::Gray))
        .flat_map(|answer| &answer.nodes)
        .any(|node| is_about(finding, *node));
    !is_about_gray_node && properties::is(finding, &[&gray_failure::KIND])
}

/// Returns whether an error concerns a node that a fault keeps from working. An error that no
/// oracle reported names no node, and counts as being about every node.
fn is_about_disabled_node(error: &Error<'_>, situation: &Situation) -> bool {
    situation
        .faults
        .iter()
        .filter(|fault| fault.disables(situation.system))
        .flat_map(|fault| &fault.nodes)
        .any(|node| error.finding().is_none_or(|finding| is_about(finding, *node)))
}

fn is_about(finding: &Finding, node: Node) -> bool {
    finding.subject == Subject::Node(node.address())
}
