//! Describes the trace events of clients and health monitors: requests, retries, responses and
//! the results of health checks.

use faultlab_protocols::mechanisms::title;
use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Address, CallId, ClientReport, Op, Outcome};

/// Describes a client's or monitor's report in the terse style of an event list. The text omits a
/// monitor's name, so the calling code must prepend it.
pub(super) fn describe_terse(report: &ClientReport) -> String {
    match report {
        ClientReport::Called { call, op } => format!("{} {op}", call.client),
        ClientReport::Retried { call, to } => {
            format!("{} retries at {to}, attempt {}", call.client, call.attempt)
        }
        ClientReport::Returned { call, op, outcome } => format!("{} {op}: {outcome}", call.client),
        ClientReport::Suppressed { call, by: mechanism } => {
            format!("the {mechanism} rejects a request from {}", call.client)
        }
        ClientReport::Circuit { call, node, state } => describe_circuit(*call, *node, *state),
        ClientReport::Abandoned { call, op } => format!("{} {op}: timed out", call.client),
        ClientReport::Saw(observation) if observation.answered => {
            format!("response from {} in {}", observation.node, format_duration(observation.took))
        }
        ClientReport::Saw(observation) => {
            format!(
                "no response from {} within {}",
                observation.node,
                format_duration(observation.took)
            )
        }
        ClientReport::Avoided { call, node, by: mechanism } => {
            format!("{} avoids {node} because of the {mechanism}", call.client)
        }
        ClientReport::Watches { probe, within } => {
            format!(
                "starts monitoring with {probe}, which detects a crash within {}",
                format_duration(*within)
            )
        }
        ClientReport::HealthChanged { node, healthy: true, by } => {
            format!("reports {node} healthy again ({by})")
        }
        ClientReport::HealthChanged { node, healthy: false, by } => {
            format!("reports {node} unhealthy ({by})")
        }
    }
}

fn describe_circuit(call: CallId, node: Option<Address>, state: Circuit) -> String {
    let for_node = node.map_or_default(|node| format!(" for {node}"));
    format!("{}: circuit breaker{for_node} {}", call.client, state.name())
}

/// Describes an operation: `write of k2`.
fn describe_op(op: Op) -> String {
    match op {
        Op::Read { key } => format!("read of k{key}"),
        Op::Write { key, .. } => format!("write of k{key}"),
    }
}

/// Describes a client's or monitor's report in a full sentence.
pub(super) fn describe_in_prose(report: &ClientReport) -> String {
    match report {
        ClientReport::Called { call, op } => {
            format!("{} requests a {}", call.client, describe_op(*op))
        }
        ClientReport::Retried { call, to } => format!("request {call} was retried at {to}"),
        ClientReport::Returned { call, op, outcome } => {
            let result = match outcome {
                Outcome::Read(Some(_)) => "returned a value".to_owned(),
                Outcome::Read(None) => "found no value".to_owned(),
                other => format!("returned \"{other}\""),
            };
            format!("{}'s {} {result}", call.client, describe_op(*op))
        }
        ClientReport::Suppressed { call, by: mechanism } => {
            format!("the {} blocked an attempt at request {call}", title(mechanism))
        }
        ClientReport::Circuit { call, state, .. } => {
            format!("the circuit breaker of {} is {}", call.client, state.name())
        }
        ClientReport::Abandoned { call, op } => {
            format!("{}'s {} timed out", call.client, describe_op(*op))
        }
        ClientReport::Saw(observation) => {
            let response = if observation.answered { "a response" } else { "no response" };
            format!("a client got {response} from {}", observation.node)
        }
        ClientReport::Avoided { call, node, .. } => {
            format!("request {call} was routed away from {node}")
        }
        ClientReport::Watches { probe, .. } => {
            format!("a monitor started its health checks ({probe})")
        }
        ClientReport::HealthChanged { node, healthy, .. } => {
            let health = if *healthy { "healthy" } else { "unhealthy" };
            format!("a monitor reported {node} as {health}")
        }
    }
}
