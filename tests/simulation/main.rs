//! Tests of the simulator, the protocols, the oracles and the cause analysis.

mod bare_run;
#[path = "../support/share.rs"]
mod share;
#[path = "../support/traffic.rs"]
mod traffic;

mod causes {
    mod blame;

    mod containment;
    mod explanations;
    mod facebook;
    mod remedies;
    mod service_graphs;
    mod truthfulness;

    mod wording_independence;
}

mod experiments {
    mod matrix;
    mod published_results;
}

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

mod sim {
    mod determinism;
    mod duplicates;
    mod kernel;
    mod work_queue;
}
