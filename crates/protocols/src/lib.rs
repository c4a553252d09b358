//! What the simulator runs and checks: protocols, their clients, faults and oracles.
//!
//! - A [`ProtocolSpec`](protocols::ProtocolSpec) chooses a built-in protocol and its settings.
//! - A [`WorkloadSpec`](workloads::WorkloadSpec) chooses its clients. Both may use the
//!   fault-tolerance [`mechanisms`], such as retries.
//! - A [`FaultSpec`](faults::FaultSpec) is a fault of the taxonomy, which compiles to the
//!   simulator's primitives.
//! - An [`Oracle`](oracles::Oracle) reads the trace, and reports a violated property.
//!
//! Start with `protocols/raft/mod.rs`, and then `oracles/errors/election_safety.rs`, which checks
//! it. You can skip the other protocols. No protocol knows about faults or oracles.

#![cfg_attr(not(test), deny(clippy::disallowed_names))]

pub mod faults;
pub mod mechanisms;
pub mod oracles;
pub mod protocols;
pub mod workloads;
