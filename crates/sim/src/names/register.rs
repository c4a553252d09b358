//! Assigns display names as a run goes on, and notes what each message carries.
//!
//! A name is a short label, such as `A` or `w7` for a written value, and `b12` for a block. A trace
//! record has room for only four numbers from a message, so the kernel passes whole messages to the
//! `Register`. Only the world of a `Session` has a register, and it never affects the run.
//!
//! A message's *subject* is the item that it is about, such as the block in a proposal. For each
//! message, the kernel makes these calls:
//!
//! 1. `name_subject` names the subject, before any fault can alter it.
//! 2. If a fault alters the message, `observe_alteration` compares a `snapshot` from before with
//!    one from after. The false item then takes the place of the subject.
//! 3. When the message leaves, `observe_send` adds its contents to the `Notes`.

use std::any::Any;
use std::collections::VecDeque;

use imbl::{OrdMap, OrdSet};

use super::{Cargo, Item, Name, ReadContents};
use crate::client::DELETED;
use crate::kernel::Kernel;
use crate::rng::Identity;
use crate::{Address, ClientReport, EventId, MessageSummary, Op, Reaction, Sim};

/// The number of writes that can be named by a letter.
const LETTERS: usize = 26;
/// The most altered messages that are remembered while they wait for their sender's disk.
const UNSENT_ALTERATIONS_MAX: usize = 256;

/// A write that is named by a letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write {
    /// The client and the serial number.
    pub request: (Address, u32),
    /// The value that gets the letter. `None` if a fault had produced the same value before,
    /// because it then has a name already.
    pub value: Option<u64>,
}

/// A snapshot of a message, taken before or after faults alter it, so that the two can be compared.
pub(crate) struct MessageSnapshot {
    items: Vec<Item>,
    summary: MessageSummary,
}

/// The names assigned so far in one run.
#[derive(Clone, Debug)]
pub struct Register {
    /// The protocol's function that lists the items in one of its messages.
    read_contents: ReadContents,
    /// The first writes of the run, one for each letter.
    pub first_writes: Vec<Write>,
    /// The first writes that a script or the user asked for.
    pub scripted_writes: Vec<Write>,
    /// Whether the client that is acting follows a script or the user.
    pub(crate) is_scripted: bool,
    /// The number of each value that a client has written, in the order in which the writes began.
    pub numbers: OrdMap<u64, u32>,
    /// The key and the value of every write.
    pub(crate) written: OrdSet<(u64, u64)>,
    /// The values that faults have put into messages.
    altered_values: OrdSet<u64>,
    /// The names assigned so far to items that have a hash.
    names_by_hash: OrdMap<u64, Name>,
    /// The number of rivals: blocks at the same height, or orders to attack in the same slot.
    /// Rivals are told apart by a number, as in `b12` and `b12.2`.
    rival_counts: OrdMap<u64, u32>,
    read_count: u32,
    fake_count: u32,
    /// The altered messages that have not been sent yet, oldest first.
    unsent_alterations: VecDeque<Alteration>,
    /// The faults that already have an entry in `Notes::influenced`, each identified by the trace
    /// record that applied it.
    pub(crate) influencers: OrdSet<EventId>,
    pub(crate) notes: Notes,
}

/// The false item that a fault has put into a message.
#[derive(Clone, Debug)]
struct Alteration {
    message: Identity,
    false_item: Name,
}

/// Details that do not fit in the trace. The world's owner takes them after each step.
#[derive(Clone, Debug, Default)]
pub struct Notes {
    /// The subject or false item of each message, with the trace record that sent the message.
    pub sent: Vec<(EventId, Name)>,
    /// The cargo (the items other than the subject) of each unaltered message, with the trace
    /// record that sent the message.
    pub cargo: Vec<(EventId, Cargo)>,
    /// What each node did with a message, with the trace record of its arrival.
    pub reactions: Vec<(EventId, Reaction)>,
    /// For each fault, the first trace record that it influenced without being cited as a cause.
    /// The trace cites a delay only when it is over, and never cites what went into a disk write.
    pub influenced: Vec<Influence>,
}

/// A trace record that a fault influenced.
#[derive(Clone, Copy, Debug)]
pub struct Influence {
    pub record: EventId,
    /// The record that applied the fault.
    pub applied: EventId,
}

impl Default for Register {
    fn default() -> Register {
        Register::new(|_| None)
    }
}

impl Register {
    fn new(read_contents: ReadContents) -> Register {
        Register {
            read_contents,
            first_writes: Vec::new(),
            scripted_writes: Vec::new(),
            is_scripted: false,
            numbers: OrdMap::new(),
            written: OrdSet::new(),
            altered_values: OrdSet::new(),
            names_by_hash: OrdMap::new(),
            rival_counts: OrdMap::new(),
            read_count: 0,
            fake_count: 0,
            unsent_alterations: VecDeque::new(),
            influencers: OrdSet::new(),
            notes: Notes::default(),
        }
    }

    /// Gives a new world a register.
    pub fn install(world: &mut dyn Sim, read_contents: ReadContents) {
        if let Some(kernel) = kernel_of(world) {
            kernel.names = Some(Box::new(Register::new(read_contents)));
        }
    }

    pub fn remove(world: &mut dyn Sim) {
        if let Some(kernel) = kernel_of(world) {
            kernel.names = None;
        }
    }

    pub fn from_world(world: &dyn Sim) -> Option<&Register> {
        world.kernel()?.downcast_ref::<Kernel>()?.names.as_deref()
    }

    /// Removes and returns the notes since the last call.
    pub fn take_notes(world: &mut dyn Sim) -> Notes {
        match kernel_of(world).and_then(|kernel| kernel.names.as_mut()) {
            Some(register) => std::mem::take(&mut register.notes),
            None => Notes::default(),
        }
    }

    /// Returns the name of an item, or the name that it would get next.
    pub fn name(&self, item: Item) -> Name {
        if let Some(name) = hash(item).and_then(|hash| self.names_by_hash.get(&hash)) {
            return *name;
        }
        match item {
            Item::Named(name) => name,
            Item::Request { op: Op::Write { value, .. }, .. } => Name::Value(value),
            Item::Request { op: Op::Read { .. }, .. } => Name::Read(self.read_count + 1),
            Item::Block { height, .. } => {
                Name::Block { height, number: self.next_rival_number(height) }
            }
            Item::Attack { slot, .. } => Name::Attack(self.next_rival_number(slot)),
            Item::Hash(_) => Name::Fake(self.fake_count + 1),
        }
    }

    fn next_rival_number(&self, height_or_slot: u64) -> u32 {
        self.rival_counts.get(&height_or_slot).map_or(1, |count| count + 1)
    }

    /// Returns the name of an item, and reserves that name if the item is new.
    fn assign(&mut self, item: Item) -> Name {
        let name = self.name(item);
        let Some(hash) = hash(item) else { return name };
        if self.names_by_hash.contains_key(&hash) {
            return name;
        }

        self.names_by_hash.insert(hash, name);
        // Advance the counter that the name came from, so that the next new item gets the next
        // number.
        match (item, name) {
            (_, Name::Read(number)) => self.read_count = number,
            (_, Name::Fake(number)) => self.fake_count = number,
            (_, Name::Block { height, number }) => {
                self.rival_counts.insert(height, number);
            }
            (Item::Attack { slot, .. }, Name::Attack(number)) => {
                self.rival_counts.insert(slot, number);
            }
            _ => {}
        }
        name
    }

    /// If a client has begun a write, gives the value a number, and a letter if any is left.
    pub(crate) fn observe_client(&mut self, report: &ClientReport) {
        let ClientReport::Called { call, op: Op::Write { key, value } } = *report else { return };
        self.written.insert((key, value));

        // If a fault has already put this value into a message, the value has been shown under
        // another name. Give it no number or letter, because a name must never change.
        let is_new_value = !self.altered_values.contains(&value);
        let is_from_client = matches!(call.client, Address::Client(_));
        if is_from_client && is_new_value && value != DELETED {
            let next_number = self.numbers.len() as u32 + 1;
            self.numbers.entry(value).or_insert(next_number);
        }

        let request = (call.client, call.serial);
        let write = Write { request, value: is_new_value.then_some(value) };
        if is_from_client && self.first_writes.len() < LETTERS {
            self.first_writes.push(write);
        }
        if self.is_scripted && self.scripted_writes.len() < LETTERS {
            self.scripted_writes.push(write);
        }
    }

    /// Names the subject of a message. Doing so before a fault alters the message gives the honest
    /// item the plain name: `b12`, and not `b12.2`.
    pub(crate) fn name_subject(&mut self, message: &dyn Any) -> Option<Name> {
        let mut contents = (self.read_contents)(message)?;
        if !contents.has_subject {
            return None;
        }
        let subject = contents.items.next()?;
        Some(self.assign(subject))
    }

    pub(crate) fn snapshot(&self, message: &dyn Any, summary: MessageSummary) -> MessageSnapshot {
        let items = match (self.read_contents)(message) {
            Some(contents) => contents.items.collect(),
            None => Vec::new(),
        };
        MessageSnapshot { items, summary }
    }

    /// Notes the false item in a message that a fault has altered.
    pub(crate) fn observe_alteration(
        &mut self,
        message: Identity,
        honest: &MessageSnapshot,
        altered: &MessageSnapshot,
    ) {
        let Some(item) = altered.difference_from(honest) else { return };
        let false_item = self.assign(item);
        if let Name::Value(value) = false_item {
            self.altered_values.insert(value);
        }

        if self.unsent_alterations.len() == UNSENT_ALTERATIONS_MAX {
            self.unsent_alterations.pop_front();
        }
        self.unsent_alterations.push_back(Alteration { message, false_item });
    }

    /// Notes what a message carries. `sent` is the trace record that sends it.
    pub(crate) fn observe_send(&mut self, sent: EventId, identity: Identity, message: &dyn Any) {
        // The subject gets a name even if the message was altered.
        let subject = self.name_subject(message);
        if let Some(alteration) = self.take_alteration(identity) {
            self.notes.sent.push((sent, alteration.false_item));
            return;
        }

        if let Some(subject) = subject {
            self.notes.sent.push((sent, subject));
        }
        if let Some(cargo) = self.cargo(message) {
            self.notes.cargo.push((sent, cargo));
        }
    }

    /// Removes and returns the latest alteration of a message.
    fn take_alteration(&mut self, message: Identity) -> Option<Alteration> {
        let index =
            self.unsent_alterations.iter().rposition(|alteration| alteration.message == message)?;
        self.unsent_alterations.remove(index)
    }

    /// Summarises the items after a message's subject. Skips plain fields, and items that have no
    /// name yet.
    fn cargo(&self, message: &dyn Any) -> Option<Cargo> {
        let mut contents = (self.read_contents)(message)?;
        if contents.has_subject {
            contents.items.next()?;
        }
        let mut names = contents.items.filter_map(|item| match item {
            Item::Named(Name::Field(..)) => None,
            Item::Named(name) => Some(name),
            _ => self.names_by_hash.get(&hash(item)?).copied(),
        });
        Some(Cargo { first: names.next()?, more: names.count() as u32 })
    }
}

fn kernel_of(world: &mut dyn Sim) -> Option<&mut Kernel> {
    world.kernel_mut()?.downcast_mut()
}

const fn hash(item: Item) -> Option<u64> {
    match item {
        Item::Named(_) => None,
        Item::Request { digest: hash, .. }
        | Item::Block { hash, .. }
        | Item::Attack { hash, .. }
        | Item::Hash(hash) => Some(hash),
    }
}

impl MessageSnapshot {
    /// Returns the item that best shows how this message differs from the honest one. In order of
    /// preference: an added item, a different kind of message, the loss of all items, a changed
    /// field, and a moved item.
    fn difference_from(&self, honest: &MessageSnapshot) -> Option<Item> {
        if let Some(added) = self.items.iter().find(|item| !honest.items.contains(item)) {
            return Some(*added);
        }
        if self.summary.kind.name != honest.summary.kind.name {
            return Some(Item::Named(Name::OtherKind));
        }
        if self.items.is_empty() && !honest.items.is_empty() {
            return Some(Item::word("nothing"));
        }

        let values = self.summary.values.into_iter().zip(honest.summary.values);
        for (field, (value, honest_value)) in self.summary.kind.fields.iter().zip(values) {
            if value != honest_value {
                return Some(Item::Named(Name::Field(field, value)));
            }
        }

        // Every item is in the honest message too, but one may be in another position.
        let mut pairs = self.items.iter().zip(&honest.items);
        pairs.find(|(item, honest_item)| item != honest_item).map(|(item, _)| *item)
    }
}
