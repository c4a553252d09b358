//! The facts that PBFT declares to the rest of the program.

use std::any::Any;

use super::certificates::quorum_size;
use super::message::Message;
use super::message::PRE_PREPARE;
use super::message::{Digest, Request};
use crate::mechanisms::rules;
use crate::protocols::common::diagram::{Moment, Storage};
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, is,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Payload, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{EventKind, MessageSummary, Op, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Primary, Role::Backup],
    diagram: super::diagram::diagram,
    leadership: Leadership::Stable,
    replicates_log: true,
    reads_clock: false,
    proposal,
    notices,
    timers: &[("view timeout", TimerPurpose::View)],
    contents,
    label: super::message::label,
    message,
    timer_names: &["view timeout", "complete"],
    rules: &[rules::MATCHING_REPLIES],
    deciding_fields: &["view"],
    epoch,
    storage,
    topic,
    waits: &[("view timeout", "the primary")],
    topic_words: ["a view change", "the heartbeats"],
    ..Facts::NEUTRAL
};

/// Returns the writes that a replica has committed since its stable checkpoint.
fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let states = moment.states::<super::Pbft>()?;
    let requests = states.state(node).slots.values().filter_map(|it| it.decided.as_ref()?.request);
    let writes = requests.filter_map(|it| match it.value().1 {
        Op::Write { value, .. } => Some((value, true)),
        Op::Read { .. } => None,
    });
    Some(Storage { log: Some(writes.collect()), ..Storage::default() })
}

fn topic(record: &Record) -> Option<Topic> {
    let seq = match &record.what {
        EventKind::Sent { detail, .. } => match detail.kind.name {
            "ViewChange" | "NewView" => return Some(Topic::Election),
            "Checkpoint" | "State" | "Status" => return Some(Topic::Background),
            _ => field(record, "seq")?,
        },
        EventKind::Noted(
            ProtocolEvent::Prepared { slot, .. } | ProtocolEvent::Decided { slot, .. },
        ) => *slot,
        _ => return None,
    };
    Some(Topic::Instance("request", seq))
}

pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum::of_all(nodes, quorum_size(nodes))
}

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [epoch, sequence, digest, _] = message.values;
    is(message, &PRE_PREPARE).then_some(Proposal { sequence, epoch, digest })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained {
            by:
                "signature"
                | "client signature"
                | "prepared certificate"
                | "checkpoint quorum"
                | "commit quorum",
            from,
        }) => (Some(from), Sign::RejectsMessage),
        EventKind::Noted(ProtocolEvent::Contained { by: "one order a number", from }) => {
            (Some(from), Sign::SeesConflict)
        }
        // The replica cannot tell whether the primary or the sender of the prepare is faulty.
        EventKind::Noted(ProtocolEvent::Contained { by: "prepare quorum", .. }) => {
            (None, Sign::SeesConflict)
        }
        EventKind::Noted(ProtocolEvent::Other("state differs from the quorum's", _)) => {
            (None, Sign::SeesConflict)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let vote = |caption, counts_proposer| Some(Tally::Broadcast { caption, counts_proposer });
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Request" | "PrePrepare" => facts.payload = Some(Payload::Cause),
        // The primary sends no prepare, because its pre-prepare counts as one.
        "Prepare" => facts.tally = vote("quorum reached", true),
        "Commit" => facts.tally = vote("quorum of commits", false),
        "Status" | "Checkpoint" => facts.purpose = Purpose::Background,
        "ViewChange" | "NewView" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    let digest = message.kind.fields.iter().position(|field| *field == "digest");
    facts.claim = digest.map(|place| Claim::after(place, message));
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let about = |item| Contents::about([item]);
    Some(match message.downcast_ref()? {
        Message::Request(request) => about(request_item(Some(request))),
        Message::PrePrepare(order) => about(request_item(order.request.as_ref())),
        Message::Decision(decision) => about(request_item(decision.request.as_ref())),
        Message::Vote(vote) => about(digest_item(vote.value().digest)),
        Message::ViewChange(change) => {
            let orders = change.value().prepared.iter().map(|it| &it.order);
            Contents::about(orders.map(|it| request_item(it.request.as_ref())))
        }
        Message::NewView(new) => {
            Contents::about(new.value().orders.iter().map(|it| digest_item(it.value().digest)))
        }
        Message::State(snapshot) => {
            Contents::details(snapshot.store.as_ref()?.values().map(|it| Item::value(it.1)))
        }
        Message::Checkpoint(_) | Message::Status(_) | Message::Garbled(_) => return None,
    })
}

fn request_item(request: Option<&Request>) -> Item {
    let digest = Digest::of(request);
    request.map_or(digest_item(digest), |it| Item::Request { digest: digest.0, op: it.value().1 })
}

pub(super) fn digest_item(digest: Digest) -> Item {
    if digest == Digest::NULL { Item::word("null") } else { Item::Hash(digest.0) }
}

/// A replica that has asked for a view is not in it yet.
fn epoch(moment: &Moment<'_>, node: u16) -> Option<(&'static str, u64)> {
    let state = moment.states::<super::Pbft>()?.state(node);
    (!state.active).then_some(("wants view", state.view))
}
