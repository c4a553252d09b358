//! Models of the hardware: network, topology, clocks, disks and nodes.

pub mod clock;
pub mod disk;
pub mod network;
pub mod node_state;
pub mod topology;
pub mod work_queue;
