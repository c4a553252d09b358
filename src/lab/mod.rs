//! One run, held in the hand: scenario, session, time travel, branches, replay.
//!
//! Absent on purpose: why things happened (`causes`), drawing (`tui`), files (`files`).

pub mod act;
pub mod build;
pub mod change;
mod check;
mod course;
mod deciders;
mod draft;
pub mod embedded;
pub mod encoding;
mod expect;
pub mod flow;
pub mod given;
pub mod hearsay;
pub mod incident;
pub mod journeys;
pub mod milestone;
pub mod named;
pub(crate) mod outage;
pub mod place;
pub mod reading;
mod reel;
mod reopen;
pub mod replay;
pub mod scenario;
mod session;
pub mod setting;
pub mod system;
mod timeline;
pub mod token;
mod trial;
pub mod twin;
mod what_if;
mod whereabouts;
pub mod whiteboard;
pub mod wording;
pub mod words;

pub use act::{Act, Fault, Origin, Stage};
pub use change::Change;
pub use check::RUN_MAX;
pub use course::{Course, Position};
pub use deciders::Deciders;
pub use encoding::decode;
pub use given::Given;
pub use incident::Incident;
pub use milestone::{Happening, Kind, Milestone};
pub use reading::{Problem, Report, read_ron, read_text, write_ron};
pub use reopen::{Parted, Reopened};
pub use replay::Replay;
pub use scenario::{Scenario, read_scenario};
pub use session::{Seek, Session};
pub use system::Names;
pub use trial::Trial;
pub use twin::Twin;
pub use what_if::{Described, WhatIf, read_described};
