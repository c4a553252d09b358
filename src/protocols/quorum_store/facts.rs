//! The facts that the quorum store declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use super::{PUT, QuorumSpec, QuorumStore, REPAIR, TELL};
use crate::protocols::common::diagram::{Moment, Storage};
use crate::protocols::facts::{Facts, Notice, Quorum, Sign, Switches, is, switch};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member],
    diagram: super::diagram::diagram,
    notices,
    storage,
    contents,
    label: super::message::label,
    message,
    timer_names: &["patience", "anti-entropy"],
    own_state: super::diagram::own_state,
    waits: &[("patience", "a quorum")],
    ..Facts::NEUTRAL
};

pub(crate) fn quorum(spec: &QuorumSpec, nodes: u16, switches: &Switches) -> Quorum {
    let (read, write) = (usize::from(spec.read_size(nodes)), usize::from(spec.write_size(nodes)));
    let reads_first = switch(switches, "ask_first", spec.ask_first);
    let writes_back = switch(switches, "wait_for_repair", spec.wait_for_repair);
    let (needed, to_read) = if switch(switches, "sloppy", spec.sloppy) {
        // After its timeout, the coordinator of a sloppy quorum responds with whatever it has.
        (1, 1)
    } else {
        let both = read.max(write);
        (if reads_first { both } else { write }, if writes_back { both } else { read })
    };
    Quorum { to_read, phases: [read, write], ..Quorum::of_all(nodes, needed) }
}

fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let states = moment.states::<QuorumStore>()?;
    let copies = states.stable(node).into_iter().flat_map(|disk| disk.from(0));
    let on_disk = copies.map(|(key, copy)| (key, copy.value)).collect();
    Some(Storage { log: None, on_disk: Some(on_disk), vote: None, has_commit: None })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Fired { timer: "patience" } => (None, Sign::MissingReply),
        EventKind::Noted(ProtocolEvent::Contained { by: "sloppy quorum", from }) => {
            (Some(from), Sign::MissingReply)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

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
    if [&TELL, &PUT, &REPAIR].iter().any(|kind| is(message, kind)) && (value, stamp) != (0, 0) {
        (facts.payload, facts.timestamp) = (Some(Payload::Write { key, value }), Some(stamp));
    } else if is(message, &TELL) {
        facts.remark = Some("empty");
    }
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    Some(match message.downcast_ref()? {
        Message::Tell { copy, .. } => Contents::about(copy.iter().map(|it| Item::value(it.value))),
        Message::Put { copy, .. } => Contents::about([Item::value(copy.value)]),
        Message::Differences { copies, .. } => {
            Contents::about(copies.iter().map(|(_, it)| Item::value(it.value)))
        }
        Message::Ask { .. } | Message::Kept { .. } | Message::Digest { .. } => return None,
    })
}
