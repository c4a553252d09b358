//! One request of a service graph's clients: its attempts, its timeouts and the responses.

use super::picture::{Actor, Row};
use super::services::instances;
use crate::lab::Session;
use crate::lab::text::durations;
use crate::lab::text::values::ValueNames;
use crate::lab::trace_queries::exchanges::{self, End, What};
use crate::protocols::mesh::ServiceGraph;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, CallId, ClientReport, EventId, EventKind, Instant, Record};

/// Follows the first request that begins after it was created.
#[derive(Clone, Debug, Default)]
pub(super) struct OneRequest {
    /// The request's first attempt, and when it began.
    followed: Option<(CallId, Instant)>,
    attempts: usize,
}

/// Returns whether a response reached a client that no longer waited for it, and so did nothing.
fn is_ignored(session: &Session, response: &Record) -> bool {
    let next = session.record(EventId(response.id.0 + 1));
    matches!(response.what, EventKind::Delivered { .. })
        && next.is_none_or(|it| it.because.iter().all(|cause| cause.id() != response.id))
}

impl OneRequest {
    /// Returns the row for `record`, if it belongs to the request of the `clients`.
    pub fn observe(
        &mut self,
        (session, graph): (&Session, &ServiceGraph),
        (clients, actors): (&str, &[Actor]),
        record: &Record,
    ) -> Option<Row> {
        if let EventKind::Client(ClientReport::Called { call, .. }) = record.what
            && self.followed.is_none()
            && instances(graph, clients).contains(&call.client)
        {
            self.followed = Some((call, record.at));
        }
        let (call, began) = self.followed?;
        let is_own = |client: Address, serial: u64| {
            (client, serial) == (call.client, u64::from(call.serial))
        };
        let index = |who| actors.iter().position(|it| instances(graph, &it.id).contains(&who));
        let (from, detail) = match record.what {
            EventKind::Client(ClientReport::GaveUp { call, .. })
                if is_own(call.client, call.serial.into()) =>
            {
                let label = format!("gives up at {}", durations::span(record.at.since(began)));
                return Some(Row { at: record.id, ..Row::new(index(call.client)?, vec![], label) });
            }
            EventKind::Delivered { from, detail } | EventKind::Withheld { from, detail, .. } => {
                (from, detail)
            }
            _ => return None,
        };
        let is_attempt = detail.kind == &CALL && is_own(from, detail.values[0]);
        let is_response = detail.kind == &ANSWER && is_own(record.who?, detail.values[0]);
        if !is_attempt && !is_response {
            return None;
        }
        let exchange = exchanges::exchange(session, record, &ValueNames::default())?;
        let What::Message(passage) = exchange.what else { return None };
        self.attempts += usize::from(is_attempt);
        let label = match (is_attempt, self.attempts) {
            (true, 2..) => format!("retry {}", self.attempts - 1),
            (false, _) if is_ignored(session, record) => {
                format!("{}, too late", exchange.label.text)
            }
            _ => exchange.label.text,
        };
        let loss = if let End::Lost(point) = passage.end { Some(point) } else { None };
        // The first attempt is the origin of the other times.
        let is_first = is_attempt && self.attempts == 1;
        let time = (!is_first).then(|| format!("at {}", durations::span(record.at.since(began))));
        Some(Row {
            remark: time.unwrap_or_default(),
            at: record.id,
            what: exchange.what,
            ..Row::new(index(from)?, vec![(index(passage.to)?, loss)], label)
        })
    }
}
