//! Tests of explanations, and of the checks in `testing` that search the trace to refute them.

mod falsified;
mod order;
mod paths;
mod questions;
mod relevance;
