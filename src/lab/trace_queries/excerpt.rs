//! The few records that show how one request or event came about, as the entries of a sequence diagram.

use std::collections::{BTreeMap, BTreeSet};

use super::exchanges::{self, Exchange, What};
use super::topics;
use crate::english;
use crate::lab::Session;
use crate::lab::text::decisions;
use crate::lab::text::values::ValueNames;
use crate::oracles::finding::format_rounded;
use crate::oracles::finding_facts::{self, Request};
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::Leadership;
use crate::protocols::message_facts::MessageFacts;
use crate::sim::client::CALL;
use crate::sim::collections::Sort;
use crate::sim::{
    Address, CallEvent, CallId, ClientReport, DropReason, EventId, EventKind, Instant, Op, Outcome,
    ProtocolEvent, Record, Span,
};

/// The most records that are searched for the effects of one.
const SEARCH_MAX: usize = 5_000;
/// The most causes that are followed, forwards or backwards.
const HOPS_MAX: usize = 24;
/// On a path of more messages than this, their copies to other nodes are left out.
const COPIED_HOPS_MAX: usize = 6;
/// The most messages that one attempt contributes.
const MESSAGES_MAX: usize = 14;
/// If a request has at most this many attempts, each is shown.
const ATTEMPTS_MAX: usize = 3;
/// The votes of one round arrive within this many hops.
const COUNTING_HOPS: u64 = 5;
/// A node sends a message at most this long after it handled the cause, once its disk has synced.
const SEND_DELAY_MAX: Span = Span::millis(50);

/// A growing selection of records.
#[derive(Clone)]
pub(crate) struct Excerpt<'a> {
    session: &'a Session,
    chosen: BTreeSet<EventId>,
    /// The sending of each write whose order is in question.
    rival_writes: BTreeSet<EventId>,
    /// Whether messages are labelled with the timestamps that they carry.
    pub has_timestamps: bool,
}

fn is_arrival(record: &Record) -> bool {
    matches!(record.what, EventKind::Delivered { .. } | EventKind::Withheld { .. })
}

pub(crate) fn is_message(record: &Record) -> bool {
    is_arrival(record) || matches!(record.what, EventKind::Sent { .. })
}

const fn is_giving_up(record: &Record) -> bool {
    matches!(record.what, EventKind::Client(ClientReport::GaveUp { .. }))
}

impl<'a> Excerpt<'a> {
    pub const fn new(session: &'a Session) -> Excerpt<'a> {
        Excerpt {
            session,
            chosen: BTreeSet::new(),
            rival_writes: BTreeSet::new(),
            has_timestamps: false,
        }
    }

    fn after(&self, first: EventId) -> impl Iterator<Item = &'a Record> + use<'a> {
        let session = self.session;
        (first.0..).map_while(move |id| session.record(EventId(id)))
    }

    fn cause(&self, record: &Record) -> Option<&'a Record> {
        self.session.record(record.because.first()?.id())
    }

    fn effects(&self, of: &'a Record) -> impl Iterator<Item = &'a Record> + use<'a> {
        let is_send = matches!(of.what, EventKind::Sent { .. });
        let later = self.after(of.id).take(SEARCH_MAX);
        let later = later.take_while(move |it| is_send || it.at.since(of.at) <= SEND_DELAY_MAX);
        let own = later.filter(move |it| it.because.first().is_some_and(|it| it.id() == of.id));
        own.take(if is_send { 1 } else { usize::MAX })
    }

    /// Adds a message that was sent, and its copies to other nodes.
    fn add_send(&mut self, send: &'a Record) {
        let name = |it: &Record| match it.what {
            EventKind::Sent { detail, .. } => Some(detail.kind.name),
            _ => None,
        };
        let copies = self.cause(send).into_iter().flat_map(|handler| self.effects(handler));
        let copies: Vec<_> =
            copies.filter(|it| name(it) == name(send)).chain([send]).take(MESSAGES_MAX).collect();
        let arrivals: Vec<_> =
            copies.into_iter().flat_map(|it| self.effects(it)).map(|it| it.id).collect();
        self.chosen.extend(arrivals);
    }

    /// Lists the messages and decisions that a record set off, the nearest first.
    fn consequences(&self, start: &'a Record, hops: usize) -> Vec<&'a Record> {
        let (mut found, mut front) = (Vec::new(), vec![start]);
        for _ in 0..hops {
            front =
                front.into_iter().flat_map(|it| self.effects(it)).take(MESSAGES_MAX * 2).collect();
            // A timer that the handler armed belongs to something else.
            front.retain(|it| !matches!(it.what, EventKind::Fired { .. } | EventKind::Client(_)));
            found.extend(front.iter().filter(|it| {
                is_arrival(it) || it.decision().is_some_and(|it| !it.1.kind.is_routine())
            }));
        }
        found.truncate(MESSAGES_MAX);
        found
    }

    /// Adds the messages that led to `end`, back to the record `first`.
    fn add_path(&mut self, end: &'a Record, first: EventId) {
        let path = std::iter::successors(Some(end), |it| self.cause(it)).take(HOPS_MAX);
        let sends = path
            .take_while(|it| it.id > first)
            .filter(|it| matches!(it.what, EventKind::Sent { .. }));
        let sends: Vec<_> = sends.collect();
        for send in &sends {
            if sends.len() <= COPIED_HOPS_MAX {
                self.add_send(send);
            } else {
                self.chosen.extend(self.effects(send).map(|it| it.id));
            }
        }
    }

    /// Returns the messages with which a client sent a request, and the record at which it ended.
    fn attempts(&self, called: &'a Record) -> (Vec<&'a Record>, Option<&'a Record>) {
        let request = finding_facts::request(called);
        let own = self.after(called.id).filter(|it| it.who == called.who);
        let (mut attempts, mut end) = (Vec::new(), None);
        for record in own.take(SEARCH_MAX) {
            match record.what {
                EventKind::Sent { detail, .. }
                    if detail.kind == &CALL
                        && request.is_some_and(|it| u64::from(it.1) == detail.values[0]) =>
                {
                    attempts.push(record);
                }
                EventKind::Client(ClientReport::Returned { .. } | ClientReport::GaveUp { .. })
                    if finding_facts::request(record) == request =>
                {
                    end = Some(record);
                    break;
                }
                _ => {}
            }
        }
        (attempts, end)
    }

    /// Adds a request, with the messages that led to its response.
    fn add_call(&mut self, called: &'a Record) -> EventId {
        let (attempts, end) = self.attempts(called);
        match end {
            Some(end) if is_giving_up(end) => _ = self.chosen.insert(end.id),
            Some(end) => self.add_path(end, called.id),
            None => {}
        }
        // A batch can carry the request, so that its own message is not on the path.
        attempts.last().inspect(|it| self.add_send(it));
        end.map_or(called.id, |it| it.id)
    }

    /// If `witnesses` has reads of different values, adds the writes of those values.
    pub fn add_rival_writes(&mut self, witnesses: &[EventId]) {
        let session = self.session;
        let value_read = |id: &EventId| match session.record(*id)?.what {
            EventKind::Client(ClientReport::Returned { outcome: Outcome::Read(value), .. }) => {
                Some((value?, *id))
            }
            _ => None,
        };
        let reads: BTreeMap<u64, EventId> = witnesses.iter().filter_map(value_read).collect();
        if reads.len() < 2 {
            return;
        }
        for (read, id) in reads {
            let mut earlier = (0..id.0).rev().map_while(|id| session.record(EventId(id)));
            let called = earlier.find(|it| matches!(it.what, EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. }) if value == read));
            if let Some(send) =
                called.and_then(|it| self.attempts(it).0.into_iter().rfind(|it| it.id < id))
            {
                self.add_send(send);
                self.rival_writes.insert(send.id);
            }
        }
    }

    /// Returns whether a record is at one of `nodes`, or is the arrival of a message from one.
    pub fn involves(&self, id: EventId, nodes: &[Address]) -> bool {
        self.session.record(id).is_some_and(|record| {
            let sender = match record.what {
                EventKind::Delivered { from, .. } | EventKind::Withheld { from, .. } => Some(from),
                _ => None,
            };
            record.who.into_iter().chain(sender).any(|it| nodes.contains(&it))
        })
    }

    /// Returns how long a message took to arrive, if that is far longer than usual.
    fn delay(&self, arrival: &Record) -> Option<Span> {
        let EventKind::Delivered { .. } = arrival.what else { return None };
        let usual = self.session.scenario().network.longest_latency();
        let took = arrival.at.since(self.cause(arrival)?.at);
        // In a script, the order of the rows shows a delay, and its length is arbitrary.
        (took.0 > 2 * usual.0 && !self.session.has_sentences()).then_some(took)
    }

    /// Adds a harmed request if one of its messages was lost or delayed at one of `nodes`, and
    /// returns that message's arrival. If `is_delay`, a loss does not count.
    pub fn add_trouble(
        &mut self,
        request: Request,
        began: Instant,
        nodes: &[Address],
        is_delay: bool,
    ) -> Option<EventId> {
        let (attempts, end) = self.attempts(self.find_call(request, began)?);
        let is_trouble = |it: &&Record| match it.what {
            EventKind::Withheld { .. } if is_delay => false,
            EventKind::Withheld { why: DropReason::Network | DropReason::Congested, .. } => false,
            EventKind::Withheld { why: DropReason::Down, .. } => {
                it.who.is_some_and(|to| nodes.contains(&to))
            }
            EventKind::Withheld { .. } => self.involves(it.id, nodes),
            _ => self.delay(it).is_some() && self.involves(it.id, nodes),
        };
        let chains = attempts.iter().take(MESSAGES_MAX).map(|it| self.consequences(it, 10));
        // The attempt that met the most trouble, or the first of several.
        let chain = chains.rev().max_by_key(|it| it.iter().copied().filter(is_trouble).count())?;
        let pointed = chain.iter().copied().find(is_trouble)?.id;
        self.chosen.extend(chain.iter().map(|it| it.id));
        if attempts.len() <= ATTEMPTS_MAX {
            attempts.iter().for_each(|it| self.add_send(it));
        }
        let ending = end.and_then(|it| if is_giving_up(it) { Some(it) } else { self.cause(it) });
        self.chosen.extend(ending.map(|it| it.id));
        Some(pointed)
    }

    /// Returns whether the selection has a lost message to or from each of `nodes`.
    pub fn shows_losses_of(&self, nodes: &[Address]) -> bool {
        let records = || self.chosen.iter().filter_map(|id| self.session.record(*id));
        nodes.iter().all(|node| records().any(|it| self.is_loss_of(it, *node)))
    }

    fn is_loss_of(&self, record: &Record, node: Address) -> bool {
        match record.what {
            EventKind::Withheld { why: DropReason::Down, .. } => record.who == Some(node),
            EventKind::Withheld { why: DropReason::Fault(_) | DropReason::LinkDown, .. } => {
                self.involves(record.id, &[node])
            }
            _ => false,
        }
    }

    /// Adds the first message between nodes that each of `nodes` loses from the record `since` on,
    /// and returns the earliest.
    pub fn add_losses(&mut self, since: EventId, nodes: &[Address]) -> Option<EventId> {
        let is_internal = |it: &&Record| {
            matches!(it.what, EventKind::Withheld { from, .. } if from.is_node())
                && it.who.is_some_and(Address::is_node)
        };
        let first_of = |node: &Address| {
            let mut losses = self.after(since).take(SEARCH_MAX).filter(is_internal);
            losses.find(|it| self.is_loss_of(it, *node)).map(|it| it.id)
        };
        let firsts: Vec<EventId> = nodes.iter().filter_map(first_of).collect();
        firsts.iter().for_each(|id| _ = self.add_event(*id, false));
        firsts.into_iter().min()
    }

    /// Returns the record at which a request began.
    fn find_call(&self, request: Request, began: Instant) -> Option<&'a Record> {
        let (mut low, mut high) = (self.session.memory_begins().0, self.session.next_record().0);
        while low < high {
            let middle = low.midpoint(high);
            if self.session.record(EventId(middle))?.at < began {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        let mut then = self.after(EventId(low)).take_while(|it| it.at == began);
        then.find(|it| finding_facts::request(it) == Some(request))
    }

    /// Adds a record with what prompted it, and if `is_alone` with what followed. Returns the
    /// record that stands for it in the chart.
    pub fn add_event(&mut self, id: EventId, is_alone: bool) -> Option<EventId> {
        let record = self.session.record(id)?;
        let (cause, hops) = (self.cause(record), if is_alone { 6 } else { 0 });
        let mut start = cause.filter(|it| it.who == record.who).unwrap_or(record);
        match &record.what {
            EventKind::Client(ClientReport::Called { .. }) => {
                return Some(self.add_call(record));
            }
            EventKind::Client(ClientReport::Returned { .. }) => {
                let earlier = (0..id.0).rev().map_while(|id| self.session.record(EventId(id)));
                let mut calls = earlier
                    .filter(|it| matches!(it.what, EventKind::Client(ClientReport::Called { .. })));
                let called = calls
                    .find(|it| finding_facts::request(it) == finding_facts::request(record))?;
                self.add_call(called);
                return cause.map(|it| it.id);
            }
            EventKind::Sent { .. } => {
                self.add_send(record);
                let arrival = self.effects(record).next()?;
                self.chosen.extend(self.consequences(arrival, hops).iter().map(|it| it.id));
                return Some(arrival.id);
            }
            EventKind::Delivered { .. } | EventKind::Withheld { .. } => start = record,
            _ => {}
        }
        match (&start.what, self.cause(start)) {
            (EventKind::Delivered { .. } | EventKind::Withheld { .. }, Some(send)) => {
                self.add_send(send);
                // After a long delay, the arrival is too far from the send for the search to find it.
                self.chosen.insert(start.id);
                let prompt = self.cause(send).filter(|it| is_alone && is_arrival(it));
                self.chosen.extend(prompt.map(|it| it.id));
            }
            // A timeout waits for the responses to what was sent when it was armed.
            (EventKind::Fired { .. }, Some(armed)) if is_alone => {
                let waited =
                    self.consequences(armed, 5).into_iter().chain([armed]).filter(|it| it.id < id);
                self.chosen.extend(waited.map(|it| it.id).collect::<Vec<_>>());
            }
            _ => {}
        }
        self.chosen.extend(self.consequences(start, hops.min(2)).iter().map(|it| it.id));
        self.chosen.insert(id);
        Some(id)
    }

    fn before(&self, last: EventId) -> impl Iterator<Item = &'a Record> + use<'a> {
        let session = self.session;
        (0..=last.0).rev().map_while(move |id| session.record(EventId(id)))
    }

    /// Adds the messages that a node has counted in a record: each sender's latest on that topic. They
    /// have the name `kind`, or else that of the message that prompted the record.
    pub fn add_counted(&mut self, id: EventId, kind: Option<&str>) {
        let Some(prompt) = topics::trigger(self.session, id) else { return };
        let EventKind::Delivered { detail: last, .. } = prompt.what else { return };
        let topic = topics::of(self.session, if kind.is_some() { id } else { prompt.id });
        let counting = Span(COUNTING_HOPS * self.session.hop().0);
        // A node that has fallen behind decides long after the votes have come.
        let is_recent = |record: &&Record| kind.is_some() || prompt.at.since(record.at) <= counting;
        let mut senders = BTreeSet::new();
        for record in self.before(prompt.id).take(SEARCH_MAX).take_while(is_recent) {
            if let EventKind::Delivered { from, detail } = record.what
                && record.who == prompt.who
                && detail.kind.name == kind.unwrap_or(last.kind.name)
                && topics::of(self.session, record.id) == topic
                && senders.insert(from)
            {
                self.chosen.insert(record.id);
            }
        }
    }

    /// Adds a record, and before it a request as its client sees it: the attempts and their
    /// responses. Returns the record that stands for it in the chart.
    pub fn add_attempts(&mut self, request: Request, id: EventId) -> Option<EventId> {
        let last = self.add_alone(id)?;
        let (client, serial) = request;
        for earlier in self.before(last) {
            if matches!(earlier.what, EventKind::Client(ClientReport::Called { .. }))
                && finding_facts::request(earlier) == Some(request)
            {
                break;
            }
            if is_arrival(earlier)
                && self.involves(earlier.id, &[client])
                && topics::of(self.session, earlier.id) == Topic::Request(client, serial)
            {
                self.chosen.insert(earlier.id);
            }
        }
        Some(last)
    }

    /// If a retry has brought back the value that `read` returns, adds the attempts of that write.
    pub fn add_repeated_write(&mut self, read: EventId) {
        let session = self.session;
        if let Some(again) =
            session.record(read).and_then(|read| super::repeated_write::before(session, read))
            && let Topic::Request(client, serial) = topics::of(session, again.id)
        {
            self.add_attempts((client, serial), again.id);
        }
    }

    /// Adds one record and nothing else. Returns the record that stands for it in the chart.
    pub fn add_alone(&mut self, id: EventId) -> Option<EventId> {
        let record = self.session.record(id)?;
        let is_send = matches!(record.what, EventKind::Sent { .. });
        let row = if is_send { self.effects(record).next()?.id } else { id };
        self.chosen.insert(row);
        Some(row)
    }

    /// Reads a record that has an entry in any diagram, and adds its delay and timestamp.
    fn labelled(&self, record: &Record, values: &ValueNames) -> Option<Exchange> {
        let mut entry = exchanges::exchange(self.session, record, values)?;
        let timestamp = match &record.what {
            EventKind::Delivered { detail, .. } | EventKind::Withheld { detail, .. } => {
                MessageFacts::of(detail, None).timestamp.filter(|it| self.has_timestamps && *it > 0)
            }
            _ => None,
        };
        let timestamp = timestamp.map(|it| format!(", timestamp {}", english::thousands(it)));
        // With one significant digit, the copies of a message keep one label, and so one row.
        let delay = self.delay(record).map(|Span(micros)| {
            let rounded = Span(micros - micros % 10_u64.pow(micros.ilog10()));
            format!(", took over {}", format_rounded(rounded))
        });
        for remark in timestamp.iter().chain(&delay) {
            entry.label.text.push_str(remark);
            entry.label.compact.push_str(remark);
        }
        Some(entry)
    }

    fn row(&self, record: &Record, values: &ValueNames) -> Option<Exchange> {
        let value = |key| {
            let value =
                CallId::of_key(key).and_then(|it| values.value_of(it)).map(|it| values.name(it));
            value.map(|it| format!(" {it}")).unwrap_or_default()
        };
        let terms = &self.session.scenario().protocol.entry().words;
        let label = match &record.what {
            EventKind::Forgot { .. } => "loses writes".to_owned(),
            EventKind::Corrupted { .. } => "bit flips".to_owned(),
            EventKind::Client(ClientReport::GaveUp { .. }) => "gives up".to_owned(),
            EventKind::Call(CallEvent::Failed { .. }) => "call fails".to_owned(),
            EventKind::Call(CallEvent::Decision(it)) => decisions::label(it.kind).to_owned(),
            EventKind::Noted(note) => match note {
                ProtocolEvent::Role { role, .. } => {
                    format!("becomes {}", terms.role(*role))
                }
                // Two rival blocks can begin with the same write.
                ProtocolEvent::Decided { .. }
                    if self.session.facts().leadership == Leadership::Rotating =>
                {
                    "decides".to_owned()
                }
                ProtocolEvent::Decided { entry, .. } => {
                    format!("decides{}", value(entry.value))
                }
                ProtocolEvent::Prepared { entry, .. } => {
                    format!("prepares{}", value(entry.value))
                }
                ProtocolEvent::Holds(_) | ProtocolEvent::Stored { .. } => "stores".to_owned(),
                ProtocolEvent::Found(_) => "takes over".to_owned(),
                ProtocolEvent::Voted { candidate, .. } => {
                    format!("{} {candidate}", terms.votes[0])
                }
                ProtocolEvent::Suspects(node) => format!("suspects {node}"),
                ProtocolEvent::Buries(node) => format!("declares {node} dead"),
                ProtocolEvent::TransactionVoted { yes, .. } => {
                    if *yes { "votes YES" } else { "votes NO" }.to_owned()
                }
                ProtocolEvent::TransactionEnded { commit, .. } => {
                    if *commit { "commits" } else { "aborts" }.to_owned()
                }
                _ => return None,
            },
            _ => return self.labelled(record, values),
        };
        // A decision comes before the messages that the same handler sends.
        let handled =
            self.cause(record).filter(|it| record.decision().is_some() && it.at == record.at);
        let at = handled.map_or(record.id, |it| it.id);
        Some(Exchange::event(at, record.who?, What::Other, label))
    }

    /// Returns the entries in the order of their arrival, each with its record.
    pub fn entries(&self, values: &ValueNames) -> Vec<(EventId, Exchange)> {
        let records = self.chosen.iter().filter_map(|id| self.session.record(*id));
        let mut all: Vec<_> =
            records.filter_map(|it| Some((it.id, self.row(it, values)?))).collect();
        // A message that seems to leave a crashed node was sent before the crash.
        let outlived: BTreeSet<EventId> =
            all.iter().filter_map(|it| self.outlived(&it.1)).collect();
        let added = outlived.difference(&self.chosen).filter_map(|id| self.session.record(*id));
        all.extend(added.filter_map(|it| Some((it.id, self.row(it, values)?))));
        all.order_by_key(|(id, it)| (it.at, *id));
        self.show_overlaps(&mut all);
        all
    }

    /// Gives a rival write a track if a response arrived while it was on its way. In a single row, it would
    /// seem to begin after that response.
    fn show_overlaps(&self, all: &mut [(EventId, Exchange)]) {
        let (mut response, mut rival) = (None, None);
        for (_, entry) in all {
            let What::Message(passage) = &mut entry.what else { continue };
            if !passage.to.is_node() {
                response = Some(entry.at);
            } else if self.rival_writes.contains(&passage.sent) {
                let earlier =
                    rival.replace((passage.sent, entry.at)).filter(|it| it.0 < passage.sent);
                // The track starts below the row of a write that was sent first.
                let start =
                    earlier.map_or(passage.sent, |it| passage.sent.max(EventId(it.1.0 + 1)));
                if !passage.is_delayed && response > Some(start) {
                    (passage.sent, passage.is_delayed) = (start, true);
                }
            }
        }
    }

    /// Returns the record at which a message's sender stopped, if the message was on its way then.
    fn outlived(&self, message: &Exchange) -> Option<EventId> {
        let on_its_way = self.after(message.passage()?.sent).take_while(|it| it.id < message.at);
        let mut lives = on_its_way.filter(|it| matches!(it.what, EventKind::Life(_)));
        lives.find(|it| it.who == Some(message.who)).map(|it| it.id)
    }
}
