use faultlab_protocols::faults::classes::partition::SPLIT;
use faultlab_protocols::faults::{FAULTS, FaultSpec, Target};
use faultlab_protocols::mechanisms::catalogue::{monitoring, overload};
use faultlab_protocols::protocols::PROTOCOLS;
use faultlab_protocols::workloads::Probe;
use faultlab_sim::{Address, Instant, Rate};
use faultlab_support::share;

use super::settings::Settings;
use crate::scenario::builtin;
use crate::scenario::switch_overrides::with_settings;
use crate::session::same_targets::for_rerun;
use crate::text::fault_descriptions::short_name;
use crate::what_if::prerequisites::missing_prerequisite;
use crate::{Change, ComparisonRun, RunCommand, Scenario, Session, read_scenario};

fn scenario(name: &str) -> Scenario {
    read_scenario(name, builtin::find(name).expect("it is built in")).expect("it is valid")
}

fn default_scenarios() -> impl Iterator<Item = Scenario> {
    PROTOCOLS.iter().map(|entry| scenario(&builtin::steady(entry)))
}

/// Checks that each listed name leads to its own value, and that this value changes nothing.
fn check_round_trip(session: &Session) -> usize {
    let settings = Settings::of(session);
    let written = for_rerun(session);
    for setting in &settings.all {
        let text = format!("{}={}", setting.name, setting.value);
        let mut same = with_settings(&written, &text).unwrap_or_else(|error| panic!("{error}"));
        let has_switch = same.switches != written.switches;
        if has_switch {
            let after = Session::new(same.clone(), 1).snapshot().switches;
            assert_eq!(after, Session::new(written.clone(), 1).snapshot().switches, "{text}");
            same.switches.clone_from(&written.switches);
        }
        // A service's time has a current and a former field.
        assert!(same == written || setting.name.ends_with(".service_time"), "{text}");
        assert!(has_switch || settings.find(&setting.name).as_ref() == Some(setting), "{text}");
    }
    settings.all.len()
}

#[test]
#[ignore = "slow"]
fn every_listed_setting_is_accepted_with_its_present_value() {
    let more = ["overload-no-bulkhead", "leader-crash", "mesh-pool", "facebook-2021"].map(scenario);
    for scenario in default_scenarios().chain(more) {
        assert!(check_round_trip(&Session::new(scenario, 1)) > 10);
    }
}

#[test]
#[ignore = "slow"]
fn every_injected_fault_has_settings_under_its_number() {
    for variant in share(FAULTS.iter().flat_map(|class| class.variants)) {
        let mut session = Session::new(scenario("steady"), 1);
        let fault = (variant.make)(&Target::Node(Address::Node(2)), 5);
        session.apply(RunCommand::Inject { fault, heal_after: None });
        check_round_trip(&session);
        assert!(Settings::of(&session).named("F1.at").is_some(), "{}", variant.name);
    }
}

#[test]
fn a_short_name_is_shown_as_the_setting_that_it_changes() {
    let settings = Settings::of(&Session::new(scenario("steady"), 1));
    let found = settings.find("timeout").expect("the clients have one");
    assert_eq!((&*found.name, &*found.value), ("workload.timeout", "200ms"));
    assert_eq!(settings.find("latency").expect("it is there").value, "1ms..10ms");
    assert!(settings.check("nodes=5").is_err() && settings.check("nodes=4").is_ok());
}

#[test]
fn a_fault_is_changed_by_its_number_and_named_if_it_no_longer_fits() {
    let mut session = Session::new(scenario("steady"), 1);
    for node in [2, 5] {
        let fault =
            FaultSpec::SendOmission { node: Target::Node(Address::Node(node)), rate: Rate::ALWAYS };
        session.apply(RunCommand::Inject { fault, heal_after: None });
    }
    let written = for_rerun(&session);
    let changed = with_settings(&written, "F2.rate=25%").expect("it has a rate");
    assert_eq!(changed.faults[0], written.faults[0]);
    assert_eq!(changed.faults[1].fault.to_string(), "n5 drops 25% of outgoing messages");
    let error = with_settings(&written, "nodes=4").expect_err("n5 is gone").to_string();
    assert!(error.contains("the fault `F2`") && error.contains("n5"), "{error}");
}

#[test]
#[ignore = "slow"]
fn a_mechanism_works_wherever_the_catalogue_says_or_names_what_it_needs() {
    for plain in default_scenarios() {
        for mechanism in monitoring::OBSERVERS.iter().chain(&overload::LOAD) {
            let switch = mechanism.switch.expect("these have one");
            let mut text = format!("{switch}=true");
            if let Err(error) = with_settings(&plain, &text) {
                assert!(error.wording.message.contains("needs"), "{error}");
                // Follow the advice.
                text = format!(
                    "{text}, {}",
                    error.wording.expected.split('`').nth(1).expect("advice")
                );
            }
            match with_settings(&plain, &text) {
                Ok(changed) => {
                    let mut session = Session::new(changed, 1);
                    session.advance_to(Instant(1), u64::MAX);
                    assert!(session.snapshot().switches.contains(&(switch, true)), "{text}");
                }
                Err(error) => {
                    let has_clients = plain.clients() > 0 && plain.services().is_none();
                    assert!(switch == "ejection" && !has_clients, "{}: {error}", plain.title);
                }
            }
        }
    }
}

#[test]
fn a_deep_check_takes_over_the_monitor_that_pings() {
    let probes = |text| -> Vec<Probe> {
        let changed = with_settings(&scenario("steady"), text).expect("it has a monitor");
        changed.monitors.iter().map(|monitor| monitor.probe).collect()
    };
    assert_eq!(probes("deep_check=true"), [Probe::Deep]);
    assert_eq!(probes("deep_check=false"), [Probe::Ping]);
    assert_eq!(probes("deep_check=true, synthetic=true"), [Probe::Deep, Probe::Synthetic]);
}

#[test]
#[ignore = "slow"]
fn an_unused_mechanism_leaves_the_run_as_it_is() {
    let mut unused = 0;
    let clusters = default_scenarios().filter(|scenario| scenario.services().is_none());
    let runs =
        clusters.flat_map(|scenario| FAULTS.map(|class| (scenario.clone(), &class.variants[0])));
    for (plain, variant) in share(runs) {
        let fault = (variant.make)(&Target::Node(Address::Node(2)), plain.nodes);
        let mut session = Session::new(plain, 1);
        session.advance_to(Instant(1_000_000), u64::MAX);
        if session.refusal(&fault).is_some() {
            continue;
        }
        session.apply(RunCommand::Inject { fault, heal_after: None });
        session.advance_to(Instant(2_500_000), u64::MAX);
        let written = for_rerun(&session);
        for change in Change::all(&written, &session.snapshot().switches) {
            if missing_prerequisite(&change, &session).is_some() {
                let other = change.start(&written, None, 1).expect("it applies");
                let mut twin =
                    ComparisonRun::new(other, Vec::new(), Instant::ZERO).beside(&session);
                while !twin.follow(&session, u64::MAX) {}
                assert_eq!(
                    twin.shared.divergence, None,
                    "{}, {}: {change}",
                    written.title, variant.name
                );
                unused += 1;
            }
        }
    }
    assert!(unused > 10, "{unused}");
}

#[test]
fn a_split_has_the_target_on_a_side_that_is_no_majority() {
    for nodes in 2..=9 {
        for target in (1..=nodes).map(Address::Node) {
            let mut session = Session::new(Scenario { nodes, ..scenario("steady") }, 1);
            let fault = (SPLIT.make)(&Target::Node(target), nodes);
            assert_eq!(
                short_name(&fault) == "isolated",
                nodes < 4,
                "a node with company is not alone"
            );
            session.apply(RunCommand::Inject { fault, heal_after: None });
            let links = session.snapshot().links;
            let unreachable = links.iter().filter(|link| link.cut && link.from == target).count();
            assert_eq!(unreachable, usize::from(nodes.div_ceil(2)), "{target} of {nodes}");
            assert_eq!(links.len(), 2 * unreachable * usize::from(nodes / 2));
        }
    }
}
