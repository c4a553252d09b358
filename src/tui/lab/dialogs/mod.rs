//! The small screens that the lab's keys open over it.

pub(crate) mod branch_menu;
pub(crate) mod fault_menu;
pub(crate) mod mechanisms;
pub(crate) mod protocol_menu;
pub mod share;
