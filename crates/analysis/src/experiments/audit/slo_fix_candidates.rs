//! The changes that may let a service graph meet its SLO despite a fault, smallest first.
//!
//! A *remedy* is a kind of change, such as retrying. It has one or more *variants*, such as 2 or 3
//! attempts. A *recipe* is a list of remedies to apply together, and each combination of their
//! variants is one candidate.
//!
//! A remedy is applied everywhere that it could matter, for example to all callers of the faulty
//! service. The search then removes the settings that turn out to be unnecessary.
//!
//! An *edge* is the dependency of a caller on a callee. Three methods apply a remedy, each to a
//! different part of the graph. If `db` is faulty in `users -> web -> api -> db`:
//!
//! - `set_on_callers` changes the edge `api -> db`.
//! - `set_on_upstream_edges` changes all three edges.
//! - `set_on_affected` changes the services `web`, `api` and `db`.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::{mitigations, suggested_overrides};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::{DependencySpec, Kind, ResolvedService, ServiceGraph};
use faultlab_sim::{Rate, Span};

use super::faults_to_inject::{Fault, FaultKind};
use super::fix_settings::{CallValue, Edge, ServiceValue, Setting};
use super::measure_call_latency::{Latencies, Latency};
use super::round_up;

/// A candidate fix: the settings that are changed together.
pub(super) type Change = Vec<Setting>;

/// The remedies that a candidate applies together.
type Recipe = Vec<Remedy>;

/// Lower bounds for the timeouts that a fix proposes. In production, scheduling delays and GC
/// pauses would trigger shorter timeouts, but the audit does not simulate those. The tight bound is
/// for timeouts and hedging delays that are derived from the p99 latency instead of the maximum.
const TIMEOUT_MIN: Span = Span::millis(50);
const TIGHT_TIMEOUT_MIN: Span = Span::millis(10);
const RETRY_BUDGET: Rate = Rate::ppm(100_000);
const CHECK_INTERVAL: Span = Span::secs(1);
const SHORT_QUEUE: u32 = 10;
/// The factors by which a fix may multiply a connection pool's size.
const GROWTH_FACTORS: [u32; 3] = [2, 5, 20];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Remedy {
    ShorterTimeout,
    LongerTimeout,
    Retry,
    FewerRetries,
    CircuitBreaker,
    Hedge,
    FasterHealthCheck,
    ShallowCheck,
    ShorterQueue,
    LargerPool,
    MoreWorkers,
    OneMoreReplica,
}

impl Remedy {
    /// All remedies, least invasive first: the caller's settings, then the service's settings, then
    /// added capacity.
    const ALL: [Remedy; 12] = [
        Remedy::ShorterTimeout,
        Remedy::LongerTimeout,
        Remedy::Retry,
        Remedy::FewerRetries,
        Remedy::CircuitBreaker,
        Remedy::Hedge,
        Remedy::FasterHealthCheck,
        Remedy::ShallowCheck,
        Remedy::ShorterQueue,
        Remedy::LargerPool,
        Remedy::MoreWorkers,
        Remedy::OneMoreReplica,
    ];

    /// Returns whether this remedy can plausibly help against `fault`. Unsuitable remedies are not
    /// tried, since they would waste time or meet the SLO only by chance.
    const fn suits(self, fault: FaultKind) -> bool {
        use FaultKind::{Crash, Errors, Hang, ReplicaLoss, Slowdown};
        match self {
            Remedy::ShorterTimeout => matches!(fault, Hang | Slowdown(_) | ReplicaLoss),
            Remedy::LongerTimeout => matches!(fault, Slowdown(_)),
            Remedy::Retry => matches!(fault, Errors(_) | ReplicaLoss),
            Remedy::Hedge => matches!(fault, ReplicaLoss),
            Remedy::FasterHealthCheck => matches!(fault, Crash | Hang | ReplicaLoss),
            Remedy::CircuitBreaker | Remedy::ShorterQueue => !matches!(fault, Errors(_)),
            _ => true,
        }
    }
}

/// Generates the candidate fixes for one fault.
pub(super) struct Candidates<'a> {
    pub scenario: &'a Scenario,
    pub layout: &'a ServiceGraph,
    pub latencies: &'a Latencies,
    pub fault: Fault,
}

impl Candidates<'_> {
    /// Lists the candidate fixes, smallest first: single remedies, then pairs, then triples that
    /// include a timeout and a retry. Fixes that make the dependency optional come last, because
    /// users then get partial responses.
    pub(crate) fn list(&self) -> Vec<Change> {
        let mut recipes = self.recipes();
        if self.loses_only_instance() {
            let second_instance = self.variants(Remedy::OneMoreReplica).concat();
            return self.alone_and_combined(second_instance, &recipes);
        }

        let mut changes = self.combine(&[], &recipes);
        changes.extend(self.suggested());

        let optional = self.make_optional();
        if !optional.is_empty() {
            // Add only a single remedy, or a shorter timeout and one other remedy.
            recipes.retain(|recipe| matches!(recipe[..], [_] | [Remedy::ShorterTimeout, _]));
            changes.extend(self.alone_and_combined(optional, &recipes));
        }
        changes
    }

    fn loses_only_instance(&self) -> bool {
        self.fault.kind == FaultKind::ReplicaLoss && self.faulty_service().min_instances == 1
    }

    /// Lists the recipes that suit the fault, shortest first.
    fn recipes(&self) -> Vec<Recipe> {
        let mut remedies: Vec<Remedy> =
            Remedy::ALL.into_iter().filter(|remedy| remedy.suits(self.fault.kind)).collect();
        // If a service loses its only instance, no fix works without a second instance. Every
        // candidate then includes `OneMoreReplica`, so leave it out of the remedies to combine.
        if self.loses_only_instance() {
            remedies.retain(|remedy| *remedy != Remedy::OneMoreReplica);
        }

        let mut recipes: Vec<Recipe> = remedies.iter().map(|remedy| vec![*remedy]).collect();
        // Add each pair of remedies once, in the order of `Remedy::ALL`.
        for (index, second) in remedies.iter().enumerate() {
            recipes.extend(remedies[..index].iter().map(|first| vec![*first, *second]));
        }
        // A lost instance does not refuse connections, so its callers must both time out and retry
        // to reach another one. Also try each third remedy on top of that pair.
        if self.fault.kind == FaultKind::ReplicaLoss {
            for third in remedies {
                if !matches!(third, Remedy::ShorterTimeout | Remedy::Retry) {
                    recipes.push(vec![Remedy::ShorterTimeout, Remedy::Retry, third]);
                }
            }
        }
        recipes.retain(|recipe| !is_contradictory(recipe));
        recipes
    }

    /// Lists the changes that `faultlab run` suggests after a failure: mitigations for settings
    /// that amplify faults anywhere in the graph, and changes to the faulty service and the calls
    /// to it.
    fn suggested(&self) -> Vec<Change> {
        let ProtocolSpec::Mesh(spec) = &self.scenario.protocol else { return Vec::new() };
        // A setting starts with a service, or with a caller and its dependency: `web.db.pool`.
        let mut nearby = suggested_overrides::settings(self.scenario, &[]);
        nearby
            .retain(|text| text.split('.').take(2).any(|name| name == self.faulty_service().name));

        let mut texts = mitigations::candidates(spec);
        texts.extend(nearby);
        texts.into_iter().map(|text| vec![Setting::Suggested(text)]).collect()
    }

    /// Lists `base` itself, and then `base` combined with each recipe.
    fn alone_and_combined(&self, base: Change, recipes: &[Recipe]) -> Vec<Change> {
        let mut changes = self.combine(&base, recipes);
        changes.insert(0, base);
        changes
    }

    /// Turns each recipe into candidate fixes, one for each combination of its remedies' variants.
    /// Every candidate also includes the settings in `base`.
    fn combine(&self, base: &[Setting], recipes: &[Recipe]) -> Vec<Change> {
        let mut candidates = Vec::new();
        for recipe in recipes {
            let mut changes = vec![base.to_vec()];
            for remedy in recipe {
                changes = cross_product(&changes, &self.variants(*remedy));
            }
            candidates.extend(changes);
        }
        candidates
    }

    /// Lists the ways to apply a remedy, mildest first.
    fn variants(&self, remedy: Remedy) -> Vec<Change> {
        let mut variants = match remedy {
            Remedy::ShorterTimeout => vec![
                self.shorter_timeouts(|latency| double(latency.max).max(TIMEOUT_MIN)),
                self.shorter_timeouts(|latency| double(latency.p99).max(TIGHT_TIMEOUT_MIN)),
            ],
            Remedy::LongerTimeout => [1, 5].map(|calls| self.longer_timeouts(calls)).into(),
            Remedy::Retry => [2, 3, 4, 5].map(|attempts| self.retries(attempts)).into(),
            Remedy::FewerRetries => vec![self.retry_budgets(), self.no_retries()],
            Remedy::CircuitBreaker => vec![self.circuit_breakers()],
            Remedy::Hedge => vec![self.hedged_calls()],
            Remedy::FasterHealthCheck => vec![self.faster_health_check()],
            Remedy::ShallowCheck => vec![self.shallow_checks()],
            Remedy::ShorterQueue => vec![self.shorter_queues()],
            Remedy::LargerPool => GROWTH_FACTORS.map(|factor| self.larger_pools(factor)).into(),
            Remedy::MoreWorkers => [2, 5].map(|factor| self.more_workers(factor)).into(),
            Remedy::OneMoreReplica => vec![self.one_more_replica()],
        };
        variants.retain(|change| !change.is_empty());
        variants.dedup();
        variants
    }

    fn shorter_timeouts(&self, timeout_for: impl Fn(Latency) -> Span) -> Change {
        self.set_on_callers(|edge, dependency| {
            // Do not change the timeouts of end users, since operators do not control them. The
            // exception is a replica loss, where the users' load balancer can time out and retry on
            // another replica.
            let is_allowed =
                !self.caller(edge).is_traffic_source() || self.fault.kind == FaultKind::ReplicaLoss;
            let timeout = timeout_for(self.latency(edge)?);
            (is_allowed && timeout < dependency.timeout).then_some(CallValue::Timeout(timeout))
        })
    }

    /// Raises the timeouts of the calls that lead to the slowed service. Each timeout becomes long
    /// enough for that service to be called `calls` times in sequence.
    fn longer_timeouts(&self, calls: u64) -> Change {
        let FaultKind::Slowdown(delay) = self.fault.kind else { return Vec::new() };
        self.set_on_upstream_edges(|edge, dependency| {
            let timeout = round_up(Span(delay.0 * calls) + self.latency(edge)?.max);
            let is_allowed = !self.caller(edge).is_traffic_source();
            (is_allowed && timeout > dependency.timeout).then_some(CallValue::Timeout(timeout))
        })
    }

    /// Raises the direct callers' attempts to `attempts`, and lets them retry every kind of
    /// failure.
    fn retries(&self, attempts: u16) -> Change {
        let mut change = self.set_on_callers(|_, dependency| {
            (dependency.attempts < attempts).then_some(CallValue::Attempts(attempts))
        });
        change.extend(self.set_on_callers(|_, dependency| {
            dependency.retry_on.is_some().then_some(CallValue::RetryAllFailures)
        }));
        change
    }

    fn retry_budgets(&self) -> Change {
        self.set_on_upstream_edges(|_, dependency| {
            let is_unlimited = dependency.attempts > 1 && dependency.retry_budget.is_none();
            is_unlimited.then_some(CallValue::RetryBudget(RETRY_BUDGET))
        })
    }

    fn no_retries(&self) -> Change {
        self.set_on_upstream_edges(|_, dependency| {
            (dependency.attempts > 1).then_some(CallValue::Attempts(1))
        })
    }

    fn circuit_breakers(&self) -> Change {
        self.set_on_callers(|_, dependency| {
            dependency.circuit_breaker.is_none().then_some(CallValue::CircuitBreaker)
        })
    }

    /// Makes the calling services send a duplicate call once the first has taken longer than the
    /// healthy p99. Skips traffic sources, and calls that hold their connection as an open
    /// transaction does.
    fn hedged_calls(&self) -> Change {
        self.set_on_callers(|edge, dependency| {
            let delay = round_up(self.latency(edge)?.p99).max(TIGHT_TIMEOUT_MIN);
            let is_allowed = !self.caller(edge).is_traffic_source() && !dependency.hold_connection;
            (is_allowed && dependency.hedge.is_none()).then_some(CallValue::Hedge(delay))
        })
    }

    fn faster_health_check(&self) -> Change {
        let check = &self.faulty_service().spec.health_check;
        if check.as_ref().is_none_or(|check| check.interval <= CHECK_INTERVAL) {
            return Vec::new();
        }
        vec![Setting::Service(self.fault.service, ServiceValue::CheckInterval(CHECK_INTERVAL))]
    }

    /// Stops health checks and liveness probes from testing a service's dependencies.
    fn shallow_checks(&self) -> Change {
        let mut change = self.set_on_affected(|service| {
            (!service.spec.effective_check().depends_on.is_empty())
                .then_some(ServiceValue::ShallowCheck)
        });
        change.extend(self.set_on_affected(|service| {
            let is_deep = !service.spec.liveness.as_ref()?.depends_on.is_empty();
            is_deep.then_some(ServiceValue::ShallowLiveness)
        }));
        change
    }

    fn shorter_queues(&self) -> Change {
        self.set_on_affected(|service| {
            (service.spec.queue > SHORT_QUEUE).then_some(ServiceValue::Queue(SHORT_QUEUE))
        })
    }

    /// Multiplies the size of each connection pool that was configured to be smaller than the
    /// default.
    fn larger_pools(&self, factor: u32) -> Change {
        self.set_on_upstream_edges(|_, dependency| {
            (dependency.pool < DependencySpec::default().pool)
                .then_some(CallValue::Pool(dependency.pool * factor))
        })
    }

    fn more_workers(&self, factor: u32) -> Change {
        self.set_on_affected(|service| Some(ServiceValue::Workers(service.spec.workers * factor)))
    }

    fn one_more_replica(&self) -> Change {
        let replicas = self.faulty_service().min_instances + 1;
        vec![Setting::Service(self.fault.service, ServiceValue::Replicas(replicas))]
    }

    /// Makes the faulty service an optional dependency of its callers. Skips a caller that depends
    /// on nothing else, because it would have no data for a partial response.
    fn make_optional(&self) -> Change {
        self.set_on_callers(|edge, dependency| {
            let caller = self.caller(edge);
            let calls_another = (0..caller.dependencies.len())
                .any(|index| index != edge.dependency_index && self.is_ever_called(caller, index));
            (calls_another && !dependency.optional && !caller.is_traffic_source())
                .then_some(CallValue::Optional)
        })
    }

    /// Returns whether a request of any type makes `caller` call this one of its dependencies.
    fn is_ever_called(&self, caller: &ResolvedService, dependency_index: usize) -> bool {
        // The range is inclusive because kind 0, the default request type, is not in
        // `layout.kinds`.
        let mut kinds = (0..=self.layout.kinds.len() as u8).map(Kind);
        kinds.any(|kind| !caller.calls_per_request(dependency_index, kind).is_never())
    }

    fn faulty_service(&self) -> &ResolvedService {
        &self.layout.services[self.fault.service]
    }

    fn caller(&self, edge: Edge) -> &ResolvedService {
        &self.layout.services[edge.caller]
    }

    fn callee(&self, edge: Edge) -> usize {
        self.caller(edge).dependencies[edge.dependency_index]
    }

    fn dependency(&self, edge: Edge) -> &DependencySpec {
        edge.spec_in(self.layout)
    }

    /// Returns the edge's latency in the fault-free run, or `None` if no call on it was answered.
    fn latency(&self, edge: Edge) -> Option<Latency> {
        self.latencies.get(&(edge.caller, self.callee(edge))).copied()
    }

    /// Returns whether `service` is the faulty service, or depends on it directly or indirectly.
    fn leads_to_fault(&self, service: usize) -> bool {
        service == self.fault.service || self.layout.services[service].reaches[self.fault.service]
    }

    /// Iterates over the dependencies (caller-to-callee edges) that lead to the faulty service,
    /// directly or indirectly.
    fn upstream_edges(&self) -> impl Iterator<Item = Edge> {
        Edge::all(self.layout).filter(|edge| {
            !is_operator(self.caller(*edge)) && self.leads_to_fault(self.callee(*edge))
        })
    }

    /// Applies `value` to each dependency that leads to the faulty service. `value` returns `None`
    /// to leave one unchanged.
    fn set_on_upstream_edges(
        &self,
        value: impl Fn(Edge, &DependencySpec) -> Option<CallValue>,
    ) -> Change {
        self.upstream_edges()
            .filter_map(|edge| Some(Setting::Call(edge, value(edge, self.dependency(edge))?)))
            .collect()
    }

    /// Like `set_on_upstream_edges`, but only for direct calls to the faulty service.
    fn set_on_callers(&self, value: impl Fn(Edge, &DependencySpec) -> Option<CallValue>) -> Change {
        self.upstream_edges()
            .filter(|edge| self.callee(*edge) == self.fault.service)
            .filter_map(|edge| Some(Setting::Call(edge, value(edge, self.dependency(edge))?)))
            .collect()
    }

    /// Applies `value` to each service whose load the fault may change: the faulty service, its
    /// direct and indirect callers, its dependencies, and fallbacks.
    fn set_on_affected(&self, value: impl Fn(&ResolvedService) -> Option<ServiceValue>) -> Change {
        let fallbacks: Vec<&String> = self
            .upstream_edges()
            .filter_map(|edge| self.dependency(edge).fallback.as_ref())
            .collect();

        let mut change = Vec::new();
        for (index, service) in self.layout.services.iter().enumerate() {
            if service.is_traffic_source() || is_operator(service) {
                continue;
            }
            let is_affected = self.leads_to_fault(index)
                || self.faulty_service().dependencies.contains(&index)
                || fallbacks.contains(&&service.name);
            if is_affected && let Some(new_value) = value(service) {
                change.push(Setting::Service(index, new_value));
            }
        }
        change
    }
}

/// Returns whether a recipe has two remedies that undo each other.
///
/// The patterns rely on `recipes`, which puts each such pair last and in this order.
fn is_contradictory(recipe: &[Remedy]) -> bool {
    matches!(
        recipe,
        [Remedy::ShorterTimeout, Remedy::LongerTimeout] | [.., Remedy::Retry, Remedy::FewerRetries]
    )
}

/// Joins each of `changes` with each of `additions`.
fn cross_product(changes: &[Change], additions: &[Change]) -> Vec<Change> {
    let mut joined = Vec::new();
    for change in changes {
        for addition in additions {
            joined.push([change.as_slice(), addition].concat());
        }
    }
    joined
}

/// Returns whether this entry of the service graph models human operators.
fn is_operator(service: &ResolvedService) -> bool {
    service.spec.repairs.is_some()
}

/// Returns twice the latency, rounded up to a round number.
fn double(latency: Span) -> Span {
    round_up(latency + latency)
}
