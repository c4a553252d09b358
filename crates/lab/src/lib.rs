//! Runs: reading a scenario, simulating it, going back in time, and saving it as a replay.
//!
//! - A [`Scenario`] names a protocol, a workload and some faults.
//! - A [`Session`] runs it with a seed, takes the user's commands, and can rewind and branch.
//! - A [`Replay`] is what must be saved to repeat a session.
//! - An [`Incident`](incidents::Incident) recreates a real outage as a run of a service graph.
//!
//! Start with `session/mod.rs`. Finding causes and choosing what to show are the job of
//! `faultlab-analysis`.
//!
//! | Module | Holds |
//! |---|---|
//! | `parse` | RON parsing and its error messages, for every kind of file |
//! | `scenario` | The scenario format, `--set`, and building a simulation from it |
//! | `trace_queries` | Read-only questions about a trace |
//! | `assessment` | A run's state, faults, errors and failures at one moment |
//! | `service_levels` | Success rates, latencies and SLOs |
//! | `what_if` | Other settings to compare a run with, and what would activate a latent fault |
//! | `text` | English for events, faults and findings, which the screen and the reports share |

#![cfg_attr(not(test), deny(clippy::disallowed_names))]

pub mod assessment;
pub mod homework;
pub mod incidents;
pub mod parse;
pub mod replay;
pub mod run_source;
pub mod scenario;
pub mod service_levels;
pub mod session;
mod simulation_driver;
pub mod text;
pub mod trace_queries;
pub mod what_if;

pub use homework::Homework;
pub use parse::encoding::decode;
pub use parse::{Problem, Report, read_ron, write_ron};
pub use replay::Replay;
pub use replay::other_engine_version::{Reopened, ReplayDivergence};
pub use run_source::RunSource;
pub use scenario::custom_protocol::CustomProtocol;
pub use scenario::file_with_what_ifs::{ScenarioFile, WhatIf, read_scenario_file};
pub use scenario::headless_run::Trial;
pub use scenario::resolve_service_graph::Names;
pub use scenario::validate::RUN_MAX;
pub use scenario::{Scenario, read_scenario};
pub use session::command::{Fault, FaultStatus, Origin, RunCommand};
pub use session::lockstep_comparison::ComparisonRun;
pub use session::milestone::{Kind, Milestone, MilestoneEvent};
pub use session::scenario_variant::Change;
pub use session::{Seek, Session};
pub use simulation_driver::{Driver, Position};
