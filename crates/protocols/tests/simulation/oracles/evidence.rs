//! Tests of when a run counts as having tested a property.

use faultlab_lab::{Session, read_scenario};
use faultlab_protocols::oracles::errors::state_machine_safety;
use faultlab_protocols::oracles::evidence::{MissingEvidence, missing_evidence};

/// A new Raft leader commits an empty entry, so this run has decisions but no client's value.
#[test]
fn a_run_without_requests_never_tests_what_was_decided() {
    let text = r#"Scenario(title: "idle", protocol: Raft(), nodes: 3, workload: Silent)"#;
    let mut session = Session::new(read_scenario("idle", text).expect("it is valid"), 1);
    let mut steps_that_end_in_a_decision = 0;
    for _ in 0..500 {
        assert!(session.step());
        let truth = session.oracles().truth();
        steps_that_end_in_a_decision += usize::from(truth.first_decided().is_some());
        let property = state_machine_safety::KIND.property;
        let missing = missing_evidence(property, truth, session.clock());
        assert_eq!(missing, Some(MissingEvidence::Requests));
    }
    assert!(steps_that_end_in_a_decision > 0);
}
