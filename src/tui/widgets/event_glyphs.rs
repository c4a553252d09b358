//! Glyphs and styles for trace records, shared so that every view marks a record the same way. The
//! text descriptions come from `faultlab_lab::text`.
//!
//! A *trace record* is one event of a simulated run. The file also has a few queries about roles
//! and scheduled faults.

use faultlab_lab::Session;
use faultlab_sim::{
    ClientReport, EventKind, Instant, NodeSnapshot, ProcessState, ProtocolEvent, Record, Role,
};

use super::theme::StyleRole;

/// Returns the glyph and style role for a record.
pub(crate) fn mark(record: &Record) -> (char, StyleRole) {
    match &record.what {
        // Use a neutral dot for messages, because a message's own glyph could be mistaken for an
        // error or a fault in the event list.
        EventKind::Sent { .. } | EventKind::Delivered { .. } => ('·', StyleRole::Message),
        EventKind::Dropped { .. } => ('✗', StyleRole::Lost),
        EventKind::Forgot { .. } => ('✗', StyleRole::Active),
        EventKind::Injected(_) | EventKind::PrimitiveApplied { .. } => ('▲', StyleRole::Active),
        EventKind::Healed(_) | EventKind::Switched { .. } => ('▲', StyleRole::Healed),
        EventKind::StateChanged(process_state) => life_mark(*process_state),
        EventKind::Noted(ProtocolEvent::Role { role, .. }) => role_mark(*role),
        EventKind::Noted(ProtocolEvent::Suspects(_) | ProtocolEvent::DeclaredDead(_)) => {
            ('?', StyleRole::Candidate)
        }
        EventKind::Noted(ProtocolEvent::Contained { .. }) => ('▣', StyleRole::Contained),
        EventKind::Client(ClientReport::Returned { .. }) => ('✓', StyleRole::Healthy),
        EventKind::Client(ClientReport::Abandoned { .. }) => ('✗', StyleRole::Failure),
        EventKind::Client(ClientReport::HealthChanged { healthy: true, .. }) => {
            ('⚑', StyleRole::Healthy)
        }
        EventKind::Client(ClientReport::HealthChanged { healthy: false, .. }) => {
            ('⚑', StyleRole::Candidate)
        }
        _ => ('·', StyleRole::Muted),
    }
}

/// Returns the glyph and style role for a node's role.
pub(crate) const fn role_mark(role: Role) -> (char, StyleRole) {
    match role {
        Role::PreCandidate => ('△', StyleRole::Candidate),
        Role::Candidate => ('◇', StyleRole::Candidate),
        Role::Leader | Role::Primary | Role::Coordinator => ('♛', StyleRole::Leader),
        Role::Proposer => ('◇', StyleRole::Leader),
        Role::Spreader => ('●', StyleRole::Leader),
        Role::Listener => ('•', StyleRole::Healthy),
        Role::Follower
        | Role::Member
        | Role::Acceptor
        | Role::Backup
        | Role::Participant
        | Role::Validator => ('◦', StyleRole::Healthy),
    }
}

/// Returns whether the nodes are all peers: their roles indicate a leaderless protocol.
pub(crate) fn are_equals(nodes: &[NodeSnapshot]) -> bool {
    use Role::{Listener, Member, Participant, Spreader};
    nodes.iter().all(|node| {
        let role = node.status.role;
        matches!(role, Member | Listener | Spreader | Participant)
    })
}

/// Returns whether a node in this role needs a leader.
pub(crate) const fn awaits_leader(role: Role) -> bool {
    matches!(role, Role::Backup | Role::Candidate | Role::Follower | Role::PreCandidate)
}

/// Returns the time of the scenario's next scheduled fault, if any.
pub(crate) fn planned(session: &Session) -> Option<Instant> {
    let times = session.scenario().faults.iter().map(|fault| Instant(fault.at.0));
    times.filter(|at| *at > session.clock()).min()
}

/// Returns a hint with the time of the next scheduled fault and the key that jumps to it.
pub(crate) fn next_planned(session: &Session) -> Option<String> {
    planned(session)
        .map(|at| format!("The next scheduled fault is at {at}; press ] to jump to it."))
}

/// Returns the glyph and style role for a process state.
pub(crate) const fn life_mark(process_state: ProcessState) -> (char, StyleRole) {
    match process_state {
        ProcessState::Up => ('◦', StyleRole::Healthy),
        ProcessState::Paused => ('‖', StyleRole::Paused),
        ProcessState::Down => ('↓', StyleRole::Down),
    }
}
