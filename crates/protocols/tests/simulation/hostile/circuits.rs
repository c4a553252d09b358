//! Checks the changes of state that clients report for their circuit breakers.

use std::collections::BTreeMap;

use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::{Address, CallId, ClientReport, EventKind, Record};

/// A client, and the node that its circuit guards.
type Key = (Address, Option<Address>);

/// The circuits that are not closed, each with its state and the request that caused it.
#[derive(Default)]
pub struct Circuits(BTreeMap<Key, (Circuit, CallId)>);

impl Circuits {
    /// Returns the rule that a record breaks.
    pub fn observe(&mut self, record: &Record) -> Option<&'static str> {
        let EventKind::Client(report) = record.what else { return None };
        match report {
            ClientReport::Circuit { call, node, state } => {
                let before = self.0.remove(&(call.client, node));
                if state != Circuit::Closed {
                    self.0.insert((call.client, node), (state, call));
                }
                let is_allowed = match before {
                    None => state == Circuit::Open,
                    Some((Circuit::HalfOpen, trial)) => trial.key() == call.key(),
                    Some(_) => state == Circuit::HalfOpen,
                };
                (!is_allowed).then_some("only a trial decides a circuit that has opened")
            }
            ClientReport::Returned { call, .. } | ClientReport::Abandoned { call, .. } => {
                let mut circuits = self.0.values();
                let is_awaited = circuits
                    .any(|(state, trial)| *state == Circuit::HalfOpen && trial.key() == call.key());
                is_awaited.then_some("a trial ends with its request")
            }
            _ => None,
        }
    }
}
