//! Read-only queries over a session's trace.

pub mod excerpt;
pub mod exchanges;
pub mod in_flight_calls;
pub mod key_events;
mod navigation;
pub mod node_states;
pub mod pair_sends_and_deliveries;
pub mod received_messages;
pub mod repeated_write;
pub mod service_traffic;
pub mod standing;
pub mod topics;
