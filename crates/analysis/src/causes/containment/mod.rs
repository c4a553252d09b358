//! Finds where an error was contained, and by which mechanism.
//!
//! The trace shows three kinds of containment: a node reports that a mechanism stopped an error, a
//! client's retry succeeds after a fault made an earlier attempt fail, or a quorum decides while a
//! fault keeps other nodes from taking part.
//!
//! A rerun with the mechanism disabled shows whether it prevented a failure. A mechanism that
//! has no trace event is only *presumed*, and is reported only if that rerun confirms it.

pub(crate) mod contained_by_placement;
mod fault_set;
mod search;

pub(super) use search::{SearchScope, find};

use faultlab_protocols::mechanisms;
use faultlab_sim::{EventId, FaultId, FaultPrimitive, Span};

use super::chain::Containment;
use super::counterfactual::rerun::Question;
use super::trace::index::{Index, Memory, applied_primitive};

/// How long after a finding to keep searching the trace for mechanisms that contained errors.
pub(super) const LOOK_AHEAD: Span = Span::secs(5);
/// The mechanism name reported when a quorum masked a fault, by reaching a decision without the
/// nodes that missed its messages.
pub(super) const QUORUM: &str = "quorum";

/// An occasion on which a fault-tolerance mechanism contained an error, and the faults that caused
/// the error.
#[derive(Clone, Debug)]
pub(super) struct ContainmentEvent {
    pub containment: Containment,
    /// The faults that caused the contained error. Empty if the trace shows none. In that case, the
    /// event was kept only because one of its nodes had an error at the time.
    pub faults: Vec<FaultId>,
    /// Number of times that the mechanism contained such an error.
    pub occurrences: u32,
    /// The fault that switched the mechanism on, if it was enabled by a fault during the run.
    pub enabled_by: Option<FaultId>,
}

/// Fault-tolerance mechanisms that leave no event in the trace. An explanation says that one of
/// them helped only if a rerun without it has more failures.
const PRESUMED_MECHANISMS: [&str; 4] = ["backoff", "jitter", "anti-affinity", "staggered versions"];

impl ContainmentEvent {
    /// Creates a containment event with a single occurrence.
    pub(crate) fn once(
        mechanism: &'static str,
        at: EventId,
        text: String,
        faults: Vec<FaultId>,
    ) -> ContainmentEvent {
        let containment = Containment { mechanism, at, text, confirmed: None };
        ContainmentEvent { containment, faults, occurrences: 1, enabled_by: None }
    }

    /// Returns the rerun that tests whether this mechanism prevented a failure, if there is one.
    pub(crate) fn confirming_rerun(&self) -> Option<Question> {
        // If a fault switched the mechanism on, omit that fault to keep the mechanism off.
        // `Question::Rest` reruns to the end without it, to see which failures there are.
        if let Some(fault) = self.enabled_by {
            return Some(Question::Rest([fault].into()));
        }
        match self.containment.mechanism {
            // These spread the nodes over zones or software versions, so that one fault hits only a
            // minority. They have no switch, so undo them by letting the fault hit a majority.
            "anti-affinity" | "staggered versions" => {
                self.faults.first().map(|fault| Question::Majority(*fault))
            }
            mechanism => mechanisms::find(mechanism)?.switch.map(Question::SwitchedOff),
        }
    }

    /// Returns whether the mechanism leaves no event in the trace. An explanation says that such a
    /// mechanism helped only if a rerun without it has more failures.
    pub(crate) fn is_presumed(&self) -> bool {
        PRESUMED_MECHANISMS.contains(&self.containment.mechanism)
    }
}

/// Merges the containment events of each mechanism into one, keeping the earliest and summing the
/// counts. Events that need different reruns to confirm them stay separate, such as anti-affinity
/// that contained two different faults.
pub(super) fn merge_by_mechanism<'a>(
    events: impl Iterator<Item = &'a ContainmentEvent>,
) -> Vec<ContainmentEvent> {
    let mut merged: Vec<ContainmentEvent> = Vec::new();
    for event in events {
        let same_mechanism = merged.iter_mut().find(|other| {
            other.containment.mechanism == event.containment.mechanism
                && other.confirming_rerun() == event.confirming_rerun()
        });
        let Some(earliest) = same_mechanism else {
            merged.push(event.clone());
            continue;
        };
        let occurrences = earliest.occurrences + event.occurrences;
        if event.containment.at < earliest.containment.at {
            *earliest = event.clone();
        }
        earliest.occurrences = occurrences;
    }
    merged
}

/// Returns whether a mechanism of the catalogue has no switch that disables it.
pub(super) fn is_always_on(mechanism: &str) -> bool {
    mechanisms::find(mechanism).is_some_and(|entry| entry.switch.is_none())
}

/// Returns the first trace record that injects, applies or heals one of `faults`.
pub(super) fn first_fault_record(index: &Index, faults: &[FaultId]) -> Option<EventId> {
    index.fault_records.iter().find(|(_, fault)| faults.contains(fault)).map(|(id, _)| *id)
}

/// Returns whether the record `id` applies a fault to a clock.
pub(super) fn is_clock_fault(trace: &dyn Memory, id: EventId) -> bool {
    matches!(trace.record(id).and_then(applied_primitive), Some(FaultPrimitive::Clock { .. }))
}
