//! `ProtocolHost`, which stores all parts of a world that have protocol-specific types.
//!
//! This code is compiled once per protocol, so simulation logic belongs in the kernel instead.
//!
//! Most methods look up a handle in the outbox, and forward to the protocol. `Program` documents
//! them.

use std::sync::Arc;

use super::{HostEffect, HostEvent, MessageHandle, Program, StepContext, StepResult, TimerKey};
use crate::address::Address;
use crate::client::HealthMessage;
use crate::kernel::faults::active_on_node::SwitchOverride;
use crate::kernel::schedule::timer_map::Timers;
use crate::model::disk::{AnyDisk, Disk};
use crate::model::node_runtime_state::{ArmedTimer, CrashDurability};
use crate::protocol::outbox::Outbox;
use crate::protocol::service_events::{Exit, Rejection};
use crate::protocol::signatures::ByzantineSigner;
use crate::protocol::{
    Event, Flip, MessageSummary, NodeStatus, Protocol, Report, TimerKind, WriteId,
};
use crate::rng::{Identity, KeyedRng};
use crate::state_views::{RunningTimer, Utilisation};
use crate::time::{Instant, Span};

/// The protocol-specific state of one node instance.
#[derive(Clone, Debug)]
struct NodeInstance<P: Protocol> {
    state: P::State,
    disk: Disk<P>,
    timers: Timers<P::Timer>,
    /// This node's own copy of the protocol configuration, if a fault has overridden one of its
    /// settings.
    overridden_protocol: Option<Arc<P>>,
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
    /// The instance that booted or handled an event last.
    last_run: usize,
}

impl<P: Protocol> ProtocolHost<P> {
    /// Creates one node per disk, without starting any.
    pub(crate) fn new(protocol: P, disks: Vec<Option<P::Stable>>, rng: KeyedRng) -> Self {
        let outbox = || Outbox::new(Address::Node(1), Instant::ZERO, rng, Identity(0), WriteId(0));
        let mut instances = Vec::with_capacity(disks.len());
        for stable in disks {
            // Call `Protocol::boot` only to obtain a placeholder state, since there is no other way
            // to construct one. The placeholder is replaced when the node really starts.
            let me = Address::Node(instances.len() as u16 + 1);
            let state = protocol.boot(me, stable.as_ref(), &mut outbox());
            let disk = Disk::new(stable, CrashDurability::default());
            instances.push(NodeInstance {
                state,
                disk,
                timers: Timers::new(),
                overridden_protocol: None,
            });
        }
        ProtocolHost { protocol, instances, outbox: outbox(), last_run: 0 }
    }

    pub(crate) const fn protocol(&self) -> &P {
        &self.protocol
    }

    pub(crate) fn state(&self, instance: usize) -> &P::State {
        &self.instances[instance].state
    }

    pub(crate) fn stable(&self, instance: usize) -> Option<&P::Stable> {
        self.instances[instance].disk.stable()
    }
}

impl<P: Protocol> Program for ProtocolHost<P> {
    fn fork(&self) -> Box<dyn Program> {
        Box::new(ProtocolHost {
            protocol: self.protocol.clone(),
            instances: self.instances.clone(),
            outbox: self.outbox.fork(),
            last_run: self.last_run,
        })
    }

    fn reseed(&mut self, rng: KeyedRng) {
        self.outbox.reseed(rng);
    }

    fn boot(&mut self, at: &StepContext, effects: &mut Vec<HostEffect>) {
        self.last_run = at.instance;
        let instance = &mut self.instances[at.instance];
        self.outbox.reset(at, WriteId(0));
        let protocol = instance.overridden_protocol.as_deref().unwrap_or(&self.protocol);
        let booted = protocol.boot(at.address, instance.disk.stable(), &mut self.outbox);
        let crashed = std::mem::replace(&mut instance.state, booted);
        // A write can survive a crash without having been acknowledged. Let the protocol trace the
        // events that were waiting for such writes.
        if let Some(write_id) = instance.disk.kept_up_to() {
            protocol.report_kept_writes(&crashed, write_id, &mut self.outbox);
        }
        self.outbox.move_effects_to(effects);
    }

    fn step(
        &mut self,
        at: &StepContext,
        host_event: &HostEvent,
        effects: &mut Vec<HostEffect>,
    ) -> StepResult {
        self.last_run = at.instance;
        let instance = &mut self.instances[at.instance];
        self.outbox.reset(at, instance.disk.written());
        let event = match take_event(&mut self.outbox, host_event) {
            Ok(event) => event,
            Err(why) => {
                self.protocol.exit(&mut instance.state, why, &mut self.outbox);
                self.outbox.move_effects_to(effects);
                return StepResult { state_summary: [0; 2], read_clock: false, hit_bug: false };
            }
        };
        let protocol = instance.overridden_protocol.as_deref().unwrap_or(&self.protocol);
        protocol.step(&mut instance.state, event, &mut self.outbox);
        let NodeStatus { role, epoch, length, decided, .. } = self.protocol.glance(&instance.state);
        self.outbox.move_effects_to(effects);
        // Pack the status into two words for the run's hash. Nothing unpacks them.
        let state_summary = [epoch << 8 | role as u64, length << 32 ^ decided];
        StepResult {
            state_summary,
            read_clock: self.outbox.has_read_clock(),
            hit_bug: self.outbox.has_activated_bug(),
        }
    }

    fn depends_on_overrides(&self, at: &StepContext, host_event: &HostEvent) -> bool {
        let instance = &self.instances[at.instance];
        let Some(overridden) = instance.overridden_protocol.as_deref() else { return false };
        // Handle the event on a copy, once with and once without the overrides, and compare the
        // effects and the status.
        let try_step = |protocol: &P| {
            let mut state = instance.state.clone();
            let mut outbox = self.outbox.fork();
            outbox.reset(at, instance.disk.written());
            let event = take_event(&mut outbox, host_event).ok()?;
            protocol.step(&mut state, event, &mut outbox);
            let effects = outbox.effects.iter().map(|effect| match effect {
                HostEffect::Send { to, handle } => {
                    ComparedEffect::Send(*to, outbox.messages[handle.0].clone())
                }
                other => ComparedEffect::Other(std::mem::discriminant(other)),
            });
            Some((effects.collect::<Vec<_>>(), protocol.glance(&state)))
        };
        try_step(overridden) != try_step(&self.protocol)
    }

    fn clone_instance(&mut self, original: usize) {
        let mut instance = self.instances[original].clone();
        instance.disk.sync(instance.disk.written());
        self.instances.push(instance);
    }

    fn flip_state(&mut self, instance: usize, bit: u64) -> bool {
        P::flip(Flip::State(&mut self.instances[instance].state), bit)
    }

    fn disk(&self, instance: usize) -> &dyn AnyDisk {
        &self.instances[instance].disk
    }

    fn disk_mut(&mut self, instance: usize) -> &mut dyn AnyDisk {
        &mut self.instances[instance].disk
    }

    fn write(&mut self, instance: usize) -> WriteId {
        let delta = self.outbox.pending_writes.pop_front().expect("each save is written once");
        self.instances[instance].disk.write(delta)
    }

    fn discard_write(&mut self) {
        self.outbox.pending_writes.pop_front();
    }

    fn replies_before_fsync(&self, instance: usize) -> bool {
        self.instances[instance]
            .overridden_protocol
            .as_deref()
            .unwrap_or(&self.protocol)
            .sends_before_fsync()
    }

    fn describe(&self, handle: MessageHandle) -> MessageSummary {
        P::describe(&self.outbox.messages[handle.0])
    }

    fn message(&self, handle: MessageHandle) -> &dyn std::any::Any {
        &self.outbox.messages[handle.0]
    }

    fn take_health_message(&mut self, handle: MessageHandle) -> Option<HealthMessage> {
        P::as_health_message(&self.outbox.messages.remove(handle.0))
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
        instance: usize,
        handle: MessageHandle,
        to: Address,
        signer: &ByzantineSigner,
    ) -> bool {
        let msg = &mut self.outbox.messages[handle.0];
        let Some(lie) = self.protocol.forge(&self.instances[instance].state, msg, to, signer)
        else {
            return false;
        };
        *msg = lie;
        true
    }

    fn flip(&mut self, handle: MessageHandle, bit: u64) -> bool {
        P::flip(Flip::Msg(&mut self.outbox.messages[handle.0]), bit)
    }

    fn arm(&mut self, instance: usize, timer: TimerKey, armed: &ArmedTimer) -> bool {
        let key = &self.outbox.timer_slab[timer.0];
        let timers = &mut self.instances[instance].timers;
        let Some(existing) = timers.get_mut(key) else {
            timers.add(key.clone(), *armed);
            return true;
        };
        let reuses_queue_entry = existing.reschedule(armed);
        if reuses_queue_entry {
            self.release_timer_key(timer);
        }
        !reuses_queue_entry
    }

    fn armed(&mut self, instance: usize, timer: TimerKey) -> Option<&mut ArmedTimer> {
        self.instances[instance].timers.get_mut(&self.outbox.timer_slab[timer.0])
    }

    fn disarm(&mut self, instance: usize, timer: TimerKey) -> Option<(ArmedTimer, TimerKind)> {
        let key = &self.outbox.timer_slab[timer.0];
        Some((self.instances[instance].timers.remove(key)?, P::timer(key)))
    }

    fn timer_kind(&self, timer: TimerKey) -> TimerKind {
        P::timer(&self.outbox.timer_slab[timer.0])
    }

    fn lists_values(&self) -> bool {
        P::LISTS_VALUES
    }

    fn values_in_memory(&self, instance: usize, key: u64) -> Box<dyn Iterator<Item = u64> + '_> {
        Box::new(P::values_in_memory(self.state(instance), key))
    }

    fn values_on_disk(
        &self,
        instance: usize,
        key: u64,
        has_mirror: bool,
    ) -> Box<dyn Iterator<Item = u64> + '_> {
        let disk = &self.instances[instance].disk;
        let stable = if has_mirror { disk.intact() } else { disk.stable() };
        Box::new(stable.into_iter().flat_map(move |stable| P::values_on_disk(stable, key)))
    }

    fn set_rule(&mut self, rule: &'static str, on: bool) {
        self.outbox.rules_off.retain(|off| *off != rule);
        if !on {
            self.outbox.rules_off.push(rule);
        }
    }

    fn follows(&self, rule: &str) -> bool {
        self.outbox.follows(rule)
    }

    fn reaction(&self) -> Option<crate::Reaction> {
        self.outbox.reaction
    }

    fn disarm_all(&mut self, instance: usize) {
        self.instances[instance].timers.clear();
    }

    fn timer_keys(&mut self, instance: usize) -> Vec<TimerKey> {
        let mut keys = Vec::new();
        for (timer, _) in self.instances[instance].timers.iter() {
            keys.push(self.outbox.store_timer(timer.clone()));
        }
        keys
    }

    fn copy_key(&mut self, timer: TimerKey) -> TimerKey {
        self.outbox.store_timer(self.outbox.timer_slab[timer.0].clone())
    }

    fn release_timer_key(&mut self, timer: TimerKey) {
        self.outbox.timer_slab.remove(timer.0);
    }

    fn timers(&self, instance: usize) -> Vec<RunningTimer> {
        let mut timers = Vec::new();
        for (timer, armed) in self.instances[instance].timers.iter() {
            let name = P::timer(timer).name;
            timers.push(RunningTimer { name, started: armed.armed_at, due: armed.due });
        }
        timers
    }

    fn handle_count(&self) -> usize {
        self.outbox.messages.len() + self.outbox.timer_slab.len()
    }

    fn is_work_timer(&self, timer: TimerKey) -> bool {
        P::is_service_time(&self.outbox.timer_slab[timer.0])
    }

    fn awaited(&self, instance: usize, timer: TimerKey) -> Option<Address> {
        self.protocol.awaited_node(self.state(instance), &self.outbox.timer_slab[timer.0])
    }

    fn depends_on(&self, who: Address, target: Address) -> bool {
        self.protocol.may_depend_on(who, target)
    }

    fn is_request(&self, handle: MessageHandle) -> bool {
        // Only a request has an error response.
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

    fn override_switches(&mut self, instance: usize, overrides: &[SwitchOverride]) {
        if overrides.is_empty() {
            self.instances[instance].overridden_protocol = None;
            return;
        }
        let mut overridden = self.protocol.clone();
        for switch_override in overrides {
            switch_override.apply(overridden.switches());
        }
        self.instances[instance].overridden_protocol = Some(Arc::new(overridden));
    }

    fn switches(&self) -> Vec<(&'static str, bool)> {
        // `Protocol::switches` needs mutable access, so read the values from a clone.
        switch_values(self.protocol.clone().switches())
    }

    fn broken_invariant(&self) -> Option<(usize, &'static str)> {
        let invariant = self.protocol.broken_invariant(self.state(self.last_run))?;
        Some((self.last_run, invariant))
    }

    fn status(&self, instance: usize) -> NodeStatus {
        self.protocol.glance(self.state(instance))
    }

    fn report(&self, instance: usize, rows: usize) -> Report {
        self.protocol.report(self.state(instance), rows)
    }

    fn utilisation(&self, instance: usize) -> Option<Utilisation> {
        self.protocol.utilisation(self.state(instance))
    }
}

/// As much of an effect as `depends_on_overrides` compares.
#[derive(PartialEq)]
enum ComparedEffect<M> {
    /// A message is compared in full, with its recipient.
    Send(Address, M),
    /// Any other effect is compared only by its variant.
    Other(std::mem::Discriminant<HostEffect>),
}

fn switch_values(switches: Vec<(&'static str, &mut bool)>) -> Vec<(&'static str, bool)> {
    switches.into_iter().map(|(name, on)| (name, *on)).collect()
}

/// Converts a host event to the protocol's `Event`, taking its message or timer out of the outbox.
/// Returns `Err` for a process exit, which goes to `Protocol::exit` instead of `Protocol::step`.
#[inline]
fn take_event<P: Protocol>(
    outbox: &mut Outbox<P>,
    host_event: &HostEvent,
) -> Result<Event<P>, Exit> {
    Ok(match *host_event {
        HostEvent::Deliver { from, handle } => {
            Event::Deliver { from, msg: outbox.messages.remove(handle.0) }
        }
        HostEvent::Timeout(timer) => Event::Timeout(outbox.timer_slab.remove(timer.0)),
        HostEvent::Request { call, op } => {
            outbox.receive_request(call, op);
            Event::Request { call, op }
        }
        HostEvent::Saved(write_id) => Event::Saved(write_id),
        HostEvent::Exit(why) => return Err(why),
    })
}
