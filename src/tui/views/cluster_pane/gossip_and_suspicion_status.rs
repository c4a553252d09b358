//! Node status in leaderless protocols: whether it has the newest update (gossip), and whether it
//! suspects or is suspected (membership).
//!
//! This uses global state, since a node cannot know that it is missing an update.

use super::node_card::EPOCH_NAME_MIN_WIDTH;
use super::node_facts::NodeFacts;
use crate::oracles::Subject;
use crate::sim::{NodeStatus, ProcessState, Role, WorldSnapshot};
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::styled_row::count;
use crate::tui::widgets::theme::StyleRole;

/// A glyph, its style role and its legend text.
type Mark = (char, StyleRole, &'static str);

/// Marks a running node with an active fault, which would otherwise be hard to spot among many
/// peers.
pub(super) const FAULTY: Mark = ('▲', StyleRole::Active, "faulty");
/// The glyph legend for nodes in a gossip protocol.
const GOSSIP_LEGEND: [Mark; 7] = [
    ('●', StyleRole::Leader, "spreading the update"),
    ('•', StyleRole::Healthy, "current"),
    ('○', StyleRole::Candidate, "stale"),
    ('‖', StyleRole::Paused, "paused"),
    ('↓', StyleRole::Down, "crashed"),
    FAULTY,
    ('⊘', StyleRole::Active, "partitioned"),
];
/// The glyph legend for nodes in a membership protocol (SWIM).
const MEMBERSHIP_LEGEND: [Mark; 7] = [
    ('◦', StyleRole::Healthy, "member"),
    ('◇', StyleRole::Candidate, "suspects a peer"),
    ('?', StyleRole::Error, "falsely suspected"),
    ('‖', StyleRole::Paused, "paused"),
    ('↓', StyleRole::Down, "crashed"),
    FAULTY,
    ('⊘', StyleRole::Active, "partitioned"),
];

/// Whether the protocol is gossip, membership (SWIM) or neither. This determines which status the
/// cluster pane shows for a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum LeaderlessKind {
    /// The protocol is neither gossip nor membership, so each node is shown with its ordinary role,
    /// such as leader or follower.
    #[default]
    Neither,
    /// A gossip protocol.
    Gossip {
        /// Timestamp of the newest update on any node that has not crashed, or 0 if there is none.
        newest: u64,
    },
    /// A membership protocol (SWIM).
    Membership,
}

impl LeaderlessKind {
    /// Determines whether the scenario's protocol is gossip, membership or neither.
    pub fn from_run(run: &RunView<'_>) -> LeaderlessKind {
        match run.session.scenario().protocol.entry().name {
            "gossip" => {
                let up = run.scene.nodes.iter().filter(|node| node.life != ProcessState::Down);
                LeaderlessKind::Gossip {
                    newest: up.map(|node| node.glance.epoch).max().unwrap_or(0),
                }
            }
            "swim" => LeaderlessKind::Membership,
            _ => LeaderlessKind::Neither,
        }
    }

    /// Returns the status to show for a running node instead of its role, if any.
    pub fn mark(self, status: &NodeStatus, facts: &NodeFacts) -> Option<Mark> {
        match self {
            LeaderlessKind::Neither => None,
            LeaderlessKind::Gossip { newest } if status.epoch < newest => {
                Some(('○', StyleRole::Candidate, "stale"))
            }
            LeaderlessKind::Gossip { .. } if status.role == Role::Spreader => {
                Some(('●', StyleRole::Leader, "spreading"))
            }
            LeaderlessKind::Gossip { .. } => Some(('•', StyleRole::Healthy, "current")),
            LeaderlessKind::Membership if !facts.suspected_by.is_empty() => {
                Some(('?', StyleRole::Error, "suspected"))
            }
            LeaderlessKind::Membership if status.decided > 0 => {
                Some(('◇', StyleRole::Candidate, "suspecting"))
            }
            LeaderlessKind::Membership => Some(('◦', StyleRole::Healthy, "member")),
        }
    }

    /// Formats a node's counters: keys stored and updates being spread for gossip, or live and
    /// suspected peers for membership. Returns `None` for other protocols.
    pub fn format_counters(self, status: &NodeStatus, width: usize) -> Option<String> {
        let (epoch, length, decided) = (status.epoch, status.length, status.decided);
        let roomy = width >= EPOCH_NAME_MIN_WIDTH;
        match self {
            LeaderlessKind::Neither => None,
            LeaderlessKind::Gossip { .. } if !roomy => {
                Some(format!("{}, {decided} hot", count(length as usize, "key")))
            }
            LeaderlessKind::Gossip { .. } => {
                let newest = event_glyphs::span(crate::sim::Span(epoch));
                Some(format!("{} at {newest}, {decided} hot", count(length as usize, "key")))
            }
            LeaderlessKind::Membership if !roomy => Some(format!("{length} alive, ?{decided}")),
            LeaderlessKind::Membership => Some(format!("{length} alive, suspects {decided}")),
        }
    }

    /// Returns the glyph legend for a gossip or membership protocol, or `None` if the default
    /// legend of roles applies.
    pub const fn legend(self) -> Option<&'static [Mark]> {
        match self {
            LeaderlessKind::Neither => None,
            LeaderlessKind::Gossip { .. } => Some(&GOSSIP_LEGEND),
            LeaderlessKind::Membership => Some(&MEMBERSHIP_LEGEND),
        }
    }

    /// Returns a summary for the cluster pane's border: how many nodes have the latest update
    /// (gossip), or how many suspect a peer (membership).
    pub fn summary(self, scene: &WorldSnapshot) -> Option<String> {
        let up = || scene.nodes.iter().filter(|node| node.life == ProcessState::Up);
        match self {
            LeaderlessKind::Neither => None,
            _ if up().next().is_none() => Some("no node is up".to_owned()),
            LeaderlessKind::Gossip { newest: 0 } => Some("no updates yet".to_owned()),
            LeaderlessKind::Gossip { newest } => {
                let have = up().filter(|node| node.glance.epoch >= newest).count();
                Some(format!("latest update on {have} of {}", up().count()))
            }
            LeaderlessKind::Membership => {
                let suspect = up().filter(|node| node.glance.decided > 0).count();
                let alive = scene.nodes.len() as u64;
                let declared_dead = up().filter(|node| node.glance.length < alive).count();
                let dead = match declared_dead {
                    0 => String::new(),
                    many => format!(", {many} declared a peer dead"),
                };
                Some(format!("{suspect} suspecting{dead}"))
            }
        }
    }
}

/// Lists the active false suspicions that the oracles report, as (observer, suspect) pairs.
pub(super) fn false_suspicions<'a>(
    run: &'a RunView<'_>,
) -> impl Iterator<Item = (crate::sim::Address, crate::sim::Address)> + 'a {
    let false_ones = run.standing.iter().filter(|found| found.property == "false suspicion");
    false_ones.filter_map(|found| match found.subject {
        Subject::Pair(who, target) => Some((who, target)),
        _ => None,
    })
}
