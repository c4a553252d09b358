//! `ProtocolHost`, which stores all parts of a world that have protocol-specific types.
//!
//! This code is compiled once per protocol, so simulation logic belongs in the kernel instead.

use std::sync::Arc;

use super::{HostEffect, HostEvent, MessageHandle, Program, StepContext, StepResult, TimerKey};
use crate::sim::address::Address;
use crate::sim::client::HealthMessage;
use crate::sim::kernel::faults::active::SwitchOverride;
use crate::sim::kernel::schedule::timers::Timers;
use crate::sim::model::disk::{Disk, Drive};
use crate::sim::model::node::{Armed, CrashDurability};
use crate::sim::protocol::outbox::Outbox;
use crate::sim::protocol::service_events::Rejection;
use crate::sim::protocol::signatures::ByzantineSigner;
use crate::sim::protocol::{
    Event, Flip, MessageSummary, NodeStatus, Protocol, Report, TimerKind, WriteId,
};
use crate::sim::rng::{Identity, KeyedRng};
use crate::sim::snapshot::{RunningTimer, Utilisation};
use crate::sim::time::{Instant, Span};

/// The protocol-specific state of one node instance.
#[derive(Clone, Debug)]
struct NodeInstance<P: Protocol> {
    state: P::State,
    disk: Disk<P>,
    timers: Timers<P::Timer>,
    /// This node's own copy of the protocol configuration, if a fault has overridden one of its
    /// settings.
    own: Option<Arc<P>>,
}

/// Stores everything that has a protocol-specific type: the configuration, each node's state, and
/// the messages and timers that the kernel refers to by handle.
#[derive(Debug)]
pub(crate) struct ProtocolHost<P: Protocol> {
    protocol: P,
    instances: Vec<NodeInstance<P>>,
    /// Collects the effects of each handled event, and is reused to avoid allocation. Also stores
    /// the messages and timer keys that the kernel's handles refer to.
    outbox: Outbox<P>,
}

impl<P: Protocol> ProtocolHost<P> {
    /// Creates one node per disk, without starting any.
    pub fn new(protocol: P, disks: Vec<Option<P::Stable>>, rng: KeyedRng) -> Self {
        let outbox = || Outbox::new(Address::Node(1), Instant::ZERO, rng, Identity(0), WriteId(0));
        let mut instances = Vec::with_capacity(disks.len());
        for stable in disks {
            // Call `boot` only to obtain a placeholder state, since there is no other way to
            // construct one. The state is replaced when the node really starts.
            let me = Address::Node(instances.len() as u16 + 1);
            let state = protocol.boot(me, stable.as_ref(), &mut outbox());
            let disk = Disk::new(stable, CrashDurability::default());
            instances.push(NodeInstance { state, disk, timers: Timers::new(), own: None });
        }
        ProtocolHost { protocol, instances, outbox: outbox() }
    }

    pub fn state(&self, body: usize) -> &P::State {
        &self.instances[body].state
    }
}

impl<P: Protocol> Program for ProtocolHost<P> {
    fn fork(&self) -> Box<dyn Program> {
        let (protocol, instances) = (self.protocol.clone(), self.instances.clone());
        Box::new(ProtocolHost { protocol, instances, outbox: self.outbox.fork() })
    }

    fn reseed(&mut self, rng: KeyedRng) {
        self.outbox.reseed(rng);
    }

    fn boot(&mut self, at: &StepContext, wants: &mut Vec<HostEffect>) {
        let body = &mut self.instances[at.body];
        self.outbox.reuse(at, WriteId(0));
        let protocol = body.own.as_deref().unwrap_or(&self.protocol);
        body.state = protocol.boot(at.name, body.disk.stable(), &mut self.outbox);
        self.outbox.hand_over(wants);
    }

    fn step(
        &mut self,
        at: &StepContext,
        told: &HostEvent,
        wants: &mut Vec<HostEffect>,
    ) -> StepResult {
        let body = &mut self.instances[at.body];
        self.outbox.reuse(at, body.disk.written());
        let event = match *told {
            HostEvent::Deliver { from, handle } => {
                Event::Deliver { from, msg: self.outbox.messages.remove(handle.0) }
            }
            HostEvent::Timeout(timer) => Event::Timeout(self.outbox.keys.remove(timer.0)),
            HostEvent::Request { call, op } => {
                self.outbox.receive_request(call, op);
                Event::Request { call, op }
            }
            HostEvent::Saved(write_id) => Event::Saved(write_id),
            HostEvent::Exit(why) => {
                self.protocol.exit(&mut body.state, why, &mut self.outbox);
                self.outbox.hand_over(wants);
                return StepResult { bits: [0; 2], read_clock: false, hit_bug: false };
            }
        };
        let protocol = body.own.as_deref().unwrap_or(&self.protocol);
        protocol.step(&mut body.state, event, &mut self.outbox);
        let NodeStatus { role, epoch, length, decided, .. } = self.protocol.glance(&body.state);
        self.outbox.hand_over(wants);
        let bits = [epoch << 8 | role as u64, length << 32 ^ decided];
        StepResult {
            bits,
            read_clock: self.outbox.has_read_clock(),
            hit_bug: self.outbox.has_hit_bug(),
        }
    }

    fn grow(&mut self, like: usize) {
        let mut body = self.instances[like].clone();
        body.disk.sync(body.disk.written());
        self.instances.push(body);
    }

    fn flip_state(&mut self, body: usize, bit: u64) -> bool {
        P::flip(Flip::State(&mut self.instances[body].state), bit)
    }

    fn disk(&self, body: usize) -> &dyn Drive {
        &self.instances[body].disk
    }

    fn disk_mut(&mut self, body: usize) -> &mut dyn Drive {
        &mut self.instances[body].disk
    }

    fn write(&mut self, body: usize) -> WriteId {
        let delta = self.outbox.saves.pop_front().expect("each save is written once");
        self.instances[body].disk.write(delta)
    }

    fn unwrite(&mut self) {
        self.outbox.saves.pop_front();
    }

    fn speaks_first(&self, body: usize) -> bool {
        self.instances[body].own.as_deref().unwrap_or(&self.protocol).speaks_first()
    }

    fn describe(&self, handle: MessageHandle) -> MessageSummary {
        P::describe(&self.outbox.messages[handle.0])
    }

    fn aside(&mut self, handle: MessageHandle) -> Option<HealthMessage> {
        P::aside(&self.outbox.messages.remove(handle.0))
    }

    fn copy(&mut self, handle: MessageHandle) -> MessageHandle {
        let msg = self.outbox.messages[handle.0].clone();
        MessageHandle(self.outbox.messages.insert(msg))
    }

    fn discard(&mut self, handle: MessageHandle) {
        self.outbox.messages.remove(handle.0);
    }

    fn forge(
        &mut self,
        body: usize,
        handle: MessageHandle,
        to: Address,
        signer: &ByzantineSigner,
    ) -> bool {
        let msg = &mut self.outbox.messages[handle.0];
        let Some(lie) = self.protocol.forge(&self.instances[body].state, msg, to, signer) else {
            return false;
        };
        *msg = lie;
        true
    }

    fn flip(&mut self, handle: MessageHandle, bit: u64) -> bool {
        P::flip(Flip::Msg(&mut self.outbox.messages[handle.0]), bit)
    }

    fn arm(&mut self, body: usize, timer: TimerKey, armed: &Armed) -> bool {
        let key = &self.outbox.keys[timer.0];
        let timers = &mut self.instances[body].timers;
        let Some(known) = timers.get_mut(key) else {
            timers.add(key.clone(), *armed);
            return true;
        };
        let keeps_place = known.move_to(armed);
        if keeps_place {
            self.forget(timer);
        }
        !keeps_place
    }

    fn armed(&mut self, body: usize, timer: TimerKey) -> Option<&mut Armed> {
        self.instances[body].timers.get_mut(&self.outbox.keys[timer.0])
    }

    fn disarm(&mut self, body: usize, timer: TimerKey) -> Option<(Armed, TimerKind)> {
        let key = &self.outbox.keys[timer.0];
        Some((self.instances[body].timers.remove(key)?, P::timer(key)))
    }

    fn disarm_all(&mut self, body: usize) {
        self.instances[body].timers.clear();
    }

    fn timer_keys(&mut self, body: usize) -> Vec<TimerKey> {
        let mut keys = Vec::new();
        for (timer, _) in self.instances[body].timers.iter() {
            keys.push(self.outbox.key(timer.clone()));
        }
        keys
    }

    fn copy_key(&mut self, timer: TimerKey) -> TimerKey {
        self.outbox.key(self.outbox.keys[timer.0].clone())
    }

    fn forget(&mut self, timer: TimerKey) {
        self.outbox.keys.remove(timer.0);
    }

    fn timers(&self, body: usize) -> Vec<RunningTimer> {
        let mut timers = Vec::new();
        for (timer, armed) in self.instances[body].timers.iter() {
            let name = P::timer(timer).name;
            timers.push(RunningTimer { name, started: armed.since, due: armed.due });
        }
        timers
    }

    fn kept(&self) -> usize {
        self.outbox.messages.len() + self.outbox.keys.len()
    }

    fn works(&self, timer: TimerKey) -> bool {
        P::works(&self.outbox.keys[timer.0])
    }

    fn awaited(&self, body: usize, timer: TimerKey) -> Option<Address> {
        self.protocol.awaited(self.state(body), &self.outbox.keys[timer.0])
    }

    fn needs(&self, who: Address, target: Address) -> bool {
        self.protocol.needs(who, target)
    }

    fn is_request(&self, handle: MessageHandle) -> bool {
        P::rejection(&self.outbox.messages[handle.0], Rejection::Error).is_some()
    }

    fn rejection(&mut self, handle: MessageHandle, how: Rejection) -> Option<MessageHandle> {
        let response = P::rejection(&self.outbox.messages[handle.0], how)?;
        Some(MessageHandle(self.outbox.messages.insert(response)))
    }

    fn hang_limit(&self, who: Address) -> Option<Span> {
        self.protocol.hang_limit(who)
    }

    fn set(&mut self, switch: &str, on: bool) -> bool {
        self.protocol.set(switch, on)
    }

    fn turn(&mut self, body: usize, turns: &[SwitchOverride]) {
        if turns.is_empty() {
            self.instances[body].own = None;
            return;
        }
        let mut own = self.protocol.clone();
        for turn in turns {
            turn.apply(own.switches());
        }
        self.instances[body].own = Some(Arc::new(own));
    }

    fn switches(&self) -> Vec<(&'static str, bool)> {
        switch_values(self.protocol.clone().switches())
    }

    fn glance(&self, body: usize) -> NodeStatus {
        self.protocol.glance(self.state(body))
    }

    fn report(&self, body: usize, rows: usize) -> Report {
        self.protocol.report(self.state(body), rows)
    }

    fn pressure(&self, body: usize) -> Option<Utilisation> {
        self.protocol.pressure(self.state(body))
    }
}

fn switch_values(switches: Vec<(&'static str, &mut bool)>) -> Vec<(&'static str, bool)> {
    switches.into_iter().map(|(name, on)| (name, *on)).collect()
}
