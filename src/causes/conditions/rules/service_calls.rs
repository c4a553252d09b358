//! Detects problems in the calls between the services of a service graph.

use std::collections::{BTreeMap, BTreeSet};

use super::Rule;
use super::overload::TrafficMeter;
use super::pool_waits::PoolWaits;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::lab::Scenario;
use crate::lab::scenario::ServiceGraph;
use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::trace_queries::in_flight_calls::{Call, OpenCalls, Response};
use crate::sim::collections::SmallMap;
use crate::sim::trace::CallLeg;
use crate::sim::{
    Address, CallEvent, CallFailure, EventId, EventKind, InstanceEvent, ProcessState,
    ProtocolEvent, Rate, Record,
};

#[derive(Debug)]
pub(super) struct Services {
    layout: ServiceGraph,
    calls: OpenCalls,
    /// Request rate and latency for each (caller, callee) pair of services. A service is identified
    /// by the address of its first instance.
    meters: BTreeMap<(Address, Address), TrafficMeter>,
    pools: PoolWaits,
    /// The index in the log of each start-up that is in progress.
    starting: SmallMap<Address, usize>,
    /// The instances that an autoscaler has added and not yet removed.
    added: BTreeSet<Address>,
    /// The handlers of calls that no instance took on. Retrying such a call repeats no work.
    turned_away: BTreeSet<EventId>,
}

impl Services {
    pub fn new(scenario: &Scenario) -> Option<Services> {
        let layout = scenario.service_graph()?;
        let calls = OpenCalls::new(layout.clone());
        Some(Services {
            layout,
            calls,
            meters: BTreeMap::new(),
            pools: PoolWaits::default(),
            starting: SmallMap::new(),
            added: BTreeSet::new(),
            turned_away: BTreeSet::new(),
        })
    }

    /// Returns the address that identifies a node's service, which is that of its first instance. A
    /// client's address is returned unchanged.
    fn service_address(&self, who: Address) -> Address {
        self.layout.of(who).map_or(who, |service| Address::Node(service.first))
    }

    /// Handles the end of a slow call. Logs worker exhaustion if all of the caller's workers were
    /// blocked, mostly on the same service.
    fn note_blocked_workers(&self, seen: &Observation<'_>, call: Call, log: &mut ConditionLog) {
        if let Some((workers, since)) = self.calls.pool_exhaustion(call, seen.record.at) {
            let fact =
                Fact::between(call.caller, call.callee, ConditionKind::WorkersBlocked { workers });
            log.add_sample(fact, seen.record, since, seen.record.at.since(since).0);
        }
    }

    /// Logs workers whose calls hang without a timeout, so that no end of a call reveals them.
    fn note_stuck_workers(&self, seen: &Observation<'_>, node: Address, log: &mut ConditionLog) {
        if seen.cluster.impairment(node).is_none()
            && let Some((workers, call)) = self.calls.stuck_workers(node, seen.record.at)
        {
            let fact = Fact::between(node, call.callee, ConditionKind::WorkersBlocked { workers });
            log.add_sample(fact, seen.record, call.sent, seen.record.at.since(call.sent).0);
        }
    }

    fn on_response(&mut self, seen: &Observation<'_>, response: Response, log: &mut ConditionLog) {
        let (record, call @ Call { caller, callee, .. }) = (seen.record, response.call);
        let (impairment, latency) = (seen.cluster.impairment(callee), record.at.since(call.sent));
        if response.is_late {
            let is_busy = seen.cluster.overloaded.contains(&callee)
                || self.calls.blocked_workers(callee).is_some();
            if impairment.is_none() && is_busy && latency.0 > call.timeout.0 * 3 / 2 {
                log.add_sample(
                    Fact::at_node(callee, ConditionKind::WastedWork),
                    record,
                    record.at,
                    latency.0,
                );
            }
            return;
        }
        let path = (self.service_address(caller), self.service_address(callee));
        let Some(normal) = self.meters.entry(path).or_default().record_response(seen, latency)
        else {
            // A queue keeps its consumers busy, so even a small slowdown costs them throughput.
            if impairment == Some(Impairment::Slow) && self.layout.is_consumer(caller) {
                self.note_blocked_workers(seen, call, log);
            }
            return;
        };
        // Log a slow response only if the callee is impaired, or if a call between services took
        // over 12 times the normal latency. Any other slow response is either ordinary tail latency
        // or the very failure that is being explained, so it is not a cause.
        if caller.is_node() && latency.0 > normal.0 * 12
            || self.layout.is_consumer(caller)
            || impairment.is_some()
        {
            let fact =
                Fact::between(callee, caller, ConditionKind::SlowResponses { impairment, normal });
            log.add_sample(fact, record, call.sent, latency.0);
            self.note_blocked_workers(seen, call, log);
        }
        self.note_pool_waits(record, callee, log);
        self.note_queue(seen, callee, log);
    }

    fn note_queue(&self, seen: &Observation<'_>, node: Address, log: &mut ConditionLog) {
        let is_working = matches!(seen.cluster.impairment(node), None | Some(Impairment::Slow));
        if is_working && self.calls.queues_for_own_work(node) {
            log.add_event(Fact::at_node(node, ConditionKind::Queueing), seen.record);
        }
    }

    /// Returns whether a call is limited by its dependency's timeout, and not by a deadline, a
    /// probe's timeout or a queue's visibility timeout.
    fn has_own_timeout(&self, call: Call) -> bool {
        let dependency = self.layout.dependency(call.caller, call.callee);
        dependency.is_some_and(|(service, index)| service.need(index).timeout == call.timeout)
    }

    fn on_timeout(&mut self, seen: &Observation<'_>, call: Call, log: &mut ConditionLog) {
        let Call { caller, callee, timeout, .. } = call;
        let is_cut = !seen.cluster.are_linked(caller, callee);
        let impairment = seen.cluster.impairment(callee).filter(|_| !is_cut);
        let is_healthy = impairment.is_none() && !is_cut;
        let is_too_slow = self.layout.of(callee).is_some_and(|it| it.often_exceeds(timeout));
        if caller.is_node() || !is_healthy || is_too_slow {
            let kind = ConditionKind::Timeouts { impairment, is_cut, timeout };
            log.add_event(Fact::between(callee, caller, kind), seen.record);
            self.note_blocked_workers(seen, call, log);
        }
        if let Some(inner) =
            self.calls.blocking_call(callee, timeout, seen.record.at).filter(|_| is_healthy)
        {
            if self.has_own_timeout(call) && self.has_own_timeout(inner) {
                let kind = ConditionKind::StillWaiting {
                    caller_timeout: timeout,
                    callee_timeout: inner.timeout,
                };
                log.add_event(Fact::between(callee, inner.callee, kind), seen.record);
            }
        } else if caller != callee && !is_cut {
            self.note_queue(seen, callee, log);
        }
    }

    /// Handles the failure of an attempt, which was sent to `instance` if there is one.
    fn on_attempt_failed(
        &mut self,
        seen: &Observation<'_>,
        (caller, service): (Address, Address),
        instance: Option<Address>,
        why: CallFailure,
        log: &mut ConditionLog,
    ) {
        let is_timeout = matches!(why, CallFailure::Timeout | CallFailure::Deadline);
        if is_timeout || why == CallFailure::PoolTimeout {
            self.note_pool_waits(seen.record, caller, log);
        }
        if let Some(callee) = instance {
            self.note_pool_waits(seen.record, callee, log);
            if is_timeout
                && let Some(call) = self.calls.time_out_oldest(caller, callee, seen.record.at)
            {
                return self.on_timeout(seen, call, log);
            }
        }
        self.on_call_failed(seen, (caller, instance.unwrap_or(service)), why, log);
    }

    fn on_call_failed(
        &self,
        seen: &Observation<'_>,
        (caller, callee): (Address, Address),
        why: CallFailure,
        log: &mut ConditionLog,
    ) {
        let (record, impairment) = (seen.record, seen.cluster.impairment(callee));
        let has_errors = self.layout.of(callee).is_some_and(|it| it.spec.error_rate > Rate::NEVER);
        let is_origin = match why {
            CallFailure::Error => impairment.is_some() || has_errors,
            CallFailure::Refused => impairment.is_some(),
            // Treat the callee as the origin of any other failure, except a timeout or a rejection
            // due to overload. The overload oracle already reports such rejections.
            why => ![CallFailure::Overloaded, CallFailure::Timeout].contains(&why),
        };
        log.add_event(
            Fact::between(callee, caller, ConditionKind::CallsFail { reason: why, is_origin }),
            record,
        );
        if let Some(percent) = self.calls.excess_share(callee).filter(|_| impairment.is_some()) {
            log.add_sample(
                Fact::at_node(callee, ConditionKind::AttractsTraffic),
                record,
                record.at,
                percent,
            );
        }
    }

    fn on_instance_event(&mut self, record: &Record, event: InstanceEvent, log: &mut ConditionLog) {
        let Some(who) = record.who else { return };
        let fact = |event| Fact::at_node(who, ConditionKind::InstanceChange(event));
        match event {
            InstanceEvent::Restarted(_) => {
                self.calls.remove_caller(who);
                log.add_event(fact(event), record);
            }
            InstanceEvent::Starting if !self.starting.contains_key(&who) => {
                self.starting.extend(log.open(fact(event), record, None).map(|it| (who, it)));
            }
            InstanceEvent::Started | InstanceEvent::Standby => {
                self.starting.remove(&who).into_iter().for_each(|it| log.close(it, record));
                if event == InstanceEvent::Standby && self.added.remove(&who) {
                    log.add_event(fact(event), record);
                }
            }
            InstanceEvent::Added { .. } => {
                self.added.insert(who);
                log.add_event(fact(InstanceEvent::Added { replicas: 0 }), record);
            }
            _ => {}
        }
    }

    /// Logs the exhausted pools of an instance, at a record that shows harm to one of its requests.
    fn note_pool_waits(&self, record: &Record, node: Address, log: &mut ConditionLog) {
        for fact in self.pools.facts(node, &self.layout, &self.calls) {
            log.add_event(fact, record);
        }
    }

    fn on_enqueued(&self, seen: &Observation<'_>, queue: Address, log: &mut ConditionLog) {
        let consumers = self.layout.of(queue).into_iter().flat_map(|it| &it.needs);
        for node in consumers.flat_map(|it| self.layout.parts[*it].copies()) {
            self.note_stuck_workers(seen, node, log);
        }
    }
}

impl Rule for Services {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        // A monitor's probes are neither users' requests nor calls between services.
        let Some(who) = record.who.filter(|who| !matches!(who, Address::Monitor(_))) else {
            return;
        };
        match record.what.call_leg() {
            // This is the request of a health check.
            Some(CallLeg::Request(to, _))
                if to == who && self.layout.dependency(who, to).is_none() => {}
            Some(CallLeg::Request(to, call)) => {
                self.calls.send((who, call), to, record.at);
                let path = (self.service_address(who), self.service_address(to));
                if let Some(rise) = self.meters.entry(path).or_default().count_request(seen) {
                    rise.log(Some(path), record, log);
                }
            }
            Some(CallLeg::Response(from, call)) => {
                if let Some(response) = self.calls.respond((who, call), from) {
                    self.on_response(seen, response, log);
                }
            }
            None => {}
        }
        match record.what {
            EventKind::Call(CallEvent::Failed { service, instance, why }) => {
                self.on_attempt_failed(seen, (who, service), instance, why, log);
                instance.inspect(|it| self.note_stuck_workers(seen, *it, log));
                if why == CallFailure::Refused || !why.is_sent() {
                    self.turned_away.extend(record.because.first().map(|it| it.id()));
                }
            }
            EventKind::Call(
                event
                @ (CallEvent::Skipped { service } | CallEvent::FellBack { from: service, .. }),
            ) => {
                let has_fallback = matches!(event, CallEvent::FellBack { .. });
                let kind = ConditionKind::DependencySkipped { has_fallback };
                log.add_event(Fact::between(who, service, kind), record);
            }
            EventKind::Call(CallEvent::Enqueued { .. }) => self.on_enqueued(seen, who, log),
            // An equivocating node runs a second copy, which starts while the first one serves.
            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Starting))
                if seen.cluster.byzantine_nodes().contains(&who) => {}
            EventKind::Noted(ProtocolEvent::Instance(it)) => {
                self.on_instance_event(record, it, log);
            }
            EventKind::Fired { timer } if TimerPurpose::of(timer) == Some(TimerPurpose::Retry) => {
                let armed = record.because.first().map(|it| it.id());
                let is_repeat = !armed.is_some_and(|it| self.turned_away.remove(&it));
                let mut own =
                    self.meters.iter().filter(|(path, _)| path.0 == self.service_address(who));
                if is_repeat && own.any(|(_, meter)| meter.is_rate_high(record.at)) {
                    log.add_event(Fact::at_node(who, ConditionKind::Retries), record);
                }
            }
            EventKind::Life(ProcessState::Down) => {
                self.calls.remove_caller(who);
                self.added.remove(&who);
            }
            _ => {}
        }
        self.pools.observe(record, &self.layout, &self.calls);
    }
}
