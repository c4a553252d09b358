//! Short captions, of about 26 columns, for the events in a sequence diagram. An event with no
//! special caption gets its description from `trace_record`.

use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::{Address, ClientReport, EventKind, ProtocolEvent, Record, Role, Terminology};

use super::service_events;
use super::trace_record::describe;

/// Describes a local event at a node or client.
pub fn local_event(record: &Record, terms: &Terminology) -> String {
    let Some(address) = record.who else { return describe(record, terms) };
    match &record.what {
        EventKind::Corrupted { .. } => format!("a bit flips at {address}"),
        EventKind::Fired { timer } if TimerPurpose::of(timer) == Some(TimerPurpose::Lease) => {
            format!("{address}'s lease expires")
        }
        EventKind::Fired { timer } if address.is_node() => {
            format!("{address}: {}", timer_title(timer))
        }
        // The timer is not a node's, so it is captioned as the timeout of a client's attempt.
        EventKind::Fired { .. } => format!("{address}: attempt timeout"),
        EventKind::Noted(event) => {
            protocol_event(address, event).unwrap_or_else(|| describe(record, terms))
        }
        EventKind::Client(ClientReport::Abandoned { .. })
            if service_events::is_service_graph(terms) =>
        {
            format!("{address}: request fails")
        }
        EventKind::Client(ClientReport::Abandoned { .. }) => format!("{address} times out"),
        EventKind::Client(ClientReport::HealthChanged { node: target, healthy, .. }) => {
            format!("{address}: {target} {}", if *healthy { "healthy" } else { "unhealthy" })
        }
        EventKind::Client(ClientReport::Avoided { node: target, .. }) => {
            format!("{address} avoids {target}")
        }
        EventKind::Client(ClientReport::Circuit { state, .. }) => {
            format!("{address}: circuit {}", state.name())
        }
        _ => describe(record, terms),
    }
}

/// Captions an event that a node reports. Returns `None` if the event has no special caption.
fn protocol_event(address: Address, event: &ProtocolEvent) -> Option<String> {
    Some(match event {
        ProtocolEvent::Role { role: Role::Candidate, .. } => {
            format!("{address} becomes a candidate")
        }
        ProtocolEvent::Role { role, .. } if !role.is_leader_or_primary() => {
            format!("{address} steps down")
        }
        ProtocolEvent::Decided { .. } => format!("{address} learns the decision"),
        ProtocolEvent::Accuses { culprit, .. } => format!("{address} proves {culprit} Byzantine"),
        ProtocolEvent::Overloaded { waiting } => format!("{address} overloaded, {waiting} queued"),
        ProtocolEvent::PoolExhausted { waiting, .. } => {
            format!("{address}: pool exhausted, {waiting} queued")
        }
        ProtocolEvent::OverloadCleared => format!("{address}: overload ends"),
        _ => return None,
    })
}
