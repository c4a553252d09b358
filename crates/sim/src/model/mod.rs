//! Models of the hardware: network, topology, clocks, disks and nodes.

pub mod clock;
pub mod disk;
pub(crate) mod failure_domains;
pub mod network;
pub mod node_runtime_state;
pub mod work_queue;
