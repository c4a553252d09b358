//! Describes the quorum store to the UI and the analysis code, which work with any protocol.
//!
//! `FACTS` is a table of properties and callbacks. The callbacks interpret a `Record`, which is one
//! event in the trace, or a `MessageSummary`, which is a message's kind and up to four of its
//! fields. The `patience` timer is the timeout of a coordinator that waits for a quorum.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::Message;
use super::{PUT, QuorumSpec, QuorumStore, REPAIR, TELL};
use crate::protocols::common::diagram::Storage;
use crate::protocols::common::moment::Moment;
use crate::protocols::facts::{Facts, Notice, Quorum, Sign, Switches, has_kind, switch_value};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member],
    diagram: super::diagram::diagram,
    notices,
    storage,
    contents,
    label: super::message::label,
    message,
    timer_names: &["patience", "anti-entropy"],
    detailed_diagram: super::diagram::detailed_diagram,
    waits: &[("patience", "a quorum")],
    ..Facts::NEUTRAL
};

/// Returns how many replicas a write (`needed`) and a read (`to_read`) need. A write that first
/// queries the versions, or a read that writes its result back, needs the larger of R and W.
///
/// `switches` has the current values of the settings that the user can change during a run.
pub(crate) fn quorum(spec: &QuorumSpec, nodes: u16, switches: &Switches) -> Quorum {
    let read = usize::from(spec.read_size(nodes));
    let write = usize::from(spec.write_size(nodes));
    let reads_first = switch_value(switches, "ask_first", spec.version_query);
    let writes_back = switch_value(switches, "wait_for_repair", spec.read_write_back);
    let (needed, to_read) = if switch_value(switches, "sloppy", spec.sloppy) {
        // After its timeout, the coordinator of a sloppy quorum responds with whatever it has.
        (1, 1)
    } else {
        let both = read.max(write);
        (if reads_first { both } else { write }, if writes_back { both } else { read })
    };
    Quorum { to_read, phases: [read, write], ..Quorum::of_all(nodes, needed) }
}

/// Returns the value of each key on a replica's disk.
fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let states = moment.states::<QuorumStore>()?;
    // `from(0)` iterates over all keys.
    let copies = states.stable(node).into_iter().flat_map(|disk| disk.from(0));
    let on_disk = copies.map(|(key, copy)| (key, copy.value)).collect();
    Some(Storage { log: None, on_disk: Some(on_disk), vote: None, has_commit: None })
}

/// Returns the fault that a node notices in a record, if any. Besides the signs common to all
/// protocols, a coordinator notices missing replies when it times out. If it then responds with a
/// sloppy quorum, it also blames a silent replica.
fn notices(record: &Record) -> Option<Notice> {
    let (blamed, sign) = match record.what {
        EventKind::Fired { timer: "patience" } => (None, Sign::MissingReply),
        EventKind::Noted(ProtocolEvent::Contained { by: "sloppy quorum", from }) => {
            (Some(from), Sign::MissingReply)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, blamed, sign)
}

/// Says which quorum a message counts towards (`tally`), and which value it carries. `Ask` and
/// `Tell` are the query and its reply, and `Put` and `Kept` are the write and its ack.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Ask" => facts.tally = Some(Tally::Request(Phase::Query)),
        "Tell" => facts.tally = Some(Tally::Reply { caption: "read quorum" }),
        "Put" => facts.tally = Some(Tally::Request(Phase::Store)),
        "Kept" => facts.tally = Some(Tally::Reply { caption: "write quorum" }),
        "Digest" => facts.purpose = Purpose::Background,
        _ => {}
    }

    let [key, value, stamp, _] = message.values;
    // A replica that has no copy of the key responds with zeros.
    let is_empty = value == 0 && stamp == 0;
    let can_carry_value = [&TELL, &PUT, &REPAIR].iter().any(|kind| has_kind(message, kind));
    if can_carry_value && !is_empty {
        facts.payload = Some(Payload::Write { key, value });
        facts.timestamp = Some(stamp);
    } else if has_kind(message, &TELL) {
        facts.remark = Some("empty");
    }
    facts
}

/// Lists the values that a message carries, so that the UI can name them.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    Some(match message.downcast_ref()? {
        Message::GetReply { stored: copy, .. } => {
            Contents::about(copy.iter().map(|copy| Item::value(copy.value)))
        }
        Message::Put { versioned: copy, .. } => Contents::about([Item::value(copy.value)]),
        Message::Differences { entries, .. } => {
            Contents::about(entries.iter().map(|(_, copy)| Item::value(copy.value)))
        }
        Message::Get { .. } | Message::PutAck { .. } | Message::Digest { .. } => return None,
    })
}
