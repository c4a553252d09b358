//! Builds a gossip node's status summary and its detailed report, for display in the UI.

use super::Gossip;
use super::message::Version;
use super::state::State;
use crate::sim::{Address, NodeStatus, Report, Role};

/// Maximum number of rumours that a node's report lists by key. The rest are only counted.
const RUMOURS_LISTED_MAX: usize = 4;

impl Gossip {
    pub(super) fn node_status(s: &State) -> NodeStatus {
        NodeStatus {
            role: if s.hot.is_empty() { Role::Listener } else { Role::Spreader },
            // Gossip has no epochs, so fill this field with the timestamp of the node's newest
            // update. The UI uses it to show which nodes have received that update.
            epoch: s.newest.stamp,
            leader: None,
            length: s.items.len() as u64,
            decided: s.hot.len() as u64,
        }
    }

    pub(super) fn node_report(&self, s: &State, rows: usize) -> Report {
        let mut lines = vec![
            ("newest", describe_version(s.newest)),
            ("keys", s.items.len().to_string()),
            ("hot rumours", describe_hot_rumours(s)),
            ("rumours sent", s.told.to_string()),
            ("rumours", self.describe_rumour_mode()),
            ("anti-entropy", self.describe_anti_entropy()),
        ];
        if !s.certificates.is_empty() {
            let retention = self.spec.certificate_life;
            let count = s.certificates.len();
            lines.push(("tombstones", format!("{count}, each kept for {retention}")));
        }
        let held = s.items.keys().filter_map(|key| Some((*key, s.read(*key)?)));
        let store = held.take(rows).collect();
        Report { glance: Gossip::node_status(s), rows: lines, log: Vec::new(), store }
    }

    fn describe_rumour_mode(&self) -> String {
        let spec = &self.spec;
        if !spec.rumours {
            return "off".to_owned();
        }
        let feedback = if spec.feedback { "feedback" } else { "blind" };
        let counter = if spec.counter { "counter" } else { "coin" };
        let (way, k, period) = (spec.rumour.word(), spec.k, spec.period);
        format!("{way}, {feedback}, {counter}, k = {k}, every {period}")
    }

    fn describe_anti_entropy(&self) -> String {
        let spec = &self.spec;
        if !spec.anti_entropy {
            return "off".to_owned();
        }
        format!("{}, every {}", spec.exchange.word(), spec.exchange_period)
    }
}

fn describe_version(version: Version) -> String {
    if version == Version::default() {
        return "none".to_owned();
    }
    let (seconds, millis) = (version.stamp / 1_000_000, version.stamp / 1_000 % 1_000);
    format!("written at {seconds}.{millis:03}s on {}", Address::Node(version.by))
}

fn describe_hot_rumours(s: &State) -> String {
    if s.hot.is_empty() {
        return "none".to_owned();
    }
    let name = |hot: &super::state::Hot| match hot.vain {
        0 => format!("k{}", hot.key),
        vain => format!("k{} ({vain} already had it)", hot.key),
    };
    let named: Vec<String> = s.hot.iter().take(RUMOURS_LISTED_MAX).map(name).collect();
    let more = s.hot.len().saturating_sub(RUMOURS_LISTED_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    named.join(", ") + &more
}
