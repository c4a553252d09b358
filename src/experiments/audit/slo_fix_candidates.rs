//! The changes that may let a service graph meet its SLO despite a fault, smallest first.
//!
//! A remedy is applied everywhere that it could matter, for example to all callers of the faulty
//! service. The search then removes the settings that turn out to be unnecessary.

use super::faults_to_inject::{Fault, FaultKind};
use super::fix_settings::{CallValue, Edge, ServiceValue, Setting};
use super::measure_call_latency::{Latencies, Latency};
use super::round_up;
use crate::lab::Scenario;
use crate::lab::scenario::{resolve_service_graph, suggested_overrides};
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::{Kind, NeedSpec, ResolvedService, ServiceGraph};
use crate::sim::{Rate, Span};

/// A candidate fix: the settings that are changed together.
pub(super) type Change = Vec<Setting>;

/// Lower bounds for the timeouts that a fix proposes. In production, scheduling delays and GC
/// pauses would trigger shorter timeouts, but the audit does not simulate those.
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
    pub fn list(&self) -> Vec<Change> {
        let is_loss = self.fault.kind == FaultKind::ReplicaLoss;
        let is_single_instance = is_loss && self.service().min_instances == 1;
        // If a service loses its only instance, no fix works without a second instance. Every
        // candidate then includes `OneMoreReplica`, so leave it out of the remedies to combine.
        let is_tried = |remedy: &Remedy| {
            remedy.suits(self.fault.kind)
                && !(is_single_instance && *remedy == Remedy::OneMoreReplica)
        };
        let remedies: Vec<Remedy> = Remedy::ALL.into_iter().filter(is_tried).collect();
        let mut recipes: Vec<Vec<Remedy>> = remedies.iter().map(|it| vec![*it]).collect();
        for (index, second) in remedies.iter().enumerate() {
            recipes.extend(remedies[..index].iter().map(|first| vec![*first, *second]));
        }
        if is_loss {
            let failover = [Remedy::ShorterTimeout, Remedy::Retry];
            let others = remedies.iter().filter(|it| !failover.contains(it));
            recipes.extend(others.map(|third| [&failover[..], &[*third]].concat()));
        }
        if is_single_instance {
            recipes.insert(0, Vec::new());
            let second = self.variants(Remedy::OneMoreReplica).concat();
            return self.combine(&second, &recipes);
        }
        let mut changes = self.combine(&[], &recipes);
        changes.extend(self.suggested());
        let optional = self.make_optional();
        if !optional.is_empty() {
            recipes.retain(|it| it.len() == 1 || it[0] == Remedy::ShorterTimeout && it.len() == 2);
            recipes.insert(0, Vec::new());
            changes.extend(self.combine(&optional, &recipes));
        }
        changes
    }

    /// Lists the changes that `run` would try: those to known amplifiers anywhere, and those to the
    /// faulty service and the calls to it.
    fn suggested(&self) -> Vec<Change> {
        let ProtocolSpec::Mesh(spec) = &self.scenario.protocol else { return Vec::new() };
        let mut near = suggested_overrides::settings(self.scenario, &[]);
        near.retain(|path| path.split('.').take(2).any(|name| name == self.service().name));
        let all = resolve_service_graph::candidate_mitigations(spec).into_iter().chain(near);
        all.map(|text| vec![Setting::Suggested(text)]).collect()
    }

    /// Turns each recipe (a list of remedies) into candidate fixes. A remedy has several variants,
    /// such as 2 or 3 attempts, and each combination of variants gives one candidate. Every
    /// candidate also includes the settings in `base`.
    fn combine(&self, base: &[Setting], recipes: &[Vec<Remedy>]) -> Vec<Change> {
        let add = |changes: Vec<Change>, remedy: &Remedy| {
            let variants = self.variants(*remedy);
            let pairs = changes.iter().flat_map(|it| variants.iter().map(move |new| (it, new)));
            pairs.map(|(change, new)| [&change[..], new].concat()).collect()
        };
        let is_consistent = |recipe: &&Vec<Remedy>| {
            !matches!(
                recipe[..],
                [Remedy::ShorterTimeout, Remedy::LongerTimeout]
                    | [.., Remedy::Retry, Remedy::FewerRetries]
            )
        };
        let recipes = recipes.iter().filter(is_consistent);
        recipes.flat_map(|recipe| recipe.iter().fold(vec![base.to_vec()], add)).collect()
    }

    /// Lists the ways to apply a remedy, mildest first.
    fn variants(&self, remedy: Remedy) -> Vec<Change> {
        let mut variants = match remedy {
            Remedy::ShorterTimeout => vec![
                self.shorter_timeouts(|latency| double(latency.max).max(TIMEOUT_MIN)),
                self.shorter_timeouts(|latency| double(latency.p99).max(TIGHT_TIMEOUT_MIN)),
            ],
            Remedy::LongerTimeout => vec![self.longer_timeouts(1), self.longer_timeouts(5)],
            Remedy::Retry => [2, 3, 4, 5].map(|attempts| self.retries(attempts)).into(),
            Remedy::FewerRetries => vec![
                self.set_on_upstream_edges(|need| {
                    let is_unlimited = need.tries > 1 && need.budget.is_none();
                    is_unlimited.then_some(CallValue::RetryBudget(RETRY_BUDGET))
                }),
                self.set_on_upstream_edges(|need| {
                    (need.tries > 1).then_some(CallValue::Attempts(1))
                }),
            ],
            Remedy::CircuitBreaker => vec![self.set_on_callers(|_, need| {
                need.breaker.is_none().then_some(CallValue::CircuitBreaker)
            })],
            Remedy::Hedge => vec![self.set_on_callers(|edge, need| {
                let delay = round_up(self.latency(edge)?.p99).max(TIGHT_TIMEOUT_MIN);
                let is_allowed = !self.caller(edge).is_outside() && !need.hold_connection;
                (is_allowed && need.hedge.is_none()).then_some(CallValue::Hedge(delay))
            })],
            Remedy::FasterHealthCheck => {
                let check = &self.service().spec.check;
                let is_slower = !check.is_absent() && check.every > CHECK_INTERVAL;
                vec![self.set_on_service(
                    is_slower.then_some(ServiceValue::CheckInterval(CHECK_INTERVAL)),
                )]
            }
            Remedy::ShallowCheck => vec![self.shallow_checks()],
            Remedy::ShorterQueue => vec![self.set_on_affected(|part| {
                (part.spec.queue > SHORT_QUEUE).then_some(ServiceValue::Queue(SHORT_QUEUE))
            })],
            Remedy::LargerPool => GROWTH_FACTORS.map(|factor| self.larger_pools(factor)).into(),
            Remedy::MoreWorkers => [2, 5].map(|factor| self.more_workers(factor)).into(),
            Remedy::OneMoreReplica => {
                let replicas = self.service().min_instances + 1;
                vec![self.set_on_service(Some(ServiceValue::Replicas(replicas)))]
            }
        };
        variants.retain(|change| !change.is_empty());
        variants.dedup();
        variants
    }

    fn shorter_timeouts(&self, derive: impl Fn(Latency) -> Span) -> Change {
        self.set_on_callers(|edge, dependency| {
            // Do not change the timeouts of end users, since operators do not control them. The
            // exception is a replica loss, where the users' load balancer can time out and retry on
            // another replica.
            let is_allowed =
                !self.caller(edge).is_outside() || self.fault.kind == FaultKind::ReplicaLoss;
            let timeout = derive(self.latency(edge)?);
            (is_allowed && timeout < dependency.timeout).then_some(CallValue::Timeout(timeout))
        })
    }

    /// Raises the timeouts of the calls that lead to the slowed service. Each timeout becomes long
    /// enough for that service to be called `calls` times in sequence.
    fn longer_timeouts(&self, calls: u64) -> Change {
        let FaultKind::Slowdown(by) = self.fault.kind else { return Vec::new() };
        let raise = |edge: Edge| {
            let timeout = round_up(Span(by.0 * calls) + self.latency(edge)?.max);
            let is_raised =
                !self.caller(edge).is_outside() && timeout > self.dependency(edge).timeout;
            is_raised.then_some(Setting::Call(edge, CallValue::Timeout(timeout)))
        };
        self.upstream_edges().filter_map(raise).collect()
    }

    fn retries(&self, attempts: u16) -> Change {
        let mut change = self.set_on_callers(|_, dependency| {
            (dependency.tries < attempts).then_some(CallValue::Attempts(attempts))
        });
        change.extend(self.set_on_callers(|_, dependency| {
            dependency.retry_on.as_ref().map(|_| CallValue::RetryAllFailures)
        }));
        change
    }

    fn shallow_checks(&self) -> Change {
        let mut change = self.set_on_affected(|part| {
            (!part.spec.check.dependencies().is_empty()).then_some(ServiceValue::ShallowCheck)
        });
        change.extend(self.set_on_affected(|part| {
            let is_deep = !part.spec.liveness.as_ref()?.depends_on.is_empty();
            is_deep.then_some(ServiceValue::ShallowLiveness)
        }));
        change
    }

    fn larger_pools(&self, factor: u32) -> Change {
        self.set_on_upstream_edges(|dependency| {
            (dependency.pool < NeedSpec::default().pool)
                .then_some(CallValue::Pool(dependency.pool * factor))
        })
    }

    fn more_workers(&self, factor: u32) -> Change {
        self.set_on_affected(|part| Some(ServiceValue::Workers(part.spec.workers * factor)))
    }

    /// Makes the faulty service an optional dependency of its callers. Skips a caller that depends
    /// on nothing else, because it would have no data for a partial response.
    fn make_optional(&self) -> Change {
        self.set_on_callers(|edge, dependency| {
            let caller = self.caller(edge);
            let is_called = |place: usize| {
                let mut kinds = (0..=self.layout.kinds.len() as u8).map(Kind);
                kinds.any(|kind| !caller.times(place, kind).is_never())
            };
            let has_other =
                (0..caller.needs.len()).any(|it| it != edge.dependency_index && is_called(it));
            (has_other && !dependency.optional && !caller.is_outside())
                .then_some(CallValue::Optional)
        })
    }

    fn service(&self) -> &ResolvedService {
        &self.layout.parts[self.fault.service]
    }

    fn caller(&self, edge: Edge) -> &ResolvedService {
        &self.layout.parts[edge.caller]
    }

    fn callee(&self, edge: Edge) -> usize {
        self.caller(edge).needs[edge.dependency_index]
    }

    fn dependency(&self, edge: Edge) -> &NeedSpec {
        self.caller(edge).need(edge.dependency_index)
    }

    fn latency(&self, edge: Edge) -> Option<Latency> {
        self.latencies.get(&(edge.caller, self.callee(edge))).copied()
    }

    fn leads_to_fault(&self, service: usize) -> bool {
        service == self.fault.service || self.layout.parts[service].reaches[self.fault.service]
    }

    /// Iterates over the dependencies (caller-to-callee edges) that lead to the faulty service,
    /// directly or indirectly.
    fn upstream_edges(&self) -> impl Iterator<Item = Edge> {
        let parts = self.layout.parts.iter().enumerate();
        let edges =
            parts.filter(|(_, part)| part.spec.repairs.is_none()).flat_map(|(caller, it)| {
                (0..it.needs.len()).map(move |dependency_index| Edge { caller, dependency_index })
            });
        edges.filter(|edge| self.leads_to_fault(self.callee(*edge)))
    }

    fn set_on_upstream_edges(&self, value: impl Fn(&NeedSpec) -> Option<CallValue>) -> Change {
        self.upstream_edges()
            .filter_map(|edge| Some(Setting::Call(edge, value(self.dependency(edge))?)))
            .collect()
    }

    fn set_on_callers(&self, value: impl Fn(Edge, &NeedSpec) -> Option<CallValue>) -> Change {
        let edges = self.upstream_edges().filter(|edge| self.callee(*edge) == self.fault.service);
        edges
            .filter_map(|edge| Some(Setting::Call(edge, value(edge, self.dependency(edge))?)))
            .collect()
    }

    fn set_on_service(&self, value: Option<ServiceValue>) -> Change {
        value.map(|value| Setting::Service(self.fault.service, value)).into_iter().collect()
    }

    /// Applies `value` to each service whose load the fault may change: the faulty service, its
    /// direct and indirect callers, its dependencies, and fallbacks.
    fn set_on_affected(&self, value: impl Fn(&ResolvedService) -> Option<ServiceValue>) -> Change {
        let fallbacks: Vec<&String> = self
            .upstream_edges()
            .filter_map(|edge| self.dependency(edge).fallback.as_ref())
            .collect();
        let is_affected = |(index, part): &(usize, &ResolvedService)| {
            let is_near = self.leads_to_fault(*index)
                || self.service().needs.contains(index)
                || fallbacks.contains(&&part.name);
            is_near && !part.is_outside() && part.spec.repairs.is_none()
        };
        let affected = self.layout.parts.iter().enumerate().filter(is_affected);
        affected.filter_map(|(index, part)| Some(Setting::Service(index, value(part)?))).collect()
    }
}

fn double(latency: Span) -> Span {
    round_up(latency + latency)
}
