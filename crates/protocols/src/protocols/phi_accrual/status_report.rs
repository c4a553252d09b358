//! Builds a node's detailed report for the UI: detector settings, suspected peers and per-peer
//! statistics.

use faultlab_sim::{Address, Protocol, Report};

use super::{Peer, PhiAccrual, State};

/// Maximum number of peers listed in a node's detailed report.
const PEERS_LISTED: usize = 9;

impl PhiAccrual {
    pub(super) fn node_report(&self, state: &State) -> Report {
        let spec = &self.spec;
        let mut rows = vec![
            ("detector", spec.detector.name().to_owned()),
            ("threshold", format!("φ = {}", spec.threshold)),
            ("clock", if spec.monotonic_clock { "monotonic" } else { "wall clock" }.to_owned()),
        ];
        let suspects: Vec<String> = state.suspects().map(|node| node.to_string()).collect();
        let no_suspects = suspects.is_empty();
        rows.push(("suspects", if no_suspects { "none".to_owned() } else { suspects.join(" ") }));
        for (node, peer) in state.monitored_peers().take(PEERS_LISTED) {
            rows.push(("peer", self.describe_peer(Address::Node(node), peer)));
        }

        let store = state.store.iter().map(|(key, value)| (*key, *value)).collect();
        Report { glance: self.glance(state), rows, log: Vec::new(), store }
    }

    /// Formats a peer's suspicion level φ, the mean and standard deviation of its heartbeat
    /// intervals, and the silence after which it is suspected:
    ///
    /// ```text
    /// n2 φ 0.000, every 1000ms ±0ms, timeout 4522ms
    /// ```
    fn describe_peer(&self, node: Address, peer: &Peer) -> String {
        let level = peer.level;
        let mean = rounded_millis(peer.window.mean_us());
        let deviation = rounded_millis(peer.window.deviation_us());
        let timeout = self.spec.judge().effective_timeout(&peer.window).0 / 1_000;
        format!("{node} φ {level}, every {mean}ms ±{deviation}ms, timeout {timeout}ms")
    }
}

fn rounded_millis(micros: f64) -> u64 {
    libm::round(micros / 1e3) as u64
}
