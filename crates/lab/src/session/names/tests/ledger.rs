//! Pairs each name that is shown with the raw data behind it. It uses none of the naming code.

use std::collections::BTreeMap;

use faultlab_protocols::protocols::common::diagram::{Body, Cell, Diagram, NONE};
use faultlab_protocols::protocols::hotstuff::HotStuff;
use faultlab_protocols::protocols::paxos::single::Paxos;
use faultlab_protocols::protocols::pbft::Pbft;
use faultlab_protocols::protocols::tendermint::Tendermint;
use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::{Address, EventId, EventKind, MessageSummary, Op, Outcome, ProcessState};

use super::text;
use crate::Session;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Thing {
    Value(u64),
    Block(u64),
    Read(u64),
    Null,
}

#[derive(Default)]
pub(super) struct Ledger {
    run: String,
    things: BTreeMap<String, Thing>,
    names: BTreeMap<Thing, String>,
    /// The trace has only a few digits of a hash. These are those of each block's name.
    short_hashes: BTreeMap<String, u64>,
    /// The name of each PBFT request, by its sequence number and those digits.
    orders: BTreeMap<[u64; 2], String>,
    carried: Vec<(EventId, Option<String>)>,
    next: u32,
}

fn field(message: &MessageSummary, name: &str) -> Option<u64> {
    message.kind.fields.iter().zip(message.values).find(|it| *it.0 == name).map(|it| it.1)
}

/// Adds an entry, unless the key has that value already. Panics if it has another.
fn agree<K: Ord + std::fmt::Debug, V: PartialEq + std::fmt::Debug>(
    run: &str,
    map: &mut BTreeMap<K, V>,
    key: K,
    value: V,
) {
    let known = map.get(&key).filter(|it| **it != value);
    assert!(known.is_none(), "{run}: {key:?} is both {known:?} and {value:?}");
    map.insert(key, value);
}

impl Ledger {
    pub(crate) fn len(&self) -> usize {
        self.things.len()
    }

    fn pair(&mut self, name: &str, thing: Thing) {
        assert!(name.is_ascii() && name.len() <= 10, "{}: {name}", self.run);
        agree(&self.run, &mut self.things, name.to_owned(), thing);
        agree(&self.run, &mut self.names, thing, name.to_owned());
    }

    fn read_message(&mut self, session: &Session, id: EventId, message: &MessageSummary) {
        let name = session.carried_name(id);
        self.carried.push((id, name.clone()));
        let label = session.message_name(id).expect("it was sent").full;
        let value = match (message.requested_op(), message.answers()) {
            (Some(Op::Write { value, .. }), _) | (_, Some(Outcome::Read(Some(value)))) => {
                if label.contains('=') || label.starts_with("value") {
                    self.pair(
                        label.rsplit(['=', ' ']).next().expect("a word"),
                        Thing::Value(value),
                    );
                }
                Some(value)
            }
            _ => field(message, "value").filter(|it| *it > 0),
        };
        if let Some(value) = value {
            return self.pair(&name.expect("it carries a value"), Thing::Value(value));
        }
        let Some(name) = name.filter(|it| !label.starts_with(it)) else { return };
        if let Some(hash) = field(message, "block") {
            agree(&self.run, &mut self.short_hashes, name, hash);
        } else if let Some(digest) =
            field(message, "digest").filter(|_| field(message, "view").is_some())
        {
            agree(&self.run, &mut self.orders, [message.values[1], digest], name);
        }
    }

    fn read_node(&mut self, session: &Session, diagram: &Diagram, node: u16) -> Option<()> {
        let (world, address) = (session.current_snapshot().driver.world(), Address::Node(node));
        let facts = diagram.facts(address);
        let fact =
            |label: &str| facts.iter().find(|it| it.label == label).map(|it| text(&it.value));
        let store = session.inspect(address, 0)?.report.store;
        let stored = |key: u64| store.iter().find(|it| it.0 == key).map(|it| Thing::Value(it.1));
        let key = facts.get(1).and_then(|it| it.label.strip_suffix(" is")?.get(1..)?.parse().ok());
        let mut pairs = vec![fact("k1 =").zip(stored(1)), fact("holds").zip(key.and_then(stored))];
        let row = match &diagram.body {
            Body::Table(table) => &table.rows[usize::from(node - 1)].1[..],
            _ => &[],
        };
        let cell = |index: usize| {
            let word = row.get(index).and_then(|it: &Cell| text(it).split(' ').next());
            word.filter(|it| !["", NONE, "done"].contains(it))
        };
        let mut blocks = Vec::new();
        if let Some(state) = NodeStates::<Paxos>::of(world).map(|it| it.state(node)) {
            let [accepted, learned] =
                [state.accepted, state.decided].map(|it| Some(Thing::Value(it?.value.value)));
            pairs.extend([cell(1).zip(accepted), fact("accepted").zip(accepted)]);
            pairs.extend([cell(2).zip(learned), fact("learned").zip(learned)]);
        } else if let Some(state) = NodeStates::<HotStuff>::of(world).map(|it| it.state(node)) {
            let locked = state.voting_state.locked.as_ref().map(|it| it.block.id());
            let decided = state.chain.last().map(|it| it.block.id());
            blocks =
                vec![cell(3).zip(locked), fact("locked").zip(locked), fact("decided").zip(decided)];
        } else if let Some(state) = NodeStates::<Tendermint>::of(world).map(|it| it.state(node)) {
            let locked = state.locked().map(|it| it.1);
            let decided = state.chain.last().map(|it| it.commit.block.id());
            blocks =
                vec![cell(3).zip(locked), fact("lock").zip(locked), fact("decided").zip(decided)];
        } else if let Some(states) = NodeStates::<Pbft>::of(world) {
            let seq = diagram.title.rsplit(' ').next()?.parse().ok()?;
            let (slot, name) = (states.state(node).slots.get(&seq), cell(1));
            let order = slot.zip(name).and_then(|(slot, _)| {
                let decided = slot.decided.as_ref().map(|it| it.digest());
                let newest = |view| slot.order(states.protocol().primary(view), view);
                let digest =
                    decided.or_else(|| (0..=states.state(node).view).rev().find_map(newest))?;
                Some((digest.0, slot.request(digest)?))
            });
            if let Some((name, (digest, request))) = name.zip(order) {
                agree(&self.run, &mut self.orders, [seq, digest % 1_000], name.to_owned());
                let thing = request.map_or(Thing::Null, |it| match it.value().1 {
                    Op::Write { value, .. } => Thing::Value(value),
                    Op::Read { .. } => Thing::Read(digest),
                });
                pairs.push(Some((name, thing)));
            }
        } else if diagram.title.contains("replicas") {
            pairs.push(cell(0).zip(key.and_then(stored)));
        }
        for (name, id) in blocks.into_iter().flatten() {
            agree(&self.run, &mut self.short_hashes, name.to_owned(), id.short());
            pairs.push(Some((name, Thing::Block(id.0))));
        }
        pairs.into_iter().flatten().for_each(|(name, thing)| self.pair(name, thing));
        Some(())
    }

    /// Reads the new messages, and the table and cards of this frame.
    pub(crate) fn read(&mut self, session: &Session, run: &str) {
        run.clone_into(&mut self.run);
        for id in (self.next..session.next_record().0).map(EventId) {
            if let Some(EventKind::Sent { detail, .. }) = session.record(id).map(|it| &it.what) {
                self.read_message(session, id, detail);
            }
        }
        self.next = session.next_record().0;
        let scene = session.snapshot();
        let Some(diagram) = session.diagram(&scene, None) else { return };
        let running = scene.nodes.iter().filter(|it| it.process_state != ProcessState::Down);
        for node in running.filter_map(|it| it.address.node()).take(9) {
            self.read_node(session, &diagram, node);
        }
    }

    /// Checks that the messages so far have kept their names.
    pub(crate) fn read_again(&self, session: &Session) {
        for (id, name) in self.carried.iter().filter(|it| it.0 < session.next_record()) {
            assert_eq!(session.carried_name(*id), *name, "{}", self.run);
        }
    }
}
