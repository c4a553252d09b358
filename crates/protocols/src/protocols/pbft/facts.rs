//! The facts that PBFT declares to the rest of the program.
//!
//! The UI and the analysis of a run know no protocol, so they call the functions in `FACTS` to
//! interpret its messages and trace. A `Record` is one event in the trace, and a `Moment` is the
//! state of the cluster at one time. A `MessageSummary` is a message's kind and up to four numbers,
//! which `message.rs` names. [`Facts`] documents each field.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{EventKind, MessageSummary, Op, ProtocolEvent, Record, Role};

use super::certificates::quorum_size;
use super::message::{Digest, Message, PRE_PREPARE, Request, request_op};
use crate::mechanisms::rules;
use crate::protocols::common::diagram::{LoggedWrite, Storage};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, TopicWords, has_kind,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Payload, Purpose, Tally};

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
    topic_words: TopicWords { election: "a view change", heartbeats: "the heartbeats" },
    ..Facts::NEUTRAL
};

/// Returns the writes that a replica has committed since its stable checkpoint.
fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let state = moment.states::<super::Pbft>()?.state(node);
    let mut log = Vec::new();
    for decision in state.slots.values().filter_map(|slot| slot.decided.as_ref()) {
        if let Some(Op::Write { value, .. }) = decision.request.as_ref().map(request_op) {
            log.push(LoggedWrite { value, is_committed: true });
        }
    }
    Some(Storage { log: Some(log), ..Storage::default() })
}

/// Returns the activity that a record belongs to, by which the UI groups messages: a view change,
/// background upkeep, or the request with one sequence number.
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

/// Returns the quorum for a cluster of `nodes` replicas, all of which vote.
pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum::of_all(nodes, quorum_size(nodes))
}

/// Extracts the proposal from a pre-prepare. Two that differ only in their digests show that the
/// primary equivocated.
fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [epoch, sequence, digest, _] = message.values;
    has_kind(message, &PRE_PREPARE).then_some(Proposal { sequence, epoch, digest })
}

/// Returns what a node noticed if the record is a sign of a fault, and which node it blames.
///
/// `Contained` means that the safeguard `by` caught a fault in data from the node `from`.
fn notices(record: &Record) -> Option<Notice> {
    let (suspect, sign) = match record.what {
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
    Notice::at(record, suspect, sign)
}

/// Classifies a message: why it is sent (`purpose`), how it counts towards a quorum (`tally`), and
/// the digest that it vouches for (`claim`), which a correct node gives to every peer alike.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        // The summary has no room for the client's write, so the UI takes it from the request that
        // caused the message.
        "Request" | "PrePrepare" => facts.payload = Some(Payload::Cause),
        // The primary sends no prepare, because its pre-prepare counts as one.
        "Prepare" => {
            facts.tally =
                Some(Tally::Broadcast { caption: "quorum reached", counts_proposer: true });
        }
        "Commit" => {
            facts.tally =
                Some(Tally::Broadcast { caption: "quorum of commits", counts_proposer: false });
        }
        "Status" | "Checkpoint" => facts.purpose = Purpose::Background,
        "ViewChange" | "NewView" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    // The fields before the digest, such as view and sequence number, say what the claim is about.
    let digest_index = message.kind.fields.iter().position(|field| *field == "digest");
    facts.claim = digest_index.map(|index| Claim::after(index, message));
    facts
}

/// Lists the requests or values in a message, so that the UI can name them. Returns `None` if the
/// message is of another protocol or has nothing to name.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let about = |item| Contents::about([item]);
    Some(match message.downcast_ref()? {
        Message::Request(request) => about(request_item(Some(request))),
        Message::PrePrepare(order) => about(request_item(order.request.as_ref())),
        Message::Decision(decision) => about(request_item(decision.request.as_ref())),
        Message::Vote(vote) => about(digest_item(vote.value().digest)),
        Message::ViewChange(change) => {
            let orders = change.value().prepared.iter().map(|certificate| &certificate.order);
            Contents::about(orders.map(|order| request_item(order.request.as_ref())))
        }
        Message::NewView(new_view) => {
            let orders = new_view.value().orders.iter();
            Contents::about(orders.map(|order| digest_item(order.value().digest)))
        }
        Message::State(snapshot) => {
            let store = snapshot.store.as_ref()?;
            Contents::details(store.values().map(|(_, value)| Item::value(value)))
        }
        Message::Checkpoint(_) | Message::Status(_) | Message::Garbled(_) => return None,
    })
}

/// Identifies a request for the UI by its digest and operation. `None` is the null request (a
/// no-op).
fn request_item(request: Option<&Request>) -> Item {
    let digest = Digest::of(request);
    match request {
        Some(request) => Item::Request { digest: digest.0, op: request_op(request) },
        None => digest_item(digest),
    }
}

/// Identifies a request for the UI when only its digest is known.
pub(super) fn digest_item(digest: Digest) -> Item {
    if digest == Digest::NULL { Item::word("null") } else { Item::Hash(digest.0) }
}

/// During a view change, labels the view as one that the replica has requested but not entered.
fn epoch(moment: &Moment<'_>, node: u16) -> Option<(&'static str, u64)> {
    let state = moment.states::<super::Pbft>()?.state(node);
    (!state.active).then_some(("wants view", state.view))
}
