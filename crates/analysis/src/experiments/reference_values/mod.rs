//! Published figures and formulas, with their sources. Values read from a plot are marked as such.
//!
//! These are only for comparison and never feed into a measurement. To add a figure, define a
//! constant in the file for its experiment.

pub(crate) mod common_cause;
pub(crate) mod raft_election;
pub(crate) mod rumour;
pub(crate) mod split_vote;
pub(crate) mod swim;

use serde::Serialize;

use super::harness::table::Row;

/// Published figures to compare a measurement with.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Published {
    /// Citation of the paper that the figures come from.
    pub source: &'static str,
    /// The figures, with the same column names as the measurement.
    pub rows: Vec<Row>,
}

impl Published {
    /// Returns these figures, or `None` if there are no rows.
    pub(crate) fn if_any(source: &'static str, rows: Vec<Row>) -> Option<Published> {
        if rows.is_empty() { None } else { Some(Published { source, rows }) }
    }
}

/// Computes a power by repeated multiplication, which gives the same result on every machine.
fn power(base: f64, exponent: u64) -> f64 {
    (0..exponent).fold(1.0, |product, _| product * base)
}
