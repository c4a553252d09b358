//! Warnings about the faults, mechanisms and settings that have no effect in a service graph.

use crate::faults::{Change, FaultSpec, Target};
use crate::lab::parse::Problem;
use crate::lab::parse::source_map::Step::{Entry, Field, Item};
use crate::lab::scenario::{Mechanism, Scenario, resolve_service_graph};
use crate::protocols::mesh::{
    Action, ActionSpec, NeedSpec, PartSpec, ResolvedService, ServiceGraph,
};
use crate::sim::Span;

/// The two texts of a warning: why a fault or setting has no effect, and what to write instead.
type Advice = (&'static str, &'static str);

pub(super) fn warnings(scenario: &Scenario) -> Vec<Problem> {
    let Some(layout) = scenario.service_graph() else { return Vec::new() };
    let mut problems = Vec::new();
    for (index, planned) in scenario.faults.iter().enumerate() {
        let fault = resolve_service_graph::resolve_targets(scenario, &planned.fault);
        if let Some((reason, expected)) = fault_warning(&layout, fault.inner()) {
            let message = format!("the fault `{}` has no effect, because {reason}", planned.id);
            let path = [Field("faults"), Item(index), Field("fault")];
            problems.push(Problem::at(&path, message, expected));
        }
    }
    for (index, part) in layout.parts.iter().enumerate() {
        let service = [Field("protocol"), Item(0), Entry(index)];
        let mut add = |inside: &[_], (field, (reason, expected)): (&'static str, Advice)| {
            let message = format!("`{field}` has no effect, because {reason}");
            let path = [&service, inside, &[Field(field)]].concat();
            problems.push(Problem::at(&path, message, expected));
        };
        source_warnings(part).for_each(|found| add(&[], found));
        let publisher = layout
            .parts
            .iter()
            .find(|it| part.spec.updates.as_ref().is_some_and(|updates| updates.from == it.name));
        if publisher.is_some_and(|it| it.spec.release.is_none()) {
            add(&[], ("updates", ("its source publishes nothing", "a `release` on the source")));
        }
        for (number, action) in part.spec.repairs.iter().flat_map(|it| &it.actions).enumerate() {
            if let Some(advice) = action_warning(&layout, action) {
                add(&[Field("repairs"), Field("actions"), Item(number)], ("does", advice));
            }
        }
        for (need, callee) in part.needs.iter().enumerate() {
            let found = dependency_warnings(part, part.need(need), &layout.parts[*callee]);
            found.for_each(|found| add(&[Field("needs"), Entry(need)], found));
        }
        if is_unused(&layout, part) {
            let message = format!("`{}` has no effect, because nothing calls it", part.name);
            problems.push(Problem::at(&service, message, "its name in a `depends_on`"));
        }
    }
    problems
}

fn has_replica(layout: &ServiceGraph, name: &str) -> bool {
    layout.parts.iter().filter_map(|it| it.spec.replica_of.as_ref()).any(|it| it.primary == name)
}

fn action_warning(layout: &ServiceGraph, action: &ActionSpec) -> Option<Advice> {
    let target = layout.parts.iter().find(|it| it.name == action.on)?;
    match action.does {
        Action::Promote if !has_replica(layout, &action.on) => {
            Some(("only a former primary can be promoted", "the `primary` of a `replica_of`"))
        }
        Action::Withdraw if target.spec.release.is_none() => {
            Some(("this service publishes nothing", "a service with a `release`"))
        }
        _ => None,
    }
}

/// Returns whether a service gets no calls and does nothing by itself.
fn is_unused(layout: &ServiceGraph, part: &ResolvedService) -> bool {
    let PartSpec { calls, repairs, command, lease, replica_of, release, updates, .. } = &part.spec;
    let roles = [
        calls.is_some(),
        repairs.is_some(),
        command.is_some(),
        lease.is_some(),
        replica_of.is_some(),
        release.is_some(),
        updates.is_some(),
    ];
    part.callers.is_empty() && !roles.contains(&true) && !has_replica(layout, &part.name)
}

/// Returns why a listed mechanism has no effect in a service graph, and what to write instead.
pub(super) fn mechanism_warning(
    scenario: &Scenario,
    mechanism: Mechanism,
) -> Option<(String, String)> {
    let has_queue = scenario.service_graph()?.parts.iter().any(is_queue);
    let per_dependency = "a `Mesh` configures it for each dependency";
    let (reason, expected) = match mechanism {
        Mechanism::Retry => (per_dependency, "`attempts: 3` in `depends_on`"),
        Mechanism::RetryBudget => (per_dependency, "`retry_budget: 0.1` in `depends_on`"),
        Mechanism::CircuitBreaker => (per_dependency, "`circuit_breaker: ()` in `depends_on`"),
        Mechanism::DeepCheck | Mechanism::Ejection if scenario.monitors.is_empty() => (
            "a `Mesh` configures a health check for each service",
            "`health_check: (sends_request: true)` in the service",
        ),
        Mechanism::Checksum | Mechanism::Scrub => NO_DATA,
        Mechanism::DiskWatchdog if !has_queue => NO_DISK,
        // If the scenario sets its `service` field, do not warn about the mechanisms below. That
        // field gives each instance a queue, so deadlines, bulkheads and load shedding do have an
        // effect.
        _ if scenario.service.is_some() => return None,
        Mechanism::Deadlines => (per_dependency, "`deadline: \"3s\"` in `depends_on`"),
        Mechanism::Bulkhead => (per_dependency, "a small `pool` in `depends_on`"),
        Mechanism::LoadShedding => ("a `Mesh` configures it for each service", "a short `queue`"),
        _ => return None,
    };
    Some((reason.to_owned(), expected.to_owned()))
}

const NO_DISK: Advice =
    ("only a message queue writes to a disk", "`Slow` or `Pause` for a service with a slow disk");
const NO_DATA: Advice = (
    "requests and responses between services carry no data",
    "`Errors` for failed requests, or `Lie(kind: Value)` for stale responses",
);

fn is_queue(part: &ResolvedService) -> bool {
    part.spec.message_queue.is_some()
}

pub(super) fn fault_warning(layout: &ServiceGraph, fault: &FaultSpec) -> Option<Advice> {
    let is_target = |part: &&ResolvedService| match fault.target() {
        Some(Target::Node(node)) => part.copies().any(|it| it == *node),
        Some(Target::Nodes(nodes)) => part.copies().any(|it| nodes.contains(&it)),
        _ => !part.is_outside(),
    };
    let targets: Vec<&ResolvedService> = layout.parts.iter().filter(is_target).collect();
    let has_caller =
        |is_node| targets.iter().flat_map(|it| &it.callers).any(|it| it.is_node() == is_node);
    let mut dependencies = layout.parts.iter().flat_map(|part| part.spec.needs.iter());
    match fault {
        FaultSpec::ForgetfulDisk { .. }
        | FaultSpec::SlowDisk { .. }
        | FaultSpec::FrozenDisk { .. }
        | FaultSpec::FullDisk { .. }
        | FaultSpec::EarlyAnswer { .. }
        | FaultSpec::Config { change: Change::NoSync, .. } => {
            (!targets.iter().any(|it| is_queue(it))).then_some(NO_DISK)
        }
        FaultSpec::FlipBit { .. } | FaultSpec::WrongCore { .. } | FaultSpec::GrayContent { .. } => {
            Some(NO_DATA)
        }
        FaultSpec::ClockStep { .. } => dependencies
            .all(|(_, need)| need.deadline.is_none())
            .then_some(("only deadlines read the clock", "a `deadline`, or `ClockDrift`")),
        FaultSpec::GrayLink { .. } if !has_caller(false) => {
            Some(("no traffic source calls this service", "`Gray` or `ChannelOmission`"))
        }
        FaultSpec::Lie { .. } if !has_caller(true) => {
            Some(("it alters only responses to other services", "`Errors`"))
        }
        FaultSpec::Replay { .. } if targets.iter().all(|it| it.needs.is_empty()) => {
            Some(("callers ignore a response that they already have", "a service that makes calls"))
        }
        FaultSpec::SoftwareBug { .. }
            if targets.iter().all(|it| it.spec.guards.is_empty() && it.spec.updates.is_none()) =>
        {
            Some((
                "this service has no `guards` or `updates`",
                "`Errors` for a bug that fails requests",
            ))
        }
        FaultSpec::Partition { .. } | FaultSpec::Withhold { .. }
            if !has_caller(true)
                && layout.parts.iter().all(|it| it.is_outside() || it.needs.is_empty()) =>
        {
            Some(("no service calls another", "`ChannelOmission` from a traffic source"))
        }
        _ => None,
    }
}

/// Lists the settings of a traffic source (a group of clients) that have no effect on it, such as
/// `workers`, which applies only to services.
fn source_warnings(part: &ResolvedService) -> impl Iterator<Item = (&'static str, Advice)> {
    let (spec, default) = (&part.spec, PartSpec::default());
    let changed = [
        ("replicas", spec.copies != default.copies),
        ("workers", spec.workers != default.workers),
        ("queue", spec.queue != default.queue),
        ("service_time", spec.takes != Span::ZERO),
        ("cache", spec.keeps.is_some()),
        ("health_check", spec.check != default.check),
        ("kinds", !spec.kinds.is_empty()),
        ("slow_start", spec.ramp != default.ramp),
        ("command", spec.command.is_some()),
        ("guards", !spec.guards.is_empty()),
        ("repairs", spec.repairs.is_some()),
    ];
    let advice = ("an entry with a `rate` only sends requests", "this setting on a service");
    let is_source = part.is_outside();
    changed.into_iter().filter(move |it| it.1 && is_source).map(move |it| (it.0, advice))
}

fn dependency_warnings(
    caller: &ResolvedService,
    need: &NeedSpec,
    callee: &ResolvedService,
) -> impl Iterator<Item = (&'static str, Advice)> {
    let default = NeedSpec::default();
    let no_retries = ("there is only one attempt", "`attempts: 2` or more");
    let found = [
        ("retry_on", need.retry_on.is_some() && need.tries == 1, no_retries),
        ("max_retry_delay", need.max_retry_delay.is_some() && need.tries == 1, no_retries),
        (
            "pool",
            caller.is_outside() && need.pool != default.pool,
            ("each user has a connection of their own", "a `pool` between two services"),
        ),
        (
            "idle_timeout",
            need.idle_timeout.is_some() && callee.spec.max_connections.is_none(),
            ("the dependency accepts any number of connections", "`max_connections` on it"),
        ),
        (
            "timeout",
            is_queue(caller) && need.timeout != default.timeout,
            ("a message queue waits for its visibility timeout", "`visibility_timeout`"),
        ),
        (
            "hedge",
            need.hedge.is_some_and(|delay| delay >= need.timeout),
            ("the attempt has timed out by then", "a delay shorter than `timeout`"),
        ),
    ];
    found.into_iter().filter(|it| it.1).map(|it| (it.0, it.2))
}
