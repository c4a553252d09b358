//! The kernel: one world, one queue, no clock but its own.
//!
//! Here: virtual time, links, disks, clocks, lives, levers, draws, records, and the world that
//! turns them. Absent on purpose: any protocol, any fault class, any judgement of what is right,
//! any file, any screen, and anything of ours outside of this room but `collections`.
//!
//! To add a lever: a variant of `Lever` and its arm in `pull.rs`. To add an effect that protocols
//! may have: a variant of `Effect`, its like in `Want`, and its arm in `carry.rs`.

pub mod address;
mod caller;
mod carry;
mod cause;
pub mod chance;
pub mod circuit;
pub mod client;
mod client_outbox;
pub mod clock;
pub mod content;
pub mod corrupt;
pub mod disk;
mod holds;
mod kernel;
pub mod lever;
mod lies;
mod look;
pub(crate) mod names;
pub mod network;
pub mod node;
pub mod note;
pub mod occasion;
pub mod outbox;
mod parcels;
mod pending;
mod program;
pub mod protocol;
mod pull;
mod queue;
pub mod record;
pub mod rollout;
mod running;
pub mod scene;
pub mod seam;
mod send;
pub mod service;
mod services;
pub mod signed;
mod surge;
pub mod time;
mod timers;
pub mod topology;
mod turn;
pub mod world;
pub mod writes;

pub use address::Address;
pub use client::{
    Aside, CallId, Client, ClientEvent, ClientNote, ClientOutbox, ClientTimer, Op, Outcome, Sample,
};
pub use lever::{
    Content, Cue, FaultId, Input, Lever, Lie, Of, Placed, Plan, Spot, Trouble, Way, Whom,
};
pub use network::{Fate, Latency, Network};
pub use node::{Life, Mood};
pub use note::{Held, Note, Role, Slot};
pub use occasion::{Choice, Occasion, Trigger};
pub use outbox::Outbox;
pub use protocol::{
    Asks, Calls, Detail, Effect, Enumerable, Event, Flip, Glance, LogRow, MessageKind, Nature,
    Protocol, Report, Ticket, TimerKind, Words,
};
pub use record::{Because, EventId, Keep, Record, Tape, What, Withheld};
pub use rollout::Setting;
pub use scene::{Flight, Inspection, NodeScene, Pool, Pressure, RunningTimer, Scene};
pub use seam::Sim;
pub use service::Service;
pub use signed::{Liar, Signed, Untruth};
pub use time::{Instant, Rate, Span, SpanRange};
pub use topology::{Domain, Place, Topology};
pub use world::{Setup, World};
