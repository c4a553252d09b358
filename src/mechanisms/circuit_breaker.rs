//! A circuit breaker, which blocks requests to a node after repeated consecutive failures (Nygard,
//! Release It!, 2007).
//!
//! A closed circuit passes all requests, and an open one passes none. After a timeout it becomes
//! half-open and passes one trial request, whose result closes or reopens it.

use serde::{Deserialize, Serialize};

#[doc(hidden)]
pub use crate::compat::types::mechanisms_circuit_breaker::*;
use crate::sim::client::breaker_state::Circuit;
use crate::sim::collections::SmallMap;
use crate::sim::{Address, Instant, Span};

/// Circuit breaker configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BreakerSpec {
    /// Number of consecutive failed attempts that open the circuit, from 1 to 1,000.
    pub failures: u16,
    /// Time that the circuit stays open before a trial request is allowed.
    pub open: Span,
    /// Whether there is one circuit per node or a single one for the whole cluster.
    pub scope: Scope,
}

/// The granularity of a circuit breaker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Scope {
    /// One circuit per node. If it is open, the client tries another node.
    #[default]
    Node,
    /// One circuit for the whole cluster.
    Whole,
}

impl Default for BreakerSpec {
    fn default() -> BreakerSpec {
        BreakerSpec { failures: 5, open: Span::secs(1), scope: Scope::Node }
    }
}

/// The state of one circuit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum State {
    Closed { failure_count: u16 },
    Open { until: Instant },
    HalfOpen,
}

/// A client's circuit breaker.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Breaker {
    spec: BreakerSpec,
    /// Whether the breaker is enabled.
    pub on: bool,
    /// The state of each circuit, keyed by node (or by `None` if one circuit covers the whole
    /// cluster). A circuit without an entry is closed and has no recorded failures.
    circuits: SmallMap<Option<Address>, State>,
}

/// A breaker's decision on a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BreakerDecision {
    /// The request is allowed.
    Passes,
    /// The request is allowed as the trial request of a half-open circuit.
    Tries,
    /// The request is rejected.
    Refuses,
}

impl Breaker {
    /// Creates a breaker with all circuits closed.
    pub fn new(spec: BreakerSpec, on: bool) -> Breaker {
        Breaker { spec, on, circuits: SmallMap::new() }
    }

    /// Returns the key of the circuit for `node`: the node itself, or `None` for the whole cluster.
    pub fn circuit(&self, node: Address) -> Option<Address> {
        Some(node).filter(|_| self.spec.scope == Scope::Node)
    }

    /// Decides whether a request to `node` is allowed. An open circuit becomes half-open once its
    /// timeout has expired.
    pub fn asks(&mut self, node: Address, now: Instant) -> BreakerDecision {
        let circuit = self.circuit(node);
        let Some(state) = self.circuits.get_mut(&circuit).filter(|_| self.on) else {
            return BreakerDecision::Passes;
        };
        match *state {
            State::Closed { .. } => BreakerDecision::Passes,
            State::Open { until } if now >= until => {
                *state = State::HalfOpen;
                BreakerDecision::Tries
            }
            State::Open { .. } | State::HalfOpen => BreakerDecision::Refuses,
        }
    }

    /// Records a response from `node`. Returns the new circuit state if it changed.
    pub fn succeeded(&mut self, node: Address) -> Option<Circuit> {
        let was = self.circuits.remove(&self.circuit(node))?;
        let closes = self.on && !matches!(was, State::Closed { .. });
        closes.then_some(Circuit::Closed)
    }

    /// Records a failed attempt at `node`. Returns the new circuit state if it changed.
    pub fn failed(&mut self, node: Address, now: Instant) -> Option<Circuit> {
        if !self.on {
            return None;
        }
        let open = State::Open { until: now + self.spec.open };
        let failures = self.spec.failures;
        let circuit = self.circuit(node);
        let state = self.circuits.entry(circuit).or_insert(State::Closed { failure_count: 0 });
        match state {
            State::Closed { failure_count: failed } => {
                *failed += 1;
                if *failed < failures {
                    return None;
                }
            }
            State::HalfOpen => {}
            // The circuit is already open, so the failed attempt must have started before it
            // opened. Ignore the failure, which would otherwise keep the circuit open for longer.
            State::Open { .. } => return None,
        }
        *state = open;
        Some(Circuit::Open)
    }

    /// Records that an attempt at `node` was cancelled. A half-open circuit allows only one trial
    /// request, so if the trial was cancelled, the next request becomes the trial.
    pub(crate) fn record_cancellation(&mut self, node: Address) {
        if let Some(state @ State::HalfOpen) = self.circuits.get_mut(&self.circuit(node)) {
            *state = State::Open { until: Instant::ZERO };
        }
    }

    /// Lists the circuits that wait for the result of a trial.
    pub(crate) fn half_open(&self) -> impl Iterator<Item = Option<Address>> {
        let waiting = self.circuits.iter().filter(|(_, state)| **state == State::HalfOpen);
        waiting.map(|(circuit, _)| *circuit)
    }

    /// Enables or disables the breaker, and closes all circuits.
    pub fn set(&mut self, on: bool) {
        self.on = on;
        self.circuits.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N1: Address = Address::Node(1);
    const N2: Address = Address::Node(2);

    fn breaker(scope: Scope) -> Breaker {
        let spec = BreakerSpec { failures: 2, open: Span::secs(1), scope };
        Breaker::new(spec, true)
    }

    #[test]
    fn opens_after_consecutive_failures_then_allows_one_trial() {
        let mut breaker = breaker(Scope::Node);
        let at = |seconds| Instant::ZERO + Span::secs(seconds);
        assert_eq!(breaker.failed(N1, at(0)), None);
        assert_eq!(breaker.succeeded(N1), None, "not in a row");
        assert_eq!(breaker.failed(N1, at(0)), None);
        assert_eq!(breaker.failed(N1, at(0)), Some(Circuit::Open));
        assert_eq!(breaker.asks(N1, at(0)), BreakerDecision::Refuses);
        assert_eq!(breaker.asks(N2, at(0)), BreakerDecision::Passes, "each node has its own");
        assert_eq!(breaker.asks(N1, at(1)), BreakerDecision::Tries);
        assert_eq!(breaker.asks(N1, at(1)), BreakerDecision::Refuses, "one is enough");
        assert_eq!(breaker.failed(N1, at(2)), Some(Circuit::Open));
        assert_eq!(breaker.asks(N1, at(2)), BreakerDecision::Refuses);
        assert_eq!(breaker.asks(N1, at(3)), BreakerDecision::Tries);
        assert_eq!(breaker.succeeded(N1), Some(Circuit::Closed));
        assert_eq!(breaker.asks(N1, at(3)), BreakerDecision::Passes);
    }

    #[test]
    fn cluster_scope_counts_all_nodes_unless_disabled() {
        let mut whole = breaker(Scope::Whole);
        whole.failed(N1, Instant::ZERO);
        assert_eq!(whole.failed(N2, Instant::ZERO), Some(Circuit::Open));
        assert_eq!(whole.asks(N1, Instant::ZERO), BreakerDecision::Refuses);
        whole.set(false);
        assert_eq!(whole.failed(N2, Instant::ZERO), None);
        assert_eq!(whole.asks(N1, Instant::ZERO), BreakerDecision::Passes);
    }
}
