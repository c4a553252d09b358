//! Handles external inputs: injects faults, applies their primitives, heals them and changes on/off
//! settings.
//!
//! A fault's `Plan` lists *primitives*: single changes, such as cutting a link or crashing a node.
//! A fault goes through these steps:
//!
//! 1. `inject` registers it. The trace record of this step is passed around as `injected`.
//! 2. `begin_fault` schedules its primitives, at once or when its trigger event occurs.
//! 3. `apply_primitive` resolves a primitive's targets, such as "the leader", and activates it.
//!    The trace record of this step is passed around as `applied`.
//! 4. `heal` undoes all of its primitives.
//!
//! A plan can set two durations, after either of which the fault heals by itself. One counts from
//! step 1. The other counts from step 3, so it excludes any wait for a trigger or a leader.

pub(crate) mod active_on_node;
pub(crate) mod byzantine;
pub mod corruption;
pub mod disk_writes;
mod fail_fast_services;
pub(crate) mod load_surge;
pub mod misconfiguration;
pub mod stale_or_wrong_reads;

use std::sync::Arc;

use active_on_node::ActiveProcessFault;
use load_surge::ActiveSurge;
use stale_or_wrong_reads::GrayReadState;

use super::schedule::pending_event::PendingEvent;
use super::service_nodes::Degradations;
use super::{AwaitingLeader, InjectedFault, Kernel};
use crate::Span;
use crate::address::Address;
use crate::injection::fault_primitive::{
    DomainSelector, FaultId, FaultPrimitive, Lie, NodeSelector, Plan, StartCondition,
};
use crate::injection::trigger::{AwaitingTrigger, TriggerEvent};
use crate::model::failure_domains::Domain;
use crate::model::network::Overlay;
use crate::model::node_runtime_state::{HeldMessage, ProcessState};
use crate::model::work_queue::Worker;
use crate::protocol::WriteId;
use crate::trace::{CausalParent, Causes, EventId, EventKind, TraceSink};

impl Kernel {
    pub(super) fn inject(&mut self, fault: FaultId, plan: &Plan, sink: &mut TraceSink) {
        let injected = self.emit(sink, None, Causes::new, EventKind::Injected(fault));
        let state = InjectedFault {
            record: injected,
            duration: plan.duration,
            follow_ups: plan.follow_ups.clone(),
            bake_time: plan.bake_time,
            changed: Vec::new(),
        };
        self.faults.insert(fault, state);

        // A plan with a trigger starts only when that event, such as an election, occurs.
        if let Some(remaining) = plan.after {
            let plan = plan.clone();
            self.awaiting_trigger.push(AwaitingTrigger { fault, injected, remaining, plan });
        } else {
            self.begin_fault(fault, injected, plan, sink);
        }
        if let Some(duration) = plan.heal_after {
            self.queue.push(self.now + duration, PendingEvent::Heal { fault });
        }
    }

    /// Applies a fault's immediate primitives and schedules the others.
    pub(crate) fn begin_fault(
        &mut self,
        fault: FaultId,
        injected: EventId,
        plan: &Plan,
        sink: &mut TraceSink,
    ) {
        for (condition, primitive) in &plan.steps {
            match condition {
                StartCondition::After(span) if span.0 == 0 => {
                    self.apply_primitive(fault, injected, primitive, sink);
                }
                StartCondition::After(span) => {
                    let primitive = Arc::new(primitive.clone());
                    self.queue.push(
                        self.now + *span,
                        PendingEvent::ApplyPrimitive { fault, injected, primitive },
                    );
                }
                StartCondition::OnLeader => {
                    let primitive = Arc::new(primitive.clone());
                    self.awaiting_leader.push(AwaitingLeader { fault, injected, primitive });
                }
            }
        }
        // A staged rollout checks the changed nodes before each further change. Schedule one more
        // check, for after the last change.
        if let Some(bake_time) = plan.bake_time {
            let delays = plan.steps.iter().filter_map(|(condition, _)| match condition {
                StartCondition::After(span) => Some(*span),
                StartCondition::OnLeader => None,
            });
            let check_at = self.now + delays.max().unwrap_or_default() + bake_time;
            self.queue.push(check_at, PendingEvent::CheckRollout { fault, injected });
        }
    }

    /// Applies a primitive, or defers it if it needs a leader and there is none.
    pub(crate) fn apply_primitive(
        &mut self,
        fault: FaultId,
        injected: EventId,
        primitive: &FaultPrimitive,
        sink: &mut TraceSink,
    ) {
        if self.faults.get(&fault).map(|fault| fault.record) != Some(injected) {
            return; // Healed before it took effect.
        }
        // A staged rollout stops here if an earlier change has made a node unhealthy.
        if self.roll_back_if_unhealthy(fault, sink) {
            return;
        }
        let Some(primitive) = self.resolve_primitive(primitive) else {
            let primitive = Arc::new(primitive.clone());
            self.awaiting_leader.push(AwaitingLeader { fault, injected, primitive });
            return;
        };
        let primitive = Arc::new(primitive);
        let because = || Causes::from_slice(&[CausalParent::Of(injected)]);
        let what = EventKind::primitive_applied(fault, primitive.clone());
        let applied = self.emit(sink, None, because, what);
        self.writes.last_fault = Some(applied);
        self.activate(fault, applied, &primitive, sink);
        self.record_baseline(fault, &primitive, applied);
        self.start_duration(fault, applied, &primitive, sink);
        self.schedule_follow_ups(fault, injected, &primitive);
    }

    /// Schedules the fault's healing, if it has a duration that counts from its first primitive.
    /// The first call takes the duration, so calls for later primitives do nothing.
    fn start_duration(
        &mut self,
        fault: FaultId,
        applied: EventId,
        primitive: &FaultPrimitive,
        sink: &mut TraceSink,
    ) {
        let Some(state) = self.faults.get_mut(&fault) else { return };
        let Some(duration) = state.duration.take() else { return };
        // A disk fault normally takes effect at the next crash. A wipe that lasts no time is meant
        // for a node that has crashed already, so apply it now.
        if duration == Span::ZERO && primitive.is_disk_wipe() {
            let (targets, _) = primitive.groups();
            self.wipe_crashed_nodes(targets.members(), applied, sink);
        }
        self.queue.push(self.now + duration, PendingEvent::Heal { fault });
    }

    /// Schedules the fault's later stages, whose delays count from its first primitive. The first
    /// call takes them all, so calls for later primitives do nothing.
    fn schedule_follow_ups(
        &mut self,
        fault: FaultId,
        injected: EventId,
        primitive: &FaultPrimitive,
    ) {
        let Some(state) = self.faults.get_mut(&fault) else { return };
        let follow_ups = std::mem::take(&mut state.follow_ups);
        // Later stages reuse the first targets, so that a worsening fault stays on the same nodes
        // even if the leader changes.
        for (delay, mut follow_up) in follow_ups {
            let (first_targets, _) = primitive.groups();
            let (targets, _) = follow_up.groups_mut();
            *targets = first_targets.clone();
            let event =
                PendingEvent::ApplyPrimitive { fault, injected, primitive: Arc::new(follow_up) };
            self.queue.push(self.now + delay, event);
        }
    }

    /// Crashes the targets that are already down once more, so that their disks lose their data.
    fn wipe_crashed_nodes(&mut self, targets: &[Address], applied: EventId, sink: &mut TraceSink) {
        for who in targets.iter().filter(|who| who.is_node()) {
            if let Some(node) = self.nodes.get(who.index())
                && node.process_state == ProcessState::Down
            {
                self.crash(*who, applied, sink);
            }
        }
    }

    /// Puts a primitive into effect. Its targets must already be resolved to addresses.
    fn activate(
        &mut self,
        fault: FaultId,
        applied: EventId,
        primitive: &FaultPrimitive,
        sink: &mut TraceSink,
    ) {
        use FaultPrimitive::{OverrideSwitch, ReplyBeforeFsync};

        let now = self.now;
        match primitive {
            FaultPrimitive::Link { from, to, impairment } => {
                let overlay =
                    Overlay { fault, applied_at: applied, impairment: impairment.clone() };
                self.link_faults.hold(from.members(), to.members(), overlay);
            }
            FaultPrimitive::Power { node, to: process_state } => {
                let instances = node.members().iter().flat_map(|who| self.instances_of(*who));
                for who in instances.collect::<Vec<_>>() {
                    self.apply_process_fault(
                        who,
                        ActiveProcessFault { fault, applied, state: *process_state },
                        sink,
                    );
                }
            }
            FaultPrimitive::Surge { client, factor } => {
                let active = ActiveSurge { fault, applied, factor: *factor };
                self.apply_surge(client.members(), active, sink);
            }
            FaultPrimitive::Burst { client, calls } => {
                self.send_burst(client.members(), *calls, fault, applied, sink);
            }
            FaultPrimitive::Lie { node, lie } => {
                for who in node.members() {
                    self.apply_byzantine_fault(*who, node.members(), fault, applied, lie);
                }
            }
            FaultPrimitive::Corrupt { node, site, rate } => {
                for who in node.members().iter().filter(|who| who.is_node()) {
                    self.apply_corruption(*who, fault, applied, *site, *rate, sink);
                }
            }
            FaultPrimitive::Omit { node, .. }
            | FaultPrimitive::Disk { node, .. }
            | FaultPrimitive::Write { node, .. }
            | FaultPrimitive::Clock { node, .. }
            | FaultPrimitive::Service { node, .. }
            | FaultPrimitive::Gray { node, .. }
            | FaultPrimitive::Reject { node, .. }
            | FaultPrimitive::Content { node, .. }
            | FaultPrimitive::Setting { node, .. }
            | OverrideSwitch { node, .. }
            | ReplyBeforeFsync { node } => {
                let instances = node.members().iter().flat_map(|who| self.instances_of(*who));
                for who in instances.filter(|who| who.is_node()).collect::<Vec<_>>() {
                    if let Some(node) = self.nodes.get_mut(who.index()) {
                        node.activate(fault, applied, primitive, now);
                        self.apply_switch_overrides(who);
                    }
                }
            }
        }
        self.refresh_impaired();
    }

    /// Rebuilds the cached list of stopped or degraded nodes.
    pub(crate) fn refresh_impaired(&mut self) {
        let is_impaired = |node: &Address| self.nodes[node.index()].impaired_since.is_some();
        self.impaired_nodes = self.node_addresses().filter(is_impaired).collect();
    }

    /// Heals a fault by removing all its active effects.
    pub(crate) fn heal(&mut self, fault: FaultId, sink: &mut TraceSink) {
        let Some(InjectedFault { record: injected, .. }) = self.faults.remove(&fault) else {
            return;
        };
        let because = || Causes::from_slice(&[CausalParent::Of(injected)]);
        let healed = self.emit(sink, None, because, EventKind::Healed(fault));
        self.link_faults.release(fault);
        self.heal_surge(fault, healed, sink);
        self.awaiting_leader.retain(|waiting| waiting.fault != fault);
        self.awaiting_trigger.retain(|awaited| awaited.fault != fault);
        self.heal_byzantine_fault(fault, healed, sink);
        self.heal_corruption(fault);
        for instance in self.instance_addresses() {
            self.heal_on_node(instance, fault, healed, sink);
        }
        self.refresh_impaired();
    }

    fn heal_on_node(
        &mut self,
        who: Address,
        fault: FaultId,
        healed: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[who.index()];
        node.faults.remove_fault(fault);
        node.update_drift(self.now);
        if node.faults.process_faults.iter().any(|active| active.fault == fault) {
            node.faults.process_faults.retain(|active| active.fault != fault);
            self.update_process_state(who, healed, sink);
        }

        // If the fault changes which writes survive a crash, undo that change last. The code
        // above may restart the node, which must boot from the disk as the fault left it.
        let node = &mut self.nodes[who.index()];
        node.faults.durability_faults.retain(|active| active.fault != fault);
        let default_durability = self.disk.durability();
        node.durability =
            node.faults.worst_durability().map_or(default_durability, |active| active.durability);
        // No fault impairs the node any more, but a service may still be degraded by itself.
        if node.process_state == ProcessState::Up && node.faults.has_no_slowdown() {
            node.impaired_since = node.degradations.oldest();
        }
        self.complete_stalled_writes(who);
        self.apply_switch_overrides(who);
    }

    /// Sets the process state that one fault imposes on a node, replacing any that it imposed
    /// before.
    pub(super) fn apply_process_fault(
        &mut self,
        who: Address,
        active: ActiveProcessFault,
        sink: &mut TraceSink,
    ) {
        if !who.is_node() {
            return;
        }
        let Some(node) = self.nodes.get_mut(who.index()) else { return };
        node.faults.process_faults.retain(|old| old.fault != active.fault);
        if active.state != ProcessState::Up {
            node.faults.process_faults.push(active);
        }
        self.update_process_state(who, active.applied, sink);
    }

    /// Moves a node to the process state that its active faults impose. Down overrides paused,
    /// which overrides up.
    pub(super) fn update_process_state(
        &mut self,
        who: Address,
        because: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &self.nodes[who.index()];
        let before = node.process_state;
        let after = node.faults.process_state();
        if before == after {
            return;
        }
        let causes = || Causes::from_slice(&[CausalParent::Of(because)]);
        let id = self.emit(sink, Some(who), causes, EventKind::StateChanged(after));
        if self.is_service_graph {
            self.supervise(who, before, after, id, sink);
        }
        let node = &mut self.nodes[who.index()];
        let stopped_by = node.impaired_by();
        node.process_state = after;
        node.impaired_since = if after == ProcessState::Up {
            node.degradations.oldest()
        } else {
            Some((self.now, id))
        };
        if after == ProcessState::Down {
            self.crash(who, id, sink);
        }
        if before == ProcessState::Down {
            self.reboot(who, id, sink);
        } else if before == ProcessState::Paused && after == ProcessState::Up {
            self.requeue_inbox(who, stopped_by);
        }
    }

    /// Starts a node after a crash. It goes down again if it finds its disk corrupted.
    fn reboot(&mut self, who: Address, restarted: EventId, sink: &mut TraceSink) {
        let can_boot = self.check_disk_at_boot(who, sink);
        if !can_boot {
            // The failed check has added a process fault, which takes the node down.
            return self.update_process_state(who, restarted, sink);
        }
        let node = &mut self.nodes[who.index()];
        // `crash` raised the incarnation too. Raising it again invalidates events scheduled while
        // the node was down, such as an automatic restart that is no longer needed.
        node.incarnation += 1;
        let damaged_by = node.lost_writes.take().or(node.state_corrupted_by);
        let mut causes = Causes::from_slice(&[CausalParent::Of(restarted)]);
        causes.extend(damaged_by.map(CausalParent::Of));
        self.start_node(who, causes, sink);
        // Some faults wait for a restart before they begin.
        self.count_trigger(TriggerEvent::Returns);
    }

    /// Discards a node's volatile state, and the writes that its disk's durability mode loses in a
    /// crash.
    fn crash(&mut self, who: Address, crashed: EventId, sink: &mut TraceSink) {
        self.program.disarm_all(who.index());
        let node = &mut self.nodes[who.index()];
        node.stalled_writes.clear();
        for active in &mut node.faults.content_faults {
            active.cache = GrayReadState::default();
        }
        node.missed_messages.clear();
        node.degradations = Degradations::default();
        // Invalidate the crashed process's pending events, such as the completion of an fsync.
        node.incarnation += 1;
        let unsent = std::mem::take(&mut node.held_messages);
        let inbox = std::mem::take(&mut node.inbox);
        let workers = std::mem::take(&mut node.workers);

        self.crash_disk(who, crashed, sink);

        for HeldMessage { envelope, .. } in unsent {
            self.record_missed_message(envelope.to, crashed, who);
            self.discard_payload(envelope.payload);
        }
        for pending in inbox.iter().chain(workers.iter().flat_map(Worker::iter)) {
            self.discard(pending);
        }
    }

    /// Drops the writes that do not survive a crash, and records their loss.
    fn crash_disk(&mut self, who: Address, crashed: EventId, sink: &mut TraceSink) {
        let node = &mut self.nodes[who.index()];
        let lost_writes = self.program.disk_mut(who.index()).crash_in(node.durability, self.now);
        node.last_write = WriteId(0);
        node.last_synced = WriteId(0);
        node.last_delayed_write = WriteId(0);
        node.sync_due = self.now;
        if lost_writes == 0 {
            return self.plan_search(who, crashed);
        }

        let mut causes = Causes::from_slice(&[CausalParent::Of(crashed)]);
        if let Some(disk_fault) = node.faults.worst_durability() {
            causes.push(CausalParent::Of(disk_fault.applied));
        }
        let loss = self.emit(sink, Some(who), || causes, EventKind::Forgot { writes: lost_writes });
        self.nodes[who.index()].lost_writes = Some(loss);
        self.plan_search(who, loss);
    }

    /// Requeues the events that arrived while a node was paused, in arrival order. If the
    /// `timers_first` setting is on, expired timers go before messages.
    fn requeue_inbox(&mut self, who: Address, paused_by: Option<EventId>) {
        let timers_first = self.safeguards.timers_first;
        let node = &mut self.nodes[who.index()];
        let mut inbox = std::mem::take(&mut node.inbox);
        if timers_first {
            let is_message =
                |pending: &PendingEvent| !matches!(pending, PendingEvent::Timer { .. });
            inbox.make_contiguous().sort_by_key(is_message);
        }
        for pending in inbox {
            if let PendingEvent::Timer { timer, .. } = pending {
                let Some(armed) = self.program.armed(who.index(), timer) else {
                    self.program.release_timer_key(timer);
                    continue;
                };
                armed.scheduled_for = self.now;
                armed.delayed_by = paused_by;
            }
            self.queue.push(self.now, pending);
        }
        self.resume_workers(who);
    }

    /// Changes an on/off setting, and traces the change if the setting exists.
    pub(crate) fn set_switch(&mut self, switch: &'static str, on: bool, sink: &mut TraceSink) {
        // The protocol, the kernel and the clients may share a setting's name, so pass it to all.
        let mut exists = self.program.set(switch, on);
        exists |= self.set_safeguard(switch, on);
        exists |= self.queueing.set(switch, on);
        exists |= self.set_rollout_checks(switch, on);
        if self.rules.contains(&switch) {
            self.program.set_rule(switch, on);
            exists = true;
        }
        // A node with overridden settings has its own copy of all of them, which must be rebuilt.
        for instance in self.instance_addresses() {
            self.apply_switch_overrides(instance);
        }
        for host in &mut self.client_hosts {
            exists |= host.client.set(switch, on);
        }
        if exists {
            self.emit(sink, None, Causes::new, EventKind::Switched { switch, on });
        }
    }

    /// Replaces the node selectors of a fault primitive, such as "the leader", with addresses.
    /// Returns `None` if a selector needs a leader and there is none.
    fn resolve_primitive(&self, primitive: &FaultPrimitive) -> Option<FaultPrimitive> {
        let mut primitive = primitive.clone();
        let (first, second) = primitive.groups_mut();
        for target in std::iter::once(first).chain(second) {
            *target = NodeSelector::Only(self.resolve_selector(target)?);
        }
        if let FaultPrimitive::Lie { node, lie } = &mut primitive {
            *lie = self.resolve_byzantine(lie, node.members())?;
        }
        Some(primitive)
    }

    /// Returns a copy of `lie` in which each selector of deceived peers, such as "half of the other
    /// nodes", is resolved to concrete addresses.
    fn resolve_byzantine(&self, lie: &Lie, byzantine_nodes: &[Address]) -> Option<Lie> {
        let resolve = |target: &NodeSelector| match target {
            NodeSelector::OtherHalf => {
                let others: Vec<Address> =
                    self.node_addresses().filter(|who| !byzantine_nodes.contains(who)).collect();
                // Take the higher-numbered half, rounded down: 2 of 5 nodes.
                Some(NodeSelector::Only(others[others.len() - others.len() / 2..].to_vec()))
            }
            other => self.resolve_selector(other).map(NodeSelector::Only),
        };
        Some(match lie {
            Lie::Forge { kind, to: None } => Lie::Forge { kind: *kind, to: None },
            Lie::Forge { kind, to: Some(to) } => Lie::Forge { kind: *kind, to: Some(resolve(to)?) },
            Lie::Equivocate { second } => Lie::Equivocate { second: resolve(second)? },
            Lie::Withhold { from } => Lie::Withhold { from: resolve(from)? },
            Lie::Replay { rate } => Lie::Replay { rate: *rate },
        })
    }

    /// Returns the addresses that a selector means now, or `None` if it must wait for a leader.
    fn resolve_selector(&self, target: &NodeSelector) -> Option<Vec<Address>> {
        let nodes = self.node_addresses();
        Some(match target {
            // This has a meaning only relative to Byzantine nodes. See `resolve_byzantine`.
            NodeSelector::OtherHalf => Vec::new(),
            NodeSelector::Only(these) => these.clone(),
            NodeSelector::Leader => vec![self.leader()?],
            NodeSelector::NotLeader => {
                let leader = self.leader()?;
                nodes.filter(|who| *who != leader).collect()
            }
            // The bridge is the lowest-numbered node other than the leader. It stays connected to
            // both sides of a partition, so it is skipped.
            NodeSelector::BeyondBridge => {
                let leader = self.leader()?;
                nodes.filter(|who| *who != leader).skip(1).collect()
            }
            NodeSelector::Chosen(choice) => self.resolve_choice(*choice)?,
            NodeSelector::Unchosen(choice) => {
                let chosen = self.resolve_choice(*choice)?;
                nodes.filter(|who| !chosen.contains(who)).collect()
            }
            NodeSelector::Nodes => nodes.collect(),
            NodeSelector::Domain(domain, of) => self.resolve_domain(*domain, of)?,
            NodeSelector::Outside(domain, of) => {
                let inside = self.resolve_domain(*domain, of)?;
                nodes.filter(|who| !inside.contains(who)).collect()
            }
            NodeSelector::Clients => (1..=self.client_count).map(Address::Client).collect(),
        })
    }

    /// Returns the nodes in a failure domain, such as a zone, which `of` identifies by its name or
    /// by a member.
    fn resolve_domain(&self, domain: Domain, of: &DomainSelector) -> Option<Vec<Address>> {
        let nodes = self.node_count as u16;
        Some(match of {
            DomainSelector::Name(name) => self.topology.named(domain, name, nodes),
            DomainSelector::Nodes(target) => self.topology.sharing(domain, target, nodes),
            DomainSelector::Leader => self.topology.sharing(domain, &[self.leader()?], nodes),
        })
    }

    /// Returns the leader with the highest epoch among the nodes that are not down.
    pub(crate) fn leader(&self) -> Option<Address> {
        let is_alive =
            |node: &Address| self.nodes[node.index()].process_state != ProcessState::Down;
        let status = |node: &Address| self.program.status(node.index());
        let leaders =
            self.node_addresses().filter(|node| is_alive(node) && status(node).role.is_leading());
        leaders.max_by_key(|node| (status(node).epoch, std::cmp::Reverse(node.index())))
    }
}
