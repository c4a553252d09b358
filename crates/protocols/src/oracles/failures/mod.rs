//! Oracles for failures: incorrect service that clients can observe.
//!
//! They cover wrong responses (`linearizable`, `regular_register`), lost writes (`durable`,
//! `no_lost_update`, `no_lost_write`, `order_delivery`), missing responses (`available`), late
//! responses (`latency_slo`), and aggregate service levels (`windowed_slos`). Only the lost-write
//! oracles inspect the cluster's internal state, so that they detect a loss when it happens rather
//! than at the next read.

pub mod available;
pub mod durable;
pub mod latency_slo;
pub mod linearizable;
pub mod no_lost_update;
pub mod no_lost_write;
pub mod order_delivery;
pub mod regular_register;
pub mod windowed_slos;
