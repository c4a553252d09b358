//! Parses a keymap file: a map from action names to lists of keys.
//!
//! Invalid entries are reported and skipped, so that a typo does not prevent the program from
//! starting.

use std::fmt;

use ron::Value;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::key_names::parse;
use super::{KEYMAP_MAX_BYTES, KeysError};
use crate::lab::parse::source_map;
use crate::lab::parse::translate_ron_errors::did_you_mean;
use crate::tui::input::command::Command;
use crate::tui::input::{Code, Key, Modifiers};

/// An example of the syntax, for error messages.
const EXAMPLE: &str = "a map such as { \"run\": [\"space\", \"p\"] }";

/// The keys that a file binds to one action, each with its byte offset in the file.
pub(super) struct BindingOverride {
    pub(super) command: Command,
    pub(super) keys: Vec<(Key, usize)>,
}

/// A keymap file's name and text, used to locate errors.
pub(super) struct File<'a> {
    pub(super) name: &'a str,
    pub(super) text: &'a str,
}

impl File<'_> {
    /// Creates an error at byte offset `at`.
    pub(super) fn error_at(&self, at: usize, message: String, expected: &str) -> KeysError {
        let before = &self.text[..at];
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
        let (file, expected) = (self.name.to_owned(), expected.to_owned());
        KeysError { file, line, column, message, expected }
    }

    /// Searches the file from offset `from` for the text `quoted` between double quotes. Returns
    /// the offset of the match and advances `from` past it.
    fn find_quoted(&self, from: &mut usize, quoted: &str) -> usize {
        let needle = format!("\"{quoted}\"");
        let found = self.text.get(*from..).and_then(|rest| rest.find(&needle));
        let at = *from + found.unwrap_or(0);
        *from = at + found.map_or(0, |_| needle.len());
        at
    }

    /// Parses the file and returns its valid key bindings. Appends an error to `errors` for each
    /// invalid one.
    pub(super) fn changes(&self, errors: &mut Vec<KeysError>) -> Vec<BindingOverride> {
        let lines = self.parse_entries().unwrap_or_else(|error| {
            errors.push(error);
            Vec::new()
        });
        let mut changes: Vec<BindingOverride> = Vec::new();
        let mut place = 0;
        for (name, keys) in &lines {
            let at = self.find_quoted(&mut place, name);
            match self.action(at, name) {
                Err(error) => errors.push(error),
                Ok(command) if changes.iter().any(|it| it.command == command) => {
                    errors.push(self.error_at(
                        at,
                        format!("`{name}` is named twice"),
                        "each action once",
                    ));
                }
                Ok(command) => {
                    let before = errors.len();
                    let keys = self.keys(&mut place, keys, errors);
                    // If every listed key was invalid, leave the action's bindings unchanged. An
                    // empty list, `[]`, is valid, and unbinds the action.
                    if !keys.is_empty() || errors.len() == before {
                        changes.push(BindingOverride { command, keys });
                    }
                }
            }
        }
        changes
    }

    fn parse_entries(&self) -> Result<Vec<(String, Value)>, KeysError> {
        if self.text.len() > KEYMAP_MAX_BYTES {
            let message = format!("this keymap has {} bytes", self.text.len());
            return Err(self.error_at(0, message, "at most 65,536"));
        }
        if source_map::tokens(self.text).next().is_none() {
            return Ok(Vec::new());
        }
        let OrderedEntries(lines) = ron::from_str(self.text).map_err(|error| {
            let (line, column) = (error.span.start.line, error.span.start.col);
            KeysError { line, column, ..self.error_at(0, error.code.to_string(), EXAMPLE) }
        })?;
        Ok(lines)
    }

    fn action(&self, at: usize, name: &str) -> Result<Command, KeysError> {
        Command::find(name).ok_or_else(|| {
            let names: Vec<&str> = Command::definitions().map(|it| it.id).collect();
            let meant = did_you_mean(name, &names).map(|meant| format!("; {meant}"));
            let expected = "the name of an action, as listed in the help";
            let expected = format!("{expected}{}", meant.unwrap_or_default());
            self.error_at(at, format!("`{name}` is not an action"), &expected)
        })
    }

    /// Parses the keys of one action: a list or a single key.
    fn keys(
        &self,
        from: &mut usize,
        keys: &Value,
        errors: &mut Vec<KeysError>,
    ) -> Vec<(Key, usize)> {
        let keys = match keys {
            Value::Seq(keys) => keys.as_slice(),
            one => std::slice::from_ref(one),
        };
        let mut found = Vec::new();
        for key in keys {
            let Value::String(text) = key else {
                errors.push(self.error_at(*from, "a key must be in quotes".to_owned(), EXAMPLE));
                continue;
            };
            let at = self.find_quoted(from, text);
            match parse(text) {
                Some(Key { code: Code::Char('c'), held: Modifiers::CONTROL }) => {
                    errors.push(self.error_at(
                        at,
                        "`ctrl-c` always quits".to_owned(),
                        "another key",
                    ));
                }
                Some(key) => found.push((key, at)),
                None => {
                    let expected = "a key such as \"a\", \"space\", \"f1\" or \"ctrl-p\"";
                    errors.push(self.error_at(at, format!("`{text}` is not a key"), expected));
                }
            }
        }
        found
    }
}

/// The entries of a keymap in file order, including duplicates.
struct OrderedEntries(Vec<(String, Value)>);

impl<'de> Deserialize<'de> for OrderedEntries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<OrderedEntries, D::Error> {
        struct Reader;
        impl<'de> Visitor<'de> for Reader {
            type Value = OrderedEntries;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map from the names of actions to lists of keys")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<OrderedEntries, A::Error> {
                let mut lines = Vec::new();
                while let Some(line) = map.next_entry()? {
                    lines.push(line);
                }
                Ok(OrderedEntries(lines))
            }
        }
        deserializer.deserialize_map(Reader)
    }
}
