//! Descriptions of the fault-tolerance mechanisms. Protocols and clients implement them.
//!
//! Each entry says which errors the mechanism `contains` (stops from spreading), which it `misses`,
//! and what it `costs`.

pub mod bft_agreement;
pub mod byzantine_detection;
pub mod clients;
pub mod correlated_failures;
pub mod data_integrity;
pub mod elections;
pub mod failure_detectors;
pub mod gossip;
pub mod log_replication;
pub mod membership_changes;
pub mod monitoring;
pub mod overload;
pub mod paxos_ballots;
pub mod primary_backup;
pub mod quorum_stores;
pub mod quorums;
