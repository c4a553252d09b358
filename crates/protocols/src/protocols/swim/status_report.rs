//! Builds a member's status summary and its detailed report, for display in the UI.

use faultlab_sim::{Address, NodeStatus, Report, Role};
use itertools::Itertools;

use super::Swim;
use super::rejoining::periods_since_boot;
use super::state::State;

/// Maximum number of member names in one row of a member's report. Longer lists are shown as a
/// count.
const LISTED_MEMBERS_MAX: usize = 6;

impl Swim {
    /// Fills in the status that all protocols share. SWIM has no log, so `length` is the number of
    /// members not declared dead, and `decided` the number of suspects.
    pub(super) fn status_summary(&self, state: &State) -> NodeStatus {
        NodeStatus {
            role: Role::Member,
            epoch: state.incarnation,
            leader: None,
            length: u64::from(self.nodes) - state.dead.len() as u64,
            decided: state.suspects.len() as u64,
        }
    }

    /// Builds the labelled rows that describe the membership view, the probes and the gossip queue.
    pub(super) fn full_report(&self, state: &State) -> Report {
        let member_count = usize::from(self.nodes);
        let dead_count = state.dead.len();
        let probe = match state.probe {
            None => "none".to_owned(),
            Some(probe) => {
                let answered = if probe.answered { " (acked)" } else { "" };
                format!("{}{answered}", Address::Node(probe.target))
            }
        };
        let order = if self.spec.round_robin { "round-robin" } else { "random" };
        let rows = vec![
            ("incarnation", state.incarnation.to_string()),
            ("alive", format!("{} of {member_count}", member_count - dead_count)),
            (
                "suspects",
                format_members(state.suspects.iter().map(|(_, node)| *node), state.suspects.len()),
            ),
            ("dead", format_members(state.dead.iter().copied(), dead_count)),
            ("probes", format!("{probe}; {order}, every {}", self.spec.period)),
            ("unanswered", format!("{} of {}", state.unanswered, state.probes)),
            ("messages", format_message_rate(state.sent, periods_since_boot(state.period))),
            ("gossip queue", state.gossip_queue.len().to_string()),
        ];
        Report { glance: self.status_summary(state), rows, ..Report::default() }
    }
}

/// Formats the message count and its average per period, to one decimal place.
fn format_message_rate(sent: u64, periods: u64) -> String {
    let tenths = (sent * 10).checked_div(periods).unwrap_or(0);
    format!("{sent}, {}.{} per period", tenths / 10, tenths % 10)
}

fn format_members(members: impl Iterator<Item = u16>, count: usize) -> String {
    match count {
        0 => "none".to_owned(),
        1..=LISTED_MEMBERS_MAX => members.map(Address::Node).join(" "),
        many => format!("{many} members"),
    }
}
