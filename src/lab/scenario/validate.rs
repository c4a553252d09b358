//! Semantic validation of a scenario. Each error has the path to the invalid value.

use std::collections::BTreeSet;

use super::{
    Expectation, LatencySpec, PlannedFault, Scenario, resolve_service_graph, validate_topology,
};
use crate::english;
use crate::faults::FaultSpec;
use crate::lab::parse::Problem;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::lab::scenario::script;
use crate::oracles::{ORACLES, Severity};
use crate::protocols::{ProtocolSpec, TIMER_MIN};
use crate::sim::{Span, SpanRange};
use crate::workloads::health_monitor::MONITORS_MAX;
use crate::workloads::{RegisterSpec, RetrySpec, WorkloadSpec};
use crate::{faults, oracles};

/// Maximum cluster size: the most nodes that the screen can show as a grid.
pub const NODES_MAX: u16 = 1_000;
/// Maximum number of scheduled faults.
pub const FAULTS_MAX: usize = 1_000;
/// Maximum number of scheduled changes to feature toggles in a scenario's `switches` list.
pub const SWITCHES_MAX: usize = 1_000;
/// Maximum number of random faults that a scenario's `cell.storm` field may request.
pub const RANDOM_FAULTS_MAX: u64 = 20;
/// Maximum number of expectations.
pub const EXPECTATIONS_MAX: usize = 100;
/// Maximum length of a title, which must fit on one line.
pub const TITLE_CHARS_MAX: usize = 120;
/// Maximum length of the name of a fault, zone, region, rack or version.
pub const NAME_CHARS_MAX: usize = 40;
/// Maximum number of zones.
pub const ZONES_MAX: usize = 100;
/// Maximum number of clients.
pub const CLIENTS_MAX: u16 = 100;
/// Maximum request rate of all clients combined.
pub const CALLS_PER_SECOND_MAX: u32 = 10_000;
/// Maximum capacity of a node's queue.
pub const QUEUE_MAX: u64 = 1_000_000;
/// Maximum number of distinct keys that a workload reads and writes.
pub const KEYS_MAX: u64 = 1_000_000;
/// Maximum number of attempts per request.
pub const ATTEMPTS_MAX: u16 = 100;
/// Maximum number of consecutive probes that a monitor may require to change a node's status.
pub const PROBE_THRESHOLD_MAX: u16 = 100;
/// Maximum duration of a run, which bounds the number of trace records.
pub const RUN_MAX: Span = Span::secs(3_600);
/// Maximum message latency, disk latency, service time or timeout.
pub const WAIT_MAX: Span = Span::secs(60);

pub(crate) type Checked = Result<(), Problem>;

/// Validates a scenario.
pub(crate) fn check_scenario(scenario: &Scenario) -> Checked {
    check_title(&scenario.title)?;
    check_matrix_cell(scenario)?;
    if let ProtocolSpec::Mesh(spec) = &scenario.protocol
        && spec.parts.nodes() > NODES_MAX
    {
        let services = spec.parts.iter().filter(|(_, service)| service.calls.is_none());
        let total =
            english::thousands(services.map(|(_, service)| u64::from(service.copies)).sum::<u64>());
        let message = format!("the services have {total} instances in total");
        let expected = format!("at most {}", english::thousands(NODES_MAX));
        return Err(Problem::at(&[Field("protocol")], message, expected));
    }
    check_number(&[Field("nodes")], u64::from(scenario.nodes), 1, u64::from(NODES_MAX))?;
    check_protocol(&scenario.protocol, scenario.nodes)?;
    validate_topology::check_topology(&scenario.topology, scenario.nodes)?;
    validate_topology::check_versions(scenario)?;
    let network = &scenario.network;
    check_latency(&[Field("network"), Field("latency")], &network.latency, LATENCY_MIN)?;
    for (name, far) in
        [("cross_zone", &network.cross_zone), ("cross_region", &network.cross_region)]
    {
        if let Some(far) = far {
            check_latency(&[Field("network"), Field(name)], far, LATENCY_MIN)?;
        }
    }
    check_latency(&[Field("disk"), Field("sync")], &scenario.disk.sync, Span::ZERO)?;
    if let WorkloadSpec::Register(spec) = &scenario.workload {
        check_register(spec).map_err(|problem| problem.under(&[Field("workload")]))?;
        check_deletes(spec, &scenario.protocol)?;
    }
    check_service(scenario)?;
    check_mechanisms(scenario)?;
    check_monitors(scenario)?;
    let bounds = &scenario.bounds;
    let named = [
        ("on_time", bounds.on_time),
        ("progress_within", bounds.progress_within),
        ("lag", bounds.lag),
    ];
    for (name, bound) in named {
        check_span(&[Field("bounds"), Field(name)], bound, Span(1), RUN_MAX)?;
    }
    check_span(&[Field("until")], scenario.until, TIMER_MIN, RUN_MAX)?;
    check_scheduled_faults(scenario)?;
    script::validate::check_script(scenario)?;
    check_switches(scenario)?;
    super::slo::validate(scenario)?;
    check_expectations(scenario)
}

/// Minimum message latency: one clock tick.
const LATENCY_MIN: Span = Span(1);

pub(crate) fn require(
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

pub(crate) fn check_name(path: &[Step], found: &str, what: &str) -> Checked {
    let fits = !found.is_empty() && found.chars().count() <= NAME_CHARS_MAX;
    let plain = found.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_' | '.'));
    let expected =
        format!("1 to {NAME_CHARS_MAX} letters, digits, `-`, `_` or `.`, such as \"cut-1\"");
    require(fits && plain, path, format!("this isn't a valid {what} name"), expected)
}

fn check_title(title: &str) -> Checked {
    let length = title.chars().count();
    let line = !title.trim().is_empty() && !title.chars().any(char::is_control);
    let expected = format!("one line of 1 to {TITLE_CHARS_MAX} characters");
    let fits = line && length <= TITLE_CHARS_MAX;
    require(fits, &[Field("title")], "this isn't a valid title", expected)
}

fn check_matrix_cell(scenario: &Scenario) -> Checked {
    let Some(cell) = &scenario.cell else { return Ok(()) };
    check_name(&[Field("cell"), Field("id")], &cell.id, "cell")?;
    let known: Vec<&str> = faults::FAULTS.iter().map(|class| class.name).collect();
    if known.contains(&cell.class.as_str()) {
        let stormy = crate::faults::random_schedule::STORMY;
        let fits = cell.storm == 0 || stormy.contains(&cell.class.as_str());
        let message = format!("random faults cannot be generated for the class `{}`", cell.class);
        let path = [Field("cell"), Field("storm")];
        require(fits, &path, message, format!("0, or a class that is {}", one_of(&stormy)))?;
        check_number(&path, u64::from(cell.storm), 0, RANDOM_FAULTS_MAX)?;
        return check_cell_expectations(scenario);
    }
    let message = format!("`{}` isn't a failure class", cell.class);
    let path = [Field("cell"), Field("class")];
    let mut problem = Problem::at(&path, message, one_of(&known));
    problem.help = did_you_mean(&cell.class, &known);
    Err(problem)
}

/// Checks the scenario's `cell.id`, which places it in the `faultlab matrix` table. The id's prefix
/// must agree with the scenario's expectations: `S` if the protocol survives the faults, `V` if it
/// fails.
fn check_cell_expectations(scenario: &Scenario) -> Checked {
    let Some(cell) = &scenario.cell else { return Ok(()) };
    let path = [Field("cell"), Field("id")];
    let (kind, number) = cell.id.split_at_checked(1).unwrap_or_default();
    let numbered = number.starts_with(|c: char| c.is_ascii_digit());
    let message = format!("`{}` isn't a valid cell id", cell.id);
    let expected = "`S` (survives) or `V` (violates) and a number, such as \"S1\"";
    require(matches!(kind, "S" | "V") && numbered, &path, message, expected)?;
    let breaks = scenario.expect.iter().any(|e| !matches!(e, Expectation::Held(_)));
    let fails = |e: &Expectation| matches!(e, Expectation::Violated(_) | Expectation::Stalled(_));
    let message = format!("the expectations don't match the cell `{}`", cell.id);
    let fits = if kind == "V" { breaks } else { !scenario.expect.iter().any(fails) };
    let expected = "`Violated`, `Stalled` or `Deviation` in a V cell, and neither `Violated` nor \
                    `Stalled` in an S cell";
    require(fits, &[Field("expect")], message, expected)
}

fn check_protocol(protocol: &ProtocolSpec, nodes: u16) -> Checked {
    if let ProtocolSpec::Mesh(spec) = protocol {
        resolve_service_graph::validate_graph(spec)?;
    }
    protocol.check(nodes).map_err(|wrong| {
        // Report the error at `protocol.<field>`. The exception is `nodes`, which is a top-level
        // field of the scenario file.
        let path = [Field("protocol"), Field(wrong.field)];
        let path = if wrong.field == "nodes" { &path[1..] } else { &path[..] };
        Problem::at(path, wrong.message, wrong.expected)
    })
}

fn check_range(path: &[Step], found: &SpanRange, low: Span, high: Span) -> Checked {
    let fits = *found.0.start() >= low && *found.0.end() <= high;
    let message = format!("`{found}` is out of range");
    require(fits, path, message, format!("durations from {low} to {high}"))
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
    check_number(&[Field("breaker"), Field("failures")], failures, 1, 1_000)?;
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
    let knows = spec.deletes_percent == 0 || entry.judged.contains(&"resurrection");
    let message = format!("`{}` does not support deletes", entry.name);
    require(knows, &path, message, "0, or a protocol that supports deletes, such as Gossip")
}

fn check_service(scenario: &Scenario) -> Checked {
    let Some(spec) = &scenario.service else { return Ok(()) };
    let path = |field| [Field("service"), Field(field)];
    check_span(&path("time"), spec.time, Span(1), WAIT_MAX)?;
    check_span(&path("message"), spec.message, Span::ZERO, WAIT_MAX)?;
    check_number(&path("queue"), u64::from(spec.queue), 1, QUEUE_MAX)
}

fn check_mechanisms(scenario: &Scenario) -> Checked {
    let mut seen = BTreeSet::new();
    for (k, mechanism) in scenario.mechanisms.iter().enumerate() {
        let path = [Field("mechanisms"), Item(k)];
        let message = format!("`{mechanism:?}` is named twice");
        require(seen.insert(mechanism), &path, message, "each mechanism once")?;
    }
    Ok(())
}

fn check_monitors(scenario: &Scenario) -> Checked {
    let path = [Field("monitors")];
    let message = format!("too many monitors: {}", scenario.monitors.len());
    let expected = format!("at most {MONITORS_MAX} monitors");
    require(scenario.monitors.len() <= MONITORS_MAX, &path, message, expected)?;
    for (k, monitor) in scenario.monitors.iter().enumerate() {
        let inside = |field| [path[0], Item(k), Field(field)];
        check_span(&inside("every"), monitor.every, TIMER_MIN, WAIT_MAX)?;
        let message =
            format!("the probe timeout `{}` is longer than the probe interval", monitor.timeout);
        let expected = format!("`timeout`: no longer than `interval`, {}", monitor.every);
        require(monitor.timeout <= monitor.every, &inside("timeout"), message, expected)?;
        check_span(&inside("timeout"), monitor.timeout, TIMER_MIN, WAIT_MAX)?;
        check_number(
            &inside("misses"),
            u64::from(monitor.misses),
            1,
            u64::from(PROBE_THRESHOLD_MAX),
        )?;
    }
    Ok(())
}

fn check_scheduled_faults(scenario: &Scenario) -> Checked {
    let path = [Field("faults")];
    let message = format!("too many faults: {}", scenario.faults.len());
    let expected = format!("at most {FAULTS_MAX} faults");
    require(scenario.faults.len() <= FAULTS_MAX, &path, message, expected)?;
    let mut seen = BTreeSet::new();
    for (k, planned) in scenario.faults.iter().enumerate() {
        check_fault(planned, scenario).map_err(|problem| problem.under(&[path[0], Item(k)]))?;
        let message = format!("the id `{}` is given twice", planned.id);
        let expected = "a unique id";
        require(seen.insert(&planned.id), &[path[0], Item(k), Field("id")], message, expected)?;
    }
    Ok(())
}

fn check_fault(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    check_name(&[Field("id")], &planned.id, "fault")?;
    before_the_end(&[Field("at")], planned.at, scenario.until)?;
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
pub(crate) fn check_fault_spec(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    let aimed = scenario.protocol.has_leader() || !planned.fault.wants_leader();
    let message = format!("{} has no leader", scenario.protocol.entry().name);
    let names = crate::lab::Names::of(scenario);
    let example = names.iter().find(|(who, _)| who.is_node()).map_or("n1", |(_, name)| name);
    let expected = format!("a specific node, such as `Node({example:?})`");
    require(aimed, &[Field("fault")], message, expected)?;
    let fails_fast =
        matches!(planned.fault.inner(), FaultSpec::Kill { .. } | FaultSpec::Errors { .. });
    let message = "this fault applies only to a service graph (`Mesh`)";
    let expected = "`CrashStop`, `CrashRecovery` or `Gray`";
    require(!fails_fast || scenario.services().is_some(), &[Field("fault")], message, expected)?;
    let aimed = resolve_service_graph::resolve_targets(scenario, &planned.fault);
    faults::check(&aimed, scenario.nodes).map_err(|wrong| {
        let mut path = vec![Field("fault"), Field(wrong.field)];
        if let Some(member) = wrong.member {
            path.extend([Item(0), Item(member)]);
        } else if wrong.names_a_node {
            path.push(Item(0));
        }
        let misnamed = resolve_service_graph::unknown_target(scenario, &aimed, &path);
        misnamed.unwrap_or_else(|| Problem::at(&path, wrong.message, wrong.expected))
    })?;
    validate_topology::check_link_endpoints(planned, scenario)?;
    validate_topology::check_failure_domain(planned, scenario)?;
    validate_topology::check_drifted_setting(planned, scenario)
}

/// Validates the scenario's `switches` list. This builds the simulated world to learn the valid
/// names, so the rest of the scenario must be validated first.
fn check_switches(scenario: &Scenario) -> Checked {
    let switches: Vec<_> =
        scenario.switches.iter().filter(|it| script::Line::of(it).is_none()).collect();
    if switches.is_empty() {
        return Ok(());
    }
    let path = [Field("switches")];
    let message = format!("too many switches: {}", switches.len());
    let expected = format!("at most {SWITCHES_MAX} switches");
    require(switches.len() <= SWITCHES_MAX, &path, message, expected)?;
    let known = super::build_simulation::switches(scenario);
    for (k, planned) in switches.iter().enumerate() {
        let path = |field| [path[0], Item(k), Field(field)];
        before_the_end(&path("at"), planned.at, scenario.until)?;
        if !known.contains(&planned.switch.as_str())
            && !super::former_rules::is_switch(scenario, planned)
        {
            let message = format!("this run has no switch `{}`", planned.switch);
            let mut problem = Problem::at(&path("switch"), message, one_of(&known));
            problem.help = did_you_mean(&planned.switch, &known);
            return Err(problem);
        }
    }
    Ok(())
}

fn before_the_end(path: &[Step], at: Span, until: Span) -> Checked {
    let message = format!("`{at}` is not before the end of the run");
    require(at < until, path, message, format!("a time before {until}"))
}

fn check_expectations(scenario: &Scenario) -> Checked {
    let path = [Field("expect")];
    let message = format!("too many expectations: {}", scenario.expect.len());
    let expected = format!("at most {EXPECTATIONS_MAX} expectations");
    require(scenario.expect.len() <= EXPECTATIONS_MAX, &path, message, expected)?;
    let mut seen: BTreeSet<&str> = BTreeSet::new();
    for (k, expectation) in scenario.expect.iter().enumerate() {
        let path = [path[0], Item(k), Item(0)];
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
    let judged = super::build_simulation::judged(scenario);
    let (found, what) = (expectation.property(), expectation.word());
    let suits = |grade| {
        let interrupted = what == "Deviation" && grade == Severity::Stall;
        what == "Held" || interrupted || what == Expectation::broken(grade)
    };
    let kinds = ORACLES.iter().filter(|kind| judged.contains(&kind.property));
    let suited = kinds.filter(|kind| suits(kind.grade));
    if suited.clone().any(|kind| kind.property == found) {
        return Ok(());
    }
    let name = |id| super::expectations::file_name(id, what != "Deviation");
    let known: Vec<&str> = suited.clone().map(|kind| name(kind.property)).collect();
    let message = format!("`{found}` isn't a property that can be expected as `{what}`");
    let mut problem = Problem::at(&[], message, one_of(&known));
    problem.help = match oracles::find(found) {
        Some(kind) if judged.contains(&found) => {
            Some(format!("write `{}(\"{found}\")`", Expectation::broken(kind.grade)))
        }
        Some(_) => oracles::needs(found).map(|field| format!("it needs `{field}` in the scenario")),
        None => did_you_mean(found, &known)
            .or_else(|| did_you_mean(found, &suited.map(|kind| kind.property).collect::<Vec<_>>())),
    };
    Err(problem)
}
