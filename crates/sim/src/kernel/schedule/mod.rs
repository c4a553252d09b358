//! Future events and their order in simulated time.

pub(crate) mod event_queue;
pub(crate) mod pending_event;
pub(crate) mod timer_map;
