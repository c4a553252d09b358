//! Computes the backward slice of a finding: from its evidence, through causal parents, to the
//! faults.
//!
//! The trace deliberately over-approximates causality, so the result is only a list of candidates.
//! There are two kinds of step. A *direct* cause is something that happened or was prevented: a
//! delivered, dropped or unsent message, a stopped node, or lost disk state. An *indirect* cause
//! (`circumstance` in the code) only set the conditions: what started a timer, a node's role, or
//! what delayed a message. A fault reached through direct causes alone is a strong candidate.

use std::collections::{BTreeMap, VecDeque};

use smallvec::SmallVec;

use super::index::{Index, Memory, lever_of};
use super::lasting_fault_effects::{self, skewed_timestamp_record, writes_lost_at_boot};
use crate::lab::scenario::facts::TimerPurpose;
use crate::oracles::{Finding, Severity, Subject};
use crate::sim::collections::Sort;
use crate::sim::{
    Address, CausalParent, DiskFault, DropReason, EventId, EventKind, FaultId, FaultPrimitive,
    Instant, ProcessState, ProtocolEvent, Record, Span,
};

/// Maximum number of indirect causes (such as a delay or a role change) on one causal path. With
/// more, nearly every record would count as a cause.
const INDIRECT_STEPS_MAX: u8 = 2;
/// Maximum number of trace records that one backward search visits. Faults beyond this limit are
/// not proposed as causes.
const VISITED_MAX: usize = 60_000;
/// Maximum number of dropped messages per node from which the backward search starts. It starts
/// from such messages if a timeout raised the finding.
const DROPPED_ROOTS_MAX: usize = 16;
/// How far back to search for dropped messages if a finding's evidence gives no start time.
const LOOK_BACK: Span = Span::secs(1);

/// How strongly the trace links a fault to a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Strength {
    /// The causal path from the fault to the finding includes indirect causes, such as a delay.
    Weak,
    /// The causal path from the fault to the finding has only direct causes, such as a dropped
    /// message, a stopped node or lost state.
    Strong,
}

/// A candidate fault found in the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    pub fault: FaultId,
    pub strength: Strength,
    /// The record of the fault's first effect on the path to the finding.
    pub via: EventId,
    /// The records from the finding back to the fault record, inclusive.
    pub path: Vec<EventId>,
}

/// How the backward search from a finding reached a trace record.
#[derive(Clone, Copy, Debug)]
struct Reached {
    /// The next record on the causal path towards the finding. `None` for a starting point of the
    /// search.
    next_on_path: Option<EventId>,
    indirect_steps: u8,
}

/// The backward slice of a finding: the trace records and faults that causally precede it.
#[derive(Clone, Debug, Default)]
pub struct Slice {
    /// The candidate faults, those with the strongest evidence first. Ties go to the shorter causal
    /// path.
    pub proposals: Vec<Proposal>,
    reached: BTreeMap<EventId, Reached>,
}

/// The causes of a trace record, each with a flag that is true if the cause is indirect (such as a
/// delay).
type CauseEdges = SmallVec<[(EventId, bool); 8]>;

impl Slice {
    /// Computes the backward slice of `finding`: the trace records and faults that causally precede
    /// it. The search stops at the oldest record that is still stored.
    pub fn cut(memory: &dyn Memory, index: &Index, finding: &Finding) -> Slice {
        let mut slice = Slice::default();
        let mut levels: [VecDeque<EventId>; INDIRECT_STEPS_MAX as usize + 1] = Default::default();
        for (root, circumstance) in roots(memory, index, finding) {
            let level = u8::from(circumstance);
            if slice.reach(root, None, level) {
                levels[usize::from(level)].push_back(root);
            }
        }
        for level in 0..=INDIRECT_STEPS_MAX {
            while let Some(id) = levels[usize::from(level)].pop_front() {
                let stale = slice.reached[&id].indirect_steps != level;
                if stale || slice.reached.len() >= VISITED_MAX {
                    continue;
                }
                let Some(record) = memory.record(id) else { continue };
                if let Some(fault) = index.levers.get(&id) {
                    slice.add_candidate(*fault, id, level);
                    continue;
                }
                for (cause, circumstance) in causes_of(memory, index, record) {
                    let next = level + u8::from(circumstance);
                    if next <= INDIRECT_STEPS_MAX && slice.reach(cause, Some(id), next) {
                        levels[usize::from(next)].push_back(cause);
                    }
                }
            }
        }
        slice.proposals.order_by_key(|p| (std::cmp::Reverse(p.strength), p.path.len(), p.fault));
        slice
    }

    fn reach(&mut self, id: EventId, next_on_path: Option<EventId>, indirect_steps: u8) -> bool {
        let better = self.reached.get(&id).is_none_or(|old| old.indirect_steps > indirect_steps);
        if better {
            self.reached.insert(id, Reached { next_on_path, indirect_steps });
        }
        better
    }

    fn add_candidate(&mut self, fault: FaultId, applied: EventId, level: u8) {
        if self.proposals.iter().any(|proposal| proposal.fault == fault) {
            return;
        }
        let path = self.path_from(applied);
        // `path` ends at the fault's record, so the second-to-last entry is the fault's first
        // effect.
        let via = path.len().checked_sub(2).map_or(applied, |place| path[place]);
        let strength = if level == 0 { Strength::Strong } else { Strength::Weak };
        self.proposals.push(Proposal { fault, strength, via, path });
    }

    /// Returns the causal path that leads from the finding back to trace record `id`, including
    /// both ends.
    fn path_from(&self, id: EventId) -> Vec<EventId> {
        let mut path = vec![id];
        let mut at = id;
        while let Some(next) = self.reached.get(&at).and_then(|reached| reached.next_on_path) {
            path.push(next);
            at = next;
        }
        path.reverse();
        path
    }

    /// Returns whether trace record `id` is in the backward slice, that is, whether it causally
    /// precedes the finding.
    pub fn holds(&self, id: EventId) -> bool {
        self.reached.contains_key(&id)
    }

    /// Returns how strongly the trace links `fault` to the finding, or `None` if it is not a
    /// candidate cause.
    pub fn strength(&self, fault: FaultId) -> Option<Strength> {
        self.proposals.iter().find(|p| p.fault == fault).map(|p| p.strength)
    }
}

/// Returns the trace records from which the backward search starts: the finding's evidence, and the
/// messages that the nodes concerned missed.
fn roots(memory: &dyn Memory, index: &Index, finding: &Finding) -> CauseEdges {
    let mut roots = CauseEdges::new();
    roots.push((finding.event, false));
    roots.extend(finding.evidence.iter().map(|id| (*id, false)));
    let first = finding.evidence.first().and_then(|id| memory.record(*id)).map(|r| r.at);
    let since = first.unwrap_or(Instant(finding.at.0.saturating_sub(LOOK_BACK.0)));
    let mut evidence_nodes: SmallVec<[Address; 4]> = SmallVec::new();
    match finding.subject {
        // If the client's own record raised the finding, also search from its earlier records of
        // this request. Skip those records for a violation detected at a node, which they cannot
        // explain.
        Subject::Call(client, serial) => {
            let told = memory.record(finding.event).and_then(|record| record.who) == Some(client);
            let notes = index.calls.get(&(client, serial)).filter(|_| told).into_iter().flatten();
            roots.extend(notes.filter(|id| **id < finding.event).map(|id| (*id, false)));
        }
        Subject::Node(node) => {
            evidence_nodes.push(node);
            let direct_cause =
                memory.record(finding.event).and_then(|record| record.who) == Some(node);
            if !direct_cause {
                add_missed_message_roots(memory, index, node, (since, finding.event), &mut roots);
            }
        }
        Subject::World => {
            for node in index.withheld.keys().chain(index.lives.keys()) {
                add_missed_message_roots(memory, index, *node, (since, finding.event), &mut roots);
            }
        }
        Subject::Pair(a, b) => {
            evidence_nodes.extend([a, b]);
            roots.extend(delay_causes(memory, index, (a, b), finding.event).map(|id| (id, true)));
        }
        Subject::Epoch(_) | Subject::Slot(_) | Subject::Key(_) => {}
    }
    if matches!(finding.grade, Severity::Breach | Severity::Failure) {
        evidence_nodes.extend(lasting_fault_effects::evidence_nodes(memory, finding));
    }
    // Lost disk state can make a node contradict its earlier messages. For each node involved, add
    // the latest restart at which it lost writes as a direct cause.
    for who in evidence_nodes {
        let boots = Index::recent(&index.boots, who, memory, (Instant::ZERO, finding.event));
        let mut boots = boots.filter_map(|id| memory.record(id));
        let forgot = boots.find(|boot| writes_lost_at_boot(memory, boot).is_some());
        roots.extend(forgot.map(|boot| (boot.id, false)));
    }
    // A timestamp from a skewed clock can let an older write win, so add the record that assigned
    // such a timestamp as a direct cause.
    roots.extend(skewed_timestamp_record(memory, index, finding).map(|id| (id, false)));
    roots
}

/// Adds the messages that `node` missed and its recent downtime to `roots`, the starting points of
/// the backward search. Used when a timeout raised the finding.
fn add_missed_message_roots(
    memory: &dyn Memory,
    index: &Index,
    node: Address,
    (since, end): (Instant, EventId),
    roots: &mut CauseEdges,
) {
    let withheld = Index::recent(&index.withheld, node, memory, (since, end));
    roots.extend(withheld.take(DROPPED_ROOTS_MAX).map(|id| (id, false)));
    let changes = Index::recent(&index.lives, node, memory, (Instant::ZERO, end));
    let mut changes = changes.filter_map(|id| memory.record(id));
    let (last, before) = (changes.next(), changes.next());
    let stopped = last.filter(|last| match last.what {
        // The node is running again but may still lack the messages that it missed. Count its
        // downtime as a cause if it ended at or after `since` and lasted longer than the normal
        // message latency.
        EventKind::Life(ProcessState::Up) => {
            let away = before.map_or(Span::ZERO, |before| last.at.since(before.at));
            last.at >= since && away > index.noise
        }
        _ => finding_at(memory, end).since(last.at) > index.noise,
    });
    roots.extend(stopped.map(|record| (record.id, false)));
}

/// If a late message from `target` to `who` was still in flight at record `end`, returns the
/// records that caused its delay.
fn delay_causes(
    memory: &dyn Memory,
    index: &Index,
    (who, target): (Address, Address),
    end: EventId,
) -> impl Iterator<Item = EventId> {
    let late = index.late.get(&who).into_iter().flatten().filter(move |id| **id > end);
    let next = late.filter_map(|id| memory.record(*id)).find(|record| {
        matches!(record.what, EventKind::Delivered { from, .. } if from == target)
            && record.because.first().is_some_and(|sent| sent.id() < end)
    });
    next.into_iter().flat_map(|record| record.because.iter().skip(1).map(|cause| cause.id()))
}

fn finding_at(memory: &dyn Memory, event: EventId) -> Instant {
    memory.record(event).map_or(Instant::ZERO, |record| record.at)
}

/// Returns the causes of a record.
fn causes_of(memory: &dyn Memory, index: &Index, record: &Record) -> CauseEdges {
    let mut steps = CauseEdges::new();
    match &record.what {
        EventKind::Fired { timer } => steps_of_timer(memory, index, (record, timer), &mut steps),
        EventKind::Delivered { .. } => {
            let mut causes = record.because.iter();
            steps.extend(causes.next().map(|sent| (sent.id(), false)));
            if index.is_late(memory, record) {
                let waited = |id: EventId| match memory.record(id) {
                    Some(Record { what: EventKind::Life(_), at, .. }) => {
                        record.at.since(*at) > index.noise
                    }
                    _ => true,
                };
                steps.extend(causes.map(|d| (d.id(), true)).filter(|(id, _)| waited(*id)));
            }
        }
        EventKind::Withheld { why, .. } => {
            let mut causes = record.because.iter();
            steps.extend(causes.next().map(|sent| (sent.id(), true)));
            // Whatever made the message drop is a direct cause. The exception is a process pause
            // that made the recipient's inbox overflow, which counts as indirect.
            let brief = |id| {
                let cause = memory.record(id);
                *why == DropReason::Overflow
                    && cause.is_some_and(|cause| matches!(cause.what, EventKind::Life(_)))
            };
            steps.extend(causes.map(|cause| (cause.id(), brief(cause.id()))));
        }
        // If the node reported a protocol event immediately before this disk write, treat that
        // event as the write's cause. Otherwise use the causes recorded in the trace.
        EventKind::Saved { .. } => {
            let report = record.id.0.checked_sub(1).and_then(|id| memory.record(EventId(id)));
            let report = report.filter(|report| {
                matches!(report.what, EventKind::Noted(ProtocolEvent::Other(..)))
                    && (report.who, report.because.first()) == (record.who, record.because.first())
            });
            match report {
                Some(report) => steps.push((report.id, false)),
                None => steps.extend(record.because.iter().map(|cause| (cause.id(), false))),
            }
        }
        EventKind::Sent { .. } | EventKind::Noted(_) => {
            // If the node learned of a suspicion from another node, treat the original suspicion as
            // the direct cause, and the message that carried it as indirect.
            let origin = original_suspicion(memory, index, record);
            steps.extend(origin.map(|id| (id, false)));
            steps.extend(record.because.first().map(|cause| (cause.id(), origin.is_some())));
            // Of the record's remaining causes, follow only two kinds. One is a fault, which may
            // have made the node send early. The other is a dependency's report that it is
            // impaired, which explains why this node is impaired too.
            let rest = record.because.iter().skip(1).map(|cause| cause.id());
            let is_why = |id: &EventId| {
                memory.record(*id).is_some_and(|cause| {
                    lever_of(cause).is_some()
                        || matches!(cause.what, EventKind::Noted(ProtocolEvent::Impaired { .. }))
                })
            };
            steps.extend(rest.filter(is_why).map(|id| (id, false)));
            if let Some(who) = record.who {
                let state = Index::last_before(&index.states, who, record.id);
                let boot = Index::last_before(&index.boots, who, record.id);
                steps.extend(state.into_iter().chain(boot).map(|id| (id, true)));
            }
        }
        _ => steps.extend(record.because.iter().map(|cause| (cause.id(), false))),
    }
    steps.extend(intervening_pause(memory, index, record).map(|id| (id, false)));
    steps
}

/// Adds the causes of a timer's expiry to `steps`: the event that started the timer, and the
/// dropped messages or stopped nodes that let it expire.
fn steps_of_timer(
    memory: &dyn Memory,
    index: &Index,
    (record, timer): (&Record, &str),
    steps: &mut CauseEdges,
) {
    // Add the event that started the timer as an indirect cause. A retry timer is the exception: it
    // was started by the failed attempt, which is a direct cause.
    let armed = record.because.first().copied().map(CausalParent::id);
    steps.extend(armed.map(|id| (id, TimerPurpose::of(timer) != Some(TimerPurpose::Retry))));
    let armed = armed.and_then(|id| memory.record(id));
    let asked = armed.and_then(|armed| stopped_recipient(memory, index, armed, record));
    let causes = || record.because.iter().skip(1);
    let known = causes().filter_map(|cause| memory.record(cause.id()));
    let lost = known.clone().filter(|parent| matches!(parent.what, EventKind::Withheld { .. }));
    let lost: SmallVec<[&Record; 4]> = lost.collect();
    // Do not blame the timeout on a node's impairment if a message to that node was lost before the
    // impairment began. The lost message already explains the missing reply.
    let is_later = |id: EventId| {
        known.clone().find(|parent| parent.id == id).is_some_and(|parent| {
            matches!(parent.what, EventKind::Noted(ProtocolEvent::Impaired { .. }))
                && lost.iter().any(|lost| lost.who == parent.who && lost.id < parent.id)
        })
    };
    let parent = causes().filter(|cause| !is_later(cause.id())).filter_map(|cause| {
        step_of_timer(memory, index, *cause, record, armed.map(|armed| armed.at))
    });
    steps.extend(parent.map(|(id, circumstance)| {
        (
            id,
            circumstance
                || asked.is_some_and(|asked| is_other_nodes_state_change(memory, id, asked)),
        )
    }));
}

/// Returns the node that a timed-out client had contacted, if that node was paused or down. Other
/// stopped nodes are then not direct causes of the timeout.
fn stopped_recipient(
    memory: &dyn Memory,
    index: &Index,
    armed: &Record,
    fired: &Record,
) -> Option<Address> {
    let client = fired.who.filter(|who| matches!(who, Address::Client(_)))?;
    let step = (armed.id.0 + 1..).map_while(|id| memory.record(EventId(id)));
    let mut step = step.take_while(|record| {
        record.who == Some(client) && record.because.first().map(|c| c.id()) == Some(armed.id)
    });
    let asked = step.find_map(|record| match record.what {
        EventKind::Sent { to, .. } => Some(to),
        _ => None,
    })?;
    index.stopped(memory, asked, fired.at).map(|_| asked)
}

/// Returns whether a record is a change of process state of a node other than `node`.
fn is_other_nodes_state_change(memory: &dyn Memory, id: EventId, node: Address) -> bool {
    memory.record(id).is_some_and(|record| {
        matches!(record.what, EventKind::Life(_)) && record.who.is_some_and(|who| who != node)
    })
}

/// Returns the record of a process pause between `record` (a send or disk sync) and its cause.
/// After such a pause, the node acts on stale information.
fn intervening_pause(memory: &dyn Memory, index: &Index, record: &Record) -> Option<EventId> {
    if !matches!(record.what, EventKind::Synced { .. } | EventKind::Sent { .. }) {
        return None;
    }
    let cause = memory.record(record.because.first()?.id())?;
    if record.at.since(cause.at) <= index.noise {
        return None;
    }
    let mut lives = Index::recent(&index.lives, record.who?, memory, (cause.at, record.id));
    lives.find(|id| {
        memory.record(*id).is_some_and(|process_state| {
            matches!(process_state.what, EventKind::Life(ProcessState::Paused))
        })
    })
}

/// If a node learned of a suspicion from others, returns the record of the original suspicion.
pub(crate) fn original_suspicion(
    memory: &dyn Memory,
    index: &Index,
    record: &Record,
) -> Option<EventId> {
    let EventKind::Noted(ProtocolEvent::Suspects(_)) = record.what else { return None };
    let delivery = memory.record(record.because.first()?.id())?;
    let EventKind::Delivered { from, .. } = delivery.what else { return None };
    let sent = delivery.because.first()?.id();
    let mut states = Index::recent(&index.states, from, memory, (Instant::ZERO, sent));
    let theirs = states.find_map(|id| memory.record(id).filter(|told| told.what == record.what))?;
    Some(original_suspicion(memory, index, theirs).unwrap_or(theirs.id))
}

/// Decides how `cause` contributed to the timer expiry `fired`. It may have kept an awaited message
/// from arriving, or delayed the timer. Returns (record ID, whether the cause is indirect), or
/// `None` if the cause is irrelevant.
fn step_of_timer(
    memory: &dyn Memory,
    index: &Index,
    cause: CausalParent,
    fired: &Record,
    armed: Option<Instant>,
) -> Option<(EventId, bool)> {
    let id = cause.id();
    let parent = memory.record(id)?;
    let CausalParent::LackOf(_) = cause else {
        // `parent` is a pause, slowdown or clock skew that shifted the timer, so it is an indirect
        // cause. Ignore a pause that is no longer than the normal network latency.
        let brief = fired.at.since(parent.at) <= index.noise;
        let pause = matches!(parent.what, EventKind::Life(_));
        // A load surge is a direct cause, because it generated the request that this timer belongs
        // to.
        if lever_of(parent)
            .is_some_and(|primitive| matches!(primitive, FaultPrimitive::Surge { .. }))
        {
            return Some((id, false));
        }
        return (!(pause && brief)).then_some((id, true));
    };
    match &parent.what {
        EventKind::Withheld { .. } => Some((id, false)),
        EventKind::Life(process_state) => {
            let wait = armed.map_or(Span::ZERO, |armed| fired.at.since(armed));
            let missed = fired.at.since(parent.at).min(wait);
            let mattered = missed.0 * 2 >= wait.0;
            match process_state {
                ProcessState::Paused if missed <= index.noise => None,
                _ => Some((id, !mattered)),
            }
        }
        _ => {
            let slow = |primitive: &FaultPrimitive| match primitive {
                FaultPrimitive::Service { .. } | FaultPrimitive::Link { .. } => true,
                FaultPrimitive::Write { trouble, .. } => matches!(trouble, DiskFault::Slow(_)),
                _ => false,
            };
            Some((id, lever_of(parent).is_some_and(slow)))
        }
    }
}
