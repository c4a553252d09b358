//! The messages that a fault loses, delays or alters. One of them opens most walkthroughs.

use std::collections::BTreeMap;

use super::{CANDIDATES_MAX, Events};
use crate::lab::assessment::FaultEffect;
use crate::lab::session::conflicts::claim;
use crate::lab::trace_queries::{exchanges, topics};
use crate::narration::shots::Topic;
use crate::narration::walkthrough::fact::Harm;
use crate::narration::walkthrough::trace::{Message, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::oracles::Finding;
use crate::protocols::message_facts::Purpose;
use crate::sim::{
    Address, DecisionKind as D, DropReason, EventId, EventKind, ProtocolEvent as P, Record,
};

/// A message is late if it takes more than this many times as long as the slowest usual one.
const LATE_HOPS: u64 = 2;
/// The most hits whose topic is looked up in a search for the most telling one.
pub(super) const HITS_MAX: usize = 300;

#[derive(Clone, Copy)]
pub(super) struct Hit<'a> {
    pub message: Message<'a>,
    pub harm: Harm,
}

/// The first receiver, message and value of each claim, by sender, kind of message and instance.
type Claims = BTreeMap<(Address, &'static str, Vec<u64>), (Address, EventId, u64)>;

impl Hit<'_> {
    pub fn topic(self, trace: &Trace<'_>) -> Topic {
        trace.topic(self.message.record)
    }

    pub fn event(self, trace: &Trace<'_>) -> KeyEvent {
        let Message { from, to, .. } = self.message;
        let fact = Fact::Hit { sent: self.message.sent(), from, to, harm: self.harm };
        trace.showing(self.message, fact)
    }
}

/// Lists the hits on the messages of nodes and clients, oldest first.
pub(super) fn all<'a>(trace: &'a Trace<'_>) -> impl Iterator<Item = Hit<'a>> {
    let mut claims = Claims::new();
    trace.since_fault().iter().filter_map(Message::of).filter_map(move |message| {
        let is_probe =
            [message.from, message.to].iter().any(|end| matches!(end, Address::Monitor(_)));
        if is_probe || message.from == message.to {
            return None;
        }
        Some(Hit { message, harm: harm(trace, message, &mut claims)? })
    })
}

fn harm(trace: &Trace<'_>, message: Message<'_>, claims: &mut Claims) -> Option<Harm> {
    use FaultEffect as E;
    let fault = &trace.fault.fault;
    let is_inbound = trace.is_target(message.to);
    let is_outbound = trace.is_target(message.from);
    match (&message.record.what, trace.fault.effect) {
        (EventKind::Withheld { why: DropReason::Fault(id), .. }, _) if *id == fault.id => {
            Some(if trace.fault.is_partition() { Harm::Partitioned } else { Harm::Dropped })
        }
        (EventKind::Withheld { why: DropReason::Down, .. }, E::NodesDown) if is_inbound => {
            Some(Harm::ReceiverDown)
        }
        (EventKind::Sent { .. }, E::Paused) if is_inbound => {
            (!trace.is_running(message.to, message.record.at)).then_some(Harm::ReceiverPaused)
        }
        (EventKind::Delivered { .. }, E::DelayedMessages | E::DelayedRequests)
            if is_inbound || is_outbound =>
        {
            let took = message.record.at.since(trace.session.record(message.sent())?.at);
            (took.0 > LATE_HOPS * trace.session.hop().0).then_some(Harm::Late(took))
        }
        (EventKind::Delivered { .. }, E::ConflictingMessages) if is_outbound => {
            let (instance, value) = claim(trace.session.facts(), message.detail)?;
            let key = (message.from, message.detail.kind.name, instance);
            let (other, sent, told) =
                *claims.entry(key).or_insert((message.to, message.sent(), value));
            (told != value && other != message.to).then_some(Harm::Contradicts { other, sent })
        }
        (EventKind::Sent { .. }, E::FalseMessages | E::CorruptData | E::StaleData) => {
            let mut forgers = exchanges::forgers(trace.session, message.sent(), message.to);
            forgers.any(|id| id == fault.id).then_some(Harm::Altered)
        }
        _ => None,
    }
}

/// Returns the hit that best explains a node's timeout: the longest delay, or else the last hit on
/// a message to that node, and if possible on a proposal. It has to be part of that very wait.
pub(super) fn before(trace: &Trace<'_>, reaction: &KeyEvent) -> Option<KeyEvent> {
    let timer = topics::trigger(trace.session, reaction.record())?;
    let armed = timer.because.first()?.id();
    let mut arrivals = trace.all().up_to(timer).arrived();
    let heard =
        arrivals.rfind(|message| message.to == reaction.who && trace.is_target(message.from));
    let silent_since = heard.map_or(armed, |message| message.record.id.min(armed));
    let is_awaited = |hit: &Hit<'_>| {
        let Message { record, from, to, .. } = hit.message;
        // A node does not wait for news of an earlier height or view, nor for another's timeout.
        if matches!(reaction.topic, Topic::Instance(..))
            && (hit.topic(trace) != reaction.topic
                || hit.message.facts().purpose == Purpose::Recovery)
        {
            return false;
        }
        if let Fact::Suspects { member, .. } = reaction.fact
            && ![from, to].contains(&member)
        {
            return false;
        }
        if to == reaction.who {
            return record.id >= silent_since;
        }
        // What the suspect does not get in time, it does not answer in time.
        let is_probe =
            trace.cluster.only_detects && timer.because.iter().any(|cause| cause.id() == record.id);
        is_probe || matches!(hit.harm, Harm::Late(_)) && trace.is_target(to) && record.id >= armed
    };
    let earlier = all(trace).take_while(|hit| hit.message.record.id < reaction.record());
    let earlier = earlier.filter(is_awaited);
    let best = earlier.max_by_key(|hit| {
        let delay = if let Harm::Late(took) = hit.harm { took.0 } else { 0 };
        let Message { from, to, .. } = hit.message;
        let is_proposal = (trace.session.facts().proposal)(hit.message.detail).is_some();
        (
            hit.message.is_between_nodes(),
            delay,
            to == reaction.who,
            is_proposal,
            from == reaction.who,
        )
    });
    Some(best?.event(trace))
}

/// The fault hits a message of one instance of agreement, which another node still decides.
pub(super) fn decided_anyway(trace: &Trace<'_>) -> Events {
    let of_instances =
        all(trace).take(HITS_MAX).filter(|hit| matches!(hit.topic(trace), Topic::Instance(..)));
    of_instances.take(CANDIDATES_MAX).find_map(|hit| {
        let mut later = peers_decisions(trace, hit.message.record);
        let decided = later.find(|record| trace.topic(record) == hit.topic(trace))?;
        let without = trace.silent_targets(trace.thread(decided).first()?, decided);
        Some(vec![hit.event(trace), trace.event(decided, Fact::DecidesAnyway { without })?])
    })
}

/// Lists the later records in which a node that the fault has not hit learns of a commit.
fn peers_decisions<'a>(trace: &'a Trace<'_>, after: &Record) -> impl Iterator<Item = &'a Record> {
    trace.all().after(after).iter().filter(|record| {
        matches!(record.what, EventKind::Noted(P::Decided { .. })) && trace.is_at_peer(record)
    })
}

/// A node sends a peer something false, which that may see through, and the cluster decides again.
pub(super) fn harmless_lie(trace: &Trace<'_>) -> Events {
    let lie = all(trace).find(|hit| hit.message.is_between_nodes())?;
    let Message { record: mut last, from: sender, .. } = lie.message;
    let mut events = vec![lie.event(trace)];
    let check = trace.all().after(last).notes().find(|(record, note)| {
        matches!(note, P::Contained { from, .. } | P::Accuses { culprit: from, .. } if *from == sender)
            && trace.trigger(record).is_some_and(|message| message.sent() == lie.message.sent())
    });
    if let Some((record, _)) = check {
        events.extend(trace.prompted(record, Fact::SeesThrough { sender }));
        last = record;
    }
    let same = peers_decisions(trace, last).find(|record| trace.topic(record) == lie.topic(trace));
    let decided = same.or_else(|| peers_decisions(trace, last).next())?;
    events.extend(trace.event(decided, Fact::DecidesAnyway { without: Vec::new() }));
    Some(events)
}

/// The fault hits a message of the topic in which a guarantee is violated, and a node may time out.
pub(super) fn towards(trace: &Trace<'_>, violation: &Finding) -> Events {
    let end = trace.session.record(violation.event)?;
    let mut topics = vec![trace.topic(end)];
    for id in &violation.evidence {
        topics.extend(trace.session.record(*id).map(|record| trace.topic(record)));
    }
    topics.retain(|topic| *topic != Topic::Background);
    let earlier = all(trace).take_while(|hit| hit.message.record.id < end.id);
    let mut own = earlier.filter(|hit| topics.contains(&hit.topic(trace)));
    // A partition hits both directions, but it is the isolated side that misses the most.
    let hit = if trace.fault.is_partition() {
        own.take(CANDIDATES_MAX).min_by_key(|hit| !trace.is_target(hit.message.to))?
    } else {
        own.next()?
    };
    let mut events = vec![hit.event(trace)];
    let mut decisions = trace.all().after(hit.message.record).up_to(end).decisions();
    let timeout = decisions.find(|(record, decision)| {
        matches!(decision, D::TimesOut(..)) && trace.topic(record) == events[0].topic
    });
    if let Some((record, decision)) = timeout {
        events.extend(trace.event(record, Fact::Decision(decision)));
    }
    Some(events)
}
