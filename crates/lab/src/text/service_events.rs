//! Describes the events of a service graph, a simulated system of services that call each other:
//! failed calls, failed probes, and instances that start or change their role.

use faultlab_sim::{CallEvent, CallFailure, InstanceEvent, ProbeFailure, ProbeKind};
use faultlab_support::english;

/// Names the reason for a failed call in at most three words.
pub const fn failure_reason(why: CallFailure) -> &'static str {
    match why {
        CallFailure::Timeout => "timeout",
        CallFailure::Deadline => "deadline exceeded",
        CallFailure::PoolTimeout => "pool timeout",
        CallFailure::BreakerOpen => "breaker open",
        CallFailure::NoInstance => "no ready instance",
        CallFailure::Refused => "connection refused",
        CallFailure::ConnectionLimit => "too many connections",
        CallFailure::Overloaded => "queue full",
        CallFailure::Error => "error",
    }
}

pub(crate) const fn probe(probe: ProbeKind) -> &'static str {
    match probe {
        ProbeKind::Readiness => "health check",
        ProbeKind::Liveness => "liveness probe",
    }
}

fn probe_failure(why: ProbeFailure) -> String {
    match why {
        ProbeFailure::NoWorker => "no free worker".to_owned(),
        ProbeFailure::QueueFull => "queue full".to_owned(),
        ProbeFailure::Starting => "still starting".to_owned(),
        ProbeFailure::Hung => "the process hangs".to_owned(),
        ProbeFailure::Call(service, why) => format!("{} at {service}", failure_reason(why)),
    }
}

pub(crate) fn describe_call(node: &str, event: CallEvent) -> String {
    match event {
        CallEvent::Failed { service, instance, why } => {
            format!(
                "call from {node} to {} failed: {}",
                instance.unwrap_or(service),
                failure_reason(why)
            )
        }
        CallEvent::Hedged { service } => format!("{node} hedged a call to {service}"),
        CallEvent::FellBack { from, to } => format!("{node} fell back from {from} to {to}"),
        CallEvent::Skipped { service } => format!("{node} continued without {service}"),
        CallEvent::Expired => format!("{node} dropped a request that was past its deadline"),
        CallEvent::ProbeFailed { probe: kind, why } => {
            format!("{node} failed its {}: {}", probe(kind), probe_failure(why))
        }
        CallEvent::Enqueued { backlog } => format!("{node} stored a message (backlog {backlog})"),
        CallEvent::Requeued => format!("{node} requeued an unacknowledged message"),
        CallEvent::Acknowledged { .. } => format!("{node} deleted an acknowledged message"),
        CallEvent::DeadLettered => format!("{node} dead-lettered a message"),
        CallEvent::Decision(_) => format!("{node} made a decision"),
    }
}

pub(crate) fn describe_instance_event(instance: &str, event: InstanceEvent) -> String {
    match event {
        InstanceEvent::Standby => format!("{instance} is on standby"),
        InstanceEvent::Added { replicas } => {
            format!("the autoscaler added {instance}, to reach {replicas} replicas")
        }
        InstanceEvent::Restarted(why) => {
            format!("the liveness probe restarted {instance}: {}", probe_failure(why))
        }
        InstanceEvent::Starting => format!("{instance} is starting"),
        InstanceEvent::Started => format!("{instance} has started"),
        InstanceEvent::Promoted => format!("{instance} is promoted to primary"),
        InstanceEvent::Demoted { stranded: 0 } => format!("{instance} becomes a replica"),
        InstanceEvent::Demoted { stranded } => {
            format!("{instance} is demoted with {}", english::count(stranded, "stranded write"))
        }
        InstanceEvent::Published => format!("{instance} publishes its release"),
        InstanceEvent::Action { index } => format!("{instance} carried out action {}", index + 1),
    }
}

/// Returns whether `terms` is the terminology of the service graph protocol. Views that have no
/// access to the scenario use this to detect a service graph.
pub fn is_service_graph(terms: &faultlab_sim::Terminology) -> bool {
    *terms == faultlab_protocols::protocols::mesh::ENTRY.terminology
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_action_reads_correctly_after_a_singular_name() {
        let text = describe_instance_event("oncall", InstanceEvent::Action { index: 0 });
        assert_eq!(text, "oncall carried out action 1");
    }
}
