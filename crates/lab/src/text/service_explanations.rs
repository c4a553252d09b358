//! Sentences that connect a symptom in a service graph with the settings that produce it.
//!
//! Each function states only what follows from the scenario file. Whether the symptom occurred, and
//! whether it mattered, is for the calling code to establish.
//!
//! A service that `is_traffic_source` is an external source of traffic.

use faultlab_protocols::mechanisms::circuit_breaker::Scope;
use faultlab_protocols::oracles::finding::{format_exact, format_rounded};
use faultlab_protocols::protocols::mesh::config_value_types::ServiceTime;
use faultlab_protocols::protocols::mesh::{Kind, ResolvedService, ServiceGraph};
use faultlab_sim::{Address, CallFailure, InstanceEvent, ProbeFailure, Span};
use faultlab_support::english;

pub const NO_TIME_TO_RETRY: &str =
    "One attempt uses up the deadline, so no time is left for a retry";
/// How many services upstream are searched for a deadline. A graph can have cycles.
const DEADLINE_HOPS_MAX: usize = 4;

/// A caller and a callee in a service graph, for describing the calls between them.
#[derive(Clone, Copy)]
pub struct Edge<'a> {
    graph: &'a ServiceGraph,
    caller: &'a ResolvedService,
    callee: &'a ResolvedService,
    /// The position of the callee among the caller's dependencies.
    dependency_index: usize,
}

impl<'a> Edge<'a> {
    pub fn new(graph: &'a ServiceGraph, caller: Address, callee: Address) -> Option<Edge<'a>> {
        let (caller, dependency_index) = graph.caller_and_dependency(caller, callee)?;
        let callee = &graph.services[caller.dependencies[dependency_index]];
        Some(Edge { graph, caller, callee, dependency_index })
    }

    /// Returns the reason for a kind of call failure, as a clause that completes "calls from a to b
    /// fail, because".
    pub fn why_calls_fail(self, why: CallFailure) -> String {
        let policy = self.caller.dependency_spec(self.dependency_index);
        let caller = &self.caller.name;
        let callee = &self.callee.name;
        let is_breaker_shared = self.callee.spec.replicas > 1
            && policy.circuit_breaker.is_some_and(|breaker| breaker.scope == Scope::Whole);
        match why {
            CallFailure::BreakerOpen if is_breaker_shared => {
                format!("the circuit breaker is open, and all instances of {callee} share it")
            }
            CallFailure::BreakerOpen => "the circuit breaker is open".to_owned(),
            CallFailure::NoInstance => format!("no instance of {callee} is in rotation"),
            CallFailure::Refused => "the connection is refused".to_owned(),
            CallFailure::ConnectionLimit => self.connection_limit(),
            CallFailure::PoolTimeout => format!(
                "none of the {} connections in the pool of {caller} becomes free in time{}",
                policy.pool,
                self.held_connections().unwrap_or_default()
            ),
            CallFailure::Deadline => "the deadline has passed".to_owned(),
            CallFailure::Timeout => "no response arrives in time".to_owned(),
            CallFailure::Overloaded => format!("the queue of {callee} is full"),
            CallFailure::Error => format!("{callee} responds with an error"),
        }
    }

    /// Says that the callee has reached its connection limit, and which pools add up to that.
    fn connection_limit(self) -> String {
        let callee = &self.callee.name;
        let mut pools = Vec::new();
        for service in &self.graph.services {
            if !service.is_traffic_source()
                && let Some(policy) = service.spec.depends_on.get(callee)
            {
                let instances = service.spec.replicas;
                let size = english::thousands(policy.pool);
                pools.push(format!("{instances} × {size} for {}", service.name));
            }
        }

        let limit = english::thousands(self.callee.spec.max_connections.unwrap_or_default());
        let text = format!("{callee} has all its {limit} connections open");
        if pools.is_empty() {
            return text;
        }
        format!("{text}, idle ones included. The pools can hold {}", english::list(&pools, "and"))
    }

    /// Says for how long a request keeps its connection to the callee, if it does so beyond the
    /// call. The text begins with the full stop of the sentence before it.
    fn held_connections(self) -> Option<String> {
        if !self.caller.dependency_spec(self.dependency_index).hold_connection {
            return None;
        }

        // List the calls that follow the first one to the callee, up to any second one to the
        // callee.
        let call_order = self.caller.call_order.iter().copied();
        let later_calls = call_order.skip_while(|&index| index != self.dependency_index).skip(1);
        let mut called_meanwhile = Vec::new();
        let mut calls_again = false;
        for index in later_calls {
            if index == self.dependency_index {
                calls_again = true;
                break;
            }
            let (name, _) = &self.caller.spec.depends_on.0[index];
            called_meanwhile.push(name.as_str());
        }

        let names = english::list(&called_meanwhile, "and");
        let how_long = if names.is_empty() {
            "until it ends".to_owned()
        } else {
            format!("while it calls {names}")
        };
        let deadlock = if calls_again {
            ", and then needs a second one: once all are held, the requests deadlock"
        } else {
            ""
        };
        Some(format!(". Each request keeps its connection {how_long}{deadlock}"))
    }

    /// Says that the caller uses its fallback, or does without the callee.
    pub fn describe_fallback(self, has_fallback: bool) -> String {
        let caller = &self.caller.name;
        let callee = &self.callee.name;
        match &self.caller.dependency_spec(self.dependency_index).fallback {
            Some(fallback) if has_fallback => {
                format!("{caller} falls back from {callee} to {fallback}")
            }
            _ => format!("{caller} responds without {callee}"),
        }
    }

    /// Returns a sentence about the calls from the caller to the callee that time out after
    /// `timeout`. It gives either the cause of the timeouts or their consequence. Returns `None` if
    /// the scenario's settings imply neither.
    pub fn explain_timeouts(self, timeout: Span) -> Option<String> {
        if self.caller.spec.message_queue.is_some() {
            let text = "That is the visibility timeout, so these messages can be delivered \
                        again, even if the consumer goes on to finish them";
            return Some(text.to_owned());
        }
        if self.callee.often_exceeds(timeout) {
            return Some(self.describe_slow_callee(timeout));
        }

        let policy = self.caller.dependency_spec(self.dependency_index);
        let has_retries = policy.attempts > 1;
        // If the deadline is no longer than one attempt's timeout, the retries can never happen.
        if has_retries && self.time_allowed(DEADLINE_HOPS_MAX)? <= policy.timeout {
            return Some(NO_TIME_TO_RETRY.to_owned());
        }
        None
    }

    /// Says how often the callee's service time exceeds `timeout`.
    fn describe_slow_callee(self, timeout: Span) -> String {
        let callee = &self.callee.name;
        let time = self.callee.service_time(Kind::default());
        let distribution = match time {
            ServiceTime::Mean(mean) => format!("exponential, mean {}", format_rounded(mean)),
            ServiceTime::Percentiles(times) => {
                format!("p50 {}, p99 {}", format_rounded(times.p50), format_rounded(times.p99))
            }
        };
        let percent = time.fraction_above(timeout) * 100.0;
        format!(
            "The service time of {callee} ({distribution}) exceeds that in {percent:.0}% of calls"
        )
    }

    /// Returns whether a deadline always passes before an attempt's own timeout does.
    pub fn is_cut_short(self) -> bool {
        let timeout = self.caller.dependency_spec(self.dependency_index).timeout;
        self.time_allowed(DEADLINE_HOPS_MAX).is_some_and(|allowed| allowed < timeout)
    }

    /// Returns the most time that a call can have for all its attempts, if a deadline limits that.
    /// Searches `hops` services upstream for deadlines.
    fn time_allowed(self, hops: usize) -> Option<Span> {
        let deadline = self.caller.dependency_spec(self.dependency_index).deadline;
        [deadline, self.time_inherited(hops)].into_iter().flatten().min()
    }

    /// Returns the longest deadline of the requests that the caller serves, if they all have one.
    fn time_inherited(self, hops: usize) -> Option<Span> {
        if hops == 0 || self.caller.spec.message_queue.is_some() {
            return None;
        }

        // Look at every edge into the caller. A request on such an edge has until its deadline or
        // its timeout, whichever is shorter. If any edge has no deadline, `?` returns `None`.
        let mut longest = None;
        for upstream in &self.graph.services {
            for (dependency_index, &dependency) in upstream.dependencies.iter().enumerate() {
                if self.graph.services[dependency].name != self.caller.name {
                    continue;
                }
                let incoming =
                    Edge { caller: upstream, callee: self.caller, dependency_index, ..self };
                let timeout = upstream.dependency_spec(dependency_index).timeout;
                let allowed = incoming.time_allowed(hops - 1)?.min(timeout);
                longest = longest.max(Some(allowed));
            }
        }
        longest
    }

    /// Explains why the caller is still waiting for the callee when the request that it is serving
    /// times out. `outer` is that request's timeout, and `inner` is the timeout of the call to the
    /// callee.
    pub fn explain_waiting(self, outer: Span, inner: Span) -> Option<String> {
        let policy = self.caller.dependency_spec(self.dependency_index);
        let callee = &self.callee.name;
        // `times` is the mean number of calls per request. Take its whole part.
        let (calls, _) = policy.per_request.split();
        if calls > 1 && policy.parallel {
            Some(format!("Each request makes {calls} calls to {callee} and waits for the slowest"))
        } else if calls > 1 {
            Some(format!("Each request makes {calls} calls to {callee}, one after another"))
        } else if outer < inner {
            Some("The outer timeout ends before the inner one".to_owned())
        } else {
            None
        }
    }

    /// Returns a sentence that describes a deadlock, if the callee calls back into the caller. Each
    /// call back needs one of the caller's workers, but all of them are blocked.
    pub fn explain_deadlock(self) -> Option<String> {
        let caller = &self.caller.name;
        let calls_back = self.graph.reaches(
            Address::Node(self.callee.first_instance),
            Address::Node(self.caller.first_instance),
        );
        calls_back.then(|| {
            format!("Calls that come back to {caller} need a worker too, which risks a deadlock")
        })
    }
}

/// Returns the reason for a probe failure, as a clause that completes "its health check …" or "its
/// liveness probe …". `probed` is the service whose probe it is.
pub fn why_probe_fails(
    graph: &ServiceGraph,
    probed: &ResolvedService,
    why: ProbeFailure,
) -> String {
    let name = |address| graph.service_of(address).map_or("", |service| &service.name);
    match why {
        ProbeFailure::NoWorker => {
            "waits for a worker behind the requests, and times out".to_owned()
        }
        ProbeFailure::QueueFull => "needs a worker, and is rejected by the full queue".to_owned(),
        ProbeFailure::Starting => "fails before the process has finished starting".to_owned(),
        ProbeFailure::Hung => "gets no response from the hung process".to_owned(),
        ProbeFailure::Call(service, failure)
            if name(service) == probed.name && probed.spec.effective_check().sends_request =>
        {
            let outcome = if failure == CallFailure::Timeout { "times out" } else { "fails" };
            format!("sends a real request, which {outcome}")
        }
        ProbeFailure::Call(service, CallFailure::PoolTimeout) => format!(
            "waits for a connection to {} in the same pool as the requests, and times out",
            name(service)
        ),
        ProbeFailure::Call(service, _) => format!("calls {} and fails", name(service)),
    }
}

/// Describes restarts or autoscaler additions of a service's instances. `only_instance` names the
/// instance, if there was just one.
pub fn describe_instance_starts(
    graph: &ServiceGraph,
    service: &ResolvedService,
    event: InstanceEvent,
    only_instance: Option<&str>,
) -> String {
    let name = &service.name;
    let startup = service.spec.startup;
    let InstanceEvent::Restarted(failure) = event else {
        let autoscaler = service.spec.autoscale.as_ref();
        let delay = autoscaler.map_or(startup, |autoscaler| autoscaler.delay + startup);
        return format!(
            "the autoscaler adds instances of {name}, but each serves requests only {} later",
            format_exact(delay)
        );
    };

    let subject = match only_instance {
        Some(instance) => format!("{instance} is"),
        None => format!("instances of {name} are"),
    };
    let reason = why_probe_fails(graph, service, failure);
    let starting = match startup {
        Span::ZERO => String::new(),
        _ => format!("; starting takes {}", format_exact(startup)),
    };
    format!("{subject} restarted: the liveness probe {reason}{starting}")
}
