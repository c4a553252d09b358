//! Measures each attempt to call a node, as its caller would.
//!
//! A client reports each of its attempts in one trace record. A call between services has to be
//! pieced together: its request opens it, and its response closes it as served. If a failure is
//! reported next, the call is then marked as not served.

use std::collections::BTreeMap;

use faultlab_sim::trace::CallLeg;
use faultlab_sim::{
    Address, CallEvent, CallFailure, ClientReport, EventKind, Instant, Record, Span,
};

use super::telemetry::Source;
use crate::oncall::Node;

#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub ended: Instant,
    pub caller: Source,
    pub callee: Node,
    pub took: Span,
    pub is_served: bool,
}

#[derive(Clone, Copy, Debug)]
struct OpenCall {
    callee: Node,
    began: Instant,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Calls {
    /// The calls between services that are in progress, by caller and call id.
    open: BTreeMap<(Node, u64), OpenCall>,
    /// The finished calls, oldest first.
    pub ended: Vec<Call>,
}

impl Calls {
    /// Processes a trace record of a client.
    pub(crate) fn observe_client(&mut self, record: &Record) {
        if let EventKind::Client(ClientReport::Saw(attempt)) = record.what
            && let Some(callee) = Node::at(attempt.node)
        {
            self.ended.push(Call {
                ended: record.at,
                caller: Source::Clients,
                callee,
                took: attempt.took,
                is_served: attempt.answered,
            });
        }
    }

    /// Processes a trace record of the service instance `caller`.
    pub(crate) fn observe_instance(&mut self, caller: Node, record: &Record) {
        match record.what.call_leg() {
            Some(CallLeg::Request(to, id)) => {
                if let Some(callee) = Node::at(to) {
                    self.open.insert((caller, id), OpenCall { callee, began: record.at });
                }
            }
            Some(CallLeg::Response(_, id)) => self.close(caller, id, record.at),
            None => {}
        }

        match record.what {
            // A restarted instance has forgotten the calls that it had in progress.
            EventKind::Booted => self.open.retain(|(owner, _), _| *owner != caller),
            EventKind::Call(CallEvent::Failed { instance: Some(callee), why, .. }) => {
                if why == CallFailure::Timeout {
                    self.time_out(caller, callee, record.at);
                } else {
                    // Any other failure is reported right after the response that carried it.
                    self.fail_latest();
                }
            }
            _ => {}
        }
    }

    /// Ends the oldest open call from `caller` to `callee`, as not served.
    fn time_out(&mut self, caller: Node, callee: Address, at: Instant) {
        // Calls to one instance time out in the order in which they were sent.
        let mut calls = self.open.range((caller, 0)..=(caller, u64::MAX));
        if let Some((&(_, id), _)) = calls.find(|(_, call)| call.callee.address() == callee) {
            self.close(caller, id, at);
            self.fail_latest();
        }
    }

    /// Ends an open call, as served.
    fn close(&mut self, caller: Node, id: u64, ended: Instant) {
        if let Some(OpenCall { callee, began }) = self.open.remove(&(caller, id)) {
            let caller = Source::Node(caller);
            let took = ended.since(began);
            self.ended.push(Call { ended, caller, callee, took, is_served: true });
        }
    }

    /// Marks the call that ended last as not served.
    fn fail_latest(&mut self) {
        if let Some(call) = self.ended.last_mut() {
            call.is_served = false;
        }
    }
}
