//! What an operator can see of a run: telemetry, alerts and the results of probes.

pub(crate) mod alerts;
mod calls;
pub(crate) mod ledger;
mod logs;
pub(crate) mod probe;
mod recorder;
pub(crate) mod requests;
pub(crate) mod run;
pub(crate) mod telemetry;
