//! The look of a node's lifeline in a sequence diagram: its heading, its marks and its bars.
//!
//! A *bar* replaces the lifeline while the node is in a lasting state, such as crashed or leader.
//!
//! A *mark* is a single glyph at the moment of a change. Crashes and pauses are drawn in
//! `StyleRole::Active`, the colour of an active fault.

use faultlab_lab::trace_queries::node_states::LifelineState;
use faultlab_lab::trace_queries::standing::NodeRole;
use faultlab_sim::{ProcessState, Role};

use crate::tui::widgets::sequence::{Bar, Lifeline};
use crate::tui::widgets::theme::StyleRole;

/// Returns the bar for a lasting state.
pub(crate) const fn bar(state: LifelineState) -> Bar {
    let (glyph, style, word) = match state {
        LifelineState::Crashed => ('┇', StyleRole::Active, "crashed"),
        LifelineState::Paused => ('║', StyleRole::Active, "paused"),
        // A transaction's participant is *in doubt* from its YES vote until it learns the outcome.
        // It is `Stuck` if something has gone wrong since it voted.
        LifelineState::Stuck => ('┃', StyleRole::Error, "in doubt"),
        // Every transaction passes through this state, so it is not an error yet and has no label.
        LifelineState::InDoubt => ('┃', StyleRole::Muted, ""),
        LifelineState::StaleLeader => ('┃', StyleRole::Error, ""),
        LifelineState::Leads => ('┃', StyleRole::Leader, ""),
    };
    let remark = if matches!(state, LifelineState::Stuck) { "holds a lock" } else { "" };
    Bar { glyph, style, word, remark }
}

/// Returns the mark on the lifeline of a node whose process enters a state.
pub(crate) const fn mark(state: ProcessState) -> (Option<char>, StyleRole) {
    match state {
        ProcessState::Down => (Some('╳'), StyleRole::Active),
        ProcessState::Paused => (None, StyleRole::Active),
        ProcessState::Up => (Some('●'), StyleRole::Title),
    }
}

/// Returns a lifeline whose heading shows a node's name, role and epoch. A client has no `status`.
pub(crate) fn with_heading(name: String, status: Option<&NodeRole>) -> Lifeline {
    let Some(status) = status else { return Lifeline::named(name) };
    let (role, heading_style) = match status.process_state {
        ProcessState::Down => (bar(LifelineState::Crashed).word, StyleRole::Active),
        ProcessState::Paused => (bar(LifelineState::Paused).word, StyleRole::Active),
        ProcessState::Up => (status.role_name, role_style(status)),
    };
    // A lesson may name a node after its role. Do not show that word twice.
    let role = if role == name { String::new() } else { role.to_owned() };
    Lifeline { role, role_style: heading_style, epoch: status.epoch, ..Lifeline::named(name) }
}

fn role_style(status: &NodeRole) -> StyleRole {
    match status.role {
        _ if status.is_stale => StyleRole::Error,
        role if role.is_leading() => StyleRole::Leader,
        Role::Candidate | Role::PreCandidate => StyleRole::Title,
        _ => StyleRole::Muted,
    }
}
