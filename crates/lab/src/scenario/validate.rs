//! Semantic validation of a scenario. Each error has the path to the invalid value.
//!
//! `check_scenario` stops at the first error. A helper that checks one part, such as a fault,
//! returns a path relative to that part, and its caller adds the prefix with `Problem::under`.
//!
//! A *switch* is a feature toggle that can change during a run. An *oracle* checks one property of
//! a run. A *service graph* (`Mesh`) is a set of services that takes the place of a protocol.

use std::collections::BTreeSet;

use faultlab_protocols::faults::random_schedule::STORMY;
use faultlab_protocols::faults::{self, FaultSpec, InvalidFault};
use faultlab_protocols::mechanisms::retry::RetrySpec;
use faultlab_protocols::oracles::{self, ORACLES, Severity};
use faultlab_protocols::protocols::{ProtocolSpec, TIMER_MIN};
use faultlab_protocols::workloads::health_monitor::MONITORS_MAX;
use faultlab_protocols::workloads::{RegisterSpec, WorkloadSpec};
use faultlab_sim::{Span, SpanRange};
use faultlab_support::english;

use super::{
    BoundsSpec, CellSpec, Expectation, LatencySpec, NetworkSpec, PlannedFault, Scenario,
    build_simulation, expectations, resolve_service_graph, slo, validate_topology,
};
use crate::parse::Problem;
use crate::parse::source_map::Step::{self, Field, Item};
use crate::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::scenario::script;

/// Maximum cluster size: the most nodes that the screen can show as a grid.
pub(crate) const NODES_MAX: u16 = 1_000;
/// Maximum number of scheduled faults.
pub(crate) const FAULTS_MAX: usize = 1_000;
/// Maximum number of scheduled changes to feature toggles in a scenario's `switches` list.
pub(crate) const SWITCHES_MAX: usize = 1_000;
/// Maximum number of random faults that a scenario's `cell.storm` field may request.
pub(crate) const RANDOM_FAULTS_MAX: u64 = 20;
/// Maximum number of expectations.
pub(crate) const EXPECTATIONS_MAX: usize = 100;
/// Maximum length of a title, which must fit on one line.
pub(crate) const TITLE_CHARS_MAX: usize = 120;
/// Maximum length of the name of a fault, zone, region, rack or version.
pub(crate) const NAME_CHARS_MAX: usize = 40;
/// Maximum number of zones.
pub(crate) const ZONES_MAX: usize = 100;
/// Maximum number of clients.
pub(crate) const CLIENTS_MAX: u16 = 100;
/// Maximum request rate of all clients combined.
pub(crate) const CALLS_PER_SECOND_MAX: u32 = 10_000;
/// Maximum capacity of a node's queue.
pub(crate) const QUEUE_MAX: u64 = 1_000_000;
/// Maximum number of distinct keys that a workload reads and writes.
pub(crate) const KEYS_MAX: u64 = 1_000_000;
/// Maximum number of attempts per request.
pub(crate) const ATTEMPTS_MAX: u16 = 100;
/// Maximum number of consecutive probes that a monitor may require to change a node's status.
pub(crate) const PROBE_THRESHOLD_MAX: u16 = 100;
/// Maximum duration of a run, which bounds the number of trace records.
pub const RUN_MAX: Span = Span::secs(3_600);
/// Maximum message latency, disk latency, service time or timeout.
pub(crate) const WAIT_MAX: Span = Span::secs(60);
/// Minimum message latency: one clock tick.
const LATENCY_MIN: Span = ONE_TICK;
/// The shortest duration above zero.
const ONE_TICK: Span = Span(1);
/// Maximum number of failures that a circuit breaker may require before it opens.
const BREAKER_FAILURES_MAX: u64 = 1_000;

pub type Checked = Result<(), Problem>;

/// Validates a scenario.
pub(crate) fn check_scenario(scenario: &Scenario) -> Checked {
    check_title(&scenario.title)?;
    if let Some(cell) = &scenario.cell {
        check_matrix_cell(cell)?;
        check_cell_expectations(cell, &scenario.expect)?;
    }

    check_node_count(scenario)?;
    check_protocol(&scenario.protocol, scenario.nodes)?;
    validate_topology::check_topology(&scenario.topology, scenario.nodes)?;
    validate_topology::check_versions(scenario)?;
    check_network(&scenario.network)?;
    check_latency(&[Field("disk"), Field("sync")], &scenario.disk.sync, Span::ZERO)?;

    if let WorkloadSpec::Register(spec) = &scenario.workload {
        check_register(spec).map_err(|problem| problem.under(&[Field("workload")]))?;
        check_deletes(spec, &scenario.protocol)?;
    }
    check_service(scenario)?;
    check_mechanisms(scenario)?;
    check_monitors(scenario)?;
    check_bounds(&scenario.bounds)?;
    check_span(&[Field("until")], scenario.until, TIMER_MIN, RUN_MAX)?;

    check_scheduled_faults(scenario)?;
    script::validate::check_script(scenario)?;
    check_switches(scenario)?;
    slo::validate(scenario)?;
    check_expectations(scenario)
}

/// Fails with a problem at `path` unless the condition `holds`.
pub fn require(
    holds: bool,
    path: &[Step],
    message: impl Into<String>,
    expected: impl Into<String>,
) -> Checked {
    if holds { Ok(()) } else { Err(Problem::at(path, message, expected)) }
}

pub(crate) fn check_number(path: &[Step], found: u64, low: u64, high: u64) -> Checked {
    let message = format!("`{found}` is out of range");
    let expected = format!("a whole number from {low} to {high}");
    require((low..=high).contains(&found), path, message, expected)
}

pub(super) fn check_span(path: &[Step], found: Span, low: Span, high: Span) -> Checked {
    let message = format!("`{found}` is out of range");
    let expected = format!("a duration from {low} to {high}");
    require((low..=high).contains(&found), path, message, expected)
}

/// Checks the length of a list. `plural` names its items in the message.
pub(super) fn check_count(path: &[Step], count: usize, max: usize, plural: &str) -> Checked {
    let message = format!("too many {plural}: {count}");
    require(count <= max, path, message, format!("at most {max} {plural}"))
}

/// Checks a name that the file chooses for something, such as a fault or a zone.
pub(crate) fn check_name(path: &[Step], found: &str, noun: &str) -> Checked {
    let has_valid_length = (1..=NAME_CHARS_MAX).contains(&found.chars().count());
    let has_valid_chars =
        found.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_' | '.'));
    let message = format!("this isn't a valid {noun} name");
    let expected =
        format!("1 to {NAME_CHARS_MAX} letters, digits, `-`, `_` or `.`, such as \"cut-1\"");
    require(has_valid_length && has_valid_chars, path, message, expected)
}

/// Creates the problem for a name that is not `known`. It lists those that are, and suggests the
/// closest.
pub(super) fn unknown_name(path: &[Step], message: String, found: &str, known: &[&str]) -> Problem {
    Problem { help: did_you_mean(found, known), ..Problem::at(path, message, one_of(known)) }
}

fn check_title(title: &str) -> Checked {
    let length = title.chars().count();
    let is_one_line = !title.trim().is_empty() && !title.chars().any(char::is_control);
    let expected = format!("one line of 1 to {TITLE_CHARS_MAX} characters");
    let is_valid = is_one_line && length <= TITLE_CHARS_MAX;
    require(is_valid, &[Field("title")], "this isn't a valid title", expected)
}

/// Checks the scenario's `cell`, which places it in the `faultlab matrix` table.
fn check_matrix_cell(cell: &CellSpec) -> Checked {
    let id_path = [Field("cell"), Field("id")];
    check_name(&id_path, &cell.id, "cell")?;

    let class = cell.class.as_str();
    let classes: Vec<&str> = faults::FAULTS.iter().map(|class| class.name).collect();
    if !classes.contains(&class) {
        let message = format!("`{class}` isn't a failure class");
        return Err(unknown_name(&[Field("cell"), Field("class")], message, class, &classes));
    }

    let random_faults = cell.storm;
    let can_generate = STORMY.contains(&class);
    let path = [Field("cell"), Field("storm")];
    let message = format!("random faults cannot be generated for the class `{class}`");
    let expected = format!("0, or a class that is {}", one_of(&STORMY));
    require(random_faults == 0 || can_generate, &path, message, expected)?;
    check_number(&path, u64::from(random_faults), 0, RANDOM_FAULTS_MAX)?;

    let (letter, number) = cell.id.split_at_checked(1).unwrap_or_default();
    let is_valid_id =
        matches!(letter, "S" | "V") && number.starts_with(|c: char| c.is_ascii_digit());
    let message = format!("`{}` isn't a valid cell id", cell.id);
    let expected = "`S` (survives) or `V` (violates) and a number, such as \"S1\"";
    require(is_valid_id, &id_path, message, expected)
}

/// Checks that the letter of a cell's id agrees with the scenario's expectations: `S` if the
/// protocol survives the faults, `V` if it fails.
fn check_cell_expectations(cell: &CellSpec, expectations: &[Expectation]) -> Checked {
    let is_consistent = if cell.id.starts_with('V') {
        expectations.iter().any(|expectation| !matches!(expectation, Expectation::Held(_)))
    } else {
        expectations.iter().all(|expectation| {
            matches!(expectation, Expectation::Held(_) | Expectation::Deviation(_))
        })
    };
    let message = format!("the expectations don't match the cell `{}`", cell.id);
    let expected = "`Violated`, `Stalled` or `Deviation` in a V cell, and neither `Violated` nor \
                    `Stalled` in an S cell";
    require(is_consistent, &[Field("expect")], message, expected)
}

fn check_node_count(scenario: &Scenario) -> Checked {
    if let ProtocolSpec::Mesh(spec) = &scenario.protocol
        && spec.services.nodes() > NODES_MAX
    {
        // An entry with a request rate is a traffic source, which has no instances.
        let services = spec.services.iter().filter(|(_, service)| service.rate.is_none());
        let total: u64 = services.map(|(_, service)| u64::from(service.replicas)).sum();
        let message = format!("the services have {} instances in total", english::thousands(total));
        let expected = format!("at most {}", english::thousands(NODES_MAX));
        return Err(Problem::at(&[Field("protocol")], message, expected));
    }
    check_number(&[Field("nodes")], u64::from(scenario.nodes), 1, u64::from(NODES_MAX))
}

fn check_protocol(protocol: &ProtocolSpec, nodes: u16) -> Checked {
    if let ProtocolSpec::Mesh(spec) = protocol {
        resolve_service_graph::validate_graph(spec)?;
    }
    protocol.check(nodes).map_err(|error| {
        // Report the error at `protocol.<field>`. The exception is `nodes`, which is a top-level
        // field of the scenario file.
        let path = [Field("protocol"), Field(error.field)];
        let path = if error.field == "nodes" { &path[1..] } else { &path[..] };
        Problem::at(path, error.message, error.expected)
    })
}

fn check_network(network: &NetworkSpec) -> Checked {
    let path = |field| [Field("network"), Field(field)];
    check_latency(&path("latency"), &network.latency, LATENCY_MIN)?;
    if let Some(latency) = &network.cross_zone {
        check_latency(&path("cross_zone"), latency, LATENCY_MIN)?;
    }
    if let Some(latency) = &network.cross_region {
        check_latency(&path("cross_region"), latency, LATENCY_MIN)?;
    }
    Ok(())
}

fn check_range(path: &[Step], found: &SpanRange, low: Span, high: Span) -> Checked {
    let is_in_range = *found.0.start() >= low && *found.0.end() <= high;
    let message = format!("`{found}` is out of range");
    require(is_in_range, path, message, format!("durations from {low} to {high}"))
}

fn check_latency(path: &[Step], spec: &LatencySpec, low: Span) -> Checked {
    let inside = |step| [path, &[step]].concat();
    match spec {
        LatencySpec::Fixed(fixed) => check_span(&inside(Item(0)), *fixed, low, WAIT_MAX),
        LatencySpec::Uniform(uniform) => check_range(&inside(Item(0)), uniform, low, WAIT_MAX),
        LatencySpec::Exponential { min, tail } => {
            check_span(&inside(Field("min")), *min, low, WAIT_MAX)?;
            check_span(&inside(Field("tail")), *tail, Span::ZERO, WAIT_MAX)
        }
    }
}

/// Checks a register workload, whose clients read and write keys.
fn check_register(spec: &RegisterSpec) -> Checked {
    check_number(&[Field("clients")], u64::from(spec.clients), 0, u64::from(CLIENTS_MAX))?;
    let rate = u64::from(spec.rate_per_second);
    check_number(&[Field("rate_per_second")], rate, 1, u64::from(CALLS_PER_SECOND_MAX))?;
    check_number(&[Field("keys")], spec.keys, 1, KEYS_MAX)?;
    check_number(&[Field("reads_percent")], u64::from(spec.reads_percent), 0, 100)?;

    check_span(&[Field("start")], spec.start, Span::ZERO, RUN_MAX)?;
    check_span(&[Field("timeout")], spec.timeout, TIMER_MIN, WAIT_MAX)?;
    check_span(&[Field("deadline")], spec.deadline, TIMER_MIN, WAIT_MAX)?;
    let message = format!("the deadline `{}` is shorter than one attempt", spec.deadline);
    let expected = format!("at least the timeout of one attempt, {}", spec.timeout);
    require(spec.deadline >= spec.timeout, &[Field("deadline")], message, expected)?;

    let percent = u64::from(spec.retry_budget_percent);
    check_number(&[Field("retry_budget_percent")], percent, 0, 100)?;
    let failures = u64::from(spec.breaker.failures);
    check_number(&[Field("breaker"), Field("failures")], failures, 1, BREAKER_FAILURES_MAX)?;
    check_span(&[Field("breaker"), Field("open")], spec.breaker.open, TIMER_MIN, WAIT_MAX)?;

    let (field, wait) = match spec.retry {
        RetrySpec::Never => return Ok(()),
        RetrySpec::Fixed { wait, .. } => (Field("wait"), wait),
        RetrySpec::Exponential { base, .. } => (Field("base"), base),
    };
    check_span(&[Field("retry"), field], wait, TIMER_MIN, WAIT_MAX)?;
    let attempts = u64::from(spec.retry.attempts());
    check_number(&[Field("retry"), Field("attempts")], attempts, 1, u64::from(ATTEMPTS_MAX))
}

/// Checks that the workload issues deletes only if the protocol supports them. A protocol is taken
/// to support deletes if it has the `resurrection` oracle, which detects deleted items that
/// reappear.
fn check_deletes(spec: &RegisterSpec, protocol: &ProtocolSpec) -> Checked {
    let path = [Field("workload"), Field("deletes_percent")];
    check_number(&path, u64::from(spec.deletes_percent), 0, 100)?;
    let entry = protocol.entry();
    let is_supported = spec.deletes_percent == 0 || entry.properties.contains(&"resurrection");
    let message = format!("`{}` does not support deletes", entry.name);
    require(is_supported, &path, message, "0, or a protocol that supports deletes, such as Gossip")
}

fn check_service(scenario: &Scenario) -> Checked {
    let Some(spec) = &scenario.service else { return Ok(()) };
    let path = |field| [Field("service"), Field(field)];
    check_span(&path("time"), spec.time, ONE_TICK, WAIT_MAX)?;
    check_span(&path("message"), spec.message, Span::ZERO, WAIT_MAX)?;
    check_number(&path("queue"), u64::from(spec.queue), 1, QUEUE_MAX)
}

fn check_mechanisms(scenario: &Scenario) -> Checked {
    let mut seen = BTreeSet::new();
    for (index, mechanism) in scenario.mechanisms.iter().enumerate() {
        let path = [Field("mechanisms"), Item(index)];
        let message = format!("`{mechanism:?}` is named twice");
        require(seen.insert(mechanism), &path, message, "each mechanism once")?;
    }
    Ok(())
}

fn check_monitors(scenario: &Scenario) -> Checked {
    check_count(&[Field("monitors")], scenario.monitors.len(), MONITORS_MAX, "monitors")?;
    for (index, monitor) in scenario.monitors.iter().enumerate() {
        let path = |field| [Field("monitors"), Item(index), Field(field)];
        let interval = monitor.interval;
        check_span(&path("interval"), interval, TIMER_MIN, WAIT_MAX)?;

        let timeout = monitor.timeout;
        let message = format!("the probe timeout `{timeout}` is longer than the probe interval");
        let expected = format!("`timeout`: no longer than `interval`, {interval}");
        require(timeout <= interval, &path("timeout"), message, expected)?;
        check_span(&path("timeout"), timeout, TIMER_MIN, WAIT_MAX)?;

        let failure_threshold = u64::from(monitor.failure_threshold);
        check_number(
            &path("failure_threshold"),
            failure_threshold,
            1,
            u64::from(PROBE_THRESHOLD_MAX),
        )?;
    }
    Ok(())
}

fn check_bounds(bounds: &BoundsSpec) -> Checked {
    let path = |field| [Field("bounds"), Field(field)];
    check_span(&path("on_time"), bounds.on_time, ONE_TICK, RUN_MAX)?;
    check_span(&path("progress_within"), bounds.progress_within, ONE_TICK, RUN_MAX)?;
    check_span(&path("lag"), bounds.lag, ONE_TICK, RUN_MAX)
}

fn check_scheduled_faults(scenario: &Scenario) -> Checked {
    check_count(&[Field("faults")], scenario.faults.len(), FAULTS_MAX, "faults")?;
    let mut seen = BTreeSet::new();
    for (index, planned) in scenario.faults.iter().enumerate() {
        check_fault(planned, scenario)
            .map_err(|problem| problem.under(&[Field("faults"), Item(index)]))?;

        let id_path = [Field("faults"), Item(index), Field("id")];
        let message = format!("the id `{}` is given twice", planned.id);
        require(seen.insert(&planned.id), &id_path, message, "a unique id")?;
    }
    Ok(())
}

fn check_fault(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    check_name(&[Field("id")], &planned.id, "fault")?;
    check_before_end(&[Field("at")], planned.at, scenario.until)?;
    if let Some(until) = planned.until {
        let message = format!("`{until}` is not after the fault begins");
        let expected = format!("a time after {}", planned.at);
        require(until > planned.at, &[Field("until")], message, expected)?;
        check_span(&[Field("until")], until, Span::ZERO, RUN_MAX)?;
    }
    check_fault_spec(planned, scenario)
}

/// Validates a scheduled fault's `fault` field: its parameters must be valid, and its targets must
/// exist in the scenario.
pub fn check_fault_spec(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    if planned.fault.wants_leader() && !scenario.protocol.has_leader() {
        return Err(no_leader(scenario));
    }

    let needs_service_graph =
        matches!(planned.fault.inner(), FaultSpec::Kill { .. } | FaultSpec::Errors { .. });
    if needs_service_graph && !scenario.is_service_graph() {
        let message = "this fault applies only to a service graph (`Mesh`)";
        let expected = "`CrashStop`, `CrashRecovery` or `Gray`";
        return Err(Problem::at(&[Field("fault")], message, expected));
    }

    let resolved = resolve_service_graph::resolve_targets(scenario, &planned.fault);
    if let Err(error) = faults::check(&resolved, scenario.nodes) {
        let path = invalid_fault_path(&error);
        // In a service graph, describe a bad target by service names instead of node addresses.
        let unknown_target = resolve_service_graph::unknown_target(scenario, &resolved, &path);
        return Err(
            unknown_target.unwrap_or_else(|| Problem::at(&path, error.message, error.expected))
        );
    }

    validate_topology::check_link_endpoints(planned, scenario)?;
    validate_topology::check_failure_domain(planned, scenario)?;
    validate_topology::check_drifted_setting(planned, scenario)
}

/// Describes a fault that targets the leader of a protocol that has none.
fn no_leader(scenario: &Scenario) -> Problem {
    let names = resolve_service_graph::Names::of(scenario);
    let example = names.instances().next().unwrap_or("n1");
    let message = format!("{} has no leader", scenario.protocol.entry().name);
    let expected = format!("a specific node, such as `Node({example:?})`");
    Problem::at(&[Field("fault")], message, expected)
}

/// Returns the path to a fault's invalid value. For an invalid node, it leads into `Node(…)` or
/// `Nodes([…])`.
fn invalid_fault_path(error: &InvalidFault) -> Vec<Step> {
    let mut path = vec![Field("fault"), Field(error.field)];
    if let Some(member) = error.member {
        path.extend([Item(0), Item(member)]);
    } else if error.names_a_node {
        path.push(Item(0));
    }
    path
}

/// Validates the scenario's `switches` list. This builds the simulated world to learn the valid
/// names, so the rest of the scenario must be validated first.
fn check_switches(scenario: &Scenario) -> Checked {
    let switches = &scenario.switches;
    if switches.is_empty() {
        return Ok(());
    }
    check_count(&[Field("switches")], switches.len(), SWITCHES_MAX, "switches")?;

    let available = build_simulation::switches(scenario);
    for (index, planned) in switches.iter().enumerate() {
        let path =
            |field| [Field("switches"), Item(scenario.switch_index_in_file(index)), Field(field)];
        check_before_end(&path("at"), planned.at, scenario.until)?;

        let name = planned.switch.as_str();
        if !available.contains(&name) {
            let message = format!("this run has no switch `{name}`");
            return Err(unknown_name(&path("switch"), message, name, &available));
        }
    }
    Ok(())
}

fn check_before_end(path: &[Step], at: Span, until: Span) -> Checked {
    let message = format!("`{at}` is not before the end of the run");
    require(at < until, path, message, format!("a time before {until}"))
}

fn check_expectations(scenario: &Scenario) -> Checked {
    check_count(&[Field("expect")], scenario.expect.len(), EXPECTATIONS_MAX, "expectations")?;
    let mut seen: BTreeSet<&str> = BTreeSet::new();
    for (index, expectation) in scenario.expect.iter().enumerate() {
        let path = [Field("expect"), Item(index), Item(0)];
        check_expected_property(expectation, scenario).map_err(|problem| problem.under(&path))?;
        let property = expectation.property();
        let message = format!("`{property}` is expected twice");
        require(seen.insert(property), &path, message, "each property once")?;
    }
    Ok(())
}

/// Checks that a run of this scenario could meet `expectation`. The scenario must have an oracle
/// for the property, and that oracle must be able to give the expected verdict. Any oracle can give
/// `Held`; which other verdicts it can give depends on the property's severity.
fn check_expected_property(expectation: &Expectation, scenario: &Scenario) -> Checked {
    let property = expectation.property();
    let checked = build_simulation::checked_properties(scenario);
    let valid_ids: Vec<&'static str> = ORACLES
        .iter()
        .filter(|oracle| {
            checked.contains(&oracle.property) && can_be_met(expectation, oracle.grade)
        })
        .map(|oracle| oracle.property)
        .collect();
    if valid_ids.contains(&property) {
        return Ok(());
    }

    let is_guarantee = !matches!(expectation, Expectation::Deviation(_));
    let valid_names: Vec<&str> =
        valid_ids.iter().map(|id| expectations::file_name(id, is_guarantee)).collect();
    // The property is either checked but expected with the wrong variant, or exists but is not
    // checked in this scenario, or is misspelled.
    let help = match oracles::find(property) {
        Some(oracle) if checked.contains(&property) => {
            Some(format!("write `{}(\"{property}\")`", Expectation::broken(oracle.grade)))
        }
        Some(_) => {
            oracles::needs(property).map(|field| format!("it needs `{field}` in the scenario"))
        }
        None => did_you_mean(property, &valid_names).or_else(|| did_you_mean(property, &valid_ids)),
    };
    let variant = expectation.name();
    let message = format!("`{property}` isn't a property that can be expected as `{variant}`");
    Err(Problem { help, ..Problem::at(&[], message, one_of(&valid_names)) })
}

/// Returns whether an oracle of this severity can give the verdict that `expectation` asks for.
fn can_be_met(expectation: &Expectation, severity: Severity) -> bool {
    match expectation {
        Expectation::Held(_) => true,
        Expectation::Violated(_) => matches!(severity, Severity::Breach | Severity::Failure),
        Expectation::Stalled(_) => severity == Severity::Stall,
        // For a liveness property, this means a stall that later ended.
        Expectation::Deviation(_) => matches!(severity, Severity::Deviation | Severity::Stall),
    }
}
