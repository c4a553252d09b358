//! Assigns names as a run goes on, and notes what each message carries.
//!
//! The trace has room for only four numbers of a message, so the kernel shows the register whole
//! messages. Only a world that is watched has a register, and the register never affects the run.

use std::any::Any;
use std::collections::VecDeque;

use imbl::{OrdMap, OrdSet};

use super::{Cargo, Item, Name, ReadContents};
use crate::sim::client::DELETED;
use crate::sim::kernel::Kernel;
use crate::sim::rng::Identity;
use crate::sim::{Address, ClientReport, EventId, MessageSummary, Op, Reaction, Sim};

const LETTERS: usize = 26;
/// The most altered messages that are remembered while they wait for their sender's disk.
const WAITING_MAX: usize = 256;

/// The client and serial number of a write, and the value that gets its letter. There is none if a
/// fault had produced the same value before, because it then has a name already.
pub(crate) type Write = ((Address, u32), Option<u64>);

/// A message before or after faults have been applied to it.
pub(crate) struct Draft {
    items: Vec<Item>,
    summary: MessageSummary,
}

#[derive(Clone, Debug)]
pub(crate) struct Register {
    read_contents: ReadContents,
    /// The first writes of the run.
    pub first_writes: Vec<Write>,
    /// The first writes that a script or the user asked for.
    pub scripted_writes: Vec<Write>,
    /// Whether the client that is acting follows a script or the user.
    pub is_scripted: bool,
    /// The number of each value that a client has written, in the order in which the writes began.
    pub numbers: OrdMap<u64, u32>,
    /// The key and the value of every write.
    pub written: OrdSet<(u64, u64)>,
    altered_values: OrdSet<u64>,
    by_hash: OrdMap<u64, Name>,
    /// The number of blocks at each height, or of orders to attack in each slot.
    rivals: OrdMap<u64, u32>,
    reads: u32,
    fakes: u32,
    /// What is false in each altered message that has not been sent yet.
    waiting: VecDeque<(Identity, Name)>,
    /// The records that applied the faults whose first influence has been noted.
    pub influencers: OrdSet<EventId>,
    pub notes: Notes,
}

/// What the trace has no room for. The world's owner removes it after each step.
#[derive(Clone, Debug, Default)]
pub(crate) struct Notes {
    /// What each message carried, by the record of its sending.
    pub sent: Vec<(EventId, Name)>,
    pub cargo: Vec<(EventId, Cargo)>,
    /// What each node did with a message, by the record of its arrival.
    pub reactions: Vec<(EventId, Reaction)>,
    /// The first record that each fault has influenced without being cited, and the record that applied the
    /// fault. The trace cites a delay only when it is over, and never what went into a disk write.
    pub influenced: Vec<(EventId, EventId)>,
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
            by_hash: OrdMap::new(),
            rivals: OrdMap::new(),
            reads: 0,
            fakes: 0,
            waiting: VecDeque::new(),
            influencers: OrdSet::new(),
            notes: Notes::default(),
        }
    }

    /// Gives a new world a register.
    pub fn install(world: &mut dyn Sim, read_contents: ReadContents) {
        if let Some(kernel) = world.kernel_mut().and_then(<dyn Any>::downcast_mut::<Kernel>) {
            kernel.names = Some(Box::new(Register::new(read_contents)));
        }
    }

    pub fn remove(world: &mut dyn Sim) {
        if let Some(kernel) = world.kernel_mut().and_then(<dyn Any>::downcast_mut::<Kernel>) {
            kernel.names = None;
        }
    }

    pub fn of(world: &dyn Sim) -> Option<&Register> {
        world.kernel()?.downcast_ref::<Kernel>()?.names.as_deref()
    }

    /// Removes and returns the notes since the last call.
    pub fn take_notes(world: &mut dyn Sim) -> Notes {
        let kernel = world.kernel_mut().and_then(<dyn Any>::downcast_mut::<Kernel>);
        kernel
            .and_then(|it| Some(std::mem::take(&mut it.names.as_mut()?.notes)))
            .unwrap_or_default()
    }

    /// Returns the name of an item, or the name that it would get next.
    pub fn name(&self, item: Item) -> Name {
        if let Some(name) = hash(item).and_then(|hash| self.by_hash.get(&hash)) {
            return *name;
        }
        let next = |place: u64| self.rivals.get(&place).map_or(1, |count| count + 1);
        match item {
            Item::Named(name) => name,
            Item::Request { op: Op::Write { value, .. }, .. } => Name::Value(value),
            Item::Request { op: Op::Read { .. }, .. } => Name::Read(self.reads + 1),
            Item::Block { height, .. } => Name::Block { height, number: next(height) },
            Item::Attack { slot, .. } => Name::Attack(next(slot)),
            Item::Hash(_) => Name::Fake(self.fakes + 1),
        }
    }

    fn assign(&mut self, item: Item) -> Name {
        let name = self.name(item);
        let Some(hash) = hash(item).filter(|it| !self.by_hash.contains_key(it)) else {
            return name;
        };
        self.by_hash.insert(hash, name);
        match (item, name) {
            (_, Name::Read(number)) => self.reads = number,
            (_, Name::Fake(number)) => self.fakes = number,
            (_, Name::Block { height: place, number })
            | (Item::Attack { slot: place, .. }, Name::Attack(number)) => {
                self.rivals.insert(place, number);
            }
            _ => {}
        }
        name
    }

    /// Gives a new write its letter, if any is left.
    pub fn observe_client(&mut self, report: &ClientReport) {
        let ClientReport::Called { call, op: Op::Write { key, value } } = *report else { return };
        self.written.insert((key, value));
        let is_new = !self.altered_values.contains(&value);
        let write = ((call.client, call.serial), is_new.then_some(value));
        if matches!(call.client, Address::Client(_)) && self.first_writes.len() < LETTERS {
            self.first_writes.push(write);
        }
        if matches!(call.client, Address::Client(_)) && is_new && value != DELETED {
            let next = self.numbers.len() as u32 + 1;
            self.numbers.entry(value).or_insert(next);
        }
        if self.is_scripted && self.scripted_writes.len() < LETTERS {
            self.scripted_writes.push(write);
        }
    }

    /// Names what a message is about. Doing so before a fault alters the message gives the honest
    /// item the plain name.
    pub fn name_subject(&mut self, message: &dyn Any) -> Option<Name> {
        let subject = (self.read_contents)(message).filter(|it| it.has_subject)?.items.next()?;
        Some(self.assign(subject))
    }

    pub fn draft(&self, message: &dyn Any, summary: MessageSummary) -> Draft {
        let items = (self.read_contents)(message).into_iter().flat_map(|it| it.items);
        Draft { items: items.collect(), summary }
    }

    /// Notes what is false in a message that a fault has altered.
    pub fn observe_alteration(&mut self, message: Identity, honest: &Draft, altered: &Draft) {
        let Some(item) = altered.difference_from(honest) else { return };
        let name = self.assign(item);
        if let Name::Value(value) = name {
            self.altered_values.insert(value);
        }
        if self.waiting.len() == WAITING_MAX {
            self.waiting.pop_front();
        }
        self.waiting.push_back((message, name));
    }

    /// Notes what a message carries, as it is sent in the record `sent`.
    pub fn observe_send(&mut self, sent: EventId, identity: Identity, message: &dyn Any) {
        let place = self.waiting.iter().rposition(|it| it.0 == identity);
        let altered = place.and_then(|place| self.waiting.remove(place)).map(|it| it.1);
        let subject = self.name_subject(message);
        self.notes.sent.extend(altered.or(subject).map(|name| (sent, name)));
        if altered.is_none() {
            self.notes.cargo.extend(self.cargo(message).map(|it| (sent, it)));
        }
    }

    fn cargo(&self, message: &dyn Any) -> Option<Cargo> {
        let contents = (self.read_contents)(message)?;
        let mut names =
            contents.items.skip(contents.has_subject.into()).filter_map(|item| match item {
                Item::Named(Name::Field(..)) => None,
                Item::Named(name) => Some(name),
                _ => self.by_hash.get(&hash(item)?).copied(),
            });
        Some(Cargo { first: names.next()?, more: names.count() as u32 })
    }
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

impl Draft {
    /// Returns the most telling thing that this message says and the honest one does not.
    fn difference_from(&self, honest: &Draft) -> Option<Item> {
        if let Some(new) = self.items.iter().find(|it| !honest.items.contains(it)) {
            return Some(*new);
        }
        if self.summary.kind.name != honest.summary.kind.name {
            return Some(Item::Named(Name::OtherKind));
        }
        if self.items.is_empty() && !honest.items.is_empty() {
            return Some(Item::word("nothing"));
        }
        let values = self.summary.values.into_iter().zip(honest.summary.values);
        let mut fields = self.summary.kind.fields.iter().zip(values);
        let field = fields.find(|(_, (own, true_value))| own != true_value);
        let moved = || self.items.iter().zip(&honest.items).find(|(a, b)| a != b).map(|it| *it.0);
        field.map(|(field, (own, _))| Item::Named(Name::Field(field, own))).or_else(moved)
    }
}
