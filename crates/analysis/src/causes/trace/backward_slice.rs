//! Computes the backward slice of a finding: from its evidence, through causal parents, to the
//! faults.
//!
//! The trace deliberately over-approximates causality, so the result is only a list of candidates.
//! There are two kinds of step. A *direct* cause is something that happened or was prevented: a
//! delivered, dropped or unsent message, a stopped node, or lost disk state. An *indirect* cause
//! only set the conditions: what started a timer, a node's role, or what delayed a message. A fault
//! reached through direct causes alone is a strong candidate.
//!
//! The search is breadth-first, and visits the records with the fewest indirect causes on their
//! path first. `search_roots` says where it starts, and `causal_edges` what it follows.
//!
//! A *finding* is an oracle's report that a property is violated, and its *evidence* is the trace
//! records that show it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use faultlab_protocols::oracles::Finding;
use faultlab_sim::{EventId, FaultId};

use super::causal_edges::{CausalGraph, Edge};
use super::index::{Index, Memory};

/// Maximum number of indirect causes (such as a delay or a role change) on one causal path. With
/// more, nearly every record would count as a cause.
const INDIRECT_STEPS_MAX: u8 = 2;
/// Maximum number of trace records that one backward search visits. Faults beyond this limit are
/// not proposed as causes.
const VISITED_MAX: usize = 60_000;

/// How strongly the trace links a fault to a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Strength {
    /// The causal path from the fault to the finding includes indirect causes, such as a delay.
    Weak,
    /// The causal path from the fault to the finding has only direct causes, such as a dropped
    /// message, a stopped node or lost state.
    Strong,
}

/// A candidate fault found in the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Proposal {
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
pub(crate) struct Slice {
    /// The candidate faults, those with the strongest evidence first. Ties go to the shorter causal
    /// path.
    pub proposals: Vec<Proposal>,
    reached: BTreeMap<EventId, Reached>,
}

/// The records that the search has yet to visit, indexed by the number of indirect causes on their
/// path.
type Queues = [VecDeque<EventId>; INDIRECT_STEPS_MAX as usize + 1];

impl Slice {
    /// Computes the backward slice of `finding`: the trace records and faults that causally precede
    /// it. The search stops at the oldest record that is still stored.
    pub(crate) fn cut(memory: &dyn Memory, index: &Index, finding: &Finding) -> Slice {
        let graph = CausalGraph { memory, index };
        let mut slice = Slice::default();
        let mut queues = Queues::default();
        for root in graph.search_roots(finding) {
            slice.follow(root, None, 0, &mut queues);
        }

        for indirect_steps in 0..=INDIRECT_STEPS_MAX {
            while let Some(id) = queues[usize::from(indirect_steps)].pop_front() {
                // A record is queued again if a more direct path to it is found. Skip the old
                // entry.
                let has_better_path = slice.reached[&id].indirect_steps != indirect_steps;
                if has_better_path || slice.reached.len() >= VISITED_MAX {
                    continue;
                }
                let Some(record) = memory.record(id) else { continue };
                // A path ends at a fault.
                if let Some(fault) = index.fault_of(id) {
                    slice.add_candidate(fault, id, indirect_steps);
                    continue;
                }
                for edge in graph.causes_of(record) {
                    slice.follow(edge, Some(id), indirect_steps, &mut queues);
                }
            }
        }

        slice.proposals.sort_by_key(|proposal| {
            (Reverse(proposal.strength), proposal.path.len(), proposal.fault)
        });
        slice
    }

    /// Follows `edge` from `effect`, whose path has `steps_so_far` indirect causes. Queues the
    /// cause unless it has been reached by a path that is at least as direct.
    fn follow(
        &mut self,
        edge: Edge,
        effect: Option<EventId>,
        steps_so_far: u8,
        queues: &mut Queues,
    ) {
        let indirect_steps = if edge.is_indirect { steps_so_far + 1 } else { steps_so_far };
        if indirect_steps > INDIRECT_STEPS_MAX {
            return;
        }
        let is_best_path =
            self.reached.get(&edge.cause).is_none_or(|known| indirect_steps < known.indirect_steps);
        if is_best_path {
            self.reached.insert(edge.cause, Reached { next_on_path: effect, indirect_steps });
            queues[usize::from(indirect_steps)].push_back(edge.cause);
        }
    }

    /// Proposes `fault`, unless it is already proposed. The search finds the most direct path
    /// first.
    fn add_candidate(&mut self, fault: FaultId, fault_record: EventId, indirect_steps: u8) {
        if self.proposals.iter().any(|proposal| proposal.fault == fault) {
            return;
        }
        let path = self.path_from(fault_record);
        let via = match path[..] {
            [.., first_effect, _] => first_effect,
            _ => fault_record,
        };
        let strength = if indirect_steps == 0 { Strength::Strong } else { Strength::Weak };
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
    pub(crate) fn contains(&self, id: EventId) -> bool {
        self.reached.contains_key(&id)
    }

    /// Returns how strongly the trace links `fault` to the finding, or `None` if it is not a
    /// candidate cause.
    pub(crate) fn strength(&self, fault: FaultId) -> Option<Strength> {
        let proposal = self.proposals.iter().find(|proposal| proposal.fault == fault)?;
        Some(proposal.strength)
    }
}
