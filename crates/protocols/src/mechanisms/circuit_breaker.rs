//! A circuit breaker, which blocks requests to a node after repeated consecutive failures (Nygard,
//! Release It!, 2007).
//!
//! A closed circuit passes all requests, and an open one passes none. After a timeout it becomes
//! half-open and passes one trial request, whose result closes or reopens it.
//!
//! Each allowed attempt has a `Permit`, which it returns however it ends. As in the Go library
//! gobreaker, a result counts only if the circuit has not changed state since the attempt began. To
//! detect that, a *generation* number counts the changes, and each permit records it.
//!
//! Clients call `admit` before an attempt and `finish` after it. These build on `start_attempt`,
//! `succeeded` and `failed`, which take no permit and so cannot recognise a late result. `decision`
//! only looks, and changes nothing.

use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, Instant, Span};
use serde::{Deserialize, Serialize};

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

impl State {
    const CLOSED: State = State::Closed { failure_count: 0 };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    state: State,
    /// The breaker's generation when the circuit last opened, closed or became half-open.
    since: u32,
}

/// An attempt that a breaker has allowed. Pass it to `Breaker::finish` when the attempt ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Permit {
    pub node: Address,
    pub is_trial: bool,
    /// The breaker's generation when the attempt began.
    generation: u32,
}

/// How an attempt has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Succeeded,
    Failed,
    /// The caller no longer waits for the result, which says nothing about the node.
    Abandoned,
}

/// A client's circuit breaker.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Breaker {
    spec: BreakerSpec,
    /// Whether the breaker is enabled.
    pub(crate) on: bool,
    /// Each circuit, keyed by node (or by `None` if one circuit covers the whole cluster). A
    /// circuit without an entry is closed and has no recorded failures.
    circuits: SmallMap<Option<Address>, Entry>,
    /// Number of changes of state in all circuits.
    generation: u32,
}

/// A breaker's decision on a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BreakerDecision {
    /// The request is allowed.
    Passes,
    /// The request is allowed as the trial request of a half-open circuit.
    Trial,
    /// The request is rejected.
    Refuses,
}

impl Breaker {
    /// Creates a breaker with all circuits closed.
    pub(crate) fn new(spec: BreakerSpec, on: bool) -> Breaker {
        Breaker { spec, on, circuits: SmallMap::new(), generation: 0 }
    }

    /// Returns the key of the circuit for `node`: the node itself, or `None` for the whole cluster.
    pub(crate) fn circuit(&self, node: Address) -> Option<Address> {
        match self.spec.scope {
            Scope::Node => Some(node),
            Scope::Whole => None,
        }
    }

    fn state(&self, node: Address) -> State {
        let entry = self.circuits.get(&self.circuit(node));
        entry.map_or(State::CLOSED, |entry| entry.state)
    }

    fn change_state(&mut self, node: Address, state: State) {
        self.generation += 1;
        self.circuits.insert(self.circuit(node), Entry { state, since: self.generation });
    }

    fn set_failure_count(&mut self, node: Address, failure_count: u16) {
        let initial = Entry { state: State::CLOSED, since: 0 };
        let entry = self.circuits.entry(self.circuit(node)).or_insert(initial);
        entry.state = State::Closed { failure_count };
    }

    /// Returns whether a request to `node` would be allowed, without starting a trial.
    pub(crate) fn decision(&self, node: Address, now: Instant) -> BreakerDecision {
        if !self.on {
            return BreakerDecision::Passes;
        }
        match self.state(node) {
            State::Closed { .. } => BreakerDecision::Passes,
            State::Open { until } if now >= until => BreakerDecision::Trial,
            State::Open { .. } | State::HalfOpen => BreakerDecision::Refuses,
        }
    }

    /// Decides whether a request to `node` is allowed. An open circuit becomes half-open once its
    /// timeout has expired.
    pub(crate) fn start_attempt(&mut self, node: Address, now: Instant) -> BreakerDecision {
        let decision = self.decision(node, now);
        if decision == BreakerDecision::Trial {
            self.change_state(node, State::HalfOpen);
        }
        decision
    }

    /// Starts an attempt at `node`, if its circuit allows one.
    pub(crate) fn admit(&mut self, node: Address, now: Instant) -> Option<Permit> {
        let decision = self.start_attempt(node, now);
        let is_trial = decision == BreakerDecision::Trial;
        let permit = Permit { node, is_trial, generation: self.generation };
        (decision != BreakerDecision::Refuses).then_some(permit)
    }

    /// Records how an attempt has ended. Returns the new circuit state if it changed.
    pub(crate) fn finish(
        &mut self,
        permit: Permit,
        ending: Ending,
        now: Instant,
    ) -> Option<Circuit> {
        let node = permit.node;
        let entry = self.circuits.get(&self.circuit(node));
        let has_changed_state = entry.is_some_and(|entry| entry.since > permit.generation);
        if has_changed_state {
            return None; // The result says nothing about the circuit's new state.
        }
        if ending == Ending::Abandoned && self.state(node) == State::HalfOpen {
            // The trial gave no result. Reopen with no waiting time, so that the next attempt
            // becomes the trial.
            self.change_state(node, State::Open { until: now });
            return Some(Circuit::Open);
        }
        self.record(node, ending, now)
    }

    fn record(&mut self, node: Address, ending: Ending, now: Instant) -> Option<Circuit> {
        match ending {
            Ending::Succeeded => self.succeeded(node),
            Ending::Failed => self.failed(node, now),
            Ending::Abandoned => None,
        }
    }

    /// Records a response from `node`, unless its circuit is open. Returns the new circuit state if
    /// it changed.
    pub(crate) fn succeeded(&mut self, node: Address) -> Option<Circuit> {
        match self.state(node) {
            // The circuit is closed and has no failures to reset.
            State::CLOSED => None,
            State::Closed { .. } => {
                self.set_failure_count(node, 0);
                None
            }
            State::Open { .. } => None,
            State::HalfOpen => {
                self.change_state(node, State::CLOSED);
                self.on.then_some(Circuit::Closed)
            }
        }
    }

    /// Records a failed attempt at `node`, unless its circuit is open. Returns the new circuit
    /// state if it changed.
    pub(crate) fn failed(&mut self, node: Address, now: Instant) -> Option<Circuit> {
        if !self.on {
            return None;
        }
        match self.state(node) {
            State::Open { .. } => None,
            State::Closed { failure_count } if failure_count + 1 < self.spec.failures => {
                self.set_failure_count(node, failure_count + 1);
                None
            }
            State::Closed { .. } | State::HalfOpen => {
                self.change_state(node, State::Open { until: now + self.spec.open });
                Some(Circuit::Open)
            }
        }
    }

    /// Lists the circuits that wait for the result of a trial.
    pub(crate) fn half_open(&self) -> impl Iterator<Item = Option<Address>> {
        let waiting = self.circuits.iter().filter(|(_, entry)| entry.state == State::HalfOpen);
        waiting.map(|(circuit, _)| *circuit)
    }

    /// Enables or disables the breaker, and closes all circuits.
    pub(crate) fn set(&mut self, on: bool) {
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
        assert_eq!(breaker.start_attempt(N1, at(0)), BreakerDecision::Refuses);
        assert_eq!(
            breaker.start_attempt(N2, at(0)),
            BreakerDecision::Passes,
            "each node has its own"
        );
        assert_eq!(breaker.start_attempt(N1, at(1)), BreakerDecision::Trial);
        assert_eq!(breaker.start_attempt(N1, at(1)), BreakerDecision::Refuses, "one is enough");
        assert_eq!(breaker.failed(N1, at(2)), Some(Circuit::Open));
        assert_eq!(breaker.start_attempt(N1, at(2)), BreakerDecision::Refuses);
        assert_eq!(breaker.start_attempt(N1, at(3)), BreakerDecision::Trial);
        assert_eq!(breaker.succeeded(N1), Some(Circuit::Closed));
        assert_eq!(breaker.start_attempt(N1, at(3)), BreakerDecision::Passes);
    }

    #[test]
    fn only_an_attempt_from_the_current_state_counts() {
        let mut breaker = breaker(Scope::Node);
        let later = Instant::ZERO + Span::secs(1);
        let old = breaker.admit(N1, Instant::ZERO).expect("the circuit is closed");
        let ignores_old = |breaker: &Breaker| {
            [Ending::Succeeded, Ending::Failed, Ending::Abandoned].into_iter().all(|ending| {
                let mut copy = breaker.clone();
                copy.finish(old, ending, later).is_none() && copy == *breaker
            })
        };
        breaker.finish(old, Ending::Failed, Instant::ZERO);
        assert_eq!(breaker.finish(old, Ending::Failed, Instant::ZERO), Some(Circuit::Open));
        assert!(ignores_old(&breaker), "while it is open");
        let trial = breaker.admit(N1, later).expect("the open time is over");
        assert!(ignores_old(&breaker), "while it is half-open");
        assert_eq!(breaker.finish(trial, Ending::Succeeded, later), Some(Circuit::Closed));
        assert!(ignores_old(&breaker), "once it has closed again");
    }

    #[test]
    fn the_next_attempt_replaces_an_abandoned_trial() {
        let mut breaker = breaker(Scope::Whole);
        let later = Instant::ZERO + Span::secs(1);
        breaker.failed(N1, Instant::ZERO);
        breaker.failed(N1, Instant::ZERO);
        let trial = breaker.admit(N1, later).expect("the open time is over");
        assert_eq!(breaker.admit(N2, later), None);
        breaker.finish(trial, Ending::Abandoned, later);
        assert!(breaker.admit(N2, later).is_some_and(|next| next.is_trial));
    }

    #[test]
    fn cluster_scope_counts_all_nodes_unless_disabled() {
        let mut whole = breaker(Scope::Whole);
        whole.failed(N1, Instant::ZERO);
        assert_eq!(whole.failed(N2, Instant::ZERO), Some(Circuit::Open));
        assert_eq!(whole.start_attempt(N1, Instant::ZERO), BreakerDecision::Refuses);
        whole.set(false);
        assert_eq!(whole.failed(N2, Instant::ZERO), None);
        assert_eq!(whole.start_attempt(N1, Instant::ZERO), BreakerDecision::Passes);
    }
}
