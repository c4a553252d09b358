//! The names of values in sentences. The rule itself is in `sim::names`.

use crate::lab::Session;
use crate::oracles::finding_facts::Request;
use crate::sim::event_and_timer_text::{VALUES_PER_CLIENT, format_value, parse_value};
use crate::sim::names::{self, Write};
use crate::sim::{ClientReport, EventKind, Op, Record};

/// The most writes whose values are remembered besides those with letters.
const WRITES_MAX: usize = 26;
/// The words after which a text about a request or a finding has a value.
const BEFORE_VALUE: [&str; 6] = [":=", "read", "written", "value", "order:", "precedes"];

/// The letters of a run, and the values of a few of its writes. The default names values as the
/// trace does.
#[derive(Clone, Debug, Default)]
pub(crate) struct ValueNames {
    lettered: Vec<Write>,
    numbers: names::Numbers,
    writes: Vec<(Request, u64)>,
    /// Whether the values are those of a cluster's run. A service graph's values are mere numbers.
    is_of_cluster: bool,
}

impl ValueNames {
    pub fn of_run(session: &Session) -> ValueNames {
        let is_graph = session.scenario().services().is_some();
        ValueNames {
            lettered: session.names().lettered.to_vec(),
            numbers: session.names().numbers.clone(),
            writes: Vec::new(),
            is_of_cluster: !is_graph,
        }
    }

    /// Adds the writes that `other` remembers.
    pub fn with_writes_of(&self, other: &ValueNames) -> ValueNames {
        ValueNames { writes: other.writes.clone(), ..self.clone() }
    }

    /// Remembers the value of a write that begins with `record`.
    pub fn add(&mut self, record: &Record) {
        if let EventKind::Client(ClientReport::Called { call, op: Op::Write { value, .. } }) =
            record.what
            && self.writes.len() < WRITES_MAX
        {
            self.add_write((call.client, call.serial), value);
        }
    }

    /// Remembers the value of a write.
    pub fn add_write(&mut self, write: Request, value: u64) {
        self.writes.push((write, value));
    }

    pub fn has_letters(&self) -> bool {
        !self.lettered.is_empty()
    }

    pub fn letter(&self, value: u64) -> Option<char> {
        names::letter(&self.lettered, value)
    }

    pub fn name(&self, value: u64) -> String {
        if self.is_of_cluster {
            names::value_name(&self.lettered, &self.numbers, value)
        } else {
            format_value(value)
        }
    }

    fn known_writes(&self) -> impl Iterator<Item = (Request, u64)> {
        let lettered = self.lettered.iter().filter_map(|(request, it)| Some((*request, (*it)?)));
        lettered.chain(self.writes.iter().copied())
    }

    pub fn is_known_write(&self, value: u64) -> bool {
        self.known_writes().any(|it| it.1 == value)
    }

    pub fn value_of(&self, write: Request) -> Option<u64> {
        self.known_writes().find(|it| it.0 == write).map(|it| it.1)
    }

    /// Returns whether the write of `one` began after that of `other`, if their names say so.
    pub fn looks_newer(&self, one: u64, other: u64) -> bool {
        self.numbers.get(&other).is_some_and(|other| self.numbers.get(&one) > Some(other))
    }

    /// Explains the first name such as `w7` that a text has.
    pub fn legend(&self, text: &str) -> Option<String> {
        let is_named = |value: &u64| text.split([' ', ',', '.']).any(|it| it == self.name(*value));
        let mut values = self.writes.iter().map(|it| it.1).filter(|it| self.letter(*it).is_none());
        let number = self.numbers.get(&values.find(is_named)?)?;
        Some(format!(
            "w{number} is the value of write {number}. Writes are numbered in the order in which they began."
        ))
    }

    /// Names a request without its id: `the write of B`, or `the request of c1`.
    pub fn request(&self, request: Request) -> String {
        match self.value_of(request) {
            Some(crate::sim::client::DELETED) => format!("the delete by {}", request.0),
            Some(value) => format!("the write of {}", self.name(value)),
            None => format!("the request of {}", request.0),
        }
    }

    /// Puts the run's names into a text that was written without them. Oracles, `Protocol::report`
    /// and the `Display` of `Op` are public, and know nothing of the run.
    ///
    /// A value is recognised after the words in `BEFORE_VALUE`, and in a field `value=1000005`.
    pub fn rename(&self, text: &str) -> String {
        let all: Vec<&str> = text.split(' ').collect();
        let words = all.iter().enumerate().map(|(place, &word)| {
            let is_value = match (&all[..place], &all[place + 1..]) {
                // A setting, such as `W = 2`.
                ([.., name, "="], _) => name.len() > 1,
                ([.., "but"], [next, ..]) => ["had", "precedes"].contains(next),
                ([.., before], _) => BEFORE_VALUE.contains(before),
                ([], _) => false,
            };
            let field = word.strip_prefix("value=").and_then(|it| it.parse().ok());
            if let Some(value) = field.filter(|it| *it >= VALUES_PER_CLIENT) {
                return format!("value={}", self.name(value));
            }
            let rest = word.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '+');
            let name = &word[..word.len() - rest.len()];
            let value = is_value.then(|| parse_value(name)).flatten();
            value.map_or_else(|| word.to_owned(), |it| format!("{}{rest}", self.name(it)))
        });
        words.collect::<Vec<_>>().join(" ")
    }
}

impl Session {
    /// Puts the run's names into a text that was written without them, such as a finding's.
    pub(crate) fn rename(&self, text: &str) -> String {
        ValueNames::of_run(self).rename(text)
    }
}
