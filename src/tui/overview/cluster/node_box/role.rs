//! Chooses the text, colour and border that show a node's role, such as `leader` or `CRASHED`.

use faultlab_sim::{NodeSnapshot, ProcessState, Role};
use unicode_width::UnicodeWidthStr;

use super::NodeCards;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::theme::StyleRole;

/// A running node's claim to leadership.
enum Claim {
    None,
    Candidate,
    Leader,
    /// Another node leads in a higher term.
    Stale,
    /// Two nodes claim the highest term, so the cluster has no single leader.
    Contested,
}

/// How a node's role is shown.
pub(super) struct RoleLabel {
    pub border: BorderStyle,
    pub style: StyleRole,
    /// Alternative texts, from longest to shortest.
    pub wordings: Vec<String>,
}

impl NodeCards<'_> {
    /// Returns the longest label for a node's role that fits in `room` columns.
    pub(crate) fn role_word(&self, node: &NodeSnapshot, room: usize) -> (StyleRole, String) {
        let RoleLabel { style, wordings, .. } = self.role_label(node);
        (style, wordings.into_iter().find(|wording| wording.width() <= room).unwrap_or_default())
    }

    pub(super) fn role_label(&self, node: &NodeSnapshot) -> RoleLabel {
        let not_running = |word: &str| RoleLabel {
            border: BorderStyle::Dashed,
            style: StyleRole::Active,
            wordings: vec![word.to_owned()],
        };
        match node.process_state {
            ProcessState::Down => return not_running("CRASHED"),
            ProcessState::Paused => return not_running("PAUSED"),
            ProcessState::Up => {}
        }

        let role = self.shown_role(node);
        let name = self.run.terminology().role(role);
        let mut wordings = vec![name.to_owned(), abbreviate(role, name).to_owned()];
        let style = match self.claim(node, role) {
            Claim::None => StyleRole::Muted,
            Claim::Candidate => StyleRole::Title,
            Claim::Leader => StyleRole::Leader,
            Claim::Contested => StyleRole::Error,
            Claim::Stale => {
                wordings.insert(0, format!("stale {name}"));
                StyleRole::Error
            }
        };
        let border = if role.is_leading() { BorderStyle::Thick } else { BorderStyle::Round };
        RoleLabel { border, style, wordings }
    }

    fn claim(&self, node: &NodeSnapshot, role: Role) -> Claim {
        if matches!(role, Role::Candidate | Role::PreCandidate) {
            return Claim::Candidate;
        }
        if !role.is_leading() {
            return Claim::None;
        }
        // Only a leader or a primary can be stale. Several proposers or coordinators may coexist.
        if self.is_leader(node) || !role.is_leader_or_primary() {
            return Claim::Leader;
        }
        if self.leader.is_some() { Claim::Stale } else { Claim::Contested }
    }

    /// Returns a node's role. If nodes take turns to propose, it is the role in the latest turn,
    /// whatever a lagging node believes.
    fn shown_role(&self, node: &NodeSnapshot) -> Role {
        let diagram = self.summary.diagram.as_ref();
        let latest_proposer = diagram.and_then(|diagram| diagram.frontier.as_ref()?.proposer);
        match latest_proposer {
            Some(proposer) if proposer == node.address => Role::Proposer,
            Some(_) => Role::Validator,
            None => node.status.role,
        }
    }
}

/// Shortens `name`, which is the protocol's name for `role`.
fn abbreviate(role: Role, name: &str) -> &str {
    match role {
        Role::PreCandidate => "pre-cand.",
        // The protocol has its own name for the role. Keep the first word.
        _ if name != role.name() => name.split(' ').next().unwrap_or(name),
        Role::Coordinator => "coord.",
        Role::Participant => "partic.",
        _ => name,
    }
}
