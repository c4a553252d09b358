//! Measures each attempt to call a node, as its caller would.

use std::collections::BTreeMap;

use super::telemetry::Source;
use crate::oncall::Node;
use crate::sim::trace::CallLeg;
use crate::sim::{CallEvent, CallFailure, ClientReport, EventKind, Instant, Record, Span};

#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub ended: Instant,
    pub caller: Source,
    pub callee: Node,
    pub took: Span,
    pub is_served: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Calls {
    /// The callee and start of each open call between services, by caller and call id.
    open: BTreeMap<(Node, u64), (Node, Instant)>,
    /// The finished calls, oldest first.
    pub ended: Vec<Call>,
}

impl Calls {
    pub fn observe_client(&mut self, record: &Record) {
        if let EventKind::Client(ClientReport::Saw(sample)) = record.what
            && let Some(callee) = Node::at(sample.node)
        {
            let (took, is_served) = (sample.took, sample.answered);
            let caller = Source::Clients;
            self.ended.push(Call { ended: record.at, caller, callee, took, is_served });
        }
    }

    /// Takes note of a record of the service instance `me`.
    pub fn observe_instance(&mut self, me: Node, record: &Record) {
        match record.what.call_leg() {
            Some(CallLeg::Request(to, call)) => {
                self.open.extend(Node::at(to).map(|callee| ((me, call), (callee, record.at))));
            }
            Some(CallLeg::Response(_, call)) => self.close((me, call), record.at, true),
            None => {}
        }
        match record.what {
            EventKind::Booted => self.open.retain(|(caller, _), _| *caller != me),
            EventKind::Call(CallEvent::Failed { instance: Some(to), why, .. }) => {
                if why == CallFailure::Timeout {
                    // Calls to one instance time out in the order in which they were sent.
                    let mut own = self.open.range((me, 0)..=(me, u64::MAX));
                    let oldest = own.find(|(_, (callee, _))| callee.address() == to);
                    if let Some((key, _)) = oldest {
                        self.close(*key, record.at, false);
                    }
                } else if let Some(last) = self.ended.last_mut() {
                    // Any other failure is reported right after the response that carried it.
                    last.is_served = false;
                }
            }
            _ => {}
        }
    }

    fn close(&mut self, key: (Node, u64), ended: Instant, is_served: bool) {
        if let Some((callee, began)) = self.open.remove(&key) {
            let (caller, took) = (Source::Node(key.0), ended.since(began));
            self.ended.push(Call { ended, caller, callee, took, is_served });
        }
    }
}
