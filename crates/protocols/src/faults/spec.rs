//! Fault specifications, as written in a scenario or created interactively: class, variant and
//! target.

use std::fmt;
use std::str::FromStr;

use faultlab_sim::lookalikes::to_ascii;
use faultlab_sim::script::Sentence;
use faultlab_sim::{
    Content, CorruptionSite, CrashDurability, Domain, LieKind, Rate, Span, TriggerEvent,
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::target::Target;

/// The kind of a network partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Cut {
    /// No messages pass between the two sides, in either direction.
    Complete,
    /// The two sides cannot reach each other, but both reach one bridge node. The bridge is the
    /// lowest-numbered node of the larger side or, on a tie, of the side not listed in `isolate`.
    Partial,
    /// Messages from the isolated side are dropped; messages to it arrive.
    CannotSend,
    /// Messages to the isolated side are dropped; messages from it arrive.
    CannotReceive,
}

/// The effect of a correlated fault on the nodes of a failure domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Effect {
    /// All nodes lose power at once.
    PowerLoss,
    /// The domain is partitioned from the rest. Links within it still work.
    CutOff,
    /// Every node takes this long to process each event: `Slow("20ms")`.
    Slow(Span),
    /// Every node crashes on any input and restarts.
    Poison,
}

/// A bad configuration change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Change {
    /// The node's peer list is wrong, so it cannot communicate with other nodes.
    DropPeers,
    /// The node acknowledges writes without waiting for fsync.
    NoSync,
    /// The durations of the node's timers are multiplied by this factor: `SlowTimers(10)`.
    SlowTimers(u32),
    /// The node runs a release that crashes on any input.
    BadVersion,
}

/// A signed clock offset, written as `"+200ms"` or `"-1.5s"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Shift {
    /// The clock offset in microseconds. Negative values move the clock backwards.
    pub(crate) micros: i64,
}

impl Shift {
    /// Creates an offset that moves a clock forwards by `span`.
    pub const fn forwards(span: Span) -> Shift {
        Shift { micros: span.0 as i64 }
    }

    /// Creates an offset that moves a clock backwards by `span`.
    pub const fn backwards(span: Span) -> Shift {
        Shift { micros: -(span.0 as i64) }
    }
}

impl fmt::Display for Shift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.micros < 0 { '-' } else { '+' };
        f.pad(&format!("{sign}{}", Span(self.micros.unsigned_abs())))
    }
}

impl FromStr for Shift {
    type Err = String;
    fn from_str(text: &str) -> Result<Shift, String> {
        let mut characters = text.trim().chars();
        // Text editors may substitute a dash or a Unicode minus sign for `-`.
        let shift = match characters.next().map(to_ascii) {
            Some('+') => Shift::forwards,
            Some('-') => Shift::backwards,
            _ => return Err(invalid_shift(text)),
        };
        // `Span::parse` rejects anything above `Span::LONGEST`, so the offset fits in an `i64`.
        Span::parse(characters.as_str()).map(shift)
    }
}

fn invalid_shift(text: &str) -> String {
    format!("`{text}` isn't a clock offset; expected a sign and a duration, such as \"-200ms\"")
}

impl Serialize for Shift {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Shift {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Shift, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// A fault, as written after `fault:` in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum FaultSpec {
    /// The node crashes and never restarts on its own.
    CrashStop {
        /// The affected node.
        node: Target,
    },
    /// The node crashes and restarts.
    CrashRecovery {
        /// The affected node.
        node: Target,
        /// Which disk writes the crash loses. With `Durable`, none are lost unless a
        /// `ForgetfulDisk` fault is also active.
        #[serde(default)]
        disk: CrashDurability,
        /// Time until the node restarts. With `Wiped` it may be zero, which also wipes the disk of
        /// a node that has crashed already.
        #[serde(default = "default_downtime")]
        down: Span,
    },
    /// A service's process is killed, but its host keeps running. Callers get a connection reset
    /// or refused at once, instead of waiting for their timeout.
    Kill {
        /// The service instances to kill.
        node: Target,
        /// Time until the process restarts. If omitted, it stays down until the fault is healed.
        #[serde(default)]
        down: Option<Span>,
    },
    /// A service responds to a fraction of its requests with an immediate error. Its health check
    /// keeps passing.
    Errors {
        /// The service instances that return errors.
        node: Target,
        /// The fraction of requests that fail.
        rate: Rate,
    },
    /// The disk confirms writes that are not durable. The fault is latent until the node's next
    /// crash.
    ForgetfulDisk {
        /// The affected node.
        node: Target,
        /// Which writes a crash loses. `UnsyncedLost` loses the confirmed writes that are still in
        /// the disk's cache, which holds them for up to five seconds. `Wiped` loses all writes.
        disk: CrashDurability,
    },
    /// The node drops a fraction of its outgoing messages.
    SendOmission {
        /// The affected node.
        node: Target,
        /// The fraction of messages dropped.
        rate: Rate,
    },
    /// The node drops a fraction of its incoming messages.
    ReceiveOmission {
        /// The affected node.
        node: Target,
        /// The fraction of messages dropped.
        rate: Rate,
    },
    /// One direction of one link drops a fraction of its messages.
    ChannelOmission {
        /// The sending end of the link: nodes, clients (`Node("c1")`) or monitors (`Node("m1")`).
        from: Target,
        /// The receiving end of the link: nodes, clients or monitors.
        to: Target,
        /// The fraction of messages dropped.
        rate: Rate,
    },
    /// The node processes events sequentially, taking a fixed time for each.
    Slow {
        /// The affected node.
        node: Target,
        /// The processing time per event.
        by: Span,
    },
    /// The process pauses, as in a garbage collection. Messages queue up and timers are deferred.
    Pause {
        /// The affected node.
        node: Target,
        /// The length of the pause. If omitted, it lasts until the fault is healed.
        #[serde(default)]
        lasts: Option<Span>,
    },
    /// The node's clock jumps.
    ClockStep {
        /// The affected node.
        node: Target,
        /// How far the clock jumps: positive is forwards and negative is backwards.
        by: Shift,
    },
    /// The node's clock and timers run too fast or too slow.
    ClockDrift {
        /// The affected node.
        node: Target,
        /// The clock drift in parts per million. Positive is fast and negative is slow.
        ppm: i32,
    },
    /// One direction of one link has extra latency.
    SlowLink {
        /// The sending end of the link: nodes, clients (`Node("c1")`) or monitors (`Node("m1")`).
        from: Target,
        /// The receiving end of the link: nodes, clients or monitors.
        to: Target,
        /// The extra latency per message.
        by: Span,
        /// The maximum random latency added on top of `by`, sampled for each message.
        #[serde(default)]
        jitter: Span,
    },
    /// Each disk write takes longer. Heartbeats are not delayed.
    SlowDisk {
        /// The affected node.
        node: Target,
        /// The extra time that each disk write takes.
        by: Span,
    },
    /// The node's disk hangs: no write completes until the fault is healed. Heartbeats continue.
    FrozenDisk {
        /// The affected node.
        node: Target,
    },
    /// The node's disk is full: the process crashes at its next write, restarts, and crashes again
    /// at the following one.
    FullDisk {
        /// The affected node.
        node: Target,
    },
    /// The node sends messages before the writes that they depend on are synced.
    EarlyAnswer {
        /// The affected node.
        node: Target,
    },
    /// The node drops or delays a fraction of client requests. Health checks and peer traffic are
    /// unaffected.
    Gray {
        /// The affected node.
        node: Target,
        /// The fraction of client requests that are dropped or delayed.
        rate: Rate,
        /// The delay added to each affected request. If omitted, affected requests are dropped
        /// instead.
        #[serde(default)]
        delay: Option<Span>,
    },
    /// The node leaks memory: the fault is latent at first, then requests are delayed and dropped,
    /// and finally the node crashes.
    Leak {
        /// The affected node.
        node: Target,
        /// How long the memory leak has no symptoms.
        #[serde(default = "default_latent_period")]
        latent: Span,
        /// How long the leaking node delays and drops client requests before it crashes.
        #[serde(default = "default_gray_period")]
        gray: Span,
        /// The delay added to each request just before the leaking node crashes.
        #[serde(default = "default_gray_delay")]
        delay: Span,
    },
    /// The node returns stale or wrong values for reads of some keys. Health checks and peers get
    /// correct data.
    GrayContent {
        /// The affected node.
        node: Target,
        /// The fraction of keys whose reads return stale or wrong values.
        #[serde(default = "default_key_fraction")]
        keys: Rate,
        /// Whether reads return overwritten values (`Stale`), as from a cache that is never
        /// invalidated, or values that were never written (`Wrong`).
        #[serde(default)]
        content: Content,
    },
    /// The links between clients and the node drop a fraction of messages in both directions. Peer
    /// and health-check links are unaffected.
    GrayLink {
        /// The affected node.
        node: Target,
        /// The fraction of messages dropped.
        rate: Rate,
    },
    /// Equivocation: each target node runs as two correct protocol instances under one address, and
    /// each instance talks to a different group of peers. All target nodes split their peers into
    /// the same two groups.
    ///
    /// Each instance follows the protocol, so an equivocating 2PC or 3PC coordinator can split only
    /// a transaction that is already under way. In later ones, each instance receives only some of
    /// the votes, and aborts. To split those too, use `Lie(says: Contrary)`.
    Equivocate {
        /// The Byzantine nodes.
        nodes: Target,
        /// The peers that communicate with the second of an equivocating node's two instances.
        /// Defaults to half of the other nodes. Even-numbered clients also use the second instance.
        #[serde(default)]
        second: Option<Target>,
    },
    /// Byzantine nodes alter the content of the messages that they send.
    Lie {
        /// The Byzantine nodes, which collude.
        nodes: Target,
        /// How the Byzantine nodes alter their messages.
        #[serde(alias = "says")]
        kind: LieKind,
        /// The peers that receive altered messages. Defaults to all peers, or to half of the other
        /// nodes for `LieKind::Opposite`.
        #[serde(default)]
        to: Option<Target>,
    },
    /// Byzantine nodes send nothing to some peers and behave correctly towards the rest.
    Withhold {
        /// The Byzantine nodes.
        nodes: Target,
        /// The peers to which the Byzantine nodes send nothing. Defaults to half of the other
        /// nodes.
        #[serde(default)]
        from: Option<Target>,
    },
    /// Byzantine nodes occasionally resend old messages.
    Replay {
        /// The Byzantine nodes.
        nodes: Target,
        /// The fraction of the nodes' messages that are followed by a replay of an old message.
        rate: Rate,
    },
    /// A bit flips undetected: once in memory or on disk, or in a fraction of the node's outgoing
    /// messages.
    FlipBit {
        /// The affected node.
        node: Target,
        /// Where the bit flips: `Memory`, `Disk` or `Transit`.
        place: CorruptionSite,
        /// The fraction of outgoing messages that are corrupted. Used only if `place` is `Transit`.
        #[serde(default = "default_corruption_rate")]
        rate: Rate,
    },
    /// A faulty CPU core corrupts a fraction of the results that the node sends.
    #[serde(rename = "WrongCore")]
    FaultyCore {
        /// The affected node.
        node: Target,
        /// The fraction of the node's results that the faulty core corrupts.
        rate: Rate,
    },
    /// A correlated fault: all nodes in one failure domain, such as a rack, fail together.
    Correlated {
        /// The kind of failure domain.
        domain: Domain,
        /// The name of the domain: `"a"` for a zone, `"a.1"` for a rack in it. Exactly one of
        /// `name` and `of` must be set.
        #[serde(default)]
        name: Option<String>,
        /// Selects the failure domain (such as the rack) that contains this node, instead of naming
        /// it.
        #[serde(default)]
        of: Option<Target>,
        /// What happens to the nodes of the failure domain, such as a power loss.
        effect: Effect,
        /// Which writes a power loss discards. Defaults to `UnsyncedLost`.
        #[serde(default)]
        disk: Option<CrashDurability>,
    },
    /// A bad configuration change is applied to one or more nodes.
    Config {
        /// The bad configuration change to apply.
        change: Change,
        /// The nodes that receive the configuration change, in rollout order. Defaults to all.
        #[serde(default = "default_nodes")]
        nodes: Target,
        /// The interval between applying the change to one node and to the next. If omitted, all
        /// nodes change at once.
        #[serde(default)]
        every: Option<Span>,
        /// Whether the change is applied as a staged rollout. If so, each node's health is checked
        /// after it is changed, and one unhealthy node rolls the change back on all nodes.
        #[serde(default)]
        guarded: bool,
    },
    /// An on/off protocol setting differs between some nodes and the rest, as in an unfinished
    /// migration.
    #[serde(rename = "OwnSetting")]
    DivergentSetting {
        /// The nodes whose setting differs from the rest of the cluster.
        nodes: Target,
        /// The name of the on/off protocol setting that differs. Defaults to the first one that the
        /// protocol declares.
        #[serde(default)]
        switch: Option<String>,
        /// The value of the setting on the affected nodes. Defaults to the opposite of its value on
        /// the other nodes.
        #[serde(default)]
        on: Option<bool>,
    },
    /// A latent software bug in the service that audits operators' commands. The bug makes the
    /// service approve an unsafe command that it should reject.
    SoftwareBug {
        /// The service that has the bug.
        nodes: Target,
    },
    /// All clients send requests at a higher rate.
    Surge {
        /// The factor by which the request rate is multiplied, from 2 to 1,000.
        factor: u32,
    },
    /// Many requests arrive at once.
    Burst {
        /// The total number of requests across all clients, from 1 to 10,000.
        calls: u32,
    },
    /// The network is partitioned into two groups of nodes. The nodes stay healthy.
    Partition {
        /// The kind of partition.
        kind: Cut,
        /// One side of the partition. All other nodes form the other side.
        isolate: Target,
    },
    /// Defers another fault until an event occurs.
    After {
        /// The event, such as an election, that triggers the deferred fault.
        event: TriggerEvent,
        /// How many times the trigger event must occur after the injection before the deferred
        /// fault starts.
        #[serde(default = "default_times")]
        times: u32,
        /// How long the fault lasts once triggered. Defaults to the fault's own duration.
        #[serde(default)]
        lasts: Option<Span>,
        /// The fault to inject when the trigger fires.
        fault: Box<FaultSpec>,
    },
    /// A line of a script that drops, holds or duplicates messages, or fires a timer early. Files
    /// have it in their `script`, and not among their faults.
    #[serde(skip)]
    Scripted {
        /// The sender of the messages, or the owner of the timer.
        node: Target,
        sentence: Sentence,
    },
}

const fn default_times() -> u32 {
    1
}

fn default_nodes() -> Target {
    Target::All
}

/// Default downtime of a crashed node.
fn default_downtime() -> Span {
    super::classes::crash_recovery::DOWN
}

fn default_key_fraction() -> Rate {
    super::classes::gray::KEYS
}

fn default_latent_period() -> Span {
    super::classes::gray::LATENT
}

fn default_gray_period() -> Span {
    super::classes::gray::GROWS
}

fn default_gray_delay() -> Span {
    super::classes::gray::DELAY
}

/// Default fraction of outgoing messages that are corrupted.
fn default_corruption_rate() -> Rate {
    super::classes::silent_corruption::FLIPS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_jump_is_read_with_its_sign_and_written_back() {
        for (text, micros) in [("+200ms", 200_000), ("-1.5s", -1_500_000), ("-1us", -1)] {
            let shift: Shift = text.parse().expect("a jump");
            assert_eq!(shift.micros, micros);
            assert_eq!(shift.to_string().parse(), Ok(shift));
        }
        assert_eq!("\u{2212} 200 ms".parse(), Ok(Shift { micros: -200_000 }));
        for wrong in ["", "200ms", "+", "-", "--1s", "+-1s", "é1s", "+1"] {
            assert!(wrong.parse::<Shift>().is_err(), "{wrong}");
        }
    }
}
