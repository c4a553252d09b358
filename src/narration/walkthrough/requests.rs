//! The clients' requests in a trace, each with its retries and its end.

use std::collections::BTreeMap;

use super::trace::Message;
use crate::narration::shots::Topic;
use crate::sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, Record};

pub(super) struct Request<'a> {
    pub called: &'a Record,
    pub is_write: bool,
    /// The attempts that the client made because the one before got no response.
    pub retries: Vec<Message<'a>>,
    pub end: Option<&'a Record>,
    /// The result, unless the request is still open or its client has given up.
    pub outcome: Option<Outcome>,
    /// When the latest attempt was sent, unless it has had a response.
    unanswered: Option<Instant>,
}

#[derive(Default)]
pub(super) struct Requests<'a>(BTreeMap<Topic, Request<'a>>);

impl<'a> Requests<'a> {
    pub fn of(records: &[&'a Record]) -> Requests<'a> {
        let mut requests = Requests::default();
        for record in records {
            if let Some(client @ Address::Client(_)) = record.who {
                requests.read(client, record);
            }
        }
        requests
    }

    pub fn get(&self, topic: Topic) -> Option<&Request<'a>> {
        self.0.get(&topic)
    }

    fn read(&mut self, client: Address, record: &'a Record) -> Option<()> {
        match record.what {
            EventKind::Client(ClientReport::Called { call, op }) => {
                let request = Request {
                    called: record,
                    is_write: matches!(op, Op::Write { .. }),
                    retries: Vec::new(),
                    end: None,
                    outcome: None,
                    unanswered: None,
                };
                self.0.insert(call.into(), request);
            }
            EventKind::Client(ClientReport::Returned { call, outcome, .. }) => {
                let request = self.0.get_mut(&call.into())?;
                request.end = Some(record);
                request.outcome = Some(outcome);
            }
            EventKind::Client(ClientReport::GaveUp { call, .. }) => {
                self.0.get_mut(&call.into())?.end = Some(record);
            }
            EventKind::Sent { detail, .. } => {
                let request = self.0.get_mut(&Topic::Request(client, detail.request_serial()?))?;
                // The copies of a broadcast are one attempt.
                if request.unanswered.replace(record.at).is_some_and(|at| at < record.at) {
                    request.retries.extend(Message::of(record));
                }
            }
            EventKind::Delivered { detail, .. } if detail.answers().is_some() => {
                let serial = detail.values[0] as u32;
                self.0.get_mut(&Topic::Request(client, serial))?.unanswered = None;
            }
            _ => {}
        }
        Some(())
    }
}
