//! The state and transitions of one node in a model.

use std::collections::BTreeSet;
use std::hash::Hash;

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{
    Address, Effect, Event, EventKind, Instant, Outbox, Outcome, Protocol, WriteId,
};

use crate::hashed_value::Shared;
use crate::model::ModelSpec;
use crate::oracle_state::{Said, is_relevant};

/// A node's volatile state (if it is running), disk and armed timers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member<P: Protocol> {
    pub state: Option<P::State>,
    pub disk: Option<P::Stable>,
    pub armed: BTreeSet<P::Timer>,
}

impl<P: Protocol> Member<P> {
    /// Creates a node that has never been started.
    pub fn blank() -> Member<P> {
        Member { state: None, disk: None, armed: BTreeSet::new() }
    }

    /// Returns the node's state after a crash. If `wipes_disk` is set, the disk is lost too.
    pub fn crashed(&self, wipes_disk: bool) -> Member<P> {
        let disk = self.disk.clone().filter(|_| !wipes_disk);
        Member { disk, ..Member::blank() }
    }
}

/// The result of one node handling one event: its new state and its outputs.
#[derive(Debug)]
pub struct Turn<P: Protocol> {
    pub member: Shared<Member<P>>,
    pub sent: Vec<(u16, Shared<P::Msg>)>,
    /// The emitted events that are relevant to an oracle.
    pub events: Shared<Vec<Said>>,
    /// Whether the node acknowledged a client's write.
    pub answered: bool,
}

impl<P: Protocol + Hash> Turn<P> {
    /// Boots a node from the disk in `member`. `name` is the node's number.
    pub fn boot(checked: &ModelSpec<P>, name: u16, member: &Member<P>) -> Turn<P> {
        let mut out = outbox(name);
        let mut member = member.clone();
        let me = Address::Node(name);
        member.state = Some(checked.protocol.boot(me, member.disk.as_ref(), &mut out));
        Turn::apply_effects(checked, name, member, out)
    }

    /// Passes an event to one node and returns the result, or `None` if the node is down. `name` is
    /// the node's number and `member` is its state before the event.
    pub fn step(
        checked: &ModelSpec<P>,
        name: u16,
        member: &Member<P>,
        event: Event<P>,
    ) -> Option<Turn<P>> {
        let mut member = member.clone();
        let out = step(checked, name, member.state.as_mut()?, event);
        Some(Turn::apply_effects(checked, name, member, out))
    }

    /// Applies the effects that a node produced for one event. Disk writes complete at once, so the
    /// effects of their completion events are applied too.
    fn apply_effects(
        checked: &ModelSpec<P>,
        name: u16,
        mut member: Member<P>,
        mut out: Outbox<P>,
    ) -> Turn<P> {
        let (mut sent, mut events, mut answered) = (Vec::new(), Vec::new(), false);
        // A response waits for the disk, so it comes after the notes that wait for it too.
        let mut responses = Vec::new();
        loop {
            let mut saves = 0;
            for effect in out.drain() {
                match effect {
                    Effect::Send { to, msg } => {
                        let to = to.node().expect("nodes send to nodes");
                        sent.push((to, Shared::new(msg)));
                    }
                    Effect::Answer { call, outcome } => {
                        answered |= outcome == Outcome::Written;
                        responses.extend(checked.response(call, outcome));
                    }
                    Effect::Save(delta) => {
                        P::persist(member.disk.get_or_insert_default(), &delta);
                        saves += 1;
                    }
                    Effect::Arm(timer, _) => {
                        member.armed.insert(timer);
                    }
                    Effect::Disarm(timer) => {
                        member.armed.remove(&timer);
                    }
                    Effect::Note(note) if is_relevant(&checked.properties, &note) => {
                        events.push((Some(Address::Node(name)), EventKind::Noted(note)));
                    }
                    Effect::Note(_) => {}
                }
            }
            let Some(state) = member.state.as_mut().filter(|_| saves > 0) else { break };
            out = step(checked, name, state, Event::Saved(WriteId(saves)));
        }
        events.extend(responses);
        Turn { member: Shared::new(member), sent, events: Shared::new(events), answered }
    }
}

fn step<P: Protocol>(
    checked: &ModelSpec<P>,
    name: u16,
    state: &mut P::State,
    event: Event<P>,
) -> Outbox<P> {
    let mut out = outbox(name);
    if let Event::Request { call, op } = event {
        out.receive_request(call, op);
    }
    checked.protocol.step(state, event, &mut out);
    (checked.erase_state)(state);
    out
}

/// Creates an outbox for handling one event. Write IDs start from zero in every outbox, which is
/// safe because a model completes all disk writes before the next event.
fn outbox<P: Protocol>(name: u16) -> Outbox<P> {
    Outbox::new(Address::Node(name), Instant::ZERO, KeyedRng::new(0), Identity(0), WriteId(0))
}
