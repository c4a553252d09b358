//! The clients' requests in a trace, each with its retries and its end.
//!
//! A *record* is one event of the trace. Requests are keyed by `Topic::Request`, which is the
//! client and the request's serial number.

use std::collections::BTreeMap;

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, Record};

use super::trace::Message;

pub(super) struct Request<'a> {
    /// The record in which the client starts the request.
    pub start: &'a Record,
    pub is_write: bool,
    /// The attempts that the client made because the one before got no response.
    pub retries: Vec<Message<'a>>,
    /// The record in which the client gets the response or gives up.
    pub end: Option<&'a Record>,
    /// The result, unless the request is still open or its client has given up.
    pub outcome: Option<Outcome>,
    /// When the latest attempt was sent, unless it has had a response.
    pending_attempt: Option<Instant>,
}

#[derive(Default)]
pub(super) struct Requests<'a>(BTreeMap<Topic, Request<'a>>);

impl<'a> Requests<'a> {
    pub(crate) fn of(records: &[&'a Record]) -> Requests<'a> {
        let mut requests = Requests::default();
        for record in records {
            if let Some(client @ Address::Client(_)) = record.who {
                requests.read(client, record);
            }
        }
        requests
    }

    pub(crate) fn get(&self, topic: Topic) -> Option<&Request<'a>> {
        self.0.get(&topic)
    }

    fn read(&mut self, client: Address, record: &'a Record) {
        match record.what {
            EventKind::Client(ClientReport::Called { call, op }) => {
                let request = Request {
                    start: record,
                    is_write: matches!(op, Op::Write { .. }),
                    retries: Vec::new(),
                    end: None,
                    outcome: None,
                    pending_attempt: None,
                };
                self.0.insert(call.into(), request);
            }
            EventKind::Client(ClientReport::Returned { call, outcome, .. }) => {
                let Some(request) = self.0.get_mut(&call.into()) else { return };
                request.end = Some(record);
                request.outcome = Some(outcome);
            }
            EventKind::Client(ClientReport::Abandoned { call, .. }) => {
                let Some(request) = self.0.get_mut(&call.into()) else { return };
                request.end = Some(record);
            }
            EventKind::Sent { detail, .. } => {
                let Some(serial) = detail.request_serial() else { return };
                let Some(request) = self.0.get_mut(&Topic::Request(client, serial)) else { return };
                // The copies of a broadcast are sent at the same time, and count as one attempt.
                if request.pending_attempt.is_some_and(|sent_at| sent_at < record.at) {
                    request.retries.extend(Message::of(record));
                }
                request.pending_attempt = Some(record.at);
            }
            EventKind::Delivered { detail, .. } if detail.answers().is_some() => {
                // A response's first field is the serial number. Clearing the pending attempt keeps
                // the next send, such as one after a redirect, from counting as a retry.
                let serial = detail.values[0] as u32;
                let Some(request) = self.0.get_mut(&Topic::Request(client, serial)) else { return };
                request.pending_attempt = None;
            }
            _ => {}
        }
    }
}
