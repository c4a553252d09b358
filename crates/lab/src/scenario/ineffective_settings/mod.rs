//! Warnings about settings that are valid but have no effect or are overridden.
//!
//! A *mechanism* is a fault-tolerance feature that a scenario enables in its `mechanisms` list. A
//! *monitor* is an external health checker, and its *probe* is the kind of check that it makes.

mod fault_refusal;
mod service_graph;

use faultlab_protocols::faults::classes::correlated::falls_back_to_leader;
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::workloads::Probe;
use faultlab_sim::{Choice, Rate};

use super::{Mechanism, Scenario, default_mechanisms};
use crate::parse::Problem;
use crate::parse::source_map::Step::{self, Field, Item};
use crate::parse::source_map::locate;

/// The two texts of a warning about a fault, mechanism or setting.
struct Advice {
    /// Why it has no effect. This follows "because".
    reason: String,
    /// What to write instead. This follows "expected".
    expected: String,
}

impl Advice {
    fn new(reason: &str, expected: &str) -> Advice {
        Advice { reason: reason.to_owned(), expected: expected.to_owned() }
    }

    /// Creates the warning that `subject`, which is written at `path`, has no effect.
    fn into_problem(self, subject: &str, path: &[Step]) -> Problem {
        let message = format!("{subject} has no effect, because {}", self.reason);
        Problem::at(path, message, self.expected)
    }
}

/// How a protocol treats a retried request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Deduplication {
    /// The protocol detects duplicate requests only if its `idempotency` setting is on. The `bool`
    /// is that setting's value.
    Setting(bool),
    Always,
    Unsupported,
}

/// Returns whether a protocol applies a retry again if its idempotency keys are turned off.
pub(super) fn can_repeat_writes(protocol: &ProtocolSpec) -> bool {
    matches!(deduplication(protocol), Deduplication::Setting(_))
}

fn deduplication(protocol: &ProtocolSpec) -> Deduplication {
    match protocol {
        ProtocolSpec::Raft(spec) => Deduplication::Setting(spec.idempotency),
        ProtocolSpec::QuorumStore(spec) => Deduplication::Setting(spec.idempotency),
        ProtocolSpec::MultiPaxos(spec) => Deduplication::Setting(spec.idempotency),
        ProtocolSpec::TwoPhaseCommit(spec) => Deduplication::Setting(spec.idempotency),
        ProtocolSpec::ThreePhaseCommit(spec) => Deduplication::Setting(spec.idempotency),
        ProtocolSpec::PrimaryBackup(spec) => Deduplication::Setting(spec.idempotency),
        ProtocolSpec::Pbft(_) | ProtocolSpec::Tendermint(_) | ProtocolSpec::HotStuff(_) => {
            Deduplication::Always
        }
        _ => Deduplication::Unsupported,
    }
}

/// Lists the warnings for a scenario. `text` is the scenario's source file, or empty if it has
/// none. It is used to distinguish explicit settings from defaults.
pub fn warnings(scenario: &Scenario, text: &str) -> Vec<Problem> {
    let mut problems = Vec::new();
    if scenario.network.loss == Rate::ALWAYS {
        let path = [Field("network"), Field("loss")];
        let expected = "a fraction below 1, such as 0.01 for 1%";
        problems.push(Problem::at(&path, "this loss rate drops every message", expected));
    }
    if let Some(first) = scenario.retired_switches.first()
        && let Some(note) = scenario.retired_switches_note()
    {
        let path = [Field("switches"), Item(first.index), Field("switch")];
        problems.push(Problem::at(&path, note, "a list without such entries"));
    }
    problems.extend(unused_mechanisms(scenario));
    if let Some(problem) = omitted_idempotency(scenario, text) {
        problems.push(problem);
    }
    problems.extend(service_graph::warnings(scenario));
    problems.extend(ignored_targets(scenario));
    problems.extend(lock_service_targets(scenario));
    problems
}

fn unused_mechanisms(scenario: &Scenario) -> Vec<Problem> {
    // Warn only if the scenario changed the `mechanisms` list. The default list is the same for all
    // scenarios, so some cannot use every entry in it.
    if scenario.mechanisms == default_mechanisms() {
        return Vec::new();
    }
    let mut problems = Vec::new();
    for (index, mechanism) in scenario.mechanisms.iter().enumerate() {
        if let Some(advice) = why_unused(scenario, *mechanism) {
            let path = [Field("mechanisms"), Item(index)];
            problems.push(advice.into_problem(&format!("`{mechanism:?}`"), &path));
        }
    }
    problems
}

/// Warns of correlated faults that ignore their `of` field, and affect the leader's failure domain.
fn ignored_targets(scenario: &Scenario) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (index, planned) in scenario.faults.iter().enumerate() {
        if let FaultSpec::Correlated { domain, of: Some(target), .. } = planned.fault.inner()
            && falls_back_to_leader(target)
        {
            let message = format!(
                "the fault `{}` targets the leader's {}, because `of` cannot select {target}",
                planned.id,
                domain.name()
            );
            let path = [Field("faults"), Item(index), Field("fault")];
            problems.push(Problem::at(&path, message, "`Leader`, or nodes by name"));
        }
    }
    problems
}

/// Warns of a target such as `Followers(1)` in a primary-backup scenario. It seems to mean backups,
/// but the lock service is a node too, and can be selected in place of one.
fn lock_service_targets(scenario: &Scenario) -> Vec<Problem> {
    let is_custom_protocol = false;
    let Some(lock) = scenario.characteristics(is_custom_protocol).lock_service else {
        return Vec::new();
    };
    let mut problems = Vec::new();
    for (index, planned) in scenario.faults.iter().enumerate() {
        let fault = planned.fault.inner();
        let Some(Target::Chosen(Choice::Followers(count @ 1..) | Choice::LeaderAnd(count @ 1..))) =
            fault.target()
        else {
            continue;
        };
        // The `count` lowest-numbered nodes other than the primary are selected. If the primary is
        // skipped, they reach up to the index `count`.
        let can_select_lock = lock.index() <= usize::from(*count);
        // A correlated fault ignores such a target, which `ignored_targets` reports.
        if can_select_lock && !matches!(fault, FaultSpec::Correlated { .. }) {
            let message = format!(
                "the fault `{}` counts the lock service {lock} as a follower, and can select it",
                planned.id
            );
            let path = [Field("faults"), Item(index), Field("fault")];
            problems.push(Problem::at(&path, message, "the backups by name"));
        }
    }
    problems
}

/// If an enabled mechanism has no effect in this scenario, returns the reason and what to write
/// instead.
fn why_unused(scenario: &Scenario, mechanism: Mechanism) -> Option<Advice> {
    if let Some(advice) = service_graph::mechanism_warning(scenario, mechanism) {
        return Some(advice);
    }
    match mechanism {
        Mechanism::LoadShedding | Mechanism::Bulkhead | Mechanism::Deadlines => {
            scenario.service.is_none().then(|| missing_field("service", "(time: \"2ms\")"))
        }
        Mechanism::DeepCheck => missing_probe(scenario, Probe::Deep),
        Mechanism::Synthetic => missing_probe(scenario, Probe::Synthetic),
        Mechanism::Anomaly => missing_probe(scenario, Probe::Anomaly),
        Mechanism::Ejection => {
            scenario.monitors.is_empty().then(|| missing_field("monitors", "[(probe: Ping)]"))
        }
        Mechanism::Idempotency => unused_idempotency(&scenario.protocol),
        Mechanism::Retry | Mechanism::RetryBudget | Mechanism::CircuitBreaker => None,
        Mechanism::Checksum | Mechanism::Scrub | Mechanism::DiskWatchdog => None,
    }
}

fn missing_field(field: &str, example: &str) -> Advice {
    Advice {
        reason: format!("the scenario has no `{field}`"),
        expected: format!("`{field}: {example}` in the scenario"),
    }
}

fn missing_probe(scenario: &Scenario, probe: Probe) -> Option<Advice> {
    if scenario.monitors.iter().any(|monitor| monitor.probe == probe) {
        return None;
    }
    Some(Advice {
        reason: format!("no monitor uses the `{probe:?}` probe"),
        expected: format!("`monitors: [(probe: {probe:?})]` in the scenario"),
    })
}

fn unused_idempotency(protocol: &ProtocolSpec) -> Option<Advice> {
    match deduplication(protocol) {
        Deduplication::Setting(true) | Deduplication::Always => None,
        Deduplication::Setting(false) => Some(Advice::new(
            "the protocol has `idempotency: false`",
            "`idempotency: true` in the protocol",
        )),
        Deduplication::Unsupported => {
            let reason = format!("`{}` does not use idempotency keys", protocol.entry().name);
            Some(Advice::new(&reason, "a list without `Idempotency`"))
        }
    }
}

/// Returns a warning if `mechanisms` omits `Idempotency` but the protocol suggests otherwise.
/// Either the file sets `idempotency: true`, which then has no effect, or the protocol always
/// detects duplicate requests anyway.
fn omitted_idempotency(scenario: &Scenario, text: &str) -> Option<Problem> {
    if scenario.mechanisms.contains(&Mechanism::Idempotency) {
        return None;
    }
    let setting = [Field("protocol"), Field("idempotency")];
    // If the file omits the setting, `locate` falls back to the enclosing value.
    let is_explicit = || locate(text, &setting) != locate(text, &[Field("protocol")]);
    let expected = "`Idempotency` in `mechanisms`";
    match deduplication(&scenario.protocol) {
        Deduplication::Setting(true) if is_explicit() => {
            let message = "`idempotency: true` has no effect, because `mechanisms` omits \
                           `Idempotency`";
            Some(Problem::at(&setting, message, expected))
        }
        Deduplication::Always => {
            let name = scenario.protocol.entry().name;
            let message = format!(
                "omitting `Idempotency` has no effect, because `{name}` always detects duplicate \
                 requests"
            );
            Some(Problem::at(&[Field("mechanisms")], message, expected))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse::read_ron;
    use crate::read_scenario;

    /// Returns the line number and message of each warning for a test scenario, which has
    /// `protocol` on line 2 and `rest` on line 3.
    fn warned(protocol: &str, rest: &str) -> Vec<String> {
        let text = format!("Scenario(title: \"t\", nodes: 4,\nprotocol: {protocol},\n{rest})");
        let scenario = read_scenario("t.ron", &text).expect("the scenario is valid");
        let reports = warnings(&scenario, &text).into_iter().map(|it| it.warning("t.ron", &text));
        reports.map(|report| format!("{}: {}", report.line, report.message)).collect()
    }

    #[test]
    fn a_mechanism_without_its_requirement_is_reported() {
        assert_eq!(
            warned("Raft()", "mechanisms: [Retry, Bulkhead, DeepCheck, Ejection]"),
            [
                "3: `Bulkhead` has no effect, because the scenario has no `service`",
                "3: `DeepCheck` has no effect, because no monitor uses the `Deep` probe",
                "3: `Ejection` has no effect, because the scenario has no `monitors`",
            ]
        );
        let complete = "mechanisms: [Retry, Bulkhead, DeepCheck, Ejection], \
                        service: (time: \"2ms\"), monitors: [(probe: Deep)]";
        assert_eq!(warned("Raft()", complete), [""; 0]);
    }

    #[test]
    fn ignored_and_overridden_idempotency_settings_are_reported() {
        for (protocol, mechanisms, begins) in [
            ("Raft(idempotency: true)", "Retry", "2: `idempotency: true` has no effect"),
            ("Raft(idempotency: false)", "Idempotency", "3: `Idempotency` has no effect"),
            ("Gossip()", "Idempotency", "3: `Idempotency` has no effect"),
            ("Pbft()", "Retry", "3: omitting `Idempotency` has no effect"),
        ] {
            let found = warned(protocol, &format!("mechanisms: [{mechanisms}]"));
            assert!(found.len() == 1 && found[0].starts_with(begins), "{protocol}: {found:?}");
        }
        assert_eq!(warned("Raft()", "mechanisms: [Retry]"), [""; 0]);
    }

    #[test]
    fn what_has_no_effect_in_a_service_graph_is_reported() {
        let graph = |need: &str| {
            format!(
                "Mesh({{\"users\": (rate: \"1/s\", depends_on: [\"api\"]), \
                 \"api\": (replicas: 3, depends_on: {{\"db\": ({need})}}), \"db\": ()}})"
            )
        };
        let fault = |fault: &str| format!("faults: [(id: \"f\", at: \"1s\", fault: {fault})]");
        let clock_step = fault("ClockStep(node: Node(\"db\"), by: \"+1s\")");
        for (need, rest, reason) in [
            ("", "mechanisms: [Idempotency, Deadlines]".to_owned(), "for each dependency"),
            ("", fault("SlowDisk(node: Node(\"db\"), by: \"1s\")"), "writes to a disk"),
            ("", fault("GrayLink(node: Node(\"db\"), rate: 0.5)"), "no traffic source calls"),
            ("", fault("WrongCore(node: Node(\"db\"), rate: 0.5)"), "carry no data"),
            ("", clock_step.clone(), "only deadlines read the clock"),
            ("retry_on: [Refused]", String::new(), "only one attempt"),
            ("hedge: \"20s\"", String::new(), "timed out by then"),
        ] {
            let found = warned(&graph(need), &rest);
            assert!(found.iter().any(|it| it.contains(reason)), "{need}{rest}: {found:?}");
        }
        assert_eq!(warned(&graph("deadline: \"1s\""), &clock_step), [""; 0]);
    }

    #[test]
    fn a_setting_of_a_service_is_reported_on_a_traffic_source() {
        for (field, value) in [
            ("kinds", r#"{"report": (per_request: {"db": 5})}"#),
            ("slow_start", r#""5s""#),
            ("cold_after", r#""1s..5s""#),
            ("command", r#"(at: "1s", stops: "db")"#),
            ("guards", r#"["db"]"#),
            ("repairs", r#"(watches: "db")"#),
        ] {
            let source = r#"rate: "1/s", mix: {"report": 0.5}, depends_on: ["db"]"#;
            let graph =
                format!(r#"Mesh({{"users": ({source}, {field}: {value}), "db": (replicas: 4)}})"#);
            let found = warned(&graph, "");
            assert!(found.len() == 1 && found[0].contains(field), "{field}: {found:?}");
        }
    }

    #[test]
    fn a_failure_domain_that_falls_back_to_the_leaders_is_reported_and_labelled_so() {
        let fault = |of| format!("Correlated(domain: Zone, of: {of}, effect: PowerLoss)");
        let label = |of| {
            faultlab_protocols::faults::label(&read_ron("t", &fault(of)).expect("it is valid"))
        };
        let count = |of| {
            warned("Raft()", &format!("faults: [(id: \"f\", at: \"1s\", fault: {})]", fault(of)))
                .len()
        };
        for of in ["Followers(1)", "LeaderAnd(1)", "Voters(2)", "All"] {
            assert_eq!((count(of), label(of)), (1, label("Leader")), "{of}");
        }
        assert_eq!(["Leader", "NextLeader", "Node(\"n2\")"].map(count), [0; 3]);
    }

    #[test]
    fn a_target_is_reported_if_it_selects_the_lock_service() {
        use faultlab_sim::{Address, FaultId, Instant};
        for lock in 1..=4 {
            for target in ["Followers(1)", "Followers(2)", "LeaderAnd(1)", "Leader"] {
                let text = format!(
                    r#"Scenario(title: "t", nodes: 4, protocol: PrimaryBackup(lock: "n{lock}"),
                        faults: [(id: "f", at: "500ms", fault: CrashStop(node: {target}))])"#
                );
                let scenario = read_scenario("t", &text).expect("it is valid");
                let is_warned = !warnings(&scenario, &text).is_empty();
                let mut session = crate::Session::new(scenario, 1);
                session.advance_to(Instant(600_000), u64::MAX);
                let targets = session.targets_of(FaultId(1)).expect("it has targets");
                assert_eq!(is_warned, targets.contains(&Address::Node(lock)), "{text}");
            }
        }
    }

    #[test]
    #[ignore = "slow"]
    fn built_in_scenarios_have_no_warnings() {
        for (name, text) in faultlab_assets::SCENARIOS
            .iter()
            .chain([&("start", faultlab_assets::SCENARIO_TEMPLATE)])
        {
            let scenario = read_scenario(name, text).expect("built-in scenarios are valid");
            assert_eq!(warnings(&scenario, text), [], "{name}");
        }
    }
}
