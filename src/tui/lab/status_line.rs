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

impl StatusLine {
    const fn styled(ink: StyleRole, text: String) -> StatusLine {
        StatusLine { ink, text }
    }
}

/// Describes the latest significant event up to the current position.
pub fn newest(lab: &Lab) -> StatusLine {
    let Some(milestone) = newest_milestone(lab) else {
        let description = match lab.session.custom_protocol() {
            Some(custom) => custom.description(),
            None => lab.session.scenario().protocol.entry().ordinary,
        };
        return StatusLine::styled(StyleRole::Text, description.to_owned());
    };

    let event = describe_milestone(lab, milestone);
    let hint = if !lab.faults.is_empty() {
        String::new()
    } else if let Some(planned) = event_glyphs::next_planned(&lab.session) {
        format!(" {planned}")
    } else {
        " Press 1-9 to inject a fault.".to_owned()
    };
    StatusLine::styled(event.ink, format!("{} {}{hint}", milestone.at, event.text))
}

/// Finds the latest notable event (milestone) other than a routine commit. An injected fault takes
/// precedence over the state change or error that it causes at the same instant.
fn newest_milestone(lab: &Lab) -> Option<&Milestone> {
    let position = lab.session.position().moves;
    let mut notable =
        lab.session.milestones().rev().skip_while(|milestone| milestone.moves > position).filter(
            |milestone| milestone.kind() != Kind::Commit && !milestone.is_mislabelled(&lab.session),
        );

    let newest = notable.next()?;
    if !matches!(newest.kind(), Kind::Life | Kind::Error) {
        return Some(newest);
    }
    let mut simultaneous = notable.take_while(|milestone| milestone.at == newest.at);
    let input = simultaneous.find(|milestone| milestone.kind() == Kind::Input);
    Some(input.unwrap_or(newest))
}

fn describe_milestone(lab: &Lab, milestone: &Milestone) -> StatusLine {
    let (style, text) = match &milestone.what {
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
            (StyleRole::Contained, format!("{id} healed: {}.", fault_label(lab, *id)))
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
            return describe_finding(lab, milestone, property, *grade, *subject);
        }
    };
    StatusLine::styled(style, text)
}

fn fault_label(lab: &Lab, id: FaultId) -> String {
    match lab.faults.iter().find(|(fault, _)| fault.id == id) {
        Some((fault, _)) => event_glyphs::fault(&lab.session, fault),
        None => "a fault".to_owned(),
    }
}

fn describe_injection(lab: &Lab, id: FaultId) -> String {
    let label = fault_label(lab, id);
    let Some((fault, status)) = lab.faults.iter().find(|(fault, _)| fault.id == id) else {
        return format!("Fault {id}: {label}. ");
    };
    let class = faults::class(&fault.spec).title();
    let summary = lab.latent_reason(fault, *status).unwrap_or(faults::variant(&fault.spec).summary);
    format!("Fault {id} ({class}): {label}. {summary}")
}

/// Formats an oracle's finding for the status line: its severity and name, followed by the oracle's
/// own message.
fn describe_finding(
    lab: &Lab,
    milestone: &Milestone,
    property: &'static str,
    grade: Severity,
    subject: Subject,
) -> StatusLine {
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
    StatusLine::styled(style, format!("{word}: {}{class}. {message}", names.violation))
}
