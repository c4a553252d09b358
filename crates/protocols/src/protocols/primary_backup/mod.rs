//! Primary-backup replication, in which a lease selects the replica that takes writes.
//!
//! Implements passive replication (Budhiraja, Marzullo, Schneider and Toueg, The primary-backup
//! approach, in Distributed systems, 1993): the primary executes each write and ships the resulting
//! state. A lock server selects the primary by granting leases (Gray and Cheriton, Leases, SOSP
//! 1989). Leases are numbered as in Chubby (Burrows, OSDI 2006), and the number is the fencing
//! token. Non-goals: a replicated lock service (no lease is granted while the lock server is down),
//! and log shipping, which would be cheaper than sending whole states. Add a new rule to the file
//! for its role.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `lock_server.rs` | granting and renewing leases |
//! | `primary.rs` | failover, writes, reads and stepping down |
//! | `replica.rs` | applying updates, and fencing |
//! | `diagram.rs` | the table of leases and fencing tokens |
//! | `status_report.rs` | status reports for the UI |
//! | `byzantine.rs` | message forgery and bit flips |
//!
//! # Leases
//!
//! A plain lock is never released if its holder fails. A lease is a lock that expires. The holder
//! counts from the time of its *request*. The lock server counts from the time of its response, and
//! adds a `margin`. The holder therefore stops before the server grants the lease again, but only
//! *if* both clocks run at about the same rate.
//!
//! # The gap between check and write
//!
//! A primary checks its lease and then writes. A slow disk, a slow network or a GC pause can come
//! between the two. A primary that pauses there resumes and completes the write, unaware that
//! another node holds the lease. The write is stale. No check on the primary can close this gap,
//! however late it is made.
//!
//! # Fencing
//!
//! The replicas therefore check as well (`fencing`). Each stores the highest epoch that it has seen
//! and rejects messages from lower ones. A new primary fences off earlier epochs on a majority
//! before it serves (`Fence`), so a stale primary can no longer reach a majority. Clock errors then
//! affect only how long there is no primary, not the data.
//!
//! # Failover
//!
//! A replica that was unreachable may be missing acknowledged writes, so a new primary first
//! catches up (`catch_up`). It collects the states of a majority, adopts the newest and replicates
//! it to a majority before serving. Every acknowledged state is on a majority, and any two
//! majorities intersect. Without catch-up, the new primary serves and replicates whatever state it
//! has.
//!
//! # Asynchronous replication
//!
//! Waiting for a majority costs a round trip per write, so many systems acknowledge first and
//! replicate afterwards (`synchronous_replication` off). The newest writes are then on one disk
//! only, and a failover loses them although they were acknowledged. Waiting for one backup
//! (`semi_sync`) lets them survive the loss of the primary, provided that the next primary's
//! catch-up includes that backup. This wait has no timeout.
//!
//! # Reads
//!
//! A local read on the primary (`lease_reads`) is only as safe as the lease, because fencing does
//! not apply to it. With `lease_reads` off, the primary first confirms its epoch with a majority.

mod byzantine;
mod diagram;
pub(crate) mod facts;
mod lock_server;
mod message;
mod primary;
mod replica;
mod status_report;

use faultlab_sim::{
    Address, ByzantineSigner, CallId, Event, Flip, MessageSummary, NodeStatus, Op, Outbox, Outcome,
    Protocol, ProtocolEvent, Reason, Report, Role, Span, SpanRange, Terminology, TimerKind,
};
pub(crate) use message::{
    ACK, ACQUIRE, CLOSED, CONFIRM, CONFIRMED, COPY, DENIED, FENCE, GRANTED, Message, RENEW, UPDATE,
    Version,
};
pub(crate) use primary::PrimaryState;
use serde::{Deserialize, Serialize};

use super::common::kv_store::Store;
use super::two_phase_commit::require_cluster_node;
use super::{Entry, InvalidSetting, ProtocolSpec};
use crate::protocols::common::vote_set::majority;

/// Maximum number of writes in flight on a primary. Further writes are dropped, and their clients
/// retry.
pub(crate) const PENDING_MAX: usize = 4_096;
/// Maximum number of reads waiting for confirmation. Further reads are dropped.
pub(crate) const READS_MAX: usize = 4_096;

/// Configuration of a lock server and its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that users set by name")]
pub struct PrimaryBackupSpec {
    /// The node that acts as lock server. All other nodes are replicas.
    pub lock: Address,
    /// Lease duration, which the holder counts from the time of its request.
    pub lease: Span,
    /// Extra time that the lock server waits after a lease expires before it grants the next one.
    /// This is how far the clocks may safely drift apart during one lease.
    pub margin: Span,
    /// Interval at which the holder renews the lease. Should be well below `lease`.
    pub(crate) renew: Span,
    /// Interval at which backups try to acquire the lease.
    pub poll: SpanRange,
    /// How long the primary waits for acks before it resends its state.
    pub resend: SpanRange,
    /// Whether replicas reject messages from fenced epochs.
    pub(crate) fencing: bool,
    /// Whether a new primary catches up from a majority before it serves.
    pub(crate) catch_up: bool,
    /// Whether the primary checks its lease against its clock before each request. Otherwise it
    /// serves until the lease timer fires.
    pub(crate) check_lease: bool,
    /// Whether the primary serves reads locally. Otherwise a majority confirms its epoch for each
    /// read.
    pub(crate) lease_reads: bool,
    /// Whether retried writes are deduplicated.
    pub idempotency: bool,
    /// Synchronous replication: whether a write is acknowledged only once a majority has it.
    /// Otherwise it is acknowledged once the primary has it, and replicated asynchronously.
    #[serde(skip_serializing_if = "is_on")]
    #[serde(alias = "copy_first")]
    pub(crate) synchronous_replication: bool,
    /// Semi-synchronous replication: whether a write is acknowledged only once one backup has it.
    /// Applies only if synchronous replication (`synchronous_replication`) is off.
    #[serde(skip_serializing_if = "is_off")]
    pub(crate) semi_sync: bool,
}

/// The optional primary-backup settings, as (default, description) pairs. The default is written as
/// in a scenario file. A setting that has its default value is not serialized.
pub(super) const OPTIONAL_SETTINGS: &[(&str, &str)] = &[
    ("copy_first: true", "replicate each write before acknowledging it (synchronous replication)"),
    ("semi_sync: false", "with asynchronous replication, still wait for one backup"),
];

// Serde calls `is_on` and `is_off` to omit a boolean setting that has its default value. A scenario
// that does not use the setting then serializes as if the setting did not exist.

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_on(switch: &bool) -> bool {
    *switch
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_off(switch: &bool) -> bool {
    !*switch
}

impl Default for PrimaryBackupSpec {
    fn default() -> PrimaryBackupSpec {
        PrimaryBackupSpec {
            lock: Address::Node(1),
            lease: Span::millis(400),
            margin: Span::millis(50),
            renew: Span::millis(100),
            poll: SpanRange::millis(80, 160),
            resend: SpanRange::millis(100, 150),
            fencing: true,
            catch_up: true,
            check_lease: true,
            lease_reads: false,
            idempotency: true,
            synchronous_replication: true,
            semi_sync: false,
        }
    }
}

/// Primary-backup's name, description and defaults, as listed in `PROTOCOLS`.
pub static ENTRY: Entry = Entry {
    name: "primary-backup",
    display_name: "primary-backup",
    aliases: &["primary-copy"],
    title: "a primary that holds a lease takes all writes and replicates them to backups",
    tolerates: "replica crashes and restarts, as long as a majority and the lock server are up; with \
            fencing, also pauses, delays and clock errors",
    fails_under: "without fencing, a primary that paused past its lease overwrites its successor's \
             writes; without catch-up, a stale replica becomes primary; with asynchronous \
             replication, a failover loses the newest writes; lease reads depend on accurate \
             clocks",
    introduction: "One node holds a lease and is the primary. It takes each write, and acknowledges it \
               once the backups have it.",
    how_it_works: "A lock server grants one replica a lease, which makes it the primary for \
                   an epoch. The primary replicates each write to the backups before it \
                   responds, and when its lease expires another replica acquires it and \
                   catches up. The epoch is a fencing token: replicas reject writes from an \
                   earlier primary.",
    terminology: Terminology {
        epoch: "epoch",
        // Hide the number of writes. It restarts in each epoch, so it would mislead on its own.
        length: "",
        decided: "acknowledged",
        roles: &[(Role::Member, "lock service")],
        ..Terminology::NONE
    },
    source: "Budhiraja, Marzullo, Schneider and Toueg 1993; Gray and Cheriton 1989; Burrows 2006",
    nodes: 2..=1_000,
    byzantine_behaviours: [
        "as primary, a fabricated state",
        "a fabricated state, as primary and in state transfers",
        "that it has no data",
    ],
    properties: &[
        "two leaders",
        "no leader",
        "stale write",
        "linearizable",
        "no lost write",
        "available",
        "on time",
        "progress",
    ],
    messages: &[
        &ACQUIRE, &RENEW, &GRANTED, &DENIED, &FENCE, &COPY, &UPDATE, &ACK, &CONFIRM, &CONFIRMED,
        &CLOSED,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::PrimaryBackup(PrimaryBackupSpec::default()),
};

impl PrimaryBackupSpec {
    /// Validates the settings for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if a setting is out of range, or `renew` is not less than `lease`.
    pub(crate) fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        require_cluster_node("lock", self.lock, nodes)?;
        super::check_timer("lease", self.lease)?;
        super::check_timer("renew", self.renew)?;
        super::check_timer_range("poll", &self.poll)?;
        super::check_timer_range("resend", &self.resend)?;
        if self.margin > super::TIMER_MAX {
            let message = format!("`{}` is out of range", self.margin);
            let expected = format!("up to {}", super::TIMER_MAX);
            return Err(InvalidSetting { field: "margin", message, expected });
        }
        if self.renew < self.lease {
            return Ok(());
        }
        let message = format!("the lease is renewed after `{}`", self.renew);
        let expected = format!("less than the lease, {}", self.lease);
        Err(InvalidSetting { field: "renew", message, expected })
    }
}

/// The primary-backup protocol, for a cluster of one lock server and its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PrimaryBackup {
    /// Number of nodes, including the lock server.
    pub(crate) nodes: u16,
    pub(crate) spec: PrimaryBackupSpec,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Time to ask the lock server for the lease, or for a renewal if this node holds it.
    Ask,
    /// The primary's lease has expired by its own clock, so it must step down.
    LeaseEnds,
    /// The lease has expired by the lock server's clock, so it can be granted to another node.
    LeaseOver,
    /// Resend unacknowledged messages.
    Resend,
}

/// Persistent state of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// The latest epoch (lease number) granted. Used only by the lock server.
    pub(crate) granted: u64,
    /// The highest epoch that this replica has seen. It rejects messages from lower ones.
    pub(crate) fence: u64,
    /// The version of this replica's data in `store`.
    pub(crate) version: Version,
    /// This replica's key-value data.
    pub(crate) store: Store,
}

/// A write to persistent state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Delta {
    /// The lock server granted the lease with this epoch.
    Grant(u64),
    /// The replica has seen this epoch, and so fences off (rejects messages from) all lower ones.
    Fence(u64),
    /// The replica's key-value data is replaced by this version.
    State(Version, Store),
}

/// Volatile state of a node, lost on a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_field_names, reason = "`primary` is the node that has the role")]
pub struct State {
    /// This node's ID.
    pub(crate) me: u16,

    // State used only by the lock server.
    /// The latest epoch (lease number) that the lock server has granted.
    pub(crate) granted: u64,
    /// The current lease holder.
    pub(crate) holder: Option<Address>,
    /// Whether the lock server has just restarted and is waiting for any earlier lease to expire.
    pub(crate) awaits_old_lease: bool,

    // State used only by replicas.
    /// The highest epoch that this replica has seen. With fencing, it rejects messages from lower
    /// ones.
    pub(crate) fence: u64,
    /// Version of `store`.
    pub(crate) version: Version,
    /// The replicated data.
    pub(crate) store: Store,
    /// The last known primary.
    pub(crate) primary: Option<Address>,

    /// Primary state; `None` unless this node is the primary.
    pub(crate) primary_state: Option<PrimaryState>,
}

/// Context for handling one event.
struct Step<'a> {
    protocol: &'a PrimaryBackup,
    state: &'a mut State,
    out: &'a mut Outbox<PrimaryBackup>,
}

impl PrimaryBackup {
    /// Creates a cluster. `nodes` includes the lock server.
    pub fn new(nodes: u16, spec: PrimaryBackupSpec) -> PrimaryBackup {
        PrimaryBackup { nodes, spec }
    }

    fn is_lock_server(&self, node: u16) -> bool {
        self.spec.lock == Address::Node(node)
    }

    fn replicas(&self) -> impl Iterator<Item = u16> + use<> {
        let lock = self.spec.lock;
        (1..=self.nodes).filter(move |node| lock != Address::Node(*node))
    }

    /// Returns the size of a majority of the replicas.
    fn majority(&self) -> usize {
        replica_majority(self.nodes)
    }
}

/// Returns the size of a majority of the replicas, which are all the nodes but the lock server.
fn replica_majority(nodes: u16) -> usize {
    usize::from(majority(nodes.saturating_sub(1)))
}

impl Step<'_> {
    /// Dispatches a message by the role of this node. A message that the role does not handle is
    /// ignored, as is a grant or denial that does not come from the lock server.
    fn deliver(&mut self, from: Address, msg: Message) {
        let Some(node) = from.node().filter(|node| *node <= self.protocol.nodes) else { return };
        if self.protocol.is_lock_server(self.state.me) {
            match msg {
                Message::Acquire { at } => self.on_acquire(from, at),
                Message::Renew { epoch, at } => self.on_renew(from, epoch, at),
                _ => self.out.ignore(Reason::Invalid),
            }
            return;
        }

        let is_from_lock_server = self.protocol.is_lock_server(node);
        match msg {
            Message::Granted { epoch, at } if is_from_lock_server => self.on_granted(epoch, at),
            Message::Denied { epoch, holder } if is_from_lock_server => {
                self.on_denied(epoch, holder);
            }
            Message::Fence { epoch } => self.on_fence(from, epoch),
            Message::FenceReply { epoch, version, store } => {
                self.on_replica_state(node, epoch, version, store);
            }
            Message::Update { version, store } => self.on_update(from, version, store),
            Message::Ack { version } => self.on_ack(node, version),
            Message::Confirm { epoch, round } => self.on_confirm(from, epoch, round),
            Message::Confirmed { epoch, round } => self.on_confirmed(node, epoch, round),
            Message::Closed { epoch } => self.on_epoch_rejected(epoch),
            _ => self.out.ignore(Reason::Invalid),
        }
    }

    /// Serves a request on the primary. Any other node redirects the client to the primary that it
    /// knows of. A backup never names itself.
    fn on_client_request(&mut self, call: CallId, op: Op) {
        if self.protocol.is_lock_server(self.state.me) {
            self.out.answer(call, Outcome::Redirect(self.state.holder));
        } else if self.state.primary_state.is_some() {
            self.serve(call, op);
        } else {
            let primary = self.state.primary.filter(|node| *node != Address::Node(self.state.me));
            self.out.answer(call, Outcome::Redirect(primary));
        }
    }

    fn send_to_others(&mut self, msg: &Message) {
        let me = self.state.me;
        for node in self.protocol.replicas().filter(|node| *node != me) {
            self.out.send(Address::Node(node), msg.clone());
        }
    }
}

impl Protocol for PrimaryBackup {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Self>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        let is_restart = disk.is_some();
        let Stable { granted, fence, version, store } = disk.cloned().unwrap_or_default();
        let mut state = State {
            me,
            granted,
            holder: None,
            awaits_old_lease: is_restart && self.is_lock_server(me),
            fence,
            version,
            store,
            primary: None,
            primary_state: None,
        };

        if self.is_lock_server(me) {
            out.note(ProtocolEvent::Role { role: Role::Member, epoch: granted });
            Step { protocol: self, state: &mut state, out }.boot_lock_server();
        } else {
            // Report the highest epoch that this replica knows of. With fencing off, an update does
            // not raise `fence`, so the epoch of the data may be the higher one.
            let epoch = fence.max(version.epoch);
            out.note(ProtocolEvent::Role { role: Role::Backup, epoch });
            out.arm(Timer::Ask, self.spec.poll.0.clone());
        }
        state
    }

    fn step(&self, state: &mut State, event: Event<Self>, out: &mut Outbox<Self>) {
        let mut step = Step { protocol: self, state, out };
        match event {
            Event::Deliver { from, msg } => step.deliver(from, msg),
            Event::Timeout(Timer::Ask) => step.request_lease(),
            Event::Timeout(Timer::LeaseEnds) => step.on_lease_timer(),
            Event::Timeout(Timer::LeaseOver) => step.release_expired_lease(),
            Event::Timeout(Timer::Resend) => step.resend(),
            Event::Request { call, op } => step.on_client_request(call, op),
            Event::Saved(write_id) => step.on_saved(write_id),
        }
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        match delta {
            Delta::Grant(epoch) => stable.granted = *epoch,
            Delta::Fence(epoch) => stable.fence = *epoch,
            Delta::State(version, store) => {
                stable.version = *version;
                stable.store = store.clone();
            }
        }
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        state.store.read(key).into_iter()
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.store.read(key).into_iter()
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        // The invariants below are checked only with fencing. Without it, a stale primary can
        // overwrite newer data.
        if !self.spec.fencing {
            return None;
        }
        if state.version.epoch > state.fence {
            return Some("a replica has fenced off the epochs before that of its data");
        }

        let primary = state.primary_state.as_ref()?;
        if primary.epoch != state.fence {
            return Some("a primary has seen no later epoch");
        }
        if primary.acked.values().any(|number| *number > primary.last) {
            return Some("no replica has acknowledged a snapshot that the primary has not made");
        }
        let latest = Version { epoch: primary.epoch, number: primary.last };
        let has_caught_up = primary.replica_states.is_none();
        (has_caught_up && state.version != latest)
            .then_some("a primary that has caught up holds its own latest snapshot")
    }

    fn glance(&self, state: &State) -> NodeStatus {
        self.node_status(state)
    }

    fn report(&self, state: &State, _: usize) -> Report {
        self.node_report(state)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Ask => TimerKind { name: "ask for the lease", awaits: false },
            Timer::LeaseEnds => TimerKind { name: "end of its lease", awaits: true },
            Timer::LeaseOver => TimerKind { name: "lease timeout", awaits: true },
            Timer::Resend => TimerKind { name: "acknowledgement timeout", awaits: true },
        }
    }

    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        vec![
            ("fencing", &mut spec.fencing),
            ("catch_up", &mut spec.catch_up),
            ("check_lease", &mut spec.check_lease),
            ("lease_reads", &mut spec.lease_reads),
            ("idempotency", &mut spec.idempotency),
            ("copy_first", &mut spec.synchronous_replication),
            ("semi_sync", &mut spec.semi_sync),
        ]
    }

    fn forge(
        &self,
        _: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        byzantine::forge(msg, signer)
    }

    fn flip(mut what: Flip<'_, Self>, bit: u64) -> bool {
        byzantine::flip_bit(&mut what, bit)
    }
}
