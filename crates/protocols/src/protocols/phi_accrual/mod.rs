//! Phi accrual: a failure detector that outputs a suspicion level instead of a yes-or-no verdict.
//!
//! Implements the φ accrual failure detector (Hayashibara, Défago, Yared and Katayama, SRDS 2004),
//! its Akka and Cassandra variants, and a fixed timeout for comparison. Agreement on which nodes
//! have failed is deliberately omitted: each node relies on its own observations.
//!
//! | file | concern |
//! |---|---|
//! | `event_handlers.rs` | sending and receiving heartbeats, and suspecting peers |
//! | `interval_window.rs` | observed heartbeat intervals |
//! | `sampling.rs` | which heartbeats count, and which intervals are recorded |
//! | `local_pause.rs` | Cassandra's guard against the observer's own pause |
//! | `suspicion_level.rs` | the suspicion level, computed from those intervals |
//! | `kv_service.rs` | the service that a node runs alongside the detector |
//! | `diagram.rs` | the chart of φ |
//! | `status_report.rs` | the state that a node reports for inspection |
//!
//! # The problem
//!
//! A crashed peer is indistinguishable from a slow one. A fixed timeout fixes the trade-off between
//! late detection and false suspicion in advance. An accrual detector leaves that decision to the
//! application: it records heartbeat arrival times and reports how unlikely the current gap would
//! be if the peer were alive:
//!
//! ```text
//! φ(now) = −log₁₀ P(a heartbeat comes later than now − last)
//! ```
//!
//! Suspecting at φ ≥ Φ is wrong about once in 10^Φ intervals: one in ten at Φ = 1, one in a hundred
//! at 2, one in a thousand at 3. This holds only if the assumed distribution is correct, a caveat
//! that "φ = 8 is one mistake in a hundred million" omits.
//!
//! # Variants
//!
//! The paper uses a normal distribution with the mean and variance of recent intervals. Akka
//! approximates it with a logistic curve, enforces a minimum standard deviation, and adds an
//! acceptable pause to the mean. Cassandra uses an exponential distribution, which depends only on
//! the mean, so its φ is the elapsed time divided by the mean and by ln 10. With Φ = 8 and one
//! heartbeat per second, they suspect after 1 s + 5.6 standard deviations, 4.5 s and 18.4 s
//! respectively.
//!
//! They also differ in what they learn from. The expected interval is the middle of `heartbeat`.
//!
//! | | `Normal` | `Akka` | `Cassandra` |
//! |---|---|---|---|
//! | First estimate | the expected interval ± 25% | the same | twice the expected interval |
//! | Intervals left out | none | those in which φ reached Φ | those above the first estimate |
//! | A peer restarts | the downtime is left out | the same | a new window, if it was suspected |
//! | The observer pauses | no rule | no rule | after more than 5 s, no new suspicion for 5 s |
//!
//! So one outage makes `Normal` slow to detect the next crash, but not the other two. The originals
//! ignore a peer until its first heartbeat, and leave that case to the cluster's membership
//! protocol. Here, every detector counts the silence from the observer's boot.
//!
//! # Guarantees
//!
//! A crashed peer's φ grows without bound, so every observer eventually suspects it permanently
//! (completeness). A live peer's φ returns to zero with each heartbeat; if heartbeat delays are
//! eventually bounded, there is a Φ at which false suspicions stop (eventual accuracy). If delays
//! grow without bound, no Φ suffices: in an asynchronous system no detector has both properties.
//!
//! The detector measures only heartbeats. A node with punctual heartbeats and a failed service has
//! φ near zero; detecting that failure is outside its scope.
//!
//! # Clocks
//!
//! The detector uses only intervals on the observer's own clock. An offset of an hour on either
//! side is harmless, and slight drift is absorbed into the mean. A clock *jump* is harmful: after a
//! forward jump every peer appears to have been silent for that long, and after a backward jump a
//! crashed peer appears to have just sent a heartbeat. A monotonic clock cannot jump; with
//! `monotonic_clock` off, the detector reads the wall clock.

mod diagram;
mod event_handlers;
mod facts;
mod interval_window;
mod kv_service;
mod local_pause;
mod sampling;
mod status_report;
mod suspicion_level;
#[cfg(test)]
mod tests;

pub(crate) use interval_window::Window;
pub(crate) use kv_service::{Delta, Stable};
use local_pause::{LOCAL_PAUSE_MAX, LocalPause};
use serde::{Deserialize, Serialize};
pub(crate) use suspicion_level::DetectorSettings;
pub use suspicion_level::{Detector, Level};

use faultlab_sim::time::SpanRange;
use faultlab_sim::{
    Address, ByzantineSigner, Event, Flip, Instant, LieKind, MessageClass, MessageKind,
    MessageSummary, NodeStatus, Outbox, Protocol, ProtocolEvent, Report, Role, Span, Terminology,
    TimerKind,
};

use super::{Entry, InvalidSetting, ProtocolSpec, TIMER_MAX, check_range};
use crate::protocols::message_facts::Label;

/// Maximum number of intervals in a window.
pub(crate) const WINDOW_MAX: u16 = 10_000;
/// What a Byzantine node adds to a heartbeat's sequence number.
const FORGED_NUMBER_OFFSET: u64 = 1 << 32;

pub(crate) static HEARTBEAT: MessageKind = MessageKind {
    name: "Heartbeat",
    glyph: '♡',
    nature: MessageClass::Probe,
    fields: &["number", "life"],
};

/// Configuration of the failure detector.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PhiSpec {
    /// Heartbeat interval, sampled from this range for each heartbeat.
    pub heartbeat: SpanRange,
    /// The formula for φ: `Normal`, `Akka`, `Cassandra` or `Fixed("2s")`.
    pub detector: Detector,
    /// The threshold Φ. A peer is suspected once φ reaches it.
    pub threshold: Level,
    /// Number of inter-arrival times kept per peer.
    pub window: u16,
    /// Lower bound on the standard deviation of heartbeat intervals, used by the `Normal` and
    /// `Akka` detectors. Without it, a peer with perfectly regular heartbeats is suspected at its
    /// first delay.
    pub min_deviation: Span,
    /// How long a peer may pause without raising suspicion. The `Normal` and `Akka` detectors add
    /// it to the mean heartbeat interval.
    pub acceptable_pause: Span,
    /// The nodes that monitor their peers. If empty, all nodes do.
    pub monitors: Vec<Address>,
    /// Polling interval: how often a node evaluates φ for its peers.
    #[serde(rename = "look")]
    pub poll_interval: Span,
    /// Whether to measure time with the monotonic clock instead of the wall clock.
    pub monotonic_clock: bool,
}

impl Default for PhiSpec {
    /// Returns the default settings of Akka's phi accrual failure detector.
    fn default() -> PhiSpec {
        PhiSpec {
            heartbeat: SpanRange::millis(1_000, 1_000),
            detector: Detector::Akka,
            threshold: Level::thousandths(8_000),
            window: 1_000,
            min_deviation: Span::millis(100),
            acceptable_pause: Span::secs(3),
            monitors: Vec::new(),
            poll_interval: Span::millis(100),
            monotonic_clock: true,
        }
    }
}

/// The phi accrual detector's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Entry = Entry {
    name: "phi-accrual",
    display_name: "phi accrual failure detector",
    aliases: &["phi"],
    title: "an adaptive failure detector that outputs a level of suspicion",
    tolerates: "crashes, jitter, occasional loss, clock offset and drift",
    fails_under: "a pause or a burst of loss longer than its history predicts; a clock that jumps \
             during a measurement; a node that sends heartbeats but does no work",
    introduction: "Nodes send heartbeats. An observer converts the time since the last one into a \
               suspicion level, phi, and suspects the node above a threshold.",
    how_it_works: "Nodes send heartbeats, and an observer records the intervals between their \
                   arrivals. From that distribution it computes phi, which grows as the \
                   current silence becomes less likely. It suspects a node once phi exceeds a \
                   threshold, so the timeout adapts to the network.",
    terminology: Terminology {
        card: "peer",
        roles: &[(Role::Member, "observer"), (Role::Participant, "monitored")],
        ..Terminology::NONE
    },
    source: "Hayashibara, Défago, Yared and Katayama, SRDS 2004; Akka; Cassandra",
    nodes: 2..=200,
    byzantine_behaviours: [
        "nothing: a heartbeat cannot be inverted",
        "a far higher sequence number, so that genuine heartbeats look stale",
        "a different incarnation, so that observers discard its history",
    ],
    properties: &[
        "false suspicion",
        "strong completeness",
        "eventual accuracy",
        "service completeness",
        "integrity",
        "durable",
        "available",
        "on time",
    ],
    messages: &[&HEARTBEAT],
    facts: &facts::FACTS,
    make: || ProtocolSpec::PhiAccrual(PhiSpec::default()),
};

impl PhiSpec {
    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if a setting is out of range, or `monitors` has a duplicate or unknown node.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        super::check_timer_range("heartbeat", &self.heartbeat)?;
        super::check_timer("look", self.poll_interval)?;
        if let Detector::Fixed(timeout) = self.detector {
            super::check_timer("detector", timeout)?;
        }
        check_range("window", u64::from(self.window), 1..=u64::from(WINDOW_MAX))?;

        let allowances =
            [("min_deviation", self.min_deviation), ("acceptable_pause", self.acceptable_pause)];
        for (field, duration) in allowances {
            if duration > TIMER_MAX {
                let message = format!("`{duration}` is out of range");
                let expected = format!("a duration of at most {TIMER_MAX}");
                return Err(InvalidSetting { field, message, expected });
            }
        }

        let mut seen = std::collections::BTreeSet::new();
        for monitor in &self.monitors {
            let is_node = monitor.node().is_some_and(|node| node <= nodes);
            if !is_node || !seen.insert(monitor) {
                let message = format!("`{monitor}` cannot be an observer");
                let expected = format!("nodes from n1 to n{nodes}, each once");
                return Err(InvalidSetting { field: "monitors", message, expected });
            }
        }
        Ok(())
    }

    /// Returns the parameters that determine when a peer is suspected.
    pub(crate) const fn judge(&self) -> DetectorSettings {
        DetectorSettings {
            detector: self.detector,
            threshold: self.threshold,
            deviation_min: self.min_deviation,
            pause: self.acceptable_pause,
        }
    }

    /// Returns whether `node` monitors its peers.
    pub(crate) fn watches(&self, node: Address) -> bool {
        self.monitors.is_empty() || self.monitors.contains(&node)
    }

    /// Returns `Member` for a node that monitors its peers, and `Participant` for one that is only
    /// monitored. The UI shows these as "observer" and "monitored".
    fn role_of(&self, node: Address) -> Role {
        if self.watches(node) { Role::Member } else { Role::Participant }
    }

    /// Returns the initial estimate of the heartbeat interval: the midpoint of the configured
    /// `heartbeat` range.
    fn expected_interval(&self) -> Span {
        let shortest = *self.heartbeat.0.start();
        let longest = *self.heartbeat.0.end();
        Span(shortest.0 + (longest - shortest).0 / 2)
    }

    /// Returns the silence after which a newly started detector suspects a peer. This timeout gets
    /// shorter with each regular heartbeat. For Cassandra, it is at least the grace period after a
    /// local pause.
    pub fn initial_wait(&self) -> Span {
        if self.detector == Detector::Cassandra {
            return self
                .judge()
                .effective_timeout(&self.first_cassandra_window())
                .max(LOCAL_PAUSE_MAX);
        }
        self.judge().effective_timeout(&Window::expecting(*self.heartbeat.0.end()))
    }
}

/// A cluster whose nodes monitor each other with a phi accrual failure detector.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PhiAccrual {
    pub nodes: u16,
    pub spec: PhiSpec,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Heartbeat {
    /// The heartbeat's sequence number, which starts at 1 each time the sender boots. Used to
    /// detect duplicated and reordered heartbeats.
    pub(crate) number: u64,
    /// Identifies the sender's current boot, so that receivers can detect a restart. It is the
    /// reading of the sender's monotonic clock at boot, so it grows with each restart.
    pub(crate) incarnation: u64,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the next heartbeat.
    Heartbeat,
    /// Evaluate φ for all peers.
    Poll,
    /// The given peer has been silent long enough to be suspected.
    Silence(u16),
}

/// A timestamp taken from both the wall clock and the monotonic clock, so that it stays usable if
/// the `monotonic_clock` setting is toggled during a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct ClockReading {
    wall: Instant,
    monotonic: Instant,
}

impl ClockReading {
    fn now(out: &Outbox<PhiAccrual>) -> ClockReading {
        ClockReading { wall: out.now(), monotonic: out.monotonic() }
    }

    /// Returns the time elapsed since this clock reading. Returns zero if the clock has been set
    /// back to an earlier time than the reading.
    fn elapsed(self, out: &Outbox<PhiAccrual>, monotonic: bool) -> Span {
        if monotonic { out.monotonic().since(self.monotonic) } else { out.now().since(self.wall) }
    }
}

/// Detector state for one peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Peer {
    window: Window,
    last_heartbeat_at: ClockReading,
    /// The last heartbeat received, if any.
    last_heartbeat: Option<Heartbeat>,
    /// φ at the last evaluation.
    level: Level,
    /// Whether the peer is suspected.
    pub suspected: bool,
}

/// Volatile state of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    me: u16,
    // The last heartbeat that this node sent.
    last_sent: Heartbeat,
    // The failure detector's state for each node. The entry for this node is `None`, and so are all
    // entries if this node does not monitor its peers.
    peers: Vec<Option<Peer>>,
    local_pause: LocalPause,
    // The data of the key-value service that runs on this node alongside the failure detector.
    store: Stable,
}

impl State {
    /// Returns the detector state for a peer, if this node monitors it.
    pub(crate) fn peer(&self, node: u16) -> Option<&Peer> {
        self.peers.get(usize::from(node).checked_sub(1)?)?.as_ref()
    }

    /// Returns the suspected peers.
    pub(crate) fn suspects(&self) -> impl Iterator<Item = Address> + '_ {
        self.monitored_peers()
            .filter(|(_, peer)| peer.suspected)
            .map(|(node, _)| Address::Node(node))
    }

    /// Lists the peers that this node monitors, with their node numbers.
    fn monitored_peers(&self) -> impl Iterator<Item = (u16, &Peer)> {
        (1..).zip(&self.peers).filter_map(|(node, peer)| Some((node, peer.as_ref()?)))
    }
}

impl PhiAccrual {
    /// Creates a cluster of `nodes` nodes.
    pub fn new(nodes: u16, spec: PhiSpec) -> PhiAccrual {
        assert!(nodes > 0, "a cluster has at least one node");
        PhiAccrual { nodes, spec }
    }
}

impl Protocol for PhiAccrual {
    type Msg = Heartbeat;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<PhiAccrual>) -> State {
        let my_number = me.node().expect("only members of the cluster run the protocol");
        out.note(ProtocolEvent::Role { role: self.spec.role_of(me), epoch: 0 });
        // Send the first heartbeat at a random point in the first interval, so that nodes do not
        // all send at the same time.
        out.arm(Timer::Heartbeat, Span(1)..=*self.spec.heartbeat.0.end());

        let peers = self.start_monitoring(my_number, out);
        State {
            me: my_number,
            last_sent: Heartbeat { number: 0, incarnation: out.monotonic().0 },
            peers,
            local_pause: LocalPause::new(out.monotonic()),
            store: disk.cloned().unwrap_or_default(),
        }
    }

    fn step(&self, state: &mut State, event: Event<PhiAccrual>, out: &mut Outbox<PhiAccrual>) {
        match event {
            Event::Deliver { from: Address::Node(from), msg } if from > 0 => {
                self.on_heartbeat(state, from, msg, out);
            }
            Event::Timeout(Timer::Heartbeat) => self.send_heartbeat(state, out),
            Event::Timeout(Timer::Poll) => self.poll_peers(state, out),
            Event::Timeout(Timer::Silence(node)) => self.on_silence_timeout(state, node, out),
            Event::Request { call, op } => {
                let outcome = PhiAccrual::serve(state, op, out);
                out.answer(call, outcome);
            }
            Event::Deliver { .. } | Event::Saved(_) => {}
        }
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        stable.insert(delta.key, delta.value);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        Self::values_on_disk(&state.store, key)
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.get(&key).copied().into_iter()
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        let spec = &self.spec;
        let longest_interval = spec.longest_cassandra_interval().0 as f64;
        for Peer { window, level, suspected, .. } in state.peers.iter().flatten() {
            // A window starts with two samples, even if its configured size is one.
            if window.is_empty() || window.len() > usize::from(spec.window.max(2)) {
                return Some("a window is neither empty nor too long");
            }
            if spec.detector == Detector::Cassandra && window.mean_us() > longest_interval {
                return Some("Cassandra's mean is at most its maximum interval");
            }
            if *suspected && *level < spec.threshold {
                return Some("a suspected peer's phi has reached the threshold");
            }
        }
        None
    }

    fn glance(&self, state: &State) -> NodeStatus {
        NodeStatus { role: self.spec.role_of(Address::Node(state.me)), ..NodeStatus::default() }
    }

    fn report(&self, state: &State, _: usize) -> Report {
        self.node_report(state)
    }

    fn describe(msg: &Heartbeat) -> MessageSummary {
        MessageSummary::new(&HEARTBEAT, [msg.number, msg.incarnation, 0, 0])
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Heartbeat => TimerKind { name: "heartbeat", awaits: false },
            Timer::Poll => TimerKind { name: "look", awaits: false },
            Timer::Silence(_) => TimerKind { name: "silence", awaits: true },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        vec![("monotonic_clock", &mut self.spec.monotonic_clock)]
    }

    /// Forges a heartbeat. `LieKind::Denial` changes the boot ID (`incarnation`), so that the
    /// receiver assumes a restart. `LieKind::Value` raises the sequence number, so that later
    /// genuine heartbeats are discarded as stale.
    fn forge(
        &self,
        _: &State,
        msg: &Heartbeat,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Heartbeat> {
        match signer.lie_kind() {
            LieKind::Denial => Some(Heartbeat { incarnation: !msg.incarnation, ..*msg }),
            LieKind::Value => {
                Some(Heartbeat { number: msg.number.saturating_add(FORGED_NUMBER_OFFSET), ..*msg })
            }
            LieKind::Opposite => None,
        }
    }

    /// Flips one of the low 32 bits of a heartbeat's sequence number, or of an interval in one
    /// peer's window. `bit` also selects the peer.
    fn flip(what: Flip<'_, PhiAccrual>, bit: u64) -> bool {
        match what {
            Flip::Msg(beat) => {
                beat.number ^= 1 << (bit % 32);
                true
            }
            Flip::State(state) => {
                let count = state.monitored_peers().count().max(1) as u64;
                let index = (bit / 64 % count) as usize;
                let Some(peer) = state.peers.iter_mut().flatten().nth(index) else { return false };
                peer.window.flip_bit(bit)
            }
            Flip::Stable(_) => false,
        }
    }
}

/// Returns the long and short labels that the UI shows for a message, or `None` to use the name of
/// its kind.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    (summary.kind.name == "Heartbeat").then_some(("heartbeat", "heartbeat"))
}
