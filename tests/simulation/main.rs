//! Tests of the simulator, the protocols, the oracles and the cause analysis.

mod causes {
    mod blame;
    mod builtin_scenarios;
    mod containment;
    mod facebook;
    mod remedies;
    mod rewording;
    mod safety_violations;
    mod slow_requests;
}

mod experiments {
    mod published;
}

mod faults {
    mod effects;
    mod field_reports;
    mod lies;
    mod mixed_faults;
    mod overload;
}

mod oracles {
    mod linearizability;
}

mod protocols {
    mod chains;
    mod epidemics;
    mod forks;
    mod members;
    mod mesh;
    mod paxos;
    mod pbft;
    mod transcripts;
}

mod sim {
    mod determinism;
    mod kernel;
    mod service;
}
