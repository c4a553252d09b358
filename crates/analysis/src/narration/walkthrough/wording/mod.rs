//! The English for a fault's walkthrough: its key events, its verdict and the line beneath that.
//! Each text is a clause without a capital or a full stop.
//!
//! A line of the headline has room for 64 characters on the smallest screen.

mod conclusion;
mod defences;
mod events;
mod guarantees;
mod latent_faults;

pub use conclusion::{cleared, maxim, remark};
pub use defences::{containment, reading};
pub use events::sentence;
pub use guarantees::{formal, verdict};

use faultlab_lab::text::fault_descriptions;
use faultlab_sim::Address;
use faultlab_support::english;

/// The most nodes that a sentence names.
const NAMES_MAX: usize = 4;

fn list(nodes: &[Address]) -> String {
    fault_descriptions::names(nodes, NAMES_MAX)
}

/// Joins nodes and a regular verb: `n1 decides`, `n1 and n2 decide`.
fn with_verb(nodes: &[Address], verb: &str) -> String {
    format!("{} {verb}{}", list(nodes), english::agree(nodes.len(), "s", ""))
}
