//! Which heartbeats count, and which of their intervals each detector records.
//!
//! The rules follow Akka's `PhiAccrualFailureDetector.heartbeat`, and Cassandra's
//! `ArrivalWindow.add` and `Gossiper.notifyFailureDetector`.
//!
//! A detector keeps a `Window` of recent intervals for each peer, and judges the peer's silence
//! against them. Recording an interval is called *sampling* it. A heartbeat carries a *boot id*
//! (`incarnation`), which is the time at which its sender last started.

use faultlab_sim::Span;

use super::{Detector, Heartbeat, Peer, PhiSpec, Window};

/// The greatest distance between two genuine boot ids. If the last accepted id is further ahead of
/// a new heartbeat's, it was forged. The new heartbeat then counts as a restart. Otherwise, one
/// forged id would make every genuine heartbeat look stale.
const BOOT_DISTANCE_MAX: Span = Span::secs(365 * 24 * 3_600);

/// How a heartbeat relates to the last one that was accepted from its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Arrival {
    First,
    /// A later heartbeat from the same boot.
    Next,
    AfterRestart,
    /// A duplicate, or a heartbeat that a later one has overtaken.
    Stale,
}

impl Arrival {
    pub(crate) fn of(beat: Heartbeat, last: Option<Heartbeat>) -> Arrival {
        let Some(last) = last else { return Arrival::First };
        let boot_id = beat.incarnation;
        let last_boot_id = last.incarnation;
        if boot_id == last_boot_id {
            return if beat.number > last.number { Arrival::Next } else { Arrival::Stale };
        }
        if boot_id > last_boot_id {
            return Arrival::AfterRestart;
        }
        // The heartbeat seems to be from an earlier boot.
        let was_last_id_forged = last_boot_id - boot_id > BOOT_DISTANCE_MAX.0;
        if was_last_id_forged { Arrival::AfterRestart } else { Arrival::Stale }
    }
}

impl PhiSpec {
    /// Returns the longest interval that Cassandra records, which is also its first estimate.
    pub(super) fn longest_cassandra_interval(&self) -> Span {
        self.expected_interval() + self.expected_interval()
    }

    /// Returns Cassandra's window after a peer's first heartbeat. Its one sample is twice the
    /// expected interval, so the detector is slow to suspect at first.
    pub(super) fn first_cassandra_window(&self) -> Window {
        let mut window = Window::default();
        window.push(self.longest_cassandra_interval(), self.window);
        window
    }

    /// Records the interval before a heartbeat, unless the detector takes it for an outage. Such a
    /// sample would delay the detection of the next crash.
    pub(super) fn sample(&self, peer: &mut Peer, interval: Span) {
        let is_outage = match self.detector {
            Detector::Akka => self.judge().suspects(interval, &peer.window),
            Detector::Cassandra => interval > self.longest_cassandra_interval(),
            Detector::Normal | Detector::Fixed(_) => false,
        };
        if !is_outage {
            peer.window.push(interval, self.window);
        }
    }

    /// Handles the first heartbeat of a peer's boot as Cassandra does. A new or suspected peer gets
    /// a new window. If the peer restarted without being suspected, the interval is sampled as
    /// usual.
    pub(super) fn sample_cassandra_boot(&self, peer: &mut Peer, interval: Span) {
        if peer.last_heartbeat.is_none() || peer.suspected {
            peer.window = self.first_cassandra_window();
        } else {
            self.sample(peer, interval);
        }
    }
}
