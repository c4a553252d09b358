//! Byzantine agreement: one instance in which a node tells its peers different things.

use std::collections::BTreeMap;

use super::Events;
use super::failover::timeout_fact;
use crate::lab::assessment::Sign;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::trace::{Message, Records, Trace, distinct};
use crate::narration::walkthrough::verdict::STOPPED_AFTER;
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::protocols::message_facts::Tally;
use crate::sim::collections::Sort;
use crate::sim::names::Name;
use crate::sim::{Address, DecisionKind as D, EventKind, ProtocolEvent as P, Record, Span};

/// The most time that is skipped for a clearer lie.
const SKIP_MAX: Span = Span::secs(1);
/// The most hops from a proposal to its decision, if no timeout comes between them.
const ROUND_HOPS: u64 = 8;
/// A node that decides this many hops after the first has fallen behind.
const STRAGGLER_HOPS: u64 = 2;

/// The records of one sequence number, height, view or order.
struct Instance<'a> {
    trace: &'a Trace<'a>,
    topic: Topic,
    records: Vec<&'a Record>,
}

/// Two versions of one message, each with the correct nodes that get it.
struct Lie<'a> {
    /// The last of those messages.
    last: Message<'a>,
    is_proposal: bool,
    sides: [(Name, Vec<Address>); 2],
}

fn instances<'a>(trace: &'a Trace<'a>) -> Vec<Instance<'a>> {
    let mut threads: BTreeMap<Topic, Vec<&Record>> = BTreeMap::new();
    for record in trace.all().iter() {
        threads.entry(trace.topic(record)).or_default().push(record);
    }
    threads.retain(|topic, _| matches!(topic, Topic::Instance(..)));
    threads.into_iter().map(|(topic, records)| Instance { trace, topic, records }).collect()
}

impl Instance<'_> {
    fn records(&self) -> Records<'_> {
        Records(&self.records)
    }

    fn name(&self, message: Message<'_>) -> Option<Name> {
        self.trace.session.carried(message.sent())
    }

    fn is_proposal(&self, message: Message<'_>) -> bool {
        (self.trace.session.facts().proposal)(message.detail).is_some()
    }

    /// Lists the lies since the fault, oldest first.
    fn lies(&self) -> Vec<Lie<'_>> {
        let mut claims: BTreeMap<_, Vec<Message<'_>>> = BTreeMap::new();
        for it in self.records().sent().filter(|it| it.record.id > self.trace.fault.injected) {
            if let Some(claim) = it
                .facts()
                .claim
                .filter(|_| !self.trace.is_correct(it.from) && self.trace.is_correct(it.to))
            {
                let copies = claims
                    .entry((
                        it.from,
                        it.detail.kind.name,
                        &it.detail.values[..claim.instance_fields],
                    ))
                    .or_default();
                if copies.iter().all(|copy| copy.to != it.to) {
                    copies.push(it);
                }
            }
        }
        let lies = claims.into_values().filter_map(|copies| {
            let (one, last) = (self.name(copies[0])?, *copies.last()?);
            let other = copies.iter().filter_map(|it| self.name(*it)).find(|it| *it != one)?;
            let told = |name| {
                (
                    name,
                    distinct(
                        copies.iter().filter(|it| self.name(**it) == Some(name)).map(|it| it.to),
                    ),
                )
            };
            Some(Lie { last, is_proposal: self.is_proposal(last), sides: [one, other].map(told) })
        });
        let mut lies: Vec<Lie<'_>> = lies.collect();
        lies.order_by_key(|it| it.last.record.id);
        lies
    }

    fn tell(&self, lie: &Lie<'_>) -> Option<KeyEvent> {
        let vote = (!lie.is_proposal).then_some(lie.last.detail.kind.name);
        self.trace.event(lie.last.record, Fact::Equivocates { vote, sides: lie.sides.clone() })
    }

    /// Lists the records after `start` in which a correct node decides.
    fn decisions(&self, start: &Record) -> impl Iterator<Item = &Record> {
        let all =
            self.records().after(start).notes().filter(|it| matches!(it.1, P::Decided { .. }));
        all.map(|it| it.0).filter(|it| it.who.is_some_and(|node| self.trace.is_correct(node)))
    }

    /// Counts the votes of the second phase on which a decision rests.
    fn quorum(&self, decision: &Record) -> Option<KeyEvent> {
        let (node, needed) = (decision.who?, self.trace.cluster.voting.as_ref()?.needed);
        let is_vote = |it: &Message<'_>| matches!(it.facts().tally, Some(Tally::Broadcast { .. }));
        let first_phase = self.records().sent().find(is_vote)?.detail.kind.name;
        let received = self.records().up_to(decision).arrived().filter(|it| it.to == node);
        // A node counts its own vote at once, but sends it only after a write to its disk.
        let synced = decision.at + self.trace.session.hop();
        let own = self.records().sent().filter(|it| it.from == node && it.record.at <= synced);
        let votes: Vec<Message<'_>> = received
            .chain(own)
            .filter(|it| is_vote(it) && it.detail.kind.name != first_phase)
            .collect();
        votes.iter().find_map(|vote| {
            let mut voters = distinct(
                votes.iter().filter(|it| it.detail.values == vote.detail.values).map(|it| it.from),
            );
            if voters.len() > needed {
                voters.retain(|it| *it != node);
            }
            (voters.len() >= needed).then_some(())?;
            self.trace.event(
                decision,
                Fact::CountsQuorum {
                    vote: vote.detail.kind.name,
                    value: self.name(*vote)?,
                    voters,
                },
            )
        })
    }

    /// Finds the first correct node that holds evidence from this instance after a record.
    fn proof(&self, after: &Record) -> Option<KeyEvent> {
        let Topic::Instance(_, number) = self.topic else { return None };
        let accusations =
            self.trace.all().after(after).notes().filter_map(|(record, note)| match *note {
                P::Accuses { culprit, slot, .. }
                    if slot == number && self.trace.is_correct(record.who?) =>
                {
                    Some((record, culprit))
                }
                _ => None,
            });
        let accusations: Vec<(&Record, Address)> = accusations.collect();
        let first = accusations.first()?.0;
        let at_once = accusations.iter().filter(|it| (it.0.who, it.0.at) == (first.who, first.at));
        Some(
            self.trace
                .event(first, Fact::Proves { culprits: distinct(at_once.map(|it| it.1)) })?
                .about(self.topic),
        )
    }

    /// Counts the orders that a lieutenant has heard, if it obeys their simple majority.
    fn majority(&self, decision: &Record) -> Option<KeyEvent> {
        let EventKind::Noted(P::Decided { entry, .. }) = decision.what else { return None };
        // A lieutenant that checks signatures does not count.
        let mut notices = self.records().iter().filter_map(self.trace.session.facts().notices);
        notices.find(|it| Some(it.by) == decision.who && it.sign == Sign::SeesConflict)?;
        let heard =
            self.records().up_to(decision).arrived().filter(|it| Some(it.to) == decision.who);
        let heard: Vec<Name> = heard.filter_map(|it| self.name(it)).collect();
        let attack = heard.iter().filter(|it| **it == Name::Attack(1)).count();
        let retreat = heard.iter().filter(|it| !matches!(it, Name::Attack(_))).count();
        let is_simple =
            heard.len() + 1 == self.trace.cluster.desired && attack + retreat == heard.len();
        (is_simple && attack != retreat && (attack > retreat) == (entry.value != 0))
            .then_some(())?;
        self.trace.event(decision, Fact::CountsOrders { attack, retreat })
    }
}

/// Reads the instances until one can be told. Those with the clearest lie come first: one about a
/// proposal, and best about two writes.
fn clearest(trace: &Trace<'_>, read: impl Fn(&Instance<'_>) -> Events) -> Events {
    let mut instances = instances(trace);
    instances.sort_by_cached_key(|instance| {
        let lie = instance
            .lies()
            .into_iter()
            .next()
            .filter(|it| it.is_proposal && it.last.record.at < trace.fault.onset + SKIP_MAX);
        lie.map_or(usize::MAX, |it| {
            it.sides.iter().filter(|it| !matches!(it.0, Name::Value(_))).count()
        })
    });
    instances.iter().find_map(read)
}

/// Reads the instances in which two correct nodes decide differently, until one can be told.
fn first_fork(trace: &Trace<'_>, read: fn(&Instance<'_>, [&Record; 2]) -> Events) -> Events {
    let is_decision = |it: &&Record| matches!(it.what, EventKind::Noted(P::Decided { .. }));
    let instances = instances(trace);
    trace.conflicts().filter(|pair| pair.iter().all(is_decision)).find_map(|pair| {
        let topic = Some(trace.topic(pair[0])).filter(|it| *it == trace.topic(pair[1]))?;
        read(instances.iter().find(|it| it.topic == topic)?, pair)
    })
}

/// A primary proposes two requests, a backup sees that the votes differ, and one gets a quorum.
pub(super) fn outvoted_lie(trace: &Trace<'_>) -> Events {
    clearest(trace, |instance| {
        let lie = instance.lies().into_iter().find(|it| it.is_proposal)?;
        let (own, minority) = lie.sides.iter().min_by_key(|it| it.1.len())?;
        let (seen, _) = instance.records().decisions().find(|(record, kind)| {
            matches!(kind, D::SeesConflictingVote(_))
                && record.who.is_some_and(|it| minority.contains(&it))
        })?;
        let vote = trace.trigger(seen)?;
        let peers_value = instance.name(vote).filter(|it| it != own)?;
        let decided = instance.decisions(seen).find_map(|it| instance.quorum(it))?;
        let decision = trace.session.record(decided.record())?;
        let caught_up =
            instance.decisions(decision).find(|it| it.who == seen.who && it.what == decision.what);
        let fact = Fact::SeesOtherVote { own: *own, peer: vote.from, peers_value };
        let mut events = vec![instance.tell(&lie)?, trace.event(seen, fact)?, decided];
        events.extend(caught_up.and_then(|it| trace.event(it, Fact::CatchesUp)));
        Some(events)
    })
}

/// A validator signs for two blocks, one gets a quorum, and a peer obtains both signatures.
pub(super) fn proven_lie(trace: &Trace<'_>) -> Events {
    clearest(trace, |instance| {
        let lie = instance.lies().into_iter().next()?;
        let decided = instance.decisions(lie.last.record).find_map(|it| instance.quorum(it))?;
        let mut events = vec![instance.tell(&lie)?, decided, instance.proof(lie.last.record)?];
        events.order_by_key(KeyEvent::record);
        Some(events)
    })
}

/// A leader proposes two blocks, can certify only one, and the replicas decide that.
pub(super) fn certificate(trace: &Trace<'_>) -> Events {
    let needed = trace.cluster.voting.as_ref()?.needed;
    clearest(trace, |instance| {
        let lie = instance.lies().into_iter().find(|it| it.is_proposal)?;
        let (leader, later) = (lie.last.from, instance.records().after(lie.last.record));
        let certified = later.sent().find(|it| {
            it.from == leader
                && matches!(it.facts().tally, Some(Tally::Request(_)))
                && !instance.is_proposal(*it)
        })?;
        let value = instance.name(certified)?;
        let (rival, rivals_voters) = lie.sides.iter().find(|it| it.0 != value)?.clone();
        let votes = instance
            .records()
            .up_to(certified.record)
            .arrived()
            .filter(|it| it.to == leader && instance.name(*it) == Some(value));
        let voters = distinct(votes.map(|it| it.from).chain([leader]));
        (voters.len() >= needed && rivals_voters.len() + 1 < needed).then_some(())?;
        let is_of_value =
            |it: &&Record| trace.trigger(it).and_then(|it| instance.name(it)) == Some(value);
        let decisions: Vec<&Record> =
            instance.decisions(certified.record).filter(is_of_value).collect();
        let nodes = distinct(decisions.iter().filter_map(|it| it.who));
        Some(vec![
            instance.tell(&lie)?,
            trace.event(certified.record, Fact::Certifies { value, voters, rival })?,
            trace.event(decisions.last()?, Fact::Decides { value, nodes })?,
        ])
    })
}

/// Byzantine nodes complete one quorum at one correct node, and another at another.
pub(super) fn fork(trace: &Trace<'_>) -> Events {
    first_fork(trace, |instance, [one, other]| {
        let lie = instance.lies().into_iter().find(|it| it.last.record.id < one.id)?;
        let mut events = vec![instance.tell(&lie)?, instance.quorum(one)?, instance.quorum(other)?];
        events.extend(instance.proof(other));
        Some(events)
    })
}

/// Byzantine nodes split the votes in every round, so an instance is never decided.
pub(in crate::narration::walkthrough) fn deadlock(trace: &Trace<'_>) -> Events {
    let latest = trace.all().notes().rfind(|(record, note)| {
        matches!(note, P::Decided { .. }) && record.who.is_some_and(|node| trace.is_correct(node))
    });
    let silent_since = latest.map_or(trace.fault.onset, |(record, _)| record.at);
    if trace.session.clock().since(silent_since) <= STOPPED_AFTER {
        return None;
    }
    instances(trace).iter().find_map(|instance| {
        let lie = instance.lies().into_iter().next()?;
        if instance.decisions(lie.last.record).next().is_some() {
            return None;
        }
        let mut later = instance.records().after(lie.last.record).decisions();
        let (timeout, decision) = later.find(|(record, kind)| {
            matches!(kind, D::TimesOut(..)) && record.who.is_some_and(|node| trace.is_correct(node))
        })?;
        let (gave_up, waited) = trace.given_up(timeout)?;
        Some(vec![
            instance.tell(&lie)?,
            trace.event(timeout, timeout_fact(decision))?,
            trace.event(gave_up, waited)?.about(instance.topic),
        ])
    })
}

/// A traitor misreports a loyal commander's order, and the deceived lieutenant obeys the majority.
pub(super) fn outvoted_traitor(trace: &Trace<'_>) -> Events {
    clearest(trace, |instance| {
        let command = instance.records().sent().find(|it| instance.is_proposal(*it))?;
        (command.record.id > trace.fault.injected).then_some(())?;
        let (order, lie) = (instance.name(command)?, instance.lies().into_iter().next()?);
        let (_, deceived) = lie.sides.iter().find(|it| it.0 != order)?;
        let decision =
            instance.decisions(lie.last.record).find(|it| it.who == deceived.first().copied())?;
        let given = trace
            .event(command.record, Fact::Orders { order })
            .filter(|_| trace.is_correct(command.from));
        Some(
            given.into_iter().chain([instance.tell(&lie)?, instance.majority(decision)?]).collect(),
        )
    })
}

/// The commander gives two orders, an accomplice confirms both, and the loyal obey different ones.
pub(super) fn split_order(trace: &Trace<'_>) -> Events {
    first_fork(trace, |instance, [one, other]| {
        let lies = instance.lies();
        let [first, second, ..] = &lies[..] else { return None };
        Some(vec![
            instance.tell(first)?,
            instance.tell(second)?,
            instance.majority(one)?,
            instance.majority(other)?,
        ])
    })
}

/// Correct nodes decide one value although they have been lied to, and if possible in `topic`.
pub(super) fn agreement(trace: &Trace<'_>, topic: Topic) -> Option<KeyEvent> {
    let mut instances = instances(trace);
    instances.sort_by_cached_key(|instance| {
        let lies = instance.lies();
        (lies.is_empty(), !lies.iter().any(|lie| lie.is_proposal), instance.topic != topic)
    });
    instances.iter().find_map(|instance| {
        let lie = instance.lies().into_iter().next()?;
        let first = instance.decisions(lie.last.record).next()?;
        // After a change of leader, the lie is no longer in the picture.
        let voted = lie.last.record.at + Span(ROUND_HOPS * trace.session.hop().0);
        if lie.is_proposal && first.at > voted && trace.cluster.voting.is_some() {
            let last = instance.records().iter().rfind(|record| record.at <= voted)?;
            return trace.event(last, Fact::DecideNeither { liar: lie.last.from });
        }
        // By the time that a straggler decides, the others have forgotten the instance.
        let end = first.at + Span(STRAGGLER_HOPS * trace.session.hop().0);
        let decisions: Vec<&Record> =
            instance.decisions(lie.last.record).filter(|record| record.at <= end).collect();
        let nodes = distinct(decisions.iter().filter_map(|record| record.who));
        if nodes.len() < 2 {
            return None;
        }
        trace.event(decisions.last()?, Fact::Agree { nodes, liar: lie.last.from })
    })
}
