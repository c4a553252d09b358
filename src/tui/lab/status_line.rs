//! The status line: one sentence about the latest significant event.

use faultlab_lab::text::fault_descriptions;
use faultlab_lab::text::trace_record::{Tense, describe_toggle};
use faultlab_lab::{Kind, Milestone, MilestoneEvent};
use faultlab_protocols::faults;
use faultlab_protocols::oracles::state::observed_health::Cell;
use faultlab_protocols::oracles::{Severity, Signal, Subject, display_names};
use faultlab_sim::{FaultId, ProcessState, Role};

use super::Lab;
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::theme::StyleRole;

/// The contents of the status line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusLine {
    /// The text style.
    pub(crate) style: StyleRole,
    pub text: String,
}

impl Default for StatusLine {
    fn default() -> StatusLine {
        StatusLine { style: StyleRole::Text, text: String::new() }
    }
}

impl StatusLine {
    const fn styled(style: StyleRole, text: String) -> StatusLine {
        StatusLine { style, text }
    }
}

/// Describes the latest significant event up to the current position.
pub(crate) fn newest(lab: &Lab) -> StatusLine {
    let Some(milestone) = newest_milestone(lab) else {
        let description = match lab.run.session.custom_protocol() {
            Some(custom) => custom.description(),
            None => lab.run.session.scenario().protocol.entry().introduction,
        };
        return StatusLine::styled(StyleRole::Text, description.to_owned());
    };

    let event = describe_milestone(lab, milestone);
    let hint = if !lab.run.faults.is_empty() {
        String::new()
    } else if let Some(planned) = event_glyphs::next_planned(&lab.run.session) {
        format!(" {planned}")
    } else {
        " Press 1-9 to inject a fault.".to_owned()
    };
    StatusLine::styled(event.style, format!("{} {}{hint}", milestone.at, event.text))
}

/// Finds the latest notable event (milestone) other than a routine commit. An injected fault takes
/// precedence over the state change or error that it causes at the same instant.
fn newest_milestone(lab: &Lab) -> Option<&Milestone> {
    let position = lab.run.session.position().steps;
    let mut notable = lab
        .run
        .session
        .milestones()
        .rev()
        .skip_while(|milestone| milestone.steps > position)
        .filter(|milestone| {
            milestone.kind() != Kind::Commit && !milestone.is_mislabelled(&lab.run.session)
        });

    let newest = notable.next()?;
    if !matches!(newest.kind(), Kind::ProcessState | Kind::Error) {
        return Some(newest);
    }
    let mut simultaneous = notable.take_while(|milestone| milestone.at == newest.at);
    let input = simultaneous.find(|milestone| milestone.kind() == Kind::Input);
    Some(input.unwrap_or(newest))
}

fn describe_milestone(lab: &Lab, milestone: &Milestone) -> StatusLine {
    let (style, text) = match &milestone.event {
        MilestoneEvent::Elected { leader, role: Role::Leader, epoch_name, epoch } => {
            (StyleRole::Leader, format!("{leader} is elected leader for {epoch_name} {epoch}."))
        }
        MilestoneEvent::Elected { leader, role, epoch_name, epoch } => {
            let role = lab.run.session.scenario().protocol.entry().terminology.role(*role);
            (StyleRole::Leader, format!("{leader} is the {role} of {epoch_name} {epoch}."))
        }
        MilestoneEvent::Suspects(leader, about) => (
            StyleRole::Error,
            format!("{leader} timed out waiting for {about} and suspects that it has failed."),
        ),
        MilestoneEvent::HealthChanged { monitor, node, healthy: true, by } => {
            (StyleRole::Healthy, format!("{monitor} reports {node} healthy again ({by})."))
        }
        MilestoneEvent::HealthChanged { monitor, node, healthy: false, by } => {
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
        MilestoneEvent::StateChanged(leader, process_state) => match process_state {
            ProcessState::Up => (StyleRole::Healthy, format!("{leader} is running again.")),
            ProcessState::Paused => (StyleRole::Active, format!("{leader} is paused.")),
            ProcessState::Down => (StyleRole::Active, format!("{leader} has crashed.")),
        },
        MilestoneEvent::Decided(slot) => (StyleRole::Text, format!("Slot {slot} is committed.")),
        MilestoneEvent::Found(property, grade, subject) => {
            return describe_finding(lab, milestone, property, *grade, *subject);
        }
    };
    StatusLine::styled(style, text)
}

fn fault_label(lab: &Lab, id: FaultId) -> String {
    match lab.run.faults.iter().find(|(fault, _)| fault.id == id) {
        Some((fault, _)) => fault_descriptions::fault(&lab.run.session, fault),
        None => "a fault".to_owned(),
    }
}

fn describe_injection(lab: &Lab, id: FaultId) -> String {
    let label = fault_label(lab, id);
    let Some((fault, status)) = lab.run.faults.iter().find(|(fault, _)| fault.id == id) else {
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
    let message = lab.run.session.signals().find_map(|signal| match signal {
        Signal::Raised(finding)
            if finding.event == milestone.record
                && finding.property == property
                && finding.subject == subject =>
        {
            Some(finding.text.as_str())
        }
        _ => None,
    });
    let message = lab.run.session.rename(message.unwrap_or(""));

    let (style, word) = match grade {
        Severity::Deviation => (StyleRole::Error, "Error"),
        Severity::Breach => (StyleRole::Error, "Safety violation"),
        Severity::Failure => (StyleRole::Failure, "Failure"),
        Severity::Stall => (StyleRole::Failure, "Liveness violation"),
    };
    let names = display_names::for_property(property);
    let class = names.class.map_or_default(|class| format!(" ({})", class.title()));
    StatusLine::styled(style, format!("{word}: {}{class}. {message}", names.violation))
}
