//! Read-only queries over a session's trace.

pub mod message_paths;
pub(crate) mod open_calls;
pub mod received_messages;
pub mod service_traffic;
