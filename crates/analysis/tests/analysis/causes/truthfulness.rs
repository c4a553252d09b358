//! Explanations that a sentence could get wrong by claiming more than the trace shows, or by
//! leaving out the step that matters.

use super::explanations::{explained, run, scenario, told};

#[test]
#[ignore = "slow"]
fn a_load_spike_names_the_full_queues_and_the_retries() {
    let settings = r#"protocol: MultiPaxos(), nodes: 3,
                      switches: [(at: "2s", switch: "capacity_limit", on: true)]"#;
    let spike = r#"at: "2s", until: "6s", fault: Surge(factor: 12)"#;
    let told = told(&scenario(settings, &[spike]), "available", &[1]);
    assert!(told.contains(" full") && told.contains("retries by clients"), "{told}");
}

#[test]
#[ignore = "slow"]
fn retries_are_no_storm_if_nothing_can_queue() {
    let crash = r#"at: "2s", fault: CrashStop(node: Nodes(["n1", "n2"]))"#;
    let told = told(&scenario("protocol: Raft(), nodes: 3", &[crash]), "available", &[1]);
    assert!(!told.contains("retries by") && told.contains("n1 or n2 is down"), "{told}");
}

#[test]
#[ignore = "slow"]
fn a_dormant_fault_is_not_an_error() {
    let leak = r#"at: "1s", fault: Leak(node: Leader)"#;
    let session = run(&scenario("protocol: Raft(), nodes: 3", &[leak]), 1);
    let chain = explained(&session, "on time");
    let effect = session.activation_of(chain.faults[0].fault).and_then(|id| session.record(id));
    let activated = effect.expect("it is activated").at;
    assert!(activated.0 > 3_000_000 && !chain.errors.is_empty(), "{activated}");
    assert!(chain.errors.iter().all(|error| error.at >= activated), "{:?}", chain.errors);
}

#[test]
#[ignore = "slow"]
fn one_node_that_times_out_does_not_make_a_view_fail() {
    let silence = r#"at: "2s", fault: Withhold(nodes: Node("n3"))"#;
    let told = told(&scenario("protocol: HotStuff(), nodes: 4", &[silence]), "on time", &[1]);
    assert!(
        told.contains("n4 gives up on the view") && !told.contains("only on a timeout"),
        "{told}"
    );
}

#[test]
fn a_false_death_is_explained_by_the_suspicion_of_its_victim() {
    let deaf = r#"at: "1s", fault: Partition(kind: CannotReceive, isolate: Node("n9"))"#;
    let settings = "protocol: Swim(), nodes: 12, workload: Silent";
    let chain = explained(&run(&scenario(settings, &[deaf]), 1), "accuracy");
    let suspicion = chain.errors.iter().find(|error| error.property == "false suspicion");
    let victim = chain.finding.subject.to_string();
    assert!(
        suspicion.is_some_and(|it| it.text.contains(&format!("suspects {victim},"))),
        "{chain:?}"
    );
}

#[test]
#[ignore = "slow"]
fn aborts_in_a_rerun_do_not_stand_in_for_timeouts() {
    let crash = r#"at: "3s", fault: CrashStop(node: Node("n1"))"#;
    let cut = r#"at: "3s", until: "6s", fault: Partition(kind: Complete, isolate: Node("n4"))"#;
    told(&scenario("protocol: ThreePhaseCommit(), nodes: 4", &[crash, cut]), "available", &[1]);
}

#[test]
#[ignore = "slow"]
fn a_failed_write_that_is_read_later_is_explained() {
    let settings = "protocol: QuorumStore(read: 2, write: 2), nodes: 3, \
                    workload: Register(keys: 60, reads_percent: 70, retry: Never, pick: InTurn)";
    let cut = r#"at: "1s", until: "4s", fault: Partition(kind: Complete, isolate: Node("n2"))"#;
    let told = told(&scenario(settings, &[cut]), "available", &[1]);
    assert!(told.contains("a timeout undoes nothing"), "{told}");
}

#[test]
#[ignore = "slow"]
fn an_unexplained_failure_admits_the_gap() {
    let cut = r#"at: "2s", fault: CrashStop(node: All)"#;
    let session = run(&scenario("protocol: Raft(), nodes: 3", &[cut]), 1);
    let mut chain = explained(&session, "available");
    assert!(!chain.tell(&session).concat().contains("cannot tell"));
    chain.errors.clear();
    assert!(chain.tell(&session).concat().contains("cannot tell how the fault at 2.000s led"));
}
