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
//! | Read a scenario and run it | [`lab`] |
//! | Choose a fault | [`faults`] |
//! | Check a property | [`oracles`] |
//! | Explain a failure | [`causes`] |
//! | Write a protocol, or read the trace | [`sim`] |
//! | Open a run in the lab | [`tui`] |
//!
//! These types come from the `faultlab-*` crates, which have no stable API. So rely only on the
//! methods and fields that `docs/library.md` and the examples show.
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

#[cfg(feature = "terminal")]
#[doc(hidden)]
pub mod cli;
#[cfg(all(doctest, feature = "terminal"))]
#[path = "../tests/released/examples.rs"]
mod released;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod testing;
pub mod tui;
#[doc(hidden)]
pub mod web;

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

/// Reading a scenario, and running it.
pub mod lab {
    pub use faultlab_lab::{
        CustomProtocol, Kind, Report, RunCommand, Scenario, Seek, Session, Trial, read_ron,
        read_scenario, write_ron,
    };
}

/// The faults that a run can be given, and their targets.
pub mod faults {
    pub use faultlab_protocols::faults::{Change, Cut, Effect, FaultSpec, Shift, Target};
}

/// Explaining a failure.
pub mod causes {
    pub use faultlab_analysis::causes::{CauseAnalysis, Chain, Confirmed, Named};
}

/// Oracles, which read the trace and report violated properties.
pub mod oracles {
    pub use faultlab_protocols::oracles::{
        Bounds, Finding, GroundTruth, Kind, Oracle, OracleSet, Severity, Signal, State, Subject,
        Subscriptions, Verdict,
    };

    /// Exports the `KIND` of each built-in oracle in a group, and nothing else of its module.
    macro_rules! kinds {
        ($group:ident: $($oracle:ident)*) => {
            $(pub mod $oracle {
                pub use faultlab_protocols::oracles::$group::$oracle::KIND;
            })*
        };
    }

    /// The built-in oracles for wrong states inside the cluster.
    pub mod errors {
        kinds! {
            errors:
            accountability agreement deleted_item_reappears diverged_log election_safety false_alarm
            false_suspicion generals_ic1 generals_ic2 gray_failure impaired_service integrity
            lagging_replica leader_append_only leader_completeness log_matching membership_accuracy
            no_leader one_vote_per_term operators_locked_out overloaded proven_misbehaviour
            repeated_work stale_leader stale_write state_machine_safety two_leaders
            unique_prepared_certificate validity
        }
    }

    /// The built-in oracles for what clients observe.
    pub mod failures {
        kinds! {
            failures:
            available durable latency_slo linearizable no_lost_update no_lost_write order_delivery
            regular_register
        }
    }

    /// The built-in oracles for what must happen eventually.
    pub mod progress {
        kinds! {
            progress:
            consensus_progress convergence eventual_accuracy eventual_delivery
            membership_completeness message_backlog metastable strong_completeness
            suspects_failing_service
        }
    }
}

/// Writing a protocol, and reading the trace.
pub mod sim {
    pub use faultlab_sim::client::breaker_state::Circuit;
    pub use faultlab_sim::protocol::Data;
    pub use faultlab_sim::script::{Interception, Pattern, Sentence};
    pub use faultlab_sim::trace::Causes;
    pub use faultlab_sim::{
        Address, ByzantineSigner, CallId, Event, EventId, EventKind, FaultId, Flip, Instant,
        LieKind, MessageClass, MessageKind, MessageSummary, NodeStatus, Op, Outbox, Outcome,
        Protocol, ProtocolEvent, Record, Report, Role, Signed, Span, TimerKind, TraceLevel,
        WriteId,
    };
    // The other types in the signatures of `Protocol`.
    pub use faultlab_sim::{
        Exit, HealthMessage, LogRow, Pool, Recipients, Rejection, RequestRouting, Sample,
        Utilisation,
    };
    // The other types in a `FaultSpec`.
    pub use faultlab_sim::{
        Choice, Content, CorruptionSite, CrashDurability, Domain, Rate, TriggerEvent,
    };
    // The other types in a `Record`.
    pub use faultlab_sim::{
        Awaited, CallEvent, CallFailure, CausalParent, ClientReport, Decision, DecisionKind,
        Direction, DiskFault, DomainSelector, DropReason, FaultPrimitive, InstanceEvent, Latency,
        Lie, LinkImpairment, MissingValue, NodeSelector, OrderTally, Peers, ProbeFailure,
        ProbeKind, ProcessState, Refusal, Setting, Slot, StoredVersion,
    };
}
