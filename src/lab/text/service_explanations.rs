//! Sentences that connect a symptom in a service graph with the settings that produce it.
//!
//! Each function states only what follows from the scenario file. Whether the symptom occurred, and
//! whether it mattered, is for the caller to establish.

use crate::english;
use crate::mechanisms::circuit_breaker::Scope;
use crate::oracles::finding::{format_exact, format_rounded};
use crate::protocols::mesh::config_value_types::ServiceTime;
use crate::protocols::mesh::{Kind, ResolvedService, ServiceGraph};
use crate::sim::{Address, CallFailure, InstanceEvent, ProbeFailure, Span};

pub(crate) const NO_TIME_TO_RETRY: &str =
    "One attempt uses up the deadline, so no time is left for a retry";
/// How many services upstream are searched for a deadline. A graph can have cycles.
const DEADLINE_HOPS_MAX: usize = 4;

/// A caller and a callee in a service graph, for describing the calls between them.
#[derive(Clone, Copy)]
pub(crate) struct Edge<'a> {
    layout: &'a ServiceGraph,
    caller: &'a ResolvedService,
    callee: &'a ResolvedService,
    /// The position of the callee among the caller's dependencies.
    dependency_index: usize,
}

impl<'a> Edge<'a> {
    pub fn new(layout: &'a ServiceGraph, caller: Address, callee: Address) -> Option<Edge<'a>> {
        let (caller, dependency_index) = layout.dependency(caller, callee)?;
        Some(Edge {
            layout,
            caller,
            callee: &layout.parts[caller.needs[dependency_index]],
            dependency_index,
        })
    }

    /// Returns the reason for a kind of call failure, as a clause that completes "calls from a to b
    /// fail, because".
    pub fn why_calls_fail(self, why: CallFailure) -> String {
        let (how, caller, callee) =
            (self.caller.need(self.dependency_index), &self.caller.name, &self.callee.name);
        match why {
            CallFailure::BreakerOpen
                if self.callee.spec.copies > 1
                    && how.breaker.is_some_and(|it| it.scope == Scope::Whole) =>
            {
                format!("the circuit breaker is open, and all instances of {callee} share it")
            }
            CallFailure::BreakerOpen => "the circuit breaker is open".to_owned(),
            CallFailure::NoInstance => format!("no instance of {callee} is in rotation"),
            CallFailure::Refused => "the connection is refused".to_owned(),
            CallFailure::ConnectionLimit => self.connection_limit(),
            CallFailure::PoolTimeout => format!(
                "none of the {} connections in the pool of {caller} becomes free in time{}",
                how.pool,
                self.held_connections().unwrap_or_default()
            ),
            CallFailure::Deadline => "the deadline has passed".to_owned(),
            CallFailure::Timeout => "no response arrives in time".to_owned(),
            CallFailure::Overloaded => format!("the queue of {callee} is full"),
            CallFailure::Error => format!("{callee} responds with an error"),
        }
    }

    fn connection_limit(self) -> String {
        let callee = &self.callee.name;
        let services = self.layout.parts.iter().filter(|part| !part.is_outside());
        let pools = services.filter_map(|part| {
            let (pool, instances) = (part.spec.needs.get(callee)?.pool, part.spec.copies);
            Some(format!("{instances} × {} for {}", english::thousands(pool), part.name))
        });
        let pools: Vec<String> = pools.collect();
        let limit = english::thousands(self.callee.spec.max_connections.unwrap_or_default());
        let text = format!("{callee} has all its {limit} connections open");
        if pools.is_empty() {
            return text;
        }
        format!("{text}, idle ones included. The pools can hold {}", english::list(&pools, "and"))
    }

    fn held_connections(self) -> Option<String> {
        self.caller.need(self.dependency_index).hold_connection.then_some(())?;
        let later =
            self.caller.call_order.iter().skip_while(|it| **it != self.dependency_index).skip(1);
        let others = later.clone().take_while(|it| **it != self.dependency_index);
        let others: Vec<&str> = others.map(|it| self.caller.spec.needs.0[*it].0.as_str()).collect();
        let meanwhile = match english::list(&others, "and") {
            names if names.is_empty() => "until it ends".to_owned(),
            names => format!("while it calls {names}"),
        };
        let second = if later.clone().any(|it| *it == self.dependency_index) {
            ", and then needs a second one: once all are held, the requests deadlock"
        } else {
            ""
        };
        Some(format!(". Each request keeps its connection {meanwhile}{second}"))
    }

    /// Says that the caller uses its fallback, or does without the callee.
    pub fn describe_fallback(self, has_fallback: bool) -> String {
        let (caller, callee) = (&self.caller.name, &self.callee.name);
        match self.caller.need(self.dependency_index).fallback.as_ref().filter(|_| has_fallback) {
            Some(other) => format!("{caller} falls back from {callee} to {other}"),
            None => format!("{caller} responds without {callee}"),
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
        let time = self.callee.service_time(Kind::default());
        let shape = match time {
            ServiceTime::Mean(mean) => format!("exponential, mean {}", format_rounded(mean)),
            ServiceTime::Percentiles(it) => {
                format!("p50 {}, p99 {}", format_rounded(it.p50), format_rounded(it.p99))
            }
        };
        let (callee, percent) = (&self.callee.name, time.fraction_above(timeout) * 100.0);
        if self.callee.often_exceeds(timeout) {
            return Some(format!(
                "The service time of {callee} ({shape}) exceeds that in {percent:.0}% of calls"
            ));
        }
        let need = self.caller.need(self.dependency_index);
        let is_last = need.tries > 1 && self.time_allowed(DEADLINE_HOPS_MAX)? <= need.timeout;
        is_last.then(|| NO_TIME_TO_RETRY.to_owned())
    }

    /// Returns whether a deadline always passes before an attempt's own timeout does.
    pub fn is_cut_short(self) -> bool {
        let timeout = self.caller.need(self.dependency_index).timeout;
        self.time_allowed(DEADLINE_HOPS_MAX).is_some_and(|allowed| allowed < timeout)
    }

    /// Returns the most time that a call can have for all its attempts, if a deadline limits that.
    fn time_allowed(self, hops: usize) -> Option<Span> {
        let own = self.caller.need(self.dependency_index).deadline;
        own.into_iter().chain(self.time_inherited(hops)).min()
    }

    /// Returns the longest deadline of the requests that the caller serves, if they all have one.
    fn time_inherited(self, hops: usize) -> Option<Span> {
        if hops == 0 || self.caller.spec.message_queue.is_some() {
            return None;
        }
        let mut longest = None;
        for caller in &self.layout.parts {
            for (dependency_index, callee) in caller.needs.iter().enumerate() {
                if self.layout.parts[*callee].name == self.caller.name {
                    let outer = Edge { caller, callee: self.caller, dependency_index, ..self };
                    let timeout = caller.need(dependency_index).timeout;
                    longest = longest.max(Some(outer.time_allowed(hops - 1)?.min(timeout)));
                }
            }
        }
        longest
    }

    /// Explains why the caller is still waiting for the callee when the request that it is serving
    /// times out. `outer` is that request's timeout, and `inner` is the timeout of the call to the
    /// callee.
    pub fn explain_waiting(self, outer: Span, inner: Span) -> Option<String> {
        let (how, callee) = (self.caller.need(self.dependency_index), &self.callee.name);
        Some(match how.times.split().0 {
            calls @ 2.. if how.parallel => {
                format!("Each request makes {calls} calls to {callee} and waits for the slowest")
            }
            calls @ 2.. => {
                format!("Each request makes {calls} calls to {callee}, one after another")
            }
            _ if outer < inner => "The outer timeout ends before the inner one".to_owned(),
            _ => return None,
        })
    }

    /// Returns a sentence that describes a deadlock, if the callee calls back into the caller. Each
    /// call back needs one of the caller's workers, but all of them are blocked.
    pub fn about_blocked_workers(self) -> Option<String> {
        let (first, caller) = (Address::Node(self.caller.first), &self.caller.name);
        self.layout.reaches(Address::Node(self.callee.first), first).then(|| {
            format!("Calls that come back to {caller} need a worker too, which risks a deadlock")
        })
    }
}

/// Returns the reason for a probe failure, as a clause that completes "its health check …" or "its
/// liveness probe …". `probed` is the service whose probe it is.
pub(crate) fn why_probe_fails(
    layout: &ServiceGraph,
    probed: &ResolvedService,
    why: ProbeFailure,
) -> String {
    let name = |service| layout.of(service).map_or("", |service| &service.name);
    match why {
        ProbeFailure::NoWorker => {
            "waits for a worker behind the requests, and times out".to_owned()
        }
        ProbeFailure::QueueFull => "needs a worker, and is rejected by the full queue".to_owned(),
        ProbeFailure::Starting => "fails before the process has finished starting".to_owned(),
        ProbeFailure::Hung => "gets no response from the hung process".to_owned(),
        ProbeFailure::Call(service, how)
            if name(service) == probed.name && probed.spec.check.sends_request() =>
        {
            let fate = if how == CallFailure::Timeout { "times out" } else { "fails" };
            format!("sends a real request, which {fate}")
        }
        ProbeFailure::Call(service, CallFailure::PoolTimeout) => format!(
            "waits for a connection to {} in the same pool as the requests, and times out",
            name(service)
        ),
        ProbeFailure::Call(service, _) => format!("calls {} and fails", name(service)),
    }
}

/// Describes restarts or autoscaler additions of a service's instances. `only` names the instance,
/// if there was just one.
pub(crate) fn describe_instance_starts(
    layout: &ServiceGraph,
    service: &ResolvedService,
    event: InstanceEvent,
    only: Option<&str>,
) -> String {
    let (name, startup) = (&service.name, service.spec.startup);
    let starting = match startup {
        Span::ZERO => String::new(),
        startup => format!("; starting takes {}", format_exact(startup)),
    };
    let InstanceEvent::Restarted(why) = event else {
        let delay = service.spec.autoscale.as_ref().map_or(startup, |it| it.delay + startup);
        return format!(
            "the autoscaler adds instances of {name}, but each serves requests only {} later",
            format_exact(delay)
        );
    };

    let why = why_probe_fails(layout, service, why);
    let who = only.map_or_else(|| format!("instances of {name} are"), |it| format!("{it} is"));
    format!("{who} restarted: the liveness probe {why}{starting}")
}
