//! The `Sim` trait, an object-safe interface to a `World` that hides its protocol and client types.
//!
//! A *world* is one simulated run: its nodes, clients, network and queue of future events. The
//! owner drives it by calling `advance` to process the next event, and `apply` to feed it an
//! *input* from outside, such as a fault. Both write what happens to a `TraceSink`, as trace
//! *records*.

use std::fmt::Debug;

use super::address::Address;
use super::injection::fault_primitive::Input;
use super::state_views::{Inspection, RunningTimer, Utilisation, WorldSnapshot};
use super::time::Instant;
use super::trace::{EventId, TraceSink};

/// The object-safe interface of a simulated world.
pub trait Sim: Debug + Send + Sync {
    /// Returns the virtual time of the last event or input.
    fn now(&self) -> Instant;

    /// Returns the time of the next event, or `None` if no events remain.
    fn next_at(&self) -> Option<Instant>;

    /// Processes the next event. Returns `false` if there was none.
    fn advance(&mut self, sink: &mut TraceSink) -> bool;

    /// Processes events due by `until`, stopping after the first that adds a trace record. Returns
    /// the number processed, not counting queue entries for timers that were canceled or
    /// rescheduled.
    fn advance_to_record(&mut self, until: Instant, sink: &mut TraceSink) -> u64 {
        let records_before = sink.records.len();
        let mut processed = 0;
        while sink.records.len() == records_before && self.next_at().is_some_and(|at| at <= until) {
            let events_before = self.events();
            self.advance(sink);
            // The entry of a canceled or rescheduled timer leaves the event count unchanged.
            if self.events() > events_before {
                processed += 1;
            }
        }
        processed
    }

    /// Applies an input at time `at`, which must be between `now` and the next event.
    fn apply(&mut self, at: Instant, input: &Input, sink: &mut TraceSink);

    /// Returns the number of events processed.
    fn events(&self) -> u64;

    /// Returns the largest number of events that were ever scheduled at once. The event queue keeps
    /// that capacity, so this estimates the memory that a clone uses.
    fn pending_peak(&self) -> usize {
        0
    }

    /// Returns the ID that the next trace record will have.
    fn next_record(&self) -> EventId;

    /// Returns the scene to display: a snapshot of the nodes, the faulty links and the messages in
    /// flight.
    fn scene(&self) -> WorldSnapshot;

    /// Returns a node's detailed state with at most `rows` log rows, or `None` if `node` is the
    /// address of a client or monitor.
    fn inspect(&self, node: Address, rows: usize) -> Option<Inspection>;

    /// Returns a node's running timers, ordered by expiry.
    fn timers(&self, _node: Address) -> Vec<RunningTimer> {
        Vec::new()
    }

    /// Returns the pressure on a service: how much of its capacity is in use. Returns `None` if the
    /// node is not a service.
    fn utilisation(&self, _node: Address) -> Option<Utilisation> {
        None
    }

    /// Clones the simulation. The clone behaves identically until one of the two receives a
    /// different input.
    fn fork(&self) -> Box<dyn Sim>;

    /// Reseeds the random number generator, so that the run diverges from this point.
    fn reseed(&mut self, _salt: u64) {}

    /// Returns a platform-independent hash of the run so far.
    fn digest(&self) -> u64;

    /// Returns a hash of the run like `digest`, but excluding the outcomes of requests.
    /// Replays saved by version 0.2.0 or earlier store this hash.
    fn event_digest(&self) -> u64 {
        self.digest()
    }

    /// Returns the node that ran last and an internal invariant that it violates, if there is one.
    #[doc(hidden)]
    fn broken_invariant(&self) -> Option<(Address, &'static str)> {
        None
    }

    /// Returns the kernel, which is the simulator's internal state, for downcasting. A built-in
    /// protocol reads its nodes' states from it to draw its diagram.
    #[doc(hidden)]
    fn kernel(&self) -> Option<&dyn std::any::Any> {
        None
    }

    /// Like `kernel`, for sending an operator's probes.
    #[doc(hidden)]
    fn kernel_mut(&mut self) -> Option<&mut dyn std::any::Any> {
        None
    }
}
