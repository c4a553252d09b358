//! Detects problems in the calls between the services of a service graph: slow responses, timeouts,
//! failed calls, blocked workers, retry storms, and instances that restart or are scaled.
//!
//! Each service runs as one or more *instances*, which are the nodes of the simulation. An instance
//! has a fixed number of workers, and a worker is blocked while it waits for a call of its own.
//!
//! Each trace record goes through three stages. `track_calls` pairs requests with responses,
//! `observe_event` handles failures, retries and instance changes, and `PoolWaits` follows the
//! connection pools.
//!
//! A caller is a client, or an instance (`is_node`). In a fact about slow, failed or timed-out
//! calls, the callee comes first and the caller second. In one about waiting, the waiting instance
//! comes first and its dependency second.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Scenario;
use faultlab_lab::trace_queries::in_flight_calls::{Call, CallKey, OpenCalls, Response};
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::trace::CallLeg;
use faultlab_sim::{
    Address, CallEvent, CallFailure, EventId, EventKind, InstanceEvent, ProcessState,
    ProtocolEvent, Rate, Record,
};

use super::Rule;
use super::overload::TrafficMeter;
use super::pool_waits::PoolWaits;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::trace::index::first_cause;

/// A slow response from a healthy service is logged only if it takes more than this many times
/// the normal latency.
const VERY_SLOW_FACTOR: u64 = 12;

#[derive(Debug)]
pub(super) struct Services {
    graph: ServiceGraph,
    calls: OpenCalls,
    /// Request rate and latency for each (caller, callee) pair of services. A service is identified
    /// by the address of its first instance.
    meters: BTreeMap<(Address, Address), TrafficMeter>,
    pools: PoolWaits,
    /// The index in the log of each start-up that is in progress.
    starting: SmallMap<Address, usize>,
    /// The instances that an autoscaler has added and not yet removed.
    added: BTreeSet<Address>,
    /// The events that callers were handling when a call failed without any instance accepting it.
    /// Retrying such a call repeats no work.
    unaccepted_calls: BTreeSet<EventId>,
}

impl Rule for Services {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let record = observation.record;
        let Some(node) = record.who else { return };
        // A monitor's probes are neither users' requests nor calls between services.
        if matches!(node, Address::Monitor(_)) {
            return;
        }
        self.track_calls(observation, node, log);
        self.observe_event(observation, node, log);
        self.pools.observe(record, &self.graph, &self.calls);
    }
}

impl Services {
    pub(crate) fn new(scenario: &Scenario) -> Option<Services> {
        let graph = scenario.service_graph()?;
        let calls = OpenCalls::new(graph.clone());
        Some(Services {
            graph,
            calls,
            meters: BTreeMap::new(),
            pools: PoolWaits::default(),
            starting: SmallMap::new(),
            added: BTreeSet::new(),
            unaccepted_calls: BTreeSet::new(),
        })
    }

    /// Handles a request that `caller` sends, or a response that it receives.
    fn track_calls(
        &mut self,
        observation: &Observation<'_>,
        caller: Address,
        log: &mut ConditionLog,
    ) {
        let record = observation.record;
        match record.what.call_leg() {
            Some(CallLeg::Request(callee, call_id)) => {
                let is_health_check =
                    callee == caller && self.graph.caller_and_dependency(caller, callee).is_none();
                if !is_health_check {
                    self.calls.send(CallKey { caller, id: call_id }, callee, record.at);
                    self.count_request(observation, caller, callee, log);
                }
            }
            Some(CallLeg::Response(callee, call_id)) => {
                match self.calls.respond(CallKey { caller, id: call_id }, callee) {
                    Some(Response { call, is_late: true }) => {
                        self.on_late_response(observation, call, log);
                    }
                    Some(Response { call, is_late: false }) => {
                        self.on_response(observation, call, log);
                    }
                    None => {}
                }
            }
            None => {}
        }
    }

    fn observe_event(
        &mut self,
        observation: &Observation<'_>,
        node: Address,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        match record.what {
            EventKind::Call(CallEvent::Failed { service, instance, why: reason }) => {
                let failure = FailedCall { caller: node, service, instance, reason };
                self.on_attempt_failed(observation, failure, log);
            }
            EventKind::Call(CallEvent::Skipped { service }) => {
                let kind = ConditionKind::DependencySkipped { has_fallback: false };
                log.add_event(Fact::between(node, service, kind), record);
            }
            EventKind::Call(CallEvent::FellBack { from: service, .. }) => {
                let kind = ConditionKind::DependencySkipped { has_fallback: true };
                log.add_event(Fact::between(node, service, kind), record);
            }
            EventKind::Call(CallEvent::Enqueued { .. }) => self.on_enqueued(observation, node, log),
            // An equivocating node runs a second copy, which starts while the first one serves.
            EventKind::Noted(ProtocolEvent::Instance(InstanceEvent::Starting))
                if cluster.byzantine_nodes().contains(&node) => {}
            EventKind::Noted(ProtocolEvent::Instance(event)) => {
                self.on_instance_event(record, node, event, log);
            }
            EventKind::Fired { timer } if TimerPurpose::of(timer) == Some(TimerPurpose::Retry) => {
                self.on_retry(record, node, log);
            }
            EventKind::StateChanged(ProcessState::Down) => {
                self.calls.remove_caller(node);
                self.added.remove(&node);
            }
            _ => {}
        }
    }

    /// Counts a request, and logs a rise in the rate at which one service calls the other.
    fn count_request(
        &mut self,
        observation: &Observation<'_>,
        caller: Address,
        callee: Address,
        log: &mut ConditionLog,
    ) {
        let Some(rise) = self.meter(caller, callee).count_request(observation) else { return };
        let fact =
            Fact::between(self.service_address(callee), self.service_address(caller), rise.kind());
        log.add_sample(fact, observation.record, rise.since, rise.requests);
    }

    /// Handles a response that arrives after its caller has timed out. Logs it as wasted work if it
    /// took over 1.5 times the timeout, and the callee is busy but has no fault of its own.
    fn on_late_response(&self, observation: &Observation<'_>, call: Call, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let callee = call.callee;
        let latency = record.at.since(call.sent);
        let is_very_late = latency.0 > call.timeout.0 * 3 / 2;
        let is_busy =
            cluster.overloaded.contains(&callee) || self.calls.blocked_workers(callee).is_some();
        if is_very_late && is_busy && cluster.impairment(callee).is_none() {
            let fact = Fact::at_node(callee, ConditionKind::WastedWork);
            log.add_sample(fact, record, record.at, latency.0);
        }
    }

    /// Handles a response that arrives before its timeout. If it is much slower than before the
    /// first fault, logs it and what the callee was waiting for.
    fn on_response(&mut self, observation: &Observation<'_>, call: Call, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Call { caller, callee, .. } = call;
        let impairment = cluster.impairment(callee);
        let latency = record.at.since(call.sent);
        let normal_if_slow = self.meter(caller, callee).record_response(observation, latency);
        let Some(normal) = normal_if_slow else {
            // A queue keeps its consumers busy, so even a small slowdown costs them throughput.
            if impairment == Some(Impairment::Slow) && self.graph.is_consumer(caller) {
                self.log_blocked_workers(record, call, log);
            }
            return;
        };

        // Log the response only if the callee is impaired, a call between services is very slow, or
        // the caller consumes a queue. Any other slow response is either ordinary tail latency or
        // the very failure that is being explained, so it is not a cause.
        let is_very_slow_internal_call =
            caller.is_node() && latency.0 > normal.0 * VERY_SLOW_FACTOR;
        if impairment.is_some() || is_very_slow_internal_call || self.graph.is_consumer(caller) {
            let kind = ConditionKind::SlowResponses { impairment, normal };
            log.add_sample(Fact::between(callee, caller, kind), record, call.sent, latency.0);
            self.log_blocked_workers(record, call, log);
        }
        self.log_pool_waits(record, callee, log);
        self.log_queueing(observation, callee, log);
    }

    /// Logs a failed call, and any shortage of connections or workers that may explain it.
    fn on_attempt_failed(
        &mut self,
        observation: &Observation<'_>,
        failure: FailedCall,
        log: &mut ConditionLog,
    ) {
        let record = observation.record;
        let FailedCall { caller, instance, reason, .. } = failure;
        if failure.is_timeout() || reason == CallFailure::PoolTimeout {
            self.log_pool_waits(record, caller, log);
        }

        match instance {
            Some(callee) => self.on_sent_attempt_failed(observation, failure, callee, log),
            None => self.log_failure(observation, failure, log),
        }

        // Remember the calls that no instance accepted, so that `on_retry` ignores their retries.
        let is_unaccepted = reason == CallFailure::Refused || !reason.is_sent();
        if is_unaccepted && let Some(handler) = first_cause(record) {
            self.unaccepted_calls.insert(handler);
        }
    }

    /// Handles the failure of an attempt that was sent to the instance `callee`.
    fn on_sent_attempt_failed(
        &mut self,
        observation: &Observation<'_>,
        failure: FailedCall,
        callee: Address,
        log: &mut ConditionLog,
    ) {
        let record = observation.record;
        self.log_pool_waits(record, callee, log);
        let timed_out = if failure.is_timeout() {
            self.calls.time_out_oldest(failure.caller, callee, record.at)
        } else {
            None
        };
        match timed_out {
            Some(call) => self.on_timeout(observation, call, log),
            None => self.log_failure(observation, failure, log),
        }
        self.log_stuck_workers(observation, callee, log);
    }

    fn on_timeout(&self, observation: &Observation<'_>, call: Call, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let Call { caller, callee, timeout, .. } = call;
        let is_partitioned = !cluster.are_linked(caller, callee);
        let impairment = if is_partitioned { None } else { cluster.impairment(callee) };
        let is_healthy = impairment.is_none() && !is_partitioned;
        let is_too_slow =
            self.graph.service_of(callee).is_some_and(|service| service.often_exceeds(timeout));
        // A client's timeout on a healthy service is only a symptom, unless the service's own work
        // often takes longer than the timeout.
        let is_from_client = !caller.is_node();
        let is_mere_symptom = is_from_client && is_healthy && !is_too_slow;
        if !is_mere_symptom {
            let kind = ConditionKind::Timeouts { impairment, is_partitioned, timeout };
            log.add_event(Fact::between(callee, caller, kind), record);
            self.log_blocked_workers(record, call, log);
        }

        // Say why the callee did not respond: it waits for a call of its own, or it has a queue.
        if is_healthy && let Some(inner) = self.calls.blocking_call(callee, timeout, record.at) {
            self.log_still_waiting(record, call, inner, log);
        } else if caller != callee && !is_partitioned {
            self.log_queueing(observation, callee, log);
        }
    }

    /// Logs that `outer` timed out while its callee was waiting for `inner`. For example, web gives
    /// up on api after 1 s, while api waits up to 3 s for db.
    fn log_still_waiting(&self, record: &Record, outer: Call, inner: Call, log: &mut ConditionLog) {
        if self.uses_dependency_timeout(outer) && self.uses_dependency_timeout(inner) {
            let kind = ConditionKind::StillWaiting {
                caller_timeout: outer.timeout,
                callee_timeout: inner.timeout,
            };
            log.add_event(Fact::between(outer.callee, inner.callee, kind), record);
        }
    }

    /// Logs a failure other than the timeout of an open call.
    fn log_failure(
        &self,
        observation: &Observation<'_>,
        failure: FailedCall,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        let FailedCall { caller, service, instance, reason } = failure;
        let callee = instance.unwrap_or(service);
        let is_impaired = cluster.impairment(callee).is_some();
        let has_errors = self
            .graph
            .service_of(callee)
            .is_some_and(|service| service.spec.error_rate > Rate::NEVER);
        // The callee is the origin of an error only if it has a fault or an error rate of its own.
        // Otherwise it passes on the error of a dependency.
        let is_origin = match reason {
            CallFailure::Error => is_impaired || has_errors,
            CallFailure::Refused => is_impaired,
            // Treat the callee as the origin of any other failure, except a timeout or a rejection
            // due to overload. The overload oracle already reports such rejections.
            CallFailure::Overloaded | CallFailure::Timeout => false,
            _ => true,
        };
        let kind = ConditionKind::CallsFail { reason, is_origin };
        log.add_event(Fact::between(callee, caller, kind), record);

        // An instance that fails at once looks idle, so the load balancer may send it more calls.
        if is_impaired && let Some(percent) = self.calls.excess_share(callee) {
            let fact = Fact::at_node(callee, ConditionKind::AttractsTraffic);
            log.add_sample(fact, record, record.at, percent);
        }
    }

    /// Logs a retry if it repeats work while its service already sends far more calls than normal.
    fn on_retry(&mut self, record: &Record, caller: Address, log: &mut ConditionLog) {
        if let Some(handler) = first_cause(record) {
            let was_unaccepted = self.unaccepted_calls.remove(&handler);
            if was_unaccepted {
                return;
            }
        }
        let service = self.service_address(caller);
        let is_rate_high = self.meters.iter().any(|((calling_service, _), meter)| {
            *calling_service == service && meter.is_rate_high(record.at)
        });
        if is_rate_high {
            log.add_event(Fact::at_node(caller, ConditionKind::Retries), record);
        }
    }

    fn on_instance_event(
        &mut self,
        record: &Record,
        instance: Address,
        event: InstanceEvent,
        log: &mut ConditionLog,
    ) {
        let fact = Fact::at_node(instance, ConditionKind::InstanceChange(event));
        match event {
            InstanceEvent::Restarted(_) => {
                self.calls.remove_caller(instance);
                log.add_event(fact, record);
            }
            InstanceEvent::Starting if !self.starting.contains_key(&instance) => {
                if let Some(index) = log.open(fact, record, None) {
                    self.starting.insert(instance, index);
                }
            }
            InstanceEvent::Started => self.end_start_up(record, instance, log),
            // Standby is a scale-down only for an instance that the autoscaler had added.
            InstanceEvent::Standby => {
                self.end_start_up(record, instance, log);
                let was_added = self.added.remove(&instance);
                if was_added {
                    log.add_event(fact, record);
                }
            }
            InstanceEvent::Added { .. } => {
                self.added.insert(instance);
                // Without the number of replicas, all additions are the same kind of condition.
                let kind = ConditionKind::InstanceChange(InstanceEvent::Added { replicas: 0 });
                log.add_event(Fact::at_node(instance, kind), record);
            }
            _ => {}
        }
    }

    fn end_start_up(&mut self, record: &Record, instance: Address, log: &mut ConditionLog) {
        if let Some(index) = self.starting.remove(&instance) {
            log.close(index, record);
        }
    }

    /// When a queue accepts a message, checks whether the workers of its consumers are stuck. A
    /// queue's dependencies are its consumers.
    fn on_enqueued(&self, observation: &Observation<'_>, queue: Address, log: &mut ConditionLog) {
        let Some(service) = self.graph.service_of(queue) else { return };
        for &consumer in &service.dependencies {
            for instance in self.graph.services[consumer].instances() {
                self.log_stuck_workers(observation, instance, log);
            }
        }
    }

    /// Handles the end of a slow call. Logs worker exhaustion if all of the caller's workers were
    /// blocked, mostly on the same service.
    fn log_blocked_workers(&self, record: &Record, call: Call, log: &mut ConditionLog) {
        if let Some((workers, since)) = self.calls.pool_exhaustion(call, record.at) {
            let fact =
                Fact::between(call.caller, call.callee, ConditionKind::WorkersBlocked { workers });
            log.add_sample(fact, record, since, record.at.since(since).0);
        }
    }

    /// Logs workers whose calls hang without a timeout, so that no end of a call reveals them.
    fn log_stuck_workers(
        &self,
        observation: &Observation<'_>,
        node: Address,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        if cluster.impairment(node).is_none()
            && let Some((workers, call)) = self.calls.stuck_workers(node, record.at)
        {
            let fact = Fact::between(node, call.callee, ConditionKind::WorkersBlocked { workers });
            log.add_sample(fact, record, call.sent, record.at.since(call.sent).0);
        }
    }

    fn log_queueing(&self, observation: &Observation<'_>, node: Address, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *observation;
        let is_working = matches!(cluster.impairment(node), None | Some(Impairment::Slow));
        if is_working && self.calls.queues_for_own_work(node) {
            log.add_event(Fact::at_node(node, ConditionKind::Queueing), record);
        }
    }

    /// Logs the exhausted pools of an instance, at a record that shows harm to one of its requests.
    fn log_pool_waits(&self, record: &Record, node: Address, log: &mut ConditionLog) {
        for fact in self.pools.facts(node, &self.graph, &self.calls) {
            log.add_event(fact, record);
        }
    }

    /// Returns whether a call is limited by its dependency's timeout, and not by a deadline, a
    /// probe's timeout or a queue's visibility timeout.
    fn uses_dependency_timeout(&self, call: Call) -> bool {
        let dependency = self.graph.caller_and_dependency(call.caller, call.callee);
        dependency
            .is_some_and(|(service, index)| service.dependency_spec(index).timeout == call.timeout)
    }

    /// Returns the meter for calls from `caller`'s service to `callee`'s service.
    fn meter(&mut self, caller: Address, callee: Address) -> &mut TrafficMeter {
        let services = (self.service_address(caller), self.service_address(callee));
        self.meters.entry(services).or_default()
    }

    /// Returns the address of the first instance of a node's service, to identify the service. A
    /// client's address is returned unchanged.
    fn service_address(&self, node: Address) -> Address {
        self.graph.service_of(node).map_or(node, |service| Address::Node(service.first_instance))
    }
}

/// A failed attempt to call a service.
#[derive(Clone, Copy)]
struct FailedCall {
    caller: Address,
    service: Address,
    /// The instance to which the attempt was sent, if it was sent.
    instance: Option<Address>,
    reason: CallFailure,
}

impl FailedCall {
    const fn is_timeout(self) -> bool {
        matches!(self.reason, CallFailure::Timeout | CallFailure::Deadline)
    }
}
