//! Gives the services and calls of a graph random combinations of the optional features.
//!
//! The combinations that are left out would stay down in a real system too. Each says why.

use super::Dice;
use super::case::{GraphCase, Place};
use super::operations;
use super::shape::{Call, DB, REPLICA, Service, Shape, USERS};

/// A limit on workers or connections is this many times their mean use if every attempt fails.
const HEADROOM: f64 = 3.0;

struct Features<'a> {
    case: &'a mut GraphCase,
    shape: &'a Shape,
    dice: &'a mut Dice,
    /// The chance of each feature, in percent.
    chance: u64,
}

pub fn add(case: &mut GraphCase, shape: &Shape, dice: &mut Dice) {
    let chance = dice.pick(&[15, 30, 50]);
    let mut features = Features { case, shape, dice, chance };
    features.add_users();
    for service in &shape.services {
        features.add_service(service);
    }
    for call in &shape.calls {
        features.add_call(*call);
    }
    if shape.has_cycle {
        let back = "timeout: \"2s\", per_request: 0.3, max_depth: 1";
        case.require(Place::Call("api", "web"), back);
    }
    operations::add(case, shape, dice);
}

impl Features<'_> {
    /// Adds one of `choices` to some of the cases.
    fn maybe(&mut self, place: Place, choices: &[&str]) {
        if self.dice.percent(self.chance) {
            self.case.vary(place, self.dice.pick(choices));
        }
    }

    /// Returns a limit for work that arrives `rate` times a second and takes `latency` seconds.
    fn limit(&mut self, rate: f64, latency: f64) -> Option<u64> {
        let has_limit = self.shape.has_bounded_load() && self.dice.percent(self.chance);
        has_limit.then(|| (HEADROOM * rate * latency).ceil() as u64)
    }

    fn add_users(&mut self) {
        let place = Place::Service(USERS);
        self.case
            .require(place, format!("rate: \"{}/s\", mix: {{\"report\": 0.1}}", self.shape.rate));
        let networks = ["network: (duplicate: 0.1)", "network: (duplicate: 0.1, reorder: 0.2)"];
        self.maybe(Place::Scenario, &networks);
        if self.dice.percent(10) {
            let monitor = "monitors: [(probe: Deep, interval: \"2s\", timeout: \"1s\")]";
            self.case.vary(Place::Scenario, monitor);
        }
    }

    fn add_service(&mut self, service: &Service) {
        let name = service.name;
        let place = Place::Service(name);
        self.case.require(place, format!("replicas: {}, service_time: \"2ms\"", service.replicas));
        self.maybe(place, &["balancer: Random", "balancer: LeastRequest"]);
        self.maybe(place, &["startup: \"300ms\"", "startup: \"2s\""]);
        self.maybe(place, &["slow_start: \"2s\"", "slow_start: \"2s\", cold_after: \"0us..4s\""]);
        self.maybe(place, &["error_rate: 0.001", "kinds: {\"report\": (service_time: \"4ms\")}"]);
        if let Some(workers) = self.limit(self.shape.peak_load(name), self.shape.latency(name)) {
            let queue = self.dice.pick(&[3, 10, 100]);
            self.case.vary(place, format!("workers: {}, queue: {queue}", workers + 1));
        }
        // Each caller's pool may keep as many idle connections as it has ever used.
        if let Some(busy) = self.limit(self.shape.peak_load(name), self.shape.latency(name)) {
            self.case.vary(place, format!("max_connections: {}", 2 * busy + 20));
        }
        let dependencies = self.lasting_dependencies(name);
        self.add_health_check(place, &dependencies);
        self.add_liveness_probe(place, &dependencies);
        if !dependencies.is_empty() && self.dice.percent(self.chance) {
            let from = self.dice.pick(&dependencies);
            let lease = format!("lease: (from: \"{from}\", duration: \"4s\", renew_after: \"1s\")");
            self.case.vary(place, lease);
        }
        if service.is_queue {
            self.add_queue(place);
        } else if name == REPLICA {
            let timers = "interval: \"200ms\", max_lag: \"2s\", promote_after: \"1s\"";
            self.case.require(place, format!("replica_of: (primary: \"{DB}\", {timers})"));
        } else if name != DB || !self.shape.has(REPLICA) {
            self.add_autoscaler_and_cache(name);
        }
    }

    /// Lists the dependencies that a probe or a lease may rely on. A primary may stay demoted.
    fn lasting_dependencies(&self, name: &str) -> Vec<&'static str> {
        let mut names = Vec::new();
        for call in self.shape.calls_of(name) {
            if call.fallback != Some(REPLICA) {
                names.push(call.to);
            }
        }
        names
    }

    /// Draws the fields that both kinds of probe have. No probe follows a cycle backwards, or each
    /// of its services would wait for the other.
    fn probe_fields(&mut self, dependencies: &[&str]) -> String {
        let mut fields = vec![
            format!("interval: \"{}ms\"", self.dice.pick(&[500, 1_000, 2_000])),
            format!("timeout: \"{}ms\"", self.dice.pick(&[300, 1_000])),
            format!("failure_threshold: {}", self.dice.pick(&[1, 2, 3])),
        ];
        if self.dice.percent(40) {
            fields.push("uses_worker: true".to_owned());
        }
        if !dependencies.is_empty() && self.dice.percent(60) {
            fields.push(format!("depends_on: {:?}", self.dice.up_to(dependencies, 2)));
        }
        fields.join(", ")
    }

    fn add_health_check(&mut self, place: Place, dependencies: &[&str]) {
        let mut fields = self.probe_fields(dependencies);
        // A real request follows the cycle too.
        if self.dice.percent(30) && !self.shape.has_cycle {
            fields.push_str(", sends_request: true");
        }
        let others = [
            "",
            "",
            ", panic_threshold: 0.5",
            ", withdraw_delay: \"0us..1s\", restore_delay: \"0us..2s\"",
        ];
        match self.dice.between(1, 5) {
            1 => {}
            2 => self.case.vary(place, "health_check: None"),
            _ => self
                .case
                .vary(place, format!("health_check: ({fields}{})", self.dice.pick(&others))),
        }
    }

    /// The first probe comes after the start-up, or no process would ever finish starting.
    fn add_liveness_probe(&mut self, place: Place, dependencies: &[&str]) {
        if self.dice.percent(self.chance) {
            let fields = self.probe_fields(dependencies);
            self.case.vary(place, format!("liveness: ({fields}, initial_delay: \"3s\")"));
        }
    }

    fn add_queue(&mut self, place: Place) {
        let timeout = self.dice.pick(&[500, 2_000]);
        let limits =
            ["", ", max_deliveries: 3", ", max_in_flight: 10", ", ttl: \"5s\", capacity: 50"];
        let limit = self.dice.pick(&limits);
        self.case
            .require(place, format!("message_queue: (visibility_timeout: \"{timeout}ms\"{limit})"));
    }

    fn add_autoscaler_and_cache(&mut self, name: &'static str) {
        let place = Place::Service(name);
        if self.dice.percent(self.chance) {
            let timers = "interval: \"1s\", delay: \"500ms\", scale_down_delay: \"3s\"";
            let target = self.dice.pick(&["0.05", "0.8"]);
            self.case
                .vary(place, format!("autoscale: (max_replicas: 4, target: {target}, {timers})"));
        }
        if !self.shape.calls_of(name).is_empty() && self.dice.percent(self.chance) {
            let stale = self.dice.pick(&["Refuse", "Serve"]);
            let cache = format!("cache: (hit_rate: 0.5, keys: 6, ttl: \"6s\", stale: {stale})");
            self.case.vary(place, cache);
        }
    }

    fn add_call(&mut self, call: Call) {
        let place = Place::Call(call.from, call.to);
        let latency = self.shape.latency(call.to);
        let usual = if self.shape.has_cycle { 4.0 * latency } else { latency };
        let timeout = self.dice.pick(&[150, 500, 2_000]).max((6_000.0 * usual) as u64);
        self.case
            .require(place, format!("timeout: \"{timeout}ms\", per_request: {}", call.per_request));
        if call.attempts > 1 {
            self.case.vary(place, format!("attempts: {}", call.attempts));
            // Every call to a demoted primary uses all its attempts, which must fit the timeouts.
            if !self.shape.has(REPLICA) {
                let delays =
                    ["retry_delay: \"200ms\", backoff: false", "max_retry_delay: \"30ms\""];
                self.maybe(place, &delays);
            }
            self.maybe(place, &["retry_on: [Timeout, Refused]", "retry_on: [Error, Overloaded]"]);
            self.maybe(place, &["retry_budget: 0.2"]);
        }
        self.maybe(place, &[&format!("deadline: \"{}ms\"", timeout * 3 / 2)]);
        self.maybe(place, &["optional: true"]);
        if self.dice.percent(self.chance + 20) {
            let failures = self.dice.pick(&[1, 2, 5]);
            let open = self.dice.pick(&[100, 300, 1_000]);
            let scope = self.dice.pick(&["Node", "Whole"]);
            let fields = format!("failures: {failures}, open: \"{open}ms\", scope: {scope}");
            self.case.vary(place, format!("circuit_breaker: ({fields})"));
        }
        if call.from != USERS {
            self.add_connections(call);
        }
    }

    fn add_connections(&mut self, call: Call) {
        let place = Place::Call(call.from, call.to);
        self.case.require(place, "idle_timeout: \"1s\"");
        match call.fallback {
            Some(REPLICA) => self.case.require(place, format!("fallback: \"{REPLICA}\"")),
            Some(name) => self.case.vary(place, format!("fallback: \"{name}\"")),
            None => {}
        }
        // A connection may be held for the whole of the caller's request.
        let held = self.shape.latency(call.from);
        if let Some(pool) = self.limit(self.shape.peak_rate(call), held) {
            self.case.vary(place, format!("pool: {}", pool + 2));
            self.maybe(place, &["pool_timeout: \"50ms\"", "pool_timeout: \"1s\""]);
        }
        if call.is_hedged {
            self.case.vary(place, format!("hedge: \"{}ms\"", self.dice.pick(&[10, 100])));
            self.maybe(place, &["parallel: true"]);
        } else if self.dice.percent(self.chance + 20) {
            let holding = "hold_connection: true";
            self.case.vary(place, self.dice.pick(&[holding, holding, "parallel: true"]));
        }
    }
}
