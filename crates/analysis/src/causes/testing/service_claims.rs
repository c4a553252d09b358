//! Checks the sentences about the calls, workers and instances of a service graph.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{
    Address, CallEvent, CallFailure, ClientReport, EventId, EventKind, InstanceEvent, MessageClass,
    ProbeFailure, ProcessState, ProtocolEvent, Record, Span,
};

use super::conditions::Claim;
use crate::causes::conditions::condition_kind::Stay;
use crate::causes::conditions::impairment::Impairment;

/// No call of the sweep's service graphs stays open longer than this.
const CALL_AGE_MAX: Span = Span::secs(10);

impl Claim<'_> {
    fn is_same_service(&self, one: Address, other: Address) -> bool {
        let graph = self.trace.scenario.service_graph().expect("a service graph");
        graph.index_of(one) == graph.index_of(other)
    }

    /// Lists the (caller, callee) of the calls that no response had reached before this record.
    fn unanswered_calls(&self) -> Vec<(Address, Address)> {
        let (mut answered, mut open) = (BTreeSet::new(), Vec::new());
        for record in self.recent(CALL_AGE_MAX).skip(1) {
            match (&record.what, record.who) {
                (EventKind::Delivered { from, detail }, Some(caller))
                    if detail.kind.nature == MessageClass::Reply =>
                {
                    answered.insert((caller, *from, detail.values[0]));
                }
                (EventKind::Sent { to, detail }, Some(caller))
                    if detail.kind.nature == MessageClass::Request
                        && !answered.remove(&(caller, *to, detail.values[0])) =>
                {
                    open.push((caller, *to));
                }
                _ => {}
            }
        }
        open
    }

    fn count_calls_to_peer(&self) -> usize {
        let own = self.unanswered_calls().into_iter().filter(|(caller, _)| *caller == self.node);
        let mut callees: BTreeMap<Address, usize> = BTreeMap::new();
        own.for_each(|(_, callee)| *callees.entry(callee).or_default() += 1);
        callees.into_iter().filter(|it| self.is_same_service(it.0, self.peer)).map(|it| it.1).sum()
    }

    fn is_failed_call(&self, record: &Record) -> bool {
        matches!(record.what, EventKind::Call(CallEvent::Failed { instance, .. })
            if instance == Some(self.node))
    }

    pub(crate) fn is_still_waiting(&self, outer: Span, inner: Span) -> bool {
        let graph = self.trace.scenario.service_graph().expect("a service graph");
        let timeout = |from, to| {
            graph
                .caller_and_dependency(from, to)
                .map(|(it, index)| it.dependency_spec(index).timeout)
        };
        self.record.who.is_some_and(|caller| timeout(caller, self.node) == Some(outer))
            && timeout(self.node, self.peer) == Some(inner)
            && self.is_failed_call(self.record)
            && self.count_calls_to_peer() > 0
    }

    pub(crate) fn responds_too_late(&self) -> bool {
        let gave_up = |it: &Record| self.is_failed_call(it) && it.who == self.record.who;
        matches!(self.record.what, EventKind::Delivered { from, .. } if from == self.node)
            && self.recent(Span(self.size)).any(gave_up)
    }

    pub(crate) fn workers_wait(&self, workers: u32) -> bool {
        self.count_calls_to_peer() * 2 > workers as usize
    }

    pub(crate) fn call_fails(&self, reason: CallFailure) -> bool {
        matches!(self.record.what, EventKind::Call(CallEvent::Failed { service, instance, why })
            if why == reason && instance.unwrap_or(service) == self.node)
            && self.is_at(self.peer)
    }

    pub(crate) fn has_more_requests_than_workers(&self) -> bool {
        let graph = self.trace.scenario.service_graph().expect("a service graph");
        let inbound = self.unanswered_calls().iter().filter(|it| it.1 == self.node).count();
        graph.service_of(self.node).is_some_and(|service| inbound > service.spec.workers as usize)
            && self.trace.life(self.node, self.record.id) == ProcessState::Up
    }

    pub(crate) fn gets_its_share(&self) -> bool {
        let graph = self.trace.scenario.service_graph().expect("a service graph");
        // Neither a monitor's probes nor an instance's own health checks pass the load balancer.
        let records = self.trace.until(self.record.id).iter();
        let records = records.filter(|record| !matches!(record.who, Some(Address::Monitor(_))));
        let callees = records.filter_map(|record| match record.what {
            EventKind::Sent { to, detail }
                if detail.kind.nature == MessageClass::Request && record.who != Some(to) =>
            {
                Some(to)
            }
            _ => None,
        });
        let callees: Vec<_> =
            callees.filter(|to| graph.index_of(*to) == graph.index_of(self.node)).collect();
        let percent =
            |calls: &[Address]| calls.iter().filter(|to| **to == self.node).count() as u64 / 2;
        callees.windows(200).any(|calls| percent(calls) >= self.size)
    }

    pub(crate) fn skips_dependency(&self, has_fallback: bool) -> bool {
        self.is_at(self.node)
            && match self.record.what {
                EventKind::Call(CallEvent::Skipped { service }) => {
                    service == self.peer && !has_fallback
                }
                EventKind::Call(CallEvent::FellBack { from, .. }) => {
                    from == self.peer && has_fallback
                }
                _ => false,
            }
    }

    pub(crate) fn instance_changes(&self, event: InstanceEvent) -> bool {
        // An instance that serves a request reports no failure to its caller.
        let serves = |it: &Record| {
            matches!(it.what, EventKind::Client(ClientReport::Saw(sample))
                if sample.answered && sample.node == self.node)
                && self
                    .trace
                    .cause(it)
                    .and_then(|it| self.trace.cause(it))
                    .is_some_and(|it| it.id > self.record.id)
        };
        match self.note_by(self.node) {
            Some(ProtocolEvent::Instance(InstanceEvent::Added { .. })) => {
                matches!(event, InstanceEvent::Added { .. })
            }
            // An instance that is removed still finishes the requests that it has.
            Some(ProtocolEvent::Instance(InstanceEvent::Standby)) => {
                event == InstanceEvent::Standby
            }
            note => {
                note == Some(&ProtocolEvent::Instance(event))
                    && !self.trace.between(self.period.clone()).iter().any(serves)
            }
        }
    }

    /// Returns, for each caller that has judged the node by `at`, whether it is in its rotation.
    fn rotations(&self, at: EventId) -> BTreeMap<Option<Address>, bool> {
        let judgements = self.trace.until(at).iter().filter_map(|it| match it.what {
            EventKind::Noted(ProtocolEvent::Suspects(node)) => Some((node, it.who, false)),
            EventKind::Noted(ProtocolEvent::Trusts(node)) => Some((node, it.who, true)),
            EventKind::Client(ClientReport::HealthChanged { node, healthy, .. })
                if matches!(it.who, Some(Address::Client(_))) =>
            {
                Some((node, it.who, healthy))
            }
            _ => None,
        });
        judgements.filter(|it| it.0 == self.node).map(|it| (it.1, it.2)).collect()
    }

    pub(crate) fn is_in_rotation(&self) -> bool {
        let is_in =
            |callers: BTreeMap<_, bool>| callers.is_empty() || callers.values().any(|it| *it);
        self.ends().into_iter().all(|at| is_in(self.rotations(at)))
    }

    pub(crate) fn stays_in_rotation(&self, impairment: Impairment, stay: Stay) -> bool {
        let began_before = self.is_impaired(self.node, impairment, EventId(self.record.id.0 - 1));
        let end = self.trace.records.get(self.period.end.0 as usize);
        let is_removed = end.is_some_and(|end| self.rotations(end.id).values().any(|is_in| !is_in));
        match stay {
            Stay::Throughout => !is_removed,
            Stay::UntilRemoved => is_removed && !began_before,
            Stay::Partly => true,
        }
    }

    pub(crate) fn is_reported_by_monitor(&self) -> bool {
        let mut earlier = self.trace.until(self.record.id).iter().rev();
        let latest = earlier.find_map(|record| match record.what {
            EventKind::Client(ClientReport::HealthChanged { node, healthy, .. })
                if node == self.node && record.who == Some(self.peer) =>
            {
                Some(healthy)
            }
            _ => None,
        });
        matches!(self.peer, Address::Monitor(_)) && latest == Some(false)
    }

    pub(crate) fn waits_for_pool(&self, connections: u32) -> bool {
        let graph = self.trace.scenario.service_graph().expect("a service graph");
        let (caller, index) =
            graph.caller_and_dependency(self.node, self.peer).expect("a dependency");
        let need = caller.dependency_spec(index);
        let mut notes = self.trace.notes(self.node, self.record.id).map(|(_, note)| note);
        let load = notes.rfind(|note| {
            use ProtocolEvent::{OverloadCleared, Overloaded, PoolExhausted};
            matches!(note, PoolExhausted { .. } | Overloaded { .. } | OverloadCleared)
        });
        need.pool == connections
            && load.is_some_and(|note| *note != ProtocolEvent::OverloadCleared)
            && (need.hold_connection || self.count_calls_to_peer() >= connections as usize)
    }

    pub(crate) fn is_out_of_rotation(&self, reason: ProbeFailure) -> bool {
        let has_failed = self.trace.until(self.record.id).iter().any(|it| {
            matches!(it.what, EventKind::Call(CallEvent::ProbeFailed { why, .. }) if why == reason)
                && it.who == Some(self.node)
        });
        has_failed
            && self.ends().into_iter().all(|at| {
                self.trace.life(self.node, at) == ProcessState::Up
                    && self.rotations(at).values().any(|it| !it)
            })
    }
}
