//! Why it happened: the chain from recorded causes, and the runs that confirm it.
//!
//! Here: the back-slice that proposes which faults led to a finding, the runs of the same seed
//! without them that confirm or refute it, what contained what, and the chain in words. An inquiry
//! holds these together and works in slices. A chain is computed for the run at hand, never
//! written down beforehand.
//!
//! Absent on purpose: threads (an inquiry is worked a little at a time), any judgement of what is
//! right (`oracles`), any knowledge of one protocol or one class of faults, and drawing.
//!
//! To teach the slice a new kind of cause: an arm in `slice::steps_back`. To name a container that
//! can be switched off: a line in `containment::switch_of`. To measure either:
//! `tests/simulation/causes`.

mod answers;
mod apart;
mod backlog;
mod between;
mod blame;
pub mod but_for;
mod case;
pub mod chain;
mod containment;
mod contest;
pub mod decided;
mod deeds;
pub mod episodes;
mod harmless;
mod hearsay;
pub mod inquiry;
mod liars;
mod link;
mod locks;
mod marks;
mod members;
pub mod memory;
pub mod minimise;
pub mod open_call;
mod order;
pub mod otherwise;
mod path;
pub mod pin;
mod placement;
pub mod remedies;
mod sake;
mod share;
pub mod slice;
mod steps;
mod tell;
mod told;
mod tries;
mod waiting;
mod whom;

pub use chain::{Chain, Confirmed, Containment, Named};
pub use decided::Decided;
pub use episodes::{Episode, contained, episodes};
pub use harmless::{harmless, spared};
pub use inquiry::{Inquiry, Progress};
pub(crate) use link::link;
pub use otherwise::Otherwise;
pub use pin::pinned;
pub use remedies::{Remedies, Remedy};
pub(crate) use steps::Step;
pub use tell::LINES_MAX;
