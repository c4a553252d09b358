//! The small set of primitives from which all faults are built, and the plans that schedule them.
//!
//! Plans are plain data, so they can be displayed, shared, hashed and replayed.
//!
//! Injecting a fault is an `Input` that carries a `Plan`. The plan says when to apply each
//! `FaultPrimitive`, and each primitive names its targets with a `NodeSelector`. For example,
//! "crash the leader for 2 s" is a plan with `duration` set to 2 s and one step: `Power { node:
//! Leader, to: Down }`. To *resolve* a selector is to replace a description such as `Leader` with
//! the addresses that match it at that moment.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::trigger::{Choice, Trigger};
use crate::address::Address;
use crate::kernel::faults::misconfiguration::Setting;
use crate::model::failure_domains::Domain;
use crate::model::network::LinkImpairment;
use crate::model::node_runtime_state::{CrashDurability, ProcessState};
use crate::protocol::service_events::Rejection;
use crate::protocol::signatures::LieKind;
use crate::rng::Identity;
use crate::script::ScriptLine;
use crate::time::{Instant, Rate, Span};

/// Identifies a fault within a run, starting at 1.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct FaultId(pub u32);

impl fmt::Display for FaultId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("F{}", self.0))
    }
}

impl From<FaultId> for Identity {
    /// Converts a fault's ID to an `Identity`, the key that seeds the random values of the fault's
    /// events.
    fn from(fault: FaultId) -> Identity {
        Identity(u64::from(fault.0))
    }
}

/// Selects the nodes or clients that a fault primitive targets. Every variant except `Only` is
/// resolved to addresses when the primitive is applied.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeSelector {
    /// Exactly these addresses.
    Only(Vec<Address>),
    /// The leader with the highest epoch. If there is no leader, the fault waits for one.
    Leader,
    /// All nodes except the leader. If there is no leader, the fault waits for one.
    NotLeader,
    /// All nodes except the leader and the bridge node of a partial partition. The bridge is the
    /// lowest-numbered node other than the leader, and stays connected to both sides. If there is
    /// no leader, the fault waits for one.
    BeyondBridge,
    /// Among the nodes that the fault does not target, the half with the higher numbers. By
    /// default, these are the peers to which an equivocating node shows its conflicting history.
    OtherHalf,
    /// The nodes described by a `Choice`, such as two followers, determined when the fault is
    /// applied.
    Chosen(Choice),
    /// All nodes except those that match the given `Choice`, such as all but two followers.
    Unchosen(Choice),
    /// Every node.
    Nodes,
    /// Every client.
    Clients,
    /// All nodes in a failure domain.
    Domain(Domain, DomainSelector),
    /// All nodes outside a failure domain.
    Outside(Domain, DomainSelector),
}

/// Identifies a failure domain, by name or by a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DomainSelector {
    /// The failure domain with this name, such as `a` for a zone.
    Name(String),
    /// The failure domains that contain these nodes.
    Nodes(Vec<Address>),
    /// The failure domain that contains the leader. If there is no leader, the fault waits for one.
    Leader,
}

impl NodeSelector {
    /// Returns the selected addresses, or an empty slice if the selector is unresolved.
    pub fn members(&self) -> &[Address] {
        self.resolved().unwrap_or(&[])
    }

    /// Returns the selected addresses, or `None` if the selector is unresolved.
    pub fn resolved(&self) -> Option<&[Address]> {
        match self {
            NodeSelector::Only(addresses) => Some(addresses),
            _ => None,
        }
    }
}

/// Whether a fault affects a node's outgoing or incoming messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// Outgoing messages, before they enter the network.
    Send,
    /// Incoming messages, after they leave the network.
    Receive,
}

/// Byzantine behavior of a node. It cannot forge other nodes' signatures.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lie {
    /// Replaces the node's outgoing messages with forgeries, which `Protocol::forge` creates.
    Forge {
        /// How the messages are altered.
        kind: LieKind,
        /// The peers that receive altered messages, or `None` for all peers.
        to: Option<NodeSelector>,
    },
    /// Sends conflicting histories to different peers, by running two honest instances of the
    /// protocol under one address. The second instance talks to the nodes in the field `second` and
    /// to even-numbered clients. The first instance talks to everyone else.
    ///
    /// Nodes targeted by the same primitive collude: their first instances talk to each other, and
    /// so do their second ones.
    Equivocate {
        /// The peers that communicate with the equivocating node's second protocol instance, and so
        /// see its conflicting history.
        second: NodeSelector,
    },
    /// Sends nothing to some nodes and behaves correctly toward all others.
    Withhold {
        /// The peers to which the Byzantine node sends nothing.
        from: NodeSelector,
    },
    /// Resends earlier messages.
    Replay {
        /// Fraction of outgoing messages that trigger a replay.
        rate: Rate,
    },
}

/// The location of a silent bit flip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum CorruptionSite {
    /// The node's in-memory state is corrupted once, when the fault is injected.
    Memory,
    /// Data on the node's disk is corrupted once. The corruption takes effect when the node next
    /// starts.
    Disk,
    /// A fraction of the node's outgoing messages are corrupted in transit. A checksum detects
    /// this.
    Transit,
    /// A faulty CPU corrupts a fraction of the node's outgoing messages. A checksum does not detect
    /// this, because it is computed over the wrong result.
    Core,
}

impl CorruptionSite {
    /// Returns a phrase for the location, to be followed by a node's name: `in the memory of`.
    pub const fn phrase(self) -> &'static str {
        match self {
            CorruptionSite::Memory => "in the memory of",
            CorruptionSite::Disk => "on the disk of",
            CorruptionSite::Transit => "in messages of",
            CorruptionSite::Core => "in results of",
        }
    }
}

/// A fault that affects disk writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum DiskFault {
    /// Each write is delayed by this duration.
    Slow(Span),
    /// Writes never complete.
    Hangs,
    /// The disk is full, so the process crashes at its next write.
    Full,
}

/// The kind of incorrect value that a node returns for a read.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum Content {
    /// The value that the key had when it was first read under the fault. Later writes are not
    /// visible.
    #[default]
    Stale,
    /// A value that was never written.
    Wrong,
}

/// A single change that a fault makes to the world.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultPrimitive {
    /// Impairs the directed links from one group to another.
    Link {
        /// The sending ends of the impaired links.
        from: NodeSelector,
        /// The receiving ends of the impaired links.
        to: NodeSelector,
        /// The impairment applied to messages on these links.
        impairment: LinkImpairment,
    },
    /// Drops a fraction of a node's outgoing or incoming messages at the node itself.
    Omit {
        /// The nodes that drop messages.
        node: NodeSelector,
        /// Whether outgoing or incoming messages are dropped.
        direction: Direction,
        /// Fraction of messages to drop.
        rate: Rate,
    },
    /// Crashes, pauses, restarts or resumes a node.
    Power {
        /// The nodes to crash, pause, restart or resume.
        node: NodeSelector,
        /// The new process state.
        to: ProcessState,
    },
    /// Changes which writes a node's disk retains in a crash.
    Disk {
        /// The nodes whose disks are affected.
        node: NodeSelector,
        /// Which disk writes survive a crash.
        durability: CrashDurability,
    },
    /// Delays, blocks or fails a node's disk writes.
    Write {
        /// The nodes whose disk writes are affected.
        node: NodeSelector,
        /// The kind of disk fault.
        fault: DiskFault,
    },
    /// Skews a node's clock.
    Clock {
        /// The nodes whose clocks are skewed.
        node: NodeSelector,
        /// How far the clock jumps, in microseconds. Negative values move it backwards.
        step_us: i64,
        /// Drift in parts per million. Positive runs fast, and negative runs slow.
        drift_ppm: i32,
    },
    /// Slows a node down: it processes events one at a time, each taking `time`.
    Service {
        /// The nodes to slow down.
        node: NodeSelector,
        /// Processing time per event.
        time: Span,
    },
    /// Drops or delays a fraction of a node's client requests (a gray failure). Peer messages and
    /// health checks are unaffected. If one fault applies this primitive repeatedly, only its
    /// latest drop setting and its latest delay setting are in effect.
    Gray {
        /// The nodes that drop or delay client requests.
        node: NodeSelector,
        /// Fraction of requests affected.
        rate: Rate,
        /// Delay before an affected request is handled. Zero drops the request.
        delay: Span,
    },
    /// Makes a service reject a fraction of its requests at once, without processing them.
    Reject {
        /// The service instances that reject requests.
        node: NodeSelector,
        /// Fraction of requests rejected.
        rate: Rate,
        /// Whether requests get an error response or a refused connection. Connections are refused
        /// only while the node is down.
        rejection: Rejection,
    },
    /// Makes a node return stale or wrong values for some keys. Its stored data, peer messages and
    /// health checks remain correct.
    Content {
        /// The nodes that return stale or wrong values.
        node: NodeSelector,
        /// Fraction of keys affected.
        keys: Rate,
        /// The kind of incorrect value returned.
        content: Content,
    },
    /// Misconfigures a node.
    Setting {
        /// The nodes to misconfigure.
        node: NodeSelector,
        /// The faulty setting.
        setting: Setting,
    },
    /// Overrides an on/off setting of the protocol (a switch) on the target nodes only.
    OverrideSwitch {
        /// The nodes whose setting is overridden.
        node: NodeSelector,
        /// Name of the on/off setting to override. Defaults to the first one that the protocol
        /// declares.
        switch: Option<String>,
        /// The value of the setting on the target nodes. Defaults to the opposite of its value on
        /// the other nodes.
        on: Option<bool>,
    },
    /// Increases the clients' request rate.
    Surge {
        /// The clients whose request rate increases.
        client: NodeSelector,
        /// Multiplier for the request rate.
        factor: u32,
    },
    /// Makes clients send a burst of requests in addition to their normal load.
    Burst {
        /// The clients that send the burst.
        client: NodeSelector,
        /// Total number of requests across all target clients.
        calls: u32,
    },
    /// Makes a node send messages before its preceding writes are durable (reply before fsync).
    ReplyBeforeFsync {
        /// The nodes that reply without waiting for fsync.
        node: NodeSelector,
    },
    /// Makes a node Byzantine.
    Lie {
        /// The nodes that become Byzantine. They collude with each other.
        node: NodeSelector,
        /// The Byzantine behavior.
        lie: Lie,
    },
    /// Flips bits silently.
    Corrupt {
        /// The nodes whose data is corrupted.
        node: NodeSelector,
        /// Where the bits are flipped.
        site: CorruptionSite,
        /// Fraction of outgoing messages affected, for `Transit` and `Core`.
        rate: Rate,
    },
}

/// Expands to references to a fault primitive's node selectors: its main selector, and for `Link`
/// also the receivers. The references are mutable if `$this` is a mutable reference.
macro_rules! selectors {
    ($this:expr) => {
        match $this {
            FaultPrimitive::Link { from, to, .. } => (from, Some(to)),
            FaultPrimitive::Setting { node, .. }
            | FaultPrimitive::OverrideSwitch { node, .. }
            | FaultPrimitive::Surge { client: node, .. }
            | FaultPrimitive::Burst { client: node, .. }
            | FaultPrimitive::Omit { node, .. }
            | FaultPrimitive::Power { node, .. }
            | FaultPrimitive::Disk { node, .. }
            | FaultPrimitive::Write { node, .. }
            | FaultPrimitive::Clock { node, .. }
            | FaultPrimitive::Service { node, .. }
            | FaultPrimitive::Gray { node, .. }
            | FaultPrimitive::Reject { node, .. }
            | FaultPrimitive::Content { node, .. }
            | FaultPrimitive::Lie { node, .. }
            | FaultPrimitive::Corrupt { node, .. }
            | FaultPrimitive::ReplyBeforeFsync { node } => (node, None),
        }
    };
}

impl FaultPrimitive {
    /// Returns the target selectors: senders and receivers for `Link`, and a single selector
    /// otherwise.
    pub const fn groups(&self) -> (&NodeSelector, Option<&NodeSelector>) {
        selectors!(self)
    }

    /// Like `groups`, but returns mutable references to the target selectors.
    pub const fn groups_mut(&mut self) -> (&mut NodeSelector, Option<&mut NodeSelector>) {
        selectors!(self)
    }

    /// Returns whether this primitive makes a crash erase the whole disk.
    pub(crate) const fn is_disk_wipe(&self) -> bool {
        matches!(self, FaultPrimitive::Disk { durability: CrashDurability::Wiped, .. })
    }

    /// Returns the nodes that this primitive targets, or `None` if its selectors have not been
    /// resolved to addresses. For a `Link` primitive, returns the smaller of its two groups
    /// (senders and receivers).
    pub fn targets(&self) -> Option<&[Address]> {
        let (first, second) = self.groups();
        match (first.resolved(), second.and_then(NodeSelector::resolved)) {
            (Some(senders), Some(receivers)) if receivers.len() < senders.len() => Some(receivers),
            (Some(addresses), _) | (None, Some(addresses)) => Some(addresses),
            (None, None) => None,
        }
    }
}

/// When a fault primitive is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StartCondition {
    /// The primitive is applied this long after the fault is injected.
    After(Span),
    /// The primitive is applied when a node next becomes leader after the fault is injected.
    OnLeader,
}

impl StartCondition {
    /// Applies the primitive as soon as the fault is injected.
    pub const NOW: StartCondition = StartCondition::After(Span::ZERO);
}

/// The primitives of a fault and their schedule.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Plan {
    /// If set, the plan does not start at injection, but waits for this trigger event.
    pub after: Option<Trigger>,
    /// The primitives, each with its start condition.
    pub steps: Vec<(StartCondition, FaultPrimitive)>,
    /// Follow-up primitives, each with its delay after the plan's first primitive is applied. They
    /// reuse that primitive's targets, so a fault that worsens stays on the same nodes even if the
    /// leader changes.
    pub follow_ups: Vec<(Span, FaultPrimitive)>,
    /// If the fault is a staged rollout, how long the changed nodes are observed after each change.
    /// If one is unhealthy by then, all changes are rolled back.
    pub bake_time: Option<Span>,
    /// Time from injection until the fault heals automatically.
    pub heal_after: Option<Span>,
    /// Time until the fault heals automatically, counted from when its first primitive is applied
    /// rather than from injection. For example, a crash that had to wait for a leader still lasts
    /// this long.
    pub duration: Option<Span>,
}

impl Plan {}

/// An external input to a world. The seed and the inputs fully determine a run.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// Injects a fault.
    Inject(FaultId, Plan),
    /// Heals a fault by reverting all its primitives.
    Heal(FaultId),
    /// Turns an on/off setting of the protocol or of the clients (a switch) on or off.
    Set {
        /// Name of the on/off setting to change.
        switch: &'static str,
        /// The new value of the setting.
        on: bool,
    },
    /// Gives a line of a script to the director, which carries it out.
    Script(ScriptLine),
}

impl Input {
    /// Returns the fault that this input injects, if any.
    pub const fn injected_fault(&self) -> Option<FaultId> {
        match self {
            Input::Inject(fault, _) => Some(*fault),
            Input::Script(line) => line.fault,
            Input::Heal(_) | Input::Set { .. } => None,
        }
    }

    /// Returns the fault that this input injects or heals, if any.
    pub const fn fault(&self) -> Option<FaultId> {
        match self {
            Input::Heal(fault) => Some(*fault),
            _ => self.injected_fault(),
        }
    }

    pub const fn script_line(&self) -> Option<&ScriptLine> {
        if let Input::Script(line) = self { Some(line) } else { None }
    }
}

/// An input with its virtual time. It is applied before any events at the same time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TimedInput {
    /// Virtual time at which the input is applied.
    pub at: Instant,
    pub input: Input,
}
