//! A report names a lost write even if nobody reads it, and passes only what its run has tested.

use serde_json::Value;

use crate::scratch::Scratch;

const STORES: [&str; 13] = [
    "Raft",
    "Paxos",
    "MultiPaxos",
    "QuorumStore",
    "PrimaryBackup",
    "TwoPhaseCommit",
    "ThreePhaseCommit",
    "Pbft",
    "Generals",
    "Tendermint",
    "HotStuff",
    "Gossip",
    "PhiAccrual",
];

fn run(fields: &str, flags: &[&str]) -> String {
    let scratch = Scratch::new();
    scratch.write("run.ron", format!(r#"Scenario(title: "test", {fields})"#));
    let output = scratch.run(&[&["run", "run.ron", "--no-explain"], flags].concat());
    assert_eq!(output.code, Some(0), "{output:?}");
    output.out
}

/// Returns the verdict of `property`, and whether it was tested.
fn verdict(fields: &str, property: &str) -> (String, bool) {
    let json: Value = serde_json::from_str(&run(fields, &["--json"])).expect("it is JSON");
    let mut verdicts = json["verdicts"].as_array().expect("it has verdicts").iter();
    let found = verdicts.find(|it| it["property"] == property).expect("the property is listed");
    (found["verdict"].as_str().expect("it is a word").to_owned(), found["tested"] == true)
}

#[test]
fn every_store_reports_its_last_write_as_lost_only_if_no_disk_keeps_it() {
    for protocol in STORES {
        // The generals keep their orders only in memory.
        for (disk, is_lost) in [("Wiped", true), ("Durable", protocol == "Generals")] {
            // No request follows the crash, because the run ends while the nodes are down.
            let fields = format!(
                r#"protocol: {protocol}(), nodes: 4, until: "1600ms",
                workload: Register(clients: 1, rate_per_second: 10, reads_percent: 0),
                faults: [(id: "f", at: "1500ms", fault: CrashRecovery(node: All, disk: {disk}))]"#
            );
            let report = run(&fields, &[]);
            let status = report.lines().next().expect("it has a status");
            let says_lost = status.starts_with("UNSAFE") && status.contains(" lost");
            assert_eq!(says_lost, is_lost, "{report}");
        }
    }
}

#[test]
fn two_writes_in_one_log_entry_violate_durability() {
    let fields = r#"protocol: Raft(), nodes: 5, until: "1200ms",
        workload: Register(reads_percent: 0, rate_per_second: 20),
        faults: [(id: "f", at: "1s", fault: Equivocate(nodes: Leader))]"#;
    assert_eq!(verdict(fields, "durable"), ("violated".to_owned(), true));
}

#[test]
fn every_store_reports_a_value_that_nobody_wrote() {
    for protocol in STORES {
        // A gray fault alters only the responses of the node that got the request from its client.
        let fault = match protocol {
            "Pbft" => r#"Lie(nodes: ["n2", "n3", "n4"], kind: Value)"#,
            _ => "GrayContent(node: All, keys: 1.0, content: Wrong)",
        };
        let fields = format!(
            r#"protocol: {protocol}(), nodes: 4, until: "2s", workload: Register(keys: 1),
            faults: [(id: "f", at: "1s", fault: {fault})]"#
        );
        let report = run(&fields, &[]);
        assert!(report.starts_with("UNSAFE"), "{report}");
    }
}

#[test]
fn a_property_without_a_chance_to_fail_is_not_tested() {
    let with_reads = |percent: u8| {
        format!(
            r#"protocol: Pbft(), nodes: 4, until: "1s", workload: Register(reads_percent: {percent})"#
        )
    };
    for (percent, tested, untested, name) in [
        (0, "durable", "linearizable", "linearizability"),
        (100, "linearizable", "durable", "durability"),
    ] {
        let fields = with_reads(percent);
        assert_eq!(verdict(&fields, tested), ("held".to_owned(), true));
        assert_eq!(verdict(&fields, untested), ("held".to_owned(), false));
        let report = run(&fields, &[]);
        let (passed, not_tested) = report.split_once("not tested").expect("it has that label");
        assert!(not_tested.contains(name) && !passed.contains(name), "{report}");
    }
}
