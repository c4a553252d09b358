//! The names of a run's values, blocks, reads and orders. Every view asks for them here.
//!
//! | Thing | Name |
//! |---|---|
//! | A value that a script or the user wrote | `A`, `B` |
//! | The value of the run's seventh write | `w7` |
//! | Any other value, and those of a lesson after `Z` | `5b`, as in `format_value` |
//! | A forged value | `A*`, `w7^` |
//! | The first block at height 12, and its rivals | `b12`, `b12.2` |
//! | A general's order, and rival orders of the same number | `retreat`, `attack`, `plan-2` |
//! | A read that PBFT orders, and its null request | `read-7`, `null` |
//! | A hash of nothing that any node proposed | `fake-3` |
//!
//! A name depends only on what happened before its first use, so it never changes.
//!
//! The `Register` gives the names. Only a session's world has one, and it never affects the run. The
//! register also records when a fault first acts, if the trace cannot show that. For example, the
//! trace cites a slow link only when the late message arrives, but the fault acts when it is sent.

mod register;

use std::any::Any;

pub(crate) use register::{Draft, Notes, Register, Write};

use super::Op;
use super::client::DELETED;
use super::event_and_timer_text::{VALUES_PER_CLIENT, format_value_with};

/// A name that is not yet text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Name {
    Value(u64),
    /// A read in a log, where its position identifies it.
    ReadOf {
        key: u64,
    },
    /// A read that nodes identify by its digest. Reads are numbered from 1, like the things below.
    Read(u32),
    Block {
        height: u64,
        number: u32,
    },
    Attack(u32),
    Fake(u32),
    Word(&'static str),
    /// What a message says about a node's health.
    Health(u16, &'static str),
    /// A field of a message that has no value.
    Field(&'static str, u64),
    /// An altered message has become one of another kind.
    OtherKind,
}

/// What a message carries besides its subject: one item, and the number of others.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cargo {
    pub first: Name,
    pub more: u32,
}

/// The number of each written value. Lessons have none, because their files refer to the older names.
pub(crate) type Numbers = imbl::OrdMap<u64, u32>;

/// Something that a message or a node holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Item {
    /// Its name does not depend on the other items of the run.
    Named(Name),
    Request {
        digest: u64,
        op: Op,
    },
    Block {
        hash: u64,
        height: u64,
    },
    Attack {
        hash: u64,
        slot: u64,
    },
    /// A request or a block, of which only the hash is known.
    Hash(u64),
}

impl Item {
    pub const fn value(value: u64) -> Item {
        Item::Named(Name::Value(value))
    }

    pub const fn word(word: &'static str) -> Item {
        Item::Named(Name::Word(word))
    }

    pub const fn of_op(op: Op) -> Item {
        match op {
            Op::Write { value, .. } => Item::value(value),
            Op::Read { key } => Item::Named(Name::ReadOf { key }),
        }
    }
}

/// The items in a message.
pub(crate) struct Contents<'a> {
    items: Box<dyn Iterator<Item = Item> + 'a>,
    /// Whether the first item is what the message is about.
    has_subject: bool,
}

/// Lists the contents of a protocol's message.
pub(crate) type ReadContents = fn(&dyn Any) -> Option<Contents<'_>>;

impl<'a> Contents<'a> {
    /// Creates the contents of a message that is about its first item.
    pub fn about(items: impl IntoIterator<Item = Item> + 'a) -> Contents<'a> {
        Contents { items: Box::new(items.into_iter()), has_subject: true }
    }

    /// Creates contents of which an item is worth naming only if a fault has altered it.
    pub fn details(items: impl IntoIterator<Item = Item> + 'a) -> Contents<'a> {
        Contents { has_subject: false, ..Contents::about(items) }
    }
}

/// Returns the letter of a value, given the writes that have letters.
pub(crate) fn letter(lettered: &[Write], value: u64) -> Option<char> {
    lettered.iter().zip('A'..='Z').find(|(write, _)| write.1 == Some(value)).map(|it| it.1)
}

/// Names a value, given the writes that have letters.
pub(crate) fn value_name(lettered: &[Write], numbers: &Numbers, value: u64) -> String {
    let written = |value| {
        letter(lettered, value)
            .map(String::from)
            .or_else(|| numbers.get(&value).map(|number| format!("w{number}")))
    };
    match written(value) {
        Some(name) => name,
        None if value == DELETED => "deleted".to_owned(),
        // No client writes these. The mark keeps them apart from the first client's values.
        None if value < VALUES_PER_CLIENT => format!("~{value}"),
        None => format_value_with(value, &written),
    }
}

/// The names of one run.
#[derive(Clone, Copy)]
pub(crate) struct RunNames<'a> {
    pub register: &'a Register,
    pub lettered: &'a [Write],
    pub numbers: &'a Numbers,
}

impl RunNames<'_> {
    pub fn value(self, value: u64) -> String {
        value_name(self.lettered, self.numbers, value)
    }

    /// Returns whether a client has written this value to this key.
    pub fn is_written(self, key: u64, value: u64) -> bool {
        self.register.written.contains(&(key, value))
    }

    /// Returns whether both values are named by numbers, and `one` has the higher.
    pub fn looks_newer(self, one: u64, other: u64) -> bool {
        let number = |it| self.numbers.get(&it).filter(|_| letter(self.lettered, it).is_none());
        number(other).is_some() && number(one) > number(other)
    }

    pub fn of(self, item: Item) -> String {
        self.text(self.register.name(item))
    }

    pub fn text(self, name: Name) -> String {
        match name {
            Name::Value(value) => self.value(value),
            Name::ReadOf { key } => format!("read k{key}"),
            Name::Read(number) => format!("read-{number}"),
            Name::Block { height, number: 1 } => format!("b{height}"),
            Name::Block { height, number } => format!("b{height}.{number}"),
            Name::Attack(1) => "attack".to_owned(),
            Name::Attack(number) => format!("plan-{number}"),
            Name::Fake(number) => format!("fake-{number}"),
            Name::Word(word) => word.to_owned(),
            Name::Health(node, health) => format!("n{node} {health}"),
            Name::Field(field, value @ ..1_000) => format!("{} {value}", field.replace('_', " ")),
            Name::Field(field, _) => format!("bad {}", field.replace('_', " ")),
            Name::OtherKind => "altered".to_owned(),
        }
    }
}
