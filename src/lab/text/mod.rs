//! Turns trace events, faults and findings into English, for the screen, lessons and reports.
//!
//! Names are defined elsewhere: each protocol labels its own messages, each oracle names its
//! property, and a fault's `Display` impl prints its parameters.

mod client_reports;
pub(crate) mod decisions;
pub(crate) mod diagram_captions;
pub(crate) mod durations;
pub mod fault_descriptions;
mod fault_primitives;
pub(crate) mod fault_sequence;
pub(crate) mod findings;
pub(crate) mod message_fields;
pub mod message_label;
pub(crate) mod node_steps;
pub(crate) mod reactions;
pub(crate) mod results;
mod sent_messages;
pub(crate) mod service_events;
pub(crate) mod service_explanations;
pub(crate) mod service_levels;
pub(crate) mod statements;
pub(crate) mod trace_record;
pub(crate) mod typography;
pub(crate) mod values;
