//! The scenario file format for a service graph: services and their dependencies.
//!
//! Defaults represent an unconfigured system and are not recommendations. `docs/service-graphs.md`
//! compares them with those of common products.

use faultlab_sim::{Rate, Span, SpanRange};
use serde::{Deserialize, Serialize};

use super::config_value_types::{Named, PerTime, ServiceTime, Times, names_or_map};
use super::health_check_spec::HealthCheckSpec;
use super::health_check_spec::UNCHECKED;
use super::long_outage_spec::{ActionSpec, LeaseSpec, ReleaseSpec, ReplicaSpec, UpdatesSpec};
use crate::mechanisms::circuit_breaker::{Breaker, BreakerSpec};
use crate::mechanisms::load_balancer::Balancer;
use crate::mechanisms::retry::{Jitter, Retry, RetryLimits, RetryOn, RetrySpec};

/// The configuration of a service graph.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MeshSpec {
    /// The services by name, in file order.
    pub services: Named<ServiceSpec>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The configuration of a service or traffic source.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Part")]
pub struct ServiceSpec {
    /// Number of instances.
    #[serde(alias = "copies")]
    pub replicas: u16,
    /// Number of requests that one instance handles concurrently. A worker stays busy until the
    /// response is sent, including while it waits for dependencies.
    pub workers: u32,
    /// Number of requests that can wait for a worker. Further requests are rejected.
    pub queue: u32,
    /// The time that the service itself spends on a request, excluding calls to dependencies.
    #[serde(alias = "takes")]
    pub service_time: ServiceTime,
    /// Rate at which this service generates requests, such as `"100/s"`. Setting it makes the
    /// service an external traffic source (users, jobs or devices), which cannot be a dependency or
    /// the target of a fault.
    #[serde(alias = "calls")]
    pub rate: Option<PerTime>,
    /// The request mix: the fraction of generated requests of each named type, such as `{"report":
    /// 0.02}`. The rest have the default type.
    #[serde(skip_serializing_if = "Named::is_empty")]
    #[serde(alias = "asks")]
    pub mix: Named<Rate>,
    /// Overrides of service time and call counts for named request types, such as `report`.
    #[serde(skip_serializing_if = "Named::is_empty")]
    pub kinds: Named<KindSpec>,
    /// The services that this one depends on, in call order.
    #[serde(alias = "needs", deserialize_with = "names_or_map")]
    pub depends_on: Named<DependencySpec>,
    /// The settings for caching responses from dependencies, as a cache, read replica or resolver
    /// does.
    #[serde(alias = "keeps")]
    pub cache: Option<CacheSpec>,
    /// The health check that determines whether an instance receives requests.
    #[serde(alias = "check")]
    pub health_check: Option<HealthCheckSpec>,
    /// Duration of the ramp-up after an outage, during which a growing fraction of user requests is
    /// admitted. Zero admits all of them at once.
    #[serde(alias = "ramp")]
    pub slow_start: Span,
    /// The time out of service over which an instance goes from warm to fully cold. If set, a
    /// shorter outage has a quicker recovery: see `coldness`.
    #[serde(skip_serializing_if = "is_default")]
    pub cold_after: Option<SpanRange>,
    /// An admin command that this service issues once, if all its dependencies approve.
    pub command: Option<CommandSpec>,
    /// Services that this one protects: it rejects any admin command that would stop all instances
    /// of one of them.
    pub guards: Vec<String>,
    /// If set, this "service" models a team of human operators, and the value describes how they
    /// repair an outage.
    pub repairs: Option<RepairsSpec>,
    /// Fraction of requests that fail with an error even without a fault.
    #[serde(skip_serializing_if = "is_default")]
    pub error_rate: Rate,
    /// How callers select among the instances.
    #[serde(skip_serializing_if = "is_default")]
    pub balancer: Balancer,
    /// The order in which a request calls the dependencies, if it is not the order of `depends_on`.
    /// A dependency may appear more than once.
    #[serde(skip_serializing_if = "is_default")]
    pub call_order: Vec<String>,
    /// The liveness probe. An instance that fails it is restarted.
    #[serde(skip_serializing_if = "is_default")]
    pub liveness: Option<LivenessSpec>,
    /// Time for which an instance refuses connections after it is started or restarted.
    #[serde(skip_serializing_if = "is_default")]
    pub startup: Span,
    /// Number of connections that one instance accepts, idle ones included.
    #[serde(skip_serializing_if = "is_default")]
    pub max_connections: Option<u32>,
    /// If set, the service acknowledges each request at once and delivers it to its dependencies
    /// later.
    #[serde(skip_serializing_if = "is_default")]
    pub message_queue: Option<QueueSpec>,
    /// Autoscaling settings. If set, the number of instances follows the load, and the service's
    /// configured instance count (`replicas`) is the minimum.
    #[serde(skip_serializing_if = "is_default")]
    pub autoscale: Option<AutoscaleSpec>,
    /// A lease that each instance needs in order to serve requests.
    #[serde(skip_serializing_if = "is_default")]
    pub lease: Option<LeaseSpec>,
    /// If set, the instances replicate the data of another service.
    #[serde(skip_serializing_if = "is_default")]
    pub replica_of: Option<ReplicaSpec>,
    /// A software or configuration update that this service publishes for other services to
    /// download.
    #[serde(skip_serializing_if = "is_default")]
    pub release: Option<ReleaseSpec>,
    /// If set, the instances poll another service for the update that it publishes.
    #[serde(skip_serializing_if = "is_default")]
    pub updates: Option<UpdatesSpec>,
}

impl Default for ServiceSpec {
    fn default() -> ServiceSpec {
        ServiceSpec {
            replicas: 1,
            workers: 200,
            queue: 100,
            service_time: ServiceTime::Mean(Span::ZERO),
            rate: None,
            mix: Named::default(),
            kinds: Named::default(),
            depends_on: Named::default(),
            cache: None,
            health_check: Some(HealthCheckSpec::default()),
            slow_start: Span::ZERO,
            cold_after: None,
            command: None,
            guards: Vec::new(),
            repairs: None,
            error_rate: Rate::NEVER,
            balancer: Balancer::RoundRobin,
            call_order: Vec::new(),
            liveness: None,
            startup: Span::ZERO,
            max_connections: None,
            message_queue: None,
            autoscale: None,
            lease: None,
            replica_of: None,
            release: None,
            updates: None,
        }
    }
}

impl MeshSpec {
    /// Returns whether the graph has a feedback loop by which an overload can add load or remove
    /// capacity. Without one, it is a network of plain queues.
    pub fn can_sustain_overload(&self) -> bool {
        self.services.iter().any(|(_, service)| service.has_feedback_loop())
    }
}

impl ServiceSpec {
    /// Returns the largest number of instances that the service can have.
    pub fn max_instances(&self) -> u16 {
        self.autoscale.as_ref().map_or(self.replicas, |scale| scale.max_replicas.max(self.replicas))
    }

    /// Returns the index of the dependency that is called if the one at index `dependency` fails.
    pub(super) fn fallback_of(&self, dependency: usize) -> Option<usize> {
        let name = self.depends_on.value_at(dependency).fallback.as_ref()?;
        self.depends_on.index_of(name)
    }

    /// Returns whether an overload can make this service add load or lose capacity.
    fn has_feedback_loop(&self) -> bool {
        self.depends_on.iter().any(|(_, dependency)| dependency.can_add_load())
            || self.cache.is_some()
            || self.message_queue.is_some()
            || self.lease.is_some()
            || self.liveness.is_some()
            || self.max_connections.is_some()
            || self.health_check.as_ref().is_some_and(HealthCheckSpec::depends_on_load)
    }

    /// Returns the check that the service's instances run. Without a health check, they still tell
    /// their callers that they have started.
    pub fn effective_check(&self) -> &HealthCheckSpec {
        self.health_check.as_ref().unwrap_or(&UNCHECKED)
    }

    /// Returns the time without a health report after which an instance is taken out of rotation.
    pub fn report_timeout(&self) -> Span {
        const LONGER_THAN_ANY_RUN: Span = Span::secs(365 * 24 * 3_600);
        self.health_check.as_ref().map_or(LONGER_THAN_ANY_RUN, HealthCheckSpec::report_timeout)
    }

    /// Returns whether this entry generates requests, and so models users instead of a service.
    pub(super) fn is_traffic_source(&self) -> bool {
        self.rate.is_some()
    }

    /// Returns whether this entry models human operators instead of a service.
    pub(super) fn is_operator_team(&self) -> bool {
        self.repairs.is_some()
    }
}

/// A service's overrides of service time and call counts for one request type, such as `report`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Kind")]
pub struct KindSpec {
    /// The service time for this request type. Defaults to the service's.
    #[serde(alias = "takes")]
    pub(crate) service_time: Option<ServiceTime>,
    /// Number of calls to each listed dependency, overriding the dependency's `per_request`.
    #[serde(alias = "times")]
    pub(crate) per_request: Named<Times>,
}

/// How a service calls one of its dependencies.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Need")]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent field of the file")]
pub struct DependencySpec {
    /// Timeout for one attempt, including the wait for a connection unless `pool_timeout` is set.
    pub timeout: Span,
    /// Maximum number of attempts, including the first.
    #[serde(alias = "tries")]
    pub attempts: u16,
    /// Delay before the first retry. With `backoff`, each delay is random, and this is its upper
    /// bound, which doubles for each further retry.
    #[serde(alias = "wait")]
    pub retry_delay: Span,
    /// Whether to use exponential backoff with full jitter instead of a fixed delay.
    pub(crate) backoff: bool,
    /// The retry budget: the maximum fraction of calls that may be retried, such as `0.1`.
    /// Unlimited if `None`.
    #[serde(alias = "budget")]
    pub retry_budget: Option<Rate>,
    /// Connection pool size per calling instance. Traffic sources have no pool.
    pub pool: u32,
    /// Mean number of calls to this dependency per request: 0.05 is one call per 20 requests, and 0
    /// means that only the health check calls it.
    #[serde(alias = "times")]
    pub per_request: Times,
    /// Whether the service returns a degraded response instead of an error if this dependency
    /// fails.
    pub optional: bool,
    /// The circuit breaker for instances that fail repeatedly. Disabled if `None`.
    #[serde(alias = "breaker")]
    pub circuit_breaker: Option<BreakerSpec>,
    /// Timeout for acquiring a connection from the pool. If set, `timeout` starts only once a
    /// connection is acquired.
    #[serde(skip_serializing_if = "is_default")]
    pub pool_timeout: Option<Span>,
    /// Time allowed for all attempts together. It is passed on to the dependency, which drops the
    /// request once it has expired.
    #[serde(skip_serializing_if = "is_default")]
    pub deadline: Option<Span>,
    /// The failures that are retried. All of them if `None`.
    #[serde(skip_serializing_if = "is_default")]
    pub retry_on: Option<Vec<RetryOn>>,
    /// Upper bound on the delay before a retry.
    #[serde(skip_serializing_if = "is_default")]
    pub max_retry_delay: Option<Span>,
    /// Whether a request makes its calls to this dependency concurrently. Parallel dependencies
    /// that are adjacent in the call order are all called at once.
    #[serde(skip_serializing_if = "is_default")]
    pub parallel: bool,
    /// Time after which an unanswered attempt is also sent to a second instance.
    #[serde(skip_serializing_if = "is_default")]
    pub hedge: Option<Span>,
    /// The dependency that is called instead if a call to this one fails.
    #[serde(skip_serializing_if = "is_default")]
    pub fallback: Option<String>,
    /// Whether a request keeps its connection until it ends, as an open transaction does.
    #[serde(skip_serializing_if = "is_default")]
    pub hold_connection: bool,
    /// Time after which the pool closes an idle connection. Ten minutes if `None`.
    #[serde(skip_serializing_if = "is_default")]
    pub idle_timeout: Option<Span>,
    /// Recursion limit: how many times one request may follow this dependency around a dependency
    /// cycle.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) max_depth: Option<u8>,
}

impl Default for DependencySpec {
    fn default() -> DependencySpec {
        DependencySpec {
            timeout: Span::secs(15),
            attempts: 1,
            retry_delay: Span::millis(25),
            backoff: true,
            retry_budget: None,
            pool: 1_024,
            per_request: Times::ONCE,
            optional: false,
            circuit_breaker: None,
            pool_timeout: None,
            deadline: None,
            retry_on: None,
            max_retry_delay: None,
            parallel: false,
            hedge: None,
            fallback: None,
            hold_connection: false,
            idle_timeout: None,
            max_depth: None,
        }
    }
}

impl DependencySpec {
    /// Builds the retry policy.
    pub fn retry(&self) -> Retry {
        let attempts = self.attempts;
        let spec = if self.backoff {
            RetrySpec::Exponential { base: self.retry_delay, attempts, jitter: Jitter::Full }
        } else {
            RetrySpec::Fixed { wait: self.retry_delay, attempts }
        };
        let limits = RetryLimits {
            retry_on: self.retry_on.clone(),
            max_delay: self.max_retry_delay,
            deadline: self.deadline,
        };
        Retry::with_limits(spec, self.retry_budget, limits)
    }

    /// Builds the circuit breaker.
    pub fn breaker(&self) -> Breaker {
        Breaker::new(self.circuit_breaker.unwrap_or_default(), self.circuit_breaker.is_some())
    }

    /// Returns whether slow or failed calls can put more load on the system, through extra calls or
    /// connections that stay in use.
    fn can_add_load(&self) -> bool {
        self.attempts > 1
            || self.hedge.is_some()
            || self.fallback.is_some()
            || self.max_depth.is_some()
            || self.hold_connection
    }
}

/// The configuration of a service's cache.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Keeps")]
pub struct CacheSpec {
    /// Hit rate when the cache is full.
    #[serde(alias = "hits")]
    pub(crate) hit_rate: Rate,
    /// Number of entries in a full cache. After a restart, the cache is empty and must refill.
    pub(crate) keys: u32,
    /// The TTL: how long entries stay fresh after the last response from the dependencies.
    #[serde(alias = "fresh")]
    pub(crate) ttl: Span,
    /// How stale entries are handled.
    pub stale: Stale,
    /// The cache empties after this long without a request. Zero disables this.
    #[serde(alias = "idle")]
    pub(crate) idle_timeout: Span,
}

impl Default for CacheSpec {
    fn default() -> CacheSpec {
        CacheSpec {
            hit_rate: Rate::ppm(950_000),
            keys: 1_000,
            ttl: Span::secs(3_600),
            stale: Stale::Refuse,
            idle_timeout: Span::ZERO,
        }
    }
}

/// The policy for stale cache entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Stale {
    /// Never serve stale entries: call the dependencies instead, and fail if they do not respond.
    #[default]
    Refuse,
    /// Serve stale entries as if they were cache hits, marking the response as stale.
    Serve,
}

/// The configuration of a liveness probe. An instance that fails it is restarted.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LivenessSpec {
    /// Dependencies that must respond for the probe to pass.
    pub depends_on: Vec<String>,
    /// Interval between probes.
    pub interval: Span,
    /// Timeout of one probe.
    pub timeout: Span,
    /// Number of consecutive failed probes after which the instance is restarted.
    pub failure_threshold: u16,
    /// Time from the start of the process to its first probe.
    pub initial_delay: Span,
    /// Whether the probe waits for a worker, in the same queue as requests.
    pub uses_worker: bool,
}

impl Default for LivenessSpec {
    fn default() -> LivenessSpec {
        LivenessSpec {
            depends_on: Vec::new(),
            interval: Span::secs(10),
            timeout: Span::secs(1),
            failure_threshold: 3,
            initial_delay: Span::ZERO,
            uses_worker: false,
        }
    }
}

/// The configuration of a message queue, whose consumers are the service's dependencies.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "MessageQueue")]
pub struct QueueSpec {
    /// Time after which a message that has not been acknowledged is delivered again.
    pub visibility_timeout: Span,
    /// Number of deliveries after which a message is dead-lettered. Unlimited if `None`.
    pub(crate) max_deliveries: Option<u16>,
    /// Maximum number of messages that are delivered but not yet acknowledged.
    ///
    /// If `None`, the limit is the total number of workers of the first consumer service, divided
    /// among the queue's instances. Failed deliveries do not count towards that default limit.
    pub max_in_flight: Option<u32>,
    /// Number of messages that one instance stores. Further messages are rejected.
    pub(crate) capacity: u32,
    /// If a message waits longer than this, the trace reports that the queue has a backlog.
    pub max_age: Span,
    /// The age at which a message is dropped instead of delivered. Unlimited if `None`.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) ttl: Option<Span>,
}

impl Default for QueueSpec {
    fn default() -> QueueSpec {
        QueueSpec {
            visibility_timeout: Span::secs(30),
            max_deliveries: None,
            max_in_flight: None,
            capacity: 1_000_000,
            max_age: Span::secs(10),
            ttl: None,
        }
    }
}

/// The configuration of an autoscaler, which adjusts the number of instances to keep worker
/// utilisation near a target.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AutoscaleSpec {
    /// Maximum number of instances.
    pub(crate) max_replicas: u16,
    /// The fraction of workers that should be busy.
    pub target: Rate,
    /// Interval between scaling decisions. Utilisation is averaged over it.
    pub interval: Span,
    /// Time from a scale-up decision until the new instances start.
    pub delay: Span,
    /// How long the load must stay low before the autoscaler removes instances.
    pub(crate) scale_down_delay: Span,
}

impl Default for AutoscaleSpec {
    fn default() -> AutoscaleSpec {
        AutoscaleSpec {
            max_replicas: 10,
            target: Rate::ppm(800_000),
            interval: Span::secs(15),
            delay: Span::secs(30),
            scale_down_delay: Span::secs(300),
        }
    }
}

/// An admin command that stops instances of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Command")]
pub struct CommandSpec {
    /// Time at which the command is issued.
    pub at: Span,
    /// The service to stop.
    #[serde(alias = "stops")]
    pub(crate) target: String,
    /// Number of instances to stop. Zero means all.
    #[serde(alias = "copies")]
    pub(crate) replicas: u16,
    /// Time after which the command is rolled back and the stopped instances resume. Zero means
    /// never. This models `commit confirmed` in Junos, which undoes a change unless an operator
    /// confirms it, by default within 10 minutes.
    pub confirm: Span,
    /// Whether the command only takes the target instances' network links down, instead of stopping
    /// them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) disconnects: bool,
}

/// How operators repair an outage.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Repairs")]
pub struct RepairsSpec {
    /// The dependency that the operators monitor in order to detect an outage. Defaults to their
    /// first dependency.
    pub(crate) watches: Option<String>,
    /// Time that the operators need to diagnose an outage. They then try their repair tools, which
    /// are modelled as the services that the operators depend on.
    pub(crate) after: Span,
    /// Additional time for a manual repair if the tools do not work.
    #[serde(rename = "by_hand")]
    pub(crate) manual_repair_time: SpanRange,
    /// A dependency that gives the operators out-of-band access, so that they can repair remotely
    /// even if their usual tools fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) out_of_band: Option<String>,
    /// The steps of the operators' scripted incident response, in order. If there are none, the
    /// operators repair all faults at once.
    #[serde(skip_serializing_if = "is_default")]
    pub actions: Vec<ActionSpec>,
}

impl Default for RepairsSpec {
    fn default() -> RepairsSpec {
        RepairsSpec {
            watches: None,
            after: Span::secs(600),
            manual_repair_time: SpanRange::millis(7_200_000, 7_200_000),
            out_of_band: None,
            actions: Vec::new(),
        }
    }
}
