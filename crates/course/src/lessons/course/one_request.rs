//! Follows one request of a service graph's clients, for a lesson's sequence diagram.
//!
//! Each attempt and each response becomes a *row* of the diagram, between two of its *actors* (the
//! clients and services that it shows). A retry is labelled `retry 1`, `retry 2` and so on, and a
//! response that the client ignores ends with `too late`. Times count from the start of the
//! request.

use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::trace_queries::exchanges;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, Instant, Record, event_and_timer_text,
};

use super::messages::drop_point;
use super::picture::{Actor, Row};
use super::services::instances;

/// Follows the first request that begins after it was created.
#[derive(Clone, Debug, Default)]
pub(super) struct OneRequest {
    followed: Option<Followed>,
    attempts: usize,
}

#[derive(Clone, Copy, Debug)]
struct Followed {
    first_attempt: CallId,
    began: Instant,
}

impl Followed {
    fn matches(self, client: Address, serial: u64) -> bool {
        client == self.first_attempt.client && serial == u64::from(self.first_attempt.serial)
    }

    /// Formats the time from the start of the request to a record.
    fn time_of(self, record: &Record) -> String {
        event_and_timer_text::format_duration(record.at.since(self.began))
    }
}

/// Finds the actor that stands for an instance or a client.
fn actor_index(graph: &ServiceGraph, actors: &[Actor], address: Address) -> Option<usize> {
    actors.iter().position(|actor| instances(graph, &actor.id).contains(&address))
}

/// Returns whether a response reached a client that no longer waited for it. It is recognised by
/// having no effect: the next record does not name it as a cause.
fn is_ignored(session: &Session, response: &Record) -> bool {
    let next = session.record(EventId(response.id.0 + 1));
    let had_effect =
        next.is_some_and(|next| next.because.iter().any(|cause| cause.id() == response.id));
    matches!(response.what, EventKind::Delivered { .. }) && !had_effect
}

impl OneRequest {
    /// Returns the row for `record`, if it belongs to the request of the `clients`.
    pub(crate) fn observe(
        &mut self,
        session: &Session,
        graph: &ServiceGraph,
        clients: &str,
        actors: &[Actor],
        record: &Record,
    ) -> Option<Row> {
        if let EventKind::Client(ClientReport::Called { call, .. }) = record.what
            && self.followed.is_none()
            && instances(graph, clients).contains(&call.client)
        {
            self.followed = Some(Followed { first_attempt: call, began: record.at });
        }
        let followed = self.followed?;

        if let EventKind::Client(ClientReport::Abandoned { call, .. }) = record.what
            && followed.matches(call.client, call.serial.into())
        {
            let client = actor_index(graph, actors, call.client)?;
            let label = format!("gives up at {}", followed.time_of(record));
            return Some(Row { at: record.id, ..Row::new(client, Vec::new(), label) });
        }
        self.observe_message(followed, session, graph, actors, record)
    }

    /// Returns the row for `record`, if it is an attempt of the request or a response to one.
    fn observe_message(
        &mut self,
        followed: Followed,
        session: &Session,
        graph: &ServiceGraph,
        actors: &[Actor],
        record: &Record,
    ) -> Option<Row> {
        let (EventKind::Delivered { from, detail } | EventKind::Dropped { from, detail, .. }) =
            record.what
        else {
            return None;
        };
        let serial = detail.values[0];
        let is_attempt = detail.kind == &CALL && followed.matches(from, serial);
        let is_response = detail.kind == &ANSWER && followed.matches(record.who?, serial);
        if !is_attempt && !is_response {
            return None;
        }

        let exchange = exchanges::exchange(session, record, &ValueNames::default())?;
        let route = exchange.route()?;
        if is_attempt {
            self.attempts += 1;
        }

        let label = if is_attempt && self.attempts > 1 {
            format!("retry {}", self.attempts - 1)
        } else if !is_attempt && is_ignored(session, record) {
            format!("{}, too late", exchange.label.text)
        } else {
            exchange.label.text
        };
        // The first attempt shows no time, because the other times count from it.
        let is_first_attempt = is_attempt && self.attempts == 1;
        let remark = if is_first_attempt {
            String::new()
        } else {
            format!("at {}", followed.time_of(record))
        };

        let sender = actor_index(graph, actors, from)?;
        let receiver = actor_index(graph, actors, route.to)?;
        let row = Row::new(sender, vec![(receiver, drop_point(route))], label);
        Some(Row { remark, at: record.id, what: exchange.kind, ..row })
    }
}
