//! For every protocol and every property that it lists, some run violates the property and is
//! reported. A checker that never fires would pass every other test.
//!
//! Most properties fall to the faults in `attacks.txt`, or to a built-in scenario. The others hold
//! under all faults, so a bug is planted: the nodes' reports are changed before the oracles see
//! them.

use std::collections::BTreeSet;

use faultlab_lab::scenario::{Expectation, build_simulation};
use faultlab_lab::{Scenario, read_scenario};
use faultlab_protocols::oracles::{OF_LOAD, OF_MONITORS};
use faultlab_sim::{Address, EventKind, ProtocolEvent as E, Record};
use faultlab_support::share;

use crate::bare_run::{PROTOCOLS, parse, run};

const SEEDS_MAX: u64 = 3;

/// A bug, as a change to the records of a correct run.
fn plant(bug: &str, record: &mut Record) {
    let is_n2 = record.who == Some(Address::Node(2));
    let EventKind::Noted(event) = &mut record.what else { return };
    *event = match (bug, &*event) {
        ("truncates instead of appending", E::Appended { slot, .. }) if *slot > 20 => {
            E::Truncated { from: 10 }
        }
        ("commits despite a no", E::TransactionVoted { transaction, .. }) if is_n2 => {
            E::TransactionVoted { transaction: *transaction, yes: false }
        }
        ("aborts despite all votes", E::TransactionEnded { transaction, .. }) => {
            E::TransactionEnded { transaction: *transaction, commit: false }
        }
        ("aborts before it commits", E::TransactionVoted { transaction, .. }) if is_n2 => {
            E::TransactionEnded { transaction: *transaction, commit: false }
        }
        ("never learns the outcome", E::TransactionEnded { .. }) if is_n2 => E::OverloadCleared,
        ("never declares a death", E::DeclaredDead(peer)) => E::Suspects(*peer),
        ("accuses without a reason", E::Decided { slot, .. }) if is_n2 => {
            E::Accuses { culprit: Address::Node(1), slot: *slot, proof: "two prevotes" }
        }
        ("decides another request", E::Decided { slot, entry }) if entry.value != 0 => {
            let mut entry = *entry;
            entry.value += 1_000_000;
            E::Decided { slot: *slot, entry }
        }
        _ => return,
    };
}

/// One paragraph of `attacks.txt`.
struct Attack<'a> {
    /// The properties that it is tried for.
    properties: Vec<&'a str>,
    bug: &'a str,
    /// The protocol and settings that it is limited to, if any.
    protocol: Option<&'a str>,
    fields: String,
}

impl<'a> Attack<'a> {
    fn parse(paragraph: &'a str) -> Attack<'a> {
        let lines = || paragraph.lines().filter(|line| !line.starts_with("//"));
        let value = |label: &str| lines().find_map(|line| line.strip_prefix(label));
        let fields = lines().filter(|line| line.starts_with(' '));
        Attack {
            properties: value("breaks: ").map_or_default(|list| list.split(", ").collect()),
            bug: value("bug: ").unwrap_or_default(),
            protocol: value("only: "),
            fields: fields.collect(),
        }
    }

    fn scenario(&self, name: &str) -> Option<Scenario> {
        let default = format!("{name}()");
        let protocol = self.protocol.unwrap_or(&default);
        let nodes =
            if name == "Mesh" || self.fields.contains(" nodes: ") { "" } else { "nodes: 4," };
        let fits = protocol.starts_with(&format!("{name}(")) && protocol != "Mesh()";
        fits.then(|| parse(&format!("protocol: {protocol}, {nodes} {}", self.fields)))
    }
}

fn remove_reported(silent: &mut BTreeSet<&str>, scenario: &Scenario, seed: u64, bug: &str) {
    for finding in run(scenario, seed, |record| plant(bug, record)).findings {
        silent.remove(finding.property);
    }
}

/// Returns the properties of a protocol that no run violates.
fn silent_checkers(name: &str, attacks: &[Attack]) -> BTreeSet<&'static str> {
    let read = |(file, text): &(&str, &str)| read_scenario(file, text).expect("it is valid");
    let is_own = |(_, text): &&(&str, &str)| text.contains(&format!("protocol: {name}("));
    let built_in: Vec<Scenario> =
        faultlab_assets::SCENARIOS.iter().filter(is_own).map(read).collect();
    let mut silent: BTreeSet<&str> =
        built_in.iter().flat_map(build_simulation::checked_properties).collect();
    silent.extend(OF_LOAD.iter().chain(&OF_MONITORS));

    for attack in attacks {
        for seed in 1..=SEEDS_MAX {
            if attack.properties.iter().any(|property| silent.contains(property))
                && let Some(scenario) = attack.scenario(name)
            {
                remove_reported(&mut silent, &scenario, seed, attack.bug);
            }
        }
    }
    for scenario in &built_in {
        let mut broken = scenario.expect.iter().filter(|it| !matches!(it, Expectation::Held(_)));
        if broken.any(|expected| silent.contains(expected.property())) {
            remove_reported(&mut silent, scenario, 1, "");
        }
    }
    silent
}

#[test]
#[ignore = "slow"]
fn every_listed_property_of_every_protocol_is_violated_by_some_run() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/simulation/oracles/attacks.txt");
    let text = std::fs::read_to_string(path).expect("it is text");
    let attacks: Vec<Attack> = text.split("\n\n").map(Attack::parse).collect();
    let names: Vec<&str> = PROTOCOLS.iter().map(|(name, _)| *name).chain(["Mesh"]).collect();
    assert_eq!(names.len(), faultlab_protocols::protocols::PROTOCOLS.len());

    let mut silent: Vec<_> = share(&names).map(|it| (it, silent_checkers(it, &attacks))).collect();
    silent.retain(|(_, properties)| !properties.is_empty());
    assert!(silent.is_empty(), "{silent:?}");
}
