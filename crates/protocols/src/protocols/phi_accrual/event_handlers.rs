//! Sends and receives heartbeats, and suspects the peers that stay silent.
//!
//! A monitoring node evaluates a peer's suspicion level φ on two timers. `Timer::Silence` fires
//! when φ is due to reach the threshold, and each heartbeat postpones it. `Timer::Poll` polls all
//! peers at a fixed interval.
//!
//! φ is computed from how long the peer has been silent, and a `Window` of its recent heartbeat
//! intervals. `state.peers[0]` is about node 1.

use faultlab_sim::{Address, Awaited, DecisionKind, Outbox, ProtocolEvent, Reaction, Reason, Span};

use super::sampling::Arrival;
use super::{ClockReading, Detector, Heartbeat, Level, Peer, PhiAccrual, State, Timer, Window};

/// The shortest delay for which a timer is armed: one microsecond.
const DELAY_MIN: Span = Span(1);

impl PhiAccrual {
    /// Returns how long a peer can be silent before its φ reaches the threshold.
    fn silence_limit(&self, peer: &Peer) -> Span {
        self.spec.judge().effective_timeout(&peer.window)
    }

    /// Arms the timers of a node that has just booted. Returns its detector state for each node,
    /// which is `None` for a node that it does not monitor.
    pub(super) fn start_monitoring(
        &self,
        me: u16,
        out: &mut Outbox<PhiAccrual>,
    ) -> Vec<Option<Peer>> {
        let is_monitor = self.spec.watches(Address::Node(me));
        if is_monitor {
            out.arm(Timer::Poll, self.spec.poll_interval..=self.spec.poll_interval);
        }

        let initial = Peer {
            window: Window::expecting(self.spec.expected_interval()),
            last_heartbeat_at: ClockReading::now(out),
            last_heartbeat: None,
            level: Level::default(),
            suspected: false,
        };
        let timeout = self.silence_limit(&initial).max(DELAY_MIN);
        let mut peers = Vec::with_capacity(usize::from(self.nodes));
        for node in 1..=self.nodes {
            if is_monitor && node != me {
                out.arm(Timer::Silence(node), timeout..=timeout);
                peers.push(Some(initial.clone()));
            } else {
                peers.push(None);
            }
        }
        peers
    }

    /// Sends a heartbeat to every monitor.
    pub(super) fn send_heartbeat(&self, state: &mut State, out: &mut Outbox<PhiAccrual>) {
        state.last_sent.number += 1;
        for node in (1..=self.nodes).filter(|node| *node != state.me) {
            if self.spec.watches(Address::Node(node)) {
                out.send(Address::Node(node), state.last_sent);
            }
        }
        out.arm(Timer::Heartbeat, self.spec.heartbeat.0.clone());
    }

    /// Recomputes the suspicion level φ of every peer, and schedules the next poll. Polling lets
    /// the detector react to a clock jump before a peer's silence timer fires.
    pub(super) fn poll_peers(&self, state: &mut State, out: &mut Outbox<PhiAccrual>) {
        out.arm(Timer::Poll, self.spec.poll_interval..=self.spec.poll_interval);
        for node in 1..=self.nodes {
            self.evaluate_peer(state, node, out);
        }
    }

    /// Handles a heartbeat: records the inter-arrival time and clears any suspicion.
    pub(super) fn on_heartbeat(
        &self,
        state: &mut State,
        from: u16,
        beat: Heartbeat,
        out: &mut Outbox<PhiAccrual>,
    ) {
        let Some(Some(peer)) = state.peers.get_mut(usize::from(from) - 1) else { return };
        let arrival = Arrival::of(beat, peer.last_heartbeat);
        if arrival == Arrival::Stale {
            return out.ignore(Reason::Known);
        }
        out.react(Reaction::NotesHeartbeat);

        let interval = peer.last_heartbeat_at.elapsed(out, self.spec.monotonic_clock);
        // Record the interval between two heartbeats of the same boot. Only Cassandra's detector
        // also acts on the first heartbeat of a boot.
        if arrival == Arrival::Next {
            self.spec.sample(peer, interval);
        } else if self.spec.detector == Detector::Cassandra {
            self.spec.sample_cassandra_boot(peer, interval);
        }

        peer.last_heartbeat = Some(beat);
        peer.last_heartbeat_at = ClockReading::now(out);
        peer.level = Level::default();
        if peer.suspected {
            peer.suspected = false;
            out.note(ProtocolEvent::Trusts(Address::Node(from)));
        }

        let timeout = self.silence_limit(peer).max(DELAY_MIN);
        out.arm(Timer::Silence(from), timeout..=timeout);
    }

    /// Recomputes φ for a peer and emits an event if its suspected status changes.
    fn evaluate_peer(&self, state: &mut State, node: u16, out: &mut Outbox<PhiAccrual>) {
        let Some(Some(peer)) = state.peers.get_mut(usize::from(node) - 1) else { return };
        let judge = self.spec.judge();
        let silence = peer.last_heartbeat_at.elapsed(out, self.spec.monotonic_clock);
        peer.level = judge.level(silence, &peer.window);

        // After this node has itself been paused, every peer seems silent. Cassandra's detector
        // therefore starts no new suspicion during a grace period. Existing suspicions remain.
        if self.spec.detector == Detector::Cassandra {
            state.local_pause.note_evaluation(out.monotonic(), self.spec.poll_interval);
        }
        let was_suspected = peer.suspected;
        let may_suspect =
            was_suspected || state.local_pause.grace_left(out.monotonic()) == Span::ZERO;
        peer.suspected = may_suspect && judge.suspects(silence, &peer.window);

        let address = Address::Node(node);
        if peer.suspected && !was_suspected {
            out.note(ProtocolEvent::Suspects(address));
            out.decide(match self.spec.detector {
                Detector::Fixed(_) => DecisionKind::timeout(Awaited::Heartbeat, address),
                _ => DecisionKind::PhiExceeded(address),
            });
            out.disarm(Timer::Silence(node));
        } else if was_suspected && !peer.suspected {
            out.note(ProtocolEvent::Trusts(address));
        }
    }

    /// Handles the timer that fires when a silent peer is due to be suspected. If it is still too
    /// early (because the clock was set back, or after a local pause), rearms the timer for the
    /// remaining time.
    pub(super) fn on_silence_timeout(
        &self,
        state: &mut State,
        node: u16,
        out: &mut Outbox<PhiAccrual>,
    ) {
        self.evaluate_peer(state, node, out);
        let Some(peer) = state.peer(node).filter(|peer| !peer.suspected) else { return };
        let silence = peer.last_heartbeat_at.elapsed(out, self.spec.monotonic_clock);
        let remaining = self.silence_limit(peer) - silence;
        let wait = remaining.max(state.local_pause.grace_left(out.monotonic())).max(DELAY_MIN);
        out.arm(Timer::Silence(node), wait..=wait);
    }
}
