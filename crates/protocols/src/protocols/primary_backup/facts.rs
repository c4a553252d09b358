//! Describes primary-backup replication to the UI and the analysis code, which work with any
//! protocol.
//!
//! `FACTS` is a table of properties and callbacks. The callbacks interpret a `Record`, which is one
//! event in the trace, or a `MessageSummary`, which is a message's kind and up to four of its
//! fields. A `Topic` is the activity that an event belongs to. The UI shows one topic at a time.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{Address, EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::Message;
use super::{PrimaryBackupSpec, replica_majority};
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{
    Facts, Leadership, Notice, Quorum, Sign, Switches, TimerPurpose, TopicWords, switch_value,
};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Primary, Role::Backup, Role::Member],
    diagram: super::diagram::diagram,
    leadership: Leadership::Stable,
    notices,
    timers: &[
        ("acknowledgement timeout", TimerPurpose::Resend),
        ("end of its lease", TimerPurpose::Lease),
        ("lease timeout", TimerPurpose::GrantedLease),
    ],
    contents,
    label: super::message::label,
    message,
    timer_names: &[
        "ask for the lease",
        "end of its lease",
        "lease timeout",
        "acknowledgement timeout",
    ],
    trusted_timers: &["lease timeout"],
    deciding_fields: &["epoch"],
    detailed_diagram: super::diagram::detailed_diagram,
    topic,
    waits: &[("lease timeout", "a lease renewal")],
    topic_words: TopicWords { election: "a failover", heartbeats: "the lease" },
    ..Facts::NEUTRAL
};

/// Assigns lease messages to the upkeep of the current primary, and `Fence`, with which a new
/// primary announces itself, to the failover.
fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { detail, .. } = &record.what else { return None };
    match detail.kind.name {
        "Acquire" | "Renew" | "Granted" | "Denied" => Some(Topic::Leadership),
        "Fence" => Some(Topic::Election),
        _ => None,
    }
}

/// Returns the quorum of the replicas. The lock server stores no data and does not vote, although
/// no replica stays primary without it.
///
/// `switches` has the current values of the settings that the user can change during a run.
pub(crate) fn quorum(spec: &PrimaryBackupSpec, nodes: u16, switches: &Switches) -> Quorum {
    let voters: Vec<_> = (1..=nodes).map(Address::Node).filter(|node| *node != spec.lock).collect();
    let majority = replica_majority(nodes);
    // A write needs a majority with synchronous replication (`copy_first`), and only the primary
    // with fully asynchronous replication.
    let needed = if switch_value(switches, "copy_first", spec.synchronous_replication) {
        majority
    } else if switch_value(switches, "semi_sync", spec.semi_sync) {
        // The primary and one backup.
        2
    } else {
        1
    };
    // A read that trusts the lease, and a failover without catch-up, need only the primary.
    let to_read =
        if switch_value(switches, "lease_reads", spec.lease_reads) { 1 } else { majority };
    let to_elect = if switch_value(switches, "catch_up", spec.catch_up) { majority } else { 1 };
    // `phases` has the replies that complete a `Confirm` round and an `Update` round.
    Quorum { voters, needed, to_read, to_elect, phases: [majority, needed] }
}

/// Returns the fault that a node notices in a record, if any. Besides the signs common to all
/// protocols, a node notices an expired lease, and blames a primary whose token is too old.
fn notices(record: &Record) -> Option<Notice> {
    let (blamed, sign) = match record.what {
        EventKind::Fired { timer: "lease timeout" | "end of its lease" } => {
            (None, Sign::LeaseExpired)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "fencing token", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, blamed, sign)
}

/// Says which quorum a message counts towards (`tally`), or else why it is sent. The summary of an
/// `Update` has no room for the value, so `Payload::Cause` refers to the write that caused it.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Update" => {
            facts.tally = Some(Tally::Request(Phase::Store));
            facts.payload = Some(Payload::Cause);
        }
        "Ack" => facts.tally = Some(Tally::Reply { caption: "write quorum" }),
        "Confirm" => facts.tally = Some(Tally::Request(Phase::Query)),
        "Confirmed" => facts.tally = Some(Tally::Reply { caption: "primary confirmed" }),
        "Acquire" | "Renew" | "Granted" => facts.purpose = Purpose::Upkeep,
        "Denied" => facts.purpose = Purpose::Background,
        "Fence" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    facts
}

/// Lists the values in a message that carries a snapshot of the data, so that the UI can name one
/// that a fault has altered.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let (Message::Update { store, .. } | Message::FenceReply { store, .. }) =
        message.downcast_ref()?
    else {
        return None;
    };
    Some(Contents::details(store.values().map(|(_, value)| Item::value(value))))
}
