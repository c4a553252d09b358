//! A deterministic simulator of distributed systems, with fault injection, time travel and cause
//! analysis. The `faultlab` program is built on this library.
//!
//! A [`Scenario`](lab::Scenario) describes a cluster, its workload and its faults. A
//! [`Session`](lab::Session) runs it in virtual time, and the same seed always gives the same run.
//! [Oracles](oracles) report violated properties, and a [`CauseAnalysis`](causes::CauseAnalysis)
//! finds the responsible faults by rerunning the scenario without them.
//!
//! ```
//! use faultlab::prelude::*;
//!
//! let text = r#"Scenario(title: "Three Raft nodes", protocol: Raft(), nodes: 3)"#;
//! let mut session = Session::new(read_scenario("example", text)?, 1);
//! session.advance_to(Instant::ZERO + Span::secs(2), u64::MAX);
//!
//! // Crash the leader and run on.
//! let fault = FaultSpec::CrashStop { node: Target::Leader };
//! let crash = session.apply(RunCommand::Inject { fault, heal_after: None });
//! session.advance_to(Instant::ZERO + Span::secs(4), u64::MAX);
//!
//! // Some requests were slow during the election. Ask why.
//! let findings: Vec<_> = session.signals().filter_map(Signal::raised).collect();
//! let slow = findings.iter().find(|found| found.property == "on time").ok_or("none was slow")?;
//! let chain = CauseAnalysis::new(&session, slow).finish();
//! assert_eq!(chain.faults.first().map(|cause| cause.fault), crash);
//! println!("{}", chain.tell(&session).join("\n"));
//!
//! // Go back to before the crash.
//! session.seek(Seek::Time(Instant::ZERO + Span::secs(1)));
//! assert!(session.active_findings().is_empty());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Where to look
//!
//! Start with the [`prelude`]. These modules are for users of the library:
//!
//! | To | Use |
//! |---|---|
//! | Read a scenario, run it and replay it | [`lab`] |
//! | Choose a fault | [`faults`] |
//! | Check a property | [`oracles`] |
//! | Explain a failure | [`causes`] |
//! | Write a protocol, or read the trace | [`sim`] |
//! | Configure a built-in protocol, its mechanisms or its clients | [`protocols`], [`mechanisms`], [`workloads`] |
//! | Run many seeds | [`experiments`] |
//!
//! `cli`, [`tui`], [`lessons`] and [`talks`] mainly serve the `faultlab` program, and may change in
//! any release. Most users need only `tui::run`, which opens a session in the lab.
//!
//! # Your own protocol
//!
//! Implement [`Protocol`](sim::Protocol) and [`Oracle`](oracles::Oracle), and combine them in a
//! [`CustomProtocol`](lab::CustomProtocol). `examples/custom_protocol.rs` is a complete program,
//! and `docs/library.md` lists the steps and the limits.
//!
//! # Features
//!
//! `terminal` (on by default) adds the command line, file access and the terminal front end.
//! Without it, the library also builds for WebAssembly.

// Some functions are used only by the command line, so they would be reported as dead code in the
// web build.
#![cfg_attr(not(feature = "terminal"), allow(dead_code))]
#![cfg_attr(not(test), deny(clippy::disallowed_names))]

/// Like `debug_assert!`, but also checked in the unit tests, whose profiles turn that off.
macro_rules! invariant {
    ($($condition:tt)*) => {
        if cfg!(any(test, debug_assertions)) {
            assert!($($condition)*);
        }
    };
}

pub mod causes;
#[cfg(feature = "terminal")]
pub mod cli;
mod design;
mod english;
pub mod experiments;
pub mod faults;
mod incidents;
pub mod lab;
pub mod lessons;
pub mod mechanisms;
mod narration;
mod oncall;
pub mod oracles;
pub mod protocols;
#[cfg(all(doctest, feature = "terminal"))]
#[path = "../tests/released/examples.rs"]
mod released;
#[cfg(test)]
#[path = "../tests/support/share.rs"]
mod share;
pub mod sim;
pub mod talks;
pub mod tui;
pub mod workloads;

/// The names that most programs need: `use faultlab::prelude::*;`.
pub mod prelude {
    pub use crate::causes::{CauseAnalysis, Confirmed};
    pub use crate::faults::{FaultSpec, Target};
    pub use crate::lab::{CustomProtocol, RunCommand, Scenario, Seek, Session, read_scenario};
    pub use crate::oracles::{Oracle, Severity, Signal, Subject};
    pub use crate::sim::{
        Address, Event, EventKind, Instant, MessageClass, MessageKind, MessageSummary, NodeStatus,
        Op, Outbox, Outcome, Protocol, ProtocolEvent, Record, Span,
    };
}
