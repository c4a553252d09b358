//! Turns trace events, faults and findings into English, for the screen, lessons and reports.
//!
//! Names are defined elsewhere: each protocol labels its own messages, each oracle names its
//! property, and a fault's `Display` impl prints its parameters.

mod client_reports;
pub mod decisions;
pub mod diagram_captions;
pub mod durations;
pub mod fault_descriptions;
mod fault_primitives;
pub mod fault_sequence;
pub mod findings;
pub mod message_fields;
pub mod message_label;
pub mod node_steps;
mod reactions;
pub mod results;
mod sent_messages;
pub mod service_events;
pub mod service_explanations;
pub mod service_levels;
pub mod statements;
pub mod trace_record;
pub mod typography;
pub mod values;
