//! Messages that an operator sends by hand, to test a node or a link.
//!
//! A probe takes the same path as any other message, so it adds events to the run. To leave the
//! real run unchanged, send it in a fork (a copy) of the world.

use super::Kernel;
use super::schedule::pending_event::{Envelope, Payload};
use crate::rng::{Identity, mix};
use crate::trace::Causes;
use crate::{Address, CallId, HealthMessage, Op, Sim, TraceSink};

/// Sends a request for `op`, or a ping if `op` is `None`. The trace shows the response with the
/// same `serial`. Does nothing if `world` is not a `Kernel`.
pub fn send(
    world: &mut dyn Sim,
    from: Address,
    to: Address,
    serial: u32,
    op: Option<Op>,
    sink: &mut TraceSink,
) {
    let Some(kernel) = Kernel::of_mut(world) else {
        return;
    };
    let payload = match op {
        Some(op) => Payload::Request(CallId { client: from, serial, attempt: 1 }, op),
        None => Payload::Health(HealthMessage::Ping(serial)),
    };
    let identity = Identity(mix(u64::from(serial)));
    kernel.transmit(Envelope::new(from, to, payload, identity), &Causes::new, sink);
}
