//! Short display names for the things that a run's messages carry: written values, blocks, reads
//! and the orders of Byzantine generals. Their real IDs are large numbers or hashes. Every view
//! gets its names here, so that one thing has the same name everywhere.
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
//! A protocol lists the `Item`s in each of its messages. The `Register` gives each item a `Name`,
//! and `RunNames` turns that into text. Only the world of a `Session` has a register, and it
//! never affects the run.
//!
//! The register also records when a fault first acts, if the trace cannot show that. For example,
//! the trace cites a slow link only when the late message arrives, but the fault acts when the
//! message is sent.

mod register;

use std::any::Any;

pub(crate) use register::MessageSnapshot;
pub use register::{Influence, Notes, Register, Write};

use super::Op;
use super::client::DELETED;
use super::event_and_timer_text::{VALUES_PER_CLIENT, format_value_with};

/// A name as data. `RunNames::text` formats it. All numbering starts at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name {
    Value(u64),
    /// A read in a log, where its position identifies it.
    ReadOf {
        key: u64,
    },
    /// A read that nodes identify by its digest, and its number.
    Read(u32),
    /// One of the competing blocks at a height.
    Block {
        height: u64,
        number: u32,
    },
    /// One of the competing orders to attack, in the Byzantine generals problem.
    Attack(u32),
    /// A hash that matches nothing that any node proposed.
    Fake(u32),
    /// A fixed name, such as `retreat`.
    Word(&'static str),
    /// A node's number, and the health status that a message reports for it.
    Health(u16, &'static str),
    /// The name and content of a field, in a message that carries no written value.
    Field(&'static str, u64),
    /// Stands for a message that a fault has turned into a different kind of message.
    OtherKind,
}

/// A summary of a message's items other than its subject (the item that it is about): the first
/// one's name, and the number of further items.
#[derive(Clone, Copy, Debug)]
pub struct Cargo {
    pub first: Name,
    pub more: u32,
}

/// Maps each written value to the number in its name, such as 7 for `w7`. Empty in lessons, because
/// their files refer to values by letter or in the form `5b`.
pub type Numbers = imbl::OrdMap<u64, u32>;

/// Something in a message or in a node's state that needs a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Item {
    /// An item whose name does not depend on the other items of the run.
    Named(Name),
    /// A client's request, which nodes identify by its digest.
    Request {
        digest: u64,
        op: Op,
    },
    Block {
        hash: u64,
        height: u64,
    },
    /// A Byzantine general's order to attack. Orders with the same `slot` compete.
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
pub struct Contents<'a> {
    items: Box<dyn Iterator<Item = Item> + 'a>,
    /// Whether the first item is what the message is about.
    has_subject: bool,
}

/// Lists the contents of a protocol's message.
pub type ReadContents = fn(&dyn Any) -> Option<Contents<'_>>;

impl<'a> Contents<'a> {
    /// Creates the contents of a message that is about its first item.
    pub fn about(items: impl IntoIterator<Item = Item> + 'a) -> Contents<'a> {
        Contents { items: Box::new(items.into_iter()), has_subject: true }
    }

    /// Creates the contents of a message that is not about any one of its items. Such an item
    /// labels the message only if a fault has altered it.
    pub fn details(items: impl IntoIterator<Item = Item> + 'a) -> Contents<'a> {
        Contents { has_subject: false, ..Contents::about(items) }
    }
}

/// Returns the letter of a value. `lettered` holds the writes that are named `A`, `B` and so on.
pub fn letter(lettered: &[Write], value: u64) -> Option<char> {
    lettered
        .iter()
        .zip('A'..='Z')
        .find(|(write, _)| write.value == Some(value))
        .map(|(_, letter)| letter)
}

/// Names a value, given the writes that have letters.
pub fn value_name(lettered: &[Write], numbers: &Numbers, value: u64) -> String {
    match assigned_name(lettered, numbers, value) {
        Some(name) => name,
        None if value == DELETED => "deleted".to_owned(),
        // No client writes a value this small. Prefix `~`, so that the raw value 5 is not mistaken
        // for the first client's fifth request, whose value is shown as `5`.
        None if value < VALUES_PER_CLIENT => format!("~{value}"),
        None => format_value_with(value, &|original| assigned_name(lettered, numbers, original)),
    }
}

/// Returns a value's letter, such as `A`, or else its numbered name, such as `w7`.
fn assigned_name(lettered: &[Write], numbers: &Numbers, value: u64) -> Option<String> {
    match letter(lettered, value) {
        Some(letter) => Some(letter.to_string()),
        None => numbers.get(&value).map(|number| format!("w{number}")),
    }
}

/// The names of one run.
#[derive(Clone, Copy)]
pub struct RunNames<'a> {
    pub register: &'a Register,
    /// The writes whose values are named `A`, `B` and so on, in that order.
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

    /// Returns whether the names suggest that `one` was written after `other`, as `w7` and `w3` do.
    /// False unless both values have numbered names.
    pub fn looks_newer(self, one: u64, other: u64) -> bool {
        match (self.shown_number(one), self.shown_number(other)) {
            (Some(one), Some(other)) => one > other,
            _ => false,
        }
    }

    /// Returns the number in a value's name, or `None` if the value has a letter or no number.
    fn shown_number(self, value: u64) -> Option<u32> {
        if letter(self.lettered, value).is_some() {
            return None;
        }
        self.numbers.get(&value).copied()
    }

    pub fn name_of(self, item: Item) -> String {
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
            // Show a field's value only if it has at most three digits.
            Name::Field(field, value @ ..1_000) => format!("{} {value}", field.replace('_', " ")),
            Name::Field(field, _) => format!("bad {}", field.replace('_', " ")),
            Name::OtherKind => "altered".to_owned(),
        }
    }
}
