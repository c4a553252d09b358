//! Read-only access to a session's state at its current position.
//!
//! The *position* is the point in the run that the user is viewing. After a rewind, the branch's
//! history continues beyond it, so most queries cut the history off there. Other terms:
//!
//! - The *trace* is the list of a run's events, each stored as a `Record`.
//! - An *oracle* checks a property of the run, and raises a *finding* when it is violated.
//! - A *service graph* is a scenario of services that call each other, instead of a cluster that
//!   runs a protocol.

use faultlab_protocols::oracles::finding_facts::Evidence;
use faultlab_protocols::oracles::{Finding, OracleSet, Signal, Verdict};
use faultlab_protocols::protocols::mesh::WORK_TIMER;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::names::Name;
use faultlab_sim::state_views::RunningTimer;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, Inspection, Instant, ProtocolEvent, Reaction, Record,
    Utilisation, WorldSnapshot,
};

use super::Session;
use super::backlogs::Backlog;
use super::command::{Fault, FaultStatus};
use super::fault_log::{FaultHistory, StateChange};
use super::milestone::Milestone;
use super::recorded_branch::StatusChange;
use super::request_log::RequestLog;
use super::service_samples::Samples;
use super::silent_stalls::SilentStall;
use super::track_service_calls::CallMeter;
use crate::service_levels::{ObjectiveResult, Recorder, ServiceLevels};

impl Session {
    /// Returns a snapshot of the world at the current position.
    pub fn snapshot(&self) -> WorldSnapshot {
        let mut scene = self.world().scene();
        scene.now = self.clock;
        scene
    }

    /// Returns the internal state of one node.
    pub fn inspect(&self, who: Address, rows: usize) -> Option<Inspection> {
        self.world().inspect(who, rows)
    }

    /// Lists a node's running timers in order of expiry.
    pub fn timers(&self, who: Address) -> Vec<RunningTimer> {
        self.world().timers(who)
    }

    /// Returns the running instance of a service that is the next to finish its own work on a
    /// request, with the timer of that work.
    pub fn next_work(&self, scene: &WorldSnapshot) -> Option<(Address, RunningTimer)> {
        // Only the instances in a service graph have work timers.
        if !self.scenario.is_service_graph() {
            return None;
        }
        scene
            .nodes
            .iter()
            .filter(|node| node.is_running())
            .filter_map(|node| Some((node.address, self.work_timer(node.address)?)))
            .min_by_key(|(_, timer)| timer.due)
    }

    fn work_timer(&self, instance: Address) -> Option<RunningTimer> {
        self.timers(instance).into_iter().find(|timer| timer.name == WORK_TIMER)
    }

    /// Returns the finished client requests of the current branch, including those that finish
    /// after the current position.
    pub fn requests(&self) -> &RequestLog {
        &self.current.history.requests
    }

    /// Returns the recorder of success rates and latencies for the current branch, if the scenario
    /// is a service graph. Pass it [`Session::clock`] to measure up to the current position.
    pub fn service_levels(&self) -> Option<&Recorder> {
        let recorder = self.current.history.service_levels.as_ref()?;
        self.scenario.is_service_graph().then_some(recorder)
    }

    /// Returns the service levels up to the current position, if the scenario has an SLO.
    pub fn slo_levels(&self) -> Option<ServiceLevels> {
        if self.scenario.slo.is_empty() {
            return None;
        }
        let recorder = self.current.history.service_levels.as_ref()?;
        Some(recorder.levels(self.clock))
    }

    /// Checks each of the scenario's objectives up to the current position.
    pub fn objectives(&self) -> Vec<ObjectiveResult> {
        let Some(levels) = self.slo_levels() else { return Vec::new() };
        levels.check_objectives(&self.scenario.slo)
    }

    /// Returns the per-second samples of a service graph up to the current position. The list is
    /// empty if the scenario is not a service graph.
    pub(crate) fn samples(&self) -> Samples {
        let Some(meter) = &self.current_snapshot().meter else { return Samples::new() };
        meter.samples_until(self.clock)
    }

    /// Returns the per-second samples of a service graph for the whole branch, including those
    /// after the current position.
    pub fn samples_ahead(&self) -> Samples {
        let Some(meter) = &self.current.frontier.meter else { return Samples::new() };
        meter.samples_until(self.frontier().at.max(self.clock))
    }

    /// Returns statistics on recent calls between services at the current position, or `None` if
    /// the scenario is not a service graph.
    pub fn call_meter(&self) -> Option<&CallMeter> {
        self.current_snapshot().meter.as_ref().map(|meter| &meter.calls)
    }

    /// Returns a node's utilisation, or `None` if it is not a service instance.
    pub fn utilisation(&self, who: Address) -> Option<Utilisation> {
        self.world().utilisation(who)
    }

    /// Returns the trace record `id`, if it precedes the current position and is still in memory.
    #[inline] // A frame can scan thousands of records.
    pub fn record(&self, id: EventId) -> Option<&Record> {
        if id >= self.next_record() {
            return None;
        }
        // After a rewind to records that were evicted, `regenerated` holds replayed copies.
        match self.regenerated.first() {
            Some(first) if id >= first.id => self.regenerated.get((id.0 - first.id.0) as usize),
            _ => self.current.history.trace.get(id),
        }
    }

    /// Returns the id that the next record will have.
    #[inline]
    pub fn next_record(&self) -> EventId {
        self.current_snapshot().next_record()
    }

    /// Iterates over the in-memory trace records up to the session's current position, newest
    /// first.
    pub fn newest_records(&self) -> impl Iterator<Item = &Record> {
        let next = self.next_record().0;
        (0..next).rev().map_while(move |id| self.record(EventId(id)))
    }

    /// Returns the id of the oldest record that is available without replaying.
    pub fn memory_begins(&self) -> EventId {
        match self.regenerated.first() {
            Some(record) => record.id,
            None => self.current.history.trace.first(),
        }
    }

    /// Pairs a finding with the trace records that it cites as evidence, so that callers can look
    /// up details such as the nodes involved.
    pub fn evidence<'a>(&'a self, finding: &'a Finding) -> Evidence<'a> {
        let trace = &self.current.history.trace;
        let mut evidence =
            Evidence::of(finding, |id| self.record(id).or_else(|| trace.evidence(id)));
        // If the protocol decides a single value, list the values that reached a quorum.
        if self.facts().decides_once {
            let values = finding.evidence.iter().filter_map(|id| self.chosen_value(*id));
            evidence.chosen = Some(values.map(|value| self.names().value(value)).collect());
        }
        evidence.lone_decider = self.lone_decider(&evidence.records);
        evidence
    }

    /// Returns the node that made both of two conflicting decisions, as one may after losing its
    /// disk. Returns `None` if another node decided the same log slot in between. The evidence
    /// cites only the first node to decide, so the others have to be found in the trace.
    fn lone_decider(&self, evidence: &[&Record]) -> Option<Address> {
        let [first, second] = evidence else { return None };
        let slot = decided_slot(first)?;
        if decided_slot(second) != Some(slot) || first.who != second.who {
            return None;
        }

        let mut between = (first.id.0..second.id.0).map_while(|id| self.record(EventId(id)));
        let has_other_decider =
            between.any(|record| record.who != first.who && decided_slot(record) == Some(slot));
        if has_other_decider { None } else { first.who }
    }

    /// Returns the value decided in a record, if the node counted a quorum for it. A node that is
    /// only told of a decision may have been told a false one.
    pub(super) fn chosen_value(&self, decision: EventId) -> Option<u64> {
        let decision = self.record(decision)?;
        let EventKind::Noted(ProtocolEvent::Decided { .. }) = decision.what else { return None };
        // Follow the causes back: the decision was caused by the arrival of a message, and the
        // arrival by its sending. The arrival has the vote count, and the sending has the value.
        let arrival = self.record(decision.because.first()?.id())?;
        let sending = arrival.because.first()?.id();

        let Reaction::Counts { have, needed, .. } = self.reaction(arrival.id)? else { return None };
        let Name::Value(value) = self.carried(sending)? else { return None };
        (have >= needed).then_some(value)
    }

    /// Iterates over the oracles' signals (findings raised or cleared) up to the current position,
    /// oldest first. Findings that their oracle has since retracted are left out.
    pub fn signals(&self) -> impl Iterator<Item = &Signal> {
        let next = self.next_record();
        let retracted = self.oracles().retracted();
        let so_far =
            self.current.history.signals.iter().take_while(move |signal| signal.event() < next);
        so_far.filter(move |signal| !retracted.contains(&signal.property()))
    }

    /// Iterates over the findings that oracles raised or cleared before the trace record `end`,
    /// newest first.
    pub fn signals_before(&self, end: EventId) -> impl Iterator<Item = &Signal> {
        self.current.history.signals.iter().rev().skip_while(move |signal| signal.event() >= end)
    }

    /// Lists the active findings: those raised and not yet cleared.
    pub fn active_findings(&self) -> Vec<&Finding> {
        self.oracles().active_findings().collect()
    }

    /// Returns when a finding was withdrawn, which can be at the very record that raised it.
    pub fn end_of(&self, finding: &Finding) -> Option<Instant> {
        let mut is_raised = false;
        for signal in self.signals() {
            if signal.property() != finding.property || signal.subject() != finding.subject {
                continue;
            }
            match signal {
                Signal::Raised(raised) if raised.event >= finding.event => is_raised = true,
                Signal::Cleared { at, .. } if is_raised => return Some(*at),
                // An earlier finding with the same property and subject.
                _ => {}
            }
        }
        None
    }

    /// Returns each oracle's verdict at the session's current position.
    pub fn verdicts(&self) -> Vec<Verdict> {
        self.oracles().verdicts(self.position().at)
    }

    /// Returns the oracles, in their state at the session's current position.
    pub fn oracles(&self) -> &OracleSet {
        &self.current_snapshot().oracles
    }

    /// Iterates over the notable events (such as elections) of the current branch, including those
    /// after the current position.
    pub fn milestones(&self) -> impl DoubleEndedIterator<Item = &Milestone> {
        self.current.history.milestones.iter()
    }

    /// Iterates over the fault injections and heals up to the session's current position.
    pub fn fates(&self) -> impl Iterator<Item = (EventId, FaultId, FaultStatus)> {
        self.status_changes().map(|change| (change.record, change.fault, change.status))
    }

    /// Like [`Session::fates`], but with named fields.
    pub(super) fn status_changes(&self) -> impl Iterator<Item = &StatusChange> {
        let next = self.next_record();
        self.current.history.status_changes.iter().take_while(move |change| change.record < next)
    }

    /// Lists the faults injected up to the session's current position, each with its status:
    /// latent, active or healed.
    pub fn faults(&self) -> Vec<(Fault, FaultStatus)> {
        let activations = &self.current_snapshot().activations.first;
        let latest_statuses: SmallMap<FaultId, FaultStatus> =
            self.status_changes().map(|change| (change.fault, change.status)).collect();

        let mut faults = Vec::new();
        for (id, mut status) in latest_statuses {
            let Some(mut fault) = self.faults.get(&id).cloned() else { continue };
            if status == FaultStatus::Latent && activations.contains_key(&id) {
                status = FaultStatus::Active;
            }
            // A fault that a script line injects begins when the line acts, which is not known in
            // advance. Replace its planned time with the actual one.
            if self.is_scripted(fault.id)
                && let Some(applied) = self.fault_history(fault.id).applied
            {
                fault.at = applied.at;
            }
            faults.push((fault, status));
        }
        faults
    }

    /// Lists the periods up to the current position in which a node had a long queue.
    pub(crate) fn backlogs(&self) -> impl Iterator<Item = Backlog> {
        self.current_snapshot().backlogs.periods.iter().copied()
    }

    /// Lists the stalls that no event announced, oldest first.
    pub fn silent_stalls(&self) -> impl Iterator<Item = &SilentStall> {
        self.current_snapshot().silent_stalls.periods.iter()
    }

    /// Lists the crashes, pauses and restarts up to the current position, oldest first.
    pub fn process_changes(&self) -> impl Iterator<Item = StateChange> {
        self.current.history.faults.process_changes(self.next_record())
    }

    /// Returns whether a peer that has not crashed suspects a node, or has declared it dead.
    pub(crate) fn is_doubted(&self, node: Address) -> bool {
        self.current_snapshot().doubts.is_doubted(node)
    }

    /// Returns what a fault has done up to the current position, and who has noticed.
    pub fn fault_history(&self, fault: FaultId) -> FaultHistory {
        self.current.history.faults.history(fault, self.next_record())
    }

    /// Returns the nodes that a fault affected when it first took effect, or `None` if it has not
    /// taken effect yet.
    pub fn targets_of(&self, fault: FaultId) -> Option<&[Address]> {
        let targets = self.current.history.fault_targets.get(&fault)?;
        (targets.record < self.next_record()).then_some(&targets.nodes)
    }

    /// Returns a node in the failure domain that a correlated fault has hit. `targets_of` does not
    /// always have one, because the targets of a partition are its smaller side.
    pub(super) fn node_in_hit_domain(&self, fault: FaultId) -> Option<Address> {
        self.current.history.fault_targets.get(&fault)?.named_node
    }

    /// Returns the id of the first trace record at which the fault made the run differ from the
    /// same run without it. Until the runs differ, the fault is latent.
    pub fn activation_of(&self, fault: FaultId) -> Option<EventId> {
        self.current.frontier.activations.first.get(&fault).copied()
    }

    /// Returns whether a fault has met something to act on, even if that has made no difference.
    pub fn has_touched(&self, fault: FaultId) -> bool {
        self.current_snapshot().activations.has_touched(fault)
    }

    /// Returns the first record which shows that an equivocating node has contradicted itself.
    pub(crate) fn first_conflict(&self, fault: FaultId) -> Option<&Record> {
        self.current_snapshot().conflicts.first.get(&fault)
    }
}

/// Returns the log slot that a record decides, if it is a decision.
const fn decided_slot(record: &Record) -> Option<u64> {
    match record.what {
        EventKind::Noted(ProtocolEvent::Decided { slot, .. }) => Some(slot),
        _ => None,
    }
}
