//! The hints that an error message adds for a wrong field name or value in a service graph.

/// Maps a struct's name in serde, such as `Part`, to the name used in error messages, such as
/// `Service`.
pub fn display_name(owner: &str) -> &str {
    match owner {
        "Part" => "Service",
        "Need" => "Dependency",
        "Keeps" => "Cache",
        "Check" => "HealthCheck",
        other => other,
    }
}

/// Returns a hint for an unknown field that is a setting's name in another product, such as
/// `maxRetries`. The hint names the equivalent field here.
pub fn foreign_field_hint(owner: &str, field: &str) -> Option<&'static str> {
    // Ignore case and separators, so that `maxRetries` and `max_retries` both match.
    let letters: String = field.chars().filter(char::is_ascii_alphanumeric).collect();
    Some(match (owner, letters.to_ascii_lowercase().as_str()) {
        ("Part" | "Kind", "latency" | "responsetime" | "p50" | "p99") => {
            "write `service_time: \"20ms\"` or `service_time: (p50: \"20ms\", p99: \"80ms\")`"
        }
        ("Part", "threads" | "concurrency" | "maxthreads") => "it is called `workers`",
        ("Part", "instances" | "pods" | "minreplicas") => "it is called `replicas`",
        ("Part", "dependencies" | "upstreams") => "it is called `depends_on`",
        ("Part", "rps" | "qps") => "write `rate: \"100/s\"`",
        ("Part", "readiness" | "readinessprobe" | "probe") => "it is called `health_check`",
        ("Part", "livenessprobe") => "it is called `liveness`",
        ("Part", "loadbalancer" | "lbpolicy") => "it is called `balancer`",
        ("Part", "hpa" | "autoscaling" | "maxreplicas") => "write `autoscale: (max_replicas: 10)`",
        ("Part", "timeout" | "retries" | "attempts" | "parallel" | "pool" | "circuitbreaker") => {
            "callers set this for each dependency: `depends_on: {\"db\": (…)}`"
        }
        ("Need", "retries" | "maxretries" | "numretries") => {
            "it is called `attempts`, and counts the first: two retries are `attempts: 3`"
        }
        ("Need", "poolsize" | "maxconnections" | "connections") => "it is called `pool`",
        ("Need", "connectiontimeout" | "acquiretimeout") => "it is called `pool_timeout`",
        ("Need", "pertrytimeout") => "it is called `timeout`; `deadline` covers all attempts",
        ("Need", "balancer" | "loadbalancer") => "set `balancer` on the service that is called",
        ("Need", "async") => "put a service with `message_queue: ()` between the two",
        ("Check" | "LivenessSpec", "period" | "periodseconds") => "it is called `interval`",
        ("Keeps", "refresh" | "backgroundrefresh" | "refreshahead") => {
            "it is a switch: `switches: [(at: \"0s\", switch: \"cache_refresh\", on: false)]`"
        }
        ("AutoscaleSpec", "minreplicas") => "the service's `replicas` is the minimum",
        _ => return None,
    })
}

/// Returns a hint for a value that authors expect a field to take, although it does not.
pub fn value_hint(field: &str, value: &str) -> Option<&'static str> {
    Some(match field {
        "startup" if value.contains("..") => {
            "for a gradual return, put the range in `health_check: (restore_delay: …)`"
        }
        "circuit_breaker" | "breaker" | "autoscale" | "cache" | "health_check" | "liveness"
        | "message_queue"
            if matches!(value.to_lowercase().as_str(), "true" | "false") =>
        {
            "write `()` to turn it on with its defaults, or `None` to turn it off"
        }
        "stops" | "target" if value.starts_with('[') => {
            "add one tool with a `command` for each service"
        }
        "does" if value == "Restart" => {
            "`repairs` without `actions` restarts what a command stopped; for a restart at a set \
             time, use the fault `Kill` with `down`"
        }
        _ => return None,
    })
}
