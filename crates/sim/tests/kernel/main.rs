//! Tests of the simulator with toy protocols.

mod models;
mod work_queue;
