//! Scenarios and interactive runs: sessions, time travel, branches and replays.
//!
//! Non-goals: root-cause analysis (`causes`), real outages (`incidents`), choosing what to show
//! (`narration`), rendering (`tui`), file I/O (`cli`).

pub(crate) mod assessment;
pub mod homework;
pub mod parse;
pub mod replay;
pub mod run_source;
pub mod scenario;
pub(crate) mod service_levels;
pub mod session;
mod simulation_driver;
pub mod text;
pub mod trace_queries;
pub(crate) mod what_if;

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
