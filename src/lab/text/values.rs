//! The names of values in sentences. The rule itself is in `sim::names`.

use crate::lab::Session;
use crate::oracles::finding_facts::Request;
use crate::sim::event_and_timer_text::{VALUES_PER_CLIENT, format_value};
use crate::sim::names::{self, Write};
use crate::sim::{ClientReport, EventKind, Op, Record};

/// The most writes whose values are remembered besides those with letters.
const WRITES_MAX: usize = 26;
/// The words after which a text about a request or a finding has a value.
const BEFORE_VALUE: [&str; 8] =
    ["=", ":=", "read", "written", "value", "but", "order:", "precedes"];

/// The letters of a run, and the values of a few of its writes. The default names values as the
/// trace does.
#[derive(Clone, Debug, Default)]
pub(crate) struct ValueNames {
    lettered: Vec<Write>,
    writes: Vec<(Request, u64)>,
    /// Whether the values are those of a cluster's run. A service graph's values are mere numbers.
    is_of_cluster: bool,
}

impl ValueNames {
    pub fn of_run(session: &Session) -> ValueNames {
        let is_graph = session.scenario().services().is_some();
        ValueNames {
            lettered: session.names().lettered.to_vec(),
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
            self.writes.push(((call.client, call.serial), value));
        }
    }

    pub fn has_letters(&self) -> bool {
        !self.lettered.is_empty()
    }

    pub fn letter(&self, value: u64) -> Option<char> {
        names::letter(&self.lettered, value)
    }

    pub fn name(&self, value: u64) -> String {
        if self.is_of_cluster {
            names::value_name(&self.lettered, value)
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

    /// Explains the first name such as `5b` that a text has.
    pub fn legend(&self, text: &str) -> Option<String> {
        let unlettered = self.writes.iter().filter(|it| self.letter(it.1).is_none());
        let named: Vec<_> =
            unlettered.map(|(request, value)| (self.name(*value), request)).collect();
        let mut words = text.split([' ', ',', '.']);
        let (name, (client, _)) = words.find_map(|word| named.iter().find(|it| it.0 == word))?;
        let number: String = name.chars().take_while(char::is_ascii_digit).collect();
        (!number.is_empty())
            .then(|| format!("{name} is the value that request {number} of {client} wrote."))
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
        let mut is_value_next = false;
        let words = text.split(' ').map(|word| {
            let is_value = std::mem::replace(&mut is_value_next, BEFORE_VALUE.contains(&word));
            let field = word.strip_prefix("value=").and_then(|it| it.parse().ok());
            if let Some(value) = field.filter(|it| *it >= VALUES_PER_CLIENT) {
                return format!("value={}", self.name(value));
            }
            let rest = word.trim_start_matches(|c: char| c.is_ascii_alphanumeric());
            let name = &word[..word.len() - rest.len()];
            let mut values = self.lettered.iter().filter_map(|it| it.1).filter(|_| is_value);
            let value = values.find(|it| format_value(*it) == name);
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
