//! Names the values that clients write, for use in sentences.
//!
//! A value is a large number, such as 1000005. A sentence calls it by a letter (`A`) if a script or
//! the user wrote it, and else by the number of its write (`w7`). `sim::names` has the full rule.
//!
//! Texts from the trace call a value by its client's request instead: `5` for the first client's
//! fifth request, and `5b` for the second's. `rename` finds the values in such a text and replaces
//! them.

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::client::DELETED;
use faultlab_sim::event_and_timer_text::{VALUES_PER_CLIENT, format_value, parse_value};
use faultlab_sim::names::{self, Write};
use faultlab_sim::{ClientReport, EventKind, Op, Record};
use itertools::Itertools;

use crate::Session;

/// The most writes whose values are remembered besides those with letters.
const WRITES_MAX: usize = 26;
/// The words after which a text about a request or a finding has a value.
const BEFORE_VALUE: [&str; 6] = [":=", "read", "written", "value", "order:", "precedes"];

/// The names of a run's values. The default names values as the trace does.
#[derive(Clone, Debug, Default)]
pub struct ValueNames {
    /// The writes whose values are called `A`, `B` and so on.
    lettered: Vec<Write>,
    /// The number of each value's write.
    numbers: names::Numbers,
    /// A few further writes that a text may mention, each with its value.
    writes: Vec<(Request, u64)>,
    /// Whether the values are those of a cluster's run. A service graph's values are mere numbers.
    is_of_cluster: bool,
}

impl ValueNames {
    pub fn of_run(session: &Session) -> ValueNames {
        ValueNames {
            lettered: session.names().lettered.to_vec(),
            numbers: session.names().numbers.clone(),
            writes: Vec::new(),
            is_of_cluster: !session.scenario().is_service_graph(),
        }
    }

    /// Returns these names with the writes that `other` remembers in place of their own.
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

    pub(crate) fn has_letters(&self) -> bool {
        !self.lettered.is_empty()
    }

    pub fn letter(&self, value: u64) -> Option<char> {
        names::letter(&self.lettered, value)
    }

    /// Returns what a sentence calls a value: `A`, `w7`.
    pub fn name(&self, value: u64) -> String {
        if self.is_of_cluster {
            names::value_name(&self.lettered, &self.numbers, value)
        } else {
            format_value(value)
        }
    }

    /// Lists the lettered and the remembered writes, each with its value.
    fn known_writes(&self) -> impl Iterator<Item = (Request, u64)> {
        let lettered = self.lettered.iter().filter_map(|write| Some((write.request, write.value?)));
        lettered.chain(self.writes.iter().copied())
    }

    pub(crate) fn is_known_write(&self, value: u64) -> bool {
        self.known_writes().any(|(_, written)| written == value)
    }

    pub fn value_of(&self, write: Request) -> Option<u64> {
        self.known_writes().find(|&(request, _)| request == write).map(|(_, value)| value)
    }

    /// Returns whether the write of `one` began after the write of `other`. Returns false unless
    /// both values have a number, such as the 7 of `w7`.
    pub(crate) fn looks_newer(&self, one: u64, other: u64) -> bool {
        match (self.numbers.get(&one), self.numbers.get(&other)) {
            (Some(one_number), Some(other_number)) => one_number > other_number,
            _ => false,
        }
    }

    /// Explains the first name such as `w7` that a text has.
    pub fn legend(&self, text: &str) -> Option<String> {
        let is_mentioned = |value| text.split([' ', ',', '.']).any(|word| word == self.name(value));
        let mut values = self.writes.iter().map(|&(_, value)| value);
        let value = values.find(|&value| self.letter(value).is_none() && is_mentioned(value))?;
        let number = self.numbers.get(&value)?;
        Some(format!(
            "w{number} is the value of write {number}. Writes are numbered in the order in which they began."
        ))
    }

    /// Names a request without its id: `the write of B`, or `the request of c1`.
    pub fn request(&self, request: Request) -> String {
        let (client, _) = request;
        match self.value_of(request) {
            Some(DELETED) => format!("the delete by {client}"),
            Some(value) => format!("the write of {}", self.name(value)),
            None => format!("the request of {client}"),
        }
    }

    /// Puts the run's names into a text that was written without them. Oracles, `Protocol::report`
    /// and the `Display` of `Op` are public, and know nothing of the run.
    ///
    /// A value is recognised after the words in `BEFORE_VALUE`, and in a field `value=1000005`.
    pub fn rename(&self, text: &str) -> String {
        let words: Vec<&str> = text.split(' ').collect();
        (0..words.len()).map(|index| self.rename_word(&words, index)).join(" ")
    }

    /// Returns the word at `index`, with the run's name for its value if it has one.
    fn rename_word(&self, words: &[&str], index: usize) -> String {
        let word = words[index];
        // In a message's field, a number below `VALUES_PER_CLIENT` is not a client's value.
        if let Some(number) = word.strip_prefix("value=")
            && let Ok(value) = number.parse::<u64>()
            && value >= VALUES_PER_CLIENT
        {
            return format!("value={}", self.name(value));
        }

        // Split off trailing punctuation: `5b,` has the stem `5b`.
        let suffix = word.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '+');
        let stem = &word[..word.len() - suffix.len()];
        if is_place_of_value(&words[..index], &words[index + 1..])
            && let Some(value) = parse_value(stem)
        {
            return format!("{}{suffix}", self.name(value));
        }
        word.to_owned()
    }
}

/// Returns whether the word between `before` and `after` is in the place of a value.
fn is_place_of_value(before: &[&str], after: &[&str]) -> bool {
    match before {
        // `k1 = 5` has a value, but `W = 2` is a setting.
        [.., name, "="] => name.len() > 1,
        // The oracles write "but 20 had already been written" and "but 9 precedes 7".
        [.., "but"] => matches!(after, ["had" | "precedes", ..]),
        [.., previous] => BEFORE_VALUE.contains(previous),
        [] => false,
    }
}

impl Session {
    /// Puts the run's names into a text that was written without them, such as a finding's.
    pub fn rename(&self, text: &str) -> String {
        ValueNames::of_run(self).rename(text)
    }
}
