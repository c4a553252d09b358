//! Parses a keymap file: a map from action names to lists of keys.
//!
//! Invalid entries are reported and skipped, so that a typo does not prevent the program from
//! starting.

use std::fmt;

use faultlab_lab::parse::source_map;
use faultlab_lab::parse::translate_ron_errors::did_you_mean;
use ron::Value;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::key_names::parse;
use super::{KEYMAP_MAX_BYTES, KeysError};
use crate::tui::input::command::Command;
use crate::tui::input::{Code, Key, Modifiers};

/// An example of the syntax, for error messages.
const EXAMPLE: &str = "a map such as { \"run\": [\"space\", \"p\"] }";

/// The keys that a file binds to one action.
pub(super) struct BindingOverride {
    pub(super) command: Command,
    pub(super) keys: Vec<KeyInFile>,
}

pub(super) struct KeyInFile {
    pub(super) key: Key,
    /// The byte offset of the key's name in the file.
    pub(super) offset: usize,
}

/// A keymap file's name and text, used to locate errors.
pub(super) struct File<'a> {
    pub(super) name: &'a str,
    pub(super) text: &'a str,
}

impl File<'_> {
    /// Parses the file and returns its valid key bindings. Appends an error to `errors` for each
    /// invalid one.
    pub(super) fn changes(&self, errors: &mut Vec<KeysError>) -> Vec<BindingOverride> {
        let entries = match self.parse_entries() {
            Ok(entries) => entries,
            Err(error) => {
                errors.push(error);
                return Vec::new();
            }
        };

        let mut changes: Vec<BindingOverride> = Vec::new();
        // RON gives no positions for values, so find them by searching the text from left to right.
        let mut cursor = 0;
        for (name, value) in &entries {
            let offset = self.find_quoted(&mut cursor, name);
            let Some(command) = Command::find(name) else {
                errors.push(self.unknown_action_error(offset, name));
                continue;
            };
            if changes.iter().any(|change| change.command == command) {
                let message = format!("`{name}` is named twice");
                errors.push(self.error_at(offset, message, "each action once"));
                continue;
            }

            let values = match value {
                Value::Seq(values) => values.as_slice(),
                single => std::slice::from_ref(single),
            };
            let mut keys = Vec::new();
            for value in values {
                match self.parse_key(&mut cursor, value) {
                    Ok(key) => keys.push(key),
                    Err(error) => errors.push(error),
                }
            }
            // If every listed key was invalid, leave the action's bindings unchanged. An empty
            // list, `[]`, is valid, and unbinds the action.
            if !keys.is_empty() || values.is_empty() {
                changes.push(BindingOverride { command, keys });
            }
        }
        changes
    }

    fn parse_entries(&self) -> Result<Vec<(String, Value)>, KeysError> {
        if self.text.len() > KEYMAP_MAX_BYTES {
            let message = format!("this keymap has {} bytes", self.text.len());
            return Err(self.error_at(0, message, "at most 65,536"));
        }
        let is_blank = source_map::tokens(self.text).next().is_none();
        if is_blank {
            return Ok(Vec::new());
        }
        let OrderedEntries(entries) = ron::from_str(self.text).map_err(|error| KeysError {
            line: error.span.start.line,
            column: error.span.start.col,
            ..self.error_at(0, error.code.to_string(), EXAMPLE)
        })?;
        Ok(entries)
    }

    fn parse_key(&self, cursor: &mut usize, value: &Value) -> Result<KeyInFile, KeysError> {
        let Value::String(name) = value else {
            return Err(self.error_at(*cursor, "a key must be in quotes".to_owned(), EXAMPLE));
        };
        let offset = self.find_quoted(cursor, name);
        match parse(name) {
            Some(Key { code: Code::Char('c'), modifiers: Modifiers::CONTROL }) => {
                Err(self.error_at(offset, "`ctrl-c` always quits".to_owned(), "another key"))
            }
            Some(key) => Ok(KeyInFile { key, offset }),
            None => {
                let expected = "a key such as \"a\", \"space\", \"f1\" or \"ctrl-p\"";
                Err(self.error_at(offset, format!("`{name}` is not a key"), expected))
            }
        }
    }

    /// Searches the file from offset `cursor` for `text` between double quotes. Returns the offset
    /// of the match and advances `cursor` past it. Without a match, it returns `cursor`.
    fn find_quoted(&self, cursor: &mut usize, text: &str) -> usize {
        let quoted = format!("\"{text}\"");
        let unsearched = self.text.get(*cursor..).unwrap_or_default();
        let Some(distance) = unsearched.find(&quoted) else { return *cursor };
        let offset = *cursor + distance;
        *cursor = offset + quoted.len();
        offset
    }

    fn unknown_action_error(&self, offset: usize, name: &str) -> KeysError {
        let names: Vec<&str> = Command::definitions().map(|definition| definition.id).collect();
        let mut expected = "the name of an action, as listed in the help".to_owned();
        if let Some(suggestion) = did_you_mean(name, &names) {
            expected = format!("{expected}; {suggestion}");
        }
        self.error_at(offset, format!("`{name}` is not an action"), &expected)
    }

    /// Creates an error at a byte offset.
    pub(super) fn error_at(&self, offset: usize, message: String, expected: &str) -> KeysError {
        let before = &self.text[..offset];
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
        KeysError {
            file: self.name.to_owned(),
            line,
            column,
            message,
            expected: expected.to_owned(),
        }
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
                let mut entries = Vec::new();
                while let Some(entry) = map.next_entry()? {
                    entries.push(entry);
                }
                Ok(OrderedEntries(entries))
            }
        }
        deserializer.deserialize_map(Reader)
    }
}
