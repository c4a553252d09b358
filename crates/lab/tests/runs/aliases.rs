//! Tests that a protocol option is accepted under both its standard name and its legacy name from
//! an earlier release.

use faultlab_lab::scenario::overrides;
use faultlab_lab::{Scenario, Session, read_scenario};
use faultlab_sim::Instant;

fn scenario(protocol: &str, rest: &str) -> Scenario {
    let text = format!("Scenario(title: \"Aliases\", protocol: {protocol}, nodes: 3, {rest})");
    read_scenario("aliases.ron", &text).unwrap_or_else(|report| panic!("{report}"))
}

#[test]
fn protocol_fields_and_settings_accept_the_standard_name() {
    for (protocol, released, alias, value) in [
        ("Raft", "sync_first", "fsync_before_acknowledging", false),
        ("Paxos", "sync_first", "fsync_before_acknowledging", false),
        ("Paxos", "back_off", "proposer_backoff", false),
        ("MultiPaxos", "sync_first", "fsync_before_acknowledging", false),
        ("MultiPaxos", "back_off", "proposer_backoff", false),
        ("QuorumStore", "ask_first", "version_query", true),
        ("QuorumStore", "wait_for_repair", "read_write_back", true),
        ("PrimaryBackup", "copy_first", "synchronous_replication", false),
        ("Gossip", "death_certificates", "tombstones", false),
    ] {
        let with = |name, value: bool| scenario(&format!("{protocol}({name}: {value})"), "");
        assert_eq!(with(alias, value), with(released, value), "{alias}");
        let set = overrides::set(&with(released, !value), &format!("{alias} = {value}"));
        assert_eq!(set, Ok(with(released, value)), "{alias}");
    }
}

#[test]
fn a_planned_switch_accepts_the_display_name() {
    let with = |name| {
        scenario("Raft()", &format!("switches: [(at: \"1s\", switch: \"{name}\", on: false)]"))
    };
    assert_eq!(with("idempotency key"), with("idempotency"));
    assert_eq!(with("fsync_before_acknowledging"), with("sync_first"));
}

#[test]
fn a_per_node_setting_accepts_the_display_name() {
    let digest = |name| {
        let fault = format!("OwnSetting(nodes: All, switch: \"{name}\", on: false)");
        let faults = format!("faults: [(id: \"drift\", at: \"1ms\", fault: {fault})]");
        let mut session = Session::new(scenario("Raft()", &faults), 1);
        session.advance_to(Instant(1_000_000), 100_000);
        session.digest()
    };
    assert_eq!(digest("fsync before acknowledging"), digest("sync_first"));
    assert_ne!(digest("sync_first"), digest("pre_vote"), "the switch has an effect");
}
