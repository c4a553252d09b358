//! Turns trace events, faults and findings into English, for the screen, lessons and reports.
//!
//! Names are defined elsewhere: each protocol labels its own messages, each oracle names its
//! property, and a fault's `Display` impl prints its parameters.

pub(crate) mod call_settings;
pub(crate) mod captions;
mod client_reports;
pub mod descriptions;
pub(crate) mod durations;
mod fault_primitives;
pub(crate) mod findings;
pub mod message_label;
pub(crate) mod service_events;
pub(crate) mod service_levels;
pub(crate) mod trace_record;
