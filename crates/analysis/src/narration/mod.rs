//! Decides what the lab shows and says about a run, as plain data that `tui` draws.
//!
//! `walkthrough` finds the events that decide a fault, and its verdict. `shots` plans which
//! messages to show around each event, and for how long. `subject` keeps the headline, the
//! explanation (`w`) and the comparison (`=`) on the same finding. `lab_experiments` has the faults
//! and comparisons that the lab suggests.
//!
//! Non-goals: changing the run (`faultlab_lab`), and confirming a cause (`causes`).

pub mod lab_experiments;
pub mod shots;
pub mod subject;
pub mod walkthrough;
