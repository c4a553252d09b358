//! Chooses the service to preselect when the user leaves an incident's playback for the lab.

use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::Address;

use crate::session::service_samples::State;
use crate::{FaultStatus, Session};

/// The states of a failing service, with likely causes before likely symptoms.
const FAILING_STATES: [State; 8] = [
    State::Disconnected,
    State::CrashLoop,
    State::Overloaded,
    State::Diverged,
    State::Restoring,
    State::Lagging,
    State::Paused,
    State::Ramping,
];

/// Returns an instance of a service that is failing now. If none is, returns the target of the
/// latest active fault, or else an instance of the service with the most callers and dependencies.
pub fn failing_part(session: &Session) -> Option<Address> {
    let graph = session.scenario().service_graph()?;
    let samples = session.samples();
    let services = &samples.last()?.services;
    for state in FAILING_STATES {
        if let Some(index) = services.iter().position(|service| service.instances(state) > 0) {
            return graph.services[index].instances().next();
        }
    }

    // Skip software bugs: a bug may be harmless, or may harm a service other than its target.
    let latest_active = session.faults().into_iter().rfind(|(fault, status)| {
        *status == FaultStatus::Active && !matches!(fault.spec, FaultSpec::SoftwareBug { .. })
    });
    if let Some((fault, _)) = latest_active
        && let Some(target) = session.targets_of(fault.id)?.first()
    {
        return Some(*target);
    }

    let internal = graph.services.iter().filter(|service| !service.is_traffic_source());
    let most_connected =
        internal.max_by_key(|service| service.callers.len() + service.dependencies.len())?;
    most_connected.instances().next()
}
