//! Plans what the lab follows next, and how fast.
//!
//! A run is deterministic, so a copy of it tells what is coming. `forecast` sorts those events by
//! topic, and `choice` picks the most telling one. `excerpt` trims it to what is worth watching,
//! `timing` gives each part its real time, and the result is a `Shot`. The run itself is not changed.
//! If a fault has a walkthrough, `sequence` plans its shots instead.

mod choice;
mod excerpt;
mod forecast;
mod sequence;
mod shot;
mod timing;

pub(crate) use choice::{Brief, Interest};
pub(crate) use forecast::{Forecast, Timeout, Turn};
pub(crate) use shot::{Report, Shot, Step};
pub(crate) use timing::{HOP_US, SPREAD_SLOWDOWN};

pub(crate) use crate::protocols::common::topic::{Followed, Topic};
