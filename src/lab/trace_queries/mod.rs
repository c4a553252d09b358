//! Read-only queries over a session's trace.

pub(crate) mod excerpt;
pub(crate) mod exchanges;
pub(crate) mod in_flight_calls;
pub(crate) mod key_events;
mod navigation;
pub(crate) mod node_states;
pub mod pair_sends_and_deliveries;
pub mod received_messages;
pub(crate) mod repeated_write;
pub mod service_traffic;
pub(crate) mod standing;
pub(crate) mod topics;
