//! Works out for which connection pools calls are waiting.
//!
//! Each instance of a service has one pool for each dependency. An instance reports only the first
//! pool to run out, and only by its size. So this also watches for a connection that is reused at
//! the instant at which it becomes free.

use std::collections::BTreeMap;

use faultlab_lab::trace_queries::in_flight_calls::OpenCalls;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::trace::CallLeg;
use faultlab_sim::{
    Address, EventKind, InstanceEvent, Instant, ProcessState, ProtocolEvent, Record,
};

use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::Fact;

#[derive(Clone, Copy, Debug, Default)]
struct Pool {
    /// When a response last freed a connection.
    freed_at: Option<Instant>,
    /// Whether the latest call to need a connection had to wait for it.
    has_queue: bool,
}

#[derive(Debug, Default)]
pub(super) struct PoolWaits {
    /// The pools of each instance that reports overload, in the order of its dependencies.
    overloaded: BTreeMap<Address, Vec<Pool>>,
}

impl PoolWaits {
    /// Processes a record that `calls` has already seen.
    pub(crate) fn observe(&mut self, record: &Record, graph: &ServiceGraph, calls: &OpenCalls) {
        let Some(instance) = record.who else { return };
        let Some(service) = graph.service_of(instance) else { return };
        match record.what {
            // A pool of this many connections is exhausted.
            EventKind::Noted(ProtocolEvent::PoolExhausted { connections, .. }) => {
                let pools = (0..service.dependencies.len()).map(|index| Pool {
                    freed_at: None,
                    has_queue: u64::from(service.dependency_spec(index).pool) == connections,
                });
                self.overloaded.insert(instance, pools.collect());
            }
            // The instance's own queue is full. Start to watch its pools, with no call waiting yet.
            EventKind::Noted(ProtocolEvent::Overloaded { .. }) => {
                self.overloaded.insert(instance, vec![Pool::default(); service.dependencies.len()]);
            }
            EventKind::Noted(
                ProtocolEvent::OverloadCleared
                | ProtocolEvent::Instance(InstanceEvent::Restarted(_)),
            )
            | EventKind::StateChanged(ProcessState::Down) => {
                self.overloaded.remove(&instance);
            }
            _ => {}
        }
        self.observe_call(record, instance, graph, calls);
    }

    /// Updates a pool of `caller` if `record` is a request that uses it or a response that frees
    /// it.
    fn observe_call(
        &mut self,
        record: &Record,
        caller: Address,
        graph: &ServiceGraph,
        calls: &OpenCalls,
    ) {
        let Some(pools) = self.overloaded.get_mut(&caller) else { return };
        let Some(leg) = record.what.call_leg() else { return };
        let (CallLeg::Request(callee, _) | CallLeg::Response(callee, _)) = leg;
        let Some((service, index)) = graph.caller_and_dependency(caller, callee) else { return };
        let dependency = service.dependency_spec(index);
        let pool = &mut pools[index];
        match leg {
            CallLeg::Response(..) => pool.freed_at = Some(record.at),
            // With `hold_connection`, a request keeps its connection between calls, so the number
            // of open calls says nothing about the pool.
            CallLeg::Request(..) if dependency.hold_connection => {}
            CallLeg::Request(..) => {
                // A call has waited if it takes the last connection at the instant at which a
                // response frees it. It has also waited if there seem to be more open calls than
                // connections: after a timeout, the trace has the next call before the failure of
                // the last.
                let open = calls.count(caller, callee);
                let is_reused_at_once = open == dependency.pool && pool.freed_at == Some(record.at);
                pool.has_queue = open > dependency.pool || is_reused_at_once;
            }
        }
    }

    /// Lists the pools of `node` for which calls are waiting.
    pub(crate) fn facts(
        &self,
        node: Address,
        graph: &ServiceGraph,
        calls: &OpenCalls,
    ) -> Vec<Fact> {
        let Some(pools) = self.overloaded.get(&node) else { return Vec::new() };
        let Some(service) = graph.service_of(node) else { return Vec::new() };
        let mut facts = Vec::new();
        for (index, pool) in pools.iter().enumerate() {
            let dependency = service.dependency_spec(index);
            let callee_service = &graph.services[service.dependencies[index]];
            let callee = Address::Node(callee_service.first_instance);
            // Check that the pool is still full, unless open calls cannot show that.
            if pool.has_queue
                && (dependency.hold_connection || calls.count(node, callee) >= dependency.pool)
            {
                let kind = ConditionKind::PoolWait { connections: dependency.pool };
                facts.push(Fact::between(node, callee, kind));
            }
        }
        facts
    }
}
