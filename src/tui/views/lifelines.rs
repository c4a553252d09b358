//! How a sequence diagram heads a node's lifeline, and how it shows a lasting state.

use crate::lab::trace_queries::node_states::Lasting;
use crate::lab::trace_queries::standing::Standing;
use crate::sim::{ProcessState, Role};
use crate::tui::widgets::sequence::{Bar, Lifeline};
use crate::tui::widgets::theme::StyleRole;

pub(crate) const fn bar(state: Lasting) -> Bar {
    let (glyph, ink, word) = match state {
        Lasting::Crashed => ('┇', StyleRole::Active, "crashed"),
        Lasting::Paused => ('║', StyleRole::Active, "paused"),
        Lasting::Stuck => ('┃', StyleRole::Error, "in doubt"),
        // Every transaction passes through this state, so it is no error yet, and needs no word.
        Lasting::InDoubt => ('┃', StyleRole::Muted, ""),
        Lasting::StaleLeader => ('┃', StyleRole::Error, ""),
        Lasting::Leads => ('┃', StyleRole::Leader, ""),
    };
    let remark = if matches!(state, Lasting::Stuck) { "holds a lock" } else { "" };
    Bar { glyph, ink, word, remark }
}

/// Returns the mark on the lifeline of a node whose process enters a state.
pub(crate) const fn mark(state: ProcessState) -> (Option<char>, StyleRole) {
    match state {
        ProcessState::Down => (Some('╳'), StyleRole::Active),
        ProcessState::Paused => (None, StyleRole::Active),
        ProcessState::Up => (Some('●'), StyleRole::Title),
    }
}

pub(crate) fn headed(name: String, standing: Option<&Standing>) -> Lifeline {
    let Some(it) = standing else { return Lifeline::named(name) };
    let (role, role_ink) = match (it.life, it.role) {
        (ProcessState::Down, _) => (bar(Lasting::Crashed).word.to_owned(), StyleRole::Active),
        (ProcessState::Paused, _) => (bar(Lasting::Paused).word.to_owned(), StyleRole::Active),
        _ if it.is_stale => (it.role_name.to_owned(), StyleRole::Error),
        (_, role) if role.leads() => (it.role_name.to_owned(), StyleRole::Leader),
        (_, Role::Candidate | Role::PreCandidate) => (it.role_name.to_owned(), StyleRole::Title),
        _ => (it.role_name.to_owned(), StyleRole::Muted),
    };
    // A lesson may call a node by its role.
    let role = if role == name { String::new() } else { role };
    Lifeline { role, role_ink, epoch: it.epoch, ..Lifeline::named(name) }
}
