//! Builds a gossip node's status summary and its detailed report, for display in the UI.
//!
//! A *hot* rumour is an update that the node is still spreading. A node with any is a `Spreader`,
//! and otherwise a `Listener`.

use faultlab_sim::{Address, NodeStatus, Report, Role};
use itertools::Itertools;

use super::Gossip;
use super::message::Version;
use super::state::{ActiveRumour, State};

/// Maximum number of rumours that a node's report lists by key. The rest are only counted.
const RUMOURS_LISTED_MAX: usize = 4;

impl Gossip {
    /// Fills in the status that all protocols share. Gossip has no log, so `length` is the number
    /// of keys, and `decided` the number of hot rumours.
    pub(super) fn node_status(state: &State) -> NodeStatus {
        NodeStatus {
            role: if state.hot.is_empty() { Role::Listener } else { Role::Spreader },
            // Gossip has no epochs, so fill this field with the timestamp of the node's newest
            // update. The UI uses it to show which nodes have received that update.
            epoch: state.newest.stamp,
            leader: None,
            length: state.items.len() as u64,
            decided: state.hot.len() as u64,
        }
    }

    /// Builds the labelled rows of the report, and lists up to `rows` values of the store.
    pub(super) fn node_report(&self, state: &State, rows: usize) -> Report {
        let mut lines = vec![
            ("newest", describe_version(state.newest)),
            ("keys", state.items.len().to_string()),
            ("hot rumours", describe_hot_rumours(state)),
            ("rumours sent", state.rumours_sent.to_string()),
            ("rumours", self.describe_rumour_mode()),
            ("anti-entropy", self.describe_anti_entropy()),
        ];
        if !state.certificates.is_empty() {
            let retention = self.spec.tombstone_ttl;
            let count = state.certificates.len();
            lines.push(("tombstones", format!("{count}, each kept for {retention}")));
        }

        let values = state.items.keys().filter_map(|key| Some((*key, state.read(*key)?)));
        let store = values.take(rows).collect();
        Report { glance: Gossip::node_status(state), rows: lines, log: Vec::new(), store }
    }

    /// Names the variant in the terms of Demers et al., as in `push, feedback, counter, k = 2`,
    /// followed by the period.
    fn describe_rumour_mode(&self) -> String {
        let spec = &self.spec;
        if !spec.rumours {
            return "off".to_owned();
        }
        let feedback = if spec.feedback { "feedback" } else { "blind" };
        let counter = if spec.counter { "counter" } else { "coin" };
        let direction = spec.rumour.word();
        format!("{direction}, {feedback}, {counter}, k = {}, every {}", spec.k, spec.period)
    }

    fn describe_anti_entropy(&self) -> String {
        let spec = &self.spec;
        if !spec.anti_entropy {
            return "off".to_owned();
        }
        format!("{}, every {}", spec.exchange.word(), spec.exchange_period)
    }
}

/// Formats a version, whose timestamp is in microseconds: `written at 1.250s on n2`.
fn describe_version(version: Version) -> String {
    if version == Version::default() {
        return "none".to_owned();
    }
    let seconds = version.stamp / 1_000_000;
    let millis = version.stamp / 1_000 % 1_000;
    format!("written at {seconds}.{millis:03}s on {}", Address::Node(version.writer))
}

/// Lists the rumours that a node is still spreading.
fn describe_hot_rumours(state: &State) -> String {
    if state.hot.is_empty() {
        return "none".to_owned();
    }
    let listed = state.hot.iter().take(RUMOURS_LISTED_MAX).map(describe_rumour).join(", ");
    match state.hot.len().saturating_sub(RUMOURS_LISTED_MAX) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

/// Names the key of a rumour and its count of redundant sends: `k1 (2 already had it)`.
fn describe_rumour(rumour: &ActiveRumour) -> String {
    match rumour.redundant_sends {
        0 => format!("k{}", rumour.key),
        redundant_sends => format!("k{} ({redundant_sends} already had it)", rumour.key),
    }
}
