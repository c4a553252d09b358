//! The facts that primary-backup replication declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use super::{PrimaryBackupSpec, replica_majority};
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{
    Facts, Leadership, Notice, Quorum, Sign, Switches, TimerPurpose, switch,
};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{Address, EventKind, MessageSummary, ProtocolEvent, Record, Role};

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
    own_state: super::diagram::own_state,
    topic,
    waits: &[("lease timeout", "a lease renewal")],
    topic_words: ["a failover", "the lease"],
    ..Facts::NEUTRAL
};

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
pub(crate) fn quorum(spec: &PrimaryBackupSpec, nodes: u16, switches: &Switches) -> Quorum {
    let voters: Vec<_> = (1..=nodes).map(Address::Node).filter(|node| *node != spec.lock).collect();
    let majority = replica_majority(nodes);
    let needed = if switch(switches, "copy_first", spec.copy_first) {
        majority
    } else {
        1 + usize::from(switch(switches, "semi_sync", spec.semi_sync))
    };
    let to_read = if switch(switches, "lease_reads", spec.lease_reads) { 1 } else { majority };
    let to_elect = if switch(switches, "catch_up", spec.catch_up) { majority } else { 1 };
    Quorum { voters, needed, to_read, to_elect, phases: [majority, needed] }
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Fired { timer: "lease timeout" | "end of its lease" } => {
            (None, Sign::LeaseExpired)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "fencing token", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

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

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let (Message::Update { store, .. } | Message::Copy { store, .. }) = message.downcast_ref()?
    else {
        return None;
    };
    Some(Contents::details(store.values().map(|(_, value)| Item::value(value))))
}
