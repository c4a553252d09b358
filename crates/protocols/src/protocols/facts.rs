//! What the UI and the analysis of a run may know about a protocol.
//!
//! That code works for every protocol, yet must answer questions such as "is this message a vote?"
//! or "how many nodes may fail?". So each protocol fills in [`Facts`], a table of constants and
//! callbacks, in the `facts.rs` of its folder. It sets the fields that apply to it, and takes the
//! rest from [`Facts::NEUTRAL`]. Its [`Quorum`] depends on its settings, and comes from a function
//! in the same file.
//!
//! The callbacks read a run's trace. A `Record` is one event in it, and a `MessageSummary` is a
//! message as the trace has it: its kind and up to four numbers.

use faultlab_sim::kernel::faults::corruption::{CHECKSUM, SCRUB};
use faultlab_sim::names::ReadContents;
use faultlab_sim::{
    Address, CallId, ClientTimer, EventKind, MessageKind, MessageSummary, ProtocolEvent, Record,
    Role,
};

use super::common::diagram::{Diagram, Storage};
use super::common::topic::Topic;
use super::message_facts::{Label, MessageFacts, Phase};
use super::{
    PROTOCOLS, ProtocolSpec, hotstuff, paxos, pbft, primary_backup, quorum_store, raft, tendermint,
    two_phase_commit,
};
use crate::protocols::common::moment::Moment;

/// What a protocol calls its two regular activities.
#[derive(Clone, Copy, Debug)]
pub struct TopicWords {
    pub election: &'static str,
    /// The regular signs that a node is alive.
    pub heartbeats: &'static str,
}

/// The facts about a protocol that do not depend on its settings.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent of each other")]
pub struct Facts {
    pub leadership: Leadership,
    /// The roles that a node can have, or none if they are unknown.
    pub roles: &'static [Role],
    /// Whether the nodes replicate a log, whose length is `NodeStatus::length`.
    pub replicates_log: bool,
    /// Whether each write is a transaction, which a coordinator commits or aborts.
    pub runs_transactions: bool,
    pub refused_write: RefusedWrite,
    /// Whether the nodes read the time of day. Timers measure durations, and do not count.
    pub reads_clock: bool,
    /// Whether its rounds take far longer than its messages, as those of gossip do.
    pub acts_over_seconds: bool,
    /// Whether the nodes decide one value, and send each other nothing once all have learned it.
    pub decides_once: bool,
    /// Whether any message has an opposite, which a Byzantine node could send instead.
    pub has_invertible_messages: bool,
    /// Returns whether a message gives its receiver a vote in an election.
    pub is_granted_vote: fn(&MessageSummary) -> bool,
    /// Returns the proposal in a message. Raft has none: its `Appended` events give the values.
    pub proposal: fn(&MessageSummary) -> Option<Proposal>,
    /// Returns the `Notice` in a record, if the record shows that a node noticed a fault, as a
    /// suspicion does. Events that are routine in a healthy run do not count. The node may itself
    /// be faulty, and may blame a correct node.
    pub notices: fn(&Record) -> Option<Notice>,
    /// Shows the protocol's own state at one point of a run. Without this, the nodes' logs are
    /// shown.
    pub diagram: fn(&Moment<'_>) -> Option<Diagram>,
    /// Shows each node's local state in more detail. This is for manual mode, in which the user
    /// chooses each next event. The default is `diagram`.
    pub detailed_diagram: fn(&Moment<'_>) -> Option<Diagram>,
    /// Returns the request, election or other activity that a record belongs to. If it returns
    /// `None`, the record inherits the topic of the event that caused it.
    pub topic: fn(&Record) -> Option<Topic>,
    /// The timeouts that the UI shows, as (timer name, what the node waits for).
    pub(super) waits: &'static [(&'static str, &'static str)],
    pub topic_words: TopicWords,
    /// Lists the values, requests or blocks in one of the protocol's messages, so that the UI can
    /// name them. The message is passed as `&dyn Any`.
    pub contents: ReadContents,
    /// Returns what a node has in its log and on its disk.
    pub storage: fn(&Moment<'_>, u16) -> Option<Storage>,
    /// Returns the round that a node is in, with its name, if `NodeStatus::epoch` is something
    /// else.
    pub epoch: fn(&Moment<'_>, u16) -> Option<(&'static str, u64)>,
    /// Returns whether a node has applied a transaction's outcome, but not yet synced it to disk.
    pub is_saving_outcome: fn(&Moment<'_>, u16, CallId) -> bool,
    /// The message fields that determine how the receiver reacts, such as `term`. The UI shows them
    /// on the message's arrow.
    pub(super) deciding_fields: &'static [&'static str],
    /// The protocol's rules that the user can switch off during a run, to see what breaks.
    pub rules: &'static [&'static str],
    /// The names of all timers, or none if they are unknown.
    pub timer_names: &'static [&'static str],
    /// The timers on whose length safety depends. Firing one early is a timing fault.
    pub trusted_timers: &'static [&'static str],
    /// The timers whose expiry has a special meaning. A name means the same in every protocol.
    pub(super) timers: &'static [(&'static str, TimerPurpose)],
    /// Labels one of the protocol's own messages, given the message that it responds to.
    pub(super) label: fn(&MessageSummary, Option<&MessageSummary>) -> Option<Label>,
    /// Describes one of the protocol's own messages. Other code calls `MessageFacts::of`.
    pub(super) message: fn(&MessageSummary, Option<&MessageSummary>) -> MessageFacts,
}

impl Default for &'static Facts {
    fn default() -> &'static Facts {
        &Facts::NEUTRAL
    }
}

impl Facts {
    /// The facts of an unknown protocol. They rely only on events that mean the same in every
    /// protocol.
    pub const NEUTRAL: Facts = Facts {
        leadership: Leadership::None,
        roles: &[],
        replicates_log: false,
        runs_transactions: false,
        refused_write: RefusedWrite::Failure,
        reads_clock: true,
        acts_over_seconds: false,
        decides_once: false,
        has_invertible_messages: true,
        is_granted_vote: |_| false,
        proposal: |_| None,
        notices: Notice::common,
        diagram: |_| None,
        detailed_diagram: |_| None,
        topic: |_| None,
        waits: &[],
        topic_words: TopicWords { election: "an election", heartbeats: "the heartbeats" },
        contents: |_| None,
        storage: |_, _| None,
        epoch: |_, _| None,
        is_saving_outcome: |_, _, _| false,
        deciding_fields: &[],
        rules: &[],
        timer_names: &[],
        trusted_timers: &[],
        timers: &[],
        label: |_, _| None,
        message: |_, _| MessageFacts::default(),
    };

    /// Returns what a node waits for while a timer runs, if the UI shows that timer.
    pub fn awaited(&self, name: &str) -> Option<&'static str> {
        self.waits.iter().find(|(timer, _)| *timer == name).map(|(_, awaited)| *awaited)
    }

    /// Returns what the timer with the given name is for, if it has a special meaning.
    pub fn timer(&self, name: &str) -> Option<TimerPurpose> {
        self.timers.iter().find(|(timer, _)| *timer == name).map(|(_, purpose)| *purpose)
    }
}

/// What the expiry of a timer means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimerPurpose {
    /// The node starts an election.
    Election,
    /// The node stops waiting for a proposal, a decision or a refutation from another node.
    Silence,
    /// One step of a round is over, and the node goes on to the next or tries again.
    Step,
    /// The node gives up on the leader of its view.
    View,
    /// The coordinator stops waiting for votes.
    Votes,
    /// The node sends again what has not been acknowledged.
    Resend,
    /// The node's own lease ends.
    Lease,
    /// The node probes the next member.
    ProbePeriod,
    /// The probed member has not responded.
    PingTimeout,
    /// The lease that the node has granted ends.
    GrantedLease,
    /// The node sends its next heartbeat.
    Heartbeat,
    /// The caller tries a failed request again.
    Retry,
    /// A service's call to another service times out.
    Call,
    /// A client's attempt times out.
    Attempt,
    /// A client begins its next request.
    Arrival,
}

impl TimerPurpose {
    /// Returns the purpose of a timer of a client or of any built-in protocol.
    pub fn of(name: &str) -> Option<TimerPurpose> {
        const CLIENT_TIMERS: [(&str, TimerPurpose); 4] = [
            (ClientTimer::Next.name(), TimerPurpose::Arrival),
            (ClientTimer::Extra.name(), TimerPurpose::Arrival),
            (ClientTimer::AttemptTimeout { serial: 0 }.name(), TimerPurpose::Attempt),
            (ClientTimer::Retry { serial: 0 }.name(), TimerPurpose::Retry),
        ];
        let protocol_timers = PROTOCOLS.iter().flat_map(|entry| entry.facts.timers);
        let mut timers = CLIENT_TIMERS.iter().chain(protocol_timers);
        timers.find(|(timer, _)| *timer == name).map(|(_, purpose)| *purpose)
    }

    /// Returns whether a timer ends a wait for another node, unlike one that only sets a pace.
    pub fn is_timeout(name: &str) -> bool {
        use TimerPurpose::{Arrival, Heartbeat, Lease, ProbePeriod, Retry};
        /// Timeouts that have no `TimerPurpose`: the quorum store's wait for replies, a wait for a
        /// heartbeat, and three-phase commit's wait for acks.
        const OTHER_TIMEOUTS: [&str; 3] = ["patience", "silence", "pre-commit timeout"];
        match TimerPurpose::of(name) {
            Some(Heartbeat | ProbePeriod | Retry | Lease | Arrival) => false,
            Some(_) => true,
            None => OTHER_TIMEOUTS.contains(&name),
        }
    }
}

/// Which node orders the requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leadership {
    /// One leader or primary, until it fails and another replaces it.
    Stable,
    /// The nodes take turns, even if none fails.
    Rotating,
    /// A configured coordinator or commander. No other node accepts writes in its place.
    Fixed,
    /// No node is known to be special.
    None,
}

/// What it means if a node responds to a write with `Outcome::Refused`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefusedWrite {
    /// The service works as specified, as when a write-once register already has a value.
    Correct,
    /// The client did not get the service, as when a transaction aborts.
    Failure,
}

/// A proposed value. Two proposals with the same `sequence` and `epoch` but different digests are
/// an equivocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The sequence number, slot or height. `HotStuff` messages give only the view.
    pub sequence: u64,
    /// The view, round or ballot, or 0 if the protocol has none.
    pub epoch: u64,
    pub digest: u64,
}

/// A node's observation that something is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The node that made the observation.
    pub observer: Address,
    /// The node that is blamed, if the record names one.
    pub blamed: Option<Address>,
    pub sign: Sign,
}

/// What a node observed or concluded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sign {
    /// It suspects that a node has failed. In Raft and Multi-Paxos, this starts an election.
    Suspects,
    DeclaresDead,
    /// It has signed messages which prove that a node is Byzantine.
    HoldsEvidence,
    RoundTimedOut,
    ViewTimedOut,
    /// The primary's lease was not renewed in time.
    LeaseExpired,
    /// As leader, it no longer receives responses from a quorum.
    LostQuorum,
    /// It voted to commit, and the decision is overdue.
    InDoubt,
    /// A vote or an acknowledgement is overdue.
    MissingReply,
    /// It rejected a forged, invalid or fenced message.
    RejectsMessage,
    /// What a node sent, or failed to send, contradicts what others sent.
    SeesConflict,
    /// A checksum did not match.
    DetectsCorruption,
}

impl Notice {
    /// Creates a notice by the node at which `record` occurred, or returns `None` if it did not
    /// occur at a node. A node that would blame itself blames none.
    pub(super) fn at(record: &Record, blamed: Option<Address>, sign: Sign) -> Option<Notice> {
        let observer = record.who.filter(|address| address.is_node())?;
        Some(Notice { observer, blamed: blamed.filter(|node| *node != observer), sign })
    }

    /// Recognises the events that mean the same in every protocol.
    pub(super) fn common(record: &Record) -> Option<Notice> {
        let EventKind::Noted(event) = &record.what else { return None };
        let (blamed, sign) = match *event {
            ProtocolEvent::Suspects(node) => (node, Sign::Suspects),
            ProtocolEvent::DeclaredDead(node) => (node, Sign::DeclaresDead),
            ProtocolEvent::Accuses { culprit, .. } => (culprit, Sign::HoldsEvidence),
            ProtocolEvent::Contained { by: CHECKSUM | SCRUB, from } => {
                (from, Sign::DetectsCorruption)
            }
            _ => return None,
        };
        Notice::at(record, Some(blamed), sign)
    }
}

/// The nodes that vote, and how many of them each operation needs. Each count includes the leader
/// or coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    pub voters: Vec<Address>,
    /// Number of voters that must be reachable for a write to commit.
    pub needed: usize,
    /// Number of voters that must be reachable for a read.
    pub to_read: usize,
    /// Number of voters that a new leader needs. It differs from `needed` with flexible quorums and
    /// with asynchronous replication.
    pub to_elect: usize,
    /// Number of replies that complete a `Phase::Query` and a `Phase::Store`.
    pub(super) phases: [usize; 2],
}

impl Quorum {
    /// Creates a quorum of one size for every operation, in which all nodes vote.
    pub(super) fn of_all(nodes: u16, needed: usize) -> Quorum {
        let voters = (1..=nodes).map(Address::Node).collect();
        Quorum { voters, needed, to_read: needed, to_elect: needed, phases: [needed; 2] }
    }

    /// Returns the number of replies that complete a phase, counting the node that requests them.
    pub const fn size_of(&self, phase: Phase) -> usize {
        let [to_query, to_store] = self.phases;
        match phase {
            Phase::Query => to_query,
            Phase::Store => to_store,
        }
    }
}

impl ProtocolSpec {
    /// Returns the protocol's facts. For a run, use `Session::facts`, which allows for a custom
    /// protocol.
    pub const fn facts(&self) -> &'static Facts {
        self.entry().facts
    }

    /// Returns the quorum at the start of a run, or `None` if the protocol has no quorum.
    pub fn quorum(&self, nodes: u16) -> Option<Quorum> {
        self.quorum_with(nodes, &[])
    }

    /// Returns the quorum once the protocol's switches have the given values.
    pub fn quorum_with(&self, nodes: u16, switches: &Switches) -> Option<Quorum> {
        Some(match self {
            ProtocolSpec::Raft(spec) => raft::facts::quorum(spec, nodes),
            ProtocolSpec::QuorumStore(spec) => quorum_store::facts::quorum(spec, nodes, switches),
            ProtocolSpec::Paxos(spec) => paxos::single::facts::quorum(spec, nodes),
            ProtocolSpec::MultiPaxos(spec) => paxos::multi::facts::quorum(spec, nodes),
            ProtocolSpec::Tendermint(_) => tendermint::facts::quorum(nodes),
            ProtocolSpec::HotStuff(_) => hotstuff::facts::quorum(nodes),
            ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_) => {
                two_phase_commit::facts::quorum(nodes)
            }
            ProtocolSpec::PrimaryBackup(spec) => {
                primary_backup::facts::quorum(spec, nodes, switches)
            }
            ProtocolSpec::Pbft(_) => pbft::facts::quorum(nodes),
            _ => return None,
        })
    }
}

/// The names and current values of a run's *switches*: the on/off settings that can change during
/// the run.
pub type Switches = [(&'static str, bool)];

/// Returns the value of a switch, or `configured` if it is not listed.
pub(super) fn switch_value(switches: &Switches, name: &str, configured: bool) -> bool {
    switches.iter().find(|(switch, _)| *switch == name).map_or(configured, |(_, on)| *on)
}

/// Returns whether a message is of the given kind. Kinds are compared by address, because those of
/// different protocols can be equal in every field.
pub(super) fn has_kind(message: &MessageSummary, kind: &'static MessageKind) -> bool {
    std::ptr::eq(message.kind, kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_name_means_the_same_in_every_protocol() {
        for entry in PROTOCOLS {
            for (name, purpose) in entry.facts.timers {
                assert_eq!(TimerPurpose::of(name), Some(*purpose), "{name} in {}", entry.name);
            }
        }
    }
}
