//! Fault primitives and their triggers, as plain data. The kernel applies them.

pub mod fault_primitive;
pub mod trigger;
