//! Tests of the protocols, the faults and the oracles in whole runs, which the crates above build.

mod bare_run;
mod traffic;

mod faults {
    mod anomaly_detection;
    mod byzantine;
    mod effects;
    mod equivocation;
    mod mixed_faults;
    mod overload;
    mod production_failures;
}

mod hostile;

mod oracles {
    mod every_checker_fires;
    mod evidence;
    mod linearizability;
    mod no_false_alarm;
    mod verdicts;
}

mod protocols {
    mod bft_forks;
    mod bft_scenarios;
    mod gossip_and_swim;
    mod mesh;
    mod mesh_combinations;
    mod mesh_features;
    mod mesh_interactions;
    mod mesh_recovery;
    mod mesh_runs;
    mod paxos;
    mod pbft;
    mod quorum_sizes;
    mod raft_membership;
    mod transcripts;
}
