//! What an operator can see of a run: telemetry, alerts and the results of probes.

pub mod alerts;
mod calls;
pub mod ledger;
mod logs;
pub mod probe;
mod recorder;
pub(crate) mod requests;
pub(crate) mod run;
pub mod telemetry;
