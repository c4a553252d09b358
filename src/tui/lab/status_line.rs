//! The status line: one sentence about the latest significant event.

use super::Lab;
#[doc(hidden)]
pub use crate::compat::types::tui_lab_status_line::*;
use crate::faults;
use crate::lab::text::trace_record::{Tense, describe_toggle};
use crate::lab::{Kind, Milestone, MilestoneEvent};
use crate::oracles::state::observed_health::Cell;
use crate::oracles::{Severity, Signal, Subject, display_names};
use crate::sim::{FaultId, ProcessState, Role};
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::theme::StyleRole;

/// The contents of the status line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusLine {
    /// The text style.
    pub ink: StyleRole,
    pub text: String,
}

impl Default for StatusLine {
    fn default() -> StatusLine {
        StatusLine { ink: StyleRole::Text, text: String::new() }
    }
}

/// Describes the latest significant event up to the current position.
pub fn newest(lab: &Lab) -> StatusLine {
    let Some(milestone) = newest_milestone(lab) else {
        let ordinary = match lab.session.custom_protocol() {
            Some(custom) => custom.description(),
            None => lab.session.scenario().protocol.entry().ordinary,
        };
        return StatusLine { ink: StyleRole::Text, text: ordinary.to_owned() };
    };
    let (style, sentence) = describe_milestone(lab, milestone);
    let hint = match event_glyphs::next_planned(&lab.session) {
        _ if !lab.faults.is_empty() => String::new(),
        Some(planned) => format!(" {planned}"),
        None => " Press 1-9 to inject a fault.".to_owned(),
    };
    StatusLine { ink: style, text: format!("{} {sentence}{hint}", milestone.at) }
}

/// Finds the latest notable event (milestone) other than a routine commit. An injected fault takes
/// precedence over the state change or error that it causes at the same instant.
fn newest_milestone(lab: &Lab) -> Option<&Milestone> {
    let here = lab.session.position().moves;
    let so_far = lab.session.milestones().rev().skip_while(|m| m.moves > here);
    let mut notable =
        so_far.filter(|m| m.kind() != Kind::Commit && !m.is_mislabelled(&lab.session));
    let newest = notable.next()?;
    if !matches!(newest.kind(), Kind::Life | Kind::Error) {
        return Some(newest);
    }
    let mut together = notable.take_while(|m| m.at == newest.at);
    Some(together.find(|m| m.kind() == Kind::Input).unwrap_or(newest))
}

fn describe_milestone(lab: &Lab, milestone: &Milestone) -> (StyleRole, String) {
    match &milestone.what {
        MilestoneEvent::Leads { who, role: Role::Leader, word, epoch } => {
            (StyleRole::Leader, format!("{who} is elected leader for {word} {epoch}."))
        }
        MilestoneEvent::Leads { who, role, word, epoch } => {
            let role = lab.session.scenario().protocol.entry().words.role(*role);
            (StyleRole::Leader, format!("{who} is the {role} of {word} {epoch}."))
        }
        MilestoneEvent::Suspects(who, about) => (
            StyleRole::Error,
            format!("{who} timed out waiting for {about} and suspects that it has failed."),
        ),
        MilestoneEvent::Judged { monitor, node, healthy: true, by } => {
            (StyleRole::Healthy, format!("{monitor} reports {node} healthy again ({by})."))
        }
        MilestoneEvent::Judged { monitor, node, healthy: false, by } => {
            (StyleRole::Candidate, format!("{monitor} reports {node} unhealthy ({by})."))
        }
        MilestoneEvent::Gray { is, .. } => {
            let style = if *is == Cell::Gray { StyleRole::Error } else { StyleRole::Accent };
            (style, format!("{milestone}."))
        }
        MilestoneEvent::Injected(id) => (StyleRole::Active, describe_injection(lab, *id)),
        MilestoneEvent::Healed(id) => {
            (StyleRole::Contained, format!("{id} healed: {}.", label(lab, *id)))
        }
        MilestoneEvent::Switched(name, on) => {
            (StyleRole::Accent, format!("{}.", describe_toggle(name, *on, Tense::Present)))
        }
        MilestoneEvent::Life(who, process_state) => match process_state {
            ProcessState::Up => (StyleRole::Healthy, format!("{who} is running again.")),
            ProcessState::Paused => (StyleRole::Active, format!("{who} is paused.")),
            ProcessState::Down => (StyleRole::Active, format!("{who} has crashed.")),
        },
        MilestoneEvent::Decided(slot) => (StyleRole::Text, format!("Slot {slot} is committed.")),
        MilestoneEvent::Found(property, grade, subject) => {
            describe_finding(lab, milestone, property, *grade, *subject)
        }
    }
}

fn label(lab: &Lab, id: FaultId) -> String {
    let found = lab.faults.iter().find(|(fault, _)| fault.id == id);
    found
        .map_or_else(|| "a fault".to_owned(), |(fault, _)| event_glyphs::fault(&lab.session, fault))
}

fn describe_injection(lab: &Lab, id: FaultId) -> String {
    let found = lab.faults.iter().find(|(fault, _)| fault.id == id);
    let summary = match found {
        Some((fault, stage)) => {
            lab.latent_reason(fault, *stage).unwrap_or(faults::variant(&fault.spec).summary)
        }
        None => "",
    };
    let class = found.map(|(fault, _)| format!(" ({})", faults::class(&fault.spec).title()));
    format!("Fault {id}{}: {}. {summary}", class.unwrap_or_default(), label(lab, id))
}

/// Formats an oracle's finding for the status line: its severity and name, followed by the oracle's
/// own message.
fn describe_finding(
    lab: &Lab,
    milestone: &Milestone,
    property: &'static str,
    grade: Severity,
    subject: Subject,
) -> (StyleRole, String) {
    let message = lab.session.signals().find_map(|signal| match signal {
        Signal::Raised(finding)
            if finding.event == milestone.record
                && finding.property == property
                && finding.subject == subject =>
        {
            Some(finding.text.as_str())
        }
        _ => None,
    });
    let message = lab.session.rename(message.unwrap_or(""));
    let (style, word) = match grade {
        Severity::Deviation => (StyleRole::Error, "Error"),
        Severity::Breach => (StyleRole::Error, "Safety violation"),
        Severity::Failure => (StyleRole::Failure, "Failure"),
        Severity::Stall => (StyleRole::Failure, "Liveness violation"),
    };
    let names = display_names::for_property(property);
    let class = names.class.map_or_else(String::new, |class| format!(" ({})", class.title()));
    (style, format!("{word}: {}{class}. {message}", names.violation))
}
