//! Chooses the service of an incident that is most worth a look.

use crate::faults::FaultSpec;
use crate::lab::session::service_samples::State;
use crate::lab::{FaultStatus, Session};
use crate::sim::Address;

/// The states of a failing service, those nearest to a cause first.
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

/// Returns an instance of the service that is failing, or else of the one with the most edges.
pub fn failing_part(session: &Session) -> Option<Address> {
    let graph = session.scenario().service_graph()?;
    let samples = session.samples();
    let services = &samples.last()?.services;
    for state in FAILING_STATES {
        if let Some(index) = services.iter().position(|service| service.instances(state) > 0) {
            return graph.parts[index].copies().next();
        }
    }

    // A bug does its harm elsewhere, if at all.
    let latest_active = session.faults().into_iter().rfind(|(fault, status)| {
        *status == FaultStatus::Active && !matches!(fault.spec, FaultSpec::SoftwareBug { .. })
    });
    if let Some((fault, _)) = latest_active
        && let Some(target) = session.targets_of(fault.id)?.first()
    {
        return Some(*target);
    }

    let internal = graph.parts.iter().filter(|service| !service.is_outside());
    let most_connected =
        internal.max_by_key(|service| service.callers.len() + service.needs.len())?;
    most_connected.copies().next()
}
