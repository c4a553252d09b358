//! Works out for which connection pools calls are waiting.
//!
//! An instance reports only the first pool to run out, and only by its size. So this also watches
//! for a connection that is reused at the instant at which it becomes free.

use std::collections::BTreeMap;

use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::Fact;
use crate::lab::scenario::ServiceGraph;
use crate::lab::trace_queries::in_flight_calls::OpenCalls;
use crate::sim::trace::CallLeg;
use crate::sim::{Address, EventKind, InstanceEvent, Instant, ProcessState, ProtocolEvent, Record};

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
    pub fn observe(&mut self, record: &Record, layout: &ServiceGraph, calls: &OpenCalls) {
        let Some(who) = record.who else { return };
        let Some(service) = layout.of(who) else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Taken { connections, .. }) => {
                let pool = |index: usize| Pool {
                    freed_at: None,
                    has_queue: u64::from(service.need(index).pool) == connections,
                };
                self.overloaded.insert(who, (0..service.needs.len()).map(pool).collect());
            }
            EventKind::Noted(ProtocolEvent::Overloaded { .. }) => {
                self.overloaded.insert(who, vec![Pool::default(); service.needs.len()]);
            }
            EventKind::Noted(
                ProtocolEvent::Relieved | ProtocolEvent::Instance(InstanceEvent::Restarted(_)),
            )
            | EventKind::Life(ProcessState::Down) => _ = self.overloaded.remove(&who),
            _ => {}
        }
        let Some(pools) = self.overloaded.get_mut(&who) else { return };
        let Some(leg) = record.what.call_leg() else { return };
        let (CallLeg::Request(callee, _) | CallLeg::Response(callee, _)) = leg;
        let Some((_, index)) = layout.dependency(who, callee) else { return };
        let need = service.need(index);
        let pool = &mut pools[index];
        match leg {
            CallLeg::Response(..) => pool.freed_at = Some(record.at),
            // A connection that is held is in use without a call, so calls say nothing about it.
            CallLeg::Request(..) if need.hold_connection => {}
            CallLeg::Request(..) => {
                // After a timeout, the trace has the next call before the failure of the last.
                let open = calls.count(who, callee);
                pool.has_queue =
                    open > need.pool || open == need.pool && pool.freed_at == Some(record.at);
            }
        }
    }

    /// Lists the pools of `node` for which calls are waiting.
    pub fn facts(&self, node: Address, layout: &ServiceGraph, calls: &OpenCalls) -> Vec<Fact> {
        let mut facts = Vec::new();
        let Some((pools, service)) = self.overloaded.get(&node).zip(layout.of(node)) else {
            return facts;
        };
        for (index, pool) in pools.iter().enumerate() {
            let need = service.need(index);
            let callee = Address::Node(layout.parts[service.needs[index]].first);
            if pool.has_queue && (need.hold_connection || calls.count(node, callee) >= need.pool) {
                let kind = ConditionKind::PoolWait { connections: need.pool };
                facts.push(Fact::between(node, callee, kind));
            }
        }
        facts
    }
}
