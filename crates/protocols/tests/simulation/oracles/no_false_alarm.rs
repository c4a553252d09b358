//! Without a fault, nothing goes wrong: each protocol runs with each probe, mechanism and switch,
//! and must have no finding of any grade.

use std::collections::BTreeMap;

use faultlab_lab::scenario::{PlannedSwitch, build_simulation};
use faultlab_lab::{Scenario, read_scenario};
use faultlab_protocols::oracles::Finding;
use faultlab_sim::{ClientReport, EventKind, Instant, Span, TraceLevel, TraceSink};
use faultlab_support::share;

use crate::bare_run::{PROTOCOLS, parse, run};

const SIZES: [u16; 8] = [1, 2, 3, 4, 5, 7, 10, 16];
const SEEDS: u64 = 2;
/// The time by which even an election with several split votes is over.
const FIRST_ELECTION_MAX: Span = Span::millis(1_500);
const PROBES: [&str; 4] = ["Ping", "Deep", "Synthetic", "Anomaly"];
const MECHANISMS: [&str; 14] = [
    "Retry",
    "Idempotency",
    "Checksum",
    "Scrub",
    "DiskWatchdog",
    "RetryBudget",
    "CircuitBreaker",
    "LoadShedding",
    "Bulkhead",
    "Deadlines",
    "DeepCheck",
    "Synthetic",
    "Anomaly",
    "Ejection",
];
/// The fields without which some mechanisms and switches do not exist.
const EQUIPMENT: &str = r#"service: (time: "200us", message: "10us"),
    monitors: [(probe: Deep), (probe: Synthetic), (probe: Anomaly)],"#;
/// The switches that a run lists only once it has used them, with the protocol that has each.
const HIDDEN_SWITCHES: [(&str, &str); 9] = [
    ("", "fsync"),
    ("", "inbox_first"),
    ("Raft", "leader_no_op"),
    ("Raft", "commit_own_term"),
    ("Paxos", "store_ballot"),
    ("Paxos", "adopt_highest"),
    ("Paxos", "compare_ballots"),
    ("Paxos", "check_promise"),
    ("Pbft", "matching_replies"),
];

/// The manual's table of settings that can go wrong without a fault.
struct UnsafeSettings(Vec<[Vec<&'static str>; 3]>);

impl UnsafeSettings {
    /// Reads the words in backticks from the columns for the protocol, setting and properties.
    fn documented() -> UnsafeSettings {
        let page = include_str!("../../../../../docs/scenarios.md");
        let (_, section) =
            page.split_once("### Settings that fail without a fault").unwrap_or_default();
        let rows = section.lines().take_while(|line| !line.starts_with('#'));
        let words = |cell: &'static str| cell.split('`').skip(1).step_by(2).collect::<Vec<_>>();
        let columns = |row: &'static str| {
            let mut cells = row.split('|').skip(1).map(words);
            Some([cells.next()?, cells.next()?, cells.next()?])
        };
        UnsafeSettings(rows.filter_map(columns).collect())
    }

    fn excuse(&self, case: &Case, property: &str) -> bool {
        self.0.iter().any(|[protocols, settings, properties]| {
            protocols.contains(&case.protocol)
                && settings.iter().any(|setting| case.changed.contains(setting))
                && properties.contains(&property)
        })
    }
}

struct Case {
    protocol: &'static str,
    /// The switches that differ from their defaults at some time.
    changed: Vec<&'static str>,
    label: String,
    scenario: Scenario,
}

fn switch_states(scenario: &Scenario) -> Vec<(&'static str, bool)> {
    let world = build_simulation::world(scenario, 0, &mut TraceSink::new(TraceLevel::Nothing));
    world.scene().switches
}

/// Changes each switch from the start, once in the middle, and back and forth.
fn switch_cases(protocol: &'static str, base: &Scenario, hidden: &[&'static str]) -> Vec<Case> {
    let flips: [Vec<u64>; 3] = [vec![0], vec![2_500], (1..=15).map(|flip| flip * 370).collect()];
    let mut switches = switch_states(base);
    switches.extend(hidden.iter().map(|switch| (*switch, true)));
    let mut cases = Vec::new();
    for (switch, default) in switches {
        for times in &flips {
            let mut scenario = base.clone();
            for (at, on) in times.iter().zip([!default, default].into_iter().cycle()) {
                let change = PlannedSwitch { at: Span::millis(*at), switch: switch.into(), on };
                scenario.switches.push(change);
            }
            let label = format!("{switch} turned {} at {}ms", !default, times[0]);
            cases.push(Case { protocol, changed: vec![switch], label, scenario });
        }
    }
    cases
}

fn cases(protocol: &'static str, nodes: u16) -> Vec<Case> {
    let workload = if protocol == "Swim" { "workload: Silent," } else { "" };
    let with = |fields: &str| {
        parse(&format!(
            r#"protocol: {protocol}(), nodes: {nodes}, {workload} {fields} until: "8s""#
        ))
    };
    let equipped = with(EQUIPMENT);
    let usual = switch_states(&equipped);

    let mut variants = vec![String::new(), EQUIPMENT.to_owned()];
    variants.extend(PROBES.map(|probe| format!("monitors: [(probe: {probe})],")));
    let defaults: Vec<String> = equipped.mechanisms.iter().map(|it| format!("{it:?}")).collect();
    for toggled in MECHANISMS {
        let is_on = |name: &&str| defaults.iter().any(|it| it == name) != (*name == toggled);
        let listed: Vec<&str> = MECHANISMS.into_iter().filter(is_on).collect();
        variants.push(format!("mechanisms: [{}], {EQUIPMENT}", listed.join(", ")));
    }
    let mut cases = Vec::new();
    for label in variants {
        let scenario = with(&label);
        let mut changed = switch_states(&scenario);
        changed.retain(|(name, on)| usual.contains(&(*name, !on)));
        let changed = changed.into_iter().map(|(name, _)| name).collect();
        cases.push(Case { protocol, changed, label, scenario });
    }

    let hidden = HIDDEN_SWITCHES.into_iter().filter(|(owner, _)| ["", protocol].contains(owner));
    let hidden: Vec<&str> = hidden.map(|(_, switch)| switch).collect();
    cases.extend(switch_cases(protocol, &equipped, &hidden));
    cases
}

/// Returns whether a finding is the manual's slow first request: random timeouts can make several
/// nodes compete for the first election or ballot.
fn is_slow_start(case: &Case, finding: &Finding) -> bool {
    ["Raft", "MultiPaxos", "Paxos"].contains(&case.protocol)
        && finding.property == "on time"
        && finding.at < Instant::ZERO + FIRST_ELECTION_MAX
}

fn assert_no_findings(cases: Vec<Case>) {
    let unsafe_settings = UnsafeSettings::documented();
    let mut found: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
    for (case, first_seed) in share(cases.into_iter().zip((1..).step_by(SEEDS as usize))) {
        for seed in first_seed..first_seed + SEEDS {
            // A monitor's alarm counts too, even if the oracles find it justified.
            let mut has_alarm = false;
            let finished = run(&case.scenario, seed, |record| {
                has_alarm |= matches!(
                    record.what,
                    EventKind::Client(ClientReport::HealthChanged { healthy: false, .. })
                );
            });
            let mut findings = finished.findings;
            let slow_first_requests =
                findings.extract_if(.., |it| is_slow_start(&case, it)).count();
            // An anomaly detector rightly reports those requests.
            if has_alarm
                && slow_first_requests == 0
                && !unsafe_settings.excuse(&case, "false alarm")
            {
                let line = format!("{} nodes, seed {seed}, {}", case.scenario.nodes, case.label);
                found.entry((case.protocol, "alarm")).or_default().push(line);
            }
            findings.retain(|finding| !unsafe_settings.excuse(&case, finding.property));
            findings.sort_by_key(|finding| finding.property);
            findings.dedup_by_key(|finding| finding.property);
            for finding in findings {
                let (nodes, label, text) = (case.scenario.nodes, &case.label, finding.text);
                let line = format!("{nodes} nodes, seed {seed}, {label}: {} {text}", finding.at);
                found.entry((case.protocol, finding.property)).or_default().push(line);
            }
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
#[ignore = "slow"]
fn no_protocol_has_a_finding_with_any_probe_mechanism_or_switch() {
    let mut all = Vec::new();
    for (protocol, fewest) in PROTOCOLS {
        // The generals' messages grow exponentially with their number.
        let most = if protocol == "Generals" { 7 } else { u16::MAX };
        for nodes in SIZES.into_iter().filter(|nodes| (fewest..=most).contains(nodes)) {
            all.extend(cases(protocol, nodes));
        }
    }
    assert_no_findings(all);
}

#[test]
#[ignore = "slow"]
fn no_service_graph_has_a_finding_with_any_probe_or_switch() {
    let mut all = Vec::new();
    // The reports of `mesh-report` take as long as their timeout, so they fail by design.
    let is_sound = |name: &str| name.starts_with("mesh-") && name != "mesh-report";
    for (name, text) in faultlab_assets::SCENARIOS.iter().filter(|(name, _)| is_sound(name)) {
        let mut base = read_scenario(name, text).expect("it is valid");
        (base.faults, base.switches, base.until) = (Vec::new(), Vec::new(), Span::secs(8));
        let mut cases = switch_cases("Mesh", &base, &[]);
        for probe in PROBES {
            // These services may need more than the default timeout of a probe.
            let monitor = format!(r#"(probe: {probe}, interval: "1s", timeout: "1s")"#);
            let fields = format!("protocol: Raft(), nodes: 3, monitors: [{monitor}]");
            let mut scenario = Scenario { monitors: parse(&fields).monitors, ..base.clone() };
            scenario.mechanisms.extend(parse(&fields).mechanisms.split_off(2));
            cases.push(Case { protocol: "Mesh", changed: vec![], label: probe.into(), scenario });
        }
        all.extend(
            cases.into_iter().map(|it| Case { label: format!("{name}, {}", it.label), ..it }),
        );
    }
    assert_no_findings(all);
}
