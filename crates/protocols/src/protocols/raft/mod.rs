//! Raft: a log replicated to a majority by an elected leader.
//!
//! Follows Ongaro and Ousterhout, "In search of an understandable consensus algorithm", USENIX ATC
//! 2014 (extended version), and Ongaro's dissertation (2014) for reads, `PreVote`, `CheckQuorum`
//! and membership changes. A bare § refers to the paper, and "diss." to the dissertation.
//! Non-goals: log compaction (§7), leases, and Byzantine fault tolerance. Add a new rule to the
//! matching file below, and cite its section.
//!
//! | File | Contents |
//! |---|---|
//! | `message.rs` | messages, in protocol order |
//! | `log.rs`, `state.rs` | persistent and volatile state |
//! | `event_handlers.rs` | shared logic: terms, persisting before replying, applying entries |
//! | `election.rs` | leader election |
//! | `replication.rs` | log replication and commitment |
//! | `cluster_configuration.rs`, `membership_change.rs` | configurations and membership changes |
//! | `client_requests.rs` | client requests, and reads that bypass the log |
//! | `status_report.rs` | status reports for the UI |
//! | `facts.rs`, `diagram.rs` | descriptions of Raft's messages and state for the UI |
//! | `byzantine.rs` | message forgery and bit flips |
//!
//! # The problem
//!
//! Several machines must keep the same state, so that losing some of them loses no data. Machines
//! that apply the same commands in the same order reach the same state, so they need to agree on a
//! log. Messages may be delayed, lost, duplicated or reordered. Nodes may crash and restart with
//! whatever is on their disks. Raft gives no guarantees under Byzantine faults.
//!
//! # Terms
//!
//! Time is divided into numbered terms (§5.1). A term begins with an election and has at most one
//! leader. Every message carries its sender's term. A node that sees a newer term adopts it as a
//! follower, and messages from older terms are rejected. A deposed leader thus finds out from the
//! first up-to-date node that replies, and cannot commit in the meantime because it has no
//! majority.
//!
//! # Election
//!
//! A follower that hears from no leader for an election timeout increments its term, votes for
//! itself and requests votes (§5.2). A node grants one vote per term, first come, first served, and
//! persists it before replying. A candidate needs a majority. Any two majorities share a node,
//! which voted only once, so no term has two leaders. This argument depends on the disk: a node
//! that loses its vote in a crash may vote again and elect a second leader in the same term. That
//! failure can be simulated.
//!
//! With several candidates, the vote may split and the term ends without a leader. Timeouts are
//! randomized, so that one node usually starts well before the others. The protocol arms the timer
//! with a range and the simulator samples it, which keeps runs reproducible.
//!
//! # Replication
//!
//! Only the leader accepts commands. It appends each to its log and sends it to the followers with
//! the index and term of the preceding entry (§5.3). A follower with a different entry there
//! rejects the request. The leader then backs up until the logs match, and overwrites the rest. Two
//! logs with the same term at the same index are therefore identical up to that index. An empty
//! `AppendEntries` is the heartbeat, which asserts leadership and detects lost entries.
//!
//! The leader pipelines requests, and sends them in parallel with its own disk write. It counts
//! itself toward the majority only once that write is durable (diss. §10.2.1).
//!
//! # Commitment
//!
//! An entry of the leader's current term is committed once it is on a majority of disks, and so are
//! all entries before it (§5.3). Every later leader has it: a candidate needs votes from a
//! majority, one of those voters has the entry, and no node votes for a log that is less up to date
//! than its own (§5.4.1). Logs are compared by last term, then by length.
//!
//! For an entry of an *older* term, a majority is not enough. A node that lacks it can still be
//! elected if its last entry has a newer term (figure 8). Old entries are therefore committed only
//! together with an entry of the current term (§5.4.2). A new leader appends a no-op, so that it
//! need not wait for a client.
//!
//! # Clients
//!
//! Followers redirect clients to the leader. A write is acknowledged once it is committed and
//! applied. If the response is lost, the client retries, and the request ID identifies the
//! duplicate (diss. §6.3). A read need not go through the log, but the leader may have been deposed
//! without knowing it. It therefore records its commit index, waits for a majority to ack a
//! heartbeat round that started after the request arrived, and only then reads (diss. §6.4).
//!
//! # `PreVote` and `CheckQuorum`
//!
//! Basic Raft may fail to keep a stable leader even when a majority is connected. A partitioned
//! node keeps incrementing its term and deposes the leader when it rejoins. With `PreVote`, it
//! first checks whether it could win (diss. §9.6). A leader that can send heartbeats but receives
//! no replies suppresses elections forever and commits nothing. With `CheckQuorum`, it steps down
//! after an election timeout without replies from a majority (diss. §6.2). With either option, a
//! node that has recently heard from its leader ignores vote requests (diss. §4.2.3).
//!
//! # Membership
//!
//! The cluster configuration is also stored in the log (§6; diss. ch. 4). A node uses the latest
//! configuration in its log, committed or not, so during a change some nodes use the old one and
//! some the new. Adding or removing a single node is safe, because any majority of the old
//! configuration overlaps any majority of the new. The next change must wait until this one is
//! committed. Changing several nodes at once requires joint consensus, during which each decision
//! needs a majority of both configurations.
//!
//! The single-server rule as first published has a bug. A new leader may be unaware of a change
//! that its predecessor started, and start another, so that two majorities need not overlap. The
//! fix is to commit an entry of the new term first, which rules out the old change (Ongaro,
//! raft-dev, 2015). Turning `commit_before_change` off restores the published behavior.
//!
//! A new node first catches up as a non-voting learner. A node that is unaware of its removal gets
//! no heartbeats and disrupts the cluster with elections; `PreVote` and `CheckQuorum` also protect
//! against that.
//!
//! # Persisting before replying
//!
//! Votes and acks must survive a crash, so the term, vote and log are written to disk before a
//! reply is sent (figure 2). A classic bug is to reply first and persist afterwards. Turning
//! `fsync_before_acknowledging` off reproduces it.

mod byzantine;
mod client_requests;
pub mod cluster_configuration;
mod diagram;
mod election;
mod event_handlers;
pub mod facts;
mod log;
mod membership_change;
mod message;
mod replication;
mod state;
mod status_report;
#[cfg(test)]
mod tests;

use cluster_configuration::MembershipSchedule;
use event_handlers::Step;
pub(crate) use message::{
    APPEND_ENTRIES, APPEND_REFUSAL, APPEND_REPLY, HEARTBEAT, PRE_VOTE, PRE_VOTE_REPLY, REQUEST_VOTE,
};
pub use message::{Message, VOTE};
use serde::{Deserialize, Serialize};
pub use state::Stable;
pub(crate) use state::{Delta, State};

use faultlab_sim::time::SpanRange;
use faultlab_sim::{
    Address, ByzantineSigner, Event, Flip, MessageSummary, NodeStatus, Outbox, Protocol,
    ProtocolEvent, Report, Role, Span, Terminology, TimerKind,
};

use super::{Entry as CatalogueEntry, InvalidSetting, ProtocolSpec};

/// Maximum number of entries per message, so that catch-up does not block the link.
pub(crate) const ENTRIES_MAX: u64 = 64;
/// Maximum number of unacknowledged non-empty `AppendEntries` messages per follower, so that they
/// do not pile up for a partitioned follower. Heartbeats are still sent at the limit, and a reply
/// to one lets replication resume.
pub(crate) const UNANSWERED_MAX: u16 = 16;
/// Maximum number of reads waiting for the leader to confirm its leadership. Further reads are
/// dropped, and their clients retry.
pub(crate) const READS_MAX: usize = 10_000;

/// Name of the runtime toggle that steps through the scheduled membership changes: turning it on
/// requests the next cluster configuration, and turning it off requests the previous one.
pub const NEXT_MEMBERS: &str = "next_members";
/// Initial election timeout of the node named by `first_leader`. It is very short, so that this
/// node starts the first election.
const FIRST_LEADER_TIMEOUT: Span = Span::millis(1);

/// Settings of a Raft cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch that a reader turns by name")]
pub struct RaftSpec {
    /// How long a follower waits for its leader, or a candidate for votes. Sampled from this range
    /// each time. The paper recommends 150 to 300 ms (§9.3).
    pub election_timeout: SpanRange,
    /// Heartbeat interval. Should be well below the minimum election timeout.
    pub heartbeat: Span,
    /// Whether a node runs a pre-vote before it starts an election (Raft dissertation §9.6).
    pub pre_vote: bool,
    /// Whether a leader steps down when it gets no replies from a majority (Raft dissertation
    /// §6.2).
    pub check_quorum: bool,
    /// Whether a leader confirms its leadership before it serves a read (Raft dissertation §6.4).
    /// Without this, reads may be stale.
    pub read_index: bool,
    /// Whether retried requests are deduplicated (Raft dissertation §6.3).
    pub idempotency: bool,
    /// Whether votes and acks wait for fsync (figure 2). Without this, a crash can lose a vote or
    /// entry that was already acknowledged.
    #[serde(alias = "sync_first")]
    pub fsync_before_acknowledging: bool,
    /// Scheduled membership changes, as (start time, members) pairs: `[("0s", ["n1", "n2"]), ("5s",
    /// ["n1", "n2", "n3"])]`. If empty, all nodes are permanent members.
    #[serde(skip_serializing_if = "MembershipSchedule::is_empty")]
    pub members: MembershipSchedule,
    /// Whether membership changes use joint consensus (§6) instead of changing one node at a time
    /// (Raft dissertation §4.1).
    #[serde(skip_serializing_if = "is_off")]
    pub joint_consensus: bool,
    /// Whether a new leader must commit an entry of its own term before it changes the membership.
    /// Without this, changes begun by two successive leaders can produce majorities that do not
    /// overlap.
    #[serde(skip_serializing_if = "is_on")]
    pub commit_before_change: bool,
    /// Whether a node outside the initial configuration waits to be added. Without this, it
    /// bootstraps a cluster of its own.
    #[serde(skip_serializing_if = "is_on")]
    pub waits_to_join: bool,
    /// The node that starts the first election.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_leader: Option<Address>,
}

// Predicates for serde's `skip_serializing_if`. They leave a boolean setting out of a serialized
// scenario while it has its default value.

#[expect(clippy::trivially_copy_pass_by_ref, reason = "this is how serde asks")]
const fn is_on(switch: &bool) -> bool {
    *switch
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "this is how serde asks")]
const fn is_off(switch: &bool) -> bool {
    !*switch
}

/// Catalogue entry for Raft.
pub static ENTRY: CatalogueEntry = CatalogueEntry {
    name: "raft",
    display_name: "Raft",
    aliases: &[],
    title: "a log replicated to a majority, with an elected leader",
    tolerates: "crashes, omissions, delays and partitions, as long as a majority is up and connected",
    fails_under: "a voter that is Byzantine or loses its vote can elect two leaders; wiped disks lose \
             committed entries; partial and asymmetric partitions can prevent a stable leader",
    introduction: "Every node starts as a follower. The first whose election timer expires becomes a \
               candidate and requests votes.",
    how_it_works: "Nodes elect a leader for a numbered term, and a follower that receives no \
                   heartbeat within its election timeout starts a new election. The leader \
                   appends each write to its log, replicates it with AppendEntries, and \
                   commits it once a majority has stored it. Nodes vote only for a candidate \
                   whose log is at least as up to date as their own, so every new leader has \
                   all committed entries.",
    terminology: Terminology {
        epoch: "term",
        length: "log",
        decided: "committed",
        card: "membership",
        roles: &[(Role::Listener, "non-member")],
        ..Terminology::NONE
    },
    source: "Ongaro and Ousterhout, USENIX ATC 2014; Ongaro's dissertation, Stanford 2014",
    nodes: 1..=1_000,
    byzantine_behaviours: [
        "inverted votes and acks",
        "as leader, a different value from the one that the client wrote",
        "a second vote in one term, a falsely up-to-date log, acks for entries that it discarded",
    ],
    properties: &[
        "false suspicion",
        "two leaders",
        "no leader",
        "stale leader",
        "lacks acknowledged data",
        "diverged log",
        "one vote a term",
        "election safety",
        "leader append-only",
        "log matching",
        "leader completeness",
        "state machine safety",
        "linearizable",
        "durable",
        "available",
        "on time",
        "progress",
    ],
    messages: &[
        &REQUEST_VOTE,
        &VOTE,
        &PRE_VOTE,
        &PRE_VOTE_REPLY,
        &APPEND_ENTRIES,
        &HEARTBEAT,
        &APPEND_REPLY,
        &APPEND_REFUSAL,
    ],
    facts: &facts::FACTS,
    make: || ProtocolSpec::Raft(RaftSpec::default()),
};

/// The Raft settings that are left out of a serialized scenario when they have their default
/// values. Each pair holds the setting as written in a scenario, such as `members: []`, and a
/// description of it.
pub(super) const OMITTED_SETTINGS: &[(&str, &str)] = &[
    ("members: []", "the cluster's configurations over time; by default every node is a member"),
    (
        "joint_consensus: false",
        "change several members at once, with a majority of both configurations",
    ),
    (
        "commit_before_change: true",
        "a new leader commits an entry before it changes the membership",
    ),
    ("waits_to_join: true", "a node outside the initial configuration waits to be added"),
    ("first_leader: None", "the node that starts the first election"),
];

impl RaftSpec {
    /// Validates the timers. Heartbeats must arrive before followers time out (§5.6: the broadcast
    /// time must be far below the election timeout).
    ///
    /// # Errors
    /// Fails if a timer is out of range, or `heartbeat` is not less than the minimum election
    /// timeout.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        super::check_timer_range("election_timeout", &self.election_timeout)?;
        super::check_timer("heartbeat", self.heartbeat)?;
        let heartbeat = self.heartbeat;
        let shortest = *self.election_timeout.0.start();
        if heartbeat < shortest {
            return Ok(());
        }
        let message = format!(
            "the heartbeat interval `{heartbeat}` is not shorter than the election timeout"
        );
        let expected = format!("less than the shortest election timeout, {shortest}");
        Err(InvalidSetting { field: "heartbeat", message, expected })
    }

    /// Validates `members` and `first_leader` for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// Fails if the membership schedule is invalid, or `first_leader` is not an initial member.
    pub(crate) fn check_members(&self, nodes: u16) -> Result<(), InvalidSetting> {
        self.members.check(nodes)?;
        let Some(first) = self.first_leader else { return Ok(()) };
        let are_all_members = self.members.is_empty();
        let is_member = |node| {
            if are_all_members { node <= nodes } else { self.members.first().contains(node) }
        };
        if first.node().is_some_and(is_member) {
            return Ok(());
        }
        let message = format!("`{first}` can't be the first leader");
        let expected = "a member of the initial configuration".to_owned();
        Err(InvalidSetting { field: "first_leader", message, expected })
    }
}

impl Default for RaftSpec {
    fn default() -> RaftSpec {
        RaftSpec {
            election_timeout: SpanRange::millis(150, 300),
            heartbeat: Span::millis(50),
            pre_vote: false,
            check_quorum: false,
            read_index: true,
            idempotency: true,
            fsync_before_acknowledging: true,
            members: MembershipSchedule::default(),
            joint_consensus: false,
            commit_before_change: true,
            waits_to_join: true,
            first_leader: None,
        }
    }
}

/// A cluster of Raft nodes, numbered from `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Raft {
    /// Number of nodes, at least 1.
    pub nodes: u16,
    /// Timeouts, optional safeguards and membership schedule.
    pub spec: RaftSpec,
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Election timeout: no heartbeat, or no majority of votes, arrived in time.
    Election,
    /// Time for the leader to send its next heartbeat.
    Heartbeat,
    /// Time for the leader to check that a majority has responded since the last check.
    CheckQuorum,
}

impl Raft {
    /// Creates a cluster of `nodes` nodes.
    pub fn new(nodes: u16, spec: RaftSpec) -> Raft {
        assert!(nodes > 0, "a cluster has at least one node");
        Raft { nodes, spec }
    }

    /// Creates persistent state whose log has `entries` no-op entries of `term`, so that a
    /// simulation can start with logs of different lengths.
    pub fn disk_with(term: u64, entries: u64) -> Stable {
        Stable::with_terms(term, (0..entries).map(|_| term))
    }
}

impl Protocol for Raft {
    type Msg = Message;
    type Timer = Timer;
    type State = State;
    type Stable = Stable;
    type Delta = Delta;

    const LISTS_VALUES: bool = true;

    fn boot(&self, me: Address, disk: Option<&Stable>, out: &mut Outbox<Raft>) -> State {
        let me = me.node().expect("only members of the cluster run the protocol");
        if let Some(disk) = disk {
            let slots =
                (1..).zip(disk.log.iter()).map(|(index, entry)| disk.log.slot(index, entry));
            out.note(ProtocolEvent::Restored(slots.collect()));
        }
        let mut state = State::new(me, disk.cloned().unwrap_or_default());
        // Report the initial role to the trace. A node always boots as a follower (§5.2), but is
        // shown as a `Listener` if it is not a voting member.
        let role = self.role(&state);
        state.set_reported_role(role);
        out.note(ProtocolEvent::Role { role, epoch: state.term });

        let is_first_leader = state.term == 0 && self.spec.first_leader == Some(Address::Node(me));
        let timeout = if is_first_leader {
            FIRST_LEADER_TIMEOUT..=FIRST_LEADER_TIMEOUT
        } else {
            self.spec.election_timeout.0.clone()
        };
        out.arm(Timer::Election, timeout);
        state
    }

    fn step(&self, state: &mut State, event: Event<Raft>, out: &mut Outbox<Raft>) {
        Step::new(self, state, out).handle(event);
    }

    fn persist(stable: &mut Stable, delta: &Delta) {
        delta.persist(stable);
    }

    fn values_in_memory(state: &State, key: u64) -> impl Iterator<Item = u64> {
        state.store.read(key).into_iter().chain(state.log.values_of(key, state.commit))
    }

    fn values_on_disk(stable: &Stable, key: u64) -> impl Iterator<Item = u64> {
        stable.log.values_of(key, 0)
    }

    /// Returns whether a node may send a message before its earlier disk writes are durable.
    fn sends_before_fsync(&self) -> bool {
        !self.spec.fsync_before_acknowledging
    }

    fn broken_invariant(&self, state: &State) -> Option<&'static str> {
        state.broken_invariant()
    }

    /// Returns a short status: the role, the term, the leader and the progress of the log.
    fn glance(&self, state: &State) -> NodeStatus {
        self.node_status(state)
    }

    fn report(&self, state: &State, rows: usize) -> Report {
        self.node_report(state, rows)
    }

    fn describe(msg: &Message) -> MessageSummary {
        msg.detail()
    }

    /// Names a timer. `awaits` is true if the timer limits a wait for other nodes.
    fn timer(timer: &Timer) -> TimerKind {
        match timer {
            Timer::Election => TimerKind { name: "election timeout", awaits: true },
            Timer::Heartbeat => TimerKind { name: "heartbeat", awaits: false },
            Timer::CheckQuorum => TimerKind { name: "check quorum", awaits: true },
        }
    }

    fn forge(
        &self,
        state: &State,
        msg: &Message,
        _: Address,
        signer: &ByzantineSigner,
    ) -> Option<Message> {
        byzantine::forge(state, msg, signer.lie_kind())
    }

    fn flip(what: Flip<'_, Raft>, bit: u64) -> bool {
        byzantine::flip_bit(what, bit)
    }

    /// Lists the settings that can be turned on or off during a run.
    fn switches(&mut self) -> Vec<(&'static str, &mut bool)> {
        let spec = &mut self.spec;
        let mut switches = vec![
            ("pre_vote", &mut spec.pre_vote),
            ("check_quorum", &mut spec.check_quorum),
            ("read_index", &mut spec.read_index),
            ("idempotency", &mut spec.idempotency),
            ("sync_first", &mut spec.fsync_before_acknowledging),
        ];
        if !spec.members.is_empty() {
            switches.push(("joint_consensus", &mut spec.joint_consensus));
            switches.push(("commit_before_change", &mut spec.commit_before_change));
            switches.push(("waits_to_join", &mut spec.waits_to_join));
        }
        switches
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        if switch == NEXT_MEMBERS {
            return self.spec.members.ask(on);
        }
        let found = self.switches().into_iter().find(|(name, _)| *name == switch);
        let Some((_, value)) = found else { return false };
        *value = on;
        true
    }
}
