//! Plans which messages the lab animates next, and how fast.
//!
//! A run has far too many messages to watch, so the lab shows one *topic* at a time, such as a
//! request or an election. A `Shot` is the plan for showing one topic.
//!
//! A run is deterministic, so a copy that runs ahead reveals what is coming. `forecast` groups
//! those events by topic, and `choice` picks the most interesting topic. `excerpt` trims it to what
//! is worth watching, and `timing` sets the playback speed of each part. The run itself is not
//! changed. If a fault has a walkthrough, `sequence` plans its shots instead.

mod choice;
mod excerpt;
mod forecast;
mod interest;
mod merit;
mod sequence;
mod shot;
mod timing;

pub use choice::ShotContext;
pub use forecast::{Forecast, Timeout, TurningPointKind};
pub use interest::Interest;
pub use shot::{Report, Shot, Step};
pub use timing::{HOP_US, SPREAD_SLOWDOWN};
