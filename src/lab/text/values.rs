//! Names for the values that clients write.

use crate::lab::Session;
use crate::oracles::finding_facts::Request;
use crate::sim::event_and_timer_text::format_value;
use crate::sim::{ClientReport, EventId, EventKind, Op, Record};

/// The number of records that are searched for writes.
const RECORDS_MAX: usize = 2_000;

/// A few writes, in the order in which they began. Their values are called A, B and so on.
#[derive(Clone, Debug, Default)]
pub(crate) struct ValueNames {
    writes: Vec<(Request, u64)>,
    /// Whether to print values as the trace does, for a text that also quotes the trace.
    is_raw: bool,
}

impl ValueNames {
    /// Names the first writes from the record `first` on.
    pub fn since(session: &Session, first: EventId) -> ValueNames {
        let mut names = ValueNames::default();
        let records = (first.0..).map_while(|id| session.record(EventId(id)));
        records.take(RECORDS_MAX).for_each(|record| names.add(record));
        names
    }

    /// Names the values as the protocol's table does, if it has one for a single value.
    pub fn of_run(session: &Session) -> ValueNames {
        let is_named = session.facts().decides_once;
        if is_named { ValueNames::since(session, EventId(0)) } else { ValueNames::default() }
    }

    /// Gives the next letter to the value of a write that begins with `record`.
    pub fn add(&mut self, record: &Record) {
        if let EventKind::Client(ClientReport::Called { call, op: Op::Write { value, .. } }) =
            record.what
            && self.writes.len() < 26
        {
            self.writes.push(((call.client, call.serial), value));
        }
    }

    pub fn has_letters(&self) -> bool {
        !self.writes.is_empty()
    }

    pub fn raw(&self) -> ValueNames {
        ValueNames { is_raw: true, ..self.clone() }
    }

    pub fn letter(&self, value: u64) -> Option<char> {
        let found = self.writes.iter().zip('A'..).find(|(write, _)| write.1 == value);
        found.map(|(_, letter)| letter).filter(|_| !self.is_raw)
    }

    pub fn name(&self, value: u64) -> String {
        self.letter(value).map_or_else(|| format_value(value), String::from)
    }

    pub fn value_of(&self, write: Request) -> Option<u64> {
        self.writes.iter().find(|it| it.0 == write).map(|it| it.1)
    }

    /// Names a request without its id: `the write of B`, or `the request of c1`.
    pub fn request(&self, request: Request) -> String {
        match self.value_of(request) {
            Some(crate::sim::client::DELETED) => format!("the delete by {}", request.0),
            Some(value) => format!("the write of {}", self.name(value)),
            None => format!("the request of {}", request.0),
        }
    }
}
