//! The complete trace of a run, with indexes that make it quick to search.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use faultlab_lab::{Scenario, Session, Trial};
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, Op, Outcome,
    ProcessState, ProtocolEvent, Record, Role, Slot, Span, TimedInput, TraceLevel,
};

/// `None` while a node is down.
type RoleAndEpoch = Option<(Role, u64)>;

/// A request of a client or monitor.
#[derive(Clone, Copy, Debug)]
pub struct RawRequest {
    pub id: Request,
    pub op: Op,
    pub called: (Instant, EventId),
    pub ended: Option<(Instant, EventId)>,
    /// `None` if the request is open, or its client gave up.
    pub outcome: Option<Outcome>,
}

impl RawRequest {
    pub const fn is_unanswered(&self) -> bool {
        self.ended.is_some() && self.outcome.is_none()
    }

    pub const fn is_rejected(&self) -> bool {
        matches!(self.outcome, Some(Outcome::Refused | Outcome::Busy))
    }

    pub fn latency(&self, now: Instant) -> Span {
        self.ended.map_or(now, |(at, _)| at).since(self.called.0)
    }

    pub fn has_ended_in(&self, (from, to): (Instant, Instant)) -> bool {
        self.ended.is_some_and(|(at, _)| from <= at && at <= to)
    }

    /// Returns the value that the request wrote or read. That of a missing key is 0.
    pub fn value(&self) -> Option<u64> {
        match (self.op, self.outcome) {
            (Op::Write { value, .. }, _) => Some(value),
            (_, Some(Outcome::Read(value))) => Some(value.unwrap_or(0)),
            _ => None,
        }
    }

    pub fn precedes(&self, other: &RawRequest) -> bool {
        self.outcome.is_some() && self.ended.is_some_and(|(_, end)| end < other.called.1)
    }
}

pub struct Trace {
    pub scenario: Scenario,
    pub records: Vec<Record>,
    pub signals: Vec<Signal>,
    pub end: Instant,
    pub requests: BTreeMap<Request, RawRequest>,
    /// The records whose first cause is a given record.
    effects: BTreeMap<EventId, Vec<EventId>>,
    /// The protocol events of each node, and its changes of process state.
    notes: BTreeMap<Address, Vec<EventId>>,
    lives: BTreeMap<Address, Vec<(EventId, ProcessState)>>,
    roles: BTreeMap<Address, Vec<(EventId, RoleAndEpoch)>>,
    applied: Vec<(EventId, FaultId)>,
    healed: BTreeMap<FaultId, EventId>,
    first_effects: BTreeMap<FaultId, EventId>,
}

fn latest<T: Copy>(changes: Option<&Vec<(EventId, T)>>, at: EventId) -> Option<T> {
    let changes = changes?;
    changes[..changes.partition_point(|(id, _)| *id <= at)].last().map(|(_, value)| *value)
}

impl Trace {
    pub fn of(session: &Session) -> Trace {
        let (inputs, end) = (session.journal().to_vec(), session.clock());
        Trace::of_inputs(session, inputs, end, TraceLevel::Everything)
    }

    pub(crate) fn of_inputs(
        session: &Session,
        inputs: Vec<TimedInput>,
        end: Instant,
        keep: TraceLevel,
    ) -> Trace {
        let (records, signals, requests, effects, notes) = Default::default();
        let (lives, roles, applied, healed, first_effects) = Default::default();
        let scenario = session.scenario().clone();
        let mut trial = Trial::with(&scenario, session.seed(), inputs, keep);
        #[rustfmt::skip]
        let mut trace = Trace {
            scenario, records, signals, end, requests, effects, notes, lives, roles, applied,
            healed, first_effects,
        };
        trial.run(end, |record, signals| {
            trace.index(record);
            trace.records.push(record.clone());
            trace.signals.extend_from_slice(signals);
            ControlFlow::Continue(())
        });
        let stalls = trial.oracles().verdicts(end).into_iter().filter(|it| it.count == 0);
        if keep != TraceLevel::Everything {
            trace.signals.extend(stalls.filter_map(|verdict| verdict.first).map(Signal::Raised));
        }
        trace
    }

    fn index(&mut self, record: &Record) {
        let (id, now) = (record.id, (record.at, record.id));
        if let Some(cause) = record.because.first() {
            self.effects.entry(cause.id()).or_default().push(id);
        }
        match (&record.what, record.who) {
            (EventKind::PrimitiveApplied { fault, .. }, _) => {
                return self.applied.push((id, *fault));
            }
            (EventKind::Healed(fault), _) => return self.healed.extend([(*fault, id)]),
            (EventKind::StateChanged(state), Some(who)) => {
                self.lives.entry(who).or_default().push((id, *state));
                let lost = (*state == ProcessState::Down).then_some((id, None));
                self.roles.entry(who).or_default().extend(lost);
            }
            (EventKind::Noted(note), Some(who)) => {
                self.notes.entry(who).or_default().push(id);
                if let ProtocolEvent::Role { role, epoch } = *note {
                    self.roles.entry(who).or_default().push((id, Some((role, epoch))));
                }
            }
            (&EventKind::Client(ClientReport::Called { call, op }), _) => {
                let id = (call.client, call.serial);
                self.requests
                    .insert(id, RawRequest { id, op, called: now, ended: None, outcome: None });
            }
            (
                EventKind::Client(
                    report @ (ClientReport::Returned { call, .. }
                    | ClientReport::Abandoned { call, .. }),
                ),
                _,
            ) => {
                let request = self.requests.get_mut(&(call.client, call.serial)).expect("it began");
                request.ended = Some(now);
                if let ClientReport::Returned { outcome, .. } = report {
                    request.outcome = Some(*outcome);
                }
            }
            _ => {}
        }
        for cause in &record.because {
            if let Ok(index) = self.applied.binary_search_by_key(&cause.id(), |(id, _)| *id) {
                self.first_effects.entry(self.applied[index].1).or_insert(id);
            }
        }
    }

    pub(crate) fn get(&self, id: EventId) -> &Record {
        &self.records[id.0 as usize]
    }

    pub fn between(&self, ids: Range<EventId>) -> &[Record] {
        &self.records[ids.start.0 as usize..ids.end.0 as usize]
    }

    /// Returns the records up to and including `id`.
    pub fn until(&self, id: EventId) -> &[Record] {
        &self.records[..=id.0 as usize]
    }

    pub fn cause(&self, record: &Record) -> Option<&Record> {
        Some(self.get(record.because.first()?.id()))
    }

    pub fn effects(&self, id: EventId) -> impl Iterator<Item = &Record> {
        self.effects.get(&id).into_iter().flatten().map(|id| self.get(*id))
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = Address> {
        (1..=self.scenario.nodes).map(Address::Node)
    }

    /// Iterates over the requests of clients, without the probes of monitors.
    pub fn client_requests(&self) -> impl Iterator<Item = &RawRequest> + Clone {
        self.requests.values().filter(|request| matches!(request.id.0, Address::Client(_)))
    }

    /// Iterates over a node's protocol events up to and including `at`.
    pub(crate) fn notes(
        &self,
        node: Address,
        at: EventId,
    ) -> impl DoubleEndedIterator<Item = (&Record, &ProtocolEvent)> {
        let all = self.notes.get(&node).map_or(&[][..], Vec::as_slice);
        all[..all.partition_point(|id| *id <= at)].iter().filter_map(|id| {
            let record = self.get(*id);
            let EventKind::Noted(note) = &record.what else { return None };
            Some((record, note))
        })
    }

    /// Iterates over the protocol events of all nodes up to and including `at`, node by node.
    pub fn all_notes(&self, at: EventId) -> impl Iterator<Item = (&Record, &ProtocolEvent)> {
        self.nodes().flat_map(move |node| self.notes(node, at))
    }

    pub(crate) fn life(&self, node: Address, at: EventId) -> ProcessState {
        latest(self.lives.get(&node), at).unwrap_or(ProcessState::Up)
    }

    pub(crate) fn is_overloaded(&self, node: Address, at: EventId) -> bool {
        let mut notes = self.notes(node, at);
        let latest = notes.rfind(|it| {
            matches!(it.1, ProtocolEvent::Overloaded { .. } | ProtocolEvent::OverloadCleared)
        });
        latest.is_some_and(|it| {
            *it.1 != ProtocolEvent::OverloadCleared && !self.has_crashed(node, it.0.id, at)
        })
    }

    pub(crate) fn has_crashed(&self, node: Address, after: EventId, until: EventId) -> bool {
        let mut lives = self.lives.get(&node).into_iter().flatten();
        lives.any(|(id, life)| *life == ProcessState::Down && after < *id && *id <= until)
    }

    pub fn role(&self, node: Address, at: EventId) -> Option<(Role, u64)> {
        latest(self.roles.get(&node), at).flatten()
    }

    /// Iterates over every role that a node took up to and including `at`.
    pub fn roles(&self, node: Address, at: EventId) -> impl Iterator<Item = (Role, u64)> {
        let all = self.roles.get(&node).into_iter().flatten();
        all.take_while(move |(id, _)| *id <= at).filter_map(|(_, role)| *role)
    }

    /// Iterates over all primitives that were ever applied.
    pub fn applied(&self) -> impl Iterator<Item = (&Record, FaultId, &FaultPrimitive)> {
        self.applied.iter().filter_map(|(id, fault)| match &self.get(*id).what {
            EventKind::PrimitiveApplied { primitive, .. } => {
                Some((self.get(*id), *fault, &**primitive))
            }
            _ => None,
        })
    }

    /// Iterates over the primitives in force at `at`, without those of faults that are dormant.
    pub(crate) fn primitives(&self, at: EventId) -> impl Iterator<Item = &FaultPrimitive> {
        let is_past = move |event: Option<&EventId>| event.is_some_and(|id| *id <= at);
        let active = self.applied().filter(move |(record, fault, _)| {
            record.id <= at
                && is_past(self.first_effects.get(fault))
                && !is_past(self.healed.get(fault))
        });
        active.map(|(.., primitive)| primitive)
    }

    /// Returns a node's log just after `at`.
    pub fn log(&self, node: Address, at: EventId) -> BTreeMap<u64, Slot> {
        let mut log = BTreeMap::new();
        // A node that restarts has only what it restores from its disk.
        let lives = self.lives.get(&node).map_or(&[][..], Vec::as_slice);
        let restarts = lives.windows(2).filter(|it| it[0].1 == ProcessState::Down && it[1].0 <= at);
        let restart = restarts.map(|it| it[1].0).max().unwrap_or_default();
        for (_, note) in self.notes(node, at).filter(|(record, _)| record.id > restart) {
            match note {
                ProtocolEvent::Appended { slot, entry } => drop(log.insert(*slot, *entry)),
                ProtocolEvent::Truncated { from } => drop(log.split_off(from)),
                ProtocolEvent::Restored(entries) => {
                    log = (1..).zip(entries.iter().copied()).collect();
                }
                _ => {}
            }
        }
        log
    }

    /// Returns the (sender, receiver) of every message between nodes that was both sent and
    /// delivered in a period.
    pub(crate) fn working_links(&self, period: Range<EventId>) -> BTreeSet<(Address, Address)> {
        let links = self.between(period.clone()).iter().filter_map(|record| match record.what {
            EventKind::Delivered { from: from @ Address::Node(_), .. } => {
                let to = record.who.filter(|to| to.is_node() && *to != from)?;
                // A message leaves only once the sender's disk has synced, so it can be sent in the
                // period although the sender composed it before.
                let handled = self.cause(self.cause(record)?)?;
                (handled.id > period.start).then_some((from, to))
            }
            _ => None,
        });
        links.collect()
    }
}
